/* Tables that are REGIONAL BY ROW, on whole clusters (docs/design/08-cluster.md). */
#include "tests/sim/by_row_lab.h"

#include "base/prng.h"
#include "cluster/settings.h"
#include "txn/txn.h"

#define BY_ROW " LOCALITY REGIONAL BY ROW"

static void open_three(struct world *w, size_t nodes, uint64_t round_trip_us, uint64_t seed)
{
    open_world(w, nodes, round_trip_us, seed);
    must(w->in[A], alter_database(w, "ADD REGION c"));
}

/* ---- definitions ---- */

static void the_gateway_gives_the_region(void **state)
{
    struct world w;

    (void)state;
    open_world(&w, 1, 2 * MS, 1);
    must(w.in[A], "CREATE TABLE t (k int PRIMARY KEY)" BY_ROW);
    must(w.in[A], "INSERT INTO t VALUES (1)");
    must(w.in[B], "INSERT INTO t VALUES (2)");
    must(w.in[C], "INSERT INTO t VALUES (3)"); /* the database lacks this region */
    gives(w.in[C], "SELECT string_agg(linera_region, '' ORDER BY k) FROM t", "aba");
    fails(w.in[C], "INSERT INTO t VALUES (4, 'c')", "23514");
    fails(w.in[C], "INSERT INTO t VALUES (1, 'c') ON CONFLICT DO NOTHING", "23514");
    fails(w.in[C], "UPDATE t SET linera_region = ''", "23514");
    fails(w.in[C], "UPDATE t SET linera_region = NULL", "23502");

    must(w.in[A], "CREATE TABLE plain (k int)");
    must(w.in[B], "SET linera.shipping = always");
    must(w.in[B], "BEGIN; INSERT INTO plain VALUES (1)");
    gives(w.in[B], "SELECT gateway_region() FROM plain", "b");
    must(w.in[B], "COMMIT");
    close_world(&w);
}

static void the_column_is_kept(void **state)
{
    struct world        w;
    struct lab_session *s;

    (void)state;
    open_world(&w, 1, 2 * MS, 1);
    s = w.in[B];
    fails(s, "CREATE TABLE t (k int)" BY_ROW " AS r", "42703");
    fails(s, "CREATE TABLE t (k int)" BY_ROW " AS k", "42804");
    fails(s, "CREATE TEMP TABLE t (k int)" BY_ROW, "0A000");
    must(s, "CREATE TABLE t (k int, r varchar(9) GENERATED ALWAYS AS "
            "(CASE WHEN k < 10 THEN 'a' ELSE 'b' END) STORED)" BY_ROW " AS r");
    fails(s, "ALTER TABLE t DROP r", "0A000");
    fails(s, "ALTER TABLE t DROP k CASCADE", "0A000");
    fails(s, "ALTER TABLE t ALTER r TYPE text", "0A000");
    fails(s, "ALTER TABLE t ALTER r DROP NOT NULL", "0A000");
    must(s, "ALTER TABLE t RENAME r TO place");
    must(s, "INSERT INTO t VALUES (1), (9); UPDATE t SET k = k + 1");
    gives(s, "SELECT k FROM t WHERE place = 'b'", "10");
    must(s, "ALTER TABLE t ADD PRIMARY KEY (k), ALTER place DROP EXPRESSION");
    fails(s, "INSERT INTO t VALUES (10, 'a')", "23505");
    must(s, "CREATE MATERIALIZED VIEW m AS SELECT 1");
    fails(s, "ALTER TABLE m SET" BY_ROW, "0A000");
    must(s, "CREATE TYPE pair AS (k int, r text); CREATE TABLE typed OF pair");
    fails(s, "CREATE TABLE u OF pair" BY_ROW, "42809");
    fails(s, "ALTER TABLE typed SET" BY_ROW, "42809");
    must(s, "CREATE TABLE u OF pair" BY_ROW " AS r");
    close_world(&w);
}

/* A move waits for KEY SHARE before it has any other lock, so the holder may still update the
 * row. */
static void a_move_locks_the_key(void **state)
{
    struct world w;

    (void)state;
    open_world(&w, 1, 2 * MS, 1);
    must(w.in[A], "CREATE TABLE t (k int PRIMARY KEY, v int)" BY_ROW);
    must(w.in[A], "INSERT INTO t VALUES (1, 0)");
    must(w.in[A], "BEGIN ISOLATION LEVEL READ COMMITTED; SELECT FROM t FOR KEY SHARE");
    must(w.in[B], "SET default_transaction_isolation = 'read committed'");
    lab_send(w.in[B], "UPDATE t SET linera_region = 'b'");
    lab_pass(w.lab, 200 * MS);
    must(w.in[A], "UPDATE t SET v = 1; COMMIT");
    for (int i = 0; i < 100 && lab_receive(w.in[B]) == NULL; i++)
        lab_pass(w.lab, 100 * MS);
    assert_non_null(lab_receive(w.in[B]));
    assert_string_equal(lab_receive(w.in[B])->sqlstate, "00000");
    gives(w.in[C], "SELECT v || linera_region FROM t", "1b");
    close_world(&w);
}

