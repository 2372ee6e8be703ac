#include "sql/bind/expressions/indirection.h"
#include "sql/bind/literal_casts.h"
#include "sql/bind/row_spool.h"
#include "sql/bind/time_clause.h"
#include "sql/parse/own_syntax.h"

struct insert {
    const PgQuery__InsertStmt *n;
    const struct table_desc   *table;
    size_t                     count; /* columns that are given */
    const struct column_desc **columns;
    const PgQuery__ResTarget **parts; /* NULL: the whole column is given, not a[1] or a.f */
    int                       *locations;
    struct expr              **values; /* for each given column, NULL: its default */
    struct literal_casts *casts; /* for each given column of several rows; NULL: none are folded */
};

static bool overrides(const struct insert *in, PgQuery__OverridingKind kind)
{
    return in->n->override == kind;
}

/* ---- the columns ---- */

static void all_columns(struct insert *in)
{
    for (size_t i = 0; i < in->table->column_count; i++)
        if (!in->table->columns[i].dropped) {
            in->locations[in->count] = -1;
            in->columns[in->count++] = &in->table->columns[i];
        }
}

/* One column may be named again for another part of it. */
static bool are_parts(const struct insert *in, size_t i, size_t k)
{
    return in->parts[i] != NULL && in->parts[k] != NULL;
}

static status listed_column(struct scope *s, struct insert *in, const PgQuery__ResTarget *r)
{
    const struct column_desc *found = NULL;

    in->parts[in->count] = r->n_indirection > 0 ? r : NULL;
    for (size_t i = 0; i < in->table->column_count && found == NULL; i++)
        if (!in->table->columns[i].dropped && strcmp(in->table->columns[i].name, r->name) == 0)
            found = &in->table->columns[i];
    if (found == NULL)
        return binder_at(s->b, r->location,
                         status_new(ST_UNDEFINED_COLUMN,
                                    "column " QUOTED_NAME_FMT " of relation " QUOTED_NAME_FMT
                                    " does not exist",
                                    r->name, in->table->name));
    for (size_t i = 0; i < in->count; i++)
        if (in->columns[i] == found && !are_parts(in, i, in->count))
            return binder_at(
                s->b, r->location,
                status_new(ST_DUPLICATE_COLUMN, "column \"%s\" specified more than once", r->name));
    in->locations[in->count] = r->location;
    in->columns[in->count++] = found;
    return STATUS_OK;
}

static status find_columns(struct scope *s, struct insert *in)
{
    size_t capacity = in->n->n_cols + in->table->column_count + 1;

    in->columns = ARENA_ARRAY(s->b->a, const struct column_desc *, capacity);
    in->parts = ARENA_ARRAY(s->b->a, const PgQuery__ResTarget *, capacity);
    in->locations = ARENA_ARRAY(s->b->a, int, capacity);
    in->values = ARENA_ARRAY(s->b->a, struct expr *, capacity);
    if (in->n->n_cols == 0)
        all_columns(in);
    for (size_t i = 0; i < in->n->n_cols; i++)
        TRY_RETURN(listed_column(s, in, in->n->cols[i]->res_target));
    return STATUS_OK;
}

/* From here on the columns are the table's, also where the statement names a view. */
static status take_columns(struct scope *s, struct insert *in)
{
    for (size_t i = 0; i < in->count; i++) {
        TRY_RETURN(target_column(s, &in->columns[i], ACL_INSERT));
        for (size_t k = 0; s->step_count > 0 && k < i; k++)
            if (in->columns[k] == in->columns[i] && !are_parts(in, i, k))
                return status_new(ST_SYNTAX_ERROR, "multiple assignments to same column \"%s\"",
                                  in->columns[i]->name);
    }
    return STATUS_OK;
}

/* Without a column list, fewer values than columns leave the last ones to their defaults. */
static status match_count(struct scope *s, struct insert *in, size_t given, int extra_location)
{
    if (given > in->count)
        return binder_at(
            s->b, extra_location,
            status_new(ST_SYNTAX_ERROR, "INSERT has more expressions than target columns"));
    if (given < in->count && in->n->n_cols > 0)
        return binder_at(
            s->b, in->locations[given],
            status_new(ST_SYNTAX_ERROR, "INSERT has more target columns than expressions"));
    in->count = given;
    return take_columns(s, in);
}

/* ---- values ---- */

static bool uses_default(const struct scope *s, const struct insert *in,
                         const struct column_desc *column)
{
    /* OVERRIDING USER VALUE discards the value given for an identity column. */
    return target_identity(s, column) != IDENTITY_NONE &&
           overrides(in, PG_QUERY__OVERRIDING_KIND__OVERRIDING_USER_VALUE);
}

