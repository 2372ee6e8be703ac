#include "sql/catalog/named/publication.h"

#include <stdio.h>

#include "sql/catalog/internal.h"
#include "sql/catalog/partition.h"
#include "sql/catalog/primary_key.h"
#include "sql/catalog/search.h"

bool table_is_publishable(const struct table_desc *t)
{
    return t->kind == RELATION_TABLE && t->oid >= OID_FIRST_USER && t->virtual_table == NULL &&
           !t->is_temporary && !t->is_unlogged && !t->is_internal && !relation_is_materialized(t);
}

const struct index_desc *table_identity_index(const struct table_desc *t)
{
    if (t->replica_identity == 'f' || t->replica_identity == 'n')
        return NULL;
    const struct index_desc *primary = identifying_index(t);

    for (const struct index_desc *x = t->indexes; x < t->indexes + t->index_count; x++)
        if (x->oid != 0 && x->unique &&
            (t->replica_identity == 'i' ? x->oid == t->replica_index_oid : x == primary))
            return x;
    return NULL;
}

bool relation_is_unlogged(const struct table_desc *t)
{
    return t->is_unlogged || (t->is_unlogged_without_key && t->replica_identity != 'f' &&
                              table_identity_index(t) == NULL);
}

/* ---- members ---- */

void publication_member_key(uint32_t publication, uint32_t target, char key[MEMBER_KEY_SIZE])
{
    (void)snprintf(key, MEMBER_KEY_SIZE, "%u %u", publication, target);
}

const struct named_desc *publication_find_member(struct catalog_view *v, const struct named_desc *p,
                                                 enum object_kind kind, uint32_t target)
{
    char key[MEMBER_KEY_SIZE];

    publication_member_key(p->oid, target, key);
    return catalog_pin_named(v, view_find_name(v, kind, p->database_oid, key));
}

bool publication_member_lists(const struct publication_member *m, int16_t column)
{
    for (size_t i = 0; m != NULL && i < m->listed_count; i++)
        if (m->listed[i].column == column)
            return true;
    return m == NULL || m->listed_count == 0;
}

const char *publication_describe(struct catalog_view *v, struct arena *a,
                                 const struct named_desc *n)
{
    if (n->member == NULL)
        return arena_printf(a, "%s %s", named_kind_name(n->kind), n->name);
    bool                     is_table = n->kind == OBJECT_PUBLISHED_TABLE;
    const struct named_desc *p = catalog_pin_named(v, n->member->publication);
    const struct table_desc *t = is_table ? catalog_pin_table(v, n->member->target) : NULL;
    const char              *name = t != NULL ? t->name : n->name;

    if (!is_table || (t != NULL && !catalog_table_is_visible(v, t))) {
        const struct schema_desc *s =
            catalog_peek_schema(v, is_table ? t->schema_oid : n->schema_oid);

        if (s != NULL)
            name = is_table ? arena_printf(a, "%s.%s", s->name, name) : s->name;
    }
    return arena_printf(a, "publication of %s %s%s%s", is_table ? "table" : "schema", name,
                        p != NULL ? " in publication " : "", p != NULL ? p->name : "");
}

/* ---- what a publication sends ---- */

static const struct table_desc *parent_of(struct catalog_view *v, const struct table_desc *t)
{
    return t->hierarchy.is_partition ? catalog_pin_table(v, t->hierarchy.parents[0]) : NULL;
}

struct publication_route publication_route(struct catalog_view *v, const struct named_desc *p,
                                           const struct table_desc *t)
{
    struct publication_route route = {0};
    bool                     via_root = (p->number & PUBLICATION_VIA_ROOT) != 0;
    int                      level = 0;

    if (!table_is_publishable(t) || t->database_oid != p->database_oid ||
        (table_is_partitioned(t) && !via_root))
        return route;
    for (const struct table_desc *up = t; up != NULL && level <= HIERARCHY_DEPTH_MAX;
         up = parent_of(v, up), level++) {
        const struct named_desc *own =
            publication_find_member(v, p, OBJECT_PUBLISHED_TABLE, up->oid);
        bool is_whole =
            !relation_is_unlogged(t) &&
            ((p->number & PUBLICATION_ALL_TABLES) != 0 ||
             publication_find_member(v, p, OBJECT_PUBLISHED_SCHEMA, up->schema_oid) != NULL);

        if (own == NULL && !is_whole)
            continue;
        if (via_root || up == t)
            route =
                (struct publication_route){up, level, own != NULL ? own->member : NULL, is_whole};
        else
            route.as = t;
    }
    return route;
}

