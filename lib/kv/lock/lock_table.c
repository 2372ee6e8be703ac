/* A chained hash table, in which a lock exists while it has holders. The first holder is stored
 * inline, since most locks have only one. Each owner links its holds, to release them at the
 * end. */
#include "kv/lock/lock_table.h"

#include "base/assert.h"
#include "base/sort.h"
#include "env/spans.h"
#include "kv/lock/advisory_key.h"
#include "kv/lock/evidence.h"
#include "kv/lock/guard_key.h"
#include "kv/lock/lock_internal.h"
#include "range/keys.h"

enum { BUCKETS_MIN = 256 };

struct lock_table *lock_table_new(struct env *env)
{
    struct lock_table *t = heap_must_alloc(env_heap(env), 1, sizeof *t);

    t->env = env;
    list_init(&t->waiters);
    list_init(&t->spans);
    list_init(&t->owners);
    t->bucket_count = BUCKETS_MIN;
    t->buckets = heap_must_alloc(env_heap(env), t->bucket_count, sizeof *t->buckets);
    return t;
}

void lock_table_free(struct lock_table *t)
{
    if (t == NULL)
        return;
    ASSERT(t->count == 0);
    ASSERT(list_empty(&t->spans));
    heap_free(t->buckets);
    heap_free(t);
}

void lock_table_on_grant(struct lock_table *t, lock_grant_fn *fn, void *ctx)
{
    t->on_grant = fn;
    t->on_grant_ctx = ctx;
}

size_t lock_table_count(const struct lock_table *t)
{
    return t->count;
}

size_t lock_table_waiter_count(const struct lock_table *t)
{
    return t->waiter_count;
}

static int compare_infos(const void *x, const void *y, void *ctx)
{
    const struct lock_info *a = x, *b = y;
    int                     c = slice_cmp(a->key, b->key);

    (void)ctx;
    return c != 0 ? c : (a->owner_id > b->owner_id) - (a->owner_id < b->owner_id);
}

static struct lock_info info_of(slice key, const struct lock_owner *o, enum lock_strength strength,
                                bool granted)
{
    return (struct lock_info){.key = key,
                              .owner_id = o->id,
                              .process_id = o->process_id,
                              .strength = strength,
                              .granted = granted};
}

static size_t holder_count(const struct lock *l)
{
    size_t n = 0;

    for (const struct lock_hold *h = l->holders; h != NULL; h = h->lock_next)
        n++;
    return n;
}

struct lock_info *lock_table_list(const struct lock_table *t, struct arena *a, size_t *count)
{
    size_t            n = t->waiter_count;
    uint64_t          now_us = n > 0 ? env_mono_us(t->env) : 0;
    struct lock_info *infos;

    for (size_t i = 0; i < t->bucket_count; i++)
        for (const struct lock *l = t->buckets[i]; l != NULL; l = l->bucket_next)
            n += holder_count(l);
    infos = ARENA_ARRAY(a, struct lock_info, n + 1);
    *count = 0;
    for (size_t i = 0; i < t->bucket_count; i++)
        for (const struct lock *l = t->buckets[i]; l != NULL; l = l->bucket_next) {
            slice key = arena_copy(a, lock_key(l));

            for (const struct lock_hold *h = l->holders; h != NULL; h = h->lock_next)
                infos[(*count)++] = info_of(key, h->owner, h->strength, true);
            for (const struct lock_waiter *w = l->waiters; w != NULL; w = w->next) {
                infos[*count] = info_of(key, w->owner, w->strength, false);
                infos[(*count)++].waited_us = now_us - w->first_us;
            }
        }
    ASSERT(*count <= n);
    sort_stable(env_heap(t->env), infos, *count, sizeof *infos, compare_infos, NULL);
    return infos;
}

static struct lock **bucket_of(const struct lock_table *t, uint64_t hash)
{
    /* The low bits select the timestamp cache's slot, so use the high ones here. */
    return &t->buckets[(hash >> 20) & (t->bucket_count - 1)];
}

static struct lock *lock_find(const struct lock_table *t, slice key, uint64_t hash)
{
    for (struct lock *l = *bucket_of(t, hash); l != NULL; l = l->bucket_next) {
        if (l->hash == hash && slice_eq(lock_key(l), key))
            return l;
    }
    return NULL;
}

