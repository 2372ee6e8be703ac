/* Ranges with several spans: their descriptors, and stores that split, merge and move them. */
#include "base/prng.h"
#include "range/keys.h"
#include "range/replica/gc_threshold.h"
#include "range/reshape.h"
#include "tests/unit/range/store_fixture.h"

/* The bounds are those of KEYS keys, so a set of keys is a bit mask. */
enum { KEYS = 12, ALL = (1 << KEYS) - 1, MS = 1000 };

static slice key_at(unsigned i)
{
    static const char keys[] = "\5a\5b\5c\5d\5e\5f\5g\5h\5i\5j\5k\5l";

    return slice_make(keys + 2 * i, 2);
}

static slice bound_at(unsigned i)
{
    return i == 0 || i == KEYS ? SLICE_EMPTY : key_at(i);
}

/* One span for each key, so neighbours touch. */
static struct span_list list_of(struct arena *a, unsigned mask)
{
    struct kv_span *spans = ARENA_ARRAY(a, struct kv_span, KEYS);
    size_t          count = 0;

    for (unsigned i = 0; i < KEYS; i++) {
        if (mask >> i & 1)
            spans[count++] = (struct kv_span){bound_at(i), bound_at(i + 1)};
    }
    return (struct span_list){spans, count};
}

static unsigned mask_of_list(struct span_list l)
{
    unsigned mask = 0;

    assert_true(span_list_is_valid(l));
    for (unsigned i = 0; i < KEYS; i++)
        mask |= (unsigned)span_list_has(l, key_at(i)) << i;
    assert_int_equal(l.count, __builtin_popcount(mask & ~(mask << 1)));
    return mask;
}

static unsigned mask_of(const struct range_desc *d)
{
    unsigned mask = 0;

    for (unsigned i = 0; i < KEYS; i++)
        mask |= (unsigned)range_desc_has(d, key_at(i)) << i;
    return mask;
}

/* ---- descriptors ---- */

static struct range_desc desc_of(struct arena *a, uint64_t id, unsigned mask)
{
    struct range_desc d = {.id = id, .generation = 1, .next_replica_id = 1};

    range_desc_set_spans(a, &d, span_list_union(a, list_of(a, mask), list_of(a, 0)));
    return d;
}

static void sets_of_keys(UNUSED void **state)
{
    struct prng random;

    prng_init(&random, test_seed(1));
    for (int round = 0; round < 2000; round++) {
        SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
        SCOPED(buf) struct buf      bytes = {0};
        unsigned                    x = 1 + (unsigned)prng_below(&random, ALL),
                 y = (unsigned)prng_below(&random, ALL + 1);
        unsigned          from = (unsigned)prng_below(&random, KEYS);
        unsigned          to = from + 1 + (unsigned)prng_below(&random, KEYS - from);
        unsigned          run = (1u << to) - (1u << from);
        struct range_desc d = desc_of(a, 1, x), decoded;
        slice             rest;

        assert_int_equal(mask_of_list(span_list_union(a, list_of(a, x), list_of(a, y))), x | y);
        assert_int_equal(mask_of_list(span_list_intersect(a, list_of(a, x), list_of(a, y))), x & y);
        assert_int_equal(mask_of_list(span_list_subtract(a, list_of(a, x), list_of(a, y))), x & ~y);
        assert_int_equal(range_desc_overlaps(&d, bound_at(from), bound_at(to)), (x & run) != 0);
        assert_int_equal(range_desc_covers(&d, bound_at(from), bound_at(to)), (x & run) == run);
        range_desc_encode(&d, &bytes);
        rest = buf_slice(&bytes);
        assert_int_equal(rest.data[0], d.gaps.size > 0 ? 3 : 1); /* older releases read 1 and 2 */
        assert_true(range_desc_take(&rest, &decoded));
        assert_int_equal(mask_of_list(range_desc_spans(a, &decoded)), x);
    }
}

