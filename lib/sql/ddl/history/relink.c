/* Reintegrates a historical table into the current catalog: its names, sequences and foreign
 * keys. */
#include "sql/ddl/history/undo.h"
#include "sql/ddl/hierarchy/hierarchy.h"
#include "sql/ddl/upkeep.h"

/* ---- names ---- */

status permanent_target_schema(const struct ddl *d, const PgQuery__RangeVar *name,
                               const struct schema_desc **out)
{
    TRY_RETURN(ddl_target_schema(d, name, out));
    return (*out)->is_temporary ? ddl_unsupported("a recovered table cannot become temporary")
                                : STATUS_OK;
}

static status is_free(const struct ddl *d, enum object_kind kind, uint32_t schema, const char *name,
                      bool *out)
{
    uint32_t taken;

    TRY_RETURN(catalog_claim_name(d->v, kind, schema, name, &taken));
    *out = taken == 0;
    return sql_maybe_yield(d->c);
}

static const char *with_number(const struct ddl *d, const char *name, unsigned number)
{
    return number == 0 ? name
                       : object_name_make(d->a, name, NULL, arena_printf(d->a, "%u", number));
}

static void tell_new_name(const struct ddl *d, const char *wanted, const char *name)
{
    if (!ddl_equal(wanted, name))
        ddl_notice(d,
                   status_new(ST_SUCCESS, "the name \"%s\" is taken, using \"%s\"", wanted, name));
}

status claim_free_name(const struct ddl *d, enum object_kind kind, uint32_t schema,
                       const char *wanted, const char **out)
{
    bool found = false;

    for (unsigned number = 0; !found; number++)
        TRY_RETURN(is_free(d, kind, schema, *out = with_number(d, wanted, number), &found));
    tell_new_name(d, wanted, *out);
    return STATUS_OK;
}

/* Whether an index of `t` has the name, other than the one at `except`. */
static bool names_index(const struct table_desc *t, const char *name, size_t except)
{
    for (size_t i = 0; t != NULL && i < t->index_count; i++)
        if (i != except && t->indexes[i].oid != 0 && ddl_equal(t->indexes[i].name, name))
            return true;
    return false;
}

static status claim_index_name(const struct ddl *d, struct table_desc *t, size_t position,
                               const struct table_desc *own)
{
    struct index_desc *x = &t->indexes[position];
    const char        *name = NULL;
    bool               found = false;

    for (unsigned number = 0; !found; number++) {
        name = with_number(d, x->name, number);
        if (ddl_equal(name, t->name) || names_index(t, name, position) ||
            (number > 0 && draft_constraint(t, name) >= 0))
            continue;
        found = names_index(own, name, SIZE_MAX);
        if (!found)
            TRY_RETURN(is_free(d, OBJECT_TABLE, t->schema_oid, name, &found));
    }
    tell_new_name(d, x->name, name);
    x->name = name;
    for (size_t i = 0; i < t->constraint_count; i++)
        if (constraint_owns_index(t->constraints[i].kind) && t->constraints[i].index_oid == x->oid)
            t->constraints[i].name = name;
    return STATUS_OK;
}

status claim_index_names(const struct ddl *d, struct table_desc *t, const struct table_desc *own)
{
    for (size_t i = 0; i < t->index_count; i++)
        if (t->indexes[i].oid != 0)
            TRY_RETURN(claim_index_name(d, t, i, own));
    return STATUS_OK;
}

const char *part_name_for_copy(struct arena *a, const char *table, const char *copy,
                               const char *name)
{
    size_t size = strlen(table);

    if (strncmp(name, table, size) == 0 && name[size] == '_')
        name += size + 1;
    return object_name_make(a, copy, name, NULL);
}

/* A table's own stored SQL contains its name only in whole-row references. */
status table_follow_name(const struct ddl *d, uint32_t oid, const char *old_name)
{
    struct table_desc *t = table_desc_copy(d->a, catalog_peek_table(d->v, oid), 0);
    struct table_desc *before = table_desc_copy(d->a, t, 0);

    if (ddl_equal(t->name, old_name))
        return STATUS_OK;
    before->name = old_name;
    TRY_RETURN(rename_texts(d, before, t));
    return catalog_put_table(d->v, t);
}

/* ---- sequences ---- */

status sequence_move(const struct ddl *d, const struct table_desc *sequence,
                     struct sequence_position to)
{
    struct table_desc *s = table_desc_copy(d->a, sequence, 0);
    uint32_t           storage;

    TRY_RETURN(catalog_new_oid(d->v, &storage));
    s->storage_id = storage;
    TRY_RETURN(sequence_put_position(d->v, s, to));
    return catalog_put_table(d->v, s);
}

/* ---- foreign keys ---- */

static bool has_columns(const struct table_desc *t, const int16_t *numbers, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if ((size_t)numbers[i] > t->column_count || t->columns[numbers[i] - 1].dropped)
            return false;
    return true;
}

