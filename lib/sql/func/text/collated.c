#include "sql/func/text/collated.h"

#include <strings.h>
#include <unicode/ucasemap.h>
#include <unicode/ucol.h>
#include <unicode/ustring.h>
#include <unicode/uversion.h>

#include "base/assert.h"
#include "base/keyenc.h"
#include "env/env.h"
#include "sql/func/comparisons.h"
#include "sql/func/text/call_account.h"
#include "sql/func/text/icu_memory.h"
#include "sql/func/text/text.h"
#include "sql/func/text/text_unicode.h"
#include "sql/types/container/array.h"
#include "sql/types/container/record.h"
#include "sql/types/json/jsonb.h"
#include "sql/types/text/string.h"

/* ICU processes a text in a single call, which cannot be cancelled. */
enum {
    COLLATED_SIZE_MAX = 16 << 20,
    INLINE_LENGTH_MAX = 8 << 10, /* longer texts are offloaded to a thread */
    JSONB_MARK = 1 << 30,        /* in the number of compared bytes */
};

/* ---- the type ---- */

static datum compared(datum v)
{
    slice rest = slice_from(v.s, 4);

    return (datum){
        .s = slice_make(rest.data,
                        v.s.size < 4 ? 0 : MIN(get_u32le(v.s.data) & ~JSONB_MARK, rest.size))};
}

slice collated_text_of(datum v)
{
    slice rest = slice_from(v.s, 4);

    return rest.size > 0 ? slice_from(rest, strnlen(rest.data, rest.size) + 1) : rest;
}

uint32_t collated_type_of(datum v)
{
    return v.s.size >= 4 && get_u32le(v.s.data) / JSONB_MARK == 1 ? OID_JSONB : OID_TEXT;
}

status collated_output(struct sql_context *c, UNUSED const struct type *t, datum v, struct buf *out)
{
    if (collated_type_of(v) == OID_JSONB)
        return jsonb_print(c, collated_text_of(v), false, out);
    buf_append_slice(out, collated_text_of(v));
    return STATUS_OK;
}

int collated_compare(datum a, datum b)
{
    int order = text_compare(compared(a), compared(b));

    return (order > 0) - (order < 0); /* bttextcmp() shows it */
}

uint64_t collated_hash(datum v)
{
    return text_hash(compared(v));
}

void collated_key_encode(datum v, struct buf *out, bool *exact)
{
    keyenc_put_bytes(out, compared(v).s, KEY_ASC);
    *exact = false;
}

status collated_key_decode(struct arena *a, slice *key, datum *out)
{
    struct buf value SCOPED(buf);

    buf_init_in(&value, a);
    buf_put_u32le(&value, UINT32_MAX);
    if (!keyenc_take_bytes(key, &value))
        return key_corrupt("collated text");
    return arena_try_copy(a, buf_slice(&value), &out->s);
}

FN_ORDER(collated)

typedef status element_fn(struct fn_call *call, const void *how, datum *element);

/* Build an array of `type` with the same shape by applying `change` to each non-null element.
 * Elements that are arrays, through a domain, are mapped recursively. */
static status map_elements(struct fn_call *call, slice array, element_fn *change, const void *how,
                           uint32_t type, datum *out)
{
    struct array_view view;
    datum            *values;
    bool             *are_null;

    TRY_RETURN(array_unpack(call->arena, array, &view, &values, &are_null));
    bool               is_nested = type_base(view.element)->category == 'A';
    const struct type *element = type_by_oid(is_nested ? type_by_oid(type)->array_oid : type);

    for (size_t i = 0; i < view.count; i++)
        if (!are_null[i])
            TRY_RETURN(is_nested ? map_elements(call, values[i].s, change, how, type, &values[i])
                                 : change(call, how, &values[i]));
    return array_build_shaped(call->arena, element, view.dimensions, view.lengths, view.lower,
                              values, are_null, &out->s);
}

static status kept_row_of(slice collated, datum *out)
{
    struct record_view fields;
    const struct type *type;
    bool               null;

    TRY_RETURN(record_open(collated, &fields));
    while (record_next(&fields, &type, out, &null))
        continue;
    out->s = collated_text_of(*out);
    return STATUS_OK;
}

