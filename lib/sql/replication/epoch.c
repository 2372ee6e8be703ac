#include "sql/replication/epoch.h"

#include "env/env.h"
#include "sql/bind/bind.h"
#include "sql/catalog/internal.h"
#include "sql/catalog/named/types.h"
#include "sql/catalog/replication/inline_log.h"
#include "sql/catalog/replication/standby.h"
#include "sql/statement/storage_diff.h"
#include "sql/write/row_log.h"
#include "sql/write/write.h"
#include "txn/historical.h"

/* ---- the tables ---- */

status epoch_read_at(struct txn_system *s, struct mem_account *account, hlc_ts ts, struct txn **out)
{
    TRY_RETURN(txn_begin(s, &(struct txn_options){.as_of = ts, .account = account}, out));
    txn_ignore_for_gc(*out);
    return STATUS_OK;
}

struct publications {
    const struct named_desc **all;
    size_t                    count;
};

static status find_publications(struct epoch *e, struct publications *out)
{
    *out = (struct publications){
        .all = ARENA_ARRAY(e->arena, const struct named_desc *, e->options->publication_count)};
    for (size_t i = 0; i < e->options->publication_count; i++) {
        const struct named_desc *p;

        TRY_RETURN(catalog_find_named(e->c.catalog, OBJECT_PUBLICATION, NULL,
                                      e->options->publications[i], &p));
        e->lacks_publication |= p == NULL;
        if (p == NULL)
            p = catalog_pin_named(e->c.catalog, e->publication_oids[i]);
        if (p != NULL)
            out->all[out->count++] = p;
    }
    return STATUS_OK;
}

static status resolve(struct epoch *e, struct publications publications, const struct table_desc *t,
                      struct published *out)
{
    *out = (struct published){{true, true, true, true}, .as = t};
    if (e->options->publication_count == 0)
        return STATUS_OK;
    return publications_resolve(e->c.catalog, e->arena, publications.all, publications.count, t,
                                out);
}

static bool is_followed(const struct epoch *e, const struct table_desc *t)
{
    return t->oid >= OID_FIRST_USER &&
           standby_follows(e->c.catalog, (struct descriptor){OBJECT_TABLE, t->oid, {t}});
}

bool epoch_lists(const struct epoch *e, const struct table_desc *t)
{
    if (table_is_partitioned(t) && e->options->publication_count == 0)
        return false;
    return e->options->is_standby ? t->kind == RELATION_TABLE && is_followed(e, t)
                                  : table_is_publishable(t);
}

static void list_sequence(struct epoch *e, const struct table_desc *t)
{
    SCOPED(buf) struct buf key = {.heap = arena_heap(e->arena)};

    catalog_key_sequence(&key, t->storage_id);
    hmap_put(&e->sequences, arena_copy(e->arena, buf_slice(&key)), (void *)(uintptr_t)t);
}

static status list_tables(struct epoch *e)
{
    struct publications       publications;
    const struct table_desc **all;
    size_t                    count, capacity = 0, root_capacity = 0;

    TRY_RETURN(find_publications(e, &publications));
    TRY_RETURN(catalog_list_tables(e->c.catalog, e->arena, &all, &count));
    for (size_t i = 0; i < count; i++) {
        struct published p;

        TRY_RETURN(sql_maybe_yield(&e->c));
        if (e->options->is_standby && all[i]->kind == RELATION_SEQUENCE && is_followed(e, all[i]))
            list_sequence(e, all[i]);
        if (!epoch_lists(e, all[i]))
            continue;
        TRY_RETURN(resolve(e, publications, all[i], &p));
        if (memchr(p.actions, 1, sizeof p.actions) == NULL)
            continue;
        if (!table_is_partitioned(all[i])) {
            ARENA_GROW(e->arena, e->tables, e->table_count, capacity);
            e->tables[e->table_count++] =
                (struct source_table){e, all[i], p, rows_span(e->arena, all[i]),
                                      .log = inline_log_span(e->arena, all[i]->storage_id)};
        } else if (p.as == all[i]) {
            ARENA_GROW(e->arena, e->roots, e->root_count, root_capacity);
            e->roots[e->root_count++] = (struct source_table){e, all[i], .published = p};
        }
    }
    for (size_t i = 0; i < e->table_count; i++)
        umap_put(&e->by_oid, e->tables[i].desc->oid, &e->tables[i]);
    return STATUS_OK;
}

static void drop_notice(UNUSED struct sql_context *c, UNUSED const char *severity, status st)
{
    st_clear(st);
}

