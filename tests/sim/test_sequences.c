/* Clients of one sequence on four nodes with replicated stores; the fourth begins without a
 * replica. Every value is checked when its call returns.
 *
 * LINERA_SEEDS=FROM..TO selects the seeds. */
#include "tests/common/store_faults.h"

#include "env/worker.h"
#include "kv/fast_path.h"
#include "kv/kv.h"
#include "sql/catalog/internal.h"
#include "sql/sequence/sequence.h"
#include "sql/catalog/sequences/sequence.pb-c.h"

enum { NODES = 4, CLIENTS = 3, FAULTS = 12, THINK_US = 40 * 1000, SET_STEP = 1000000, CROWD = 50 };

enum scenario {
    SCENARIO_PLANNED, /* transfers, splits and moves */
    SCENARIO_FAULTS,  /* all faults, cancelled calls, returned values, and setval() */
    SCENARIO_QUIET,   /* no clients */
};

struct world {
    struct cluster    c;
    enum scenario     scenario;
    struct catalog    catalogs[NODES + 1]; /* only the part that sequences use */
    struct table_desc desc;
    bool              started, stopped, is_setting;
    int               running[NODES + 1];
    struct umap       seen;
    int64_t           highest, set_to; /* of calls that have returned */
    size_t            requests, offers_taken;
    const char       *wrong;
};

static struct world *world_of(const struct cluster_node *n)
{
    return CONTAINER_OF(n->c, struct world, c);
}

static void expect(struct world *w, bool holds, const char *otherwise)
{
    if (!holds && w->wrong == NULL)
        w->wrong = otherwise;
}

static bool succeeds(struct world *w, status st)
{
    enum status_code code = status_code(st);

    st_clear(st);
    expect(w,
           code == ST_SUCCESS || (w->scenario != SCENARIO_PLANNED &&
                                  (code == ST_CONNECTION_FAILURE || code == ST_CANCELLED)),
           status_code_name(code));
    return code == ST_SUCCESS;
}

/* ---- clients ---- */

static int64_t floor_of(const struct world *w)
{
    return MAX(w->highest, w->set_to);
}

/* As a worker does. */
static bool takes_offer(const struct cluster_node *n, struct sequence_run *run)
{
    struct world *w = world_of(n);
    bool          is_taken = sequence_offers_take(w->catalogs[n->id].sequences.offers, &w->desc, 1,
                                                  env_mono_us(n->env), run);

    w->offers_taken += is_taken;
    return is_taken;
}

static void take(struct env *env, void *arg)
{
    const struct cluster_node *n = arg;
    struct world              *w = world_of(n);
    int64_t                    floor = floor_of(w);
    struct sequence_run        run;

    (void)env;
    if (!takes_offer(n, &run) &&
        !succeeds(w, sequence_ask_next(&w->catalogs[n->id], &w->desc, 1, &run)))
        return;
    for (int64_t v = run.first; v <= run.last; v++)
        expect(w, umap_put(&w->seen, (uint64_t)v, w) == NULL, "a value came twice");
    expect(w, run.first > floor, "a value came out of order");
    w->highest = MAX(w->highest, run.last);
}

/* As a statement that fails: nobody sees its values. Others may take or set some meanwhile. */
static void take_and_return(struct world *w, struct cluster_node *n)
{
    struct catalog     *c = &w->catalogs[n->id];
    struct sequence_run run;

    if (!succeeds(w, sequence_ask_next(c, &w->desc, 1 + (uint32_t)env_rand_below(n->env, 3), &run)))
        return;
    for (int copies = 0; copies < 2; copies++) { /* the second as after a lost answer */
        st_clear(env_sleep_us(n->env, env_rand_below(n->env, THINK_US / 4)));
        (void)succeeds(w, sequence_ask_return(c, &w->desc, &run));
    }
}

static void take_and_cancel(struct cluster_node *n)
{
    struct fiber *f;

    assert_st_ok(env_spawn(n->env, "cancelled", take, n, &f));
    st_clear(env_sleep_us(n->env, env_rand_below(n->env, 2000)));
    fiber_cancel(f);
    fiber_join(f);
}

static void look(struct world *w, struct catalog *c)
{
    int64_t                  floor = floor_of(w);
    struct sequence_position p;

    if (succeeds(w, sequence_ask_position(c, &w->desc, &p)))
        expect(w, p.last >= floor, "last_value is behind");
}

/* One call at a time, always upwards. A call that fails may take effect later, so it is the
 * last. */
static void set(struct world *w, struct catalog *c)
{
    struct sequence_position to = {w->set_to + SET_STEP, true};

    w->is_setting = true;
    if (!succeeds(w, sequence_ask_set(c, &w->desc, to)))
        return;
    w->set_to = to.last;
    w->is_setting = false;
}

