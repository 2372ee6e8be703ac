/* A claim is the gateway's record of a lock that is not in the local lock table: key, strength,
 * stage, and the stamp of the lease that has the lock. To *reclaim* is to present claims to a
 * store, which gives each a new stamp or refuses it. A claim covers one key or a span. The keys of
 * a span claim never change: splitting it drops it and adds two new claims.
 *
 * The transaction's own fiber and the fibers that handle announcements may reclaim concurrently. So
 * a result applies only to a claim that still has the stamp with which it was sent. */
#include "base/assert.h"
#include "kv/forwarding.h"
#include "kv/gateway/claims.h"
#include "range/keys.h"

enum {
    RECLAIM_US = 500 * 1000,
    BATCH_CLAIMS = 512, /* in one message */
    BATCH_LOOKS = 8192, /* claims examined between two yields */
    RECENT = 8,         /* latest claims that are searched for a duplicate */
    FEW = 64,
    GAP_LEASES_MAX = 4, /* that a claim may have missed */
};

struct claim {
    struct claim_group *group; /* NULL: it was undone, or the lock is in the local table */
    size_t              key_at;
    uint32_t            key_size;
    uint32_t            end_size; /* of a span, stored after the key; 0: a row lock */
    uint32_t            stage;
    uint32_t            added_stage; /* of the transaction; never decreases along the array */
    enum lock_strength  strength;
};

static slice key_of(const struct claims *c, const struct claim *m)
{
    return slice_make(c->keys.data + m->key_at, m->key_size);
}

static slice end_of(const struct claims *c, const struct claim *m)
{
    return slice_make(c->keys.data + m->key_at + m->key_size, m->end_size);
}

static bool has_stamp(const struct claim_group *s, const struct stamp *stamp)
{
    return s != NULL && memcmp(&s->grant->stamp, stamp, sizeof *stamp) == 0;
}

/* ---- the claim list ---- */

/* Count one more claim with that stamp, which begins at `key`. */
static struct claim_group *group_join(struct kv *kv, struct claims *c, const struct stamp *stamp,
                                      slice key)
{
    struct claim_group *s;

    LIST_FOR_EACH (it, &c->groups) {
        s = CONTAINER_OF(it, struct claim_group, link);
        if (has_stamp(s, stamp)) {
            s->count++;
            s->has_system_lock |= is_system_lock(key);
            return s;
        }
    }
    s = heap_must_alloc(env_heap(kv->env), 1, sizeof *s);
    s->grant = grant_acquire(kv, stamp);
    s->count = 1;
    s->has_system_lock = is_system_lock(key);
    list_push_front(&c->groups, &s->link);
    return s;
}

static void group_free(struct kv *kv, struct claim_group *s)
{
    list_remove(&s->link);
    grant_release(kv, s->grant);
    heap_free(s);
}

static void claim_move(struct kv *kv, struct claim *m, struct claim_group *to)
{
    if (m->group != NULL && --m->group->count == 0)
        group_free(kv, m->group);
    m->group = to;
}

static struct claims *claims_of(struct kv *kv, struct kv_txn *t)
{
    DASSERT(!t->has_ended); /* the lock would never be released */
    if (t->claims == NULL) {
        t->claims = heap_must_alloc(env_heap(kv->env), 1, sizeof *t->claims);
        t->claims->txn = t;
        list_init(&t->claims->groups);
        buf_init(&t->claims->keys, env_heap(kv->env));
        list_push_back(&kv->claimants, &t->claims->link);
    }
    return t->claims;
}

/* The keys of `lock` must not point into `c`. A row lock has an empty end. */
static struct grant *append(struct kv *kv, struct claims *c, const struct stamp *stamp,
                            const struct span_lock *lock)
{
    struct claim_group *s = group_join(kv, c, stamp, lock->start);

    HEAP_GROW(env_heap(kv->env), c->all, c->count, c->capacity);
    c->all[c->count++] = (struct claim){.group = s,
                                        .key_at = c->keys.size,
                                        .key_size = (uint32_t)lock->start.size,
                                        .end_size = (uint32_t)lock->end.size,
                                        .stage = lock->stage,
                                        .added_stage = c->txn->owner.stage,
                                        .strength = lock->strength};
    buf_append_slice(&c->keys, lock->start);
    buf_append_slice(&c->keys, lock->end);
    return s->grant;
}

