#include "sql/exec/table_exclusion.h"

#include <xxhash.h>

#include "base/assert.h"
#include "range/keys.h"
#include "sql/exec/disclose.h"
#include "sql/exec/table_build.h"
#include "sql/exec/table_internal.h"
#include "sql/exec/term_search.h"

enum { BUCKET_MARK = 0xff }; /* no entry begins so */

/* The search for a row that conflicts with one other. */
struct probe {
    struct table              *table;
    size_t                     index;
    const struct index_layout *ix;
    slice                      own_key; /* empty: the row is not written */
    struct entry               own;
    /* Results, in table->scratch. */
    bool                       found;
    slice                      other_key;
    struct entry               other;
};

bool operator_is_equality(uint32_t oid)
{
    const struct operator_def *op = operator_by_oid(oid);

    return op != NULL && op->order == '=';
}

static bool is_exclusion(const struct probe *p)
{
    return p->ix->desc->enforces == CONSTRAINT_EXCLUSION;
}

static bool needs_equal(const struct probe *p, size_t part)
{
    return !is_exclusion(p) || (operator_is_equality(p->ix->desc->parts[part].exclusion_operator) &&
                                p->ix->parts[part].type->key_encode != NULL);
}

/* own.exists is false if the row can conflict with none. */
static status probe_init(struct probe *p, struct table *t, size_t index,
                         const struct table_row *row)
{
    p->table = t;
    p->index = index;
    p->ix = &t->layout->indexes[index];
    p->own_key = row != NULL ? row->key : SLICE_EMPTY;
    p->found = false;
    TRY_RETURN(entry_compute(t, index, row, &p->own));
    p->own.exists &= !p->own.has_null || p->ix->desc->nulls_not_distinct;
    return STATUS_OK;
}

static status lock_bucket(const struct probe *p, enum lock_wait wait, bool *skipped)
{
    struct table *t = p->table;

    buf_reset(&t->value);
    for (size_t i = 0; i < p->ix->part_count; i++)
        if (needs_equal(p, i))
            table_encode_part(&p->ix->parts[i], false, p->own.values[i], p->own.nulls[i], &t->value,
                              NULL);
    buf_reset(&t->key);
    buf_append_slice(&t->key, p->ix->prefix);
    buf_put_u8(&t->key, BUCKET_MARK);
    buf_put_ordered_u64(&t->key, XXH3_64bits(t->value.data, t->value.size));
    return txn_lock(t->txn, buf_slice(&t->key), LOCK_UPDATE, wait, skipped);
}

/* ---- one candidate ---- */

