/* lib/sql/plan/index_match.h: turns the conditions on a relation into the bounds of an index scan.
 * For sql/plan only.
 *
 * A bound's value may refer to the relations in `outer_rels`, but to no others of the query
 * level. */
#ifndef LINERA_SQL_PLAN_INDEX_MATCH_H
#define LINERA_SQL_PLAN_INDEX_MATCH_H

#include "sql/plan/planner_internal.h"

/* Its expressions are those of the conditions, not copies. */
struct index_match {
    size_t            bound_count;
    struct part_bound bounds[INDEX_KEY_PARTS_MAX];
    struct exprs      used;         /* conditions that the bounds come from */
    struct exprs      loose;        /* those that the bounds do not express exactly */
    struct exprs      text_matches; /* those that are tsvector expression @@ tsquery */
    double            selectivity, seeks;
    double            keys;      /* estimated combinations of bound values that exist */
    double            entries;   /* inverted index: entries read, as a fraction of rows */
    bool              all_equal; /* every part is EQUAL or IN */
    bool              has_in;
    bool              wants_order;       /* even if shards or regions make it cost a merge */
    struct part_bound region_partitions; /* without values: all are read */
};

/* Whether the index is complete, and has all rows that the relation's conditions keep. */
bool index_is_usable(struct level *lv, const struct rel *r, const struct index_layout *ix);

/* The filter of a scan of a usable index, without the conditions that its predicate guarantees.
 * NULL means no filter. */
struct expr *filter_without_predicate(struct level *lv, const struct rel *r,
                                      const struct index_layout *ix, struct expr *filter);

/* Whether the scan's index has all columns of its filter. */
bool index_covers_filter(const struct plan_node *scan);

/* Fill *m. If no condition matches, it has no bounds. */
void match_index(struct level *lv, const struct rel *r, const struct index_layout *ix,
                 const struct exprs *conds, uint64_t outer_rels, struct index_match *m);

/* Fill *m for the primary index if `e` selects rows by ctid. False: it is not such a condition. */
bool match_ctid(struct level *lv, const struct rel *r, struct expr *e, uint64_t outer_rels,
                struct index_match *m);

/* Whether `e` is what the key part stores, so that the index is ordered by it. */
bool is_key_of_part(struct level *lv, const struct rel *r, const struct layout_part *p,
                    struct expr *e);

/* Whether the entries of an ordered index that have equal parts are ordered by the primary key. */
bool index_orders_by_row_key(const struct table_layout *l, const struct index_layout *ix);

/* loose_range.c: the LIKE pattern with % for each character that ICU's lower() produces where
 * Unicode's simple case mapping produces another one. */
struct expr *like_without_special_case(struct arena *a, struct expr *pattern);

/* A copy of an expression that is stored with the table, in this query's terms. */
struct expr *table_expr(struct level *lv, const struct rel *r, const struct expr *e);

/* The selectivity of `e` on its relation. False: no inverted index supports it. */
bool search_selectivity(struct level *lv, struct expr *e, double *out);

/* Whether `key` is the part, and `value` can be computed once, before the scan. */
bool part_meets_value(struct level *lv, const struct rel *r, const struct layout_part *p,
                      struct expr *key, struct expr *value);

#endif
