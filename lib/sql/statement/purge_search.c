#include "sql/statement/purge_search.h"

#include "retention/erasure.h"
#include "sql/access/access.h"
#include "sql/catalog/search.h"

status purge_search_init(struct purge_search *s, struct purge *p)
{
    *s = (struct purge_search){.purge = p};
    umap_init(&s->retired, arena_heap(p->a));
    TRY_RETURN(drops_read(p->c->catalog, p->a, &s->drops));
    TRY_RETURN(history_list_retired(catalog_view_txns(p->c->catalog), p->a, &s->all_retired,
                                    &s->retired_count));
    for (struct history_retired *r = s->all_retired; r < s->all_retired + s->retired_count; r++) {
        if (r->key_id == 0)
            umap_put(&s->retired, r->storage_id, r);
    }
    return STATUS_OK;
}

void purge_search_deinit(struct purge_search *s)
{
    drops_deinit(&s->drops);
    umap_deinit(&s->retired);
}

bool purge_search_owns(const struct purge_search *s, const struct dropped *x)
{
    return access_has_role(s->purge->c->catalog, s->purge->c->user_oid, x->object->owner_oid);
}

/* A table of a dropped schema may have been undropped separately, and may have been dropped
 * again. */
status purge_search_add(struct purge_search *s, const struct dropped *x)
{
    for (size_t i = 0; i < x->object->n_storage_ids; i++) {
        uint64_t                      id = x->object->storage_ids[i];
        const struct history_retired *r = umap_get(&s->retired, id);

        if (catalog_table_of_storage(s->purge->c->catalog, id) != NULL ||
            (r != NULL && (catalog_peek_table(s->purge->c->catalog, r->table_oid) != NULL ||
                           drops_find(&s->drops, OBJECT_TABLE, r->table_oid) != x->entry)))
            continue;
        if (r != NULL)
            TRY_RETURN(erasure_lock_retired(s->purge->c->txn, r));
        purge_add_dropped(s->purge, id, x->object->kind == OBJECT_TABLE ? x->object->oid : 0,
                          x->object->name);
    }
    return STATUS_OK;
}

/* ---- children ---- */

static bool has_parent_among(const struct purge_search *s, const struct dropped *x,
                             const struct umap *tables)
{
    for (size_t i = 0; i < x->object->n_parents; i++)
        if (umap_has(tables, x->object->parents[i]))
            return true;
    for (size_t i = 0; x->object->kind == OBJECT_TABLE && i < s->drops.detached_count; i++)
        if ((uint32_t)s->drops.detached[i] == x->object->oid &&
            umap_has(tables, s->drops.detached[i] >> 32))
            return true;
    return false;
}

/* Whether a dropped table has retired storage that the statement does not erase yet. */
static bool has_rows_left(const struct purge_search *s, const struct dropped *x)
{
    for (size_t i = 0; i < s->purge->storage_count; i++)
        if (s->purge->storage_ids[i] == x->object->storage_ids[0])
            return false;
    for (size_t i = 0; i < s->retired_count; i++)
        if (s->all_retired[i].table_oid == x->object->oid)
            return true;
    return false;
}

/* Breadth first. `found` initially contains the parents. */
static status add_levels(struct purge_search *s, struct umap *found)
{
    for (size_t before = 0; before < umap_count(found);) {
        before = umap_count(found);
        for (const struct dropped *x = s->drops.items; x < s->drops.items + s->drops.count; x++) {
            if (!has_parent_among(s, x, found) || umap_put(found, x->object->oid, s) != NULL)
                continue;
            if (!purge_search_owns(s, x) && has_rows_left(s, x))
                return status_new(ST_INSUFFICIENT_PRIVILEGE,
                                  "must be owner of dropped table \"%s\"", x->object->name);
            TRY_RETURN(purge_search_add(s, x));
        }
    }
    return STATUS_OK;
}

/* The journal lacks the drops of the statement's own transaction. */
static void list_own_drops(struct purge_search *s)
{
    struct drops *all = &s->drops;

    for (const struct journal_note *n = journal_own_notes(s->purge->c->catalog); n != NULL;
         n = n->before) {
        drops_add_detached(all, s->purge->a, n->record);
        for (size_t i = 0; i < n->record->n_dropped; i++) {
            ARENA_GROW(s->purge->a, all->items, all->count, all->capacity);
            all->items[all->count++] = (struct dropped){.object = n->record->dropped[i]};
        }
    }
}

/* The rows of a parent included those of its children. */
status purge_add_dropped_children(struct purge *p)
{
    struct purge_search s;
    struct umap         found;
    status              st;

    if (p->parent_count == 0)
        return STATUS_OK;
    st = purge_search_init(&s, p);
    umap_init(&found, arena_heap(p->a));
    for (size_t i = 0; i < p->parent_count; i++)
        umap_put(&found, p->parents[i], p);
    if (st_ok(st)) {
        list_own_drops(&s);
        st = add_levels(&s, &found);
    }
    umap_deinit(&found);
    purge_search_deinit(&s);
    return st;
}
