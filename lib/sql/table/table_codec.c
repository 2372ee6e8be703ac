/* Encodes and decodes rows and index entries. table.h describes the format. */
#include <string.h>

#include "base/assert.h"
#include "range/shard.h"
#include "sql/func/text/collated.h"
#include "sql/table/table_feed.h"
#include "sql/table/table_internal.h"
#include "sql/table/vector/check.h"
#include "sql/table/table_key_head.h"
#include "sql/types/tid.h"
#include "storage/columns.h"

static void invert(char *p, size_t size)
{
    for (size_t i = 0; i < size; i++)
        p[i] = (char)~p[i];
}

/* Whether the key encoding of this value is lossy. */
static bool part_is_inexact(const struct layout_part *p, datum value)
{
    struct buf b;
    bool       exact = true;

    switch (p->type->datum_kind) {
    case DATUM_BOOL:
    case DATUM_INT:
    case DATUM_UUID:
        return false;
    case DATUM_FLOAT:
    case DATUM_SLICE:
    case DATUM_INTERVAL:
        break;
    }
    buf_init(&b, NULL);
    p->type->key_encode(value, &b, &exact);
    buf_deinit(&b);
    return !exact;
}

static bool is_padded(const struct layout_part *p)
{
    return type_base(p->type)->oid == OID_BPCHAR;
}

void table_encode_part(const struct layout_part *p, bool primary, datum value, bool null,
                       struct buf *out, bool *inexact)
{
    bool exact = true;

    if (null) {
        ASSERT(!primary);
        buf_put_u8(out, p->nulls_first ? MARK_NULL_FIRST : MARK_NULL_LAST);
        return;
    }
    if (!primary)
        buf_put_u8(out, MARK_VALUE);
    size_t from = out->size;
    if (UNLIKELY(p->locale != NULL)) {
        collated_key_put(p->locale, is_padded(p), value.s, out);
        exact = inexact == NULL || !part_is_inexact(p, value);
    } else {
        p->type->key_encode(value, out, &exact);
    }
    if (p->descending)
        invert(out->data + from, out->size - from);
    if (!exact && inexact != NULL)
        *inexact = true;
}

void table_encode_parts(const struct index_layout *ix, const datum *values, const bool *nulls,
                        size_t count, struct buf *out, bool *inexact)
{
    size_t from = out->size;

    ASSERT(count <= ix->part_count);
    for (size_t i = 0; i < count; i++)
        table_encode_part(&ix->parts[i], ix->desc->primary, values[i], nulls[i], out, inexact);
    if (UNLIKELY(ix->desc->shard_count > 0) && count == ix->part_count)
        shard_insert(out, from, ix->desc->shard_count);
}

/* ---- row values ---- */

enum { WRITER_FIELD_SIZE = 5 };

/* *fields follows the column count. Returns 0 if the row has no writer. */
static ALWAYS_INLINE uint32_t take_writer(slice *fields)
{
    const char *field = fields->data;

    if (fields->size < WRITER_FIELD_SIZE || field[0] != 0)
        return 0;
    *fields = slice_make(field + WRITER_FIELD_SIZE, fields->size - WRITER_FIELD_SIZE);
    return get_u32le(field + 1);
}

static void put_column(const struct table_layout *l, size_t column, datum value, size_t *last,
                       struct buf *out)
{
    buf_put_varint(out, column + 1 - *last);
    *last = column + 1;
    type_value_encode(l->types[column], value, out);
}

static const struct layout_part *part_of_column(const struct index_layout *ix, size_t column)
{
    for (size_t i = 0; i < ix->part_count; i++) {
        if (ix->parts[i].column == (int16_t)(column + 1))
            return &ix->parts[i];
    }
    return NULL;
}

static bool is_dividing(const struct table_layout *l, size_t column)
{
    return column + 1 == (size_t)l->desc->region_column;
}

slice row_label(const struct table_layout *l, const struct table_row *row, struct arena *a)
{
    SCOPED(buf) struct buf label = {0};

    if (!table_has_regions(l))
        return SLICE_EMPTY;
    region_label_append(&label, row->values[l->desc->region_column - 1].s);
    return arena_copy(a, buf_slice(&label));
}

