/* Bringing the cache up to what other nodes have committed.
 *
 * Commits of this node come into the cache by their hooks (change.c). Those of others are noticed:
 * by the store, which applies them (catalog_note_change()); by a hold, which brings the
 * descriptor's newest version along; or because a name leads nowhere, which is looked into before
 * anybody is told. Each of these reads all descriptors anew, in a transaction of its own: they are
 * few, and change seldom. */
#include "sql/catalog/internal.h"

void catalog_share(struct catalog *c)
{
    c->shared = true;
}

void catalog_note_change(struct catalog *c)
{
    c->noted++;
}

/* What this node commits while a refresh reads is newer than what the refresh has read. */
void refresh_note_install(struct catalog *c, uint64_t key)
{
    if (c->refreshing)
        umap_put(&c->installed_meanwhile, key, c);
}

/* A descriptor as it was read. One that is in the cache already stays the same object, since views
 * know what they hold by its address. */
static void take_read(struct catalog *c, struct umap *seen, struct object *o, hlc_ts ts)
{
    uint64_t             key = object_key(o->kind, o->oid);
    const struct object *before = umap_get(&c->objects, key);

    umap_put(seen, key, c);
    if (umap_has(&c->installed_meanwhile, key) ||
        (before != NULL && before->version == o->version)) {
        object_unref(o);
        return;
    }
    object_date_storage(o, before, ts);
    catalog_install(c, o->kind, o->oid, o);
    c->refresh_found = true;
}

/* Remove what was not read: others have dropped it. */
static void drop_unseen(struct catalog *c, const struct umap *seen)
{
    SCOPED(arena) struct arena *a = arena_new(c->heap, NULL);
    uint64_t                   *gone = ARENA_ARRAY(a, uint64_t, umap_count(&c->objects) + 1), key;
    size_t                      pos = 0, count = 0;
    void                       *value;

    while (umap_next(&c->objects, &pos, &key, &value))
        if (!object_is_builtin(value) && !umap_has(seen, key) &&
            !umap_has(&c->installed_meanwhile, key))
            gone[count++] = key;
    for (size_t i = 0; i < count; i++)
        catalog_install(c, (enum object_kind)(gone[i] >> 32), (uint32_t)gone[i], NULL);
    c->refresh_found |= count > 0;
}

static status read_all(struct catalog *c, struct umap *seen)
{
    const struct txn_options options = {.read_only = true};
    struct txn              *t = NULL;
    struct txn_cursor       *cursor = NULL;
    struct object           *o;
    status                   st;

    TRY_RETURN(txn_begin(c->txns, &options, &t));
    TRY(st, catalog_scan_open(c, t, &cursor), done);
    for (;;) {
        TRY(st, catalog_scan_next(c, cursor, &o), done);
        take_read(c, seen, o, txn_read_ts(t));
    }
done:
    txn_cursor_close(cursor);
    txn_rollback(t);
    txn_free(t);
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

static status refresh(struct catalog *c)
{
    uint64_t    noted = c->noted;
    struct umap seen;
    status      st;

    umap_init(&seen, c->heap);
    c->refreshing = true;
    c->refresh_found = false;
    st = read_all(c, &seen);
    if (st_ok(st))
        drop_unseen(c, &seen);
    c->refreshing = false;
    umap_reset(&c->installed_meanwhile);
    umap_deinit(&seen);
    if (c->refresh_found)
        c->version = ++c->version_last;
    TRY_RETURN(st);
    c->refreshed = noted;
    c->refresh_count++;
    return STATUS_OK;
}

status catalog_refresh(struct catalog *c)
{
    uint64_t asked = c->refresh_count;
    status   st = STATUS_OK;

    if (!c->shared)
        return STATUS_OK;
    TRY_RETURN(env_mutex_lock(c->env, &c->refresh_mutex, 0));
    /* Two refreshes have ended while this one waited: the later of them began after it was asked.
     */
    if (c->refresh_count < asked + 2)
        st = refresh(c);
    env_mutex_unlock(c->env, &c->refresh_mutex);
    return st;
}
