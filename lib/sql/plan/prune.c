/* Conditions are compiled once into *steps*. Each run evaluates the steps, and uses them to narrow
 * one *limit* for each part of the partition key. The limits select entries of the parent's bounds.
 * AND intersects such sets; OR and ANY unite them.
 *
 * For inheritance children, each column counts as a key part, and the set has one element: the
 * child. */
#include "sql/plan/prune.h"

#include <string.h>

#include "sql/bind/expressions/collate.h"
#include "sql/bind/partition_bound.h"
#include "sql/eval/early.h"
#include "sql/func/hash.h"
#include "sql/func/text/collated.h"
#include "sql/types/container/array.h"

struct step;

struct steps { /* all must hold */
    size_t       count, capacity;
    struct step *items;
};

struct step {
    enum { STEP_COMPARE, STEP_ANY, STEP_IS_NULL, STEP_NOT_NULL, STEP_OR } kind;
    size_t                    part;
    const struct type        *type;  /* of the part */
    char                      order; /* COMPARE, ANY: as seen from the part */
    struct expr              *value; /* of ANY an array */
    struct eval              *compiled;
    const struct bound_order *icu; /* the order of the part, unless that is the type's */
    size_t                    arm_count;
    struct steps             *arms;
};

/* What the steps so far imply for one key part. */
struct limit {
    datum low, high;
    bool  has_low, has_high, low_is_open, high_is_open;
    bool  is_point, is_null, not_null;
};

struct pruner {
    const struct prune_input *in;
    struct partition_order    order; /* `of` is NULL for inheritance */
    size_t                    part_count;
    struct expr             **keys;
    struct steps              steps;
    bool                      chose_by_key;
};

struct prune_checks {
    struct steps steps;
};

/* ---- conditions to steps ---- */

struct matching {
    const struct pruner *p;
    const int16_t *columns; /* the condition is a CHECK of the table with this map; else NULL */
};

static struct arena *arena_of(const struct pruner *p)
{
    return p->in->lv->p->a;
}

static bool compare_alike(const struct type *s, uint32_t other)
{
    const struct type *t = type_base(type_by_oid(other));

    return s != NULL && t != NULL && s->compare != NULL && s->compare == t->compare;
}

static bool column_part(const struct matching *m, const struct expr *e, struct step *s)
{
    const struct table_desc *named = m->p->in->named;

    if (e->kind != EXPR_COLUMN || e->column.column <= 0)
        return false;
    s->part = m->columns == NULL ? (size_t)e->column.column - 1 : 0;
    while (m->columns != NULL && s->part < named->column_count &&
           m->columns[s->part] != e->column.column)
        s->part++;
    s->type = type_base(type_by_oid(e->type));
    return s->part < named->column_count;
}

/* Whether `e` is a part, which is then put into `s`. */
static bool find_part(const struct matching *m, struct expr *e, struct step *s)
{
    e = expr_strip(e);
    if (m->p->order.of == NULL)
        return column_part(m, e, s);
    for (s->part = 0; s->part < m->p->part_count; s->part++) {
        struct expr *key = m->p->keys[s->part];

        if (key->kind == EXPR_COLUMN
                ? e->kind == EXPR_COLUMN && e->column.column == key->column.column
                : expr_equal_for_values(m->p->in->lv, e, key)) {
            s->type = type_base(type_by_oid(m->p->order.of->parts[s->part].type));
            if (m->p->order.of->strategy != PARTITION_HASH &&
                m->p->order.parts[s->part].locale != NULL)
                s->icu = &m->p->order.parts[s->part];
            return true;
        }
    }
    return false;
}

/* The order of an operator is the type's own, since comparisons under ICU are those of sort keys.
 * Equal bytes are equal under any collation. */
static bool may_use_order(const struct pruner *p, const struct step *s)
{
    if (s->order == 0)
        return false;
    if (p->order.of == NULL)
        return true;
    if (p->order.of->strategy == PARTITION_HASH)
        return s->order == '=' && partition_can_hash(s->type);
    return s->order == '=' || p->order.parts[s->part].locale == NULL;
}

