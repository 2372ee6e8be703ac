#include "sql/types/container/array.h"

#include "base/assert.h"
#include "base/keyenc.h"
#include "sql/types/container/array_edit.h"
#include "sql/types/ops.h"
#include "sql/types/order.h"
#include "sql/types/text/string.h"

enum { HEADER_SIZE = 6, DIMENSION_SIZE = 8 };

static status array_damaged(void)
{
    return status_new(ST_CORRUPT, "a stored array is damaged");
}

static status take_shape(slice packed, struct array_view *out)
{
    slice head;

    *out = (struct array_view){0};
    if (!take_bytes(&packed, HEADER_SIZE, &head))
        return array_damaged();
    out->element = type_by_oid(get_u32le(head.data));
    out->dimensions = (uint8_t)head.data[4];
    out->has_nulls = head.data[5] != 0;
    if (out->element == NULL || out->dimensions > ARRAY_DIMENSIONS_MAX)
        return array_damaged();
    out->count = out->dimensions > 0;
    for (unsigned i = 0; i < out->dimensions; i++) {
        if (!take_bytes(&packed, DIMENSION_SIZE, &head))
            return array_damaged();
        out->lengths[i] = get_u32le(head.data);
        out->lower[i] = (int32_t)get_u32le(head.data + 4);
        out->count *= out->lengths[i];
        if (out->count == 0 || out->count > ARRAY_ELEMENTS_MAX)
            return array_damaged();
    }
    out->rest = packed;
    out->left = out->count;
    return STATUS_OK;
}

/* For callers that cannot propagate the error, a corrupt array reads as empty. */
status array_open(slice packed, struct array_view *out)
{
    status st = take_shape(packed, out);

    if (!st_ok(st))
        *out = (struct array_view){0};
    return st;
}

bool array_next(struct array_view *v, datum *out, bool *null)
{
    slice mark;

    if (v->left == 0)
        return false;
    *null = false;
    if (v->has_nulls) {
        if (!take_bytes(&v->rest, 1, &mark))
            return false;
        *null = mark.data[0] != 0;
    }
    if (!*null) {
        status st = type_value_decode(v->element, &v->rest, out);

        if (!st_ok(st)) {
            st_clear(st);
            return false;
        }
    }
    v->left--;
    return true;
}

slice array_empty(struct arena *a, const struct type *element)
{
    char *p = arena_alloc(a, HEADER_SIZE);

    memset(p, 0, HEADER_SIZE);
    put_u32le(p, element->oid);
    return slice_make(p, HEADER_SIZE);
}

slice array_head(struct arena *a, const struct array_view *shape)
{
    size_t size = HEADER_SIZE + (size_t)shape->dimensions * DIMENSION_SIZE;
    char  *p = arena_zalloc(a, size, 1);

    put_u32le(p, shape->element->oid);
    p[4] = (char)shape->dimensions;
    for (size_t i = 0; i < shape->dimensions; i++) {
        put_u32le(p + HEADER_SIZE + i * DIMENSION_SIZE, (uint32_t)shape->lengths[i]);
        put_u32le(p + HEADER_SIZE + i * DIMENSION_SIZE + 4, (uint32_t)shape->lower[i]);
    }
    return slice_make(p, size);
}

static status shape_count(unsigned dimensions, const size_t *lengths, size_t *out)
{
    *out = dimensions > 0;
    for (unsigned i = 0; i < dimensions; i++) {
        if (__builtin_mul_overflow(*out, lengths[i], out) || *out > ARRAY_ELEMENTS_MAX)
            return status_new(ST_LIMIT_EXCEEDED, "array size exceeds the maximum allowed (%d)",
                              ARRAY_ELEMENTS_MAX);
    }
    return STATUS_OK;
}

static bool any_null(const bool *nulls, size_t count)
{
    return nulls != NULL && count > 0 && memchr(nulls, 1, count) != NULL;
}