static void damaged_gaps(UNUSED void **state)
{
    const slice cases[] = {SLICE_LIT("\2\5c"),      SLICE_LIT("\2\5d\2\5c"),
                           SLICE_LIT("\2\5c\2\5c"), SLICE_LIT("\2\5b\2\5c"),
                           SLICE_LIT("\2\5c\2\5f"), SLICE_LIT("\2\5c\7\5d")};

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        SCOPED(buf) struct buf bytes = {0};
        struct range_desc d = {.id = 1, .start = key_at(1), .end = key_at(5), .gaps = cases[i]};
        slice             rest;

        range_desc_encode(&d, &bytes);
        rest = buf_slice(&bytes);
        assert_false(range_desc_take(&rest, &d));
    }
}

static struct range_desc frozen_for(struct range_desc d, const struct range_desc *left, hlc_ts ts)
{
    d.generation++;
    d.frozen_for = left->generation;
    d.left_id = left->id;
    d.frozen_ts = ts;
    return d;
}

/* The merged keys are split off again, and more merges follow than a descriptor remembers. */
static void fate_of_a_merge(UNUSED void **state)
{
    for (int commits = 0; commits < 2; commits++) {
        SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
        struct range_desc left = desc_of(a, 1, 1), frozen = frozen_for(desc_of(a, 2, 4), &left, 1);

        assert_false(range_unfreezes(&left, &frozen) || range_supersedes(&left, &frozen));
        left.generation += !commits;
        if (commits) {
            left = range_merged(a, &left, &frozen);
            left = range_divide(a, &left, list_of(a, 4), list_of(a, 0), 3).left;
        }
        for (unsigned i = 0; i <= RANGE_MERGES_KEPT; i++) {
            struct range_desc other = frozen_for(desc_of(a, 10 + i, 8u << i), &left, 2 + i);

            assert_int_equal(range_unfreezes(&left, &frozen), !commits);
            assert_int_equal(range_supersedes(&left, &frozen), commits && i < RANGE_MERGES_KEPT);
            left = range_merged(a, &left, &other);
        }
        assert_false(range_unfreezes(&left, &frozen));
    }
}

/* ---- stores ---- */

struct world {
    struct cluster c;
    uint64_t       last_id, values;
    uint64_t       acknowledged[KEYS]; /* values only increase */
    bool           is_calm, has_failed;
    uint64_t       merges, wide_writes;
};

struct task {
    struct world        *w;
    struct cluster_node *n;
    unsigned             key, other, mask;
    enum status_code     code;
};

static uint64_t range_of(struct cluster_node *n, unsigned key)
{
    struct range_info info;

    return n->store != NULL && store_range_of(n->store, key_at(key), &info) ? info.desc->id : 0;
}

static void end_task(struct task *t, status st)
{
    t->code = status_code(st);
    st_clear(st);
}

static void split_task(struct env *env, void *arg)
{
    struct task                *t = arg;
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);
    struct span_list            l = list_of(a, t->mask);

    end_task(t, store_split_spans(t->n->store, range_of(t->n, t->key), l.spans, l.count,
                                  ++t->w->last_id));
}

static void merge_task(UNUSED struct env *env, void *arg)
{
    struct task *t = arg;

    end_task(t, store_merge(t->n->store, range_of(t->n, t->key), range_of(t->n, t->other)));
    t->w->merges += t->code == ST_SUCCESS;
}

static enum status_code run(struct world *w, env_fn *fn, struct task t)
{
    t.w = w;
    t.n = stores_await_lease(&w->c, key_at(t.key), 2 * SECOND_US);
    sim_do(w->c.sim, t.n->machine, fn, &t);
    (void)sim_run_us(w->c.sim, 50 * MS);
    return t.code;
}

static unsigned keys_at(struct cluster_node *n, unsigned key)
{
    struct range_info info;

    return store_range_of(n->store, key_at(key), &info) ? mask_of(info.desc) : 0;
}

static void open_world(struct world *w, size_t nodes, uint64_t seed)
{
    static const uint64_t others[] = {2, 3};

    w->last_id = RANGE_FIRST;
    stores_open(&w->c, nodes, seed, NULL);
    stores_await_up(&w->c);
    (void)stores_await_lease(&w->c, KEY, SECOND_US);
    assert_int_equal(add_replicas(&w->c.nodes[1], RANGE_FIRST, others, 2), ST_SUCCESS);
}

