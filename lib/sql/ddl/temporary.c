#include "sql/ddl/temporary.h"

#include "env/env.h"
#include "range/keys.h"
#include "kv/kv.h"
#include "sql/ddl/internal.h"

static status put_schema(const struct ddl *d, uint32_t oid)
{
    struct schema_desc schema = {.oid = oid,
                                 .database_oid = catalog_view_database(d->v),
                                 .name = arena_printf(d->a, TEMP_SCHEMA_ALIAS "_%u", oid),
                                 .owner_oid = OID_ROLE_BOOTSTRAP,
                                 .is_temporary = true,
                                 .node_id = kv_node_id(txn_system_kv(catalog_view_txns(d->v)))};

    TRY_RETURN(catalog_lock(d->v, OBJECT_DATABASE, schema.database_oid, false));
    return catalog_put_schema(d->v, &schema);
}

status temp_schema_open(const struct ddl *d, const struct schema_desc **out)
{
    uint32_t oid;

    if (!access_has(d->v, d->c->user_oid, ACL_ON_DATABASE, d->c->database_oid, ACL_TEMPORARY))
        return status_new(ST_INSUFFICIENT_PRIVILEGE,
                          "permission denied to create temporary tables in database \"%s\"",
                          d->c->database);
    TRY_RETURN(catalog_reserve_temp(d->v, &oid));
    if (catalog_temp_schema(d->v) == 0)
        TRY_RETURN(put_schema(d, oid));
    return catalog_schema_by_oid(d->v, oid, out);
}

/* ---- dropping ---- */

/* With all dependents, whoever owns them, and without notices. */
static status drop_quietly(const struct ddl *d, const struct drop_item *items, size_t count)
{
    void (*notice)(struct sql_context *, const char *, status) = d->c->notice;
    status st;

    d->c->notice = NULL;
    st = drop_items(d, items, count, true);
    d->c->notice = notice;
    return st;
}

status ddl_drop_temp_schema(struct sql_context *c, struct arena *a, uint32_t oid)
{
    struct ddl d = {.c = c, .a = a, .v = c->catalog, .result = &(struct ddl_result){0}};

    TRY_RETURN(catalog_lock(d.v, OBJECT_SCHEMA, oid, true));
    if (catalog_peek_schema(d.v, oid) == NULL)
        return STATUS_OK;
    return drop_quietly(&d, &(struct drop_item){.kind = DROP_SCHEMA, .oid = oid}, 1);
}

status ddl_discard_temp(struct sql_context *c)
{
    uint32_t oid = catalog_temp_schema(c->catalog);

    if (oid == 0)
        return STATUS_OK;
    SCOPED(arena) struct arena *a = arena_new(env_heap(c->env), c->account);

    TRY_RETURN(catalog_view_validate(c->catalog));
    if (catalog_schema_is_empty(c->catalog, oid)) /* connection pools send DISCARD ALL constantly */
        return STATUS_OK;
    TRY_RETURN(ddl_drop_temp_schema(c, a, oid));
    return put_schema(&(struct ddl){.c = c, .a = a, .v = c->catalog}, oid);
}

/* ---- ON COMMIT ---- */

static status refuse_references(const struct ddl *d, const struct table_desc *t)
{
    for (size_t i = 0; i < t->inbound_count; i++) {
        const struct table_desc *from = catalog_peek_table(d->v, t->inbound[i].table_oid);

        if (from != NULL && from->on_commit == ON_COMMIT_PRESERVE)
            return status_detail(
                ddl_unsupported("unsupported ON COMMIT and foreign key combination"),
                "Table \"%s\" references \"%s\", but they do not have the same ON COMMIT setting.",
                from->name, t->name);
    }
    return STATUS_OK;
}

/* Delete key by key. Allocating new storage, as TRUNCATE does, would make each commit a catalog
 * change. */
static status delete_rows(const struct ddl *d, const struct table_desc *t)
{
    SCOPED(buf) struct buf prefix = {.heap = arena_heap(d->a)};
    struct txn_cursor     *cursor;
    slice                  key, value;
    status                 st;

    TRY_RETURN(temp_mark_rows(d->c->txn, t));
    key_append_table(&prefix, t->storage_id);
    key = buf_slice(&prefix);
    TRY_RETURN(txn_scan_open(
        d->c->txn, &(struct txn_scan){.start = key, .end = key_prefix_end(d->a, key)}, &cursor));
    for (;;) {
        TRY(st, txn_cursor_next(cursor, &key, &value), done);
        TRY(st, txn_delete(d->c->txn, key), done);
        TRY(st, sql_maybe_yield(d->c), done);
    }
done:
    txn_cursor_close(cursor);
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

status ddl_on_commit(struct sql_context *c)
{
    if (LIKELY(catalog_temp_schema(c->catalog) == 0) || !txn_has_writes(c->txn))
        return STATUS_OK;
    SCOPED(arena) struct arena *a = arena_new(env_heap(c->env), c->account);
    struct ddl        d = {.c = c, .a = a, .v = c->catalog, .result = &(struct ddl_result){0}};
    size_t            count, drop_count = 0;
    const uint32_t   *oids = catalog_list_on_commit(d.v, a, &count);
    struct drop_item *drops = ARENA_ARRAY(a, struct drop_item, count + 1);

    if (count == 0)
        return STATUS_OK;
    txn_restore_read_only(c->txn, false); /* SET TRANSACTION READ ONLY may follow the writes */
    txn_step_within_statement(c->txn);
    for (size_t i = 0; i < count; i++) {
        const struct table_desc *t;

        TRY_RETURN(catalog_table_by_oid(d.v, oids[i], &t));
        if (t != NULL && t->on_commit == ON_COMMIT_DROP) {
            drops[drop_count++] = (struct drop_item){.kind = DROP_RELATION, .oid = t->oid};
        } else if (t != NULL) {
            TRY_RETURN(refuse_references(&d, t));
            TRY_RETURN(delete_rows(&d, t));
        }
    }
    return drop_count > 0 ? drop_quietly(&d, drops, drop_count) : STATUS_OK;
}
