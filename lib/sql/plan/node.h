/* lib/sql/plan/node.h: the physical plan, which the planner builds, the executor runs and EXPLAIN
 * shows. It is immutable once planned, and lives in the plan's arena.
 *
 * Every node first produces its *raw* columns, then drops rows by `filter`, then computes
 * `outputs`. A scan's raw columns are the table columns that it needs. A join's are the outputs of
 * the left input, then those of the right one.
 *
 * In a finished plan, expressions refer to raw columns by EXPR_SLOT, and to values from outside the
 * node by EXPR_OUTER. */
#ifndef LINERA_SQL_PLAN_NODE_H
#define LINERA_SQL_PLAN_NODE_H

#include "sql/bind/query.h"
#include "sql/eval/effects.h"
#include "sql/table/table.h"
#include "sql/plan/plan.h"

enum plan_kind {
    PLAN_RESULT, /* one empty row, or its input if `gate` is true */
    PLAN_SCAN,   /* a stored table through one of its indexes */
    PLAN_VIRTUAL_SCAN,
    PLAN_FUNCTION_SCAN,
    PLAN_VALUES_SCAN,
    PLAN_CTE_SCAN,
    PLAN_SUBQUERY_SCAN,
    PLAN_NESTED_LOOP,
    PLAN_HASH_JOIN,
    PLAN_MERGE_JOIN, /* both inputs in the order of their keys */
    PLAN_AGGREGATE,
    PLAN_SORT,
    PLAN_UNIQUE,      /* drops adjacent rows with equal leading keys */
    PLAN_WINDOW,      /* window functions over sorted rows */
    PLAN_PROJECT_SET, /* set-returning functions of a target list */
    PLAN_APPEND,
    PLAN_SET_OP, /* INTERSECT, EXCEPT by hashing */
    PLAN_RECURSIVE_UNION,
    PLAN_LIMIT,
    PLAN_LOCK_ROWS,
    PLAN_MATERIALIZE, /* keeps its input's rows for rescans */
    PLAN_MODIFY,
    PLAN_INHERIT_SCAN, /* a table with its partitions or children: members.h */
    PLAN_ROW_SOURCE,   /* built only by the executor: exec/distributed/row_source.h */
};

enum { SORT_TOP_MAX = 10000 }; /* a smaller LIMIT makes a sort a top-N sort */

struct plan_key {                /* one key of a sort, a grouping, a merge */
    int                position; /* in the node's raw columns */
    const struct type *type;
    bool               descending, nulls_first;
    struct expr       *expr; /* in the planner's terms; EXPLAIN prints it */
};

/* The bound on one part of an index key. Values have the part's type, or a type with the same key
 * encoding. */
struct part_bound {
    enum { PART_EQUAL, PART_IN, PART_IS_NULL, PART_RANGE, PART_TERMS } kind;
    struct expr **values; /* EQUAL: one; IN: elements or one array; RANGE: low, high, NULL: open */
    size_t        value_count;
    bool          in_array;
    bool          low_inclusive, high_inclusive;
    /* RANGE: the filter repeats the condition of this end, which may guard a value against its
     * error. So a value that fails is left out. */
    bool          is_loose[2];
    /* RANGE from (a, b) > (x, y): values[2...] continue values[long_end] over the next parts. */
    size_t        long_end;
    /* TERMS, of an inverted index, in any order: `part operator_name values[0]`. */
    size_t        part;
    const char   *operator_name;
};

