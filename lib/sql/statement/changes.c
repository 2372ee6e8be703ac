/* linera_changes(): the changes of a table's rows between two timestamps
 * (docs/design/19-history.md).
 *
 * The versions of the table's descriptor divide time into *periods*. While the storage stays the
 * same, the changes are the MVCC versions of the rows. Where a commit replaces the storage, they
 * come from storage_diff.h. */
#include "retention/history.h"
#include "kv/clocks.h"
#include "range/keys.h"
#include "sql/access/historical_access.h"
#include "sql/catalog/internal.h"
#include "sql/catalog/history/historical_view.h"
#include "sql/catalog/primary_key.h"
#include "sql/exec/sorted_set.h"
#include "sql/facts.h"
#include "sql/func/implement.h"
#include "sql/statement/row_policy.h"
#include "sql/statement/storage_diff.h"
#include "sql/statement/system_time.h"
#include "sql/table/large_values.h"
#include "sql/types/datetime/hlc_value.h"
#include "sql/types/json/jsonb.h"
#include "sql/types/container/record.h"
#include "txn/historical.h"
#include "txn/versions.h"

enum { OID_TO_JSONB = 3787 };

struct period {
    hlc_ts                     first, last;
    struct arena              *arena;
    /* The context reads at `last`, which sees all enum labels of the period. */
    struct sql_context         c;
    const struct table_desc   *table; /* NULL: it did not exist */
    const struct table_layout *layout;
    struct record_shape        shape;
    struct txn                *reader; /* reads at `first`; pins the storage */
    struct kv_span             rows;
};

struct changes {
    struct sql_context   *c;
    struct arena         *arena;
    struct txn_system    *txns;
    struct sorted_set    *out;
    uint32_t              oid;
    hlc_ts                from, to;
    hlc_ts               *commits; /* of the descriptor, newest first */
    size_t                commit_count, commit_capacity;
    struct row_policy    *policy;
    struct past_policies *past_policies;
    struct period        *old, *next; /* `next` is NULL in the last period */
    /* The version that waits for its predecessor. It has no timestamp if there is none. */
    struct arena         *newer_arena, *older_arena;
    slice                 newer_key, newer_row;
    hlc_ts                newer_ts;
    bool                  has_warned; /* about a value that jsonb cannot hold */
};

/* ---- periods ---- */

static status begin_at(const struct changes *x, hlc_ts ts, uint64_t storage_id, struct txn **out)
{
    TRY_RETURN(
        txn_begin(x->txns, &(struct txn_options){.as_of = ts, .account = x->c->account}, out));
    return history_protect(*out, storage_id);
}

static void period_close(struct period *e)
{
    arena_free(e->arena);
    catalog_view_close(e->c.catalog);
    txn_free(e->c.txn);
    txn_free(e->reader);
    *e = (struct period){0};
}

/* Looks up only the descriptor. Call period_close() even after an error. */
static status period_look_up(const struct changes *x, hlc_ts ts, struct period *e)
{
    *e = (struct period){.last = ts, .c = *x->c};
    e->c.txn = NULL;
    e->c.catalog = NULL;
    TRY_RETURN(begin_at(x, ts, HISTORY_CATALOG, &e->c.txn));
    TRY_RETURN(catalog_view_open(catalog_view_catalog(x->c->catalog), e->c.txn, x->c->database_oid,
                                 &e->c.catalog));
    e->table = catalog_peek_table(e->c.catalog, x->oid);
    return STATUS_OK;
}

static status period_open(const struct changes *x, hlc_ts first, hlc_ts last, struct period *e)
{
    TRY_RETURN(period_look_up(x, last, e));
    e->first = first;
    if (e->table == NULL)
        return STATUS_OK;
    e->arena = arena_new(arena_heap(x->arena), arena_account(x->arena));
    TRY_RETURN(begin_at(x, first, e->table->storage_id, &e->reader));
    TRY_RETURN(rows_layout_new(&e->c, e->arena, e->table, &e->layout));
    e->rows = rows_span(e->arena, e->table);
    e->shape = (struct record_shape){
        .type = OID_RECORD,
        .names = ARENA_ARRAY(e->arena, const char *, e->table->column_count + 1),
        .types = ARENA_ARRAY(e->arena, uint32_t, e->table->column_count + 1)};
    for (size_t i = 0; i < e->table->column_count; i++) {
        if (e->table->columns[i].dropped)
            continue;
        e->shape.names[e->shape.count] = e->table->columns[i].name;
        e->shape.types[e->shape.count++] = e->table->columns[i].type;
    }
    return STATUS_OK;
}

