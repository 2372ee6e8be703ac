/* With the option compare_schemas, a subscription lists the tables, parents and columns that only
 * one of its two databases has, and the tables that are not streamed. The stream does not show
 * those, so a standby would lose them unnoticed. A migration may leave tables out: only those in its
 * view `relations` count, on each side that has the view. */
#include "base/sort.h"
#include "sql/catalog/named/publication.h"
#include "sql/catalog/replication/standby.h"
#include "sql/table/table.h"
#include "subscriber/subscriber_internal.h"

enum {
    PAUSE_MIN_US = 2 * 1000 * 1000,
    PAUSE_MAX_US = 300 * 1000 * 1000,
    PAUSE_FACTOR = 100, /* times the duration of the last comparison */
    RETRY_US = 10 * 1000 * 1000,
    LISTED_MAX = 20,
};

#define OWN_SCHEMA STANDBY_LOCAL_SCHEMA

/* Each row has a schema, a table, and one fact about it: a letter of `enum fact` and a name. Large objects count as a table that no subscriber has. */
#define SOURCE_FACTS                                                                               \
    "WITH t AS (SELECT c.oid, nspname, relname FROM pg_class c "                                   \
    "JOIN pg_namespace n ON n.oid = relnamespace "                                                 \
    "WHERE relkind IN ('r', 'p') AND c.oid >= 16384 AND relpersistence <> 't' "                    \
    "AND nspname <> '" OWN_SCHEMA "' AND c.oid NOT IN "                                            \
    "(SELECT objid FROM pg_depend WHERE classid = 'pg_class'::regclass AND deptype = 'e')%s) "     \
    "SELECT nspname, relname, 't'::text FROM t "                                                   \
    "UNION ALL SELECT nspname, relname, 'c' || attname FROM t "                                    \
    "JOIN pg_attribute ON attrelid = t.oid AND attnum > 0 AND NOT attisdropped "                   \
    "UNION ALL SELECT t.nspname, t.relname, 'p' || p.nspname || '.' || p.relname FROM t "          \
    "JOIN pg_inherits ON inhrelid = t.oid JOIN t p ON p.oid = inhparent "                          \
    "UNION ALL SELECT 'pg_catalog', 'pg_largeobject', 't' "                                        \
    "WHERE EXISTS (TABLE pg_largeobject_metadata)%s "                                              \
    "UNION ALL SELECT schemaname, tablename, 's' FROM pg_publication_tables "                      \
    "WHERE pubname IN (%s); COMMIT"

#define RELATIONS     "SELECT oid FROM " OWN_SCHEMA ".relations"
#define HAS_RELATIONS "SELECT 1 WHERE to_regclass('" OWN_SCHEMA ".relations') IS NOT NULL"

/* linera-admin migrate stores the digest whenever it has compared all definitions. */
#define HAS_DIGEST "SELECT 1 WHERE to_regprocedure('" OWN_SCHEMA ".digest()') IS NOT NULL"
#define HAS_CHANGED                                                                                \
    "SELECT 1 FROM " OWN_SCHEMA ".state s WHERE to_jsonb(s) ->> 'digest' <> " OWN_SCHEMA ".digest" \
    "()"

enum fact { HAS_TABLE = 't', HAS_COLUMN = 'c', HAS_PARENT = 'p', IS_PUBLISHED = 's' };

/* In the order of the list. The step "losses" of lib/migrate/steps.sql matches the texts of the
 * first three. */
enum kind { ONLY_PUBLISHER, UNPUBLISHED, PARENT, UNSUBSCRIBED, ONLY_SUBSCRIBER, COLUMN };

struct difference {
    enum kind   kind;
    const char *text;
};

struct comparison {
    struct apply_worker *w;
    struct arena        *a;
    struct source_rows   rows;
    struct hmap          unmatched; /* the source's facts -> their rows */
    struct umap          moving;    /* the OIDs in this side's view; empty: it has none */
    struct difference   *found;
    size_t               count, capacity;
};

static slice key_of(struct arena *a, const char *schema, const char *table, char fact,
                    const char *name)
{
    return slice_cstr(arena_printf(a, "%s\1%s\1%c%s", schema, table, fact, name));
}

static void add(struct comparison *x, enum kind kind, const char *text)
{
    ARENA_GROW(x->a, x->found, x->count, x->capacity);
    x->found[x->count++] = (struct difference){kind, text};
}

static void add_fact(struct comparison *x, const char *side, const char *schema, const char *table,
                     char fact, const char *name)
{
    if (fact == HAS_COLUMN)
        add(x, COLUMN,
            arena_printf(x->a, "only the %s has column %s.%s.%s", side, schema, table, name));
    else if (fact == HAS_PARENT)
        add(x, PARENT,
            arena_printf(x->a, "only the %s has child %s.%s of %s", side, schema, table, name));
}

