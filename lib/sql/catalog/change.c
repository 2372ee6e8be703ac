/* Changing descriptors: the transactional writes, the view's overlay, and what commit, abort and
 * rollback to a savepoint do to the overlay. */
#include "sql/catalog/change.h"

#include "range/keys.h"
#include "sql/catalog/history/adopt.h"
#include "sql/catalog/cache/head.h"
#include "sql/catalog/dependencies/validate.h"
#include "sql/catalog/history/journal.h"
#include "sql/catalog/history/purge.h"
#include "sql/catalog/partition_change.h"
#include "sql/catalog/replication/inline_log.h"
#include "sql/catalog/replication/standby.h"
#include "sql/catalog/replication/statement_log.h"
#include "sql/catalog/statistics.h"
#include "sql/catalog/placement/placement.h"
#include "sql/catalog/placement/row_regions.h"
#include "sql/catalog/policy.h"
#include "sql/catalog/named/types.h"
#include "sql/catalog/upkeep/records.h"
#include "sql/catalog/versions.h"
#include "sql/catalog/named/collation.h"
#include "sql/catalog/temporary.h"
#include "sql/catalog/tenant.h"
#include "sql/catalog/history/gc_window.h"
#include "txn/exempt.h"

/* ADOPT_AGAIN allocates versions above all versions that were counted up from 1. */
enum { DRAWN_VERSION_SHIFT = 32 };

/* ---- transaction hooks ---- */

/* The timestamp from which that index of `before` is complete. False if `before` lacks the
 * index. */
static bool find_index_ts(const struct object *before, uint32_t key_id, hlc_ts *ts)
{
    for (size_t i = 0; i < before->table->index_count; i++) {
        const struct index_desc *x = &before->table->indexes[i];

        if (x->key_id == key_id && x->state == INDEX_PUBLIC) {
            *ts = before->index_ts != NULL ? before->index_ts[i] : 0;
            return true;
        }
    }
    return false;
}

static void date_storage(struct object *o, const struct object *before, hlc_ts ts)
{
    if (o->kind != OBJECT_TABLE || o->version == 1)
        return;
    const struct table_desc *t = o->table;
    /* An older snapshot may have rows in a region that has been dropped since. */
    bool is_moved = before == NULL || before->table->storage_id != t->storage_id ||
                    !regions_have_all(t->regions, before->table->regions);

    o->index_ts = ARENA_ARRAY(o->arena, hlc_ts, t->index_count + 1);
    for (size_t i = 0; i < t->index_count; i++) {
        if (t->indexes[i].state != INDEX_PUBLIC)
            continue;
        if (is_moved || !find_index_ts(before, t->indexes[i].key_id, &o->index_ts[i]))
            o->index_ts[i] = ts;
        o->storage_ts = MAX(o->storage_ts, o->index_ts[i]);
    }
}

void catalog_date(struct catalog *c, struct object *o, const struct object *before, hlc_ts ts)
{
    o->since = ts;
    /* Writers do not lock types, but a row with a new enum label must not be older than the
     * label. */
    if (o->kind == OBJECT_TYPE && before != NULL)
        txn_all_commit_after(c->txns, ts);
    date_storage(o, before, ts);
}

static void publish(struct catalog_view *v)
{
    struct catalog *c = v->catalog;
    size_t          pos = 0;
    uint64_t        key;
    void           *value;

    if (umap_count(&v->overlay) > 0 && catalog_of_node(c)->has_workers)
        catalog_of_node(c)->invalidations++;
    if (umap_count(&v->overlay) == 0 || c->head_version >= v->head_version)
        return; /* a refresh may have read the commit already */
    c->head_version = v->head_version;
    c->head_since = txn_commit_ts(v->txn);
    while (umap_next(&v->overlay, &pos, &key, &value)) {
        const struct change *change = value;
        struct object       *before = umap_get(&c->objects, key);

        if (change->object != NULL && (before != NULL || object_was_adopted_again(change->object)))
            catalog_date(c, change->object, before, txn_commit_ts(v->txn));
        catalog_install(c, change->kind, change->oid,
                        change->object != NULL ? object_ref(change->object) : NULL);
    }
    c->version = ++c->version_last;
}

static size_t size_of(const struct change *c)
{
    return c != NULL && c->object != NULL ? arena_size(c->object->arena) : 0;
}

