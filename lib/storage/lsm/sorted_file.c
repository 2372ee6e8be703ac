/* The format of sorted files, and their conversion from and to SSTables. */
#include "storage/lsm/sorted_file_table.h"

enum {
    BLOCK_TAG = 0x80,
    OP_OVERHEAD = 10, /* the usual bytes of a batch operation, besides its key and value */
    STORED_TS = 1,    /* of single entries in a table; the global timestamp overrides it */
};

static status damaged(void)
{
    return status_new(ST_CORRUPT, "a sorted file is damaged");
}

/* ---- items ---- */

static bool take_block(slice *rest, struct sorted_item *out)
{
    uint64_t batch_size, raw_size;

    *rest = slice_from(*rest, 1);
    if (!take_sized(rest, &out->first) || !take_sized(rest, &out->last) ||
        !take_varint(rest, &batch_size) || !take_varint(rest, &raw_size) ||
        !take_sized(rest, &out->value))
        return false;
    out->batch_size = batch_size;
    out->raw_size = (uint32_t)raw_size;
    return out->first.size > 0 && slice_cmp(out->first, out->last) <= 0 && batch_size > 0 &&
           batch_size <= ENGINE_BATCH_SIZE_MAX && raw_size > 0 && raw_size <= BLOCK_SIZE_MAX &&
           out->value.size > 1 && out->value.size <= raw_size + 1;
}

static bool take_entry(slice *rest, struct sorted_item *out)
{
    size_t          size = rest->size;
    struct batch_op op;

    if (!batch_take_op(rest, &op))
        return false;
    out->first = out->last = op.key;
    out->value = op.value;
    out->batch_size = size - rest->size;
    out->is_tombstone = op.kind == BATCH_DELETE;
    return op.kind == BATCH_PUT || op.kind == BATCH_DELETE;
}

bool sorted_file_take(slice *file, struct sorted_item *out)
{
    slice rest = *file;

    *out = (struct sorted_item){.raw_size = 0};
    if (rest.size == 0 ||
        !((uint8_t)rest.data[0] == BLOCK_TAG ? take_block(&rest, out) : take_entry(&rest, out)))
        return false;
    out->bytes = slice_make(file->data, file->size - rest.size);
    *file = rest;
    return true;
}

void sorted_file_skip(slice *file, slice key)
{
    struct sorted_item item;

    for (slice rest = *file; sorted_file_take(&rest, &item) && slice_cmp(item.last, key) < 0;)
        *file = rest;
}

bool sorted_file_summarize(slice file, struct sorted_summary *out)
{
    struct sorted_item item;

    *out = (struct sorted_summary){.size = file.size};
    while (sorted_file_take(&file, &item)) {
        if (slice_cmp(out->last, item.first) >= 0)
            return false;
        if (out->first.size == 0)
            out->first = item.first;
        out->last = item.last;
        out->batch_size += item.batch_size;
    }
    return file.size == 0;
}

status sorted_file_put(struct buf *file, slice key, bool is_tombstone, slice value)
{
    struct engine_batch b = {.ops = *file};
    status              st =
        is_tombstone ? engine_batch_delete(&b, key, 0) : engine_batch_put(&b, key, 0, value);

    *file = b.ops;
    return st;
}

/* ---- blocks ---- */

/* Decodes one block at a time. A zeroed reader is ready. */
struct block_reader {
    struct block_codec *codec;
    struct block       *block;
    struct block_cursor at;
};

static void block_reader_scoped_end(struct block_reader *r)
{
    block_cursor_deinit(&r->at);
    heap_free(r->block);
    block_codec_free(r->codec);
}

static struct block_codec *codec_of(struct block_reader *r)
{
    if (r->codec == NULL)
        r->codec = block_codec_new(NULL);
    return r->codec;
}

static status load(struct block_reader *r, slice content, uint32_t raw_size)
{
    heap_free(r->block);
    r->block = block_new(NULL, raw_size);
    if (r->block == NULL)
        return STATUS_OOM;
    TRY_RETURN(block_decompress(codec_of(r), content, r->block));
    TRY_RETURN(block_load(r->block, 0));
    block_cursor_set(&r->at, r->block);
    return STATUS_OK;
}

static slice current_key(const struct block_reader *r)
{
    return slice_from(r->at.entry.key, 1);
}

/* Whether the block is valid in any table with a global timestamp. */
static bool is_portable(const struct block *b)
{
    const struct page *p = block_page(b);

    if (b->has_columns)
        return !b->is_group && block_columns(b)->times.least != 0 &&
               (hlc_ts)block_columns(b)->times.greatest != HLC_TS_MAX;
    for (unsigned i = 0; i < p->count; i++) {
        if ((page_info(p, i) & (PAGE_OUT_OF_LINE | PAGE_CLEARED)) != 0 || block_ts(b, i) == 0 ||
            block_ts(b, i) == HLC_TS_MAX ||
            (i > 0 && slice_eq(page_suffix(p, i - 1), page_suffix(p, i))))
            return false;
    }
    return true;
}

