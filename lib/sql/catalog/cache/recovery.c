#include "sql/catalog/cache/recovery.h"

#include "cluster/loss.h"
#include "range/keys.h"
#include "sql/catalog/internal.h"
#include "sql/catalog/search.h"

void catalog_note_recovery(struct catalog *c)
{
    c->recoveries++;
    c->noted++;
    c->version = c->version_permanent = ++c->version_last;
    lease_forget(c);
}

status catalog_uses_storage(struct catalog *c, uint64_t first, uint64_t count, uint64_t deadline_us,
                            bool *out)
{
    struct catalog_view *v;

    TRY_RETURN(catalog_validate_until(c, deadline_us));
    TRY_RETURN(catalog_view_open_cached(c, &v));
    *out = false;
    for (uint64_t i = 0; i < count && !*out; i++)
        *out = catalog_table_of_storage(v, first + i) != NULL;
    catalog_view_close(v);
    return STATUS_OK;
}

/* ---- storage that is older than the last recovery ---- */

status catalog_storage_predates_loss(struct catalog_view *v, const struct table_desc *t, bool *out)
{
    SCOPED(buf) struct buf key = {.heap = v->catalog->heap};
    int64_t                count;

    catalog_key_oids(&key);
    TRY_RETURN(cluster_ids_before_loss(v->catalog->txns, buf_slice(&key), &count));
    *out = count > 0 && t->version > 0 && t->storage_id < OID_FIRST_USER + (uint64_t)count;
    return STATUS_OK;
}

static slice verified_key(struct buf *key, uint64_t storage_id)
{
    key_append_system(key);
    buf_append_cstr(key, "verified");
    buf_put_ordered_u64(key, storage_id);
    return buf_slice(key);
}

status catalog_read_verified(struct txn *t, uint64_t storage_id, uint64_t *loss_us)
{
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
    SCOPED(buf) struct buf      key = {0};
    struct txn_stored           stored;

    *loss_us = 0;
    TRY_RETURN(
        txn_lock_read(t, verified_key(&key, storage_id), LOCK_UPDATE, LOCK_WAIT, a, &stored));
    if (stored.found && !key_take_ordered_u64(&stored.value, loss_us))
        return status_new(ST_CORRUPT, "the record of a recovery is damaged");
    return STATUS_OK;
}

status catalog_write_verified(struct txn *t, uint64_t storage_id, uint64_t loss_us)
{
    SCOPED(buf) struct buf key = {0};
    char                   value[KEY_ORDERED_U64_SIZE_MAX];

    return txn_overwrite(t, verified_key(&key, storage_id),
                         slice_make(value, key_put_ordered_u64(value, loss_us)));
}

status catalog_storage_is_unverified(struct catalog_view *v, const struct table_desc *t, bool *out)
{
    uint64_t loss_us;

    TRY_RETURN(catalog_storage_predates_loss(v, t, out));
    if (!*out)
        return STATUS_OK;
    TRY_RETURN(catalog_read_verified(v->txn, t->storage_id, &loss_us));
    *out = cluster_has_lost_since(v->catalog->txns, loss_us);
    return STATUS_OK;
}

status catalog_new_key_id(struct catalog_view *v, struct table_desc *t, uint32_t *out)
{
    uint64_t loss_minute = cluster_last_loss_us(v->catalog->txns) / (60 * 1000 * 1000);
    bool     is_unverified;

    TRY_RETURN(catalog_storage_is_unverified(v, t, &is_unverified));
    *out = MAX(t->next_key_id, is_unverified ? (uint32_t)loss_minute : 0);
    t->next_key_id = *out + 1;
    return STATUS_OK;
}
