/* What each node knows of itself: its busiest ranges, and its disk. */
#include <inttypes.h>

#include "control/call.h"
#include "control/monitor/hot_ranges.h"
#include "control/state.h"
#include "control/tables.h"
#include "sql/session/monitor/cluster_activity.h"

enum {
    RANGES_SHOWN = 10,
    KEY_PERCENT_MIN = 10 /* of a key that is used less than once a second */
};

static const struct node_survey *survey(struct call *c, const Survey__Request *q, size_t *count)
{
    const struct node_survey *nodes = survey_nodes(c->plane, c->arena, q, count);

    call_add_missing(c, NULL, 0);
    for (size_t i = 0; i < *count; i++)
        call_add_missing(c, &nodes[i].node_id, nodes[i].answer == NULL);
    return nodes;
}

/* ---- hot ranges ---- */

static cJSON *describe_key(const struct call *c, const struct tables *t, const struct busy_range *r,
                           const Survey__Key *k)
{
    cJSON *o = cJSON_CreateObject();

    http_add_text(o, "table", tables_name_at(t, c->arena, hot_key_bytes(k)));
    http_add_text(o, "key",
                  call_flag(c, "values")
                      ? tables_print_key(t, c->plane->env, c->arena, hot_key_bytes(k))
                      : NULL);
    http_add_number(o, "percent", hot_key_percent(r, k));
    http_add_number(o, "reads_per_second", k->reads);
    http_add_number(o, "writes_per_second", k->writes);
    http_add_number(o, "waiters", k->waiters);
    return o;
}

static void add_statements(const struct call *c, cJSON *range, const struct activity *all,
                           uint32_t table_oid)
{
    const struct statement_info *found[HOT_STATEMENTS_MAX];
    size_t count = hot_statements(all, table_oid, sql_now_us(c->plane->env), found);
    cJSON *list = cJSON_AddArrayToObject(range, "statements");

    for (size_t i = 0; i < count; i++) {
        cJSON *o = cJSON_CreateObject();

        http_add_text(o, "id", arena_printf(c->arena, "%016" PRIx64, found[i]->id));
        http_add_text(o, "statement", found[i]->text);
        http_add_number(o, "calls", found[i]->calls);
        cJSON_AddItemToArray(list, o);
    }
}

static cJSON *describe_range(const struct call *c, const struct tables *t,
                             const struct activity *all, const struct busy_range *r)
{
    slice  busiest = r->at_node->n_keys > 0 ? hot_key_bytes(r->at_node->keys[0]) : SLICE_EMPTY;
    cJSON *o = cJSON_CreateObject(), *keys;

    http_add_number(o, "id", r->at_node->id);
    http_add_number(o, "node", r->node_id);
    http_add_text(o, "table", tables_name_at(t, c->arena, busiest));
    http_add_number(o, "reads_per_second", r->reads);
    http_add_number(o, "writes_per_second", r->writes);
    http_add_number(o, "cpu_us", r->cpu_us);
    keys = cJSON_AddArrayToObject(o, "keys");
    for (size_t i = 0; i < r->at_node->n_keys; i++) {
        const Survey__Key *k = r->at_node->keys[i];

        if (k->reads > 0 || k->writes > 0 || k->waiters > 0 ||
            hot_key_percent(r, k) >= KEY_PERCENT_MIN)
            cJSON_AddItemToArray(keys, describe_key(c, t, r, k));
    }
    add_statements(c, o, all, tables_oid_at(t, busiest));
    return o;
}

status serve_hot_ranges(struct call *c)
{
    cJSON                    *list = cJSON_AddArrayToObject(c->answer, "ranges");
    Survey__Request           q = SURVEY__REQUEST__INIT;
    struct activity           all = {0};
    const struct node_survey *nodes;
    const struct busy_range  *ranges;
    struct tables            *t;
    size_t                    node_count, count;

    if (call_flag(c, "values") && !c->is_admin)
        return status_new(ST_INSUFFICIENT_PRIVILEGE, "only superusers may see the values of keys");
    q.hot_ranges = (uint32_t)call_number(c, "limit", RANGES_SHOWN);
    nodes = survey(c, &q, &node_count);
    ranges = hot_ranges_merge(c->arena, nodes, node_count, &count);
    if (count > 0 && c->plane->sql != NULL)
        TRY_RETURN(sql_server_survey(c->plane->sql, c->arena,
                                     &(struct activity_query){.statements = true}, &all));
    t = tables_open(c->plane->catalog, c->arena);
    for (size_t i = 0; i < MIN(count, (size_t)q.hot_ranges); i++)
        cJSON_AddItemToArray(list, describe_range(c, t, &all, &ranges[i]));
    tables_close(t);
    return STATUS_OK;
}

/* ---- disks ---- */

/* NULL: it has none. */
static const char *problem_of(const struct call *c, const struct node_survey *n)
{
    const Survey__Disk *d = n->answer != NULL ? n->answer->disk : NULL;

    if (n->answer == NULL)
        return "the node does not answer";
    if (d != NULL && d->error[0] != '\0')
        return d->error;
    if (d != NULL && d->sync_us >= SLOW_SYNC_US)
        return arena_printf(c->arena, "the disk is slow: a sync takes %" PRIu64 " ms",
                            d->sync_us / 1000);
    return NULL;
}

static void add_measure(cJSON *o, const char *name, uint64_t value)
{
    http_add_number(o, name, value != 0 ? value : HTTP_UNKNOWN);
}

static cJSON *describe_disk(const struct call *c, const struct node_survey *n, const char *problem)
{
    Survey__Disk        none = {0};
    const Survey__Disk *d = n->answer != NULL && n->answer->disk != NULL ? n->answer->disk : &none;
    cJSON              *o = cJSON_CreateObject();
    struct cluster_node node;

    http_add_number(o, "node", n->node_id);
    http_add_text(o, "path", d != &none ? d->path : NULL);
    add_measure(o, "used_bytes",
                cluster_node(c->plane->cluster, n->node_id, &node) ? node.load.used : 0);
    http_add_number(o, "available_bytes", d != &none ? d->available : HTTP_UNKNOWN);
    add_measure(o, "sync_us", d->sync_us);
    add_measure(o, "sync_max_us", d->sync_max_us);
    add_measure(o, "write_bytes_per_second", d->bytes_per_second);
    http_add_text(o, "problem", problem);
    return o;
}

status serve_disk_check(struct call *c)
{
    cJSON                    *list = cJSON_AddArrayToObject(c->answer, "disks");
    cJSON                    *problems = cJSON_AddArrayToObject(c->answer, "problems");
    Survey__Request           q = SURVEY__REQUEST__INIT;
    const struct node_survey *nodes;
    size_t                    count;

    q.test_disk = true;
    nodes = survey(c, &q, &count);
    for (const struct node_survey *n = nodes; n < nodes + count; n++) {
        const char *problem = problem_of(c, n);

        cJSON_AddItemToArray(list, describe_disk(c, n, problem));
        if (problem != NULL)
            cJSON_AddItemToArray(problems,
                                 cJSON_CreateString(arena_printf(c->arena, "node %" PRIu64 ": %s",
                                                                 n->node_id, problem)));
    }
    return STATUS_OK;
}
