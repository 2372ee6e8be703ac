/* The views of subscriptions. Only superusers see connection strings, which may have passwords, and
 * errors, which may quote rows. */
#include "range/pb.h"
#include "rpc/message.h"
#include "sql/access/access.h"
#include "sql/catalog/history/historical_view.h"
#include "sql/catalog/replication/subscription.h"
#include "sql/system/replication/lsn_column.h"

static status each_subscription(struct rows *r,
                                status (*row)(struct rows *r, const struct subscription_info *s))
{
    const struct named_desc **all;
    struct subscription_info  info;
    size_t                    count;

    TRY_RETURN(catalog_list_all_named(r->v, r->a, &all, &count));
    for (size_t i = 0; i < count; i++) {
        if (all[i]->kind != OBJECT_SUBSCRIPTION)
            continue;
        TRY_RETURN(subscription_describe(r->v->catalog->txns, all[i], r->a, &info));
        TRY_RETURN(row(r, &info));
    }
    return STATUS_OK;
}

static bool is_superuser(const struct rows *r)
{
    return access_is_superuser(catalog_view_present(r->v), r->c->user_oid);
}

static bool is_enabled(const struct subscription_info *s)
{
    return s->job->state == JOB_RUNNING;
}

/* pg_subscription_rel.srsubstate. A copied table may be ahead of the stream. */
static char table_state(const struct subscription_info *s, const subscribed_table *t)
{
    if (!t->is_ready)
        return is_enabled(s) ? 'd' : 'i';
    return t->lsn > s->progress->applied_lsn ? 's' : 'r';
}

#define AT(column) COLUMN_AT(pg_subscription, column)

static status subscription_row(struct rows *r, const struct subscription_info *s)
{
    const subscription_record *d = s->record;
    datum                     *names = ARENA_ARRAY(r->a, datum, d->n_publications);

    for (size_t i = 0; i < d->n_publications; i++)
        names[i].s = slice_cstr(d->publications[i]);
    row_begin(r);
    row_int(r, AT(oid), s->desc->oid);
    row_int(r, AT(subdbid), s->desc->database_oid);
    row_int(r, AT(subskiplsn), counter_pack(s->progress->skip_lsn).i);
    row_text(r, AT(subname), s->desc->name);
    row_int(r, AT(subowner), s->desc->owner_oid);
    row_bool(r, AT(subenabled), is_enabled(s));
    row_bool(r, AT(subbinary), d->is_binary);
    row_bool(r, AT(substream), d->is_streaming);
    row_char(r, AT(substream__17), d->is_streaming ? 't' : 'f');
    row_bool(r, AT(subpasswordrequired), true); /* it does not apply to a superuser */
    row_bool(r, AT(subrunasowner), false);
    row_bool(r, AT(subfailover), false);
    row_text(r, AT(suborigin), "any");
    row_char(r, AT(subtwophasestate), 'd');
    row_bool(r, AT(subdisableonerr), d->disables_on_error);
    row_text(r, AT(subconninfo), is_superuser(r) ? d->conninfo : "<insufficient privilege>");
    row_text(r, AT(subslotname), cstr_or_null(d->slot));
    row_text(r, AT(subsynccommit), d->synchronous_commit);
    TRY_RETURN(row_array(r, AT(subpublications), OID_TEXT, names, d->n_publications));
    return row_end(r);
}

status scan_pg_subscription(struct rows *r)
{
    return each_subscription(r, subscription_row);
}

#undef AT
#define AT(column) COLUMN_AT(pg_subscription_rel, column)

static status table_rows(struct rows *r, const struct subscription_info *s)
{
    for (size_t i = 0; s->desc->database_oid == r->c->database_oid && i < s->table_count; i++) {
        if (catalog_peek_table(r->v, s->tables[i]->oid) == NULL)
            continue;
        row_begin(r);
        row_int(r, AT(srsubid), s->desc->oid);
        row_int(r, AT(srrelid), s->tables[i]->oid);
        row_char(r, AT(srsubstate), table_state(s, s->tables[i]));
        row_lsn(r, AT(srsublsn), s->tables[i]->lsn);
        TRY_RETURN(row_end(r));
    }
    return STATUS_OK;
}

