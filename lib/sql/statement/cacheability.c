#include "sql/statement/cacheability.h"

#include "sql/bind/walk.h"
#include "sql/types/type.h"
#include "sql/types/user.h"

enum { KEY_SIZE_MAX = 64 << 10 };

/* ---- keys: each function returns false if the key would be too large ---- */

static bool put_bytes(struct buf *key, slice bytes)
{
    if (key->size + bytes.size > KEY_SIZE_MAX)
        return false;
    buf_put_sized(key, bytes);
    return true;
}

/* Equal values may print differently, like 1.0 and 1.00, so this takes their representation. */
static bool put_value(struct buf *key, uint32_t type, datum v, bool is_null)
{
    static const size_t sizes[] = {[DATUM_BOOL] = sizeof v.b,
                                   [DATUM_INT] = sizeof v.i,
                                   [DATUM_FLOAT] = sizeof v.f,
                                   [DATUM_INTERVAL] = sizeof v.iv,
                                   [DATUM_UUID] = sizeof v.uuid};
    enum datum_kind     kind;

    buf_put_u32le(key, type);
    buf_put_u8(key, is_null);
    if (is_null)
        return put_bytes(key, SLICE_EMPTY);
    kind = type_by_oid(type)->datum_kind;
    return put_bytes(key, kind == DATUM_SLICE ? v.s : slice_make(&v, sizes[kind]));
}

static enum cache_outcome put_setting(struct sql_context *c, slice name, struct buf *key)
{
    SCOPED(arena) struct arena *a = arena_new(key->heap, NULL);
    const char                 *value = NULL;
    status                      st = c->setting_get(c, name, a, &value);

    if (!st_ok(st)) { /* the query reports it, if it reaches the call */
        st_clear(st);
        return CACHE_FUNCTION;
    }
    buf_put_u8(key, value == NULL);
    return value == NULL || put_bytes(key, slice_cstr(value)) ? CACHE_MISS : CACHE_LARGE;
}

enum cache_outcome cache_key_append(struct sql_context *c, const struct prepared *p,
                                    const struct plan_values *params, struct buf *out)
{
    const struct cacheability *k = p->planned->cacheability;
    bool                       fits = put_bytes(out, p->text) && put_bytes(out, k->constants);
    enum cache_outcome         outcome;

    buf_put_u8(out, p->is_shape);
    buf_put_varint(out, params->count);
    for (size_t i = 0; fits && i < params->count; i++)
        fits = put_value(out, p->param_types[i], params->values[i], params->nulls[i]);
    outcome = fits ? CACHE_MISS : CACHE_LARGE;
    for (size_t i = 0; outcome == CACHE_MISS && i < k->setting_count; i++)
        outcome = put_setting(c, k->settings[i], out);
    return outcome;
}

/* ---- functions ---- */

/* Stable built-in functions that depend only on the plan environment and the catalog. */
static bool is_listed(const struct function *fn)
{
    static const char *const names[] = {"anytextcat",
                                        "array_to_json",
                                        "array_to_string",
                                        "concat",
                                        "concat_ws",
                                        "current_database",
                                        "current_user",
                                        "date",
                                        "date_part",
                                        "date_trunc",
                                        "extract",
                                        "format",
                                        "generate_series",
                                        "json_agg",
                                        "json_build_array",
                                        "json_build_object",
                                        "json_object_agg",
                                        "jsonb_agg",
                                        "jsonb_build_array",
                                        "jsonb_build_object",
                                        "phraseto_tsquery",
                                        "plainto_tsquery",
                                        "row_to_json",
                                        "session_user",
                                        "textanycat",
                                        "timestamp",
                                        "timestamptz",
                                        "to_char",
                                        "to_json",
                                        "to_jsonb",
                                        "to_tsquery",
                                        "to_tsvector",
                                        "websearch_to_tsquery"};

    for (size_t i = 0; i < ARRAY_LEN(names); i++)
        if (strcmp(fn->name, names[i]) == 0)
            return true;
    return false;
}

/* A stable built-in operator depends only on settings, such as the time zone. */
static bool is_repeatable_operator(const struct operator_def *op)
{
    return op->user == NULL && op->fn->volatility != VOLATILITY_VOLATILE;
}

