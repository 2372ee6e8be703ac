/* Zone rules. The cluster's is a setting; the others are changed by SQL, as the caller. */
#include "control/operations/zones.h"

#include <stdlib.h>

#include "cluster/ranges.h"
#include "cluster/settings.h"
#include "control/monitor/outage.h"
#include "control/tables.h"
#include "sql/catalog/change.h"
#include "sql/catalog/placement/zone_rule_checks.h"
#include "sql/ddl/ddl.h"
#include "sql/parse/parse.h"
#include "sql/session/session.h"
#include "sql/statement/background.h"
#include "sql/types/text/keywords.h"
#include "sql/types/text/string.h"

enum { LOCK_TIMEOUT_US = 10 * 1000 * 1000, RANGES_A_STEP = 500, VIOLATIONS_MAX = 1000 };

static struct zones *zones_here(const struct call *c)
{
    return zones_of(c->plane->txns);
}

/* ---- describing ---- */

static cJSON *describe(const char *scope, const char *name, const char *regions,
                       const char *own_rule, const char *rule)
{
    cJSON *o = cJSON_CreateObject();

    http_add_text(o, "scope", scope);
    http_add_text(o, "name", name);
    http_add_text(o, "regions", regions);
    http_add_text(o, "own_rule", cstr_or_null(own_rule));
    http_add_text(o, "rule", cstr_or_null(rule));
    return o;
}

static cJSON *describe_cluster(const struct call *c)
{
    const char *rule = zone_map_cluster(zones_map(zones_here(c)));

    return describe("cluster", NULL, NULL, rule, rule);
}

static cJSON *describe_object(const struct call *c, struct catalog_view *v, struct arena *a,
                              const struct placed *p)
{
    const struct database_desc *d = p->database;
    const char                 *name = d->name, *regions = NULL;

    if (p->table != NULL)
        name = arena_printf(a, "%s.%s.%s", name, catalog_peek_schema(v, p->table->schema_oid)->name,
                            p->index != NULL ? p->index->name : p->table->name);
    if (p->table == NULL && d->primary_region != NULL)
        regions = arena_printf(a, "%s of %s; survives a %s%s", d->primary_region, d->regions,
                               d->survives_region ? "region" : "zone",
                               d->is_restricted ? "; restricted" : "");
    else if (p->table != NULL && p->index == NULL)
        regions = placement_locality_text(a, p->table);
    return describe(placed_kind(p), name, regions, placed_zone(p),
                    zones_whole_rule(zones_here(c), a, placed_rule(a, p)));
}

static status list_zones(struct sql_context *s, struct arena *a, void *call)
{
    enum { FIXED = 2 };
    struct call   *c = call;
    const char    *cursor = call_text(c, "cursor");
    size_t         at = cursor != NULL ? strtoull(cursor, NULL, 10) : 0, count;
    struct placed *all;
    cJSON         *list;

    TRY_RETURN(catalog_list_placed(s->catalog, a, &all, &count));
    cJSON_DeleteItemFromObject(c->answer, "zones"); /* of an earlier attempt */
    cJSON_DeleteItemFromObject(c->answer, "next_cursor");
    list = cJSON_AddArrayToObject(c->answer, "zones");
    for (size_t shown = 0; at < FIXED + count && shown < call_limit(c); at++, shown++)
        cJSON_AddItemToArray(
            list, at == 0   ? describe_cluster(c)
                  : at == 1 ? describe("system", NULL, NULL, NULL,
                                       zone_map_find(zones_map(zones_here(c)), SLICE_EMPTY)->text)
                            : describe_object(c, s->catalog, a, &all[at - FIXED]));
    http_add_cursor(c->answer, at < FIXED + count ? arena_printf(a, "%zu", at) : NULL);
    return STATUS_OK;
}

status serve_zones(struct call *c)
{
    TRY_RETURN(zones_refresh(zones_here(c)));
    return background_run(sql_server_background(c->plane->sql),
                          &(struct background_options){.read_only = true}, list_zones, c);
}

/* ---- changing ---- */

struct change {
    struct call         *call;
    const char          *fields; /* NULL: the rule is removed */
    struct indexed_table target; /* its `oid` is 0 for a database */
};

static void add_warnings(struct call *c, const char *fields, bool is_pinned)
{
    struct rule_warnings w = rule_list_warnings(zones_here(c), c->arena, fields, is_pinned);

    cJSON_DeleteItemFromObject(c->answer, "warnings"); /* of an earlier attempt */
    if (w.count > 0)
        cJSON_AddItemToObject(c->answer, "warnings",
                              cJSON_CreateStringArray(w.items, (int)w.count));
}

static status check_narrower(struct sql_context *s, UNUSED struct arena *a, void *change)
{
    return rule_check_narrower(s->catalog, ((const struct change *)change)->fields, NULL);
}

