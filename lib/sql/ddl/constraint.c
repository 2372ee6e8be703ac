/* PRIMARY KEY, UNIQUE, EXCLUDE, CHECK and FOREIGN KEY: from the parse tree into descriptors. */
#include "sql/bind/fixed_context.h"
#include "sql/catalog/cache/recovery.h"
#include "sql/ddl/alter/alter.h"

#include "sql/catalog/named/collation.h"
#include "sql/catalog/builtin/index_class.h"
#include "sql/catalog/primary_key.h"
#include "sql/ddl/index.h"
#include "sql/ddl/shards.h"
#include "sql/table/index_versions.h"
#include "sql/write/key_match.h"
#include "sql/ddl/hierarchy/hierarchy.h"

/* ---- keys ---- */

static status key_part(const struct ddl *d, struct table_desc *t, const PgQuery__Constraint *k,
                       const char *column, struct index_desc *x)
{
    bool                primary = k->contype == PG_QUERY__CONSTR_TYPE__CONSTR_PRIMARY;
    struct column_desc *c = draft_column(t, column);
    struct index_part  *part;

    if (c == NULL)
        return ddl_at(
            d, status_new(ST_UNDEFINED_COLUMN, "column \"%s\" named in key does not exist", column),
            k->location);
    for (size_t i = 0; i < x->part_count; i++)
        if (x->parts[i].column == c->number)
            return ddl_at(d,
                          status_new(ST_DUPLICATE_COLUMN,
                                     "column \"%s\" appears twice in %s "
                                     "constraint",
                                     column, primary ? "primary key" : "unique"),
                          k->location);
    if (x->part_count == INDEX_KEY_PARTS_MAX)
        return status_new(ST_TOO_MANY_COLUMNS, "cannot use more than %d columns in an index",
                          INDEX_KEY_PARTS_MAX);
    part = &x->parts[x->part_count++];
    if (primary)
        c->not_null = true;
    return index_column_part(t, column, "does not exist", part);
}

static status key_parts(const struct ddl *d, struct table_desc *t, const PgQuery__Constraint *k,
                        const char *column, struct index_desc *x)
{
    if (k->n_keys == 0 && column != NULL)
        return key_part(d, t, k, column, x);
    for (size_t i = 0; i < k->n_keys; i++)
        TRY_RETURN(key_part(d, t, k, ddl_node_string(k->keys[i]), x));
    for (size_t i = 0; i < k->n_including; i++) {
        const struct column_desc *c = table_column_by_name(t, ddl_node_string(k->including[i]));

        if (c == NULL)
            return status_new(ST_UNDEFINED_COLUMN, "column \"%s\" named in key does not exist",
                              ddl_node_string(k->including[i]));
        if (x->include_count == INDEX_KEY_PARTS_MAX)
            return status_new(ST_TOO_MANY_COLUMNS, "cannot use more than %d columns in an index",
                              INDEX_KEY_PARTS_MAX);
        x->include[x->include_count++] = c->number;
    }
    return STATUS_OK;
}

static bool is_primary_key(const PgQuery__Constraint *k)
{
    return k->contype == PG_QUERY__CONSTR_TYPE__CONSTR_PRIMARY;
}

static const char *key_name(const struct ddl *d, const struct table_desc *t,
                            const PgQuery__Constraint *k, struct index_desc *x)
{
    const char *columns = index_name_parts(d, t, x);

    if (given(k->conname))
        return k->conname;
    if (is_primary_key(k))
        return choose_key_name(d, t, NULL, "pkey");
    return choose_key_name(d, t, columns, x->enforces == CONSTRAINT_EXCLUSION ? "excl" : "key");
}

static status key_constraint(const struct ddl *d, struct table_desc *t, const struct index_desc *x,
                             const PgQuery__Constraint *k)
{
    struct constraint_desc *c = draft_add_constraint(d, t);

    c->kind = x->enforces != 0    ? x->enforces
              : is_primary_key(k) ? CONSTRAINT_PRIMARY
                                  : CONSTRAINT_UNIQUE;
    c->name = x->name;
    c->index_oid = x->oid;
    c->deferrable = k->deferrable;
    c->initially_deferred = k->initdeferred;
    c->validated = true;
    c->no_inherit = true; /* as pg_constraint shows keys */
    c->column_count = x->part_count;
    for (size_t i = 0; i < x->part_count; i++)
        c->columns[i] = x->parts[i].column;
    return catalog_new_oid(d->v, &c->oid);
}

/* A deferrable key may contain duplicates temporarily, which a unique index cannot store. So a
 * table with a deferrable primary key keeps its row ids. */
static void set_key_kind(const PgQuery__Constraint *k, struct index_desc *x)
{
    bool is_primary = is_primary_key(k);

    x->unique = !k->deferrable;
    x->primary = is_primary && !k->deferrable;
    if (k->deferrable)
        x->enforces = is_primary ? CONSTRAINT_PRIMARY : CONSTRAINT_UNIQUE;
}

