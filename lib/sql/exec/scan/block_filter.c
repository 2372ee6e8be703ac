#include "sql/exec/scan/block_filter.h"

#include "sql/eval/early.h"
#include "sql/eval/eval_internal.h"
#include "sql/exec/join/join_filter.h"
#include "sql/types/container/array.h"
#include "sql/types/number/numeric_small.h"
#include "sql/types/ops.h"

enum {
    LIMITS_MAX = 16,
    LIST_MAX = 4096,  /* the longest IN list that is examined */
    SHIFT_MAX = 18,   /* digits by which two scales may differ */
    KEPT_DIVISOR = 2, /* a mask that keeps more of the rows costs more than it saves */
};

/* The column is at least, or at most, value * 10^-scale. */
struct limit {
    size_t   column;
    int64_t  value;
    unsigned scale;
    bool     is_upper, is_strict;
};

struct block_filter {
    struct op              *op;
    const struct top_bound *top;
    size_t                  count;
    struct limit            limits[LIMITS_MAX];
};

/* ---- the limits of a filter ---- */

/* Whether a built-in operator between the two compares the numbers that a block has for the
 * first. */
static bool compare_as_numbers(uint32_t column, uint32_t value)
{
    const struct type *t = type_base(type_by_oid(column));

    value = type_base_oid(value);
    if (t == NULL || (t->oid != value && !(is_integer_type(t->oid) && is_integer_type(value))))
        return false;
    return t->oid == OID_NUMERIC || (t->datum_kind == DATUM_INT && t->compare == integer_compare);
}

/* NULL: the expression is no raw column. */
static const struct expr *slot_of(const struct expr *e)
{
    const struct expr *slot = expr_uncast(e, KEEPS_ORDER);

    return slot->kind == EXPR_SLOT && type_base_oid(slot->type) == type_base_oid(e->type) ? slot
                                                                                          : NULL;
}

/* The filter may never evaluate this value, so a user's function must not run here. */
static bool is_built_in(const struct eval *e)
{
    return expr_effects(e->expr, EFFECT_ROUTINE | EFFECT_HIDDEN) == 0;
}

/* *is_known is false for null, and for an error. */
static status MAY_YIELD fixed_value(struct block_filter *f, struct eval *e, datum *out,
                                    bool *is_known)
{
    bool   null = true;
    status st = eval_one(e, &(struct eval_row){0}, f->op->x->arena, out, &null);

    *is_known = st_ok(st) && !null;
    return drop_failed_restriction(st);
}

/* `order` as in struct operator_def, with the column on the left. */
static void add_limits(struct block_filter *f, const struct expr *slot, char order, datum value)
{
    struct limit l = {.column = (size_t)slot->slot.position,
                      .value = value.i,
                      .is_strict = order == '<' || order == '>'};

    if (f->count + 2 > LIMITS_MAX || (type_base_oid(slot->type) == OID_NUMERIC &&
                                      !numeric_get_small(value.s, &l.value, &l.scale)))
        return;
    if (order != '<' && order != 'l')
        f->limits[f->count++] = l;
    l.is_upper = true;
    if (order != '>' && order != 'g')
        f->limits[f->count++] = l;
}

static status MAY_YIELD add_comparison(struct block_filter *f, const struct eval *e)
{
    const struct operator_def *op = e->expr->call.op;

    for (size_t side = 0; side < 2; side++) {
        const struct expr *slot = slot_of(e->args[side]->expr);
        struct eval       *other = e->args[1 - side];
        datum              value;
        bool               is_known;

        if (slot == NULL || !other->is_fixed || !is_built_in(other) ||
            !compare_as_numbers(slot->type, other->expr->type))
            continue;
        TRY_RETURN(fixed_value(f, other, &value, &is_known));
        if (is_known)
            add_limits(f, slot, side == 0 ? op->order : order_mirrored(op->order), value);
    }
    return STATUS_OK;
}

static bool is_given(const struct expr *e)
{
    return e->kind == EXPR_CONST || e->kind == EXPR_PARAM;
}

static bool is_given_list(const struct expr *e)
{
    for (size_t i = 0; e->kind == EXPR_ARRAY && i < e->list.count; i++) {
        if (i == LIST_MAX || !is_given(e->list.args[i]))
            return false;
    }
    return e->kind == EXPR_ARRAY || is_given(e);
}

/* Of IN only the least and the greatest element count. */
static status MAY_YIELD add_list(struct block_filter *f, const struct eval *e)
{
    const struct expr *slot = slot_of(e->args[0]->expr);
    const struct expr *right = e->expr->binary.right;
    struct eval       *compiled;
    struct array_view  list;
    datum              array, element, least = {0}, greatest = {0};
    bool               is_known, null, any = false;

    if (slot == NULL || !is_given_list(right) ||
        !compare_as_numbers(slot->type, type_element_oid(right->type)))
        return STATUS_OK;
    TRY_RETURN(eval_compile(&f->op->x->eval, right, &compiled));
    if (!compiled->is_fixed)
        return STATUS_OK;
    TRY_RETURN(fixed_value(f, compiled, &array, &is_known));
    if (!is_known)
        return STATUS_OK;
    TRY_RETURN(array_open(array.s, &list));
    while (list.count <= LIST_MAX && array_next(&list, &element, &null)) {
        if (!null && (!any || list.element->compare(element, least) < 0))
            least = element;
        if (!null && (!any || list.element->compare(element, greatest) > 0))
            greatest = element;
        any |= !null;
    }
    if (any && list.left == 0) {
        add_limits(f, slot, 'g', least);
        add_limits(f, slot, 'l', greatest);
    }
    return STATUS_OK;
}

