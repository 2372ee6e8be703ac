#include "storage/lsm/sstable/table.h"

#include <inttypes.h>

#include "base/assert.h"
#include "storage/lsm/sstable/bloom.h"
#include "storage/lsm/sstable/table_internal.h"

enum {
    RAW_SIZE_MAX = 256 << 20, /* of range tombstones and properties */
    AHEAD_LEAST = 32 << 10,
    AHEAD_MOST = 512 << 10,
    AHEAD_GAP = 32 << 10, /* blocks this close count as sequential */
    KEY_SHOWN_MAX = 64,   /* bytes of a key in a message */
};

/* A block read in flight. Lives on the stack of the reading fiber. */
struct load {
    struct list link;
    uint64_t    offset;
};

/* ---- blocks ---- */

/* Formats a key as linera-dump prints and accepts it. Only higher layers can decode it. */
static void put_key(struct buf *b, slice key)
{
    if (key.size == 0)
        return;
    buf_append_cstr(b, key.data[0] == LSM_SPACE_META ? "meta:/" : "/");
    for (size_t i = 1; i < MIN(key.size, (size_t)KEY_SHOWN_MAX); i++)
        buf_printf(b, "%02x", (unsigned)(uint8_t)key.data[i]);
    if (key.size > KEY_SHOWN_MAX)
        buf_append_cstr(b, "...");
}

/* Adds the affected keys to the error. */
static status concerns(const struct lsm_table *t, status st)
{
    struct buf keys;

    if (t->least.size == 0)
        return st;
    buf_init(&keys, t->heap);
    put_key(&keys, t->least);
    buf_append_cstr(&keys, "..");
    put_key(&keys, t->greatest);
    st = status_detail(st, "The table holds keys %s.", buf_cstr(&keys));
    buf_deinit(&keys);
    return status_hint(st,
                       "\"linera-dump sst --verify %s\" shows which parts are damaged. If no "
                       "other node has an intact replica, restore them from a backup.",
                       file_handle_path(&t->file));
}

static status note_damage(const struct lsm_table *t, status st)
{
    if (status_code(st) != ST_CORRUPT)
        return st;
    if (t->is_suspect != NULL)
        atomic_store(t->is_suspect, true);
    if (t->metrics != NULL)
        metric_add(&t->metrics->corrupt_reads, 1);
    return concerns(t, st);
}

status table_damaged(const struct lsm_table *t, uint64_t offset, status st)
{
    st = note_damage(t, st);
    return status_wrap(st, "file \"%s\", block at %" PRIu64, file_handle_path(&t->file), offset);
}

status table_read_stored(struct lsm_table *t, void *stored, size_t size, uint64_t offset)
{
    size_t n;

    TRY_RETURN(file_handle_read(&t->file, stored, size, offset, &n));
    if (n < size)
        return status_new(ST_CORRUPT, "the file ends at %" PRIu64, offset + n);
    return STATUS_OK;
}

static bool ahead_has(const struct readahead_buffer *a, const struct block_handle *h)
{
    return a != NULL && h->offset >= a->offset && h->offset - a->offset <= a->size &&
           h->size <= a->size - (h->offset - a->offset);
}

/* Called before reading a block that is not buffered. If access is sequential, reads ahead,
 * doubling the size each time. Never reads past the data and value blocks. */
static status ahead_fill(struct lsm_table *t, struct readahead_buffer *a,
                         const struct block_handle *h)
{
    uint64_t end = t->properties.data_size;
    bool     follows = h->offset > a->last && h->offset <= a->last_end + AHEAD_GAP;
    size_t   size;
    char    *bytes;

    a->wanted = follows && a->last_end > 0
                    ? MAX(MIN(2 * a->wanted, (size_t)AHEAD_MOST), (size_t)AHEAD_LEAST)
                    : 0;
    a->last = h->offset;
    a->last_end = h->offset + h->size;
    if (a->wanted <= h->size || end <= h->offset)
        return STATUS_OK;
    size = (size_t)MIN((uint64_t)a->wanted, end - h->offset);
    if (size <= h->size)
        return STATUS_OK;
    a->size = 0;
    bytes = heap_realloc(t->heap, a->bytes, size);
    if (bytes == NULL)
        return STATUS_OOM;
    a->bytes = bytes;
    TRY_RETURN(table_read_stored(t, bytes, size, h->offset));
    a->offset = h->offset;
    a->size = size;
    a->last_end = h->offset + size;
    return STATUS_OK;
}