/* Replace a wrapped text, row or array with the original value of `type`. */
static status unwrap(struct arena *a, uint32_t type, datum *v)
{
    const struct type *t = type_base(type_by_oid(type));
    struct array_view  view;
    datum             *values;
    bool              *are_null;

    if (type_is_record(t->oid))
        return kept_row_of(v->s, v);
    if (t->category != 'A' && t->oid != OID_RECORD_ARRAY) {
        v->s = collated_text_of(*v);
        return STATUS_OK;
    }
    TRY_RETURN(array_unpack(a, v->s, &view, &values, &are_null));
    for (size_t i = 0; i < view.count; i++)
        if (!are_null[i])
            TRY_RETURN(unwrap(a, t->element_oid, &values[i]));
    return array_build_shaped(a, type_by_oid(t->element_oid), view.dimensions, view.lengths,
                              view.lower, values, are_null, &v->s);
}

FN(collated_text)
{
    out->s = collated_text_of(args[0]);
    return STATUS_OK;
}

FN(collated_key)
{
    *out = compared(args[0]);
    return STATUS_OK;
}

FN(collated_texts)
{
    *out = args[0];
    return unwrap(call->arena, call->result_type, out);
}

/* ---- collators ---- */

struct collator {
    UCollator *icu;
    int64_t    flags;
};

static void collator_scoped_end(struct collator *c)
{
    ucol_close(c->icu);
}

/* ICU caches the rules of a locale, so this is cheap enough to do for each batch. */
static status collator_open(const char *locale, int64_t flags, struct collator *out)
{
    UErrorCode error = U_ZERO_ERROR;

    if (flags & COLLATED_STALE)
        return status_hint(
            status_new(ST_WRONG_STATE,
                       "an index was built with another version of the collator for locale \"%s\"",
                       locale),
            "Run ALTER COLLATION ... REFRESH VERSION and REINDEX in one transaction.");
    *out = (struct collator){ucol_open(locale, &error), flags};
    if (U_SUCCESS(error))
        return STATUS_OK;
    return status_new(ST_INVALID_PARAMETER_VALUE, "could not open collator for locale \"%s\": %s",
                      locale, u_errorName(error));
}

uint32_t icu_version(void)
{
    UVersionInfo version;

    u_getVersion(version);
    return get_u32le(version);
}

status collator_version(struct arena *a, const char *locale, const char **out)
{
    struct collator c SCOPED(collator) = {0};
    UVersionInfo      version;
    char              text[U_MAX_VERSION_STRING_LENGTH];

    TRY_RETURN(collator_open(locale, 0, &c));
    ucol_getVersion(c.icu, version);
    u_versionToString(version, text);
    *out = arena_strdup(a, text);
    return STATUS_OK;
}

static status check_size(slice text)
{
    return text.size > COLLATED_SIZE_MAX
               ? status_too_large("a text with an ICU collation", text.size, COLLATED_SIZE_MAX)
               : STATUS_OK;
}

struct compare_job {
    const UCollator *icu;
    slice            a, b;
    int              order;
    UErrorCode       error;
};

static void compare_texts(void *arg)
{
    struct compare_job *j = arg;

    j->error = U_ZERO_ERROR;
    j->order = ucol_strcollUTF8(j->icu, j->a.data, (int32_t)j->a.size, j->b.data,
                                (int32_t)j->b.size, &j->error);
}

status collator_compare(struct mem_account *account, const char *locale, int64_t flags, slice a,
                        slice b, int *order)
{
    struct collator c SCOPED(collator) = {0};
    status            st = STATUS_OK;

    TRY_RETURN(check_size(a.size > b.size ? a : b));
    TRY_RETURN(collator_open(locale, flags, &c));
    if (flags & COLLATED_PADDED) {
        a = bpchar_trim(a);
        b = bpchar_trim(b);
    }
    struct compare_job j = {.icu = c.icu, .a = a, .b = b};

    if (a.size + b.size > INLINE_LENGTH_MAX)
        st = icu_call_charged(NULL, account, a.size + b.size, compare_texts, &j);
    else
        compare_texts(&j);
    if (!st_ok(st) || U_FAILURE(j.error)) {
        mem_account_fail(account);
        return st_ok(st) ? STATUS_OOM : st;
    }
    *order = j.order == 0 && flags & COLLATED_DETERMINISTIC ? slice_cmp(a, b) : j.order;
    return STATUS_OK;
}

struct key_job {
    const UCollator *icu;
    const UChar     *text;
    uint8_t         *key;
    int32_t          length, capacity, size;
};

