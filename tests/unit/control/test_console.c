/* The console's part of the control plane: what a node accepts without a quorum, and the day of
 * throughput. */
#include <stdio.h>

#include "base/metrics.h"
#include "cluster/membership.h"
#include "control/monitor/throughput_copier.h"
#include "env/process.h"
#include "login/login_internal.h"
#include "sql/session/session.h"
#include "tests/common/control_world.h"
#include "tests/common/test.h"

#define SECOND_US UINT64_C(1000000)
#define MINUTE_US (60 * SECOND_US)

struct header {
    char text[128];
};

static const char *ask(struct control_node *n, const struct header *as, const char *request)
{
    n->authorization = as != NULL ? as->text : NULL;
    control_node_ask(n, slice_cstr(request), NULL);
    n->authorization = NULL;
    return buf_cstr(&n->answer);
}

static void assert_has(const char *answer, const char *part)
{
    if (strstr(answer, part) == NULL)
        fail_msg("no %s in\n%.300s", part, answer);
}

/* Of the secret in an answer. */
static struct header bearer_in(const char *answer)
{
    const char   *secret = strstr(answer, "linera_");
    struct header h;

    assert_has(answer, "201 {");
    snprintf(h.text, sizeof h.text, "Bearer %.*s", (int)strcspn(secret, "\""), secret);
    return h;
}

/* A token that node 1 has verified. */
static struct header known_token(struct control_world *w, const char *members)
{
    char          request[200];
    struct header h;

    snprintf(request, sizeof request, "POST /api/v1/tokens\n{%s}", members);
    h = bearer_in(ask(&w->nodes[1], NULL, request));
    assert_has(ask(&w->nodes[1], &h, "GET /api/v1/console/session"), "\"remembered\":false");
    return h;
}

static struct header known_session(struct control_world *w)
{
    struct header link = bearer_in(ask(&w->nodes[1], NULL, "POST /api/v1/console/links"));
    struct header h = bearer_in(ask(&w->nodes[1], &link, "POST /api/v1/console/session"));

    assert_has(ask(&w->nodes[1], &h, "GET /api/v1/console/session"), "\"rights\":\"admin\"");
    return h;
}

/* Revoke the only token with this note. */
static void revoke(struct control_node *n, const char *note)
{
    const char *list = ask(n, NULL, "GET /api/v1/tokens"), *at = strstr(list, note);
    char        request[100];

    assert_non_null(at);
    while (*at != '{')
        at--;
    snprintf(request, sizeof request, "DELETE /api/v1/tokens/%.16s", at + strlen("{\"id\":\""));
    assert_has(ask(n, NULL, request), "204 ");
}

static struct control_world *three_nodes(void)
{
    struct control_world *w = control_world_new(1);

    for (int i = 0; i < 3; i++)
        control_world_add(w, "/store");
    /* Simulated nodes run with --insecure, because they have no certificates. */
    node_control(w->nodes[1].node)->login->options.is_insecure = false;
    node_control(w->nodes[1].node)->login->options.is_exposed = false;
    control_node_insist(&w->nodes[1], "GET /ready?nodes=3");
    control_node_insist(&w->nodes[1], "POST /api/v1/users\n{\"name\":\"alice\"}");
    return w;
}

static void cut_off_first(struct control_world *w)
{
    sim_isolate(w->nodes[1].machine, true);
    sim_run_us(w->sim, 15 * SECOND_US);
}

#define POSTGRES "\"role\":\"postgres\""
#define METRICS  "GET /metrics"

