/* A commit's net change of descriptors. All are put before its rows, whose table may exist only in
 * its final form. New indexes are built after the rows, which may have had duplicates until then. */
#include "base/sort.h"
#include "sql/catalog/database_traits.h"
#include "sql/catalog/history/gc_window.h"
#include "sql/catalog/history/journal.h"
#include "sql/catalog/partition.h"
#include "sql/catalog/placement/placement.h"
#include "sql/catalog/replication/statement_log.h"
#include "sql/catalog/search.h"
#include "sql/catalog/statistics.h"
#include "sql/ddl/standby/internal.h"
#include "sql/table/index_versions.h"

#define JOURNAL_COMMAND "FOLLOW PRIMARY"

/* One object that belongs to the database. */
struct step {
    const struct source_change *source;
    uint32_t                    oid;
    enum adoption               how;
    struct descriptor           now, next;
    struct table_desc          *draft;  /* `next`, if that is a relation */
    bool                       *is_new; /* by index; NULL: the storage is new */
};

static bool is_content(const struct source_change *c)
{
    return c->kind != OBJECT_ROLE && c->kind != OBJECT_DATABASE &&
           (c->before.any != NULL || c->after.any != NULL);
}

/* When a job validates a foreign key, the referenced table's descriptor stays as it is. */
static void touch_referenced(struct standby_batch *b, const struct table_desc *t)
{
    for (const struct constraint_desc *k = t->constraints; k < t->constraints + t->constraint_count;
         k++)
        if (k->kind == CONSTRAINT_FOREIGN && k->is_unfinished)
            source_touch(b, OBJECT_TABLE, k->ref_table_oid);
}

/* ---- ids ---- */

/* The id of a dropped object stays paired, because rows and constants may still have it. */
static status pair_new_ids(struct standby_batch *b, struct arena *a, enum reference_kind kind)
{
    struct id_list ids = {0};

    for (const struct source_change *c = b->changes; c < b->changes + b->change_count; c++) {
        if (is_content(c) && c->after.any != NULL &&
            (c->kind == OBJECT_SCHEMA) == (kind == REFERENCE_SCHEMA))
            TRY_RETURN(list_ids(a, source_finished(b->s, a, c->after), kind, &ids));
        TRY_RETURN(sql_maybe_yield(b->d.c));
    }
    sort_stable(arena_heap(a), ids.items, ids.count, sizeof *ids.items, sort_compare_u32, NULL);
    for (size_t i = 0; i < ids.count; i++) {
        uint32_t id;

        if (local_id(b->s, kind, ids.items[i]) != 0)
            continue;
        TRY_RETURN(catalog_new_oid(b->d.v, &id));
        pair_id(b->s, kind, ids.items[i], id);
    }
    return STATUS_OK;
}

/* ---- tables ---- */

/* The position of the index that had this key id. The local table has the same order. */
static size_t position_before(const struct table_desc *before, uint32_t key_id)
{
    size_t i = 0;

    while (i < before->index_count && before->indexes[i].key_id != key_id)
        i++;
    return i;
}

static void keep_entries(struct index_desc *x, const struct index_desc *local)
{
    x->key_id = local->key_id;
    x->versions = local->versions;
    x->locale = local->locale;
    x->collator_version = local->collator_version;
    x->heeds_locale_c = local->heeds_locale_c;
    x->collates_fields = local->collates_fields;
}

/* Give the draft the local storage, and the entries of the indexes that it keeps. */
static status keep_storage(struct arena *a, struct step *x)
{
    const struct table_desc *before = copier_finished_table(a, x->source->before.table);
    const struct table_desc *now = x->now.table;
    struct table_desc       *t = x->draft;

    if (before->index_count != now->index_count)
        return standby_differs(arena_printf(a, "table \"%s\" has other indexes", now->name));
    t->storage_id = now->storage_id;
    t->next_key_id = now->next_key_id;
    x->is_new = ARENA_ARRAY(a, bool, t->index_count + 1);
    for (size_t i = 0; i < t->index_count; i++) {
        size_t at = position_before(before, t->indexes[i].key_id);

        x->is_new[i] = at == before->index_count;
        if (x->is_new[i])
            t->indexes[i].key_id = t->next_key_id++;
        else
            keep_entries(&t->indexes[i], &now->indexes[at]);
    }
    return STATUS_OK;
}

/* Whether readers can go on with the old version, as they do during CREATE INDEX. */
static bool only_extends(struct arena *a, const struct step *x)
{
    const struct table_desc *now = x->now.table;
    struct table_desc        rest = *x->draft;

    if (x->is_new == NULL || rest.index_count < now->index_count ||
        rest.constraint_count < now->constraint_count || rest.inbound_count < now->inbound_count)
        return false;
    rest.index_count = now->index_count;
    rest.constraint_count = now->constraint_count;
    rest.inbound_count = now->inbound_count;
    rest.next_key_id = now->next_key_id;
    rest.acl = now->acl;
    rest.comment = now->comment;
    return descriptors_are_alike(arena_heap(a), x->now,
                                 (struct descriptor){OBJECT_TABLE, x->oid, {&rest}});
}

