/* Runs the steps of SQL jobs on workers. The job runner stays on the store thread, and waits for
 * each step. A step keeps nothing in memory, so the next one may run on another thread. */
#include "sql/session/server/workers_internal.h"
#include "txn/workers.h"

struct worker_step {
    struct list        link;  /* in its slot */
    struct fiber      *fiber; /* of the job, on the store thread */
    server_step_fn    *fn;
    struct sql_server *server;
    struct job_step   *step;
    status             result;
};

/* The runner counts the node's commits during a step, so they must be reported with it. */
static void step_main(UNUSED struct env *env, void *arg)
{
    struct worker_step *x = arg;

    x->result = x->fn(x->server, x->step);
    txn_system_report(x->server->txns);
}

/* Prefer an idle worker. Otherwise jobs are spread by their ids. NULL: no worker is running. */
static struct worker_slot *choose_worker(struct server_workers *w, uint64_t job_id)
{
    struct worker_slot *first = NULL;

    for (unsigned i = 0; w != NULL && i < w->count; i++) {
        struct worker_slot *p = &w->slots[(job_id + i) % w->count];

        if (p->server != NULL && list_empty(&p->steps) && worker_is_idle(p->env))
            return p;
        if (p->server != NULL && first == NULL)
            first = p;
    }
    return first;
}

status workers_run_step(struct sql_server *root, server_step_fn *fn, struct job_step *step)
{
    struct worker_slot *p = choose_worker(root->workers, step->id);
    struct worker_step  x = {.fiber = fiber_self(root->env), .fn = fn, .step = step};

    if (p == NULL)
        return fn(root, step);
    x.server = p->server;
    list_push_back(&p->steps, &x.link);
    env_call(p->env, step_main, &x);
    list_remove(&x.link);
    env_broadcast(root->env, &root->workers->answered);
    return x.result;
}

void workers_cancel_steps(struct worker_slot *p)
{
    LIST_FOR_EACH (it, &p->steps)
        fiber_cancel(CONTAINER_OF(it, struct worker_step, link)->fiber);
}
