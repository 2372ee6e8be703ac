/* Binds a rule's condition and actions. rule_apply.c applies them. */
#include "sql/bind/rewrite/rule.h"

#include "sql/bind/bind_internal.h"

static status refuse_definition(const char *message)
{
    return status_new(ST_INVALID_OBJECT_DEFINITION, "%s", message);
}

/* ---- actions in the parse tree ---- */

static PgQuery__Node *column_of_row(struct arena *a, const PgQuery__Node *star, const char *name)
{
    PgQuery__Node      *n = ARENA_ARRAY(a, PgQuery__Node, 2), *field = &n[1];
    PgQuery__ColumnRef *ref = ARENA_NEW(a, PgQuery__ColumnRef);

    *n = *star;
    *ref = *star->column_ref;
    *field = *ref->fields[0];
    field->string = ARENA_NEW(a, PgQuery__String);
    *field->string = *ref->fields[0]->string;
    field->string->sval = arena_strdup(a, name);
    ref->fields = ARENA_ARRAY(a, PgQuery__Node *, 2);
    ref->fields[0] = star->column_ref->fields[0];
    ref->fields[1] = field;
    n->column_ref = ref;
    return n;
}

static bool is_row_star(const PgQuery__Node *n)
{
    return n->node_case == NODE(COLUMN_REF) && is_star(n) && n->column_ref->n_fields == 2 &&
           (strcmp(node_string(n->column_ref->fields[0]), "old") == 0 ||
            strcmp(node_string(n->column_ref->fields[0]), "new") == 0);
}

/* VALUES (new.*) is VALUES (new.a, new.b). */
static PgQuery__Node *row_without_stars(struct arena *a, const PgQuery__Node *row,
                                        const struct table_ref *t)
{
    PgQuery__Node *n = ARENA_NEW(a, PgQuery__Node);
    PgQuery__List *list = ARENA_NEW(a, PgQuery__List);
    size_t         capacity = 0;

    *n = *row;
    *list = (PgQuery__List){.base = row->list->base};
    n->list = list;
    for (size_t i = 0; i < row->list->n_items; i++) {
        PgQuery__Node *item = row->list->items[i];
        bool           expands = is_row_star(item) && list->n_items <= TARGETS_MAX;

        for (size_t k = 0; k < (expands ? t->column_count : 1); k++) {
            if (expands && t->column_names[k] == NULL)
                continue;
            ARENA_GROW(a, list->items, list->n_items, capacity);
            list->items[list->n_items++] =
                expands ? column_of_row(a, item, t->column_names[k]) : item;
        }
    }
    return n;
}

/* The tree may belong to a prepared statement, so the changed parts are copied. */
static const PgQuery__Node *action_without_stars(struct scope *s, const PgQuery__Node *action)
{
    struct arena        *a = s->b->a;
    PgQuery__Node       *n;
    PgQuery__SelectStmt *values;

    if (action->node_case != NODE(INSERT_STMT) || action->insert_stmt->select_stmt == NULL)
        return action;
    n = ARENA_ARRAY(a, PgQuery__Node, 2);
    n[0] = *action;
    n[1] = *action->insert_stmt->select_stmt;
    n[0].insert_stmt = ARENA_NEW(a, PgQuery__InsertStmt);
    *n[0].insert_stmt = *action->insert_stmt;
    n[0].insert_stmt->select_stmt = &n[1];
    values = ARENA_NEW(a, PgQuery__SelectStmt);
    *values = *n[1].select_stmt;
    values->values_lists = ARENA_ARRAY(a, PgQuery__Node *, values->n_values_lists);
    for (size_t i = 0; i < values->n_values_lists; i++)
        values->values_lists[i] =
            row_without_stars(a, n[1].select_stmt->values_lists[i], s->q->tables[RULE_NEW]);
    n[1].select_stmt = values;
    return n;
}

/* ---- actions as they were written: without the defaults that the binder has filled in ---- */

static int16_t column_named(const struct table_desc *t, const char *name)
{
    size_t at = 0;

    while (t->columns[at].dropped || strcmp(t->columns[at].name, name) != 0)
        at++; /* the binder has found it */
    return t->columns[at].number;
}

