/* Executes the DROP of one item: removes its descriptor, its storage, and references from other
 * descriptors. */
#include "sql/ddl/alter/alter.h"
#include "sql/ddl/regional_by_row.h"

#include "sql/catalog/statistics.h"
#include "sql/ddl/named/named.h"
#include "sql/ddl/online/online.h"
#include "sql/ddl/privileges/privileges.h"
#include "sql/ddl/trigger.h"
#include "sql/ddl/upkeep.h"
#include "sql/ddl/view.h"
#include "sql/table/table.h"
#include "sql/ddl/privileges/policy.h"
#include "sql/ddl/rule.h"
#include "sql/catalog/history/gc_window.h"
#include "sql/ddl/hierarchy/hierarchy.h"

static status lookup(const struct ddl *d, uint32_t oid, struct table_desc **out)
{
    const struct table_desc *t;

    *out = NULL;
    TRY_RETURN(catalog_table_by_oid_for_change(d->v, oid, &t));
    if (t != NULL)
        *out = table_desc_copy(d->a, t, 1);
    return STATUS_OK;
}

/* ---- indexes and constraints ---- */

/* The rows get hidden row ids again, in new storage. That happens at the end of ALTER TABLE, or
 * immediately if the key is dropped with the type of its column. */
static status drop_primary(const struct ddl *d, struct table_desc *t)
{
    const struct table_desc *before = table_desc_copy(d->a, t, 0);
    struct ddl               at_work = *d;

    t->indexes[0] = (struct index_desc){
        .key_id = 1, .name = "", .unique = true, .versions = before->indexes[0].versions};
    t->has_row_id = true;
    at_work.alteration = alter_of(d, t->oid);
    if (at_work.alteration != NULL) {
        TRY_RETURN(alter_new_storage(&at_work, t));
        return catalog_put_table(d->v, t);
    }
    TRY_RETURN(catalog_new_storage(d->v, t));
    TRY_RETURN(catalog_put_table(d->v, t));
    TRY_RETURN(
        ddl_refuse_in_use(d, before, "ALTER TABLE")); /* a deferred check names its row by key */
    return rewrite_table(d, before, t, NULL);
}

static status drop_index(const struct ddl *d, uint32_t table, uint32_t oid)
{
    struct table_desc *t;
    size_t             at;

    TRY_RETURN(lookup(d, table, &t));
    at = t == NULL ? 0 : table_index_position(t, oid);
    if (t == NULL || at == t->index_count)
        return STATUS_OK;
    if (at == 0)
        return drop_primary(d, t);
    if (d->job != NULL && d->alteration == NULL)
        return online_begin_drop(d, t, at);
    /* The table may be about to be rewritten; then everything in the old storage is dropped
     * anyway. */
    if (alter_of(d, table) == NULL || alter_of(d, table)->before->storage_id == t->storage_id)
        TRY_RETURN(table_wipe(d->c, t, at));
    draft_remove_index(t, at);
    return catalog_put_table(d->v, t);
}

static status drop_constraint(const struct ddl *d, uint32_t table, uint32_t oid)
{
    struct table_desc     *t;
    struct constraint_desc c;
    size_t                 i = 0;

    TRY_RETURN(lookup(d, table, &t));
    while (t != NULL && i < t->constraint_count && t->constraints[i].oid != oid)
        i++;
    if (t == NULL || i == t->constraint_count)
        return STATUS_OK;
    c = t->constraints[i];
    draft_remove_constraint(t, i);
    if (c.kind == CONSTRAINT_FOREIGN && c.parent_oid == 0)
        TRY_RETURN(foreign_key_unlink(d, t, c.ref_table_oid, c.oid));
    TRY_RETURN(catalog_put_table(d->v, t));
    if (constraint_owns_index(c.kind))
        return drop_index(d, table, c.index_oid);
    return STATUS_OK;
}

/* ---- columns ---- */

static status drop_default(const struct ddl *d, uint32_t table, uint32_t column)
{
    struct table_desc  *t;
    struct column_desc *c;

    TRY_RETURN(lookup(d, table, &t));
    if (t == NULL)
        return STATUS_OK;
    c = &t->columns[column - 1];
    c->default_text = NULL;
    c->default_sequence_oid = 0;
    return catalog_put_table(d->v, t);
}