static status open_view(const struct background *node, const struct sql_context *c,
                        const struct decoder_options *options, const uint32_t *oids, hlc_ts ts,
                        struct epoch **out)
{
    struct arena *a = arena_new(env_heap(c->env), c->account);
    struct epoch *e = *out = ARENA_NEW(a, struct epoch);

    *e =
        (struct epoch){.options = options, .publication_oids = oids, .ts = ts, .arena = a, .c = *c};
    /* The right to replicate covers all tables. No user-defined function may run with it. */
    e->c.user_oid = OID_ROLE_BOOTSTRAP;
    e->c.routines = NULL;
    e->c.notice = drop_notice;
    e->c.txn = NULL;
    e->c.catalog = NULL;
    e->eval = (struct eval_context){.c = &e->c, .arena = a, .batch_rows = 1};
    umap_init(&e->by_oid, arena_heap(a));
    hmap_init(&e->sequences, arena_heap(a));
    TRY_RETURN(epoch_read_at(node->txns, c->account, ts, &e->c.txn));
    return catalog_view_open(node->catalog, e->c.txn, c->database_oid, &e->c.catalog);
}

status epoch_open(const struct background *node, const struct sql_context *c,
                  const struct decoder_options *options, const uint32_t *oids, hlc_ts ts,
                  struct epoch **out)
{
    TRY_RETURN(open_view(node, c, options, oids, ts, out));
    return list_tables(*out);
}

status epoch_open_unlisted(const struct background *node, const struct sql_context *c,
                           const struct decoder_options *options, hlc_ts ts, struct epoch **out)
{
    return open_view(node, c, options, NULL, ts, out);
}

status epoch_open_replay(const struct background *node, struct epoch *before, hlc_ts ts,
                         struct epoch **out)
{
    status st = open_view(node, &before->c, before->options, before->publication_oids, ts - 1, out);

    (*out)->ts = ts;
    (*out)->previous = before->previous;
    before->previous = *out;
    return st;
}

status epoch_describe(struct epoch *e, uint32_t oid, struct source_table **out)
{
    const struct table_desc *desc = catalog_peek_table(e->c.catalog, oid);
    struct publications      publications;

    if (desc == NULL)
        return status_new(ST_CORRUPT, "a statement log names table %u, which does not exist", oid);
    *out = ARENA_NEW(e->arena, struct source_table);
    **out = (struct source_table){e, desc, .rows = rows_span(e->arena, desc)};
    e->description_count++;
    TRY_RETURN(find_publications(e, &publications));
    TRY_RETURN(resolve(e, publications, desc, &(*out)->published));
    return source_table_prepare(*out);
}

void epoch_free(struct epoch *e)
{
    while (e != NULL) {
        struct epoch        *previous = e->previous;
        struct catalog_view *view = e->c.catalog;
        struct txn          *txn = e->c.txn;

        umap_deinit(&e->by_oid);
        hmap_deinit(&e->sequences);
        arena_free(e->arena);
        catalog_view_close(view);
        txn_free(txn);
        e = previous;
    }
}

/* ---- one table ---- */

static bool has_identity(const struct table_desc *t)
{
    return t->replica_identity == 'f' || table_identity_index(t) != NULL;
}

static bool is_in_identity(const struct table_desc *t, const char *column)
{
    const struct index_desc *x = table_identity_index(t);

    for (size_t i = 0; x != NULL && i < x->part_count; i++)
        if (strcmp(t->columns[x->parts[i].column - 1].name, column) == 0)
            return true;
    return t->replica_identity == 'f';
}

static const char *schema_name(const struct epoch *e, uint32_t oid)
{
    return arena_strdup(e->arena, catalog_peek_schema(e->c.catalog, oid)->name);
}

static void describe_type(const struct epoch *e, struct stream_column *column)
{
    uint32_t          base = type_base_oid(column->type);
    struct type_place place;

    column->type_text = catalog_type_format(e->c.catalog, e->arena, column->type, -1);
    if (column->type < OID_FIRST_USER)
        return;
    if (!catalog_type_place(e->c.catalog, base, &place))
        place.schema_oid = OID_SCHEMA_PG_CATALOG;
    column->type_schema =
        place.schema_oid == OID_SCHEMA_PG_CATALOG ? "" : schema_name(e, place.schema_oid);
    column->type_name = catalog_type_name(e->c.catalog, e->arena, base);
}

