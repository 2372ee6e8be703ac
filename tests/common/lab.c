#include "tests/common/lab.h"

#include "base/assert.h"
#include "range/replica/store.h"
#include "simulation/pg_client.h"
#include "simulation/simulation_internal.h"

enum { PATIENCE_US = 60 * SECOND_US, LOOK_US = 100 * MS };

#define FOR_EVER_US ((uint64_t)1 << 60)

struct lab {
    struct simulation        s;
    struct simulation_result result;
};

struct lab_session {
    struct lab       *lab;
    struct member    *member;
    struct pg_client *pg; /* NULL: not connected */
    const char       *user, *sql;
    struct lab_answer answer;
};

static void idle_main(struct env *env, void *arg)
{
    (void)env, (void)arg;
}

struct lab *lab_open(const struct simulation_options *options, struct buf *report)
{
    struct lab        *l = heap_must_alloc(NULL, 1, sizeof *l);
    struct simulation *s = &l->s;

    simulation_init(s, options, report, &l->result);
    s->is_manual = true;
    s->machine = sim_add_node(s->sim, "clients", idle_main, NULL);
    while (!stores_are_healthy(s, NULL) && sim_now_us(s->sim) < PATIENCE_US)
        simulation_pass(s, LOOK_US);
    if (!stores_are_healthy(s, NULL))
        simulation_fail(s, "there is no cluster");
    return l;
}

bool lab_close(struct lab *l)
{
    bool is_well = !l->result.failed;

    simulation_deinit(&l->s);
    heap_free(l);
    return is_well;
}

static const struct member *member_at(const struct lab *l, size_t number)
{
    ASSERT(number >= 1 && number <= l->s.member_count);
    return &l->s.members[number - 1];
}

struct sim *lab_sim(const struct lab *l)
{
    return l->s.sim;
}

struct sim_node *lab_machine(const struct lab *l, size_t number)
{
    return member_at(l, number)->machine;
}

struct node *lab_node(const struct lab *l, size_t number)
{
    return member_serves(member_at(l, number)) ? member_at(l, number)->node : NULL;
}

uint64_t lab_node_id(const struct lab *l, size_t number)
{
    return member_at(l, number)->id;
}

void lab_pass(struct lab *l, uint64_t us)
{
    simulation_pass(&l->s, us);
}

size_t lab_add_node(struct lab *l)
{
    ASSERT(l->s.member_count < SIMULATION_MEMBERS_MAX);
    member_add(&l->s);
    return l->s.member_count;
}

void lab_verify_every(struct lab *l, uint64_t us)
{
    l->s.verify_every_us = us;
}

/* ---- fibers ---- */

struct member_call {
    struct simulation *s;
    env_fn            *fn;
    void              *arg;
    bool               is_done;
};

static void member_call_main(struct env *env, void *arg)
{
    struct member_call *e = arg;

    e->fn(env, e->arg);
    e->is_done = true;
}

static bool is_done(void *errand)
{
    struct member_call *e = errand;

    verify_invariants(e->s);
    return e->is_done;
}

static void run_on(struct lab *l, struct sim_node *machine, env_fn *fn, void *arg)
{
    struct member_call e = {.s = &l->s, .fn = fn, .arg = arg};

    simulation_spawn(sim_node_env(machine), "lab", member_call_main, &e);
    sim_run_until(l->s.sim, is_done, &e, 10 * (uint64_t)PATIENCE_US);
    ASSERT(e.is_done); /* the fiber points into this stack */
}

void lab_run(struct lab *l, size_t number, env_fn *fn, void *arg)
{
    run_on(l, lab_machine(l, number), fn, arg);
}

struct gathering {
    struct store *from;
    uint64_t      to;
    size_t        found;
};

static void gather_main(struct env *env, void *arg)
{
    struct gathering      *g = arg;
    SCOPED(buf) struct buf position = {0};
    struct range_info      r;

    (void)env;
    while (store_next_range(g->from, &position, &r)) {
        if (r.raft.role != RAFT_LEADER)
            continue;
        g->found++;
        st_clear(store_transfer_lease(g->from, r.desc->id, g->to));
    }
}

bool lab_gather_leases(struct lab *l, size_t number)
{
    for (int round = 0; round < 10; round++) {
        struct gathering g = {.to = lab_node_id(l, number)};

        for (size_t i = 1; i <= l->s.member_count; i++) {
            if (i == number || lab_node(l, i) == NULL)
                continue;
            g.from = node_store(lab_node(l, i));
            lab_run(l, i, gather_main, &g);
        }
        if (g.found == 0)
            return true;
        lab_pass(l, SECOND_US);
    }
    return false;
}

