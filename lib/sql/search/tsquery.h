/* lib/sql/search/tsquery.h: the type tsquery, a tree of lexemes and operators, and matching it
 * against documents.
 *
 * The packed value is the nodes in prefix order, with the right operand before the left. The empty
 * query has no bytes.
 *
 *     lexeme:   0 u8 | weights, plus 16 for a prefix, u8 | size varint | bytes
 *     operator: its ts_kind u8 | for a phrase: distance u16le */
#ifndef LINERA_SQL_SEARCH_TSQUERY_H
#define LINERA_SQL_SEARCH_TSQUERY_H

#include "base/buf.h"
#include "sql/search/tsvector.h"

/* The operators have the numbers of PostgreSQL's binary form. */
enum ts_kind { TS_LEXEME, TS_NOT, TS_AND, TS_OR, TS_PHRASE };
enum { TS_DISTANCE_MAX = 1 << 14 };

struct ts_node {
    enum ts_kind    kind;
    struct ts_node *left, *right; /* TS_NOT has only `right` */
    uint16_t        distance;     /* TS_PHRASE */
    /* TS_LEXEME: */
    slice           lexeme;
    uint8_t         weights;   /* bit 0 is D, bit 3 is A; 0: any */
    bool            is_prefix; /* stands for every lexeme that begins with it */
};

/* An unpacked query. Borrows the packed bytes. */
struct tsquery {
    struct ts_node  *root;  /* NULL: the empty query, which matches nothing */
    struct ts_node **terms; /* the lexemes; one may occur several times */
    size_t           term_count, node_count;
};

/* Returns CORRUPT if the bytes are not a valid query. */
status           tsquery_open(struct arena *a, slice packed, struct tsquery *out) MUST_CHECK;
/* `root` may be NULL. Fails with LIMIT_EXCEEDED if the query is too large. */
status MAY_YIELD tsquery_pack(struct sql_context *c, struct arena *a, const struct ts_node *root,
                              slice *out) MUST_CHECK;
/* Append the text form of a tree. */
status MAY_YIELD tsquery_print(struct sql_context *c, const struct ts_node *n, struct buf *out)
    MUST_CHECK;

struct ts_node *ts_lexeme_new(struct arena *a, slice lexeme);
struct ts_node *ts_operator_new(struct arena *a, enum ts_kind kind, unsigned distance,
                                struct ts_node *left, struct ts_node *right);
/* The key by which PostgreSQL sorts the lexemes of queries, in ascending order. */
uint32_t        ts_lexeme_rank(slice lexeme);

/* ---- matching (match.c) ---- */

enum ts_answer { TS_NO, TS_MAYBE, TS_YES };

/* Whether the document matches. Phrases take memory from `a`. */
status MAY_YIELD tsquery_matches(struct sql_context *c, struct arena *a, const struct tsquery *q,
                                 slice vector, bool *out) MUST_CHECK;

/* Positions, ascending and distinct. */
struct ts_positions {
    int32_t *at;
    size_t   count, capacity;
};

/* An abstract document to match against. */
struct ts_document {
    struct sql_context *context;
    struct arena       *arena;
    /* Reports whether the term occurs. Unless `out` is NULL, adds the term's positions to it with
     * ts_positions_add(), or returns TS_MAYBE if they are unknown. */
    enum ts_answer (*find)(struct ts_document *d, const struct ts_node *term,
                           struct ts_positions *out);
};

/* Positions may be added in any order. Duplicates count once. */
void             ts_positions_add(struct arena *a, struct ts_positions *p, int32_t position);
status MAY_YIELD ts_document_matches(struct ts_document *d, const struct ts_node *n, bool *out)
    MUST_CHECK;

/* Where a part of a query matches: the positions at which its matches end. */
struct ts_matches {
    struct ts_positions ends;
    int32_t             width; /* from the beginning of a match to its end */
};

struct ts_parts {
    struct ts_matches *items;
    size_t             count, capacity;
};

/* Append the parts that must all occur in a matching text, in d->arena. Negations have none. If
 * *found is false, the document does not match, and nothing was appended. The positions of all
 * terms must be known. */
status MAY_YIELD ts_document_locate(struct ts_document *d, const struct ts_node *n,
                                    struct ts_parts *out, bool *found) MUST_CHECK;

static inline bool ts_term_takes_weight(const struct ts_node *term, unsigned weight)
{
    return term->weights == 0 || (term->weights & BIT(weight)) != 0;
}

#endif
