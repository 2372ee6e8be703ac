#include "sql/table/vector/nodes.h"

#include "sql/knobs.h"
#include "sql/table/vector/cache.h"
#include "sql/table/vector/kmeans.h"

enum {
    ORIGIN_AT = 4,
    NODE_SIZE = 192 << 10, /* limits the children, unless that leaves fewer than CHILDREN_MIN */
    CHILDREN_MIN = 32,
    RANKED_COORDINATES =
        256 << 10, /* of the children that an order ranks at each level, at least */
    RANKED_MIN = 384,
    RANKED_PER_TAKEN = 24,
};

struct node {
    unsigned     level; /* 1: its children are leaves */
    const float *origin;
    const char  *children;
    size_t       count, child_size;
};

static struct code_format child_format(const struct tree *t)
{
    return (struct code_format){t->space->size, CENTROID_BITS};
}

static uint64_t child_id(const struct node *n, size_t at)
{
    DASSERT(at < n->count);
    return get_u64le(n->children + at * n->child_size);
}

static const char *child_code(const struct node *n, size_t at)
{
    return n->children + at * n->child_size + ID_SIZE;
}

/* `value` is aligned for floats. `level` is the expected one; 0: any. */
static bool node_decode(const struct tree *t, slice value, unsigned level, struct node *out)
{
    size_t head_size = ORIGIN_AT + t->space->size * sizeof(float);
    size_t child_size = ID_SIZE + code_size(child_format(t));

    ASSERT((uintptr_t)value.data % sizeof(float) == 0 || value.size == 0);
    if (value.size <= head_size || (value.size - head_size) % child_size != 0)
        return false;
    *out = (struct node){.level = (uint8_t)value.data[0],
                         .origin = (const void *)(value.data + ORIGIN_AT),
                         .children = value.data + head_size,
                         .count = (value.size - head_size) / child_size,
                         .child_size = child_size};
    return level != 0 ? out->level == level : out->level > 0 && out->level <= TREE_HEIGHT_MAX;
}

/* The node is in `a`. NO_DATA: it does not exist. */
static status node_read(const struct tree *t, struct arena *a, uint64_t id, unsigned level,
                        struct node *out, slice *value)
{
    void *aligned;

    TRY_RETURN(tree_get(t, a, tree_key(t, a, KEY_NODE, id, SLICE_EMPTY), value));
    if (value->size == 0)
        return STATUS_NO_DATA;
    if ((uintptr_t)value->data % sizeof(float) != 0) {
        TRY_RETURN(arena_try_alloc(a, value->size, &aligned));
        value->data = memcpy(aligned, value->data, value->size);
    }
    return node_decode(t, *value, level, out) ? STATUS_OK : tree_damaged(t, "a damaged node");
}

static status node_must_read(const struct tree *t, struct arena *a, uint64_t id, unsigned level,
                             struct node *out, slice *value)
{
    status st = node_read(t, a, id, level, out, value);

    return st == STATUS_NO_DATA ? tree_damaged(t, "a missing node") : st;
}

static struct arena *tree_arena(const struct tree *t)
{
    return arena_new(arena_heap(t->table->arena), t->table->c->account);
}

/* ---- finding leaves ---- */

static void rank_children(struct leaf_order *o, const struct node *n)
{
    struct order_level *l = &o->levels[n->level - 1];
    bool                keeps_all = !o->wants_one || n->level > 1;

    ASSERT(n->level >= 1 && n->level <= TREE_HEIGHT_MAX);
    o->height = MAX(o->height, n->level);
    l->ranked += n->count;
    estimator_center(&o->estimator, n->origin);
    if (!o->wants_one)
        estimator_subtract_error(&o->estimator);
    for (size_t at = 0; at < n->count; at += ESTIMATES_MAX) {
        size_t count = MIN(n->count - at, (size_t)ESTIMATES_MAX);
        float  distances[ESTIMATES_MAX];

        estimator_distances(&o->estimator, child_code(n, at), n->child_size, count, distances);
        for (size_t i = 0; i < count; i++)
            if (keeps_all || l->waiting.count == 0 || distances[i] < l->waiting.items[0].distance)
                ranking_push(&l->waiting, distances[i], child_id(n, at + i));
    }
}

