/* REINDEX CONCURRENTLY: each transaction of the statement handles one index, in OID order. */
#include "sql/catalog/named/collation.h"
#include "sql/catalog/partition.h"
#include "sql/ddl/index.h"
#include "sql/ddl/online/online.h"

static bool covers_table(const struct ddl *d, const struct reindex_scope *scope,
                         const struct table_desc *t)
{
    if (t->kind != RELATION_TABLE || t->oid < OID_FIRST_USER)
        return false;
    if (scope->table == NULL)
        return scope->schema_oid == 0 || t->schema_oid == scope->schema_oid;
    return t->oid == scope->table->oid ||
           (t->hierarchy.is_partition && hierarchy_descends(d->v, t, scope->table->oid));
}

/* The next index after the OID `after`. */
struct next_index {
    uint32_t after, table_oid, oid; /* `oid` 0: none */
    size_t   count;                 /* of all that are left */
};

static void warn_of_exclusion(const struct ddl *d, const struct table_desc *t,
                              const struct index_desc *x)
{
    ddl_warning(
        d,
        status_hint(
            status_new(ST_FEATURE_NOT_SUPPORTED,
                       "cannot reindex exclusion constraint index \"%s.%s\" concurrently, skipping",
                       catalog_peek_schema(d->v, t->schema_oid)->name, x->name),
            "Use REINDEX INDEX CONCURRENTLY for this index."));
}

static void consider_table(const struct ddl *d, const struct reindex_scope *scope,
                           const struct table_desc *t, struct next_index *next)
{
    for (const struct index_desc *x = t->indexes + 1; x < t->indexes + t->index_count; x++) {
        if (x->oid <= next->after || x->state != INDEX_PUBLIC ||
            (scope->index_oid != 0 && partition_index_of(d->v, t, scope->index_oid) != x))
            continue;
        if (x->enforces == CONSTRAINT_EXCLUSION && scope->index_oid == 0) {
            if (next->after == 0)
                warn_of_exclusion(d, t, x);
            continue;
        }
        if (next->count++ == 0 || x->oid < next->oid) {
            next->table_oid = t->oid;
            next->oid = x->oid;
        }
    }
}

static status find_next(const struct ddl *d, const struct reindex_scope *scope,
                        struct next_index *next)
{
    const struct table_desc **tables;
    size_t                    count;

    TRY_RETURN(catalog_list_tables(d->v, d->a, &tables, &count));
    for (size_t i = 0; i < count; i++) {
        if (covers_table(d, scope, tables[i]))
            consider_table(d, scope, tables[i], next);
        TRY_RETURN(sql_maybe_yield(d->c));
    }
    return STATUS_OK;
}

/* Whether the rows of an exclusion constraint or a deferrable key may compare differently in the
 * new index. They must then be verified, which needs the writers to be blocked. */
static status may_compare_differently(const struct ddl *d, const struct table_desc *t,
                                      const struct index_desc *x, bool *out)
{
    struct index_desc renewed = *x;

    TRY_RETURN(index_renew(d, t, &renewed));
    *out = !ddl_equal(x->versions != NULL ? x->versions : "",
                      renewed.versions != NULL ? renewed.versions : "") ||
           (x->collates_fields != renewed.collates_fields &&
            collation_needs_sort_keys(d->v, t, &renewed));
    return STATUS_OK;
}

static status rebuild_one(const struct ddl *d, uint32_t table_oid, uint32_t oid)
{
    const struct table_desc *now;

    TRY_RETURN(catalog_lock_by_oid(d->v, table_oid, TABLE_LOCK_CHANGE, &now));
    size_t at = now != NULL ? table_index_position(now, oid) : 0;

    if (now == NULL || at == now->index_count) /* dropped during the wait */
        return STATUS_OK;
    struct table_desc *t = table_desc_copy(d->a, now, 1);

    if (table_is_partitioned(t)) { /* its indexes are empty */
        TRY_RETURN(index_renew(d, t, &t->indexes[at]));
        return catalog_put_table(d->v, t);
    }
    bool blocks = t->is_temporary;

    if (!blocks && t->indexes[at].enforces != 0)
        TRY_RETURN(may_compare_differently(d, t, &t->indexes[at], &blocks));
    if (!blocks)
        return online_begin_rebuild(d, t, at);
    catalog_let_writers_in(d->v, false);
    TRY_RETURN(catalog_lock_by_oid(d->v, table_oid, TABLE_LOCK_CHANGE, &now));
    return index_rebuild(d, t, at);
}

status online_reindex(const struct ddl *d, const struct reindex_scope *scope)
{
    struct next_index next = {.after = d->hooks->resume};

    TRY_RETURN(find_next(d, scope, &next));
    d->result->resume = next.count > 1 ? next.oid : 0;
    return next.count > 0 ? rebuild_one(d, next.table_oid, next.oid) : STATUS_OK;
}

status ddl_rebuild_index(struct sql_context *c, struct arena *a, uint32_t table_oid,
                         uint32_t index_oid, uint64_t *job)
{
    const struct table_desc *t = catalog_peek_table(c->catalog, table_oid);
    size_t                   at = t != NULL ? table_index_position(t, index_oid) : 0;

    *job = 0;
    if (t == NULL || at == t->index_count)
        return STATUS_OK;
    const char *text = arena_printf(a, "rebuild the outdated index \"%s\"", t->indexes[at].name);
    struct ddl_hooks  hooks = {.job_text = slice_cstr(text)};
    struct ddl_result result = {0};
    struct ddl        d = {
               .c = c, .a = a, .v = c->catalog, .text = "", .hooks = &hooks, .result = &result};

    catalog_let_writers_in(d.v, true);
    status st = rebuild_one(&d, table_oid, index_oid);

    *job = result.job;
    return st;
}
