/* Whole nodes in the simulator, with SQL clients: ranges split, move and merge by themselves. Work
 * is the estimate of kv/load.h, since computing takes no time here. A window is one second, a tenth
 * of its default. */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/assert.h"
#include "cluster/membership.h"
#include "range/knobs.h"
#include "simulation/pg_client.h"
#include "tests/common/control_world.h"
#include "tests/common/test.h"

enum { SECOND_US = 1000 * 1000, CLIENTS_MAX = 10, PAUSE_US = 20 * 1000, SQL_SIZE = 600 };

enum { SHOPS = 10 };

typedef void statement_fn(struct env *env, char *sql);

struct client {
    struct scenario *s;
    const char *host, *sql; /* one statement; NULL: those of the scenario, until it stops them */
    int         node;
};

static int client_node; /* of the client whose statement is being made */

struct scenario {
    struct control_world *w;
    struct sim_node      *machine;
    struct client         clients[CLIENTS_MAX];
    statement_fn         *statement; /* NULL: clients stop */
    unsigned              running, done, failed;
};

/* ---- clients ---- */

static void client_main(struct env *env, void *arg)
{
    const struct client *c = arg;
    struct scenario     *s = c->s;
    struct pg_client    *pg;
    char                 sql[SQL_SIZE];

    assert_st_ok(pg_connect(env, c->host, 5432, 30 * SECOND_US, &pg));
    while (c->sql != NULL || s->statement != NULL) {
        client_node = c->node;
        if (c->sql == NULL)
            s->statement(env, sql);
        assert_st_ok(pg_query(pg, c->sql != NULL ? c->sql : sql));
        if (pg_sqlstate(pg) != NULL) {
            print_message("%s: %s\n", pg_sqlstate(pg), pg_message(pg));
            s->failed++;
        }
        s->done++;
        if (c->sql != NULL)
            break;
        assert_st_ok(env_sleep_us(env, env_rand_below(env, 2 * PAUSE_US)));
    }
    pg_close(pg);
    s->running--;
}

static void start_client(struct scenario *s, int node, const char *sql)
{
    struct client *c = &s->clients[s->running++];

    *c = (struct client){s, s->w->nodes[node].name, sql, node};
    assert_st_ok(env_spawn(sim_node_env(s->machine), "client", client_main, c, NULL));
}

static bool have_ended(void *arg)
{
    return ((struct scenario *)arg)->running == 0;
}

static void stop_clients(struct scenario *s)
{
    s->statement = NULL;
    assert_int_equal(sim_run_until(s->w->sim, have_ended, s, 60 * SECOND_US), SIM_DONE);
    assert_int_equal(s->failed, 0);
}

static void run_sql(struct scenario *s, const char *sql)
{
    start_client(s, 1, sql);
    stop_clients(s);
}

/* At one node, or (0) at all. */
static void start_clients(struct scenario *s, int node, int count, statement_fn *statement)
{
    s->statement = statement;
    for (int i = 0; i < count; i++)
        start_client(s, node != 0 ? node : 1 + i % s->w->count, NULL);
}

/* ---- the control plane ---- */

static const char *PRINTF(3, 4) ask(struct scenario *s, int node, const char *format, ...)
{
    char    request[200];
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(request, sizeof request, format, arguments);
    va_end(arguments);
    return control_node_ask(&s->w->nodes[node], slice_cstr(request), NULL);
}

static void assert_has(const char *answer, const char *part)
{
    if (strstr(answer, part) == NULL)
        fail_msg("no %s in\n%s", part, answer);
}

static void pass(struct scenario *s, unsigned seconds)
{
    sim_run_us(s->w->sim, (uint64_t)seconds * SECOND_US);
}

static void await(struct scenario *s, unsigned seconds, const char *request, const char *part)
{
    for (unsigned i = 0; i < 2 * seconds && strstr(ask(s, 1, "%s", request), part) == NULL; i++)
        sim_run_us(s->w->sim, SECOND_US / 2);
    assert_has(ask(s, 1, "%s", request), part);
}

static void set(struct scenario *s, const char *name, unsigned value)
{
    assert_has(ask(s, 1, "PUT /api/v1/settings/range.%s\n{\"value\":\"%u\"}", name, value),
               "200 {");
}

static unsigned count_ranges(struct scenario *s, const char *query)
{
    unsigned count = 0;

    for (const char *at = ask(s, 1, "GET /api/v1/ranges?%s", query);
         (at = strstr(at, "\"start_key\"")) != NULL; at++)
        count++;
    return count;
}

/* Of one node, or (0) the sum of all. */
static uint64_t metric(struct scenario *s, int node, const char *name)
{
    char     line[80];
    uint64_t sum = 0;

    snprintf(line, sizeof line, "\nlinera_%s_total ", name);
    for (int i = 1; i <= s->w->count; i++) {
        const char *at = node == 0 || node == i ? strstr(ask(s, i, "GET /metrics"), line) : NULL;

        sum += at != NULL ? strtoull(at + strlen(line), NULL, 10) : 0;
    }
    return sum;
}

static uint64_t count_moves(struct scenario *s)
{
    return metric(s, 0, "placement_lease_moves") + metric(s, 0, "placement_replica_moves");
}