static void undo_since(struct catalog_view *v, txn_savepoint_id savepoint)
{
    while (v->change_count > 0 && v->changes[v->change_count - 1]->at > savepoint) {
        struct change *change = v->changes[--v->change_count];
        uint64_t       key = object_key(change->kind, change->oid);

        if (change->before != NULL)
            umap_put(&v->overlay, key, change->before);
        else
            umap_remove(&v->overlay, key);
        mentions_set(&v->mentions, key, change->before != NULL ? change->before->object : NULL);
        v->replaced_size += size_of(change);
        change->before = v->undone;
        v->undone = change;
    }
    view_undo_locks(v, savepoint);
    journal_undo(v, savepoint);
    statement_log_undo(v, savepoint);
    /* Plans for the view's own version may depend on changes and locks that were rolled back. */
    v->version = v->version_seen = 0;
    if (v->change_count > 0)
        view_new_version(v);
}

static void forget_changes(struct catalog_view *v)
{
    umap_reset(&v->overlay);
    mentions_deinit(&v->mentions);
    v->change_count = 0;
    v->notes = NULL;
    v->duties = NULL;
    v->log = NULL;
    inline_log_end(v);
    v->copy = NULL;
    v->version = 0;
}

static void on_event(void *arg, enum txn_event event, txn_savepoint_id savepoint)
{
    struct catalog_view *v = arg;

    switch (event) {
    case TXN_EVENT_COMMITTED:
        publish(v);
        forget_changes(v);
        break;
    case TXN_EVENT_ROLLED_BACK:
        forget_changes(v);
        break;
    case TXN_EVENT_ROLLED_BACK_TO:
        undo_since(v, savepoint);
        break;
    }
}

struct table_duty {
    struct table_duty *next;
    table_duty_fn     *fn;
    void              *arg;
    uint32_t           table_oid;
};

status catalog_before_commit(struct catalog_view *v, uint32_t table_oid, table_duty_fn *fn,
                             void *arg)
{
    struct table_duty *duty = v->duties;

    while (duty != NULL && (duty->table_oid != table_oid || duty->fn != fn))
        duty = duty->next;
    if (duty != NULL)
        return STATUS_OK;
    duty = ARENA_NEW(v->arena, struct table_duty);
    *duty = (struct table_duty){v->duties, fn, arg, table_oid};
    v->duties = duty;
    return view_hook(v);
}

static status before_commit(void *arg)
{
    struct catalog_view *v = arg;

    for (const struct table_duty *duty = v->duties; duty != NULL; duty = duty->next)
        TRY_RETURN(duty->fn(duty->arg, duty->table_oid));
    TRY_RETURN(partitions_before_commit(v));
    TRY_RETURN(inline_log_finish(v));
    v->sees_all = true;
    if (umap_count(&v->overlay) == 0)
        return STATUS_OK;
    /* The head only lists descriptors. Their own writes determine whether other sessions are
     * affected. */
    TRY_RETURN(txn_mark_unshared(v->txn, catalog_key_head()));
    TRY_RETURN(catalog_confirm_copy(v, head_advance(v)));
    TRY_RETURN(standby_check_commit(v));
    TRY_RETURN(catalog_validate_changes(v));
    TRY_RETURN(windows_follow_changes(v));
    TRY_RETURN(upkeep_follow_changes(v));
    TRY_RETURN(placement_follow_changes(v));
    TRY_RETURN(statement_log_finish(v));
    return journal_write(v);
}

status view_hook(struct catalog_view *v)
{
    if (v->hooked)
        return STATUS_OK;
    TRY_RETURN(txn_add_hook(v->txn, on_event, v));
    txn_set_last_step(v->txn, before_commit, v);
    v->hooked = true;
    return STATUS_OK;
}

/* ---- writing ---- */

static void append_change(struct catalog_view *v, struct change *change)
{
    ARENA_GROW(v->arena, v->changes, v->change_count, v->change_capacity);
    change->position = v->change_count;
    v->changes[v->change_count++] = change;
}

/* Record a change that has been written. Takes ownership of the reference. */
static status note_change(struct catalog_view *v, enum object_kind kind, uint32_t oid,
                          struct object *o)
{
    uint64_t         key = object_key(kind, oid);
    struct change   *change;
    txn_savepoint_id at;
    size_t           size = o != NULL ? arena_size(o->arena) : 0;
    size_t           paid = MIN(size, v->freed_size);
    status           st;