static status make_draft(struct arena *a, struct step *x)
{
    struct table_desc *t = x->draft = table_desc_copy(a, x->next.table, 0);

    x->next.table = t;
    if (!table_is_partitioned(t))
        sort_stable(arena_heap(a), (uint32_t *)(uintptr_t)t->hierarchy.children,
                    t->hierarchy.child_count, sizeof(uint32_t), sort_compare_u32, NULL);
    if (x->now.any != NULL &&
        x->source->before.table->storage_id == x->source->after.table->storage_id)
        return keep_storage(a, x);
    return STATUS_OK;
}

static status record_versions(const struct ddl *d, struct table_desc *t, const bool *is_new)
{
    struct actor before = ddl_act_for(d, t);
    status       st = STATUS_OK;

    if (is_new == NULL && table_is_partitioned(t))
        st = partition_versions_record(d->c, d->a, t);
    for (size_t i = 1; i < t->index_count && st_ok(st); i++)
        if (is_new == NULL || is_new[i])
            st = index_versions_record(d->c, d->a, t, &t->indexes[i]);
    ddl_act_again(d, before);
    return st;
}

status table_renew_storage(const struct ddl *d, struct table_desc *t)
{
    TRY_RETURN(catalog_new_storage(d->v, t));
    TRY_RETURN(record_versions(d, t, NULL));
    return storage_is_new(d, t);
}

static bool has_other_part_types(const struct index_desc *x, const struct index_desc *y)
{
    bool differs = false;

    for (size_t i = 0; i < x->part_count; i++)
        differs |= x->parts[i].type != y->parts[i].type;
    return differs;
}

static status retire_indexes(const struct ddl *d, const struct step *x)
{
    const struct table_desc *now = x->now.table;
    struct table_desc       *t = x->draft;

    for (size_t i = 1; i < now->index_count; i++) {
        size_t at = position_before(t, now->indexes[i].key_id);

        if (at == t->index_count)
            TRY_RETURN(table_wipe(d->c, now, i));
        else if (has_other_part_types(&t->indexes[at], &now->indexes[i]))
            TRY_RETURN(index_versions_extend(d->c, d->a, t, &t->indexes[at]));
    }
    return STATUS_OK;
}

/* The view has all new descriptors, so expressions can be bound. */
static status settle_table(struct standby_batch *b, const struct step *x)
{
    const struct ddl        *d = &b->d;
    struct table_desc       *t = x->draft;
    const struct table_desc *stored;

    if (x->is_new != NULL) {
        TRY_RETURN(retire_indexes(d, x));
    } else if (x->now.any != NULL) {
        TRY_RETURN(table_wipe(d->c, x->now.table, SIZE_MAX));
        statement_log_note_replaced(d->v, t);
    }
    TRY_RETURN(record_versions(d, t, x->is_new));
    TRY_RETURN(catalog_adopt(d->v, x->next, ADOPT_OVER));
    stored = catalog_pin_table(d->v, x->oid);
    TRY_RETURN(x->is_new != NULL ? catalog_place(d->v, &stored, 1) : storage_is_new(d, stored));
    if (stores_rows(x->next))
        rows_expect(b, x->source->oid, stored, x->is_new);
    return STATUS_OK;
}

/* ---- objects ---- */

static status lock_object(const struct ddl *d, struct arena *a, struct step *x)
{
    const struct table_desc *t;

    if (x->source->kind != OBJECT_TABLE)
        return catalog_lock(d->v, x->source->kind, x->oid, true);
    return hierarchy_lock(
        d->v, x->oid,
        x->draft != NULL && only_extends(a, x) ? TABLE_LOCK_EXTEND : TABLE_LOCK_CHANGE, &t);
}

/* Sets x->source to NULL if nothing changes here, as for most steps of a job. */
static status prepare_step(struct standby_batch *b, struct arena *a, struct step *x)
{
    const struct source_change *c = x->source;

    x->oid = local_id(b->s, reference_to(c->kind), c->oid);
    if (c->before.any != NULL) {
        if (c->kind == OBJECT_TABLE)
            TRY_RETURN(catalog_await_job(b->d.v, x->oid));
        if ((x->now = catalog_peek(b->d.v, c->kind, x->oid)).any == NULL)
            return standby_differs("it lacks an object");
    }
    if (c->after.any != NULL)
        TRY_RETURN(source_translate(b->s, a, c->after, &x->next));
    if (c->after.any != NULL && c->kind == OBJECT_TABLE)
        TRY_RETURN(make_draft(a, x));
    if (x->now.any == NULL)
        return STATUS_OK;
    if (x->next.any != NULL && (x->draft == NULL || x->is_new != NULL) &&
        descriptors_are_alike(b->s->heap, x->now, x->next)) {
        x->source = NULL;
        return STATUS_OK;
    }
    TRY_RETURN(lock_object(&b->d, a, x));
    if (catalog_peek(b->d.v, c->kind, x->oid).any != x->now.any)
        return status_new(ST_SERIALIZATION,
                          "could not serialize access due to a concurrent schema change");
    return STATUS_OK;
}