static void only_own_state(void **state)
{
    struct control_world *w = three_nodes();
    struct control_node  *n = &w->nodes[1];
    struct header         token = known_token(w, POSTGRES), session = known_session(w);
    struct header         weak = known_token(w, "\"role\":\"alice\""), ended = known_session(w);
    struct header         brief = known_token(w, POSTGRES ",\"valid_us\":10000000");
    struct header         here = known_token(w, POSTGRES ",\"note\":\"here\"");
    struct header         there = known_token(w, POSTGRES ",\"note\":\"yonder\"");
    struct header         unseen = bearer_in(ask(n, NULL, "POST /api/v1/tokens\n{" POSTGRES "}"));
    uint64_t              before_us;

    (void)state;
    revoke(n, "here");
    revoke(&w->nodes[2], "yonder");
    assert_has(ask(n, &there, METRICS), "401 {");
    cut_off_first(w);
    assert_has(ask(n, &token, METRICS), "200 ");
    before_us = sim_now_us(w->sim);
    assert_has(ask(n, &session, "GET /api/v1/console/session"),
               "\"rights\":\"monitor\",\"proof\":\"session\",\"remembered\":true");
    assert_true(sim_now_us(w->sim) - before_us < SECOND_US);
    assert_has(ask(n, &session, "GET /api/v1/findings"), "quorum-lost");
    assert_has(ask(n, &session, "GET /api/v1/throughput"), "\"node\":2,\"answered\":false");
    assert_has(ask(n, &session, "GET /api/v1/resources"), "\"node\":2,\"answered\":false");
    assert_has(ask(n, &session, "GET /api/v1/tables"), "\"missing_nodes\":[2,3]");

    assert_has(ask(n, &session, "GET /api/v1/ranges?key=/table/1"), "403 {");
    assert_has(ask(n, &session, "GET /api/v1/settings"), "503 {");
    assert_has(ask(n, &token, "POST /api/v1/nodes/2/give-up"), "503 {");
    assert_has(ask(n, &token, "POST /api/v1/sql"), "503 {");
    assert_has(ask(n, &ended, "DELETE /api/v1/console/session"), "204 ");
    assert_has(ask(n, &ended, METRICS), "401 {");
    for (const struct header *const *h =
             (const struct header *[]){&weak, &brief, &here, &there, &unseen, NULL};
         *h != NULL; h++)
        assert_has(ask(n, *h, METRICS), "503 {");

    sim_heal(w->sim);
    sim_run_us(w->sim, 15 * SECOND_US);
    assert_has(ask(n, &session, "GET /api/v1/console/session"), "\"rights\":\"admin\"");
    control_world_free(w);
}

static void only_an_hour(void **state)
{
    struct control_world *w = three_nodes();
    struct control_node  *n = &w->nodes[1];
    struct header         token = known_token(w, POSTGRES);

    (void)state;
    sim_crash(w->nodes[2].machine, SIM_KILL);
    sim_crash(w->nodes[3].machine, SIM_KILL);
    sim_pause(n->machine, 58 * MINUTE_US);
    sim_run_us(w->sim, 58 * MINUTE_US + 10 * SECOND_US);
    assert_has(ask(n, &token, METRICS), "200 ");
    sim_pause(n->machine, 2 * MINUTE_US);
    sim_run_us(w->sim, 2 * MINUTE_US);
    assert_has(ask(n, &token, METRICS), "503 {");
    control_world_free(w);
}

static void tokens_expire(void **state)
{
    struct control_world *w = control_world_new(1);
    struct control_node  *n = control_world_add(w, "mem:");
    struct header         session = known_session(w);
    struct header         link = bearer_in(ask(n, NULL, "POST /api/v1/console/links"));

    (void)state;
    sim_pause(n->machine, 16 * MINUTE_US);
    sim_run_us(w->sim, 16 * MINUTE_US);
    assert_has(ask(n, &link, "POST /api/v1/console/session"), "401 {");
    assert_has(ask(n, &session, METRICS), "200 ");
    sim_pause(n->machine, 12 * 60 * MINUTE_US);
    sim_run_us(w->sim, 12 * 60 * MINUTE_US);
    assert_has(ask(n, &session, METRICS), "401 {");
    assert_has(ask(n, NULL, "POST /api/v1/faults/kill\n{\"node\":1}"), "404 {");
    control_world_free(w);
}

/* ---- throughput ---- */

enum { FINE = THROUGHPUT_FINE_US, COARSE = THROUGHPUT_COARSE_US };

static const struct throughput_levels levels = {3 << 20, .sync_us = 700, .round_trip_us = 90};

static void keeps_a_day(void **state)
{
    const uint64_t          start_us = 20000 * 24 * 60 * MINUTE_US, day_us = 24 * 60 * MINUTE_US;
    struct metric_histogram times = {0};
    struct sql_counters     totals = {.statement_us = &times};
    struct process_usage    process = {0};
    struct throughput      *t = throughput_new(NULL);
    uint64_t                now_us = start_us;

    (void)state;
    for (; now_us <= start_us + day_us; now_us += FINE) {
        throughput_note(t, now_us, &totals, &process, levels);
        metric_observe(&times, now_us < start_us + COARSE ? 1023 : 7);
        totals.statements++;
    }
    assert_int_equal(throughput_at(t, COARSE, start_us / COARSE)->statements, 30);
    assert_int_equal(throughput_at(t, COARSE, start_us / COARSE)->p50_us, 1023);
    assert_int_equal(throughput_at(t, COARSE, start_us / COARSE + 1)->p99_us, 7);
    assert_null(throughput_at(t, FINE, start_us / FINE));
    assert_null(throughput_at(t, COARSE, now_us / COARSE));

    totals.statements += 8; /* a stall of two slots */
    throughput_note(t, now_us + 2 * FINE, &totals, &process, levels);
    for (uint64_t slot = now_us / FINE - 1; slot <= now_us / FINE + 1; slot++)
        assert_int_equal(throughput_at(t, FINE, slot)->statements, 3);

    throughput_note(t, now_us + 1000 * day_us, &totals, &process,
                    levels); /* the clock jumps, and returns */
    throughput_note(t, now_us + 3 * FINE, &totals, &process, levels);
    assert_null(throughput_at(t, FINE, now_us / FINE + 2));
    assert_non_null(throughput_at(t, FINE, now_us / FINE));
    throughput_free(t);
}

