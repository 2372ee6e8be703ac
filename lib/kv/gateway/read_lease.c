/* Read leases at the follower. A read lease covers one index in one range. Reads acquire and renew
 * it, so an unused lease costs nothing. A lease that saves too few messages is dropped, with a
 * backoff if it has delayed writers. A long read lease (global.h) has its own slot, and the renewer
 * fiber renews it until it has been idle for LONG_IDLE_US. */
#include "base/assert.h"
#include "env/store_thread.h"
#include "env/request.h"
#include "kv/catalog_lease.h"
#include "kv/gateway/gateway.h"
#include "kv/knobs.h"
#include "kv/util/hash.h"
#include "kv/read_lease.h"
#include "kv/to_fast_path.h"
#include "range/keys.h"

enum {
    MS = 1000,
    SLOTS = 128,
    BLOCKS_MAX = 256, /* blocked keys per lease; with more, its whole span is blocked */
    DEMAND_MIN = 16,  /* reads within DEMAND_US */
    DEMAND_US = 25 * MS,
    ROWS_PER_READ = 64, /* scan rows that cost as much to send as one call */
    CALL_US = 400 * MS,
    REVIEW_US = 200 * MS,
    BACKOFF_US = 1000 * MS,
    BACKOFF_DOUBLINGS_MAX = 5,
    LONG_SLOTS_MAX = 1024,
    LONG_IDLE_US = 600 * 1000 * MS,
    RENEWER_GRACE_PERIODS = 3, /* between two checks of the long leases */
};

struct blocked_key {
    struct list link;
    uint64_t    serial, hash;
    slice       key; /* stored after the struct */
};

/* A replica that has applied `index` has the writes of all latches below `serial`. */
struct catch_up_point {
    uint64_t serial, index;
};

struct read_lease {
    uint64_t       id;
    struct slot   *slot;
    uint64_t       long_us; /* the duration last requested; 0: not a long lease */
    struct kv_span span;    /* stored after the struct */
    uint64_t       grantor, range_id;
    uint64_t       version; /* of the local replica */
    uint64_t       term;    /* of the range lease; 0: no response yet */
    uint64_t       asked_us, until_us;
    bool           is_asking;
    bool           is_published; /* workers may have its terms */
    hlc_ts         limit;        /* the highest timestamp that it may read at */
    hlc_ts         certain_from;
    uint64_t       has_below;   /* the replica has the writes of all latches below this serial */
    uint64_t       needs_below; /* no key is read until has_below reaches this */
    struct catch_up_point next; /* serial 0: none */
    struct list           blocks;
    size_t                block_count;
    uint64_t              review_us, reads, calls; /* since the last review */
    bool                  is_invalidated;          /* since then */
};

/* Spans that share a slot evict each other's demand. */
struct slot {
    uint64_t           name, since_us, backoff_until_us;
    unsigned           demand, failures;
    struct read_lease *lease; /* NULL: none */
    /* Of a long lease. */
    slice              key; /* its start, stored after the struct; empty: an ordinary slot */
    uint64_t           used_us;
};

struct follower_state {
    struct slot     slots[SLOTS];
    struct umap     long_slots; /* by name */
    struct umap     leases;     /* by id */
    struct fiber   *renewer;    /* NULL: there has been no long lease */
    struct env_cond answered;   /* a renewal has ended */
};

/* ---- publishing a lease to workers ---- */

static struct fast_terms terms_of(const struct kv *kv, const struct read_lease *b)
{
    struct fast_terms t = {.id = b->id,
                           .span = b->span,
                           .until_us = b->until_us,
                           .renew_us = b->asked_us + kv->options.grace_us / 2,
                           .grantor = b->grantor,
                           .version = b->version,
                           .limit = b->limit,
                           .certain_from = b->certain_from};

    LIST_FOR_EACH (it, &b->blocks) {
        uint64_t hash = CONTAINER_OF(it, struct blocked_key, link)->hash;

        t.blocked[fast_block_word(hash)] |= fast_block_bit(hash);
    }
    return t;
}

