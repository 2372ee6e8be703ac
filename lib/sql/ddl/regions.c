#include "sql/ddl/regions.h"

#include "base/sort.h"
#include "cluster/zones/zones_worker.h"
#include "sql/catalog/history/purge.h"
#include "sql/catalog/placement/zone_rule_checks.h"
#include "sql/catalog/statistics.h"
#include "sql/ddl/regional_by_row.h"
#include "sql/ddl/hierarchy/hierarchy.h"

enum { SURVIVING_REGIONS_MIN = 3 };

/* The checks need the cluster's rule as the node knows it. */
static status MAY_YIELD begin_placing(const struct ddl *d)
{
    return zones_sync_worker(zones_of(catalog_view_txns(d->v)));
}

void regions_note_moved(const struct ddl *d, const struct table_desc *t)
{
    struct ddl_result *r = d->result;

    if (t->kind != RELATION_TABLE || t->is_temporary || t->virtual_table != NULL)
        return;
    r->first_moved = r->first_moved != 0 ? MIN(r->first_moved, t->storage_id) : t->storage_id;
    r->last_moved = MAX(r->last_moved, t->storage_id);
}

/* ---- zone rules ---- */

static status configure_zone(const struct ddl *d, const struct own_placement *p, const char **zone)
{
    struct zone_rule rule, changes;

    if (!access_is_superuser(d->v, d->c->user_oid))
        return status_new(ST_INSUFFICIENT_PRIVILEGE, "must be superuser to configure a zone");
    TRY_RETURN(zone_rule_parse(d->a, p->zone != NULL ? *zone : NULL, &rule));
    TRY_RETURN(zone_rule_parse(d->a, p->zone, &changes));
    zone_rule_override(&rule, &changes);
    *zone = zone_rule_print(d->a, &rule);
    *zone = cstr_or_null(*zone);
    return STATUS_OK;
}

static void warn_of_fields(const struct ddl *d, const struct own_placement *p, bool is_pinned)
{
    struct rule_warnings w =
        rule_list_warnings(zones_of(catalog_view_txns(d->v)), d->a, p->zone, is_pinned);

    for (size_t i = 0; i < w.count; i++)
        ddl_warning(d, status_new(ST_SUCCESS, "%s", w.items[i]));
}

/* ---- the regions of a database ---- */

static status check_in_cluster(const struct ddl *d, const char *region)
{
    const struct zones *z = zones_of(catalog_view_txns(d->v));
    struct cluster_node n;

    if (!locality_is_word(slice_cstr(region)))
        return status_detail(
            status_new(ST_INVALID_PARAMETER_VALUE, "invalid region name \"%s\"", region),
            "A name has 1 to 63 bytes, and no blanks, quotes, commas, colons or equals signs.");
    for (uint64_t id = 0; z != NULL && cluster_next_node(zones_cluster(z), id, &n); id = n.id)
        if (n.state < NODE_LOST && slice_eq_cstr(locality_value(n.locality, "region"), region))
            return STATUS_OK;
    return status_hint(status_new(ST_UNDEFINED_OBJECT, "region \"%s\" does not exist", region),
                       "SHOW REGIONS lists them. A node gets its region from --locality "
                       "region=NAME.");
}

static status not_added(const struct database_desc *database, const char *region)
{
    return status_hint(status_new(ST_UNDEFINED_OBJECT,
                                  "region \"%s\" has not been added to database \"%s\"", region,
                                  database->name),
                       "Use ALTER DATABASE ... ADD REGION first.");
}

static status need_primary(const struct database_desc *database)
{
    if (database->primary_region != NULL)
        return STATUS_OK;
    return status_hint(
        status_new(ST_WRONG_STATE, "database \"%s\" has no primary region", database->name),
        "Use ALTER DATABASE ... SET PRIMARY REGION first.");
}

static void set_regions(const struct ddl *d, struct database_desc *database, struct region_list *l)
{
    sort_stable(arena_heap(d->a), l->names, l->count, sizeof *l->names, sort_compare_cstr, NULL);
    database->regions = l->count > 0 ? l->names[0] : NULL;
    for (size_t i = 1; i < l->count; i++)
        database->regions = arena_printf(d->a, "%s,%s", database->regions, l->names[i]);
}

static status add_region(const struct ddl *d, struct database_desc *database, const char *region)
{
    struct region_list l = database_regions(d->a, database);

    if (region_list_has(&l, region))
        return STATUS_OK;
    TRY_RETURN(check_in_cluster(d, region));
    if (l.count == DATABASE_REGIONS_MAX)
        return status_new(ST_LIMIT_EXCEEDED, "a database has %d regions at most",
                          DATABASE_REGIONS_MAX);
    l.names[l.count++] = region;
    set_regions(d, database, &l);
    return STATUS_OK;
}

