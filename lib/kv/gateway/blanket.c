/* The blankets of a gateway. Each has a fiber that takes it, waits until it is closed, and gives it
 * back. A second after it was taken it closes by itself, so a lost recall delays nobody for long. */
#include "kv/blanket.h"

#include "base/assert.h"
#include "env/request.h"
#include "kv/gateway/claims.h"
#include "kv/gateway/kv_route.h"
#include "kv/lock/advisory_key.h"
#include "range/keys.h"
#include "rpc/version.h"

enum {
    MS = 1000,
    LIFE_US = 1000 * MS,
    RETRY_US = 10 * MS,
    DEMAND_MIN = 3, /* requests for one lock within LIFE_US */
    DEMAND_SLOTS = 512,
    BLANKETS_MAX = 256,
};

enum blanket_state { BLANKET_ASKED, BLANKET_OPEN, BLANKET_CLOSED };

struct blanket {
    struct list        link;
    struct kv         *kv;
    struct kv_txn      owner;
    slice              key; /* behind it, in the same allocation */
    uint64_t           hash;
    enum lock_strength strength;
    enum blanket_state state;
    struct grant      *grant; /* NULL: it was never granted */
    struct list        covers;
    struct env_cond    closed;
};

struct cover {
    struct list        link; /* of the blanket; by itself when the lock is the transaction's own */
    struct cover      *earlier; /* of the transaction */
    struct kv_txn     *txn;
    enum lock_strength strength;
    uint32_t           stage;
};

/* How often a lock was asked for. Locks that share a slot displace each other. */
struct demand {
    uint64_t        lock, since_us;
    unsigned        count;
    struct blanket *blanket; /* asked for or open; NULL: none */
};

struct blankets {
    struct list     all;
    size_t          count;
    struct env_cond ended;
    struct demand   demands[DEMAND_SLOTS];
};

/* NULL: no answer. */
static const Linera__Blanket__Answer *blanket_call(struct kv *kv, uint64_t node,
                                                   Linera__Blanket__Request *q, struct arena *a)
{
    ProtobufCMessage *answer = NULL;

    q->next_report = kv->reports + 1;
    st_clear(rpc_call(kv->options.rpc, node, RPC_BLANKET, &q->base,
                      env_deadline(kv->env, BLANKET_CALL_US), a,
                      &linera__blanket__answer__descriptor, &answer));
    return (const Linera__Blanket__Answer *)answer;
}

/* ---- the life of a blanket ---- */

static struct demand *demand_of(const struct kv *kv, uint64_t hash, enum lock_strength strength)
{
    return &kv->blankets->demands[(hash + strength) % DEMAND_SLOTS];
}

static void blanket_close(struct blanket *b)
{
    struct demand *d = demand_of(b->kv, b->hash, b->strength);

    if (d->blanket == b)
        d->blanket = NULL;
    b->state = BLANKET_CLOSED;
    env_signal(b->kv->env, &b->closed);
}

static void MAY_YIELD take(struct blanket *b)
{
    SCOPED(arena) struct arena    *a = arena_new(env_heap(b->kv->env), NULL);
    struct kv                     *kv = b->kv;
    struct attempts                tries = {0};
    Linera__Blanket__Request       q = LINERA__BLANKET__REQUEST__INIT;
    Linera__Blanket__Take          m = LINERA__BLANKET__TAKE__INIT;
    const Linera__Blanket__Answer *got;
    uint64_t                       node = attempt_guess(kv, b->key, &tries), sent_us;

    if (node == 0 || b->state != BLANKET_ASKED)
        return;
    m.key = pb_bytes(b->key);
    m.strength = b->strength;
    q.id = b->owner.owner.id;
    q.take = &m;
    contact_add(kv, &b->owner, node, b->key)->locks = true;
    sent_us = env_mono_us(kv->env);
    got = blanket_call(kv, node, &q, a);
    if (got == NULL || !got->done || b->state != BLANKET_ASKED)
        return;
    b->grant = grant_acquire(
        kv, &(struct stamp){node, got->era, {got->range_id, got->term, got->version}});
    grant_note(b->grant, sent_us, true);
    b->state = BLANKET_OPEN;
}

