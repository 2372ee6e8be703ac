/* Rewrites expressions and queries, so that they compare, sort and group wrapped values where a
 * rule requires it. */
#include "sql/bind/expressions/collate.h"
#include "sql/bind/bind_internal.h"
#include "sql/bind/expressions/argument_roles.h"
#include "sql/bind/expressions/collate_internal.h"
#include "sql/bind/pattern_order.h"
#include "sql/func/text/collated.h"
#include "sql/func/aggregate/aggregate_hypothetical.h"
#include "sql/func/text/libc_locale.h"

#define NONDETERMINISTIC_FOR "nondeterministic collations are not supported for "

static void refuse(struct collating *g, const char *message)
{
    if (st_ok(g->st))
        g->st = status_new(ST_FEATURE_NOT_SUPPORTED, "%s", message);
}

/* ---- to `collated` and back ---- */

static struct expr *new_call(const struct collating *g, uint32_t oid, struct expr *arg)
{
    const struct function *fn = function_by_oid(oid);
    struct expr           *e = expr_new(g->a, EXPR_CALL, fn->result_type, -1, arg->location);

    e->call.fn = fn;
    e->call.arg_count = fn->arg_count;
    e->call.args = ARENA_ARRAY(g->a, struct expr *, fn->arg_count);
    e->call.args[0] = arg;
    return e;
}

/* A cast that sets the collation stays, because table/corrected_exprs.h looks for it. */
static struct expr *without_relabels(struct expr *e)
{
    while (e->kind == EXPR_CAST && e->cast.method == CAST_RELABEL && e->cast.element_cast == NULL &&
           !cast_sets_collation(e))
        e = e->cast.arg;
    return e;
}

/* Builds the same call for a query and for an index, regardless of how each got the type and the
 * collation. */
static struct expr *with_locale(const struct collating *g, uint32_t oid, struct expr *arg,
                                const char *locale, int64_t flags)
{
    struct expr *e = new_call(g, oid, without_relabels(arg));

    e->call.args[1] = expr_const(g->a, OID_TEXT, (datum){.s = slice_cstr(locale)}, -1);
    e->call.args[2] = expr_const(g->a, OID_INT4, (datum){.i = flags}, -1);
    return e;
}

static uint32_t wrapped_type(uint32_t type)
{
    if (collate_row_type(type) != 0)
        return type_is_record(type_base_oid(type)) ? OID_RECORD : OID_RECORD_ARRAY;
    return is_wrapped_whole(type) ? OID_COLLATED : OID_COLLATED_ARRAY;
}

struct expr *collate_wrap(const struct collating *g, struct rule r, struct expr *e)
{
    bool         is_single = is_wrapped_whole(e->type) || type_base_oid(e->type) == OID_JSONPATH;
    struct expr *call;

    if (r.is_lowered) {
        call = with_locale(g, is_single ? FN_COLLATED_CASE : FN_COLLATED_CASES, e, r.locale,
                           r.is_folded ? COLLATED_FOLDED : 0);
    } else if (r.recipe.size == 0) {
        call =
            with_locale(g, is_single ? FN_COLLATED : FN_COLLATED_ARRAY, e, r.locale, flags_of(r));
    } else {
        call = new_call(g, wrapped_type(e->type) == OID_RECORD ? FN_COLLATED_ROW : FN_COLLATED_ROWS,
                        e);
        call->call.args[1] = expr_const(g->a, OID_RECORD, (datum){.s = r.recipe}, -1);
    }
    if (r.is_nested || call->call.fn->oid == FN_COLLATED_CASES)
        mark_corrected(call);
    return call;
}

static struct expr *unwrap(const struct collating *g, struct expr *e)
{
    return new_call(g, unwrapping_function(e->type), e);
}

/* `e` is used in a way that needs bytewise equality. If only the
 * values know their collations, each is checked at run time, and most pass. */
static struct expr *require_bytes(struct collating *g, struct rule r, struct expr *e,
                                  const char *message)
{
    struct expr *call = new_call(g, FN_COLLATED_CHECK, e);

    if (!r.is_dynamic)
        refuse(g, message);
    call->type = e->type;
    call->call.args[1] = expr_const(g->a, OID_TEXT, (datum){.s = slice_cstr(message)}, -1);
    return call;
}

/* Overwrite `e` with another node, for everything that points to it. Keeps the fields that those
 * rely on. */
static void replace(struct expr *e, const struct expr *by)
{
    struct expr old = *e;

    *e = *by;
    e->type = old.type;
    e->typmod = old.typmod;
    e->collation = old.collation;
    e->guard = old.guard;
}

/* `e` returns one of its operands, which have been wrapped. */
static void unwrap_result(const struct collating *g, struct expr *e)
{
    struct expr *inner = ARENA_NEW(g->a, struct expr);

    *inner = *e;
    inner->type = wrapped_type(e->type);
    inner->typmod = -1;
    inner->collation = 0;
    replace(e, unwrap(g, inner));
}

/* ---- expressions ---- */

