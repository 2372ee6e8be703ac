/* Indexes: CREATE INDEX, REINDEX, and the parts that constraints share. DROP INDEX is in drop.c. */
#include "sql/ddl/index.h"

#include "sql/bind/fixed_context.h"
#include "sql/bind/routines/bind_routine.h"
#include "sql/catalog/cache/recovery.h"
#include "sql/ddl/online/online.h"
#include "sql/ddl/shards.h"
#include "sql/func/text/icu_record.h"
#include "sql/table/index_versions.h"
#include "sql/table/partition_key.h"
#include "sql/table/table_exclusion.h"
#include "sql/ddl/hierarchy/hierarchy.h"

void index_add_row_id(const struct ddl *d, struct table_desc *t)
{
    struct index_desc *x;

    ASSERT(t->index_count == 0);
    x = draft_add_index(d, t);
    x->key_id = 1;
    x->name = "";
    x->unique = true;
    t->has_row_id = true;
}

status index_refuse_unordered(const struct ddl *d, uint32_t type)
{
    const struct type *t = type_by_oid(type);

    if (t != NULL && t->kind != 'p' && t->compare != NULL && t->key_encode != NULL)
        return STATUS_OK;
    if (t != NULL && t->kind == 'p')
        return status_new(ST_INVALID_TABLE_DEFINITION, "column of an index has pseudo-type %s",
                          type_format(d->a, type, -1));
    if (t != NULL && t->input == NULL)
        return ddl_unsupported("type %s is not supported", type_format(d->a, type, -1));
    return status_hint(status_new(ST_UNDEFINED_OBJECT,
                                  "data type %s has no default operator class for access method "
                                  "\"btree\"",
                                  type_format(d->a, type, -1)),
                       "You must specify an operator class for the index or define a default "
                       "operator class for the data type.");
}

status index_refuse_mutable(const struct ddl *d, const struct expr *e, const char *what)
{
    bool is_immutable;

    TRY_RETURN(inline_is_immutable(d->c, d->a, e, &is_immutable));
    if (is_immutable)
        return STATUS_OK;
    return status_new(ST_INVALID_OBJECT_DEFINITION,
                      "functions in index %s must be marked IMMUTABLE", what);
}

status index_column_part(const struct table_desc *t, const char *column, const char *what,
                         struct index_part *part)
{
    const struct column_desc *c = table_column_by_name(t, column);

    if (c == NULL && column_is_system(column))
        return ddl_unsupported("index creation on system columns is not supported");
    if (c == NULL)
        return status_new(ST_UNDEFINED_COLUMN, "%s \"%s\" %s", "column", column, what);
    part->column = c->number;
    part->type = c->type;
    return STATUS_OK;
}

/* ---- CREATE INDEX ---- */

static status expression_part(const struct ddl *d, const struct table_desc *t,
                              const PgQuery__Node *node, struct index_part *part)
{
    struct expr *e;

    TRY_RETURN(ddl_expression(d, node, t, 0, -1, "index expression", &e, &part->expression_text));
    TRY_RETURN(index_refuse_mutable(d, e, "expression"));
    /* (a) in parentheses is column a. */
    if (e->kind == EXPR_COLUMN) {
        part->column = e->column.column;
        part->expression_text = NULL;
    }
    part->type = e->type;
    return STATUS_OK;
}

/* The index records a collation only if it differs from that of its column or expression. */
static status choose_collation(const struct ddl *d, const struct table_desc *t,
                               const PgQuery__CollateClause *clause, struct index_part *part)
{
    uint32_t collation, own;

    if (clause->n_collname == 0)
        return STATUS_OK;
    TRY_RETURN(column_collation(d, NULL, part->type, &own));
    TRY_RETURN(column_collation(d, clause, part->type, &collation));
    if (part->column != 0)
        own = t->columns[part->column - 1].collation;
    part->collation = collation != own ? collation : 0;
    return STATUS_OK;
}

PgQuery__CollateClause index_take_collation(PgQuery__Node **names, size_t count,
                                            const PgQuery__Node **expression)
{
    PgQuery__CollateClause clause = PG_QUERY__COLLATE_CLAUSE__INIT;
    const PgQuery__Node   *node = *expression;

    clause.collname = names;
    clause.n_collname = count;
    clause.location = -1;
    for (; node != NULL && node->node_case == PG_QUERY__NODE__NODE_COLLATE_CLAUSE;
         node = node->collate_clause->arg)
        if (clause.n_collname == 0)
            clause = *node->collate_clause;
    *expression = node;
    return clause;
}

