#include "sql/catalog/placement/placement.h"

#include "base/search.h"
#include "env/spans.h"
#include "retention/history.h"
#include "range/region_partition.h"
#include "range/keys.h"
#include "sql/catalog/change.h"
#include "sql/catalog/internal.h"
#include "sql/catalog/placement/row_regions.h"
#include "sql/types/text/keywords.h"

enum {
    ZONE_VOTERS = 3,
    REGION_VOTERS = 5,
    HOME_REGION_VOTERS = 2, /* the lease stays there when one of them fails */
    PREFERENCES_US = 5 * 1000 * 1000,
    CHANGE_US = 15 * 1000 * 1000,
    MUSTS_US = 60 * 1000 * 1000,
    SWEEP_US = 60 * 1000 * 1000,
    SWEEP_ROWS_MAX = 10000,
    CHECKPOINT_KEY_ID = 0, /* no index has it */
};

/* The lifetime of a zone row that was written in advance. A job renews it at half time. */
#define AHEAD_US (UINT64_C(24) * 3600 * 1000 * 1000)

/* ---- regions ---- */

struct region_list database_regions(struct arena *a, const struct database_desc *d)
{
    struct region_list l = {0};

    for (const char *p = d != NULL ? d->regions : NULL;
         p != NULL && *p != '\0' && l.count < DATABASE_REGIONS_MAX; p += strspn(p, ",")) {
        l.names[l.count++] = arena_cstr(a, slice_make(p, strcspn(p, ",")));
        p += strcspn(p, ",");
    }
    return l;
}

bool region_list_has(const struct region_list *l, const char *name)
{
    return cstrs_contain(l->names, l->count, name);
}

bool placement_pins(const struct database_desc *d, const struct table_desc *t)
{
    return d != NULL && d->primary_region != NULL && d->is_restricted &&
           (t == NULL || t->locality != LOCALITY_GLOBAL);
}

/* ---- rules ---- */

static const char *place_of(struct arena *a, const char *region)
{
    return arena_printf(a, "region=%s", region);
}

/* The voters that the survival goal needs, plus a replica in each other region, up to a range's
 * replica limit. */
static void follow_regions(struct arena *a, const struct database_desc *d, const char *home_region,
                           bool is_restricted, struct zone_rule *r)
{
    struct region_list all = database_regions(a, d);
    unsigned           used = d->survives_region ? HOME_REGION_VOTERS : ZONE_VOTERS;

    r->voters = d->survives_region ? REGION_VOTERS : ZONE_VOTERS;
    r->survive = d->survives_region ? SURVIVE_REGION : SURVIVE_UNSET;
    zone_places_add(&r->voters_in, place_of(a, home_region), used);
    zone_places_add(&r->leases, place_of(a, home_region), 0);
    for (size_t i = 0; i < all.count && used < ZONE_REPLICAS_MAX && !is_restricted; i++) {
        if (strcmp(all.names[i], home_region) == 0)
            continue;
        zone_places_add(&r->replicas_in, place_of(a, all.names[i]), 1);
        used++;
    }
    r->replicas = MAX(r->voters, used);
}

/* The text was validated when the descriptor was checked. */
static void follow_text(struct arena *a, const char *text, struct zone_rule *r)
{
    struct zone_rule narrower;

    if (text == NULL)
        return;
    st_clear(zone_rule_parse(a, text, &narrower));
    zone_rule_override(r, &narrower);
}

const char *placement_rule(struct arena *a, const struct database_desc *d,
                           const struct table_desc *t, const struct index_desc *x,
                           const char *region)
{
    bool             has_regions = d != NULL && d->primary_region != NULL;
    bool             is_restricted = placement_pins(d, t);
    struct zone_rule r = {0};

    if (has_regions) {
        region = region != NULL ? region : d->primary_region;
        follow_regions(a, d, region, is_restricted, &r);
    }
    follow_text(a, d != NULL ? d->zone : NULL, &r);
    follow_text(a, t != NULL ? t->zone : NULL, &r);
    follow_text(a, x != NULL ? x->zone : NULL, &r);
    if (is_restricted) {
        r.require = (struct zone_places){0};
        zone_places_add(&r.require, place_of(a, region), 0);
    }
    return zone_rule_print(a, &r);
}

