/* Pipelined inserts: a client sends the same single-row INSERT several times without waiting for
 * the results. If the leaseholders are remote, the first run inserts the rows of all runs together
 * (docs/design/07-gateways.md). Each run still passes through the session as a separate
 * statement. */
#include "base/assert.h"
#include "sql/sequence/sequence.h"
#include "sql/session/buffered_rows.h"
#include "sql/session/session_internal.h"
#include "sql/types/type.h"
#include "txn/batch.h"

enum { RUNS_MAX = 256, BYTES_MAX = 1 << 20 };

struct pipelined_inserts {
    size_t                count, at; /* runs in total, and runs completed */
    bool                  is_done;   /* all rows are inserted; else each run inserts its own */
    struct buffered_rows *returned;
};

/* The parameters of all runs, while the first run inserts their rows. */
struct runs {
    struct row_feed feed;
    struct runner   runner;
    struct portal  *portals[RUNS_MAX]; /* owned, except for the first */
    size_t          count, at, bytes;
};

void pipelined_inserts_end(struct sql_session *s)
{
    if (s->pipelined_inserts == NULL)
        return;
    sequence_forget(s->context.sequences);
    buffered_rows_free(s->pipelined_inserts->returned);
    heap_free(s->pipelined_inserts);
    s->pipelined_inserts = NULL;
}

/* ---- finding the runs ---- */

/* The inserts reserve their sequence values together, so they must name the same sequence. */
static bool name_same_relations(const struct runner *a, const struct runner *b)
{
    for (size_t i = 0; i < a->param_count; i++) {
        if (a->statement->param_types[i] == OID_REGCLASS &&
            (a->param_nulls[i] || b->param_nulls[i] || a->params[i].i != b->params[i].i))
            return false;
    }
    return true;
}

/* NO_DATA: add no more runs. A run with invalid parameters fails later, when it executes. */
static status add_run(struct sql_session *s, struct runs *r, const struct bind_values *v)
{
    struct portal *x = portal_new(s, "", r->runner.statement);
    status         st = portal_decode_params(s, x, v);

    if (st_ok(st) && name_same_relations(&r->portals[0]->run, &x->run)) {
        r->portals[r->count++] = x;
        r->bytes += arena_size(x->run.arena);
        return r->count < RUNS_MAX && r->bytes < BYTES_MAX ? STATUS_OK : STATUS_NO_DATA;
    }
    portal_free(s, x);
    if (statement_error_is_final(st))
        return st;
    st_clear(st);
    return STATUS_NO_DATA;
}

static status find_in_pipeline(struct sql_session *s, struct runs *r)
{
    const struct prepared *p = r->runner.statement;
    struct pending_execute next;

    for (size_t offset = 0; s->sink->peek_execute(s->sink, r->runner.arena, &offset, &next);) {
        if (hmap_get(&s->statements, slice_cstr(next.statement)) != p ||
            (p->has_rows && next.has_limit))
            break;
        TRY_RETURN(add_run(s, r, &next.values));
    }
    return STATUS_OK;
}

/* A statement without a parse tree has the shape of some earlier statement, not necessarily of the
 * previous one. */
static status find_in_query(struct sql_session *s, struct runs *r)
{
    struct normalised *n = heap_must_alloc(s->heap, 1, sizeof *n);
    status             st = STATUS_OK;

    normalised_init(n, s->heap);
    for (size_t i = 0; st_ok(st) && i < s->following.count; i++) {
        const struct parse_statement *next = &s->following.statements[i];
        struct bind_values            v;

        if (next->node != NULL || !statement_find_shape(s, n, next->text) ||
            !slice_eq(buf_slice(&n->key), buf_slice(&s->normalised.key)))
            break;
        v = literals_as_values(r->runner.arena, n);
        st = add_run(s, r, &v);
    }
    normalised_deinit(n);
    heap_free(n);
    return st;
}

static void recall_run(struct row_feed *feed, size_t row)
{
    struct runs         *r = CONTAINER_OF(feed, struct runs, feed);
    const struct runner *from = &r->portals[row]->run;

    for (size_t i = 0; i < r->runner.param_count; i++) {
        r->runner.params[i] = from->params[i];
        r->runner.param_nulls[i] = from->param_nulls[i];
    }
}

static status next_run(struct row_feed *feed)
{
    struct runs *r = CONTAINER_OF(feed, struct runs, feed);

    if (r->at == r->count)
        return STATUS_NO_DATA;
    recall_run(feed, r->at++);
    feed->rows_to_come = r->count - r->at;
    return STATUS_OK;
}

/* ---- inserting all rows ---- */

static status buffer_rows(void *buffered, const struct batch *b)
{
    return buffered_rows_add(buffered, b);
}

static status MAY_YIELD insert_all(struct runs *r, struct pipelined_inserts *z)
{
    uint64_t row_count;
    status   st = runner_run(&r->runner, buffer_rows, z->returned, &row_count);

    runner_stop(&r->runner);
    ASSERT(!st_ok(st) || row_count == r->count);
    return st;
}

