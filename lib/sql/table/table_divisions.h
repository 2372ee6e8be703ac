/* lib/sql/table/table_divisions.h: tables whose keys begin with a label (range/division.h), which one
 * column of the row gives: REGIONAL BY ROW. Any other table has one division, with an empty label.
 *
 * A row and its entries have the same label. A unique key that lacks the column is unique over all
 * divisions: its writer locks it in each, in the order of the labels. */
#ifndef LINERA_SQL_TABLE_TABLE_DIVISIONS_H
#define LINERA_SQL_TABLE_TABLE_DIVISIONS_H

#include "range/division.h"
#include "sql/table/table.h"

static inline bool table_is_divided(const struct table_layout *l)
{
    return l->desc->region_column != 0;
}

/* The label of a row, from its key. */
static inline slice row_division(const struct table_layout *l, slice row_key)
{
    return table_is_divided(l) ? division_of(row_key) : SLICE_EMPTY;
}

/* The division whose rows have this value in the column, or none. */
struct divisions divisions_named(const struct table_layout *l, slice name);
/* Those that can have entries whose first `count` parts have these values. `nulls` may be NULL. */
struct divisions divisions_of_parts(const struct table_layout *l, const struct index_layout *ix,
                                    const datum *values, const bool *nulls, size_t count);
/* Whether two divisions may have entries of the index with equal parts. */
bool             index_spans_divisions(const struct table_layout *l, const struct index_layout *ix);
/* The same divisions, with that of the gateway's region in front if it is among them. The list may be
 * in `a`. */
struct divisions divisions_home_first(struct table *t, struct divisions all, struct arena *a);

/* UNIQUE_VIOLATION, as of a build, if two divisions have rows with one key of the unique index. */
status MAY_YIELD divisions_prove_unique(struct table *t, size_t index) MUST_CHECK;

#endif
