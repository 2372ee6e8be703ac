#include "sql/bind/expressions/indirection.h"
#include "sql/bind/routines/routine_internal.h"
#include "sql/bind/expressions/sql_json.h"
#include "sql/bind/expressions/xml.h"
#include "sql/types/container/record.h"

/* ---- target lists ---- */

/* Like PostgreSQL's FigureColname(). A cast supplies its type's name only if there is no better
 * one: *strength is 1 for that, and 2 for a real name. */
static const char *figure_name(const PgQuery__Node *n, int *strength);

static const char *name_of_names(PgQuery__Node *const *names, size_t count, int *strength)
{
    *strength = 2;
    return node_string(names[count - 1]);
}

static const char *name_of_cast(const PgQuery__Node *arg, const PgQuery__TypeName *type,
                                int *strength)
{
    const char *name = figure_name(arg, strength);

    if (*strength > 1 || type->n_names == 0)
        return name;
    *strength = 1;
    return node_string(type->names[type->n_names - 1]);
}

static const char *name_of_column(const PgQuery__ColumnRef *r, int *strength)
{
    const char *name = "?column?";

    for (size_t i = 0; i < r->n_fields; i++)
        if (r->fields[i]->node_case == NODE(STRING)) {
            name = node_string(r->fields[i]);
            *strength = 2;
        }
    return name;
}

static const char *name_of_indirection(const PgQuery__AIndirection *n, int *strength)
{
    for (size_t i = n->n_indirection; i > 0; i--)
        if (n->indirection[i - 1]->node_case == NODE(STRING)) {
            *strength = 2;
            return node_string(n->indirection[i - 1]);
        }
    return figure_name(n->arg, strength);
}

static const char *name_of_sub_link(const PgQuery__SubLink *n, int *strength)
{
    *strength = 2;
    switch (n->sub_link_type) {
    case PG_QUERY__SUB_LINK_TYPE__EXISTS_SUBLINK:
        return "exists";
    case PG_QUERY__SUB_LINK_TYPE__ARRAY_SUBLINK:
        return "array";
    case PG_QUERY__SUB_LINK_TYPE__EXPR_SUBLINK: {
        const PgQuery__SelectStmt *q = n->subselect->select_stmt;

        while (q->larg != NULL)
            q = q->larg;
        if (q->n_values_lists > 0)
            return "column1";
        if (q->n_target_list > 0) {
            const PgQuery__ResTarget *t = q->target_list[0]->res_target;

            return t->name[0] != '\0' ? t->name : target_name(t->val);
        }
        FALLTHROUGH;
    }
    default:
        *strength = 0;
        return "?column?";
    }
}

static const char *name_of_case(const PgQuery__CaseExpr *n, int *strength)
{
    const char *name = n->defresult != NULL ? figure_name(n->defresult, strength) : "case";

    if (*strength > 1)
        return name;
    *strength = 1;
    return "case";
}

static const char *name_of_value_function(const PgQuery__SQLValueFunction *n, int *strength)
{
    static const char *const names[] = {NULL,
                                        "current_date",
                                        "current_time",
                                        "current_time",
                                        "current_timestamp",
                                        "current_timestamp",
                                        "localtime",
                                        "localtime",
                                        "localtimestamp",
                                        "localtimestamp",
                                        "current_role",
                                        "current_user",
                                        "user",
                                        "session_user",
                                        "current_catalog",
                                        "current_schema"};

    *strength = 2;
    return names[n->op];
}

