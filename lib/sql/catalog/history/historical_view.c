#include "sql/catalog/history/catalog_snapshot.h"

#include "sql/catalog/cache/head.h"
#include "sql/catalog/stored/encode_named.h"
#include "sql/knobs.h"
#include "txn/historical.h"

enum {
    SPARE_OBJECTS_MAX = 50000, /* in all snapshots that no view uses */
    IN_USE_US = 10 * 1000 * 1000,
};

/* ---- snapshots ---- */

static bool has_no_past(uint64_t key)
{
    return key >> 32 == OBJECT_STATISTICS;
}

static struct object *object_in(const struct catalog *c, const struct catalog_snapshot *s,
                                uint64_t key)
{
    return umap_get(umap_has(&s->objects, key) ? &s->objects : &c->objects, key);
}

/* Takes its own reference. */
static void put_object(struct catalog_snapshot *s, uint64_t key, struct object *o)
{
    struct object *before = umap_put(&s->objects, key, o != NULL ? object_ref(o) : NULL);

    mentions_set(&s->mentions, key, o);
    object_unref(before);
}

/* A snapshot of the cache's current contents. The caller gets a reference. */
static struct catalog_snapshot *snapshot_new(struct catalog *c, uint64_t head_version)
{
    struct catalog_snapshot *s = heap_must_alloc(c->heap, 1, sizeof *s);

    s->references = 1;
    s->number = ++c->snapshot_count;
    s->head_version = head_version;
    s->from = HLC_TS_MAX;
    umap_init(&s->objects, c->heap);
    mentions_init(&s->mentions, c->heap);
    list_push_front(&c->snapshots, &s->link);
    return s;
}

static void snapshot_free(struct catalog_snapshot *s)
{
    uint64_t key;
    void    *o;

    list_remove(&s->link);
    mentions_deinit(&s->mentions);
    for (size_t pos = 0; umap_next(&s->objects, &pos, &key, &o);)
        object_unref(o);
    umap_deinit(&s->objects);
    heap_free(s);
}

static void trim(struct catalog *c)
{
    size_t count = 0, objects = 0;

    for (struct list *it = c->snapshots.next, *next; it != &c->snapshots; it = next) {
        struct catalog_snapshot *s = CONTAINER_OF(it, struct catalog_snapshot, link);

        next = it->next;
        if (s->references > 0)
            continue;
        objects += umap_count(&s->objects);
        if (!s->is_usable || KNOB_EXCEEDED(++count, CATALOG_SNAPSHOTS_MAX) ||
            objects > SPARE_OBJECTS_MAX)
            snapshot_free(s);
    }
}

static void snapshot_unref(struct catalog *c, struct catalog_snapshot *s)
{
    if (--s->references == 0)
        trim(c);
}

void snapshots_keep(struct catalog *c, uint64_t key, struct object *before)
{
    if (has_no_past(key))
        return;
    LIST_FOR_EACH (it, &c->snapshots) {
        struct catalog_snapshot *s = CONTAINER_OF(it, struct catalog_snapshot, link);

        if (!umap_has(&s->objects, key))
            put_object(s, key, before);
    }
    trim(c);
}

static void note_head(struct catalog *c, uint64_t head_version, hlc_ts ts)
{
    LIST_FOR_EACH (it, &c->snapshots) {
        struct catalog_snapshot *s = CONTAINER_OF(it, struct catalog_snapshot, link);

        if (s->head_version != head_version)
            continue;
        s->from = MIN(s->from, ts);
        s->until = MAX(s->until, ts);
    }
}

void snapshots_forget(struct catalog *c)
{
    LIST_FOR_EACH (it, &c->snapshots)
        CONTAINER_OF(it, struct catalog_snapshot, link)->is_usable = false;
    trim(c);
}

bool snapshots_are_in_use(const struct catalog *c)
{
    return env_mono_us(c->env) < c->snapshots_used_until_us;
}

/* ---- reading a version ---- */

/* Decoding sets a type's name in the node's type registry, which must keep the current name. */
status snapshot_decode(struct catalog *c, slice bytes, struct object **out)
{
    const struct object *today;

    TRY_RETURN(object_decode(c->heap, bytes, out));
    today = umap_get(&c->objects, object_key((*out)->kind, (*out)->oid));
    if (today != NULL) {
        object_announce_type(today);
        object_retract_type(today);
    }
    return STATUS_OK;
}

