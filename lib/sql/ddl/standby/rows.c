/* The primary has checked each row, and has computed all its values. So a row is written with a
 * descriptor that has only columns and indexes. */
#include "sql/catalog/counters.h"
#include "sql/catalog/partition.h"
#include "sql/catalog/replication/statement_log.h"
#include "sql/catalog/statistics.h"
#include "sql/ddl/index.h"
#include "sql/ddl/standby/internal.h"
#include "sql/knobs.h"
#include "sql/statement/background.h"
#include "sql/table/large_values.h"
#include "sql/table/table_feed.h"
#include "sql/table/table_prefetch.h"
#include "sql/write/write.h"
#include "txn/batch.h"

struct standby_table {
    struct standby_table    *next;
    const struct table_desc *desc;
    const bool              *is_new;    /* by index; NULL: none is */
    bool                     is_empty;  /* its storage is new, and has had no write */
    bool                     is_hidden; /* the catalog has yet to get that storage */
    /* From its first row on. */
    const struct write_plan *plan;
    struct table_layout      source_layout; /* its types take the source's ids */
    bool                     holds_ids;
    uint64_t                 group; /* for which `write` is open */
    struct write_target     *write;
};

struct standby_row {
    struct standby_table *table;
    enum standby_change   kind;
    struct table_row      row;
};

struct standby_rows {
    struct standby_batch *b;
    struct umap           by_source; /* OID -> struct standby_table * */
    struct standby_table *tables;
    struct arena         *scratch;
    uint64_t              count;
    /* A group of changes, which are written like one statement. */
    struct arena         *arena;
    struct write_session *writes; /* NULL between groups */
    uint64_t              group;
    struct standby_row   *pending;
    size_t                pending_count;
    /* Rows for empty storage: { sized key | sized value } ... */
    struct standby_table *loading;
    struct buf            load;
    slice                 unloaded;
};

static void rows_deinit(void *rows)
{
    struct standby_rows *x = rows;

    write_session_close(x->writes);
    buf_deinit(&x->load);
    arena_free(x->arena);
    arena_free(x->scratch);
    umap_deinit(&x->by_source);
}

void rows_begin(struct standby_batch *b)
{
    struct standby_rows *x = b->rows = ARENA_NEW(b->d.a, struct standby_rows);

    *x = (struct standby_rows){b, .scratch = arena_new(b->s->heap, b->d.c->account),
                               .arena = arena_new(b->s->heap, b->d.c->account),
                               .pending =
                                   ARENA_ARRAY(b->d.a, struct standby_row, KNOB(APPLY_BATCH_ROWS))};
    umap_init(&x->by_source, b->s->heap);
    buf_init_in(&x->load, x->arena);
    arena_on_end(b->d.a, rows_deinit, x);
}

/* ---- tables ---- */

static struct standby_table *add_table(struct standby_rows *x, uint32_t source_table,
                                       const struct table_desc *local)
{
    struct standby_table *t = ARENA_NEW(x->b->d.a, struct standby_table);

    *t = (struct standby_table){x->tables, .desc = local};
    umap_put(&x->by_source, source_table, x->tables = t);
    return t;
}

void rows_expect(struct standby_batch *b, uint32_t source_table, const struct table_desc *local,
                 const bool *is_new)
{
    struct standby_table *t = add_table(b->rows, source_table, local);
    bool                 *marks = ARENA_ARRAY(b->d.a, bool, local->index_count);

    for (size_t i = 1; i < local->index_count; i++)
        marks[i] = is_new == NULL || is_new[i];
    t->is_new = marks;
    t->is_empty = is_new == NULL;
}

static status lock_table(struct standby_batch *b, uint32_t source_table, enum table_lock_mode mode,
                         const struct table_desc **out)
{
    if (!stores_rows(source_lookup(b->s, OBJECT_TABLE, source_table)))
        return status_new(ST_PROTOCOL_VIOLATION, "the primary has sent rows of an unknown table");
    return hierarchy_lock(b->d.v, local_id(b->s, REFERENCE_OBJECT, source_table), mode, out);
}

