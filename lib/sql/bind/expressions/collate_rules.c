/* Derives the collation of an expression, and from it the rule by which its values are compared.
 * The rule of a row combines those of its fields. */
#include "sql/bind/expressions/collate.h"

#include "sql/bind/bind_internal.h"
#include "sql/bind/expressions/collate_internal.h"
#include "sql/catalog/named/routine.h"
#include "sql/func/text/collated.h"
#include "sql/catalog/named/collation.h"
#include "sql/func/implement.h"
#include "sql/types/container/array.h"
#include "sql/types/container/record.h"
#include "sql/types/user.h"

static const struct choice weak_c = {.oid = OID_COLLATION_C, .is_weak = true};

/* ---- which collation ---- */

bool cast_sets_collation(const struct expr *e)
{
    const struct type *t;

    if (e->kind != EXPR_CAST || (t = type_by_oid(e->type)) == NULL || t->kind != TYPE_DOMAIN ||
        t->collation <= OID_COLLATION_DEFAULT)
        return false;
    while (e->collation != 0 && !expr_is_collate(e) &&
           (e->kind == EXPR_CAST || (e->kind == EXPR_CALL && e->call.is_cast)))
        e = e->kind == EXPR_CAST ? e->cast.arg : e->call.args[0];
    return !expr_is_collate(e);
}

bool walk_collation_inputs(struct expr *e, bool (*visit)(struct expr **child, void *ctx), void *ctx)
{
    if ((e->kind != EXPR_CALL && e->kind != EXPR_SET_CALL) || e->call.written == NULL)
        return expr_walk_children(e, visit, ctx);
    for (size_t i = 0; i < e->call.written_count; i++)
        if (!visit(&e->call.args[e->call.written[i]], ctx))
            return false;
    return true;
}

bool collate_makes_name(const struct expr *e)
{
    if ((e->type != OID_NAME && e->type != OID_NAME_ARRAY) || e->collation != OID_COLLATION_DEFAULT)
        return false;
    if (e->kind == EXPR_PARAM)
        return !e->param.is_variable;
    return e->kind == EXPR_CONST || e->kind == EXPR_CALL || e->kind == EXPR_SET_CALL ||
           (e->kind == EXPR_CAST && !expr_is_collate(e));
}

static void choose_among(struct expr **list, size_t count, struct choice *own)
{
    for (size_t i = 0; i < count; i++)
        collate_choose(&list[i], own);
}

/* An operand that only selects or orders the result does not give it a collation. */
static void choose_from_operands(struct expr *e, struct choice *own)
{
    if (e->kind == EXPR_AGGREGATE) {
        choose_among(e->aggregate.args, e->aggregate.arg_count, own);
    } else if (e->kind == EXPR_WINDOW) {
        choose_among(e->window.args, e->window.arg_count, own);
    } else if (e->kind == EXPR_CASE) {
        choose_among(e->case_when.results, e->case_when.count, own);
        collate_choose(&e->case_when.otherwise, own);
    } else if (e->kind == EXPR_SUBSCRIPT) {
        collate_choose(&e->subscript.array, own);
        choose_among(&e->subscript.value, e->subscript.value != NULL, own);
    } else if (e->kind == EXPR_SUBQUERY) {
        struct expr *target = e->subquery.query->targets[0].expr;

        own->oid = output_collation(target);
        own->is_weak = own->oid != target->collation;
    } else if (!expr_is_collate(e) && !cast_sets_collation(e)) {
        walk_collation_inputs(e, collate_choose, own);
    }
}

bool collate_choose(struct expr **child, void *ctx)
{
    struct choice *around = ctx, own = {0};
    struct expr   *e = *child;

    if (e->collation == 0)
        return true;
    choose_from_operands(e, &own);
    if (own.oid == 0 && collate_makes_name(e))
        own = weak_c;
    else if (own.oid == 0 || (!own.is_explicit && own.oid == OID_COLLATION_DEFAULT) ||
             (own.is_weak && e->collation != OID_COLLATION_DEFAULT))
        own = (struct choice){.oid = e->collation, .is_explicit = expr_is_collate(e)};
    if (!around->is_explicit &&
        (own.is_explicit || around->oid == 0 || around->oid == OID_COLLATION_DEFAULT ||
         (around->is_weak && own.oid != OID_COLLATION_DEFAULT)))
        *around = own;
    return true;
}

