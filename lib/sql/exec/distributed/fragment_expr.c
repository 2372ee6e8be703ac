/* Serializes the expressions of fragments, and decides which expressions are portable (portable.h).
 *
 *     expr = 0 (none) | position in `kinds` + 1, type, modifier, collation, is ASCII, its fields
 *
 * The gateway turns parameters, outer values and other expressions that need no row into constants.
 * That is how a policy gets the role and the settings: a task never calls current_user or
 * current_setting(). */
#include <string.h>

#include "sql/exec/distributed/fragment_internal.h"
#include "sql/extension/vector/vector.h"
#include "sql/func/text/collated.h"
#include "sql/types/text/bits.h"
#include "txn/historical.h"

enum { DEPTH_MAX = 100, OID_FIRST_NOT_BUILT_IN = 16384 };

/* The positions are part of the wire format: add new kinds at the end. */
static const enum expr_kind kinds[] = {
    EXPR_CONST,    EXPR_SLOT,         EXPR_CALL,   EXPR_CAST,     EXPR_AND,       EXPR_OR,
    EXPR_COALESCE, EXPR_MINMAX,       EXPR_ARRAY,  EXPR_NOT,      EXPR_NULL_TEST, EXPR_BOOL_TEST,
    EXPR_CASE,     EXPR_CASE_OPERAND, EXPR_NULLIF, EXPR_DISTINCT, EXPR_ARRAY_OP};

/* ---- what is portable ---- */

/* Fragments can carry these types and their arrays too. */
static bool is_for_vectors(uint32_t oid)
{
    static const uint32_t all[] = {OID_VECTOR, OID_HALFVEC, OID_SPARSEVEC, OID_BIT, OID_VARBIT};

    for (size_t i = 0; i < ARRAY_LEN(all); i++)
        if (oid == all[i] || oid == type_by_oid(all[i])->array_oid)
            return true;
    return false;
}

static bool is_basic(uint32_t oid)
{
    static const uint32_t plain[] = {
        OID_BOOL,     OID_INT2,   OID_INT4,    OID_INT8,   OID_FLOAT4,    OID_FLOAT8,
        OID_NUMERIC,  OID_TEXT,   OID_VARCHAR, OID_BPCHAR, OID_NAME,      OID_CHAR,
        OID_BYTEA,    OID_OID,    OID_DATE,    OID_TIME,   OID_TIMESTAMP, OID_TIMESTAMPTZ,
        OID_INTERVAL, OID_TIMETZ, OID_UUID,    OID_JSON,   OID_JSONB,     OID_COLLATED};

    for (size_t i = 0; i < ARRAY_LEN(plain); i++)
        if (oid == plain[i])
            return true;
    for (size_t i = 0; i < ARRAY_LEN(plain); i++)
        if (oid == type_by_oid(plain[i])->array_oid)
            return true;
    return false;
}

bool type_is_plain(uint32_t oid)
{
    return is_basic(oid) || is_for_vectors(oid);
}

static bool is_built_in(const struct function *fn)
{
    return fn->user == NULL && fn->volatility != VOLATILITY_VOLATILE && fn->scalar != NULL;
}

/* The functions for rows are excluded, because they may read the catalog. */
static bool is_of_icu(const struct function *fn)
{
    return fn->oid >= FN_COLLATED && fn->oid <= FN_COLLATED_CMP;
}

/* A node of an older release may run the fragment, so recent functions stay at the gateway. An
 * extension can be created only when all nodes have it, so its portable functions count too. */
static bool is_of_core(const struct function *fn)
{
    return is_built_in(fn) && !fn->is_recent &&
           (fn->oid < OID_FIRST_NOT_BUILT_IN || is_of_icu(fn) || fn->is_portable) &&
           function_by_oid(fn->oid) == fn;
}

/* Among the operators on plain types, only text @@ text needs the catalog, for its search
 * configuration. */
bool operator_is_portable(const struct operator_def *op)
{
    return op->user == NULL && operator_by_oid(op->oid) == op && is_of_core(op->fn) &&
           strcmp(op->name, "@@") != 0;
}

bool call_is_portable(const struct expr *e)
{
    if (!is_of_core(e->call.fn) || e->call.shape != NULL)
        return false;
    return e->call.op != NULL ? operator_is_portable(e->call.op)
                              : e->call.is_cast || is_of_icu(e->call.fn) || e->call.fn->is_portable;
}

/* Whether the gateway can evaluate it in advance: it needs no row, and runs no user-defined
 * code. */
