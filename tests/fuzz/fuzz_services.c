/* The inter-node calls that only a complete node serves, with well-formed but meaningless content.
 * The node sends them to itself. It must respond to each, still commit afterwards, and stop without
 * leaks. fuzz_peer covers the calls of replication and transactions. */
#include "audit/audit.pb-c.h"
#include "backup/capture.pb-c.h"
#include "base/assert.h"
#include "cluster/events.pb-c.h"
#include "cluster/store_keys.pb-c.h"
#include "cluster/zones/zones.pb-c.h"
#include "control/remote.pb-c.h"
#include "control/monitor/survey.pb-c.h"
#include "env/sim/sim.h"
#include "retention/erasure.pb-c.h"
#include "kv/bulk.pb-c.h"
#include "kv/catalog_lease.pb-c.h"
#include "kv/clocks.pb-c.h"
#include "kv/feed.pb-c.h"
#include "kv/holders.pb-c.h"
#include "kv/read_lease.pb-c.h"
#include "range/meta_index.pb-c.h"
#include "range/replica/raft.pb-c.h"
#include "node/node.h"
#include "forward/forward.pb-c.h"
#include "range/pb.h"
#include "rpc/rpc.h"
#include "sql/catalog/cache/head.pb-c.h"
#include "sql/catalog/sequences/sequence.pb-c.h"
#include "rpc/rpc.pb-c.h"
#include "sql/exec/distributed/distributed.pb-c.h"
#include "sql/notify/notify.pb-c.h"
#include "sql/session/server/sessions.pb-c.h"
#include "tests/common/any_message.h"
#include "trace/trace.pb-c.h"
#include "txn/commit_token.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { CALLS_MAX = 200, PATIENCE_US = 60 * 1000 * 1000 };

static const struct service {
    enum rpc_method                   method;
    const ProtobufCMessageDescriptor *request;
    bool                              is_one_way;
} services[] = {
    {RPC_LOCK_HOLDERS, &linera__holders__request__descriptor, false},
    {RPC_CLOCK, &linera__clocks__poll__descriptor, false},
    {RPC_RANGE_DIGEST, &kv__digest_request__descriptor, false},
    {RPC_RANGE_INDEX, &linera__meta__request__descriptor, false},
    {RPC_SEQUENCE, &sequence__request__descriptor, false},
    {RPC_SESSIONS, &sessions__request__descriptor, false},
    {RPC_STORE_KEYS, &cluster__keys_request__descriptor, false},
    {RPC_CATALOG_LEASE, &linera__lease__request__descriptor, false},
    {RPC_LOAN, &linera__read_lease__request__descriptor, false},
    {RPC_KV_BULK, &bulk__request__descriptor, false},
    {RPC_SHIP, &forward__request__descriptor, false},
    {RPC_SHIP_END, &forward__keepalive__descriptor, true},
    {RPC_HOT_INDEX, &linera__catalog__hot_index__descriptor, true},
    {RPC_TRACES, &linera__trace__query__descriptor, false},
    {RPC_SURVEY, &survey__request__descriptor, false},
    {RPC_AUDIT, &audit__request__descriptor, false},
    {RPC_BACKUP, &linera__capture__order__descriptor, false},
    {RPC_CONSOLE, &linera__remote__request__descriptor, false},
    {RPC_ERASE, &linera__erasure__question__descriptor, false},
    {RPC_EVENTS, &linera__events__cursor__descriptor, false},
    {RPC_NOTIFY, &notify__message__descriptor, true},
    {RPC_PIECE, &distributed__request__descriptor, false},
    {RPC_RANGE_COMMITS, &kv__range_numbers__descriptor, false},
    {RPC_ROUND_TRIPS, &rpc__round_trips__descriptor, false},
    {RPC_ZONES, &cluster__zone_question__descriptor, false},
    {RPC_FEED, &linera__feed__request__descriptor, false},
};

struct world {
    struct any_source source;
    bool              is_over;
    /* The current remote session, and what remote sessions have returned. */
    uint64_t          remote_id, number;
    struct arena     *arena;
    slice             state, token;
};

static void must(status st)
{
    ASSERT(st_ok(st));
}

static void call(struct env *env, struct node *n, struct any_source *source,
                 const struct service *s)
{
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
    const ProtobufCMessage     *m = any_message(source, a, s->request);
    status                      st;

    if (s->method == RPC_FEED && ((const Linera__Feed__Request *)m)->waits)
        return; /* it may rightly take a minute */
    if (s->is_one_way) {
        (void)rpc_send(node_rpc(n), node_id(n), s->method, m);
        return;
    }
    st = rpc_call(node_rpc(n), node_id(n), s->method, m, env_deadline(env, PATIENCE_US), NULL, NULL,
                  NULL);
    ASSERT(status_code(st) != ST_OUTCOME_UNKNOWN);
    st_clear(st);
}

/* ---- remote sessions: valid bytes, of which a few are then changed ---- */

