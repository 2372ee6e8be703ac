/* Finds the operators that form a pipeline, and decides whether parallelism pays off. */
#include "sql/exec/parallel/parallel.h"

#include "sql/exec/append.h"
#include "sql/exec/join/hash_join.h"
#include "sql/exec/op_vectors.h"
#include "sql/exec/parallel/gather.h"
#include "sql/exec/parallel/morsels.h"
#include "sql/exec/parallel/run_maker.h"
#include "sql/exec/distributed/distribute.h"
#include "sql/exec/distributed/placeholder.h"
#include "sql/knobs.h"
#include "sql/types/datetime/timezone.h"
#include "txn/speculate.h"

/* Costs are the planner's: about 1 for a row that is scanned. */
enum {
    MORSEL_COST = 32768,
    REMOTE_MORSEL_COST_MIN = 16384,
    MORSELS_PER_THREAD_MIN = 8,
    MORSELS_MAX = 1024,
    MORSELS_PER_THREAD_MAX = 32, /* if the partial results are small anyway */
    SMALL_RESULT_ROWS = 16384,
    FORCED_MORSELS = 8,
    REPEATED_COST_MAX = 1000, /* of an inner side that is rebuilt for each morsel */
    ROWS_PER_GROUP_MIN = 8,   /* with fewer, merging costs what the split saves */
    PARTIAL_SIZE = 16 << 20,  /* unless work_mem is larger, or a limit is tight */
    PARTIAL_SIZE_MIN = 1 << 20,
    PARTIALS_PER_LIMIT = 16,
};

struct parallel {
    struct arena          *arena; /* holds this struct and its contents */
    struct op             *op;
    struct pipeline_source source;
    size_t                 key_parts; /* morsel_request */
    double                 cost;      /* of the steps */
    unsigned               helpers_max;
    bool                   is_forced;
    bool                   may_give_runs;
    struct op             *origins[PIPELINE_NODES_MAX];
    struct parallel_job   *job;
    struct gather         *gather;
    struct row_source      row_source;
    struct op             *merge; /* the final aggregate; NULL if not needed */
};

/* ---- which steps ---- */

/* A nested loop that can switch to a hash join expects few left rows. If it gets many, it must stay
 * free to switch, so it cannot be a step. */
static bool is_streaming_join(const struct plan_node *n)
{
    if (n->join.kind != JOIN_INNER && n->join.kind != JOIN_LEFT && n->join.kind != JOIN_SEMI &&
        n->join.kind != JOIN_ANTI)
        return false;
    if (n->kind == PLAN_HASH_JOIN)
        return !n->join.builds_left;
    return n->join.hashed == NULL &&
           (n->right->kind != PLAN_MATERIALIZE || n->right->left->total <= REPEATED_COST_MAX);
}

static bool is_plain_scan(const struct plan_node *n)
{
    return n->kind == PLAN_SCAN && n->child_count == 0 && !n->scan.unique_point && !n->scan.reverse;
}

/* What an operand of a UNION ALL reads from. */
static struct op *source_of_branch(const struct op *append, size_t position)
{
    struct op *op = append_child(append, position);

    while (op->node->kind == PLAN_SUBQUERY_SCAN)
        op = op->left;
    return op;
}

/* If a join has switched its method, its left input has already started. */
static bool has_fresh_scans(const struct op *append)
{
    const struct plan_node *n = append->node;

    for (size_t i = 0; i < n->child_count; i++)
        if (!is_plain_scan(source_of_branch(append, i)->node) ||
            !source_of_branch(append, i)->may_distribute)
            return false;
    return n->append.key_count == 0 && n->child_count > 0 &&
           n->child_count <= PIPELINE_BRANCHES_MAX;
}

/* NULL: an operator on the way down cannot be a step. Adds the cost of building hash tables to
 * *built_cost. */
