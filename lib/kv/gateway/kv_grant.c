/* The stamps under which this node's transactions hold locks, grouped by store.
 *
 * A stamp is not specific to a transaction. So each response to a lock request confirms the locks
 * of all transactions with that stamp, and one Confirm request serves all that wait for it. */
#include "base/assert.h"
#include "kv/gateway/claims.h"

enum { CONFIRM_US = 500 * 1000, UPKEEP_US = KEEP_US / 8 };

struct grantor {
    struct kv  *kv;
    uint64_t    node;
    struct hmap grants; /* by the bytes of the stamp */
    bool        is_asked;

    struct store_clock clock;
};

_Static_assert(sizeof(struct stamp) == 5 * sizeof(uint64_t), "a stamp has no padding");

static slice bytes_of(const struct stamp *s)
{
    return slice_make((const char *)s, sizeof *s);
}

static struct grantor *grantor_of(struct kv *kv, uint64_t node)
{
    struct grantor *r = umap_get(&kv->grantors, node);

    if (r != NULL)
        return r;
    r = heap_must_alloc(env_heap(kv->env), 1, sizeof *r);
    r->kv = kv;
    r->node = node;
    hmap_init(&r->grants, env_heap(kv->env));
    umap_put(&kv->grantors, node, r);
    return r;
}

struct store_clock *grantor_clock(struct kv *kv, uint64_t node)
{
    return &grantor_of(kv, node)->clock;
}

struct grant *grant_acquire(struct kv *kv, const struct stamp *s)
{
    struct grantor *r = grantor_of(kv, s->node);
    struct grant   *g = hmap_get(&r->grants, bytes_of(s));

    if (g == NULL) {
        g = heap_must_alloc(env_heap(kv->env), 1, sizeof *g);
        g->stamp = *s;
        hmap_put(&r->grants, bytes_of(s), g);
    }
    g->users++;
    return g;
}

void grant_release(struct kv *kv, struct grant *g)
{
    ASSERT(g->users > 0);
    if (--g->users > 0)
        return;
    hmap_remove(&grantor_of(kv, g->stamp.node)->grants, bytes_of(&g->stamp));
    heap_free(g);
}

void grant_note(struct grant *g, uint64_t at_us, bool is_held)
{
    g->heard_us = MAX(g->heard_us, at_us);
    g->is_doubted = !is_held;
    if (is_held)
        g->held_us = MAX(g->held_us, at_us);
}

void grant_note_lease(struct grant *g, uint64_t at_us, uint64_t until_us)
{
    grant_note(g, at_us, true);
    g->is_leased = true;
    g->safe_until_us = MAX(g->safe_until_us, until_us);
}

void grants_end_guarantees(struct kv *kv, uint64_t node, uint64_t epoch)
{
    uint64_t grantor;
    slice    key;
    void    *r, *value;

    for (size_t i = 0; umap_next(&kv->grantors, &i, &grantor, &r);) {
        for (size_t at = 0; hmap_next(&((struct grantor *)r)->grants, &at, &key, &value);) {
            struct grant *g = value;

            if (grantor != node || g->stamp.epoch < epoch)
                g->safe_until_us = 0;
        }
    }
}

void grant_check(const struct kv *kv, const struct grant *g)
{
    const struct grantor *r = umap_get(&kv->grantors, g->stamp.node);

    /* Invariant 1: Confirm requests to its store include the stamp. */
    ASSERT(g->users > 0 && r != NULL && hmap_get(&r->grants, bytes_of(&g->stamp)) == g);
    /* Invariants 3 and 4: their guarantees count from a time in the past. */
    ASSERT(g->held_us <= g->heard_us && g->heard_us <= env_mono_us(kv->env));
}

void grants_free(struct kv *kv)
{
    uint64_t node;
    void    *value;

    for (size_t at = 0; umap_next(&kv->grantors, &at, &node, &value);) {
        struct grantor *r = value;

        ASSERT(hmap_count(&r->grants) == 0);
        hmap_deinit(&r->grants);
        heap_free(r);
    }
    umap_deinit(&kv->grantors);
}

/* ---- confirming ---- */

struct asked {
    struct kv *kv;
    uint64_t   node;
};

static bool is_silent(void *ctx)
{
    const struct asked *a = ctx;

    return local_health(a->kv->store, a->node) == PEER_SILENT;
}

status gateway_confirm(struct kv *kv, uint64_t node, uint64_t txn_id, Kv__Confirm *m,
                       struct arena *a, const Kv__Confirmed **out)
{
    struct asked     asked = {kv, node};
    struct rpc_watch watch = {is_silent, &asked};
    struct ask       q;

    ask_init(&q, SLICE_EMPTY, a);
    q.watch = &watch;
    q.request.txn_id = txn_id;
    q.request.of_case = KV__REQUEST__OF_CONFIRM;
    q.request.confirm = m;
    metric_add(&kv->lock_metrics.confirmations, 1);
    TRY_RETURN(ask_node(kv, NULL, &q, node, CONFIRM_US));
    if (q.answer->of_case != KV__ANSWER__OF_CONFIRMED || q.answer->confirmed->n_held != m->n_stamps)
        return ask_malformed(&q);
    *out = q.answer->confirmed;
    return STATUS_OK;
}

static void ask_main(struct env *env, void *arg)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);
    struct grantor             *r = arg;
    Kv__Confirm                 m = KV__CONFIRM__INIT;
    const Kv__Confirmed        *got = NULL;
    uint64_t                    sent_us = env_mono_us(env);
    slice                       key;
    void                       *value;

    m.gateway = r->kv->options.node_id;
    m.stamps = ARENA_ARRAY(a, Kv__Stamp *, hmap_count(&r->grants) + 1);
    for (size_t at = 0; hmap_next(&r->grants, &at, &key, &value);)
        m.stamps[m.n_stamps++] = stamp_put(a, &((const struct grant *)value)->stamp);
    st_clear(gateway_confirm(r->kv, r->node, 0, &m, a, &got));
    for (size_t i = 0; i < m.n_stamps; i++) {
        struct stamp  s = stamp_take(m.stamps[i]);
        struct grant *g = hmap_get(&r->grants, bytes_of(&s));

        if (g != NULL && got != NULL && s.epoch >= got->kept_from)
            grant_note(g, sent_us, got->held[i]);
        else if (g != NULL)
            g->is_doubted = true;
    }
    r->is_asked = false;
    env_broadcast(env, &r->kv->grants_changed);
    background_end(&r->kv->background);
}

void grants_ask(struct kv *kv, uint64_t node)
{
    struct grantor *r = grantor_of(kv, node);

    if (!r->is_asked)
        r->is_asked = background_start(&kv->background, "kv confirm", ask_main, r);
}

static bool has_old_grant(const struct grantor *r)
{
    uint64_t now_us = env_mono_us(r->kv->env);
    slice    key;
    void    *value;

    for (size_t at = 0; hmap_next(&r->grants, &at, &key, &value);) {
        if (now_us - ((const struct grant *)value)->heard_us >= UPKEEP_US)
            return true;
    }
    return false;
}

void grants_upkeep(struct kv *kv)
{
    uint64_t node;
    void    *r;

    for (size_t at = 0; umap_next(&kv->grantors, &at, &node, &r);) {
        if (node != kv->options.node_id && has_old_grant(r))
            grants_ask(kv, node);
    }
}
