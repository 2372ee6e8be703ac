/* Any bytes from another node, against a node that serves calls and against one that waits for an
 * answer. The first byte chooses: who is attacked, and whether the rest is the stream itself, the
 * stream behind a good hello, or the payloads of frames that are well-formed otherwise. When the
 * peer has gone, nothing may be left behind: no connection, call or fiber. */
#include "base/assert.h"
#include "base/crc32c.h"
#include "env/net.h"
#include "env/sim/sim.h"
#include "rpc/rpc.pb-c.h"
#include "rpc/rpc_internal.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { PORT = 7432, LIAR_PORT = 7433, FRAMES_MAX = 64, SECOND_US = 1000 * 1000 };

static struct {
    struct sim      *s;
    struct sim_node *node, *peer;
    struct rpc      *rpc;
    struct hlc      *clock;
    struct listener *liar;
    size_t           fibers; /* of the node at rest */
} world;

static uint64_t wall_us(void *ctx)
{
    return env_wall_us(ctx);
}

static uint64_t mono_us(void *ctx)
{
    return env_mono_us(ctx);
}

static void must(status st)
{
    ASSERT(st_ok(st));
}

static void on_message(void *ctx, const struct rpc_peer *from, const ProtobufCMessage *message)
{
    (void)ctx;
    ASSERT(from->node_id != 0);
    ASSERT(protobuf_c_message_check(message));
}

static status on_call(void *ctx, const struct rpc_peer *from, const ProtobufCMessage *request,
                      struct arena *arena, ProtobufCMessage **answer)
{
    (void)ctx;
    (void)from;
    (void)arena;
    ASSERT(protobuf_c_message_check(request));
    *answer = (ProtobufCMessage *)(uintptr_t)request;
    return env_sleep_us(sim_node_env(world.node), 10);
}

static void node_main(struct env *env, void *arg)
{
    static const uint8_t cluster[16] = {1};
    struct hlc_options   clock = {.wall_us = wall_us, .mono_us = mono_us, .source_ctx = env};
    struct rpc_options   o = {.host = "node", .port = PORT};

    (void)arg;
    must(hlc_new(env_heap(env), &clock, &world.clock));
    o.clock = world.clock;
    must(rpc_start(env, &o, &world.rpc));
    rpc_set_identity(world.rpc, cluster, 1, 1);
    rpc_on_message(world.rpc, RPC_RAFT, &rpc__error__descriptor, on_message, NULL);
    rpc_on_call(world.rpc, RPC_KV, &rpc__error__descriptor, on_call, NULL);
    rpc_on_call(world.rpc, RPC_JOIN, &rpc__hello__descriptor, on_call, NULL);
}

static void peer_main(struct env *env, void *arg)
{
    (void)arg;
    must(env_listen(env, "peer", LIAR_PORT, &world.liar));
}

static void world_make(void)
{
    if (world.s != NULL)
        return;
    world.s = sim_new(1, NULL);
    world.node = sim_add_node(world.s, "node", node_main, NULL);
    world.peer = sim_add_node(world.s, "peer", peer_main, NULL);
    sim_run_us(world.s, 10000);
    world.fibers = env_fiber_count(sim_node_env(world.node));
}

/* ---- what the peer says ---- */

static uint8_t take_u8(slice *in)
{
    uint8_t v = in->size > 0 ? (uint8_t)in->data[0] : 0;

    *in = slice_from(*in, 1);
    return v;
}

/* A frame around any payload. */
static void put_frame(struct buf *out, const struct frame *f, slice payload)
{
    struct buf head;
    char      *p;

    buf_init(&head, NULL);
    frame_put(&head, f, NULL);
    put_u32le(head.data + 4, crc32c(0, payload.data, payload.size));
    put_u32le(head.data + 8, (uint32_t)payload.size);
    put_u32le(head.data, crc32c(0, head.data + 4, FRAME_HEADER_SIZE - 4));
    p = buf_reserve(out, head.size + payload.size);
    memcpy(p, head.data, head.size);
    if (payload.size > 0)
        memcpy(p + head.size, payload.data, payload.size);
    buf_advance(out, head.size + payload.size);
    buf_deinit(&head);
}