    TRY(st, view_hook(v), fail);
    txn_keep_locks(v->txn); /* until the cache has the change */
    v->freed_size -= paid;
    TRY(st, txn_charge_for(v->txn, size - paid), fail);
    if (env_yield_due(v->catalog->env))
        env_yield(v->catalog->env);
    /* The savepoint number orders this change relative to the savepoints. */
    TRY(st, txn_savepoint(v->txn, &at), fail);
    TRY(st, txn_release(v->txn, at), fail);
    change = ARENA_NEW(v->arena, struct change);
    change->kind = kind;
    change->oid = oid;
    change->object = o;
    change->at = at;
    if (o != NULL) {
        view_pin(v, o);
        object_unref(o); /* the pin keeps it */
    }
    change->before = umap_put(&v->overlay, key, change);
    mentions_set(&v->mentions, key, o);
    v->replaced_size += size_of(change->before);
    append_change(v, change);
    statement_log_note_change(v, view_last_version(v, kind, oid));
    view_new_version(v);
    return STATUS_OK;

fail:
    object_unref(o);
    return st;
}

static status put_version(struct catalog_view *v, enum object_kind kind, uint32_t oid,
                          uint64_t version, const void *desc)
{
    struct object         *o = NULL;
    SCOPED(buf) struct buf key = {0}, value = {0};

    buf_init(&key, v->catalog->heap);
    buf_init(&value, v->catalog->heap);
    catalog_key_descriptor(&key, kind, oid);
    object_encode(kind, oid, version, desc, &value);
    TRY_RETURN(object_decode(v->catalog->heap, buf_slice(&value), &o));
    status st = standby_check_change(v, o);

    if (st_ok(st)) /* it may be leaving for the local schema */
        st = standby_check_change(v, view_peek(v, kind, oid));
    if (st_ok(st))
        st = temp_mark_entry(v, o, buf_slice(&key));
    if (st_ok(st)) /* the lock of a put would block writers: see lock_relation() */
        st = v->lets_writers_in ? txn_write_covered(v->txn, buf_slice(&key), buf_slice(&value))
                                : txn_put(v->txn, buf_slice(&key), buf_slice(&value));
    if (!st_ok(st)) {
        object_unref(o);
        return st;
    }
    return note_change(v, kind, oid, o);
}

status view_put(struct catalog_view *v, enum object_kind kind, uint32_t oid, const void *desc)
{
    const struct object *before = view_peek(v, kind, oid);

    return put_version(v, kind, oid, before != NULL ? before->version + 1 : 1, desc);
}

/* A node that missed the removal can distinguish the descriptors only by their versions. */
status catalog_adopt(struct catalog_view *v, struct descriptor d, enum adoption how)
{
    SCOPED(arena) struct arena *a = NULL;
    uint32_t                    unique = 0;
    struct database_desc        database;

    v->has_adopted |= d.kind == OBJECT_TABLE;
    if (d.kind == OBJECT_DATABASE) {
        database = database_with_tenant(v, d.database);
        database.has_slots = database.is_standby = false;
        d.database = &database;
    }
    if (d.kind == OBJECT_TABLE && d.table->region_column != 0) {
        a = arena_new(v->catalog->heap, NULL);
        TRY_RETURN(placement_add_regions(v, a, &d.table));
    }
    if (how == ADOPT_OVER) {
        if (d.kind == OBJECT_TABLE)
            TRY_RETURN(view_follow_locality(v, d.table));
        return view_put(v, d.kind, d.oid, d.any);
    }
    if (how == ADOPT_AGAIN)
        TRY_RETURN(catalog_new_oid(v, &unique));
    TRY_RETURN(put_version(v, d.kind, d.oid, ((uint64_t)unique << DRAWN_VERSION_SHIFT) + 1, d.any));
    if (d.kind == OBJECT_TABLE)
        statement_log_note_adopted(v, d.table);
    return STATUS_OK;
}

bool object_was_adopted_again(const struct object *o)
{
    return o->version >> DRAWN_VERSION_SHIFT != 0;
}

/* A new type also locks its name among the relations, so the relation's name lock has waited for
 * it. */
