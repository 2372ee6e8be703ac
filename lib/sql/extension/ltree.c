/* The type ltree, its functions and its operators. */
#include "sql/extension/ltree.h"

#include "base/utf8.h"
#include "sql/func/comparisons.h"
#include "sql/func/text/text.h"
#include "sql/search/common.h"
#include "sql/types/container/array.h"
#include "sql/types/reader.h"
#include "sql/types/text/string.h"

enum { LABEL_CHARACTERS_MAX = 1000, OLDER_LABEL_CHARACTERS_MAX = 255, BINARY_VERSION = 1 };

FN_ORDER_BY(ltree, text_compare(args[0], args[1]))

bool ltree_next(slice *path, slice *label)
{
    const char *end = path->size > 0 ? memchr(path->data, LTREE_LABEL_END, path->size) : NULL;

    if (end == NULL)
        return false;
    *label = slice_make(path->data, (size_t)(end - path->data));
    *path = slice_from(*path, label->size + 1);
    return true;
}

size_t ltree_levels(slice path)
{
    size_t count = 0;

    for (slice label; ltree_next(&path, &label);)
        count++;
    return count;
}

/* How many bytes the first `levels` labels have. */
static size_t size_of_levels(slice path, size_t levels)
{
    slice rest = path, label;

    while (levels > 0 && ltree_next(&rest, &label))
        levels--;
    return path.size - rest.size;
}

static status check_levels(size_t count)
{
    return count <= LTREE_LEVELS_MAX
               ? STATUS_OK
               : status_new(ST_LIMIT_EXCEEDED,
                            "number of ltree labels (%zu) exceeds the maximum allowed (%d)", count,
                            LTREE_LEVELS_MAX);
}

/* ---- text and binary forms ---- */

status ltree_take_label(bool is_newer, slice *text, slice *out)
{
    size_t size = 0, characters = 0;
    size_t characters_max = is_newer ? LABEL_CHARACTERS_MAX : OLDER_LABEL_CHARACTERS_MAX;

    for (; size < text->size && characters <= characters_max; characters++) {
        slice    rest = slice_from(*text, size);
        uint32_t c;

        if (!utf8_take(&rest, &c) ||
            (c != '_' && (c != '-' || !is_newer) && !ts_is_letter_or_digit(c)))
            break;
        size = text->size - rest.size;
    }
    *out = slice_make(text->data, size);
    *text = slice_from(*text, size);
    return characters <= characters_max
               ? STATUS_OK
               : status_detail(status_new(ST_NAME_TOO_LONG, "label string is too long"),
                               "A label has at most %zu characters.", characters_max);
}

status ltree_syntax_error(const char *type, slice rest, slice whole)
{
    size_t position = 1;

    if (rest.size == 0)
        return status_detail(status_new(ST_SYNTAX_ERROR, "%s syntax error", type),
                             "Unexpected end of input.");
    for (const char *p = whole.data; p < rest.data; p++)
        position += (*p & 0xc0) != 0x80;
    return status_new(ST_SYNTAX_ERROR, "%s syntax error at character %zu", type, position);
}

status ltree_input(struct sql_context *c, struct arena *a, UNUSED const struct type *t, slice text,
                   UNUSED int32_t typmod, datum *out)
{
    slice rest = text, label;
    char *path;

    out->s = SLICE_EMPTY;
    if (text.size == 0)
        return STATUS_OK;
    for (size_t levels = 1;; levels++) {
        TRY_RETURN(ts_maybe_yield(c));
        TRY_RETURN(check_levels(levels));
        TRY_RETURN(ltree_take_label(dialect_reads(c, SINCE_17_LTREE_LABELS), &rest, &label));
        if (label.size > 0 && rest.size == 0)
            break;
        if (label.size == 0 || !read_char(&rest, '.'))
            return ltree_syntax_error("ltree", rest, text);
    }
    TRY_RETURN(arena_try_alloc(a, text.size + 1, (void **)&path));
    for (size_t i = 0; i <= text.size; i++)
        path[i] = i == text.size || text.data[i] == '.' ? (char)LTREE_LABEL_END : text.data[i];
    out->s = slice_make(path, text.size + 1);
    return STATUS_OK;
}

