/* Derives index ranges from conditions that imply one: LIKE with a prefix, row comparisons, and
 * comparisons between dates and timestamps.
 *
 * The range may be too wide, so the condition also stays a filter. The range's ends are
 * expressions, because a plan must be correct for all values of its parameters. */
#include <string.h>

#include "sql/func/datetime/datetime.h"
#include "sql/plan/index_match.h"

enum { OPERATOR_TEXT_LIKE = 1209 };

/* A strict function of one argument that only plans call. */
#define PRIVATE_FUNCTION(id)                                                                       \
    static status id##_call(struct fn_call *call, const datum *args, const bool *nulls,            \
                            datum *out, bool *null)                                                \
    {                                                                                              \
        (void)nulls, (void)null;                                                                   \
        *out = id(call, args[0]);                                                                  \
        return STATUS_OK;                                                                          \
    }                                                                                              \
    static const struct function id##_function = {                                                 \
        .name = #id, .strict = true, .volatility = VOLATILITY_STABLE, .scalar = id##_call}

static struct expr *call_of(struct arena *a, const struct function *fn, uint32_t type,
                            struct expr *arg)
{
    struct expr *e = expr_new(a, EXPR_CALL, type, -1, -1);

    e->call.fn = fn;
    e->call.arg_count = 1;
    e->call.args = ARENA_ARRAY(a, struct expr *, 1);
    e->call.args[0] = arg;
    return e;
}

/* ---- LIKE ---- */

/* The prefix of every match. The buffer has space for one more byte. */
static char *prefix_of(struct arena *a, slice pattern, size_t *size)
{
    enum { PREFIX_BYTES_MAX = 256 };
    char *prefix = arena_alloc(a, PREFIX_BYTES_MAX + 1);

    *size = 0;
    for (size_t i = 0; i < pattern.size && *size < PREFIX_BYTES_MAX; i++) {
        char c = pattern.data[i];

        if (c == '%' || c == '_' || (c == '\\' && ++i == pattern.size))
            break;
        prefix[(*size)++] = pattern.data[i];
    }
    return prefix;
}

static datum like_low(struct fn_call *call, datum pattern)
{
    size_t size;
    char  *prefix = prefix_of(call->arena, pattern.s, &size);

    return (datum){.s = slice_make(prefix, size)};
}

static datum like_high(struct fn_call *call, datum pattern)
{
    size_t size;
    char  *prefix = prefix_of(call->arena, pattern.s, &size);

    prefix[size] = '\xfe'; /* above every byte of UTF-8 */
    return (datum){.s = slice_make(prefix, size + 1)};
}

static datum has_prefix(struct fn_call *call, datum pattern)
{
    return (datum){.b = like_low(call, pattern).s.size > 0};
}

/* These are the final sigma, and the dot that remains of a dotted capital I. */
static datum simple_case(struct fn_call *call, datum pattern)
{
    char  *out = arena_alloc(call->arena, pattern.s.size + 1);
    size_t size = 0;

    for (slice rest = pattern.s; rest.size > 0;) {
        size_t escape = rest.data[0] == '\\' && rest.size > 1;
        slice  next = slice_from(rest, escape);
        bool   is_special = slice_starts_with(next, SLICE_LIT("\xcf\x82")) ||
                          slice_starts_with(next, SLICE_LIT("\xcc\x87"));

        if (escape && !is_special)
            out[size++] = '\\';
        out[size++] = is_special ? '%' : next.data[0];
        rest = slice_from(next, is_special ? 2 : 1);
    }
    return (datum){.s = slice_make(out, size)};
}

PRIVATE_FUNCTION(simple_case);
PRIVATE_FUNCTION(like_low);
PRIVATE_FUNCTION(like_high);
PRIVATE_FUNCTION(has_prefix);

struct expr *like_without_special_case(struct arena *a, struct expr *pattern)
{
    return call_of(a, &simple_case_function, OID_TEXT, pattern);
}

static void like_range(struct level *lv, struct expr *pattern, struct expr *ends[2])
{
    struct expr *test = call_of(lv->p->a, &has_prefix_function, OID_BOOL, pattern);
    datum        v;
    bool         null, varies, helps;

    helps = known_value(lv, test, &v, &null, &varies) && !null && v.b;
    if (varies)
        note_param_estimate(lv, &(struct param_estimate){.type = OID_BOOL,
                                                         .order = '!',
                                                         .value = test,
                                                         .exact = {.b = true},
                                                         .is_exact = helps});
    if (!helps)
        return;
    ends[0] = call_of(lv->p->a, &like_low_function, OID_TEXT, pattern);
    ends[1] = call_of(lv->p->a, &like_high_function, OID_TEXT, pattern);
}

/* ---- dates and timestamps ---- */

/* Near a change of the zone's offset, local times and instants are not in the same order. Take the
 * offset that makes the range widest. */
static int64_t widest_local(const struct time_zone *zone, int64_t utc, bool high)
{
    int64_t local = utc_to_local(zone, utc);

    for (int days = -2; days <= 2 && TIMESTAMP_IS_FINITE(utc); days++) {
        int64_t other = utc_to_local(zone, utc + days * US_PER_DAY) - days * US_PER_DAY;

        local = high ? MAX(local, other) : MIN(local, other);
    }
    return local;
}

static int64_t day_of(int64_t us, bool high)
{
    if (us == TIMESTAMP_NEG_INFINITY)
        return DATE_NEG_INFINITY;
    if (us == TIMESTAMP_INFINITY || (high && us >= TIMESTAMP_END))
        return DATE_INFINITY;
    return us / US_PER_DAY - (us % US_PER_DAY < 0);
}