/* Gets the raw bytes of a block from `ahead` (may be NULL), or from the file into *own, which the
 * caller frees. */
static status fetch(struct lsm_table *t, const struct block_handle *h,
                    struct readahead_buffer *ahead, char **own, slice *stored)
{
    if (ahead != NULL && !ahead_has(ahead, h))
        TRY_RETURN(ahead_fill(t, ahead, h));
    if (ahead_has(ahead, h)) {
        *stored = slice_make(ahead->bytes + (h->offset - ahead->offset), h->size);
        return STATUS_OK;
    }
    *own = heap_alloc(t->heap, h->size);
    if (*own == NULL)
        return STATUS_OOM;
    *stored = slice_make(*own, h->size);
    return table_read_stored(t, *own, h->size, h->offset);
}

/* Read and open a block of any kind, from the file; *out is the caller's. */
static status read_block(struct lsm_table *t, const struct block_handle *h, uint32_t raw_size_max,
                         struct readahead_buffer *ahead, struct block **out)
{
    struct block *b;
    char         *own = NULL;
    slice         stored;
    status        st = block_handle_check(h, t->file_size, raw_size_max);

    if (!st_ok(st))
        return table_damaged(t, h->offset, st);
    b = block_new(t->heap, h->raw_size);
    if (b == NULL)
        return STATUS_OOM;
    st = fetch(t, h, ahead, &own, &stored);
    if (st_ok(st))
        st = block_open(t->codec, &t->seal, h, stored, b);
    heap_free(own);
    if (st_ok(st)) {
        *out = b;
        return STATUS_OK;
    }
    heap_free(b);
    return table_damaged(t, h->offset, st);
}

static status prepare(struct block *b, int kind)
{
    if (kind >= 0)
        return block_load(b, (unsigned)kind);
    if (kind == LSM_TABLE_CHUNK)
        return block_load_chunk(b);
    TRY_RETURN(block_check_whole(b));
    return kind == LSM_TABLE_FILTER ? bloom_check(block_raw(b)) : STATUS_OK;
}

static status load_block(struct lsm_table *t, const struct block_handle *h, int kind,
                         struct readahead_buffer *ahead, struct block **out)
{
    uint32_t raw_size_max = kind == LSM_TABLE_VALUE    ? BLOCK_VALUE_SIZE_MAX
                            : kind == LSM_TABLE_CHUNK  ? CHUNK_SIZE_MAX
                            : kind == LSM_TABLE_FILTER ? BLOOM_SIZE_MAX
                                                       : BLOCK_SIZE_MAX;
    status   st;

    TRY_RETURN(read_block(t, h, raw_size_max, ahead, out));
    st = prepare(*out, kind);
    if (st_ok(st))
        return st;
    heap_free(*out);
    return table_damaged(t, h->offset, st);
}

static bool is_loading(struct lsm_table *t, uint64_t offset)
{
    for (struct list *l = t->loads.next; l != &t->loads; l = l->next) {
        if (CONTAINER_OF(l, struct load, link)->offset == offset)
            return true;
    }
    return false;
}

/* Loads a block into the cache while other fibers that need it wait. A failure is not cached, so
 * each of them retries. */
static status load_for_all(struct lsm_table *t, const struct block_handle *h, int kind,
                           struct readahead_buffer *ahead, struct cached **out)
{
    struct load   load = {.offset = h->offset};
    struct block *b;
    status        st;

