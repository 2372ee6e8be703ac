#include "sql/table/corrected_exprs.h"

#include "base/ascii.h"
#include "env/env.h"
#include "sql/bind/expressions/argument_roles.h"
#include "sql/bind/expressions/collate.h"
#include "sql/bind/fixed_context.h"
#include "sql/catalog/dependencies/stored_text.h"
#include "sql/catalog/named/routine.h"
#include "sql/func/text/collated.h"

enum {
    FN_INT2_TO_INT4 = 313, /* and to the kinds of OID */
    FN_SIMILAR_TO_ESCAPE = 1986,
    FN_SIMILAR_TO_ESCAPE_1 = 1987,
    FN_SUBSTRING_SIMILAR = 2074,
    FN_CITEXT_SPLIT_PART = 2000004133,
    FN_INET_TO_CITEXT = 2000004139,
};

/* ---- the text of floats ---- */

/* A record may contain one. */
static bool holds_floats(uint32_t oid)
{
    const struct type *t = type_by_oid(type_base_oid(oid));

    if (t == NULL)
        return false;
    if (t->datum_kind == DATUM_FLOAT || t->category == 'G' || t->kind == TYPE_COMPOSITE ||
        t->oid == OID_RECORD)
        return true;
    return t->element_oid != 0 ? holds_floats(t->element_oid)
                               : t->subtype_oid != 0 && holds_floats(t->subtype_oid);
}

static bool holds_text(uint32_t oid)
{
    const struct type *t = type_by_oid(type_base_oid(oid));

    return t != NULL && (t->category == 'S' || t->oid == OID_CSTRING ||
                         (t->element_oid != 0 && holds_text(t->element_oid)));
}

/* ---- patterns ---- */

static bool takes_regex(const struct function *fn)
{
    return fn->collates == COLLATES_PATTERN || fn->collates == COLLATES_REGEX;
}

/* Whether `e` may have a back reference, or one of the characters `marks`. With `variables`, also a
 * variable of jsonpath. */
static bool pattern_may_have(struct sql_context *c, const struct expr *e, const char *marks,
                             bool variables)
{
    SCOPED(buf) struct buf out = {0};
    const struct type     *t = type_by_oid(e->type);
    const char            *text;
    status                 st;

    if (e->type == OID_COLLATED || e->type == OID_COLLATED_ARRAY)
        return true; /* it may have a class, and older releases ignored an ICU collation */
    if (e->kind != EXPR_CONST || e->constant.is_null)
        return e->kind != EXPR_CONST;
    st = t->output(c, t, e->constant.value, &out);
    if (!st_ok(st)) {
        st_clear(st);
        return true;
    }
    text = buf_cstr(&out);
    for (const char *at = text; (at = strchr(at, '\\')) != NULL; at++)
        if (ascii_is_digit(at[1]))
            return true;
    return strpbrk(text, marks) != NULL || (variables && strstr(text, "$\"") != NULL);
}

/* (?i) or ***:(?i) in front, or a list of patterns. */
static bool has_options(const struct expr *pattern)
{
    if (pattern->kind != EXPR_CONST || pattern->type != OID_TEXT)
        return true;
    return !pattern->constant.is_null &&
           (slice_starts_with(pattern->constant.value.s, SLICE_LIT("(?")) ||
            slice_starts_with(pattern->constant.value.s, SLICE_LIT("***")));
}

/* Older releases matched all characters with the same case folding, such as s and the long s.
 * Non-constant flags may request case-insensitive matching, and a range or an escape may include
 * such a character. */
static bool may_fold_letters(struct sql_context *c, const struct function *fn,
                             struct expr *const *args, size_t count)
{
    bool ignores_case = strstr(fn->name, "icregex") != NULL || fn->oid >= OID_FIRST_EXTENSION ||
                        has_options(args[1]);
    char marks[0x100] = "kKsS-\\";

