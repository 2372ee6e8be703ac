/* Determines which spans a layer contains. The *lifetime* of a span is the time during which a
 * descriptor names it as a public index of a non-temporary table. Only during that time do its
 * versions carry the timestamps of their commits. */
#include "backup/capture.h"

#include "base/search.h"
#include "base/sort.h"
#include "range/keys.h"
#include "sql/catalog/internal.h"
#include "txn/versions.h"

/* ---- reading ---- */

struct kv_span capture_system_span(struct arena *a, uint8_t subspace)
{
    slice start = arena_copy(a, slice_make((uint8_t[]){KEY_SPACE_SYSTEM, subspace}, 2));

    return (struct kv_span){start, key_prefix_end(a, start)};
}

status capture_read_at(struct backups *b, hlc_ts ts, struct txn **out)
{
    return txn_begin(b->txns, &(struct txn_options){.read_only = true, .as_of = ts}, out);
}

status capture_scan(struct txn *t, struct kv_span span, capture_pair_fn *fn, void *arg)
{
    struct txn_cursor *cursor;
    slice              key, value;
    status             st;

    TRY_RETURN(txn_scan_open(t, &(struct txn_scan){.start = span.start, .end = span.end}, &cursor));
    while (st_ok(st = txn_cursor_next(cursor, &key, &value)) && st_ok(st = fn(arg, key, value)))
        continue;
    txn_cursor_close(cursor);
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

static struct kv_span descriptors_of(struct arena *a, uint8_t kind)
{
    slice start =
        arena_copy(a, slice_make((uint8_t[]){KEY_SPACE_SYSTEM, SYSTEM_DESCRIPTORS, kind}, 3));

    return (struct kv_span){start, key_prefix_end(a, start)};
}

static struct kv_span table_descriptors(struct arena *a)
{
    return descriptors_of(a, OBJECT_TABLE);
}

static status refuse_restricted(void *database_oid, UNUSED slice key, slice value)
{
    uint32_t       only = *(uint32_t *)database_oid;
    struct object *o;
    status         st = STATUS_OK;

    TRY_RETURN(object_decode(NULL, value, &o));
    if (o->kind == OBJECT_DATABASE && o->database->is_restricted && (only == 0 || only == o->oid))
        st = status_hint(status_new(ST_WRONG_STATE,
                                    "database \"%s\" has PLACEMENT RESTRICTED, so its backups need "
                                    "--with-restricted",
                                    o->database->name),
                         "Give that option if its rows may be where the URL keeps them.");
    object_unref(o);
    return st;
}

status plan_check_restricted(struct backups *b, const checkpoint_record *c, uint32_t database_oid,
                             hlc_ts ts)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(b->env), NULL);
    struct txn                 *t;
    status                      st;

    if (c->with_restricted)
        return STATUS_OK;
    TRY_RETURN(capture_read_at(b, ts, &t));
    st = capture_scan(t, descriptors_of(a, OBJECT_DATABASE), refuse_restricted, &database_oid);
    txn_free(t);
    return st;
}

static status refuse_restricted_version(void *database_oid, const struct kv_version *v)
{
    return v->is_tombstone ? STATUS_OK : refuse_restricted(database_oid, v->key, v->value);
}

status plan_check_layer(struct backups *b, const checkpoint_record *c)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(b->env), NULL);
    header_record              *h = c->layer->header;
    struct kv_span              span = descriptors_of(a, OBJECT_DATABASE);
    struct txn                 *t;
    status                      st;

    TRY_RETURN(plan_check_restricted(b, c, h->database_oid, h->to));
    if (c->with_restricted || h->kind != LAYER_ARCHIVE)
        return STATUS_OK;
    TRY_RETURN(capture_read_at(b, h->from, &t));
    st = txn_scan_versions(t, &span, 1, h->to, refuse_restricted_version, &h->database_oid);
    txn_free(t);
    return st;
}

/* A commit that adds or removes a span. */
struct span_event {
    slice  start;
    hlc_ts ts;
    bool   enters;
};

