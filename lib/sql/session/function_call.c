/* The protocol's FunctionCall message. It runs as a prepared SELECT of the function, so privileges,
 * retries, statistics and the audit log work as for any statement. */
#include "sql/catalog/named/operator.h"
#include "sql/session/session_internal.h"
#include "sql/types/text/keywords.h"

/* No client can send it, because it is not UTF-8. */
static const char NAME[] = "\xff";

static status find_function(struct sql_session *s, struct arena *a, uint32_t oid,
                            const struct function **out, uint32_t *schema)
{
    if (s->block == BLOCK_FAILED)
        return in_failed_transaction();
    *schema = OID_SCHEMA_PG_CATALOG;
    if (oid < OID_FIRST_USER && (*out = function_by_oid(oid)) != NULL)
        return STATUS_OK;
    interruptible_begin(s);
    status st = transaction_begin_statement(s);

    TRY_RETURN(interruptible_end(s, st_ok(st) ? catalog_view_validate(s->view) : st));
    const struct named_desc *n = catalog_peek_named(s->view, oid);

    *schema = n != NULL ? n->schema_oid : catalog_builtin_schema(s->view, oid);
    *out = *schema != 0 ? catalog_any_function(s->view, a, oid) : NULL;
    return *out != NULL
               ? STATUS_OK
               : status_new(ST_UNDEFINED_FUNCTION, "function with OID %u does not exist", oid);
}

static status prepare(struct sql_session *s, uint32_t oid, size_t arg_count)
{
    SCOPED(arena) struct arena *a = arena_new(s->heap, &s->account);
    SCOPED(buf) struct buf      text = {.heap = s->heap};
    const struct function      *f;
    uint32_t                    schema = 0;

    TRY_RETURN(find_function(s, a, oid, &f, &schema));
    if (f->kind != FUNCTION_SCALAR || f->returns_set)
        return status_new(ST_FEATURE_NOT_SUPPORTED,
                          "cannot call function \"%s\" via fastpath interface", f->name);
    if (f->arg_count != arg_count)
        return status_new(ST_PROTOCOL_VIOLATION,
                          "function call message contains %zu arguments but function requires %d",
                          arg_count, f->arg_count);
    buf_append_cstr(&text, "SELECT ");
    quote_identifier_in(DIALECT_17,
                        slice_cstr(schema == OID_SCHEMA_PG_CATALOG
                                       ? "pg_catalog"
                                       : catalog_peek_schema(s->view, schema)->name),
                        &text);
    buf_put_u8(&text, '.');
    quote_identifier_in(DIALECT_17, slice_cstr(f->name), &text);
    buf_put_u8(&text, '(');
    for (size_t i = 0; i < arg_count; i++)
        buf_printf(&text, "%s%s$%zu", i > 0 ? ", " : "",
                   f->variadic && i + 1 == arg_count ? "VARIADIC " : "", i + 1);
    buf_put_u8(&text, ')');
    return session_parse(s, NAME, slice_cstr(buf_cstr(&text)), f->arg_types, arg_count);
}

status session_call_function(struct sql_session *s, uint32_t oid, const struct bind_values *v)
{
    status st = prepare(s, oid, v->count);

    if (st_ok(st))
        st = session_bind(s, NAME, NAME, v);
    session_close_statement(s, NAME);
    if (st_ok(st))
        st = session_execute(s, NAME, 0, &(bool){false});
    session_close_portal(s, NAME);
    if (st_ok(st))
        return session_sync(s, false);
    session_note_error(s);
    return st;
}
