/* TABLESAMPLE method (argument) REPEATABLE (seed). */
#include "sql/func/sample.h"

#include "sql/bind/bind_internal.h"
#include "sql/catalog/named/named.h"

static status bind_argument(struct scope *s, const PgQuery__Node *n, uint32_t type,
                            const char *construct, struct expr *call)
{
    struct expr *e;

    TRY_RETURN(bind_expr_in(s, n, CLAUSE_FROM_FUNCTION, &e));
    if (expr_contains(e, EXPR_SET_CALL))
        return binder_unsupported(s->b, e->location,
                                  "set-returning functions must appear at top level of FROM");
    if (expr_has_columns(e, 0))
        return binder_at(s->b, e->location,
                         status_new(ST_UNDEFINED_COLUMN,
                                    "argument of %s must not contain variables", construct));
    return coerce_to_specific(s->b, e, type, construct, &call->call.args[call->call.arg_count++]);
}

static status find_method(struct scope *s, const PgQuery__RangeTableSample *n,
                          const struct function **out)
{
    const char *name = names_join(s->b->a, n->method, n->n_method);
    const char *method = node_string(n->method[n->n_method - 1]);
    const char *schema = n->n_method > 1 ? node_string(n->method[n->n_method - 2]) : NULL;
    const struct function *by_count = function_by_oid(FN_SYSTEM_ROWS);

    *out = schema == NULL || strcmp(schema, "pg_catalog") == 0 ? sample_method(method) : NULL;
    if (strcmp(method, by_count->name) == 0 &&
        catalog_builtin_is_in(s->b->c->catalog, by_count->oid, schema))
        *out = by_count;
    if (*out == NULL)
        return status_new(ST_UNDEFINED_OBJECT, "tablesample method %s does not exist", name);
    if (n->n_args != 1)
        return status_new(ST_INVALID_SAMPLE_ARGUMENT,
                          "tablesample method %s requires 1 argument, not %zu", name, n->n_args);
    if (*out == by_count && n->repeatable != NULL)
        return status_new(ST_FEATURE_NOT_SUPPORTED,
                          "tablesample method %s does not support REPEATABLE", name);
    return STATUS_OK;
}

status bind_table_sample(struct scope *s, const PgQuery__RangeTableSample *n,
                         struct from_node **out)
{
    struct expr      *call = expr_new(s->b->a, EXPR_CALL, OID_BOOL, -1, n->location);
    struct table_ref *t;

    TRY_RETURN(bind_from_item(s, n->relation, out));
    t = s->q->tables[(*out)->table];
    if (t->kind != TABLE_REF_RELATION || t->table->virtual_table != NULL ||
        t->table->kind == RELATION_VIEW || t->table->kind == RELATION_SEQUENCE)
        return binder_unsupported(
            s->b, n->relation->range_var->location,
            "TABLESAMPLE clause can only be applied to tables and materialized views");
    TRY_RETURN(binder_at(s->b, n->location, find_method(s, n, &call->call.fn)));
    call->call.args = ARENA_ARRAY(s->b->a, struct expr *, 2);
    TRY_RETURN(bind_argument(s, n->args[0],
                             call->call.fn->oid == FN_SYSTEM_ROWS ? OID_INT8 : OID_FLOAT4,
                             "TABLESAMPLE", call));
    if (n->repeatable != NULL)
        TRY_RETURN(bind_argument(s, n->repeatable, OID_FLOAT8, "REPEATABLE", call));
    t->function = call;
    return STATUS_OK;
}
