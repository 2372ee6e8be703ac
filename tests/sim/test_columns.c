/* Scans of column blocks on whole nodes (docs/design/03-storage.md, "Columnar storage"). Each query
 * runs twice: with block slices, and with linera.vectors = off, which reads row by row. */
#include "tests/sim/cluster_seeds.h"

#include "base/prng.h"
#include "storage/lsm/lsm_internal.h"
#include "tests/common/lab.h"

enum { MS = 1000, SECOND_US = 1000 * MS, ROWS = 900, ROUNDS = 14, QUERIES = 5 };

struct world {
    struct buf          report, sql, expected;
    struct lab         *lab;
    struct lab_session *reader, *writer;
    struct prng         prng;
    unsigned            added;     /* columns */
    uint64_t            size;      /* of the store's data, when it was last measured */
    bool                is_remote; /* the reader is on another node, and sends remote tasks */
};

#define ONE_OF(w, list) ((list)[prng_below(&(w)->prng, ARRAY_LEN(list))])

static const char *must(struct lab_session *s, const char *sql)
{
    struct lab_answer a = lab_sql(s, sql);

    if (strcmp(a.sqlstate, "00000") != 0)
        fail_msg("%s: %s %s", sql, a.sqlstate, a.message);
    return a.value;
}

/* The pattern with each # replaced by a number near the keys. */
static const char *fill_in(struct world *w, const char *pattern)
{
    buf_reset(&w->sql);
    for (; *pattern != '\0'; pattern++) {
        if (*pattern == '#')
            buf_printf(&w->sql, "(%d)", (int)prng_below(&w->prng, ROWS) - ROWS / 9);
        else
            buf_put_u8(&w->sql, (uint8_t)*pattern);
    }
    return buf_cstr(&w->sql);
}

static uint64_t column_rows(const struct world *w)
{
    return metric_get(&lsm_of(node_engine(lab_node(w->lab, 1)))->metrics.column_rows);
}

static void transpose_main(UNUSED struct env *env, void *engine)
{
    static const char bounds[] = {LSM_SPACE_DATA, LSM_SPACE_END};
    struct lsm_span   all = {slice_make(bounds, 1), slice_make(bounds + 1, 1)};

    assert_st_ok(lsm_compact_span(lsm_of(engine), all, HLC_TS_MAX));
    assert_st_ok(lsm_convert_to_columns(lsm_of(engine), all, true));
}

static void transpose(const struct world *w)
{
    lab_run(w->lab, 1, transpose_main, node_engine(lab_node(w->lab, 1)));
}

static void compare(struct world *w, const char *sql)
{
    must(w->reader, "set linera.vectors = off; set linera.distribution = off");
    buf_set(&w->expected, slice_cstr(must(w->reader, sql)));
    must(w->reader, w->is_remote ? "reset linera.vectors; set linera.distribution = forced"
                                 : "reset linera.vectors");
    if (strcmp(must(w->reader, sql), buf_cstr(&w->expected)) != 0)
        fail_msg("%s: another answer than %s", sql, buf_cstr(&w->expected));
}

static void open_world(struct world *w, uint64_t seed)
{
    *w = (struct world){.is_remote = seed % 2 == 0};
    w->lab = lab_open(&(struct simulation_options){.seed = seed, .nodes = w->is_remote ? 3 : 1},
                      &w->report);
    assert_true(!w->is_remote || lab_gather_leases(w->lab, 1));
    w->reader = lab_session(w->lab, w->is_remote ? 2 : 1);
    must(w->reader, "set linera.shipping = off");
    w->writer = lab_session(w->lab, 1);
    prng_init(&w->prng, seed);
}

static void close_world(struct world *w)
{
    if (!lab_close(w->lab))
        fail_msg("%s", buf_cstr(&w->report));
    buf_deinit(&w->report);
    buf_deinit(&w->sql);
    buf_deinit(&w->expected);
}

/* ---- random changes ---- */

