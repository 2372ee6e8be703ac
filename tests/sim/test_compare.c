/* Comparisons of replicas in the simulator. LINERA_SEEDS=FROM..TO selects the seeds.
 *
 * For tests of the programs, "test_compare plant DIR KEY [VALUE]" overwrites or deletes a key in
 * the store of a stopped node. */
#include "tests/common/store_faults.h"

#include "range/keys.h"
#include "range/replica/store_compare.h"

enum { NODES = 4, KEYS = 300, FAULTS = 12, WRITE_US = 10 * 1000, COMPARE_US = 100 * 1000 };

struct world {
    struct cluster    c;
    bool              is_busy;
    size_t            complete, alarms;
    struct arena     *arena;
    struct comparison result;
};

static slice key_of(char text[16], uint64_t number)
{
    snprintf(text, 16, "\005k%03u", (unsigned)number);
    return slice_cstr(text);
}

/* Write directly to the engine, bypassing Raft. A NULL value deletes. */
static void plant(struct env *env, struct engine *e, slice key, hlc_ts ts, const char *value)
{
    struct engine_batch b;

    engine_batch_init(&b, env_heap(env));
    assert_st_ok(value != NULL ? engine_batch_put(&b, key, ts, slice_cstr(value))
                               : engine_batch_delete(&b, key, ts));
    assert_st_ok(engine_commit(e, &b, true));
    engine_batch_deinit(&b);
}

/* Compare the range of the key, from node `n`. */
static status compare(const struct cluster_node *n, slice key, struct arena *a,
                      struct comparison *c)
{
    const struct cluster_node *holder = stores_leaseholder(n->c, key);
    struct range_info          info;

    if (holder == NULL || !store_range_of(holder->store, key, &info))
        return STATUS_NO_DATA;
    *c = (struct comparison){
        .range_id = info.desc->id, .nodes = {holder->id}, .node_count = 1, .with_meta = true};
    for (size_t i = 0; i < info.desc->replica_count; i++) {
        if (info.desc->replicas[i].node_id != holder->id)
            c->nodes[c->node_count++] = info.desc->replicas[i].node_id;
    }
    return store_compare(n->store, a, c);
}

/* ---- no false alarms ---- */

static void writer_main(struct env *env, void *arg)
{
    struct cluster_node *n = arg;
    const struct world  *w = CONTAINER_OF(n->c, struct world, c);
    char                 text[16];

    while (w->is_busy) {
        st_clear(stores_put(n, key_of(text, env_rand_below(env, KEYS)), SLICE_LIT("v"), 0));
        st_clear(env_sleep_us(env, env_rand_below(env, WRITE_US)));
    }
}

static void comparer_main(struct env *env, void *arg)
{
    const struct cluster_node *n = arg;
    struct world              *w = CONTAINER_OF(n->c, struct world, c);
    char                       text[16];

    while (w->is_busy) {
        SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);
        struct comparison           c = {0};
        status                      st = compare(n, key_of(text, env_rand_below(env, KEYS)), a, &c);

        w->alarms += c.difference_count;
        w->complete += st_ok(st) && c.node_count > 1 && c.failure_count == 0;
        st_clear(st);
        st_clear(env_sleep_us(env, env_rand_below(env, COMPARE_US)));
    }
}

static void serve(struct cluster_node *n)
{
    for (int i = 0; i < 2; i++)
        assert_st_ok(env_spawn(n->env, "writer", writer_main, n, NULL));
    assert_st_ok(env_spawn(n->env, "comparer", comparer_main, n, NULL));
}

static bool is_idle(void *arg)
{
    const struct cluster *c = arg;
    struct store_work     work = {0};

    for (size_t i = 1; i <= c->count && work.background == 0; i++)
        store_work(c->nodes[i].store, &work);
    return work.background == 0;
}

static void no_false_alarms(void **state)
{
    unsigned long long from, to;
    char               text[16];

    (void)state;
    for (test_seed_range(&from, &to, 6); test_at_seed(from, to); from++) {
        struct world        w = {.c.on_open = serve, .is_busy = true};
        struct store_faults f = {.c = &w.c, .key = key_of(text, 155), .left = FAULTS};

        stores_open(&w.c, NODES, from, NULL);
        store_faults_replicate(&w.c);
        store_faults_run(&f);
        w.is_busy = false;
        if (sim_run_until(w.c.sim, is_idle, &w.c, 120 * SECOND_US) != SIM_DONE)
            fail_seed(from, "%s", "a snapshot is never released");
        if (w.alarms > 0 || w.complete == 0)
            fail_seed(from, "%zu alarms in %zu comparisons", w.alarms, w.complete);
        sim_free(w.c.sim);
    }
}

