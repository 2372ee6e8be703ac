/* Evaluation of JSON paths, and the jsonb_path_...() functions (PostgreSQL 15, section 9.16.2).
 *
 * Evaluation is depth first: a node passes each item to the next node immediately, so an existence
 * test stops at the first item that reaches the end of the path.
 *
 * An error of class 22 means that the data does not match the path. A predicate turns it into
 * unknown, and a silent call ends its results there. Other errors, and those marked fatal, always
 * fail the statement. */
#include <math.h>

#include "sql/func/json/jsonpath.h"
#include "sql/types/number/numeric.h"
#include "sql/types/ops.h"

/* The document that contains the current items, for the ids of .keyvalue(). */
struct origin {
    slice   json;
    int64_t number;
};

struct evaluation {
    struct fn_call        *call;
    const struct jsonpath *path;
    slice                  root, variables;
    struct path_variables  passed;     /* instead of `variables` */
    struct path_item       current;    /* @ */
    int64_t                array_size; /* of the array whose subscript is computed */
    bool                   is_lax;
    bool          ignores_missing; /* a missing key or element is skipped without an error */
    bool          is_fatal;
    struct origin origin;
    int64_t       origins_made;
};

enum truth { IS_FALSE, IS_TRUE, IS_UNKNOWN };

static bool is_full(const struct path_items *l)
{
    return l->wants_one && l->count > 0;
}

static status add_item(struct evaluation *e, struct path_items *l, struct path_item v)
{
    if (l->count >= MAX(l->capacity, ARRAY_LEN(l->first_items))) {
        struct arena *a = e->call->arena;
        void         *memory;

        TRY_RETURN(arena_try_alloc(a, 2 * l->count * sizeof v, &memory));
        mem_account_copy(arena_account(a), memory, path_item_at(l, 0), l->count * sizeof v);
        l->overflow = memory;
        l->capacity = 2 * l->count;
    }
    *path_item_at(l, l->count++) = v;
    return STATUS_OK;
}

static status fatal(struct evaluation *e, status st)
{
    e->is_fatal |= !st_ok(st);
    return st;
}

/* Turn a non-fatal error of class 22 into *failed. */
static status catch_data_error(const struct evaluation *e, status st, bool *failed)
{
    *failed = !st_ok(st);
    if (!*failed || e->is_fatal || strncmp(status_sqlstate(st), "22", 2) != 0)
        return st;
    st_clear(st);
    return STATUS_OK;
}

static status apply(struct evaluation *e, struct path_node *n, struct path_item v, bool unwraps,
                    struct path_items *out);

static status emit(struct evaluation *e, const struct path_node *n, struct path_item v,
                   struct path_items *out)
{
    return n->next != NULL ? apply(e, n->next, v, e->is_lax, out) : add_item(e, out, v);
}

static status emit_json(struct evaluation *e, const struct path_node *n, slice json,
                        struct path_items *out)
{
    return emit(e, n, (struct path_item){.json = json}, out);
}

static status emit_number(struct evaluation *e, const struct path_node *n, slice numeric,
                          struct path_items *out)
{
    return emit_json(e, n, jsonb_make_number(e->call->arena, numeric), out);
}

static status emit_origin(struct evaluation *e, const struct path_node *n, struct origin origin,
                          slice json, struct path_items *out)
{
    struct origin outer = e->origin;
    status        st;

    e->origin = origin;
    st = emit_json(e, n, json, out);
    e->origin = outer;
    return st;
}

/* Collect the items of an operand. Lax mode unwraps arrays. */
static status collect(struct evaluation *e, struct path_node *n, struct path_item v,
                      struct path_items *out)
{
    struct path_items found = {0};

    TRY_RETURN(apply(e, n, v, e->is_lax, e->is_lax ? &found : out));
    for (size_t i = 0; i < found.count; i++) {
        struct path_item  one = *path_item_at(&found, i);
        struct jsonb_view array = jsonb_open(one.json);

        TRY_RETURN(fn_work(e->call, 1 + array.count));
        if (jsonb_kind(one.json) != JSONB_ARRAY)
            TRY_RETURN(add_item(e, out, one));
        for (size_t k = 0; !array.is_object && k < array.count; k++)
            TRY_RETURN(add_item(e, out, (struct path_item){.json = jsonb_at(&array, k)}));
    }
    return STATUS_OK;
}

