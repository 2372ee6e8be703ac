/* pg_get_functiondef() and related functions, with PostgreSQL's output format. */
#include "sql/bind/routines/bind_routine.h"
#include "sql/func/implement.h"
#include "sql/parse/identifiers.h"
#include "sql/system/routines.h"
#include "sql/types/text/keywords.h"

enum { LIST_ITEMS_MAX = 256 };

static void put_literal(struct buf *out, const char *text)
{
    buf_put_u8(out, '\'');
    for (; *text != '\0'; text++) {
        if (*text == '\'')
            buf_put_u8(out, '\'');
        buf_put_u8(out, (uint8_t)*text);
    }
    buf_put_u8(out, '\'');
}

/* ---- the signature ---- */

status print_routine_default(struct sql_context *c, struct arena *a, const struct routine_arg *arg,
                             const char **out)
{
    SCOPED(buf) struct buf text = {.heap = arena_heap(a)};
    struct expr           *e;

    *out = NULL;
    if (arg->default_text == NULL)
        return STATUS_OK;
    TRY_RETURN(bind_expression_text(c, a, arg->default_text, NULL,
                                    type_is_polymorphic(arg->type) ? OID_UNKNOWN : arg->type, -1,
                                    &e));
    TRY_RETURN(deparse_expr(c, a, e, NULL, DEPARSE_PLAIN, &text));
    *out = arena_cstr(a, buf_slice(&text));
    return STATUS_OK;
}

static void put_argument(struct sql_context *c, struct arena *a, const struct routine_desc *d,
                         const struct routine_arg *arg, struct buf *out)
{
    buf_append_cstr(out, arg->mode == ARG_OUT                                  ? "OUT "
                         : arg->mode == ARG_INOUT                              ? "INOUT "
                         : arg->mode == ARG_VARIADIC                           ? "VARIADIC "
                         : arg->mode == ARG_IN && d->kind == ROUTINE_PROCEDURE ? "IN "
                                                                               : "");
    if (arg->name != NULL) {
        quote_identifier_for(c, slice_cstr(arg->name), out);
        buf_put_u8(out, ' ');
    }
    buf_append_cstr(out, routine_type_name(c->catalog, a, arg->type));
}

status print_routine_arguments(struct sql_context *c, struct arena *a, const struct routine_desc *d,
                               bool with_defaults, const char **out)
{
    SCOPED(buf) struct buf text = {.heap = arena_heap(a)};

    for (const struct routine_arg *arg = d->args; arg < d->args + d->arg_count; arg++) {
        const char *value = NULL;

        if (arg->mode == ARG_TABLE)
            continue;
        buf_append_cstr(&text, text.size > 0 ? ", " : "");
        put_argument(c, a, d, arg, &text);
        if (with_defaults)
            TRY_RETURN(print_routine_default(c, a, arg, &value));
        if (value != NULL)
            buf_printf(&text, " DEFAULT %s", value);
    }
    *out = arena_cstr(a, buf_slice(&text));
    return STATUS_OK;
}

const char *print_routine_result(struct sql_context *c, struct arena *a,
                                 const struct routine_desc *d)
{
    SCOPED(buf) struct buf columns = {.heap = arena_heap(a)};

    if (d->kind == ROUTINE_PROCEDURE)
        return NULL;
    for (const struct routine_arg *arg = d->args; arg < d->args + d->arg_count; arg++) {
        if (arg->mode != ARG_TABLE)
            continue;
        buf_append_cstr(&columns, columns.size > 0 ? ", " : "");
        put_argument(c, a, d, arg, &columns);
    }
    return columns.size > 0 ? arena_printf(a, "TABLE(%s)", buf_cstr(&columns))
                            : arena_printf(a, "%s%s", d->returns_set ? "SETOF " : "",
                                           routine_type_name(c->catalog, a, d->result_type));
}

/* ---- the definition ---- */

static status put_statements(struct fn_call *call, const struct named_desc *n, struct buf *out)
{
    const struct routine_desc *d = n->routine;
    struct routine_inputs      inputs = {.name = n->name, .desc = d};

    buf_append_cstr(out, d->body_form == BODY_RETURN ? "RETURN " : "BEGIN ATOMIC\n");
    for (size_t i = 0; i < d->statement_count; i++) {
        struct bind_variables  variables = {.finder = &input_finder,
                                            .scope = &inputs,
                                            .conflict = VARIABLE_COLUMN_WINS,
                                            .stored = &d->statements[i]};
        SCOPED(buf) struct buf text = {.heap = arena_heap(call->arena)};
        struct query          *q;

        TRY_RETURN(bind_atomic_statement(call->context, call->arena, NULL, NULL, &variables, &q));
        TRY_RETURN(deparse_atomic_statement(call->context, call->arena, n, q,
                                            d->body_form == BODY_RETURN, &text));
        buf_printf(out, "%s%s", buf_cstr(&text), d->body_form == BODY_RETURN ? "" : ";\n");
    }
    buf_append_cstr(out, d->body_form == BODY_RETURN ? "" : "END");
    return STATUS_OK;
}

