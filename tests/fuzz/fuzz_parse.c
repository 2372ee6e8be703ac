/* Any text gives statements or a status: the guard lets nothing through that overflows a stack.
 * Parsing its statements one by one finds the same statements, or the same error. */
#include "base/assert.h"
#include "base/utf8.h"
#include "sql/parse/parse.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

const unsigned fuzz_seeds = 200;

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct heap        *heap = heap_new();
    struct arena       *a = arena_new(heap, NULL);
    struct parse_result whole, apart;
    status              st = parse_statements(NULL, a, slice_make(data, size), &whole);
    status              other = parse_query(NULL, a, slice_make(data, size), &apart);

    ASSERT(status_code(st) == status_code(other));
    if (st_ok(st)) {
        ASSERT(whole.count == apart.count);
        for (size_t i = 0; i < whole.count; i++)
            ASSERT(whole.statements[i].location == apart.statements[i].location);
    } else if (utf8_is_valid(slice_make(data, size), &(size_t){0})) {
        ASSERT(status_fields(st)->position == status_fields(other)->position);
    }
    st_clear(st);
    st_clear(other);
    arena_free(a);
    heap_destroy(heap);
    return 0;
}