struct plan_scan {
    int                        table; /* of the query level, for matching columns */
    const struct table_layout *layout;
    const struct index_layout *index;
    const char                *alias;
    size_t             bound_count; /* leading parts with a bound; only the last may be RANGE */
    struct part_bound *bounds;
    bool               prunes;    /* bounds[bound_count] (EQUAL or IN) selects the regions */
    struct expr       *condition; /* the bounds as a condition, for EXPLAIN */
    /* The conjuncts of the filter that an exact search makes unnecessary; NULL: none. The planner
     * knows them by their addresses. */
    struct expr       *text_matches;
    struct expr       *exact_filter; /* replaces the filter after an exact search; NULL: never */
    struct expr       *guards;       /* tested before a routine checks a row's entry; or NULL */
    /* Of a vector index: the operator whose approximate order the rows have, and the estimated rows
     * of the table. bounds[0] has the value to search for. */
    struct expr       *distance;
    double             table_rows;
    /* A conjunct of the filter that fails beyond some distance, with slot 0 for that; or NULL. */
    struct expr       *distance_bound;
    bool               reverse;
    bool               merges_shards; /* merges shards or region partitions to keep the order */
    bool               intersects;    /* a row must be found by all children, not by any */
    bool               by_ctid;       /* the only bound is EQUAL or IN, and its values are tids */
    bool               covering;      /* the index alone has all columns */
    bool               unique_point;  /* each key matches at most one row */
    bool               keys_only;     /* only the rows' keys are wanted: nothing is read */
    size_t             column_count;  /* raw columns: attnums; ROW_KEY_COLUMN for the key */
    int16_t           *columns;
    bool              *wanted;        /* by attnum - 1 */
    bool               locked_above;  /* the rows are locked and read by the node above */
    bool               is_for_update; /* directly below an exclusive lock on its rows */
    bool               reads_row;     /* !covering: wanted columns beyond the index's */
};

/* An inheritance scan. Its expressions stay over the columns of the named table, because each
 * member's scan is planned from them. */
struct plan_inherit {
    int              table;
    size_t           condition_count, column_count, extreme_count;
    struct expr    **conditions; /* evaluated by the members; `filter` has the rest */
    struct expr    **columns;    /* raw */
    struct expr    **extremes;   /* min() and max(), if the rows serve nothing else */
    struct plan_key *keys;       /* of the node's order; positions count in a member's outputs */
    double           wanted_rows;
    bool             locked_above, is_for_update; /* as in plan_scan */
    bool             is_approximate; /* the members may take their order from vector indexes */
};

/* For a sharded index: whether the bounds fix all key parts, which determines the shards. */
static inline bool scan_names_shards(const struct plan_scan *s)
{
    return s->bound_count > 0 && s->bound_count == s->index->part_count &&
           s->bounds[s->bound_count - 1].kind != PART_RANGE;
}

/* The number of shards that each span of values is read from. 0: it is a single span of stored
 * keys. */
static inline unsigned scan_shards_per_span(const struct plan_scan *s)
{
    return scan_names_shards(s) || (s->bound_count == 0 && !s->merges_shards)
               ? 0
               : s->index->desc->shard_count;
}

/* A subquery in an expression: run for `arg_count` outer values, or once. */
struct subplan {
    struct plan_node *node;
    int               id;
    const char       *name;             /* "SubPlan 1", "InitPlan 2", "CTE x" */
    bool              changes_by_round; /* in a recursive term, it reads the working table */
    bool       uses_outer;  /* depends on values from outside, so it runs again for each row */
    bool       is_unread;   /* a WITH query that runs only for what it writes */
    bool       is_volatile; /* of an expression: it calls a volatile function */
    bool       hashed;      /* ANY over '=': rows are kept in a table */
    /* The outer values that alone determine the result, which stays valid until one changes; may be
     * empty. For a WITH query: all that it reads. */
    size_t     input_count;
    const int *inputs;
    /* A volatile subquery that reads only levels beyond its parent runs once for each run of this
     * query, the innermost one that receives new values for it. NULL for other subplans. */
    const struct query     *renewed_with;
    /* Its result may be cached for each combination of these outer values; may be empty. */
    size_t                  key_count;
    const int              *keys;
    /* A plan that computes a scalar aggregate or an EXISTS for all keys in one pass, and returns
     * the keys, then the result. It takes over after runs_max runs. NULL: there is none. */
    struct plan_node       *grouped;
    double                  runs_max;
    /* The top node of the innermost FROM subquery that contains it; NULL: none. The planner may
     * choose another plan for that subquery. */
    const struct plan_node *only_for;
};

