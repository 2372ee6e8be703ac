/* information_schema: the SQL standard's views of databases, schemas, tables, columns, constraints,
 * sequences and views, with PostgreSQL's columns and values. */
#include "sql/access/access.h"
#include "sql/bind/rewrite/trigger.h"
#include "sql/bind/rewrite/view_write.h"
#include "sql/catalog/partition.h"
#include "sql/catalog/database_traits.h"
#include "sql/catalog/policy.h"
#include "sql/system/rows.h"
#include "sql/catalog/search.h"
#include "sql/sequence/sequence.h"
#include "sql/catalog/temporary.h"
#include "sql/system/type_rows.h"

static const char *database_name(struct rows *r)
{
    const struct object *o = view_peek(r->v, OBJECT_DATABASE, r->v->database_oid);

    return o != NULL ? o->database->name : r->c->database;
}

static const char *yes_no(bool yes)
{
    return yes ? "YES" : "NO";
}

#define NAME_OF_TABLE(r, relation, catalog_, schema_, name_, t)                                    \
    do {                                                                                           \
        row_text((r), COLUMN_AT(relation, catalog_), database_name(r));                            \
        row_text((r), COLUMN_AT(relation, schema_), row_schema_name((r), (t)->schema_oid));        \
        row_text((r), COLUMN_AT(relation, name_), (t)->name);                                      \
    } while (0)

/* ---- visibility ---- */

static bool owns(const struct rows *r, const struct table_desc *t)
{
    return access_has_role(r->v, r->c->user_oid, t->owner_oid);
}

static bool is_listed(const struct rows *r, const struct table_desc *t)
{
    return !relation_is_materialized(t) && t->kind != RELATION_COMPOSITE &&
           !catalog_is_other_temp(r->v, t->schema_oid);
}

/* A table is visible to its owner, and to a role with one of the privileges on the table or on any
 * column. */
static bool shows(const struct rows *r, const struct table_desc *t, uint32_t any)
{
    return is_listed(r, t) && (owns(r, t) || access_has_column(r->v, r->c->user_oid, t, 0, any));
}

static bool shows_column(const struct rows *r, const struct table_desc *t, int16_t column)
{
    return is_listed(r, t) && (owns(r, t) || access_has_column(r->v, r->c->user_oid, t, column,
                                                               acl_kind_privileges(ACL_ON_COLUMN)));
}

/* ---- schemata, tables, views ---- */

status scan_information_schema_catalog_name(struct rows *r)
{
    row_begin(r);
    row_text(r, COLUMN_AT(information_schema_catalog_name, catalog_name), database_name(r));
    return row_end(r);
}

status scan_schemata(struct rows *r)
{
    const struct schema_desc **list;
    size_t                     count;

    TRY_RETURN(catalog_list_schemas(r->v, r->a, &list, &count));
    for (size_t i = 0; i < count; i++) {
        if (!access_has_role(r->v, r->c->user_oid, list[i]->owner_oid) &&
            !access_has(r->v, r->c->user_oid, ACL_ON_SCHEMA, list[i]->oid, ACL_ALL))
            continue;
        row_begin(r);
        row_text(r, COLUMN_AT(schemata, catalog_name), database_name(r));
        row_text(r, COLUMN_AT(schemata, schema_name), list[i]->name);
        row_text(r, COLUMN_AT(schemata, schema_owner), row_role_name(r, list[i]->owner_oid));
        TRY_RETURN(row_end(r));
    }
    return STATUS_OK;
}

status scan_tables(struct rows *r)
{
    const struct table_desc **list;
    size_t                    count;

    TRY_RETURN(catalog_list_tables(r->v, r->a, &list, &count));
    for (size_t i = 0; i < count; i++) {
        const struct table_desc *t = list[i];

        if (t->kind == RELATION_SEQUENCE || !shows(r, t, ACL_ALL))
            continue;
        struct writable w;

        TRY_RETURN(relation_writable(r->c, r->a, t, &w));
        row_begin(r);
        NAME_OF_TABLE(r, tables, table_catalog, table_schema, table_name, t);
        row_text(r, COLUMN_AT(tables, table_type),
                 t->kind == RELATION_VIEW ? "VIEW"
                 : t->is_temporary        ? "LOCAL TEMPORARY"
                                          : "BASE TABLE");
        row_text(r, COLUMN_AT(tables, is_insertable_into), yes_no(w.inserts));
        row_text(r, COLUMN_AT(tables, is_typed), "NO");
        TRY_RETURN(row_end(r));
    }
    return STATUS_OK;
}