static void add_step(const struct matching *m, struct steps *l, const struct step *s)
{
    ARENA_GROW(arena_of(m->p), l->items, l->count, l->capacity);
    l->items[l->count++] = *s;
}

static void add_comparison(const struct matching *m, struct steps *l, struct step s, char order,
                           struct expr *value)
{
    s.order = order;
    s.value = value;
    if (value == NULL || !may_use_order(m->p, &s) || expr_has_kind(value, EXPR_COLUMN) ||
        !compare_alike(s.type, s.kind == STEP_ANY ? type_element_oid(type_base_oid(value->type))
                                                  : value->type) ||
        (m->columns != NULL && expr_volatility(value) != VOLATILITY_IMMUTABLE))
        return;
    add_step(m, l, &s);
}

/* A comparison of the part's sort key under the collation of the bounds. */
static void match_sort_key(const struct matching *m, const struct expr *e, int side,
                           struct steps *l)
{
    const struct expr *key = e->call.args[side];
    struct step        s = {.kind = STEP_COMPARE, .value = e->call.args[1 - side]};

    s.order = side == 0 ? e->call.op->order : order_mirrored(e->call.op->order);
    if (s.order != 0 && key->kind == EXPR_CALL && key->call.fn->oid == FN_COLLATED &&
        !expr_has_kind(s.value, EXPR_COLUMN) && find_part(m, key->call.args[0], &s) &&
        s.icu != NULL && slice_eq_cstr(key->call.args[1]->constant.value.s, s.icu->locale) &&
        key->call.args[2]->constant.value.i == s.icu->flags)
        add_step(m, l, &s);
}

static void match_operator(const struct matching *m, struct expr *e, struct steps *l)
{
    bool is_binary = e->kind == EXPR_CALL && e->call.op != NULL && e->call.arg_count == 2;

    for (int side = 0; side < 2; side++) {
        struct step  s = {.kind = STEP_COMPARE};
        struct expr *operand = loose_range_key(e, side), *ends[2];

        if (is_binary && find_part(m, e->call.args[side], &s))
            add_comparison(m, l, s,
                           side == 0 ? e->call.op->order : order_mirrored(e->call.op->order),
                           e->call.args[1 - side]);
        if (is_binary)
            match_sort_key(m, e, side, l);
        if (operand == NULL || m->columns != NULL || !find_part(m, operand, &s))
            continue;
        loose_range_ends(m->p->in->lv, e, side, ends);
        add_comparison(m, l, s, 'g', ends[0]);
        add_comparison(m, l, s, 'l', ends[1]);
    }
}

static void match_boolean(const struct matching *m, struct expr *e, bool value, struct steps *l)
{
    struct step s = {.kind = STEP_COMPARE};

    if (find_part(m, e, &s))
        add_comparison(m, l, s, '=', expr_const(arena_of(m->p), OID_BOOL, (datum){.b = value}, -1));
}

static void match_condition(const struct matching *m, struct expr *e, struct steps *l);

static void match_or(const struct matching *m, const struct expr *e, struct steps *l)
{
    struct step s = {.kind = STEP_OR, .arm_count = e->list.count};

    if (expr_effects(e, EFFECTS_ONLY_IN_TURN) != 0) /* the values of all arms are computed */
        return;
    s.arms = ARENA_ARRAY(arena_of(m->p), struct steps, s.arm_count);
    for (size_t i = 0; i < s.arm_count; i++) {
        match_condition(m, e->list.args[i], &s.arms[i]);
        if (s.arms[i].count == 0)
            return;
    }
    add_step(m, l, &s);
}

