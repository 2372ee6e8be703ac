/* The clients: fibers on one machine, each with a connection to some node. */
#include "simulation/families.h"
#include "simulation/pg_client.h"

enum {
    TIMEOUT_US = 5 * SECOND_US, /* for each response */
    THINK_US = 20 * MS,
    WATCH_US = 150 * MS, /* between the reads of a watcher */
    RECONNECT_US = 50 * MS,
    KEYS = 6,
    KEY_SIZE = 40,
};

struct fiber_client {
    struct client      client;
    struct simulation *s;
    struct env        *env;
    struct pg_client  *pg;       /* NULL: not connected */
    const char        *expected; /* client_expect(); may be NULL */
    const char        *role;     /* NULL: the superuser */
};

/* ---- the driver ---- */

static struct fiber_client *fiber_client(struct client *c)
{
    return CONTAINER_OF(c, struct fiber_client, client);
}

static void disconnect(struct fiber_client *c)
{
    pg_close(c->pg);
    c->pg = NULL;
}

/* Half of the connections use the simple query protocol. */
static status send_statement(struct fiber_client *c, const char *sql)
{
    if (c->client.process % 2 == 0 || strchr(sql, ';') != NULL || strncmp(sql, "copy ", 5) == 0)
        return pg_query(c->pg, sql);
    if (c->s->changes_schemas && strncmp(sql, "select list ", 12) == 0)
        return pg_execute_prepared(c->pg, sql);
    return pg_execute(c->pg, sql, NULL, 0);
}

static bool has_flawed_store(const struct simulation *s)
{
    for (size_t i = 0; i < s->member_count; i++)
        if (s->members[i].is_corrupt)
            return true;
    return false;
}

/* A SQL client sees no status_cause, and the clock's error shares 55000 with real failures. So only
 * its text identifies it. */
bool simulation_excuses(const struct simulation *s, const char *sqlstate, const char *message)
{
    static const char of_faults[] = "40001 40P01 40003 08001 08006 08007 53100 57P01 57P03 58030";

    return strstr(of_faults, sqlstate) != NULL ||
           (strcmp(sqlstate, "XX001") == 0 && has_flawed_store(s)) ||
           strstr(message, "ahead of the wall clock") != NULL;
}

static void check_answer(struct fiber_client *c, const char *sql)
{
    const char *sqlstate = pg_sqlstate(c->pg), *first = pg_value(c->pg, 0, 0);

    simulation_say(c->s, "client %zu at n%d: %s -> %s %s", client_number(&c->client),
                   c->client.target + 1, sql, sqlstate != NULL ? pg_message(c->pg) : pg_tag(c->pg),
                   first != NULL ? first : "");
    if (sqlstate == NULL || simulation_excuses(c->s, sqlstate, pg_message(c->pg)) ||
        (c->expected != NULL && strstr(c->expected, sqlstate) != NULL))
        return;
    simulation_fail(c->s, "unexpected error %s (%s): %s", sqlstate, pg_message(c->pg), sql);
}

static enum client_answer ask(struct client *client, const char *sql)
{
    struct fiber_client *c = fiber_client(client);
    status               st;

    if (c->pg == NULL)
        return CLIENT_LOST;
    st = send_statement(c, sql);
    if (!st_ok(st)) {
        simulation_say(c->s, "client %zu at n%d: %s -> %s", client_number(client),
                       client->target + 1, sql, status_message(st));
        client_set_error(client, status_sqlstate(st), status_message(st));
        st_clear(st);
        disconnect(c);
        return CLIENT_LOST;
    }
    for (slice rest = pg_notifications(c->pg); rest.size > 0;
         rest = slice_from(rest, strlen(rest.data) + 1))
        client_hear(client, rest.data);
    if (c->s->changes_schemas)
        check_answer(c, sql);
    if (pg_sqlstate(c->pg) == NULL)
        return CLIENT_DONE;
    client_set_error(client, pg_sqlstate(c->pg), pg_message(c->pg));
    return client_is_answer(pg_severity(c->pg), pg_sqlstate(c->pg)) ? CLIENT_REFUSED : CLIENT_LOST;
}

static size_t row_count(struct client *c)
{
    return pg_row_count(fiber_client(c)->pg);
}

static const char *cell_text(struct client *c, size_t row, size_t column)
{
    const char *text = pg_value(fiber_client(c)->pg, row, column);

    return text != NULL ? text : "";
}

static const char *command_tag(struct client *c)
{
    return pg_tag(fiber_client(c)->pg);
}

