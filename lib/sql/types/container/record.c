#include "sql/types/container/record.h"

#include <stdlib.h>

#include "base/ascii.h"
#include "base/assert.h"
#include "base/keyenc.h"
#include "sql/types/ops.h"
#include "sql/types/order.h"
#include "sql/types/reader.h"
#include "sql/types/text/string.h"
#include "sql/types/container/quote.h"
#include "sql/types/user.h"

static bool has_own_collations(const struct record_shape *shape)
{
    for (size_t i = 0; shape->collations != NULL && i < shape->count; i++)
        if (shape->collations[i] != 0 &&
            shape->collations[i] != type_by_oid(shape->types[i])->collation)
            return true;
    return false;
}

static void put_names_and_collations(const struct record_shape *shape, struct buf *out)
{
    SCOPED(buf) struct buf list = {0};

    buf_init_like(&list, out);
    for (size_t i = 0; i < shape->count; i++)
        if (shape->names != NULL)
            buf_append(&list, shape->names[i], strlen(shape->names[i]) + 1);
        else
            buf_printf(&list, "f%zu%c", i + 1, '\0');
    for (size_t i = 0; i < shape->count; i++)
        buf_printf(&list, "%u%c", shape->collations[i], '\0');
    buf_put_varint(out, list.size);
    buf_append(out, list.data, list.size);
}

static void put_header(const struct record_shape *shape, struct buf *out)
{
    size_t named = shape->type == OID_RECORD && shape->names != NULL ? shape->count : 0, size = 0;

    buf_put_varint(out, shape->count);
    buf_put_u32le(out, shape->type);
    if (shape->type == OID_RECORD && has_own_collations(shape)) {
        put_names_and_collations(shape, out);
        return;
    }
    for (size_t i = 0; i < named; i++)
        size += strlen(shape->names[i]) + 1;
    buf_put_varint(out, size);
    for (size_t i = 0; i < named; i++)
        buf_append(out, shape->names[i], strlen(shape->names[i]) + 1);
}

static status pack(struct arena *a, const struct record_shape *shape, const uint32_t *types,
                   const datum *values, const bool *nulls, slice *out)
{
    struct buf b SCOPED(buf);

    buf_init_in(&b, a);
    put_header(shape, &b);
    for (size_t i = 0; i < shape->count; i++) {
        const struct type *t = type_by_oid(types[i]);

        ASSERT(t != NULL);
        buf_put_u32le(&b, types[i]);
        buf_put_u8(&b, nulls[i]);
        if (!nulls[i])
            type_value_encode(t, values[i], &b);
    }
    return arena_try_copy(a, buf_slice(&b), out);
}

status record_build_shaped(struct arena *a, const struct record_shape *shape, const datum *values,
                           const bool *nulls, slice *out)
{
    return pack(a, shape, shape->types, values, nulls, out);
}

/* Read the record's type and field names. CREATE TABLE AS in release 0.1.0 stored records without
 * them, so that the type of the first field directly follows the count. */
static bool take_head(slice *packed, uint32_t *type, slice *names)
{
    uint32_t first = packed->size >= 4 ? get_u32le(packed->data) : 0;

    if (first != OID_RECORD && !type_oid_is_user(first))
        return true;
    *type = first;
    *packed = slice_from(*packed, 4);
    return take_sized(packed, names);
}

status record_open(slice packed, struct record_view *out)
{
    uint64_t count;
    uint32_t type = OID_RECORD;
    slice    names = SLICE_EMPTY;

    /* A field takes at least five bytes, so this detects a corrupt count. */
    if (!take_varint(&packed, &count) || !take_head(&packed, &type, &names) ||
        count > packed.size / 5 || (names.size > 0 && names.data[names.size - 1] != '\0'))
        return status_new(ST_CORRUPT, "a stored record is damaged");
    *out =
        (struct record_view){.count = (size_t)count, .rest = packed, .type = type, .names = names};
    return STATUS_OK;
}

