#include "sql/catalog/replication/statement_log.h"

#include "range/keys.h"
#include "range/pb.h"
#include "retention/erasure.h"
#include "retention/windows.h"
#include "rpc/message.h"
#include "sql/catalog/history/gc_window.h"
#include "sql/catalog/internal.h"
#include "sql/catalog/named/publication.h"
#include "sql/catalog/placement/placement.h"
#include "sql/catalog/placement/storage_ids.h"
#include "sql/catalog/replication/inline_log.h"
#include "sql/catalog/replication/slot.h"
#include "txn/exempt.h"
#include "txn/fresh.h"
#include "txn/historical.h"
#include "txn/speculate.h"
#include "txn/versions.h"

enum { SYSTEM_STATEMENT_LOG = 0x16, RECORDS_KEY_ID = 1 };

/* Both structs are undo lists. A rollback to `since` or an earlier savepoint discards an entry. */

struct log_progress {
    struct log_progress *before;
    txn_savepoint_id     since;
    uint64_t             storage_id; /* of the main log; 0: the database has no slot */
    txn_savepoint_id     logged_at;  /* the changes up to this change.at have their records */
};

struct logged_table {
    struct logged_table *before, *same_table;
    txn_savepoint_id     since;
    statement_log_origin origin;
    bool                 has_origin;
    uint64_t             storage_id;    /* of its Rows; 0: none yet */
    int16_t              region_column; /* for which that storage is divided */
    uint64_t             run;           /* the position of its latest Run */
    txn_savepoint_id     run_at;        /* log_progress.logged_at of that Run */
};

/* A view has one from its first schema change on. */
struct statement_log {
    txn_savepoint_id     since;
    struct log_progress *progress; /* NULL: nothing has needed a record yet */
    struct logged_table *tables;   /* the newest first */
    struct umap          by_oid;   /* the newest version for each table */
    struct buf           key;
    struct arena        *scratch;
};

bool object_is_logged(const struct object *o)
{
    if (o->kind == OBJECT_TABLE)
        return !o->table->is_temporary;
    return o->kind == OBJECT_SCHEMA ? !o->schema->is_temporary : o->kind != OBJECT_STATISTICS;
}

struct kv_span statement_log_header_span(void)
{
    static const char start[] = {KEY_SPACE_SYSTEM, SYSTEM_STATEMENT_LOG};
    static const char end[] = {KEY_SPACE_SYSTEM, SYSTEM_STATEMENT_LOG + 1};

    return (struct kv_span){slice_make(start, sizeof start), slice_make(end, sizeof end)};
}

static void put_prefix(struct buf *key, uint64_t storage_id, slice label, uint64_t run)
{
    key_append_index(key, storage_id, RECORDS_KEY_ID);
    buf_append_slice(key, label);
    if (run != 0)
        buf_put_ordered_u64(key, run);
}

/* ---- the state in a view ---- */

static void log_deinit(void *log)
{
    struct statement_log *l = log;

    umap_deinit(&l->by_oid);
    buf_deinit(&l->key);
    arena_free(l->scratch);
}

static struct statement_log *log_of(struct catalog_view *v)
{
    if (v->log != NULL)
        return v->log;
    v->log = ARENA_NEW(v->arena, struct statement_log);
    v->log->since = txn_innermost_savepoint(v->txn);
    umap_init(&v->log->by_oid, v->catalog->heap);
    buf_init(&v->log->key, v->catalog->heap);
    v->log->scratch = arena_new(v->catalog->heap, NULL);
    arena_on_end(v->arena, log_deinit, v->log);
    return v->log;
}

void statement_log_note_change(struct catalog_view *v, const struct object *o)
{
    if (o != NULL && object_is_logged(o))
        (void)log_of(v);
}

bool statement_log_wants_rows(const struct catalog_view *v, const struct table_desc *t)
{
    if (v == NULL || (v->log == NULL && v->inline_log == NULL))
        return false;
    if (v->log == NULL)
        return inline_log_has_begun(v) && table_is_publishable(t);
    return (v->log->progress == NULL || v->log->progress->storage_id != 0) &&
           table_is_publishable(t);
}

