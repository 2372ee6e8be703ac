/* Runs the work of jobs on workers. The job runner stays on the store thread, and waits for it. */
#include "sql/session/server/worker_jobs.h"

#include "sql/session/server/workers_internal.h"
#include "txn/workers.h"

struct worker_step {
    struct list        link;  /* in its slot */
    struct fiber      *fiber; /* that waits, on the store thread */
    server_work_fn    *fn;
    struct sql_server *server;
    void              *arg;
    status             result;
};

/* The runner counts the node's commits during a step, so they must be reported with it. */
static void step_main(UNUSED struct env *env, void *arg)
{
    struct worker_step *x = arg;

    x->result = x->fn(x->server, x->arg);
    txn_system_report(x->server->txns);
}

struct env *workers_choose(const struct sql_server *root, uint64_t spread)
{
    const struct server_workers *w = root->workers;
    struct env                  *first = NULL;

    for (unsigned i = 0; w != NULL && i < w->count; i++) {
        const struct worker_slot *p = &w->slots[(spread + i) % w->count];

        if (p->server != NULL && list_empty(&p->steps) && worker_is_idle(p->env))
            return p->env;
        if (p->server != NULL && first == NULL)
            first = p->env;
    }
    return first != NULL ? first : root->env;
}

status workers_run(struct sql_server *root, struct env *thread, server_work_fn *fn, void *arg)
{
    struct worker_step  x = {.fiber = fiber_self(root->env), .fn = fn, .arg = arg};
    struct worker_slot *p;

    if (thread == root->env)
        return fn(root, arg);
    p = &root->workers->slots[worker_number(thread) - 1];
    if (p->server == NULL)
        return status_new(ST_ADMIN_SHUTDOWN, "the node is shutting down");
    x.server = p->server;
    list_push_back(&p->steps, &x.link);
    env_call(p->env, step_main, &x);
    list_remove(&x.link);
    env_broadcast(root->env, &root->workers->answered);
    return x.result;
}

struct sql_step {
    server_step_fn  *fn;
    struct job_step *step;
};

static status run_sql_step(struct sql_server *server, void *arg)
{
    const struct sql_step *x = arg;

    return x->fn(server, x->step);
}

/* These steps keep nothing in memory, so each may run on a different thread. */
status workers_run_step(struct sql_server *root, server_step_fn *fn, struct job_step *step)
{
    return workers_run(root, workers_choose(root, step->id), run_sql_step,
                       &(struct sql_step){fn, step});
}

void workers_cancel_steps(struct worker_slot *p)
{
    LIST_FOR_EACH (it, &p->steps)
        fiber_cancel(CONTAINER_OF(it, struct worker_step, link)->fiber);
}
