/* Zone rules in whole clusters (docs/design/08-cluster.md). The regions are a, b and c. */
#include "tests/sim/cluster_seeds.h"

#include "cluster/ranges.h"
#include "cluster/settings.h"
#include "cluster/zones/zones.h"
#include "control/plane.h"
#include "control/tables.h"
#include "env/file.h"
#include "tests/common/lab.h"

enum { MS = 1000, SECOND_US = 1000 * MS, PATIENCE_S = 120 };

#define REGIONS                                                                                    \
    "ALTER DATABASE postgres PRIMARY REGION a; ALTER DATABASE postgres ADD REGION b;"              \
    "ALTER DATABASE postgres ADD REGION c;"

struct world {
    struct topology     topology;
    struct buf          report;
    struct lab         *lab;
    struct lab_session *sql; /* in region c */
    struct arena       *a;
    size_t              asked;   /* the machine that tells where ranges are */
    uint64_t            lost[3]; /* nodes to declare lost */
};

static void must(struct world *w, const char *sql)
{
    struct lab_answer a = lab_sql(w->sql, sql);

    if (strcmp(a.sqlstate, "00000") != 0)
        fail_msg("%s: %s %s", sql, a.sqlstate, a.message);
}

static void open_world(struct world *w, size_t nodes)
{
    *w = (struct world){
        .topology = topology_even(3, nodes, (struct topology_link){.round_trip_us = 20 * MS}),
        .a = arena_new(NULL, NULL),
        .asked = 3};
    w->lab = lab_open(&(struct simulation_options){.seed = test_seed(1),
                                                   .topology = &w->topology,
                                                   .trace = getenv("LINERA_TRACE") ? trace : NULL},
                      &w->report);
    w->sql = lab_session(w->lab, 3);
}

static void close_world(struct world *w)
{
    if (!lab_close(w->lab))
        fail_msg("%s", buf_cstr(&w->report));
    buf_deinit(&w->report);
    arena_free(w->a);
}

/* ---- where things are ---- */

struct question {
    struct world *w;
    const char   *table, *answer;
};

static char region_of(const struct control_plane *p, uint64_t id)
{
    struct cluster_node n;

    return cluster_node(p->cluster, id, &n) ? n.locality[strlen("region=")] : '?';
}

static const char *draw_range(struct world *w, const struct control_plane *p,
                              const struct range_state *r)
{
    const char *text = arena_printf(w->a, "%c:", region_of(p, r->leaseholder));

    for (const char *c = "ABCabc"; *c != '\0'; c++)
        for (const struct replica_desc *x = r->desc.replicas;
             x < r->desc.replicas + r->desc.replica_count; x++)
            if (region_of(p, x->node_id) - (replica_type_votes(x->type) ? 'a' - 'A' : 0) == *c)
                text = arena_printf(w->a, "%s%c", text, *c);
    return text;
}

static void where_main(UNUSED struct env *env, void *arg)
{
    struct question            *q = arg;
    const struct control_plane *p = node_control(lab_node(q->w->lab, q->w->asked));
    slice                       start = SLICE_EMPTY, end = SLICE_LIT("\5");
    struct range_state         *all;
    size_t                      count;

    if (q->table != NULL)
        assert_st_ok(tables_find_newest(p->catalog, q->w->a, q->table, &start, &end));
    assert_st_ok(ranges_list(p->ranges, q->w->a, start, end, 100, &all, &count));
    q->answer = "";
    for (size_t i = 0; i < count; i++)
        q->answer = arena_printf(q->w->a, "%s%s%s", q->answer, i > 0 ? " " : "",
                                 draw_range(q->w, p, &all[i]));
}

/* "a:AAAbc" for each range: the region of the lease, and those of the replicas, with capitals for
 * voters. `table` NULL: the system's keys. */
static const char *where(struct world *w, const char *table)
{
    struct question q = {w, table, NULL};

    lab_run(w->lab, w->asked, where_main, &q);
    return q.answer;
}

static void await_place(struct world *w, const char *table, const char *wanted)
{
    for (int i = 0; i < PATIENCE_S && strcmp(where(w, table), wanted) != 0; i++)
        lab_pass(w->lab, SECOND_US);
    assert_string_equal(where(w, table), wanted);
}

