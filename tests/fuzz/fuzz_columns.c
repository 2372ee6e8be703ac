/* Column blocks. The input is tried as a block: if it passes the check, all its rows can be read
 * and found. It is also tried as sized values: if they become a block, that gives the same bytes
 * back. The same goes for row groups and their chunks. */
#include <stdlib.h>

#include "base/assert.h"
#include "base/hmap.h"
#include "storage/column_loops.h"
#include "storage/lsm/sstable/column_builder.h"
#include "storage/lsm/sstable/row_group.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

extern const unsigned fuzz_seeds;
const unsigned        fuzz_seeds = 2000;

static void read_numbers(const struct column_block *b, const struct stored_column *c)
{
    int64_t         numbers[COLUMN_BLOCK_ROWS_MAX];
    struct row_mask mask;

    memset(&mask, 0xff, sizeof mask);
    column_unpack(b, c, 0, b->count, numbers);
    column_select(b, c, numbers[0], numbers[0], &mask);
    for (size_t pos = 0; pos < b->count; pos++) {
        ASSERT(numbers[pos] >= c->least && numbers[pos] <= c->greatest);
        ASSERT((mask.words[pos / 32] >> pos % 32 & 1) == (numbers[pos] == numbers[0]));
    }
}

/* `from` has the entries that it was built of, or is NULL. */
static void read_block(const struct column_block *b, const struct column_builder *from)
{
    char                  *scratch = malloc(b->value_buffer_size);
    SCOPED(buf) struct buf key = {0};

    for (size_t pos = 0; pos < b->count; pos++) {
        slice value = column_block_value(b, pos, scratch);
        bool  is_equal;

        ASSERT(value.size <= b->value_buffer_size);
        ASSERT(from == NULL || slice_eq(value, column_builder_entry(from, pos).value));
        column_block_prefetch(b, pos);
        buf_set(&key, column_block_prefix(b));
        buf_append_slice(&key, column_string(b, &b->keys, pos));
        ASSERT(column_block_find(b, buf_slice(&key), &is_equal) == pos && is_equal);
    }
    for (size_t i = 0; i < b->field_count; i++) {
        if (b->fields[i].encoding != COLUMN_STRINGS)
            read_numbers(b, &b->fields[i]);
    }
    free(scratch);
}

static void read_chunk(const struct column_block *b)
{
    const struct stored_column *c = b->fields;
    static volatile char        sum;

    if (c->encoding != COLUMN_STRINGS)
        read_numbers(b, c);
    for (size_t pos = 0; pos < b->count && c->encoding >= COLUMN_STRINGS; pos++) {
        slice s = column_string(
            b, c, c->encoding == COLUMN_STRINGS ? pos : (size_t)column_number(b, c, pos));

        sum ^= s.size > 0 && column_has(b, c, pos) ? s.data[0] ^ s.data[s.size - 1] : 0;
    }
}

static void read_directory(const struct column_block *g, size_t size)
{
    status st = row_group_check(g, size);

    for (unsigned pos = 0; st_ok(st) && pos < g->count; pos++) {
        struct chunk_place p = row_group_find_row(g, pos);

        ASSERT(p.field == NULL && p.from <= pos && pos < p.to && p.to <= g->count);
    }
    st_clear(st);
}

/* From a copy of its own size, so that a sanitizer sees its end. */
static void try_block(slice raw, const struct column_builder *from)
{
    void  *copy = memcpy(malloc(raw.size), raw.data, raw.size);
    status st = column_block_check(slice_make(copy, raw.size));

    if (!st_ok(st))
        ASSERT(from == NULL && status_code(st) == ST_CORRUPT);
    else if (is_row_group(copy))
        read_directory(copy, raw.size);
    else
        read_block(copy, from);
    st_clear(st);
    st = chunk_check(slice_make(copy, raw.size));
    if (st_ok(st))
        read_chunk(copy);
    st_clear(st);
    free(copy);
}

struct chunk_file {
    struct chunk_sink base;
    struct buf        bytes;
};

static struct block_handle put_chunk(struct chunk_sink *sink, slice content, UNUSED bool is_column)
{
    struct buf *bytes = &CONTAINER_OF(sink, struct chunk_file, base)->bytes;

    buf_append_slice(bytes, content);
    return (struct block_handle){bytes->size - content.size, (uint32_t)content.size,
                                 (uint32_t)content.size};
}

/* Changes a byte that depends on the input, so that the corpus needs no such blocks of its own. */
static void try_changed(slice raw, uint64_t hash)
{
    char *copy = memcpy(malloc(raw.size), raw.data, raw.size);

    copy[hash % raw.size] ^= (char)(1 << (hash >> 61));
    try_block(slice_make(copy, raw.size), NULL);
    free(copy);
}

static void check_chunk(const struct column_builder *from, const struct chunk_place *p, slice raw)
{
    struct block *b = block_new(NULL, (uint32_t)raw.size);

    memcpy(b->raw, raw.data, raw.size);
    ASSERT(st_ok(block_load_chunk(b)) && st_ok(chunk_check_place(b, p)));
    read_chunk(block_columns(b));
    for (unsigned pos = p->from; p->field == NULL && pos < p->to; pos++)
        ASSERT(slice_eq(chunk_value(b, p, pos), column_builder_entry(from, pos).value));
    heap_free(b);
}

static void try_group(struct column_builder *b)
{
    struct chunk_file          file = {.base = {put_chunk, 256}};
    SCOPED(buf) struct buf     header = {0};
    const struct column_block *g;
    uint64_t                   hash;

    if (!column_builder_write_group(b, 0, column_builder_count(b), &file.base, &header)) {
        ASSERT(file.bytes.size == 0);
        return;
    }
    g = (const void *)header.data;
    hash = hash_bytes(file.bytes.data, file.bytes.size, 0);
    ASSERT(st_ok(column_block_check(buf_slice(&header))) && st_ok(row_group_check(g, header.size)));
    try_changed(buf_slice(&header), hash);
    for (size_t i = 0; i < row_group_chunk_count(g); i++) {
        struct chunk_place p = row_group_chunk(g, i);
        slice              raw = slice_make(file.bytes.data + p.handle.offset, p.handle.size);

        if (raw.size == 0)
            continue;
        check_chunk(b, &p, raw);
        try_changed(raw, hash_u64(hash + i));
    }
    buf_deinit(&file.bytes);
}

static void try_values(slice rest)
{
    struct column_builder *b = column_builder_new(32 << 10);
    SCOPED(buf) struct buf block = {0};
    char                   key[3] = {LSM_SPACE_DATA};
    struct lsm_entry       e = {.key = slice_make(key, sizeof key), .kind = LSM_VALUE};

    while (!column_builder_is_full(b, false) && take_sized(&rest, &e.value)) {
        put_u16be(key + 1, (uint16_t)++e.ts);
        if (column_builder_takes(&e, false))
            column_builder_add(b, &e);
        if (e.ts == UINT16_MAX)
            break;
    }
    if (column_builder_count(b) > 0 &&
        column_builder_write(b, 0, column_builder_count(b), &block) == COLUMNS_WRITTEN)
        try_block(buf_slice(&block), b);
    if (column_builder_count(b) > 0)
        try_group(b);
    column_builder_free(b);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size == 0)
        return 0;
    try_block(slice_make(data, size), NULL);
    try_values(slice_make(data, size));
    return 0;
}