/* ILIKE is LIKE on lower() of both sides. */
static bool compare_lowered(struct rule *r, const struct operator_def **op)
{
    enum { OP_LIKE = 1209, OP_NOT_LIKE = 1210 };

    r->is_lowered = locale_of_cases(r->locale) != NULL && r->is_deterministic && !r->has_ties &&
                    (*op)->fn->collates == COLLATES_ILIKE;
    if (r->is_lowered)
        *op = operator_by_oid((*op)->name[0] == '!' ? OP_NOT_LIKE : OP_LIKE);
    return r->is_lowered;
}

/* Whether the operands of a comparison must be wrapped. If so, replaces its operator. */
static bool compare_by(struct collating *g, struct rule r, const struct operator_def **op)
{
    bool                              has_parts = r.is_array || r.recipe.size > 0;
    const char                       *name = (*op)->name;
    size_t                            count;
    const struct operator_def *const *named = operators_by_name(slice_cstr(name), &count);

    if ((*op)->user != NULL ||
        ((*op)->oid >= OID_FIRST_EXTENSION && (!r.is_folded || (*op)->order == 0)))
        return false;
    if (r.locale == NULL || (*op)->result_type != OID_BOOL || name[0] == '*' ||
        !(is_wrapped_whole((*op)->right_type) || (*op)->right_type == OID_ANYARRAY ||
          (*op)->right_type == OID_RECORD))
        return false;
    if (!has_parts && named[count - 1]->left_type != OID_COLLATED) {
        if (!r.is_deterministic && strchr(name, '~') != NULL && strpbrk(name, "<>") == NULL)
            refuse(g, strstr(name, "~~") != NULL ? NONDETERMINISTIC_FOR "LIKE"
                                                 : NONDETERMINISTIC_FOR "regular expressions");
        return false;
    }
    if (r.is_deterministic && ((*op)->order == 0 || (*op)->order == '=') &&
        (has_parts || strcmp(name, "=") == 0 || strcmp(name, "<>") == 0))
        return false;
    if (!has_parts) /* the operators of arrays and rows take parts of any type */
        *op = named[count - 1];
    return true;
}

static bool compare(struct collating *g, const struct operator_def **op, struct expr **left,
                    struct expr **right)
{
    struct rule r = collate_rule_for(g, (struct expr *[]){*left, *right}, 2);

    if (!compare_lowered(&r, op) && !compare_by(g, r, op))
        return false;
    *left = collate_wrap(g, with_ties(r), *left);
    *right = collate_wrap(g, with_ties(r), *right);
    return true;
}

/* Whether the function's second argument is a regular expression, or a JSON path that may have
 * one. */
static bool takes_pattern(const struct function *fn)
{
    return fn->collates == COLLATES_PATTERN || fn->collates == COLLATES_REGEX ||
           fn->collates == COLLATES_SIMILAR ||
           (fn->user == NULL && fn->arg_count >= 2 && fn->arg_types[1] == OID_JSONPATH);
}

/* Only character classes depend on the collation. SIMILAR may have any escape character. */
static bool may_have_class(const struct function *fn, const struct expr *pattern)
{
    if (pattern->kind != EXPR_CONST ||
        (!is_string(pattern->type) && pattern->type != OID_JSONPATH) ||
        fn->collates == COLLATES_SIMILAR)
        return pattern->type != OID_COLLATED && pattern->type != OID_COLLATED_ARRAY;
    slice text = pattern->constant.is_null ? SLICE_EMPTY : pattern->constant.value.s;

    return text.size > 0 && (memchr(text.data, '\\', text.size) != NULL ||
                             memchr(text.data, ':', text.size) != NULL);
}

/* All locales of the C library have the character classes of C.UTF-8. */
static struct rule pattern_rule(const char *locale)
{
    return (struct rule){.locale = locale_stands_for_libc(locale) ? NULL : locale,
                         .is_pattern = true};
}

/* How to wrap operands[1] of a call of `fn`; by_bytes: not at all. A JSON path and the pattern of
 * substring(... SIMILAR ...) always have the default collation. */
static struct rule rule_of_pattern(struct collating *g, const struct function *fn,
                                   struct expr **operands, size_t count)
{
    if (!takes_pattern(fn) || !may_have_class(fn, operands[1]))
        return by_bytes;
    return pattern_rule(fn->arg_types[1] == OID_JSONPATH || fn->collates == COLLATES_SIMILAR
                            ? g->default_locale
                            : collate_rule_for(g, operands, count).locale);
}

/* The same for the paths of the functions of SQL/JSON. */
static void wrap_json_paths(struct collating *g, struct expr *e)
{
    struct rule r = pattern_rule(g->default_locale);

    for (size_t i = 0; r.locale != NULL && e->call.fn->oid == 0 && i < e->call.arg_count; i++)
        if (argument_role(e, i) == ARGUMENT_JSON_PATH &&
            may_have_class(e->call.fn, e->call.args[i]))
            e->call.args[i] = collate_wrap(g, r, e->call.args[i]);
}

/* array_position() and similar: the first `count` arguments are an array and elements. */
static void apply_to_elements(struct collating *g, struct expr *e, size_t count, bool needs_order)
{
    struct rule r = collate_rule_for(g, e->call.args, count);

    if (r.locale == NULL || (r.is_deterministic && !needs_order))
        return;
    for (size_t i = 0; i < count; i++)
        e->call.args[i] = collate_wrap(g, r, e->call.args[i]);
    if (e->call.fn->result_type == OID_ANYCOMPATIBLEARRAY ||
        e->call.fn->result_type == OID_ANYARRAY)
        unwrap_result(g, e);
}

