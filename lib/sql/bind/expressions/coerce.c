#include "sql/bind/inheritance.h"
#include "sql/bind/expressions/indirection.h"
#include "sql/bind/routines/routine_internal.h"
#include "sql/bind/expressions/user_cast.h"
#include "sql/catalog/named/types.h"
#include "sql/types/stored_input.h"
#include "sql/xml/xml.h"

/* Type coercion, by the rules of PostgreSQL 15 sections 10.1 to 10.5. */

enum { FUNCTION_MULTIRANGE = 4298 }; /* multirange(anyrange) */

char type_category(uint32_t type)
{
    const struct type *t = type_by_oid(type);

    return t == NULL ? 'U' : t->category;
}

bool type_is_preferred(char category, uint32_t type)
{
    const struct type *t = type_by_oid(type);

    return t != NULL && t->category == category && t->preferred;
}

const char *type_text(struct binder *b, uint32_t type)
{
    /* A char without a length is "bpchar" where types are declared, and "character" in messages. */
    if (type == OID_BPCHAR)
        return "character";
    return catalog_type_format(b->c->catalog, b->a, type, -1);
}

/* Casts between arrays follow those between their elements. */
static enum coercion array_coercion(struct binder *b, uint32_t target, uint32_t source,
                                    enum cast_context context, const struct cast_def **def)
{
    uint32_t      to = type_element_oid(target), from = type_element_oid(source);
    enum coercion found;

    /* int2vector and oidvector can be the source of an array cast, but never the target. */
    if (to == 0 || from == 0 || target == OID_INT2VECTOR || target == OID_OIDVECTOR)
        return COERCION_NONE;
    found = coercion_find(b, to, from, context, def);
    if (found == COERCION_NONE || found == COERCION_IO)
        return found;
    /* Elements that are arrays, or that become a multirange, have no cast entry, so convert through
     * text. */
    if (found == COERCION_ARRAY || (found == COERCION_FUNCTION && *def == NULL))
        return COERCION_IO;
    return COERCION_ARRAY;
}

/* A composite value needs no conversion to record, and neither does an array of them to
 * record[]. */
static bool passes_as_record(uint32_t target, uint32_t source)
{
    return target == OID_RECORD ? type_is_record(source)
                                : target == OID_RECORD_ARRAY &&
                                      type_is_record(type_element_oid(type_base_oid(source)));
}

static bool is_multirange_of(uint32_t target, uint32_t source)
{
    return type_oid_is_user(source) && type_by_oid(source) != NULL &&
           type_by_oid(source)->multirange_oid == target;
}

static bool context_allows(const struct cast_def *d, enum cast_context context)
{
    if (d->context == CAST_IMPLICIT || context == CAST_EXPLICIT)
        return true;
    return d->context == CAST_ASSIGNMENT && context == CAST_ASSIGNMENT;
}

static enum coercion by_entry(const struct cast_def *d, enum cast_context context,
                              const struct cast_def **def)
{
    if (!context_allows(d, context))
        return COERCION_NONE;
    *def = d;
    return d->method == CAST_BY_FUNCTION ? COERCION_FUNCTION
           : d->method == CAST_BY_IO     ? COERCION_IO
                                         : COERCION_RELABEL;
}

enum coercion coercion_find(struct binder *b, uint32_t target, uint32_t source,
                            enum cast_context context, const struct cast_def **def)
{
    bool                   is_stored = b != NULL && binder_reads_stored(b);
    const struct cast_def *d;
    enum coercion          found;

