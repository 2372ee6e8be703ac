/* PLACEMENT RESTRICTED: what the disks of other regions get of a pinned row
 * (docs/guides/security.md).
 *
 * A marked value is "mArK", the region of its row, and a digest. Primary keys and indexed columns
 * have them too. The tables are too small to be split, since the border of a range may leave. Every
 * write to a disk is searched, so files that have no name, or are gone by the end, count too. */
#include "tests/sim/by_row_lab.h"

#include "kv/row_cache.h"
#include "range/keys.h"
#include "txn/pinned.h"
#include "txn/commit_token.h"

enum { NODES = 2, MACHINES = NODES * REGIONS };

#define MARK              "mArK"
#define MARKED(region, x) "'m' || 'ArK' || " region " || repeat(md5((" x ")::text), 16)"

struct search {
    char   region;
    size_t own, foreign; /* marks */
    char   around[160];  /* the first foreign one */
};

static void search(void *ctx, slice data)
{
    struct search *s = ctx;
    const char    *end = data.data + data.size, *p = data.data;

    for (; (p = memmem(p, (size_t)(end - p), MARK, strlen(MARK))) != NULL; p++) {
        const char *from = p - MIN((size_t)(p - data.data), sizeof s->around / 2);

        if (p + strlen(MARK) == end || p[strlen(MARK)] < 'a' || p[strlen(MARK)] > 'c')
            continue; /* compressed */
        if (p[strlen(MARK)] == s->region) {
            s->own++;
            continue;
        }
        for (size_t i = 0; s->foreign == 0 && i + 1 < sizeof s->around && from + i < end; i++)
            s->around[i] = from[i] >= ' ' && from[i] <= '~' ? from[i] : '.';
        s->foreign++;
    }
}

struct pinned {
    struct world  w;
    struct search disks[MACHINES];
};

static void open_pinned(struct pinned *p)
{
    memset(p, 0, sizeof *p);
    open_world(&p->w, NODES, 10 * MS, 1);
    must(p->w.in[A], alter_database(&p->w, "PLACEMENT RESTRICTED"));
    for (size_t i = 0; i < MACHINES; i++) {
        p->disks[i].region = (char)('a' + i % REGIONS);
        sim_disk_watch(lab_machine(p->w.lab, i + 1), search, &p->disks[i]);
        txn_system_set_buffer_size(node_txns(lab_node(p->w.lab, i + 1)), 64 << 10);
    }
    for (size_t i = 0; i < REGIONS; i++)
        must(p->w.in[i], "SET linera.shipping = off; SET work_mem = '64kB'; "
                         "SET linera.enable_large_pieces = off");
    must(p->w.in[A], "CREATE TABLE before (n int) LOCALITY REGIONAL BY TABLE IN a");
}

static void run(struct pinned *p, size_t region, const char *sql)
{
    must(p->w.in[region], sql);
    lab_pass(p->w.lab, 100 * MS);
    for (struct search *s = p->disks; s < p->disks + MACHINES; s++) {
        if (s->foreign > 0)
            fail_msg("%s: region %c has %zu foreign marks: %s", sql, s->region, s->foreign,
                     s->around);
    }
}

/* Shows that the search works: the home region has the marks. */
static void close_pinned(struct pinned *p, size_t home)
{
    lab_pass(p->w.lab, 3 * SECOND_US);
    run(p, A, "SELECT 1");
    assert_true(p->disks[home].own > 100);
    close_world(&p->w);
}

#define COLUMNS "(id text PRIMARY KEY, k int, v text, r text)"
/* The rows i = from .. to; `region` may use i. */
#define ROWS(region, from, to)                                                                     \
    " SELECT left(" MARKED(region, "i") ", 30), i, " MARKED(                                       \
        region, "-i") ", " region " FROM generate_series(" #from ", " #to ") i"