static void match_condition(const struct matching *m, struct expr *e, struct steps *l)
{
    struct step s = {.kind = STEP_ANY};

    switch (e->kind) {
    case EXPR_AND:
        for (size_t i = 0; i < e->list.count; i++)
            match_condition(m, e->list.args[i], l);
        break;
    case EXPR_OR:
        match_or(m, e, l);
        break;
    case EXPR_ARRAY_OP:
        if (!e->binary.all && find_part(m, e->binary.left, &s))
            add_comparison(m, l, s, e->binary.op->order, e->binary.right);
        break;
    case EXPR_NULL_TEST: /* a row also IS NULL when all its fields are */
        s.kind = e->unary.negated ? STEP_NOT_NULL : STEP_IS_NULL;
        if (!type_is_record(e->unary.arg->type) && find_part(m, e->unary.arg, &s))
            add_step(m, l, &s);
        break;
    case EXPR_NOT:
        match_boolean(m, e->unary.arg, false, l);
        break;
    case EXPR_BOOL_TEST:
        if (e->unary.test == TEST_TRUE || e->unary.test == TEST_FALSE)
            match_boolean(m, e->unary.arg, e->unary.test == TEST_TRUE, l);
        break;
    default:
        match_boolean(m, e, true, l);
        match_operator(m, e, l);
        break;
    }
}

static struct expr *to_entry(struct expr *e, UNUSED int depth, void *table)
{
    if (e->kind == EXPR_COLUMN)
        e->column.table = *(const int *)table;
    return e;
}

/* A part of the partition key, in the form in which the conditions would have it. */
static status key_of(const struct pruner *p, const struct table_desc *parent, size_t part,
                     struct expr **out)
{
    struct level             *lv = p->in->lv;
    int16_t                   number = p->order.of->parts[part].column;
    int                       table = p->in->table;
    const struct column_desc *column =
        number != 0 ? table_column_by_name(p->in->named, parent->columns[number - 1].name) : NULL;

    if (column != NULL) {
        *out = expr_new(lv->p->a, EXPR_COLUMN, column->type, column->typmod, -1);
        (*out)->column.table = table;
        (*out)->column.column = column->number;
        return STATUS_OK;
    }
    TRY_RETURN(partition_key_expression(lv->p->c, lv->p->a, parent, part, p->in->named, out));
    TRY_RETURN(collate_expression(lv->p->c, lv->p->a, *out));
    *out = expr_map_columns(*out, 0, to_entry, &table);
    TRY_RETURN(simplify(lv, out));
    *out = expr_strip(*out);
    return STATUS_OK;
}

status pruner_new(const struct prune_input *in, const struct table_desc *parent,
                  struct pruner **out)
{
    struct pruner *p = ARENA_NEW(in->lv->p->a, struct pruner);

    p->in = in;
    p->part_count = in->named->column_count;
    if (table_is_partitioned(parent)) {
        partition_order_init(in->lv->p->c->catalog, arena_of(p), parent, &p->order);
        p->part_count = p->order.of->part_count;
        p->keys = ARENA_ARRAY(arena_of(p), struct expr *, p->part_count);
        for (size_t i = 0; i < p->part_count; i++)
            TRY_RETURN(key_of(p, parent, i, &p->keys[i]));
    }
    for (size_t i = 0; i < in->conditions.count; i++)
        match_condition(&(struct matching){.p = p}, in->conditions.items[i], &p->steps);
    *out = p;
    return STATUS_OK;
}

status prune_checks_new(struct pruner *p, const struct table_desc *t, const int16_t *columns,
                        struct prune_checks **out)
{
    struct sql_context *c = p->in->lv->p->c;
    struct steps        steps = {0};

    for (size_t i = 0; p->steps.count > 0 && i < t->constraint_count; i++) {
        const struct constraint_desc *k = &t->constraints[i];
        struct expr                  *e;

        if (k->kind != CONSTRAINT_CHECK || !k->validated || k->is_unfinished)
            continue;
        TRY_RETURN(bind_expression_text(c, arena_of(p), k->check_text, t, OID_BOOL, -1, &e));
        TRY_RETURN(collate_expression(c, arena_of(p), e));
        match_condition(&(struct matching){p, columns}, e, &steps);
    }
    *out = steps.count > 0 ? ARENA_NEW(arena_of(p), struct prune_checks) : NULL;
    if (*out != NULL)
        (*out)->steps = steps;
    return STATUS_OK;
}

/* ---- values and limits ---- */

struct run {
    struct pruner       *p;
    struct arena        *a;
    struct prune_checks *checks; /* NULL: partitions are chosen */
    size_t               words;  /* of a set: a bit for each entry, then one for the default */
};

enum value_state { VALUE_UNKNOWN, VALUE_NULL, VALUE_KNOWN };

