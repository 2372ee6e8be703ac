/* The messages and Raft proposals of a transaction do not grow with the cluster. The data and the
 * clients grow with it, and the allocator finds the layout. LINERA_NODES sets the size of the large
 * cluster (docs/reference/benchmarks.md). */
#include "cluster/membership.h"
#include "cluster/settings.h"
#include "control/plane.h"
#include "range/replica/store.h"
#include "tests/common/lab.h"
#include "tests/common/test.h"

enum {
    MS = 1000,
    SECOND = 1000 * MS,
    /* A client begins at most one transaction in each step. */
    SETTLING_STEP_US = 20 * MS,
    MEASURED_STEP_US = MS / 2,
    NODES_MAX = 128,
    PATIENCE_S = 300,
    PERIOD_S = 3,
    CALM_PERIODS = 2, /* row caches need that long */
    DISTRICTS = 10,
    CUSTOMERS = 3,
    ITEMS = 40,
    LINES = 5,
    KEYS_PER_NODE = 200,
};

struct workload {
    const char *schema; /* the view `node` has the numbers of the nodes */
    void (*put_transaction)(struct buf *sql, size_t node);
};

static struct world {
    const struct workload *workload;
    struct lab            *lab;
    struct buf             report;
    size_t                 nodes, last_id;
    uint64_t               committed, failed;
    struct client {
        struct lab_session *session;
        bool                is_running;
        struct buf          sql;
    } clients[NODES_MAX];
} w;

static size_t any_below(size_t bound)
{
    return sim_rand_below(lab_sim(w.lab), bound);
}

/* ---- the workloads ---- */

/* Each node has the clients of one warehouse. */
static size_t warehouse(size_t node, unsigned remote_percent)
{
    return any_below(100) < remote_percent ? 1 + any_below(w.nodes) : node;
}

static void put_new_order(struct buf *sql, size_t home)
{
    size_t district = any_below(DISTRICTS), customer = any_below(CUSTOMERS), id = ++w.last_id;

    buf_printf(sql,
               "select c.balance, w.paid from customer c join warehouse w using (w)"
               " where w = %zu and d = %zu and c = %zu;",
               home, district, customer);
    buf_printf(sql, "update district set orders = orders + 1 where w = %zu and d = %zu;", home,
               district);
    buf_printf(sql, "insert into orders values (%zu, %zu, %zu, %zu);", home, district, id,
               customer);
    for (size_t line = 0; line < LINES; line++) {
        size_t item = line * (ITEMS / LINES) + any_below(ITEMS / LINES);

        buf_printf(sql, "select price from item where i = %zu;", item);
        buf_printf(sql, "update stock set quantity = quantity - 1 where w = %zu and i = %zu;",
                   warehouse(home, 2), item);
        buf_printf(sql, "insert into line values (%zu, %zu, %zu, %zu, %zu);", home, district, id,
                   line, item);
    }
}

static void put_payment(struct buf *sql, size_t home)
{
    size_t district = any_below(DISTRICTS), customer = any_below(CUSTOMERS);

    buf_printf(sql, "update warehouse set paid = paid + 1 where w = %zu;", home);
    buf_printf(sql, "update district set paid = paid + 1 where w = %zu and d = %zu;", home,
               district);
    buf_printf(sql,
               "update customer set balance = balance - 1 where w = %zu and d = %zu and c = %zu;",
               warehouse(home, 15), district, customer);
    buf_printf(sql, "insert into history values (%zu, %zu)", home, ++w.last_id);
}

/* TPC-C's two main transactions, with its shares of remote rows: a tenth of the orders, and 15 % of
 * the payments. */
static void put_tpcc(struct buf *sql, size_t node)
{
    (any_below(2) == 0 ? put_new_order : put_payment)(sql, node);
}