static void client_main(struct env *env, void *arg)
{
    struct cluster_node *n = arg;
    struct world        *w = world_of(n);

    while (!w->started)
        st_clear(env_sleep_us(env, THINK_US));
    while (!w->stopped) {
        uint64_t dice = env_rand_below(env, 12);

        if (dice == 0)
            look(w, &w->catalogs[n->id]);
        else if (dice == 1 && w->scenario != SCENARIO_PLANNED)
            take_and_cancel(n);
        else if (dice > 9 && w->scenario != SCENARIO_PLANNED)
            take_and_return(w, n);
        else if (dice < 4 && w->scenario != SCENARIO_PLANNED && !w->is_setting &&
                 sim_seed(w->c.sim) % 2 == 0)
            set(w, &w->catalogs[n->id]);
        else
            take(env, n);
        if (dice == 5) { /* before the offer expires */
            st_clear(env_sleep_us(env, env_rand_below(env, THINK_US / 4)));
            take(env, n);
        }
        st_clear(env_sleep_us(env, env_rand_below(env, THINK_US)));
    }
    w->running[n->id]--;
}

/* ---- nodes ---- */

static size_t all_nodes(void *ctx, uint64_t *nodes, size_t max)
{
    (void)ctx;
    for (size_t i = 0; i < NODES && i < max; i++)
        nodes[i] = i + 1;
    return NODES;
}

static status intercept(void *ctx, const struct rpc_peer *from, const ProtobufCMessage *request,
                        struct arena *arena, ProtobufCMessage **answer)
{
    const struct cluster_node *n = ctx;
    struct world              *w = world_of(n);

    w->requests++;
    return sequence_serve(&w->catalogs[n->id], from, request, arena, answer);
}

static void open_worker(UNUSED struct env *env, void *kv)
{
    kv_worker_open(kv);
}

static void serve(struct cluster_node *n)
{
    struct world     *w = world_of(n);
    struct catalog   *c = &w->catalogs[n->id];
    struct kv        *kv;
    struct env       *worker;
    struct kv_options o = {.clock = n->clock,
                           .engine = n->engine,
                           .replicator = store_replicator(n->store),
                           .rpc = n->rpc,
                           .node_id = n->id,
                           .nodes = all_nodes};

    *c = (struct catalog){.env = n->env, .heap = env_heap(n->env)};
    assert_st_ok(kv_open(n->env, &o, &kv));
    assert_st_ok(txn_system_new(n->env, n->clock, kv, &c->txns));
    assert_st_ok(worker_start(n->env, &worker)); /* without one, nothing is offered */
    env_call(worker, open_worker, kv);
    sequences_open(c);
    rpc_off(n->rpc, RPC_SEQUENCE);
    rpc_on_call(n->rpc, RPC_SEQUENCE, &sequence__request__descriptor, intercept, n);
    store_on_lease_move(n->store, sequences_on_lease_transfer, c);
    w->running[n->id] = w->scenario == SCENARIO_QUIET ? 0 : CLIENTS;
    for (int i = 0; i < w->running[n->id]; i++)
        assert_st_ok(env_spawn(n->env, "client", client_main, n, NULL));
}

static void world_open(struct world *w, uint64_t seed, enum scenario scenario, uint32_t bugs)
{
    static const int64_t caches[] = {1, 1, 1, 7, 50};
    struct sim_options   o = {.clock_skew_max_us = 20 * 1000, .clock_drift_max_ppm = 200};

    *w = (struct world){.c = {.on_open = serve, .options.bugs = bugs},
                        .scenario = scenario,
                        .desc = {.name = "s", .storage_id = 20000}};
    w->desc.sequence = (struct sequence_desc){.first = 1,
                                              .increment = 1,
                                              .min = 1,
                                              .max = INT64_MAX,
                                              .cache = caches[seed % ARRAY_LEN(caches)]};
    umap_init(&w->seen, NULL);
    stores_open(&w->c, NODES, seed, &o);
    store_faults_replicate(&w->c);
    w->started = true;
}

static void world_close(struct world *w)
{
    sim_free(w->c.sim);
    umap_deinit(&w->seen);
}

/* ---- runs ---- */

static bool clients_have_ended(void *arg)
{
    const struct world *w = arg;

    for (int n = 1; n <= NODES; n++) {
        if (w->running[n] > 0)
            return false;
    }
    return true;
}