static status element_part(const struct ddl *d, const struct table_desc *t,
                           const PgQuery__IndexElem *e, enum index_method method,
                           struct index_part *part)
{
    const PgQuery__Node   *node = e->expr;
    PgQuery__CollateClause clause = index_take_collation(e->collation, e->n_collation, &node);

    if (given(e->name))
        TRY_RETURN(index_column_part(t, e->name, "does not exist", part));
    else
        TRY_RETURN(expression_part(d, t, node, part));
    TRY_RETURN(index_name_class(d, e, method, part));
    TRY_RETURN(choose_collation(d, t, &clause, part));
    part->descending = e->ordering == PG_QUERY__SORT_BY_DIR__SORTBY_DESC;
    part->nulls_first =
        e->nulls_ordering == PG_QUERY__SORT_BY_NULLS__SORTBY_NULLS_FIRST ||
        (e->nulls_ordering == PG_QUERY__SORT_BY_NULLS__SORTBY_NULLS_DEFAULT && part->descending);
    return STATUS_OK;
}

static status add_includes(const struct table_desc *t, struct index_desc *x,
                           PgQuery__Node *const *nodes, size_t count)
{
    if (count > INDEX_KEY_PARTS_MAX)
        return status_new(ST_TOO_MANY_COLUMNS, "cannot use more than %d columns in an index",
                          INDEX_KEY_PARTS_MAX);
    for (size_t i = 0; i < count; i++) {
        const PgQuery__IndexElem *e = nodes[i]->index_elem;
        const struct column_desc *c;

        if (!given(e->name))
            return ddl_unsupported("expressions are not supported in included columns");
        c = table_column_by_name(t, e->name);
        if (c == NULL)
            return status_new(ST_UNDEFINED_COLUMN, "column \"%s\" does not exist", e->name);
        x->include[x->include_count++] = c->number;
    }
    return STATUS_OK;
}

/* Chooses unique names for the parts of an index, which are followed by the INCLUDE columns. */
static const char *unique_name(const struct ddl *d, const char *base, const char *const *names,
                               size_t count)
{
    const char *name = base;

    for (size_t i = 1;; i++) {
        bool taken = false;

        for (size_t k = 0; k < count; k++)
            taken |= ddl_equal(names[k], name);
        if (!taken)
            return name;
        name = object_name_make(d->a, base, NULL, NULL);
        name = arena_printf(d->a, "%s%zu", name, i);
    }
}

const char *index_name_parts(const struct ddl *d, const struct table_desc *t, struct index_desc *x)
{
    const char           **names = ARENA_ARRAY(d->a, const char *, INDEX_KEY_PARTS_MAX * 2);
    size_t                 count = 0;
    SCOPED(buf) struct buf all = {0};

    buf_init(&all, NULL);
    for (size_t i = 0; i < x->part_count + x->include_count; i++) {
        const char *own = i < x->part_count ? index_part_name(t, &x->parts[i])
                                            : t->columns[x->include[i - x->part_count] - 1].name;

        names[count] = unique_name(d, own, names, count);
        if (i < x->part_count && names[count] != own)
            x->parts[i].name = names[count];
        if (all.size < NAME_SIZE_MAX + 1)
            buf_printf(&all, "%s%s", i > 0 ? "_" : "", names[count]);
        count++;
    }
    return arena_strdup(d->a, buf_cstr(&all));
}

status index_describe(const struct ddl *d, const struct table_desc *t, const PgQuery__IndexStmt *s,
                      struct index_desc *x)
{
    struct expr *predicate;

