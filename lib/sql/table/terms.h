/* lib/sql/table/terms.h: extracts the terms of an inverted index from a value, and turns a
 * condition into a query over terms, like GIN's extractValue and extractQuery
 * (docs/design/14-indexes.md).
 *
 * A term is a byte string. Within one kind (enum term_kind), no term is a prefix of another. Terms
 * are stored, so the terms of a value must never change. A query may return false positives but no
 * false negatives; its reader rechecks the condition. */
#ifndef LINERA_SQL_TABLE_TERMS_H
#define LINERA_SQL_TABLE_TERMS_H

#include "sql/table/table.h"

struct term_list {
    slice *items;
    size_t count, capacity;
};

/* The context for building the terms and queries of one part. All results live in `arena`. */
struct term_maker {
    struct sql_context       *c;
    struct arena             *arena;
    const struct layout_part *part;
    slice                     head; /* the prefix of each term */
    struct term_list         *list; /* receives the terms of a value */
    struct buf               *text; /* scratch buffer for one term */
};

/* Matches the rows that have one term, that have any term in a span, or that match at least `need`
 * children. NULL matches all rows. */
struct term_query {
    enum { QUERY_TERM, QUERY_SPAN, QUERY_GROUP } kind;
    slice               start, end; /* TERM, SPAN: entry keys, without the index prefix */
    struct term_query **children;
    size_t              count, capacity, need;
    size_t              open_count; /* children that were NULL */
};

/* ---- for the index ---- */

/* Add the terms of a non-null value to m->list, in any order and possibly with duplicates. */
status MAY_YIELD terms_of_value(const struct term_maker *m, datum value) MUST_CHECK;

/* Whether the kind can serve `part name value`, or with `is_commuted` `value name part`. Returns
 * the operator's name for the first form, or NULL. */
const char *terms_operator(enum term_kind kind, const char *name, bool is_commuted);

/* The right side of `part name value`. The value is not null. */
struct term_operand {
    const char        *name; /* from terms_operator() */
    const struct type *type;
    datum              value;
};
status MAY_YIELD terms_query(const struct term_maker *m, const struct term_operand *o,
                             struct term_query **out) MUST_CHECK;

/* Whether the terms represent intervals. */
bool terms_are_intervals(enum term_kind kind);
/* Append the one term of a TERMS_SCALAR value. */
void terms_append_scalar(const struct layout_part *p, datum value, struct buf *out);

/* ---- for the kinds ---- */

/* The bytes are copied. */
void               terms_add(const struct term_maker *m, slice term);
struct term_query *query_term(const struct term_maker *m, slice term);
/* The terms from `low` up to and including those that begin with `high`. */
struct term_query *query_span(const struct term_maker *m, slice low, slice high);

/* Create a group, add children, and close it with one of the last three functions. These may return
 * NULL. */
struct term_query *query_group(const struct term_maker *m);
void query_add(const struct term_maker *m, struct term_query *group, struct term_query *child);
struct term_query *query_some_of(struct term_query *group, size_t need);
struct term_query *query_all_of(struct term_query *group);
struct term_query *query_any_of(struct term_query *group);

typedef status MAY_YIELD terms_of_value_fn(const struct term_maker *m, datum value);
/* *out is NULL on entry. */
typedef status MAY_YIELD terms_query_fn(const struct term_maker *m, const struct term_operand *o,
                                        struct term_query **out);

/* terms_document.c */
terms_of_value_fn jsonb_terms, hstore_terms;
terms_query_fn    jsonb_query, hstore_query;
/* terms_text.c */
terms_of_value_fn tsvector_terms, trigram_terms;
terms_query_fn    tsvector_query, trigram_query;
/* Whether tsvector_query() has no false positives for this operand. */
status tsvector_query_is_exact(struct arena *a, const struct term_operand *o, bool *out) MUST_CHECK;
struct term_query *query_trigram(const struct term_maker *m, uint64_t trigram);
/* terms_regex.c */
status MAY_YIELD   regex_query(const struct term_maker *m, slice pattern, struct term_query **out)
    MUST_CHECK;
/* terms_interval.c */
terms_of_value_fn range_terms, network_terms, shape_terms;
terms_query_fn    range_query, network_query, shape_query;

static inline bool operand_is(const struct term_operand *o, const char *name)
{
    return strcmp(o->name, name) == 0;
}

#endif
