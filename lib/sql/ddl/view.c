/* CREATE VIEW: the query's text, and the relations and columns that it reads. */
#include "sql/ddl/view.h"

#include <strings.h>

#include "sql/bind/expressions/collate.h"
#include "sql/bind/rewrite/view_write.h"
#include "sql/catalog/named/collation.h"
#include "sql/catalog/rule.h"
#include "sql/types/user.h"

/* ---- what a query reads ---- */

struct reads {
    const struct ddl           *d;
    struct relation_dependency *items;
    size_t                      count, capacity;
    struct view_source         *constraints; /* that ON CONFLICT names */
    size_t                      constraint_count, constraint_capacity;
    uint32_t                    watched;       /* a relation; 0: none */
    bool                        scans_watched; /* not only its row type or its name */
};

static void add_dependency(struct reads *r, uint32_t table, int16_t column)
{
    for (size_t i = 0; i < r->count; i++)
        if (r->items[i].table_oid == table && r->items[i].column == column)
            return;
    ARENA_GROW(r->d->a, r->items, r->count, r->capacity);
    r->items[r->count++] = (struct relation_dependency){.table_oid = table, .column = column};
}

/* Expressions name tables of their own query or of outer ones. */
struct scope {
    const struct query *query;
    const struct scope *outer;
};

struct walk {
    struct reads       *reads;
    const struct scope *scope;
};

static void read_query(struct reads *r, const struct query *q, const struct scope *outer);

static size_t function_count(const struct table_ref *ref)
{
    return ref->several_functions ? ref->function->list.count : 1;
}

/* The relation whose rows a function in FROM returns; NULL: it returns something else. */
static const struct table_desc *relation_of_function(const struct reads     *r,
                                                     const struct table_ref *ref, size_t position)
{
    const struct expr *call =
        ref->several_functions ? ref->function->list.args[position] : ref->function;

    return ref->function_items[position].unpacks
               ? catalog_peek_table(r->d->v, row_type_relation(type_base_oid(call->type)))
               : NULL;
}

/* `column` counts from 1 through the columns of all functions of the item. */
static void read_field(struct reads *r, const struct table_ref *ref, size_t column)
{
    size_t i = 0;

    while (i < function_count(ref) && column > ref->function_items[i].column_count)
        column -= ref->function_items[i++].column_count;
    const struct table_desc *t = i < function_count(ref) ? relation_of_function(r, ref, i) : NULL;

    for (size_t k = 0; t != NULL && column > 0 && k < t->column_count; k++)
        if (!t->columns[k].dropped && --column == 0)
            add_dependency(r, t->oid, t->columns[k].number);
}

static void read_column(const struct walk *w, const struct expr *e)
{
    const struct scope *s = w->scope;
    int                 up = e->column.levels_up;

    while (up > 0 && s != NULL) {
        s = s->outer;
        up--;
    }
    if (s == NULL || (size_t)e->column.table >= s->query->table_count)
        return;
    const struct table_ref *ref = s->query->tables[e->column.table];

    if (ref->kind == TABLE_REF_FUNCTION && e->column.column >= 0)
        read_field(w->reads, ref, (size_t)e->column.column);
    if (ref->kind != TABLE_REF_RELATION && !(ref->table != NULL && ref->query != NULL))
        return;
    if (e->column.column > 0) /* a whole row depends on no particular column */
        add_dependency(w->reads, ref->table->oid, e->column.column);
}

/* 'name'::regclass */
static void read_constant(const struct walk *w, const struct expr *e)
{
    uint32_t    oid = (uint32_t)e->constant.value.i, schema;
    const char *name;

    if (e->type == OID_REGCLASS && !e->constant.is_null && oid >= OID_FIRST_USER &&
        catalog_relation_name(w->reads->d->v, oid, &schema, &name))
        add_dependency(w->reads, oid, 0);
}

static bool read_child(struct expr **child, void *ctx)
{
    struct walk *w = ctx;

    if (*child == NULL)
        return true;
    if ((*child)->kind == EXPR_COLUMN)
        read_column(w, *child);
    if ((*child)->kind == EXPR_CONST)
        read_constant(w, *child);
    if ((*child)->kind == EXPR_SUBQUERY)
        read_query(w->reads, (*child)->subquery.query, w->scope);
    return expr_walk_children(*child, read_child, ctx);
}

static void read_expr(struct walk *w, struct expr *e)
{
    if (e != NULL)
        (void)read_child(&e, w);
}

