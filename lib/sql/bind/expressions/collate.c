/* The entry points of the collation pass, and the marks that it sets on calls. collate_rules.c
 * derives collations, and collate_rewrite.c applies them. */
#include "sql/bind/expressions/collate.h"

#include "sql/bind/expressions/collate_internal.h"
#include "sql/catalog/database_traits.h"
#include "sql/catalog/named/routine.h"
#include "sql/func/text/collated.h"
#include "sql/catalog/named/collation.h"

/* ---- the locale C ---- */

/* The built-in functions for case conversion, ILIKE and regular expressions. */
static bool asks_locale(const struct function *fn)
{
    return (fn->effects & EFFECT_LOCALE) != 0;
}

static bool has_locale_c(const struct collating *g, uint32_t oid)
{
    struct collation c;

    if (oid <= OID_COLLATION_DEFAULT)
        return g->c->settings.database.has_c_ctype;
    return collation_by_oid(g->c->catalog, g->a, oid, &c) && c.provider == PROVIDER_LIBC &&
           (strcmp(c.ctype, "C") == 0 || strcmp(c.ctype, "POSIX") == 0);
}

static enum walk_step mark_ascii(struct expr **child, UNUSED int depth, void *ctx)
{
    struct expr           *e = *child;
    const struct function *fn = e->kind == EXPR_CALL || e->kind == EXPR_SET_CALL ? e->call.fn
                                : e->kind == EXPR_ARRAY_OP                       ? e->binary.op->fn
                                                                                 : NULL;
    struct choice          of_operands = {0};
    bool                   asks = fn != NULL && asks_locale(fn);

    if (asks)
        expr_walk_children(e, collate_choose, &of_operands);
    if (e->kind == EXPR_SUBQUERY && e->subquery.left_count == 1 &&
        asks_locale(e->subquery.ops[0]->fn)) {
        asks = true;
        collate_choose(&e->subquery.left[0], &of_operands);
        collate_choose(&e->subquery.query->targets[0].expr, &of_operands);
    }
    e->is_ascii = asks && has_locale_c(ctx, of_operands.oid);
    if (of_operands.is_weak) /* for table/corrected_exprs.h: 1.0-alpha used the default */
        e->input_collation = of_operands.oid;
    else if (e->is_ascii && fn != NULL && fn->arg_types[0] == TYPE_CITEXT)
        mark_corrected(e);
    return WALK_INTO;
}

/* ---- calls of routines ---- */

struct inputs {
    struct choice chosen;
    bool          has_conflict;
};

static bool add_input(struct expr **arg, void *ctx)
{
    struct inputs *all = ctx;
    struct choice  own = {0};

    collate_choose(arg, &own);
    if (all->chosen.is_explicit || (!own.is_explicit && own.oid <= OID_COLLATION_DEFAULT) ||
        (own.is_weak && all->chosen.oid != OID_COLLATION_DEFAULT))
        return true;
    all->has_conflict = !own.is_explicit && !all->chosen.is_weak &&
                        (all->has_conflict ||
                         (all->chosen.oid != OID_COLLATION_DEFAULT && all->chosen.oid != own.oid));
    all->chosen = own;
    return true;
}

/* Arguments with conflicting collations leave a routine with the default. */
static uint32_t collation_of_inputs(struct expr *e)
{
    struct inputs all = {.chosen.oid = OID_COLLATION_DEFAULT};

    if (e->kind == EXPR_AGGREGATE) {
        for (size_t i = 0; i < e->aggregate.arg_count; i++)
            add_input(&e->aggregate.args[i], &all);
    } else if (e->kind == EXPR_WINDOW) {
        for (size_t i = 0; i < e->window.arg_count; i++)
            add_input(&e->window.args[i], &all);
    } else {
        walk_collation_inputs(e, add_input, &all);
    }
    if (e->kind == EXPR_SUBQUERY)
        add_input(&e->subquery.query->targets[0].expr, &all);
    return all.has_conflict ? OID_COLLATION_DEFAULT : all.chosen.oid;
}