static const struct lab_answer *await_answer(struct world *w, struct lab_session *s)
{
    for (int i = 0; i < 10000 && lab_receive(s) == NULL; i++)
        lab_pass(w->lab, MS);
    assert_non_null(lab_receive(s));
    assert_string_equal(lab_receive(s)->sqlstate, "00000");
    return lab_receive(s);
}

static void locking_reads_follow_moves(void **state)
{
    static const char *const reads[] = {"SELECT k FROM t WHERE k = 1 FOR KEY SHARE",
                                        "SELECT k FROM t WHERE k = 1 FOR UPDATE"};
    static const char *const moves[] = {"UPDATE t SET r = 'b' WHERE k = 1",
                                        "UPDATE t SET r = 'a' WHERE k = 1",
                                        "UPDATE t SET r = 'c' WHERE k = 1"};
    struct world             w;

    (void)state;
    open_three(&w, 1, 2 * MS, 1);
    must(w.in[A], "CREATE TABLE t (k int PRIMARY KEY, r text)" BY_ROW " AS r");
    must(w.in[A], "INSERT INTO t VALUES (1, 'c')");
    must(w.in[B], "SET default_transaction_isolation = 'read committed'");
    for (size_t i = 0; i < 6; i++) {
        must(w.in[A], "BEGIN ISOLATION LEVEL READ COMMITTED");
        must(w.in[A], moves[i % 3]);
        lab_send(w.in[B], reads[i % 2]);
        lab_pass(w.lab, 100 * MS);
        must(w.in[A], "COMMIT");
        assert_string_equal(await_answer(&w, w.in[B])->value, "1");
    }
    for (size_t i = 0, moved = 0; i < 60; i++) {
        lab_send(w.in[B], reads[i % 2]);
        while (lab_receive(w.in[B]) == NULL) {
            if (moved == 0 || lab_receive(w.in[A]) != NULL)
                lab_send(w.in[A], moves[moved++ % 3]);
            lab_pass(w.lab, MS / 10);
        }
        assert_string_equal(await_answer(&w, w.in[B])->value, "1");
    }
    (void)await_answer(&w, w.in[A]);
    close_world(&w);
}

/* From its fifth run on, a scan in a subquery keeps its rows if they are always the same. */
static void subqueries_name_another_region_each_time(void **state)
{
    struct world w;

    (void)state;
    open_world(&w, 1, 2 * MS, 1);
    must(w.in[A],
         "CREATE TABLE t (r text)" BY_ROW " AS r; INSERT INTO t VALUES ('a'), ('b'), ('b')");
    gives(w.in[A],
          "SELECT string_agg((SELECT count(*) FROM t WHERE t.r = x)::text, '') "
          "FROM string_to_table('aaaaaabab', NULL) x",
          "111111212");
    close_world(&w);
}

#define ROWS "SELECT string_agg(k || linera_region, ' ' ORDER BY k) FROM t"

static void localities_and_regions_change(void **state)
{
    struct world        w;
    struct lab_session *s;

    (void)state;
    open_world(&w, 1, 2 * MS, 1);
    s = w.in[C];
    must(s, "CREATE TABLE t (k int PRIMARY KEY, u int UNIQUE) LOCALITY REGIONAL BY TABLE IN b");
    must(s, "INSERT INTO t VALUES (1, 1), (2, 2)");
    must(s, "ALTER TABLE t SET" BY_ROW);
    gives(s, ROWS, "1b 2b");
    must(s, alter_database(&w, "ADD REGION c"));
    must(s, "INSERT INTO t VALUES (3, 3)");
    gives(s, ROWS, "1b 2b 3c");
    fails(w.in[A], "INSERT INTO t VALUES (4, 3)", "23505");
    fails(s, alter_database(&w, "DROP REGION c"), "2BP01");

    /* A snapshot from before the move must not lose the row. */
    must(w.in[B], "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT count(*) FROM pg_class");
    must(s, "UPDATE t SET linera_region = 'a' WHERE k = 3");
    must(s, alter_database(&w, "DROP REGION c"));
    if (strcmp(lab_sql(w.in[B], "SELECT count(*) FROM t WHERE k > 0").sqlstate, "40001") != 0)
        gives(w.in[B], "SELECT count(*) FROM t WHERE k > 0", "3");
    must(w.in[B], "ROLLBACK");
    fails(s, "INSERT INTO t VALUES (4, 4, 'c')", "23514");

    must(s, "DROP TABLE t");
    must(s, alter_database(&w, "ADD REGION c"));
    must(s, "UNDROP TABLE t");
    must(s, "INSERT INTO t VALUES (4, 4)");
    gives(s, ROWS, "1b 2b 3a 4c");
    must(s, "ALTER TABLE t SET LOCALITY REGIONAL BY TABLE");
    must(s, "UPDATE t SET linera_region = 'x' WHERE u = 2");
    fails(s, "ALTER TABLE t SET" BY_ROW, "23514");
    gives(s, ROWS, "1b 2x 3a 4c");
    close_world(&w);
}

