#include "control/doctor/facts.h"

#include <inttypes.h>

#include "cluster/settings.h"
#include "cluster/store_keys.h"
#include "control/doctor/rules.h"
#include "env/file.h"
#include "kv/util/fan_out.h"
#include "rpc/distance.h"
#include "sql/session/session.h"

enum {
    BUSY_RANGES_ASKED = 20,  /* per node */
    BUSY_CPU_US_MIN = 50000, /* per second; a key with less is not hot, whatever the setting */
    DISCOVERY_US = 3000000,  /* from startup until all live nodes have been heard */
    DISCOVERY_POLL_US = 50000,
    GOSSIP_DELAY_US = 1100000, /* for which others may still spread a node's last gossip */
    QUESTIONS_US = 750000,     /* for all nodes to report their health and encryption */
};

const char *facts_list_found(const struct facts *s, enum rpc_presence what)
{
    const char *text = "";

    for (size_t i = 0; i < s->node_count; i++) {
        if (is_silent(&s->nodes[i]) && s->found[i] == what)
            text = arena_printf(s->a, "%s%s%" PRIu64, text, text[0] != '\0' ? ", " : "",
                                s->nodes[i].id);
    }
    return text;
}

const struct cluster_node *facts_asked_node(const struct facts *s)
{
    for (size_t i = 0; i < s->node_count; i++) {
        if (s->nodes[i].id == s->self)
            return &s->nodes[i];
    }
    return NULL;
}

/* Whether this node has just started and has not heard from all others yet. */
static bool is_new_here(const struct facts *s, uint64_t now_us)
{
    const struct cluster_node *asked = facts_asked_node(s);

    if (asked == NULL || now_us - asked->started_us > DISCOVERY_US)
        return false;
    for (size_t i = 0; i < s->node_count; i++) {
        if (!s->nodes[i].live && s->nodes[i].silence_us == HTTP_UNKNOWN)
            return true;
    }
    return false;
}

/* A node that has just started would consider the nodes that it has not heard from yet to be down,
 * and advise decommissioning them. */
static status list_members(struct facts *facts)
{
    facts->cluster = facts->plane->cluster;
    facts->self = cluster_self(facts->cluster);
    facts->replicas_wanted = cluster_setting_number(facts->cluster, "range.replicas");
    facts->busy_cpu_us = cluster_setting_number(facts->cluster, "range.busy_cpu_us");
    facts->busy_cpu_us = MAX(facts->busy_cpu_us, (uint64_t)BUSY_CPU_US_MIN);
    facts->long_transaction_us =
        1000 * cluster_setting_number(facts->cluster, "doctor.long_transaction_ms");
    facts->nodes = state_list_nodes(facts->plane, facts->a, &facts->node_count);
    while (is_new_here(facts, env_wall_us(facts->plane->env))) {
        TRY_RETURN(env_sleep_us(facts->plane->env, DISCOVERY_POLL_US));
        facts->nodes = state_list_nodes(facts->plane, facts->a, &facts->node_count);
    }
    return STATUS_OK;
}

struct search {
    struct facts *facts;
    size_t        node; /* its position */
};

static void search_main(UNUSED struct env *env, void *arg)
{
    const struct search *x = arg;

    x->facts->found[x->node] = cluster_look_for(x->facts->cluster, x->facts->nodes[x->node].id);
}

/* Gossip counts a node as live for some seconds after it stops, but its connection closes
 * immediately. */
static bool may_be_down(const struct facts *facts, const struct cluster_node *n)
{
    return is_silent(n) || (n->id != facts->self && n->state < NODE_LOST &&
                            !rpc_is_connected(facts->plane->rpc, n->id));
}

/* Probe concurrently: a machine that is powered off does not even refuse connections. */
static void probe_silent_nodes(struct facts *facts)
{
    struct search *all = ARENA_ARRAY(facts->a, struct search, facts->node_count + 1);
    size_t         count = 0;

    facts->found = ARENA_ARRAY(facts->a, enum rpc_presence, facts->node_count + 1);
    for (size_t i = 0; i < facts->node_count; i++) {
        if (may_be_down(facts, &facts->nodes[i]))
            all[count++] = (struct search){facts, i};
    }
    if (count > 0)
        fan_out(facts->plane->env, "doctor", search_main, all, count, sizeof *all);
}