static status check_goals(const struct ddl *d, const struct database_desc *database)
{
    if (database->survives_region && database->is_restricted)
        return status_detail(
            status_new(ST_INVALID_PARAMETER_VALUE,
                       "PLACEMENT RESTRICTED cannot be combined with SURVIVE REGION FAILURE"),
            "Rows that stay in one region fail with it.");
    if (database->survives_region && database_regions(d->a, database).count < SURVIVING_REGIONS_MIN)
        return status_hint(status_new(ST_INVALID_PARAMETER_VALUE,
                                      "SURVIVE REGION FAILURE needs at least %d regions",
                                      SURVIVING_REGIONS_MIN),
                           "Use ALTER DATABASE ... ADD REGION, or SURVIVE ZONE FAILURE.");
    return STATUS_OK;
}

static status set_goals(const struct own_placement *p, struct database_desc *database)
{
    if (p->survives_region != OWN_UNSAID || p->is_restricted != OWN_UNSAID)
        TRY_RETURN(need_primary(database));
    if (p->survives_region != OWN_UNSAID)
        database->survives_region = p->survives_region == OWN_YES;
    if (p->is_restricted != OWN_UNSAID)
        database->is_restricted = p->is_restricted == OWN_YES;
    return STATUS_OK;
}

status regions_of_new_database(const struct ddl *d, const struct own_placement *p,
                               struct database_desc *database)
{
    if (p == NULL)
        return STATUS_OK;
    TRY_RETURN(begin_placing(d));
    if (p->primary_region == NULL)
        return status_new(ST_INVALID_PARAMETER_VALUE,
                          "REGIONS, SURVIVE and PLACEMENT need a PRIMARY REGION");
    database->primary_region = p->primary_region;
    TRY_RETURN(add_region(d, database, p->primary_region));
    for (size_t i = 0; i < p->region_count; i++)
        TRY_RETURN(add_region(d, database, p->regions[i]));
    TRY_RETURN(set_goals(p, database));
    TRY_RETURN(check_goals(d, database));
    return database->is_restricted ? placement_check(d->v, database, NULL) : STATUS_OK;
}

void regions_inherit(struct database_desc *copy, const struct database_desc *template)
{
    copy->zone = template->zone;
    if (copy->primary_region != NULL)
        return;
    copy->primary_region = template->primary_region;
    copy->regions = template->regions;
    copy->survives_region = template->survives_region;
    copy->is_restricted = template->is_restricted;
}

/* `is_last`: the database is about to have no regions. */
static bool needs_region(const struct table_desc *t, const char *region, bool is_last)
{
    return (t->home_region != NULL && ddl_equal(t->home_region, region)) ||
           (is_last && t->locality != LOCALITY_BY_TABLE);
}

static status drop_region(const struct ddl *d, struct database_desc *database, const char *region,
                          const struct table_desc *const *tables, size_t count)
{
    struct region_list l = database_regions(d->a, database), left = {0};

    for (size_t i = 0; i < l.count; i++)
        if (!ddl_equal(l.names[i], region))
            left.names[left.count++] = l.names[i];
    if (left.count > 0 && ddl_equal(database->primary_region, region))
        return status_hint(
            status_new(ST_WRONG_STATE, "cannot drop the primary region \"%s\"", region),
            "Set another primary region, or drop all other regions first.");
    for (size_t i = 0; i < count; i++)
        if (tables[i]->database_oid == database->oid &&
            needs_region(tables[i], region, left.count == 0))
            return status_hint(status_new(ST_DEPENDENT_OBJECTS,
                                          "cannot drop region \"%s\" because table \"%s\" needs it",
                                          region, tables[i]->name),
                               "Use ALTER TABLE ... SET LOCALITY first.");
    if (left.count == 0 && database->is_restricted)
        return status_hint(status_new(ST_WRONG_STATE,
                                      "cannot drop the last region of a database with PLACEMENT "
                                      "RESTRICTED"),
                           "Use ALTER DATABASE ... PLACEMENT DEFAULT first.");
    database->primary_region = left.count > 0 ? database->primary_region : NULL;
    set_regions(d, database, &left);
    return STATUS_OK;
}

static status skip_or_refuse(const struct ddl *d, const struct own_placement *p, status st)
{
    if (!p->missing_ok)
        return st;
    ddl_notice(d, status_new(status_code(st), "%s, skipping", status_message(st)));
    st_clear(st);
    return STATUS_OK;
}