    for (size_t i = strlen(marks), lead = 0xc0; lead <= 0xff; i++, lead++) /* of UTF-8 */
        marks[i] = (char)lead;
    if (count > 2 && args[count - 1]->type == OID_TEXT)
        ignores_case |= pattern_may_have(c, args[count - 1], "i", false);
    return ignores_case && pattern_may_have(c, args[1], marks, false);
}

/* The end of a match and the contents of its groups were wrong only for groups, alternatives and
 * counts. Whether there is a match depends on these only through back references. */
static bool has_corrected_pattern(struct sql_context *c, const struct expr *e)
{
    const struct function *fn = e->call.fn;

    if (e->call.arg_count < 2)
        return false;
    if (takes_regex(fn))
        return pattern_may_have(c, e->call.args[1], e->type == OID_BOOL ? "" : "(|{", false) ||
               may_fold_letters(c, fn, e->call.args, e->call.arg_count);
    return fn->user == NULL && fn->arg_count > 1 && fn->arg_types[1] == OID_JSONPATH &&
           pattern_may_have(c, e->call.args[1], "", true);
}

/* ---- collations ---- */

static bool has_default_collations(struct expr **place, void *ctx)
{
    const struct expr *e = *place;

    return e->collation <= OID_COLLATION_DEFAULT &&
           (e->kind != EXPR_CALL || !function_is_of_icu(e->call.fn->oid)) &&
           expr_walk_children(*place, has_default_collations, ctx);
}

/* Older releases gave a result the collation of x in CASE x WHEN, in hstore[x], and in a cast of x
 * to a domain with a collation. They could lose it in the conditions of a CASE that shares x. */
static bool has_corrected_collation(const struct expr *e)
{
    struct expr *x = NULL;

    if (e->kind == EXPR_CASE && (e->collation != 0 || e->case_when.shares_operand))
        x = e->case_when.operand;
    else if (e->kind == EXPR_SUBSCRIPT && e->collation != 0)
        x = e->subscript.upper[0];
    else if (cast_sets_collation(e))
        x = e->cast.arg;
    return x != NULL && x->collation != 0 && !has_default_collations(&x, NULL);
}

static bool lacks_input_collation(struct expr **e, void *unused)
{
    return (*e)->input_collation == 0 && expr_walk_children(*e, lacks_input_collation, unused);
}

bool expr_corrects_routine_collation(struct expr *e)
{
    return e != NULL && !lacks_input_collation(&e, NULL);
}

/* ---- corrections of cluster version 3 ---- */

static bool is_corrected_function(const struct function *fn, uint32_t result_type)
{
    if (fn->oid == FN_INT2_TO_INT4)
        return type_base_oid(result_type) != OID_INT4;
    return fn->oid == FN_SUBSTRING_SIMILAR || fn->oid == FN_CITEXT_SPLIT_PART ||
           fn->oid == FN_INET_TO_CITEXT || fn->oid == FN_COLLATED_ROW ||
           fn->oid == FN_COLLATED_ROWS || fn->oid == FN_COLLATED_KEY;
}

/* Older releases ignored an ICU collation of citext. */
static bool collates_citext(const struct expr *e)
{
    uint32_t oid = e->call.fn->oid;

    return (oid == FN_COLLATED || oid == FN_COLLATED_ARRAY || oid == FN_COLLATED_CASE) &&
           (e->call.args[2]->constant.value.i & COLLATED_FOLDED) != 0;
}

static bool is_corrected_call(struct sql_context *c, const struct expr *e)
{
    for (size_t i = 0; i < e->call.arg_count; i++)
        if (holds_text(e->type) && holds_floats(e->call.args[i]->type))
            return true;
    return is_corrected_function(e->call.fn, e->type) || collates_citext(e) ||
           has_corrected_pattern(c, e);
}

static bool is_corrected_cast(const struct expr *e)
{
    const struct cast_def *each = e->cast.element_cast;

    return e->cast.method == CAST_WRAPPED || cast_wraps(each) ||
           (each != NULL && each->fn != NULL &&
            is_corrected_function(each->fn, each->target_type)) ||
           (holds_text(e->type) && holds_floats(e->cast.arg->type));
}