static const char *figure_name(const PgQuery__Node *n, int *strength)
{
    *strength = 0;
    if (n == NULL)
        return "?column?";
    switch (n->node_case) {
    case NODE(COLUMN_REF):
        return name_of_column(n->column_ref, strength);
    case NODE(A_INDIRECTION):
        return name_of_indirection(n->a_indirection, strength);
    case NODE(FUNC_CALL):
        return name_of_names(n->func_call->funcname, n->func_call->n_funcname, strength);
    case NODE(A_EXPR):
        if (n->a_expr->kind != PG_QUERY__A__EXPR__KIND__AEXPR_NULLIF)
            return "?column?";
        *strength = 2;
        return "nullif";
    case NODE(TYPE_CAST):
        return name_of_cast(n->type_cast->arg, n->type_cast->type_name, strength);
    case NODE(COLLATE_CLAUSE):
        return figure_name(n->collate_clause->arg, strength);
    case NODE(GROUPING_FUNC):
        *strength = 2;
        return "grouping";
    case NODE(SUB_LINK):
        return name_of_sub_link(n->sub_link, strength);
    case NODE(CASE_EXPR):
        return name_of_case(n->case_expr, strength);
    case NODE(A_ARRAY_EXPR):
        *strength = 2;
        return "array";
    case NODE(ROW_EXPR):
        *strength = 2;
        return "row";
    case NODE(COALESCE_EXPR):
        *strength = 2;
        return "coalesce";
    case NODE(MIN_MAX_EXPR):
        *strength = 2;
        return n->min_max_expr->op == PG_QUERY__MIN_MAX_OP__IS_GREATEST ? "greatest" : "least";
    case NODE(SQLVALUE_FUNCTION):
        return name_of_value_function(n->sqlvalue_function, strength);
    case NODE(XML_EXPR):
        *strength = xml_expr_name(n->xml_expr) != NULL ? 2 : 0;
        return *strength > 0 ? xml_expr_name(n->xml_expr) : "?column?";
    case NODE(XML_SERIALIZE):
        *strength = 2;
        return "xmlserialize";
    default:
        *strength = newer_expr_name(n) != NULL ? 2 : 0;
        return *strength > 0 ? newer_expr_name(n) : "?column?";
    }
}

const char *target_name(const PgQuery__Node *n)
{
    int strength;

    return figure_name(n, &strength);
}

struct target_list {
    struct target *targets;
    size_t         count, capacity;
};

static struct target *append_target(struct arena *a, struct target_list *l)
{
    ARENA_GROW(a, l->targets, l->count, l->capacity);
    return &l->targets[l->count++];
}

/* The origin of a plain column, for RowDescription. Follows subqueries, but not set operations. */
static void set_origin(const struct query *q, const struct expr *e, struct target *t)
{
    const struct table_ref *ref;

    if (e->kind != EXPR_COLUMN || e->column.levels_up != 0 || e->column.column <= 0)
        return;
    ref = q->tables[e->column.table];
    if (ref->kind == TABLE_REF_RELATION ||
        (ref->kind == TABLE_REF_SUBQUERY && ref->table != NULL)) {
        t->origin_table = ref->table->oid;
        t->origin_column = e->column.column;
    } else if (ref->kind == TABLE_REF_SUBQUERY && ref->query != NULL) {
        const struct target *inner = &ref->query->targets[e->column.column - 1];

        t->origin_table = inner->origin_table;
        t->origin_column = inner->origin_column;
    }
}

static void add_column(struct scope *s, const struct scope_item *item, size_t column, int levels,
                       const struct table_ref *t, int location, struct target_list *l)
{
    struct target *target;

    if (t->column_names[column] == NULL || column + t->unlisted_count >= t->column_count)
        return;
    target = append_target(s->b->a, l);
    *target = (struct target){.name = t->column_names[column]};
    target->expr = scope_item_column(s, item, (int)column + 1, levels, location);
    set_origin(s->q, target->expr, target);
}

static status expand_star(struct scope *s, int location, struct target_list *l)
{
    bool any = false;

    for (size_t i = 0; i < s->item_count; i++) {
        const struct table_ref *t = s->q->tables[s->items[i].table];

        if (!s->items[i].columns_visible || s->items[i].lateral_only)
            continue;
        any = true;
        for (size_t c = 0; c < t->column_count; c++)
            add_column(s, &s->items[i], c, 0, t, location, l);
    }
    if (any)
        return STATUS_OK;
    return binder_at(s->b, location,
                     status_new(ST_SYNTAX_ERROR, "SELECT * with no tables specified is not valid"));
}

/* r.* where r is a variable of a routine. */
static status expand_variable_star(struct scope *s, const PgQuery__ColumnRef *r, struct expr *row,
                                   struct target_list *l)
{
    const struct record_shape *shape;

    TRY_RETURN(expr_fields(s, row, &shape));
    if (shape == NULL)
        return status_new(ST_WRONG_OBJECT_TYPE, "record type has not been registered");
    for (size_t i = 0; i < shape->count; i++) {
        if (i > 0)
            TRY_RETURN(variable_by_name(s, r, &row));
        *append_target(s->b->a, l) =
            (struct target){.expr = field_at(s->b, row, shape, i), .name = shape->names[i]};
    }
    return STATUS_OK;
}

