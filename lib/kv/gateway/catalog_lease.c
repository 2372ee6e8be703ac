/* The gateway's catalog leases: one for each range of the catalog's keys, so usually one. Each
 * lease has a fiber, which sends its requests one at a time. A failed request closes the lease: it
 * returns its locks, and the next demand begins a new lease. */
#include "kv/catalog_lease.h"

#include "base/assert.h"
#include "env/cross_region.h"
#include "env/store_thread.h"
#include "env/request.h"
#include "env/fiber_stop.h"
#include "kv/catalog_lease.pb-c.h"
#include "kv/gateway/claims.h"
#include "kv/gateway/kv_route.h"
#include "kv/to_fast_path.h"
#include "rpc/distance.h"
#include "env/spans.h"

enum {
    MS = 1000,
    /* An unused lock is returned after this time, because a failed node delays changes to the
     * tables that it has locked. */
    IDLE_US = 1000 * MS,
    DISTANT_IDLE_US = 600 * 1000 * MS,
    RETRY_US = 10 * MS,
    REGISTER_PAUSE_US = 1000 * MS,
};

struct cover {
    struct list        link;    /* of the lock; unlinked once the txn has its own lock */
    struct cover      *earlier; /* of the transaction */
    struct kv_txn     *txn;
    enum lock_strength strength;
    uint32_t           stage;
};

struct leased_lock {
    enum lock_strength held, wanted;
    bool               is_leaving; /* it takes no new covers, and is to be returned */
    uint64_t           serial;     /* for kv_leased_lock(), and for workers */
    uint64_t           used_us;
    struct list        covers;
};

/* A pending call of kv_watch_head(). */
struct head_read {
    struct arena *arena;
    slice        *value;
    uint64_t      until_us;
    bool          is_sent, is_done;
};

struct catalog_lease {
    struct list       link;
    struct kv        *kv;
    struct kv_txn     owner;
    slice             key;        /* the first key that needed it; stored after the struct */
    uint64_t          node;       /* 0: unknown yet */
    struct buf        start, end; /* of the range; all keys until the first response */
    struct grant     *grant;      /* NULL: it has never had a lock */
    struct hmap       locks;      /* struct leased_lock, by key */
    struct head_read *head_read;  /* NULL: no fiber waits for the head */
    uint64_t          number;     /* of its last request */
    uint64_t          asked_us, answered;
    bool              is_due, is_closed;
    struct env_cond   wake;
};

struct catalog_leases {
    struct list        all;
    struct env_cond    changed; /* a request or a lease has ended */
    uint64_t           started_us;
    uint64_t           last_serial;      /* of a lock */
    uint64_t           registered_us;    /* the duration in the stored list of holders; 0: none */
    uint64_t           register_from_us; /* the next attempt; UINT64_MAX while one runs */
    struct fiber      *registrar;
    kv_head_recall_fn *on_recall;
    void              *on_recall_ctx;
};

/* ---- lease duration ---- */

bool kv_has_catalog_leases(const struct kv *kv)
{
    return kv->leases != NULL;
}

uint64_t kv_catalog_lease_us(const struct kv *kv)
{
    uint64_t us = lease_wanted_us(&kv->options);

    if (kv->leases == NULL || kv->leases->registered_us == 0)
        return us;
    return MIN(us, kv->leases->registered_us);
}

/* The write may block or fail while reads still work, so it runs in its own fiber. */
static void register_main(struct env *env, void *arg)
{
    struct kv *kv = arg;
    uint64_t   us = lease_wanted_us(&kv->options);
    status     st = catalog_holders_add(kv, us);

    if (st_ok(st))
        kv->leases->registered_us = MAX(kv->leases->registered_us, us);
    kv->leases->register_from_us = st_ok(st) ? 0 : env_deadline(env, REGISTER_PAUSE_US);
    st_clear(st);
}

STORE_THREAD_CALL(status, kv_register_holder, (struct kv *, kv));

status kv_register_holder(struct kv *kv)
{
    if (on_worker())
        return kv_register_holder_on_store_thread(kv);
    return kv->leases->registered_us != 0 ? STATUS_OK
                                          : catalog_holders_add(kv, lease_wanted_us(&kv->options));
}