/* hashtext() and similar hash the sort key, so that equal strings have equal hashes. */
static void apply_to_hash(struct collating *g, struct expr *e)
{
    struct rule r = collate_rule_for(g, e->call.args, 1);

    if (!r.is_deterministic)
        e->call.args[0] = new_call(g, FN_COLLATED_KEY, collate_wrap(g, r, e->call.args[0]));
}

/* The built-in operator that `fn` implements, if its result can depend on a collation. */
static const struct operator_def *operator_of(const struct function *fn)
{
    static const char *const names[] = {"=",  "<>",  "<",   "<=",   ">=", ">",  "@>", "<@", "&&",
                                        "~~", "!~~", "~~*", "!~~*", "~",  "!~", "~*", "!~*"};

    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        size_t                            count;
        const struct operator_def *const *named = operators_by_name(slice_cstr(names[i]), &count);

        for (size_t k = 0; k < count; k++)
            if (named[k]->fn == fn)
                return named[k];
    }
    return NULL;
}

/* text_lt(), array_eq() and similar, when they are called by name. */
static void apply_to_operator_function(struct collating *g, struct expr *e)
{
    const struct operator_def *op =
        collate_rule_for(g, e->call.args, 2).locale != NULL ? operator_of(e->call.fn) : NULL;

    if (op == NULL || !compare(g, &op, &e->call.args[0], &e->call.args[1]))
        return;
    e->call.fn = op->fn;
    mark_corrected(e);
}

/* bttextcmp() and similar. */
static void apply_to_order_function(struct collating *g, struct expr *e)
{
    struct rule r = with_ties(collate_rule_for(g, e->call.args, 2));

    if (r.locale == NULL)
        return;
    if (e->call.fn->arg_types[0] != OID_ANYARRAY)
        e->call.fn = function_by_oid(FN_COLLATED_CMP);
    for (size_t i = 0; i < 2; i++)
        e->call.args[i] = collate_wrap(g, r, e->call.args[i]);
    mark_corrected(e);
}

/* text_larger() and similar. The function that replaces them takes any type. */
static void apply_to_extreme_function(struct collating *g, struct expr *e)
{
    enum { FN_BPCHAR_LARGER = 1063, FN_BPCHAR_SMALLER = 1064 };
    struct rule r = collate_rule_for(g, e->call.args, 2);

    if (r.locale == NULL)
        return;
    e->call.fn = function_by_oid(e->call.fn->collates == COLLATES_LARGER ? FN_BPCHAR_LARGER
                                                                         : FN_BPCHAR_SMALLER);
    for (size_t i = 0; i < 2; i++)
        e->call.args[i] = collate_wrap(g, r, e->call.args[i]);
    if (r.is_folded)
        mark_corrected(e);
    unwrap_result(g, e);
}

/* citext's strpos() and translate() are defined through lower() and upper(). */
static void apply_to_citext_function(struct collating *g, struct expr *e)
{
    enum { FN_STRPOS = 868, FN_TRANSLATE = 878 };
    const char *locale =
        locale_of_cases(collate_rule_for(g, e->call.args, e->call.arg_count).locale);
    struct expr **args = e->call.args;

    if (locale != NULL && e->call.fn->collates == COLLATES_CITEXT_STRPOS) {
        e->call.fn = function_by_oid(FN_STRPOS);
        args[0] = with_locale(g, FN_COLLATED_CASE, args[0], locale, 0);
        args[1] = with_locale(g, FN_COLLATED_CASE, args[1], locale, 0);
        mark_corrected(e);
    } else if (locale != NULL && e->call.fn->collates == COLLATES_CITEXT_TRANSLATE &&
               !expr_calls_volatile(args[1]) && !expr_calls_volatile(args[2])) {
        struct expr *first = new_call(g, FN_TRANSLATE, args[0]);

        first->call.args[1] =
            with_locale(g, FN_COLLATED_CASE, expr_copy_deep(g->a, args[1]), locale, 0);
        first->call.args[2] = expr_copy_deep(g->a, args[2]);
        e->call.fn = first->call.fn;
        args[0] = first;
        args[1] = with_locale(g, FN_COLLATED_CASE, args[1], locale, COLLATED_UPPER);
        mark_corrected(e);
    }
}

static void require_deterministic(struct collating *g, struct expr *e, const char *message)
{
    if (!collate_rule_for(g, e->call.args, e->call.arg_count).is_deterministic)
        refuse(g, message);
}

/* lower() and similar. */
static void apply_to_case_mapping(struct collating *g, struct expr *e, int64_t flags)
{
    struct rule r = collate_rule_for(g, e->call.args, e->call.arg_count);

    if (locale_of_cases(r.locale) != NULL)
        replace(e, with_locale(g, FN_COLLATED_CASE, e->call.args[0], r.locale, flags));
    else if (!r.is_deterministic)
        refuse(g, NONDETERMINISTIC_FOR "substring searches");
}