static status view_text(struct rows *r, const struct table_desc *t, const char **out)
{
    SCOPED(buf) struct buf text = {0};
    struct query          *q;

    *out = NULL;
    if (t->view_text == NULL)
        return STATUS_OK;
    TRY_RETURN(bind_view_text(r->c, r->a, t, &q));
    TRY_RETURN(deparse_query(r->c, r->a, q, DEPARSE_PLAIN, 0, &text));
    *out = arena_printf(r->a, "%s;", buf_cstr(&text));
    return STATUS_OK;
}

static status view_row(struct rows *r, const struct table_desc *t, const struct writable *w)
{
    const char *text, *check = view_option(t, "check_option");

    TRY_RETURN(view_text(r, t, &text));
    row_begin(r);
    NAME_OF_TABLE(r, views, table_catalog, table_schema, table_name, t);
    row_text(r, COLUMN_AT(views, view_definition), owns(r, t) ? text : NULL);
    row_text(r, COLUMN_AT(views, check_option),
             check == NULL                 ? "NONE"
             : strcmp(check, "local") == 0 ? "LOCAL"
                                           : "CASCADED");
    row_text(r, COLUMN_AT(views, is_updatable), yes_no(w->updates && w->deletes));
    row_text(r, COLUMN_AT(views, is_insertable_into), yes_no(w->inserts));
    row_text(r, COLUMN_AT(views, is_trigger_updatable),
             yes_no(triggers_take_over(t, QUERY_UPDATE)));
    row_text(r, COLUMN_AT(views, is_trigger_deletable),
             yes_no(triggers_take_over(t, QUERY_DELETE)));
    row_text(r, COLUMN_AT(views, is_trigger_insertable_into),
             yes_no(triggers_take_over(t, QUERY_INSERT)));
    return row_end(r);
}

status scan_views(struct rows *r)
{
    const struct table_desc **list;
    size_t                    count;

    TRY_RETURN(catalog_list_tables(r->v, r->a, &list, &count));
    for (size_t i = 0; i < count; i++) {
        struct writable w;

        if (list[i]->kind == RELATION_VIEW && shows(r, list[i], ACL_ALL)) {
            TRY_RETURN(relation_writable(r->c, r->a, list[i], &w));
            TRY_RETURN(view_row(r, list[i], &w));
        }
    }
    return STATUS_OK;
}

status scan_pg_views(struct rows *r)
{
    const struct table_desc **list;
    size_t                    count;

    TRY_RETURN(catalog_list_tables(r->v, r->a, &list, &count));
    for (size_t i = 0; i < count; i++) {
        const char *text;

        if (list[i]->kind != RELATION_VIEW)
            continue;
        TRY_RETURN(view_text(r, list[i], &text));
        row_begin(r);
        row_text(r, COLUMN_AT(pg_views, schemaname), row_schema_name(r, list[i]->schema_oid));
        row_text(r, COLUMN_AT(pg_views, viewname), list[i]->name);
        row_text(r, COLUMN_AT(pg_views, viewowner), row_role_name(r, list[i]->owner_oid));
        row_text(r, COLUMN_AT(pg_views, definition), text);
        TRY_RETURN(row_end(r));
    }
    return STATUS_OK;
}

