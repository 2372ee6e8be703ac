/* Casts that are not function calls: relabelling, through text, to a domain, and of arrays element
 * by element. */
#include "sql/eval/eval_internal.h"
#include "sql/types/container/array.h"
#include "sql/types/user.h"

static bool is_text_like(const struct type *t)
{
    return t->oid == OID_TEXT || t->oid == OID_VARCHAR || t->oid == OID_BPCHAR ||
           t->oid == OID_NAME || t->oid == OID_UNKNOWN || t->oid == OID_CSTRING;
}

/* Text out of one type, into the other. */
static status cast_by_text(struct eval *e, const struct type *from, const struct type *to,
                           int32_t typmod, datum v, struct arena *a, datum *out)
{
    struct buf text;
    slice      copy = SLICE_EMPTY;
    status     st;

    if (is_text_like(from))
        return to->input(e->context->c, a, to, v.s, typmod, out);
    buf_init_in(&text, a);
    st = from->output(e->context->c, from, v, &text);
    if (st_ok(st))
        st = arena_try_copy(a, buf_slice(&text), &copy);
    if (st_ok(st) && is_text_like(to) && to->oid != OID_NAME && typmod == -1)
        out->s = copy;
    else if (st_ok(st))
        st = to->input(e->context->c, a, to, copy, typmod, out);
    buf_deinit(&text);
    return st;
}

static status call_cast(struct eval *e, const struct function *fn, uint32_t from, uint32_t to,
                        int32_t typmod, struct arena *a, datum *v, bool *null)
{
    datum          args[3] = {*v, {.i = typmod}, {.b = !e->expr->cast.is_implicit}};
    bool           nulls[3] = {false};
    uint32_t       types[3] = {from, OID_INT4, OID_BOOL};
    struct fn_call call = {.context = e->context->c,
                           .fn = fn,
                           .arena = a,
                           .call_arena = a,
                           .arg_count = fn->arg_count,
                           .arg_types = types,
                           .result_type = to};

    return fn->scalar(&call, args, nulls, v, null);
}

static int64_t wrapped(int64_t v, const struct type *to)
{
    return type_base(to)->oid == OID_INT4 ? (int64_t)(int32_t)v : (int64_t)(uint32_t)v;
}

/* In place. A cast to a domain goes through its base type, with the base's modifier. */
static status cast_element(struct eval *e, const struct type *from, const struct type *to,
                           struct arena *a, datum *v, bool *null)
{
    const struct cast_def *c = e->expr->cast.element_cast;
    const struct type     *base = type_base(to);
    int32_t                typmod = base != to ? to->base_typmod : e->expr->typmod;

    from = type_base(from);
    if (c == NULL || c->method == CAST_BY_IO)
        return cast_by_text(e, from, base, typmod, *v, a, v);
    if (cast_wraps(c))
        v->i = wrapped(v->i, to);
    if (c->method == CAST_BY_FUNCTION)
        TRY_RETURN(call_cast(e, c->fn, from->oid, base->oid, typmod, a, v, null));
    c = base != to && typmod >= 0 && !*null ? cast_find(base->oid, base->oid) : NULL;
    return c != NULL ? call_cast(e, c->fn, base->oid, base->oid, typmod, a, v, null) : STATUS_OK;
}

static status cast_array(struct eval *e, datum v, struct arena *a, datum *out)
{
    const struct type *to = type_by_oid(e->type->element_oid);
    struct array_view  view;
    datum             *values;
    bool              *nulls;

    TRY_RETURN(array_unpack(a, v.s, &view, &values, &nulls));
    for (size_t i = 0; i < view.count; i++) {
        if (!nulls[i])
            TRY_RETURN(cast_element(e, view.element, to, a, &values[i], &nulls[i]));
        TRY_RETURN(domain_check(e->context->c, to, values[i], nulls[i]));
        TRY_RETURN(sql_maybe_yield(e->context->c));
    }
    return array_build_shaped(a, to, view.dimensions, view.lengths, view.lower, values, nulls,
                              &out->s);
}

status eval_cast_one(struct eval *e, const struct eval_row *row, struct arena *a, datum *out,
                     bool *null)
{
    datum v = {0};

    TRY_RETURN(e->args[0]->one(e->args[0], row, a, &v, null));
    if (e->expr->cast.method == CAST_CHECKED) {
        *out = v;
        return domain_check(e->context->c, e->type, v, *null);
    }
    if (*null)
        return STATUS_OK;
    if (e->expr->cast.element_cast != NULL || e->expr->cast.method == CAST_BY_FUNCTION)
        return cast_array(e, v, a, out);
    if (e->expr->cast.method == CAST_RELABEL) {
        *out = v;
        return STATUS_OK;
    }
    if (e->expr->cast.method == CAST_WRAPPED) {
        out->i = wrapped(v.i, e->type);
        return STATUS_OK;
    }
    return cast_by_text(e, e->source, e->type, e->expr->typmod, v, a, out);
}
