#include "sql/table/vector/search.h"

#include <stdlib.h>

#include "base/hmap.h"
#include "range/keys.h"
#include "sql/catalog/builtin/index_class.h"
#include "sql/knobs.h"
#include "sql/table/table_prefetch.h"
#include "sql/table/vector/nodes.h"
#include "txn/exempt.h"

enum {
    EF_DEFAULT = 40,
    LISTS_DEFAULT = 100,
    RANKED_MIN = 10, /* fewer rows are too few to tell when a ranking has settled */
    CANDIDATES_PER_ROW = 12,
    DECIDING_ENTRIES = 70, /* beyond the wanted rows, at the default effort */
    PROBES_MIN = 3,
    PROBES_MIN_DEFAULT = 8,
    PROBES_LIMIT_MIN = 32,
    BATCH_LEAVES_MAX = 64,
    ATTEMPTS_MAX = 100,
};

/* The limit on scanned leaves for 10 rows and the default effort, per square root of all leaves. */
#define PROBES_PER_ROOT 3.3
/* Rounding the query can raise the estimate for an equal point to this share of the centroid's
 * distance. */
#define UNRESOLVED_SHARE 0.05F

struct search {
    struct vector_search *request;
    struct table         *table;
    struct arena         *arena, *leaf_arena;
    const float          *point;
    size_t                ranked;    /* rows */
    double                effort;    /* 1: the default */
    double                share_min; /* of the leaves that must be scanned */
    bool                  is_remote;
    /* One attempt. */
    struct estimator      estimator;
    struct shortlist      candidates; /* ids are positions in `keys` */
    struct shortlist      nearest;    /* of these, the ones that decide when to stop */
    slice                *keys;
    size_t                key_count, key_capacity;
    uint64_t              entries;
    double                lead_max; /* by how much an entry was nearer than its leaf's centroid */
    double                centroid_min; /* the distance of the nearest centroid of a scanned leaf */
    bool                  has_stopped_early;
    bool                  has_tree_changed; /* during the scan, which must be repeated */
    bool                  needs_more_candidates;
};

/* ---- settings ---- */

static status read_setting(const struct search *s, const char *name, double *value)
{
    struct sql_context *c = s->table->c;
    const char         *text = NULL;

    if (c->setting_get != NULL)
        TRY_RETURN(c->setting_get(c, slice_cstr(name), s->arena, &text));
    *value = text != NULL ? strtod(text, NULL) : *value;
    return STATUS_OK;
}

static status choose_effort(struct search *s)
{
    const struct index_desc *x = s->request->index->desc;
    double                   ef = EF_DEFAULT, probes = 1;

    if (x->method == METHOD_HNSW) {
        TRY_RETURN(read_setting(s, "hnsw.ef_search", &ef));
    } else {
        TRY_RETURN(read_setting(s, "ivfflat.probes", &probes));
        s->share_min = probes / index_option_number(x, "lists", LISTS_DEFAULT);
    }
    s->effort = ef / EF_DEFAULT;
    return STATUS_OK;
}

/* ---- scanning leaves ---- */

/* `rank` is the distance, or -INFINITY if that is *unresolved*: the code cannot tell it from zero. */
static void add_candidate(struct search *s, slice row_key, float distance, float rank)
{
    ARENA_GROW(s->arena, s->keys, s->key_count, s->key_capacity);
    s->keys[s->key_count] = arena_copy(s->arena, row_key);
    (void)shortlist_offer(&s->candidates, rank, s->key_count++);
    (void)shortlist_offer(&s->nearest, distance, 0);
}

/* `record` is NULL if the scan reads it. NO_DATA: the leaf does not exist. */
static status scan_leaf(struct search *s, const struct tree *t, uint64_t id,
                        const struct leaf *record)
{
    SCOPED(leaf_scan) struct leaf_scan scan = {0};
    struct leaf                        leaf = record != NULL ? *record : (struct leaf){0};
    uint64_t                           count = 0;
    float                              least = INFINITY, resolution;
    slice                              row_key;
    const char                        *code;
    status                             st;

    TRY_RETURN(
        leaf_scan_open(t, s->leaf_arena, id, SLICE_EMPTY, record == NULL ? &leaf : NULL, &scan));
    estimator_center(&s->estimator, leaf.centroid);
    resolution = t->space->is_product ? -INFINITY : UNRESOLVED_SHARE * s->estimator.offset;
    while (st_ok(st = leaf_scan_next(&scan, &row_key, &code))) {
        float distance = estimator_distance(&s->estimator, code);
        float rank = distance < resolution ? -INFINITY : distance;

        least = MIN(least, distance);
        if (shortlist_admits(&s->candidates, rank))
            add_candidate(s, row_key, distance, rank);
        if (++count % 256 == 0)
            TRY_RETURN(sql_maybe_yield(s->table->c));
    }
    TRY_RETURN(st == STATUS_NO_DATA ? sql_maybe_yield(s->table->c) : st);
    s->entries += count;
    s->request->entries_read += count;
    s->lead_max = MAX(s->lead_max, (double)s->estimator.offset - least);
    if (leaf.is_draining || (id == FIRST_LEAF && t->header.root != 0) ||
        count > leaf_entries_max(&leaf) || (count < leaf_entries_min() && t->header.leaf_count > 1))
        TRY_RETURN(leaf_hint(t, s->leaf_arena, id, false));
    arena_reset(s->leaf_arena);
    return STATUS_OK;
}