/* The Return of the blanket. Its transactions will tell the store of their end. */
static Linera__Blanket__Return *put_return(struct blanket *b, struct arena *a)
{
    Linera__Blanket__Return *m = ARENA_NEW(a, Linera__Blanket__Return);
    size_t                   capacity = 0;

    linera__blanket__return__init(m);
    m->key = pb_bytes(b->key);
    LIST_FOR_EACH (it, &b->covers) {
        const struct cover     *c = CONTAINER_OF(it, struct cover, link);
        Linera__Blanket__Cover *out = ARENA_NEW(a, Linera__Blanket__Cover);

        linera__blanket__cover__init(out);
        out->txn_id = c->txn->owner.id;
        out->process_id = c->txn->owner.process_id;
        out->strength = c->strength;
        out->stage = c->stage;
        out->stage_now = c->txn->owner.stage;
        ARENA_GROW(a, m->covers, m->n_covers, capacity);
        m->covers[m->n_covers++] = out;
        contact_add(b->kv, c->txn, b->grant->stamp.node, b->key)->locks = true;
    }
    return m;
}

/* The End of a transaction may have overtaken the Return, and so may its commit. */
static void repeat_ends(struct kv *kv, uint64_t node, const Linera__Blanket__Return *m)
{
    struct umap running;

    umap_init(&running, env_heap(kv->env));
    LIST_FOR_EACH (it, &kv->travellers) {
        struct kv_txn *t = CONTAINER_OF(it, struct kv_txn, link);

        umap_put(&running, t->owner.id, t);
    }
    for (size_t i = 0; i < m->n_covers; i++) {
        const struct kv_txn *t = umap_get(&running, m->covers[i]->txn_id);
        struct kv_contact   *c = t != NULL ? contact_get(t, node) : NULL;

        if (c != NULL)
            c->locks = true;
        else
            say_ended(kv, node, m->covers[i]->txn_id);
    }
    umap_deinit(&running);
}

static bool MAY_YIELD give_back(struct blanket *b)
{
    SCOPED(arena) struct arena    *a = arena_new(env_heap(b->kv->env), NULL);
    Linera__Blanket__Request       q = LINERA__BLANKET__REQUEST__INIT;
    const Linera__Blanket__Answer *got;

    if (kv_has_bug(&b->kv->options, KV_BUG_BLANKET_DROPPED))
        return true;
    q.id = b->owner.owner.id;
    q.give_back = put_return(b, a);
    got = blanket_call(b->kv, b->grant->stamp.node, &q, a);
    repeat_ends(b->kv, b->grant->stamp.node, q.give_back);
    return got != NULL && got->done;
}

static void blanket_free(struct blanket *b)
{
    struct kv *kv = b->kv;

    while (!list_empty(&b->covers))
        (void)list_pop_front(&b->covers);
    if (b->grant != NULL)
        grant_release(kv, b->grant);
    kv_end(kv, &b->owner, false);
    list_remove(&b->link);
    kv->blankets->count--;
    env_broadcast(kv->env, &kv->blankets->ended);
    env_cond_deinit(&b->closed);
    heap_free(b);
}

static void blanket_main(struct env *env, void *arg)
{
    struct blanket *b = arg;
    uint64_t        until_us;

    take(b);
    until_us = env_deadline(env, LIFE_US);
    while (b->state == BLANKET_OPEN && env_mono_us(env) < until_us)
        st_clear(env_wait(env, &b->closed, until_us));
    blanket_close(b);
    while (!list_empty(&b->covers) && !give_back(b))
        st_clear(env_sleep_us(env, RETRY_US));
    blanket_free(b);
}

/* NULL: there is no memory for its fiber. */
static struct blanket *blanket_new(struct kv *kv, const struct kv_lock *l)
{
    struct blanket *b = heap_must_alloc(env_heap(kv->env), 1, sizeof *b + l->key.size);
    status          st = env_spawn_service(kv->env, "kv blanket", blanket_main, b, NULL);

    if (!st_ok(st)) {
        st_clear(st);
        heap_free(b);
        return NULL;
    }
    memcpy(b + 1, l->key.data, l->key.size);
    b->kv = kv;
    b->owner.owner.id = env_rand64(kv->env) | 1;
    b->key = slice_make((const char *)(b + 1), l->key.size);
    b->hash = l->hash;
    b->strength = l->strength;
    list_init(&b->covers);
    env_cond_init(&b->closed);
    list_push_back(&kv->blankets->all, &b->link);
    kv->blankets->count++;
    return b;
}

/* ---- covering ---- */

static bool may_cover(const struct kv *kv, const struct kv_lock *l)
{
    return l->strength <= LOCK_SHARE && !l->read && key_is_system(l->key) &&
           !advisory_key_take(l->key, NULL) && kv->blankets != NULL && !kv->switches.no_blankets &&
           rpc_has_version(kv->options.rpc, RPC_VERSION_ANY_GATEWAY);
}