    list_push_back(&t->loads, &load.link);
    st = load_block(t, h, kind, ahead, &b);
    if (st_ok(st))
        *out = cache_put(t->cache, t->seal.number, h->offset, b);
    list_remove(&load.link);
    env_broadcast(t->env, &t->loaded);
    return st;
}

status table_get_block(struct lsm_table *t, const struct block_handle *h, int kind, bool fill,
                       struct readahead_buffer *ahead, struct cached **out)
{
    struct block *b;

    for (;;) {
        *out = cache_get(t->cache, t->seal.number, h->offset);
        if (*out != NULL)
            return STATUS_OK;
        if (!fill || !is_loading(t, h->offset))
            break;
        env_wait_uncancelled(t->env, &t->loaded);
    }
    if (fill)
        return load_for_all(t, h, kind, ahead, out);
    TRY_RETURN(load_block(t, h, kind, ahead, &b));
    *out = cache_wrap(t->cache, b);
    return STATUS_OK;
}

status table_get_chunk(struct lsm_table *t, const struct chunk_place *p, bool fill,
                       struct readahead_buffer *ahead, struct cached **out)
{
    struct cached *chunk;
    status         st;

    *out = NULL;
    TRY_RETURN(table_get_block(t, &p->handle, LSM_TABLE_CHUNK, fill, ahead, &chunk));
    st = chunk_check_place(chunk->block, p);
    if (!st_ok(st)) {
        cache_release(chunk);
        return table_damaged(t, p->handle.offset, st);
    }
    *out = chunk;
    return STATUS_OK;
}

status lsm_table_column_chunk(struct lsm_table *t, const struct column_block *group, size_t field,
                              struct cached **out)
{
    struct chunk_place p = row_group_chunk(group, field);

    ASSERT(p.field != NULL && p.field->encoding != COLUMN_UNCOPIED);
    return table_get_chunk(t, &p, true, NULL, out);
}

/* ---- opening ---- */

/* The seal must match the one in the manifest. This rejects an earlier file with the same number,
 * and a plaintext file. */
static status open_seal(struct lsm_table *t, const struct lsm_table_options *o, slice end)
{
    const struct file_seal *has = &t->footer.seal;

    if (o->seal != NULL &&
        (has->key_id != o->seal->key_id || memcmp(has->salt, o->seal->salt, sizeof has->salt) != 0))
        return status_new(ST_CORRUPT, "the table is not the one that the store created");
    if (has->key_id == 0)
        return STATUS_OK;
    TRY_RETURN(table_cipher(o->keyring, t->heap, t->seal.number, has, &t->cipher));
    t->seal.cipher = t->cipher;
    return table_footer_open(end, t->cipher)
               ? STATUS_OK
               : status_new(ST_CORRUPT, "the footer was changed, or the key is wrong");
}

static status read_footer(struct lsm_table *t, const struct lsm_table_options *o)
{
    char   bytes[TABLE_FOOTER_SIZE_MAX];
    size_t size;
    slice  end;

    if (t->file_size < TABLE_FOOTER_SIZE)
        return status_new(ST_CORRUPT, "the file is too short for a table");
    size = (size_t)MIN(t->file_size, sizeof bytes);
    TRY_RETURN(table_read_stored(t, bytes, size, t->file_size - size));
    end = slice_make(bytes, size);
    TRY_RETURN(table_footer_take(end, t->seal.number, t->file_size, &t->footer));
    return open_seal(t, o, end);
}

static status read_index(struct lsm_table *t, enum table_part part, unsigned level,
                         const struct block_handle *h)
{
    struct table_index  *index = &t->parts[part];
    struct block_summary summary;
    status               st;

    *index = (struct table_index){.level = level, .all = BLOCK_SUMMARY_EMPTY};
    if (level == 0)
        return STATUS_OK;
    TRY_RETURN(read_block(t, h, BLOCK_SIZE_MAX, NULL, &index->root));
    st = block_load(index->root, level);
    if (st_ok(st) && block_summary(index->root, 0, &summary) != t->footer.has_parts)
        st = status_new(ST_CORRUPT, "the layout of the index does not fit the table's version");
    if (!st_ok(st))
        return table_damaged(t, h->offset, st);
    for (unsigned i = 0; i < block_count(index->root) && block_summary(index->root, i, &summary);
         i++)
        block_summary_add(&index->all, &summary);
    return STATUS_OK;
}

