/* Compressed frames, and delays that are injected. */
#include "base/prng.h"
#include "rpc/distance.h"
#include "rpc/pack.h"
#include "rpc/rpc_internal.h"
#include "tests/unit/rpc/rpc_world.h"

static void put_text(struct buf *plain, struct prng *dice, uint64_t call)
{
    SCOPED(buf) struct buf text = {0};
    Rpc__Error             m;
    size_t                 size = prng_below(dice, call % 16 == 0 ? 300000 : 3000);

    while (text.size < size)
        buf_printf(&text, "row %llu, ", (unsigned long long)prng_below(dice, 50));
    rpc__error__init(&m);
    m.message = (char *)(uintptr_t)buf_cstr(&text);
    frame_put(plain, &(struct frame){.kind = FRAME_REQUEST, .call = call}, &m.base);
}

static void frames_come_back(void **state)
{
    struct packer   *p = packer_new(NULL);
    struct unpacker *u = unpacker_new(NULL, RPC_MESSAGE_MAX);
    struct prng      dice;

    (void)state;
    prng_init(&dice, 1);
    for (uint64_t call = 1; call <= 500; call++) {
        SCOPED(buf) struct buf plain = {0}, packed = {0};
        struct frame           f;
        slice                  payload;

        put_text(&plain, &dice, call);
        for (size_t at = 0; at < plain.size; at += PACK_BLOCK_SIZE) {
            buf_reset(&packed);
            packer_put(p, (struct frame){0},
                       slice_make(plain.data + at, MIN(plain.size - at, (size_t)PACK_BLOCK_SIZE)),
                       &packed);
            assert_st_ok(unpacker_take(u, slice_from(buf_slice(&packed), FRAME_HEADER_SIZE)));
        }
        assert_st_ok(unpacker_next(u, &f, &payload));
        assert_int_equal(f.call, call);
        assert_true(slice_eq(payload, slice_from(buf_slice(&plain), FRAME_HEADER_SIZE)));
    }
    heap_free(p);
    unpacker_free(u);
}

static void noise_is_refused(void **state)
{
    struct prng dice;

    (void)state;
    prng_init(&dice, 1);
    for (int i = 0; i < 500; i++) {
        struct unpacker *u = unpacker_new(NULL, RPC_MESSAGE_MAX);
        char             noise[60];
        struct frame     f;
        slice            payload;
        status           st;

        for (size_t k = 0; k < sizeof noise; k++)
            noise[k] = (char)prng_below(&dice, 256);
        st = unpacker_take(u, slice_make(noise, prng_below(&dice, sizeof noise)));
        if (st_ok(st))
            st = unpacker_next(u, &f, &payload);
        assert_false(st_ok(st));
        st_clear(st);
        unpacker_free(u);
    }
}

static void distant_frames_are_packed(void **state)
{
    struct world w;

    (void)state;
    world_open(&w, 2, 1, NULL);
    for (size_t i = 1; i <= 2; i++)
        sim_link_distance(w.nodes[i].machine, w.nodes[3 - i].machine,
                          (struct sim_distance){.us = 30000});
    assert_int_equal(world_call(&w, 2, 1, "echo"), ST_SUCCESS);
    assert_int_equal(world_call(&w, 1, 2, "big 1000000"), ST_SUCCESS);
    assert_in_range(sim_link_bytes(w.nodes[2].machine, w.nodes[1].machine), 1, 1000000);
    world_close(&w);
}

/* A hello grows with the number of incarnations that it lists. */
static void hellos_are_plain(void **state)
{
    struct world           w;
    struct rpc_incarnation incarnations[30];

    (void)state;
    world_open(&w, 2, 1, NULL);
    sim_link_distance(w.nodes[1].machine, w.nodes[2].machine, (struct sim_distance){.us = 30000});
    assert_int_equal(world_call(&w, 2, 1, "echo"), ST_SUCCESS);
    for (size_t i = 0; i < ARRAY_LEN(incarnations); i++)
        incarnations[i] =
            (struct rpc_incarnation){.incarnation = (i + 1) << RPC_INCARNATION_RANDOM_BITS};
    memcpy(w.nodes[2].rpc->incarnations, incarnations, sizeof incarnations);
    w.nodes[2].rpc->self.incarnation = incarnations[ARRAY_LEN(incarnations) - 1].incarnation;
    w.nodes[2].rpc->incarnation_count = ARRAY_LEN(incarnations);
    assert_int_equal(world_call(&w, 1, 2, "echo"), ST_SUCCESS);
    world_close(&w);
}

/* A starting node has no id yet. The caller treats it as unidentified until the one-shot connection
 * closes. */
static void nothing_is_packed_after_a_hello_without_id(void **state)
{
    struct world      w;
    char              text[600];
    struct world_call oneshot = {
        .from = &w.nodes[1], .host = "n2", .method = RPC_JOIN, .text = text};

    (void)state;
    snprintf(text, sizeof text, "sleep 3000000 %0500d", 0);
    world_open(&w, 1, 1, NULL);
    world_add(&w, 0, 1);
    sim_run_us(w.s, 1000);
    for (size_t i = 1; i <= 2; i++) {
        sim_link_distance(w.nodes[i].machine, w.nodes[3 - i].machine,
                          (struct sim_distance){.us = 30000});
    }
    world_call_start(&oneshot);
    sim_run_us(w.s, SECOND_US);
    assert_int_equal(w.nodes[2].running, 1);
    rpc_set_identity(w.nodes[2].rpc, (const uint8_t[16]){1, 1}, 2, 1);
    rpc_set_address(w.nodes[2].rpc, 1, "n1", WORLD_PORT);
    assert_int_equal(world_call(&w, 2, 1, "echo"), ST_SUCCESS); /* it learns the distance */
    assert_int_equal(sim_run_until(w.s, world_call_done, &oneshot, 10 * SECOND_US), SIM_DONE);
    assert_st_ok(oneshot.st);
    assert_true(oneshot.answer_size > 500);
    world_close(&w);
}

static void delay(void *ctx, uint64_t node_id, struct rpc_fault *out)
{
    (void)ctx, (void)node_id;
    out->delay_us = 40000;
}

static void delays_do_not_add_up(void **state)
{
    struct world      w;
    struct world_call calls[10];
    uint64_t          from_us;

    (void)state;
    world_open(&w, 2, 1, NULL);
    rpc_set_faults(w.nodes[1].rpc, delay, NULL);
    assert_int_equal(world_call(&w, 1, 2, "echo"), ST_SUCCESS);
    for (size_t i = 0; i < ARRAY_LEN(calls); i++) {
        sim_run_us(w.s, 7000);
        calls[i] = (struct world_call){.from = &w.nodes[1], .to = 2, .text = "echo"};
        world_call_start(&calls[i]);
    }
    from_us = sim_now_us(w.s);
    assert_int_equal(sim_run_until(w.s, world_call_done, &calls[9], SECOND_US), SIM_DONE);
    assert_in_range(sim_now_us(w.s) - from_us, 80000, 84000);
    world_close(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("frames of any size come back from their compressed form", frames_come_back),
        T("noise in place of a compressed frame gives no frame", noise_is_refused),
        T("frames to a distant node are compressed", distant_frames_are_packed),
        T("a long hello to a far node is not compressed", hellos_are_plain),
        T("a node that has greeted without an id compresses nothing on that connection",
          nothing_is_packed_after_a_hello_without_id),
        T("an injected delay holds each message up once", delays_do_not_add_up),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