    *def = NULL;
    target = type_base_oid(target);
    source = type_base_oid(source);
    if (target == source)
        return COERCION_RELABEL;
    d = cast_find(source, target);
    if (d == NULL && b != NULL && !is_stored)
        d = user_cast_find(b, source, target);
    if (d != NULL)
        return by_entry(d, context, def);
    if (context == CAST_EXPLICIT && is_multirange_of(target, source))
        return COERCION_FUNCTION;
    found = array_coercion(b, target, source, context, def);
    if (found != COERCION_NONE)
        return found;
    /* Every type has an assignment cast to strings, and an explicit cast from them. */
    if (context != CAST_IMPLICIT && type_category(target) == 'S')
        return COERCION_IO;
    if (context == CAST_EXPLICIT && type_category(source) == 'S')
        return COERCION_IO;
    if (!is_stored)
        return COERCION_NONE;
    /* A stored definition names the function of a user-defined cast, so this cast was WITH INOUT.
     * Only conversions that do not appear in the text, such as those of UNION, still need the
     * cast. */
    if (context == CAST_EXPLICIT)
        return COERCION_IO;
    d = user_cast_find(b, source, target);
    return d != NULL ? by_entry(d, context, def) : COERCION_NONE;
}

bool can_coerce(struct binder *b, size_t count, const uint32_t *from, const uint32_t *to,
                enum cast_context context)
{
    const struct cast_def *def;
    bool                   polymorphic = false;

    for (size_t i = 0; i < count; i++) {
        if (from[i] == to[i] || to[i] == OID_ANY)
            continue;
        if (type_is_polymorphic(to[i])) {
            polymorphic = true;
            continue;
        }
        if (from[i] == OID_UNKNOWN || passes_as_record(to[i], from[i]) ||
            (from[i] == OID_RECORD && type_is_record(to[i])))
            continue;
        if (coercion_find(b, to[i], from[i], context, &def) == COERCION_NONE)
            return false;
    }
    return !polymorphic || polymorphic_consistent(b, from, to, count);
}

/* ---- building the conversion ---- */

/* Dates and times, intervals, and arrays of them. */
static bool is_read_once(const struct binder *b, const struct type *t)
{
    char category = t->element_oid != 0 ? type_category(t->element_oid) : t->category;

    return b->params != NULL && b->params->literals != NULL && (category == 'D' || category == 'T');
}

static bool recall_literal(struct bind_literals *l, int location, uint32_t type, datum *out)
{
    const struct bind_literal *known = &l->items[l->next];

    if (l->next == l->count || known->location != location || known->type != type) {
        l->count = l->next;
        return false;
    }
    l->next++;
    *out = known->value;
    return true;
}

static status read_literal(struct binder *b, const struct type *t, const struct expr *e,
                           int32_t typmod, datum *out)
{
    struct bind_literals *l = is_read_once(b, t) ? b->params->literals : NULL;

    if (t->oid == OID_XML &&
        binder_reads_stored(b)) { /* it was checked, perhaps under another xmloption */
        out->s = arena_copy(b->a, e->constant.value.s);
        return STATUS_OK;
    }
    if (l != NULL && recall_literal(l, e->location, t->oid, out))
        return STATUS_OK;
    TRY_RETURN(binder_reads_stored(b)
                   ? stored_input(b->c, b->a, t, e->constant.value.s, typmod, out)
                   : t->input(b->c, b->a, t, e->constant.value.s, typmod, out));
    if (l != NULL) {
        if (t->datum_kind == DATUM_SLICE)
            out->s = arena_copy(l->arena, out->s);
        ARENA_GROW(l->arena, l->items, l->count, l->capacity);
        l->items[l->count++] =
            (struct bind_literal){.location = e->location, .type = t->oid, .value = *out};
        l->next = l->count;
    }
    return STATUS_OK;
}

/* Parse an unknown literal into a constant with the type's input function. Only interval's input
 * function takes the typmod. For other types, a following cast applies it. */
static status coerce_literal(struct binder *b, struct expr *e, uint32_t type, int32_t typmod,
                             struct expr **out)
{
    const struct type *t = type_by_oid(type);
    struct expr       *c;
    status             st;

