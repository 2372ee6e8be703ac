#include "sql/exec/distributed/cost.h"

#include "kv/remote_read.h"
#include "sql/exec/distributed/fragment_match.h"
#include "sql/exec/distributed/join_inputs.h"
#include "sql/exec/parallel/morsels.h"
#include "sql/knobs.h"

enum {
    FREE_MEMORY_MIN = 4 * TASK_MEMORY, /* a statement with less must be able to spill */
    PARTITION_WORK_MIN = 2000,         /* on average; each partition costs a call */
    REPARTITION_ROWS_MIN = 100000,     /* fewer rows join faster at the gateway, without spilling */
    REPARTITION_VALUES_MAX = 100000000, /* more are unlikely to fit in memory */
    SENT_ROW_COST = 8,      /* to encode, decode and merge a row; a scanned row costs about 1 */
    BROADCAST_ROW_COST = 4, /* to send and hash one */
    PARTS_PER_PIPELINE = 4, /* of the cheapest one that runs in parallel */
    VALUE_SIZE = 16,        /* in an answer, on average */
    ANSWER_SIZE_MIN = 64 << 10,
};

bool has_memory_to_spare(const struct mem_account *a, size_t size)
{
    for (; a != NULL; a = a->parent)
        if (a->limit != 0 && a->used + size > a->limit)
            return false;
    return true;
}

/* Every replica of a GLOBAL table serves reads. */
static bool is_global(const struct plan_node *n)
{
    return n->kind == PLAN_SCAN && n->scan.layout->desc->locality == LOCALITY_GLOBAL;
}

/* The cost that moves to the tasks. The right sides of hash joins are still read at the gateway. */
static double work_of(const struct fragment_source *f)
{
    double work = f->steps[0]->node->total;

    for (size_t i = 1; i < f->step_count; i++) {
        const struct plan_node *n = f->steps[i]->node;

        if (n->kind == PLAN_NESTED_LOOP)
            work += n->total - n->left->total;
    }
    return work;
}

static bool drops_rows(const struct plan_node *n)
{
    return n->filter != NULL || (n->kind == PLAN_INHERIT_SCAN && n->inherit.condition_count > 0);
}

static double rows_sent(const struct op *op, const struct fragment_source *f)
{
    return f->top == TOP_FIRST ? (double)f->kept : op->node->rows;
}

bool fragment_reduces_rows(const struct op *op, const struct fragment_source *f)
{
    const struct plan_node *scan = f->steps[0]->node;

    return 2 * rows_sent(op, f) <= work_of(f) &&
           (f->top != TOP_ROWS || op->node != scan || drops_rows(scan));
}

/* Even a scan that returns all its rows gains: the tasks send only the columns that it needs, and
 * leave the store threads alone. */
bool fragment_is_worth_it(const struct op *op, const struct fragment_source *f)
{
    return KNOB_HIT(DISTRIBUTED_COST_MIN, work_of(f) >= (double)KNOB(DISTRIBUTED_COST_MIN)) &&
           !is_global(f->steps[0]->node) && (f->top != TOP_ROWS || f->is_read_whole) &&
           (op == f->steps[0] || fragment_reduces_rows(op, f)) &&
           has_memory_to_spare(&op->x->account, FREE_MEMORY_MIN);
}

bool partition_is_worth_it(const struct plan_node *inherit, const struct plan_node *scan,
                           size_t count_before)
{
    return !is_global(scan) && (double)(count_before + 1) * PARTITION_WORK_MIN <= inherit->total;
}

bool placement_is_worth_it(const struct op *op, const struct fragment_source *f,
                           struct range_counts ranges)
{
    if (ranges.own == ranges.all)
        return false;
    return 2 * ranges.own <= ranges.all ||
           (!fragment_needs_probes(f) && SENT_ROW_COST * rows_sent(op, f) * (double)ranges.all <=
                                             work_of(f) * (double)(ranges.all - ranges.own));
}

static bool is_worth_repartitioning(const struct plan_node *right)
{
    return right->rows >= REPARTITION_ROWS_MIN &&
           right->rows * (double)(right->output_count + 1) <= REPARTITION_VALUES_MAX;
}

/* A task waits for one round trip per few thousand rows. */
bool probes_are_worth_it(const struct fragment_source *f, size_t range_count, const struct kv *kv)
{
    for (size_t i = 1; i < f->step_count; i++) {
        const struct plan_node *n = f->steps[i]->node;

        if (n->kind == PLAN_HASH_JOIN && !input_may_broadcast(n, range_count) &&
            !is_worth_repartitioning(n->right))
            return false;
    }
    return !kv_has_distant_nodes(kv);
}

static uint32_t whole_parts(double count)
{
    return (uint32_t)MIN(count, (double)TASK_PARTS_MAX);
}

/* The rows that each further part may add to the output. Groups that follow the scan's key are
 * seldom in two parts. */
static double rows_repeated(const struct op *op, const struct fragment_source *f)
{
    if (f->top == TOP_ROWS || (f->top == TOP_PARTIALS && f->steps[0]->node->kind == PLAN_SCAN &&
                               parts_that_groups_share(op, f->steps[0]) > 0))
        return 0;
    return rows_sent(op, f);
}

/* Each part repeats some work: it hashes the broadcast rows, and may return all groups. Plain rows
 * are consumed in order, so each part should fit in one answer. */
struct task_sizes task_sizes_of(const struct op *op, const struct fragment_source *f,
                                const Distributed__Request *work, size_t range_count)
{
    double ranges = (double)MAX(range_count, 1U), full = (double)KNOB(DISTRIBUTED_OUTPUT_SIZE);
    double output = rows_sent(op, f) * (double)(op->node->output_count + 1) * VALUE_SIZE;
    double part_cost = (double)KNOB(PARALLEL_COST_MIN) / PARTS_PER_PIPELINE;
    double range_work = work_of(f) / ranges, parts;
    struct task_sizes s = {.call_size = ANSWER_SIZE_MIN};

    for (size_t i = 0; i < work->n_inputs; i++) {
        part_cost += BROADCAST_ROW_COST * (double)work->inputs[i]->count;
        s.call_size += work->inputs[i]->data.len;
    }
    parts = range_work / (part_cost + 2 * SENT_ROW_COST * rows_repeated(op, f));
    s.parts_max = whole_parts(MAX(parts, MIN(2, range_work / part_cost)));
    s.parts_min = f->top == TOP_ROWS ? whole_parts(output / ranges / full) : 0;
    s.call_size += (size_t)MIN(output, f->top == TOP_ROWS ? full : (double)TASK_MEMORY);
    return s;
}
