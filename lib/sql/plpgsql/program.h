/* lib/sql/plpgsql/program.h: a parsed PL/pgSQL body: its variables, its statements, and the
 * embedded SQL as text. Everything is in the routine's arena. Calls share a program, and modify
 * only the fields marked as caches. */
#ifndef LINERA_SQL_PLPGSQL_PROGRAM_H
#define LINERA_SQL_PLPGSQL_PROGRAM_H

#include "sql/routine/nested.h"
#include "sql/routine/row_layouts.h"

enum { PL_NONE = -1 }; /* instead of a variable number */

/* A scope is represented by its newest name. Each block and loop begins with a label, which may be
 * unnamed. */
struct pl_name {
    const struct pl_name *earlier;
    const char           *name;
    int                   variable;  /* PL_NONE: it is a label */
    struct pl_statement  *statement; /* of a label; NULL: the routine's own, or a cursor's */
};

/* An expression or a statement of SQL. */
struct pl_sql {
    struct pl_sql       *next; /* in the program's list */
    struct nested_source source;
    int                  location; /* in the body, in bytes */
    struct nested       *prepared; /* a cache; NULL before its first use */
};

struct pl_cursor {
    struct pl_sql *query;
    unsigned       options;
    int            first_arg; /* the variables of its arguments follow each other */
    size_t         arg_count;
};

struct pl_variable {
    const char                *name;
    int                        line;
    uint32_t                   type; /* 0: that of each value, for the operand of CASE */
    int32_t                    typmod;
    uint32_t                   collation;
    bool                       is_row;   /* record, or a composite type */
    bool                       is_slice; /* its values are slices */
    bool                       is_constant, is_not_null;
    bool                       is_argument; /* of a cursor: OPEN gives it its value */
    const struct record_shape *shape;       /* of a composite type */
    struct pl_sql             *initial;     /* NULL: null */
    const struct pl_cursor    *cursor;      /* NULL: not a bound cursor */
};

/* An assignment target: a variable, or a field of one. */
struct pl_place {
    int         variable;
    const char *field;     /* NULL: the whole */
    size_t      position;  /* a cache: where the field was found last */
    int         subscript; /* only in a slot for an element of the array: its variable, plus 1 */
};

/* The targets for a row: one row variable, or one target per column. */
struct pl_targets {
    size_t           count; /* 0: there is no INTO */
    struct pl_place *places;
    bool             is_row, is_strict;
};

struct pl_sqls {
    size_t          count, capacity;
    struct pl_sql **items;
};

/* A static query, or a dynamic one whose text comes from an expression. */
struct pl_query {
    struct pl_sql *sql;
    bool           is_dynamic;
    struct pl_sqls params; /* USING */
};

struct pl_branch {
    struct pl_branch    *next;
    struct pl_sql       *condition; /* NULL: ELSE */
    struct pl_statement *body;
};

struct pl_condition {
    struct pl_condition *next;
    const char          *sqlstate; /* NULL: OTHERS */
};

struct pl_handler {
    struct pl_handler   *next;
    struct pl_condition *conditions;
    struct pl_statement *body;
};

#define PL_RAISE_OPTIONS(X)                                                                        \
    X(ERRCODE) X(MESSAGE) X(DETAIL) X(HINT) X(COLUMN) X(CONSTRAINT) X(DATATYPE) X(TABLE) X(SCHEMA)

enum pl_option_kind {
#define X(name) RAISE_##name,
    PL_RAISE_OPTIONS(X)
#undef X
        RAISE_OPTION_COUNT
};

struct pl_option {
    struct pl_option   *next;
    enum pl_option_kind kind;
    struct pl_sql      *value;
};

