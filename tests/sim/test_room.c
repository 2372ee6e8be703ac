/* A range whose leader has room on its disk, and whose other replicas have none. */
#include "range/keys.h"
#include "tests/common/store_cluster.h"

enum { VALUE_SIZE = 10000, WRITES_MAX = 1000, LEFT = 3 << 20, PAUSE_US = 5000 };

struct writer {
    struct cluster_node *n;
    size_t               size; /* of each value */
    uint64_t             id;
    enum status_code     end;
};

static status put(struct writer *w)
{
    SCOPED(buf) struct buf key = {0}, value = {0};

    key_append_table(&key, 1000 + ++w->id);
    for (size_t i = 0; i < w->size / 8; i++)
        buf_put_u64be(&value, env_rand64(w->n->env));
    return stores_put(w->n, buf_slice(&key), buf_slice(&value), w->id);
}

/* Until something is refused. */
static void write_main(struct env *env, void *arg)
{
    struct writer *w = arg;
    status         st = STATUS_OK;

    for (size_t i = 0; i < WRITES_MAX && st_ok(st); i++) {
        st = put(w);
        if (st_ok(st)) /* as fast as a disk */
            st = env_sleep_us(env, PAUSE_US);
    }
    w->end = status_code(st);
    st_clear(st);
}

static void add_main(struct env *env, void *arg)
{
    static const uint64_t others[] = {2, 3};
    struct cluster_node  *n = arg;
    struct replica_change change = {.add = others, .add_count = 2};

    (void)env;
    assert_st_ok(store_change_replicas(n->store, RANGE_FIRST, &change));
}

static void set_room(struct cluster *c, uint64_t left)
{
    for (size_t i = 2; i <= 3; i++) {
        struct sim_node       *m = c->nodes[i].machine;
        struct sim_disk_faults f = {.space_max = left != 0 ? sim_disk_used(m) + left : 0};

        sim_disk_set_faults(m, &f);
    }
}

/* The lease may move meanwhile: also to a node whose own disk is full. */
static void write_until_refused(struct cluster *c, struct writer *w)
{
    do {
        w->n = stores_await_lease(c, SLICE_LIT("\x01"), 10 * (uint64_t)SECOND_US);
        sim_do(c->sim, w->n->machine, write_main, w);
    } while (w->end == ST_SERIALIZATION);
}

static void refuse(size_t size)
{
    struct cluster c = {.options = {.part_size = 64 << 10}};
    struct writer  w = {.size = size};
    uint64_t       from_us;

    stores_open(&c, 3, 1, NULL);
    stores_await_up(&c);
    w.n = stores_await_lease(&c, SLICE_LIT("\x01"), 10 * (uint64_t)SECOND_US);
    sim_do(c.sim, w.n->machine, add_main, w.n);
    set_room(&c, LEFT);
    from_us = sim_now_us(c.sim);
    write_until_refused(&c, &w);
    assert_int_equal(w.end, ST_DISK_FULL);
    assert_true(sim_now_us(c.sim) - from_us < 20 * (uint64_t)SECOND_US);
    write_until_refused(&c, &w); /* at once */
    assert_int_equal(w.end, ST_DISK_FULL);
    set_room(&c, 0);
    sim_run_us(c.sim, 2 * SECOND_US);
    w.size = 100;
    write_until_refused(&c, &w);
    assert_int_equal(w.end, ST_SUCCESS);
    stores_close(&c);
}

static void small_writes(void **state)
{
    (void)state;
    refuse(VALUE_SIZE);
}

static void large_writes(void **state)
{
    (void)state;
    refuse(2 * LEFT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("writes fail with DISK_FULL when no quorum has room, and resume with it", small_writes),
        T("so does one write that is larger than what is left", large_writes),
    };

    return cmocka_run_group_tests_name("full disks of followers", tests, NULL, NULL);
}