static status change_database(const struct ddl *d, const struct own_placement *p,
                              struct database_desc           *database,
                              const struct table_desc *const *tables, size_t count)
{
    struct region_list l = database_regions(d->a, database);

    if (p->configures_zone)
        return configure_zone(d, p, &database->zone);
    if (p->primary_region != NULL) {
        if (l.count > 0 && !region_list_has(&l, p->primary_region))
            return not_added(database, p->primary_region);
        database->primary_region = p->primary_region;
        return add_region(d, database, p->primary_region);
    }
    if (p->dropped_region != NULL)
        return region_list_has(&l, p->dropped_region)
                   ? drop_region(d, database, p->dropped_region, tables, count)
                   : skip_or_refuse(d, p, not_added(database, p->dropped_region));
    if (p->region_count == 0)
        return set_goals(p, database);
    TRY_RETURN(need_primary(database));
    if (!region_list_has(&l, p->regions[0]))
        return add_region(d, database, p->regions[0]);
    return skip_or_refuse(d, p,
                          status_new(ST_DUPLICATE_OBJECT,
                                     "database \"%s\" already has region \"%s\"", database->name,
                                     p->regions[0]));
}

/* PostgreSQL's grammar parses ALTER DATABASE ... PLACEMENT as a database option. */
static status read_placement_option(const struct ddl *d, const PgQuery__AlterDatabaseStmt *s,
                                    struct own_placement *out)
{
    const char *text = defelem_text(d, s->options[0]->def_elem);

    if (text != NULL && !ddl_equal(text, "restricted"))
        return status_new(ST_SYNTAX_ERROR, "PLACEMENT takes RESTRICTED or DEFAULT");
    out->is_restricted = text != NULL ? OWN_YES : OWN_NO;
    return STATUS_OK;
}

/* Statistics are stored in every region. */
static status forget_samples(const struct ddl *d, const struct database_desc *database,
                             const struct table_desc *t)
{
    return placement_pins(database, t) && catalog_statistics(d->v, t->oid) != NULL
               ? catalog_purge_statistics(d->v, t->oid)
               : STATUS_OK;
}

/* The exclusive lock waits for transactions that are setting the locality of tables. */
status ddl_place_database(const struct ddl *d, const PgQuery__Node *n)
{
    const struct own_syntax  *own = own_syntax_of(n);
    struct own_placement      p = own != NULL ? *own->placement : (struct own_placement){0};
    struct database_desc      database;
    const struct table_desc **tables;
    const char               *regions;
    size_t                    count;

    TRY_RETURN(begin_placing(d));
    if (own == NULL)
        TRY_RETURN(read_placement_option(d, n->alter_database_stmt, &p));
    TRY_RETURN(database_for_change(d, n->alter_database_stmt->dbname, &database));
    TRY_RETURN(catalog_list_all_tables(d->v, d->a, &tables, &count));
    regions = database.regions;
    TRY_RETURN(change_database(d, &p, &database, tables, count));
    TRY_RETURN(check_goals(d, &database));
    if (p.zone != NULL || p.is_restricted == OWN_YES)
        TRY_RETURN(placement_check(d->v, &database, NULL));
    TRY_RETURN(rule_check_narrower(d->v, NULL, &database));
    warn_of_fields(d, &p, placement_pins(&database, NULL));
    for (size_t i = 0; i < count; i++)
        if (tables[i]->database_oid == database.oid)
            regions_note_moved(d, tables[i]);
    TRY_RETURN(catalog_put_database(d->v, &database));
    for (size_t i = 0; i < count && p.is_restricted == OWN_YES; i++)
        if (tables[i]->database_oid == database.oid)
            TRY_RETURN(forget_samples(d, &database, tables[i]));
    for (size_t i = 0; i < count && database.regions != regions; i++)
        if (tables[i]->database_oid == database.oid && tables[i]->region_column != 0)
            TRY_RETURN(by_row_follow_database(d, tables[i], p.dropped_region));
    return STATUS_OK;
}

/* ---- tables ---- */

