/* DROP: resolves the names in the statement, locks and drops the objects with their dependents
 * (drop_dependents.h), and words the messages about them. */
#include "sql/ddl/drop_dependents.h"
#include "sql/ddl/events/notes.h"
#include "sql/ddl/trigger.h"
#include "base/hmap.h"
#include "sql/catalog/builtin/virtual.h"
#include "sql/ddl/drop_absent.h"
#include "sql/ddl/drop_readers.h"
#include "sql/ddl/named/named.h"
#include "sql/ddl/privileges/policy.h"
#include "sql/ddl/rule.h"

/* ---- messages ---- */

static const char *check_name(const struct named_desc *domain, uint32_t oid)
{
    for (size_t i = 0; i < domain->type.check_count; i++)
        if (domain->type.checks[i].oid == oid)
            return domain->type.checks[i].name;
    return "?";
}

static const char *constraint_name(const struct table_desc *t, uint32_t oid)
{
    const struct constraint_desc *c = table_constraint_by_oid(t, oid);

    return c != NULL ? c->name : "?";
}

static const char *describe(struct drop *p, const struct drop_item *item)
{
    const struct ddl         *d = p->d;
    const struct table_desc  *t = drop_find_table(p, item->oid);
    const struct schema_desc *schema = NULL;
    const char               *kind, *name;

    if (item->kind == DROP_SCHEMA) {
        st_clear(catalog_schema_by_oid(d->v, item->oid, &schema));
        return arena_printf(d->a, "schema %s", schema != NULL ? schema->name : "?");
    }
    if (item->kind == DROP_NAMED)
        return named_describe(d, drop_find_named(p, item->oid));
    if (item->kind == DROP_DOMAIN_CHECK)
        return arena_printf(d->a, "constraint %s",
                            check_name(drop_find_named(p, item->oid), item->sub));
    kind = item->kind == DROP_RELATION && t->kind == RELATION_COMPOSITE ? "type" : relation_noun(t);
    name = ddl_relation_name(d, t);
    switch (item->kind) {
    case DROP_CONSTRAINT:
        return arena_printf(d->a, "constraint %s on table %s", constraint_name(t, item->sub), name);
    case DROP_COLUMN:
        return arena_printf(d->a, "column %s of %s %s", t->columns[item->sub - 1].name, kind, name);
    case DROP_DEFAULT:
        return arena_printf(d->a, "default value for column %s of %s %s",
                            t->columns[item->sub - 1].name, kind, name);
    case DROP_POLICY:
        return arena_printf(d->a, "policy %s on table %s", policy_by_oid(t, item->sub)->name, name);
    case DROP_RULE:
        return arena_printf(d->a, "rule %s on %s %s", rule_by_oid(t, item->sub)->name, kind, name);
    case DROP_TRIGGER:
        return arena_printf(d->a, "trigger %s on %s %s", trigger_by_oid(t, item->sub)->name, kind,
                            name);
    case DROP_INDEX:
        return arena_printf(d->a, "index %s", drop_index_name(t, item->sub));
    default:
        return arena_printf(d->a, "%s %s", kind, name);
    }
}

/* ---- errors and notices ---- */

static bool is_told(const struct drop *p, const struct entry *e)
{
    return !e->wanted && !e->silent && !drop_goes_with_whole(p, &e->item);
}

/* The object that the message blames: a silent entry is replaced by the object that it belongs
 * to. */
static const struct drop_item *blamed(const struct drop *p, size_t cause)
{
    while (p->entries[cause].silent && p->entries[cause].cause != cause)
        cause = p->entries[cause].cause;
    return &p->entries[cause].item;
}

static status refuse(struct drop *p, const struct buf *lines)
{
    status st =
        p->wanted_count == 1
            ? status_new(ST_DEPENDENT_OBJECTS, "cannot drop %s because other objects depend on it",
                         describe(p, &p->entries[0].item))
            : status_new(ST_DEPENDENT_OBJECTS, "cannot drop desired object(s) "
                                               "because other objects depend on "
                                               "them");

    return status_hint(status_detail(st, "%.*s", SLICE_FMT(buf_slice(lines))),
                       "Use DROP ... CASCADE to drop the dependent objects too.");
}

