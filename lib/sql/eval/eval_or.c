/* (a, b) IN ((1, 2), (3, 4), ...) is a long OR whose arms begin like a = 1 AND b = 2. On first use
 * the arms are put into a hash table by these values, so that a row tests only the arms that can be
 * true. */
#include "sql/eval/early.h"
#include "sql/eval/eval_internal.h"
#include "sql/eval/row_table.h"
#include "sql/knobs.h"

enum { KEY_PARTS_MAX = 8 };

struct arm_table {
    size_t part_count; /* leading equalities of each arm that form the key */
    bool   is_filled;
    struct row_table
        *rows; /* row_entry.extra is the arm; NULL: a value is null, so all arms count */
};

/* NULL: the arm has fewer operands. */
static struct eval *operand_of(struct eval *arm, size_t position)
{
    if (arm->expr->kind != EXPR_AND)
        return position == 0 ? arm : NULL;
    return position < arm->arg_count ? arm->args[position] : NULL;
}

static bool is_column(const struct expr *x)
{
    return expr_uncast(x, KEEPS_VALUE)->kind == EXPR_SLOT;
}

/* Whether it is "column = fixed value", and equal values have equal hashes. */
static bool is_hashable(const struct eval *e)
{
    const struct operator_def *op =
        e != NULL && e->expr->kind == EXPR_CALL ? e->expr->call.op : NULL;

    return op != NULL && op->order == '=' && op->can_hash && e->call.fn == op->fn &&
           e->arg_count == 2 && is_column(e->args[0]->expr) && e->args[1]->is_fixed &&
           eval_hash_alike(e->args[0]->type, e->args[1]->type);
}

static bool all_compare_alike(const struct eval *e, size_t position)
{
    const struct eval *first = operand_of(e->args[0], position);

    for (size_t i = 0; i < e->arg_count; i++) {
        const struct eval *test = operand_of(e->args[i], position);

        if (!is_hashable(test) || !expr_equal(test->args[0]->expr, first->args[0]->expr))
            return false;
    }
    return true;
}

/* One side of an arm's first equalities. */
static status compute_key(const struct eval *e, struct eval *arm, size_t side,
                          const struct eval_row *row, struct arena *a, struct kept_row *key,
                          bool *has_null)
{
    *has_null = false;
    for (size_t i = 0; i < e->arms->part_count; i++) {
        TRY_RETURN(
            eval_one(operand_of(arm, i)->args[side], row, a, &key->values[i], &key->nulls[i]));
        *has_null |= key->nulls[i];
    }
    return STATUS_OK;
}

static status fill(struct eval *e, const struct eval_row *row)
{
    struct arena       *a = e->context->arena;
    size_t              count = e->arms->part_count;
    const struct type **types = ARENA_ARRAY(a, const struct type *, count);
    struct row_table   *rows;
    bool                has_null = false;

    for (size_t i = 0; i < count; i++)
        types[i] = operand_of(e->args[0], i)->args[0]->type;
    rows = row_table_new(a, types, count);
    for (size_t i = 0; i < e->arg_count && !has_null; i++) {
        struct kept_row key = {.values = ARENA_ARRAY(a, datum, count),
                               .nulls = ARENA_ARRAY(a, bool, count)};

        TRY_RETURN(compute_key(e, e->args[i], 1, row, a, &key, &has_null));
        row_table_add(rows, row_table_hash(rows, key.values, key.nulls), key)->extra = e->args[i];
        TRY_RETURN(eval_yield(e->context, count));
    }
    e->arms->rows = has_null ? NULL : rows;
    return STATUS_OK;
}

static status hashed_or_one(struct eval *e, const struct eval_row *row, struct arena *a, datum *out,
                            bool *null)
{
    datum             values[KEY_PARTS_MAX];
    bool              nulls[KEY_PARTS_MAX], has_null, is_unknown = false;
    struct kept_row   key = {.values = values, .nulls = nulls};
    struct row_table *rows;

    if (!e->arms->is_filled) {
        TRY_RETURN(drop_failed_restriction(fill(e, row)));
        e->arms->is_filled = true;
    }
    rows = e->arms->rows;
    TRY_RETURN(compute_key(e, e->args[0], 0, row, a, &key, &has_null));
    if (rows == NULL || has_null)
        return eval_and_or_one(e, row, a, out, null);
    for (const struct row_entry *hit =
             row_table_find(rows, row_table_hash(rows, values, nulls), values, nulls);
         hit != NULL; hit = row_table_next_equal(rows, hit, values, nulls)) {
        TRY_RETURN(eval_one(hit->extra, row, a, out, null));
        if (!*null && out->b)
            return STATUS_OK;
        is_unknown |= *null;
        TRY_RETURN(eval_yield(e->context, 1));
    }
    out->b = false;
    *null = is_unknown;
    return STATUS_OK;
}

void eval_hash_or(struct eval *e)
{
    size_t count = 0;

    while (KNOB_REACHED(e->arg_count, HASHED_OR_ARMS_MIN) && count < KEY_PARTS_MAX &&
           all_compare_alike(e, count))
        count++;
    if (count == 0)
        return;
    e->arms = ARENA_NEW(e->context->arena, struct arm_table);
    e->arms->part_count = count;
    e->one = hashed_or_one;
}