/* ---- planted differences ---- */

static void fill(struct env *env, void *arg)
{
    char text[16];

    (void)env;
    for (int i = 0; i < KEYS; i++)
        assert_st_ok(stores_put(arg, key_of(text, i), SLICE_LIT("v"), 0));
}

static void spoil_some(struct env *env, void *arg)
{
    const struct cluster_node *n = arg;
    hlc_ts                     ts = hlc_last(n->clock) + 1;
    char                       text[16];

    plant(env, n->engine, key_of(text, 0), ts, NULL);
    plant(env, n->engine, key_of(text, 77), ts, "w");
    plant(env, n->engine, key_of(text, KEYS), ts, "v");
    /* Garbage that the others have collected. */
    plant(env, n->engine, key_of(text, 5), 1, "old");
    plant(env, n->engine, key_of(text, KEYS + 1), ts, NULL);
}

static void spoil_all(struct env *env, void *arg)
{
    const struct cluster_node *n = arg;
    char                       text[16];

    for (int i = 0; i < KEYS; i++)
        plant(env, n->engine, key_of(text, i), hlc_last(n->clock) + 1, NULL);
}

static void compare_first(struct env *env, void *arg)
{
    struct world *w = arg;

    (void)env;
    assert_st_ok(compare(&w->c.nodes[NODES], SLICE_EMPTY, w->arena, &w->result));
}

static void spoil_and_compare(struct world *w, uint64_t node, env_fn *spoil)
{
    stores_open(&w->c, NODES, 1, NULL);
    store_faults_replicate(&w->c);
    sim_do(w->c.sim, w->c.nodes[1].machine, fill, &w->c.nodes[1]);
    sim_do(w->c.sim, w->c.nodes[node].machine, spoil, &w->c.nodes[node]);
    sim_do(w->c.sim, w->c.nodes[NODES].machine, compare_first, w);
    stores_close(&w->c);
}

static void finds_keys(void **state)
{
    static const struct {
        uint64_t             key;
        enum replica_problem problem;
    } expected[] = {{0, REPLICA_KEY_MISSING}, {77, REPLICA_KEY_WRONG}, {KEYS, REPLICA_KEY_SURPLUS}};
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
    char                        text[16];

    (void)state;
    for (uint64_t node = 1; node <= 3; node++) {
        struct world w = {.arena = a};

        spoil_and_compare(&w, node, spoil_some);
        assert_int_equal(w.result.keys, KEYS + 1);
        assert_int_equal(w.result.difference_count, ARRAY_LEN(expected));
        for (size_t i = 0; i < ARRAY_LEN(expected); i++) {
            assert_int_equal(w.result.differences[i].node_id, node);
            assert_int_equal(w.result.differences[i].problem, expected[i].problem);
            assert_true(slice_eq(w.result.differences[i].key, key_of(text, expected[i].key)));
        }
    }
}

static void stops_at_limit(void **state)
{
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
    struct world                w = {.arena = a};

    (void)state;
    spoil_and_compare(&w, 2, spoil_all);
    assert_int_equal(w.result.difference_count, REPLICA_DIFFERENCES_MAX);
    assert_false(w.result.is_partial);
}

/* ---- for tests of the programs ---- */

static void plant_main(struct env *env, void *arg)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);
    char *const                *words = arg;
    struct engine_options       o = {.path = words[0], .must_exist = true};
    struct engine              *e;
    slice                       key;

    assert_st_ok(key_parse(a, words[1], &key));
    assert_st_ok(engine_open(env, &o, &e));
    plant(env, e, key, hlc_make(env_wall_us(env), 0), words[2]);
    engine_close(e);
    env_stop(env);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        T("sound replicas never differ, under writes and faults", no_false_alarms),
        T("a missing, wrong or surplus key is found with its node; garbage is not", finds_keys),
        T("a comparison ends after a hundred differences", stops_at_limit),
    };
    struct env *env;

    if (argc < 4 || strcmp(argv[1], "plant") != 0)
        return cmocka_run_group_tests(tests, NULL, NULL);
    assert_st_ok(env_new(NULL, &env));
    assert_st_ok(env_spawn(env, "plant", plant_main, argv + 2, NULL));
    env_run(env);
    env_free(env);
    return 0;
}