static void read_from(struct walk *w, const struct from_node *f)
{
    if (f == NULL || f->kind != FROM_JOIN)
        return;
    read_from(w, f->left);
    read_from(w, f->right);
    read_expr(w, f->on);
}

static void read_set_op(struct reads *r, const struct set_op *op, const struct scope *outer)
{
    if (op == NULL)
        return;
    read_set_op(r, op->left_op, outer);
    read_set_op(r, op->right_op, outer);
    if (op->left_query != NULL)
        read_query(r, op->left_query, outer);
    if (op->right_query != NULL)
        read_query(r, op->right_query, outer);
}

static void read_tables(struct walk *w, const struct query *q)
{
    for (size_t i = 0; i < q->table_count; i++) {
        const struct table_ref *ref = q->tables[i];

        if (ref->table != NULL) {
            add_dependency(w->reads, ref->table->oid, 0);
            w->reads->scans_watched |= ref->table->oid == w->reads->watched;
        }
        for (size_t k = 0; ref->kind == TABLE_REF_FUNCTION && k < function_count(ref); k++)
            if (relation_of_function(w->reads, ref, k) != NULL)
                add_dependency(w->reads, relation_of_function(w->reads, ref, k)->oid, 0);
        /* The query inside a referenced view is not a direct dependency. */
        if (ref->query != NULL && ref->table == NULL)
            read_query(w->reads, ref->query, w->scope);
        read_expr(w, ref->function);
        for (size_t row = 0; row < ref->value_row_count; row++)
            for (size_t k = 0; k < ref->column_count; k++)
                read_expr(w, ref->values[row][k]);
    }
}

static void read_sets(struct walk *w, const struct assignment *sets, size_t count)
{
    const struct query *q = w->scope->query;

    for (size_t i = 0; i < count; i++) {
        add_dependency(w->reads, q->tables[q->target_table]->table->oid, sets[i].column);
        read_expr(w, sets[i].value);
    }
}

static void read_arbiter(struct reads *r, const struct query *q)
{
    const struct table_desc *t = q->tables[q->target_table]->table;

    for (size_t i = 0; q->on_conflict->names_constraint && i < t->constraint_count; i++) {
        const struct constraint_desc *c = &t->constraints[i];

        if (!constraint_owns_index(c->kind) || c->index_oid != q->on_conflict->arbiters[0])
            continue;
        ARENA_GROW(r->d->a, r->constraints, r->constraint_count, r->constraint_capacity);
        r->constraints[r->constraint_count++] =
            (struct view_source){.oid = c->oid, .schema = RULE_CONSTRAINT_SCHEMA, .name = c->name};
    }
}

/* Write targets, which only the text of a rule has. */
static void read_writes(struct walk *w, const struct query *q)
{
    read_sets(w, q->assignments, q->assignment_count);
    if (q->on_conflict != NULL) {
        read_arbiter(w->reads, q);
        for (size_t i = 0; i < q->on_conflict->part_count; i++)
            read_expr(w, q->on_conflict->parts[i]);
        read_expr(w, q->on_conflict->predicate);
        read_sets(w, q->on_conflict->sets, q->on_conflict->set_count);
        read_expr(w, q->on_conflict->where);
    }
    for (size_t i = 0; i < q->returning_count; i++)
        read_expr(w, q->returning[i].expr);
    for (size_t i = 0; i < q->rule_action_count; i++)
        read_query(w->reads, q->rule_actions[i], w->scope);
}

static void read_query(struct reads *r, const struct query *q, const struct scope *outer)
{
    struct scope scope = {.query = q, .outer = outer};
    struct walk  w = {.reads = r, .scope = &scope};

    for (size_t i = 0; i < q->cte_count; i++) {
        read_query(r, q->ctes[i].query, &scope);
        if (q->ctes[i].recursive != NULL)
            read_query(r, q->ctes[i].recursive, &scope);
    }
    read_tables(&w, q);
    read_from(&w, q->from);
    read_expr(&w, q->where);
    for (size_t i = 0; i < q->target_count; i++)
        read_expr(&w, q->targets[i].expr);
    read_expr(&w, q->having);
    read_expr(&w, q->limit);
    read_expr(&w, q->offset);
    read_set_op(r, q->set_op, &scope);
    read_writes(&w, q);
}

/* ---- CREATE VIEW ---- */

static status print_query(const struct ddl *d, const struct query *q, const char **text)
{
    SCOPED(buf) struct buf out = {0};

    buf_init(&out, NULL);
    TRY_RETURN(deparse_query(d->c, d->a, q, DEPARSE_STORED, -1, &out));
    *text = arena_strdup(d->a, buf_cstr(&out));
    return STATUS_OK;
}