struct plan_aggregate {
    struct expr     *expr;     /* EXPR_AGGREGATE with slots in args, filter */
    struct plan_key *order;    /* positions count in args */
    const int32_t   *grouping; /* GROUPING(): its value in each set; NULL: a real aggregate */
};

enum aggregate_strategy { AGG_PLAIN, AGG_SORTED, AGG_HASHED };

struct look_up;
struct plan_modify;
struct row_source;

struct plan_node {
    enum plan_kind      kind;
    int                 id;    /* for instrumentation, unique in the plan */
    const struct query *query; /* the level's, for names */
    double              startup, total, rows;
    int                 width;

    struct plan_node  *left, *right;
    size_t             child_count; /* APPEND, SET_OP; SCAN: they find the keys of its rows */
    struct plan_node **children;

    struct expr  *filter;
    size_t        raw_count;
    uint32_t     *raw_types;
    size_t        output_count;
    struct expr **outputs;
    struct expr **provides;                       /* outputs in the planner's terms */
    struct expr  *shown_filter, *shown_condition; /* as EXPLAIN prints them */
    bool          hides_rows; /* the filter drops rows that the role may not see */
    bool          is_secret;  /* it returns such rows, or runs for them: EXPLAIN shows no counts */
    bool          identity;   /* outputs are the raw columns */
    bool raw_has_effects;     /* computing its raw rows has side effects, here or in an input */
    bool may_skip;            /* rows that OFFSET discards need no values: exec/limit.h */

    /* planner */
    double           fetch_cost; /* the part of `total` that OFFSET saves for the rows it skips */
    size_t           want_count; /* top of a query level: its targets, in the level's terms */
    struct expr    **want;
    uint64_t         rels;
    size_t           order_count; /* rows come in this order */
    struct path_key *order;
    double           row_cost; /* the part of a scan's `total` for reading entries one by one */
    double           lookups;  /* of a scan: what its seeks and fetches cost, in point reads */

