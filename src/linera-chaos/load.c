#include "load.h"

#include <stdlib.h>

#include "chaos.h"
#include "client.h"
#include "client/connect.h"
#include "clock.h"

enum { RECONNECT_US = 50000, LAST_TRIES = 20, LAST_PAUSE_US = 250000 };

/* ---- recording the history ---- */

static void write_line(void *ctx, slice line)
{
    (void)fwrite(line.data, 1, line.size, ctx);
}

static uint64_t now_ns(void *ctx)
{
    (void)ctx;
    return clock_now_ns();
}

void recorder_init(struct recorder *r, FILE *out)
{
    recorder_open(r, &(struct recorder_sink){.write = write_line, .now_ns = now_ns, .ctx = out});
}

/* ---- servers ---- */

static const char *option_value(const PQconninfoOption *options, const char *keyword)
{
    for (const PQconninfoOption *o = options; o != NULL && o->keyword != NULL; o++) {
        if (strcmp(o->keyword, keyword) == 0)
            return o->val != NULL && o->val[0] != '\0' ? o->val : NULL;
    }
    return NULL;
}

/* Item `i` of a comma-separated list. As in libpq, a single item applies to all positions. */
static char *list_item(struct arena *arena, const char *list, int i)
{
    if (list == NULL || strchr(list, ',') == NULL)
        return arena_strdup(arena, list);
    for (; i > 0; i--) {
        list += strcspn(list, ",");
        list += *list == ',';
    }
    return arena_cstr(arena, slice_make(list, strcspn(list, ",")));
}

static status add_target(struct load *l, char *url, char *host, char *port)
{
    if (l->target_count == LOAD_TARGETS_MAX)
        return status_new(ST_INVALID_PARAMETER_VALUE, "there are more than %d servers",
                          LOAD_TARGETS_MAX);
    l->targets[l->target_count++] =
        (struct target){.url = url,
                        .host = host,
                        .port = port,
                        .has_libpq_host = l->options.connection.port == NULL};
    return STATUS_OK;
}

/* A URL may list several hosts. Each becomes a target, because libpq would always use the first
 * that responds. */
static status add_url(struct load *l, const char *given)
{
    char *url =
        arena_strdup(l->arena, connection_flags_merge(l->arena, &l->options.connection, given));
    char             *error = NULL;
    PQconninfoOption *options = PQconninfoParse(url, &error);
    const char       *hosts = option_value(options, "host"), *ports = option_value(options, "port");
    status            st = STATUS_OK;
    int               count = 1;

    if (options == NULL) {
        st = status_new(ST_INVALID_PARAMETER_VALUE, "\"%s\" is not a valid URL: %.*s", url,
                        (int)strcspn(error, "\n"), error);
        PQfreemem(error);
        return st;
    }
    for (const char *p = hosts; p != NULL && (p = strchr(p, ',')) != NULL; p++)
        count++;
    for (int i = 0; i < count && st_ok(st); i++)
        st = count == 1
                 ? add_target(l, url, NULL, NULL)
                 : add_target(l, url, list_item(l->arena, hosts, i), list_item(l->arena, ports, i));
    PQconninfoFree(options);
    return st;
}

/* "URL,URL": a comma ends a URL only if another URL follows, because hosts are separated by commas
 * too. */
static status add_urls(struct load *l, const char *urls)
{
    const char *end;

    do {
        end = strstr(urls, ",postgres");
        TRY_RETURN(
            add_url(l, arena_cstr(l->arena, end != NULL ? slice_make(urls, (size_t)(end - urls))
                                                        : slice_cstr(urls))));
        urls = end + 1;
    } while (end != NULL);
    return STATUS_OK;
}

static status find_targets(struct load *l)
{
    const struct connection_flags *f = &l->options.connection;
    const char *urls = connection_flags_name_server(f) ? f->url : getenv("LINERA_URL");

    return add_urls(l, urls != NULL ? urls : "");
}

/* ---- tables ---- */

static status make_tables(struct load *l)
{
    SCOPED(buf) struct buf sql = {0};
    struct pq_client      *c = &l->clients[l->options.clients];

    if (!pq_client_connect(c))
        return status_hint(status_new(ST_CONNECTION_REFUSED, "%s", c->client.error),
                           "is a node running there? Use --url to specify the server");
    for (size_t i = 0; work_table(&l->work, i, &sql); i++) {
        if (!client_run(&c->client, "%s", buf_cstr(&sql)))
            return status_new(ST_SYSTEM_ERROR, "could not create the tables of %s: %s",
                              l->work.workload->name, c->client.error);
    }
    return STATUS_OK;
}

