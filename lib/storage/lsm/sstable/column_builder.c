#include "storage/lsm/sstable/column_builder.h"

#include "base/assert.h"
#include "base/hmap.h"
#include "storage/knobs.h"
#include "storage/lsm/sstable/row_fields.h"
#include "storage/lsm/sstable/row_group.h"

enum {
    GROUP_VALUE_SIZE_MAX = 4 << 20,
    GROUP_KEY_BYTES = 16 << 10, /* without their prefix; a point read may have to load them */
    SHRINKING_MAX = 4,          /* buffer at most this multiple of the target size */
    ROWS_PER_CODE = 3,          /* minimum for a dictionary to be worth its lookups */
    DICTIONARY_SLOTS = 4 * COLUMN_CODES_MAX,
};

struct gathered {
    hlc_ts   ts;
    uint32_t at; /* of the key in `bytes`; the value follows */
    uint32_t key_size, value_size;
};

struct column_builder {
    size_t            size_target;
    size_t            bytes_target; /* input bytes for a full block, judging by the last one */
    size_t            count, key_bytes;
    struct gathered   entries[COLUMN_BLOCK_ROWS_MAX];
    struct buf        bytes;
    /* Per-row state of the block being written. */
    struct row_fields found;
    slice             values[COLUMN_BLOCK_ROWS_MAX];
    slice             strings[COLUMN_BLOCK_ROWS_MAX];
    int64_t           numbers[COLUMN_BLOCK_ROWS_MAX];
    slice             dictionary[COLUMN_CODES_MAX];
    struct buf        chunk;
};

/* ---- gathering ---- */

struct column_builder *column_builder_new(size_t size_target)
{
    struct column_builder *b = heap_must_alloc(NULL, 1, sizeof *b);

    ASSERT(size_target <= COLUMN_BLOCK_SIZE_MAX / 2 + 16);
    b->size_target = b->bytes_target = size_target;
    buf_init(&b->bytes, NULL);
    buf_init(&b->chunk, NULL);
    return b;
}

void column_builder_free(struct column_builder *b)
{
    if (b == NULL)
        return;
    row_fields_deinit(&b->found);
    buf_deinit(&b->bytes);
    buf_deinit(&b->chunk);
    heap_free(b);
}

bool column_builder_takes(const struct lsm_entry *e, bool may_group)
{
    return e->kind == LSM_VALUE && e->key.data[0] == LSM_SPACE_DATA && e->value.size > 0 &&
           e->value.size <= (may_group ? (size_t)GROUP_VALUE_SIZE_MAX : (size_t)BLOCK_INLINE_MAX);
}

void column_builder_add(struct column_builder *b, const struct lsm_entry *e)
{
    ASSERT(b->count < COLUMN_BLOCK_ROWS_MAX && e->key.size <= COLUMN_BLOCK_KEY_SIZE_MAX);
    b->entries[b->count++] = (struct gathered){.ts = e->ts,
                                               .at = (uint32_t)b->bytes.size,
                                               .key_size = (uint32_t)e->key.size,
                                               .value_size = (uint32_t)e->value.size};
    b->key_bytes += e->key.size;
    buf_append_slice(&b->bytes, e->key);
    buf_append_slice(&b->bytes, e->value);
}

void column_builder_reset(struct column_builder *b)
{
    b->count = b->key_bytes = 0;
    buf_reset(&b->bytes);
}

size_t column_builder_count(const struct column_builder *b)
{
    return b->count;
}

size_t column_builder_size(const struct column_builder *b)
{
    return b->bytes.size * b->size_target / b->bytes_target;
}

static slice key_at(const struct column_builder *b, size_t pos)
{
    return slice_make(b->bytes.data + b->entries[pos].at, b->entries[pos].key_size);
}

static slice value_at(const struct column_builder *b, size_t pos)
{
    const struct gathered *e = &b->entries[pos];

    return slice_make(b->bytes.data + e->at + e->key_size, e->value_size);
}

static size_t prefix_size_of(const struct column_builder *b, size_t from, size_t to)
{
    return slice_common_size(key_at(b, from), key_at(b, to - 1));
}

bool column_builder_is_full(const struct column_builder *b, bool may_group)
{
    if (KNOB_REACHED(b->count, COLUMN_BLOCK_ROWS))
        return true;
    if (!may_group ||
        !KNOB_EXCEEDED((b->bytes.size - b->key_bytes) / MAX(b->count, 1), WIDE_ROW_SIZE))
        return b->bytes.size >= b->bytes_target;
    return KNOB_REACHED(b->bytes.size, ROW_GROUP_SIZE) ||
           b->key_bytes - b->count * prefix_size_of(b, 0, b->count) >= GROUP_KEY_BYTES;
}

