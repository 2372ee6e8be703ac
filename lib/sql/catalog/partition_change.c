#include "sql/catalog/partition_change.h"

#include "sql/catalog/internal.h"

/* ---- pending detach ---- */

/* The children are in the order of their first entries. */
uint32_t partition_pending(const struct table_desc *parent)
{
    const struct hierarchy *h = &parent->hierarchy;

    for (size_t i = 0, next = 0; i < h->partitioning.entry_count && next < h->child_count; i++) {
        if (h->partitioning.entry_oids[i] == 0)
            return h->children[next];
        next += h->partitioning.entry_oids[i] == h->children[next];
    }
    return 0;
}

void partition_entries_relabel(struct arena *a, struct partitioning *p, uint32_t from, uint32_t to)
{
    if (from == to)
        return;
    uint32_t *oids = ARENA_ARRAY(a, uint32_t, p->entry_count + 1);

    for (size_t i = 0; i < p->entry_count; i++)
        oids[i] = p->entry_oids[i] == from ? to : p->entry_oids[i];
    p->entry_oids = oids;
}

status partition_pending_error(const struct catalog_view *v, const struct table_desc *parent)
{
    const struct table_desc  *t = catalog_peek_table(v, partition_pending(parent));
    const struct schema_desc *schema = catalog_peek_schema(v, parent->schema_oid);

    return status_hint(
        status_new(ST_WRONG_STATE,
                   "partition \"%s\" already pending detach in partitioned table \"%s.%s\"",
                   t != NULL ? t->name : "?", schema != NULL ? schema->name : "?", parent->name),
        "Use ALTER TABLE ... DETACH PARTITION ... FINALIZE to complete the pending detach "
        "operation.");
}

/* ---- comparing versions ---- */

/* Whether each child of `part` except `part_skips` is a child of `whole` other than `whole_skips`.
 * Attaching and detaching do not reorder the other children. */
static bool children_within(const struct table_desc *part, uint32_t part_skips,
                            const struct table_desc *whole, uint32_t whole_skips)
{
    const struct hierarchy *p = &part->hierarchy, *w = &whole->hierarchy;

    for (size_t i = 0, at = 0; i < p->child_count; i++) {
        if (p->children[i] == part_skips)
            continue;
        while (at < w->child_count && w->children[at] != p->children[i])
            at++;
        if (at == w->child_count || w->children[at] == whole_skips)
            return false;
    }
    return true;
}

/* Whether `after` is a later version with a visible partition that is not visible in `before`. */
static bool has_gained(const struct table_desc *before, const struct table_desc *after)
{
    return after->version > before->version &&
           !children_within(after, partition_pending(after), before, partition_pending(before));
}

static bool has_gained_since(const struct catalog_view *v, const struct table_desc *parent)
{
    const struct object *now = view_committed(v, OBJECT_TABLE, parent->oid);

    return now != NULL && has_gained(parent, now->table);
}

/* A snapshot keeps its partitions. But a writer needs the new bounds and the new foreign keys. */
bool partitions_may_stay(const struct catalog_view *v, const struct object *locked,
                         const struct object *now, bool writes)
{
    const struct table_desc *before = locked->table, *after = now->table;

    if (!table_is_partitioned(before) || before->version == after->version)
        return true;
    if (writes && before->inbound_count != after->inbound_count)
        return false;
    bool gains = has_gained(before, after), loses = !children_within(before, 0, after, 0);
    bool hides =
        !children_within(before, partition_pending(before), after, partition_pending(after));

    if (txn_isolation(v->txn) == TXN_READ_COMMITTED || !(gains || hides))
        return !(gains || hides || loses);
    if (writes)
        return !(gains || loses);
    return !gains || txn_reads_before(v->txn, now->since);
}

bool partitions_only_hidden(const struct table_desc *before, const struct table_desc *after)
{
    return after->version == before->version + 1 && partition_pending(before) == 0 &&
           partition_pending(after) != 0;
}