static status expand(struct leaf_order *o, uint64_t id, unsigned level)
{
    const struct tree     *t = o->tree;
    struct centroid_cache *cache = t->table->c->centroids;
    slice       key = tree_key(t, o->levels->waiting.arena, KEY_NODE, id, SLICE_EMPTY), value;
    struct node n;

    if (node_decode(t, centroid_cache_get(cache, key), level, &n)) {
        rank_children(o, &n);
        return STATUS_OK;
    }
    SCOPED(arena) struct arena *a = tree_arena(t);
    status                      st = node_read(t, a, id, level, &n, &value);

    o->is_stale |= st == STATUS_NO_DATA;
    if (!st_ok(st))
        return st == STATUS_NO_DATA ? STATUS_OK : st;
    centroid_cache_put(cache, key, value);
    rank_children(o, &n);
    return STATUS_OK;
}

static status open_order(const struct tree *t, struct arena *a, const float *point, bool is_product,
                         bool wants_one, struct leaf_order *out)
{
    *out = (struct leaf_order){.tree = t, .wants_one = wants_one};
    for (size_t i = 0; i < TREE_HEIGHT_MAX; i++)
        out->levels[i].waiting.arena = a;
    if (t->header.root == 0) {
        ranking_push(&out->levels[0].waiting, 0, FIRST_LEAF);
        return STATUS_OK;
    }
    estimator_init(&out->estimator, a, child_format(t), point, is_product);
    return expand(out, t->header.root, 0);
}

static status take(struct leaf_order *o, unsigned level, struct ranked *out)
{
    struct order_level *l = &o->levels[level];
    size_t              wanted = MAX(RANKED_COORDINATES / o->tree->space->size, (size_t)RANKED_MIN);

    wanted = MAX(wanted, RANKED_PER_TAKEN * l->taken);
    while (level + 1 < o->height && l->ranked < wanted) {
        struct ranked parent;
        status        st = take(o, level + 1, &parent);

        if (st == STATUS_NO_DATA)
            break;
        TRY_RETURN(st);
        TRY_RETURN(expand(o, parent.id, level + 1));
    }
    if (l->waiting.count == 0)
        return STATUS_NO_DATA;
    l->taken++;
    *out = ranking_pop(&l->waiting);
    return STATUS_OK;
}

status leaf_order_open(const struct tree *t, struct arena *a, const float *point, bool is_product,
                       struct leaf_order *out)
{
    return open_order(t, a, point, is_product, false, out);
}

status leaf_order_first(const struct tree *t, struct arena *a, const float *point, uint64_t *out)
{
    struct leaf_order order;
    struct ranked     first;

    TRY_RETURN(open_order(t, a, point, false, true, &order));
    TRY_RETURN(take(&order, 0, &first));
    *out = first.id;
    return order.is_stale ? STATUS_NO_DATA : STATUS_OK;
}

status leaf_order_next(struct leaf_order *o, struct ranked *out)
{
    return take(o, 0, out);
}

/* ---- writing nodes ---- */

struct children {
    struct arena *arena;
    uint64_t     *ids;
    const float **centroids;
    size_t        count, id_capacity, centroid_capacity;
};

/* The centroid is borrowed. */
static void add_child(struct children *k, uint64_t id, const float *centroid)
{
    ARENA_GROW(k->arena, k->ids, k->count, k->id_capacity);
    ARENA_GROW(k->arena, k->centroids, k->count, k->centroid_capacity);
    k->ids[k->count] = id;
    k->centroids[k->count++] = centroid;
}

static size_t children_max(const struct tree *t)
{
    return KNOB_CAP(MAX(NODE_SIZE / t->space->size, (size_t)CHILDREN_MIN), VECTOR_NODE_CHILDREN);
}

/* *centroid is the children's, in `a`. It is also the node's origin, if that is NULL. */
static void node_encode(const struct tree *t, unsigned level, const float *origin,
                        const struct children *k, struct arena *a, float **centroid,
                        struct buf *out)
{
    struct code_format f = child_format(t);

    ASSERT(level >= 1 && level <= TREE_HEIGHT_MAX);
    ASSERT(k->count > 0);
    ASSERT(out->size == 0);
    *centroid = ARENA_ARRAY(a, float, f.size);
    points_center(t->space, k->arena, k->centroids, k->count, *centroid);
    origin = origin != NULL ? origin : *centroid;
    buf_put_u32le(out, level);
    buf_append(out, origin, f.size * sizeof *origin);
    for (size_t i = 0; i < k->count; i++) {
        buf_put_u64le(out, k->ids[i]);
        code_encode(f, k->centroids[i], origin, buf_reserve(out, code_size(f)));
        buf_advance(out, code_size(f));
    }
}

static status node_write(const struct tree *t, slice value, const float *centroid,
                         struct children *out)
{
    uint64_t id = tree_new_id(t);

