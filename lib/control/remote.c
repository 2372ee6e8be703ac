#include "control/remote.h"

#include "cluster/membership.h"
#include "control/remote.pb-c.h"
#include "env/process.h"
#include "sql/session/monitor/timing.h"

enum { TIMEOUT_US = 750 * 1000 };

typedef Linera__Remote__Answer  answer_message;
typedef Linera__Remote__Cut     cut_message;
typedef Linera__Remote__Request request_message;
typedef Linera__Remote__Sample  sample_message;
typedef Linera__Remote__Slots   slots_message;

/* ---- serving ---- */

static status malformed(void)
{
    return status_new(ST_PROTOCOL_VIOLATION, "a request of another node's console is malformed");
}

static void tell_limits(const struct control_plane *p, answer_message *out)
{
    struct process_usage process = env_process_usage(p->env);

    out->cores = process.cores;
    out->memory_limit_bytes = process.memory_limit_bytes;
    if (p->sql != NULL)
        out->connection_limit = sql_server_sessions_limit(p->sql);
}

static status tell_samples(const struct control_plane *p, const slots_message *m, struct arena *a,
                           answer_message *out)
{
    bool                     is_own = m->owner_id == 0 || m->owner_id == cluster_self(p->cluster);
    const struct throughput *t =
        is_own ? p->throughput : throughput_find_copy(p->throughput, m->owner_id);

    if (m->count > THROUGHPUT_COARSE_SLOTS)
        return malformed();
    if (m->with_limits)
        tell_limits(p, out);
    out->samples = ARENA_ARRAY(a, sample_message *, m->count + 1);
    for (uint32_t i = 0; t != NULL && i < m->count; i++) {
        const struct throughput_sample *s = throughput_at(t, m->step_us, m->first + i);
        sample_message                 *to;

        if (s == NULL)
            continue;
        to = out->samples[out->n_samples++] = ARENA_NEW(a, sample_message);
        linera__remote__sample__init(to);
        to->slot = s->slot;
        to->statements = s->statements;
        to->errors = s->errors;
        to->p50_us = s->p50_us;
        to->p99_us = s->p99_us;
        to->cpu_us = s->cpu_us;
        to->memory_kib = s->memory_kib;
        to->connections = s->connections;
        to->disk_mib = s->disk_mib;
        to->sync_us = s->sync_us;
        to->round_trip_us = s->round_trip_us;
    }
    return STATUS_OK;
}

static status apply_cut(struct faults *all, const cut_message *m)
{
    struct node_fault f = {.kind = NODE_FAULT_PARTITION,
                           .in = true,
                           .out = true,
                           .peer_count = m->n_peers,
                           .for_ms = m->for_ms};

    if (m->n_peers == 0 || m->n_peers > NODE_FAULT_PEERS_MAX)
        return malformed();
    memcpy(f.peers, m->peers, m->n_peers * sizeof *f.peers);
    return faults_add(all, &f);
}

static status serve(void *plane, const struct rpc_peer *from, const ProtobufCMessage *request,
                    struct arena *a, ProtobufCMessage **out)
{
    const struct control_plane *p = plane;
    const request_message      *m = (const request_message *)request;
    answer_message             *answer = ARENA_NEW(a, answer_message);

    (void)from;
    linera__remote__answer__init(answer);
    *out = &answer->base;
    if (m->what_case == LINERA__REMOTE__REQUEST__WHAT_SLOTS)
        return tell_samples(p, m->slots, a, answer);
    if (p->faults == NULL)
        return status_new(ST_UNDEFINED_OBJECT, "node %llu was not started with --chaos",
                          (unsigned long long)cluster_self(p->cluster));
    if (m->what_case == LINERA__REMOTE__REQUEST__WHAT_CUT)
        return apply_cut(p->faults, m->cut);
    if (m->what_case == LINERA__REMOTE__REQUEST__WHAT_HEAL)
        faults_end_all(p->faults);
    else if (m->what_case == LINERA__REMOTE__REQUEST__WHAT_KILL)
        faults_kill(p->faults);
    else
        return malformed();
    return STATUS_OK;
}

void remote_start(struct control_plane *p)
{
    rpc_on_call(p->rpc, RPC_CONSOLE, &linera__remote__request__descriptor, serve, p);
}

void remote_stop(struct control_plane *p)
{
    if (p->rpc != NULL)
        rpc_off(p->rpc, RPC_CONSOLE);
}

/* ---- calling ---- */

static status ask(struct control_plane *p, uint64_t node_id, const request_message *m,
                  struct arena *a, ProtobufCMessage **out)
{
    if (node_id == cluster_self(p->cluster))
        return serve(p, NULL, &m->base, a, out);
    return rpc_call(p->rpc, node_id, RPC_CONSOLE, &m->base, env_deadline(p->env, TIMEOUT_US), a,
                    &linera__remote__answer__descriptor, out);
}

status remote_throughput(struct control_plane *p, uint64_t node_id,
                         const struct remote_slots *slots, struct throughput_sample *out)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(p->env), NULL);
    request_message             m = LINERA__REMOTE__REQUEST__INIT;
    slots_message               wanted = LINERA__REMOTE__SLOTS__INIT;
    ProtobufCMessage           *message;
    const answer_message       *answer;

    wanted.step_us = slots->step_us;
    wanted.first = slots->first;
    wanted.count = slots->count;
    wanted.owner_id = slots->owner_id;
    wanted.with_limits = slots->limits != NULL;
    m.what_case = LINERA__REMOTE__REQUEST__WHAT_SLOTS;
    m.slots = &wanted;
    TRY_RETURN(ask(p, node_id, &m, a, &message));
    answer = (const answer_message *)message;
    if (slots->limits != NULL)
        *slots->limits = (struct remote_limits){answer->cores, answer->memory_limit_bytes,
                                                answer->connection_limit};
    for (size_t i = 0; i < answer->n_samples; i++) {
        const sample_message *s = answer->samples[i];

        if (s->slot - slots->first < slots->count)
            out[s->slot - slots->first] = (struct throughput_sample){
                s->slot,       s->statements,  s->errors,   s->p50_us,  s->p99_us,       s->cpu_us,
                s->memory_kib, s->connections, s->disk_mib, s->sync_us, s->round_trip_us};
    }
    return STATUS_OK;
}

static status order(struct control_plane *p, uint64_t node_id, const request_message *m)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(p->env), NULL);
    ProtobufCMessage           *answer;

    return ask(p, node_id, m, a, &answer);
}

status remote_cut(struct control_plane *p, uint64_t node_id, const struct node_fault *f)
{
    request_message   m = LINERA__REMOTE__REQUEST__INIT;
    cut_message       cut = LINERA__REMOTE__CUT__INIT;
    struct node_fault copy = *f;

    cut.peers = copy.peers;
    cut.n_peers = copy.peer_count;
    cut.for_ms = copy.for_ms;
    m.what_case = LINERA__REMOTE__REQUEST__WHAT_CUT;
    m.cut = &cut;
    return order(p, node_id, &m);
}

status remote_heal(struct control_plane *p, uint64_t node_id)
{
    request_message m = LINERA__REMOTE__REQUEST__INIT;

    m.what_case = LINERA__REMOTE__REQUEST__WHAT_HEAL;
    return order(p, node_id, &m);
}

status remote_kill(struct control_plane *p, uint64_t node_id)
{
    request_message m = LINERA__REMOTE__REQUEST__INIT;

    m.what_case = LINERA__REMOTE__REQUEST__WHAT_KILL;
    return order(p, node_id, &m);
}
