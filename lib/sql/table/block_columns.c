#include "sql/table/block_columns.h"

#include "base/keyenc.h"
#include "range/region_partition.h"
#include "range/shard.h"
#include "sql/bind/query.h"
#include "sql/table/table_internal.h"
#include "sql/types/number/numeric_small.h"
#include "sql/types/ops.h"
#include "sql/types/tid.h"

_Static_assert((int)DECIMAL_HEADER_SIZE == (int)NUMERIC_HEADER_SIZE && NUMERIC_POSITIVE == 0 &&
                   NUMERIC_NEGATIVE == 1,
               "the decimals of a block are numerics");

_Static_assert(2 * INDEX_KEY_PARTS_MAX <= 64, "key_integer.markers has a bit for each part");

enum { TAG_LEAST = 0x0f, TAG_NEGATIVE = 0x17, TAG_ZERO = 0x18, TAG_GREATEST = 0x20 }; /* keyenc.h */

static bool is_primary(const struct column_request *r)
{
    return r->index->desc->primary || r->index == &r->layout->indexes[0];
}

/* The values of a unique index begin with the row's key, which is not a field. */
bool block_columns_serve(const struct column_request *r)
{
    return is_primary(r) || (!r->index->desc->unique && !index_is_inverted(r->index->desc) &&
                             !index_has_locale(r->index, r->index->part_count));
}

static bool is_numeric(const struct type *t)
{
    return t->datum_kind == DATUM_SLICE && type_base(t)->oid == OID_NUMERIC;
}

static bool bounds_are_sound(const struct type *t, int64_t low, int64_t high)
{
    return type_value_is_sound(t, (datum){.i = low}) && type_value_is_sound(t, (datum){.i = high});
}

/* ---- fields ---- */

/* An empty string and the number 0 are the same byte. */
static bool is_all_zero(const struct stored_column *f)
{
    return f->syntax == FIELD_VARINT && f->least == 0 && f->greatest == 0;
}

static bool field_fits(const struct stored_column *f, const struct type *t)
{
    switch (t->datum_kind) {
    case DATUM_BOOL:
        return f->syntax == FIELD_VARINT && f->least >= unzigzag(1) && f->greatest <= 0;
    case DATUM_INT:
        return f->syntax == FIELD_VARINT;
    case DATUM_FLOAT:
        return f->syntax == FIELD_EIGHT;
    case DATUM_SLICE:
        return !type_is_tid(t) && (f->syntax == FIELD_SIZED || is_all_zero(f));
    case DATUM_INTERVAL:
        return f->syntax == FIELD_TRIPLE;
    case DATUM_UUID:
        return f->syntax == FIELD_SIXTEEN;
    }
    return false;
}

bool block_has_large_values(const struct column_block *b)
{
    return b->heads.greatest / 2 > COLUMN_TAIL_BASE;
}

static bool field_fits_table(const struct table_layout *l, const struct stored_column *f)
{
    if (f->number > COLUMN_TAIL_BASE)
        return f->syntax == FIELD_SIXTEEN;
    return f->number <= l->column_count && l->types[f->number - 1] != NULL &&
           field_fits(f, l->types[f->number - 1]);
}

/* A wrong field boundary shifts all later fields, whether they are requested or not. */
static bool fields_fit(const struct table_layout *l, const struct column_block *b, int last_wanted)
{
    for (size_t i = column_block_field_zero(b) != NULL;
         i < b->field_count && b->fields[i].number <= last_wanted; i++)
        if (!field_fits_table(l, &b->fields[i]))
            return false;
    return true;
}

static const struct stored_column *field_of(const struct column_block *b, int number)
{
    for (size_t i = MIN((size_t)number + 1, (size_t)b->field_count); i-- > 0;) {
        if (b->fields[i].number <= number)
            return b->fields[i].number == number ? &b->fields[i] : NULL;
    }
    return NULL;
}

static bool take_field(const struct column_block *b, const struct stored_column *f,
                       struct block_column *c)
{
    enum datum_kind kind = c->type->datum_kind;