/* A new version, which the caller may change. */
static struct logged_table *change_table(struct catalog_view *v, uint32_t oid)
{
    struct statement_log *l = log_of(v);
    struct logged_table  *old = umap_get(&l->by_oid, oid);
    struct logged_table  *t = ARENA_NEW(v->arena, struct logged_table);

    *t = old != NULL ? *old : (struct logged_table){.origin = LINERA__STATEMENTS__ORIGIN__INIT};
    t->origin.table_oid = oid;
    t->before = l->tables;
    t->same_table = old;
    t->since = txn_innermost_savepoint(v->txn);
    umap_put(&l->by_oid, oid, l->tables = t);
    return t;
}

static void set_progress(struct catalog_view *v, uint64_t storage_id, txn_savepoint_id logged_at)
{
    struct log_progress *p = ARENA_NEW(v->arena, struct log_progress);

    *p = (struct log_progress){v->log->progress, txn_innermost_savepoint(v->txn), storage_id,
                               logged_at};
    v->log->progress = p;
}

void statement_log_undo(struct catalog_view *v, txn_savepoint_id savepoint)
{
    struct statement_log *l = v->log;

    if (l == NULL || l->since >= savepoint) {
        v->log = NULL;
        return;
    }
    while (l->progress != NULL && l->progress->since >= savepoint)
        l->progress = l->progress->before;
    for (struct logged_table *t; (t = l->tables) != NULL && t->since >= savepoint;
         l->tables = t->before) {
        if (t->same_table != NULL)
            umap_put(&l->by_oid, t->origin.table_oid, t->same_table);
        else
            umap_remove(&l->by_oid, t->origin.table_oid);
    }
}

/* ---- origins ---- */

static statement_log_origin *declare(struct catalog_view *v, const struct table_desc *t,
                                     Linera__Statements__Origin__Kind kind)
{
    struct logged_table *logged = change_table(v, t->oid);

    logged->has_origin = true;
    logged->origin.kind = MAX(logged->origin.kind, kind);
    logged->origin.storage_id = t->storage_id;
    return &logged->origin;
}

void statement_log_note_replaced(struct catalog_view *v, const struct table_desc *t)
{
    if (table_is_publishable(t))
        (void)declare(v, t, ORIGIN_REPLACED);
}

void statement_log_note_adopted(struct catalog_view *v, const struct table_desc *t)
{
    const struct logged_table *known = v->log != NULL ? umap_get(&v->log->by_oid, t->oid) : NULL;

    if (table_is_publishable(t) && (known == NULL || !known->has_origin))
        (void)declare(v, t, ORIGIN_ADDED);
}

/* Before version 5, a commit could add a column and drop the table without streaming the column's
 * values. Such a commit has no header. */
status statement_log_note_undrop(struct catalog_view *v, struct table_desc *t, bool has_lost_rows,
                                 struct txn *before_drop, const struct table_desc *committed)
{
    SCOPED(arena) struct arena *a = arena_new(v->catalog->heap, NULL);
    const statement_log_header *header;
    bool                        is_streamed = !has_lost_rows;

    if (!table_is_publishable(t))
        return STATUS_OK;
    TRY_RETURN(view_hook(v));
    if (is_streamed && committed != NULL && committed->column_count != t->column_count &&
        view_committed(v, OBJECT_TABLE, t->oid) == NULL) {
        TRY_RETURN(statement_log_read_header(before_drop, a, &header));
        is_streamed = header != NULL;
    }
    (void)declare(v, t, is_streamed ? ORIGIN_STREAMED : ORIGIN_REPLACED);
    return STATUS_OK;
}

/* ---- records ---- */

static status append(struct catalog_view *v, uint64_t storage_id, slice label, uint64_t run,
                     const statement_log_record *record)
{
    struct statement_log *l = v->log;

    buf_reset(&l->key);
    put_prefix(&l->key, storage_id, label, run);
    return log_record_write(v->txn, l->scratch, &l->key, ++v->log_position, record);
}

static status append_main(struct catalog_view *v, const statement_log_record *record)
{
    ASSERT(v->log->progress->storage_id != 0);
    return append(v, v->log->progress->storage_id, SLICE_EMPTY, 0, record);
}