    if (s->n_index_params > INDEX_KEY_PARTS_MAX)
        return status_new(ST_TOO_MANY_COLUMNS, "cannot use more than %d columns in an index",
                          INDEX_KEY_PARTS_MAX);
    TRY_RETURN(index_choose_method(d, s, x));
    TRY_RETURN(
        options_set(d, s->options, s->n_options, (enum option_owner)x->method, &x->options_text));
    TRY_RETURN(shards_settle(x));
    x->heeds_locale_c = true;
    x->collates_fields = true;
    x->unique = s->unique;
    x->nulls_not_distinct = s->nulls_not_distinct;
    for (; x->part_count < s->n_index_params; x->part_count++) {
        const PgQuery__IndexElem *e = s->index_params[x->part_count]->index_elem;

        TRY_RETURN(element_part(d, t, e, x->method, &x->parts[x->part_count]));
        if (x->parts[x->part_count].column == 0 && !ddl_equal(target_name(e->expr), "?column?"))
            x->parts[x->part_count].name = target_name(e->expr);
    }
    TRY_RETURN(add_includes(t, x, s->index_including_params, s->n_index_including_params));
    TRY_RETURN(index_settle(d, t, x));
    if (s->where_clause == NULL)
        return STATUS_OK;
    TRY_RETURN(ddl_expression(d, s->where_clause, t, OID_BOOL, -1, "index predicate", &predicate,
                              &x->predicate_text));
    return index_refuse_mutable(d, predicate, "predicate");
}

static status index_name(const struct ddl *d, const struct table_desc *t,
                         const PgQuery__IndexStmt *s, struct index_desc *x, bool *exists)
{
    const struct schema_desc *schema;
    const char               *parts = index_name_parts(d, t, x);

    TRY_RETURN(catalog_schema_by_oid(d->v, t->schema_oid, &schema));
    x->name = given(s->idxname) ? s->idxname : choose_relation_name(d, t, parts, "idx");
    TRY_RETURN(ddl_claim_relation(d, schema, x->name, exists));
    if (!*exists || s->if_not_exists)
        return STATUS_OK;
    return status_new(ST_DUPLICATE_TABLE, "relation \"%s\" already exists", x->name);
}

status index_verify(const struct ddl *d, const struct table_desc *t, size_t position)
{
    struct table *table;
    status        st;

    if (t->indexes[position].enforces == 0)
        return STATUS_OK;
    txn_step_within_statement(d->c->txn);
    TRY_RETURN(ddl_open_table(d, t, &table));
    struct actor user = ddl_act_for(d, t);

    st = exclusion_verify(table, position);
    ddl_act_again(d, user);
    table_close(table);
    return st;
}

status index_fill(const struct ddl *d, const struct table_desc *t, size_t position)
{
    TRY_RETURN(index_is_new(d, t, position));
    struct actor user = ddl_act_for(d, t);
    status       st = table_backfill_index(d->c, t, position);

    ddl_act_again(d, user);
    return st;
}

static status fill(const struct ddl *d, const struct table_desc *t, size_t position)
{
    TRY_RETURN(catalog_put_table(d->v, t));
    TRY_RETURN(index_fill(d, t, position));
    return index_verify(d, t, position);
}

static status give_last_index(const struct ddl *d, const struct table_desc *t,
                              UNUSED const void *arg)
{
    return partition_give_index(d, t, &t->indexes[t->index_count - 1], 0);
}

/* The last index of the draft stays empty. Only its copies in the partitions have entries. */
static status add_to_partitioned(const struct ddl *d, struct table_desc *t,
                                 const PgQuery__IndexStmt *s)
{
    if (d->job != NULL)
        return STATUS_NO_DATA;
    if (s->concurrent)
        return ddl_unsupported("cannot create index on partitioned table \"%s\" concurrently",
                               t->name);
    TRY_RETURN(partition_key_suits(t, &t->indexes[t->index_count - 1]));
    t->indexes[t->index_count - 1].is_incomplete =
        !s->relation->inh && t->hierarchy.child_count > 0;
    TRY_RETURN(catalog_put_table(d->v, t));
    return s->relation->inh ? alter_run(d, t, false, give_last_index, NULL) : STATUS_OK;
}