    c->origin = ORIGIN_FIELD;
    c->field = f;
    c->block = b;
    c->may_be_null = f->presence != 0;
    c->has_bounds = kind == DATUM_INT || (f->encoding == COLUMN_DECIMALS && is_numeric(c->type));
    c->has_numbers = c->has_bounds || kind == DATUM_FLOAT || kind == DATUM_BOOL;
    c->scale = f->scale;
    c->low = f->least;
    c->high = f->greatest;
    return kind != DATUM_INT || bounds_are_sound(c->type, c->low, c->high);
}

static void take_constant(datum value, bool null, struct block_column *c)
{
    c->origin = ORIGIN_CONSTANT;
    c->constant = null ? (datum){0} : value;
    c->may_be_null = null;
    c->has_numbers = c->has_bounds = !null && (c->type == NULL || c->type->datum_kind == DATUM_INT);
    c->low = c->high = c->has_bounds ? value.i : 0;
}

/* ---- integers in keys ---- */

static size_t marked_count(const struct column_request *r)
{
    return is_primary(r) ? 0 : r->index->part_count;
}

/* The parts of a key are those with a marker, and then those of the primary key. */
static const struct layout_part *key_part(const struct column_request *r, size_t at)
{
    const struct index_layout *primary = is_primary(r) ? r->index : &r->layout->indexes[0];

    if (at < marked_count(r))
        return &r->index->parts[at];
    at -= marked_count(r);
    return at < primary->part_count ? &primary->parts[at] : NULL;
}

/* Returns SIZE_MAX if the key lacks the column. */
static size_t part_of_key(const struct column_request *r, int number)
{
    for (size_t at = 0; key_part(r, at) != NULL; at++) {
        if (key_part(r, at)->column == number)
            return at;
    }
    return SIZE_MAX;
}

static bool has_only_integers(const struct column_request *r, size_t last)
{
    if (last >= marked_count(r) && !is_primary(r) &&
        (table_has_regions(r->layout) || r->layout->indexes[0].desc->shard_count > 0))
        return false;
    for (size_t at = 0; at <= last; at++) {
        if (key_part(r, at)->descending || key_part(r, at)->type->key_encode != integer_key_encode)
            return false;
    }
    return true;
}

static ALWAYS_INLINE size_t size_of_tag(unsigned tag)
{
    return tag >= TAG_ZERO ? tag - TAG_ZERO : TAG_NEGATIVE - tag;
}

/* A word must be readable there. */
static ALWAYS_INLINE uint64_t big_endian(const char *at, size_t size)
{
    return size > 0 ? get_u64be(at) >> (64 - 8 * size) : 0;
}

/* The bits that a negative number does not store. */
static ALWAYS_INLINE uint64_t sign_of_tag(unsigned tag)
{
    return tag < TAG_ZERO && tag > TAG_LEAST ? UINT64_MAX << 8 * size_of_tag(tag) : 0;
}

/* The part of the block's prefix that contains key parts. False if that is unknown. */
static bool known_parts(const struct column_request *r, const struct column_block *b, slice *out,
                        size_t *skip)
{
    slice    prefix = block_slice_prefix(b);
    unsigned shard;

    *skip = r->index->prefix.size - MIN(prefix.size, r->index->prefix.size);
    *out = slice_from(prefix, r->index->prefix.size);
    return (!table_has_regions(r->layout) || region_label_take(out).size > 0) &&
           (r->index->desc->shard_count == 0 || shard_take(out, &shard));
}

/* `known` begins an integer, and ends within it. */
static bool cut_integer(slice known, struct key_integer *k)
{
    unsigned tag = (uint8_t)known.data[0];

    if (tag < TAG_LEAST || tag > TAG_GREATEST || known.size > size_of_tag(tag))
        return false;
    k->skip = size_of_tag(tag) + 1 - known.size;
    k->head = sign_of_tag(tag);
    for (size_t i = 1; i < known.size; i++)
        k->head |= (uint64_t)(uint8_t)known.data[i] << 8 * (size_of_tag(tag) - i);
    return true;
}