static status plan_writes(const struct ddl *d, struct standby_table *t)
{
    struct table_desc         *bare = table_desc_copy(d->a, t->desc, 0);
    const struct table_layout *l;

    bare->trigger_count = bare->constraint_count = bare->inbound_count = bare->index_count = 0;
    bare->hierarchy = (struct hierarchy){0};
    for (size_t i = 0; i < t->desc->index_count; i++) {
        if (t->is_new != NULL && t->is_new[i])
            continue;
        bare->indexes[bare->index_count] = t->desc->indexes[i];
        bare->indexes[bare->index_count++].enforces = 0;
    }
    TRY_RETURN(table_layout_new(d->c, d->a, bare, &l));
    t->source_layout = *l;
    t->source_layout.types = ARENA_ARRAY(d->a, const struct type *, l->column_count + 1);
    for (size_t i = 0; i < l->column_count; i++) {
        t->holds_ids |= type_holds_ids(l->types[i]);
        t->source_layout.types[i] = type_before_walk(l->types[i], ARENA_NEW(d->a, struct type));
    }
    return write_plan_new(d->c, d->a, l, &t->plan);
}

static status find_table(struct standby_rows *x, uint32_t source_table, struct standby_table **out)
{
    const struct ddl        *d = &x->b->d;
    const struct table_desc *local;

    if ((*out = umap_get(&x->by_source, source_table)) == NULL) {
        TRY_RETURN(lock_table(x->b, source_table, TABLE_LOCK_WRITE, &local));
        *out = add_table(x, source_table, local);
    }
    if ((*out)->plan != NULL)
        return STATUS_OK;
    struct actor before = ddl_act_for(d, (*out)->desc);
    status       st = plan_writes(d, *out);

    ddl_act_again(d, before);
    return st;
}

/* A column beyond the row's count gets its value from the layout, which has local ids. */
static status decode_row(struct standby_rows *x, const struct standby_table *t, struct table *table,
                         struct arena *a, slice key, slice value, struct table_row *row)
{
    const struct table_layout *l = t->plan->layout;
    slice                      prefix = l->indexes[0].prefix;
    char                      *whole = arena_alloc(a, prefix.size + key.size);
    uint64_t                   known = 0;

    memcpy(whole, prefix.data, prefix.size);
    memcpy(whole + prefix.size, key.data, key.size);
    table_row_init(l, a, row);
    row->key = slice_make(whole + prefix.size, key.size);
    if (value.size == 0)
        return STATUS_OK;
    TRY_RETURN(table_decode_entry(&t->source_layout, l->indexes, a,
                                  slice_make(whole, prefix.size + key.size), value, NULL, row));
    if (!t->holds_ids)
        return STATUS_OK;
    (void)row_column_count(value, &known);
    for (size_t i = 0; i < MIN(known, l->column_count); i++)
        if (!row->nulls[i] && !l->desc->columns[i].dropped)
            TRY_RETURN(value_walk(x->b->d.c, &x->b->s->r, a, l->types[i], &row->values[i]));
    if (!l->desc->has_row_id)
        row->key = table_row_key(table, a, row);
    return STATUS_OK;
}

static status need_whole(const struct table_row *row, slice value)
{
    return value.size > 0 && row->large == NULL
               ? STATUS_OK
               : status_new(ST_PROTOCOL_VIOLATION, "the primary has sent an incomplete row");
}

static void count_change(struct standby_rows *x, const struct table_desc *t,
                         enum standby_change kind, uint64_t rows)
{
    static const enum counter counters[] = {[STANDBY_INSERT] = COUNT_INSERTED,
                                            [STANDBY_UPDATE] = COUNT_UPDATED,
                                            [STANDBY_DELETE] = COUNT_DELETED};
    struct counted            table = counted_relation(x->b->d.v, t, 0);

    counters_of(&table)[counters[kind]] += rows;
    catalog_note_changes(x->b->d.v, t->oid, rows,
                         (int64_t)rows * ((kind == STANDBY_INSERT) - (kind == STANDBY_DELETE)));
    x->count += rows;
}

/* ---- empty storage ---- */

struct load {
    struct standby_rows *rows;
    struct table        *table;
    uint64_t             count;
};

static status feed_load(void *load, table_row_fn *put, void *put_arg)
{
    struct load         *l = load;
    struct standby_rows *x = l->rows;
    slice                key, value;

    for (slice rest = x->unloaded; take_sized(&rest, &key) && take_sized(&rest, &value);
         x->unloaded = rest, l->count++) {
        struct table_row row;

        arena_reset(x->scratch);
        TRY_RETURN(decode_row(x, x->loading, l->table, x->scratch, key, value, &row));
        TRY_RETURN(need_whole(&row, value));
        status st = put(put_arg, &row, x->scratch);

        if (!st_ok(st))
            return st == STATUS_NO_DATA ? STATUS_OK : st;
        TRY_RETURN(sql_maybe_yield(x->b->d.c));
    }
    return STATUS_OK;
}