/* If memory is short, keep the old size. */
static void resize(struct lock_table *t, size_t count)
{
    size_t        old_count = t->bucket_count;
    struct lock **old = t->buckets;
    struct lock **buckets = heap_zalloc(env_heap(t->env), count * sizeof *buckets);

    if (buckets == NULL)
        return;
    t->buckets = buckets;
    t->bucket_count = count;
    for (size_t i = 0; i < old_count; i++) {
        PREFETCH(old[(i + 64) & (old_count - 1)]);
        for (struct lock *l = old[i], *next; l != NULL; l = next) {
            struct lock **bucket = bucket_of(t, l->hash);

            next = l->bucket_next;
            l->bucket_next = *bucket;
            *bucket = l;
        }
    }
    heap_free(old);
}

static struct lock *lock_add(struct lock_table *t, slice key, uint64_t hash)
{
    struct lock  *l = heap_alloc(env_heap(t->env), sizeof *l + key.size);
    struct lock **bucket;

    if (l == NULL)
        return NULL;
    /* Most lookups are for unlocked keys, and each lock in a chain costs a cache miss. */
    if (t->count >= t->bucket_count / 2)
        resize(t, 2 * t->bucket_count);
    bucket = bucket_of(t, hash);
    *l = (struct lock){.hash = hash, .key_size = (uint32_t)key.size, .bucket_next = *bucket};
    if (key.size > 0)
        memcpy(l->key, key.data, key.size);
    *bucket = l;
    t->count++;
    return l;
}

/* ---- the watcher ---- */

static bool concerns_watcher(const struct lock_table *t, slice key, enum lock_strength strength)
{
    return t->watcher != NULL && t->watcher->concerns(key, strength);
}

static void watch(const struct lock_table *t, struct lock *l, enum lock_strength strength)
{
    if (l->is_watched || !concerns_watcher(t, lock_key(l), strength))
        return;
    l->is_watched = true;
    t->watcher->enter(t->watcher->ctx, lock_key(l), l->hash);
}

/* A lock that always has weak holders must not stay watched after its strong holder has left. */
static void unwatch_if_weak(const struct lock_table *t, struct lock *l)
{
    if (!l->is_watched)
        return;
    for (const struct lock_hold *h = l->holders; h != NULL; h = h->lock_next) {
        if (t->watcher->concerns(lock_key(l), h->strength))
            return;
    }
    l->is_watched = false;
    t->watcher->leave(t->watcher->ctx, lock_key(l), l->hash);
}

/* Call before the table decides a request. True: end_request() must follow. */
static bool begin_request(const struct lock_table *t, slice key, uint64_t hash,
                          enum lock_strength strength)
{
    if (!concerns_watcher(t, key, strength))
        return false;
    t->watcher->enter(t->watcher->ctx, key, hash);
    t->watcher->drain(t->watcher->ctx, key, hash);
    return true;
}

static void end_request(const struct lock_table *t, slice key, uint64_t hash)
{
    t->watcher->leave(t->watcher->ctx, key, hash);
}

void lock_table_watch(struct lock_table *t, const struct lock_watcher *w)
{
    t->watcher = w;
    t->unwatched_last = t->wait_last;
    for (size_t i = 0; i < t->bucket_count; i++)
        for (struct lock *l = t->buckets[i]; l != NULL; l = l->bucket_next)
            for (const struct lock_hold *h = l->holders; h != NULL; h = h->lock_next)
                watch(t, l, h->strength);
}

bool lock_table_is_watched(const struct lock_table *t)
{
    return list_empty(&t->waiters) ||
           CONTAINER_OF(t->waiters.next, struct lock_waiter, link)->number > t->unwatched_last;
}

/* ---- holders ---- */

static void lock_remove(struct lock_table *t, struct lock *l)
{
    struct lock **at = bucket_of(t, l->hash);

    ASSERT(l->holders == NULL && l->waiters == NULL);
    unwatch_if_weak(t, l);
    while (*at != l)
        at = &(*at)->bucket_next;
    *at = l->bucket_next;
    heap_free(l);
    t->count--;
}

static struct lock_hold *hold_of(const struct lock *l, const struct lock_owner *o)
{
    for (struct lock_hold *h = l->holders; h != NULL; h = h->lock_next) {
        if (h->owner == o)
            return h;
    }
    return NULL;
}