struct grant *claim_add(struct kv *kv, struct kv_txn *t, const struct stamp *stamp, slice key,
                        enum lock_strength strength, uint32_t stage)
{
    struct claims *c = claims_of(kv, t);
    /* A bulk load locks in key order, and repeats no lock. */
    bool is_loading = c->count > FEW && slice_cmp(key, key_of(c, &c->all[c->count - 1])) > 0;

    for (size_t i = c->count - MIN(c->count, (size_t)RECENT); i < c->count && !is_loading; i++) {
        const struct claim *m = &c->all[i];

        if (m->strength >= strength && m->stage <= stage && slice_eq(key_of(c, m), key) &&
            has_stamp(m->group, stamp))
            return m->group->grant;
    }
    return append(kv, c, stamp, &(struct span_lock){key, SLICE_EMPTY, strength, stage});
}

struct grant *claim_add_span(struct kv *kv, struct kv_txn *t, const struct stamp *stamp,
                             slice start, slice end)
{
    return append(kv, claims_of(kv, t), stamp,
                  &(struct span_lock){start, end, LOCK_UPDATE, t->owner.stage});
}

/* Replace a span claim by two that meet at `key`, appended to the list. Returns the first. */
static struct claim *cut_claim(struct kv *kv, struct claims *c, size_t position, slice key)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(kv->env), NULL);
    struct claim                m = c->all[position];
    slice start = arena_copy(a, key_of(c, &m)), end = arena_copy(a, end_of(c, &m));

    (void)append(kv, c, &m.group->grant->stamp,
                 &(struct span_lock){start, key, m.strength, m.stage});
    (void)append(kv, c, &m.group->grant->stamp, &(struct span_lock){key, end, m.strength, m.stage});
    claim_move(kv, &c->all[position], NULL);
    return &c->all[c->count - 2];
}

/* Whether the claim is on a span that has keys on both sides of `key`. */
static bool is_across(const struct claims *c, const struct claim *m, slice key)
{
    return slice_cmp(key_of(c, m), key) < 0 && slice_cmp(key, end_of(c, m)) < 0;
}

size_t kv_claims_size(const struct kv_txn *t)
{
    return t->claims != NULL ? t->claims->count * sizeof(struct claim) + t->claims->keys.size
                             : t->dispatch.claims_size;
}

/* Free what is no longer needed, unless another fiber has pinned the list. */
static void tidy(struct claims *c)
{
    if (c->pins > 0)
        return;
    while (c->count > 0 && c->all[c->count - 1].group == NULL)
        c->keys.size = c->all[--c->count].key_at;
    if (c->txn != NULL)
        return;
    buf_deinit(&c->keys);
    heap_free(c->all);
    heap_free(c);
}

void claims_pin(struct claims *c)
{
    c->pins++;
}

void claims_unpin(struct claims *c)
{
    ASSERT(c->pins > 0);
    c->pins--;
    tidy(c);
}

void claims_undo(struct kv *kv, struct kv_txn *t, uint32_t stage)
{
    struct claims *c = t->claims;

    if (c == NULL)
        return;
    for (size_t i = c->count; i > 0 && c->all[i - 1].added_stage >= stage; i--) {
        if (c->all[i - 1].stage >= stage)
            claim_move(kv, &c->all[i - 1], NULL);
    }
    tidy(c);
}

void claims_end(struct kv *kv, struct kv_txn *t)
{
    struct claims *c = t->claims;

    LIST_FOR_EACH (it, &c->groups)
        group_free(kv, CONTAINER_OF(it, struct claim_group, link));
    list_remove(&c->link);
    c->count = 0;
    c->txn = NULL;
    t->claims = NULL;
    tidy(c);
}

