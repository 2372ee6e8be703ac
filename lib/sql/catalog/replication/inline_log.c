#include "sql/catalog/replication/inline_log.h"

#include "cluster/version.h"
#include "range/keys.h"
#include "range/pb.h"
#include "range/region_partition.h"
#include "sql/catalog/change.h"
#include "sql/catalog/internal.h"
#include "sql/catalog/named/publication.h"
#include "sql/catalog/replication/slot.h"
#include "sql/knobs.h"
#include "txn/exempt.h"
#include "txn/speculate.h"
#include "txn/versions.h"

enum { RECORDS_KEY_ID = 0 }; /* no index has it, so backups and copies omit the records */

/* The listed changes of one storage and region that are not in a record yet. */
struct change_list {
    uint64_t         storage_id;
    slice            label;
    struct buf       entries;
    /* A record must be undone only together with its entries. So the first `older_size` bytes, which
     * precede `savepoint`, wait for the commit. */
    txn_savepoint_id savepoint;
    size_t           older_size;
};

/* A rollback to a savepoint changes nothing here. At worst, more is logged than is needed. */
struct inline_log {
    bool          has_begun;
    struct umap   logged, purged; /* sets of storage ids */
    struct umap   deleted_from;   /* a set of table OIDs */
    struct buf    key;
    struct arena *scratch;      /* NULL before the first record */
    struct hmap   lists;        /* storage id and label -> struct change_list * */
    size_t        pending_size; /* of their entries */
    /* The last change of the first phase. Its kind is 0 if there was none. */
    struct {
        int        kind;
        uint64_t   storage_id;
        struct buf key;
    } last;
};

/* ---- whether a database logs ---- */

bool inline_log_is_on(const struct catalog_view *v)
{
    const struct database_desc *d = catalog_peek_database(v, v->database_oid);

    return d != NULL && d->has_slots;
}

bool inline_log_applies(const struct catalog_view *v, const struct table_desc *t)
{
    return v != NULL && inline_log_is_on(v) && table_is_publishable(t);
}

/* A node that has failed may have left records in a table that no slot has read. */
static status sweep_all_tables(struct catalog_view *v, struct arena *a)
{
    const struct table_desc **tables;
    size_t                    count;

    TRY_RETURN(catalog_list_tables(v, a, &tables, &count));
    for (size_t i = 0; i < count; i++)
        if (table_is_publishable(tables[i]))
            log_sweeper_note(v->catalog, v->database_oid, tables[i]->storage_id);
    return STATUS_OK;
}

/* A new slot's row is stored before this lock is taken, so the last holder has seen all slots. */
static status follow_slots(struct catalog_view *v, UNUSED void *arg)
{
    SCOPED(arena) struct arena *a = arena_new(v->catalog->heap, NULL);
    const struct database_desc *d;
    struct database_desc        changed;
    bool                        found;

    TRY_RETURN(catalog_lock_for_update(v, OBJECT_DATABASE, v->database_oid));
    TRY_RETURN(slots_find(v->catalog->env, v->catalog->txns, v->database_oid, false, &found));
    d = catalog_peek_database(v, v->database_oid);
    if (d == NULL || d->has_slots == found)
        return STATUS_OK;
    changed = *d;
    changed.has_slots = found;
    if (!found)
        TRY_RETURN(sweep_all_tables(v, a));
    return view_put(v, OBJECT_DATABASE, d->oid, &changed);
}

static status in_own_transaction(struct catalog *c, uint32_t database_oid, uint64_t lock_timeout_us,
                                 status (*fn)(struct catalog_view *v, void *arg), void *arg)
{
    struct txn_options   options = {TXN_READ_COMMITTED, .lock_timeout_us = lock_timeout_us};
    struct catalog_view *v = NULL;
    struct txn          *t;
    status               st;

    TRY_RETURN(txn_begin(c->txns, &options, &t));
    TRY(st, catalog_view_open(c, t, database_oid, &v), done);
    TRY(st, fn(v, arg), done);
    st = txn_commit(t);
done:
    txn_rollback(t);
    catalog_view_close(v);
    txn_free(t);
    return st;
}