struct planner {
    struct backups    *b;
    header_record     *h;
    struct plan       *p;
    struct arena      *scratch;
    size_t             capacity; /* of p->lifetimes */
    struct span_event *events;
    size_t             event_count, event_capacity;
    bool               has_new_sequences;
    struct umap        old_tree; /* as p->tree, at the time of the parent layer */
    /* The version that the scan returned last. */
    struct buf         key;
    struct object     *newer; /* NULL: a tombstone */
    hlc_ts             newer_ts;
};

/* Some commits write a descriptor without consulting the timestamp cache, but all write the catalog
 * head. After this read, none can commit at or below the layer's end. */
static status close_catalog(struct planner *r)
{
    struct txn *t;
    slice       value;
    bool        found;
    status      st;

    TRY_RETURN(capture_read_at(r->b, r->h->to, &t));
    st = txn_get(t, catalog_key_head(), r->scratch, &value, &found);
    txn_free(t);
    return st;
}

static bool has_spans(const struct table_desc *t)
{
    return t != NULL && t->kind == RELATION_TABLE && !t->is_temporary;
}

/* The key id of a table's span, from 0 to its index count; 0 if that span is not captured. */
static uint32_t key_id_of_span(const struct table_desc *t, size_t span)
{
    if (span == t->index_count)
        return span > 0 ? KEY_ID_LARGE_VALUES : 0;
    return t->indexes[span].state == INDEX_PUBLIC ? t->indexes[span].key_id : 0;
}

static slice span_prefix(struct arena *a, const struct table_desc *t, size_t span)
{
    SCOPED(buf) struct buf key = {.heap = arena_heap(a)};

    key_append_index(&key, t->storage_id, key_id_of_span(t, span));
    return arena_copy(a, buf_slice(&key));
}

static span_lifetime *add_lifetime(struct planner *r, slice start)
{
    struct plan   *p = r->p;
    span_lifetime *l = ARENA_NEW(p->arena, span_lifetime);

    ASSERT(p->layer_id == 0); /* a finished plan does not change */
    linera__capture__lifetime__init(l);
    l->start = pb_bytes(start);
    l->end = pb_bytes(key_prefix_end(p->arena, start));
    ARENA_GROW(p->arena, p->lifetimes, p->count, r->capacity);
    return p->lifetimes[p->count++] = l;
}

static void add_sequence(struct plan *p, const struct table_desc *t)
{
    int64_t *increment = ARENA_NEW(p->arena, int64_t);

    *increment = t->sequence.increment;
    umap_put(&p->sequences, t->storage_id, increment);
}

static int by_start(const void *a, const void *b, void *ctx)
{
    (void)ctx;
    return slice_cmp(pb_slice((*(span_lifetime *const *)a)->start),
                     pb_slice((*(span_lifetime *const *)b)->start));
}

size_t lifetimes_find(span_lifetime *const *lifetimes, size_t count, slice key)
{
    size_t at;

    LOWER_BOUND(at, count, slice_cmp(pb_slice(lifetimes[at]->end), key) <= 0);
    return at;
}

/* ---- the spans at one time ---- */

static void add_table(struct planner *r, const struct table_desc *t)
{
    if (t->is_temporary || (r->h->database_oid != 0 && t->database_oid != r->h->database_oid))
        return;
    if (t->kind == RELATION_SEQUENCE)
        add_sequence(r->p, t);
    if (!has_spans(t) || (r->h->table_oid != 0 && !umap_has(&r->p->tree, t->oid)))
        return;
    if (t->oid == r->h->table_oid)
        r->p->table = arena_strdup(r->p->arena, t->name);
    for (size_t i = 0; i <= t->index_count; i++) {
        if (key_id_of_span(t, i) == 0)
            continue;
        span_lifetime *l = add_lifetime(r, span_prefix(r->p->arena, t, i));

        /* A table that was attached after the parent layer may be older than that layer, which
         * lacks its rows. */
        if (r->h->table_oid != 0 && !umap_has(&r->old_tree, t->oid))
            l->image_ts = r->h->to;
    }
}

