/* CREATE and REFRESH MATERIALIZED VIEW. Both run the stored query as the view's owner, into storage
 * that is private to the transaction. That storage then replaces the old one. With CONCURRENTLY it
 * is compared with the old one instead, so that readers are not blocked and only changed rows are
 * written. REFRESH first tries to do with the changes of the tables (refresh/refresh.h). */
#include "sql/bind/fixed_context.h"
#include "sql/catalog/replication/standby.h"
#include "sql/ddl/refresh/refresh.h"
#include "sql/ddl/shards.h"
#include "sql/ddl/view.h"

#include "sql/bind/rewrite/authorize.h"
#include "sql/facts.h"
#include "sql/catalog/statistics.h"
#include "sql/catalog/history/gc_window.h"
#include "sql/catalog/placement/storage_ids.h"
#include "sql/table/large_values.h"
#include "sql/table/table_prefetch.h"
#include "sql/exec/exec.h"
#include "txn/exempt.h"

/* One storage of the view. */
struct side {
    struct table              *table;
    const struct index_layout *key; /* CONCURRENTLY: the unique index that identifies rows */
    struct table_row           row;
};

struct refresh {
    const struct ddl *d;
    size_t            key_position; /* in the indexes; 0: not CONCURRENTLY */
    struct side       old, new_;
    struct arena     *scratch; /* of one row */
    uint64_t          row_count;
    const char       *obstacle; /* to an incremental refresh; NULL: there was none */
};

static status side_open(const struct refresh *r, const struct table_desc *t, struct side *out)
{
    TRY_RETURN(ddl_open_table(r->d, t, &out->table));
    table_row_init(table_layout_of(out->table), r->d->a, &out->row);
    out->key = &table_layout_of(out->table)->indexes[r->key_position];
    return STATUS_OK;
}

/* Compare bytewise: 1.00 must replace 1.0, and a type may lack an equality operator. */
static bool rows_are_identical(const struct refresh *r)
{
    const struct table_layout *l = table_layout_of(r->new_.table);
    SCOPED(buf) struct buf     x = {0}, y = {0};

    for (size_t i = 0; i < l->column_count; i++) {
        if (r->old.row.nulls[i] != r->new_.row.nulls[i])
            return false;
        if (r->old.row.nulls[i])
            continue;
        type_value_encode(l->types[i], r->old.row.values[i], &x);
        type_value_encode(l->types[i], r->new_.row.values[i], &y);
        if (x.size != y.size)
            return false;
    }
    return slice_eq(buf_slice(&x), buf_slice(&y));
}

/* ---- running the query ---- */

/* Two identical rows have a specific error. Any other duplicate is an ordinary unique violation. */
static status insert_distinct(struct refresh *r)
{
    struct table_conflict conflict;
    struct txn_row        lock;

    TRY_RETURN(table_insert_or_find(
        r->new_.table, &r->new_.row,
        &(struct table_arbiters){&r->new_.key->desc->oid, 1, LOCK_UPDATE, LOCK_KEEP}, r->scratch,
        &conflict));
    if (!conflict.found)
        return STATUS_OK;
    TRY_RETURN(table_get_for(r->new_.table, conflict.row_key, LOCK_UPDATE, LOCK_WAIT, r->scratch,
                             &r->old.row, &lock));
    if (lock.found)
        TRY_RETURN(table_fetch(r->new_.table, r->scratch, NULL, &r->old.row));
    if (lock.found && rows_are_identical(r))
        return status_new(ST_CARDINALITY_VIOLATION,
                          "new data for materialized view \"%s\" contains duplicate rows without "
                          "any null columns",
                          table_layout_of(r->new_.table)->desc->name);
    r->new_.row.key = SLICE_EMPTY;
    return table_insert(r->new_.table, &r->new_.row);
}

static status insert_batch(struct refresh *r, const struct batch *b)
{
    struct table_row *row = &r->new_.row;

    ASSERT(b->column_count == table_layout_of(r->new_.table)->column_count);
    for (size_t i = 0; i < batch_live_count(b); i++) {
        table_row_of_batch(b, i, row);
        arena_reset(r->scratch);
        TRY_RETURN(r->key_position != 0 ? insert_distinct(r) : table_insert(r->new_.table, row));
        r->row_count++;
    }
    return STATUS_OK;
}

