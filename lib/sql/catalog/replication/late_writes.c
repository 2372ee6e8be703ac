#include "sql/catalog/replication/late_writes.h"

#include "sql/catalog/internal.h"
#include "sql/catalog/named/publication.h"

struct written_table {
    struct written_table *next;
    uint32_t              oid;
    uint32_t publication; /* that must send a write to new columns or new storage; 0: any write */
    uint32_t truncate_count;
    txn_savepoint_id since;
};

static uint64_t key_of(uint32_t oid, uint32_t publication)
{
    return (uint64_t)publication << 32 | oid;
}

static void add(struct catalog_view *v, const struct table_desc *t, uint32_t publication)
{
    struct written_table *w;

    if (umap_has(&v->written_keys, key_of(t->oid, publication)))
        return;
    w = ARENA_NEW(v->arena, struct written_table);
    *w = (struct written_table){v->written, t->oid, publication, t->truncate_count,
                                txn_innermost_savepoint(v->txn)};
    v->written = w;
    umap_put(&v->written_keys, key_of(t->oid, publication), w);
}

void late_writes_note(struct catalog_view *v, const struct table_desc *t)
{
    if (v == NULL || LIKELY(v->change_count == 0) || table_is_partitioned(t))
        return;
    const struct object  *committed = view_committed(v, OBJECT_TABLE, t->oid), *p;
    struct mention_cursor all = mentions_open(v, mention_term(MENTION_KIND, OBJECT_PUBLICATION));

    if (committed == NULL)
        return;
    add(v, t, 0);
    if (committed->table->storage_id == t->storage_id &&
        committed->table->column_count == t->column_count)
        return;
    while ((p = mentions_next(&all)) != NULL)
        if (p->named->database_oid == t->database_oid &&
            publication_route(v, p->named, t).as != NULL)
            add(v, t, p->oid);
}

void late_writes_undo(struct catalog_view *v, txn_savepoint_id savepoint)
{
    for (; v->written != NULL && v->written->since >= savepoint; v->written = v->written->next)
        umap_remove(&v->written_keys, key_of(v->written->oid, v->written->publication));
}

/* The decoder would read the table's old storage with its old columns. */
static bool is_lost(struct catalog_view *v, const struct written_table *w,
                    const struct named_desc *p, const struct table_desc *t)
{
    const struct table_desc *as = publication_route(v, p, t).as;

    if (as == NULL || t->truncate_count == w->truncate_count)
        return as == NULL;
    const struct object *root = view_committed(v, OBJECT_TABLE, as->oid);

    return !publication_has(p, PUBLISH_TRUNCATE) || root == NULL ||
           root->table->truncate_count == as->truncate_count;
}

static status refuse(const struct table_desc *t, const struct named_desc *p)
{
    status st =
        status_new(ST_FEATURE_NOT_SUPPORTED,
                   "publication \"%s\" cannot send this transaction's writes to table \"%s\"",
                   p->name, t->name);

    st = status_detail(st, "The transaction altered or truncated the table, wrote to it, and then "
                           "truncated it or removed it from the publication.");
    return status_hint(st, "Commit the writes before the last step.");
}

status late_writes_finish(struct catalog_view *v)
{
    for (const struct written_table *w = v->written; w != NULL; w = w->next) {
        const struct change     *c = umap_get(&v->overlay, object_key(OBJECT_TABLE, w->oid));
        const struct named_desc *p =
            w->publication != 0 ? catalog_peek_named(v, w->publication) : NULL;

        if (c == NULL || c->object == NULL)
            continue;
        struct table_desc t = *c->object->table;

        if (p != NULL && is_lost(v, w, p, &t))
            return refuse(&t, p);
        if (t.converted_from == 0)
            continue;
        t.converted_from = 0;
        TRY_RETURN(view_put(v, OBJECT_TABLE, t.oid, &t));
    }
    return STATUS_OK;
}
