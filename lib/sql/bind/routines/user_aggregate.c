/* User-defined aggregates: a state of any type, a transition function, and a final function. */
#include "base/arena_child.h"
#include "sql/access/access.h"
#include "sql/bind/routines/routine_internal.h"

struct step {
    const struct function *fn; /* NULL: none */
    size_t                 count;
    uint32_t              *types;
};

struct user_aggregate {
    struct aggregate aggregate;
    struct step      transition, final;
    uint32_t         state_type, owner;
    const char      *initial;
};

struct state {
    datum  value;
    bool   has_begun, is_null;
    bool   awaits_input; /* a strict transition uses the first input as its state */
    char  *buffer;       /* for a value that is a slice */
    size_t buffer_size;
};

/* State of one call site of the aggregate. */
struct site {
    struct fn_call transition, final;
    struct arena  *scratch;
    datum          args[FUNCTION_ARGS_MAX];
    bool           nulls[FUNCTION_ARGS_MAX];
};

static const struct user_aggregate *aggregate_of(const struct fn_call *call)
{
    return (const struct user_aggregate *)call->fn->aggregate;
}

static struct fn_call call_of(const struct fn_call *call, const struct step *step, uint32_t result)
{
    return (struct fn_call){.context = call->context,
                            .fn = step->fn,
                            .call_arena = call->call_arena,
                            .arg_count = step->count,
                            .arg_types = step->types,
                            .result_type = result,
                            .collation = call->collation,
                            .is_ascii = call->is_ascii};
}

/* The caller needs EXECUTE on the aggregate, and its owner on the functions. */
static status check_step(const struct fn_call *call, const struct step *step)
{
    return step->fn != NULL && step->fn->user != NULL
               ? access_check_function(call->context->catalog, aggregate_of(call)->owner,
                                       step->fn->oid)
               : STATUS_OK;
}

static status find_site(struct fn_call *call, struct site **out)
{
    const struct user_aggregate *u = aggregate_of(call);
    struct site                 *s;

    if ((*out = call->state) != NULL)
        return STATUS_OK;
    TRY_RETURN(check_step(call, &u->transition));
    TRY_RETURN(check_step(call, &u->final));
    *out = s = call->state = ARENA_NEW(call->call_arena, struct site);
    s->transition = call_of(call, &u->transition, u->state_type);
    s->final = call_of(call, &u->final, call->result_type);
    s->scratch = arena_new_owned(call->call_arena);
    return STATUS_OK;
}

/* The buffer grows by doubling, so that a state that grows with each row does not leave all its
 * versions in the arena. */
static status keep(struct fn_call *call, struct state *state, datum value, bool null)
{
    state->value = value;
    state->is_null = null;
    if (null || type_by_oid(aggregate_of(call)->state_type)->datum_kind != DATUM_SLICE)
        return STATUS_OK;
    if (value.s.size >= state->buffer_size) {
        void *buffer;

        TRY_RETURN(arena_try_alloc(call->arena, 2 * value.s.size + 1, &buffer));
        state->buffer = buffer;
        state->buffer_size = 2 * value.s.size + 1;
    }
    if (value.s.size > 0)
        memmove(state->buffer, value.s.data, value.s.size);
    state->value.s.data = state->buffer;
    return STATUS_OK;
}

static status first_state(struct fn_call *call, struct arena *a, datum *out, bool *null)
{
    const struct user_aggregate *u = aggregate_of(call);
    const struct type           *t = type_by_oid(u->state_type);

    *null = u->initial == NULL;
    return *null ? STATUS_OK : t->input(call->context, a, t, slice_cstr(u->initial), -1, out);
}

static status update(struct fn_call *call, void *memory, const datum *args, const bool *nulls)
{
    const struct step *step = &aggregate_of(call)->transition;
    struct site       *s;
    struct state      *state = memory;
    datum              value = {0};
    bool               null = false;

    TRY_RETURN(find_site(call, &s));
    arena_reset(s->scratch);
    if (!state->has_begun) {
        TRY_RETURN(first_state(call, s->scratch, &value, &state->awaits_input));
        TRY_RETURN(keep(call, state, value, state->awaits_input));
        state->has_begun = true;
    }
    for (size_t i = 1; i < step->count; i++) {
        s->args[i] = args[i - 1];
        s->nulls[i] = nulls != NULL && nulls[i - 1];
        if (s->nulls[i] && step->fn->strict)
            return STATUS_OK;
    }
    if (step->fn->strict && state->awaits_input) {
        state->awaits_input = false;
        return keep(call, state, args[0], false);
    }
    if (step->fn->strict && state->is_null)
        return STATUS_OK;
    s->args[0] = state->value;
    s->nulls[0] = state->is_null;
    s->transition.arena = s->scratch;
    TRY_RETURN(step->fn->scalar(&s->transition, s->args, s->nulls, &value, &null));
    return keep(call, state, value, null);
}

static status finish(struct fn_call *call, void *memory, datum *out, bool *null)
{
    const struct user_aggregate *u = aggregate_of(call);
    const struct state          *state = memory;
    struct site                 *s;

    TRY_RETURN(find_site(call, &s));
    *null = state->is_null;
    if (!state->has_begun)
        TRY_RETURN(first_state(call, call->arena, out, null));
    else if (!*null) /* in a window, the next row overwrites the state */
        *out = datum_copy(call->arena, type_by_oid(u->state_type), state->value);
    if (u->final.fn == NULL)
        return STATUS_OK;
    if (u->final.fn->strict && (*null || u->final.count > 1)) {
        *null = true;
        return STATUS_OK;
    }
    memset(s->nulls, true, u->final.count);
    s->args[0] = *out;
    s->nulls[0] = *null;
    *null = false;
    s->final.arena = call->arena;
    return u->final.fn->scalar(&s->final, s->args, s->nulls, out, null);
}