static status fit_value(struct scope *s, const struct insert *in, size_t i, struct expr *e,
                        struct expr **out)
{
    return in->parts[i] != NULL ? bind_part_value(s, in->columns[i], in->parts[i], e, out)
                                : bind_assigned_value(s, in->columns[i], e, out);
}

static status check_given(struct scope *s, const struct insert *in,
                          const struct column_desc *column, bool is_default)
{
    return check_assignable(s, column, NULL, is_default || uses_default(s, in, column), "INSERT",
                            overrides(in, PG_QUERY__OVERRIDING_KIND__OVERRIDING_SYSTEM_VALUE), -1);
}

/* A row of VALUES, in which r.* counts once for each of its fields. */
struct values_row {
    size_t                count;
    PgQuery__Node *const *nodes;
    struct expr         **fields; /* by position; NULL: not a field. NULL: the row has no star */
};

static bool has_star(const PgQuery__List *list)
{
    for (size_t i = 0; i < list->n_items; i++)
        if (is_star(list->items[i]))
            return true;
    return false;
}

static status expand_row(struct scope *s, const PgQuery__List *list, struct values_row *out)
{
    PgQuery__Node **nodes = NULL;
    size_t          node_capacity = 0, field_capacity = 0;

    *out = (struct values_row){.count = list->n_items, .nodes = list->items};
    if (!has_star(list))
        return STATUS_OK;
    out->count = 0;
    for (size_t i = 0; i < list->n_items && out->count <= TARGETS_MAX; i++) {
        struct expr **fields = NULL;
        size_t        count = 1;

        if (is_star(list->items[i]))
            TRY_RETURN(bind_row_entries(s, &list->items[i], 1, &fields, &count));
        for (size_t k = 0; k < count; k++) {
            ARENA_GROW(s->b->a, nodes, out->count, node_capacity);
            ARENA_GROW(s->b->a, out->fields, out->count, field_capacity);
            nodes[out->count] = list->items[i];
            out->fields[out->count++] = fields != NULL ? fields[k] : NULL;
        }
    }
    out->nodes = nodes;
    return STATUS_OK;
}

static bool is_default_at(const struct values_row *row, size_t i)
{
    return row->nodes[i]->node_case == NODE(SET_TO_DEFAULT);
}

static status bind_value_at(struct scope *s, const struct values_row *row, size_t i,
                            struct expr **out)
{
    *out = row->fields != NULL ? row->fields[i] : NULL;
    return *out != NULL ? STATUS_OK : bind_expr(s, row->nodes[i], out);
}

static status match_row(struct scope *s, struct insert *in, const struct values_row *row)
{
    return match_count(s, in, row->count,
                       row->count > in->count ? node_location(row->nodes[in->count]) : -1);
}

static status bind_one_row(struct scope *s, struct insert *in, const PgQuery__List *list)
{
    enum clause       saved = s->clause;
    struct values_row row;
    status            st;

    s->clause = s->q->kind == QUERY_MERGE ? CLAUSE_VALUES : CLAUSE_VALUES_SINGLE;
    st = expand_row(s, list, &row);
    if (st_ok(st))
        st = match_row(s, in, &row);
    for (size_t i = 0; i < in->count && st_ok(st); i++) {
        bool         is_default = is_default_at(&row, i);
        struct expr *e = NULL;

        if (!is_default)
            st = bind_value_at(s, &row, i, &e);
        if (st_ok(st) && !is_default)
            st = fit_value(s, in, i, e, &in->values[i]);
        if (st_ok(st))
            st = check_given(s, in, in->columns[i], is_default);
        if (uses_default(s, in, in->columns[i]))
            in->values[i] = NULL;
    }
    s->clause = saved;
    return st;
}

/* ---- several rows ---- */

static bool only_defaults(const struct values_row *rows, size_t count, size_t column)
{
    for (size_t r = 0; r < count; r++)
        if (!is_default_at(&rows[r], column))
            return false;
    return true;
}

static status bind_values_row_item(struct scope *s, struct scope *inner, struct insert *in,
                                   const struct values_row *row, size_t i, struct expr **out)
{
    struct expr *e;

    if (uses_default(s, in, in->columns[i])) { /* taken when the row is assigned */
        *out = expr_null(s->b->a, in->columns[i]->type, -1);
        return STATUS_OK;
    }
    if (is_default_at(row, i))
        return in->parts[i] != NULL
                   ? bind_assigned_part(s, in->columns[i], in->parts[i], NULL, NULL, out)
                   : bind_target_default(s, in->columns[i], out);
    TRY_RETURN(bind_value_at(inner, row, i, &e));
    if (in->casts != NULL && in->parts[i] == NULL && row->nodes[i]->node_case == NODE(A_CONST))
        return literal_casts_assign(inner, &in->casts[i], in->columns[i], e, out);
    return fit_value(inner, in, i, e, out);
}

