/* The calls between nodes that only a whole node serves: well-formed and full of nonsense. The node
 * makes them to itself. It must answer each, commit afterwards, and stop with nothing left behind.
 * fuzz_peer has the calls of replication and transactions. */
#include "base/assert.h"
#include "cluster/store_keys.pb-c.h"
#include "env/sim.h"
#include "kv/clocks.pb-c.h"
#include "kv/holders.pb-c.h"
#include "range/meta_index.pb-c.h"
#include "range/raft.pb-c.h"
#include "node/node.h"
#include "rpc/rpc.h"
#include "sql/catalog/head.pb-c.h"
#include "sql/catalog/sequence.pb-c.h"
#include "sql/session/sessions.pb-c.h"
#include "tests/common/any_message.h"
#include "txn/txn.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { CALLS_MAX = 200, PATIENCE_US = 60 * 1000 * 1000 };

static const struct service {
    enum rpc_method                   method;
    const ProtobufCMessageDescriptor *request;
} services[] = {
    {RPC_LOCK_HOLDERS, &linera__holders__request__descriptor},
    {RPC_CLOCK, &linera__clocks__poll__descriptor},
    {RPC_RANGE_DIGEST, &kv__digest_request__descriptor},
    {RPC_RANGE_INDEX, &linera__meta__request__descriptor},
    {RPC_CATALOG, &linera__catalog__revoke__descriptor},
    {RPC_SEQUENCE, &sequence__request__descriptor},
    {RPC_SESSIONS, &sessions__request__descriptor},
    {RPC_STORE_KEYS, &cluster__keys_request__descriptor},
};

struct world {
    struct any_source source;
    bool              is_over;
};

static void must(status st)
{
    ASSERT(st_ok(st));
}

static void call(struct env *env, struct node *n, struct any_source *source)
{
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
    const struct service       *s = &services[any_u8(source) % ARRAY_LEN(services)];
    status st = rpc_call(node_rpc(n), node_id(n), s->method, any_message(source, a, s->request),
                         env_deadline(env, PATIENCE_US), NULL, NULL, NULL);

    ASSERT(status_code(st) != ST_OUTCOME_UNKNOWN);
    st_clear(st);
}

static void node_main(struct env *env, void *arg)
{
    struct world       *w = arg;
    struct node_options o = {.store = "/store", .user = "postgres", .sql = {.host = "127.0.0.1"}};
    struct node        *n;
    int64_t             count;

    must(node_start(env, &o, &n));
    for (int i = 0; i < CALLS_MAX && w->source.in.size > 0; i++)
        call(env, n, &w->source);
    must(txn_system_increment(node_txns(n), SLICE_LIT("\x05sum"), 1, &count));
    node_stop(n, 0);
    w->is_over = true;
}

static bool is_over(void *arg)
{
    return ((struct world *)arg)->is_over;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct world w = {.source = {.in = slice_make(data, size)}};
    struct sim  *sim = sim_new(1, &(struct sim_options){.ordered = true});

    (void)sim_add_node(sim, "127.0.0.1", node_main, &w);
    (void)sim_run_until(sim, is_over, &w, (uint64_t)CALLS_MAX * PATIENCE_US);
    ASSERT(w.is_over);
    sim_free(sim);
    return 0;
}
