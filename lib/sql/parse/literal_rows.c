#include "sql/parse/literal_rows.h"

#include <string.h>

#include "sql/parse/scan.h"

struct reader {
    struct arena      *a;
    slice              text;
    struct sql_scanner scanner;
    struct token       t;     /* the current token */
    size_t             width; /* of the previous row */
};

/* All messages of one value, in one allocation. */
struct cell {
    PgQuery__Node node;
    union {
        struct {
            PgQuery__AConst constant;
            union {
                PgQuery__Integer integer;
                PgQuery__Float   number;
                PgQuery__Boolean boolean;
                PgQuery__String  string;
            };
        };
        PgQuery__SetToDefault to_default;
        PgQuery__ParamRef     param;
    };
};

static void advance(struct reader *r)
{
    sql_scanner_next(&r->scanner, &r->t);
}

/* ---- values ---- */

static bool read_int32(const char *digits, size_t size, int32_t *out)
{
    int64_t value = 0;

    for (size_t i = 0; i < size && value <= INT32_MAX; i++)
        value = value * 10 + (digits[i] - '0');
    *out = (int32_t)MIN(value, (int64_t)INT32_MAX);
    return value <= INT32_MAX;
}

/* As in the grammar, a number stays text unless its digits fit an int4 without the sign. */
static void set_number(const struct reader *r, struct cell *c, bool is_negative)
{
    int32_t value;
    char   *text;

    if (r->t.kind == TOKEN_INTEGER && read_int32(r->t.start, r->t.size, &value)) {
        pg_query__integer__init(&c->integer);
        c->integer.ival = is_negative ? -value : value;
        c->constant.val_case = PG_QUERY__A__CONST__VAL_IVAL;
        c->constant.ival = &c->integer;
        return;
    }
    text = arena_alloc(r->a, r->t.size + 2);
    text[0] = '-';
    memcpy(text + 1, r->t.start, r->t.size);
    text[r->t.size + 1] = '\0';
    pg_query__float__init(&c->number);
    c->number.fval = is_negative ? text : text + 1;
    c->constant.val_case = PG_QUERY__A__CONST__VAL_FVAL;
    c->constant.fval = &c->number;
}

static void set_string(const struct reader *r, struct cell *c)
{
    char *text = arena_cstr(r->a, slice_make(r->t.start + 1, r->t.size - 2));

    if (r->t.has_doubled_quote) {
        char *to = text;

        for (const char *from = text; *from != '\0'; from += *from == '\'' ? 2 : 1)
            *to++ = *from;
        *to = '\0';
    }
    pg_query__string__init(&c->string);
    c->string.sval = text;
    c->constant.val_case = PG_QUERY__A__CONST__VAL_SVAL;
    c->constant.sval = &c->string;
}

static bool read_constant(struct reader *r, struct cell *c)
{
    bool is_negative = r->t.kind == TOKEN_OPERATOR && r->t.size == 1 && r->t.start[0] == '-';

    if (is_negative)
        advance(r);
    if (r->t.kind == TOKEN_INTEGER || r->t.kind == TOKEN_NUMBER) {
        set_number(r, c, is_negative);
        return true;
    }
    if (r->t.kind == TOKEN_STRING) {
        set_string(r, c);
    } else if (token_is_word(&r->t, "null")) {
        c->constant.isnull = true;
    } else if (token_is_word(&r->t, "true") || token_is_word(&r->t, "false")) {
        pg_query__boolean__init(&c->boolean);
        c->boolean.boolval = token_is_word(&r->t, "true");
        c->constant.val_case = PG_QUERY__A__CONST__VAL_BOOLVAL;
        c->constant.boolval = &c->boolean;
    } else {
        return false;
    }
    return !is_negative;
}

/* Returns NULL for any other expression. */
static PgQuery__Node *read_value(struct reader *r)
{
    struct cell *c = arena_alloc(r->a, sizeof *c);
    int          location = (int)(r->t.start - r->text.data);

    pg_query__node__init(&c->node);
    if (r->t.kind == TOKEN_PARAM) {
        pg_query__param_ref__init(&c->param);
        c->param.location = location;
        c->node.node_case = PG_QUERY__NODE__NODE_PARAM_REF;
        c->node.param_ref = &c->param;
        return read_int32(r->t.start + 1, r->t.size - 1, &c->param.number) ? &c->node : NULL;
    }
    if (token_is_word(&r->t, "default")) {
        pg_query__set_to_default__init(&c->to_default);
        c->to_default.location = location;
        c->node.node_case = PG_QUERY__NODE__NODE_SET_TO_DEFAULT;
        c->node.set_to_default = &c->to_default;
        return &c->node;
    }
    pg_query__a__const__init(&c->constant);
    c->constant.location = location;
    c->node.node_case = PG_QUERY__NODE__NODE_A_CONST;
    c->node.a_const = &c->constant;
    return read_constant(r, c) ? &c->node : NULL;
}

/* ---- rows ---- */

/* Read the row after the current token, and stop at its closing bracket. Returns NULL unless all
 * its values are plain. */