static status write_load(struct standby_rows *x)
{
    struct sql_context         *c = x->b->d.c;
    SCOPED(arena) struct arena *a = NULL;
    struct load                 l = {.rows = x};
    status                      st = STATUS_OK;

    if (x->load.size == 0)
        return STATUS_OK;
    a = arena_new(x->b->s->heap, c->account);
    TRY_RETURN(table_open(c, a, x->loading->plan->layout, &l.table));
    for (x->unloaded = buf_slice(&x->load); x->unloaded.size > 0 && st_ok(st);)
        st = table_fill_from(l.table, table_chunk_size(c), feed_load, &l);
    table_close(l.table);
    buf_reset(&x->load);
    count_change(x, x->loading->desc, STANDBY_INSERT, l.count);
    return st;
}

static status end_load(struct standby_rows *x)
{
    if (x->loading == NULL)
        return STATUS_OK;
    TRY_RETURN(write_load(x));
    x->loading = NULL;
    background_step(x->b->d.c);
    return STATUS_OK;
}

/* ---- changed rows ---- */

uint32_t standby_stale_table(const struct standby *s)
{
    return s->stale_table;
}

/* A key may have the id of an object that was dropped before this connection, and so is not paired. */
static status lacks_row(struct standby *s, const struct table_desc *t)
{
    if (key_holds_ids(t)) {
        s->stale_table = t->oid;
        return status_new(ST_SERIALIZATION, "table \"%s\" must be copied again", t->name);
    }
    status st = status_new(ST_WRONG_STATE, "table \"%s\" lacks a row that the primary has changed",
                           t->name);

    return status_hint(status_context(st, "following the primary"),
                       "ALTER SUBSCRIPTION ... REFRESH PUBLICATION copies all rows again. Then "
                       "enable the subscription.");
}

static status write_change(struct standby_rows *x, struct standby_row *c)
{
    struct write_target *w = c->table->write;
    struct table        *table = write_target_table(w);
    struct table_row     old;
    struct txn_row       lock;

    count_change(x, c->table->desc, c->kind, 1);
    if (c->kind == STANDBY_INSERT)
        return write_insert(w, &c->row);
    arena_reset(x->scratch);
    table_row_init(c->table->plan->layout, x->scratch, &old);
    TRY_RETURN(table_get_for(table, c->row.key, LOCK_UPDATE, LOCK_WAIT, x->scratch, &old, &lock));
    if (!lock.found)
        return lacks_row(x->b->s, c->table->desc);
    TRY_RETURN(table_fetch(table, x->scratch, write_used_columns(w), &old));
    return c->kind == STANDBY_DELETE ? write_delete(w, &old) : write_update(w, &old, &c->row);
}

/* Index expressions run as the table's owner. */
static status write_pending(struct standby_rows *x)
{
    const struct ddl *d = &x->b->d;

    for (struct standby_row *c = x->pending; c < x->pending + x->pending_count; c++) {
        bool         computes = c->table->plan->layout->has_expressions;
        struct actor before = computes ? ddl_act_for(d, c->table->desc) : (struct actor){0};
        status       st = write_change(x, c);

        if (computes)
            ddl_act_again(d, before);
        TRY_RETURN(st);
        TRY_RETURN(sql_maybe_yield(d->c));
    }
    return STATUS_OK;
}

/* The locks of other inserts are deferred. */
static void expect_lock(const struct standby_row *c)
{
    struct table            *table = write_target_table(c->table->write);
    struct txn_expected_lock how = {.strength = LOCK_UPDATE, .is_insert = true};

    if (!table_is_remote(table) || (c->kind == STANDBY_INSERT && !c->table->desc->has_row_id))
        return;
    if (c->kind != STANDBY_INSERT)
        how = table_row_lock(table, LOCK_UPDATE);
    table_expect_lock(table, c->table->plan->layout->indexes, c->row.key, &how);
}

