/* The states of a task:
 *
 *     UNPLACED -> PLACED -> SENT -> ANSWERED -> accepted, once it is first in the list
 *        ^          |        |        |
 *        |          +--------|------->|   it runs inline, in the statement's fiber
 *        +-------------------+--------+   it is retried
 *
 * A task is split at the end of its range, at the cuts that its node proposes, and at the resume
 * key of its answer. */
#include "sql/exec/distributed/dispatch.h"

#include "kv/remote_read.h"
#include "range/pb.h"
#include "range/span.h"
#include "sql/exec/distributed/packed_columns.h"
#include "sql/exec/distributed/task_prober.h"
#include "sql/exec/distributed/task_call.h"
#include "sql/exec/parallel/worker_pool.h"
#include "sql/knobs.h"
#include "txn/historical.h"

enum {
    WINDOW_MIN = 2,        /* running tasks per node, even if it has no idle worker */
    AHEAD_MAX = 64,        /* ranges examined to find work for idle nodes */
    MISSES_MAX = 3,        /* consecutive unusable answers */
    FALLBACK_ROWS = 32768, /* read locally before looking for the leaseholder again */
    TINY_ROWS = 2,
};

enum task_state { UNPLACED, PLACED, SENT, ANSWERED };

struct task {
    struct task               *next;
    struct arena              *arena; /* holds the task, its span and its answers */
    struct kv_span             span;
    const struct scan_work    *scan;
    enum task_state            state;
    uint64_t                   node;            /* from PLACED on */
    bool                       is_inline;       /* runs in the statement's fiber */
    bool                       is_fallback;     /* runs inline, because no leaseholder accepts it */
    bool                       stays_local;     /* the rest of its span runs inline too */
    bool                       continues_range; /* of the task before it */
    uint32_t                   parts_max;       /* into which its node may cut it */
    unsigned                   misses;
    struct leaf_state          leaf_state; /* without its writes */
    struct task_call          *call;
    const Distributed__Answer *answer;
    status                     failure; /* of the row after those in the answer */
};

struct dispatch {
    struct row_source       row_source;
    struct dispatch_options options;
    struct execution       *x;
    struct kv              *kv;
    uint64_t                here;
    struct txn_cursor      *view;
    struct task            *first;
    bool                    is_accepted; /* `first` is accepted; `rows` has its remaining rows */
    struct packed_rows      rows;
    uint64_t                rows_max;          /* for the next task; 0: no limit */
    unsigned                helpers_max;       /* per node */
    bool                    has_other_workers; /* that may run this node's tasks */
    size_t                  call_size; /* expected memory of a call: its inputs and its answer */
    struct env_cond         call_ended;
};

/* ---- the task list ---- */

static struct task *task_new(const struct dispatch *d, struct span_work w, struct task *next)
{
    struct arena *a = arena_new(arena_heap(d->x->arena), &d->x->account);
    struct task  *p = ARENA_NEW(a, struct task);

    ASSERT(slice_cmp(w.span.start, w.span.end) < 0);
    *p = (struct task){.next = next,
                       .arena = a,
                       .span = {arena_copy(a, w.span.start), arena_copy(a, w.span.end)},
                       .scan = w.scan,
                       .parts_max = d->options.sizes.parts_max};
    return p;
}

static void drop_first(struct dispatch *d)
{
    struct task *p = d->first;

    d->first = p->next;
    d->is_accepted = false;
    task_call_abandon(p->call);
    st_clear(p->failure);
    arena_free(p->arena);
}

/* Split the task at `key`. The keys from there on become the next task. False: there are none. */
static bool cut(const struct dispatch *d, struct task *p, slice key)
{
    if (key.size == 0 || !key_is_below(key, p->span.end))
        return false;
    ASSERT(slice_cmp(p->span.start, key) < 0);
    p->next = task_new(d, (struct span_work){{key, p->span.end}, p->scan}, p->next);
    p->next->stays_local = p->stays_local;
    p->span.end = arena_copy(p->arena, key);
    return true;
}

static void cut_into_parts(const struct dispatch *d, struct task *p)
{
    for (size_t i = p->answer->n_cuts; i-- > 0;) {
        if (!cut(d, p, pb_slice(p->answer->cuts[i])))
            continue;
        p->next->state = PLACED;
        p->next->node = p->node;
        p->next->parts_max = 0;
        p->next->continues_range = true;
    }
    p->state = PLACED;
    p->parts_max = 0;
}