static void spoil(struct any_source *source, struct buf *b)
{
    while (b->size > 0 && any_u8(source) >= 176) {
        size_t at = (size_t)any_u8(source) << 8;

        at = (at | any_u8(source)) % b->size;
        b->data[at] = (char)any_u8(source);
    }
}

static void put_introduction(struct buf *out)
{
    static const char *const texts[] = {"postgres", "postgres", "127.0.0.1", "127.0.0.1"};
    static const uint64_t    numbers[] = {2000001, 10, 5, 1, 1, 1}; /* process, role, database */

    for (size_t i = 0; i < ARRAY_LEN(texts); i++)
        buf_put_sized(out, slice_cstr(texts[i]));
    for (size_t i = 0; i < ARRAY_LEN(numbers); i++)
        buf_put_varint(out, numbers[i]);
}

static void put_query(struct any_source *source, struct buf *out)
{
    static const char *const queries[] = {
        "BEGIN",
        "COMMIT",
        "CREATE TABLE t (k serial PRIMARY KEY, v text)",
        "INSERT INTO t (v) VALUES (random())",
        "BEGIN; INSERT INTO t DEFAULT VALUES",
        "SET timezone = 'Asia/Tokyo'; SET a.b = 'c'; SET ROLE postgres",
        "PREPARE p (int) AS SELECT $1, lastval()",
        "EXECUTE p (1)",
        "SELECT * FROM pg_prepared_statements, pg_settings",
        "LISTEN c",
    };
    const char *sql = queries[any_u8(source) % ARRAY_LEN(queries)];

    buf_put_u8(out, 'Q');
    buf_put_u32be(out, (uint32_t)strlen(sql) + 5);
    buf_append(out, sql, strlen(sql) + 1);
}

/* Send the next request to the remote session, or the first to a new one. The session state is one
 * that a remote session has sent. */
static void converse(struct env *env, struct node *n, struct world *w)
{
    SCOPED(buf) struct buf introduction = {0}, state = {0}, input = {0};
    Forward__Request       q = FORWARD__REQUEST__INIT;
    ProtobufCMessage      *m;
    const Forward__Answer *a;

    put_introduction(&introduction);
    spoil(&w->source, &introduction);
    buf_append_slice(&state, w->state);
    if (any_u8(&w->source) % 2 == 0) /* the remote session takes over a transaction block */
        buf_append_slice(&state, SLICE_LIT("\6\22\14serializable\1\0\0\1\0"));
    spoil(&w->source, &state);
    put_query(&w->source, &input);
    spoil(&w->source, &input);
    q.session_id = w->remote_id;
    q.number = ++w->number;
    q.introduction = pb_bytes(buf_slice(&introduction));
    q.state = pb_bytes(buf_slice(&state));
    q.input = pb_bytes(buf_slice(&input));
    q.cancel = any_u8(&w->source) >= 248;
    must(rpc_call(node_rpc(n), node_id(n), RPC_SHIP, &q.base, env_deadline(env, PATIENCE_US),
                  w->arena, &forward__answer__descriptor, &m));
    a = (const Forward__Answer *)m;
    if (a->kind == FORWARD__ANSWER__KIND__DONE)
        w->state = pb_slice(a->state);
    if (a->token.len > 0)
        w->token = pb_slice(a->token);
    if (a->kind == FORWARD__ANSWER__KIND__ENDED) {
        w->remote_id++;
        w->number = 0;
    }
}

static void settle(struct env *env, struct node *n, struct world *w)
{
    SCOPED(buf) struct buf token = {0};

    buf_append_slice(&token, w->token);
    spoil(&w->source, &token);
    st_clear(commit_token_resolve(node_txns(n), buf_slice(&token), env_mono_us(env)));
}

static void act(struct env *env, struct node *n, struct world *w)
{
    uint8_t what = any_u8(&w->source);

    if (what < 128)
        call(env, n, &w->source, &services[what % ARRAY_LEN(services)]);
    else if (what < 248)
        converse(env, n, w);
    else
        settle(env, n, w);
}

static void node_main(struct env *env, void *arg)
{
    struct world       *w = arg;
    struct node_options o = {.store = "/store",
                             .user = "postgres",
                             .sql = {.host = "127.0.0.1"},
                             .connections_max = 10,
                             .traces = true};
    struct node        *n;
    int64_t             count;

    must(node_start(env, &o, &n));
    for (int i = 0; i < CALLS_MAX && w->source.in.size > 0; i++)
        act(env, n, w);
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
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
    struct world                w = {.source = {.in = slice_make(data, size)}, .arena = a};
    struct sim                 *sim = sim_new(1, &(struct sim_options){.ordered = true});

    (void)sim_add_node(sim, "127.0.0.1", node_main, &w);
    (void)sim_run_until(sim, is_over, &w, (uint64_t)CALLS_MAX * PATIENCE_US);
    ASSERT(w.is_over);
    sim_free(sim);
    return 0;
}