#define ROW_VALUES                                                                                 \
    "i / 3, i, i % 7, nullif(i % 5, 0) * 1000000007::int8 * (i - 50), (i - 400) * 0.25,"           \
    " case when i % 97 = 0 then 'NaN' else i / 8.0 end, i % 3 = 0, i * 0.5, date '2020-01-01' + "  \
    "i, (array['a', 'bb', '', null])[1 + abs(i) % 4], left(md5(i::text), abs(i) % 9), '',"         \
    " md5((i % 5)::text)::uuid, i * interval '1 day 1 s', 'c' || abs(i) % 3"
#define ROW_COLUMNS "(a, k, g, big, price, mixed, flag, f, day, word, note, empty, u, span, code)"

static void make_table(struct world *w, uint64_t seed)
{
    static const char *const keys[] = {", primary key (a, k)", ", primary key (k)",
                                       ", primary key (code, k)", ""};
    /* From column blocks, over row groups with all columns, to those that leave a column out. */
    static const char *const paddings[] = {
        "null", "repeat('p', 300)", "repeat(md5(random()::text), (random() * 6)::int)",
        "repeat(md5(random()::text), 100)",
        "repeat('p', case when random() < 0.004 then 1000000 else 20 end)"};

    buf_reset(&w->sql);
    buf_printf(
        &w->sql,
        "create table t (a int2, k int, g int, big int8, price numeric(12, 2), mixed numeric,"
        " flag bool, f float8, day date, word text, note text, empty text, u uuid,"
        " span interval, code text, padding text default %s%s);"
        " create index on t (big, g) include (price)",
        paddings[seed / 2 % ARRAY_LEN(paddings)], ONE_OF(w, keys));
    must(w->writer, buf_cstr(&w->sql));
    must(w->writer, "insert into t " ROW_COLUMNS " select " ROW_VALUES
                    " from generate_series(-100, 800) i where i % 10 <> 9");
    must(w->reader, "set enable_seqscan = off");
    transpose(w);
}

static const char *random_write(struct world *w)
{
    static const char *const writes[] = {
        "update t set price = price + 1, word = 'new' where (k + #) % 10 = 0",
        "update t set g = null, mixed = 1e30, note = repeat('x', 300) where k = #",
        "update t set note = repeat(md5(k::text), 80), price = null where k = #",
        "update t set big = -big where k between # and #",
        "delete from t where (k + #) % 37 = 0",
        "delete from t where k - # between 0 and 40",
        "insert into t " ROW_COLUMNS " select " ROW_VALUES " from generate_series(#, #, 10) i"
        " where i not in (select k from t)",
    };

    return fill_in(w, ONE_OF(w, writes));
}

static void change_schema(struct world *w)
{
    static const char *const types[] = {"int", "int default 7", "text default 'x'"};

    buf_reset(&w->sql);
    if (w->added > 0 && prng_below(&w->prng, 3) == 0)
        buf_printf(&w->sql, "alter table t drop if exists c%u", w->added - 1);
    else
        buf_printf(&w->sql, "alter table t add c%u %s", w->added++, ONE_OF(w, types));
    must(w->writer, buf_cstr(&w->sql));
}

#define DIGEST(query)                                                                              \
    "select count(*) || md5(coalesce(string_agg(q::text, ''), '')) from (" query ") q"