static void apply_to_function(struct collating *g, struct expr *e, enum collation_use use)
{
    switch (use) {
    case COLLATES_HASH:
        apply_to_hash(g, e);
        break;
    case COLLATES_ORDER:
        apply_to_order_function(g, e);
        break;
    case COLLATES_LARGER:
    case COLLATES_SMALLER:
        apply_to_extreme_function(g, e);
        break;
    case COLLATES_ELEMENTS:
    case COLLATES_BUCKET:
        apply_to_elements(g, e, 2, use == COLLATES_BUCKET);
        break;
    case COLLATES_REPLACE:
        apply_to_elements(g, e, 3, false);
        break;
    case COLLATES_SORT:
        apply_to_elements(g, e, 1, true);
        break;
    case COLLATES_LOWER:
    case COLLATES_UPPER:
        apply_to_case_mapping(g, e, use == COLLATES_UPPER ? COLLATED_UPPER : 0);
        break;
    case COLLATES_TITLE:
    case COLLATES_FOLD:
        apply_to_case_mapping(g, e, use == COLLATES_TITLE ? COLLATED_TITLE : COLLATED_CASEFOLD);
        break;
    case COLLATES_CITEXT_STRPOS:
    case COLLATES_CITEXT_TRANSLATE:
        apply_to_citext_function(g, e);
        break;
    default:
        break;
    }
    if (use == COLLATES_SEARCH || use == COLLATES_CITEXT_STRPOS)
        require_deterministic(g, e, NONDETERMINISTIC_FOR "substring searches");
    else if (use == COLLATES_REGEX)
        require_deterministic(g, e, NONDETERMINISTIC_FOR "regular expressions");
}

static void apply_to_call(struct collating *g, struct expr *e)
{
    enum collation_use use = e->call.fn->collates;

    if (e->call.fn->oid == FN_COLLATION_FOR) {
        struct choice of_argument = {0};

        collate_choose(&e->call.args[0], &of_argument);
        e->collation = of_argument.oid;
        return;
    }
    if (e->call.op != NULL && e->call.op->user == NULL) {
        if (e->call.arg_count == 2 && compare(g, &e->call.op, &e->call.args[0], &e->call.args[1]))
            e->call.fn = e->call.op->fn;
        return;
    }
    if (e->call.fn->user != NULL)
        return;
    if (e->call.arg_count == 2 && e->type == OID_BOOL)
        apply_to_operator_function(g, e);
    apply_to_function(g, e, use);
}

/* GREATEST, min() and similar. */
static void apply_to_extreme(struct collating *g, struct expr *e, struct expr **args, size_t count)
{
    struct rule r = collate_rule_for(g, args, count);

    if (r.locale == NULL)
        return;
    for (size_t i = 0; i < count; i++)
        args[i] = collate_wrap(g, r, args[i]);
    unwrap_result(g, e);
}

/* For a CASE x WHEN ... that evaluates x once: give x's placeholder in the conditions its
 * collation. */
static void apply_to_case(struct expr *e)
{
    struct choice of_operand = {0};

    collate_choose(&e->case_when.operand, &of_operand);
    for (size_t i = 0; i < e->case_when.count && of_operand.oid != 0; i++) {
        struct expr *x = e->case_when.conditions[i];

        while (x->kind == EXPR_CAST || (x->kind == EXPR_CALL && x->call.arg_count > 0))
            x = x->kind == EXPR_CAST ? x->cast.arg : x->call.args[0];
        if (x->kind == EXPR_CASE_OPERAND)
            x->collation = of_operand.oid;
    }
}

static bool is_extreme(const struct function *fn)
{
    return fn != NULL && fn->collates == COLLATES_EXTREME;
}

/* rank(x) WITHIN GROUP (ORDER BY y) and similar compare x with y, and return neither. */
static void apply_to_hypothetical(struct collating *g, struct expr *e)
{
    for (size_t i = 0; i < e->aggregate.order_count; i++) {
        struct sort_key *key = &e->aggregate.order[i];
        struct expr    **direct = &e->aggregate.args[i], **sorted = &e->aggregate.args[key->target];
        struct rule      r = collate_rule_for(g, (struct expr *[]){*sorted, *direct}, 2);

        if (r.locale == NULL || operator_ignores_collation(key->op))
            continue;
        *direct = collate_wrap(g, r, *direct);
        *sorted = collate_wrap(g, r, *sorted);
        key->op = operator_for_order((*sorted)->type, key->descending ? '>' : '<');
    }
}

/* PostgreSQL sorts the input of a DISTINCT aggregate, and applications rely on that order. */
static void order_distinct_input(struct collating *g, struct expr *e)
{
    bool is_collated = false;

    for (size_t i = 0; i < e->aggregate.arg_count; i++) {
        struct rule r = collate_rule_for(g, &e->aggregate.args[i], 1);

        if (!r.is_deterministic || operator_for_order(e->aggregate.args[i]->type, '<') == NULL)
            return;
        is_collated |= r.locale != NULL;
    }
    if (!is_collated)
        return;
    e->aggregate.order_count = e->aggregate.arg_count;
    e->aggregate.order = ARENA_ARRAY(g->a, struct sort_key, e->aggregate.order_count);
    for (size_t i = 0; i < e->aggregate.order_count; i++)
        e->aggregate.order[i] = (struct sort_key){
            .target = (int)i, .op = operator_for_order(e->aggregate.args[i]->type, '<')};
}