static bool index_suits(const struct index_desc *x, const struct constraint_desc *key)
{
    size_t matches = 0;

    for (size_t i = 0; i < key->column_count; i++) {
        size_t k = 0;

        while (k < x->part_count && x->parts[k].column != key->ref_columns[i])
            k++;
        matches += k < x->part_count;
    }
    return x->unique && x->state == INDEX_PUBLIC && !x->is_incomplete &&
           x->predicate_text == NULL && matches == key->column_count && matches == x->part_count;
}

status foreign_key_refit(const struct ddl *d, const struct table_desc *child,
                         const struct table_desc *parent, struct constraint_desc *key)
{
    size_t at = table_index_position(parent, key->index_oid);

    if (!has_columns(child, key->columns, key->column_count) ||
        !has_columns(parent, key->ref_columns, key->column_count))
        return status_new(ST_INVALID_FOREIGN_KEY,
                          "a column of foreign key \"%s\" on table \"%s\" is missing", key->name,
                          child->name);
    if (at == parent->index_count || !index_suits(&parent->indexes[at], key))
        for (at = 0; at < parent->index_count && !index_suits(&parent->indexes[at], key);)
            at++;
    if (at == parent->index_count)
        return status_new(
            ST_INVALID_FOREIGN_KEY,
            "table \"%s\" lacks the unique index for foreign key \"%s\" on table \"%s\"",
            parent->name, key->name, child->name);
    key->index_oid = parent->indexes[at].oid;
    TRY_RETURN(foreign_key_check_actions(child, key));
    return foreign_key_check_types(d, child, parent, key);
}

static status may_add(const struct ddl *d, const struct table_desc *child,
                      const struct table_desc *parent, const struct constraint_desc *key)
{
    for (size_t i = 0; i < key->column_count; i++)
        if (!access_has_column(d->v, d->c->user_oid, parent, key->ref_columns[i], ACL_REFERENCES))
            return access_denied(parent);
    return access_check_owner(d->v, d->c->user_oid, child);
}

/* `child` and `parent` are the newest versions; `parent` may be NULL. */
static status find_mismatch(const struct ddl *d, const struct table_desc *child,
                            const struct table_desc *parent, struct constraint_desc *key,
                            bool checks_rights)
{
    if (parent == NULL)
        return status_new(ST_UNDEFINED_TABLE, "the table that it references has been dropped");
    if (draft_constraint(child, key->name) >= 0)
        return status_new(ST_DUPLICATE_OBJECT, "table \"%s\" has another constraint of that name",
                          child->name);
    TRY_RETURN(foreign_key_refit(d, child, parent, key));
    return checks_rights ? may_add(d, child, parent, key) : STATUS_OK;
}

/* Privileges are checked both before and after the wait for the locks. */
status foreign_key_put_back(const struct ddl *d, uint32_t child, struct constraint_desc key,
                            bool checks_rights, status *mismatch)
{
    const struct table_desc *from = catalog_peek_table(d->v, child);
    const struct table_desc *to = catalog_peek_table(d->v, key.ref_table_oid);
    struct table_desc       *t;

    *mismatch = find_mismatch(d, from, to, &key, checks_rights);
    if (!st_ok(*mismatch))
        return STATUS_OK;
    TRY_RETURN(catalog_lock_by_oid(d->v, child, TABLE_LOCK_EXTEND, &from));
    TRY_RETURN(catalog_lock_by_oid(d->v, key.ref_table_oid, TABLE_LOCK_EXTEND, &to));
    *mismatch = from != NULL ? find_mismatch(d, from, to, &key, checks_rights)
                             : status_new(ST_UNDEFINED_TABLE, "its table has been dropped");
    if (!st_ok(*mismatch))
        return STATUS_OK;
    if (table_is_partitioned(from))
        TRY_RETURN(hierarchy_lock(d->v, child, TABLE_LOCK_CHANGE, &from));
    t = table_desc_copy(d->a, from, 1);
    key.parent_oid = 0;
    *draft_add_constraint(d, t) = key;
    TRY_RETURN(foreign_key_link(d, t, key.ref_table_oid, key.oid));
    TRY_RETURN(catalog_put_table(d->v, t));
    return partition_give_foreign_key(d, t, &key, 0);
}

status foreign_key_verify(const struct ddl *d, uint32_t child, uint32_t key)
{
    const struct table_desc      *t = catalog_peek_table(d->v, child);
    const struct constraint_desc *k = table_constraint_by_oid(t, key);

    txn_step_within_statement(d->c->txn);
    return k->validated ? verify_constraint(d, t, k, NULL) : STATUS_OK;
}

void table_isolate(struct arena *a, struct table_desc *t)
{
    upkeep_remove_options(a, t);
    t->trigger_count = t->rule_count = 0;
    rights_reset(t, t->owner_oid);
}
