/* The constraints of domains. They are looked up when a value is checked, not when a statement is
 * bound. The reasons: input functions have no statement, and a writer that has waited for ALTER
 * DOMAIN must obey it. A transaction compiles them once per catalog version. */
#include "env/env.h"
#include "sql/bind/bind.h"
#include "sql/catalog/named/types.h"
#include "sql/bind/expressions/collate.h"
#include "sql/eval/eval.h"
#include "sql/eval/services.h"
#include "sql/types/container/record.h"
#include "sql/types/user.h"

struct rule {
    const char  *name;
    struct eval *condition;
};

/* The constraints of a domain and its base domains, the innermost first. */
struct rules {
    uint64_t            version;
    struct eval_context context;
    bool                not_null;
    bool                has_user_cast; /* it may run the checks of another domain */
    bool                is_mutable;
    size_t              count, capacity;
    struct rule        *items;
    /* A check may call a function that checks the same domain, but a compiled expression is not
     * reentrant. */
    bool                is_running;
    struct rules       *deeper; /* the copy for that case; NULL: there is none yet */
};

static bool value_to_slot(struct expr **e, void *ctx)
{
    if ((*e)->kind != EXPR_COLUMN)
        return expr_walk_children(*e, value_to_slot, ctx);
    (*e)->kind = EXPR_SLOT;
    (*e)->slot.position = (*e)->slot.side = 0;
    return true;
}

static bool has_no_user_cast(struct expr **e, void *ctx)
{
    return !((*e)->kind == EXPR_CAST && type_oid_is_user((*e)->type)) &&
           expr_walk_children(*e, has_no_user_cast, ctx);
}

static status add_rules(struct rules *r, uint32_t type)
{
    struct sql_context      *c = r->context.c;
    struct arena            *a = r->context.arena;
    const struct named_desc *domain;

    if (type_base_oid(type) == type)
        return STATUS_OK;
    TRY_RETURN(sql_check_stack(c));
    TRY_RETURN(catalog_type_desc(c, type, &domain));
    TRY_RETURN(add_rules(r, domain->type.over));
    r->not_null |= domain->type.not_null;
    for (size_t i = 0; i < domain->type.check_count; i++) {
        struct rule  rule = {.name = domain->type.checks[i].name};
        struct expr *e;

        TRY_RETURN(bind_expression_text(c, a, domain->type.checks[i].text,
                                        domain_as_table(a, domain), OID_BOOL, -1, &e));
        TRY_RETURN(collate_expression(c, a, e));
        (void)value_to_slot(&e, NULL);
        r->has_user_cast |= !has_no_user_cast(&e, NULL);
        r->is_mutable |= expr_volatility(e) != VOLATILITY_IMMUTABLE;
        TRY_RETURN(eval_compile(&r->context, e, &rule.condition));
        ARENA_GROW(a, r->items, r->count, r->capacity);
        r->items[r->count++] = rule;
    }
    return STATUS_OK;
}

static status find_rules(struct sql_context *c, uint32_t type, struct rules **out)
{
    struct arena *a;
    void        **memo;
    struct rules *r, *running = NULL;

    TRY_RETURN(catalog_view_validate(c->catalog));
    memo = catalog_domain_memo(c->catalog, type, &a);
    for (r = *memo; r != NULL && r->is_running; r = r->deeper)
        running = r;
    if (r == NULL || r->version != catalog_version(c->catalog) || r->context.c != c) {
        r = ARENA_NEW(a, struct rules);
        r->version = catalog_version(c->catalog);
        /* They serve several statements, so the result of a stable function is not kept. */
        r->context =
            (struct eval_context){.c = c, .arena = a, .batch_rows = 1, .changes_settings = true};
        TRY_RETURN(add_rules(r, type));
        if (running != NULL)
            running->deeper = r;
        else
            *memo = r;
    }
    *out = r;
    return STATUS_OK;
}

static status check_domain(struct sql_context *c, const struct type *t, datum v, bool null)
{
    SCOPED(arena) struct arena *a = NULL;
    const struct eval_row       row = {.values = &v, .nulls = &null};
    struct rules               *r = NULL;

    TRY_RETURN(sql_check_stack(c)); /* a check may cast to its own domain */
    TRY_RETURN(sql_maybe_yield(c)); /* or twice to its base domain, which doubles the work */
    TRY_RETURN(find_rules(c, t->oid, &r));
    c->has_unstable_input |= r->is_mutable;
    if (r->count > 0 || (null && r->not_null))
        a = arena_new(env_heap(c->env), c->account);
    if (null && r->not_null)
        return status_new(ST_NOT_NULL_VIOLATION, "domain " NAME_FMT " does not allow null values",
                          catalog_type_format(c->catalog, a, t->oid, -1));
    for (size_t i = 0; i < r->count; i++) {
        datum  holds;
        bool   is_unknown;
        status st;

        r->is_running = true;
        st = eval_one(r->items[i].condition, &row, a, &holds, &is_unknown);
        r->is_running = false;
        TRY_RETURN(st);
        if (!is_unknown && !holds.b)
            return status_new(ST_CHECK_VIOLATION,
                              "value for domain " NAME_FMT
                              " violates check constraint " QUOTED_NAME_FMT,
                              catalog_type_format(c->catalog, a, t->oid, -1), r->items[i].name);
    }
    return STATUS_OK;
}

static status fields_have_effects(struct sql_context *c, uint32_t type, bool *out)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(c->env), c->account);
    const struct record_shape  *shape;

    TRY_RETURN(record_shape_of(c, a, type, &shape));
    for (size_t i = 0; shape != NULL && i < shape->count && !*out; i++)
        TRY_RETURN(domain_checks_have_effects(c, shape->types[i], out));
    return STATUS_OK;
}

status domain_checks_have_effects(struct sql_context *c, uint32_t type, bool *out)
{
    const struct type *t = type_oid_is_user(type) && c->catalog != NULL ? type_by_oid(type) : NULL;
    struct rules      *r;

    *out = false;
    if (t == NULL)
        return STATUS_OK;
    TRY_RETURN(sql_check_stack(c));
    TRY_RETURN(sql_maybe_yield(c));
    if (t->kind == TYPE_COMPOSITE)
        return fields_have_effects(c, type, out);
    if (t->kind != TYPE_DOMAIN)
        return domain_checks_have_effects(c, t->element_oid != 0 ? t->element_oid : t->subtype_oid,
                                          out);
    TRY_RETURN(find_rules(c, type, &r));
    *out = r->context.effects > 0 || r->has_user_cast;
    return *out ? STATUS_OK : domain_checks_have_effects(c, t->base_oid, out);
}

const struct sql_services sql_services = {.composite_shape = catalog_composite_shape,
                                          .check_domain = check_domain};
