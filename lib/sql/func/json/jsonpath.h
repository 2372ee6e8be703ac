/* lib/sql/func/json/jsonpath.h: the SQL/JSON path language (PostgreSQL 17, sections 8.14.7 and
 * 9.16.2).
 *
 * A jsonpath datum is a text: that of its output, unless it is very long or an older release has
 * stored it. jsonpath_parse() turns it into a tree.
 * Each node produces a sequence of items, and its `next` node is applied to each of them. */
#ifndef LINERA_SQL_FUNC_JSON_JSONPATH_H
#define LINERA_SQL_FUNC_JSON_JSONPATH_H

#include "sql/func/json/json.h"
#include "sql/func/text/regex.h"
#include "sql/func/template.h"

/* X(kind, syntax, precedence). PATH_TIGHTEST means that no operands stand next to it. */
#define PATH_KINDS(X)                                                                              \
    /* What a path begins with. */                                                                 \
    X(LITERAL, "", PATH_TIGHTEST)                                                                  \
    X(ROOT, "$", PATH_TIGHTEST)                                                                    \
    X(CURRENT, "@", PATH_TIGHTEST)                                                                 \
    X(VARIABLE, "$", PATH_TIGHTEST)                                                                \
    X(LAST, "last", PATH_TIGHTEST)                                                                 \
    /* Accessors. */                                                                               \
    X(KEY, ".", PATH_TIGHTEST)                                                                     \
    X(ALL_KEYS, ".*", PATH_TIGHTEST)                                                               \
    X(ELEMENTS, "[", PATH_TIGHTEST)                                                                \
    X(ALL_ELEMENTS, "[*]", PATH_TIGHTEST)                                                          \
    X(DESCENDANTS, ".**", PATH_TIGHTEST)                                                           \
    X(FILTER, "?", PATH_TIGHTEST)                                                                  \
    /* Methods. */                                                                                 \
    X(TYPE, "type", PATH_TIGHTEST)                                                                 \
    X(SIZE, "size", PATH_TIGHTEST)                                                                 \
    X(DOUBLE, "double", PATH_TIGHTEST)                                                             \
    X(ABS, "abs", PATH_TIGHTEST)                                                                   \
    X(FLOOR, "floor", PATH_TIGHTEST)                                                               \
    X(CEILING, "ceiling", PATH_TIGHTEST)                                                           \
    X(DATETIME, "datetime", PATH_TIGHTEST)                                                         \
    X(BIGINT, "bigint", PATH_TIGHTEST)                                                             \
    X(BOOLEAN, "boolean", PATH_TIGHTEST)                                                           \
    X(DECIMAL, "decimal", PATH_TIGHTEST)                                                           \
    X(INTEGER, "integer", PATH_TIGHTEST)                                                           \
    X(NUMBER, "number", PATH_TIGHTEST)                                                             \
    X(STRING, "string", PATH_TIGHTEST)                                                             \
    X(DATE, "date", PATH_TIGHTEST)                                                                 \
    X(TIME, "time", PATH_TIGHTEST)                                                                 \
    X(TIME_TZ, "time_tz", PATH_TIGHTEST)                                                           \
    X(TIMESTAMP, "timestamp", PATH_TIGHTEST)                                                       \
    X(TIMESTAMP_TZ, "timestamp_tz", PATH_TIGHTEST)                                                 \
    X(KEYVALUE, "keyvalue", PATH_TIGHTEST)                                                         \
    /* Arithmetic. */                                                                              \
    X(PLUS, "+", 5)                                                                                \
    X(MINUS, "-", 5)                                                                               \
    X(MULTIPLY, "*", 4)                                                                            \
    X(DIVIDE, "/", 4)                                                                              \
    X(MODULO, "%", 4)                                                                              \
    X(ADD, "+", 3)                                                                                 \
    X(SUBTRACT, "-", 3)                                                                            \
    /* Predicates. */                                                                              \
    X(EQUAL, "==", 2)                                                                              \
    X(NOT_EQUAL, "!=", 2)                                                                          \
    X(LESS, "<", 2)                                                                                \
    X(LESS_OR_EQUAL, "<=", 2)                                                                      \
    X(GREATER, ">", 2)                                                                             \
    X(GREATER_OR_EQUAL, ">=", 2)                                                                   \
    X(STARTS_WITH, "starts with", 2)                                                               \
    X(AND, "&&", 1)                                                                                \
    X(OR, "||", 0)                                                                                 \
    X(LIKE_REGEX, "like_regex", PATH_TIGHTEST)                                                     \
    X(NOT, "!", PATH_TIGHTEST)                                                                     \
    X(EXISTS, "exists ", PATH_TIGHTEST)                                                            \
    X(IS_UNKNOWN, " is unknown", PATH_TIGHTEST)

enum { PATH_TIGHTEST = 6 };

enum path_kind {
#define X(kind, text, precedence) PATH_##kind,
    PATH_KINDS(X)
#undef X
};

const char *path_kind_text(enum path_kind kind);
int         path_kind_precedence(enum path_kind kind);