static bool is_one_number(struct path_items *l)
{
    return l->count == 1 && jsonb_kind(path_item_at(l, 0)->json) == JSONB_NUMBER;
}

static bool is_string(struct path_item v)
{
    return v.datetime == NULL && jsonb_kind(v.json) == JSONB_STRING;
}

/* ---- predicates ---- */

static enum truth truth_of(bool b)
{
    return b ? IS_TRUE : IS_FALSE;
}

static bool order_satisfies(enum path_kind kind, int order)
{
    switch (kind) {
    case PATH_EQUAL:
        return order == 0;
    case PATH_NOT_EQUAL:
        return order != 0;
    case PATH_LESS:
        return order < 0;
    case PATH_LESS_OR_EQUAL:
        return order <= 0;
    case PATH_GREATER:
        return order > 0;
    default:
        return order >= 0;
    }
}

/* Null is unequal to all other values, and neither less nor greater. Other values of different
 * kinds are not comparable. */
static status compare(struct evaluation *e, enum path_kind kind, struct path_item a,
                      struct path_item b, enum truth *out)
{
    bool are_comparable = jsonb_is_scalar(a.json) && jsonb_kind(a.json) == jsonb_kind(b.json) &&
                          (a.datetime == NULL) == (b.datetime == NULL);
    int order = 0;

    if ((jsonb_kind(a.json) == JSONB_NULL) != (jsonb_kind(b.json) == JSONB_NULL)) {
        *out = truth_of(kind == PATH_NOT_EQUAL);
        return STATUS_OK;
    }
    if (a.datetime != NULL && b.datetime != NULL)
        TRY_RETURN(
            path_datetime_compare(e->call, *a.datetime, *b.datetime, &are_comparable, &order));
    else if (are_comparable)
        order = jsonb_scalar_compare(a.json, b.json);
    *out = are_comparable ? truth_of(order_satisfies(kind, order)) : IS_UNKNOWN;
    return STATUS_OK;
}

static status test_pair(struct evaluation *e, const struct path_node *n, struct path_item a,
                        struct path_item b, enum truth *out)
{
    const struct regex_span *found;

    TRY_RETURN(fn_work(e->call, 8 + a.json.size / 8));
    if (n->kind < PATH_STARTS_WITH)
        return compare(e, n->kind, a, b, out);
    *out = IS_UNKNOWN;
    if (!is_string(a) || (n->kind == PATH_STARTS_WITH && !is_string(b)))
        return STATUS_OK;
    if (n->kind == PATH_STARTS_WITH) {
        *out = truth_of(slice_starts_with(jsonb_string(a.json), jsonb_string(b.json)));
        return STATUS_OK;
    }
    TRY_RETURN(
        fatal(e, regex_search(n->regex, e->call, jsonb_string(a.json), 0, REGEX_ANY, &found)));
    *out = truth_of(found != NULL);
    return STATUS_OK;
}

static status collect_operands(struct evaluation *e, const struct path_node *n, struct path_item v,
                               struct path_items *left, struct path_items *right)
{
    TRY_RETURN(collect(e, n->left, v, left));
    if (n->kind == PATH_LIKE_REGEX)
        return add_item(e, right, v);
    return n->kind == PATH_STARTS_WITH ? apply(e, n->right, v, e->is_lax, right)
                                       : collect(e, n->right, v, right);
}

/* True if some pair of items passes. In strict mode one unknown pair makes the answer unknown. */
static status test_pairs(struct evaluation *e, const struct path_node *n, struct path_item v,
                         enum truth *out)
{
    struct path_items left = {0}, right = {0};
    enum truth        decisive = e->is_lax ? IS_TRUE : IS_UNKNOWN, one;
    bool              failed;

    TRY_RETURN(catch_data_error(e, collect_operands(e, n, v, &left, &right), &failed));
    *out = failed ? IS_UNKNOWN : IS_FALSE;
    for (size_t i = 0; !failed && i < left.count && *out != decisive; i++) {
        for (size_t k = 0; k < right.count && *out != decisive; k++) {
            TRY_RETURN(test_pair(e, n, *path_item_at(&left, i), *path_item_at(&right, k), &one));
            *out = one != IS_FALSE ? one : *out;
        }
    }
    return STATUS_OK;
}

