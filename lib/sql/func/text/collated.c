#include "sql/func/text/collated.h"

#include <unicode/ucasemap.h>
#include <unicode/ucol.h>
#include <unicode/ustring.h>

#include "base/keyenc.h"
#include "env/env.h"
#include "sql/func/comparisons.h"
#include "sql/func/text/text.h"
#include "sql/func/text/text_unicode.h"
#include "sql/types/container/array.h"
#include "sql/types/container/record.h"
#include "sql/types/text/string.h"

/* ICU processes a text in a single call, which cannot be cancelled. */
enum {
    COLLATED_SIZE_MAX = 16 << 20,
    INLINE_LENGTH_MAX = 8 << 10, /* longer texts are offloaded to a thread */
};

/* ---- the type ---- */

static datum compared(datum v)
{
    slice rest = slice_from(v.s, 4);

    return (datum){
        .s = slice_make(rest.data, v.s.size < 4 ? 0 : MIN(get_u32le(v.s.data), rest.size))};
}

static slice text_of(datum v)
{
    slice rest = slice_from(v.s, 4);

    return rest.size > 0 ? slice_from(rest, strnlen(rest.data, rest.size) + 1) : rest;
}

status collated_output(UNUSED struct sql_context *c, UNUSED const struct type *t, datum v,
                       struct buf *out)
{
    buf_append_slice(out, text_of(v));
    return STATUS_OK;
}

int collated_compare(datum a, datum b)
{
    return text_compare(compared(a), compared(b));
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

/* Build an array of `type` with the same shape by applying `change` to each non-null element. */
static status map_elements(struct fn_call *call, slice array, element_fn *change, const void *how,
                           uint32_t type, datum *out)
{
    struct array_view view;
    datum            *values;
    bool             *are_null;

    TRY_RETURN(array_unpack(call->arena, array, &view, &values, &are_null));
    for (size_t i = 0; i < view.count; i++)
        if (!are_null[i])
            TRY_RETURN(change(call, how, &values[i]));
    return array_build_shaped(call->arena, type_by_oid(type), view.dimensions, view.lengths,
                              view.lower, values, are_null, &out->s);
}

static status element_to_text(UNUSED struct fn_call *call, UNUSED const void *how, datum *element)
{
    element->s = text_of(*element);
    return STATUS_OK;
}

FN(collated_text)
{
    out->s = text_of(args[0]);
    return STATUS_OK;
}

FN(collated_key)
{
    *out = compared(args[0]);
    return STATUS_OK;
}

FN(collated_texts)
{
    return map_elements(call, args[0].s, element_to_text, NULL,
                        type_base(type_by_oid(call->result_type))->element_oid, out);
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

status collator_compare(const char *locale, int64_t flags, slice a, slice b, int *order)
{
    struct collator c SCOPED(collator) = {0};
    UErrorCode        error = U_ZERO_ERROR;

    TRY_RETURN(check_size(a.size > b.size ? a : b));
    TRY_RETURN(collator_open(locale, flags, &c));
    if (flags & COLLATED_PADDED) {
        a = bpchar_trim(a);
        b = bpchar_trim(b);
    }
    *order = ucol_strcollUTF8(c.icu, a.data, (int32_t)a.size, b.data, (int32_t)b.size, &error);
    if (*order == 0 && flags & COLLATED_DETERMINISTIC)
        *order = slice_cmp(a, b);
    return U_SUCCESS(error) ? STATUS_OK : STATUS_OOM;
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

/* Returns the size of the whole key including its zero byte, even if that exceeds the capacity. */
static size_t sort_key(struct fn_call *call, struct key_job j)
{
    if (j.length > INLINE_LENGTH_MAX && call->context->env != NULL)
        env_offload(call->context->env, ENV_POOL_CPU, make_key, &j);
    else
        make_key(&j);
    return (size_t)j.size;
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
    size = sort_key(
        call,
        (struct key_job){
            .icu = c->icu, .text = wide, .length = length, .key = key, .capacity = sizeof key});
    if (U_FAILURE(error) || size == 0)
        return STATUS_OOM;
    TRY_RETURN(text_alloc(call, 4 + size + text.size, &value));
    put_u32le(value, (uint32_t)(size + (c->flags & COLLATED_DETERMINISTIC ? counted.size : 0)));
    if (size <= sizeof key)
        memcpy(value + 4, key, size);
    else
        sort_key(call, (struct key_job){.icu = c->icu,
                                        .text = wide,
                                        .length = length,
                                        .key = (uint8_t *)value + 4,
                                        .capacity = (int32_t)size});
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

static status collate(struct fn_call *call, const struct collator *c, slice text, datum *out)
{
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
                             *(const char *)e->entry.data - '0', &c));
    return collate(call, &c, v->s, v);
}

/* Sets *type to the result's type. A record's field may have a different type than the recipe
 * expects. */
static status collate_field(struct fn_call *call, const struct type *how, slice entry,
                            uint32_t *type, datum *v, bool null)
{
    const struct recipe_entry e = {.how = how, .entry = entry};
    const struct type        *t = type_base(type_by_oid(*type));
    uint32_t                  single = t->category == 'A' ? type_base_oid(t->element_oid) : t->oid;
    bool                      is_row = how->oid == OID_RECORD;

    if (is_row ? !type_is_record(single) : type_by_oid(single)->category != 'S')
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

static status kept_row_of(slice collated, datum *out)
{
    struct record_view fields;
    const struct type *type;
    bool               null;

    TRY_RETURN(record_open(collated, &fields));
    while (record_next(&fields, &type, out, &null))
        continue;
    out->s = text_of(*out);
    return STATUS_OK;
}

status collated_rows_undo(struct arena *a, uint32_t type, datum *v)
{
    uint32_t          element = type_base(type_by_oid(type))->element_oid;
    struct array_view view;
    datum            *values;
    bool             *are_null;

    if (element == 0)
        return kept_row_of(v->s, v);
    TRY_RETURN(array_unpack(a, v->s, &view, &values, &are_null));
    for (size_t i = 0; i < view.count; i++)
        if (!are_null[i])
            TRY_RETURN(kept_row_of(values[i].s, &values[i]));
    return array_build_shaped(a, type_by_oid(element), view.dimensions, view.lengths, view.lower,
                              values, are_null, &v->s);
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

FN(collated_case)
{
    slice           text = args[0].s;
    struct case_job j = {
        .locale = arena_cstr(call->arena, args[1].s), .flags = args[2].i, .text = text};

    TRY_RETURN(check_size(text));
    j.capacity = (int32_t)(3 * text.size + 1); /* the maximum expansion */
    TRY_RETURN(text_alloc(call, (size_t)j.capacity, &j.result));
    if (text.size > INLINE_LENGTH_MAX && call->context->env != NULL)
        env_offload(call->context->env, ENV_POOL_CPU, change_case, &j);
    else
        change_case(&j);
    if (U_FAILURE(j.error))
        return status_new(ST_INTERNAL, "case conversion failed: %s", u_errorName(j.error));
    out->s = slice_make(j.result, (size_t)j.size);
    return fn_work(call, 64 + text.size);
}