static void compare_some(struct world *w)
{
    static const char *const queries[] = {
        DIGEST("select * from t"),
        DIGEST("select k, md5(padding) from t where g = 2 and price > #"),
        DIGEST("select * from t order by big, k limit 5"),
        DIGEST("select * from t where flag order by big desc, k limit 3"),
        DIGEST("select k, note from t order by day desc nulls last, k limit 4 offset 2"),
        DIGEST("select g, (select min(k) from (select k from t where a >= x.g order by big nulls "
               "first, k limit 2) s)"
               " from generate_series(#, #, 300) x (g)"),
        DIGEST("select min(big), max(big), min(day), max(price) from t where k > #"),
        DIGEST("select ctid, k from t where g = 3"),
        DIGEST("select xmin, k from t where g < 4"),
        DIGEST("select * from t where k between # and #"),
        DIGEST("select k, word from t where a in (#, #, #) or price < #"),
        DIGEST("select a, note from t where price >= # / 4.0 and price < # * 0.333 and g <> 1"),
        DIGEST("select k, f from t where price = # * 0.25 or mixed > 90"),
        DIGEST("select k, u from t where # > price and g in (2, 4) and flag"),
        DIGEST(
            "select span from t where day > date '2020-01-01' + # and big <= # * 1000000007::int8"),
        DIGEST("select word, code, count(*), sum(price), sum(mixed), sum(f), max(big) from t"
               " group by 1, 2 order by 1, 2"),
        DIGEST("select big, g, k, price from t where big > # * 1000000007::int8 order by big, g"),
        DIGEST("select g, a from t where big is null"),
        DIGEST("select k from t where word like 'b%' and empty = '' limit 70"),
        DIGEST("select x.k, y.note from t x join t y on x.a = y.k where x.price < # order by 1"),
        "select count(*) from t",
    };

    for (size_t i = 0; i < QUERIES; i++)
        compare(w, fill_in(w, ONE_OF(w, queries)));
}

/* The reader has an old snapshot, or writes of its own. */
static void play_transaction(struct world *w)
{
    bool is_old = prng_below(&w->prng, 2) == 0;

    must(w->reader, "begin isolation level repeatable read; select count(*) from t");
    for (size_t i = 0; i < 2; i++)
        must(is_old ? w->writer : w->reader, random_write(w));
    if (prng_below(&w->prng, 2) == 0)
        transpose(w);
    compare_some(w);
    must(w->reader, prng_below(&w->prng, 2) == 0 ? "commit" : "rollback");
}

static void random_changes(UNUSED void **state)
{
    unsigned long long seed, to;

    for (test_seed_range(&seed, &to, 10); test_at_seed(seed, to); seed++) {
        struct world w;

        open_world(&w, seed);
        make_table(&w, seed);
        for (size_t round = 0; round < ROUNDS; round++) {
            uint64_t dice = prng_below(&w.prng, 10);

            if (dice < 3) {
                play_transaction(&w);
                continue;
            }
            if (dice < 5)
                change_schema(&w);
            must(w.writer, random_write(&w));
            if (dice % 2 == 0)
                transpose(&w);
            compare_some(&w);
        }
        assert_true(column_rows(&w) > ROWS);
        close_world(&w);
    }
}

/* ---- directed cases ---- */

static void make_numbers(struct world *w)
{
    open_world(w, 1);
    must(w->writer, "create table n (k int primary key, v int);"
                    "insert into n select i, i % 100 from generate_series(1, 5000) i");
}

/* Only the old version of each changed row passes the filter, or only the new one. */
static void hidden_versions(UNUSED void **state)
{
    struct world w;

    make_numbers(&w);
    transpose(&w);
    must(w.writer, "update n set v = 1000 where v = 7; delete from n where v = 8");
    assert_string_equal(must(w.reader, "select count(*) from n where v between 7 and 8"), "0");
    assert_string_equal(must(w.reader, "select count(*) from n where v > 99"), "50");
    assert_true(column_rows(&w) > 9000);
    close_world(&w);
}

static void dropped_rows_count_as_read(UNUSED void **state)
{
    struct world w;

    make_numbers(&w);
    transpose(&w);
    must(w.reader, "begin isolation level serializable");
    must(w.writer, "begin isolation level serializable");
    assert_string_equal(must(w.reader, "select count(*) from n where v = 200"), "0");
    assert_string_equal(must(w.writer, "select count(*) from n where v = 300"), "0");
    must(w.writer, "update n set v = 200 where k = 3000; commit");
    assert_string_equal(lab_sql(w.reader, "update n set v = 300 where k = 4000; commit").sqlstate,
                        "40001");
    close_world(&w);
}

/* As in PostgreSQL, a comparison may run before the conditions that stand in front of it. No
 * condition that can fail runs before a policy. */