status ddl_create_index(const struct ddl *d, const PgQuery__IndexStmt *s)
{
    const struct table_desc *before;
    struct table_desc       *t;
    struct index_desc       *x = ARENA_NEW(d->a, struct index_desc);
    bool                     exists;

    TRY_RETURN(ddl_lock_relation(d, s->relation, WANT_ANY, false, TABLE_LOCK_EXTEND, &before));
    if (before->kind != RELATION_TABLE)
        return status_detail(status_new(ST_WRONG_OBJECT_TYPE,
                                        "cannot create index on relation \"%s\"", before->name),
                             "This operation is not supported for %ss.",
                             relation_kind_name(before->kind));
    if (table_is_partitioned(before))
        TRY_RETURN(hierarchy_lock(d->v, before->oid, TABLE_LOCK_CHANGE, &before));
    TRY_RETURN(ddl_refuse_in_use(d, before, "CREATE INDEX"));
    TRY_RETURN(index_describe(d, before, s, x));
    TRY_RETURN(index_name(d, before, s, x, &exists));
    if (exists) {
        ddl_notice(
            d, status_new(ST_DUPLICATE_TABLE, "relation \"%s\" already exists, skipping", x->name));
        return STATUS_OK;
    }
    t = table_desc_copy(d->a, before, 1);
    TRY_RETURN(catalog_new_oid(d->v, &x->oid));
    TRY_RETURN(catalog_new_key_id(d->v, t, &x->key_id));
    TRY_RETURN(index_versions_record(d->c, d->a, t, x));
    *draft_add_index(d, t) = *x;
    d->result->table_with_new_terms = index_has_terms(x) ? t->oid : 0;
    if (table_is_partitioned(t))
        return add_to_partitioned(d, t, s);
    if (d->job != NULL)
        return online_begin_index(d, t);
    return fill(d, t, t->index_count - 1);
}

/* ---- REINDEX ---- */

status index_renew(const struct ddl *d, const struct table_desc *t, struct index_desc *x)
{
    x->heeds_locale_c = true;
    if (!index_must_keep_bytes(d->v, t, x))
        x->collates_fields = true;
    x->context = fixed_context_renew(d->c, d->a, x->context);
    return index_versions_record(d->c, d->a, t, x);
}

status index_rebuild(const struct ddl *d, struct table_desc *t, size_t position)
{
    TRY_RETURN(table_wipe(d->c, t, position));
    TRY_RETURN(catalog_new_key_id(d->v, t, &t->indexes[position].key_id));
    TRY_RETURN(index_renew(d, t, &t->indexes[position]));
    return fill(d, t, position);
}

/* The primary index is the table itself, so only the other indexes can be rebuilt. Rows are not
 * moved between partitions either, but verified. */
static status rebuild_all(const struct ddl *d, const struct table_desc *before)
{
    struct table_desc *t = table_desc_copy(d->a, before, 0);

    if (table_is_partitioned(t) && (icu_record_differs(t->indexes[0].versions) ||
                                    versions_have_failed(t->indexes[0].versions))) {
        TRY_RETURN(partition_versions_record(d->c, d->a, t));
        TRY_RETURN(partitions_verify(d->c, d->a, t));
        TRY_RETURN(catalog_put_table(d->v, t));
    }
    for (size_t i = 1; i < t->index_count; i++)
        TRY_RETURN(index_rebuild(d, t, i));
    return STATUS_OK;
}

/* One index, or with `oid` 0 all, in the table and in each of its partitions. */
static status rebuild_below(const struct ddl *d, const struct table_desc *t, uint32_t oid)
{
    struct table_list all = {&t, 1, 1};

    if (table_is_partitioned(t))
        TRY_RETURN(hierarchy_lock_all(d->v, d->a, t, TABLE_LOCK_CHANGE, &all));
    for (size_t i = 0; i < all.count; i++) {
        const struct table_desc *one = all.items[i];
        const struct index_desc *x = oid != 0 ? partition_index_of(d->v, one, oid) : NULL;

        if (oid == 0)
            TRY_RETURN(rebuild_all(d, one));
        else if (x != NULL && x != one->indexes)
            TRY_RETURN(index_rebuild(d, table_desc_copy(d->a, one, 0), (size_t)(x - one->indexes)));
    }
    return STATUS_OK;
}

/* `schema_oid` 0 means all schemas. */
static status reindex_many(const struct ddl *d, uint32_t schema_oid)
{
    const struct table_desc **tables, *t;
    size_t                    count;

    TRY_RETURN(catalog_list_tables(d->v, d->a, &tables, &count));
    for (size_t i = 0; i < count; i++) {
        if (tables[i]->kind != RELATION_TABLE || tables[i]->oid < OID_FIRST_USER ||
            (schema_oid != 0 && tables[i]->schema_oid != schema_oid))
            continue;
        TRY_RETURN(catalog_table_by_oid_for_change(d->v, tables[i]->oid, &t));
        if (t != NULL)
            TRY_RETURN(rebuild_all(d, t));
    }
    return STATUS_OK;
}