/* Invariant 4. */
static bool is_registered(struct kv *kv)
{
    struct catalog_leases *s = kv->leases;

    if (lease_wanted_us(&kv->options) > s->registered_us &&
        env_mono_us(kv->env) >= s->register_from_us) {
        struct fiber *ended = s->registrar;

        s->registrar = NULL;
        st_clear(env_spawn_service(kv->env, "kv register", register_main, kv, &s->registrar));
        if (s->registrar != NULL)
            s->register_from_us = UINT64_MAX;
        if (ended != NULL)
            fiber_join(ended);
    }
    return s->registered_us != 0;
}

/* ---- publishing the locks to workers ---- */

/* A lease is renewed halfway through. */
static uint64_t renewal_us(const struct catalog_lease *l)
{
    return (l->asked_us + l->grant->safe_until_us) / 2;
}

static struct fast_terms terms_of(const struct catalog_lease *l, slice key,
                                  const struct leased_lock *k)
{
    return (struct fast_terms){.id = k->serial,
                               .span.start = key,
                               .until_us = l->grant->safe_until_us,
                               .renew_us = renewal_us(l),
                               .strength = k->held};
}

static void update_workers(const struct catalog_lease *l)
{
    slice key;
    void *value;

    for (size_t at = 0;
         fast_has_workers(l->kv->store) && hmap_next(&l->locks, &at, &key, &value);) {
        struct fast_terms t = terms_of(l, key, value);

        fast_publish(l->kv->store, WORKER_LEASE_COVER, &t);
    }
}

/* Call before the lock stops covering. Afterwards its list has all covers that workers have
 * taken. */
static void withdraw(const struct catalog_lease *l, slice key, const struct leased_lock *k)
{
    fast_withdraw(l->kv->store, WORKER_LEASE_COVER, key, k->serial);
}

/* ---- requests ---- */

static void lease_wake(struct catalog_lease *l)
{
    l->is_due = true;
    env_signal(l->kv->env, &l->wake);
}

static void lease_close(struct catalog_lease *l)
{
    slice key;
    void *value;

    for (size_t at = 0; hmap_next(&l->locks, &at, &key, &value);)
        withdraw(l, key, value);
    l->is_closed = true;
    lease_wake(l);
    env_broadcast(l->kv->env, &l->kv->leases->changed);
}

static void lock_forget(struct catalog_lease *l, slice key)
{
    struct leased_lock *k = hmap_remove(&l->locks, key);

    while (!list_empty(&k->covers))
        (void)list_pop_front(&k->covers);
    heap_free(k);
}

/* The covered transactions will report their end to the store themselves. */
static void put_covers(struct catalog_lease *l, const struct leased_lock *k, struct arena *a,
                       Linera__Lease__Lock *m)
{
    size_t capacity = 0;

    LIST_FOR_EACH (it, &k->covers) {
        const struct cover   *c = CONTAINER_OF(it, struct cover, link);
        Linera__Lease__Cover *out = ARENA_NEW(a, Linera__Lease__Cover);

        linera__lease__cover__init(out);
        out->txn_id = c->txn->owner.id;
        out->process_id = c->txn->owner.process_id;
        out->strength = c->strength;
        out->stage = c->stage;
        out->stage_now = c->txn->owner.stage;
        ARENA_GROW(a, m->covers, m->n_covers, capacity);
        m->covers[m->n_covers++] = out;
        participant_add(l->kv, c->txn, l->node, pb_slice(m->key))->locks = true;
    }
}