uint32_t *record_collations(struct arena *a, const struct record_view *v)
{
    uint32_t *collations = NULL;
    slice     rest = v->names;

    for (size_t i = 0; i < 2 * v->count && rest.size > 0; i++) {
        if (i == v->count)
            collations = ARENA_ARRAY(a, uint32_t, v->count);
        if (collations != NULL)
            collations[i - v->count] = (uint32_t)strtoul(rest.data, NULL, 10);
        rest = slice_from(rest, strlen(rest.data) + 1);
    }
    return collations;
}

status record_names(struct sql_context *c, struct arena *a, const struct record_view *v,
                    const char ***out)
{
    const struct record_shape *shape;
    slice                      rest = v->names;

    TRY_RETURN(record_shape_of(c, a, v->type, &shape));
    if (shape != NULL && shape->count == v->count) {
        *out = shape->names;
        return STATUS_OK;
    }
    *out = ARENA_ARRAY(a, const char *, v->count + 1);
    for (size_t i = 0; i < v->count; i++) {
        (*out)[i] = rest.size > 0 ? rest.data : arena_printf(a, "f%zu", i + 1);
        if (rest.size > 0)
            rest = slice_from(rest, strlen(rest.data) + 1);
    }
    return STATUS_OK;
}

bool record_next(struct record_view *v, const struct type **type, datum *out, bool *null)
{
    slice head;

    if (v->count == 0 || !take_bytes(&v->rest, 5, &head))
        return false;
    *type = type_by_oid(get_u32le(head.data));
    *null = head.data[4] != 0;
    if (*type == NULL)
        return false;
    if (!*null) {
        status st = type_value_decode(*type, &v->rest, out);

        if (!st_ok(st)) {
            st_clear(st);
            return false;
        }
    }
    v->count--;
    return true;
}

/* ---- text and binary ---- */

/* Text that is meant for storage begins with this marker and has a slot for every column that the
 * type ever had. So it stays readable after ALTER TYPE adds or drops a column. */
#define BY_NUMBER "........"

struct record_reader {
    struct sql_context        *c;
    struct arena              *a;
    const struct record_shape *shape;
    slice                      text, rest;
    datum                     *values;
    bool                      *nulls;
};

static status reader_open(struct record_reader *r, const struct type *t)
{
    TRY_RETURN(sql_check_stack(r->c));
    TRY_RETURN(record_shape_of(r->c, r->a, t->oid, &r->shape));
    if (r->shape == NULL)
        return status_new(ST_FEATURE_NOT_SUPPORTED,
                          "input of anonymous composite types is not implemented");
    r->values = ARENA_ARRAY(r->a, datum, r->shape->count + 1);
    r->nulls = arena_alloc(r->a, r->shape->count + 1);
    memset(r->nulls, true, r->shape->count);
    return STATUS_OK;
}

static status malformed(const struct record_reader *r, const char *detail)
{
    return status_detail(
        status_new(ST_INVALID_TEXT, "malformed record literal: \"%.*s\"", SLICE_FMT(r->text)), "%s",
        detail);
}

/* Copy a field into `plain`, without quotes and escapes. It ends at a comma or the closing
 * parenthesis. */
static status take_field(struct record_reader *r, char *plain, slice *out, bool *null)
{
    const char *start = r->rest.data;
    bool        quoted = false;
    size_t      size = 0;

    while (r->rest.size > 0 && (quoted || (r->rest.data[0] != ',' && r->rest.data[0] != ')'))) {
        if (read_char(&r->rest, '"')) {
            if (quoted && read_char(&r->rest, '"'))
                plain[size++] = '"';
            else
                quoted = !quoted;
        } else if (!read_char(&r->rest, '\\') || r->rest.size > 0) {
            plain[size++] = r->rest.data[0];
            r->rest = slice_from(r->rest, 1);
        }
    }
    if (r->rest.size == 0)
        return malformed(r, "Unexpected end of input.");
    *null = r->rest.data == start;
    *out = slice_make(plain, size);
    return STATUS_OK;
}