    add_child(out, id, centroid);
    return tree_set(t, tree_key(t, out->arena, KEY_NODE, id, SLICE_EMPTY), value);
}

static status node_delete(const struct tree *t, struct arena *a, uint64_t id)
{
    return tree_set(t, tree_key(t, a, KEY_NODE, id, SLICE_EMPTY), SLICE_EMPTY);
}

/* Write as many nodes as the children need, and add them to `out`. A node that stays whole keeps
 * its origin, so that its children are not quantized again. */
static status write_nodes(const struct tree *t, unsigned level, const float *origin,
                          const struct children *k, struct children *out)
{
    SCOPED(arena) struct arena *a = tree_arena(t);
    SCOPED(buf) struct buf      value = {0};
    struct cluster             *groups, halves[2];
    size_t                      group_count;
    float                      *centroid;

    if (k->count == 0)
        return STATUS_OK;
    if (k->count <= children_max(t)) {
        node_encode(t, level, origin, k, out->arena, &centroid, &value);
        return node_write(t, buf_slice(&value), centroid, out);
    }
    TRY_RETURN(kmeans(t->table->c, a, t->space, k->centroids, k->count,
                      2 * k->count / children_max(t), &groups, &group_count));
    /* Very uneven groups would make the tree deep. All members are in one array, by group. */
    for (size_t i = 0; i < group_count && groups != halves; i++) {
        if (groups[i].member_count <= k->count * 7 / 8)
            continue;
        halves[0] = (struct cluster){NULL, groups->members, k->count / 2};
        halves[1] = (struct cluster){NULL, groups->members + k->count / 2, (k->count + 1) / 2};
        groups = halves;
        group_count = 2;
    }
    for (const struct cluster *g = groups; g < groups + group_count; g++) {
        struct children part = {.arena = a};

        ASSERT(g->member_count < k->count); /* so the recursion ends */
        for (size_t i = 0; i < g->member_count; i++)
            add_child(&part, k->ids[g->members[i]], k->centroids[g->members[i]]);
        TRY_RETURN(write_nodes(t, level, NULL, &part, out));
    }
    return STATUS_OK;
}

/* ---- replacing a leaf ---- */

struct replacement {
    const struct tree *tree;
    const struct leaf *old;
    struct children    leaves;
    unsigned           height; /* the level of the root */
};

/* Add the children of a node to `out`, except the one at `omitted`. If the node is about to split,
 * read the leaves' exact centroids: their new codes are more precise than the decoded old ones. */
static status keep_children(const struct tree *t, const struct node *n, size_t omitted,
                            struct children *out)
{
    bool is_exact = n->level == 1 && out->count + n->count - 1 > children_max(t);

    ASSERT(omitted < n->count);
    for (size_t i = 0; i < n->count; i++) {
        struct leaf leaf;
        status      st = STATUS_OK;

        if (i == omitted)
            continue;
        if (is_exact) {
            st = leaf_read(t, out->arena, child_id(n, i), &leaf);
        } else {
            leaf.centroid = ARENA_ARRAY(out->arena, float, t->space->size);
            code_decode(child_format(t), child_code(n, i), n->origin, leaf.centroid);
        }
        TRY_RETURN(st == STATUS_NO_DATA ? tree_damaged(t, "a missing leaf") : st);
        add_child(out, child_id(n, i), leaf.centroid);
    }
    return STATUS_OK;
}

/* Add what replaces the subtree to `out`. NO_DATA: it lacks the leaf. The nearest child is tried
 * first, and usually has it. */
static status replace_below(struct replacement *r, uint64_t id, unsigned level,
                            struct children *out)
{
    const struct tree          *t = r->tree;
    SCOPED(arena) struct arena *a = tree_arena(t);
    struct children             k = {.arena = a};
    struct ranking              untried = {.arena = a};
    struct estimator            e;
    struct node                 n;
    slice                       value;
    size_t                      at = 0;
    status                      st = STATUS_NO_DATA;

    TRY_RETURN(sql_maybe_yield(t->table->c));
    TRY_RETURN(node_must_read(t, a, id, level, &n, &value));
    r->height = MAX(r->height, n.level);
    estimator_init(&e, a, child_format(t), r->old->centroid, false);
    estimator_center(&e, n.origin);
    for (size_t i = 0; i < n.count; i++)
        if (n.level > 1 || child_id(&n, i) == r->old->id)
            ranking_push(&untried, estimator_distance(&e, child_code(&n, i)), i);
    while (st == STATUS_NO_DATA && untried.count > 0) {
        at = ranking_pop(&untried).id;
        st = n.level > 1 ? replace_below(r, child_id(&n, at), n.level - 1, &k) : STATUS_OK;
    }
    TRY_RETURN(st);
    for (size_t i = 0; n.level == 1 && i < r->leaves.count; i++)
        add_child(&k, r->leaves.ids[i], r->leaves.centroids[i]);
    TRY_RETURN(keep_children(t, &n, at, &k));
    TRY_RETURN(node_delete(t, a, id));
    return write_nodes(t, n.level, n.origin, &k, out);
}

