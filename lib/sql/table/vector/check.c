#include "sql/table/vector/check.h"

#include "sql/table/vector/nodes.h"

struct tree_check {
    struct tree       tree;
    struct hmap      *keys;
    vector_defect_fn *defect;
    void             *arg;
    bool              is_draining; /* the leaves that are visited now */
    uint64_t          leaf_count;
};

/* NO_DATA: the leaf is missing or damaged. */
static status read_sound_leaf(const struct tree *t, uint64_t id, struct leaf *out)
{
    status st = leaf_read(t, t->table->scratch, id, out);

    if (status_code(st) != ST_INDEX_CORRUPT)
        return st;
    st_clear(st);
    return STATUS_NO_DATA;
}

static status visit(void *arg, enum vector_key_kind kind, uint64_t id, bool is_sound)
{
    struct tree_check *k = arg;
    struct arena      *a = k->tree.table->scratch;
    struct leaf        leaf;
    slice              key;

    arena_reset(a);
    if (kind == KEY_LEAF) {
        status st = read_sound_leaf(&k->tree, id, &leaf);

        TRY_RETURN(st == STATUS_NO_DATA ? STATUS_OK : st);
        is_sound = st_ok(st) && leaf.is_draining == k->is_draining;
        k->leaf_count += !k->is_draining;
    }
    key = tree_key(&k->tree, a, kind, id, SLICE_EMPTY);
    if (hmap_put(k->keys, key, k->keys) != NULL || !is_sound)
        k->defect(k->arg, key);
    return STATUS_OK;
}

static status check_tree(struct tree_check *k, struct arena *a)
{
    const struct tree_header *h = &k->tree.header;
    status                    st = header_read(&k->tree, a);

    if (status_code(st) == ST_INDEX_CORRUPT) {
        st_clear(st);
        return visit(k, KEY_HEADER, 0, false);
    }
    TRY_RETURN(st);
    TRY_RETURN(tree_walk(&k->tree, visit, k));
    k->is_draining = true;
    for (size_t i = 0; i < h->draining_count; i++)
        TRY_RETURN(visit(k, KEY_LEAF, h->draining[i].leaf, true));
    return visit(k, KEY_HEADER, 0, k->leaf_count == h->leaf_count);
}

status vector_check_trees(struct table *t, size_t index, struct hmap *keys,
                          vector_defect_fn *defect, void *arg)
{
    SCOPED(arena) struct arena *a = arena_new(arena_heap(t->arena), NULL);
    struct region_partitions    all = t->layout->region_partitions;

    for (size_t i = 0; i < all.count; i++)
        TRY_RETURN(
            check_tree(&(struct tree_check){.tree = tree_make(t, index, all.labels[i], false, a),
                                            .keys = keys,
                                            .defect = defect,
                                            .arg = arg},
                       a));
    return STATUS_OK;
}

bool vector_key_is_structure(const struct table_layout *l, const struct index_layout *ix, slice key)
{
    struct vector_key k;

    return vector_key_parse(l, ix, key, &k) && k.row_key.size == 0;
}

bool vector_key_is_permanent(const struct table_layout *l, const struct index_layout *ix, slice key)
{
    struct vector_key k;

    return vector_key_parse(l, ix, key, &k) && k.kind == KEY_LEAF && k.id == FIRST_LEAF &&
           k.row_key.size == 0;
}

bool vector_key_row(const struct table_layout *l, const struct index_layout *ix, slice key,
                    slice *out)
{
    struct vector_key k;
    bool              is_parsed = vector_key_parse(l, ix, key, &k);

    *out = k.row_key;
    return is_parsed && out->size > 0;
}

status vector_expected_of(struct table *table, size_t index, const struct table_row *row,
                          const struct hmap *keys, struct vector_expected *out)
{
    struct arena *a = table->scratch;
    struct tree   t = tree_make(table, index, row_region_label(table->layout, row->key), false, a);
    struct entry  e;
    struct leaf   leaf;
    const float  *point;
    slice         locator;
    uint64_t      id;
    status        st;

    *out = (struct vector_expected){0};
    TRY_RETURN(entry_compute(table, index, row, &e));
    point = point_of_entry(&t, &e, a);
    if (point == NULL)
        return STATUS_OK;
    *out = (struct vector_expected){
        1, {tree_key(&t, a, KEY_LOCATOR, 0, row->key)}, {SLICE_LIT("\0no such leaf")}};
    TRY_RETURN(tree_get(&t, a, out->keys[0], &locator));
    id = locator.size == ID_SIZE ? get_u64le(locator.data) : 0;
    st = hmap_get(keys, tree_key(&t, a, KEY_LEAF, id, SLICE_EMPTY)) != NULL
             ? read_sound_leaf(&t, id, &leaf)
             : STATUS_NO_DATA;
    if (!st_ok(st))
        return st == STATUS_NO_DATA ? STATUS_OK : st;
    size_t size = code_size(entry_format(&t));
    char  *code = arena_alloc(a, size);

    code_encode(entry_format(&t), point, leaf.centroid, code);
    *out = (struct vector_expected){2,
                                    {out->keys[0], tree_key(&t, a, KEY_LEAF, id, row->key)},
                                    {locator, slice_make(code, size)}};
    return STATUS_OK;
}