static status read_field(struct record_reader *r, size_t at, slice text, bool null)
{
    const struct type *t = type_by_oid(r->shape->types[at]);

    r->nulls[at] = null;
    if (null)
        return domain_check(r->c, t, (datum){0}, true);
    return t->input(r->c, r->a, t, text, r->shape->typmods[at], &r->values[at]);
}

static status read_fields(struct record_reader *r, bool by_number)
{
    char *plain;

    TRY_RETURN(arena_try_alloc(r->a, r->rest.size + 1, (void **)&plain));
    for (size_t at = 0, place = 1; at < r->shape->count || by_number; place++) {
        slice field = SLICE_EMPTY;
        bool  null = true;

        if (place > 1 && !read_char(&r->rest, ','))
            return by_number ? STATUS_OK : malformed(r, "Too few columns.");
        TRY_RETURN(take_field(r, plain, &field, &null));
        plain += field.size;
        if (!by_number || (at < r->shape->count && (size_t)r->shape->numbers[at] == place))
            TRY_RETURN(read_field(r, at++, field, null));
    }
    return STATUS_OK;
}

status record_input(struct sql_context *c, struct arena *a, const struct type *t, slice text,
                    int32_t typmod, datum *out)
{
    struct record_reader r = {.c = c, .a = a, .text = text, .rest = ascii_trim(text)};
    bool                 by_number = slice_starts_with(r.rest, SLICE_LIT(BY_NUMBER));

    (void)typmod;
    TRY_RETURN(reader_open(&r, t));
    r.rest = slice_from(r.rest, by_number ? strlen(BY_NUMBER) : 0);
    if (!read_char(&r.rest, '('))
        return malformed(&r, "Missing left parenthesis.");
    TRY_RETURN(read_fields(&r, by_number));
    if (!read_char(&r.rest, ')'))
        return malformed(&r, "Too many columns.");
    if (r.rest.size > 0)
        return malformed(&r, "Junk after right parenthesis.");
    return record_build_shaped(a, r.shape, r.values, r.nulls, &out->s);
}

static status take_u32be(slice *in, uint32_t *out)
{
    slice bytes;

    if (!take_bytes(in, 4, &bytes))
        return status_new(ST_PROTOCOL_VIOLATION, "insufficient data left in message");
    *out = get_u32be(bytes.data);
    return STATUS_OK;
}

/* The OIDs of user-defined types differ between servers, so only built-in OIDs must match. */
static status receive_field(struct record_reader *r, size_t at)
{
    const struct type *t = type_by_oid(r->shape->types[at]);
    uint32_t           type = 0, size = 0;
    slice              bytes;

    TRY_RETURN(take_u32be(&r->rest, &type));
    if (type != t->oid && type < OID_FIRST_USER_TYPE && t->oid < OID_FIRST_USER_TYPE)
        return status_new(ST_DATATYPE_MISMATCH,
                          "binary data has type %u (%s) instead of expected %u (%s) in record "
                          "column %zu",
                          type, type_format(r->a, type, -1), t->oid, t->sql_name, at + 1);
    TRY_RETURN(take_u32be(&r->rest, &size));
    if (size == UINT32_MAX)
        return domain_check(r->c, t, (datum){0}, true);
    if (!take_bytes(&r->rest, size, &bytes))
        return status_new(ST_INVALID_BINARY, "insufficient data left in message");
    r->nulls[at] = false;
    return t->receive(r->c, r->a, t, bytes, r->shape->typmods[at], &r->values[at]);
}

status record_receive(struct sql_context *c, struct arena *a, const struct type *t, slice bytes,
                      int32_t typmod, datum *out)
{
    struct record_reader r = {.c = c, .a = a, .rest = bytes};
    uint32_t             count = 0;

    (void)typmod;
    TRY_RETURN(reader_open(&r, t));
    TRY_RETURN(take_u32be(&r.rest, &count));
    if (count != r.shape->count)
        return status_new(ST_DATATYPE_MISMATCH, "wrong number of columns: %d, expected %zu",
                          (int32_t)count, r.shape->count);
    for (size_t i = 0; i < count; i++)
        TRY_RETURN(receive_field(&r, i));
    TRY_RETURN(type_receive_size(r.rest, 0));
    return record_build_shaped(a, r.shape, r.values, r.nulls, &out->s);
}