static void idle(struct env *env, void *arg)
{
    (void)env, (void)arg;
}

static void scenario_open(struct scenario *s, int nodes)
{
    *s = (struct scenario){.w = control_world_new(test_seed(1))};
    for (int i = 0; i < nodes; i++)
        control_world_add(s->w, "/store");
    s->machine = sim_add_node(s->w->sim, "clients", idle, NULL);
    set(s, "load_window_ms", 1000);
    await(s, 30, "GET /ready", "200 {");
    run_sql(s,
            "CREATE TABLE a (k int PRIMARY KEY, v int); CREATE TABLE b (k int PRIMARY KEY, v int);"
            "CREATE TABLE log (k bigserial PRIMARY KEY, v text);"
            "INSERT INTO a SELECT generate_series(0, 999), 0; INSERT INTO b SELECT * FROM a");
    pass(s, 4); /* that was load, too */
    set(s, "busy_cpu_us", 2000);
}

/* ---- statements ---- */

static void read_any(struct env *env, char *sql)
{
    snprintf(sql, SQL_SIZE, "SELECT v FROM a WHERE k = %d", (int)env_rand_below(env, 1000));
}

static void write_one(struct env *env, char *sql)
{
    (void)env;
    snprintf(sql, SQL_SIZE, "UPDATE a SET v = v + 1 WHERE k = 7");
}

static void write_b(struct env *env, char *sql)
{
    snprintf(sql, SQL_SIZE, "UPDATE b SET v = v + 1 WHERE k = %d", (int)env_rand_below(env, 1000));
}

static void write_both(struct env *env, char *sql)
{
    int key = (int)env_rand_below(env, 1000);

    snprintf(sql, SQL_SIZE,
             "UPDATE a SET v = v + 1 WHERE k = %d; UPDATE b SET v = v - 1 WHERE k = %d", key, key);
}

static void write_both_apart(struct env *env, char *sql)
{
    int key = (int)env_rand_below(env, 1000);

    snprintf(sql, SQL_SIZE,
             "UPDATE a SET v = v + 1 WHERE k = %d; UPDATE b SET v = v - 1 WHERE k = %d", key,
             999 - key);
}

static void insert(struct env *env, char *sql)
{
    (void)env;
    snprintf(sql, SQL_SIZE, "INSERT INTO log (v) VALUES ('x')");
}

static void write_either_and_log(struct env *env, char *sql)
{
    snprintf(sql, SQL_SIZE,
             "UPDATE %s SET v = v + 1 WHERE k = %d; INSERT INTO log (v) VALUES ('x')",
             env_rand_below(env, 2) == 0 ? "a" : "b", (int)env_rand_below(env, 1000));
}

static void write_both_and_seldom_log(struct env *env, char *sql)
{
    write_both(env, sql);
    if (env_rand_below(env, 100) == 0)
        strcat(sql, "; INSERT INTO log VALUES (-1, 'x') ON CONFLICT (k) DO UPDATE SET v = 'y'");
}

static void mix(struct env *env, char *sql)
{
    uint64_t kind = env_rand_below(env, 3);

    if (kind == 0)
        read_any(env, sql);
    else if (kind == 1)
        write_b(env, sql);
    else
        insert(env, sql);
}

/* As in TPC-C: one shop's rows in three tables and an index, a price that all shops read, and a
 * receipt that all shops write. */
static void sell(struct env *env, char *sql)
{
    int shop = (int)env_rand_below(env, SHOPS), item = (int)env_rand_below(env, 100);

    snprintf(sql, SQL_SIZE,
             "SELECT v FROM a WHERE k = %d;"
             "UPDATE till SET sum = sum + 1 WHERE shop = %d AND k = %d;"
             "UPDATE stock SET count = count - 1 WHERE shop = %d AND k IN (%d, %d, %d);"
             "INSERT INTO sale VALUES (%d, %lld, %d); INSERT INTO receipt VALUES (1)",
             item, shop, item, shop, item, item + 1, item + 2, shop,
             (long long)(env_rand64(env) >> 1), item);
}

/* On five nodes, the clients of neighbouring shops are at different nodes. */
static void sell_at_home(struct env *env, char *sql)
{
    int shop = client_node - 1 + 5 * (int)env_rand_below(env, 2),
        item = (int)env_rand_below(env, 100);

    snprintf(sql, SQL_SIZE,
             "UPDATE till SET sum = sum + 1 WHERE shop = %d AND k = %d;"
             "UPDATE stock SET count = count - 1 WHERE shop = %d AND k = %d;"
             "INSERT INTO sale VALUES (%d, %lld, %d)",
             shop, item, shop, item, shop, (long long)(env_rand64(env) >> 1), item);
}

static void restock_at_home(struct env *env, char *sql)
{
    sell_at_home(env, sql);
    *strstr(sql, "INSERT") = '\0';
}

/* ---- scenarios ---- */

/* Of the mean. */
static uint64_t measure_busiest_percent(struct scenario *s, unsigned seconds)
{
    uint64_t before[CONTROL_NODES_MAX + 1] = {0}, most = 0, all = 1;

    for (int i = 1; i <= s->w->count; i++)
        before[i] = metric(s, i, "node_work");
    pass(s, seconds);
    for (int i = 1; i <= s->w->count; i++) {
        uint64_t work = metric(s, i, "node_work") - before[i];

        most = MAX(most, work);
        all += work;
    }
    return 100 * most * (uint64_t)s->w->count / all;
}

