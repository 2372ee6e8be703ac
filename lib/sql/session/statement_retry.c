/* Statement-level retries under READ COMMITTED, as in CockroachDB.
 *
 * In a cluster, a statement may find a commit within its uncertainty interval after rows that it
 * read on another node have changed too. READ COMMITTED clients do not expect 40001, and replay.c
 * cannot help, because their earlier statements would read different rows. So the statement sets
 * its own mark, and is retried with a snapshot above the clocks of all nodes. Deferred triggers are
 * retried in the same way. */
#include "sql/session/session_internal.h"
#include "sql/session/statement_retry.h"
#include "sql/statement/retry.h"
#include "sql/write/trigger.h"
#include "txn/exempt.h"

enum { UNCERTAIN_RETRIES_MAX = 3 };

struct start {
    struct undo_mark mark;
    size_t           sink_mark;
};

static bool may_go_back(struct sql_session *s, const struct start *at, const struct retry *retry,
                        status st)
{
    return txn_is_concurrent_update(st) && session_may_retry(s, retry, st) && !s->is_final &&
           !s->context.touched_outside && s->sink->rewind(s->sink, at->sink_mark);
}

/* Each statement in a function takes its own snapshot, so all of them must query the clocks. While
 * a node is down, that query fails, and only waiting out the uncertainty ensures success. */
static status MAY_YIELD go_back(struct sql_session *s, const struct start *at, struct retry *retry)
{
    TRY_RETURN(undo_to(&s->context, &at->mark, UNDO_STATEMENT_RETRY));
    TRY_RETURN(retry_pause(retry, s->server->env));
    txn_set_certainty(s->txn,
                      retry->count > UNCERTAIN_RETRIES_MAX ? TXN_ASK_OR_WAIT : TXN_ASK_CLOCKS);
    return txn_begin_queries(s->txn);
}

/* After an error the mark stays, because the transaction will be rolled back at least to an earlier
 * mark. `runner` is the one that `work` uses, or NULL. */
static status MAY_YIELD run_from_mark(struct sql_session *s, retry_work_fn *work, void *arg,
                                      struct runner *runner)
{
    struct start at = {.sink_mark = s->sink->mark(s->sink)};
    struct retry retry = {0};
    status       st;

    TRY_RETURN(undo_set_mark(&s->context, UNDO_STATEMENT_RETRY, &at.mark));
    while (!st_ok(st = work(s, arg)) && may_go_back(s, &at, &retry, st)) {
        st_clear(st);
        if (runner != NULL)
            runner_stop(runner);
        if (!st_ok(st = go_back(s, &at, &retry)))
            break;
    }
    if (s->context.frame == NULL) /* the statement that called a routine may itself be a retry */
        txn_set_certainty(s->txn, TXN_UNCERTAIN);
    return st_ok(st) ? undo_release(&s->context, &at.mark) : st;
}

struct attempt {
    struct portal     *portal;
    portal_attempt_fn *run;
    uint32_t           rows_max;
    bool              *suspended;
};

static status attempt_portal(struct sql_session *s, void *attempt)
{
    const struct attempt *a = attempt;

    return a->run(s, a->portal, a->rows_max, a->suspended);
}

/* Even on one node, a statement can miss a partition that is attached while it runs. */
static bool may_miss_partitions(const struct sql_session *s, const struct portal *x)
{
    const struct planned *p = x->run.statement->planned;

    if (p == NULL || txn_isolation(s->txn) != TXN_READ_COMMITTED)
        return false;
    for (size_t i = 0; i < p->table_count; i++) {
        const struct table_desc *t = catalog_peek_table(s->view, p->table_oids[i]);

        if (t != NULL && table_is_partitioned(t))
            return true;
    }
    return false;
}

status statement_retry_run(struct sql_session *s, struct portal *x, portal_attempt_fn *attempt,
                           uint32_t rows_max, bool *suspended)
{
    if (s->is_alone || s->buffered != NULL || x->run.execution != NULL ||
        s->historical.entered != NULL ||
        !(txn_may_miss_commits(s->txn) || may_miss_partitions(s, x)))
        return attempt(s, x, rows_max, suspended);
    return run_from_mark(s, attempt_portal, &(struct attempt){x, attempt, rows_max, suspended},
                         &x->run);
}

/* What a routine did before the mark is not run again, so it does not prevent a retry. */
status statement_retry_deferred(struct sql_session *s, retry_work_fn *work, void *arg)
{
    bool   was_final = s->is_final, had_touched = s->context.touched_outside;
    status st;

    if (s->txn == NULL || s->buffered != NULL || !txn_may_miss_commits(s->txn) ||
        !deferred_has_trigger_since(s->context.deferred, 0))
        return work(s, arg);
    s->is_final = s->context.touched_outside = false;
    st = run_from_mark(s, work, arg, NULL);
    s->is_final |= was_final;
    s->context.touched_outside |= had_touched;
    return st;
}
