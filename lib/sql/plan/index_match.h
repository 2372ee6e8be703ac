/* lib/sql/plan/index_match.h: which conditions on a relation bound the scan of an index. For
 * lib/sql/plan only.
 *
 * A bound's value may read the relations in `outer_rels`, and no others of the level. */
#ifndef LINERA_SQL_PLAN_INDEX_MATCH_H
#define LINERA_SQL_PLAN_INDEX_MATCH_H

#include "sql/plan/planner_internal.h"

/* Its expressions are those of the conditions, not copies. */
struct index_match {
    size_t            bound_count;
    struct part_bound bounds[INDEX_KEY_PARTS_MAX];
    struct exprs      used;  /* conditions that the bounds come from */
    struct exprs      loose; /* those of them that the bounds do not say exactly */
    double            selectivity, seeks;
    double            keys; /* of the bounds' combinations, so many may exist */
    double entries;   /* of an inverted index: the part of its rows that it reads entries for */
    bool   all_equal; /* every part is EQUAL or IN */
    bool   has_in;
    bool   wants_order;          /* of an index with shards or divisions too, which costs a merge */
    struct part_bound divisions; /* without values: all are read */
};

/* Whether the index is complete, and has all rows that the relation's conditions keep. */
bool index_is_usable(struct level *lv, const struct rel *r, const struct index_layout *ix);

/* Fill *m. Without a condition that fits, it has no bounds. */
void match_index(struct level *lv, const struct rel *r, const struct index_layout *ix,
                 const struct exprs *conds, uint64_t outer_rels, struct index_match *m);

/* Fill *m for the primary index if `e` names rows by ctid. False: it is no such condition. */
bool match_ctid(struct level *lv, const struct rel *r, struct expr *e, uint64_t outer_rels,
                struct index_match *m);

/* Whether `e` is what the part stores, so that the index has it in order. */
bool is_key_of_part(struct level *lv, const struct rel *r, const struct layout_part *p,
                    struct expr *e);

/* A copy of an expression that is stored with the table, in this query's terms. */
struct expr *table_expr(struct level *lv, const struct rel *r, const struct expr *e);

/* The part of its relation's rows that `e` keeps. False: no inverted index serves it. */
bool search_selectivity(struct level *lv, struct expr *e, double *out);

#endif
