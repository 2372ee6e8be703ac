/* lib/sql/types/json/jsonb.h: the binary format of jsonb, with functions to read, traverse and
 * build values (docs/design/10-types.md).
 *
 * A datum is a slice whose first byte is a type tag:
 *
 *     n  f  t   null, false, true
 *     s         a string: its UTF-8 bytes follow
 *     d         a number: a packed NUMERIC follows (numeric.h)
 *     [         an array:   count | count ends     | elements
 *     {         an object:  count | 2 * count ends | keys | values
 *
 * An empty array or object is only its tag. An end is the offset at which a key, value or element
 * ends, relative to the first one. The count and the ends are little-endian and have the same
 * width: 1 byte if the whole container is smaller than 2^8 bytes, 2 if smaller than 2^16, otherwise
 * 4. Keys are plain UTF-8, unique, and sorted by size and then by bytes.
 *
 * Each element and value is itself a jsonb value, so reading copies nothing: all returned slices
 * point into the argument. Readers check bounds, and a corrupt part reads as null. */
#ifndef LINERA_SQL_TYPES_JSON_JSONB_H
#define LINERA_SQL_TYPES_JSON_JSONB_H

#include "sql/types/type.h"

/* In sort order. */
enum jsonb_kind { JSONB_NULL, JSONB_STRING, JSONB_NUMBER, JSONB_BOOL, JSONB_ARRAY, JSONB_OBJECT };

enum { JSONB_SIZE_MAX = (1 << 28) - 1 };

#define JSONB_NULL_VALUE   SLICE_LIT("n")
#define JSONB_EMPTY_ARRAY  SLICE_LIT("[")
#define JSONB_EMPTY_OBJECT SLICE_LIT("{")

/* ---- reading (jsonb.c) ---- */

static inline enum jsonb_kind jsonb_kind(slice v)
{
    switch (v.size > 0 ? v.data[0] : 'n') {
    case 's':
        return JSONB_STRING;
    case 'd':
        return JSONB_NUMBER;
    case 'f':
    case 't':
        return JSONB_BOOL;
    case '[':
        return JSONB_ARRAY;
    case '{':
        return JSONB_OBJECT;
    default:
        return JSONB_NULL;
    }
}

static inline bool jsonb_is_scalar(slice v)
{
    return jsonb_kind(v) < JSONB_ARRAY;
}

/* The name that jsonb_typeof() returns: "number", "boolean" ... */
const char *jsonb_kind_name(enum jsonb_kind kind);

/* The content of a scalar of that kind. A number is a datum of NUMERIC. */
static inline slice jsonb_string(slice v)
{
    return slice_from(v, 1);
}

static inline bool jsonb_is_true(slice v)
{
    return v.size > 0 && v.data[0] == 't';
}

slice jsonb_number(slice v);

/* An array or an object, opened for reading. Borrows the value. */
struct jsonb_view {
    size_t      count; /* of elements or members */
    bool        is_object;
    uint8_t     width;
    const char *ends;
    slice       body;
};

/* A scalar opens as an array without elements. */
struct jsonb_view jsonb_open(slice v);
/* The element, or the value of the member, at a position below `count`. Constant time. */
slice             jsonb_at(const struct jsonb_view *v, size_t position);
slice             jsonb_key_at(const struct jsonb_view *v, size_t position);
/* Find a key in an object by binary search. If it is missing, returns false and sets *position to
 * the insertion point. */
bool              jsonb_find(const struct jsonb_view *v, slice key, size_t *position);
/* The value of a key. False when `v` is not an object or does not have the key. */
bool              jsonb_get(slice v, slice key, slice *out);

/* The order of the keys of an object. */
static inline int jsonb_key_order(slice a, slice b)
{
    return a.size != b.size ? (a.size < b.size ? -1 : 1) : slice_cmp(a, b);
}

/* ---- walking (jsonb.c) ---- */

struct jsonb_level {
    slice             container;
    struct jsonb_view view;
    size_t            next;
};