/* A user-defined type may contain a domain, whose constraints can call anything. The input of a
 * date reads the clock for 'now'. */
static bool is_repeatable_cast(const struct expr *e)
{
    const struct type *to = type_by_oid(e->type);

    if (type_oid_is_user(e->type))
        return to->kind == TYPE_ENUM;
    return to->category == 'S' || expr_own_volatility(e) == VOLATILITY_IMMUTABLE;
}

/* Whether the node has the same value for the same inputs and the same key. */
static bool is_repeatable(const struct expr *e)
{
    const struct function *fn = expr_function(e);

    /* hstore declares its function immutable, although it parses dates and checks domains. */
    if (fn != NULL && (fn->user != NULL || strcmp(fn->name, "populate_record") == 0))
        return false;
    if (e->kind == EXPR_CAST)
        return is_repeatable_cast(e);
    for (size_t i = 0; e->kind == EXPR_ROW_COMPARE && i < e->row_compare.count; i++)
        if (!is_repeatable_operator(e->row_compare.ops[i]))
            return false;
    if (fn == NULL || fn->volatility == VOLATILITY_IMMUTABLE)
        return true;
    if (e->kind == EXPR_CALL && e->call.op != NULL)
        return is_repeatable_operator(e->call.op);
    return fn->volatility == VOLATILITY_STABLE && is_listed(fn);
}

static bool reads_named_setting(const struct expr *e)
{
    return e->kind == EXPR_CALL && e->call.fn->user == NULL &&
           strcmp(e->call.fn->name, "current_setting") == 0 &&
           e->call.args[0]->kind == EXPR_CONST && !e->call.args[0]->constant.is_null;
}

/* ---- queries ---- */

struct survey {
    struct cacheability *result;
    struct arena        *arena;
    struct buf           constants;
};

static enum walk_step refuse(struct survey *s, enum cache_outcome reason)
{
    s->result->outcome = reason;
    return WALK_STOP;
}

static enum walk_step survey_expr(struct expr **place, UNUSED int depth, void *survey)
{
    struct survey       *s = survey;
    struct cacheability *k = s->result;
    const struct expr   *e = *place;

    if (e->kind == EXPR_CONST &&
        !put_value(&s->constants, e->type, e->constant.value, e->constant.is_null))
        return refuse(s, CACHE_LARGE);
    if (!reads_named_setting(e))
        return is_repeatable(e) ? WALK_INTO : refuse(s, CACHE_FUNCTION);
    ARENA_GROW(s->arena, k->settings, k->setting_count, k->setting_capacity);
    k->settings[k->setting_count++] = e->call.args[0]->constant.value.s;
    return WALK_INTO;
}

static enum walk_step survey_query(struct query *q, UNUSED int depth, void *survey)
{
    struct survey *s = survey;

    if (query_writes(q) || q->lock_count > 0 || q->rule_action_count > 0)
        return refuse(s, CACHE_LOCKS);
    for (size_t i = 0; i < q->table_count; i++) {
        const struct table_ref *t = q->tables[i];

        s->result->hides_rows |= t->visible != NULL || t->has_secrets;
        if (t->kind != TABLE_REF_RELATION)
            continue;
        if (t->table->virtual_table != NULL || t->table->kind != RELATION_TABLE)
            return refuse(s, CACHE_SYSTEM);
        if (t->function != NULL) /* TABLESAMPLE */
            return refuse(s, CACHE_FUNCTION);
    }
    return WALK_INTO;
}

const struct cacheability *cacheability_of(const struct planned *p)
{
    struct cacheability *k = ARENA_NEW(p->arena, struct cacheability);
    struct survey        s = {k, p->arena, {.heap = arena_heap(p->arena)}};

    k->outcome = p->table_count == 0       ? CACHE_NO_TABLE
                 : p->has_unstable_literal ? CACHE_FUNCTION
                                           : CACHE_MISS;
    if (walk_query(p->query, 0, &(struct walker){survey_expr, survey_query, &s}))
        k->constants = arena_copy(p->arena, buf_slice(&s.constants));
    buf_deinit(&s.constants);
    return k;
}