static bool is_comparison(const struct operator_def *op)
{
    return op != NULL && op->order != 0 && op->user == NULL;
}

/* The recursion is safe: the expression compiler has gone just as deep. */
static status MAY_YIELD add_condition(struct block_filter *f, const struct eval *e)
{
    const struct expr *x = e->expr;

    for (size_t i = 0; x->kind == EXPR_AND && i < e->arg_count; i++)
        TRY_RETURN(add_condition(f, e->args[i]));
    if (x->kind == EXPR_CALL && e->arg_count == 2 && is_comparison(x->call.op))
        return add_comparison(f, e);
    if (x->kind == EXPR_ARRAY_OP && !x->binary.all && is_comparison(x->binary.op) &&
        x->binary.op->order == '=')
        return add_list(f, e);
    return STATUS_OK;
}

/* A filter with side effects must see every row. */
status block_filter_new(struct op *op, const struct top_bound *top, struct block_filter **out)
{
    *out = ARENA_NEW(op->x->arena, struct block_filter);
    (*out)->op = op;
    (*out)->top = top;
    return op->filter != NULL && !op->has_effects ? add_condition(*out, op->filter) : STATUS_OK;
}

/* ---- blocks ---- */

struct bounds {
    int128_t low, high;
};

static int64_t power_of_ten(unsigned digits)
{
    int64_t n = 1;

    while (digits-- > 0)
        n *= 10;
    return n;
}

/* Narrow bounds on numbers of that scale. */
static void apply_limit(const struct limit *l, unsigned scale, struct bounds *b)
{
    int128_t down = l->value, up; /* the value, rounded to that scale */

    if (MAX(scale, l->scale) - MIN(scale, l->scale) > SHIFT_MAX)
        return;
    if (scale >= l->scale) {
        up = down *= power_of_ten(scale - l->scale);
    } else {
        int64_t unit = power_of_ten(l->scale - scale), rest = l->value % unit;

        down = l->value / unit - (rest < 0);
        up = l->value / unit + (rest > 0);
    }
    if (l->is_upper)
        b->high = MIN(b->high, l->is_strict ? up - 1 : down);
    else
        b->low = MAX(b->low, l->is_strict ? down + 1 : up);
}

/* Combine all limits on the column of limits[at]. False if an earlier limit has covered that
 * column. */
static bool bounds_at(const struct block_filter *f, size_t at, const struct block_column *c,
                      struct bounds *out)
{
    *out = (struct bounds){c->low, c->high};
    for (size_t i = 0; i < f->count; i++) {
        if (f->limits[i].column != f->limits[at].column)
            continue;
        if (i < at)
            return false;
        apply_limit(&f->limits[i], c->scale, out);
    }
    return true;
}

static bool is_joined_away(const struct op *op, const struct block_column *columns)
{
    for (const struct join_filter *j = op->join_filters; j != NULL; j = j->next) {
        const struct block_column *c = &columns[j->column];

        if (c->has_bounds && !join_filters_may_match(op, j->column, c->low, c->high))
            return true;
    }
    return false;
}

static bool has_top_bound(const struct block_filter *f)
{
    return f->top != NULL && f->top->is_set && !f->op->cache_tried;
}

/* Returns false if no row can be within the bounds. */
static bool select_within(const struct block_column *c, struct bounds wanted, struct row_mask *mask,
                          bool *is_masked)
{
    if (wanted.low > wanted.high)
        return false;
    if (c->origin != ORIGIN_FIELD || is_row_group(c->block) ||
        (wanted.low == c->low && wanted.high == c->high))
        return true;
    if (!*is_masked)
        memset(mask, 0xff, sizeof *mask);
    *is_masked = true;
    column_select(c->block, c->field, (int64_t)wanted.low, (int64_t)wanted.high, mask);
    return true;
}

static bool select_top(const struct top_bound *top, const struct block_column *c,
                       struct row_mask *mask, bool *is_masked)
{
    struct bounds wanted = {c->low, c->high};

    if (!c->has_bounds || (c->may_be_null && top->nulls_first))
        return true;
    apply_limit(&(struct limit){.value = top->value, .is_upper = !top->is_descending}, 0, &wanted);
    return select_within(c, wanted, mask, is_masked);
}

/* A null passes no comparison, so it may be kept or dropped. */
enum block_outcome block_filter_apply(const struct block_filter *f,
                                      const struct block_column *columns, size_t rows,
                                      struct row_mask *mask)
{
    bool   is_masked = false;
    size_t kept;

    if (is_joined_away(f->op, columns))
        return BLOCK_JOINED_AWAY;
    for (size_t i = 0; i < f->count; i++) {
        const struct block_column *c = &columns[f->limits[i].column];
        struct bounds              wanted;

        if (c->has_bounds && bounds_at(f, i, c, &wanted) &&
            !select_within(c, wanted, mask, &is_masked))
            return BLOCK_DROP_ALL;
    }
    if (has_top_bound(f) && !select_top(f->top, &columns[f->top->column], mask, &is_masked))
        return BLOCK_DROP_ALL;
    kept = is_masked ? row_mask_count(mask, rows) : rows;
    if (kept == 0)
        return BLOCK_DROP_ALL;
    return kept <= rows / KEPT_DIVISOR ? BLOCK_KEEP_MASKED : BLOCK_KEEP_ALL;
}

bool block_filter_limits(const struct block_filter *f, size_t column)
{
    for (size_t i = 0; i < f->count; i++) {
        if (f->limits[i].column == column)
            return true;
    }
    return has_top_bound(f) && f->top->column == column;
}