void row_encode_key(const struct table_layout *l, const struct table_row *row, struct buf *out,
                    bool *inexact)
{
    const struct index_layout *primary = &l->indexes[0];
    size_t                     from;

    if (UNLIKELY(table_has_regions(l)))
        region_label_append(out, row->values[l->desc->region_column - 1].s);
    from = out->size;
    for (size_t i = 0; i < primary->part_count; i++) {
        size_t column = (size_t)primary->parts[i].column - 1;

        table_encode_part(&primary->parts[i], true, row->values[column], false, out, inexact);
    }
    if (UNLIKELY(primary->desc->shard_count > 0))
        shard_insert(out, from, primary->desc->shard_count);
}

/* The column count that leaves out the most values, for the reader to take from `missing`. */
static size_t count_without_missing(const struct table_layout *l, const struct table_row *row)
{
    size_t count = l->column_count;

    for (size_t i = count; i-- > 0 && row->nulls[i] == l->missing_null[i];) {
        if (row->nulls[i])
            continue;
        if (!table_same_image(l->types[i], row->values[i], l->missing[i]))
            break;
        count = i;
    }
    return count;
}

static enum field_form form_of_column(const struct table_layout *l, size_t column)
{
    const struct type *t = l->types[column];

    if (t == NULL || l->desc->columns[column].dropped || is_dividing(l, column))
        return FORM_ABSENT;
    if (l->index_count > 0 && part_of_column(l->indexes, column) != NULL)
        return FORM_IN_KEY;
    if (t->datum_kind == DATUM_INT)
        return FORM_INT;
    return t->datum_kind == DATUM_SLICE && !type_is_tid(t) ? FORM_SIZED : FORM_OTHER;
}

void layout_field_forms(struct arena *a, struct table_layout *l)
{
    l->field_forms = ARENA_ARRAY(a, uint8_t, l->column_count);
    for (size_t i = 0; i < l->column_count; i++)
        l->field_forms[i] = (uint8_t)form_of_column(l, i);
}

/* Returns the number of the last column that it has written. `apart` may be NULL. */
static ALWAYS_INLINE size_t put_fields(const struct table_layout *l, const struct table_row *row,
                                       size_t count, const struct large_column *apart,
                                       struct buf *out)
{
    const uint8_t *forms = l->field_forms;
    const datum   *values = row->values;
    const bool    *nulls = row->nulls;
    size_t         last = 0;

    if (row->writer != 0) {
        char *field = buf_reserve(out, WRITER_FIELD_SIZE);

        field[0] = 0;
        put_u32le(field + 1, row->writer);
        buf_advance(out, WRITER_FIELD_SIZE);
    }
    for (size_t i = 0; i < count; i++) {
        if (nulls[i] || (apart != NULL && apart[i].state != LARGE_NONE))
            continue;
        if (LIKELY(forms[i] <= FORM_SIZED)) {
            size_t size = forms[i] == FORM_SIZED ? values[i].s.size : 0;
            char  *start = buf_reserve(out, 2 * VARINT_SIZE_MAX + size), *at = start;

            at += put_varint(at, i + 1 - last);
            at += put_varint(at, forms[i] == FORM_SIZED ? size : zigzag(values[i].i));
            if (size > 0)
                memcpy(at, values[i].s.data, size);
            buf_advance(out, (size_t)(at - start) + size);
            last = i + 1;
        } else if (forms[i] == FORM_OTHER ||
                   (forms[i] == FORM_IN_KEY &&
                    part_is_inexact(part_of_column(l->indexes, i), values[i]))) {
            put_column(l, i, values[i], &last, out);
        }
    }
    return last;
}

void row_encode_value(const struct table_layout *l, const struct table_row *row, struct buf *out)
{
    size_t count = UNLIKELY(l->omits_missing) ? count_without_missing(l, row) : l->column_count;

    buf_put_varint(out, count);
    (void)put_fields(l, row, count, NULL, out);
}

/* ---- references to large values ---- */

enum { REF_SIZE = 16, REF_HASH_AT = 4, REF_COLUMN_AT = 12, REF_OFFSET_AT = 14 };