/* Rows are never stored under sort keys, because an update of ICU can change those. */
static void choose_row_storage(const struct ddl *d, const struct table_desc *t,
                               struct index_desc *x)
{
    bool has_sort_keys = x->primary && collation_needs_sort_keys(d->v, t, x);

    for (size_t i = 0; collation_default_locale(d->v, d->a) != NULL && i < x->part_count; i++)
        has_sort_keys |= collation_default_orders(t, x, &x->parts[i], 0);
    x->primary &= !has_sort_keys;
}

/* Replace the row id with a primary key. The entries of the other indexes contain the row keys, so
 * all must be rewritten, and the table moves to new storage. */
static status replace_row_id(const struct ddl *d, struct table_desc *t, struct index_desc *x)
{
    x->key_id = 1;
    if (t->index_count == 0) { /* CREATE TABLE */
        *draft_add_index(d, t) = *x;
        return STATUS_OK;
    }
    shards_inherit(d, &t->indexes[0], x);
    x->versions = t->indexes[0].versions; /* of the partition key */
    t->indexes[0] = *x;
    t->has_row_id = false;
    return d->alteration != NULL ? alter_new_storage(d, t) : STATUS_OK;
}

static status refuse_second_primary(const struct ddl *d, const struct table_desc *t,
                                    const PgQuery__Constraint *k)
{
    for (size_t i = 0;
         k->contype == PG_QUERY__CONSTR_TYPE__CONSTR_PRIMARY && i < t->constraint_count; i++)
        if (t->constraints[i].kind == CONSTRAINT_PRIMARY)
            return ddl_at(d,
                          status_new(ST_INVALID_TABLE_DEFINITION,
                                     "multiple primary keys for table \"%s\" are not allowed",
                                     t->name),
                          k->location);
    return STATUS_OK;
}

static status refuse_constraint_name(const struct table_desc *t, const char *name)
{
    if (given(name) && draft_constraint(t, name) >= 0)
        return status_new(ST_DUPLICATE_OBJECT,
                          "constraint \"%s\" for relation \"%s\" already exists", name, t->name);
    return STATUS_OK;
}

static status refuse_as_key(const struct index_desc *x)
{
    if (!x->unique || x->predicate_text != NULL)
        return status_detail(
            status_new(ST_WRONG_OBJECT_TYPE,
                       x->unique ? "\"%s\" is a partial index" : "\"%s\" is not a unique index",
                       x->name),
            "Cannot create a primary key or unique constraint using such an index.");
    for (size_t i = 0; i < x->part_count; i++) {
        const struct index_part *p = &x->parts[i];

        if (p->column != 0 && !p->descending && !p->nulls_first && p->collation == 0 &&
            p->operator_class == NULL)
            continue;
        return status_detail(
            p->column == 0
                ? status_new(ST_WRONG_OBJECT_TYPE, "index \"%s\" contains expressions", x->name)
                : status_new(ST_WRONG_OBJECT_TYPE,
                             "index \"%s\" column number %zu does not have default sorting "
                             "behavior",
                             x->name, i + 1),
            "Cannot create a primary key or unique constraint using such an index.");
    }
    return STATUS_OK;
}

static status refuse_owned(const struct table_desc *t, const struct index_desc *x)
{
    for (size_t i = 0; i < t->constraint_count; i++)
        if (t->constraints[i].index_oid == x->oid && constraint_owns_index(t->constraints[i].kind))
            return status_new(ST_WRONG_STATE,
                              "index \"%s\" is already associated with a constraint", x->name);
    return STATUS_OK;
}

/* A unique index that becomes a deferrable key has a different entry format. */
static status fill_again(const struct ddl *d, struct table_desc *t, struct index_desc *x,
                         struct constraint_added *out)
{
    for (size_t i = 0; i < t->inbound_count; i++) {
        const struct table_desc      *child;
        const struct constraint_desc *k;

        TRY_RETURN(catalog_table_by_oid(d->v, t->inbound[i].table_oid, &child));
        k = child != NULL ? table_constraint_by_oid(child, t->inbound[i].constraint_oid) : NULL;
        if (k != NULL && k->index_oid == x->oid)
            return ddl_unsupported("index \"%s\" cannot become deferrable while foreign key \"%s\" "
                                   "uses it",
                                   x->name, k->name);
    }
    if (d->alteration->before->storage_id == t->storage_id)
        TRY_RETURN(table_wipe(d->c, t, (size_t)(x - t->indexes)));
    TRY_RETURN(catalog_new_key_id(d->v, t, &x->key_id));
    out->index_oid = x->oid;
    return STATUS_OK;
}

/* ALTER TABLE ... ADD PRIMARY KEY | UNIQUE USING INDEX: an index becomes a constraint. */
static status adopt_index(const struct ddl *d, struct table_desc *t, const PgQuery__Constraint *k,
                          struct constraint_added *out)
{
    struct index_desc *x = NULL;