static bool is_computable(const struct eval_context *ec, struct expr *e)
{
    return ec->execution != NULL ||
           !(expr_has_kind(e, EXPR_SUBQUERY) || expr_has_kind(e, EXPR_OUTER) ||
             (ec->param_count == 0 && expr_has_kind(e, EXPR_PARAM)));
}

/* A value that raises an error counts as unknown. */
static status compute(const struct run *r, struct step *s, datum *value, enum value_state *state)
{
    struct eval_context *ec = r->p->in->ec;
    bool                 null = false;
    status               st;

    *state = VALUE_UNKNOWN;
    if (s->value->kind == EXPR_PARAM && (size_t)s->value->param.number <= ec->param_count) {
        *value = ec->params[s->value->param.number - 1];
        *state = ec->param_nulls[s->value->param.number - 1] ? VALUE_NULL : VALUE_KNOWN;
        return STATUS_OK;
    }
    if (!is_computable(ec, s->value))
        return STATUS_OK;
    if (s->compiled == NULL)
        TRY_RETURN(eval_compile(ec, s->value, &s->compiled));
    st = eval_one(s->compiled, &(struct eval_row){0}, r->a, value, &null);
    if (st_ok(st))
        *state = null ? VALUE_NULL : VALUE_KNOWN;
    return drop_failed_restriction(st);
}

/* If ICU refuses a value, the search of the bounds raises that error. */
static int compare(const struct step *s, datum x, datum y)
{
    int order = 0;

    if (s->icu == NULL)
        return s->type->compare(x, y);
    st_clear(collator_compare(s->icu->account, s->icu->locale, s->icu->flags, x.s, y.s, &order));
    return order;
}

/* False: no value is left. */
static bool narrow(struct limit *l, const struct step *s, datum v)
{
    bool is_open = s->order == '<' || s->order == '>';
    int  order;

    if (s->value->type == OID_COLLATED)
        v.s = collated_text_of(v);
    l->not_null = true;
    if (s->order != '<' && s->order != 'l') {
        order = l->has_low ? compare(s, v, l->low) : 1;
        l->low_is_open = order > 0 ? is_open : l->low_is_open || (order == 0 && is_open);
        l->low = order > 0 ? v : l->low;
        l->has_low = true;
    }
    if (s->order != '>' && s->order != 'g') {
        order = l->has_high ? compare(s, v, l->high) : -1;
        l->high_is_open = order < 0 ? is_open : l->high_is_open || (order == 0 && is_open);
        l->high = order < 0 ? v : l->high;
        l->has_high = true;
    }
    order = l->has_low && l->has_high ? compare(s, l->low, l->high) : -1;
    l->is_point = order == 0;
    return !l->is_null && (order < 0 || (order == 0 && !l->low_is_open && !l->high_is_open));
}

static bool narrow_to_nulls(struct limit *l, const struct step *s)
{
    *(s->kind == STEP_IS_NULL ? &l->is_null : &l->not_null) = true;
    return !(l->is_null && l->not_null);
}

static struct limit *copy_limits(const struct run *r, const struct limit *limits)
{
    size_t size = r->p->part_count * sizeof *limits;

    return memcpy(arena_alloc(r->a, size + 1), limits, size);
}

/* ---- limits to entries ---- */

static void set_add(uint64_t *set, size_t position)
{
    set[position / 64] |= UINT64_C(1) << position % 64;
}

static void set_add_span(uint64_t *set, size_t first, size_t end)
{
    for (size_t i = first; i < end; i++)
        set_add(set, i);
}

static status select_hash(const struct pruner *p, const struct limit *limits, uint64_t *set)
{
    const struct partitioning *of = p->order.of;
    uint64_t                   hash = 0;

    for (size_t i = 0; i < p->part_count; i++) {
        if (limits[i].is_point) {
            hash = partition_hash_add(p->in->lv->p->c, hash, type_by_oid(of->parts[i].type),
                                      limits[i].low);
        } else if (!limits[i].is_null) {
            set_add_span(set, 0, of->entry_count);
            return STATUS_OK;
        }
    }
    for (size_t at = 0, next; at < of->entry_count; at = MAX(next, at + 1)) { /* each modulus */
        struct bound_value key[BOUND_ENTRY_VALUES_MAX];
        size_t             first, end;

        TRY_RETURN(partition_entry(&p->order, at, key));
        key[1].value.i = (int64_t)(hash % (uint64_t)key[0].value.i);
        TRY_RETURN(partition_search(&p->order, key, 2, false, &first));
        TRY_RETURN(partition_search(&p->order, key, 2, true, &end));
        set_add_span(set, first, end);
        TRY_RETURN(partition_search(&p->order, key, 1, true, &next));
    }
    return STATUS_OK;
}