static const struct workload tpcc = {
    "create table item (i int primary key, price int);"
    "create table warehouse (w int primary key, paid int);"
    "create table district (w int, d int, paid int, orders int, primary key (w, d));"
    "create table customer (w int, d int, c int, balance int, primary key (w, d, c));"
    "create table stock (w int, i int, quantity int, primary key (w, i));"
    "create table history (w int, id int, primary key (w, id));"
    "create table orders (w int, d int, o int, c int, primary key (w, d, o));"
    "create index on orders (w, d, c);"
    "create table line (w int, d int, o int, number int, i int, primary key (w, d, o, number));"
    "insert into item select i, 1 from generate_series(0, 39) i;"
    "insert into warehouse select n, 0 from node;"
    "insert into district select w, d, 0, 0 from warehouse, generate_series(0, 9) d;"
    "insert into customer select w, d, c, 0 from district, generate_series(0, 2) c;"
    "insert into stock select w, i, 0 from warehouse, item",
    put_tpcc};

static void put_kv(struct buf *sql, UNUSED size_t node)
{
    buf_append_cstr(sql, any_below(2) == 0 ? "select v from kv" : "update kv set v = v + 1");
    buf_printf(sql, " where k = %zu", any_below(w.nodes * KEYS_PER_NODE));
}

static const struct workload kv = {
    "create table kv (k int primary key, v int);"
    "insert into kv select n * 200 - k, 0 from node, generate_series(1, 200) k",
    put_kv};

/* ---- running them ---- */

static void step(struct client *c)
{
    const struct lab_answer *a = c->is_running ? lab_receive(c->session) : NULL;

    if (a != NULL) {
        if (strstr("00000 40001 40P01", a->sqlstate) == NULL)
            fail_msg("%s: %s %s", buf_cstr(&c->sql), a->sqlstate, a->message);
        ++*(a->sqlstate[0] == '0' ? &w.committed : &w.failed);
    } else if (c->is_running) {
        return;
    }
    buf_reset(&c->sql);
    w.workload->put_transaction(&c->sql, (size_t)(c - w.clients) + 1);
    lab_send(c->session, buf_cstr(&c->sql));
    c->is_running = true;
}

static void run_clients(uint64_t us, uint64_t step_us)
{
    for (uint64_t i = 0; i < us / step_us; i++) {
        for (size_t k = 0; k < w.nodes; k++)
            step(&w.clients[k]);
        lab_pass(w.lab, step_us);
    }
}

struct counts {
    uint64_t committed, messages, proposals, changes;
    size_t   leases, most_leases, leaseholders;
};

static uint64_t metric_in(const char *text, const char *name)
{
    uint64_t sum = 0;

    for (const char *p = text; (p = strstr(p + 1, name)) != NULL;)
        sum += p[-1] == '\n' ? strtoull(strchr(p, ' '), NULL, 10) : 0;
    return sum;
}

static struct counts count(void)
{
    struct counts c = {.committed = w.committed};

    for (size_t i = 1; i <= w.nodes; i++) {
        struct node           *n = lab_node(w.lab, i);
        SCOPED(buf) struct buf text = {0};
        struct store_stats     stats;

        metrics_print(node_control(n)->metrics, &text);
        store_stats(node_store(n), &stats);
        c.messages += metric_in(buf_cstr(&text), "linera_rpc_messages_sent_total");
        c.proposals += metric_in(buf_cstr(&text), "linera_raft_proposals_total");
        c.changes += stats.conf_changes + stats.leases;
        c.leases += store_lease_count(node_store(n));
        c.most_leases = MAX(c.most_leases, store_lease_count(node_store(n)));
        c.leaseholders += store_lease_count(node_store(n)) > 0;
    }
    return c;
}

/* A simulated node uses little CPU time, and the test should not take minutes. */
static void hasten_allocator(UNUSED struct env *env, UNUSED void *arg)
{
    struct node *n = lab_node(w.lab, 1);

    assert_st_ok(cluster_change_setting(node_cluster(n), node_txns(n), "range.busy_cpu_us", "500"));
    assert_st_ok(
        cluster_change_setting(node_cluster(n), node_txns(n), "range.load_window_ms", "2000"));
}

