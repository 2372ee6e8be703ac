#include "control/monitor/library_versions.h"

#include "control/timeout.h"
#include "sql/catalog/catalog.h"
#include "sql/func/text/icu_record.h"
#include "sql/table/index_versions.h"
#include "sql/session/server/libraries.h"
#include "sql/session/session.h"
#include "sql/statement/background.h"
#include "sql/types/text/keywords.h"

static struct sql_context context_of(const struct control_plane *p)
{
    return (struct sql_context){.env = p->env,
                                .time_zones = sql_server_background(p->sql)->time_zones};
}

const char *libraries_of_node(const struct control_plane *p, struct arena *a, uint64_t node_id)
{
    const char *versions = NULL;
    bool        matters;

    if (p->sql == NULL)
        return NULL;
    struct sql_context c = context_of(p);

    st_clear(sql_server_ask_libraries(p->sql, node_id, a, &versions));
    return library_changes(&c, a, versions, &matters);
}

struct survey {
    const struct control_plane  *plane;
    bool                         ranges_answer;
    struct sql_context           context;
    struct arena                *a;
    const struct schema_desc   **schemas;
    const struct database_desc **databases;
    size_t                       schema_count, database_count;
    struct changed_index        *found;
    size_t                       count, capacity;
};

struct suspect {
    struct survey           *survey;
    const struct table_desc *table;
    const struct index_desc *index;
    struct index_assessment  result;
    bool                     is_judged;
};

static status bind_suspect(struct sql_context *c, struct arena *a, void *arg)
{
    struct suspect         *o = arg;
    struct index_assessment result;

    TRY_RETURN(index_versions_examine(c, a, o->table, o->index, &result));
    if (result.versions != NULL)
        result.versions = arena_strdup(o->survey->a, result.versions);
    o->result = result;
    o->is_judged = true;
    return STATUS_OK;
}

/* Fails only on a timeout: a table that was just dropped must not hide the others. */
static status judge_suspect(void *arg)
{
    struct suspect             *o = arg;
    const struct control_plane *p = o->survey->plane;
    struct background_options options = {.database_oid = o->table->database_oid, .read_only = true};
    status st = background_run(sql_server_background(p->sql), &options, bind_suspect, o);

    if (env_cancelled(p->env))
        return st;
    st_clear(st);
    return STATUS_OK;
}

static void examine_index(struct survey *s, const struct table_desc *t, const struct index_desc *x)
{
    struct changed_index   found = {.database = "",
                                    .is_unwritable = icu_record_differs(x->versions),
                                    .is_partition_key = x == t->indexes};
    SCOPED(buf) struct buf name = {0};
    struct suspect         suspect = {s, t, x, .result.versions = x->versions};

    if (s->ranges_answer && !found.is_partition_key && index_versions_hide_reasons(t, x))
        s->ranges_answer = timeout_run(s->plane->env, judge_suspect, &suspect);
    found.changes = library_changes(&s->context, s->a, suspect.result.versions, &found.is_unused);
    found.is_unused = suspect.is_judged ? suspect.result.is_unused : found.is_unused;
    found.is_unwritable |= (x->unique || x->enforces != 0) && !found.is_partition_key &&
                           index_versions_need_rebuild(&s->context, s->a, x);
    found.has_stale_collator = suspect.result.has_stale_collator;
    if (found.changes == NULL && found.has_stale_collator)
        found.changes = "a collator of ICU";
    if (found.changes == NULL)
        return;
    for (size_t i = 0; i < s->database_count; i++)
        if (s->databases[i]->oid == t->database_oid)
            found.database = arena_strdup(s->a, s->databases[i]->name);
    for (size_t i = 0; i < s->schema_count; i++) {
        if (s->schemas[i]->oid == t->schema_oid && s->schemas[i]->database_oid == t->database_oid) {
            reg_quote_identifier(slice_cstr(s->schemas[i]->name), &name);
            buf_put_u8(&name, '.');
        }
    }
    reg_quote_identifier(slice_cstr(found.is_partition_key ? t->name : x->name), &name);
    found.name = arena_strdup(s->a, buf_cstr(&name));
    ARENA_GROW(s->a, s->found, s->count, s->capacity);
    s->found[s->count++] = found;
}

static status examine_indexes(struct survey *s, struct catalog_view *v)
{
    const struct table_desc **tables;
    size_t                    count;

    TRY_RETURN(catalog_list_tables(v, s->a, &tables, &count));
    TRY_RETURN(catalog_list_schemas(v, s->a, &s->schemas, &s->schema_count));
    TRY_RETURN(catalog_list_databases(v, s->a, &s->databases, &s->database_count));
    for (size_t i = 0; i < count; i++) {
        for (size_t k = table_is_partitioned(tables[i]) ? 0 : 1; k < tables[i]->index_count; k++)
            examine_index(s, tables[i], &tables[i]->indexes[k]);
        TRY_RETURN(sql_maybe_yield(&s->context));
    }
    return STATUS_OK;
}

struct changed_index *libraries_changed_indexes(const struct control_plane *p, struct arena *a,
                                                bool ranges_answer, size_t *count)
{
    struct catalog_view *v = NULL;
    status               st;

    *count = 0;
    if (p->sql == NULL)
        return NULL;
    struct survey s = {
        .plane = p, .ranges_answer = ranges_answer, .context = context_of(p), .a = a};

    st = catalog_view_open_cached(p->catalog, &v);
    if (st_ok(st))
        st = examine_indexes(&s, v);
    st_clear(st);
    catalog_view_close(v);
    *count = s.count;
    return s.found;
}