static void put_locks(struct catalog_lease *l, struct arena *a, Linera__Lease__Renewal *m)
{
    slice key;
    void *value;

    m->take = ARENA_ARRAY(a, Linera__Lease__Lock *, hmap_count(&l->locks) + 1);
    m->give_back = ARENA_ARRAY(a, Linera__Lease__Lock *, hmap_count(&l->locks) + 1);
    for (size_t at = 0; hmap_next(&l->locks, &at, &key, &value);) {
        const struct leased_lock *k = value;
        bool                      leaves = k->is_leaving || l->is_closed;
        Linera__Lease__Lock      *out;

        if (!leaves && k->wanted == k->held)
            continue;
        out = ARENA_NEW(a, Linera__Lease__Lock);
        linera__lease__lock__init(out);
        out->key = pb_bytes(arena_copy(a, key));
        out->strength = k->wanted;
        if (!leaves)
            m->take[m->n_take++] = out;
        else
            m->give_back[m->n_give_back++] = out;
        if (leaves && !kv_has_bug(&l->kv->options, KV_BUG_COVERS_DROPPED))
            put_covers(l, k, a, out);
    }
    if (m->n_take > 0)
        participant_add(l->kv, &l->owner, l->node, l->key)->locks = true;
}

/* A transaction's End message, or its commit, may have overtaken the request. */
static void repeat_ends(struct kv *kv, uint64_t node, const Linera__Lease__Lock *m)
{
    struct umap running;

    if (m->n_covers == 0)
        return;
    umap_init(&running, env_heap(kv->env));
    LIST_FOR_EACH (it, &kv->distributed_txns) {
        struct kv_txn *t = CONTAINER_OF(it, struct kv_txn, link);

        umap_put(&running, t->owner.id, t);
    }
    for (size_t i = 0; i < m->n_covers; i++) {
        const struct kv_txn   *t = umap_get(&running, m->covers[i]->txn_id);
        struct kv_participant *c = t != NULL ? participant_get(t, node) : NULL;

        if (c != NULL)
            c->locks = true;
        else
            send_ended(kv, node, m->covers[i]->txn_id);
    }
    umap_deinit(&running);
}

/* A statement must not wait for a node that has lost the range. */
static bool should_abandon(void *lease)
{
    const struct catalog_lease *l = lease;

    return l->is_closed && hmap_count(&l->locks) == 0;
}

/* NULL: no response. */
static const Linera__Lease__Answer *send_renewal(struct catalog_lease *l, Linera__Lease__Renewal *m,
                                                 struct arena *a)
{
    struct kv             *kv = l->kv;
    struct rpc_watch       watch = {should_abandon, l};
    Linera__Lease__Request q = LINERA__LEASE__REQUEST__INIT;
    ProtobufCMessage      *answer = NULL;

    q.renewal = m;
    if (l->node == kv->options.node_id)
        st_clear(local_serve_lease(kv->store, &(struct rpc_peer){.node_id = l->node}, &q.base, a,
                                   &answer));
    else
        st_clear(rpc_call_watched(kv->options.rpc, l->node, RPC_CATALOG_LEASE, &q.base,
                                  env_deadline(kv->env, LEASE_CALL_US), &watch, a,
                                  &linera__lease__answer__descriptor, &answer));
    return (const Linera__Lease__Answer *)answer;
}

static void take_locks(struct catalog_lease *l, const Linera__Lease__Renewal *m,
                       const Linera__Lease__Answer *got)
{
    for (size_t i = 0; i < m->n_take; i++) {
        slice               key = pb_slice(m->take[i]->key);
        struct leased_lock *k = hmap_get(&l->locks, key);

        if (got->taken[i])
            k->held = (enum lock_strength)m->take[i]->strength;
        else if (k->held == LOCK_NONE)
            lock_forget(l, key);
        else
            k->wanted = k->held;
    }
}

/* `until_us` counts from the request, so the lease expires here before it does at the store. */
static void take_answer(struct catalog_lease *l, const Linera__Lease__Renewal *m,
                        const Linera__Lease__Answer *got)
{
    uint64_t until_us = l->asked_us + on_any_clock(m->lease_us);

    if (l->answered == 0) {
        buf_append_slice(&l->start, pb_slice(got->start));
        buf_append_slice(&l->end, pb_slice(got->end));
    }
    if (l->grant == NULL && got->epoch != 0)
        l->grant = grant_acquire(
            l->kv, &(struct stamp){l->node, got->epoch, {got->range_id, got->term, got->version}});
    if (l->grant != NULL)
        grant_note_lease(l->grant, l->asked_us, until_us);
    take_locks(l, m, got);
    if (l->grant != NULL)
        update_workers(l);
    if (l->head_read != NULL && l->head_read->is_sent && got->is_watched) {
        *l->head_read->value = arena_copy(l->head_read->arena, pb_slice(got->head));
        l->head_read->until_us = until_us;
    }
}