/* The value in the key's type. Unlike a cast this cannot fail. */
static datum time_end(struct fn_call *call, datum v, bool high)
{
    int64_t us = call->arg_types[0] == OID_DATE ? date_to_us(v.i) : v.i;

    if (call->arg_types[0] == OID_TIMESTAMPTZ)
        us = widest_local(zone_of(call), us, high);
    if (call->result_type == OID_TIMESTAMPTZ)
        us = local_to_utc(zone_of(call), us);
    return (datum){.i = call->result_type == OID_DATE ? day_of(us, high) : us};
}

static datum time_low(struct fn_call *call, datum v)
{
    return time_end(call, v, false);
}

static datum time_high(struct fn_call *call, datum v)
{
    return time_end(call, v, true);
}

PRIVATE_FUNCTION(time_low);
PRIVATE_FUNCTION(time_high);

static bool compares_across_types(const struct operator_def *op)
{
    return op->user == NULL && is_point_in_time(op->left_type) &&
           is_point_in_time(op->right_type) && op->left_type != op->right_type &&
           op->result_type == OID_BOOL && strcmp(op->name, "<>") != 0;
}

static void time_range(struct arena *a, const struct expr *e, int key, struct expr *ends[2])
{
    char     sign = e->call.op->name[0];
    uint32_t type = e->call.args[key]->type;

    if (sign != (key == 0 ? '<' : '>'))
        ends[0] = call_of(a, &time_low_function, type, e->call.args[1 - key]);
    if (sign != (key == 0 ? '>' : '<'))
        ends[1] = call_of(a, &time_high_function, type, e->call.args[1 - key]);
}

/* Towards the wider type the conversion is exact: the operator does the same. */
static struct expr *widened_equality(struct level *lv, const struct expr *e, size_t narrow,
                                     const struct function *widen, uint32_t wide_type)
{
    struct expr *sides[] = {e->call.args[0], e->call.args[1]};

    sides[narrow] = call_of(lv->p->a, widen, wide_type, sides[narrow]);
    return make_comparison(lv, sides[0], '=', sides[1]);
}

struct expr *equality_in_one_type(struct level *lv, struct expr *e)
{
    enum { OP_FLOAT48_EQUAL = 1120, OP_FLOAT84_EQUAL = 1130, FN_FLOAT4_TO_FLOAT8 = 311 };
    size_t narrow;

    if (e->kind != EXPR_CALL || e->call.op == NULL || strcmp(e->call.op->name, "=") != 0)
        return e;
    if (e->call.op->oid == OP_FLOAT48_EQUAL || e->call.op->oid == OP_FLOAT84_EQUAL)
        return widened_equality(lv, e, e->call.op->oid == OP_FLOAT84_EQUAL,
                                function_by_oid(FN_FLOAT4_TO_FLOAT8), OID_FLOAT8);
    if (!compares_across_types(e->call.op))
        return e;
    narrow = e->call.args[1]->type == OID_DATE || e->call.args[0]->type == OID_TIMESTAMPTZ;
    return widened_equality(lv, e, narrow, &time_low_function, e->call.args[1 - narrow]->type);
}

struct expr *comparison_of_dates(struct level *lv, struct expr *e)
{
    struct expr *sides[2], *result;
    const char  *name = e->call.op->name;
    size_t       at;
    int64_t      us, day;

    if (!compares_across_types(e->call.op))
        return e;
    memcpy(sides, e->call.args, sizeof sides);
    at = sides[0]->type == OID_DATE;
    if (sides[!at]->type != OID_DATE || sides[at]->type != OID_TIMESTAMP ||
        sides[at]->kind != EXPR_CONST || sides[at]->constant.is_null)
        return e;
    us = sides[at]->constant.value.i;
    if (!TIMESTAMP_IS_FINITE(us) || us % US_PER_DAY != 0)
        return e;
    day = us / US_PER_DAY;
    sides[at] = expr_const(lv->p->a, OID_DATE, (datum){.i = day}, sides[at]->location);
    result = make_comparison(
        lv, sides[0], name[1] != '=' ? name[0] : (char)(name[0] == '<' ? 'l' : 'g'), sides[1]);
    result->guard = e->guard;
    return result;
}

/* ---- all ---- */

struct expr *loose_range_key(const struct expr *e, int key)
{
    if (e->kind == EXPR_ROW_COMPARE)
        return key == 0 ? e->row_compare.left[0] : e->row_compare.right[0];
    if (e->kind != EXPR_CALL || e->call.op == NULL)
        return NULL;
    if (compares_across_types(e->call.op) || (e->call.op->oid == OPERATOR_TEXT_LIKE && key == 0))
        return e->call.args[key];
    return NULL;
}

void loose_range_ends(struct level *lv, const struct expr *e, int key, struct expr *ends[2])
{
    ends[0] = ends[1] = NULL;
    if (e->kind == EXPR_ROW_COMPARE) {
        bool less = e->row_compare.order == '<' || e->row_compare.order == 'l';
        bool high = less == (key == 0);

        ends[high] = loose_range_key(e, 1 - key);
        if (compares_across_types(e->row_compare.ops[0]))
            ends[high] = call_of(lv->p->a, high ? &time_high_function : &time_low_function,
                                 loose_range_key(e, key)->type, ends[high]);
    } else if (e->call.op->oid == OPERATOR_TEXT_LIKE) {
        like_range(lv, e->call.args[1], ends);
    } else {
        time_range(lv->p->a, e, key, ends);
    }
}