/* Add the table and its descendants to the set. */
static status read_inheritance_tree(struct planner *r, struct txn *t, uint32_t oid,
                                    struct umap *tree)
{
    SCOPED(buf) struct buf      key = {.heap = env_heap(r->b->env)};
    SCOPED(arena) struct arena *a = arena_new(env_heap(r->b->env), NULL);
    struct object              *o;
    slice                       value;
    bool                        found;
    status                      st = STATUS_OK;

    if (umap_put(tree, oid, tree) != NULL)
        return STATUS_OK;
    catalog_key_descriptor(&key, OBJECT_TABLE, oid);
    TRY_RETURN(txn_get(t, buf_slice(&key), a, &value, &found));
    if (!found)
        return STATUS_OK;
    TRY_RETURN(object_decode(env_heap(r->b->env), value, &o));
    for (size_t i = 0; st_ok(st) && o->kind == OBJECT_TABLE && i < o->table->hierarchy.child_count;
         i++)
        st = read_inheritance_tree(r, t, o->table->hierarchy.children[i], tree);
    object_unref(o);
    return st;
}

static status take_table(void *planner, slice key, slice value)
{
    struct planner *r = planner;
    struct object  *o;

    (void)key;
    TRY_RETURN(object_decode(env_heap(r->b->env), value, &o));
    if (o->kind == OBJECT_TABLE)
        add_table(r, o->table);
    object_unref(o);
    if (env_yield_due(r->b->env))
        env_yield(r->b->env);
    return STATUS_OK;
}

static status name_scope(struct planner *r, struct txn *t)
{
    SCOPED(buf) struct buf key = {.heap = env_heap(r->b->env)};
    struct object         *o;
    slice                  value;
    bool                   found;

    catalog_key_descriptor(&key, OBJECT_DATABASE, r->h->database_oid);
    TRY_RETURN(txn_get(t, buf_slice(&key), r->scratch, &value, &found));
    if (!found)
        return status_new(ST_UNDEFINED_DATABASE, "database \"%s\" was dropped", r->h->database);
    if (r->h->table_oid != 0 && r->p->table == NULL)
        return status_new(ST_UNDEFINED_TABLE, "table \"%s\" was dropped", r->h->table);
    TRY_RETURN(object_decode(env_heap(r->b->env), value, &o));
    r->p->database = arena_strdup(r->p->arena, object_name(o));
    object_unref(o);
    return STATUS_OK;
}

static status read_lifetimes(struct planner *r, hlc_ts ts)
{
    struct plan *p = r->p;
    struct txn  *t;
    status       st;

    plan_deinit(p);
    p->arena = arena_new(env_heap(r->b->env), NULL);
    umap_init(&p->sequences, env_heap(r->b->env));
    umap_init(&p->tree, env_heap(r->b->env));
    TRY_RETURN(capture_read_at(r->b, ts, &t));
    st = r->h->table_oid != 0 ? read_inheritance_tree(r, t, r->h->table_oid, &p->tree) : STATUS_OK;
    if (st_ok(st))
        st = capture_scan(t, table_descriptors(r->scratch), take_table, r);
    if (st_ok(st) && r->h->database_oid != 0)
        st = name_scope(r, t);
    txn_free(t);
    TRY_RETURN(st);
    return sort_yielding(r->scratch, p->lifetimes, p->count, sizeof *p->lifetimes, by_start, NULL);
}

/* ---- the commits that add and remove spans ---- */

static bool has_span(const struct table_desc *t, uint64_t storage_id, uint32_t key_id)
{
    for (size_t i = 0; has_spans(t) && t->storage_id == storage_id && i <= t->index_count; i++)
        if (key_id_of_span(t, i) == key_id)
            return true;
    return false;
}

/* Add an event for each span that `t` has and `other` lacks. */
static void add_events(struct planner *r, const struct table_desc *t,
                       const struct table_desc *other, bool enters)
{
    for (size_t i = 0; has_spans(t) && i <= t->index_count; i++) {
        if (key_id_of_span(t, i) == 0 || has_span(other, t->storage_id, key_id_of_span(t, i)))
            continue;
        ARENA_GROW(r->scratch, r->events, r->event_count, r->event_capacity);
        r->events[r->event_count++] =
            (struct span_event){span_prefix(r->scratch, t, i), r->newer_ts, enters};
    }
}