uint32_t output_collation(struct expr *e)
{
    struct choice own = {0};

    if (e->collation != OID_COLLATION_DEFAULT)
        return e->collation;
    collate_choose(&e, &own);
    return own.oid == OID_COLLATION_C || own.oid == OID_COLLATION_POSIX ? own.oid : e->collation;
}

/* For a collation other than the default. */
static bool is_icu(const struct collating *g, uint32_t oid, struct collation *out)
{
    return collation_may_be_icu(oid) && collation_by_oid(g->c->catalog, g->a, oid, out) &&
           out->provider == PROVIDER_ICU;
}

/* The base type of the innermost elements. *depth counts the arrays: a domain can nest them. */
static uint32_t innermost_type(uint32_t type, int *depth)
{
    const struct type *t;

    for (*depth = 0; (t = type_by_oid(type_base_oid(type))) != NULL && t->category == 'A'; ++*depth)
        type = t->element_oid;
    return type_base_oid(type);
}

struct rule collate_rule_of(const struct collating *g, uint32_t oid, uint32_t type)
{
    struct collation c = {.locale = g->default_locale, .is_deterministic = true};
    int              depth;

    type = innermost_type(type, &depth);
    bool is_folded = type == TYPE_CITEXT;
    bool is_jsonb = type == OID_JSONB;

    oid = is_jsonb ? OID_COLLATION_DEFAULT : oid;
    if (!is_wrapped_whole(type) ||
        !(oid == OID_COLLATION_DEFAULT ? c.locale != NULL : is_icu(g, oid, &c)))
        return by_bytes;
    return (struct rule){.locale = c.locale,
                         .oid = oid,
                         .is_deterministic = c.is_deterministic || is_folded,
                         .is_padded = type == OID_BPCHAR,
                         .is_array = depth > 0,
                         .is_nested = depth > 1,
                         .is_folded = is_folded,
                         .is_jsonb = is_jsonb,
                         .has_ties = is_folded && !c.is_deterministic};
}

/* ---- the collations of the fields of rows ---- */

uint32_t collate_row_type(uint32_t type)
{
    int depth;

    if (type == OID_RECORD || type == OID_RECORD_ARRAY)
        return OID_RECORD;
    if (!type_oid_is_user(type))
        return 0;
    type = innermost_type(type, &depth);
    return type_is_record(type) ? type : 0;
}

/* False after an error. */
static bool may_descend(struct collating *g)
{
    if (st_ok(g->st))
        g->st = sql_check_stack(g->c);
    if (st_ok(g->st))
        g->st = sql_maybe_yield(g->c);
    return st_ok(g->st);
}

static slice empty_recipe(struct collating *g)
{
    slice recipe = SLICE_EMPTY;

    if (st_ok(g->st))
        g->st = record_build_shaped(g->a, &(struct record_shape){.type = OID_RECORD}, NULL, NULL,
                                    &recipe);
    return recipe;
}

static void allow_collation(const struct collating *g, uint32_t oid, struct rule *r)
{
    struct collation c;

    if (is_icu(g, oid, &c)) {
        r->locale = "";
        r->is_deterministic &= c.is_deterministic;
    }
}

static status allow_used_collations(struct collating *g, struct rule *r)
{
    const struct table_desc **tables;
    const struct named_desc **named;
    size_t                    count;
    bool                      may_use_any = g->names_icu;

    TRY_RETURN(catalog_list_tables(g->c->catalog, g->a, &tables, &count));
    for (size_t i = 0; i < count; i++)
        for (size_t k = 0; k < tables[i]->column_count; k++)
            allow_collation(g, tables[i]->columns[k].collation, r);
    TRY_RETURN(catalog_list_named(g->c->catalog, g->a, 0, &named, &count));
    for (size_t i = 0; i < count; i++) {
        if (named[i]->kind == OBJECT_TYPE)
            allow_collation(g, named[i]->type.collation, r);
        may_use_any |=
            named[i]->kind == OBJECT_ROUTINE && routine_mentions(named[i]->routine, "collate");
    }
    r->locale = may_use_any || g->default_locale != NULL ? "" : r->locale;
    for (size_t i = 0; may_use_any && i < count; i++)
        if (named[i]->kind == OBJECT_COLLATION)
            allow_collation(g, named[i]->oid, r);
    return STATUS_OK;
}

