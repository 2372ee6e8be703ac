/* How background work grows with the numbers of ranges and nodes, by counts. LINERA_NODES and
 * LINERA_RANGES set the size of the large cluster (docs/guides/sizing.md). */
#include "cluster/membership.h"
#include "cluster/ranges.h"
#include "cluster/settings.h"
#include "control/split.h"
#include "control/tables.h"
#include "tests/common/lab.h"
#include "tests/common/test.h"

enum {
    MS = 1000,
    SECOND = 1000 * MS,
    FIRST_ID = 1000000, /* of the ranges, far above those of automatic splits */
    NODES_MAX = 128,
    REGIONS = 3,
    ACCOUNTS = 100,
    CLIENTS = 6,
    TRANSFERS_MAX = 100000,
    PATIENCE_S = 600,
    IDLE_S = 5,
};

enum outcome { UNKNOWN, COMMITTED, REFUSED };

/* The table `account` may be split at `keys`. Its rows are spread evenly over them. */
static struct world {
    struct lab     *lab;
    struct arena   *arena;
    struct buf      report;
    struct topology topology;
    size_t          nodes, key_count;
    slice          *keys;
    bool            is_loaded;
    struct client {
        struct lab_session *session;
        size_t              transfer; /* 0: none is running */
        char                sql[256];
    } clients[CLIENTS];
    struct transfer {
        size_t       from, to;
        enum outcome outcome;
    } transfers[TRANSFERS_MAX];
    size_t transfer_count;
} w;

/* NULL: the node is down. */
static struct store *store_at(size_t number)
{
    return lab_node(w.lab, number) != NULL ? node_store(lab_node(w.lab, number)) : NULL;
}

/* The sum over all labels. */
static uint64_t metric_at(size_t number, const char *name)
{
    SCOPED(buf) struct buf text = {0};
    uint64_t               sum = 0;
    bool                   is_found = false;

    metrics_print(node_control(lab_node(w.lab, number))->metrics, &text);
    for (const char *p = buf_cstr(&text); (p = strstr(p + 1, name)) != NULL;) {
        is_found |= p[-1] == '\n';
        sum += p[-1] == '\n' ? strtoull(strchr(p, ' '), NULL, 10) : 0;
    }
    assert_true(is_found);
    return sum;
}

static uint64_t metric_sum(const char *name)
{
    uint64_t sum = 0;

    for (size_t i = 1; i <= w.nodes; i++)
        sum += store_at(i) != NULL ? metric_at(i, name) : 0;
    return sum;
}

static const char *query(const char *sql)
{
    struct lab_answer a = lab_sql(w.clients[0].session, sql);

    if (strcmp(a.sqlstate, "00000") != 0)
        fail_msg("%s: %s %s", sql, a.sqlstate, a.message);
    return a.value;
}

/* ---- the load ---- */

static size_t id_of(size_t account)
{
    return account * w.key_count;
}

static void begin_transfer(struct client *c)
{
    struct transfer *t = &w.transfers[c->transfer = ++w.transfer_count];

    assert_in_range(w.transfer_count, 1, TRANSFERS_MAX - 1);
    t->from = sim_rand_below(lab_sim(w.lab), ACCOUNTS);
    t->to = sim_rand_below(lab_sim(w.lab), ACCOUNTS);
    snprintf(
        c->sql, sizeof c->sql,
        "update account set balance = balance - 1 where id = %zu; "
        "update account set balance = balance + 1 where id = %zu; insert into done values (%zu)",
        id_of(t->from), id_of(t->to), c->transfer);
    lab_send(c->session, c->sql);
}

static void end_transfer(struct client *c, const struct lab_answer *a)
{
    if (strstr("00000 40001 40P01 08007", a->sqlstate) == NULL)
        fail_msg("%s: %s %s", c->sql, a->sqlstate, a->message);
    if (strcmp(a->sqlstate, "08007") != 0)
        w.transfers[c->transfer].outcome = a->sqlstate[0] == '0' ? COMMITTED : REFUSED;
    c->transfer = 0;
}

static void pass_second(void)
{
    for (int i = 0; i < 20; i++) {
        for (struct client *c = w.clients; c < w.clients + CLIENTS; c++) {
            if (c->transfer != 0 && lab_receive(c->session) != NULL)
                end_transfer(c, lab_receive(c->session));
            if (c->transfer == 0 && w.is_loaded)
                begin_transfer(c);
        }
        lab_pass(w.lab, SECOND / 20);
    }
}

