/* lib/sql/parse/own_syntax.h: LineraDB's own syntax: the statements and clauses that PostgreSQL
 * does not have.
 *
 * They are recognized only in a text that PostgreSQL's grammar has rejected. So their keywords are
 * not reserved, and other statements have no overhead. The result is a PostgreSQL parse tree
 * without the new syntax. A struct own_syntax that describes it is attached to the statement's
 * node, where own_syntax_of() finds it. */
#ifndef LINERA_SQL_PARSE_OWN_SYNTAX_H
#define LINERA_SQL_PARSE_OWN_SYNTAX_H

#include <pg_query/pg_query.pb-c.h>

#include "base/arena.h"
#include "base/slice.h"
#include "base/status.h"
#include "sql/parse/parse.h"

enum own_kind {
    /* Clauses. The node is that of the statement without the clause. */
    OWN_AS_OF,        /* a query, and the EXPLAIN, DECLARE, PREPARE or COPY around it: both nodes */
    OWN_AS_OF_BEGIN,  /* BEGIN, START TRANSACTION, SET TRANSACTION; replaced by READ ONLY */
    OWN_SHOW_REGIONS, /* SHOW REGIONS FROM; `object` is OBJECT_DATABASE except for CLUSTER */
    OWN_AS_OF_TEMPLATE, /* CREATE DATABASE with TEMPLATE */
    /* INSERT or CREATE TABLE AS, and what is around it. The query of the latter has OWN_AS_OF. */
    OWN_AS_OF_SOURCE,
    /* DROP TABLE, MATERIALIZED VIEW, INDEX, SCHEMA or DATABASE; TRUNCATE; DELETE; ALTER TABLE,
     * which may have no actions. Within PREPARE or EXPLAIN only the node of the DELETE has it. */
    OWN_PURGE,
    /* CREATE DATABASE, CREATE TABLE; ALTER DATABASE, TABLE or INDEX without any other action. */
    OWN_PLACEMENT,
    /* Statements. The node is a list of their names. */
    OWN_UNDROP,       /* UNDROP object name [AS new_name] [ALLOW EMPTY] */
    OWN_RESTORE,      /* RESTORE TABLE name [, ...] TO SYSTEM TIME time [AS new_name] */
    OWN_RESTORE_ROWS, /* RESTORE TABLE name [WHERE condition] [, ...] TO SYSTEM TIME time [WHERE ...] */
    OWN_PURGE_DROPPED, /* PURGE object name */
};

enum own_choice { OWN_UNSAID, OWN_NO, OWN_YES };

/* The region and zone rule clauses of a statement. Absent strings are NULL. */
struct own_placement {
    const char     *database; /* SHOW REGIONS FROM DATABASE */
    const char     *primary_region, *dropped_region;
    const char    **regions; /* REGIONS, or ADD REGION */
    size_t          region_count;
    bool            missing_ok; /* ADD REGION IF NOT EXISTS, DROP REGION IF EXISTS */
    enum own_choice survives_region, is_restricted;
    enum { OWN_NO_LOCALITY, OWN_BY_TABLE, OWN_GLOBAL, OWN_BY_ROW } locality;
    const char *home_region;   /* REGIONAL BY TABLE IN */
    const char *region_column; /* REGIONAL BY ROW AS */
    bool        configures_zone;
    const char *zone; /* USING; NULL: DISCARD */
};

/* Lives as long as the tree. Locations have the same origin as the tree's. */
struct own_syntax {
    enum own_kind        kind;
    const PgQuery__Node *time;   /* an expression for system_time_eval(); NULL: the kind has none */
    PgQuery__ObjectType  object; /* of statements: OBJECT_TABLE, OBJECT_SCHEMA or OBJECT_DATABASE */
    /* For statements. A schema or a database has only `relname`. `new_name` may be NULL. */
    const PgQuery__RangeVar *name, *new_name;
    const PgQuery__List     *names;      /* all of them, in the order of the text */
    slice                   *conditions; /* OWN_RESTORE_ROWS: the text for each name */
    bool                     allows_empty;
    /* `time_params` lists the parameter numbers in `time`. `param_count` is the highest number in
     * the whole statement. */
    size_t                   time_param_count, param_count;
    size_t                  *time_params;
    struct own_placement    *placement; /* may also be set for OWN_AS_OF_TEMPLATE; else NULL */
};

/* Returns NULL for a plain PostgreSQL statement. The struct is stored as an unknown protobuf field
 * of the node. */
static inline const struct own_syntax *own_syntax_of(const PgQuery__Node *n)
{
    return n->base.n_unknown_fields == 0 ? NULL : (const void *)n->base.unknown_fields[0].data;
}

static inline bool own_syntax_is(const PgQuery__Node *n, enum own_kind kind)
{
    return own_syntax_of(n) != NULL && own_syntax_of(n)->kind == kind;
}

static inline const struct own_placement *own_placement_of(const PgQuery__Node *n)
{
    return own_syntax_of(n) != NULL ? own_syntax_of(n)->placement : NULL;
}

static inline bool own_syntax_is_about_history(const struct own_syntax *own)
{
    return own->kind != OWN_PLACEMENT && own->kind != OWN_SHOW_REGIONS;
}

struct token;

/* Whether the two tokens are SYSTEM TIME or OF TIMESTAMP. */
bool own_syntax_time_follows(const struct token *first, const struct token *second);
/* Whether the text contains such tokens. The text need not be valid SQL. */
bool own_syntax_mentions_time(slice text);

/* A copy of `n`, in `a`, that has `own` attached. */
PgQuery__Node *own_syntax_attach(struct arena *a, PgQuery__Node n, const struct own_syntax *own);

/* ---- for parse.c ---- */

/* Parses with PostgreSQL's grammar. `text` is NUL-terminated. */
typedef status own_grammar_fn(struct arena *a, enum grammar grammar, slice text,
                              PgQuery__ParseResult **tree);

/* Parse `text`, which `parse` has rejected with the syntax error `refusal`. Takes ownership of
 * `refusal`, and returns it if the text has none of LineraDB's own syntax. Does not yield. */
status own_syntax_parse(struct arena *a, enum grammar grammar, slice text, own_grammar_fn *parse,
                        status refusal, PgQuery__ParseResult **tree) MUST_CHECK;

#endif