/* ---- SQL ---- */

struct lab_session *lab_session(struct lab *l, size_t number)
{
    return lab_session_as(l, number, NULL);
}

struct lab_session *lab_session_as(struct lab *l, size_t number, const char *user)
{
    struct lab_session *s = ARENA_NEW(l->s.arena, struct lab_session);

    *s = (struct lab_session){
        .lab = l, .user = user, .member = &l->s.members[member_at(l, number)->number - 1]};
    return s;
}

static const char *or_else(const char *text, const char *other)
{
    return text != NULL ? text : other;
}

static void query_main(struct env *env, void *arg)
{
    struct lab_session *s = arg;
    uint64_t            from_us;
    status              st = STATUS_OK;

    if (s->pg == NULL)
        st = pg_connect_as(env, member_name(s->member), SIMULATION_SQL_PORT,
                           or_else(s->user, "postgres"), s->user != NULL ? "postgres" : NULL,
                           PATIENCE_US, &s->pg);
    from_us = env_mono_us(env);
    if (st_ok(st))
        st = pg_query(s->pg, s->sql);
    s->answer = (struct lab_answer){
        .sqlstate = "08006", .message = "", .value = "", .us = env_mono_us(env) - from_us};
    if (!st_ok(st)) {
        s->answer.message = arena_strdup(s->lab->s.arena, status_message(st));
        st_clear(st);
        pg_close(s->pg);
        s->pg = NULL;
        return;
    }
    s->answer.sqlstate = or_else(pg_sqlstate(s->pg), "00000");
    s->answer.message = pg_sqlstate(s->pg) != NULL ? pg_message(s->pg) : "";
    s->answer.value = or_else(pg_value(s->pg, 0, 0), "");
}

struct lab_answer lab_sql(struct lab_session *s, const char *sql)
{
    const struct topology *t = s->lab->s.o.topology;
    uint64_t trip_us = t != NULL && t->region_count > 1 ? t->links[0][1].round_trip_us : 0;

    s->sql = sql;
    run_on(s->lab, s->lab->s.machine, query_main, s);
    if (trip_us > 0) /* half a round trip is a wait for another region, too */
        s->answer.round_trips = (unsigned)((s->answer.us + trip_us * 3 / 4) / trip_us);
    simulation_say(&s->lab->s, "client at %s: %s -> %s %s in %llu us", member_name(s->member), sql,
                   s->answer.sqlstate, s->answer.message, (unsigned long long)s->answer.us);
    return s->answer;
}

void lab_send(struct lab_session *s, const char *sql)
{
    s->sql = sql;
    s->answer.sqlstate = NULL;
    simulation_spawn(sim_node_env(s->lab->s.machine), "lab", query_main, s);
}

const struct lab_answer *lab_receive(const struct lab_session *s)
{
    return s->answer.sqlstate != NULL ? &s->answer : NULL;
}

/* ---- regions ---- */

void lab_kill(struct lab *l, size_t number)
{
    struct member *m = &l->s.members[number - 1];

    m->down_until_us = sim_now_us(l->s.sim) + FOR_EVER_US;
    member_crash(m, SIM_POWER_LOSS);
}

void lab_kill_region(struct lab *l, size_t region)
{
    region_kill(&l->s, region, FOR_EVER_US);
}

void lab_cut_region(struct lab *l, size_t region)
{
    region_cut(&l->s, region);
}

void lab_slow_region(struct lab *l, size_t region, uint64_t us)
{
    region_slow(&l->s, region, us);
}

void lab_heal(struct lab *l)
{
    sim_heal(l->s.sim);
    regions_heal(&l->s);
    for (size_t i = 0; i < l->s.member_count; i++) /* also without a topology */
        l->s.members[i].down_until_us = 0;
}

uint64_t lab_bytes_sent(const struct lab *l, size_t from_region, size_t to_region)
{
    const struct member *members = l->s.members;
    uint64_t             bytes = 0;

    for (size_t i = 0; i < l->s.member_count; i++) {
        for (size_t j = 0; j < l->s.member_count; j++) {
            if (members[i].region == from_region && members[j].region == to_region)
                bytes += sim_link_bytes(members[i].machine, members[j].machine);
        }
    }
    return bytes;
}
