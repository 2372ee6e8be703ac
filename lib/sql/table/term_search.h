/* lib/sql/table/term_search.h: finding rows through an inverted index. */
#ifndef LINERA_SQL_TABLE_TERM_SEARCH_H
#define LINERA_SQL_TABLE_TERM_SEARCH_H

#include "sql/table/terms.h"

/* The part must match at least one of the operands. */
struct term_condition {
    size_t                     part;
    const struct term_operand *operands;
    size_t                     operand_count;
};

struct term_request {
    const struct index_layout   *index;
    const struct term_condition *conditions; /* all must hold */
    size_t                       condition_count;
    struct region_partitions     region_partitions; /* to search in */
    bool                         is_current;        /* as in struct txn_scan */
    bool                         wants_exact;       /* see term_search_is_exact() */
};

struct term_search;

/* *out lives in `a`. It is NULL if the index cannot narrow the search: read all rows then. */
status MAY_YIELD term_search_open(struct table *t, const struct term_request *request,
                                  struct arena *a, struct term_search **out) MUST_CHECK;
/* The key of the next candidate row, in key order and without duplicates. It is valid until the
 * next call. STATUS_NO_DATA after the last. */
status MAY_YIELD term_search_next(struct term_search *s, slice *row_key) MUST_CHECK;
/* Whether all candidates satisfy the conditions on tsvector parts. That needs `wants_exact`. */
bool             term_search_is_exact(const struct term_search *s);
/* Accepts NULL. */
void             term_search_close(struct term_search *s);

#endif
