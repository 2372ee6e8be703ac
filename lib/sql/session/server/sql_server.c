/* The server of one thread: creating and freeing it, and listing its sessions and counters. */
#include "env/fiber_stop.h"
#include "sql/session/monitor/wait_history.h"
#include "sql/session/scheduler/scheduler.h"
#include "sql/session/session.h"

#include "base/assert.h"
#include "base/sort.h"
#include "env/env.h"
#include "env/tls/tls.h"
#include "env/forced_yields.h"
#include "retention/erasure.h"
#include "kv/kv.h"
#include "sql/catalog/replication/log_sweeper.h"
#include "sql/exec/parallel/worker_pool.h"
#include "sql/ddl/ddl.h"
#include "sql/session/server/parallel.h"
#include "sql/session/routines.h"
#include "sql/session/monitor/timing.h"
#include "sql/session/server/vector_maintainer.h"
#include "sql/session/server/workers_internal.h"
#include "sql/parse/fingerprint.h"
#include "sql/notify/feed.h"
#include "sql/session/session_internal.h"
#include "sql/session/settings_apply.h"
#include "sql/session/tenants/tenants.h"
#include "sql/statement/result_cache.h"
#include "sql/table/vector/cache.h"
#include "sql/table/vector/hints.h"
#include "sql/types/datetime/timezone.h"

/* Entries of statement statistics. Each takes about 2 KiB plus its text. */
enum { STATEMENTS_MAX = 1000 };

/* Per transaction: an eighth of the SQL memory, but no more than improves speed. */
static size_t write_buffer_size(size_t sql_memory)
{
    enum { USEFUL = 64 << 20 };

    return sql_memory == 0 ? USEFUL : MIN(sql_memory / 8 + 1, (size_t)USEFUL);
}

static void pause_if_due(struct mem_account *pool)
{
    struct sql_server *s = CONTAINER_OF(pool, struct sql_server, account);

    if (s->shares_limits)
        node_memory_share(s);
    if (env_yield_due(s->env))
        env_yield(s->env);
}

static void init_process_ids(struct sql_server *s)
{
    const struct kv *kv = txn_system_kv(s->txns);

    s->process_ids = process_ids_of(kv_rpc(kv) != NULL ? kv_node_id(kv) : 0);
    /* Start at a random id: other nodes may still have locks and signals for the ids of this node's
     * previous incarnation. */
    if (kv_rpc(kv) != NULL)
        s->process_id_next = (uint32_t)env_rand_below(s->env, s->process_ids.count / 2);
    umap_init(&s->by_process_id, s->heap);
}

/* For the test mode of env/forced_yields.h: all sessions act as if memory were short. */
static void give_back_all(UNUSED struct env *env, void *server)
{
    struct sql_server *s = server;

    LIST_FOR_EACH (it, &s->sessions) {
        struct sql_session *session = CONTAINER_OF(it, struct sql_session, link);

        if (session->running)
            plan_eviction_track(session);
    }
    plan_eviction_run(&s->account, &s->account, 0);
}

static size_t shared_plans_size(size_t sql_memory)
{
    enum { SIZE = 32 << 20, MEMORY_DIVISOR = 32 };

    return sql_memory == 0 ? SIZE : MIN((size_t)SIZE, sql_memory / MEMORY_DIVISOR);
}

static size_t centroid_cache_size(size_t sql_memory)
{
    enum { SIZE = 256 << 20, MEMORY_DIVISOR = 24 };

    return sql_memory == 0 ? SIZE : MIN((size_t)SIZE, sql_memory / MEMORY_DIVISOR);
}

static struct sql_server *server_make(struct env *env, struct catalog *c, struct txn_system *txns,
                                      const struct sql_server_options *options,
                                      struct result_cache             *root_results)
{
    struct sql_server *s = heap_must_alloc(env_heap(env), 1, sizeof *s);

    *s = (struct sql_server){.env = env,
                             .heap = env_heap(env),
                             .catalog = c,
                             .txns = txns,
                             .options = *options,
                             .start_us = sql_now_us(env),
                             .zones = time_zones_new(env_heap(env))};
    if (options->temp_dir != NULL)
        s->temp_dir = heap_strdup(s->heap, options->temp_dir);
    s->temp_is_encrypted = options->temp_is_encrypted;
    s->stats = statement_stats_new(s->heap, STATEMENTS_MAX);
    mem_account_init(&s->account, NULL, "node", options->sql_memory);
    txn_system_set_buffer_size(txns, write_buffer_size(options->sql_memory));
    s->account.on_chosen = session_chosen_to_fail;
    s->account.reclaim = plan_eviction_run;
    s->plans = shared_plans_new(s->heap, &s->account, shared_plans_size(options->sql_memory),
                                session_plan_environment);
    s->results = result_cache_new(env, &s->account, session_plan_environment, root_results);
    if (yields_always())
        yields_set_disturber(env, DISTURB_PLANS, give_back_all, s);
    s->account.yield = pause_if_due;
    s->background = (struct background){.env = env,
                                        .routines = &session_routine_calls,
                                        .catalog = c,
                                        .txns = txns,
                                        .account = &s->account,
                                        .time_zones = s->zones,
                                        .temp_dir = s->temp_dir,
                                        .temp_is_encrypted = s->temp_is_encrypted};
    s->background.centroids =
        centroid_cache_new(s->heap, &s->account, centroid_cache_size(options->sql_memory));
    s->background.leaf_hints = leaf_hints_new(env);
    heap_keep_ballast();
    list_init(&s->sessions);
    list_init(&s->evictable);
    umap_init(&s->role_usages, s->heap);
    init_process_ids(s);
    return s;
}

