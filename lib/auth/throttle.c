#include "auth/throttle.h"

#include "auth/address.h"
#include "base/hmap.h"

struct record {
    struct list     link;
    uint64_t        pair, failures, pause_us, open_us;
    struct env_cond forgotten;
};

struct throttle {
    struct env *env;
    uint64_t    seed; /* secret, so that nobody can choose a name that shares another's record */
    struct umap by_pair;
    struct list by_age;
};

struct throttle *throttle_new(struct env *env)
{
    struct throttle *t = heap_must_alloc(env_heap(env), 1, sizeof *t);

    t->env = env;
    env_random(env, &t->seed, sizeof t->seed);
    umap_init(&t->by_pair, env_heap(env));
    list_init(&t->by_age);
    return t;
}

static void forget(struct throttle *t, struct record *r)
{
    env_broadcast(t->env, &r->forgotten);
    env_cond_deinit(&r->forgotten);
    umap_remove(&t->by_pair, r->pair);
    list_remove(&r->link);
    heap_free(r);
}

void throttle_free(struct throttle *t)
{
    LIST_FOR_EACH (it, &t->by_age)
        forget(t, CONTAINER_OF(it, struct record, link));
    umap_deinit(&t->by_pair);
    heap_free(t);
}

uint64_t throttle_pair(const struct throttle *t, const char *peer, slice name)
{
    return hash_bytes(name.data, name.size, hash_u64(t->seed ^ peer_source(peer)));
}

static struct record *record_of(struct throttle *t, uint64_t pair)
{
    struct record *r = umap_get(&t->by_pair, pair);

    if (r != NULL)
        return r;
    if (umap_count(&t->by_pair) == THROTTLE_PAIRS_MAX)
        forget(t, CONTAINER_OF(t->by_age.next, struct record, link));
    r = heap_must_alloc(env_heap(t->env), 1, sizeof *r);
    r->pair = pair;
    env_cond_init(&r->forgotten);
    list_push_back(&t->by_age, &r->link);
    umap_put(&t->by_pair, pair, r);
    return r;
}

static void count_failure(struct throttle *t, struct record *r)
{
    uint64_t now_us = env_mono_us(t->env);

    if (now_us > r->open_us + THROTTLE_MEMORY_US)
        r->failures = r->pause_us = 0;
    if (++r->failures > THROTTLE_FREE_FAILURES)
        r->pause_us = r->pause_us == 0 ? THROTTLE_PAUSE_MIN_US
                                       : MIN(2 * r->pause_us, (uint64_t)THROTTLE_PAUSE_MAX_US);
    r->open_us = now_us + r->pause_us;
    list_remove(&r->link);
    list_push_back(&t->by_age, &r->link);
}

status throttle_take_turn(struct throttle *t, uint64_t pair, uint64_t deadline_us)
{
    for (;;) {
        struct record *r = record_of(t, pair); /* again after each wait: it may be gone */
        status         st;

        if (r->open_us <= env_mono_us(t->env)) {
            count_failure(t, r);
            return STATUS_OK;
        }
        if (r->open_us > deadline_us)
            return status_hint(
                status_new(ST_TOO_MANY_CONNECTIONS, "too many failed attempts from this address"),
                "Try again in a few seconds.");
        st = env_wait(t->env, &r->forgotten, r->open_us);
        if (status_code(st) == ST_CANCELLED)
            return st;
        st_clear(st);
    }
}

void throttle_forgive(struct throttle *t, uint64_t pair)
{
    struct record *r = umap_get(&t->by_pair, pair);

    if (r != NULL)
        forget(t, r);
}