/* `start` is the position of the row's first reference in `out`. */
static void put_ref(struct large_ref ref, size_t start, size_t *last, struct buf *out)
{
    size_t number = COLUMN_TAIL_BASE + ref.column + 1;
    char  *bytes;

    buf_put_varint(out, number - *last);
    *last = number;
    bytes = buf_reserve(out, REF_SIZE);
    put_u32le(bytes, ref.size);
    put_u64le(bytes + REF_HASH_AT, ref.hash);
    put_u16le(bytes + REF_COLUMN_AT, (uint16_t)(ref.column + 1));
    put_u16le(bytes + REF_OFFSET_AT, (uint16_t)(out->size - start));
    buf_advance(out, REF_SIZE);
}

void row_encode_with_refs(const struct table_layout *l, const struct table_row *row,
                          const struct large_column *columns, struct buf *out)
{
    size_t last, start;

    buf_put_varint(out, COLUMN_TAIL_BASE + l->column_count);
    last = put_fields(l, row, l->column_count, columns, out);
    start = out->size;
    for (size_t i = 0; i < l->column_count; i++)
        if (columns[i].state != LARGE_NONE)
            put_ref(columns[i].ref, start, &last, out);
}

bool large_ref_take(slice *bytes, struct large_ref *out)
{
    uint64_t delta;
    slice    ref;

    if (!take_varint(bytes, &delta) || !take_bytes(bytes, REF_SIZE, &ref))
        return false;
    *out = (struct large_ref){(size_t)get_u16le(ref.data + REF_COLUMN_AT) - 1, get_u32le(ref.data),
                              get_u64le(ref.data + REF_HASH_AT)};
    return true;
}

/* The references have ascending columns, and sizes that a value can have. */
static bool refs_are_sound(slice refs, uint64_t known)
{
    struct large_ref ref;

    for (size_t least = 0; refs.size > 0; least = ref.column + 1)
        if (!large_ref_take(&refs, &ref) || ref.column < least || ref.column >= known ||
            ref.size == 0 || ref.size > TXN_VALUE_SIZE_MAX)
            return false;
    return true;
}

static NOINLINE bool take_refs(slice *fields, uint64_t *known, slice *refs)
{
    size_t size;

    *known -= COLUMN_TAIL_BASE;
    if (fields->size < REF_SIZE)
        return false;
    size = get_u16le(fields->data + fields->size - REF_SIZE + REF_OFFSET_AT) + (size_t)REF_SIZE;
    if (size > fields->size)
        return false;
    fields->size -= size;
    *refs = slice_make(fields->data + fields->size, size);
    return refs_are_sound(*refs, *known);
}

/* Consume the column count from the start of a row, and the references from its end. */
static ALWAYS_INLINE bool take_count(slice *row, uint64_t *known, slice *refs)
{
    *refs = SLICE_EMPTY;
    return take_varint(row, known) &&
           (LIKELY(*known <= COLUMN_TAIL_BASE) || take_refs(row, known, refs));
}

slice row_large_refs(slice stored)
{
    uint64_t known;
    slice    refs;

    return take_count(&stored, &known, &refs) ? refs : SLICE_EMPTY;
}

bool row_column_count(slice stored, uint64_t *out)
{
    return take_count(&stored, out, &(slice){0});
}

/* ---- successors ---- */

/* Where the column count of a row ends. */
static size_t count_last_byte(slice value)
{
    size_t at = 0;

    while (at + 1 < value.size && (value.data[at] & 0x80) != 0)
        at++;
    return at;
}

void row_mark_successor(struct buf *value)
{
    size_t at = count_last_byte(buf_slice(value));

    buf_put_u8(value, 0);
    memmove(value->data + at + 2, value->data + at + 1, value->size - at - 2);
    value->data[at] |= (char)0x80;
    value->data[at + 1] = 0;
}

bool row_is_successor(slice value)
{
    size_t at = count_last_byte(value);

    return at > 0 && value.data[at] == 0;
}

/* ---- entries ---- */

static void set_slots(struct eval_row *r, const struct table_row *row)
{
    *r = (struct eval_row){.values = row->values, .nulls = row->nulls};
}