static PgQuery__Node *read_row(struct reader *r)
{
    struct row {
        PgQuery__Node node;
        PgQuery__List list;
    } *row = arena_alloc(r->a, sizeof *row);
    PgQuery__List *list = &row->list;
    size_t         capacity = r->width;

    pg_query__node__init(&row->node);
    pg_query__list__init(list);
    row->node.node_case = PG_QUERY__NODE__NODE_LIST;
    row->node.list = list;
    list->items = ARENA_ARRAY(r->a, PgQuery__Node *, capacity);
    advance(r);
    if (!token_is_symbol(&r->t, '('))
        return NULL;
    do {
        PgQuery__Node *value;

        advance(r);
        value = read_value(r);
        if (value == NULL)
            return NULL;
        ARENA_GROW(r->a, list->items, list->n_items, capacity);
        list->items[list->n_items++] = value;
        advance(r);
    } while (token_is_symbol(&r->t, ','));
    r->width = list->n_items;
    return token_is_symbol(&r->t, ')') ? &row->node : NULL;
}

static bool find_values(struct reader *r)
{
    advance(r);
    if (!token_is_word(&r->t, "insert"))
        return false;
    while (r->t.kind != TOKEN_END && !token_is_word(&r->t, "values"))
        advance(r);
    return r->t.kind != TOKEN_END;
}

/* The plain rows at the start of a list. */
struct rows {
    PgQuery__Node **items;
    size_t          count, capacity;
    size_t          first_end, end; /* the offsets after the first row and after the last one */
};

static void read_rows(struct reader *r, struct rows *rows)
{
    do {
        PgQuery__Node *row = read_row(r);

        if (row == NULL)
            return;
        ARENA_GROW(r->a, rows->items, rows->count, rows->capacity);
        rows->items[rows->count++] = row;
        rows->end = (size_t)(r->scanner.at - r->text.data);
        if (rows->count == 1)
            rows->first_end = rows->end;
        advance(r);
    } while (token_is_symbol(&r->t, ','));
}

/* ---- the statement ---- */

/* Spaces replace the rows after the first, so that all locations stay the same. */
static slice text_without(struct arena *a, slice text, const struct rows *rows)
{
    char *copy;

    if (rows->end == text.size)
        return arena_copy(a, slice_make(text.data, rows->first_end));
    copy = arena_cstr(a, text);
    memset(copy + rows->first_end, ' ', rows->end - rows->first_end);
    return slice_make(copy, text.size);
}

/* The location of the row's first value; -1 if that is not plain. */
static int location_of(const PgQuery__Node *row)
{
    const PgQuery__Node *n = row->list->items[0];

    return n->node_case == PG_QUERY__NODE__NODE_A_CONST          ? n->a_const->location
           : n->node_case == PG_QUERY__NODE__NODE_PARAM_REF      ? n->param_ref->location
           : n->node_case == PG_QUERY__NODE__NODE_SET_TO_DEFAULT ? n->set_to_default->location
                                                                 : -1;
}

/* Returns false unless the grammar found the first row at the start of the INSERT's own list. */
static bool put_rows(struct arena *a, const PgQuery__Node *statement, struct rows *rows)
{
    const PgQuery__Node *source = statement->node_case == PG_QUERY__NODE__NODE_INSERT_STMT
                                      ? statement->insert_stmt->select_stmt
                                      : NULL;
    PgQuery__SelectStmt *list;

    if (source == NULL || source->node_case != PG_QUERY__NODE__NODE_SELECT_STMT)
        return false;
    list = source->select_stmt;
    if (list->n_values_lists == 0 ||
        location_of(list->values_lists[0]) != location_of(rows->items[0]))
        return false;
    for (size_t i = 1; i < list->n_values_lists; i++) {
        ARENA_GROW(a, rows->items, rows->count, rows->capacity);
        rows->items[rows->count++] = list->values_lists[i];
    }
    list->values_lists = rows->items;
    list->n_values_lists = rows->count;
    return true;
}

static bool parse_rest(struct arena *a, enum grammar grammar, slice text, const struct rows *rows,
                       literal_rows_grammar *parse, PgQuery__ParseResult **tree)
{
    SCOPED(arena) struct arena *scratch = arena_new(NULL, NULL); /* may run on an offload thread */
    status                      st = parse(a, grammar, text_without(scratch, text, rows), tree);
    bool                        is_valid = st_ok(st);

    st_clear(st);
    return is_valid;
}

bool literal_rows_parse(struct arena *a, enum grammar grammar, slice text,
                        literal_rows_grammar *parse, PgQuery__ParseResult **tree)
{
    struct reader r = {.a = a, .text = text, .width = 1};
    struct rows   rows = {0};

    sql_scanner_init(&r.scanner, text, true);
    if (!find_values(&r))
        return false;
    read_rows(&r, &rows);
    return rows.count > 1 && parse_rest(a, grammar, text, &rows, parse, tree) &&
           put_rows(a, (*tree)->stmts[0]->stmt, &rows);
}