status scan_pg_matviews(struct rows *r)
{
    const struct table_desc **list;
    size_t                    count;

    TRY_RETURN(catalog_list_tables(r->v, r->a, &list, &count));
    for (size_t i = 0; i < count; i++) {
        const struct table_desc *t = list[i];
        const char              *text;

        if (!relation_is_materialized(t))
            continue;
        TRY_RETURN(view_text(r, t, &text));
        row_begin(r);
        row_text(r, COLUMN_AT(pg_matviews, schemaname), row_schema_name(r, t->schema_oid));
        row_text(r, COLUMN_AT(pg_matviews, matviewname), t->name);
        row_text(r, COLUMN_AT(pg_matviews, matviewowner), row_role_name(r, t->owner_oid));
        row_bool(r, COLUMN_AT(pg_matviews, hasindexes), t->index_count > 1);
        row_bool(r, COLUMN_AT(pg_matviews, ispopulated), !t->is_unpopulated);
        row_text(r, COLUMN_AT(pg_matviews, definition), text);
        TRY_RETURN(row_end(r));
    }
    return STATUS_OK;
}

/* ---- columns ---- */

static status column_default(struct rows *r, const struct table_desc *t,
                             const struct column_desc *c)
{
    SCOPED(buf) struct buf text = {0};
    struct expr           *e;

    if (c->default_text == NULL || c->identity != IDENTITY_NONE)
        return STATUS_OK;
    TRY_RETURN(bind_expression_text(r->c, r->a, c->default_text, t, 0, -1, &e));
    TRY_RETURN(deparse_expr(r->c, r->a, e, t, DEPARSE_PLAIN, &text));
    row_text(r,
             c->generated_stored ? COLUMN_AT(columns, generation_expression)
                                 : COLUMN_AT(columns, column_default),
             arena_strdup(r->a, buf_cstr(&text)));
    return STATUS_OK;
}

static void column_identity(struct rows *r, const struct column_desc *c)
{
    const struct object *o =
        c->identity == IDENTITY_NONE ? NULL : view_peek(r->v, OBJECT_TABLE, c->sequence_oid);

    row_text(r, COLUMN_AT(columns, is_identity), yes_no(c->identity != IDENTITY_NONE));
    row_text(r, COLUMN_AT(columns, identity_cycle), "NO");
    if (o == NULL)
        return;
    const struct sequence_desc *q = &o->table->sequence;
    row_text(r, COLUMN_AT(columns, identity_generation),
             c->identity == IDENTITY_ALWAYS ? "ALWAYS" : "BY DEFAULT");
    row_text(r, COLUMN_AT(columns, identity_start),
             arena_printf(r->a, "%lld", (long long)q->start));
    row_text(r, COLUMN_AT(columns, identity_increment),
             arena_printf(r->a, "%lld", (long long)q->increment));
    row_text(r, COLUMN_AT(columns, identity_maximum),
             arena_printf(r->a, "%lld", (long long)q->max));
    row_text(r, COLUMN_AT(columns, identity_minimum),
             arena_printf(r->a, "%lld", (long long)q->min));
    row_text(r, COLUMN_AT(columns, identity_cycle), yes_no(q->cycle));
}

static status column_row(struct rows *r, const struct table_desc *t, const struct column_desc *c,
                         int64_t position, bool is_updatable)
{
    row_begin(r);
    NAME_OF_TABLE(r, columns, table_catalog, table_schema, table_name, t);
    row_text(r, COLUMN_AT(columns, column_name), c->name);
    row_int(r, COLUMN_AT(columns, ordinal_position), position);
    TRY_RETURN(column_default(r, t, c));
    row_text(r, COLUMN_AT(columns, is_nullable), yes_no(!c->not_null));
    row_describe_column_type(r, c);
    row_text(r, COLUMN_AT(columns, dtd_identifier),
             arena_printf(r->a, "%lld", (long long)position));
    row_text(r, COLUMN_AT(columns, is_self_referencing), "NO");
    column_identity(r, partition_identity(r->v, t, c));
    row_text(r, COLUMN_AT(columns, is_generated), c->generated_stored ? "ALWAYS" : "NEVER");
    row_text(r, COLUMN_AT(columns, is_updatable), yes_no(is_updatable));
    return row_end(r);
}

