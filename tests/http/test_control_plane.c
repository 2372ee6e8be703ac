/* The control plane before a made-up cluster of three nodes, asked over its real socket.
 *
 * "test_control_plane serve" serves the same, and a real SQL port beside it, until its standard
 * input ends: tests/programs/linera-admin.bats asks it with the program and with curl. */
#include <unistd.h>

#include "env/net.h"
#include "http/http.h"
#include "node/node.h"
#include "node/refusals.h"
#include "tests/common/fake_cluster.h"
#include "tests/common/test.h"
#include "tests/env/fixture.h"

struct scene {
    struct env          *env;
    struct node         *node; /* for its SQL */
    struct metrics      *metrics;
    struct http_cluster *cluster;
    struct refusals     *refusals;
    struct http_server  *http;
    char                *answer; /* the last */
};

static void scene_open(struct scene *s, struct env *env)
{
    struct node_options n = {.store = "mem:",
                             .user = "postgres",
                             .sql = {"127.0.0.1", 0},
                             .engine = {.cache_size = 1 << 20},
                             .sql_memory = 256 << 20,
                             .max_clock_offset_us = 250 * 1000,
                             .connections_max = 100};
    struct http_options h = {
        .host = "127.0.0.1", .sql_host = "127.0.0.1", .store = "mem:", .started_wall_us = 1};
    char address[64];

    *s = (struct scene){.env = env};
    assert_st_ok(node_start(env, &n, &s->node));
    s->metrics = metrics_new(env_heap(env));
    h.cluster = s->cluster = fake_cluster_new(env);
    s->refusals = refusals_new(env);
    h.refusals = refusals_table(s->refusals);
    assert_st_ok(http_server_start(env, s->metrics, &h, &s->http));
    http_server_set_sql(s->http, node_sql(s->node), node_sql_port(s->node));
    snprintf(address, sizeof address, "127.0.0.1:%u", http_server_port(s->http));
    fake_cluster_set_address(s->cluster, address);
}

static void scene_close(struct scene *s)
{
    http_server_stop(s->http);
    refusals_free(s->refusals);
    fake_cluster_free(s->cluster);
    metrics_free(s->metrics);
    node_stop(s->node, 0);
    free(s->answer);
}

/* ---- asking ---- */

/* Status, headers and body. `request`: "GET /path"; `headers`: whole lines; `body` NULL: none. */
static const char *ask_with(struct scene *s, const char *request, const char *headers,
                            const char *body)
{
    SCOPED(buf) struct buf text = {0};
    struct conn           *c;
    slice                  part;
    size_t                 n;

    buf_printf(&text, "%s HTTP/1.1\r\nHost: here\r\nConnection: close\r\n%s", request, headers);
    if (body != NULL)
        buf_printf(&text, "Content-Length: %zu\r\n", strlen(body));
    buf_printf(&text, "\r\n%s", body != NULL ? body : "");
    assert_st_ok(env_connect(s->env, "127.0.0.1", http_server_port(s->http), 0, &c));
    part = buf_slice(&text);
    assert_st_ok(conn_write(c, &part, 1, 0));
    buf_reset(&text);
    do {
        assert_st_ok(conn_read(c, buf_reserve(&text, 4096), 4096, 0, &n));
        buf_advance(&text, n);
    } while (n > 0);
    conn_close(c);
    free(s->answer);
    s->answer = strdup(buf_cstr(&text));
    return s->answer;
}

static const char *ask(struct scene *s, const char *request, const char *body)
{
    return ask_with(s, request, "", body);
}

#define assert_has(text, part)                                                                     \
    do {                                                                                           \
        const char *text_ = (text);                                                                \
        if (strstr(text_, (part)) == NULL)                                                         \
            fail_msg("no %s in\n%s", (part), text_);                                               \
    } while (0)

#define assert_lacks(text, part)                                                                   \
    do {                                                                                           \
        const char *text_ = (text);                                                                \
        if (strstr(text_, (part)) != NULL)                                                         \
            fail_msg("%s in\n%s", (part), text_);                                                  \
    } while (0)