static void the_past_is_kept(void **state)
{
    struct world        w;
    struct lab_session *s;
    char                then[64], sql[300];

    (void)state;
    open_three(&w, 1, 2 * MS, 1);
    s = w.in[B];
    must(s, "CREATE TABLE t (k int PRIMARY KEY, u int UNIQUE)" BY_ROW);
    must(s, "INSERT INTO t VALUES (1, 1, 'a'), (2, 2, 'c')");
    snprintf(then, sizeof then, "%s", must(s, "SELECT linera_hlc()").value);
    must(s, "UPDATE t SET linera_region = 'b' WHERE k = 2");
    snprintf(sql, sizeof sql, "SELECT count(*) FROM linera_changes('t', '%s')", then);
    gives(s, sql, "2");
    must(s, "TRUNCATE t; INSERT INTO t VALUES (5, 5)");
    gives(s, ROWS, "5b");
    must(s, "ALTER TABLE t SET LOCALITY REGIONAL BY TABLE");
    snprintf(sql, sizeof sql, ROWS " AS OF SYSTEM TIME '%s'", then);
    gives(s, sql, "1a 2c");
    snprintf(sql, sizeof sql, "RESTORE TABLE t TO SYSTEM TIME '%s'", then);
    must(s, sql);
    gives(s, ROWS " WHERE k IN (1, 2)", "1a 2c");
    fails(s, "INSERT INTO t VALUES (3, 2)", "23505");
    close_world(&w);
}

static void builds_find_duplicates(void **state)
{
    struct world        w;
    struct lab_session *s;

    (void)state;
    open_three(&w, 1, 2 * MS, 1);
    s = w.in[B];
    must(s, "CREATE TABLE t (k int, u int)" BY_ROW);
    must(s, "INSERT INTO t VALUES (1, 7, 'a'), (2, NULL, 'b'), (3, NULL, 'c'), (4, 7, 'c')");
    fails(s, "CREATE UNIQUE INDEX ON t (u)", "23505");
    fails(s, "CREATE UNIQUE INDEX CONCURRENTLY ON t (u) WITH (shards = 4)", "23505");
    fails(s, "ALTER TABLE t ADD UNIQUE (u) DEFERRABLE", "23505");
    fails(s, "CREATE UNIQUE INDEX ON t (u) NULLS NOT DISTINCT WHERE k < 4", "23505");
    fails(s, "ALTER TABLE t ADD PRIMARY KEY (k), ALTER k TYPE int USING k % 3", "23505");
    must(s, "CREATE UNIQUE INDEX ON t (u, linera_region)");
    must(s, "CREATE UNIQUE INDEX CONCURRENTLY ON t (u) WHERE k < 4");
    fails(s,
          "BEGIN; CREATE TABLE n (k int PRIMARY KEY)" BY_ROW
          "; INSERT INTO n VALUES (1, 'a'), (1, 'b')",
          "23505");
    close_world(&w);
}

static void cursors_follow_moves(void **state)
{
    static const char *const tables[] = {"CREATE TABLE t (k int PRIMARY KEY, v int)" BY_ROW,
                                         "CREATE TABLE t (k int, v int)" BY_ROW};
    struct world             w;

    (void)state;
    open_world(&w, 1, 2 * MS, 1);
    for (size_t i = 0; i < ARRAY_LEN(tables); i++) {
        must(w.in[A], tables[i]);
        must(w.in[A], "INSERT INTO t VALUES (1, 0)");
        must(w.in[A], "BEGIN; DECLARE c CURSOR FOR SELECT * FROM t FOR UPDATE; FETCH c");
        must(w.in[A], "UPDATE t SET linera_region = 'b' WHERE CURRENT OF c");
        must(w.in[A], "UPDATE t SET v = 5 WHERE CURRENT OF c; COMMIT");
        gives(w.in[A], "SELECT v || linera_region FROM t", "5b");
        must(w.in[A], "DROP TABLE t");
    }
    close_world(&w);
}

/* ---- two transactions ---- */

static void a_key_is_locked_everywhere(void **state)
{
    static const char *const begins[] = {"BEGIN ISOLATION LEVEL SERIALIZABLE",
                                         "BEGIN ISOLATION LEVEL REPEATABLE READ",
                                         "BEGIN ISOLATION LEVEL READ COMMITTED"};
    struct world             w;

    (void)state;
    open_three(&w, 1, 2 * MS, 1);
    must(w.in[A], "CREATE TABLE t (k int PRIMARY KEY, u numeric UNIQUE)" BY_ROW);
    must(w.in[A], "CREATE TABLE child (k int REFERENCES t)" BY_ROW);
    must(w.in[C], "SET lock_timeout = '100ms'");
    for (size_t i = 0; i < ARRAY_LEN(begins); i++) {
        must(w.in[B], begins[i]);
        must(w.in[B], "INSERT INTO t VALUES (1, 1)");
        fails(w.in[C], "INSERT INTO t VALUES (1, 2)", "55P03");
        fails(w.in[C], "INSERT INTO t VALUES (2, 1.0) ON CONFLICT DO NOTHING", "55P03");
        must(w.in[A], begins[i]);
        must(w.in[A], "SELECT count(*) FROM child");
        must(w.in[B], "COMMIT");
        fails(w.in[A], "INSERT INTO t VALUES (2, 1)", "23505"); /* newer than its snapshot */
        must(w.in[A], "ROLLBACK");

        must(w.in[A], begins[i]);
        must(w.in[A], "INSERT INTO child VALUES (1)");
        fails(w.in[C], "DELETE FROM t", "55P03");
        fails(w.in[C], "UPDATE t SET linera_region = 'c'", "55P03");
        must(w.in[A], "COMMIT");
        must(w.in[C], "UPDATE t SET linera_region = 'c'");
        fails(w.in[C], "DELETE FROM t", "23503");
        must(w.in[C], "DELETE FROM child; DELETE FROM t");
    }
    close_world(&w);
}

