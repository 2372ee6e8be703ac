#include "pgwire/server.h"

#include "base/assert.h"
#include "base/budget.h"
#include "env/env.h"
#include "env/fiber_stop.h"
#include "env/store_thread.h"
#include "env/net.h"
#include "env/request.h"
#include "pgwire/connection.h"

enum {
    FINAL_ERROR_US = 1000 * 1000, /* for clients to read their final error */
    REFUSAL_US =
        5 * 1000 * 1000, /* for a client over the limit to send its request and be refused */
    PREAUTH_MAX = 1024,  /* connections that have not logged in */
    RESERVED_MAX = 3,    /* sessions of superusers, beyond the limit */
    CROWDED_PAUSE_US = 1000,
    DRAIN_US = 100 * 1000,  /* for what a client has sent after a malformed message */
    HANDOFF_US = 20 * 1000, /* for a worker to take a connection; then the next is signalled too */
};

struct pgwire_server {
    struct env           *env;
    struct sql_server    *sql;
    struct pgwire_options options;
    struct listener      *listener;
    struct fiber         *acceptor;
    struct list           connections;
    size_t                connection_count;
    _Atomic size_t        session_count; /* the primary's counts for all workers */
    struct preauth_list   preauth;
    struct env_cond       changed; /* a connection ended */
    bool                  stopping;

    /* On the store thread, if there are workers. */
    struct list  workers; /* the one that took a connection last is at the end */
    struct conn *waiting; /* for a worker to take it */

    /* On a worker. */
    struct pgwire_server    *primary;
    struct worker_subscriber subscriber;
    _Atomic size_t           load;     /* connections that it has taken and not closed */
    bool                     is_asked; /* store thread only: the worker has an unanswered signal */
    bool                     has_accept_signal;
    uint64_t                 grace_end_us; /* once it is stopping */
    struct env_cond          signalled;
};

static struct pgwire_server *of_node(struct pgwire_server *s)
{
    return s->primary != NULL ? s->primary : s;
}

static struct connection *connection_new(struct pgwire_server *s, struct conn *conn)
{
    struct connection *c = heap_must_alloc(env_heap(s->env), 1, sizeof *c);

    c->env = s->env;
    c->conn = conn;
    c->sql = s->sql;
    c->server = s;
    c->router = s->options.router;
    c->login = s->options.login;
    c->tls = s->options.tls;
    c->scratch = arena_new(env_heap(s->env), NULL);
    wire_init(&c->wire, conn, env_heap(s->env));
    c->wire.env = s->env;
    wire_sink_init(&c->sink, &c->wire, c->scratch);
    list_push_back(&s->connections, &c->link);
    preauth_add(&s->preauth, &c->preauth_entry, conn_peer(conn));
    s->connection_count++;
    return c;
}

static void connection_free(struct pgwire_server *s, struct connection *c)
{
    if (c->forwarding != NULL)
        c->router->close(c);
    wire_charge_to(&c->wire, NULL);
    session_close(c->session);
    wire_sink_deinit(&c->sink);
    wire_deinit(&c->wire);
    arena_free(c->scratch);
    conn_close(c->conn);
    list_remove(&c->link);
    preauth_remove(&s->preauth, &c->preauth_entry);
    of_node(s)->session_count -= c->is_admitted;
    s->load -= s->primary != NULL;
    heap_free(c);
    s->connection_count--;
    env_broadcast(s->env, &s->changed);
}

static status too_many(void)
{
    return budget_error(BUDGET_NODE_CONNECTIONS, NULL, "sorry, too many clients already");
}

static size_t superuser_limit(const struct connection *c)
{
    return MIN(c->server->options.connections_max, SIZE_MAX - RESERVED_MAX) + RESERVED_MAX;
}

static bool is_below(const struct connection *c, size_t limit)
{
    return of_node(c->server)->session_count < limit && !conn_is_over_limit(c->conn) &&
           c->preauth_entry.source != NULL;
}

static bool has_capacity(const struct connection *c)
{
    return is_below(c, c->server->options.connections_max);
}

status connection_check_limit(const struct connection *c)
{
    return is_below(c, superuser_limit(c)) ? STATUS_OK : too_many();
}