static bool is_renewed(const Linera__Lease__Renewal *m, const Linera__Lease__Answer *got)
{
    return got != NULL && got->is_renewed && got->has_returned && got->n_taken == m->n_take &&
           (m->n_take == 0 || got->epoch != 0);
}

/* Send one request with everything that is due. */
static void MAY_YIELD exchange(struct catalog_lease *l)
{
    SCOPED(arena) struct arena  *a = arena_new(env_heap(l->kv->env), NULL);
    struct kv                   *kv = l->kv;
    Linera__Lease__Renewal       m = LINERA__LEASE__RENEWAL__INIT;
    const Linera__Lease__Answer *got;

    l->is_due = false;
    l->asked_us = env_mono_us(kv->env);
    m.id = l->owner.owner.id;
    m.number = ++l->number;
    m.next_report = kv->reports + 1;
    m.key = pb_bytes(l->key);
    m.lease_us = kv_catalog_lease_us(kv);
    m.epoch = l->grant != NULL ? l->grant->stamp.epoch : 0;
    m.watches_head = l->head_read != NULL && !l->is_closed;
    if (m.watches_head)
        l->head_read->is_sent = true;
    put_locks(l, a, &m);
    got = send_renewal(l, &m, a);
    for (size_t i = 0; i < m.n_give_back; i++) {
        repeat_ends(kv, l->node, m.give_back[i]);
        if (got != NULL && got->has_returned)
            lock_forget(l, pb_slice(m.give_back[i]->key));
    }
    if (!is_renewed(&m, got)) {
        route_forget(kv, l->key);
        lease_close(l);
    }
    if (!l->is_closed)
        take_answer(l, &m, got);
    if (l->head_read != NULL && l->head_read->is_sent)
        l->head_read->is_done = true;
    l->answered = m.number;
    env_broadcast(kv->env, &kv->leases->changed);
}

/* ---- lifecycle ---- */

/* Any distant node counts, however near the catalog is: the guarantee also saves the confirmations
 * of a commit at a distant store. */
static bool is_distant(const struct catalog_lease *l)
{
    return rpc_farthest_us(l->kv->options.rpc) > 0;
}

static void review_locks(struct catalog_lease *l, uint64_t now_us)
{
    uint64_t idle_us =
        is_distant(l) && !l->kv->switches.no_cached_locks ? DISTANT_IDLE_US : IDLE_US;
    slice key;
    void *value;

    for (size_t at = 0; hmap_next(&l->locks, &at, &key, &value);) {
        struct leased_lock *k = value;

        if (now_us >= k->used_us + idle_us) { /* a withdrawal may move used_us past now_us */
            withdraw(l, key, k);
            k->is_leaving = true;
        }
        l->is_due |= k->is_leaving;
    }
    if (hmap_count(&l->locks) == 0 && !l->is_due && now_us - l->asked_us >= IDLE_US)
        lease_close(l);
}

static bool covers_somebody(const struct catalog_lease *l)
{
    slice key;
    void *value;

    for (size_t at = 0; hmap_next(&l->locks, &at, &key, &value);) {
        if (!list_empty(&((struct leased_lock *)value)->covers))
            return true;
    }
    return false;
}

static void lease_free(struct catalog_lease *l)
{
    struct kv *kv = l->kv;
    slice      key;
    void      *value;

    ASSERT(l->head_read == NULL && !covers_somebody(l)); /* invariant 1 */
    for (size_t at = 0; hmap_next(&l->locks, &at, &key, &value);)
        heap_free(value);
    hmap_deinit(&l->locks);
    if (l->grant != NULL)
        grant_release(kv, l->grant);
    kv_end(kv, &l->owner, false);
    list_remove(&l->link);
    env_broadcast(kv->env, &kv->leases->changed);
    env_cond_deinit(&l->wake);
    buf_deinit(&l->start);
    buf_deinit(&l->end);
    heap_free(l);
}