struct question {
    struct facts *facts;
    size_t        node; /* its position */
    enum {
        ABOUT_VITALS,
        ABOUT_ENCRYPTION,
        ABOUT_ALL_LATENCIES,
        ABOUT_ALL_LOADS,
        ABOUT_ALL_SESSIONS,
        ABOUT_ALL_STATEMENTS,
        ABOUT_ALL_CAUSES,
        ABOUT_ALL_CERTIFICATES
    } about;
    uint64_t deadline_us;
};

/* Gossip is a second or two old, and a clock may have stopped meanwhile. So it is used only for
 * nodes that do not respond in time. */
static struct rpc_vitals find_vitals(const struct facts *s, const struct cluster_node *n,
                                     uint64_t deadline_us)
{
    const struct control_plane *p = s->plane;
    struct rpc_vitals           v;

    if (n->id == s->self)
        return (struct rpc_vitals){.clock_stopped = hlc_is_stopped(p->clock),
                                   .sync_us = env_disk_sync_us(p->env)};
    v = rpc_ask_vitals(p->rpc, n->host, n->port, n->id, deadline_us);
    if (!v.is_known && n->live)
        v = (struct rpc_vitals){.clock_stopped = n->load.clock_stopped, .sync_us = n->load.sync_us};
    return v;
}

/* A node that does not respond in time counts as neither encrypted nor unencrypted. */
static void ask_about_encryption(struct facts *s, size_t i, uint64_t deadline_us)
{
    bool   is_encrypted = false;
    status st =
        store_keys_ask_encrypted(s->plane->keys, s->nodes[i].id, deadline_us, &is_encrypted);

    s->answers[i] = st_ok(st);
    s->is_plain[i] = st_ok(st) && !is_encrypted;
    s->encrypted_count += is_encrypted;
    st_clear(st);
}

void facts_survey_sql(const struct facts *s, struct activity_query q, struct activity *out)
{
    if (s->plane->sql != NULL)
        st_clear(sql_server_survey(s->plane->sql, s->a, &q, out));
}

static void ask_about_loads(struct facts *s)
{
    Survey__Request q = SURVEY__REQUEST__INIT;
    bool            has_hot_key = false;

    q.hot_ranges = BUSY_RANGES_ASKED;
    q.check_files = true;
    s->surveys = survey_nodes(s->plane, s->a, &q, &s->survey_count);
    s->busy_ranges = hot_ranges_merge(s->a, s->surveys, s->survey_count, &s->busy_range_count);
    for (size_t i = 0; i < s->busy_range_count; i++)
        has_hot_key |= doctor_hot_key_of(s, &s->busy_ranges[i]) != NULL;
    if (has_hot_key)
        facts_survey_sql(s, (struct activity_query){.statements = true}, &s->statements);
}

static void ask_about_sessions(struct facts *s)
{
    facts_survey_sql(s, (struct activity_query){.sessions = true, .contended_locks = true},
                     &s->activity);
    s->waiters = wait_tree(s->a, &s->activity, &s->waiter_count);
}

/* A silent node that is present at its address is queried: its certificate may be why it is
 * silent. */
static void ask_about_certificates(struct facts *s)
{
    uint64_t *absent = ARENA_ARRAY(s->a, uint64_t, s->node_count + 1);
    size_t    count = 0;

    for (size_t i = 0; i < s->node_count; i++) {
        if (is_silent(&s->nodes[i]) && s->found[i] == RPC_ABSENT)
            absent[count++] = s->nodes[i].id;
    }
    s->certificates = certs_list_without(s->plane->certs, absent, count, s->a);
}

static void ask(struct env *env, void *arg)
{
    const struct question *q = arg;
    struct facts          *s = q->facts;

    (void)env;
    if (q->about == ABOUT_ALL_LATENCIES)
        s->latencies = latency_survey(s->plane, s->a, s->nodes, s->node_count);
    else if (q->about == ABOUT_ALL_LOADS)
        ask_about_loads(s);
    else if (q->about == ABOUT_ALL_SESSIONS)
        ask_about_sessions(s);
    else if (q->about == ABOUT_ALL_STATEMENTS)
        facts_ask_histories(s);
    else if (q->about == ABOUT_ALL_CAUSES)
        facts_ask_causes(s);
    else if (q->about == ABOUT_ALL_CERTIFICATES)
        ask_about_certificates(s);
    else if (q->about == ABOUT_ENCRYPTION)
        ask_about_encryption(q->facts, q->node, q->deadline_us);
    else
        q->facts->vitals[q->node] =
            find_vitals(q->facts, &q->facts->nodes[q->node], q->deadline_us);
}