static bool is_default(const PgQuery__Node *n)
{
    if (n != NULL && n->node_case == NODE(MULTI_ASSIGN_REF)) {
        const PgQuery__MultiAssignRef *m = n->multi_assign_ref;

        if (m->source->node_case == NODE(ROW_EXPR) &&
            m->source->row_expr->n_args == (size_t)m->ncolumns)
            n = m->source->row_expr->args[m->colno - 1];
    }
    return n != NULL && n->node_case == NODE(SET_TO_DEFAULT);
}

static struct assignment as_assigned(struct arena *a, const struct assignment *bound, size_t count,
                                     int16_t column, const PgQuery__Node *written)
{
    for (size_t i = 0; i < count && !is_default(written); i++)
        if (bound[i].column == column)
            return bound[i];
    return (struct assignment){column, expr_new(a, EXPR_DEFAULT, OID_UNKNOWN, -1, -1)};
}

static status refuse_parts(struct binder *b, PgQuery__Node *const *targets, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (targets[i]->res_target->n_indirection > 0)
            return binder_unsupported(b, targets[i]->res_target->location,
                                      "a rule cannot assign to a part of a column");
    return STATUS_OK;
}

static status sets_as_written(struct binder *b, const struct table_desc *t,
                              PgQuery__Node *const *nodes, size_t count, struct assignment **sets,
                              size_t *set_count)
{
    struct assignment *written = ARENA_ARRAY(b->a, struct assignment, count + 1);

    for (size_t i = 0; i < count; i++)
        written[i] =
            as_assigned(b->a, *sets, *set_count, column_named(t, nodes[i]->res_target->name),
                        nodes[i]->res_target->val);
    *sets = written;
    *set_count = count;
    return refuse_parts(b, nodes, count);
}

static void values_as_written(struct arena *a, const PgQuery__SelectStmt *n, struct table_ref *t)
{
    for (size_t row = 0; t->kind == TABLE_REF_VALUES && row < n->n_values_lists; row++)
        for (size_t i = 0; i < t->column_count; i++)
            if (is_default(n->values_lists[row]->list->items[i]))
                t->values[row][i] = expr_new(a, EXPR_DEFAULT, t->column_types[i], -1, -1);
}

static status insert_as_written(struct binder *b, const PgQuery__InsertStmt *n, struct query *q)
{
    const struct table_ref    *t = q->tables[q->target_table];
    const PgQuery__SelectStmt *rows = n->select_stmt != NULL ? n->select_stmt->select_stmt : NULL;
    struct assignment         *written = ARENA_ARRAY(b->a, struct assignment, t->column_count + 1);
    size_t                     count = 0;

    TRY_RETURN(refuse_parts(b, n->cols, n->n_cols));
    for (size_t i = 1; rows != NULL && t->column_privileges != NULL && i <= t->column_count; i++) {
        if ((t->column_privileges[i] & ACL_INSERT) == 0)
            continue;
        written[count] = as_assigned(
            b->a, q->assignments, q->assignment_count,
            n->n_cols > 0 ? column_named(t->table, n->cols[count]->res_target->name) : (int16_t)i,
            q->source == NULL ? rows->values_lists[0]->list->items[count] : NULL);
        count++;
    }
    q->assignments = written;
    q->assignment_count = count;
    if (rows != NULL && q->source != NULL && q->source->table_count == 1)
        values_as_written(b->a, rows, q->source->tables[0]);
    if (n->override != PG_QUERY__OVERRIDING_KIND__OVERRIDING_NOT_SET)
        q->overriding =
            n->override == PG_QUERY__OVERRIDING_KIND__OVERRIDING_USER_VALUE ? "USER" : "SYSTEM";
    if (q->on_conflict == NULL)
        return STATUS_OK;
    q->on_conflict->names_constraint =
        n->on_conflict_clause->infer != NULL && n->on_conflict_clause->infer->conname[0] != '\0';
    return sets_as_written(b, t->table, n->on_conflict_clause->target_list,
                           n->on_conflict_clause->n_target_list, &q->on_conflict->sets,
                           &q->on_conflict->set_count);
}