static void apply_to_aggregate(struct collating *g, struct expr *e)
{
    size_t        total = e->aggregate.arg_count + e->aggregate.sort_arg_count;
    struct expr **args;
    bool          counts = e->aggregate.fn->collates == COLLATES_COUNT;

    if (is_extreme(e->aggregate.fn)) {
        apply_to_extreme(g, e, e->aggregate.args, 1);
        return;
    }
    if (function_is_hypothetical(e->aggregate.fn)) {
        apply_to_hypothetical(g, e);
        return;
    }
    if (e->aggregate.distinct && !counts && e->aggregate.order_count == 0)
        order_distinct_input(g, e);
    args = ARENA_ARRAY(g->a, struct expr *, total + e->aggregate.order_count + 1);
    for (size_t i = 0; i < total; i++) {
        struct rule r = collate_rule_for(g, &e->aggregate.args[i], 1);

        args[i] = e->aggregate.args[i];
        if (e->aggregate.distinct && !r.is_deterministic && counts)
            args[i] = collate_wrap(g, r, args[i]);
    }
    for (size_t i = 0; i < e->aggregate.order_count; i++) {
        struct sort_key *key = &e->aggregate.order[i];
        struct rule      r = collate_rule_for(g, &args[key->target], 1);

        if (r.locale == NULL || operator_ignores_collation(key->op))
            continue;
        if ((size_t)key->target >= e->aggregate.arg_count) { /* used only for sorting */
            args[key->target] = collate_wrap(g, r, args[key->target]);
        } else if (expr_calls_volatile(args[key->target])) {
            collate_unwrap_argument(g, e, (size_t)key->target);
            args[key->target] = collate_wrap(g, r, args[key->target]);
        } else {
            args[total] = collate_wrap(g, r, expr_copy_deep(g->a, args[key->target]));
            key->target = (int)total++;
        }
        key->op = operator_for_order(args[key->target]->type, key->descending ? '>' : '<');
    }
    for (size_t i = 0; e->aggregate.distinct && !counts && i < e->aggregate.arg_count; i++) {
        struct rule r = collate_rule_for(g, &e->aggregate.args[i], 1);

        if (!r.is_deterministic)
            args[i] = require_bytes(g, r, args[i],
                                    NONDETERMINISTIC_FOR "DISTINCT in aggregates other than count");
    }
    e->aggregate.args = args;
    e->aggregate.sort_arg_count = total - e->aggregate.arg_count;
}

static void apply_to_window(struct collating *g, struct expr *e)
{
    for (size_t i = 0; i < e->window.key_count; i++) {
        struct rule r = collate_rule_for(g, &e->window.keys[i], 1);

        if (r.locale != NULL)
            e->window.keys[i] = collate_wrap(g, r, e->window.keys[i]);
    }
    if (is_extreme(e->window.fn))
        apply_to_extreme(g, e, e->window.args, 1);
}

static int add_hidden(const struct collating *g, struct query *q, struct expr *e)
{
    struct target *targets = ARENA_ARRAY(g->a, struct target, q->target_count + 1);

    memcpy(targets, q->targets, q->target_count * sizeof *targets);
    targets[q->target_count] = (struct target){.expr = e, .name = "?column?", .hidden = true};
    q->targets = targets;
    q->target_capacity = ++q->target_count;
    return (int)q->target_count - 1;
}

static void move_positions(int *positions, size_t count, int from, int to)
{
    for (size_t i = 0; i < count; i++)
        if (positions[i] == from)
            positions[i] = to;
}

/* Make ORDER BY and DISTINCT ON use target `to` instead of `from`. */
static void move_order(struct query *q, int from, int to)
{
    move_positions(q->distinct_on, q->distinct_on_count, from, to);
    for (struct sort_key *key = q->sort; key != NULL && key < q->sort + q->sort_count; key++) {
        if (key->target == from)
            key->op = operator_for_order(q->targets[to].expr->type, key->descending ? '>' : '<');
        move_positions(&key->target, 1, from, to);
    }
}

static void distinct_on_all(const struct collating *g, struct query *q)
{
    q->distinct = false;
    q->distinct_on = ARENA_ARRAY(g->a, int, q->target_count);
    for (size_t i = 0; i < q->target_count && !q->targets[i].hidden; i++)
        q->distinct_on[q->distinct_on_count++] = (int)i;
}

/* Make the query return that column wrapped, and keep the original for its own clauses. */
static void return_wrapped(struct collating *g, struct query *q, size_t column, struct rule r)
{
    int kept;

    if (q->set_op != NULL ||
        ((q->distinct || q->group_count + q->distinct_on_count + q->sort_count > 0) &&
         expr_calls_volatile(q->targets[column].expr)))
        collate_enclose(g, q);
    if (q->distinct)
        distinct_on_all(g, q);
    if (q->group_count + q->distinct_on_count + q->sort_count > 0) {
        kept = add_hidden(g, q, expr_copy_deep(g->a, q->targets[column].expr));
        move_positions(q->group, q->group_count, (int)column, kept);
        move_order(q, (int)column, kept);
    }
    q->targets[column].expr = collate_wrap(g, r, q->targets[column].expr);
}