status view_describe_source(const struct ddl *d, const struct table_desc *t,
                            struct view_source *out)
{
    const struct schema_desc *schema;

    TRY_RETURN(catalog_schema_by_oid(d->v, t->schema_oid, &schema));
    *out = (struct view_source){.oid = t->oid,
                                .schema = schema != NULL ? schema->name : "",
                                .name = t->name,
                                .column_count = t->column_count};
    out->columns = ARENA_ARRAY(d->a, const char *, t->column_count + 1);
    for (size_t i = 0; i < t->column_count; i++)
        out->columns[i] = t->columns[i].dropped ? NULL : t->columns[i].name;
    return STATUS_OK;
}

status query_store(const struct ddl *d, const struct query *q, struct stored_query *out)
{
    struct reads             r = {.d = d};
    const struct table_desc *read;

    read_query(&r, q, NULL);
    *out = (struct stored_query){.depends = r.items, .depends_count = r.count};
    TRY_RETURN(print_query(d, q, &out->text));
    out->sources = ARENA_ARRAY(d->a, struct view_source, r.count + r.constraint_count + 1);
    for (size_t i = 0; i < r.count; i++) {
        if (r.items[i].column != 0 || r.items[i].table_oid < OID_FIRST_USER)
            continue;
        TRY_RETURN(catalog_lock_by_oid(d->v, r.items[i].table_oid, TABLE_LOCK_READ, &read));
        if (read != NULL)
            TRY_RETURN(view_describe_source(d, read, &out->sources[out->source_count++]));
    }
    for (size_t i = 0; i < r.constraint_count; i++)
        out->sources[out->source_count++] = r.constraints[i];
    return STATUS_OK;
}

status view_store_query(const struct ddl *d, const struct query *q, struct table_desc *t)
{
    struct stored_query stored;

    TRY_RETURN(query_store(d, q, &stored));
    t->view_text = stored.text;
    t->depends = stored.depends;
    t->depends_count = stored.depends_count;
    t->sources = stored.sources;
    t->source_count = stored.source_count;
    return STATUS_OK;
}

static status view_columns(const struct ddl *d, const PgQuery__ViewStmt *s, struct query *q,
                           struct table_desc *t)
{
    size_t named = 0;

    for (size_t i = 0; i < q->target_count; i++) {
        struct target      *target = &q->targets[i];
        struct column_desc *c;

        if (target->hidden)
            continue;
        if (named < s->n_aliases)
            target->name = ddl_node_string(s->aliases[named]);
        named++;
        if (target->expr->type == OID_RECORD_ARRAY)
            return status_new(ST_INVALID_TABLE_DEFINITION, "column \"%s\" has pseudo-type record[]",
                              target->name);
        c = draft_add_column(d, t);
        c->name = target->name;
        c->type = target->expr->type == OID_UNKNOWN ? OID_TEXT : target->expr->type;
        c->typmod = target->expr->typmod;
        c->collation = output_collation(target->expr);
    }
    if (s->n_aliases > named)
        return status_new(ST_SYNTAX_ERROR, "CREATE VIEW specifies more column names than columns");
    return STATUS_OK;
}

/* Earlier releases stored the default collation where a name or a cast gives C or POSIX. */
static bool was_stored_as_default(const struct column_desc *c, const struct expr *e)
{
    return (c->collation == OID_COLLATION_C || c->collation == OID_COLLATION_POSIX) &&
           (e->collation == OID_COLLATION_DEFAULT || c->type == OID_NAME);
}

/* OR REPLACE may only append columns. */
static status check_replacement(const struct ddl *d, const struct table_desc *before,
                                const struct table_desc *t, const struct query *q)
{
    if (before->kind != RELATION_VIEW)
        return status_new(ST_WRONG_OBJECT_TYPE, "\"%s\" is not a view", before->name);
    if (t->column_count < before->column_count)
        return status_new(ST_INVALID_TABLE_DEFINITION, "cannot drop columns from view");
    for (size_t i = 0; i < before->column_count; i++) {
        const struct column_desc *old = &before->columns[i], *new_ = &t->columns[i];

        if (!ddl_equal(old->name, new_->name))
            return status_hint(
                status_new(ST_INVALID_TABLE_DEFINITION,
                           "cannot change name of view column \"%s\" to \"%s\"", old->name,
                           new_->name),
                "Use ALTER VIEW ... RENAME COLUMN ... to change name of view column instead.");
        if (old->type != new_->type || old->typmod != new_->typmod)
            return status_new(ST_INVALID_TABLE_DEFINITION,
                              "cannot change data type of view column \"%s\" from %s to %s",
                              old->name, type_format(d->a, old->type, old->typmod),
                              type_format(d->a, new_->type, new_->typmod));
        if (old->collation != new_->collation && (old->collation != OID_COLLATION_DEFAULT ||
                                                  !was_stored_as_default(new_, q->targets[i].expr)))
            return status_new(ST_INVALID_TABLE_DEFINITION,
                              "cannot change collation of view column \"%s\" from \"%s\" to \"%s\"",
                              old->name, collation_label(d->v, d->a, old->collation),
                              collation_label(d->v, d->a, new_->collation));
    }
    return STATUS_OK;
}