static bool admit_below(struct connection *c, size_t limit)
{
    struct pgwire_server *node = of_node(c->server);

    if (!is_below(c, limit))
        return false;
    if (node->session_count++ >= limit) { /* another worker was faster */
        node->session_count--;
        return false;
    }
    preauth_remove(&c->server->preauth, &c->preauth_entry);
    c->is_admitted = true;
    return true;
}

bool connection_admit(struct connection *c)
{
    return admit_below(c, c->server->options.connections_max);
}

status connection_admit_superuser(struct connection *c)
{
    return admit_below(c, superuser_limit(c)) ? STATUS_OK : too_many();
}

/* Close a connection that has not logged in. False: there is no such connection. */
static bool evict(struct pgwire_server *s)
{
    struct preauth_entry *g = preauth_evict(&s->preauth);
    struct fiber         *fiber =
        g != NULL ? CONTAINER_OF(g, struct connection, preauth_entry)->fiber : NULL;

    if (fiber != NULL)
        fiber_cancel(fiber);
    return g != NULL;
}

static void connection_main(struct env *env, void *arg)
{
    struct connection    *c = arg;
    struct pgwire_server *s = c->server;
    uint64_t              timeout_us = has_capacity(c) ? s->options.startup_timeout_us
                                                       : MIN(s->options.startup_timeout_us, REFUSAL_US);
    bool                  has_input;
    status                st;

    c->fiber = fiber_self(env);
    fiber_set_priority(c->fiber, ENV_PRIORITY_SQL);
    if (c->stopping == STOP_NOW || c->preauth_entry.source == NULL)
        fiber_cancel(c->fiber);
    st = connection_start(c, env_deadline(env, timeout_us));
    if (!c->is_admitted && status_code(st) == ST_CANCELLED && c->stopping == STOP_NOT) {
        st_clear(st); /* by evict() or refuse_silent() */
        st = too_many();
    }
    if (st_ok(st))
        st = connection_serve(c);
    has_input = c->is_admitted && status_code(st) == ST_PROTOCOL_VIOLATION;
    if (!st_ok(st) && status_code(st) != ST_NO_DATA)
        connection_fatal(c, st);
    else
        st_clear(st);
    if (has_input)
        conn_drain(c->conn, env_deadline(env, DRAIN_US));
    connection_free(s, c);
}

/* Connections that will be refused hold the last file descriptors. Refuse them before they send
 * their request, or the clients queued after them would get no response. */
static void refuse_silent(struct pgwire_server *s)
{
    LIST_FOR_EACH (it, &s->connections) {
        struct connection *c = CONTAINER_OF(it, struct connection, link);

        if (c->fiber != NULL && conn_is_over_limit(c->conn))
            fiber_cancel(c->fiber);
    }
}

static void serve_here(struct pgwire_server *s, struct conn *conn)
{
    struct connection *c;
    status             st;

    /* A burst of clients waits in the kernel's backlog while earlier ones log in. */
    if (s->preauth.count >= PREAUTH_MAX / 2)
        st_clear(env_sleep_us(s->env, CROWDED_PAUSE_US));
    if (s->preauth.count >= PREAUTH_MAX)
        evict(s);
    c = connection_new(s, conn);
    st = env_spawn(s->env, "session", connection_main, c, NULL);
    if (!st_ok(st)) {
        connection_fatal(c, st);
        connection_free(s, c);
    }
}

/* ---- handing connections to workers ----
 *
 * The store thread only signals that a connection is waiting, and a worker fetches it. So no
 * connection waits on a busy worker. */

static struct pgwire_server *worker_of(void *subscriber)
{
    return CONTAINER_OF(subscriber, struct pgwire_server, subscriber);
}

static void on_accept_signal(void *worker, UNUSED slice data)
{
    struct pgwire_server *w = worker;

    w->has_accept_signal = true;
    env_signal(w->env, &w->signalled);
}

/* Signal the worker with the fewest connections among those that have answered their last
 * signal. */
static void signal_worker(struct pgwire_server *s)
{
    struct pgwire_server *best = NULL;

    LIST_FOR_EACH (it, &s->workers) {
        struct pgwire_server *w = CONTAINER_OF(it, struct pgwire_server, subscriber.link);

        if (!w->is_asked && (best == NULL || w->load < best->load))
            best = w;
    }
    if (best == NULL)
        return;
    best->is_asked = true;
    env_notify(best->env, on_accept_signal, best, SLICE_EMPTY);
}