/* The table t has rows in region b. */
static void work_from_abroad(struct pinned *p)
{
    char restore[128];

    run(p, C, "INSERT INTO t" ROWS("'b'", 1, 500));
    run(p, A, "UPDATE t SET v = v || 'x'");
    run(p, C, "SELECT count(*) FROM (SELECT * FROM t ORDER BY reverse(v) OFFSET 1) x");
    run(p, A, "SELECT count(*) FROM (SELECT DISTINCT v || '' FROM t) x JOIN t ON v = \"?column?\"");
    run(p, C, "BEGIN; DECLARE c CURSOR WITH HOLD FOR SELECT * FROM t; COMMIT; CLOSE c");
    run(p, A, "ANALYZE t");
    run(p, C, "CREATE INDEX CONCURRENTLY ON t (k) INCLUDE (v)");
    run(p, A, "CREATE UNIQUE INDEX CONCURRENTLY ON t (v)");
    run(p, C, "BEGIN; CREATE INDEX ON t (v DESC); COMMIT");
    run(p, A, "INSERT INTO t" ROWS("'b'", 0, 0));
    run(p, C, "UPDATE t SET v = v || 'y', id = id || 'y' WHERE k % 100 = 0");
    run(p, C, "ALTER TABLE t ALTER k TYPE bigint");
    run(p, A, "DELETE FROM t WHERE k > 480");
    snprintf(restore, sizeof restore, "RESTORE TABLE t TO SYSTEM TIME '%s'",
             must(p->w.in[A], "SELECT linera_hlc()").value);
    run(p, C, "BEGIN; TRUNCATE t; INSERT INTO t" ROWS("'b'", 1, 200) "; COMMIT");
    run(p, A, restore);
}

/* The other parts of these commits lie in other regions, before the rows of t and behind them. */
static void write_with_others(struct pinned *p)
{
    static const char *const others[] = {
        "UPDATE before SET n = n + 1", "UPDATE behind SET n = n + 1", "UPDATE global SET n = n + 1",
        "NOTIFY news", "COMMENT ON TABLE behind IS 'x'"};
    char sql[200];

    run(p, A, "CREATE TABLE behind (n int) LOCALITY REGIONAL BY TABLE IN a");
    run(p, A, "CREATE TABLE global (n int) LOCALITY GLOBAL");
    run(p, A,
        "INSERT INTO before VALUES (0); INSERT INTO behind VALUES (0); INSERT INTO global VALUES "
        "(0)");
    for (size_t i = 0; i < 2 * ARRAY_LEN(others); i++) {
        snprintf(sql, sizeof sql, "BEGIN; UPDATE t SET v = v || 'z' WHERE k = 7; %s; COMMIT",
                 others[i / 2]);
        run(p, i % 2 == 0 ? B : C, sql);
    }
    gives(p->w.in[A], "SELECT a.n + b.n + g.n FROM before b, behind a, global g", "6");
    gives(p->w.in[A], "SELECT right(v, 11) FROM t WHERE k = 7", "xzzzzzzzzzz");
}

static void a_table_stays_in_its_region(void **state)
{
    struct pinned p;

    (void)state;
    open_pinned(&p);
    run(&p, C, "CREATE TABLE t " COLUMNS " LOCALITY REGIONAL BY TABLE IN b");
    work_from_abroad(&p);
    write_with_others(&p);
    close_pinned(&p, B);
}

static void rows_stay_in_their_region(void **state)
{
    struct pinned p;

    (void)state;
    open_pinned(&p);
    run(&p, C, "CREATE TABLE t " COLUMNS " LOCALITY REGIONAL BY ROW AS r");
    run(&p, C, "INSERT INTO t" ROWS("'a'", -200, -1));
    work_from_abroad(&p);
    write_with_others(&p);
    must(p.w.in[A], alter_database(&p.w, "ADD REGION c"));
    run(&p, A, "INSERT INTO t" ROWS("chr(97 + i % 3)", 2000, 2002));
    /* These rows leave memory, but are few enough to go with the decision. */
    run(&p, A, "INSERT INTO t" ROWS("chr(97 + i % 3)", 2100, 2120));
    run(&p, A, "INSERT INTO t" ROWS("chr(97 + i % 3)", 3000, 3600));
    run(&p, B, "CREATE INDEX CONCURRENTLY ON t (id, v)");
    close_pinned(&p, C);
}