/* ---- rows ---- */

static status to_jsonb(struct period *e, struct arena *a, const struct record_shape *shape,
                       const datum *values, const bool *nulls, slice *out)
{
    struct fn_call call = {.context = &e->c,
                           .fn = function_by_oid(OID_TO_JSONB),
                           .arena = a,
                           .call_arena = a,
                           .arg_count = 1,
                           .arg_types = &shape->type,
                           .result_type = OID_JSONB};
    datum          record, json;
    bool           null = false;

    TRY_RETURN(record_build_shaped(a, shape, values, nulls, &record.s));
    TRY_RETURN(call.fn->scalar(&call, &record, &null, &json, &null));
    *out = json.s;
    return STATUS_OK;
}

/* A json value may contain \u0000, half a surrogate pair or a huge number. Also, the row adds a
 * nesting level to a value that may already be at the maximum depth. */
static bool is_beyond_jsonb(status st)
{
    enum status_code code = status_code(st);

    return code == ST_UNTRANSLATABLE_CHARACTER || code == ST_INVALID_TEXT ||
           code == ST_NUMERIC_OUT_OF_RANGE || code == ST_STATEMENT_TOO_COMPLEX;
}

static void warn_of_text(struct changes *x, const char *column)
{
    if (!x->has_warned && x->c->notice != NULL)
        x->c->notice(x->c, "WARNING",
                     status_new(ST_UNTRANSLATABLE_CHARACTER,
                                "jsonb cannot hold a value of column \"%s\": it is listed as a "
                                "string with its text",
                                column));
    x->has_warned = true;
}

/* For a row that to_jsonb() has rejected. */
static status to_jsonb_with_texts(struct changes *x, struct period *e, struct arena *a,
                                  struct table_row *row, slice *out)
{
    struct record_shape shape = e->shape;

    shape.types = ARENA_ARRAY(a, uint32_t, shape.count);
    for (size_t i = 0; i < shape.count; i++) {
        struct record_shape    one = {OID_RECORD, 1,   &shape.names[i], &shape.types[i], NULL,
                                      NULL,       NULL};
        const struct type     *t = type_by_oid(e->shape.types[i]);
        SCOPED(buf) struct buf text = {.heap = arena_heap(a)};
        status                 st;

        shape.types[i] = t->oid;
        st = to_jsonb(e, a, &one, &row->values[i], &row->nulls[i], out);
        if (st_ok(st))
            continue;
        if (!is_beyond_jsonb(st))
            return st;
        st_clear(st);
        TRY_RETURN(t->output(&e->c, t, row->values[i], &text));
        TRY_RETURN(arena_try_copy(a, buf_slice(&text), &row->values[i].s));
        shape.types[i] = OID_TEXT;
        warn_of_text(x, shape.names[i]);
    }
    return to_jsonb(e, a, &shape, row->values, row->nulls, out);
}

/* As jsonb, in `a`; empty if the policies of the time `ts` or of today hide it. */
static status show_row(struct changes *x, struct period *e, struct arena *a, slice key, slice value,
                       hlc_ts ts, slice *out)
{
    struct table_row row;
    bool             is_shown = true;
    status           st;

    *out = SLICE_EMPTY;
    TRY_RETURN(sql_maybe_yield(x->c));
    table_row_init(e->layout, a, &row);
    TRY_RETURN(table_decode_entry(e->layout, &e->layout->indexes[0], a, key, value, NULL, &row));
    TRY_RETURN(large_values_fetch_as_of(e->layout, x->txns, ts, a, NULL, &row));
    if (x->past_policies != NULL)
        TRY_RETURN(past_policies_show(x->past_policies, ts, &row, &is_shown));
    if (x->policy != NULL && is_shown)
        TRY_RETURN(row_policy_shows(x->policy, e->c.catalog, e->table, &row, &is_shown));
    if (!is_shown)
        return STATUS_OK;
    for (size_t i = 0, kept = 0; i < e->table->column_count; i++) {
        row.values[kept] = row.values[i];
        row.nulls[kept] = row.nulls[i];
        kept += !e->table->columns[i].dropped;
    }
    st = to_jsonb(e, a, &e->shape, row.values, row.nulls, out);
    if (st_ok(st) || !is_beyond_jsonb(st))
        return st;
    st_clear(st);
    return to_jsonb_with_texts(x, e, a, &row, out);
}