static void make_key(void *arg)
{
    struct key_job *j = arg;

    j->size = ucol_getSortKey(j->icu, j->text, j->length, j->key, j->capacity);
}

/* *size is that of the whole key including its zero byte, even if that exceeds the capacity. */
static status sort_key(struct fn_call *call, struct key_job j, size_t *size)
{
    if (j.length > INLINE_LENGTH_MAX)
        TRY_RETURN(icu_call_charged(call->context->env, call_account(call), (size_t)j.length,
                                    make_key, &j));
    else
        make_key(&j);
    *size = (size_t)j.size;
    return j.size > 0 ? STATUS_OK : STATUS_OOM;
}

/* Build a value that has no compared bytes. */
static status without_key(struct fn_call *call, slice bytes, datum *out)
{
    char *value;

    TRY_RETURN(text_alloc(call, 5 + bytes.size, &value));
    memset(value, 0, 5);
    memcpy(value + 5, bytes.data, bytes.size);
    out->s = slice_make(value, 5 + bytes.size);
    return STATUS_OK;
}

static status with_key(struct fn_call *call, const struct collator *c, slice text, datum *out)
{
    slice      counted = c->flags & COLLATED_PADDED ? bpchar_trim(text) : text;
    UErrorCode error = U_ZERO_ERROR;
    UChar      near[256];
    void      *wide = near;
    uint8_t    key[512];
    int32_t    length = 0;
    size_t     size;
    char      *value;

    TRY_RETURN(check_size(text));
    TRY_RETURN(text_check_marks(call, text));
    if (text.size >= ARRAY_LEN(near))
        TRY_RETURN(arena_try_alloc(call->arena, (text.size + 1) * sizeof(UChar), &wide));
    u_strFromUTF8WithSub(wide, (int32_t)text.size + 1, &length, counted.data, (int32_t)counted.size,
                         0xfffd, NULL, &error);
    if (U_FAILURE(error))
        return STATUS_OOM;
    struct key_job j = {
        .icu = c->icu, .text = wide, .length = length, .key = key, .capacity = sizeof key};

    TRY_RETURN(sort_key(call, j, &size));
    TRY_RETURN(text_alloc(call, 4 + size + text.size, &value));
    put_u32le(value, (uint32_t)(size + (c->flags & COLLATED_DETERMINISTIC ? counted.size : 0)));
    j.key = (uint8_t *)value + 4;
    j.capacity = (int32_t)size;
    if (size <= sizeof key)
        memcpy(j.key, key, size);
    else
        TRY_RETURN(sort_key(call, j, &size));
    if (text.size > 0)
        memcpy(value + 4 + size, text.data, text.size);
    out->s = slice_make(value, 4 + size + text.size);
    return fn_work(call, 16 + text.size);
}

static status with_key_of_lower(struct fn_call *call, const struct collator *c, slice text,
                                datum *out)
{
    slice lower;
    datum keyed;
    char *value;

    TRY_RETURN(check_size(text));
    TRY_RETURN(text_lower(call, text, &lower));
    TRY_RETURN(with_key(call, c, lower, &keyed));
    TRY_RETURN(text_alloc(call, keyed.s.size + 1 + text.size, &value));
    memcpy(value, keyed.s.data, keyed.s.size);
    value[keyed.s.size - lower.size - 1] = 1; /* below any byte that could continue the key */
    value[keyed.s.size] = 0;
    if (text.size > 0)
        memcpy(value + keyed.s.size + 1, text.data, text.size);
    out->s = slice_make(value, keyed.s.size + 1 + text.size);
    return STATUS_OK;
}

struct document_keys {
    struct fn_call        *call;
    const struct collator *collator;
};

static status key_of_string(void *document_keys, slice *string)
{
    const struct document_keys *k = document_keys;
    datum                       keyed;

    TRY_RETURN(with_key(k->call, k->collator, *string, &keyed));
    *string = compared(keyed).s;
    return STATUS_OK;
}