static void note_demand(struct kv *kv, struct demand *d, const struct kv_lock *l, uint64_t now_us)
{
    if (d->lock != l->hash + l->strength || now_us - d->since_us > LIFE_US)
        *d = (struct demand){.lock = l->hash + l->strength, .since_us = now_us};
    if (++d->count < DEMAND_MIN || kv->blankets->count >= BLANKETS_MAX)
        return;
    d->count = 0;
    d->blanket = blanket_new(kv, l);
}

static void cover_add(struct kv *kv, struct kv_txn *t, struct blanket *b)
{
    struct cover *c = heap_must_alloc(env_heap(kv->env), 1, sizeof *c);

    *c = (struct cover){
        .earlier = t->covers, .txn = t, .strength = b->strength, .stage = t->owner.stage};
    list_push_back(&b->covers, &c->link);
    t->covers = c;
    (void)claim_add(kv, t, &b->grant->stamp, b->key, b->strength, t->owner.stage);
}

bool blanket_cover(struct kv *kv, struct kv_txn *t, struct kv_lock *l)
{
    uint64_t        now_us, promise_us = on_any_clock(kv->options.promise_us);
    struct demand  *d;
    struct blanket *b;

    if (!may_cover(kv, l))
        return false;
    now_us = env_mono_us(kv->env);
    d = demand_of(kv, l->hash, l->strength);
    b = d->blanket;
    if (b == NULL)
        note_demand(kv, d, l, now_us);
    /* A lock that is asked for in the ordinary way confirms the stamp again. */
    if (b == NULL || b->state != BLANKET_OPEN || b->strength != l->strength ||
        !slice_eq(b->key, l->key) || b->grant->is_doubted ||
        now_us - b->grant->held_us >= promise_us) {
        t->coverable++;
        return false;
    }
    if (now_us - b->grant->held_us >= promise_us / 2)
        grants_ask(kv, b->grant->stamp.node);
    cover_add(kv, t, b);
    l->granted = true;
    return true;
}

void blankets_uncover(struct kv_txn *t, uint32_t stage)
{
    while (t->covers != NULL && t->covers->stage >= stage) {
        struct cover *c = t->covers;

        t->covers = c->earlier;
        list_remove(&c->link);
        heap_free(c);
    }
}

void blankets_hear(struct kv *kv, const Kv__Announce *m)
{
    if (kv->blankets == NULL)
        return;
    LIST_FOR_EACH (it, &kv->blankets->all) {
        struct blanket *b = CONTAINER_OF(it, struct blanket, link);

        if (announcement_find(m, b->key) != NULL)
            blanket_close(b);
    }
}

struct lock_info *kv_list_locks(const struct kv *kv, struct arena *a, size_t *count)
{
    struct lock_info *all = local_list_locks(kv->store, a, count);
    size_t            capacity = *count;

    if (kv->blankets == NULL)
        return all;
    LIST_FOR_EACH (it, &kv->blankets->all) {
        struct blanket *b = CONTAINER_OF(it, struct blanket, link);

        LIST_FOR_EACH (link, &b->covers) {
            const struct cover *c = CONTAINER_OF(link, struct cover, link);

            ARENA_GROW(a, all, *count, capacity);
            all[(*count)++] = (struct lock_info){arena_copy(a, b->key), c->txn->owner.id,
                                                 c->txn->owner.process_id, c->strength, true};
        }
    }
    return all;
}

/* ---- requests ---- */

static struct blanket *blanket_find(const struct kv *kv, uint64_t id)
{
    LIST_FOR_EACH (it, &kv->blankets->all) {
        struct blanket *b = CONTAINER_OF(it, struct blanket, link);

        if (b->owner.owner.id == id)
            return b;
    }
    return NULL;
}

status gateway_recall(struct kv *kv, uint64_t blanket_id)
{
    struct blanket *b;

    while ((b = blanket_find(kv, blanket_id)) != NULL) {
        blanket_close(b);
        TRY_RETURN(env_wait(kv->env, &kv->blankets->ended, 0));
    }
    return STATUS_OK;
}

void blankets_start(struct kv *kv)
{
    kv->blankets = heap_must_alloc(env_heap(kv->env), 1, sizeof *kv->blankets);
    list_init(&kv->blankets->all);
    env_cond_init(&kv->blankets->ended);
}

void blankets_stop(struct kv *kv)
{
    if (kv->blankets == NULL)
        return;
    LIST_FOR_EACH (it, &kv->blankets->all)
        blanket_close(CONTAINER_OF(it, struct blanket, link));
    while (kv->blankets->count > 0)
        env_wait_uncancelled(kv->env, &kv->blankets->ended);
}

void blankets_free(struct kv *kv)
{
    if (kv->blankets == NULL)
        return;
    env_cond_deinit(&kv->blankets->ended);
    heap_free(kv->blankets);
}
