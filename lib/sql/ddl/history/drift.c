#include "sql/ddl/history/drift.h"

#include "sql/catalog/dependencies/edges.h"
#include "sql/copier/definition.h"
#include "sql/catalog/named/routine.h"
#include "sql/search/objects.h"

static uint64_t key_of(struct descriptor x)
{
    return (uint64_t)x.kind << 32 | x.oid;
}

/* ---- comparing the catalogs ---- */

/* Call `fn` for the view's database, its contents, and the roles. */
static status list_catalog(const struct ddl *d, struct catalog_view *v, old_object_fn *fn,
                           void *ctx)
{
    const struct role_desc **roles;
    size_t                   count;

    TRY_RETURN(catalog_list_roles(v, d->a, &roles, &count));
    for (size_t i = 0; i < count; i++)
        TRY_RETURN(fn(ctx, (struct descriptor){OBJECT_ROLE, roles[i]->oid, {roles[i]}}));
    const struct descriptor *contents = catalog_list_contents(v, d->a, &count);

    for (size_t i = 0; i < count; i++)
        TRY_RETURN(fn(ctx, contents[i]));
    struct descriptor database = catalog_peek(v, OBJECT_DATABASE, catalog_view_database(v));

    return database.any != NULL ? fn(ctx, database) : STATUS_OK;
}

/* The committed versions. as_of_get() would include the changes of the transaction that ran the
 * DROP. */
static status list_history(const struct ddl *d, void *as_of, old_object_fn *fn, void *ctx)
{
    struct catalog_view *past;

    TRY_RETURN(catalog_view_open(catalog_view_catalog(d->v),
                                 ((struct as_of_catalog *)as_of)->reader,
                                 catalog_view_database(d->v), &past));
    status st = list_catalog(d, past, fn, ctx);

    catalog_view_close(past);
    return st;
}

struct old_catalog old_catalog_as_of(struct as_of_catalog *e)
{
    return (struct old_catalog){list_history, e};
}

static bool is_visible_to_expressions(enum object_kind kind)
{
    return kind != OBJECT_STATISTICS && kind != OBJECT_EXTENDED_STATISTICS &&
           !object_kind_is_global(kind);
}

static bool is_only_renamed(const struct drift_survey *s, struct descriptor old,
                            struct descriptor now)
{
    struct named_desc renamed;

    if (!object_kind_is_named(old.kind))
        return false;
    renamed = *old.named;
    renamed.name = now.named->name;
    renamed.schema_oid = now.named->schema_oid;
    old.named = &renamed;
    return definition_is_same(arena_heap(s->d->a), old, now);
}

/* All stored search paths of a database or a role; "" for other kinds. */
static const char *search_paths(struct arena *a, struct descriptor x)
{
    const char *all = "";

    if (x.kind != OBJECT_ROLE && x.kind != OBJECT_DATABASE)
        return all;
    const struct stored_settings *settings =
        x.kind == OBJECT_ROLE ? &x.role->settings : &x.database->settings;

    for (size_t i = 0; i < settings->count; i++)
        if (ddl_equal(settings->items[i].name, "search_path"))
            all = arena_printf(a, "%s%s;", all, settings->items[i].value);
    return all;
}

static bool has_other_name(struct descriptor old, struct descriptor now)
{
    if (old.kind == OBJECT_SCHEMA)
        return !ddl_equal(old.schema->name, now.schema->name);
    return old.kind == OBJECT_TABLE && (!ddl_equal(old.table->name, now.table->name) ||
                                        old.table->schema_oid != now.table->schema_oid);
}

static status compare_old(void *survey, struct descriptor old)
{
    struct drift_survey *s = survey;
    struct descriptor    now = catalog_peek(s->d->v, old.kind, old.oid);

    if (!is_visible_to_expressions(old.kind))
        return STATUS_OK;
    s->has_casts |= old.kind == OBJECT_CAST;
    if (now.any == NULL || has_other_name(old, now))
        s->of_code = DRIFT_POSSIBLE;
    if (now.any != NULL && definition_is_same(arena_heap(s->d->a), old, now)) {
        umap_put(&s->unchanged, key_of(now), s);
    } else if (now.any != NULL) {
        s->of_code = DRIFT_POSSIBLE;
        if (!ddl_equal(search_paths(s->d->a, old), search_paths(s->d->a, now)))
            umap_put(&s->other_paths, old.oid, s);
        if (is_only_renamed(s, old, now))
            umap_put(&s->renamed, key_of(now), s);
    }
    return sql_maybe_yield(s->d->c);
}

static status note_unless_unchanged(void *survey, struct descriptor now)
{
    struct drift_survey *s = survey;

    s->has_casts |= now.kind == OBJECT_CAST;
    if (is_visible_to_expressions(now.kind) && !umap_has(&s->unchanged, key_of(now)))
        s->of_code = DRIFT_POSSIBLE;
    return sql_maybe_yield(s->d->c);
}

