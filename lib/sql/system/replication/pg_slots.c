/* The views of replication slots and their consumers, on all nodes. */
#include "sql/catalog/replication/slot.h"
#include "sql/catalog/tenant.h"
#include "sql/facts.h"
#include "sql/system/replication/lsn_column.h"
#include "sql/types/network.h"

/* A consumer's position follows the clock, but pg_current_wal_lsn() stands still while nothing
 * commits. PostgreSQL's views show the lower of the two, so that no lag is negative. */
static status each_slot(struct rows *r,
                        status (*row)(struct rows *r, const struct slot_info *s, uint64_t current))
{
    struct slot_info *slots;
    size_t            count;
    uint64_t          current = UINT64_MAX;

    TRY_RETURN(slots_list(r->c->env, r->v->catalog->txns, r->a, &slots, &count));
    if (count > 0 && r->c->facts != NULL)
        TRY_RETURN(r->c->facts->log_position(r->c, &current));
    for (size_t i = 0; i < count; i++)
        if (!catalog_hides_database(r->v, slots[i].record->database_oid))
            TRY_RETURN(row(r, &slots[i], current));
    return STATUS_OK;
}

static const char *database_of(const struct rows *r, const struct slot_info *s)
{
    const struct database_desc *d = catalog_peek_database(r->v, s->record->database_oid);

    return d != NULL ? arena_strdup(r->a, d->name) : NULL;
}

#define AT(column) COLUMN_AT(pg_replication_slots, column)

static status slot_row(struct rows *r, const struct slot_info *s, uint64_t current)
{
    uint64_t confirmed = MIN(s->record->confirmed_lsn, current);

    row_begin(r);
    row_text(r, AT(slot_name), s->record->name);
    row_text(r, AT(plugin), s->record->plugin);
    row_text(r, AT(slot_type), "logical");
    row_int(r, AT(datoid), s->record->database_oid);
    row_text(r, AT(database), database_of(r, s));
    row_bool(r, AT(temporary), s->record->is_temporary);
    row_bool(r, AT(active), s->holder != NULL);
    if (s->holder != NULL)
        row_int(r, AT(active_pid), s->holder->process_id);
    row_int(r, AT(catalog_xmin), xid_of_commit(lsn_covers(confirmed)));
    row_lsn(r, AT(restart_lsn), s->expires_us != 0 ? confirmed - LSN_ROWS_SPAN : 0);
    row_lsn(r, AT(confirmed_flush_lsn), confirmed);
    row_text(r, AT(wal_status), s->expires_us != 0 ? "reserved" : "lost");
    row_bool(r, AT(two_phase), s->record->is_two_phase);
    row_bool(r, AT(conflicting), false);
    row_bool(r, AT(failover), true); /* every slot survives the loss of a node */
    row_bool(r, AT(synced), false);
    row_text(r, AT(invalidation_reason), s->expires_us != 0 ? NULL : "wal_removed");
    return row_end(r);
}

status scan_pg_replication_slots(struct rows *r)
{
    return each_slot(r, slot_row);
}

#undef AT
#define AT(column) COLUMN_AT(pg_stat_replication, column)

static void row_position(struct rows *r, size_t at, size_t lag_at, uint64_t lsn, uint64_t current)
{
    row_lsn(r, at, MIN(lsn, current));
    if (lsn > LSN_ROWS_SPAN && lsn < current)
        row_duration(r, lag_at, hlc_wall_us(lsn_covers(current) - lsn_covers(lsn)));
}

static status sender_row(struct rows *r, const struct slot_info *s, uint64_t current)
{
    const slot_holder *h = s->holder;

    if (h == NULL || h->sent_lsn == 0)
        return STATUS_OK;
    row_begin(r);
    row_int(r, AT(pid), h->process_id);
    row_int(r, AT(usesysid), h->user_oid);
    row_text(r, AT(usename), row_role_name(r, h->user_oid));
    row_text(r, AT(application_name), h->application);
    if (!rows_user_monitors(r))
        return row_end(r);
    if (inet_of_host(r->a, h->client_address, &(datum){0}))
        TRY_RETURN(row_input(r, AT(client_addr), h->client_address));
    row_int(r, AT(client_port), h->client_port != 0 ? (int64_t)h->client_port : -1);
    row_wall_time(r, AT(backend_start), h->started_us);
    row_text(r, AT(state),
             hlc_wall_us(lsn_covers(h->sent_lsn)) < h->started_us ? "catchup" : "streaming");
    row_lsn(r, AT(sent_lsn), MIN(h->sent_lsn, current));
    row_position(r, AT(write_lsn), AT(write_lag), h->write_lsn, current);
    row_position(r, AT(flush_lsn), AT(flush_lag), h->flush_lsn, current);
    row_position(r, AT(replay_lsn), AT(replay_lag), h->replay_lsn, current);
    row_int(r, AT(sync_priority), 0);
    row_text(r, AT(sync_state), "async");
    if (h->reply_us != 0)
        row_wall_time(r, AT(reply_time), h->reply_us);
    return row_end(r);
}

status scan_pg_stat_replication(struct rows *r)
{
    return each_slot(r, sender_row);
}

#undef AT
#define AT(column) COLUMN_AT(pg_stat_replication_slots, column)

static status statistics_row(struct rows *r, const struct slot_info *s, UNUSED uint64_t current)
{
    row_begin(r);
    row_text(r, AT(slot_name), s->record->name);
    for (size_t at = AT(spill_txns); at <= AT(stream_bytes); at++)
        row_int(r, at, 0);
    row_int(r, AT(total_txns), (int64_t)s->record->transactions);
    row_int(r, AT(total_bytes), (int64_t)s->record->bytes);
    return row_end(r);
}

status scan_pg_stat_replication_slots(struct rows *r)
{
    return each_slot(r, statistics_row);
}

#undef AT
#define AT(column) COLUMN_AT(replication_slots, column)

static status own_row(struct rows *r, const struct slot_info *s, UNUSED uint64_t current)
{
    row_begin(r);
    row_text(r, AT(name), s->record->name);
    row_text(r, AT(database_name), database_of(r, s));
    row_text(r, AT(state), slot_state_name(s));
    row_wall_time(r, AT(confirmed), hlc_wall_us(lsn_covers(s->record->resume_lsn)));
    if (s->expires_us != 0)
        row_wall_time(r, AT(expires), s->expires_us);
    return row_end(r);
}

status scan_replication_slots(struct rows *r)
{
    return each_slot(r, own_row);
}
