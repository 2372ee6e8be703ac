/* The handlers for ranges. A change responds with the range's new state. */
#include <inttypes.h>
#include <stdlib.h>

#include "control/call.h"
#include "control/page_cursor.h"
#include "control/split.h"
#include "control/state.h"
#include "control/tables.h"
#include "range/region_partition.h"
#include "range/keys.h"
#include "txn/txn.h"

/* In the order of enum replica_type. */
static const char *const replica_types[] = {"voter", "learner", "incoming", "outgoing",
                                            "non-voter"};

/* ---- one range ---- */

static void add_replicas(cJSON *o, const struct cluster *cluster, const struct range_state *r)
{
    cJSON *nodes = cJSON_AddArrayToObject(o, "nodes"),
          *list = cJSON_AddArrayToObject(o, "replicas");

    for (size_t i = 0; i < r->desc.replica_count; i++) {
        const struct replica_desc *d = &r->desc.replicas[i];
        cJSON                     *replica = cJSON_CreateObject();

        cJSON_AddItemToArray(nodes, cJSON_CreateNumber((double)d->node_id));
        http_add_number(replica, "node", d->node_id);
        http_add_number(replica, "id", d->replica_id);
        cJSON_AddStringToObject(replica, "type", replica_types[d->type]);
        http_add_number(replica, "match", r->match[i]);
        cJSON_AddBoolToObject(replica, "live", state_is_live(cluster, d->node_id));
        cJSON_AddItemToArray(list, replica);
    }
}

/* A key inside a table is part of a row, which only administrators may see. */
static const char *print_bound(const struct call *c, slice key)
{
    slice    rest = key;
    uint64_t storage_id, index_id;

    if (key.size == 0)
        return NULL;
    if (c->is_admin || !key_take_index(&rest, &storage_id, &index_id) || rest.size == 0 ||
        shard_start(key).size == key.size || region_partition_start(key).size == key.size)
        return key_print(c->arena, key);
    return arena_printf(c->arena, "%s...", key_print(c->arena, key_group(key)));
}

/* NULL: the values cannot be decoded from the key, or the caller may not see them. */
static const char *print_values(const struct call *c, const struct tables *t, slice key)
{
    const char *text;

    if (!c->is_admin || key.size == 0)
        return NULL;
    text = tables_print_key(t, c->plane->env, c->arena, key);
    return strcmp(text, key_print(c->arena, key)) != 0 ? text : NULL;
}

static size_t spans_before(const struct range_state *r)
{
    size_t count = 0;

    RANGE_FOR_EACH_SPAN (span, &r->desc)
        count += slice_cmp(span.start, r->span.start) < 0;
    return count;
}

static cJSON *describe_range(const struct call *c, const struct tables *t,
                             const struct range_state *r, const char *tables)
{
    const struct range_desc *d = &r->desc;
    struct kv_span           span = r->span;
    cJSON                   *o = cJSON_CreateObject();

    http_add_number(o, "id", d->id);
    http_add_text(o, "start_key", print_bound(c, span.start));
    http_add_text(o, "end_key", print_bound(c, span.end));
    http_add_text(o, "table", tables_name_at(t, c->arena, span.start));
    http_add_text(o, "tables", tables);
    http_add_text(o, "start_values", print_values(c, t, span.start));
    http_add_text(o, "end_values", print_values(c, t, span.end));
    http_add_number(o, "span", spans_before(r) + 1);
    http_add_number(o, "spans", range_desc_span_count(d));
    http_add_number(o, "generation", d->generation);
    http_add_number(o, "leaseholder", r->leaseholder > 0 ? r->leaseholder : HTTP_UNKNOWN);
    cJSON_AddBoolToObject(o, "quorum", state_has_quorum(c->plane->cluster, d));
    add_replicas(o, c->plane->cluster, r);
    http_add_number(o, "term", r->term);
    http_add_number(o, "commit", r->commit);
    http_add_number(o, "applied", r->applied);
    http_add_number(o, "last", r->last);
    http_add_number(o, "size_bytes", r->size);
    http_add_number(o, "reads_per_second", r->reads_per_s);
    http_add_number(o, "writes_per_second", r->writes_per_s);
    return o;
}