/* x op ANY (SELECT y ...) */
static void apply_to_subquery(struct collating *g, struct expr *e)
{
    struct query *q = e->subquery.query;

    collate_apply_to_query(g, q);
    for (size_t i = 0; i < e->subquery.left_count; i++) {
        struct expr *right = q->targets[i].expr;
        struct rule  r = collate_row_type(right->type) != 0
                             ? collate_rule_of_output(g, g->at, q, i)
                             : collate_rule_for(g, (struct expr *[]){e->subquery.left[i], right}, 2);

        if (r.locale == NULL && collate_row_type(right->type) != 0)
            r = collate_rule_at(g, g->at, e->subquery.left[i]);
        if (!compare_lowered(&r, &e->subquery.ops[i]) && !compare_by(g, r, &e->subquery.ops[i])) {
            r = rule_of_pattern(g, e->subquery.ops[i]->fn,
                                (struct expr *[]){e->subquery.left[i], right}, 2);
            if (r.locale != NULL)
                return_wrapped(g, q, i, r);
            continue;
        }
        r = with_ties(r);
        e->subquery.left[i] = collate_wrap(g, r, e->subquery.left[i]);
        return_wrapped(g, q, i, r);
    }
}

/* A node is processed before its operands, because it must see their explicit collations. */
bool collate_apply(struct expr **child, void *ctx)
{
    struct collating *g = ctx;
    struct expr      *e = *child;

    if (e->kind == EXPR_CALL || e->kind == EXPR_SET_CALL) {
        struct rule r = rule_of_pattern(g, e->call.fn, e->call.args, e->call.arg_count);

        apply_to_call(g, e);
        if (r.locale != NULL)
            e->call.args[1] = collate_wrap(g, r, e->call.args[1]);
        wrap_json_paths(g, e);
    } else if (e->kind == EXPR_ARRAY_OP && takes_pattern(e->binary.op->fn)) {
        struct rule r = rule_of_pattern(g, e->binary.op->fn,
                                        (struct expr *[]){e->binary.left, e->binary.right}, 2);

        (void)compare(g, &e->binary.op, &e->binary.left,
                      &e->binary.right); /* it may raise an error */
        if (r.locale != NULL)
            e->binary.right = collate_wrap(g, r, e->binary.right);
    } else if (e->kind == EXPR_DISTINCT || e->kind == EXPR_ARRAY_OP || e->kind == EXPR_NULLIF) {
        if (e->binary.op != NULL && compare(g, &e->binary.op, &e->binary.left, &e->binary.right) &&
            e->kind == EXPR_NULLIF)
            unwrap_result(g, e);
    } else if (e->kind == EXPR_ROW_COMPARE) {
        for (size_t i = 0; i < e->row_compare.count; i++)
            compare(g, &e->row_compare.ops[i], &e->row_compare.left[i], &e->row_compare.right[i]);
    } else if (e->kind == EXPR_CASE && e->case_when.shares_operand) {
        apply_to_case(e);
    } else if (e->kind == EXPR_MINMAX) {
        apply_to_extreme(g, e, e->list.args, e->list.count);
    } else if (e->kind == EXPR_AGGREGATE) {
        apply_to_aggregate(g, e);
    } else if (e->kind == EXPR_WINDOW) {
        apply_to_window(g, e);
    } else if (e->kind == EXPR_SUBQUERY) {
        apply_to_subquery(g, e);
    }
    if (st_ok(g->st))
        g->st = sql_check_stack(g->c);
    return st_ok(g->st) && expr_walk_children(e, collate_apply, g);
}

/* ---- queries ---- */

/* A GROUP BY key, and the expression that replaces it above the grouping. */
struct regrouping {
    struct collating *g;
    struct expr      *key, *from_group;
};

static bool is_not_key(struct expr **column, void *ctx)
{
    const struct expr *key = ((const struct regrouping *)ctx)->key;

    return key->kind != EXPR_COLUMN || (*column)->column.table != key->column.table ||
           (*column)->column.column != key->column.column;
}

static bool regroup(struct expr **child, void *ctx)
{
    struct regrouping *r = ctx;

    if (*child == NULL || (*child)->kind == EXPR_AGGREGATE)
        return true;
    /* with_locale() has taken COLLATE off its operands. */
    if (expr_equal(*child, r->key) || expr_equal(*child, without_relabels(r->key))) {
        *child = expr_copy_deep(r->g->a, *child);
        replace(*child, expr_copy_deep(r->g->a, r->from_group));
        return true;
    }
    return expr_walk_children(*child, regroup, r);
}

/* False if a subquery uses the key. */
static bool can_regroup(struct expr **child, void *ctx)
{
    struct regrouping *r = ctx;

    if (*child == NULL || (*child)->kind == EXPR_AGGREGATE)
        return true;
    if ((*child)->kind == EXPR_SUBQUERY) {
        struct expr *inner = ARENA_NEW(r->g->a, struct expr);

        *inner = **child;
        inner->subquery.left_count = 0;
        if (!expr_walk_columns(&inner, is_not_key, r))
            return false;
    }
    return expr_walk_children(*child, can_regroup, r);
}