status ltree_output(UNUSED struct sql_context *c, UNUSED const struct type *t, datum v,
                    struct buf *out)
{
    for (slice label; ltree_next(&v.s, &label);) {
        buf_append_slice(out, label);
        buf_append_cstr(out, v.s.size > 0 ? "." : "");
    }
    return STATUS_OK;
}

/* The binary form of all three types is a version and the text. */
status ltree_receive(struct sql_context *c, struct arena *a, const struct type *t, slice bytes,
                     int32_t typmod, datum *out)
{
    uint32_t version;

    TRY_RETURN(ts_take_unsigned(&bytes, 1, &version));
    if (version != BINARY_VERSION)
        return status_new(ST_INVALID_BINARY, "unsupported %s version number %u", t->name, version);
    TRY_RETURN(string_check(bytes));
    return t->input(c, a, t, bytes, typmod, out);
}

status ltree_send(struct sql_context *c, const struct type *t, datum v, struct buf *out)
{
    buf_put_u8(out, BINARY_VERSION);
    return t->output(c, t, v, out);
}

status lquery_receive(struct sql_context *c, struct arena *a, const struct type *t, slice bytes,
                      int32_t typmod, datum *out)
{
    return ltree_receive(c, a, t, bytes, typmod, out);
}

status lquery_send(struct sql_context *c, const struct type *t, datum v, struct buf *out)
{
    return ltree_send(c, t, v, out);
}

FN(text2ltree)
{
    return ltree_input(call->context, call->arena, NULL, args[0].s, -1, out);
}

FN(ltree2text)
{
    return text_of_value(call, OID_LTREE, args[0], &out->s);
}

/* ---- parts of paths ---- */

FN(nlevel)
{
    out->i = (int64_t)ltree_levels(args[0].s);
    return STATUS_OK;
}

static status between(slice path, int64_t start, int64_t end, slice *out)
{
    if (start < 0 || end < start || (size_t)start >= ltree_levels(path))
        return status_new(ST_INVALID_PARAMETER_VALUE, "invalid positions");
    *out = slice_from(path, size_of_levels(path, (size_t)start));
    out->size = size_of_levels(*out, (size_t)(end - start));
    return STATUS_OK;
}

FN(subltree)
{
    return between(args[0].s, args[1].i, args[2].i, &out->s);
}

/* Negative numbers count from the end. As in PostgreSQL, the start may wrap around twice. */
FN(subpath)
{
    int64_t levels = (int64_t)ltree_levels(args[0].s), start = args[1].i;
    int64_t length = call->arg_count > 2 ? args[2].i : LTREE_LEVELS_MAX;

    for (int i = 0; i < 2 && start < 0; i++)
        start += levels;
    return between(args[0].s, start, length < 0 ? levels + length : start + length, &out->s);
}

FN(ltree_index)
{
    int64_t levels = (int64_t)ltree_levels(args[0].s), at = call->arg_count > 2 ? args[2].i : 0;
    slice   rest, label;

    at = at < 0 ? MAX(levels + at, INT64_C(0)) : at;
    rest = slice_from(args[0].s, size_of_levels(args[0].s, (size_t)at));
    for (out->i = -1; args[1].s.size > 0 && rest.size >= args[1].s.size; at++) {
        if (slice_starts_with(rest, args[1].s)) {
            out->i = at;
            break;
        }
        TRY_RETURN(fn_work(call, 1 + args[1].s.size / 64));
        if (!ltree_next(&rest, &label))
            break;
    }
    return STATUS_OK;
}

/* Either side may be a text. */
FN(ltree_concat)
{
    datum sides[2] = {args[0], args[1]};

    for (size_t i = 0; i < 2; i++)
        if (call->fn->arg_types[i] == OID_TEXT)
            TRY_RETURN(ltree_input(call->context, call->arena, NULL, args[i].s, -1, &sides[i]));
    TRY_RETURN(check_levels(ltree_levels(sides[0].s) + ltree_levels(sides[1].s)));
    return text_join(call, sides[0].s, sides[1].s, &out->s);
}