/* For a record whose fields are not known yet. They may have any collation that the statement or
 * the database uses. Most databases use no ICU collation, and so avoid its cost and limits. */
static struct rule dynamic_rule(struct collating *g)
{
    struct rule *r = &g->dynamic;

    if (!r->is_dynamic) {
        *r = (struct rule){.is_deterministic = true, .is_dynamic = true, .recipe = empty_recipe(g)};
        if (st_ok(g->st) && g->c->catalog != NULL)
            g->st = allow_used_collations(g, r);
    }
    return st_ok(g->st) && r->locale != NULL ? *r : by_bytes;
}

static struct rule rule_of_fields(struct collating *g, const struct rule *fields, size_t count)
{
    struct record_shape shape = {.type = OID_RECORD, .count = count};
    struct rule         all = by_bytes;
    datum              *entries;
    bool               *nulls;

    for (size_t i = 0; i < count; i++) {
        if (fields[i].is_dynamic)
            return fields[i];
        all.locale = fields[i].locale != NULL ? "" : all.locale;
        all.is_deterministic &= fields[i].is_deterministic;
        all.is_nested |= fields[i].is_nested;
    }
    if (all.locale == NULL || !st_ok(g->st))
        return by_bytes;
    shape.types = ARENA_ARRAY(g->a, uint32_t, count);
    entries = ARENA_ARRAY(g->a, datum, count);
    nulls = ARENA_ARRAY(g->a, bool, count);
    for (size_t i = 0; i < count; i++) {
        shape.types[i] = fields[i].recipe.size > 0 ? OID_RECORD : OID_TEXT;
        nulls[i] = fields[i].locale == NULL;
        entries[i].s = fields[i].recipe;
        if (!nulls[i] && shape.types[i] == OID_TEXT)
            entries[i].s =
                slice_cstr(arena_printf(g->a, "%c%s", '0' + flags_of(fields[i]), fields[i].locale));
    }
    g->st = record_build_shaped(g->a, &shape, entries, nulls, &all.recipe);
    return st_ok(g->st) ? all : by_bytes;
}

/* For a composite type, whose definition has the collations. */
struct known_rule {
    struct known_rule *next;
    uint32_t           type;
    struct rule        rule;
};

struct rule collate_rule_of_declared(struct collating *g, uint32_t type, uint32_t collation)
{
    int depth;

    if (collation == 0 && type_by_oid(type) != NULL)
        collation = type_by_oid(type)->collation;
    if (collate_row_type(type) == 0)
        return collate_rule_of(g, collation, type);
    struct rule r = collate_rule_of_type(g, collate_row_type(type));

    (void)innermost_type(type, &depth);
    r.is_nested |= r.locale != NULL && depth > 1;
    return r;
}

static struct rule rule_of_shape(struct collating *g, const struct record_shape *shape)
{
    struct rule *fields = ARENA_ARRAY(g->a, struct rule, shape->count + 1);

    for (size_t i = 0; i < shape->count; i++) {
        uint32_t collation = shape->collations != NULL ? shape->collations[i] : 0;

        if (collate_row_type(shape->types[i]) == OID_RECORD)
            fields[i] = dynamic_rule(g);
        else
            fields[i] = collate_rule_of_declared(g, shape->types[i], collation);
    }
    return rule_of_fields(g, fields, shape->count);
}

struct rule collate_rule_of_type(struct collating *g, uint32_t type)
{
    const struct record_shape *shape = NULL;
    struct known_rule         *k;

    for (k = g->known; k != NULL; k = k->next)
        if (k->type == type)
            return k->rule;
    if (may_descend(g))
        g->st = record_shape_of(g->c, g->a, type, &shape);
    if (shape == NULL || !st_ok(g->st))
        return by_bytes;
    k = ARENA_NEW(g->a, struct known_rule);
    *k = (struct known_rule){g->known, type, rule_of_shape(g, shape)};
    g->known = k;
    return k->rule;
}