/* ---- binding ---- */

/* The function gets these values without conversion, so their types must match its parameters. */
static status result_for(struct binder *b, const struct function *f, const uint32_t *types,
                         uint32_t *result)
{
    uint32_t declared[FUNCTION_ARGS_MAX];

    memcpy(declared, f->arg_types, f->arg_count * sizeof *declared);
    *result = f->result_type;
    TRY_RETURN(polymorphic_resolve(b, types, declared, f->arg_count, result));
    for (size_t i = 0; i < f->arg_count; i++) {
        const struct cast_def *cast = NULL;

        if (types[i] != declared[i] && declared[i] != OID_ANY &&
            (coercion_find(b, declared[i], types[i], CAST_IMPLICIT, &cast) != COERCION_RELABEL ||
             cast_wraps(cast)))
            return status_new(ST_DATATYPE_MISMATCH, "function %s requires run-time type coercion",
                              function_shown_name(f));
    }
    return STATUS_OK;
}

static status find_step(struct binder *b, const struct aggregate *whole, uint32_t oid,
                        uint32_t *types, size_t count, uint32_t wanted, struct step *out)
{
    const struct named_desc *n = catalog_pin_routine(b->c->catalog, oid);
    struct function         *own = n != NULL ? routine_as_function(b->a, n) : NULL;
    uint32_t                 result;

    if (own != NULL) /* marks that EXECUTE has been checked */
        own->aggregate = whole;
    *out = (struct step){own != NULL ? own : function_by_oid(oid), count, types};
    if (out->fn == NULL || out->fn->scalar == NULL || out->fn->arg_count != count)
        return status_new(ST_UNDEFINED_FUNCTION, "function with OID %u does not exist", oid);
    TRY_RETURN(result_for(b, out->fn, types, &result));
    return result == wanted
               ? STATUS_OK
               : status_new(ST_DATATYPE_MISMATCH, "return type of function %s is not %s",
                            function_shown_name(out->fn), type_text(b, wanted));
}

status user_aggregate_new(struct binder *b, const struct function *f, const uint32_t *actual,
                          const struct aggregate **out)
{
    const struct aggregate_desc *d = &f->user->routine->aggregate;
    struct user_aggregate       *u = ARENA_NEW(b->a, struct user_aggregate);
    size_t                       count = (size_t)f->arg_count + 1;
    uint32_t *types = ARENA_ARRAY(b->a, uint32_t, count), result = f->result_type;

    ASSERT(count <= FUNCTION_ARGS_MAX);
    u->aggregate =
        (struct aggregate){.state_size = sizeof(struct state), .update = update, .finish = finish};
    u->state_type = d->state_type;
    u->owner = f->user->owner_oid;
    u->initial = d->initial;
    memcpy(types + 1, f->arg_types, f->arg_count * sizeof *types);
    TRY_RETURN(polymorphic_resolve(b, actual, types + 1, f->arg_count, &result));
    memcpy(types + 1, f->arg_types, f->arg_count * sizeof *types);
    TRY_RETURN(polymorphic_resolve(b, actual, types + 1, f->arg_count, &u->state_type));
    types[0] = u->state_type;
    TRY_RETURN(
        find_step(b, &u->aggregate, d->transition, types, count, u->state_type, &u->transition));
    if (u->transition.fn->strict && u->initial == NULL && (count == 1 || types[1] != types[0]))
        return status_new(ST_INVALID_FUNCTION_DEFINITION,
                          "aggregate %s needs to have compatible input type and transition type",
                          f->user->name);
    if (d->final != 0)
        TRY_RETURN(find_step(b, &u->aggregate, d->final, types, d->final_takes_args ? count : 1,
                             result, &u->final));
    *out = &u->aggregate;
    return STATUS_OK;
}

static bool is_compatible_family(uint32_t type)
{
    return strncmp(type_by_oid(type)->name, "anycompatible", strlen("anycompatible")) == 0;
}

/* Whether an input of a fixed type decides what the polymorphic input at `position` must be. */
static bool is_decided(const struct function *f, const uint32_t *types, size_t position)
{
    for (size_t i = 0; i < f->arg_count; i++)
        if (!type_is_polymorphic(types[i]) && type_is_polymorphic(f->arg_types[i]) &&
            is_compatible_family(f->arg_types[i]) == is_compatible_family(f->arg_types[position]))
            return true;
    return false;
}

/* Polymorphic types are resolved with their placeholder types. A polymorphic result stays
 * polymorphic. */
status bind_support_function(struct sql_context *c, struct arena *a, PgQuery__Node *const *name,
                             size_t name_count, const uint32_t *types, size_t count,
                             const struct function **out, uint32_t *result)
{
    struct binder b = {.c = c, .a = a};
    uint32_t      tried[FUNCTION_ARGS_MAX];
    bool          is_open = false;

    for (size_t i = 0; i < count; i++)
        tried[i] = type_placeholder(types[i]);
    TRY_RETURN(choose_support_function(&b, name, name_count, tried, count, out));
    for (size_t i = 0; i < count; i++) {
        uint32_t declared = (*out)->arg_types[i];

        if (type_is_polymorphic(types[i]) && declared != OID_ANY &&
            (!type_is_polymorphic(declared) || is_decided(*out, types, i)))
            return status_new(ST_UNDEFINED_FUNCTION, "function %s does not take the type %s",
                              function_shown_name(*out), type_text(&b, types[i]));
        is_open |= type_is_polymorphic(types[i]);
    }
    TRY_RETURN(result_for(&b, *out, tried, result));
    if (is_open && type_is_polymorphic((*out)->result_type))
        *result = *result == tried[0] ? types[0] : (*out)->result_type;
    return STATUS_OK;
}
