/* With follow_schema, the source is a primary and this database its standby. The stream then has
 * descriptors and stored rows, which sql/ddl/standby applies. */
#include "sql/catalog/replication/standby.h"
#include "subscriber/subscriber_internal.h"

static bool lacks_objects(const struct apply_worker *w)
{
    return w->progress->copies_schema && w->progress->applied_lsn == 0;
}

bool standby_needs_copy(const struct apply_worker *w)
{
    uint64_t oid;
    void    *table;

    for (size_t at = 0; umap_next(&w->tables, &at, &oid, &table);)
        if (!((const subscribed_table *)table)->is_ready)
            return true;
    return lacks_objects(w);
}

status standby_update_tables(struct apply_worker *w, struct sql_context *c, struct arena *a,
                             bool are_ready)
{
    const struct table_desc **all;
    size_t                    count;
    uint64_t                  oid;
    void                     *state;

    for (size_t at = 0; umap_next(&w->tables, &at, &oid, &state);)
        if (standby_source_table(w->standby, (uint32_t)oid) == 0)
            umap_put(&w->new_pairings, oid, NULL);
    for (size_t at = 0; umap_next(&w->new_pairings, &at, &oid, &state);)
        if (state == NULL)
            umap_remove(&w->tables, oid);
    TRY_RETURN(catalog_list_tables(c->catalog, a, &all, &count));
    for (size_t i = 0; i < count; i++) {
        if (standby_source_table(w->standby, all[i]->oid) == 0 || umap_has(&w->tables, all[i]->oid))
            continue;
        subscribed_table *added = ARENA_NEW(w->arena, subscribed_table);

        linera__replication__subscribed_table__init(added);
        added->oid = all[i]->oid;
        added->is_ready = are_ready;
        umap_put(&w->tables, added->oid, added);
        umap_put(&w->new_pairings, added->oid, added);
    }
    return STATUS_OK;
}

status standby_note_stale_table(struct apply_worker *w, struct sql_context *c, struct arena *a)
{
    subscribed_table *t = umap_get(&w->tables, standby_stale_table(w->standby));

    if (t == NULL)
        return STATUS_OK;
    t->is_ready = false;
    return subscribed_table_write(c->txn, w->progress->subscription_oid, t->oid, t, a);
}

static status start(struct sql_context *c, struct arena *a, void *worker)
{
    struct apply_worker  *w = worker;
    struct standby_batch *b;
    bool                  creates = lacks_objects(w);
    progress_record       p;

    TRY_RETURN(standby_batch_new(w->standby, c, a, &b));
    TRY_RETURN(standby_begin(b, creates));
    TRY_RETURN(standby_batch_finish(b, &(uint64_t){0}));
    TRY_RETURN(standby_update_tables(w, c, a, !creates));
    p = *w->progress;
    p.applied_lsn = w->standby_lsn;
    TRY_RETURN(worker_checkpoint(w, c, a, &p));
    return pairing_store(w, c, a);
}

status standby_start(struct apply_worker *w)
{
    if (w->standby_lsn < w->progress->applied_lsn)
        return source_unexpected('d');
    TRY_RETURN(worker_transact(w, start, w));
    w->stored_lsn = w->progress->applied_lsn = w->standby_lsn;
    return STATUS_OK;
}

status standby_apply(struct standby_batch *b, const struct stream_change *c)
{
    slice              tuple = c->kind == CHANGE_DELETE ? c->before : c->after;
    struct tuple_value key, value;

    if (c->kind == CHANGE_MESSAGE)
        return standby_take_event(b, c->commit_lsn, c->after);
    if (c->kind == CHANGE_TRUNCATE || !tuple_take(&tuple, &key) || !tuple_take(&tuple, &value))
        return source_unexpected('d');
    return standby_take_row(b, c->relations[0]->oid,
                            c->kind == CHANGE_INSERT   ? STANDBY_INSERT
                            : c->kind == CHANGE_UPDATE ? STANDBY_UPDATE
                                                       : STANDBY_DELETE,
                            key.data, value.data);
}

status standby_copy_table(struct apply_worker *w, struct source *source, struct sql_context *c,
                          struct arena *a, uint32_t oid, uint64_t *rows)
{
    uint32_t              source_oid = standby_source_table(w->standby, oid);
    struct standby_batch *b;
    char                  type;
    slice                 body, key, value;

    TRY_RETURN(standby_batch_new(w->standby, c, a, &b));
    TRY_RETURN(standby_replace_rows(b, source_oid));
    TRY_RETURN(source_begin(
        source,
        arena_printf(a, "LINERA_SEND_TABLE " LSN_FMT " %X", LSN_ARGS(w->standby_lsn), source_oid),
        'H'));
    for (;;) {
        TRY_RETURN(source_read(source, 0, &type, &body));
        if (type == 'c')
            break;
        for (; body.size > 0; ++*rows, w->rows_copying++) {
            if (type != 'd' || !take_sized(&body, &key) || !take_sized(&body, &value))
                return source_unexpected(type);
            TRY_RETURN(standby_take_row(b, source_oid, STANDBY_INSERT, key, value));
        }
    }
    TRY_RETURN(source_finish(source));
    return standby_batch_finish(b, &(uint64_t){0});
}
