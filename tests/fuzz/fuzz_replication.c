/* Any bytes as a replication command, as a connection string, and as pgoutput messages, each with one
 * byte for its size. An accepted event has one value for each column. */
#include "base/assert.h"
#include "pgwire/replication_command.h"
#include "subscriber/conninfo.h"
#include "subscriber/pgoutput_reader.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

const unsigned fuzz_seeds = 2000;

static void check_tuple(slice tuple, const struct stream_relation *r)
{
    struct tuple_value v;
    size_t             count = 0;

    while (tuple_take(&tuple, &v))
        count++;
    ASSERT(tuple.size == 0 && count == r->column_count);
}

static void read_messages(struct heap *heap, slice input)
{
    struct pgoutput_reader reader;
    struct stream_change   c;
    slice                  message;

    pgoutput_reader_init(&reader, heap);
    while (take_sized(&input, &message)) {
        status st = pgoutput_read(&reader, message, &c);

        if (st_ok(st) && (c.kind == CHANGE_INSERT || c.kind == CHANGE_UPDATE))
            check_tuple(c.after, c.relations[0]);
        if (st_ok(st) && (c.kind == CHANGE_DELETE || c.before.size > 0))
            check_tuple(c.before, c.relations[0]);
        st_clear(st);
    }
    pgoutput_reader_deinit(&reader);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct heap               *heap = heap_new();
    struct arena              *a = arena_new(heap, NULL);
    const char                *text = arena_cstr(a, slice_make(data, size));
    struct replication_command command = {0};
    struct conninfo            info;
    status                     st = replication_command_parse(a, slice_cstr(text), &command);

    ASSERT(!st_ok(st) || command.verb == IDENTIFY_SYSTEM || command.slot.name != NULL);
    st_clear(st);
    st = conninfo_parse(a, text, &info);
    if (st_ok(st)) {
        st = conninfo_check_allowed(&info, &(struct allowed_sources){0});
        ASSERT(!st_ok(st));
    }
    st_clear(st);
    st_clear(allowed_sources_check(&(struct allowed_sources){&text, 1}));
    read_messages(heap, slice_make(data, size));
    arena_free(a);
    ASSERT(heap_used(heap) == 0);
    heap_destroy(heap);
    return 0;
}
