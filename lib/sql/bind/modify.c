#include "sql/bind/default.h"
#include "sql/catalog/partition.h"
#include "sql/bind/expressions/indirection.h"
#include "sql/bind/walk.h"
#include "sql/sequence/sequence.h"

/* UPDATE, DELETE, RETURNING, and what INSERT shares with them. */

/* ---- assigning to a column ---- */

status bind_column_default(struct scope *s, const struct table_desc *t,
                           const struct column_desc *column, struct expr **out)
{
    struct binder *b = s->b;

    column = partition_identity(b->c->catalog, t, column);
    if (column->identity != IDENTITY_NONE) {
        struct expr **args = ARENA_ARRAY(b->a, struct expr *, 1), *e;

        args[0] = expr_const(b->a, OID_REGCLASS, (datum){.i = column->sequence_oid}, -1);
        TRY_RETURN(bind_call(s, "nextval", args, 1, -1, &e));
        e->call.fn = sequence_identity_function(b->a, e->call.fn);
        return bind_coerce_assignment(b->c, b->a, e, column->type, column->typmod, column->name,
                                      out);
    }
    if (column->default_text != NULL && !column->generated_stored)
        return status_wrap(bind_expression_text(b->c, b->a, column->default_text, NULL,
                                                column->type, column->typmod, out),
                           "default of column \"%s\" of table \"%s\"", column->name, t->name);
    return bind_type_default(b, column->type, column->typmod, out);
}

status bind_omitted_value(struct sql_context *c, struct arena *a, const struct table_desc *t,
                          const struct column_desc *column, struct expr **out)
{
    struct binder b = {.c = c, .a = a};

    return bind_column_default(scope_new(&b, NULL, QUERY_SELECT), t, column, out);
}

static status bind_view_default(struct scope *s, const struct column_desc *column, const char *text,
                                struct expr **out)
{
    return bind_expression_text(s->b->c, s->b->a, text, NULL, column->type, column->typmod, out);
}

char target_identity(const struct scope *s, const struct column_desc *column)
{
    return partition_identity(s->b->c->catalog, s->target_desc, column)->identity;
}

status bind_target_default(struct scope *s, const struct column_desc *column, struct expr **out)
{
    const char *text = view_chain_default(s, s->step_count, column->number);

    return text != NULL ? bind_view_default(s, column, text, out)
                        : bind_column_default(s, s->target_desc, column, out);
}

status check_assignable(struct scope *s, const struct column_desc *column, const struct expr *value,
                        bool is_default, const char *verb, bool override_system, int location)
{
    status st = STATUS_OK;

    (void)value;
    if (is_default || (!column->generated_stored && target_identity(s, column) != IDENTITY_ALWAYS))
        return STATUS_OK;
    if (column->generated_stored)
        st = status_detail(
            strcmp(verb, "INSERT") == 0
                ? status_new(ST_GENERATED_ALWAYS,
                             "cannot insert a non-DEFAULT value into column \"%s\"", column->name)
                : status_new(ST_GENERATED_ALWAYS, "column \"%s\" can only be updated to DEFAULT",
                             column->name),
            "Column \"%s\" is a generated column.", column->name);
    else if (strcmp(verb, "INSERT") != 0)
        st = status_detail(status_new(ST_GENERATED_ALWAYS,
                                      "column \"%s\" can only be updated to DEFAULT", column->name),
                           "Column \"%s\" is an identity column defined as GENERATED ALWAYS.",
                           column->name);
    else if (!override_system)
        st = status_hint(
            status_detail(
                status_new(ST_GENERATED_ALWAYS,
                           "cannot insert a non-DEFAULT value into column \"%s\"", column->name),
                "Column \"%s\" is an identity column defined as GENERATED ALWAYS.", column->name),
            "Use OVERRIDING SYSTEM VALUE to override.");
    (void)s;
    (void)location; /* PostgreSQL raises these in its rewriter, which knows no positions */
    return st;
}

status bind_assigned_value(struct scope *s, const struct column_desc *column, struct expr *e,
                           struct expr **out)
{
    TRY_RETURN(
        coerce_to_target(s->b, e, column->type, column->typmod, CAST_ASSIGNMENT, true, -1, out));
    if (*out != NULL)
        return STATUS_OK;
    return binder_at(
        s->b, e->location,
        status_hint(status_new(ST_DATATYPE_MISMATCH,
                               "column \"%s\" is of type %s but expression is of type %s",
                               column->name, type_text(s->b, column->type),
                               type_text(s->b, e->type)),
                    "You will need to rewrite or cast the expression."));
}

/* ---- SET ---- */

struct set_list {
    struct assignment *sets;
    bool              *is_part; /* per assignment: to a[1] or a.f, so others may follow */
    size_t             count;
};

static bool has_star(const PgQuery__RowExpr *row)
{
    for (size_t i = 0; i < row->n_args; i++)
        if (is_star(row->args[i]))
            return true;
    return false;
}

