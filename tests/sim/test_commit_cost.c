/* What a commit over several ranges costs in Raft proposals and calls. An ORM inserts a child row
 * and updates its parent. The parent, the child and the child's index have a leaseholder each, the
 * catalog has a fourth, and the gateway leads nothing. */
#include "cluster/placement/range_ids.h"
#include "cluster/ranges.h"
#include "control/plane.h"
#include "range/keys.h"
#include "range/replica/store.h"
#include "sql/catalog/change.h"
#include "tests/common/lab.h"
#include "tests/common/test.h"

enum {
    MS = 1000,
    SECOND = 1000 * MS,
    CATALOG = 1, /* machines */
    PARENT,
    CHILD,
    INDEX,
    GATEWAY,
    RANGES = 3, /* of a commit */
    PARENTS = 1000,
    COMMITS = 200,
};

static struct world {
    struct lab         *lab;
    struct lab_session *session;
    struct buf          report;
    size_t              follower; /* a machine with a replica of the parent, but not its lease */
} w;

static const char *must(const char *sql)
{
    struct lab_answer a = lab_sql(w.session, sql);

    if (strcmp(a.sqlstate, "00000") != 0)
        fail_msg("%s: %s %s", sql, a.sqlstate, a.message);
    return a.value;
}

/* ---- the layout ---- */

struct place {
    slice  key;
    size_t machine;
};

static struct range_state range_at(struct ranges *ranges, struct arena *a, slice key)
{
    struct range_state *all;
    size_t              count;

    assert_st_ok(ranges_list(ranges, a, key, SLICE_EMPTY, 1, &all, &count));
    assert_int_equal(count, 1);
    return all[0];
}

static bool has_replica(const struct range_desc *d, uint64_t node)
{
    for (size_t i = 0; i < d->replica_count; i++)
        if (d->replicas[i].node_id == node)
            return true;
    return false;
}

/* Begin a range at the key, and give the machine its lease. */
static void place_main(struct env *env, void *arg)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);
    const struct place         *p = arg;
    struct node                *n = lab_node(w.lab, CATALOG);
    struct ranges              *ranges = node_control(n)->ranges;
    struct range_state          s = range_at(ranges, a, p->key);
    uint64_t                    node = lab_node_id(w.lab, p->machine), id = s.desc.id;

    if (p->machine != CATALOG) {
        assert_st_ok(range_id_new(node_txns(n), ORIGIN_MANUAL, &id));
        assert_st_ok(ranges_split(ranges, s.desc.id, p->key, id));
    }
    if (!has_replica(&s.desc, node))
        assert_st_ok(ranges_move(ranges, id, s.desc.replicas[0].node_id, node, HOLD_MANUAL));
    assert_st_ok(ranges_transfer_lease(ranges, id, node, HOLD_MANUAL));
}

static void place(slice key, size_t machine)
{
    lab_run(w.lab, CATALOG, place_main, &(struct place){key, machine});
    lab_pass(w.lab, SECOND);
}

struct index_name {
    const char *table;
    size_t      position;
    struct buf  prefix; /* out */
};

static void find_prefix(struct env *env, void *arg)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);
    struct index_name          *x = arg;
    struct node                *n = lab_node(w.lab, CATALOG);
    const struct table_desc   **tables;
    struct catalog_view        *v;
    struct txn                 *t;
    size_t                      count;

    assert_st_ok(txn_begin(node_txns(n), NULL, &t));
    assert_st_ok(catalog_view_open(node_catalog(n), t, 0, &v));
    assert_st_ok(catalog_list_all_tables(v, a, &tables, &count));
    for (size_t i = 0; i < count; i++)
        if (strcmp(tables[i]->name, x->table) == 0)
            key_append_index(&x->prefix, tables[i]->storage_id,
                             tables[i]->indexes[x->position].key_id);
    catalog_view_close(v);
    txn_free(t);
}

static void place_index(const char *table, size_t position, size_t machine)
{
    struct index_name x = {table, position, {0}};

    lab_run(w.lab, CATALOG, find_prefix, &x);
    place(buf_slice(&x.prefix), machine);
    for (size_t i = 1; i <= GATEWAY && machine == PARENT; i++)
        if (i != machine && store_range_of(node_store(lab_node(w.lab, i)), buf_slice(&x.prefix),
                                           &(struct range_info){0}))
            w.follower = i;
    buf_deinit(&x.prefix);
}