/* Strict mode evaluates all items, because an error may follow the first. */
static status test_existence(struct evaluation *e, struct path_node *n, struct path_item v,
                             bool *out)
{
    struct path_items found = {.wants_one = e->is_lax};

    TRY_RETURN(apply(e, n, v, e->is_lax, &found));
    *out = found.count > 0;
    return STATUS_OK;
}

static status test(struct evaluation *e, const struct path_node *n, struct path_item v,
                   enum truth *out)
{
    enum truth other, decisive = truth_of(n->kind == PATH_OR);
    bool       exists = false, failed;

    TRY_RETURN(sql_check_stack(e->call->context));
    switch (n->kind) {
    case PATH_AND:
    case PATH_OR:
        TRY_RETURN(test(e, n->left, v, out));
        if (*out == decisive)
            return STATUS_OK;
        TRY_RETURN(test(e, n->right, v, &other));
        *out = other == decisive || other == IS_UNKNOWN ? other : *out;
        return STATUS_OK;
    case PATH_NOT:
        TRY_RETURN(test(e, n->left, v, &other));
        *out = other == IS_UNKNOWN ? other : truth_of(other == IS_FALSE);
        return STATUS_OK;
    case PATH_IS_UNKNOWN:
        TRY_RETURN(test(e, n->left, v, &other));
        *out = truth_of(other == IS_UNKNOWN);
        return STATUS_OK;
    case PATH_EXISTS:
        TRY_RETURN(catch_data_error(e, test_existence(e, n->left, v, &exists), &failed));
        *out = failed ? IS_UNKNOWN : truth_of(exists);
        return STATUS_OK;
    default:
        return test_pairs(e, n, v, out);
    }
}

static status apply_predicate(struct evaluation *e, const struct path_node *n, struct path_item v,
                              struct path_items *out)
{
    enum truth t;

    TRY_RETURN(test(e, n, v, &t));
    return emit_json(e, n, t == IS_UNKNOWN ? JSONB_NULL_VALUE : jsonb_make_bool(t == IS_TRUE), out);
}

static status apply_filter(struct evaluation *e, const struct path_node *n, struct path_item v,
                           struct path_items *out)
{
    struct path_item outer = e->current;
    enum truth       t = IS_FALSE;
    status           st;

    e->current = v;
    st = test(e, n->left, v, &t);
    e->current = outer;
    return st_ok(st) && t == IS_TRUE ? emit(e, n, v, out) : st;
}

/* ---- accessors ---- */

static status misapplied(const struct evaluation *e, enum status_code code, const char *what,
                         const char *kind)
{
    return e->ignores_missing
               ? STATUS_OK
               : status_new(code, "jsonpath %s can only be applied to an %s", what, kind);
}

static status apply_key(struct evaluation *e, const struct path_node *n, slice v,
                        struct path_items *out)
{
    slice value;

    if (jsonb_get(v, n->text, &value))
        return emit_json(e, n, value, out);
    if (jsonb_kind(v) != JSONB_OBJECT || e->ignores_missing)
        return misapplied(e, ST_JSON_MEMBER_NOT_FOUND, "member accessor", "object");
    return status_new(ST_JSON_MEMBER_NOT_FOUND, "JSON object does not contain key \"%.*s\"",
                      SLICE_FMT(n->text));
}

/* Emit the elements or values at positions `from` to `to` that the container has. */
static status emit_parts(struct evaluation *e, const struct path_node *n, slice container,
                         int64_t from, int64_t to, struct path_items *out)
{
    struct jsonb_view view = jsonb_open(container);

    for (int64_t i = MAX(from, 0); i <= to && i < (int64_t)view.count && !is_full(out); i++) {
        TRY_RETURN(fn_work(e->call, 4));
        TRY_RETURN(emit_json(e, n, jsonb_at(&view, (size_t)i), out));
    }
    return STATUS_OK;
}