    if (t == NULL)
        return status_new(ST_INTERNAL, "cache lookup failed for type %u", type);
    if (e->constant.is_null) {
        *out = expr_null(b->a, type, e->location);
        return STATUS_OK;
    }
    c = expr_const(b->a, type, (datum){0}, e->location);
    if (type == OID_INTERVAL)
        c->typmod = typmod;
    st = t->input == NULL
             ? status_new(ST_FEATURE_NOT_SUPPORTED, "cannot accept a value of type %s", t->sql_name)
             : read_literal(b, t, e, c->typmod, &c->constant.value);
    if (!st_ok(st))
        return binder_at(b, e->location, st);
    *out = c;
    return STATUS_OK;
}

static struct expr *call_of(struct binder *b, const struct function *fn, struct expr **args,
                            size_t count, uint32_t type, int32_t typmod, int location)
{
    struct expr *e = expr_new(b->a, EXPR_CALL, type, typmod, location);

    e->call.fn = fn;
    e->call.args = args;
    e->call.arg_count = count;
    return e;
}

/* Errors about a cast point at its start: at x in x::type. */
static int leftmost(int location, const struct expr *e)
{
    return location < 0 || (e->location >= 0 && e->location < location) ? e->location : location;
}

/* fn(value [, typmod [, is_explicit]]) */
static struct expr *cast_call(struct binder *b, const struct function *fn, struct expr *e,
                              uint32_t type, int32_t typmod, enum cast_context context,
                              bool implicit, int location)
{
    struct expr **args = ARENA_ARRAY(b->a, struct expr *, 3);
    struct expr  *call;

    args[0] = e;
    if (fn->arg_count > 1)
        args[1] = expr_const(b->a, OID_INT4, (datum){.i = typmod}, -1);
    if (fn->arg_count > 2)
        args[2] = expr_const(b->a, OID_BOOL, (datum){.b = context == CAST_EXPLICIT}, -1);
    call = call_of(b, fn, args, fn->arg_count, type, fn->arg_count > 1 ? typmod : -1,
                   leftmost(location, e));
    call->call.is_cast = true;
    call->call.is_implicit = implicit;
    return call;
}

static struct expr *cast_expr(struct binder *b, struct expr *e, enum cast_method method,
                              const struct cast_def *element, uint32_t type, int32_t typmod,
                              bool implicit, int location)
{
    struct expr *cast = expr_new(b->a, EXPR_CAST, type, typmod, leftmost(location, e));

    cast->cast.arg = e;
    cast->cast.method = method;
    cast->cast.element_cast = element;
    cast->cast.is_implicit = implicit;
    if (method == CAST_RELABEL && cast->collation != 0 && e->collation != 0)
        cast->collation = e->collation;
    return cast;
}

/* An array value carries its element type, which determines how the elements print and compare.
 * text and varchar behave the same, and a plain relabel keeps indexes usable. */
static bool needs_repacking(uint32_t source, uint32_t target)
{
    uint32_t from = type_element_oid(source), to = type_element_oid(target);

    return (from != OID_TEXT && from != OID_VARCHAR) || (to != OID_TEXT && to != OID_VARCHAR);
}

/* The function's types may differ from those of the user-defined cast, if they are binary
 * compatible. Only a call that performs the whole cast is printed as a cast. */
static status call_user_cast(struct binder *b, const struct function *fn, struct expr *e,
                             uint32_t type, int32_t typmod, enum cast_context context,
                             bool implicit, int location, struct expr **out)
{
    uint32_t     wanted = fn->arg_types[0];
    struct expr *arg, *call;

    TRY_RETURN(coerce_type(b, e, wanted, -1, CAST_IMPLICIT, true, -1, &arg));
    call = cast_call(b, fn, arg, fn->result_type, typmod, context, implicit, location);
    call->call.is_cast = fn->user != NULL && fn->arg_count == 1 && arg == e && call->type == type;
    call->call.is_implicit &= call->call.is_cast;
    if (fn->user != NULL)
        TRY_RETURN(routine_specialize(b, fn, call->call.args, &call->call.fn));
    return coerce_type(b, call, type, -1, CAST_IMPLICIT, implicit, location, out);
}

