#include "sql/table/vector/store.h"

#include <xxhash.h>

#include "env/env.h"
#include "range/keys.h"
#include "sql/knobs.h"
#include "sql/table/table_prefetch.h"
#include "sql/table/vector/cache.h"
#include "sql/table/vector/hints.h"
#include "txn/written.h"

_Static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__,
               "points are stored as they are in memory");

enum { FIRST_ENTRIES = 512 }; /* that a scan of a leaf asks for */

struct tree tree_make(struct table *t, size_t position, slice label, bool is_current,
                      struct arena *a)
{
    const struct index_layout *ix = &t->layout->indexes[position];
    char                      *prefix = arena_alloc(a, ix->prefix.size + label.size);

    memcpy(prefix, ix->prefix.data, ix->prefix.size);
    if (label.size > 0)
        memcpy(prefix + ix->prefix.size, label.data, label.size);
    return (struct tree){.table = t,
                         .position = position,
                         .space = ix->space,
                         .prefix = slice_make(prefix, ix->prefix.size + label.size),
                         .is_current = is_current};
}

status tree_damaged(const struct tree *t, const char *what)
{
    const struct table_desc *d = t->table->layout->desc;

    return status_hint(status_new(ST_INDEX_CORRUPT, "index \"%s\" of relation \"%s\" has %s",
                                  d->indexes[t->position].name, d->name, what),
                       "Rebuild it with REINDEX.");
}

/* ---- keys and reads ---- */

static bool has_id(enum vector_key_kind kind)
{
    return kind == KEY_NODE || kind == KEY_LEAF;
}

slice tree_key(const struct tree *t, struct arena *a, enum vector_key_kind kind, uint64_t id,
               slice row_key)
{
    size_t head_size = t->prefix.size + 1 + (has_id(kind) ? ID_SIZE : 0);
    char  *key = arena_alloc(a, head_size + row_key.size);

    ASSERT(kind != KEY_HEADER || row_key.size == 0);
    ASSERT(kind != KEY_NODE || row_key.size == 0);
    memcpy(key, t->prefix.data, t->prefix.size);
    key[t->prefix.size] = (char)kind;
    if (has_id(kind))
        put_u64be(key + t->prefix.size + 1, id);
    if (row_key.size > 0)
        memcpy(key + head_size, row_key.data, row_key.size);
    return slice_make(key, head_size + row_key.size);
}

bool vector_key_parse(const struct table_layout *l, const struct index_layout *ix, slice key,
                      struct vector_key *out)
{
    slice part;

    *out = (struct vector_key){0};
    if (!slice_starts_with(key, ix->prefix))
        return false;
    key = slice_from(key, ix->prefix.size);
    out->label = row_region_label(l, key);
    key = slice_from(key, out->label.size);
    if (!take_bytes(&key, 1, &part) || (uint8_t)part.data[0] > KEY_LOCATOR)
        return false;
    out->kind = (enum vector_key_kind)part.data[0];
    if (has_id(out->kind) && !take_bytes(&key, ID_SIZE, &part))
        return false;
    out->id = has_id(out->kind) ? get_u64be(part.data) : 0;
    out->row_key = key;
    return out->kind == KEY_LEAF || (out->kind == KEY_LOCATOR) == (key.size > 0);
}

uint64_t tree_new_id(const struct tree *t)
{
    uint64_t id;

    do
        id = env_rand64(t->table->c->env);
    while (id <= FIRST_LEAF);
    return id;
}

