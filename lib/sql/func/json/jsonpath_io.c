/* The text and binary forms of jsonpath. Output is the tree, printed as PostgreSQL prints it. */
#include "sql/func/json/jsonpath.h"
#include "sql/types/json/json_ops.h"

enum { NORMALIZED_SIZE_MAX = 4096 };

static status print(struct sql_context *c, const struct path_node *n, bool encloses,
                    struct buf *out);

static void print_level(uint32_t level, struct buf *out)
{
    if (level == PATH_LEVEL_LAST)
        buf_append_cstr(out, "last");
    else
        buf_printf(out, "%u", level);
}

static void print_levels(const struct path_node *n, struct buf *out)
{
    if (n->first_level == 0 && n->last_level == PATH_LEVEL_LAST)
        return;
    buf_put_u8(out, '{');
    print_level(n->first_level, out);
    if (n->last_level != n->first_level) {
        buf_append_cstr(out, " to ");
        print_level(n->last_level, out);
    }
    buf_put_u8(out, '}');
}

static status print_ranges(struct sql_context *c, const struct path_range *r, struct buf *out)
{
    for (; r != NULL; r = r->next) {
        TRY_RETURN(print(c, r->from, false, out));
        if (r->to != NULL) {
            buf_append_cstr(out, " to ");
            TRY_RETURN(print(c, r->to, false, out));
        }
        buf_put_u8(out, r->next != NULL ? ',' : ']');
    }
    return STATUS_OK;
}

static void print_regex(const struct path_node *n, struct buf *out)
{
    json_quote(n->text, out);
    if (n->flags == 0)
        return;
    buf_append_cstr(out, " flag \"");
    for (size_t i = 0; i < strlen(PATH_REGEX_FLAGS); i++) {
        if (n->flags & BIT(i))
            buf_put_u8(out, (uint8_t)PATH_REGEX_FLAGS[i]);
    }
    buf_put_u8(out, '"');
}

static status print_operand(struct sql_context *c, const struct path_node *n,
                            const struct path_node *operand, struct buf *out)
{
    return print(c, operand, path_kind_precedence(operand->kind) <= path_kind_precedence(n->kind),
                 out);
}

static status print_parenthesized(struct sql_context *c, const struct path_node *n, struct buf *out)
{
    buf_put_u8(out, '(');
    TRY_RETURN(print(c, n, false, out));
    buf_put_u8(out, ')');
    return STATUS_OK;
}

/* Print a node without its `next` chain. */
static status print_node(struct sql_context *c, const struct path_node *n, struct buf *out)
{
    const char *text = path_kind_text(n->kind);

    if (n->kind >= PATH_TYPE && n->kind <= PATH_KEYVALUE) {
        buf_printf(out, ".%s(", text);
        if (n->has_template)
            json_quote(n->text, out);
        for (size_t i = 0; i < n->number_count; i++)
            buf_printf(out, "%s%lld", i > 0 ? "," : "", (long long)n->numbers[i]);
        buf_put_u8(out, ')');
        return STATUS_OK;
    }
    if (n->right != NULL || n->kind == PATH_LIKE_REGEX) {
        TRY_RETURN(print_operand(c, n, n->left, out));
        buf_printf(out, " %s ", text);
        if (n->right != NULL)
            return print_operand(c, n, n->right, out);
        print_regex(n, out);
        return STATUS_OK;
    }
    if (n->kind == PATH_IS_UNKNOWN)
        TRY_RETURN(print_parenthesized(c, n->left, out));
    buf_append_cstr(out, text);
    switch (n->kind) {
    case PATH_LITERAL:
        return jsonb_print(c, n->text, false, out);
    case PATH_VARIABLE:
    case PATH_KEY:
        json_quote(n->text, out);
        return STATUS_OK;
    case PATH_ELEMENTS:
        return print_ranges(c, n->ranges, out);
    case PATH_DESCENDANTS:
        print_levels(n, out);
        return STATUS_OK;
    case PATH_PLUS:
    case PATH_MINUS:
        return print_operand(c, n, n->left, out);
    case PATH_FILTER:
    case PATH_NOT:
    case PATH_EXISTS:
        return print_parenthesized(c, n->left, out);
    default:
        return STATUS_OK;
    }
}

/* With `encloses`, an operator is put in parentheses. An operator or number that is followed by an
 * accessor always gets them, or the text would parse as a different path. */
static status print(struct sql_context *c, const struct path_node *n, bool encloses,
                    struct buf *out)
{
    bool is_number = n->kind == PATH_LITERAL && jsonb_kind(n->text) == JSONB_NUMBER;

    encloses = n->next != NULL ? is_number || n->kind >= PATH_PLUS
                               : encloses && n->kind >= PATH_PLUS && n->kind <= PATH_LIKE_REGEX;
    buf_append_cstr(out, encloses ? "(" : "");
    for (const struct path_node *at = n; at != NULL; at = at->next) {
        if (c != NULL) {
            TRY_RETURN(sql_check_stack(c));
            TRY_RETURN(sql_maybe_yield(c));
        }
        TRY_RETURN(print_node(c, at, out));
        buf_append_cstr(out, encloses && at == n ? ")" : "");
    }
    return STATUS_OK;
}

static status print_path(struct sql_context *c, const struct jsonpath *path, struct buf *out)
{
    buf_append_cstr(out, path->is_strict ? "strict " : "");
    return print(c, path->root, true, out);
}

/* Constants are equal if their datums are, and an index stores the output of its constants. So keep
 * the output. In a very long path, the parentheses that it adds could exceed the parser's stack. */
status jsonpath_input(struct sql_context *c, struct arena *a, const struct type *t, slice text,
                      int32_t typmod, datum *out)
{
    struct arena *scratch SCOPED(arena) = arena_new(arena_heap(a), arena_account(a));
    struct jsonpath       path;
    struct buf printed    SCOPED(buf);

    (void)t, (void)typmod;
    buf_init_in(&printed, a);
    TRY_RETURN(jsonpath_parse(c, scratch, text, &path));
    if (path.is_newer && !dialect_reads(c, SINCE_17_JSONPATH))
        return status_new(ST_SYNTAX_ERROR,
                          "the dialect 15 lacks a method or a form of number in this jsonpath");
    if (text.size > NORMALIZED_SIZE_MAX)
        return arena_try_copy(a, text, &out->s);
    TRY_RETURN(print_path(c, &path, &printed));
    TRY_RETURN(arena_check(a));
    return arena_try_copy(a, buf_slice(&printed), &out->s);
}

status jsonpath_output(struct sql_context *c, const struct type *t, datum v, struct buf *out)
{
    struct arena *scratch SCOPED(arena) = arena_new(out->heap, out->account);
    struct jsonpath       path;

    (void)t;
    TRY_RETURN(jsonpath_parse(c, scratch, v.s, &path));
    return print_path(c, &path, out);
}

status jsonpath_receive(struct sql_context *c, struct arena *a, const struct type *t, slice bytes,
                        int32_t typmod, datum *out)
{
    (void)typmod;
    return json_receive_versioned(c, a, t, bytes, out);
}

status jsonpath_send(struct sql_context *c, const struct type *t, datum v, struct buf *out)
{
    buf_put_u8(out, JSON_WIRE_VERSION);
    return jsonpath_output(c, t, v, out);
}
