#include "sql/table/vector/entries.h"

#include "env/env.h"
#include "sql/table/vector/cache.h"
#include "sql/table/vector/nodes.h"

enum {
    ROOT_USES = 256,      /* rows of one statement after which the header is read again */
    ATTEMPTS_MAX = 100,   /* to find a leaf while the tree changes */
    CHECKS_PER_LEAF = 12, /* how often a leaf is hinted while it fills, on average */
    REMOVALS_PER_CHECK = 8,
};

/* The root that a statement last read. A hint: the lock on the leaf validates it. */
struct known_root {
    slice    label;
    uint64_t root;
    unsigned uses_left;
};

static status find_root(struct tree *t, slice label, bool is_stale)
{
    struct table      *table = t->table;
    struct known_root *known;

    if (table->known_roots == NULL)
        table->known_roots =
            ARENA_ARRAY(table->arena, struct known_root, table->layout->index_count);
    known = &table->known_roots[t->position];
    if (!is_stale && known->uses_left > 0 && slice_eq(known->label, label)) {
        known->uses_left--;
        t->header.root = known->root;
        return STATUS_OK;
    }
    TRY_RETURN(header_read(t, table->scratch));
    *known = (struct known_root){SLICE_EMPTY, t->header.root, ROOT_USES};
    for (size_t i = 0; i < table->layout->region_partitions.count; i++)
        if (slice_eq(table->layout->region_partitions.labels[i], label))
            known->label = table->layout->region_partitions.labels[i]; /* outlives the row */
    return STATUS_OK;
}

status nearest_leaf(const struct tree *t, struct arena *a, const float *point, uint64_t *out)
{
    status st = leaf_order_first(t, a, point, out);

    return st == STATUS_NO_DATA ? tree_damaged(t, "a missing node") : st;
}

/* For a tree that no other transaction can change. Only the leaf's centroid is certain. */
static status find_leaf(const struct tree *t, struct arena *a, const float *point, struct leaf *out)
{
    struct centroid_cache *cache = t->table->c->centroids;
    uint64_t               id;
    slice                  key, value;
    status                 st;

    TRY_RETURN(nearest_leaf(t, a, point, &id));
    key = tree_key(t, a, KEY_LEAF, id, SLICE_EMPTY);
    value = centroid_cache_get(cache, key);
    if (value.size == 0 && id != FIRST_LEAF) {
        TRY_RETURN(tree_get(t, a, key, &value));
        centroid_cache_put(cache, key, value);
    }
    st = leaf_decode(t, a, id, value, out);
    return st == STATUS_NO_DATA ? tree_damaged(t, "a missing leaf") : st;
}

static status lock_leaf(struct tree *t, slice label, const float *point, struct leaf *out)
{
    struct arena *a = t->table->scratch;

    for (unsigned attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
        uint64_t id = 0;
        slice    value = SLICE_EMPTY;
        status   st;

        TRY_RETURN(find_root(t, label, attempt > 0));
        st = leaf_order_first(t, a, point, &id);
        if (st_ok(st))
            st = tree_lock(t, a, tree_key(t, a, KEY_LEAF, id, SLICE_EMPTY), LOCK_KEY_SHARE,
                           LOCK_WAIT, &value);
        if (st_ok(st))
            st = leaf_decode(t, a, id, value, out);
        if (st_ok(st) ? !out->is_draining : st != STATUS_NO_DATA)
            return st;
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

/* *leaf is 0 if the row has no entry. */
static status lock_locator(const struct tree *t, slice row_key, enum lock_wait wait, uint64_t *leaf)
{
    struct arena *a = t->table->scratch;
    slice         value;

    TRY_RETURN(
        tree_lock(t, a, tree_key(t, a, KEY_LOCATOR, 0, row_key), LOCK_NO_KEY_UPDATE, wait, &value));
    *leaf = value.size == ID_SIZE ? get_u64le(value.data) : 0;
    return STATUS_OK;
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
    uint64_t    leaf;

    TRY_RETURN(lock_locator(&t, row_key, LOCK_WAIT, &leaf));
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
    TRY_RETURN(lock_leaf(&t, row_region_label(table->layout, row_key), point, &leaf));
    return put_entry(&t, &leaf, row_key, point);
}

status vector_change(struct table *t, size_t index, const struct table_row *old,
                     const struct entry *before, const struct table_row *row,
                     const struct entry *after, bool is_building)
{
    const struct index_layout *ix = &t->layout->indexes[index];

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
    TRY_RETURN(find_root(&t, row_region_label(table->layout, row->key), false));
    TRY_RETURN(find_leaf(&t, table->scratch, point, &leaf));
    TRY_RETURN(place(&t, &leaf, row->key, point, &p));
    for (size_t i = 0; i < ARRAY_LEN(p.keys); i++)
        *size += entry_batch_add(batch, p.keys[i], p.values[i], false);
    return sql_maybe_yield(table->c);
}

/* ---- maintenance ---- */

status move_entry(const struct tree *t, uint64_t from, slice row_key, enum lock_wait wait)
{
    struct arena *a = t->table->scratch;
    struct leaf   leaf;
    uint64_t      located;
    float        *point;

    arena_reset(a);
    TRY_RETURN(lock_locator(t, row_key, wait, &located));
    if (located != from)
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