static bool has_key_at(struct block_reader *r, unsigned pos, slice key)
{
    block_cursor_move(&r->at, pos);
    return r->at.entry.key.data[0] == LSM_SPACE_DATA && slice_eq(current_key(r), key);
}

/* Validates the item's block, and moves to its first entry. */
static status open_item(struct block_reader *r, const struct sorted_item *item)
{
    TRY_RETURN(load(r, item->value, item->raw_size));
    return is_portable(r->block) && has_key_at(r, block_count(r->block) - 1, item->last) &&
                   has_key_at(r, 0, item->first)
               ? STATUS_OK
               : damaged();
}

static status put_current(struct block_reader *r, struct buf *out)
{
    block_cursor_load(&r->at);
    return sorted_file_put(out, current_key(r), r->at.entry.kind == LSM_TOMBSTONE,
                           r->at.entry.value);
}

/* ---- clipping and expanding ---- */

static status copy_span(slice file, slice start, slice end, bool keeps_blocks, struct buf *out)
{
    SCOPED(block_reader) struct block_reader r = {0};
    struct sorted_item                       item;

    for (sorted_file_skip(&file, start); sorted_file_take(&file, &item);) {
        if (!key_is_below(item.first, end))
            return STATUS_OK;
        if (item.raw_size == 0 ||
            (keeps_blocks && slice_cmp(item.first, start) >= 0 && key_is_below(item.last, end))) {
            buf_append_slice(out, item.bytes);
            continue;
        }
        TRY_RETURN(open_item(&r, &item));
        for (; r.at.valid; block_cursor_next(&r.at))
            if (key_is_within(current_key(&r), start, end))
                TRY_RETURN(put_current(&r, out));
    }
    return file.size == 0 ? STATUS_OK : damaged();
}

status sorted_file_clip(slice file, slice start, slice end, struct buf *out)
{
    return copy_span(file, start, end, true, out);
}

status sorted_file_expand(slice file, slice start, slice end, struct buf *out)
{
    return copy_span(file, start, end, false, out);
}

status sorted_file_take_batch(slice *file, size_t batch_size, hlc_ts ts, struct engine_batch *out)
{
    SCOPED(buf) struct buf ops = {0};
    slice                  some = *file;
    struct sorted_item     item;

    for (size_t size = 0; size < batch_size && file->size > 0; size += item.batch_size)
        if (!sorted_file_take(file, &item))
            return damaged();
    some.size -= file->size;
    TRY_RETURN(sorted_file_expand(some, SLICE_EMPTY, SLICE_EMPTY, &ops));
    engine_batch_reset(out);
    TRY_RETURN(engine_batch_append_encoded(out, buf_slice(&ops)));
    engine_batch_restamp(out, ts);
    return STATUS_OK;
}

/* ---- from a table ---- */

static void put_block(struct block_reader *r, slice content, struct buf *out)
{
    const struct block *b = r->block;
    size_t              count = block_count(b);

    buf_put_u8(out, BLOCK_TAG);
    block_cursor_first(&r->at);
    buf_put_sized(out, current_key(r));
    block_cursor_last(&r->at);
    buf_put_sized(out, current_key(r));
    buf_put_varint(out, b->has_columns ? block_columns(b)->entry_bytes + count * OP_OVERHEAD
                                       : b->content_size + count * block_page(b)->prefix_size);
    buf_put_varint(out, b->raw_size);
    buf_put_sized(out, content);
}

status sorted_file_put_chunk(struct buf *file, const struct table_seal *seal,
                             const struct lsm_table_chunk *chunk)
{
    SCOPED(block_reader) struct block_reader r = {0};

    for (size_t i = 0; i < chunk->count; i++) {
        const struct block_handle *h = &chunk->blocks[i];
        slice stored = slice_make(chunk->bytes.data + (h->offset - chunk->offset), h->size),
              content;

        TRY_RETURN(block_unseal(codec_of(&r), seal, h, stored, &content));
        TRY_RETURN(load(&r, content, h->raw_size));
        put_block(&r, content, file);
    }
    return STATUS_OK;
}

/* ---- to a table ---- */

status sorted_file_write_table(slice file, struct table_writer *w)
{
    SCOPED(block_reader) struct block_reader r = {0};
    SCOPED(buf) struct buf                   key = {0};
    struct sorted_summary                    all;
    struct sorted_item                       item;

    if (!sorted_file_summarize(file, &all) || file.size == 0)
        return damaged();
    buf_put_u8(&key, LSM_SPACE_DATA);
    while (sorted_file_take(&file, &item)) {
        if (item.raw_size != 0)
            TRY_RETURN(open_item(&r, &item));
        if (w == NULL)
            continue;
        if (item.raw_size != 0) {
            table_writer_add_block(w, &r.at, item.value);
            continue;
        }
        buf_cut(&key, 1);
        buf_append_slice(&key, item.first);
        table_writer_add(w, &(struct lsm_entry){buf_slice(&key), STORED_TS,
                                                item.is_tombstone ? LSM_TOMBSTONE : LSM_VALUE,
                                                item.value});
    }
    return STATUS_OK;
}