/* Whether the next leaf is not worth scanning. No entry so far was near enough to its query,
 * relative to its centroid, to count if it were in that leaf. Data of a high intrinsic dimension
 * hardly ever gets there, so there is a limit too. It does not apply while the next centroid may
 * be the nearest of all, as in a tight cluster, whose centroids have the same code. */
static bool should_stop(const struct search *s, const struct tree *t, size_t probes,
                        struct ranked next)
{
    double leaves = (double)t->header.leaf_count;
    double limit = MAX(PROBES_PER_ROOT * sqrt(leaves), PROBES_LIMIT_MIN) * s->effort *
                   pow((double)s->ranked / RANKED_MIN, 0.3);

    if ((double)probes <
            MAX(MAX(PROBES_MIN, PROBES_MIN_DEFAULT * s->effort), s->share_min * leaves) ||
        s->entries < 2 * (uint64_t)s->nearest.limit || next.distance < s->centroid_min)
        return false;
    return (double)probes >= limit ||
           next.distance - s->lead_max >= -s->nearest.negated.items[0].distance;
}

static void expect_leaves(const struct search *s, const struct tree *t, const struct ranked *leaves,
                          size_t count)
{
    txn_expect_list(s->table->txn);
    for (size_t i = 0; i < count; i++) {
        slice head = tree_key(t, s->leaf_arena, KEY_LEAF, leaves[i].id, SLICE_EMPTY);

        txn_expect_long_scan(s->table->txn, head, key_prefix_end(s->leaf_arena, head));
    }
}

/* Leaves of other nodes are fetched in growing batches. NO_DATA: a node or leaf is missing. */
static status scan_nearest_leaves(struct search *s, const struct tree *t)
{
    struct leaf_order order;
    struct ranked     batch[BATCH_LEAVES_MAX];
    size_t            probes = 0, count;
    status            st = STATUS_OK;

    TRY_RETURN(leaf_order_open(t, s->arena, s->point, t->space->is_product, &order));
    do {
        size_t wanted = s->is_remote ? MIN(probes + 8, (size_t)BATCH_LEAVES_MAX) : 1;

        for (count = 0; count < wanted && st_ok(st = leaf_order_next(&order, &batch[count]));)
            count++;
        TRY_RETURN(st == STATUS_NO_DATA ? STATUS_OK : st);
        if (order.is_stale)
            return STATUS_NO_DATA;
        for (size_t i = 0; i < count; i++, probes++) {
            if (should_stop(s, t, probes, batch[i])) {
                s->has_stopped_early = true;
                return STATUS_OK;
            }
            if (i == 0 && count > 1)
                expect_leaves(s, t, batch, count);
            TRY_RETURN(scan_leaf(s, t, batch[i].id, NULL));
            s->centroid_min = MIN(s->centroid_min, (double)s->estimator.offset);
        }
    } while (st_ok(st));
    return STATUS_OK;
}

/* The first leaf from `from` on in which the transaction has an entry. NO_DATA: there is none. */
static status next_written_leaf(const struct search *s, const struct tree *t, uint64_t from,
                                uint64_t *out)
{
    struct txn_scan    scan = {.start = tree_key(t, s->leaf_arena, KEY_LEAF, from, SLICE_EMPTY),
                               .end = tree_key(t, s->leaf_arena, KEY_LOCATOR, 0, SLICE_EMPTY),
                               .only_own = true};
    struct txn_cursor *cursor;
    slice              key, value;
    status             st;

    TRY_RETURN(txn_scan_open(s->table->txn, &scan, &cursor));
    do
        st = txn_cursor_next(cursor, &key, &value);
    while (st_ok(st) && key.size <= scan.start.size);
    if (st_ok(st))
        *out = get_u64be(key.data + scan.start.size - ID_SIZE);
    txn_cursor_close(cursor);
    return st;
}