status scan_pg_subscription_rel(struct rows *r)
{
    return each_subscription(r, table_rows);
}

#undef AT
#define AT(column) COLUMN_AT(pg_stat_subscription, column)

/* Monitors test `pid` for null. A job has no process, so it is 0. */
static status activity_row(struct rows *r, const struct subscription_info *s)
{
    const progress_record *p = s->progress;

    row_begin(r);
    row_int(r, AT(subid), s->desc->oid);
    row_text(r, AT(subname), s->desc->name);
    if (is_enabled(s) && !s->job->is_stalled)
        row_int(r, AT(pid), 0);
    if (!is_enabled(s) || !p->is_streaming)
        return row_end(r);
    row_lsn(r, AT(received_lsn), p->applied_lsn);
    row_lsn(r, AT(latest_end_lsn), p->applied_lsn);
    row_wall_time(r, AT(last_msg_send_time), p->sent_us);
    row_wall_time(r, AT(latest_end_time), p->sent_us);
    row_wall_time(r, AT(last_msg_receipt_time), p->received_us);
    return row_end(r);
}

status scan_pg_stat_subscription(struct rows *r)
{
    return each_subscription(r, activity_row);
}

#undef AT
#define AT(column) COLUMN_AT(pg_stat_subscription_stats, column)

static status statistics_row(struct rows *r, const struct subscription_info *s)
{
    row_begin(r);
    row_int(r, AT(subid), s->desc->oid);
    row_text(r, AT(subname), s->desc->name);
    row_int(r, AT(apply_error_count), (int64_t)s->progress->apply_errors);
    row_int(r, AT(sync_error_count), (int64_t)s->progress->copy_errors);
    return row_end(r);
}

status scan_pg_stat_subscription_stats(struct rows *r)
{
    return each_subscription(r, statistics_row);
}

#undef AT
#define AT(column) COLUMN_AT(subscriptions, column)

static void row_copied_text(struct rows *r, size_t at, const char *text)
{
    if (text != NULL)
        row_text(r, at, arena_strdup(r->a, text));
}

static void row_error(struct rows *r, const progress_record *p)
{
    status error = error_get(NULL, pb_slice(p->error));

    row_copied_text(r, AT(sqlstate), status_sqlstate(error));
    row_lsn(r, AT(error_lsn), p->error_lsn);
    if (is_superuser(r)) {
        row_copied_text(r, AT(error), status_message(error));
        row_copied_text(r, AT(detail), status_fields(error)->detail);
        row_copied_text(r, AT(hint), status_fields(error)->hint);
    }
    st_clear(error);
}

static status own_row(struct rows *r, const struct subscription_info *s)
{
    const struct database_desc *database = catalog_peek_database(r->v, s->desc->database_oid);
    const progress_record      *p = s->progress;
    int64_t                     tables = 0, ready = 0;

    if (!rows_user_monitors(r))
        return STATUS_OK;
    for (size_t i = 0; i < s->table_count; i++) {
        bool exists = catalog_peek_table(r->v, s->tables[i]->oid) != NULL;

        tables += exists;
        ready += exists && s->tables[i]->is_ready;
    }
    row_begin(r);
    row_text(r, AT(name), s->desc->name);
    row_copied_text(r, AT(database_name), database != NULL ? database->name : NULL);
    row_int(r, AT(job), (int64_t)s->record->job);
    row_text(r, AT(state), subscription_state_name(r->v, s));
    row_int(r, AT(tables), tables);
    row_int(r, AT(tables_copied), ready);
    row_int(r, AT(rows_written), (int64_t)s->job->done);
    row_int(r, AT(rows_missing), (int64_t)p->missing_rows);
    row_lsn(r, AT(applied_lsn), p->applied_lsn);
    if (is_enabled(s) && p->is_streaming)
        row_duration(r, AT(lag), p->lag_us);
    if (p->error.len > 0)
        row_error(r, p);
    if (is_superuser(r))
        row_copied_text(r, AT(differences), cstr_or_null(p->differences));
    return row_end(r);
}

status scan_subscriptions(struct rows *r)
{
    return each_subscription(r, own_row);
}
