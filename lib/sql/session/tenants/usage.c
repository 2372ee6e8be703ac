#include "base/sort.h"
#include "env/groups.h"
#include "sql/access/access.h"
#include "sql/catalog/history/historical_view.h"
#include "sql/session/monitor/cluster_activity.h"
#include "sql/session/server/workers_internal.h"
#include "sql/session/tenants/tenants.h"

/* ---- one server ---- */

struct describing {
    struct arena     *a;
    Sessions__Answer *m;
    struct umap       by_oid;
    size_t            capacity;
};

static Sessions__Group *entry_of(struct describing *d, uint32_t oid)
{
    Sessions__Group *g = umap_get(&d->by_oid, oid);

    if (g != NULL)
        return g;
    ARENA_GROW(d->a, d->m->groups, d->m->n_groups, d->capacity);
    d->m->groups[d->m->n_groups++] = g = ARENA_NEW(d->a, Sessions__Group);
    sessions__group__init(g);
    g->oid = oid;
    umap_put(&d->by_oid, oid, g);
    return g;
}

static void describe_thread(struct describing *d, struct sql_server *server)
{
    size_t                    count;
    const struct group_usage *all = env_list_groups(server->env, d->a, &count);
    struct catalog_view      *v = NULL;

    st_clear(catalog_view_open_cached(server->catalog, &v));
    for (size_t i = 0; i < count; i++) {
        Sessions__Group *g = entry_of(d, all[i].group);

        g->cpu_us = all[i].run_us;
        g->queued = all[i].queued;
        g->queued_us = all[i].queued_us;
        g->rejected = all[i].rejected;
        if (v != NULL && catalog_peek_role(v, g->oid) == NULL)
            env_forget_group(server->env, g->oid);
    }
    catalog_view_close(v);
}

void usage_describe(struct arena *a, struct sql_server *server, Sessions__Answer *m)
{
    struct describing  d = {.a = a, .m = m};
    struct stored_size size;

    umap_init(&d.by_oid, server->heap);
    describe_thread(&d, server);
    LIST_FOR_EACH (it, &server->sessions) {
        const struct sql_session *s = CONTAINER_OF(it, struct sql_session, link);

        entry_of(&d, s->usage->oid)->connections += s->open && !s->place.is_remote;
        entry_of(&d, s->usage->oid)->memory_bytes += s->account.used;
    }
    for (size_t at = 0; at < server->stored_sizes.size; at += sizeof size) {
        memcpy(&size, server->stored_sizes.data + at, sizeof size);
        entry_of(&d, size.group)->stored_bytes = size.live;
        entry_of(&d, size.group)->history_bytes = size.history;
    }
    umap_deinit(&d.by_oid);
}

/* ---- all servers ---- */

void usage_merge(struct arena *a, Sessions__Answer *const *answers, size_t count,
                 struct activity *out)
{
    size_t capacity = 0;

    for (size_t k = 0; k < count; k++)
        for (size_t i = 0; i < answers[k]->n_groups; i++) {
            const Sessions__Group *m = answers[k]->groups[i];

            ARENA_GROW(a, out->groups, out->group_count, capacity);
            out->groups[out->group_count++] = (struct group_fact){
                m->oid,       m->connections, m->memory_bytes, m->cpu_us,       m->queued,
                m->queued_us, m->rejected,    m->stored_bytes, m->history_bytes};
        }
}

static void add(struct group_fact *sum, const struct group_fact *part)
{
    sum->connections += part->connections;
    sum->memory_bytes += part->memory_bytes;
    sum->cpu_us += part->cpu_us;
    sum->queued += part->queued;
    sum->queued_us += part->queued_us;
    sum->rejected += part->rejected;
    sum->stored_bytes += part->stored_bytes;
    sum->history_bytes = MAX(sum->history_bytes, part->history_bytes);
}

static int compare_to_oid(const void *info, const void *oid, UNUSED void *ctx)
{
    uint32_t own = ((const struct tenant_info *)info)->used.oid, other = *(const uint32_t *)oid;

    return (own > other) - (own < other);
}