static void put_hello(struct buf *out, uint8_t choice, bool asks)
{
    static uint8_t cluster[16] = {1};
    struct frame   f = {.kind = FRAME_HELLO, .version = RPC_VERSION_MAX, .call = FRAME_MAGIC};
    Rpc__Hello     h = RPC__HELLO__INIT;

    h.version_min = h.version_max = RPC_VERSION_MAX;
    h.cluster_id.data = cluster;
    h.cluster_id.len = sizeof cluster;
    h.node_id = choice % 4 == 0 && asks ? 0 : 2;
    h.incarnation = 1;
    h.traffic = choice / 4 % RPC_CLASS_COUNT;
    h.to_node = asks && choice % 2 == 0 ? 1 : 0;
    frame_put(out, &f, &h.base);
}

static void put_frames(struct buf *out, slice in)
{
    static const uint16_t methods[] = {RPC_RAFT, RPC_KV, RPC_JOIN, RPC_GOSSIP, 0, 63, 64, 65535};

    for (int i = 0; i < FRAMES_MAX && in.size > 0; i++) {
        uint8_t      what = take_u8(&in);
        struct frame f = {.kind = (enum frame_kind)(1 + what % 10),
                          .version = RPC_VERSION_MAX,
                          .method = methods[what / 16 % ARRAY_LEN(methods)],
                          .call = take_u8(&in) % 8,
                          .clock = take_u8(&in) == 255 ? UINT64_MAX : 0};
        size_t       size = take_u8(&in) % 64;
        slice        payload = SLICE_EMPTY;

        (void)take_bytes(&in, MIN(in.size, size), &payload);
        put_frame(out, &f, payload);
    }
}

/* ---- a run ---- */

struct attack {
    struct buf   bytes;
    struct conn *conn;
    bool         done;
};

static void talk(struct env *env, struct attack *a)
{
    slice  part = buf_slice(&a->bytes);
    char   answer[1000];
    size_t n = 1;
    status st = conn_write(a->conn, &part, 1, env_deadline(env, SECOND_US));

    while (st_ok(st) && n > 0)
        st = conn_read(a->conn, answer, sizeof answer, env_deadline(env, 5000), &n);
    st_clear(st);
    conn_close(a->conn);
    a->done = true;
}

static void attack_server(struct env *env, void *arg)
{
    struct attack *a = arg;

    must(env_connect(env, "node", PORT, 0, &a->conn));
    talk(env, a);
}

static void attack_caller(struct env *env, void *arg)
{
    struct attack *a = arg;

    must(env_accept(world.liar, &a->conn));
    talk(env, a);
}

static void call_the_liar(struct env *env, void *arg)
{
    SCOPED(arena) struct arena *arena = arena_new(env_heap(env), NULL);
    Rpc__Error                  request;
    ProtobufCMessage           *answer = NULL;
    status                      st;

    (void)arg;
    rpc__error__init(&request);
    st = rpc_call_address(world.rpc, "peer", LIAR_PORT, RPC_JOIN, &request.base,
                          env_deadline(env, SECOND_US), arena, &rpc__error__descriptor, &answer);
    ASSERT(!st_ok(st) || protobuf_c_message_check(answer));
    st_clear(st);
}

static bool is_at_rest(void *arg)
{
    const struct attack *a = arg;

    return a->done && world.rpc->users == 0 &&
           env_fiber_count(sim_node_env(world.node)) == world.fibers;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    slice         in = slice_make(data, size);
    struct attack a = {0};
    uint8_t       mode = take_u8(&in);
    bool          asks = mode % 4 != 3;

    world_make();
    buf_init(&a.bytes, NULL);
    if (mode % 8 != 0)
        put_hello(&a.bytes, mode / 8, asks);
    if (mode % 8 < 2)
        buf_append_slice(&a.bytes, in);
    else
        put_frames(&a.bytes, in);
    if (!asks)
        must(env_spawn(sim_node_env(world.node), "call", call_the_liar, NULL, NULL));
    must(env_spawn(sim_node_env(world.peer), "attack", asks ? attack_server : attack_caller, &a,
                   NULL));
    ASSERT(sim_run_until(world.s, is_at_rest, &a, 60 * (uint64_t)SECOND_US) == SIM_DONE);
    ASSERT(hlc_wall_us(hlc_last(world.clock)) < env_wall_us(sim_node_env(world.node)) + SECOND_US);
    buf_deinit(&a.bytes);
    return 0;
}