static bool is_same_holder(const struct lock *l, const struct lock_owner *a,
                           const struct lock_owner *b)
{
    return a == b || (a->process_id == b->process_id && a->process_id != 0 &&
                      advisory_key_take(lock_key(l), NULL));
}

static bool is_holder(const struct lock *l, const struct lock_owner *o)
{
    for (const struct lock_hold *h = l->holders; h != NULL; h = h->lock_next) {
        if (is_same_holder(l, h->owner, o))
            return true;
    }
    return false;
}

bool lock_conflicts_with_holders(const struct lock *l, const struct lock_owner *o,
                                 enum lock_strength strength)
{
    for (const struct lock_hold *h = l->holders; h != NULL; h = h->lock_next) {
        if (lock_conflicts(h->strength, strength) && !is_same_holder(l, h->owner, o))
            return true;
    }
    return false;
}

bool lock_is_held_against(const struct lock_table *t, const struct lock_owner *o, slice key,
                          uint64_t hash, enum lock_strength strength)
{
    const struct lock *l = lock_find(t, key, hash);

    return (l != NULL && lock_conflicts_with_holders(l, o, strength)) ||
           lock_spans_conflict(t, o, key, strength);
}

enum lock_strength lock_weakest_conflict(enum lock_strength s)
{
    enum lock_strength weakest = LOCK_KEY_SHARE;

    ASSERT(s != LOCK_NONE);
    while (!lock_conflicts(weakest, s))
        weakest++;
    return weakest;
}

bool lock_is_fair(const struct lock *l)
{
    slice key = lock_key(l);

    return key.size == 0 || key.data[0] != KEY_SPACE_TABLE || guard_key_take(&key);
}

static bool conflicts_with_waiters(const struct lock *l, enum lock_strength strength)
{
    for (const struct lock_waiter *w = l->waiters; w != NULL; w = w->next) {
        if (lock_conflicts(w->strength, strength))
            return true;
    }
    return false;
}

/* Give `strength` to `o`: upgrade its hold or create one. NULL: out of memory. */
static struct lock_hold *grant(struct lock_table *t, struct lock *l, struct lock_owner *o,
                               enum lock_strength strength, uint32_t stage)
{
    struct lock_hold *h = hold_of(l, o);

    if (h != NULL || stage != o->stage)
        o->unordered_stage = o->stage;
    if (h == NULL) {
        h = l->first.owner == NULL ? &l->first : heap_alloc(env_heap(t->env), sizeof *h);
        if (h == NULL)
            return NULL;
        *h = (struct lock_hold){
            .lock = l, .owner = o, .lock_next = l->holders, .owner_next = o->holds};
        l->holders = h;
        o->holds = h;
        if (o->hold_count++ == 0)
            list_push_back(&t->owners, &o->link);
    }
    for (; h->strength < strength; h->strength++)
        h->stages[h->strength] = stage;
    watch(t, l, strength);
    if (t->on_grant != NULL)
        t->on_grant(t->on_grant_ctx, o,
                    &(struct span_lock){lock_key(l), SLICE_EMPTY, strength, stage});
    return h;
}

status lock_put(struct lock_table *t, struct lock_owner *o, slice key, uint64_t hash,
                enum lock_strength strength, uint32_t stage)
{
    struct lock *l = lock_find(t, key, hash);

    if (l == NULL)
        l = lock_add(t, key, hash);
    while (l != NULL && strength > LOCK_KEY_SHARE && lock_conflicts_with_holders(l, o, strength))
        strength--;
    return l != NULL && grant(t, l, o, strength, stage) != NULL ? STATUS_OK : STATUS_OOM;
}

static bool restore(struct lock_table *t, struct lock_owner *o, slice key, uint64_t hash,
                    enum lock_strength strength, uint32_t stage)
{
    struct lock      *l = lock_find(t, key, hash);
    struct lock_hold *h;

    if (lock_is_held_against(t, o, key, hash, strength))
        return false;
    if (l == NULL)
        l = lock_add(t, key, hash);
    h = l != NULL ? grant(t, l, o, strength, stage) : NULL;
    /* The strengths of one key may arrive in any order. */
    for (size_t i = 0; h != NULL && i < (size_t)strength; i++)
        h->stages[i] = MIN(h->stages[i], stage);
    return h != NULL;
}