/* The tables of all spans. A family's range has one span for each of a table's indexes. */
static const char *print_all_tables(const struct call *c, const struct tables *t,
                                    const struct range_desc *d)
{
    const char *all = NULL, *last = "";

    RANGE_FOR_EACH_SPAN (span, d) {
        const char *names = tables_names_in(t, c->arena, span.start, span.end);

        if (names == NULL || strcmp(names, last) == 0)
            continue;
        all = all != NULL ? arena_printf(c->arena, "%s, %s", all, names) : names;
        last = names;
    }
    return all;
}

static status answer_range(struct call *c, uint64_t id)
{
    struct range_state range;
    struct tables     *t;

    TRY_RETURN(ranges_get(c->plane->ranges, c->arena, id, &range));
    t = tables_open(c->plane->catalog, c->arena);
    cJSON_AddItemToObject(c->answer, "range",
                          describe_range(c, t, &range, print_all_tables(c, t, &range.desc)));
    tables_close(t);
    return STATUS_OK;
}

static uint64_t range_of(const struct call *c)
{
    return call_number(c, "range", 0);
}

status serve_range(struct call *c)
{
    return answer_range(c, range_of(c));
}

/* ---- why ---- */

static void add_reason(cJSON *o, const char *name, const char *text, const char *otherwise)
{
    http_add_text(o, name, text[0] != '\0' ? text : otherwise);
}

static void add_load(cJSON *o, const Cluster__RangeLoad *l)
{
    http_add_number(o, "cpu_us", l->cpu_us);
    http_add_number(o, "lasting_cpu_us", l->lasting_cpu_us);
    http_add_number(o, "reads_per_second", l->reads);
    http_add_number(o, "commits_per_second", l->writes);
    http_add_number(o, "bytes_per_second", l->bytes);
    http_add_number(o, "client_node", l->client != 0 ? l->client : HTTP_UNKNOWN);
    http_add_number(o, "client_percent", l->client != 0 ? l->client_percent : HTTP_UNKNOWN);
    http_add_number(o, "node_cpu_us", l->node_cpu_us);
    http_add_number(o, "mean_cpu_us", l->mean_cpu_us);
}

/* A new leaseholder has not decided anything yet. */
status serve_range_why(struct call *c)
{
    Cluster__RangeLoad        nothing;
    cJSON                    *o = cJSON_AddObjectToObject(c->answer, "why");
    const char               *unknown = "its leaseholder has not looked at it yet";
    const Cluster__RangeLoad *l;
    struct range_state        range;

    TRY_RETURN(ranges_get(c->plane->ranges, c->arena, range_of(c), &range));
    cluster__range_load__init(&nothing);
    l = range.load != NULL ? range.load : &nothing;
    if (c->plane->store == NULL)
        unknown = "a node in memory keeps all keys in one range";
    else if (range.leaseholder == 0)
        unknown = "it has no leaseholder";
    http_add_number(o, "id", range.desc.id);
    http_add_number(o, "leaseholder", range.leaseholder > 0 ? range.leaseholder : HTTP_UNKNOWN);
    http_add_number(o, "size_bytes", range.size);
    add_load(o, l);
    add_reason(o, "replicas", l->why_replicas, unknown);
    add_reason(o, "lease", l->why_lease, unknown);
    add_reason(o, "split", l->why_split, unknown);
    add_reason(o, "merge", l->why_merge, unknown);
    add_reason(o, "last_change", l->last, NULL);
    add_reason(o, "advice", l->advice, NULL);
    return STATUS_OK;
}

/* ---- the list ---- */

/* A key would reveal a row to a monitor, and let it search for one. So a monitor's cursor is a
 * range id, and the number of that range's spans that precede the page. */
static const char *make_cursor(const struct call *c, const struct range_state *next)
{
    size_t before = spans_before(next);

    if (c->is_admin)
        return cursor_of_key(c->arena, next->span.start);
    return before > 0 ? arena_printf(c->arena, "%" PRIu64 "-%zu", next->desc.id, before)
                      : arena_printf(c->arena, "%" PRIu64, next->desc.id);
}

static status parse_cursor(const struct call *c, const char *cursor, slice *start)
{
    struct range_state range;
    struct span_list   all;
    char              *rest;

    if (c->is_admin)
        return cursor_parse_key(c->arena, cursor, start);
    TRY_RETURN(ranges_get(c->plane->ranges, c->arena, strtoull(cursor, &rest, 10), &range));
    all = range_desc_spans(c->arena, &range.desc);
    *start = all.spans[*rest == '-' ? MIN(strtoull(rest + 1, NULL, 10), all.count - 1) : 0].start;
    return STATUS_OK;
}

