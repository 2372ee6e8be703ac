/* CREATE TABLE ... AS and SELECT ... INTO: create a table and fill it from a query. */
#include "sql/ddl/internal.h"
#include "sql/bind/expressions/collate.h"
#include "sql/bind/row_spool.h"
#include "sql/ddl/shards.h"

#include "sql/catalog/placement/storage_ids.h"
#include "sql/catalog/statistics.h"
#include "sql/facts.h"
#include "sql/eval/eval.h"
#include "sql/parse/own_syntax.h"
#include "sql/statement/past_rows.h"
#include "sql/table/table.h"
#include "sql/statement/runner.h"
#include "sql/types/user.h"
#include "sql/write/row_log.h"

status table_columns_of_query(const struct ddl *d, const PgQuery__IntoClause *into,
                              const struct query *q, struct table_desc *t)
{
    const struct target *targets =
        q->kind == QUERY_SELECT || q->kind == QUERY_VALUES ? q->targets : q->returning;
    size_t count = targets == q->targets ? q->target_count : q->returning_count;
    size_t named = 0;

    for (size_t i = 0; i < count; i++) {
        const char         *name = targets[i].name;
        struct column_desc *c;

        if (targets[i].hidden)
            continue;
        if (named < into->n_col_names)
            name = ddl_node_string(into->col_names[named]);
        named++;
        if (table_column_by_name(t, name) != NULL)
            return status_new(ST_DUPLICATE_COLUMN, "column \"%s\" specified more than once", name);
        TRY_RETURN(column_refuse_system_name(name));
        c = draft_add_column(d, t);
        c->name = name;
        c->type = targets[i].expr->type == OID_UNKNOWN ? OID_TEXT : targets[i].expr->type;
        TRY_RETURN(ddl_check(d, ACL_ON_TYPE, c->type, ACL_USAGE));
        c->typmod = targets[i].expr->typmod;
        c->collation = output_collation(targets[i].expr);
        if (c->collation == 0 && type_by_oid(c->type)->collatable)
            return status_hint(status_new(ST_INDETERMINATE_COLLATION,
                                          "no collation was derived for column \"%s\" with "
                                          "collatable type %s",
                                          name, type_by_oid(c->type)->sql_name),
                               "Use the COLLATE clause to set the collation explicitly.");
    }
    if (into->n_col_names > named)
        return status_new(ST_SYNTAX_ERROR, "too many column names were specified");
    return STATUS_OK;
}

void table_row_of_batch(const struct batch *b, size_t position, struct table_row *row)
{
    batch_read_row(b, position, row->values, row->nulls);
    row->key = SLICE_EMPTY;
}

struct destination {
    struct sql_context *c;
    struct table       *table;
    struct table_row    row;
};

static status insert_batch(void *arg, const struct batch *b)
{
    struct destination *to = arg;
    struct table_row   *row = &to->row;

    for (size_t i = 0; i < batch_live_count(b); i++) {
        table_row_of_batch(b, i, row);
        TRY_RETURN(table_insert(to->table, row));
        TRY_RETURN(row_log_insert(to->c, to->table, row));
    }
    return sql_check_interrupts(to->c);
}

static status take_arguments(const struct ddl *d, const PgQuery__ExecuteStmt *s, struct runner *r)
{
    const struct prepared *p = r->statement;

    if (p->param_count == 0)
        return STATUS_OK;
    if (s->n_params != p->param_count)
        return status_new(ST_SYNTAX_ERROR,
                          "wrong number of parameters for prepared statement \"%s\"", s->name);
    runner_alloc_params(r, p->param_count);
    for (size_t i = 0; i < p->param_count; i++) {
        struct expr *e;

        TRY_RETURN(bind_expression_node(d->c, r->arena, s->params[i], d->text, NULL,
                                        p->param_types[i], -1, "EXECUTE parameters", &e));
        TRY_RETURN(collate_expression(d->c, r->arena, e));
        TRY_RETURN(eval_constant(d->c, r->arena, e, &r->params[i], &r->param_nulls[i]));
    }
    return STATUS_OK;
}

/* The statement as the client has bound it; NULL: it has no parameters. */
static const struct runner *with_parameters(const struct ddl *d)
{
    const struct runner *outer = d->hooks != NULL ? d->hooks->outer : NULL;

    return outer != NULL && outer->param_count > 0 ? outer : NULL;
}

