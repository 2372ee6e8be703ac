/* lib/sql/explain/explain_internal.h: what the text and the other formats of EXPLAIN share. */
#ifndef LINERA_SQL_EXPLAIN_EXPLAIN_INTERNAL_H
#define LINERA_SQL_EXPLAIN_EXPLAIN_INTERNAL_H

#include "sql/exec/op.h"
#include "sql/explain/explain.h"
#include "sql/plan/members.h"

struct explain {
    struct sql_context           *c;
    const struct plan            *plan;
    const struct execution       *x;
    const struct explain_options *o;
    struct buf                   *out;
    struct arena                 *a;
    const char                  **subplan_names; /* NULL until an expression is printed */
    status                       *failure;       /* the first error; OK: none */
    const struct query           *parent_query;  /* while members are printed: their parent's */
    bool                          has_secrets;   /* read totals would reveal hidden rows */
};

/* An expression of the node, appended to x->out. */
void explain_expr(struct explain *x, const struct plan_node *n, const struct expr *e);
/* One key of a sort, with its direction. */
void explain_key(struct explain *x, const struct plan_node *n, const struct plan_key *k);
/* What was measured for the node; NULL: nothing, or it is secret. */
const struct op_stats *explain_stats(const struct explain *x, const struct plan_node *n);
/* Bytes of op_stats.usage in blocks of 8 kB, rounded up. */
unsigned long long     explain_blocks(const struct op_stats *s, enum usage_kind kind);
/* The field "Node Type", which is also the name of most nodes in text. */
const char            *explain_node_type(const struct plan_node *n);
/* "Seq Scan", "Index Scan", "Index Only Scan". */
const char            *explain_scan_name(const struct plan_node *n);
/* Which regions a scan reads; NULL: its table is not REGIONAL BY ROW. */
const char            *explain_regions(const struct plan_node *n);
/* Which shards a scan reads; NULL: its index has none. */
const char            *explain_shards(const struct plan_node *n);

struct shown_members {
    const struct member *first; /* plan/members.h */
    size_t               removed;
};
/* Of a PLAN_INHERIT_SCAN. An error goes to x->failure. */
struct shown_members MAY_YIELD explain_members(struct explain *x, const struct plan_node *n);

/* explain_distributed.c: the nodes on which a distributed operator has run, as lines of text or as
 * fields. */
struct document;
void explain_distributed(struct explain *x, const struct plan_node *n, int indent);
void explain_distributed_fields(struct explain *x, const struct plan_node *n, struct document *d);
/* explain_workers.c: the same for the workers of this node. */
void explain_workers(struct explain *x, const struct plan_node *n, int indent);
void explain_workers_fields(struct explain *x, const struct plan_node *n, struct document *d);

/* explain_joins.c. "Inner", "Left", "Right Semi" and so on. */
const char *explain_join_type(const struct plan_node *n);
/* The rows that join filters have removed at the node, and how it has adapted at run time. */
void        explain_joins(struct explain *x, const struct plan_node *n, int indent);
void        explain_joins_fields(struct explain *x, const struct plan_node *n, struct document *d);
/* The scan that has replaced the lookups of a nested loop, and the plan that has computed a
 * subquery for all keys. NULL: the executor has not switched. */
const struct plan_node *explain_hashed_side(const struct explain *x, const struct plan_node *n);
const struct plan_node *explain_grouped_plan(const struct explain *x, const struct subplan *s);

/* As in PostgreSQL, the probe side of a hash join comes first. */
static inline const struct plan_node *explain_outer(const struct plan_node *n)
{
    return n->kind == PLAN_HASH_JOIN && n->join.builds_left ? n->right : n->left;
}

/* "quicksort", "top-N heapsort", "external merge". */
const char *explain_sort_method(const struct op_stats *s);

/* The whole document, without a newline at its end. */
void explain_fields(struct explain *x);

/* The keys of a grouping set, or all keys if there are no sets. `keys` must be able to hold all
 * keys. */
size_t             explain_set_keys(const struct plan_node *n, size_t set, struct expr **keys);
/* The TABLESAMPLE of a scan (func/sample.h); NULL: none. */
const struct expr *explain_sample(const struct plan_node *n);

/* The counts of a vector index scan; NULL: it is none, or they must not be shown. */
const struct op_stats *explain_vector_stats(const struct explain *x, const struct plan_node *n);

#endif
