/* ALTER TABLE and CLUSTER: commands that only set a flag on a table, an index or a foreign key. */
#include "sql/ddl/index.h"

#include "sql/catalog/builtin/index_class.h"
#include "sql/ddl/rule.h"
#include "sql/ddl/trigger.h"

#define AT(name) PG_QUERY__ALTER_TABLE_TYPE__AT_##name

static status find_index(const struct ddl *d, const struct table_desc *t, const char *name,
                         const struct index_desc **out)
{
    for (size_t i = 0; i < t->index_count; i++) {
        *out = &t->indexes[i];
        if ((*out)->oid != 0 && ddl_equal((*out)->name, name))
            return STATUS_OK;
    }
    if (catalog_relation_exists(d->v, t->schema_oid, name))
        return status_new(ST_WRONG_OBJECT_TYPE, "\"%s\" is not an index for table \"%s\"", name,
                          t->name);
    return status_new(ST_UNDEFINED_OBJECT, "index \"%s\" for table \"%s\" does not exist", name,
                      t->name);
}

/* ---- CLUSTER: rows are always stored in primary key order ---- */

static status cluster_on(const struct ddl *d, struct table_desc *t, const char *name)
{
    const struct index_desc *x;

    TRY_RETURN(find_index(d, t, name, &x));
    if (!index_method_def(x->method)->can_cluster)
        return ddl_unsupported("cannot cluster on index \"%s\" because access method does not "
                               "support clustering",
                               name);
    if (x->predicate_text != NULL)
        return ddl_unsupported("cannot cluster on partial index \"%s\"", name);
    t->cluster_index_oid = x->oid;
    return STATUS_OK;
}

status ddl_cluster(const struct ddl *d, const PgQuery__ClusterStmt *s)
{
    const struct table_desc *before;
    struct table_desc       *t;
    size_t                   position;

    if (s->relation == NULL)
        return STATUS_OK;
    TRY_RETURN(ddl_lock_to_maintain(d, s->relation, WANT_TABLE | WANT_MATERIALIZED,
                                    TABLE_LOCK_CHANGE, &before));
    t = table_desc_copy(d->a, before, 0);
    if (table_is_partitioned(t) && given(s->indexname)) /* no rows move, and no flag is set */
        return cluster_on(d, t, s->indexname);
    if (given(s->indexname))
        TRY_RETURN(cluster_on(d, t, s->indexname));
    position = table_index_position(t, t->cluster_index_oid);
    if (t->cluster_index_oid == 0 || position == t->index_count)
        return status_new(ST_UNDEFINED_OBJECT,
                          "there is no previously clustered index for table \"%s\"", t->name);
    if (position != 0)
        ddl_notice(d, status_new(ST_SUCCESS,
                                 "CLUSTER does not move rows: relation \"%s\" stays in "
                                 "the order of its primary key",
                                 t->name));
    return catalog_put_table(d->v, t);
}

/* ---- REPLICA IDENTITY ---- */

static status check_identity_index(const struct table_desc *t, const struct index_desc *x)
{
    if (!index_is_unique_key(x))
        return status_new(ST_WRONG_OBJECT_TYPE,
                          "cannot use non-unique index \"%s\" as replica identity", x->name);
    if (!x->unique)
        return ddl_unsupported("cannot use non-immediate index \"%s\" as replica identity",
                               x->name);
    for (size_t i = 0; i < x->part_count; i++)
        if (x->parts[i].column == 0)
            return ddl_unsupported("cannot use expression index \"%s\" as replica identity",
                                   x->name);
    if (x->predicate_text != NULL)
        return ddl_unsupported("cannot use partial index \"%s\" as replica identity", x->name);
    for (size_t i = 0; i < x->part_count; i++) {
        const struct column_desc *c = &t->columns[x->parts[i].column - 1];

        if (!c->not_null)
            return status_new(ST_WRONG_OBJECT_TYPE,
                              "index \"%s\" cannot be used as replica "
                              "identity because column \"%s\" is nullable",
                              x->name, c->name);
    }
    return STATUS_OK;
}