static uint64_t number(struct world *w, const char *sql)
{
    struct lab_answer a = lab_sql(w->sql, sql);

    if (strcmp(a.sqlstate, "00000") != 0)
        fail_msg("%s: %s %s", sql, a.sqlstate, a.message);
    return strtoull(a.value, NULL, 10);
}

/* ---- the tests ---- */

static void follows_goals(UNUSED void **state)
{
    struct world w;

    open_world(&w, 3);
    must(&w, "CREATE TABLE t (k int PRIMARY KEY, v int); INSERT INTO t VALUES (1, 1)");
    must(&w, REGIONS);
    await_place(&w, "t", "a:AAAbc");
    must(&w, "ALTER TABLE t SET LOCALITY REGIONAL BY TABLE IN b");
    await_place(&w, "t", "b:BBBac");
    must(&w, "CREATE INDEX i ON t (v); ALTER INDEX i CONFIGURE ZONE USING 'require=region=c'");
    await_place(&w, "i", "c:CCC");
    await_place(&w, "t_pkey", "b:BBBac");
    must(&w, "BEGIN; ALTER TABLE t SET LOCALITY REGIONAL BY TABLE; ROLLBACK");
    lab_pass(w.lab, 5 * SECOND_US);
    assert_string_equal(where(&w, "t_pkey"), "b:BBBac");
    must(&w, "ALTER INDEX i CONFIGURE ZONE DISCARD; ALTER TABLE t SET LOCALITY REGIONAL BY TABLE;"
             "ALTER DATABASE postgres DROP REGION b; ALTER DATABASE postgres DROP REGION c;"
             "ALTER DATABASE postgres DROP REGION a");
    for (int i = 0; i < PATIENCE_S && strcmp(where(&w, "i") + 1, ":ABC") != 0; i++)
        lab_pass(w.lab, SECOND_US);
    assert_string_equal(where(&w, "i") + 1, ":ABC");
    assert_int_equal(number(&w, "SELECT count(*) FROM t WHERE v = 1"), 1);
    close_world(&w);
}

static void survives_home(UNUSED void **state)
{
    struct world w;

    open_world(&w, 2);
    must(&w, REGIONS "ALTER DATABASE postgres SURVIVE REGION FAILURE");
    must(&w, "CREATE TABLE t (k int PRIMARY KEY); INSERT INTO t VALUES (1)");
    lab_pass(w.lab, 10 * SECOND_US);
    assert_memory_equal(where(&w, "t"), "a:AAB", 5);
    assert_int_equal(strspn(where(&w, NULL) + 2, "ABC"), 5);
    lab_kill_region(w.lab, 0);
    lab_pass(w.lab, 5 * SECOND_US);
    must(&w, "INSERT INTO t VALUES (2)");
    must(&w, "CREATE TABLE u (k int PRIMARY KEY); INSERT INTO u VALUES (1)");
    lab_heal(w.lab);
    lab_pass(w.lab, 10 * SECOND_US);
    assert_memory_equal(where(&w, "t"), "a:AAB", 5);
    assert_int_equal(number(&w, "SELECT count(*) FROM t"), 2);
    close_world(&w);
}

#define AT_HOME " CONFIGURE ZONE USING 'require=region=a'"

/* Each node has ids in reserve that lie between those of the tables in region a. */
static void new_tables_survive(UNUSED void **state)
{
    static const char *const changes[] = {
        "CREATE TABLE n (k int); INSERT INTO n VALUES (1)",
        "TRUNCATE t; INSERT INTO t VALUES (1)",
        "CREATE TEMP TABLE scratch (k int); INSERT INTO scratch VALUES (1)",
        "CREATE TABLE copy AS TABLE t",
        "ALTER TABLE t ALTER k TYPE bigint",
        "REFRESH MATERIALIZED VIEW m",
        "RESTORE TABLE t TO SYSTEM TIME '-1ms' AS old",
        "CREATE DATABASE other",
    };
    struct world w;

    open_world(&w, 3);
    must(&w, REGIONS "ALTER DATABASE postgres SURVIVE REGION FAILURE");
    must(&w, "CREATE TABLE t (k int); CREATE MATERIALIZED VIEW m AS SELECT 1");
    for (size_t machine = 3; machine > 0; machine--) {
        w.sql = lab_session(w.lab, machine);
        must(&w,
             arena_printf(w.a, "CREATE TABLE z%zu (); ALTER TABLE z%zu" AT_HOME, machine, machine));
        must(&w, "CREATE TEMP TABLE y (); ALTER TABLE y" AT_HOME);
    }
    await_place(&w, "z3", "a:AAA");
    lab_pass(w.lab, 10 * SECOND_US);
    lab_kill_region(w.lab, 0); /* its nodes still count as live for the first statement */
    w.sql = lab_session(w.lab, 3);
    for (size_t i = 0; i < ARRAY_LEN(changes); i++)
        must(&w, changes[i]);
    close_world(&w);
}

