/* Copies rows before their descriptors exist.
 *
 * To decode a row and compute its index entries, a view must contain the table, its types and
 * everything that its expressions name. So each chunk puts these descriptors in a second
 * transaction, which never commits, and writes the rows through the first. */
#include "range/keys.h"
#include "sql/catalog/database_traits.h"
#include "sql/catalog/placement/placement.h"
#include "sql/ddl/restore/internal.h"
#include "sql/catalog/named/routine.h"

/* Each table counts as this many bytes, so that a chunk of empty tables ends too. */
enum { TABLE_COST = 16 << 10 };

struct stage {
    struct catalog_restore *r;
    struct arena           *a;
    struct sql_context      c; /* the caller's transaction, and the view of `txn` */
    struct txn             *txn;
    const struct item     **open;
    size_t                  count, capacity;
};

static slice storage_start(struct arena *a, uint64_t storage_id)
{
    SCOPED(buf) struct buf key = {.heap = arena_heap(a)};

    key_append_table(&key, storage_id);
    return arena_copy(a, buf_slice(&key));
}

static void note(void *arg, enum reference_kind kind, uint32_t id)
{
    struct stage      *s = arg;
    const struct item *it = umap_get(
        &s->r->by_new, reference_key(kind, type_oid_is_user(id) ? id % OID_ARRAY_OFFSET : id));

    if (it == NULL || it->use != ITEM_BROUGHT || kind == REFERENCE_LINK || kind == REFERENCE_OWN)
        return;
    ARENA_GROW(s->a, s->open, s->count, s->capacity);
    s->open[s->count++] = it;
}

/* The function of an index may use others by name. */
static void note_mentioned(struct stage *s, const struct routine_desc *routine)
{
    for (const struct item *it = s->r->items; it < s->r->items + s->r->item_count; it++)
        if (it->use == ITEM_BROUGHT && reference_to(it->new.kind) == REFERENCE_OBJECT &&
            !has_rows(it->new) && routine_mentions(routine, descriptor_name(it->new)))
            note(s, REFERENCE_OBJECT, it->new.oid);
}

static status stage_open_items(struct stage *s)
{
    while (s->count > 0) {
        struct descriptor x = s->open[--s->count]->new;
        struct descriptor now = catalog_peek(s->c.catalog, x.kind, x.oid);

        /* An existing database gets the encoding, locale and dialect of the backup. */
        if (now.any != NULL && (x.kind != OBJECT_DATABASE ||
                                (database_same_text(now.database, x.database) &&
                                 now.database->newest_dialect >= x.database->newest_dialect)))
            continue;
        TRY_RETURN(catalog_adopt(s->c.catalog, x, now.any != NULL ? ADOPT_AGAIN : ADOPT_NEW));
        TRY_RETURN(source_list_ids(s->r, x, false, note, s));
        if (x.kind == OBJECT_ROUTINE && !type_is_trigger(x.named->routine->result_type))
            note_mentioned(s, x.named->routine);
        TRY_RETURN(sql_maybe_yield(&s->c));
    }
    return STATUS_OK;
}

/* Index expressions run as the owner. An owner that does not exist here has no privileges. */
static status stage_table(struct stage *s, const struct table_desc *t)
{
    const struct role_desc nobody = {.oid = t->owner_oid,
                                     .name = rights_placeholder_name(s->a, t->owner_oid),
                                     .connection_limit = -1};

    note(s, REFERENCE_OBJECT, t->oid);
    TRY_RETURN(stage_open_items(s));
    if (catalog_peek_role(s->c.catalog, t->owner_oid) == NULL)
        TRY_RETURN(catalog_adopt(
            s->c.catalog, (struct descriptor){OBJECT_ROLE, nobody.oid, {&nobody}}, ADOPT_NEW));
    TRY_RETURN(catalog_place(s->c.catalog, &t, 1));
    return check_types((struct descriptor){OBJECT_TABLE, t->oid, {t}});
}

static status stage_begin(struct stage *s)
{
    static const char  system[] = {KEY_SPACE_SYSTEM};
    struct catalog    *catalog = catalog_view_catalog(s->c.catalog);
    struct txn_system *txns = catalog_view_txns(s->c.catalog);
    slice              prefix = slice_make(system, sizeof system);

    s->c.catalog = NULL;
    TRY_RETURN(txn_begin(txns, &(struct txn_options){.isolation = TXN_READ_COMMITTED}, &s->txn));
    TRY_RETURN(txn_mark_private(s->txn, prefix, key_prefix_end(s->a, prefix)));
    TRY_RETURN(catalog_view_open(catalog, s->txn, 0, &s->c.catalog));
    TRY_RETURN(catalog_view_validate(s->c.catalog));
    /* Descriptors name the members of an extension, not the extension. */
    for (const struct item *it = s->r->items; it < s->r->items + s->r->item_count; it++)
        if (it->use == ITEM_BROUGHT && it->new.kind == OBJECT_EXTENSION)
            note(s, REFERENCE_OBJECT, it->new.oid);
    return stage_open_items(s);
}

static status copy_tables(struct stage *s, struct catalog_restore_plan *plan, size_t size_max,
                          uint64_t *size)
{
    struct catalog_restore *r = s->r;

    TRY_RETURN(stage_begin(s));
    for (size_t used = 0; plan->table < r->table_count && used < size_max;) {
        const struct item  *it = r->tables[plan->table];
        struct copier_chunk p = {size_max - used, plan->key_id, .key = plan->key};

        TRY_RETURN(stage_table(s, it->new.table));
        TRY_RETURN(copier_copy_rows(&s->c, s->a, &r->references, &r->source, it->old.table,
                                    it->new.table, &p));
        *size += p.size;
        plan->key_id = p.is_last ? 0 : p.key_id;
        plan->key = p.is_last ? SLICE_EMPTY : p.key;
        plan->storage_id = p.is_last ? 0 : it->new.table->storage_id;
        if (!p.is_last)
            break;
        plan->table++;
        used += p.size + TABLE_COST;
    }
    plan->has_rows = plan->table >= r->table_count;
    return STATUS_OK;
}

status catalog_restore_copy(struct catalog_restore *r, struct sql_context *c, struct arena *a,
                            struct catalog_restore_plan *plan, size_t size_max, uint64_t *size)
{
    struct stage s = {.r = r, .a = a, .c = *c};
    status       st;

    *size = 0;
    if (r->first_id != plan->first_id)
        TRY_RETURN(
            plan_follow(r, &(struct ddl){.c = c, .a = a, .v = c->catalog, .text = ""}, plan));
    TRY_RETURN(txn_mark_private(c->txn, storage_start(a, plan->first_id),
                                storage_start(a, (uint64_t)plan->first_id + plan->id_count)));
    /* Distinct values must stay distinct. */
    r->keeps_unknown_ids = true;
    st = copy_tables(&s, plan, size_max, size);
    r->keeps_unknown_ids = false;
    if (s.txn != NULL)
        txn_rollback(s.txn); /* its hooks need the view */
    catalog_view_close(s.c.catalog);
    txn_free(s.txn);
    return st;
}

status catalog_restore_clear(struct txn *t, struct arena *a,
                             const struct catalog_restore_plan *plan)
{
    return txn_delete_range(t, storage_start(a, plan->first_id),
                            storage_start(a, (uint64_t)plan->first_id + plan->id_count));
}
