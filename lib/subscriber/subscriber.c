#include "subscriber/subscriber_internal.h"

#define SUBSCRIBER_METRICS(X)                                                                      \
    X(GAUGE, differences, "linera_subscription_schema_differences",                                \
      "Tables and columns that only one side of a migration has, or that are not replicated. The " \
      "node that runs the subscription reports them.")

struct subscriber_metrics {
    SUBSCRIBER_METRICS(METRIC_FIELD)
};

#define X(...) METRIC_DESC(struct subscriber_metrics, __VA_ARGS__)
static const struct metric_desc descs[] = {SUBSCRIBER_METRICS(X)};
#undef X

struct subscriber_node *subscriber_start(struct sql_server *root, struct allowed_sources allowed,
                                         struct metrics *metrics)
{
    struct subscriber_node    *s = heap_must_alloc(root->heap, 1, sizeof *s);
    struct subscriber_metrics *own = heap_must_alloc(root->heap, 1, sizeof *own);

    *own = (struct subscriber_metrics){0};
    *s = (struct subscriber_node){
        {subscription_statement_run}, root, allowed, metrics, &own->differences};
    if (metrics != NULL)
        metrics_add(metrics, descs, ARRAY_LEN(descs), own, NULL);
    root->subscriptions = &s->host;
    job_runner_add_kind(root->jobs, &(struct job_kind){SUBSCRIPTION_JOB_KIND, worker_step, s});
    return s;
}

void subscriber_stop(struct subscriber_node *s)
{
    struct subscriber_metrics *own;

    if (s == NULL)
        return;
    own = CONTAINER_OF(s->differences, struct subscriber_metrics, differences);
    job_runner_remove_kind(s->root->jobs, SUBSCRIPTION_JOB_KIND);
    s->root->subscriptions = NULL;
    if (s->metrics != NULL)
        metrics_remove(s->metrics, own);
    heap_free(own);
    heap_free(s);
}