static status run_plan(struct refresh *r, struct plan *plan)
{
    struct sql_context *c = r->d->c;
    struct execution   *x;
    const struct batch *b;
    status              st;

    TRY_RETURN(execution_open(c, plan, NULL, NULL, 0, c->account, false, &x));
    do {
        st = execution_next(x, 0, &b);
    } while (st_ok(st) && st_ok(st = insert_batch(r, b)));
    execution_close(x);
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

/* The view is a snapshot: what its query has read may change before the commit. */
static status run_query(struct refresh *r, const struct table_desc *t)
{
    const struct ddl  *d = r->d;
    struct txn_cursor *loose;
    bool               was_loose;
    struct query      *q;
    struct plan       *plan;
    status             st;

    TRY_RETURN(bind_materialized(d->c, d->a, t, &q));
    TRY_RETURN(query_authorize(d->c, d->a, q));
    for (size_t i = 0; i < q->access->count; i++)
        facts_note_relation(d->c, q->access->relations[i].oid, false);
    TRY_RETURN(plan_query(d->c, d->a, q, &plan));
    TRY_RETURN(side_open(r, t, &r->new_));
    TRY_RETURN(txn_take_certain_snapshot(d->c->txn));
    TRY_RETURN(txn_open_loose(d->c->txn, &loose));
    was_loose = txn_set_loose(d->c->txn, true);
    st = run_plan(r, plan);
    txn_set_loose(d->c->txn, was_loose);
    txn_cursor_close(loose);
    return st;
}

/* ---- CONCURRENTLY ---- */

static void take_key(const struct side *from, const struct side *to, datum *parts, bool *nulls)
{
    for (size_t i = 0; i < to->key->part_count; i++) {
        parts[i] = from->row.values[to->key->parts[i].column - 1];
        nulls[i] = from->row.nulls[to->key->parts[i].column - 1];
    }
}

/* Read the row of `to` with the key of the current row of `from`. A key with a null finds none. */
static status find_match(struct refresh *r, const struct side *from, struct side *to, bool *found)
{
    datum parts[INDEX_KEY_PARTS_MAX];
    bool  nulls[INDEX_KEY_PARTS_MAX];
    slice key;

    take_key(from, to, parts, nulls);
    TRY_RETURN(table_find_unique(to->table, to->key, parts, nulls, r->scratch, &key, found));
    return *found ? table_get(to->table, key, r->scratch, NULL, &to->row, found) : STATUS_OK;
}

static status delete_if_outdated(struct refresh *r)
{
    bool found;

    TRY_RETURN(find_match(r, &r->old, &r->new_, &found));
    return found && rows_are_identical(r) ? STATUS_OK : table_delete(r->old.table, &r->old.row);
}

/* The rows of the new side that are waiting for a lookup in the old side. */
struct newcomers {
    struct arena *arena;
    struct {
        slice key, value;
    } rows[EXPECTED_ROWS_MAX];
    size_t count;
};

static status take_newcomer(struct refresh *r, const struct newcomers *n, size_t position,
                            datum *parts, bool *nulls)
{
    const struct table_layout *l = table_layout_of(r->new_.table);

    arena_reset(r->scratch);
    TRY_RETURN(table_decode_entry(l, &l->indexes[0], r->scratch, n->rows[position].key,
                                  n->rows[position].value, NULL, &r->new_.row));
    TRY_RETURN(table_fetch(r->new_.table, r->scratch, NULL, &r->new_.row));
    take_key(&r->new_, &r->old, parts, nulls);
    return STATUS_OK;
}

static status expect_old_rows(struct refresh *r, const struct newcomers *n)
{
    datum                  parts[INDEX_KEY_PARTS_MAX];
    bool                   nulls[INDEX_KEY_PARTS_MAX];
    SCOPED(buf) struct buf key = {0};

    txn_expect_list(r->d->c->txn);
    for (size_t i = 0; i < n->count; i++) {
        TRY_RETURN(take_newcomer(r, n, i, parts, nulls));
        buf_reset(&key);
        table_encode_parts(r->old.key, parts, nulls, r->old.key->part_count, &key, NULL);
        table_expect_get(r->old.table, r->old.key, buf_slice(&key));
    }
    return STATUS_OK;
}

static status insert_missing(struct refresh *r, struct newcomers *n)
{
    datum parts[INDEX_KEY_PARTS_MAX];
    bool  nulls[INDEX_KEY_PARTS_MAX], found;
    slice key;

    if (table_is_remote(r->old.table))
        TRY_RETURN(expect_old_rows(r, n));
    for (size_t i = 0; i < n->count; i++) {
        TRY_RETURN(take_newcomer(r, n, i, parts, nulls));
        TRY_RETURN(
            table_find_unique(r->old.table, r->old.key, parts, nulls, r->scratch, &key, &found));
        r->new_.row.key = SLICE_EMPTY;
        if (!found)
            TRY_RETURN(table_insert(r->old.table, &r->new_.row));
        TRY_RETURN(sql_maybe_yield(r->d->c));
    }
    n->count = 0;
    arena_reset(n->arena);
    return STATUS_OK;
}

static status visit_new(struct refresh *r, slice key, slice value, void *newcomers)
{
    enum { SIZE_MAX_WAITING = 1 << 20 };
    struct newcomers *n = newcomers;

    n->rows[n->count].key = arena_copy(n->arena, key);
    n->rows[n->count++].value = arena_copy(n->arena, value);
    return n->count < EXPECTED_ROWS_MAX && arena_size(n->arena) < SIZE_MAX_WAITING
               ? STATUS_OK
               : insert_missing(r, n);
}

static status visit_old(struct refresh *r, slice key, slice value, void *unused)
{
    const struct table_layout *l = table_layout_of(r->old.table);

    (void)unused;
    arena_reset(r->scratch);
    TRY_RETURN(table_decode_entry(l, &l->indexes[0], r->scratch, key, value, NULL, &r->old.row));
    TRY_RETURN(table_fetch(r->old.table, r->scratch, NULL, &r->old.row));
    return delete_if_outdated(r);
}

static status each_row(struct refresh *r, struct side *s,
                       status (*visit)(struct refresh *, slice key, slice value, void *ctx),
                       void *ctx)
{
    const struct table_layout *l = table_layout_of(s->table);
    struct txn_cursor         *cursor;
    slice                      key, value;
    status                     st;

    txn_step_within_statement(r->d->c->txn);
    TRY_RETURN(table_scan_open(s->table, &(struct table_scan){.index = &l->indexes[0]}, &cursor));
    for (;;) {
        TRY(st, txn_cursor_next(cursor, &key, &value), done);
        TRY(st, visit(r, key, value, ctx), done);
        TRY(st, sql_maybe_yield(r->d->c), done);
    }
done:
    txn_cursor_close(cursor);
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

/* All deletions come first: a value of another unique index may pass from one row to another. */
static status delete_and_insert(struct refresh *r)
{
    SCOPED(arena) struct arena *a = arena_new(arena_heap(r->d->a), r->d->c->account);
    struct newcomers           *n = ARENA_NEW(r->d->a, struct newcomers);

    n->arena = a;
    TRY_RETURN(each_row(r, &r->old, visit_old, NULL));
    TRY_RETURN(each_row(r, &r->new_, visit_new, n));
    return insert_missing(r, n);
}

static status write_differences(struct refresh *r, const struct table_desc *before,
                                const struct table_desc *t)
{
    TRY_RETURN(side_open(r, before, &r->old));
    TRY_RETURN(table_catch_up(r->old.table));
    TRY_RETURN(run_query(r, t));
    txn_defer_begin(r->d->c->txn);
    return txn_defer_end(r->d->c->txn, delete_and_insert(r));
}

static status find_key(const struct ddl *d, const struct table_desc *t, bool skips_data,
                       size_t *position)
{
    if (t->is_unpopulated)
        return ddl_unsupported(
            "CONCURRENTLY cannot be used when the materialized view is not populated");
    if (skips_data)
        return status_new(ST_SYNTAX_ERROR,
                          "CONCURRENTLY and WITH NO DATA options cannot be used together");
    for (*position = 1; *position < t->index_count; ++*position)
        if (refresh_can_match_rows(&t->indexes[*position]))
            return STATUS_OK;
    return status_hint(status_new(ST_WRONG_STATE,
                                  "cannot refresh materialized view \"%s\" concurrently",
                                  ddl_relation_name(d, t)),
                       "Create a unique index with no WHERE clause on one or more columns of the "
                       "materialized view.");
}

/* ---- the statements ---- */

static status refuse_setting(struct sql_context *c, slice name, slice value, bool local)
{
    (void)c;
    (void)value;
    (void)local;
    return status_new(ST_INSUFFICIENT_PRIVILEGE,
                      "cannot set parameter \"%.*s\" within security-restricted operation",
                      SLICE_FMT(name));
}

/* Fill the new storage of `t`. If there is a key, then update `before` to match it. */
static status fill(struct refresh *r, const struct table_desc *before, const struct table_desc *t)
{
    r->scratch = arena_new(arena_heap(r->d->a), r->d->c->account);
    status st = r->key_position != 0 ? write_differences(r, before, t) : run_query(r, t);

    table_close(r->old.table);
    table_close(r->new_.table);
    arena_free(r->scratch);
    catalog_note_changes(r->d->v, t->oid, r->row_count, 0);
    TRY_RETURN(st);
    return refresh_note_full(r->d, r->key_position != 0 ? before : t, r->obstacle, r->row_count);
}

static status update(struct refresh *r, UNUSED const struct table_desc *before,
                     const struct table_desc *t)
{
    return refresh_incrementally(r->d, t, r->key_position == 0, &r->obstacle);
}

/* The owner's query must not use the privileges of the refreshing role, or change its session. */
static status as_owner(struct refresh *r, const struct table_desc *before,
                       const struct table_desc *t,
                       status (*work)(struct refresh *, const struct table_desc *before,
                                      const struct table_desc *t))
{
    struct sql_context *c = r->d->c;
    struct actor        user = ddl_act_for(r->d, t);
    status (*setting_set)(struct sql_context *, slice, slice, bool) = c->setting_set;

    c->setting_set = refuse_setting;
    status st = work(r, before, t);

    c->setting_set = setting_set;
    ddl_act_again(r->d, user);
    return st;
}

status ddl_create_materialized(const struct ddl *d, const PgQuery__CreateTableAsStmt *s)
{
    struct refresh     r = {.d = d, .obstacle = "the view was created"};
    struct table_desc *t;
    struct query      *q;
    bool               taken;

    TRY_RETURN(bind_view_node(d->c, d->a, s->query, d->text, &q));
    if (ddl_equal(s->into->rel->relpersistence, "u"))
        return ddl_unsupported("materialized views cannot be unlogged");
    if (query_reads_temporary(d, q))
        return ddl_unsupported("materialized views must not use temporary tables or views");
    TRY_RETURN(options_check(d, s->into->options, s->into->n_options, OPTIONS_OF_TABLE));
    TRY_RETURN(table_begin(d, s->into->rel, s->if_not_exists, &taken, &t));
    if (t == NULL)
        return STATUS_OK;
    if (taken)
        return status_new(ST_DUPLICATE_TABLE, "relation \"%s\" already exists", t->name);
    TRY_RETURN(table_columns_of_query(d, s->into, q, t));
    TRY_RETURN(view_store_query(d, q, t));
    t->is_unpopulated = s->into->skip_data;
    TRY_RETURN(storage_id_settle(d->v, t));
    index_add_row_id(d, t);
    TRY_RETURN(fixed_context_record(d->c, d->a, t, NULL, &t->indexes[0].context));
    TRY_RETURN(shards_of_new_table(d, t, s->into->options, s->into->n_options));
    TRY_RETURN(table_options_change(d, t, s->into->options, s->into->n_options, true));
    TRY_RETURN(storage_is_new(d, t));
    TRY_RETURN(catalog_put_table(d->v, t));
    if (t->is_unpopulated)
        return STATUS_OK;
    TRY_RETURN(as_owner(&r, NULL, t, fill));
    *d->result = (struct ddl_result){.tag = "SELECT", .has_rows = true, .rows = r.row_count};
    return STATUS_OK;
}

status ddl_refresh(const struct ddl *d, const PgQuery__RefreshMatViewStmt *s)
{
    struct refresh           r = {.d = d};
    const struct table_desc *before;
    struct table_desc       *t;
    bool spares_readers = s->concurrent || (d->hooks != NULL && d->hooks->is_upkeep);

    TRY_RETURN(ddl_lock_to_maintain(
        d, s->relation, WANT_ANY, spares_readers ? TABLE_LOCK_EXTEND : TABLE_LOCK_CHANGE, &before));
    if (!relation_is_materialized(before))
        return ddl_unsupported("\"%s\" is not a materialized view", before->name);
    TRY_RETURN(standby_check_write(d->v, before));
    if (s->concurrent)
        TRY_RETURN(find_key(d, before, s->skip_data, &r.key_position));
    TRY_RETURN(ddl_refuse_in_use(d, before, d->result->tag));
    facts_note_relation(d->c, before->oid, true);
    if (!s->skip_data) {
        TRY_RETURN(as_owner(&r, NULL, before, update));
        if (r.obstacle == NULL)
            return STATUS_OK;
    }
    if (spares_readers && !s->concurrent)
        TRY_RETURN(catalog_lock_by_oid(d->v, before->oid, TABLE_LOCK_CHANGE, &before));
    t = table_desc_copy(d->a, before, 0);
    TRY_RETURN(catalog_new_storage(d->v, t));
    t->is_unpopulated = s->skip_data;
    TRY_RETURN(storage_is_new(d, t));
    if (!s->skip_data)
        TRY_RETURN(as_owner(&r, before, t, fill));
    if (s->concurrent)
        return table_wipe(d->c, t, SIZE_MAX);
    TRY_RETURN(catalog_put_table(d->v, t));
    return table_wipe(d->c, before, SIZE_MAX);
}
