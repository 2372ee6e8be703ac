/* Descriptor locks: locks on the keys of descriptors, and the descriptor version that a transaction
 * uses under each lock.
 *
 * TABLE_LOCK_EXTEND does not block readers, so a new version may commit while they have the old one
 * locked. They keep the old version, because their snapshot would find the new index empty. A job
 * does not block writers either. It waits for the writers of the old version before it relies on
 * the new one. ATTACH and DETACH CONCURRENTLY block neither: see partition_change.h. */
#include "env/spans.h"
#include "kv/global.h"
#include "kv/holders.h"
#include "range/keys.h"
#include "sql/catalog/history/adopt.h"
#include "sql/catalog/history/catalog_snapshot.h"
#include "sql/catalog/partition_change.h"
#include "sql/catalog/placement/placement.h"
#include "sql/catalog/temporary.h"
#include "txn/global.h"
#include "txn/pinned.h"

enum {
    JOB_POLL_US = 10 * 1000,
    HOLDERS_POLL_MAX_US = 200 * 1000,
    /* Deadlock detection does not see waits for jobs, so a transaction that holds locks times
     * out. */
    JOB_WAIT_MAX_US = 60 * 1000 * 1000,
};

/* The row lock strengths have exactly the conflict matrix that table locks need. */
static const enum lock_strength strengths[] = {
    [TABLE_LOCK_READ] = LOCK_KEY_SHARE,
    [TABLE_LOCK_WRITE] = LOCK_SHARE,
    [TABLE_LOCK_EXTEND] = LOCK_NO_KEY_UPDATE,
    [TABLE_LOCK_CHANGE] = LOCK_UPDATE,
};

struct table_lock {
    struct object       *object;    /* pinned; NULL: released by a rollback to a savepoint */
    enum table_lock_mode lock_mode; /* at least */
    txn_savepoint_id     since;     /* the innermost savepoint when it was acquired */
};

status catalog_concurrent_change(const struct table_desc *t)
{
    return status_new(ST_SERIALIZATION,
                      "could not serialize access due to a concurrent change of table \"%s\"",
                      t->name);
}

/* ---- locks ---- */

status view_confirm_locks(struct catalog_view *v)
{
    bool     has_changed = false;
    uint64_t key;
    void    *value;

    if (LIKELY(v->version_confirmed == v->catalog->version))
        return STATUS_OK;
    for (size_t pos = 0; umap_next(&v->locked, &pos, &key, &value);) {
        const struct object *locked = ((const struct table_lock *)value)->object;
        const struct object *now = umap_get(&v->catalog->objects, key);

        if (locked != NULL && now == NULL)
            return catalog_concurrent_change(locked->table);
        has_changed |= locked != NULL && locked != now;
    }
    v->version_confirmed = v->catalog->version;
    return has_changed ? txn_confirm_locks(v->txn) : STATUS_OK;
}

static status lock_descriptor(struct catalog_view *v, enum object_kind kind, uint32_t oid,
                              enum lock_strength strength)
{
    SCOPED(buf) struct buf key = {0};

    if (UNLIKELY(v->past != NULL)) /* history is immutable */
        return STATUS_OK;
    buf_init(&key, v->catalog->heap);
    catalog_key_descriptor(&key, kind, oid);
    TRY_RETURN(txn_lock(v->txn, buf_slice(&key), strength, LOCK_WAIT, NULL));
    TRY_RETURN(catalog_validate(v->catalog)); /* the last holder may have committed a change */
    return view_confirm_locks(v);
}

status catalog_lock(struct catalog_view *v, enum object_kind kind, uint32_t oid, bool exclusive)
{
    return lock_descriptor(v, kind, oid,
                           strengths[exclusive ? TABLE_LOCK_CHANGE : TABLE_LOCK_READ]);
}

status catalog_lock_for_update(struct catalog_view *v, enum object_kind kind, uint32_t oid)
{
    return lock_descriptor(v, kind, oid, strengths[TABLE_LOCK_EXTEND]);
}