/* Compare the last version with its predecessor, which then becomes the last version. */
static void step_back(struct planner *r, struct object *older, hlc_ts older_ts)
{
    const struct table_desc *after = r->newer != NULL ? r->newer->table : NULL;
    const struct table_desc *before = older != NULL ? older->table : NULL;

    if (r->newer_ts > r->h->from) {
        add_events(r, after, before, true);
        add_events(r, before, after, false);
    }
    if (r->newer_ts > r->h->from && r->h->kind == LAYER_ARCHIVE && after != NULL &&
        after->kind == RELATION_SEQUENCE && !after->is_temporary) {
        add_sequence(r->p, after);
        r->has_new_sequences = true;
    }
    object_unref(r->newer);
    r->newer = older;
    r->newer_ts = older_ts;
}

static status take_version(void *planner, const struct kv_version *v)
{
    struct planner *r = planner;
    struct object  *o = NULL;

    if (!slice_eq(v->key, buf_slice(&r->key)))
        step_back(r, NULL, 0);
    buf_set(&r->key, v->key);
    if (!v->is_tombstone)
        TRY_RETURN(object_decode(env_heap(r->b->env), v->value, &o));
    if (o != NULL && o->kind != OBJECT_TABLE) {
        object_unref(o);
        return status_new(ST_CORRUPT, "the key of a table has another kind of descriptor");
    }
    step_back(r, o, v->ts);
    return STATUS_OK;
}

static int by_span_and_time(const void *left, const void *right, void *ctx)
{
    const struct span_event *a = left, *b = right;
    int                      order = slice_cmp(a->start, b->start);

    if (order == 0)
        order = sort_compare_u64(&a->ts, &b->ts, ctx);
    return order != 0 ? order : a->enters - b->enters;
}

static status read_events(struct planner *r)
{
    struct kv_span span = table_descriptors(r->scratch);
    struct txn    *t;
    status         st;

    TRY_RETURN(capture_read_at(r->b, r->h->from, &t));
    st = txn_scan_versions(t, &span, 1, r->h->to, take_version, r);
    txn_free(t);
    step_back(r, NULL, 0);
    TRY_RETURN(st);
    return sort_yielding(r->scratch, r->events, r->event_count, sizeof *r->events, by_span_and_time,
                         NULL);
}

/* Search the first `count` lifetimes, which are sorted. NULL: the span has none. */
static span_lifetime *lifetime_of(const struct plan *p, size_t count, slice start)
{
    size_t at = lifetimes_find(p->lifetimes, count, start);

    return at < count && slice_eq(pb_slice(p->lifetimes[at]->start), start) ? p->lifetimes[at]
                                                                            : NULL;
}

/* ---- backups: the spans at their end ---- */

/* Read the catalog's changes since the parent layer. */
static status read_since_parent(struct planner *r)
{
    struct txn *t;
    status      st;

    TRY_RETURN(read_events(r));
    if (r->h->table_oid == 0)
        return STATUS_OK;
    TRY_RETURN(capture_read_at(r->b, r->h->from, &t));
    st = read_inheritance_tree(r, t, r->h->table_oid, &r->old_tree);
    txn_free(t);
    return st;
}

static status plan_backup(struct planner *r)
{
    struct plan *p = r->p;
    status       st = r->h->kind == LAYER_FULL ? STATUS_OK : read_since_parent(r);
    bool         has_lost_history = is_lost_history(st);
    bool         is_whole = r->h->kind == LAYER_FULL || has_lost_history;

    if (!has_lost_history)
        TRY_RETURN(st);
    st_clear(st);
    TRY_RETURN(read_lifetimes(r, r->h->to));
    p->has_lost_history = has_lost_history;
    for (size_t i = 0; is_whole && i < p->count; i++)
        p->lifetimes[i]->image_ts = r->h->to;
    for (size_t i = 0; !is_whole && i < r->event_count; i++) {
        span_lifetime *l = lifetime_of(p, p->count, r->events[i].start);

        if (l != NULL)
            l->image_ts = r->h->to;
    }
    return STATUS_OK;
}