status scan_columns(struct rows *r)
{
    const struct table_desc **list;
    size_t                    count;
    int                       name_at = (int)COLUMN_AT(columns, table_name);

    TRY_RETURN(catalog_list_tables(r->v, r->a, &list, &count));
    for (size_t i = 0; i < count; i++) {
        if (list[i]->kind == RELATION_SEQUENCE || list[i]->kind == RELATION_COMPOSITE ||
            (r->key_column == name_at && !slice_eq_cstr(r->key->s, list[i]->name)))
            continue;
        struct writable w;

        TRY_RETURN(relation_writable(r->c, r->a, list[i], &w));
        for (size_t j = 0; j < list[i]->column_count; j++)
            if (!list[i]->columns[j].dropped &&
                shows_column(r, list[i], list[i]->columns[j].number))
                TRY_RETURN(
                    column_row(r, list[i], &list[i]->columns[j], (int64_t)j + 1, w.columns[j]));
    }
    return STATUS_OK;
}

/* ---- what views and generated columns read ---- */

static status each_table(struct rows *r, status (*fn)(struct rows *r, const struct table_desc *t))
{
    const struct table_desc **list;
    size_t                    count;

    TRY_RETURN(catalog_list_tables(r->v, r->a, &list, &count));
    for (size_t i = 0; i < count; i++)
        TRY_RETURN(fn(r, list[i]));
    return STATUS_OK;
}

/* Return the table or view that a view's dependency names. Returns NULL if it is neither, or if an
 * earlier entry names the same relation (with `by_column`: the same column). */
static const struct table_desc *first_use(struct rows *r, const struct table_desc *view, size_t at,
                                          bool by_column)
{
    const struct relation_dependency *d = &view->depends[at];
    const struct object              *o = view_peek(r->v, OBJECT_TABLE, d->table_oid);

    for (size_t i = 0; i < at; i++)
        if (view->depends[i].table_oid == d->table_oid &&
            (!by_column || view->depends[i].column == d->column))
            return NULL;
    return o != NULL && o->table->kind != RELATION_SEQUENCE && owns(r, o->table) ? o->table : NULL;
}

static status tables_of_view(struct rows *r, const struct table_desc *view)
{
    for (size_t i = 0; i < view->depends_count; i++) {
        const struct table_desc *t = first_use(r, view, i, false);

        if (t == NULL)
            continue;
        row_begin(r);
        NAME_OF_TABLE(r, view_table_usage, view_catalog, view_schema, view_name, view);
        NAME_OF_TABLE(r, view_table_usage, table_catalog, table_schema, table_name, t);
        TRY_RETURN(row_end(r));
    }
    return STATUS_OK;
}

status scan_view_table_usage(struct rows *r)
{
    return each_table(r, tables_of_view);
}

static status columns_of_view(struct rows *r, const struct table_desc *view)
{
    for (size_t i = 0; i < view->depends_count; i++) {
        const struct table_desc *t = first_use(r, view, i, true);
        int16_t                  number = view->depends[i].column;

        if (t == NULL || number <= 0 || (size_t)number > t->column_count)
            continue;
        row_begin(r);
        NAME_OF_TABLE(r, view_column_usage, view_catalog, view_schema, view_name, view);
        NAME_OF_TABLE(r, view_column_usage, table_catalog, table_schema, table_name, t);
        row_text(r, COLUMN_AT(view_column_usage, column_name), t->columns[number - 1].name);
        TRY_RETURN(row_end(r));
    }
    return STATUS_OK;
}

status scan_view_column_usage(struct rows *r)
{
    return each_table(r, columns_of_view);
}

static bool mark_columns(struct expr **e, void *is_read)
{
    if ((*e)->kind == EXPR_COLUMN && (*e)->column.column > 0)
        ((bool *)is_read)[(*e)->column.column - 1] = true;
    return expr_walk_children(*e, mark_columns, is_read);
}

static status inputs_of_column(struct rows *r, const struct table_desc *t,
                               const struct column_desc *generated)
{
    bool        *is_read = ARENA_ARRAY(r->a, bool, t->column_count);
    struct expr *e;

    TRY_RETURN(bind_expression_text(r->c, r->a, generated->default_text, t, 0, -1, &e));
    mark_columns(&e, is_read);
    for (size_t i = 0; i < t->column_count; i++) {
        if (!is_read[i])
            continue;
        row_begin(r);
        NAME_OF_TABLE(r, column_column_usage, table_catalog, table_schema, table_name, t);
        row_text(r, COLUMN_AT(column_column_usage, column_name), t->columns[i].name);
        row_text(r, COLUMN_AT(column_column_usage, dependent_column), generated->name);
        TRY_RETURN(row_end(r));
    }
    return STATUS_OK;
}