static bool is_foldable(struct expr **place, void *depth)
{
    struct expr *e = *place;
    int          below = *(const int *)depth + 1;

    switch (e->kind) {
    case EXPR_CONST:
    case EXPR_PARAM:
        return true;
    case EXPR_CALL:
        if (!is_built_in(e->call.fn))
            return false;
        break;
    case EXPR_CAST: /* a domain may have checks, also as an element or a field */
        if (!type_is_plain(e->type) ||
            (e->cast.element_cast != NULL && e->cast.element_cast->fn != NULL &&
             !is_built_in(e->cast.element_cast->fn)))
            return false;
        break;
    case EXPR_NULLIF:
        if (!is_built_in(e->binary.op->fn))
            return false;
        break;
    case EXPR_COALESCE:
    case EXPR_ARRAY:
        break;
    default:
        return false;
    }
    return below < DEPTH_MAX && expr_walk_children(e, is_foldable, &below);
}

/* The elements of an IN list are compared one by one, and may not have the array's type. */
bool expr_is_folded(struct expr *e)
{
    int depth = 0;

    return e->kind != EXPR_CONST && e->kind != EXPR_ARRAY && is_foldable(&e, &depth);
}

/* ---- writing ---- */

void put_number(struct writer *w, uint64_t n)
{
    buf_put_varint(w->out, n);
}

void put_type(struct writer *w, uint32_t oid)
{
    w->is_refused |= !is_basic(oid) && !is_for_vectors(oid);
    put_number(w, oid);
}

void put_value(struct writer *w, uint32_t type, datum v, bool null)
{
    put_number(w, null);
    if (!null && !w->is_refused)
        type_value_encode(type_by_oid(type), v, w->out);
}

void put_exprs(struct writer *w, struct expr *const *list, size_t count)
{
    put_number(w, count);
    for (size_t i = 0; i < count; i++)
        put_expr(w, list[i]);
}

static void put_head(struct writer *w, enum expr_kind kind, const struct expr *e)
{
    size_t at = 0;

    while (at < ARRAY_LEN(kinds) && kinds[at] != kind)
        at++;
    w->is_refused |= at == ARRAY_LEN(kinds);
    put_number(w, at + 1);
    put_type(w, e->type);
    put_number(w, zigzag(e->typmod));
    put_number(w, e->collation);
    put_number(w, e->is_ascii);
}

bool error_ends_statement(status st)
{
    static const char classes[][3] = {"08", "25", "40", "53", "57", "58", "XX"};

    for (size_t i = 0; i < ARRAY_LEN(classes); i++)
        if (strncmp(status_sqlstate(st), classes[i], 2) == 0)
            return true;
    return false;
}

/* An expression that raises an error is not pushed down. At the gateway it may never be
 * evaluated. */
static void put_folded(struct writer *w, const struct expr *e)
{
    const struct eval_context *ec = w->eval;
    datum                      v = {0};
    bool                       null = true;
    status                     st;

    put_head(w, EXPR_CONST, e);
    if (w->is_refused)
        return;
    st = eval_for_values(ec->c, w->scratch, e, ec->params, ec->param_nulls, ec->param_count, &v,
                         &null);
    w->is_refused = !st_ok(st);
    if (!st_ok(st) && error_ends_statement(st))
        w->failure = st;
    else
        st_clear(st);
    put_value(w, e->type, v, null);
}

static void put_call(struct writer *w, const struct expr *e)
{
    w->is_refused |= !call_is_portable(e);
    put_number(w, e->call.fn->oid);
    put_number(w, e->call.op != NULL ? e->call.op->oid : 0);
    put_number(w, e->call.is_cast);
    put_number(w, e->call.variadic_array);
    put_exprs(w, e->call.args, e->call.arg_count);
    if (is_of_icu(e->call.fn)) /* another version may compute other sort keys */
        put_number(w, icu_version());
}

bool cast_is_portable(uint64_t method)
{
    return method == CAST_RELABEL || method == CAST_BY_IO || method == CAST_WRAPPED;
}

static void put_case(struct writer *w, const struct expr *e)
{
    put_expr(w, e->case_when.shares_operand ? e->case_when.operand : NULL);
    put_exprs(w, e->case_when.conditions, e->case_when.count);
    put_exprs(w, e->case_when.results, e->case_when.count);
    put_expr(w, e->case_when.otherwise);
}

