#include "sql/table/vector/maintenance.h"

#include "env/env.h"
#include "range/keys.h"
#include "sql/knobs.h"
#include "sql/table/vector/entries.h"
#include "sql/table/vector/nodes.h"
#include "sql/table/vector/training.h"

enum {
    NEIGHBOR_LEAVES = 24, /* whose entries may move to the successors of a leaf */
    SUCCESSORS_MAX = 64,  /* for which that is tried */
};

struct row_keys {
    slice *items;
    size_t count, capacity;
};

static void add_key(struct row_keys *l, struct arena *a, slice key)
{
    ARENA_GROW(a, l->items, l->count, l->capacity);
    l->items[l->count++] = arena_copy(a, key);
}

/* Count up to `count_max` entries from the row key `from` on, and add them to `keys` unless that is
 * NULL. */
static status list_entries(const struct tree *t, struct arena *a, uint64_t leaf, slice from,
                           uint64_t count_max, struct row_keys *keys, uint64_t *count)
{
    SCOPED(leaf_scan) struct leaf_scan scan = {0};
    slice                              key;
    const char                        *code;
    status                             st = STATUS_OK;

    TRY_RETURN(leaf_scan_open(t, a, leaf, from, NULL, &scan));
    for (*count = 0; *count < count_max && st_ok(st = leaf_scan_next(&scan, &key, &code));
         ++*count) {
        if (keys != NULL)
            add_key(keys, a, key);
        TRY_RETURN(sql_maybe_yield(t->table->c));
    }
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

/* ---- draining ---- */

struct step {
    struct tree      *tree;
    struct arena     *arena;
    struct move_terms terms;
    size_t            moves_left;
};

/* Delete a leaf, if no writer can add to it and it is empty. FIRST_LEAF keeps its record, because
 * it would be in use without one. */
static status delete_leaf(const struct step *s, uint64_t leaf, bool *is_deleted)
{
    slice    key = tree_key(s->tree, s->arena, KEY_LEAF, leaf, SLICE_EMPTY), value;
    uint64_t count;
    status   st = tree_lock(s->tree, s->arena, key, LOCK_UPDATE, s->terms.wait, &value);

    *is_deleted = false;
    if (!st_ok(st))
        return st == STATUS_NO_DATA ? STATUS_OK : st;
    TRY_RETURN(list_entries(s->tree, s->arena, leaf, SLICE_EMPTY, 1, NULL, &count));
    *is_deleted = count == 0;
    return *is_deleted && leaf != FIRST_LEAF ? tree_set(s->tree, key, SLICE_EMPTY) : STATUS_OK;
}

/* Continue one pass over each draining leaf. The position saves rescanning the tombstones. */
static status drain(struct step *s)
{
    struct tree_header *h = &s->tree->header;

    for (size_t i = h->draining_count; i-- > 0 && s->moves_left > 0;) {
        struct draining *d = &h->draining[i];
        struct row_keys  keys = {0};
        uint64_t         count;
        size_t           done;
        bool             is_deleted = false;

        TRY_RETURN(list_entries(s->tree, s->arena, d->leaf, d->position, s->moves_left + 1, &keys,
                                &count));
        TRY_RETURN(move_entries(s->tree, d->leaf, keys.items, MIN(keys.count, s->moves_left),
                                &s->terms, &done));
        ASSERT(done <= s->moves_left);
        ASSERT(done > 0 || keys.count == 0);
        d->position = done < keys.count ? keys.items[done] : SLICE_EMPTY;
        s->moves_left = move_is_late(s->tree, s->terms) ? 0 : s->moves_left - done;
        if (d->position.size == 0)
            TRY_RETURN(delete_leaf(s, d->leaf, &is_deleted));
        if (is_deleted)
            *d = h->draining[--h->draining_count];
    }
    return STATUS_OK;
}

/* ---- splits and merges ---- */

/* The entries of a leaf that seem nearer to one of the estimators' points than to its centroid. */
static status find_misplaced(const struct step *s, uint64_t id, struct estimator *to, size_t count,
                             struct row_keys *out)
{
    SCOPED(leaf_scan) struct leaf_scan scan = {0};
    struct leaf                        leaf;
    slice                              key;
    const char                        *code;

    TRY_RETURN(leaf_scan_open(s->tree, s->arena, id, SLICE_EMPTY, &leaf, &scan));
    for (size_t i = 0; i < count; i++)
        estimator_center(&to[i], leaf.centroid);
    for (size_t left = 4 * KNOB(VECTOR_LEAF_ENTRIES); left > 0; left--) {
        size_t i = 0;

        TRY_RETURN(leaf_scan_next(&scan, &key, &code));
        while (i < count && estimator_distance(&to[i], code) >= code_residual(code))
            i++;
        if (i < count)
            add_key(out, s->arena, key);
    }
    return STATUS_OK;
}

/* New centroids also attract entries of the leaves around the old one. */
static status reassign_neighbors(struct step *s, const struct leaf *old,
                                 const struct leaf *successors, size_t count)
{
    struct estimator *to = ARENA_ARRAY(s->arena, struct estimator, count);
    struct leaf_order order;

    for (size_t i = 0; i < count; i++)
        estimator_init(&to[i], s->arena, entry_format(s->tree), successors[i].centroid, false);
    TRY_RETURN(leaf_order_open(s->tree, s->arena, old->centroid, false, &order));
    for (size_t left = NEIGHBOR_LEAVES + count; left > 0 && !move_is_late(s->tree, s->terms);
         left--) {
        struct row_keys keys = {0};
        struct ranked   near;
        size_t          at = 0, done;
        status          st = leaf_order_next(&order, &near);

        if (!st_ok(st))
            return st == STATUS_NO_DATA ? STATUS_OK : st;
        while (at < count && successors[at].id != near.id)
            at++;
        st = at == count ? find_misplaced(s, near.id, to, count, &keys) : STATUS_OK;
        TRY_RETURN(st == STATUS_NO_DATA ? STATUS_OK : st);
        TRY_RETURN(move_entries(s->tree, near.id, keys.items, keys.count, &s->terms, &done));
    }
    return STATUS_OK;
}

enum need { NEEDS_NOTHING, NEEDS_SPLIT, NEEDS_MERGE };

static status examine(const struct step *s, uint64_t id, struct leaf *leaf, enum need *out)
{
    const struct tree_header *h = &s->tree->header;
    uint64_t                  count;
    status                    st = leaf_read(s->tree, s->arena, id, leaf);

    *out = NEEDS_NOTHING;
    if (!st_ok(st) || leaf->is_draining || (id == FIRST_LEAF) != (h->root == 0))
        return st == STATUS_NO_DATA ? STATUS_OK : st;
    TRY_RETURN(
        list_entries(s->tree, s->arena, id, SLICE_EMPTY, leaf_entries_max(leaf) + 1, NULL, &count));
    if (count > leaf_entries_max(leaf))
        *out = NEEDS_SPLIT;
    /* While a leaf drains, its successors are not full yet. */
    else if (count < leaf_entries_min() && h->leaf_count > 1 && h->draining_count == 0)
        *out = NEEDS_MERGE;
    return STATUS_OK;
}

static status maintain(struct step *s, uint64_t id, enum hint_outcome *out)
{
    const struct tree_header *h = &s->tree->header;
    struct leaf               leaf, *successors = NULL;
    size_t                    count = 0;
    enum need                 need;
    status                    st;

    TRY_RETURN(header_read(s->tree, s->arena));
    TRY_RETURN(examine(s, id, &leaf, &need));
    *out = need != NEEDS_NOTHING || (leaf.is_draining && h->draining_count > 0) ? HINT_LATER
                                                                                : HINT_DONE;
    if (*out == HINT_DONE)
        return STATUS_OK;
    st = header_lock(s->tree, s->arena, LOCK_SKIP);
    if (!st_ok(st))
        return st == STATUS_NO_DATA ? STATUS_OK : st;
    TRY_RETURN(examine(s, id, &leaf, &need));
    if (need != NEEDS_NOTHING && !KNOB_REACHED(h->draining_count, VECTOR_DRAINING_MAX)) {
        TRY_RETURN(retire_leaf(s->tree, s->arena, &leaf, need == NEEDS_SPLIT, &successors, &count));
        need = NEEDS_NOTHING;
    }
    s->terms.limit_us = KNOB(VECTOR_MOVING_US);
    TRY_RETURN(drain(s));
    if (count > 0 && count <= SUCCESSORS_MAX)
        TRY_RETURN(reassign_neighbors(s, &leaf, successors, count));
    *out = need == NEEDS_NOTHING ? HINT_DONE : HINT_LATER;
    for (const struct draining *d = h->draining; d < h->draining + h->draining_count; d++)
        if (d->leaf == id)
            *out = d->position.size > 0 ? HINT_AGAIN : HINT_LATER;
    return h->root != 0 ? header_write(s->tree, s->arena) : STATUS_OK;
}

status vector_maintain(struct table *t, slice leaf_key, enum hint_outcome *out)
{
    SCOPED(arena) struct arena *a = arena_new(arena_heap(t->arena), t->c->account);
    const struct table_layout  *l = t->layout;
    struct vector_key           key;

    for (size_t i = 1; i < l->index_count; i++) {
        const struct index_layout *ix = &l->indexes[i];

        if (ix->space == NULL || ix->desc->state != INDEX_PUBLIC ||
            !vector_key_parse(l, ix, leaf_key, &key))
            continue;
        struct tree tree = tree_make(t, i, key.label, true, a);

        return maintain(&(struct step){&tree, a, {.wait = LOCK_SKIP}, KNOB(VECTOR_STEP_MOVES)},
                        key.id, out);
    }
    *out = l->desc->job != 0 ? HINT_LATER : HINT_DONE; /* a job may be building the index */
    return STATUS_OK;
}

/* ---- PURGE ---- */

struct unwitnessed {
    const struct tree *tree;
    struct arena      *arena;
    uint64_t          *leaves;
    size_t             count, capacity;
};

static status check_witness(void *arg, enum vector_key_kind kind, uint64_t id, bool is_sound)
{
    struct unwitnessed         *w = arg;
    SCOPED(arena) struct arena *a = arena_new(arena_heap(w->arena), NULL);
    struct leaf                 leaf = {0};
    float                      *point;
    status                      st = !is_sound          ? STATUS_NO_DATA
                                     : kind == KEY_LEAF ? leaf_read(w->tree, a, id, &leaf)
                                                        : STATUS_OK;

    if (!st_ok(st) || leaf.witness.size == 0)
        return st == STATUS_NO_DATA ? tree_damaged(w->tree, "a missing node or leaf") : st;
    TRY_RETURN(point_of_row(w->tree, a, leaf.witness, &point));
    if (point != NULL && point_hash(w->tree->space, point) == leaf.witness_hash)
        return STATUS_OK;
    ARENA_GROW(w->arena, w->leaves, w->count, w->capacity);
    w->leaves[w->count++] = id;
    return STATUS_OK;
}

/* NO_DATA: writers keep some entries or leaves locked. After a pass that waits for all locks, only
 * entries that were committed meanwhile are left. */
static status drain_all(struct tree *t, struct arena *a, enum lock_wait wait)
{
    enum { PASSES = 10, PAUSE_US = 10000 };

    for (int pass = 0; pass < PASSES && t->header.draining_count > 0; pass++) {
        if (pass > 0)
            TRY_RETURN(env_sleep_us(t->table->c->env, PAUSE_US));
        TRY_RETURN(drain(&(struct step){t, a, {.wait = wait}, SIZE_MAX - 1}));
    }
    if (t->header.draining_count == 0)
        return STATUS_OK;
    return wait == LOCK_SKIP ? STATUS_NO_DATA : tree_damaged(t, "a leaf that cannot be emptied");
}

static status forget_in_tree(struct tree *t, struct arena *a, enum lock_wait wait)
{
    struct unwitnessed w = {.tree = t, .arena = a};

    TRY_RETURN(header_lock(t, a, LOCK_WAIT));
    if (t->header.root == 0)
        return STATUS_OK;
    TRY_RETURN(drain_all(t, a, wait));
    TRY_RETURN(tree_walk(t, check_witness, &w));
    for (size_t i = 0; i < w.count; i++) {
        SCOPED(arena) struct arena *own = arena_new(arena_heap(a), arena_account(a));
        struct leaf                 leaf, *successors;
        size_t                      count;

        TRY_RETURN(leaf_read(t, own, w.leaves[i], &leaf));
        ASSERT(t->header.draining_count == 0);
        t->header.draining = NULL; /* the list is empty, and will be in `own` */
        t->header.draining_capacity = 0;
        TRY_RETURN(retire_leaf(t, own, &leaf, true, &successors, &count));
        TRY_RETURN(drain_all(t, own, wait));
    }
    TRY_RETURN(tree_recompute(t, a));
    return header_write(t, a);
}

static status forget_in_table(struct table *t, enum lock_wait wait)
{
    const struct table_layout *l = t->layout;

    for (size_t i = 1; i < l->index_count; i++) {
        for (size_t k = 0; l->indexes[i].space != NULL && k < l->region_partitions.count; k++) {
            SCOPED(arena) struct arena *a = arena_new(arena_heap(t->arena), t->c->account);
            struct tree tree = tree_make(t, i, l->region_partitions.labels[k], true, a);

            TRY_RETURN(forget_in_tree(&tree, a, wait));
        }
    }
    return STATUS_OK;
}

/* Waiting for one entry while holding others would deadlock with writers of unrelated rows. So an
 * attempt that meets a lock releases its own, and starts over. Only in the end it waits, because
 * the lock's holder may itself be waiting for this transaction. */
status vector_forget_deleted(struct table *t)
{
    enum { ATTEMPTS = 20, PAUSE_US = 200000 };
    txn_savepoint_id start;
    status           st = STATUS_NO_DATA;

    TRY_RETURN(txn_unseen_savepoint(t->txn, &start));
    for (int attempt = 1; st == STATUS_NO_DATA; attempt++) {
        if (attempt > 1) {
            TRY_RETURN(txn_rollback_to(t->txn, start));
            TRY_RETURN(env_sleep_us(t->c->env, PAUSE_US));
            TRY_RETURN(sql_check_interrupts(t->c));
        }
        st = forget_in_table(t, attempt < ATTEMPTS ? LOCK_SKIP : LOCK_WAIT);
    }
    return st_ok(st) ? txn_release(t->txn, start) : st;
}

/* ---- DROP REGION ---- */

/* NO_DATA: there is no key from *from on. Otherwise *from is the key that was deleted. */
static status delete_next_key(struct table *t, struct arena *a, slice *from, slice end)
{
    struct txn_cursor *cursor;
    slice              key, value;
    status             st;

    TRY_RETURN(txn_scan_open(
        t->txn, &(struct txn_scan){*from, end, .limit_hint = 1, .is_current = true}, &cursor));
    st = txn_cursor_next(cursor, &key, &value);
    if (st_ok(st))
        *from = arena_copy(a, key);
    txn_cursor_close(cursor);
    return st_ok(st) ? txn_write_covered(t->txn, *from, SLICE_EMPTY) : st;
}

status vector_drop_region(struct table *t, slice label)
{
    SCOPED(arena) struct arena *a = arena_new(arena_heap(t->arena), t->c->account);

    for (size_t i = 1; i < t->layout->index_count; i++) {
        slice  from = tree_make(t, i, label, true, a).prefix, end = key_prefix_end(a, from);
        status st = t->layout->indexes[i].space != NULL ? STATUS_OK : STATUS_NO_DATA;

        while (st_ok(st) && st_ok(st = delete_next_key(t, a, &from, end)))
            st = sql_maybe_yield(t->c);
        TRY_RETURN(st == STATUS_NO_DATA ? STATUS_OK : st);
    }
    return STATUS_OK;
}