/* from.c has given the target the column names that it had when the rule was stored. */
static status use_real_target(struct binder *b, struct query *q)
{
    for (size_t i = 0; i < q->table_count; i++) {
        struct table_ref *t = q->tables[i];

        if (!t->used_for_write)
            continue;
        TRY_RETURN(catalog_lock_by_oid(b->c->catalog, t->table->oid, TABLE_LOCK_READ, &t->table));
        t->alias = t->alias_written ? t->alias : t->table->name;
        t->column_names = table_ref_of_relation(b, t->table, t->alias, false)->column_names;
    }
    return STATUS_OK;
}

status rule_finish_statement(struct binder *b, const PgQuery__Node *n, struct query *q)
{
    if ((b->rule_scope == NULL && !(b->leaves_views && b->variables != NULL)) || !query_writes(q))
        return STATUS_OK;
    if (b->leaves_views && q->kind == QUERY_INSERT)
        TRY_RETURN(insert_as_written(b, n->insert_stmt, q));
    if (b->leaves_views && q->kind == QUERY_UPDATE)
        TRY_RETURN(sets_as_written(b, q->tables[q->target_table]->table,
                                   n->update_stmt->target_list, n->update_stmt->n_target_list,
                                   &q->assignments, &q->assignment_count));
    return use_real_target(b, q);
}

/* ---- binding ---- */

static status bind_notify(struct scope *rule, const PgQuery__NotifyStmt *n, struct query **out)
{
    struct scope *s = scope_new(rule->b, rule, QUERY_SELECT);
    struct expr **args = ARENA_ARRAY(s->b->a, struct expr *, 2), *call;

    s->q->channel = n->conditionname;
    s->q->payload = n->payload;
    args[0] = expr_const(s->b->a, OID_TEXT, (datum){.s = slice_cstr(n->conditionname)}, -1);
    args[1] = expr_const(s->b->a, OID_TEXT, (datum){.s = slice_cstr(n->payload)}, -1);
    TRY_RETURN(bind_call(s, "pg_notify", args, 2, -1, &call));
    query_add_target(s, call, "pg_notify", false);
    *out = s->q;
    return STATUS_OK;
}

static status bind_action(struct scope *s, const PgQuery__Node *n, struct query **out)
{
    if (n->node_case == NODE(NOTIFY_STMT))
        return bind_notify(s, n->notify_stmt, out);
    n = action_without_stars(s, n);
    TRY_RETURN(bind_query_node(s->b, s, n, false, CLAUSE_OTHER, out));
    return rule_finish_statement(s->b, n, *out);
}

/* The condition may name columns without OLD or NEW; an action may not. */
static status bind_rule(struct binder *b, const PgQuery__RuleStmt *n, const struct table_desc *t,
                        const struct rule_desc *r, struct scope **out)
{
    struct scope *s = *out = scope_new(b, NULL, QUERY_SELECT);

    b->rule_scope = s;
    s->q->rule = r;
    for (int i = RULE_OLD; i <= RULE_NEW; i++) {
        struct table_ref *row = table_ref_of_relation(b, t, i == RULE_OLD ? "old" : "new", true);

        use_old_names(b, n->relation, row);
        scope_push_item(s, scope_add_table(s, row));
        s->items[i].name_visible = s->items[i].columns_visible =
            r->event != (i == RULE_OLD ? RULE_ON_INSERT : RULE_ON_DELETE);
    }
    TRY_RETURN(bind_where(s, n->where_clause, CLAUSE_WHERE, &s->q->where));
    for (int i = RULE_OLD; i <= RULE_NEW; i++)
        s->items[i] = (struct scope_item){.table = i, .name_visible = true, .lateral_ok = true};
    s->q->rule_actions = ARENA_ARRAY(b->a, struct query *, n->n_actions + 1);
    for (size_t i = 0; i < n->n_actions; i++)
        TRY_RETURN(bind_action(s, n->actions[i], &s->q->rule_actions[s->q->rule_action_count++]));
    use_current_names(b);
    return arena_check(b->a);
}