static void put_binary(struct writer *w, const struct expr *e)
{
    w->is_refused |= !operator_is_portable(e->binary.op);
    put_number(w, e->binary.op->oid);
    put_number(w, e->binary.negated);
    put_number(w, e->binary.all);
    put_expr(w, e->binary.left);
    put_expr(w, e->binary.right);
}

static size_t position_of(struct writer *w, const struct expr *slot)
{
    size_t             position = (size_t)slot->slot.position, left;
    const struct expr *output;

    if (w->lookup == NULL)
        return position;
    left = w->lookup->left->output_count;
    if (w->is_inner || position < left)
        return w->is_inner ? left + position : position;
    output = w->lookup->right->outputs[position - left];
    w->is_refused |= output->kind != EXPR_SLOT;
    return w->is_refused ? 0 : left + (size_t)output->slot.position;
}

/* Replace a parameter of a lookup join's inner side by its expression over the left columns. False:
 * `e` is not such a parameter. */
static bool put_join_param(struct writer *w, const struct expr *e)
{
    const struct plan_node *join = w->lookup;

    for (size_t i = 0; join != NULL && e->kind == EXPR_OUTER && i < join->join.param_count; i++) {
        if (join->join.param_slots[i] != e->outer.position)
            continue;
        w->lookup = NULL;
        put_expr(w, join->join.param_values[i]);
        w->lookup = join;
        return true;
    }
    return false;
}

static void put_body(struct writer *w, const struct expr *e)
{
    switch (e->kind) {
    case EXPR_CONST:
        put_value(w, e->type, e->constant.value, e->constant.is_null);
        break;
    case EXPR_OUTER:
        put_value(w, e->type, w->eval->outer[e->outer.position],
                  w->eval->outer_nulls[e->outer.position]);
        break;
    case EXPR_SLOT:
        put_number(w, position_of(w, e));
        break;
    case EXPR_CALL:
        put_call(w, e);
        break;
    case EXPR_CAST:
        w->is_refused |= e->cast.element_cast != NULL || !cast_is_portable(e->cast.method);
        put_number(w, e->cast.method);
        put_expr(w, e->cast.arg);
        break;
    case EXPR_AND:
    case EXPR_OR:
    case EXPR_COALESCE:
    case EXPR_MINMAX:
    case EXPR_ARRAY:
        put_number(w, e->list.greatest);
        put_exprs(w, e->list.args, e->list.count);
        break;
    case EXPR_NOT:
    case EXPR_NULL_TEST:
    case EXPR_BOOL_TEST:
        put_number(w, e->unary.negated);
        put_number(w, e->unary.test);
        put_expr(w, e->unary.arg);
        break;
    case EXPR_CASE:
        put_case(w, e);
        break;
    case EXPR_NULLIF:
    case EXPR_DISTINCT:
    case EXPR_ARRAY_OP:
        put_binary(w, e);
        break;
    default:
        break;
    }
}

void put_expr(struct writer *w, struct expr *e)
{
    w->is_refused |= w->depth >= DEPTH_MAX;
    if (e == NULL || w->is_refused) {
        put_number(w, 0);
        return;
    }
    if (put_join_param(w, e))
        return;
    if (expr_is_folded(e)) {
        put_folded(w, e);
        return;
    }
    put_head(w, e->kind == EXPR_OUTER ? EXPR_CONST : e->kind, e);
    w->depth++;
    put_body(w, e);
    w->depth--;
}

/* ---- reading ---- */

uint64_t take_number(struct reader *r, uint64_t max)
{
    uint64_t n = 0;

    r->is_bad = r->is_bad || !take_varint(&r->in, &n) || n > max;
    return r->is_bad ? 0 : n;
}

bool take_flag(struct reader *r)
{
    return take_number(r, 1) != 0;
}

size_t take_count(struct reader *r)
{
    return (size_t)take_number(r, r->in.size);
}

slice take_slice(struct reader *r)
{
    slice s = SLICE_EMPTY;

    r->is_bad = r->is_bad || !take_sized(&r->in, &s);
    return s;
}

const struct type *take_type(struct reader *r)
{
    uint32_t oid = (uint32_t)take_number(r, UINT32_MAX);

    r->is_bad |= !type_is_plain(oid);
    return type_by_oid(r->is_bad ? OID_BOOL : oid);
}

void take_value(struct reader *r, const struct type *t, datum *v, bool *null)
{
    status st;

    *null = take_flag(r) || r->is_bad;
    st = *null ? STATUS_OK : type_value_decode(t, &r->in, v);
    r->is_bad |= !st_ok(st);
    st_clear(st);
}