    if (d->alteration == NULL)
        return ddl_at(d, ddl_unsupported("cannot use an existing index in CREATE TABLE"),
                      k->location);
    for (size_t i = 0; i < t->index_count; i++)
        if (t->indexes[i].oid != 0 && ddl_equal(t->indexes[i].name, k->indexname))
            x = &t->indexes[i];
    if (x == NULL)
        return ddl_at(d,
                      status_new(ST_UNDEFINED_OBJECT, "index \"%s\" does not exist", k->indexname),
                      k->location);
    if (x->parent_oid != 0)
        return ddl_unsupported("index \"%s\" is a partition, and cannot become a constraint",
                               x->name);
    TRY_RETURN(ddl_at(d, refuse_owned(t, x), k->location));
    TRY_RETURN(ddl_at(d, refuse_as_key(x), k->location));
    TRY_RETURN(refuse_second_primary(d, t, k));
    if (given(k->conname) && !ddl_equal(k->conname, x->name)) {
        ddl_notice(d, status_new(ST_SUCCESS,
                                 "ALTER TABLE / ADD CONSTRAINT USING INDEX will rename "
                                 "index \"%s\" to \"%s\"",
                                 x->name, k->conname));
        TRY_RETURN(rename_index(d, t, x, k->conname));
    }
    TRY_RETURN(refuse_constraint_name(t, x->name));
    set_key_kind(k, x);
    for (size_t i = 0; index_is_primary_key(x) && i < x->part_count; i++)
        t->columns[x->parts[i].column - 1].not_null = true;
    choose_row_storage(d, t, x);
    if (x->primary) {
        struct index_desc primary = *x;

        draft_remove_index(t, (size_t)(x - t->indexes));
        TRY_RETURN(replace_row_id(d, t, &primary));
        x = &t->indexes[0];
    } else if (k->deferrable) {
        TRY_RETURN(fill_again(d, t, x, out));
    }
    return key_constraint(d, t, x, k);
}

/* Add an already named index to the draft. */
static status add_index(const struct ddl *d, struct table_desc *t, struct index_desc *x)
{
    const struct schema_desc *schema;

    TRY_RETURN(partition_key_suits(t, x));
    TRY_RETURN(catalog_schema_by_oid(d->v, t->schema_oid, &schema));
    TRY_RETURN(ddl_claim_relation(d, schema, x->name, NULL));
    TRY_RETURN(catalog_new_oid(d->v, &x->oid));
    x->collates_fields = true;
    choose_row_storage(d, t, x);
    if (x->primary)
        return replace_row_id(d, t, x);
    if (t->index_count == 0)
        index_add_row_id(d, t);
    TRY_RETURN(catalog_new_key_id(d->v, t, &x->key_id));
    TRY_RETURN(index_versions_record(d->c, d->a, t, x));
    *draft_add_index(d, t) = *x;
    return STATUS_OK;
}

/* Name the index of a new constraint, and add both to the draft. */
static status add_with_index(const struct ddl *d, struct table_desc *t,
                             const PgQuery__Constraint *k, struct index_desc *x,
                             struct constraint_added *out)
{
    TRY_RETURN(refuse_constraint_name(t, k->conname));
    x->name = key_name(d, t, k, x);
    TRY_RETURN(add_index(d, t, x));
    out->index_oid = x->primary ? 0 : x->oid;
    return key_constraint(d, t, x, k);
}

static status add_key(const struct ddl *d, struct table_desc *t, const PgQuery__Constraint *k,
                      const char *column, struct constraint_added *out)
{
    struct index_desc *x = ARENA_NEW(d->a, struct index_desc);

    if (given(k->indexname))
        return adopt_index(d, t, k, out);
    x->nulls_not_distinct = k->nulls_not_distinct;
    set_key_kind(k, x);
    TRY_RETURN(options_set(d, k->options, k->n_options, (enum option_owner)METHOD_BTREE,
                           &x->options_text));
    TRY_RETURN(shards_settle(x));
    TRY_RETURN(key_parts(d, t, k, column, x));
    TRY_RETURN(index_settle(d, t, x));
    TRY_RETURN(refuse_second_primary(d, t, k));
    return add_with_index(d, t, k, x, out);
}

status index_add_copy(const struct ddl *d, struct table_desc *t, const struct table_desc *from,
                      struct index_desc *x)
{
    PgQuery__Constraint k = PG_QUERY__CONSTRAINT__INIT;
    int                 at = draft_constraint(from, x->name);

    x->state = INDEX_PUBLIC;
    x->parent_oid = 0;
    x->is_incomplete = false;
    x->heeds_locale_c = true;
    if (at < 0 || from->constraints[at].index_oid != x->oid ||
        !constraint_owns_index(from->constraints[at].kind)) {
        x->name = choose_relation_name(d, t, index_name_parts(d, t, x), "idx");
        return add_index(d, t, x);
    }
    k.location = -1;
    k.deferrable = from->constraints[at].deferrable;
    k.initdeferred = from->constraints[at].initially_deferred;
    if (from->constraints[at].kind == CONSTRAINT_PRIMARY)
        k.contype = PG_QUERY__CONSTR_TYPE__CONSTR_PRIMARY;
    TRY_RETURN(refuse_second_primary(d, t, &k));
    return add_with_index(d, t, &k, x, &(struct constraint_added){0});
}

