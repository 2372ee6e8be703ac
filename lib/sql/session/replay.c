/* Transparent transaction retries: replays a transaction after a conflict, without its client
 * noticing.
 *
 * Each statement is recorded as a step, with a digest of its output. After 40001 or 40P01 the
 * transaction restarts at a later timestamp, and the steps run into a silent sink, with the same
 * now() and the values of sql/value_log.h. Output that the client has received must be identical.
 * Output that has not been sent is replaced. Then the failed statement runs again. */
#include "base/assert.h"
#include "sql/session/retry_locks.h"
#include "sql/session/routines.h"
#include "sql/session/session_internal.h"
#include "sql/statement/retry.h"
#include "sql/value_log.h"
#include "txn/adaptive.h"

enum {
    STEPS_MAX = 2048,
    BYTES_MAX = 1 << 20, /* of texts and parameters */
};

struct step {
    slice          text;   /* of a simple query; */
    struct portal *portal; /* or of the extended protocol: an owned reference */
    int64_t        start_us;
    uint64_t       digest, lock_digest;
    size_t         mark, end; /* in the sink */
    size_t         drawn_in;  /* the step that has drawn its values: pipelined inserts share one */
};

struct replay {
    struct arena     *arena; /* texts */
    struct step      *steps;
    size_t            count, capacity, bytes, mark, drawn_in;
    struct value_log *values;
    struct retry      retry;
    struct txn_trace  trace; /* adaptive locks learn from conflicts that no replay resolves */
    bool              off;   /* this transaction cannot be replayed */
    bool              has_opening;
    struct txn_modes  opening;
    bool              is_single;  /* its only step is a write that Sync follows */
    bool              has_undone; /* a step is ROLLBACK TO */
    bool              running;
    slice             text;     /* of the step that is being replayed */
    bool              retrying; /* the failed statement is running again */
};

struct replay *replay_new(struct heap *heap)
{
    struct replay *r = heap_must_alloc(heap, 1, sizeof *r);

    r->arena = arena_new(heap, NULL);
    r->values = value_log_new(heap);
    return r;
}

static void drop_steps(struct sql_session *s)
{
    struct replay *r = s->replay;

    for (size_t i = 0; i < r->count; i++)
        portal_free(s, r->steps[i].portal);
    if (r->count > 0)
        arena_reset(r->arena);
    r->count = r->bytes = 0;
}

void replay_free(struct sql_session *s)
{
    if (s->replay == NULL)
        return;
    drop_steps(s);
    s->context.values = NULL;
    value_log_free(s->replay->values);
    heap_free(s->replay->steps);
    arena_free(s->replay->arena);
    heap_free(s->replay);
    s->replay = NULL;
}

void replay_reset(struct sql_session *s)
{
    struct replay *r = s->replay;

    ASSERT(!r->running);
    drop_steps(s);
    value_log_reset(r->values);
    s->context.values = s->is_alone ? NULL : r->values;
    r->drawn_in = 0;
    r->retry = (struct retry){0};
    r->off = r->retrying = r->has_opening = r->has_undone = r->is_single = false;
}

void replay_new_transaction(struct sql_session *s)
{
    if (!s->replay->retrying) /* a retry of its first statement keeps the attempt count */
        replay_reset(s);
}

void replay_note_modes(struct sql_session *s, const struct txn_modes *o)
{
    s->replay->opening = *o;
    s->replay->has_opening = true;
}

bool replay_is_running(const struct sql_session *s)
{
    return s->replay->running;
}

slice replay_running_text(const struct sql_session *s)
{
    return s->replay->text;
}

void replay_off(struct sql_session *s)
{
    if (s->replay->running)
        return;
    drop_steps(s);
    s->replay->off = true;
    s->context.values = NULL;
}

/* ---- recording steps ---- */

static void follow(struct sql_session *s)
{
    if (s->block == BLOCK_EXPLICIT && s->txn != NULL)
        txn_set_trace(s->txn, settings_get_int(s->settings, SETTING_ADAPTIVE_LOCKS) != 0
                                  ? &s->replay->trace
                                  : NULL);
    else
        s->replay->trace.read_count = 0;
}

void replay_begin(struct sql_session *s)
{
    struct replay *r = s->replay;

    follow(s);
    if (s->pipelined_inserts == NULL)
        r->drawn_in = r->count;
    value_log_set_step(r->values, r->drawn_in);
    s->context.values = r->off ? NULL : r->values;
    r->mark = s->sink->mark(s->sink);
    s->context.touched_outside = false;
    s->advisory.digest = 0;
    s->sink->digest_begin(s->sink);
}

static bool is_repeatable(const PgQuery__Node *node)
{
    return (statement_kind(node)->flags & KIND_REPEATABLE) != 0;
}

static bool has_capacity(struct replay *r, size_t bytes)
{
    r->bytes += bytes;
    return r->count < STEPS_MAX && r->bytes <= BYTES_MAX;
}

