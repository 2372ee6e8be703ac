#include "sql/statement/cacheability.h"

#include "sql/bind/walk.h"
#include "sql/types/type.h"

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

/* Whether the node has the same value for the same inputs and the same key. The key covers the plan
 * environment and the catalog. */
static bool is_repeatable(const struct expr *e)
{
    enum {
        TOLERATED = EFFECT_STABLE | EFFECT_SETTINGS | EFFECT_CATALOG | EFFECT_LOCALE |
                    EFFECT_OUTPUT | EFFECT_FAILS | EFFECT_LEAKS | EFFECT_SUBQUERY
    };

    return (expr_own_effects(e) & ~(effect_set)TOLERATED) == 0;
}

/* current_setting() of a constant. */
static bool reads_named_setting(const struct expr *e)
{
    return e->kind == EXPR_CALL && e->call.fn->effects == EFFECT_ANY_SETTING &&
           e->call.arg_count > 0 && e->call.args[0]->kind == EXPR_CONST &&
           !e->call.args[0]->constant.is_null;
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