static status emit(const struct changes *x, struct arena *a, hlc_ts ts, slice before, slice after)
{
    const char *operation = before.size == 0 ? "insert" : after.size == 0 ? "delete" : "update";
    datum       values[] = {{.s = hlc_to_numeric(a, ts)},
                            {.i = hlc_to_timestamptz(ts)},
                            {.s = slice_cstr(operation)},
                            {.s = before},
                            {.s = after}};
    bool        nulls[] = {false, false, false, before.size == 0, after.size == 0};

    return before.size == 0 && after.size == 0 ? STATUS_OK : sorted_set_add(x->out, values, nulls);
}

/* ---- within one storage ---- */

static status emit_newer(struct changes *x, slice before)
{
    hlc_ts ts = x->newer_ts;

    x->newer_ts = 0;
    return ts != 0 ? emit(x, x->older_arena, ts, before, x->newer_row) : STATUS_OK;
}

static status take_version(void *ctx, const struct kv_version *v)
{
    struct changes *x = ctx;
    struct arena   *a = x->older_arena;
    struct period  *e = x->next != NULL && v->ts == x->next->first ? x->next : x->old;
    bool            is_replaced = x->newer_ts != 0 && slice_eq(v->key, x->newer_key);
    slice           row = SLICE_EMPTY, before = SLICE_EMPTY;

    arena_reset(a);
    if (!v->is_tombstone && !v->is_base)
        TRY_RETURN(show_row(x, e, a, v->key, v->value, v->ts, &row));
    /* A row may have been visible when it was written and hidden when it was replaced. */
    if (!v->is_tombstone && is_replaced && (v->is_base || x->past_policies != NULL))
        TRY_RETURN(show_row(x, e, a, v->key, v->value, x->newer_ts - 1, &before));
    else if (is_replaced)
        before = row;
    TRY_RETURN(emit_newer(x, before));
    x->newer_key = arena_copy(a, v->key);
    x->newer_row = row;
    x->newer_ts = v->is_base ? 0 : v->ts;
    x->older_arena = x->newer_arena;
    x->newer_arena = a;
    return STATUS_OK;
}

static status list_versions(struct changes *x, hlc_ts to)
{
    TRY_RETURN(txn_scan_versions(x->old->reader, &x->old->rows, 1, to, take_version, x));
    return emit_newer(x, SLICE_EMPTY);
}

/* ---- from one storage to another ---- */

static status show_side(void *ctx, bool is_next, struct arena *a, slice key, slice value,
                        struct diff_row *out)
{
    struct changes *x = ctx;

    return show_row(x, is_next ? x->next : x->old, a, key, value,
                    is_next ? x->next->first : x->old->last, &out->image);
}

static void identify(void *ctx, bool is_next, slice row, struct buf *out)
{
    const struct changes    *x = ctx;
    const struct table_desc *t = (is_next ? x->next : x->old)->table;
    const struct index_desc *key = identifying_index(t);
    slice                    value;

    if (!have_same_key_columns(x->old->table, x->next->table))
        return;
    for (size_t i = 0; i < key->part_count; i++)
        if (jsonb_get(row, slice_cstr(t->columns[key->parts[i].column - 1].name), &value))
            buf_put_sized(out, value);
}

static status emit_difference(void *ctx, struct arena *a, struct diff_row before,
                              struct diff_row after)
{
    const struct changes *x = ctx;

    return emit(x, a, x->next->first, before.image, after.image);
}

