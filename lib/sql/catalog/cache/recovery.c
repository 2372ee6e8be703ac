#include "sql/catalog/cache/recovery.h"

#include "cluster/loss.h"
#include "sql/catalog/internal.h"
#include "sql/catalog/search.h"

void catalog_note_recovery(struct catalog *c)
{
    c->recoveries++;
    c->noted++;
    c->version = ++c->version_last; /* so that the workers refresh */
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

status catalog_storage_predates_loss(struct catalog_view *v, const struct table_desc *t, bool *out)
{
    SCOPED(buf) struct buf key = {.heap = v->catalog->heap};
    int64_t                count;

    catalog_key_oids(&key);
    TRY_RETURN(cluster_ids_before_loss(v->catalog->txns, buf_slice(&key), &count));
    *out = count > 0 && t->version > 0 && t->storage_id < OID_FIRST_USER + (uint64_t)count;
    return STATUS_OK;
}

status catalog_new_key_id(struct catalog_view *v, struct table_desc *t, uint32_t *out)
{
    uint64_t loss_minute = cluster_last_loss_us(v->catalog->txns) / (60 * 1000 * 1000);
    bool     is_old;

    TRY_RETURN(catalog_storage_predates_loss(v, t, &is_old));
    *out = MAX(t->next_key_id, is_old ? (uint32_t)loss_minute : 0);
    t->next_key_id = *out + 1;
    return STATUS_OK;
}