/* The newest version, in t->scratch. */
static status get_current(struct table *t, slice row_key, struct table_row *row, bool *found)
{
    struct table_scan  scan = {.index = &t->layout->indexes[0],
                               .start = row_key,
                               .end = key_next(t->scratch, row_key),
                               .is_current = true};
    struct txn_cursor *cursor;
    slice              key, value;
    status             st;

    TRY_RETURN(table_scan_open(t, &scan, &cursor));
    st = txn_cursor_next(cursor, &key, &value);
    *found = st_ok(st);
    if (*found) {
        table_row_init(t->layout, t->scratch, row);
        st = table_decode_entry(t->layout, scan.index, t->scratch, arena_copy(t->scratch, key),
                                arena_copy(t->scratch, value), NULL, row);
    }
    txn_cursor_close(cursor);
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

/* The part's operator over two slots. */
static status compile_operator(const struct probe *p, size_t part, struct eval **out)
{
    struct arena              *a = p->table->arena;
    const struct operator_def *op = operator_by_oid(p->ix->desc->parts[part].exclusion_operator);
    struct expr               *call = expr_new(a, EXPR_CALL, OID_BOOL, -1, -1);

    if (op == NULL)
        return status_new(ST_CORRUPT, "index \"%s\" has an unknown operator", p->ix->desc->name);
    call->call.op = op;
    call->call.fn = op->fn;
    call->call.arg_count = 2;
    call->call.args = ARENA_ARRAY(a, struct expr *, 2);
    for (int side = 0; side < 2; side++) {
        call->call.args[side] = expr_new(a, EXPR_SLOT, p->ix->parts[part].type->oid, -1, -1);
        call->call.args[side]->slot.position = side;
    }
    return eval_compile(&p->table->eval, call, out);
}

/* Equal values have equal keys, whatever the collation. */
static bool have_equal_keys(struct probe *p, size_t part)
{
    struct table *t = p->table;

    buf_reset(&t->value);
    buf_reset(&t->value_old);
    table_encode_part(&p->ix->parts[part], false, p->own.values[part], false, &t->value, NULL);
    table_encode_part(&p->ix->parts[part], false, p->other.values[part], false, &t->value_old,
                      NULL);
    return slice_eq(buf_slice(&t->value), buf_slice(&t->value_old));
}

static status parts_conflict(struct probe *p, size_t part, bool *out)
{
    struct eval **test = &p->table->evals[p->index].exclusions[part];
    const datum   values[] = {p->other.values[part], p->own.values[part]};
    const bool    nulls[] = {false, false};

    if (needs_equal(p, part)) {
        *out = have_equal_keys(p, part);
        return STATUS_OK;
    }
    if (*test == NULL)
        TRY_RETURN(compile_operator(p, part, test));
    return eval_condition(*test, &(struct eval_row){.values = values, .nulls = nulls},
                          p->table->scratch, out);
}

static status try_candidate(struct probe *p, slice row_key)
{
    struct table_row row;

    TRY_RETURN(sql_turn(p->table->c));
    if (slice_eq(row_key, p->own_key))
        return STATUS_OK;
    p->found = true;
    p->other_key = arena_copy(p->table->scratch, row_key);
    if (!is_exclusion(p))
        return STATUS_OK; /* its entry has the same key */
    TRY_RETURN(get_current(p->table, p->other_key, &row, &p->found));
    TRY_RETURN(entry_compute(p->table, p->index, p->found ? &row : NULL, &p->other));
    p->found = p->other.exists && !p->other.has_null;
    for (size_t i = 0; p->found && i < p->ix->part_count; i++)
        TRY_RETURN(parts_conflict(p, i, &p->found));
    return STATUS_OK;
}

/* ---- finding candidates ---- */

/* Try the rows of the entries that begin with `start`. */
static status search_span(struct probe *p, const struct index_layout *ix, slice start)
{
    struct table      *t = p->table;
    struct table_scan  scan = {.index = ix, .start = start, .is_current = true};
    const bool        *wanted = ARENA_ARRAY(t->scratch, bool, t->layout->column_count + 1);
    struct txn_cursor *cursor;
    struct table_row   row;
    slice              key, value;
    status             st;

    if (start.size > 0)
        scan.end = key_prefix_end(t->scratch, start);
    table_row_init(t->layout, t->scratch, &row);
    TRY_RETURN(table_scan_open(t, &scan, &cursor));
    do {
        TRY(st, txn_cursor_next(cursor, &key, &value), done);
        TRY(st, table_decode_entry(t->layout, ix, t->scratch, key, value, wanted, &row), done);
        TRY(st, try_candidate(p, row.key), done);
    } while (!p->found);
done:
    txn_cursor_close(cursor);
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

static status search_ordered(struct probe *p)
{
    struct table *t = p->table;
    size_t        count = 0;

    while (count < p->ix->part_count && needs_equal(p, count))
        count++;
    buf_reset(&t->value);
    table_encode_parts(p->ix, p->own.values, p->own.nulls, count, &t->value, NULL);
    return search_span(p, p->ix, arena_copy(t->scratch, buf_slice(&t->value)));
}

static status search_inverted(struct probe *p)
{
    struct term_operand   operands[INDEX_KEY_PARTS_MAX];
    struct term_condition conditions[INDEX_KEY_PARTS_MAX];
    struct term_request   request = {.index = p->ix, .conditions = conditions, .is_current = true};
    struct term_search   *search;
    slice                 row_key;
    status                st;

    for (size_t i = 0; i < p->ix->part_count; i++) {
        const struct operator_def *op = operator_by_oid(p->ix->desc->parts[i].exclusion_operator);
        const char                *name =
            op != NULL ? terms_operator(p->ix->parts[i].terms, op->name, false) : NULL;

        operands[i] = (struct term_operand){name, p->ix->parts[i].type, p->own.values[i]};
        if (name != NULL)
            conditions[request.condition_count++] = (struct term_condition){i, &operands[i], 1};
    }
    TRY_RETURN(term_search_open(p->table, &request, p->table->scratch, &search));
    if (search == NULL)
        return search_span(p, &p->table->layout->indexes[0], SLICE_EMPTY);
    do {
        st = term_search_next(search, &row_key);
        if (st_ok(st))
            st = try_candidate(p, row_key);
    } while (st_ok(st) && !p->found);
    term_search_close(search);
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

static status search(struct probe *p)
{
    return index_is_inverted(p->ix->desc) ? search_inverted(p) : search_ordered(p);
}

/* ---- verdicts ---- */

static status exclusion_violation(const struct probe *p, bool in_build)
{
    const struct table    *t = p->table;
    const char            *name = p->ix->desc->name;
    SCOPED(buf) struct buf own = {0}, other = {0};
    status                 st = status_new(ST_EXCLUSION_VIOLATION, "%s exclusion constraint \"%s\"",
                           in_build ? "could not create" : "conflicting key value violates", name);

    if (may_disclose_key(t->c, t->layout, p->ix)) {
        table_describe_key(t->c, t->layout, p->ix, p->own.values, p->own.nulls, &own);
        table_describe_key(t->c, t->layout, p->ix, p->other.values, p->other.nulls, &other);
        st = status_detail(st, "Key %s conflicts with %skey %s.", buf_cstr(&own),
                           in_build ? "" : "existing ", buf_cstr(&other));
    } else {
        st = status_detail(st, "Key conflicts %s.", in_build ? "exist" : "with existing key");
    }
    return status_object_names(st, table_schema_name(t->c, t->layout->desc), t->layout->desc->name,
                               NULL, NULL, name);
}

static status refuse_conflict(struct probe *p, bool in_build)
{
    if (!p->own.exists)
        return STATUS_OK;
    if (!in_build)
        TRY_RETURN(lock_bucket(p, LOCK_WAIT, NULL));
    TRY_RETURN(search(p));
    if (!p->found)
        return STATUS_OK;
    if (is_exclusion(p))
        return exclusion_violation(p, in_build);
    return in_build ? duplicate_in_build(p->table, p->ix, &p->own)
                    : unique_violation(p->table, p->ix, &p->own);
}

status exclusion_check(struct table *t, size_t index, const struct table_row *old,
                       const struct table_row *row, bool *is_open)
{
    struct probe gone, p;
    bool         skipped;

    if (is_open != NULL)
        *is_open = false;
    TRY_RETURN(probe_init(&gone, t, index, old));
    TRY_RETURN(probe_init(&p, t, index, row));
    if (slice_eq(gone.own_key, p.own_key) && entries_are_same(p.ix, &gone.own, &p.own))
        return STATUS_OK;
    /* This lets a later writer wait and see whether the old row goes. Without the lock it fails for
     * that row, which is right too. */
    if (gone.own.exists)
        TRY_RETURN(lock_bucket(&gone, LOCK_SKIP, &skipped));
    if (is_open == NULL || !p.own.exists)
        return refuse_conflict(&p, false);
    TRY_RETURN(lock_bucket(&p, LOCK_SKIP, &skipped));
    if (!skipped)
        TRY_RETURN(search(&p));
    *is_open = skipped || p.found;
    return STATUS_OK;
}

status exclusion_decide(struct table *t, size_t index, slice row_key)
{
    struct table_row row;
    struct probe     p;
    bool             found;

    arena_reset(t->scratch);
    TRY_RETURN(get_current(t, row_key, &row, &found));
    TRY_RETURN(probe_init(&p, t, index, found ? &row : NULL));
    return refuse_conflict(&p, false);
}

status exclusion_probe(struct table *t, size_t index, const struct table_row *row, struct arena *a,
                       struct table_conflict *out)
{
    struct probe   p;
    struct txn_row lock;

    TRY_RETURN(probe_init(&p, t, index, row));
    p.own_key = SLICE_EMPTY;
    if (!p.own.exists)
        return STATUS_OK;
    TRY_RETURN(lock_bucket(&p, LOCK_WAIT, NULL));
    TRY_RETURN(search(&p));
    if (!p.found)
        return STATUS_OK;
    *out = (struct table_conflict){.found = true, .row_key = arena_copy(a, p.other_key)};
    if (txn_isolation(t->txn) == TXN_READ_COMMITTED)
        return STATUS_OK;
    /* The transaction continues with what it has learned, so the row must be in its snapshot. */
    TRY_RETURN(table_get_for(t, out->row_key, LOCK_KEY_SHARE, LOCK_WAIT, a, NULL, &lock));
    return lock.found ? STATUS_OK
                      : status_new(ST_SERIALIZATION,
                                   "could not serialize access due to concurrent update");
}

static status prove_row(void *arg, const struct table_row *row, struct arena *a)
{
    struct probe *p = arg;

    (void)a;
    arena_reset(p->table->scratch);
    TRY_RETURN(probe_init(p, p->table, p->index, row));
    return refuse_conflict(p, true);
}

status exclusion_prove(struct table *t, size_t index)
{
    struct probe p = {.table = t, .index = index};

    TRY_RETURN(table_catch_up(t));
    return table_read_piece(t, &(struct table_piece){0}, NULL, prove_row, &p);
}