/* Six windows are a minute by default. */
static void spreads_and_merges(void **state)
{
    struct scenario s;
    uint64_t        percent, moves;
    unsigned        ranges;

    (void)state;
    scenario_open(&s, 5);
    run_sql(&s, "ALTER INDEX log_pkey SET (shards = 8)");
    pass(&s, 3);
    assert_int_equal(count_ranges(&s, ""), 1);
    start_clients(&s, 0, 10, mix);
    pass(&s, 6);
    moves = count_moves(&s);
    percent = measure_busiest_percent(&s, 3);
    ranges = count_ranges(&s, "");
    print_message("the busiest node does %d %% of the mean, with %u ranges after %d moves\n",
                  (int)percent, ranges, (int)moves);
    assert_in_range(percent, 100, 130);
    assert_in_range(ranges, 3, 30);
    assert_in_range(count_moves(&s) - moves, 0, ranges);
    stop_clients(&s);

    assert_has(ask(&s, 1, "POST /api/v1/ranges/split\n{\"table\":\"b\"}"), "200 {");
    pass(&s, 5);
    assert_int_equal(metric(&s, 0, "placement_merges"), 0);
    set(&s, "load_window_ms", 100);
    set(&s, "hold_ms", 1000);
    pass(&s, 3);
    assert_int_equal(metric(&s, 0, "placement_merges"), 0);
    set(&s, "keep_splits_ms", 1000);
    for (int i = 0; i < 60 && count_ranges(&s, "") > 2; i++)
        pass(&s, 1);
    pass(&s, 3);
    assert_int_equal(count_ranges(&s, ""), 2);
    assert_has(ask(&s, 2, "POST /api/v1/ranges/1/merge"), "\"end_key\":null");
    assert_has(ask(&s, 2, "POST /api/v1/ranges/1/merge"), "is the last one");
    control_world_free(s.w);
}

static void open_shops(struct scenario *s, int nodes)
{
    scenario_open(s, nodes);
    set(s, "busy_cpu_us", 1000000);
    run_sql(s, "CREATE TABLE till (shop int, k int, sum int, PRIMARY KEY (shop, k));"
               "CREATE TABLE stock (shop int, k int, count int, PRIMARY KEY (shop, k));"
               "CREATE TABLE sale (shop int, k bigint, item int, PRIMARY KEY (shop, k));"
               "CREATE INDEX sale_item ON sale (shop, item); CREATE TABLE receipt (v int);"
               "INSERT INTO till SELECT g / 100, g % 100, 0 FROM generate_series(0, 999) g;"
               "INSERT INTO stock SELECT * FROM till");
    pass(s, 2);
    set(s, "busy_cpu_us", 2000);
}

/* The ranges that have keys of the table or index, as a bit for each id. */
static uint64_t ranges_of(struct scenario *s, const char *table)
{
    uint64_t ids = 0;

    for (const char *at = ask(s, 1, "GET /api/v1/ranges?table=%s", table);
         (at = strstr(at + 1, ",\"start_key\"")) != NULL;) {
        const char *id = at;

        while (id[-1] != ':')
            id--;
        ids |= UINT64_C(1) << atoi(id) % 64;
    }
    return ids;
}

/* The number of the family's ranges, if each has all members; otherwise 0. */
static int count_family_ranges(struct scenario *s)
{
    uint64_t ids = ranges_of(s, "till_pkey");

    return ranges_of(s, "stock_pkey") == ids && ranges_of(s, "sale_pkey") == ids &&
                   ranges_of(s, "sale_item") == ids
               ? __builtin_popcountll(ids)
               : 0;
}

/* Also asserts that nothing moves meanwhile. */
static void assert_sales_commit_once(struct scenario *s)
{
    uint64_t proposals = metric(s, 0, "raft_proposals"), moves = count_moves(s);
    unsigned done = s->done;

    pass(s, 3);
    assert_in_range(100 * (metric(s, 0, "raft_proposals") - proposals) / (s->done - done), 50, 110);
    assert_int_equal(count_moves(s), moves);
}

static void assert_all_lead(struct scenario *s)
{
    for (int node = 1; node <= s->w->count; node++) {
        char part[32];

        snprintf(part, sizeof part, "\"leaseholder\":%d", node);
        assert_has(ask(s, 1, "GET /api/v1/ranges"), part);
    }
}

static void assert_family_spreads(int nodes)
{
    struct scenario s;
    uint64_t        percent, moves;

    open_shops(&s, nodes);
    start_clients(&s, 0, 10, sell);
    pass(&s, 12);
    moves = metric(&s, 0, "placement_lease_moves");
    percent = measure_busiest_percent(&s, 3);
    print_message("the busiest node does %d %% of the mean, with %d ranges after %d moves\n",
                  (int)percent, count_family_ranges(&s), (int)count_moves(&s));
    assert_in_range(percent, 100, 130);
    assert_in_range(metric(&s, 0, "placement_lease_moves") - moves, 0, 2);
    assert_in_range(count_family_ranges(&s), nodes - 1, SHOPS);
    assert_all_lead(&s);
    stop_clients(&s);
    control_world_free(s.w);
}