bool lock_restore(struct lock_table *t, struct lock_owner *o, slice key, uint64_t hash,
                  enum lock_strength strength, uint32_t stage)
{
    bool is_watched = begin_request(t, key, hash, strength);
    bool is_held = restore(t, o, key, hash, strength, stage);

    if (is_watched)
        end_request(t, key, hash);
    return is_held;
}

bool lock_adopt(struct lock_table *t, struct lock_owner *o, slice key, uint64_t hash,
                enum lock_strength strength, uint32_t stage)
{
    const struct lock *l = t->waiter_count > 0 ? lock_find(t, key, hash) : NULL;

    if (l != NULL && conflicts_with_waiters(l, strength))
        return false;
    if (restore(t, o, key, hash, strength, stage))
        return true;
    o->lost |= !lock_is_held_against(t, o, key, hash, strength);
    return false;
}

/* ---- waiting ---- */

static uint64_t first_request_us(const struct lock_waiter *w)
{
    enum { REPEAT_US_MAX = 8 * 1000 * 1000 }; /* above the longest attempt of a gateway */
    const struct lock_owner *o = w->owner;

    return o->is_remote && o->broken_wait.since_us != 0 && o->broken_wait.hash == w->lock->hash &&
                   w->since_us - o->broken_wait.since_us < REPEAT_US_MAX
               ? o->broken_wait.first_us
               : w->since_us;
}

/* A holder of the key blocks the others anyway, so it goes first, as in PostgreSQL. */
static bool stays_ahead(const struct lock_waiter *queued, const struct lock_waiter *w)
{
    return queued->upgrade != w->upgrade ? queued->upgrade : queued->first_us <= w->first_us;
}

static void waiter_insert(struct lock_table *t, struct lock *l, struct lock_waiter *w)
{
    struct lock_waiter **at = &l->waiters;

    w->lock = l;
    w->owner->waiting = w;
    w->number = ++t->wait_last;
    w->since_us = env_mono_us(t->env);
    w->first_us = first_request_us(w);
    while (*at != NULL && stays_ahead(*at, w))
        at = &(*at)->next;
    w->next = *at;
    *at = w;
    list_push_back(&t->waiters, &w->link);
    t->waiter_count++;
}

static void waiter_remove(struct lock_table *t, struct lock_waiter *w)
{
    struct lock_waiter **at = &w->lock->waiters;

    while (*at != w)
        at = &(*at)->next;
    *at = w->next;
    w->owner->waiting = NULL;
    list_remove(&w->link);
    t->waiter_count--;
}

/* Invariant 1, checked by strength: a row that foreign keys reference may have thousands of
 * holders. */
static void check_holders(const struct lock *l)
{
    size_t counts[LOCK_STRENGTH_COUNT] = {0};

    ASSERT(l->holders != NULL);
    for (const struct lock_hold *h = l->holders; h != NULL; h = h->lock_next) {
        ASSERT(h->lock == l);
        ASSERT(h->owner != NULL);
        ASSERT(h->strength != LOCK_NONE);
        if (!advisory_key_take(lock_key(l), NULL))
            counts[h->strength]++;
        else if (h->strength >= LOCK_NO_KEY_UPDATE)
            ASSERT(!lock_conflicts_with_holders(l, h->owner, h->strength));
    }
    for (int a = LOCK_KEY_SHARE; a < LOCK_STRENGTH_COUNT; a++) {
        for (int b = a; b < LOCK_STRENGTH_COUNT; b++) {
            size_t others = a == b ? counts[b] - MIN(counts[b], (size_t)1) : counts[b];

            ASSERT(counts[a] == 0 || others == 0 ||
                   !lock_conflicts((enum lock_strength)a, (enum lock_strength)b));
        }
    }
}

static void lock_check(const struct lock *l)
{
    check_holders(l);
    for (const struct lock_waiter *w = l->waiters; w != NULL; w = w->next) {
        ASSERT(w->lock == l);
        ASSERT(w->owner->waiting == w); /* invariant 3 */
    }
    if (l->waiters != NULL)
        ASSERT(lock_conflicts_with_holders(l, l->waiters->owner, l->waiters->strength));
}