status zone_check_cluster_rule(struct call *c, const char *rule)
{
    TRY_RETURN(zones_check_rule_under(zones_here(c), rule, ""));
    if (c->plane->sql != NULL)
        TRY_RETURN(background_run(sql_server_background(c->plane->sql),
                                  &(struct background_options){.read_only = true}, check_narrower,
                                  &(struct change){.fields = rule}));
    add_warnings(c, rule, false);
    return STATUS_OK;
}

static status change_cluster(struct call *c, const char *fields)
{
    struct zones    *z = zones_here(c);
    struct zone_rule rule, changes;
    const char      *text;

    TRY_RETURN(zones_refresh(z));
    TRY_RETURN(
        zone_rule_parse(c->arena, fields != NULL ? zone_map_cluster(zones_map(z)) : NULL, &rule));
    TRY_RETURN(zone_rule_parse(c->arena, fields, &changes));
    zone_rule_override(&rule, &changes);
    text = zone_rule_print(c->arena, &rule);
    if (fields != NULL)
        TRY_RETURN(zone_check_cluster_rule(c, text));
    TRY_RETURN(cluster_change_setting(c->plane->cluster, c->plane->txns, ZONE_SETTING, text));
    TRY_RETURN(zones_refresh(z));
    cJSON_AddItemToObject(c->answer, "zone", describe_cluster(c));
    return STATUS_OK;
}

static status find_placed(struct sql_context *s, const struct change *x, struct placed *out)
{
    *out = (struct placed){.database = catalog_peek_database(s->catalog, x->target.database_oid)};
    if (x->target.oid != 0)
        TRY_RETURN(catalog_table_by_oid_for_change(s->catalog, x->target.oid, &out->table));
    if (out->table != NULL && x->target.index_oid != 0) {
        size_t at = table_index_position(out->table, x->target.index_oid);

        out->index = at < out->table->index_count ? &out->table->indexes[at] : NULL;
    }
    if (out->database == NULL || (out->table == NULL) != (x->target.oid == 0) ||
        (out->index == NULL) != (x->target.index_oid == 0))
        return status_new(ST_UNDEFINED_OBJECT, "it has just been dropped");
    return STATUS_OK;
}

static void write_statement(struct catalog_view *v, const struct placed *p, const char *fields,
                            struct buf *text)
{
    buf_printf(text, "ALTER %s ", placed_kind(p));
    if (p->table != NULL) {
        reg_quote_identifier(slice_cstr(catalog_peek_schema(v, p->table->schema_oid)->name), text);
        buf_put_u8(text, '.');
    }
    reg_quote_identifier(slice_cstr(p->index != NULL   ? p->index->name
                                    : p->table != NULL ? p->table->name
                                                       : p->database->name),
                         text);
    /* A valid rule contains no quotes. */
    buf_printf(text, fields != NULL ? " CONFIGURE ZONE USING '%s'" : " CONFIGURE ZONE DISCARD%s",
               fields != NULL ? fields : "");
}

static status execute(struct sql_context *s, struct arena *a, void *change)
{
    struct change         *x = change;
    SCOPED(buf) struct buf text = {.heap = arena_heap(a)};
    struct parse_result    parsed;
    struct placed          p;

    TRY_RETURN(find_placed(s, x, &p));
    write_statement(s->catalog, &p, x->fields, &text);
    TRY_RETURN(parse_statements(s->env, a, buf_slice(&text), &parsed));
    TRY_RETURN(ddl_execute(s, a, parsed.statements[0].node, buf_cstr(&text), NULL,
                           &(struct ddl_result){0}));
    background_step(s);
    TRY_RETURN(find_placed(s, x, &p));
    cJSON_DeleteItemFromObject(x->call->answer, "zone"); /* of an earlier attempt */
    cJSON_AddItemToObject(x->call->answer, "zone", describe_object(x->call, s->catalog, a, &p));
    add_warnings(x->call, x->fields, placement_pins(p.database, p.table));
    return STATUS_OK;
}

static status find_database(struct sql_context *s, UNUSED struct arena *a, void *change)
{
    struct change              *x = change;
    const char                 *name = call_text(x->call, "database");
    const struct database_desc *d;

    TRY_RETURN(catalog_database_by_name(s->catalog, name, &d));
    if (d == NULL)
        return status_new(ST_UNDEFINED_OBJECT, "there is no database \"%.100s\"", name);
    x->target.database_oid = d->oid;
    return STATUS_OK;
}

static status find_table(struct change *x)
{
    struct call   *c = x->call;
    struct tables *t;
    status         st;

    TRY_RETURN(tables_open_newest(c->plane->catalog, c->arena, &t));
    st = tables_next_indexed(t, c->arena, call_text(c, "table"), 0, &x->target);
    tables_close(t);
    return st;
}

