/* tests/unit/cluster/placement_world.h: whole nodes in the simulator, with SQL clients. Work is the
 * estimate of kv/load.h, since computing takes no time here. A window is one second, a tenth of its
 * default. */
#ifndef LINERA_TESTS_UNIT_CLUSTER_PLACEMENT_WORLD_H
#define LINERA_TESTS_UNIT_CLUSTER_PLACEMENT_WORLD_H

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/assert.h"
#include "cluster/membership.h"
#include "range/knobs.h"
#include "simulation/pg_client.h"
#include "tests/common/control_world.h"
#include "tests/common/test.h"

enum { SECOND_US = 1000 * 1000, CLIENTS_MAX = 10, PAUSE_US = 20 * 1000, SQL_SIZE = 600 };

typedef void statement_fn(struct env *env, char *sql);

struct client {
    struct scenario *s;
    const char *host, *sql; /* one statement; NULL: those of the scenario, until it stops them */
    int         node;
};

static int client_node; /* of the client whose statement is being made */

struct scenario {
    struct control_world *w;
    struct sim_node      *machine;
    struct client         clients[CLIENTS_MAX];
    statement_fn         *statement; /* NULL: clients stop */
    unsigned              running, done, failed;
};

/* ---- clients ---- */

static inline void client_main(struct env *env, void *arg)
{
    const struct client *c = arg;
    struct scenario     *s = c->s;
    struct pg_client    *pg;
    char                 sql[SQL_SIZE];

    assert_st_ok(pg_connect(env, c->host, 5432, 30 * SECOND_US, &pg));
    while (c->sql != NULL || s->statement != NULL) {
        client_node = c->node;
        if (c->sql == NULL)
            s->statement(env, sql);
        assert_st_ok(pg_query(pg, c->sql != NULL ? c->sql : sql));
        if (pg_sqlstate(pg) != NULL) {
            print_message("%s: %s\n", pg_sqlstate(pg), pg_message(pg));
            s->failed++;
        }
        s->done++;
        if (c->sql != NULL)
            break;
        assert_st_ok(env_sleep_us(env, env_rand_below(env, 2 * PAUSE_US)));
    }
    pg_close(pg);
    s->running--;
}

static inline void start_client(struct scenario *s, int node, const char *sql)
{
    struct client *c = &s->clients[s->running++];

    *c = (struct client){s, s->w->nodes[node].name, sql, node};
    assert_st_ok(env_spawn(sim_node_env(s->machine), "client", client_main, c, NULL));
}

static inline bool have_ended(void *arg)
{
    return ((struct scenario *)arg)->running == 0;
}

static inline void stop_clients(struct scenario *s)
{
    s->statement = NULL;
    assert_int_equal(sim_run_until(s->w->sim, have_ended, s, 60 * SECOND_US), SIM_DONE);
    assert_int_equal(s->failed, 0);
}

static inline void run_sql(struct scenario *s, const char *sql)
{
    start_client(s, 1, sql);
    stop_clients(s);
}

/* At one node, or (0) at all. */
static inline void start_clients(struct scenario *s, int node, int count, statement_fn *statement)
{
    s->statement = statement;
    for (int i = 0; i < count; i++)
        start_client(s, node != 0 ? node : 1 + i % s->w->count, NULL);
}

/* ---- the control plane ---- */

static inline const char *PRINTF(3, 4) ask(struct scenario *s, int node, const char *format, ...)
{
    char    request[200];
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(request, sizeof request, format, arguments);
    va_end(arguments);
    return control_node_ask(&s->w->nodes[node], slice_cstr(request), NULL);
}

static inline void assert_has(const char *answer, const char *part)
{
    if (strstr(answer, part) == NULL)
        fail_msg("no %s in\n%s", part, answer);
}

static inline void pass(struct scenario *s, unsigned seconds)
{
    sim_run_us(s->w->sim, (uint64_t)seconds * SECOND_US);
}

static inline void await(struct scenario *s, unsigned seconds, const char *request,
                         const char *part)
{
    for (unsigned i = 0; i < 2 * seconds && strstr(ask(s, 1, "%s", request), part) == NULL; i++)
        sim_run_us(s->w->sim, SECOND_US / 2);
    assert_has(ask(s, 1, "%s", request), part);
}

static inline void set(struct scenario *s, const char *name, unsigned value)
{
    assert_has(ask(s, 1, "PUT /api/v1/settings/range.%s\n{\"value\":\"%u\"}", name, value),
               "200 {");
}

static inline unsigned count_ranges(struct scenario *s, const char *query)
{
    unsigned count = 0;

    for (const char *at = ask(s, 1, "GET /api/v1/ranges?%s", query);
         (at = strstr(at, "\"start_key\"")) != NULL; at++)
        count++;
    return count;
}

/* Of one node, or (0) the sum of all. */
static inline uint64_t metric(struct scenario *s, int node, const char *name)
{
    char     line[80];
    uint64_t sum = 0;

    snprintf(line, sizeof line, "\nlinera_%s_total ", name);
    for (int i = 1; i <= s->w->count; i++) {
        const char *at = node == 0 || node == i ? strstr(ask(s, i, "GET /metrics"), line) : NULL;

        sum += at != NULL ? strtoull(at + strlen(line), NULL, 10) : 0;
    }
    return sum;
}

static inline uint64_t count_moves(struct scenario *s)
{
    return metric(s, 0, "placement_lease_moves") + metric(s, 0, "placement_replica_moves");
}

static inline void idle(struct env *env, void *arg)
{
    (void)env, (void)arg;
}

static inline void scenario_open(struct scenario *s, int nodes)
{
    *s = (struct scenario){.w = control_world_new(test_seed(1))};
    for (int i = 0; i < nodes; i++)
        control_world_add(s->w, "/store");
    s->machine = sim_add_node(s->w->sim, "clients", idle, NULL);
    set(s, "load_window_ms", 1000);
    await(s, 30, "GET /ready", "200 {");
    run_sql(s,
            "CREATE TABLE a (k int PRIMARY KEY, v int); CREATE TABLE b (k int PRIMARY KEY, v int);"
            "CREATE TABLE log (k bigserial PRIMARY KEY, v text);"
            "INSERT INTO a SELECT generate_series(0, 999), 0; INSERT INTO b SELECT * FROM a");
    pass(s, 4); /* that was load, too */
    set(s, "busy_cpu_us", 2000);
}

/* Of the mean. */
static inline uint64_t measure_busiest_percent(struct scenario *s, unsigned seconds)
{
    uint64_t before[CONTROL_NODES_MAX + 1] = {0}, most = 0, all = 1;

    for (int i = 1; i <= s->w->count; i++)
        before[i] = metric(s, i, "node_work");
    pass(s, seconds);
    for (int i = 1; i <= s->w->count; i++) {
        uint64_t work = metric(s, i, "node_work") - before[i];

        most = MAX(most, work);
        all += work;
    }
    return 100 * most * (uint64_t)s->w->count / all;
}

#endif
