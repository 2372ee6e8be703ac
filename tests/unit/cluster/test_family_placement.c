/* The ranges of a family split, move and merge as a unit. */
#include "tests/unit/cluster/placement_world.h"

enum { SHOPS = 10 };

/* ---- statements ---- */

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
    pass(&s, 18); /* three minutes by default */
    moves = metric(&s, 0, "placement_lease_moves");
    percent = measure_busiest_percent(&s, 3);
    print_message("the busiest node does %d %% of the mean, with %d ranges after %d moves\n",
                  (int)percent, count_family_ranges(&s), (int)count_moves(&s));
    assert_in_range(percent, 100, 120);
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

static void fill_sales(struct scenario *s)
{
    run_sql(s, "INSERT INTO sale SELECT g % 10, g, g % 100 FROM generate_series(1, 5000) g");
}

static void assert_purge_moves_manual_cut(bool precedes_family)
{
    static const char split[] = "POST /api/v1/ranges/split\n{\"table\":\"%s\",\"values\":[\"11\"]}";
    struct scenario   s;

    open_shops(&s, 3);
    set(&s, "split_by_load", 0);
    run_sql(&s, "INSERT INTO sale VALUES (11, 0, 0), (12, 0, 0)");
    if (precedes_family) {
        assert_has(ask(&s, 2, split, "till"), "200 {");
        set(&s, "split_kib", 200); /* the other members get ranges that may be aligned */
        fill_sales(&s);
        pass(&s, 5);
    }
    start_clients(&s, 0, 10, sell_at_home);
    pass(&s, 4);
    if (!precedes_family)
        assert_has(ask(&s, 2, split, "sale"), "200 {");
    await(&s, 60, "GET /api/v1/ranges?table=sale", "/2/02190b\"");
    stop_clients(&s);
    purge(&s, "DELETE FROM sale WHERE shop = 11 PURGE");
    pass(&s, 5);
    assert_null(strstr(ask(&s, 1, "GET /api/v1/ranges"), "190b\""));
    control_world_free(s.w);
}

static void purge_moves_manual_cuts(void **state)
{
    (void)state;
    assert_purge_moves_manual_cut(false);
    assert_purge_moves_manual_cut(true);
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

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("a family spreads by its first column, and each value stays in one range",
          family_spreads),
        T("it stays whole if range.move_tenants is 0", family_stays_if_told),
        T("a family's values go to their clients, stay through a restart and a quiet period, take "
          "in a new index, and finally merge",
          family_follows_clients),
        T("large queries of one node do not draw a family's ranges there", reports_draw_nothing),
        T("PURGE removes a value from the boundaries of all members, once none has it",
          purge_moves_cuts),
        T("it does so for a manual split too, although the anchor never had the value",
          purge_moves_manual_cuts),
        T("an erased value becomes no boundary, although clients still ask for it",
          samples_make_no_cuts),
        T("tables that size has split apart are aligned when their family is found",
          family_is_aligned),
        T("an operator's split cuts all members of a family, and a merge undoes it",
          family_is_split_by_hand),
        T("a table with another zone rule leaves its family's ranges", zone_rule_parts_family),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