/* The bytes that follow the storage prefix in the keys of an index. */
static slice index_start(struct arena *a, uint64_t key_id)
{
    char *key = arena_alloc(a, KEY_ORDERED_U64_SIZE_MAX);

    return slice_make(key, key_put_ordered_u64(key, key_id));
}

/* The keys of one region in an index or a change log. */
struct region_span {
    const char *region;
    slice       from, to;
};

/* The start key of the first region in the list, or the end of the index if the list is empty. */
static slice region_start(struct arena *a, uint32_t key_id, const char *regions)
{
    SCOPED(buf) struct buf key = {.heap = arena_heap(a)};
    slice                  name;

    if (!regions_next(&regions, &name))
        return index_start(a, (uint64_t)key_id + 1);
    buf_append_slice(&key, index_start(a, key_id));
    region_label_append(&key, name);
    return arena_copy(a, buf_slice(&key));
}

/* Start with a zeroed span, and with *rest set to the table's regions. The spans are adjacent,
 * because each gap would become a range. No key precedes the first index, so a boundary there would
 * only create an empty range. */
static bool next_span(struct arena *a, const struct table_desc *t, uint32_t key_id,
                      const char **rest, struct region_span *span)
{
    bool  is_first = span->to.size == 0;
    slice name;

    if (regions_next(rest, &name))
        span->region = arena_cstr(a, name);
    else if (is_first)
        span->region = t->home_region;
    else
        return false;
    span->from = is_first && key_id > 1 ? index_start(a, key_id) : span->to;
    span->to = region_start(a, key_id, *rest);
    return true;
}

/* `x` is NULL for a change log and for checkpoints. */
static void paint_index(struct arena *a, const struct database_desc *d, const struct table_desc *t,
                        const struct index_desc *x, uint32_t key_id, struct storage_zones *s)
{
    struct region_span span = {0};

    for (const char *rest = t->regions; next_span(a, t, key_id, &rest, &span);)
        storage_zones_paint(a, s, span.from, span.to, placement_rule(a, d, t, x, span.region));
}

/* A checkpoint contains keys of one region's rows. Storing it there costs one range in each
 * region. */
static bool divides_checkpoints(const struct database_desc *d, const struct table_desc *t)
{
    return t->region_column != 0 && placement_pins(d, t);
}

/* The last part of a zone row has the table's own rule, because no index extends that far. */
static const char *own_rule(const struct storage_zones *s)
{
    return s->parts[s->part_count - 1].rule;
}

/* The database region that a rule requires, or else prefers for the lease. NULL if there is
 * neither. */
static const char *home_region_by_rule(struct arena *a, const struct database_desc *d,
                                       const struct zone_rule *r)
{
    const struct zone_places *p = r->require.count > 0 ? &r->require : &r->leases;
    struct region_list        all = database_regions(a, d);
    const char               *name =
        p->count > 0 ? arena_cstr(a, locality_value(p->items[0].tiers, "region")) : "";

    return region_list_has(&all, name) ? name : NULL;
}

/* The rule for keys that no descriptor refers to any longer, and whose rule was `old`. They stay in
 * their home region, which only `old` records. They also obey the constraints that the table has
 * gained since. */
static const char *rule_of_retired_keys(struct arena *a, const struct database_desc *d,
                                        const struct table_desc *t, const char *old)
{
    struct zone_rule was = {0}, now = {0};

    follow_text(a, old, &was);
    follow_text(a, placement_rule(a, d, t, NULL, home_region_by_rule(a, d, &was)), &now);
    if (!zone_rule_has_constraints(&now))
        return old;
    if (was.require.count > 0)
        now.require = was.require;
    if (now.forbid.count == 0)
        now.forbid = was.forbid;
    return zone_rule_print(a, &now);
}