static status compare_catalogs(struct drift_survey *s)
{
    if (s->is_compared)
        return STATUS_OK;
    s->is_compared = true;
    s->of_code = DRIFT_NONE;
    TRY_RETURN(s->old.list(s->d, s->old.arg, compare_old, s));
    return list_catalog(s->d, s->d->v, note_unless_unchanged, s);
}

/* ---- following the recorded dependencies ---- */

struct walk {
    struct arena     *a;
    struct umap       seen;
    uint32_t         *open;
    size_t            count, capacity;
    struct descriptor source;
    bool              runs_code;
};

/* A value of these types may name any text search object. */
static bool names_code(uint32_t type)
{
    uint32_t element = type_oid_is_user(type) ? 0 : type_element_oid(type);

    type = element != 0 ? element : type;
    return type == OID_REGCONFIG || type == OID_REGDICTIONARY;
}

static void reach(struct walk *w, uint32_t oid)
{
    if (!type_oid_is_user(oid) || umap_put(&w->seen, oid % OID_ARRAY_OFFSET, w) != NULL)
        return;
    ARENA_GROW(w->a, w->open, w->count, w->capacity);
    w->open[w->count++] = oid % OID_ARRAY_OFFSET;
}

/* Only the row type of a relation matters, so follow only the types and collations of its
 * columns. */
static void follow(void *arg, const struct edge *e)
{
    struct walk *w = arg;

    if (w->source.kind == OBJECT_TABLE && (e->part != USE_COLUMN || e->is_in_text))
        return;
    w->runs_code |= names_code(e->target);
    reach(w, e->target);
}

/* A multirange has only implied edges. */
static unsigned uses_of(struct descriptor x)
{
    return x.kind == OBJECT_TYPE ? EDGE_USE | EDGE_IMPLIED : EDGE_USE;
}

static status walk_from(struct drift_survey *s, struct walk *w, uint32_t oid, enum drift *drift)
{
    for (reach(w, oid); w->count > 0;) {
        uint32_t                 next = w->open[--w->count];
        const struct named_desc *n = catalog_pin_named(s->d->v, next);

        w->source = catalog_peek(s->d->v, n != NULL ? n->kind : OBJECT_TABLE, next);
        if (next < OID_FIRST_USER || w->source.any == NULL || w->source.kind == OBJECT_EXTENSION)
            continue;
        TRY_RETURN(compare_catalogs(s));
        bool is_code = n != NULL && n->kind != OBJECT_TYPE && n->kind != OBJECT_COLLATION;
        bool is_replaced = is_code && !umap_has(&s->renamed, key_of(w->source));

        if (!umap_has(&s->unchanged, key_of(w->source)))
            *drift = MAX(*drift, is_replaced ? DRIFT_FOUND : DRIFT_USED);
        w->runs_code |= is_code || s->has_casts; /* to_json() finds a cast at run time */
        descriptor_edges(w->source, uses_of(w->source), follow, w);
        TRY_RETURN(sql_maybe_yield(s->d->c));
    }
    if (w->runs_code) {
        TRY_RETURN(compare_catalogs(s));
        *drift = MAX(*drift, s->of_code);
    }
    return STATUS_OK;
}

status drift_of_object(struct drift_survey *s, uint32_t oid, enum drift *drift)
{
    uintptr_t  known = (uintptr_t)umap_get(&s->findings, oid);
    enum drift found = known != 0 ? (enum drift)(known - 1) : DRIFT_IMPOSSIBLE;

    if (known == 0 && (type_oid_is_user(oid) || names_code(oid))) {
        SCOPED(arena) struct arena *a = arena_new(arena_heap(s->d->a), NULL);
        struct walk                 w = {.a = a, .runs_code = names_code(oid)};

        umap_init(&w.seen, arena_heap(a));
        status st = walk_from(s, &w, oid, &found);

        umap_deinit(&w.seen);
        TRY_RETURN(st);
        umap_put(&s->findings, oid, (void *)((uintptr_t)found + 1));
    }
    *drift = MAX(*drift, found);
    return STATUS_OK;
}

status drift_of_text(struct drift_survey *s, const struct table_desc *t, const char *text,
                     enum drift *drift)
{
    bool    *is_read = NULL;
    uint32_t oid;

    for (const char *at = text; (oid = stored_text_next_object(&at)) != 0;)
        TRY_RETURN(drift_of_object(s, oid, drift));
    for (size_t i = 0; text != NULL && i < t->column_count; i++) {
        enum drift of_column = *drift;

        if (!t->columns[i].dropped)
            TRY_RETURN(drift_of_object(s, t->columns[i].type, &of_column));
        if (of_column == *drift)
            continue;
        if (is_read == NULL) {
            is_read = ARENA_ARRAY(s->d->a, bool, COLUMNS_MAX);
            TRY_RETURN(text_columns(s->d, t, text, is_read));
        }
        if (is_read[i])
            *drift = of_column;
    }
    return STATUS_OK;
}

