/* The lifecycle of a simulated node: its process, its disk, and its restarts. */
#include <stdio.h>

#include "base/log.h"
#include "kv/fast_path.h"
#include "range/replica/closed_ts.h"
#include "range/replica/store.h"
#include "simulation/backup.h"
#include "simulation/eager_placement.h"
#include "range/intake.h"
#include "simulation/simulation_internal.h"
#include "txn/txn.h"
#include "sql/session/commands/slots.h"
#include "sql/session/server/vector_maintainer.h"
#include "sql/session/session.h"
#include "sql/statement/background.h"
#include "sql/statement/result_cache.h"
#include "storage/sorted_file.h"

enum { WATCH_US = 10 * MS, RESTART_MAX_US = 500 * MS, PROBE_MAX_US = 400 * MS };

enum { STRANGER = SIMULATION_MEMBERS_MAX + 1, LOAD_BUFFER_SIZE = 1500 };

bool member_serves(const struct member *m)
{
    return sim_node_is_up(m->machine) && m->node != NULL;
}

const char *member_name(const struct member *m)
{
    return m->name;
}

bool members_all_serve(const struct simulation *s)
{
    for (size_t i = 0; i < s->member_count; i++) {
        if (!member_serves(&s->members[i]))
            return false;
    }
    return true;
}

size_t members_stores(void *simulation, struct store *out[ORACLE_STORES_MAX])
{
    const struct simulation *s = simulation;
    size_t                   count = 0;

    for (size_t i = 0; i < s->member_count; i++) {
        if (member_serves(&s->members[i]))
            out[count++] = node_store(s->members[i].node);
    }
    return count;
}

void member_crash(struct member *m, enum sim_crash how)
{
    m->node = NULL;
    sim_crash(m->machine, how);
}

/* ---- the process ---- */

static void kill_now(struct sim *sim, void *arg)
{
    (void)sim;
    member_crash(arg, SIM_KILL);
}

/* A real process would exit here. */
static void on_store_stopped(void *ctx, status reason)
{
    struct member *m = ctx;

    (void)reason;
    sim_after_us(m->s->sim, 0, kill_now, m);
}

static void on_expelled(void *ctx, status reason)
{
    struct member *m = ctx;

    (void)reason;
    m->is_refused = true;
    sim_after_us(m->s->sim, 0, kill_now, m);
}

/* The process exits, and the next start uses a new store. */
static void on_damaged(void *ctx)
{
    struct member *m = ctx;

    sim_after_us(m->s->sim, 0, kill_now, m);
}

/* The checkers get a sorted file as a batch. */
static void on_apply(void *ctx, const struct arrival *a)
{
    struct member      *m = ctx;
    struct arrival      plain = *a;
    struct engine_batch entries;

    engine_batch_init(&entries, NULL);
    if (a->file.size > 0) {
        status st = sorted_file_take_batch(&plain.file, SIZE_MAX, a->ts, &entries);

        if (!st_ok(st))
            simulation_fail(m->s, "%s: %s", member_name(m), status_message(st));
        st_clear(st);
        plain.batch = &entries;
        m->s->result->exercised[EXERCISE_FILE]++;
    }
    oracle_on_apply(m->s->oracle, &plain);
    placement_on_apply(m, &plain);
    engine_batch_deinit(&entries);
}

static uint64_t log_time(void *ctx)
{
    return sim_now_us(((struct member *)ctx)->s->sim);
}

static void log_line(void *ctx, enum log_level level, slice line)
{
    const struct simulation_options *o = &((struct member *)ctx)->s->o;

    (void)level;
    o->trace(o->trace_ctx, line.data, line.size);
}

static void open_log(struct member *m, struct env *env)
{
    struct log_options o = {.level = LOG_DEBUG,
                            .sink = log_line,
                            .sink_ctx = m,
                            .clock = log_time,
                            .clock_ctx = m,
                            .node = sim_node_name(m->machine)};

    if (m->s->o.trace != NULL)
        env_set_log(env, log_new(env_heap(env), &o));
}