/* ---- round trips ---- */

/* The second of two runs, each with its number in place of $. */
static unsigned count_round_trips(struct world *w, struct lab_session *s, const char *pattern)
{
    struct lab_answer a = {0};

    for (int run = 1; run <= 2; run++) {
        char sql[300];

        snprintf(sql, sizeof sql, "%s", pattern);
        for (char *p = sql; (p = strchr(p, '$')) != NULL;)
            *p = (char)('0' + run);
        lab_pass(w->lab, 200 * MS);
        a = must(s, sql);
    }
    if (getenv("LINERA_TRIPS") != NULL)
        printf("%u round trips, %6llu us: %s\n", a.round_trips, (unsigned long long)a.us, pattern);
    return a.round_trips;
}

/* A lease that moves within its region makes a statement wait, and the clock would count that. */
static void keep_leases_main(UNUSED struct env *env, void *node)
{
    static const char *const reasons[] = {"range.move_tenants", "range.follow_clients",
                                          "range.balance"};

    for (size_t i = 0; i < ARRAY_LEN(reasons); i++)
        assert_st_ok(cluster_change_setting(node_cluster(node), node_txns(node), reasons[i], "0"));
}

static void home_region_needs_no_other(void **state)
{
    static const char *const near[] = {
        "INSERT INTO users (id, mail) VALUES ($, 'm$')",
        "INSERT INTO users (id, mail) VALUES ($, 'n$') ON CONFLICT (linera_region, id) DO UPDATE "
        "SET n = 1",
        "INSERT INTO posts (author) VALUES ($), ($)",
        "SELECT * FROM users WHERE linera_region = 'b' AND id = $",
        "SELECT * FROM users WHERE linera_region = gateway_region() AND mail = 'm$'",
        "SELECT count(*) FROM users WHERE linera_region = 'b'",
        "UPDATE users SET n = n + 1, mail = 'o$' WHERE linera_region = 'b' AND id = $",
        "DELETE FROM users WHERE linera_region = 'b' AND id = $",
        /* The locks of two stores have to be confirmed, but not those on the tables. */
        "WITH u AS (INSERT INTO users (id, mail) VALUES (5$, 'p$') RETURNING id) "
        "INSERT INTO posts (author) SELECT id FROM u, pg_sleep(0.015)",
        "INSERT INTO users (id) SELECT generate_series($00, $20)",
        "SELECT * FROM global WHERE id = 20$",
        "SELECT * FROM global WHERE id IN (20$, 21$)",
        "SELECT * FROM global LIMIT 3",
        "UPDATE global SET n = 1 WHERE id = 20$",
    };
    struct world w;

    (void)state;
    open_three(&w, 3, 100 * MS, 1);
    must(w.in[A], "CREATE TABLE users (id int, mail text, n int, PRIMARY KEY (linera_region, id), "
                  "UNIQUE (mail, linera_region))" BY_ROW);
    must(w.in[A],
         "CREATE TABLE posts (author int, FOREIGN KEY (linera_region, author) REFERENCES users "
         "ON DELETE CASCADE)" BY_ROW);
    must(w.in[A], "CREATE INDEX ON posts (author, linera_region)");
    must(w.in[A], "CREATE TABLE global (id int PRIMARY KEY, n int)" BY_ROW);
    must(w.in[A],
         "INSERT INTO global SELECT i, 0, chr(96 + i / 100) FROM generate_series(100, 399) i");
    lab_run(w.lab, 1, keep_leases_main, lab_node(w.lab, 1));
    lab_pass(w.lab, 30 * SECOND_US);
    for (size_t i = 0; i < ARRAY_LEN(near); i++) {
        unsigned count = count_round_trips(&w, w.in[B], near[i]);

        if (count > 0 && getenv("LINERA_TRIPS") == NULL)
            fail_msg("%s: %u round trips", near[i], count);
    }
    /* The other regions are asked together, and so are the rows of a statement. */
    assert_in_range(
        count_round_trips(&w, w.in[B], "SELECT * FROM global WHERE id IN (10$, 20$, 30$, 31$, 9$)"),
        1, 2);
    /* One for the locks, and one to confirm them under the latch. */
    assert_int_equal(count_round_trips(&w, w.in[B], "INSERT INTO global VALUES ($)"), 2);
    assert_int_equal(
        count_round_trips(&w, w.in[B], "INSERT INTO global SELECT generate_series($000, $099)"), 2);
    close_world(&w);
}

