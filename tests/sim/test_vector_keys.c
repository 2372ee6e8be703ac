/* The stored keys of a vector index (lib/sql/table/vector/store.h): what PURGE leaves of them,
 * which damage table_check() reports, and how a distant node moves them. */
#include "tests/sim/cluster_seeds.h"

#include <math.h>

#include "range/keys.h"
#include "sql/catalog/change.h"
#include "sql/knobs.h"
#include "sql/table/table_check.h"
#include "sql/table/vector/store.h"
#include "tests/common/lab.h"

enum { NODES = 3, SECOND_US = 1000000, ERASURE_SECONDS = 900, ORIGIN_AT = 4 };

/* The rotation of a point keeps its length. Ordinary rows are shorter than 200, and secret ones
 * longer than 100,000. So even a small share of a secret row makes a centroid too long. */
#define LENGTH_MAX 1000
#define ORDINARY_ROWS                                                                              \
    "insert into t select 'row ' || i, array[i % 97, i % 13, i % 31]::vector "                     \
    "from generate_series(1, 150) i"
#define SECRET_ROWS                                                                                \
    "insert into t select 'secret ' || i, array[100000 + i, i % 7, i % 11]::vector "               \
    "from generate_series(1, 60) i"

static struct world {
    struct buf          report;
    struct lab         *lab;
    struct lab_session *session;
    struct buf          prefix; /* of the index */
    uint32_t            database_oid, table_oid;
} w;

static const char *run(const char *sql)
{
    struct lab_answer a = lab_sql(w.session, sql);

    if (strcmp(a.sqlstate, "00000") != 0)
        fail_msg("%s: %s %s", sql, a.sqlstate, a.message);
    return a.value;
}

static void find_index(struct env *env, UNUSED void *arg)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);
    const struct table_desc   **tables;
    struct catalog_view        *v;
    struct txn                 *t;
    size_t                      count;

    assert_st_ok(txn_begin(node_txns(lab_node(w.lab, 1)), NULL, &t));
    assert_st_ok(catalog_view_open(node_catalog(lab_node(w.lab, 1)), t, 0, &v));
    assert_st_ok(catalog_list_all_tables(v, a, &tables, &count));
    for (size_t i = 0; i < count; i++) {
        if (strcmp(tables[i]->name, "t") != 0)
            continue;
        key_append_index(&w.prefix, tables[i]->storage_id, tables[i]->indexes[1].key_id);
        w.database_oid = tables[i]->database_oid;
        w.table_oid = tables[i]->oid;
    }
    catalog_view_close(v);
    txn_free(t);
}

static int open_world(UNUSED void **state)
{
    KNOB(VECTOR_LEAF_ENTRIES) = 4;
    KNOB(VECTOR_NODE_CHILDREN) = 4;
    w = (struct world){0};
    w.lab = lab_open(&(struct simulation_options){.seed = 1, .nodes = NODES}, &w.report);
    w.session = lab_session(w.lab, 1);
    (void)run("create extension vector; create table t (id text primary key, v vector(3)); "
              "create index t_v on t using hnsw (v vector_l2_ops)");
    lab_run(w.lab, 1, find_index, NULL);
    assert_true(w.prefix.size > 0);
    return 0;
}

static int close_world(UNUSED void **state)
{
    bool is_well = lab_close(w.lab);

    fputs(buf_cstr(&w.report), stderr);
    buf_deinit(&w.report);
    buf_deinit(&w.prefix);
    return !is_well;
}

/* Insert rows, and let the maintenance split their leaves. */
static void load(const char *sql)
{
    (void)run(sql);
    lab_pass(w.lab, 5 * SECOND_US);
}

enum record { HEADER, NODE, LEAF, ENTRY, LOCATOR };

static enum record record_of(slice key)
{
    key = slice_from(key, w.prefix.size);
    switch (key.data[0]) {
    case KEY_HEADER:
        return HEADER;
    case KEY_NODE:
        return NODE;
    case KEY_LEAF:
        return key.size == 1 + ID_SIZE ? LEAF : ENTRY;
    default:
        return LOCATOR;
    }
}

