#include "sql/table/vector/entries.h"

#include "base/hmap.h"
#include "env/env.h"
#include "sql/knobs.h"
#include "sql/table/table_prefetch.h"
#include "sql/table/vector/cache.h"
#include "sql/table/vector/hints.h"
#include "sql/table/vector/nodes.h"

enum {
    ROOT_USES = 256,      /* rows of one statement after which the header is read again */
    ATTEMPTS_MAX = 100,   /* to find a leaf while the tree changes */
    CHECKS_PER_LEAF = 12, /* how often a leaf is hinted while it fills, on average */
    REMOVALS_PER_CHECK = 8,
};

/* What a statement remembers of one tree of an index. */
struct known_tree {
    uint64_t    root; /* a hint: the lock on the leaf validates it */
    unsigned    uses_left;
    struct umap locked; /* ids of leaves, since `epoch`; this saves a round trip per row */
    uint32_t    epoch;
    bool        is_open;
};

static void forget_locked(void *known)
{
    umap_deinit(&((struct known_tree *)known)->locked);
}

static struct known_tree *known_tree_of(const struct tree *t, slice row_key)
{
    struct table            *table = t->table;
    struct region_partitions all = table->layout->region_partitions;
    size_t                   at = 0;

    if (table->known_trees == NULL)
        table->known_trees =
            ARENA_ARRAY(table->arena, struct known_tree, table->layout->index_count * all.count);
    while (at + 1 < all.count && !slice_starts_with(row_key, all.labels[at]))
        at++;
    struct known_tree *known = &table->known_trees[t->position * all.count + at];

    if (!known->is_open) {
        umap_init(&known->locked, arena_heap(table->arena));
        arena_on_end(table->arena, forget_locked, known);
        known->is_open = true;
    }
    return known;
}

static status find_root(struct tree *t, struct known_tree *known)
{
    if (known->uses_left > 0) {
        known->uses_left--;
        t->header.root = known->root;
        return STATUS_OK;
    }
    TRY_RETURN(header_read(t, t->table->scratch));
    known->root = t->header.root;
    known->uses_left = ROOT_USES;
    return STATUS_OK;
}

status nearest_leaf(const struct tree *t, struct arena *a, const float *point, uint64_t *out)
{
    status st = leaf_order_first(t, a, point, out);

    return st == STATUS_NO_DATA ? tree_damaged(t, "a missing node") : st;
}

/* For a leaf that cannot be deleted meanwhile. Only its centroid is certain. */
static status read_cached(const struct tree *t, struct arena *a, uint64_t id, struct leaf *out)
{
    struct centroid_cache *cache = t->table->c->centroids;
    slice                  key = tree_key(t, a, KEY_LEAF, id, SLICE_EMPTY);
    slice                  value = centroid_cache_get(cache, key);
    status                 st;

    if (value.size == 0 && id != FIRST_LEAF) {
        TRY_RETURN(tree_get(t, a, key, &value));
        centroid_cache_put(cache, key, value);
    }
    st = leaf_decode(t, a, id, value, out);
    return st == STATUS_NO_DATA ? tree_damaged(t, "a missing leaf") : st;
}

/* For a tree that no other transaction can change. */
static status find_leaf(const struct tree *t, struct arena *a, const float *point, struct leaf *out)
{
    uint64_t id;

    TRY_RETURN(nearest_leaf(t, a, point, &id));
    return read_cached(t, a, id, out);
}

/* NO_DATA: the leaf has left the tree. */
static status lock_leaf(const struct tree *t, struct known_tree *known, uint64_t id,
                        struct leaf *out)
{
    struct table *table = t->table;
    struct arena *a = table->scratch;
    slice         value;

    if (known->epoch != txn_unlock_epoch(table->txn))
        umap_reset(&known->locked);
    known->epoch = txn_unlock_epoch(table->txn);
    if (umap_has(&known->locked, id))
        return read_cached(t, a, id, out);
    TRY_RETURN(tree_lock(t, a, tree_key(t, a, KEY_LEAF, id, SLICE_EMPTY), LOCK_KEY_SHARE, LOCK_WAIT,
                         &value));
    TRY_RETURN(leaf_decode(t, a, id, value, out));
    if (out->is_draining)
        return STATUS_NO_DATA;
    if (known->uses_left < ROOT_USES) /* most statements have one row */
        (void)umap_put(&known->locked, id, known);
    return STATUS_OK;
}