void claims_mark_needed(struct claims *c, const struct latched_keys *latched)
{
    LIST_FOR_EACH (it, &c->groups)
        CONTAINER_OF(it, struct claim_group, link)->is_needed = latched == NULL;
    for (size_t i = 0; i < c->count && latched != NULL; i++) {
        const struct claim *m = &c->all[i];

        if (m->group != NULL && !m->group->is_needed)
            m->group->is_needed = m->end_size > 0 || !latched->has(latched->ctx, key_of(c, m));
    }
}

/* ---- condensing ---- */

slice claims_key_from(const struct claims *c, const struct stamp *stamp, slice from)
{
    slice lowest = SLICE_EMPTY;

    for (size_t i = 0; i < c->count; i++) {
        slice key = key_of(c, &c->all[i]);

        if (has_stamp(c->all[i].group, stamp) && slice_cmp(key, from) >= 0 &&
            key_is_below(key, lowest))
            lowest = key;
    }
    return lowest;
}

/* The bounds of the claims that one span lock replaces. */
struct hull {
    const struct claim *first, *last;
    enum lock_strength  strength;
    uint32_t            stage;
};

static bool is_covered(const struct claims *c, const struct claim *m, const struct span_lock *s)
{
    return m->strength <= s->strength && m->stage >= s->stage &&
           slice_cmp(key_of(c, m), s->start) >= 0 && slice_cmp(key_of(c, m), s->end) < 0 &&
           slice_cmp(end_of(c, m), s->end) <= 0;
}

static bool ends_later(const struct claims *c, const struct claim *m, const struct claim *other)
{
    int order = slice_cmp(m->end_size > 0 ? end_of(c, m) : key_of(c, m),
                          other->end_size > 0 ? end_of(c, other) : key_of(c, other));

    return order > 0 || (order == 0 && m->end_size == 0);
}

static void hull_add(const struct claims *c, struct hull *h, const struct claim *m)
{
    if (h->first == NULL)
        *h = (struct hull){m, m, m->strength, m->stage};
    if (slice_cmp(key_of(c, m), key_of(c, h->first)) < 0)
        h->first = m;
    if (ends_later(c, m, h->last))
        h->last = m;
    h->strength = MAX(h->strength, m->strength);
    h->stage = MIN(h->stage, m->stage);
}

/* Remove dropped claims from the array. */
static void compact(struct claims *c)
{
    size_t count = 0, size = 0;

    ASSERT(c->pins == 0);
    for (size_t i = 0; i < c->count; i++) {
        struct claim m = c->all[i];

        if (m.group == NULL)
            continue;
        memmove(c->keys.data + size, c->keys.data + m.key_at, (size_t)m.key_size + m.end_size);
        m.key_at = size;
        size += (size_t)m.key_size + m.end_size;
        c->all[count++] = m;
    }
    c->count = count;
    c->keys.size = size;
}

/* The new claims are no wider than the old ones together. Keys beyond them may have moved to
 * another lease while the store's response was in flight. */
void claims_condense(struct kv *kv, struct claims *c, const struct stamp *stamp,
                     const struct span_lock *spans, size_t count, bool keeps_spans)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(kv->env), NULL);
    struct hull                *hulls = ARENA_ARRAY(a, struct hull, count + 1);
    struct span_lock           *made = ARENA_ARRAY(a, struct span_lock, count + 1);
    bool                       *is_replaced = ARENA_ARRAY(a, bool, c->count + 1);
    size_t                      before = c->count, made_count = 0, at = 0;

    if (c->pins > 0)
        return;
    for (size_t i = 0; i < before; i++) {
        const struct claim *m = &c->all[i];

        /* Start with the span of the previous claim. */
        for (size_t n = 0; n < count && !is_replaced[i] && has_stamp(m->group, stamp); n++) {
            is_replaced[i] = is_covered(c, m, &spans[at]);
            if (is_replaced[i])
                hull_add(c, &hulls[at], m);
            else
                at = (at + 1) % count;
        }
    }
    for (const struct hull *h = hulls; h < hulls + count; h++) {
        if (h->first != NULL)
            made[made_count++] =
                (struct span_lock){arena_copy(a, key_of(c, h->first)),
                                   h->last->end_size > 0 ? arena_copy(a, end_of(c, h->last))
                                                         : key_next(a, key_of(c, h->last)),
                                   h->strength, h->stage};
    }
    for (size_t i = 0; i < made_count && keeps_spans; i++) /* first, so that the grant stays */
        (void)append(kv, c, stamp, &made[i]);
    for (size_t i = 0; i < before; i++) {
        if (is_replaced[i])
            claim_move(kv, &c->all[i], NULL);
    }
    compact(c);
}