status inline_log_follow_slots(struct catalog *c, uint32_t database_oid, uint64_t lock_timeout_us)
{
    return in_own_transaction(c, database_oid, lock_timeout_us, follow_slots, NULL);
}

/* A transaction that locks a table later validates its catalog, and so sees the flag. */
static status await_writers(struct catalog_view *v, void *caller)
{
    SCOPED(arena) struct arena *a = arena_new(v->catalog->heap, NULL);
    const struct table_desc   **tables;
    size_t                      count;

    TRY_RETURN(catalog_list_tables(v, a, &tables, &count));
    for (size_t i = 0; i < count; i++)
        if (table_is_publishable(tables[i]))
            TRY_RETURN(catalog_await_holders(caller != NULL ? caller : v, tables[i]->oid,
                                             TABLE_LOCK_WRITE));
    return STATUS_OK;
}

status inline_log_prepare_slot(struct catalog *c, uint32_t database_oid,
                               struct catalog_view *caller)
{
    bool has_waited; /* for another slot, and the flag has been set ever since */

    TRY_RETURN(inline_log_follow_slots(c, database_oid, 0));
    TRY_RETURN(slots_find(c->env, c->txns, database_oid, true, &has_waited));
    return has_waited ? STATUS_OK : in_own_transaction(c, database_oid, 0, await_writers, caller);
}

/* ---- the state in a view ---- */

static void log_deinit(void *log)
{
    struct inline_log *l = log;
    void              *list;

    for (size_t at = 0; hmap_next(&l->lists, &at, &(slice){0}, &list);)
        buf_deinit(&((struct change_list *)list)->entries);
    hmap_deinit(&l->lists);
    buf_deinit(&l->last.key);
    umap_deinit(&l->logged);
    umap_deinit(&l->purged);
    umap_deinit(&l->deleted_from);
    buf_deinit(&l->key);
    arena_free(l->scratch);
}

static struct inline_log *log_of(struct catalog_view *v)
{
    struct inline_log *l = v->inline_log;

    if (l != NULL)
        return l;
    l = v->inline_log = ARENA_NEW(v->arena, struct inline_log);
    umap_init(&l->logged, v->catalog->heap);
    umap_init(&l->purged, v->catalog->heap);
    umap_init(&l->deleted_from, v->catalog->heap);
    buf_init(&l->key, v->catalog->heap);
    hmap_init(&l->lists, v->catalog->heap);
    buf_init(&l->last.key, v->catalog->heap);
    arena_on_end(v->arena, log_deinit, l);
    return l;
}

bool inline_log_has_begun(const struct catalog_view *v)
{
    return v->inline_log != NULL && v->inline_log->has_begun;
}

bool inline_log_has_deleted(const struct catalog_view *v, const struct table_desc *t)
{
    return v->inline_log != NULL && umap_has(&v->inline_log->deleted_from, t->oid);
}

status inline_log_note_purge(struct catalog_view *v, const uint64_t *storage_ids, size_t count)
{
    if (!inline_log_is_on(v))
        return STATUS_OK;
    for (size_t i = 0; i < count; i++)
        umap_put(&log_of(v)->purged, storage_ids[i], v);
    return view_hook(v);
}

/* Also after a rollback, which may stand for an unknown outcome. */
void inline_log_end(struct catalog_view *v)
{
    uint64_t id;

    for (size_t at = 0;
         v->inline_log != NULL && umap_next(&v->inline_log->logged, &at, &id, &(void *){NULL});)
        log_sweeper_note(v->catalog, v->database_oid, id);
    v->inline_log = NULL;
}

/* ---- writing ---- */

static status append(struct catalog_view *v, struct txn *t, uint64_t storage_id, slice label,
                     const statement_log_record *record)
{
    struct inline_log *l = log_of(v);

    if (l->scratch == NULL)
        l->scratch = arena_new(v->catalog->heap, NULL);
    buf_reset(&l->key);
    key_append_index(&l->key, storage_id, RECORDS_KEY_ID);
    if (storage_id == v->database_oid && txn_is_read_only(t)) /* as PostgreSQL allows */
        TRY_RETURN(txn_mark_unshared(t, buf_slice(&l->key)));
    buf_append_slice(&l->key, label);
    buf_put_ordered_u64(&l->key, txn_id(t));
    if (t == v->txn) {
        TRY_RETURN(view_hook(v));
        umap_put(&l->logged, storage_id, v);
    }
    return log_record_write(t, l->scratch, &l->key, ++v->log_position, record);
}