/* Concurrently, so that a remote or silent node does not use up the others' time. */
void facts_ask_nodes(struct facts *s)
{
    struct question *all = ARENA_ARRAY(s->a, struct question, 2 * s->node_count + 6);
    uint64_t         deadline_us;
    size_t           count = 0;

    all[count++] = (struct question){s, .about = ABOUT_ALL_LATENCIES};
    all[count++] = (struct question){s, .about = ABOUT_ALL_LOADS};
    all[count++] = (struct question){s, .about = ABOUT_ALL_SESSIONS};
    all[count++] = (struct question){s, .about = ABOUT_ALL_STATEMENTS};
    all[count++] = (struct question){s, .about = ABOUT_ALL_CAUSES};
    if (s->plane->certs != NULL)
        all[count++] = (struct question){s, .about = ABOUT_ALL_CERTIFICATES};
    deadline_us = env_deadline(s->plane->env, QUESTIONS_US + 4 * rpc_farthest_us(s->plane->rpc));
    s->vitals = ARENA_ARRAY(s->a, struct rpc_vitals, s->node_count + 1);
    s->answers = ARENA_ARRAY(s->a, bool, s->node_count + 1);
    s->is_plain = ARENA_ARRAY(s->a, bool, s->node_count + 1);
    for (size_t i = 0; i < s->node_count; i++) {
        if (s->nodes[i].live || s->found[i] == RPC_PRESENT)
            all[count++] = (struct question){s, i, ABOUT_VITALS, deadline_us};
        if (s->nodes[i].live && s->nodes[i].state < NODE_LOST)
            all[count++] = (struct question){s, i, ABOUT_ENCRYPTION, deadline_us};
    }
    fan_out(s->plane->env, "doctor", ask, all, count, sizeof *all);
}

/* Whether a node counts as live only because of its gossip before `since_us`, and is absent from
 * its address. */
static bool has_fading_node(const struct facts *s, uint64_t since_us)
{
    uint64_t waited_us = env_mono_us(s->plane->env) - since_us;

    for (size_t i = 0; i < s->node_count; i++) {
        struct cluster_node now;

        if (s->nodes[i].live && may_be_down(s, &s->nodes[i]) && s->found[i] == RPC_ABSENT &&
            cluster_node(s->cluster, s->nodes[i].id, &now) && now.live &&
            now.silence_us + GOSSIP_DELAY_US >= waited_us && waited_us < 2 * DISCOVERY_US)
            return true;
    }
    return false;
}

/* The rules on ranges rely on gossip, so wait until it reflects a node that has just stopped. */
status facts_find_nodes(struct facts *s)
{
    uint64_t since_us = env_mono_us(s->plane->env);

    TRY_RETURN(list_members(s));
    probe_silent_nodes(s);
    if (!has_fading_node(s, since_us))
        return STATUS_OK;
    while (has_fading_node(s, since_us))
        TRY_RETURN(env_sleep_us(s->plane->env, DISCOVERY_POLL_US));
    TRY_RETURN(list_members(s));
    probe_silent_nodes(s);
    return STATUS_OK;
}

void facts_read_ranges(struct facts *s)
{
    if (!s->lacks_quorum && !s->has_gap)
        s->jobs = job_watch_list(s->plane->env, s->plane->txns, s->a, &s->job_count);
    if (s->jobs != NULL) /* the ranges are available */
        facts_read_catalog(s);
    if (s->jobs != NULL)
        facts_read_slots(s);
    if (s->jobs != NULL && backup_watch_survey(s->plane, s->a, &s->backups))
        s->lack_of_backups = backup_watch_lack(s->plane, s->a, &s->backups);
    refusals_list(s->plane->refusals, s->a, &s->refusals, &s->refusal_count);
    backup_watch_probe(s->plane, s->a, s->backups.locations, s->backups.location_count);
    s->tables = tables_open(s->plane->sql != NULL ? s->plane->catalog : NULL, s->a);
    if (s->jobs != NULL)
        facts_read_sequences(s);
    if (s->jobs != NULL)
        facts_read_changes(s);
    facts_read_budgets(s);
    facts_name_statements(s);
}

void facts_close(struct facts *s)
{
    if (s->tables != NULL)
        tables_close(s->tables);
}
