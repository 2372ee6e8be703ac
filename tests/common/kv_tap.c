#include "tests/common/kv_tap.h"

#include "kv/kv.pb-c.h"
#include "rpc/rpc_internal.h"
#include "tests/common/test.h"

enum { LOOK_US = 200 };

/* One method of one node. */
struct tap_hook {
    struct kv_tap *tap;
    struct env    *env;
    struct rpc    *rpc;
    uint64_t       node;
    struct handler inner;
};

struct copy {
    struct tap_hook *hook;
    struct rpc_peer  from;
    slice            packed;
};

struct kv_tap {
    kv_tap_fn      *show;
    void           *ctx;
    struct arena   *arena; /* has the tap itself */
    struct tap_hook hooks[TAP_NODES_MAX + 1][3];
    bool            is_cut[TAP_NODES_MAX + 1], is_muted[TAP_NODES_MAX + 1];
    struct hmap     copies;  /* by name_of() */
    slice           awaited; /* the name of the call to hold; empty: none */
    bool            holds_answer, is_holding;
};

struct kv_tap *kv_tap_new(kv_tap_fn *show, void *ctx)
{
    struct arena  *a = arena_new(NULL, NULL);
    struct kv_tap *t = ARENA_NEW(a, struct kv_tap);

    *t = (struct kv_tap){.show = show, .ctx = ctx, .arena = a};
    hmap_init(&t->copies, NULL);
    return t;
}

void kv_tap_free(struct kv_tap *t)
{
    if (t == NULL)
        return;
    hmap_deinit(&t->copies);
    arena_free(t->arena);
}

static slice name_of(struct kv_tap *t, uint64_t from, uint64_t to, const char *kind)
{
    return slice_cstr(arena_printf(t->arena, "%d %d %s", (int)from, (int)to, kind));
}

static const char *kind_of(const ProtobufCMessage *m)
{
    if (m->descriptor != &kv__request__descriptor)
        return "bulk";
    return protobuf_c_message_descriptor_get_field(m->descriptor, ((const Kv__Request *)m)->of_case)
        ->name;
}

static bool is_lost(const struct tap_hook *d, uint64_t from)
{
    return d->tap->is_cut[from] || d->tap->is_cut[d->node];
}

/* The network does not know that a caller has timed out. */
static void await_release(struct tap_hook *d)
{
    d->tap->awaited = SLICE_EMPTY;
    d->tap->is_holding = true;
    while (d->tap->is_holding) {
        st_clear(env_sleep_us(d->env, LOOK_US));
        env_cancel_clear(d->env);
    }
}

static status serve(struct tap_hook *d, const struct rpc_peer *from,
                    const ProtobufCMessage *request, struct arena *a, ProtobufCMessage **answer)
{
    struct tapped m = {
        .from = from->node_id, .to = d->node, .kind = kind_of(request), .request = request};

    d->tap->show(d->tap->ctx, &m);
    m.error = d->inner.on_call(d->inner.ctx, from, request, a, answer);
    m.answer = st_ok(m.error) ? *answer : NULL;
    m.is_served = true;
    d->tap->show(d->tap->ctx, &m);
    return m.error;
}

static status on_call(void *ctx, const struct rpc_peer *from, const ProtobufCMessage *request,
                      struct arena *a, ProtobufCMessage **answer)
{
    struct tap_hook *d = ctx;
    struct kv_tap   *t = d->tap;
    slice            name = name_of(t, from->node_id, d->node, kind_of(request));
    struct copy     *c = ARENA_NEW(t->arena, struct copy);
    bool             is_held = slice_eq(name, t->awaited);
    status           st;

    if (is_lost(d, from->node_id)) {
        while (is_lost(d, from->node_id))
            TRY_RETURN(env_sleep_us(d->env, LOOK_US));
        return status_new(ST_OUTCOME_UNKNOWN, "the call was lost");
    }
    *c = (struct copy){d, *from, message_pack(request, t->arena)};
    hmap_put(&t->copies, name, c);
    if (is_held && !t->holds_answer)
        await_release(d);
    st = serve(d, from, request, a, answer);
    if (is_held && t->holds_answer)
        await_release(d);
    return st;
}

static void on_message(void *ctx, const struct rpc_peer *from, const ProtobufCMessage *message)
{
    struct tap_hook *d = ctx;

    if (is_lost(d, from->node_id) ||
        (d->tap->is_muted[from->node_id] && !((const Kv__End *)message)->is_report))
        return;
    d->tap->show(
        d->tap->ctx,
        &(struct tapped){.from = from->node_id, .to = d->node, .kind = "end", .request = message});
    d->inner.on_message(d->inner.ctx, from, message);
}

void kv_tap_attach(struct kv_tap *t, uint64_t node, struct env *env, struct rpc *rpc)
{
    static const enum rpc_method methods[] = {RPC_KV, RPC_KV_END, RPC_KV_BULK};

    for (size_t i = 0; i < ARRAY_LEN(methods); i++) {
        struct handler *h = &rpc->handlers[methods[i]];

        t->hooks[node][i] = (struct tap_hook){t, env, rpc, node, *h};
        h->ctx = &t->hooks[node][i];
        h->on_call = on_call;
        h->on_message = on_message;
    }
}

void kv_tap_cut(struct kv_tap *t, uint64_t node, bool is_cut)
{
    t->is_cut[node] = is_cut;
}

void kv_tap_mute(struct kv_tap *t, uint64_t node)
{
    t->is_muted[node] = true;
}

void kv_tap_hold(struct kv_tap *t, uint64_t from, uint64_t to, const char *kind, bool holds_answer)
{
    assert_false(t->is_holding);
    t->awaited = name_of(t, from, to, kind);
    t->holds_answer = holds_answer;
}

void kv_tap_release(struct kv_tap *t)
{
    assert_true(t->is_holding);
    t->is_holding = false;
}

static void repeat_main(struct env *env, void *arg)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);
    const struct copy          *c = arg;
    ProtobufCMessage           *request, *answer = NULL;

    assert_st_ok(message_unpack(&c->hook->rpc->types, c->hook->inner.type, c->packed, a, &request));
    st_clear(serve(c->hook, &c->from, request, a, &answer));
}

void kv_tap_repeat(struct kv_tap *t, uint64_t from, uint64_t to, const char *kind)
{
    struct copy *c = hmap_get(&t->copies, name_of(t, from, to, kind));

    assert_non_null(c);
    assert_st_ok(env_spawn(c->hook->env, "repeated call", repeat_main, c, NULL));
}