/* Locks are not taken in the order of the runs, so waiting for one could deadlock. After a busy
 * lock, an error or a notice, everything is rolled back and each run inserts its own row. */
static status MAY_YIELD try_all(struct sql_session *s, struct runs *r)
{
    struct pipelined_inserts *z = s->pipelined_inserts;
    uint64_t                  timeout_us = txn_lock_timeout(s->txn);
    size_t                    mark = s->sink->mark(s->sink);
    uint64_t                  calls;
    struct undo_mark          start;
    status                    st;

    TRY_RETURN(undo_set_mark(&s->context, UNDO_PIPELINED, &start));
    txn_set_lock_timeout(s->txn, TXN_NO_WAIT_US);
    calls = sequence_pin(s->context.sequences);
    st = insert_all(r, z);
    z->is_done = st_ok(st) && s->sink->mark(s->sink) == mark;
    if (!z->is_done)
        sequence_rewind(s->context.sequences, calls);
    sequence_unpin(s->context.sequences);
    txn_set_lock_timeout(s->txn, timeout_us);
    if (statement_error_is_final(st) && status_code(st) != ST_LOCK_NOT_AVAILABLE &&
        status_code(st) != ST_OUT_OF_MEMORY)
        return st;
    st_clear(st);
    if (!z->is_done) {
        buffered_rows_free(z->returned);
        z->returned = NULL;
        (void)s->sink->rewind(s->sink, mark);
        TRY_RETURN(undo_to(&s->context, &start, UNDO_PIPELINED));
    }
    return undo_release(&s->context, &start);
}

static status MAY_YIELD work(struct sql_session *s, struct runs *r)
{
    status st = s->is_multi ? find_in_query(s, r) : find_in_pipeline(s, r);

    if (st != STATUS_NO_DATA)
        TRY_RETURN(st);
    if (r->count == 1)
        return STATUS_OK;
    s->pipelined_inserts = heap_must_alloc(s->heap, 1, sizeof *s->pipelined_inserts);
    s->pipelined_inserts->count = r->count;
    s->pipelined_inserts->returned = buffered_rows_new(s->heap, &s->account);
    runner_stop(&r->portals[0]->run);
    st = try_all(s, r);
    if (st_ok(st) && !s->pipelined_inserts->is_done)
        st = runner_open(&r->portals[0]->run);
    if (!st_ok(st))
        pipelined_inserts_end(s);
    return st;
}

static status MAY_YIELD begin(struct sql_session *s, struct portal *x)
{
    struct runs *r = heap_must_alloc(s->heap, 1, sizeof *r);
    status       st;

    r->feed = (struct row_feed){.next = next_run, .recall = recall_run};
    r->portals[r->count++] = x;
    runner_init(&r->runner, &s->context, x->run.statement, &s->account);
    runner_alloc_params(&r->runner, x->run.param_count);
    r->runner.feed = &r->feed;
    st = work(s, r);
    runner_deinit(&r->runner);
    while (r->count > 1)
        portal_free(s, r->portals[--r->count]);
    heap_free(r);
    return st;
}

/* ---- completing each run ---- */

static bool may_have_followers(struct sql_session *s, const struct portal *x, uint32_t rows_max)
{
    const struct prepared *p = x->run.statement;

    if (!txn_has_remote_requests(s->txn) || x->was_suspended || s->utility != NULL ||
        replay_is_running(s) || s->audit.classes != 0 || (p->has_rows && rows_max > 0))
        return false;
    if (s->is_multi)
        return p->is_shape && s->following.count > 0;
    return !p->is_shape && s->sink->peek_execute != NULL && !sink_sync_follows(s->sink);
}

static bool may_begin(struct sql_session *s, const struct portal *x, uint32_t rows_max)
{
    return UNLIKELY(may_have_followers(s, x, rows_max)) &&
           settings_get_int(s->settings, SETTING_PIPELINED_INSERTS) != 0 &&
           !planned_depends_on_values(x->run.planned) &&
           execution_suits_pipelining(x->run.execution);
}

static status answer(struct sql_session *s, struct portal *x, const struct pipelined_inserts *z)
{
    struct batch b;

    x->row_count = x->run.drained = 1;
    if (!x->run.statement->has_rows)
        return STATUS_OK;
    if (!buffered_rows_take(z->returned, 1, &b))
        UNREACHABLE();
    return session_send_rows(s, &b, x->formats);
}

status pipelined_inserts_run(struct sql_session *s, struct portal *x, uint32_t rows_max,
                             bool *is_done)
{
    if (s->pipelined_inserts == NULL && may_begin(s, x, rows_max))
        TRY_RETURN(begin(s, x));
    *is_done = s->pipelined_inserts != NULL && s->pipelined_inserts->is_done;
    return *is_done ? answer(s, x, s->pipelined_inserts) : STATUS_OK;
}

void pipelined_inserts_advance(struct sql_session *s)
{
    if (UNLIKELY(s->pipelined_inserts != NULL) &&
        ++s->pipelined_inserts->at == s->pipelined_inserts->count)
        pipelined_inserts_end(s);
}
