/* The journal is stored under /system 15 <position>. The upper bits of a position are the head
 * version that the commit wrote; the lower bits order the records of that commit. */
#include "sql/catalog/history/journal.h"

#include "retention/history.h"
#include "range/keys.h"
#include "rpc/message.h"
#include "sql/catalog/history/gc_window.h"
#include "sql/catalog/internal.h"
#include "sql/catalog/search.h"
#include "sql/catalog/tenant.h"

enum {
    SYSTEM_JOURNAL = 0x15,
    RECORD_BITS = 24, /* of a position: they number the records of one commit */
    SWEEP_PAUSE_US = 60 * 1000 * 1000,
    SWEEP_RECORDS_MAX = 256,
};

static slice key_of(struct arena *a, uint64_t position)
{
    char key[2 + KEY_ORDERED_U64_SIZE_MAX] = {KEY_SPACE_SYSTEM, SYSTEM_JOURNAL};

    return arena_copy(a, slice_make(key, 2 + key_put_ordered_u64(key + 2, position)));
}

/* ---- writing ---- */

void journal_undo(struct catalog_view *v, uint32_t savepoint)
{
    while (v->notes != NULL && v->notes->at > savepoint)
        v->notes = v->notes->before;
}

status journal_write(struct catalog_view *v)
{
    SCOPED(arena) struct arena *a = arena_new(v->catalog->heap, NULL);
    uint64_t                    position = (v->head_version + 1) << RECORD_BITS;
    uint64_t                    now_us = env_wall_us(v->catalog->env);

    for (const struct journal_note *n = v->notes; n != NULL; n = n->before) {
        journal_record *r = n->record;

        r->committed_us = now_us;
        TRY_RETURN(txn_write_covered(v->txn, key_of(a, --position), message_pack(&r->base, a)));
        arena_reset(a);
    }
    return STATUS_OK;
}

/* ---- reading ---- */

/* Older records have expired. UNDROP needs a record for as long as any retention window lasts. */
static uint64_t kept_from_us(struct txn_system *txns)
{
    return hlc_wall_us(history_windows_begin(txns));
}

static status visit(struct env *env, struct txn_cursor *cursor, journal_fn *fn, void *arg)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);

    for (;;) {
        struct journal_entry e = {0};
        ProtobufCMessage    *m;
        slice                key, value;

        arena_reset(a);
        TRY_RETURN(txn_cursor_next(cursor, &key, &value));
        key = slice_from(key, 2);
        if (!key_take_ordered_u64(&key, &e.position))
            return status_new(ST_CORRUPT, "the key of a DDL journal record is damaged");
        TRY_RETURN(message_from_row(&linera__journal__record__descriptor, value, "a journal record",
                                    a, &m));
        e.record = (journal_record *)m;
        TRY_RETURN(fn(arg, e));
        if (env_yield_due(env))
            env_yield(env);
    }
}

static status scan_in(struct env *env, struct txn *t, uint64_t after, bool reverse, journal_fn *fn,
                      void *arg)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);
    struct txn_scan             scan = {
                    .start = key_of(a, after + 1), .end = key_of(a, UINT64_MAX), .reverse = reverse};
    struct txn_cursor *cursor;
    status             st;

    TRY_RETURN(txn_scan_open(t, &scan, &cursor));
    st = visit(env, cursor, fn, arg);
    txn_cursor_close(cursor);
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

struct window_scan {
    uint64_t    from_us;
    journal_fn *fn;
    void       *arg;
};

static status within_window(void *arg, struct journal_entry e)
{
    const struct window_scan *w = arg;

    return e.record->committed_us < w->from_us ? STATUS_NO_DATA : w->fn(w->arg, e);
}

status journal_scan(struct env *env, struct txn_system *txns, uint64_t after, journal_fn *fn,
                    void *arg)
{
    struct txn *t;
    status      st;

    TRY_RETURN(txn_begin(txns, &(struct txn_options){.read_only = true}, &t));
    txn_set_certainty(t, TXN_ASK_OR_WAIT); /* the calls of `fn` cannot be retried */
    st = txn_begin_queries(t);
    if (st_ok(st))
        st = scan_in(env, t, after, true, within_window,
                     &(struct window_scan){kept_from_us(txns), fn, arg});
    txn_free(t);
    return st;
}