/* A zero byte ends the key, so the bytes 0 and 1 are escaped in a way that keeps their order. */
static status with_key_of_jsonb(struct fn_call *call, const struct collator *c, slice document,
                                datum *out)
{
    struct buf key SCOPED(buf), value SCOPED(buf);

    buf_init_in(&key, call->arena);
    buf_init_in(&value, call->arena);
    TRY_RETURN(check_size(document));
    TRY_RETURN(jsonb_order_key(document, key_of_string, &(struct document_keys){call, c}, &key));
    buf_put_u32le(&value, 0);
    for (size_t i = 0; i < key.size; i++) {
        uint8_t byte = (uint8_t)key.data[i];

        if (byte <= 1)
            buf_put_u8(&value, 1);
        buf_put_u8(&value, byte <= 1 ? byte + 1 : byte);
    }
    put_u32le(value.data, ((uint32_t)value.size - 4) | JSONB_MARK);
    buf_put_u8(&value, 0);
    buf_append_slice(&value, document);
    TRY_RETURN(fn_return_text(call, buf_slice(&value), out));
    return fn_work(call, key.size);
}

static status collate(struct fn_call *call, const struct collator *c, slice text, datum *out)
{
    if (c->flags & COLLATED_JSONB)
        return with_key_of_jsonb(call, c, text, out);
    if (c->flags & COLLATED_PATTERN)
        return without_key(call, text, out);
    return (c->flags & COLLATED_FOLDED ? with_key_of_lower : with_key)(call, c, text, out);
}

FN(collated)
{
    struct collator c SCOPED(collator) = {0};

    TRY_RETURN(collator_open(arena_cstr(call->arena, args[1].s), args[2].i, &c));
    return collate(call, &c, args[0].s, out);
}

FN_BATCH(collated)
{
    struct collator c SCOPED(collator) = {0};

    for (size_t k = 0; k < count; k++) {
        size_t row = selected != NULL ? selected[k] : k;

        if (out->nulls[row])
            continue;
        if (c.icu == NULL)
            TRY_RETURN(collator_open(arena_cstr(call->arena, args[1]->values[row].s),
                                     args[2]->values[row].i, &c));
        TRY_RETURN(collate(call, &c, args[0]->values[row].s, &out->values[row]));
    }
    return STATUS_OK;
}

static status collate_element(struct fn_call *call, const void *collator, datum *element)
{
    return collate(call, collator, element->s, element);
}

FN(collated_array)
{
    struct collator c SCOPED(collator) = {0};

    TRY_RETURN(collator_open(arena_cstr(call->arena, args[1].s), args[2].i, &c));
    return map_elements(call, args[0].s, collate_element, &c, OID_COLLATED, out);
}

/* ---- index keys ---- */

/* No key is longer than INLINE_LENGTH_MAX, so a longer text needs no sort key. */
static bool may_be_key(slice text)
{
    return text.size <= INLINE_LENGTH_MAX && !text_has_long_mark_run(text);
}

status collated_key_check(struct sql_context *c, bool is_padded, slice text)
{
    text = is_padded ? bpchar_trim(text) : text;
    return text.size <= INLINE_LENGTH_MAX ? text_check_marks(&(struct fn_call){.context = c}, text)
                                          : STATUS_OK;
}

/* Append the sort key and its zero byte. */
static void put_sort_key(const char *locale, slice text, struct buf *out)
{
    UErrorCode        error = U_ZERO_ERROR;
    struct collator c SCOPED(collator) = {.icu = ucol_open(locale, &error)};
    struct buf wide   SCOPED(buf);
    struct key_job    j = {.icu = c.icu, .size = 2 * (int32_t)text.size + 16};
    UChar            *units;

    buf_init_like(&wide, out);
    j.text = units = buf_reserve(&wide, (text.size + 1) * sizeof *units);
    u_strFromUTF8WithSub(units, (int32_t)text.size + 1, &j.length, text.data, (int32_t)text.size,
                         0xfffd, NULL, &error);
    ASSERT(U_SUCCESS(error)); /* the index's layout has opened this collator */
    while (j.size > j.capacity) {
        j.capacity = j.size;
        j.key = buf_reserve(out, (size_t)j.capacity);
        make_key(&j);
    }
    ASSERT(j.size > 0);
    buf_advance(out, (size_t)j.size);
}

void collated_key_put(const char *locale, bool is_padded, slice text, struct buf *out)
{
    struct buf bytes SCOPED(buf);

    buf_init_like(&bytes, out);
    text = is_padded ? bpchar_trim(text) : text;
    if (may_be_key(text))
        put_sort_key(locale, text, &bytes);
    else
        buf_put_u8(&bytes, 0);
    buf_append_slice(&bytes, text);
    keyenc_put_bytes(out, buf_slice(&bytes), KEY_ASC);
}