status inline_log_add_row(struct catalog_view *v, const struct table_desc *t, slice label,
                          statement_log_row *row)
{
    statement_log_record record = LINERA__STATEMENTS__RECORD__INIT;

    record.row = row;
    log_of(v)->has_begun = true;
    return append(v, v->txn, t->storage_id, label, &record);
}

static status commit_message(struct catalog_view *v, const statement_log_record *record, hlc_ts *ts)
{
    struct txn *t;
    status      st;

    TRY_RETURN(txn_refuse_attempt(v->txn));
    TRY_RETURN(
        txn_begin(v->catalog->txns, &(struct txn_options){.isolation = TXN_READ_COMMITTED}, &t));
    st = append(v, t, v->database_oid, SLICE_EMPTY, record);
    if (st_ok(st))
        st = txn_commit(t);
    *ts = txn_commit_ts(t);
    txn_free(t);
    log_sweeper_note(v->catalog, v->database_oid, v->database_oid);
    return st;
}

status inline_log_add_message(struct catalog_view *v, statement_log_message *m, hlc_ts *ts)
{
    statement_log_record record = LINERA__STATEMENTS__RECORD__INIT;
    bool                 is_wanted;

    record.message = m;
    TRY_RETURN(catalog_view_validate(v));
    *ts = txn_read_ts(v->txn);
    is_wanted = inline_log_is_on(v);
    /* It locks no table, so a new slot would not wait for its commit. */
    if (!is_wanted && m->is_transactional && !txn_is_read_only(v->txn))
        TRY_RETURN(slots_find_or_block(v->catalog->env, v->catalog->txns, v->txn, v->database_oid,
                                       &is_wanted));
    if (!is_wanted)
        return STATUS_OK;
    if (!m->is_transactional)
        return commit_message(v, &record, ts);
    log_of(v)->has_begun = true;
    return append(v, v->txn, v->database_oid, SLICE_EMPTY, &record);
}

/* ---- listing ---- */

/* Write the entries from `offset` on as a record. */
static status write_list(struct catalog_view *v, struct change_list *list, size_t offset)
{
    statement_log_record record = LINERA__STATEMENTS__RECORD__INIT;

    record.order = pb_bytes(slice_from(buf_slice(&list->entries), offset));
    if (record.order.len > 0)
        TRY_RETURN(append(v, v->txn, list->storage_id, list->label, &record));
    v->inline_log->pending_size -= record.order.len;
    buf_cut(&list->entries, offset);
    return STATUS_OK;
}

static struct change_list *list_of(struct catalog_view *v, const struct unlogged_change *c)
{
    struct inline_log  *l = v->inline_log;
    struct change_list *list;

    buf_reset(&l->key);
    buf_put_u64le(&l->key, c->table->storage_id);
    buf_append_slice(&l->key, c->label);
    list = hmap_get(&l->lists, buf_slice(&l->key));
    if (list != NULL)
        return list;
    list = ARENA_NEW(v->arena, struct change_list);
    *list = (struct change_list){c->table->storage_id, arena_copy(v->arena, c->label),
                                 .entries.heap = v->catalog->heap};
    hmap_put(&l->lists, arena_copy(v->arena, buf_slice(&l->key)), list);
    return list;
}

static status add_to_list(struct catalog_view *v, const struct unlogged_change *c)
{
    struct change_list *list = list_of(v, c);
    size_t              size = list->entries.size;

    if (list->savepoint != txn_innermost_savepoint(v->txn))
        list->older_size = size;
    list->savepoint = txn_innermost_savepoint(v->txn);
    buf_put_varint(&list->entries, ++v->log_position);
    buf_put_sized(&list->entries, c->key);
    v->inline_log->pending_size += list->entries.size - size;
    if (KNOB_REACHED(list->entries.size - list->older_size, ORDER_RECORD_SIZE))
        return write_list(v, list, list->older_size);
    return view_hook(v);
}