/* A dropped or uncommitted index keeps the rules that it has in `old`. */
static struct storage_zones rules_over(struct arena *a, const struct database_desc *d,
                                       const struct table_desc *t, const struct storage_zones *old)
{
    struct storage_zones s =
        storage_zones_make(a, t->storage_id, placement_rule(a, d, t, NULL, t->home_region));

    for (size_t i = 0; old != NULL && i < old->part_count; i++) {
        slice from = old->parts[i].from;
        slice to =
            i + 1 < old->part_count ? old->parts[i + 1].from : index_start(a, t->next_key_id);

        /* In a region-partitioned table, keys under the table's own rule have their own home region
         * too. */
        if (slice_cmp(from, to) < 0 &&
            (t->region_column != 0 || strcmp(old->parts[i].rule, own_rule(old)) != 0))
            storage_zones_paint(a, &s, from, to, rule_of_retired_keys(a, d, t, old->parts[i].rule));
    }
    for (size_t i = 0; i < t->index_count; i++)
        paint_index(a, d, t, &t->indexes[i], t->indexes[i].key_id, &s);
    if (t->region_column == 0 && t->index_count > 0) /* they stay with their rows */
        paint_index(a, d, t, t->indexes, KEY_ID_LARGE_VALUES, &s);
    if (t->region_column != 0 && t->log_key_id != 0)
        paint_index(a, d, t, NULL, t->log_key_id, &s);
    if (divides_checkpoints(d, t))
        paint_index(a, d, t, NULL, CHECKPOINT_KEY_ID, &s);
    return s;
}

struct storage_zones placement_of_table(struct arena *a, const struct database_desc *d,
                                        const struct table_desc *t)
{
    return rules_over(a, d, t, NULL);
}

static bool has_storage(const struct table_desc *t)
{
    return t != NULL && t->kind == RELATION_TABLE && t->virtual_table == NULL;
}

static bool has_rule(const struct storage_zones *s)
{
    return s->part_count > 1 || s->parts[0].rule[0] != '\0';
}

status placement_check(const struct catalog_view *v, const struct database_desc *d,
                       const struct table_desc *t)
{
    SCOPED(arena) struct arena *a = arena_new(v->catalog->heap, NULL);
    const struct zones         *z = zones_of(v->catalog->txns);
    struct storage_zones        s = t != NULL
                                        ? placement_of_table(a, d, t)
                                        : storage_zones_make(a, 0, placement_rule(a, d, NULL, NULL, NULL));

    for (size_t i = 0; i < s.part_count && z != NULL; i++)
        TRY_RETURN(zones_check_rule(z, s.parts[i].rule));
    return STATUS_OK;
}

/* ---- for display and dumps ---- */

const char *placement_locality_text(struct arena *a, const struct table_desc *t)
{
    if (t->locality == LOCALITY_GLOBAL)
        return "GLOBAL";
    if (t->locality == LOCALITY_BY_ROW) {
        SCOPED(buf) struct buf column = {.heap = arena_heap(a)};

        reg_quote_identifier(slice_cstr(t->columns[t->region_column - 1].name), &column);
        return arena_printf(a, "REGIONAL BY ROW AS %s", buf_cstr(&column));
    }
    return t->home_region != NULL ? arena_printf(a, "REGIONAL BY TABLE IN \"%s\"", t->home_region)
                                  : NULL;
}

const char *placed_kind(const struct placed *p)
{
    return p->index != NULL ? "index" : p->table != NULL ? "table" : "database";
}

const char *placed_zone(const struct placed *p)
{
    return p->index != NULL   ? p->index->zone
           : p->table != NULL ? p->table->zone
                              : p->database->zone;
}

const char *placed_rule(struct arena *a, const struct placed *p)
{
    return placement_rule(a, p->database, p->table, p->index,
                          p->table != NULL ? p->table->home_region : NULL);
}

struct placed_list {
    struct arena  *a;
    struct placed *items;
    size_t         count, capacity;
};