/* Give `like` a storage that has its placement and its retention window. As a retired storage of
 * that table, it follows later changes of both, and PURGE. */
static status new_storage(struct catalog_view *v, struct table_desc *like)
{
    SCOPED(arena) struct arena *a = arena_new(v->catalog->heap, NULL);
    SCOPED(buf) struct buf      prefix = {.heap = v->catalog->heap};
    struct history_retired      r = {.table_oid = like->oid};
    uint64_t                    window_us = window_of_table(like);

    TRY_RETURN(storage_id_draw(v, like));
    TRY_RETURN(storage_id_settle(v, like));
    r.storage_id = like->storage_id;
    if (window_us == HISTORY_CLUSTER_WINDOW) {
        r.database_oid = like->database_oid;
        window_us = window_of_database(catalog_peek_database(v, like->database_oid));
    }
    TRY_RETURN(history_retire(v->txn, &r)); /* it would clear storage that is marked as new */
    if (window_us != HISTORY_CLUSTER_WINDOW)
        TRY_RETURN(history_set_window(v->txn, r.storage_id, window_us));
    key_append_table(&prefix, r.storage_id);
    return txn_mark_fresh(v->txn, buf_slice(&prefix), key_prefix_end(a, buf_slice(&prefix)));
}

static status place(struct catalog_view *v, const struct table_desc *like)
{
    return catalog_place(v, &like, 1);
}

static status begin(struct catalog_view *v)
{
    struct table_desc like = {.kind = RELATION_TABLE, .database_oid = v->database_oid};
    bool              has_slot;

    TRY_RETURN(
        slots_find_or_block(v->catalog->env, v->catalog->txns, v->txn, v->database_oid, &has_slot));
    if (has_slot) {
        TRY_RETURN(new_storage(v, &like));
        TRY_RETURN(place(v, &like));
    }
    set_progress(v, like.storage_id, 0);
    return STATUS_OK;
}

static status append_descriptor(struct catalog_view *v, const struct change *c)
{
    const struct object           *last = view_last_version(v, c->kind, c->oid);
    SCOPED(buf) struct buf         stored = {.heap = v->catalog->heap};
    Linera__Statements__Descriptor d = LINERA__STATEMENTS__DESCRIPTOR__INIT;
    statement_log_record           record = LINERA__STATEMENTS__RECORD__INIT;

    if (umap_get(&v->overlay, object_key(c->kind, c->oid)) != (const void *)c ||
        (last != NULL && !object_is_logged(last)))
        return STATUS_OK;
    if (c->object != NULL)
        object_encode(c->kind, c->oid, c->object->version, c->object->any, &stored);
    d.kind = c->kind;
    d.oid = c->oid;
    d.stored = pb_bytes(buf_slice(&stored));
    record.definition = &d;
    if (env_yield_due(v->catalog->env))
        env_yield(v->catalog->env);
    return append_main(v, &record);
}

static txn_savepoint_id newest_change(const struct catalog_view *v)
{
    ASSERT(v->change_count > 0);
    return v->changes[v->change_count - 1]->at;
}

/* Prepare the main log for a record that depends on the schema. Versions of a descriptor that no
 * such record has seen are never logged. A speculative attempt is rolled back without the view's
 * hook, so it must not change the state here. */
static status catch_up(struct catalog_view *v, bool *is_logged)
{
    struct statement_log *l = v->log;
    size_t                first = v->change_count;

    TRY_RETURN(txn_refuse_attempt(v->txn));
    if (l->progress == NULL)
        TRY_RETURN(begin(v));
    *is_logged = l->progress->storage_id != 0;
    while (*is_logged && first > 0 && v->changes[first - 1]->at > l->progress->logged_at)
        first--;
    if (first == v->change_count)
        return STATUS_OK;
    for (int named = 1; named >= 0; named--) /* types before the tables that use them */
        for (size_t i = first; i < v->change_count; i++)
            if (object_kind_is_named(v->changes[i]->kind) == (named == 1))
                TRY_RETURN(append_descriptor(v, v->changes[i]));
    set_progress(v, l->progress->storage_id, newest_change(v));
    return STATUS_OK;
}

