/* lib/sql/exec/distributed/cost.h: the cost rules by which linera.distribution = auto decides
 * whether to push a fragment down. The thresholds come from tests/bench/distribution. */
#ifndef LINERA_SQL_EXEC_DISTRIBUTED_COST_H
#define LINERA_SQL_EXEC_DISTRIBUTED_COST_H

#include "sql/exec/distributed/fragment.h"
#include "sql/exec/distributed/task.h"

struct kv;

enum { TASK_MEMORY = 16 << 20 };

/* The ranges of a scan. One counts once for each span in it. */
struct range_counts {
    size_t all, own; /* `own`: the gateway would read them itself */
};

/* Whether the account and all its ancestors can take `size` more bytes. */
bool has_memory_to_spare(const struct mem_account *a, size_t size);

/* Whether the tasks are expected to return far fewer rows than they read. `op` is the top of the
 * fragment. */
bool fragment_reduces_rows(const struct op *op, const struct fragment_source *f);
/* Decides from the plan's estimates. Also false for a GLOBAL table, or if the statement has less
 * than 64 MiB of free memory. */
bool fragment_is_worth_it(const struct op *op, const struct fragment_source *f);
/* Checked for each partition of an inheritance scan. `count_before` partitions were accepted before
 * it. */
bool partition_is_worth_it(const struct plan_node *inherit, const struct plan_node *scan,
                           size_t count_before);
/* If the gateway leads most ranges, a parallel pipeline there competes with the tasks. It shares
 * its hash tables, and does not encode its rows. */
bool placement_is_worth_it(const struct op *op, const struct fragment_source *f,
                           struct range_counts ranges);
/* Whether the fragment's tasks may look up rows and probe buckets. */
bool probes_are_worth_it(const struct fragment_source *f, size_t range_count, const struct kv *kv);

struct task_sizes {
    uint32_t parts_min, parts_max; /* into which a node cuts the task of one range */
    size_t   call_size;            /* expected bytes of a request and its answer */
};

/* `work` has the broadcast rows that each task receives. */
struct task_sizes task_sizes_of(const struct op *op, const struct fragment_source *f,
                                const Distributed__Request *work, size_t range_count);

#endif
