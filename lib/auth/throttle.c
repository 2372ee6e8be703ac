#include "auth/throttle.h"

#include "auth/address.h"
#include "base/budget.h"
#include "base/hmap.h"

#define UNDECIDED UINT64_MAX

enum { ANSWER_US = 100 * 1000 }; /* reserved before a deadline, to send the refusal */

struct record {
    struct list     link;
    uint64_t        pair, failures, pause_us;
    uint64_t        paused_until_us;         /* the end of the newest delay */
    uint64_t        free_us[THROTTLE_SLOTS]; /* when each slot is free again, or UNDECIDED */
    struct env_cond changed;
};

struct throttle {
    struct env *env;
    uint64_t    seed; /* secret, so that an attacker cannot choose colliding names */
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
    env_broadcast(t->env, &r->changed);
    env_cond_deinit(&r->changed);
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

/* A pair with a running delay is skipped. Otherwise an attacker could end its delays by failing
 * once with many other names. */
static void evict_one(struct throttle *t)
{
    uint64_t       now_us = env_mono_us(t->env);
    struct record *r = CONTAINER_OF(t->by_age.next, struct record, link);

    for (size_t i = 0; i < THROTTLE_PAIRS_MAX && r->paused_until_us > now_us; i++) {
        list_remove(&r->link);
        list_push_back(&t->by_age, &r->link);
        r = CONTAINER_OF(t->by_age.next, struct record, link);
    }
    forget(t, r);
}

static struct record *record_of(struct throttle *t, uint64_t pair)
{
    struct record *r = umap_get(&t->by_pair, pair);

    if (r != NULL)
        return r;
    if (umap_count(&t->by_pair) == THROTTLE_PAIRS_MAX)
        evict_one(t);
    r = heap_must_alloc(env_heap(t->env), 1, sizeof *r);
    r->pair = pair;
    env_cond_init(&r->changed);
    list_push_back(&t->by_age, &r->link);
    umap_put(&t->by_pair, pair, r);
    return r;
}

status throttle_acquire(struct throttle *t, uint64_t pair, uint64_t deadline_us,
                        struct throttle_slot *out)
{
    for (;;) {
        struct record *r = record_of(t, pair); /* again after each wait: it may be gone */
        uint64_t       now_us = env_mono_us(t->env);
        size_t         next = 0;
        bool           has_undecided = false;
        status         st;

        for (size_t i = 0; i < THROTTLE_SLOTS; i++) {
            next = r->free_us[i] < r->free_us[next] ? i : next;
            has_undecided |= r->free_us[i] == UNDECIDED;
        }
        if (r->free_us[next] <= now_us) {
            r->free_us[next] = UNDECIDED;
            *out = (struct throttle_slot){pair, deadline_us, next};
            return STATUS_OK;
        }
        if (now_us >= deadline_us || (r->free_us[next] > deadline_us && !has_undecided))
            return status_hint(budget_error(BUDGET_LOGIN_ATTEMPTS, NULL,
                                            "too many failed attempts from this address"),
                               "Try again in a few seconds.");
        st = env_wait(t->env, &r->changed, MIN(r->free_us[next], deadline_us));
        if (status_code(st) == ST_CANCELLED)
            return st;
        st_clear(st);
    }
}

/* During an attack, another client's successful login must not reset the delays. */
static bool is_quiet(const struct record *r, uint64_t now_us)
{
    for (size_t i = 0; i < THROTTLE_SLOTS; i++)
        if (r->free_us[i] == UNDECIDED)
            return false;
    return r->failures == 0 || now_us >= r->paused_until_us + THROTTLE_PAUSE_MAX_US;
}

void throttle_note_success(struct throttle *t, const struct throttle_slot *slot)
{
    struct record *r = record_of(t, slot->pair);

    r->free_us[slot->position] = 0;
    env_signal(t->env, &r->changed);
    if (is_quiet(r, env_mono_us(t->env)))
        forget(t, r);
}

void throttle_note_failure(struct throttle *t, const struct throttle_slot *slot)
{
    struct record *r = record_of(t, slot->pair);
    uint64_t       now_us = env_mono_us(t->env);

    if (now_us > r->paused_until_us + THROTTLE_MEMORY_US)
        r->failures = r->pause_us = 0;
    if (++r->failures > THROTTLE_FREE_FAILURES)
        r->pause_us = r->pause_us == 0 ? THROTTLE_PAUSE_MIN_US
                                       : MIN(2 * r->pause_us, (uint64_t)THROTTLE_PAUSE_MAX_US);
    r->free_us[slot->position] = r->paused_until_us = now_us + r->pause_us;
    list_remove(&r->link);
    list_push_back(&t->by_age, &r->link);
    env_broadcast(t->env, &r->changed); /* tell the waiters when this slot will be free */
    if (r->pause_us > 0 && slot->deadline_us > now_us + ANSWER_US)
        st_clear(env_sleep_us(t->env, MIN(r->pause_us, slot->deadline_us - now_us - ANSWER_US)));
}