status index_check_collator(const struct index_layout *ix)
{
    for (size_t i = 0; i < ix->part_count; i++)
        if (UNLIKELY(ix->parts[i].has_other_collator))
            return status_hint(
                status_new(ST_WRONG_STATE,
                           "index \"%s\" was built with another version of the collator for "
                           "locale \"%s\"",
                           ix->desc->name, ix->parts[i].locale),
                "Install the same version of ICU on all nodes, and run REINDEX DATABASE.");
    if (LIKELY(!ix->has_other_icu))
        return STATUS_OK;
    return status_hint(status_new(ST_WRONG_STATE,
                                  "index \"%s\" was built with another version of ICU",
                                  ix->desc->name),
                       "Install the same version of ICU on all nodes, and run REINDEX DATABASE.");
}

status entry_compute(struct table *t, size_t index, const struct table_row *row, struct entry *out)
{
    const struct index_layout *ix = &t->layout->indexes[index];
    struct eval_row            r;

    out->exists = row != NULL;
    out->has_null = false;
    if (row == NULL)
        return STATUS_OK;
    if (UNLIKELY(ix->has_other_icu))
        return index_check_collator(ix);
    set_slots(&r, row);
    if (ix->predicate != NULL)
        TRY_RETURN(eval_condition(t->evals[index].predicate, &r, t->scratch, &out->exists));
    if (!out->exists)
        return STATUS_OK;
    for (size_t i = 0; i < ix->part_count; i++) {
        int16_t column = ix->parts[i].column;

        if (column != 0) {
            out->values[i] = row->values[column - 1];
            out->nulls[i] = row->nulls[column - 1];
        } else {
            TRY_RETURN(eval_one(t->evals[index].parts[i], &r, t->scratch, &out->values[i],
                                &out->nulls[i]));
        }
        out->has_null |= out->nulls[i];
        if (UNLIKELY(ix->parts[i].locale != NULL) && !out->nulls[i])
            TRY_RETURN(collated_key_check(t->c, is_padded(&ix->parts[i]), out->values[i].s));
    }
    return STATUS_OK;
}

bool table_same_image(const struct type *t, datum a, datum b)
{
    switch (t->datum_kind) {
    case DATUM_BOOL:
        return a.b == b.b;
    case DATUM_SLICE:
        return slice_eq(a.s, b.s);
    case DATUM_INT:
    case DATUM_FLOAT:
        return a.i == b.i;
    case DATUM_INTERVAL:
    case DATUM_UUID:
        break;
    }
    return memcmp(&a, &b, sizeof a) == 0;
}

bool entries_are_same(const struct index_layout *ix, const struct entry *x, const struct entry *y)
{
    for (size_t i = 0; x->exists && y->exists && i < ix->part_count; i++) {
        if (x->nulls[i] != y->nulls[i] ||
            (!x->nulls[i] && !table_same_image(ix->parts[i].type, x->values[i], y->values[i])))
            return false;
    }
    return x->exists == y->exists;
}

bool entry_key_is_unique(const struct index_layout *ix, bool has_null)
{
    return ix->desc->unique && (!has_null || ix->desc->nulls_not_distinct);
}

/* Whether this column must be stored in the entry's value. */
static bool entry_stores(const struct table_layout *l, const struct index_layout *ix, size_t column,
                         datum value)
{
    const struct layout_part *part = part_of_column(ix, column);

    if (part == NULL)
        part = part_of_column(&l->indexes[0], column);
    if (part != NULL)
        return part_is_inexact(part, value);
    return ix->covers[column] && !is_dividing(l, column);
}

void entry_encode(const struct table_layout *l, const struct index_layout *ix,
                  const struct entry *e, const struct table_row *row, struct buf *key,
                  struct buf *value)
{
    size_t last = 0;

