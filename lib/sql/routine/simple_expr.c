/* Simple expressions, which are compiled once and evaluated without planner or executor, and the
 * type conversions built on them. */
#include "env/env.h"
#include "sql/bind/expressions/collate.h"
#include "sql/routine/internal.h"
#include "sql/types/user.h"

/* Each evaluation may leave something in the arena, such as a compiled pattern. */
enum { COPY_GROWTH_MAX = 256 << 10 };

static bool note_calls(struct expr **e, void *ctx)
{
    struct simple_expr    *q = ctx;
    const struct function *f = expr_function(*e);

    if (f != NULL && f->user != NULL) {
        q->calls_stable |= f->volatility == VOLATILITY_STABLE;
        q->calls_immutable |= f->volatility == VOLATILITY_IMMUTABLE;
    } else if (f != NULL) {
        q->calls_stable |= (f->effects & EFFECT_TABLES) != 0;
    }
    return expr_walk_children(*e, note_calls, ctx);
}

struct simple_expr *simple_expr_new(struct planned *planned, struct arena *arena, struct expr *e,
                                    size_t param_count)
{
    struct simple_expr *q = ARENA_NEW(planned != NULL ? planned->arena : arena, struct simple_expr);

    *q = (struct simple_expr){.references = 1,
                              .arena = arena,
                              .planned = planned,
                              .expr = e,
                              .param_count = param_count,
                              .is_immutable = expr_volatility(e) == VOLATILITY_IMMUTABLE};
    (void)note_calls(&e, q);
    return q;
}

void simple_expr_unref(struct simple_expr *q)
{
    if (q == NULL || --q->references > 0)
        return;
    for (struct simple_expr_copy *copy = q->free, *next; copy != NULL; copy = next) {
        next = copy->next;
        arena_free(copy->arena);
    }
    if (q->planned != NULL)
        planned_unref(q->planned);
    else
        arena_free(q->arena);
}

static status new_copy(struct sql_context *c, const struct simple_expr *q,
                       struct simple_expr_copy **out)
{
    struct arena            *a = arena_new(env_heap(c->env), c->account);
    struct simple_expr_copy *copy = ARENA_NEW(a, struct simple_expr_copy);
    status                   st;

    copy->arena = a;
    copy->params = ARENA_ARRAY(a, datum, q->param_count + 1);
    copy->nulls = ARENA_ARRAY(a, bool, q->param_count + 1);
    copy->context = (struct eval_context){.c = c,
                                          .arena = a,
                                          .params = copy->params,
                                          .param_nulls = copy->nulls,
                                          .param_count = q->param_count,
                                          .params_vary = true,
                                          .is_reused = true,
                                          .batch_rows = 1};
    st = eval_compile(&copy->context, q->expr, &copy->eval);
    if (!st_ok(st)) {
        arena_free(a);
        return st;
    }
    copy->size_max = arena_size(a) + COPY_GROWTH_MAX;
    *out = copy;
    return STATUS_OK;
}

static void free_spare_copy(struct simple_expr *q)
{
    struct simple_expr_copy *spare = q->free;

    q->free = spare->next;
    arena_free(spare->arena);
}

/* Table maintenance may use a temporary copy of the context, which a cached copy would keep
 * pointing to. */
status simple_expr_take(struct sql_context *c, struct simple_expr *q, struct simple_expr_copy **out)
{
    while (q->free != NULL &&
           UNLIKELY(q->free->context.c != c || arena_size(q->free->arena) > q->free->size_max))
        free_spare_copy(q);
    q->references++;
    if (UNLIKELY(q->free == NULL)) {
        status st = new_copy(c, q, out);

        if (!st_ok(st))
            simple_expr_unref(q);
        return st;
    }
    *out = q->free;
    q->free = q->free->next;
    return STATUS_OK;
}

/* Each recursion level has its own copy. Free those of deep levels while unwinding, or an idle
 * session would keep megabytes. */
void simple_expr_give_back(struct simple_expr *q, struct simple_expr_copy *copy)
{
    enum { LEVELS_KEPT = 64 };

    if (UNLIKELY(q->references > LEVELS_KEPT) && q->free != NULL)
        free_spare_copy(q);
    copy->next = q->free;
    q->free = copy;
    simple_expr_unref(q);
}