status collated_key_take(struct arena *a, slice *key, datum *out)
{
    size_t size;

    TRY_RETURN(text_key_decode(a, key, out));
    size = out->s.size > 0 ? strnlen(out->s.data, out->s.size) : 0;
    if (size == out->s.size)
        return key_corrupt("collated text");
    out->s = slice_from(out->s, size + 1);
    return STATUS_OK;
}

/* ---- rows ---- */

static status collate_row(struct fn_call *call, slice row, slice recipe, bool keeps_row,
                          datum *out);

struct recipe_entry {
    const struct type *how;
    slice              entry;
};

/* Convert a text or a row according to its recipe entry. */
static status collate_single(struct fn_call *call, const void *recipe_entry, datum *v)
{
    const struct recipe_entry *e = recipe_entry;
    struct collator c          SCOPED(collator) = {0};

    if (e->how->oid == OID_RECORD)
        return collate_row(call, v->s, e->entry, false, v);
    TRY_RETURN(collator_open(arena_cstr(call->arena, slice_from(e->entry, 1)),
                             *(const uint8_t *)e->entry.data - '0', &c));
    return collate(call, &c, v->s, v);
}

/* Sets *type to the result's type. A record's field may have a different type than the recipe
 * expects. */
static status collate_field(struct fn_call *call, const struct type *how, slice entry,
                            uint32_t *type, datum *v, bool null)
{
    const struct recipe_entry e = {.how = how, .entry = entry};
    const struct type        *t = type_base(type_by_oid(*type));
    uint32_t                  single = t->oid;
    bool                      is_row = how->oid == OID_RECORD;

    while (type_by_oid(single)->category == 'A')
        single = type_base_oid(type_by_oid(single)->element_oid);
    if (is_row ? !type_is_record(single)
        : (*(const uint8_t *)entry.data - '0') & COLLATED_JSONB
            ? single != OID_JSONB
            : type_by_oid(single)->category != 'S')
        return STATUS_OK;
    *type = t->category == 'A' ? (is_row ? OID_RECORD_ARRAY : OID_COLLATED_ARRAY)
                               : (is_row ? OID_RECORD : OID_COLLATED);
    if (null || t->category != 'A')
        return null ? STATUS_OK : collate_single(call, &e, v);
    return map_elements(call, v->s, collate_single, &e, is_row ? OID_RECORD : OID_COLLATED, v);
}

static status collate_row(struct fn_call *call, slice row, slice recipe, bool keeps_row, datum *out)
{
    struct record_shape shape = {.type = OID_RECORD};
    struct record_view  fields, entries;
    const struct type  *type, *how;
    datum              *values, entry;
    bool               *nulls, is_plain;

    TRY_RETURN(record_open(row, &fields));
    TRY_RETURN(record_open(recipe, &entries));
    shape.types = ARENA_ARRAY(call->arena, uint32_t, fields.count + 1);
    values = ARENA_ARRAY(call->arena, datum, fields.count + 1);
    nulls = ARENA_ARRAY(call->arena, bool, fields.count + 1);
    for (size_t i = 0; record_next(&fields, &type, &values[i], &nulls[i]); shape.count = ++i) {
        shape.types[i] = type->oid;
        if (record_next(&entries, &how, &entry, &is_plain) && !is_plain)
            TRY_RETURN(collate_field(call, how, entry.s, &shape.types[i], &values[i], nulls[i]));
    }
    if (keeps_row) {
        shape.types[shape.count] = OID_COLLATED;
        nulls[shape.count] = false;
        TRY_RETURN(without_key(call, row, &values[shape.count++]));
    }
    return record_build_shaped(call->arena, &shape, values, nulls, &out->s);
}

status collated_row_make(struct fn_call *call, slice row, slice recipe, datum *out)
{
    return collate_row(call, row, recipe, true, out);
}

static status collate_element_row(struct fn_call *call, const void *recipe, datum *element)
{
    return collate_row(call, element->s, *(const slice *)recipe, true, element);
}

status collated_rows_make(struct fn_call *call, slice rows, slice recipe, datum *out)
{
    return map_elements(call, rows, collate_element_row, &recipe, OID_RECORD, out);
}

status collated_rows_undo(struct arena *a, uint32_t type, datum *v)
{
    return unwrap(a, type, v);
}

FN(collated_fields)
{
    return kept_row_of(args[0].s, out);
}

FN(collated_fields_of_each)
{
    *out = args[0];
    return collated_rows_undo(call->arena, call->result_type, out);
}

/* ---- case ---- */