static void split_and_merge(UNUSED void **state)
{
    struct world         w = {0};
    struct cluster_node *n = &w.c.nodes[1];

    open_world(&w, 3, test_seed(1));
    assert_int_equal(run(&w, split_task, (struct task){.mask = 0}), ST_INVALID_PARAMETER_VALUE);
    assert_int_equal(run(&w, split_task, (struct task){.mask = ALL}), ST_INVALID_PARAMETER_VALUE);
    assert_int_equal(run(&w, split_task, (struct task){.mask = 0x222}), ST_SUCCESS);
    assert_int_equal(run(&w, split_task, (struct task){.mask = 0x777}), ST_SUCCESS);
    assert_int_equal(keys_at(n, 0), 0x555);
    assert_int_equal(range_of(n, 0), RANGE_FIRST);
    assert_int_equal(keys_at(n, 1), 0x222);
    assert_int_equal(keys_at(n, 3), 0x888);
    assert_int_equal(run(&w, merge_task, (struct task){.key = 3, .other = 1}),
                     ST_INVALID_PARAMETER_VALUE);
    assert_int_equal(run(&w, merge_task, (struct task){.key = 1, .other = 3}), ST_SUCCESS);
    for (size_t i = 1; i <= 3; i++) {
        stores_crash(&w.c.nodes[i], SIM_POWER_LOSS);
        stores_restart(&w.c.nodes[i]);
    }
    stores_await_up(&w.c);
    (void)sim_run_us(w.c.sim, 2 * SECOND_US);
    for (size_t i = 1; i <= 3; i++)
        assert_int_equal(keys_at(&w.c.nodes[i], 11), 0xaaa);
    stores_close(&w.c);
}

static void flush_main(UNUSED struct env *env, void *engine)
{
    assert_st_ok(engine_checkpoint(engine));
}

static bool is_frozen(void *arg)
{
    struct range_info info;
    struct raft_peer  peers[2];
    struct store     *s = ((struct task *)arg)->n->store;

    return store_range_of(s, key_at(((struct task *)arg)->other), &info) &&
           info.desc->frozen_for != 0 && store_range_peers(s, info.desc->id, peers, 2) == 2 &&
           peers[0].match == info.raft.last && peers[1].match == info.raft.last;
}

/* Node 3 has the freeze, and misses the merge and a split of `moved`. */
static void miss_a_merge(unsigned moved)
{
    struct world         w = {.c.options.log_size_max = 100};
    struct cluster_node *n = &w.c.nodes[1], *late = &w.c.nodes[3];
    struct task          merge = {&w, n, .key = 1, .other = 4};

    open_world(&w, 3, test_seed(1));
    for (unsigned i = 0; i < KEYS; i++)
        assert_int_equal(put(n, key_at(i), "old"), ST_SUCCESS);
    assert_int_equal(run(&w, split_task, (struct task){.mask = 0x106}), ST_SUCCESS);
    assert_int_equal(run(&w, split_task, (struct task){.mask = 0x450}), ST_SUCCESS);
    assert_st_ok(env_spawn(n->env, "merge", merge_task, &merge, NULL));
    assert_int_equal(sim_run_until(w.c.sim, is_frozen, &merge, SECOND_US), SIM_DONE);
    stores_crash(late, SIM_POWER_LOSS);
    (void)sim_run_us(w.c.sim, 100 * MS);
    assert_int_equal(run(&w, split_task, (struct task){.key = 1, .mask = moved}), ST_SUCCESS);
    for (int i = 0; i < 40; i++)
        assert_int_equal(put(n, key_at(1), "fills the log"), ST_SUCCESS);
    sim_do(w.c.sim, n->machine, flush_main, n->engine);
    (void)sim_run_us(w.c.sim, SECOND_US);
    stores_restart(late);
    stores_await_up(&w.c);
    for (unsigned i = 0; i < KEYS; i++) {
        check_equal(&w.c, range_of(n, i), 3);
        assert_int_equal(keys_at(late, i), keys_at(n, i));
    }
    assert_int_equal(store_range_count(late->store), 3);
    stores_close(&w.c);
}