/* Keys are sorted, so the first and the last one bound the first part that varies. */
static void find_key_bounds(const struct column_request *r, const struct column_block *b,
                            struct block_column *c)
{
    const uint16_t ends[] = {0, (uint16_t)(b->count - 1)}, slots[] = {0, 1};
    int64_t        values[2], low = INT64_MAX, high = INT64_MIN;
    status         st =
        block_key_integers(r, b, c, (struct row_places){ends, slots, 2}, values, NULL, &low, &high);

    c->has_bounds = st_ok(st);
    c->low = low;
    c->high = high;
    st_clear(st); /* the reader of the row reports it */
}

/* Skip the parts in the block's prefix, up to the one at `target`. False falls back to
 * ORIGIN_KEY. */
static bool take_key_integer(const struct column_request *r, const struct column_block *b,
                             size_t target, struct block_column *c)
{
    struct key_integer k = {0};
    size_t             at = 0, marked = marked_count(r);
    bool               is_sorted, has_marker = true; /* the part `at`, in the suffix */
    slice              known;

    if (!has_only_integers(r, target) || !known_parts(r, b, &known, &k.skip))
        return false;
    is_sorted = k.skip == 0;
    for (datum v; known.size > 0; at++) {
        if (at < marked && known.data[0] != MARK_VALUE)
            return false;
        known = slice_from(known, at < marked);
        has_marker = known.size > 0;
        if (!has_marker)
            break;
        if (!keyenc_take_int64(&known, &v.i)) {
            if (!cut_integer(known, &k))
                return false;
            k.is_cut = at == target;
            is_sorted = k.is_cut;
            at += !k.is_cut;
            break;
        }
        if (at == target) {
            take_constant((datum){.i = v.i}, false, c);
            return type_value_is_sound(c->type, v);
        }
    }
    k.before = (unsigned)(target - at);
    if (at < marked && !k.is_cut)
        k.markers = (UINT64_C(1) << (marked - at)) - (has_marker ? 1 : 2);
    c->origin = ORIGIN_KEY_INTEGER;
    c->key = k;
    c->has_numbers = true;
    c->may_be_null = (k.markers >> k.before & 1) != 0;
    if (is_sorted && k.before == 0 && !c->may_be_null)
        find_key_bounds(r, b, c);
    return true;
}

enum key_reading { KEY_HAS_VALUE, KEY_HAS_NULL, KEY_IS_DAMAGED };

static ALWAYS_INLINE enum key_reading read_key_integer(slice key, const struct key_integer *k,
                                                       int64_t *out)
{
    size_t at = k->skip;

    if (k->is_cut) {
        *out = (int64_t)(k->head | big_endian(key.data, at));
        return at <= key.size ? KEY_HAS_VALUE : KEY_IS_DAMAGED;
    }
    for (unsigned part = 0; at < key.size; part++) {
        unsigned tag;

        if ((k->markers >> part & 1) != 0 && key.data[at++] != MARK_VALUE) {
            if (part == k->before)
                return KEY_HAS_NULL;
            continue;
        }
        tag = (uint8_t)key.data[at];
        if (tag < TAG_LEAST || tag > TAG_GREATEST || at + size_of_tag(tag) >= key.size)
            break;
        if (part == k->before) {
            *out = (int64_t)(sign_of_tag(tag) | big_endian(key.data + at + 1, size_of_tag(tag)));
            return KEY_HAS_VALUE;
        }
        at += 1 + size_of_tag(tag);
    }
    return KEY_IS_DAMAGED;
}

static status damaged_key(const struct column_request *r)
{
    return status_new(ST_CORRUPT, "relation \"%s\" holds a damaged index key",
                      r->layout->desc->name);
}

/* Fast path for the usual first part, whose size and bounds are known. False if it does not
 * apply. */
static bool read_cut_integers(const struct column_block *b, const struct block_column *c,
                              struct row_places rows, int64_t *out)
{
    const char *keys = column_block_at(b, b->keys.strings);
    size_t      stride = b->keys.stride, shift = 64 - 8 * c->key.skip;
    uint64_t    head = c->key.head;