/* ---- what an evaluation has looked up ---- */

struct tracing {
    struct drift_survey          *s;
    const struct catalog_lookups *lookups;
    enum drift                    drift;
    bool                          prints_names;
};

/* A name that now finds another object, or none. */
static status trace_old(void *tracing, struct descriptor old)
{
    struct tracing   *x = tracing;
    struct descriptor now = catalog_peek(x->s->d->v, old.kind, old.oid);

    bool is_code = old.kind == OBJECT_ROUTINE || old.kind == OBJECT_OPERATOR;

    if (now.any != NULL && !has_other_name(old, now) && !umap_has(&x->s->renamed, key_of(now)))
        return sql_maybe_yield(x->s->d->c);
    if (lookups_have_name(x->lookups, old))
        x->drift = MAX(x->drift, is_code ? DRIFT_FOUND : DRIFT_USED);
    else if (lookups_have_overload(x->lookups, old) ||
             (now.any != NULL && lookups_have_name(x->lookups, now)) ||
             (x->prints_names && lookups_have_oid(x->lookups, old)))
        x->drift = MAX(x->drift, DRIFT_USED);
    return sql_maybe_yield(x->s->d->c);
}

/* Opening the recovered table looks up all that it uses by OID, so that proves less than a name. */
static status trace_current(void *tracing, struct descriptor now)
{
    struct tracing *x = tracing;
    bool            is_table = now.kind == OBJECT_TABLE && now.table->kind == RELATION_TABLE;
    bool            has_name = lookups_have_name(x->lookups, now);
    enum drift      drift = DRIFT_IMPOSSIBLE;

    if ((now.kind == OBJECT_TABLE || object_kind_is_named(now.kind)) &&
        (has_name || (!is_table && lookups_have_oid(x->lookups, now)))) {
        TRY_RETURN(drift_of_object(x->s, now.oid, &drift));
    }
    if (drift >= DRIFT_USED)
        x->drift = MAX(x->drift, has_name ? drift : DRIFT_USED);
    return sql_maybe_yield(x->s->d->c);
}

/* The bootstrap role stores the settings of ALTER ROLE ALL. */
static bool has_other_path(const struct drift_survey *s)
{
    return umap_has(&s->other_paths, catalog_view_database(s->d->v)) ||
           umap_has(&s->other_paths, s->d->c->maintenance.owner) ||
           umap_has(&s->other_paths, OID_ROLE_BOOTSTRAP);
}

status drift_of_lookups(struct drift_survey *s, const struct catalog_lookups *lookups,
                        effect_set effects, enum drift *drift)
{
    struct tracing x = {s, lookups, *drift, (effects & EFFECT_CATALOG) != 0};

    TRY_RETURN(compare_catalogs(s));
    TRY_RETURN(s->old.list(s->d, s->old.arg, trace_old, &x));
    TRY_RETURN(list_catalog(s->d, s->d->v, trace_current, &x));
    *drift = x.drift;
    if (has_other_path(s))
        *drift = MAX(*drift, DRIFT_USED);
    return STATUS_OK;
}

/* ---- routines that read tables ---- */

static bool body_may_read_tables(const struct routine_desc *r)
{
    for (size_t i = 0; i < r->statement_count; i++)
        if (r->statements[i].depends_count > 0)
            return true;
    return r->facts.runs_dynamic_sql || routine_mentions(r, "table") || routine_mentions(r, "from");
}

static status search_bodies(const struct ddl *d, struct walk *w, bool *may_read)
{
    size_t                   count;
    const struct descriptor *all = catalog_list_contents(d->v, w->a, &count);

    while (w->count > 0 && !*may_read) {
        const struct named_desc *n = catalog_pin_named(d->v, w->open[--w->count]);

        if (n == NULL)
            continue;
        w->source = catalog_peek(d->v, n->kind, n->oid);
        descriptor_edges(w->source, uses_of(w->source), follow, w);
        if (n->kind != OBJECT_ROUTINE)
            continue;
        *may_read = body_may_read_tables(n->routine);
        for (const struct descriptor *x = all; x < all + count; x++) {
            if (x->kind == OBJECT_CAST ||
                (object_kind_is_named(x->kind) && routine_mentions(n->routine, x->named->name)))
                reach(w, x->oid);
            TRY_RETURN(sql_maybe_yield(d->c));
        }
    }
    return STATUS_OK;
}

status text_may_read_tables(const struct ddl *d, const char *text, bool *may_read)
{
    SCOPED(arena) struct arena *a = arena_new(arena_heap(d->a), NULL);
    struct walk                 w = {.a = a};
    uint32_t                    oid;

    umap_init(&w.seen, arena_heap(a));
    while ((oid = stored_text_next_object(&text)) != 0)
        reach(&w, oid);
    status st = w.count > 0 ? search_bodies(d, &w, may_read) : STATUS_OK;

    umap_deinit(&w.seen);
    return st;
}