static status schema_change_on_worker(void *root, struct job_step *step)
{
    return workers_run_step(root, schema_change_step, step);
}

static status analyze_on_worker(void *root, struct job_step *step)
{
    return workers_run_step(root, auto_analyze_step, step);
}

status sql_server_new(struct env *env, struct catalog *c, struct txn_system *txns,
                      const struct sql_server_options *options, struct sql_server **out)
{
    struct sql_server *s = server_make(env, c, txns, options, NULL);
    status             st;

    s->options.temp_dir = s->temp_dir;
    peers_start(s);
    s->feed = feed_new(env, txns, &s->account, NULL);
    s->job_kinds[0] = (struct job_kind){DDL_JOB_KIND, schema_change_on_worker, s};
    s->job_kinds[1] = (struct job_kind){ANALYZE_JOB_KIND, analyze_on_worker, s};
    s->job_kinds[2] = (struct job_kind){RESTORE_JOB_KIND, schema_change_on_worker, s};
    s->job_kinds[3] = (struct job_kind){ERASURE_JOB_KIND, erasure_step, options->erasures};
    st = session_watch_start(s);
    if (st_ok(st))
        st = job_runner_start(env, txns, s->job_kinds, ARRAY_LEN(s->job_kinds), &s->jobs);
    if (st_ok(st))
        st = auto_analyze_start(s);
    if (st_ok(st))
        st = env_spawn(env, "log sweeper", log_sweeper_main, c, &s->log_sweeper);
    if (st_ok(st))
        st = env_spawn(env, "vector maintainer", vector_maintainer_main, &s->background,
                       &s->vector_maintainer);
    if (st_ok(st))
        st = temp_sweeper_start(&s->background, &s->temp_sweeper);
    if (st_ok(st))
        st = env_spawn(env, "history quotas", history_quota_main, s, &s->history_watcher);
    if (st_ok(st))
        st = env_spawn(env, "sql scheduler", scheduler_main, s, &s->scheduler);
    if (!st_ok(st)) {
        sql_server_free(s);
        return st;
    }
    *out = s;
    return STATUS_OK;
}

status sql_server_for_worker(struct env *env, struct catalog *c, struct txn_system *txns,
                             struct sql_server *root, struct sql_server **out)
{
    struct sql_server *s = server_make(env, c, txns, &root->options, root->results);
    status             st;

    s->root = root;
    s->start_us = root->start_us;
    s->jobs = root->jobs;
    s->timing = root->timing; /* its counters are atomic */
    s->feed = feed_new(env, txns, &s->account, root->feed);
    worker_join_root(s);
    server_join_worker_pool(s);
    st = session_watch_start(s);
    if (st_ok(st))
        st = auto_analyze_start(s);
    if (st_ok(st))
        st = env_spawn(env, "log sweeper", log_sweeper_main, c, &s->log_sweeper);
    if (st_ok(st))
        st = env_spawn(env, "vector maintainer", vector_maintainer_main, &s->background,
                       &s->vector_maintainer);
    if (st_ok(st))
        *out = s;
    else
        sql_server_free(s);
    return st;
}

void sql_server_free(struct sql_server *s)
{
    if (s == NULL)
        return;
    fiber_stop(s->scheduler);
    ASSERT(s->session_count == 0);
    yields_set_disturber(s->env, DISTURB_PLANS, NULL, NULL);
    lock_log_stop(s->lock_log);
    if (s->root != NULL) {
        worker_leave_root(s);
        s->timing = NULL;
    } else {
        peers_stop(s);
    }
    feed_free(s->feed);
    umap_deinit(&s->by_process_id);
    session_watch_stop(s); /* it expires the plans */
    shared_plans_free(s->plans);
    fiber_stop(s->history_watcher);
    buf_deinit(&s->stored_sizes);
    limits_free(s);
    auto_analyze_stop(s);
    fiber_stop(s->log_sweeper);
    fiber_stop(s->vector_maintainer);
    temp_sweeper_stop(s->temp_sweeper);
    if (s->root == NULL)
        job_runner_stop(s->jobs);
    worker_pool_leave(s->background.worker_pool);
    sql_server_stop_timing(s);
    leaf_hints_free(s->background.leaf_hints);
    centroid_cache_free(s->background.centroids);
    result_cache_free(s->results);
    wait_history_free(s->waits);
    statement_stats_free(s->stats);
    heap_free(s->workers);
    heap_free(s->temp_dir);
    time_zones_free(s->zones);
    heap_free(s);
}