static status compute_subscript(struct evaluation *e, struct path_node *n, struct path_item v,
                                int64_t array_size, int64_t *out)
{
    struct path_items found = {0};
    int64_t           outer = e->array_size;
    int128_t          whole;
    unsigned          scale;
    slice             number;
    status            st;

    e->array_size = array_size;
    st = apply(e, n, v, e->is_lax, &found);
    e->array_size = outer;
    TRY_RETURN(st);
    if (!is_one_number(&found))
        return status_new(ST_JSON_SUBSCRIPT,
                          "jsonpath array subscript is not a single numeric value");
    number = jsonb_number(path_item_at(&found, 0)->json);
    if (numeric_scale(number) > 0)
        TRY_RETURN(numeric_round_to(e->call->arena, number, 0, NUMERIC_TRUNC, &number));
    if (!numeric_is_small(number, &whole, &scale) || whole < INT32_MIN || whole > INT32_MAX)
        return status_new(ST_JSON_SUBSCRIPT, "jsonpath array subscript is out of integer range");
    *out = (int64_t)whole;
    return STATUS_OK;
}

/* In lax mode, a non-array counts as a one-element array. */
static status apply_elements(struct evaluation *e, const struct path_node *n, struct path_item v,
                             struct path_items *out)
{
    bool    is_array = jsonb_kind(v.json) == JSONB_ARRAY;
    int64_t size = is_array ? (int64_t)jsonb_open(v.json).count : 1, from = 0, to;

    if (!is_array && !e->is_lax)
        return misapplied(e, ST_JSON_ARRAY_NOT_FOUND,
                          n->ranges != NULL ? "array accessor" : "wildcard array accessor",
                          "array");
    if (n->ranges == NULL)
        return is_array ? emit_parts(e, n, v.json, 0, size, out) : emit(e, n, v, out);
    for (const struct path_range *r = n->ranges; r != NULL && !is_full(out); r = r->next) {
        TRY_RETURN(compute_subscript(e, r->from, v, size, &from));
        to = from;
        if (r->to != NULL)
            TRY_RETURN(compute_subscript(e, r->to, v, size, &to));
        if (!e->ignores_missing && (from < 0 || from > to || to >= size))
            return status_new(ST_JSON_SUBSCRIPT, "jsonpath array subscript is out of bounds");
        if (is_array)
            TRY_RETURN(emit_parts(e, n, v.json, from, to, out));
        else if (from <= 0 && to >= 0)
            TRY_RETURN(emit(e, n, v, out));
    }
    return STATUS_OK;
}

static status emit_descendants(struct evaluation *e, const struct path_node *n, struct path_item v,
                               struct path_items *out)
{
    struct jsonb_walk w SCOPED(jsonb_walk);
    bool wants_leaves = n->first_level == PATH_LEVEL_LAST && n->last_level == PATH_LEVEL_LAST;

    for (jsonb_walk_init(&w, v.json); !is_full(out) && jsonb_walk_next(&w);) {
        bool is_leaf = w.depth > 0 && jsonb_is_scalar(w.value);

        TRY_RETURN(fn_work(e->call, 4));
        if (w.depth >= n->last_level)
            jsonb_walk_skip(&w);
        if (!w.closes && (wants_leaves ? is_leaf : w.depth >= n->first_level))
            TRY_RETURN(w.depth == 0 ? emit(e, n, v, out) : emit_json(e, n, w.value, out));
    }
    return STATUS_OK;
}

/* After .** even strict mode ignores missing items, since few descendants match the rest of the
 * path. */
static status apply_descendants(struct evaluation *e, const struct path_node *n, struct path_item v,
                                struct path_items *out)
{
    bool   outer = e->ignores_missing;
    status st;

    e->ignores_missing = true;
    st = emit_descendants(e, n, v, out);
    e->ignores_missing = outer;
    return st;
}

static status apply_variable(struct evaluation *e, const struct path_node *n,
                             struct path_items *out)
{
    slice value;

    for (size_t i = 0; i < e->passed.count; i++)
        if (slice_eq(e->passed.items[i].name, n->text))
            return emit(e, n, e->passed.items[i].value, out);
    /* The operators have no variables. */
    if (e->variables.size == 0 || !jsonb_get(e->variables, n->text, &value))
        return status_new(ST_UNDEFINED_OBJECT, "could not find jsonpath variable \"%.*s\"",
                          SLICE_FMT(n->text));
    return emit_origin(e, n, (struct origin){e->variables, 1}, value, out);
}