static struct op *find_scan(struct op *op, double *built_cost)
{
    for (size_t count = 0; count < PIPELINE_NODES_MAX; op = op->left, count++) {
        const struct plan_node *n = op->node;

        if (n->kind == PLAN_SCAN)
            return is_plain_scan(n) && (count == 0 || op->may_distribute) ? op : NULL;
        if (n->kind == PLAN_APPEND)
            return has_fresh_scans(op) ? op : NULL;
        if (n->kind == PLAN_HASH_JOIN || n->kind == PLAN_NESTED_LOOP
                ? !is_streaming_join(n)
                : n->kind != PLAN_SUBQUERY_SCAN && n->kind != PLAN_AGGREGATE)
            return NULL;
        *built_cost += n->kind == PLAN_HASH_JOIN ? n->right->total : 0;
    }
    return NULL;
}

/* An aggregate can be a step only if no group crosses a morsel boundary. False: that cannot be
 * ensured for some aggregate at or below `op`. */
static bool keep_groups_whole(struct parallel *p, const struct op *op)
{
    for (; op != p->source.scan; op = op->left) {
        size_t parts;

        if (op->node->kind != PLAN_AGGREGATE)
            continue;
        parts = parts_that_groups_share(op, p->source.scan);
        if (parts == 0)
            return false;
        p->key_parts = p->key_parts == 0 ? parts : MIN(p->key_parts, parts);
    }
    return true;
}

static bool has_few_groups(const struct op *aggregate)
{
    return aggregate->node->rows * ROWS_PER_GROUP_MIN <= aggregate->node->left->rows;
}

/* Few groups would make few morsels. */
static bool is_aggregate_step(const struct parallel *p, const struct op *op)
{
    return parts_that_groups_share(op, p->source.scan) > 0 &&
           (p->is_forced || op->node->rows >= MORSELS_MAX);
}

/* False: the operator does not end a pipeline. */
static bool find_top(struct parallel *p)
{
    struct op       *op = p->op;
    const struct op *above = op->parent;

    p->source.last = op;
    if (op->node->kind == PLAN_AGGREGATE && !is_aggregate_step(p, op)) {
        p->source.top = PIPELINE_PARTIALS;
        p->source.top_op = op;
        p->source.last = op->left;
        /* A LIMIT may need only the sorted groups before a row that raises an error. */
        return (op->node->aggregate.strategy != AGG_SORTED || op_is_read_whole(op)) &&
               (p->is_forced || op->node->aggregate.group_count == 0 || has_few_groups(op));
    }
    if (p->may_give_runs &&
        (p->is_forced || KNOB_HIT(PARALLEL_SORT_ROWS_MIN,
                                  op->node->rows >= (double)KNOB(PARALLEL_SORT_ROWS_MIN)))) {
        p->source.top = PIPELINE_RUNS;
        p->source.top_op = above;
        return true;
    }
    if (above != NULL && above->node->kind == PLAN_SORT && above->node->sort.presorted == 0 &&
        sort_top(above) > 0) {
        p->source.top = PIPELINE_FIRST;
        p->source.top_op = above;
    }
    /* Helpers read ahead, and needless reads could cause conflicts. */
    return op_is_read_whole(op);
}

static bool find_pipeline(struct parallel *p)
{
    double built_cost = 0;

    p->source.scan = find_scan(p->op, &built_cost);
    if (p->source.scan == NULL || !find_top(p) || !keep_groups_whole(p, p->source.last))
        return false;
    p->cost = MAX(p->source.last->node->total - built_cost, p->source.scan->node->total);
    return p->is_forced || KNOB_HIT(PARALLEL_COST_MIN, p->cost >= (double)KNOB(PARALLEL_COST_MIN));
}

/* ---- the job ---- */

static size_t partial_size_max(const struct execution *x)
{
    size_t size = MAX(x->c->settings.work_mem, (size_t)PARTIAL_SIZE);

    for (const struct mem_account *a = &x->account; a != NULL; a = a->parent)
        if (a->limit != 0)
            size = MIN(size, a->limit / PARTIALS_PER_LIMIT);
    return size;
}

/* Rows on other nodes are scanned by their leaseholders, morsel by morsel, unless a step of the
 * pipeline can push down more work. An index build needs row keys, which tasks do not send. */
