/* The catalog head: one row that every commit of descriptors writes. From it, other nodes learn
 * whether their cache is current, and which descriptors to read if it is not. Its lock serializes
 * commits and leases. */
#include "cluster/version.h"
#include "rpc/message.h"
#include "sql/catalog/cache/head.h"
#include "sql/catalog/cache/migrated.h"
#include "sql/knobs.h"

status head_decode(struct arena *a, slice value, catalog_head **out)
{
    ProtobufCMessage *m;

    TRY_RETURN(
        message_from_row(&linera__catalog__head__descriptor, value, "the catalog head", a, &m));
    *out = (catalog_head *)m;
    return STATUS_OK;
}

status head_read(struct txn *t, struct arena *a, catalog_head **out)
{
    slice value = SLICE_EMPTY;
    bool  found;

    TRY_RETURN(txn_get(t, catalog_key_head(), a, &value, &found));
    return head_decode(a, value, out);
}

status head_lock(struct txn *t, enum lock_strength strength, enum lock_wait wait, struct arena *a,
                 catalog_head **out)
{
    struct txn_stored stored;

    *out = NULL;
    TRY_RETURN(txn_lock_read(t, catalog_key_head(), strength, wait, a, &stored));
    return stored.skipped ? STATUS_OK : head_decode(a, stored.value, out);
}

status head_write(struct txn *t, struct arena *a, const catalog_head *h)
{
    return txn_overwrite(t, catalog_key_head(), message_pack(&h->base, a));
}

uint32_t catalog_migrated_version(const struct catalog *c)
{
    return c->migrated_version;
}

status catalog_read_migrated(struct catalog *c, struct txn *t, struct arena *a,
                             struct migrated *out)
{
    catalog_head *h;

    TRY_RETURN(head_read(t, a, &h));
    *out = (struct migrated){h->migrated, h->version};
    if (h->version >= c->head_version)
        c->migrated_version = h->migrated;
    return STATUS_OK;
}

status catalog_record_migrated(struct txn *t, struct arena *a, struct migrated m)
{
    catalog_head *h;

    TRY_RETURN(head_lock(t, LOCK_UPDATE, LOCK_WAIT, a, &h));
    if (h->adopted_at > m.head_version || h->migrated >= m.version)
        return STATUS_OK;
    h->migrated = m.version;
    return head_write(t, a, h);
}

status catalog_store_names(struct catalog *c, struct txn *t, struct arena *a)
{
    catalog_head *h;

    TRY_RETURN(head_read(t, a, &h));
    if (h->complete)
        return STATUS_OK;
    TRY_RETURN(head_lock(t, LOCK_UPDATE, LOCK_WAIT, a, &h));
    TRY_RETURN(catalog_refresh(c));
    TRY_RETURN(names_store_all(c, t));
    h->complete = true;
    return head_write(t, a, h);
}

static void add_changes(struct catalog_view *v, struct arena *a, catalog_head *h)
{
    uint64_t *all = ARENA_ARRAY(a, uint64_t, h->n_changed + umap_count(&v->overlay)), key;
    size_t    count = 0, pos = 0;
    void     *change;

    for (; count < h->n_changed; count++)
        all[count] = h->changed[count];
    while (umap_next(&v->overlay, &pos, &key, &change))
        all[count++] = key;
    h->version += umap_count(&v->overlay);
    h->n_changed = KNOB_CAP(count, CATALOG_LOG_LENGTH);
    h->changed = all + count - h->n_changed;
}

status head_advance(struct catalog_view *v)
{
    struct catalog             *c = v->catalog;
    SCOPED(arena) struct arena *a = arena_new(c->heap, NULL);
    catalog_head               *h;

    /* A client can keep a name locked indefinitely, so do not hold the head's lock while waiting
     * for one. */
    TRY_RETURN(names_store_changes(v));
    txn_set_lock_timeout(v->txn, 0); /* other holders of the head are about to commit */
    TRY_RETURN(head_lock(v->txn, LOCK_UPDATE, LOCK_WAIT, a, &h));
    if (h->version != c->head_version)
        TRY_RETURN(catalog_refresh(c));
    h->complete |= v->is_first;
    head_lease_end(c);
    add_changes(v, a, h);
    if ((v->is_first || v->has_adopted) && gate_is_open(c->txns, GATE_RECORDED_MIGRATIONS)) {
        c->migrated_version = h->migrated = v->is_first ? cluster_version(c->txns) : 0;
        h->adopted_at = h->version;
    }
    v->head_version = h->version;
    return head_write(v->txn, a, h);
}