static status select_list(const struct pruner *p, const struct limit *l, uint64_t *set)
{
    const struct bound_value null = {.kind = BOUND_NULL};
    struct bound_value       low = {l->has_low ? BOUND_VALUE : BOUND_MIN, l->low};
    struct bound_value       high = {l->has_high   ? BOUND_VALUE
                                     : l->not_null ? BOUND_MAX
                                                   : BOUND_NULL,
                               l->high};
    size_t first, end;

    TRY_RETURN(partition_search(&p->order, l->is_null ? &null : &low, 1, l->low_is_open, &first));
    TRY_RETURN(partition_search(&p->order, &high, 1, !l->high_is_open, &end));
    set_add_span(set, first, end);
    if (first >= end || !(l->is_point || l->is_null))
        set_add(set, p->order.of->entry_count);
    return STATUS_OK;
}

/* A position between keys: before or after all keys that begin with some values. */
struct key_cut {
    struct bound_value values[INDEX_KEY_PARTS_MAX];
    size_t             count;
    bool               is_behind;
};

static void cut_range(const struct pruner *p, const struct limit *limits, struct key_cut *low,
                      struct key_cut *high)
{
    low->count = high->count = 0;
    low->is_behind = false;
    high->is_behind = true;
    for (const struct limit *l = limits; l < limits + p->part_count; l++) {
        if (l->has_low) {
            low->values[low->count++] = (struct bound_value){BOUND_VALUE, l->low};
            low->is_behind = l->low_is_open;
        }
        if (l->has_high) {
            high->values[high->count++] = (struct bound_value){BOUND_VALUE, l->high};
            high->is_behind = !l->high_is_open;
        }
        if (!l->is_point)
            break;
    }
}

/* A bound stands for the position just before its values. */
static status compare_with_cut(const struct pruner *p, const struct bound_value *bound,
                               const struct key_cut *c, int *order)
{
    bool is_whole = c->count == p->part_count;

    TRY_RETURN(bound_compare(&p->order, bound, c->values, c->count, order));
    if (*order == 0 && c->is_behind)
        *order = !is_whole && bound[c->count].kind == BOUND_MAX ? 0 : -1;
    else if (*order == 0)
        *order = is_whole || bound[c->count].kind == BOUND_MIN ? 0 : 1;
    return STATUS_OK;
}

/* How many entries have a lower (0) or upper (1) bound whose order against the cut is below
 * `limit`. */
static status count_before(const struct pruner *p, size_t end, const struct key_cut *c, int limit,
                           size_t *out)
{
    struct bound_value entry[BOUND_ENTRY_VALUES_MAX];
    size_t             high = p->order.of->entry_count;

    for (*out = 0; *out < high;) {
        size_t middle = (*out + high) / 2;
        int    order;

        TRY_RETURN(partition_entry(&p->order, middle, entry));
        TRY_RETURN(compare_with_cut(p, entry + end * p->part_count, c, &order));
        if (order < limit)
            *out = middle + 1;
        else
            high = middle;
    }
    return STATUS_OK;
}

/* Whether the entries [first, end) leave a gap between the cuts. */
static status has_gap(const struct pruner *p, size_t first, size_t end,
                      const struct key_cut cuts[2], bool *out)
{
    struct bound_value entry[BOUND_ENTRY_VALUES_MAX], upper[INDEX_KEY_PARTS_MAX] = {0};
    int                order = 0;

    *out = first >= end;
    for (size_t i = first; !*out && i < end; i++) {
        TRY_RETURN(partition_entry(&p->order, i, entry));
        TRY_RETURN(i == first ? compare_with_cut(p, entry, &cuts[0], &order)
                              : bound_compare(&p->order, entry, upper, p->part_count, &order));
        *out = order > 0;
        memcpy(upper, entry + p->part_count, p->part_count * sizeof *upper);
    }
    if (*out)
        return STATUS_OK;
    TRY_RETURN(compare_with_cut(p, upper, &cuts[1], &order));
    *out = order < 0;
    return STATUS_OK;
}