/* lower(), upper() and initcap() by the rules of a language. */
struct case_job {
    const char *locale;
    int64_t     flags;
    slice       text;
    char       *result;
    int32_t     capacity, size;
    UErrorCode  error;
};

static void change_case(void *arg)
{
    struct case_job *j = arg;
    size_t           language = strcspn(j->locale, "-_@");
    bool             is_turkic =
        language == 2 && (memcmp(j->locale, "tr", 2) == 0 || memcmp(j->locale, "az", 2) == 0);
    UCaseMap *map =
        ucasemap_open(j->locale, is_turkic ? U_FOLD_CASE_EXCLUDE_SPECIAL_I : 0, &j->error);
    int32_t size = (int32_t)j->text.size;

    if (j->flags & COLLATED_TITLE)
        j->size = ucasemap_utf8ToTitle(map, j->result, j->capacity, j->text.data, size, &j->error);
    else if (j->flags & COLLATED_CASEFOLD)
        j->size = ucasemap_utf8FoldCase(map, j->result, j->capacity, j->text.data, size, &j->error);
    else
        j->size = (j->flags & COLLATED_UPPER ? ucasemap_utf8ToUpper : ucasemap_utf8ToLower)(
            map, j->result, j->capacity, j->text.data, size, &j->error);
    ucasemap_close(map);
}

bool locale_has_own_case(const char *locale)
{
    static const char languages[][4] = {"tr", "tur", "az", "aze", "lt", "lit"};
    size_t            size = strcspn(locale, "-_.@");

    for (size_t i = 0; i < ARRAY_LEN(languages); i++)
        if (size == strlen(languages[i]) && strncasecmp(locale, languages[i], size) == 0)
            return true;
    return false;
}

/* Most texts are ASCII, and ICU is much slower. False: the job needs ICU. */
static bool change_ascii_case(struct case_job *j)
{
    char first = j->flags & COLLATED_UPPER ? 'a' : 'A';

    if (j->flags & COLLATED_TITLE || locale_has_own_case(j->locale))
        return false;
    for (size_t i = 0; i < j->text.size; i++) {
        char c = j->text.data[i];

        if ((uint8_t)c >= 0x80)
            return false;
        j->result[i] = c >= first && c < first + 26 ? (char)(c ^ 0x20) : c;
    }
    j->size = (int32_t)j->text.size;
    return true;
}

/* To find the words of Chinese or Thai for initcap(), ICU keeps several numbers for each character.
 * That code does not survive a failed allocation, so it gets an estimate instead of a budget. */
static status offload_case(struct fn_call *call, struct case_job *j)
{
    enum { BYTES_PER_CHARACTER = 48 };
    size_t size = 0;

    for (size_t i = 0; j->flags & COLLATED_TITLE && i < j->text.size; i++) {
        size += (uint8_t)j->text.data[i] >= 0xe0 ? BYTES_PER_CHARACTER : 0;
        mem_account_step(call_account(call), i);
    }
    TRY_RETURN(mem_account_check_more(call_account(call), size));
    mem_account_charge(call_account(call), size);
    env_offload(call->context->env, ENV_POOL_CPU, change_case, j);
    mem_account_release(call_account(call), size);
    return STATUS_OK;
}

FN(collated_case)
{
    slice           text = args[0].s;
    struct case_job j = {
        .locale = arena_cstr(call->arena, args[1].s), .flags = args[2].i, .text = text};

    TRY_RETURN(check_size(text));
    j.capacity = (int32_t)(3 * text.size + 1); /* the maximum expansion */
    TRY_RETURN(text_alloc(call, (size_t)j.capacity, &j.result));
    if (text.size > INLINE_LENGTH_MAX && call->context->env != NULL)
        TRY_RETURN(offload_case(call, &j));
    else if (!change_ascii_case(&j))
        change_case(&j);
    if (U_FAILURE(j.error))
        return status_new(ST_INTERNAL, "case conversion failed: %s", u_errorName(j.error));
    out->s = slice_make(j.result, (size_t)j.size);
    return fn_work(call, 64 + text.size);
}

static status change_case_of_element(struct fn_call *call, const void *array_args, datum *element)
{
    const datum *args = array_args;

    return fn_collated_case(call, (datum[]){*element, args[1], args[2]}, NULL, element, NULL);
}

FN(collated_cases)
{
    return map_elements(call, args[0].s, change_case_of_element, args, OID_TEXT, out);
}