static void take_parameters(const struct runner *outer, struct runner *r)
{
    r->param_count = outer->param_count;
    r->params = outer->params;
    r->param_nulls = outer->param_nulls;
}

static status fill(const struct ddl *d, struct prepared *p, const PgQuery__Node *query,
                   const struct table_desc *t)
{
    const struct table_layout *layout;
    struct destination         to = {.c = d->c};
    struct runner              r;
    bool                       is_insert = statement_is(p->node, STATEMENT_INSERT);
    status                     st;

    runner_init(&r, d->c, p, d->c->account);
    if (query->node_case == PG_QUERY__NODE__NODE_EXECUTE_STMT)
        TRY(st, take_arguments(d, query->execute_stmt, &r), out);
    else if (with_parameters(d) != NULL)
        take_parameters(with_parameters(d), &r);
    r.is_lasting = true;
    r.instrument = d->hooks != NULL && d->hooks->measured != NULL;
    TRY(st, runner_open(&r), out);
    if (d->hooks != NULL && d->hooks->before_filling != NULL)
        TRY(st, d->hooks->before_filling(d->c, r.planned), out);
    TRY(st, table_layout_new(d->c, d->a, t, &layout), out);
    TRY(st, table_open(d->c, d->a, layout, &to.table), out);
    table_row_init(layout, d->a, &to.row);
    if (r.instrument)
        TRY(st, d->hooks->measured(d->hooks->measured_arg, &r, false), out);
    TRY(st, runner_run(&r, is_insert ? NULL : insert_batch, &to, &d->result->rows), out);
    if (!is_insert)
        catalog_note_changes(d->v, t->oid, d->result->rows, (int64_t)d->result->rows);
    if (r.instrument)
        st = d->hooks->measured(d->hooks->measured_arg, &r, true);
out:
    table_close(to.table);
    runner_deinit(&r);
    return st;
}

/* A function in the query may run DDL. The error rolls that back. */
static status refuse_changed(const struct ddl *d, const struct table_desc *t)
{
    const struct table_desc *now = catalog_peek_table(d->v, t->oid);

    if (now != NULL && now->storage_id == t->storage_id && now->column_count == t->column_count &&
        now->index_count == t->index_count && now->constraint_count == t->constraint_count)
        return STATUS_OK;
    return status_new(
        ST_OBJECT_IN_USE,
        "cannot change \"%s\" because it is being used by active queries in this session", t->name);
}

static status bind_in_past(const struct ddl *d, struct prepared *p)
{
    struct past past;
    status st = past_enter(d->c, d->a, own_syntax_of(p->node), d->text, with_parameters(d), &past);

    if (st_ok(st))
        st = prepared_bind(d->c, p);
    for (size_t i = 0; st_ok(st) && i < p->bound->query->target_count; i++) {
        struct target    *x = &p->bound->query->targets[i];
        struct type_place place;

        x->name = arena_strdup(d->a, x->name); /* the old descriptors end with the read */
        if (!x->hidden && type_oid_is_user(x->expr->type) &&
            !catalog_type_place(d->v, x->expr->type, &place))
            st = status_hint(status_new(ST_UNDEFINED_OBJECT,
                                        "the type of column \"%s\" no longer exists", x->name),
                             "Cast the column to text.");
    }
    past_leave(&past);
    return st;
}

/* Replace the query with an INSERT into the new table, which converts old values. */
static void turn_into_insert(const struct ddl *d, struct prepared *p, const struct table_desc *t)
{
    struct own_syntax   *own = ARENA_NEW(d->a, struct own_syntax);
    PgQuery__InsertStmt *insert = ARENA_NEW(d->a, PgQuery__InsertStmt);
    PgQuery__Node        node = PG_QUERY__NODE__INIT;

    *own = *own_syntax_of(p->node);
    own->kind = OWN_AS_OF_SOURCE;
    own->param_count = 0; /* their types are known */
    pg_query__insert_stmt__init(insert);
    pg_query__range_var__init(insert->relation = ARENA_NEW(d->a, PgQuery__RangeVar));
    insert->relation->schemaname =
        arena_strdup(d->a, catalog_peek_schema(d->v, t->schema_oid)->name);
    insert->relation->relname = arena_strdup(d->a, t->name);
    insert->select_stmt = own_syntax_attach(d->a, *p->node, NULL);
    node.node_case = PG_QUERY__NODE__NODE_INSERT_STMT;
    node.insert_stmt = insert;
    planned_unref(p->bound);
    p->bound = NULL;
    p->node = own_syntax_attach(d->a, node, own);
    p->forbids_params = false;
}