static status generated_columns(struct rows *r, const struct table_desc *t)
{
    for (size_t i = 0; i < t->column_count; i++)
        if (t->columns[i].generated_stored && !t->columns[i].dropped && owns(r, t))
            TRY_RETURN(inputs_of_column(r, t, &t->columns[i]));
    return STATUS_OK;
}

status scan_column_column_usage(struct rows *r)
{
    return each_table(r, generated_columns);
}

/* ---- constraints ---- */

typedef status constraint_fn(struct rows *r, const struct table_desc *t,
                             const struct constraint_desc *c);

static status each_constraint(struct rows *r, constraint_fn *fn)
{
    const struct table_desc **list;
    size_t                    count;

    TRY_RETURN(catalog_list_tables(r->v, r->a, &list, &count));
    for (size_t i = 0; i < count; i++)
        for (size_t j = 0; j < list[i]->constraint_count; j++)
            if (!list[i]->constraints[j].is_unfinished &&
                list[i]->constraints[j].kind != CONSTRAINT_EXCLUSION)
                TRY_RETURN(fn(r, list[i], &list[i]->constraints[j]));
    return STATUS_OK;
}

#define NAME_OF_CONSTRAINT(r, relation, t, c)                                                      \
    do {                                                                                           \
        row_begin(r);                                                                              \
        row_text((r), COLUMN_AT(relation, constraint_catalog), database_name(r));                  \
        row_text((r), COLUMN_AT(relation, constraint_schema),                                      \
                 row_schema_name((r), (t)->schema_oid));                                           \
        row_text((r), COLUMN_AT(relation, constraint_name), (c)->name);                            \
    } while (0)

static const char *constraint_type(enum constraint_kind kind)
{
    switch (kind) {
    case CONSTRAINT_PRIMARY:
        return "PRIMARY KEY";
    case CONSTRAINT_UNIQUE:
        return "UNIQUE";
    case CONSTRAINT_FOREIGN:
        return "FOREIGN KEY";
    default:
        return "CHECK";
    }
}

/* DISABLE TRIGGER ALL on either table. Dumps warn of it, and pg_trigger has no internal triggers. */
static bool is_disabled(const struct rows *r, const struct constraint_desc *c)
{
    const struct table_desc *to = catalog_peek_table(r->v, c->ref_table_oid);

    for (size_t i = 0; to != NULL && i < to->inbound_count; i++)
        if (to->inbound[i].constraint_oid == c->oid && to->inbound[i].is_disabled)
            return true;
    return c->is_disabled;
}

static status table_constraint(struct rows *r, const struct table_desc *t,
                               const struct constraint_desc *c)
{
    if (!shows(r, t, ACL_ALL & ~ACL_SELECT))
        return STATUS_OK;
    NAME_OF_CONSTRAINT(r, table_constraints, t, c);
    NAME_OF_TABLE(r, table_constraints, table_catalog, table_schema, table_name, t);
    row_text(r, COLUMN_AT(table_constraints, constraint_type), constraint_type(c->kind));
    row_text(r, COLUMN_AT(table_constraints, is_deferrable), yes_no(c->deferrable));
    row_text(r, COLUMN_AT(table_constraints, initially_deferred), yes_no(c->initially_deferred));
    row_text(r, COLUMN_AT(table_constraints, enforced), yes_no(!is_disabled(r, c)));
    for (size_t i = 0; c->kind == CONSTRAINT_UNIQUE && i < t->index_count; i++)
        if (t->indexes[i].oid == c->index_oid)
            row_text(r, COLUMN_AT(table_constraints, nulls_distinct),
                     yes_no(!t->indexes[i].nulls_not_distinct));
    return row_end(r);
}

