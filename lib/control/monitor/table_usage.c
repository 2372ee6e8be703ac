#include "control/monitor/table_usage.h"

#include <string.h>

#include "base/hmap.h"
#include "control/state.h"
#include "control/timeout.h"
#include "sql/catalog/catalog.h"
#include "sql/catalog/counters.h"
#include "sql/catalog/statistics.h"
#include "sql/session/monitor/cluster_activity.h"

enum { UNIX_SECONDS_OF_2000 = 946684800 };

struct collector {
    const struct control_plane *plane;
    struct arena               *arena;
    struct catalog_view        *view;
    struct umap                 counters;           /* by counted_key() */
    struct umap                 schemas, databases; /* names by OID; only the wanted databases */
    struct table_usage         *out;
    size_t                      capacity;
};

static const int64_t *counts_of(const struct collector *k, uint32_t oid, bool is_database)
{
    static const struct counters none;
    const struct counters       *found = umap_get(&k->counters, counted_key(oid, is_database));

    return (found != NULL ? found : &none)->n;
}

/* ---- one table ---- */

static struct relation_usage *add_relation(struct collector *k, const struct table_desc *t,
                                           uint32_t oid, const char *name)
{
    struct relation_usage *r = ARENA_NEW(k->arena, struct relation_usage);
    const int64_t         *own = counts_of(k, oid, false), *n = counts_of(k, t->oid, false);

    r->oid = oid;
    r->database = umap_get(&k->databases, t->database_oid);
    r->schema = umap_get(&k->schemas, t->schema_oid);
    r->name = arena_strdup(k->arena, name);
    r->figures[FIGURE_SCANS] = own[COUNT_SCANS];
    r->figures[FIGURE_ROWS_READ] = own[COUNT_ROWS_READ];
    r->figures[FIGURE_WRITES] = n[COUNT_INSERTED] + n[COUNT_UPDATED] + n[COUNT_DELETED];
    ARENA_GROW(k->arena, k->out->relations, k->out->relation_count, k->capacity);
    return k->out->relations[k->out->relation_count++] = r;
}

static void request_size(const struct collector *k, const struct relation_usage *r,
                         const struct table_desc *t, const struct index_desc *x)
{
    sizes_request(k->plane->sizes, &(struct sized_index){r->oid, x->key_id, t->storage_id,
                                                         r->figures[FIGURE_WRITES]});
}

static bool is_in_foreign_key(const struct table_desc *t, int16_t column)
{
    for (const struct constraint_desc *c = t->constraints; c < t->constraints + t->constraint_count;
         c++)
        for (size_t i = 0; c->kind == CONSTRAINT_FOREIGN && i < c->column_count; i++)
            if (c->columns[i] == column)
                return true;
    return false;
}

static enum index_purpose purpose_of(const struct table_desc *t, const struct index_desc *x)
{
    if (x->primary)
        return PURPOSE_PRIMARY_KEY;
    if (x->state != INDEX_PUBLIC)
        return PURPOSE_INVALID;
    if (x->enforces == CONSTRAINT_EXCLUSION)
        return PURPOSE_EXCLUSION;
    if (x->unique || x->enforces != 0)
        return PURPOSE_UNIQUE;
    return is_in_foreign_key(t, x->parts[0].column) ? PURPOSE_FOREIGN_KEY : PURPOSE_QUERIES;
}

static const char *print_key(struct arena *a, const struct table_desc *t,
                             const struct index_desc *x)
{
    const char *text = "";

    for (const struct index_part *part = x->parts; part < x->parts + x->part_count; part++)
        text = arena_printf(a, "%s%s%s", text, part > x->parts ? ", " : "",
                            part->column > 0 ? t->columns[part->column - 1].name
                                             : part->expression_text);
    return text;
}

static void add_index(struct collector *k, struct relation_usage *table, const struct table_desc *t,
                      const struct index_desc *x)
{
    struct relation_usage *r = add_relation(k, t, x->oid, x->name);

    r->table = table;
    r->key = print_key(k->arena, t, x);
    r->purpose = purpose_of(t, x);
    r->is_unused = r->purpose == PURPOSE_QUERIES && r->figures[FIGURE_SCANS] == 0 &&
                   k->out->missing_count == 0;
    table->figures[FIGURE_INDEXES]++;
    table->figures[FIGURE_UNUSED_INDEXES] += r->is_unused;
    table->figures[FIGURE_INDEX_SCANS] += r->figures[FIGURE_SCANS];
    if (!x->primary)
        request_size(k, r, t, x);
}

static void add_table(struct collector *k, const struct table_desc *t)
{
    const struct table_statistics *s = catalog_statistics(k->view, t->oid);
    const int64_t                 *n = counts_of(k, t->oid, false);
    struct relation_usage         *r = add_relation(k, t, t->oid, t->name);

    r->figures[FIGURE_ROWS] = MAX((s != NULL ? (int64_t)s->rows : 0) + n[COUNT_GROWTH], 0);
    r->figures[FIGURE_INSERTED] = n[COUNT_INSERTED];
    r->figures[FIGURE_UPDATED] = n[COUNT_UPDATED];
    r->figures[FIGURE_DELETED] = n[COUNT_DELETED];
    request_size(k, r, t, &t->indexes[0]);
    for (size_t i = 0; i < t->index_count; i++)
        if (t->indexes[i].oid != 0)
            add_index(k, r, t, &t->indexes[i]);
}