/* ---- the end of a local lease ---- */

void gateway_take_lock(struct kv *kv, struct lock_owner *o, const struct span_lock *lock,
                       struct lease_id ended, uint64_t now_us)
{
    struct kv_txn *t = CONTAINER_OF(o, struct kv_txn, owner);
    struct stamp   stamp = {.node = kv->options.node_id, .lease = ended};

    ASSERT(!o->is_remote);
    if (!t->has_ended)
        grant_note(append(kv, claims_of(kv, t), &stamp, lock), now_us, false);
}

/* ---- reclaiming ---- */

struct batch {
    struct kv     *kv;
    struct claims *claims;
    struct arena  *arena;
    Kv__Reclaim    message;
    size_t        *positions; /* of the message's claims in the list */
    uint64_t       node, sent_us;
    bool           is_served; /* the store holds the lease of some claim */
    bool has_conflict; /* a concurrent reclaim has given some claim the stamp of another lease */
    bool is_undecided; /* some claim has become doubted */
    const Kv__Reclaimed *gap; /* the response, if the first claim has a gap */
};

/* How long the store may have been free to release the locks. */
static uint64_t overdue_us(const struct kv *kv, const struct grant *g)
{
    uint64_t now_us = env_mono_us(kv->env), due_us = g->heard_us + on_any_clock(KEEP_US);

    return now_us > due_us ? now_us - due_us : 0;
}

static void batch_init(struct batch *b, struct kv *kv, struct claims *c, uint64_t node,
                       struct arena *a)
{
    size_t capacity = MIN(c->count, (size_t)BATCH_CLAIMS) + 1;

    *b = (struct batch){
        .kv = kv, .claims = c, .arena = a, .message = KV__RECLAIM__INIT, .node = node};
    b->message.claims = ARENA_ARRAY(a, Kv__Claim *, capacity);
    b->positions = ARENA_ARRAY(a, size_t, capacity);
}

static void batch_add(struct batch *b, size_t position)
{
    const struct claim *m = &b->claims->all[position];
    Kv__Claim          *out = ARENA_NEW(b->arena, Kv__Claim);

    kv__claim__init(out);
    out->key = pb_bytes(arena_copy(b->arena, key_of(b->claims, m)));
    if (m->end_size > 0)
        out->end = pb_bytes(arena_copy(b->arena, end_of(b->claims, m)));
    out->strength = m->strength;
    out->stage = m->stage;
    out->stamp = stamp_put(b->arena, &m->group->grant->stamp);
    out->overdue_us = overdue_us(b->kv, m->group->grant);
    b->positions[b->message.n_claims] = position;
    b->message.claims[b->message.n_claims++] = out;
}

static void lose(const struct batch *b, struct claim *m)
{
    claim_move(b->kv, m, NULL);
    if (!kv_has_bug(&b->kv->options, KV_BUG_SILENT_LOSS))
        b->claims->txn->owner.lost = true;
}