bool column_builder_is_wide(const struct column_builder *b, size_t from, size_t to)
{
    size_t size = 0, most = 0;

    for (size_t pos = from; pos < to; pos++) {
        size += b->entries[pos].value_size;
        most = MAX(most, b->entries[pos].value_size);
    }
    return most > BLOCK_INLINE_MAX || size > (to - from) * KNOB(WIDE_ROW_SIZE);
}

struct lsm_entry column_builder_entry(const struct column_builder *b, size_t pos)
{
    ASSERT(pos < b->count);
    return (struct lsm_entry){key_at(b, pos), b->entries[pos].ts, LSM_VALUE, value_at(b, pos)};
}

size_t column_builder_seam(const struct column_builder *b, size_t from, size_t to)
{
    size_t shared = prefix_size_of(b, from, to), pos = from + 1;

    ASSERT(pos < to);
    while (slice_common_size(key_at(b, from), key_at(b, pos)) > shared)
        pos++;
    return pos;
}

/* ---- data areas ----
 *
 * Their offsets overflow if the block grows too large. Such a block is discarded. */

struct writing {
    struct column_builder *builder;
    size_t                 count; /* of rows */
    struct buf            *out;
};

static char *add_area(struct writing *w, size_t size, uint16_t *offset)
{
    char *area = buf_reserve(w->out, size + COLUMN_BLOCK_PADDING);

    *offset = (uint16_t)w->out->size;
    buf_advance(w->out, size);
    return area;
}

/* Writes builder->numbers, which must be within the column's bounds. */
static void write_numbers(struct writing *w, struct stored_column *c)
{
    const int64_t *numbers = w->builder->numbers;
    uint64_t       least = (uint64_t)c->least, span = (uint64_t)c->greatest - least;
    size_t         width = span == 0 ? 0 : span <= UINT8_MAX ? 1 : span <= UINT16_MAX ? 2 : 4;
    char          *area;

    width = span > UINT32_MAX ? 8 : width;
    c->width = (uint8_t)width;
    area = add_area(w, w->count * width, &c->numbers);
    for (size_t row = 0, count = width > 0 ? w->count : 0; row < count; row++)
        put_u64le(area + row * width, (uint64_t)numbers[row] - least);
}

/* `places` tell which rows have a number; NULL: all. */
static void write_signed(struct writing *w, const struct field_place *places,
                         struct stored_column *c)
{
    int64_t *numbers = w->builder->numbers, least = INT64_MAX, greatest = INT64_MIN;

    for (size_t row = 0; row < w->count; row++) {
        if (places != NULL && places[row].to == 0)
            continue;
        least = MIN(least, numbers[row]);
        greatest = MAX(greatest, numbers[row]);
    }
    for (size_t row = 0; places != NULL && row < w->count; row++)
        numbers[row] = places[row].to == 0 ? least : numbers[row];
    c->least = least;
    c->greatest = greatest;
    write_numbers(w, c);
}

static void write_strings(struct writing *w, const slice *strings, size_t count,
                          struct stored_column *c)
{
    size_t size = 0, width = 0, offset; /* `width` is of an offset */
    bool   varies = strings[0].size >= COLUMN_STRIDE_LONG;
    char  *area, *at;

    for (size_t i = 0; i < count; i++) {
        size += strings[i].size;
        varies |= strings[i].size != strings[0].size;
    }
    c->stride = (uint16_t)strings[0].size;
    if (varies) {
        width = w->out->size + 2 * (count + 1) + size > UINT16_MAX ? 4 : 2;
        c->stride = width == 4 ? COLUMN_STRIDE_LONG : COLUMN_STRIDE_VARIES;
    }
    offset = w->out->size + width * (count + 1);
    area = add_area(w, width * (count + 1) + size, &c->strings);
    for (size_t i = 0; varies && i <= count; i++) {
        put_u32le(area + width * i, (uint32_t)offset); /* what follows overwrites any excess */
        offset += i < count ? strings[i].size : 0;
    }
    at = area + width * (count + 1);
    for (size_t i = 0; i < count; at += strings[i++].size)
        memcpy(at, strings[i].data, strings[i].size);
}

static void write_presence(struct writing *w, const struct field_place *places,
                           struct stored_column *c)
{
    size_t size = (w->count + 7) / 8;
    char  *bits = memset(add_area(w, size, &c->presence), 0, size);

