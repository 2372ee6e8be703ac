/* PURGE of objects that were dropped earlier, found through the DDL journal. A name refers to all
 * objects that had it. */
#include "sql/ddl/history/purge.h"

#include "retention/erasure.h"
#include "sql/catalog/history/journal.h"
#include "sql/catalog/history/purge.h"
#include "sql/catalog/search.h"

struct search {
    const struct ddl       *d;
    struct purge           *purge;
    struct drops            drops;
    struct history_retired *all_retired;
    size_t                  retired_count;
    struct umap             retired; /* storage id -> struct history_retired *, of whole storages */
};

/* The caller calls search_deinit(), also after an error. */
static status search_init(struct search *s, const struct ddl *d, struct purge *p)
{
    *s = (struct search){.d = d, .purge = p};
    umap_init(&s->retired, arena_heap(d->a));
    TRY_RETURN(drops_read(d->v, d->a, &s->drops));
    TRY_RETURN(
        history_list_retired(catalog_view_txns(d->v), d->a, &s->all_retired, &s->retired_count));
    for (struct history_retired *r = s->all_retired; r < s->all_retired + s->retired_count; r++) {
        if (r->key_id == 0)
            umap_put(&s->retired, r->storage_id, r);
    }
    return STATUS_OK;
}

static void search_deinit(struct search *s)
{
    drops_deinit(&s->drops);
    umap_deinit(&s->retired);
}

static bool is_owned(const struct search *s, const struct dropped *x)
{
    return access_has_role(s->d->v, s->d->c->user_oid, x->object->owner_oid);
}

/* A table of a dropped schema may have been undropped separately, and may have been dropped
 * again. */
static status add_dropped(struct search *s, const struct dropped *x)
{
    for (size_t i = 0; i < x->object->n_storage_ids; i++) {
        uint64_t                      id = x->object->storage_ids[i];
        const struct history_retired *r = umap_get(&s->retired, id);

        if (catalog_table_of_storage(s->d->v, id) != NULL ||
            (r != NULL && (catalog_peek_table(s->d->v, r->table_oid) != NULL ||
                           drops_find(&s->drops, OBJECT_TABLE, r->table_oid) != x->entry)))
            continue;
        if (r != NULL)
            TRY_RETURN(erasure_lock_retired(s->d->c->txn, r));
        purge_add_dropped(s->purge, id, x->object->kind == OBJECT_TABLE ? x->object->oid : 0,
                          x->object->name);
    }
    return STATUS_OK;
}

/* ---- objects dropped from a schema or database before it was dropped itself ---- */

/* Storage whose retention window has passed has no record, but its bytes may still be in the files.
 * Every erasure job removes such bytes, so request one. No storage has the id of a schema or a
 * database. */
static void ask_for_job(struct search *s, uint32_t oid, const char *name)
{
    purge_add_dropped(s->purge, oid, 0, name);
}

static status add_from_database(struct search *s, uint32_t oid, const char *name)
{
    ask_for_job(s, oid, name);
    for (const struct dropped *x = s->drops.items; x < s->drops.items + s->drops.count; x++) {
        if (x->object->kind != OBJECT_DATABASE && x->entry->record->database_oid == oid)
            TRY_RETURN(add_dropped(s, x));
    }
    /* A pin can keep retired storage for longer than the journal keeps its record. */
    for (const struct history_retired *r = s->all_retired; r < s->all_retired + s->retired_count;
         r++) {
        if (r->database_oid == oid)
            purge_add_dropped(s->purge, r->storage_id, 0, name);
    }
    return STATUS_OK;
}

static bool is_table_of(const struct search *s, const struct dropped *x, const char *schema)
{
    return x->object->kind == OBJECT_TABLE && ddl_equal(x->object->schema, schema) &&
           x->entry->record->database_oid == catalog_view_database(s->d->v);
}

/* Everything that was dropped from the schema, and the user's tables of an earlier schema with the
 * same name. */
static status add_from_schema(struct search *s, uint32_t oid, const char *name)
{
    ask_for_job(s, oid, name);
    for (const struct dropped *x = s->drops.items; x < s->drops.items + s->drops.count; x++) {
        if (x->object->schema_oid == oid || (is_table_of(s, x, name) && is_owned(s, x)))
            TRY_RETURN(add_dropped(s, x));
    }
    return STATUS_OK;
}

status purge_add_earlier_drops(const struct ddl *d, struct purge *p, struct descriptor whole)
{
    struct search s;
    status        st = search_init(&s, d, p);

    if (st_ok(st))
        st = whole.kind == OBJECT_DATABASE ? add_from_database(&s, whole.oid, whole.database->name)
                                           : add_from_schema(&s, whole.oid, whole.schema->name);
    search_deinit(&s);
    return st;
}

/* ---- the statement ---- */

struct wanted {
    enum object_kind kind;
    const char      *noun, *tag;
    enum status_code absence;
    const char      *schema, *name;
};

static struct wanted wanted_by(const struct own_syntax *own)
{
    const char *name = own->name->relname;

    if (own->object == PG_QUERY__OBJECT_TYPE__OBJECT_TABLE)
        return (struct wanted){OBJECT_TABLE,       "table", "PURGE TABLE",
                               ST_UNDEFINED_TABLE, NULL,    name};
    if (own->object == PG_QUERY__OBJECT_TYPE__OBJECT_SCHEMA)
        return (struct wanted){OBJECT_SCHEMA,       "schema", "PURGE SCHEMA",
                               ST_UNDEFINED_SCHEMA, NULL,     name};
    return (struct wanted){OBJECT_DATABASE,       "database", "PURGE DATABASE",
                           ST_UNDEFINED_DATABASE, NULL,       name};
}