static void withdraw(struct kv *kv, struct read_lease *b)
{
    if (b->is_published)
        fast_withdraw(kv->store, WORKER_LEASE_READ, b->span.start, b->id);
    b->is_published = false;
}

/* Call after each change of the lease. */
static void update_workers(struct kv *kv, struct read_lease *b)
{
    struct fast_terms t;

    if (b->has_below < b->needs_below)
        withdraw(kv, b);
    if (!b->is_published)
        return;
    t = terms_of(kv, b);
    fast_publish(kv->store, WORKER_LEASE_READ, &t);
}

/* ---- blocked keys ---- */

static void drop_blocks(struct read_lease *b, uint64_t below)
{
    LIST_FOR_EACH (it, &b->blocks) {
        struct blocked_key *k = CONTAINER_OF(it, struct blocked_key, link);

        if (k->serial >= below)
            continue;
        list_remove(it);
        b->block_count--;
        heap_free(k);
    }
}

static void add_blocks(struct kv *kv, struct read_lease *b,
                       const Linera__ReadLease__Invalidation *m)
{
    if (m->n_keys == 0 || b->block_count + m->n_keys > BLOCKS_MAX) {
        b->needs_below = MAX(b->needs_below, m->serial + 1);
        return;
    }
    for (size_t i = 0; i < m->n_keys; i++) {
        struct blocked_key *k = heap_must_alloc(env_heap(kv->env), 1, sizeof *k + m->keys[i].len);

        k->serial = m->serial;
        k->hash = key_hash(pb_slice(m->keys[i]));
        k->key = kv_span_copy_to((char *)(k + 1), pb_slice(m->keys[i]), SLICE_EMPTY).start;
        list_push_back(&b->blocks, &k->link);
        b->block_count++;
    }
}

/* `last` is the key itself for a single key, else the end of the span. */
static bool is_blocked(const struct read_lease *b, slice first, slice last)
{
    LIST_FOR_EACH (it, &b->blocks) {
        slice key = CONTAINER_OF(it, struct blocked_key, link)->key;

        if (slice_cmp(key, first) >= 0 && slice_cmp(key, last) <= 0)
            return true;
    }
    return b->has_below < b->needs_below;
}

static void note_catch_up(struct kv *kv, struct read_lease *b, const struct range_replica *copy)
{
    if (b->next.serial == 0 || (copy->applied < b->next.index &&
                                !read_lease_has_bug(&kv->options, READ_LEASE_BUG_NOT_APPLIED)))
        return;
    b->has_below = MAX(b->has_below, b->next.serial);
    b->next = (struct catch_up_point){0};
    drop_blocks(b, b->has_below);
    update_workers(kv, b);
}

/* ---- lifecycle ---- */

static struct read_lease *lease_by_id(const struct kv *kv, uint64_t id)
{
    return kv->follower != NULL ? umap_get(&kv->follower->leases, id) : NULL;
}

static void lease_free(struct kv *kv, struct slot *s)
{
    if (s->lease == NULL)
        return;
    drop_blocks(s->lease, UINT64_MAX);
    umap_remove(&kv->follower->leases, s->lease->id);
    heap_free(s->lease);
    s->lease = NULL;
}

/* The grantor is not notified: its side expires. */
static void give_up(struct kv *kv, struct slot *s)
{
    if (s->lease != NULL)
        withdraw(kv, s->lease);
    lease_free(kv, s);
}

static void follower_open(struct kv *kv)
{
    if (kv->follower != NULL)
        return;
    kv->follower = heap_must_alloc(env_heap(kv->env), 1, sizeof *kv->follower);
    umap_init(&kv->follower->long_slots, env_heap(kv->env));
    umap_init(&kv->follower->leases, env_heap(kv->env));
    env_cond_init(&kv->follower->answered);
}

static void long_slot_free(struct kv *kv, struct slot *s)
{
    give_up(kv, s);
    heap_free(umap_remove(&kv->follower->long_slots, s->name));
}

void follower_stop(struct kv *kv)
{
    if (kv->follower != NULL && kv->follower->renewer != NULL)
        fiber_join(kv->follower->renewer);
}