static status row_value(struct scope *s, const PgQuery__MultiAssignRef *m, struct expr **out)
{
    const PgQuery__RowExpr *row = m->source->row_expr;
    struct expr           **entries;
    size_t                  count = row->n_args;

    if (has_star(row))
        TRY_RETURN(bind_row_entries(s, row->args, row->n_args, &entries, &count));
    if (count != (size_t)m->ncolumns)
        return binder_at(
            s->b, node_location(m->source),
            status_new(ST_SYNTAX_ERROR, "number of columns does not match number of values"));
    if (!has_star(row))
        return bind_expr(s, row->args[m->colno - 1], out);
    *out = entries[m->colno - 1];
    return STATUS_OK;
}

/* The value of one column of (a, b) = ...: of a row, or of a subquery. */
static status multi_value(struct scope *s, const PgQuery__MultiAssignRef *m, struct expr **out)
{
    size_t               columns;
    const PgQuery__Node *source = m->source;

    if (source->node_case == NODE(ROW_EXPR))
        return row_value(s, m, out);
    if (source->node_case != NODE(SUB_LINK) ||
        source->sub_link->sub_link_type != PG_QUERY__SUB_LINK_TYPE__EXPR_SUBLINK)
        return binder_at(s->b, node_location(source),
                         status_new(ST_FEATURE_NOT_SUPPORTED,
                                    "source for a multiple-column UPDATE item must be a sub-SELECT "
                                    "or ROW() expression"));
    TRY_RETURN(
        bind_subquery_column(s, source->sub_link->subselect, (size_t)m->colno - 1, &columns, out));
    if (columns != (size_t)m->ncolumns)
        return binder_at(
            s->b, source->sub_link->location,
            status_new(ST_SYNTAX_ERROR, "number of columns does not match number of values"));
    /* The parse tree has a copy of the subquery for each column, all with the same location. */
    (*out)->subquery.set_list = (const char *)s->b->text.data + source->sub_link->location;
    (*out)->subquery.set_column = (size_t)m->colno - 1;
    (*out)->subquery.query->is_conversion = true; /* it is printed once, with all its columns */
    return STATUS_OK;
}

/* *is_default: DEFAULT was written, as a value of its own or in a row. */
static const PgQuery__Node *single_value(const PgQuery__Node *val)
{
    if (val->node_case == NODE(MULTI_ASSIGN_REF) &&
        val->multi_assign_ref->source->node_case == NODE(ROW_EXPR) &&
        !has_star(val->multi_assign_ref->source->row_expr) &&
        val->multi_assign_ref->source->row_expr->n_args == (size_t)val->multi_assign_ref->ncolumns)
        return val->multi_assign_ref->source->row_expr->args[val->multi_assign_ref->colno - 1];
    return val;
}

static status bind_written_value(struct scope *s, const PgQuery__Node *single, struct expr **out)
{
    return single->node_case == NODE(MULTI_ASSIGN_REF)
               ? multi_value(s, single->multi_assign_ref, out)
               : bind_expr(s, single, out);
}

static status bind_set_value(struct scope *s, const struct column_desc *column,
                             const PgQuery__Node *val, struct expr **out)
{
    const PgQuery__Node *single = single_value(val);
    bool                 is_default = single->node_case == NODE(SET_TO_DEFAULT);
    struct expr         *e;

    /* Only INSERT falls back on the defaults of the relations below the named view. */
    const char *text =
        is_default && s->step_count > 0 ? view_chain_default(s, 1, column->number) : NULL;

    TRY_RETURN(check_assignable(s, column, NULL, is_default && text == NULL, "UPDATE", false,
                                node_location(single)));
    if (text != NULL)
        return bind_view_default(s, column, text, out);
    if (is_default && s->step_count > 0 && target_identity(s, column) != IDENTITY_ALWAYS)
        return bind_type_default(s->b, column->type, column->typmod, out);
    if (is_default)
        return bind_column_default(s, s->target_desc, column, out);
    TRY_RETURN(bind_written_value(s, single, &e));
    return bind_assigned_value(s, column, e, out);
}

/* *value is the column's value so far. Replace the part in it. */
static status bind_set_part(struct scope *s, const struct column_desc *column,
                            const PgQuery__ResTarget *r, struct expr **value)
{
    const PgQuery__Node *single = single_value(r->val);
    struct expr         *e = NULL;

    TRY_RETURN(check_assignable(s, column, NULL, false, "UPDATE", false, r->location));
    if (single->node_case != NODE(SET_TO_DEFAULT))
        TRY_RETURN(bind_written_value(s, single, &e));
    return bind_assigned_part(s, column, r, *value, e, value);
}