static void accept_stamp(const struct batch *b, struct claim *m, const Kv__ClaimResult *v)
{
    struct stamp stamp = stamp_take(v->stamp);

    stamp.node = b->node;
    /* A stamp without an epoch is of an earlier tenure. */
    if (b->node == b->kv->options.node_id && stamp.epoch != 0 &&
        local_keeps_locks_of(b->kv->store, key_of(b->claims, m))) {
        claim_move(b->kv, m, NULL);
        own_lease_note(b->kv, b->claims->txn, stamp.lease);
        return;
    }
    claim_move(b->kv, m, group_join(b->kv, b->claims, &stamp, key_of(b->claims, m)));
    grant_note(m->group->grant, b->sent_us, v->serves);
}

static void take_results(struct batch *b, const Kv__Reclaimed *reclaimed)
{
    for (size_t i = 0; i < reclaimed->n_each; i++) {
        const Kv__ClaimResult *v = reclaimed->each[i];
        struct claim          *m = &b->claims->all[b->positions[i]];
        struct stamp           sent = stamp_take(b->message.claims[i]->stamp);

        if (!has_stamp(m->group, &sent)) {
            b->is_served |= v->serves;
            b->has_conflict |=
                m->group != NULL && v->stamp != NULL &&
                !is_same_term(m->group->grant->stamp.lease, stamp_take(v->stamp).lease);
            continue;
        }
        if (v->stamp != NULL && is_across(b->claims, m, pb_slice(v->end)))
            m = cut_claim(b->kv, b->claims, b->positions[i], pb_slice(v->end));
        /* Compare the times again: the request may have been delayed. */
        if (v->stamp != NULL && (v->kept || overdue_us(b->kv, m->group->grant) <= v->age_us)) {
            accept_stamp(b, m, v);
        } else if (v->stamp != NULL || v->has_gap) {
            b->is_undecided = m->group->grant->is_doubted = true;
            if (i == 0 && v->has_gap)
                b->gap = reclaimed;
            continue;
        } else if (v->serves) {
            lose(b, m);
        }
        b->is_served |= v->serves;
    }
    env_broadcast(b->kv->env, &b->kv->grants_changed);
}

/* `key`: stop waiting when another node leads that key; empty: never. */
static status present_elsewhere(struct batch *b, slice key)
{
    struct kv_txn *t = b->claims->txn;
    struct ask     q;

    ask_init(&q, key, b->arena);
    q.waits = true;
    q.request.of_case = KV__REQUEST__OF_RECLAIM;
    q.request.reclaim = &b->message;
    b->message.stage = t->owner.stage;
    ask_add_txn(b->kv, t, &q, b->node);
    TRY_RETURN(ask_node(b->kv, NULL, &q, b->node, RECLAIM_US));
    if (b->claims->txn == NULL) { /* its End may have overtaken this request */
        send_ended(b->kv, b->node, q.request.txn_id);
        return STATUS_OK;
    }
    if (q.answer->of_case != KV__ANSWER__OF_RECLAIMED ||
        q.answer->reclaimed->n_each != b->message.n_claims)
        return ask_malformed(&q);
    ask_note_answer(b->kv, t, &q);
    take_results(b, q.answer->reclaimed);
    return STATUS_OK;
}

static status present(struct batch *b, slice key)
{
    if (b->message.n_claims == 0)
        return STATUS_OK;
    b->sent_us = env_mono_us(b->kv->env);
    if (b->node != b->kv->options.node_id)
        return present_elsewhere(b, key);
    take_results(b, local_reclaim(b->kv->store, &b->claims->txn->owner, &b->message, b->arena));
    return STATUS_OK;
}

/* ---- after an announcement ---- */

static bool must_follow(const struct claims *c, size_t position, const Kv__Announce *announced)
{
    const struct claim *m = &c->all[position];
    const Kv__NewLease *l = m->group != NULL ? announcement_find(announced, key_of(c, m)) : NULL;

    return l != NULL && (l->range_id != m->group->grant->stamp.lease.range_id ||
                         l->term > m->group->grant->stamp.lease.term);
}

