#include "sql/session/monitor/cluster_activity.h"
#include "sql/session/tenants/tenants.h"
#include "sql/statement/statement_stats.h"

/* Keep the items `x` of a list for which the condition holds. */
#define KEEP(items, count, condition)                                                              \
    do {                                                                                           \
        size_t kept = 0;                                                                           \
        for (size_t i = 0; i < (count); i++) {                                                     \
            const __typeof__(*(items)) *x = &(items)[i];                                           \
            if (condition)                                                                         \
                (items)[kept++] = *x;                                                              \
        }                                                                                          \
        (count) = kept;                                                                            \
    } while (0)

static void keep_own_locks(struct activity *all)
{
    size_t kept = 0;
    bool   has_key = false; /* an entry of the current key was kept */

    for (size_t i = 0; i < all->lock_count; i++) {
        struct lock_fact l = all->locks[i];

        l.same_key = has_key = has_key && l.same_key;
        if (activity_session(all, l.process_id) == NULL)
            continue;
        all->locks[kept++] = l;
        has_key = true;
    }
    all->lock_count = kept;
}

/* An administrator's work in the tenant's database is not the tenant's. */
static bool is_own(struct catalog_view *v, uint32_t database_oid, uint32_t role_oid)
{
    const struct role_desc *group =
        role_oid != 0 ? catalog_group_of_session(v, database_oid, role_oid) : NULL;

    return group != NULL && group->oid == catalog_view_tenant(v) &&
           !catalog_hides_database(v, database_oid);
}

/* Waits name only transactions, and are shown through their locks. */
void activity_confine(struct catalog_view *v, struct activity *all)
{
    if (catalog_view_tenant(v) == 0)
        return;
    KEEP(all->sessions, all->session_count, !catalog_hides_database(v, x->database_oid));
    KEEP(all->snapshots, all->snapshot_count, activity_session(all, x->process_id) != NULL);
    KEEP(all->counters, all->counter_count, !catalog_hides_database(v, x->of.database_oid));
    KEEP(all->statements, all->statement_count, x->group == catalog_view_tenant(v));
    KEEP(all->times, all->time_count, is_own(v, x->database_oid, x->role_oid));
    KEEP(all->errors, all->error_count, is_own(v, x->count.of.database_oid, x->count.of.role_oid));
    keep_own_locks(all);
}