/* ---- options ---- */

/* The value in its stored form. */
static status option_value(const struct ddl *d, const PgQuery__DefElem *option, const char **out)
{
    const char *name = option->defname;
    const char *text = option->arg == NULL ? "true" : defelem_text(d, option);
    bool        is_on;

    if (ddl_equal(name, "check_option")) {
        *out = text != NULL && strcasecmp(text, "local") == 0 ? "local" : "cascaded";
        if (text == NULL || strcasecmp(text, *out) != 0)
            return status_detail(status_new(ST_INVALID_PARAMETER_VALUE,
                                            "invalid value for enum option \"%s\": %s", name, text),
                                 "Valid values are \"local\" and \"cascaded\".");
        return STATUS_OK;
    }
    if (!ddl_equal(name, "security_invoker") && !ddl_equal(name, "security_barrier"))
        return status_new(ST_INVALID_PARAMETER_VALUE, "unrecognized parameter \"%s\"", name);
    if (text == NULL || !option_bool(text, &is_on))
        return status_new(ST_INVALID_PARAMETER_VALUE, "invalid value for boolean option \"%s\": %s",
                          name, text);
    *out = is_on ? "true" : "false";
    return STATUS_OK;
}

static status given_twice(const char *name)
{
    return status_new(ST_INVALID_PARAMETER_VALUE, "parameter \"%s\" specified more than once",
                      name);
}

static status set_options(const struct ddl *d, PgQuery__Node *const *options, size_t count,
                          struct table_desc *t)
{
    for (size_t i = 0; i < count; i++) {
        const char *name = options[i]->def_elem->defname, *value = NULL;

        for (size_t k = 0; k < i; k++)
            if (ddl_equal(name, options[k]->def_elem->defname))
                return given_twice(name);
        TRY_RETURN(option_value(d, options[i]->def_elem, &value));
        relation_put_option(d, t, name, value);
    }
    return STATUS_OK;
}

static status refuse_needless_check(const struct table_desc *t, const struct query *q)
{
    const char *obstacle = view_write_obstacle(q, true);

    if (view_option(t, "check_option") == NULL || obstacle == NULL)
        return STATUS_OK;
    return status_hint(
        ddl_unsupported("WITH CHECK OPTION is supported only on automatically updatable views"),
        "%s", obstacle);
}

status view_alter_options(const struct ddl *d, const struct table_desc *before,
                          const PgQuery__AlterTableCmd *cmd)
{
    const PgQuery__List *options = cmd->def->list;
    struct table_desc   *t = table_desc_copy(d->a, before, 0);

    if (cmd->subtype == PG_QUERY__ALTER_TABLE_TYPE__AT_SetRelOptions) {
        struct query *q;

        TRY_RETURN(set_options(d, options->items, options->n_items, t));
        TRY_RETURN(bind_view_text(d->c, d->a, t, &q));
        TRY_RETURN(refuse_needless_check(t, q));
    } else {
        TRY_RETURN(options_check_reset(options->items, options->n_items));
        for (size_t i = 0; i < options->n_items; i++)
            relation_put_option(d, t, options->items[i]->def_elem->defname, NULL);
    }
    return catalog_put_table(d->v, t);
}

static status take_options(const struct ddl *d, const PgQuery__ViewStmt *s, struct table_desc *t)
{
    TRY_RETURN(set_options(d, s->options, s->n_options, t));
    if (s->with_check_option <= PG_QUERY__VIEW_CHECK_OPTION__NO_CHECK_OPTION)
        return STATUS_OK;
    if (view_option(t, "check_option") != NULL)
        return given_twice("check_option");
    relation_put_option(d, t, "check_option",
                        s->with_check_option == PG_QUERY__VIEW_CHECK_OPTION__LOCAL_CHECK_OPTION
                            ? "local"
                            : "cascaded");
    return STATUS_OK;
}

/* ---- the statement ---- */