static status tell(struct drop *p, bool cascade)
{
    SCOPED(buf) struct buf lines = {0};
    size_t                 told = 0;
    const char            *last = NULL;

    buf_init(&lines, NULL);
    for (size_t i = 0; i < p->count; i++) {
        if (!is_told(p, &p->entries[i]))
            continue;
        last = describe(p, &p->entries[i].item);
        buf_append_cstr(&lines, told++ > 0 ? "\n" : "");
        if (cascade)
            buf_printf(&lines, "drop cascades to %s", last);
        else
            buf_printf(&lines, "%s depends on %s", last,
                       describe(p, blamed(p, p->entries[i].cause)));
    }
    if (told == 0)
        return STATUS_OK;
    if (!cascade)
        return refuse(p, &lines);
    if (told == 1)
        ddl_notice(p->d, status_new(ST_SUCCESS, "drop cascades to %s", last));
    else
        ddl_notice(p->d,
                   status_detail(status_new(ST_SUCCESS, "drop cascades to %zu other objects", told),
                                 "%.*s", SLICE_FMT(buf_slice(&lines))));
    return STATUS_OK;
}

/* Drop parents before their children, so that no child has to be removed from a parent's list. */
static status drop_parents(struct drop *p)
{
    for (size_t i = 0; i < p->count; i++)
        if (p->entries[i].item.kind == DROP_RELATION &&
            drop_find_table(p, p->entries[i].item.oid) != NULL &&
            drop_find_table(p, p->entries[i].item.oid)->hierarchy.child_count > 0)
            TRY_RETURN(drop_one(p->d, &p->entries[i].item));
    return STATUS_OK;
}

/* Drop parts of relations first, then relations, then schemas. Within each group keep the order of
 * discovery, so that a dependent is dropped after its dependency was looked up. */
static status carry_out(struct drop *p)
{
    static const enum drop_kind order[] = {
        DROP_DOMAIN_CHECK, DROP_POLICY, DROP_RULE,     DROP_TRIGGER, DROP_CONSTRAINT, DROP_INDEX,
        DROP_DEFAULT,      DROP_COLUMN, DROP_RELATION, DROP_NAMED,   DROP_SCHEMA};

    for (size_t k = 0; k < ARRAY_LEN(order); k++) {
        if (order[k] == DROP_RELATION)
            TRY_RETURN(drop_parents(p));
        for (size_t i = p->count; i-- > 0;)
            if (p->entries[i].item.kind == order[k] &&
                !drop_goes_with_whole(p, &p->entries[i].item))
                TRY_RETURN(drop_one(p->d, &p->entries[i].item));
    }
    return STATUS_OK;
}

/* Lock the types and named objects that the search has found. A new dependent locks only the object
 * that it uses, and may have committed during the wait. *is_final is false if the catalog has
 * changed. */
static status lock_found(struct drop *p, bool *is_final)
{
    uint64_t version = catalog_version(p->d->v);

    *is_final = true;
    for (size_t i = 0; i < p->count; i++) {
        const struct drop_item  *item = &p->entries[i].item;
        const struct table_desc *t =
            item->kind == DROP_RELATION ? drop_find_table(p, item->oid) : NULL;

        if (p->entries[i].wanted ||
            (item->kind != DROP_NAMED && (t == NULL || t->kind != RELATION_COMPOSITE)))
            continue;
        TRY_RETURN(catalog_lock(p->d->v,
                                t != NULL ? OBJECT_TABLE : drop_find_named(p, item->oid)->kind,
                                item->oid, true));
        *is_final = version == catalog_version(p->d->v);
    }
    return STATUS_OK;
}

/* The same for relations, which may have gained a child or a view, and for the parents of
 * partitions. Without CASCADE, lock only those that are dropped in any case. */