/* *out is NULL if the database has no slot. */
static status begin_run(struct catalog_view *v, const struct table_desc *t,
                        const struct logged_table **out)
{
    Linera__Statements__Run run = LINERA__STATEMENTS__RUN__INIT;
    statement_log_record    record = LINERA__STATEMENTS__RECORD__INIT;
    struct table_desc       like = *t;
    struct logged_table    *logged;
    bool                    is_logged;

    *out = NULL;
    TRY_RETURN(catch_up(v, &is_logged));
    if (!is_logged)
        return STATUS_OK;
    ASSERT(t->indexes[0].key_id == RECORDS_KEY_ID);
    logged = change_table(v, t->oid);
    like.index_count = 1;
    like.log_key_id = 0;
    like.storage_id = logged->storage_id;
    if (logged->storage_id == 0 || logged->region_column != t->region_column)
        TRY_RETURN(new_storage(v, &like));
    TRY_RETURN(place(v, &like));
    run.table_oid = t->oid;
    run.storage_id = like.storage_id;
    record.run = &run;
    TRY_RETURN(append_main(v, &record));
    logged->storage_id = like.storage_id;
    logged->region_column = t->region_column;
    logged->run = v->log_position;
    logged->run_at = newest_change(v);
    *out = logged;
    return STATUS_OK;
}

status statement_log_add_row(struct catalog_view *v, const struct table_desc *t, slice label,
                             statement_log_row *row)
{
    statement_log_record       record = LINERA__STATEMENTS__RECORD__INIT;
    const struct logged_table *logged;

    if (v->log == NULL)
        return inline_log_add_row(v, t, label, row);
    if (!statement_log_wants_rows(v, t))
        return STATUS_OK;
    logged = umap_get(&v->log->by_oid, t->oid);
    if (logged == NULL || logged->run == 0 || logged->run_at != newest_change(v))
        TRY_RETURN(begin_run(v, t, &logged));
    record.row = row;
    return logged != NULL ? append(v, logged->storage_id, label, logged->run, &record) : STATUS_OK;
}

status statement_log_add_truncate(struct catalog_view *v, const struct table_desc *const *tables,
                                  size_t count, uint8_t options)
{
    SCOPED(arena) struct arena *a = arena_new(v->catalog->heap, NULL);
    statement_log_truncation    truncate = LINERA__STATEMENTS__TRUNCATE__INIT;
    statement_log_record        record = LINERA__STATEMENTS__RECORD__INIT;
    bool                        is_logged = false;

    truncate.table_oids = ARENA_ARRAY(a, uint32_t, count);
    truncate.options = options;
    for (size_t i = 0; i < count; i++) {
        const struct table_desc *t = catalog_peek_table(v, tables[i]->oid);

        if (t == NULL || !statement_log_wants_rows(v, t))
            continue;
        truncate.table_oids[truncate.n_table_oids++] = t->oid;
        declare(v, t, ORIGIN_STREAMED)->is_truncated = true;
    }
    if (truncate.n_table_oids > 0)
        TRY_RETURN(catch_up(v, &is_logged));
    record.truncate = &truncate;
    return is_logged ? append_main(v, &record) : STATUS_OK;
}

/* ---- the commit ---- */

void statement_log_note_purge(struct catalog_view *v)
{
    v->has_purged = true;
}

/* A PURGE cannot name the storages that its transaction retires. Job descriptions are stored and
 * compared: do not reword this one. */
static status erase_rows(struct catalog_view *v, struct arena *a)
{
    struct erasure_order order = {.description = "erase the statement log of a PURGE",
                                  .database_oid = v->database_oid};
    uint64_t            *ids = NULL, job;
    size_t               capacity = 0;

    for (const struct logged_table *t = v->log->tables; t != NULL; t = t->before) {
        if (t->storage_id == (t->same_table != NULL ? t->same_table->storage_id : 0))
            continue;
        ARENA_GROW(a, ids, order.storage_count, capacity);
        ids[order.storage_count++] = t->storage_id;
    }
    order.storage_ids = ids;
    return ids != NULL ? erasure_begin(v->catalog->env, v->txn, a, &order, &job) : STATUS_OK;
}

