/* Tables and indexes, with their size and use. */
#include <string.h>

#include "base/sort.h"
#include "control/call.h"
#include "control/monitor/table_usage.h"

_Static_assert(SIZE_UNKNOWN == HTTP_UNKNOWN, "an unknown size is null");

/* A list of these ends with one without a name. */
struct field {
    const char *name;
    enum figure figure;
};

static const struct field table_fields[] = {{"size_bytes", FIGURE_SIZE},
                                            {"index_bytes", FIGURE_INDEX_SIZE},
                                            {"rows", FIGURE_ROWS},
                                            {"indexes", FIGURE_INDEXES},
                                            {"unused_indexes", FIGURE_UNUSED_INDEXES},
                                            {"full_scans", FIGURE_SCANS},
                                            {"full_scan_rows", FIGURE_ROWS_READ},
                                            {"index_scans", FIGURE_INDEX_SCANS},
                                            {"writes", FIGURE_WRITES},
                                            {"inserted", FIGURE_INSERTED},
                                            {"updated", FIGURE_UPDATED},
                                            {"deleted", FIGURE_DELETED},
                                            {0}};
static const struct field index_fields[] = {{"size_bytes", FIGURE_SIZE},
                                            {"scans", FIGURE_SCANS},
                                            {"rows_read", FIGURE_ROWS_READ},
                                            {"table_writes", FIGURE_WRITES},
                                            {0}};

/* ---- choosing and sorting ---- */

static bool is_wanted(const struct call *c, const struct relation_usage *r)
{
    const struct relation_usage *t = r->table != NULL ? r->table : r;
    const char                  *search = call_text(c, "search");

    if (r->table != NULL && call_flag(c, "unused") && !r->is_unused)
        return false;
    return search == NULL || strcasestr(r->name, search) != NULL ||
           strcasestr(arena_printf(c->arena, "%s.%s", t->schema, t->name), search) != NULL;
}

static int compare_names(const struct relation_usage *x, const struct relation_usage *y)
{
    int order = strcmp(x->database, y->database);

    if (order == 0)
        order = strcmp(x->schema, y->schema);
    return order != 0 ? order : strcmp(x->name, y->name);
}

/* An unknown size comes last. */
static uint64_t rank_of(const struct relation_usage *r, const struct field *by)
{
    return by->name == NULL || r->figures[by->figure] == SIZE_UNKNOWN ? 0
                                                                      : r->figures[by->figure] + 1;
}

static int compare_relations(const void *a, const void *b, void *by)
{
    const struct relation_usage *const *x = a, *const *y = b;
    uint64_t                            first = rank_of(*x, by), second = rank_of(*y, by);

    return first != second ? (first < second) - (first > second) : compare_names(*x, *y);
}

/* For "name", this returns the end of the list. */
static struct field find_sort_field(const struct call *c, const struct field *f)
{
    const char *name = call_text(c, "sort");

    while (name != NULL && f->name != NULL && strcmp(f->name, name) != 0)
        f++;
    return *f;
}

/* ---- the response ---- */

static cJSON *describe_relation(const struct relation_usage *r, const struct field *fields)
{
    static const char *const purposes[] = {
        [PURPOSE_QUERIES] = "queries",         [PURPOSE_PRIMARY_KEY] = "primary key",
        [PURPOSE_UNIQUE] = "unique",           [PURPOSE_EXCLUSION] = "exclusion",
        [PURPOSE_FOREIGN_KEY] = "foreign key", [PURPOSE_INVALID] = "invalid"};
    cJSON *o = cJSON_CreateObject();

    http_add_number(o, "oid", r->oid);
    http_add_text(o, "database", r->database);
    http_add_text(o, "schema", r->schema);
    http_add_text(o, "name", r->name);
    if (r->table != NULL) {
        http_add_text(o, "table", r->table->name);
        http_add_number(o, "table_oid", r->table->oid);
        http_add_text(o, "key", r->key);
        http_add_text(o, "purpose", purposes[r->purpose]);
        cJSON_AddBoolToObject(o, "unused", r->is_unused);
    }
    for (const struct field *f = fields; f->name != NULL; f++)
        http_add_number(o, f->name, r->figures[f->figure]);
    return o;
}

/* The totals ignore "search" and "unused". */
static void add_totals(cJSON *o, const struct table_usage *u)
{
    uint64_t tables = 0, unmeasured = 0, bytes = 0, index_bytes = 0, unused = 0, unused_bytes = 0;

    for (size_t i = 0; i < u->relation_count; i++) {
        const struct relation_usage *r = u->relations[i];
        bool                         is_known = r->figures[FIGURE_SIZE] != SIZE_UNKNOWN;
        uint64_t                     size = is_known ? r->figures[FIGURE_SIZE] : 0;

        if (r->table == NULL) {
            tables++;
            unmeasured += !is_known;
            bytes += size;
        } else {
            index_bytes += size;
            unused += r->is_unused;
            unused_bytes += r->is_unused ? size : 0;
        }
    }
    http_add_number(o, "tables", tables);
    http_add_number(o, "unmeasured_tables", unmeasured);
    http_add_number(o, "size_bytes", bytes);
    http_add_number(o, "indexes", u->relation_count - tables);
    http_add_number(o, "index_bytes", index_bytes);
    http_add_number(o, "unused_indexes", unused);
    http_add_number(o, "unused_bytes", unused_bytes);
}

static void add_summary(struct call *c, const struct table_usage *u)
{
    add_totals(cJSON_AddObjectToObject(c->answer, "totals"), u);
    cJSON_AddItemToObject(c->answer, "databases",
                          cJSON_CreateStringArray(u->databases, (int)u->database_count));
    http_add_time(c->answer, "counted_since", u->since_us);
    call_add_missing(c, u->missing, u->missing_count);
}

static status serve_relations(struct call *c, const char *member, const struct field *fields)
{
    cJSON             *list = cJSON_AddArrayToObject(c->answer, member);
    struct field       by = find_sort_field(c, fields);
    struct table_usage u;
    size_t             first = call_number(c, "cursor", 0), end, count = 0;

    TRY_RETURN(table_usage_collect(c->plane, c->arena, call_text(c, "database"),
                                   (uint32_t)call_number(c, "table", 0), &u));
    add_summary(c, &u);
    for (size_t i = 0; i < u.relation_count; i++)
        if ((u.relations[i]->table != NULL) == (fields == index_fields) &&
            is_wanted(c, u.relations[i]))
            u.relations[count++] = u.relations[i];
    env_yield(c->plane->env);
    sort_stable(arena_heap(c->arena), u.relations, count, sizeof *u.relations, compare_relations,
                &by);
    end = MIN(first + call_limit(c), count);
    for (size_t i = first; i < end; i++)
        cJSON_AddItemToArray(list, describe_relation(u.relations[i], fields));
    http_add_number(c->answer, "total", count);
    http_add_cursor(c->answer, end < count ? arena_printf(c->arena, "%zu", end) : NULL);
    return STATUS_OK;
}

status serve_tables(struct call *c)
{
    return serve_relations(c, "tables", table_fields);
}

status serve_indexes(struct call *c)
{
    return serve_relations(c, "indexes", index_fields);
}
