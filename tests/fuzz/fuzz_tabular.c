/* A file for `linera-dump import`, behind two bytes of options. Every row that comes out is a good
 * line for COPY, and a record is cut the same wherever a chunk of the file ends. */
#include "base/utf8.h"
#include "dump/tabular/import.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

struct fuzzed {
    struct byte_source source;
    struct import_sink sink;
    slice              file, rest;
    size_t             columns;
    uint64_t           line;
};

static status fuzzed_read(struct byte_source *source, void *to, size_t size, size_t *got)
{
    struct fuzzed *f = CONTAINER_OF(source, struct fuzzed, source);

    *got = MIN(size, f->rest.size);
    memcpy(to, f->rest.data, *got);
    f->rest = slice_from(f->rest, *got);
    return STATUS_OK;
}

static status fuzzed_rewind(struct byte_source *source)
{
    struct fuzzed *f = CONTAINER_OF(source, struct fuzzed, source);

    f->rest = f->file;
    return STATUS_OK;
}

static status fuzzed_begin(struct import_sink *sink, const struct target *columns, size_t count)
{
    struct fuzzed *f = CONTAINER_OF(sink, struct fuzzed, sink);

    f->columns = count;
    f->line = 0;
    for (size_t i = 0; i < count; i++) {
        slice name = slice_cstr(columns[i].name);

        ASSERT(name.size > 0 && name.size <= 63 && utf8_is_valid(name, NULL));
        for (size_t j = 0; j < i; j++)
            ASSERT(strcmp(columns[i].name, columns[j].name) != 0);
    }
    return STATUS_OK;
}

static status fuzzed_reject(struct import_sink *sink, uint64_t line, const char *reason, slice raw)
{
    struct fuzzed *f = CONTAINER_OF(sink, struct fuzzed, sink);

    (void)raw;
    ASSERT(line >= f->line);
    ASSERT(utf8_is_valid(slice_cstr(reason), NULL) && strpbrk(reason, "\n\x1b") == NULL);
    f->line = line;
    return STATUS_OK;
}

static status fuzzed_row(struct import_sink *sink, uint64_t line, slice data, slice raw)
{
    size_t cells = 1;

    ASSERT(data.size > 0 && data.data[data.size - 1] == '\n' && utf8_is_valid(data, NULL));
    for (size_t i = 0; i + 1 < data.size; i++) {
        ASSERT(data.data[i] != '\0' && data.data[i] != '\n' && data.data[i] != '\r');
        cells += data.data[i] == '\t';
    }
    ASSERT(cells == CONTAINER_OF(sink, struct fuzzed, sink)->columns);
    return fuzzed_reject(sink, line, "", raw);
}

static status fuzzed_abandon(struct import_sink *sink)
{
    (void)sink;
    return STATUS_OK;
}

/* `d` NULL: JSON. */
static void check_cuts(const struct csv_dialect *d, slice text)
{
    static struct record        whole, part;
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
    enum split                  result =
        d != NULL ? csv_split(d, text, true, a, &whole) : json_split(text, true, a, &whole);

    ASSERT(result != SPLIT_MORE && whole.size <= text.size);
    for (slice cut = {text.data, 0}; cut.size <= MIN(text.size, (size_t)200); cut.size++) {
        enum split early =
            d != NULL ? csv_split(d, cut, false, a, &part) : json_split(cut, false, a, &part);

        if (early == SPLIT_MORE)
            continue;
        ASSERT(early == result && part.size == whole.size && part.fault == whole.fault);
        for (size_t i = 0; early == SPLIT_DONE && i < whole.count; i++)
            ASSERT(part.cells[i].kind == whole.cells[i].kind &&
                   slice_eq(part.cells[i].text, whole.cells[i].text));
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct target targets[] = {
        {.name = "a", .type = "integer", .type_class = TYPE_CLASS_INTEGER, .digits = DIGITS_ANY},
        {.name = "b", .type = "money", .type_class = TYPE_CLASS_MONEY, .digits = 2},
        {.name = "c", .type = "timestamptz", .type_class = TYPE_CLASS_TIMESTAMPTZ, .digits = 6},
        {.name = "d", .type = "text[]", .type_class = TYPE_CLASS_ARRAY, .digits = DIGITS_ANY},
    };
    SCOPED(buf) struct buf notes = {0};

    if (size < 2)
        return 0;
    struct import_options o = {
        .table_exists = data[0] & 1,
        .targets = targets,
        .target_count = data[0] & 1 ? ARRAY_LEN(targets) : 0,
        .pads_rows = data[0] & 2,
        .guard = data[0] & 4 ? GUARD_FORMULAS : GUARD_NONE,
        .rows_in = data[0] & 8 ? "data" : NULL,
        .row_size_max = data[0] & 16 ? 64 : 0,
        .has_skip = data[0] & 128,
        .skip = data[0] >> 7,
        .date_order = data[1] & 3,
        .decimal_mark = data[1] & 4 ? ',' : 0,
        .has_quoting = data[1] & 8,
        .quoting = data[1] & 8 ? (data[1] >> 4) % (QUOTING_COPY + 1) : QUOTING_DOUBLE,
    };
    struct fuzzed f = {{fuzzed_read, fuzzed_rewind},
                       {fuzzed_begin, fuzzed_row, fuzzed_reject, fuzzed_abandon},
                       .file = slice_make(data + 2, size - 2)};

    f.rest = f.file;
    st_clear(import_run(&f.source, &o, &f.sink, &notes));
    ASSERT(utf8_is_valid(buf_slice(&notes), NULL));
    check_cuts(&(struct csv_dialect){',', o.quoting, o.pads_rows}, f.file);
    check_cuts(NULL, f.file);
    return 0;
}