/* ---- PURGE ---- */

struct traces {
    size_t node;                     /* whose store is read */
    size_t keys, centroids, origins; /* that reveal secret rows */
    size_t child_codes, entry_codes; /* likewise */
    size_t all_centroids, all_origins;
};

static bool is_secret_point(const char *stored)
{
    float point[POINT_BLOCK], square = 0;

    memcpy(point, stored, sizeof point);
    for (size_t i = 0; i < POINT_BLOCK; i++)
        square += point[i] * point[i];
    return sqrtf(square) > LENGTH_MAX;
}

/* The code of a secret point relative to an ordinary one, or the reverse. */
static bool is_secret_code(const char *code)
{
    return sqrtf(code_residual(code)) > LENGTH_MAX;
}

static bool names_secret(slice s)
{
    return s.size > 0 && memmem(s.data, s.size, "secret", strlen("secret")) != NULL;
}

static void add_traces(struct traces *t, slice key, slice value)
{
    const size_t point_size = POINT_BLOCK * sizeof(float);
    const size_t child_size = ID_SIZE + code_size((struct code_format){POINT_BLOCK, CENTROID_BITS});
    enum record  record = record_of(key);

    t->keys += names_secret(key) || names_secret(value);
    if (record == ENTRY && value.size > 0)
        t->entry_codes += is_secret_code(value.data);
    if (record == LEAF && value.size > point_size) {
        t->all_centroids++;
        t->centroids += is_secret_point(value.data + value.size - point_size);
    }
    if (record == NODE && value.size > 0) {
        t->all_origins++;
        t->origins += is_secret_point(value.data + ORIGIN_AT);
        for (size_t at = ORIGIN_AT + point_size; at < value.size; at += child_size)
            t->child_codes += is_secret_code(value.data + at + ID_SIZE);
    }
}

static void read_all_versions(UNUSED struct env *env, void *traces)
{
    struct traces             *t = traces;
    struct engine_iter_options o = {
        .mode = ENGINE_ITER_VERSIONS, .prefix = buf_slice(&w.prefix), .ts = HLC_TS_MAX};
    struct engine_iter *it;

    assert_st_ok(engine_iter_open(node_engine(lab_node(w.lab, t->node)), &o, &it));
    assert_st_ok(engine_iter_first(it));
    while (it->valid) {
        add_traces(t, it->key, it->tombstone ? SLICE_EMPTY : it->value);
        assert_st_ok(engine_iter_next(it));
    }
    engine_iter_close(it);
}

static struct traces find_traces(void)
{
    struct traces t = {0};

    for (t.node = 1; t.node <= NODES; t.node++)
        lab_run(w.lab, t.node, read_all_versions, &t);
    return t;
}

static void await_erasure(void)
{
    static const char sql[] =
        "select bool_and(state = 'succeeded') from linera_catalog.jobs where kind = 'erasure'";

    for (int seconds = 0; strcmp(run(sql), "t") != 0; seconds += 5) {
        assert_true(seconds < ERASURE_SECONDS);
        lab_pass(w.lab, 5 * SECOND_US);
    }
}

static void check_purge(const char *sql, bool keeps_rows)
{
    struct traces t;

    load(ORDINARY_ROWS);
    load(SECRET_ROWS);
    t = find_traces();
    assert_true(t.keys > 0 && t.centroids > 0 && t.origins > 0);
    assert_true(t.child_codes > 0 && t.entry_codes > 0);
    (void)run(sql);
    await_erasure();
    t = find_traces();
    assert_int_equal(t.keys, 0);
    assert_int_equal(t.centroids, 0);
    assert_int_equal(t.origins, 0);
    assert_int_equal(t.child_codes, 0);
    assert_int_equal(t.entry_codes, 0);
    assert_true(t.all_origins > 0);
    assert_int_equal(t.all_centroids > 0, keeps_rows);
    assert_string_equal(run("set enable_seqscan = off; select id from t order by v <-> '[5,5,5]' "
                            "limit 1"),
                        keeps_rows ? "row 5" : "");
}