/* ---- methods ---- */

static status wrong_item(enum status_code code, const struct path_node *n, const char *wanted)
{
    return status_new(code, "jsonpath item method .%s() can only be applied to %s",
                      path_kind_text(n->kind), wanted);
}

static status apply_type(struct evaluation *e, const struct path_node *n, struct path_item v,
                         struct path_items *out)
{
    const char *name = v.datetime != NULL ? type_by_oid(v.datetime->type)->sql_name
                                          : jsonb_kind_name(jsonb_kind(v.json));
    slice       json;

    TRY_RETURN(jsonb_make_string(e->call->arena, slice_cstr(name), &json));
    return emit_json(e, n, json, out);
}

static status apply_size(struct evaluation *e, const struct path_node *n, slice v,
                         struct path_items *out)
{
    bool    is_array = jsonb_kind(v) == JSONB_ARRAY;
    int64_t size = is_array ? (int64_t)jsonb_open(v).count : 1;

    if (!is_array && !e->is_lax)
        return misapplied(e, ST_JSON_ARRAY_NOT_FOUND, "item method .size()", "array");
    return emit_number(e, n, numeric_from_int64(e->call->arena, size), out);
}

static status apply_rounding(struct evaluation *e, const struct path_node *n, slice v,
                             struct path_items *out)
{
    struct arena *a = e->call->arena;
    slice         number = jsonb_number(v);

    if (jsonb_kind(v) != JSONB_NUMBER)
        return wrong_item(ST_JSON_NOT_NUMERIC, n, "a numeric value");
    if (n->kind != PATH_ABS)
        TRY_RETURN(numeric_round_to(a, number, 0,
                                    n->kind == PATH_FLOOR ? NUMERIC_FLOOR : NUMERIC_CEIL, &number));
    else if (numeric_class(number) == NUMERIC_NEGATIVE)
        number = numeric_negate(a, number);
    return emit_number(e, n, number, out);
}

static status apply_double(struct evaluation *e, const struct path_node *n, struct path_item v,
                           struct path_items *out)
{
    enum { DOUBLE_DIGITS = 15 };
    struct arena *a = e->call->arena;
    datum         d = {0};
    slice         number;
    bool          failed;

    if (jsonb_kind(v.json) == JSONB_NUMBER) {
        TRY_RETURN(catch_data_error(e, numeric_to_double(jsonb_number(v.json), &d.f), &failed));
        return !failed ? emit(e, n, v, out)
                       : status_new(ST_JSON_NOT_NUMERIC,
                                    "numeric argument of jsonpath item method .double() is out of "
                                    "range for type double precision");
    }
    if (!is_string(v))
        return wrong_item(ST_JSON_NOT_NUMERIC, n, "a string or numeric value");
    TRY_RETURN(catch_data_error(
        e, float8_input(e->call->context, a, type_by_oid(OID_FLOAT8), jsonb_string(v.json), -1, &d),
        &failed));
    if (failed || !isfinite(d.f))
        return status_new(ST_JSON_NOT_NUMERIC,
                          "string argument of jsonpath item method .double() is not a valid "
                          "representation of a double precision number");
    TRY_RETURN(numeric_from_double(a, d.f, DOUBLE_DIGITS, &number));
    return emit_number(e, n, number, out);
}

static status apply_conversion(struct evaluation *e, const struct path_node *n, struct path_item v,
                               struct path_items *out)
{
    int32_t typmod;
    slice   json;

    TRY_RETURN(fatal(e, path_method_typmod(n, &typmod)));
    TRY_RETURN(fn_work(e->call, 32));
    TRY_RETURN(path_convert_scalar(e->call, n, v, typmod, &json));
    return emit_json(e, n, json, out);
}

status path_item_of_datetime(struct fn_call *call, struct path_datetime m, struct path_item *out)
{
    struct path_datetime *kept = ARENA_NEW(call->arena, struct path_datetime);
    struct buf text       SCOPED(buf);

    buf_init_in(&text, call->arena);
    *kept = m;
    out->datetime = kept;
    json_format_datetime(m.type, m.value, m.east_s, &text);
    return jsonb_make_string(call->arena, buf_slice(&text), &out->json);
}

