#include "sql/system/large_object/store.h"

#include "retention/history.h"
#include "sql/catalog/history/historical_view.h"
#include "sql/catalog/internal.h"
#include "sql/catalog/replication/standby.h"
#include "sql/facts.h"
#include "sql/system/aclitem.h"

const char large_store_definition[] =
    "CREATE TABLE " LARGE_OBJECT_SCHEMA ".objects (loid pg_catalog.oid PRIMARY KEY, "
    "owner pg_catalog.regrole NOT NULL, acl pg_catalog.aclitem[], size bigint NOT NULL);"
    "CREATE TABLE " LARGE_OBJECT_SCHEMA ".pages (loid pg_catalog.oid, pageno integer, "
    "data pg_catalog.bytea NOT NULL, PRIMARY KEY (loid, pageno));"
    "CREATE TABLE " LARGE_OBJECT_SCHEMA ".comments (loid pg_catalog.oid PRIMARY KEY, "
    "comment pg_catalog.text NOT NULL);"
    "CREATE SEQUENCE " LARGE_OBJECT_SCHEMA ".oids MINVALUE 16384 MAXVALUE 4294967295 CYCLE";

enum { COLUMNS_MAX = 4 };

static const struct {
    const char *name;
    size_t      column_count;
} tables[LARGE_TABLE_COUNT] = {{"objects", 4}, {"pages", 3}, {"comments", 2}};

/* ---- tables ---- */

static void close_tables(void *store)
{
    struct large_store *s = store;

    for (size_t i = 0; i < LARGE_TABLE_COUNT; i++)
        table_close(s->tables[i]);
}

uint32_t large_store_table(struct catalog_view *v, enum large_table which)
{
    uint32_t schema = view_find_name(v, OBJECT_SCHEMA, v->database_oid, LARGE_OBJECT_SCHEMA);

    return schema != 0 ? view_find_name(v, OBJECT_TABLE, schema, tables[which].name) : 0;
}

status large_store_open(struct sql_context *c, struct arena *a, uint32_t database,
                        enum table_lock_mode lock_mode, struct large_store **out)
{
    TRY_RETURN(catalog_view_validate(c->catalog));
    *out = ARENA_NEW(a, struct large_store);
    **out = (struct large_store){
        .c = c,
        .a = a,
        .schema = view_find_name(c->catalog, OBJECT_SCHEMA, database, LARGE_OBJECT_SCHEMA),
        .lock_mode = lock_mode};
    arena_on_end(a, close_tables, *out);
    return STATUS_OK;
}

static status open_table(struct large_store *s, enum large_table which, struct table **out)
{
    struct catalog_view       *v = s->c->catalog;
    const struct table_desc   *t;
    const struct table_layout *layout;

    if ((*out = s->tables[which]) != NULL)
        return STATUS_OK;
    TRY_RETURN(catalog_lock_by_oid(
        v, view_find_name(v, OBJECT_TABLE, s->schema, tables[which].name), s->lock_mode, &t));
    if (t == NULL || !t->is_internal || t->column_count != tables[which].column_count ||
        t->index_count != 1 || t->indexes[0].shard_count != 0)
        return status_new(ST_WRONG_STATE, "system table %s.%s was dropped or altered",
                          LARGE_OBJECT_SCHEMA, tables[which].name);
    if (s->lock_mode == TABLE_LOCK_WRITE)
        TRY_RETURN(standby_check_write(v, t));
    if (catalog_view_is_historical(v))
        TRY_RETURN(history_protect(s->c->txn, t->storage_id));
    facts_note_relation(s->c, t->oid, s->lock_mode == TABLE_LOCK_WRITE);
    TRY_RETURN(table_layout_new(s->c, s->a, t, &layout));
    TRY_RETURN(table_open(s->c, s->a, layout, &s->tables[which]));
    *out = s->tables[which];
    return STATUS_OK;
}

/* The key of an object, or with `count` 2 of a page. */
static slice key_of(struct large_store *s, const struct table *t, uint32_t oid, int64_t page,
                    size_t count)
{
    struct buf key;

    buf_init_in(&key, s->a);
    table_encode_parts(&table_layout_of(t)->indexes[0], (datum[]){{.i = oid}, {.i = page}},
                       (bool[2]){0}, count, &key, NULL);
    slice copy = arena_copy(s->a, buf_slice(&key));

    buf_deinit(&key);
    return copy;
}