static bool match(struct comparison *x, const char *schema, const struct table_desc *t, char fact,
                  const char *name)
{
    bool found = hmap_remove(&x->unmatched, key_of(x->a, schema, t->name, fact, name)) != NULL;

    if (!found)
        add_fact(x, "subscriber", schema, t->name, fact, name);
    return found;
}

static void match_table(struct comparison *x, struct sql_context *c, const char *schema,
                        const struct table_desc *t)
{
    if (!match(x, schema, t, HAS_TABLE, "")) {
        add(x, ONLY_SUBSCRIBER,
            arena_printf(x->a, "only the subscriber has table %s.%s", schema, t->name));
        return;
    }
    if (!table_is_partitioned(t) && !umap_has(&x->w->tables, t->oid))
        add(x, UNSUBSCRIBED, arena_printf(x->a, "table %s.%s is not subscribed", schema, t->name));
    else if (!table_is_partitioned(t) && !match(x, schema, t, IS_PUBLISHED, ""))
        add(x, UNPUBLISHED, arena_printf(x->a, "table %s.%s is not published", schema, t->name));
    for (size_t i = 0; i < t->hierarchy.parent_count; i++) {
        const struct table_desc *p = catalog_peek_table(c->catalog, t->hierarchy.parents[i]);

        if (p != NULL)
            match(x, schema, t, HAS_PARENT,
                  arena_printf(x->a, "%s.%s", table_schema_name(c, p), p->name));
    }
    for (size_t i = 0; i < t->column_count; i++)
        if (!t->columns[i].dropped)
            match(x, schema, t, HAS_COLUMN, t->columns[i].name);
}

static status take_moving(void *comparison, const struct batch *b)
{
    struct comparison *x = comparison;

    for (size_t i = 0; i < batch_live_count(b); i++)
        umap_put(&x->moving, (uint32_t)b->columns[0].values[batch_live_row(b, i)].i, x);
    return STATUS_OK;
}

/* The view runs as its owner. The added 0 distinguishes an empty view from a missing one. */
static status read_moving(struct comparison *x, struct sql_context *c)
{
    const struct table_desc *view;
    struct background_sql    sql = {RELATIONS " UNION ALL SELECT 0", .sink = take_moving,
                                    .sink_arg = x};

    TRY_RETURN(catalog_table_by_name(c->catalog, OWN_SCHEMA, "relations", &view));
    if (view == NULL)
        return STATUS_OK;
    c->user_oid = view->owner_oid;
    return background_execute(c, &sql, NULL);
}

static status match_tables(struct sql_context *c, struct arena *a, void *comparison)
{
    struct comparison        *x = comparison;
    const struct table_desc **tables;
    size_t                    count;

    if (subscription_is_migration(x->w->record))
        TRY_RETURN(read_moving(x, c));
    TRY_RETURN(catalog_list_tables(c->catalog, a, &tables, &count));
    for (size_t i = 0; i < count; i++) {
        const char *schema =
            table_is_publishable(tables[i]) ? table_schema_name(c, tables[i]) : NULL;

        if (schema != NULL && strcmp(schema, OWN_SCHEMA) != 0 &&
            (!umap_has(&x->moving, 0) || umap_has(&x->moving, tables[i]->oid)))
            match_table(x, c, schema, tables[i]);
        TRY_RETURN(sql_maybe_yield(c));
    }
    return STATUS_OK;
}

static void yield_if_due(struct env *env)
{
    if (env_yield_due(env))
        env_yield(env);
}

static void add_unmatched(struct comparison *x)
{
    slice key;
    void *value;

    for (size_t at = 0; hmap_next(&x->unmatched, &at, &key, &value); yield_if_due(x->w->env)) {
        char *const *row = value;

        if (row[2][0] == HAS_TABLE)
            add(x, ONLY_PUBLISHER,
                arena_printf(x->a, "only the publisher has table %s.%s", row[0], row[1]));
        else if (hmap_get(&x->unmatched, key_of(x->a, row[0], row[1], HAS_TABLE, "")) == NULL)
            add_fact(x, "publisher", row[0], row[1], row[2][0], row[2] + 1);
    }
}

static int compare_differences(const void *a, const void *b, UNUSED void *ctx)
{
    const struct difference *x = a, *y = b;

    return x->kind != y->kind ? (int)x->kind - (int)y->kind : strcmp(x->text, y->text);
}

