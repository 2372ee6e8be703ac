#include "sql/table/vector/training.h"

#include "env/env.h"
#include "sql/knobs.h"
#include "sql/table/vector/entries.h"
#include "sql/table/vector/kmeans.h"
#include "sql/table/vector/nodes.h"
#include "txn/exempt.h"

enum {
    SAMPLE_PER_LEAF = 6, /* at least; a smaller sample gives larger leaves, which are split later */
    NEW_LEAVES_MAX = 8192,
    TRIAL_POINTS = 32,
};

/* A reservoir sample of rows. */
struct sample {
    struct tree  *tree;
    struct arena *arena;
    uint64_t      seen;
    size_t        count, count_max, key_capacity, point_capacity;
    slice        *keys;
    float       **points;
};

static struct sample sample_make(struct tree *t, struct arena *a)
{
    size_t row_size = t->space->size * sizeof(float) + 64;

    return (struct sample){.tree = t,
                           .arena = a,
                           .count_max = MAX(table_chunk_size(t->table->c) / row_size, (size_t)64)};
}

/* The position for the next row's point; SIZE_MAX: the row is not sampled. */
static size_t sample_row(struct sample *s, slice row_key)
{
    size_t at =
        ++s->seen <= s->count_max ? s->count : env_rand_below(s->tree->table->c->env, s->seen);

    if (at >= s->count_max)
        return SIZE_MAX;
    if (at == s->count) {
        ARENA_GROW(s->arena, s->keys, s->count, s->key_capacity);
        ARENA_GROW(s->arena, s->points, s->count, s->point_capacity);
        s->points[s->count++] = NULL;
    }
    ASSERT(at < s->count);
    s->keys[at] = arena_copy(s->arena, row_key);
    return at;
}

/* ---- from a sample to leaves ---- */

/* Clusters that would soon be merged get no leaf. */
static status compute_leaves(const struct sample *s, struct arena *a, struct leaf **out,
                             size_t *count)
{
    const struct tree *t = s->tree;
    size_t             entries = KNOB(VECTOR_LEAF_ENTRIES), cluster_count, largest = 0;
    size_t             wanted = MIN((s->seen + entries / 2) / entries, (uint64_t)NEW_LEAVES_MAX);
    struct cluster    *clusters;

    ASSERT(s->count > 0);
    ASSERT(s->count <= s->seen);
    if (s->count < s->seen)
        wanted = MIN(wanted, s->count / SAMPLE_PER_LEAF);
    TRY_RETURN(kmeans(t->table->c, s->arena, t->space, (const float *const *)s->points, s->count,
                      MAX(wanted, (size_t)1), &clusters, &cluster_count));
    for (size_t i = 0; i < cluster_count; i++)
        largest = clusters[i].member_count > clusters[largest].member_count ? i : largest;
    *out = ARENA_ARRAY(a, struct leaf, cluster_count);
    for (const struct cluster *k = clusters; k < clusters + cluster_count; k++) {
        size_t size = t->space->size * sizeof(float), witness = k->members[0];

        if (k != &clusters[largest] && k->member_count * s->seen / s->count < leaf_entries_min())
            continue;
        (*out)[(*count)++] =
            (struct leaf){.id = tree_new_id(t),
                          .witness = arena_copy(a, s->keys[witness]),
                          .witness_hash = point_hash(t->space, s->points[witness]),
                          .centroid = memcpy(arena_alloc(a, size), k->centroid, size)};
    }
    return STATUS_OK;
}

/* The tree cannot separate identical or nearly identical points. If one leaf receives most of the
 * sample, another split would achieve nothing, so that leaf may first grow to twice the size. */
static status allow_growth(const struct sample *s)
{
    size_t        count = MIN(s->count, (size_t)TRIAL_POINTS), most = 0;
    uint64_t      ids[TRIAL_POINTS], favorite = 0;
    struct leaf   leaf;
    struct arena *a = s->tree->table->scratch;

    for (size_t i = 0; i < count; i++) {
        size_t same = 0;

        arena_reset(a);
        TRY_RETURN(nearest_leaf(s->tree, a, s->points[i * s->count / count], &ids[i]));
        for (size_t k = 0; k <= i; k++)
            same += ids[k] == ids[i];
        favorite = same > most ? ids[i] : favorite;
        most = MAX(most, same);
        TRY_RETURN(sql_maybe_yield(s->tree->table->c));
    }
    if (most <= count * 7 / 8)
        return STATUS_OK;
    TRY_RETURN(leaf_read(s->tree, a, favorite, &leaf));
    leaf.entries_max = MAX(leaf.entries_max, 2 * s->seen);
    return leaf_write(s->tree, a, &leaf);
}

/* Without a sample, the last leaf is replaced by one with the centroid zero. */
static status replace_leaf(const struct sample *s, struct arena *a, const struct leaf *old,
                           struct leaf **leaves, size_t *count)
{
    struct tree *t = s->tree;