/* The changes after the start of x->old, up to the start of x->next. */
static status list_period(struct changes *x)
{
    if (x->next != NULL && x->old->table != NULL && x->next->table != NULL &&
        x->old->table->storage_id == x->next->table->storage_id)
        return list_versions(x, x->next->first);
    if (x->old->table != NULL)
        TRY_RETURN(list_versions(x, x->old->last));
    if (x->next == NULL)
        return STATUS_OK;
    if (x->old->table != NULL)
        TRY_RETURN(history_protect(x->old->c.txn, x->old->table->storage_id));
    return storage_diff_run(
        &(struct storage_diff){.c = x->c,
                               .old = {x->old->table, x->old->c.txn, x->old->rows},
                               .next = {x->next->table, x->next->reader, x->next->rows},
                               .show = show_side,
                               .identify = identify,
                               .emit = emit_difference,
                               .ctx = x});
}

static status list_periods(struct changes *x, struct period periods[2])
{
    size_t left = x->commit_count;

    x->old = NULL;
    for (hlc_ts first = x->from;; first = x->commits[--left]) {
        bool is_last = left == 0 || x->commits[left - 1] > x->to;

        x->next = x->old == &periods[0] ? &periods[1] : &periods[0];
        period_close(x->next);
        TRY_RETURN(period_open(x, first, is_last ? x->to : x->commits[left - 1] - 1, x->next));
        if (x->old != NULL)
            TRY_RETURN(list_period(x));
        x->old = x->next;
        x->next = NULL;
        if (is_last)
            return list_period(x);
    }
}

/* ---- the table and its privileges ---- */

static status take_commit(void *ctx, const struct kv_version *v)
{
    struct changes *x = ctx;

    ARENA_GROW(x->arena, x->commits, x->commit_count, x->commit_capacity);
    if (!v->is_base)
        x->commits[x->commit_count++] = v->ts;
    return STATUS_OK;
}

static status list_commits(struct changes *x, struct txn *t, hlc_ts to)
{
    SCOPED(buf) struct buf key = {.heap = arena_heap(x->arena)};

    catalog_key_descriptor(&key, OBJECT_TABLE, x->oid);
    return txn_scan_versions(
        t, &(struct kv_span){buf_slice(&key), key_next(x->arena, buf_slice(&key))}, 1, to,
        take_commit, x);
}

static status check_table(const struct changes *x, const struct table_desc *t, bool is_dropped)
{
    if (t == NULL || (t->database_oid != 0 && t->database_oid != x->c->database_oid))
        return status_new(ST_UNDEFINED_TABLE, "relation with OID %u does not exist", x->oid);
    TRY_RETURN(access_check_history_owner(x->c->catalog, x->c->user_oid, t, is_dropped));
    if (t->kind != RELATION_TABLE || t->virtual_table != NULL)
        return status_new(ST_WRONG_OBJECT_TYPE, "\"%s\" is not a stored table", t->name);
    if (table_is_partitioned(t))
        return status_hint(status_new(ST_FEATURE_NOT_SUPPORTED,
                                      "cannot list the changes of partitioned table \"%s\"",
                                      t->name),
                           "Call it for each partition.");
    if (t->is_temporary)
        return status_new(ST_WRONG_OBJECT_TYPE, "temporary table \"%s\" has no history", t->name);
    return STATUS_OK;
}

/* Checks against the table's last descriptor. On entry `e` reads the current catalog. */
static status check_dropped(const struct changes *x, struct period *e)
{
    for (size_t i = 0; i < x->commit_count && e->table == NULL; i++) {
        period_close(e);
        TRY_RETURN(period_look_up(x, x->commits[i] - 1, e));
    }
    return check_table(x, e->table, true);
}

static status list_changes(struct changes *x, hlc_ts now, struct txn **at_from,
                           struct period periods[2])
{
    const struct table_desc *today;

