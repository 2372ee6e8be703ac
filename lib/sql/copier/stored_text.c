/* The ids in stored SQL. They stand in three forms:
 *
 *     "........object.16400"            a name (see stored_object_name()), also in a comment
 *     '16400'::regclass                 a constant, whose type says what its text holds
 *     '{000...016401}'::"........o..."  an enum's label, here in an array
 *
 * The text of any other constant is the user's data, and stays as it is. */
#include <stdlib.h>

#include "base/ascii.h"
#include "sql/catalog/named/named.h"
#include "sql/copier/internal.h"
#include "sql/types/user.h"

/* Quotes double at each level, so no constant is nested deeper. It bounds damaged types. */
enum { DEPTH_MAX = 64 };

struct rewriting {
    struct references *r;
    struct arena      *a;
};

static void put_constant(const struct rewriting *x, uint32_t type, slice text, unsigned depth,
                         struct buf *out);

/* ---- constants ---- */

static void put_id(const struct rewriting *x, enum reference_kind kind, slice text, struct buf *out)
{
    const char *digits = arena_cstr(x->a, text);

    if (text.size == 0 || strspn(digits, "0123456789") != text.size) {
        buf_append_slice(out, text); /* a name */
        return;
    }
    /* The width distinguishes a label's OID from a label's name. */
    buf_printf(out, "%0*u", digits[0] == '0' ? (int)text.size : 1,
               references_visit(x->r, kind, (uint32_t)strtoul(digits, NULL, 10)));
}

/* grantee=privileges/grantor */
static void put_aclitem(const struct rewriting *x, slice text, struct buf *out)
{
    const char *item = arena_cstr(x->a, text);
    size_t      grantee_end = strcspn(item, "=");
    size_t      grantor = MIN(grantee_end + strcspn(item + grantee_end, "/") + 1, text.size);

    put_id(x, REFERENCE_ROLE_VALUE, slice_make(item, grantee_end), out);
    buf_append(out, item + grantee_end, grantor - grantee_end);
    put_id(x, REFERENCE_ROLE_VALUE, slice_from(text, grantor), out);
}

static slice number_of_name(const struct rewriting *x, slice text)
{
    uint32_t oid = x->r->find_name != NULL && text.size > 0 && !ascii_is_digit(text.data[0])
                       ? x->r->find_name(x->r, arena_cstr(x->a, text))
                       : 0;

    return oid != 0 ? slice_cstr(arena_printf(x->a, "%u", oid)) : text;
}

/* One element, field or bound without its quotes, up to one of `ends`. */
static slice take_item(struct arena *a, slice *text, const char *ends)
{
    SCOPED(buf) struct buf plain = {.heap = arena_heap(a)};
    bool                   quoted = false;
    size_t                 i = 0;

    for (; i < text->size && (quoted || strchr(ends, text->data[i]) == NULL); i++) {
        char c = text->data[i];

        if (i + 1 < text->size && (c == '\\' || (quoted && c == '"' && text->data[i + 1] == '"')))
            buf_put_u8(&plain, (uint8_t)text->data[++i]);
        else if (c == '"')
            quoted = !quoted;
        else
            buf_put_u8(&plain, (uint8_t)c);
    }
    *text = slice_from(*text, i);
    return arena_copy(a, buf_slice(&plain));
}

static void put_item(const struct rewriting *x, uint32_t type, slice *text, const char *ends,
                     unsigned depth, struct buf *out)
{
    SCOPED(buf) struct buf new = {.heap = out->heap};
    slice written = *text, plain = take_item(x->a, text, ends);

    written.size -= text->size;
    put_constant(x, type, plain, depth + 1, &new);
    if (slice_eq(plain, buf_slice(&new))) { /* NULL must not get quotes */
        buf_append_slice(out, written);
        return;
    }
    buf_put_u8(out, '"');
    for (size_t i = 0; i < new.size; i++) {
        if (new.data[i] == '"' || new.data[i] == '\\')
            buf_put_u8(out, '\\');
        buf_put_u8(out, (uint8_t) new.data[i]);
    }
    buf_put_u8(out, '"');
}

/* An array, a range or a record, whose items are delimited by `marks`. They have the type `type`,
 * or the column types of `row`. */
static void put_container(const struct rewriting *x, uint32_t type, const struct table_desc *row,
                          const char *marks, slice text, unsigned depth, struct buf *out)
{
    bool   has_begun = false;
    size_t place = 0;

    while (text.size > 0) {
        bool is_mark = strchr(marks, text.data[0]) != NULL;

        if (is_mark || !has_begun) {
            has_begun |= is_mark;
            place += text.data[0] == ',';
            buf_put_u8(out, (uint8_t)text.data[0]);
            text = slice_from(text, 1);
            continue;
        }
        if (row != NULL)
            type = place < row->column_count ? row->columns[place].type : 0;
        put_item(x, type, &text, marks, depth, out);
    }
}