/* Rows that do not fit in one answer show that the span is large, whatever the estimates say. */
static void cut_off_rest(const struct dispatch *d, struct task *p)
{
    if (!cut(d, p, pb_slice(p->answer->resume)))
        return;
    p->next->continues_range = true;
    if (d->options.source->top == TOP_ROWS)
        p->next->parts_max = TASK_PARTS_MAX;
}

/* Valid until the next call. */
static struct node_report *report_of(const struct dispatch *d, uint64_t node)
{
    return report_of_node(d->options.report, node, d->x->arena);
}

static void retry(const struct dispatch *d, struct task *p)
{
    p->state = UNPLACED;
    d->options.report->retries++;
    metric_add(&kv_remote_read_counters(d->kv)->repeated_tasks, 1);
}

/* ---- starting tasks ---- */

static void place(const struct dispatch *d, struct task *p)
{
    struct kv_place at = {.node = d->here};
    /* A follower may refuse a historical read, but the leaseholder never does. */
    struct kv_read  read = {.ts = txn_as_of(d->x->c->txn)};

    read.as_of = read.ts != 0 && p->misses == 0;
    if (!p->stays_local)
        at = kv_locate_read(d->kv, &read, p->span.start, p->arena);
    (void)cut(d, p, at.end);
    p->is_inline = at.node == 0 || p->stays_local || p->misses >= MISSES_MAX ||
                   report_of(d, at.node)->has_failed ||
                   (at.node == d->here && !d->has_other_workers);
    p->is_fallback = p->is_inline && at.node != d->here;
    p->node = p->is_inline ? d->here : at.node;
    p->state = PLACED;
}

static Distributed__Request next_request(struct dispatch *d, const struct task *p)
{
    Distributed__Request q = *d->options.work;

    q.fragment = pb_bytes(p->scan->fragment);
    for (size_t i = 0; i < q.n_inputs; i++)
        if (d->options.repartitions[i] != NULL)
            q.inputs[i]->buckets = pb_bytes(repartition_buckets(d->options.repartitions[i]));
    q.parts_max = d->helpers_max > 0 ? p->parts_max : 0;
    q.parts_min = p->continues_range ? 0 : d->options.sizes.parts_min;
    q.rows_max = d->rows_max;
    if (p->is_fallback && (q.rows_max == 0 || q.rows_max > FALLBACK_ROWS))
        q.rows_max = FALLBACK_ROWS;
    d->rows_max = d->rows_max < FALLBACK_ROWS ? 4 * d->rows_max : 0;
    return q;
}

/* If the task cannot be sent, it is marked to run inline. */
static void send_task(struct dispatch *d, struct task *p)
{
    SCOPED(buf) struct buf writes = {.heap = arena_heap(p->arena)};
    SCOPED(buf) struct buf observations = {.heap = arena_heap(p->arena)};
    Distributed__Request   q;

    if (txn_delegate(d->view, p->node, p->span, &writes, &p->leaf_state)) {
        q = next_request(d, p);
        if (d->options.source->looks_up)
            txn_list_observations(d->view, &observations);
        q.others_observed = pb_bytes(buf_slice(&observations));
        p->call = task_call_start(d->x->c, d->kv, p->node, &q, &p->leaf_state, &d->call_ended);
        p->leaf_state.writes = SLICE_EMPTY;
    }
    if (p->call == NULL) {
        p->node = d->here;
        p->is_inline = true;
        return;
    }
    p->state = SENT;
    report_of(d, p->node)->running++;
    for (size_t i = 0; p->node != d->here && i < d->options.work->n_inputs; i++)
        report_of(d, p->node)->rows_received += d->options.work->inputs[i]->count;
}

/* The memory that a task has, or will have when its answer arrives. */
static size_t size_of_task(const struct dispatch *d, const struct task *p)
{
    return p->state == SENT ? d->call_size : p->state == ANSWERED ? arena_size(p->arena) : 0;
}

/* The first task always starts, because all others wait for it. The tasks that follow it directly
 * are exempt from DISTRIBUTED_AHEAD_SIZE, which answers from far ahead may have used up. */
static bool may_send(const struct dispatch *d, const struct task *p, size_t position, size_t size)
{
    const struct node_report *r = report_of(d, p->node);
    unsigned                  window = MAX(r->window, (unsigned)WINDOW_MIN);

    return position == 0 || (r->running < window &&
                             (position < window || !KNOB_REACHED(size, DISTRIBUTED_AHEAD_SIZE)) &&
                             has_memory_to_spare(&d->x->account, size + d->call_size));
}