static status read_clears(struct lsm_table *t)
{
    status st;

    if (t->footer.clears.size == 0)
        return STATUS_OK;
    TRY_RETURN(read_block(t, &t->footer.clears, RAW_SIZE_MAX, NULL, &t->clears_block));
    st = block_check_whole(t->clears_block);
    if (st_ok(st))
        st = table_clears_take(t->heap, block_raw(t->clears_block), &t->clears, &t->clear_count);
    return st_ok(st) ? st : table_damaged(t, t->footer.clears.offset, st);
}

static status read_properties(struct lsm_table *t)
{
    struct table_properties p;
    struct block           *b;
    slice                   rest;
    status                  st;

    TRY_RETURN(read_block(t, &t->footer.properties, RAW_SIZE_MAX, NULL, &b));
    rest = block_raw(b);
    st = block_check_whole(b);
    if (st_ok(st))
        st = table_properties_take(&rest, &p);
    if (st_ok(st) && t->footer.has_parts)
        st = table_properties_take_parts(&rest, &p);
    if (st_ok(st) && rest.size > 0)
        st = status_new(ST_CORRUPT, "the properties of a table are longer than they say");
    if (st_ok(st)) {
        p.file_size = t->file_size;
        table_properties_copy(t->heap, &p, &t->properties);
        t->least = t->properties.least_key;
        t->greatest = t->properties.greatest_key;
    }
    heap_free(b);
    return st_ok(st) ? st : table_damaged(t, t->footer.properties.offset, st);
}

status lsm_table_open(struct env *env, const struct lsm_table_options *o, struct lsm_table **out)
{
    struct lsm_table *t = heap_must_alloc(env_heap(env), 1, sizeof *t);
    status            st;

    t->env = env;
    t->heap = env_heap(env);
    t->seal.number = o->number;
    t->seal.global_ts = o->global_ts;
    t->cache = o->cache;
    t->codec = o->codec;
    t->least = o->least;
    t->greatest = o->greatest;
    t->metrics = o->metrics;
    t->is_suspect = o->is_suspect;
    list_init(&t->loads);
    env_cond_init(&t->loaded);
    TRY(st, file_handle_open(env, o->files, o->path, &t->file, &t->file_size), fail);
    TRY(st, read_footer(t, o), damaged);
    TRY(st, read_index(t, TABLE_NEWEST, t->footer.index_level, &t->footer.index), fail);
    TRY(st, read_index(t, TABLE_HISTORY, t->footer.history_level, &t->footer.history), fail);
    TRY(st, read_clears(t), fail);
    TRY(st, read_properties(t), fail);
    *out = t;
    return STATUS_OK;

damaged:
    st = note_damage(t, st);
fail:
    lsm_table_close(t);
    return status_wrap(st, "could not open table \"%s\"", o->path);
}

void lsm_table_close(struct lsm_table *t)
{
    if (t == NULL)
        return;
    ASSERT(t->readers == 0);
    env_cond_deinit(&t->loaded);
    file_handle_close(&t->file);
    for (unsigned part = 0; part < TABLE_PARTS; part++)
        heap_free(t->parts[part].root);
    heap_free(t->clears_block);
    heap_free(t->clears);
    cipher_free(t->cipher);
    table_properties_free(&t->properties);
    heap_free(t);
}

const struct table_properties *lsm_table_properties(const struct lsm_table *t)
{
    return &t->properties;
}

const struct block_summary *lsm_table_summary(const struct lsm_table *t, enum table_part part)
{
    return t->footer.has_parts ? &t->parts[part].all : NULL;
}