/* The addresses of the first other members, for a node that has to join. */
static const char *join_list(struct member *m)
{
    size_t size = 0;

    if (m->founds)
        return NULL;
    for (size_t i = 0; i < MIN(m->s->member_count, (size_t)SIMULATION_NODES_MAX); i++) {
        if (i + 1 != m->number)
            size +=
                (size_t)snprintf(m->join + size, sizeof m->join - size, "%s%s:%d",
                                 size > 0 ? "," : "", m->s->members[i].name, SIMULATION_RPC_PORT);
    }
    return m->join;
}

static void plant_vector_bugs(const struct member *m)
{
    struct sql_server *server = node_sql(m->node);

    for (unsigned i = 0; server != NULL; server = node_worker_sql(m->node, i++))
        sql_server_plant_vector_bugs(server, m->s->o.vector_bugs);
}

static status start(struct member *m, struct env *env)
{
    struct node_options o = {
        .store = MEMBER_STORE,
        .user = "postgres",
        .sql = {.host = member_name(m), .port = SIMULATION_SQL_PORT},
        .rpc = {.host = member_name(m), .port = SIMULATION_RPC_PORT},
        .join = join_list(m),
        .locality = cstr_or_null(m->locality),
        .engine = {.memtable_size = 64 << 10,
                   .cache_size = 64 << 10,
                   .table_size = 32 << 10,
                   .level_size = 64 << 10,
                   .scrub_interval_us = m->s->o.faults & 1u << SIMULATION_ROT ? 2 * SECOND_US : 0,
                   .log_segment_size = 256 << 10},
        .sql_memory = (uint64_t)64 << 20,
        .connections_max = 50,
        .workers = m->s->o.workers,
        .insecure = true,
        .sources = replication_sources(),
        .traces = m->s->o.traces,
        .tiny_jobs = m->s->changes_schemas,
        .eager_read_leases = m->s->o.seed % 2 == 0 && !m->s->is_manual,
        .bugs = m->s->o.bugs,
        .ignores_pins = (m->s->o.own_bugs & SIMULATION_BUG_IGNORES_PINS) != 0,
        .read_lease_bugs = m->s->o.read_lease_bugs,
        .backup_bugs = m->s->o.backup_bugs,
        .on_apply = m->number != STRANGER ? on_apply : NULL,
        .on_apply_ctx = m,
        .on_store_stopped = on_store_stopped,
        .on_expelled = on_expelled,
        .on_damaged = on_damaged,
        .on_store_stopped_ctx = m,
    };

    if (m->s->drill != NULL)
        o.backup = m->s->drill->access;
    return node_start(env, &o, &m->node);
}

static void read_past(struct env *env, void *arg)
{
    struct member *m = arg;

    while (!m->s->load_over && m->node != NULL) {
        oracle_probe(m->s->oracle, env, node_txns(m->node), node_store(m->node));
        st_clear(env_sleep_us(env, env_rand_below(env, PROBE_MAX_US)));
    }
}

/* Each worker has its own limit. */
static void set_buffer_size(struct node *n, size_t size)
{
    txn_system_set_buffer_size(node_txns(n), size);
    for (unsigned i = 0; node_worker_sql(n, i) != NULL; i++)
        txn_system_set_buffer_size(sql_server_background(node_worker_sql(n, i))->txns, size);
}

