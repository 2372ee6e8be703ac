#include "control/monitor/survey.h"

#include "backup/backup.h"
#include "cluster/placement/hot_ranges.h"
#include "control/monitor/backup_watch.h"
#include "control/state.h"
#include "env/cpu.h"
#include "env/machine.h"
#include "env/groups.h"
#include "env/file.h"
#include "env/process.h"
#include "env/time_slices.h"
#include "kv/util/fan_out.h"
#include "kv/kv.h"
#include "txn/txn.h"
#include "sql/exec/parallel/worker_pool.h"
#include "sql/session/monitor/timing.h"
#include "sql/session/server/workers.h"
#include "sql/statement/background.h"
#include "storage/engine.h"

enum {
    TIMEOUT_US = 750 * 1000,
    USAGE_TIMEOUT_US = 5 * 1000 * 1000, /* an overloaded node must be heard */
    DISK_TIMEOUT_US = 20 * 1000 * 1000,
    HOT_ROW_PERCENT = 10,  /* of its node's work */
    HOT_ROW_REQUESTS = 50, /* per second */
};

/* ---- serving ---- */

struct locks {
    const struct lock_info *waiting;
    size_t                  count;
};

static struct locks list_waiting(const struct control_plane *p, struct arena *a)
{
    struct lock_info *all = NULL;
    size_t            count = 0, kept = 0;

    if (kv_waiter_count(txn_system_kv(p->txns)) > 0)
        all = txn_system_locks(p->txns, a, &count);
    for (size_t i = 0; i < count; i++) {
        if (!all[i].granted)
            all[kept++] = all[i];
    }
    return (struct locks){all, kept};
}

static Survey__Key *encode_key(struct arena *a, const struct hot_key *k, struct locks locks)
{
    Survey__Key *m = ARENA_NEW(a, Survey__Key);

    survey__key__init(m);
    m->key.len = k->key.size;
    m->key.data = (uint8_t *)arena_cstr(a, load_key_slice(&k->key));
    m->cpu_us = k->sum.cpu_us;
    m->reads = k->sum.reads;
    m->writes = k->sum.writes;
    for (size_t i = 0; i < locks.count; i++) {
        struct load_key cut;

        load_key_set(&cut, locks.waiting[i].key);
        m->waiters += slice_eq(load_key_slice(&cut), load_key_slice(&k->key));
    }
    return m;
}

static void describe_ranges(const struct control_plane *p, struct arena *a, size_t max,
                            Survey__Answer *m)
{
    SCOPED(arena) struct arena *scratch = arena_new(env_heap(p->env), NULL);
    const struct hot_range     *hot = placement_hot_ranges(p->placement, scratch, &m->n_ranges);
    struct locks                locks = list_waiting(p, scratch);

    m->n_ranges = MIN(m->n_ranges, max);
    m->ranges = ARENA_ARRAY(a, Survey__Range *, m->n_ranges + 1);
    for (size_t i = 0; i < m->n_ranges; i++) {
        Survey__Range *r = m->ranges[i] = ARENA_NEW(a, Survey__Range);

        survey__range__init(r);
        r->id = hot[i].id;
        r->cpu_us = hot[i].sum.cpu_us;
        r->reads = hot[i].sum.reads;
        r->writes = hot[i].sum.writes;
        r->keys = ARENA_ARRAY(a, Survey__Key *, HOT_KEYS_MAX);
        for (; r->n_keys < hot[i].key_count; r->n_keys++)
            r->keys[r->n_keys] = encode_key(a, &hot[i].keys[r->n_keys], locks);
    }
}

static Survey__Usage *describe_usage(const struct control_plane *p, struct arena *a)
{
    SCOPED(arena) struct arena *scratch = arena_new(env_heap(p->env), NULL);
    size_t                      count;
    const struct hot_range     *hot = placement_hot_ranges(p->placement, scratch, &count);
    Survey__Usage              *m = ARENA_NEW(a, Survey__Usage);
    struct cluster_node         self;

    survey__usage__init(m);
    if (cluster_node(p->cluster, cluster_self(p->cluster), &self))
        m->incarnation = self.incarnation;
    m->clock_us = env_mono_us(p->env);
    m->cpu_us = env_process_load(p->env).cpu_us;
    m->queued_us = env_queued_us(p->env);
    m->cores = env_core_count(p->env);
    for (size_t i = 0; i < count; i++)
        m->work_us += hot[i].sum.cpu_us;
    for (size_t i = 0; i < count; i++) {
        for (const struct hot_key *k = hot[i].keys; k < hot[i].keys + hot[i].key_count; k++)
            if (k->sum.cpu_us * 100 >= m->work_us * HOT_ROW_PERCENT &&
                k->sum.reads + k->sum.writes >= HOT_ROW_REQUESTS)
                m->hot_work_us += k->sum.cpu_us;
    }
    return m;
}

static uint64_t count_damage(const struct control_plane *p)
{
    struct engine_stats stats;

    engine_stats(p->engine, &stats);
    return stats.damage;
}

static char *find_missing_file(const struct control_plane *p, struct arena *a)
{
    status st = engine_check_files(p->engine);
    char  *text = arena_strdup(a, status_code(st) == ST_CORRUPT ? status_message(st) : "");

    st_clear(st);
    return text;
}

static void describe_backup_prefixes(const struct backups *b, struct arena *a, Survey__Answer *m)
{
    const struct objstore_access *access = backups_access(b);

    m->n_backup_prefixes = access->prefix_count;
    m->backup_prefixes = ARENA_ARRAY(a, char *, access->prefix_count + 1);
    for (size_t i = 0; i < access->prefix_count; i++)
        m->backup_prefixes[i] = arena_strdup(a, access->prefixes[i]);
}