static status set_replica_identity(const struct ddl *d, struct table_desc *t,
                                   const PgQuery__ReplicaIdentityStmt *s)
{
    const struct index_desc *x;

    t->replica_identity = s->identity_type[0];
    t->replica_index_oid = 0;
    if (!given(s->name))
        return STATUS_OK;
    TRY_RETURN(find_index(d, t, s->name, &x));
    t->replica_index_oid = x->oid;
    return check_identity_index(t, x);
}

/* ---- TRIGGER ALL includes PostgreSQL's foreign key triggers ---- */

static status switch_foreign_keys(const struct ddl *d, struct table_desc *t, bool is_disabled)
{
    bool has_any = t->inbound_count > 0;

    for (size_t i = 0; i < t->inbound_count; i++)
        t->inbound[i].is_disabled = is_disabled;
    for (size_t i = 0; i < t->constraint_count; i++) {
        if (t->constraints[i].kind != CONSTRAINT_FOREIGN)
            continue;
        t->constraints[i].is_disabled = is_disabled;
        has_any = true;
    }
    if (has_any && !access_is_superuser(d->v, d->c->user_oid))
        return status_new(ST_INSUFFICIENT_PRIVILEGE,
                          "permission denied: the triggers of the "
                          "foreign keys of table \"%s\" are system triggers",
                          t->name);
    return STATUS_OK;
}

/* ---- dispatch ---- */

static status mark(const struct ddl *d, struct table_desc *t, const PgQuery__AlterTableCmd *cmd)
{
    switch (cmd->subtype) {
    case AT(ClusterOn):
        return cluster_on(d, t, cmd->name);
    case AT(DropCluster):
        t->cluster_index_oid = 0;
        return STATUS_OK;
    case AT(ReplicaIdentity):
        return set_replica_identity(d, t, cmd->def->replica_identity_stmt);
    case AT(EnableTrigAll):
        TRY_RETURN(switch_foreign_keys(d, t, false));
        return trigger_switch(d, t, NULL, RULE_AT_ORIGIN);
    case AT(DisableTrigAll):
        TRY_RETURN(switch_foreign_keys(d, t, true));
        return trigger_switch(d, t, NULL, RULE_NEVER);
    case AT(EnableTrigUser):
        return trigger_switch(d, t, NULL, RULE_AT_ORIGIN);
    case AT(DisableTrigUser):
        return trigger_switch(d, t, NULL, RULE_NEVER);
    case AT(EnableTrig):
        return trigger_switch(d, t, cmd->name, RULE_AT_ORIGIN);
    case AT(EnableAlwaysTrig):
        return trigger_switch(d, t, cmd->name, RULE_ALWAYS);
    case AT(EnableReplicaTrig):
        return trigger_switch(d, t, cmd->name, RULE_AT_REPLICA);
    case AT(DisableTrig):
        return trigger_switch(d, t, cmd->name, RULE_NEVER);
    case AT(EnableRule):
    case AT(EnableAlwaysRule):
    case AT(EnableReplicaRule):
    case AT(DisableRule):
        return rule_switch(d, t, cmd);
    case AT(SetTableSpace):
        return ddl_check_tablespace(cmd->name);
    case AT(SetAccessMethod):
        return ddl_equal(cmd->name, "heap") || !given(cmd->name)
                   ? STATUS_OK
                   : status_new(ST_UNDEFINED_OBJECT, "access method \"%s\" does not exist",
                                cmd->name);
    default:
        return STATUS_NO_DATA;
    }
}

status alter_flags(const struct ddl *d, const struct table_desc *t,
                   const PgQuery__AlterTableCmd *cmd)
{
    struct table_desc *marked = table_desc_copy(d->a, t, 0);

    TRY_RETURN(mark(d, marked, cmd));
    return catalog_put_table(d->v, marked);
}

status ddl_check_tablespace(const char *name)
{
    if (ddl_equal(name, "pg_global"))
        return status_new(ST_INVALID_PARAMETER_VALUE,
                          "only shared relations can be placed in pg_global tablespace");
    if (given(name) && !ddl_equal(name, "pg_default"))
        return status_new(ST_UNDEFINED_OBJECT, "tablespace \"%s\" does not exist", name);
    return STATUS_OK;
}