const struct table_seal *lsm_table_seal(const struct lsm_table *t)
{
    return &t->seal;
}

const struct lsm_clear *lsm_table_clears(const struct lsm_table *t, size_t *count)
{
    *count = t->clear_count;
    return t->clears;
}

/* ---- point lookups ---- */

/* The child that can hold the first entry at or after the target; false: none can. */
static bool find_child(const struct block *index, const struct page_target *target,
                       struct block_child *out)
{
    unsigned pos = page_lower_bound(block_page(index), target);

    if (pos == block_count(index))
        return false;
    *out = block_child(index, pos);
    return true;
}

static status filter_lets_pass(struct lsm_table *t, const struct block_handle *filter,
                               uint64_t hash, bool *passes)
{
    struct cached *f;

    TRY_RETURN(table_get_block(t, filter, LSM_TABLE_FILTER, true, NULL, &f));
    *passes = bloom_may_contain(block_raw(f->block), hash);
    cache_release(f);
    if (t->metrics != NULL) {
        metric_add(&t->metrics->filter_checks, 1);
        metric_add(&t->metrics->filter_negatives, !*passes);
    }
    return STATUS_OK;
}

/* Find the data block that holds the newest version at or below the target's timestamp, if the
 * table has one; *out is NULL if it cannot. */
static status find_data_block(struct lsm_table *t, enum table_part part,
                              const struct page_target *target, uint64_t hash, struct cached **out)
{
    const struct block *index = t->parts[part].root;
    struct cached      *pinned = NULL;
    struct block_child  child;
    bool                passes = index != NULL;

    *out = NULL;
    for (unsigned level = t->parts[part].level; level > 0 && passes; level--) {
        struct cached *next = NULL;
        status         st = STATUS_OK;

        passes = find_child(index, target, &child);
        if (passes && level == 2)
            st = filter_lets_pass(t, &child.filter, hash, &passes);
        if (st_ok(st) && passes)
            st = table_get_block(t, &child.block, (int)level - 1, true, NULL, &next);
        cache_release(pinned);
        TRY_RETURN(st);
        pinned = next;
        index = next != NULL ? next->block : NULL;
    }
    if (pinned != NULL && part == TABLE_NEWEST) {
        t->last_repeats = child.block.offset == t->last_block;
        t->last_block = child.block.offset;
    }
    *out = pinned;
    return STATUS_OK;
}

/* Finds the first entry at or after the target, in the block *out, which is NULL if the table lacks
 * the key. Lookups in key order, as in a large UPDATE, skip the index and the filter. */
static status find_entry(struct lsm_table *t, enum table_part part,
                         const struct page_target *target, uint64_t hash, struct cached **out,
                         unsigned *pos)
{
    if (t->last_repeats && part == TABLE_NEWEST) {
        *out = cache_get(t->cache, t->seal.number, t->last_block);
        *pos = *out != NULL ? block_lower_bound((*out)->block, target) : 0;
        if (*pos > 0 && *pos < block_count((*out)->block))
            return STATUS_OK;
        cache_release(*out);
        t->last_repeats = false;
    }
    TRY_RETURN(find_data_block(t, part, target, hash, out));
    if (*out != NULL)
        *pos = block_lower_bound((*out)->block, target);
    return STATUS_OK;
}

/* Decodes the entry at `pos`. For an out-of-line value, the value block is pinned instead of the
 * data block. */
static status take_entry(struct lsm_table *t, struct cached *data, unsigned pos, slice key,
                         struct lsm_table_value *out)
{
    struct block_handle value_handle;
    struct cached      *value;