static bool in_transaction(struct client *client)
{
    const struct fiber_client *c = fiber_client(client);

    return c->pg != NULL && pg_state(c->pg) != 'I';
}

static const struct client_driver driver = {.ask = ask,
                                            .rows = row_count,
                                            .text = cell_text,
                                            .tag = command_tag,
                                            .in_transaction = in_transaction};

/* In two seeds of three, most connections forward every transaction that they can. The others
 * decide automatically. */
static bool choose_forwarding(struct fiber_client *c)
{
    if (c->s->o.seed % 3 == 0 || client_below(&c->client, 4) == 0)
        return true;
    return client_run(&c->client, "set linera.shipping = always");
}

static bool connect_to(struct fiber_client *c, size_t member)
{
    status st = pg_connect_as(c->env, member_name(&c->s->members[member]), SIMULATION_SQL_PORT,
                              c->role != NULL ? c->role : "postgres",
                              c->role != NULL ? "postgres" : NULL, TIMEOUT_US, &c->pg);

    c->client.target = (int)member;
    if (st_ok(st)) {
        if (client_start(&c->client) && choose_forwarding(c) &&
            (!c->s->o.result_cache || client_run(&c->client, "set linera.result_cache = forced")))
            return true;
        disconnect(c);
    }
    st_clear(st);
    st_clear(env_sleep_us(c->env, RECONNECT_US));
    return false;
}

static void complete(struct fiber_client *c)
{
    if (!client_complete(&c->client))
        disconnect(c);
    c->expected = NULL;
}

/* ---- for workloads ---- */

struct simulation *client_simulation(struct client *c)
{
    return fiber_client(c)->s;
}

size_t client_number(struct client *c)
{
    return (size_t)(fiber_client(c) - fiber_client(c)->s->clients);
}

void client_sleep(struct client *c, uint64_t us)
{
    st_clear(env_sleep_us(fiber_client(c)->env, us));
}

struct env *client_env(struct client *c)
{
    return fiber_client(c)->env;
}

void client_set_copy_rows(struct client *c, slice rows)
{
    if (fiber_client(c)->pg != NULL)
        pg_set_copy_rows(fiber_client(c)->pg, rows);
}

void client_hang_up(struct client *c)
{
    disconnect(fiber_client(c));
}

bool client_fail_over(struct client *c)
{
    size_t count = client_simulation(c)->member_count;

    client_hang_up(c);
    return connect_to(fiber_client(c),
                      (c->target + 1 + client_below(c, MAX(count, (size_t)2) - 1)) % count);
}

void client_expect(struct client *c, const char *sqlstates)
{
    fiber_client(c)->expected = sqlstates;
}

/* ---- the load ---- */

static void client_main(struct env *env, void *arg)
{
    struct fiber_client *c = arg;
    struct simulation   *s = c->s;

    while (!s->load_over) {
        if (c->pg == NULL && !connect_to(c, client_below(&c->client, s->member_count)))
            continue;
        if (s->o.result_cache && s->work.workload->read != NULL && client_below(&c->client, 2) == 0)
            s->work.workload->read(&c->client);
        else
            s->work.workload->operate(&c->client);
        complete(c);
        if (client_below(&c->client, 50) == 0) /* to another node */
            disconnect(c);
        st_clear(env_sleep_us(env, client_below(&c->client, THINK_US)));
    }
    disconnect(c);
    s->clients_left--;
}

static size_t first_watcher(const struct simulation *s)
{
    return s->o.clients + simulation_nodes_max(s);
}

/* A read-only client that stays in one region. When a region is cut off, the other clients soon
 * block on a write, and would miss what the region returns for reads. */
static void watcher_main(struct env *env, void *arg)
{
    struct fiber_client *c = arg;
    struct simulation   *s = c->s;
    size_t               region = client_number(&c->client) - first_watcher(s);

    while (!s->load_over) {
        size_t member = client_below(&c->client, s->member_count);

        if (c->pg == NULL && (s->members[member].region != region || !connect_to(c, member)))
            continue;
        s->work.workload->read(&c->client);
        complete(c);
        st_clear(env_sleep_us(env, client_below(&c->client, WATCH_US)));
    }
    disconnect(c);
    s->clients_left--;
}

/* Tolerates any fault, because all statements can be retried. */
static void make_tables(struct fiber_client *c)
{
    SCOPED(buf) struct buf sql = {0};

    for (size_t i = 0; work_table(&c->s->work, i, &sql);) {
        if (c->pg == NULL && !connect_to(c, 0))
            continue;
        if (client_run(&c->client, "%s", buf_cstr(&sql)))
            i++;
        else
            i = 0;
    }
    disconnect(c);
}

