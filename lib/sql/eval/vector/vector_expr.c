#include "sql/eval/vector/vector_expr.h"

#include "sql/eval/eval_internal.h"
#include "sql/eval/vector/loops.h"

struct vector_expr {
    struct eval *e;
};

struct vector_expr *vector_expr_new(struct arena *home, struct eval *e)
{
    struct vector_expr *x = ARENA_NEW(home, struct vector_expr);

    x->e = e;
    return x;
}

status vector_eval(struct vector_expr *x, struct vector_batch *b, struct arena *a,
                   struct vector *out)
{
    struct batch         datums;
    const struct column *c;

    if (x->e->expr->kind == EXPR_SLOT) {
        TRY_RETURN(vector_load(&b->columns[x->e->expr->slot.position], b->live));
        *out = b->columns[x->e->expr->slot.position];
        return STATUS_OK;
    }
    TRY_RETURN(batch_of_vectors(b, a, &datums));
    TRY_RETURN(eval_batch(x->e, datums.columns, b->live.selected, b->live.count, a, &c));
    *out = vector_of_column(c, b->live.size);
    out->type = x->e->expr->type;
    return STATUS_OK;
}

status vector_filter(struct vector_expr *x, struct vector_batch *b, struct arena *a)
{
    uint16_t     *selected = VECTOR_ARRAY(a, uint16_t, b->live);
    size_t        count = 0;
    struct vector v;

    TRY_RETURN(vector_eval(x, b, a, &v));
    vector_to_datums(&v, b->live, a);
    FOR_LIVE(b->live, row, {
        if (!vector_is_null(&v, row) && v.datums[row].b)
            selected[count++] = (uint16_t)row;
    });
    b->live = (struct live_rows){b->live.size, count, selected};
    return STATUS_OK;
}
