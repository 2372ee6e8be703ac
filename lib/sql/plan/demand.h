/* lib/sql/plan/demand.h: which rows the consumer of a query level will read, and in which order.
 * For sql/plan only.
 *
 * A demand starts at ORDER BY and LIMIT. It passes down through DISTINCT, windows and grouping to
 * the joins and scans. As a *request*, it passes into subqueries in FROM and the operands of UNION
 * ALL. The inner level then makes two plans: the cheapest one for all its rows, and an *answer* for
 * the demand. Both return the same rows, so the outer level chooses by cost. */
#ifndef LINERA_SQL_PLAN_DEMAND_H
#define LINERA_SQL_PLAN_DEMAND_H

#include "sql/plan/planner_internal.h"

/* Its expressions are in the outer level's terms, over the columns of `query` alone. */
struct request {
    const struct query *query;
    const struct rel   *rel; /* of the subquery, whose conditions filter its rows; NULL: operand */
    struct demand       demand;   /* for all rows: no answer is wanted */
    struct exprs        extremes; /* as in struct level */
    /* Set by the inner level. */
    struct demand       translated; /* `demand` in its terms, without the constant keys */
    struct exprs        keys;       /* all keys in its terms */
    struct plan_node   *answer;  /* an operand's returns the keys after its columns. NULL: none */
    struct expr        *counted; /* a condition of `rel` that the plans' row estimates include */
};

/* ---- one level ---- */

/* Whether the level has a clause that depends on which of its rows come first. */
bool             limits_own_rows(const struct query *q);
/* Set lv->result, once the targets are prepared. */
void             choose_result(struct level *lv);
/* Then set what the joins and scans should provide: lv->wanted, wanted_rows and sorts_top. */
void             choose_wanted(struct level *lv);
/* Whether that key of GROUP BY is copied from a row of the group, and not compared. The binder adds
 * the columns that depend on a primary key to the keys. Their types may have no equality, and the
 * children of a table may repeat its key with other values. */
bool             key_is_carried(const struct query *q, size_t key);
/* The keys of GROUP BY that are compared. */
struct exprs     group_keys(const struct level *lv);
/* The order for DISTINCT as by grouping_order(); empty: there is none. */
struct path_keys distinct_order(struct level *lv);
struct path_keys distinct_on_order(struct level *lv);
/* Let a cached plan suit only similar values of the row count `e`. Accepts NULL. */
void             note_magnitude(struct level *lv, struct expr *e);
/* The same for LIMIT and OFFSET, unless a plan is cheap for all rows. */
void             note_limit_values(struct level *lv, const struct path_set *paths);

/* ---- requests ---- */

/* For lv->asking. NULL: the subquery must not depend on its consumer. */
struct request *request_for_subquery(struct level *lv, const struct rel *r);
struct request  request_for_operands(struct level *lv);
/* For lv->asked: the parent's request, if it is for this level; else NULL. */
struct request *request_to(const struct level *lv);
/* The outer level's extremes in this one's terms, if its rows serve nothing else. */
struct exprs    asked_extremes(struct level *lv);
bool            wants_answer(const struct level *lv);
/* Make the answer from one of `paths`, each of which returns the level's result. *top is the other
 * plan, and may be replaced by a copy. */
void answer_request(struct level *lv, const struct path_set *paths, struct plan_node **top);

/* ---- OFFSET ---- */

/* Whether it cannot fail. PostgreSQL computes the targets of skipped rows too, and reports their
 * errors. */
bool target_may_be_skipped(struct expr *e);
/* Whether the scan can tell from its index entries alone which rows it returns. */
bool scan_may_skip(const struct plan_node *n);
/* For plan_node.may_skip, before the node's expressions are resolved. */
bool node_may_skip(const struct plan_node *n, struct expr **outputs, size_t count);

#endif