static void add_placed(struct placed_list *l, struct placed p, bool has_regions)
{
    if (p.database == NULL || (!has_regions && placed_zone(&p) == NULL))
        return;
    ARENA_GROW(l->a, l->items, l->count, l->capacity);
    l->items[l->count++] = p;
}

status catalog_list_placed(struct catalog_view *v, struct arena *a, struct placed **out,
                           size_t *count)
{
    struct placed_list           l = {.a = a};
    const struct database_desc **databases;
    const struct table_desc    **tables;

    TRY_RETURN(catalog_list_databases(v, a, &databases, count));
    for (size_t i = 0; i < *count; i++)
        add_placed(&l, (struct placed){databases[i], NULL, NULL}, databases[i]->regions != NULL);
    TRY_RETURN(catalog_list_all_tables(v, a, &tables, count));
    for (size_t i = 0; i < *count; i++) {
        const struct table_desc *t = tables[i];
        struct placed            p = {catalog_peek_database(v, t->database_oid), t, NULL};

        add_placed(&l, p, t->locality != LOCALITY_BY_TABLE || t->home_region != NULL);
        for (size_t k = 0; k < t->index_count; k++)
            add_placed(&l, (struct placed){p.database, t, &t->indexes[k]}, false);
    }
    *out = l.items;
    *count = l.count;
    return STATUS_OK;
}

/* ---- descriptors, borrowed until a yield ---- */

static const struct database_desc *database_of(const struct catalog_view *v,
                                               const struct table_desc   *t)
{
    const struct object *o = view_last_version(v, OBJECT_DATABASE, t->database_oid);

    return o != NULL ? o->database : NULL;
}

static struct zones *zones_of_view(const struct catalog_view *v)
{
    return v->is_first ? NULL : zones_of(v->catalog->txns);
}

struct rows {
    struct arena         *a;
    struct storage_zones *items;
    size_t                count, capacity;
};

static void rows_add(struct rows *r, const struct storage_zones *s)
{
    ARENA_GROW(r->a, r->items, r->count, r->capacity);
    r->items[r->count++] = storage_zones_copy(r->a, s);
}

/* ---- new storage ---- */

static slice storage_key(struct arena *a, uint64_t storage_id, slice rest)
{
    SCOPED(buf) struct buf key = {.heap = arena_heap(a)};

    key_append_table(&key, storage_id);
    buf_append_slice(&key, rest);
    return arena_copy(a, buf_slice(&key));
}

/* Find the start of the keys that are in no committed descriptor. False if the table has none. */
static bool find_new_keys(const struct catalog_view *v, struct arena *a, const struct table_desc *t,
                          slice *from)
{
    const struct object *before = view_committed(v, OBJECT_TABLE, t->oid);

    *from = SLICE_EMPTY;
    if (before == NULL || before->table->storage_id != t->storage_id)
        return true;
    *from = index_start(a, before->table->next_key_id);
    return t->next_key_id > before->table->next_key_id;
}

/* Whether the local copy of the zone map has these rules from `from` on, and will keep them for
 * hours. */
static bool is_ahead(const struct catalog_view *v, struct arena *a, const struct zone_map *map,
                     const struct storage_zones *wanted, slice from)
{
    const struct storage_zones *row = zone_map_get(map, wanted->storage_id);
    struct storage_zones        after;

    if (row == NULL)
        return !has_rule(wanted) && !zone_map_is_complete(map);
    after = *row;
    storage_zones_take(a, &after, from, wanted);
    return storage_zones_equal(&after, row) &&
           (row->ahead_us == 0 || row->ahead_us + AHEAD_US / 2 > env_wall_us(v->catalog->env));
}