/* Grant the lock to the waiters that are no longer blocked, in order. Free it if it is unused. */
static void serve(struct lock_table *t, struct lock *l)
{
    unsigned blocked = 0; /* strengths of the earlier waiters that remain */

    for (struct lock_waiter *w = l->waiters, *next; w != NULL; w = next) {
        bool wait = lock_conflicts_with_holders(l, w->owner, w->strength);

        next = w->next;
        for (int s = LOCK_KEY_SHARE; s < LOCK_STRENGTH_COUNT; s++)
            wait |= (blocked & BIT(s)) != 0 && lock_conflicts((enum lock_strength)s, w->strength);
        if (wait) {
            blocked |= lock_is_fair(l) ? BIT(w->strength) : 0;
            continue;
        }
        waiter_remove(t, w);
        w->hold = grant(t, l, w->owner, w->strength, w->owner->stage);
        w->done = true;
        env_signal(t->env, &w->cond);
    }
    if (l->holders == NULL && l->waiters == NULL) {
        lock_remove(t, l);
        return;
    }
    unwatch_if_weak(t, l);
    DCHECK(lock_check(l));
}

static status not_available(void)
{
    return status_new(ST_LOCK_NOT_AVAILABLE, "could not obtain lock on row");
}

static status wait_result(struct lock_table *t, struct lock_waiter *w, status st)
{
    w->owner->broken_wait.since_us = !w->done && status_code(st) == ST_CANCELLED ? w->since_us : 0;
    if (w->done) {
        st_clear(st);
        if (!st_ok(w->victim))
            return w->victim;
        if (w->dropped)
            return STATUS_OK;
        return w->hold != NULL ? STATUS_OK : STATUS_OOM;
    }
    struct lock *l = w->lock;

    w->owner->broken_wait.hash = l->hash;
    w->owner->broken_wait.first_us = w->first_us;
    waiter_remove(t, w);
    serve(t, l); /* later waiters may have been blocked only by this one */
    if (status_code(st) != ST_TIMED_OUT)
        return st;
    st_clear(st);
    return status_new(ST_LOCK_NOT_AVAILABLE, "canceling statement due to lock timeout");
}

static status wait_for(struct lock_table *t, struct lock *l, struct lock_waiter *w,
                       uint64_t timeout_us)
{
    uint64_t deadline_us = timeout_us != 0 ? env_deadline(t->env, timeout_us) : 0;
    status   st;

    env_cond_init(&w->cond);
    waiter_insert(t, l, w);
    if (w->next != NULL && !w->upgrade)
        serve(t, l); /* a retry may conflict only with waiters after its old position */
    st = w->done ? STATUS_OK : lock_find_deadlock(t, w->owner);
    while (st_ok(st) && !w->done)
        st = env_wait(t->env, &w->cond, deadline_us);
    st = wait_result(t, w, st);
    env_cond_deinit(&w->cond);
    return st;
}

static status acquire_waiting(struct lock_table *t, struct lock *l, struct lock_owner *o,
                              enum lock_strength strength, bool upgrade, uint64_t timeout_us,
                              struct lock_result *out)
{
    struct lock_waiter w = {.owner = o, .strength = strength, .upgrade = upgrade};
    struct span_timer  timer;

    out->waited = true;
    span_begin_for(t->env, &timer, SPAN_LOCK, key_summary(slice_make(l->key, l->key_size)));
    TRY_RETURN(span_end_with(t->env, &timer, wait_for(t, l, &w, timeout_us)));
    out->dropped = w.dropped;
    out->granted = !w.dropped;
    return STATUS_OK;
}

static status acquire(struct lock_table *t, struct lock_owner *o, slice key, uint64_t hash,
                      enum lock_strength strength, enum lock_wait wait, uint64_t timeout_us,
                      struct lock_result *out)
{
    struct lock      *l;
    struct lock_hold *mine;
    bool              must_wait = false;