    union {
        struct plan_scan    scan;
        struct plan_inherit inherit;
        struct {
            struct expr *gate;
        } result;
        struct {
            int                      table;
            const struct table_desc *desc;
            const char              *alias;
            int                      key_column; /* position, -1: none */
            struct expr             *key;
            size_t                   column_count;
            int16_t                 *columns;
        } virtual_scan;
        struct {
            int          table;
            const char  *alias;
            struct expr *call;
            bool         several; /* `call` is an EXPR_ROW of functions in lockstep */
            bool         ordinality;
            size_t       column_count; /* of the function's row, ordinality included */
            uint32_t    *column_types;
        } function;
        struct {
            int            table;
            const char    *alias;
            struct expr ***rows; /* row_count x column_count */
            size_t         row_count, column_count;
        } values;
        struct {
            int         table;
            const char *alias;
            const char *name;
            int         subplan; /* position in plan->subplans */
            bool        working; /* the recursive reference: reads the working table */
        } cte;
        struct {
            bool                distinct;
            const struct type **types;                       /* of the columns, for `distinct` */
            struct expr       **keys;                        /* cte.distinct_keys */
            size_t              subplans_from, subplans_end; /* those of the recursive term */
        } recursive_union; /* children: the first term, the recursive one */
        struct {
            int         table;
            const char *alias;
            /* Only its filter depends on outer rows, so exec/scan/scan_cache.h may keep its input. */
            bool        is_cacheable;
        } subquery;
        struct {
            enum join_kind      kind;
            struct expr        *condition;               /* beyond the keys; over left and right */
            size_t              key_count;               /* hash, merge */
            struct expr       **left_keys, **right_keys; /* over that side's outputs */
            const struct type **key_types;
            bool               *descending;  /* merge: the order of each key */
            size_t              param_count; /* nested loop: parameters of the inner side */
            int                *param_slots;
            struct expr       **param_values;  /* over the left outputs */
            struct expr        *key_condition; /* the keys as a condition, for EXPLAIN */
            bool                builds_left;   /* hash: the left input is the build side */
            bool                may_swap;      /* hash: the executor may swap the sides */
            /* Nested loop: the hash join that takes over after loops_max left rows. It has the same
             * left input, and returns the loop's raw rows. NULL: none. */
            struct plan_node   *hashed;
            double              loops_max;
            struct look_up     *look_up;         /* planner: the input for `hashed` */
            bool                repeats_query;   /* the inner side is a subquery or a join */
            double              saved_by_switch; /* planner: of `total`, if all rows are read */
        } join;
        struct {
            enum aggregate_strategy strategy;
            size_t                  group_count;
            struct expr           **groups; /* over the input */
            struct expr           **shown_groups;
            const struct type     **group_types;
            size_t                  aggregate_count;
            struct plan_aggregate  *aggregates;
            bool                    whole;     /* DISTINCT: the input computes the groups */
            bool                    may_spill; /* no volatile expression: rows may be read twice */
            size_t                  set_count; /* grouping sets; 0: none */
            const bool             *sets;      /* set_count x group_count: the set has the key */
            const bool
                *carried; /* HASHED, by key: copied from the first row, not compared; or NULL */
        } aggregate;
        struct {
            size_t        count;
            struct expr **calls; /* EXPR_SET_CALL, arguments over the input */
            size_t        given_count;
            struct expr **given; /* keys that the input is grouped or sorted by */
        } project_set;
        struct {
            size_t           count;
            struct expr    **calls; /* EXPR_WINDOW with the same keys; arguments over the input */
            size_t           key_count, partition_count;
            struct plan_key *keys; /* partition, then order: how the input is sorted */
            /* For long chains (windows.c): calls of nodes below. */
            size_t           kept_count, fetched_count;
            struct expr    **kept;    /* the input's first columns; stashed, not output */
            struct expr    **fetched; /* the last node fetches these from the stashes */
            /* The run condition: a partition's rows may be dropped once calls[rank_call], a rank,
             * exceeds rank_max. It is a constant or a parameter, and cannot fail. NULL: none. */
            struct expr     *rank_max;
            size_t           rank_call;
        } window;
        struct {
            int              table;     /* the query level's entry that names its columns */
            size_t           key_count; /* of a Merge Append; else 0 */
            struct plan_key *keys;      /* positions count in a child's outputs */
        } append;                       /* `table` is also SET_OP's first member */
        struct {
            size_t           key_count;
            struct plan_key *keys;
            bool   computes_targets; /* volatile targets and subqueries run on the sorted rows */
            bool   calls_last;       /* so do targets with side effects or expensive routines */
            size_t presorted; /* leading keys that the input is sorted by: it is incremental */
        } sort;               /* and UNIQUE */
        struct {
            struct expr     *limit, *offset;
            bool             with_ties;
            bool             takes_candidates; /* nearest.h: returns the rows of the offset too */
            size_t           key_count;        /* WITH TIES: the sort's keys */
            struct plan_key *keys;
        } limit;
        struct {
            int                 table;
            enum set_op_kind    kind;
            bool                all;
            size_t              column_count;
            const struct type **types;
        } set_op;
        struct {
            size_t count;
            struct plan_lock {
                const struct table_layout *layout;
                int                        table;
                struct expr               *key;       /* the row's identity, over the input */
                struct expr               *member;    /* the OID of its table; NULL: `layout` */
                int                        writer_at; /* of its xmin in the input; -1: not there */
                enum row_lock              strength;
                enum row_lock_wait         wait;
            } * locks;
            struct plan_recheck *recheck; /* recheck.h */
        } lock;
        struct plan_modify *modify;
        struct row_source  *row_source;
    };
};

