/* Turns one action of a rule into a separate statement. The statement that fires the rule becomes a
 * subquery that supplies the columns of OLD and NEW, and the action joins that subquery:
 *
 *     UPDATE t SET b = b + 1 WHERE a < 5        with  WHERE new.b > 0 DO INSERT INTO log VALUES (old.a)
 *     INSERT INTO log SELECT a FROM (SELECT * FROM (SELECT b + 1 AS b, a FROM t WHERE a < 5) WHERE b > 0)
 *
 * The rule's own relations are accessed with the privileges of the owner of the rule's relation.
 * The subquery keeps the privileges and policies of the original statement. */
#include "sql/bind/bind_internal.h"
#include "sql/bind/rewrite/rule.h"

/* A column of the subquery. */
struct carried {
    bool               is_of_rule; /* of OLD or NEW; else of the statement's FROM, for RETURNING */
    const struct expr *column;
};

struct action {
    struct binder  *b;
    struct query   *fired_by; /* a private copy */
    struct query   *q;
    struct carried *carried;
    size_t          count, capacity;
    int             table, distance; /* the subquery's future entry, and its depth */
    struct target  *gives;           /* the action's RETURNING */
    size_t          gives_count;
};

/* ---- OLD and NEW in terms of the statement ---- */

/* A value of NEW has the collation of its column. */
static struct expr *with_collation(struct arena *a, struct expr *value, uint32_t collation)
{
    struct expr *e;

    if (value->collation == collation)
        return value;
    e = expr_new(a, EXPR_CAST, value->type, value->typmod, -1);
    e->collation = collation;
    e->cast.arg = value;
    e->cast.method = CAST_RELABEL;
    e->cast.is_implicit = true;
    return e;
}

static struct expr *column_value(struct arena *a, const struct query *q, int row, int16_t column)
{
    const struct table_ref *t = q->tables[q->target_table];
    struct expr            *e;

    for (size_t i = 0; row == RULE_NEW && i < q->assignment_count; i++)
        if (q->assignments[i].column == column)
            return with_collation(a, expr_copy_deep(a, q->assignments[i].value),
                                  t->column_collations[column - 1]);
    if (q->kind == QUERY_INSERT) /* a view's column that the statement omits */
        return with_collation(a, expr_null(a, t->column_types[column - 1], -1),
                              t->column_collations[column - 1]);
    e = expr_new(a, EXPR_COLUMN, t->column_types[column - 1], t->column_typmods[column - 1], -1);
    e->collation = t->column_collations[column - 1];
    e->column.table = q->target_table;
    e->column.column = column;
    return e;
}

static bool to_new_value(struct expr **column, void *query)
{
    const struct query *q = query;

    *column = column_value(q->arena, q, RULE_NEW, (*column)->column.column);
    return true;
}

/* NEW includes generated columns, so make `q` assign them too. */
static status assign_generated(struct binder *b, struct query *q)
{
    const struct table_desc *t = q->tables[q->target_table]->table;
    struct assignment       *all;

    if (q->kind == QUERY_DELETE)
        return STATUS_OK;
    all = ARENA_ARRAY(b->a, struct assignment, q->assignment_count + t->column_count);
    for (size_t i = 0; i < q->assignment_count; i++)
        all[i] = q->assignments[i];
    q->assignments = all;
    for (const struct column_desc *c = t->columns; c < t->columns + t->column_count; c++) {
        struct expr *e;

        if (c->dropped || !c->generated_stored)
            continue;
        TRY_RETURN(bind_expression_text(b->c, b->a, c->default_text, t, c->type, c->typmod, &e));
        (void)expr_walk_columns(&e, to_new_value, q);
        all[q->assignment_count++] = (struct assignment){c->number, e};
    }
    return STATUS_OK;
}

static struct expr *row_of_type(struct arena *a, const struct table_desc *t, uint32_t type)
{
    struct expr *row = expr_new(a, EXPR_ROW, type, -1, -1);
    const char **names = ARENA_ARRAY(a, const char *, t->column_count + 1);

    row->list.args = ARENA_ARRAY(a, struct expr *, t->column_count + 1);
    row->list.names = names;
    for (size_t i = 0; i < t->column_count; i++)
        if (!t->columns[i].dropped)
            *names++ = t->columns[i].name;
    return row;
}

/* The value in `q` of a column of OLD or NEW, or of the whole row. */
static struct expr *rule_value(struct arena *a, const struct query *q, const struct expr *e)
{
    const struct table_desc *t = q->tables[q->target_table]->table;
    struct expr             *row;

