/* A series: one statement that writes, sent several times without a wait for the answers. Where the
 * leases are elsewhere, its first run does the work of the others, or takes their locks
 * (docs/design/45-batches.md). Each still passes through the session as a statement of its own. */
#include "base/assert.h"
#include "sql/exec/write.h"
#include "sql/session/held_rows.h"
#include "sql/session/session_internal.h"
#include "sql/types/type.h"
#include "txn/batch.h"

enum { RUNS_MAX = 256, BYTES_MAX = 1 << 20 };

struct series {
    size_t            count, at; /* its runs, and those that have had their turn */
    bool              is_joined; /* their rows are written */
    bool              has_written[RUNS_MAX];
    struct held_rows *returned; /* one row for each that has written */
};

/* The parameters of all runs, while the first one does their work. */
struct runs {
    struct row_feed feed;
    struct runner   runner;
    struct portal  *portals[RUNS_MAX]; /* owned, except for the first */
    size_t          count, at, bytes;
};

void series_end(struct sql_session *s)
{
    if (s->series == NULL)
        return;
    held_rows_free(s->series->returned);
    heap_free(s->series);
    s->series = NULL;
}

/* ---- finding the runs ---- */

/* Joined runs take their values of a sequence together, so they must name the same one. */
static bool name_same_relations(const struct runner *a, const struct runner *b)
{
    for (size_t i = 0; i < a->param_count; i++) {
        if (a->statement->param_types[i] == OID_REGCLASS &&
            (a->param_nulls[i] || b->param_nulls[i] || a->params[i].i != b->params[i].i))
            return false;
    }
    return true;
}

/* NO_DATA: the series ends here. A run whose parameters are wrong fails in its own turn. */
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
    struct waiting_run     next;

    for (size_t offset = 0; s->sink->peek_run(s->sink, r->runner.arena, &offset, &next);) {
        if (hmap_get(&s->statements, slice_cstr(next.statement)) != p ||
            (p->has_rows && next.has_limit))
            break;
        TRY_RETURN(add_run(s, r, &next.values));
    }
    return STATUS_OK;
}

/* A statement without a tree has the shape of an earlier one, but not always of the one before it. */
static status find_in_query(struct sql_session *s, struct runs *r)
{
    struct normalised *n = heap_must_alloc(s->heap, 1, sizeof *n);
    status             st = STATUS_OK;

    normalised_init(n, s->heap);
    for (size_t i = 0; st_ok(st) && i < s->behind.count; i++) {
        const struct parse_statement *next = &s->behind.statements[i];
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

/* ---- doing their work ---- */

static status hold_rows(void *held, const struct batch *b)
{
    return held_rows_add(held, b);
}

static status MAY_YIELD insert_all(struct sql_session *s, struct runs *r, struct series *z)
{
    status st;

    r->feed.has_written = z->has_written;
    z->returned = held_rows_new(s->heap, &s->account);
    st = runner_open_planned(&r->runner);
    if (st_ok(st))
        st = runner_drain(&r->runner, 0, hold_rows, z->returned);
    runner_stop(&r->runner);
    return st;
}

/* If a row fails, all run by themselves: so the right statement gets the error. */
static status MAY_YIELD join(struct sql_session *s, struct runs *r, struct series *z)
{
    size_t           deferred_count = deferred_checks_count(s->context.deferred);
    txn_savepoint_id savepoint;
    status           st;

    TRY_RETURN(txn_unseen_savepoint(s->txn, &savepoint));
    st = insert_all(s, r, z);
    if (statement_error_is_final(st) && status_code(st) != ST_DEADLOCK)
        return st;
    z->is_joined = st_ok(st);
    st_clear(st);
    if (!z->is_joined) {
        TRY_RETURN(txn_rollback_to(s->txn, savepoint));
        deferred_checks_cut(s->context.deferred, deferred_count);
    }
    return txn_release(s->txn, savepoint);
}

static status MAY_YIELD lock_all(struct runs *r)
{
    TRY_RETURN(runner_open_planned(&r->runner));
    return execution_lock_series(r->runner.execution, r->count);
}

static status MAY_YIELD work(struct sql_session *s, struct runs *r, enum series_kind kind)
{
    status st = s->several ? find_in_query(s, r) : find_in_pipeline(s, r);

    if (st != STATUS_NO_DATA)
        TRY_RETURN(st);
    if (r->count == 1)
        return STATUS_OK;
    s->series = heap_must_alloc(s->heap, 1, sizeof *s->series);
    s->series->count = r->count;
    st = kind == SERIES_JOINED ? join(s, r, s->series) : lock_all(r);
    if (!st_ok(st))
        series_end(s);
    return st;
}

static status MAY_YIELD begin(struct sql_session *s, struct portal *x, enum series_kind kind)
{
    struct runs *r = heap_must_alloc(s->heap, 1, sizeof *r);
    status       st;

    r->feed = (struct row_feed){.next = next_run, .recall = recall_run};
    r->portals[r->count++] = x;
    runner_init(&r->runner, &s->context, x->run.statement, &s->account);
    runner_alloc_params(&r->runner, x->run.param_count);
    r->runner.feed = &r->feed;
    st = work(s, r, kind);
    runner_deinit(&r->runner);
    while (r->count > 1)
        portal_free(s, r->portals[--r->count]);
    heap_free(r);
    return st;
}

/* ---- the turn of each run ---- */

static bool may_have_followers(struct sql_session *s, const struct portal *x, uint32_t rows_max)
{
    const struct prepared *p = x->run.statement;

    if (!txn_has_travelled(s->txn) || s->utility != NULL || replay_is_running(s) ||
        s->audit.classes != 0 || (p->has_rows && rows_max > 0))
        return false;
    if (s->several)
        return p->is_shape && s->behind.count > 0;
    return !p->is_shape && s->sink->peek_run != NULL && !s->sink->sync_follows(s->sink);
}

static status MAY_YIELD consider(struct sql_session *s, struct portal *x, uint32_t rows_max)
{
    enum series_kind kind;

    if (LIKELY(!may_have_followers(s, x, rows_max)))
        return STATUS_OK;
    kind = execution_series_kind(x->run.execution);
    if (kind == SERIES_NONE)
        return STATUS_OK;
    TRY_RETURN(begin(s, x, kind));
    if (s->series == NULL || s->series->is_joined)
        return STATUS_OK;
    runner_stop(&x->run); /* it was opened for a view of the transaction that may have ended */
    return runner_open_planned(&x->run);
}

static status answer(struct sql_session *s, struct portal *x, const struct series *z)
{
    struct batch row;

    x->row_count = x->run.drained = z->has_written[z->at];
    if (x->row_count == 0 || !x->run.statement->has_rows)
        return STATUS_OK;
    if (!held_rows_take(z->returned, 1, &row))
        UNREACHABLE();
    return session_send_rows(s, &row, x->formats);
}

status series_run(struct sql_session *s, struct portal *x, uint32_t rows_max, bool *is_done)
{
    status st = s->series == NULL ? consider(s, x, rows_max) : STATUS_OK;

    *is_done = s->series != NULL && s->series->is_joined;
    if (LIKELY(s->series == NULL))
        return st;
    if (*is_done)
        st = answer(s, x, s->series);
    if (++s->series->at == s->series->count)
        series_end(s);
    return st;
}
