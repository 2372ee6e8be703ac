/* TRUNCATE and COMMENT ON. */
#include "sql/catalog/replication/statement_log.h"
#include "sql/ddl/privileges/privileges.h"

#include "sql/ddl/trigger.h"
#include "sql/facts.h"
#include "sql/table/table.h"
#include "sql/ddl/privileges/policy.h"
#include "sql/ddl/rule.h"
#include "sql/catalog/history/gc_window.h"
#include "sql/write/trigger.h"
#include "sql/ddl/hierarchy/hierarchy.h"

struct targets {
    const struct table_desc **items;
    size_t                    count, capacity;
};

static bool targets_have(const struct targets *p, uint32_t oid)
{
    for (size_t i = 0; i < p->count; i++)
        if (p->items[i]->oid == oid)
            return true;
    return false;
}

static void targets_add(const struct ddl *d, struct targets *p, const struct table_desc *t)
{
    if (targets_have(p, t->oid))
        return;
    ARENA_GROW(d->a, p->items, p->count, p->capacity);
    p->items[p->count++] = t;
}

static status may_truncate(const struct catalog_view *v, uint32_t role, const struct table_desc *t,
                           const char *index)
{
    (void)index;
    return access_check_relation(v, role, t, ACL_TRUNCATE);
}

/* Whether `t` is in a partition below `top` that is pending detach, and so keeps its rows. */
static bool is_detaching(const struct ddl *d, const struct table_desc *top,
                         const struct table_desc *t)
{
    for (; t->oid != top->oid && t->hierarchy.is_partition; t = partition_parent(d->v, t))
        if (partition_pending(partition_parent(d->v, t)) == t->oid)
            return true;
    return false;
}

/* The foreign keys of a partition that is pending detach still count as its parent's, so
 * add_referencing() does not notice that its rows would lose their referenced rows. */
static status refuse_orphans(const struct ddl *d, const struct targets *p)
{
    for (size_t i = 0; i < p->count; i++) {
        const struct table_desc *parent = p->items[i];
        uint32_t                 pending = partition_pending(parent);

        for (size_t k = 0;
             pending != 0 && !targets_have(p, pending) && k < parent->constraint_count; k++) {
            uint32_t ref = parent->constraints[k].ref_table_oid;

            for (size_t j = 0; parent->constraints[k].kind == CONSTRAINT_FOREIGN && j < p->count;
                 j++)
                if (p->items[j]->oid == ref || hierarchy_descends(d->v, p->items[j], ref))
                    return partition_pending_error(d->v, parent);
        }
    }
    return STATUS_OK;
}

/* The privilege on a parent covers its children. */
static status add_with_children(const struct ddl *d, struct targets *p, const struct table_desc *t,
                                bool tells)
{
    struct table_list all;

    TRY_RETURN(hierarchy_lock_all(d->v, d->a, t, TABLE_LOCK_CHANGE, &all));
    for (size_t i = 0; i < all.count; i++) {
        if (is_detaching(d, t, all.items[i]))
            continue;
        if (tells && !targets_have(p, all.items[i]->oid))
            ddl_notice(d, status_new(ST_SUCCESS, "truncate cascades to table \"%s\"",
                                     ddl_relation_name(d, all.items[i])));
        targets_add(d, p, all.items[i]);
        TRY_RETURN(sql_maybe_yield(d->c));
    }
    return STATUS_OK;
}

/* A table that references `t` is truncated too with CASCADE. Without CASCADE it is an error,
 * because its references would dangle. */
static status add_referrer(const struct ddl *d, struct targets *p, const struct table_desc *t,
                           uint32_t oid, bool cascade)
{
    const struct table_desc *from = catalog_peek_table(d->v, oid);

    if (from != NULL && cascade) {
        facts_note_relation(d->c, from->oid, true);
        TRY_RETURN(may_truncate(d->v, d->c->user_oid, from, NULL));
    }
    TRY_RETURN(
        catalog_lock_by_oid(d->v, oid, cascade ? TABLE_LOCK_CHANGE : TABLE_LOCK_READ, &from));
    if (from == NULL)
        return STATUS_OK;
    if (!cascade)
        return status_hint(
            status_detail(
                status_new(ST_FEATURE_NOT_SUPPORTED,
                           "cannot truncate a table referenced in a foreign key constraint"),
                "Table \"%s\" references \"%s\".", from->name, t->name),
            "Truncate table \"%s\" at the same time, or use TRUNCATE ... CASCADE.", from->name);
    if (table_is_partitioned(from))
        return add_with_children(d, p, from, true);
    ddl_notice(
        d, status_new(ST_SUCCESS, "truncate cascades to table \"%s\"", ddl_relation_name(d, from)));
    targets_add(d, p, from);
    return STATUS_OK;
}