static void missed_merges(UNUSED void **state)
{
    static const unsigned moved[] = {0x010, 0x040, 0x450, 0x014, 0x104, 0x554};

    for (size_t i = 0; i < ARRAY_LEN(moved); i++)
        miss_a_merge(moved[i]);
}

enum { THRESHOLD = 7 };

static void save_thresholds(struct env *env, void *engine)
{
    struct threshold_map kept;

    threshold_map_init(&kept, env_heap(env));
    threshold_map_add(&kept, SLICE_EMPTY, HLC_TS_MAX);
    threshold_map_add(&kept, key_at(KEYS - 1), 1);
    assert_st_ok(threshold_save_own(engine, env_heap(env), THRESHOLD, &kept, false));
    threshold_map_deinit(&kept);
}

/* Sets `mask` to the keys that have received the threshold. */
static void load_thresholds(struct env *env, void *arg)
{
    struct task               *t = arg;
    struct received_thresholds r;

    assert_st_ok(threshold_load_received(t->n->engine, env_heap(env), &r));
    for (unsigned i = 0; i < KEYS; i++)
        t->mask |= (unsigned)(threshold_map_at(&r.spans, key_at(i)) == THRESHOLD) << i;
    threshold_map_deinit(&r.spans);
}

static void thresholds_of_spans(UNUSED void **state)
{
    struct world         w = {0};
    struct cluster_node *n = &w.c.nodes[1];
    struct task          received = {.n = &w.c.nodes[4]};

    open_world(&w, 4, test_seed(1));
    assert_int_equal(run(&w, split_task, (struct task){.mask = 0x222}), ST_SUCCESS);
    assert_int_equal(put(n, key_at(1), "row"), ST_SUCCESS);
    sim_do(w.c.sim, n->machine, save_thresholds, n->engine);
    assert_int_equal(add_replicas(n, range_of(n, 1), &(uint64_t){4}, 1), ST_SUCCESS);
    sim_do(w.c.sim, received.n->machine, load_thresholds, &received);
    assert_int_equal(received.mask, 0x222);
    stores_close(&w.c);
}

/* Give `key` a meta key, and a row of 64 KiB. */
static void fill_task(struct env *env, void *arg)
{
    static const char      row[64 << 10];
    struct task           *t = arg;
    struct replicator     *r = store_replicator(t->n->store);
    SCOPED(buf) struct buf meta = {.heap = env_heap(env)};
    struct range_lease     lease;
    struct engine_batch    b;
    uint64_t               leader;
    hlc_ts                 ts;

    assert_st_ok(hlc_now(t->n->clock, &ts));
    assert_int_equal(replicator_find(r, key_at(t->key), &lease, &leader), RANGE_HERE);
    key_append_local(&meta, key_at(t->key));
    buf_append_cstr(&meta, "test");
    engine_batch_init(&b, env_heap(env));
    assert_st_ok(engine_batch_put_meta(&b, buf_slice(&meta), SLICE_LIT("record")));
    assert_st_ok(engine_batch_put(&b, key_at(t->key), ts, slice_make(row, sizeof row)));
    end_task(t, replicator_propose(r, &lease, 0, &b));
    engine_batch_deinit(&b);
}

static bool has_ingested(void *node)
{
    return metric_get(&engine_metrics(((struct cluster_node *)node)->engine)->ingests) > 0;
}

/* The small range is installed through the log, so its descriptor and its row are in the memtable,
 * between the spans of the large one. */