status catalog_place(struct catalog_view *v, const struct table_desc *const *tables, size_t count)
{
    struct zones               *z = zones_of_view(v);
    SCOPED(arena) struct arena *a = arena_new(v->catalog->heap, NULL);
    struct rows                 whole = {.a = a};
    slice                      *starts = ARENA_ARRAY(a, slice, 2 * count), *ends = starts + count;
    bool                        has_written = false;
    uint64_t                    preferences_us;

    for (size_t i = 0; i < count && z != NULL; i++) {
        const struct table_desc *t = tables[i];
        struct storage_zones     wanted;
        slice                    from;

        if (!has_storage(t) || !find_new_keys(v, a, t, &from))
            continue;
        starts[i] = storage_key(a, t->storage_id, from);
        ends[i] = storage_key(a, t->storage_id + 1, SLICE_EMPTY);
        wanted = placement_of_table(a, database_of(v, t), t);
        if (is_ahead(v, a, zones_map(z), &wanted, from))
            continue;
        has_written |= has_rule(&wanted);
        if (from.size > 0)
            TRY_RETURN(zones_write_ahead(z, &wanted, 1, from));
        else
            rows_add(&whole, &wanted);
    }
    if (whole.count > 0)
        TRY_RETURN(zones_write_ahead(z, whole.items, whole.count, SLICE_EMPTY));
    preferences_us = has_written ? env_deadline(v->catalog->env, PREFERENCES_US) : 0;
    for (size_t i = 0; i < count; i++)
        if (starts[i].size > 0)
            TRY_RETURN(zones_await(z, starts[i], ends[i], env_deadline(v->catalog->env, MUSTS_US),
                                   preferences_us));
    return STATUS_OK;
}

slice placement_checkpoint_key(const struct catalog_view *v, struct arena *a, uint64_t storage_id,
                               slice position)
{
    SCOPED(buf) struct buf  key = {.heap = arena_heap(a)};
    struct zones           *z = zones_of_view(v);
    const struct zone_rule *rule;

    key_append_index(&key, storage_id, CHECKPOINT_KEY_ID);
    buf_append_slice(&key, region_label_of(position));
    rule = z != NULL ? zone_map_find(zones_map(z), buf_slice(&key))->rule : NULL;
    return rule != NULL && zone_rule_has_constraints(rule) ? arena_copy(a, buf_slice(&key))
                                                           : SLICE_EMPTY;
}

/* Only the spans of the new regions get their rules in advance, because the transaction may still
 * roll back a change to the other spans. */
static status place_regions(struct catalog_view *v, struct arena *a, const struct table_desc *t,
                            const char *old_regions)
{
    struct zones               *z = zones_of_view(v);
    const struct storage_zones *row;
    struct storage_zones        wanted;
    struct region_span         *added = NULL;
    size_t                      count = 0, capacity = 0;

    if (z == NULL)
        return STATUS_OK;
    TRY_RETURN(zones_refresh(z));
    row = zone_map_get(zones_map(z), t->storage_id);
    wanted = row != NULL ? storage_zones_copy(a, row) : placement_of_table(a, database_of(v, t), t);
    for (size_t i = 0; i < t->index_count + divides_checkpoints(database_of(v, t), t); i++) {
        const struct index_desc *x = i < t->index_count ? &t->indexes[i] : NULL;
        uint32_t                 key_id = x != NULL ? x->key_id : CHECKPOINT_KEY_ID;
        struct region_span       span = {0};

        for (const char *rest = t->regions; next_span(a, t, key_id, &rest, &span);) {
            if (key_id == 1 && span.from.size == 0 && divides_checkpoints(database_of(v, t), t))
                span.from = index_start(a, key_id);
            if (regions_have(old_regions, slice_cstr(span.region)))
                continue;
            storage_zones_paint(a, &wanted, span.from, span.to,
                                placement_rule(a, database_of(v, t), t, x, span.region));
            ARENA_GROW(a, added, count, capacity);
            added[count++] = span;
        }
    }
    TRY_RETURN(zones_write_ahead(z, &wanted, 1, SLICE_EMPTY));
    for (size_t i = 0; i < count; i++)
        TRY_RETURN(zones_await(z, storage_key(a, t->storage_id, added[i].from),
                               storage_key(a, t->storage_id, added[i].to),
                               env_deadline(v->catalog->env, MUSTS_US), 0));
    return STATUS_OK;
}