/* Its writes do not fit into the gateway's memory, which must not make it ask for each row. */
static void a_far_load_is_sent_in_batches(void **state)
{
    static const char *const statements[] = {
        "INSERT INTO t SELECT i, i, repeat('x', 100) FROM generate_series(1, 1000) i",
        "INSERT INTO t SELECT k + 1000, u + 1000, v FROM t",
        "UPDATE t SET u = -u",
    };
    struct world w;

    (void)state;
    open_world(&w, 1, 20 * MS, 1);
    must(
        w.in[C],
        "CREATE TABLE t (k int PRIMARY KEY, u int UNIQUE, v text) LOCALITY REGIONAL BY TABLE IN b");
    must(w.in[C], "SET linera.shipping = off");
    txn_system_set_buffer_size(node_txns(lab_node(w.lab, C + 1)), 128 << 10);
    for (size_t i = 0; i < ARRAY_LEN(statements); i++)
        assert_in_range(must(w.in[C], statements[i]).round_trips, 1, 100);
    close_world(&w);
}

/* ---- against plain tables ---- */

/* In a pattern @ stands for the schema, # for a number and ? for a region. */
static const char *const schemas[][6] = {
    {"CREATE TABLE @.t (k int PRIMARY KEY, u int UNIQUE, v int, tags int[], r text NOT NULL)%s",
     "CREATE TABLE @.c (k int REFERENCES @.t ON DELETE CASCADE ON UPDATE CASCADE, r text NOT "
     "NULL)%s",
     "CREATE INDEX ON @.t (v DESC)", "CREATE INDEX ON @.t USING gin (tags)",
     "CREATE INDEX ON @.c (k)"},
    {"CREATE TABLE @.t (k int, u int, v int, tags int[], r text NOT NULL, PRIMARY KEY (k) WITH "
     "(shards = 3))%s",
     "CREATE UNIQUE INDEX ON @.t (u) WITH (shards = 2)",
     "CREATE INDEX ON @.t (v, u) WITH (shards = 2)",
     "CREATE TABLE @.c (k int REFERENCES @.t (u) ON DELETE SET NULL, r text NOT NULL)%s"},
    {"CREATE TABLE @.t (k int NOT NULL, u int, v int, tags int[], r text NOT NULL, PRIMARY KEY (r, "
     "k), "
     "UNIQUE (u, r))%s",
     "CREATE TABLE @.c (k int, r text NOT NULL, FOREIGN KEY (r, k) REFERENCES @.t ON UPDATE "
     "CASCADE)%s",
     "CREATE INDEX ON @.c (k, r)", "CREATE INDEX ON @.t (v, r)"},
    {"CREATE TABLE @.t (k int UNIQUE, u int, v int, tags int[], r text NOT NULL, EXCLUDE (u WITH "
     "=), "
     "EXCLUDE (r WITH =, v WITH =))%s",
     "CREATE TABLE @.c (k int REFERENCES @.t (k) DEFERRABLE INITIALLY DEFERRED, r text NOT "
     "NULL)%s"},
};

/* Whether they fail does not depend on the order of the rows. */
static const char *const changes[] = {
    "INSERT INTO @.t VALUES (#, #, #, '{#,#}', '?')",
    "INSERT INTO @.t VALUES (#, NULL, #, '{#}', '?'), (#, #, NULL, NULL, '?')",
    "INSERT INTO @.t VALUES (#, #, #, '{#}', '?'), (#, #, #, '{}', '?'), (#, #, #, '{#}', '?') ON "
    "CONFLICT DO NOTHING",
    "INSERT INTO @.t VALUES (#, #, #, '{#}', '?') ON CONFLICT (k) DO UPDATE SET r = excluded.r, v "
    "= #",
    "INSERT INTO @.t VALUES (#, #, #, '{#}', '?') ON CONFLICT (u) DO UPDATE SET v = #",
    "INSERT INTO @.c VALUES (#, '?')",
    "INSERT INTO @.c SELECT k, r FROM @.t WHERE k IN (#, #, #)",
    "UPDATE @.t SET r = '?' WHERE k = #",
    "UPDATE @.t SET r = '?', tags = '{#}' WHERE v < #",
    "UPDATE @.t SET k = #, r = '?' WHERE u = #",
    "UPDATE @.t SET u = # WHERE k = # AND r = '?'",
    "UPDATE @.c SET r = '?' WHERE k = #",
    "DELETE FROM @.t WHERE k = # OR u = #",
    "DELETE FROM @.t WHERE r = '?' AND v = #",
    "DELETE FROM @.c WHERE k < # AND r <> '?'",
    "WITH d AS (DELETE FROM @.t WHERE k = # RETURNING *) INSERT INTO @.t SELECT k, u, v, tags, '?' "
    "FROM d",
    "MERGE INTO @.t USING (VALUES (#)) s (x) ON k = x AND r = '?' WHEN MATCHED THEN UPDATE SET r = "
    "'?' "
    "WHEN NOT MATCHED THEN INSERT VALUES (x, #, #, '{}', '?')",
    "BEGIN; SAVEPOINT s; DELETE FROM @.c; DELETE FROM @.t WHERE k < #; ROLLBACK TO s; "
    "INSERT INTO @.t VALUES (#, #, #, '{}', '?'); COMMIT",
};