status statement_log_finish(struct catalog_view *v)
{
    struct statement_log       *l = v->log;
    SCOPED(arena) struct arena *a = NULL;
    statement_log_header        header = LINERA__STATEMENTS__HEADER__INIT;
    slice                       key = statement_log_header_span().start;

    if (l == NULL || v->is_first)
        return STATUS_OK;
    a = arena_new(v->catalog->heap, NULL);
    header.is_present = true;
    header.database_oid = v->database_oid;
    header.storage_id = l->progress != NULL ? l->progress->storage_id : 0;
    header.origins = ARENA_ARRAY(a, statement_log_origin *, umap_count(&l->by_oid));
    for (struct logged_table *t = l->tables; t != NULL; t = t->before)
        if (t->has_origin && umap_get(&l->by_oid, t->origin.table_oid) == (void *)t)
            header.origins[header.n_origins++] = &t->origin;
    if (v->has_purged)
        TRY_RETURN(erase_rows(v, a));
    TRY_RETURN(txn_mark_unshared(v->txn, key));
    return txn_write_covered(v->txn, key, message_pack(&header.base, a));
}

/* ---- reading ---- */

status statement_log_decode_header(slice value, struct arena *a, const statement_log_header **out)
{
    ProtobufCMessage *m;

    TRY_RETURN(message_from_row(&linera__statements__header__descriptor, value,
                                "the header of a statement log", a, &m));
    *out = (statement_log_header *)m;
    return STATUS_OK;
}

struct header_search {
    struct arena                *a;
    const statement_log_header **out;
};

static status take_header(void *search, const struct kv_version *version)
{
    const struct header_search *x = search;

    return version->is_base ? STATUS_OK : statement_log_decode_header(version->value, x->a, x->out);
}

status statement_log_read_header(struct txn *reader, struct arena *a,
                                 const statement_log_header **out)
{
    struct kv_span span = statement_log_header_span();

    *out = NULL;
    return txn_scan_versions(reader, &span, 1, txn_as_of(reader) + 1, take_header,
                             &(struct header_search){a, out});
}

static status visit(struct sql_context *c, struct txn_cursor *cursor, size_t prefix_size,
                    statement_log_fn *fn, void *arg)
{
    SCOPED(log_reader) struct log_reader r = log_reader_make(env_heap(c->env), c->account);
    slice                                key, value;
    status                               st;

    while (st_ok(st = txn_cursor_next(cursor, &key, &value))) {
        const statement_log_record *record;
        uint64_t                    position;

        TRY_RETURN(log_reader_add(&r, slice_from(key, prefix_size), value, &position, &record));
        if (record != NULL)
            TRY_RETURN(fn(arg, position, record));
        TRY_RETURN(sql_maybe_yield(c));
    }
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

/* A log is retired at its commit, so a cleared one looks empty at that time. Only an earlier read
 * is refused. What it finds does not matter. */
static status check_not_cleared(struct txn *before, const struct txn_scan *scan)
{
    struct txn_cursor *cursor;
    slice              key, value;
    status             st;

    TRY_RETURN(txn_scan_open(before, scan, &cursor));
    st = txn_cursor_next(cursor, &key, &value);
    txn_cursor_close(cursor);
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

status statement_log_scan(struct sql_context *c, struct txn *before, uint64_t storage_id,
                          slice label, uint64_t run, statement_log_fn *fn, void *arg)
{
    SCOPED(buf) struct buf start = {.heap = env_heap(c->env)}, end = {.heap = env_heap(c->env)};
    struct txn_cursor     *cursor;
    status                 st;

    put_prefix(&start, storage_id, label, run);
    key_append_prefix_end(&end, buf_slice(&start));

    struct txn_scan scan = {.start = buf_slice(&start), .end = buf_slice(&end)};

    TRY_RETURN(txn_scan_open(c->txn, &scan, &cursor));
    st = visit(c, cursor, start.size, fn, arg);
    txn_cursor_close(cursor);
    TRY_RETURN(st);
    return check_not_cleared(before, &scan);
}