/* ---- EXCLUDE ---- */

static status add_exclusion(const struct ddl *d, struct table_desc *t, const PgQuery__Constraint *k,
                            struct constraint_added *out)
{
    struct index_desc *x = ARENA_NEW(d->a, struct index_desc);
    PgQuery__IndexStmt s = PG_QUERY__INDEX_STMT__INIT;

    if (table_is_partitioned(t))
        return partition_key_suits(t, &(struct index_desc){.enforces = CONSTRAINT_EXCLUSION});
    s.access_method = k->access_method;
    s.options = k->options;
    s.n_options = k->n_options;
    s.where_clause = k->where_clause;
    s.n_index_params = s.n_exclude_op_names = k->n_exclusions;
    s.index_params = ARENA_ARRAY(d->a, PgQuery__Node *, k->n_exclusions);
    for (size_t i = 0; i < k->n_exclusions; i++)
        s.index_params[i] = k->exclusions[i]->list->items[0];
    TRY_RETURN(index_describe(d, t, &s, x));
    if (k->n_including > 0 && !index_method_def(x->method)->can_include)
        return ddl_unsupported("access method \"%s\" does not support included columns",
                               k->access_method);
    TRY_RETURN(key_parts(d, t, k, NULL, x)); /* only INCLUDE is left */
    x->enforces = CONSTRAINT_EXCLUSION;
    TRY_RETURN(shards_settle(x));
    for (size_t i = 0; i < k->n_exclusions; i++) {
        const char *schema, *name;

        node_names(k->exclusions[i]->list->items[1], &schema, &name);
        TRY_RETURN(index_set_exclusion(d, t, x, i, schema, name));
    }
    return add_with_index(d, t, k, x, out);
}

/* ---- CHECK ---- */

bool constraint_merge_check(const struct ddl *d, struct table_desc *t, const char *name,
                            const char *text, bool no_inherit)
{
    int                     at = given(name) ? draft_constraint(t, name) : -1;
    struct constraint_desc *c = at >= 0 ? &t->constraints[at] : NULL;

    if (c == NULL || !c->is_only_inherited || no_inherit || !ddl_equal(c->check_text, text) ||
        (t->hierarchy.is_partition && d->alteration != NULL))
        return false;
    ddl_notice(d,
               status_new(ST_SUCCESS, "merging constraint \"%s\" with inherited definition", name));
    c->is_only_inherited = t->hierarchy.is_partition;
    return true;
}

status constraint_check_inheritance(const struct table_desc *t, bool no_inherit)
{
    if (!no_inherit || !table_is_partitioned(t))
        return STATUS_OK;
    return status_new(ST_INVALID_TABLE_DEFINITION,
                      "cannot add NO INHERIT constraint to partitioned table \"%s\"", t->name);
}

enum { READS_NOTHING = INT16_MIN };

/* Sets *ctx to the number of the first column, or to 0 for the whole row. False if there is a
 * second column. */
static bool find_only_column(struct expr **at, void *ctx)
{
    struct expr *e = *at;
    int         *only = ctx, column;

    if (e == NULL)
        return true;
    if (e->kind == EXPR_COLUMN)
        column = e->column.column;
    else if (e->kind == EXPR_CONST && e->constant.oid_of != 0)
        column = TABLE_OID_COLUMN;
    else
        return expr_walk_children(e, find_only_column, ctx);
    if (*only == READS_NOTHING)
        *only = column;
    return *only == column;
}

/* A check is named after its column if it reads nothing else; NULL otherwise. */
static const char *only_column_name(const struct table_desc *t, const struct expr *e)
{
    struct expr *top = (struct expr *)(uintptr_t)e;
    int          only = READS_NOTHING;

    if (!find_only_column(&top, &only))
        return NULL;
    return only == TABLE_OID_COLUMN ? "tableoid" : only > 0 ? t->columns[only - 1].name : NULL;
}

/* `name` may be empty. The check is valid, and the last of the draft. */
static status append_check(const struct ddl *d, struct table_desc *t, const char *name,
                           const struct expr *e, const char *text)
{
    struct constraint_desc *c;
    bool                   *used = ARENA_ARRAY(d->a, bool, COLUMNS_MAX);
    uint32_t                oid;

    TRY_RETURN(refuse_constraint_name(t, name));
    TRY_RETURN(catalog_new_oid(d->v, &oid));
    expression_columns(e, used);
    c = draft_add_constraint(d, t);
    c->oid = oid;
    c->kind = CONSTRAINT_CHECK;
    c->check_text = text;
    c->validated = true;
    for (size_t i = 0; i < t->column_count && c->column_count < INDEX_KEY_PARTS_MAX; i++)
        if (used[i])
            c->columns[c->column_count++] = (int16_t)(i + 1);
    c->name = ""; /* so that the name search does not find itself */
    c->name = given(name) ? name : choose_constraint_name(d, t, only_column_name(t, e), "check");
    return fixed_context_record(d->c, d->a, t, e, &c->context);
}