/* A key with a null belongs to the default partition. */
static status select_range(const struct pruner *p, const struct limit *limits, uint64_t *set)
{
    struct key_cut cuts[2];
    size_t         first = 0, end = 0;
    bool           has_null = false, needs_default = false;

    for (size_t i = 0; i < p->part_count; i++) {
        has_null |= limits[i].is_null;
        needs_default |= !limits[i].not_null;
    }
    cut_range(p, limits, &cuts[0], &cuts[1]);
    if (!has_null) {
        TRY_RETURN(count_before(p, 1, &cuts[0], 1, &first));
        TRY_RETURN(count_before(p, 0, &cuts[1], 0, &end));
    }
    set_add_span(set, first, end);
    if (!needs_default && p->order.of->default_oid != 0)
        TRY_RETURN(has_gap(p, first, end, cuts, &needs_default));
    if (needs_default)
        set_add(set, p->order.of->entry_count);
    return STATUS_OK;
}

static status may_pass(const struct run *r, struct steps *check, const struct limit *limits,
                       bool *out);

static status may_pass_any(const struct step *s, const struct limit *l, datum array, bool *out)
{
    struct array_view view;
    datum             value;
    bool              null;

    TRY_RETURN(array_open(array.s, &view));
    for (*out = false; !*out && array_next(&view, &value, &null);) {
        struct limit one = *l;

        *out = null || narrow(&one, s, value);
    }
    return STATUS_OK;
}

/* A CHECK passes if it is null. So it implies nothing for a key part that may be null. */
static status may_pass_step(const struct run *r, struct step *s, struct limit *limits, bool *out)
{
    enum value_state state = VALUE_UNKNOWN;
    datum            value = {0};

    *out = s->kind != STEP_OR;
    for (size_t i = 0; !*out && i < s->arm_count; i++)
        TRY_RETURN(may_pass(r, &s->arms[i], limits, out));
    if (s->kind == STEP_IS_NULL || s->kind == STEP_NOT_NULL)
        *out = narrow_to_nulls(&limits[s->part], s);
    else if (s->kind != STEP_OR && limits[s->part].not_null)
        TRY_RETURN(compute(r, s, &value, &state));
    if (state == VALUE_KNOWN && s->kind == STEP_ANY)
        return may_pass_any(s, &limits[s->part], value, out);
    if (state == VALUE_KNOWN)
        *out = narrow(&limits[s->part], s, value);
    return STATUS_OK;
}

static status may_pass(const struct run *r, struct steps *check, const struct limit *limits,
                       bool *out)
{
    struct limit *own = copy_limits(r, limits);

    *out = true;
    for (size_t i = 0; *out && i < check->count; i++)
        TRY_RETURN(may_pass_step(r, &check->items[i], own, out));
    return STATUS_OK;
}

/* Add what the limits allow to the set. */
static status select_entries(const struct run *r, const struct limit *limits, uint64_t *set)
{
    bool passes = false;

    if (r->checks != NULL) {
        if (set[0] == 0)
            TRY_RETURN(may_pass(r, &r->checks->steps, limits, &passes));
        set[0] |= passes;
        return STATUS_OK;
    }
    if (r->p->order.has_other_icu) {
        set_add_span(set, 0, r->p->order.of->entry_count + 1);
        return STATUS_OK;
    }
    if (r->p->order.of->strategy == PARTITION_HASH)
        return select_hash(r->p, limits, set);
    return r->p->order.of->strategy == PARTITION_LIST ? select_list(r->p, limits, set)
                                                      : select_range(r->p, limits, set);
}

/* ---- running the steps ---- */

static status run_steps(const struct run *r, struct steps *l, const struct limit *given,
                        uint64_t *out);