static status accept_remote_rows(const struct parallel *p, bool *is_accepted)
{
    bool is_left_to_step = false;

    p->job->has_remote_rows =
        p->source.top != PIPELINE_ENTRIES && statement_may_distribute(p->op->x);
    if (p->is_forced)
        return STATUS_OK;
    for (struct op *op = p->op;
         p->job->has_remote_rows && op != p->source.scan && !is_left_to_step;) {
        op = op->left;
        TRY_RETURN(distribute_is_preferred(op, p->helpers_max > 0, &is_left_to_step));
    }
    *is_accepted = p->job->has_remote_rows && !is_left_to_step;
    return STATUS_OK;
}

static bool has_small_partials(const struct parallel *p)
{
    if (p->source.top == PIPELINE_FIRST)
        return sort_top(p->source.top_op) <= SMALL_RESULT_ROWS;
    return p->source.top == PIPELINE_PARTIALS && p->source.top_op->node->rows <= SMALL_RESULT_ROWS;
}

/* The planner assumes that wide rows are read whole, but row groups spare the unused columns. */
static double cost_with_row_groups(const struct parallel *p)
{
    const struct plan_node *n = p->source.scan->node;

    if (n->kind != PLAN_SCAN || n->scan.column_count >= n->scan.layout->column_count)
        return p->cost;
    return p->cost -
           n->row_cost * (1 - (double)n->scan.column_count / (double)n->scan.layout->column_count);
}

static status cut_morsels(const struct parallel *p, struct op *scan, double count_min,
                          struct morsels *out)
{
    double count_max =
        has_small_partials(p) ? MORSELS_PER_THREAD_MAX * (p->helpers_max + 1.0) : MORSELS_MAX;
    double wanted = MAX(MIN(cost_with_row_groups(p) / MORSEL_COST, count_max), count_min);
    double share =
        scan == p->source.scan ? 1 : scan->node->total / MAX(p->source.scan->node->total, 1);
    struct morsel_request r = {
        .scan = scan,
        .count = p->is_forced ? FORCED_MORSELS
                              : (size_t)(MIN(wanted, (double)MORSELS_MAX) * MIN(share, 1)),
        .key_parts = p->key_parts};

    return morsels_cut(&r, p->job->arena, out);
}

/* If some rows are on other nodes, each branch decides for itself. */
static status cut_branches(struct parallel *p, double count_min, bool *is_possible)
{
    struct parallel_job *j = p->job;
    size_t               capacity = 0, branch_capacity = 0;

    for (size_t i = 0; i < j->pipeline.branch_count && *is_possible; i++) {
        struct morsels m;

        TRY_RETURN(cut_morsels(p, source_of_branch(p->source.scan, i), count_min, &m));
        *is_possible = m.count > 0 && m.are_led_here;
        for (size_t k = 0; k < m.count; k++) {
            ARENA_GROW(j->arena, j->morsels, j->morsel_count, capacity);
            ARENA_GROW(j->arena, j->branches, j->morsel_count, branch_capacity);
            j->morsels[j->morsel_count] = m.spans[k];
            j->branches[j->morsel_count++] = (uint8_t)i;
        }
    }
    j->is_taken = arena_zalloc(j->arena, j->morsel_count, sizeof *j->is_taken);
    return STATUS_OK;
}

/* Small morsels balance the threads, but each remote one costs a round trip. */
static status cut_scan(struct parallel *p, bool *is_possible)
{
    struct parallel_job *j = p->job;
    double               count_min = (double)MORSELS_PER_THREAD_MIN * (p->helpers_max + 1);
    double               remote_count = MAX(p->cost / REMOTE_MORSEL_COST_MIN, 2);
    struct morsels       m;

    if (j->pipeline.branch_count > 0)
        return cut_branches(p, count_min, is_possible);
    TRY_RETURN(cut_morsels(p, p->source.scan, count_min, &m));
    if (!m.are_led_here && remote_count < count_min)
        TRY_RETURN(cut_morsels(p, p->source.scan, remote_count, &m));
    j->morsels = m.spans;
    j->morsel_count = (uint32_t)m.count;
    j->is_taken = arena_zalloc(j->arena, m.count, sizeof *j->is_taken);
    *is_possible = m.count > (p->is_forced ? 0 : 1);
    return *is_possible && !m.are_led_here ? accept_remote_rows(p, is_possible) : STATUS_OK;
}

