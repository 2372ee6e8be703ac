/* SQL functions that report on the node and on the session's transaction. */
#include "sql/extension/members.h"
#include "cluster/version.h"
#include "sql/func/implement.h"
#include "sql/session/session_internal.h"
#include "sql/xid.h"
#include "sql/types/number/counter.h"
#include "sql/types/container/array.h"
#include "sql/types/network.h"
#include "txn/outcome/outcome.h"

status session_of_call(const struct fn_call *call, struct sql_session **out)
{
    *out = call->context->session;
    if (*out != NULL)
        return STATUS_OK;
    return status_new(ST_FEATURE_NOT_SUPPORTED, "%s() cannot run without a session",
                      call->fn->name);
}

FN(pg_postmaster_start_time)
{
    struct sql_session *s;

    TRY_RETURN(session_of_call(call, &s));
    out->i = s->node_start_us;
    return STATUS_OK;
}

/* Audit triggers ask in every transaction, and would pay for a record that nobody reads. */
static status record_outcome(struct sql_context *c)
{
    struct sql_session *s = c->session;

    if (s == NULL || s->records_outcome || c->txn != s->txn || c->trigger != NULL ||
        !gate_is_open(s->server->txns, GATE_UPKEEP))
        return STATUS_OK;
    TRY_RETURN(outcome_open(s->txn));
    s->records_outcome = true;
    return STATUS_OK;
}

FN(pg_xact_status)
{
    static const char *const names[] = {[OUTCOME_OPEN] = "in progress",
                                        [OUTCOME_COMMITTED] = "committed",
                                        [OUTCOME_ABORTED] = "aborted"};
    uint64_t                 xid =
        call->fn->arg_types[0] == OID_XID8 ? counter_value(args[0]) : (uint64_t)args[0].i;
    enum txn_outcome    outcome = xid == 0 ? OUTCOME_UNRECORDED : OUTCOME_COMMITTED;
    struct sql_session *s;

    TRY_RETURN(session_of_call(call, &s));
    if (xid > XID_FROZEN && xid == txn_xid(s->txn))
        outcome = OUTCOME_OPEN;
    else if (xid > XID_FROZEN)
        TRY_RETURN(outcome_find(s->server->txns, xid, &outcome));
    *null = outcome == OUTCOME_UNRECORDED || outcome >= ARRAY_LEN(names);
    out->s = slice_cstr(*null ? "" : names[outcome]);
    return STATUS_OK;
}

FN(pg_current_xact_id)
{
    if (call->context->txn == NULL)
        return status_new(ST_NO_ACTIVE_TRANSACTION, "there is no transaction in progress");
    out->i = (int64_t)xid_assign(call->context);
    TRY_RETURN(record_outcome(call->context));
    if (call->result_type == OID_XID8)
        *out = counter_pack((uint64_t)out->i);
    return STATUS_OK;
}

FN(pg_current_xact_id_if_assigned)
{
    const struct txn *t = call->context->txn;

    *null = t == NULL || (txn_xid(t) == 0 && !txn_has_writes(t));
    return *null ? STATUS_OK : fn_pg_current_xact_id(call, args, nulls, out, null);
}

/* Each node numbers its own transactions, so no bound separates ended from running ones. A client
 * that relied on such a bound would miss rows. The function exists so that schemas that mention it
 * can be loaded. */
FN(pg_current_snapshot)
{
    return status_hint(
        status_new(ST_FEATURE_NOT_SUPPORTED,
                   "%s() is not supported: no node knows all running transactions", call->fn->name),
        "Use linera_hlc() to get a timestamp, and linera_changes() to list the commits between "
        "two timestamps.");
}

/* Nothing is ever frozen, so the 0 that the catalog shows as relfrozenxid never ages. */
FN(xid_age)
{
    out->i = args[0].i == XID_FROZEN ? INT32_MAX : 0;
    if (args[0].i == 0 || args[0].i == XID_FROZEN ||
        (call->context->txn != NULL && args[0].i == (uint32_t)txn_xid(call->context->txn)))
        return STATUS_OK;
    return status_hint(
        status_new(ST_FEATURE_NOT_SUPPORTED, "age() of a row's xmin is not supported"),
        "xmin wraps around within seconds. To find changed rows, use linera_changes().");
}

/* Null unless the client connected over TCP. */
#define SOCKET_FUNCTION(name, result)                                                              \
    FN(name)                                                                                       \
    {                                                                                              \
        const struct sql_session *s = call->context->session;                                      \
                                                                                                   \
        *null = s == NULL || s->socket.client_port == 0 || !(result);                              \
        return STATUS_OK;                                                                          \
    }

SOCKET_FUNCTION(inet_client_addr, inet_of_host(call->arena, s->client_address, out))
SOCKET_FUNCTION(inet_server_addr, inet_of_host(call->arena, s->socket.server_address, out))
SOCKET_FUNCTION(inet_client_port, out->i = s->socket.client_port)
SOCKET_FUNCTION(inet_server_port, out->i = s->socket.server_port)

/* The flags are derived from the setting's definition. There is no configuration file. */
FN(pg_settings_get_flags)
{
    int                       id = setting_find(args[0].s);
    const struct setting_def *d = id >= 0 ? setting_def_at((size_t)id) : NULL;
    datum                     flags[4];
    size_t                    count = 0;

    *null = d == NULL;
    if (d == NULL)
        return STATUS_OK;
    if (strstr(d->category, "Query Tuning") == d->category &&
        id != SETTING_DEFAULT_STATISTICS_TARGET)
        flags[count++].s = SLICE_LIT("EXPLAIN");
    if (transaction_owns(id) || (d->flags & SETTING_IDENTITY))
        flags[count++].s = SLICE_LIT("NO_RESET_ALL");
    if ((d->flags & SETTING_UNLISTED) && extension_of_setting(slice_cstr(d->name)) == NULL)
        flags[count++].s = SLICE_LIT("NO_SHOW_ALL");
    if (transaction_owns(id) || (d->flags & (SETTING_UNLISTED | SETTING_READ_ONLY)) ||
        strcmp(d->category, "Developer Options") == 0)
        flags[count++].s = SLICE_LIT("NOT_IN_SAMPLE");
    return array_build(call->arena, type_by_oid(OID_TEXT), flags, NULL, count, &out->s);
}