static const struct quoting FIELD_QUOTING = {.special = "\"\\(), \t\n\r\v\f", .doubles = true};

/* `numbered` is NULL, or specifies the slot of each field. */
static status put_fields(struct sql_context *c, struct record_view *view,
                         const struct record_shape *numbered, struct buf *out)
{
    struct buf text    SCOPED(buf);
    const struct type *field;
    datum              x;
    bool               null;

    buf_init_like(&text, out);
    buf_put_u8(out, '(');
    for (size_t i = 0, place = 1; record_next(view, &field, &x, &null); i++) {
        for (; place < (numbered != NULL ? (size_t)numbered->numbers[i] : i + 1); place++)
            buf_put_u8(out, ',');
        if (null)
            continue;
        buf_reset(&text);
        TRY_RETURN(field->output(c, field, x, &text));
        TRY_RETURN(quote_part(c, &FIELD_QUOTING, buf_slice(&text), out));
    }
    buf_put_u8(out, ')');
    return view->count == 0 ? STATUS_OK : status_new(ST_CORRUPT, "a stored record is damaged");
}

status record_output(struct sql_context *c, const struct type *t, datum v, struct buf *out)
{
    SCOPED(arena) struct arena *a = NULL;
    const struct record_shape  *shape = NULL;
    struct record_view          view;

    (void)t;
    TRY_RETURN(sql_check_stack(c));
    TRY_RETURN(record_open(v.s, &view));
    if (c->settings.is_for_storage) {
        a = arena_new(heap_current(), NULL);
        TRY_RETURN(record_shape_of(c, a, view.type, &shape));
    }
    if (shape == NULL || shape->count != view.count)
        return put_fields(c, &view, NULL, out);
    buf_append_cstr(out, BY_NUMBER);
    return put_fields(c, &view, shape, out);
}

status record_send(struct sql_context *c, const struct type *t, datum v, struct buf *out)
{
    struct record_view view;
    const struct type *field;
    datum              x;
    bool               null;

    (void)t;
    TRY_RETURN(sql_check_stack(c));
    TRY_RETURN(record_open(v.s, &view));
    buf_put_u32be(out, (uint32_t)view.count);
    while (record_next(&view, &field, &x, &null)) {
        size_t at;

        buf_put_u32be(out, field->oid);
        at = out->size;
        buf_put_u32be(out, UINT32_MAX);
        if (null)
            continue;
        TRY_RETURN(field->send(c, field, x, out));
        put_u32be(out->data + at, (uint32_t)(out->size - at - 4));
    }
    return STATUS_OK;
}

/* ---- order, hash, keys ---- */

static bool open_quietly(slice packed, struct record_view *out)
{
    status st = record_open(packed, out);
    bool   good = st_ok(st);

    if (!good)
        *out = (struct record_view){0};
    st_clear(st);
    return good;
}

/* Describes why two records are not comparable: at field `column` (from 1) their types differ, or
 * one record has ended. */
struct dissimilar {
    size_t             column;    /* 0: they are comparable */
    const struct type *a, *b;     /* NULL: no more fields */
    const struct type *unordered; /* the type of a compared field that has no order */
};

/* Compare field by field. Nulls are equal to each other and greater than all other values. */
static int compare_fields(struct mem_account *account, struct record_view *va,
                          struct record_view *vb, struct dissimilar *out)
{
    *out = (struct dissimilar){0};
    for (size_t column = 1;; column++) {
        const struct type *ta = NULL, *tb = NULL;
        datum              x, y;
        bool               x_null, y_null;
        bool more_a = record_next(va, &ta, &x, &x_null), more_b = record_next(vb, &tb, &y, &y_null);
        int  c;

        ta = more_a ? ta : NULL;
        tb = more_b ? tb : NULL;
        if (ta != tb)
            *out = (struct dissimilar){column, ta, tb, out->unordered};
        if (ta != tb || ta == NULL)
            return 0;
        if (ta->compare == NULL && out->unordered == NULL)
            out->unordered = ta;
        if (x_null || y_null)
            c = (int)x_null - (int)y_null;
        else
            c = part_compare(account, ta, x, y);
        if (c != 0)
            return c;
    }
}