static status set_locality(const struct ddl *d, const struct own_placement *p, struct table_desc *t)
{
    const struct database_desc *database;
    struct region_list          l;

    if (p->locality == OWN_BY_ROW && (t->is_temporary || relation_is_materialized(t)))
        return ddl_unsupported("LOCALITY REGIONAL BY ROW of %s is not supported",
                               t->is_temporary ? "a temporary table" : "a materialized view");
    TRY_RETURN(catalog_lock(d->v, OBJECT_DATABASE, t->database_oid, false));
    TRY_RETURN(catalog_database_by_oid(d->v, t->database_oid, &database));
    if (database == NULL)
        return status_new(ST_UNDEFINED_DATABASE, "the database has been dropped");
    /* A restore or a copy may have brought such a table into a database without regions. */
    if (t->region_column == 0 || p->locality == OWN_GLOBAL || p->locality == OWN_BY_ROW)
        TRY_RETURN(need_primary(database));
    l = database_regions(d->a, database);
    if (p->home_region != NULL && !region_list_has(&l, p->home_region))
        return not_added(database, p->home_region);
    bool was_pinned = placement_pins(database, t);

    t->locality = p->locality == OWN_GLOBAL ? LOCALITY_GLOBAL : LOCALITY_BY_TABLE;
    if (!was_pinned)
        TRY_RETURN(forget_samples(d, database, t));
    t->home_region = p->home_region;
    t->region_column = 0;
    t->regions = NULL;
    if (p->locality != OWN_BY_ROW)
        return STATUS_OK;
    t->locality = LOCALITY_BY_ROW;
    t->regions = arena_strdup(d->a, database->regions);
    TRY_RETURN(by_row_set_column(d, t, p->region_column));
    return table_is_in_hierarchy(t) ? hierarchy_admit(t) : STATUS_OK;
}

status locality_of_new_table(const struct ddl *d, const struct own_placement *p,
                             struct table_desc *t)
{
    if (p == NULL)
        return STATUS_OK;
    TRY_RETURN(begin_placing(d));
    return set_locality(d, p, t);
}

static status find_index(const struct ddl *d, const PgQuery__AlterTableStmt *s,
                         const struct table_desc **t, size_t *position)
{
    const char *schema;

    TRY_RETURN(ddl_schema_name(d, s->relation, &schema));
    TRY_RETURN(catalog_index_by_name_for_change(d->v, schema, s->relation->relname, t, position));
    if (*t != NULL && (*t)->virtual_table == NULL)
        return STATUS_OK;
    *t = NULL;
    return s->missing_ok ? STATUS_OK
                         : status_new(ST_UNDEFINED_TABLE, "index \"%s\" does not exist",
                                      s->relation->relname);
}

/* `x` is an index of the draft, or NULL. DISCARD gives a partition the rule of its parent. */
static status configure_relation(const struct ddl *d, const struct own_placement *p,
                                 struct table_desc *t, struct index_desc *x)
{
    const char **zone = x != NULL ? &x->zone : &t->zone;

    TRY_RETURN(configure_zone(d, p, zone));
    if (p->zone == NULL)
        *zone = partition_rule_above(d, t, x);
    return STATUS_OK;
}

status ddl_place_relation(const struct ddl *d, const PgQuery__Node *n)
{
    const PgQuery__AlterTableStmt *s = n->alter_table_stmt;
    const struct own_placement    *p = own_syntax_of(n)->placement;
    bool                           is_index = s->objtype == PG_QUERY__OBJECT_TYPE__OBJECT_INDEX;
    const struct table_desc       *before;
    struct table_desc             *t;
    size_t                         position = 0;

    d->result->tag = is_index ? "ALTER INDEX" : "ALTER TABLE";
    TRY_RETURN(begin_placing(d));
    if (p->configures_zone) /* check the privilege before any lock */
        TRY_RETURN(configure_zone(d, p, &(const char *){NULL}));
    TRY_RETURN(is_index ? find_index(d, s, &before, &position)
                        : ddl_relation(d, s->relation, WANT_TABLE | WANT_MATERIALIZED,
                                       s->missing_ok, &before));
    if (before == NULL) {
        ddl_notice(d, status_new(ST_SUCCESS, "relation \"%s\" does not exist, skipping",
                                 s->relation->relname));
        return STATUS_OK;
    }
    t = table_desc_copy(d->a, before, 0);
    TRY_RETURN(p->configures_zone
                   ? configure_relation(d, p, t, is_index ? &t->indexes[position] : NULL)
                   : set_locality(d, p, t));
    if (!p->configures_zone || p->zone != NULL || t->hierarchy.is_partition)
        TRY_RETURN(placement_check(d->v, catalog_peek_database(d->v, t->database_oid), t));
    warn_of_fields(d, p, placement_pins(catalog_peek_database(d->v, t->database_oid), t));
    TRY_RETURN(by_row_alter(d, before, t));
    regions_note_moved(d, t);
    return partitions_place(d, before, t);
}