status placement_add_regions(struct catalog_view *v, struct arena *a, const struct table_desc **t)
{
    const struct database_desc *d = database_of(v, *t);
    const char                 *old_regions = (*t)->regions;
    struct table_desc          *copy;

    if (d == NULL || regions_have_all(old_regions, d->regions))
        return STATUS_OK;
    *t = copy = table_desc_copy(a, *t, 0);
    copy->regions = regions_merge(a, old_regions, d->regions, NULL);
    return place_regions(v, a, copy, old_regions);
}

status placement_await(struct env *env, struct txn_system *txns, uint64_t first, uint64_t last)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);
    struct zones               *z = zones_of(txns);
    struct span_timer           t;

    if (z == NULL)
        return STATUS_OK;
    TRY_RETURN(zones_refresh(z));
    span_begin(env, &t, SPAN_SYSTEM_DATA);
    return span_end_with(
        env, &t,
        zones_await(z, storage_key(a, first, SLICE_EMPTY), storage_key(a, last + 1, SLICE_EMPTY),
                    env_deadline(env, CHANGE_US), env_deadline(env, PREFERENCES_US)));
}

/* ---- commits ---- */

/* Built without yielding, because it borrows from the cache and from the zone map. */
struct plan {
    const struct catalog_view    *v;
    const struct zone_map        *map;
    struct arena                 *scratch;
    struct rows                   rows;
    const struct history_retired *retired;
    size_t                        retired_count;
    bool                          has_rule;
};

static bool same_text(const char *x, const char *y)
{
    return x == NULL || y == NULL ? x == y : strcmp(x, y) == 0;
}

static bool database_differs(const struct catalog_view *v, const struct change *c)
{
    const struct object        *before = view_committed(v, OBJECT_DATABASE, c->oid);
    const struct database_desc *x, *y;

    if (c->kind != OBJECT_DATABASE || c->object == NULL || before == NULL)
        return false;
    x = before->database;
    y = c->object->database;
    return !same_text(x->primary_region, y->primary_region) || !same_text(x->regions, y->regions) ||
           !same_text(x->zone, y->zone) || x->survives_region != y->survives_region ||
           x->is_restricted != y->is_restricted;
}

static void plan_row(struct plan *p, const struct storage_zones *wanted)
{
    const struct storage_zones *row = zone_map_get(p->map, wanted->storage_id);

    p->has_rule |= has_rule(wanted) || row != NULL;
    if (row == NULL || row->ahead_us != 0 || !storage_zones_equal(row, wanted))
        rows_add(&p->rows, wanted);
    arena_reset(p->scratch);
}

static void plan_table(struct plan *p, const struct object *o)
{
    struct storage_zones wanted;

    if (o == NULL || o->kind != OBJECT_TABLE || !has_storage(o->table))
        return;
    wanted = rules_over(p->scratch, database_of(p->v, o->table), o->table,
                        zone_map_get(p->map, o->table->storage_id));
    plan_row(p, &wanted);
}

/* The database's OID names the storage of its logical messages (replication/inline_log.h). */
static bool has_messages(const struct object *o)
{
    return o != NULL && o->kind == OBJECT_DATABASE && o->database->has_slots;
}

static void plan_messages(struct plan *p, const struct object *o)
{
    struct storage_zones wanted;

    if (!has_messages(o))
        return;
    wanted = storage_zones_make(p->scratch, o->oid,
                                placement_rule(p->scratch, o->database, NULL, NULL, NULL));
    if (has_rule(&wanted) || zone_map_get(p->map, o->oid) != NULL)
        plan_row(p, &wanted);
}

/* Returns whether the rules of tables that the transaction has not touched may have changed. */
static bool plan_changes(struct plan *p)
{
    bool     concerns_all = false;
    uint64_t key;
    void    *value;

    for (size_t pos = 0; umap_next(&p->v->overlay, &pos, &key, &value);) {
        const struct change *c = value;

        if (c->kind == OBJECT_TABLE)
            plan_table(p, view_last_version(p->v, c->kind, c->oid));
        plan_messages(p, c->object);
        concerns_all |= database_differs(p->v, c);
    }
    return concerns_all;
}