static status apply_datetime(struct evaluation *e, struct path_node *n, struct path_item v,
                             struct path_items *out)
{
    struct path_datetime m;
    int32_t              typmod;

    if (!is_string(v))
        return wrong_item(ST_JSON_DATETIME, n, "a string");
    TRY_RETURN(fatal(e, path_datetime_prepare(e->call, e->path, n)));
    TRY_RETURN(fn_work(e->call, 256));
    TRY_RETURN(path_datetime_read(e->call, n, jsonb_string(v.json), &m));
    TRY_RETURN(path_method_typmod(n, &typmod));
    if (path_converts_datetime(n->kind))
        TRY_RETURN(path_convert_datetime(e->call, n, jsonb_string(v.json), typmod, &m));
    TRY_RETURN(path_item_of_datetime(e->call, m, &v));
    return emit(e, n, v, out);
}

/* An object's id is its origin's number, then ten digits for its byte position there. */
static status apply_keyvalue(struct evaluation *e, const struct path_node *n, slice v,
                             struct path_items *out)
{
    struct arena     *a = e->call->arena;
    struct jsonb_view object = jsonb_open(v);
    slice             id;

    if (!object.is_object)
        return wrong_item(ST_JSON_OBJECT_NOT_FOUND, n, "an object");
    id = jsonb_make_number(
        a, numeric_from_scaled(a,
                               (int128_t)e->origin.number * INT64_C(10000000000) +
                                   (intptr_t)((uintptr_t)v.data - (uintptr_t)e->origin.json.data),
                               0));
    for (size_t i = 0; i < object.count && !is_full(out); i++) {
        slice members[] = {SLICE_LIT("id"),    id,
                           SLICE_LIT("key"),   SLICE_EMPTY,
                           SLICE_LIT("value"), jsonb_at(&object, i)};
        slice pair;

        TRY_RETURN(fn_work(e->call, 64));
        TRY_RETURN(jsonb_make_string(a, jsonb_key_at(&object, i), &members[3]));
        TRY_RETURN(jsonb_make_object(
            a, &(struct jsonb_list){.items = members, .count = ARRAY_LEN(members)}, &pair));
        TRY_RETURN(emit_origin(e, n, (struct origin){pair, ++e->origins_made}, pair, out));
    }
    return STATUS_OK;
}

/* ---- arithmetic ---- */

static status apply_sign(struct evaluation *e, const struct path_node *n, struct path_item v,
                         struct path_items *out)
{
    struct path_items operands = {0};

    TRY_RETURN(collect(e, n->left, v, &operands));
    for (size_t i = 0; i < operands.count && !is_full(out); i++) {
        slice json = path_item_at(&operands, i)->json, number = jsonb_number(json);

        TRY_RETURN(fn_work(e->call, 16));
        if (jsonb_kind(json) == JSONB_NUMBER)
            TRY_RETURN(emit_number(
                e, n, n->kind == PATH_MINUS ? numeric_negate(e->call->arena, number) : number,
                out));
        else if (!out->wants_one || n->next != NULL)
            return status_new(ST_JSON_NUMBER_NOT_FOUND,
                              "operand of unary jsonpath operator %s is not a numeric value",
                              path_kind_text(n->kind));
    }
    return STATUS_OK;
}

static status apply_arithmetic(struct evaluation *e, const struct path_node *n, struct path_item v,
                               struct path_items *out)
{
    static status (*const compute[])(struct arena *, slice, slice,
                                     slice *) = {[PATH_MULTIPLY] = numeric_mul,
                                                 [PATH_DIVIDE] = numeric_div,
                                                 [PATH_MODULO] = numeric_mod,
                                                 [PATH_ADD] = numeric_add,
                                                 [PATH_SUBTRACT] = numeric_sub};
    struct path_items left = {0}, right = {0};
    slice             result;

    TRY_RETURN(collect_operands(e, n, v, &left, &right));
    if (!is_one_number(&left) || !is_one_number(&right))
        return status_new(ST_JSON_NOT_SINGLETON,
                          "%s operand of jsonpath operator %s is not a single numeric value",
                          is_one_number(&left) ? "right" : "left", path_kind_text(n->kind));
    TRY_RETURN(compute[n->kind](e->call->arena, jsonb_number(path_item_at(&left, 0)->json),
                                jsonb_number(path_item_at(&right, 0)->json), &result));
    TRY_RETURN(fn_work(e->call, result.size));
    return emit_number(e, n, result, out);
}