static void family_spreads(void **state)
{
    (void)state;
    assert_family_spreads(5);
    assert_family_spreads(3);
}

static void family_stays_if_told(void **state)
{
    struct scenario s;

    (void)state;
    open_shops(&s, 5);
    set(&s, "move_tenants", 0);
    start_clients(&s, 0, 10, sell);
    pass(&s, 6);
    assert_int_equal(count_ranges(&s, ""), 1);
    stop_clients(&s);
    control_world_free(s.w);
}

static void assert_shops_are_at_home(struct scenario *s)
{
    assert_int_equal(count_family_ranges(s), SHOPS);
    assert_sales_commit_once(s);
    for (int id = 1; id < 64; id++) {
        if (ranges_of(s, "till_pkey") >> id & 1)
            assert_has(ask(s, 1, "GET /api/v1/ranges/%d/why", id), "its clients are at this node");
    }
}

static void family_follows_clients(void **state)
{
    struct scenario s;
    uint64_t        splits;

    (void)state;
    open_shops(&s, 5);
    start_clients(&s, 0, 10, sell_at_home);
    pass(&s, 12);
    assert_shops_are_at_home(&s);
    stop_clients(&s);

    splits = ranges_of(&s, "till_pkey");
    for (int node = 1; node <= 5; node++) {
        sim_crash(s.w->nodes[node].machine, SIM_KILL);
        pass(&s, 1);
        control_node_restart(&s.w->nodes[node]);
    }
    await(&s, 30, "GET /ready", "200 {");
    /* An hour with the default settings, or as many short windows. */
    set(&s, "busy_cpu_us", 100000);
    set(&s, "load_window_ms", short_or_full(100, 10000));
    pass(&s, short_or_full(36, 3600));
    set(&s, "load_window_ms", 1000);
    set(&s, "busy_cpu_us", 2000);
    assert_int_equal(ranges_of(&s, "till_pkey"), splits);
    start_clients(&s, 0, 10, sell_at_home);
    pass(&s, 6);
    assert_shops_are_at_home(&s);
    stop_clients(&s);

    run_sql(&s, "CREATE INDEX stock_count ON stock (shop, count)");
    start_clients(&s, 0, 10, sell_at_home);
    pass(&s, 12);
    assert_int_equal(ranges_of(&s, "stock_count"), splits);
    assert_shops_are_at_home(&s);
    stop_clients(&s);

    set(&s, "load_window_ms", 100);
    set(&s, "keep_splits_ms", 0);
    set(&s, "hold_ms", 1000);
    await(&s, 60, "GET /api/v1/ranges/1", "\"start_key\":null,\"end_key\":null");
    for (int i = 0; i < 60 && count_ranges(&s, "") > 1; i++)
        pass(&s, 1);
    assert_int_equal(count_ranges(&s, ""), 1);
    control_world_free(s.w);
}

static void report(struct env *env, char *sql)
{
    static const char *const queries[] = {
        "SELECT sum(item), pg_sleep(0.2) FROM sale",
        "SELECT sum((SELECT item FROM sale WHERE shop = g % 10 AND k = g)), pg_sleep(0.2) "
        "FROM generate_series(0, 9999) g",
    };

    snprintf(sql, SQL_SIZE, "%s", queries[env_rand_below(env, ARRAY_LEN(queries))]);
}

static void reports_draw_nothing(void **state)
{
    struct scenario s;
    uint64_t        moves;

    (void)state;
    open_shops(&s, 5);
    run_sql(&s, "INSERT INTO sale SELECT g % 10, g, 1 FROM generate_series(0, 9999) g");
    start_clients(&s, 0, 10, sell_at_home);
    pass(&s, 12);
    assert_shops_are_at_home(&s);
    stop_clients(&s);
    moves = count_moves(&s);
    start_clients(&s, 1, 1, report);
    pass(&s, 5);
    assert_int_equal(count_moves(&s), moves);
    stop_clients(&s);
    control_world_free(s.w);
}

static void purge(struct scenario *s, const char *sql)
{
    run_sql(s, sql);
    assert_has(ask(s, 1, "GET /api/v1/jobs"), "\"running\"");
    for (int i = 0; strstr(ask(s, 1, "GET /api/v1/jobs"), "\"running\"") != NULL; i++) {
        assert_in_range(i, 0, 300);
        pass(s, 1);
    }
}

static void purge_moves_cuts(void **state)
{
    static const char third_shop[] = "1903\""; /* the end of a key, in hexadecimal */
    struct scenario   s;
    uint64_t          splits;

    (void)state;
    open_shops(&s, 5);
    start_clients(&s, 0, 10, sell_at_home);
    for (int i = 0; i < 30 && count_family_ranges(&s) < SHOPS; i++)
        pass(&s, 1);
    stop_clients(&s);
    splits = ranges_of(&s, "sale_pkey");
    purge(&s, "DELETE FROM sale WHERE shop = 3 PURGE");
    assert_int_equal(ranges_of(&s, "sale_pkey"), splits);
    assert_has(ask(&s, 1, "GET /api/v1/ranges?table=sale"), third_shop);

    set(&s, "move_tenants", 0); /* nothing but the erasure moves a boundary */
    run_sql(&s, "DELETE FROM stock WHERE shop = 3");
    purge(&s, "DELETE FROM till WHERE shop = 3 PURGE");
    assert_null(strstr(ask(&s, 1, "GET /api/v1/ranges"), third_shop));
    set(&s, "move_tenants", 1);
    pass(&s, 15);
    assert_null(strstr(ask(&s, 1, "GET /api/v1/ranges"), third_shop));
    assert_in_range(count_family_ranges(&s), 2, SHOPS);
    control_world_free(s.w);
}