static const bool *sent_columns(struct arena *a, const struct publication_route *route)
{
    const struct table_desc *t = route->as;
    bool                    *columns = ARENA_ARRAY(a, bool, t->column_count + 1);

    for (size_t i = 0; i < t->column_count; i++)
        columns[i] = !t->columns[i].dropped && !t->columns[i].generated_stored &&
                     publication_member_lists(route_limits(route), t->columns[i].number);
    return columns;
}

static status different_lists(const struct catalog_view *v, const struct table_desc *t)
{
    const struct schema_desc *schema = catalog_peek_schema(v, t->schema_oid);

    return status_new(
        ST_FEATURE_NOT_SUPPORTED,
        "cannot use different column lists for table \"%s.%s\" in different publications",
        schema != NULL ? schema->name : "?", t->name);
}

/* A row is sent if it passes the filter of any publication that has the action. */
static const char *combine_filters(struct arena *a, const struct named_desc *const *publications,
                                   const struct publication_route *routes, size_t count,
                                   enum publish_action action)
{
    SCOPED(buf) struct buf text = {.heap = arena_heap(a)};

    for (size_t i = 0; i < count; i++) {
        const struct publication_member *m = route_limits(&routes[i]);

        if (routes[i].as == NULL || !publication_has(publications[i], action))
            continue;
        if (m == NULL || m->filter == NULL)
            return NULL;
        buf_printf(&text, "%s(%s)", text.size > 0 ? " OR " : "", m->filter);
    }
    return text.size > 0 ? arena_cstr(a, buf_slice(&text)) : NULL;
}

/* All publications contribute actions. Only those that publish through the highest ancestor
 * contribute columns and filters. */
status publications_resolve(struct catalog_view *v, struct arena *a,
                            const struct named_desc *const *publications, size_t count,
                            const struct table_desc *t, struct published *out)
{
    struct publication_route *routes = ARENA_ARRAY(a, struct publication_route, count + 1);
    struct publication_route  top = {0};

    *out = (struct published){.as = t};
    for (size_t i = 0; i < count; i++) {
        routes[i] = publication_route(v, publications[i], t);
        for (enum publish_action k = 0; routes[i].as != NULL && k < PUBLISH_COUNT; k++)
            out->actions[k] |= publication_has(publications[i], k);
        if (top.as == NULL || routes[i].level > top.level)
            top = routes[i];
    }
    if (top.as == NULL)
        return STATUS_OK;
    out->as = top.as;
    out->columns = sent_columns(a, &top);
    for (size_t i = 0; i < count; i++) {
        if (routes[i].as != top.as)
            routes[i].as = NULL;
        else if (memcmp(sent_columns(a, &routes[i]), out->columns, top.as->column_count) != 0)
            return different_lists(v, top.as);
    }
    for (enum publish_action k = 0; k < PUBLISH_TRUNCATE; k++)
        out->filters[k] = combine_filters(a, publications, routes, count, k);
    return STATUS_OK;
}

/* ---- whether the replica identity is sufficient ---- */

/* The last one that applies is reported. */
enum misfit { MISFIT_NONE, MISFIT_NO_IDENTITY, MISFIT_COLUMNS, MISFIT_FILTER };

/* The number in `as` of a column of the identity. A partition may order its columns differently. */
static int16_t identity_column(const struct table_desc *t, const struct index_part *part,
                               const struct table_desc *as)
{
    const struct column_desc *c =
        part->column > 0 ? table_column_by_name(as, t->columns[part->column - 1].name) : NULL;

    return c != NULL ? c->number : 0;
}