/* ---- one node ---- */

/* Whether lax mode applies the node to the elements of an array, not to the array. */
static bool looks_into_arrays(enum path_kind kind)
{
    return kind == PATH_KEY || kind == PATH_ALL_KEYS || kind == PATH_FILTER ||
           (kind >= PATH_DOUBLE && kind <= PATH_KEYVALUE);
}

static status apply_to_elements(struct evaluation *e, struct path_node *n, slice v,
                                struct path_items *out)
{
    struct jsonb_view array = jsonb_open(v);

    for (size_t i = 0; i < array.count && !is_full(out); i++)
        TRY_RETURN(apply(e, n, (struct path_item){.json = jsonb_at(&array, i)}, false, out));
    return STATUS_OK;
}

static status apply(struct evaluation *e, struct path_node *n, struct path_item v, bool unwraps,
                    struct path_items *out)
{
    TRY_RETURN(sql_check_stack(e->call->context));
    TRY_RETURN(fn_work(e->call, 8));
    if (unwraps && jsonb_kind(v.json) == JSONB_ARRAY && looks_into_arrays(n->kind))
        return apply_to_elements(e, n, v.json, out);
    switch (n->kind) {
    case PATH_LITERAL:
        return emit_json(e, n, n->text, out);
    case PATH_ROOT:
        return emit_origin(e, n, (struct origin){e->root, 0}, e->root, out);
    case PATH_CURRENT:
        return emit(e, n, e->current, out);
    case PATH_VARIABLE:
        return apply_variable(e, n, out);
    case PATH_LAST:
        return emit_number(e, n, numeric_from_int64(e->call->arena, e->array_size - 1), out);
    case PATH_KEY:
        return apply_key(e, n, v.json, out);
    case PATH_ALL_KEYS:
        return jsonb_kind(v.json) == JSONB_OBJECT
                   ? emit_parts(e, n, v.json, 0, INT64_MAX, out)
                   : misapplied(e, ST_JSON_OBJECT_NOT_FOUND, "wildcard member accessor", "object");
    case PATH_ELEMENTS:
    case PATH_ALL_ELEMENTS:
        return apply_elements(e, n, v, out);
    case PATH_DESCENDANTS:
        return apply_descendants(e, n, v, out);
    case PATH_FILTER:
        return apply_filter(e, n, v, out);
    case PATH_TYPE:
        return apply_type(e, n, v, out);
    case PATH_SIZE:
        return apply_size(e, n, v.json, out);
    case PATH_DOUBLE:
        return apply_double(e, n, v, out);
    case PATH_ABS:
    case PATH_FLOOR:
    case PATH_CEILING:
        return apply_rounding(e, n, v.json, out);
    case PATH_BIGINT:
    case PATH_BOOLEAN:
    case PATH_DECIMAL:
    case PATH_INTEGER:
    case PATH_NUMBER:
    case PATH_STRING:
        return apply_conversion(e, n, v, out);
    case PATH_DATETIME:
    case PATH_DATE:
    case PATH_TIME:
    case PATH_TIME_TZ:
    case PATH_TIMESTAMP:
    case PATH_TIMESTAMP_TZ:
        return apply_datetime(e, n, v, out);
    case PATH_KEYVALUE:
        return apply_keyvalue(e, n, v.json, out);
    case PATH_PLUS:
    case PATH_MINUS:
        return apply_sign(e, n, v, out);
    default:
        return n->kind < PATH_EQUAL ? apply_arithmetic(e, n, v, out)
                                    : apply_predicate(e, n, v, out);
    }
}

/* ---- functions: (target, path, vars, silent), or (target, path) for the operators ---- */

struct kept_path {
    slice           text;
    struct jsonpath path;
};

status jsonpath_of_call(struct fn_call *call, slice text, const struct jsonpath **out)
{
    struct kept_path *k = call->state;
    struct arena     *a = k == NULL ? call->call_arena : call->arena;

    if (k == NULL || !slice_eq(k->text, text)) {
        k = ARENA_NEW(a, struct kept_path);
        TRY_RETURN(arena_try_copy(a, text, &k->text));
        TRY_RETURN(jsonpath_parse(call->context, a, text, &k->path));
        call->state = call->state != NULL ? call->state : k;
    }
    *out = &k->path;
    return STATUS_OK;
}

