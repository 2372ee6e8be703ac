#include "sql/catalog/replication/standby.h"

#include "sql/catalog/history/foreign.h"
#include "sql/catalog/internal.h"

static bool is_local(const struct schema_desc *s)
{
    return s != NULL && strcmp(s->name, STANDBY_LOCAL_SCHEMA) == 0;
}

bool standby_follows(const struct catalog_view *v, struct descriptor d)
{
    if (d.any == NULL || d.kind == OBJECT_STATISTICS || named_kinds[d.kind].is_never_copied)
        return false;
    if (d.kind == OBJECT_ROLE || d.kind == OBJECT_DATABASE)
        return d.kind == OBJECT_ROLE || d.oid == v->database_oid;
    if (d.kind == OBJECT_SCHEMA)
        return d.schema->database_oid == v->database_oid && !d.schema->is_temporary &&
               !is_local(d.schema);
    bool is_table = d.kind == OBJECT_TABLE;

    return (is_table ? d.table->database_oid : d.named->database_oid) == v->database_oid &&
           !catalog_is_temporary(v, d) &&
           !is_local(catalog_peek_schema(v, is_table ? d.table->schema_oid : d.named->schema_oid));
}

/* ---- the fence ---- */

bool standby_heed(struct catalog_view *v, bool heeds)
{
    bool before = v->heeds_standby;

    v->heeds_standby = heeds;
    return before;
}

static bool is_standby(const struct object *database)
{
    return database != NULL && database->database->is_standby;
}

static status check_fence(const struct catalog_view *v)
{
    const struct object *database = view_committed(v, OBJECT_DATABASE, v->database_oid);

    if (LIKELY(!is_standby(database)))
        return STATUS_OK;
    return status_hint(status_new(ST_READ_ONLY_TRANSACTION,
                                  "database \"%s\" is read-only, because it is a standby",
                                  database->database->name),
                       "Connect to the primary, which \"linera-admin migrate status\" shows.");
}

status standby_check_write(const struct catalog_view *v, const struct table_desc *t)
{
    if (LIKELY(v == NULL || !v->heeds_standby ||
               !is_standby(view_committed(v, OBJECT_DATABASE, v->database_oid))))
        return STATUS_OK;
    return standby_follows(v, (struct descriptor){OBJECT_TABLE, t->oid, {t}}) ? check_fence(v)
                                                                              : STATUS_OK;
}

status standby_check_change(struct catalog_view *v, const struct object *o)
{
    if (!v->heeds_standby || o == NULL || !standby_follows(v, descriptor_of(o)))
        return STATUS_OK;
    v->changed_database = v->database_oid;
    status st = check_fence(v);

    return !st_ok(st) && (o->kind == OBJECT_ROLE || o->kind == OBJECT_DATABASE)
               ? status_hint(st, "Connect to the primary. To change only this cluster, connect to "
                                 "another of its databases.")
               : st;
}

/* A job would go on changing its table behind the fence. */
static status need_no_jobs(struct catalog_view *v, uint32_t database)
{
    SCOPED(arena) struct arena *a = arena_new(v->catalog->heap, NULL);
    size_t                      count;
    struct object             **tables = view_list(v, a, OBJECT_TABLE, database, &count);

    for (size_t i = 0; i < count; i++)
        if (tables[i]->table->job != 0)
            return status_hint(
                status_new(ST_OBJECT_IN_USE, "table \"%s\" is being changed by job %llu",
                           tables[i]->table->name, (unsigned long long)tables[i]->table->job),
                "Try again when the job has ended.");
    return STATUS_OK;
}

status standby_check_commit(struct catalog_view *v)
{
    uint32_t own = catalog_view_enter(v, v->changed_database);
    status   st = check_fence(v); /* it may have been set after the change */

    (void)catalog_view_enter(v, own);
    for (size_t i = 0; i < v->change_count && st_ok(st); i++) {
        const struct change *c = v->changes[i];

        if (c->kind == OBJECT_DATABASE && is_standby(c->object) &&
            !is_standby(view_committed(v, OBJECT_DATABASE, c->oid)))
            st = need_no_jobs(v, c->oid);
    }
    return st;
}

/* ---- sequences ---- */

status standby_put_position(struct catalog_view *v, const struct table_desc *sequence, slice stored)
{
    SCOPED(buf) struct buf key = {.heap = v->catalog->heap};

    TRY_RETURN(foreign_decode_position(stored, &(struct sequence_position){0}));
    catalog_key_sequence(&key, sequence->storage_id);
    v->has_put_positions = true;
    return txn_put(v->txn, buf_slice(&key), stored);
}

status standby_read_position(struct catalog_view *v, const struct table_desc *sequence,
                             struct sequence_position *out)
{
    SCOPED(buf) struct buf end = {.heap = v->catalog->heap};
    struct txn_cursor     *cursor;
    slice                  key, stored;

    catalog_key_sequence(&end, sequence->storage_id);
    buf_put_u8(&end, 0);
    struct txn_scan scan = {slice_make(end.data, end.size - 1), buf_slice(&end),
                            .is_current = true};

    *out = (struct sequence_position){.last = sequence->sequence.first};
    TRY_RETURN(txn_scan_open(v->txn, &scan, &cursor));
    status st = txn_cursor_next(cursor, &key, &stored);

    if (st_ok(st))
        st = foreign_decode_position(stored, out);
    txn_cursor_close(cursor);
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}