/* From the last join downwards, as the joins themselves would. */
static status build_tables(struct parallel *p, bool *is_possible)
{
    struct pipeline *pipeline = &p->job->pipeline;

    for (size_t id = 0; id < pipeline->node_count && *is_possible; id++) {
        if (p->origins[id]->node->kind != PLAN_HASH_JOIN)
            continue;
        TRY_RETURN(hash_join_build(p->origins[id], &pipeline->tables[id]));
        *is_possible = pipeline->tables[id] != NULL;
    }
    return STATUS_OK;
}

static void copy_context(struct parallel_job *j, const struct execution *x)
{
    const struct time_zone *zone = x->c->settings.time_zone;

    j->settings = x->c->settings;
    j->settings.time_zone = NULL;
    j->time_zone = zone != NULL ? arena_strdup(j->arena, time_zone_name(zone)) : NULL;
    j->time_zone_fingerprint = zone != NULL ? time_zone_fingerprint(zone) : 0;
    j->txn_start_us = x->c->txn_start_us;
    j->statement_start_us = x->c->statement_start_us;
    j->partial_size_max = partial_size_max(x);
    j->is_instrumented = x->instrument;
}

static status make_job(struct parallel *p, bool *is_possible)
{
    struct execution    *x = p->op->x;
    struct parallel_job *j = p->job = parallel_job_new(x->c->env);

    TRY_RETURN(pipeline_copy(&p->source, j->arena, &j->pipeline, p->origins, is_possible));
    /* The sort order may need the catalog, so try again without the sort. */
    if (!*is_possible && (p->source.top == PIPELINE_FIRST || p->source.top == PIPELINE_RUNS)) {
        p->source.top = PIPELINE_ROWS;
        TRY_RETURN(pipeline_copy(&p->source, j->arena, &j->pipeline, p->origins, is_possible));
    }
    if (*is_possible)
        TRY_RETURN(cut_scan(p, is_possible));
    TRY_RETURN(build_tables(p, is_possible));
    copy_context(j, x);
    return *is_possible ? txn_prepare_local_leaves(x->c->txn) : STATUS_OK;
}

/* ---- running ---- */

static status give_partials(struct row_source *g, struct op *op,
                            UNUSED const struct row_shape *shape, struct batch *b)
{
    struct vector_batch *rows;

    TRY_RETURN(gather_next(CONTAINER_OF(g, struct parallel, row_source)->gather, &rows));
    return batch_of_vectors(rows, op->rows, b);
}

static struct parallel_report *new_report(const struct parallel *p)
{
    struct execution       *x = p->op->x;
    struct parallel_report *r = ARENA_NEW(x->arena, struct parallel_report);

    r->top = p->source.top;
    r->owner = worker_number(x->c->env);
    r->share_count = worker_pool_other_count(x->c->worker_pool) + 2;
    r->shares = ARENA_ARRAY(x->arena, struct worker_share, r->share_count);
    return r;
}

static status start(struct parallel *p)
{
    struct op                  *op = p->op;
    const struct gather_options o = {.x = op->x,
                                     .job = p->job,
                                     .origins = p->origins,
                                     .report = new_report(p),
                                     .helpers_max = p->helpers_max,
                                     .is_forced = p->is_forced};

    TRY_RETURN(gather_open(p->arena, &o, &p->gather));
    for (size_t id = 0; id < p->job->pipeline.node_count; id++)
        p->origins[id]->stats.in_pipeline = true;
    op->stats.workers = o.report;
    op->gets_outputs = p->source.top != PIPELINE_PARTIALS;
    if (op->gets_outputs)
        return STATUS_OK;
    p->row_source.next = give_partials;
    return placeholder_open(op->x, p->arena, node_of_partials(p->arena, &p->row_source, op->node),
                            &p->merge);
}

static bool statement_may_be_parallel(const struct execution *x)
{
    return x->c->txn != NULL && x->present == NULL && !x->eval.changes_settings &&
           !x->eval.params_vary && partial_size_max(x) >= PARTIAL_SIZE_MIN &&
           account_can_afford_job(&x->account, partial_size_max(x));
}

