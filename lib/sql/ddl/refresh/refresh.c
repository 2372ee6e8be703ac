/* Whether the last refresh is a valid starting point, and the record of this one. */
#include "cluster/loss.h"
#include "cluster/version.h"
#include "kv/clocks.h"
#include "retention/history.h"
#include "sql/catalog/history/historical_view.h"
#include "sql/catalog/upkeep/records.h"
#include "sql/ddl/refresh/internal.h"
#include "sql/ddl/standby/internal.h"
#include "sql/routine/nested.h"
#include "sql/table/index_versions.h"
#include "sql/types/datetime/timezone.h"
#include "txn/exempt.h"
#include "txn/historical.h"

static struct increment increment_of(const struct ddl *d, const struct table_desc *view)
{
    struct increment x = {.d = d,
                          .c = d->c,
                          .a = arena_new(arena_heap(d->a), d->c->account),
                          .view = view,
                          .types = ARENA_ARRAY(d->a, uint32_t, view->column_count + 1)};

    for (size_t i = 0; i < view->column_count; i++)
        x.types[i] = view->columns[i].type;
    return x;
}

static void increment_deinit(struct increment *x)
{
    for (size_t i = 0; x->sources != NULL && i < x->query->table_count; i++)
        hmap_deinit(&x->sources[i].affected);
    hmap_deinit(&x->differences);
    mem_account_release(x->c->account, x->size);
    arena_free(x->a);
    txn_free(x->at[BEFORE]);
    txn_free(x->at[AFTER]);
}

/* Call `fn` for each table that the query reads. */
static status each_member(struct increment *x,
                          status (*fn)(struct increment *x, const struct table_desc *t, void *arg),
                          void *arg)
{
    for (const struct source *s = x->sources; s < x->sources + x->query->table_count; s++)
        for (size_t i = 0; i < s->members.count; i++)
            TRY_RETURN(fn(x, s->members.items[i], arg));
    return STATUS_OK;
}

/* ---- the record ---- */

/* What else the result depends on. Casts of floats and bytea to text count as immutable. */
static uint64_t context_of(const struct increment *x)
{
    const struct sql_settings *s = &x->c->settings;
    const char                *text =
        arena_printf(x->a, "%s %u %d %d %d", library_versions(x->c, x->a), x->view->owner_oid,
                     (int)sql_dialect(x->c), MIN(s->extra_float_digits, 1), s->bytea_output_escape);

    if ((x->effects & (EFFECT_SETTINGS | EFFECT_OUTPUT)) != 0)
        text = arena_printf(x->a, "%s %s %s %d %d %d %d %d", text, x->c->user,
                            s->time_zone != NULL ? time_zone_name(s->time_zone) : "UTC",
                            (int)s->date_style, (int)s->date_order, (int)s->interval_style,
                            s->has_dollar, s->quotes_all);
    return hash_bytes(text, strlen(text), 0) | 1;
}

/* The transaction's later writes to the tables must have a timestamp above the view's. */
static status put_record(const struct increment *x, refresh_record r)
{
    r.base = (ProtobufCMessage)PROTOBUF_C_MESSAGE_INIT(&linera__upkeep__refresh__descriptor);
    r.storage = x->view->storage_id;
    txn_commit_after(x->c->txn, r.as_of);
    return upkeep_put(x->c->txn, x->a, UPKEEP_REFRESH, (struct upkeep_id){x->view->oid, 0}, &r);
}

static status need_no_own_writes(struct increment *x, const struct table_desc *t, UNUSED void *arg)
{
    return catalog_is_locked_for_writing(x->d->v, t->oid)
               ? give_up(x, "the transaction has written to a table of the query")
               : STATUS_OK;
}

static status examine(struct increment *x)
{
    TRY_RETURN(shape_examine(x));
    return each_member(x, need_no_own_writes, NULL);
}

status refresh_note_full(const struct ddl *d, const struct table_desc *view, const char *obstacle,
                         uint64_t rows)
{
    if (!gate_is_open(catalog_view_txns(d->v), GATE_UPKEEP))
        return STATUS_OK;
    struct increment x = increment_of(d, view);
    status           st = examine(&x);

    if (st_ok(st) || st == STATUS_NO_DATA)
        st = put_record(
            &x, (refresh_record){.as_of = txn_read_ts(d->c->txn),
                                 .context = st_ok(st) ? context_of(&x) : 0,
                                 .reason = arena_strdup(x.a, st_ok(st) ? obstacle : x.obstacle),
                                 .rows = rows});
    increment_deinit(&x);
    return st;
}

/* ---- the two moments ---- */

/* A REPEATABLE READ transaction keeps its snapshot. Others must see all acknowledged commits, and a
 * historical read cannot advance. */
static status choose_time(const struct increment *x, hlc_ts *out)
{
    struct txn_system *s = txn_system_of(x->c->txn);

    TRY_RETURN(txn_take_certain_snapshot(x->c->txn));
    *out = txn_read_ts(x->c->txn);
    if (txn_isolation(x->c->txn) == TXN_SNAPSHOT)
        return STATUS_OK;
    if (!kv_is_alone(txn_system_kv(s)))
        TRY_RETURN(kv_overtake_clocks(txn_system_kv(s), true));
    return hlc_now(txn_system_clock(s), out);
}