static enum misfit misfit_of(const struct table_desc *t, const struct publication_route *route)
{
    const struct publication_member *m = route->member;
    const struct index_desc         *x = table_identity_index(t);
    size_t                           count = x != NULL ? x->part_count : 0;

    if (t->replica_identity == 'f')
        return m != NULL && m->listed_count > 0 ? MISFIT_COLUMNS : MISFIT_NONE;
    for (size_t i = 0; m != NULL && i < m->filtered_count; i++) {
        bool fits = m->filtered[i].column == 0;

        for (size_t k = 0; k < count; k++)
            fits |= identity_column(t, &x->parts[k], route->as) == m->filtered[i].column;
        if (!fits)
            return MISFIT_FILTER;
    }
    for (size_t k = 0; k < count; k++)
        if (!publication_member_lists(m, identity_column(t, &x->parts[k], route->as)))
            return MISFIT_COLUMNS;
    return x != NULL ? MISFIT_NONE : MISFIT_NO_IDENTITY;
}

/* Examine the publications that name `target`: a table, a schema or the database. */
static void note_misfits(struct catalog_view *v, const struct table_desc *t,
                         enum publish_action action, uint32_t target, enum misfit *worst)
{
    struct mention_cursor c = mentions_open(v, mention_term(MENTION_PUBLISHED, target));

    for (const struct object *o; (o = mentions_next(&c)) != NULL;) {
        const struct publication_member *m = o->named->member;
        const struct named_desc *p = m != NULL ? catalog_peek_named(v, m->publication) : o->named;

        if (p == NULL || !publication_has(p, action))
            continue;
        struct publication_route route = publication_route(v, p, t);
        enum misfit              found = route.as != NULL ? misfit_of(t, &route) : MISFIT_NONE;

        *worst = MAX(*worst, found);
    }
}

static bool may_be_published(const struct catalog_view *v, const struct table_desc *t)
{
    struct mention_cursor any = mentions_open(v, mention_term(MENTION_KIND, OBJECT_PUBLICATION));

    return mentions_next(&any) != NULL && !table_is_partitioned(t);
}

static enum misfit find_misfit(struct catalog_view *v, const struct table_desc *t,
                               enum publish_action action)
{
    enum misfit worst = MISFIT_NONE;
    int         level = 0;

    note_misfits(v, t, action, t->database_oid, &worst);
    for (const struct table_desc *up = t; up != NULL && level <= HIERARCHY_DEPTH_MAX;
         up = parent_of(v, up), level++) {
        note_misfits(v, t, action, up->oid, &worst);
        note_misfits(v, t, action, up->schema_oid, &worst);
    }
    return worst;
}

bool publications_restrict(struct catalog_view *v, const struct table_desc *t)
{
    return v != NULL && may_be_published(v, t) &&
           (find_misfit(v, t, PUBLISH_UPDATE) != MISFIT_NONE ||
            find_misfit(v, t, PUBLISH_DELETE) != MISFIT_NONE);
}

status publications_check(struct catalog_view *v, const struct table_desc *t,
                          enum publish_action action)
{
    enum misfit misfit = may_be_published(v, t) ? find_misfit(v, t, action) : MISFIT_NONE;
    bool        updates = action == PUBLISH_UPDATE;
    const char *verb = updates ? "update" : "delete from";

    if (misfit == MISFIT_NONE)
        return STATUS_OK;
    if (misfit == MISFIT_NO_IDENTITY)
        return status_hint(status_new(ST_WRONG_STATE,
                                      "cannot %s table \"%s\" because it does not have a replica "
                                      "identity and publishes %s",
                                      verb, t->name, updates ? "updates" : "deletes"),
                           "To enable %s the table, set REPLICA IDENTITY using ALTER TABLE.",
                           updates ? "updating" : "deleting from");
    return status_detail(
        status_new(ST_INVALID_COLUMN_REFERENCE, "cannot %s table \"%s\"", verb, t->name),
        "%s the replica identity.",
        misfit == MISFIT_FILTER ? "Column used in the publication WHERE expression is not part of"
                                : "Column list used by the publication does not cover");
}
