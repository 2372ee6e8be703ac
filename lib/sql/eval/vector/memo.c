/* The memo is a direct-mapped cache from codes or integers to results. Results are integers while
 * they fit that form, else codes of a dictionary of the memo's own. */
#include "sql/eval/vector/memo.h"

#include <string.h>

#include "base/arena_child.h"
#include "sql/eval/eval_internal.h"
#include "sql/eval/vector/loops.h"
#include "sql/knobs.h"
#include "sql/types/number/numeric_small.h"
#include "sql/types/user.h"

enum {
    ENTRIES_MAX = 4096, /* eleven years of dates */
    RESULTS_SIZE_MAX = 1 << 20,
};

struct entry {
    int64_t key; /* if empty: a key that maps to another entry */
    int64_t result;
};

struct memo {
    struct eval       *e;
    const struct expr *slot;
    struct arena      *owner;
    datum             *row_values; /* the row on which `e` is computed */
    bool              *row_nulls;
    uint64_t           offered, rows, misses;
    bool               has_given_up;
    /* The kind of the keys. */
    enum vector_form   key_form;   /* VECTOR_DATUMS: nothing yet */
    uint64_t           key_domain; /* the dictionary's id, or the scale */
    /* An extra entry at the end is for null. */
    struct entry      *entries;
    bool              *entry_nulls;
    size_t             size, capacity;
    bool               has_null_result, knows_null;
    /* Results as integers. */
    bool               gives_ints, has_int;
    unsigned           scale;
    int64_t            low, high;
    /* Results as codes. */
    struct arena      *results; /* NULL before the first */
    datum             *values;
    size_t             value_count, value_capacity;
    struct dictionary  dictionary;
};

/* ---- which expressions ---- */

struct slot_search {
    const struct eval_context *ec;
    const struct expr         *slot;
};

static bool is_repeatable(const struct eval_context *ec, const struct expr *e)
{
    effect_set refused = EFFECT_ROUTINE | EFFECT_VOLATILE | EFFECT_HIDDEN;

    if (ec->changes_settings || ec->is_reused)
        refused |= EFFECT_STABLE;
    return (expr_own_effects(e) & refused) == 0;
}

static bool find_slot(struct expr **place, void *ctx)
{
    struct slot_search *s = ctx;
    const struct expr  *e = *place;

    switch (e->kind) {
    case EXPR_SLOT:
        s->slot = s->slot != NULL ? s->slot : e;
        return s->slot->slot.position == e->slot.position;
    case EXPR_PARAM:
        return !s->ec->params_vary;
    case EXPR_OUTER:
    case EXPR_SUBQUERY:
        return false;
    case EXPR_CAST: /* the constraints of a domain may call anything */
        if (e->cast.method != CAST_RELABEL && e->type >= OID_FIRST_USER_TYPE)
            return false;
        FALLTHROUGH;
    default:
        return is_repeatable(s->ec, e) && expr_walk_children(*place, find_slot, ctx);
    }
}

const struct expr *memo_slot_of(const struct eval *e)
{
    struct expr       *x = (struct expr *)(uintptr_t)e->expr; /* the walk does not modify it */
    struct slot_search s = {.ec = e->context};

    return find_slot(&x, &s) ? s.slot : NULL;
}

struct memo *memo_new(struct arena *owner, struct eval *e, const struct expr *slot)
{
    struct memo *m = ARENA_NEW(owner, struct memo);

    m->e = e;
    m->slot = slot;
    m->owner = owner;
    m->gives_ints = vector_form_of(e->expr->type) == VECTOR_INTS;
    return m;
}

/* ---- entries ---- */

static void clear(struct memo *m, size_t key_count)
{
    for (m->size = 2; m->size < MIN(key_count, (size_t)ENTRIES_MAX);)
        m->size *= 2;
    if (m->row_values == NULL) {
        m->row_values = ARENA_ARRAY(m->owner, datum, (size_t)m->slot->slot.position + 1);
        m->row_nulls = ARENA_ARRAY(m->owner, bool, (size_t)m->slot->slot.position + 1);
    }
    if (m->size > m->capacity) {
        m->capacity = m->size;
        m->entries = ARENA_ARRAY(m->owner, struct entry, m->size + 1);
        m->entry_nulls = ARENA_ARRAY(m->owner, bool, m->size + 1);
    }
    for (size_t i = 0; i < m->size; i++)
        m->entries[i].key = (int64_t)i + 1;
    m->has_null_result = m->knows_null = m->has_int = false;
    m->low = m->high = 0;
    m->scale = 0;
    if (m->results != NULL)
        arena_reset(m->results);
    m->values = NULL;
    m->value_count = m->value_capacity = 0;
    m->dictionary = (struct dictionary){0};
}

/* False: the result does not fit the integers so far. */
static bool keep_int(struct memo *m, datum v, int64_t *out)
{
    uint32_t type = type_base_oid(m->e->expr->type);
    unsigned scale = 0;

    if (type != OID_NUMERIC)
        *out = type == OID_BOOL ? v.b : v.i;
    else if (!numeric_get_small(v.s, out, &scale) || scale > VECTOR_SCALE_MAX ||
             (m->has_int && scale != m->scale))
        return false;
    m->low = m->has_int ? MIN(m->low, *out) : *out;
    m->high = m->has_int ? MAX(m->high, *out) : *out;
    m->scale = scale;
    m->has_int = true;
    return true;
}