    if (!c->key.is_cut || !c->has_bounds || stride == COLUMN_STRIDE_VARIES)
        return false;
    for (size_t i = 0; i < rows.count; i++) {
        size_t slot = rows.slots[i];

        out[slot] = (int64_t)(head | get_u64be(keys + rows.positions[slot] * stride) >> shift);
    }
    return true;
}

status block_key_integers(const struct column_request *r, const struct column_block *b,
                          const struct block_column *c, struct row_places rows, int64_t *out,
                          bool *nulls, int64_t *low, int64_t *high)
{
    const struct stored_column keys = b->keys;
    const struct key_integer   k = c->key;
    int64_t                    least = INT64_MAX, greatest = INT64_MIN;

    if (read_cut_integers(b, c, rows, out)) {
        *low = MIN(*low, c->low);
        *high = MAX(*high, c->high);
        return STATUS_OK;
    }
    for (size_t i = 0; i < rows.count; i++) {
        size_t           slot = rows.slots[i];
        int64_t          v = 0;
        enum key_reading got =
            read_key_integer(column_string(b, &keys, rows.positions[slot]), &k, &v);

        out[slot] = v;
        if (LIKELY(got == KEY_HAS_VALUE)) {
            least = MIN(least, v);
            greatest = MAX(greatest, v);
        } else if (got == KEY_HAS_NULL) {
            nulls[slot] = true;
        } else {
            return damaged_key(r);
        }
    }
    if (least <= greatest && !bounds_are_sound(c->type, least, greatest))
        return damaged_key(r);
    *low = MIN(*low, least);
    *high = MAX(*high, greatest);
    return STATUS_OK;
}

/* ---- finding the columns ---- */

/* The bounds of the column counts of a block's rows. */
struct column_counts {
    int64_t least, greatest;
};

static struct column_counts counts_of(const struct column_block *b)
{
    struct column_counts n = {b->heads.least / 2, b->heads.greatest / 2};

    if (n.least > COLUMN_TAIL_BASE)
        return (struct column_counts){n.least - COLUMN_TAIL_BASE, n.greatest - COLUMN_TAIL_BASE};
    if (!block_has_large_values(b))
        return n;
    n.greatest = 0;
    for (size_t pos = 0; pos < b->count; pos++) {
        int64_t count = column_number(b, &b->heads, pos) / 2;

        count -= count > COLUMN_TAIL_BASE ? COLUMN_TAIL_BASE : 0;
        n = (struct column_counts){MIN(n.least, count), MAX(n.greatest, count)};
    }
    return n;
}

/* A row that was written before its column was added has the default, whereas a later row has
 * null. */
static bool find_column(const struct column_request *r, const struct column_block *b,
                        struct column_counts counts, struct block_column *c)
{
    const struct table_layout  *l = r->layout;
    const struct stored_column *field = field_of(b, c->number);
    size_t                      at = (size_t)c->number - 1, part = part_of_key(r, c->number);
    bool                        is_in_key = part != SIZE_MAX || c->number == l->desc->region_column;
    bool                        is_added = is_primary(r) && c->number > counts.least;

    c->type = l->types[at];
    if (c->type == NULL || l->desc->columns[at].dropped ||
        (is_in_key && (field != NULL || is_added)) ||
        (block_has_large_values(b) && field_of(b, COLUMN_TAIL_BASE + c->number) != NULL))
        return false;
    if (is_added && c->number > counts.greatest) {
        take_constant(l->missing[at], l->missing_null[at], c);
        return true;
    }
    if (is_added && !l->missing_null[at])
        return false;
    if (field != NULL)
        return take_field(b, field, c);
    if (!is_in_key)
        take_constant((datum){0}, true, c);
    else if (part == SIZE_MAX || !take_key_integer(r, b, part, c))
        *c = (struct block_column){
            .number = c->number, .type = c->type, .origin = ORIGIN_KEY, .may_be_null = true};
    return true;
}