/* Visit HAVING and the targets, except the keys other than that at `position`. */
static bool walk_above_grouping(struct query *q, size_t                              position,
                                bool (*visit)(struct expr **child, void *ctx), void *ctx)
{
    for (size_t i = 0; i < q->target_count; i++) {
        bool is_other_key = false;

        for (size_t k = 0; k < q->group_count; k++)
            is_other_key |= k != position && q->group[k] == (int)i;
        if (!is_other_key && !visit(&q->targets[i].expr, ctx))
            return false;
    }
    return visit(&q->having, ctx);
}

/* HAVING sees each group's key without recomputing it. The new condition is always true, and CASE
 * orders it before the query's own conditions. */
static void group_by_bytes(struct collating *g, struct query *q, struct rule rule, struct expr *key,
                           const char *message)
{
    struct expr *is_null = expr_new(g->a, EXPR_NULL_TEST, OID_BOOL, -1, -1);
    struct expr *is_known = expr_new(g->a, EXPR_BOOL_TEST, OID_BOOL, -1, -1);
    struct expr *in_order = expr_new(g->a, EXPR_CASE, OID_BOOL, -1, -1);

    is_null->unary.arg = require_bytes(g, rule, key, message);
    is_known->unary.arg = is_null;
    is_known->unary.test = TEST_NOT_UNKNOWN;
    in_order->case_when.count = 1;
    in_order->case_when.conditions = ARENA_NEW(g->a, struct expr *);
    in_order->case_when.conditions[0] = is_known;
    in_order->case_when.results = ARENA_NEW(g->a, struct expr *);
    in_order->case_when.results[0] = q->having;
    in_order->case_when.otherwise = expr_null(g->a, OID_BOOL, -1);
    q->having = q->having != NULL ? in_order : is_known;
}

static void group_by_rule(struct collating *g, struct query *q, size_t position, struct rule rule)
{
    struct expr      *key = expr_copy_deep(g->a, q->targets[q->group[position]].expr);
    struct expr      *wrapped = collate_wrap(g, rule, expr_copy_deep(g->a, key));
    struct regrouping r = {g, key, expr_copy_deep(g->a, key)};

    if (q->grouping != NULL) {
        group_by_bytes(g, q, rule, key, NONDETERMINISTIC_FOR "grouping sets");
    } else if (!walk_above_grouping(q, position, can_regroup, &r)) {
        group_by_bytes(g, q, rule, key,
                       NONDETERMINISTIC_FOR "a key of GROUP BY that a subquery uses");
    } else {
        replace(r.from_group, unwrap(g, wrapped));
        (void)walk_above_grouping(q, position, regroup, &r);
        q->group[position] = add_hidden(g, q, wrapped);
    }
}

static bool removes_duplicates(const struct set_op *op)
{
    return op != NULL && (op->kind != SET_OP_UNION || !op->all || removes_duplicates(op->left_op) ||
                          removes_duplicates(op->right_op));
}

static bool is_ordered_by(const struct query *q, int target)
{
    bool found = false;

    for (size_t i = 0; i < q->sort_count; i++)
        if (q->sort[i].target == target)
            return !operator_ignores_collation(q->sort[i].op);
    for (size_t i = 0; i < q->distinct_on_count; i++)
        found |= q->distinct_on[i] == target;
    return found;
}

static void wrap_operands(struct collating *g, struct set_op *op, size_t column, struct rule r,
                          uint32_t type)
{
    struct query *operands[2];

    if (op == NULL)
        return;
    op->types[column] = type;
    operands[0] = op->left_op == NULL ? op->left_query : NULL;
    operands[1] = op->right_op == NULL ? op->right_query : NULL;
    for (size_t i = 0; i < ARRAY_LEN(operands); i++)
        if (operands[i] != NULL)
            return_wrapped(g, operands[i], column, r);
    wrap_operands(g, op->left_op, column, r, type);
    wrap_operands(g, op->right_op, column, r, type);
}

/* `e` reads that column of `t`. */
static void retype_column(struct table_ref *t, size_t column, struct expr *e, uint32_t type)
{
    e->type = t->column_types[column] = type;
    e->typmod = t->column_typmods[column] = -1;
    e->collation = t->column_collations[column] = 0;
}

/* The set operation of `q` moves into a subquery and works on wrapped values, which `q` unwraps. */
static void combine_by_rules(struct collating *g, struct query *q, const struct rule *rules)
{
    struct query *inner = NULL;

    for (size_t i = 0; i < q->target_count; i++) {
        if (rules[i].is_deterministic)
            continue;
        if (inner == NULL) {
            collate_in_subquery(g, q, false);
            inner = q->tables[0]->query;
            /* OFFSET 0 keeps out conditions on the text, which may tell equal values apart. */
            inner->offset = expr_const(g->a, OID_INT8, (datum){.i = 0}, -1);
        }
        wrap_operands(g, inner->set_op, i, rules[i], wrapped_type(q->targets[i].expr->type));
        retype_column(inner->tables[0], i, inner->targets[i].expr, inner->set_op->types[i]);

        struct expr *combined = expr_copy(g->a, q->targets[i].expr);

        retype_column(q->tables[0], i, combined, inner->set_op->types[i]);
        replace(q->targets[i].expr, unwrap(g, combined));
    }
}

