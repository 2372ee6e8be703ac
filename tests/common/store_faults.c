#include "tests/common/store_faults.h"

enum { PAUSE_US = 400 * 1000, FAULT_US = 800 * 1000 };

static void replicate(struct env *env, void *arg)
{
    static const uint64_t      others[] = {2, 3};
    const struct cluster_node *n = arg;

    (void)env;
    assert_st_ok(store_change_replicas(n->store, RANGE_FIRST,
                                       &(struct replica_change){.add = others, .add_count = 2}));
}

void store_faults_replicate(struct cluster *c)
{
    stores_await_up(c);
    (void)stores_await_lease(c, SLICE_EMPTY, 10 * (uint64_t)SECOND_US);
    sim_do(c->sim, c->nodes[1].machine, replicate, &c->nodes[1]);
    (void)sim_run_us(c->sim, SECOND_US);
}

static struct cluster_node *some_node(struct cluster *c)
{
    return &c->nodes[1 + sim_rand_below(c->sim, c->count)];
}

static void change_range(struct env *env, void *arg)
{
    struct store_faults  *f = arg;
    struct cluster_node  *n = stores_leaseholder(f->c, f->key);
    uint64_t              kind = env_rand_below(env, 6);
    uint64_t              to = some_node(f->c)->id, from = some_node(f->c)->id;
    struct replica_change move = {&to, &from, 1, 1, false};
    slice                 at = slice_make(f->key.data, 1 + env_rand_below(env, f->key.size));
    struct range_info     info;

    if (n == NULL || n->env != env || !store_range_of(n->store, f->key, &info))
        return;
    if (kind < 3)
        st_clear(store_transfer_lease(n->store, info.desc->id, to));
    else if (kind == 3)
        st_clear(store_split(n->store, info.desc->id, at, RANGE_FIRST + ++f->splits));
    else if (kind == 4)
        st_clear(store_change_replicas(n->store, info.desc->id, &move));
    else if (info.desc->start.size > 0) /* with the range of the next shorter prefix */
        (void)stores_step_to_merge(n, slice_make(f->key.data, info.desc->start.size - 1), NULL);
}

static void restart(struct sim *s, void *arg)
{
    (void)s;
    stores_restart(arg);
}

static void heal(struct sim *s, void *arg)
{
    (void)arg;
    sim_heal(s);
}

static void harm(struct cluster_node *n)
{
    struct sim          *s = n->c->sim;
    struct cluster_node *other = some_node(n->c);
    uint64_t             us = sim_rand_below(s, FAULT_US), kind = sim_rand_below(s, 5);

    if (n->store == NULL)
        return;
    if (kind == 0) {
        stores_crash(n, us % 2 == 0 ? SIM_KILL : SIM_POWER_LOSS);
        sim_after_us(s, us, restart, n);
    } else if (kind == 1) {
        sim_pause(n->machine, us);
    } else if (kind == 2 || other == n) {
        sim_isolate(n->machine, true);
        sim_after_us(s, us, heal, NULL);
    } else { /* requests arrive, and their answers are lost */
        sim_link_cut(n->machine, other->machine, true);
        (void)sim_run_us(s, us / 8);
        sim_reset_conns(n->machine, other->machine);
        sim_link_cut(n->machine, other->machine, false);
    }
}

void store_faults_run(struct store_faults *f)
{
    struct sim *s = f->c->sim;

    for (; f->left > 0; f->left--) {
        struct cluster_node *n = stores_leaseholder(f->c, f->key);
        uint64_t             kind = f->planned_only ? 0 : sim_rand_below(s, 5);

        if (n != NULL && kind < 2)
            assert_st_ok(env_spawn(n->env, "change", change_range, f, NULL));
        else if (kind >= 2)
            harm(n != NULL && kind < 4 ? n : some_node(f->c));
        (void)sim_run_us(s, sim_rand_below(s, PAUSE_US));
    }
    (void)sim_run_us(s, FAULT_US);
    stores_await_up(f->c);
}
