/* Running one statement of READ COMMITTED again.
 *
 * In a cluster a statement may find a commit that its snapshot should perhaps include, when rows that it
 * has read at another node have changed too. Clients of READ COMMITTED do not expect 40001, and replay.c
 * cannot help them: their earlier statements would read other rows. So the statement has a savepoint of
 * its own, and runs again with a snapshot that has heard all clocks. */
#include "sql/write/write.h"
#include "sql/session/session_internal.h"
#include "sql/statement/retry.h"
#include "txn/exempt.h"

struct start {
    txn_savepoint_id savepoint;
    size_t           sink_mark, deferred_count, notify_mark, settings_mark;
};

static bool may_go_back(struct sql_session *s, const struct start *at, const struct retry *retry,
                        status st)
{
    return txn_is_concurrent_update(st) && session_may_retry(s, retry, st) && !s->is_final &&
           !s->context.touched_outside && s->sink->rewind(s->sink, at->sink_mark);
}

static status MAY_YIELD go_back(struct sql_session *s, struct portal *x, const struct start *at,
                                struct retry *retry)
{
    runner_stop(&x->run);
    TRY_RETURN(txn_rollback_to(s->txn, at->savepoint));
    deferred_checks_cut(s->context.deferred, at->deferred_count);
    notify_rollback_to(s->notifier, at->notify_mark);
    advisory_end_since(s, at->savepoint);
    settings_rollback_to(s->settings, at->settings_mark);
    TRY_RETURN(retry_pause(retry, s->server->env));
    return txn_take_certain_snapshot(s->txn);
}

/* After an error the savepoint stays: the transaction is rolled back, at least to an earlier one. */
static status MAY_YIELD run_from_savepoint(struct sql_session *s, struct portal *x,
                                           portal_attempt_fn *attempt, uint32_t rows_max,
                                           bool *suspended)
{
    struct start at = {.sink_mark = s->sink->mark(s->sink),
                       .deferred_count = deferred_checks_count(s->context.deferred),
                       .notify_mark = notify_mark(s->notifier),
                       .settings_mark = settings_mark(s->settings)};
    struct retry retry = {0};
    status       st;

    TRY_RETURN(txn_savepoint(s->txn, &at.savepoint));
    while (!st_ok(st = attempt(s, x, rows_max, suspended))) {
        if (!may_go_back(s, &at, &retry, st))
            return st;
        st_clear(st);
        TRY_RETURN(go_back(s, x, &at, &retry));
    }
    return txn_release(s->txn, at.savepoint);
}

status repeat_run(struct sql_session *s, struct portal *x, portal_attempt_fn *attempt,
                  uint32_t rows_max, bool *suspended)
{
    if (s->is_alone || s->held != NULL || x->run.execution != NULL || !txn_may_miss_commits(s->txn))
        return attempt(s, x, rows_max, suspended);
    return run_from_savepoint(s, x, attempt, rows_max, suspended);
}
