/* The cause of an error, within a node and between nodes. */
#include "kv/gateway/gateway.h"
#include "tests/unit/rpc/rpc_world.h"
#include "txn/txn.h"

/* ---- a call that fails ---- */

static status fail_call(void *error, UNUSED const struct rpc_peer *from,
                        UNUSED const ProtobufCMessage *m, UNUSED struct arena *arena,
                        UNUSED ProtobufCMessage **answer)
{
    return status_copy(error);
}

/* Node 2 fails a call with `st`, which is freed. Returns the cause that node 1 sees. */
static enum status_cause cause_after_call(status st)
{
    struct world      w;
    struct world_call c = {.from = &w.nodes[1], .to = 2, .method = RPC_CLOCK, .text = ""};
    enum status_cause cause;

    world_open(&w, 2, 1, NULL);
    rpc_on_call(w.nodes[2].rpc, c.method, &rpc__error__descriptor, fail_call, st);
    world_call_start(&c);
    assert_int_equal(sim_run_until(w.s, world_call_done, &c, 10 * (uint64_t)SECOND_US), SIM_DONE);
    assert_int_equal(c.code, status_code(st));
    assert_string_equal(c.message, status_message(st));
    cause = status_cause(c.st);
    assert_int_equal(kv_is_lock_loss(c.st), cause == CAUSE_LOCK_LOSS);
    assert_int_equal(txn_is_concurrent_update(c.st), cause == CAUSE_CONCURRENT_UPDATE);
    st_clear(c.st);
    world_close(&w);
    st_clear(st);
    return cause;
}

/* ---- tests ---- */

static void cause_survives(UNUSED void **state)
{
    for (enum status_cause cause = CAUSE_NONE; cause < STATUS_CAUSE_COUNT; cause++) {
        status st = status_with_cause(status_new(ST_SERIALIZATION, "any text"), cause);

        assert_int_equal(cause_after_call(status_wrap(st, "a prefix")), cause);
    }
    assert_int_equal(cause_after_call(locks_were_lost()), CAUSE_LOCK_LOSS);
    assert_int_equal(cause_after_call(txn_concurrent_update(true)), CAUSE_CONCURRENT_UPDATE);
}

static void static_errors_have_no_cause(UNUSED void **state)
{
    assert_int_equal(status_cause(status_with_cause(STATUS_OK, CAUSE_LOCK_LOSS)), CAUSE_NONE);
    assert_int_equal(status_cause(status_with_cause(STATUS_OOM, CAUSE_CANNOT_SPILL)), CAUSE_NONE);
}

static void unknown_cause_is_dropped(UNUSED void **state)
{
    status st = status_with_cause(status_new(ST_SERIALIZATION, "any text"), STATUS_CAUSE_COUNT);

    assert_int_equal(cause_after_call(st), CAUSE_NONE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("a cause survives wrapping, copying and a call, whatever the text", cause_survives),
        T("success and the static errors take no cause", static_errors_have_no_cause),
        T("a cause of a newer program is dropped", unknown_cause_is_dropped),
    };

    return cmocka_run_group_tests_name("rpc causes", tests, NULL, NULL);
}