static status write_group(struct standby_rows *x)
{
    struct txn *txn = x->b->d.c->txn;

    if (x->writes == NULL)
        return STATUS_OK;
    txn_expect_list(txn);
    for (size_t i = 0; i < x->pending_count; i++)
        expect_lock(&x->pending[i]);
    txn_defer_begin(txn);
    TRY_RETURN(txn_defer_end(txn, write_pending(x)));
    TRY_RETURN(write_session_finish(x->writes));
    write_session_close(x->writes);
    x->writes = NULL;
    x->pending_count = 0;
    arena_reset(x->arena);
    background_step(x->b->d.c);
    return STATUS_OK;
}

static status add_change(struct standby_rows *x, struct standby_table *t, enum standby_change kind,
                         slice key, slice value)
{
    struct standby_row *c = &x->pending[x->pending_count++];

    if (x->writes == NULL) {
        x->writes = write_session_new(x->b->d.c, x->arena);
        x->group++;
    }
    if (t->group != x->group) {
        TRY_RETURN(write_target_open(x->writes, t->plan, &t->write));
        table_keep_row_ids(write_target_table(t->write));
        t->group = x->group;
    }
    *c = (struct standby_row){t, .kind = kind};
    TRY_RETURN(arena_try_copy(x->arena, value, &value));
    TRY_RETURN(decode_row(x, t, write_target_table(t->write), x->arena, key, value, &c->row));
    if (kind != STANDBY_DELETE)
        TRY_RETURN(need_whole(&c->row, value));
    if (KNOB_REACHED(x->pending_count, APPLY_BATCH_ROWS) ||
        KNOB_REACHED(arena_size(x->arena), APPLY_GROUP_SIZE))
        return write_group(x);
    return STATUS_OK;
}

status standby_take_row(struct standby_batch *b, uint32_t source_table, enum standby_change kind,
                        slice key, slice value)
{
    struct standby_rows  *x = b->rows;
    struct standby_table *t;

    TRY_RETURN(schema_apply(b));
    TRY_RETURN(find_table(x, source_table, &t));
    if (t != x->loading || kind != STANDBY_INSERT)
        TRY_RETURN(end_load(x));
    if (t->is_empty && kind == STANDBY_INSERT) {
        TRY_RETURN(write_group(x));
        x->loading = t;
    }
    t->is_empty = false;
    if (x->loading == NULL)
        return add_change(x, t, kind, key, value);
    buf_put_sized(&x->load, key);
    buf_put_sized(&x->load, value);
    TRY_RETURN(mem_account_check(x->load.account));
    return x->load.size >= table_chunk_size(b->d.c) / 2 ? write_load(x) : STATUS_OK;
}

/* ---- new storage and indexes ---- */

status standby_replace_rows(struct standby_batch *b, uint32_t source_table)
{
    const struct table_desc *now;
    struct table_desc       *next;

    TRY_RETURN(lock_table(b, source_table, TABLE_LOCK_EXTEND, &now));
    next = table_desc_copy(b->d.a, now, 0);
    TRY_RETURN(table_renew_storage(&b->d, next));
    rows_expect(b, source_table, next, NULL);
    b->rows->tables->is_hidden = true;
    return STATUS_OK;
}

static status reveal(const struct ddl *d, const struct table_desc *t)
{
    const struct table_desc *now;

    TRY_RETURN(hierarchy_lock(d->v, t->oid, TABLE_LOCK_CHANGE, &now));
    TRY_RETURN(table_wipe(d->c, now, SIZE_MAX));
    TRY_RETURN(catalog_adopt(d->v, (struct descriptor){OBJECT_TABLE, t->oid, {t}}, ADOPT_OVER));
    statement_log_note_replaced(d->v, t);
    return STATUS_OK;
}

status rows_complete(struct standby_batch *b)
{
    struct standby_rows *x = b->rows;

    TRY_RETURN(end_load(x));
    TRY_RETURN(write_group(x));
    for (const struct standby_table *t = x->tables; t != NULL; t = t->next) {
        for (size_t i = 1; t->is_new != NULL && i < t->desc->index_count; i++)
            if (t->is_new[i])
                TRY_RETURN(index_fill(&b->d, t->desc, i));
        if (t->is_hidden)
            TRY_RETURN(reveal(&b->d, t->desc));
    }
    x->tables = NULL;
    umap_reset(&x->by_source);
    background_step(b->d.c);
    return STATUS_OK;
}

status standby_batch_finish(struct standby_batch *b, uint64_t *rows)
{
    TRY_RETURN(schema_apply(b));
    TRY_RETURN(rows_complete(b));
    *rows = b->rows->count;
    return STATUS_OK;
}