static void verify_transfers(void)
{
    long   balances[ACCOUNTS] = {0};
    size_t committed = 0;
    char  *done;

    w.is_loaded = false;
    for (const struct client *c = w.clients; c < w.clients + CLIENTS; c++) {
        while (c->transfer != 0)
            pass_second();
    }
    done = arena_strdup(w.arena, query("select string_agg(id::text, ' ' order by id) from done"));
    for (size_t i = 1, next = strtoul(done, &done, 10); i <= w.transfer_count; i++) {
        assert_int_not_equal(w.transfers[i].outcome, i == next ? REFUSED : COMMITTED);
        if (i != next)
            continue;
        balances[w.transfers[i].from]--;
        balances[w.transfers[i].to]++;
        committed++;
        next = strtoul(done, &done, 10);
    }
    for (size_t i = 0; i < ACCOUNTS; i++)
        assert_string_equal(
            query(arena_printf(w.arena, "select balance from account where id = %zu", id_of(i))),
            arena_printf(w.arena, "%ld", balances[i]));
    print_message("%zu of %zu transfers have committed\n", committed, w.transfer_count);
    assert_in_range(committed, w.transfer_count * 3 / 4 + 1, w.transfer_count);
}

/* ---- the cluster ---- */

static void find_keys(struct env *env, UNUSED void *arg)
{
    struct tables *t;

    assert_st_ok(tables_open_newest(node_catalog(lab_node(w.lab, 1)), w.arena, &t));
    for (size_t i = 0; i < w.key_count; i++) {
        const char *value = arena_printf(w.arena, "%zu", i * ACCOUNTS);
        slice      *keys;

        assert_st_ok(tables_find_row(t, env, w.arena, "account", &value, 1, &keys, &(size_t){0}));
        w.keys[i] = keys[0];
    }
    tables_close(t);
}

static void add_nodes(size_t count)
{
    for (; count > 0; count--)
        w.nodes = lab_add_node(w.lab);
}

/* More than three nodes are in three regions. The clients use the first nodes. */
static void open_world(size_t nodes, size_t key_count)
{
    struct simulation_options o = {.seed = test_seed(1), .nodes = 3, .workers = 2};

    memset(&w, 0, sizeof w);
    w.arena = arena_new(NULL, NULL);
    w.topology = topology_even(REGIONS, 1, (struct topology_link){.round_trip_us = 60 * MS});
    o.topology = nodes > 3 ? &w.topology : NULL;
    w.lab = lab_open(&o, &w.report);
    w.nodes = 3;
    w.key_count = key_count;
    w.keys = ARENA_ARRAY(w.arena, slice, key_count);
    add_nodes(nodes - 3);
    lab_verify_every(w.lab, 20 * MS);
    for (size_t i = 0; i < CLIENTS; i++)
        w.clients[i].session = lab_session(w.lab, 1 + i % nodes);
    query("create table account (id int primary key, balance int); create table done (id int "
          "primary key)");
    query(arena_printf(w.arena,
                       "insert into account select i * %zu, 0 from generate_series(0, %d) i",
                       key_count, ACCOUNTS - 1));
    lab_run(w.lab, 1, find_keys, NULL);
}

static void close_world(void)
{
    if (!lab_close(w.lab))
        fail_msg("%s", buf_cstr(&w.report));
    buf_deinit(&w.report);
    arena_free(w.arena);
}

/* 0: no node has the lease. */
static size_t leaseholder_of(slice key, struct range_info *out)
{
    for (size_t i = 1; i <= w.nodes; i++) {
        if (store_at(i) != NULL && store_range_of(store_at(i), key, out) && out->leaseholder)
            return i;
    }
    return 0;
}

static void split_main(struct env *env, void *key)
{
    const slice      *at = key;
    struct range_info r;
    size_t            number = leaseholder_of(*at, &r);

    if (number != 0 && sim_node_env(lab_machine(w.lab, number)) == env)
        st_clear(
            store_split(store_at(number), r.desc->id, *at, FIRST_ID + (uint64_t)(at - w.keys)));
}