static status lock_tables(struct drop *p, bool cascade, bool *is_final)
{
    uint64_t version = catalog_version(p->d->v);

    for (size_t i = 0; i < p->count; i++) {
        const struct entry      *e = &p->entries[i];
        const struct table_desc *seen =
            e->item.kind != DROP_SCHEMA ? drop_find_table(p, e->item.oid) : NULL;

        if (seen == NULL || seen->kind == RELATION_COMPOSITE ||
            (!cascade && !e->wanted && !e->silent) ||
            (e->item.kind != DROP_RELATION && e->item.kind != DROP_COLUMN &&
             !table_is_partitioned(seen)))
            continue;
        for (enum table_lock_mode lock_mode = TABLE_LOCK_CHANGE; seen != NULL;
             lock_mode = TABLE_LOCK_READ) {
            const struct table_desc *now;

            TRY_RETURN(catalog_lock_by_oid(p->d->v, seen->oid, lock_mode, &now));
            now = catalog_peek_table(p->d->v, seen->oid);
            *is_final &= now != NULL && now->version == seen->version;
            seen = seen->hierarchy.is_partition ? drop_find_table(p, seen->hierarchy.parents[0])
                                                : NULL;
        }
    }
    *is_final &= version == catalog_version(p->d->v);
    return STATUS_OK;
}

static status search_and_drop(struct drop *p, const struct drop_item *items, size_t count,
                              bool cascade)
{
    for (bool is_final = false; !is_final;) {
        TRY_RETURN(drop_search(p, items, count));
        is_final = true;
        if (cascade)
            TRY_RETURN(lock_found(p, &is_final));
        TRY_RETURN(lock_tables(p, cascade, &is_final));
    }
    TRY_RETURN(tell(p, cascade));
    for (size_t i = 0; p->d->hooks != NULL && i < p->count; i++)
        if (p->entries[i].wanted || !p->entries[i].silent)
            ddl_events_note_drop(p->d->hooks->events, &p->entries[i].item, p->entries[i].wanted);
    return carry_out(p);
}

status drop_items(const struct ddl *d, const struct drop_item *items, size_t count, bool cascade)
{
    struct drop p = {.d = d};
    status      st;

    hmap_init(&p.positions, arena_heap(d->a));
    umap_init(&p.seen, arena_heap(d->a));
    st = search_and_drop(&p, items, count, cascade);
    hmap_deinit(&p.positions);
    umap_deinit(&p.seen);
    return st;
}

static bool is_replaced(struct drop *p, const struct drop_item *item, uint32_t table)
{
    const struct constraint_desc *c =
        item->kind == DROP_CONSTRAINT
            ? table_constraint_by_oid(drop_find_table(p, item->oid), item->sub)
            : NULL;

    return (c != NULL && c->kind == CONSTRAINT_FOREIGN) ||
           (item->oid == table && item->kind != DROP_RULE && item->kind != DROP_TRIGGER &&
            item->kind != DROP_POLICY);
}

status drop_refuse_readers(const struct ddl *d, const struct drop_item *items, size_t count)
{
    struct drop p = {.d = d};
    status      st;

    hmap_init(&p.positions, arena_heap(d->a));
    umap_init(&p.seen, arena_heap(d->a));
    st = drop_search(&p, items, count);
    for (size_t i = p.wanted_count; st_ok(st) && i < p.count; i++)
        p.entries[i].silent |= is_replaced(&p, &p.entries[i].item, items[0].oid);
    if (st_ok(st))
        st = tell(&p, false);
    hmap_deinit(&p.positions);
    umap_deinit(&p.seen);
    return st;
}

/* ---- DROP TABLE, VIEW, SEQUENCE, INDEX, SCHEMA ---- */

static status missing(const struct ddl *d, const PgQuery__DropStmt *s, const char *kind,
                      const char *schema, const char *name)
{
    const struct schema_desc *found = NULL;
    bool                      no_schema = false;

    if (schema != NULL) {
        TRY_RETURN(catalog_schema_by_name(d->v, schema, &found));
        no_schema = found == NULL;
    }
    if (s->missing_ok) {
        if (no_schema)
            ddl_notice(d, status_new(ST_SUCCESS, "schema \"%s\" does not exist, skipping", schema));
        else
            ddl_notice(d, status_new(ST_SUCCESS, "%s \"%s\" does not exist, skipping", kind, name));
        return STATUS_OK;
    }
    if (no_schema)
        return status_new(ST_UNDEFINED_SCHEMA, "schema \"%s\" does not exist", schema);
    return status_new(ddl_equal(kind, "index") ? ST_UNDEFINED_OBJECT : ST_UNDEFINED_TABLE,
                      "%s \"%s\" does not exist", kind, name);
}