static void order_of_conditions(UNUSED void **state)
{
    struct world w;

    make_numbers(&w);
    must(w.writer, "create role guest; grant select on n to guest;"
                   "alter table n enable row level security; create policy p on n using (v <> 7)");
    transpose(&w);
    assert_string_equal(
        must(w.reader, "select count(*) from n where 100 / (v - 7) > 0 and v between 8 and 9"),
        "100");
    assert_string_equal(
        lab_sql(w.reader, "select count(*) from n where k / (k - 3007) > 0 and v = 7").sqlstate,
        "22012");
    must(w.reader, "set role guest");
    assert_string_equal(
        must(w.reader, "select count(*) from n where 100 / (v - 7) > 0 and v between 7 and 8"),
        "50");
    assert_true(column_rows(&w) > 9000);
    close_world(&w);
}

static void open_cursor(UNUSED void **state)
{
    struct world w;

    make_numbers(&w);
    transpose(&w);
    must(w.reader, "begin; declare c cursor for select k + v from n; move 1500 in c");
    must(w.writer, "update n set v = -1 where k % 2 = 1");
    must(w.reader, "delete from n where k = 1502");
    transpose(&w);
    assert_string_equal(must(w.reader, "fetch c"), "1502");
    assert_string_equal(must(w.reader, "fetch c"), "1504");
    must(w.reader, "move 3000 in c");
    assert_string_equal(must(w.reader, "fetch c"), "4506");
    close_world(&w);
}

static void scans_bring_columns(UNUSED void **state)
{
    struct world w;
    uint64_t     before;

    make_numbers(&w);
    for (size_t i = 0; i < 2; i++) {
        must(w.reader, "select sum(v) from n");
        lab_pass(w.lab, 5 * SECOND_US);
    }
    before = column_rows(&w);
    assert_string_equal(must(w.reader, "select sum(v) from n"), "247500");
    assert_true(column_rows(&w) - before > 4900);
    close_world(&w);
}

/* ---- row groups ---- */

static void make_wide(struct world *w)
{
    open_world(w, 1);
    must(w->writer, "create table wide (k int primary key, n int, m int, a text, b text);"
                    "insert into wide select i, i, i * 7919 % 6007, repeat(md5(i::text), 5),"
                    " repeat(md5('b' || i), 5) from generate_series(1, 6000) i");
}

/* Also checks that the scan has not read the rows instead. */
static uint64_t bytes_loaded_by(struct world *w, const char *sql, const char *answer)
{
    const struct lsm_metrics *m = &lsm_of(node_engine(lab_node(w->lab, 1)))->metrics;
    uint64_t                  bytes = metric_get(&m->chunk_bytes), rows = column_rows(w);

    assert_string_equal(must(w->reader, sql), answer);
    assert_in_range(column_rows(w) - rows, 5900, 6000);
    return metric_get(&m->chunk_bytes) - bytes;
}

/* Each string column has 1 MB. A chunk counts again if two batches share it. */
static void only_needed_chunks(UNUSED void **state)
{
    static const struct {
        const char *sql, *answer;
        uint64_t    bytes_least, bytes_most;
    } cases[] = {
        {"select count(*) from wide", "6000", 0, 0},
        {"select length(a) from wide where n < 0 union all select 0", "0", 0, 0},
        {"select sum(n) from wide", "18003000", 6000, 50000},
        {"select sum(length(a)) from wide", "960000", 900000, 1500000},
        {"select length(a) from wide where n = 3000", "160", 1, 200000},
        {"select length(a) from wide where m = 1912 * 2", "160", 1, 250000},
        {"select length(max(a || b)) from (select * from wide order by n limit 3) s", "320", 1,
         400000},
    };
    struct world w;

    make_wide(&w);
    transpose(&w);
    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        assert_in_range(bytes_loaded_by(&w, cases[i].sql, cases[i].answer), cases[i].bytes_least,
                        cases[i].bytes_most);
    close_world(&w);
}