status ddl_lock_to_maintain(const struct ddl *d, const PgQuery__RangeVar *rv, unsigned wanted,
                            enum table_lock_mode mode, const struct table_desc **out)
{
    status st;

    catalog_let_maintainers_in(d->v, true);
    st = ddl_lock_relation(d, rv, wanted, false, mode, out);
    catalog_let_maintainers_in(d->v, false);
    return st;
}

static status check_owns_or_maintains(const struct ddl *d, enum acl_kind kind, uint32_t oid)
{
    return access_has_role(d->v, d->c->user_oid, OID_ROLE_MAINTAIN) ? STATUS_OK
                                                                    : ddl_check_owns(d, kind, oid);
}

static bool is_system_table(const struct table_desc *t)
{
    return t != NULL && t->oid < OID_FIRST_USER;
}

static status find_scope(const struct ddl *d, const PgQuery__ReindexStmt *s,
                         struct reindex_scope *out)
{
    const char *schema;
    size_t      position;

    switch (s->kind) {
    case PG_QUERY__REINDEX_OBJECT_TYPE__REINDEX_OBJECT_INDEX:
        TRY_RETURN(ddl_schema_name(d, s->relation, &schema));
        TRY_RETURN(catalog_index_by_name_for_change(d->v, schema, s->relation->relname, &out->table,
                                                    &position));
        if (out->table == NULL)
            return catalog_relation_missing(d->v, schema, s->relation->relname);
        out->index_oid = out->table->indexes[position].oid;
        return STATUS_OK;
    case PG_QUERY__REINDEX_OBJECT_TYPE__REINDEX_OBJECT_TABLE:
        TRY_RETURN(ddl_schema_name(d, s->relation, &schema));
        TRY_RETURN(
            catalog_table_by_name_for_change(d->v, schema, s->relation->relname, &out->table));
        if (is_system_table(out->table) && access_is_superuser(d->v, d->c->user_oid))
            return STATUS_OK;
        return ddl_relation(d, s->relation, WANT_TABLE | WANT_MATERIALIZED, false, &out->table);
    case PG_QUERY__REINDEX_OBJECT_TYPE__REINDEX_OBJECT_SCHEMA:
        TRY_RETURN(ddl_schema_oid(d, s->name, &out->schema_oid));
        return check_owns_or_maintains(d, ACL_ON_SCHEMA, out->schema_oid);
    default:
        return check_owns_or_maintains(d, ACL_ON_DATABASE, catalog_view_database(d->v));
    }
}

static status reindex(const struct ddl *d, const PgQuery__ReindexStmt *s, bool is_online)
{
    struct reindex_scope scope = {0};
    status               st;

    catalog_let_maintainers_in(d->v, true);
    st = find_scope(d, s, &scope);
    catalog_let_maintainers_in(d->v, false);
    TRY_RETURN(st);
    if (s->kind == PG_QUERY__REINDEX_OBJECT_TYPE__REINDEX_OBJECT_SYSTEM ||
        is_system_table(scope.table))
        return STATUS_OK; /* system tables have no indexes */
    if (is_online)
        return online_reindex(d, &scope);
    return scope.table != NULL ? rebuild_below(d, scope.table, scope.index_oid)
                               : reindex_many(d, scope.schema_oid);
}

status ddl_reindex(const struct ddl *d, const PgQuery__ReindexStmt *s)
{
    bool is_concurrent = false;

    for (size_t i = 0; i < s->n_params; i++)
        if (ddl_equal(s->params[i]->def_elem->defname, "concurrently"))
            TRY_RETURN(defelem_bool(d, s->params[i]->def_elem, &is_concurrent));
    if (!is_concurrent || !online_may_start_job(d))
        return reindex(d, s, false);
    catalog_let_writers_in(d->v, true);
    status st = reindex(d, s, true);

    catalog_let_writers_in(d->v, false);
    return st;
}
