/* Handshakes: each side identifies itself in a frame that every version can read, and refuses an
 * incompatible peer with a reason that both sides log. */
#include "env/file.h"
#include "rpc/rpc_internal.h"
#include "rpc/vitals.h"

enum { CLUSTER_ID_SIZE = 16, FOREIGN_CALL_US = 5 * 1000 * 1000 };

static void put(struct channel *ch, Rpc__Hello *h)
{
    const struct rpc *r = ch->rpc;
    uint64_t          incarnations[RPC_INCARNATIONS_MAX], found[RPC_INCARNATIONS_MAX];
    size_t            count = h->node_id != 0 ? r->incarnation_count : 0;

    for (size_t i = 0; i < count; i++) {
        incarnations[i] = r->incarnations[i].incarnation;
        found[i] = r->incarnations[i].found;
    }
    ch->has_told_id = h->node_id != 0;
    h->version_min = r->versions.oldest;
    h->version_max = r->versions.newest;
    h->traffic = ch->class;
    h->incarnations = incarnations;
    h->found = found;
    h->n_incarnations = h->n_found = count;
    (void)channel_put(ch, FRAME_HELLO, 0, FRAME_MAGIC, &h->base);
}

static void hello_put(struct channel *ch, uint64_t to_node)
{
    static const uint8_t none[CLUSTER_ID_SIZE];
    struct rpc          *r = ch->rpc;
    Rpc__Hello           h = RPC__HELLO__INIT;

    if (memcmp(r->cluster_id, none, sizeof none) != 0) {
        h.cluster_id.data = r->cluster_id;
        h.cluster_id.len = sizeof r->cluster_id;
    }
    h.node_id = r->self.node_id;
    h.incarnation = r->self.incarnation;
    h.to_node = to_node;
    h.recovered = r->recovered;
    if (ch->is_question) {
        h.wall_us = env_wall_us(r->env);
        h.sync_us = env_disk_sync_us(r->env);
        h.clock_stopped = hlc_is_stopped(r->options.clock);
    }
    put(ch, &h);
}

/* A node that belongs to no cluster yet may talk to any node. */
static status check_cluster(const struct rpc *r, const Rpc__Hello *h)
{
    if (h->cluster_id.len == 0 || r->self.node_id == 0)
        return STATUS_OK;
    if (h->cluster_id.len == CLUSTER_ID_SIZE &&
        memcmp(h->cluster_id.data, r->cluster_id, CLUSTER_ID_SIZE) == 0)
        return STATUS_OK;
    return status_new(ST_INVALID_AUTHORIZATION, "the nodes belong to different clusters");
}

static status take_hello(struct channel *ch, const struct frame *f, const Rpc__Hello *h)
{
    TRY_RETURN(channel_agree_version(ch, h));
    TRY_RETURN(check_cluster(ch->rpc, h));
    /* Compare with the timestamps of its previous incarnation before recording this one's clock. */
    TRY_RETURN(channel_check_clock(ch, f));
    if (ch->rpc->primary != NULL) {
        TRY_RETURN(worker_check_peer(ch, h));
    } else {
        TRY_RETURN(incarnation_check(ch->rpc, h));
        incarnation_note(ch->rpc, h, f->clock);
    }
    TRY_RETURN(channel_adopt_clock(ch, f));
    ch->peer = (struct rpc_peer){.node_id = h->node_id, .incarnation = h->incarnation};
    if (h->node_id != 0)
        ch->reader.payload_max = RPC_MESSAGE_MAX;
    return STATUS_OK;
}

static status read_hello(struct channel *ch, uint64_t deadline_us, struct frame *f,
                         Rpc__Hello **out)
{
    ProtobufCMessage *message;
    slice             payload;
    status            st = channel_read(ch, deadline_us, f, &payload);

    if (st_ok(st) && f->kind == FRAME_ERROR)
        return error_get(env_heap(ch->rpc->env), payload);
    if (status_code(st) == ST_CORRUPT || status_code(st) == ST_LIMIT_EXCEEDED ||
        (st_ok(st) && (f->kind != FRAME_HELLO || f->call != FRAME_MAGIC))) {
        st_clear(st);
        if (ch->rpc->tls == NULL && ch->reader.data[0] == TLS_FIRST_BYTE)
            return status_new(ST_PROTOCOL_VIOLATION,
                              "the other side speaks TLS, and this node has no certificates");
        return status_new(ST_PROTOCOL_VIOLATION, "the other side is not a node of LineraDB");
    }
    TRY_RETURN(st);
    TRY_RETURN(
        message_unpack(&ch->rpc->types, &rpc__hello__descriptor, payload, ch->scratch, &message));
    *out = (Rpc__Hello *)message;
    return fault_on_hello(ch, (*out)->node_id, deadline_us);
}

status hello_ask(struct channel *ch, uint64_t to_node, uint64_t deadline_us)
{
    struct frame f;
    Rpc__Hello  *h;
    status       st;

    TRY_RETURN(secure_connect(ch, deadline_us));
    hello_put(ch, to_node);
    TRY_RETURN(channel_flush(ch, deadline_us));
    st = read_hello(ch, deadline_us, &f, &h);
    if (status_code(st) == ST_OBJECT_IN_USE && ch->rpc->primary == NULL)
        rpc_tell_refused(ch->rpc, st);
    TRY_RETURN(st);
    if (to_node != 0 && h->node_id != to_node)
        return status_new(ST_INVALID_AUTHORIZATION, "node %llu answers there, not node %llu",
                          (unsigned long long)h->node_id, (unsigned long long)to_node);
    st = take_hello(ch, &f, h);
    if (status_code(st) == ST_OBJECT_IN_USE) { /* tell it now: it may know no address to dial */
        channel_put_error(ch, 0, st);
        st_clear(channel_flush(ch, deadline_us));
    }
    return st;
}