static status coerce_found(struct binder *b, enum coercion found, const struct cast_def *def,
                           struct expr *e, uint32_t type, int32_t typmod, enum cast_context context,
                           bool implicit, int location, struct expr **out)
{
    static const struct cast_def same_base = {.method = CAST_RELABEL};

    if (found == COERCION_ARRAY && def == NULL &&
        type_element_oid(e->type) != type_element_oid(type))
        def = &same_base; /* from or to elements of a domain */
    switch (found) {
    case COERCION_FUNCTION:
        if (cast_is_users(def))
            return call_user_cast(b, def->fn, e, type, typmod, context, implicit, location, out);
        *out = cast_call(b, def != NULL ? def->fn : function_by_oid(FUNCTION_MULTIRANGE), e, type,
                         typmod, context, implicit, location);
        return STATUS_OK;
    case COERCION_IO:
        *out = cast_expr(b, e, CAST_BY_IO, NULL, type, -1, implicit, location);
        return STATUS_OK;
    case COERCION_ARRAY:
        if (def != NULL && def->method == CAST_BY_FUNCTION)
            *out = cast_expr(b, e, CAST_BY_FUNCTION, def, type,
                             def->fn->arg_count > 1 ? typmod : -1, implicit, location);
        else
            *out = cast_expr(b, e, def != NULL ? def->method : CAST_RELABEL,
                             needs_repacking(e->type, type) ? def : NULL, type, -1, implicit,
                             location);
        return STATUS_OK;
    case COERCION_RELABEL:
        *out = cast_expr(b, e, cast_wraps(def) ? CAST_WRAPPED : CAST_RELABEL, NULL, type, -1,
                         implicit, location);
        return STATUS_OK;
    case COERCION_NONE:
        break;
    }
    return status_new(ST_INTERNAL, "failed to find conversion function from %s to %s",
                      type_text(b, e->type), type_text(b, type));
}

/* ---- domains and composite types ---- */

struct expr *coerce_to_base(struct binder *b, struct expr *e)
{
    const struct type *t = type_base_oid(e->type) != e->type ? type_by_oid(e->type) : NULL;

    if (t == NULL)
        return e;
    return cast_expr(b, e, CAST_RELABEL, NULL, t->base_oid, t->base_typmod, true, -1);
}

/* Only the cast to the domain is printed. Array casts keep their `implicit` flag, which also
 * determines whether they truncate long values. */
static status coerce_to_domain(struct binder *b, struct expr *e, const struct type *domain,
                               enum cast_context context, bool implicit, int location,
                               struct expr **out)
{
    TRY_RETURN(coerce_to_target(b, e, domain->base_oid, domain->base_typmod, context,
                                implicit || type_element_oid(domain->base_oid) == 0, location, &e));
    ASSERT(e != NULL);
    if (b->c->catalog != NULL)
        TRY_RETURN(catalog_view_validate(b->c->catalog));
    bool checks = b->c->catalog == NULL || domain_has_constraints(b->c->catalog, domain->oid);

    *out = cast_expr(b, e, checks ? CAST_CHECKED : CAST_RELABEL, NULL, domain->oid, -1, implicit,
                     location);
    (*out)->collation = domain->collation;
    return STATUS_OK;
}

static status cannot_cast_record(struct binder *b, uint32_t type, int location)
{
    return binder_at(
        b, location,
        status_new(ST_CANNOT_COERCE, "cannot cast type record to %s", type_text(b, type)));
}

/* ROW(...) is converted field by field. The fields of a whole-row value are unknown here, so it is
 * converted through text. */
static status coerce_record(struct binder *b, struct expr *e, uint32_t type,
                            enum cast_context context, bool implicit, int location,
                            struct expr **out)
{
    const struct record_shape *shape;
    struct expr               *row = expr_new(b->a, EXPR_ROW, type, -1, leftmost(location, e));