/* BEGIN ATOMIC and RETURN fix the collations of a body when it is created. */
static enum walk_step mark_inputs(struct expr **place, UNUSED int depth, UNUSED void *ctx)
{
    struct expr           *e = *place;
    const struct function *fn = expr_function(e);
    uint32_t               oid;

    if (fn == NULL || fn->user == NULL || e->input_collation != 0)
        return WALK_INTO;
    oid = fn->user->routine->statement_count > 0 ? OID_COLLATION_DEFAULT : collation_of_inputs(e);
    if (oid != (e->collation != 0 ? e->collation : OID_COLLATION_DEFAULT))
        e->input_collation = oid;
    return WALK_INTO;
}

/* ---- entry points ---- */

/* Which kinds of collations appear. */
struct survey {
    bool has_other, has_icu; /* other than the default */
    bool names_icu;          /* has_icu, without rows that may have one */
};

static enum walk_step survey(struct expr **e, UNUSED int depth, void *ctx)
{
    struct survey *s = ctx;

    if ((*e)->awaits_collation) /* other threads may read a tree that has been here before */
        (*e)->awaits_collation = false;
    s->has_other |= (*e)->collation > OID_COLLATION_DEFAULT || collate_makes_name(*e);
    s->names_icu |= collation_may_be_icu((*e)->collation);
    s->has_icu |= s->names_icu || collate_row_type((*e)->type) != 0 ||
                  ((*e)->kind == EXPR_CALL && (*e)->call.fn->oid == FN_COLLATION_FOR);
    return WALK_INTO;
}

status collate_query(struct sql_context *c, struct arena *a, struct query *q)
{
    struct collating g = collating_in(c, a);
    struct survey    s = {0};

    TRY_RETURN(catalog_check_encoding(c));
    (void)walk_query(q, 0, &(struct walker){.expr = survey, .ctx = &s});
    if (s.has_other)
        (void)walk_query(q, 0, &(struct walker){.expr = mark_inputs});
    if (s.has_other || c->settings.database.has_c_ctype)
        (void)walk_query(q, 0, &(struct walker){.expr = mark_ascii, .ctx = &g});
    g.names_icu = s.names_icu;
    if (s.has_icu || g.default_locale != NULL)
        collate_apply_to_query(&g, q);
    return g.st;
}

static status collate(struct collating g, struct expr *e, bool heeds_c)
{
    struct survey s = {0};

    (void)walk_expr(&e, 0, &(struct walker){.expr = survey, .ctx = &s});
    if (s.has_other)
        (void)walk_expr(&e, 0, &(struct walker){.expr = mark_inputs});
    if ((s.has_other && heeds_c) || g.c->settings.database.has_c_ctype)
        (void)walk_expr(&e, 0, &(struct walker){.expr = mark_ascii, .ctx = &g});
    g.names_icu = s.names_icu;
    if (s.has_icu || g.default_locale != NULL)
        collate_apply(&e, &g);
    return g.st;
}

status collate_expression(struct sql_context *c, struct arena *a, struct expr *e)
{
    return collate(collating_in(c, a), e, true);
}

bool collate_follows_default(struct sql_context *c, struct arena *a, uint32_t type,
                             uint32_t collation)
{
    struct collating with = {.c = c, .a = a, .default_locale = ""}, without = {.c = c, .a = a};
    bool             follows = collate_rule_of_declared(&with, type, collation).locale != NULL &&
                   collate_rule_of_declared(&without, type, collation).locale == NULL;

    follows |= !st_ok(with.st);
    st_clear(with.st);
    st_clear(without.st);
    return follows;
}

status collate_in_index(struct sql_context *c, struct arena *a, const struct index_desc *x,
                        struct expr *e)
{
    return collate((struct collating){.c = c, .a = a, .default_locale = x->locale}, e,
                   x->heeds_locale_c);
}

static bool keeps_sort_keys(const struct index_desc *x, const struct index_part *part,
                            struct rule r)
{
    if (part->terms != TERMS_ORDERED || part->exclusion_operator != 0 || r.is_folded)
        return false;
    if (r.recipe.size > 0)
        return x->collates_fields && !r.is_deterministic;
    return r.oid >= OID_FIRST_USER && !r.is_array &&
           (!r.is_deterministic ||
            (!x->unique && part->collation != 0 && part->operator_class == NULL));
}

