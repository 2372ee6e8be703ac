/* Once nodes are declared lost, the system ranges may disagree. The descriptors then decide. */
#include "cluster/loss.h"
#include "cluster/membership.h"
#include "node/node_internal.h"
#include "sql/catalog/cache/recovery.h"
#include "sql/ddl/salvage/recovery_job.h"
#include "sql/session/session.h"

enum { CHECK_US = 2 * 1000 * 1000 }; /* a shutdown waits for the check */

status lost_nodes_start(struct node *n)
{
    return recovery_jobs_start(sql_server_background(n->sql), sql_server_jobs(n->sql), n->cluster,
                               n->rpc, &n->recovery_jobs);
}

void lost_nodes_stop(struct node *n)
{
    struct recovery_jobs *r = n->recovery_jobs;

    n->recovery_jobs = NULL; /* settings may still change */
    recovery_jobs_stop(r);
}

void lost_nodes_on_setting(struct node *n, const char *setting)
{
    if (n->recovery_jobs != NULL && cluster_setting_declares_loss(setting))
        recovery_jobs_wake(n->recovery_jobs);
    if (n->catalog != NULL && cluster_setting_declares_loss(setting))
        catalog_note_recovery(n->catalog);
}

status lost_nodes_check_storage(void *node, uint64_t storage_id, bool *is_used)
{
    struct node *n = node;
    status       st;

    *is_used = false;
    if (cluster_last_loss_us(n->txns) == 0)
        return STATUS_OK;
    TRY_RETURN(env_mutex_lock(n->env, &n->catalog_use, 0));
    st = n->is_started && n->catalog != NULL
             ? catalog_uses_storage(n->catalog, storage_id, 1, env_deadline(n->env, CHECK_US),
                                    is_used)
             : status_new(ST_CANNOT_CONNECT_NOW, "the node is starting or stopping");
    env_mutex_unlock(n->env, &n->catalog_use);
    return st;
}