static void MAY_YIELD find_store(struct catalog_lease *l)
{
    struct attempts tries = {0};

    l->node = attempt_guess(l->kv, l->key, &tries);
    if (tries.here)
        l->node = l->kv->options.node_id;
    if (l->node == 0)
        lease_close(l);
}

static void lease_main(struct env *env, void *arg)
{
    struct catalog_lease *l = arg;

    fiber_set_priority(fiber_self(env), ENV_PRIORITY_IO);
    find_store(l);
    while (!l->is_closed) {
        if (l->is_due)
            exchange(l);
        else
            st_clear(env_wait(env, &l->wake, env_deadline(env, IDLE_US / 4)));
        review_locks(l, env_mono_us(env));
    }
    while (covers_somebody(l)) {
        exchange(l);
        if (covers_somebody(l))
            st_clear(env_sleep_us(env, RETRY_US));
    }
    while (l->head_read != NULL)
        env_wait_uncancelled(env, &l->wake);
    lease_free(l);
}

/* NULL: its fiber could not be allocated. */
static struct catalog_lease *lease_new(struct kv *kv, slice key)
{
    struct heap          *heap = env_heap(kv->env);
    struct catalog_lease *l = heap_must_alloc(heap, 1, sizeof *l + key.size);
    status                st = env_spawn_service(kv->env, "kv catalog lease", lease_main, l, NULL);

    if (!st_ok(st)) {
        st_clear(st);
        heap_free(l);
        return NULL;
    }
    l->kv = kv;
    l->owner.owner.id = env_rand64(kv->env) | 1;
    l->key = kv_span_copy_to((char *)(l + 1), key, SLICE_EMPTY).start;
    buf_init(&l->start, heap);
    buf_init(&l->end, heap);
    hmap_init(&l->locks, heap);
    env_cond_init(&l->wake);
    list_push_back(&kv->leases->all, &l->link);
    return l;
}

/* The open lease for the key; NULL: none. */
static struct catalog_lease *lease_of(const struct kv *kv, slice key)
{
    LIST_FOR_EACH (it, &kv->leases->all) {
        struct catalog_lease *l = CONTAINER_OF(it, struct catalog_lease, link);

        if (!l->is_closed && key_is_within(key, buf_slice(&l->start), buf_slice(&l->end)))
            return l;
    }
    return NULL;
}

/* The same, but begins a lease if necessary. */
static struct catalog_lease *lease_for(struct kv *kv, slice key)
{
    struct catalog_lease *l;

    if (!is_registered(kv))
        return NULL;
    l = lease_of(kv, key);
    return l != NULL ? l : lease_new(kv, key);
}

static struct catalog_lease *lease_by_id(const struct kv *kv, uint64_t id)
{
    LIST_FOR_EACH (it, &kv->leases->all) {
        struct catalog_lease *l = CONTAINER_OF(it, struct catalog_lease, link);

        if (l->owner.owner.id == id)
            return l;
    }
    return NULL;
}

/* ---- the head ---- */

uint64_t kv_watch_head(struct kv *kv, struct arena *a, slice *value)
{
    struct catalog_lease *l = lease_for(kv, leased_head());
    struct head_read      head_read = {.arena = a, .value = value};
    status                st = STATUS_OK;

    if (l == NULL)
        return 0;
    ASSERT(l->head_read == NULL);
    l->head_read = &head_read;
    lease_wake(l);
    while (st_ok(st) && !head_read.is_done && !l->is_closed)
        st = env_wait(kv->env, &kv->leases->changed, 0);
    st_clear(st);
    l->head_read = NULL;
    if (l->is_closed)
        lease_wake(l);
    return head_read.until_us;
}

void kv_on_head_recall(struct kv *kv, kv_head_recall_fn *fn, void *ctx)
{
    if (kv->leases == NULL)
        return;
    kv->leases->on_recall = fn;
    kv->leases->on_recall_ctx = ctx;
}