status load_open(struct load *l, const struct workload *w, const struct load_options *o,
                 struct recorder *r)
{
    const struct work_options work = {.isolation = o->isolation,
                                      .clients = o->clients,
                                      .keys = o->keys,
                                      .key_size = o->key_size,
                                      .seed = o->seed};

    *l = (struct load){.options = *o, .arena = arena_new(NULL, NULL)};
    work_init(&l->work, l->arena, w, &work, r);
    TRY_RETURN(find_targets(l));
    l->clients = ARENA_ARRAY(l->arena, struct pq_client, o->clients + 1);
    for (uint64_t i = 0; i <= o->clients; i++)
        pq_client_init(&l->clients[i], l, i);
    TRY_RETURN(make_tables(l));
    work_describe(&l->work);
    return STATUS_OK;
}

/* ---- the clients ---- */

/* With a rate limit, wait until the next operation in the global sequence is due. */
static bool await_due_time(struct load *l)
{
    uint64_t n = atomic_fetch_add(&l->begun, 1), now, due;

    if (n >= l->options.operations)
        return false;
    if (l->options.rate == 0)
        return true;
    due = l->started_ns + n * 1000000000 / l->options.rate;
    while ((now = clock_now_ns()) < due && !atomic_load(&l->stopped))
        clock_sleep_us(MIN((due - now) / 1000 + 1, 100000));
    return now >= due;
}

static void complete(struct pq_client *c)
{
    if (!client_complete(&c->client))
        pq_client_disconnect(c);
}

static void operate(struct pq_client *c)
{
    const struct load_options *o = &c->load->options;
    uint64_t                   begun_ns = clock_now_ns();

    c->load->work.workload->operate(&c->client);
    if (o->observe != NULL && c->client.f != NULL)
        o->observe(o->observe_ctx, &c->client, clock_now_ns() - begun_ns);
    complete(c);
}

static void *client_main(void *arg)
{
    struct pq_client *c = arg;
    struct load      *l = c->load;

    while (!atomic_load(&l->stopped)) {
        pq_client_rebalance(c);
        if (c->conn == NULL && !pq_client_connect(c)) {
            clock_sleep_us(RECONNECT_US);
            continue;
        }
        if (!await_due_time(l))
            break;
        operate(c);
    }
    pq_client_disconnect(c);
    return NULL;
}

void load_start(struct load *l)
{
    l->started_ns = clock_now_ns();
    for (uint64_t i = 0; i < l->options.clients; i++) {
        if (pthread_create(&l->clients[i].thread, NULL, client_main, &l->clients[i]) == 0)
            l->started++;
        else
            break; /* continue with fewer clients */
    }
}

bool load_is_done(const struct load *l)
{
    return atomic_load(&l->begun) >= l->options.operations || atomic_load(&l->aborted);
}

void load_stop(struct load *l)
{
    atomic_store(&l->stopped, true);
    for (; l->started > 0; l->started--)
        pthread_join(l->clients[l->started - 1].thread, NULL);
}

void load_abort(struct load *l)
{
    atomic_store(&l->aborted, true);
    atomic_store(&l->stopped, true);
}

/* Each read is retried until it succeeds. Without it, writes that were lost at the end would go
 * undetected. */
static bool read_one(struct pq_client *c, uint64_t i, bool *more)
{
    for (int tries = 0; tries < LAST_TRIES && !atomic_load(&c->load->aborted); tries++) {
        enum history_outcome outcome;

        if (tries > 0)
            clock_sleep_us(LAST_PAUSE_US);
        if (c->conn == NULL && !pq_client_connect(c))
            continue;
        *more = c->load->work.workload->read_last(&c->client, i);
        outcome = c->client.outcome;
        complete(c);
        if (!*more || outcome == HISTORY_OK)
            return true;
    }
    return false;
}

status load_complete(struct load *l)
{
    struct pq_client *c = &l->clients[l->options.clients];
    bool              more = l->work.workload->read_last != NULL;

    pq_client_disconnect(c); /* the connection may be affected by the faults */
    for (uint64_t i = 0; more && !atomic_load(&l->aborted); i++) {
        if (!read_one(c, i, &more))
            return status_new(ST_CONNECTION_FAILURE, "could not complete the final reads: %s",
                              c->client.error);
    }
    return STATUS_OK;
}

void load_close(struct load *l)
{
    for (uint64_t i = 0; l->clients != NULL && i <= l->options.clients; i++)
        pq_client_deinit(&l->clients[i]);
    work_deinit(&l->work);
    arena_free(l->arena);
}