static void snapshot_between_ranges(UNUSED void **state)
{
    struct world                 w = {.c.rarely_flushes = true};
    struct cluster_node         *n = &w.c.nodes[1], *added = &w.c.nodes[4];
    const struct engine_metrics *m;
    struct engine_level          levels[ENGINE_LEVELS];
    uint64_t                     flushes;
    struct change add = {n, RANGE_FIRST, .change = {.add = &added->id, .add_count = 1}};

    open_world(&w, 4, test_seed(1));
    m = engine_metrics(added->engine);
    assert_int_equal(run(&w, split_task, (struct task){.mask = 0x222}), ST_SUCCESS);
    assert_int_equal(put(n, key_at(1), "row"), ST_SUCCESS);
    for (unsigned key = 0; key < KEYS; key += 4)
        assert_int_equal(run(&w, fill_task, (struct task){.key = key}), ST_SUCCESS);
    flushes = metric_get(&m->checkpoints);
    assert_int_equal(add_replicas(n, range_of(n, 1), &added->id, 1), ST_SUCCESS);
    assert_int_equal(metric_get(&m->ingests), 0);
    assert_st_ok(env_spawn(n->env, "change", change_main, &add, NULL));
    assert_int_equal(sim_run_until(w.c.sim, has_ingested, added, SECOND_US), SIM_DONE);
    engine_levels(added->engine, levels); /* before a compaction can drop tombstones */
    for (size_t i = 0; i < ENGINE_LEVELS; i++)
        assert_int_equal(levels[i].clears, 0);
    check_equal(&w.c, RANGE_FIRST, 4);
    check_equal(&w.c, range_of(n, 1), 4);
    assert_int_equal(metric_get(&m->checkpoints), flushes);
    stores_close(&w.c);
}

/* ---- random changes under faults ---- */

/* Write all keys of a range in one batch. */
static void write_range(struct world *w, struct cluster_node *n, unsigned first)
{
    struct replicator  *r = store_replicator(n->store);
    struct range_lease  lease;
    struct engine_batch b;
    uint64_t            leader, value = ++w->values;
    unsigned            mask = 0;
    hlc_ts              ts;
    status              st;
    char                bytes[sizeof value];

    assert_st_ok(hlc_now(n->clock, &ts));
    if (replicator_find(r, key_at(first), &lease, &leader) != RANGE_HERE)
        return;
    put_u64le(bytes, value);
    engine_batch_init(&b, env_heap(n->env));
    for (unsigned i = 0; i < KEYS; i++) {
        if (!replicator_serves(r, &lease, key_at(i), &(struct kv_span){0}))
            continue;
        assert_st_ok(engine_batch_put(&b, key_at(i), ts, slice_make(bytes, sizeof bytes)));
        mask |= 1u << i;
    }
    st = replicator_propose(r, &lease, 0, &b);
    for (unsigned i = 0; i < KEYS && st_ok(st); i++) {
        if (mask >> i & 1)
            w->acknowledged[i] = MAX(w->acknowledged[i], value);
    }
    w->wide_writes += st_ok(st) && lease.has_others;
    st_clear(st);
    engine_batch_deinit(&b);
}

/* False: the node does not serve the key. */
static bool read_key(struct world *w, struct cluster_node *n, unsigned key)
{
    SCOPED(buf) struct buf value = {.heap = env_heap(n->env)};
    uint64_t               at_least = w->acknowledged[key];
    status                 st = stores_get(n, key_at(key), &value);
    bool                   serves = st_ok(st) || st == STATUS_NO_DATA;

    if (serves)
        w->has_failed |= (st_ok(st) ? get_u64le(value.data) : 0) < at_least;
    st_clear(st);
    return serves;
}

/* Take one step that brings the range of `key` to the nodes of the range of `other`, or merges
 * them. */
static void approach(struct task *t)
{
    struct cluster_node  *holder = stores_leaseholder(&t->w->c, key_at(t->other));
    uint64_t              add = 0, remove = 0;
    struct replica_change change = {&add, &remove, 1, 1, false};
    struct range_info     own, goal;

    if (holder == NULL || !store_range_of(t->n->store, key_at(t->key), &own) ||
        !store_range_of(holder->store, key_at(t->other), &goal))
        return;
    for (uint64_t id = 1; id <= t->w->c.count; id++) {
        bool is_own = range_desc_on_node(own.desc, id) != NULL;

        if (is_own != (range_desc_on_node(goal.desc, id) != NULL))
            *(is_own ? &remove : &add) = id;
    }
    change.add_count = add != 0;
    change.remove_count = remove != 0 && own.desc->replica_count + (add != 0) > 3;
    if (change.add_count + change.remove_count > 0)
        st_clear(store_change_replicas(t->n->store, own.desc->id, &change));
    else if (holder != t->n)
        st_clear(store_transfer_lease(t->n->store, own.desc->id, holder->id));
    else if (slice_cmp(own.desc->start, goal.desc->start) < 0)
        merge_task(t->n->env, t);
    else
        merge_task(t->n->env, &(struct task){t->w, t->n, .key = t->other, .other = t->key});
}