static const struct nesting *nesting_up(const struct nesting *at, int levels)
{
    while (levels-- > 0 && at != NULL)
        at = at->outer;
    return at;
}

struct rule collate_rule_of_output(struct collating *g, const struct nesting *around,
                                   const struct query *q, size_t column)
{
    return collate_rule_at(g, &(struct nesting){q, around},
                           (query_writes(q) ? q->returning : q->targets)[column].expr);
}

static struct rule rule_of_column(struct collating *g, const struct nesting *at,
                                  const struct table_ref *t, size_t column)
{
    const struct set_op *op = at->q->set_op;

    if (collate_row_type(t->column_types[column]) != OID_RECORD)
        return collate_rule_of_declared(g, t->column_types[column], t->column_collations[column]);
    if (t->kind == TABLE_REF_CTE) {
        at = nesting_up(at, t->cte_levels_up);
        return collate_rule_of_output(g, at, at->q->ctes[t->cte].query, column);
    }
    if (t->kind == TABLE_REF_VALUES)
        return collate_rule_at(g, at, t->values[0][column]);
    while (op != NULL && op->left_op != NULL)
        op = op->left_op;
    if (t->kind == TABLE_REF_FUNCTION)
        return dynamic_rule(g);
    if (t->kind != TABLE_REF_SUBQUERY || (t->query == NULL && op == NULL))
        return by_bytes;
    return collate_rule_of_output(g, at, op != NULL ? op->left_query : t->query, column);
}

static struct rule rule_of_whole_row(struct collating *g, const struct nesting *at,
                                     const struct table_ref *t)
{
    struct rule *fields = ARENA_ARRAY(g->a, struct rule, t->column_count + 1);
    size_t       count = 0;

    for (size_t i = 0; i < t->column_count; i++)
        if (t->column_names[i] != NULL)
            fields[count++] = rule_of_column(g, at, t, i);
    return rule_of_fields(g, fields, count);
}

static bool find_row(struct expr **child, void *found)
{
    *(struct expr **)found = collate_row_type((*child)->type) != 0 ? *child : NULL;
    return *(struct expr **)found == NULL;
}

/* Output parameters define the fields of a routine's record. Among them, only rows can have
 * collations. */
static bool returns_unknown_fields(const struct expr *e)
{
    const struct function *fn = expr_function(e);

    if (fn == NULL || fn->user == NULL)
        return false;
    for (size_t i = 0; i < fn->column_count; i++)
        if (collate_row_type(fn->column_types[i]) != 0)
            return true;
    return fn->column_count == 0;
}

/* A value of type record has the collations of the expressions that it was built from. */
static struct rule rule_of_record(struct collating *g, const struct nesting *at, struct expr *e)
{
    struct expr *source = NULL;

    if (e->kind == EXPR_CALL &&
        (e->call.fn->oid == FN_COLLATED_ROW || e->call.fn->oid == FN_COLLATED_ROWS))
        return by_bytes;
    if (e->kind == EXPR_ROW) {
        struct rule *fields = ARENA_ARRAY(g->a, struct rule, e->list.count + 1);

        for (size_t i = 0; i < e->list.count; i++)
            fields[i] = collate_rule_at(g, at, e->list.args[i]);
        return rule_of_fields(g, fields, e->list.count);
    }
    if (e->kind == EXPR_PARAM && e->param.shape != NULL)
        return rule_of_shape(g, e->param.shape);
    if (e->kind == EXPR_FIELD || (e->kind == EXPR_PARAM && e->param.is_variable) ||
        returns_unknown_fields(e))
        return dynamic_rule(g);
    if (e->kind == EXPR_SUBQUERY)
        return collate_rule_of_output(g, at, e->subquery.query, 0);
    if (e->kind == EXPR_COLUMN && (at = nesting_up(at, e->column.levels_up)) != NULL) {
        const struct table_ref *t = at->q->tables[e->column.table];

        return e->column.column == 0 ? rule_of_whole_row(g, at, t)
                                     : rule_of_column(g, at, t, (size_t)e->column.column - 1);
    }
    (void)expr_walk_children(e, find_row, &source);
    return source != NULL ? collate_rule_at(g, at, source) : by_bytes;
}