    if (e->column.column != 0)
        return column_value(a, q, e->column.table, e->column.column);
    row = row_of_type(a, t, e->type);
    for (size_t i = 0; i < t->column_count; i++)
        if (!t->columns[i].dropped)
            row->list.args[row->list.count++] =
                column_value(a, q, e->column.table, t->columns[i].number);
    return row;
}

/* ---- privileges ---- */

static bool set_role_of_subqueries(struct expr **e, void *role)
{
    if ((*e)->kind == EXPR_SUBQUERY && (*e)->subquery.query->role == 0)
        (*e)->subquery.query->role = *(const uint32_t *)role;
    return expr_walk_children(*e, set_role_of_subqueries, role);
}

static bool set_role_in_clause(struct expr **e, int levels, void *role)
{
    (void)levels;
    return set_role_of_subqueries(e, role);
}

static bool set_role_of_inner(struct query *q, struct table_ref *t, void *role)
{
    (void)t;
    q->role = *(const uint32_t *)role;
    return true;
}

/* Anything added to the query later keeps the statement's role. */
static void set_role(struct query *q, uint32_t role)
{
    for (size_t i = 0; i < q->table_count; i++)
        if (q->tables[i]->role == 0)
            q->tables[i]->role = role;
    (void)query_walk_level(q, set_role_in_clause, set_role_of_inner, &role);
}

static bool note_read(struct expr **column, void *query)
{
    struct query     *q = query;
    struct table_ref *t = q->tables[(*column)->column.table];

    if (t->used_for_write && (*column)->column.column >= 0 && !(*column)->is_implied)
        table_ref_read(q->arena, t, (*column)->column.column);
    return true;
}

/* The statement needs SELECT for what it reads itself, and not for what only the rule reads. */
static void note_own_reads(struct query *q)
{
    (void)query_walk_columns(q, note_read, q);
    q->tables[q->target_table]->is_behind_view = true;
}

/* ---- the statement as a subquery ---- */

static struct from_node *joined_with(struct arena *a, int table, struct from_node *rest)
{
    struct from_node *f = ARENA_NEW(a, struct from_node), *join;

    *f = (struct from_node){.kind = FROM_TABLE, .table = table};
    if (rest == NULL)
        return f;
    join = ARENA_NEW(a, struct from_node);
    *join = (struct from_node){
        .kind = FROM_JOIN, .join = JOIN_CROSS, .left = f, .right = rest, .join_table = -1};
    return join;
}

static bool is_of_other_table(struct expr **column, void *table)
{
    return (*column)->column.table != *(const int *)table;
}

/* The target is read only if the statement's WHERE references it, or the rule references one of its
 * rows. Otherwise the action runs once, as in PostgreSQL. */
static status read_target(struct scope *rule, struct query *q, int target, bool rule_names_row)
{
    struct table_ref *t = q->tables[target];

    if (!rule_names_row && expr_walk_columns(&q->where, is_of_other_table, &target))
        return STATUS_OK;
    q->from = joined_with(q->arena, target, q->from);
    if (t->table->view_text == NULL)
        return STATUS_OK;
    if (t->barrier_count > 0)
        return status_new(ST_FEATURE_NOT_SUPPORTED,
                          "rules of view \"%s\" cannot fire through a view with security_barrier",
                          t->table->name);
    t->kind = TABLE_REF_SUBQUERY;
    return expand_view(rule, t->table, &t->query);
}

static status become_subquery(struct scope *rule, const struct action *x)
{
    struct query  *q = x->fired_by;
    struct target *targets = ARENA_ARRAY(q->arena, struct target, x->count + 1);
    int            target = q->target_table;
    bool names_row = false; /* NEW of an UPDATE counts, even if its values are constants */

    TRY_RETURN(assign_generated(x->b, q));
    for (size_t i = 0; i < x->count; i++) {
        const struct expr *e = x->carried[i].column;

        names_row |= x->carried[i].is_of_rule && q->kind != QUERY_INSERT;
        targets[i].expr =
            x->carried[i].is_of_rule ? rule_value(q->arena, q, e) : expr_copy(q->arena, e);
        targets[i].name = x->carried[i].is_of_rule && e->column.column > 0
                              ? q->tables[target]->column_names[e->column.column - 1]
                              : "?column?";
    }
    if (q->source != NULL)
        q->from = joined_with(q->arena, q->source_table, NULL);
    q->kind = QUERY_SELECT;
    q->targets = targets;
    q->target_count = q->target_capacity = x->count;
    q->source = NULL;
    q->source_table = q->target_table = -1;
    q->assignment_count = q->returning_count = q->row_check_count = 0;
    q->role = rule->b->c->user_oid;
    return read_target(rule, q, target, names_row);
}