static status remove_object(struct standby_batch *b, const struct step *x)
{
    if (x->now.kind == OBJECT_TABLE) {
        if (x->now.table->kind == RELATION_TABLE)
            TRY_RETURN(table_wipe(b->d.c, x->now.table, SIZE_MAX));
        TRY_RETURN(catalog_remove_statistics(b->d.v, x->oid));
        umap_remove(&b->s->sources, x->oid);
    }
    return catalog_remove(b->d.v, x->now.kind, x->oid);
}

static status put_object(struct standby_batch *b, const struct step *x)
{
    if (x->draft != NULL && x->is_new == NULL && x->draft->storage_id != 0)
        TRY_RETURN(catalog_new_storage(b->d.v, x->draft));
    if (stores_rows(x->next))
        umap_put(&b->s->sources, x->oid, (void *)(uintptr_t)x->source->oid);
    return catalog_adopt(b->d.v, x->next, x->how);
}

/* ---- the commit ---- */

/* The steps, with those that change nothing removed. */
static status prepare_steps(struct standby_batch *b, struct arena *a, struct step **out,
                            size_t *count)
{
    struct step *steps = *out = ARENA_ARRAY(a, struct step, b->change_count);
    size_t       all = 0;

    for (const struct source_change *c = b->changes; c < b->changes + b->change_count; c++)
        if (is_content(c))
            steps[all++] = (struct step){c, .how = c->before.any != NULL ? ADOPT_OVER
                                                   : local_id(b->s, reference_to(c->kind), c->oid)
                                                       ? ADOPT_AGAIN
                                                       : ADOPT_NEW};
    TRY_RETURN(pair_new_ids(b, a, REFERENCE_SCHEMA));
    TRY_RETURN(pair_new_ids(b, a, REFERENCE_OWN));
    *count = 0;
    for (struct step *x = steps; x < steps + all; x++) {
        TRY_RETURN(prepare_step(b, a, x));
        if (x->source != NULL)
            steps[(*count)++] = *x;
        TRY_RETURN(sql_maybe_yield(b->d.c));
    }
    return STATUS_OK;
}

static status follow_roles(struct standby_batch *b, bool drops)
{
    for (const struct source_change *c = b->changes; c < b->changes + b->change_count; c++) {
        if (c->kind == OBJECT_ROLE && (c->after.any == NULL) == drops)
            TRY_RETURN(role_follow(b, c));
        else if (c->kind != OBJECT_ROLE && c->after.any != NULL && !drops)
            TRY_RETURN(roles_provide(b, c->after));
        TRY_RETURN(sql_maybe_yield(b->d.c));
    }
    return STATUS_OK;
}

static status follow_contents(struct standby_batch *b)
{
    SCOPED(arena) struct arena *a = arena_new(b->s->heap, b->s->account);
    struct step                *steps;
    size_t                      count;

    TRY_RETURN(prepare_steps(b, a, &steps, &count));
    TRY_RETURN(database_follow(b));
    b->d.c->settings.database = catalog_traits(b->d.v);
    for (const struct step *x = steps; x < steps + count; x++)
        if (x->next.any == NULL)
            TRY_RETURN(remove_object(b, x));
    for (const struct step *x = steps; x < steps + count; x++)
        if (x->next.any != NULL)
            TRY_RETURN(put_object(b, x));
    for (const struct step *x = steps; x < steps + count; x++)
        if (x->draft != NULL && x->draft->kind == RELATION_TABLE)
            TRY_RETURN(settle_table(b, x));
    return STATUS_OK;
}

status schema_apply(struct standby_batch *b)
{
    size_t mark = catalog_change_mark(b->d.v);

    if (b->change_count == 0)
        return STATUS_OK;
    for (size_t i = 0; i < b->change_count; i++)
        if (b->changes[i].kind == OBJECT_TABLE && b->changes[i].before.any != NULL)
            touch_referenced(b, b->changes[i].before.table);
    TRY_RETURN(follow_roles(b, false));
    TRY_RETURN(follow_contents(b));
    TRY_RETURN(follow_roles(b, true));
    b->change_count = 0;
    b->has_changed_schema = true;
    umap_reset(&b->changed);
    return journal_note(b->d.c, mark, JOURNAL_COMMAND, false);
}