/* ---- covering ---- */

static bool may_cover(const struct kv *kv, const struct kv_lock *q)
{
    return q->strength <= LOCK_SHARE && !q->read && is_leased_descriptor(q->key) &&
           !kv->switches.no_cached_locks && kv_has_catalog_leases(kv);
}

/* Invariant 2. `k` may be NULL. */
static bool may_rely_on(const struct catalog_lease *l, const struct leased_lock *k, uint64_t now_us)
{
    return k != NULL && !k->is_leaving && k->held != LOCK_NONE && !l->is_closed &&
           now_us < l->grant->safe_until_us;
}

uint64_t kv_leased_lock(const struct kv *kv, slice key)
{
    const struct catalog_lease *l = lease_of(kv, key);
    const struct leased_lock   *k = l != NULL ? hmap_get(&l->locks, key) : NULL;

    return may_rely_on(l, k, env_mono_us(kv->env)) ? k->serial : 0;
}

static void renew_if_due(struct catalog_lease *l, uint64_t now_us)
{
    if (l->answered == l->number && now_us > renewal_us(l))
        lease_wake(l);
}

static void add_cover(struct catalog_lease *l, struct leased_lock *k, slice key, struct cover cover)
{
    struct cover *c = heap_must_alloc(env_heap(l->kv->env), 1, sizeof *c);

    *c = cover;
    c->earlier = c->txn->covers;
    c->txn->covers = c;
    list_push_back(&k->covers, &c->link);
    (void)claim_add(l->kv, c->txn, &l->grant->stamp, key, c->strength, c->stage);
}

static bool try_cover(struct catalog_lease *l, struct kv_txn *t, struct kv_lock *q)
{
    struct leased_lock *k = hmap_get(&l->locks, q->key);
    uint64_t            now_us = env_mono_us(l->kv->env);

    if (!may_rely_on(l, k, now_us) || k->held < q->strength)
        return false;
    renew_if_due(l, now_us);
    k->used_us = now_us;
    add_cover(l, k, q->key,
              (struct cover){.txn = t, .strength = q->strength, .stage = t->owner.stage});
    q->granted = true;
    return true;
}

bool gateway_cover_terms(struct kv *kv, slice key, struct fast_terms *out)
{
    struct catalog_lease     *l = lease_of(kv, key);
    const struct leased_lock *k = l != NULL ? hmap_get(&l->locks, key) : NULL;
    uint64_t                  now_us = env_mono_us(kv->env);

    if (kv->switches.no_cached_locks || !may_rely_on(l, k, now_us))
        return false;
    renew_if_due(l, now_us);
    *out = terms_of(l, key, k);
    return true;
}

/* The guarantee may have expired since the worker checked. The claim then needs a confirmation,
 * like any other. */
void gateway_take_cover(struct kv *kv, uint64_t id, struct lock_owner *owner, slice key,
                        enum lock_strength strength, uint32_t stage)
{
    LIST_FOR_EACH (it, &kv->leases->all) {
        struct catalog_lease *l = CONTAINER_OF(it, struct catalog_lease, link);
        struct leased_lock   *k = hmap_get(&l->locks, key);

        if (k == NULL || k->serial != id)
            continue;
        ASSERT(!l->is_closed && !k->is_leaving); /* invariant 2 */
        k->used_us = env_mono_us(kv->env);
        if (owner != NULL)
            add_cover(l, k, key,
                      (struct cover){.txn = CONTAINER_OF(owner, struct kv_txn, owner),
                                     .strength = strength,
                                     .stage = stage});
    }
}

/* Make the lease's next request take the lock. NULL: that is not possible. */
static struct catalog_lease *want_lock(struct kv *kv, const struct kv_lock *q)
{
    struct catalog_lease *l = lease_for(kv, q->key);
    struct leased_lock   *k = l != NULL ? hmap_get(&l->locks, q->key) : NULL;