    if (e->kind == EXPR_CASE &&
        expr_is_row_of_join(e)) /* as in PostgreSQL, it is then never null */
        e = e->case_when.results[0];
    if (e->kind == EXPR_COLUMN && e->column.column == 0) {
        *out = cast_expr(b, e, CAST_BY_IO, NULL, type, -1, implicit, location);
        return STATUS_OK;
    }
    if (e->kind != EXPR_ROW)
        return cannot_cast_record(b, type, location >= 0 ? location : e->location);
    location = location >= 0 ? location : e->location;
    TRY_RETURN(record_shape_of(b->c, b->a, type, &shape));
    row->list.args = ARENA_ARRAY(b->a, struct expr *, shape->count + 1);
    row->list.count = shape->count;
    for (size_t i = 0; i < MIN(shape->count, e->list.count); i++) {
        struct expr *field = e->list.args[i];

        LEVEL_DOWN(b);
        TRY_RETURN(coerce_to_target(b, field, shape->types[i], shape->typmods[i], context, true, -1,
                                    &row->list.args[i]));
        LEVEL_UP(b);
        if (row->list.args[i] == NULL)
            return status_detail(cannot_cast_record(b, type, location),
                                 "Cannot cast type %s to %s in column %zu.",
                                 type_text(b, field->type), type_text(b, shape->types[i]), i + 1);
    }
    if (shape->count != e->list.count)
        return status_detail(cannot_cast_record(b, type, location), "Input has too %s columns.",
                             e->list.count < shape->count ? "few" : "many");
    *out = row;
    return STATUS_OK;
}

/* ---- any conversion ---- */

/* A literal under COLLATE gets its type like any other. A non-collatable type drops the clause. */
static status coerce_collated(struct binder *b, struct expr *e, uint32_t type, int32_t typmod,
                              enum cast_context context, bool implicit, int location,
                              struct expr **out)
{
    struct expr       *arg;
    const struct type *t;

    TRY_RETURN(coerce_type(b, e->cast.arg, type, typmod, context, implicit, location, &arg));
    t = type_by_oid(arg->type);
    e->cast.arg = arg;
    e->type = arg->type;
    e->typmod = arg->typmod;
    *out = t != NULL && t->collatable ? e : arg;
    return STATUS_OK;
}

status coerce_type(struct binder *b, struct expr *e, uint32_t type, int32_t typmod,
                   enum cast_context context, bool implicit, int location, struct expr **out)
{
    const struct cast_def *def;
    enum coercion          found;

    *out = e;
    if (type == OID_ANY && e->type == OID_UNKNOWN && expr_is_collate(e))
        type = OID_TEXT; /* without a type it would lose its collation */
    if (e->type == type || type == OID_ANY)
        return STATUS_OK;
    if ((type_is_polymorphic(type) && e->type != OID_UNKNOWN) || passes_as_record(type, e->type))
        return STATUS_OK;
    if (type_base_oid(type) != type)
        return coerce_to_domain(b, e, type_by_oid(type), context, implicit, location, out);
    if (row_type_descends(b->c, e->type, type)) {
        *out = row_as_ancestor(b->a, e, type, implicit);
        return STATUS_OK;
    }
    if (e->type == OID_RECORD && type_is_record(type))
        return coerce_record(b, e, type, context, implicit, location, out);
    if (type_base_oid(e->type) != e->type) {
        *out = e = coerce_to_base(b, e);
        e->cast.is_implicit = implicit || e->type != type;
        if (e->type == type)
            return STATUS_OK;
    }
    if (e->type == OID_UNKNOWN && e->kind == EXPR_CONST)
        return coerce_literal(b, e, type, typmod, out);
    if (e->type == OID_UNKNOWN && expr_is_collate(e))
        return coerce_collated(b, e, type, typmod, context, implicit, location, out);
    if (e->type == OID_UNKNOWN && e->kind == EXPR_PARAM)
        return param_decide(b, e, type, typmod);
    if (e->type == OID_UNKNOWN) /* an untyped column of a subquery: convert through text */
        found = COERCION_IO, def = NULL;
    else
        found = coercion_find(b, type, e->type, context, &def);
    return coerce_found(b, found, def, e, type, typmod, context, implicit, location, out);
}