/* The writers are read directly only if all rows have one, or none. */
static bool find_writer(const struct column_block *b, struct block_column *c)
{
    const struct stored_column *field = column_block_field_zero(b);

    c->type = type_by_oid(XID_TYPE);
    if (field != NULL)
        return field->presence == 0 && take_field(b, field, c);
    take_constant((datum){.i = XID_FROZEN}, false, c);
    return true;
}

bool block_columns_match(const struct column_request *r, const struct column_block *b)
{
    int last_wanted = 0;

    for (size_t i = 0; i < r->count; i++) {
        int number = r->columns[i];

        /* The last fields tell whether a value is stored apart. */
        if (number > 0 && block_has_large_values(b) && r->layout->types[number - 1] != NULL &&
            r->layout->types[number - 1]->datum_kind == DATUM_SLICE)
            number = COLUMN_HEAD_MAX;
        last_wanted = MAX(last_wanted, number);
    }
    return fields_fit(r->layout, b, last_wanted);
}

bool block_columns_find(const struct column_request *r, const struct column_block *b,
                        struct block_column *out)
{
    struct column_counts counts = counts_of(b);

    for (size_t i = 0; i < r->count; i++) {
        out[i] = (struct block_column){.number = r->columns[i], .origin = ORIGIN_KEY};
        if (r->columns[i] == TABLE_OID_COLUMN)
            take_constant((datum){.i = r->layout->desc->oid}, false, &out[i]);
        else if (r->columns[i] != ROW_KEY_COLUMN &&
                 !(r->columns[i] == ROW_WRITER_COLUMN ? find_writer(b, &out[i])
                                                      : find_column(r, b, counts, &out[i])))
            return false;
    }
    return true;
}

void block_columns_attach(const struct column_request *r, const struct chosen_chunks *chunks,
                          struct block_column *columns)
{
    for (struct block_column *c = columns; c < columns + r->count; c++) {
        const struct column_block *chunk = c->origin == ORIGIN_FIELD && is_row_group(c->block)
                                               ? chunks->of_field[c->field - c->block->fields]
                                               : NULL;

        if (chunk != NULL) {
            c->block = chunk;
            c->field = chunk->fields;
        }
    }
}

/* ---- datums ---- */

static slice whole_key(const struct column_block *b, size_t pos, struct arena *a)
{
    slice prefix = block_slice_prefix(b), suffix = column_string(b, &b->keys, pos);
    char *key = arena_alloc(a, prefix.size + suffix.size + 1);

    memcpy(key, prefix.data, prefix.size);
    memcpy(key + prefix.size, suffix.data, suffix.size);
    return slice_make(key, prefix.size + suffix.size);
}

void block_entry(const struct column_block *b, size_t pos, struct arena *a, slice *key,
                 slice *value)
{
    *key = whole_key(b, pos, a);
    *value = column_block_value(b, pos, arena_alloc(a, b->value_buffer_size));
}

/* Each key is decoded with a dummy row value that has no columns. */
static status key_datums(const struct column_request *r, const struct column_block *b,
                         const struct block_column *c, struct row_places rows, struct arena *a,
                         datum *out, bool *nulls)
{
    char             head[VARINT_SIZE_MAX];
    slice            value = slice_make(head, put_varint(head, r->layout->column_count));
    bool            *wanted = ARENA_ARRAY(a, bool, r->layout->column_count);
    struct table_row row;

    table_row_init(r->layout, a, &row);
    if (c->type != NULL)
        wanted[c->number - 1] = true;
    for (size_t i = 0; i < rows.count; i++) {
        size_t slot = rows.slots[i];

        TRY_RETURN(table_decode_entry(r->layout, r->index, a, whole_key(b, rows.positions[slot], a),
                                      value, wanted, &row));
        out[slot] = c->type != NULL ? row.values[c->number - 1] : (datum){.s = row.key};
        if (c->type != NULL)
            nulls[slot] = row.nulls[c->number - 1];
    }
    return STATUS_OK;
}