static status bind_values_row(struct scope *s, struct scope *inner, struct insert *in,
                              const struct values_row *row, struct expr **out)
{
    for (size_t i = 0; i < in->count; i++)
        TRY_RETURN(bind_values_row_item(s, inner, in, row, i, &out[i]));
    return STATUS_OK;
}

static struct table_ref *values_of(struct scope *s, const struct insert *in, size_t rows)
{
    struct arena     *a = s->b->a;
    struct table_ref *t = ARENA_NEW(a, struct table_ref);

    t->kind = TABLE_REF_VALUES;
    t->alias = "*VALUES*";
    t->column_count = in->count;
    t->column_names = ARENA_ARRAY(a, const char *, in->count + 1);
    t->column_types = ARENA_ARRAY(a, uint32_t, in->count + 1);
    t->column_typmods = ARENA_ARRAY(a, int32_t, in->count + 1);
    t->column_collations = ARENA_ARRAY(a, uint32_t, in->count + 1);
    t->value_row_count = rows;
    t->values = ARENA_ARRAY(a, struct expr **, rows);
    for (size_t i = 0; i < in->count; i++) {
        t->column_names[i] = arena_printf(a, "column%zu", i + 1);
        t->column_types[i] = in->columns[i]->type;
        t->column_typmods[i] = in->columns[i]->typmod;
        t->column_collations[i] = in->columns[i]->collation;
    }
    return t;
}

/* Make `q` the source, and assign its output to the columns. */
static status assign_from_source(struct scope *s, struct insert *in, struct query *q)
{
    struct query     *outer = s->q;
    struct table_ref *t = table_ref_of_query(s->b, q, "*SELECT*");
    struct scope_item item = {0};

    outer->source = q;
    item.table = outer->source_table = scope_add_table(s, t);
    for (size_t i = 0; i < in->count; i++) {
        struct expr *e = scope_item_column(s, &item, (int)i + 1, 0, q->targets[i].expr->location);

        if (uses_default(s, in, in->columns[i]))
            continue;
        TRY_RETURN(fit_value(s, in, i, e, &in->values[i]));
    }
    return STATUS_OK;
}

/* A single VALUES row with a set-returning function can produce many rows, so it is bound as a
 * SELECT. */
static status bind_row_of_sets(struct scope *s, struct insert *in, const PgQuery__List *list)
{
    struct scope     *inner = scope_new(s->b, s, QUERY_SELECT);
    struct values_row row;

    inner->clause = CLAUSE_VALUES_SINGLE;
    TRY_RETURN(expand_row(inner, list, &row));
    for (size_t i = 0; i < in->count; i++) {
        struct expr *e;

        TRY_RETURN(bind_values_row_item(s, inner, in, &row, i, &e));
        query_add_target(inner, e, in->columns[i]->name, false);
    }
    s->q->has_set_calls = false;
    return assign_from_source(s, in, inner->q);
}

static status bind_many_rows(struct scope *s, struct insert *in, const PgQuery__SelectStmt *n)
{
    struct scope      *inner = scope_new(s->b, s, QUERY_SELECT);
    struct values_row *rows = ARENA_ARRAY(s->b->a, struct values_row, n->n_values_lists);
    struct from_node  *f = ARENA_NEW(s->b->a, struct from_node);
    struct table_ref  *t;

    inner->clause = CLAUSE_VALUES;
    for (size_t r = 0; r < n->n_values_lists; r++)
        TRY_RETURN(expand_row(inner, n->values_lists[r]->list, &rows[r]));
    TRY_RETURN(match_row(s, in, rows));
    t = values_of(s, in, n->n_values_lists);
    if (literal_casts_suit(s))
        in->casts = ARENA_ARRAY(s->b->a, struct literal_casts, in->count);
    for (size_t r = 0; r < n->n_values_lists; r++) {
        const struct values_row *row = &rows[r];

        if (row->count != in->count)
            return binder_at(
                s->b, row->count > 0 ? node_location(row->nodes[0]) : -1,
                status_new(ST_SYNTAX_ERROR, "VALUES lists must all be the same length"));
        t->values[r] = ARENA_ARRAY(s->b->a, struct expr *, in->count + 1);
        TRY_RETURN(bind_values_row(s, inner, in, row, t->values[r]));
    }
    for (size_t i = 0; i < in->count; i++) {
        TRY_RETURN(check_given(s, in, in->columns[i], only_defaults(rows, n->n_values_lists, i)));
        if (in->parts[i] == NULL)
            continue;
        t->column_types[i] = t->values[0][i]->type;
        t->column_typmods[i] = -1;
        t->column_collations[i] = t->values[0][i]->collation;
    }
    f->kind = FROM_TABLE;
    f->table = scope_add_table(inner, t);
    inner->q->from = f;
    TRY_RETURN(scope_add_item(inner, f->table));
    for (size_t i = 0; i < in->count; i++)
        query_add_target(inner, scope_item_column(inner, &inner->items[0], (int)i + 1, 0, -1),
                         t->column_names[i], false);
    return assign_from_source(s, in, inner->q);
}