/* *out is NULL if the snapshot lacks the table. The caller releases it. */
static status read_at_snapshot(struct catalog_view *v, uint32_t oid, struct object **out)
{
    SCOPED(arena) struct arena *a = arena_new(v->catalog->heap, NULL);
    SCOPED(buf) struct buf      key = {.heap = v->catalog->heap};
    slice                       value;
    bool                        found;

    *out = NULL;
    catalog_key_descriptor(&key, OBJECT_TABLE, oid);
    TRY_RETURN(txn_get(v->txn, buf_slice(&key), a, &value, &found));
    return found ? object_decode(v->catalog->heap, value, out) : STATUS_OK;
}

static status was_visible(struct catalog_view *v, uint32_t parent, uint32_t child, bool *out)
{
    struct object *stored;

    *out = false;
    TRY_RETURN(read_at_snapshot(v, parent, &stored));
    if (stored == NULL)
        return STATUS_OK;
    for (size_t i = 0; i < stored->table->hierarchy.child_count; i++)
        *out |= stored->table->hierarchy.children[i] == child;
    *out &= partition_pending(stored->table) != child;
    object_unref(stored);
    return STATUS_OK;
}

/* The detach may have stopped waiting for the parent's users, so the partition is locked here. */
status partitions_show_pending(struct catalog_view *v, struct object **parent)
{
    const struct table_desc *t = (*parent)->table;
    const struct object     *now = view_committed(v, OBJECT_TABLE, t->oid);
    struct object           *child;
    bool                     is_shown;

    if (now == NULL || txn_isolation(v->txn) == TXN_READ_COMMITTED ||
        !txn_reads_before(v->txn, now->since))
        return STATUS_OK;
    uint32_t pending = partition_pending(t);

    if (pending == 0)
        return STATUS_OK;
    TRY_RETURN(was_visible(v, t->oid, pending, &is_shown));
    if (!is_shown)
        return STATUS_OK;
    TRY_RETURN(view_lock(v, pending, TABLE_LOCK_READ, &child));
    now = view_committed(v, OBJECT_TABLE, t->oid);
    if (child == NULL || now == NULL || partition_pending(now->table) != pending)
        return STATUS_OK; /* the detach finished during the wait */
    struct arena      *a = arena_new(v->catalog->heap, NULL);
    struct table_desc *copy = table_desc_copy(a, t, 0);

    partition_entries_relabel(a, &copy->hierarchy.partitioning, 0, pending);
    *parent = object_wrap(a, OBJECT_TABLE, t->oid, copy);
    view_pin(v, *parent);
    object_unref(*parent);
    return STATUS_OK;
}

bool partitions_hide(const struct catalog_view *v, const struct table_desc *t, uint32_t top)
{
    for (const struct table_desc *parent;
         t->oid != top && (parent = partition_parent(v, t)) != NULL; t = parent)
        if (!view_holds_current(v, parent->oid) && partition_pending(parent) == t->oid)
            return true;
    return false;
}

status partition_lock_parent(struct catalog_view *v, const struct table_desc *t,
                             const struct table_desc **out)
{
    uint32_t       oid = t->hierarchy.parents[0];
    struct object *o;

    TRY_RETURN(view_lock_version(v, oid, TABLE_LOCK_READ, true, &o));
    if (o == NULL)
        return hierarchy_lock(v, oid, TABLE_LOCK_READ, out); /* for its error */
    *out = o->table;
    return STATUS_OK;
}

static status missed_partition(const struct table_desc *parent)
{
    return status_detail(txn_concurrent_update(false),
                         "A partition was attached to table \"%s\" while it was in use.",
                         parent->name);
}

/* ATTACH locks the default partition exclusively, so no later one can commit. */
status partitions_confirm_default(const struct catalog_view *v, const struct table_desc *parent)
{
    return has_gained_since(v, parent) ? missed_partition(parent) : STATUS_OK;
}

/* ---- watching ---- */

struct partition_watch {
    const struct table_desc *parent;  /* pinned by its lock */
    const void              *owner;   /* the execution; NULL: the whole transaction */
    bool                     is_read; /* the descriptor is in the read set */
    uint64_t                 version; /* of the catalog, when the parent had gained nothing */
};