    *leaves = NULL;
    *count = 0;
    if (s->count > 0) {
        TRY_RETURN(compute_leaves(s, a, leaves, count));
    } else if (t->header.leaf_count == 1) {
        *leaves = ARENA_NEW(a, struct leaf);
        (*leaves)[(*count)++] =
            (struct leaf){.id = tree_new_id(t), .centroid = ARENA_ARRAY(a, float, t->space->size)};
    }
    ASSERT(*count > 0 || t->header.leaf_count != 1); /* the tree keeps a leaf */
    for (size_t i = 0; i < *count; i++) {
        TRY_RETURN(leaf_write(t, s->arena, &(*leaves)[i]));
        TRY_RETURN(sql_maybe_yield(t->table->c));
    }
    TRY_RETURN(tree_replace_leaf(t, s->arena, old, *leaves, *count));
    return s->seen > leaf_entries_max(&(struct leaf){0}) ? allow_growth(s) : STATUS_OK;
}

/* ---- a leaf ---- */

static status sample_keys(struct sample *s, uint64_t leaf)
{
    SCOPED(leaf_scan) struct leaf_scan scan = {0};
    slice                              row_key;
    const char                        *code;
    status                             st;

    TRY_RETURN(leaf_scan_open(s->tree, s->arena, leaf, SLICE_EMPTY, NULL, &scan));
    while (st_ok(st = leaf_scan_next(&scan, &row_key, &code))) {
        (void)sample_row(s, row_key);
        TRY_RETURN(sql_maybe_yield(s->tree->table->c));
    }
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

static status sample_leaf(struct sample *s, uint64_t leaf)
{
    struct txn_scan_time now = {0};
    struct tree          t = *s->tree;
    size_t               kept = 0;

    TRY_RETURN(sample_keys(s, leaf));
    t.time = &now;
    for (size_t i = 0; i < s->count; i++) {
        if (i % KNOB(VECTOR_PREFETCHED_ROWS) == 0) {
            now = (struct txn_scan_time){0};
            expect_points(&t, t.table->scratch, s->keys + i,
                          KNOB_CAP(s->count - i, VECTOR_PREFETCHED_ROWS), 0);
        }
        TRY_RETURN(point_of_row(&t, s->arena, s->keys[i], &s->points[kept]));
        s->keys[kept] = s->keys[i];
        kept += s->points[kept] != NULL;
        TRY_RETURN(sql_maybe_yield(s->tree->table->c));
    }
    s->seen -= s->count - kept;
    s->count = kept;
    return STATUS_OK;
}

status retire_leaf(struct tree *t, struct arena *a, struct leaf *leaf, bool has_successors,
                   struct leaf **successors, size_t *count)
{
    SCOPED(arena) struct arena *own = arena_new(arena_heap(a), t->table->c->account);
    struct sample               s = sample_make(t, own);
    struct tree_header         *h = &t->header;

    if (has_successors)
        TRY_RETURN(sample_leaf(&s, leaf->id));
    TRY_RETURN(replace_leaf(&s, a, leaf, successors, count));
    ARENA_GROW(a, h->draining, h->draining_count, h->draining_capacity);
    h->draining[h->draining_count++] = (struct draining){.leaf = leaf->id};
    leaf->is_draining = true;
    return leaf_write(t, a, leaf);
}

/* ---- a table ---- */

struct training {
    struct table *table;
    struct tree   tree;
    slice         label;
    struct sample sample;
};

static status sample_table_row(void *arg, const struct table_row *row, UNUSED struct arena *a)
{
    struct training *w = arg;
    struct sample   *s = &w->sample;
    size_t           size = w->tree.space->size * sizeof(float), at;
    struct entry     e;
    const float     *point;

    if (!slice_starts_with(row->key, w->label))
        return STATUS_NO_DATA;
    arena_reset(w->table->scratch);
    TRY_RETURN(entry_compute(w->table, w->tree.position, row, &e));
    point = point_of_entry(&w->tree, &e, w->table->scratch);
    at = point != NULL ? sample_row(s, row->key) : SIZE_MAX;
    if (at != SIZE_MAX)
        s->points[at] = memcpy(s->points[at] != NULL ? s->points[at] : arena_alloc(s->arena, size),
                               point, size);
    return STATUS_OK;
}

static status train_region(struct table *table, size_t index, slice label)
{
    SCOPED(arena) struct arena *a = arena_new(arena_heap(table->arena), table->c->account);
    struct training             w = {table, tree_make(table, index, label, true, a), label, {0}};
    bool                       *inputs = ARENA_ARRAY(a, bool, table->layout->column_count + 1);
    struct txn_unvalidated      reads;
    struct leaf                 first, *leaves;
    size_t                      count;
    status                      st;

    w.sample = sample_make(&w.tree, a);
    index_mark_inputs(table->layout, &table->layout->indexes[index], inputs);
    txn_begin_unvalidated(table->txn, &reads); /* any sample will do */
    st =
        table_read_chunk(table, &(struct table_chunk){.from = label}, inputs, sample_table_row, &w);
    txn_end_unvalidated(table->txn, &reads);
    TRY_RETURN(st);
    TRY_RETURN(header_read(&w.tree, a));
    if (w.sample.count == 0 || w.tree.header.root != 0)
        return STATUS_OK;
    TRY_RETURN(leaf_decode(&w.tree, a, FIRST_LEAF, SLICE_EMPTY, &first));
    TRY_RETURN(replace_leaf(&w.sample, a, &first, &leaves, &count));
    return header_write(&w.tree, a);
}

status vector_train(struct table *t, size_t index)
{
    for (size_t i = 0; i < t->layout->region_partitions.count; i++)
        TRY_RETURN(train_region(t, index, t->layout->region_partitions.labels[i]));
    return STATUS_OK;
}