bool claims_may_follow(const struct claims *c, const Kv__Announce *m)
{
    bool may = c->count > FEW;

    for (size_t i = 0; i < c->count && !may; i++)
        may = c->all[i].end_size > 0 || must_follow(c, i, m);
    return may && !c->txn->owner.lost;
}

/* Cut a claim on a span where an announced lease begins inside it. */
static void cut_at_new_leases(struct kv *kv, struct claims *c, size_t position,
                              const Kv__Announce *announced)
{
    for (size_t i = 0; i < announced->n_leases && c->all[position].end_size > 0; i++) {
        slice start = pb_slice(announced->leases[i]->start);

        if (c->all[position].group != NULL && is_across(c, &c->all[position], start))
            (void)cut_claim(kv, c, position, start);
    }
}

status claims_follow(struct kv *kv, struct claims *c, uint64_t node, const Kv__Announce *m)
{
    ASSERT(c->pins > 0);
    for (size_t at = 0; at < c->count && !c->txn->owner.lost; env_yield(kv->env)) {
        SCOPED(arena) struct arena *a = arena_new(env_heap(kv->env), NULL);
        size_t                      first = at, end = MIN(c->count, at + BATCH_LOOKS);
        struct batch                b;

        batch_init(&b, kv, c, node, a);
        for (; at < end && b.message.n_claims < BATCH_CLAIMS; at++) {
            cut_at_new_leases(kv, c, at, m);
            if (must_follow(c, at, m))
                batch_add(&b, at);
        }
        TRY_RETURN(present(&b, SLICE_EMPTY));
        if (b.is_undecided && c->txn != NULL)
            claims_renew_soon(kv, c);
        if (b.has_conflict) /* after the announcement, an older stamp may be refused */
            at = first;
    }
    return STATUS_OK;
}

/* ---- doubted claims ---- */

/* The position of the first doubted claim from `at` on, or the number of claims if there is
 * none. */
static size_t next_doubted(const struct claims *c, size_t at)
{
    while (at < c->count && (c->all[at].group == NULL || !c->all[at].group->grant->is_doubted))
        at++;
    return at;
}

static void batch_add_doubted(struct batch *b, size_t at)
{
    while (b->message.n_claims < BATCH_CLAIMS &&
           (at = next_doubted(b->claims, at)) < b->claims->count)
        batch_add(b, at++);
}

/* The first claim of the batch has missed a lease. Whichever witness had that lease may give the
 * claim its stamp. */
static void ask_witnesses(const struct batch *refused)
{
    struct kv *kv = refused->kv;

    for (size_t i = 0; i < refused->gap->n_witnesses; i++) {
        SCOPED(arena) struct arena *a = arena_new(env_heap(kv->env), NULL);
        uint64_t                    node = refused->gap->witnesses[i];
        struct batch                b;

        if (node == refused->node ||
            (node != kv->options.node_id && kv_health(kv, node) == PEER_SILENT))
            continue;
        batch_init(&b, kv, refused->claims, node, a);
        batch_add_doubted(&b, refused->positions[0]);
        st_clear(present(&b, SLICE_EMPTY));
    }
}

struct renewal {
    struct attempts tries;
    uint64_t        patience_us;  /* for a leaseholder */
    size_t          gap_position; /* the last claim that had a gap ... */
    int             gap_count;    /* ... and how often */
};

static void handle_gap(const struct batch *b, struct renewal *r)
{
    r->gap_count = r->gap_position == b->positions[0] ? r->gap_count + 1 : 1;
    r->gap_position = b->positions[0];
    if (r->gap_count <= GAP_LEASES_MAX)
        ask_witnesses(b);
    else
        lose(b, &b->claims->all[b->positions[0]]);
}