static uint64_t column_rows_of_sum(struct world *w)
{
    uint64_t before = column_rows(w);

    must(w->reader, "select sum(n) from wide");
    return column_rows(w) - before;
}

static void compact_main(UNUSED struct env *env, void *engine)
{
    static const char bounds[] = {LSM_SPACE_DATA, LSM_SPACE_END};

    assert_st_ok(lsm_compact_span(
        lsm_of(engine), (struct lsm_span){slice_make(bounds, 1), slice_make(bounds + 1, 1)},
        HLC_TS_MAX));
}

static void scans_bring_groups(UNUSED void **state)
{
    struct world w;
    uint64_t     kept;

    make_wide(&w);
    for (size_t i = 0; i < 2; i++) {
        must(w.reader, "analyze wide; select count(w::text) from wide w");
        lab_pass(w.lab, 5 * SECOND_US);
    }
    assert_int_equal(column_rows_of_sum(&w), 0);
    for (size_t i = 0; i < 2; i++) {
        lab_pass(w.lab, 5 * SECOND_US);
        (void)column_rows_of_sum(&w);
    }
    assert_in_range(column_rows_of_sum(&w), 5500, 6000); /* the first batches report nothing */
    transpose(&w);
    must(w.writer, "update wide set n = 0 where k % 3 = 0");
    lab_run(w.lab, 1, compact_main, node_engine(lab_node(w.lab, 1)));
    kept = column_rows_of_sum(&w);
    assert_in_range(kept, 5000, 6000);
    transpose(&w);
    assert_in_range(column_rows_of_sum(&w), kept, kept + 10);
    close_world(&w);
}

static void measure_main(UNUSED struct env *env, void *world)
{
    struct world *w = world;

    assert_st_ok(
        engine_span_size(node_engine(lab_node(w->lab, 1)), SLICE_EMPTY, SLICE_EMPTY, &w->size));
}

/* Quotas and splits depend on that size. */
static void copy_has_no_size(UNUSED void **state)
{
    struct world w;
    uint64_t     before;

    make_wide(&w);
    lab_run(w.lab, 1, compact_main, node_engine(lab_node(w.lab, 1)));
    lab_run(w.lab, 1, measure_main, &w);
    before = w.size;
    lab_pass(w.lab, 10 * SECOND_US); /* a conversion skips the outputs of running compactions */
    transpose(&w);
    assert_in_range(column_rows_of_sum(&w), 5900, 6000);
    lab_run(w.lab, 1, measure_main, &w);
    assert_in_range(w.size, before * 3 / 4, before * 11 / 10);
    close_world(&w);
}

static uint64_t column_rows_after_scans(struct world *w)
{
    for (size_t i = 0; i < 3; i++) {
        (void)column_rows_of_sum(w);
        lab_pass(w->lab, 5 * SECOND_US);
    }
    return column_rows_of_sum(w);
}

static void groups_need_room(UNUSED void **state)
{
    struct world     w;
    struct sim_node *machine;

    make_wide(&w);
    machine = lab_machine(w.lab, 1);
    lab_run(w.lab, 1, compact_main, node_engine(lab_node(w.lab, 1)));
    sim_disk_set_faults(machine,
                        &(struct sim_disk_faults){.space_max = sim_disk_used(machine) * 23 / 20});
    assert_int_equal(column_rows_after_scans(&w), 0);
    sim_disk_set_faults(machine, &(struct sim_disk_faults){0});
    assert_in_range(column_rows_after_scans(&w), 5500, 6000);
    close_world(&w);
}

static uint64_t megabytes_after(struct world *w, const char *sql)
{
    must(w->writer, sql);
    lab_pass(w->lab, 60 * SECOND_US);
    lab_run(w->lab, 1, compact_main, node_engine(lab_node(w->lab, 1)));
    lab_run(w->lab, 1, measure_main, w);
    return (w->size + 500000) / 1000000;
}