void follower_free(struct kv *kv)
{
    uint64_t name;
    void    *slot;

    if (kv->follower == NULL)
        return;
    for (size_t i = 0; i < SLOTS; i++)
        lease_free(kv, &kv->follower->slots[i]); /* the store is closed */
    for (size_t at = 0; umap_next(&kv->follower->long_slots, &at, &name, &slot);)
        long_slot_free(kv, slot);
    umap_deinit(&kv->follower->long_slots);
    umap_deinit(&kv->follower->leases);
    env_cond_deinit(&kv->follower->answered);
    heap_free(kv->follower);
}

static uint64_t long_lease_us(const struct kv *kv)
{
    return MIN(lease_wanted_us(&kv->options), long_read_lease_max_us(&kv->options));
}

static void take_answer(struct kv *kv, struct read_lease *b, const Linera__ReadLease__Answer *m)
{
    /* Serials and Raft indexes of another range lease are meaningless here. */
    if (m->range_id != b->range_id || (b->term != 0 && m->term != b->term)) {
        give_up(kv, b->slot);
        return;
    }
    b->term = m->term;
    b->until_us = b->asked_us + on_any_clock(b->long_us != 0 ? b->long_us : kv->options.grace_us);
    b->limit = m->ts;
    b->certain_from = m->certain_from;
    if (!read_lease_has_bug(&kv->options, READ_LEASE_BUG_UNSETTLED))
        b->needs_below = MAX(b->needs_below, m->since);
    /* Keep a pending target: a replica that always lags a little would never reach the newest
     * one. */
    if (b->next.serial == 0 && m->oldest > b->has_below)
        b->next = (struct catch_up_point){m->oldest, m->applied};
    update_workers(kv, b);
}

struct renewal {
    struct kv *kv;
    uint64_t   id;
};

static void MAY_YIELD renew(struct kv *kv, struct read_lease *b)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(kv->env), NULL);
    Linera__ReadLease__Request  q = LINERA__READ_LEASE__REQUEST__INIT;
    Linera__ReadLease__Acquire  m = LINERA__READ_LEASE__ACQUIRE__INIT;
    ProtobufCMessage           *answer = NULL;

    m.start = pb_bytes(arena_copy(a, b->span.start));
    m.end = pb_bytes(arena_copy(a, b->span.end));
    if (b->long_us != 0)
        m.long_us = b->long_us = long_lease_us(kv);
    q.id = b->id;
    q.acquire = &m;
    b->asked_us = env_mono_us(kv->env);
    b->calls++;
    metric_add(&kv->follower_metrics.renewals, 1);
    st_clear(rpc_call(kv->options.rpc, b->grantor, RPC_LOAN, &q.base, b->asked_us + CALL_US, a,
                      &linera__read_lease__answer__descriptor, &answer));
    if ((b = lease_by_id(kv, q.id)) == NULL)
        return;
    b->is_asking = false;
    if (answer != NULL && ((const Linera__ReadLease__Answer *)answer)->ts != 0)
        take_answer(kv, b, (const Linera__ReadLease__Answer *)answer);
}

static void renewal_main(struct env *env, void *arg)
{
    struct renewal     r = *(struct renewal *)arg;
    struct read_lease *b = lease_by_id(r.kv, r.id);

    heap_free(arg);
    if (b != NULL)
        renew(r.kv, b);
    env_broadcast(env, &r.kv->follower->answered);
    DCHECK(read_lease_check(r.kv));
    background_end(&r.kv->background);
}

/* Only a renewal unblocks a key. */
static uint64_t renewal_interval_us(const struct kv *kv, const struct read_lease *b)
{
    if (b->long_us == 0)
        return kv->options.grace_us / 2;
    if (b->term != 0 && b->next.serial == 0 &&
        (b->block_count > 0 || b->has_below < b->needs_below))
        return kv->options.grace_us;
    return b->long_us / 4;
}

static void renew_if_due(struct kv *kv, struct read_lease *b, uint64_t now_us)
{
    struct renewal *r;

    if (b->is_asking || (b->asked_us != 0 && now_us - b->asked_us < renewal_interval_us(kv, b)))
        return;
    r = heap_must_alloc(env_heap(kv->env), 1, sizeof *r);
    *r = (struct renewal){kv, b->id};
    b->is_asking = background_start(&kv->background, "kv read lease", renewal_main, r);
    if (!b->is_asking)
        heap_free(r);
}