/* Reclaim some doubted claims from `at` on, at the leaseholder of the first. */
static status renew_from(struct kv *kv, struct claims *c, size_t at, struct renewal *r)
{
    struct attempts            *tries = &r->tries;
    SCOPED(arena) struct arena *a = arena_new(env_heap(kv->env), NULL);
    slice                       key = arena_copy(a, key_of(c, &c->all[at]));
    struct batch                b;
    uint64_t                    node;
    status                      st;

    if (tries->give_up_us == 0)
        tries->give_up_us = env_deadline(kv->env, r->patience_us);
    TRY_RETURN(attempt_next(kv, key, tries, &node));
    batch_init(&b, kv, c, node != 0 ? node : kv->options.node_id, a);
    batch_add_doubted(&b, at);
    st = present(&b, key);
    if (b.gap != NULL)
        handle_gap(&b, r);
    if (b.is_served || b.gap != NULL || b.message.n_claims == 0) {
        *tries = (struct attempts){0};
        env_yield(kv->env);
        return st;
    }
    st_clear(st);
    route_forget(kv, key);
    return attempt_pause(kv, tries, key);
}

static status renew(struct kv *kv, struct claims *c, uint64_t patience_us)
{
    struct renewal r = {.patience_us = patience_us};
    status         st = STATUS_OK;
    size_t         at = 0;

    claims_pin(c);
    while (st_ok(st) && (at = next_doubted(c, at)) < c->count && !c->txn->owner.lost)
        st = renew_from(kv, c, at, &r);
    claims_unpin(c);
    return st;
}

/* After KEEP_US without a leaseholder, a successor seldom accepts the claims. But this node may
 * itself stall for as long. */
status claims_renew(struct kv *kv, struct claims *c)
{
    return renew(kv, c, 2 * (uint64_t)KEEP_US);
}

static void renewer_main(UNUSED struct env *env, void *arg)
{
    struct kv     *kv = arg;
    struct claims *c;

    while ((c = kv->doubted) != NULL) {
        kv->doubted = c->next_doubted;
        st_clear(renew(kv, c, REPORT_US)); /* claims_upkeep() repeats it */
        c->is_renewing = false;
        claims_unpin(c);
    }
    kv->renewers--;
    background_end(&kv->background);
}

void claims_renew_soon(struct kv *kv, struct claims *c)
{
    if (c->is_renewing)
        return;
    if (kv->renewers < RECLAIMERS_MAX)
        kv->renewers += background_start(&kv->background, "kv renew", renewer_main, kv);
    if (kv->renewers == 0)
        return;
    claims_pin(c);
    c->is_renewing = true;
    c->next_doubted = kv->doubted;
    kv->doubted = c;
}

void claims_upkeep(struct kv *kv)
{
    LIST_FOR_EACH (link, &kv->claimants) {
        struct claims *c = CONTAINER_OF(link, struct claims, link);

        LIST_FOR_EACH (it, &c->groups) {
            if (CONTAINER_OF(it, struct claim_group, link)->grant->is_doubted &&
                !c->txn->owner.lost)
                claims_renew_soon(kv, c);
        }
    }
}

/* ---- the invariants of kv_locks.h ---- */

/* Invariant 1: a claim is kept and confirmed through its group. */
static void check_record(const struct kv *kv, const struct claims *c)
{
    size_t counted = 0;

    ASSERT(c->txn->claims == c && !c->txn->has_ended);
    LIST_FOR_EACH (it, &c->groups) {
        const struct claim_group *s = CONTAINER_OF(it, struct claim_group, link);

        ASSERT(s->count > 0);
        grant_check(kv, s->grant);
        counted += s->count;
    }
    for (const struct claim *m = c->all; m != NULL && m < c->all + c->count; m++) {
        /* claims_undo() stops at the first claim that was added before its stage. */
        ASSERT(m == c->all || m[-1].added_stage <= m->added_stage);
        ASSERT(m->key_at + m->key_size + m->end_size <= c->keys.size);
        counted -= m->group != NULL;
    }
    ASSERT(counted == 0);
}

void claims_check(const struct kv *kv)
{
    LIST_FOR_EACH (it, &kv->claimants)
        check_record(kv, CONTAINER_OF(it, struct claims, link));
    local_check_locks(kv->store);
}