/* x ~ ANY (patterns) and x @? ANY (paths) */
static bool is_corrected_array_op(struct sql_context *c, const struct expr *e)
{
    const struct function *fn = e->binary.op->fn;

    if (takes_regex(fn) &&
        may_fold_letters(c, fn, (struct expr *[]){e->binary.left, e->binary.right}, 2))
        return true;
    return (takes_regex(fn) || (fn->user == NULL && fn->arg_types[1] == OID_JSONPATH)) &&
           pattern_may_have(c, e->binary.right, "$", false);
}

static bool is_corrected_in_3(struct sql_context *c, const struct expr *e)
{
    return (e->kind == EXPR_CALL && is_corrected_call(c, e)) ||
           (e->kind == EXPR_CAST && is_corrected_cast(e)) ||
           (e->kind == EXPR_ARRAY_OP && is_corrected_array_op(c, e)) || has_corrected_collation(e);
}

/* ---- corrections of cluster version 6 ---- */

/* Whether `e` is not a constant, or its output contains one of `parts`, which ends with NULL. */
static bool may_contain(struct sql_context *c, const struct expr *e, const char *const *parts)
{
    SCOPED(buf) struct buf text = {0};
    const struct type     *t = type_by_oid(e->type);
    status                 st;

    if (e->kind != EXPR_CONST || e->type == OID_COLLATED || e->type == OID_COLLATED_ARRAY)
        return true;
    st = e->constant.is_null ? STATUS_OK : t->output(c, t, e->constant.value, &text);
    if (!st_ok(st)) {
        st_clear(st);
        return true;
    }
    while (*parts != NULL && strstr(buf_cstr(&text), *parts) == NULL)
        parts++;
    return *parts != NULL;
}

#define MAY_CONTAIN(c, e, ...) may_contain((c), (e), (const char *const[]){__VA_ARGS__, NULL})

/* Whether there is a match has changed for classes, back references and the flags e and x. Where
 * it ends and what its groups contain has also changed for parentheses and counts. */
static bool has_corrected_regex(struct sql_context *c, const struct function *fn,
                                struct expr *const *args, size_t count)
{
    const struct expr *pattern = args[1];
    size_t             flags_from = strcmp(fn->name, "regexp_replace") == 0 ? 3 : 2;

    for (size_t i = flags_from; i < count; i++)
        if (args[i]->type == OID_TEXT && MAY_CONTAIN(c, args[i], "e", "x"))
            return true;
    return has_options(pattern) ||
           (fn->result_type != OID_BOOL && MAY_CONTAIN(c, pattern, "(", "{")) ||
           (MAY_CONTAIN(c, pattern, "^(?:") && MAY_CONTAIN(c, pattern, "[")) || /* of SIMILAR TO */
           MAY_CONTAIN(c, pattern, "[:", "\\d", "\\D", "\\s", "\\S", "\\w", "\\W", "\\m", "\\M",
                       "\\y", "\\Y", "\\1", "\\2", "\\3", "\\4", "\\5", "\\6", "\\7", "\\8", "\\9");
}

static bool has_new_results(const struct sql_context *c, unsigned dependencies)
{
    return (dependencies & DEPENDS_RESULTS) && dialect_has(c, SINCE_17_RESULTS);
}

/* Whether some calls of the built-in function are affected. */
static bool may_be_corrected_in_6(const struct sql_context *c, const struct function *fn)
{
    return takes_regex(fn) || fn->collates == COLLATES_SIMILAR ||
           has_new_results(c, fn->dependencies) || (fn->dependencies & DEPENDS_RELEASE_6) ||
           (fn->arg_count > 1 && fn->arg_types[1] == OID_JSONPATH);
}