static bool is_large_enough(const struct op *op)
{
    const struct sql_context *c = op->x->c;

    return (c->settings.forces_parallel ||
            (op->node->total >= (double)KNOB(PARALLEL_COST_MIN) && c->worker_pool != NULL)) &&
           c->settings.helpers_max > 0;
}

static struct parallel parallel_for(struct op *op)
{
    const struct sql_context *c = op->x->c;

    return (struct parallel){.op = op,
                             .helpers_max = MIN(worker_pool_other_count(c->worker_pool),
                                                (unsigned)c->settings.helpers_max),
                             .is_forced = c->settings.forces_parallel};
}

static status try_to_start(const struct parallel *found)
{
    struct op    *op = found->op;
    struct arena *a = arena_new(arena_heap(op->arena), &op->x->account);
    bool          is_possible = false;
    status        st;

    op->parallel = ARENA_NEW(a, struct parallel);
    *op->parallel = *found;
    op->parallel->arena = a;
    st = make_job(op->parallel, &is_possible);
    if (st_ok(st) && is_possible)
        st = start(op->parallel);
    if (!st_ok(st) || !is_possible)
        parallel_end(op);
    /* A hash join defers an error from building its table. */
    return st_ok(st) && !st_ok(op->failure) ? status_copy(op->failure) : st;
}

status parallel_start(struct op *op)
{
    struct parallel found;

    if (!is_large_enough(op) || !statement_may_be_parallel(op->x))
        return STATUS_OK;
    found = parallel_for(op);
    return find_pipeline(&found) ? try_to_start(&found) : STATUS_OK;
}

/* As in op_next(), distributed execution is considered first. */
status parallel_start_runs(struct op *op)
{
    struct parallel found;

    if (!op->may_distribute || !is_large_enough(op) || !statement_may_be_parallel(op->x) ||
        txn_is_speculating(op->x->c->txn))
        return STATUS_OK;
    TRY_RETURN(distribute(op));
    found = parallel_for(op);
    found.may_give_runs = true;
    return op->distributed == NULL && find_pipeline(&found) ? try_to_start(&found) : STATUS_OK;
}

bool parallel_gives_runs(const struct op *op)
{
    return op->parallel != NULL && op->parallel->source.top == PIPELINE_RUNS;
}

status parallel_start_entries(struct op *scan, const struct index_layout *ix)
{
    struct parallel found = parallel_for(scan);

    scan->may_distribute = false;
    if (!is_large_enough(scan) || !statement_may_be_parallel(scan->x))
        return STATUS_OK;
    found.source =
        (struct pipeline_source){.scan = scan, .last = scan, .top = PIPELINE_ENTRIES, .index = ix};
    found.cost = scan->node->total;
    return try_to_start(&found);
}

status parallel_next(struct op *op, const struct vector_batch **out)
{
    struct parallel     *p = op->parallel;
    struct vector_batch *b = NULL;
    status st = p->merge != NULL ? op_next_vectors(p->merge, &b) : gather_next(p->gather, &b);

    if (p->merge != NULL)
        placeholder_report(p->merge, op);
    *out = b;
    return st;
}

status parallel_next_block(struct op *op, struct run_block *out)
{
    struct vector_batch *b;

    TRY_RETURN(gather_next(op->parallel->gather, &b));
    block_of_batch(b, op->rows, out);
    return STATUS_OK;
}

/* Move the hash tables to the job, because a helper may still be probing them. */
static void keep_tables(const struct parallel *p)
{
    for (size_t id = 0; id < p->job->pipeline.node_count; id++) {
        struct op *join = p->origins[id];

        if (p->job->pipeline.tables[id] == NULL)
            continue;
        join->class->leave_arena(join);
        arena_adopt(p->job->arena, join->arena);
        join->arena = arena_new(arena_heap(p->arena), &join->x->account);
    }
}

void parallel_end(struct op *op)
{
    struct parallel *p = op->parallel;

    op->parallel = NULL;
    op->gets_outputs = false;
    op_close(p->merge);
    gather_close(p->gather);
    if (p->job->invited != 0)
        keep_tables(p);
    parallel_job_end(p->job);
    arena_free(p->arena);
}