static void play(struct scene *s, const char *scene)
{
    char body[64];

    snprintf(body, sizeof body, "{\"value\":\"%s\"}", scene);
    assert_has(ask(s, "PUT /api/v1/settings/scene", body), "200 OK");
}

typedef void scene_fn(struct scene *s);

static void run_scene(struct env *env, void *arg)
{
    struct scene s;

    scene_open(&s, env);
    (*(scene_fn **)arg)(&s);
    scene_close(&s);
}

/* SCENE(name) { ... }: a test whose body runs with a scene `s`. */
#define SCENE(name)                                                                                \
    static void name##_body(struct scene *s);                                                      \
    static void name(void **state)                                                                 \
    {                                                                                              \
        scene_fn *fn = name##_body;                                                                \
        (void)state;                                                                               \
        run_on_worker(NULL, run_scene, &fn);                                                       \
    }                                                                                              \
    static void name##_body(struct scene *s)

/* ---- pages ---- */

SCENE(shows_nodes)
{
    assert_has(ask(s, "GET /api/v1/cluster", NULL),
               "\"id\":\"7c6f1a52-fake\",\"state\":\"running\"");
    assert_has(ask(s, "GET /api/v1/nodes/2", NULL),
               "\"id\":2,\"state\":\"active\",\"live\":true,\"sql\":\"10.0.0.2:5432\"");
    assert_has(s->answer, "\"silence_ms\":0,\"clock_offset_us\":-1200,\"round_trip_us\":400,"
                          "\"ranges\":5,\"leases\":2,\"disk_used_bytes\":21474836480");
    assert_has(ask(s, "GET /api/v1/nodes/9", NULL), "404");
    assert_has(ask(s, "GET /api/v1/nodes/x", NULL), "404");
    assert_has(ask(s, "GET /api/v1/stores", NULL),
               "{\"node\":3,\"id\":1,\"path\":\"/data/3\",\"state\":\"running\"");
}

SCENE(pages_of_ranges)
{
    char   request[256], *cursor, *end;
    size_t pages = 1;

    assert_has(ask(s, "GET /api/v1/ranges?limit=2", NULL), "\"id\":1,\"start_key\":null");
    while ((cursor = strstr(s->answer, "\"next_cursor\":\"")) != NULL) {
        cursor += strlen("\"next_cursor\":\"");
        end = strchr(cursor, '"');
        snprintf(request, sizeof request, "GET /api/v1/ranges?limit=2&cursor=%.*s",
                 (int)(end - cursor), cursor);
        ask(s, request, NULL);
        pages++;
    }
    assert_int_equal(pages, 3);
    assert_has(s->answer, "\"ranges\":[{\"id\":5,\"start_key\":\"/table/1003\""); // the last alone
    assert_has(s->answer, "\"end_key\":null");
    assert_has(ask(s, "GET /api/v1/ranges?cursor=0g", NULL), "400");
}

SCENE(range_of_a_key)
{
    assert_has(ask(s, "GET /api/v1/ranges?key=/table/1001/1/ff", NULL), "\"ranges\":[{\"id\":3,");
    assert_has(s->answer, "\"next_cursor\":null");
    assert_has(ask(s, "GET /api/v1/ranges?key=nonsense", NULL), "400");
    assert_has(ask(s, "GET /api/v1/ranges?table=nosuch", NULL), "there is no table");
}

/* ---- actions ---- */

SCENE(splits_and_moves)
{
    play(s, "new-node");
    assert_has(ask(s, "POST /api/v1/ranges/2/split", "{\"key\":\"/table/1000/1/80\"}"),
               "\"range\":{\"id\":6,\"start_key\":\"/table/1000/1/80\"");
    assert_has(ask(s, "POST /api/v1/ranges/2/split", "{\"key\":\"/table/1000/1/80\"}"),
               "\"detail\":\"the key is outside the range, or its first one\"");
    assert_has(ask(s, "POST /api/v1/ranges/2/move", "{\"from\":1,\"to\":4}"),
               "\"nodes\":[4,2,3],\"replicas\":[{\"node\":4,\"id\":4,\"type\":\"voter\"");
    assert_has(ask(s, "POST /api/v1/ranges/2/move", "{\"from\":1,\"to\":4}"), "409");
    assert_has(ask(s, "POST /api/v1/ranges/2/lease", "{\"to\":4}"), "\"leaseholder\":4");
}