static status lock_nearest_leaf(struct tree *t, struct known_tree *known, const float *point,
                                struct leaf *out)
{
    for (unsigned attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
        uint64_t id;
        status   st;

        TRY_RETURN(find_root(t, known));
        st = leaf_order_first(t, t->table->scratch, point, &id);
        if (st_ok(st))
            st = lock_leaf(t, known, id, out);
        if (st != STATUS_NO_DATA)
            return st;
        known->uses_left = 0;
        TRY_RETURN(sql_maybe_yield(t->table->c));
    }
    return tree_damaged(t, "a missing leaf");
}

/* Nothing counts the entries of a leaf, because all its writers would conflict. So a random few of
 * them ask for a check. */
static status hint_one_in(const struct tree *t, uint64_t leaf, uint64_t writes)
{
    return env_rand_below(t->table->c->env, writes) == 0
               ? leaf_hint(t, t->table->scratch, leaf, true)
               : STATUS_OK;
}

/* An entry and its locator. */
struct placement {
    slice keys[2], values[2];
};

/* *out is in the table's scratch. */
static status place(const struct tree *t, const struct leaf *leaf, slice row_key,
                    const float *point, struct placement *out)
{
    struct arena *a = t->table->scratch;
    size_t        size = code_size(entry_format(t));
    char         *code = arena_alloc(a, size), *id = arena_alloc(a, ID_SIZE);

    code_encode(entry_format(t), point, leaf->centroid, code);
    put_u64le(id, leaf->id);
    *out = (struct placement){
        {tree_key(t, a, KEY_LEAF, leaf->id, row_key), tree_key(t, a, KEY_LOCATOR, 0, row_key)},
        {slice_make(code, size), slice_make(id, ID_SIZE)}};
    return hint_one_in(t, leaf->id, leaf_entries_max(leaf) / CHECKS_PER_LEAF + 1);
}

static status put_entry(const struct tree *t, const struct leaf *leaf, slice row_key,
                        const float *point)
{
    struct placement p;

    TRY_RETURN(place(t, leaf, row_key, point, &p));
    TRY_RETURN(tree_set(t, p.keys[0], p.values[0]));
    return tree_set(t, p.keys[1], p.values[1]);
}

static status delete_entry(const struct tree *t, uint64_t leaf, slice row_key)
{
    struct arena *a = t->table->scratch;

    TRY_RETURN(tree_set(t, tree_key(t, a, KEY_LEAF, leaf, row_key), SLICE_EMPTY));
    return tree_set(t, tree_key(t, a, KEY_LOCATOR, 0, row_key), SLICE_EMPTY);
}

/* ---- writers ---- */

static struct tree tree_of_row(struct table *t, size_t index, slice row_key)
{
    return tree_make(t, index, row_region_label(t->layout, row_key), true, t->scratch);
}

static status remove_row(struct table *table, size_t index, slice row_key)
{
    struct tree t = tree_of_row(table, index, row_key);
    slice       locator;

    TRY_RETURN(tree_lock(&t, table->scratch, tree_key(&t, table->scratch, KEY_LOCATOR, 0, row_key),
                         LOCK_NO_KEY_UPDATE, LOCK_WAIT, &locator));
    uint64_t leaf = locator.size == ID_SIZE ? get_u64le(locator.data) : 0;

    if (leaf == 0)
        return STATUS_OK;
    TRY_RETURN(delete_entry(&t, leaf, row_key));
    return hint_one_in(&t, leaf, REMOVALS_PER_CHECK);
}

static status add_row(struct table *table, size_t index, slice row_key, const struct entry *e)
{
    struct tree  t = tree_of_row(table, index, row_key);
    const float *point = point_of_entry(&t, e, table->scratch);
    struct leaf  leaf;

    if (point == NULL)
        return STATUS_OK;
    TRY_RETURN(lock_nearest_leaf(&t, known_tree_of(&t, row_key), point, &leaf));
    return put_entry(&t, &leaf, row_key, point);
}

status vector_change(struct table *t, size_t index, const struct table_row *old,
                     const struct entry *before, const struct table_row *row,
                     const struct entry *after, bool is_building)
{
    const struct index_layout *ix = &t->layout->indexes[index];

    ASSERT(ix->space != NULL);
    if (old != NULL && (is_building || ix->may_be_stale || (before->exists && !before->has_null)))
        TRY_RETURN(remove_row(t, index, old->key));
    if (row == NULL)
        return STATUS_OK;
    if (is_building && (old == NULL || !slice_eq(old->key, row->key)))
        TRY_RETURN(remove_row(t, index, row->key)); /* of an earlier row with this key */
    return add_row(t, index, row->key, after);
}