/* The values of all rows have 2 MB, and do not compress. */
static void large_values_expire(UNUSED void **state)
{
    struct world w;

    open_world(&w, 1);
    must(w.writer, "create function noise(int) returns bytea language sql as $$ select "
                   "string_agg(sha256(int4send($1 * 1000 + i)), '') "
                   "from generate_series(1, 625) i $$; create table doc (k int primary key, n int, "
                   "body bytea)");
    assert_int_equal(
        megabytes_after(&w, "insert into doc select i, 0, noise(i) from generate_series(1, 100) i"),
        2);
    assert_int_equal(megabytes_after(&w, "update doc set body = noise(-k)"), 4);
    assert_int_equal(megabytes_after(&w, "update doc set k = -k"), 6);
    assert_int_equal(
        megabytes_after(&w, "alter table doc set (gc_window = '1s'); update doc set n = 1"), 2);
    assert_int_equal(megabytes_after(&w, "update doc set body = null where k % 2 = 0"), 1);
    assert_int_equal(megabytes_after(&w, "delete from doc"), 0);
    close_world(&w);
}

static void many_columns(UNUSED void **state)
{
    struct world w;

    open_world(&w, 1);
    must(w.writer,
         "do $$ begin execute (select 'create table wide as select i n, ' || string_agg("
         "format('nullif(i %% %s, 1) c%1$s', c), ', ') || ' from generate_series(1, 700) i'"
         " from generate_series(1, 900) c); end $$");
    transpose(&w);
    assert_true(column_rows_of_sum(&w) > 600);
    compare(&w, "select sum(c3) || ' ' || sum(c899) from wide where c500 > 7");
    close_world(&w);
}

/* Tables of a few rows share a block, and so their dictionaries and bounds. */
static void tables_share_blocks(UNUSED void **state)
{
    static const char *const values[] = {"i % 3 * 1.25",
                                         "'word ' || i % 3",
                                         "to_jsonb(i % 3)",
                                         "array[i % 3, null]",
                                         "(i % 3)::bit(5)",
                                         "int4range(i % 3, 9)",
                                         "'10.0.0.1'::inet + i % 3",
                                         "to_tsvector('w' || i % 3)",
                                         "sha256(int4send(i % 3))",
                                         "nullif(i % 3, 1) / 7.0",
                                         "point(i % 3, 1)",
                                         "timetz '1:00+2' + i % 3 * interval '1 s'",
                                         "(i % 3)::int2",
                                         "i % 3 * 1000000000000",
                                         "date '2020-01-01' + i % 3",
                                         "i % 3 = 0"};
    struct world             w;
    char                     sql[200];

    open_world(&w, 1);
    for (size_t i = 0; i < ARRAY_LEN(values); i++) {
        snprintf(sql, sizeof sql, "create table t%zu as select %s v from generate_series(1, 300) i",
                 i, values[i]);
        must(w.writer, sql);
    }
    transpose(&w);
    for (size_t i = 0; i < ARRAY_LEN(values); i++) {
        snprintf(sql, sizeof sql, "select md5(string_agg(v::text, '')) from t%zu", i);
        compare(&w, sql);
    }
    assert_true(column_rows(&w) > 1000);
    close_world(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("tables of different types that share a block are read correctly", tables_share_blocks),
        T("block slices return the same as row-by-row scans, after any changes", random_changes),
        T("the bounds of a block bring back no old version, and hide no new one", hidden_versions),
        T("rows that a block's filter drops count as read", dropped_rows_count_as_read),
        T("a block's filter hides no error of the rows that it keeps, and shows none of a hidden "
          "row",
          order_of_conditions),
        T("an open cursor keeps its rows through writes and compactions", open_cursor),
        T("a scan of wide rows loads only the chunks that it needs", only_needed_chunks),
        T("only scans that would gain cause row groups, and compactions keep them",
          scans_bring_groups),
        T("column chunks do not count toward the size of a span", copy_has_no_size),
        T("a nearly full disk gets no row groups", groups_need_room),
        T("large values expire with the history of their rows", large_values_expire),
        T("a table of 900 columns is read by columns", many_columns),
        T("scanned rows are converted to column blocks automatically", scans_bring_columns),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