static bool matches(const struct search *s, const struct dropped *x, const struct wanted *w)
{
    if (x->object->kind != w->kind || !ddl_equal(x->object->name, w->name))
        return false;
    if (w->kind == OBJECT_TABLE)
        return w->schema != NULL && is_table_of(s, x, w->schema);
    return w->kind == OBJECT_DATABASE ||
           x->entry->record->database_oid == catalog_view_database(s->d->v);
}

static bool has_match(const struct search *s, const struct wanted *w)
{
    for (size_t i = 0; i < s->drops.count; i++) {
        if (matches(s, &s->drops.items[i], w))
            return true;
    }
    return false;
}

static void search_path(const struct search *s, struct wanted *w)
{
    size_t             count;
    const char *const *path = catalog_view_search_path(s->d->v, &count);

    for (size_t i = 0; i < count && !has_match(s, w); i++)
        w->schema = ddl_equal(path[i], "$user") ? s->d->c->user : path[i];
}

static bool has_parent_among(const struct dropped *x, const struct umap *tables)
{
    for (size_t i = 0; i < x->object->n_parents; i++)
        if (umap_has(tables, x->object->parents[i]))
            return true;
    return false;
}

/* Whether a dropped table has retired storage that the statement does not erase yet. */
static bool has_rows_left(const struct search *s, const struct dropped *x)
{
    for (size_t i = 0; i < s->purge->storage_count; i++)
        if (s->purge->storage_ids[i] == x->object->storage_ids[0])
            return false;
    for (size_t i = 0; i < s->retired_count; i++)
        if (s->all_retired[i].table_oid == x->object->oid)
            return true;
    return false;
}

/* Breadth first. `found` initially contains the parents. */
static status add_levels(struct search *s, struct umap *found)
{
    for (size_t before = 0; before < umap_count(found);) {
        before = umap_count(found);
        for (const struct dropped *x = s->drops.items; x < s->drops.items + s->drops.count; x++) {
            if (!has_parent_among(x, found) || umap_put(found, x->object->oid, s) != NULL)
                continue;
            if (!is_owned(s, x) && has_rows_left(s, x))
                return status_new(ST_INSUFFICIENT_PRIVILEGE,
                                  "must be owner of dropped table \"%s\"", x->object->name);
            TRY_RETURN(add_dropped(s, x));
        }
    }
    return STATUS_OK;
}

/* The journal lacks the drops of the statement's own transaction. */
static void list_own_drops(struct search *s)
{
    struct drops *all = &s->drops;

    for (const struct journal_note *n = journal_own_notes(s->d->v); n != NULL; n = n->before) {
        for (size_t i = 0; i < n->record->n_dropped; i++) {
            ARENA_GROW(s->d->a, all->items, all->count, all->capacity);
            all->items[all->count++] = (struct dropped){.object = n->record->dropped[i]};
        }
    }
}

/* The rows of a parent included those of its children. */
status purge_add_dropped_children(struct purge *p)
{
    const struct ddl d = {.c = p->c, .a = p->a, .v = p->c->catalog};
    struct search    s;
    struct umap      found;
    status           st;

    if (p->parent_count == 0)
        return STATUS_OK;
    st = search_init(&s, &d, p);
    umap_init(&found, arena_heap(p->a));
    for (size_t i = 0; i < p->parent_count; i++)
        umap_put(&found, p->parents[i], p);
    if (st_ok(st)) {
        list_own_drops(&s);
        st = add_levels(&s, &found);
    }
    umap_deinit(&found);
    search_deinit(&s);
    return st;
}

static status add_matches(struct search *s, const struct wanted *w)
{
    uint32_t oid = 0;

    for (const struct dropped *x = s->drops.items; x < s->drops.items + s->drops.count; x++) {
        if (!matches(s, x, w) || !is_owned(s, x))
            continue;
        oid = x->object->oid;
        TRY_RETURN(add_dropped(s, x));
        if (w->kind == OBJECT_TABLE)
            purge_add_parent(s->purge, oid);
        if (w->kind == OBJECT_DATABASE)
            TRY_RETURN(add_from_database(s, oid, w->name));
        if (w->kind == OBJECT_SCHEMA)
            TRY_RETURN(add_from_schema(s, oid, w->name));
    }
    if (oid == 0)
        return status_new(ST_INSUFFICIENT_PRIVILEGE, "must be owner of dropped %s \"%s\"", w->noun,
                          w->name);
    return catalog_announce_purge(s->d->v, oid);
}

static status purge_named(struct search *s, const struct own_syntax *own, struct wanted *w)
{
    if (w->kind == OBJECT_TABLE)
        TRY_RETURN(ddl_schema_name(s->d, own->name, &w->schema));
    if (w->kind == OBJECT_TABLE && w->schema == NULL)
        search_path(s, w);
    if (!has_match(s, w))
        return status_hint(
            status_new(w->absence, "there is no dropped %s \"%s\"", w->noun, w->name),
            "ALTER TABLE ... PURGE erases the history of an existing table.");
    TRY_RETURN(add_matches(s, w));
    TRY_RETURN(purge_finish(s->purge, w->tag));
    return journal_note_name(s->d->c, w->tag,
                             w->schema != NULL ? arena_printf(s->d->a, "%s.%s", w->schema, w->name)
                                               : w->name);
}

status ddl_purge_dropped(const struct ddl *d, const struct own_syntax *own)
{
    struct purge  p = {.c = d->c, .a = d->a};
    struct wanted w = wanted_by(own);
    struct search s;
    status        st;

    d->result->tag = w.tag;
    st = search_init(&s, d, &p);
    if (st_ok(st))
        st = purge_named(&s, own, &w);
    search_deinit(&s);
    return st;
}