/* A key that references a partitioned table references each of its partitions. */
static status add_referencing(const struct ddl *d, struct targets *p, bool cascade)
{
    for (size_t i = 0; i < p->count; i++) {
        for (const struct table_desc *t = p->items[i]; t != NULL;) {
            for (size_t j = 0; j < t->inbound_count; j++)
                if (!targets_have(p, t->inbound[j].table_oid))
                    TRY_RETURN(add_referrer(d, p, p->items[i], t->inbound[j].table_oid, cascade));
            if (!t->hierarchy.is_partition || targets_have(p, t->hierarchy.parents[0]))
                break;
            TRY_RETURN(hierarchy_lock(d->v, t->hierarchy.parents[0], TABLE_LOCK_READ, &t));
        }
    }
    return STATUS_OK;
}

static uint8_t options_of(const PgQuery__TruncateStmt *s)
{
    return (
        uint8_t)((s->restart_seqs ? TRUNCATED_RESTART_IDENTITY : 0) |
                 (s->behavior == PG_QUERY__DROP_BEHAVIOR__DROP_CASCADE ? TRUNCATED_CASCADE : 0));
}

static status truncate_one(const struct ddl *d, const struct table_desc *before,
                           const PgQuery__TruncateStmt *s)
{
    struct table_desc *t = table_desc_copy(d->a, before, 0);

    TRY_RETURN(catalog_new_storage(d->v, t));
    t->is_unpopulated = false;
    TRY_RETURN(storage_is_new(d, t));
    TRY_RETURN(catalog_put_table(d->v, t));
    TRY_RETURN(table_wipe(d->c, before, SIZE_MAX));
    if (!s->restart_seqs)
        return STATUS_OK;
    struct descriptors owned = catalog_owned_sequences(d->v, d->a, t->oid, 0);

    for (size_t i = 0; i < owned.table_count; i++) {
        TRY_RETURN(ddl_check_owns(d, ACL_ON_SEQUENCE, owned.tables[i]->oid));
        TRY_RETURN(sequence_restart(d, owned.tables[i]->oid));
    }
    return STATUS_OK;
}

/* A trigger may change or drop the other tables, so each is looked up again. */
static status fire_triggers(const struct ddl *d, const struct targets *p, unsigned timing)
{
    for (size_t i = 0; i < p->count; i++) {
        const struct table_desc *t = catalog_pin_table(d->v, p->items[i]->oid);

        if (t != NULL)
            TRY_RETURN(triggers_truncate(d->c, t, timing));
    }
    return STATUS_OK;
}

/* The table as BEFORE triggers have left it. */
static status truncate_after_triggers(const struct ddl *d, uint32_t oid,
                                      const PgQuery__TruncateStmt *s)
{
    const struct table_desc *t;

    TRY_RETURN(catalog_lock_by_oid(d->v, oid, TABLE_LOCK_CHANGE, &t));
    if (t == NULL)
        return STATUS_OK;
    TRY_RETURN(ddl_refuse_in_use(d, t, "TRUNCATE"));
    return truncate_one(d, t, s);
}