/* ---- INSERT ... SELECT ---- */

/* An untyped literal in the select list takes the type of its target column, if nothing else in the
 * query uses it. Otherwise it becomes text first, as in PostgreSQL. */
static status decide_unknowns(struct scope *s, struct insert *in, struct query *q)
{
    size_t at = 0;

    for (size_t i = 0; i < q->target_count && at < in->count; i++) {
        struct target *t = &q->targets[i];

        if (t->hidden)
            continue;
        if (t->expr->type == OID_UNKNOWN && q->set_op == NULL &&
            (t->expr->kind == EXPR_CONST || t->expr->kind == EXPR_PARAM))
            TRY_RETURN(fit_value(s, in, at, t->expr, &t->expr));
        at++;
    }
    resolve_unknown_targets(s, q->targets, q->target_count);
    return STATUS_OK;
}

static size_t visible_targets(const struct query *q, int *location_of, size_t wanted)
{
    size_t n = 0;

    *location_of = -1;
    for (size_t i = 0; i < q->target_count; i++) {
        if (q->targets[i].hidden)
            continue;
        if (n == wanted)
            *location_of = q->targets[i].expr->location;
        n++;
    }
    return n;
}

static status bind_from_select(struct scope *s, struct insert *in, const PgQuery__Node *n)
{
    struct query *q;
    size_t        width;
    int           extra;

    TRY_RETURN(bind_query_node(s->b, s, n, true, CLAUSE_OTHER, &q));
    width = visible_targets(q, &extra, in->count);
    TRY_RETURN(match_count(s, in, width, extra));
    for (size_t i = 0; i < in->count; i++)
        TRY_RETURN(check_given(s, in, in->columns[i], false));
    TRY_RETURN(decide_unknowns(s, in, q));
    return assign_from_source(s, in, q);
}

/* ---- INSERT ... SELECT ... AS OF ---- */

/* The query is bound when it runs, in the catalog of its time. Today's usually gives the types of
 * its parameters. */
static status infer_past_params(struct scope *s, const struct insert *in,
                                const struct own_syntax *own)
{
    struct query *q;
    struct expr  *time;

    if (own->time_param_count > 0)
        TRY_RETURN(
            bind_time_clause(s->b->c, s->b->a, own->time, s->b->text.data, s->b->params, &time));
    status st = bind_query_node(s->b, NULL, in->n->select_stmt, false, CLAUSE_OTHER, &q);

    if (status_code(st) != ST_UNDEFINED_TABLE && status_code(st) != ST_UNDEFINED_COLUMN)
        return st;
    st_clear(st);
    return STATUS_OK;
}

static status bind_past_source(struct scope *s, struct insert *in, const struct own_syntax *own)
{
    struct bind_params *params = s->b->params;
    struct scope       *inner = scope_new(s->b, s, QUERY_SELECT);
    struct row_spool   *rows = row_spool_new(s->b->a, "past_rows", in->count);

    if (params == NULL || params->are_literals || in->n->with_clause != NULL)
        return status_hint(
            binder_unsupported(s->b, -1, "AS OF SYSTEM TIME is not supported in this INSERT"),
            "Put WITH inside the query, after the target's columns.");
    if (own->param_count > 0)
        TRY_RETURN(infer_past_params(s, in, own));
    TRY_RETURN(match_count(s, in, in->count, -1));
    for (size_t i = 0; i < in->count; i++) {
        if (in->parts[i] != NULL)
            return binder_unsupported(s->b, in->locations[i],
                                      "a query with AS OF SYSTEM TIME must fill whole columns");
        TRY_RETURN(check_given(s, in, in->columns[i], false));
        row_spool_add_column(rows, in->columns[i]->name, in->columns[i]->type, 0);
    }
    params->past_rows = rows;
    TRY_RETURN(add_to_from(inner, row_spool_ref(s->b->a, rows), &inner->q->from));
    for (size_t i = 0; i < in->count; i++)
        query_add_target(inner, scope_item_column(inner, &inner->items[0], (int)i + 1, 0, -1),
                         rows->names[i], false);
    return assign_from_source(s, in, inner->q);
}