static void keep(struct sql_session *s, slice text, struct portal *x)
{
    struct replay *r = s->replay;
    struct step   *e;

    HEAP_GROW(s->heap, r->steps, r->count, r->capacity);
    e = &r->steps[r->count++];
    *e = (struct step){.portal = x,
                       .start_us = s->context.statement_start_us,
                       .mark = r->mark,
                       .drawn_in = r->drawn_in,
                       .end = s->sink->mark(s->sink),
                       .digest = s->sink->digest_end(s->sink),
                       .lock_digest = s->advisory.digest};
    advisory_keep_statement(s);
    if (x != NULL)
        x->references++;
    else
        e->text = arena_copy(r->arena, text);
}

void replay_note(struct sql_session *s, const PgQuery__Node *node, slice text, struct portal *x)
{
    struct replay *r = s->replay;

    r->retrying = false;
    if (s->txn == NULL) {
        replay_reset(s);
        return;
    }
    if (r->off)
        return;
    r->has_undone |= statement_is(node, STATEMENT_ROLLBACK_TO);
    r->is_single = r->count == 0 && s->block == BLOCK_IMPLICIT && x != NULL &&
                   txn_has_writes(s->txn) && sink_sync_follows(s->sink);
    if (s->block == BLOCK_FAILED ||
        (txn_isolation(s->txn) == TXN_READ_COMMITTED && !r->is_single) ||
        s->context.touched_outside || (node != NULL && !is_repeatable(node)) ||
        !has_capacity(r, x != NULL ? arena_size(x->run.arena) : text.size))
        replay_off(s);
    else
        keep(s, text, x);
}

/* ---- replaying ---- */

static void make_ready(struct portal *x)
{
    portal_stop(x);
    x->done = x->failed = false;
    x->tag = NULL;
    x->row_count = 0;
}

/* Stop the steps' executions, and discard their transaction. */
static void start_over(struct sql_session *s)
{
    for (size_t i = 0; i < s->replay->count; i++) {
        if (s->replay->steps[i].portal != NULL)
            make_ready(s->replay->steps[i].portal);
    }
    transaction_abandon(s);
}

static status run_step(struct sql_session *s, const struct step *e)
{
    const PgQuery__Node *node;
    bool                 suspended;

    if (e->portal == NULL)
        return statement_run_text(s, e->text);
    node = e->portal->run.statement->node;
    if (node != NULL && !statement_ends_transaction(node))
        TRY_RETURN(transaction_begin_statement(s));
    return portal_run(s, e->portal, 0, &suspended);
}

/* The step's output differs: replace the old output, unless the client has received it. */
static status replace_output(struct replay *r, struct step *e, struct result_sink *sink)
{
    size_t old_end = e->end;

    if (!sink->replace(sink, e->mark, &e->end))
        return status_new(ST_INTERNAL, "the replayed transaction returned different results");
    for (struct step *later = e + 1; later < r->steps + r->count; later++) {
        later->mark += e->end - old_end;
        later->end += e->end - old_end;
    }
    return STATUS_OK;
}

static status run_steps(struct sql_session *s, struct result_sink *sink)
{
    struct replay *r = s->replay;

    for (size_t i = 0; i < r->count; i++) {
        struct step *e = &r->steps[i];
        uint64_t     digest;
        status       st;

        s->context.statement_start_us = e->start_us;
        s->sink = sink->silent(sink);
        s->sink->digest_begin(s->sink);
        s->advisory.digest = 0;
        follow(s);
        value_log_set_step(r->values, e->drawn_in);
        r->text = e->portal != NULL ? e->portal->run.statement->text : e->text;
        st = run_step(s, e);
        r->text = SLICE_EMPTY;
        digest = s->sink->digest_end(s->sink);
        TRY_RETURN(st);
        if (s->advisory.digest != e->lock_digest)
            return session_diverged();
        if (digest != e->digest)
            TRY_RETURN(replace_output(r, e, sink));
        e->digest = digest;
        TRY_RETURN(sql_check_interrupts(&s->context));
    }
    return STATUS_OK;
}

static status run_once(struct sql_session *s)
{
    struct replay      *r = s->replay;
    struct result_sink *sink = s->sink;
    int64_t             now_us = s->context.statement_start_us;
    status              st;

    s->sink = sink->silent(sink);
    r->running = true;
    start_over(s);
    value_log_begin_replay(r->values);
    st = r->has_opening ? transaction_open_block(s, &r->opening) : STATUS_OK;
    if (st_ok(st))
        st = run_steps(s, sink);
    value_log_end_replay(r->values, st_ok(st));
    advisory_end_replay(s);
    r->running = false;
    s->sink = sink;
    s->context.statement_start_us = now_us;
    return st;
}

