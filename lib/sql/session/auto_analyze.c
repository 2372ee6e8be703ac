/* Statistics are taken anew by themselves once a table has changed enough: one fiber of the server,
 * woken by commits. It reads at READ COMMITTED, so it is in nobody's way but the processor's, and
 * yields while it reads. What goes wrong is logged and tried again after further changes. */
#include "base/assert.h"
#include "base/log.h"
#include "env/env.h"
#include "sql/catalog/statistics.h"
#include "sql/ddl/ddl.h"
#include "sql/session/session_internal.h"
#include "txn/txn.h"

static status analyze_table(struct sql_context *c, struct arena *a, void *oid)
{
    const struct table_desc *t;

    TRY_RETURN(catalog_hold_by_oid(c->catalog, *(const uint32_t *)oid, HOLD_READ, &t));
    return t != NULL ? ddl_analyze(c, a, t) : STATUS_OK;
}

static status analyze(struct sql_server *server, uint32_t oid)
{
    struct background_options o = {.isolation = TXN_READ_COMMITTED};

    return background_run(&server->background, &o, analyze_table, &oid);
}

static void analyze_main(struct env *env, void *arg)
{
    struct sql_server *server = arg;

    while (!server->analyze_stopping) {
        uint32_t oid = catalog_take_due(server->catalog);
        status   st;

        if (oid == 0) {
            st_clear(env_wait(env, &server->analyze_due, 0));
            continue;
        }
        st = analyze(server, oid);
        while (status_code(st) == ST_LOCK_NOT_AVAILABLE && !server->analyze_stopping) {
            st_clear(st); /* it has given way to a schema change, and now queues behind it */
            st = analyze(server, oid);
        }
        if (!st_ok(st) && !server->analyze_stopping)
            log_warn(env_log(env), "statistics could not be taken", kv_u64("table", oid),
                     kv_status(st));
        st_clear(st);
    }
}

status auto_analyze_start(struct sql_server *server)
{
    if (!server->options.auto_analyze)
        return STATUS_OK;
    env_cond_init(&server->analyze_due);
    return env_spawn(server->env, "auto-analyze", analyze_main, server, &server->analyzer);
}

void auto_analyze_stop(struct sql_server *server)
{
    if (server->analyzer == NULL)
        return;
    server->analyze_stopping = true;
    env_broadcast(server->env, &server->analyze_due);
    fiber_cancel(server->analyzer); /* it may be in the middle of a large table */
    fiber_join(server->analyzer);
    server->analyzer = NULL;
    env_cond_deinit(&server->analyze_due);
}

void auto_analyze_wake(struct sql_server *server)
{
    if (server->analyzer != NULL && catalog_has_due(server->catalog))
        env_signal(server->env, &server->analyze_due);
}