/* ---- the catalog ---- */

static status refresh_catalog(void *catalog)
{
    struct catalog_view *v;
    status               st;

    TRY_RETURN(catalog_view_open(catalog, NULL, 0, &v));
    st = catalog_view_validate(v);
    catalog_view_close(v);
    return st;
}

static status read_databases(struct collector *k, const char *wanted)
{
    struct table_usage          *u = k->out;
    const struct database_desc **all;

    TRY_RETURN(catalog_list_databases(k->view, k->arena, &all, &u->database_count));
    u->databases = ARENA_ARRAY(k->arena, const char *, u->database_count + 1);
    for (size_t i = 0; i < u->database_count; i++) {
        char    *name = arena_strdup(k->arena, all[i]->name);
        uint64_t reset_us = counts_of(k, all[i]->oid, true)[COUNT_RESET_US];

        u->databases[i] = name;
        if (wanted != NULL && strcmp(name, wanted) != 0)
            continue;
        umap_put(&k->databases, all[i]->oid, name);
        if (reset_us != 0)
            u->since_us = MAX(u->since_us, reset_us + UNIX_SECONDS_OF_2000 * UINT64_C(1000000));
    }
    if (wanted != NULL && umap_count(&k->databases) == 0)
        return status_new(ST_UNDEFINED_OBJECT, "there is no database \"%.100s\"", wanted);
    return STATUS_OK;
}

static bool is_listed(const struct collector *k, const struct table_desc *t)
{
    return t->kind == RELATION_TABLE && t->virtual_table == NULL && t->oid >= OID_FIRST_USER &&
           !t->is_temporary && !table_is_partitioned(t) &&
           umap_has(&k->databases, t->database_oid) && umap_has(&k->schemas, t->schema_oid);
}

/* The view pins the descriptors that it has listed, so they outlive a yield. */
static status read_catalog(struct collector *k, const char *database, uint32_t table_oid)
{
    const struct schema_desc **schemas;
    const struct table_desc  **tables;
    size_t                     count;

    TRY_RETURN(read_databases(k, database));
    TRY_RETURN(catalog_list_schemas(k->view, k->arena, &schemas, &count));
    for (size_t i = 0; i < count; i++)
        umap_put(&k->schemas, schemas[i]->oid, arena_strdup(k->arena, schemas[i]->name));
    TRY_RETURN(catalog_list_tables(k->view, k->arena, &tables, &count));
    for (size_t i = 0; i < count; i++) {
        if (is_listed(k, tables[i]) && (table_oid == 0 || tables[i]->oid == table_oid))
            add_table(k, tables[i]);
        if (env_yield_due(k->plane->env))
            env_yield(k->plane->env);
    }
    return STATUS_OK;
}

/* ---- the whole ---- */

static uint64_t add_sizes(uint64_t a, uint64_t b)
{
    return a == SIZE_UNKNOWN || b == SIZE_UNKNOWN ? SIZE_UNKNOWN : a + b;
}

static void fill_sizes(const struct sizes *sizes, const struct table_usage *u)
{
    for (size_t i = 0; i < u->relation_count; i++) {
        struct relation_usage *r = u->relations[i];
        uint64_t size = r->purpose == PURPOSE_PRIMARY_KEY ? 0 : sizes_get(sizes, r->oid);

        r->figures[FIGURE_SIZE] = size;
        if (r->table != NULL) {
            uint64_t *sums = r->table->figures;

            sums[FIGURE_SIZE] = add_sizes(sums[FIGURE_SIZE], size);
            sums[FIGURE_INDEX_SIZE] = add_sizes(sums[FIGURE_INDEX_SIZE], size);
        }
    }
}

static uint64_t find_last_start(const struct control_plane *p, struct arena *a)
{
    size_t                     count;
    const struct cluster_node *nodes = state_list_nodes(p, a, &count);
    uint64_t                   last_us = 0;

    for (size_t i = 0; i < count; i++)
        if (nodes[i].state < NODE_LOST)
            last_us = MAX(last_us, nodes[i].started_us);
    return last_us;
}

status table_usage_collect(const struct control_plane *p, struct arena *a, const char *database,
                           uint32_t table_oid, struct table_usage *out)
{
    struct collector k = {.plane = p, .arena = a, .out = out};
    struct activity  all;
    status           st;

    (void)timeout_run(p->env, refresh_catalog, p->catalog);
    TRY_RETURN(sql_server_survey(p->sql, a, &(struct activity_query){.counters = true}, &all));
    *out = (struct table_usage){.missing = all.missing,
                                .missing_count = all.missing_count,
                                .since_us = find_last_start(p, a)};
    TRY_RETURN(catalog_view_open_cached(p->catalog, &k.view));
    umap_init(&k.counters, arena_heap(a));
    umap_init(&k.schemas, arena_heap(a));
    umap_init(&k.databases, arena_heap(a));
    for (struct counters *x = all.counters; x < all.counters + all.counter_count; x++)
        umap_put(&k.counters, counted_key(x->of.oid, x->of.table_oid == 0), x);
    st = read_catalog(&k, database, table_oid);
    umap_deinit(&k.counters);
    umap_deinit(&k.schemas);
    umap_deinit(&k.databases);
    catalog_view_close(k.view);
    TRY_RETURN(st);
    sizes_await(p->sizes, p->txns);
    fill_sizes(p->sizes, out);
    return STATUS_OK;
}