status array_build_shaped(struct arena *a, const struct type *element, unsigned dimensions,
                          const size_t *lengths, const int32_t *lower, const datum *values,
                          const bool *nulls, slice *out)
{
    struct buf b SCOPED(buf);
    size_t       count;
    bool         has_nulls;

    buf_init_in(&b, a);
    TRY_RETURN(shape_count(dimensions, lengths, &count));
    if (count == 0) {
        *out = array_empty(a, element);
        return STATUS_OK;
    }
    has_nulls = any_null(nulls, count);
    buf_put_u32le(&b, element->oid);
    buf_put_u8(&b, (uint8_t)dimensions);
    buf_put_u8(&b, has_nulls);
    for (unsigned i = 0; i < dimensions; i++) {
        if (lower[i] + (int64_t)lengths[i] > INT32_MAX)
            return status_new(ST_LIMIT_EXCEEDED, "array lower bound is too large: %d", lower[i]);
        buf_put_u32le(&b, (uint32_t)lengths[i]);
        buf_put_u32le(&b, (uint32_t)lower[i]);
    }
    for (size_t i = 0; i < count; i++) {
        if (has_nulls)
            buf_put_u8(&b, nulls[i]);
        if (!has_nulls || !nulls[i])
            type_value_encode(element, values[i], &b);
        mem_account_step(arena_account(a), i);
    }
    return arena_try_copy(a, buf_slice(&b), out);
}

status array_build(struct arena *a, const struct type *element, const datum *values,
                   const bool *nulls, size_t count, slice *out)
{
    int32_t lower = 1;

    return array_build_shaped(a, element, 1, &count, &lower, values, nulls, out);
}

status array_unpack(struct arena *a, slice packed, struct array_view *view, datum **values,
                    bool **nulls)
{
    void *p;

    TRY_RETURN(array_open(packed, view));
    TRY_RETURN(arena_try_alloc(a, view->count * sizeof **values + 1, &p));
    *values = p;
    TRY_RETURN(arena_try_alloc(a, view->count + 1, &p));
    *nulls = p;
    for (size_t i = 0; array_next(view, *values + i, *nulls + i); i++)
        mem_account_step(arena_account(a), i);
    return view->left == 0 ? STATUS_OK : array_damaged();
}

enum { CACHE_EVERY = 32 };

static status remember(struct array_offset_cache *m, slice bytes)
{
    if (bytes.size > m->known_capacity) {
        TRY_RETURN(arena_try_alloc(m->arena, 2 * bytes.size, (void **)&m->known));
        m->known_capacity = 2 * bytes.size;
        m->known_size = 0;
    }
    mem_account_copy(arena_account(m->arena), m->known + m->known_size, bytes.data + m->known_size,
                     bytes.size - m->known_size);
    m->known_size = bytes.size;
    return STATUS_OK;
}

/* Move a newly opened view to the last cached offset at or before `position`. */
static status skip_to_cached(struct array_offset_cache *m, slice packed, size_t position,
                             struct array_view *v)
{
    size_t wanted = position / CACHE_EVERY;
    datum  ignored;
    bool   null;

    if (m->count == 0 ||
        !(m->is_same || slice_starts_with(packed, slice_make(m->known, m->known_size)))) {
        m->count = m->known_size = 0;
        ARENA_GROW(m->arena, m->offsets, m->count, m->capacity);
        m->offsets[m->count++] = packed.size - v->rest.size;
    }
    m->is_same = true;
    v->rest = slice_from(packed, m->offsets[MIN(wanted, m->count - 1)]);
    for (size_t i = 0; m->count <= wanted; i++) {
        if (!array_next(v, &ignored, &null)) {
            m->count = 0;
            return array_damaged();
        }
        if (i % CACHE_EVERY == CACHE_EVERY - 1) {
            ARENA_GROW(m->arena, m->offsets, m->count, m->capacity);
            m->offsets[m->count++] = packed.size - v->rest.size;
        }
        mem_account_step(arena_account(m->arena), i);
    }
    return remember(m, slice_make(packed.data, m->offsets[m->count - 1]));
}