    if (l == NULL || (k != NULL ? k->is_leaving : hmap_count(&l->locks) >= LEASE_LOCKS_MAX))
        return NULL;
    if (k == NULL) {
        k = heap_must_alloc(env_heap(kv->env), 1, sizeof *k);
        k->serial = ++kv->leases->last_serial;
        list_init(&k->covers);
        hmap_put(&l->locks, q->key, k);
    }
    k->wanted = MAX(k->wanted, q->strength);
    k->used_us = env_mono_us(kv->env);
    lease_wake(l);
    return l;
}

/* NULL: the lease has ended, or the fiber was cancelled. */
static struct catalog_lease *MAY_YIELD await_answer(struct catalog_lease *l)
{
    struct kv *kv = l->kv;
    uint64_t   id = l->owner.owner.id, number = l->number + 1;
    status     st = STATUS_OK;

    env_add_cross_region_waits(kv->env, rpc_is_in_other_region(kv->options.rpc, l->node));
    while (st_ok(st) && l != NULL && !l->is_closed && l->answered < number) {
        st = env_wait(kv->env, &kv->leases->changed, 0);
        l = lease_by_id(kv, id);
    }
    if (!st_ok(st))
        l = NULL;
    st_clear(st);
    return l;
}

/* Wait for the lease's lock. A lock of the transaction's own would take the same round trip, and
 * further messages to confirm and release. */
bool lease_cover(struct kv *kv, struct kv_txn *t, struct kv_lock *q)
{
    struct catalog_lease *l;

    if (!may_cover(kv, q))
        return false;
    l = lease_of(kv, q->key);
    if (l != NULL && try_cover(l, t, q))
        return true;
    l = want_lock(kv, q);
    if (l != NULL && !q->only_here && (l = await_answer(l)) != NULL && try_cover(l, t, q))
        return true;
    t->coverable++;
    return false;
}

uint64_t lease_of_own_holds_us(const struct kv *kv)
{
    return kv->leases->registered_us != 0 ? on_any_clock(kv_catalog_lease_us(kv)) : 0;
}

void leases_uncover(struct kv_txn *t, uint32_t stage)
{
    while (t->covers != NULL && t->covers->stage >= stage) {
        struct cover *c = t->covers;

        t->covers = c->earlier;
        list_remove(&c->link);
        heap_free(c);
    }
}

struct lock_info *kv_list_locks(const struct kv *kv, struct arena *a, size_t *count)
{
    struct lock_info *all = local_list_locks(kv->store, a, count);
    size_t            capacity = *count;
    slice             key;
    void             *value;

    if (kv->leases == NULL)
        return all;
    LIST_FOR_EACH (it, &kv->leases->all) {
        const struct catalog_lease *l = CONTAINER_OF(it, struct catalog_lease, link);

        for (size_t at = 0; hmap_next(&l->locks, &at, &key, &value);) {
            LIST_FOR_EACH (link, &((struct leased_lock *)value)->covers) {
                const struct cover *c = CONTAINER_OF(link, struct cover, link);

                ARENA_GROW(a, all, *count, capacity);
                all[(*count)++] = (struct lock_info){.key = arena_copy(a, key),
                                                     .owner_id = c->txn->owner.id,
                                                     .process_id = c->txn->owner.process_id,
                                                     .strength = c->strength,
                                                     .granted = true};
            }
        }
    }
    return all;
}

/* ---- requests from stores ---- */

static bool is_announced(const struct catalog_lease *l, const Kv__Announce *m)
{
    bool  is = announcement_find(m, l->key) != NULL;
    slice key;
    void *value;

    for (size_t at = 0; !is && hmap_next(&l->locks, &at, &key, &value);)
        is = announcement_find(m, key) != NULL;
    return is;
}

void leases_on_announce(struct kv *kv, const Kv__Announce *m)
{
    if (kv->leases == NULL)
        return;
    LIST_FOR_EACH (it, &kv->leases->all) {
        struct catalog_lease *l = CONTAINER_OF(it, struct catalog_lease, link);

        if (is_announced(l, m))
            lease_close(l);
    }
}