static status keep_code(struct memo *m, datum v, int64_t *out)
{
    if (m->results == NULL)
        m->results = arena_new_owned(m->owner);
    if (m->e->type == NULL || m->e->type->datum_kind == DATUM_SLICE)
        TRY_RETURN(arena_try_copy(m->results, v.s, &v.s));
    ARENA_GROW(m->results, m->values, m->value_count, m->value_capacity);
    m->values[m->value_count] = v;
    *out = (int64_t)m->value_count++;
    m->has_given_up = arena_size(m->results) > RESULTS_SIZE_MAX;
    return STATUS_OK;
}

/* Compute the result for a row, into an entry. NO_DATA: the memo cannot keep it. */
static NOINLINE status fill(struct memo *m, const struct vector *column, size_t row, size_t at,
                            struct arena *a)
{
    size_t position = (size_t)m->slot->slot.position;
    datum  v;
    bool   null;

    m->misses++;
    m->row_nulls[position] = vector_is_null(column, row);
    if (!m->row_nulls[position])
        m->row_values[position] = vector_value(column, row, a);
    TRY_RETURN(eval_one(m->e, &(struct eval_row){.values = m->row_values, .nulls = m->row_nulls}, a,
                        &v, &null));
    TRY_RETURN(sql_maybe_yield(m->e->context->c));
    m->entry_nulls[at] = null;
    m->has_null_result |= null;
    if (null)
        return STATUS_OK;
    if (!m->gives_ints) {
        TRY_RETURN(keep_code(m, v, &m->entries[at].result));
        return m->has_given_up ? STATUS_NO_DATA : STATUS_OK;
    }
    m->gives_ints = keep_int(m, v, &m->entries[at].result);
    return m->gives_ints ? STATUS_OK : STATUS_NO_DATA;
}

#define LOOK_UP(keys)                                                                              \
    FOR_LIVE(rows, row, {                                                                          \
        int64_t key = (int64_t)(keys)[row];                                                        \
        size_t  at = (size_t)key & mask;                                                           \
                                                                                                   \
        if (UNLIKELY(entries[at].key != key)) {                                                    \
            TRY_RETURN(fill(m, column, row, at, a));                                               \
            entries[at].key = key;                                                                 \
        }                                                                                          \
        results[row] = entries[at].result;                                                         \
        nulls[row] = entry_nulls[at];                                                              \
    })

static status look_up(struct memo *m, const struct vector *column, struct live_rows live,
                      struct arena *a, int64_t *results, bool *nulls)
{
    struct live_rows rows = rows_by_null(live, column->nulls, false, a);
    struct entry    *entries = m->entries;
    const bool      *entry_nulls = m->entry_nulls;
    size_t           mask = m->size - 1;

    if (column->form == VECTOR_CODES) {
        const uint32_t *codes = column->codes;

        LOOK_UP(codes);
    } else {
        const int64_t *ints = column->ints;

        LOOK_UP(ints);
    }
    if (rows.count == live.count)
        return STATUS_OK;
    rows = rows_by_null(live, column->nulls, true, a);
    if (!m->knows_null)
        TRY_RETURN(fill(m, column, live_row(rows, 0), m->size, a));
    m->knows_null = true;
    FOR_LIVE(rows, row, {
        results[row] = entries[m->size].result;
        nulls[row] = entry_nulls[m->size];
    });
    return STATUS_OK;
}

static void give(struct memo *m, const int64_t *results, const bool *nulls, struct live_rows live,
                 struct arena *a, struct vector *out)
{
    uint32_t *codes;

    *out = (struct vector){.type = m->e->expr->type, .nulls = m->has_null_result ? nulls : NULL};
    if (m->gives_ints) {
        out->form = VECTOR_INTS;
        out->ints = results;
        out->low = m->low;
        out->high = m->high;
        out->has_bounds = true;
        out->scale = (uint8_t)m->scale;
        return;
    }
    if (m->dictionary.id == 0 || m->dictionary.count != m->value_count)
        m->dictionary = (struct dictionary){++m->e->context->batches, m->value_count, m->values};
    codes = VECTOR_ARRAY(a, uint32_t, live);
    FOR_LIVE(live, row, codes[row] = (uint32_t)results[row]);
    out->form = VECTOR_CODES;
    out->codes = codes;
    out->dictionary = &m->dictionary;
}

status memo_compute(struct memo *m, const struct vector *column, struct live_rows live,
                    struct arena *a, struct vector *out, bool *is_done)
{
    struct vector keys = *column;
    uint64_t      domain;
    int64_t      *results;
    bool         *nulls;
    status        st;

    *is_done = false;
    m->offered += live.count;
    m->has_given_up |= KNOB_REACHED(m->rows, MEMO_TRIAL_ROWS) && m->misses * 2 > m->rows;
    if (m->has_given_up ||
        (keys.form != VECTOR_CODES &&
         (!KNOB_REACHED(m->offered, MEMO_ROWS_MIN) || !vector_to_ints(&keys, live, a))))
        return STATUS_OK;
    domain = keys.form == VECTOR_CODES ? keys.dictionary->id : keys.scale;
    if (keys.form != m->key_form || domain != m->key_domain)
        clear(m, keys.form == VECTOR_CODES ? keys.dictionary->count : ENTRIES_MAX);
    m->key_form = keys.form;
    m->key_domain = domain;
    m->rows += live.count;
    results = VECTOR_ARRAY(a, int64_t, live);
    nulls = ARENA_ARRAY(a, bool, live.size);
    st = look_up(m, &keys, live, a, results, nulls);
    if (!st_ok(st)) {
        m->key_form = VECTOR_DATUMS; /* an entry is half written */
        return st == STATUS_NO_DATA ? STATUS_OK : st;
    }
    give(m, results, nulls, live, a, out);
    *is_done = true;
    return STATUS_OK;
}