static void samples_make_no_cuts(void **state)
{
    struct scenario s;

    (void)state;
    open_shops(&s, 5);
    run_sql(&s, "DELETE FROM stock WHERE shop = 3; DELETE FROM till WHERE shop = 3");
    purge(&s, "ALTER TABLE stock PURGE; ALTER TABLE till PURGE");
    start_clients(&s, 0, 10, restock_at_home);
    pass(&s, 10);
    assert_has(ask(&s, 1, "GET /api/v1/ranges"), "1904\"");
    assert_null(strstr(ask(&s, 1, "GET /api/v1/ranges"), "1903\""));
    stop_clients(&s);
    control_world_free(s.w);
}

static void fill_sales(struct scenario *s)
{
    run_sql(s, "INSERT INTO sale SELECT g % 10, g, g % 100 FROM generate_series(1, 5000) g");
}

/* No node is busy, so only size splits these ranges. */
static void family_is_aligned(void **state)
{
    struct scenario s;

    (void)state;
    open_shops(&s, 5);
    set(&s, "busy_cpu_us", 1000000);
    set(&s, "move_tenants", 0);
    set(&s, "split_kib", 200);
    fill_sales(&s);
    pass(&s, 5);
    assert_int_equal(count_family_ranges(&s), 0);
    set(&s, "move_tenants", 1);
    start_clients(&s, 0, 5, sell_at_home);
    for (int i = 0; i < 60 && count_family_ranges(&s) < 2; i++)
        pass(&s, 1);
    stop_clients(&s);
    set(&s, "split_kib", 0);
    start_clients(&s, 0, 5, sell_at_home);
    pass(&s, 10);
    set(&s, "merge_kib", 0); /* this load counts as quiet */
    pass(&s, 5);
    assert_in_range(count_family_ranges(&s), 2, SHOPS);
    assert_sales_commit_once(&s);
    stop_clients(&s);
    control_world_free(s.w);
}

static void family_is_split_by_hand(void **state)
{
    struct scenario s;
    uint64_t        before;
    int             id;

    (void)state;
    open_shops(&s, 3);
    set(&s, "split_by_load", 0);
    start_clients(&s, 0, 10, sell_at_home);
    pass(&s, 4);
    stop_clients(&s);
    assert_has(ask(&s, 2, "POST /api/v1/ranges/split\n{\"table\":\"stock\",\"values\":[\"3\"]}"),
               "public.till, postgres.public.stock, postgres.public.sale\"");
    before = ranges_of(&s, "till_pkey");
    id = 63 - __builtin_clzll(before);
    assert_has(ask(&s, 2, "POST /api/v1/ranges/split\n{\"table\":\"sale\",\"values\":[\"3\"]}"),
               "begins there already");
    assert_has(ask(&s, 2, "POST /api/v1/ranges/%d/merge", id), "belong to an earlier range");
    assert_has(ask(&s, 2, "POST /api/v1/ranges/split\n{\"table\":\"sale\",\"values\":[\"6\"]}"),
               "200 {");
    assert_int_equal(ranges_of(&s, "till_pkey"), ranges_of(&s, "sale_item"));
    assert_has(ask(&s, 2, "POST /api/v1/ranges/%d/merge", id), "200 {");
    assert_int_equal(ranges_of(&s, "till_pkey"), before);
    assert_has(ask(&s, 2, "POST /api/v1/ranges/1/merge"), "\"spans\":1,");
    control_world_free(s.w);
}

/* Only node 3 has the last keys, in a replica that has missed their split. */
static void stale_replica_is_listed(void **state)
{
    struct scenario s;
    const char     *list;

    (void)state;
    scenario_open(&s, 3);
    set(&s, "balance", 0);
    control_world_add(s.w, "/store");
    sim_isolate(s.w->nodes[3].machine, true);
    assert_has(ask(&s, 1, "POST /api/v1/ranges/split\n{\"table\":\"b\"}"), "200 {");
    assert_has(ask(&s, 1, "POST /api/v1/ranges/split\n{\"table\":\"log\"}"), "200 {");
    assert_has(ask(&s, 1, "POST /api/v1/ranges/2/move\n{\"from\":3,\"to\":4}"), "200 {");
    sim_crash(s.w->nodes[1].machine, SIM_KILL);
    sim_crash(s.w->nodes[2].machine, SIM_KILL);
    sim_heal(s.w->sim);
    pass(&s, 15);
    list = ask(&s, 4, "GET /api/v1/ranges");
    assert_has(list, "\"node\":4,");
    assert_has(list, "\"end_key\":null");
    control_world_free(s.w);
}

