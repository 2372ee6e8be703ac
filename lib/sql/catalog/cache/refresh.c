/* Refreshing the cache with the commits of other nodes.
 *
 * A refresh reads the head and the descriptors that it lists at one snapshot, and then installs all
 * of them without yielding. This node's own commits update the cache from their hooks (change.c).
 * A cache that has missed more than the head lists scans the versions written since its last
 * refresh. */
#include "range/keys.h"
#include "sql/catalog/cache/head.h"
#include "sql/catalog/history/catalog_snapshot.h"
#include "txn/versions.h"
#include "env/spans.h"

enum { RETRY_US = 1000 };

struct reading {
    struct umap objects; /* object_key() -> struct object *; NULL: it has been dropped */
    bool        is_scan; /* `objects` may include unchanged descriptors */
    bool        is_all;  /* anything missing from `objects` was dropped too */
};

static status read_span(struct catalog *c, struct txn *t, slice start, slice end, struct reading *r)
{
    struct txn_cursor *cursor;
    struct object     *o;
    slice              key, value;
    status             st;

    TRY_RETURN(txn_scan_open(t, &(struct txn_scan){.start = start, .end = end}, &cursor));
    for (;;) {
        TRY(st, txn_cursor_next(cursor, &key, &value), done);
        TRY(st, object_decode(c->heap, value, &o), done);
        object_unref(umap_put(&r->objects, object_key(o->kind, o->oid), o));
        if (env_yield_due(c->env))
            env_yield(c->env);
    }
done:
    txn_cursor_close(cursor);
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

/* Types come first: statistics contain values, which cannot be decoded without their types. */
static void descriptor_spans(struct arena *a, struct kv_span out[2])
{
    SCOPED(buf) struct buf all = {.heap = arena_heap(a)}, types = {.heap = arena_heap(a)};

    catalog_key_all_descriptors(&all);
    catalog_key_descriptor(&types, OBJECT_TYPE, 0);
    out[0] = (struct kv_span){arena_copy(a, buf_slice(&types)), key_prefix_end(a, buf_slice(&all))};
    out[1] = (struct kv_span){arena_copy(a, buf_slice(&all)), out[0].start};
}

/* The first version of each key is its newest. */
static status take_version(void *reading, const struct kv_version *v)
{
    struct reading  *r = reading;
    struct object   *o = NULL;
    enum object_kind kind;
    uint32_t         oid;

    if (!catalog_key_is_descriptor(v->key, &kind, &oid) ||
        umap_has(&r->objects, object_key(kind, oid)))
        return STATUS_OK;
    if (!v->is_tombstone)
        TRY_RETURN(object_decode(r->objects.heap, v->value, &o));
    umap_put(&r->objects, object_key(kind, oid), o);
    return STATUS_OK;
}

/* False: the scan has failed, usually because that history is no longer retained. */
static bool read_versions(struct catalog *c, const struct kv_span spans[2], hlc_ts to,
                          struct reading *r)
{
    struct txn *past = NULL;
    status      st = txn_begin(c->txns, &(struct txn_options){.as_of = c->refresh_ts}, &past);
    bool        is_read;

    if (st_ok(st))
        st = txn_scan_versions(past, spans, 2, to, take_version, r);
    txn_free(past);
    is_read = st_ok(st);
    st_clear(st);
    return is_read;
}

/* Whether the versions since the last refresh show all changes, and are cheaper to read. */
static bool may_read_versions(const struct catalog *c, const catalog_head *h, hlc_ts to)
{
    return c->noted == c->refreshed && c->refresh_ts != 0 && c->refresh_ts < to &&
           h->version > c->head_version && h->version - c->head_version < umap_count(&c->objects);
}

static status read_unlisted(struct catalog *c, struct txn *t, struct arena *a,
                            const catalog_head *h, struct reading *r)
{
    struct kv_span spans[2];

    descriptor_spans(a, spans);
    if (may_read_versions(c, h, txn_read_ts(t)) && read_versions(c, spans, txn_read_ts(t), r))
        return STATUS_OK;
    r->is_all = true;
    TRY_RETURN(read_span(c, t, spans[0].start, spans[0].end, r));
    return read_span(c, t, spans[1].start, spans[1].end, r);
}

static status read_one(struct catalog *c, struct txn *t, struct arena *a, uint64_t which,
                       struct reading *r)
{
    SCOPED(buf) struct buf key = {0};
    struct object         *o = NULL;
    slice                  value;
    bool                   found;

    if (umap_has(&r->objects, which))
        return STATUS_OK;
    buf_init(&key, c->heap);
    catalog_key_descriptor(&key, (enum object_kind)(which >> 32), (uint32_t)which);
    TRY_RETURN(txn_get(t, buf_slice(&key), a, &value, &found));
    if (found)
        TRY_RETURN(object_decode(c->heap, value, &o));
    umap_put(&r->objects, which, o);
    return STATUS_OK;
}

/* The `count` descriptors before `end`. Statistics last, as in descriptor_spans(). */
static status read_changed(struct catalog *c, struct txn *t, struct arena *a, const uint64_t *end,
                           size_t count, struct reading *r)
{
    for (int statistics = 0; statistics <= 1; statistics++)
        for (const uint64_t *which = end - count; which < end; which++)
            if ((*which >> 32 == OBJECT_STATISTICS) == statistics)
                TRY_RETURN(read_one(c, t, a, *which, r));
    return STATUS_OK;
}

/* An unchanged descriptor keeps its object, because views identify locked versions by address. */
static void install(struct catalog *c, struct reading *r, hlc_ts ts)
{
    uint64_t key;
    void    *value;

    for (size_t pos = 0; r->is_all && umap_next(&c->objects, &pos, &key, &value);)
        if (!object_is_builtin(value) && !umap_has(&r->objects, key))
            umap_put(&r->objects, key, NULL);
    for (size_t pos = 0; umap_next(&r->objects, &pos, &key, &value);) {
        struct object       *o = value;
        const struct object *before = umap_get(&c->objects, key);
        bool                 announces_purge = o == NULL && key >> 32 == OBJECT_STATISTICS;

        /* A descriptor that the head lists has changed, even if it was removed and has the same
         * version again. */
        if ((o == before && !announces_purge) ||
            (r->is_scan && o != NULL && before != NULL && before->hash == o->hash))
            continue;
        if (o != NULL)
            catalog_date(c, object_ref(o), before, ts);
        catalog_install(c, (enum object_kind)(key >> 32), (uint32_t)key, o);
        c->version = ++c->version_last;
    }
}

static status refresh_in(struct catalog *c, struct txn *t, struct reading *r)
{
    SCOPED(arena) struct arena *a = arena_new(c->heap, NULL);
    uint64_t                    noted = c->noted, from = c->head_version;
    catalog_head               *h;

    TRY_RETURN(head_read(t, a, &h));
    /* The version decreases when a range is recovered from a lagging replica. */
    r->is_scan = noted != c->refreshed || h->version < from || h->version - from > h->n_changed;
    if (r->is_scan)
        TRY_RETURN(read_unlisted(c, t, a, h, r));
    else if (h->version > from)
        TRY_RETURN(read_changed(c, t, a, h->changed + h->n_changed, h->version - from, r));
    if (c->head_version != from)
        return status_new(ST_SERIALIZATION, "this node has changed the catalog meanwhile");
    install(c, r, txn_read_ts(t));
    if (h->version < from || noted != c->refreshed)
        snapshots_forget(c);
    /* Changes that cancel out install nothing here. But a worker may have cached the state between
     * them, and refreshes only when this version increases. A scan may not detect a purge, so
     * it assumes one. */
    if (h->version != from)
        c->version = ++c->version_last;
    if (h->version != from && r->is_scan)
        c->version_permanent = c->version;
    if (h->version != from || noted != c->refreshed)
        c->head_since = txn_read_ts(t);
    c->head_version = h->version;
    c->refresh_ts = txn_read_ts(t);
    snapshots_note_current(c, txn_read_ts(t));
    c->migrated_version = h->migrated;
    c->refreshed = noted;
    return STATUS_OK;
}

static status refresh(struct catalog *c)
{
    struct reading r = {0};
    struct txn    *t;
    uint64_t       key;
    void          *o;
    status         st;

    TRY_RETURN(txn_begin(c->txns, &(struct txn_options){.read_only = true}, &t));
    umap_init(&r.objects, c->heap);
    st = refresh_in(c, t, &r);
    txn_free(t);
    for (size_t pos = 0; umap_next(&r.objects, &pos, &key, &o);)
        object_unref(o);
    umap_deinit(&r.objects);
    return st;
}

status catalog_refresh(struct catalog *c)
{
    status st;

    TRY_RETURN(env_mutex_lock_as(c->env, SPAN_SYSTEM_DATA, &c->refresh_mutex));
    while (status_code(st = refresh(c)) == ST_SERIALIZATION) {
        st_clear(st);
        TRY(st, env_pause_us(c->env, SPAN_NO_LEASEHOLDER, RETRY_US), done);
    }
done:
    env_mutex_unlock(c->env, &c->refresh_mutex);
    return st;
}
