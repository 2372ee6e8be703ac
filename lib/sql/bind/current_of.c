#include "sql/bind/current_of.h"

#include "sql/bind/bind_internal.h"
#include "sql/bind/routines/routine_internal.h"
#include "sql/facts.h"

/* ---- keys ---- */

/* In the form that table_follow() takes. */
static size_t key_part_count(const struct table_desc *t)
{
    return t->has_row_id ? 1 : t->indexes[0].part_count + (t->region_column != 0);
}

/* The columns of a primary key let the planner look the row up. A row id is only compared. */
static struct expr *key_part(struct arena *a, const struct query *q, int table, size_t part)
{
    const struct table_desc *t = q->tables[table]->table;
    int                      number =
        part < t->indexes[0].part_count ? t->indexes[0].parts[part].column : t->region_column;
    const struct column_desc *column = t->has_row_id ? NULL : &t->columns[number - 1];
    struct expr *e = expr_new(a, EXPR_COLUMN, column != NULL ? column->type : OID_BYTEA,
                              column != NULL ? column->typmod : -1, -1);

    e->collation = column != NULL ? q->tables[table]->column_collations[column->number - 1] : 0;
    e->is_implied = true;
    e->column.table = table;
    e->column.column = column != NULL ? column->number : ROW_KEY_COLUMN;
    return e;
}

/* ---- the cursor's side ---- */

static bool has_row_for_row(const struct query *q)
{
    return q->from != NULL && q->set_op == NULL && !q->has_aggregates && !q->has_group &&
           q->having == NULL && !q->distinct && q->distinct_on_count == 0 && !q->has_windows &&
           !q->has_set_calls;
}

static bool stands_on(const struct query *q, int table)
{
    const struct table_ref *ref = q->tables[table];

    if (ref->kind != TABLE_REF_RELATION || ref->table->kind != RELATION_TABLE ||
        ref->table->virtual_table != NULL || ref->has_members)
        return false;
    for (size_t i = 0; i < q->lock_count; i++)
        if (q->locks[i].table == table)
            return true;
    return q->from->kind == FROM_TABLE && q->from->table == table;
}

/* Returns its position, the last before the hidden ones. */
static size_t add_target(struct query *q, struct expr *e)
{
    struct target *targets = ARENA_ARRAY(q->arena, struct target, q->target_count + 1);
    size_t         at = 0;

    while (at < q->target_count && !q->targets[at].hidden)
        at++;
    for (size_t i = 0; i < q->target_count; i++)
        targets[i + (i >= at)] = q->targets[i];
    targets[at] = (struct target){.expr = e, .name = "key"};
    for (size_t i = 0; i < q->sort_count; i++)
        q->sort[i].target += (size_t)q->sort[i].target >= at;
    q->targets = targets;
    q->target_capacity = ++q->target_count;
    return at;
}

const struct cursor_key *query_add_cursor_keys(struct query *q, size_t *count)
{
    struct cursor_key *keys = ARENA_ARRAY(q->arena, struct cursor_key, q->table_count + 1);

    *count = 0;
    for (int table = 0; has_row_for_row(q) && table < (int)q->table_count; table++) {
        struct cursor_key *key = &keys[*count];

        if (!stands_on(q, table))
            continue;
        key->table_oid = q->tables[table]->table->oid;
        key->count = key_part_count(q->tables[table]->table);
        for (size_t i = 0; i < key->count; i++)
            key->first = add_target(q, key_part(q->arena, q, table, i)) - i;
        ++*count;
    }
    return keys;
}

/* ---- the condition ---- */

/* Arguments: the cursor, the table, the part of its key. *key is NULL if the row is gone. */
static status find_key(struct fn_call *call, const datum *args, const datum **key)
{
    return call->context->facts->cursor_key(call->context, args[0].s, (uint32_t)args[1].i, key);
}

static status current_part(struct fn_call *call, const datum *args, const bool *nulls, datum *out,
                           bool *null)
{
    const datum *key = NULL;

    (void)nulls;
    TRY_RETURN(find_key(call, args, &key));
    *null = key == NULL;
    if (key != NULL)
        *out = datum_copy(call->arena, type_by_oid(call->result_type), key[args[2].i]);
    return STATUS_OK;
}