status ddl_truncate(const struct ddl *d, const PgQuery__TruncateStmt *s)
{
    struct targets           p = {0};
    bool                     fires = false;
    const struct table_desc *t;

    for (size_t i = 0; i < s->n_relations; i++) {
        TRY_RETURN(ddl_guarded_relation(d, s->relations[i]->range_var, TABLE_LOCK_CHANGE,
                                        may_truncate, &t));
        TRY_RETURN(ddl_check_kind(t, WANT_TABLE));
        if (s->relations[i]->range_var->inh)
            TRY_RETURN(add_with_children(d, &p, t, false));
        else if (table_is_partitioned(t))
            return status_hint(
                status_new(ST_WRONG_OBJECT_TYPE, "cannot truncate only a partitioned table"),
                "Do not specify the ONLY keyword, or use TRUNCATE ONLY on the partitions "
                "directly.");
        else
            targets_add(d, &p, t);
    }
    TRY_RETURN(add_referencing(d, &p, s->behavior == PG_QUERY__DROP_BEHAVIOR__DROP_CASCADE));
    TRY_RETURN(refuse_orphans(d, &p));
    for (size_t i = 0; i < p.count; i++) {
        TRY_RETURN(ddl_refuse_in_use(d, p.items[i], "TRUNCATE"));
        fires |= triggers_exist(p.items[i], TRIGGER_BEFORE | TRIGGER_TRUNCATE);
    }
    TRY_RETURN(fire_triggers(d, &p, TRIGGER_BEFORE));
    for (size_t i = 0; i < p.count; i++)
        TRY_RETURN(fires ? truncate_after_triggers(d, p.items[i]->oid, s)
                         : truncate_one(d, p.items[i], s));
    TRY_RETURN(statement_log_add_truncate(d->v, p.items, p.count, options_of(s)));
    return fire_triggers(d, &p, TRIGGER_AFTER);
}

/* ---- COMMENT ON ---- */

static const char *comment_text(const PgQuery__CommentStmt *s)
{
    return cstr_or_null(s->comment);
}

/* Find the table of "[schema.]table.part", and lock it for a change. */
static status find_part(const struct ddl *d, const PgQuery__Node *list,
                        const struct table_desc **out, const char **part)
{
    size_t                n = list->list->n_items;
    PgQuery__Node *const *items = list->list->items;
    const char           *schema, *name;
    size_t                index;

    *part = ddl_node_string(items[n - 1]);
    if (n < 2)
        return status_new(ST_SYNTAX_ERROR, "column name must be qualified");
    schema = n > 2 ? ddl_node_string(items[n - 3]) : NULL;
    name = ddl_node_string(items[n - 2]);
    TRY_RETURN(catalog_lock_guarded(d->v, schema, name, TABLE_LOCK_CHANGE, catalog_guard_owner, out,
                                    &index));
    return *out != NULL && index == SIZE_MAX ? ddl_check_kind(*out, WANT_ANY)
                                             : catalog_relation_missing(d->v, schema, name);
}

static status comment_on_column(const struct ddl *d, const PgQuery__CommentStmt *s)
{
    const struct table_desc *before;
    struct table_desc       *t;
    struct column_desc      *c;
    const char              *name;

    TRY_RETURN(find_part(d, s->object, &before, &name));
    t = table_desc_copy(d->a, before, 0);
    c = draft_column(t, name);
    if (c == NULL)
        return status_new(ST_UNDEFINED_COLUMN, "column \"%s\" of relation \"%s\" does not exist",
                          name, t->name);
    c->comment = comment_text(s);
    return catalog_put_table(d->v, t);
}

static status comment_on_constraint(const struct ddl *d, const PgQuery__CommentStmt *s)
{
    const struct table_desc *before;
    struct table_desc       *t;
    const char              *name;
    int                      at;

    TRY_RETURN(find_part(d, s->object, &before, &name));
    t = table_desc_copy(d->a, before, 0);
    at = draft_constraint(t, name);
    if (at < 0 && trigger_by_name(t, name) != NULL &&
        trigger_by_name(t, name)->constraint_oid != 0) {
        struct trigger_desc g = *trigger_by_name(t, name);

        g.constraint_comment = comment_text(s);
        draft_put_trigger(d, t, &g);
        return catalog_put_table(d->v, t);
    }
    if (at < 0)
        return status_new(ST_UNDEFINED_OBJECT, "constraint \"%s\" for table \"%s\" does not exist",
                          name, t->name);
    t->constraints[at].comment = comment_text(s);
    return catalog_put_table(d->v, t);
}

static status comment_on_index(const struct ddl *d, const PgQuery__CommentStmt *s,
                               const char *schema, const char *name)
{
    const struct table_desc *before;
    struct table_desc       *t;
    size_t                   position;

    TRY_RETURN(catalog_index_by_name_for_change(d->v, schema, name, &before, &position));
    if (before == NULL)
        return catalog_relation_missing(d->v, schema, name);
    t = table_desc_copy(d->a, before, 0);
    t->indexes[position].comment = comment_text(s);
    return catalog_put_table(d->v, t);
}