/* Split concurrently at the multiples of `step`, after those of twice the step. */
static void split_every(size_t step)
{
    size_t missing = step < w.key_count;

    if (missing > 0)
        split_every(2 * step);
    for (int round = 0; missing > 0; round++) {
        assert_in_range(round, 0, 100);
        if (round > 0)
            lab_pass(w.lab, 300 * MS);
        missing = 0;
        for (size_t i = step; i < w.key_count; i += 2 * step) {
            struct range_info r;
            size_t            number = leaseholder_of(w.keys[i], &r);

            if (number != 0 && slice_eq(r.desc->start, w.keys[i]))
                continue;
            missing++;
            if (number != 0)
                assert_st_ok(env_spawn(sim_node_env(lab_machine(w.lab, number)), "split",
                                       split_main, &w.keys[i], NULL));
        }
    }
}

struct census {
    size_t   ranges, unsound, least, most, partners_max;
    uint64_t changes;
};

/* One voter on a running node of each region. */
static bool is_sound(const struct range_desc *d, const size_t *numbers)
{
    unsigned regions = 0;

    for (const struct replica_desc *r = d->replicas; r < d->replicas + d->replica_count; r++) {
        if (r->type == REPLICA_VOTER && numbers[r->node_id] != 0)
            regions |= 1U << numbers[r->node_id] % REGIONS;
    }
    return d->replica_count == REGIONS && regions == (1U << REGIONS) - 1;
}

static void count_store(struct census *c, struct store *s, const size_t *numbers)
{
    SCOPED(buf) struct buf position = {0};
    struct range_info      r;
    struct store_stats     stats;
    size_t                 partners = 0;

    while (store_next_range(s, &position, &r)) {
        c->ranges += r.leaseholder;
        c->unsound += !is_sound(r.desc, numbers) || r.leader_node == 0;
    }
    for (size_t i = 1; i <= w.nodes; i++)
        partners += replicator_health(store_replicator(s), lab_node_id(w.lab, i)) != PEER_UNKNOWN;
    store_stats(s, &stats);
    c->changes += stats.conf_changes + stats.leases;
    c->least = MIN(c->least, store_range_count(s));
    c->most = MAX(c->most, store_range_count(s));
    c->partners_max = MAX(c->partners_max, partners);
}

static struct census take_census(void)
{
    struct census c = {.least = SIZE_MAX};
    size_t        numbers[16 * NODES_MAX] = {0}; /* by id; a failed join skips an id */

    for (size_t i = 1; i <= w.nodes; i++) {
        assert_in_range(lab_node_id(w.lab, i), 0, ARRAY_LEN(numbers) - 1);
        numbers[lab_node_id(w.lab, i)] = store_at(i) != NULL ? i : 0;
        c.unsound += lab_node_id(w.lab, i) == 0;
    }
    for (size_t i = 1; i <= w.nodes; i++) {
        if (store_at(i) != NULL)
            count_store(&c, store_at(i), numbers);
    }
    return c;
}

/* Until all ranges are sound, and nothing has moved for five seconds. */
static struct census converge(const char *after)
{
    struct census c = {0};
    int           seconds = 0;

    for (int calm = 0; calm < 5; seconds++) {
        uint64_t changes = c.changes;

        if (seconds == PATIENCE_S)
            fail_msg("after %s, %zu replicas are unsound, or ranges keep moving", after, c.unsound);
        pass_second();
        c = take_census();
        calm = c.unsound == 0 && c.changes == changes ? calm + 1 : 0;
    }
    print_message(
        "%d s after %s: %zu ranges; a node has %zu to %zu replicas, and up to %zu partners\n",
        seconds, after, c.ranges, c.least, c.most, c.partners_max);
    return c;
}

/* ---- many ranges ---- */

static const char *const work_metrics[] = {
    "linera_rpc_messages_sent_total", "linera_rpc_sent_bytes_total",
    "linera_raft_turns_total",        "linera_raft_ticks_total",
    "linera_raft_log_writes_total",   "linera_placement_checks_total"};

struct work {
    uint64_t counts[ARRAY_LEN(work_metrics)];
};

static struct work work_since(struct work before)
{
    for (size_t i = 0; i < ARRAY_LEN(work_metrics); i++)
        before.counts[i] = metric_sum(work_metrics[i]) - before.counts[i];
    return before;
}

static void split_by_request(UNUSED struct env *env, UNUSED void *arg)
{
    for (size_t i = 0; i < 40; i++)
        assert_st_ok(split_at(node_control(lab_node(w.lab, 1)), w.keys[2 * i + 1], &(uint64_t){0}));
}

/* The balancer would move a random number of the new leases, and each move costs more ticks than
 * four splits. */