static status expand_table_star(struct scope *s, const PgQuery__ColumnRef *r, struct target_list *l)
{
    const char        *name = node_string(r->fields[r->n_fields - 2]);
    const char        *schema = r->n_fields > 2 ? node_string(r->fields[r->n_fields - 3]) : NULL;
    struct scope_item *item;
    struct scope      *at;
    struct table_ref  *t;
    struct expr       *row = NULL;
    int                levels;

    TRY_RETURN(scope_find_item(s, schema, name, r->location, &item, &at, &levels));
    if (s->b->variables != NULL && (item == NULL || s->b->variables->conflict == VARIABLE_WINS))
        TRY_RETURN(variable_by_name(s, r, &row));
    if (row != NULL)
        return expand_variable_star(s, r, row, l);
    if (item == NULL)
        return scope_missing_table(s, schema, name, r->location);
    t = at->q->tables[item->table];
    for (size_t c = 0; c < t->column_count; c++)
        add_column(s, item, c, levels, t, r->location, l);
    return STATUS_OK;
}

bool is_star(const PgQuery__Node *n)
{
    if (is_field_star(n))
        return true;
    return n != NULL && n->node_case == NODE(COLUMN_REF) &&
           n->column_ref->fields[n->column_ref->n_fields - 1]->node_case == NODE(A_STAR);
}

static status expand_field_star(struct scope *s, const PgQuery__Node *n, struct target_list *l)
{
    struct expr **fields;
    const char  **names;
    size_t        count;

    TRY_RETURN(bind_field_star(s, n, &fields, &names, &count));
    for (size_t i = 0; i < count; i++)
        *append_target(s->b->a, l) = (struct target){.expr = fields[i], .name = names[i]};
    return STATUS_OK;
}

static status bind_one_target(struct scope *s, const PgQuery__ResTarget *r, struct target_list *l)
{
    struct target *t;
    struct expr   *e;

    if (is_field_star(r->val))
        return expand_field_star(s, r->val, l);
    /* Release 0.1.0 stored the whole row of t in a view as t.*; it stored no other star. */
    if (is_star(r->val) && (s->b->view == NULL || r->val->column_ref->n_fields == 1)) {
        const PgQuery__ColumnRef *c = r->val->column_ref;

        return c->n_fields == 1 ? expand_star(s, c->location, l) : expand_table_star(s, c, l);
    }
    TRY_RETURN(bind_expr(s, r->val, &e));
    t = append_target(s->b->a, l);
    *t = (struct target){.expr = e, .name = r->name};
    if (t->name[0] == '\0') /* (SELECT * ...): only the bound query knows its column */
        t->name = newer_expr_name(r->val) == NULL && e->kind == EXPR_SUBQUERY &&
                          e->subquery.kind == SUBQUERY_SCALAR
                      ? e->subquery.query->targets[0].name
                      : target_name(r->val);
    set_origin(s->q, e, t);
    return STATUS_OK;
}

status bind_target_list(struct scope *s, PgQuery__Node *const *nodes, size_t count,
                        enum clause clause, struct target **out, size_t *out_count)
{
    struct target_list l = {0};
    enum clause        saved = s->clause;
    status             st = STATUS_OK;

    s->clause = clause;
    for (size_t i = 0; i < count && st_ok(st); i++)
        st = bind_one_target(s, nodes[i]->res_target, &l);
    s->clause = saved;
    TRY_RETURN(st);
    if (l.count > TARGETS_MAX)
        return status_new(ST_TOO_MANY_COLUMNS, "target lists can have at most %d entries",
                          TARGETS_MAX);
    *out = l.targets;
    *out_count = l.count;
    return STATUS_OK;
}

status bind_row_entries(struct scope *s, PgQuery__Node *const *nodes, size_t count,
                        struct expr ***out, size_t *out_count)
{
    struct target_list l = {0};
    bool               stars = false;

    for (size_t i = 0; i < count && !stars; i++)
        stars = is_star(nodes[i]);
    *out_count = count;
    if (!stars)
        return bind_exprs(s, nodes, count, out);
    for (size_t i = 0; i < count; i++) {
        if (is_field_star(nodes[i]))
            TRY_RETURN(expand_field_star(s, nodes[i], &l));
        else if (is_star(nodes[i]))
            TRY_RETURN(expand_table_star(s, nodes[i]->column_ref, &l));
        else
            TRY_RETURN(bind_expr(s, nodes[i], &append_target(s->b->a, &l)->expr));
    }
    *out = ARENA_ARRAY(s->b->a, struct expr *, l.count + 1);
    for (size_t i = 0; i < l.count; i++)
        (*out)[i] = l.targets[i].expr;
    *out_count = l.count;
    return STATUS_OK;
}