const char *journal_objects(struct arena *a, const journal_record *r)
{
    SCOPED(buf) struct buf text = {.heap = arena_heap(a)};

    for (size_t i = 0; i < r->n_objects; i++)
        buf_printf(&text, "%s%s", i > 0 ? ", " : "", r->objects[i]);
    if (r->object_count > r->n_objects)
        buf_printf(&text, " and %zu more", r->object_count - r->n_objects);
    return arena_cstr(a, buf_slice(&text));
}

status journal_lock(struct catalog_view *v, uint64_t position, hlc_ts *committed)
{
    SCOPED(arena) struct arena *a = arena_new(v->catalog->heap, NULL);
    struct txn_stored           stored;

    TRY_RETURN(txn_lock_read(v->txn, key_of(a, position), LOCK_KEY_SHARE, LOCK_WAIT, a, &stored));
    *committed = stored.ts;
    return stored.found ? STATUS_OK : STATUS_NO_DATA;
}

/* ---- removing expired records ---- */

struct sweep {
    uint64_t from_us;
    uint64_t positions[SWEEP_RECORDS_MAX];
    size_t   count;
};

static status note_expired(void *arg, struct journal_entry e)
{
    struct sweep *s = arg;

    if (s->count == SWEEP_RECORDS_MAX || e.record->committed_us >= s->from_us)
        return STATUS_NO_DATA;
    s->positions[s->count++] = e.position;
    return STATUS_OK;
}

static status sweep_in(struct catalog *c, struct txn *t)
{
    SCOPED(arena) struct arena *a = arena_new(c->heap, NULL);
    struct sweep               *s = ARENA_NEW(a, struct sweep);

    TRY_RETURN(history_refresh(c->txns));
    s->from_us = kept_from_us(c->txns);
    TRY_RETURN(scan_in(c->env, t, 0, false, note_expired, s));
    for (size_t i = 0; i < s->count; i++)
        TRY_RETURN(txn_delete(t, key_of(a, s->positions[i])));
    TRY_RETURN(txn_commit(t));
    if (s->count == SWEEP_RECORDS_MAX)
        c->journal_sweep_us = 0;
    return STATUS_OK;
}

status journal_sweep(struct catalog *c)
{
    struct txn_options o = {.isolation = TXN_READ_COMMITTED, .lock_timeout_us = TXN_NO_WAIT_US};
    struct txn        *t;
    status             st;

    if (env_mono_us(c->env) < c->journal_sweep_us)
        return STATUS_OK;
    c->journal_sweep_us = env_deadline(c->env, SWEEP_PAUSE_US);
    TRY_RETURN(txn_begin(c->txns, &o, &t));
    st = sweep_in(c, t);
    txn_free(t);
    if (status_code(st) == ST_CANCELLED)
        return st;
    st_clear(st); /* a later statement tries again */
    return STATUS_OK;
}

/* ---- dropped objects ---- */

struct drops_reading {
    struct catalog_view *v;
    struct arena        *a;
    struct drops        *out;
    struct umap          retired; /* storage id -> struct history_retired * */
    uint64_t             catalog_oldest_us, catalog_window_us;
};

/* For objects without rows to recover. Catalog history is retained only as long as that of some
 * table. */
static uint64_t window_without_rows(const struct drops_reading *r, const journal_record *record,
                                    const journal_dropped *d)
{
    uint64_t window_us =
        d->kind == OBJECT_DATABASE
            ? HISTORY_CLUSTER_WINDOW
            : window_of_database(catalog_peek_database(r->v, record->database_oid));

    return window_us == HISTORY_CLUSTER_WINDOW
               ? history_window_us(r->v->catalog->txns, HISTORY_ALL_TABLES)
               : MIN(window_us, r->catalog_window_us);
}