static size_t count_silent(const struct world *w)
{
    const struct cluster *c = node_cluster(lab_node(w->lab, w->asked));
    struct cluster_node   n;
    size_t                count = 0;

    for (uint64_t id = 0; cluster_next_node(c, id, &n); id = n.id)
        count += !n.live;
    return count;
}

/* The range of z stays in region a, whatever its rule says. */
static void new_tables_follow_a_failover(UNUSED void **state)
{
    struct world w;

    open_world(&w, 3);
    must(&w, REGIONS "CREATE TABLE z (k int)");
    await_place(&w, "z", "a:AAAbc");
    lab_pass(w.lab, 10 * SECOND_US);
    lab_kill_region(w.lab, 0);
    for (int seconds = 0; count_silent(&w) < 2; seconds++) {
        assert_true(seconds < 7);
        lab_pass(w.lab, SECOND_US);
    }
    must(&w, "BEGIN; ALTER DATABASE postgres SET PRIMARY REGION b; COMMIT");
    must(&w, "CREATE TABLE n (k int); INSERT INTO n VALUES (1)");
    close_world(&w);
}

static void give_up_main(struct env *env, void *arg)
{
    struct world *w = arg;

    for (size_t i = 0, tries = 0; i < ARRAY_LEN(w->lost) && w->lost[i] != 0; tries++) {
        status st = cluster_give_up_node(node_cluster(lab_node(w->lab, w->asked)), w->lost[i]);

        assert_true(tries < PATIENCE_S);
        i += st_ok(st); /* a node must have been silent for long enough */
        st_clear(st);
        assert_st_ok(env_sleep_us(env, SECOND_US));
    }
}

/* The machines 1, 4 and 7 have the voters. With `keeps_one`, 7 is left, and lacks the last
 * commit. */
static void lose_home(bool keeps_one)
{
    struct world w;

    open_world(&w, 3);
    must(&w, REGIONS "CREATE TABLE t (k int PRIMARY KEY); INSERT INTO t VALUES (1)");
    await_place(&w, "t", "a:AAAbc");
    for (size_t i = 0; i < 3u - keeps_one; i++)
        w.lost[i] = lab_node_id(w.lab, 1 + 3 * i);
    if (keeps_one) {
        sim_link_cut(lab_machine(w.lab, 1), lab_machine(w.lab, 7), true);
        sim_link_cut(lab_machine(w.lab, 4), lab_machine(w.lab, 7), true);
        lab_pass(w.lab, 3 * SECOND_US);
    }
    must(&w, "INSERT INTO t VALUES (2)");
    lab_pass(w.lab, SECOND_US);
    for (size_t i = 0; i < 3u - keeps_one; i++)
        lab_kill(w.lab, 1 + 3 * i);
    lab_run(w.lab, w.asked, give_up_main, &w);
    must(&w, "INSERT INTO t VALUES (3)");
    assert_int_equal(number(&w, "SELECT sum(k) FROM t"), 6);
    for (int i = 0; i < PATIENCE_S && strspn(where(&w, "t") + 2, keeps_one ? "ABC" : "BC") != 3;
         i++)
        lab_pass(w.lab, SECOND_US);
    assert_int_equal(strspn(where(&w, "t") + 2, keeps_one ? "ABC" : "BC"), 3);
    must(&w, "INSERT INTO t VALUES (4)");
    close_world(&w);
}

static void non_voters_recover(UNUSED void **state)
{
    lose_home(false);
    lose_home(true);
}

struct search {
    struct sim_node *machine;
    size_t          *found; /* files with a mark */
};

