/* tests/unit/range/store_fixture.h: operations that a test runs on a simulated cluster of stores.
 * Each returns when the operation has ended. */
#ifndef LINERA_TESTS_UNIT_RANGE_STORE_FIXTURE_H
#define LINERA_TESTS_UNIT_RANGE_STORE_FIXTURE_H

#include "tests/common/store_cluster.h"

#define KEY                                                                                        \
    SLICE_LIT("\x05"                                                                               \
              "k")

struct write {
    struct cluster_node *n;
    slice                key;
    const char          *value;
    uint64_t             txn_id;
    enum status_code     code;
};

static inline void write_main(struct env *env, void *arg)
{
    struct write *w = arg;
    status        st = stores_put(w->n, w->key, slice_cstr(w->value), w->txn_id);

    (void)env;
    w->code = status_code(st);
    st_clear(st);
}

static inline enum status_code put(struct cluster_node *n, slice key, const char *value)
{
    struct write w = {.n = n, .key = key, .value = value, .txn_id = 7};

    sim_do(n->c->sim, n->machine, write_main, &w);
    return w.code;
}

struct reading {
    struct cluster_node *n;
    slice                key;
    char                 value[64];
};

static inline void read_main(struct env *env, void *arg)
{
    struct reading *r = arg;
    struct buf      b;
    status          st;

    buf_init(&b, env_heap(env));
    st = stores_get(r->n, r->key, &b);
    snprintf(r->value, sizeof r->value, "%s",
             st_ok(st) ? buf_cstr(&b) : status_code_name(status_code(st)));
    st_clear(st);
    buf_deinit(&b);
}

static inline const char *get(struct cluster_node *n, slice key)
{
    static char    value[64];
    struct reading r = {.n = n, .key = key};

    sim_do(n->c->sim, n->machine, read_main, &r);
    snprintf(value, sizeof value, "%s", r.value);
    return value;
}

struct change {
    struct cluster_node  *n;
    uint64_t              range_id;
    struct replica_change change;
    enum status_code      code;
};

static inline void change_main(struct env *env, void *arg)
{
    struct change *c = arg;
    status         st = store_change_replicas(c->n->store, c->range_id, &c->change);

    (void)env;
    c->code = status_code(st);
    if (!st_ok(st))
        print_message("%s\n", status_message(st));
    st_clear(st);
}

static inline enum status_code add_replicas(struct cluster_node *n, uint64_t range_id,
                                            const uint64_t *nodes, size_t count)
{
    struct change c = {.n = n, .range_id = range_id, .change = {.add = nodes, .add_count = count}};

    sim_do(n->c->sim, n->machine, change_main, &c);
    return c.code;
}

struct hashing {
    struct cluster_node *n;
    uint64_t             range_id, applied, hash;
};

static inline void hash_main(struct env *env, void *arg)
{
    struct hashing *h = arg;

    (void)env;
    h->hash = stores_hash(h->n, h->range_id, &h->applied);
}

/* All replicas of the range must come to hold the same. */
static inline void check_equal(struct cluster *c, uint64_t range_id, size_t replicas)
{
    struct hashing first = {0};
    size_t         same = 0;

    for (int tries = 0; same != replicas; tries++) {
        assert_true(tries < 100);
        sim_run_us(c->sim, 100000);
        same = 0;
        for (size_t i = 1; i <= c->count; i++) {
            struct hashing h = {.n = &c->nodes[i], .range_id = range_id};

            if (c->nodes[i].store == NULL)
                continue;
            sim_do(c->sim, h.n->machine, hash_main, &h);
            if (h.applied == 0)
                continue;
            if (same == 0)
                first = h;
            if (h.applied == first.applied) {
                assert_true(h.hash == first.hash);
                same++;
            }
        }
    }
}

static inline void open_three(struct cluster *c, uint64_t seed)
{
    static const uint64_t others[] = {2, 3};

    stores_open(c, 3, seed, NULL);
    stores_await_up(c);
    stores_await_lease(c, KEY, SECOND_US);
    assert_int_equal(put(&c->nodes[1], KEY, "before"), ST_SUCCESS);
    assert_int_equal(add_replicas(&c->nodes[1], 1, others, 2), ST_SUCCESS);
}

struct splitting {
    struct cluster_node *n;
    uint64_t             range_id;
    slice                key;
    uint64_t             new_id;
    enum status_code     code;
};

static inline void split_main(struct env *env, void *arg)
{
    struct splitting *s = arg;
    status            st = store_split(s->n->store, s->range_id, s->key, s->new_id);

    (void)env;
    s->code = status_code(st);
    st_clear(st);
}

static inline enum status_code split(struct cluster_node *n, uint64_t range_id, slice key,
                                     uint64_t new_id)
{
    struct splitting s = {.n = n, .range_id = range_id, .key = key, .new_id = new_id};

    sim_do(n->c->sim, n->machine, split_main, &s);
    return s.code;
}

struct handover {
    struct cluster_node *n;
    uint64_t             range_id, to;
    enum status_code     code;
};

static inline void hand_over_main(struct env *env, void *arg)
{
    struct handover *x = arg;
    status           st = store_transfer_lease(x->n->store, x->range_id, x->to);

    (void)env;
    x->code = status_code(st);
    st_clear(st);
}

/* ---- many ranges ---- */

/* Valid until the next call. */
static inline slice row_key(uint64_t range_id, unsigned row)
{
    static char key[32];

    snprintf(key, sizeof key, "\x05%05u.%05u", (unsigned)range_id, row);
    return slice_cstr(key);
}

/* Split the only range into the ranges 1 to `count`, each with `rows` incompressible kilobytes. */
static inline void make_ranges(struct cluster *c, uint64_t count, unsigned rows)
{
    char value[1024] = "";

    for (uint64_t id = 1; id <= count; id++) {
        struct cluster_node *n = stores_await_lease(c, row_key(id, 0), SECOND_US);

        if (id > 1)
            assert_int_equal(split(n, id - 1, row_key(id, 0), id), ST_SUCCESS);
        n = stores_await_lease(c, row_key(id, 0), SECOND_US);
        for (unsigned row = 0; row < rows; row++) {
            for (size_t i = 0; i + 1 < sizeof value; i++)
                value[i] = (char)(1 + sim_rand_below(c->sim, 255));
            assert_int_equal(put(n, row_key(id, row), value), ST_SUCCESS);
        }
    }
}

#endif