static void hand_over(struct pgwire_server *s, struct conn *conn)
{
    s->waiting = conn;
    while (s->waiting != NULL && !s->stopping) {
        signal_worker(s);
        st_clear(env_wait(s->env, &s->signalled, env_deadline(s->env, HANDOFF_US)));
    }
    conn_close(s->waiting);
    s->waiting = NULL;
}

/* False: another worker has taken it. */
static bool give_waiting(struct pgwire_server *w, struct conn_handoff *out)
{
    struct pgwire_server *s = w->primary;

    w->is_asked = false;
    if (s->waiting == NULL)
        return false;
    *out = conn_release(s->waiting);
    s->waiting = NULL;
    w->load++;
    list_remove(&w->subscriber.link);
    list_push_back(&s->workers, &w->subscriber.link);
    env_signal(s->env, &s->signalled);
    return true;
}

STORE_THREAD_CALL_SYNC(bool, give_waiting, (struct pgwire_server *, w),
                       (struct conn_handoff *, out));

static void take_connection(struct pgwire_server *w)
{
    struct conn_handoff parcel;
    struct conn        *conn;
    status              st;

    w->has_accept_signal = false;
    if (!give_waiting_on_store_thread(w, &parcel))
        return;
    st = conn_adopt(w->env, parcel, &conn);
    if (st_ok(st))
        serve_here(w, conn);
    else
        w->load--; /* the client has gone */
    st_clear(st);
}

/* ---- lifecycle ---- */

static void acceptor_main(struct env *env, void *arg)
{
    struct pgwire_server *s = arg;

    for (;;) {
        struct conn *conn;
        status       st = env_accept(s->listener, &conn);

        if (status_code(st) == ST_CANCELLED || s->stopping) {
            st_clear(st);
            return;
        }
        if (!st_ok(st)) { /* most likely out of file descriptors: let some connections end first */
            st_clear(st);
            st_clear(env_sleep_us(env, 100 * 1000));
            refuse_silent(s);
            env_yield(env);
            continue;
        }
        if (s->options.has_workers)
            hand_over(s, conn);
        else
            serve_here(s, conn);
    }
}

static struct pgwire_server *server_new(struct env *env, struct sql_server *sql,
                                        const struct pgwire_options *options)
{
    struct pgwire_server *s = heap_must_alloc(env_heap(env), 1, sizeof *s);

    s->env = env;
    s->sql = sql;
    s->options = *options;
    list_init(&s->connections);
    list_init(&s->workers);
    preauth_init(&s->preauth, env_heap(env));
    env_cond_init(&s->changed);
    env_cond_init(&s->signalled);
    return s;
}

static void server_free(struct pgwire_server *s)
{
    preauth_deinit(&s->preauth);
    env_cond_deinit(&s->changed);
    env_cond_deinit(&s->signalled);
    heap_free(s);
}

status pgwire_server_start(struct env *env, struct sql_server *sql,
                           const struct pgwire_options *options, struct pgwire_server **out)
{
    struct pgwire_server *s = server_new(env, sql, options);
    status                st;

    TRY(st, env_listen(env, options->host, options->port, &s->listener), fail);
    TRY(st, env_spawn(env, "sql acceptor", acceptor_main, s, &s->acceptor), fail);
    *out = s;
    return STATUS_OK;

fail:
    listener_close(s->listener);
    server_free(s);
    return st;
}

uint16_t pgwire_server_port(const struct pgwire_server *s)
{
    return listener_port(s->listener);
}

size_t pgwire_server_connections(const struct pgwire_server *s)
{
    size_t count = s->connection_count;

    for (struct list *it = s->workers.next; it != &s->workers; it = it->next)
        count += CONTAINER_OF(it, struct pgwire_server, subscriber.link)->load;
    return count;
}

static void on_shed(void *subscriber, slice data)
{
    size_t count;

    memcpy(&count, data.data, sizeof count);
    (void)pgwire_server_shed(worker_of(subscriber), count);
    refuse_silent(worker_of(subscriber));
}

