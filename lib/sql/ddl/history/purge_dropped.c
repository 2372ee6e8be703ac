/* PURGE of objects that were dropped earlier, found through the DDL journal. A name refers to all
 * objects that had it. */
#include "sql/ddl/history/purge.h"

#include "sql/catalog/history/purge.h"
#include "sql/catalog/search.h"
#include "sql/statement/purge_search.h"

/* ---- objects dropped from a schema or database before it was dropped itself ---- */

/* Storage whose retention window has passed has no record, but its bytes may still be in the files.
 * Every erasure job removes such bytes, so request one. No storage has the id of a schema or a
 * database. */
static void ask_for_job(struct purge_search *s, uint32_t oid, const char *name)
{
    purge_add_dropped(s->purge, oid, 0, name);
}

static status add_from_database(struct purge_search *s, uint32_t oid, const char *name)
{
    ask_for_job(s, oid, name);
    for (const struct dropped *x = s->drops.items; x < s->drops.items + s->drops.count; x++) {
        if (x->object->kind != OBJECT_DATABASE && x->entry->record->database_oid == oid)
            TRY_RETURN(purge_search_add(s, x));
    }
    /* A pin can keep retired storage for longer than the journal keeps its record. */
    for (const struct history_retired *r = s->all_retired; r < s->all_retired + s->retired_count;
         r++) {
        if (r->database_oid == oid)
            purge_add_dropped(s->purge, r->storage_id, 0, name);
    }
    return STATUS_OK;
}

static bool is_table_of(const struct purge_search *s, const struct dropped *x, const char *schema)
{
    return x->object->kind == OBJECT_TABLE && ddl_equal(x->object->schema, schema) &&
           x->entry->record->database_oid == catalog_view_database(s->purge->c->catalog);
}

/* Everything that was dropped from the schema, and the user's tables of an earlier schema with the
 * same name. */
static status add_from_schema(struct purge_search *s, uint32_t oid, const char *name)
{
    ask_for_job(s, oid, name);
    for (const struct dropped *x = s->drops.items; x < s->drops.items + s->drops.count; x++) {
        if (x->object->schema_oid == oid || (is_table_of(s, x, name) && purge_search_owns(s, x)))
            TRY_RETURN(purge_search_add(s, x));
    }
    return STATUS_OK;
}

status purge_add_earlier_drops(struct purge *p, struct descriptor whole)
{
    struct purge_search s;
    status              st = purge_search_init(&s, p);

    if (st_ok(st))
        st = whole.kind == OBJECT_DATABASE ? add_from_database(&s, whole.oid, whole.database->name)
                                           : add_from_schema(&s, whole.oid, whole.schema->name);
    purge_search_deinit(&s);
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

static bool matches(const struct purge_search *s, const struct dropped *x, const struct wanted *w)
{
    if (x->object->kind != w->kind || !ddl_equal(x->object->name, w->name))
        return false;
    if (w->kind == OBJECT_TABLE)
        return w->schema != NULL && is_table_of(s, x, w->schema);
    return w->kind == OBJECT_DATABASE ||
           x->entry->record->database_oid == catalog_view_database(s->purge->c->catalog);
}

static bool has_match(const struct purge_search *s, const struct wanted *w)
{
    for (size_t i = 0; i < s->drops.count; i++) {
        if (matches(s, &s->drops.items[i], w))
            return true;
    }
    return false;
}

static void search_path(const struct purge_search *s, struct wanted *w)
{
    size_t             count;
    const char *const *path = catalog_view_search_path(s->purge->c->catalog, &count);

    for (size_t i = 0; i < count && !has_match(s, w); i++)
        w->schema = ddl_equal(path[i], "$user") ? s->purge->c->user : path[i];
}

static status add_matches(struct purge_search *s, const struct wanted *w)
{
    uint32_t oid = 0;

    for (const struct dropped *x = s->drops.items; x < s->drops.items + s->drops.count; x++) {
        if (!matches(s, x, w) || !purge_search_owns(s, x))
            continue;
        oid = x->object->oid;
        TRY_RETURN(purge_search_add(s, x));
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
    return catalog_announce_purge(s->purge->c->catalog, oid);
}

static status purge_named(const struct ddl *d, struct purge_search *s, const struct own_syntax *own,
                          struct wanted *w)
{
    if (w->kind == OBJECT_TABLE)
        TRY_RETURN(ddl_schema_name(d, own->name, &w->schema));
    if (w->kind == OBJECT_TABLE && w->schema == NULL)
        search_path(s, w);
    if (!has_match(s, w))
        return status_hint(
            status_new(w->absence, "there is no dropped %s \"%s\"", w->noun, w->name),
            "ALTER TABLE ... PURGE erases the history of an existing table.");
    TRY_RETURN(add_matches(s, w));
    TRY_RETURN(purge_finish(s->purge, w->tag));
    return journal_note_name(
        s->purge->c, w->tag,
        w->schema != NULL ? arena_printf(s->purge->a, "%s.%s", w->schema, w->name) : w->name);
}

status ddl_purge_dropped(const struct ddl *d, const struct own_syntax *own)
{
    struct purge        p = {.c = d->c, .a = d->a};
    struct wanted       w = wanted_by(own);
    struct purge_search s;
    status              st;

    d->result->tag = w.tag;
    st = purge_search_init(&s, &p);
    if (st_ok(st))
        st = purge_named(d, &s, own, &w);
    purge_search_deinit(&s);
    return st;
}