static void keeps_resources(void **state)
{
    const uint64_t                  start_us = 20000 * 24 * 60 * MINUTE_US;
    struct metric_histogram         times = {0};
    struct sql_counters             totals = {.statement_us = &times};
    struct process_usage            process = {.cpu_us = 1000 * SECOND_US};
    struct throughput              *t = throughput_new(NULL);
    const struct throughput_sample *s;

    (void)state;
    for (uint64_t i = 0; i <= 2 * COARSE / FINE; i++) {
        bool is_peak = i == 5;

        process.cpu_us += is_peak ? 31 * SECOND_US : SECOND_US;
        process.resident_bytes = is_peak ? UINT64_C(8) << 30 : 1 << 20;
        totals.sessions = is_peak ? 90 : 3;
        assert_true(throughput_is_due(t, start_us + i * FINE));
        throughput_note(t, start_us + i * FINE, &totals, &process, levels);
        assert_false(throughput_is_due(t, start_us + (i + 1) * FINE - 1));
    }
    assert_int_equal(throughput_at(t, FINE, start_us / FINE)->cpu_us, SECOND_US / 2);
    s = throughput_at(t, COARSE, start_us / COARSE);
    assert_int_equal(s->cpu_us, SECOND_US);
    assert_int_equal(s->memory_kib, 8 << 20);
    assert_int_equal(s->connections, 90);
    assert_int_equal(s->disk_mib, 3);
    assert_int_equal(s->sync_us, 700);
    assert_int_equal(s->round_trip_us, 90);
    s = throughput_at(t, COARSE, start_us / COARSE + 1);
    assert_int_equal(s->memory_kib, 1024);
    assert_int_equal(s->connections, 3);
    throughput_free(t);
}

static void fills_only_gaps(void **state)
{
    struct throughput *t = throughput_new(NULL), *copy = throughput_keep_copy(t, 1, 7);

    (void)state;
    throughput_fill(copy, FINE, &(struct throughput_sample){1000, .statements = 1});
    for (uint64_t slot = 0; slot <= 1000; slot++)
        throughput_fill(copy, FINE, &(struct throughput_sample){slot, .statements = 2});
    assert_int_equal(throughput_at(throughput_find_copy(t, 7), FINE, 1000)->statements, 1);
    assert_int_equal(throughput_at(copy, FINE, 999)->statements, 2);
    assert_null(throughput_at(copy, COARSE, 1000));
    assert_null(throughput_at(t, FINE, 1000));
    assert_ptr_equal(throughput_keep_copy(t, 1, 7), copy);
    assert_null(throughput_at(throughput_keep_copy(t, 1, 8), FINE, 1000));
    assert_null(throughput_find_copy(t, 7));
    throughput_free(t);
}

static void neighbours_are_members(void **state)
{
    const struct cluster_node nodes[] = {
        {.id = 1}, {.id = 2, .state = NODE_LOST}, {.id = 3}, {.id = 4}, {.id = 5}};
    const struct cluster_node *found[THROUGHPUT_COPIES];

    (void)state;
    assert_int_equal(copier_find_neighbours(nodes, 5, 0, found), 2);
    assert_int_equal(found[0]->id, 3);
    assert_int_equal(found[1]->id, 5);
    assert_int_equal(copier_find_neighbours(nodes, 3, 2, found), 1);
    assert_int_equal(found[0]->id, 1);
    assert_int_equal(copier_find_neighbours(nodes, 2, 0, found), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("without a quorum only verified monitors get in, and only to the node's own state",
          only_own_state),
        T("a node remembers a token for an hour, however often it is used", only_an_hour),
        T("a login link expires after 15 minutes, and a session after 12 hours", tokens_expire),
        T("the throughput of a day is kept, through stalls and jumps of the clock", keeps_a_day),
        T("a sample has the mean CPU time, and the most memory and connections", keeps_resources),
        T("a copied sample replaces no newer one, and a copy belongs to one node", fills_only_gaps),
        T("a node's neighbours are the members before and after it", neighbours_are_members),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