static void plan_other_tables(struct plan *p)
{
    uint64_t key;
    void    *value;

    for (size_t pos = 0; umap_next(&p->v->catalog->objects, &pos, &key, &value);)
        if (!umap_has(&p->v->overlay, key))
            plan_table(p, value);
}

static void plan_retired_parts(struct plan *p, const struct table_desc *t,
                               const struct storage_zones *row)
{
    const struct database_desc *d = database_of(p->v, t);
    struct arena               *a = p->scratch;
    struct storage_zones        wanted =
        storage_zones_make(a, row->storage_id, rule_of_retired_keys(a, d, t, own_rule(row)));

    for (size_t i = 0; i + 1 < row->part_count; i++)
        storage_zones_paint(a, &wanted, row->parts[i].from, row->parts[i + 1].from,
                            rule_of_retired_keys(a, d, t, row->parts[i].rule));
    plan_row(p, &wanted);
}

/* A table's retired storage follows the table if both have the same home region. A dropped table
 * keeps its rules. */
static void plan_retired(struct plan *p, const struct history_retired *r)
{
    const struct object        *o = view_last_version(p->v, OBJECT_TABLE, r->table_oid);
    const struct storage_zones *row = zone_map_get(p->map, r->storage_id);
    const char                 *rule = "";
    struct storage_zones        wanted;

    if (r->key_id != 0 || (o != NULL && o->table->storage_id == r->storage_id) ||
        (row != NULL && o == NULL))
        return;
    if (row != NULL && (row->part_count > 1 || o->table->region_column != 0)) {
        plan_retired_parts(p, o->table, row);
        return;
    }
    if (o != NULL)
        rule = placement_rule(p->scratch, database_of(p->v, o->table), o->table, NULL,
                              o->table->home_region);
    wanted = storage_zones_make(p->scratch, r->storage_id, rule);
    plan_row(p, &wanted);
}

/* ---- leftover zone rows ---- */

static void note_storage(struct umap *named, const struct object *o)
{
    if (o != NULL && o->kind == OBJECT_TABLE && has_storage(o->table))
        umap_put(named, o->table->storage_id, (void *)(uintptr_t)o);
}

/* Maps each storage to its table, or to NULL if its zone row must not change. */
static void find_named(const struct plan *p, struct umap *named)
{
    uint64_t key;
    void    *value;

    for (size_t pos = 0; umap_next(&p->v->catalog->objects, &pos, &key, &value);) {
        const struct object *o = value;

        note_storage(named, o);
        if (has_messages(o))
            umap_put(named, o->oid, NULL);
        if (o->kind == OBJECT_TABLE && has_storage(o->table) &&
            (o->table->job != 0 || umap_has(&p->v->overlay, key)))
            umap_put(named, o->table->storage_id, NULL);
    }
    for (size_t pos = 0; umap_next(&p->v->overlay, &pos, &key, &value);) {
        const struct object *o = ((const struct change *)value)->object;

        if (o != NULL && o->kind == OBJECT_TABLE)
            umap_put(named, o->table->storage_id, NULL);
    }
    for (size_t i = 0; i < p->retired_count; i++)
        umap_put(named, p->retired[i].storage_id, NULL);
    for (size_t i = 0; i < p->rows.count; i++)
        umap_put(named, p->rows.items[i].storage_id, NULL);
}

/* `doubtful` receives the zone rows that were written in advance long ago: a paused job may have
 * data there. */