    out->entry = (struct lsm_entry){.key = key,
                                    .ts = t->seal.global_ts != 0 ? t->seal.global_ts
                                                                 : block_ts(data->block, pos),
                                    .kind = LSM_VALUE};
    out->found = true;
    out->pinned = data;
    out->pos = pos;
    out->table = t;
    if (data->block->has_columns)
        return STATUS_OK;
    out->entry.kind = block_kind(page_info(block_page(data->block), pos));
    if (!block_value(data->block, pos, &out->entry.value, &value_handle))
        return STATUS_OK;
    TRY_RETURN(table_get_block(t, &value_handle, LSM_TABLE_VALUE, true, NULL, &value));
    cache_release(data);
    out->pinned = value;
    out->entry.value = block_raw(value->block);
    return STATUS_OK;
}

/* Finds the part's newest version of the key at or below the stored timestamp `ts`. *out is NULL if
 * there is none. */
static status find_version(struct lsm_table *t, enum table_part part, slice key, uint64_t hash,
                           hlc_ts ts, struct cached **out, unsigned *pos)
{
    TRY_RETURN(find_entry(t, part, &(struct page_target){key, ts}, hash, out, pos));
    if (*out != NULL &&
        (*pos == block_count((*out)->block) || !block_key_is((*out)->block, *pos, key))) {
        cache_release(*out);
        *out = NULL;
    }
    return STATUS_OK;
}

/* The history has the key only if the newest part has it too, or if its tombstone is buried. */
static status find_in_parts(struct lsm_table *t, slice key, uint64_t hash, hlc_ts ts,
                            struct cached **out, unsigned *pos)
{
    if (t->parts[TABLE_HISTORY].root == NULL)
        return find_version(t, TABLE_NEWEST, key, hash, ts, out, pos);
    TRY_RETURN(find_version(t, TABLE_NEWEST, key, hash, HLC_TS_MAX, out, pos));
    if (*out != NULL ? block_ts((*out)->block, *pos) <= ts : t->properties.buried == 0)
        return STATUS_OK;
    cache_release(*out);
    return find_version(t, TABLE_HISTORY, key, hash, ts, out, pos);
}

status lsm_table_get(struct lsm_table *t, slice key, uint64_t hash, hlc_ts ts,
                     struct lsm_table_value *out)
{
    struct cached *data;
    unsigned       pos = 0;
    status         st;

    out->found = false;
    out->pinned = NULL;
    TRY_RETURN(find_in_parts(t, key, hash, table_stored_ts(t, ts), &data, &pos));
    if (data == NULL)
        return STATUS_OK;
    st = take_entry(t, data, pos, key, out);
    if (!st_ok(st)) {
        cache_release(data);
        out->found = false;
        out->pinned = NULL;
    }
    return st;
}

/* Pins the row chunk instead of the group. */
static status load_from_group(struct lsm_table_value *v)
{
    struct chunk_place p = row_group_find_row(block_columns(v->pinned->block), v->pos);

    lsm_table_value_release(v);
    TRY_RETURN(table_get_chunk(v->table, &p, true, NULL, &v->pinned));
    v->entry.value = chunk_value(v->pinned->block, &p, v->pos);
    return STATUS_OK;
}

status lsm_table_value_load(struct lsm_table_value *v, struct buf *scratch)
{
    const struct block *b = v->pinned->block;

    if (!b->has_columns)
        return STATUS_OK;
    if (b->is_group)
        return load_from_group(v);
    column_block_prefetch(block_columns(b), v->pos);
    v->entry.value = block_rebuild_value(b, v->pos, scratch);
    return STATUS_OK;
}

void lsm_table_value_release(struct lsm_table_value *v)
{
    cache_release(v->pinned);
    v->pinned = NULL;
}

/* ---- for table_walk.c ---- */

status lsm_table_block(struct lsm_table *t, const struct block_handle *h, int kind,
                       struct block **out)
{
    return load_block(t, h, kind, NULL, out);
}

const struct table_footer *lsm_table_footer(const struct lsm_table *t)
{
    return &t->footer;
}

const char *lsm_table_file_path(const struct lsm_table *t)
{
    return file_handle_path(&t->file);
}

struct heap *lsm_table_heap(const struct lsm_table *t)
{
    return t->heap;
}
