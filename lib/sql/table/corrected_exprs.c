#include "sql/table/corrected_exprs.h"

#include "base/ascii.h"
#include "sql/bind/expressions/argument_roles.h"
#include "sql/bind/expressions/collate.h"
#include "sql/catalog/dependencies/stored_text.h"
#include "sql/catalog/named/routine.h"
#include "sql/func/text/collated.h"

enum {
    FN_INT2_TO_INT4 = 313, /* and to the kinds of OID */
    FN_SUBSTRING_REGEX = 2073,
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
    if (strstr(fn->name, "regex") != NULL || fn->oid == FN_SUBSTRING_REGEX)
        return pattern_may_have(c, e->call.args[1], e->type == OID_BOOL ? "" : "(|{", false) ||
               may_fold_letters(c, fn, e->call.args, e->call.arg_count);
    return strncmp(fn->name, "jsonb_path_", strlen("jsonb_path_")) == 0 &&
           pattern_may_have(c, e->call.args[1], "", true);
}

/* ---- collations ---- */

static bool has_default_collations(struct expr **place, void *ctx)
{
    const struct expr *e = *place;

    return e->collation <= OID_COLLATION_DEFAULT &&
           (e->kind != EXPR_CALL ||
            !slice_starts_with(slice_cstr(e->call.fn->name), SLICE_LIT("collated"))) &&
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
    const char *name = e->binary.op->fn->name;

    if (strstr(name, "regex") != NULL &&
        may_fold_letters(c, e->binary.op->fn, (struct expr *[]){e->binary.left, e->binary.right},
                         2))
        return true;
    return (strstr(name, "regex") != NULL || strstr(name, "jsonb_path_") != NULL) &&
           pattern_may_have(c, e->binary.right, "$", false);
}

static bool is_corrected_in_3(struct sql_context *c, const struct expr *e)
{
    return (e->kind == EXPR_CALL && is_corrected_call(c, e)) ||
           (e->kind == EXPR_CAST && is_corrected_cast(e)) ||
           (e->kind == EXPR_ARRAY_OP && is_corrected_array_op(c, e)) || has_corrected_collation(e);
}

/* ---- corrections of cluster version 6 ---- */

/* Built-in functions of which every call is affected. */
static const char *const corrected_in_6[] = {
    "similar_escape", /* brackets within brackets */
    "ts_headline",    /* adjacent fragments */
};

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

/* Whether a word of `text`, as written or in lower case, is the name of a routine. */
static bool names_routine(const struct catalog_view *v, const char *text)
{
    SCOPED(buf) struct buf word = {0};

    for (const char *at = text; word.size > 0 || *at != '\0'; at += *at != '\0') {
        if (ascii_is_word(*at) || (uint8_t)*at > 0x7f) {
            buf_put_u8(&word, (uint8_t)*at);
        } else if (word.size > 0) {
            if (catalog_knows_routine(v, buf_cstr(&word)))
                return true;
            for (size_t i = 0; i < word.size; i++)
                word.data[i] = ascii_to_lower(word.data[i]);
            if (catalog_knows_routine(v, buf_cstr(&word)))
                return true;
            buf_reset(&word);
        }
    }
    return false;
}

/* Whether a body may call a function that one of `signs` indicates. They end with NULL. A body is
 * bound only when it runs, so this errs towards true. It may also reach the function through
 * another routine. */
static bool body_may_call(struct sql_context *c, const char *text, const char *const *signs)
{
    const char *rest = text;

    for (size_t i = 0; signs[i] != NULL; i++)
        if (strcasestr(text, signs[i]) != NULL)
            return true;
    for (uint32_t oid; (oid = stored_text_next_object(&rest)) != 0;)
        if (catalog_pin_routine(c->catalog, oid) != NULL)
            return true;
    return strcasestr(text, "execute") != NULL || names_routine(c->catalog, text);
}

static bool routine_may_call(struct sql_context *c, const struct routine_desc *d,
                             const char *const *signs)
{
    for (size_t i = 0; i < d->statement_count; i++)
        if (body_may_call(c, d->statements[i].text, signs))
            return true;
    return d->body != NULL && body_may_call(c, d->body, signs);
}

static bool is_call_corrected_in_6(struct sql_context *c, const struct function *fn,
                                   struct expr *const *args, size_t count)
{
    static const char *const signs[] = {"regex",      "~",        "similar",    "substring",
                                        ".date",      ".time",    "json_query", "json_value",
                                        "json_table", "headline", NULL};

    for (size_t i = 0; i < count; i++)
        if (args[i]->type == OID_JSONPATH &&
            MAY_CONTAIN(c, args[i], " like_regex ", ".date", ".time"))
            return true;
    if (fn->user != NULL)
        return routine_may_call(c, fn->user->routine, signs);
    for (size_t i = 0; i < ARRAY_LEN(corrected_in_6); i++)
        if (strcmp(fn->name, corrected_in_6[i]) == 0)
            return true;
    if (strcmp(fn->name, "similar_to_escape") == 0)
        return MAY_CONTAIN(c, args[0], "[");
    return fn->oid == FN_SUBSTRING_SIMILAR ||
           (count >= 2 && (strstr(fn->name, "regex") != NULL || fn->oid == FN_SUBSTRING_REGEX) &&
            has_corrected_regex(c, fn, args, count));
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
    if (e->kind == EXPR_CALL && converts_json_default(e))
        return true;
    if (e->kind == EXPR_ARRAY_OP)
        return is_call_corrected_in_6(c, e->binary.op->fn,
                                      (struct expr *[]){e->binary.left, e->binary.right}, 2);
    return e->kind == EXPR_CALL &&
           is_call_corrected_in_6(c, e->call.fn, e->call.args, e->call.arg_count);
}

/* ---- the dialects ---- */

static bool call_depends_on_dialect(struct sql_context *c, const struct function *fn)
{
    static const char *const signs[] = {"^", "pow", "headline", ".datetime", NULL};

    if (fn->user != NULL)
        return routine_may_call(c, fn->user->routine, signs);
    return strcmp(fn->name, "ts_headline") == 0 ||
           (fn->result_type == OID_NUMERIC && strstr(fn->name, "pow") != NULL);
}

/* In the dialect 17, .datetime() reads more texts, for which a filter is otherwise unknown. */
static bool ignores_dialect(struct expr **place, void *c)
{
    const struct expr *e = *place;

    if (e == NULL)
        return true;
    if (type_element_oid(type_base_oid(e->type)) == OID_JSONPATH)
        return false;
    if (type_base_oid(e->type) == OID_JSONPATH)
        return !MAY_CONTAIN(c, e, ".datetime(");
    return (expr_function(e) == NULL || !call_depends_on_dialect(c, expr_function(e))) &&
           expr_walk_children(*place, ignores_dialect, c);
}

bool expr_depends_on_dialect(struct sql_context *c, struct expr *e)
{
    return !ignores_dialect(&e, c);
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