/*    item                  of a caught error */
#define PL_DIAGNOSTICS(X)                                                                          \
    X(ROW_COUNT, false)                                                                            \
    X(PG_CONTEXT, false)                                                                           \
    X(PG_ROUTINE_OID, false)                                                                       \
    X(RETURNED_SQLSTATE, true)                                                                     \
    X(MESSAGE_TEXT, true)                                                                          \
    X(COLUMN_NAME, true)                                                                           \
    X(CONSTRAINT_NAME, true)                                                                       \
    X(PG_DATATYPE_NAME, true)                                                                      \
    X(TABLE_NAME, true)                                                                            \
    X(SCHEMA_NAME, true)                                                                           \
    X(PG_EXCEPTION_DETAIL, true)                                                                   \
    X(PG_EXCEPTION_HINT, true)                                                                     \
    X(PG_EXCEPTION_CONTEXT, true)

enum pl_item_kind {
#define X(name, is_stacked) ITEM_##name,
    PL_DIAGNOSTICS(X)
#undef X
};

struct pl_item {
    struct pl_item   *next;
    enum pl_item_kind kind;
    struct pl_place   target;
};

/*    kind          runs it          in CONTEXT */
#define PL_STATEMENTS(X)                                                                           \
    X(BLOCK, block, "statement block")                                                             \
    X(ASSIGN, assign, "assignment")                                                                \
    X(IF, choice, "IF")                                                                            \
    X(CASE, choice, "CASE")                                                                        \
    X(LOOP, loop, "LOOP")                                                                          \
    X(WHILE, loop, "WHILE")                                                                        \
    X(FOR_INTEGER, for_integer, "FOR with integer loop variable")                                  \
    X(FOR_QUERY, for_query, "FOR over SELECT rows")                                                \
    X(FOR_EXECUTE, for_query, "FOR over EXECUTE statement")                                        \
    X(FOR_CURSOR, for_cursor, "FOR over cursor")                                                   \
    X(FOREACH, foreach, "FOREACH over array")                                                      \
    X(EXIT, leave, "EXIT")                                                                         \
    X(CONTINUE, leave, "CONTINUE")                                                                 \
    X(RETURN, return, "RETURN")                                                                    \
    X(RETURN_NEXT, return_next, "RETURN NEXT")                                                     \
    X(RETURN_QUERY, return_query, "RETURN QUERY")                                                  \
    X(RAISE, raise, "RAISE")                                                                       \
    X(ASSERT, assert, "ASSERT")                                                                    \
    X(SQL, sql, "SQL statement")                                                                   \
    X(EXECUTE, sql, "EXECUTE")                                                                     \
    X(PERFORM, perform, "PERFORM")                                                                 \
    X(CALL, call, "CALL")                                                                          \
    X(DO, call, "DO")                                                                              \
    X(DIAGNOSTICS, diagnostics, "GET DIAGNOSTICS")                                                 \
    X(STACKED, diagnostics, "GET STACKED DIAGNOSTICS")                                             \
    X(OPEN, open, "OPEN")                                                                          \
    X(FETCH, fetch, "FETCH")                                                                       \
    X(MOVE, fetch, "MOVE")                                                                         \
    X(CLOSE, close, "CLOSE")                                                                       \
    X(COMMIT, end, "COMMIT")                                                                       \
    X(ROLLBACK, end, "ROLLBACK")

enum pl_kind {
#define X(kind, handler, words) PL_##kind,
    PL_STATEMENTS(X)
#undef X
};

struct pl_statement {
    struct pl_statement *next;
    enum pl_kind         kind;
    int                  line;
    bool                 edits_field; /* it assigns to a[i].f */
    struct pl_statement *body;        /* of a block or a loop */
    struct pl_sql       *value;       /* its expression or condition; may be NULL */
    struct pl_query      query;
    struct pl_targets    into;
    union {
        struct {
            int                first_variable, end_variable; /* that it declares */
            struct pl_handler *handlers;
            int                sqlstate, sqlerrm; /* variables */
        } block;
        struct pl_place assigned;
        struct {
            struct pl_branch *branches;
            int               operand; /* the variable for `value` in CASE value WHEN */
        } choice;
        struct {
            int            counter;
            struct pl_sql *from, *to, *step;
            bool           is_reverse;
        } range;
        unsigned                   slice_dimensions; /* FOREACH */
        const struct pl_statement *left;             /* EXIT, CONTINUE: the block or loop */
        struct {
            const char       *severity;  /* NULL: an error */
            const char       *condition; /* a name or an SQLSTATE, as written; may be NULL */
            const char       *format;    /* may be NULL */
            struct pl_sqls    args;
            struct pl_option *options;
        } raise;
        struct pl_sql  *message; /* ASSERT; may be NULL */
        struct pl_item *items;
        struct {
            int                     variable;
            unsigned                options;
            struct pl_sql         **args;      /* of a bound cursor, in their declared order */
            PgQuery__FetchDirection direction; /* `value` gives the count, if there is one */
            int64_t                 count;
        } cursor;
        bool chains;           /* COMMIT, ROLLBACK */
        bool takes_only_field; /* RETURN NEXT of a row variable, where a scalar is wanted */
    };
};