static void search_main(struct env *env, void *arg)
{
    const struct search *s = arg;
    const char          *path;

    for (size_t i = 0; (path = sim_disk_file(s->machine, i, &(uint64_t){0})) != NULL; i++) {
        SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
        slice                       content = SLICE_EMPTY;

        st_clear(env_file_read_all(env, arena_strdup(a, path), 64 << 20, a, &content));
        *s->found += content.size > 0 && memmem(content.data, content.size, "marked", 6) != NULL;
    }
}

static void new_storage_is_placed(UNUSED void **state)
{
    static const char *const changes[] = {
        "TRUNCATE t; INSERT INTO t SELECT i, 'marked' || i FROM generate_series(1, 50) i",
        "ALTER TABLE t ALTER v TYPE varchar(20)",
        "CREATE INDEX CONCURRENTLY ON t (v)",
        "ALTER TABLE t SET (shards = 2)",
        "SET work_mem = '64kB'; BEGIN; DECLARE c CURSOR WITH HOLD FOR SELECT v FROM t, "
        "generate_series(1, 300) i ORDER BY i, v; COMMIT",
        "CREATE TABLE copy AS TABLE t",
        "CREATE MATERIALIZED VIEW m AS TABLE t",
        "REFRESH MATERIALIZED VIEW m",
        "CREATE TEMP TABLE scratch AS TABLE t",
        "RESTORE TABLE t TO SYSTEM TIME '-1s' AS old",
        "DROP TABLE copy",
        "UNDROP TABLE copy",
        "CREATE DATABASE twin TEMPLATE postgres",
    };
    struct world w;
    size_t       found[3] = {0};

    open_world(&w, 3);
    must(&w, REGIONS "ALTER DATABASE postgres PLACEMENT RESTRICTED");
    must(&w, "CREATE TABLE t (k int PRIMARY KEY, v text)");
    for (size_t i = 0; i < ARRAY_LEN(changes); i++) {
        /* So the next storage begins in a range of another region. */
        must(&w, arena_printf(w.a, "CREATE TABLE far%zu () LOCALITY REGIONAL BY TABLE IN b", i));
        lab_pass(w.lab, 2 * SECOND_US);
        must(&w, changes[i]);
    }
    for (size_t machine = 1; machine <= 9; machine++)
        lab_run(w.lab, machine, search_main,
                &(struct search){lab_machine(w.lab, machine), &found[(machine - 1) % 3]});
    assert_true(found[0] >= 3);
    assert_int_equal(found[1] + found[2], 0);
    assert_string_equal(where(&w, "twin.public.old"), "a:AAA");
    close_world(&w);
}

static void manual_move_main(UNUSED struct env *env, void *arg)
{
    struct world               *w = arg;
    const struct control_plane *p = node_control(lab_node(w->lab, w->asked));
    struct range_state         *r;
    slice                       start, end;
    size_t                      count;
    status                      st;

    assert_st_ok(tables_find_newest(p->catalog, w->a, "t", &start, &end));
    assert_st_ok(ranges_list(p->ranges, w->a, start, end, 1, &r, &count));
    st = ranges_move(p->ranges, r->desc.id, r->desc.replicas[0].node_id, lab_node_id(w->lab, 2),
                     HOLD_MANUAL);
    assert_int_equal(status_code(st), ST_INVALID_PARAMETER_VALUE);
    st_clear(st);
    st = ranges_merge(p->ranges, RANGE_FIRST, 0);
    assert_int_equal(status_code(st), ST_INVALID_PARAMETER_VALUE);
    st_clear(st);
    assert_st_ok(cluster_change_setting(p->cluster, p->txns, "node.dead_after_ms", "2000"));
}

static void constraints_hold(UNUSED void **state)
{
    struct world w;

    open_world(&w, 3);
    must(&w, REGIONS "ALTER DATABASE postgres PLACEMENT RESTRICTED");
    must(&w, "CREATE TABLE t (k int PRIMARY KEY)");
    lab_run(w.lab, w.asked, manual_move_main, &w);
    sim_pause(lab_machine(w.lab, 4), 40 * SECOND_US);
    lab_pass(w.lab, 20 * SECOND_US);
    assert_string_equal(where(&w, "t"), "a:AAA");
    must(&w, "INSERT INTO t VALUES (1)");
    must(&w, "CREATE TABLE far () LOCALITY REGIONAL BY TABLE IN b; CREATE TABLE u (k int)");
    lab_pass(w.lab, 20 * SECOND_US);
    await_place(&w, "u", "a:AAA");
    close_world(&w);
}