/* Buckets and join matches cross regions, but only in memory. */
static void tasks_leave_no_rows_abroad(void **state)
{
    static const char *const queries[] = {
        "SELECT count(*) || max(b.v) FROM t a JOIN t b ON b.k = 601 - a.k",
        "SELECT count(*) || max(b.v) FROM t a LEFT JOIN u b ON b.k = a.k + 1",
        "SELECT count(*) || min(v) FROM t WHERE id > 'mArKb' AND k % 2 = 0",
        "SELECT v FROM t ORDER BY reverse(v) LIMIT 1"};
    struct pinned p;
    char          sql[200], expected[700];

    (void)state;
    open_pinned(&p);
    run(&p, A, "CREATE TABLE t " COLUMNS " LOCALITY REGIONAL BY ROW AS r");
    run(&p, A,
        "CREATE TABLE u (id text, k int PRIMARY KEY, v text, r text) LOCALITY REGIONAL BY TABLE IN "
        "b");
    run(&p, A, "INSERT INTO t" ROWS("chr(97 + i % 2)", 1, 600));
    run(&p, B, "INSERT INTO u" ROWS("'b'", 1, 600) "; ANALYZE");
    for (size_t i = 0; i < 2 * ARRAY_LEN(queries); i++) {
        const char *query = queries[i / 2];

        snprintf(
            sql, sizeof sql,
            "SET linera.distribution = off; SET enable_mergejoin = off; SET enable_hashjoin = %d",
            i != 3);
        run(&p, C, sql);
        snprintf(expected, sizeof expected, "%s", must(p.w.in[C], query).value);
        run(&p, C, "SET linera.distribution = forced");
        gives(p.w.in[C], query, expected);
        snprintf(sql, sizeof sql, "EXPLAIN (ANALYZE, FORMAT JSON) %s", query);
        assert_non_null(strstr(must(p.w.in[C], sql).value, "\"Gateway\": false"));
    }
    close_pinned(&p, B);
}

/* Commit a key in each of two storages, and ask for the outcome as a node does that has lost its
 * remote session. */
static enum status_code settle(struct env *env, struct txn_system *txns, const char *second_home)
{
    struct commit_token token = {0};
    uint64_t            since_us = env_mono_us(env);
    struct txn         *t;
    enum status_code    code;
    status              st;

    assert_st_ok(txn_begin(txns, NULL, &t));
    for (uint64_t storage = 900000; storage < 900002; storage++) {
        SCOPED(buf) struct buf key = {0};

        txn_mark_pinned(t, storage, storage == 900000 ? "a" : second_home);
        key_append_index(&key, storage, 1);
        assert_st_ok(txn_put(t, buf_slice(&key), SLICE_LIT("row")));
    }
    assert_st_ok(commit_token_renew(t, &token, NULL));
    assert_st_ok(txn_commit(t));
    txn_free(t);
    st = commit_token_resolve(txns, buf_slice(&token.bytes), since_us);
    code = status_code(st);
    st_clear(st);
    buf_deinit(&token.bytes);
    return code;
}

static void tokens_main(struct env *env, void *txns)
{
    assert_int_equal(settle(env, txns, "a"), ST_SUCCESS);
    assert_int_equal(settle(env, txns, "b"), ST_OUTCOME_UNKNOWN);
}

static void tokens_deny_no_commit(UNUSED void **state)
{
    struct world w;

    open_world(&w, 1, 2 * MS, 1);
    lab_run(w.lab, 2, tokens_main, node_txns(lab_node(w.lab, 2)));
    close_world(&w);
}

static uint64_t count_cached_reads(struct world *w, int seconds)
{
    const struct kv *kv = node_kv(lab_node(w->lab, 1 + C));
    uint64_t         before = kv_row_cache_reads(kv);

    for (int i = 0; i < 50 * seconds; i++) {
        gives(w->in[C], "SELECT v FROM t WHERE k = 1", "x");
        lab_pass(w->lab, 20 * MS);
    }
    return kv_row_cache_reads(kv) - before;
}

/* The regions are so near that distance does not prevent caching. */
static void caches_obey_constraints(UNUSED void **state)
{
    struct world w;

    open_world(&w, 1, 200, 1);
    must(w.in[B], "CREATE TABLE t (k int PRIMARY KEY, v text) LOCALITY REGIONAL BY TABLE IN b");
    must(w.in[B], "INSERT INTO t VALUES (1, 'x')");
    must(w.in[C], "SET linera.shipping = off");
    assert_true(count_cached_reads(&w, 10) > 0);
    must(w.in[A], alter_database(&w, "PLACEMENT RESTRICTED"));
    lab_pass(w.lab, 2 * SECOND_US);
    assert_int_equal(count_cached_reads(&w, 10), 0);
    close_world(&w);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        T("no disk of another region gets a value of a pinned table", a_table_stays_in_its_region),
        T("no disk of another region gets a value of a pinned row", rows_stay_in_their_region),
        T("distributed queries return the same results, and write no value in another region",
          tasks_leave_no_rows_abroad),
        T("no row cache of another region keeps a pinned table", caches_obey_constraints),
        T("a commit token names no key whose range would not know the decision",
          tokens_deny_no_commit),
    };

    setvbuf(stdout, NULL, _IOLBF, 0);
    if (argc > 1) /* a pattern of titles */
        cmocka_set_test_filter(argv[1]);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