static status get_version(const struct tree *t, struct arena *a, slice key, slice *value,
                          hlc_ts *version)
{
    struct txn_cursor *cursor;
    bool               found;
    status             st;

    *value = SLICE_EMPTY;
    *version = VERSION_SEEN;
    if (!t->is_current)
        return txn_get(t->table->txn, key, a, value, &found);
    TRY_RETURN(txn_scan_open(
        t->table->txn,
        &(struct txn_scan){key, key_next(a, key), .is_current = true, .scan_time = t->time},
        &cursor));
    st = txn_cursor_next(cursor, &key, value);
    if (st_ok(st))
        st = arena_try_copy(a, *value, value);
    *version = txn_cursor_version(cursor);
    txn_cursor_close(cursor);
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

status tree_get(const struct tree *t, struct arena *a, slice key, slice *value)
{
    return get_version(t, a, key, value, &(hlc_ts){0});
}

status tree_lock(const struct tree *t, struct arena *a, slice key, enum lock_strength strength,
                 enum lock_wait wait, slice *value)
{
    struct txn       *txn = t->table->txn;
    struct txn_stored stored;
    bool              is_written;

    ASSERT(t->is_current);
    if (strength == LOCK_KEY_SHARE &&
        leaf_hints_have_bug(t->table->c->leaf_hints, VECTOR_BUG_NO_LEAF_LOCK))
        return tree_get(t, a, key, value);
    TRY_RETURN(txn_lock_read(txn, key, strength, wait, a, &stored));
    if (stored.skipped)
        return STATUS_NO_DATA;
    *value = stored.value;
    TRY_RETURN(txn_has_written(txn, key, a, &is_written));
    if (!is_written)
        return STATUS_OK;
    TRY_RETURN(txn_get_written_value(txn, key, a, value));
    return arena_try_copy(a, *value, value);
}

status tree_set(const struct tree *t, slice key, slice value)
{
    ASSERT(t->is_current); /* a change must not be based on a snapshot */
    DASSERT(slice_starts_with(key, t->prefix));
    return txn_write_covered(t->table->txn, key, value);
}

/* ---- the header ---- */

static status header_decode(struct tree *t, struct arena *a, slice value)
{
    struct tree_header *h = &t->header;

    *h = (struct tree_header){.leaf_count = 1};
    if (value.size == 0)
        return STATUS_OK;
    if (!take_u64le(&value, &h->root) || !take_varint(&value, &h->changes) ||
        !take_varint(&value, &h->leaf_count))
        return tree_damaged(t, "a damaged header");
    for (; value.size > 0; h->draining_count++) {
        ARENA_GROW(a, h->draining, h->draining_count, h->draining_capacity);
        if (!take_u64le(&value, &h->draining[h->draining_count].leaf) ||
            !take_sized(&value, &h->draining[h->draining_count].position))
            return tree_damaged(t, "a damaged header");
    }
    return STATUS_OK;
}

status header_read(struct tree *t, struct arena *a)
{
    slice value;

    TRY_RETURN(tree_get(t, a, tree_key(t, a, KEY_HEADER, 0, SLICE_EMPTY), &value));
    return header_decode(t, a, value);
}

status header_lock(struct tree *t, struct arena *a, enum lock_wait wait)
{
    slice value;

    TRY_RETURN(tree_lock(t, a, tree_key(t, a, KEY_HEADER, 0, SLICE_EMPTY), LOCK_NO_KEY_UPDATE, wait,
                         &value));
    return header_decode(t, a, value);
}

status header_write(struct tree *t, struct arena *a)
{
    struct tree_header    *h = &t->header;
    SCOPED(buf) struct buf value = {0};

    ASSERT(h->draining_count <= h->draining_capacity);
    buf_put_u64le(&value, h->root);
    buf_put_varint(&value, ++h->changes);
    buf_put_varint(&value, h->leaf_count);
    for (size_t i = 0; i < h->draining_count; i++) {
        buf_put_u64le(&value, h->draining[i].leaf);
        buf_put_sized(&value, h->draining[i].position);
    }
    return tree_set(t, tree_key(t, a, KEY_HEADER, 0, SLICE_EMPTY), buf_slice(&value));
}

/* ---- leaves ---- */

uint64_t point_hash(const struct vector_space *s, const float *point)
{
    return XXH3_64bits(point, s->size * sizeof *point);
}

uint64_t leaf_entries_max(const struct leaf *l)
{
    return MAX(l->entries_max, 2 * (uint64_t)KNOB(VECTOR_LEAF_ENTRIES));
}

uint64_t leaf_entries_min(void)
{
    return KNOB(VECTOR_LEAF_ENTRIES) / 12 + 1;
}

status leaf_decode(const struct tree *t, struct arena *a, uint64_t id, slice value,
                   struct leaf *out)
{
    slice flags;

    *out = (struct leaf){.id = id, .centroid = ARENA_ARRAY(a, float, t->space->size)};
    if (value.size == 0)
        return id == FIRST_LEAF ? STATUS_OK : STATUS_NO_DATA;
    if (!take_bytes(&value, 1, &flags) || !take_varint(&value, &out->entries_max) ||
        !take_u64le(&value, &out->witness_hash) || !take_sized(&value, &out->witness) ||
        (value.size != 0 && value.size != t->space->size * sizeof(float)))
        return tree_damaged(t, "a damaged leaf");
    out->is_draining = flags.data[0] != 0;
    memcpy(out->centroid, value.data, value.size);
    return STATUS_OK;
}

status leaf_read(const struct tree *t, struct arena *a, uint64_t id, struct leaf *out)
{
    slice value;

    TRY_RETURN(tree_get(t, a, tree_key(t, a, KEY_LEAF, id, SLICE_EMPTY), &value));
    return leaf_decode(t, a, id, value, out);
}

status leaf_write(const struct tree *t, struct arena *a, const struct leaf *l)
{
    SCOPED(buf) struct buf value = {0};

    buf_put_u8(&value, l->is_draining);
    buf_put_varint(&value, l->entries_max);
    buf_put_u64le(&value, l->witness_hash);
    buf_put_sized(&value, l->witness);
    if (l->witness.size > 0)
        buf_append(&value, l->centroid, t->space->size * sizeof(float));
    slice key = tree_key(t, a, KEY_LEAF, l->id, SLICE_EMPTY);

    if (!l->is_draining) /* its entries are about to arrive */
        centroid_cache_put(t->table->c->centroids, key, buf_slice(&value));
    return tree_set(t, key, buf_slice(&value));
}

status leaf_hint(const struct tree *t, struct arena *a, uint64_t id, bool after_commit)
{
    struct table *table = t->table;

    return leaf_hints_add(table->c->leaf_hints, table->layout->desc,
                          tree_key(t, a, KEY_LEAF, id, SLICE_EMPTY),
                          after_commit ? table->txn : NULL);
}

status leaf_scan_open(const struct tree *t, struct arena *a, uint64_t id, slice from,
                      struct leaf *record, struct leaf_scan *out)
{
    slice           head = tree_key(t, a, KEY_LEAF, id, SLICE_EMPTY), key, value = SLICE_EMPTY;
    bool            has_record = record != NULL && id != FIRST_LEAF;
    struct txn_scan scan = {.start = has_record      ? head
                                     : from.size > 0 ? tree_key(t, a, KEY_LEAF, id, from)
                                                     : key_next(a, head),
                            .end = key_prefix_end(a, head),
                            .limit_hint = FIRST_ENTRIES,
                            .is_current = t->is_current};

    ASSERT(record == NULL || from.size == 0);
    *out = (struct leaf_scan){t, NULL, head.size, code_size(entry_format(t))};
    TRY_RETURN(txn_scan_open(t->table->txn, &scan, &out->cursor));
    if (has_record) {
        TRY_RETURN(txn_cursor_next(out->cursor, &key, &value));
        if (key.size != head.size)
            return STATUS_NO_DATA;
    }
    return record != NULL ? leaf_decode(t, a, id, arena_copy(a, value), record) : STATUS_OK;
}

status leaf_scan_next(struct leaf_scan *s, slice *row_key, const char **code)
{
    slice key, value;

    TRY_RETURN(txn_cursor_next(s->cursor, &key, &value));
    if (value.size != s->code_size)
        return tree_damaged(s->tree, "a damaged entry");
    *row_key = slice_from(key, s->head_size);
    *code = value.data;
    return STATUS_OK;
}

void leaf_scan_scoped_end(struct leaf_scan *s)
{
    txn_cursor_close(s->cursor);
    s->cursor = NULL;
}

/* ---- rows ---- */

float *point_of_entry(const struct tree *t, const struct entry *e, struct arena *a)
{
    float *point;

    if (!e->exists || e->has_null)
        return NULL;
    point = arena_alloc(a, t->space->size * sizeof *point);
    return vector_to_point(t->space, e->values[0], point) ? point : NULL;
}

static slice whole_row_key(struct table *t, struct arena *a, slice row_key)
{
    buf_set(&t->key, t->layout->indexes->prefix);
    buf_append_slice(&t->key, row_key);
    return arena_copy(a, buf_slice(&t->key));
}

void expect_points(const struct tree *t, struct arena *a, const slice *row_keys, size_t count,
                   uint64_t leaf)
{
    if (!table_is_remote(t->table))
        return;
    txn_expect_list(t->table->txn);
    for (size_t i = 0; i < count; i++) {
        slice entry = tree_key(t, a, KEY_LEAF, leaf, row_keys[i]);
        slice row = whole_row_key(t->table, a, row_keys[i]);

        if (leaf != 0)
            txn_expect_current_scan(t->table->txn, entry, key_next(a, entry), t->time);
        txn_expect_current_scan(t->table->txn, row, key_next(a, row), t->time);
    }
}

status point_of_row(const struct tree *t, struct arena *a, slice row_key, float **out)
{
    struct table              *table = t->table;
    const struct index_layout *primary = table->layout->indexes;
    struct table_row           row;
    struct entry               e;
    slice                      key, value;
    hlc_ts                     version;

    *out = NULL;
    arena_reset(table->scratch);
    key = whole_row_key(table, table->scratch, row_key);
    TRY_RETURN(get_version(t, table->scratch, key, &value, &version));
    if (value.size == 0)
        return STATUS_OK;
    table_row_init(table->layout, table->scratch, &row);
    TRY_RETURN(table_decode_entry(table->layout, primary, table->scratch, key, value, NULL, &row));
    if (row.large != NULL) {
        bool *inputs = ARENA_ARRAY(table->scratch, bool, table->layout->column_count + 1);

        index_mark_inputs(table->layout, &table->layout->indexes[t->position], inputs);
        row.large->version = version;
        TRY_RETURN(table_fetch(table, table->scratch, inputs, &row));
    }
    TRY_RETURN(entry_compute(table, t->position, &row, &e));
    *out = point_of_entry(t, &e, a);
    return STATUS_OK;
}
