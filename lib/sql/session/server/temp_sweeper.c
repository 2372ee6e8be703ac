#include "sql/session/server/temp_sweeper.h"

#include "base/hmap.h"
#include "base/log.h"
#include "env/env.h"
#include "env/request.h"
#include "kv/kv.h"
#include "rpc/reachability.h"
#include "rpc/rpc.h"
#include "sql/catalog/change.h"
#include "sql/catalog/cache/workers.h"
#include "sql/ddl/temporary.h"

enum {
    ROUND_US = 5 * 1000 * 1000,
    ABSENT_ROUNDS_MAX = 12,
    LOCK_TIMEOUT_US = 1000 * 1000, /* a schema that is in use must not delay the others */
};

struct temp_sweeper {
    const struct background *node;
    struct fiber            *fiber;
    struct env_cond          wake;
    bool                     is_due, is_stopping;
    uint64_t                 round;
    struct umap              absent; /* node id -> the first round that did not reach it */
};

/* A node that is itself partitioned cannot judge the others. A missing connection proves nothing:
 * nodes that share no range may have none. */
static bool is_out_of_reach(const struct temp_sweeper *w, uint64_t node_id)
{
    struct kv *kv = txn_system_kv(w->node->txns);
    uint64_t   ids[KV_NODES_MAX];
    size_t     count, reached = 0;

    if (kv_rpc(kv) == NULL || node_id == kv_node_id(kv))
        return true;
    count = kv_nodes(kv, ids, ARRAY_LEN(ids));
    for (size_t i = 0; i < count; i++) {
        if (rpc_is_suspected(kv_rpc(kv), ids[i]))
            continue;
        if (ids[i] == node_id)
            return false;
        reached++;
    }
    return 2 * reached >= count;
}

static bool is_orphan(struct temp_sweeper *w, const struct schema_desc *schema, struct umap *absent)
{
    struct kv *kv = txn_system_kv(w->node->txns);
    uintptr_t  since = (uintptr_t)umap_get(&w->absent, schema->node_id);

    if (!schema->is_temporary || catalog_temp_is_open(w->node->catalog, schema->oid))
        return false;
    if (schema->node_id == kv_node_id(kv) || kv_rpc(kv) == NULL)
        return true;
    if (!is_out_of_reach(w, schema->node_id))
        return false;
    since = since != 0 ? since : (uintptr_t)w->round;
    umap_put(absent, schema->node_id, (void *)since);
    return w->round - since >= ABSENT_ROUNDS_MAX;
}

struct orphan {
    const struct temp_sweeper *sweeper;
    const struct schema_desc  *schema;
};

/* The drop may have waited so long that the node is back. */
static status drop_schema(struct sql_context *c, struct arena *a, void *arg)
{
    const struct orphan *o = arg;

    TRY_RETURN(ddl_drop_temp_schema(c, a, o->schema->oid));
    return is_out_of_reach(o->sweeper, o->schema->node_id)
               ? STATUS_OK
               : status_new(ST_OBJECT_IN_USE, "its session's node is reachable again");
}

/* A failure is left to the next round. */
static void sweep_schema(struct temp_sweeper *w, const struct schema_desc *schema)
{
    struct background_options o = {.database_oid = schema->database_oid,
                                   .isolation = TXN_READ_COMMITTED,
                                   .lock_timeout_us = LOCK_TIMEOUT_US};
    status st = background_run(w->node, &o, drop_schema, &(struct orphan){w, schema});

    if (!st_ok(st) && !w->is_stopping && status_code(st) != ST_UNDEFINED_DATABASE)
        log_warn(env_log(w->node->env), "a temporary schema could not be dropped",
                 kv_u64("schema", schema->oid), kv_status(st));
    st_clear(st);
}

/* The catalog cache suffices to find them, so a cluster without orphans sends no RPC. */
static status sweep(struct temp_sweeper *w)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(w->node->env), NULL);
    const struct schema_desc  **schemas;
    struct catalog_view        *v;
    struct umap                 absent;
    size_t                      count = 0;
    status                      st;

    TRY_RETURN(catalog_follow_workers(w->node->catalog));
    TRY_RETURN(catalog_view_open_cached(w->node->catalog, &v));
    umap_init(&absent, arena_heap(a));
    st = catalog_list_all_schemas(v, a, &schemas, &count);
    for (size_t i = 0; i < count && !w->is_stopping; i++)
        if (is_orphan(w, schemas[i], &absent))
            sweep_schema(w, schemas[i]);
    umap_deinit(&w->absent);
    w->absent = absent;
    catalog_view_close(v);
    return st;
}

static void sweeper_main(struct env *env, void *arg)
{
    struct temp_sweeper *w = arg;

    while (!w->is_stopping) {
        uint64_t end_us = env_deadline(env, ROUND_US);

        env_begin_request(env, 0, REQUEST_LOW);
        w->round++;
        w->is_due = true;
        while (!w->is_stopping && env_mono_us(env) < end_us) {
            bool is_due = w->is_due;

            w->is_due = false;
            st_clear(is_due ? sweep(w) : env_wait(env, &w->wake, end_us));
        }
    }
}

status temp_sweeper_start(const struct background *node, struct temp_sweeper **out)
{
    struct temp_sweeper *w = heap_must_alloc(env_heap(node->env), 1, sizeof *w);
    status               st;

    *w = (struct temp_sweeper){.node = node};
    env_cond_init(&w->wake);
    umap_init(&w->absent, env_heap(node->env));
    st = env_spawn(node->env, "temp sweeper", sweeper_main, w, &w->fiber);
    if (st_ok(st))
        *out = w;
    else
        temp_sweeper_stop(w);
    return st;
}

void temp_sweeper_stop(struct temp_sweeper *w)
{
    if (w == NULL)
        return;
    w->is_stopping = true;
    if (w->fiber != NULL) {
        fiber_cancel(w->fiber);
        fiber_join(w->fiber);
    }
    env_cond_deinit(&w->wake);
    umap_deinit(&w->absent);
    heap_free(w);
}

void temp_sweeper_wake(struct temp_sweeper *w)
{
    w->is_due = true;
    env_signal(w->node->env, &w->wake);
}
