/* The lock table against a model: three owners take locks, set savepoints, go back to them, turn
 * their locks into spans, and end. */
#include "tests/common/test.h"

#include "kv/hash.h"
#include "kv/lock/lock_span.h"
#include "kv/lock/lock_table.h"

enum { OWNERS = 3, KEYS = 24, SAVEPOINTS = 4, STEPS = 300, SEEDS = 2000 };

struct held {
    enum lock_strength of[KEYS];
};

struct client {
    struct lock_owner owner;
    struct held       now, saved[SAVEPOINTS];
    uint32_t          stages[SAVEPOINTS];
    size_t            depth;
};

struct world {
    struct lock_table *table;
    struct client      clients[OWNERS];
    uint64_t           seed;
    unsigned           random;
    bool               has_spans; /* they may refuse more than the model does */
};

static size_t below(struct world *w, size_t bound)
{
    return (size_t)rand_r(&w->random) % bound;
}

static slice first_byte(slice key)
{
    return slice_make(key.data, 1);
}

static void acquire(struct world *w, struct client *c)
{
    size_t k = below(w, KEYS);
    char   bytes[] = {'k', (char)(k / 3), (char)(k % 3 - 1)};
    slice  key = slice_make(bytes, k % 3 == 0 ? 2 : 3); /* some are the very next after others */
    enum lock_strength strength = (enum lock_strength)(1 + below(w, LOCK_UPDATE));
    struct lock_result got;
    bool               is_free = true;

    for (const struct client *other = w->clients; other < w->clients + OWNERS; other++)
        is_free &= other == c || other->now.of[k] == LOCK_NONE ||
                   !lock_conflicts(other->now.of[k], strength);
    assert_st_ok(
        lock_acquire(w->table, &c->owner, key, key_hash(key), strength, LOCK_SKIP, 0, &got));
    if (got.granted ? !is_free : is_free && (!w->has_spans || c->now.of[k] >= strength))
        fail_seed(w->seed, "%s on key %zu: granted is %d", lock_strength_name(strength), k,
                  got.granted);
    if (got.granted)
        c->now.of[k] = MAX(c->now.of[k], strength);
}

static void roll_back(struct world *w, struct client *c, size_t to)
{
    c->owner.stage++;
    while (lock_undo_some(w->table, &c->owner, c->stages[to], 2))
        lock_table_check(w->table);
    c->now = c->saved[to];
    c->depth = to + 1;
}

static void end(struct world *w, struct client *c)
{
    assert_false(lock_release_some(w->table, &c->owner, SIZE_MAX));
    *c = (struct client){0};
}

static void step(struct world *w, struct client *c)
{
    size_t what = below(w, 20);

    if (what == 0) {
        end(w, c);
    } else if (what < 3 && c->depth < SAVEPOINTS) {
        c->saved[c->depth] = c->now;
        c->stages[c->depth++] = ++c->owner.stage;
    } else if (what < 5 && c->depth > 0) {
        roll_back(w, c, below(w, c->depth));
    } else if (what < 7 && w->has_spans) {
        while (lock_table_condense_some(w->table, &c->owner, slice_cstr("k"), slice_cstr("l"),
                                        first_byte))
            ;
    } else {
        acquire(w, c);
    }
    lock_table_check(w->table);
}

static void run_seeds(bool has_spans)
{
    struct env        *env;
    unsigned long long seed, to;

    assert_st_ok(env_new(&(struct env_options){0}, &env));
    for (test_seed_range(&seed, &to, SEEDS); test_at_seed(seed, to); seed++) {
        struct world w = {.table = lock_table_new(env),
                          .seed = seed,
                          .random = (unsigned)seed,
                          .has_spans = has_spans};

        for (int i = 0; i < STEPS; i++)
            step(&w, &w.clients[below(&w, OWNERS)]);
        for (int i = 0; i < OWNERS; i++)
            end(&w, &w.clients[i]);
        lock_table_free(w.table);
    }
    env_free(env);
}

static void rows(void **state)
{
    (void)state;
    run_seeds(false);
}

static void spans(void **state)
{
    (void)state;
    run_seeds(true);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("a rollback leaves exactly the locks that its savepoint had", rows),
        T("spans never give two owners locks that conflict", spans),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