/* Versions restart when a dropped object is undropped, so the bytes must be compared. */
static bool is_stored_as(const struct catalog *c, const struct object *o, slice bytes)
{
    SCOPED(buf) struct buf stored = {.heap = c->heap};

    object_encode(o->kind, o->oid, o->version, o->any, &stored);
    return slice_eq(buf_slice(&stored), bytes);
}

static status put_stored(struct catalog *c, struct catalog_snapshot *s, uint64_t key, slice bytes)
{
    struct object *o = object_in(c, s, key);

    if (o != NULL && is_stored_as(c, o, bytes))
        return STATUS_OK;
    TRY_RETURN(snapshot_decode(c, bytes, &o));
    put_object(s, key, o);
    object_unref(o);
    return STATUS_OK;
}

static status read_span(struct catalog *c, struct txn *t, struct txn_scan scan,
                        struct catalog_snapshot *s, struct umap *seen)
{
    struct txn_cursor *cursor;
    slice              key, value;
    status             st;

    TRY_RETURN(txn_scan_open(t, &scan, &cursor));
    while (st_ok(st = txn_cursor_next(cursor, &key, &value))) {
        enum object_kind kind;
        uint32_t         oid;

        if (!catalog_key_is_descriptor(key, &kind, &oid))
            continue;
        umap_put(seen, object_key(kind, oid), NULL);
        TRY(st, put_stored(c, s, object_key(kind, oid), value), done);
        if (env_yield_due(c->env))
            env_yield(c->env);
    }
done:
    txn_cursor_close(cursor);
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

/* `shown` is the cache's map or the snapshot's own, whose size does not change here. */
static void hide_unseen(struct catalog_snapshot *s, const struct umap *shown,
                        const struct umap *seen)
{
    uint64_t key;
    void    *o;

    for (size_t pos = 0; umap_next(shown, &pos, &key, &o);)
        if (o != NULL && !has_no_past(key) && !object_is_builtin(o) && !umap_has(seen, key))
            put_object(s, key, NULL);
}

static slice first_key_of(struct arena *a, enum object_kind kind)
{
    SCOPED(buf) struct buf key = {.heap = arena_heap(a)};

    catalog_key_descriptor(&key, kind, 0);
    return arena_copy(a, buf_slice(&key));
}

/* Types first, as in refresh.c. Statistics lie between the two spans. */
static status read_all(struct catalog *c, struct txn *t, struct arena *a,
                       struct catalog_snapshot *s)
{
    struct txn_scan named = {.start = first_key_of(a, OBJECT_TYPE),
                             .end = first_key_of(a, OBJECT_KIND_END)};
    struct txn_scan others = {.start = first_key_of(a, OBJECT_TABLE),
                              .end = first_key_of(a, OBJECT_STATISTICS)};
    struct umap     seen;
    status          st;

    umap_init(&seen, c->heap);
    st = read_span(c, t, named, s, &seen);
    if (st_ok(st))
        st = read_span(c, t, others, s, &seen);
    if (st_ok(st)) {
        hide_unseen(s, &s->objects, &seen);
        hide_unseen(s, &c->objects, &seen);
    }
    umap_deinit(&seen);
    return st;
}

static status get_descriptor(struct txn *t, struct arena *a, uint64_t which, slice *value,
                             bool *found)
{
    SCOPED(buf) struct buf key = {.heap = arena_heap(a)};

    catalog_key_descriptor(&key, (enum object_kind)(which >> 32), (uint32_t)which);
    return txn_get(t, buf_slice(&key), a, value, found);
}

/* `s` starts as the cache's version, and is changed into the version of `h` via the older snapshot
 * `base`. */
static status read_changes(struct catalog *c, struct txn *t, struct arena *a, const catalog_head *h,
                           const struct catalog_snapshot *base, struct catalog_snapshot *s)
{
    size_t   count = h->version - base->head_version; /* `base` may be freed at the first yield */
    uint64_t key;
    void    *o;

    for (size_t pos = 0; umap_next(&base->objects, &pos, &key, &o);)
        if (o != umap_get(&c->objects, key))
            put_object(s, key, o);
    for (size_t i = h->n_changed - count; i < h->n_changed; i++) {
        slice value;
        bool  found;

        if (has_no_past(h->changed[i]))
            continue;
        TRY_RETURN(get_descriptor(t, a, h->changed[i], &value, &found));
        if (found)
            TRY_RETURN(put_stored(c, s, h->changed[i], value));
        else
            put_object(s, h->changed[i], NULL);
    }
    return STATUS_OK;
}

/* The newest snapshot that is not newer than the head, or NULL. */
static struct catalog_snapshot *newest_until(const struct catalog *c, uint64_t head_version)
{
    struct catalog_snapshot *found = NULL;