status hello_ask_admission(struct channel *ch, const uint8_t cluster_id[CLUSTER_ID_SIZE],
                           uint64_t node_id, uint64_t deadline_us)
{
    const struct rpc_incarnation *now = &ch->rpc->incarnations[ch->rpc->incarnation_count - 1];
    uint8_t                       id[CLUSTER_ID_SIZE];
    struct frame                  f;
    Rpc__Hello                    h = RPC__HELLO__INIT, *answer;

    memcpy(id, cluster_id, sizeof id);
    h.cluster_id = (ProtobufCBinaryData){sizeof id, id};
    h.node_id = node_id;
    h.incarnation = now->incarnation;
    h.recovered = now->found;
    h.is_question = true;
    TRY_RETURN(secure_connect(ch, deadline_us));
    put(ch, &h);
    TRY_RETURN(channel_flush(ch, deadline_us));
    return read_hello(ch, deadline_us, &f, &answer);
}

status hello_ask_for(struct channel *ch, uint64_t node_id, uint64_t deadline_us,
                     struct rpc_vitals *out)
{
    struct rpc  *r = ch->rpc;
    uint64_t     sent_us;
    struct frame f;
    Rpc__Hello   h = RPC__HELLO__INIT, *answer;

    h.cluster_id = (ProtobufCBinaryData){sizeof r->cluster_id, r->cluster_id};
    h.node_id = r->self.node_id;
    h.incarnation = r->self.incarnation;
    h.recovered = r->recovered;
    h.to_node = node_id;
    h.is_question = true;
    TRY_RETURN(secure_connect(ch, deadline_us));
    put(ch, &h);
    sent_us = env_mono_us(r->env);
    TRY_RETURN(channel_flush(ch, deadline_us));
    TRY_RETURN(read_hello(ch, deadline_us, &f, &answer));
    out->is_known = true;
    out->clock_stopped = answer->clock_stopped;
    out->sync_us = answer->sync_us;
    out->round_trip_us = env_mono_us(r->env) - sent_us;
    out->clock_offset_us =
        (int64_t)(answer->wall_us - (env_wall_us(r->env) - out->round_trip_us / 2));
    return STATUS_OK;
}

static status check_addressee(const struct rpc *r, const Rpc__Hello *h)
{
    status foreign = h->is_question ? check_cluster(r, h) : STATUS_OK;

    if (!st_ok(foreign)) {
        st_clear(foreign);
        return status_new(ST_WRONG_STATE, "this is a node of another cluster");
    }
    if (h->to_node == 0 || h->to_node == r->self.node_id)
        return STATUS_OK;
    if (r->self.node_id == 0)
        return status_new(ST_INVALID_AUTHORIZATION, "this node has no id yet, and is not node %llu",
                          (unsigned long long)h->to_node);
    return status_new(ST_INVALID_AUTHORIZATION, "this is node %llu, not node %llu",
                      (unsigned long long)r->self.node_id, (unsigned long long)h->to_node);
}

/* A node that is starting also responds, as soon as it has loaded its peer records. */
static status answer_question(struct channel *ch, const Rpc__Hello *h, uint64_t deadline_us)
{
    struct rpc *r = ch->rpc;
    status      st = STATUS_OK;

    ch->is_question = true;
    if (h->to_node != 0)
        return check_addressee(r, h);
    TRY_RETURN(channel_agree_version(ch, h));
    while (!r->answers_admissions && !r->stopping && st_ok(st))
        st = env_wait(r->env, &r->changed, deadline_us);
    TRY_RETURN(st);
    TRY_RETURN(check_cluster(r, h));
    return incarnation_check(r, h);
}

static void note_foreign_call(struct rpc *r, const Rpc__Hello *h)
{
    status st = check_cluster(r, h);

    if (!st_ok(st) && h->to_node != 0) {
        r->foreign_caller = h->node_id;
        r->foreign_call_us = env_mono_us(r->env);
    }
    st_clear(st);
}

uint64_t rpc_foreign_caller(const struct rpc *r)
{
    return env_mono_us(r->env) - r->foreign_call_us < FOREIGN_CALL_US ? r->foreign_caller : 0;
}

static status check_hello(struct channel *ch, const struct frame *f, const Rpc__Hello *h,
                          uint64_t deadline_us)
{
    TRY_RETURN(secure_check_peer(ch));
    if (h->traffic >= RPC_CLASS_COUNT)
        return status_new(ST_PROTOCOL_VIOLATION, "class %u is not known", h->traffic);
    if (h->is_question && ch->rpc->primary == NULL)
        return answer_question(ch, h, deadline_us);
    note_foreign_call(ch->rpc, h);
    TRY_RETURN(check_addressee(ch->rpc, h));
    return take_hello(ch, f, h);
}

status hello_answer(struct channel *ch, uint64_t deadline_us, bool *is_link)
{
    struct frame f;
    Rpc__Hello  *h;
    status       st;

    TRY_RETURN(read_hello(ch, deadline_us, &f, &h));
    st = check_hello(ch, &f, h, deadline_us);
    if (!st_ok(st)) {
        channel_put_error(ch, 0, st);
        st_clear(channel_flush(ch, deadline_us));
        return st;
    }
    ch->class = (enum rpc_class)h->traffic;
    ch->metrics = metrics_of(ch->rpc, ch->class);
    *is_link = h->to_node != 0;
    return STATUS_OK;
}

void hello_welcome(struct channel *ch)
{
    hello_put(ch, 0);
}
