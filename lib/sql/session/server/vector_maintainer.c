#include "sql/session/server/vector_maintainer.h"

#include "base/log.h"
#include "env/request.h"
#include "jobs/runner.h"
#include "sql/catalog/catalog.h"
#include "sql/session/job_settings.h"
#include "sql/session/session_internal.h"
#include "sql/statement/background.h"
#include "sql/table/vector/maintenance.h"

struct step {
    const struct leaf_hint *hint;
    enum hint_outcome       outcome;
};

static status maintain(struct sql_context *c, struct arena *a, void *arg)
{
    struct step               *s = arg;
    const struct table_desc   *t;
    const struct table_layout *l;
    struct table              *table = NULL;
    status                     st;

    s->outcome = HINT_DONE;
    TRY_RETURN(catalog_lock_by_oid(c->catalog, s->hint->table_oid, TABLE_LOCK_WRITE, &t));
    if (t == NULL)
        return STATUS_OK;
    c->maintenance = (struct maintenance){t->oid, t->owner_oid};
    TRY_RETURN(table_layout_new(c, a, t, &l));
    if (l->has_expressions)
        TRY_RETURN(job_take_settings(c, a, t->owner_oid));
    st = table_open(c, a, l, &table);
    if (st_ok(st))
        st = vector_maintain(table, s->hint->key, &s->outcome);
    table_close(table);
    return st;
}

/* A step never waits for a lock, so it cannot make a client the victim of a deadlock. */
void vector_maintainer_main(struct env *env, void *background)
{
    const struct background *b = background;
    struct leaf_hint        *hint;
    status                   st;

    while (st_ok(st = leaf_hints_take(b->leaf_hints, &hint))) {
        struct step               s = {.hint = hint};
        struct background_options o = {.database_oid = hint->database_oid,
                                       .isolation = TXN_READ_COMMITTED,
                                       .lock_timeout_us = TXN_NO_WAIT_US,
                                       .runs_once = true};

        env_begin_request(env, 0, REQUEST_NORMAL);
        st = background_run(b, &o, maintain, &s);
        if (!st_ok(st))
            s.outcome = job_error_is_transient(st) ? HINT_LATER : HINT_DONE;
        if (!st_ok(st) && s.outcome == HINT_DONE && status_code(st) != ST_UNDEFINED_DATABASE &&
            !env_cancelled(env))
            log_warn(env_log(env), "could not maintain a vector index",
                     kv_u64("table", hint->table_oid), kv_status(st));
        st_clear(st);
        leaf_hints_finish(hint, s.outcome);
    }
    st_clear(st);
}

void sql_server_plant_vector_bugs(struct sql_server *s, uint32_t bugs)
{
    leaf_hints_plant(s->background.leaf_hints, bugs);
}
