#include "sql/bind/rewrite/trigger.h"

#include "sql/bind/bind_internal.h"
#include "sql/routine_calls.h"
#include "sql/types/container/record.h"

/* ---- WHEN ---- */

struct checking {
    struct binder           *b;
    const struct table_desc *t;
    unsigned                 type;
    status                   st;
};

static bool reads_generated(const struct table_desc *t, int16_t column)
{
    for (size_t i = 0; i < t->column_count; i++)
        if (t->columns[i].generated_stored && !t->columns[i].dropped &&
            (column == 0 || t->columns[i].number == column))
            return true;
    return false;
}

/* NULL: the trigger may read it. */
static const char *obstacle_of(const struct checking *w, const struct expr *e)
{
    bool is_new = e->column.table == TRIGGER_NEW_ENTRY;

    if ((w->type & TRIGGER_ROW) == 0)
        return "statement trigger's WHEN condition cannot reference column values";
    if (!is_new && (w->type & TRIGGER_INSERT) != 0)
        return "INSERT trigger's WHEN condition cannot reference OLD values";
    if (is_new && (w->type & TRIGGER_DELETE) != 0)
        return "DELETE trigger's WHEN condition cannot reference NEW values";
    if (e->column.column < 0)
        return "a trigger's WHEN condition cannot reference system columns";
    if (is_new && (w->type & TRIGGER_BEFORE) != 0 && reads_generated(w->t, e->column.column))
        return "BEFORE trigger's WHEN condition cannot reference NEW generated columns";
    return NULL;
}

static bool check_column(struct expr **column, void *ctx)
{
    struct checking *w = ctx;
    const char      *obstacle = obstacle_of(w, *column);

    if (obstacle != NULL)
        w->st = binder_at(w->b, (*column)->location,
                          status_new(ST_INVALID_OBJECT_DEFINITION, "%s", obstacle));
    return obstacle == NULL;
}

/* The binder has turned NEW.tableoid into a constant. */
static bool lacks_new_tableoid(struct expr **e, void *ctx)
{
    return ((*e)->kind != EXPR_CONST || (*e)->constant.oid_of != TRIGGER_NEW_ENTRY + 1) &&
           expr_walk_children(*e, lacks_new_tableoid, ctx);
}

static struct from_node *cross_join(struct arena *a, struct from_node *left,
                                    struct from_node *right)
{
    struct from_node *j = ARENA_NEW(a, struct from_node);

    *j = (struct from_node){
        .kind = FROM_JOIN, .join = JOIN_CROSS, .left = left, .right = right, .join_table = -1};
    return j;
}

status bind_trigger_node(struct sql_context *c, struct arena *a, const PgQuery__Node *node,
                         const char *text, const struct table_desc *t, unsigned type,
                         struct query **out)
{
    struct binder     b = {.c = c, .a = a, .text = slice_cstr(text), .leaves_views = true};
    struct scope     *s = scope_new(&b, NULL, QUERY_SELECT);
    struct checking   w = {&b, t, type, STATUS_OK};
    struct from_node *old, *new;

    TRY_RETURN(add_to_from(s, table_ref_of_relation(&b, t, "old", true), &old));
    TRY_RETURN(add_to_from(s, table_ref_of_relation(&b, t, "new", true), &new));
    s->q->from = cross_join(a, old, new);
    TRY_RETURN(bind_where(s, node, CLAUSE_WHERE, &s->q->where));
    if (s->q->has_subqueries)
        return binder_unsupported(&b, node_location(node),
                                  "cannot use subquery in trigger WHEN condition");
    if (!expr_walk_columns(&s->q->where, check_column, &w))
        return w.st;
    if ((type & TRIGGER_BEFORE) != 0 && !lacks_new_tableoid(&s->q->where, NULL))
        return binder_unsupported(
            &b, node_location(node),
            "BEFORE trigger's WHEN condition cannot reference NEW system columns");
    TRY_RETURN(check_collations(s));
    *out = s->q;
    return arena_check(a);
}