static void open_world(const struct workload *workload, size_t nodes)
{
    struct simulation_options o = {.seed = test_seed(1), .nodes = 3, .default_knobs = true};
    SCOPED(buf) struct buf    schema = {0};
    struct lab_answer         a;

    assert_in_range(nodes, 3, NODES_MAX);
    w = (struct world){.workload = workload, .nodes = 3};
    w.lab = lab_open(&o, &w.report);
    lab_verify_every(w.lab, nodes * 20 * MS); /* a check asks all nodes about all ranges */
    while (w.nodes < nodes)
        w.nodes = lab_add_node(w.lab);
    for (size_t i = 1; i <= nodes; i++) {
        while (lab_node(w.lab, i) == NULL || lab_node_id(w.lab, i) == 0)
            lab_pass(w.lab, 100 * MS);
        w.clients[i - 1].session = lab_session(w.lab, i);
    }
    buf_printf(&schema, "create view node as select n from generate_series(1, %zu) n; %s", nodes,
               workload->schema);
    a = lab_sql(w.clients[0].session, buf_cstr(&schema));
    assert_string_equal(a.message, "");
    lab_run(w.lab, 1, hasten_allocator, NULL);
}

static void close_world(void)
{
    if (!lab_close(w.lab))
        fail_msg("%s", buf_cstr(&w.report));
    for (size_t i = 0; i < w.nodes; i++)
        buf_deinit(&w.clients[i].sql);
    buf_deinit(&w.report);
}

struct cost {
    double messages, proposals; /* for each transaction */
};

/* Until two thirds of the nodes lead ranges, and few ranges move. Returns the seconds. */
static int settle(void)
{
    struct counts from = count();
    int           seconds = 0;

    for (int calm = 0; calm < CALM_PERIODS; seconds += PERIOD_S) {
        struct counts to;

        assert_in_range(seconds, 0, PATIENCE_S);
        run_clients(PERIOD_S * SECOND, SETTLING_STEP_US);
        to = count();
        calm = 3 * to.leaseholders >= 2 * w.nodes && to.changes - from.changes <= w.nodes ? calm + 1
                                                                                          : 0;
        if (getenv("LINERA_NODES") != NULL)
            print_message("%d s: %zu nodes have %zu leases, one of them %zu; %d changes\n",
                          seconds + PERIOD_S, to.leaseholders, to.leases, to.most_leases,
                          (int)(to.changes - from.changes));
        from = to;
    }
    return seconds;
}

/* Heartbeats, reports and pings cost a node some hundred messages a second, whatever its load. So
 * the clients are fast while they are measured. */
static struct cost measure(const struct workload *workload, size_t nodes)
{
    struct counts from, to;
    struct cost   cost;
    double        committed;
    int           seconds;

    open_world(workload, nodes);
    seconds = settle();
    from = count();
    run_clients(SECOND, MEASURED_STEP_US);
    to = count();
    committed = (double)(to.committed - from.committed);
    cost = (struct cost){(double)(to.messages - from.messages) / committed,
                         (double)(to.proposals - from.proposals) / committed};
    print_message(
        "%zu nodes, %zu with leases after %d s; %.0f transactions a second each, with %.1f "
        "messages and %.2f proposals\n",
        nodes, to.leaseholders, seconds, committed / (double)nodes, cost.messages, cost.proposals);
    assert_in_range(w.failed, 0, w.committed / 20);
    close_world();
    return cost;
}

static void assert_cost_is_flat(const struct workload *workload)
{
    const char *given = getenv("LINERA_NODES");
    size_t      nodes = given != NULL ? (size_t)atoi(given) : short_or_full(9, 27);
    struct cost small = measure(workload, 9), large = nodes > 9 ? measure(workload, nodes) : small;

    assert_true(small.messages <= 10 && small.proposals <= 1.5);
    assert_true(large.messages <= 1.3 * small.messages);
    assert_true(large.proposals <= 1.3 * small.proposals);
}

static void tpcc_is_flat(UNUSED void **state)
{
    assert_cost_is_flat(&tpcc);
}

static void kv_is_flat(UNUSED void **state)
{
    assert_cost_is_flat(&kv);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("orders and payments cost no more in a larger cluster", tpcc_is_flat),
        T("reads and writes of single rows cost no more in a larger cluster", kv_is_flat),
    };

    setvbuf(stdout, NULL, _IOLBF, 0);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