static const char *const queries[] = {
    "SELECT * FROM @.t",
    "SELECT * FROM @.c",
    "SELECT * FROM @.t WHERE k = #",
    "SELECT r FROM @.t WHERE u = #",
    "SELECT * FROM @.t WHERE k IN (#, #, #, #) FOR UPDATE",
    "SELECT * FROM @.t WHERE u IN (#, #, #) AND r IN ('?', 'x', '?', NULL)",
    "SELECT * FROM @.t WHERE k = # AND r = '?'",
    "SELECT k FROM @.t WHERE r = ANY ('{?,?}') AND v > #",
    "SELECT * FROM @.t WHERE r = 'x' OR r = '?'",
    "SELECT * FROM @.t WHERE r = (SELECT min(r) FROM @.c WHERE k > #)",
    "SELECT * FROM @.t WHERE k = # OR u = # OR v = #",
    "SELECT * FROM @.t WHERE tags && '{#,#,#}'",
    "SELECT * FROM @.t WHERE tags @> '{#}' AND r = '?'",
    "SELECT k FROM @.t WHERE tags && '{#,#,#,#}' ORDER BY k LIMIT 2",
    "SELECT k FROM @.t WHERE k > # ORDER BY k LIMIT 3",
    "SELECT k FROM @.t WHERE r = '?' ORDER BY k DESC LIMIT 3",
    "SELECT u, tags FROM @.t WHERE u < # ORDER BY u DESC LIMIT 4",
    "SELECT v FROM @.t ORDER BY v LIMIT 5",
    "SELECT count(*) FROM (SELECT FROM @.t WHERE v <> # LIMIT 9) x",
    "SELECT min(k), max(k), min(u), max(v) FROM @.t",
    "SELECT t.u, c.r FROM @.c LEFT JOIN @.t USING (k)",
    "SELECT t.u, c.k FROM @.t JOIN @.c USING (k, r)",
    "SELECT k, (SELECT max(v) FROM @.t WHERE t.r = c.r AND t.k <= c.k) FROM @.c",
};

static const char *const settings[] = {
    "RESET ALL",
    "SET enable_seqscan = off",
    "SET enable_hashjoin = off; SET enable_mergejoin = off",
    "SET enable_hashjoin = off; SET enable_nestloop = off",
    "SET default_transaction_isolation = 'read committed'",
    "SET default_transaction_isolation = 'repeatable read'",
};

static void expand(const char *pattern, const char *schema, struct prng rng, struct buf *out)
{
    for (const char *p = pattern; *p != '\0'; p++) {
        if (*p == '@' && p[1] == '.')
            buf_append_cstr(out, schema);
        else if (*p == '#')
            buf_printf(out, "%u", (unsigned)prng_below(&rng, 24));
        else if (*p == '?')
            buf_put_u8(out, (uint8_t)('a' + prng_below(&rng, REGIONS)));
        else if (*p == '%' && *++p == 's')
            buf_append_cstr(out, strcmp(schema, "divided") == 0 ? BY_ROW " AS r" : "");
        else
            buf_put_u8(out, (uint8_t)*p);
    }
}

/* Returns whether the statement has succeeded. */
static bool compare(struct lab_session *s, const char *pattern, bool is_query, uint64_t seed,
                    struct prng *rng)
{
    SCOPED(buf) struct buf sql = {0}, first = {0}, answer = {0};
    struct prng            values;
    struct lab_answer      a;

    prng_init(&values, prng_next(rng));
    for (int is_divided = 0; is_divided < 2; is_divided++) {
        buf_set(
            &sql,
            slice_cstr(is_query ? "SELECT string_agg(q::text, ' ' ORDER BY q::text) FROM (" : ""));
        expand(pattern, is_divided ? "divided" : "plain", values, &sql);
        buf_append_cstr(&sql, is_query ? ") q" : "");
        a = lab_sql(s, buf_cstr(&sql));
        buf_printf(is_divided ? &answer : &first, "%s %s", a.sqlstate, a.value);
        if (strncmp(pattern, "BEGIN", 5) == 0)
            must(s, "ROLLBACK");
    }
    if (strcmp(buf_cstr(&first), buf_cstr(&answer)) != 0)
        fail_msg("seed %llu: %s\nplain:   %s\ndivided: %s", (unsigned long long)seed,
                 buf_cstr(&sql), buf_cstr(&first), buf_cstr(&answer));
    return strncmp(buf_cstr(&answer), "00000", 5) == 0;
}