    for (size_t row = 0; row < w->count; row++)
        bits[row / 8] |= (char)((places[row].to != 0) << row % 8);
}

/* ---- fields ----
 *
 * These functions read builder->strings, which has an empty string for a row that lacks the
 * field. */

static void parse_integers(struct writing *w, enum field_syntax syntax)
{
    struct column_builder *b = w->builder;

    for (size_t row = 0; row < w->count; row++) {
        slice    field = b->strings[row];
        uint64_t n = 0;

        if (syntax == FIELD_EIGHT && field.size > 0)
            b->numbers[row] = (int64_t)get_u64le(field.data);
        else if (syntax == FIELD_FOUR && field.size > 0)
            b->numbers[row] = get_u32le(field.data);
        else
            b->numbers[row] = take_varint(&field, &n) ? unzigzag(n) : 0;
    }
}

/* Succeeds only for strings that column_decimal() reproduces exactly. */
static bool parse_decimal(slice s, int64_t *number, unsigned *scale)
{
    uint64_t magnitude = 0;

    if (s.size < DECIMAL_HEADER_SIZE || s.size > DECIMAL_BUFFER_SIZE || (uint8_t)s.data[0] > 1)
        return false;
    for (size_t i = s.size; i-- > DECIMAL_HEADER_SIZE;)
        magnitude = magnitude << 8 | (uint8_t)s.data[i];
    if (magnitude > INT64_MAX ||
        (s.size == DECIMAL_HEADER_SIZE ? s.data[0] != 0 : s.data[s.size - 1] == 0))
        return false;
    *number = s.data[0] != 0 ? -(int64_t)magnitude : (int64_t)magnitude;
    *scale = get_u16le(s.data + 1);
    return *scale <= COLUMN_SCALE_MAX;
}

static bool parse_decimals(struct writing *w, const struct field_place *places,
                           struct stored_column *c)
{
    struct column_builder *b = w->builder;
    unsigned               common = UINT16_MAX, scale;

    for (size_t row = 0; row < w->count; row++) {
        if (places[row].to == 0)
            continue;
        if (!parse_decimal(b->strings[row], &b->numbers[row], &scale) ||
            (common != UINT16_MAX && scale != common))
            return false;
        common = scale;
    }
    c->scale = (uint8_t)common;
    return true;
}

/* Builds builder->dictionary and returns its size, or 0 if there are too many distinct strings. */
static size_t find_codes(struct writing *w, const struct field_place *places)
{
    struct column_builder *b = w->builder;
    uint16_t               slots[DICTIONARY_SLOTS] = {0}; /* code + 1 */
    size_t count = 0, count_max = MIN(w->count / ROWS_PER_CODE + 1, (size_t)COLUMN_CODES_MAX);

    for (size_t row = 0; row < w->count; row++) {
        slice  s = b->strings[row];
        size_t slot;

        if (places[row].to == 0)
            continue;
        slot = hash_bytes(s.data, s.size, 0) % DICTIONARY_SLOTS;
        while (slots[slot] != 0 && !slice_eq(b->dictionary[slots[slot] - 1], s))
            slot = (slot + 1) % DICTIONARY_SLOTS;
        if (slots[slot] == 0) {
            if (count == count_max)
                return 0;
            b->dictionary[count++] = s;
            slots[slot] = (uint16_t)count;
        }
        b->numbers[row] = slots[slot] - 1;
    }
    return count;
}

static struct stored_column write_field(struct writing *w, const struct found_field *f)
{
    struct column_builder *b = w->builder;
    struct stored_column   c = {.number = f->number, .syntax = (uint8_t)f->syntax};
    bool                   has_gaps = false;
    size_t                 code_count = 0;

    for (size_t row = 0; row < w->count; row++) {
        struct field_place place = f->places[row];

        b->strings[row] = slice_make(b->values[row].data + place.from, place.to - place.from);
        has_gaps |= place.to == 0;
    }
    if (has_gaps)
        write_presence(w, f->places, &c);
    if (field_is_number(f->syntax)) {
        c.encoding = COLUMN_INTEGERS;
        parse_integers(w, f->syntax);
    } else if (f->syntax == FIELD_SIZED && parse_decimals(w, f->places, &c)) {
        c.encoding = COLUMN_DECIMALS;
    } else {
        code_count = find_codes(w, f->places);
        c.encoding = code_count > 0 ? COLUMN_DICTIONARY : COLUMN_STRINGS;
    }
    if (c.encoding == COLUMN_STRINGS)
        write_strings(w, b->strings, w->count, &c);
    else
        write_signed(w, has_gaps ? f->places : NULL, &c);
    if (code_count > 0)
        write_strings(w, b->dictionary, code_count, &c);
    return c;
}