status tree_replace_leaf(struct tree *t, struct arena *a, const struct leaf *old,
                         const struct leaf *leaves, size_t count)
{
    struct replacement r = {.tree = t, .old = old, .leaves.arena = a};
    struct children    top = {.arena = a};
    status             st = STATUS_OK;

    for (size_t i = 0; i < count; i++)
        add_child(&r.leaves, leaves[i].id, leaves[i].centroid);
    if (t->header.root != 0)
        st = replace_below(&r, t->header.root, 0, &top);
    else
        top = r.leaves;
    TRY_RETURN(st == STATUS_NO_DATA ? tree_damaged(t, "a leaf without a parent") : st);
    while (r.height == 0 || top.count > 1) {
        struct children below = top;

        if (r.height == TREE_HEIGHT_MAX)
            return tree_damaged(t, "too many levels");
        top = (struct children){.arena = a};
        TRY_RETURN(write_nodes(t, ++r.height, NULL, &below, &top));
    }
    if (top.count == 0)
        return tree_damaged(t, "a wrong number of leaves");
    t->header.root = top.ids[0];
    t->header.leaf_count += count - 1;
    return STATUS_OK;
}

/* ---- all nodes ---- */

static status recompute_below(const struct tree *t, uint64_t id, unsigned level,
                              struct children *out)
{
    SCOPED(arena) struct arena *a = tree_arena(t);
    SCOPED(buf) struct buf      after = {0};
    struct children             k = {.arena = a};
    struct node                 n;
    struct leaf                 leaf;
    slice                       before;
    float                      *centroid;

    TRY_RETURN(node_must_read(t, a, id, level, &n, &before));
    for (size_t i = 0; i < n.count; i++) {
        status st = n.level > 1 ? recompute_below(t, child_id(&n, i), n.level - 1, &k)
                                : leaf_read(t, a, child_id(&n, i), &leaf);

        TRY_RETURN(st == STATUS_NO_DATA ? tree_damaged(t, "a missing leaf") : st);
        if (n.level == 1)
            add_child(&k, leaf.id, leaf.centroid);
        TRY_RETURN(sql_maybe_yield(t->table->c));
    }
    node_encode(t, n.level, NULL, &k, out->arena, &centroid, &after);
    if (slice_eq(before, buf_slice(&after))) {
        add_child(out, id, centroid);
        return STATUS_OK;
    }
    TRY_RETURN(node_delete(t, a, id));
    return node_write(t, buf_slice(&after), centroid, out);
}

status tree_recompute(struct tree *t, struct arena *a)
{
    struct children top = {.arena = a};

    if (t->header.root == 0)
        return STATUS_OK;
    TRY_RETURN(recompute_below(t, t->header.root, 0, &top));
    ASSERT(top.count == 1);
    t->header.root = top.ids[0];
    return STATUS_OK;
}

static status walk_below(const struct tree *t, uint64_t id, unsigned level, tree_visit_fn *fn,
                         void *arg)
{
    SCOPED(arena) struct arena *a = tree_arena(t);
    struct node                 n;
    slice                       value;
    status                      st = node_read(t, a, id, level, &n, &value);

    if (st == STATUS_NO_DATA || status_code(st) == ST_INDEX_CORRUPT) {
        st_clear(st);
        return fn(arg, KEY_NODE, id, false);
    }
    TRY_RETURN(st);
    TRY_RETURN(fn(arg, KEY_NODE, id, true));
    for (size_t i = 0; i < n.count; i++) {
        TRY_RETURN(sql_maybe_yield(t->table->c));
        TRY_RETURN(n.level > 1 ? walk_below(t, child_id(&n, i), n.level - 1, fn, arg)
                               : fn(arg, KEY_LEAF, child_id(&n, i), true));
    }
    return STATUS_OK;
}

status tree_walk(const struct tree *t, tree_visit_fn *fn, void *arg)
{
    return t->header.root != 0 ? walk_below(t, t->header.root, 0, fn, arg)
                               : fn(arg, KEY_LEAF, FIRST_LEAF, true);
}