/* A decoder sends such changes in the order of their keys. */
static bool continues_first_phase(const struct inline_log *l, const struct unlogged_change *c)
{
    return l->last.kind == 0 || (hmap_count(&l->lists) == 0 && l->last.kind == (int)c->kind &&
                                 l->last.storage_id == c->table->storage_id &&
                                 slice_cmp(buf_slice(&l->last.key), c->key) < 0);
}

status inline_log_list(struct catalog_view *v, const struct unlogged_change *c, bool *must_log)
{
    struct inline_log *l = log_of(v);

    *must_log = false;
    if (c->kind == UNLOGGED_DELETE)
        umap_put(&l->deleted_from, c->table->oid, v);
    if (continues_first_phase(l, c)) {
        l->last.kind = (int)c->kind;
        l->last.storage_id = c->table->storage_id;
        buf_set(&l->last.key, c->key);
        return STATUS_OK;
    }
    *must_log = !gate_is_open(v->catalog->txns, GATE_ORDERED_STREAMS) ||
                KNOB_REACHED(l->pending_size, ORDER_PENDING_SIZE);
    return *must_log ? STATUS_OK : add_to_list(v, c);
}

status inline_log_finish(struct catalog_view *v)
{
    struct inline_log *l = v->inline_log;
    uint64_t           id;
    void              *list;

    if (l == NULL)
        return STATUS_OK;
    for (size_t at = 0; hmap_next(&l->lists, &at, &(slice){0}, &list);)
        TRY_RETURN(write_list(v, list, 0));
    for (size_t at = 0; umap_next(&l->purged, &at, &id, &(void *){NULL});)
        TRY_RETURN(log_sweeper_clear(v->catalog, v->txn, id));
    return STATUS_OK;
}

/* ---- reading ---- */

struct kv_span inline_log_span(struct arena *a, uint64_t storage_id)
{
    SCOPED(buf) struct buf start = {.heap = arena_heap(a)}, end = {.heap = arena_heap(a)};

    key_append_index(&start, storage_id, RECORDS_KEY_ID);
    key_append_index(&end, storage_id, RECORDS_KEY_ID + 1);
    return (struct kv_span){arena_copy(a, buf_slice(&start)), arena_copy(a, buf_slice(&end))};
}

struct log_scan {
    struct sql_context *c;
    struct log_reader  *reader;
    size_t              prefix_size;
    inline_log_fn      *fn;
    void               *arg;
    bool                has_found;
};

static status take_piece(void *scan, const struct kv_version *v)
{
    struct log_scan            *s = scan;
    slice                       suffix = slice_from(v->key, s->prefix_size);
    const statement_log_record *record = NULL;
    uint64_t                    position;

    (void)region_label_take(&suffix);
    /* A key without a transaction id is a job's checkpoint. */
    if (!v->is_base && !v->is_tombstone && key_take_ordered_u64(&suffix, &(uint64_t){0}))
        TRY_RETURN(log_reader_add(s->reader, suffix, v->value, &position, &record));
    if (record != NULL)
        TRY_RETURN(s->fn(s->arg, v->ts, position, record));
    s->has_found |= record != NULL;
    return sql_maybe_yield(s->c);
}

status inline_log_scan(struct sql_context *c, struct txn *reader, uint64_t storage_id, hlc_ts to,
                       inline_log_fn *fn, void *arg)
{
    SCOPED(log_reader) struct log_reader pieces = log_reader_make(env_heap(c->env), c->account);
    SCOPED(arena) struct arena          *a = arena_new(env_heap(c->env), NULL);
    struct kv_span                       span = inline_log_span(a, storage_id);
    struct log_scan                      s = {c, &pieces, span.start.size, fn, .arg = arg};

    TRY_RETURN(txn_scan_versions(reader, &span, 1, to, take_piece, &s));
    if (s.has_found)
        log_sweeper_note(catalog_view_catalog(c->catalog), c->database_oid, storage_id);
    return STATUS_OK;
}