static int open_world(UNUSED void **state)
{
    struct simulation_options o = {.seed = test_seed(1), .nodes = 3, .default_knobs = true};

    w = (struct world){0};
    w.lab = lab_open(&o, &w.report);
    while (lab_add_node(w.lab) < GATEWAY)
        ;
    for (size_t i = 1; i <= GATEWAY; i++)
        while (lab_node(w.lab, i) == NULL || lab_node_id(w.lab, i) == 0)
            lab_pass(w.lab, 100 * MS);
    w.session = lab_session(w.lab, GATEWAY);
    must("create table parent (id bigint primary key, children int);"
         "create table child (id bigserial primary key, parent_id bigint references parent);"
         "create index on child (parent_id);"
         "insert into parent select i, 0 from generate_series(0, 999) i");
    lab_pass(w.lab, 5 * SECOND);
    place_index("parent", 0, PARENT);
    place_index("child", 0, CHILD);
    place_index("child", 1, INDEX);
    place(SLICE_LIT("\004"), CATALOG);
    return 0;
}

static int close_world(UNUSED void **state)
{
    if (!lab_close(w.lab))
        fail_msg("%s", buf_cstr(&w.report));
    buf_deinit(&w.report);
    return 0;
}

/* ---- counting ---- */

static uint64_t total(const char *metric)
{
    uint64_t sum = 0;

    for (size_t i = 1; i <= GATEWAY; i++) {
        SCOPED(buf) struct buf text = {0};

        metrics_print(node_control(lab_node(w.lab, i))->metrics, &text);
        for (const char *p = buf_cstr(&text); (p = strstr(p + 1, metric)) != NULL;)
            sum += p[-1] == '\n' ? strtoull(strchr(p, ' '), NULL, 10) : 0;
    }
    return sum;
}

/* The client pauses before each statement, as if the nodes were saturated. */
static void add_child_of(size_t id, uint64_t pause_us)
{
    SCOPED(buf) struct buf insert = {0}, update = {0};

    buf_printf(&insert, "insert into child (parent_id) values (%zu) returning id", id);
    buf_printf(&update, "update parent set children = children + 1 where id = %zu", id);
    const char *statements[] = {"begin", buf_cstr(&insert), buf_cstr(&update), "commit"};

    for (size_t i = 0; i < ARRAY_LEN(statements); i++) {
        lab_pass(w.lab, pause_us);
        must(statements[i]);
    }
}

static void add_child(uint64_t pause_us)
{
    add_child_of(sim_rand_below(lab_sim(w.lab), PARENTS), pause_us);
}

/* The metric's increase for each commit. */
static double cost_in(const char *metric, uint64_t pause_us)
{
    uint64_t before;
    double   cost;

    for (int i = 0; i < COMMITS / 10; i++)
        add_child(pause_us);
    before = total(metric);
    for (int i = 0; i < COMMITS; i++)
        add_child(pause_us);
    cost = (double)(total(metric) - before) / COMMITS;
    print_message("%s: %.2f for each commit\n", metric, cost);
    return cost;
}

/* About six commits a second. */
static void one_entry_for_each_range(UNUSED void **state)
{
    assert_true(cost_in("linera_raft_proposals_total", 35 * MS) < RANGES + 0.25);
}

static void no_confirmations(UNUSED void **state)
{
    assert_true(cost_in("linera_lock_confirmations_total", 15 * MS) < 0.2);
}

/* Returns how many reads the follower has served itself in that time. */
static uint64_t read_at_follower(struct lab_session *s, int ms)
{
    uint64_t before = total("linera_loan_reads_total"), us = 0;

    while (us < (uint64_t)ms * MS) {
        struct lab_answer a = lab_sql(s, "select children from parent where id = 0");

        assert_string_equal(a.message, "");
        us += a.us;
    }
    return total("linera_loan_reads_total") - before;
}

/* No other entry follows the commit. */
static void follower_catches_up(UNUSED void **state)
{
    struct lab_session *s = lab_session(w.lab, w.follower);

    lab_pass(w.lab, SECOND);
    assert_string_equal(lab_sql(s, "set linera.shipping = off").message, "");
    assert_true(read_at_follower(s, 200) > 0);
    add_child_of(0, 0);
    assert_true(read_at_follower(s, 120) > 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("a commit takes one Raft entry in each range, even under light load",
          one_entry_for_each_range),
        T("a commit confirms no locks, although their guarantees have expired", no_confirmations),
        T("a follower that waits for a commit's versions gets them early", follower_catches_up),
    };

    return cmocka_run_group_tests(tests, open_world, close_world);
}