static status bind_set_item(struct scope *s, const PgQuery__ResTarget *r, struct set_list *l)
{
    const struct table_desc  *table = s->q->tables[s->named_table]->table;
    const struct column_desc *named = table_column_by_name(table, r->name), *column = named;
    size_t                    at = 0;

    if (named == NULL)
        return binder_at(s->b, r->location,
                         status_new(ST_UNDEFINED_COLUMN,
                                    "column " QUOTED_NAME_FMT " of relation " QUOTED_NAME_FMT
                                    " does not exist",
                                    r->name, table->name));
    TRY_RETURN(target_column(s, &column, ACL_UPDATE));
    while (at < l->count && l->sets[at].column != column->number)
        at++;
    if (at < l->count && !(l->is_part[at] && r->n_indirection > 0))
        return status_new(ST_SYNTAX_ERROR, "multiple assignments to same column \"%s\"",
                          column->name);
    l->sets[at].column = column->number;
    l->is_part[at] = r->n_indirection > 0;
    if (l->is_part[at] && at == l->count) {
        l->sets[at].value = scope_item_column(s, &(struct scope_item){.table = s->named_table},
                                              named->number, 0, r->location);
        l->sets[at].value->is_implied = true;
    }
    TRY_RETURN(l->is_part[at] ? bind_set_part(s, column, r, &l->sets[at].value)
                              : bind_set_value(s, column, r->val, &l->sets[at].value));
    /* A generated column set to DEFAULT is computed with the others. */
    l->count += at == l->count && !column->generated_stored;
    return STATUS_OK;
}

static enum walk_step stop_at_correlated_list(struct expr **e, int depth, UNUSED void *ctx)
{
    if (depth > 0)
        return expr_levels_up(*e) == depth ? WALK_STOP : WALK_INTO;
    return (*e)->kind == EXPR_SUBQUERY && (*e)->subquery.set_list == NULL ? WALK_PAST : WALK_INTO;
}

/* PostgreSQL first runs each correlated (a, b) = (SELECT ...), and the rest in the order of the
 * columns. */
static void sort_for_evaluation(struct set_list *l)
{
    for (size_t i = 0, early_count = 0; i < l->count; i++) {
        struct assignment set = l->sets[i];
        bool              is_early =
            !walk_expr(&set.value, 0, &(struct walker){.expr = stop_at_correlated_list});
        size_t at = i;

        for (; at > early_count && (is_early || l->sets[at - 1].column > set.column); at--)
            l->sets[at] = l->sets[at - 1];
        l->sets[at] = set;
        early_count += is_early;
    }
}

status bind_set_list(struct scope *s, PgQuery__Node *const *nodes, size_t count,
                     struct assignment **out, size_t *out_count)
{
    struct set_list l = {.sets = ARENA_ARRAY(s->b->a, struct assignment, count + 1),
                         .is_part = ARENA_ARRAY(s->b->a, bool, count + 1)};
    enum clause     saved = s->clause;
    status          st = STATUS_OK;

    s->clause = CLAUSE_UPDATE;
    for (size_t i = 0; i < count && st_ok(st); i++)
        st = bind_set_item(s, nodes[i]->res_target, &l);
    s->clause = saved;
    if (st_ok(st))
        sort_for_evaluation(&l);
    *out = l.sets;
    *out_count = l.count;
    return st;
}

/* ---- the statements ---- */

void query_add_row_check(struct query *q, const struct row_check *check)
{
    ARENA_GROW(q->arena, q->row_checks, q->row_check_count, q->row_check_capacity);
    q->row_checks[q->row_check_count++] = *check;
}

status bind_returning(struct scope *s, PgQuery__Node *const *nodes, size_t count)
{
    if (count == 0)
        return STATUS_OK;
    TRY_RETURN(bind_target_list(s, nodes, count, CLAUSE_RETURNING, &s->q->returning,
                                &s->q->returning_count));
    if (s->q->returning_count == 0)
        return status_new(ST_SYNTAX_ERROR, "RETURNING must have at least one column");
    resolve_unknown_targets(s, s->q->returning, s->q->returning_count);
    return check_collations(s);
}

status bind_update(struct scope *s, const PgQuery__UpdateStmt *n)
{
    struct query *q = s->q;

    TRY_RETURN(bind_with(s, n->with_clause));
    TRY_RETURN(bind_target_relation(s, n->relation));
    TRY_RETURN(scope_add_item(s, s->named_table));
    /* FROM items cannot reference the target. PostgreSQL adds it to the namespace, but rejects
     * LATERAL references to it. */
    s->items[0].lateral_only = true;
    s->items[0].lateral_ok = false;
    TRY_RETURN(bind_from(s, n->from_clause, n->n_from_clause));
    TRY_RETURN(bind_where(s, n->where_clause, CLAUSE_WHERE, &q->where));
    TRY_RETURN(bind_returning(s, n->returning_list, n->n_returning_list));
    TRY_RETURN(
        bind_set_list(s, n->target_list, n->n_target_list, &q->assignments, &q->assignment_count));
    return view_chain_leave(s);
}

status bind_delete(struct scope *s, const PgQuery__DeleteStmt *n)
{
    struct query *q = s->q;

    TRY_RETURN(bind_with(s, n->with_clause));
    TRY_RETURN(bind_target_relation(s, n->relation));
    TRY_RETURN(scope_add_item(s, s->named_table));
    s->items[0].lateral_only = true;
    s->items[0].lateral_ok = false;
    TRY_RETURN(bind_from(s, n->using_clause, n->n_using_clause));
    TRY_RETURN(bind_where(s, n->where_clause, CLAUSE_WHERE, &q->where));
    TRY_RETURN(bind_returning(s, n->returning_list, n->n_returning_list));
    return view_chain_leave(s);
}