/* Sorting and hashing cannot fail, so a shorter record sorts first and different types sort by
 * OID. */
int record_compare(datum a, datum b)
{
    return record_compare_yielding(NULL, a, b);
}

int record_compare_yielding(struct mem_account *account, datum a, datum b)
{
    struct record_view va, vb;
    struct dissimilar  d;
    int                c;

    if (!open_quietly(a.s, &va) || !open_quietly(b.s, &vb))
        return slice_cmp(a.s, b.s);
    c = compare_fields(account, &va, &vb, &d);
    if (d.column == 0)
        return c;
    if (d.a == NULL || d.b == NULL)
        return d.a == NULL ? -1 : 1;
    return d.a->oid < d.b->oid ? -1 : 1;
}

status record_compare_alike(struct mem_account *account, datum a, datum b, int *out)
{
    struct record_view va, vb;
    struct dissimilar  d;

    TRY_RETURN(record_open(a.s, &va));
    TRY_RETURN(record_open(b.s, &vb));
    *out = compare_fields(account, &va, &vb, &d);
    if (d.unordered != NULL)
        return status_new(ST_UNDEFINED_FUNCTION,
                          "could not identify a comparison function for type %s",
                          d.unordered->sql_name);
    if (d.column == 0)
        return STATUS_OK;
    if (d.a == NULL || d.b == NULL)
        return status_new(ST_DATATYPE_MISMATCH,
                          "cannot compare record types with different numbers of columns");
    return status_new(ST_DATATYPE_MISMATCH,
                      "cannot compare dissimilar column types %s and %s at record column %zu",
                      d.a->sql_name, d.b->sql_name, d.column);
}

uint64_t record_hash(datum v)
{
    return record_hash_yielding(NULL, v);
}

uint64_t record_hash_yielding(struct mem_account *account, datum v)
{
    struct record_view view;
    const struct type *t;
    datum              x;
    bool               null;
    uint64_t           h = 1;

    open_quietly(v.s, &view);
    while (record_next(&view, &t, &x, &null))
        h = h * 31 + (null || t->hash == NULL ? 0 : value_hash(account, t, x));
    return integer_hash((datum){.i = (int64_t)h});
}

void record_key_encode(datum v, struct buf *out, bool *exact)
{
    struct record_view view;
    const struct type *t;
    datum              x;
    bool               null;

    open_quietly(v.s, &view);
    while (record_next(&view, &t, &x, &null)) {
        keyenc_put_int64(out, t->oid, KEY_ASC);
        if (null || t->key_encode == NULL)
            keyenc_put_null(out, KEY_ASC);
        else
            nested_key_encode(t, x, out, exact);
    }
    keyenc_put_end(out, KEY_ASC);
    *exact = false;
}

/* Skips the key. It is never exact, so the value comes from the row. A field may have several
 * items, but never an end marker: nested_key_encode() wraps those that would. */
status record_key_decode(struct arena *a, slice *key, datum *out)
{
    (void)a;
    out->s = SLICE_EMPTY;
    while (!keyenc_take_end(key))
        if (!keyenc_skip(key))
            return key_corrupt("record");
    return STATUS_OK;
}

status record_shape_of(struct sql_context *c, struct arena *a, uint32_t type,
                       const struct record_shape **out)
{
    *out = NULL;
    type = type_base_oid(type);
    if (type == OID_RECORD || !type_is_record(type))
        return STATUS_OK;
    if (c->catalog == NULL)
        return type_is_gone(type);
    ASSERT(c->services != NULL);
    return c->services->composite_shape(c, a, type, out);
}