/* Truncate or round to the typmod, with the cast from the type, or its element type, to itself. */
static void apply_typmod(struct binder *b, struct expr **e, uint32_t type, int32_t typmod,
                         enum cast_context context, bool implicit, int location)
{
    const struct cast_def *def;
    uint32_t               element = type_element_oid(type);

    if (typmod < 0 || (*e)->typmod == typmod)
        return;
    def = cast_find(element != 0 ? element : type, element != 0 ? element : type);
    if (def == NULL || def->fn == NULL)
        return;
    if (element != 0)
        *e = cast_expr(b, *e, CAST_BY_FUNCTION, def, type, typmod, implicit, location);
    else
        *e = cast_call(b, def->fn, *e, type, typmod, context, implicit, location);
}

static bool can_coerce_one(struct binder *b, uint32_t from, uint32_t to, enum cast_context context)
{
    return can_coerce(b, 1, &from, &to, context);
}

static status coerce_by_text(struct binder *b, struct expr *e, uint32_t type, int32_t typmod,
                             struct expr **out)
{
    uint32_t base = type_base_oid(type);

    e = cast_expr(b, e, CAST_BY_IO, NULL, base, -1, true, -1);
    return coerce_to_target(b, e, type, typmod, CAST_ASSIGNMENT, true, -1, out);
}

status coerce_to_target(struct binder *b, struct expr *e, uint32_t type, int32_t typmod,
                        enum cast_context context, bool implicit, int location, struct expr **out)
{
    struct expr *in = e;
    bool         hidden;

    *out = NULL;
    if (!can_coerce_one(b, e->type, type, context) && !row_type_descends(b->c, e->type, type))
        return b->converts_by_text && context == CAST_ASSIGNMENT
                   ? coerce_by_text(b, e, type, typmod, out)
                   : STATUS_OK;
    TRY_RETURN(coerce_type(b, in, type, typmod, context, implicit, location, &e));
    /* PostgreSQL shows one cast for the two functions of '...'::varchar(3). */
    hidden = e != in && e->kind != EXPR_CONST;
    hidden = hidden && typmod >= 0 && e->typmod != typmod;
    if (hidden && e->kind == EXPR_CAST)
        e->cast.is_implicit = true;
    if (hidden && e->kind == EXPR_CALL && e->call.fn->user == NULL)
        e->call.is_implicit = true;
    apply_typmod(b, &e, type, typmod, context, implicit, location);
    *out = e;
    return STATUS_OK;
}

static status set_not_allowed(struct binder *b, const struct expr *e, const char *construct)
{
    return binder_at(
        b, e->location,
        status_new(ST_DATATYPE_MISMATCH, "argument of %s must not return a set", construct));
}

status coerce_to_specific(struct binder *b, struct expr *e, uint32_t type, const char *construct,
                          struct expr **out)
{
    if (e->type != type) {
        TRY_RETURN(coerce_to_target(b, e, type, -1, CAST_ASSIGNMENT, true, e->location, out));
        if (*out == NULL)
            return binder_at(b, e->location,
                             status_new(ST_DATATYPE_MISMATCH,
                                        "argument of %s must be type %s, not type %s", construct,
                                        type_text(b, type), type_text(b, e->type)));
        e = *out;
    }
    if (expr_contains(e, EXPR_SET_CALL))
        return set_not_allowed(b, e, construct);
    *out = e;
    return STATUS_OK;
}

status coerce_to_boolean(struct binder *b, struct expr *e, const char *construct, struct expr **out)
{
    return coerce_to_specific(b, e, OID_BOOL, construct, out);
}

/* ---- common types (section 10.5) ---- */

static bool all_same_type(struct expr *const *exprs, size_t count)
{
    for (size_t i = 1; i < count; i++)
        if (exprs[i]->type != exprs[0]->type)
            return false;
    return exprs[0]->type != OID_UNKNOWN;
}

