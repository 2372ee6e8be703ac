/* Writes the descriptors and the positions of sequences to a layer. Backups contain images of both,
 * so that they can be filtered by scope. Archive segments contain their changes. */
#include "backup/capture.h"

#include "base/sort.h"
#include "range/keys.h"
#include "sql/catalog/internal.h"
#include "sql/catalog/named/named.h"
#include "sql/catalog/tenant.h"
#include "txn/historical.h"
#include "txn/versions.h"

enum { POSITION_SIZE_MAX = 32 };

struct writing {
    struct backups             *b;
    const header_record        *h;
    const struct plan          *plan;
    struct data_segment_writer *w;
    struct arena               *a;
    struct layer_section        section;
    bool                        is_open, has_added;
    struct umap                 tables; /* set of the tables whose statistics are in scope */
    const char                 *tenant; /* of the one whole database in scope; or NULL */
};

static status open_section(struct writing *x)
{
    bool was_open = x->is_open;

    x->is_open = x->has_added = true;
    return was_open ? STATUS_OK : data_segment_begin_section(x->w, &x->section);
}

/* An empty section of changes is left out. */
static status next_section(struct writing *x, uint8_t subspace, struct kv_span *span)
{
    bool is_image = x->h->kind != LAYER_ARCHIVE;

    *span = capture_system_span(x->a, subspace);
    x->section = (struct layer_section){span->start, span->end, is_image ? x->h->to : x->h->from,
                                        x->h->to, is_image};
    x->is_open = false;
    return is_image ? open_section(x) : STATUS_OK;
}

static status add(struct writing *x, slice key, hlc_ts ts, bool is_tombstone, slice value)
{
    TRY_RETURN(open_section(x));
    return data_segment_add(x->w, key, ts, is_tombstone, value);
}

/* ---- descriptors ---- */

/* A table's backup includes all descriptors of its database, because the table may refer to any of
 * them. Statistics are the exception, because they contain values. Tables precede statistics in key
 * order. */
static bool is_in_scope(struct writing *x, const struct object *o)
{
    uint32_t database = x->h->database_oid;

    switch (o->kind) {
    case OBJECT_TABLE:
        if (o->table->database_oid != database || o->table->is_temporary)
            return false;
        if (x->h->table_oid == 0 || umap_has(&x->plan->tree, o->oid))
            umap_put(&x->tables, o->oid, x);
        return true;
    case OBJECT_SCHEMA: /* even a temporary one, or its contents would look like orphans */
        return o->schema->database_oid == database;
    case OBJECT_DATABASE:
        return o->oid == database;
    case OBJECT_STATISTICS:
        return umap_has(&x->tables, o->oid);
    default:
        return object_kind_is_named(o->kind) && o->named->database_oid == database;
    }
}

/* A partial restore only matches roles by name. A role's settings in a database belong to that
 * database. A tenant's database also brings the tenant's roles. */
static status add_role(struct writing *x, slice key, const struct object *o)
{
    SCOPED(buf) struct buf value = {.heap = env_heap(x->b->env)};
    struct role_desc       role = {.oid = o->oid, .name = o->role->name, .connection_limit = -1};
    const struct stored_settings *all = &o->role->settings;
    SCOPED(arena) struct arena   *a = arena_new(env_heap(x->b->env), NULL);
    struct stored_setting        *kept = ARENA_ARRAY(a, struct stored_setting, all->count + 1);
    bool                          is_member = role_is_in_tenant(o->role, x->tenant);

    if (is_member)
        role = *o->role;
    role.settings.count = 0;
    for (size_t i = 0; x->h->table_oid == 0 && i < all->count; i++)
        if (all->items[i].database_oid == x->h->database_oid ||
            (is_member && all->items[i].database_oid == 0))
            kept[role.settings.count++] = all->items[i];
    role.settings.items = kept;
    object_encode(OBJECT_ROLE, o->oid, o->version, &role, &value);
    return add(x, key, 0, false, buf_slice(&value));
}

/* Only for the warning of a restore. Its data may contain a password. */
static status add_without_data(struct writing *x, slice key, const struct object *o)
{
    SCOPED(buf) struct buf value = {.heap = env_heap(x->b->env)};
    struct named_desc      n = *o->named;

    n.data = (slice){0};
    object_encode(o->kind, o->oid, o->version, &n, &value);
    return add(x, key, 0, false, buf_slice(&value));
}

static status take_descriptor(void *writing, slice key, slice value)
{
    struct writing *x = writing;
    struct object  *o;
    status          st = STATUS_OK;

    if (x->h->database_oid == 0)
        return add(x, key, 0, false, value);
    TRY_RETURN(object_decode(env_heap(x->b->env), value, &o));
    if (o->kind == OBJECT_ROLE)
        st = add_role(x, key, o);
    else if (is_in_scope(x, o))
        st = named_kinds[o->kind].is_never_copied ? add_without_data(x, key, o)
                                                  : add(x, key, 0, false, value);
    object_unref(o);
    return st;
}