/* ---- the block ---- */

static struct column_block *block_of(const struct writing *w)
{
    return (void *)w->out->data;
}

static struct stored_column write_keys(struct writing *w, size_t from, size_t prefix_size)
{
    struct stored_column c = {.syntax = FIELD_SIZED, .encoding = COLUMN_STRINGS};

    for (size_t row = 0; row < w->count; row++) {
        slice key = key_at(w->builder, from + row);

        w->builder->strings[row] = slice_make(key.data + prefix_size, key.size - prefix_size);
    }
    write_strings(w, w->builder->strings, w->count, &c);
    return c;
}

static struct stored_column write_times(struct writing *w, size_t from)
{
    struct stored_column c = {.encoding = COLUMN_INTEGERS};
    hlc_ts               least = HLC_TS_MAX, greatest = 0;

    for (size_t row = 0; row < w->count; row++) {
        hlc_ts ts = w->builder->entries[from + row].ts;

        w->builder->numbers[row] = (int64_t)ts;
        least = MIN(least, ts);
        greatest = MAX(greatest, ts);
    }
    c.least = (int64_t)least;
    c.greatest = (int64_t)greatest;
    write_numbers(w, &c);
    return c;
}

static struct stored_column write_heads(struct writing *w)
{
    struct stored_column c = {.encoding = COLUMN_INTEGERS};

    for (size_t row = 0; row < w->count; row++)
        w->builder->numbers[row] = w->builder->found.heads[row];
    write_signed(w, NULL, &c);
    return c;
}

/* Infers the fields of the entries from `from` on. */
static bool find_fields(struct writing *w, size_t from)
{
    struct column_builder *b = w->builder;

    ASSERT(w->count > 0 && from + w->count <= b->count && w->out->size == 0);
    for (size_t row = 0; row < w->count; row++)
        b->values[row] = value_at(b, from + row);
    return row_fields_find(&b->found, b->values, w->count);
}

static void add_zeros(struct buf *out, size_t size)
{
    memset(buf_reserve(out, size), 0, size);
    buf_advance(out, size);
}

/* Writes all but the fields. Returns the size of the header, the descriptions and the prefix. */
static size_t begin_block(struct writing *w, size_t from, uint8_t layout)
{
    const struct column_builder *b = w->builder;
    const struct gathered       *last = &b->entries[from + w->count - 1];
    size_t                       prefix_size = prefix_size_of(b, from, from + w->count);
    size_t size = sizeof(struct column_block) + b->found.count * sizeof(struct stored_column);
    struct column_block header = {.layout = layout,
                                  .count = (uint16_t)w->count,
                                  .prefix_size = (uint16_t)prefix_size,
                                  .field_count = (uint16_t)b->found.count,
                                  .entry_bytes = last->at + last->key_size + last->value_size -
                                                 b->entries[from].at};

    add_zeros(w->out, size);
    buf_append(w->out, key_at(b, from).data, prefix_size);
    header.keys = write_keys(w, from, prefix_size);
    header.times = write_times(w, from);
    header.heads = write_heads(w);
    memcpy(block_of(w), &header, sizeof header);
    return size + prefix_size;
}

/* Returns false if the block is too large. */
static bool end_block(struct writing *w)
{
    struct column_block *block;

    add_zeros(w->out, COLUMN_BLOCK_PADDING);
    if (w->out->size > COLUMN_BLOCK_SIZE_MAX)
        return false;
    block = block_of(w);
    block->keys.least = (int64_t)string_head(column_string(block, &block->keys, 0));
    block->keys.greatest =
        (int64_t)string_head(column_string(block, &block->keys, block->count - 1u));
    return true;
}

enum column_outcome column_builder_write(struct column_builder *b, size_t from, size_t to,
                                         struct buf *out)
{
    struct writing w = {.builder = b, .count = to - from, .out = out};
    size_t         fixed_size;

    if (!find_fields(&w, from))
        return COLUMNS_MIXED;
    if (b->found.count > COLUMN_BLOCK_FIELDS_MAX)
        return COLUMNS_WIDE;
    fixed_size = begin_block(&w, from, COLUMN_BLOCK_LAYOUT);
    for (size_t i = 0; i < b->found.count; i++) {
        struct stored_column c = write_field(&w, &b->found.fields[i]);

        block_of(&w)->fields[i] = c;
    }
    b->bytes_target =
        MAX(b->size_target, MIN(b->size_target * block_of(&w)->entry_bytes / out->size,
                                SHRINKING_MAX * b->size_target));
    if (out->size - fixed_size > w.count * KNOB(WIDE_ROW_SIZE))
        return COLUMNS_WIDE;
    if (!end_block(&w))
        return COLUMNS_MIXED;
    block_of(&w)->value_buffer_size = column_block_buffer_size(block_of(&w));
    return COLUMNS_WRITTEN;
}

