/* The doctor's rules on client connections: full nodes and leaks. */
#include <inttypes.h>

#include "base/sort.h"
#include "control/doctor/rules.h"
#include "sql/session/server/process_id.h"
#include "sql/session/session.h"

enum {
    FULL_PERCENT = 90,
    UNUSED_US = 15 * 1000 * 1000,
    LEAKED_MIN = 20, /* unused connections */
    GROWTH_PERIODS = 4,
    PASSED_OVER_US = 2 * 1000 * 1000, /* longer than a pool takes to open a connection */
};

/* The sessions of one role and application on one node, oldest first. */
struct client {
    const struct session_info *sessions;
    size_t                     count, unused;
};

static uint64_t node_of(const struct facts *s, const struct session_info *x)
{
    return process_id_node(x->process_id) != 0 ? process_id_node(x->process_id) : s->self;
}

static int compare_clients(const struct session_info *x, const struct session_info *y)
{
    uint64_t x_node = process_id_node(x->process_id), y_node = process_id_node(y->process_id);
    int      order = (x_node > y_node) - (x_node < y_node);

    order = order != 0 ? order : strcmp(x->user, y->user);
    return order != 0 ? order : strcmp(x->application_name, y->application_name);
}

static int compare_sessions(const void *a, const void *b, void *ctx)
{
    const struct session_info *x = a, *y = b;
    int                        order = compare_clients(x, y);

    (void)ctx;
    return order != 0 ? order
                      : (x->backend_start_us > y->backend_start_us) -
                            (x->backend_start_us < y->backend_start_us);
}

static int64_t last_used_us(const struct session_info *x)
{
    return MAX(x->state_change_us, x->backend_start_us);
}

static bool is_unused(const struct session_info *x, int64_t now_us)
{
    return strcmp(x->state, "active") != 0 && now_us - last_used_us(x) >= UNUSED_US;
}

/* In the order of their nodes. */
static struct client *list_clients(const struct facts *s, size_t *count)
{
    size_t               total = s->activity.session_count;
    struct session_info *all = ARENA_ARRAY(s->a, struct session_info, total + 1);
    struct client       *clients = ARENA_ARRAY(s->a, struct client, total + 1);
    int64_t              now_us = sql_now_us(s->plane->env);

    for (size_t i = 0; i < total; i++)
        all[i] = s->activity.sessions[i];
    sort_stable(arena_heap(s->a), all, total, sizeof *all, compare_sessions, NULL);
    *count = 0;
    for (size_t i = 0; i < total; i++) {
        if (i == 0 || compare_clients(&all[i - 1], &all[i]) != 0)
            clients[(*count)++].sessions = &all[i];
        clients[*count - 1].count++;
        clients[*count - 1].unused += is_unused(&all[i], now_us);
    }
    return clients;
}

static const char *client_text(const struct facts *s, const struct client *c)
{
    const struct session_info *x = c->sessions;

    if (x->application_name[0] == '\0')
        return arena_printf(s->a, "role %s (no application name)", x->user);
    return arena_printf(s->a, "role %s (application %s)", x->user, x->application_name);
}

static const char *advise_limits(const struct facts *s, const struct client *c, const char *first)
{
    return arena_printf(
        s->a,
        "%s; see " COMMAND(
            "linera-admin session list --of %s") ", and end unused sessions; "
                                                 "CONNECTION LIMIT or idle_session_timeout on the "
                                                 "role limits only new ones",
        first, doctor_shell_word(s, c->sessions->user));
}

/* ---- full nodes ---- */

/* 0: not known. */
static uint64_t limit_of(const struct facts *s, uint64_t node_id)
{
    for (size_t i = 0; i < s->survey_count; i++)
        if (s->surveys[i].node_id == node_id && s->surveys[i].answer != NULL)
            return s->surveys[i].answer->connections_max;
    return 0;
}

size_t doctor_finds_full_nodes(const struct facts *s, struct finding *out)
{
    size_t               client_count, count = 0;
    const struct client *c = list_clients(s, &client_count), *end = c + client_count;

    while (c < end && count < WORKLOAD_SHOWN) {
        const struct client *largest = c;
        uint64_t             node_id = node_of(s, c->sessions), limit = limit_of(s, node_id);
        uint64_t             used = 0;

        for (; c < end && node_of(s, c->sessions) == node_id; c++) {
            used += c->count;
            largest = c->count > largest->count ? c : largest;
        }
        if (limit == 0 || used * 100 / FULL_PERCENT < limit)
            continue;
        out[count++] = (struct finding){
            .node = node_id,
            .what = arena_printf(s->a,
                                 "node %" PRIu64 " has %" PRIu64
                                 " connections, and its limit is %" PRIu64 "%s; %s has %zu of them",
                                 node_id, used, limit,
                                 used >= limit ? ", so it admits only superusers" : "",
                                 client_text(s, largest), largest->count),
            .advice =
                advise_limits(s, largest, "fix a leak, shrink the pool, or raise --connections")};
    }
    return count;
}

/* ---- leaks ---- */

/* A fixed pool opens its connections together. A leak opens them in every period of its life. */
static bool is_growing(const struct client *c, int64_t now_us)
{
    size_t  opened[GROWTH_PERIODS] = {0};
    int64_t since_us = c->sessions->backend_start_us;
    int64_t period_us = MAX(now_us - since_us, 0) / GROWTH_PERIODS + 1;

    for (size_t i = 0; i < c->count; i++)
        opened[MIN((c->sessions[i].backend_start_us - since_us) / period_us, GROWTH_PERIODS - 1)]++;
    for (size_t i = 0; i < GROWTH_PERIODS - 1; i++) /* it may have stopped lately */
        if (opened[i] < c->count / (3 * GROWTH_PERIODS))
            return false;
    return true;
}

/* A pool that grows on demand opens a connection only while all others are in use. */
static bool ignores_idle_connections(const struct client *c, int64_t now_us)
{
    int64_t opened_us = c->sessions[c->count - 1].backend_start_us;
    size_t  ignored = 0;

    for (const struct session_info *x = c->sessions; x < c->sessions + c->count; x++)
        ignored += is_unused(x, now_us) && last_used_us(x) + PASSED_OVER_US < opened_us;
    return ignored >= LEAKED_MIN && 2 * ignored >= c->count;
}

/* The client's oldest connections may be those of a healthy pool, so try without them too. */
static bool is_leak(const struct client *c, int64_t now_us)
{
    for (size_t count = c->count; count >= LEAKED_MIN; count -= count / 16) {
        struct client newest = {.sessions = c->sessions + c->count - count, .count = count};

        if (ignores_idle_connections(&newest, now_us) && is_growing(&newest, now_us))
            return true;
    }
    return false;
}

size_t doctor_finds_leaks(const struct facts *s, struct finding *out)
{
    size_t               client_count, count = 0;
    const struct client *clients = list_clients(s, &client_count);
    int64_t              now_us = sql_now_us(s->plane->env);

    for (const struct client *c = clients; c < clients + client_count && count < WORKLOAD_SHOWN;
         c++) {
        if (!is_leak(c, now_us))
            continue;
        out[count++] = (struct finding){
            .node = node_of(s, c->sessions),
            .what = arena_printf(s->a,
                                 "%s seems to leak connections: it has %zu to node %" PRIu64
                                 ", and has not used %zu of them for at least %d s",
                                 client_text(s, c), c->count, node_of(s, c->sessions), c->unused,
                                 UNUSED_US / 1000000),
            .advice = advise_limits(s, c, "make the application close or reuse its connections")};
    }
    return count;
}