static uint64_t deadline_of(const struct drops_reading *r, const journal_record *record,
                            const journal_dropped *d)
{
    struct txn_system *txns = r->v->catalog->txns;
    uint64_t until_us = 0, bare_us = record->committed_us + window_without_rows(r, record, d);

    if (d->is_materialized || r->catalog_oldest_us > record->committed_us)
        return 0;
    for (size_t i = 0; i < d->n_storage_ids; i++) {
        const struct history_retired *storage = umap_get(&r->retired, d->storage_ids[i]);

        if (storage != NULL)
            until_us = MAX(until_us, hlc_wall_us(history_kept_until(txns, storage)));
        else if (until_us < bare_us && catalog_table_of_storage(r->v, d->storage_ids[i]) != NULL)
            until_us = bare_us; /* that table is back, so its schema has not expired */
    }
    if (d->n_storage_ids == 0)
        until_us = bare_us;
    return until_us > env_wall_us(r->v->catalog->env) ? until_us : 0;
}

/* If the view's own transaction has removed a descriptor, that descriptor has existed again since
 * its record. */
static bool is_removed_here(const struct catalog_view *v, uint64_t key)
{
    const struct change *c = umap_get(&v->overlay, key);

    return c != NULL && c->object == NULL;
}

static bool is_of_other_tenant(const struct catalog_view *v, const journal_dropped *d)
{
    uint32_t tenant = d->kind == OBJECT_DATABASE ? catalog_view_tenant(v) : 0;

    return tenant != 0 &&
           tenant != (d->tenant_oid != 0 ? d->tenant_oid : catalog_tenant_of_role(v, d->owner_oid));
}

void drops_add_detached(struct drops *d, struct arena *a, const journal_record *r)
{
    for (size_t i = 0; i < r->n_detached; i++) {
        ARENA_GROW(a, d->detached, d->detached_count, d->detached_capacity);
        d->detached[d->detached_count++] = r->detached[i];
    }
}

static status note_drop(void *arg, struct journal_entry e)
{
    struct drops_reading *r = arg;
    struct drops         *out = r->out;
    struct journal_entry *kept;
    ProtobufCMessage     *m;

    drops_add_detached(out, r->a, e.record);
    if (e.record->n_removed == 0)
        return STATUS_OK;
    TRY_RETURN(message_from_row(&linera__journal__record__descriptor,
                                message_pack(&e.record->base, r->a), "a journal record", r->a, &m));
    kept = ARENA_NEW(r->a, struct journal_entry);
    *kept = (struct journal_entry){e.position, (journal_record *)m};
    for (size_t i = 0; i < kept->record->n_dropped; i++) {
        const journal_dropped *d = kept->record->dropped[i];

        if (drops_find(out, d->kind, d->oid) != NULL || view_peek(r->v, d->kind, d->oid) != NULL ||
            is_removed_here(r->v, object_key(d->kind, d->oid)) || is_of_other_tenant(r->v, d))
            continue;
        ARENA_GROW(r->a, out->items, out->count, out->capacity);
        out->items[out->count++] = (struct dropped){kept, d, deadline_of(r, kept->record, d)};
    }
    for (size_t i = 0; i < e.record->n_removed; i++)
        if (!umap_has(&out->last, e.record->removed[i]) &&
            !is_removed_here(r->v, e.record->removed[i]))
            umap_put(&out->last, e.record->removed[i], kept);
    return STATUS_OK;
}

status drops_read(struct catalog_view *v, struct arena *a, struct drops *out)
{
    struct catalog         *c = v->catalog;
    struct drops_reading    r = {.v = v, .a = a, .out = out};
    struct history_retired *retired;
    size_t                  count;
    status                  st;

    *out = (struct drops){0};
    umap_init(&out->last, c->heap);
    TRY_RETURN(catalog_view_validate(v));
    TRY_RETURN(history_refresh(c->txns));
    TRY_RETURN(history_list_retired(c->txns, a, &retired, &count));
    r.catalog_oldest_us = hlc_wall_us(history_oldest(c->txns, HISTORY_CATALOG));
    r.catalog_window_us = history_window_us(c->txns, HISTORY_CATALOG);
    umap_init(&r.retired, c->heap);
    for (size_t i = 0; i < count; i++)
        if (retired[i].key_id == 0)
            umap_put(&r.retired, retired[i].storage_id, &retired[i]);
    st = journal_scan(c->env, c->txns, 0, note_drop, &r);
    umap_deinit(&r.retired);
    return st;
}

void drops_deinit(struct drops *d)
{
    umap_deinit(&d->last);
}

const struct journal_entry *drops_find(const struct drops *d, enum object_kind kind, uint32_t oid)
{
    return umap_get(&d->last, object_key(kind, oid));
}