/* Both roles inherit the ownership of the tables. */
static void make_tenants(struct fiber_client *c)
{
    static const char sql[] =
        "do $$ begin if to_regrole('tenant') is null then create user tenant in role postgres; "
        "create user guest in role postgres; alter role tenant set linera.tenant = 'tenant'; "
        "alter role tenant set linera.max_disk = '1GB'; alter role guest set linera.cpu_weight = "
        "3; "
        "alter database postgres owner to tenant; grant all on schema public to guest; end if; end "
        "$$";

    while ((c->pg == NULL && !connect_to(c, 0)) || !client_run(&c->client, "%s", sql))
        st_clear(env_sleep_us(c->env, RECONNECT_US));
    disconnect(c);
    for (size_t i = 0; i < c->s->o.clients; i++)
        c->s->clients[i].role = i % 3 == 0 ? "guest" : "tenant";
}

static void clients_main(struct env *env, void *arg)
{
    struct simulation *s = arg;

    for (size_t i = 0; i < s->client_count; i++)
        s->clients[i].env = env;
    while (s->changes_schemas && !stores_are_healthy(s, NULL)) /* these runs are short */
        st_clear(env_sleep_us(env, RECONNECT_US));
    make_tables(&s->clients[0]);
    if (s->o.tenants)
        make_tenants(&s->clients[0]);
    placement_begin(s, env);
    if (s->replicates)
        replication_begin(s, env);
    if (s->o.upkeep)
        upkeep_begin(s, env);
    work_describe(&s->work);
    s->tables_made = true;
    s->clients_left = s->o.clients + s->replicates + s->o.upkeep;
    for (size_t i = 0; i < s->o.clients; i++)
        simulation_spawn(env, "client", client_main, &s->clients[i]);
    for (size_t i = first_watcher(s); i < s->client_count; i++, s->clients_left++)
        simulation_spawn(env, "watcher", watcher_main, &s->clients[i]);
    if (s->workload == &workload_owners)
        families_begin(s, env);
}

static void write_line(void *ctx, slice line)
{
    buf_append_slice(&((struct simulation *)ctx)->history, line);
}

static uint64_t now_ns(void *ctx)
{
    return sim_now_us(((struct simulation *)ctx)->sim) * 1000;
}

void clients_start(struct simulation *s)
{
    const struct recorder_sink sink = {.write = write_line, .now_ns = now_ns, .ctx = s};
    const struct work_options  o = {.isolation = "serializable",
                                    .clients = s->client_count,
                                    .keys = KEYS,
                                    .key_size = KEY_SIZE,
                                    .seed = s->o.seed};

    recorder_open(&s->recorder, &sink);
    work_init(&s->work, s->arena, s->workload, &o, &s->recorder);
    s->clients = ARENA_ARRAY(s->arena, struct fiber_client, o.clients);
    for (size_t i = 0; i < o.clients; i++) {
        client_init(&s->clients[i].client, &driver, &s->work, i);
        s->clients[i].s = s;
    }
    s->machine = sim_add_node(s->sim, "clients", clients_main, s);
}

void clients_free(struct simulation *s)
{
    for (size_t i = 0; i < s->client_count; i++)
        client_deinit(&s->clients[i].client);
    work_deinit(&s->work);
    recorder_close(&s->recorder);
}

/* ---- the final reads ---- */

static void reader_main(struct env *env, void *arg)
{
    struct fiber_client   *c = arg;
    const struct workload *w = c->s->work.workload;
    size_t                 member = (size_t)(c - c->s->clients) - c->s->o.clients;
    bool                   more = w->read_last != NULL;

    (void)env;
    for (uint64_t i = 0; more && !c->s->result->failed;) {
        enum history_outcome outcome;

        if (c->pg == NULL && !connect_to(c, member))
            continue;
        more = w->read_last(&c->client, i);
        outcome = c->client.outcome;
        complete(c);
        i += outcome == HISTORY_OK;
    }
    disconnect(c);
    c->s->clients_left--;
}

void clients_read_all(struct simulation *s)
{
    struct env *env = sim_node_env(s->machine);

    s->clients_left = s->member_count;
    for (size_t i = 0; i < s->member_count; i++)
        simulation_spawn(env, "reader", reader_main, &s->clients[s->o.clients + i]);
}
