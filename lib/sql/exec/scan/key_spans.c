#include "sql/exec/scan/key_spans.h"

#include "base/keyenc.h"
#include "base/sort.h"
#include "env/env.h"
#include "sql/eval/early.h"
#include "sql/table/table_regions.h"
#include "sql/types/container/array.h"

enum { MARK_VALUE = 2, OFFLOAD_FROM = 8192 };

/* ---- sorting ---- */

struct sorting {
    char  *items;
    size_t count, size;
};

static void sort_job(void *arg)
{
    struct sorting *s = arg;
    size_t          kept = 1;

    sort_stable(NULL, s->items, s->count, s->size, sort_compare_slice, NULL);
    for (size_t i = 1; i < s->count; i++) {
        const char *item = s->items + i * s->size;

        if (sort_compare_slice(s->items + (kept - 1) * s->size, item, NULL) != 0)
            memmove(s->items + kept++ * s->size, item, s->size);
    }
    s->count = kept;
}

size_t keys_sort(struct env *env, void *items, size_t count, size_t size)
{
    struct sorting s = {items, count, size};

    if (count >= OFFLOAD_FROM)
        env_offload(env, ENV_POOL_CPU, sort_job, &s);
    else if (count > 1)
        sort_job(&s);
    return s.count;
}

/* ---- from bounds to lists ---- */

struct bound_reader {
    struct op                *scan;
    const struct part_bound  *bound;
    const struct layout_part *part;
    struct eval             **values;
    struct buf               *text;
    bool                      is_primary;
};

static status add_value(const struct bound_reader *r, datum v, bool null, struct key_list *l)
{
    buf_reset(r->text);
    table_encode_part(r->part, r->is_primary, v, null, r->text, NULL);
    ARENA_GROW(r->scan->arena, l->values, l->count, l->capacity);
    l->values[l->count++] = arena_copy(r->scan->arena, buf_slice(r->text));
    return l->count > 1 ? sql_maybe_yield(r->scan->x->c) : STATUS_OK;
}

static status add_elements(const struct bound_reader *r, slice array, struct key_list *l)
{
    struct array_view view;
    datum             v;
    bool              null;

    TRY_RETURN(array_open(array, &view));
    while (array_next(&view, &v, &null))
        if (!null)
            TRY_RETURN(add_value(r, v, false, l));
    return STATUS_OK;
}

static status read_list(const struct bound_reader *r, struct key_list *l)
{
    if (r->bound->kind == PART_IS_NULL)
        return add_value(r, (datum){0}, true, l);
    for (size_t i = 0; i < r->bound->value_count; i++) {
        datum v;
        bool  null;

        TRY_RETURN(eval_one(r->values[i], &(struct eval_row){0}, r->scan->arena, &v, &null));
        if (!null)
            TRY_RETURN(r->bound->in_array ? add_elements(r, v.s, l) : add_value(r, v, false, l));
    }
    l->count = keys_sort(r->scan->x->c->env, l->values, l->count, sizeof *l->values);
    return STATUS_OK;
}

/* Append the value of the part that comes `at` parts after the bound's own. The primary key follows the parts of a non-unique index. */
static void put_end_value(const struct bound_reader *r, size_t at, datum v)
{
    const struct plan_scan   *s = &r->scan->node->scan;
    size_t                    left = s->index->part_count - (size_t)(r->part - s->index->parts);
    bool                      is_row_key = at >= left;
    const struct layout_part *part =
        is_row_key ? &s->layout->indexes[0].parts[at - left] : &r->part[at];

    table_encode_part(part_in_order(part), r->is_primary || is_row_key, v, false, r->text, NULL);
}

/* `side` is 0 for the low values and 1 for the high ones. */
static status read_end(const struct bound_reader *r, size_t side, struct key_spans *s)
{
    const struct part_bound *b = r->bound;
    bool                     is_start = side == r->part->descending;
    bool                     inclusive = side == 0 ? b->low_inclusive : b->high_inclusive;
    struct key_end          *end = &s->ends[!is_start];
    size_t                   parts = 0;

    buf_reset(r->text);
    for (size_t i = 0; i < b->value_count; i++) {
        datum v;
        bool  null;

        if (r->values[i] == NULL || (i < 2 ? i : b->long_end) != side)
            continue;
        status st = eval_one(r->values[i], &(struct eval_row){0}, r->scan->arena, &v, &null);

        if (UNLIKELY(!st_ok(st))) {
            TRY_RETURN(b->is_loose[side] ? drop_failed_restriction(st) : st);
            break;
        }
        if (null && parts == 0) /* in a later part, the earlier ones may still decide */
            s->count = 0;
        if (null)
            break;
        put_end_value(r, parts++, v);
    }
    if (parts == 0 && !r->is_primary)
        buf_put_u8(r->text, MARK_VALUE); /* nulls are outside the range */
    end->bytes = arena_copy(r->scan->arena, buf_slice(r->text));
    end->is_after = (parts == 0 || inclusive) != is_start;
    return STATUS_OK;
}

status key_spans_compute(struct op *scan, struct eval ***values, struct buf *text,
                         struct key_spans *out)
{
    const struct plan_scan *s = &scan->node->scan;
    struct bound_reader     r = {.scan = scan, .text = text, .is_primary = s->index->desc->primary};