/* A built-in type with the same encoding, because a user-defined type may be dropped. */
static uint32_t builtin_storage_type(uint32_t type)
{
    type = type_base_oid(type);
    return type_oid_is_user(type) ||
                   (type >= OID_FIRST_EXTENSION && type_by_oid(type)->datum_kind == DATUM_SLICE)
               ? OID_BYTEA
               : type;
}

/* The column keeps its slot and a type, so that existing rows can still be decoded. */
static status drop_column(const struct ddl *d, uint32_t table, uint32_t column)
{
    struct table_desc  *t;
    struct column_desc *c;

    TRY_RETURN(lookup(d, table, &t));
    if (t == NULL)
        return STATUS_OK;
    TRY_RETURN(by_row_keep_column(t, (int16_t)column, "drop"));
    c = &t->columns[column - 1];
    TRY_RETURN(upkeep_follow_column(d, t, c->name, NULL));
    *c = (struct column_desc){.number = c->number,
                              .type = builtin_storage_type(c->type),
                              .typmod = c->typmod,
                              .collation = c->collation,
                              .dropped = true,
                              .name = arena_printf(d->a, "........pg.dropped.%u........", column)};
    return catalog_put_table(d->v, t);
}

/* ---- relations ---- */

/* Remove a dropped sequence from the column that owns it. */
static status forget_in_owner(const struct ddl *d, const struct table_desc *sequence)
{
    struct table_desc *owner;

    if (sequence->sequence.owner_table_oid == 0)
        return STATUS_OK;
    TRY_RETURN(lookup(d, sequence->sequence.owner_table_oid, &owner));
    if (owner == NULL)
        return STATUS_OK;
    for (size_t i = 0; i < owner->column_count; i++) {
        if (owner->columns[i].sequence_oid != sequence->oid)
            continue;
        owner->columns[i].sequence_oid = 0;
        return catalog_put_table(d->v, owner);
    }
    return STATUS_OK;
}

static status drop_relation(const struct ddl *d, uint32_t oid)
{
    struct table_desc *t;

    TRY_RETURN(lookup(d, oid, &t));
    if (t == NULL)
        return STATUS_OK;
    if (t->kind != RELATION_VIEW)
        TRY_RETURN(ddl_refuse_in_use(d, t, "DROP TABLE"));
    for (size_t i = 0; i < t->hierarchy.parent_count; i++)
        TRY_RETURN(hierarchy_remove_child(d, t->hierarchy.parents[i], t));
    for (size_t i = 0; i < t->constraint_count; i++)
        if (t->constraints[i].kind == CONSTRAINT_FOREIGN && t->constraints[i].parent_oid == 0)
            TRY_RETURN(
                foreign_key_unlink(d, t, t->constraints[i].ref_table_oid, t->constraints[i].oid));
    if (t->kind == RELATION_SEQUENCE)
        TRY_RETURN(forget_in_owner(d, t));
    if (t->kind == RELATION_TABLE)
        TRY_RETURN(table_wipe(d->c, t, SIZE_MAX));
    TRY_RETURN(catalog_remove_statistics(d->v, oid));
    return catalog_remove(d->v, OBJECT_TABLE, oid);
}

static status drop_named(const struct ddl *d, uint32_t oid)
{
    struct named_desc *n;

    TRY_RETURN(named_lock_any(d, oid, true, &n));
    return catalog_remove(d->v, n->kind, oid);
}

status drop_one(const struct ddl *d, const struct drop_item *item)
{
    switch (item->kind) {
    case DROP_RELATION:
        return drop_relation(d, item->oid);
    case DROP_SCHEMA:
        TRY_RETURN(default_privileges_forget(d, 0, item->oid));
        return catalog_remove(d->v, OBJECT_SCHEMA, item->oid);
    case DROP_CONSTRAINT:
        return drop_constraint(d, item->oid, item->sub);
    case DROP_INDEX:
        return drop_index(d, item->oid, item->sub);
    case DROP_COLUMN:
        return drop_column(d, item->oid, item->sub);
    case DROP_RULE:
        return rule_remove(d, item->oid, item->sub);
    case DROP_TRIGGER:
        return trigger_remove(d, item->oid, item->sub);
    case DROP_POLICY:
        return policy_remove(d, item->oid, item->sub);
    case DROP_DEFAULT:
        return drop_default(d, item->oid, item->sub);
    case DROP_NAMED:
        return drop_named(d, item->oid);
    case DROP_DOMAIN_CHECK:
        return domain_drop_check(d, item->oid, item->sub);
    }
    return STATUS_OK;
}