size_t pgwire_server_shed(struct pgwire_server *s, size_t count)
{
    size_t ended = 0;

    subscribers_hint(&s->workers, on_shed, slice_make(&count, sizeof count));
    while (ended < count && evict(s))
        ended++;
    LIST_FOR_EACH (it, &s->connections) {
        struct connection *c = CONTAINER_OF(it, struct connection, link);

        if (ended == count)
            break;
        if (c->fiber == NULL || !c->idle || c->stopping != STOP_NOT)
            continue;
        c->stopping = STOP_WHEN_IDLE;
        fiber_cancel(c->fiber);
        ended++;
    }
    return ended;
}

/* Mark every connection as stopping. Interrupt those that are idle or have not logged in, or with
 * STOP_NOW all of them. */
static void stop_all(struct pgwire_server *s, enum stopping how)
{
    LIST_FOR_EACH (it, &s->connections) {
        struct connection *c = CONTAINER_OF(it, struct connection, link);

        c->stopping = how;
        if (c->fiber == NULL) /* it has not run yet */
            continue;
        if (c->idle || !c->is_admitted || how == STOP_NOW)
            fiber_cancel(c->fiber);
    }
}

/* The remaining connections are blocked on a client that does not read, which cancellation cannot
 * interrupt. */
static void cut_all(struct pgwire_server *s)
{
    LIST_FOR_EACH (it, &s->connections)
        conn_shutdown(CONTAINER_OF(it, struct connection, link)->conn);
}

/* True when all connections have ended by the deadline. */
static bool await_end(struct pgwire_server *s, uint64_t deadline_us)
{
    while (s->connection_count > 0) {
        status st = env_wait(s->env, &s->changed, deadline_us);
        bool   late = !st_ok(st);

        st_clear(st);
        if (late)
            return false;
    }
    return true;
}

static void end_connections(struct pgwire_server *s, uint64_t deadline_us)
{
    stop_all(s, STOP_WHEN_IDLE);
    if (await_end(s, deadline_us))
        return;
    stop_all(s, STOP_NOW);
    if (await_end(s, env_deadline(s->env, FINAL_ERROR_US)))
        return;
    cut_all(s);
    (void)await_end(s, 0);
}

static void on_stop(void *subscriber, slice data)
{
    struct pgwire_server *w = worker_of(subscriber);

    memcpy(&w->grace_end_us, data.data, sizeof w->grace_end_us);
    w->stopping = true;
    env_signal(w->env, &w->signalled);
}

static void note_worker_ended(struct pgwire_server *w)
{
    list_remove(&w->subscriber.link);
    env_signal(w->primary->env, &w->primary->signalled);
}

STORE_THREAD_CALL_VOID(note_worker_ended, (struct pgwire_server *, w));

static void worker_main(struct env *env, void *arg)
{
    struct pgwire_server *w = arg;

    while (!w->stopping) {
        if (w->has_accept_signal)
            take_connection(w);
        else
            env_wait_uncancelled(env, &w->signalled);
    }
    end_connections(w, w->grace_end_us);
    note_worker_ended_on_store_thread(w);
    server_free(w);
}

status pgwire_server_add_worker(struct env *env, struct pgwire_server *primary,
                                struct sql_server *sql, struct tls *tls, struct router *router)
{
    struct pgwire_server *w = server_new(env, sql, &primary->options);
    status                st = env_spawn_service(env, "sql acceptor", worker_main, w, NULL);

    if (!st_ok(st)) {
        server_free(w);
        return st;
    }
    w->primary = primary;
    w->options.tls = tls;
    w->options.router = router;
    subscriber_add(&w->subscriber, &primary->workers);
    return STATUS_OK;
}

void pgwire_server_stop(struct pgwire_server *s, uint64_t grace_us)
{
    uint64_t deadline_us = env_deadline(s->env, grace_us);

    s->stopping = true;
    fiber_stop(s->acceptor);
    listener_close(s->listener);
    subscribers_notify(&s->workers, on_stop, slice_make(&deadline_us, sizeof deadline_us));
    end_connections(s, deadline_us);
    while (!list_empty(&s->workers))
        env_wait_uncancelled(s->env, &s->signalled);
    server_free(s);
}