/* ---- one value or an array of them ---- */

struct values {
    uint32_t     type; /* of each */
    size_t       count;
    const datum *items;
};

static status values_of(struct fn_call *call, const datum *args, size_t position,
                        struct values *out)
{
    uint32_t          type = call->fn->arg_types[position];
    struct array_view view;
    datum            *items;
    bool             *nulls;

    *out = (struct values){type, 1, &args[position]};
    if (type_element_oid(type) == 0)
        return STATUS_OK;
    TRY_RETURN(array_unpack(call->arena, args[position].s, &view, &items, &nulls));
    if (view.dimensions > 1)
        return status_new(ST_ARRAY_SUBSCRIPT, "array must be one-dimensional");
    for (size_t i = 0; i < view.count; i++)
        if (nulls[i])
            return status_new(ST_NULL_NOT_ALLOWED, "array must not contain nulls");
    *out = (struct values){type_element_oid(type), view.count, items};
    return STATUS_OK;
}

/* Here a path does not count as its own ancestor. */
static void keep_common_ancestor(slice *ancestor, slice path)
{
    size_t same = 0;

    for (size_t i = 0; i < ancestor->size && i + 1 < path.size; i++) {
        if (ancestor->data[i] != path.data[i])
            break;
        if (path.data[i] == LTREE_LABEL_END)
            same = i + 1;
    }
    ancestor->size = same;
}

FN(lca)
{
    struct values paths = {OID_LTREE, call->arg_count, args};

    if (call->arg_count == 1)
        TRY_RETURN(values_of(call, args, 0, &paths));
    *null = paths.count == 0;
    for (size_t i = 0; i < paths.count; i++) {
        if (i == 0)
            out->s = paths.items[0].s;
        *null |= paths.items[i].s.size == 0;
        keep_common_ancestor(&out->s, paths.items[i].s);
        TRY_RETURN(fn_work(call, 1 + out->s.size));
    }
    return STATUS_OK;
}

/* ---- predicates ---- */

enum relation { IS_ANCESTOR, IS_DESCENDANT, MATCHES, IS_MATCHED_BY };

static status holds(struct fn_call *call, enum relation r, const struct values *sides, slice left,
                    slice right, bool *out)
{
    if (r == MATCHES)
        return ltree_matches(call, left, sides[1].type, right, out);
    if (r == IS_MATCHED_BY)
        return ltree_matches(call, right, sides[0].type, left, out);
    *out = r == IS_ANCESTOR ? slice_starts_with(right, left) : slice_starts_with(left, right);
    return fn_work(call, 1 + MIN(left.size, right.size) / 64);
}

/* Test whether any value on the left has the relation to any on the right. An operator that returns
 * a path returns the first such value. */
static status test(struct fn_call *call, const datum *args, enum relation r, datum *out, bool *null)
{
    struct values sides[2];
    bool          found = false;
    size_t        i = 0;

    TRY_RETURN(values_of(call, args, 0, &sides[0]));
    TRY_RETURN(values_of(call, args, 1, &sides[1]));
    for (; i < sides[0].count && !found; i++)
        for (size_t k = 0; k < sides[1].count && !found; k++)
            TRY_RETURN(holds(call, r, sides, sides[0].items[i].s, sides[1].items[k].s, &found));
    if (call->fn->result_type == OID_BOOL)
        out->b = found;
    else if (found)
        *out = sides[0].items[i - 1];
    else
        *null = true;
    return STATUS_OK;
}

FN(ltree_is_ancestor)
{
    return test(call, args, IS_ANCESTOR, out, null);
}

FN(ltree_is_descendant)
{
    return test(call, args, IS_DESCENDANT, out, null);
}

FN(ltree_match)
{
    return test(call, args, MATCHES, out, null);
}

FN(ltree_is_matched)
{
    return test(call, args, IS_MATCHED_BY, out, null);
}