static void change_at_random(struct task *t)
{
    struct env *env = t->n->env;
    uint64_t    kind = env_rand_below(env, 10), range_id = range_of(t->n, t->key);
    uint64_t    to = 1 + env_rand_below(env, t->w->c.count),
             from = 1 + env_rand_below(env, t->w->c.count);
    struct range_info info;

    if (!store_range(t->n->store, range_id, &info))
        return;
    if (kind < 2)
        split_task(env, t);
    else if (kind == 2)
        st_clear(store_transfer_lease(t->n->store, range_id, to));
    else if (kind == 3 && range_desc_on_node(info.desc, from) != NULL)
        st_clear(store_change_replicas(t->n->store, range_id,
                                       &(struct replica_change){&to, &from, 1, 1, false}));
    else
        approach(t);
}

static void client_main(struct env *env, void *node)
{
    struct cluster_node *n = node;
    struct world        *w = CONTAINER_OF(n->c, struct world, c);

    while (!w->is_calm) {
        unsigned key = (unsigned)env_rand_below(env, KEYS);

        if (read_key(w, n, key))
            write_range(w, n, key);
        st_clear(env_sleep_us(env, 5 * MS));
    }
}

static void changer_main(struct env *env, void *node)
{
    struct cluster_node *n = node;
    struct world        *w = CONTAINER_OF(n->c, struct world, c);

    while (!w->is_calm) {
        change_at_random(&(struct task){w, n, (unsigned)env_rand_below(env, KEYS),
                                        (unsigned)env_rand_below(env, KEYS),
                                        (unsigned)env_rand_below(env, ALL), ST_SUCCESS});
        st_clear(env_sleep_us(env, env_rand_below(env, 20 * MS)));
    }
}

static void start_work(struct cluster_node *n)
{
    assert_st_ok(env_spawn(n->env, "client", client_main, n, NULL));
    assert_st_ok(env_spawn(n->env, "changer", changer_main, n, NULL));
}

static bool has_frozen_range(void *node)
{
    struct cluster_node *n = node;
    struct range_info    info;

    for (unsigned i = 0; i < KEYS && n->is_ready; i++) {
        if (store_range_of(n->store, key_at(i), &info) && info.desc->frozen_for != 0)
            return true;
    }
    return false;
}

/* Most faults begin during a merge. */
static void harm(struct world *w)
{
    struct sim          *s = w->c.sim;
    struct cluster_node *n = &w->c.nodes[1 + sim_rand_below(s, w->c.count)];
    uint64_t             us = sim_rand_below(s, 1500 * MS), kind = sim_rand_below(s, 3);

    (void)sim_run_until(s, has_frozen_range, n, SECOND_US);
    (void)sim_run_us(s, sim_rand_below(s, 2 * MS));
    if (sim_rand_below(s, 2) == 0)
        n = &w->c.nodes[1 + sim_rand_below(s, w->c.count)];
    if (kind == 0)
        sim_isolate(n->machine, true);
    else
        stores_crash(n, kind == 1 ? SIM_KILL : SIM_POWER_LOSS);
    (void)sim_run_us(s, us);
    if (kind == 0)
        sim_heal(s);
    else
        stores_restart(n);
}

static void final_read(UNUSED struct env *env, void *arg)
{
    struct task *t = arg;

    t->w->has_failed |= !read_key(t->w, t->n, t->key);
}