SCENE(drains)
{
    assert_has(ask(s, "POST /api/v1/nodes/2/drain", NULL), "\"state\":\"draining\"");
    assert_has(s->answer, "\"leases\":0");
    assert_has(ask(s, "POST /api/v1/nodes/2/undrain", NULL), "\"state\":\"active\"");
    assert_has(ask(s, "POST /api/v1/nodes/2/decommission", NULL), "409");
    assert_has(s->answer, "\"hint\":\"add a node or pass --allow-underreplicated\"");
    assert_has(ask(s, "POST /api/v1/nodes/2/decommission", "{\"allow_underreplicated\":true}"),
               "\"state\":\"decommissioned\"");
}

SCENE(gives_up)
{
    play(s, "quorum-lost");
    assert_has(ask(s, "GET /api/v1/ranges/1", NULL), "\"quorum\":false");
    assert_has(ask(s, "POST /api/v1/nodes/1/give-up", NULL), "409");
    assert_has(ask(s, "POST /api/v1/nodes/2/give-up", NULL), "\"state\":\"lost\"");
    assert_has(ask(s, "POST /api/v1/nodes/3/give-up", NULL), "\"state\":\"lost\"");
    assert_has(ask(s, "GET /api/v1/ranges/1", NULL), "\"quorum\":true");
}

SCENE(founds_once)
{
    play(s, "waiting");
    assert_has(ask(s, "GET /api/v1/cluster", NULL), "\"id\":null,\"state\":\"waiting\"");
    assert_has(ask(s, "POST /api/v1/cluster", NULL), "\"state\":\"running\"");
    assert_has(ask(s, "POST /api/v1/cluster", NULL), "409");
}

static const char *tell(struct scene *s, const char *statement, int time_ms, bool suspected)
{
    char body[200];

    snprintf(body, sizeof body, "{\"statement\":\"%s\",\"node\":2,\"time_ms\":%d,\"suspected\":%s}",
             statement, time_ms, suspected ? "true" : "false");
    return ask(s, "POST /api/v1/refusals", body);
}

SCENE(refuses_statements)
{
    assert_has(tell(s, "select a", 1, true), "\"state\":\"suspected\"");
    assert_has(tell(s, "select a", 1, true), "\"state\":\"suspected\""); /* the same crash */
    assert_has(ask(s, "GET /api/v1/findings", NULL), "statement-suspected");
    assert_has(tell(s, "select a", 2, true), "\"state\":\"refused\"");
    assert_has(ask(s, "GET /api/v1/findings", NULL), "statement-refused");
    assert_has(tell(s, "select a", 3, true), "\"state\":\"refused\"");
    assert_has(ask(s, "DELETE /api/v1/refusals/0000000000000000", NULL), "404");
    assert_has(tell(s, "", 4, false), "400");
}

SCENE(changes_settings)
{
    assert_has(ask(s, "PUT /api/v1/settings/gc.ttl", "{\"value\":\"4h\"}"),
               "{\"name\":\"gc.ttl\",\"value\":\"4h\",\"default\":\"25h\"");
    assert_has(ask(s, "DELETE /api/v1/settings/gc.ttl", NULL), "\"value\":\"25h\"");
    assert_has(ask(s, "PUT /api/v1/settings/nosuch", "{\"value\":\"1\"}"), "404");
}

SCENE(bodies_that_are_wrong)
{
    static const char *const bodies[] = {"",
                                         "{}",
                                         "[]",
                                         "{\"to\":",
                                         "{\"to\":\"2\"}",
                                         "{\"to\":0}",
                                         "{\"to\":1.5}",
                                         "{\"to\":1,\"x\":1}"};
    char                    *large = calloc(1, 70001);

    for (size_t i = 0; i < ARRAY_LEN(bodies); i++)
        assert_has(ask(s, "POST /api/v1/ranges/2/lease", bodies[i]), "400");
    assert_has(ask(s, "POST /api/v1/ranges/2/lease", memset(large, ' ', 70000)), "413");
    free(large);
}