/* ---- archive segments: the spans at their start, and those that are added ---- */

/* End the archive segment before a removed span is added again. A lifetime that does not overlap
 * the segment does not count. */
static void cut_before_returns(struct planner *r)
{
    for (size_t i = 1; i < r->event_count; i++) {
        const struct span_event *x = &r->events[i], *before = x - 1;

        if (x->enters && slice_eq(x->start, before->start) && before->ts - 1 > r->h->from)
            r->h->to = MIN(r->h->to, x->ts - 1);
    }
}

static status apply_events(struct planner *r)
{
    struct plan   *p = r->p;
    size_t         old_count = r->capacity = p->count;
    span_lifetime *l = NULL;

    ASSERT(p->steady_to == 0); /* the next segment must read its own lifetimes */
    for (size_t i = 0; i < r->event_count; i++) {
        const struct span_event *x = &r->events[i];

        if (x->ts > r->h->to)
            continue;
        if (l == NULL || !slice_eq(pb_slice(l->start), x->start))
            l = lifetime_of(p, old_count, x->start);
        if (l == NULL && !x->enters)
            return status_new(ST_INTERNAL, "span %s has left the catalog, which did not have it",
                              key_print(r->scratch, x->start));
        if (l == NULL)
            l = add_lifetime(r, arena_copy(p->arena, x->start));
        if (x->enters)
            l->image_ts = x->ts;
        l->last_ts = x->enters ? 0 : x->ts - 1;
    }
    return sort_yielding(r->scratch, p->lifetimes, p->count, sizeof *p->lifetimes, by_start, NULL);
}

static status plan_segment(struct planner *r)
{
    struct plan *p = r->p;

    if (p->steady_to != r->h->from)
        TRY_RETURN(read_lifetimes(r, r->h->from));
    p->steady_to = 0;
    TRY_RETURN(read_events(r));
    if (r->event_count == 0) {
        p->steady_to = r->has_new_sequences ? 0 : r->h->to;
        return STATUS_OK;
    }
    cut_before_returns(r);
    return apply_events(r);
}

static void plan_check(const struct plan *p, const header_record *h)
{
    ASSERT(p->steady_to == 0 || p->steady_to == h->to);
    for (size_t i = 0; i < p->count; i++) {
        const span_lifetime *l = p->lifetimes[i];

        ASSERT(i == 0 || by_start(&p->lifetimes[i - 1], &p->lifetimes[i], NULL) <= 0);
        ASSERT(slice_cmp(pb_slice(l->start), pb_slice(l->end)) < 0);
        ASSERT(h->kind != LAYER_FULL || l->image_ts == h->to);
        ASSERT(l->image_ts <= h->to);
        ASSERT(l->last_ts == 0 || h->kind == LAYER_ARCHIVE);
        ASSERT(l->last_ts == 0 || l->last_ts < h->to);
    }
}

status plan_make(struct backups *b, header_record *h, struct plan *p)
{
    struct planner r = {.b = b, .h = h, .p = p};
    status         st;

    if (p->layer_id == h->id)
        return STATUS_OK;
    p->layer_id = 0;
    r.scratch = arena_new(env_heap(b->env), NULL);
    buf_init(&r.key, env_heap(b->env));
    umap_init(&r.old_tree, env_heap(b->env));
    st = close_catalog(&r);
    if (st_ok(st))
        st = h->kind == LAYER_ARCHIVE ? plan_segment(&r) : plan_backup(&r);
    if (st_ok(st)) {
        DCHECK(plan_check(p, h));
        p->layer_id = h->id;
    }
    umap_deinit(&r.old_tree);
    buf_deinit(&r.key);
    arena_free(r.scratch);
    return st;
}

void plan_deinit(struct plan *p)
{
    if (p->arena != NULL) {
        umap_deinit(&p->sequences);
        umap_deinit(&p->tree);
    }
    arena_free(p->arena);
    *p = (struct plan){0};
}