/* Send as many tasks as the limits allow. Returns a task that can run inline, or NULL. */
static struct task *start_tasks(struct dispatch *d)
{
    struct task *own = NULL;
    size_t       size = 0, position = 0, ranges = 0;

    for (const struct task *p = d->first; p != NULL; p = p->next)
        size += size_of_task(d, p);
    for (struct task *p = d->first; p != NULL && ranges < AHEAD_MAX; p = p->next, position++) {
        ranges += !p->continues_range;
        if (p->state == UNPLACED ||
            (p->state == PLACED && !p->is_inline && report_of(d, p->node)->has_failed))
            place(d, p);
        if (p->state == PLACED && !p->is_inline && may_send(d, p, position, size)) {
            send_task(d, p);
            size += size_of_task(d, p);
        }
        if (p->state == PLACED && p->is_inline && own == NULL &&
            (position == 0 || size < KNOB(DISTRIBUTED_AHEAD_SIZE) / 2))
            own = p;
    }
    return own;
}

/* ---- running inline ---- */

static status next_entry(void *cursor, slice *key, slice *value)
{
    return txn_cursor_next(cursor, key, value);
}

static status next_block_slice(void *cursor, struct chunk_chooser *chooser, bool keeps,
                               struct txn_found *out)
{
    return txn_cursor_next_block_slice(cursor, chooser, keeps, out);
}

static status run_with(const struct dispatch *d, const struct task *p,
                       const Distributed__Request *q, struct task_prober *k,
                       Distributed__Answer *answer)
{
    struct txn_cursor *cursor;
    status             st;

    TRY_RETURN(txn_scan_in_view(d->view, p->span, &cursor));
    st = task_run(d->x->c, q, (struct task_input){next_entry, next_block_slice, cursor, &k->prober},
                  p->arena, answer);
    txn_cursor_close(cursor);
    report_of(d, d->here)->keys_probed += k->keys_sent;
    report_of(d, d->here)->bytes_probed += k->bytes_moved;
    return st;
}

static status replace_bucket(const struct dispatch *d, uint64_t lost_id)
{
    TRY_RETURN(sql_check_interrupts(d->x->c));
    for (size_t i = 0; i < d->options.work->n_inputs; i++)
        if (d->options.repartitions[i] != NULL)
            TRY_RETURN(repartition_rebuild(d->options.repartitions[i], lost_id));
    return STATUS_OK;
}

/* The root transaction reads directly, so it records the reads and handles clock uncertainty
 * itself. */
static status run_inline(struct dispatch *d, struct task *p)
{
    Distributed__Request q = next_request(d, p);
    Distributed__Answer *answer = ARENA_NEW(p->arena, Distributed__Answer);
    struct task_prober  *k = ARENA_NEW(p->arena, struct task_prober);
    uint64_t             lost_id;
    status               st;

    task_prober_init(k, d->x->c, d->kv, NULL, SLICE_EMPTY);
    st = run_with(d, p, &q, k, answer);
    lost_id = k->lost_bucket;
    task_prober_deinit(k);
    if (lost_id != 0) {
        st_clear(st);
        retry(d, p);
        return replace_bucket(d, lost_id);
    }
    if (!st_ok(st) && answer->rows == NULL)
        return st;
    p->failure = st;
    p->answer = answer;
    p->state = ANSWERED;
    cut_off_rest(d, p);
    return STATUS_OK;
}

/* ---- answers ---- */

/* Takes ownership of `st`. If the node is unreachable, another one may take over its lease. If the
 * node has run the task, a retry there would fail in the same way. */
static void take_failure(const struct dispatch *d, struct task *p, status st)
{
    if (rpc_was_refused(st) || status_code(st) == ST_OUTCOME_UNKNOWN) {
        report_of(d, p->node)->has_failed = true;
        kv_forget_place(d->kv, p->span.start);
    } else {
        p->stays_local = true;
    }
    st_clear(st);
    retry(d, p);
}

static bool are_cuts_after(const Distributed__Answer *m, slice key)
{
    for (size_t i = 0; i < m->n_cuts; key = pb_slice(m->cuts[i++]))
        if (slice_cmp(key, pb_slice(m->cuts[i])) >= 0)
            return false;
    return true;
}

