#include "control/index_rebuilder.h"

#include "base/hmap.h"
#include "base/log.h"
#include "cluster/membership.h"
#include "cluster/settings.h"
#include "cluster/version.h"
#include "control/plane.h"
#include "env/request.h"
#include "jobs/runner.h"
#include "range/replica/store.h"
#include "sql/catalog/change.h"
#include "sql/ddl/ddl.h"
#include "sql/session/server/libraries.h"
#include "sql/session/session.h"
#include "sql/statement/background.h"
#include "sql/table/index_versions.h"

enum {
    LOOK_US = 2 * 1000 * 1000,
    RETRY_MAX_US = 60 * 1000 * 1000,
    LOCK_TIMEOUT_US = 1000 * 1000, /* clients may queue behind it */
};

struct rebuilder {
    const struct control_plane *plane;
    struct sql_context          context; /* for the versions of libraries */
    uint64_t                    version; /* of the catalog, when it last had no work */
    struct umap                 tried;   /* a rebuild that has failed waits for the user */
    /* The index that is being rebuilt. */
    uint32_t                    database_oid, table_oid, index_oid, key_id;
    uint64_t                    job;
};

static uint64_t key_of(uint32_t index_oid, uint32_t key_id)
{
    return (uint64_t)index_oid << 32 | key_id;
}

static status choose_index(struct rebuilder *r, struct arena *a, struct catalog_view *view)
{
    const struct table_desc **tables;
    size_t                    count;

    TRY_RETURN(catalog_list_all_tables(view, a, &tables, &count));
    for (size_t i = 0; i < count; i++) {
        const struct table_desc *t = tables[i];

        for (size_t k = 1; !t->is_temporary && t->job == 0 && k < t->index_count; k++) {
            const struct index_desc *x = &t->indexes[k];

            if (umap_has(&r->tried, key_of(x->oid, x->key_id)) ||
                !index_versions_need_rebuild(&r->context, a, x))
                continue;
            r->database_oid = t->database_oid;
            r->table_oid = t->oid;
            r->index_oid = x->oid;
            r->key_id = x->key_id;
            return STATUS_OK;
        }
        TRY_RETURN(sql_maybe_yield(&r->context));
    }
    return STATUS_OK;
}

/* Otherwise the index would only become outdated on the other nodes. */
static status check_libraries(struct rebuilder *r, struct arena *a)
{
    const char *own = library_versions(&r->context, a), *other;

    for (struct cluster_node n = {0}; cluster_next_node(r->plane->cluster, n.id, &n);) {
        if (!n.live)
            continue;
        TRY_RETURN(sql_server_ask_libraries(r->plane->sql, n.id, a, &other));
        if (strcmp(own, other) != 0)
            return status_new(ST_WRONG_STATE, "the nodes have different libraries");
    }
    return STATUS_OK;
}

static status begin_rebuild(struct sql_context *c, struct arena *a, void *rebuilder)
{
    struct rebuilder *r = rebuilder;

    return ddl_rebuild_index(c, a, r->table_oid, r->index_oid, &r->job);
}

static status rebuild(struct rebuilder *r)
{
    struct background_options o = {.database_oid = r->database_oid,
                                   .isolation = TXN_READ_COMMITTED,
                                   .lock_timeout_us = LOCK_TIMEOUT_US};
    status outcome = background_run(sql_server_background(r->plane->sql), &o, begin_rebuild, r);

    if (!st_ok(outcome) &&
        (job_error_is_transient(outcome) || status_code(outcome) == ST_LOCK_NOT_AVAILABLE))
        return outcome;
    if (st_ok(outcome) && r->job != 0)
        TRY_RETURN(job_runner_wait(sql_server_jobs(r->plane->sql), r->job, &outcome));
    umap_put(&r->tried, key_of(r->index_oid, r->key_id), r);
    if (!st_ok(outcome))
        log_warn(env_log(r->plane->env), "could not rebuild an index; run linera-admin doctor",
                 kv_u64("index", r->index_oid), kv_str("sqlstate", status_sqlstate(outcome)));
    st_clear(outcome);
    return STATUS_OK;
}

/* r->index_oid is 0 afterwards if there was nothing to do. */
static status look(struct rebuilder *r)
{
    const struct control_plane *p = r->plane;
    struct range_info           first;
    struct catalog_view        *view;

    r->index_oid = 0;
    if (cluster_setting_number(p->cluster, REBUILD_SETTING) == 0 ||
        !gate_is_open(sql_server_background(p->sql)->txns, GATE_CORRECTED_RESULTS) ||
        !store_range(p->store, RANGE_FIRST, &first) || !first.leaseholder)
        return STATUS_OK;
    SCOPED(arena) struct arena *a = arena_new(env_heap(p->env), NULL);

    TRY_RETURN(catalog_view_open_cached(p->catalog, &view));
    uint64_t version = catalog_version(view);
    status   st = version != r->version ? choose_index(r, a, view) : STATUS_OK;

    catalog_view_close(view);
    TRY_RETURN(st);
    if (r->index_oid == 0) {
        r->version = version;
        return STATUS_OK;
    }
    TRY_RETURN(check_libraries(r, a));
    return rebuild(r);
}

void index_rebuilder_main(struct env *env, void *plane)
{
    struct rebuilder r = {.plane = plane, .version = UINT64_MAX};
    uint64_t         pause_us = LOOK_US;

    r.context = (struct sql_context){.env = env,
                                     .time_zones = sql_server_background(r.plane->sql)->time_zones};
    umap_init(&r.tried, env_heap(env));
    while (!env_cancelled(env)) {
        env_begin_request(env, 0, REQUEST_LOW);
        status st = look(&r);

        pause_us = st_ok(st) ? LOOK_US : MIN(2 * pause_us, (uint64_t)RETRY_MAX_US);
        if (!st_ok(st) || r.index_oid == 0)
            st_clear(env_sleep_us(env, pause_us));
        st_clear(st);
    }
    umap_deinit(&r.tried);
}