static status run_again(struct sql_session *s)
{
    status st = run_once(s);

    if (st_ok(st) || statement_error_is_final(st) || !value_log_reuse_more(s->replay->values))
        return st;
    st_clear(st);
    return run_once(s);
}

/* The replayed steps may hit a conflict too. */
static status run_until_done(struct sql_session *s, bool stays_open)
{
    for (;;) {
        status st;

        TRY_RETURN(retry_pause(&s->replay->retry, s->server->env));
        s->server->replays_attempted++;
        st = session_limit_replay(s, run_again);
        if (!session_may_retry(s, &s->replay->retry, st))
            return st;
        retry_locks_note_loss(s, st, stays_open);
        st_clear(st);
    }
}

static bool may_replay(struct sql_session *s, status st, const PgQuery__Node *node)
{
    const struct replay *r = s->replay;
    bool                 is_commit = statement_is(node, STATEMENT_COMMIT);

    if (r->off || r->running || !session_may_retry(s, &r->retry, st))
        return false;
    if (node != NULL && !is_repeatable(node) && !is_commit)
        return false;
    if (portals_await_execute(s))
        return false; /* their tables would be briefly unlocked */
    /* Other transactions may have changed the rows of rolled-back steps, so restore() could lose
     * the savepoints. */
    if (r->has_undone && s->savepoints != NULL && !is_commit)
        return false;
    if (txn_is_lock_loss(st) && (r->count > 0 || s->block == BLOCK_IMPLICIT))
        return r->count == 0 || r->is_single; /* else the client may have relied on its locks */
    if (r->count == 0 && s->txn == NULL)      /* a procedure's first COMMIT may have failed */
        return statement_is(node, STATEMENT_CALL) || statement_is(node, STATEMENT_DO);
    return r->count > 0 || txn_isolation(s->txn) != TXN_READ_COMMITTED;
}

/* Pin the running transaction's snapshot, in case it must be restored. */
static struct txn *keep_snapshot(struct sql_session *s)
{
    struct txn *kept = NULL;
    status      st = txn_begin(s->server->txns, NULL, &kept);

    if (st_ok(st))
        txn_read_as(kept, s->txn);
    st_clear(st);
    return kept;
}

/* The conflict is final, but the client has savepoints to roll back to. So run the steps once more
 * in their original snapshot, with a separate time limit. Takes ownership of `kept`. If this fails,
 * only ROLLBACK remains. */
static void restore(struct sql_session *s, struct txn *kept)
{
    status st;

    s->resume = kept;
    s->retry_until_us = session_retry_deadline(s);
    st = session_limit_replay(s, run_again);
    s->resume = NULL;
    if (!st_ok(st))
        start_over(s);
    s->has_lost_savepoints = !st_ok(st);
    st_clear(st);
    txn_free(kept);
}

/* The portal's tables were briefly unlocked. If its columns have changed, the conflict is final. */
static status hold_again(struct sql_session *s, struct portal *x)
{
    TRY_RETURN(transaction_begin_statement(s));
    return prepared_revalidate(&s->context, x->run.statement);
}

static status try_replay(struct sql_session *s, status st, const PgQuery__Node *node,
                         struct portal *x)
{
    enum txn_block was = s->block;
    struct txn    *kept = NULL;
    status         again;

    s->replay->retrying = false;
    if (!may_replay(s, st, node) || !s->sink->rewind(s->sink, s->replay->mark)) {
        replay_off(s);
        return st;
    }
    if (x != NULL)
        make_ready(x);
    if (s->savepoints != NULL)
        kept = keep_snapshot(s);
    bool stays_open = was == BLOCK_EXPLICIT || (x != NULL && !sink_sync_follows(s->sink));

    retry_locks_note_loss(s, st, stays_open);
    again = run_until_done(s, stays_open);
    if (st_ok(again) && x != NULL && x->run.planned != NULL)
        again = hold_again(s, x);
    if (st_ok(again)) {
        txn_free(kept);
        s->server->replays_succeeded++;
        s->replay->retrying = true;
        st_clear(st);
        return STATUS_OK;
    }
    s->server->replays_diverged += !status_is_conflict(again) && status_code(again) != ST_TIMED_OUT;
    if (kept != NULL)
        restore(s, kept);
    else
        start_over(s); /* the caller ends the block as for any error */
    s->block = was;
    replay_off(s);
    if (status_code(again) == ST_CANCELLED) { /* the client requested it */
        st_clear(st);
        return again;
    }
    st_clear(again);
    return st;
}

status replay_retry(struct sql_session *s, status st, const PgQuery__Node *node, struct portal *x)
{
    struct txn_trace lost = s->replay->trace; /* a replay begins a new one */

    st = try_replay(s, st, node, x);
    st = retry_explain(&s->replay->retry, st);
    if (status_is_conflict(st))
        txn_system_note_conflict(s->server->txns, &lost);
    return st;
}
