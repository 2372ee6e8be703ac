/* lib/sql/table/terms.h: what an inverted index keeps of a value, and what a condition asks of it
 * (docs/design/14-indexes.md).
 *
 * A term is a string of bytes. No term of one kind (enum term_kind) begins with another. Terms are
 * stored, so the terms of a value never change.
 *
 * A query may find too many rows, never too few: its reader tests the condition again. */
#ifndef LINERA_SQL_TABLE_TERMS_H
#define LINERA_SQL_TABLE_TERMS_H

#include "sql/table/table.h"

struct term_list {
    slice *items;
    size_t count, capacity;
};

/* What terms and queries of one part are made with. All results live in `arena`. */
struct term_maker {
    struct sql_context       *c;
    struct arena             *arena;
    const struct layout_part *part;
    slice                     head; /* stands in front of each term */
    struct term_list         *list; /* takes the terms of a value */
    struct buf               *text; /* room to put one term together */
};

/* The rows that have one term, any term between two, or what `need` of the children ask for.
 * NULL stands for all rows. */
struct term_query {
    enum { QUERY_TERM, QUERY_SPAN, QUERY_GROUP } kind;
    slice               start, end; /* TERM, SPAN: of the entries' keys, behind the prefix */
    struct term_query **children;
    size_t              count, capacity, need;
    size_t              open_count; /* children that were NULL */
};

/* ---- for the index ---- */

/* Add the terms of a value that is not null to m->list, in any order and perhaps twice. */
status MAY_YIELD terms_of_value(const struct term_maker *m, datum value) MUST_CHECK;

/* Whether the kind can serve `part name value`, or with `is_commuted` `value name part`. Returns the
 * operator's name for the first form, or NULL. */
const char *terms_operator(enum term_kind kind, const char *name, bool is_commuted);

/* The right side of `part name value`. The value is not null. */
struct term_operand {
    const char        *name; /* from terms_operator() */
    const struct type *type;
    datum              value;
};
status MAY_YIELD terms_query(const struct term_maker *m, const struct term_operand *o,
                             struct term_query **out) MUST_CHECK;

/* Whether the terms stand for intervals. */
bool terms_are_intervals(enum term_kind kind);
/* Append the one term of a TERMS_SCALAR value. */
void terms_append_scalar(const struct layout_part *p, datum value, struct buf *out);

/* ---- for the kinds ---- */

/* The bytes are copied. */
void               terms_add(const struct term_maker *m, slice term);
struct term_query *query_term(const struct term_maker *m, slice term);
/* The terms from `low` up to those that begin with `high`. */
struct term_query *query_span(const struct term_maker *m, slice low, slice high);

/* Make a group, add children, and close it with one of the last three. These may return NULL. */
struct term_query *query_group(const struct term_maker *m);
void query_add(const struct term_maker *m, struct term_query *group, struct term_query *child);
struct term_query *query_some_of(struct term_query *group, size_t need);
struct term_query *query_all_of(struct term_query *group);
struct term_query *query_any_of(struct term_query *group);

typedef status MAY_YIELD terms_of_value_fn(const struct term_maker *m, datum value);
/* *out is NULL at the call. */
typedef status MAY_YIELD terms_query_fn(const struct term_maker *m, const struct term_operand *o,
                                        struct term_query **out);

/* terms_document.c */
terms_of_value_fn  jsonb_terms, hstore_terms;
terms_query_fn     jsonb_query, hstore_query;
/* terms_text.c */
terms_of_value_fn  tsvector_terms, trigram_terms;
terms_query_fn     tsvector_query, trigram_query;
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
