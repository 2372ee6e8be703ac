#include "sql/parse/stray_params.h"

#include "sql/parse/parse.h"

static const PgQuery__ParamRef *find(const PgQuery__Node *n);

static const PgQuery__ParamRef *find_among(PgQuery__Node *const *nodes, size_t count)
{
    const PgQuery__ParamRef *found = NULL;

    for (size_t i = 0; i < count && found == NULL; i++)
        found = find(nodes[i]);
    return found;
}

static const PgQuery__ParamRef *find_in_set(const PgQuery__VariableSetStmt *set)
{
    return find_among(set->args, set->n_args);
}

/* It enters no expression, so the recursion is shallow. */
static const PgQuery__ParamRef *find(const PgQuery__Node *n)
{
    switch (n != NULL ? n->node_case : PG_QUERY__NODE__NODE__NOT_SET) {
    case PG_QUERY__NODE__NODE_PARAM_REF:
        return n->param_ref;
    case PG_QUERY__NODE__NODE_TYPE_CAST: /* SET TIME ZONE INTERVAL */
        return find(n->type_cast->arg);
    case PG_QUERY__NODE__NODE_DEF_ELEM:
        return find(n->def_elem->arg);
    case PG_QUERY__NODE__NODE_VARIABLE_SET_STMT:
        return find_in_set(n->variable_set_stmt);
    case PG_QUERY__NODE__NODE_ALTER_ROLE_SET_STMT:
        return find_in_set(n->alter_role_set_stmt->setstmt);
    case PG_QUERY__NODE__NODE_ALTER_DATABASE_SET_STMT:
        return find_in_set(n->alter_database_set_stmt->setstmt);
    case PG_QUERY__NODE__NODE_ALTER_SYSTEM_STMT:
        return find_in_set(n->alter_system_stmt->setstmt);
    case PG_QUERY__NODE__NODE_CREATE_ROLE_STMT:
        return find_among(n->create_role_stmt->options, n->create_role_stmt->n_options);
    case PG_QUERY__NODE__NODE_ALTER_ROLE_STMT:
        return find_among(n->alter_role_stmt->options, n->alter_role_stmt->n_options);
    case PG_QUERY__NODE__NODE_CREATE_FUNCTION_STMT:
        return find_among(n->create_function_stmt->options, n->create_function_stmt->n_options);
    case PG_QUERY__NODE__NODE_ALTER_FUNCTION_STMT:
        return find_among(n->alter_function_stmt->actions, n->alter_function_stmt->n_actions);
    default:
        return NULL;
    }
}

status stray_params_refuse(const PgQuery__ParseResult *tree, slice text)
{
    for (size_t i = 0; i < tree->n_stmts; i++) {
        const PgQuery__ParamRef *p = find(tree->stmts[i]->stmt);

        if (p != NULL)
            return status_at(
                status_new(ST_SYNTAX_ERROR, "syntax error at or near \"$%d\"", p->number),
                parse_position(text, p->location));
    }
    return STATUS_OK;
}