/* ---- row groups ---- */

enum { CHUNK_HEADER_SIZE = sizeof(struct column_block) + sizeof(struct stored_column) };

static struct writing begin_chunk(struct column_builder *b, size_t count)
{
    buf_reset(&b->chunk);
    add_zeros(&b->chunk, CHUNK_HEADER_SIZE);
    return (struct writing){.builder = b, .count = count, .out = &b->chunk};
}

static slice end_chunk(struct writing *w, struct stored_column c)
{
    struct column_block *chunk;

    add_zeros(w->out, COLUMN_BLOCK_PADDING);
    chunk = block_of(w);
    chunk->layout = CHUNK_LAYOUT;
    chunk->count = (uint16_t)w->count;
    chunk->field_count = 1;
    chunk->fields[0] = c;
    return buf_slice(w->out);
}

static bool is_worth_copying(const struct found_field *f, size_t count)
{
    size_t size = 0;

    for (size_t row = 0; f->syntax == FIELD_SIZED && row < count; row++)
        size += f->places[row].to - f->places[row].from;
    return !KNOB_EXCEEDED(size / count, COPIED_FIELD_SIZE_MAX);
}

static void write_column_chunk(struct column_builder *b, struct column_block *group, size_t at,
                               struct chunk_sink *sink)
{
    const struct found_field *f = &b->found.fields[at];
    struct stored_column      c = {.encoding = COLUMN_UNCOPIED};
    slice                     content = SLICE_EMPTY;

    if (is_worth_copying(f, group->count)) {
        struct writing w = begin_chunk(b, group->count);

        c = write_field(&w, f);
        content = end_chunk(&w, c);
    }
    group->fields[at] = (struct stored_column){.least = c.least,
                                               .greatest = c.greatest,
                                               .number = f->number,
                                               .syntax = (uint8_t)f->syntax,
                                               .encoding = c.encoding,
                                               .scale = c.scale,
                                               .presence = c.presence != 0};
    row_group_put_chunk(group, at, &(struct chunk_place){.handle = sink->put(sink, content, true)});
}

/* Returns the end of the row chunk that begins with the row `from`. */
static unsigned row_chunk_end(const struct writing *w, unsigned from, size_t size_target)
{
    const slice *values = w->builder->values;
    size_t       size = CHUNK_HEADER_SIZE + COLUMN_BLOCK_PADDING + 4 + values[from++].size;

    while (from < w->count && (size += 2 + values[from].size) <= size_target)
        from++;
    return from;
}

static void write_row_chunks(const struct writing *w, struct chunk_sink *sink)
{
    struct chunk_place p = {.from = 0};

    for (size_t at = block_of(w)->field_count; p.from < w->count; p.from = p.to) {
        struct stored_column c = {.syntax = FIELD_SIZED, .encoding = COLUMN_STRINGS};
        struct writing       chunk;

        p.to = row_chunk_end(w, p.from, sink->row_chunk_size);
        chunk = begin_chunk(w->builder, p.to - p.from);
        write_strings(&chunk, w->builder->values + p.from, chunk.count, &c);
        p.handle = sink->put(sink, end_chunk(&chunk, c), false);
        row_group_put_chunk(block_of(w), at++, &p);
    }
}

bool column_builder_write_group(struct column_builder *b, size_t from, size_t to,
                                struct chunk_sink *sink, struct buf *out)
{
    struct writing w = {.builder = b, .count = to - from, .out = out};

    if (!find_fields(&w, from))
        return false;
    (void)begin_block(&w, from, ROW_GROUP_LAYOUT);
    block_of(&w)->directory = (uint16_t)out->size;
    for (unsigned row = 0; row < w.count; row = row_chunk_end(&w, row, sink->row_chunk_size))
        block_of(&w)->row_chunk_count++;
    add_zeros(out, row_group_directory_size(block_of(&w)));
    if (!end_block(&w))
        return false;
    for (size_t i = 0; i < b->found.count; i++)
        write_column_chunk(b, block_of(&w), i, sink);
    write_row_chunks(&w, sink);
    return true;
}