static status change(struct call *c, const char *fields)
{
    const struct background  *sql = sql_server_background(c->plane->sql);
    struct background_options o = {.lock_timeout_us = LOCK_TIMEOUT_US};
    struct change             x = {c, fields, {0}};
    bool has_table = call_text(c, "table") != NULL, has_database = call_text(c, "database") != NULL;

    if (has_table && has_database)
        return status_hint(
            status_new(ST_INVALID_PARAMETER_VALUE, "database and table exclude each other"),
            "Name the table as DATABASE.SCHEMA.TABLE.");
    if (!has_table && !has_database)
        return change_cluster(c, fields);
    TRY_RETURN(has_table ? find_table(&x) : background_run(sql, &o, find_database, &x));
    o.database_oid = x.target.database_oid;
    o.role = c->role;
    return background_run(sql, &o, execute, &x);
}

status serve_zone_set(struct call *c)
{
    SCOPED(buf) struct buf text = {.heap = arena_heap(c->arena)};
    const cJSON           *field;
    struct zone_rule       rule;

    cJSON_ArrayForEach(field, call_value(c, "fields")) buf_printf(&text, " %s", field->valuestring);
    TRY_RETURN(string_check(buf_slice(&text)));
    TRY_RETURN(zone_rule_parse(c->arena, buf_cstr(&text), &rule));
    return change(c, zone_rule_print(c->arena, &rule));
}

status serve_zone_reset(struct call *c)
{
    return change(c, NULL);
}

/* ---- checking ---- */

static void add_violation(cJSON *list, uint64_t range_id, const char *table,
                          const struct zone_violation *v)
{
    cJSON *o = cJSON_CreateObject();

    http_add_number(o, "range", range_id != 0 ? range_id : HTTP_UNKNOWN);
    http_add_text(o, "table", table);
    cJSON_AddBoolToObject(o, "must", v->is_must);
    http_add_text(o, "field", v->field);
    http_add_text(o, "what", v->what);
    http_add_text(o, "why", v->why);
    cJSON_AddItemToArray(list, o);
}

struct check {
    struct call   *call;
    struct tables *tables;
    cJSON         *list;
    size_t         found;
    struct buf     from; /* the keys before it are checked */
    slice          end;
    bool           is_done;
};

static void check_range(struct check *k, struct arena *a, const struct range_state *r)
{
    struct zone_violation all[ZONE_VIOLATIONS_MAX];
    size_t                count = ranges_list_violations(k->call->plane->ranges, a, r, all);

    for (size_t i = 0; i < count && k->found < VIOLATIONS_MAX; i++) {
        if (!all[i].is_must && call_flag(k->call, "musts"))
            continue;
        add_violation(k->list, r->desc.id,
                      tables_name_in(k->tables, a, buf_slice(&k->from), r->span.end), &all[i]);
        k->found++;
    }
}

/* A range that is missing from the list must not pass as compliant, even with "musts". */
static void check_gap(struct check *k, struct arena *a, slice end)
{
    struct gap            g = outage_judge_gap(k->call->plane, a, buf_slice(&k->from), end);
    struct zone_violation v = {.field = "",
                               .what = "has no replica that answers",
                               .why = g.is_lost ? "its nodes were declared lost"
                                                : "its nodes are silent, or it is being split"};

    if (!g.is_unused && k->found < VIOLATIONS_MAX) {
        add_violation(k->list, 0, g.tables, &v);
        k->found++;
    }
    buf_set(&k->from, end);
}

static status check_step(struct check *k)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(k->call->plane->env), NULL);
    struct range_state         *ranges;
    size_t                      count;

    TRY_RETURN(ranges_list(k->call->plane->ranges, a, buf_slice(&k->from), k->end, RANGES_A_STEP,
                           &ranges, &count));
    if (count == 0)
        check_gap(k, a, k->end);
    for (size_t i = 0; i < count; i++) {
        if (slice_cmp(ranges[i].span.start, buf_slice(&k->from)) > 0)
            check_gap(k, a, ranges[i].span.start);
        check_range(k, a, &ranges[i]);
        buf_set(&k->from, ranges[i].span.end);
    }
    k->is_done = k->from.size == 0 || k->found == VIOLATIONS_MAX ||
                 (k->end.size > 0 && slice_cmp(buf_slice(&k->from), k->end) >= 0);
    return STATUS_OK;
}

status serve_zone_check(struct call *c)
{
    struct check k = {.call = c,
                      .list = cJSON_AddArrayToObject(c->answer, "violations"),
                      .from.heap = arena_heap(c->arena)};
    slice        start = SLICE_EMPTY;
    status       st = STATUS_OK;

    TRY_RETURN(zones_refresh(zones_here(c)));
    if (call_text(c, "table") != NULL)
        TRY_RETURN(
            tables_find_newest(c->plane->catalog, c->arena, call_text(c, "table"), &start, &k.end));
    k.tables = tables_open(c->plane->catalog, c->arena);
    for (buf_set(&k.from, start); st_ok(st) && !k.is_done; env_yield(c->plane->env))
        st = check_step(&k);
    tables_close(k.tables);
    buf_deinit(&k.from);
    return st;
}