static void purge_of_cluster(UNUSED void **state)
{
    check_purge("delete from t where id like 'secret%' purge", true);
}

static void purge_of_all_rows(UNUSED void **state)
{
    check_purge("delete from t where true purge", false);
}

/* ---- damage ---- */

static const struct damage {
    const char *name;
    enum record record; /* the first key of this kind is damaged */
    enum { DELETE, FLIP, COPY, CUT } change;
    enum index_problem problem; /* that is reported for the key */
} damages[] = {
    {"a missing entry", ENTRY, DELETE, INDEX_ENTRY_MISSING},
    {"a wrong code", ENTRY, FLIP, INDEX_ENTRY_WRONG},
    {"a surplus entry", ENTRY, COPY, INDEX_ENTRY_SURPLUS},
    {"a missing locator", LOCATOR, DELETE, INDEX_ENTRY_MISSING},
    {"a wrong locator", LOCATOR, FLIP, INDEX_ENTRY_WRONG},
    {"a surplus locator", LOCATOR, COPY, INDEX_ENTRY_SURPLUS},
    {"a missing node", NODE, DELETE, INDEX_ENTRY_WRONG},
    {"a truncated node", NODE, CUT, INDEX_ENTRY_WRONG},
    {"an orphan node", NODE, COPY, INDEX_ENTRY_SURPLUS},
    {"a missing leaf", LEAF, DELETE, INDEX_ENTRY_WRONG},
    {"a truncated leaf", LEAF, CUT, INDEX_ENTRY_WRONG},
    {"an orphan leaf", LEAF, COPY, INDEX_ENTRY_SURPLUS},
    {"a truncated header", HEADER, CUT, INDEX_ENTRY_WRONG},
};

/* An empty value deletes the key. */
static void store(slice key, slice value)
{
    struct txn *t;

    assert_st_ok(txn_begin(node_txns(lab_node(w.lab, 1)), NULL, &t));
    assert_st_ok(value.size > 0 ? txn_put(t, key, value) : txn_delete(t, key));
    assert_st_ok(txn_commit(t));
    txn_free(t);
}

/* Skips the record of the first leaf, which has left the tree. */
static void read_first(struct arena *a, enum record record, slice *key, slice *value)
{
    struct txn_scan    scan = {.start = buf_slice(&w.prefix),
                               .end = key_prefix_end(a, buf_slice(&w.prefix))};
    struct txn_cursor *cursor;
    struct txn        *t;

    assert_st_ok(txn_begin(node_txns(lab_node(w.lab, 1)), NULL, &t));
    assert_st_ok(txn_scan_open(t, &scan, &cursor));
    do
        assert_st_ok(txn_cursor_next(cursor, key, value));
    while (record_of(*key) != record ||
           (record == LEAF && get_u64be(key->data + key->size - ID_SIZE) == FIRST_LEAF));
    *key = arena_copy(a, *key);
    *value = arena_copy(a, *value);
    txn_cursor_close(cursor);
    txn_free(t);
}

static slice flipped(struct arena *a, slice s, size_t from_end)
{
    char *copy = memcpy(arena_alloc(a, s.size), s.data, s.size);

    copy[s.size - from_end] ^= 0x40;
    return slice_make(copy, s.size);
}

static const struct table_check *check_table(struct env *env, struct arena *a)
{
    struct table_check *c = ARENA_NEW(a, struct table_check);

    *c = (struct table_check){.env = env,
                              .catalog = node_catalog(lab_node(w.lab, 1)),
                              .txns = node_txns(lab_node(w.lab, 1)),
                              .database_oid = w.database_oid,
                              .table_oid = w.table_oid};
    assert_st_ok(table_check(a, c));
    return c;
}

static bool reports(const struct table_check *c, enum index_problem problem, slice key)
{
    for (size_t i = 0; i < c->difference_count; i++)
        if (c->differences[i].problem == problem && slice_eq(c->differences[i].key, key))
            return true;
    return false;
}