static status wrong_kind(const struct table_desc *t, const char *name, const char *kind)
{
    const char *is = t == NULL                       ? "index"
                     : t->kind == RELATION_COMPOSITE ? "type"
                                                     : relation_noun(t);
    bool        vowel = kind[0] == 'i';

    return status_hint(
        status_new(ST_WRONG_OBJECT_TYPE, "\"%s\" is not %s %s", name, vowel ? "an" : "a", kind),
        "Use DROP %s to remove %s %s.",
        is[0] == 't'   ? (is[1] == 'y' ? "TYPE" : "TABLE")
        : is[0] == 'm' ? "MATERIALIZED VIEW"
        : is[0] == 'v' ? "VIEW"
        : is[0] == 's' ? "SEQUENCE"
                       : "INDEX",
        is[0] == 'i' ? "an" : "a", is);
}

/* The owner of a schema may drop what is in it. */
static status may_drop(const struct catalog_view *v, uint32_t role, const struct table_desc *t,
                       const char *index)
{
    const struct schema_desc *schema = catalog_peek_schema(v, t->schema_oid);

    if (schema != NULL && access_has_role(v, role, schema->owner_oid))
        return STATUS_OK;
    return catalog_guard_owner(v, role, t, index);
}

/* Queries lock a parent before its partitions. DROP uses the same order to avoid deadlocks with
 * them. */
static status lock_parent_first(const struct ddl *d, const char *schema, const char *name)
{
    const struct table_desc *t = catalog_peek_table(d->v, catalog_relation_oid(d->v, schema, name));

    if (t == NULL || !t->hierarchy.is_partition)
        return STATUS_OK;
    TRY_RETURN(catalog_check_usage(d->v, schema));
    TRY_RETURN(may_drop(d->v, d->c->user_oid, t, NULL));
    return catalog_table_by_oid_for_change(d->v, t->hierarchy.parents[0], &t);
}

static status check_index(const struct ddl *d, const PgQuery__DropStmt *s,
                          const struct table_desc *t, const struct index_desc *x)
{
    uint32_t    schema;
    const char *parent;

    if (s->concurrent && table_is_partitioned(t) && !t->is_temporary)
        return ddl_unsupported("cannot drop partitioned index \"%s\" concurrently", x->name);
    if (x->parent_oid == 0 || !catalog_relation_name(d->v, x->parent_oid, &schema, &parent))
        return STATUS_OK;
    return status_hint(status_new(ST_DEPENDENT_OBJECTS,
                                  "cannot drop index %s because index %s requires it", x->name,
                                  parent),
                       "You can drop index %s instead.", parent);
}

static status find_relation(const struct ddl *d, const PgQuery__DropStmt *s,
                            const PgQuery__Node *node, enum relation_kind kind,
                            struct drop_item *out, bool *found)
{
    const struct table_desc *t = NULL;
    const char              *schema, *name,
        *kind_name = s->remove_type == PG_QUERY__OBJECT_TYPE__OBJECT_MATVIEW
                         ? "materialized view"
                         : relation_kind_name(kind);
    size_t index;
    bool   skips;

    *found = false;
    node_names(node, &schema, &name);
    TRY_RETURN(drop_skips_schema(d, schema, s->missing_ok, &skips));
    if (!skips) {
        TRY_RETURN(lock_parent_first(d, schema, name));
        TRY_RETURN(
            catalog_lock_guarded(d->v, schema, name, TABLE_LOCK_CHANGE, may_drop, &t, &index));
    }
    if (t == NULL)
        return missing(d, s, kind_name, schema, name);
    if (!ddl_equal(kind_name, index != SIZE_MAX ? "index" : relation_noun(t)))
        return wrong_kind(index != SIZE_MAX ? NULL : t, name, kind_name);
    TRY_RETURN(ddl_check_kind(t, WANT_ANY));
    if (index != SIZE_MAX)
        TRY_RETURN(check_index(d, s, t, &t->indexes[index]));
    *out = index != SIZE_MAX ? (struct drop_item){DROP_INDEX, t->oid, t->indexes[index].oid}
                             : (struct drop_item){DROP_RELATION, t->oid, 0};
    *found = true;
    return STATUS_OK;
}