    buf_append_slice(key, ix->prefix);
    if (UNLIKELY(table_has_regions(l)))
        buf_append_slice(key, region_label_of(row->key));
    table_encode_parts(ix, e->values, e->nulls, ix->part_count, key, NULL);
    if (entry_key_is_unique(ix, e->has_null))
        buf_put_sized(value, row->key);
    else
        buf_append_slice(key, row->key);
    buf_put_varint(value, l->column_count);
    for (size_t i = 0; i < l->column_count; i++) {
        if (ix->covers[i] && !row->nulls[i] && entry_stores(l, ix, i, row->values[i]))
            put_column(l, i, row->values[i], &last, value);
    }
}

/* ---- decoding ---- */

static status corrupt(const struct table_layout *l, const char *what)
{
    return status_new(ST_CORRUPT, "relation \"%s\" holds a damaged %s", l->desc->name, what);
}

static status decode_part_value(const struct layout_part *p, struct arena *a, slice *key,
                                datum *out)
{
    status (*decode)(struct arena *, slice *, datum *) =
        p->locale != NULL ? collated_key_take : p->type->key_decode;

    if (!p->descending)
        return decode(a, key, out);

    char *copy = arena_alloc(a, key->size + 1);
    slice rest = slice_make(copy, key->size);

    memcpy(copy, key->data, key->size);
    invert(copy, key->size);
    TRY_RETURN(decode(a, &rest, out));
    *key = slice_from(*key, key->size - rest.size);
    return STATUS_OK;
}

static status decode_part(const struct table_layout *l, const struct index_layout *ix, size_t part,
                          struct arena *a, slice *key, datum *v, bool *null)
{
    *null = false;
    if (!ix->desc->primary) {
        if (key->size == 0)
            return corrupt(l, "index key");
        *null = key->data[0] != MARK_VALUE;
        *key = slice_from(*key, 1);
    }
    if (*null)
        return STATUS_OK;
    TRY_RETURN(decode_part_value(&ix->parts[part], a, key, v));
    return type_value_is_sound(ix->parts[part].type, *v) ? STATUS_OK : corrupt(l, "index key");
}

/* Consume the region label and the shard from *key. */
static status decode_head(const struct table_layout *l, const struct index_layout *ix, slice *key,
                          slice *label)
{
    unsigned shard;

    if (UNLIKELY(table_has_regions(l)) && (*label = region_label_take(key)).size == 0)
        return corrupt(l, "index key");
    if (UNLIKELY(ix->desc->shard_count > 0) && !shard_take(key, &shard))
        return corrupt(l, "index key");
    return STATUS_OK;
}

/* Consume the parts from *key, and fill in the requested columns. */
static status decode_parts(const struct table_layout *l, const struct index_layout *ix,
                           struct arena *a, slice *key, struct table_row *row, bool *has_null)
{
    slice label = SLICE_EMPTY;

    TRY_RETURN(decode_head(l, ix, key, &label));
    if (UNLIKELY(label.size > 0)) {
        row->values[l->desc->region_column - 1].s = region_label_name(label);
        row->nulls[l->desc->region_column - 1] = false;
    }
    for (size_t i = 0; i < ix->part_count; i++) {
        int16_t column = ix->parts[i].column;
        bool    null;
        datum   v = {0};

        TRY_RETURN(decode_part(l, ix, i, a, key, &v, &null));
        *has_null |= null;
        if (column != 0) {
            row->values[column - 1] = v;
            row->nulls[column - 1] = null;
        }
    }
    return STATUS_OK;
}

status entry_of_key(const struct table_layout *l, const struct index_layout *ix, struct arena *a,
                    slice key, struct entry *out)
{
    slice label;

    *out = (struct entry){.exists = true};
    key = slice_from(key, ix->prefix.size);
    TRY_RETURN(decode_head(l, ix, &key, &label));
    for (size_t i = 0; i < ix->part_count; i++) {
        TRY_RETURN(decode_part(l, ix, i, a, &key, &out->values[i], &out->nulls[i]));
        out->has_null |= out->nulls[i];
    }
    return STATUS_OK;
}

slice table_key_head(const struct table_layout *l, const struct index_layout *ix, slice key,
                     size_t parts, struct arena *a)
{
    slice  rest = slice_from(key, ix->prefix.size), label;
    status st = decode_head(l, ix, &rest, &label);
    datum  v;
    bool   null;

    for (size_t i = 0; i < parts && st_ok(st); i++)
        st = decode_part(l, ix, i, a, &rest, &v, &null);
    key.size = st_ok(st) ? key.size - rest.size : 0;
    st_clear(st);
    return key;
}