status gateway_recall_lock(struct kv *kv, uint64_t lease_id, slice key)
{
    struct catalog_lease *l;
    struct leased_lock   *k;

    while ((l = lease_by_id(kv, lease_id)) != NULL && (k = hmap_get(&l->locks, key)) != NULL) {
        withdraw(l, key, k);
        if (!k->is_leaving)
            lease_wake(l);
        k->is_leaving = true;
        if (list_empty(&k->covers))
            break;
        TRY_RETURN(env_wait(kv->env, &kv->leases->changed, 0));
    }
    return STATUS_OK;
}

void gateway_recall_head(struct kv *kv)
{
    if (kv->leases->on_recall != NULL)
        kv->leases->on_recall(kv->leases->on_recall_ctx);
}

/* Other stores may rely on a guarantee that a transaction has passed on: invariant 6. */
static status await_commits(struct kv *kv)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(kv->env), NULL);
    uint64_t                   *ids = NULL, until_us = 0;
    size_t                      count = 0, capacity = 0;

    LIST_FOR_EACH (it, &kv->distributed_txns) {
        const struct kv_txn *t = CONTAINER_OF(it, struct kv_txn, link);

        if (t->safe_until_us == 0)
            continue;
        ARENA_GROW(a, ids, count, capacity);
        ids[count++] = t->owner.id;
        until_us = MAX(until_us, t->safe_until_us);
    }
    for (size_t i = 0; i < count; i++) {
        while (gateway_runs(kv, ids[i]) && env_mono_us(kv->env) < until_us)
            TRY_RETURN(env_pause_us(kv->env, SPAN_EXPIRY, MS));
    }
    return STATUS_OK;
}

/* The same for the transactions of this node's previous incarnation. */
static status await_previous_incarnation(struct kv *kv, uint64_t lease_us)
{
    uint64_t nodes[2], age_us = env_mono_us(kv->env) - kv->leases->started_us;
    size_t   count = kv_nodes(kv, nodes, ARRAY_LEN(nodes));
    bool     is_alone = count == 0 || (count == 1 && nodes[0] == kv->options.node_id);

    return is_alone || age_us >= lease_us ? STATUS_OK
                                          : env_pause_us(kv->env, SPAN_EXPIRY, lease_us - age_us);
}

status gateway_recall_former(struct kv *kv, uint64_t node, uint64_t epoch, uint64_t lease_us)
{
    LIST_FOR_EACH (it, &kv->leases->all) {
        struct catalog_lease *l = CONTAINER_OF(it, struct catalog_lease, link);

        if (l->grant == NULL || l->node != node || l->grant->stamp.epoch < epoch)
            lease_close(l);
    }
    grants_end_guarantees(kv, node, epoch);
    gateway_recall_head(kv);
    if (fast_has_workers(kv->store)) /* workers rely on their last state for this long */
        TRY_RETURN(env_pause_us(kv->env, SPAN_EXPIRY, kv->options.grace_us));
    TRY_RETURN(await_commits(kv));
    return await_previous_incarnation(kv, lease_us);
}

/* ---- start and end ---- */

size_t leases_with_participants(const struct kv *kv)
{
    size_t count = 0;

    if (kv->leases == NULL)
        return 0;
    LIST_FOR_EACH (it, &kv->leases->all)
        count += CONTAINER_OF(it, struct catalog_lease, link)->owner.participants != NULL;
    return count;
}

void leases_start(struct kv *kv)
{
    kv->leases = heap_must_alloc(env_heap(kv->env), 1, sizeof *kv->leases);
    kv->leases->started_us = env_mono_us(kv->env);
    list_init(&kv->leases->all);
    env_cond_init(&kv->leases->changed);
}

void leases_stop(struct kv *kv)
{
    struct catalog_leases *s = kv->leases;

    if (s == NULL)
        return;
    fiber_stop(s->registrar);
    LIST_FOR_EACH (it, &s->all)
        lease_close(CONTAINER_OF(it, struct catalog_lease, link));
    while (!list_empty(&s->all))
        env_wait_uncancelled(kv->env, &s->changed);
}

void leases_free(struct kv *kv)
{
    if (kv->leases == NULL)
        return;
    env_cond_deinit(&kv->leases->changed);
    heap_free(kv->leases);
}