struct expr *take_expr(struct reader *r, size_t width)
{
    struct expr *e = take_optional_expr(r, width);

    r->is_bad |= e == NULL;
    return e != NULL ? e : expr_null(r->a, OID_BOOL, -1);
}

struct expr **take_exprs(struct reader *r, size_t width, size_t *count)
{
    struct expr **list;

    *count = take_count(r);
    list = ARENA_ARRAY(r->a, struct expr *, *count);
    for (size_t i = 0; i < *count; i++)
        list[i] = take_expr(r, width);
    return list;
}

static void take_call(struct reader *r, size_t width, struct expr *e)
{
    uint32_t op;

    e->call.fn = function_by_oid((uint32_t)take_number(r, UINT32_MAX));
    op = (uint32_t)take_number(r, UINT32_MAX);
    e->call.op = op != 0 ? operator_by_oid(op) : NULL;
    e->call.is_cast = take_flag(r);
    e->call.variadic_array = take_flag(r);
    e->call.args = take_exprs(r, width, &e->call.arg_count);
    r->is_bad |= e->call.fn == NULL || !call_is_portable(e);
    if (!r->is_bad && is_of_icu(e->call.fn))
        r->is_bad = take_number(r, UINT32_MAX) != icu_version();
}

static void take_case(struct reader *r, size_t width, struct expr *e)
{
    size_t result_count;

    e->case_when.operand = take_optional_expr(r, width);
    e->case_when.shares_operand = e->case_when.operand != NULL;
    e->case_when.conditions = take_exprs(r, width, &e->case_when.count);
    e->case_when.results = take_exprs(r, width, &result_count);
    e->case_when.otherwise = take_expr(r, width);
    r->is_bad |= result_count != e->case_when.count;
}

static void take_binary(struct reader *r, size_t width, struct expr *e)
{
    e->binary.op = operator_by_oid((uint32_t)take_number(r, UINT32_MAX));
    e->binary.negated = take_flag(r);
    e->binary.all = take_flag(r);
    e->binary.left = take_expr(r, width);
    e->binary.right = take_expr(r, width);
    r->is_bad |= e->binary.op == NULL || !operator_is_portable(e->binary.op);
}

static void take_body(struct reader *r, size_t width, struct expr *e)
{
    switch (e->kind) {
    case EXPR_CONST:
        take_value(r, type_by_oid(e->type), &e->constant.value, &e->constant.is_null);
        break;
    case EXPR_SLOT:
        e->slot.position = (int)take_number(r, INT32_MAX);
        r->is_bad |= (size_t)e->slot.position >= width;
        break;
    case EXPR_CALL:
        take_call(r, width, e);
        break;
    case EXPR_CAST:
        e->cast.method = (enum cast_method)take_number(r, INT8_MAX);
        e->cast.arg = take_expr(r, width);
        r->is_bad |= !cast_is_portable(e->cast.method);
        break;
    case EXPR_AND:
    case EXPR_OR:
    case EXPR_COALESCE:
    case EXPR_MINMAX:
    case EXPR_ARRAY:
        e->list.greatest = take_flag(r);
        e->list.args = take_exprs(r, width, &e->list.count);
        break;
    case EXPR_NOT:
    case EXPR_NULL_TEST:
    case EXPR_BOOL_TEST:
        e->unary.negated = take_flag(r);
        e->unary.test = (enum bool_test)take_number(r, TEST_NOT_UNKNOWN);
        e->unary.arg = take_expr(r, width);
        break;
    case EXPR_CASE:
        take_case(r, width, e);
        break;
    case EXPR_NULLIF:
    case EXPR_DISTINCT:
    case EXPR_ARRAY_OP:
        take_binary(r, width, e);
        break;
    default:
        break;
    }
}

struct expr *take_optional_expr(struct reader *r, size_t width)
{
    size_t       code = (size_t)take_number(r, ARRAY_LEN(kinds));
    struct expr *e;

    r->is_bad |= code != 0 && r->depth >= DEPTH_MAX;
    if (code == 0 || r->is_bad)
        return NULL;
    e = expr_new(r->a, kinds[code - 1], take_type(r)->oid, -1, -1);
    e->typmod = (int32_t)unzigzag(take_number(r, UINT32_MAX));
    e->collation = (uint32_t)take_number(r, UINT32_MAX);
    e->is_ascii = take_flag(r);
    r->depth++;
    take_body(r, width, e);
    r->depth--;
    return e;
}