static void compare_seed(uint64_t seed)
{
    const char *const *schema = schemas[seed % ARRAY_LEN(schemas)];
    struct world       w;
    struct prng        rng;
    unsigned           done = 0;

    prng_init(&rng, seed);
    open_three(&w, 1, 2 * MS, seed);
    must(w.in[A], "CREATE SCHEMA plain; CREATE SCHEMA divided");
    for (; *schema != NULL; schema++)
        assert_true(compare(w.in[A], *schema, false, seed, &rng));
    for (int step = 0; step < 150; step++) {
        struct lab_session *s = w.in[prng_below(&rng, REGIONS)];

        if (step % 8 == 0)
            must(s, settings[prng_below(&rng, ARRAY_LEN(settings))]);
        done += compare(s, changes[prng_below(&rng, step < 12 ? 3 : ARRAY_LEN(changes))], false,
                        seed, &rng);
        assert_true(compare(s, queries[prng_below(&rng, ARRAY_LEN(queries))], true, seed, &rng));
    }
    for (size_t i = 0; i < ARRAY_LEN(queries); i++)
        assert_true(compare(w.in[B], queries[i], true, seed, &rng));
    assert_true(done > 50);
    close_world(&w);
}

static void answers_are_those_of_plain_tables(void **state)
{
    unsigned long long seed, to;

    (void)state;
    for (test_seed_range(&seed, &to, ARRAY_LEN(schemas)); test_at_seed(seed, to); seed++)
        compare_seed(seed);
}

/* ---- writers concurrent with jobs ---- */

enum { WRITERS = 2 * REGIONS };

struct writer {
    struct lab_session *session;
    struct buf          sql;
    bool                is_busy;
};

struct race {
    struct world  w;
    struct prng   rng;
    struct writer writers[WRITERS];
    uint64_t      conflicts_us; /* from then on writers try to repeat values of u */
    unsigned      written, built, refused;
};

/* These keep u equal to k, so they make no duplicate. */
static const char *const harmless[] = {
    "INSERT INTO t SELECT x, x, 0, '?' FROM (VALUES (#)) s (x)",
    "INSERT INTO t SELECT x, x, 0, '?' FROM (VALUES (#)) s (x) ON CONFLICT (k) DO UPDATE SET r = "
    "excluded.r",
    "UPDATE t SET r = '?' WHERE k = #",
    "UPDATE t SET r = '?', v = v + 1 WHERE u = #",
    "UPDATE t SET k = x, u = x, r = '?' FROM (VALUES (#)) s (x) WHERE k = #",
    "DELETE FROM t WHERE k = #",
};
static const char *const conflicting[] = {
    "UPDATE t SET u = #, r = '?' WHERE k = #",
    "INSERT INTO t VALUES (-1 - #, #, 0, '?')",
};

static void serve_writer(struct race *r, struct writer *w, bool continues)
{
    const struct lab_answer *a = w->is_busy ? lab_receive(w->session) : NULL;
    bool                     has_conflicts = sim_now_us(lab_sim(r->w.lab)) >= r->conflicts_us;
    struct prng              values;

    if (a != NULL && strstr("00000 23505 40001 40P01", a->sqlstate) == NULL)
        fail_msg("%s: %s %s", buf_cstr(&w->sql), a->sqlstate, a->message);
    if (a != NULL) {
        r->written += strcmp(a->sqlstate, "00000") == 0;
        w->is_busy = false;
    }
    if (w->is_busy || !continues || prng_below(&r->rng, 20) > 0)
        return;
    prng_init(&values, prng_next(&r->rng));
    buf_reset(&w->sql);
    expand(has_conflicts && prng_below(&r->rng, 2) == 0
               ? conflicting[prng_below(&r->rng, ARRAY_LEN(conflicting))]
               : harmless[prng_below(&r->rng, ARRAY_LEN(harmless))],
           "", values, &w->sql);
    lab_send(w->session, buf_cstr(&w->sql));
    w->is_busy = true;
}

/* Returns whether a writer is busy. */
static bool serve_writers(struct race *r, bool continues)
{
    bool is_busy = false;

    lab_pass(r->w.lab, 2 * MS);
    for (struct writer *w = r->writers; w < r->writers + WRITERS; w++) {
        serve_writer(r, w, continues);
        is_busy |= w->is_busy;
    }
    return is_busy;
}

#define BY_U "SELECT string_agg(u || r || k, ' ' ORDER BY u, k) FROM t WHERE "

static void race_with(struct race *r, const char *change, bool has_conflicts)
{
    struct lab_session      *s = r->w.in[prng_below(&r->rng, REGIONS)];
    SCOPED(buf) struct buf   rows = {0};
    const struct lab_answer *a;

    must(s, "CREATE TABLE t (k int PRIMARY KEY, u int, v int, r text)" BY_ROW " AS r");
    must(s, "INSERT INTO t SELECT i, i, 0, chr(97 + i % 3) FROM generate_series(0, 17) i");
    if (strstr(change, "UNIQUE") == NULL)
        must(s, "CREATE UNIQUE INDEX ON t (u)");
    r->conflicts_us =
        has_conflicts ? sim_now_us(lab_sim(r->w.lab)) + prng_below(&r->rng, 1000 * MS) : UINT64_MAX;
    lab_send(s, change);
    for (int i = 0; (a = lab_receive(s)) == NULL; i++) /* a copy in such steps may never catch up */
        (void)serve_writers(r, i < 1000);
    for (int i = 0; serve_writers(r, i < 50) || i < 50; i++)
        ;
    if (has_conflicts && strcmp(a->sqlstate, "23505") == 0) {
        r->refused++;
    } else if (strcmp(a->sqlstate, "00000") != 0) {
        fail_msg("%s: %s %s", change, a->sqlstate, a->message);
    } else {
        r->built++;
        gives(s, "SELECT count(*) - count(DISTINCT u + 0) FROM t", "0");
        buf_append_cstr(&rows, must(s, BY_U "u + 0 >= 0").value);
        must(s, "SET enable_seqscan = off");
        gives(s, BY_U "u >= 0", buf_cstr(&rows));
        must(s, "RESET enable_seqscan");
    }
    gives(s, "SELECT count(*) - count(DISTINCT k + 0) FROM t", "0");
    must(s, "DROP TABLE t");
}