static bool may_call_routine(struct sql_context *c, const struct routine_desc *d)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(c->env), NULL);
    const struct named_desc   **all;
    size_t                      count = 0;
    status st = catalog_list_named(c->catalog, a, OBJECT_ROUTINE, &all, &count);
    bool   may_call = !st_ok(st) || d->facts.runs_dynamic_sql;

    st_clear(st);
    for (size_t i = 0; !may_call && i < count; i++)
        may_call = routine_mentions_call(d, all[i]->name);
    for (size_t i = 0; i < d->statement_count; i++) {
        const char *text = d->statements[i].text;

        for (uint32_t oid; (oid = stored_text_next_object(&text)) != 0;)
            may_call |= catalog_pin_routine(c->catalog, oid) != NULL;
    }
    return may_call;
}

/* A body is bound only when it runs, so this errs towards true. It matters only until the index has
 * been verified after the upgrade. */
static bool is_routine_corrected_in_6(struct sql_context *c, const struct routine_desc *d)
{
    static const char *const   keywords[] = {"similar", "json_exists", "json_query", "json_table",
                                             "json_value"};
    const struct function     *fn;
    const struct operator_def *op;

    for (size_t i = 0; i < ARRAY_LEN(keywords); i++)
        if (routine_mentions(d, keywords[i]))
            return true;
    for (size_t i = 0; (fn = function_at(i)) != NULL; i++)
        if (may_be_corrected_in_6(c, fn) && routine_mentions(d, fn->name))
            return true;
    for (size_t i = 0; (op = operator_at(i)) != NULL; i++)
        if (may_be_corrected_in_6(c, op->fn) && routine_mentions(d, op->name))
            return true;
    return may_call_routine(c, d);
}

static bool is_call_corrected_in_6(struct sql_context *c, const struct function *fn,
                                   struct expr *const *args, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (args[i]->type == OID_JSONPATH &&
            MAY_CONTAIN(c, args[i], " like_regex ", ".date", ".time"))
            return true;
    if (fn->user != NULL)
        return is_routine_corrected_in_6(c, fn->user->routine);
    if (fn->oid == FN_SIMILAR_TO_ESCAPE || fn->oid == FN_SIMILAR_TO_ESCAPE_1)
        return MAY_CONTAIN(c, args[0], "[");
    return (fn->dependencies & DEPENDS_RELEASE_6) || fn->oid == FN_SUBSTRING_SIMILAR ||
           (takes_regex(fn) && has_corrected_regex(c, fn, args, count));
}

/* A jsonb DEFAULT of SQL/JSON was cast to the result's type, and kept its quotes. */
static bool converts_json_default(const struct expr *e)
{
    for (size_t i = 0; e->type != OID_JSONB && i < e->call.arg_count; i++)
        if (e->call.args[i]->type == OID_JSONB && argument_role(e, i) == ARGUMENT_DEFAULT)
            return true;
    return false;
}

/* Judges one node, without its children. */
static bool is_corrected_in_6(struct sql_context *c, const struct expr *e)
{
    if ((e->kind == EXPR_CALL && converts_json_default(e)) ||
        has_new_results(c, expr_own_dependencies(e)))
        return true;
    if (e->kind == EXPR_ARRAY_OP)
        return is_call_corrected_in_6(c, e->binary.op->fn,
                                      (struct expr *[]){e->binary.left, e->binary.right}, 2);
    return e->kind == EXPR_CALL &&
           is_call_corrected_in_6(c, e->call.fn, e->call.args, e->call.arg_count);
}

/* ---- expressions ---- */

struct corrections {
    struct sql_context *c;
    int                 newest;
};

static bool find_corrections(struct expr **place, void *ctx)
{
    struct corrections *found = ctx;

    if (is_corrected_in_6(found->c, *place))
        found->newest = 6;
    else if (found->newest == 0 && is_corrected_in_3(found->c, *place))
        found->newest = 3;
    return expr_walk_children(*place, find_corrections, found);
}

int expr_corrected_in(struct sql_context *c, struct expr *e)
{
    struct corrections found = {.c = c};

    if (e != NULL)
        (void)find_corrections(&e, &found);
    return found.newest;
}