    *out = (struct key_spans){.lists = ARENA_ARRAY(scan->arena, struct key_list, s->bound_count),
                              .ends[1].is_after = true,
                              .count = 1};
    for (size_t i = 0; i < s->bound_count && out->count > 0; i++) {
        struct key_list *l = &out->lists[i];

        r.bound = &s->bounds[i];
        r.part = &s->index->parts[i];
        r.values = values[i];
        if (r.bound->kind == PART_RANGE) {
            TRY_RETURN(read_end(&r, 0, out));
            return read_end(&r, 1, out);
        }
        TRY_RETURN(read_list(&r, l));
        out->list_count++;
        out->value_count += l->count;
        out->count *= (double)l->count;
        out->fixed += out->count == 1 ? l->values[0].size : 0;
    }
    return STATUS_OK;
}

/* ---- moving ---- */

static void rewind_from(struct key_spans *s, size_t list)
{
    for (; list < s->list_count; list++)
        s->lists[list].at = 0;
}

/* Move to the next combination of the first `count` lists. */
static bool advance(struct key_spans *s, size_t count)
{
    while (count > 0 && s->lists[count - 1].at + 1 == s->lists[count - 1].count)
        count--;
    if (count == 0)
        return false;
    s->lists[count - 1].at++;
    rewind_from(s, count);
    return true;
}

bool key_spans_next(struct key_spans *s)
{
    return advance(s, s->list_count);
}

/* A value is equal to the keys that begin with it. */
static int compare_with_key(const void *value, const void *key, UNUSED void *ctx)
{
    const slice *v = value, *k = key;

    return slice_cmp(*v, slice_make(k->data, MIN(k->size, v->size)));
}

/* Move to the first combination that is a prefix of `key`, or sorts after it. */
static bool seek_values(struct key_spans *s, slice key)
{
    for (size_t i = 0; i < s->list_count; i++) {
        struct key_list *l = &s->lists[i];
        size_t           at =
            sort_lower_bound(l->values, l->count, sizeof *l->values, &key, compare_with_key, NULL);

        if (at == l->count)
            return advance(s, i);
        l->at = at;
        if (!slice_starts_with(key, l->values[at])) {
            rewind_from(s, i + 1);
            break;
        }
        key = slice_from(key, l->values[at].size);
    }
    return true;
}

bool key_spans_seek(struct key_spans *s, slice key, struct buf *start, struct buf *end)
{
    if (!seek_values(s, key) || !key_spans_bounds(s, start, end))
        return false;
    if (end->size == 0 || slice_cmp(key, buf_slice(end)) < 0)
        return true;
    return key_spans_next(s) && key_spans_bounds(s, start, end);
}

/* ---- the current span ---- */

void key_spans_values(const struct key_spans *s, struct buf *out)
{
    buf_reset(out);
    for (size_t i = 0; i < s->list_count; i++)
        buf_append_slice(out, s->lists[i].values[s->lists[i].at]);
}

/* False: the end is after all keys, and *out is empty. */
static bool put_end(const struct key_spans *s, const struct key_end *end, struct buf *out)
{
    key_spans_values(s, out);
    buf_append_slice(out, end->bytes);
    if (!end->is_after || (out->size > 0 && keyenc_prefix_end(out)))
        return true;
    buf_reset(out);
    return false;
}

bool key_spans_bounds(const struct key_spans *s, struct buf *start, struct buf *end)
{
    return put_end(s, &s->ends[0], start) &&
           (!put_end(s, &s->ends[1], end) || slice_cmp(buf_slice(start), buf_slice(end)) < 0);
}

void key_spans_last(struct key_spans *s, struct buf *end)
{
    for (size_t i = 0; i < s->list_count; i++)
        s->lists[i].at = s->lists[i].count - 1;
    (void)put_end(s, &s->ends[1], end);
}

/* ---- region partitions ---- */

static void mark_region(const struct table_layout *l, slice name, bool *is_named)
{
    struct region_partitions found = regions_named(l, name);

    if (found.count > 0)
        is_named[found.labels - l->region_partitions.labels] = true;
}

static status mark_regions(struct op *scan, struct eval **values, bool *is_named)
{
    const struct plan_scan  *s = &scan->node->scan;
    const struct part_bound *b = &s->bounds[s->bound_count];

    for (size_t i = 0; i < b->value_count; i++) {
        struct array_view view;
        datum             v;
        bool              null;

        TRY_RETURN(eval_one(values[i], &(struct eval_row){0}, scan->arena, &v, &null));
        if (!null && !b->in_array)
            mark_region(s->layout, v.s, is_named);
        if (null || !b->in_array)
            continue;
        TRY_RETURN(array_open(v.s, &view));
        while (array_next(&view, &v, &null)) {
            if (!null)
                mark_region(s->layout, v.s, is_named);
            TRY_RETURN(sql_maybe_yield(scan->x->c));
        }
    }
    return STATUS_OK;
}

status key_spans_regions(struct op *scan, struct eval ***values, struct region_partitions *out)
{
    const struct plan_scan         *s = &scan->node->scan;
    const struct region_partitions *all = &s->layout->region_partitions;
    bool                           *is_named;
    slice                          *labels;

    *out = *all;
    if (!s->prunes)
        return STATUS_OK;
    is_named = ARENA_ARRAY(scan->arena, bool, all->count);
    labels = ARENA_ARRAY(scan->arena, slice, all->count);
    TRY_RETURN(mark_regions(scan, values[s->bound_count], is_named));
    *out = (struct region_partitions){labels, 0};
    for (size_t i = 0; i < all->count; i++)
        if (is_named[i])
            labels[out->count++] = all->labels[i];
    return STATUS_OK;
}