    ASSERT(strength != LOCK_NONE);
    ASSERT(o->waiting == NULL);
    if (UNLIKELY(!list_empty(&t->spans))) {
        /* A span may have been upgraded after it admitted a weak lock of another owner. */
        *out = (struct lock_result){.granted = lock_spans_hold(t, o, key, strength) &&
                                               !lock_is_held_against(t, o, key, hash, strength)};
        if (out->granted)
            return STATUS_OK;
        TRY_RETURN(lock_spans_materialize(t, o, key, hash, strength));
    }
    l = lock_find(t, key, hash);
    mine = l != NULL ? hold_of(l, o) : NULL;
    *out = (struct lock_result){.granted = mine != NULL && mine->strength >= strength};
    if (out->granted)
        return STATUS_OK;
    if (l == NULL)
        l = lock_add(t, key, hash);
    else
        must_wait = lock_conflicts_with_holders(l, o, strength) ||
                    (conflicts_with_waiters(l, strength) && lock_is_fair(l) && !is_holder(l, o));
    if (l == NULL)
        return STATUS_OOM;
    if (must_wait && wait == LOCK_SKIP)
        return STATUS_OK;
    if (must_wait && wait == LOCK_NOWAIT)
        return not_available();
    if (must_wait)
        return acquire_waiting(t, l, o, strength, is_holder(l, o), timeout_us, out);
    out->granted = grant(t, l, o, strength, o->stage) != NULL;
    DCHECK(lock_check(l));
    return out->granted ? STATUS_OK : STATUS_OOM;
}

status lock_acquire(struct lock_table *t, struct lock_owner *o, slice key, uint64_t hash,
                    enum lock_strength strength, enum lock_wait wait, uint64_t timeout_us,
                    struct lock_result *out)
{
    bool   is_watched = begin_request(t, key, hash, strength);
    status st = acquire(t, o, key, hash, strength, wait, timeout_us, out);

    if (is_watched)
        end_request(t, key, hash);
    return st;
}

/* ---- distributed deadlocks ---- */

static bool is_old(const struct lock_table *t, const struct lock_waiter *w, uint64_t age_us)
{
    return env_mono_us(t->env) - w->since_us >= age_us;
}

bool lock_has_waited(const struct lock_table *t, uint64_t age_us)
{
    return !list_empty(&t->waiters) &&
           is_old(t, CONTAINER_OF(t->waiters.next, struct lock_waiter, link), age_us);
}

struct lock_edge lock_edge_of(const struct lock_waiter *w, const struct lock_owner *blocker)
{
    return (struct lock_edge){.waiter = w->owner->id,
                              .wait = w->number,
                              .blocker = blocker->id,
                              .waiter_process = w->owner->process_id,
                              .blocker_process = blocker->process_id,
                              .is_advisory = advisory_key_take(lock_key(w->lock), NULL),
                              .strength = w->strength,
                              .key = evidence_key(lock_key(w->lock))};
}

struct edges {
    struct arena     *arena;
    struct lock_edge *items;
    size_t            count;
};

static void add_edge(struct edges *e, const struct lock_waiter *w, const struct lock_owner *blocker)
{
    struct lock_edge edge = lock_edge_of(w, blocker);

    if (e->count == LOCK_EDGES_MAX)
        return;
    if (e->count > 0 && slice_eq(e->items[e->count - 1].key, edge.key))
        edge.key = e->items[e->count - 1].key;
    else
        edge.key = arena_copy(e->arena, edge.key);
    e->items[e->count++] = edge;
}

/* Returns whether the waiter, or its session, is among the holders. */
static bool add_holders(struct edges *e, const struct lock_waiter *w)
{
    bool is_among = false;

    for (const struct lock_hold *h = w->lock->holders; h != NULL; h = h->lock_next) {
        if (is_same_holder(w->lock, h->owner, w->owner))
            is_among = true;
        else if (lock_conflicts(h->strength, w->strength))
            add_edge(e, w, h->owner);
    }
    return is_among;
}

static void add_queue(struct edges *e, const struct lock_waiter *w)
{
    for (const struct lock_waiter *o = w->lock->waiters; o != w && e->count < LOCK_EDGES_MAX;
         o = o->next) {
        if (lock_conflicts(o->strength, w->strength))
            add_edge(e, w, o->owner);
    }
}

struct lock_edge *lock_table_edges(const struct lock_table *t, struct arena *a, size_t *count)
{
    struct edges e = {a, .items = arena_alloc(a, LOCK_EDGES_MAX * sizeof *e.items)};

    LIST_FOR_EACH (it, &t->waiters) {
        const struct lock_waiter *w = CONTAINER_OF(it, struct lock_waiter, link);

        (void)add_holders(&e, w);
        add_queue(&e, w);
    }
    *count = e.count;
    return e.items;
}

/* An earlier waiter that is not stronger adds no dependency that this one lacks, unless this one is
 * a holder. Among the stronger waiters, the last of each strength represents the others. */