    LIST_FOR_EACH (it, &c->snapshots) {
        struct catalog_snapshot *s = CONTAINER_OF(it, struct catalog_snapshot, link);

        if (s->is_usable && s->head_version <= head_version &&
            (found == NULL || s->head_version > found->head_version))
            found = s;
    }
    return found;
}

static struct catalog_snapshot *use(struct catalog *c, struct catalog_snapshot *s)
{
    s->references++;
    list_remove(&s->link);
    list_push_front(&c->snapshots, &s->link);
    return s;
}

static void keep_current_version(struct catalog *c)
{
    struct catalog_snapshot *s = newest_until(c, c->head_version);

    if (s != NULL && s->head_version == c->head_version)
        return;
    s = snapshot_new(c, c->head_version);
    s->is_usable = true;
    s->from = c->head_since;
    snapshot_unref(c, s);
}

void snapshots_note_current(struct catalog *c, hlc_ts ts)
{
    if (snapshots_are_in_use(c))
        keep_current_version(c);
    note_head(c, c->head_version, ts);
}

static status read_snapshot(struct catalog *c, struct txn *t, struct catalog_snapshot **out)
{
    SCOPED(arena) struct arena *a = arena_new(c->heap, NULL);
    struct catalog_snapshot    *base, *s;
    catalog_head               *h;
    status                      st = STATUS_OK;

    TRY_RETURN(head_read(t, a, &h));
    keep_current_version(c);
    base = newest_until(c, h->version);
    if (base != NULL && base->head_version == h->version) {
        s = use(c, base);
    } else {
        s = snapshot_new(c, h->version);
        st = base != NULL && h->version - base->head_version <= h->n_changed
                 ? read_changes(c, t, a, h, base, s)
                 : read_all(c, t, a, s);
        s->is_usable = st_ok(st);
    }
    if (!st_ok(st)) {
        snapshot_unref(c, s);
        return st;
    }
    note_head(c, h->version, txn_as_of(t));
    *out = s;
    return STATUS_OK;
}

/* ---- views ---- */

static struct catalog_snapshot *known_at(const struct catalog *c, hlc_ts ts)
{
    LIST_FOR_EACH (it, &c->snapshots) {
        struct catalog_snapshot *s = CONTAINER_OF(it, struct catalog_snapshot, link);

        if (s->is_usable && s->from <= ts && ts <= s->until)
            return s;
    }
    return NULL;
}

status snapshot_attach(struct catalog_view *v)
{
    struct catalog          *c = v->catalog;
    hlc_ts                   ts = txn_as_of(v->txn);
    bool                     was_in_use = snapshots_are_in_use(c);
    struct catalog_snapshot *s;

    c->snapshots_used_until_us = env_deadline(c->env, IN_USE_US);
    keep_current_version(c);
    /* From now on the lease renewer reads the head, and so stays ahead of such timestamps. */
    if (c->shared && !was_in_use && ts >= c->head_since && known_at(c, ts) == NULL)
        TRY_RETURN(catalog_refresh(c));
    s = known_at(c, ts);
    if (s != NULL)
        v->past = use(c, s);
    else
        TRY_RETURN(read_snapshot(c, v->txn, &v->past));
    return STATUS_OK;
}

void snapshot_detach(struct catalog_view *v)
{
    snapshot_unref(v->catalog, v->past);
    v->past = NULL;
    v->present = NULL;
}

/* Other views may share the snapshot. The copy is never reused, because it is not usable. */
static void copy_snapshot(struct catalog_view *v)
{
    struct catalog_snapshot *shared = v->past,
                            *own = snapshot_new(v->catalog, shared->head_version);
    uint64_t key;
    void    *o;

    for (size_t pos = 0; umap_next(&shared->objects, &pos, &key, &o);)
        put_object(own, key, o);
    own->is_private = true;
    v->past = own;
    snapshot_unref(v->catalog, shared);
}

status catalog_view_replay(struct catalog_view *v, enum object_kind kind, uint32_t oid,
                           slice stored)
{
    struct object *o = NULL, *replaced;

    ASSERT(v->past != NULL);
    if (stored.size > 0)
        TRY_RETURN(snapshot_decode(v->catalog, stored, &o));
    if (!v->past->is_private)
        copy_snapshot(v);
    replaced = object_in(v->catalog, v->past, object_key(kind, oid));
    if (replaced != NULL)
        view_pin(v, replaced);
    put_object(v->past, object_key(kind, oid), o);
    object_unref(o);
    v->past->number = ++v->catalog->snapshot_count;
    return STATUS_OK;
}

/* The current privileges and policies apply, so a plan depends on both versions. */
uint64_t snapshot_version(const struct catalog_view *v)
{
    enum { PRESENT_BITS = 36 };
    uint64_t present = v->present != NULL ? catalog_version(v->present) : v->catalog->version;

    return UINT64_C(1) << 63 | v->past->number << PRESENT_BITS |
           (present & ((UINT64_C(1) << PRESENT_BITS) - 1));
}

bool catalog_view_is_historical(const struct catalog_view *v)
{
    return v != NULL && v->past != NULL;
}

void catalog_view_follow(struct catalog_view *past, struct catalog_view *present)
{
    ASSERT(past->past != NULL);
    past->present = present;
    if (present == NULL)
        return;
    ASSERT(present->past == NULL);
    past->role = present->role;
    past->guards = present->guards;
    past->temp = present->temp;
    catalog_view_set_search_path(past, present->path, present->path_count);
}

bool catalog_view_ignore_present(struct catalog_view *past, bool ignores)
{
    bool before = past->ignores_present;

    ASSERT(past->past != NULL);
    past->ignores_present = ignores;
    return before;
}

struct catalog_view *catalog_view_present(const struct catalog_view *v)
{
    return v->present != NULL && !v->ignores_present ? v->present
                                                     : (struct catalog_view *)(uintptr_t)v;
}

struct txn *catalog_view_txn(const struct catalog_view *v)
{
    return v->txn;
}

uint64_t catalog_permanent_version(const struct catalog_view *v)
{
    return v->catalog->version_permanent;
}

/* ---- dropped objects ---- */

/* Only a locking read reports the timestamp of a deletion. *out is 0 if the key has a value. */
static status find_deletion(struct catalog *c, struct arena *a, uint32_t oid, hlc_ts *out)
{
    SCOPED(buf) struct buf key = {.heap = c->heap};
    struct txn_stored      stored;
    struct txn            *t;
    status                 st;

    catalog_key_descriptor(&key, OBJECT_TABLE, oid);
    TRY_RETURN(txn_begin(c->txns, NULL, &t));
    st = txn_lock_read(t, buf_slice(&key), LOCK_KEY_SHARE, LOCK_WAIT, a, &stored);
    txn_free(t);
    *out = st_ok(st) && !stored.found ? stored.ts : 0;
    return st;
}

status catalog_last_version(struct catalog_view *past, uint32_t oid, const struct table_desc **out)
{
    struct catalog             *c = past->catalog;
    SCOPED(arena) struct arena *a = arena_new(c->heap, NULL);
    struct object              *o;
    struct txn                 *t;
    hlc_ts                      dropped;
    slice                       value;
    bool                        found;
    status                      st;

    /* The reader's own transaction is dropping it, and has the lock that find_deletion() needs. */
    o = umap_get(&c->objects, object_key(OBJECT_TABLE, oid));
    if (o != NULL && catalog_peek_table(catalog_view_present(past), oid) == NULL) {
        view_pin(past, o);
        *out = o->table;
        return STATUS_OK;
    }
    *out = NULL;
    TRY_RETURN(find_deletion(c, a, oid, &dropped));
    if (dropped <= txn_as_of(past->txn))
        return STATUS_OK;
    TRY_RETURN(txn_begin(c->txns, &(struct txn_options){.as_of = dropped - 1}, &t));
    st = get_descriptor(t, a, object_key(OBJECT_TABLE, oid), &value, &found);
    txn_free(t);
    if (!st_ok(st) || !found)
        return st;
    TRY_RETURN(snapshot_decode(c, value, &o));
    view_pin(past, o);
    object_unref(o);
    *out = o->table;
    return STATUS_OK;
}
