#include "sql/bind/literal_casts.h"

#include "sql/bind/expressions/user_cast.h"

enum {
    CAST_ARGS_MAX = 3,      /* the value, the typmod, and whether the cast is explicit */
    PADDED_SIZE_MAX = 4096, /* the planner decides whether a wider char(n) is worth folding */
};

bool literal_casts_suit(const struct scope *insert)
{
    const struct binder *b = insert->b;

    return insert->parent == NULL && !b->leaves_views && b->rule_scope == NULL &&
           b->variables == NULL && !binder_reads_stored(b) && !b->c->settings.no_rewrites;
}

static bool is_foldable_call(const struct expr *e)
{
    const struct function *fn = e->call.fn;

    for (size_t i = 1; i < e->call.arg_count; i++)
        if (e->call.args[i]->kind != EXPR_CONST)
            return false;
    return e->call.is_cast && e->call.arg_count <= CAST_ARGS_MAX && fn->user == NULL &&
           fn->scalar != NULL && fn->volatility == VOLATILITY_IMMUTABLE &&
           (e->type != OID_BPCHAR || e->typmod <= PADDED_SIZE_MAX);
}

/* The constant under the casts; NULL if one of them cannot be folded. */
static const struct expr *operand_of(const struct expr *e)
{
    while (e->kind == EXPR_CALL && is_foldable_call(e))
        e = e->call.args[0];
    return e->kind == EXPR_CONST ? e : NULL;
}

/* Replace the operand's value by the result of the casts. Returns false if one of them fails. */
static bool apply_casts(struct binder *b, const struct expr *e, datum *value)
{
    datum    args[CAST_ARGS_MAX] = {*value};
    uint32_t types[CAST_ARGS_MAX] = {0};
    bool     nulls[CAST_ARGS_MAX] = {false}, is_null = false, is_done;
    status   st;

    if (e->kind == EXPR_CONST)
        return true;
    if (!apply_casts(b, e->call.args[0], &args[0]))
        return false;
    for (size_t i = 0; i < e->call.arg_count; i++) {
        types[i] = e->call.args[i]->type;
        if (i > 0)
            args[i] = e->call.args[i]->constant.value;
    }
    *value = (datum){0};
    st = e->call.fn->scalar(&(struct fn_call){.context = b->c,
                                              .fn = e->call.fn,
                                              .arena = b->a,
                                              .call_arena = b->a,
                                              .arg_count = e->call.arg_count,
                                              .arg_types = types,
                                              .result_type = e->type,
                                              .collation = expr_call_collation(e)},
                            args, nulls, value, &is_null);
    is_done = st_ok(st) && !is_null;
    st_clear(st);
    return is_done;
}

/* *out is NULL if a cast fails. */
static status convert(struct binder *b, const struct expr *casts, struct expr *literal,
                      struct expr **out)
{
    const struct expr *operand = operand_of(casts);
    struct expr       *e;
    datum              value;

    TRY_RETURN(
        coerce_type(b, literal, operand->type, operand->typmod, CAST_ASSIGNMENT, true, -1, &e));
    ASSERT(e->kind == EXPR_CONST);
    value = e->constant.value;
    *out = NULL;
    if (!apply_casts(b, casts, &value))
        return STATUS_OK;
    e->constant.value = value;
    e->type = casts->type;
    e->typmod = casts->typmod;
    e->collation = casts->collation;
    *out = e;
    return STATUS_OK;
}

status literal_casts_assign(struct scope *s, struct literal_casts *l,
                            const struct column_desc *column, struct expr *literal,
                            struct expr **out)
{
    uint32_t type = literal->type;
    size_t   i = 0;

    ASSERT(literal->kind == EXPR_CONST);
    if (literal->constant.is_null)
        return bind_assigned_value(s, column, literal, out);
    while (i < l->count && l->known[i].type != type)
        i++;
    if (i < l->count && l->known[i].casts != NULL) {
        TRY_RETURN(convert(s->b, l->known[i].casts, literal, out));
        if (*out != NULL)
            return STATUS_OK;
    }
    TRY_RETURN(bind_assigned_value(s, column, literal, out));
    if (i == l->count && i < LITERAL_TYPES_MAX) {
        bool folds = (*out)->kind == EXPR_CALL && operand_of(*out) != NULL;

        l->known[l->count++] = (struct literal_cast){type, folds ? *out : NULL};
    }
    return STATUS_OK;
}
