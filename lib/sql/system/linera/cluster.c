/* linera_catalog.nodes and linera_catalog.ranges. Neither reads a key, so both answer while nodes
 * are down. */
#include "sql/system/cluster.h"

#include "base/sort.h"
#include "cluster/voters.h"
#include "env/store_thread.h"
#include "kv/kv.h"
#include "range/keys.h"
#include "sql/access/access.h"
#include "sql/system/rows.h"

#define NODE(column)  COLUMN_AT(nodes, column)
#define RANGE(column) COLUMN_AT(ranges, column)

enum { RANGES_PER_PAGE = 500 };

void system_show_cluster(struct catalog *c, struct cluster *cluster, struct ranges *ranges)
{
    c->cluster = cluster;
    c->ranges = ranges;
}

static void row_figure(struct rows *r, size_t at, uint64_t figure)
{
    if (figure != UINT64_MAX)
        row_int(r, at, (int64_t)figure);
}

/* ---- nodes ---- */

static void row_copied(struct rows *r, size_t at, const char *text)
{
    if (text[0] != '\0')
        row_text(r, at, arena_strdup(r->a, text));
}

static void row_node(struct rows *r, const struct cluster_node *n)
{
    const struct catalog *c = r->v->catalog;
    bool                  is_self = n->id == cluster_self(c->cluster);
    uint64_t              round_trip_us = 0;
    int64_t               offset_us = 0;

    row_int(r, NODE(id), (int64_t)n->id);
    row_text(r, NODE(state), node_state_name(n->state));
    row_bool(r, NODE(live), n->live);
    row_bool(r, NODE(is_self), is_self);
    row_copied(r, NODE(sql_address), n->sql_address);
    row_text(r, NODE(rpc_address),
             n->port != 0 ? arena_printf(r->a, "%s:%u", n->host, n->port) : NULL);
    row_copied(r, NODE(http_address), n->http_address);
    row_copied(r, NODE(locality), n->locality);
    row_copied(r, NODE(version), n->version);
    row_wall_time(r, NODE(started), n->started_us);
    if (n->live || n->silence_us != UINT64_MAX)
        row_figure(r, NODE(silence_ms), n->live ? 0 : n->silence_us / 1000);
    if (is_self ||
        rpc_measured(kv_rpc(txn_system_kv(c->txns)), n->id, &round_trip_us, &offset_us)) {
        row_int(r, NODE(clock_offset_us), offset_us);
        row_figure(r, NODE(round_trip_us), round_trip_us);
    }
    row_figure(r, NODE(ranges), n->load.ranges);
    row_figure(r, NODE(leases), n->load.leases);
    row_figure(r, NODE(disk_used_bytes), n->load.used);
    row_figure(r, NODE(disk_available_bytes), n->load.available);
}

status scan_nodes(struct rows *r)
{
    struct cluster     *cluster = r->v->catalog->cluster;
    struct cluster_node n;

    if (cluster == NULL || !rows_user_monitors(r))
        return STATUS_OK;
    for (uint64_t id = 0; cluster_next_node(cluster, id, &n); id = n.id) {
        row_begin(r);
        row_node(r, &n);
        TRY_RETURN(row_end(r));
    }
    return STATUS_OK;
}

/* ---- ranges ---- */

struct table_span {
    const struct table_desc *table;
    slice                    start, end;
};

struct table_spans {
    struct table_span *items; /* in order of key */
    size_t             count;
};

static int compare_spans(const void *a, const void *b, UNUSED void *ctx)
{
    return slice_cmp(((const struct table_span *)a)->start, ((const struct table_span *)b)->start);
}

static int compare_end_to_key(const void *place, const void *key, UNUSED void *ctx)
{
    return slice_cmp(((const struct table_span *)place)->end, *(const slice *)key) <= 0 ? -1 : 1;
}

/* The position of the first table that ends after `key`. */
static size_t span_from(const struct table_spans *p, slice key)
{
    return sort_lower_bound(p->items, p->count, sizeof *p->items, &key, compare_end_to_key, NULL);
}

static status list_spans(struct rows *r, struct table_spans *out)
{
    SCOPED(buf) struct buf    prefix = {.heap = arena_heap(r->a)};
    const struct table_desc **all;
    size_t                    count;

    TRY_RETURN(catalog_list_all_tables(r->v, r->a, &all, &count));
    *out = (struct table_spans){.items = ARENA_ARRAY(r->a, struct table_span, count + 1)};
    for (size_t i = 0; i < count; i++) {
        if (all[i]->kind != RELATION_TABLE || all[i]->virtual_table != NULL)
            continue;
        buf_reset(&prefix);
        key_append_table(&prefix, all[i]->storage_id);
        out->items[out->count++] = (struct table_span){all[i], arena_copy(r->a, buf_slice(&prefix)),
                                                       key_prefix_end(r->a, buf_slice(&prefix))};
    }
    sort_stable(arena_heap(r->a), out->items, out->count, sizeof *out->items, compare_spans, NULL);
    return STATUS_OK;
}