static bool is_well_formed(const struct dispatch *d, const struct task *p)
{
    const Distributed__Answer *m = p->answer;

    if (m->n_cuts > 0)
        return m->n_cuts < MIN(p->parts_max, (uint32_t)TASK_PARTS_MAX) &&
               are_cuts_after(m, p->span.start);
    if (m->uncertain_ts != 0)
        return m->uncertain_ts > p->leaf_state.read.ts && !p->leaf_state.read.as_of;
    if (m->lost_bucket != 0)
        return true;
    return m->rows != NULL && m->n_steps == d->options.source->step_count &&
           (m->resume.len == 0 ||
            slice_cmp(pb_slice(m->resume), p->span.start) >= (m->has_moved ? 0 : 1));
}

/* The worker that has just answered is free again, but may not count as idle yet. */
static void note_answer(struct dispatch *d, uint64_t node, const Distributed__Answer *m)
{
    struct node_report *r = report_of(d, node);
    uint64_t            available = (uint64_t)r->running + MAX(m->idle_workers, 1U);

    r->window = (unsigned)MIN(available, MIN(m->worker_count, d->helpers_max + 1));
    r->keys_probed += m->keys_sent;
    r->bytes_probed += m->bytes_probed;
    if (m->rows == NULL)
        return;
    d->call_size = MAX(d->call_size, m->rows->data.len);
    r->rows_sent += node != d->here ? m->rows->count : 0;
    r->bytes_sent += node != d->here ? m->rows->data.len : 0;
}

static status take_answer(struct dispatch *d, struct task *p)
{
    const Distributed__Answer *m = p->answer;
    slice                      resume = pb_slice(m->resume);

    note_answer(d, p->node, m);
    if (m->n_cuts > 0) {
        cut_into_parts(d, p);
        return STATUS_OK;
    }
    txn_merge_observations(d->view, &p->leaf_state, pb_slice(m->others_observed));
    TRY_RETURN(
        txn_note_leaf_result(d->view, p->node, &p->leaf_state, m->observed, m->uncertain_ts));
    if (m->lost_bucket != 0) {
        p->misses++;
        retry(d, p);
        return replace_bucket(d, m->lost_bucket);
    }
    if (m->has_moved)
        kv_forget_place(d->kv, resume);
    if (m->uncertain_ts != 0 || slice_eq(resume, p->span.start)) {
        p->misses += m->has_moved;
        retry(d, p);
    } else {
        cut_off_rest(d, p);
    }
    return STATUS_OK;
}

static status finish_call(struct dispatch *d, struct task *p)
{
    status st = task_call_finish(p->call, p->arena, &p->answer);

    p->call = NULL;
    p->state = ANSWERED;
    report_of(d, p->node)->running--;
    if (st_ok(st) && p->answer->is_busy) {
        p->state = PLACED;
        return STATUS_OK;
    }
    if (st_ok(st) && !is_well_formed(d, p))
        st = status_new(ST_PROTOCOL_VIOLATION, "malformed answer to a distributed task");
    if (st_ok(st))
        return take_answer(d, p);
    take_failure(d, p, st);
    return STATUS_OK;
}

static struct task *find_ended_call(const struct dispatch *d)
{
    struct task *p = d->first;

    while (p != NULL && !(p->state == SENT && task_call_has_ended(p->call)))
        p = p->next;
    return p;
}

static void count_lookups(struct op *inner, const Distributed__Step *m)
{
    inner->stats.loops += m->inner_loops;
    inner->stats.rows += m->inner_read - m->inner_filtered;
    inner->stats.filtered += m->inner_filtered;
    inner->raw_rows += m->inner_read;
}

/* The partition's operator may already be closed. */
static void count_partition(const struct dispatch *d, const struct task *p)
{
    struct op_stats *s = d->x->stats != NULL ? d->x->stats[p->scan->partition->id] : NULL;
    uint64_t         read = p->answer->rows_read, filtered = p->answer->steps[0]->inner_filtered;

    if (p->scan->counted.oid != 0)
        counters_count(d->x->c, &p->scan->counted, COUNT_ROWS_READ, read);
    if (s == NULL)
        return;
    s->rows += read - filtered;
    s->filtered += filtered;
}