/* A view may use its own row type, for example as the result of a function. */
static status finish_view(const struct ddl *d, struct query *q, struct table_desc *t)
{
    struct reads r = {.d = d, .watched = t->oid};

    read_query(&r, q, NULL);
    if (r.scans_watched)
        return status_new(ST_INVALID_OBJECT_DEFINITION,
                          "infinite recursion detected in rules for relation \"%s\"", t->name);
    TRY_RETURN(view_store_query(d, q, t));
    return catalog_put_table(d->v, t);
}

static status refuse_same_names(const struct table_desc *t)
{
    for (size_t i = 0; i < t->column_count; i++)
        if (table_column_by_name(t, t->columns[i].name) != &t->columns[i])
            return status_new(ST_DUPLICATE_COLUMN, "column \"%s\" specified more than once",
                              t->columns[i].name);
    return STATUS_OK;
}

/* Keep the properties of the old columns other than their definitions. */
static void keep_columns(const struct table_desc *before, struct table_desc *t)
{
    for (size_t i = 0; i < before->column_count; i++) {
        t->columns[i].comment = before->columns[i].comment;
        t->columns[i].acl = before->columns[i].acl;
        t->columns[i].default_text = before->columns[i].default_text;
        t->columns[i].default_sequence_oid = before->columns[i].default_sequence_oid;
    }
}

bool query_reads_temporary(const struct ddl *d, const struct query *q)
{
    struct reads r = {.d = d};

    read_query(&r, q, NULL);
    for (size_t i = 0; i < r.count; i++) {
        const struct table_desc *t = catalog_peek_table(d->v, r.items[i].table_oid);

        if (t != NULL && t->is_temporary)
            return true;
    }
    return false;
}

/* A view of something temporary is temporary. */
static status view_schema(const struct ddl *d, PgQuery__RangeVar name, const struct query *q,
                          const struct schema_desc **out)
{
    if (ddl_equal(name.relpersistence, "u"))
        return status_new(ST_SYNTAX_ERROR,
                          "views cannot be unlogged because they do not have storage");
    if (!ddl_equal(name.relpersistence, "t") && query_reads_temporary(d, q)) {
        name.relpersistence = arena_strdup(d->a, "t");
        ddl_notice(d, status_new(ST_SUCCESS, "view \"%s\" will be a temporary view", name.relname));
    }
    return ddl_target_schema(d, &name, out);
}

status ddl_create_view(const struct ddl *d, const PgQuery__ViewStmt *s)
{
    const struct schema_desc *schema;
    const struct table_desc  *before = NULL;
    struct table_desc        *t = ARENA_NEW(d->a, struct table_desc);
    struct query             *q;
    bool                      taken;

    TRY_RETURN(take_options(d, s, t));
    TRY_RETURN(bind_view_node(d->c, d->a, s->query, d->text, &q));
    TRY_RETURN(view_schema(d, *s->view, q, &schema));
    TRY_RETURN(refuse_needless_check(t, q));
    TRY_RETURN(view_columns(d, s, q, t));
    TRY_RETURN(ddl_claim_relation(d, schema, s->view->relname, &taken));
    if (s->replace && taken) {
        TRY_RETURN(catalog_table_by_name_for_change(d->v, schema->name, s->view->relname, &before));
        if (before == NULL)
            return status_new(ST_WRONG_OBJECT_TYPE, "\"%s\" is not a view", s->view->relname);
        TRY_RETURN(check_replacement(d, before, t, q));
        t->oid = before->oid;
        t->owner_oid = before->owner_oid;
        t->comment = before->comment;
        t->acl = before->acl;
        t->type_acl = before->type_acl;
        t->rule_count = before->rule_count;
        t->rules = before->rules;
        t->trigger_count = before->trigger_count;
        t->triggers = before->triggers;
        keep_columns(before, t);
    } else {
        TRY_RETURN(catalog_new_oid(d->v, &t->oid));
        t->owner_oid = d->c->user_oid;
        t->acl = default_privileges_for(d, ACL_ON_TABLE, t->owner_oid, schema->oid);
    }
    TRY_RETURN(refuse_same_names(t));
    if (taken && !s->replace)
        return status_new(ST_DUPLICATE_TABLE, "relation \"%s\" already exists", s->view->relname);
    t->kind = RELATION_VIEW;
    t->name = s->view->relname;
    t->schema_oid = schema->oid;
    t->is_temporary = schema->is_temporary;
    t->database_oid = schema->database_oid;
    return finish_view(d, q, t);
}

/* ---- stored queries ---- */