status bind_stored_rule(const struct binder *outer, const struct table_desc *t,
                        const struct rule_desc *r, int view_passes, struct scope **out)
{
    struct table_desc  *as_view = ARENA_NEW(outer->a, struct table_desc);
    struct binder      *b = ARENA_NEW(outer->a, struct binder);
    struct parse_result parsed;

    *as_view = (struct table_desc){.name = r->name,
                                   .view_text = r->definition.text,
                                   .source_count = r->definition.source_count,
                                   .sources = r->definition.sources};
    *b = (struct binder){.c = outer->c,
                         .a = outer->a,
                         .text = slice_cstr(r->definition.text),
                         .depth = outer->depth,
                         .leaves_views = outer->leaves_views,
                         .view = as_view,
                         .rule_passes = view_passes};
    TRY_RETURN(parse_statements_as(b->c, GRAMMAR_STORED, b->a, b->text, &parsed));
    if (parsed.count != 1 || parsed.statements[0].node->node_case != NODE(RULE_STMT))
        return status_new(ST_CORRUPT, "the text of rule \"%s\" cannot be read", r->name);
    return bind_rule(b, parsed.statements[0].node->rule_stmt, t, r, out);
}

status bind_rule_text(struct sql_context *c, struct arena *a, const struct table_desc *t,
                      const struct rule_desc *r, struct query **out)
{
    struct scope *s;

    TRY_RETURN(
        bind_stored_rule(&(struct binder){.c = c, .a = a, .leaves_views = true}, t, r, 0, &s));
    *out = s->q;
    return STATUS_OK;
}

status deparse_rule(struct sql_context *c, struct arena *a, const struct table_desc *t,
                    const struct rule_desc *r, enum deparse_form form, struct buf *out)
{
    struct query *q;

    TRY_RETURN(bind_rule_text(c, a, t, r, &q));
    return deparse_query(c, a, q, form, 0, out);
}

/* ---- validating a new rule ---- */

bool query_reads_level(struct query *q, int levels)
{
    struct expr whole = {.kind = EXPR_SUBQUERY, .subquery.query = q};

    return expr_has_columns(&whole, levels - 1);
}

bool join_conditions_read_level(const struct from_node *f, int levels)
{
    return f != NULL && f->kind == FROM_JOIN &&
           ((f->on != NULL && expr_has_columns(f->on, levels)) ||
            join_conditions_read_level(f->left, levels) ||
            join_conditions_read_level(f->right, levels));
}

static bool is_other_row(struct expr **column, void *row)
{
    return (*column)->column.table != *(const int *)row;
}

static status check_rows(struct query *rule)
{
    int missing = rule->rule->event == RULE_ON_INSERT   ? RULE_OLD
                  : rule->rule->event == RULE_ON_DELETE ? RULE_NEW
                                                        : -1;

    if (query_walk_columns(rule, is_other_row, &missing))
        return STATUS_OK;
    return refuse_definition(missing == RULE_OLD ? "ON INSERT rule cannot use OLD"
                                                 : "ON DELETE rule cannot use NEW");
}

struct grouped_action {
    const struct query *q;
    int                 levels; /* of the rule */
};

/* OLD and NEW will be columns of the query's own FROM. */
static bool is_grouped(struct expr **e, void *ctx)
{
    const struct grouped_action *g = ctx;

    for (size_t i = 0; i < g->q->group_count; i++)
        if (expr_equal(g->q->targets[g->q->group[i]].expr, *e))
            return true;
    if ((*e)->kind == EXPR_AGGREGATE)
        return true;
    if ((*e)->kind == EXPR_COLUMN || (*e)->kind == EXPR_SUBQUERY)
        return !expr_has_columns(*e, g->levels);
    return expr_walk_children(*e, is_grouped, ctx);
}

static status check_select(struct query *q, int levels)
{
    struct grouped_action g = {q, levels};
    bool groups = q->has_aggregates || q->has_group || q->having != NULL, is_fine = true;

    for (size_t i = 0; i < q->cte_count; i++)
        if (query_reads_level(q->ctes[i].query, levels + 1) ||
            (q->ctes[i].recursive != NULL && query_reads_level(q->ctes[i].recursive, levels + 1)))
            return status_new(ST_FEATURE_NOT_SUPPORTED,
                              "cannot refer to OLD or NEW within WITH query");
    if ((q->limit != NULL && expr_has_columns(q->limit, levels)) ||
        (q->offset != NULL && expr_has_columns(q->offset, levels)))
        return status_new(ST_INVALID_COLUMN_REFERENCE,
                          "argument of LIMIT or OFFSET must not contain variables");
    for (size_t i = 0; groups && i < q->target_count; i++)
        is_fine &= is_grouped(&q->targets[i].expr, &g);
    if (is_fine && (q->having == NULL || is_grouped(&q->having, &g)))
        return STATUS_OK;
    return status_new(ST_GROUPING_ERROR, "columns of OLD and NEW must appear in the GROUP BY "
                                         "clause or be used in an aggregate function");
}

