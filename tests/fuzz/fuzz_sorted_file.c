/* Sorted files come from other nodes. One that a replica accepts becomes a table with the entries
 * that it expands to, and can be divided at any key. */
#include "base/assert.h"
#include "storage/lsm/sorted_file_table.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

const unsigned fuzz_seeds = 500;

static size_t count_entries(slice file, slice start, slice end)
{
    SCOPED(buf) struct buf clipped = {0}, entries = {0};
    struct sorted_item     item;
    size_t                 count = 0;
    status                 st = sorted_file_clip(file, start, end, &clipped);

    ASSERT(st_ok(st));
    st = sorted_file_expand(buf_slice(&clipped), SLICE_EMPTY, SLICE_EMPTY, &entries);
    ASSERT(st_ok(st));
    for (slice rest = buf_slice(&entries); sorted_file_take(&rest, &item); count++)
        ASSERT(item.raw_size == 0 && key_is_within(item.first, start, end));
    return count;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    slice                   file = slice_make(data, size), middle = slice_from(file, size / 2);
    struct table_writer    *w = table_writer_new(&(struct table_options){0});
    struct table_properties p;
    status                  st = sorted_file_write_table(file, w);

    if (st_ok(st)) {
        table_writer_finish(w, &p);
        ASSERT(p.entries ==
               count_entries(file, SLICE_EMPTY, middle) + count_entries(file, middle, SLICE_EMPTY));
    }
    ASSERT(st_ok(st) || status_code(st) == ST_CORRUPT);
    st_clear(st);
    table_writer_free(w);
    return 0;
}