static void begin_lease(struct kv *kv, struct slot *s, slice index,
                        const struct range_replica *copy, uint64_t now_us)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(kv->env), NULL);
    slice                       start = slice_cmp(index, copy->start) < 0 ? copy->start : index;
    slice                       end = key_prefix_end(a, index);
    struct read_lease          *b;

    if (span_ends_before(copy->end, end))
        end = copy->end;
    b = s->lease = heap_must_alloc(env_heap(kv->env), 1, sizeof *b + start.size + end.size);
    b->id = env_rand64(kv->env);
    b->slot = s;
    b->long_us = s->key.size > 0 ? long_lease_us(kv) : 0;
    umap_put(&kv->follower->leases, b->id, b);
    b->span = kv_span_copy_to((char *)(b + 1), start, end);
    b->grantor = copy->leader_node;
    b->range_id = copy->range_id;
    b->version = copy->version;
    b->review_us = now_us + REVIEW_US;
    list_init(&b->blocks);
}

/* ---- choosing the spans to lease ---- */

static void review(struct kv *kv, struct slot *s, uint64_t now_us)
{
    struct read_lease *b = s->lease;
    bool               pays = b->reads > b->calls || kv->options.eager_read_leases;

    if (now_us < b->review_us)
        return;
    /* A lease that has delayed no writer may begin again as soon as there is demand. */
    if (now_us - b->asked_us > REVIEW_US || (!pays && !b->is_invalidated)) {
        give_up(kv, s);
    } else if (pays) {
        s->failures = 0;
        b->reads = b->calls = 0;
        b->is_invalidated = false;
        b->review_us = now_us + REVIEW_US;
    } else {
        s->backoff_until_us = now_us + ((uint64_t)BACKOFF_US << s->failures);
        s->failures = MIN(s->failures + 1, (unsigned)BACKOFF_DOUBLINGS_MAX);
        give_up(kv, s);
    }
}

static bool is_in_demand(const struct kv *kv, struct slot *s, uint64_t name, size_t reads,
                         uint64_t now_us)
{
    if (now_us < s->backoff_until_us)
        return false;
    if (s->name != name)
        *s = (struct slot){.name = name};
    if (now_us - s->since_us > DEMAND_US) {
        s->since_us = now_us;
        s->demand = 0;
    }
    s->demand += (unsigned)MIN(reads, (size_t)DEMAND_MIN);
    return s->demand >= DEMAND_MIN || kv->options.eager_read_leases;
}

static bool has_grantor(const struct kv *kv, const struct range_replica *copy)
{
    return copy->leader_node != 0 && copy->leader_node != kv->options.node_id;
}

static uint64_t name_of(slice key, const struct range_replica *copy)
{
    return key_hash(key_max(key_group(key), copy->start)) + copy->range_id;
}

static bool is_outdated(const struct read_lease *b, const struct range_replica *copy)
{
    return b != NULL && (b->version != copy->version || b->grantor != copy->leader_node);
}

/* The read lease for the key, which may not be usable yet; NULL: there is none. If `reads` is 0, no
 * new lease begins. */
static struct read_lease *lease_for(struct kv *kv, slice key, size_t reads, uint64_t now_us)
{
    struct range_replica copy;
    struct slot         *s;
    uint64_t             name;

    if (key.size == 0 || key.data[0] != KEY_SPACE_TABLE || kv->switches.no_read_leases ||
        !local_copy(kv->store, key, &copy) || !has_grantor(kv, &copy) ||
        rpc_distance_us(kv->options.rpc, copy.leader_node) > 0)
        return NULL;
    follower_open(kv);
    name = name_of(key, &copy);
    s = &kv->follower->slots[name % SLOTS];
    if (s->lease != NULL)
        review(kv, s, now_us);
    if (s->lease != NULL && s->name != name)
        return NULL;
    if (is_outdated(s->lease, &copy))
        give_up(kv, s);
    if (s->lease == NULL && reads > 0 && is_in_demand(kv, s, name, reads, now_us))
        begin_lease(kv, s, key_group(key), &copy, now_us);
    if (s->lease == NULL)
        return NULL;
    note_catch_up(kv, s->lease, &copy);
    renew_if_due(kv, s->lease, now_us);
    return s->lease;
}