static status define_and_fill(const struct ddl *d, struct prepared *p, const PgQuery__Node *query,
                              const PgQuery__IntoClause *into, struct table_desc *t)
{
    bool reads_past = own_syntax_is(p->node, OWN_AS_OF);

    TRY_RETURN(reads_past ? bind_in_past(d, p) : prepared_bind(d->c, p));
    for (size_t i = 0; i < p->bound->table_count; i++)
        facts_note_relation(d->c, p->bound->table_oids[i], false);
    TRY_RETURN(table_columns_of_query(d, into, p->bound->query, t));
    TRY_RETURN(storage_id_settle(d->v, t));
    index_add_row_id(d, t);
    TRY_RETURN(shards_of_new_table(d, t, into->options, into->n_options));
    TRY_RETURN(table_options_change(d, t, into->options, into->n_options, true));
    TRY_RETURN(storage_is_new(d, t));
    TRY_RETURN(catalog_put_table(d->v, t));
    if (into->skip_data)
        return STATUS_OK;
    d->result->tag = "SELECT";
    d->result->has_rows = true;
    if (reads_past)
        turn_into_insert(d, p, t);
    TRY_RETURN(fill(d, p, query, t));
    return refuse_changed(d, t);
}

/* A copy of the session's statement, which keeps its own plans. */
static status copy_prepared(const struct ddl *d, const char *name, struct prepared *p)
{
    size_t                      count = 0, i = 0;
    const struct prepared_info *all =
        d->c->facts != NULL ? d->c->facts->prepared(d->c, d->a, &count) : NULL;

    while (i < count && !ddl_equal(all[i].name, name))
        i++;
    if (i == count)
        return status_new(ST_INVALID_STATEMENT_NAME, "prepared statement \"%s\" does not exist",
                          name);
    TRY_RETURN(prepared_parse(d->c, p, slice_cstr(all[i].statement)));
    if (p->node != NULL && p->node->node_case == PG_QUERY__NODE__NODE_PREPARE_STMT)
        p->node = p->node->prepare_stmt->query;
    if (p->node == NULL || p->node->node_case != PG_QUERY__NODE__NODE_SELECT_STMT)
        return status_new(ST_WRONG_OBJECT_TYPE, "prepared statement is not a SELECT");
    prepared_set_param_types(p, all[i].param_types, all[i].param_count);
    return STATUS_OK;
}

static status create_as(const struct ddl *d, const PgQuery__Node *query,
                        const PgQuery__IntoClause *into, bool if_not_exists)
{
    struct table_desc *t;
    struct prepared   *p;
    bool               taken;
    status             st = STATUS_OK;

    TRY_RETURN(options_check(d, into->options, into->n_options, OPTIONS_OF_TABLE));
    TRY_RETURN(table_begin(d, into->rel, if_not_exists, &taken, &t));
    if (t == NULL)
        return STATUS_OK;
    if (taken)
        return status_new(ST_DUPLICATE_TABLE, "relation \"%s\" already exists", t->name);
    TRY_RETURN(table_set_on_commit(t, into->on_commit));
    p = prepared_new(d->c, "");
    p->text.data = d->text; /* for the positions of errors */
    p->node = query;
    if (query->node_case == PG_QUERY__NODE__NODE_EXECUTE_STMT)
        st = copy_prepared(d, query->execute_stmt->name, p);
    else if (with_parameters(d) != NULL)
        prepared_set_param_types(p, d->hooks->outer->statement->param_types,
                                 d->hooks->outer->param_count);
    else
        p->forbids_params = true;
    if (st_ok(st))
        st = define_and_fill(d, p, query, into, t);
    prepared_unref(p);
    return st;
}

status ddl_create_table_as(const struct ddl *d, const PgQuery__CreateTableAsStmt *s)
{
    return create_as(d, s->query, s->into, s->if_not_exists);
}

status ddl_select_into(const struct ddl *d, const PgQuery__Node *node)
{
    PgQuery__SelectStmt select = *node->select_stmt;
    PgQuery__Node       copy = *node;

    select.into_clause = NULL;
    copy.select_stmt = &select;
    return create_as(d, &copy, node->select_stmt->into_clause, false);
}