/* As after a recovery from a replica that has missed the last change. */
static void setting_passes_gossip(void **state)
{
    struct scenario s;

    (void)state;
    scenario_open(&s, 3);
    cluster_put_setting(node_cluster(s.w->nodes[1].node), "range.hold_ms", "999", 5);
    set(&s, "hold_ms", 777);
    pass(&s, 3);
    assert_string_equal(cluster_setting(node_cluster(s.w->nodes[2].node), "range.hold_ms", NULL),
                        "777");
    control_world_free(s.w);
}

static void failed_merge_holds_briefly(void **state)
{
    struct scenario s;

    (void)state;
    scenario_open(&s, 3);
    assert_has(ask(&s, 1, "POST /api/v1/ranges/split\n{\"table\":\"b\"}"), "200 {");
    assert_has(ask(&s, 1, "POST /api/v1/ranges/1/lease\n{\"to\":2}"), "200 {");
    sim_crash(s.w->nodes[3].machine, SIM_KILL);
    assert_has(ask(&s, 1, "POST /api/v1/ranges/1/merge"), "a replica is down");
    assert_has(ask(&s, 1, "GET /api/v1/ranges/2"), "\"leaseholder\":2");
    pass(&s, 3);
    assert_has(ask(&s, 1, "GET /api/v1/ranges/1/why"), "placed by hand");
    assert_null(strstr(ask(&s, 1, "GET /api/v1/ranges/2/why"), "placed by hand"));
    control_world_free(s.w);
}

static void zone_rule_parts_family(void **state)
{
    struct scenario s;

    (void)state;
    open_shops(&s, 5);
    start_clients(&s, 0, 10, sell_at_home);
    pass(&s, 8);
    assert_int_equal(count_family_ranges(&s), SHOPS);
    stop_clients(&s);
    run_sql(&s, "ALTER TABLE stock CONFIGURE ZONE USING 'replicas=5'");
    start_clients(&s, 0, 10, sell_at_home);
    pass(&s, 10);
    assert_int_equal(ranges_of(&s, "stock_pkey") & ranges_of(&s, "till_pkey"), 0);
    assert_int_equal(ranges_of(&s, "stock_pkey") & ranges_of(&s, "sale_pkey"), 0);
    assert_int_equal(ranges_of(&s, "sale_pkey"), ranges_of(&s, "till_pkey"));
    stop_clients(&s);
    control_world_free(s.w);
}

static void does_not_split(void **state)
{
    static const struct {
        statement_fn *statement;
        const char   *why;
    } cases[] = {{write_one, "nearly all work goes to one place"},
                 {write_both_apart, "would use both parts"}};
    struct scenario s;

    (void)state;
    scenario_open(&s, 3);
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        start_clients(&s, 0, 6, cases[i].statement);
        await(&s, 5, "GET /api/v1/ranges/1/why", cases[i].why);
        stop_clients(&s);
        assert_int_equal(count_ranges(&s, ""), 1);
        pass(&s, 2);
    }
    start_clients(&s, 0, 6, insert);
    await(&s, 5, "GET /api/v1/findings", "log_pkey");
    pass(&s, 3);
    assert_int_equal(count_ranges(&s, "table=log"), 1);
    stop_clients(&s);
    await(&s, 5, "GET /api/v1/findings", "\"findings\":[]");
    control_world_free(s.w);
}

static void leases_follow(void **state)
{
    struct scenario s;

    (void)state;
    scenario_open(&s, 3);
    set(&s, "busy_cpu_us", 10000); /* an overloaded node would not wait */
    start_clients(&s, 3, 2, read_any);
    pass(&s, 2);
    assert_has(ask(&s, 2, "GET /api/v1/ranges/1"), "\"leaseholder\":1");
    await(&s, 25, "GET /api/v1/ranges/1/why", "its clients are at this node");
    assert_has(ask(&s, 2, "GET /api/v1/ranges/1/why"), "from node 1 to node 3");
    assert_has(ask(&s, 1, "POST /api/v1/ranges/1/lease\n{\"to\":2}"), "200 {");
    pass(&s, 5);
    assert_has(ask(&s, 1, "GET /api/v1/ranges/1/why"),
               "\"lease\":\"it was placed by hand, and stays for a while");
    set(&s, "pin_leases", 1);
    await(&s, 2, "GET /api/v1/ranges/1", "\"leaseholder\":1");
    stop_clients(&s);
    control_world_free(s.w);
}

static void upkeep_is_no_load(void **state)
{
    struct scenario s;

    (void)state;
    scenario_open(&s, 3);
    pass(&s, 25);
    assert_has(ask(&s, 1, "GET /api/v1/ranges/1/why"), "\"lasting_cpu_us\":0,");
    control_world_free(s.w);
}

/* An overload takes a window to show. */
static void busy_lease_follows_at_once(void **state)
{
    struct scenario s;

    (void)state;
    scenario_open(&s, 3);
    start_clients(&s, 3, 8, write_b);
    sim_run_us(s.w->sim, SECOND_US / 2);
    assert_has(ask(&s, 1, "GET /api/v1/ranges/1"), "\"leaseholder\":3");
    stop_clients(&s);
    control_world_free(s.w);
}