status bind_trigger_text(struct sql_context *c, struct arena *a, const struct trigger_desc *g,
                         struct query **out)
{
    struct table_desc as_view = {.name = g->name,
                                 .view_text = g->condition.text,
                                 .source_count = g->condition.source_count,
                                 .sources = g->condition.sources};
    struct binder     b = {.c = c, .a = a, .text = slice_cstr(as_view.view_text), .view = &as_view};

    b.leaves_views = true;
    TRY_RETURN(bind_view_query(&b, out));
    if ((*out)->table_count != 2 || (*out)->where == NULL || (*out)->has_subqueries)
        return status_new(ST_CORRUPT, "the condition of trigger \"%s\" cannot be read", g->name);
    return arena_check(a);
}

/* ---- INSTEAD OF ---- */

struct moving {
    struct query *q;
    int           source;
};

/* The privilege stays with the entry that the statement names. */
static bool move_to_source(struct expr **column, void *ctx)
{
    const struct moving *w = ctx;

    if ((*column)->column.table == w->q->target_table) {
        table_ref_read(w->q->arena, w->q->tables[w->q->target_table], (*column)->column.column);
        (*column)->column.table = w->source;
    }
    return true;
}

/* RETURNING and check options read the row that the trigger returns. Everything else reads the old
 * row. */
static void move_columns(struct query *q, int source)
{
    size_t returning_count = q->returning_count, check_count = q->row_check_count;

    q->returning_count = q->row_check_count = 0;
    (void)query_walk_columns(q, move_to_source, &(struct moving){q, source});
    q->returning_count = returning_count;
    q->row_check_count = check_count;
}

static void assign_old_row(struct scope *s, int source, size_t column_count)
{
    struct query      *q = s->q;
    struct assignment *all =
        ARENA_ARRAY(s->b->a, struct assignment, q->assignment_count + column_count + 1);

    for (size_t i = 0; i < q->assignment_count; i++)
        all[i] = q->assignments[i];
    for (size_t i = 0; i < column_count; i++)
        all[q->assignment_count++].value =
            scope_item_column(s, &(struct scope_item){.table = source}, (int)i + 1, 0, -1);
    q->assignments = all;
}

/* The assignments end with the old row, and for MERGE with whether the join has found one. */
static status add_source(struct binder *b, struct query *q)
{
    struct table_ref *target = q->tables[q->target_table];
    struct scope      s = {.b = b, .q = q, .table_capacity = q->table_count};
    struct from_node *from = ARENA_NEW(b->a, struct from_node);
    struct table_ref *source;
    struct query     *rows;

    if (target->barrier_count > 0 && q->kind != QUERY_MERGE)
        return status_new(ST_FEATURE_NOT_SUPPORTED,
                          "a view with security_barrier cannot write through the INSTEAD OF "
                          "trigger of view \"%s\"",
                          target->table->name);
    TRY_RETURN(expand_view(&s, target->table, &rows));
    source = table_ref_of_query(b, rows, target->alias);
    source->table = target->table;
    source->columns_then = source->column_count;
    source->role = target->role;
    source->used_for_write = source->is_behind_view = true;
    for (size_t i = 0; i < source->column_count; i++)
        source->column_names[i] = target->table->columns[i].name;
    *from = (struct from_node){.kind = FROM_TABLE, .table = scope_add_table(&s, source)};
    move_columns(q, from->table);
    source->barriers = target->barriers;
    source->barrier_count = target->barrier_count;
    target->barrier_count = 0;
    assign_old_row(&s, from->table, source->column_count);
    if (q->kind == QUERY_MERGE) {
        q->from->right = from;
        q->assignments[q->assignment_count++].value = from_presence(b->a, from);
        return STATUS_OK;
    }
    q->from = q->from != NULL ? cross_join(b->a, from, q->from) : from;
    return STATUS_OK;
}