/* ---- the action's references ---- */

static int16_t carry(struct action *x, bool is_of_rule, const struct expr *e)
{
    struct expr *own;

    for (size_t i = 0; i < x->count; i++)
        if (x->carried[i].is_of_rule == is_of_rule &&
            x->carried[i].column->column.table == e->column.table &&
            x->carried[i].column->column.column == e->column.column)
            return (int16_t)(i + 1);
    own = expr_copy(x->b->a, e);
    own->column.levels_up = 0;
    ARENA_GROW(x->b->a, x->carried, x->count, x->capacity);
    x->carried[x->count++] = (struct carried){is_of_rule, own};
    return (int16_t)x->count;
}

static bool to_subquery(struct expr **place, void *ctx)
{
    struct action *x = ctx;
    struct expr   *e = *place;

    e->column.column = carry(x, true, e);
    e->column.table = x->table;
    e->column.levels_up -= x->distance;
    return true;
}

/* The action's value for a column of the rule's relation; NULL: the column is newer than the
 * rule. */
static struct expr *given_for(const struct action *x, const struct table_desc *t, int16_t column)
{
    size_t at = 0;

    for (int16_t i = 1; i < column; i++)
        at += !t->columns[i - 1].dropped;
    return at < x->gives_count ? expr_copy_deep(x->b->a, x->gives[at].expr) : NULL;
}

/* Map a column in the statement's RETURNING to the action. False: the action cannot supply it. */
static bool to_action(struct expr **place, void *ctx)
{
    struct action           *x = ctx;
    struct expr             *e = *place, *value;
    const struct table_desc *t = x->fired_by->tables[x->fired_by->target_table]->table;

    if (e->column.table != x->fired_by->target_table) {
        e->column.column = carry(x, false, e);
        e->column.table = x->table;
        return x->q->kind != QUERY_INSERT;
    }
    value = e->column.column != 0 ? given_for(x, t, e->column.column)
                                  : row_of_type(x->b->a, t, e->type);
    for (size_t i = 0; e->column.column == 0 && i < t->column_count; i++)
        if (!t->columns[i].dropped &&
            (value->list.args[value->list.count++] = given_for(x, t, t->columns[i].number)) == NULL)
            return false;
    if (value != NULL)
        *place = expr_shift_levels(x->b->a, value, e->column.levels_up);
    return value != NULL;
}

/* Make the action return the statement's RETURNING list, computed from its own. */
static status take_returning(struct action *x)
{
    struct query *from = x->fired_by;

    x->gives = x->q->returning;
    x->gives_count = x->q->returning_count;
    x->q->returning = from->returning;
    x->q->returning_count = from->returning_count;
    x->q->has_subqueries |= from->has_subqueries;
    for (size_t i = 0; i < from->returning_count; i++)
        if (expr_reads_cte_within(from->returning[i].expr, 1) ||
            !expr_walk_columns(&from->returning[i].expr, to_action, x))
            return status_new(
                ST_FEATURE_NOT_SUPPORTED,
                "the RETURNING list of the rule cannot supply what the statement returns");
    return STATUS_OK;
}

/* ---- the join ---- */

static void select_all(struct scope *s)
{
    const struct table_ref *t = s->q->tables[0];

    for (size_t i = 0; i < t->column_count; i++)
        query_add_target(s, scope_item_column(s, &s->items[0], (int)i + 1, 0, -1),
                         t->column_names[i], false);
}

/* The query whose FROM gets the subquery. If a join would change the meaning or cannot be planned,
 * that is a new query around the action's SELECT, which then runs for each row. */
static status find_host(struct scope *rule, struct action *x, struct query **out)
{
    struct query **place = x->q->source != NULL ? &x->q->source : &x->q;
    struct scope  *around;

    x->distance = place == &x->q ? 1 : 2;
    if ((*place)->set_op != NULL || join_conditions_read_level((*place)->from, x->distance)) {
        TRY_RETURN(enclose_query(rule, *place, &around));
        select_all(around);
        around->q->role = (*place)->role;
        *place = around->q;
        if (x->q->source != NULL)
            x->q->tables[x->q->source_table]->query = around->q;
    }
    *out = *place;
    for (size_t i = 0; i < (*out)->table_count; i++) {
        struct table_ref *t = (*out)->tables[i];

        t->lateral |= t->query != NULL && query_reads_level(t->query, x->distance + 1);
    }
    x->table = (int)(*out)->table_count;
    return STATUS_OK;
}