uint64_t read_lease_backoff_us(struct kv *kv, slice key)
{
    struct range_replica copy;

    if (!local_copy(kv->store, key, &copy))
        return UINT64_MAX;
    return kv->follower != NULL ? kv->follower->slots[name_of(key, &copy) % SLOTS].backoff_until_us
                                : 0;
}

/* ---- long read leases ---- */

/* A read lease stays valid while its range has no leader. */
static void maintain_long_lease(struct kv *kv, struct slot *s, const struct range_replica *copy,
                                uint64_t now_us)
{
    if (s->lease != NULL && (copy->leader_node != 0 || s->lease->version != copy->version) &&
        is_outdated(s->lease, copy))
        give_up(kv, s);
    if (s->lease == NULL && has_grantor(kv, copy))
        begin_lease(kv, s, key_group(s->key), copy, now_us);
    if (s->lease == NULL)
        return;
    note_catch_up(kv, s->lease, copy);
    renew_if_due(kv, s->lease, now_us);
}

static void maintain_long_leases(struct kv *kv)
{
    uint64_t now_us = env_mono_us(kv->env), name;
    void    *value;

    for (size_t at = 0; umap_next(&kv->follower->long_slots, &at, &name, &value);) {
        struct slot         *s = value;
        struct range_replica copy;

        if (now_us - s->used_us < LONG_IDLE_US && !kv->switches.no_read_leases &&
            local_copy(kv->store, s->key, &copy) && name_of(s->key, &copy) == name)
            maintain_long_lease(kv, s, &copy, now_us);
        else
            long_slot_free(kv, s);
    }
}

static void renewer_main(struct env *env, void *arg)
{
    struct kv *kv = arg;

    (void)env;
    while (!kv->background.is_stopping) {
        maintain_long_leases(kv);
        background_pause(&kv->background, umap_count(&kv->follower->long_slots) > 0
                                              ? RENEWER_GRACE_PERIODS * kv->options.grace_us
                                              : REVIEW_US);
    }
}

/* NULL: there are too many. */
static struct slot *long_slot_new(struct kv *kv, slice key, const struct range_replica *copy)
{
    struct follower_state *all = kv->follower;
    struct slot           *s;

    if (all->renewer == NULL && !kv->background.is_stopping)
        st_clear(env_spawn_service(kv->env, "kv lease renewer", renewer_main, kv, &all->renewer));
    if (umap_count(&all->long_slots) >= LONG_SLOTS_MAX)
        return NULL;
    key = slice_cmp(key_group(key), copy->start) < 0 ? copy->start : key_group(key);
    s = heap_must_alloc(env_heap(kv->env), 1, sizeof *s + key.size);
    s->name = name_of(key, copy);
    s->key = kv_span_copy_to((char *)(s + 1), key, SLICE_EMPTY).start;
    umap_put(&all->long_slots, s->name, s);
    return s;
}

size_t follower_long_renewals(const struct kv *kv)
{
    size_t   count = 0;
    uint64_t id;
    void    *value;

    for (size_t at = 0;
         kv->follower != NULL && umap_next(&kv->follower->leases, &at, &id, &value);) {
        const struct read_lease *b = value;

        count += b->long_us != 0 && b->is_asking;
    }
    return count;
}

STORE_THREAD_CALL_SYNC_VOID(kv_forget_global, (struct kv *, kv), (uint64_t, storage_id));

void kv_forget_global(struct kv *kv, uint64_t storage_id)
{
    uint64_t name;
    void    *slot;

    if (on_worker()) {
        kv_forget_global_on_store_thread(kv, storage_id);
        return;
    }
    for (size_t at = 0;
         kv->follower != NULL && umap_next(&kv->follower->long_slots, &at, &name, &slot);) {
        if (global_set_has_key((struct global_set){&storage_id, 1}, ((struct slot *)slot)->key))
            long_slot_free(kv, slot);
    }
}