/* Skip a value that was not requested. */
static bool skip_value(const struct type *t, slice *in)
{
    uint64_t n;
    slice    bytes;
    datum    v;
    status   st;

    switch (t->datum_kind) {
    case DATUM_INT:
        return take_varint(in, &n);
    case DATUM_SLICE:
        return UNLIKELY(type_is_tid(t)) ? tid_take(in, &bytes) : take_sized(in, &bytes);
    default:
        st = type_value_decode(t, in, &v);
        if (st_ok(st))
            return true;
        st_clear(st);
        return false;
    }
}

/* Append the references of the first `count` columns, after the field `last`. */
static void put_refs_below(slice refs, size_t count, size_t last, struct buf *out)
{
    size_t           start = out->size;
    struct large_ref ref;

    while (large_ref_take(&refs, &ref) && ref.column < count)
        put_ref(ref, start, &last, out);
}

slice table_trim_row(const struct table_desc *t, slice row, struct buf *scratch)
{
    slice            columns = row, rest, next, refs;
    uint64_t         known, delta, number = 0;
    struct large_ref first;

    if (!take_count(&columns, &known, &refs) || LIKELY(known <= t->column_count))
        return row;
    rest = columns;
    (void)take_writer(&rest);
    for (next = rest; take_varint(&next, &delta) && delta <= t->column_count - number;
         rest = next) {
        const struct type *type =
            delta > 0 ? type_by_oid(t->columns[(number += delta) - 1].type) : NULL;

        if (type == NULL || !skip_value(type, &next))
            return row; /* its reader reports the damage */
    }
    bool keeps_refs =
        large_ref_take(&(slice){refs.data, refs.size}, &first) && first.column < t->column_count;

    buf_reset(scratch);
    buf_put_varint(scratch, t->column_count + (keeps_refs ? COLUMN_TAIL_BASE : 0));
    buf_append(scratch, columns.data, columns.size - rest.size);
    put_refs_below(refs, t->column_count, (size_t)number, scratch);
    return buf_slice(scratch);
}

status row_merge_large(const struct table_layout *l, slice stored, const datum *values,
                       struct buf *out)
{
    slice            fields = stored, refs, start;
    uint64_t         known, delta, number = 0;
    size_t           last = 0;
    struct large_ref ref;

    if (!take_count(&fields, &known, &refs))
        return corrupt(l, "row");
    if (refs.size == 0) {
        buf_append_slice(out, stored);
        return STATUS_OK;
    }
    buf_put_varint(out, MIN(known, l->column_count));
    start = fields;
    (void)take_writer(&fields);
    buf_append(out, start.data, start.size - fields.size);
    for (bool has_ref = large_ref_take(&refs, &ref);;) {
        number = take_varint(&fields, &delta) ? number + delta : UINT64_MAX;
        for (; has_ref && ref.column < MIN(number, l->column_count);
             has_ref = large_ref_take(&refs, &ref))
            put_column(l, ref.column, values[ref.column], &last, out);
        if (number > l->column_count)
            return STATUS_OK;
        start = fields;
        if (number <= last || l->types[number - 1] == NULL ||
            !skip_value(l->types[number - 1], &fields))
            return corrupt(l, "row");
        buf_put_varint(out, number - last);
        buf_append(out, start.data, start.size - fields.size);
        last = (size_t)number;
    }
}

/* The last requested column, counting from 1; 0 if there is none. */
static uint64_t last_wanted(const struct table_layout *l, const bool *wanted)
{
    size_t n = l->column_count;

    while (wanted != NULL && n > 0 && !wanted[n - 1])
        n--;
    return n;
}