/* Whether the node, or one on the path of its left inputs, is of that kind. */
static inline bool plan_is_fed_by(const struct plan_node *n, enum plan_kind kind)
{
    while (n != NULL && n->kind != kind)
        n = n->left;
    return n != NULL;
}

/* In a finished plan: false if the subplan belongs to a path that the planner has rejected. */
static inline bool subplan_is_used(const struct subplan *s)
{
    return s->only_for == NULL || s->only_for->provides != NULL;
}

/* INSERT, UPDATE, DELETE, MERGE. Expressions are over a wide row: the target's columns by attnum -
 * 1, then the input's outputs; for ON CONFLICT the target's columns, then the proposed row's. */
struct plan_modify {
    enum query_kind            kind;
    const struct table_layout *layout;
    const char                *alias;
    int                        key_position; /* UPDATE, DELETE: the row's key in the input */
    /* The rows are in partitions or children of the target. The input has the table's OID after the
     * key. */
    bool                       has_members;
    int                        oid_slot; /* the outer value that is the row's tableoid; -1: none */
    int                        key_slot; /* the same for its key, of which ctid is made */
    int                        writer_slot; /* the same for its xmin */
    /* DELETE: the input's last outputs are these columns, which are all that the indexes use. */
    size_t                     indexed_count;
    int16_t                   *indexed_columns;
    size_t                     assignment_count;
    struct {
        int16_t      column;
        struct expr *value;
    } * assignments;
    size_t                     action_count;
    const struct merge_action *actions;
    struct expr        *recheck;   /* the condition, for rows that changed meanwhile; NULL: none */
    bool                locks_key; /* UPDATE changes columns of a unique key */
    struct on_conflict *on_conflict; /* expressions already over the wide row; NULL: none */
    size_t              returning_count;
    struct expr       **returning;
    size_t              check_count;
    struct row_check   *checks;     /* conditions over the target's columns in the wide row */
    const uint8_t      *given;      /* the target's column_privileges, for errors */
    const struct write_plan *write; /* constraints and triggers: write/write.h */
};

/* An estimate that depends on a parameter's value. By `order`, it is:
 * - a comparison: the number of rows for which `column order value` is true.
 * - '!': whether the value equals a constant in an index definition.
 * - 'n': the number of rows of the set-returning call `value`.
 * - 't': the number of rows that a search of `index` finds. `column` is then the position of the
 *   key part, and `type` is that of the value. */
struct param_estimate {
    uint32_t                   table_oid, type; /* type: of the column */
    int16_t                    column;
    char                       order; /* 'a': = ANY (value) */
    struct expr               *value; /* over parameters */
    double                     rows;
    datum                      exact;
    bool                       is_exact;
    const struct index_layout *index;
    const char                *operator_name;
};

struct plan {
    size_t                 estimate_count;
    struct param_estimate *estimates;
    struct plan_node      *root;
    struct query          *query;
    size_t                 column_count; /* visible ones */
    struct result_column  *columns;
    size_t                 outer_count; /* EXPR_OUTER positions in use */
    struct expr          **outer_exprs; /* what each stands for, and in which query: for EXPLAIN */
    const struct query   **outer_queries;
    size_t                 subplan_count;
    struct subplan       **subplans;
    size_t                 node_count;
    size_t                 batch_rows; /* the batch size; small for small results */
    bool                   returns_rows;
    bool                   may_have_effects;
    bool                   renews_subplans;  /* one has subplan.renewed_with */
    effect_set             recorded_effects; /* by each execution, when it begins */
    struct statement_effects effects;
    size_t                   table_count; /* relations it relies on, in order of first use */
    uint32_t                *table_oids;
    struct plan            **rule_actions; /* of query->companions */
};

#endif