/* As lease_for(), for a key of an index. */
static struct read_lease *long_lease_for(struct kv *kv, slice key, uint64_t now_us)
{
    struct range_replica copy;
    struct slot         *s;

    if (kv->switches.no_read_leases || !kv_has_catalog_leases(kv) ||
        !local_copy(kv->store, key, &copy))
        return NULL;
    follower_open(kv);
    s = umap_get(&kv->follower->long_slots, name_of(key, &copy));
    if (s == NULL && (s = long_slot_new(kv, key, &copy)) == NULL)
        return NULL;
    s->used_us = now_us;
    maintain_long_lease(kv, s, &copy, now_us);
    return s->lease;
}

/* ---- reading ---- */

/* A read under a read lease. The lease may end during the read. */
struct reading {
    struct follower_read request;
    uint64_t             id;
    bool                 is_observed; /* uncertainty is the same as at the leaseholder */
};

/* 0: the snapshot has not observed the clock of the lease's grantor. */
static hlc_ts observed_at(const struct kv_txn *t, const struct read_lease *b)
{
    const struct kv_participant *c = participant_get(t, b->grantor);

    return c != NULL && c->snapshot == t->snapshot ? c->observed : 0;
}

/* A snapshot's uncertainty ends at the leaseholder's clock as the snapshot first observed it. A
 * long transaction must observe it early, or later writes would advance its timestamp
 * repeatedly. */
static bool bound_uncertainty(struct kv_txn *t, const struct read_lease *b, struct reading *r)
{
    hlc_ts observed = observed_at(t, b);

    r->is_observed = observed != 0 || r->request.read.limit == r->request.read.ts;
    r->request.read.observed =
        observed != 0 ? MAX(observed, b->certain_from) : r->request.read.limit;
    if (!r->is_observed && t->unobserved_reads == 0)
        return false;
    t->unobserved_reads -= !r->is_observed;
    return true;
}

static bool is_usable(const struct read_lease *b, const struct reading *r, uint64_t now_us)
{
    return now_us < b->until_us && r->request.read.ts <= b->limit && b->has_below >= b->needs_below;
}

static bool has_key(const struct read_lease *b, slice key)
{
    return slice_cmp(key, b->span.start) >= 0 && slice_cmp(key, b->span.end) < 0;
}

/* The caller must record the read before it yields. */
static void read_under(struct read_lease *b, struct reading *r)
{
    b->reads++;
    r->id = b->id;
    r->request.span = b->span;
    r->request.version = b->version;
}

/* `last` is as in is_blocked(). */
static bool begin_reading(struct kv *kv, struct kv_txn *t, slice first, slice last,
                          struct reading *r)
{
    uint64_t           now_us = env_mono_us(kv->env);
    /* Bulk writes to storage that no other transaction can read take no latch, and send no
     * invalidation. */
    struct read_lease *b = r->request.read.untracked ? NULL : lease_for(kv, first, 1, now_us);

    if (b == NULL || !has_key(b, first) || last.size == 0 || slice_cmp(last, b->span.end) > 0 ||
        !bound_uncertainty(t, b, r))
        return false;
    if (!is_usable(b, r, now_us)) {
        t->leasable_reads++;
        return false;
    }
    if (is_blocked(b, first, last))
        return false;
    read_under(b, r);
    return true;
}

/* The same for a read of global storage that begins at `key`. It keeps its whole uncertainty
 * interval: global rows seldom change, and observing the leaseholder's clock costs a round trip. */
static bool begin_global_reading(struct kv *kv, slice key, slice first, slice last,
                                 struct reading *r)
{
    uint64_t           now_us = env_mono_us(kv->env);
    struct kv_read    *read = &r->request.read;
    struct read_lease *b = read->untracked || read->as_of ? NULL : long_lease_for(kv, key, now_us);

    if (b == NULL || !has_key(b, key) || !is_usable(b, r, now_us) || is_blocked(b, first, last))
        return false;
    read->observed = read->limit;
    r->is_observed = r->request.is_long = true;
    read_under(b, r);
    return true;
}