/* At READ COMMITTED, each statement has its own snapshot. */
static const void *owner_for(const struct catalog_view *v, const void *execution)
{
    return txn_isolation(v->txn) == TXN_READ_COMMITTED ? execution : NULL;
}

status partitions_watch(struct catalog_view *v, const void *execution,
                        const struct table_desc *parent)
{
    if (v->past != NULL || parent->is_temporary ||
        umap_has(&v->overlay, object_key(OBJECT_TABLE, parent->oid)))
        return STATUS_OK;
    const void *owner = owner_for(v, execution);

    for (size_t i = 0; i < v->watch_count; i++)
        if (v->watches[i].parent == parent && v->watches[i].owner == owner)
            return STATUS_OK;
    ARENA_GROW(v->arena, v->watches, v->watch_count, v->watch_capacity);
    v->watches[v->watch_count++] = (struct partition_watch){.parent = parent, .owner = owner};
    return txn_isolation(v->txn) == TXN_SERIALIZABLE ? view_hook(v) : STATUS_OK;
}

void partitions_unwatch(struct catalog_view *v, const void *execution)
{
    for (size_t i = v != NULL ? v->watch_count : 0; i-- > 0;)
        if (v->watches[i].owner == execution)
            v->watches[i] = v->watches[--v->watch_count];
}

/* The read also keeps the snapshot from advancing past the ATTACH, and a SERIALIZABLE transaction
 * from committing after it. */
static status confirm_at_snapshot(struct catalog_view *v, const struct table_desc *parent)
{
    struct object *stored;

    TRY_RETURN(read_at_snapshot(v, parent->oid, &stored));
    if (stored == NULL)
        return STATUS_OK;
    bool is_missed = has_gained(parent, stored->table);

    object_unref(stored);
    return is_missed ? missed_partition(parent) : STATUS_OK;
}

/* An ATTACH that the validated cache lacks has not committed, so no read so far depends on it. */
static status confirm_watches(struct catalog_view *v, const void *owner)
{
    TRY_RETURN(catalog_validate(v->catalog));
    for (struct partition_watch *w = v->watches; w < v->watches + v->watch_count; w++) {
        if (w->owner != owner || w->is_read || w->version == v->catalog->version)
            continue;
        if (!has_gained_since(v, w->parent)) {
            w->version = v->catalog->version;
            continue;
        }
        TRY_RETURN(confirm_at_snapshot(v, w->parent));
        w->is_read = true;
    }
    return STATUS_OK;
}

status partitions_confirm(struct catalog_view *v, const void *execution)
{
    if (LIKELY(v == NULL || v->watch_count == 0))
        return STATUS_OK;
    return confirm_watches(v, owner_for(v, execution));
}

/* ---- committing ---- */

/* No schema has a table's OID, so this descriptor key is unused. Gateways cache shared locks on
 * descriptor keys. */
static status lock_bounds(struct catalog_view *v, uint32_t parent, bool exclusive)
{
    return catalog_lock(v, OBJECT_SCHEMA, parent, exclusive);
}

static status lock_gaining_parents(struct catalog_view *v)
{
    for (size_t i = 0; i < v->change_count; i++) {
        const struct change *c = v->changes[i];

        if (c->kind != OBJECT_TABLE || c->before != NULL)
            continue;
        const struct object *before = view_committed(v, OBJECT_TABLE, c->oid);
        const struct object *after = view_peek(v, OBJECT_TABLE, c->oid);

        if (before != NULL && after != NULL && table_is_partitioned(after->table) &&
            !after->table->is_temporary && has_gained(before->table, after->table))
            TRY_RETURN(lock_bounds(v, c->oid, true));
    }
    return STATUS_OK;
}

/* The bounds lock keeps an ATTACH from committing between the last check and the commit. */
status partitions_before_commit(struct catalog_view *v)
{
    TRY_RETURN(lock_gaining_parents(v));
    if (v->watch_count == 0 || txn_isolation(v->txn) != TXN_SERIALIZABLE || !txn_has_writes(v->txn))
        return STATUS_OK;
    for (size_t i = 0; i < v->watch_count; i++)
        TRY_RETURN(lock_bounds(v, v->watches[i].parent->oid, false));
    return confirm_watches(v, NULL);
}