status simple_expr_compute(struct simple_expr *q, struct simple_expr_copy *copy, struct arena *a,
                           struct value *out)
{
    static const struct eval_row no_row;
    status                       st;

    out->type = q->expr->type;
    out->typmod = q->expr->typmod;
    st = eval_one(copy->eval, &no_row, a, &out->datum, &out->null);
    if (UNLIKELY(q->references == 1) && st_ok(st) && !out->null) /* a call has replaced it */
        out->datum = datum_copy(a, type_by_oid(out->type), out->datum);
    simple_expr_give_back(q, copy);
    return st;
}

/* ---- conversions ---- */

static status new_conversion(struct sql_context *c, uint32_t from, uint32_t to, int32_t typmod,
                             struct simple_expr **out)
{
    struct arena *a = arena_new(env_heap(c->env), c->account);
    struct expr  *e;
    status        st = bind_conversion(c, a, from, to, typmod, &e);

    if (st_ok(st))
        st = collate_expression(c, a, e);
    if (!st_ok(st)) {
        arena_free(a);
        return st;
    }
    *out = simple_expr_new(NULL, a, e, 1);
    (*out)->from = from;
    (*out)->to = to;
    (*out)->typmod = typmod;
    return STATUS_OK;
}

static status convert_scalar(struct frame *f, struct arena *a, uint32_t type, int32_t typmod,
                             struct value *v)
{
    uint64_t                 key = hash_u64((uint64_t)v->type << 32 | type) + (uint32_t)typmod;
    struct simple_expr      *q = umap_get(&cache_of(f->c)->conversions, key);
    struct simple_expr_copy *copy;

    if (q == NULL || q->from != v->type || q->to != type || q->typmod != typmod) {
        struct routine_cache *cache;

        TRY_RETURN(new_conversion(f->c, v->type, type, typmod, &q));
        cache = cache_of(f->c);
        simple_expr_unref(umap_put(&cache->conversions, key, q));
        cache->count++;
    }
    TRY_RETURN(simple_expr_take(f->c, q, &copy));
    copy->params[0] = v->datum;
    copy->nulls[0] = v->null;
    return simple_expr_compute(q, copy, a, v);
}

/* By position. Missing fields are null, and extra fields are dropped. */
static status convert_row(struct frame *f, struct arena *a, uint32_t type, struct value *v)
{
    const struct record_shape *shape;
    struct record_view         row;
    datum                     *values;
    bool                      *nulls;

    TRY_RETURN(sql_check_stack(f->c));
    TRY_RETURN(record_shape_of(f->c, a, type, &shape));
    TRY_RETURN(record_open(v->datum.s, &row));
    values = ARENA_ARRAY(a, datum, shape->count + 1);
    nulls = ARENA_ARRAY(a, bool, shape->count + 1);
    for (size_t i = 0; i < shape->count; i++) {
        struct value       field = {.null = true, .type = OID_TEXT, .typmod = -1};
        const struct type *t;

        if (record_next(&row, &t, &field.datum, &field.null))
            field.type = t->oid;
        TRY_RETURN(nested_convert(f, a, shape->types[i], shape->typmods[i], &field));
        values[i] = field.datum;
        nulls[i] = field.null;
    }
    return record_build_shaped(a, shape, values, nulls, &v->datum.s);
}

status nested_convert(struct frame *f, struct arena *a, uint32_t type, int32_t typmod,
                      struct value *v)
{
    const struct type *t;

    if (LIKELY(v->type == type && (typmod < 0 || v->typmod == typmod)))
        return STATUS_OK;
    if ((t = type_by_oid(type)) == NULL)
        return status_new(ST_UNDEFINED_OBJECT, "type with OID %u does not exist", type);
    if (type == OID_RECORD && !v->null && !type_is_record(v->type))
        return status_new(ST_DATATYPE_MISMATCH,
                          "cannot assign non-composite value to a record variable");
    if (type == OID_VOID) {
        v->datum = (datum){0};
    } else if (v->null || (type_is_record(type) && type_is_record(v->type))) {
        if (!v->null && type != OID_RECORD)
            TRY_RETURN(convert_row(f, a, type, v));
        if (t->kind == TYPE_DOMAIN)
            TRY_RETURN(domain_check(f->c, t, v->datum, v->null));
    } else {
        TRY_RETURN(convert_scalar(f, a, type, typmod, v));
    }
    v->type = type;
    v->typmod = typmod;
    return STATUS_OK;
}