static uint32_t element_of(uint32_t type)
{
    if (!type_oid_is_user(type))
        return type_element_oid(type);
    return user_type_element(type) != type ? user_type_element(type) : 0;
}

static void put_constant(const struct rewriting *x, uint32_t type, slice text, unsigned depth,
                         struct buf *out)
{
    struct descriptor   d = {0};
    enum reference_kind kind;

    for (; type_oid_is_user(type) && element_of(type) == 0; type = d.named->type.over) {
        d = x->r->find != NULL ? x->r->find(x->r, type % OID_ARRAY_OFFSET) : d;
        if (d.any == NULL || d.kind != OBJECT_TYPE || d.named->type.kind != TYPE_DOMAIN)
            break;
    }
    if (depth > DEPTH_MAX)
        buf_append_slice(out, text);
    else if (type == OID_REGCLASS)
        put_id(x, REFERENCE_OBJECT, number_of_name(x, text), out);
    else if (type == OID_ACLITEM)
        put_aclitem(x, text, out);
    else if (type_is_reference(type, &kind))
        put_id(x, kind, text, out);
    else if (element_of(type) != 0)
        put_container(x, element_of(type), NULL, "{},", text, depth, out);
    else if (!type_oid_is_user(type) || d.any == NULL)
        buf_append_slice(out, text);
    else if (d.kind == OBJECT_TABLE)
        put_container(x, 0, d.table, "(),", text, depth, out);
    else if (d.named->type.kind == TYPE_ENUM)
        put_id(x, REFERENCE_LINK, text, out);
    else
        put_container(x, d.named->type.over, NULL, "{}[](),", text, depth, out);
}

char *constant_walk(struct references *r, struct arena *a, uint32_t type, const char *text)
{
    SCOPED(buf) struct buf out = {.heap = arena_heap(a)};

    put_constant(&(struct rewriting){r, a}, type, slice_cstr(text), 0, &out);
    return arena_cstr(a, buf_slice(&out));
}

/* ---- SQL ---- */

/* The type of the constant that ends before `p`; 0 if it contains no id. */
static uint32_t type_after(const char *p)
{
    const struct type *builtin;
    const char        *end;
    uint32_t           oid;

    if (strncmp(p, "/*", 2) == 0) /* ts_put_stored_constant(), with or without a label */
        return OID_REGCLASS;
    if (strncmp(p, "::", 2) != 0)
        return 0;
    p += strncmp(p, "::pg_catalog.", strlen("::pg_catalog.")) == 0 ? strlen("::pg_catalog.") : 2;
    if (*p == '"') {
        end = stored_token_end(p);
        oid = *end != '.' ? stored_object_oid(p + 1) : 0;
        return oid != 0 && *end == '[' ? oid + OID_ARRAY_OFFSET : oid;
    }
    for (end = p; ascii_is_letter(*end) || ascii_is_digit(*end) || *end == '_';)
        end++;
    builtin = type_by_name(slice_make(p, (size_t)(end - p)));
    return builtin == NULL ? 0 : *end == '[' ? builtin->array_oid : builtin->oid;
}

/* A quoted name or a comment, whose content begins at `start`. */
static void put_name(const struct rewriting *x, const char *p, const char *start, const char *end,
                     struct buf *out)
{
    uint32_t oid = stored_object_oid(start);

    if (oid != 0) {
        const char *digits = start + strcspn(start, "0123456789");

        buf_append(out, p, (size_t)(digits - p));
        buf_printf(out, "%u", references_visit(x->r, REFERENCE_OBJECT, oid));
        p = MIN(digits + strspn(digits, "0123456789"), end);
    }
    buf_append(out, p, (size_t)(end - p));
}

static bool ends_with_nextval(slice text)
{
    slice call = SLICE_LIT("nextval(");

    return text.size >= call.size && slice_eq(slice_from(text, text.size - call.size), call);
}

/* Doubled quotes stay as they are: they are never part of an id. */
static void put_literal(const struct rewriting *x, const char *p, const char *end, struct buf *out)
{
    size_t size = (size_t)(end - p);
    bool   is_skipped = x->r->skips_constants && !ends_with_nextval(buf_slice(out));

    buf_put_u8(out, '\'');
    put_constant(x, is_skipped ? 0 : type_after(end), slice_make(p + 1, size < 2 ? 0 : size - 2), 0,
                 out);
    buf_put_u8(out, '\'');
}

char *text_walk(struct references *r, struct arena *a, const char *text)
{
    SCOPED(buf) struct buf out = {.heap = arena_heap(a)};
    const struct rewriting x = {r, a};

    for (const char *p = text, *end; *p != '\0'; p = end) {
        end = stored_token_end(p);
        if (*p == '\'')
            put_literal(&x, p, end, &out);
        else if (*p == '"' || strncmp(p, "/*", 2) == 0)
            put_name(&x, p, p + (*p == '"' ? 1 : 2), end, &out);
        else
            buf_append(&out, p, (size_t)(end - p));
    }
    return arena_cstr(a, buf_slice(&out));
}