/* Simulated work never costs more CPU time, so the verdict is forced. */
static void spreading_is_undone(void **state)
{
    struct scenario s;
    uint64_t        splits;

    (void)state;
    scenario_open(&s, 3);
    knob_UNDO_SPREADING_CHANCE.value = 1;
    start_clients(&s, 0, 9, write_b);
    await(&s, 10, "GET /api/v1/events", "range 2 was split off");
    await(&s, 10, "GET /api/v1/events", "has lowered throughput");
    pass(&s, 6);
    splits = metric(&s, 0, "placement_splits");
    pass(&s, 6);
    knob_UNDO_SPREADING_CHANCE.value = 0;
    assert_int_equal(metric(&s, 0, "placement_splits"), splits);
    assert_int_equal(count_ranges(&s, ""), 1);
    assert_has(ask(&s, 1, "GET /api/v1/ranges/1"), "\"leaseholder\":1");
    stop_clients(&s);
    control_world_free(s.w);
}

static void overload_goes_to_clients(void **state)
{
    struct scenario s;

    (void)state;
    scenario_open(&s, 3);
    start_clients(&s, 3, 6, read_any);
    await(&s, 4, "GET /api/v1/ranges/1", "\"leaseholder\":3");
    pass(&s, 6);
    assert_int_equal(count_ranges(&s, ""), 1);
    assert_int_equal(metric(&s, 0, "placement_lease_moves"), 1);
    stop_clients(&s);
    control_world_free(s.w);
}

/* The range of table b is held on node 2 until its load has ended. */
static void assert_ended_load_draws_nothing(int node, statement_fn *statement)
{
    struct scenario s;

    scenario_open(&s, 3);
    set(&s, "busy_cpu_us", 50000);
    assert_has(ask(&s, 1, "POST /api/v1/ranges/split\n{\"table\":\"b\"}"), "200 {");
    pass(&s, 18); /* until the load of the scenario's tables is forgotten */
    assert_has(ask(&s, 1, "POST /api/v1/ranges/2/lease\n{\"to\":2}"), "200 {");
    set(&s, "load_window_ms", 4000);
    start_clients(&s, node, 6, statement);
    pass(&s, 14);
    stop_clients(&s);
    pass(&s, 2);
    set(&s, "hold_ms", 1000);
    pass(&s, 4);
    assert_has(ask(&s, 1, "GET /api/v1/ranges/2"), "\"leaseholder\":2");
    start_clients(&s, node, 6, statement);
    await(&s, 5, "GET /api/v1/ranges/2/why", "from node 2 to node");
    stop_clients(&s);
    control_world_free(s.w);
}

static void ended_load_draws_nothing(void **state)
{
    (void)state;
    assert_ended_load_draws_nothing(0, write_both);
    assert_ended_load_draws_nothing(3, write_b);
}

static void shared_table_stays(void **state)
{
    struct scenario s;

    (void)state;
    scenario_open(&s, 3);
    set(&s, "busy_cpu_us", 1000000);
    set(&s, "hold_ms", 1000);
    assert_has(ask(&s, 1, "POST /api/v1/ranges/split\n{\"table\":\"b\"}"), "200 {");
    assert_has(ask(&s, 1, "POST /api/v1/ranges/split\n{\"table\":\"log\"}"), "200 {");
    assert_has(ask(&s, 1, "POST /api/v1/ranges/2/lease\n{\"to\":2}"), "200 {");
    start_clients(&s, 0, 6, write_either_and_log);
    pass(&s, 10);
    assert_int_equal(metric(&s, 0, "placement_lease_moves"), 0);
    stop_clients(&s);
    control_world_free(s.w);
}

static void seldom_use_ties(void **state)
{
    struct scenario s;

    (void)state;
    scenario_open(&s, 3);
    set(&s, "busy_cpu_us", 1000000);
    set(&s, "hold_ms", 1000);
    set(&s, "balance", 0);
    assert_has(ask(&s, 1, "POST /api/v1/ranges/split\n{\"table\":\"b\"}"), "200 {");
    assert_has(ask(&s, 1, "POST /api/v1/ranges/split\n{\"table\":\"log\"}"), "200 {");
    start_clients(&s, 0, 6, insert);
    pass(&s, 2);
    s.statement = write_both_and_seldom_log;
    pass(&s, 4);
    set(&s, "balance", 1);
    pass(&s, 6);
    assert_int_equal(metric(&s, 0, "placement_lease_moves"), 0);
    stop_clients(&s);
    control_world_free(s.w);
}

static unsigned count_analyses(struct scenario *s)
{
    unsigned count = 0;

    for (const char *at = ask(s, 1, "GET /api/v1/jobs"); (at = strstr(at, "ANALYZE a")) != NULL;
         at++)
        count++;
    return count;
}

static void update_everywhere(struct scenario *s)
{
    start_client(s, 1, "UPDATE a SET v = 1 WHERE k < 100");
    start_client(s, 2, "UPDATE a SET v = 1 WHERE k >= 400 AND k < 500");
    start_client(s, 3, "UPDATE a SET v = 1 WHERE k >= 900");
    stop_clients(s);
    pass(s, 5);
}