static status find_other_changes(struct comparison *x, struct source *s)
{
    struct source_rows has_digest = {.width = 1}, has_changed = {.width = 1};

    if (x->count > 0 || !subscription_is_migration(x->w->record))
        return STATUS_OK;
    TRY_RETURN(source_begin_transaction(s, x->a, NULL));
    TRY_RETURN(source_query(s, x->a, HAS_DIGEST, &has_digest));
    if (has_digest.count > 0)
        TRY_RETURN(source_query(s, x->a, HAS_CHANGED, &has_changed));
    if (has_changed.count > 0)
        add(x, ONLY_PUBLISHER,
            "only the publisher has definitions or roles that \"migrate status\" has not compared");
    return source_query(s, x->a, "COMMIT", NULL);
}

static status compare(struct comparison *x, struct source *s)
{
    struct apply_worker      *w = x->w;
    struct background_options o = {w->step->database_oid, .read_only = true, .runs_once = true};
    struct source_rows        has_relations = {.width = 1};
    const char               *publications =
        source_quote_list(x->a, '\'', w->record->publications, w->record->n_publications);

    TRY_RETURN(source_begin_transaction(s, x->a, NULL));
    if (subscription_is_migration(w->record))
        TRY_RETURN(source_query(s, x->a, HAS_RELATIONS, &has_relations));
    /* Such a migration copies unlogged tables and large objects itself. */
    const char *facts = has_relations.count > 0
                            ? arena_printf(x->a, SOURCE_FACTS,
                                           " AND relpersistence = 'p' AND c.oid IN (" RELATIONS ")",
                                           " AND false", publications)
                            : arena_printf(x->a, SOURCE_FACTS, "", "", publications);

    TRY_RETURN(source_query(s, x->a, facts, &x->rows));
    for (char **row = x->rows.cells; row < x->rows.cells + 3 * x->rows.count; row += 3) {
        hmap_put(&x->unmatched, key_of(x->a, row[0], row[1], row[2][0], row[2] + 1), row);
        yield_if_due(w->env);
    }
    TRY_RETURN(background_run(&w->server->background, &o, match_tables, x));
    add_unmatched(x);
    TRY_RETURN(find_other_changes(x, s));
    TRY_RETURN(
        sort_yielding(x->a, x->found, x->count, sizeof *x->found, compare_differences, NULL));
    buf_reset(&w->differences);
    for (size_t i = 0; i < MIN(x->count, (size_t)LISTED_MAX); i++)
        buf_printf(&w->differences, "%s%s", i > 0 ? "\n" : "", x->found[i].text);
    differences_set_count(w, x->count);
    return STATUS_OK;
}

static status compare_once(struct apply_worker *w, struct source *s)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(w->env), NULL);
    struct comparison           x = {w, a, .rows.width = 3};
    status                      st;

    hmap_init(&x.unmatched, arena_heap(a));
    umap_init(&x.moving, arena_heap(a));
    st = compare(&x, s);
    umap_deinit(&x.moving);
    hmap_deinit(&x.unmatched);
    return st;
}

void differences_set_count(struct apply_worker *w, size_t count)
{
    metric_gauge_add(w->subscriber->differences, (int64_t)count - (int64_t)w->difference_count);
    w->difference_count = count;
}

static status follow_differences(struct apply_worker *w, struct source *s)
{
    while (w->difference_count > 0 && w->progress->is_streaming && !w->has_new_tables) {
        bool has_changed;

        TRY_RETURN(catalog_follow(w, s, true, &has_changed));
        if (!has_changed)
            break;
        TRY_RETURN(compare_once(w, s));
    }
    return STATUS_OK;
}

/* The stream reports the errors of the source. */
void differences_main(struct env *env, void *worker)
{
    struct apply_worker *w = worker;
    struct source       *s = NULL;

    while (!env_cancelled(env)) {
        status   st = s == NULL ? source_open(env, &w->source_options, false, &s) : STATUS_OK;
        uint64_t began_us = env_mono_us(env), pause_us = RETRY_US;

        if (st_ok(st))
            st = compare_once(w, s);
        if (st_ok(st))
            st = catalog_watch(w, s);
        if (st_ok(st)) {
            pause_us = MAX(PAUSE_FACTOR * (env_mono_us(env) - began_us), (uint64_t)PAUSE_MIN_US);
            pause_us = MIN(pause_us, (uint64_t)PAUSE_MAX_US);
            st = follow_differences(w, s);
        }
        if (!st_ok(st)) {
            source_close(s);
            s = NULL;
        }
        st_clear(st);
        st_clear(env_sleep_us(env, pause_us));
    }
    source_close(s);
}