status large_store_write(struct large_store *s, enum large_table table, datum *values, bool deletes)
{
    struct table_row row = {.values = values, .nulls = (bool[COLUMNS_MAX]){0}};
    struct table    *t;

    TRY_RETURN(open_table(s, table, &t));
    return table_write_covered(t, &row, deletes);
}

static status visit_rows(struct large_store *s, const struct large_scan *scan,
                         const struct table_layout *l, struct txn_cursor *cursor)
{
    SCOPED(arena) struct arena *a = arena_new(arena_heap(s->a), s->c->account);
    struct table_row row = {.values = (datum[COLUMNS_MAX]){{0}}, .nulls = (bool[COLUMNS_MAX]){0}};

    for (slice key, value;; arena_reset(a)) {
        TRY_RETURN(sql_maybe_yield(s->c));
        TRY_RETURN(txn_cursor_next(cursor, &key, &value));
        TRY_RETURN(table_decode_entry(l, &l->indexes[0], a, key, value, NULL, &row));
        TRY_RETURN(scan->fn(scan->arg, a, &row));
    }
}

status large_store_scan(struct large_store *s, const struct large_scan *scan)
{
    struct table_scan  span = {.reverse = scan->reverse,
                               .is_current = scan->is_current,
                               .limit_hint = scan->reverse ? 1 : (uint64_t)scan->pages};
    uint32_t           first_oid = scan->oid != 0 ? scan->oid : scan->first_oid;
    struct table      *t;
    struct txn_cursor *cursor;

    if (s->schema == 0)
        return STATUS_OK;
    TRY_RETURN(open_table(s, scan->table, &t));
    span.index = &table_layout_of(t)->indexes[0];
    if (first_oid != 0)
        span.start = key_of(s, t, first_oid, scan->first_page, scan->table == LARGE_PAGES ? 2 : 1);
    if (scan->pages > 0)
        span.end = key_of(s, t, scan->oid, scan->first_page + scan->pages, 2);
    else if (scan->oid != 0 && scan->oid != UINT32_MAX)
        span.end = key_of(s, t, scan->oid + 1, 0, 1);
    TRY_RETURN(table_scan_open(t, &span, &cursor));
    status st = visit_rows(s, scan, table_layout_of(t), cursor);

    txn_cursor_close(cursor);
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

/* ---- objects ---- */

status large_object_of_row(struct arena *a, const struct table_row *row, struct large_object *out)
{
    *out = (struct large_object){.oid = (uint32_t)row->values[LARGE_OID].i,
                                 .owner = (uint32_t)row->values[LARGE_OWNER].i,
                                 .size = row->values[LARGE_SIZE].i};
    return row->nulls[LARGE_ACL] ? STATUS_OK : acl_of_value(a, row->values[LARGE_ACL].s, &out->acl);
}

static status row_of(struct large_store *s, const struct large_object *o, struct table **t,
                     struct table_row *row)
{
    TRY_RETURN(open_table(s, LARGE_OBJECTS, t));
    table_row_init(table_layout_of(*t), s->a, row);
    row->key = key_of(s, *t, o->oid, 0, 1);
    row->values[LARGE_OID].i = o->oid;
    row->values[LARGE_OWNER].i = o->owner;
    row->values[LARGE_SIZE].i = o->size;
    row->nulls[LARGE_OID] = row->nulls[LARGE_OWNER] = row->nulls[LARGE_SIZE] = false;
    row->nulls[LARGE_ACL] = o->acl == NULL;
    return o->acl != NULL ? acl_value(s->c->catalog, s->a, o->acl, &row->values[LARGE_ACL].s)
                          : STATUS_OK;
}

status large_object_try_get(struct large_store *s, uint32_t oid, enum lock_strength strength,
                            struct large_object *out)
{
    struct txn_row   lock = {0};
    struct table    *t;
    struct table_row row;

    *out = (struct large_object){0};
    if (s->schema == 0)
        return STATUS_OK;
    TRY_RETURN(row_of(s, &(struct large_object){.oid = oid}, &t, &row));
    TRY_RETURN(strength == LOCK_NONE
                   ? table_get(t, row.key, s->a, NULL, &row, &lock.found)
                   : table_get_for(t, row.key, strength, LOCK_WAIT, s->a, &row, &lock));
    return lock.found ? large_object_of_row(s->a, &row, out) : STATUS_OK;
}

status large_object_get(struct large_store *s, uint32_t oid, enum lock_strength strength,
                        struct large_object *out)
{
    TRY_RETURN(large_object_try_get(s, oid, strength, out));
    return out->oid != 0 ? STATUS_OK
                         : status_new(ST_UNDEFINED_OBJECT, "large object %u does not exist", oid);
}

status large_object_insert(struct large_store *s, const struct large_object *o, bool *is_taken)
{
    struct table_arbiters any = {.strength = LOCK_KEY_SHARE, .keep = LOCK_KEEP_IF_ABSENT};
    struct table_conflict conflict;
    struct table         *t;
    struct table_row      row;

    TRY_RETURN(row_of(s, o, &t, &row));
    TRY_RETURN(table_insert_or_find(t, &row, &any, s->a, &conflict));
    *is_taken = conflict.found;
    return STATUS_OK;
}

status large_object_put(struct large_store *s, const struct large_object *o)
{
    struct table    *t;
    struct table_row row;

    TRY_RETURN(row_of(s, o, &t, &row));
    struct table_row old = row;

    return table_update(t, &old, &row);
}

struct removal {
    struct large_store *s;
    enum large_table    table;
};

static status remove_row(void *arg, UNUSED struct arena *a, const struct table_row *row)
{
    const struct removal *r = arg;

    return large_store_write(r->s, r->table, row->values, true);
}

status large_store_remove(struct large_store *s, enum large_table table, uint32_t oid,
                          int64_t first_page)
{
    return large_store_scan(s, &(struct large_scan){.table = table,
                                                    .oid = oid,
                                                    .first_page = first_page,
                                                    .fn = remove_row,
                                                    .arg = &(struct removal){s, table}});
}

status large_object_delete(struct large_store *s, const struct large_object *o)
{
    struct table    *t;
    struct table_row row;

    if (o->size > 0)
        TRY_RETURN(large_store_remove(s, LARGE_PAGES, o->oid, 0));
    TRY_RETURN(large_store_remove(s, LARGE_COMMENTS, o->oid, 0));
    TRY_RETURN(row_of(s, o, &t, &row));
    return table_delete(t, &row);
}

status large_object_comment(struct large_store *s, const struct large_object *o, slice text)
{
    TRY_RETURN(large_store_write(s, LARGE_COMMENTS, (datum[]){{.i = o->oid}, {.s = text}},
                                 text.size == 0));
    return large_object_put(s, o);
}

struct found_comment {
    struct arena *a;
    const char  **out;
};

static status keep_comment(void *arg, UNUSED struct arena *a, const struct table_row *row)
{
    const struct found_comment *x = arg;

    *x->out = arena_cstr(x->a, row->values[LARGE_COMMENT].s);
    return STATUS_NO_DATA;
}

status large_object_find_comment(struct sql_context *c, struct arena *a, uint32_t oid,
                                 const char **out)
{
    SCOPED(arena) struct arena *scratch = arena_new(arena_heap(a), c->account);
    struct large_store         *s;

    *out = NULL;
    if (oid == 0 || c->txn == NULL)
        return STATUS_OK;
    sql_record_effects(c, EFFECT_TABLES);
    TRY_RETURN(
        large_store_open(c, scratch, catalog_view_database(c->catalog), TABLE_LOCK_READ, &s));
    return large_store_scan(s, &(struct large_scan){.table = LARGE_COMMENTS,
                                                    .oid = oid,
                                                    .fn = keep_comment,
                                                    .arg = &(struct found_comment){a, out}});
}

struct securable large_object_securable(struct arena *a, const struct large_object *o)
{
    return (struct securable){.target = {.kind = ACL_ON_LARGE_OBJECT, .oid = o->oid},
                              .noun = "large object",
                              .name = arena_printf(a, "%u", o->oid),
                              .owner = o->owner,
                              .acl = o->acl};
}