static void damage_and_repair(struct env *env, UNUSED void *arg)
{
    for (const struct damage *d = damages; d < damages + ARRAY_LEN(damages); d++) {
        SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);
        slice                       key, value;

        read_first(a, d->record, &key, &value);
        if (d->change == COPY)
            key = flipped(a, key, 4); /* a letter of the row's key, or a part of the id */
        store(key, d->change == DELETE ? SLICE_EMPTY
                   : d->change == FLIP ? flipped(a, value, 1)
                   : d->change == CUT  ? slice_make(value.data, value.size - 1)
                                       : value);
        if (!reports(check_table(env, a), d->problem, key))
            fail_msg("%s is not reported", d->name);
        store(key, d->change == COPY ? SLICE_EMPTY : value);
        assert_int_equal(check_table(env, a)->difference_count, 0);
    }
}

static void damage(UNUSED void **state)
{
    load(ORDINARY_ROWS);
    lab_run(w.lab, 1, damage_and_repair, NULL);
}

/* ---- a distant node ---- */

/* w.prefix is the key of the header. *count stays 0 unless the tree exists, and no leaf is draining. */
static void count_settled_leaves(struct env *env, void *count)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);
    struct txn                 *t;
    slice                       header = SLICE_EMPTY;
    uint64_t                    root, changes, leaves;
    bool                        found;

    assert_st_ok(txn_begin(node_txns(lab_node(w.lab, 1)), NULL, &t));
    assert_st_ok(txn_get(t, buf_slice(&w.prefix), a, &header, &found));
    txn_free(t);
    if (take_u64le(&header, &root) && take_varint(&header, &changes) &&
        take_varint(&header, &leaves) && header.size == 0)
        *(uint64_t *)count = leaves;
}

/* A round trip for each moved entry would keep writers waiting for minutes. */
static void distant_splits(UNUSED void **state)
{
    enum { ROUND_TRIP_US = 80000, UPDATES = 30, WAIT_MAX_US = 3 * SECOND_US };
    static struct topology topology;
    uint64_t               leaves = 0;
    char                   sql[128];

    topology = topology_even(3, 1, (struct topology_link){.round_trip_us = ROUND_TRIP_US});
    KNOB(VECTOR_LEAF_ENTRIES) = 100;
    w = (struct world){0};
    w.lab = lab_open(&(struct simulation_options){.seed = 1, .topology = &topology}, &w.report);
    w.session = lab_session(w.lab, 3);
    run("set linera.shipping = off");
    run("set linera.ship_large_statements = off");
    run("create extension vector; create table t (k int primary key, v vector(3));"
        "create index on t using hnsw (v vector_l2_ops)");
    assert_true(lab_gather_leases(w.lab, 1));
    run("insert into t select i, array[i % 97, i % 13, i % 31] from generate_series(1, 1500) i");
    for (int i = 1; i <= UPDATES; i++) {
        (void)snprintf(sql, sizeof sql, "update t set v = '[1,2,%d]' where k = %d", i, 47 * i);
        struct lab_answer a = lab_sql(w.session, sql);

        assert_string_equal(a.sqlstate, "00000");
        assert_in_range(a.us, 0, WAIT_MAX_US);
    }
    lab_run(w.lab, 1, find_index, NULL);
    buf_put_u8(&w.prefix, KEY_HEADER);
    for (int second = 0; leaves == 0 && second < 30; second++) {
        lab_pass(w.lab, SECOND_US);
        lab_run(w.lab, 1, count_settled_leaves, &leaves);
    }
    assert_in_range(leaves, 5, 100);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        {"PURGE leaves nothing that was derived from a cluster of rows", purge_of_cluster,
         open_world, close_world, NULL},
        {"PURGE of all rows leaves no centroid", purge_of_all_rows, open_world, close_world, NULL},
        {"each kind of damage is reported with its key", damage, open_world, close_world, NULL},
        {"splits on a distant node end soon, and hardly delay writers", distant_splits, NULL,
         close_world, NULL},
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
