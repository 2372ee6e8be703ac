#include "subscriber/subscriber_internal.h"

struct subscriber_node *subscriber_start(struct sql_server *root, struct allowed_sources allowed)
{
    struct subscriber_node *s = heap_must_alloc(root->heap, 1, sizeof *s);

    *s = (struct subscriber_node){{subscription_statement_run}, root, allowed};
    root->subscriptions = &s->host;
    job_runner_add_kind(root->jobs, &(struct job_kind){SUBSCRIPTION_JOB_KIND, worker_step, s});
    return s;
}

void subscriber_stop(struct subscriber_node *s)
{
    if (s == NULL)
        return;
    job_runner_remove_kind(s->root->jobs, SUBSCRIPTION_JOB_KIND);
    s->root->subscriptions = NULL;
    heap_free(s);
}
