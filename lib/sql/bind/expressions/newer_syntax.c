/* The entry points for the nodes that only the grammar of PostgreSQL 17 has. */
#include "sql/bind/expressions/sql_json.h"

status bind_newer_expr(struct scope *s, const PgQuery__Node *n, struct expr **out)
{
    switch (n->node_case) {
    case NODE(JSON_FUNC_EXPR):
        return bind_json_query(s, n->json_func_expr, out);
    case NODE(JSON_VALUE_EXPR):
        return bind_json_value(s, n->json_value_expr, 0, out);
    case NODE(MERGE_SUPPORT_FUNC):
        return bind_merge_action(s, n->merge_support_func->location, out);
    default:
        return bind_json_constructor(s, n, out);
    }
}

status bind_newer_from_item(struct scope *s, const PgQuery__Node *n, struct from_node **out)
{
    return n->node_case == NODE(JSON_TABLE)
               ? bind_json_table(s, n->json_table, out)
               : binder_unsupported(s->b, -1, "this kind of FROM item is not supported");
}

const char *newer_expr_name(const PgQuery__Node *n)
{
    switch (n->node_case) {
    case NODE(JSON_FUNC_EXPR):
        return n->json_func_expr->op == PG_QUERY__JSON_EXPR_OP__JSON_EXISTS_OP  ? "json_exists"
               : n->json_func_expr->op == PG_QUERY__JSON_EXPR_OP__JSON_QUERY_OP ? "json_query"
                                                                                : "json_value";
    case NODE(JSON_OBJECT_CONSTRUCTOR):
        return "json_object";
    case NODE(JSON_ARRAY_CONSTRUCTOR):
    case NODE(JSON_ARRAY_QUERY_CONSTRUCTOR):
        return "json_array";
    case NODE(JSON_OBJECT_AGG):
        return "json_objectagg";
    case NODE(JSON_ARRAY_AGG):
        return "json_arrayagg";
    case NODE(JSON_PARSE_EXPR):
        return "json";
    case NODE(JSON_SCALAR_EXPR):
        return "json_scalar";
    case NODE(JSON_SERIALIZE_EXPR):
        return "json_serialize";
    case NODE(MERGE_SUPPORT_FUNC):
        return "merge_action";
    default:
        return NULL;
    }
}