static status refuse_name_of_type(const struct catalog_view *v, const struct table_desc *t)
{
    if (relation_row_type(t) == 0 || view_find_name(v, OBJECT_TYPE, t->schema_oid, t->name) == 0)
        return STATUS_OK;
    return status_hint(status_new(ST_DUPLICATE_OBJECT, "type \"%s\" already exists", t->name),
                       "A relation has an associated type of the same name, so you must use a name "
                       "that doesn't conflict with any existing type.");
}

status catalog_put_table(struct catalog_view *v, const struct table_desc *t)
{
    SCOPED(arena)
    struct arena *a = t->region_column != 0 ? arena_new(v->catalog->heap, NULL) : NULL;

    ASSERT(t->name != NULL);
    for (size_t i = 0; i < t->index_count; i++)
        if (t->job == 0 && t->indexes[i].state != INDEX_PUBLIC) /* without_young_indexes() */
            return catalog_concurrent_change(t);
    TRY_RETURN(refuse_name_of_type(v, t));
    TRY_RETURN(view_lock_used_by_table(v, t));
    TRY_RETURN(collation_check_keys(v, t));
    TRY_RETURN(view_follow_locality(v, t));
    if (t->region_column != 0)
        TRY_RETURN(placement_add_regions(v, a, &t));
    TRY_RETURN(catalog_place(v, &t, 1));
    return view_put(v, OBJECT_TABLE, t->oid, t);
}

status catalog_put_named(struct catalog_view *v, const struct named_desc *n)
{
    TRY_RETURN(view_lock_used_by_named(v, n));
    return view_put(v, n->kind, n->oid, n);
}

status catalog_put_schema(struct catalog_view *v, const struct schema_desc *s)
{
    return view_put(v, OBJECT_SCHEMA, s->oid, s);
}

status catalog_put_database(struct catalog_view *v, const struct database_desc *d)
{
    struct database_desc stored = database_with_tenant(v, d);
    const struct object *before = view_peek(v, OBJECT_DATABASE, d->oid);

    stored.has_slots = before != NULL && before->database->has_slots;
    return view_put(v, OBJECT_DATABASE, d->oid, &stored);
}

status catalog_put_statistics(struct catalog_view *v, uint32_t table_oid,
                              const struct table_statistics *s)
{
    changes_note_analyzed(v, table_oid);
    return view_put(v, OBJECT_STATISTICS, table_oid, s);
}

status catalog_remove(struct catalog_view *v, enum object_kind kind, uint32_t oid)
{
    SCOPED(buf) struct buf key = {0};

    buf_init(&key, v->catalog->heap);
    catalog_key_descriptor(&key, kind, oid);
    TRY_RETURN(standby_check_change(v, view_peek(v, kind, oid)));
    TRY_RETURN(temp_mark_entry(v, view_peek(v, kind, oid), buf_slice(&key)));
    TRY_RETURN(txn_delete(v->txn, buf_slice(&key)));
    return note_change(v, kind, oid, NULL);
}

bool catalog_relation_exists(struct catalog_view *v, uint32_t schema_oid, const char *name)
{
    return view_find_name(v, OBJECT_TABLE, schema_oid, name) != 0;
}

size_t catalog_change_mark(const struct catalog_view *v)
{
    return v->change_count;
}

struct table_versions *catalog_table_changes(struct catalog_view *v, struct arena *a, size_t mark,
                                             size_t *count)
{
    struct table_versions *list = ARENA_ARRAY(a, struct table_versions, v->change_count - mark + 1);

    *count = 0;
    for (size_t i = mark; i < v->change_count; i++) {
        const struct change *c = v->changes[i];
        uint64_t             key = object_key(c->kind, c->oid);
        const struct object *after = view_peek(v, c->kind, c->oid);
        struct object       *before =
            c->before != NULL ? c->before->object : umap_get(&v->catalog->objects, key);

        if (c->kind != OBJECT_TABLE || after == NULL ||
            (c->before != NULL && c->before->position >= mark))
            continue;
        if (before != NULL)
            view_pin(v, before);
        list[(*count)++] =
            (struct table_versions){before != NULL ? before->table : NULL, after->table};
    }
    return list;
}

/* ---- unreachable versions ---- */

enum { REPLACED_SIZE_MIN = 1 << 20, REPLACED_SIZE_PER_PIN = 64 };