static bool implicit_ok(struct binder *b, uint32_t from, uint32_t to)
{
    return can_coerce_one(b, from, to, CAST_IMPLICIT);
}

static status types_cannot_be_matched(struct binder *b, const char *context, uint32_t type,
                                      const struct expr *e)
{
    return binder_at(b, e->location,
                     status_new(ST_DATATYPE_MISMATCH, "%s types %s and %s cannot be matched",
                                context, type_text(b, type), type_text(b, e->type)));
}

status select_common_type(struct binder *b, struct expr *const *exprs, size_t count,
                          const char *context, const struct expr **which, uint32_t *out)
{
    const struct expr *best = exprs[0];
    uint32_t           type = exprs[0]->type;
    char               category = type_category(type);

    if (all_same_type(exprs, count)) {
        *out = type;
    } else {
        type = type_base_oid(type);
        for (size_t i = 1; i < count; i++) {
            uint32_t next = type_base_oid(exprs[i]->type);

            if (next == OID_UNKNOWN || next == type)
                continue;
            if (type == OID_UNKNOWN) {
                best = exprs[i];
                type = next;
                category = type_category(type);
            } else if (type_category(next) != category) {
                *out = 0;
                if (context == NULL)
                    return STATUS_OK;
                return types_cannot_be_matched(b, context, type, exprs[i]);
            } else if (!type_is_preferred(category, type) && implicit_ok(b, type, next) &&
                       !implicit_ok(b, next, type)) {
                best = exprs[i];
                type = next;
            }
        }
        /* If all are untyped literals, the type is text. */
        *out = type == OID_UNKNOWN ? OID_TEXT : type;
    }
    if (which != NULL)
        *which = best;
    return STATUS_OK;
}

bool verify_common_type(struct binder *b, uint32_t type, struct expr *const *exprs, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (exprs[i]->type != type && !implicit_ok(b, exprs[i]->type, type))
            return false;
    return true;
}

int32_t select_common_typmod(struct expr *const *exprs, size_t count, uint32_t type)
{
    for (size_t i = 0; i < count; i++)
        if (exprs[i]->type != type || exprs[i]->typmod != exprs[0]->typmod)
            return -1;
    return count == 0 ? -1 : exprs[0]->typmod;
}

status coerce_to_common(struct binder *b, struct expr *e, uint32_t type, const char *context,
                        struct expr **out)
{
    *out = e;
    if (e->type == type)
        return STATUS_OK;
    if (!implicit_ok(b, e->type, type))
        return binder_at(b, e->location,
                         status_new(ST_CANNOT_COERCE, "%s could not convert type %s to %s", context,
                                    type_text(b, e->type), type_text(b, type)));
    return coerce_type(b, e, type, -1, CAST_IMPLICIT, true, e->location, out);
}

status coerce_list_to_common(struct binder *b, struct expr **exprs, size_t count,
                             const char *context, uint32_t *type)
{
    TRY_RETURN(select_common_type(b, exprs, count, context, NULL, type));
    for (size_t i = 0; i < count; i++)
        TRY_RETURN(coerce_to_common(b, exprs[i], *type, context, &exprs[i]));
    return STATUS_OK;
}

/* ---- assignment ---- */

status bind_coerce_assignment(struct sql_context *c, struct arena *a, struct expr *e, uint32_t type,
                              int32_t typmod, const char *column_name, struct expr **out)
{
    struct binder b = {.c = c, .a = a};
    status        st = coerce_to_target(&b, e, type, typmod, CAST_ASSIGNMENT, true, -1, out);

    if (st_ok(st) && *out == NULL)
        st = status_hint(status_new(ST_DATATYPE_MISMATCH,
                                    "column \"%s\" is of type %s but expression is of type %s",
                                    column_name, type_text(&b, type), type_text(&b, e->type)),
                         "You will need to rewrite or cast the expression.");
    return st;
}
