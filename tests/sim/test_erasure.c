/* Erasure on replicated stores, while nodes crash and are cut off, and ranges split, merge and
 * move. The test plays the job: it asks all stores until two rounds find them done with the same
 * epochs. From then on no simulated disk may have a secret. LINERA_SEEDS=FROM..TO selects the
 * seeds. */
#include "range/replica/erase.h"
#include "range/keys.h"
#include "tests/common/marks.h"
#include "tests/common/store_faults.h"
#include "tests/unit/env/sim_crashes.h"

enum { NODES = 4, SECRETS = 8, ERASED_AT = 100, ROUND_US = 200 * 1000 };

static struct world {
    struct cluster c;
    struct eraser *erasers[NODES + 1];
    struct mark    secrets[SECRETS];
    size_t         writes; /* acknowledged */
    bool           all_have_settled, is_done;
    uint64_t       epochs; /* of the last round; 0: not all were done */
    uint64_t       splits;
    const char    *found;
} w;

static const char table[] = {KEY_SPACE_TABLE, 'k', 'e', 'y', 's'};

static void start_eraser(struct cluster_node *n)
{
    assert_st_ok(eraser_start(n->store, &w.erasers[n->id]));
}

static void stop_eraser(struct env *env, void *arg)
{
    (void)env;
    eraser_stop(w.erasers[((struct cluster_node *)arg)->id]);
}

/* Even secrets are keys, which are deleted; odd ones are values, which are covered. */
static slice key_of(char scratch[64], size_t i)
{
    memcpy(scratch, table, sizeof table);
    snprintf(scratch + sizeof table, 64 - sizeof table, "%s",
             mark_of(i % 2 == 0 ? i : 100 + i).text);
    return slice_cstr(scratch);
}

static void write_next(struct env *env, void *arg)
{
    struct replicator  *r = store_replicator(((struct cluster_node *)arg)->store);
    size_t              i = w.writes % SECRETS;
    char                scratch[64];
    slice               key = key_of(scratch, i);
    struct range_lease  lease;
    struct engine_batch b;
    uint64_t            leader;
    status              st;

    if (replicator_find(r, key, &lease, &leader) != RANGE_HERE)
        return;
    engine_batch_init(&b, env_heap(env));
    if (w.writes < SECRETS)
        assert_st_ok(engine_batch_put(&b, key, 10, slice_cstr(w.secrets[i].text)));
    else if (i % 2 == 0)
        assert_st_ok(engine_batch_delete(&b, key, ERASED_AT));
    else
        assert_st_ok(engine_batch_put(&b, key, ERASED_AT, SLICE_LIT("harmless")));
    st = replicator_propose(r, &lease, 0, &b);
    w.writes += st_ok(st);
    st_clear(st);
    engine_batch_deinit(&b);
}

static void write_until(size_t count)
{
    while (w.writes < count) {
        char                 scratch[64];
        struct cluster_node *n =
            stores_await_lease(&w.c, key_of(scratch, w.writes % SECRETS), 60 * SECOND_US);

        sim_do(w.c.sim, n->machine, write_next, n);
    }
}

static void ask_all(struct sim *s, void *arg)
{
    static const char           end[] = {KEY_SPACE_END};
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
    struct kv_span              span = {{table, sizeof table}, {end, sizeof end}};
    struct erase_order          order = {1, &span, 1, ERASED_AT, w.all_have_settled};
    uint64_t                    epochs = 1;
    bool                        are_done = true;

    w.all_have_settled = true;
    for (size_t id = 1; id <= NODES; id++) {
        struct erase_report report = {0};

        if (sim_node_is_up(w.c.nodes[id].machine) && w.c.nodes[id].is_ready)
            eraser_ask(w.erasers[id], &order, a, &report);
        w.all_have_settled = w.all_have_settled && report.has_settled;
        are_done = are_done && report.is_done;
        epochs = epochs * 1000003 + report.epoch;
    }
    w.is_done = are_done && epochs == w.epochs;
    w.epochs = are_done ? epochs : 0;
    if (!w.is_done)
        sim_after_us(s, ROUND_US, ask_all, arg);
}

static bool is_done(void *arg)
{
    (void)arg;
    return w.is_done;
}

static void search(struct env *env, void *arg)
{
    (void)arg;
    w.found = marks_find(env, "store", w.secrets, SECRETS);
}

static bool has_secret(size_t id)
{
    sim_do(w.c.sim, w.c.nodes[id].machine, search, NULL);
    return w.found != NULL;
}

static void expect_no_secret(size_t id)
{
    if (has_secret(id))
        fail_msg("seed %llu: node %zu has a secret in %s", (unsigned long long)sim_seed(w.c.sim),
                 id, w.found);
}

static void run_faults(int count, bool planned_only)
{
    struct store_faults f = {
        .c = &w.c, .key = {table, sizeof table}, .planned_only = planned_only, .left = count};

    f.splits = w.splits;
    store_faults_run(&f);
    w.splits = f.splits;
    stores_await_up(&w.c);
}

static void run_seed(uint64_t seed)
{
    size_t absent = 1 + seed % 3;

    w = (struct world){.c = {.rarely_flushes = seed % 5 == 0, .on_open = start_eraser}};
    for (size_t i = 0; i < SECRETS; i++)
        w.secrets[i] = mark_of(i);
    stores_open(&w.c, NODES, seed, NULL);
    stores_await_up(&w.c);
    store_faults_replicate(&w.c);
    write_until(SECRETS);
    assert_true(has_secret(absent));
    run_faults(4, true);
    sim_run_us(w.c.sim, 2 * SECOND_US);
    stores_crash(&w.c.nodes[absent], SIM_KILL); /* it misses the deletions */
    write_until(2 * SECRETS);
    sim_after_us(w.c.sim, 0, ask_all, NULL);
    if (seed % 2 == 0) {
        sim_run_us(w.c.sim, 30 * SECOND_US);
        assert_false(w.is_done);
        for (size_t id = 1; id <= NODES; id++) {
            if (id != absent)
                expect_no_secret(id);
        }
    }
    stores_restart(&w.c.nodes[absent]);
    stores_await_up(&w.c);
    run_faults(12, false);
    if (sim_run_until(w.c.sim, is_done, NULL, 120 * SECOND_US) != SIM_DONE)
        fail_msg("seed %llu: the erasure does not end", (unsigned long long)seed);
    for (int round = 0; round < 2; round++) {
        for (size_t id = 1; id <= NODES; id++)
            expect_no_secret(id);
        run_faults(round == 0 ? 6 : 0, false);
    }
    for (size_t id = 1; id <= NODES; id++)
        sim_do(w.c.sim, w.c.nodes[id].machine, stop_eraser, &w.c.nodes[id]);
    stores_close(&w.c);
}

static void test_faults(void **state)
{
    unsigned long long seed, last;

    (void)state;
    for (test_seed_range(&seed, &last, 10); test_at_seed(seed, last); seed++)
        run_seed(seed);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("when all stores are done, no disk has a secret, and none gets one again", test_faults),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