SCENE(methods)
{
    assert_has(ask(s, "POST /health", ""), "405");
    assert_has(s->answer, "Allow: GET, HEAD\r\n");
    assert_has(ask(s, "PATCH /api/v1/settings/gc.ttl", ""), "Allow: GET, HEAD, PUT, DELETE\r\n");
    assert_has(ask(s, "GET /api/v1/nodes/1/drain", NULL), "Allow: POST\r\n");
    assert_has(ask(s, "GET /api/v1/nodes/1/nothing", NULL), "404");
}

SCENE(keys_against_twice)
{
    const char *split = "{\"key\":\"/table/1000/1/80\"}";

    assert_has(ask_with(s, "POST /api/v1/ranges/2/split", "Idempotency-Key: a\r\n", split),
               "\"range\":{\"id\":6,");
    assert_lacks(s->answer, "Idempotency-Replayed");
    assert_has(ask_with(s, "POST /api/v1/ranges/2/split", "Idempotency-Key: a\r\n", split),
               "\"range\":{\"id\":6,");
    assert_has(s->answer, "Idempotency-Replayed: true");
    assert_has(ask_with(s, "POST /api/v1/ranges/3/lease", "Idempotency-Key: a\r\n", "{\"to\":1}"),
               "422");
    assert_has(ask_with(s, "POST /api/v1/ranges/2/split", "Idempotency-Key: b\r\n", split), "400");
    assert_has(ask_with(s, "POST /api/v1/ranges/6/lease", "Idempotency-Key: b\r\n", "{\"to\":1}"),
               "200 OK"); /* what failed has not used the key up */
}

SCENE(pages_of_other_sites)
{
    assert_has(ask_with(s, "POST /api/v1/nodes/2/drain", "Origin: http://evil.example\r\n", ""),
               "403");
    assert_has(ask_with(s, "POST /api/v1/nodes/2/drain", "Origin: http://here\r\n", ""), "200 OK");
    assert_has(ask_with(s, "GET /api/v1/nodes", "Origin: http://evil.example\r\n", NULL), "200 OK");
}

/* ---- findings ---- */

SCENE(finds_what_is_wrong)
{
    static const struct {
        const char *scene, *rule, *what;
    } cases[] = {
        {"waiting", "cluster-waiting", "3 nodes wait"},
        {"node-down", "node-down", "node 3 has been silent for 41 s"},
        {"never-heard", "node-down", "node 3 has not been heard"},
        {"node-down", "under-replicated", "range 1 has 2 live replicas instead of 3"},
        {"quorum-lost", "quorum-lost", "range 1 serves nothing: 1 of its 3 voters live"},
        {"quorum-lost", "quorum-lost", "start these nodes again, with their stores: 2, 3"},
        {"no-leader", "no-leader", "range 2 has no leader"},
        {"clock-skew", "clock-skew", "the clock of node 2 is 210 ms behind that of node 1"},
        {"disk-full", "store-read-only", "store 1 of node 2 takes no writes"},
        {"flush-failed", "flush-failed", "store 1 of node 2 could not write a table"},
        {"disk-low", "disk-nearly-full", "store 1 of node 2 has 1024 MiB left"},
        {"store-stopped", "store-stopped", "store 1 of node 3 has stopped"},
        {"version-mismatch", "version-mismatch", "node 3 runs 0.0.9, node 1 runs"},
    };

    assert_has(ask(s, "GET /api/v1/findings", NULL), "\"findings\":[]");
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        char rule[64];

        play(s, cases[i].scene);
        snprintf(rule, sizeof rule, "\"rule\":\"%s\"", cases[i].rule);
        assert_has(ask(s, "GET /api/v1/findings", NULL), rule);
        assert_has(s->answer, cases[i].what);
    }
}

SCENE(nodes_that_are_no_fault)
{
    play(s, "new-node");
    ask(s, "POST /api/v1/nodes/2/decommission", NULL);
    assert_has(ask(s, "GET /api/v1/findings", NULL), "\"findings\":[]");
}