status constraint_add_check(const struct ddl *d, struct table_desc *t, const struct expr *e)
{
    SCOPED(buf) struct buf text = {0};

    TRY_RETURN(deparse_expr(d->c, d->a, e, t, DEPARSE_STORED, &text));
    for (size_t i = 0; i < t->constraint_count; i++)
        if (t->constraints[i].kind == CONSTRAINT_CHECK && t->constraints[i].validated &&
            ddl_equal(t->constraints[i].check_text, buf_cstr(&text)))
            return STATUS_OK;
    return append_check(d, t, "", e, arena_strdup(d->a, buf_cstr(&text)));
}

static status add_check(const struct ddl *d, struct table_desc *t, const PgQuery__Constraint *k,
                        struct constraint_added *out)
{
    struct constraint_desc *c;
    struct expr            *e;
    const char             *text;

    TRY_RETURN(constraint_check_inheritance(t, k->is_no_inherit));
    TRY_RETURN(ddl_expression(d, k->raw_expr, t, OID_BOOL, -1, "check constraint", &e, &text));
    int at = given(k->conname) ? draft_constraint(t, k->conname) : -1;

    if (at >= 0 && t->constraints[at].is_only_inherited && !t->constraints[at].validated &&
        !k->skip_validation)
        return status_new(
            ST_INVALID_OBJECT_DEFINITION,
            "constraint \"%s\" conflicts with NOT VALID constraint on relation \"%s\"", k->conname,
            t->name);
    if (constraint_merge_check(d, t, k->conname, text, k->is_no_inherit))
        return STATUS_OK;
    TRY_RETURN(append_check(d, t, k->conname, e, text));
    c = &t->constraints[t->constraint_count - 1];
    c->validated = !k->skip_validation;
    c->no_inherit = k->is_no_inherit;
    if (c->validated)
        out->constraint_oid = c->oid;
    return STATUS_OK;
}

/* ---- FOREIGN KEY ---- */

static status fk_columns(const struct table_desc *t, PgQuery__Node *const *names, size_t count,
                         int16_t *out)
{
    if (count > INDEX_KEY_PARTS_MAX)
        return status_new(ST_TOO_MANY_COLUMNS, "cannot have more than %d keys in a foreign key",
                          INDEX_KEY_PARTS_MAX);
    for (size_t i = 0; i < count; i++) {
        const struct column_desc *c = table_column_by_name(t, ddl_node_string(names[i]));

        if (c == NULL)
            return status_new(ST_UNDEFINED_COLUMN,
                              "column \"%s\" referenced in foreign key constraint does not exist",
                              ddl_node_string(names[i]));
        out[i] = c->number;
    }
    return STATUS_OK;
}

static bool same_columns(const struct index_desc *x, const int16_t *columns, size_t count)
{
    if (x->part_count != count)
        return false;
    for (size_t i = 0; i < count; i++) {
        bool found = false;

        for (size_t j = 0; j < count; j++)
            found |= x->parts[i].column == columns[j];
        if (!found)
            return false;
    }
    return true;
}

static status refuse_deferrable_target(const struct table_desc *ref, const PgQuery__Constraint *k,
                                       const struct constraint_desc *c)
{
    for (size_t i = 0; i < ref->index_count; i++) {
        const struct index_desc *x = &ref->indexes[i];

        if (x->enforces != 0 &&
            (k->n_pk_attrs == 0
                 ? index_is_primary_key(x)
                 : index_is_unique_key(x) && same_columns(x, c->ref_columns, k->n_pk_attrs)))
            return status_new(ST_WRONG_STATE,
                              "cannot use a deferrable %s for referenced table \"%s\"",
                              k->n_pk_attrs == 0 ? "primary key" : "unique constraint", ref->name);
    }
    return STATUS_OK;
}

/* The unique index that the foreign key relies on. */
static status find_target(const struct table_desc *ref, const PgQuery__Constraint *k,
                          struct constraint_desc *c)
{
    const struct index_desc *x = NULL;