status array_element(slice packed, const int32_t *subscripts, size_t count,
                     struct array_offset_cache *cache, datum *out, bool *null)
{
    struct array_view v;
    size_t            position = 0;

    *null = true;
    TRY_RETURN(array_open(packed, &v));
    if (count != v.dimensions || count == 0)
        return STATUS_OK;
    for (unsigned i = 0; i < v.dimensions; i++) {
        int64_t at = (int64_t)subscripts[i] - v.lower[i];

        if (at < 0 || at >= (int64_t)v.lengths[i])
            return STATUS_OK;
        position = position * v.lengths[i] + (size_t)at;
    }
    if (cache != NULL && position >= 2 * CACHE_EVERY) {
        TRY_RETURN(skip_to_cached(cache, packed, position, &v));
        position %= CACHE_EVERY;
    }
    for (size_t i = 0; i <= position; i++) {
        if (!array_next(&v, out, null))
            return array_damaged();
    }
    return STATUS_OK;
}

/* ---- order, hash, keys ---- */

/* Nulls are equal to each other and greater than all other values. */
static int compare_elements(struct mem_account *account, const struct type *t, datum a, bool a_null,
                            datum b, bool b_null)
{
    if (a_null || b_null)
        return (int)a_null - (int)b_null;
    return part_compare(account, t, a, b);
}

static int compare_shape(const struct array_view *a, const struct array_view *b)
{
    if (a->count != b->count)
        return a->count < b->count ? -1 : 1;
    if (a->dimensions != b->dimensions)
        return a->dimensions < b->dimensions ? -1 : 1;
    for (unsigned i = 0; i < a->dimensions; i++) {
        if (a->lengths[i] != b->lengths[i])
            return a->lengths[i] < b->lengths[i] ? -1 : 1;
    }
    for (unsigned i = 0; i < a->dimensions; i++) {
        if (a->lower[i] != b->lower[i])
            return a->lower[i] < b->lower[i] ? -1 : 1;
    }
    return 0;
}

int array_compare(datum a, datum b)
{
    return array_compare_yielding(NULL, a, b);
}

int array_compare_yielding(struct mem_account *account, datum a, datum b)
{
    struct array_view va, vb;
    datum             x, y;
    bool              x_null, y_null;
    status            st = array_open(a.s, &va);

    if (st_ok(st))
        st = array_open(b.s, &vb);
    if (!st_ok(st)) {
        /* This function cannot return an error, so corrupt arrays are ordered by their bytes. */
        st_clear(st);
        return slice_cmp(a.s, b.s);
    }
    if (slice_eq(a.s, b.s))
        return 0;
    while (array_next(&va, &x, &x_null) && array_next(&vb, &y, &y_null)) {
        int c = compare_elements(account, va.element, x, x_null, y, y_null);

        if (c != 0)
            return c;
        value_step(account, va.left);
    }
    return compare_shape(&va, &vb);
}

uint64_t array_hash(datum v)
{
    return array_hash_yielding(NULL, v);
}

uint64_t array_hash_yielding(struct mem_account *account, datum v)
{
    struct array_view view;
    datum             x;
    bool              null;
    uint64_t          h = 1;
    status            st = array_open(v.s, &view);

    if (!st_ok(st)) {
        st_clear(st);
        return text_hash(v);
    }
    while (array_next(&view, &x, &null)) {
        h = h * 31 +
            (null || view.element->hash == NULL ? 0 : value_hash(account, view.element, x));
        value_step(account, view.left);
    }
    return integer_hash((datum){.i = (int64_t)h});
}

/* The key has the elements as a nested list, then the shape, which breaks ties between arrays with
 * equal elements. It lacks the element type, so the row stores the value too. */