static NOINLINE status decode_refs(const struct table_layout *l, struct arena *a, slice refs,
                                   const bool *wanted, struct table_row *row)
{
    struct large_ref ref;

    row->large = ARENA_NEW(a, struct large_refs);
    *row->large = (struct large_refs){row->key, refs, VERSION_SEEN};
    while (large_ref_take(&refs, &ref) && ref.column < l->column_count) {
        size_t at = ref.column;

        if ((wanted != NULL && !wanted[at]) || l->desc->columns[at].dropped)
            continue;
        if (l->types[at] == NULL || l->types[at]->datum_kind != DATUM_SLICE || !row->nulls[at])
            return corrupt(l, "row");
        row->values[at].s = slice_make(NULL, ref.size);
        row->nulls[at] = false;
    }
    return STATUS_OK;
}

static status decode_value(const struct table_layout *l, struct arena *a, slice value,
                           const bool *wanted, bool is_row, struct table_row *row)
{
    uint64_t known, delta, number = 0, last = last_wanted(l, wanted);
    slice    refs;

    if (!take_count(&value, &known, &refs))
        return corrupt(l, "row");
    row->writer = is_row ? take_writer(&value) : 0;
    while (value.size > 0 && number < last) {
        datum v;

        if (!take_varint(&value, &delta) || delta == 0 ||
            delta > MAX(known, l->column_count) - number)
            return corrupt(l, "row");
        number += delta;
        if (number > l->column_count) /* a recovery has lost the ADD COLUMN */
            break;
        if (l->types[number - 1] == NULL)
            return corrupt(l, "row");
        if (number > last)
            break;
        if (wanted != NULL && !wanted[number - 1]) {
            if (!skip_value(l->types[number - 1], &value))
                return corrupt(l, "row");
            continue;
        }
        TRY_RETURN(type_value_decode(l->types[number - 1], &value, &v));
        if (!l->desc->columns[number - 1].dropped) {
            row->values[number - 1] = v;
            row->nulls[number - 1] = false;
        }
    }
    if (!is_row)
        return STATUS_OK;
    for (size_t i = (size_t)MIN(known, l->column_count); i < l->column_count; i++) {
        row->values[i] = l->missing[i];
        row->nulls[i] = l->missing_null[i];
    }
    return UNLIKELY(refs.size > 0) ? decode_refs(l, a, refs, wanted, row) : STATUS_OK;
}

static bool wants_key(const struct table_layout *l, const struct index_layout *ix,
                      const bool *wanted)
{
    if (wanted == NULL || (table_has_regions(l) && wanted[l->desc->region_column - 1]))
        return true;
    for (size_t i = 0; i < ix->part_count; i++) {
        if (ix->parts[i].column != 0 && wanted[ix->parts[i].column - 1])
            return true;
    }
    return false;
}

status table_decode_entry(const struct table_layout *l, const struct index_layout *ix,
                          struct arena *a, slice key, slice value, const bool *wanted,
                          struct table_row *row)
{
    const struct index_layout *primary = &l->indexes[0];
    bool                       has_null = false;

    if (!slice_starts_with(key, ix->prefix))
        return corrupt(l, "key");
    memset(row->nulls, true, l->column_count);
    row->large = NULL;
    if (UNLIKELY(index_is_inverted(ix->desc))) {
        if (ix->space == NULL)
            TRY_RETURN(term_entry_row_key(ix, key, value, &row->key));
        else if (!vector_key_row(l, ix, key, &row->key))
            return corrupt(l, "index entry");
        key = row->key;
        return decode_parts(l, primary, a, &key, row, &has_null);
    }
    key = slice_from(key, ix->prefix.size);
    if (ix->desc->primary || ix == primary) {
        row->key = key;
        if (wants_key(l, ix, wanted) && (ix->part_count > 0 || table_has_regions(l)))
            TRY_RETURN(decode_parts(l, ix, a, &key, row, &has_null));
        return decode_value(l, a, value, wanted, true, row);
    }
    TRY_RETURN(decode_parts(l, ix, a, &key, row, &has_null));
    if (entry_key_is_unique(ix, has_null)) {
        if (!take_sized(&value, &row->key))
            return corrupt(l, "index entry");
    } else {
        row->key = key;
    }
    slice pk = row->key;

    if (primary->part_count > 0 && wants_key(l, primary, wanted))
        TRY_RETURN(decode_parts(l, primary, a, &pk, row, &has_null));
    return decode_value(l, a, value, wanted, false, row);
}
