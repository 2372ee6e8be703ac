#include "sql/exec/parallel/morsels.h"

#include "kv/cuts.h"
#include "sql/exec/scan/scan_spans.h"
#include "sql/table/table_key_head.h"
#include "txn/historical.h"

enum { SPANS_MAX = 256 };

/* ---- groups ---- */

/* The table column that an expression over the raw columns of `op` refers to; 0: none. */
static int16_t column_of(const struct op *op, const struct expr *e, const struct op *scan)
{
    const struct plan_node *n = op->node;
    size_t                  position;

    if (e->kind != EXPR_SLOT)
        return 0;
    position = (size_t)e->slot.position;
    if (op == scan)
        return n->scan.columns[position];
    if (n->kind == PLAN_AGGREGATE) {
        if (position >= n->aggregate.group_count ||
            n->aggregate.groups[position]->kind != EXPR_SLOT)
            return 0;
        position = (size_t)n->aggregate.groups[position]->slot.position;
    }
    return position < n->left->output_count ? column_of(op->left, n->left->outputs[position], scan)
                                            : 0;
}

static bool groups_by(const struct op *aggregate, int16_t column, const struct op *scan)
{
    const struct plan_node *n = aggregate->node;

    for (size_t i = 0; column > 0 && i < n->aggregate.group_count; i++) {
        const struct expr raw = {.kind = EXPR_SLOT, .slot.position = (int)i};

        if (column_of(aggregate, &raw, scan) == column)
            return true;
    }
    return false;
}

size_t parts_that_groups_share(const struct op *aggregate, const struct op *scan)
{
    const struct plan_scan *s = &scan->node->scan;
    size_t                  count = 0;

    if (aggregate->node->aggregate.set_count > 0 || scan->node->kind != PLAN_SCAN ||
        s->index->desc->shard_count > 0)
        return 0;
    for (size_t i = 0; i < s->index->part_count; i++) {
        if (groups_by(aggregate, s->index->parts[i].column, scan))
            count = i + 1;
        else if (i >= s->bound_count || s->bounds[i].kind != PART_EQUAL)
            break;
    }
    return count;
}

/* ---- splitting ---- */

struct cutting {
    const struct morsel_request *request;
    struct arena                *arena;
    struct morsels              *out;
    size_t                       capacity;
};

static void add_morsel(struct cutting *c, slice start, slice end)
{
    ARENA_GROW(c->arena, c->out->spans, c->out->count, c->capacity);
    c->out->spans[c->out->count++] = (struct kv_span){start, end};
}

/* The encoding of key parts is prefix-free. So a split key that ends after a whole part never
 * separates two keys that are equal up to that part. */
static status cut_span(struct cutting *c, struct kv_span span, size_t count)
{
    const struct op        *scan = c->request->scan;
    const struct plan_scan *s = &scan->node->scan;
    struct kv_cuts          found;

    TRY_RETURN(
        kv_cut_span(txn_system_kv(txn_system_of(scan->x->c->txn)), span, count, c->arena, &found));
    c->out->are_led_here &= found.is_led_here;
    for (size_t i = 0; i < found.cuts.count; i++) {
        slice key = found.cuts.keys[i];

        if (c->request->key_parts > 0)
            key = table_key_head(s->layout, s->index, key, c->request->key_parts, c->arena);
        if (slice_cmp(span.start, key) < 0) {
            add_morsel(c, span.start, key);
            span.start = key;
        }
    }
    add_morsel(c, span.start, span.end);
    return STATUS_OK;
}

status morsels_cut(const struct morsel_request *r, struct arena *a, struct morsels *out)
{
    struct cutting  c = {.request = r, .arena = a, .out = out};
    struct kv_span *spans;
    size_t          count;

    *out = (struct morsels){.are_led_here = true};
    /* A group may have rows in several spans. */
    TRY_RETURN(scan_spans(r->scan, a, r->key_parts > 0 ? 1 : SPANS_MAX, &spans, &count));
    for (size_t i = 0; spans != NULL && i < count; i++) {
        struct kv_span span = {arena_copy(a, spans[i].start), arena_copy(a, spans[i].end)};

        if (slice_cmp(span.start, span.end) < 0)
            TRY_RETURN(cut_span(&c, span, MAX(r->count / count, 1U)));
    }
    return STATUS_OK;
}