static status check_member(struct increment *x, const struct table_desc *t, void *past)
{
    const struct table_desc *then = catalog_peek_table(past, t->oid);

    if (then == NULL ||
        !descriptors_are_alike(arena_heap(x->a), (struct descriptor){OBJECT_TABLE, t->oid, {then}},
                               (struct descriptor){OBJECT_TABLE, t->oid, {t}}))
        return give_up(x, "a table of the query was altered, truncated or replaced");
    TRY_RETURN(history_protect(x->at[BEFORE], t->storage_id));
    return history_protect(x->at[AFTER], t->storage_id);
}

static status check_members(struct increment *x)
{
    struct catalog_view *past;

    TRY_RETURN(history_follow(txn_system_of(x->c->txn), catalog_permanent_version(x->d->v)));
    TRY_RETURN(history_protect(x->at[BEFORE], HISTORY_CATALOG));
    TRY_RETURN(
        catalog_view_open(catalog_view_catalog(x->d->v), x->at[BEFORE], x->c->database_oid, &past));
    status st = each_member(x, check_member, past);

    catalog_view_close(past);
    return st;
}

static status open_moments(struct increment *x)
{
    struct txn_system *s = txn_system_of(x->c->txn);
    struct upkeep_id   id = {x->view->oid, 0};
    refresh_record    *newest, *last;
    hlc_ts             times[MOMENTS];

    TRY_RETURN(upkeep_lock(x->c->txn, x->a, UPKEEP_REFRESH, id, &newest));
    TRY_RETURN(choose_time(x, &times[AFTER]));
    TRY_RETURN(upkeep_get(x->c->txn, x->a, UPKEEP_REFRESH, id, &last));
    if (last->storage != x->view->storage_id || last->context == 0)
        return give_up(x, "the last refresh is no starting point");
    if (newest->as_of > last->as_of || last->as_of > times[AFTER])
        return give_up(x, "another transaction has refreshed the view");
    if (last->context != context_of(x))
        return give_up(x, "a setting, a library or the owner has changed");
    if (cluster_has_lost_since(s, hlc_wall_us(last->as_of)))
        return give_up(x, "a recovery may have lost commits");
    times[BEFORE] = last->as_of;
    for (enum moment when = BEFORE; when < MOMENTS; when++)
        TRY_RETURN(txn_begin(s,
                             &(struct txn_options){.isolation = TXN_SNAPSHOT,
                                                   .as_of = times[when],
                                                   .process_id = x->c->process_id,
                                                   .account = x->c->account},
                             &x->at[when]));
    status st = check_members(x);

    if (status_code(st) != ST_INVALID_PARAMETER_VALUE)
        return st;
    st_clear(st);
    return give_up(x, "the history since the last refresh has expired");
}

/* ---- the refresh ---- */

static status find_differences(struct increment *x)
{
    TRY_RETURN(open_moments(x));
    TRY_RETURN(deltas_find_changes(x));
    if (query_groups(x->query))
        return groups_find_differences(x);
    return deltas_of_join(x, x->query->targets, x->view->column_count, differences_add, x);
}

static status refresh(struct increment *x, bool keeps_order)
{
    uint64_t rows;

    TRY_RETURN(examine(x));
    if (keeps_order && x->query->sort_count > 0)
        return give_up(x, "the query has ORDER BY, and CONCURRENTLY was not given");
    status st = find_differences(x);

    /* An expression may fail for rows that the whole query does not combine. The message may have
     * values that the readers of the record must not see. */
    if (!st_ok(st) && x->obstacle == NULL && nested_may_catch(st)) {
        x->obstacle =
            arena_printf(x->a, "reading the changes failed with SQLSTATE %s", status_sqlstate(st));
        st_clear(st);
        return STATUS_NO_DATA;
    }
    TRY_RETURN(st);
    st = differences_apply(x, &rows);
    if (status_code(st) == ST_UNIQUE_VIOLATION) { /* the whole query fails too, as in PostgreSQL */
        st_clear(st);
        return give_up(x, "the new rows violate a unique index");
    }
    TRY_RETURN(st);
    return put_record(x, (refresh_record){.as_of = txn_as_of(x->at[AFTER]),
                                          .context = context_of(x),
                                          .reason = arena_strdup(x->a, ""),
                                          .rows = rows});
}

status refresh_incrementally(const struct ddl *d, const struct table_desc *view, bool keeps_order,
                             const char **obstacle)
{
    *obstacle = view->is_unpopulated                    ? "the view was not populated"
                : d->c->settings.no_incremental_refresh ? "linera.enable_incremental_refresh is off"
                : !gate_is_open(catalog_view_txns(d->v), GATE_UPKEEP)
                    ? "the upgrade is not finalized"
                    : NULL;
    if (*obstacle != NULL)
        return STATUS_OK;
    struct increment x = increment_of(d, view);
    status           st = refresh(&x, keeps_order);

    *obstacle = arena_strdup(d->a, x.obstacle);
    increment_deinit(&x);
    return st == STATUS_NO_DATA && *obstacle != NULL ? STATUS_OK : st;
}