/* PostgreSQL shows NOT NULL as a check constraint with a name made of OIDs. */
static const char *not_null_name(struct rows *r, const struct table_desc *t,
                                 const struct column_desc *c)
{
    return arena_printf(r->a, "%u_%u_%d_not_null", t->schema_oid, t->oid, c->number);
}

static status not_null_rows(struct rows *r, bool checks)
{
    const struct table_desc **list;
    size_t                    count;

    TRY_RETURN(catalog_list_tables(r->v, r->a, &list, &count));
    for (size_t i = 0; i < count; i++) {
        for (size_t j = 0; list[i]->kind == RELATION_TABLE && j < list[i]->column_count; j++) {
            const struct column_desc *c = &list[i]->columns[j];
            struct constraint_desc    k = {.kind = CONSTRAINT_CHECK};

            if (!c->not_null || c->dropped || (checks && !owns(r, list[i])))
                continue;
            k.name = not_null_name(r, list[i], c);
            if (!checks) {
                TRY_RETURN(table_constraint(r, list[i], &k));
                continue;
            }
            NAME_OF_CONSTRAINT(r, check_constraints, list[i], &k);
            row_text(r, COLUMN_AT(check_constraints, check_clause),
                     arena_printf(r->a, "%s IS NOT NULL", c->name));
            TRY_RETURN(row_end(r));
        }
    }
    return STATUS_OK;
}

status scan_table_constraints(struct rows *r)
{
    TRY_RETURN(each_constraint(r, table_constraint));
    return not_null_rows(r, false);
}

static status check_constraint(struct rows *r, const struct table_desc *t,
                               const struct constraint_desc *c)
{
    SCOPED(buf) struct buf text = {0};
    struct expr           *e;

    if (c->kind != CONSTRAINT_CHECK || !owns(r, t))
        return STATUS_OK;
    TRY_RETURN(bind_expression_text(r->c, r->a, c->check_text, t, OID_BOOL, -1, &e));
    TRY_RETURN(deparse_expr(r->c, r->a, e, t, DEPARSE_PLAIN, &text));
    NAME_OF_CONSTRAINT(r, check_constraints, t, c);
    row_text(r, COLUMN_AT(check_constraints, check_clause), check_clause_of(r, buf_cstr(&text)));
    return row_end(r);
}

status scan_check_constraints(struct rows *r)
{
    TRY_RETURN(each_constraint(r, check_constraint));
    TRY_RETURN(domain_check_clause_rows(r));
    return not_null_rows(r, true);
}

/* The position, from 1, of a foreign key's column in the referenced key, which may have another
 * order. */
static int64_t place_in_key(struct rows *r, const struct constraint_desc *c, size_t at)
{
    const struct object *ref = view_peek(r->v, OBJECT_TABLE, c->ref_table_oid);

    for (size_t i = 0; ref != NULL && i < ref->table->index_count; i++) {
        const struct index_desc *x = &ref->table->indexes[i];

        for (size_t k = 0; x->oid == c->index_oid && k < x->part_count; k++)
            if (x->parts[k].column == c->ref_columns[at])
                return (int64_t)k + 1;
    }
    return (int64_t)at + 1;
}

static status key_columns(struct rows *r, const struct table_desc *t,
                          const struct constraint_desc *c)
{
    for (size_t i = 0; c->kind != CONSTRAINT_CHECK && i < c->column_count; i++) {
        if (!shows_column(r, t, c->columns[i]))
            continue;
        NAME_OF_CONSTRAINT(r, key_column_usage, t, c);
        NAME_OF_TABLE(r, key_column_usage, table_catalog, table_schema, table_name, t);
        row_text(r, COLUMN_AT(key_column_usage, column_name), t->columns[c->columns[i] - 1].name);
        row_int(r, COLUMN_AT(key_column_usage, ordinal_position), (int64_t)i + 1);
        if (c->kind == CONSTRAINT_FOREIGN)
            row_int(r, COLUMN_AT(key_column_usage, position_in_unique_constraint),
                    place_in_key(r, c, i));
        TRY_RETURN(row_end(r));
    }
    return STATUS_OK;
}