static inline bool path_converts_datetime(enum path_kind kind)
{
    return kind >= PATH_DATE && kind <= PATH_TIMESTAMP_TZ;
}

#define PATH_LEVEL_LAST  UINT32_MAX /* .**{last} */
#define PATH_REGEX_FLAGS "ismxq"

struct path_range {
    struct path_node  *from, *to; /* to: NULL for a single subscript */
    struct path_range *next;
};

struct path_node {
    enum path_kind          kind;
    struct path_node       *next;
    struct path_node       *left, *right; /* operands; a single one is `left` */
    /* LITERAL: a jsonb value. VARIABLE, KEY: the name. LIKE_REGEX: the pattern. DATETIME: the
     * template, if has_template. */
    slice                   text;
    struct path_range      *ranges;                  /* ELEMENTS */
    uint32_t                first_level, last_level; /* DESCENDANTS */
    unsigned                flags; /* LIKE_REGEX: a bit for each of PATH_REGEX_FLAGS */
    struct regex           *regex;
    int64_t                 numbers[2]; /* the precision and scale of a method */
    size_t                  number_count;
    bool                    has_template;
    const struct template **templates; /* DATETIME: built on first use */
};

struct jsonpath {
    struct arena     *arena; /* holds the tree */
    bool              is_strict;
    bool              is_newer; /* it uses SINCE_17_JSONPATH */
    struct path_node *root;
};

/* The tree is allocated in `a` and does not point into the text. Fails with 42601, with 22P02 for
 * an empty text, or with the error of an invalid escape or regular expression. `c` may be NULL.
 * MAY_YIELD. */
status jsonpath_parse(struct sql_context *c, struct arena *a, slice text, struct jsonpath *out)
    MUST_CHECK;

/* The same for an argument. The call site caches the path of its first row, in call->state. */
status jsonpath_of_call(struct fn_call *call, slice text, const struct jsonpath **out) MUST_CHECK;

/* ---- dates and times (jsonpath_datetime.c) ---- */

struct path_datetime {
    uint32_t type; /* date, time, timetz, timestamp or timestamptz */
    datum    value;
    int32_t  east_s; /* the offset that a timestamptz was written with */
};

/* Build the templates of a DATETIME node, once. Fails with 22007 if its template has a character
 * that is neither a separator nor quoted. */
status path_datetime_prepare(struct fn_call *call, const struct jsonpath *path,
                             struct path_node *node) MUST_CHECK;
/* Parse a text with the templates of a prepared node. An error of class 22 means that it does not
 * match. */
status path_datetime_read(struct fn_call *call, const struct path_node *node, slice text,
                          struct path_datetime *out) MUST_CHECK;
/* *are_comparable is false for a time of day and a date. Fails with 0A000 if only one of the two
 * has a zone and the function may not use the session's zone. */
status path_datetime_compare(struct fn_call *call, struct path_datetime a, struct path_datetime b,
                             bool *are_comparable, int *order) MUST_CHECK;

static inline bool path_type_has_zone(uint32_t type)
{
    return type == OID_TIMETZ || type == OID_TIMESTAMPTZ;
}

/* The same error for a conversion. */
status path_need_session_zone(const struct fn_call *call, uint32_t from, uint32_t to) MUST_CHECK;

/* ---- evaluation (jsonpath_eval.c). Results are in call->arena. MAY_YIELD. ---- */

struct path_item {
    slice                       json;     /* for a date or time: its text, as a string */
    const struct path_datetime *datetime; /* NULL: not a date or time */
};

struct path_items {
    size_t            count, capacity;
    struct path_item *overflow; /* all items, once `first_items` is too small */
    struct path_item  first_items[2];
    bool              wants_one; /* only existence matters */
};

static inline struct path_item *path_item_at(struct path_items *l, size_t i)
{
    return l->overflow != NULL ? &l->overflow[i] : &l->first_items[i];
}

struct path_variables {
    const struct path_variable {
        slice            name;
        struct path_item value;
    } * items;
    size_t count;
};

status path_item_of_datetime(struct fn_call *call, struct path_datetime m, struct path_item *out)
    MUST_CHECK;
/* Add the items that the path finds to `out`. An error means that the document does not match the
 * path, unless *is_fatal. */
status jsonpath_query(struct fn_call *call, const struct jsonpath *path, slice document,
                      struct path_variables variables, struct path_items *out, bool *is_fatal)
    MUST_CHECK;

/* ---- methods that convert an item (jsonpath_convert.c) ---- */

/* The typmod for the method's numbers; -1 without any. */
status path_method_typmod(const struct path_node *n, int32_t *out) MUST_CHECK;
status path_convert_scalar(struct fn_call *call, const struct path_node *n, struct path_item v,
                           int32_t typmod, slice *out) MUST_CHECK;
/* *m was read from `text`. */
status path_convert_datetime(struct fn_call *call, const struct path_node *n, slice text,
                             int32_t typmod, struct path_datetime *m) MUST_CHECK;

#endif