status vector_entries_gather(struct table *table, size_t index, const struct table_row *row,
                             struct entry_batch *batch, size_t *size)
{
    struct tree      t = tree_of_row(table, index, row->key);
    struct entry     e;
    struct leaf      leaf;
    struct placement p;
    const float     *point;

    TRY_RETURN(entry_compute(table, index, row, &e));
    point = point_of_entry(&t, &e, table->scratch);
    if (point == NULL)
        return STATUS_OK;
    TRY_RETURN(find_root(&t, known_tree_of(&t, row->key)));
    TRY_RETURN(find_leaf(&t, table->scratch, point, &leaf));
    TRY_RETURN(place(&t, &leaf, row->key, point, &p));
    for (size_t i = 0; i < ARRAY_LEN(p.keys); i++)
        *size += entry_batch_add(batch, p.keys[i], p.values[i], false);
    return sql_maybe_yield(table->c);
}

/* ---- maintenance ---- */

bool move_is_late(const struct tree *t, struct move_terms terms)
{
    return terms.deadline_us != 0 && env_mono_us(t->table->c->env) > terms.deadline_us;
}

/* The locator is locked. */
static status move_entry(const struct tree *t, uint64_t from, slice row_key)
{
    struct arena *a = t->table->scratch;
    struct leaf   leaf;
    slice         code;
    float        *point;

    arena_reset(a);
    TRY_RETURN(tree_get(t, a, tree_key(t, a, KEY_LEAF, from, row_key), &code));
    if (code.size == 0)
        return STATUS_OK;
    TRY_RETURN(point_of_row(t, a, row_key, &point));
    if (point == NULL)
        return delete_entry(t, from, row_key);
    TRY_RETURN(find_leaf(t, a, point, &leaf));
    if (leaf.id == from)
        return STATUS_OK;
    TRY_RETURN(tree_set(t, tree_key(t, a, KEY_LEAF, from, row_key), SLICE_EMPTY));
    return put_entry(t, &leaf, row_key, point);
}

static status lock_locators(const struct tree *t, struct arena *a, const slice *row_keys,
                            size_t count, enum lock_wait wait, bool *is_skipped)
{
    struct txn              *txn = t->table->txn;
    struct txn_expected_lock how = {.strength = LOCK_UPDATE, .may_skip = wait == LOCK_SKIP};

    if (leaf_hints_have_bug(t->table->c->leaf_hints, VECTOR_BUG_NO_LOCATOR_LOCK))
        return STATUS_OK;
    if (table_is_remote(t->table)) {
        txn_expect_list(txn);
        for (size_t i = 0; i < count; i++)
            txn_expect_lock(txn, tree_key(t, a, KEY_LOCATOR, 0, row_keys[i]), &how);
    }
    for (size_t i = 0; i < count; i++)
        TRY_RETURN(
            txn_lock_mutex(txn, tree_key(t, a, KEY_LOCATOR, 0, row_keys[i]), wait, &is_skipped[i]));
    return STATUS_OK;
}

/* A batch takes all its locks in one round trip, and then reads all its rows in another. */
status move_entries(const struct tree *tree, uint64_t from, const slice *row_keys, size_t count,
                    struct move_terms *terms, size_t *done)
{
    SCOPED(arena) struct arena *a = arena_new(arena_heap(tree->table->arena), NULL);
    struct txn_scan_time        after_locks;
    struct tree                 t = *tree;
    bool                       *is_skipped = NULL;

    ASSERT(tree->is_current); /* the locks do not help a snapshot read */
    t.time = &after_locks;
    for (*done = 0; *done < count && (*done == 0 || !move_is_late(&t, *terms)); ++*done) {
        size_t at = *done % KNOB(VECTOR_PREFETCHED_ROWS);

        if (at == 0) {
            size_t batch = KNOB_CAP(count - *done, VECTOR_PREFETCHED_ROWS);

            arena_reset(a);
            is_skipped = ARENA_ARRAY(a, bool, batch);
            TRY_RETURN(lock_locators(&t, a, row_keys + *done, batch, terms->wait, is_skipped));
            after_locks = (struct txn_scan_time){0};
            expect_points(&t, a, row_keys + *done, batch, from);
        }
        if (!is_skipped[at])
            TRY_RETURN(move_entry(&t, from, row_keys[*done]));
        if (terms->deadline_us == 0 && terms->limit_us != 0)
            terms->deadline_us = env_deadline(t.table->c->env, terms->limit_us);
        TRY_RETURN(sql_maybe_yield(t.table->c));
    }
    return STATUS_OK;
}
