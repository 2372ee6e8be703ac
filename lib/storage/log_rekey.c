/* The log's part in a rotation of keys: lsm/rekey.c. */
#include "storage/durable_internal.h"
#include "storage/rekey.h"

const struct keyring *engine_keyring(const struct engine *e)
{
    return e->raft_log != NULL ? durable_of(e)->keyring : NULL;
}

bool engine_is_encrypted(const struct engine *e)
{
    return engine_keyring(e) != NULL;
}

status durable_rotate_key(struct durable *d, const uint8_t store_key[STORE_KEY_SIZE])
{
    TRY_RETURN(keyring_rotate(d->keyring, d->env, d->path, store_key));
    /* Segments that are ready count as old: a recycled file still has its former content. */
    d->new_key_from = d->number_next;
    log_drop_recycled(d);
    return STATUS_OK;
}

uint64_t durable_new_key_from(const struct durable *d)
{
    return d->new_key_from;
}

uint64_t durable_old_key_end(const struct durable *d)
{
    if (d->old_count == 0)
        return d->ready_count > 0 && d->ready[0].number < d->new_key_from ? UINT64_MAX : 0;
    for (size_t i = 0; i < d->old_count; i++) {
        if (d->old[i].number >= d->new_key_from)
            return i > 0 ? d->old[i].first_sequence : 0;
    }
    return UINT64_MAX;
}