static void one_node_analyzes(void **state)
{
    struct scenario s;
    unsigned        before;

    (void)state;
    scenario_open(&s, 3);
    set(&s, "busy_cpu_us", 1000000);
    set(&s, "load_window_ms", 10000);
    update_everywhere(&s);
    run_sql(&s, "ANALYZE a");
    before = count_analyses(&s);
    for (int round = 0; round < 25 && count_analyses(&s) == before; round++)
        update_everywhere(&s);
    assert_int_equal(count_analyses(&s), before + 1);
    control_world_free(s.w);
}

static void splits_by_size(void **state)
{
    struct scenario s;

    (void)state;
    scenario_open(&s, 1);
    set(&s, "split_kib", 2048);
    set(&s, "split_table_kib", 512);
    run_sql(&s,
            "CREATE TABLE z (k int); INSERT INTO z VALUES (1);"
            "INSERT INTO log (v) SELECT repeat(md5(g::text), 32) FROM generate_series(1, 1000) g");
    pass(&s, 10);
    assert_has(ask(&s, 1, "GET /api/v1/ranges/1/why"), "the cluster has only one node");
    control_world_add(s.w, "/store");
    pass(&s, 3);
    assert_int_equal(count_ranges(&s, "table=log"), 1);
    assert_int_equal(count_ranges(&s, ""), 3);
    set(&s, "split_kib", 256);
    pass(&s, 3);
    assert_in_range(count_ranges(&s, "table=log"), 4, 12);
    control_world_free(s.w);
}

static void fill_log(struct scenario *s)
{
    run_sql(s,
            "INSERT INTO log (v) SELECT repeat(md5(g::text), 32) FROM generate_series(1, 1000) g");
}

static void explains_growth(void **state)
{
    struct scenario s;

    (void)state;
    scenario_open(&s, 3);
    set(&s, "split_kib", 512);
    await(&s, 5, "GET /api/v1/ranges/1/why", "not too large");
    fill_log(&s);
    assert_has(ask(&s, 1, "GET /api/v1/ranges/1/why"), "has become large since the last check");
    control_world_free(s.w);
}

/* A wait that doubled with each check would be 64 windows long when the neighbour is released. */
static void merges_soon(void **state)
{
    enum { HOLD_S = 17 };
    struct scenario s;

    (void)state;
    scenario_open(&s, 3);
    set(&s, "split_by_load", 0);
    set(&s, "busy_cpu_us", 1000000);
    set(&s, "split_table_kib", 512);
    fill_log(&s);
    pass(&s, 5);
    assert_int_equal(count_ranges(&s, ""), 2);
    set(&s, "hold_ms", HOLD_S * 1000);
    set(&s, "load_window_ms", 100);
    assert_has(ask(&s, 1, "POST /api/v1/ranges/1/lease\n{\"to\":2}"), "200 {");
    set(&s, "split_table_kib", 0);
    pass(&s, HOLD_S - 1);
    assert_has(ask(&s, 1, "GET /api/v1/ranges/2/why"), "its left neighbour is not quiet");
    pass(&s, 2);
    assert_int_equal(count_ranges(&s, ""), 1);
    control_world_free(s.w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("load spreads over five nodes; quiet ranges merge, but for a manual split",
          spreads_and_merges),
        T("a family spreads by its first column, and each value stays in one range",
          family_spreads),
        T("it stays whole if range.move_tenants is 0", family_stays_if_told),
        T("a family's values go to their clients, stay through a restart and a quiet period, take "
          "in a new index, and finally merge",
          family_follows_clients),
        T("large queries of one node do not draw a family's ranges there", reports_draw_nothing),
        T("PURGE removes a value from the boundaries of all members, once none has it",
          purge_moves_cuts),
        T("an erased value becomes no boundary, although clients still ask for it",
          samples_make_no_cuts),
        T("tables that size has split apart are aligned when their family is found",
          family_is_aligned),
        T("an operator's split cuts all members of a family, and a merge undoes it",
          family_is_split_by_hand),
        T("a stale replica stands for its keys on both sides of a newer range",
          stale_replica_is_listed),
        T("a change of a setting replaces a value that only gossip knows", setting_passes_gossip),
        T("a range that was moved for a failed merge is not held", failed_merge_holds_briefly),
        T("a table with another zone rule leaves its family's ranges", zone_rule_parts_family),
        T("one hot row, straddling transactions and ascending keys split nothing", does_not_split),
        T("a lease follows its clients slowly, unless it was placed manually or is pinned",
          leases_follow),
        T("a busy lease goes to the replica of its only client at once",
          busy_lease_follows_at_once),
        T("spreading that has lowered throughput is undone, and not repeated", spreading_is_undone),
        T("the upkeep of an idle cluster is no load", upkeep_is_no_load),
        T("an overloaded node gives a range whole to the node of its clients",
          overload_goes_to_clients),
        T("neither a partner nor clients draw a lease when their load has ended",
          ended_load_draws_nothing),
        T("a table that two nodes write does not move back and forth", shared_table_stays),
        T("a seldom used table stays with the tables that are accessed with it, whatever its past "
          "load",
          seldom_use_ties),
        T("a table that all nodes change is analyzed by one of them", one_node_analyzes),
        T("a large table gets ranges of its own, once there is a second node", splits_by_size),
        T("range why does not call a range small that has grown since the last check",
          explains_growth),
        T("a quiet range merges as soon as its neighbour is quiet, however long it has waited",
          merges_soon),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