/* The transaction may have inserted into leaves that are newer than its snapshot. */
static status scan_newer_leaves(struct search *s, const struct tree *t)
{
    struct tree now = *t;
    struct leaf leaf;
    uint64_t    id;
    status      st = next_written_leaf(s, t, 0, &id);

    now.is_current = true;
    if (st_ok(st))
        TRY_RETURN(header_read(&now, s->arena));
    while (st_ok(st) && now.header.root != t->header.root) {
        st = leaf_read(t, s->leaf_arena, id, &leaf);
        if (st == STATUS_NO_DATA && st_ok(st = leaf_read(&now, s->leaf_arena, id, &leaf)))
            st = scan_leaf(s, t, id, &leaf);
        TRY_RETURN(st == STATUS_NO_DATA ? sql_maybe_yield(s->table->c) : st);
        arena_reset(s->leaf_arena);
        st = id < UINT64_MAX ? next_written_leaf(s, t, id + 1, &id) : STATUS_NO_DATA;
    }
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

/* The snapshot may advance past a change of the tree, because of clock uncertainty. */
static status scan_tree(struct search *s, struct tree *t)
{
    struct txn *txn = s->table->txn;
    status      st = STATUS_OK;

    TRY_RETURN(header_read(t, s->arena));
    hlc_ts   ts = txn_read_ts(txn);
    uint64_t changes = t->header.changes;

    estimator_init(&s->estimator, s->arena, entry_format(t), s->point, t->space->is_product);
    for (size_t i = 0; st_ok(st) && i < t->header.draining_count; i++)
        st = scan_leaf(s, t, t->header.draining[i].leaf, NULL);
    s->lead_max = -INFINITY;
    s->centroid_min = INFINITY;
    if (st_ok(st))
        st = scan_nearest_leaves(s, t);
    if (st_ok(st) && txn_has_writes(txn))
        st = scan_newer_leaves(s, t);
    if (st != STATUS_NO_DATA)
        TRY_RETURN(st);
    if (txn_read_ts(txn) != ts)
        TRY_RETURN(header_read(t, s->arena));
    s->has_tree_changed = t->header.changes != changes;
    return st_ok(st) || s->has_tree_changed ? STATUS_OK : tree_damaged(t, "a missing node or leaf");
}

static status find_candidates(struct search *s, size_t nearest, size_t candidates)
{
    const struct vector_search *r = s->request;
    size_t                      position = (size_t)(r->index - s->table->layout->indexes);

    for (int attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
        s->candidates = shortlist_make(s->arena, candidates);
        s->nearest = shortlist_make(s->arena, nearest);
        s->key_count = s->entries = 0;
        s->has_stopped_early = s->has_tree_changed = false;
        for (size_t i = 0; !s->has_tree_changed && i < r->region_partitions.count; i++) {
            struct tree t =
                tree_make(s->table, position, r->region_partitions.labels[i], false, s->arena);

            TRY_RETURN(scan_tree(s, &t));
        }
        if (!s->has_tree_changed)
            return STATUS_OK;
    }
    return txn_concurrent_update(false);
}

/* ---- ranking rows ---- */

/* A row may no longer be in the index. The transaction may have changed a row whose entry has moved
 * since the snapshot, and then still sees that entry at its old place. */
static status true_distance(struct search *s, slice row_key, bool *is_indexed, double *out)
{
    struct table    *t = s->table;
    struct table_row row;
    struct entry     e;
    datum            distance;
    bool             found, is_null;

    arena_reset(t->scratch);
    table_row_init(t->layout, t->scratch, &row);
    TRY_RETURN(table_get(t, row_key, t->scratch, NULL, &row, &found));
    TRY_RETURN(entry_compute(t, (size_t)(s->request->index - t->layout->indexes),
                             found ? &row : NULL, &e));
    *is_indexed = e.exists && !e.has_null;
    if (!*is_indexed)
        return STATUS_OK;
    TRY_RETURN(eval_one(s->request->distance,
                        &(struct eval_row){.values = (datum[]){e.values[0], s->request->value},
                                           .nulls = (bool[]){false, false}},
                        t->scratch, &distance, &is_null));
    *out = isnan(distance.f) ? INFINITY : distance.f;
    return STATUS_OK;
}

static void expect_rows(const struct search *s, const struct ranked *candidates, size_t count)
{
    txn_expect_list(s->table->txn);
    for (size_t i = 0; i < count; i++)
        table_expect_get(s->table, s->table->layout->indexes, s->keys[candidates[i].id]);
}

/* Rows are read in the order of their estimates, until the last half has not changed the result.
 * That adapts to the precision of the codes, and needs no error bound for each metric. Unresolved
 * candidates have no order, so all are read, unless the result is all at the distance zero. */
static status rank_rows(struct search *s, struct hmap *read, struct shortlist *best)
{
    size_t               count, at = 0, expected = 0;
    size_t               patience = s->request->index->space->is_loose ? 4 : 2;
    const struct ranked *candidates = shortlist_finish(&s->candidates, &count);
    size_t               end = patience * s->ranked;

    ASSERT(count <= s->entries);
    for (; at < MIN(end, count); at++) {
        slice  key = s->keys[candidates[at].id];
        double distance = 0;
        bool   is_new = false;

        if (s->is_remote && at == expected) {
            expected = MIN(MIN(end + s->ranked, count), at + EXPECTED_ROWS_MAX);
            expect_rows(s, candidates + at, expected - at);
        }
        if (hmap_put(read, key, s) == NULL)
            TRY_RETURN(true_distance(s, key, &is_new, &distance));
        if (!is_new || shortlist_offer(best, distance, candidates[at].id))
            end = MAX(end, patience * (at + 1));
        if (candidates[at].distance == -INFINITY && shortlist_admits(best, 0))
            end = MAX(end, at + 1 + patience * s->ranked);
        TRY_RETURN(sql_maybe_yield(s->table->c));
    }
    s->request->is_complete = !s->has_stopped_early && at == s->entries && !shortlist_is_full(best);
    s->needs_more_candidates = end > count && count < s->entries;
    return STATUS_OK;
}

/* The result is in `a`. There is none with s->needs_more_candidates. */
static status search_with(struct search *s, size_t nearest, size_t candidates, struct arena *a)
{
    struct vector_search  *r = s->request;
    struct shortlist       best = shortlist_make(s->arena, s->ranked);
    struct txn_unvalidated reads;
    struct hmap            read;
    const struct ranked   *rows;
    status                 st;

    ASSERT(nearest <= candidates);
    s->is_remote = table_reads_are_remote(s->table, r->index);
    txn_begin_unvalidated(s->table->txn, &reads);
    st = find_candidates(s, nearest, candidates);
    txn_end_unvalidated(s->table->txn, &reads);
    TRY_RETURN(st);
    s->is_remote = table_reads_are_remote(s->table, r->index);
    hmap_init(&read, arena_heap(a));
    st = rank_rows(s, &read, &best);
    hmap_deinit(&read);
    if (!st_ok(st) || s->needs_more_candidates)
        return st;
    rows = shortlist_finish(&best, &r->count);
    r->row_keys = ARENA_ARRAY(a, slice, r->count);
    for (size_t i = 0; i < r->count; i++) {
        ASSERT(i == 0 || rows[i - 1].distance <= rows[i].distance);
        r->row_keys[i] = arena_copy(a, s->keys[rows[i].id]);
        r->farthest = rows[i].distance;
    }
    return arena_check(a);
}

status vector_search_run(struct table *t, struct vector_search *r, struct arena *a)
{
    SCOPED(arena) struct arena *own = arena_new(arena_heap(a), arena_account(a));
    SCOPED(arena) struct arena *leaf_arena = arena_new(arena_heap(a), NULL);
    float                      *point = ARENA_ARRAY(own, float, r->index->space->size);
    struct search               s = {.request = r,
                                     .table = t,
                                     .arena = own,
                                     .leaf_arena = leaf_arena,
                                     .point = point,
                                     .ranked = MAX(r->wanted, (size_t)RANKED_MIN)};

    ASSERT(r->wanted > 0);
    r->count = r->entries_read = 0;
    r->needs_table_scan = false;
    r->is_complete = !vector_to_point(r->index->space, r->value, point);
    if (r->is_complete)
        return STATUS_OK;
    TRY_RETURN(choose_effort(&s));
    r->needs_table_scan = s.share_min >= 1; /* that is faster than scanning all leaves */
    if (r->needs_table_scan)
        return STATUS_OK;
    size_t nearest = s.ranked + (size_t)(s.effort * DECIDING_ENTRIES);
    size_t candidates =
        MAX(s.ranked * CANDIDATES_PER_ROW, 3 * nearest) * (r->index->space->is_loose ? 4 : 1);

    /* Codes are imprecise in a leaf whose centroid is far from its rows, as after a bulk load. */
    do {
        TRY_RETURN(search_with(&s, nearest, candidates, a));
        candidates *= 8;
    } while (s.needs_more_candidates && !KNOB_EXCEEDED(candidates, VECTOR_CANDIDATES_MAX));
    r->needs_table_scan = s.needs_more_candidates;
    r->is_complete &= !r->needs_table_scan;
    return STATUS_OK;
}