static status lock_relation(struct catalog_view *v, uint32_t oid, enum table_lock_mode lock_mode)
{
    SCOPED(buf) struct buf key = {0};

    if (LIKELY(lock_mode < TABLE_LOCK_EXTEND || !v->lets_writers_in))
        return lock_descriptor(v, OBJECT_TABLE, oid, strengths[lock_mode]);
    /* The lock on an unused name excludes other jobs. A writer's table lock excludes other DDL. */
    buf_init(&key, v->catalog->heap);
    catalog_key_name(&key, OBJECT_TABLE, oid, "");
    TRY_RETURN(txn_lock(v->txn, buf_slice(&key), LOCK_UPDATE, LOCK_WAIT, NULL));
    return lock_descriptor(v, OBJECT_TABLE, oid, strengths[TABLE_LOCK_WRITE]);
}

/* ---- jobs ---- */

void catalog_view_act_for(struct catalog_view *v, uint64_t job, bool lets_writers_in)
{
    v->job = job;
    v->lets_writers_in = lets_writers_in;
}

void catalog_let_writers_in(struct catalog_view *v, bool lets_writers_in)
{
    v->lets_writers_in = lets_writers_in;
}

status catalog_list_holders(struct catalog_view *v, uint32_t oid, enum table_lock_mode lock_mode,
                            struct arena *a, uint64_t **ids, size_t *count)
{
    SCOPED(buf) struct buf key = {0};

    buf_init(&key, v->catalog->heap);
    catalog_key_descriptor(&key, OBJECT_TABLE, oid);
    return kv_lock_holders(txn_system_kv(v->catalog->txns), buf_slice(&key), strengths[lock_mode],
                           a, ids, count);
}

/* For a wait that deadlock detection does not see. 0: no limit. */
static uint64_t wait_limit_us(const struct catalog_view *v)
{
    uint64_t limit_us = txn_lock_timeout(v->txn), key;
    void    *h;

    for (size_t pos = 0; limit_us == 0 && umap_next(&v->locked, &pos, &key, &h);)
        if (((const struct table_lock *)h)->object != NULL)
            limit_us = JOB_WAIT_MAX_US;
    return limit_us;
}

/* Remove the transactions that have released their lock from `ids`. */
static status keep_holders(struct catalog_view *v, uint32_t oid, uint64_t *ids, size_t *count)
{
    SCOPED(arena) struct arena *a = arena_new(v->catalog->heap, NULL);
    uint64_t                   *now;
    size_t                      now_count;

    TRY_RETURN(catalog_list_holders(v, oid, TABLE_LOCK_READ, a, &now, &now_count));
    for (size_t i = *count; i-- > 0;)
        if (ids[i] == txn_id(v->txn) || !u64s_contain(now, now_count, ids[i]))
            ids[i] = ids[--*count];
    return STATUS_OK;
}

/* Polling for a table is a wait for its lock. */
static status pause_for_table(struct env *env, uint32_t oid, uint64_t us)
{
    SCOPED(buf) struct buf key = {.heap = env_heap(env)};
    struct span_timer      timer;

    catalog_key_descriptor(&key, OBJECT_TABLE, oid);
    span_begin_for(env, &timer, SPAN_LOCK, key_summary(buf_slice(&key)));
    return span_end_with(env, &timer, env_sleep_us(env, us));
}

status catalog_await_holders(struct catalog_view *v, uint32_t oid, enum table_lock_mode lock_mode)
{
    SCOPED(arena) struct arena *a = arena_new(v->catalog->heap, NULL);
    struct env                 *env = v->catalog->env;
    uint64_t                    began_us = env_mono_us(env), limit_us = wait_limit_us(v), *ids;
    size_t                      count;

    TRY_RETURN(catalog_list_holders(v, oid, lock_mode, a, &ids, &count));
    for (uint64_t pause_us = JOB_POLL_US;; pause_us = MIN(2 * pause_us, HOLDERS_POLL_MAX_US)) {
        if (count > 0)
            TRY_RETURN(keep_holders(v, oid, ids, &count));
        if (count == 0)
            return STATUS_OK;
        if (limit_us != 0 && env_mono_us(env) - began_us >= limit_us)
            return status_new(ST_LOCK_NOT_AVAILABLE, "canceling statement due to lock timeout");
        TRY_RETURN(pause_for_table(env, oid, pause_us));
    }
}