void resolve_unknown_targets(struct scope *s, struct target *targets, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        struct expr *e = targets[i].expr;

        /* Parsing a literal as text cannot fail, and a parameter without an inferred type becomes
         * text. */
        if (e->type == OID_UNKNOWN)
            st_clear(coerce_type(s->b, e, OID_TEXT, -1, CAST_IMPLICIT, true, e->location,
                                 &targets[i].expr));
    }
}

int query_add_target(struct scope *s, struct expr *e, const char *name, bool hidden)
{
    struct query      *q = s->q;
    struct target_list l = {.targets = q->targets,
                            .count = q->target_count,
                            .capacity = MAX(q->target_capacity, q->target_count)};
    struct target     *t = append_target(s->b->a, &l);

    *t = (struct target){.expr = e, .name = name, .hidden = hidden};
    set_origin(q, e, t);
    q->targets = l.targets;
    q->target_count = l.count;
    q->target_capacity = l.capacity;
    return (int)q->target_count - 1;
}

/* ---- SELECT ---- */

status bind_where(struct scope *s, const PgQuery__Node *n, enum clause clause, struct expr **out)
{
    struct expr *e;

    *out = NULL;
    if (n == NULL)
        return STATUS_OK;
    TRY_RETURN(bind_expr_in(s, n, clause, &e));
    return coerce_to_boolean(s->b, e, clause_name(clause), out);
}

/* One iteration of a recursive query sees only part of its rows. */
static status check_aggregates_in_recursion(struct scope *s)
{
    const struct query *q = s->q;
    struct expr        *found = NULL;

    for (size_t i = 0; i < q->target_count && found == NULL; i++)
        found = expr_find(q->targets[i].expr, EXPR_AGGREGATE);
    for (size_t i = 0; i < q->table_count; i++)
        if (q->tables[i]->reads_itself)
            return binder_at(s->b, found != NULL ? found->location : -1,
                             status_new(ST_INVALID_RECURSION,
                                        "aggregate functions are not allowed in a recursive "
                                        "query's recursive term"));
    return STATUS_OK;
}

static status check_supported(struct scope *s, const PgQuery__SelectStmt *n)
{
    if (n->into_clause != NULL) /* as a top-level statement it creates a table */
        return binder_at(s->b, n->into_clause->rel->location,
                         status_new(ST_SYNTAX_ERROR, "SELECT ... INTO is not allowed here"));
    return STATUS_OK;
}

static status bind_plain_select(struct scope *s, const PgQuery__SelectStmt *n)
{
    struct query *q = s->q;

    s->select = n;
    TRY_RETURN(bind_with(s, n->with_clause));
    TRY_RETURN(bind_from(s, n->from_clause, n->n_from_clause));
    TRY_RETURN(bind_target_list(s, n->target_list, n->n_target_list, CLAUSE_TARGET, &q->targets,
                                &q->target_count));
    TRY_RETURN(bind_where(s, n->where_clause, CLAUSE_WHERE, &q->where));
    TRY_RETURN(bind_where(s, n->having_clause, CLAUSE_HAVING, &q->having));
    TRY_RETURN(bind_sort_clause(s, n->sort_clause, n->n_sort_clause));
    TRY_RETURN(bind_group_clause(s, n));
    TRY_RETURN(bind_distinct(s, n));
    TRY_RETURN(bind_limit(s, n));
    TRY_RETURN(bind_window_clause(s));
    if (!s->keep_unknown)
        resolve_unknown_targets(s, q->targets, q->target_count);
    if (q->has_aggregates)
        TRY_RETURN(check_aggregates_in_recursion(s));
    if (q->has_aggregates || q->has_group || q->having != NULL)
        TRY_RETURN(check_grouping(s));
    TRY_RETURN(check_collations(s));
    return bind_locking(s, n->locking_clause, n->n_locking_clause);
}

status bind_select(struct scope *s, const PgQuery__SelectStmt *n)
{
    TRY_RETURN(check_supported(s, n));
    if (n->n_values_lists > 0)
        return bind_values(s, n);
    if (n->op == PG_QUERY__SET_OPERATION__SETOP_NONE)
        return bind_plain_select(s, n);
    return bind_set_operation(s, n);
}