/* ---- the statement ---- */

static bool is_plain_values(const PgQuery__Node *n)
{
    const PgQuery__SelectStmt *v;

    if (n->node_case != NODE(SELECT_STMT))
        return false;
    v = n->select_stmt;
    return v->n_values_lists > 0 && v->n_sort_clause == 0 && v->limit_count == NULL &&
           v->limit_offset == NULL && v->n_locking_clause == 0 && v->with_clause == NULL;
}

static status bind_source(struct scope *s, struct insert *in)
{
    const PgQuery__Node *n = in->n->select_stmt;

    if (n == NULL) {
        in->count = 0;
        return STATUS_OK;
    }
    if (!is_plain_values(n))
        return bind_from_select(s, in, n);
    if (n->select_stmt->n_values_lists == 1) {
        TRY_RETURN(bind_one_row(s, in, n->select_stmt->values_lists[0]->list));
        return s->q->has_set_calls ? bind_row_of_sets(s, in, n->select_stmt->values_lists[0]->list)
                                   : STATUS_OK;
    }
    return bind_many_rows(s, in, n->select_stmt);
}

static status make_assignments(struct scope *s, struct insert *in, struct assignment **out,
                               size_t *count)
{
    *count = 0;
    *out = ARENA_ARRAY(s->b->a, struct assignment, in->table->column_count + 1);
    for (size_t c = 0; c < in->table->column_count; c++) {
        const struct column_desc *column = &in->table->columns[c];
        struct expr              *e = NULL;

        /* For the table, the default of a view is a value that was given. */
        if (view_chain_default(s, s->step_count, column->number) != NULL)
            TRY_RETURN(check_given(s, in, column, false));
        if (column->dropped || column->generated_stored)
            continue;
        for (size_t i = 0; i < in->count; i++) {
            if (in->columns[i] == column && in->parts[i] != NULL)
                TRY_RETURN(bind_assigned_part(s, column, in->parts[i], e, in->values[i], &e));
            else if (in->columns[i] == column)
                e = in->values[i];
        }
        if (e == NULL)
            TRY_RETURN(uses_default(s, in, column)
                           ? bind_column_default(s, s->target_desc, column, &e)
                           : bind_target_default(s, column, &e));
        (*out)[(*count)++] = (struct assignment){.column = column->number, .value = e};
    }
    return STATUS_OK;
}

status bind_merge_insert(struct scope *s, const PgQuery__MergeWhenClause *n,
                         struct assignment **out, size_t *out_count)
{
    PgQuery__InsertStmt stmt = {
        .n_cols = n->n_target_list, .cols = n->target_list, .override = n->override};
    struct insert in = {.n = &stmt, .table = s->q->tables[s->named_table]->table};

    TRY_RETURN(find_columns(s, &in));
    in.table = s->target_desc;
    TRY_RETURN(bind_one_row(s, &in, &(PgQuery__List){.n_items = n->n_values, .items = n->values}));
    return make_assignments(s, &in, out, out_count);
}

NOINLINE status bind_insert(struct scope *s, const PgQuery__Node *node)
{
    const PgQuery__InsertStmt *n = node->insert_stmt;
    struct insert              in = {.n = n};

    TRY_RETURN(bind_with(s, n->with_clause));
    TRY_RETURN(bind_target_relation(s, n->relation));
    in.table = s->q->tables[s->named_table]->table;
    TRY_RETURN(find_columns(s, &in));
    in.table = s->target_desc;
    TRY_RETURN(own_syntax_is(node, OWN_AS_OF_SOURCE) ? bind_past_source(s, &in, own_syntax_of(node))
                                                     : bind_source(s, &in));
    TRY_RETURN(make_assignments(s, &in, &s->q->assignments, &s->q->assignment_count));
    /* Only now do the new row's columns become visible, because the source must not see them. */
    TRY_RETURN(scope_add_item(s, s->named_table));
    if (n->on_conflict_clause != NULL)
        TRY_RETURN(bind_on_conflict(s, n->on_conflict_clause));
    TRY_RETURN(bind_returning(s, n->returning_list, n->n_returning_list));
    return view_chain_leave(s);
}