static void ask_busy_main(UNUSED struct env *env, void *arg)
{
    struct world               *w = arg;
    const struct control_plane *p = node_control(lab_node(w->lab, w->asked));
    struct range_state         *r, again;
    slice                       start, end;
    size_t                      count;

    assert_st_ok(tables_find_newest(p->catalog, w->a, "t", &start, &end));
    assert_st_ok(ranges_list(p->ranges, w->a, start, end, 1, &r, &count));
    for (size_t machine = 1; machine <= 9; machine += 3)
        sim_pause(lab_machine(w->lab, machine), 2 * SECOND_US);
    assert_st_ok(ranges_get(p->ranges, w->a, r->desc.id, &again));
    assert_int_equal(again.desc.id, r->desc.id);
}

static void busy_nodes_have_ranges(UNUSED void **state)
{
    struct world w;

    open_world(&w, 3);
    must(&w, REGIONS "ALTER DATABASE postgres PLACEMENT RESTRICTED");
    must(&w, "CREATE TABLE t (k int PRIMARY KEY)");
    await_place(&w, "t", "a:AAA");
    lab_run(w.lab, w.asked, ask_busy_main, &w);
    close_world(&w);
}

static void hasten_main(UNUSED struct env *env, void *arg)
{
    struct world               *w = arg;
    const struct control_plane *p = node_control(lab_node(w->lab, w->asked));

    assert_st_ok(cluster_change_setting(p->cluster, p->txns, "range.load_window_ms", "300"));
    assert_st_ok(cluster_change_setting(p->cluster, p->txns, "range.hold_ms", "1000"));
}

#define COUNT_RANGES "SELECT count(DISTINCT id) FROM linera_catalog.ranges"

static void await_ranges(struct world *w, uint64_t count)
{
    for (int i = 0; i < PATIENCE_S && number(w, COUNT_RANGES) != count; i++)
        lab_pass(w->lab, SECOND_US);
    assert_int_equal(number(w, COUNT_RANGES), count);
}

static void ranges_are_shared(UNUSED void **state)
{
    struct world w;

    open_world(&w, 2);
    must(&w, REGIONS "ALTER DATABASE postgres PRIMARY REGION b");
    for (int i = 0; i < 20; i++)
        must(&w, arena_printf(w.a, "CREATE TABLE t%d (k serial PRIMARY KEY, v int UNIQUE)", i));
    lab_run(w.lab, w.asked, hasten_main, &w);
    await_ranges(&w, 3); /* the system's keys, the tables, and the unused ids */
    must(&w, "ALTER TABLE t9 SET LOCALITY REGIONAL BY TABLE IN a");
    await_ranges(&w, 5);
    lab_pass(w.lab, 20 * SECOND_US);
    assert_int_equal(number(&w, COUNT_RANGES), 5);
    must(&w, "ALTER TABLE t9 SET LOCALITY REGIONAL BY TABLE");
    await_ranges(&w, 3);
    close_world(&w);
}

static void rows_main(UNUSED struct env *env, void *arg)
{
    struct question *q = arg;
    struct zones    *z = zones_of(node_txns(lab_node(q->w->lab, 1)));
    size_t           count = 0;

    assert_st_ok(zones_refresh(z));
    while (zone_map_row(zones_map(z), count) != NULL)
        count++;
    q->answer = arena_printf(q->w->a, "%zu", count);
}

static void required_main(UNUSED struct env *env, void *arg)
{
    struct question            *q = arg;
    struct zones               *z = zones_of(node_txns(lab_node(q->w->lab, 1)));
    const struct storage_zones *row;

    assert_st_ok(zones_refresh(z));
    q->answer = "";
    for (size_t i = 0; (row = zone_map_row(zones_map(z), i)) != NULL; i++) {
        for (size_t k = 0; k < row->part_count; k++) {
            const char *must = strstr(row->parts[k].rule, "require=region=");

            q->answer = arena_printf(q->w->a, "%s%s%c", q->answer, i > 0 && k == 0 ? " " : "",
                                     must != NULL ? must[strlen("require=region=")] : '-');
        }
    }
}

