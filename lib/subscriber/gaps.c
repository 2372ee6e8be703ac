/* A subscription must not continue after changes that it has missed. The source would silently
 * resume at its slot's position. */
#include "cluster/loss.h"
#include "sql/types/number/counter.h"
#include "sql/types/type.h"
#include "subscriber/subscriber_internal.h"

void gaps_accept(struct env *env, struct txn_system *txns, progress_record *p)
{
    p->checked_us = MAX(env_wall_us(env), cluster_last_loss_us(txns));
    p->limits_slot = false;
}

void gaps_note_position(const struct apply_worker *w, progress_record *p)
{
    p->limits_slot |= w->progress->checked_us != 0;
}

/* Without a context, a job would retry this code (job_error_is_transient()). */
static status with_remedy(const struct apply_worker *w, status st)
{
    st = status_context(st, "checking the stream for missing changes");
    return status_hint(st,
                       "Drop the subscription, truncate its tables, and create it again. To "
                       "continue without those changes, run ALTER SUBSCRIPTION ... SET "
                       "(slot_name = '%s'), and enable it.",
                       w->record->slot);
}

/* The tables may have lost commits even if the job's record has not. */
status gaps_check_recovery(const struct apply_worker *w)
{
    if (w->progress->checked_us == 0 ||
        !cluster_has_lost_since(w->server->txns, w->progress->checked_us))
        return STATUS_OK;
    return with_remedy(w,
                       status_new(ST_WRONG_STATE, "linera-admin recover may have discarded changes "
                                                  "that the publisher will not send again"));
}

status gaps_check_slot(struct apply_worker *w, uint64_t *lsn)
{
    const struct type *t = type_by_oid(OID_PG_LSN);
    struct source_rows rows = {.width = 2};
    struct arena      *a = w->arena;
    datum              confirmed;

    TRY_RETURN(source_query(
        w->stream, a,
        arena_printf(a,
                     "SELECT confirmed_flush_lsn, pg_catalog.to_json(s) ->> 'wal_status' "
                     "FROM pg_catalog.pg_replication_slots s WHERE slot_name = %s",
                     source_quote(a, '\'', w->record->slot)),
        &rows));
    if (rows.count > 0 && strcmp(rows.cells[1], "lost") == 0)
        return with_remedy(w, status_new(ST_WRONG_STATE,
                                         "the publisher has invalidated its slot \"%s\"",
                                         w->record->slot));
    if (rows.count == 0 || rows.cells[0][0] == '\0') /* START_REPLICATION reports the cause */
        return STATUS_OK;
    TRY_RETURN(t->input(NULL, a, t, slice_cstr(rows.cells[0]), -1, &confirmed));
    if (w->progress->limits_slot && counter_value(confirmed) > *lsn)
        return with_remedy(
            w, status_new(ST_WRONG_STATE,
                          "the publisher will not send the changes from " LSN_FMT " to %s: "
                          "its slot \"%s\" was advanced or replaced, or this cluster has lost them",
                          LSN_ARGS(*lsn), rows.cells[0], w->record->slot));
    *lsn = MAX(*lsn, counter_value(confirmed));
    return STATUS_OK;
}
