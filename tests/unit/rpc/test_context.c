/* The context of a request (env/request.h) in fibers, in calls and in frames. */
#include "env/groups.h"
#include "env/request.h"
#include "rpc/frame.h"
#include "rpc/message.h"
#include "tests/unit/rpc/rpc_world.h"

enum { ROLE = 16400 };

static const struct request_context none;

static void assert_same(struct request_context a, struct request_context b)
{
    assert_int_equal(a.client, b.client);
    assert_int_equal(a.trace, b.trace);
    assert_int_equal(a.role, b.role);
    assert_int_equal(a.group, b.group);
    assert_int_equal(a.weight, b.weight);
    assert_int_equal(a.priority, b.priority);
    assert_int_equal(a.spans, b.spans);
}

static void note(struct env *env, void *seen)
{
    *(struct request_context *)seen = env_request(env);
}

/* ---- fibers ---- */

static void note_in_child(struct env *env, void *seen)
{
    struct fiber *child;

    assert_st_ok(env_spawn(env, "child", note, seen, &child));
    env_begin_request(env, ROLE + 1, REQUEST_NORMAL); /* before the child runs */
    fiber_join(child);
}

static void spawn_both_ways(struct env *env, void *arg)
{
    struct request_context own, seen;
    struct fiber          *f;

    (void)arg;
    assert_same(env_request(env), none);
    env_set_request_client(env, 7);
    env_begin_request(env, ROLE, REQUEST_LOW);
    own = env_request(env);
    assert_int_not_equal(own.trace, 0);
    assert_same(own,
                (struct request_context){7, own.trace, ROLE, 0, 0, REQUEST_LOW, REQUEST_NO_SPANS});
    assert_st_ok(env_spawn(env, "heir", note_in_child, &seen, &f));
    fiber_join(f);
    assert_same(seen, own);
    assert_same(env_request(env), own);
    assert_st_ok(env_spawn_service(env, "service", note_in_child, &seen, &f));
    fiber_join(f);
    assert_same(seen, none);
    env_begin_request(env, ROLE, REQUEST_LOW);
    assert_int_not_equal(env_request(env).trace, own.trace);
}

static void fibers_inherit(void **state)
{
    struct world w;

    (void)state;
    world_open(&w, 1, test_seed(1), NULL);
    sim_do(w.s, w.nodes[1].machine, spawn_both_ways, NULL);
    assert_same(env_request(sim_node_env(w.nodes[1].machine)), none);
    world_close(&w);
}

/* ---- calls ---- */

/* A node that notes the context of what it serves, and passes calls on to `next`. */
struct hop {
    struct world_node     *node;
    uint64_t               next; /* 0: nobody */
    struct request_context seen;
};

static status call_next(struct hop *h)
{
    Rpc__Error request;

    rpc__error__init(&request);
    return h->next == 0
               ? STATUS_OK
               : rpc_call(h->node->rpc, h->next, RPC_CLOCK, &request.base, 0, NULL, NULL, NULL);
}

static status serve_hop(void *ctx, const struct rpc_peer *from, const ProtobufCMessage *request,
                        struct arena *a, ProtobufCMessage **answer)
{
    struct hop *h = ctx;

    (void)from, (void)a, (void)answer;
    assert_int_equal(request->n_unknown_fields, 0);
    note(sim_node_env(h->node->machine), &h->seen);
    return call_next(h);
}

static void call_plainly(struct env *env, void *hop)
{
    (void)env;
    assert_st_ok(call_next(hop));
}

static void call_for_request(struct env *env, void *hop)
{
    env_begin_request(env, ROLE, REQUEST_LOW);
    note(env, &((struct hop *)hop)->seen);
    call_plainly(env, hop);
}

static void calls_inherit(void **state)
{
    struct world           w;
    struct hop             hops[] = {{0}, {.next = 2}, {.next = 3}, {0}};
    struct request_context expected;
    struct buf report      SCOPED(buf) = {0};

    (void)state;
    world_open(&w, 3, test_seed(1), NULL);
    for (size_t i = 1; i <= 3; i++) {
        hops[i].node = &w.nodes[i];
        rpc_on_call(w.nodes[i].rpc, RPC_CLOCK, &rpc__error__descriptor, serve_hop, &hops[i]);
    }
    sim_do(w.s, w.nodes[1].machine, call_for_request, &hops[1]);
    expected = hops[1].seen;
    expected.client = 1;
    assert_same(hops[2].seen, expected);
    assert_same(hops[3].seen, expected);

    sim_do(w.s, w.nodes[1].machine, call_plainly, &hops[1]);
    assert_same(hops[3].seen, (struct request_context){.client = 1});

    sim_do(w.s, w.nodes[3].machine, call_for_request,
           &(struct hop){.node = &w.nodes[3], .next = 3});
    assert_int_equal(hops[3].seen.role, ROLE);
    assert_int_equal(hops[3].seen.client, 3);

    sim_report(w.s, &report); /* these calls have made the connections, which keep nothing */
    assert_non_null(strstr(buf_cstr(&report), "rpc link"));
    assert_null(strstr(buf_cstr(&report), "request"));
    world_close(&w);
}

/* ---- frames ---- */

static void frames_carry_it(void **state)
{
    const struct request_context largest = {UINT64_MAX,        UINT64_MAX,       UINT32_MAX,
                                            UINT32_MAX,        GROUP_WEIGHT_MAX, REQUEST_LOW,
                                            REQUEST_LONG_SPANS};
    struct request_context       got;
    struct buf out               SCOPED(buf) = {0};
    Rpc__Error                   m, *unaware;
    slice                        payload;

    (void)state;
    rpc__error__init(&m);
    m.position = 5;
    frame_put_request(&out, &(struct frame){.kind = FRAME_REQUEST}, &none, &m.base);
    assert_int_equal(out.size, FRAME_HEADER_SIZE + rpc__error__get_packed_size(&m));
    buf_reset(&out);
    frame_put_request(&out, &(struct frame){.kind = FRAME_REQUEST}, &largest, &m.base);
    payload = slice_from(buf_slice(&out), FRAME_HEADER_SIZE);

    unaware = rpc__error__unpack(NULL, payload.size, (const uint8_t *)payload.data);
    assert_int_equal(unaware->position, 5);
    assert_int_equal(unaware->base.unknown_fields[0].tag, 2047);
    rpc__error__free_unpacked(unaware, NULL);

    for (size_t size = 2; size < payload.size - rpc__error__get_packed_size(&m); size++)
        assert_st_code(frame_take_context(&(slice){payload.data, size}, &got),
                       ST_PROTOCOL_VIOLATION);
    assert_st_ok(frame_take_context(&payload, &got));
    assert_same(got, largest);
    assert_int_equal(payload.size, rpc__error__get_packed_size(&m));

    payload = SLICE_LIT("\xfa\x7f\x0f\1\0\0\0\0\0\0\0\2\3\11\7\4\5\7"); /* a later version's */
    assert_st_ok(frame_take_context(&payload, &got));
    assert_same(got, (struct request_context){2, 1, 3, 4, 5, REQUEST_LOW, REQUEST_ALL_SPANS});
    assert_int_equal(payload.size, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("a fiber gets a copy of its spawner's context, and a service none", fibers_inherit),
        T("a call is served in its caller's context, over any number of nodes", calls_inherit),
        T("the context in a frame is a field that an unaware reader skips", frames_carry_it),
    };

    return cmocka_run_group_tests_name("request contexts", tests, NULL, NULL);
}
