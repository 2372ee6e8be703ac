#include "base/budget.h"
#include "env/groups.h"
#include "sql/session/tenants/tenants.h"

status admission_check(const struct sql_session *s)
{
    if (!s->is_suspended)
        return STATUS_OK;
    return status_hint(status_new(ST_WRONG_STATE, "tenant \"%s\" is suspended", s->usage->name),
                       "An administrator can run \"linera-admin tenant resume\".");
}

/* Others may be waiting for a session's advisory locks. A retry has been admitted before. */
static bool is_exempt(const struct sql_session *s)
{
    return s->group == 0 || !s->running || s->context.frame != NULL || s->retry_until_us != 0 ||
           replay_is_running(s) || hmap_count(&s->advisory.by_key) > 0;
}

status admission_enter(struct sql_session *s)
{
    uint64_t timeout_ms = (uint64_t)settings_get_int(s->settings, SETTING_QUEUE_TIMEOUT);
    status   st;

    if (UNLIKELY(s->is_suspended)) { /* it may have been resumed */
        TRY_RETURN(catalog_view_validate(s->view));
        limits_follow(s);
        TRY_RETURN(admission_check(s));
    }
    if (s->weight == 0 || is_exempt(s))
        return STATUS_OK;
    s->is_queued = true;
    env_set_group(s->server->env, s->group, s->weight);
    st = env_admit(s->server->env, timeout_ms * 1000);
    s->is_queued = false;
    if (st_ok(st) || status_code(st) == ST_CANCELLED)
        return st;
    bool is_full = status_code(st) != ST_TIMED_OUT;

    st_clear(st);
    st = budget_error(BUDGET_ADMISSION, s->usage->name,
                      "the node is too busy for another transaction of \"%s\"", s->usage->name);
    st = status_detail(
        st, "%s",
        is_full ? "The admission queue is full."
                : "The transaction has waited in the admission queue for linera.queue_timeout.");
    return status_hint(
        st, "Nothing was executed. Try again later, with fewer concurrent transactions.");
}