static void node_main(struct env *env, void *arg)
{
    struct member *m = arg;
    status         st;

    m->s->result->starts++;
    m->incarnations++;
    m->forwarded = m->forwarded_lost = m->elections = m->cache_hits = 0;
    m->node = NULL;
    open_log(m, env);
    st = start(m, env);
    if (st_ok(st) && m->s->is_manual) {
        store_note_start(m);
        return;
    }
    if (st_ok(st) && m->number == STRANGER)
        return;
    if (st_ok(st)) {
        if (m->s->drill != NULL && m->s->o.seed % 4 != 0) /* loads are large transactions */
            set_buffer_size(m->node, LOAD_BUFFER_SIZE);
        if (m->s->o.seed % 8 == 3) /* every transaction is larger than its buffer */
            set_buffer_size(m->node, 1);
        if ((m->s->o.own_bugs & SIMULATION_BUG_CLOSED_EARLY) != 0)
            closed_ts_plant(store_replicator(node_store(m->node))->closed_ts,
                            CLOSED_TS_BUG_NO_LIMIT);
        if ((m->s->o.own_bugs & SIMULATION_BUG_LOSES_TRANSACTIONS) != 0)
            sql_server_plant_lost_transactions(node_sql(m->node));
        if ((m->s->o.own_bugs & SIMULATION_BUG_STALE_RESULTS) != 0)
            result_cache_plant_bug(sql_server_result_cache(node_sql(m->node)));
        plant_vector_bugs(m);
        kv_plant_fast_bugs(node_kv(m->node), m->s->o.fast_bugs);
        simulation_spawn(env, "historical reader", read_past, m);
        window_begin(m, env);
        feeds_begin(m, env);
        store_note_start(m);
        eager_begin(m);
        return;
    }
    log_error(env_log(env), "the node does not start", kv_status(st));
    m->is_refused |= status_code(st) == ST_CORRUPT || status_code(st) == ST_OBJECT_IN_USE;
    m->node = NULL;
    st_clear(st);
    env_stop(env);
}

/* ---- supervision ---- */

static void restart(struct sim *sim, void *arg)
{
    struct member *m = arg;

    m->is_restarting = false;
    if (sim_now_us(sim) < m->down_until_us)
        return;
    m->node = NULL; /* it may have crashed at a file operation */
    if (m->is_refused && store_note_refusal(m))
        store_replace(m);
    m->is_refused = false;
    sim_restart(m->machine);
}

static void count_work(struct member *m)
{
    struct sql_counters now;
    uint64_t            elections = store_elections(node_store(m->node));
    uint64_t            cache_hits = result_cache_hits(sql_server_result_cache(node_sql(m->node)));

    if (m->s->tables_made)
        m->s->result->elections += elections - m->elections;
    m->elections = elections;
    m->s->result->cache_hits += cache_hits - m->cache_hits;
    m->cache_hits = cache_hits;
    sql_server_counters(node_sql(m->node), &now);
    m->s->result->forwarded += now.forwarded - m->forwarded;
    m->s->result->forwarded_lost += now.forwarded_lost - m->forwarded_lost;
    m->forwarded = now.forwarded;
    m->forwarded_lost = now.forwarded_lost;
}

static void watch(struct sim *sim, void *arg)
{
    struct simulation *s = arg;

    for (size_t i = 0; i < s->member_count; i++) {
        struct member *m = &s->members[i];

        if (member_serves(m))
            count_work(m);
        if (sim_node_is_up(m->machine) || m->is_restarting || sim_now_us(sim) < m->down_until_us)
            continue;
        m->is_restarting = true;
        sim_after_us(sim, sim_rand_below(sim, RESTART_MAX_US), restart, m);
    }
    sim_after_us(sim, WATCH_US, watch, s);
}

void members_watch(struct simulation *s)
{
    sim_after_us(s->sim, WATCH_US, watch, s);
}

void member_add(struct simulation *s)
{
    struct member *m = &s->members[s->member_count++];

    *m = (struct member){.s = s, .number = s->member_count, .founds = s->member_count == 1};
    snprintf(m->name, sizeof m->name, "n%u", (unsigned)m->number);
    m->machine = sim_add_node(s->sim, m->name, node_main, m);
    region_take_member(m);
}

void member_add_standalone(struct simulation *s, struct member *m)
{
    *m = (struct member){.s = s, .number = STRANGER, .name = "fresh", .founds = true};
    m->machine = sim_add_node(s->sim, member_name(m), node_main, m);
}
