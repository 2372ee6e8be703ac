#include "sql/bind/bind_internal.h"

/* WITH: common table expressions, including recursive ones. */

static status check_name(struct scope *s, const PgQuery__WithClause *w, size_t at)
{
    const PgQuery__CommonTableExpr *c = w->ctes[at]->common_table_expr;

    TRY_RETURN(sql_maybe_yield(s->b->c));
    for (size_t i = 0; i < at; i++)
        if (strcmp(w->ctes[i]->common_table_expr->ctename, c->ctename) == 0)
            return binder_at(s->b, c->location,
                             status_new(ST_DUPLICATE_ALIAS,
                                        "WITH query name \"%s\" specified more than once",
                                        c->ctename));
    return STATUS_OK;
}

static status check_cte(struct scope *s, const PgQuery__CommonTableExpr *c)
{
    bool writes = c->ctequery->node_case != NODE(SELECT_STMT);

    if (c->ctequery->node_case == NODE(MERGE_STMT) && !dialect_has(s->b->c, SINCE_17_MERGE))
        return binder_unsupported(s->b, c->location, "MERGE not supported in WITH query");
    if (writes && s->parent != s->b->rule_scope)
        return binder_unsupported(
            s->b, c->location,
            "WITH clause containing a data-modifying statement must be at the top level");
    if (writes && s->b->leaves_views && s->b->rule_scope == NULL && s->b->variables == NULL)
        return binder_unsupported(s->b, -1,
                                  "views must not contain data-modifying statements in WITH");
    return STATUS_OK;
}

static status name_cte(struct scope *s, const PgQuery__CommonTableExpr *c, struct cte *out)
{
    struct table_ref *t;

    out->name = c->ctename;
    if (c->ctematerialized == PG_QUERY__CTEMATERIALIZE__CTEMaterializeAlways)
        out->materialize = CTE_MATERIALIZED;
    else if (c->ctematerialized == PG_QUERY__CTEMATERIALIZE__CTEMaterializeNever)
        out->materialize = CTE_NOT_MATERIALIZED;
    t = table_ref_of_query(s->b, out->query, c->ctename);
    if (c->n_aliascolnames > t->column_count)
        return binder_at(
            s->b, c->location,
            status_new(ST_INVALID_COLUMN_REFERENCE,
                       "WITH query \"%s\" has %zu columns available but %zu columns specified",
                       c->ctename, t->column_count, c->n_aliascolnames));
    out->column_names = ARENA_ARRAY(s->b->a, const char *, c->n_aliascolnames + 1);
    out->column_name_count = c->n_aliascolnames;
    for (size_t i = 0; i < c->n_aliascolnames; i++)
        out->column_names[i] = node_string(c->aliascolnames[i]);
    return STATUS_OK;
}

static status bind_cte(struct scope *s, const PgQuery__CommonTableExpr *c, struct cte *out)
{
    if (c->search_clause != NULL || c->cycle_clause != NULL)
        return binder_at(s->b, c->location,
                         status_new(ST_SYNTAX_ERROR, "WITH query is not recursive"));
    TRY_RETURN(bind_query_node(s->b, s, c->ctequery, false, CLAUSE_OTHER, &out->query));
    TRY_RETURN(rule_finish_statement(s->b, c->ctequery, out->query));
    return name_cte(s, c, out);
}

/* ---- WITH RECURSIVE ---- */

/* One term of the UNION, with the WITH clause that applies to both. */
static status term_of_union(struct scope *s, const PgQuery__SelectStmt *n,
                            PgQuery__SelectStmt *term, PgQuery__SelectStmt **out)
{
    *out = term;
    if (n->with_clause == NULL)
        return STATUS_OK;
    if (term->with_clause != NULL)
        return binder_unsupported(s->b, term->with_clause->location,
                                  "WITH on both a recursive query and one of its terms is not "
                                  "supported");
    *out = ARENA_NEW(s->b->a, PgQuery__SelectStmt);
    **out = *term;
    (*out)->with_clause = n->with_clause;
    return STATUS_OK;
}

/* first UNION [ALL] recursive. The terms are bound in order, because in the second term the CTE's
 * name refers to the columns of the first. */
static status bind_recursive_cte(struct scope *s, const PgQuery__CommonTableExpr *c,
                                 struct cte *out)
{
    PgQuery__SelectStmt n = *c->ctequery->select_stmt;
    struct scope       *first = scope_new(s->b, s, QUERY_SELECT);
    status              st;

    TRY_RETURN(term_of_union(s, &n, n.larg, &n.larg));
    TRY_RETURN(term_of_union(s, &n, n.rarg, &n.rarg));
    TRY_RETURN(bind_select(first, n.larg));
    out->query = first->q;
    TRY_RETURN(name_cte(s, c, out));
    TRY_RETURN(search_cycle_begin(s, c, out));
    s->q->cte_count++;
    s->recursing_cte = ++s->visible_ctes;
    st = bind_recursive_term(s, &n, out);
    s->recursing_cte = 0;
    s->visible_ctes--;
    s->q->cte_count--;
    out->ref_count = 0; /* its own reference does not count */
    return st;
}

status bind_with(struct scope *s, const PgQuery__WithClause *w)
{
    int  *order;
    bool *recursive;

    if (w == NULL)
        return STATUS_OK;
    s->q->with_recursive = w->recursive;
    for (size_t i = 0; i < w->n_ctes; i++)
        TRY_RETURN(check_name(s, w, i));
    order = ARENA_ARRAY(s->b->a, int, w->n_ctes);
    recursive = ARENA_ARRAY(s->b->a, bool, w->n_ctes);
    for (size_t i = 0; i < w->n_ctes; i++)
        order[i] = (int)i;
    if (w->recursive)
        TRY_RETURN(order_recursive_with(s, w, order, recursive));
    else
        s->with = w;
    s->q->ctes = ARENA_ARRAY(s->b->a, struct cte, w->n_ctes);
    for (size_t i = 0; i < w->n_ctes; i++) {
        const PgQuery__CommonTableExpr *c = w->ctes[order[i]]->common_table_expr;

        TRY_RETURN(check_cte(s, c));
        TRY_RETURN(recursive[order[i]] ? bind_recursive_cte(s, c, &s->q->ctes[i])
                                       : bind_cte(s, c, &s->q->ctes[i]));
        s->q->cte_count++;
        s->visible_ctes++;
    }
    return STATUS_OK;
}