void array_key_encode(datum v, struct buf *out, bool *exact)
{
    struct array_view view;
    datum             x;
    bool              null;
    status            st = array_open(v.s, &view);

    *exact = false;
    st_clear(st);
    while (array_next(&view, &x, &null)) {
        if (null || view.element->key_encode == NULL)
            keyenc_put_null(out, KEY_ASC);
        else
            nested_key_encode(view.element, x, out, exact);
    }
    keyenc_put_end(out, KEY_ASC);
    keyenc_put_int64(out, view.dimensions, KEY_ASC);
    for (unsigned i = 0; i < view.dimensions; i++)
        keyenc_put_int64(out, (int64_t)view.lengths[i], KEY_ASC);
    for (unsigned i = 0; i < view.dimensions; i++)
        keyenc_put_int64(out, view.lower[i], KEY_ASC);
    *exact = false;
}

/* Skips the key. It is never exact, so the value comes from the row. */
status array_key_decode(struct arena *a, slice *key, datum *out)
{
    int64_t dimensions, ignored;

    (void)a;
    out->s = SLICE_EMPTY;
    while (!keyenc_take_end(key)) {
        if (!keyenc_skip(key))
            return key_corrupt("array");
    }
    if (!keyenc_take_int64(key, &dimensions) || dimensions < 0 || dimensions > ARRAY_DIMENSIONS_MAX)
        return key_corrupt("array");
    for (int64_t i = 0; i < 2 * dimensions; i++) {
        if (!keyenc_take_int64(key, &ignored))
            return key_corrupt("array");
    }
    return STATUS_OK;
}

/* ---- arrays of arrays ---- */

static status check_shape(const datum *arrays, const bool *nulls, size_t count,
                          const struct array_view *first)
{
    struct array_view v;

    for (size_t i = 0; i < count; i++) {
        if (nulls[i])
            return status_new(ST_NULL_NOT_ALLOWED, "cannot accumulate null arrays");
        TRY_RETURN(array_open(arrays[i].s, &v));
        if (v.dimensions == 0)
            return status_new(ST_ARRAY_SUBSCRIPT, "cannot accumulate empty arrays");
        if (v.dimensions != first->dimensions ||
            memcmp(v.lengths, first->lengths, v.dimensions * sizeof *v.lengths) != 0 ||
            memcmp(v.lower, first->lower, v.dimensions * sizeof *v.lower) != 0)
            return status_new(ST_ARRAY_SUBSCRIPT,
                              "cannot accumulate arrays of different dimensionality");
    }
    return STATUS_OK;
}

status array_stack(struct arena *a, const datum *arrays, const bool *nulls, size_t count,
                   slice *out)
{
    struct array_view first = {0}, v;
    size_t            lengths[ARRAY_DIMENSIONS_MAX], n = 0, total;
    int32_t           lower[ARRAY_DIMENSIONS_MAX];
    datum            *values;
    bool             *value_nulls;

    ASSERT(count > 0);
    if (!nulls[0])
        TRY_RETURN(array_open(arrays[0].s, &first));
    TRY_RETURN(check_shape(arrays, nulls, count, &first));
    if (first.dimensions == ARRAY_DIMENSIONS_MAX)
        return status_new(ST_LIMIT_EXCEEDED,
                          "number of array dimensions (%d) exceeds the maximum allowed (%d)",
                          ARRAY_DIMENSIONS_MAX + 1, ARRAY_DIMENSIONS_MAX);
    lengths[0] = count;
    lower[0] = 1;
    memcpy(lengths + 1, first.lengths, first.dimensions * sizeof *lengths);
    memcpy(lower + 1, first.lower, first.dimensions * sizeof *lower);
    total = count * first.count;
    TRY_RETURN(arena_try_alloc(a, total * sizeof *values, (void **)&values));
    TRY_RETURN(arena_try_alloc(a, total, (void **)&value_nulls));
    for (size_t i = 0; i < count; i++) {
        TRY_RETURN(array_open(arrays[i].s, &v));
        while (n < total && array_next(&v, &values[n], &value_nulls[n]))
            mem_account_step(arena_account(a), n++);
    }
    if (n != total)
        return status_new(ST_CORRUPT, "a stored array is damaged");
    return array_build_shaped(a, first.element, first.dimensions + 1, lengths, lower, values,
                              value_nulls, out);
}