    if (k->n_pk_attrs == 0) {
        uint32_t key = primary_key_index(ref);
        size_t   at = table_index_position(ref, key);

        TRY_RETURN(refuse_deferrable_target(ref, k, c));
        if (key == 0 || at == ref->index_count || ref->indexes[at].is_incomplete)
            return status_new(ST_UNDEFINED_OBJECT,
                              "there is no primary key for referenced table \"%s\"", ref->name);
        x = &ref->indexes[at];
        if (x->part_count != k->n_fk_attrs)
            return status_new(ST_INVALID_FOREIGN_KEY, "number of referencing and referenced "
                                                      "columns for foreign key disagree");
        for (size_t i = 0; i < x->part_count; i++)
            c->ref_columns[i] = x->parts[i].column;
        c->index_oid = x->oid;
        return STATUS_OK;
    }
    if (k->n_pk_attrs != k->n_fk_attrs)
        return status_new(ST_INVALID_FOREIGN_KEY, "number of referencing and referenced columns "
                                                  "for foreign key disagree");
    for (size_t i = 0; i < ref->index_count && x == NULL; i++)
        if (ref->indexes[i].oid != 0 && ref->indexes[i].unique && !ref->indexes[i].is_incomplete &&
            ref->indexes[i].predicate_text == NULL &&
            same_columns(&ref->indexes[i], c->ref_columns, k->n_pk_attrs))
            x = &ref->indexes[i];
    if (x == NULL)
        TRY_RETURN(refuse_deferrable_target(ref, k, c));
    if (x == NULL)
        return status_new(ST_INVALID_FOREIGN_KEY,
                          "there is no unique constraint matching given "
                          "keys for referenced table \"%s\"",
                          ref->name);
    c->index_oid = x->oid;
    return STATUS_OK;
}

status foreign_key_check_types(const struct ddl *d, const struct table_desc *t,
                               const struct table_desc *ref, const struct constraint_desc *c)
{
    for (size_t i = 0; i < c->column_count; i++) {
        const struct column_desc *from = &t->columns[c->columns[i] - 1];
        const struct column_desc *to = &ref->columns[c->ref_columns[i] - 1];

        if (key_match_type(from->type, to->type) != 0)
            continue;
        return status_detail(
            status_new(ST_DATATYPE_MISMATCH, "foreign key constraint \"%s\" cannot be implemented",
                       c->name),
            "Key columns \"%s\" and \"%s\" are of incompatible types: %s and %s.", from->name,
            to->name, type_format(d->a, from->type, -1), type_format(d->a, to->type, -1));
    }
    return STATUS_OK;
}

static bool column_in(const int16_t *columns, size_t count, int16_t column)
{
    for (size_t i = 0; i < count; i++)
        if (columns[i] == column)
            return true;
    return false;
}

status foreign_key_check_actions(const struct table_desc *t, const struct constraint_desc *c)
{
    for (size_t i = 0; i < c->column_count; i++) {
        if (!t->columns[c->columns[i] - 1].generated_stored)
            continue;
        if (c->on_update == FK_CASCADE || c->on_update == FK_SET_NULL ||
            c->on_update == FK_SET_DEFAULT)
            return status_new(ST_SYNTAX_ERROR, "invalid ON UPDATE action for foreign key "
                                               "constraint containing generated column");
        if (c->on_delete == FK_SET_NULL || c->on_delete == FK_SET_DEFAULT)
            return status_new(ST_SYNTAX_ERROR, "invalid ON DELETE action for foreign key "
                                               "constraint containing generated column");
    }
    return STATUS_OK;
}

static status fk_actions(const struct table_desc *t, const PgQuery__Constraint *k,
                         struct constraint_desc *c)
{
    c->on_update = given(k->fk_upd_action) ? (enum fk_action)k->fk_upd_action[0] : FK_NO_ACTION;
    c->on_delete = given(k->fk_del_action) ? (enum fk_action)k->fk_del_action[0] : FK_NO_ACTION;
    c->match_full = given(k->fk_matchtype) && k->fk_matchtype[0] == 'f';
    if (given(k->fk_matchtype) && k->fk_matchtype[0] == 'p')
        return ddl_unsupported("MATCH PARTIAL not yet implemented");
    TRY_RETURN(foreign_key_check_actions(t, c));
    TRY_RETURN(fk_columns(t, k->fk_del_set_cols, k->n_fk_del_set_cols, c->on_delete_set));
    for (size_t i = 0; i < k->n_fk_del_set_cols; i++)
        if (!column_in(c->columns, c->column_count, c->on_delete_set[i]))
            return status_new(ST_INVALID_COLUMN_REFERENCE,
                              "column \"%s\" referenced in ON DELETE SET action must be part of "
                              "foreign key",
                              ddl_node_string(k->fk_del_set_cols[i]));
    for (size_t i = 0; i < k->n_fk_del_set_cols; i++) /* keep each column once */
        if (!column_in(c->on_delete_set, c->on_delete_set_count, c->on_delete_set[i]))
            c->on_delete_set[c->on_delete_set_count++] = c->on_delete_set[i];
    return STATUS_OK;
}

static const char *fk_name(const struct ddl *d, const struct table_desc *t,
                           const PgQuery__Constraint *k, const struct constraint_desc *c)
{
    SCOPED(buf) struct buf columns = {0};

    if (given(k->conname))
        return k->conname;
    buf_init(&columns, NULL);
    for (size_t i = 0; i < c->column_count; i++)
        buf_printf(&columns, "%s%s", i > 0 ? "_" : "", t->columns[c->columns[i] - 1].name);
    return choose_constraint_name(d, t, buf_cstr(&columns), "fkey");
}

