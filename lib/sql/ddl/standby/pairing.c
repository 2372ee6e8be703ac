/* When the stream connects, both catalogs have the same objects under the same names. That pairs
 * their ids, in either direction, so a cutover hands over no state. From then on, only ids count. */
#include "sql/catalog/history/foreign.h"
#include "sql/ddl/history/undo.h"
#include "sql/ddl/restore/internal.h"
#include "sql/ddl/standby/internal.h"

/* The name of an object contains the ids of those in earlier rounds. */
enum round { SCHEMAS, TYPES, OTHERS, NOT_PAIRED };

static enum round round_of(enum object_kind kind)
{
    return kind == OBJECT_SCHEMA                         ? SCHEMAS
           : kind == OBJECT_TABLE || kind == OBJECT_TYPE ? TYPES
           : kind == OBJECT_PUBLICATION                  ? TYPES
           : object_kind_is_named(kind)                  ? OTHERS
                                                         : NOT_PAIRED;
}

static status differs_by(struct standby_batch *b, const char *side, struct descriptor d)
{
    return standby_differs(
        arena_printf(b->d.a, "only the %s has \"%s\"", side, descriptor_name(d)));
}

static bool have_same_columns(const struct table_desc *x, const struct table_desc *y)
{
    bool same = x->kind == y->kind && x->column_count == y->column_count &&
                x->index_count == y->index_count && x->has_row_id == y->has_row_id;

    for (size_t i = 0; same && i < x->column_count; i++)
        same = x->columns[i].dropped == y->columns[i].dropped &&
               ddl_equal(x->columns[i].name, y->columns[i].name);
    return same;
}

static status pair_object(struct standby_batch *b, struct descriptor source)
{
    SCOPED(arena) struct arena *a = arena_new(b->s->heap, b->s->account);
    struct id_list              theirs = {0}, ours = {0};
    struct descriptor           named, local;

    TRY_RETURN(source_translate(b->s, a, source, &named));
    local = catalog_peek(
        b->d.v, source.kind,
        catalog_find_name(b->d.v, source.kind, descriptor_parent(named), descriptor_key(named)));
    if (!standby_follows(b->d.v, local))
        return differs_by(b, "primary", source);
    TRY_RETURN(list_ids(a, source_finished(b->s, a, source), REFERENCE_OWN, &theirs));
    if (local.kind == OBJECT_TABLE) /* REINDEX CONCURRENTLY may be running */
        local.table = copier_finished_table(a, local.table);
    TRY_RETURN(list_ids(a, local, REFERENCE_OWN, &ours));
    if (theirs.count != ours.count ||
        (local.kind == OBJECT_TABLE && !have_same_columns(named.table, local.table)))
        return standby_differs(
            arena_printf(b->d.a, "%s has other parts", descriptor_label(&b->d, local)));
    pair_id(b->s, reference_to(source.kind), source.oid, local.oid);
    for (size_t i = 0; i < ours.count; i++)
        pair_id(b->s, REFERENCE_OWN, theirs.items[i], ours.items[i]);
    if (stores_rows(local))
        umap_put(&b->s->sources, local.oid, (void *)(uintptr_t)source.oid);
    umap_put(&b->changed, source_key(local.kind, local.oid), b);
    return sql_maybe_yield(b->d.c);
}

static status pair_all(struct standby_batch *b, const struct descriptor *all, size_t count)
{
    size_t                   local_count;
    const struct descriptor *locals = catalog_list_contents(b->d.v, b->d.a, &local_count);

    for (enum round round = SCHEMAS; round < NOT_PAIRED; round++)
        for (size_t i = 0; i < count; i++)
            if (round_of(all[i].kind) == round)
                TRY_RETURN(pair_object(b, all[i]));
    for (const struct descriptor *d = locals; d < locals + local_count; d++)
        if (standby_follows(b->d.v, *d) && !umap_has(&b->changed, source_key(d->kind, d->oid)))
            return differs_by(b, "standby", *d);
    umap_reset(&b->changed);
    return STATUS_OK;
}

/* A new database has the schema "public", which the primary's replaces. */
static status create_all(struct standby_batch *b, const struct descriptor *all, size_t count)
{
    size_t                   local_count;
    const struct descriptor *locals = catalog_list_contents(b->d.v, b->d.a, &local_count);

    for (const struct descriptor *d = locals; d < locals + local_count; d++) {
        if (!standby_follows(b->d.v, *d))
            continue;
        if (d->kind != OBJECT_SCHEMA || !ddl_equal(d->schema->name, "public"))
            return differs_by(b, "standby", *d);
        TRY_RETURN(catalog_lock(b->d.v, OBJECT_SCHEMA, d->oid, true));
        TRY_RETURN(catalog_remove(b->d.v, OBJECT_SCHEMA, d->oid));
    }
    for (size_t i = 0; i < count; i++) {
        if (all[i].kind == OBJECT_ROLE)
            continue;
        source_touch(b, all[i].kind, all[i].oid);
        b->changes[b->change_count - 1].before = (struct descriptor){0};
    }
    for (slice rest = buf_slice(&b->s->positions), event; take_sized(&rest, &event);) {
        TRY_RETURN(standby_take_event(b, b->s->lsn, event));
        TRY_RETURN(sql_maybe_yield(b->d.c));
    }
    return schema_apply(b);
}

static status check_traits(const struct database_desc *source, const struct database_desc *own)
{
    if (source->is_sql_ascii == own->is_sql_ascii && source->has_c_collate == own->has_c_collate &&
        source->has_c_ctype == own->has_c_ctype &&
        ddl_equal(source->locale != NULL ? source->locale : "",
                  own->locale != NULL ? own->locale : ""))
        return STATUS_OK;
    return standby_differs("it has another encoding or locale");
}

status standby_begin(struct standby_batch *b, bool creates)
{
    struct standby          *s = b->s;
    size_t                   count;
    const struct descriptor *all = source_list(s, b->d.a, &count);

    TRY_RETURN(check_traits(source_lookup(s, OBJECT_DATABASE, s->database_oid).database,
                            catalog_own_database(b->d.v)));
    pair_id(s, REFERENCE_DATABASE, s->database_oid, b->d.c->database_oid);
    TRY_RETURN(roles_pair(b, creates));
    return creates ? create_all(b, all, count) : pair_all(b, all, count);
}
