/* The console: its files, its sessions, and the data of its charts. */
#include <inttypes.h>

#include "console/files.h"
#include "control/monitor/throughput_copier.h"
#include "control/guard.h"
#include "control/remote.h"
#include "control/state.h"
#include "kv/util/fan_out.h"
#include "login/console_token.h"

/* ---- files ---- */

static status answer_file(struct call *c, const char *name)
{
    const struct console_file *f = console_find_file(name);

    if (f == NULL)
        return status_new(ST_UNDEFINED_OBJECT, "the console has no such file");
    c->reply->code = 200;
    c->reply->content_type = console_content_type(f);
    buf_append(&c->reply->body, f->data, f->size);
    return STATUS_OK;
}

status serve_console(struct call *c)
{
    return answer_file(c, "index.html");
}

status serve_console_file(struct call *c)
{
    return answer_file(c, call_text(c, "file"));
}

status serve_openapi(struct call *c)
{
    return answer_file(c, "openapi.yaml");
}

/* ---- sessions ---- */

static cJSON *add_console_token(struct call *c, const char *member,
                                const struct new_console_token *p)
{
    cJSON *o = cJSON_AddObjectToObject(c->answer, member);

    http_add_text(o, "role", p->role);
    http_add_time(o, "expires", p->expires_us);
    return o;
}

/* The secret is in the fragment, which a browser sends to no server and no proxy. */
status serve_console_link(struct call *c)
{
    const struct http_request *r = c->request;
    struct caller_request      asked = guard_credentials(c);
    const char                *role = call_text(c, "role");
    struct new_console_token   link;

    if (r->host == NULL)
        return status_new(ST_INVALID_PARAMETER_VALUE, "a link needs the header Host");
    TRY_RETURN(
        console_make_link(c->plane->login, c->arena, &asked, role != NULL ? role : c->role, &link));
    http_add_text(add_console_token(c, "link", &link), "url",
                  arena_printf(c->arena, "%s://%s/#link=%s", r->tls != NULL ? "https" : "http",
                               r->host, link.secret));
    return STATUS_OK;
}

/* A session opened from a session would never expire, and one opened from a token or certificate
 * would outlive its revocation. */
status serve_console_login(struct call *c)
{
    struct new_console_token session;

    if (c->caller->proof != PROOF_PASSWORD && c->caller->proof != PROOF_LINK)
        return status_new(ST_INSUFFICIENT_PRIVILEGE, "only a password or a link opens a session");
    session = console_open_session(c->plane->login, c->arena, c->caller);
    http_add_text(add_console_token(c, "session", &session), "token", session.secret);
    return STATUS_OK;
}

status serve_console_caller(struct call *c)
{
    static const char *const rights[] = {
        [RIGHTS_ROLE] = "role", [RIGHTS_MONITOR] = "monitor", [RIGHTS_ADMIN] = "admin"};

    http_add_text(c->answer, "role", c->role);
    http_add_text(c->answer, "rights", rights[c->caller->rights]);
    http_add_text(c->answer, "proof", caller_proof_name(c->caller->proof));
    cJSON_AddBoolToObject(c->answer, "remembered", c->caller->is_cached);
    cJSON_AddBoolToObject(c->answer, "chaos", c->is_admin && c->plane->faults != NULL);
    return STATUS_OK;
}

status serve_console_logout(struct call *c)
{
    struct caller_request asked = guard_credentials(c);

    (void)console_token_end(c->plane->login, &asked);
    c->reply->code = c->operation->code;
    return STATUS_OK;
}

/* ---- throughput and resources ---- */

struct question {
    struct control_plane      *plane;
    const struct remote_slots *slots;
    const struct cluster_node *node, *neighbours[THROUGHPUT_COPIES];
    size_t                     neighbour_count;
    struct throughput_sample  *samples;
    struct remote_limits      *limits; /* NULL: only the throughput is wanted */
    bool                       is_answered;
};

static bool ask_node(const struct question *q, const struct cluster_node *asked)
{
    struct remote_slots slots = *q->slots;
    status              st;
    bool                is_answered;

    if (!asked->live)
        return false;
    slots.owner_id = q->node->id;
    slots.limits = asked == q->node ? q->limits : NULL;
    st = remote_throughput(q->plane, asked->id, &slots, q->samples);
    is_answered = st_ok(st);
    st_clear(st);
    return is_answered;
}

/* Both neighbours of a silent node are queried, because one of them may have restarted since. */
static void ask(struct env *env, void *arg)
{
    struct question *q = arg;

    (void)env;
    q->is_answered = ask_node(q, q->node);
    for (size_t i = 0; !q->is_answered && i < q->neighbour_count; i++)
        (void)ask_node(q, q->neighbours[i]);
}