/* The span whose ranges are requested; an empty `end`: no upper bound. */
static status parse_span(const struct call *c, slice *start, slice *end)
{
    const char *table = call_text(c, "table"), *key = call_text(c, "key"),
               *cursor = call_text(c, "cursor");

    *start = *end = SLICE_EMPTY;
    if (table != NULL && key != NULL)
        return status_new(ST_INVALID_PARAMETER_VALUE, "table and key exclude each other");
    if (table != NULL)
        TRY_RETURN(tables_find_newest(c->plane->catalog, c->arena, table, start, end));
    if (key != NULL && !c->is_admin)
        return status_new(ST_INSUFFICIENT_PRIVILEGE, "only superusers may look for a key");
    if (key != NULL) {
        TRY_RETURN(key_parse(c->arena, key, start));
        *end = key_next(c->arena, *start);
    }
    return cursor != NULL ? parse_cursor(c, cursor, start) : STATUS_OK;
}

/* Fetching one extra range shows whether there is a next page. */
status serve_ranges(struct call *c)
{
    cJSON              *list = cJSON_AddArrayToObject(c->answer, "ranges");
    size_t              limit = call_limit(c), count;
    struct range_state *ranges;
    struct tables      *t;
    slice               start, end;

    TRY_RETURN(parse_span(c, &start, &end));
    TRY_RETURN(ranges_list(c->plane->ranges, c->arena, start, end, limit + 1, &ranges, &count));
    t = tables_open(c->plane->catalog, c->arena);
    for (const struct range_state *r = ranges; r < ranges + MIN(count, limit); r++)
        cJSON_AddItemToArray(
            list,
            describe_range(c, t, r, tables_names_in(t, c->arena, r->span.start, r->span.end)));
    tables_close(t);
    http_add_cursor(c->answer, count > limit ? make_cursor(c, &ranges[limit]) : NULL);
    return STATUS_OK;
}

/* ---- changes ---- */

status serve_range_split(struct call *c)
{
    struct range_state range;
    slice              key;
    uint64_t           id;

    TRY_RETURN(key_parse(c->arena, call_text(c, "key"), &key));
    TRY_RETURN(ranges_get(c->plane->ranges, c->arena, range_of(c), &range));
    TRY_RETURN(split_range(c->plane, &range.desc, key, &id));
    return answer_range(c, id);
}

static status find_row(const struct call *c, slice **keys, size_t *key_count)
{
    const cJSON   *given = call_value(c, "values"), *value;
    const char   **values = ARENA_ARRAY(c->arena, const char *, cJSON_GetArraySize(given) + 1);
    size_t         count = 0;
    struct tables *t;
    status         st;

    cJSON_ArrayForEach(value, given) values[count++] = value->valuestring;
    TRY_RETURN(tables_open_newest(c->plane->catalog, c->arena, &t));
    st = tables_find_row(t, c->plane->env, c->arena, call_text(c, "table"), values, count, keys,
                         key_count);
    tables_close(t);
    return st;
}

/* An index is split in each region and shard. A call that has failed halfway can be repeated. */
status serve_table_split(struct call *c)
{
    slice   *keys;
    size_t   count;
    uint64_t last = 0;

    TRY_RETURN(find_row(c, &keys, &count));
    for (size_t i = 0; i < count; i++)
        TRY_RETURN(split_at(c->plane, keys[i], &last));
    return last != 0 ? answer_range(c, last)
                     : status_new(ST_WRONG_STATE, "a range begins there already");
}

status serve_range_merge(struct call *c)
{
    TRY_RETURN(ranges_merge(c->plane->ranges, range_of(c), 0));
    return serve_range(c);
}

status serve_range_move(struct call *c)
{
    TRY_RETURN(ranges_move(c->plane->ranges, range_of(c), call_number(c, "from", 0),
                           call_number(c, "to", 0), HOLD_MANUAL));
    return serve_range(c);
}

status serve_range_lease(struct call *c)
{
    TRY_RETURN(
        ranges_transfer_lease(c->plane->ranges, range_of(c), call_number(c, "to", 0), HOLD_MANUAL));
    return serve_range(c);
}

status serve_range_scatter(struct call *c)
{
    uint64_t moves;
    slice    start, end;

    TRY_RETURN(
        tables_find_newest(c->plane->catalog, c->arena, call_text(c, "table"), &start, &end));
    TRY_RETURN(ranges_scatter(c->plane->ranges, start, end, &moves));
    http_add_number(c->answer, "moves", moves);
    return STATUS_OK;
}