/* Each key is served, and no store keeps a replica of a range that it is not a member of. */
static bool has_settled(void *world)
{
    struct world *w = world;

    for (unsigned key = 0; key < KEYS; key++) {
        struct cluster_node *holder = stores_leaseholder(&w->c, key_at(key));
        struct range_info    led, info;

        if (holder == NULL || !store_range_of(holder->store, key_at(key), &led) ||
            led.desc->frozen_for != 0)
            return false;
        for (struct cluster_node *n = &w->c.nodes[1]; n <= &w->c.nodes[w->c.count]; n++) {
            bool has_one = n->store != NULL && store_range_of(n->store, key_at(key), &info);

            if (has_one != (range_desc_on_node(led.desc, n->id) != NULL) ||
                (has_one && (info.desc->id != led.desc->id || info.raft.applied != led.raft.last)))
                return false;
        }
    }
    return true;
}

static size_t all_nodes(void *cluster, uint64_t *nodes, size_t max)
{
    size_t count = MIN(((struct cluster *)cluster)->count, max);

    for (size_t i = 0; i < count; i++)
        nodes[i] = i + 1;
    return count;
}

static bool reshape(struct world *w, uint64_t seed, uint32_t bugs)
{
    bool is_right = true;

    w->c.options = (struct store_options){
        .log_size_max = 2000, .bugs = bugs, .nodes = all_nodes, .nodes_ctx = &w->c};
    open_world(w, 3 + seed % 2, seed);
    w->c.on_open = start_work;
    for (size_t i = 1; i <= w->c.count; i++)
        start_work(&w->c.nodes[i]);
    for (uint64_t end_us = sim_now_us(w->c.sim) + 20 * SECOND_US; sim_now_us(w->c.sim) < end_us;) {
        harm(w);
        for (size_t i = 1; i <= w->c.count; i++)
            is_right &= !w->c.nodes[i].has_failed;
        if (!is_right)
            break;
    }
    w->is_calm = true;
    (void)sim_run_us(w->c.sim, 7 * SECOND_US); /* until a change has timed out */
    for (int waited = 0; waited < 90 && is_right && !has_settled(w); waited++)
        (void)sim_run_us(w->c.sim, SECOND_US);
    is_right &= has_settled(w);
    for (unsigned key = 0; key < KEYS && is_right; key++)
        (void)run(w, final_read, (struct task){.key = key});
    for (size_t i = 1; i <= w->c.count && !is_right; i++) /* their changes may never end */
        stores_crash(&w->c.nodes[i], SIM_KILL);
    stores_close(&w->c);
    return is_right && !w->has_failed;
}

static void random_changes(UNUSED void **state)
{
    unsigned long long seed, to, merges = 0, wide_writes = 0;

    for (test_seed_range(&seed, &to, short_or_full(4, 40)); test_at_seed(seed, to); seed++) {
        struct world w = {0};

        if (!reshape(&w, seed, 0))
            fail_msg("seed %llu: %s", seed,
                     w.has_failed ? "a write is lost" : "the ranges do not settle");
        merges += w.merges;
        wide_writes += w.wide_writes;
    }
    assert_true(merges > 0 && wide_writes > 0);
}

static bool goes_wrong(uint64_t seed, uint32_t bug)
{
    return !reshape(&(struct world){0}, seed, bug);
}

static void planted(UNUSED void **state)
{
    test_notices(goes_wrong, STORE_BUG_MERGE_NO_UNFREEZE, "an abandoned merge stays frozen", 20);
    test_notices(goes_wrong, STORE_BUG_MERGE_EARLY_REMOVAL, "a replica is removed before its merge",
                 100);
    test_notices(goes_wrong, STORE_BUG_MERGE_NO_CATCH_UP, "a merge skips entries of the right log",
                 20);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("lists of spans behave as sets of keys, also in a descriptor", sets_of_keys),
        T("a descriptor with damaged gaps is refused", damaged_gaps),
        T("a descriptor proves the fate of a merge, or nothing once it has forgotten it",
          fate_of_a_merge),
        T("a split separates any spans, and ranges merge without being adjacent", split_and_merge),
        T("a store that has missed a merge and a split ends with the right keys", missed_merges),
        T("a snapshot raises no GC threshold between the spans of its range", thresholds_of_spans),
        T("a new replica's SSTables have no range tombstone, and force no flush of other ranges",
          snapshot_between_ranges),
        T("no write is lost while spans are split, merged and moved under faults", random_changes),
        T("planted bugs of merges are noticed", planted),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