static status run_any(const struct run *r, struct step *s, struct limit *limits, uint64_t *out)
{
    const struct limit before = limits[s->part];
    struct array_view  view = {0};
    enum value_state   state;
    datum              value = {0};
    bool               null;

    TRY_RETURN(compute(r, s, &value, &state));
    if (state == VALUE_UNKNOWN)
        return select_entries(r, limits, out);
    if (state == VALUE_KNOWN)
        TRY_RETURN(array_open(value.s, &view));
    while (state == VALUE_KNOWN && array_next(&view, &value, &null)) {
        if (!null && narrow(&limits[s->part], s, value))
            TRY_RETURN(select_entries(r, limits, out));
        limits[s->part] = before;
        TRY_RETURN(sql_maybe_yield(r->p->in->ec->c));
    }
    return STATUS_OK;
}

/* Narrow by the steps that have no alternatives. *is_possible: some key is left. */
static status run_plain(const struct run *r, struct steps *l, struct limit *limits,
                        bool *is_possible)
{
    *is_possible = true;
    for (struct step *s = l->items; *is_possible && s < l->items + l->count; s++) {
        enum value_state state = VALUE_UNKNOWN;
        datum            value = {0};

        if (s->kind == STEP_IS_NULL || s->kind == STEP_NOT_NULL)
            *is_possible = narrow_to_nulls(&limits[s->part], s);
        else if (s->kind == STEP_COMPARE)
            TRY_RETURN(compute(r, s, &value, &state));
        if (state != VALUE_UNKNOWN)
            *is_possible = state == VALUE_KNOWN && narrow(&limits[s->part], s, value);
    }
    return STATUS_OK;
}

/* Add what passes all steps to `out`. */
static status run_steps(const struct run *r, struct steps *l, const struct limit *given,
                        uint64_t *out)
{
    struct limit *limits = copy_limits(r, given);
    uint64_t     *own = ARENA_ARRAY(r->a, uint64_t, 2 * r->words), *either = own + r->words;
    bool          is_possible;

    TRY_RETURN(sql_check_stack(r->p->in->ec->c));
    TRY_RETURN(run_plain(r, l, limits, &is_possible));
    if (!is_possible)
        return STATUS_OK;
    TRY_RETURN(select_entries(r, limits, own));
    for (size_t i = 0; i < l->count; i++) {
        struct step *s = &l->items[i];

        if (s->kind != STEP_ANY && s->kind != STEP_OR)
            continue;
        memset(either, 0, r->words * sizeof *either);
        if (s->kind == STEP_ANY)
            TRY_RETURN(run_any(r, s, limits, either));
        for (size_t k = 0; k < s->arm_count; k++)
            TRY_RETURN(run_steps(r, &s->arms[k], limits, either));
        for (size_t k = 0; k < r->words; k++)
            own[k] &= either[k];
    }
    for (size_t k = 0; k < r->words; k++)
        out[k] |= own[k];
    return sql_maybe_yield(r->p->in->ec->c);
}

/* The usual case needs one search, because the conditions fix the whole key. *oid stays 0 if they
 * do not, or if no partition has that key. */
static status choose_by_key(const struct run *r, struct limit *limits, uint32_t *oid)
{
    static const bool    no_nulls[INDEX_KEY_PARTS_MAX];
    const struct pruner *p = r->p;
    datum                values[INDEX_KEY_PARTS_MAX];
    uint64_t             hash = 0;
    bool                 is_key;

    TRY_RETURN(run_plain(r, &r->p->steps, limits, &is_key));
    for (size_t i = 0; i < p->part_count; i++) {
        is_key &= limits[i].is_point;
        values[i] = limits[i].low;
    }
    if (!is_key || p->order.has_other_icu)
        return STATUS_OK;
    if (p->order.of->strategy != PARTITION_HASH)
        return partition_find(&p->order, values, no_nulls, oid);
    for (size_t i = 0; i < p->part_count; i++)
        hash = partition_hash_add(p->in->lv->p->c, hash, type_by_oid(p->order.of->parts[i].type),
                                  values[i]);
    return partition_find_hash(&p->order, hash, oid);
}