/* Remove the changes that no rollback can make current again. */
static void drop_replaced(struct catalog_view *v, const uint32_t *savepoints, size_t count)
{
    size_t kept = 0;

    for (size_t i = 0, passed = 0; i < v->change_count; i++) {
        struct change *c = v->changes[i], *replaced = c->before;

        while (passed < count && savepoints[passed] < c->at)
            passed++;
        if (replaced == NULL || (passed > 0 && savepoints[passed - 1] > replaced->at))
            continue;
        v->changes[replaced->position] = NULL;
        c->before = replaced->before;
        replaced->before = v->undone;
        v->undone = replaced;
    }
    for (size_t i = 0; i < v->change_count; i++) {
        if (v->changes[i] == NULL)
            continue;
        v->changes[i]->position = kept;
        v->changes[kept++] = v->changes[i];
    }
    v->change_count = kept;
}

static void unpin_undone(struct catalog_view *v)
{
    struct umap doomed;
    size_t      kept = 0;

    umap_init(&doomed, v->catalog->heap);
    for (; v->undone != NULL; v->undone = v->undone->before) {
        const struct change *c = v->undone;
        uint64_t             key = object_key(c->kind, c->oid);

        /* The session borrows names of roles and schemas, and those are small. */
        if (c->object == NULL || (c->kind != OBJECT_TABLE && c->kind != OBJECT_TYPE))
            continue;
        umap_put(&doomed, (uintptr_t)c->object, c->object);
        v->freed_size += size_of(c);
        if (umap_get(&v->pinned, key) == (void *)c->object)
            umap_remove(&v->pinned, key);
    }
    for (size_t i = 0; i < v->pin_count; i++) {
        if (umap_has(&doomed, (uintptr_t)v->pins[i]))
            object_unref(v->pins[i]);
        else
            v->pins[kept++] = v->pins[i];
    }
    v->pin_count = kept;
    umap_deinit(&doomed);
}

bool catalog_has_old_versions(const struct catalog_view *v)
{
    return v->replaced_size > REPLACED_SIZE_MIN + v->pin_count * REPLACED_SIZE_PER_PIN;
}

void catalog_forget_versions(struct catalog_view *v, const uint32_t *savepoints, size_t count)
{
    drop_replaced(v, savepoints, count);
    unpin_undone(v);
    v->replaced_size = 0;
}

/* ---- copies ---- */

#define COPY_ARRAY(a, to, from, count, extra)                                                      \
    do {                                                                                           \
        (to) = arena_zalloc((a), (count) + (extra) + 1, sizeof *(to));                             \
        if ((count) > 0)                                                                           \
            memcpy((to), (from), (count) * sizeof *(to));                                          \
    } while (0)

struct table_desc *table_desc_copy(struct arena *a, const struct table_desc *t, size_t extra)
{
    struct table_desc *copy = ARENA_NEW(a, struct table_desc);

    *copy = *t;
    COPY_ARRAY(a, copy->columns, t->columns, t->column_count, extra);
    COPY_ARRAY(a, copy->indexes, t->indexes, t->index_count, extra);
    COPY_ARRAY(a, copy->constraints, t->constraints, t->constraint_count, extra);
    COPY_ARRAY(a, copy->inbound, t->inbound, t->inbound_count, extra);
    COPY_ARRAY(a, copy->depends, t->depends, t->depends_count, extra);
    COPY_ARRAY(a, copy->policies, t->policies, t->policy_count, extra);
    return copy;
}

/* ---- descriptors ---- */

const struct column_desc *table_column_by_name(const struct table_desc *t, const char *name)
{
    for (size_t i = 0; i < t->column_count; i++)
        if (!t->columns[i].dropped && strcmp(t->columns[i].name, name) == 0)
            return &t->columns[i];
    return NULL;
}

const struct constraint_desc *table_constraint_by_oid(const struct table_desc *t, uint32_t oid)
{
    for (size_t i = 0; i < t->constraint_count; i++)
        if (t->constraints[i].oid == oid)
            return &t->constraints[i];
    return NULL;
}

const char *relation_noun(const struct table_desc *t)
{
    return relation_is_materialized(t) ? "materialized view" : relation_kind_name(t->kind);
}

const char *relation_kind_name(enum relation_kind kind)
{
    switch (kind) {
    case RELATION_INDEX:
        return "index";
    case RELATION_SEQUENCE:
        return "sequence";
    case RELATION_VIEW:
        return "view";
    case RELATION_COMPOSITE:
        return "composite type";
    default:
        return "table";
    }
}