/* A word for each storage, with the region that each of its parts requires. */
static const char *required(struct world *w)
{
    struct question q = {.w = w};

    lab_run(w->lab, 1, required_main, &q);
    return q.answer;
}

/* The third storage has the primary key, the index and the log of its build. */
static void history_stays_in_its_region(UNUSED void **state)
{
    struct world w;

    open_world(&w, 1);
    must(&w, "ALTER DATABASE postgres PRIMARY REGION a; ALTER DATABASE postgres ADD REGION b");
    must(&w, "CREATE TABLE t (k int PRIMARY KEY, v int) LOCALITY REGIONAL BY TABLE IN b");
    must(&w, "INSERT INTO t VALUES (1, 1)");
    must(&w, "ALTER TABLE t SET LOCALITY REGIONAL BY ROW");
    must(&w, "TRUNCATE t");
    must(&w, "CREATE INDEX i ON t (v)");
    must(&w, "ALTER DATABASE postgres PLACEMENT RESTRICTED");
    assert_string_equal(required(&w), "b aba abababa");
    must(&w, "DROP INDEX i");
    must(&w, "ALTER DATABASE postgres SET PRIMARY REGION b");
    assert_string_equal(required(&w), "b aba ababab");
    must(&w, "ALTER DATABASE postgres SET PRIMARY REGION a");
    lab_pass(w.lab, 70 * SECOND_US);
    must(&w, "CREATE TABLE after ()");
    assert_string_equal(required(&w), "b aba abababa a");
    close_world(&w);
}

static void rows_are_swept(UNUSED void **state)
{
    struct world    w;
    struct question q = {.w = &w};

    open_world(&w, 1);
    must(&w, "CREATE TABLE before ()");
    lab_run(w.lab, 1, rows_main, &q);
    assert_string_equal(q.answer, "0");
    must(&w, REGIONS "CREATE TABLE kept (); CREATE TABLE t () WITH (gc_window = 0);"
                     "CREATE TEMP TABLE scratch () ON COMMIT DROP");
    must(&w, "DROP TABLE t, kept");
    lab_pass(w.lab, 70 * SECOND_US);
    must(&w, "CREATE TABLE after ()");
    lab_run(w.lab, 1, rows_main, &q);
    assert_string_equal(q.answer, "3"); /* before, kept, after */
    close_world(&w);
}

static void changes_under_faults(UNUSED void **state)
{
    uint64_t placements = 0;

    for (uint64_t seed = test_seed(1), end = seed + 1; seed < end; seed++) {
        SCOPED(buf) struct buf report = {0};
        struct topology t = topology_even(3, 2, (struct topology_link){.round_trip_us = 20 * MS});
        struct simulation_options o = {.seed = seed,
                                       .topology = &t,
                                       .clients = 2,
                                       .faults = 1u << SIMULATION_PLACEMENT |
                                                 1u << SIMULATION_KILL | 1u << SIMULATION_MOVE |
                                                 1u << SIMULATION_SPLIT};
        struct simulation_result  out;

        simulation_run(&o, &report, NULL, &out);
        if (out.failed)
            fail_msg("seed %llu: %s", (unsigned long long)seed, buf_cstr(&report));
        placements += out.placements;
    }
    assert_true(placements > 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("a table and an index follow their rules, and only committed ones", follows_goals),
        T("tables and the catalog survive the primary region, and leases return to it",
          survives_home),
        T("new storage does not begin in the home region of another table", new_tables_survive),
        T("new storage avoids the ranges of a failed region after their rule has changed",
          new_tables_follow_a_failover),
        T("a range whose home region is lost permanently recovers from its non-voters",
          non_voters_recover),
        T("retired storage and dropped indexes keep their regions, and obey new constraints",
          history_stays_in_its_region),
        T("no kind of new storage leaves a restricted value on another region's disk",
          new_storage_is_placed),
        T("neither repair nor a manual move violates a constraint", constraints_hold),
        T("a range is found although all its nodes are slow to answer", busy_nodes_have_ranges),
        T("tables with one rule share a range, and ranges merge only when their rules agree",
          ranges_are_shared),
        T("the rules of a storage are removed when its history has expired", rows_are_swept),
        T("rules that change under faults end up met", changes_under_faults),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