static void keys_stay_unique_beside_jobs(void **state)
{
    static const char *const jobs[] = {
        "CREATE UNIQUE INDEX CONCURRENTLY ON t (u)",
        "CREATE UNIQUE INDEX CONCURRENTLY ON t (u) INCLUDE (v) WITH (shards = 2)",
        "ALTER TABLE t ADD UNIQUE (u)",
        "ALTER TABLE t ALTER v TYPE bigint",
    };
    static const char *const levels[] = {"serializable", "repeatable read", "read committed"};
    unsigned long long       seed, to;

    (void)state;
    for (test_seed_range(&seed, &to, 1); test_at_seed(seed, to); seed++) {
        struct race r = {0};

        prng_init(&r.rng, seed);
        open_world_for("online", &r.w, 1, 2 * MS, seed);
        must(r.w.in[A], alter_database(&r.w, "ADD REGION c"));
        for (size_t i = 0; i < WRITERS; i++) {
            r.writers[i].session = lab_session(r.w.lab, 1 + i % REGIONS);
            snprintf(r.w.sql, sizeof r.w.sql, "SET default_transaction_isolation = '%s'",
                     levels[prng_below(&r.rng, ARRAY_LEN(levels))]);
            must(r.writers[i].session, r.w.sql);
        }
        for (size_t i = 0; i < ARRAY_LEN(jobs); i++)
            race_with(&r, jobs[i], (seed + i) % 2 == 0);
        assert_true(r.written > 20 && r.built >= 2);
        for (size_t i = 0; i < WRITERS; i++)
            buf_deinit(&r.writers[i].sql);
        close_world(&r.w);
    }
}

/* The inserts are faster than the job, and go to a region that is not the last one. */
static void a_build_does_not_chase_inserts(void **state)
{
    struct world w;
    int          rounds = 0;

    (void)state;
    open_world_for("online", &w, 1, 2 * MS, 1);
    must(w.in[A], "CREATE TABLE t (k serial PRIMARY KEY, v int)" BY_ROW);
    must(w.in[A], "INSERT INTO t (v) SELECT generate_series(1, 20)");
    must(w.in[B], "INSERT INTO t (v) SELECT generate_series(1, 20)");
    lab_send(w.in[C], "CREATE INDEX CONCURRENTLY i ON t (v) WHERE v > 0");
    for (; lab_receive(w.in[C]) == NULL; rounds++) {
        assert_in_range(rounds, 0, 400);
        must(w.in[A], "INSERT INTO t (v) VALUES (0), (0), (0), (0)");
        lab_pass(w.lab, 10 * MS);
    }
    assert_string_equal(lab_receive(w.in[C])->sqlstate, "00000");
    gives(w.in[B], "SET enable_seqscan = off; SELECT count(*) FROM t WHERE v > 0", "40");
    close_world(&w);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        T("a row gets its gateway's region, also in a forwarded transaction, and no unknown one",
          the_gateway_gives_the_region),
        T("the region column is text and not null, and stays so", the_column_is_kept),
        T("a row that is to move is locked as if its key changed", a_move_locks_the_key),
        T("READ COMMITTED locks a row that has moved meanwhile", locking_reads_follow_moves),
        T("a correlated subquery reads the region that each outer row names",
          subqueries_name_another_region_each_time),
        T("a table keeps its rows through SET LOCALITY, ADD REGION, DROP REGION and UNDROP",
          localities_and_regions_change),
        T("a table's history can be read and restored, whatever its current locality",
          the_past_is_kept),
        T("every build of a unique index finds a duplicate in another region",
          builds_find_duplicates),
        T("WHERE CURRENT OF follows a row to another region", cursors_follow_moves),
        T("unique and foreign keys hold against transactions in other regions",
          a_key_is_locked_everywhere),
        T("reads and writes in the home region need no cross-region round trip",
          home_region_needs_no_other),
        T("a large write through a remote gateway needs no round trip per row",
          a_far_load_is_sent_in_batches),
        T("random statements give the answers and errors of plain tables",
          answers_are_those_of_plain_tables),
        T("keys stay unique across regions while writers run during a job",
          keys_stay_unique_beside_jobs),
        T("a build ends while a region gets ascending keys", a_build_does_not_chase_inserts),
    };

    setvbuf(stdout, NULL, _IOLBF, 0);
    if (argc > 1) /* a pattern of titles */
        cmocka_set_test_filter(argv[1]);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