/* It swaps the table's storage, or removes an index that readers have used. */
static bool job_awaits_readers(const struct table_desc *t)
{
    for (size_t i = 0; t->log_key_id == 0 && i < t->index_count; i++)
        if (t->indexes[i].state == INDEX_WRITE_ONLY)
            return true;
    return t->is_being_copied;
}

static bool has_foreign_job(const struct catalog_view *v, const struct object *o)
{
    return o != NULL && o->table->job != 0 && o->table->job != v->job;
}

static status busy_with_job(const struct table_desc *t)
{
    return status_hint(status_new(ST_LOCK_NOT_AVAILABLE,
                                  "table \"%s\" is being changed by job %llu", t->name,
                                  (unsigned long long)t->job),
                       "Try again when the job has ended: linera-admin job show %llu.",
                       (unsigned long long)t->job);
}

/* Poll instead of queuing for the lock, which would block the job and all users of the table. */
status catalog_await_job(struct catalog_view *v, uint32_t oid)
{
    const struct table_lock *h = umap_get(&v->locked, object_key(OBJECT_TABLE, oid));
    struct env              *env = v->catalog->env;
    uint64_t                 began_us = env_mono_us(env), wait_max_us = wait_limit_us(v);
    const struct object     *o;
    struct span_timer        timer;

    while (has_foreign_job(v, o = view_peek(v, OBJECT_TABLE, oid))) {
        if (h != NULL && h->object != NULL &&
            (h->lock_mode >= TABLE_LOCK_WRITE || job_awaits_readers(o->table)))
            return busy_with_job(o->table); /* the job waits for this transaction */
        if (wait_max_us != 0 && env_mono_us(env) - began_us >= wait_max_us)
            return busy_with_job(o->table);
        span_begin_for(env, &timer, SPAN_JOB, o->table->job);
        TRY_RETURN(span_end_with(env, &timer, env_sleep_us(env, JOB_POLL_US)));
        TRY_RETURN(catalog_validate(v->catalog));
    }
    return STATUS_OK;
}

/* ---- versions ---- */

/* The storage of a table or an index may be newer than the transaction's snapshot, which would find
 * it empty. Reading the descriptor's key turns this into an ordinary conflict with a newer write:
 * SERIALIZABLE advances its snapshot if its reads allow that, SNAPSHOT fails with 40001, and READ
 * COMMITTED takes a new snapshot. */
static status catch_up(struct catalog_view *v, const struct object *o)
{
    SCOPED(buf) struct buf      key = {0};
    struct txn_row              row;
    SCOPED(arena) struct arena *a = NULL;

    if (o->storage_ts == 0 || !txn_reads_before(v->txn, o->storage_ts))
        return STATUS_OK;
    a = arena_new(v->catalog->heap, NULL);
    buf_init(&key, v->catalog->heap);
    catalog_key_descriptor(&key, OBJECT_TABLE, o->oid);
    TRY_RETURN(
        txn_get_for(v->txn, buf_slice(&key), strengths[TABLE_LOCK_READ], LOCK_WAIT, a, &row));
    /* An older snapshot sees a new table as empty. If a job filled the table, it may see only some
     * rows. */
    if (!row.changed && !(row.is_unseen && object_was_adopted_again(o)))
        return STATUS_OK;
    return txn_catch_up(v->txn, buf_slice(&key), key_next(a, buf_slice(&key)));
}

/* If only plain indexes are newer than the snapshot, the transaction can keep its snapshot. It gets
 * a private descriptor version in which these indexes are write-only. */
static struct object *without_young_indexes(struct catalog_view *v, struct object *o)
{
    const struct table_desc *t = o->table;
    struct table_desc       *copy;
    struct object           *own;
    struct arena            *a;

    if (!txn_reads_before(v->txn, o->storage_ts))
        return o;
    for (size_t i = 0; i < t->index_count; i++)
        if (t->indexes[i].unique && txn_reads_before(v->txn, o->index_ts[i]))
            return o;
    a = arena_new(v->catalog->heap, NULL);
    copy = table_desc_copy(a, t, 0);
    for (size_t i = 0; i < t->index_count; i++)
        if (txn_reads_before(v->txn, o->index_ts[i]))
            copy->indexes[i].state = INDEX_WRITE_ONLY;
    own = object_wrap(a, OBJECT_TABLE, o->oid, copy);
    view_pin(v, o); /* the copy shares its strings */
    view_pin(v, own);
    object_unref(own);
    view_new_version(v);
    return own;
}

