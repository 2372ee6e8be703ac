/* SQL functions that tell of the node and of the session's transaction. */
#include "sql/func/implement.h"
#include "sql/session/session_internal.h"

status session_of_call(const struct fn_call *call, struct sql_session **out)
{
    *out = call->context->session;
    if (*out != NULL)
        return STATUS_OK;
    return status_new(ST_FEATURE_NOT_SUPPORTED, "this function cannot run without a session");
}

FN(pg_postmaster_start_time)
{
    struct sql_session *s;

    TRY_RETURN(session_of_call(call, &s));
    out->i = s->server->start_us;
    return STATUS_OK;
}