status foreign_key_link(const struct ddl *d, struct table_desc *t, uint32_t ref_table_oid,
                        uint32_t constraint_oid)
{
    const struct table_desc *ref;
    struct table_desc       *changed = t;

    if (ref_table_oid != t->oid) {
        TRY_RETURN(catalog_lock_by_oid(d->v, ref_table_oid, TABLE_LOCK_EXTEND, &ref));
        if (ref == NULL)
            return status_new(ST_UNDEFINED_TABLE, "the referenced table was dropped meanwhile");
        if (table_is_partitioned(ref)) /* writers of a partition lock it only for reading */
            TRY_RETURN(
                hierarchy_lock_all(d->v, d->a, ref, TABLE_LOCK_EXTEND, &(struct table_list){0}));
        changed = table_desc_copy(d->a, ref, 1);
    }
    draft_add_inbound(d, changed, t->oid, constraint_oid);
    return changed == t ? STATUS_OK : catalog_put_table(d->v, changed);
}

status foreign_key_unlink(const struct ddl *d, struct table_desc *t, uint32_t ref_table_oid,
                          uint32_t constraint_oid)
{
    const struct table_desc *ref;
    struct table_desc       *changed;

    if (ref_table_oid == t->oid) {
        draft_remove_inbound(t, constraint_oid);
        return STATUS_OK;
    }
    TRY_RETURN(catalog_table_by_oid_for_change(d->v, ref_table_oid, &ref));
    if (ref == NULL)
        return STATUS_OK;
    changed = table_desc_copy(d->a, ref, 0);
    draft_remove_inbound(changed, constraint_oid);
    return catalog_put_table(d->v, changed);
}

static status may_reference(const struct catalog_view *v, uint32_t role, const struct table_desc *t,
                            const char *index)
{
    (void)index;
    return access_has_column(v, role, t, 0, ACL_REFERENCES) ? STATUS_OK : access_denied(t);
}

static status find_referenced(const struct ddl *d, const struct table_desc *t,
                              const PgQuery__Constraint *k, const struct table_desc **out)
{
    const char *schema;

    TRY_RETURN(ddl_schema_name(d, k->pktable, &schema));
    /* A table may reference itself while it is created. */
    if (ddl_equal(k->pktable->relname, t->name)) {
        const struct schema_desc *own;

        TRY_RETURN(catalog_schema_by_oid(d->v, t->schema_oid, &own));
        TRY_RETURN(catalog_table_by_name(d->v, schema, t->name, out));
        if ((schema == NULL || ddl_equal(schema, own->name)) &&
            (*out == NULL || (*out)->oid == t->oid)) {
            *out = t;
            return STATUS_OK;
        }
    }
    TRY_RETURN(ddl_guarded_relation(d, k->pktable, TABLE_LOCK_EXTEND, may_reference, out));
    if ((*out)->oid < OID_FIRST_USER || (*out)->is_internal)
        return status_new(ST_INSUFFICIENT_PRIVILEGE,
                          "permission denied: \"%s\" is a system catalog", (*out)->name);
    if ((*out)->kind != RELATION_TABLE || relation_is_materialized(*out))
        return status_new(ST_WRONG_OBJECT_TYPE, "referenced relation \"%s\" is not a table",
                          (*out)->name);
    if ((*out)->is_temporary != t->is_temporary) {
        const char *kind = t->is_temporary ? "temporary" : "permanent";

        return status_new(ST_INVALID_TABLE_DEFINITION,
                          "constraints on %s tables may reference only %s tables", kind, kind);
    }
    return STATUS_OK;
}

static status add_foreign_key(const struct ddl *d, struct table_desc *t,
                              const PgQuery__Constraint *k, struct constraint_added *out)
{
    const struct table_desc *ref;
    struct constraint_desc   c = {.kind = CONSTRAINT_FOREIGN};

    TRY_RETURN(refuse_constraint_name(t, k->conname));
    TRY_RETURN(find_referenced(d, t, k, &ref));
    c.column_count = k->n_fk_attrs;
    TRY_RETURN(fk_columns(t, k->fk_attrs, k->n_fk_attrs, c.columns));
    TRY_RETURN(fk_columns(ref, k->pk_attrs, k->n_pk_attrs, c.ref_columns));
    TRY_RETURN(find_target(ref, k, &c));
    for (size_t i = 0; i < c.column_count; i++)
        if (!access_has_column(d->v, d->c->user_oid, ref, c.ref_columns[i], ACL_REFERENCES))
            return access_denied(ref);
    c.name = fk_name(d, t, k, &c);
    TRY_RETURN(foreign_key_check_types(d, t, ref, &c));
    TRY_RETURN(fk_actions(t, k, &c));
    c.ref_table_oid = ref->oid;
    c.deferrable = k->deferrable;
    c.initially_deferred = k->initdeferred;
    c.validated = !k->skip_validation;
    TRY_RETURN(catalog_new_oid(d->v, &c.oid));
    *draft_add_constraint(d, t) = c;
    if (c.validated)
        out->constraint_oid = c.oid;
    return foreign_key_link(d, t, ref->oid, c.oid);
}