static status run(struct evaluation *e, struct path_items *out)
{
    e->is_lax = e->ignores_missing = !e->path->is_strict;
    out->wants_one &= e->is_lax;
    return apply(e, e->path->root, e->current, e->is_lax, out);
}

status jsonpath_query(struct fn_call *call, const struct jsonpath *path, slice document,
                      struct path_variables variables, struct path_items *out, bool *is_fatal)
{
    struct evaluation e = {.call = call,
                           .path = path,
                           .root = document,
                           .passed = variables,
                           .current.json = document};
    status            st = run(&e, out);

    *is_fatal = e.is_fatal || (!st_ok(st) && strncmp(status_sqlstate(st), "22", 2) != 0);
    return st;
}

static bool is_silent(const struct fn_call *call, const datum *args)
{
    return call->arg_count == 2 || args[3].b;
}

/* Sets *failed if a silent call hit an error. `out` then has the items before the error. */
static status evaluate(struct fn_call *call, const datum *args, struct path_items *out,
                       bool *failed)
{
    struct evaluation e = {.call = call, .root = args[0].s, .current.json = args[0].s};
    status            st;

    if (call->arg_count > 2 && jsonb_kind(args[2].s) != JSONB_OBJECT)
        return status_detail(
            JSON_REFUSE("\"vars\" argument is not an object"),
            "Jsonpath parameters should be encoded as key-value pairs of \"vars\" object.");
    TRY_RETURN(jsonpath_of_call(call, args[1].s, &e.path));
    e.variables = call->arg_count > 2 ? args[2].s : SLICE_EMPTY;
    e.origins_made = call->arg_count > 2;
    st = run(&e, out);
    *failed = false;
    return is_silent(call, args) ? catch_data_error(&e, st, failed) : st;
}

FN(jsonb_path_exists)
{
    struct path_items found = {.wants_one = true};

    TRY_RETURN(evaluate(call, args, &found, null));
    out->b = found.count > 0;
    return STATUS_OK;
}

FN(jsonb_path_match)
{
    struct path_items found = {0};
    slice             json;
    bool              failed;

    TRY_RETURN(evaluate(call, args, &found, &failed));
    json = found.count == 1 ? path_item_at(&found, 0)->json : JSONB_EMPTY_ARRAY;
    out->b = jsonb_is_true(json);
    *null = jsonb_kind(json) != JSONB_BOOL;
    if (!*null || jsonb_kind(json) == JSONB_NULL || is_silent(call, args))
        return STATUS_OK;
    return status_new(ST_JSON_NOT_SINGLETON, "single boolean result is expected");
}

FN(jsonb_path_query_first)
{
    struct path_items found = {0};
    bool              failed;

    TRY_RETURN(evaluate(call, args, &found, &failed));
    *null = found.count == 0;
    out->s = path_item_at(&found, 0)->json;
    return STATUS_OK;
}

FN(jsonb_path_query_array)
{
    struct path_items found = {0};
    struct jsonb_list l = {0};
    bool              failed;

    TRY_RETURN(evaluate(call, args, &found, &failed));
    for (size_t i = 0; i < found.count; i++)
        TRY_RETURN(jsonb_list_add(call->arena, &l, path_item_at(&found, i)->json));
    return jsonb_make_array(call->arena, &l, &out->s);
}

struct items_left {
    struct path_items found;
    size_t            next;
};

FN_SET(jsonb_path_query)
{
    struct items_left *left = *cursor;

    if (left == NULL) {
        struct fn_call long_lived = *call; /* the items outlive the first batch of rows */
        bool           failed;

        long_lived.arena = call->call_arena;
        *cursor = left = ARENA_NEW(call->call_arena, struct items_left);
        TRY_RETURN(evaluate(&long_lived, args, &left->found, &failed));
    }
    if (left->next == left->found.count)
        return STATUS_NO_DATA;
    out->s = path_item_at(&left->found, left->next++)->json;
    return STATUS_OK;
}