static void plan_sweep(struct plan *p, struct rows *doubtful)
{
    const struct storage_zones *row;
    size_t                      limit = p->rows.count + SWEEP_ROWS_MAX;
    struct umap                 named;

    umap_init(&named, p->v->catalog->heap);
    find_named(p, &named);
    for (size_t i = 0; (row = zone_map_row(p->map, i)) != NULL && p->rows.count < limit; i++) {
        const struct object *o = umap_get(&named, row->storage_id);
        struct storage_zones wanted = {.storage_id = row->storage_id};

        if (row->ahead_us + AHEAD_US > env_wall_us(p->v->catalog->env) && row->ahead_us != 0)
            continue;
        if (!umap_has(&named, row->storage_id)) {
            rows_add(row->ahead_us != 0 ? doubtful : &p->rows, &wanted);
        } else if (o != NULL && row->part_count > 1) {
            wanted = placement_of_table(p->scratch, database_of(p->v, o->table), o->table);
            plan_row(p, &wanted);
        }
    }
    umap_deinit(&named);
}

static status remove_if_empty(struct plan *p, const struct storage_zones *removal)
{
    uint64_t size;

    TRY_RETURN(txn_system_span_size(
        p->v->catalog->txns, storage_key(p->scratch, removal->storage_id, SLICE_EMPTY),
        storage_key(p->scratch, removal->storage_id + 1, SLICE_EMPTY), &size));
    if (size == 0)
        rows_add(&p->rows, removal);
    return STATUS_OK;
}

/* Whether the rule of a table that keeps its storage is about to change. */
static bool changes_old_rule(const struct plan *p)
{
    for (const struct storage_zones *s = p->rows.items; s < p->rows.items + p->rows.count; s++) {
        const struct storage_zones *row = zone_map_get(p->map, s->storage_id);

        if (row != NULL && strcmp(own_rule(row), own_rule(s)) != 0)
            return true;
    }
    return false;
}

static status plan_everything(struct plan *p, struct zones *z, bool concerns_all, bool sweeps)
{
    struct history_retired *retired;
    struct rows             doubtful = {.a = p->rows.a};

    TRY_RETURN(history_list_retired(p->v->catalog->txns, p->rows.a, &retired, &p->retired_count));
    p->retired = retired;
    p->map = zones_map(z);
    if (concerns_all)
        plan_other_tables(p);
    for (size_t i = 0; i < p->retired_count; i++)
        plan_retired(p, &retired[i]);
    if (sweeps)
        plan_sweep(p, &doubtful);
    for (size_t i = 0; i < doubtful.count; i++)
        TRY_RETURN(remove_if_empty(p, &doubtful.items[i]));
    return STATUS_OK;
}

static bool changes_placement(const struct catalog_view *v)
{
    uint64_t key;
    void    *value;

    for (size_t pos = 0; umap_next(&v->overlay, &pos, &key, &value);) {
        const struct change *c = value;

        if (c->kind == OBJECT_TABLE || database_differs(v, c) || has_messages(c->object))
            return true;
    }
    return false;
}

status placement_follow_changes(struct catalog_view *v)
{
    struct catalog             *c = v->catalog;
    struct zones               *z = zones_of_view(v);
    SCOPED(arena) struct arena *a = arena_new(c->heap, NULL), *scratch = arena_new(c->heap, NULL);
    struct plan                 p = {.v = v, .scratch = scratch, .rows.a = a};
    bool                        is_complete, concerns_all, sweeps;

    if (z == NULL || !changes_placement(v))
        return STATUS_OK;
    TRY_RETURN(zones_refresh(z));
    p.map = zones_map(z);
    is_complete = zone_map_is_complete(p.map);
    concerns_all = plan_changes(&p);
    if (!is_complete && !p.has_rule && !concerns_all)
        return STATUS_OK;
    sweeps = env_mono_us(c->env) >= c->zone_sweep_us;
    if (sweeps)
        c->zone_sweep_us = env_deadline(c->env, SWEEP_US);
    if (!is_complete || concerns_all || sweeps || changes_old_rule(&p))
        TRY_RETURN(plan_everything(&p, z, !is_complete || concerns_all, sweeps));
    return p.rows.count > 0 || !is_complete ? zones_write(v->txn, p.rows.items, p.rows.count, true)
                                            : STATUS_OK;
}