status scan_key_column_usage(struct rows *r)
{
    return each_constraint(r, key_columns);
}

/* The columns that a constraint uses: the referenced columns for a foreign key, otherwise its
 * own. */
static status constraint_columns(struct rows *r, const struct table_desc *t,
                                 const struct constraint_desc *c)
{
    bool                     foreign = c->kind == CONSTRAINT_FOREIGN;
    const struct object     *o = foreign ? view_peek(r->v, OBJECT_TABLE, c->ref_table_oid) : NULL;
    const struct table_desc *at = o != NULL ? o->table : t;

    for (size_t i = 0; owns(r, at) && i < c->column_count; i++) {
        int16_t number = foreign ? c->ref_columns[i] : c->columns[i];

        NAME_OF_CONSTRAINT(r, constraint_column_usage, t, c);
        NAME_OF_TABLE(r, constraint_column_usage, table_catalog, table_schema, table_name, at);
        row_text(r, COLUMN_AT(constraint_column_usage, column_name), at->columns[number - 1].name);
        TRY_RETURN(row_end(r));
    }
    return STATUS_OK;
}

status scan_constraint_column_usage(struct rows *r)
{
    return each_constraint(r, constraint_columns);
}

static status constraint_table(struct rows *r, const struct table_desc *t,
                               const struct constraint_desc *c)
{
    const struct object *o =
        c->kind == CONSTRAINT_FOREIGN ? view_peek(r->v, OBJECT_TABLE, c->ref_table_oid) : NULL;
    const struct table_desc *at = o != NULL ? o->table : t;

    if (c->kind == CONSTRAINT_CHECK || !owns(r, at))
        return STATUS_OK;
    NAME_OF_CONSTRAINT(r, constraint_table_usage, t, c);
    NAME_OF_TABLE(r, constraint_table_usage, table_catalog, table_schema, table_name, at);
    return row_end(r);
}

status scan_constraint_table_usage(struct rows *r)
{
    return each_constraint(r, constraint_table);
}

static const char *rule_name(enum fk_action action)
{
    switch (action) {
    case FK_CASCADE:
        return "CASCADE";
    case FK_SET_NULL:
        return "SET NULL";
    case FK_SET_DEFAULT:
        return "SET DEFAULT";
    case FK_RESTRICT:
        return "RESTRICT";
    case FK_NO_ACTION:
        break;
    }
    return "NO ACTION";
}

static status referential(struct rows *r, const struct table_desc *t,
                          const struct constraint_desc *c)
{
    const struct object *ref;

    if (c->kind != CONSTRAINT_FOREIGN || !shows(r, t, ACL_ALL & ~ACL_SELECT))
        return STATUS_OK;
    ref = view_peek(r->v, OBJECT_TABLE, c->ref_table_oid);
    NAME_OF_CONSTRAINT(r, referential_constraints, t, c);
    for (size_t i = 0; ref != NULL && i < ref->table->constraint_count; i++) {
        const struct constraint_desc *key = &ref->table->constraints[i];

        if (key->kind == CONSTRAINT_FOREIGN || key->index_oid != c->index_oid ||
            key->index_oid == 0)
            continue;
        row_text(r, COLUMN_AT(referential_constraints, unique_constraint_catalog),
                 database_name(r));
        row_text(r, COLUMN_AT(referential_constraints, unique_constraint_schema),
                 row_schema_name(r, ref->table->schema_oid));
        row_text(r, COLUMN_AT(referential_constraints, unique_constraint_name), key->name);
    }
    row_text(r, COLUMN_AT(referential_constraints, match_option), c->match_full ? "FULL" : "NONE");
    row_text(r, COLUMN_AT(referential_constraints, update_rule), rule_name(c->on_update));
    row_text(r, COLUMN_AT(referential_constraints, delete_rule), rule_name(c->on_delete));
    return row_end(r);
}

status scan_referential_constraints(struct rows *r)
{
    return each_constraint(r, referential);
}

/* ---- sequences ---- */

static const char *number(struct rows *r, int64_t v)
{
    return arena_printf(r->a, "%lld", (long long)v);
}

