/* With the option compare_schemas, a subscription lists the tables and columns that only one of its
 * two databases has. A publication does not show those, so a standby would lose them unnoticed. */
#include "base/sort.h"
#include "sql/catalog/named/publication.h"
#include "sql/table/table.h"
#include "subscriber/subscriber_internal.h"

enum {
    PAUSE_MIN_US = 2 * 1000 * 1000,
    PAUSE_MAX_US = 300 * 1000 * 1000,
    PAUSE_FACTOR = 100, /* times the duration of the last comparison */
    RETRY_US = 10 * 1000 * 1000,
    LISTED_MAX = 20,
};

#define OWN_SCHEMA "linera_migrate"

static const char source_columns[] =
    "SELECT nspname, relname, attname FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace "
    "LEFT JOIN pg_attribute ON attrelid = c.oid AND attnum > 0 AND NOT attisdropped "
    "WHERE relkind IN ('r', 'p') AND c.oid >= 16384 AND relpersistence <> 't' "
    "AND nspname <> '" OWN_SCHEMA "' AND c.oid NOT IN "
    "(SELECT objid FROM pg_depend WHERE classid = 'pg_class'::regclass AND deptype = 'e'); COMMIT";

/* In the order of the list. linera-admin migrate promote matches the texts of the first two. */
enum kind { ONLY_PUBLISHER, UNSUBSCRIBED, ONLY_SUBSCRIBER, COLUMN };

struct difference {
    enum kind   kind;
    const char *text;
};

struct comparison {
    struct apply_worker *w;
    struct arena        *a;
    struct source_rows   rows;
    struct hmap          unmatched; /* "schema", "table" [, "column"] -> its row, of the source */
    struct difference   *found;
    size_t               count, capacity;
};

static slice key_of(struct arena *a, const char *schema, const char *table, const char *column)
{
    return slice_cstr(arena_printf(a, "%s\1%s\1%s", schema, table, column));
}

static void add(struct comparison *x, enum kind kind, const char *text)
{
    ARENA_GROW(x->a, x->found, x->count, x->capacity);
    x->found[x->count++] = (struct difference){kind, text};
}

static void add_column(struct comparison *x, const char *side, const char *schema,
                       const char *table, const char *column)
{
    add(x, COLUMN,
        arena_printf(x->a, "only the %s has column %s.%s.%s", side, schema, table, column));
}

static void match_table(struct comparison *x, const char *schema, const struct table_desc *t)
{
    if (hmap_remove(&x->unmatched, key_of(x->a, schema, t->name, "")) == NULL) {
        add(x, ONLY_SUBSCRIBER,
            arena_printf(x->a, "only the subscriber has table %s.%s", schema, t->name));
        return;
    }
    if (!table_is_partitioned(t) && !umap_has(&x->w->tables, t->oid))
        add(x, UNSUBSCRIBED, arena_printf(x->a, "table %s.%s is not subscribed", schema, t->name));
    for (const struct column_desc *c = t->columns; c < t->columns + t->column_count; c++)
        if (!c->dropped &&
            hmap_remove(&x->unmatched, key_of(x->a, schema, t->name, c->name)) == NULL)
            add_column(x, "subscriber", schema, t->name, c->name);
}

static status match_tables(struct sql_context *c, struct arena *a, void *comparison)
{
    struct comparison        *x = comparison;
    const struct table_desc **tables;
    size_t                    count;

    TRY_RETURN(catalog_list_tables(c->catalog, a, &tables, &count));
    for (size_t i = 0; i < count; i++) {
        const char *schema =
            table_is_publishable(tables[i]) ? table_schema_name(c, tables[i]) : NULL;

        if (schema != NULL && strcmp(schema, OWN_SCHEMA) != 0)
            match_table(x, schema, tables[i]);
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

        if (key.data[key.size - 1] == '\1')
            add(x, ONLY_PUBLISHER,
                arena_printf(x->a, "only the publisher has table %s.%s", row[0], row[1]));
        else if (hmap_get(&x->unmatched, key_of(x->a, row[0], row[1], "")) == NULL)
            add_column(x, "publisher", row[0], row[1], row[2]);
    }
}

static int compare_differences(const void *a, const void *b, UNUSED void *ctx)
{
    const struct difference *x = a, *y = b;

    return x->kind != y->kind ? (int)x->kind - (int)y->kind : strcmp(x->text, y->text);
}

static status compare(struct comparison *x, struct source *s)
{
    struct apply_worker      *w = x->w;
    struct background_options o = {w->step->database_oid, .read_only = true, .runs_once = true};

    TRY_RETURN(source_begin_transaction(s, x->a, NULL));
    TRY_RETURN(source_query(s, x->a, source_columns, &x->rows));
    for (char **row = x->rows.cells; row < x->rows.cells + 3 * x->rows.count; row += 3) {
        hmap_put(&x->unmatched, key_of(x->a, row[0], row[1], ""), row);
        hmap_put(&x->unmatched, key_of(x->a, row[0], row[1], row[2]), row);
        yield_if_due(w->env);
    }
    TRY_RETURN(background_run(&w->server->background, &o, match_tables, x));
    add_unmatched(x);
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
    st = compare(&x, s);
    hmap_deinit(&x.unmatched);
    return st;
}

void differences_set_count(struct apply_worker *w, size_t count)
{
    metric_gauge_add(w->subscriber->differences, (int64_t)count - (int64_t)w->difference_count);
    w->difference_count = count;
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
        if (st_ok(st)) {
            pause_us = MAX(PAUSE_FACTOR * (env_mono_us(env) - began_us), (uint64_t)PAUSE_MIN_US);
            pause_us = MIN(pause_us, (uint64_t)PAUSE_MAX_US);
        } else {
            source_close(s);
            s = NULL;
        }
        st_clear(st);
        st_clear(env_sleep_us(env, pause_us));
    }
    source_close(s);
}