static status take_change(void *writing, const struct kv_version *v)
{
    return v->is_base ? STATUS_OK : add(writing, v->key, v->ts, v->is_tombstone, v->value);
}

/* *out stays NULL if there is no such descriptor. */
static status read_descriptor(const struct writing *x, struct txn *t, enum object_kind kind,
                              uint32_t oid, struct object **out)
{
    SCOPED(buf) struct buf key = {.heap = env_heap(x->b->env)};
    slice                  value;
    bool                   found;

    catalog_key_descriptor(&key, kind, oid);
    TRY_RETURN(txn_get(t, buf_slice(&key), x->a, &value, &found));
    return found ? object_decode(env_heap(x->b->env), value, out) : STATUS_OK;
}

static status find_tenant(struct writing *x, struct txn *t)
{
    struct object *database = NULL, *owner = NULL;
    status         st = read_descriptor(x, t, OBJECT_DATABASE, x->h->database_oid, &database);

    if (st_ok(st) && database != NULL)
        st = read_descriptor(x, t, OBJECT_ROLE, database->database->owner_oid, &owner);
    if (owner != NULL && role_tenant(owner->role) != NULL)
        x->tenant = arena_strdup(x->a, role_tenant(owner->role));
    object_unref(database);
    object_unref(owner);
    return st;
}

static status add_descriptors(struct writing *x, struct txn *t)
{
    struct kv_span span;

    if (x->h->database_oid != 0 && x->h->table_oid == 0)
        TRY_RETURN(find_tenant(x, t));
    TRY_RETURN(next_section(x, SYSTEM_DESCRIPTORS, &span));
    return x->section.is_image ? capture_scan(t, span, take_descriptor, x)
                               : txn_scan_versions(t, &span, 1, x->h->to, take_change, x);
}

/* ---- positions of sequences ----
 *
 * A transaction may commit at its snapshot, below the version that its nextval() wrote. So a
 * sequence's position at some timestamp can be behind the rows at that timestamp. But every such
 * version exists once the rows have been read. For each timestamp, a layer therefore stores the
 * furthest position between that timestamp and the present. */

struct position {
    char   bytes[POSITION_SIZE_MAX];
    size_t size; /* 0: none */
};

struct positions {
    struct writing *x;
    /* The timestamps from which a restore may apply the archive segment, descending. Each needs a
     * version. */
    const hlc_ts   *starts;
    size_t          start_count, starts_passed;
    struct umap     later; /* image only: storage id -> struct position *, the furthest later one */
    /* State of the current key. */
    struct buf      key;
    uint64_t        storage_id;
    const int64_t  *increment; /* NULL: the plan has no such sequence */
    struct position furthest;
};

static void find_sequence(struct positions *p, slice key)
{
    slice rest = slice_from(key, 2);

    p->increment = key_take_ordered_u64(&rest, &p->storage_id)
                       ? umap_get(&p->x->plan->sequences, p->storage_id)
                       : NULL;
}

/* A position starts with the last value and a flag that says whether that value was returned. */
static status raise_to(struct position *p, const int64_t *increment, slice value)
{
    if (value.size < 9 || value.size > sizeof p->bytes)
        return status_new(ST_CORRUPT, "the state of a sequence has %zu bytes", value.size);
    if (p->size != 0 && increment != NULL) {
        int64_t old = (int64_t)get_u64le(p->bytes), new = (int64_t)get_u64le(value.data);

        if (old == new ? p->bytes[8] != 0 : (old > new) == (*increment > 0))
            return STATUS_OK;
    }
    memcpy(p->bytes, value.data, p->size = value.size);
    return STATUS_OK;
}

static status add_furthest(struct positions *p, hlc_ts ts)
{
    return add(p->x, buf_slice(&p->key), ts, false,
               slice_make(p->furthest.bytes, p->furthest.size));
}

/* Write a version for each start at or above `ts`. */
static status pass_starts(struct positions *p, hlc_ts ts)
{
    for (; p->starts_passed < p->start_count && p->starts[p->starts_passed] >= ts;
         p->starts_passed++)
        if (p->starts[p->starts_passed] > ts && p->furthest.size != 0 && p->increment != NULL)
            TRY_RETURN(add_furthest(p, p->starts[p->starts_passed]));
    return STATUS_OK;
}