status bind_instead_sources(struct binder *b, struct query *q)
{
    for (size_t i = 0; i < q->cte_count; i++)
        if (query_writes(q->ctes[i].query))
            TRY_RETURN(bind_instead_sources(b, q->ctes[i].query));
    for (size_t i = 0; i < q->rule_action_count; i++)
        TRY_RETURN(bind_instead_sources(b, q->rule_actions[i]));
    if (!query_writes(q) || q->kind == QUERY_INSERT ||
        q->tables[q->target_table]->table->view_text == NULL)
        return STATUS_OK;
    return add_source(b, q);
}

/* ---- transition tables: each is a function in FROM, whose arguments identify it ---- */

/* Only the trigger's own function sees them, and not the functions that it calls. */
static const struct trigger_call *running_trigger(const struct sql_context *c)
{
    return c->trigger != NULL && c->frame != NULL && c->trigger->frame == c->frame ? c->trigger
                                                                                   : NULL;
}

/* A cursor may outlive the trigger, so look up the table again for each row. */
static status next_transition_row(struct fn_call *call, void **cursor, const datum *args,
                                  const bool *nulls, datum *out, bool *out_nulls)
{
    const struct trigger_call    *g = running_trigger(call->context);
    const struct transition_rows *table = NULL;
    size_t                        at = (uintptr_t)*cursor;

    (void)nulls;
    if (g != NULL && g->trigger->oid == args[0].i)
        table = args[1].b ? g->new_rows : g->old_rows;
    if (table == NULL)
        return status_new(ST_WRONG_STATE,
                          "a transition table can be read only by the function of its trigger");
    if (at >= table->count)
        return STATUS_NO_DATA;
    *cursor = (void *)(uintptr_t)(at + 1);
    out_nulls[0] = false;
    TRY_RETURN(call->context->routines->spool_get(table->spool, at, &out[0].s));
    return arena_try_copy(call->arena, out[0].s, &out[0].s);
}

static struct expr *transition_call(struct arena *a, const struct trigger_call *g, bool is_new)
{
    static const uint32_t        types[] = {OID_OID, OID_BOOL};
    static const struct function function = {.name = "transition_table",
                                             .kind = FUNCTION_SCALAR,
                                             .volatility = VOLATILITY_STABLE,
                                             .returns_set = true,
                                             .result_type = OID_RECORD,
                                             .arg_count = ARRAY_LEN(types),
                                             .arg_types = types,
                                             .set = next_transition_row};
    struct expr                 *e = expr_new(a, EXPR_SET_CALL, g->shape->type, -1, -1);

    e->call.fn = &function;
    e->call.arg_count = function.arg_count;
    e->call.args = ARENA_ARRAY(a, struct expr *, function.arg_count);
    e->call.args[0] = expr_const(a, OID_OID, (datum){.i = g->trigger->oid}, -1);
    e->call.args[1] = expr_const(a, OID_BOOL, (datum){.b = is_new}, -1);
    return e;
}

static bool is_called(const char *table, const PgQuery__RangeVar *name)
{
    return table != NULL && name->schemaname[0] == '\0' && strcmp(table, name->relname) == 0;
}

struct table_ref *transition_table_ref(struct binder *b, const PgQuery__RangeVar *name)
{
    const struct trigger_call *g = running_trigger(b->c);
    struct function_item      *item;
    struct table_ref          *t;

    if (g == NULL || b->view != NULL || b->leaves_views ||
        (!is_called(g->trigger->old_table, name) && !is_called(g->trigger->new_table, name)))
        return NULL;
    t = table_ref_new(b, TABLE_REF_FUNCTION, name->relname, g->shape->count);
    for (size_t i = 0; i < g->shape->count; i++) {
        t->column_names[i] = arena_strdup(b->a, g->shape->names[i]);
        t->column_types[i] = g->shape->types[i];
        t->column_typmods[i] = g->shape->typmods[i];
        t->column_collations[i] = g->shape->collations[i];
    }
    t->function = transition_call(b->a, g, is_called(g->trigger->new_table, name));
    t->function_items = item = ARENA_NEW(b->a, struct function_item);
    *item = (struct function_item){.column_count = g->shape->count, .unpacks = true};
    return t;
}