static bool apply_to_clause(struct expr **e, UNUSED int levels, void *ctx)
{
    return collate_apply(e, ctx);
}

static bool apply_to_inner(struct query *q, UNUSED struct table_ref *t, void *ctx)
{
    collate_apply_to_query(ctx, q);
    return st_ok(((struct collating *)ctx)->st);
}

/* The UNION of a recursive query compares wrapped values, but passes the rows on unchanged. */
static void apply_to_recursion(struct collating *g, struct cte *cte)
{
    const struct query *first = cte->query;
    struct expr       **keys = ARENA_ARRAY(g->a, struct expr *, first->target_count);

    for (size_t i = 0; i < first->target_count && !first->targets[i].hidden; i++) {
        struct rule r = collate_rule_of_output(g, g->at, first, i);

        keys[i] = expr_new(g->a, EXPR_SLOT, first->targets[i].expr->type, -1, -1);
        keys[i]->slot.position = (int)i;
        if (r.is_deterministic)
            continue;
        keys[i] = collate_wrap(g, r, keys[i]);
        cte->distinct_keys = keys;
    }
}

static bool is_grouped_by(const struct query *q, size_t target)
{
    for (size_t i = 0; i < q->group_count; i++)
        if ((size_t)q->group[i] == target)
            return true;
    return false;
}

/* ORDER BY and DISTINCT ON get wrapped copies of the first `count` targets. A volatile target is
 * wrapped in place instead, and a query around `q` unwraps it if it is returned. */
static void order_by_rules(struct collating *g, struct query *q, const struct rule *rules,
                           size_t count)
{
    struct expr **plain = ARENA_ARRAY(g->a, struct expr *, count + 1);
    bool          returns_wrapped = false;

    for (size_t i = 0; i < count; i++)
        if (rules[i].locale != NULL && is_ordered_by(q, (int)i) &&
            (((q->distinct || q->distinct_on_count > 0 || is_grouped_by(q, i)) &&
              expr_calls_volatile(q->targets[i].expr)) ||
             (q->distinct && expr_contains(q->targets[i].expr, EXPR_SUBQUERY))))
            collate_in_subquery(g, q, false);
    for (size_t i = 0; i < count; i++) {
        if (rules[i].locale == NULL || !is_ordered_by(q, (int)i))
            continue;
        struct expr *key =
            collate_wrap(g, q->distinct_on_count > 0 ? rules[i] : with_ties(rules[i]),
                         expr_copy_deep(g->a, q->targets[i].expr));

        if (!expr_calls_volatile(key)) {
            move_order(q, (int)i, add_hidden(g, q, key));
            continue;
        }
        plain[i] = q->targets[i].hidden ? NULL : q->targets[i].expr;
        returns_wrapped |= plain[i] != NULL;
        q->targets[i].expr = key;
        move_order(q, (int)i, (int)i);
    }
    if (!returns_wrapped)
        return;
    collate_in_subquery(g, q, true);
    for (size_t i = 0; i < count; i++) {
        if (plain[i] == NULL)
            continue;
        move_order(q, (int)i, add_hidden(g, q, q->targets[i].expr));
        replace(plain[i], unwrap(g, expr_copy(g->a, q->targets[i].expr)));
        q->targets[i].expr = plain[i];
    }
}

static void apply_to_level(struct collating *g, struct query *q)
{
    size_t       count = q->target_count;
    struct rule *rules = ARENA_ARRAY(g->a, struct rule, count + 1);

    for (size_t i = 0; i < count; i++)
        rules[i] = collate_rule_for(g, &q->targets[i].expr, 1);
    if (!query_walk_level(q, apply_to_clause, apply_to_inner, g))
        return;
    /* A volatile target that is also the key of a window is computed once, in the wrapped key. */
    for (size_t i = 0; q->has_windows && q->group_count == 0 && i < count; i++)
        if (rules[i].locale != NULL && expr_calls_volatile(q->targets[i].expr))
            replace(q->targets[i].expr,
                    unwrap(g, collate_wrap(g, rules[i], expr_copy_deep(g->a, q->targets[i].expr))));
    for (size_t i = 0; i < q->group_written_count; i++)
        if ((size_t)q->group[i] < count && !rules[q->group[i]].is_deterministic)
            group_by_rule(g, q, i, rules[q->group[i]]);
    if (removes_duplicates(q->set_op))
        combine_by_rules(g, q, rules);
    for (size_t i = 0; i < count; i++)
        if (!rules[i].is_deterministic && q->distinct && !q->targets[i].hidden)
            distinct_on_all(g, q);
    order_by_rules(g, q, rules, count);
    for (size_t i = 0; i < q->cte_count; i++)
        if (q->ctes[i].recursive != NULL && !q->ctes[i].recursive_all)
            apply_to_recursion(g, &q->ctes[i]);
}

void collate_apply_to_query(struct collating *g, struct query *q)
{
    struct nesting level = {q, g->at};

    g->at = &level;
    apply_to_level(g, q);
    g->at = level.outer;
}