static bool has_key_id(const struct table_desc *t, uint32_t key_id)
{
    for (size_t i = 0; i < t->index_count; i++)
        if (t->indexes[i].key_id == key_id)
            return true;
    return false;
}

/* Whether everything that a reader of `before` needs is still stored. */
static bool only_extends(const struct table_desc *before, const struct table_desc *after)
{
    bool same = before->kind == RELATION_TABLE && before->storage_id == after->storage_id &&
                before->column_count == after->column_count;

    for (size_t i = 0; same && i < before->index_count; i++)
        same = has_key_id(after, before->indexes[i].key_id);
    return same;
}

static bool holds_old_version(const struct catalog_view *v)
{
    size_t   pos = 0;
    uint64_t key;
    void    *value;

    while (umap_next(&v->locked, &pos, &key, &value)) {
        const struct table_lock *h = value;

        if (h->object != NULL && h->object != umap_get(&v->catalog->objects, key))
            return true;
    }
    return false;
}

uint64_t catalog_version(struct catalog_view *v)
{
    if (UNLIKELY(v->past != NULL))
        return snapshot_version(v);
    /* Plans for an old version must not outlive the view that pins it. Plans that mix two
     * versions must not outlive their statement. */
    if (v->version_seen != v->catalog->version &&
        (v->version != 0 || view_is_mixed(v) || holds_old_version(v)))
        view_new_version(v);
    v->version_seen = v->catalog->version;
    if (v->version != 0)
        return v->version;
    return v->temp != NULL ? MAX(v->catalog->version_permanent, v->temp->version)
                           : v->catalog->version;
}

bool catalog_version_is_common(const struct catalog_view *v)
{
    return v->past == NULL && v->version == 0;
}

bool catalog_view_is_newest(const struct catalog_view *v)
{
    return catalog_version_is_common(v) && !holds_old_version(v);
}

/* ---- locking ---- */

static status note_lock(struct catalog_view *v, uint64_t key, struct object *o,
                        enum table_lock_mode lock_mode)
{
    txn_savepoint_id   savepoint = txn_innermost_savepoint(v->txn);
    struct table_lock *h = umap_get(&v->locked, key);

    if (savepoint != 0)
        TRY_RETURN(view_hook(v));
    if (h == NULL) {
        h = ARENA_NEW(v->arena, struct table_lock);
        umap_put(&v->locked, key, h);
    }
    if (h->object == NULL)
        h->since = savepoint;
    else if (h->object != o)
        view_new_version(v);
    if (h->object != o)
        view_pin(v, o);
    h->object = o;
    h->lock_mode = lock_mode;
    return STATUS_OK;
}

static void mark_if_pinned(const struct catalog_view *v, const struct table_desc *t)
{
    const struct database_desc *d = catalog_peek_database(v, t->database_oid);

    if (placement_pins(d, t))
        txn_mark_pinned(v->txn, t->storage_id,
                        t->home_region != NULL ? t->home_region : d->primary_region);
}

status view_lock(struct catalog_view *v, uint32_t oid, enum table_lock_mode lock_mode,
                 struct object **out)
{
    return view_lock_version(v, oid, lock_mode, lock_mode >= TABLE_LOCK_WRITE, out);
}