/* The clauses of an INSERT that see only the row being written. */
static bool late_clauses_read_rule(const struct query *q)
{
    const struct on_conflict *k = q->on_conflict;
    bool reads = k != NULL && k->where != NULL && expr_has_columns(k->where, 1);

    for (size_t i = 0; k != NULL && i < k->set_count; i++)
        reads |= expr_has_columns(k->sets[i].value, 1);
    for (size_t i = 0; q->on_conflict != NULL && i < q->on_conflict->part_count; i++)
        reads |= expr_has_columns(q->on_conflict->parts[i], 1);
    if (q->on_conflict != NULL && q->on_conflict->predicate != NULL)
        reads |= expr_has_columns(q->on_conflict->predicate, 1);
    for (size_t i = 0; i < q->returning_count; i++)
        reads |= expr_has_columns(q->returning[i].expr, 1);
    return reads;
}

static status check_action(const struct rule_desc *r, struct query *q)
{
    if (q->channel != NULL && r->has_condition)
        return refuse_definition("rules with WHERE conditions can only have SELECT, INSERT, "
                                 "UPDATE, or DELETE actions");
    if (q->kind == QUERY_INSERT && late_clauses_read_rule(q))
        return status_new(ST_FEATURE_NOT_SUPPORTED,
                          "ON CONFLICT and RETURNING of an INSERT cannot refer to OLD or NEW");
    if (query_writes(q) && join_conditions_read_level(q->from, 1))
        return status_new(ST_FEATURE_NOT_SUPPORTED,
                          "a join condition of UPDATE or DELETE cannot refer to OLD or NEW");
    TRY_RETURN(check_select(q, 1));
    return q->source != NULL ? check_select(q->source, 2) : STATUS_OK;
}

/* An action's RETURNING must match the relation's columns. */
static status check_returning(const struct table_desc *t, const struct rule_desc *r,
                              const struct query *q)
{
    size_t at = 0;

    if (r->has_condition || !r->is_instead)
        return status_new(ST_FEATURE_NOT_SUPPORTED, "RETURNING lists are not supported in %s rules",
                          r->has_condition ? "conditional" : "non-INSTEAD");
    for (size_t i = 0; i < t->column_count; i++) {
        const struct column_desc *c = &t->columns[i];
        const struct expr        *e;

        if (c->dropped)
            continue;
        if (at == q->returning_count)
            return refuse_definition("RETURNING list has too few entries");
        e = q->returning[at++].expr;
        if (e->type != c->type || (e->typmod != c->typmod && e->typmod != -1 && c->typmod != -1))
            return status_new(ST_INVALID_OBJECT_DEFINITION,
                              "RETURNING list's entry %zu has different %s from column \"%s\"", at,
                              e->type != c->type ? "type" : "size", c->name);
    }
    return at < q->returning_count ? refuse_definition("RETURNING list has too many entries")
                                   : STATUS_OK;
}

status bind_rule_node(struct sql_context *c, struct arena *a, const PgQuery__RuleStmt *n,
                      const char *text, const struct table_desc *t, const struct rule_desc *r,
                      struct query **out)
{
    struct binder b = {.c = c, .a = a, .text = slice_cstr(text), .leaves_views = true};
    struct scope *s;
    size_t        returning_count = 0;

    TRY_RETURN(bind_rule(&b, n, t, r, &s));
    *out = s->q;
    for (size_t i = 0; i < s->q->rule_action_count; i++) {
        struct query *action = s->q->rule_actions[i];

        TRY_RETURN(check_action(r, action));
        if (action->returning_count == 0)
            continue;
        if (++returning_count > 1)
            return status_new(ST_FEATURE_NOT_SUPPORTED,
                              "cannot have multiple RETURNING lists in a rule");
        TRY_RETURN(check_returning(t, r, action));
    }
    return check_rows(s->q);
}