static status key_integer_datums(const struct column_request *r, const struct column_block *b,
                                 const struct block_column *c, struct row_places rows,
                                 struct arena *a, datum *out, bool *nulls)
{
    int64_t *ints = arena_alloc(a, (rows.slots[rows.count - 1] + 1u) * sizeof *ints);
    int64_t  low = 0, high = 0;

    TRY_RETURN(block_key_integers(r, b, c, rows, ints, nulls, &low, &high));
    for (size_t i = 0; i < rows.count; i++)
        out[rows.slots[i]] = (datum){.i = ints[rows.slots[i]]};
    return STATUS_OK;
}

static status string_datum(const struct block_column *c, slice string, datum *out)
{
    if (c->type->datum_kind != DATUM_SLICE)
        return type_value_decode(c->type, &string, out);
    out->s = string;
    return type_value_is_sound(c->type, *out) ? STATUS_OK : type_damaged_error(c->type);
}

static status field_datum(const struct column_block *b, const struct block_column *c, size_t pos,
                          struct arena *a, datum *out)
{
    const struct stored_column *f = c->field;
    int64_t n = f->encoding == COLUMN_STRINGS ? (int64_t)pos : column_number(b, f, pos);

    if (f->encoding == COLUMN_DECIMALS)
        return string_datum(c, column_decimal(f, n, arena_alloc(a, DECIMAL_BUFFER_SIZE)), out);
    if (f->encoding != COLUMN_INTEGERS)
        return string_datum(c, column_string(b, f, (size_t)n), out);
    if (c->type->datum_kind == DATUM_SLICE)
        return string_datum(c, slice_make(b, 0), out);
    *out = c->type->datum_kind == DATUM_BOOL ? (datum){.b = n != 0} : (datum){.i = n};
    return STATUS_OK;
}

/* Any byte string is a valid value of these types. */
static bool is_plain_string(const struct type *t)
{
    uint32_t oid = type_base(t)->oid;

    return oid == OID_TEXT || oid == OID_VARCHAR || oid == OID_BPCHAR || oid == OID_BYTEA;
}

static void string_datums(const struct column_block *b, struct stored_column f,
                          struct row_places rows, datum *out)
{
    bool has_codes = f.encoding == COLUMN_DICTIONARY;

    for (size_t i = 0; i < rows.count; i++) {
        size_t slot = rows.slots[i], pos = rows.positions[slot];

        out[slot].s = column_string(b, &f, has_codes ? (size_t)column_number(b, &f, pos) : pos);
    }
}

static status field_datums(const struct column_block *b, const struct block_column *c,
                           struct row_places rows, struct arena *a, datum *out, bool *nulls)
{
    bool is_plain = c->field->encoding >= COLUMN_STRINGS && is_plain_string(c->type);

    if (is_plain)
        string_datums(b, *c->field, rows, out);
    for (size_t i = 0; i < rows.count && (!is_plain || c->may_be_null); i++) {
        size_t slot = rows.slots[i], pos = rows.positions[slot];

        if (!column_has(b, c->field, pos))
            nulls[slot] = true;
        else if (!is_plain)
            TRY_RETURN(field_datum(b, c, pos, a, &out[slot]));
    }
    return STATUS_OK;
}

status block_datums(const struct column_request *r, const struct column_block *b,
                    const struct block_column *c, struct row_places rows, struct arena *a,
                    datum *out, bool *nulls)
{
    if (rows.count == 0)
        return STATUS_OK;
    if (c->origin == ORIGIN_FIELD)
        return field_datums(c->block, c, rows, a, out, nulls);
    if (c->origin == ORIGIN_KEY_INTEGER)
        return key_integer_datums(r, b, c, rows, a, out, nulls);
    if (c->origin == ORIGIN_KEY)
        return key_datums(r, b, c, rows, a, out, nulls);
    for (size_t i = 0; i < rows.count; i++) {
        out[rows.slots[i]] = c->constant;
        if (c->may_be_null)
            nulls[rows.slots[i]] = true;
    }
    return STATUS_OK;
}
