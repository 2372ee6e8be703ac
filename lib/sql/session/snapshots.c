/* pg_export_snapshot() and SET TRANSACTION SNAPSHOT. An identifier consists of the exporter's
 * process id and the timestamp. The importer verifies it with the exporter's node, so that users
 * cannot read at an arbitrary timestamp.
 *
 * A historical read exports its timestamp with a flag. Importing that is equivalent to AS OF SYSTEM
 * TIME, with the same privilege rules, so it needs no verification. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "sql/func/implement.h"
#include "sql/session/session_internal.h"
#include "sql/statement/system_time.h"
#include "sql/types/datetime/hlc_value.h"
#include "sql/types/type.h"

#define PAST_MARK "past-"

enum { PROCESS_DIGITS = 8, TS_DIGITS = 16, EXPORT_COST = 16 << 10 };

/* An idle transaction pins the versions at that timestamp. */
struct exported_snapshot {
    struct exported_snapshot *next;
    struct txn               *pin;
};

bool snapshot_is_exported(const struct sql_session *s, uint32_t database_oid, hlc_ts ts)
{
    for (const struct exported_snapshot *e = s->exported; e != NULL; e = e->next)
        if (txn_read_ts(e->pin) == ts)
            return s->context.database_oid == database_oid;
    return false;
}

void snapshots_end(struct sql_session *s)
{
    while (s->exported != NULL) {
        struct exported_snapshot *e = s->exported;

        s->exported = e->next;
        txn_free(e->pin);
        mem_account_release(&s->account, EXPORT_COST);
        heap_free(e);
    }
}

static status keep(struct sql_session *s, hlc_ts ts)
{
    struct exported_snapshot *e;
    struct txn               *pin;

    TRY_RETURN(mem_account_check_more(&s->account, EXPORT_COST));
    TRY_RETURN(txn_begin(s->server->txns, &(struct txn_options){.as_of = ts}, &pin));
    mem_account_charge(&s->account, EXPORT_COST);
    e = heap_must_alloc(s->heap, 1, sizeof *e);
    *e = (struct exported_snapshot){s->exported, pin};
    s->exported = e;
    return STATUS_OK;
}

status snapshot_export(struct sql_session *s, hlc_ts ts, struct arena *a, const char **name)
{
    *name = arena_printf(a, "%08" PRIX32 "-%016" PRIX64, s->local_id, ts);
    return snapshot_is_exported(s, s->context.database_oid, ts) ? STATUS_OK : keep(s, ts);
}

bool snapshot_may_be_set(const struct sql_session *s)
{
    return !s->context.queried && s->savepoints == NULL && !txn_reads_before(s->txn, HLC_TS_MAX);
}

status snapshot_use(struct sql_session *s, hlc_ts ts)
{
    TRY_RETURN(keep(s, ts));
    txn_read_as(s->txn, s->exported->pin);
    txn_share_snapshot(s->txn);
    s->context.queried = s->context.touched_outside = true;
    return STATUS_OK;
}

FN(pg_export_snapshot)
{
    struct sql_session *s;
    const char         *name;

    TRY_RETURN(session_of_call(call, &s));
    if (s->savepoints != NULL)
        return status_new(ST_ACTIVE_TRANSACTION, "cannot export a snapshot from a subtransaction");
    if (s->historical.entered != NULL) {
        out->s = slice_cstr(arena_printf(call->arena, PAST_MARK "%s",
                                         hlc_to_text(call->arena, s->historical.entered->ts)));
        return STATUS_OK;
    }
    txn_set_certainty(s->txn, TXN_ASK_OR_WAIT); /* importers cannot advance the timestamp */
    TRY_RETURN(txn_begin_queries(s->txn));
    TRY_RETURN(snapshot_export(s, txn_read_ts(s->txn), call->arena, &name));
    txn_share_snapshot(s->txn);
    s->context.touched_outside = true;
    out->s = slice_cstr(name);
    return STATUS_OK;
}

static bool parse_identifier(const char *id, uint32_t *process_id, hlc_ts *ts)
{
    static const char digits[] = "0123456789ABCDEF";

    if (strspn(id, digits) != PROCESS_DIGITS || id[PROCESS_DIGITS] != '-' ||
        strspn(id + PROCESS_DIGITS + 1, digits) != TS_DIGITS ||
        strlen(id) != PROCESS_DIGITS + 1 + TS_DIGITS)
        return false;
    *process_id = (uint32_t)strtoul(id, NULL, 16);
    *ts = strtoull(id + PROCESS_DIGITS + 1, NULL, 16);
    return *process_id <= INT32_MAX;
}

status snapshot_import(struct sql_session *s, const char *id)
{
    uint32_t process_id;
    hlc_ts   ts = 0;
    bool     found = false;

    if (!snapshot_may_be_set(s))
        return status_new(ST_ACTIVE_TRANSACTION,
                          "SET TRANSACTION SNAPSHOT must be called before any query");
    if (txn_isolation(s->txn) == TXN_READ_COMMITTED)
        return status_new(ST_FEATURE_NOT_SUPPORTED,
                          "a snapshot-importing transaction must have isolation level "
                          "SERIALIZABLE or REPEATABLE READ");
    if (strncmp(id, PAST_MARK, strlen(PAST_MARK)) == 0) {
        datum time = {.s = slice_cstr(id + strlen(PAST_MARK))};

        TRY_RETURN(system_time_of_value(&s->context, s->scratch, OID_TEXT, time, &ts));
        return historical_set_block(s, ts);
    }
    if (parse_identifier(id, &process_id, &ts))
        TRY_RETURN(peers_find_snapshot(s, process_id, ts, &found));
    if (!found)
        return status_new(ST_INVALID_PARAMETER_VALUE, "invalid snapshot identifier: \"%s\"", id);
    return snapshot_use(s, ts);
}