status view_lock_version(struct catalog_view *v, uint32_t oid, enum table_lock_mode lock_mode,
                         bool writes, struct object **out)
{
    TRY_RETURN(catalog_view_validate(v));
    uint64_t                 key = object_key(OBJECT_TABLE, oid);
    const struct table_lock *h = umap_get(&v->locked, key);
    struct object           *o = view_peek(v, OBJECT_TABLE, oid);

    *out = o;
    if (o == NULL || object_is_builtin(o) || UNLIKELY(v->past != NULL))
        return STATUS_OK;
    if (umap_has(&v->overlay, key)) /* the put may have let writers in */
        return lock_mode >= TABLE_LOCK_EXTEND ? lock_relation(v, oid, lock_mode) : STATUS_OK;
    if (h != NULL && h->object != NULL && h->lock_mode >= lock_mode &&
        (h->object == o ||
         (h->lock_mode <= TABLE_LOCK_WRITE && only_extends(h->object->table, o->table) &&
          partitions_may_stay(v, h->object, o, writes)))) {
        *out = h->object;
        return STATUS_OK;
    }
    if (lock_mode >= TABLE_LOCK_EXTEND)
        TRY_RETURN(catalog_await_job(v, oid));
    TRY_RETURN(lock_relation(v, oid, lock_mode));
    *out = o = view_peek(v, OBJECT_TABLE, oid); /* the version may have changed during the wait */
    if (o == NULL)
        return STATUS_OK;
    if (lock_mode >= TABLE_LOCK_EXTEND && has_foreign_job(v, o))
        return catalog_concurrent_change(o->table);
    if (lock_mode == TABLE_LOCK_WRITE && h != NULL && h->object != NULL &&
        partitions_only_hidden(h->object->table, o->table) &&
        partitions_may_stay(v, h->object, o, true))
        o = h->object; /* a reader that begins to write keeps its partitions */
    if (lock_mode >=
        TABLE_LOCK_WRITE) /* else history would have rows that violate their descriptor */
        txn_commit_after(v->txn, o->since);
    if (lock_mode <= TABLE_LOCK_WRITE)
        *out = o = without_young_indexes(v, o);
    txn_mark_global(v->txn, o->table->storage_id, o->table->locality == LOCALITY_GLOBAL);
    if (lock_mode >= TABLE_LOCK_WRITE)
        mark_if_pinned(v, o->table);
    TRY_RETURN(
        note_lock(v, key, o, v->lets_writers_in ? MIN(lock_mode, TABLE_LOCK_WRITE) : lock_mode));
    status st = catch_up(v, o);

    if (st_ok(st) && lock_mode <= TABLE_LOCK_WRITE && table_is_partitioned(o->table))
        st = partitions_show_pending(v, out);
    if (st_ok(st) && *out != o)
        st = note_lock(v, key, *out, lock_mode);
    if (!st_ok(st)) /* the next statement must validate again */
        ((struct table_lock *)umap_get(&v->locked, key))->object = NULL;
    return st;
}

bool catalog_is_locked_for_writing(const struct catalog_view *v, uint32_t oid)
{
    const struct table_lock *h = umap_get(&v->locked, object_key(OBJECT_TABLE, oid));

    return h != NULL && h->object != NULL && h->lock_mode >= TABLE_LOCK_WRITE;
}

bool view_holds_current(const struct catalog_view *v, uint32_t oid)
{
    const struct table_lock *h = umap_get(&v->locked, object_key(OBJECT_TABLE, oid));

    return h != NULL && h->object == view_peek(v, OBJECT_TABLE, oid);
}

/* Maintains invariant 3 of kv/global.h. New storage has had no readers and no other writers. */
status view_follow_locality(struct catalog_view *v, const struct table_desc *t)
{
    const struct object *o = view_peek(v, OBJECT_TABLE, t->oid);
    struct kv           *kv = txn_system_kv(v->catalog->txns);
    bool                 is_global = t->locality == LOCALITY_GLOBAL;

    if (o == NULL || o->table->storage_id != t->storage_id ||
        (o->table->locality == LOCALITY_GLOBAL) == is_global)
        return STATUS_OK;
    TRY_RETURN(lock_relation(v, t->oid, TABLE_LOCK_CHANGE));
    TRY_RETURN(is_global ? kv_begin_global(kv) : kv_end_global(kv, t->storage_id));
    txn_mark_global(v->txn, t->storage_id, true); /* for its own writes, in both directions */
    return STATUS_OK;
}

void view_undo_locks(struct catalog_view *v, txn_savepoint_id savepoint)
{
    size_t   pos = 0;
    uint64_t key;
    void    *value;

    while (umap_next(&v->locked, &pos, &key, &value)) {
        struct table_lock *h = value;

        if (h->since >= savepoint)
            h->object = NULL;
        h->lock_mode = TABLE_LOCK_READ;
        /* The rollback may have undone a change of locality, and released the lock that its mark
         * needs. */
        if (h->object != NULL && !umap_has(&v->overlay, key))
            txn_mark_global(v->txn, h->object->table->storage_id,
                            h->object->table->locality == LOCALITY_GLOBAL);
    }
}