static void add_cycle_edges(struct edges *e, const struct lock_table *t, const struct lock *l,
                            uint64_t age_us)
{
    const struct lock_waiter *last[LOCK_STRENGTH_COUNT] = {NULL};

    for (const struct lock_waiter *w = l->waiters; w != NULL; last[w->strength] = w, w = w->next) {
        if (!is_old(t, w, age_us))
            continue;
        bool is_among_holders = add_holders(e, w);

        if (!lock_is_fair(l))
            continue;
        if (is_among_holders) {
            add_queue(e, w);
            continue;
        }
        for (int s = (int)w->strength + 1; s < LOCK_STRENGTH_COUNT; s++) {
            if (last[s] != NULL && lock_conflicts((enum lock_strength)s, w->strength))
                add_edge(e, w, last[s]->owner);
        }
    }
}

struct lock_edge *lock_table_cycle_edges(const struct lock_table *t, uint64_t age_us,
                                         struct arena *a, size_t *count)
{
    struct edges e = {a, .items = arena_alloc(a, LOCK_EDGES_MAX * sizeof *e.items)};

    LIST_FOR_EACH (it, &t->waiters) {
        const struct lock_waiter *w = CONTAINER_OF(it, struct lock_waiter, link);

        if (w == w->lock->waiters)
            add_cycle_edges(&e, t, w->lock, age_us);
    }
    *count = e.count;
    return e.items;
}

static struct lock_waiter *waiter_find(const struct lock_table *t, uint64_t owner_id)
{
    LIST_FOR_EACH (it, &t->waiters) {
        struct lock_waiter *w = CONTAINER_OF(it, struct lock_waiter, link);

        if (w->owner->id == owner_id)
            return w;
    }
    return NULL;
}

bool lock_is_waiting(const struct lock_table *t, uint64_t owner_id, uint64_t wait)
{
    const struct lock_waiter *w = waiter_find(t, owner_id);

    return w != NULL && w->number == wait;
}

void lock_make_victim(struct lock_table *t, uint64_t owner_id, status st)
{
    struct lock_waiter *w = waiter_find(t, owner_id);
    struct lock        *l;

    if (w == NULL) {
        st_clear(st);
        return;
    }
    l = w->lock;
    waiter_remove(t, w);
    w->done = true;
    w->victim = st;
    env_signal(t->env, &w->cond);
    serve(t, l); /* later waiters may have been blocked only by this one */
}

bool lock_walk_next(struct lock_walk *w, slice *key)
{
    w->at = w->begun ? w->at->owner_next : w->owner->holds;
    w->begun = true;
    if (w->at == NULL)
        return false;
    *key = lock_key(w->at->lock);
    w->strength = w->at->strength;
    return true;
}

/* ---- release ---- */

static void hold_unlink(struct lock_hold *h)
{
    struct lock       *l = h->lock;
    struct lock_hold **at = &l->holders;

    while (*at != h)
        at = &(*at)->lock_next;
    *at = h->lock_next;
    if (h->owner->hold_count == 0)
        list_remove(&h->owner->link);
    if (h == &l->first)
        h->owner = NULL; /* the inline slot is free again */
    else
        heap_free(h);
}

void lock_forget_hold(struct lock_table *t, struct lock_hold *h)
{
    struct lock *l = h->lock;

    hold_unlink(h);
    if (l->holders == NULL && l->waiters == NULL)
        lock_remove(t, l);
}

/* Release the hold at this position in its owner's list. */
static void release_at(struct lock_table *t, struct lock_hold **at)
{
    struct lock_hold *h = *at;
    struct lock      *l = h->lock;

    *at = h->owner_next;
    h->owner->hold_count--;
    hold_unlink(h);
    serve(t, l);
}

bool lock_release_some(struct lock_table *t, struct lock_owner *o, size_t max)
{
    if (UNLIKELY(!list_empty(&t->spans))) /* first, or they would return as row locks */
        lock_spans_release(t, o, 0);
    for (; o->holds != NULL && max > 0; max--)
        release_at(t, &o->holds);
    return o->holds != NULL;
}

void lock_release_key(struct lock_table *t, struct lock_owner *o, slice key)
{
    struct lock_hold **at = &o->holds;

    while (*at != NULL && !slice_eq(lock_key((*at)->lock), key))
        at = &(*at)->owner_next;
    if (*at != NULL)
        release_at(t, at);
}