/* What went wrong; NULL: nothing. */
static const char *run_seed(uint64_t seed, enum scenario scenario, uint32_t bugs)
{
    SCOPED(buf) struct buf key = {0};
    struct world           w;
    struct store_faults    f = {
           .c = &w.c, .planned_only = scenario == SCENARIO_PLANNED, .left = FAULTS};
    size_t count;

    world_open(&w, seed, scenario, bugs);
    catalog_key_sequence(&key, w.desc.storage_id);
    f.key = buf_slice(&key);
    store_faults_run(&f);
    w.stopped = true;
    expect(&w, sim_run_until(w.c.sim, clients_have_ended, &w, 60 * SECOND_US) == SIM_DONE,
           "a client is stuck");
    count = umap_count(&w.seen);
    sim_do(w.c.sim, w.c.nodes[NODES].machine, take, &w.c.nodes[NODES]);
    expect(&w, umap_count(&w.seen) > count, "the sequence does not serve after the faults");
    expect(&w, scenario != SCENARIO_PLANNED || umap_count(&w.seen) == (size_t)w.highest,
           "values were skipped");
    expect(&w, scenario != SCENARIO_PLANNED || w.desc.sequence.cache > 1 || w.offers_taken > 0,
           "no offer was taken");
    world_close(&w);
    return w.wrong;
}

static void run_seeds(enum scenario scenario)
{
    unsigned long long from, to;

    for (test_seed_range(&from, &to, 10); test_at_seed(from, to); from++) {
        const char *wrong = run_seed(from, scenario, 0);

        if (wrong != NULL)
            fail_seed(from, "%s", wrong);
    }
}

static void planned(void **state)
{
    (void)state;
    run_seeds(SCENARIO_PLANNED);
}

static void faults(void **state)
{
    (void)state;
    run_seeds(SCENARIO_FAULTS);
}

static bool fails(uint64_t seed, uint32_t bug)
{
    return run_seed(seed, SCENARIO_FAULTS, bug) != NULL;
}

static void planted(void **state)
{
    (void)state;
    test_notices(fails, STORE_BUG_STALE_LEASE, "a lease that lasts too long", 200);
}

static void batches(void **state)
{
    struct world w;

    (void)state;
    world_open(&w, 1, SCENARIO_QUIET, 0);
    for (int i = 0; i < CROWD; i++)
        assert_st_ok(env_spawn(w.c.nodes[2].env, "client", take, &w.c.nodes[2], NULL));
    (void)sim_run_us(w.c.sim, SECOND_US);
    assert_null(w.wrong);
    assert_int_equal(w.highest, CROWD);
    assert_int_equal(w.requests, 2);
    world_close(&w);
}

static void send_directly(struct env *env, void *arg)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);
    struct cluster_node        *n = arg;
    Sequence__Request           q = SEQUENCE__REQUEST__INIT;
    Sequence__Position          to = SEQUENCE__POSITION__INIT;

    q.storage_id = world_of(n)->desc.storage_id;
    q.set = &to;
    to.last = 100;
    assert_st_code(rpc_call(n->rpc, 1, RPC_SEQUENCE, &q.base, 0, a, NULL, NULL),
                   ST_PROTOCOL_VIOLATION);
    q.increment = q.cache = 1;
    for (int i = 0; i < 2; i++) {
        assert_st_ok(rpc_call(n->rpc, 1, RPC_SEQUENCE, &q.base, 0, a, NULL, NULL));
        take(env, n);
    }
}

static void repeated_set(void **state)
{
    struct world w;

    (void)state;
    world_open(&w, 1, SCENARIO_QUIET, 0);
    sim_do(w.c.sim, w.c.nodes[2].machine, send_directly, &w.c.nodes[2]);
    assert_int_equal(w.highest, 101);
    world_close(&w);
}

/* The holder of the sequence's key may wait for the split, as a large commit does. */
static void split_under_lock(struct env *env, void *arg)
{
    struct cluster_node   *n = arg;
    struct world          *w = world_of(n);
    SCOPED(buf) struct buf key = {.heap = env_heap(env)};
    struct txn            *t;

    take(env, n);
    catalog_key_sequence(&key, w->desc.storage_id);
    assert_st_ok(txn_begin(w->catalogs[n->id].txns, NULL, &t));
    assert_st_ok(txn_lock(t, buf_slice(&key), LOCK_UPDATE, LOCK_WAIT, NULL));
    assert_st_ok(store_split(n->store, RANGE_FIRST, SLICE_LIT("\x7f"), 2));
    txn_free(t);
    take(env, n);
    w->stopped = true;
}

static void split_goes_on(void **state)
{
    struct world w;

    (void)state;
    world_open(&w, 1, SCENARIO_QUIET, 0);
    assert_st_ok(env_spawn(w.c.nodes[1].env, "client", split_under_lock, &w.c.nodes[1], NULL));
    (void)sim_run_us(w.c.sim, 10 * SECOND_US);
    assert_true(w.stopped);
    assert_null(w.wrong);
    world_close(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("transfers of the lease, splits and moves skip no value", planned),
        T("under faults values come once and in order, and setval() holds", faults),
        T("a planted lease that lasts too long is noticed", planted),
        T("sessions that arrive during a request share the next one", batches),
        T("a malformed setval() is refused, and a repeated one does nothing", repeated_set),
        T("a split does not wait for ever for a sequence whose key is held", split_goes_on),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