static status comment_on_relation(const struct ddl *d, const PgQuery__CommentStmt *s,
                                  const char *schema, const char *name, const char *noun)
{
    const struct table_desc *before;
    struct table_desc       *t;

    TRY_RETURN(catalog_table_by_name_for_change(d->v, schema, name, &before));
    if (before == NULL)
        return catalog_relation_missing(d->v, schema, name);
    if (!ddl_equal(relation_noun(before), noun) || before->oid < OID_FIRST_USER)
        return status_new(ST_WRONG_OBJECT_TYPE, "\"%s\" is not a %s", name, noun);
    t = table_desc_copy(d->a, before, 0);
    t->comment = comment_text(s);
    return catalog_put_table(d->v, t);
}

static status comment_on_schema(const struct ddl *d, const PgQuery__CommentStmt *s)
{
    struct schema_desc copy;

    TRY_RETURN(schema_for_update(d, ddl_node_string(s->object), &copy));
    copy.comment = comment_text(s);
    return schema_put(d, &copy);
}

static status comment_on_database(const struct ddl *d, const PgQuery__CommentStmt *s)
{
    struct database_desc copy;
    status               st = database_for_update(d, ddl_node_string(s->object), &copy);

    if (status_code(st) == ST_UNDEFINED_DATABASE) { /* so that dumps load under another name */
        ddl_warning(d, st);
        return STATUS_OK;
    }
    TRY_RETURN(st);
    copy.comment = comment_text(s);
    return catalog_put_database(d->v, &copy);
}

static status comment_on_role(const struct ddl *d, const PgQuery__CommentStmt *s)
{
    const struct role_desc *role;
    struct role_desc        copy;

    TRY_RETURN(role_named(d, ddl_node_string(s->object), &role));
    TRY_RETURN(role->superuser ? role_need_superuser(d, "comment on superusers")
                               : role_need_admin(d, role, "must have CREATEROLE privilege"));
    if (role_is_predefined(role->oid))
        return ddl_unsupported("comments on predefined roles are not supported");
    TRY_RETURN(role_for_update(d, role->oid, &copy));
    copy.comment = comment_text(s);
    return catalog_put_role(d->v, &copy);
}

status ddl_comment(const struct ddl *d, const PgQuery__CommentStmt *s)
{
    const char *schema, *name;

    node_names(s->object, &schema, &name);
    switch (s->objtype) {
    case PG_QUERY__OBJECT_TYPE__OBJECT_TABLE:
        return comment_on_relation(d, s, schema, name, "table");
    case PG_QUERY__OBJECT_TYPE__OBJECT_VIEW:
        return comment_on_relation(d, s, schema, name, "view");
    case PG_QUERY__OBJECT_TYPE__OBJECT_MATVIEW:
        return comment_on_relation(d, s, schema, name, "materialized view");
    case PG_QUERY__OBJECT_TYPE__OBJECT_SEQUENCE:
        return comment_on_relation(d, s, schema, name, "sequence");
    case PG_QUERY__OBJECT_TYPE__OBJECT_INDEX:
        return comment_on_index(d, s, schema, name);
    case PG_QUERY__OBJECT_TYPE__OBJECT_COLUMN:
        return comment_on_column(d, s);
    case PG_QUERY__OBJECT_TYPE__OBJECT_TABCONSTRAINT:
        return comment_on_constraint(d, s);
    case PG_QUERY__OBJECT_TYPE__OBJECT_POLICY:
        return ddl_comment_on_policy(d, s);
    case PG_QUERY__OBJECT_TYPE__OBJECT_RULE:
        return ddl_comment_on_rule(d, s);
    case PG_QUERY__OBJECT_TYPE__OBJECT_TRIGGER:
        return ddl_comment_on_trigger(d, s);
    case PG_QUERY__OBJECT_TYPE__OBJECT_SCHEMA:
        return comment_on_schema(d, s);
    case PG_QUERY__OBJECT_TYPE__OBJECT_DATABASE:
        return comment_on_database(d, s);
    case PG_QUERY__OBJECT_TYPE__OBJECT_ROLE:
        return comment_on_role(d, s);
    default:
        return ddl_missing_object("COMMENT", s->objtype);
    }
}