static void stop_balancing(UNUSED struct env *env, UNUSED void *arg)
{
    struct node *n = lab_node(w.lab, 1);

    assert_st_ok(cluster_change_setting(node_cluster(n), node_txns(n), "range.balance", "0"));
}

static void measure_work(size_t ranges, struct work *idle, struct work *splits)
{
    open_world(3, 2 * ranges);
    split_every(2);
    converge("the splits");
    lab_pass(w.lab, 10 * SECOND);
    *idle = work_since((struct work){0});
    lab_pass(w.lab, 60 * SECOND);
    *idle = work_since(*idle);
    lab_run(w.lab, 1, stop_balancing, NULL);
    lab_pass(w.lab, 10 * SECOND);
    *splits = work_since((struct work){0});
    lab_run(w.lab, 1, split_by_request, NULL);
    lab_pass(w.lab, SECOND);
    *splits = work_since(*splits);
    close_world();
}

static void work_follows_changes(UNUSED void **state)
{
    struct work idle[2], splits[2];

    measure_work(short_or_full(100, 500), &idle[0], &splits[0]);
    measure_work(short_or_full(1000, 5000), &idle[1], &splits[1]);
    for (size_t i = 0; i < ARRAY_LEN(work_metrics); i++)
        print_message("%s: idle %llu and %llu, splits %llu and %llu\n", work_metrics[i],
                      (unsigned long long)idle[0].counts[i], (unsigned long long)idle[1].counts[i],
                      (unsigned long long)splits[0].counts[i],
                      (unsigned long long)splits[1].counts[i]);
    for (size_t i = 0; i < ARRAY_LEN(work_metrics); i++) {
        assert_in_range(idle[1].counts[i], 0, 2 * idle[0].counts[i]);
        assert_in_range(splits[1].counts[i], 1, 2 * splits[0].counts[i]);
    }
}

struct listing {
    bool     skips_healthy;
    size_t   page, count, on_absent;
    uint64_t absent;
};

static void list_main(UNUSED struct env *env, void *arg)
{
    struct listing        *l = arg;
    struct ranges         *ranges = node_control(lab_node(w.lab, 2))->ranges;
    struct range_survey    survey = {.arena = w.arena};
    SCOPED(buf) struct buf from = {0};

    do {
        struct range_state *all;
        size_t              count;

        assert_st_ok(
            ranges_list(ranges, w.arena, buf_slice(&from), SLICE_EMPTY, l->page, &all, &count));
        for (size_t i = 0; i < count; i++) {
            assert_true(slice_eq(all[i].desc.start, buf_slice(&from)));
            buf_set(&from, all[i].desc.end);
            l->on_absent += range_desc_on_node(&all[i].desc, l->absent) != NULL;
        }
        assert_true(count == l->page || from.size == 0);
        l->count += count;
    } while (l->skips_healthy ? ranges_skip_healthy(ranges, &survey, &from) : from.size > 0);
}

static struct listing list_ranges(struct listing l)
{
    lab_run(w.lab, 2, list_main, &l);
    return l;
}

static void elections_are_paced(UNUSED void **state)
{
    enum { RANGES = 6000 };
    uint64_t          ticks;
    size_t            number, leases;
    struct range_info r;

    open_world(3, RANGES);
    split_every(1);
    number = leaseholder_of(w.keys[6000 / ACCOUNTS], &r);
    leases = store_lease_count(store_at(number));
    w.clients[0].session = lab_session(w.lab, number % 3 + 1);
    lab_kill(w.lab, number);
    assert_string_equal(query("update account set balance = 7 where id = 6000 returning balance"),
                        "7");
    assert_in_range(take_census().ranges, 1,
                    RANGES - leases / 3); /* the request has not waited for its turn */
    lab_kill(w.lab, number % 3 + 1);
    lab_pass(w.lab, SECOND);
    ticks = metric_sum("linera_raft_ticks_total");
    lab_pass(w.lab, SECOND);
    assert_in_range(metric_sum("linera_raft_ticks_total") - ticks, 1, 100 * RANGES / 4);
    lab_heal(w.lab);
    assert_int_equal(converge("the restart").ranges, RANGES);
    close_world();
}

/* ---- many nodes ---- */

struct traffic {
    uint64_t mean, most; /* messages that a node sends per second */
};

static struct traffic measure_idle_traffic(void)
{
    uint64_t       before[NODES_MAX + 1] = {0}, live = 0;
    struct traffic t = {0};

