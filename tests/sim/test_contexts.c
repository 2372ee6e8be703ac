/* Whole nodes in the simulator: which fibers have the context of a request (env/request.h). */
#include "simulation/pg_client.h"
#include "tests/common/control_world.h"
#include "tests/common/test.h"
#include "tests/unit/env/sim_crashes.h"

enum { SECOND_US = 1000 * 1000, PATIENCE_US = 120 * SECOND_US, GATEWAY = 3 };

struct client {
    const char *host, *sql[3];
    bool        is_done;
};

static void client_main(struct env *env, void *arg)
{
    struct client    *c = arg;
    struct pg_client *pg;

    assert_st_ok(pg_connect(env, c->host, 5432, PATIENCE_US, &pg));
    for (size_t i = 0; i < ARRAY_LEN(c->sql) && c->sql[i] != NULL; i++) {
        assert_st_ok(pg_query(pg, c->sql[i]));
        assert_string_equal(pg_message(pg), "");
    }
    pg_close(pg);
    c->is_done = true;
}

static bool is_done(void *client)
{
    return ((struct client *)client)->is_done;
}

static void run(struct control_world *w, struct client *c)
{
    (void)sim_add_node(w->sim, "client", client_main, c);
    assert_int_equal(sim_run_until(w->sim, is_done, c, PATIENCE_US), SIM_DONE);
}

static struct control_world *open_world(void)
{
    struct control_world *w = control_world_new(test_seed(1));

    for (int i = 0; i < 3; i++)
        control_world_add(w, "/store");
    control_node_insist(&w->nodes[GATEWAY], "GET /ready");
    run(w, &(struct client){.host = "n1",
                            .sql = {"CREATE TABLE t (k serial PRIMARY KEY, v text)",
                                    "INSERT INTO t VALUES (0)"}});
    control_node_move_lease(&w->nodes[GATEWAY], 1, 1);
    return w;
}

/* The line of the first fiber with that text, in a report; "": there is none. */
static const char *find_fiber(struct control_world *w, struct buf *report, const char *text,
                              const char *unless)
{
    char *rest;

    buf_reset(report);
    sim_report(w->sim, report);
    (void)buf_cstr(report);
    for (char *line = strtok_r(report->data, "\n", &rest); line != NULL;
         line = strtok_r(NULL, "\n", &rest)) {
        if (strstr(line, text) != NULL && strstr(line, unless) == NULL)
            return line;
    }
    return "";
}

static void waiting_call_names_its_statement(void **state)
{
    struct control_world *w = open_world();
    struct client         holder = {.host = "n1",
                                    .sql = {"BEGIN; UPDATE t SET v = 1 WHERE k = 0; SELECT pg_sleep(5)"}};
    struct client         waiter = {
                .host = "n3", .sql = {"SET linera.shipping = off", "SELECT FROM t WHERE k = 0 FOR UPDATE"}};
    struct buf report SCOPED(buf) = {0};
    const char       *session;
    char              served[100];

    (void)state;
    (void)sim_add_node(w->sim, "holder", client_main, &holder);
    sim_run_us(w->sim, SECOND_US);
    (void)sim_add_node(w->sim, "waiter", client_main, &waiter);
    sim_run_us(w->sim, SECOND_US);
    session = strstr(find_fiber(w, &report, "\"session\"", "n1:"), "request");
    assert_non_null(session);
    assert_non_null(strstr(session, " of role 10"));
    snprintf(served, sizeof served, "%s from node %d", session, GATEWAY);
    assert_non_null(strstr(find_fiber(w, &report, served, "n3:"), "\"rpc call\""));
    control_world_free(w);
}

static void no_fiber_keeps_it(void **state)
{
    static const char *const statements[] = {
        "INSERT INTO t (v) SELECT repeat(md5(i::text), 30) FROM generate_series(1, 1500) i",
        "CREATE INDEX ON t (k, length(v))",
        "SELECT v FROM t WHERE k = 1; SELECT pg_advisory_lock(1)",
        "LISTEN news; NOTIFY news",
        "CREATE TEMP TABLE x AS SELECT 1",
        "UPDATE t SET v = '' WHERE k < 10",
    };
    struct control_world *w = open_world();
    struct buf report     SCOPED(buf) = {0};

    (void)state;
    for (size_t i = 0; i < 2 * ARRAY_LEN(statements); i++)
        run(w, &(struct client){.host = i % 2 ? "n1" : "n3", .sql = {statements[i / 2]}});
    sim_run_us(w->sim, SECOND_US);
    assert_string_equal(find_fiber(w, &report, ", request ", "low priority"), "");
    assert_non_null(strstr(find_fiber(w, &report, "mvcc gc", "n3:"), "low priority"));
    control_world_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("a call that waits at the leaseholder names client, role and trace of its statement",
          waiting_call_names_its_statement),
        T("when the clients have gone, no fiber works for their requests", no_fiber_keeps_it),
    };

    return cmocka_run_group_tests_name("contexts in a cluster", tests, NULL, NULL);
}