bool lock_undo_some(struct lock_table *t, struct lock_owner *o, uint32_t stage, size_t max)
{
    struct lock_hold **at = &o->holds;

    lock_spans_release(t, o, stage);
    while (*at != NULL && max > 0) {
        struct lock_hold *h = *at;

        if (h->stages[0] >= stage) {
            release_at(t, at);
            max--;
            continue;
        }
        if (o->unordered_stage < stage)
            return false; /* all further holds are older */
        while (h->stages[h->strength - 1] >= stage)
            h->strength--;
        serve(t, h->lock);
        at = &h->owner_next;
    }
    return *at != NULL;
}

uint64_t *lock_holders(const struct lock_table *t, slice key, uint64_t hash,
                       enum lock_strength strength, struct arena *a, size_t *count)
{
    const struct lock *l = lock_find(t, key, hash);
    uint64_t          *ids = NULL;
    size_t             capacity = 0;

    *count = 0;
    for (const struct lock_hold *h = l != NULL ? l->holders : NULL; h != NULL; h = h->lock_next) {
        ARENA_GROW(a, ids, *count, capacity);
        if (h->strength >= strength)
            ids[(*count)++] = h->owner->id;
    }
    return ids;
}

bool lock_keeps_waiting(const struct lock_owner *o)
{
    for (const struct lock_hold *h = o->holds; h != NULL; h = h->owner_next) {
        for (const struct lock_waiter *w = h->lock->waiters; w != NULL; w = w->next) {
            if (w->owner != o && lock_conflicts(h->strength, w->strength))
                return true;
        }
    }
    return false;
}

/* ---- the end of a lease ---- */

struct drop {
    slice         start, end;
    lock_keep_fn *keep;
    void         *ctx;
};

static bool in_span(const struct lock *l, const struct drop *d)
{
    return key_is_within(lock_key(l), d->start, d->end);
}

static void keep_or_lose(const struct lock_hold *h, const struct drop *d)
{
    for (enum lock_strength s = LOCK_KEY_SHARE; s <= h->strength; s++) {
        if (s < h->strength && h->stages[s] == h->stages[s - 1])
            continue;
        if (d->keep != NULL)
            d->keep(d->ctx, h->owner, lock_key(h->lock), s, h->stages[s - 1]);
        else
            h->owner->lost = true;
    }
}

/* Drop all holds of `o` in the span, in one pass over its list. */
static void drop_holds(struct lock_owner *o, const struct drop *d)
{
    struct lock_hold **at = &o->holds;

    while (*at != NULL) {
        struct lock_hold *h = *at;

        if (!in_span(h->lock, d)) {
            at = &h->owner_next;
            continue;
        }
        *at = h->owner_next;
        o->hold_count--;
        keep_or_lose(h, d);
        hold_unlink(h);
    }
}

static void drop_lock(struct lock_table *t, struct lock *l, const struct drop *d)
{
    while (l->waiters != NULL) {
        struct lock_waiter *w = l->waiters;

        waiter_remove(t, w);
        w->done = w->dropped = true;
        env_signal(t->env, &w->cond);
    }
    while (l->holders != NULL)
        drop_holds(l->holders->owner, d);
    lock_remove(t, l);
}

void lock_table_drop(struct lock_table *t, slice start, slice end, lock_keep_fn *keep, void *ctx)
{
    const struct drop d = {start, end, keep, ctx};

    lock_spans_drop(t, start, end);
    /* Thousands of leases may end in a row, long after a large transaction has grown the table. */
    if (t->bucket_count > BUCKETS_MIN && t->count < t->bucket_count / 16)
        resize(t, t->bucket_count / 2);
    for (size_t i = 0; i < t->bucket_count && t->count > 0; i++) {
        for (struct lock *l = t->buckets[i], *next; l != NULL; l = next) {
            next = l->bucket_next;
            if (in_span(l, &d))
                drop_lock(t, l, &d);
        }
    }
}

void lock_table_check(const struct lock_table *t)
{
    size_t count = 0;

    for (size_t i = 0; i < t->bucket_count; i++) {
        for (const struct lock *l = t->buckets[i]; l != NULL; l = l->bucket_next, count++)
            lock_check(l);
    }
    ASSERT(count == t->count);
}