/* This raises the cursor's errors even if the table is empty. */
static status is_on_row(struct fn_call *call, const datum *args, const bool *nulls, datum *out,
                        bool *null)
{
    const datum *key;

    (void)nulls, (void)null;
    out->b = true;
    return find_key(call, args, &key);
}

static status is_same_row(struct fn_call *call, const datum *args, const bool *nulls, datum *out,
                          bool *null)
{
    (void)call, (void)nulls, (void)null;
    out->b = slice_eq(args[0].s, args[1].s);
    return STATUS_OK;
}

static struct expr *call_of(struct arena *a, const char *name, fn_scalar scalar, uint32_t type,
                            struct expr *const *args, size_t count)
{
    struct function *f = ARENA_NEW(a, struct function);
    uint32_t        *types = ARENA_ARRAY(a, uint32_t, count);
    struct expr     *e = expr_new(a, EXPR_CALL, type, -1, -1);

    *f = (struct function){.name = name,
                           .volatility = VOLATILITY_STABLE,
                           .strict = true,
                           .result_type = type,
                           .arg_count = (uint8_t)count,
                           .arg_types = types,
                           .scalar = scalar};
    e->call.fn = f;
    e->call.args = ARENA_ARRAY(a, struct expr *, count);
    for (; e->call.arg_count < count; e->call.arg_count++) {
        e->call.args[e->call.arg_count] = expr_copy(a, args[e->call.arg_count]);
        types[e->call.arg_count] = args[e->call.arg_count]->type;
    }
    return e;
}

/* Inside a routine, a refcursor variable holds the name. */
static status cursor_name(struct scope *s, const char *written, struct expr **out)
{
    PgQuery__String    name = PG_QUERY__STRING__INIT;
    PgQuery__Node      node = PG_QUERY__NODE__INIT, *fields = &node;
    PgQuery__ColumnRef ref = PG_QUERY__COLUMN_REF__INIT;

    name.sval = arena_strdup(s->b->a, written);
    node.node_case = NODE(STRING);
    node.string = &name;
    ref.n_fields = 1;
    ref.fields = &fields;
    ref.location = -1;
    *out = NULL;
    if (s->b->variables != NULL)
        TRY_RETURN(variable_by_name(s, &ref, out));
    if (*out == NULL || (*out)->type != OID_REFCURSOR)
        *out = expr_const(s->b->a, OID_TEXT, (datum){.s = slice_cstr(name.sval)}, -1);
    return STATUS_OK;
}

status bind_current_of(struct scope *s, const char *cursor, struct expr **out)
{
    struct arena            *a = s->b->a;
    const struct table_desc *t = s->q->tables[s->named_table]->table;
    struct expr             *all = expr_new(a, EXPR_AND, OID_BOOL, -1, -1), *args[3];

    if (t->kind != RELATION_TABLE || s->b->c->facts == NULL)
        return status_new(ST_FEATURE_NOT_SUPPORTED,
                          "WHERE CURRENT OF on a view is not implemented");
    if (s->q->tables[s->named_table]->has_members)
        return status_new(ST_FEATURE_NOT_SUPPORTED,
                          "WHERE CURRENT OF is not supported for a table with children");
    TRY_RETURN(cursor_name(s, cursor, &args[0]));
    args[1] = expr_const(a, OID_OID, (datum){.i = t->oid}, -1);
    all->list.args = ARENA_ARRAY(a, struct expr *, key_part_count(t) + 1);
    all->list.args[all->list.count++] = call_of(a, "cursor_has_row", is_on_row, OID_BOOL, args, 2);
    for (size_t i = 0; i < key_part_count(t); i++) {
        struct expr **equal = &all->list.args[all->list.count++], *sides[2];

        args[2] = expr_const(a, OID_INT4, (datum){.i = (int64_t)i}, -1);
        sides[0] = key_part(a, s->q, s->named_table, i);
        sides[1] = call_of(a, "cursor_key", current_part, sides[0]->type, args, 3);
        if (t->has_row_id)
            *equal = call_of(a, "is_same_row", is_same_row, OID_BOOL, sides, 2);
        else
            TRY_RETURN(bind_operator(s, NULL, "=", sides[0], sides[1], -1, equal));
    }
    *out = all;
    return STATUS_OK;
}
