#include "tests/common/control_world.h"

#include <cjson/cJSON.h>
#include <stdio.h>

#include "base/arena.h"
#include "base/assert.h"

enum { PATIENCE_US = 600 * 1000 * 1000 };

struct control_world *control_world_new(uint64_t seed)
{
    struct control_world *w = heap_must_alloc(NULL, 1, sizeof *w);

    w->sim = sim_new(seed, NULL);
    return w;
}

void control_world_free(struct control_world *w)
{
    sim_free(w->sim);
    for (int i = 1; i <= w->count; i++)
        buf_deinit(&w->nodes[i].answer);
    heap_free(w);
}

/* ---- nodes ---- */

static void stay_up(void *ctx, status reason)
{
    (void)ctx, (void)reason;
}

static void node_main(struct env *env, void *arg)
{
    struct control_node *n = arg;
    status               st = node_start(env, &n->options, &n->node);

    ASSERT(st_ok(st));
}

static bool has_started(void *arg)
{
    return ((struct control_node *)arg)->node != NULL;
}

static void await(struct sim *sim, bool (*predicate)(void *arg), void *arg)
{
    enum sim_result result = sim_run_until(sim, predicate, arg, PATIENCE_US);

    ASSERT(result == SIM_DONE);
}

struct control_node *control_world_add(struct control_world *w, const char *store)
{
    struct control_node *n = &w->nodes[++w->count];

    ASSERT(w->count <= CONTROL_NODES_MAX);
    snprintf(n->name, sizeof n->name, "n%c", '0' + w->count);
    n->sim = w->sim;
    n->options =
        (struct node_options){.store = store,
                              .user = "postgres",
                              .sql = {n->name, 5432},
                              .rpc = {n->name, 7432},
                              .join = w->count > 1 ? "n1" : NULL,
                              .insecure = true,
                              .engine = {.cache_size = 1 << 20, .log_segment_size = 1 << 20},
                              .sql_memory = 64 << 20,
                              .max_clock_offset_us = 250 * 1000,
                              .connections_max = 10,
                              .bugs = w->bugs,
                              .workers = w->workers,
                              .backup = w->backup,
                              .on_store_stopped = stay_up,
                              .on_expelled = stay_up};
    n->machine = sim_add_node(w->sim, n->name, node_main, n);
    await(w->sim, has_started, n);
    return n;
}

void control_node_restart(struct control_node *n)
{
    n->node = NULL;
    sim_restart(n->machine);
    await(n->sim, has_started, n);
}

/* ---- requests ---- */

struct question {
    struct control_node *to;
    struct http_request  request;
    struct http_reply    reply;
    bool                 is_answered;
};

/* Cut `text` at the first `c`; returns what follows. */
static char *cut(char *text, char c)
{
    char *at = strchrnul(text, c);

    if (*at == c)
        *at++ = '\0';
    return at;
}

static void parse_request(char *text, size_t size, struct http_request *r)
{
    char *body = cut(text, '\n'), *query;

    buf_append(&r->body, body, size - (size_t)(body - text));
    r->path = cut(text, ' ');
    for (unsigned m = HTTP_GET; m <= HTTP_DELETE; m *= 2) {
        if (strcmp(http_method_name(m), text) == 0)
            r->method = m;
    }
    for (query = cut(r->path, '?'); *query != '\0' && r->argument_count < HTTP_ARGUMENTS_MAX;) {
        char *name = query;

        query = cut(query, '&');
        r->arguments[r->argument_count++] = (struct http_argument){name, cut(name, '=')};
    }
}

static void check_reply(const struct http_reply *reply)
{
    cJSON *json;

    ASSERT(reply->code >= 200 && reply->code < 600);
    ASSERT(reply->content_type != NULL || reply->body.size == 0);
    if (reply->body.size == 0 || strstr(reply->content_type, "json") == NULL)
        return;
    json = cJSON_ParseWithLength(reply->body.data, reply->body.size);
    ASSERT(json != NULL);
    cJSON_Delete(json);
}

static void ask_main(struct env *env, void *arg)
{
    struct question *q = arg;

    (void)env;
    control_plane_serve(node_control(q->to->node), &q->request, &q->reply);
    q->is_answered = true;
}

static bool is_answered(void *arg)
{
    return ((struct question *)arg)->is_answered;
}

const char *control_node_ask(struct control_node *n, slice request, const char *key)
{
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
    struct question             q = {.to = n,
                                     .request = {.idempotency_key = arena_strdup(a, key),
                                                 .host = "127.0.0.1",
                                                 .authorization = n->authorization,
                                                 .peer = "127.0.0.1"}};

    parse_request(arena_cstr(a, request), request.size, &q.request);
    if (!st_ok(env_spawn(sim_node_env(n->machine), "question", ask_main, &q, NULL)))
        UNREACHABLE();
    await(n->sim, is_answered, &q);
    check_reply(&q.reply);
    buf_reset(&n->answer);
    buf_printf(&n->answer, "%d %s", q.reply.code, buf_cstr(&q.reply.body));
    buf_deinit(&q.request.body);
    buf_deinit(&q.reply.body);
    return buf_cstr(&n->answer);
}

void control_node_insist(struct control_node *n, const char *request)
{
    for (int i = 0; control_node_ask(n, slice_cstr(request), NULL)[0] != '2'; i++) {
        ASSERT(i < 300);
        sim_run_us(n->sim, 100 * 1000);
    }
}

void control_node_move_lease(struct control_node *n, int range, int to)
{
    char request[80];

    snprintf(request, sizeof request, "POST /api/v1/ranges/%d/lease\n{\"to\":%d}", range, to);
    control_node_insist(n, request);
}