static void put_attributes(const struct routine_desc *d, struct buf *out)
{
    size_t start = out->size;

    buf_printf(out, "%s%s%s%s%s",
               d->volatility == VOLATILITY_IMMUTABLE ? " IMMUTABLE"
               : d->volatility == VOLATILITY_STABLE  ? " STABLE"
                                                     : "",
               d->parallel == 's'   ? " PARALLEL SAFE"
               : d->parallel == 'r' ? " PARALLEL RESTRICTED"
                                    : "",
               d->is_strict ? " STRICT" : "", d->is_security_definer ? " SECURITY DEFINER" : "",
               d->is_leakproof ? " LEAKPROOF" : "");
    if (d->cost != 100)
        buf_printf(out, " COST %g", (double)d->cost);
    if (d->rows > 0 && d->rows != 1000)
        buf_printf(out, " ROWS %g", (double)d->rows);
    if (out->size > start)
        buf_put_u8(out, '\n');
}

static void put_setting(struct arena *a, const struct stored_setting *s, struct buf *out)
{
    const char **items = ARENA_ARRAY(a, const char *, LIST_ITEMS_MAX);
    size_t       count = 0;

    if (strcmp(s->name, "search_path") == 0 || strcmp(s->name, "temp_tablespaces") == 0)
        count = split_identifiers(arena_strdup(a, s->value), items, LIST_ITEMS_MAX);
    if (count == 0)
        items[count++] = s->value;
    buf_append_cstr(out, " SET ");
    reg_quote_identifier(slice_cstr(s->name), out);
    for (size_t i = 0; i < count; i++) {
        buf_append_cstr(out, i == 0 ? " TO " : ", ");
        put_literal(out, items[i]);
    }
    buf_put_u8(out, '\n');
}

static void put_body(struct arena *a, const struct routine_desc *d, struct buf *out)
{
    const char *tag = d->kind == ROUTINE_PROCEDURE ? "$procedure" : "$function";

    while (strstr(d->body, tag) != NULL)
        tag = arena_printf(a, "%sx", tag);
    buf_printf(out, "AS %s$%s%s$", tag, d->body, tag);
}

static status put_definition(struct fn_call *call, const struct named_desc *n, struct buf *out)
{
    const struct routine_desc *d = n->routine;
    const char                *arguments;

    if (d->kind == ROUTINE_AGGREGATE)
        return status_new(ST_WRONG_OBJECT_TYPE, "\"%s\" is an aggregate function", n->name);
    TRY_RETURN(print_routine_arguments(call->context, call->arena, d, true, &arguments));
    buf_printf(out, "CREATE OR REPLACE %s %s(%s)\n",
               d->kind == ROUTINE_PROCEDURE ? "PROCEDURE" : "FUNCTION",
               routine_name(call->context->catalog, call->arena, n, true), arguments);
    if (d->kind != ROUTINE_PROCEDURE)
        buf_printf(out, " RETURNS %s\n", print_routine_result(call->context, call->arena, d));
    buf_printf(out, " LANGUAGE %s\n", routine_language_name(d->language));
    put_attributes(d, out);
    size_t                       count;
    const struct stored_setting *settings =
        routine_shown_settings(call->arena, d, sql_dialect(call->context), &count);

    for (size_t i = 0; i < count; i++)
        put_setting(call->arena, &settings[i], out);
    if (d->body_form == BODY_STRING)
        put_body(call->arena, d, out);
    else
        TRY_RETURN(put_statements(call, n, out));
    buf_put_u8(out, '\n');
    return STATUS_OK;
}

/* ---- the functions ---- */

static const struct named_desc *routine_of(const struct fn_call *call, datum oid)
{
    return catalog_pin_routine(call->context->catalog, (uint32_t)oid.i);
}

FN(pg_get_functiondef)
{
    SCOPED(buf) struct buf   text = {.heap = arena_heap(call->arena)};
    const struct named_desc *n = routine_of(call, args[0]);

    *null = n == NULL;
    if (n != NULL)
        TRY_RETURN(put_definition(call, n, &text));
    out->s = arena_copy(call->arena, buf_slice(&text));
    return STATUS_OK;
}

FN(pg_get_function_sqlbody)
{
    SCOPED(buf) struct buf   text = {.heap = arena_heap(call->arena)};
    const struct named_desc *n = routine_of(call, args[0]);

    *null = n == NULL || n->routine->body_form == BODY_STRING;
    if (!*null)
        TRY_RETURN(put_statements(call, n, &text));
    out->s = arena_copy(call->arena, buf_slice(&text));
    return STATUS_OK;
}

/* The position counts outputs too. */
FN(pg_get_function_arg_default)
{
    const struct named_desc *n = routine_of(call, args[0]);
    const char              *text = NULL;

    if (n != NULL && args[1].i >= 1 && (size_t)args[1].i <= n->routine->arg_count)
        TRY_RETURN(print_routine_default(call->context, call->arena,
                                         &n->routine->args[args[1].i - 1], &text));
    *null = text == NULL;
    out->s = slice_cstr(text != NULL ? text : "");
    return STATUS_OK;
}

FN(pg_function_is_visible)
{
    const struct named_desc *n = routine_of(call, args[0]);

    *null = n == NULL && function_by_oid((uint32_t)args[0].i) == NULL;
    out->b = n != NULL ? catalog_routine_is_visible(call->context->catalog, n)
                       : catalog_builtin_is_in(call->context->catalog, (uint32_t)args[0].i, NULL);
    return STATUS_OK;
}