/* Returns whether the result is valid. */
static bool end_reading(struct kv *kv, const struct reading *r, bool needs_observation)
{
    bool counts = r->is_observed || !needs_observation;

    metric_add(&kv->follower_metrics.reads, counts);
    return counts;
}

bool gateway_global_get(struct kv *kv, const struct kv_read *read, slice key, struct arena *a,
                        struct engine_value *out)
{
    struct reading r = {.request.read = *read};

    return begin_global_reading(kv, key, key, key, &r) &&
           local_follower_get(kv->store, &r.request, key, key_hash(key), a, out) &&
           end_reading(kv, &r, false);
}

/* A reverse scan is left to the leaseholder if a very small range lies just below its end. */
bool gateway_global_scan(struct kv *kv, const struct kv_read *read, struct kv_scan *scan)
{
    struct reading r = {.request.read = *read};
    slice          key;

    if (scan->end.size == 0 || scan->changed_after != 0)
        return false;
    key = scan->reverse ? key_below(scan->arena, scan->end) : scan->start;
    if (slice_cmp(key, scan->start) < 0)
        key = scan->start;
    return slice_eq(key_group(key), key_group(scan->start)) &&
           begin_global_reading(kv, key, scan->start, scan->end, &r) &&
           !(scan->reverse && span_ends_before(r.request.span.end, scan->end)) &&
           local_follower_scan(kv->store, &r.request, scan) && end_reading(kv, &r, false);
}

/* A read that the long lease cannot serve at the moment is no reason to forward its transaction. */
static bool note_global(struct kv_txn *t, bool is_served)
{
    t->leasable_reads += !is_served;
    return is_served;
}

/* Workers read a replica themselves, but only the store thread reads the row cache. */
static bool has_workers(const struct kv *kv)
{
    return kv->workers[1] != NULL;
}

/* For a read that the row cache has served after the replica could not. */
static bool note_cached(struct kv_txn *t, uint64_t leasable_reads)
{
    t->leasable_reads = leasable_reads;
    return true;
}

bool read_lease_get(struct kv *kv, struct kv_txn *t, const struct kv_read *read, slice key,
                    uint64_t hash, struct arena *a, struct engine_value *out)
{
    struct reading r = {.request.read = *read};
    uint64_t       leasable_reads = t->leasable_reads;
    bool           prefers_replica = has_workers(kv);

    if (global_set_has_key(t->global, key))
        return note_global(t, gateway_global_get(kv, read, key, a, out));
    if (!prefers_replica && row_cache_get(kv, read, key, a, out))
        return true;
    if (begin_reading(kv, t, key, key, &r) &&
        local_follower_get(kv->store, &r.request, key, hash, a, out) &&
        end_reading(kv, &r, out->found && out->ts > read->ts))
        return true;
    return prefers_replica && row_cache_get(kv, read, key, a, out) &&
           note_cached(t, leasable_reads);
}

/* A large batch is demand enough for a lease. It waits for the renewal, which takes the same round
 * trip as the batch would, but carries no rows. False: the leaseholder must serve it anyway,
 * because the scan will probably continue and has no observed timestamp. */
static bool MAY_YIELD await_lease(struct kv *kv, const struct kv_txn *t, const struct reading *r,
                                  slice key)
{
    uint64_t           now_us = env_mono_us(kv->env), id;
    struct read_lease *b = lease_for(kv, key, DEMAND_MIN, now_us);
    uint64_t           until_us = now_us + kv->options.grace_us;
    status             st = STATUS_OK;

    if (b == NULL || (observed_at(t, b) == 0 && r->request.read.limit != r->request.read.ts))
        return false;
    if (is_usable(b, r, now_us))
        return true;
    for (id = b->id; st_ok(st) && b != NULL && b->is_asking; b = lease_by_id(kv, id))
        st = env_wait(kv->env, &kv->follower->answered, until_us);
    st_clear(st);
    return true;
}

static bool MAY_YIELD scan_replica(struct kv *kv, struct kv_txn *t, const struct kv_read *read,
                                   struct kv_scan *scan)
{
    struct reading     r = {.request.read = *read};
    struct read_lease *b;