struct job_runner *sql_server_jobs(const struct sql_server *s)
{
    return s->jobs;
}

struct result_cache *sql_server_result_cache(const struct sql_server *s)
{
    return s->results;
}

void sql_server_drain(struct sql_server *s)
{
    s->draining = true;
    workers_tell_state(s);
}

static const char *copy_text(struct arena *a, const char *text)
{
    return text != NULL ? arena_strdup(a, text) : "";
}

/* Users who may see a session's activity must not see the passwords that it sets. */
static const char *copy_query(struct arena *a, const char *text)
{
    SCOPED(buf) struct buf shape = {.heap = arena_heap(a)};

    if (!text_may_have_password(text))
        return copy_text(a, text);
    fingerprint(slice_cstr(text), strlen(text) * 2, &shape);
    return arena_cstr(a, buf_slice(&shape));
}

static struct session_tls copy_tls(struct arena *a, const struct tls_info *t)
{
    if (t == NULL)
        return (struct session_tls){0};
    return (struct session_tls){.version = t->version,
                                .cipher = t->cipher,
                                .bits = t->bits,
                                .subject = copy_text(a, t->peer.subject),
                                .issuer = copy_text(a, t->peer.issuer),
                                .serial = copy_text(a, t->peer.serial)};
}

static int compare_infos(const void *x, const void *y, void *ctx)
{
    const struct session_info *a = x, *b = y;

    (void)ctx;
    return (a->process_id > b->process_id) - (a->process_id < b->process_id);
}

void session_infos_sort(struct heap *heap, struct session_info *infos, size_t count)
{
    sort_stable(heap, infos, count, sizeof *infos, compare_infos, NULL);
}

/* A remote session keeps its settings until its transaction ends, but reports this one with each
 * response. */
static const char *application_name_of(const struct sql_session *s)
{
    const char *told = s->place.remote_state != 0
                           ? s->reported[session_reported_position(SETTING_APPLICATION_NAME)]
                           : NULL;

    return told != NULL ? told : settings_get(s->settings, SETTING_APPLICATION_NAME);
}

struct session_info *sql_server_sessions(struct sql_server *s, struct arena *a, size_t *count)
{
    struct session_info *infos = ARENA_ARRAY(a, struct session_info, s->session_count);
    size_t               n = 0;

    LIST_FOR_EACH (it, &s->sessions) {
        const struct sql_session *x = CONTAINER_OF(it, struct sql_session, link);
        char                      state = session_transaction_state(x);
        bool is_tracked = settings_get_int(x->settings, SETTING_TRACK_ACTIVITIES) != 0;

        if (x->place.is_remote)
            continue;
        infos[n++] = (struct session_info){
            .process_id = x->process_id,
            .database_oid = x->context.database_oid,
            .user_oid = x->is_counted ? x->identity.login_oid : 0,
            .user = copy_text(a, x->user),
            .database = copy_text(a, x->database),
            .is_walsender = x->is_walsender,
            .is_queued = x->is_queued,
            .application_name = copy_text(a, application_name_of(x)),
            .client_address = copy_text(a, x->client_address),
            .state = !is_tracked    ? "disabled"
                     : x->running   ? "active"
                     : state == 'T' ? "idle in transaction"
                     : state == 'E' ? "idle in transaction (aborted)"
                                    : "idle",
            .query = copy_query(a, is_tracked ? x->query_text : ""),
            .backend_start_us = x->start_us,
            .transaction_start_us =
                x->txn != NULL || state == 'T' || x->running ? x->context.txn_start_us : 0,
            .query_start_us = x->query_start_us,
            .state_change_us = x->state_change_us,
            .tls = copy_tls(a, x->tls),
        };
    }
    session_infos_sort(s->heap, infos, n);
    *count = n;
    return infos;
}

struct kv *sql_server_kv(const struct sql_server *s)
{
    return txn_system_kv(s->txns);
}

void sql_server_set_hooks(struct sql_server *s, const struct session_hooks *hooks, void *ctx)
{
    ASSERT(s->session_count == 0);
    s->hooks = hooks;
    s->hooks_ctx = ctx;
}

const struct background *sql_server_background(const struct sql_server *s)
{
    return &s->background;
}

void sql_server_counters(const struct sql_server *s, struct sql_counters *out)
{
    *out = (struct sql_counters){.sessions = s->session_count - s->remote_count,
                                 .forwarded = s->forwarded,
                                 .forwarded_lost = s->forwarded_lost,
                                 .hosted = s->hosted,
                                 .statements = s->statements_total,
                                 .errors = s->errors_total,
                                 .rows = s->rows_total,
                                 .memory_bytes = node_memory_own(s),
                                 .replays_attempted = s->replays_attempted,
                                 .replays_succeeded = s->replays_succeeded,
                                 .replays_diverged = s->replays_diverged,
                                 .statement_us = &s->statement_us};
    workers_add_counters(s, out);
}