status collate_index_part(struct sql_context *c, struct arena *a, const struct table_desc *t,
                          const struct index_desc *x, const struct index_part *part,
                          struct expr **e, struct expr **order)
{
    struct collating g = {.c = c, .a = a, .default_locale = x->locale};
    bool             has_order;
    struct expr     *key = *e;
    struct rule      r;
    struct collation stored;
    const char      *version;
    uint32_t         named = part->collation != 0 || key != NULL ? part->collation
                                                                 : t->columns[part->column - 1].collation;

    /* Bytewise keys in an index of sort keys would make rows unfindable. */
    if (named >= OID_FIRST_USER && !collation_by_oid(c->catalog, a, named, &stored))
        return status_new(ST_INTERNAL, "the collation of index \"%s\" is not in this catalog",
                          x->name);
    if (key != NULL) {
        r = part->collation != 0 ? collate_rule_of(&g, part->collation, key->type)
                                 : collate_rule_for(&g, &key, 1);
        TRY_RETURN(collate_in_index(c, a, x, key));
    } else if (collate_row_type(t->columns[part->column - 1].type) != 0 && x->collates_fields) {
        r = collate_rule_of_declared(&g, t->columns[part->column - 1].type, 0);
    } else {
        r = collate_rule_of(&g, named, t->columns[part->column - 1].type);
    }
    has_order = r.locale != NULL && collation_default_orders(t, x, part, r.oid);
    if (!st_ok(g.st) || x == t->indexes || !(has_order || keeps_sort_keys(x, part, r)))
        return g.st;
    if (key == NULL) {
        const struct column_desc *column = &t->columns[part->column - 1];

        key = expr_new(a, EXPR_COLUMN, column->type, column->typmod, -1);
        key->collation = column->collation;
        key->column.column = part->column;
    }
    *(has_order ? order : e) = collate_wrap(&g, r, key);
    if (has_order || r.recipe.size > 0)
        return STATUS_OK;
    collation_by_oid(c->catalog, a, r.oid, &stored);
    TRY_RETURN(collator_version(a, r.locale, &version));
    if (strcmp(version, stored.version) != 0)
        (*e)->call.args[2]->constant.value.i |= COLLATED_STALE;
    return STATUS_OK;
}

/* ---- EXPLAIN ---- */

static bool is_call_in(const struct expr *e, uint32_t oid, const char *locale)
{
    return e->kind == EXPR_CALL && e->call.fn->oid == oid && e->call.args[1]->kind == EXPR_CONST &&
           e->call.args[2]->kind == EXPR_CONST &&
           slice_eq_cstr(e->call.args[1]->constant.value.s, locale);
}

static bool hide_default(struct expr **place, void *locale)
{
    enum { FN_LOWER = 870, FN_UPPER, FN_INITCAP };
    struct expr *e = *place;

    (void)expr_walk_children(e, hide_default, locale);
    if (is_call_in(e, FN_COLLATED, locale) || is_call_in(e, FN_COLLATED_ARRAY, locale) ||
        (e->kind == EXPR_CALL && e->call.fn->oid == FN_COLLATED_TEXT)) {
        *place = e->call.args[0];
    } else if (is_call_in(e, FN_COLLATED_CASE, locale)) {
        int64_t flags = e->call.args[2]->constant.value.i;

        e->call.fn = function_by_oid(flags & COLLATED_UPPER   ? FN_UPPER
                                     : flags & COLLATED_TITLE ? FN_INITCAP
                                                              : FN_LOWER);
        e->call.arg_count = 1;
        e->call.written = NULL;
    } else if (e->kind == EXPR_CONST && e->type == OID_COLLATED && !e->constant.is_null) {
        e->type = collated_type_of(e->constant.value);
        e->constant.value.s = collated_text_of(e->constant.value);
    }
    return true;
}

void collate_hide_default(struct sql_context *c, struct arena *a, struct expr **e)
{
    const char *locale = collation_default_locale(c->catalog, a);

    if (locale != NULL)
        (void)hide_default(e, arena_strdup(a, locale));
}
