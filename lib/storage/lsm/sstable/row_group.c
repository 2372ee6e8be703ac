#include "storage/lsm/sstable/row_group.h"

#include "base/search.h"

/* | offset of the first chunk u64 | { end u32, raw size u32 } for each chunk |
 * | end row u16 for each row chunk | */
enum { START_SIZE = 8, EXTENT_SIZE = 8, END_ROW_SIZE = 2 };

static size_t extent_at(const struct column_block *g, size_t chunk)
{
    return g->directory + START_SIZE + chunk * EXTENT_SIZE;
}

static size_t end_row_at(const struct column_block *g, size_t row_chunk)
{
    return extent_at(g, row_group_chunk_count(g)) + row_chunk * END_ROW_SIZE;
}

static uint64_t start_of(const struct column_block *g)
{
    return get_u64le(column_block_at(g, g->directory));
}

static uint32_t end_of(const struct column_block *g, size_t chunk)
{
    return get_u32le(column_block_at(g, extent_at(g, chunk)));
}

static unsigned end_row_of(const struct column_block *g, size_t row_chunk)
{
    return get_u16le(column_block_at(g, end_row_at(g, row_chunk)));
}

size_t row_group_directory_size(const struct column_block *g)
{
    return end_row_at(g, g->row_chunk_count) - g->directory;
}

void row_group_put_chunk(struct column_block *g, size_t chunk, const struct chunk_place *p)
{
    char *bytes = (char *)g;

    if (chunk == 0)
        put_u64le(bytes + g->directory, p->handle.offset);
    ASSERT(p->handle.offset == start_of(g) + (chunk > 0 ? end_of(g, chunk - 1) : 0));
    put_u32le(bytes + extent_at(g, chunk),
              (uint32_t)(p->handle.offset + p->handle.size - start_of(g)));
    put_u32le(bytes + extent_at(g, chunk) + 4, p->handle.raw_size);
    if (chunk >= g->field_count)
        put_u16le(bytes + end_row_at(g, chunk - g->field_count), (uint16_t)p->to);
}

struct chunk_place row_group_chunk(const struct column_block *g, size_t chunk)
{
    uint32_t           from = chunk > 0 ? end_of(g, chunk - 1) : 0;
    struct chunk_place p = {
        .handle = {.offset = start_of(g) + from,
                   .size = end_of(g, chunk) - from,
                   .raw_size = get_u32le(column_block_at(g, extent_at(g, chunk) + 4))},
        .to = g->count};

    if (chunk < g->field_count) {
        p.field = &g->fields[chunk];
        return p;
    }
    chunk -= g->field_count;
    p.from = chunk > 0 ? end_row_of(g, chunk - 1) : 0;
    p.to = end_row_of(g, chunk);
    return p;
}

struct chunk_place row_group_find_row(const struct column_block *g, unsigned pos)
{
    size_t at;

    ASSERT(pos < g->count);
    LOWER_BOUND(at, g->row_chunk_count, end_row_of(g, at) <= pos);
    return row_group_chunk(g, g->field_count + at);
}

static bool chunks_are_sound(const struct column_block *g)
{
    for (size_t i = 0; i < row_group_chunk_count(g); i++) {
        struct chunk_place p = row_group_chunk(g, i);
        bool               is_uncopied = p.field != NULL && p.field->encoding == COLUMN_UNCOPIED;

        if (p.from >= p.to || p.handle.size > end_of(g, i) || (p.handle.size == 0) != is_uncopied ||
            p.handle.raw_size > CHUNK_SIZE_MAX)
            return false;
    }
    return start_of(g) <= INT64_MAX && end_row_of(g, g->row_chunk_count - 1u) == g->count;
}

status row_group_check(const struct column_block *g, size_t size)
{
    if (g->row_chunk_count == 0 || g->directory + row_group_directory_size(g) > size ||
        !chunks_are_sound(g))
        return status_new(ST_CORRUPT, "the directory of the row group is damaged");
    return STATUS_OK;
}

static bool is_as_described(const struct stored_column *c, const struct stored_column *said)
{
    return c->number == said->number && c->syntax == said->syntax &&
           c->encoding == said->encoding && c->scale == said->scale && c->least == said->least &&
           c->greatest == said->greatest && (c->presence != 0) == (said->presence != 0);
}

status chunk_check_place(const struct block *b, const struct chunk_place *p)
{
    static const struct stored_column values = {.syntax = FIELD_SIZED, .encoding = COLUMN_STRINGS};
    const struct column_block        *c = block_columns(b);

    if (b->is_chunk && c->count == p->to - p->from &&
        is_as_described(c->fields, p->field != NULL ? p->field : &values))
        return STATUS_OK;
    return status_new(ST_CORRUPT, "the chunk does not match its row group");
}