/* ---- dispatch ---- */

/* REFERENCES as a column constraint leaves the referencing column implicit. */
static status add_column_foreign_key(const struct ddl *d, struct table_desc *t,
                                     const PgQuery__Constraint *k, const char *column,
                                     struct constraint_added *out)
{
    PgQuery__Constraint copy = *k;
    PgQuery__String     name = PG_QUERY__STRING__INIT;
    PgQuery__Node       node = PG_QUERY__NODE__INIT, *nodes[1] = {&node};

    name.sval = arena_strdup(d->a, column);
    node.node_case = PG_QUERY__NODE__NODE_STRING;
    node.string = &name;
    copy.fk_attrs = nodes;
    copy.n_fk_attrs = 1;
    return add_foreign_key(d, t, &copy, out);
}

status constraint_add(const struct ddl *d, struct table_desc *t, const PgQuery__Constraint *k,
                      const char *column, struct constraint_added *out)
{
    memset(out, 0, sizeof *out);
    switch (k->contype) {
    case PG_QUERY__CONSTR_TYPE__CONSTR_PRIMARY:
        out->not_null = true;
        FALLTHROUGH;
    case PG_QUERY__CONSTR_TYPE__CONSTR_UNIQUE:
        return add_key(d, t, k, column, out);
    case PG_QUERY__CONSTR_TYPE__CONSTR_CHECK:
        return add_check(d, t, k, out);
    case PG_QUERY__CONSTR_TYPE__CONSTR_FOREIGN:
        return k->n_fk_attrs == 0 && column != NULL ? add_column_foreign_key(d, t, k, column, out)
                                                    : add_foreign_key(d, t, k, out);
    case PG_QUERY__CONSTR_TYPE__CONSTR_EXCLUSION:
        return add_exclusion(d, t, k, out);
    default:
        return status_new(ST_INTERNAL, "unexpected constraint type %d", (int)k->contype);
    }
}

static bool has_timing(const struct table_desc *t, const struct index_desc *x,
                       const PgQuery__Constraint *k)
{
    int at = draft_constraint(t, x->name);

    return at >= 0 && t->constraints[at].deferrable == !!k->deferrable &&
           t->constraints[at].initially_deferred == !!k->initdeferred;
}

static bool repeats_index(const struct table_desc *t, const PgQuery__Constraint *k,
                          const char *column)
{
    if (given(k->conname) || k->n_including > 0)
        return false;
    for (size_t i = 0; i < t->index_count; i++) {
        const struct index_desc *x = &t->indexes[i];
        bool                     same = x->oid != 0 && x->include_count == 0;
        size_t                   count = k->n_keys == 0 ? 1 : k->n_keys;

        same = same && x->part_count == count && x->nulls_not_distinct == !!k->nulls_not_distinct;
        for (size_t j = 0; same && j < count; j++)
            same = x->parts[j].column != 0 &&
                   ddl_equal(t->columns[x->parts[j].column - 1].name,
                             k->n_keys == 0 ? column : ddl_node_string(k->keys[j]));
        if (same && has_timing(t, x, k))
            return true;
    }
    return false;
}

/* In PostgreSQL's order: checks, the primary key, unique keys, foreign keys. */
status constraint_add_all(const struct ddl *d, struct table_desc *t, const struct pending *pending)
{
    static const PgQuery__ConstrType order[] = {
        PG_QUERY__CONSTR_TYPE__CONSTR_CHECK, PG_QUERY__CONSTR_TYPE__CONSTR_PRIMARY,
        PG_QUERY__CONSTR_TYPE__CONSTR_UNIQUE, PG_QUERY__CONSTR_TYPE__CONSTR_EXCLUSION,
        PG_QUERY__CONSTR_TYPE__CONSTR_FOREIGN};
    struct constraint_added ignored;

    for (size_t kind = 0; kind < ARRAY_LEN(order); kind++) {
        if (order[kind] == PG_QUERY__CONSTR_TYPE__CONSTR_UNIQUE && t->index_count == 0)
            index_add_row_id(d, t);
        for (size_t i = 0; i < pending->count; i++) {
            const struct pending_constraint *p = &pending->items[i];

            if (p->node->contype != order[kind] ||
                (order[kind] == PG_QUERY__CONSTR_TYPE__CONSTR_UNIQUE &&
                 repeats_index(t, p->node, p->column)))
                continue;
            TRY_RETURN(constraint_add(d, t, p->node, p->column, &ignored));
            TRY_RETURN(sql_maybe_yield(d->c));
        }
    }
    return STATUS_OK;
}