static void join_rows(struct action *x, struct query *host, struct query *rows)
{
    struct table_ref **tables = ARENA_ARRAY(x->b->a, struct table_ref *, host->table_count + 1);

    for (size_t i = 0; i < host->table_count; i++)
        tables[i] = host->tables[i];
    query_shift_outer(rows, x->distance);
    tables[host->table_count++] = table_ref_of_query(x->b, rows, "*RULE*");
    host->tables = tables;
    if (host->kind != QUERY_INSERT) {
        host->from = joined_with(x->b->a, x->table, host->from);
        return;
    }
    host->source = rows;
    host->source_table = x->table;
}

status rule_action(struct scope *rule, size_t position, const struct query *fired_by,
                   struct query **out)
{
    struct action x = {.b = rule->b, .q = rule->q->rule_actions[position]};
    struct query  around = {.kind = QUERY_SELECT, .rule_action_count = 1, .rule_actions = &x.q},
                 *host;
    struct expr  *condition = rule->q->where;
    uint32_t      owner = rule->q->tables[RULE_OLD]->table->owner_oid;
    struct scope *rows;

    *out = x.q;
    if (x.q->channel != NULL)
        return STATUS_OK;
    x.fired_by = query_copy(x.b->a, fired_by);
    note_own_reads(x.fired_by);
    set_role(x.q, owner);
    if (condition != NULL) {
        condition = expr_copy_deep(x.b->a, condition);
        (void)set_role_of_subqueries(&condition, &owner);
        (void)expr_walk_columns(&condition, to_subquery, &x);
    }
    if (fired_by->returning_count == 0)
        x.q->returning_count = 0;
    TRY_RETURN(find_host(rule, &x, &host));
    (void)query_walk_columns(&around, to_subquery, &x);
    if (x.q->returning_count > 0)
        TRY_RETURN(take_returning(&x));
    TRY_RETURN(become_subquery(rule, &x));
    TRY_RETURN(enclose_query(rule, x.fired_by, &rows));
    select_all(rows);
    rows->q->where = condition;
    rows->q->has_subqueries = rule->q->has_subqueries;
    join_rows(&x, host, rows->q);
    *out = x.q;
    return arena_check(x.b->a);
}

/* ---- the remainder of the statement ---- */

static bool to_statement(struct expr **place, void *query)
{
    struct query *q = query;

    *place =
        expr_shift_levels(q->arena, rule_value(q->arena, q, *place), (*place)->column.levels_up);
    return true;
}

status rule_exclude_rows(const struct scope *rule, struct query *q)
{
    struct expr *test = expr_new(q->arena, EXPR_BOOL_TEST, OID_BOOL, -1, -1), *both;
    uint32_t     owner = rule->q->tables[RULE_OLD]->table->owner_oid;
    struct query with_generated = *q;

    note_own_reads(q);
    TRY_RETURN(assign_generated(rule->b, &with_generated));
    test->unary.test = TEST_NOT_TRUE;
    test->unary.arg = expr_copy_deep(q->arena, rule->q->where);
    (void)set_role_of_subqueries(&test, &owner);
    (void)expr_walk_columns(&test, to_statement, &with_generated);
    q->has_subqueries |= rule->q->has_subqueries;
    for (size_t i = 0; i < q->cte_count; i++) /* a value of NEW may read it once more */
        q->ctes[i].ref_count *= 2;
    if (q->where == NULL) {
        q->where = test;
        return STATUS_OK;
    }
    both = expr_new(q->arena, EXPR_AND, OID_BOOL, -1, -1);
    both->list.args = ARENA_ARRAY(q->arena, struct expr *, 2);
    both->list.args[both->list.count++] = q->where;
    both->list.args[both->list.count++] = test;
    q->where = both;
    return STATUS_OK;
}

struct query *rule_nothing(struct binder *b, const struct query *replaced)
{
    struct scope *s = scope_new(b, NULL, QUERY_SELECT);

    for (size_t i = 0; i < replaced->table_count; i++)
        if (replaced->tables[i]->used_for_write)
            scope_add_table(s, replaced->tables[i]);
    s->q->where = expr_const(b->a, OID_BOOL, (datum){.b = false}, -1);
    return s->q;
}