static status find_schema(const struct ddl *d, const PgQuery__DropStmt *s,
                          const PgQuery__Node *node, struct drop_item *out, bool *found)
{
    const struct schema_desc *schema;
    const char               *name = ddl_node_string(node);

    *found = false;
    TRY_RETURN(catalog_schema_by_name(d->v, name, &schema));
    /* A dump of a user's linera_catalog may begin with DROP SCHEMA IF EXISTS. */
    if (schema == NULL || (s->missing_ok && schema->oid == OID_SCHEMA_LINERA)) {
        if (!s->missing_ok)
            return status_new(ST_UNDEFINED_SCHEMA, "schema \"%s\" does not exist", name);
        ddl_notice(d, status_new(ST_SUCCESS, "schema \"%s\" does not exist, skipping", name));
        return STATUS_OK;
    }
    TRY_RETURN(ddl_check_owns(d, ACL_ON_SCHEMA, schema->oid));
    if (schema->database_oid == 0)
        return status_new(ST_DEPENDENT_OBJECTS,
                          "cannot drop schema %s because it is required by the database system",
                          name);
    TRY_RETURN(catalog_lock(d->v, OBJECT_SCHEMA, schema->oid, true));
    if (catalog_peek_schema(d->v, schema->oid) != NULL) /* it may have another owner now */
        TRY_RETURN(ddl_check_owns(d, ACL_ON_SCHEMA, schema->oid));
    *out = (struct drop_item){.kind = DROP_SCHEMA, .oid = schema->oid};
    *found = true;
    return STATUS_OK;
}

static status find_target(const struct ddl *d, const PgQuery__DropStmt *s,
                          const PgQuery__Node *node, struct drop_item *out, bool *found)
{
    switch (s->remove_type) {
    case PG_QUERY__OBJECT_TYPE__OBJECT_TABLE:
        d->result->tag = "DROP TABLE";
        return find_relation(d, s, node, RELATION_TABLE, out, found);
    case PG_QUERY__OBJECT_TYPE__OBJECT_VIEW:
        d->result->tag = "DROP VIEW";
        return find_relation(d, s, node, RELATION_VIEW, out, found);
    case PG_QUERY__OBJECT_TYPE__OBJECT_MATVIEW:
        d->result->tag = "DROP MATERIALIZED VIEW";
        return find_relation(d, s, node, RELATION_TABLE, out, found);
    case PG_QUERY__OBJECT_TYPE__OBJECT_SEQUENCE:
        d->result->tag = "DROP SEQUENCE";
        return find_relation(d, s, node, RELATION_SEQUENCE, out, found);
    case PG_QUERY__OBJECT_TYPE__OBJECT_INDEX:
        d->result->tag = "DROP INDEX";
        return find_relation(d, s, node, RELATION_INDEX, out, found);
    case PG_QUERY__OBJECT_TYPE__OBJECT_SCHEMA:
        d->result->tag = "DROP SCHEMA";
        return find_schema(d, s, node, out, found);
    default:
        return ddl_missing_object("DROP", s->remove_type);
    }
}

status ddl_drop(const struct ddl *d, const PgQuery__DropStmt *s)
{
    struct drop_item *items = ARENA_ARRAY(d->a, struct drop_item, s->n_objects + 1);
    size_t            count = 0;

    if (s->remove_type == PG_QUERY__OBJECT_TYPE__OBJECT_POLICY)
        return ddl_drop_policy(d, s);
    if (s->remove_type == PG_QUERY__OBJECT_TYPE__OBJECT_RULE)
        return ddl_drop_rule(d, s);
    if (s->remove_type == PG_QUERY__OBJECT_TYPE__OBJECT_TRIGGER)
        return ddl_drop_trigger(d, s);
    for (size_t i = 0; i < s->n_objects; i++) {
        bool found;

        TRY_RETURN(find_target(d, s, s->objects[i], &items[count], &found));
        count += found;
    }
    if (count == 0)
        return STATUS_OK;
    return drop_items(d, items, count, s->behavior == PG_QUERY__DROP_BEHAVIOR__DROP_CASCADE);
}