static status take_position_change(void *positions, const struct kv_version *v)
{
    struct positions *p = positions;

    if (!slice_eq(v->key, buf_slice(&p->key))) {
        TRY_RETURN(pass_starts(p, 0));
        buf_set(&p->key, v->key);
        find_sequence(p, v->key);
        p->furthest.size = p->starts_passed = 0;
    }
    if (!v->is_tombstone)
        TRY_RETURN(raise_to(&p->furthest, p->increment, v->value));
    if (v->ts > p->x->h->to)
        return STATUS_OK;
    TRY_RETURN(pass_starts(p, v->ts));
    if (v->is_base)
        return STATUS_OK;
    return v->is_tombstone ? add(p->x, v->key, v->ts, true, SLICE_EMPTY) : add_furthest(p, v->ts);
}

static int descending(const void *a, const void *b, void *ctx)
{
    return sort_compare_u64(b, a, ctx);
}

/* A backup that the location's record does not list yet reads its positions later than this segment
 * does. */
static status list_starts(struct positions *p, const char *url)
{
    const header_record *h = p->x->h;
    location_record     *location;
    hlc_ts              *starts;
    size_t               count = 1;

    TRY_RETURN(location_read(p->x->b, url, NULL, p->x->a, &location));
    p->starts = starts = ARENA_ARRAY(p->x->a, hlc_ts, location->n_backup_times + 1);
    starts[0] = h->from + 1;
    for (size_t i = 0; i < location->n_backup_times; i++)
        if (location->backup_times[i] > h->from && location->backup_times[i] < h->to)
            starts[count++] = location->backup_times[i] + 1;
    sort_stable(arena_heap(p->x->a), starts, count, sizeof *starts, descending, NULL);
    for (size_t i = 0; i < count; i++)
        if (i == 0 || starts[i] != starts[p->start_count - 1])
            starts[p->start_count++] = starts[i];
    p->starts_passed = p->start_count;
    return STATUS_OK;
}

static status note_position(void *positions, slice key, slice value)
{
    struct positions *p = positions;
    struct position  *known;

    find_sequence(p, key);
    if (p->increment == NULL)
        return STATUS_OK;
    known = umap_get(&p->later, p->storage_id);
    if (known == NULL)
        umap_put(&p->later, p->storage_id, known = ARENA_NEW(p->x->a, struct position));
    return raise_to(known, p->increment, value);
}

static status note_position_change(void *positions, const struct kv_version *v)
{
    return v->is_tombstone ? STATUS_OK : note_position(positions, v->key, v->value);
}

static status add_noted(struct positions *p)
{
    uint64_t *ids = ARENA_ARRAY(p->x->a, uint64_t, umap_count(&p->later) + 1);
    size_t    pos = 0, count = 0;
    void     *value;

    while (umap_next(&p->later, &pos, &ids[count], &value))
        count++;
    sort_stable(arena_heap(p->x->a), ids, count, sizeof *ids, sort_compare_u64, NULL);
    for (size_t i = 0; i < count; i++) {
        buf_reset(&p->key);
        catalog_key_sequence(&p->key, ids[i]);
        p->furthest = *(struct position *)umap_get(&p->later, ids[i]);
        TRY_RETURN(add_furthest(p, 0));
    }
    return STATUS_OK;
}

static status scan_positions(struct positions *p, struct txn *t, const char *url)
{
    struct kv_span span;
    hlc_ts         now;

    TRY_RETURN(next_section(p->x, SYSTEM_POSITIONS, &span));
    TRY_RETURN(hlc_now(txn_system_clock(p->x->b->txns), &now));
    if (p->x->section.is_image) {
        TRY_RETURN(capture_scan(t, span, note_position, p));
        TRY_RETURN(txn_scan_versions(t, &span, 1, now, note_position_change, p));
        return add_noted(p);
    }
    TRY_RETURN(list_starts(p, url));
    TRY_RETURN(txn_scan_versions(t, &span, 1, now, take_position_change, p));
    return pass_starts(p, 0);
}

static status add_positions(struct writing *x, struct txn *t, const char *url)
{
    struct positions p = {.x = x};
    status           st;

    buf_init(&p.key, env_heap(x->b->env));
    umap_init(&p.later, env_heap(x->b->env));
    st = scan_positions(&p, t, url);
    umap_deinit(&p.later);
    buf_deinit(&p.key);
    return st;
}

status capture_add_catalog(struct backups *b, const char *url, const header_record *h,
                           const struct plan *plan, struct data_segment_writer *w, bool *has_added)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(b->env), NULL);
    struct writing              x = {.b = b, .h = h, .plan = plan, .w = w, .a = a};
    struct txn                 *t;
    status                      st;

    TRY_RETURN(capture_read_at(b, h->kind == LAYER_ARCHIVE ? h->from : h->to, &t));
    umap_init(&x.tables, env_heap(b->env));
    st = add_descriptors(&x, t);
    if (st_ok(st))
        st = add_positions(&x, t, url);
    umap_deinit(&x.tables);
    txn_free(t);
    *has_added = *has_added || x.has_added;
    return st;
}