struct rule collate_rule_at(struct collating *g, const struct nesting *at, struct expr *e)
{
    uint32_t      row = collate_row_type(e->type);
    struct choice own = {0};

    if (row == OID_RECORD)
        return may_descend(g) ? rule_of_record(g, at, e) : by_bytes;
    if (row != 0)
        return collate_rule_of_declared(g, e->type, 0);
    collate_choose(&e, &own);
    return collate_rule_of(g, own.oid, e->type);
}

struct rule collate_rule_for(struct collating *g, struct expr **list, size_t count)
{
    struct choice all = {0};

    if (count > 0 && collate_row_type(list[0]->type) != 0) {
        struct rule r = by_bytes;

        for (size_t i = 0; i < count && r.locale == NULL; i++)
            r = collate_row_type(list[i]->type) != 0 ? collate_rule_at(g, g->at, list[i])
                                                     : by_bytes;
        return r;
    }
    choose_among(list, count, &all);
    return collate_rule_of(g, all.oid, count > 0 ? list[0]->type : 0);
}

/* ---- the collations that a record carries ---- */

/* `v` is a record or an array of records. */
static struct rule rule_of_value(struct collating *g, uint32_t type, datum v)
{
    struct record_view row = {0};
    struct array_view  array = {0};
    const struct type *t;
    datum             *elements;
    bool              *nulls, null;

    if (!may_descend(g))
        return by_bytes;
    if (type == OID_RECORD_ARRAY) {
        g->st = array_unpack(g->a, v.s, &array, &elements, &nulls);
        for (size_t i = 0; st_ok(g->st) && i < array.count; i++)
            if (!nulls[i])
                return rule_of_value(g, OID_RECORD, elements[i]);
        return by_bytes;
    }
    if (!st_ok(g->st = record_open(v.s, &row)))
        return by_bytes;
    if (row.type != OID_RECORD)
        return collate_rule_of_type(g, row.type);
    const uint32_t *collations = record_collations(g->a, &row);
    struct rule    *fields = ARENA_ARRAY(g->a, struct rule, row.count + 1);
    size_t          count = 0;

    for (; record_next(&row, &t, &v, &null); count++) {
        uint32_t collation = collations != NULL ? collations[count] : t->collation;

        if (collate_row_type(t->oid) == OID_RECORD)
            fields[count] = null ? by_bytes : rule_of_value(g, t->oid, v);
        else
            fields[count] = collate_rule_of_declared(g, t->oid, collation);
    }
    return rule_of_fields(g, fields, count);
}

/* The recipe of a call of FN_COLLATED_ROW or FN_COLLATED_ROWS. */
static status recipe_of(struct fn_call *call, uint32_t type, const datum *args, slice *out)
{
    struct collating   g = collating_in(call->context, call->arena);
    struct record_view entries;

    *out = args[1].s;
    TRY_RETURN(record_open(*out, &entries));
    if (entries.count == 0) {
        struct rule r = rule_of_value(&g, type, args[0]);

        *out = r.locale != NULL ? r.recipe : *out;
    }
    return g.st;
}

FN(collated_row)
{
    slice recipe;

    TRY_RETURN(recipe_of(call, OID_RECORD, args, &recipe));
    return collated_row_make(call, args[0].s, recipe, out);
}

FN(collated_rows)
{
    slice recipe;

    TRY_RETURN(recipe_of(call, OID_RECORD_ARRAY, args, &recipe));
    return collated_rows_make(call, args[0].s, recipe, out);
}

FN(collated_check)
{
    struct collating g = collating_in(call->context, call->arena);
    struct rule      r = rule_of_value(&g, call->result_type, args[0]);

    *out = args[0];
    if (st_ok(g.st) && !r.is_deterministic)
        return status_new(ST_FEATURE_NOT_SUPPORTED, "%.*s", (int)args[1].s.size, args[1].s.data);
    return g.st;
}