static struct tenant_info describe(struct arena *a, const struct role_desc *group)
{
    return (struct tenant_info){.name = arena_strdup(a, group->name),
                                .kind = role_tenant(group) != NULL ? "database" : "role",
                                .state = group_is_suspended(group) ? "suspended" : "active",
                                .cpu_weight = group_limit(group, SETTING_CPU_WEIGHT),
                                .max_connections = group_limit(group, SETTING_GROUP_CONNECTIONS),
                                .max_memory = group_limit(group, SETTING_MAX_MEMORY),
                                .max_disk = group_limit(group, SETTING_MAX_DISK),
                                .max_history = group_limit(group, SETTING_MAX_HISTORY),
                                .used.oid = group->oid};
}

/* A role sees its own group, and a monitor all. */
static struct tenant_info *list(struct catalog_view *v, struct arena *a, uint32_t user,
                                const char *name, size_t *count)
{
    size_t                   group_count;
    const struct role_desc **groups = catalog_list_groups(v, a, &group_count);
    const struct role_desc  *own = catalog_group_of_role(v, user);
    struct tenant_info      *all = ARENA_ARRAY(a, struct tenant_info, group_count);
    bool                     sees_all = access_has_role(v, user, OID_ROLE_READ_ALL_STATS);

    *count = 0;
    for (size_t i = 0; i < group_count; i++)
        if ((sees_all || groups[i] == own) && (name == NULL || strcmp(groups[i]->name, name) == 0))
            all[(*count)++] = describe(a, groups[i]);
    return all;
}

static void add_all(struct tenant_info *infos, size_t count, const struct activity *all)
{
    for (size_t i = 0; i < all->group_count; i++) {
        size_t at = sort_lower_bound(infos, count, sizeof *infos, &all->groups[i].oid,
                                     compare_to_oid, NULL);

        if (at < count && infos[at].used.oid == all->groups[i].oid)
            add(&infos[at].used, &all->groups[i]);
    }
}

static double seeming_use(const struct tenant_info *t)
{
    return t->max_disk != 0 ? (double)t->used.stored_bytes / (double)t->max_disk : -1;
}

static int compare_uses(const void *a, const void *b, UNUSED void *ctx)
{
    return (seeming_use(a) < seeming_use(b)) - (seeming_use(a) > seeming_use(b));
}

status sql_server_tenants(struct sql_server *server, struct sql_context *c, struct arena *a,
                          const struct tenant_query *q, struct tenant_info **out, size_t *count)
{
    struct catalog_view  *v = catalog_view_present(c->catalog);
    struct activity_query groups = {.groups = true};
    struct activity       all;

    TRY_RETURN(catalog_view_validate(v));
    *out = list(v, a, c->user_oid, q->name, count);
    if (*count == 0)
        return STATUS_OK;
    TRY_RETURN(c->session != NULL ? peers_survey(c->session, a, &groups, &all)
                                  : sql_server_survey(server, a, &groups, &all));
    add_all(*out, *count, &all);
    if (q->measured_max != 0)
        sort_stable(arena_heap(a), *out, *count, sizeof **out, compare_uses, NULL);
    for (size_t i = 0; q->measures_disk && i < *count; i++) {
        if (q->measured_max != 0 && (i == q->measured_max || (*out)[i].max_disk == 0))
            break;
        TRY_RETURN(quota_measure(server, (*out)[i].used.oid, &(*out)[i].disk_bytes));
        TRY_RETURN(sql_check_interrupts(c));
    }
    return STATUS_OK;
}

status usage_list(struct sql_context *c, struct arena *a, const struct tenant_query *q,
                  struct tenant_info **out, size_t *count)
{
    return sql_server_tenants(c->session->server, c, a, q, out, count);
}

status sql_server_node_tenants(struct sql_server *root, struct arena *a, struct tenant_info **out,
                               size_t *count)
{
    Sessions__Query      m = SESSIONS__QUERY__INIT;
    Sessions__Request    q = SESSIONS__REQUEST__INIT;
    Sessions__Answer    *answer;
    struct activity      all = {0};
    struct catalog_view *v;

    *count = 0;
    TRY_RETURN(catalog_view_open_cached(root->catalog, &v));
    if (catalog_has_limits(v))
        *out = list(v, a, OID_ROLE_BOOTSTRAP, NULL, count);
    catalog_view_close(v);
    if (*count == 0)
        return STATUS_OK;
    m.groups = true;
    q.query = &m;
    TRY_RETURN((root->workers != NULL ? workers_serve : peers_serve_here)(root, &q, 0, a, &answer));
    usage_merge(a, &answer, 1, &all);
    add_all(*out, *count, &all);
    return STATUS_OK;
}