SCENE(nodes_that_are_not_heard_yet)
{
    play(s, "just-started");
    assert_has(ask(s, "GET /api/v1/findings", NULL), "\"findings\":[]");
}

SCENE(thousands_of_ranges)
{
    play(s, "many-ranges");
    assert_has(ask(s, "GET /api/v1/findings", NULL), "\"what\":\"2980 more ranges\"");
    assert_true(strlen(s->answer) < 10000);
}

/* ---- the end ---- */

static void wait_for_a_move(struct env *env, void *arg)
{
    struct scene s = *(struct scene *)arg;

    (void)env;
    s.answer = NULL;
    assert_has(ask(&s, "POST /api/v1/ranges/2/move", "{\"from\":1,\"to\":4}"), "503");
    free(s.answer);
}

SCENE(stops_while_asked)
{
    struct fiber *waiting;

    play(s, "stuck");
    assert_st_ok(env_spawn(s->env, "client", wait_for_a_move, s, &waiting));
    assert_st_ok(env_sleep_us(s->env, 50 * 1000));
    http_server_stop(s->http);
    s->http = NULL;
    fiber_join(waiting);
}

SCENE(asked_before_there_is_sql)
{
    http_server_set_sql(s->http, NULL, 0);
    assert_has(ask(s, "GET /ready", NULL), "503");
    assert_has(ask(s, "GET /api/v1/sessions", NULL), "503");
    assert_has(ask(s, "GET /metrics", NULL), "200 OK");
    assert_has(ask(s, "GET /api/v1/ranges", NULL), "200 OK");
    http_server_set_sql(s->http, node_sql(s->node), node_sql_port(s->node));
    assert_has(ask(s, "GET /ready", NULL), "200 OK");
}

/* ---- for the programs ---- */

static void read_to_the_end(void *arg)
{
    char byte;

    (void)arg;
    while (read(STDIN_FILENO, &byte, 1) > 0)
        ;
}

static void serve(struct env *env, void *arg)
{
    struct scene s;

    (void)arg;
    scene_open(&s, env);
    printf("{\"event\":\"ready\",\"node\":1,\"sql\":\"127.0.0.1:%u\",\"http\":\"127.0.0.1:%u\"}\n",
           node_sql_port(s.node), http_server_port(s.http));
    fflush(stdout);
    env_offload(env, ENV_LANE_IO, read_to_the_end, NULL);
    scene_close(&s);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        T("the cluster, its nodes and stores are shown with all that is known", shows_nodes),
        T("ranges come in pages, each once, in order of key", pages_of_ranges),
        T("the range of a key is found", range_of_a_key),
        T("ranges are split and moved, their leases given away", splits_and_moves),
        T("a node is drained, brought back, and decommissioned only if its ranges allow", drains),
        T("a node that is lost is given up, one that is there is not", gives_up),
        T("a cluster is founded once", founds_once),
        T("a statement that crashed a node is refused, one that only ran then the second time",
          refuses_statements),
        T("settings are changed and reset", changes_settings),
        T("a body that is not what the page takes is refused with 400, a large one with 413",
          bodies_that_are_wrong),
        T("a method that a page does not take is answered with those it takes", methods),
        T("a write sent again under its key is done once", keys_against_twice),
        T("a browser's page of another site changes nothing", pages_of_other_sites),
        T("each fault of a cluster is found, with what to do about it", finds_what_is_wrong),
        T("a decommissioned node is no fault", nodes_that_are_no_fault),
        T("a node that has just started takes nobody for down before it could hear him",
          nodes_that_are_not_heard_yet),
        T("thousands of ranges with one fault are counted, not listed", thousands_of_ranges),
        T("the server stops while a request waits for the cluster, and answers it",
          stops_while_asked),
        T("a node without SQL can be asked, and is not ready", asked_before_there_is_sql),
    };

    if (argc > 1 && strcmp(argv[1], "serve") == 0) {
        run_on_worker(NULL, serve, NULL);
        return 0;
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