status scan_sequences(struct rows *r)
{
    const struct table_desc **list;
    size_t                    count;

    TRY_RETURN(catalog_list_tables(r->v, r->a, &list, &count));
    for (size_t i = 0; i < count; i++) {
        const struct sequence_desc *q = &list[i]->sequence;

        if (list[i]->kind != RELATION_SEQUENCE || catalog_is_identity_sequence(r->v, list[i]) ||
            !shows(r, list[i], ACL_ALL))
            continue;
        row_begin(r);
        NAME_OF_TABLE(r, sequences, sequence_catalog, sequence_schema, sequence_name, list[i]);
        row_text(r, COLUMN_AT(sequences, data_type), type_format(r->a, q->type, -1));
        row_int(r, COLUMN_AT(sequences, numeric_precision),
                q->type == OID_INT2   ? 16
                : q->type == OID_INT4 ? 32
                                      : 64);
        row_int(r, COLUMN_AT(sequences, numeric_precision_radix), 2);
        row_int(r, COLUMN_AT(sequences, numeric_scale), 0);
        row_text(r, COLUMN_AT(sequences, start_value), number(r, q->start));
        row_text(r, COLUMN_AT(sequences, minimum_value), number(r, q->min));
        row_text(r, COLUMN_AT(sequences, maximum_value), number(r, q->max));
        row_text(r, COLUMN_AT(sequences, increment), number(r, q->increment));
        row_text(r, COLUMN_AT(sequences, cycle_option), yes_no(q->cycle));
        TRY_RETURN(row_end(r));
    }
    return STATUS_OK;
}

status scan_pg_sequences(struct rows *r)
{
    const struct table_desc **list;
    size_t                    count;

    TRY_RETURN(catalog_list_tables(r->v, r->a, &list, &count));
    for (size_t i = 0; i < count; i++) {
        const struct sequence_desc *q = &list[i]->sequence;
        int64_t                     last = 0;
        bool                        is_called = false;

        if (list[i]->kind != RELATION_SEQUENCE)
            continue;
        if (access_has_relation(r->v, r->c->user_oid, list[i], ACL_SELECT | ACL_USAGE))
            TRY_RETURN(sequence_read(r->v, list[i], &last, &is_called));
        row_begin(r);
        row_text(r, COLUMN_AT(pg_sequences, schemaname), row_schema_name(r, list[i]->schema_oid));
        row_text(r, COLUMN_AT(pg_sequences, sequencename), list[i]->name);
        row_text(r, COLUMN_AT(pg_sequences, sequenceowner), row_role_name(r, list[i]->owner_oid));
        row_int(r, COLUMN_AT(pg_sequences, data_type), q->type);
        row_int(r, COLUMN_AT(pg_sequences, start_value), q->start);
        row_int(r, COLUMN_AT(pg_sequences, min_value), q->min);
        row_int(r, COLUMN_AT(pg_sequences, max_value), q->max);
        row_int(r, COLUMN_AT(pg_sequences, increment_by), q->increment);
        row_bool(r, COLUMN_AT(pg_sequences, cycle), q->cycle);
        row_int(r, COLUMN_AT(pg_sequences, cache_size), q->cache);
        if (is_called)
            row_int(r, COLUMN_AT(pg_sequences, last_value), last);
        TRY_RETURN(row_end(r));
    }
    return STATUS_OK;
}

/* ---- single-row views ---- */

status scan_character_sets(struct rows *r)
{
    bool        is_sql_ascii = catalog_is_sql_ascii(r->v);
    const char *name = database_encoding_name(is_sql_ascii);

    row_begin(r);
    row_text(r, COLUMN_AT(character_sets, character_set_name), name);
    row_text(r, COLUMN_AT(character_sets, character_repertoire), is_sql_ascii ? name : "UCS");
    row_text(r, COLUMN_AT(character_sets, form_of_use), name);
    row_text(r, COLUMN_AT(character_sets, default_collate_catalog), database_name(r));
    row_text(r, COLUMN_AT(character_sets, default_collate_schema), "pg_catalog");
    row_text(r, COLUMN_AT(character_sets, default_collate_name), "default");
    return row_end(r);
}