status pruner_choose(struct pruner *p, struct arena *a, const uint32_t **oids, size_t *count)
{
    const struct partitioning *of = p->order.of;
    const struct run           r = {.p = p, .a = a, .words = of->entry_count / 64 + 1};
    struct limit              *limits = ARENA_ARRAY(a, struct limit, p->part_count);
    uint32_t                  *chosen = ARENA_NEW(a, uint32_t);
    size_t                     capacity = 1;
    uint64_t                  *set;

    TRY_RETURN(choose_by_key(&r, limits, chosen));
    *oids = chosen;
    *count = 1;
    p->chose_by_key = *chosen != 0 && *chosen != of->default_oid;
    if (*chosen != 0)
        return STATUS_OK;
    set = ARENA_ARRAY(a, uint64_t, r.words);
    TRY_RETURN(run_steps(&r, &p->steps, ARENA_ARRAY(a, struct limit, p->part_count), set));
    *count = 0;
    for (size_t word = 0; word < r.words; word++) {
        for (uint64_t rest = set[word]; rest != 0; rest &= rest - 1) {
            size_t   at = word * 64 + (size_t)__builtin_ctzll(rest);
            uint32_t oid = at < of->entry_count ? of->entry_oids[at] : of->default_oid;

            ARENA_GROW(a, chosen, *count, capacity);
            if (oid != 0)
                chosen[(*count)++] = oid;
        }
    }
    *oids = chosen;
    return STATUS_OK;
}

bool pruner_chose_by_key(const struct pruner *p)
{
    return p->chose_by_key;
}

status pruner_excludes(struct pruner *p, struct prune_checks *checks, struct arena *a, bool *out)
{
    const struct run r = {.p = p, .a = a, .checks = checks, .words = 1};
    uint64_t         set = 0;

    TRY_RETURN(run_steps(&r, &p->steps, ARENA_ARRAY(a, struct limit, p->part_count), &set));
    *out = set == 0;
    return STATUS_OK;
}

/* ---- for the planner ---- */

static double estimate_steps(const struct pruner *p, const struct steps *l, double all)
{
    double   chosen = all, keys = 1;
    uint64_t equal = 0;

    for (size_t i = 0; i < l->count; i++) {
        const struct step *s = &l->items[i];
        double             arms = 0;

        for (size_t k = 0; k < s->arm_count; k++)
            arms += estimate_steps(p, &s->arms[k], all);
        if (s->kind == STEP_OR)
            chosen = MIN(chosen, arms);
        else if (s->order == '=' || s->kind == STEP_IS_NULL)
            equal |= UINT64_C(1) << s->part;
        else if (s->kind != STEP_NOT_NULL && s->part == 0)
            chosen /= 3;
        if (s->kind == STEP_ANY && s->order == '=')
            keys *= s->value->kind == EXPR_ARRAY ? (double)s->value->list.count : 10;
    }
    if ((size_t)__builtin_popcountll(equal) == p->part_count ||
        ((equal & 1) != 0 && p->order.of->strategy == PARTITION_RANGE))
        chosen = MIN(chosen, keys);
    return MAX(1, chosen);
}

double pruner_estimate(const struct pruner *p)
{
    return estimate_steps(p, &p->steps,
                          (double)p->order.of->entry_count + (p->order.of->default_oid != 0));
}

/* Rows with the same first part may lie in several partitions, which further keys would mix. */
bool pruner_gives_order(const struct pruner *p, const struct path_keys *keys)
{
    const struct expr *first =
        keys->count > 0 ? expr_uncast(keys->keys[0].expr, KEEPS_ORDER) : NULL;

    if (first == NULL || p->order.of == NULL || p->order.of->strategy != PARTITION_RANGE ||
        p->order.has_other_icu || p->order.parts[0].locale != NULL ||
        (keys->count > 1 && p->part_count > 1) ||
        !compare_alike(p->order.parts[0].type, keys->keys[0].expr->type))
        return false;
    return p->keys[0]->kind == EXPR_COLUMN
               ? first->kind == EXPR_COLUMN && first->column.column == p->keys[0]->column.column
               : expr_equal(first, p->keys[0]);
}