    if (!read->untracked && !read->as_of &&
        KNOB_REACHED(scan_rows_wanted(scan), WORKER_SNAPSHOT_ROWS_MIN) &&
        !await_lease(kv, t, &r, scan->start))
        return false;
    if (!begin_reading(kv, t, scan->start, scan->end, &r) ||
        !local_follower_scan(kv->store, &r.request, scan))
        return false;
    /* A scan that continues needs the observed timestamp now. Later it would have to advance, and
     * fail. */
    if (!end_reading(kv, &r, scan->ended != KV_SCAN_DONE))
        return false;
    if ((b = lease_by_id(kv, r.id)) != NULL)
        b->reads += (scan->ended == KV_SCAN_LIMIT ? scan_rows_wanted(scan) : scan->row_count) /
                    ROWS_PER_READ;
    return true;
}

/* A replica serves a large scan in column blocks. */
bool read_lease_scan(struct kv *kv, struct kv_txn *t, const struct kv_read *read,
                     struct kv_scan *scan)
{
    uint64_t leasable_reads = t->leasable_reads;
    bool     prefers_replica = has_workers(kv) || scan->block_rows_max > 0;

    if (global_set_has_key(t->global, scan->start))
        return note_global(t, gateway_global_scan(kv, read, scan));
    if ((!prefers_replica && row_cache_scan(kv, read, scan)) || scan_replica(kv, t, read, scan))
        return true;
    return prefers_replica && row_cache_scan(kv, read, scan) && note_cached(t, leasable_reads);
}

bool gateway_read_lease_terms(struct kv *kv, slice key, struct fast_terms *out)
{
    struct read_lease *b =
        kv->follower != NULL ? lease_for(kv, key, 0, env_mono_us(kv->env)) : NULL;

    if (b == NULL || b->limit == 0 || b->has_below < b->needs_below || !has_key(b, key))
        return false;
    b->is_published = true;
    *out = terms_of(kv, b);
    return true;
}

void gateway_note_follower_read(struct kv *kv, uint64_t id, size_t rows)
{
    struct read_lease *b = lease_by_id(kv, id);

    if (b != NULL)
        b->reads += 1 + rows / ROWS_PER_READ;
}

/* ---- invalidations ---- */

void gateway_invalidate(struct kv *kv, uint64_t lease_id, const Linera__ReadLease__Invalidation *m)
{
    struct read_lease *b = lease_by_id(kv, lease_id);

    if (b == NULL || read_lease_has_bug(&kv->options, READ_LEASE_BUG_NO_BLOCK))
        return;
    b->calls++;
    b->is_invalidated = true;
    add_blocks(kv, b, m);
    update_workers(kv, b);
    DCHECK(read_lease_check(kv));
}

/* ---- the invariants of kv/read_lease.h ---- */

static void check_lease(const struct kv *kv, const struct read_lease *b)
{
    size_t blocks = 0;

    LIST_FOR_EACH (it, &b->blocks)
        blocks++;
    /* Invariant 1: no blocked key is lost, and only a response of the grantor unblocks one or
     * allows a read. */
    ASSERT(blocks == b->block_count && blocks <= BLOCKS_MAX);
    ASSERT(b->limit != 0 || (b->until_us == 0 && b->has_below == 0 && b->next.serial == 0));
    ASSERT(b->next.serial == 0 || b->next.serial > b->has_below);
    /* Invariant 2: the lease expires here before it does at the grantor. */
    ASSERT(b->until_us <= b->asked_us + on_any_clock(b->long_us != 0
                                                         ? long_read_lease_max_us(&kv->options)
                                                         : kv->options.grace_us));
}

void read_lease_check(const struct kv *kv)
{
    uint64_t id;
    void    *value;

    for (size_t at = 0;
         kv->follower != NULL && umap_next(&kv->follower->leases, &at, &id, &value);) {
        const struct read_lease *b = value;

        ASSERT(b->id == id && b->slot->lease == b); /* invariant 1: invalidations find it */
        check_lease(kv, b);
    }
    local_check_read_leases(kv->store);
}