/* The last step counts its output rows itself, unless they are aggregated. */
static void count_task(const struct dispatch *d, const struct task *p)
{
    const struct fragment_source *s = d->options.source;
    struct node_report           *r = report_of(d, p->node);

    r->tasks++;
    r->workers |= UINT64_C(1) << p->answer->worker % 64;
    r->rows_read += p->answer->rows_read;
    s->steps[0]->raw_rows += p->answer->rows_read;
    if (p->scan->partition != NULL)
        count_partition(d, p);
    for (size_t i = 0; i < s->step_count; i++) {
        s->steps[i]->stats.filtered += p->answer->steps[i]->filtered;
        s->steps[i]->stats.joined_away += p->answer->steps[i]->joined_away;
        if (s->top == TOP_PARTIALS || i + 1 < s->step_count)
            s->steps[i]->stats.rows += p->answer->steps[i]->given;
        else if (s->top == TOP_FIRST)
            s->steps[i]->stats.rows += p->answer->steps[i]->given - p->answer->rows->count;
        if (s->steps[i]->node->kind == PLAN_NESTED_LOOP)
            count_lookups(s->steps[i]->right, p->answer->steps[i]);
    }
}

static status accept_first(struct dispatch *d)
{
    struct task *p = d->first;
    bool         counts = true;

    if (!p->is_inline)
        TRY_RETURN(
            txn_accept_delegated(d->view,
                                 &(struct delegated_reads){.span = p->span,
                                                           .further = pb_slice(p->answer->reads),
                                                           .ts = p->leaf_state.read.ts,
                                                           .size = p->answer->bytes_read},
                                 &counts));
    if (!counts) {
        p->misses++;
        retry(d, p);
        return STATUS_OK;
    }
    count_task(d, p);
    d->rows = (struct packed_rows){pb_slice(p->answer->rows->data), p->answer->rows->count};
    d->is_accepted = true;
    return STATUS_OK;
}

/* ---- rows ---- */

/* Make one step of progress towards the rows of the first task. While it waits for answers, the
 * statement runs the inline tasks. */
static status advance(struct dispatch *d)
{
    struct task *p;

    TRY_RETURN(sql_check_interrupts(d->x->c));
    while ((p = find_ended_call(d)) != NULL)
        TRY_RETURN(finish_call(d, p));
    TRY_RETURN(mem_account_check(&d->x->account));
    p = start_tasks(d);
    if (d->first->state == ANSWERED)
        return accept_first(d);
    if (find_ended_call(d) != NULL)
        return STATUS_OK;
    if (p != NULL)
        return run_inline(d, p);
    ASSERT(d->first->state == SENT);
    return env_wait(d->x->c->env, &d->call_ended, 0);
}

static status give_rows(struct row_source *g, struct op *op, const struct row_shape *shape,
                        struct batch *b)
{
    struct dispatch *d = CONTAINER_OF(g, struct dispatch, row_source);

    while (d->first != NULL) {
        if (!d->is_accepted)
            TRY_RETURN(advance(d));
        else if (d->rows.count > 0 && d->first->answer->rows->is_columnar)
            return columns_unpack(&d->rows, shape, op->x->eval.batch_rows, op->rows, &g->vectors);
        else if (d->rows.count > 0)
            return rows_unpack(&d->rows, shape, op->x->eval.batch_rows, b);
        else if (!st_ok(d->first->failure))
            return status_copy(d->first->failure);
        else
            drop_first(d);
    }
    return STATUS_NO_DATA;
}

status dispatch_open(struct arena *a, const struct dispatch_options *options, struct dispatch **out)
{
    struct execution *x = options->source->steps[0]->x;
    struct dispatch  *d = ARENA_NEW(a, struct dispatch);

    *d = (struct dispatch){.row_source = {give_rows},
                           .options = *options,
                           .x = x,
                           .kv = txn_system_kv(txn_system_of(x->c->txn)),
                           .rows_max = options->begins_tiny ? TINY_ROWS : 0,
                           .helpers_max = (unsigned)x->c->settings.helpers_max,
                           .call_size = options->sizes.call_size};
    d->has_other_workers = d->helpers_max > 0 && worker_pool_other_count(x->c->worker_pool) > 0;
    TRY_RETURN(txn_keep_view(x->c->txn, &d->view));
    options->report->gateway = d->here = kv_node_id(d->kv);
    env_cond_init(&d->call_ended);
    metric_add(&kv_remote_read_counters(d->kv)->fragments, 1);
    for (size_t i = options->span_count; i-- > 0;)
        if (slice_cmp(options->spans[i].span.start, options->spans[i].span.end) < 0)
            d->first = task_new(d, options->spans[i], d->first);
    *out = d;
    return STATUS_OK;
}

void dispatch_close(struct dispatch *d)
{
    if (d == NULL)
        return;
    while (d->first != NULL)
        drop_first(d);
    env_cond_deinit(&d->call_ended);
    txn_cursor_close(d->view);
}

struct row_source *dispatch_row_source(struct dispatch *d)
{
    return &d->row_source;
}