static inline bool pl_is_loop(const struct pl_statement *s)
{
    return s->kind >= PL_LOOP && s->kind <= PL_FOREACH;
}

/* A trigger function has these variables first, in this order. */
#define PL_TRIGGER_VARIABLES(X)                                                                    \
    X(NEW, "new", OID_RECORD)                                                                      \
    X(OLD, "old", OID_RECORD)                                                                      \
    X(NAME, "tg_name", OID_NAME)                                                                   \
    X(WHEN, "tg_when", OID_TEXT)                                                                   \
    X(LEVEL, "tg_level", OID_TEXT)                                                                 \
    X(OP, "tg_op", OID_TEXT)                                                                       \
    X(RELID, "tg_relid", OID_OID)                                                                  \
    X(RELNAME, "tg_relname", OID_NAME)                                                             \
    X(TABLE_NAME, "tg_table_name", OID_NAME)                                                       \
    X(TABLE_SCHEMA, "tg_table_schema", OID_NAME)                                                   \
    X(NARGS, "tg_nargs", OID_INT4)                                                                 \
    X(ARGV, "tg_argv", OID_TEXT_ARRAY)

enum {
#define X(id, name, type) TG_##id,
    PL_TRIGGER_VARIABLES(X)
#undef X
};

/* Any other routine has its arguments first. */
struct pl_program {
    struct pl_statement      *block;
    struct pl_variable       *variables;
    size_t                    variable_count;
    struct pl_sql            *sqls;
    int                       found; /* the variable FOUND */
    size_t                    output_count;
    uint64_t                  catalog_version; /* of the shapes */
    const struct row_layouts *layouts;         /* of the row types inside the declared types */
    bool                      prints_params;   /* in the errors of STRICT */
    /* A cache: the fields that SQL has named. Their slots follow those of the variables. */
    struct pl_place         **fields;
    size_t                    field_count, field_capacity;
};

/* Parse r->desc->body. Resolves types, but does not parse the embedded SQL. Error positions are
 * relative to the body. `variables` is stored in each nested_source. */
status MAY_YIELD pl_parse(struct sql_context *c, const struct routine *r,
                          const struct nested_variables *variables, struct pl_program **out)
    MUST_CHECK;

/* The variable that a.b.c begins with, or PL_NONE. *taken: 1, or 2 if `a` is its label. Only a row
 * variable can be followed by more names. */
int pl_look_up(const struct pl_program *p, const struct pl_name *scope, const char *const *names,
               size_t count, size_t *taken);

/* The error for an assignment to a constant. */
status pl_constant_error(const struct pl_variable *v) MUST_CHECK;

/* The SQLSTATE of a condition name, after skipping `skip` matches; NULL: there is none. */
const char *pl_condition_code(const char *name, size_t skip);
bool        pl_is_sqlstate(const char *text);
const char *pl_option_name(enum pl_option_kind kind);

/* How plpgsql.extra_warnings and plpgsql.extra_errors treat a suspicious construct. */
enum pl_check { CHECK_OFF, CHECK_WARNS, CHECK_FAILS };
enum pl_check pl_extra_check(struct sql_context *c, struct arena *a, const char *check);
/* The setting plpgsql.NAME; NULL: it is not set. */
const char   *pl_setting(struct sql_context *c, struct arena *a, const char *name);
bool pl_setting_is_on(struct sql_context *c, struct arena *a, const char *name, bool fallback);

#endif