static void describe_stored(struct source_table *t)
{
    struct stream_relation *r = &t->relation;

    r->identity = 'd';
    r->column_count = 2;
    r->columns = ARENA_ARRAY(t->epoch->arena, struct stream_column, r->column_count);
    r->columns[0] = (struct stream_column){"key", OID_BYTEA, .typmod = -1};
    r->columns[1] = (struct stream_column){"value", OID_BYTEA, .typmod = -1};
}

/* A partition has the column names of its ancestors, but may have another order. */
static void describe_relation(struct source_table *t)
{
    const struct epoch      *e = t->epoch;
    const struct table_desc *as = t->published.as, *keyed = has_identity(as) ? as : t->desc;
    struct stream_relation  *r = &t->relation;
    /* A partition's own key does not identify a row of its root. */
    bool                     is_full = keyed != as && has_identity(keyed);

    *r = (struct stream_relation){
        .oid = as->oid,
        .schema = schema_name(e, as->schema_oid),
        .name = as->name,
        .identity = is_full                        ? 'f'
                    : keyed->replica_identity != 0 ? keyed->replica_identity
                                                   : 'd',
        .columns = ARENA_ARRAY(e->arena, struct stream_column, as->column_count),
        .serial = hash_u64(hash_u64(e->ts) + e->description_count) ^ keyed->oid};
    if (e->options->is_standby) {
        describe_stored(t);
        return;
    }
    t->positions = ARENA_ARRAY(e->arena, size_t, as->column_count);
    for (size_t i = 0; i < as->column_count; i++) {
        const struct column_desc *c = &as->columns[i];
        struct stream_column     *column = &r->columns[r->column_count];

        if (c->dropped || (t->published.columns != NULL && !t->published.columns[i]))
            continue;
        *column = (struct stream_column){c->name, c->type, c->typmod,
                                         .is_key = is_full || is_in_identity(keyed, c->name)};
        describe_type(e, column);
        r->key_count += column->is_key;
        t->positions[r->column_count++] =
            (size_t)table_column_by_name(t->desc, c->name)->number - 1;
    }
}

/* The expression is only bound. It may call the table owner's functions, which must not run. */
static status note_columns(const struct source_table *t, const char *text, struct unique_key *k)
{
    struct expr *e;

    if (text == NULL)
        return STATUS_OK;
    TRY_RETURN(bind_expression_text(&t->epoch->c, t->epoch->arena, text, t->desc, 0, -1, &e));
    expr_mark_columns(e, k->reads, t->desc->column_count);
    return STATUS_OK;
}

static bool is_compared_by_hash(const struct source_table *t, const struct index_part *p)
{
    const struct column_desc *c = &t->desc->columns[p->column - 1];
    const struct type        *type = type_base(type_by_oid(c->type));

    return p->exclusion_operator == 0 && type->hash != NULL && type->kind != TYPE_COMPOSITE &&
           type->element_oid == 0 && MAX(p->collation, c->collation) < OID_FIRST_USER;
}

static status describe_key(struct source_table *t, const struct index_desc *x)
{
    struct unique_key *k = &t->keys[t->key_count++];

    *k = (struct unique_key){x, ARENA_ARRAY(t->epoch->arena, bool, t->desc->column_count),
                             ARENA_ARRAY(t->epoch->arena, bool, t->desc->column_count)};
    for (const struct index_part *p = x->parts; p < x->parts + x->part_count; p++) {
        if (p->column == 0) {
            TRY_RETURN(note_columns(t, p->expression_text, k));
            continue;
        }
        k->reads[p->column - 1] = true;
        k->hashed[p->column - 1] = is_compared_by_hash(t, p);
    }
    return note_columns(t, x->predicate_text, k);
}

status source_table_prepare(struct source_table *t)
{
    struct epoch *e = t->epoch;

    if (t->layout != NULL)
        return STATUS_OK;
    describe_relation(t);
    for (size_t i = 0; i < PUBLISH_COUNT; i++) {
        struct expr *filter;

        if (t->published.filters[i] == NULL)
            continue;
        TRY_RETURN(write_bind_over_row(&e->c, e->arena, t->published.filters[i], t->desc, OID_BOOL,
                                       -1, &filter));
        TRY_RETURN(eval_compile(&e->eval, filter, &t->filters[i]));
    }
    t->keys = ARENA_ARRAY(e->arena, struct unique_key, t->desc->index_count);
    for (size_t i = 1; i < t->desc->index_count; i++)
        if (t->desc->indexes[i].unique || t->desc->indexes[i].enforces != 0)
            TRY_RETURN(describe_key(t, &t->desc->indexes[i]));
    return rows_layout_new(&e->c, e->arena, t->desc, &t->layout);
}