static void describe_process(const struct control_plane *p, Survey__Answer *m)
{
    struct process_usage process = env_process_usage(p->env);
    struct cpu_rates     cpu = health_cpu(p->health);
    struct disk_inodes   inodes =
        p->store != NULL ? env_disk_inodes(p->env, p->path) : (struct disk_inodes){0};

    m->process_cpu_us = cpu.process_us;
    m->machine_busy_us = cpu.machine_busy_us;
    m->machine_total_us = cpu.machine_total_us;
    m->cores = (uint32_t)process.cores;
    m->open_fds = process.open_fds;
    m->max_fds = process.max_fds;
    m->used_inodes = inodes.used;
    m->max_inodes = inodes.limit;
}

static Survey__Answer *describe(const struct control_plane *p, struct arena *a,
                                const Survey__Request *q)
{
    Survey__Answer  *m = ARENA_NEW(a, Survey__Answer);
    struct env_slice longest =
        p->sql != NULL ? sql_server_longest_slice(p->sql) : env_longest_slice(p->env);

    survey__answer__init(m);
    m->slice_us = longest.us;
    m->slice_cpu_us = longest.cpu_us;
    m->slice_fiber = arena_strdup(a, longest.fiber != NULL ? longest.fiber : "");
    if (p->sql != NULL) {
        m->workers = MAX(worker_pool_other_count(sql_server_background(p->sql)->worker_pool), 1U);
        m->connections_max = sql_server_sessions_limit(p->sql);
    }
    if (p->backups != NULL)
        describe_backup_prefixes(p->backups, a, m);
    m->damage = count_damage(p);
    if (q->check_files)
        m->missing_file = find_missing_file(p, a);
    m->boot = env_boot_hash(p->env);
    describe_process(p, m);
    if (q->hot_ranges > 0 && p->placement != NULL)
        describe_ranges(p, a, q->hot_ranges, m);
    if (q->usage && p->placement != NULL)
        m->usage = describe_usage(p, a);
    if (q->test_disk && p->store != NULL)
        m->disk = disk_test(p->env, a, p->path);
    if (q->backup != NULL) {
        bool        is_unchecked;
        const char *missing =
            backup_watch_probe_here(p, a, q->backup->url, q->backup->id, &is_unchecked);

        m->backup_unchecked = is_unchecked;
        m->backup_missing = arena_strdup(a, missing != NULL ? missing : "");
    }
    return m;
}

static status serve(void *plane, const struct rpc_peer *from, const ProtobufCMessage *request,
                    struct arena *a, ProtobufCMessage **answer)
{
    (void)from;
    *answer = &describe(plane, a, (const Survey__Request *)request)->base;
    return STATUS_OK;
}

void survey_start(struct control_plane *p)
{
    if (p->store != NULL)
        rpc_on_call(p->rpc, RPC_SURVEY, &survey__request__descriptor, serve, p);
}

void survey_stop(struct control_plane *p)
{
    if (p->store != NULL)
        rpc_off(p->rpc, RPC_SURVEY);
}

/* ---- querying ---- */

struct question {
    const struct control_plane *plane;
    struct arena               *arena;
    const Survey__Request      *request;
    struct node_survey         *result;
};

static uint64_t timeout_us(const Survey__Request *q)
{
    return q->test_disk ? DISK_TIMEOUT_US : q->usage ? USAGE_TIMEOUT_US : TIMEOUT_US;
}

static void ask(struct env *env, void *arg)
{
    const struct question      *q = arg;
    const struct control_plane *p = q->plane;
    ProtobufCMessage           *answer;
    status                      st;

    if (q->result->node_id == cluster_self(p->cluster)) {
        q->result->answer = describe(p, q->arena, q->request);
        return;
    }
    if (!state_is_live(p->cluster, q->result->node_id))
        return;
    st = rpc_call(p->rpc, q->result->node_id, RPC_SURVEY, &q->request->base,
                  env_deadline(env, timeout_us(q->request)), q->arena, &survey__answer__descriptor,
                  &answer);
    if (st_ok(st))
        q->result->answer = (const Survey__Answer *)answer;
    st_clear(st);
}

const Survey__Answer *survey_ask(const struct control_plane *p, struct arena *a, uint64_t node_id,
                                 const Survey__Request *q)
{
    struct node_survey result = {.node_id = node_id};

    ask(p->env, &(struct question){p, a, q, &result});
    return result.answer;
}

const Survey__Answer *survey_node(const struct control_plane *p, struct arena *a, uint64_t node_id)
{
    const Survey__Request q = SURVEY__REQUEST__INIT;

    return survey_ask(p, a, node_id, &q);
}

struct node_survey *survey_nodes(const struct control_plane *p, struct arena *a,
                                 const Survey__Request *q, size_t *count)
{
    size_t              capacity = cluster_node_count(p->cluster) + 1;
    struct node_survey *results = ARENA_ARRAY(a, struct node_survey, capacity);
    struct question    *questions = ARENA_ARRAY(a, struct question, capacity);
    struct cluster_node n;

    *count = 0;
    for (uint64_t id = 0; cluster_next_node(p->cluster, id, &n); id = n.id) {
        if (n.state >= NODE_LOST)
            continue;
        results[*count].node_id = n.id;
        questions[*count] = (struct question){p, a, q, &results[*count]};
        ++*count;
    }
    if (*count > 0)
        fan_out(p->env, "survey", ask, questions, *count, sizeof *questions);
    return results;
}