/* A key inside a table contains row data. Only superusers, and owners to whom no policy applies,
 * see more than the index prefix. */
static const char *bound_text(const struct rows *r, const struct table_spans *p, slice key)
{
    const struct table_span *in = &p->items[span_from(p, key)];
    slice                    rest = key;
    uint64_t                 storage_id, key_id;

    if (key.size == 0)
        return NULL;
    if (!key_take_index(&rest, &storage_id, &key_id) || rest.size == 0 ||
        access_is_superuser(r->v, r->c->user_oid) ||
        (in->table != NULL && in->table->storage_id == storage_id &&
         rows_user_owns_in(r, in->table->database_oid, in->table->owner_oid) &&
         !policies_apply(r->v, r->c->user_oid, in->table)))
        return key_print(r->a, key);
    return arena_printf(r->a, "%s...", key_print(r->a, slice_make(key.data, key.size - rest.size)));
}

static void row_table(struct rows *r, const struct table_desc *t, slice start)
{
    const struct database_desc *database = catalog_peek_database(r->v, t->database_oid);
    uint64_t                    storage_id, key_id;

    if (!key_take_index(&start, &storage_id, &key_id) || storage_id != t->storage_id)
        key_id = t->indexes[0].key_id;
    row_text(r, RANGE(database_name), database != NULL ? database->name : NULL);
    row_text(r, RANGE(schema_name), row_schema_name(r, t->schema_oid));
    row_text(r, RANGE(table_name), t->name);
    row_int(r, RANGE(table_oid), t->oid);
    for (size_t i = 0; i < t->index_count; i++)
        if (t->indexes[i].key_id == key_id && t->indexes[i].oid != 0)
            row_text(r, RANGE(index_name), t->indexes[i].name);
}

STORE_THREAD_CALL_SYNC(bool, state_has_quorum, (const struct cluster *, c),
                       (const struct range_desc *, d));

static status range_row(struct rows *r, const struct table_spans *p, const struct range_state *s,
                        const struct table_desc *t)
{
    int64_t nodes[REPLICAS_MAX];

    if (!rows_user_monitors(r) &&
        (t == NULL || !rows_user_owns_in(r, t->database_oid, t->owner_oid)))
        return STATUS_OK;
    row_begin(r);
    row_int(r, RANGE(id), (int64_t)s->desc.id);
    if (t != NULL)
        row_table(r, t, s->span.start);
    row_text(r, RANGE(start_key), bound_text(r, p, s->span.start));
    row_text(r, RANGE(end_key), bound_text(r, p, s->span.end));
    row_figure(r, RANGE(leaseholder), s->leaseholder != 0 ? s->leaseholder : UINT64_MAX);
    for (size_t i = 0; i < s->desc.replica_count; i++)
        nodes[i] = (int64_t)s->desc.replicas[i].node_id;
    TRY_RETURN(row_numbers(r, RANGE(nodes), nodes, s->desc.replica_count, false));
    row_bool(r, RANGE(quorum),
             VIA_STORE_THREAD(state_has_quorum)(r->v->catalog->cluster, &s->desc));
    row_figure(r, RANGE(generation), s->desc.generation);
    row_figure(r, RANGE(term), s->term);
    row_figure(r, RANGE(commit_index), s->commit);
    row_figure(r, RANGE(applied_index), s->applied);
    row_figure(r, RANGE(last_index), s->last);
    row_figure(r, RANGE(size_bytes), s->size);
    row_figure(r, RANGE(reads_per_second), s->reads_per_s);
    row_figure(r, RANGE(writes_per_second), s->writes_per_s);
    return row_end(r);
}

/* One row for each table that has keys in the range, or else one without a table. */
static status range_rows(struct rows *r, const struct table_spans *p, const struct range_state *s)
{
    size_t first = span_from(p, s->span.start), i = first;

    for (; i < p->count && (s->span.end.size == 0 || slice_cmp(p->items[i].start, s->span.end) < 0);
         i++)
        TRY_RETURN(range_row(r, p, s, p->items[i].table));
    return i == first ? range_row(r, p, s, NULL) : sql_maybe_yield(r->c);
}

status scan_ranges(struct rows *r)
{
    SCOPED(arena) struct arena *page = arena_new(arena_heap(r->a), arena_account(r->a));
    struct table_spans          places;
    struct range_state         *list;
    slice                       from = SLICE_EMPTY;
    size_t                      count;

    if (r->v->catalog->ranges == NULL)
        return STATUS_OK;
    TRY_RETURN(list_spans(r, &places));
    do {
        arena_reset(page);
        TRY_RETURN(ranges_list(r->v->catalog->ranges, page, from, SLICE_EMPTY, RANGES_PER_PAGE,
                               &list, &count));
        for (size_t i = 0; i < count; i++)
            TRY_RETURN(range_rows(r, &places, &list[i]));
        from = count == RANGES_PER_PAGE ? arena_copy(r->a, list[count - 1].span.end) : SLICE_EMPTY;
    } while (from.size > 0);
    return STATUS_OK;
}