/* Printed as raw text: a day of one node would be 5,760 cJSON items. */
static void add_column(cJSON *o, const char *name, const struct question *q, size_t offset)
{
    SCOPED(buf) struct buf text = {.heap = env_heap(q->plane->env)};

    for (size_t i = 0; i < q->slots->count; i++) {
        uint32_t value;

        memcpy(&value, (const char *)&q->samples[i] + offset, sizeof value);
        buf_put_u8(&text, i == 0 ? '[' : ',');
        if (q->limits != NULL ? q->samples[i].memory_kib != 0 : q->samples[i].slot != 0)
            buf_printf(&text, "%" PRIu32, value);
        else
            buf_append_cstr(&text, "null");
    }
    buf_put_u8(&text, ']');
    cJSON_AddRawToObject(o, name, buf_cstr(&text));
}

static void add_limit(cJSON *o, const char *name, uint64_t limit)
{
    http_add_number(o, name, limit != 0 ? limit : HTTP_UNKNOWN);
}

static cJSON *describe_samples(const struct question *q)
{
    cJSON *o = cJSON_CreateObject();

    http_add_number(o, "node", q->node->id);
    cJSON_AddBoolToObject(o, "answered", q->is_answered);
    if (q->limits != NULL) {
        add_limit(o, "cores", q->limits->cores);
        add_limit(o, "memory_limit_bytes", q->limits->memory_bytes);
        add_limit(o, "connection_limit", q->limits->connections);
        add_column(o, "cpu_us", q, offsetof(struct throughput_sample, cpu_us));
        add_column(o, "memory_kib", q, offsetof(struct throughput_sample, memory_kib));
        add_column(o, "connections", q, offsetof(struct throughput_sample, connections));
        add_limit(o, "disk_bytes", q->node->load.disk_size);
        add_column(o, "disk_mib", q, offsetof(struct throughput_sample, disk_mib));
        add_column(o, "sync_us", q, offsetof(struct throughput_sample, sync_us));
        add_column(o, "round_trip_us", q, offsetof(struct throughput_sample, round_trip_us));
        return o;
    }
    add_column(o, "statements", q, offsetof(struct throughput_sample, statements));
    add_column(o, "errors", q, offsetof(struct throughput_sample, errors));
    add_column(o, "p50_us", q, offsetof(struct throughput_sample, p50_us));
    add_column(o, "p99_us", q, offsetof(struct throughput_sample, p99_us));
    return o;
}

/* The last slot is one that all nodes have closed, although their clocks differ. */
static struct remote_slots choose_slots(const struct call *c)
{
    enum { LATE_US = 700 * 1000 };
    static const struct remote_slots windows[] = {
        {THROUGHPUT_FINE_US, .count = THROUGHPUT_FINE_SLOTS},
        {THROUGHPUT_COARSE_US, .count = 60},
        {THROUGHPUT_COARSE_US, .count = THROUGHPUT_COARSE_SLOTS}};
    struct remote_slots slots = windows[call_choice(c, "window")];

    slots.first = (env_wall_us(c->plane->env) - LATE_US) / slots.step_us - slots.count;
    return slots;
}

/* Which members to query: at most `limit`, with ids above `after`. */
struct node_page {
    uint64_t after;
    size_t   limit;
    bool     wants_resources;
};

/* Returns the cursor of the next page, or NULL. */
static const char *add_samples(struct call *c, struct node_page page)
{
    struct remote_slots  slots = choose_slots(c);
    size_t               node_count, count = 0;
    struct cluster_node *nodes = state_list_nodes(c->plane, c->arena, &node_count);
    struct question     *all = ARENA_ARRAY(c->arena, struct question, node_count + 1);
    bool                 has_more = false;
    cJSON               *list;

    for (size_t i = 0; i < node_count; i++) {
        struct question *q = &all[count];

        if (nodes[i].state >= NODE_LOST || nodes[i].id <= page.after)
            continue;
        has_more = count == page.limit;
        if (has_more)
            break;
        *q = (struct question){c->plane, &slots, &nodes[i],
                               .samples =
                                   ARENA_ARRAY(c->arena, struct throughput_sample, slots.count)};
        q->limits = page.wants_resources ? ARENA_NEW(c->arena, struct remote_limits) : NULL;
        q->neighbour_count = copier_find_neighbours(nodes, node_count, i, q->neighbours);
        count++;
    }
    if (count > 0)
        fan_out(c->plane->env, "throughput", ask, all, count, sizeof *all);
    http_add_time(c->answer, "start", slots.first * slots.step_us);
    http_add_number(c->answer, "step_us", slots.step_us);
    list = cJSON_AddArrayToObject(c->answer, "nodes");
    for (size_t i = 0; i < count; i++) {
        cJSON_AddItemToArray(list, describe_samples(&all[i]));
        env_yield(c->plane->env);
    }
    return has_more ? arena_printf(c->arena, "%" PRIu64, all[count - 1].node->id) : NULL;
}

status serve_throughput(struct call *c)
{
    (void)add_samples(c, (struct node_page){.limit = SIZE_MAX});
    return STATUS_OK;
}

status serve_resources(struct call *c)
{
    struct node_page page = {call_number(c, "cursor", 0), call_limit(c), .wants_resources = true};

    http_add_cursor(c->answer, add_samples(c, page));
    return STATUS_OK;
}