    TRY_RETURN(catalog_view_validate(x->c->catalog));
    TRY_RETURN(history_follow(x->txns, catalog_permanent_version(x->c->catalog)));
    TRY_RETURN(period_look_up(x, now, &periods[0]));
    facts_note_relation(&periods[0].c, x->oid,
                        false); /* audited as a historical read, even if denied */
    today = catalog_peek_table(x->c->catalog, x->oid);
    if (today != NULL) {
        TRY_RETURN(check_table(x, today, false));
        TRY_RETURN(row_policy_new(x->c, x->arena, today, &x->policy));
    }
    TRY_RETURN(begin_at(x, x->from, HISTORY_CATALOG, at_from));
    TRY_RETURN(list_commits(x, *at_from, today != NULL ? x->to : now));
    if (today == NULL)
        TRY_RETURN(check_dropped(x, &periods[0]));
    TRY_RETURN(past_policies_open(x->c, x->arena, x->oid, x->from, x->to, &x->past_policies));
    return list_periods(x, periods);
}

/* ---- the function ---- */

static status time_argument(struct fn_call *call, const datum *args, size_t i, hlc_ts *out)
{
    uint32_t type = type_base_oid(call->arg_types[i]);

    if (type == OID_UNKNOWN || type == OID_VARCHAR)
        type = OID_TEXT;
    if (type != OID_TEXT && type != OID_INTERVAL && type != OID_TIMESTAMPTZ && type != OID_NUMERIC)
        return status_new(ST_DATATYPE_MISMATCH,
                          "a system time must be of type timestamptz, interval, numeric or text");
    return system_time_of_value(call->context, call->arena, type, args[i], out);
}

/* A timestamp above every acknowledged commit, provided that all nodes respond. */
static status take_now(struct txn_system *s, hlc_ts *out)
{
    status st =
        kv_is_alone(txn_system_kv(s)) ? STATUS_OK : kv_overtake_clocks(txn_system_kv(s), true);

    return st_ok(st) || st == STATUS_NO_DATA ? hlc_now(txn_system_clock(s), out) : st;
}

static status fill(struct fn_call *call, const datum *args)
{
    struct heap                *heap = arena_heap(call->arena);
    SCOPED(arena) struct arena *a = arena_new(heap, arena_account(call->arena));
    SCOPED(arena) struct arena *newer = arena_new(heap, arena_account(a));
    SCOPED(arena) struct arena *older = arena_new(heap, arena_account(a));
    struct changes              x = {.c = call->context,
                                     .arena = a,
                                     .txns = txn_system_of(call->context->txn),
                                     .out = call->state,
                                     .oid = (uint32_t)args[0].i,
                                     .newer_arena = newer,
                                     .older_arena = older};
    struct period               periods[2] = {{0}};
    struct txn                 *at_from = NULL;
    hlc_ts                      now;
    status                      st;

    TRY_RETURN(take_now(x.txns, &x.to));
    TRY_RETURN(time_argument(call, args, 1, &x.from));
    if (call->arg_count > 2)
        TRY_RETURN(time_argument(call, args, 2, &x.to));
    else
        x.to = MAX(x.to, x.from);
    if (x.from > x.to)
        return status_new(ST_INVALID_PARAMETER_VALUE, "the end time of linera_changes() is "
                                                      "before its start time");
    TRY_RETURN(hlc_now(txn_system_clock(x.txns), &now));
    st = list_changes(&x, now, &at_from, periods);
    period_close(&periods[0]);
    period_close(&periods[1]);
    past_policies_close(x.past_policies);
    txn_free(at_from);
    return st;
}

FN_SET(linera_changes)
{
    if (call->state == NULL)
        return status_new(ST_FEATURE_NOT_SUPPORTED, "linera_changes() can be called only in FROM");
    if (catalog_view_is_historical(call->context->catalog))
        return status_new(ST_FEATURE_NOT_SUPPORTED,
                          "linera_changes() cannot be called in a historical query");
    for (size_t i = 0; i < call->arg_count; i++)
        if (nulls[i])
            return status_hint(status_new(ST_INVALID_PARAMETER_VALUE,
                                          "an argument of linera_changes() must not be null"),
                               "Leave out the third argument to list up to the present.");
    if (*cursor == NULL)
        TRY_RETURN(fill(call, args));
    *cursor = call->state;
    return sorted_set_next(call->state, call->arena, out, out_nulls);
}
