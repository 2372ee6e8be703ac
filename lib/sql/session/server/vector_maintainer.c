#include "sql/session/server/vector_maintainer.h"

#include "base/log.h"
#include "env/request.h"
#include "jobs/runner.h"
#include "sql/catalog/catalog.h"
#include "sql/knobs.h"
#include "sql/session/job_settings.h"
#include "sql/session/session_internal.h"
#include "sql/statement/background.h"
#include "sql/table/vector/maintenance.h"
#include "txn/usage.h"

enum { POLL_US = 100000, BLOCKING_POLLS_MAX = 5, STUCK_POLLS_MAX = 50 };

/* One transaction, in a fiber of its own. It never waits for a lock, so it cannot make a client the
 * victim of a deadlock. But it can be slow: a large leaf takes long to cluster, and the expression
 * of an index is a user's code. */
struct step {
    struct list              link;
    const struct background *node;
    struct leaf_hint        *hint;
    enum hint_outcome        outcome;
    struct fiber            *fiber;
    struct sql_context      *context; /* NULL: it is not at work */
    unsigned                 blocking_polls, stuck_polls;
    uint64_t                 read_bytes; /* at the last poll */
    bool                     has_ended;
    struct env_cond          ended;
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
    s->context = c;
    st = table_open(c, a, l, &table);
    if (st_ok(st))
        st = vector_maintain(table, s->hint->key, &s->outcome);
    table_close(table);
    s->context = NULL;
    return st;
}

static void step_main(struct env *env, void *arg)
{
    struct step              *s = arg;
    struct background_options o = {.database_oid = s->hint->database_oid,
                                   .isolation = TXN_READ_COMMITTED,
                                   .lock_timeout_us = TXN_NO_WAIT_US,
                                   .runs_once = true};

    env_begin_request(env, 0, REQUEST_NORMAL);
    status st = background_run(s->node, &o, maintain, s);

    if (!st_ok(st))
        s->outcome = job_error_is_transient(st) ? HINT_LATER : HINT_DONE;
    if (!st_ok(st) && s->outcome == HINT_DONE && status_code(st) != ST_UNDEFINED_DATABASE &&
        !env_cancelled(env))
        log_warn(env_log(env), "could not maintain a vector index",
                 kv_u64("table", s->hint->table_oid), kv_status(st));
    st_clear(st);
    s->has_ended = true;
    env_signal(env, &s->ended);
}

static void step_finish(struct step *s)
{
    if (s->fiber != NULL)
        fiber_join(s->fiber);
    list_remove(&s->link);
    leaf_hints_finish(s->hint, s->outcome);
    env_cond_deinit(&s->ended);
    heap_free(s);
}

/* The step stays in `running` if it is slow. */
static void run_step(const struct background *b, struct leaf_hint *hint, struct list *running)
{
    struct step *s = heap_must_alloc(env_heap(b->env), 1, sizeof *s);
    bool         is_busy = false;
    status       st;

    LIST_FOR_EACH (it, running)
        is_busy |= CONTAINER_OF(it, struct step, link)->hint->table_oid == hint->table_oid;
    *s = (struct step){.node = b, .hint = hint, .outcome = HINT_LATER};
    env_cond_init(&s->ended);
    list_push_back(running, &s->link);
    st = is_busy ? STATUS_NO_DATA : env_spawn(b->env, "vector step", step_main, s, &s->fiber);
    if (st_ok(st))
        st_clear(env_wait(b->env, &s->ended, env_deadline(b->env, KNOB(VECTOR_SLOW_STEP_US))));
    if (!st_ok(st) || s->has_ended)
        step_finish(s);
    st_clear(st);
}

/* A slow step gives way to any transaction that waits for it. Those on other nodes are not visible,
 * so it is also cancelled if a user's routine takes seconds for one row. */
static bool should_cancel(struct step *s)
{
    const struct sql_context *c = s->context;

    if (c == NULL)
        return false;
    s->blocking_polls = txn_blocks_others(c->txn) ? s->blocking_polls + 1 : 0;
    s->stuck_polls =
        c->frame != NULL && txn_usage(c->txn).read_bytes == s->read_bytes ? s->stuck_polls + 1 : 0;
    s->read_bytes = txn_usage(c->txn).read_bytes;
    return s->blocking_polls >= BLOCKING_POLLS_MAX || s->stuck_polls >= STUCK_POLLS_MAX;
}

static void poll_slow_steps(struct list *running)
{
    for (struct list *it = running->next, *next; it != running; it = next) {
        struct step *s = CONTAINER_OF(it, struct step, link);

        next = it->next;
        if (s->has_ended)
            step_finish(s);
        else if (should_cancel(s))
            fiber_cancel(s->fiber);
    }
}

void vector_maintainer_main(struct env *env, void *background)
{
    const struct background *b = background;
    struct list              running;
    uint64_t                 poll_us = 0;

    list_init(&running);
    while (!env_cancelled(env)) {
        struct leaf_hint *hint = leaf_hints_take(b->leaf_hints, list_empty(&running) ? 0 : poll_us);

        if (hint != NULL)
            run_step(b, hint, &running);
        if (env_mono_us(env) < poll_us)
            continue;
        poll_slow_steps(&running);
        poll_us = env_deadline(env, POLL_US);
    }
    while (!list_empty(&running)) {
        struct step *s = CONTAINER_OF(running.next, struct step, link);

        fiber_cancel(s->fiber);
        step_finish(s);
    }
}

void sql_server_plant_vector_bugs(struct sql_server *s, uint32_t bugs)
{
    leaf_hints_plant(s->background.leaf_hints, bugs);
}