    lab_pass(w.lab, 10 * SECOND);
    for (size_t i = 1; i <= w.nodes; i++)
        before[i] = store_at(i) != NULL ? metric_at(i, "linera_rpc_messages_sent_total") : 0;
    lab_pass(w.lab, IDLE_S * SECOND);
    for (size_t i = 1; i <= w.nodes; i++) {
        uint64_t rate = store_at(i) != NULL
                            ? (metric_at(i, "linera_rpc_messages_sent_total") - before[i]) / IDLE_S
                            : 0;

        live += store_at(i) != NULL;
        t.mean += rate;
        t.most = MAX(t.most, rate);
    }
    t.mean /= MAX(live, (uint64_t)1);
    print_message("an idle node of %llu sends %llu messages a second, and at most %llu\n",
                  (unsigned long long)live, (unsigned long long)t.mean, (unsigned long long)t.most);
    return t;
}

/* Like a growing table, the ranges split further after they have spread. */
static void grow_world(size_t nodes, size_t ranges)
{
    open_world(nodes, ranges);
    for (size_t step = 1 << 20; step > 1 && ranges / step < 10 * nodes; step /= 2) {
        if (ranges / step < nodes / 2)
            continue;
        split_every(step);
        converge("some splits");
    }
    split_every(1);
    assert_int_equal(converge("all splits").ranges, ranges);
}

static void shorten_dead_after(UNUSED struct env *env, UNUSED void *arg)
{
    struct node *n = lab_node(w.lab, 1);

    assert_st_ok(
        cluster_change_setting(node_cluster(n), node_txns(n), "node.dead_after_ms", "15000"));
}

static size_t size_from(const char *variable, size_t usual)
{
    const char *text = getenv(variable);

    return text != NULL ? strtoul(text, NULL, 10) : usual;
}

static void large_cluster_converges(UNUSED void **state)
{
    size_t         nodes = size_from("LINERA_NODES", short_or_full(15, 30));
    size_t         ranges = size_from("LINERA_RANGES", 4 * nodes);
    struct traffic small, before, after;
    struct census  c;

    grow_world(12, 60);
    small = measure_idle_traffic();
    close_world();
    grow_world(nodes, ranges);
    before = measure_idle_traffic();
    lab_run(w.lab, 1, shorten_dead_after, NULL);
    w.is_loaded = true;
    pass_second();
    for (size_t lost = 0; lost < nodes / 10;) {
        size_t number =
            1 + CLIENTS + REGIONS * sim_rand_below(lab_sim(w.lab), (nodes - CLIENTS) / REGIONS);

        lost += store_at(number) != NULL;
        lab_kill(w.lab, number);
    }
    assert_int_equal(converge("the loss of a tenth of the nodes").ranges, ranges);
    add_nodes(nodes / 5);
    c = converge("a fifth have joined");
    assert_int_equal(c.ranges, ranges);
    assert_in_range(c.most, 1, 5 * c.least / 2);
    verify_transfers();
    assert_int_equal(list_ranges((struct listing){.page = ranges / 7}).count, ranges);
    after = measure_idle_traffic();
    close_world();
    assert_in_range(MAX(before.mean, after.mean), 1, 2 * small.mean);
    assert_in_range(MAX(before.most, after.most), 1, 2 * small.most);
}

static void survey_finds_unhealthy(UNUSED void **state)
{
    struct listing l = {.skips_healthy = true, .page = 1};
    size_t         replicas;

    grow_world(10, 30);
    assert_int_equal(list_ranges(l).count, 1);
    l.absent = lab_node_id(w.lab, 10);
    replicas = store_range_count(store_at(10));
    lab_kill(w.lab, 10);
    assert_int_equal(list_ranges((struct listing){.page = 8}).count, 30); /* before the elections */
    lab_pass(w.lab, 15 * SECOND);
    l = list_ranges(l);
    assert_int_equal(l.on_absent, replicas);
    assert_in_range(l.count, replicas, replicas + 1);
    close_world();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("ten times the ranges less than double idle work, and the work of a split",
          work_follows_changes),
        T("elections are paced, but a range with a request elects its leader first",
          elections_are_paced),
        T("a survey skips exactly the healthy ranges", survey_finds_unhealthy),
        T("a large cluster converges as nodes fail and join, with bounded idle traffic",
          large_cluster_converges),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