/* Visits a value and everything in it in text order, without recursion. A scalar takes one step. A
 * container takes one step before its content and one, with `closes` set, after it.
 *
 *     struct jsonb_walk w SCOPED(jsonb_walk);
 *
 *     for (jsonb_walk_init(&w, document); jsonb_walk_next(&w);)
 *         if (!w.closes && w.is_member) ... w.key, w.value ... */
struct jsonb_walk {
    slice  value;
    size_t depth;     /* number of enclosing containers */
    bool   closes;    /* if set, the next three fields are invalid */
    bool   is_member; /* of an object */
    slice  key;       /* of a member */
    size_t position;  /* in the enclosing container */

    /* Private. */
    bool               started, enters;
    struct jsonb_level levels[12];
    struct buf         overflow; /* the levels that do not fit in `levels` */
};

void jsonb_walk_init(struct jsonb_walk *w, slice v);
void jsonb_walk_deinit(struct jsonb_walk *w);
/* Returns false after the last step. */
bool jsonb_walk_next(struct jsonb_walk *w);

/* Skip the container of this step, including its content and its closing step. */
static inline void jsonb_walk_skip(struct jsonb_walk *w)
{
    w->enters = false;
}

static inline void jsonb_walk_scoped_end(struct jsonb_walk *w)
{
    jsonb_walk_deinit(w);
}

/* ---- building (jsonb_make.c) ----
 *
 * Results are allocated in `a`. These functions fail with 54000 beyond JSONB_SIZE_MAX and with
 * 54001 beyond JSON_DEPTH_MAX. MAY_YIELD. */

static inline slice jsonb_make_bool(bool v)
{
    return v ? SLICE_LIT("t") : SLICE_LIT("f");
}

status jsonb_make_string(struct arena *a, slice text, slice *out) MUST_CHECK;
/* `numeric` is finite. */
slice  jsonb_make_number(struct arena *a, slice numeric);

/* The content of a new container: elements, or alternating plain keys and values. A zeroed list is
 * empty. It borrows the items. */
struct jsonb_list {
    slice *items;
    size_t count, capacity;
};

status jsonb_list_add(struct arena *a, struct jsonb_list *l, slice item) MUST_CHECK;
/* Add the elements or members of `v` at positions [from, to). */
status jsonb_list_add_range(struct arena *a, struct jsonb_list *l, const struct jsonb_view *v,
                            size_t from, size_t to) MUST_CHECK;
status jsonb_make_array(struct arena *a, const struct jsonb_list *elements, slice *out) MUST_CHECK;
/* Sorts the list, and drops all but the last member of each key. */
status jsonb_make_object(struct arena *a, struct jsonb_list *members, slice *out) MUST_CHECK;
/* Parse JSON text. Fails with 22P02, 22P05 for \u0000, or 22003 for a number that NUMERIC cannot
 * hold. */
status jsonb_parse(struct sql_context *c, struct arena *a, slice text, slice *out) MUST_CHECK;

/* ---- text (jsonb_io.c) ---- MAY_YIELD. */

/* Append the value's JSON text; with `pretty` on several lines. */
status jsonb_print(struct sql_context *c, slice v, bool pretty, struct buf *out) MUST_CHECK;
/* The result of ->>: a string's content, otherwise the JSON text. *out may point into `v`. */
status jsonb_to_text(struct sql_context *c, struct arena *a, slice v, slice *out) MUST_CHECK;

/* ---- order (jsonb_order.c) ---- */

/* Compare two values by kind, and two scalars of the same kind by content. Returns 0 for two arrays
 * or two objects. */
int      jsonb_scalar_compare(slice a, slice b);
/* Equal scalars have equal hashes. */
uint64_t jsonb_scalar_hash(slice v);

/* Append bytes whose order is that of the documents. `convert` may be NULL. Otherwise it replaces
 * each key and string with the bytes that order it, and only it can fail. */
typedef status jsonb_string_fn(void *ctx, slice *string);
status jsonb_order_key(slice v, jsonb_string_fn *convert, void *ctx, struct buf *out) MUST_CHECK;

#endif
