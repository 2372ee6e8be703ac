/* lib/sql/parse/parse.h: parses SQL text into PostgreSQL's parse tree. The protobuf tree of
 * libpg_query is the only AST.
 *
 * Parsing runs on the worker's large stack, because the grammar's C code and protobuf-c recurse as
 * deeply as the text nests. Excessive nesting is rejected beforehand with STATEMENT_TOO_COMPLEX
 * (54001). */
#ifndef LINERA_SQL_PARSE_PARSE_H
#define LINERA_SQL_PARSE_PARSE_H

#include <pg_query/pg_query.pb-c.h>

#include "base/arena.h"
#include "base/slice.h"
#include "base/status.h"
#include "sql/dialect.h"

struct env;
struct sql_context;

/* The first ones have the values of their dialects. */
enum grammar {
    GRAMMAR_15 = DIALECT_15,
    GRAMMAR_17 = DIALECT_17,
    /* For definitions that the deparser has written, in any dialect. It writes keywords in upper
     * case, so a word in lower case that is no keyword in 15 is a name. */
    GRAMMAR_STORED = DIALECT_COUNT,
};

/* Whether a word in the text may be a name in one dialect, and a keyword in another. */
bool parse_has_newer_name(slice text);

struct parse_statement {
    const PgQuery__Node *node;
    slice                text;              /* this statement's part of the whole text */
    int                  location;          /* where it begins in the whole text, in bytes */
    int                  characters_before; /* the same in characters; from parse_query() only */
};

struct parse_result {
    size_t                  count;
    struct parse_statement *statements; /* the empty ones between semicolons are left out */
};

/* Parse any number of statements of the dialect 15 into a tree in `a`. A syntax error is 42601, with PostgreSQL's
 * message and the position in characters. `text` must be valid UTF-8. If `env` is NULL (unit
 * tests), parsing runs on the caller's stack. */
status parse_statements(struct env *env, struct arena *a, slice text, struct parse_result *out)
    MUST_CHECK;
/* The same for a simple query. Each statement gets its own NUL-terminated text, to which the
 * locations in its tree refer. A statement that differs from an earlier one only in its literals
 * (normalise.h) may have no tree; its `node` is then NULL. */
status parse_query(struct env *env, struct arena *a, slice text, struct parse_result *out)
    MUST_CHECK;

/* The same two in the context's dialect. The database's encoding decides what escapes mean. */
status parse_statements_in(const struct sql_context *c, struct arena *a, slice text,
                           struct parse_result *out) MUST_CHECK;
status parse_query_in(const struct sql_context *c, struct arena *a, slice text,
                      struct parse_result *out) MUST_CHECK;
/* For a text that was stored with its own grammar. */
status parse_statements_as(const struct sql_context *c, enum grammar grammar, struct arena *a,
                           slice text, struct parse_result *out) MUST_CHECK;

/* Convert a byte location to an error position, which counts characters from 1. Returns 0 for
 * -1. */
int parse_position(slice text, int location);

#endif
