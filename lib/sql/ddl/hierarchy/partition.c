/* ATTACH PARTITION and DETACH PARTITION. Neither moves a row. Their locks block all writers, on
 * every gateway, of the tables whose rows they check, and the checks read all committed rows. */
#include "sql/ddl/hierarchy/hierarchy.h"

#include "sql/bind/partition_bound.h"
#include "sql/ddl/online/online.h"
#include "sql/ddl/regions.h"

static status violated(const char *before, const struct table_desc *t, const char *after)
{
    return status_object_names(
        status_new(ST_CHECK_VIOLATION, "%s \"%s\" %s by some row", before, t->name, after), NULL,
        t->name, NULL, NULL, NULL);
}

status partition_check_default(const struct ddl *d, const struct table_desc *parent, slice bound)
{
    uint32_t                 oid = parent->hierarchy.partitioning.default_oid;
    const struct table_desc *t;
    const char              *text;

    if (oid == 0)
        return STATUS_OK;
    TRY_RETURN(hierarchy_lock(d->v, oid, TABLE_LOCK_CHANGE, &t));
    TRY_RETURN(partition_bound_condition(d->c, d->a, parent, bound, &text));
    TRY_RETURN(verify_condition(d, parent, t, text, true, &t));
    return t == NULL ? STATUS_OK
                     : violated("updated partition constraint for default partition", t,
                                "would be violated");
}

static status need_partitioned(const struct table_desc *t)
{
    return table_is_partitioned(t) ? STATUS_OK
                                   : status_new(ST_INVALID_OBJECT_DEFINITION,
                                                "table \"%s\" is not partitioned", t->name);
}

/* ---- locking the parent ---- */

static bool finishes_detach(const struct ddl *d, const PgQuery__AlterTableCmd *cmd)
{
    return cmd->subtype == PG_QUERY__ALTER_TABLE_TYPE__AT_DetachPartitionFinalize ||
           (d->hooks != NULL && d->hooks->resume != 0);
}

bool partition_lets_writers_in(const struct ddl *d, const PgQuery__AlterTableCmd *cmd)
{
    switch (cmd->subtype) {
    case PG_QUERY__ALTER_TABLE_TYPE__AT_AttachPartition:
    case PG_QUERY__ALTER_TABLE_TYPE__AT_DetachPartitionFinalize:
        return true;
    case PG_QUERY__ALTER_TABLE_TYPE__AT_DetachPartition:
        return cmd->def->partition_cmd->concurrent && online_may_start_job(d);
    default:
        return false;
    }
}

static status lock_against_ddl(const struct ddl *d, const PgQuery__AlterTableStmt *s,
                               const struct table_desc **out)
{
    catalog_let_writers_in(d->v, true);
    status st = ddl_lock_relation(d, s->relation, ddl_wanted_kinds(s->objtype), s->missing_ok,
                                  TABLE_LOCK_CHANGE, out);

    catalog_let_writers_in(d->v, false);
    return st;
}

static bool names_pending(const struct ddl *d, const struct table_desc *parent,
                          const PgQuery__RangeVar *name)
{
    uint32_t pending = partition_pending(parent);

    return pending != 0 &&
           pending == catalog_relation_oid(d->v, cstr_or_null(name->schemaname), name->relname);
}

/* A detach finishes after the transactions that may still see the partition. It holds no lock while
 * it waits, because one of them may request a conflicting lock. */
status partition_lock_online(const struct ddl *d, const PgQuery__AlterTableStmt *s,
                             const struct table_desc **out)
{
    const PgQuery__AlterTableCmd *cmd = s->cmds[0]->alter_table_cmd;
    txn_savepoint_id              start;

    if (!finishes_detach(d, cmd))
        return lock_against_ddl(d, s, out);
    TRY_RETURN(txn_savepoint(d->c->txn, &start));
    for (uint64_t oid = 0, version = 0;;) {
        TRY_RETURN(lock_against_ddl(d, s, out));
        if (*out == NULL || !names_pending(d, *out, cmd->def->partition_cmd->name) ||
            ((*out)->oid == oid && (*out)->version == version))
            return txn_release(d->c->txn, start);
        oid = (*out)->oid;
        version = (*out)->version;
        TRY_RETURN(txn_rollback_to(d->c->txn, start));
        TRY_RETURN(catalog_await_holders(d->v, (uint32_t)oid, TABLE_LOCK_READ));
    }
}

/* ---- ATTACH ---- */

static status refuse_table(const struct table_desc *parent, const struct table_desc *t)
{
    const char *what = t->of_type != 0                 ? "a typed table"
                       : t->hierarchy.parent_count > 0 ? "inheritance child"
                       : table_is_partitioned(t)       ? NULL
                       : t->hierarchy.child_count > 0  ? "inheritance parent"
                                                       : NULL;

    if (t->hierarchy.is_partition)
        return status_new(ST_WRONG_OBJECT_TYPE, "\"%s\" is already a partition", t->name);
    if (what != NULL)
        return status_new(ST_WRONG_OBJECT_TYPE, "cannot attach %s as partition", what);
    if (t->is_temporary != parent->is_temporary)
        return status_new(ST_WRONG_OBJECT_TYPE,
                          "cannot attach a %s relation as partition of %s relation \"%s\"",
                          t->is_temporary ? "temporary" : "permanent",
                          t->is_temporary ? "permanent" : "temporary", parent->name);
    for (const struct column_desc *c = t->columns; c < t->columns + t->column_count; c++)
        if (!c->dropped && table_column_by_name(parent, c->name) == NULL)
            return status_detail(
                status_new(ST_DATATYPE_MISMATCH,
                           "table \"%s\" contains column \"%s\" not found in parent \"%s\"",
                           t->name, c->name, parent->name),
                "The new partition may contain only the columns present in parent.");
    for (size_t i = 0; i < parent->constraint_count; i++)
        if (parent->constraints[i].ref_table_oid == t->oid && t->oid != parent->oid)
            return ddl_unsupported(
                "cannot attach table \"%s\" as a partition because it is referenced "
                "by foreign key \"%s\"",
                t->name, parent->constraints[i].name);
    return STATUS_OK;
}

static status check_rows(const struct ddl *d, const struct table_desc *parent,
                         const struct table_desc *t)
{
    const char *text;

    TRY_RETURN(partition_check_default(d, parent, t->hierarchy.bound));
    TRY_RETURN(partition_constraint_text(d->c, d->a, parent, t->hierarchy.bound, &text));
    if (text == NULL)
        return STATUS_OK;
    TRY_RETURN(verify_condition(d, parent, t, text, false, &t));
    return t == NULL ? STATUS_OK : violated("partition constraint of relation", t, "is violated");
}

/* A transaction that deletes a referenced row would not search the new partition. */
static status lock_referenced(const struct ddl *d, uint32_t oid)
{
    const struct table_desc *t;

    TRY_RETURN(hierarchy_lock(d->v, oid, TABLE_LOCK_EXTEND, &t));
    return table_is_partitioned(t)
               ? hierarchy_lock_all(d->v, d->a, t, TABLE_LOCK_EXTEND, &(struct table_list){0})
               : STATUS_OK;
}

static status give_parts(const struct ddl *d, const struct table_desc *parent, uint32_t child)
{
    for (size_t i = 0; i < parent->index_count; i++)
        if (parent->indexes[i].oid != 0)
            TRY_RETURN(partition_give_index(d, parent, &parent->indexes[i], child));
    for (size_t i = 0; i < parent->trigger_count; i++)
        TRY_RETURN(partition_give_trigger(d, parent, &parent->triggers[i], false, child));
    for (size_t i = 0; i < parent->constraint_count; i++) {
        const struct constraint_desc *k = &parent->constraints[i];
        const struct table_desc      *before = catalog_peek_table(d->v, child);

        if (k->kind != CONSTRAINT_FOREIGN)
            continue;
        TRY_RETURN(lock_referenced(d, k->ref_table_oid));
        TRY_RETURN(partition_give_foreign_key(d, parent, k, child));
        uint32_t copy = partition_constraint_copy(catalog_peek_table(d->v, child), k->oid)->oid;

        if (table_constraint_by_oid(before, copy) == NULL)
            alter_add_check(d, child, copy);
    }
    return STATUS_OK;
}

status alter_attach(const struct ddl *d, const struct table_desc *parent,
                    const PgQuery__PartitionCmd *cmd)
{
    const struct table_desc *before;
    struct table_desc       *t;

    TRY_RETURN(need_partitioned(parent));
    if (cmd->bound == NULL)
        return status_new(ST_INVALID_OBJECT_DEFINITION, "\"%s\" is not an index", parent->name);
    TRY_RETURN(ddl_relation(d, cmd->name, WANT_TABLE, false, &before));
    TRY_RETURN(refuse_table(parent, before));
    TRY_RETURN(hierarchy_refuse_in_use(d, before));
    t = table_desc_copy(d->a, before, 0);
    t->hierarchy.is_partition = true;
    TRY_RETURN(partition_bound_define(d, parent, t->name, cmd->bound, &t->hierarchy.bound));
    TRY_RETURN(inherit_adopt(d, t, parent));
    TRY_RETURN(catalog_put_table(d->v, t));
    TRY_RETURN(check_rows(d, parent, t));
    TRY_RETURN(give_parts(d, parent, t->oid));
    return partition_place_attached(d, parent, t->oid);
}

/* ---- DETACH ---- */

/* The locks keep out new foreign keys, and the writers of the referencing tables. */
static status refuse_referenced(const struct ddl *d, const struct table_desc *t)
{
    for (const struct table_desc *p = t; p->hierarchy.is_partition;) {
        TRY_RETURN(partition_lock_parent(d->v, p, &p));
        for (size_t i = 0; i < p->inbound_count; i++) {
            const struct table_desc      *from;
            const struct constraint_desc *k;

            TRY_RETURN(
                catalog_lock_by_oid(d->v, p->inbound[i].table_oid, TABLE_LOCK_EXTEND, &from));
            k = from != NULL ? table_constraint_by_oid(from, p->inbound[i].constraint_oid) : NULL;
            if (k != NULL)
                TRY_RETURN(verify_unreferenced(d, from, k, t));
        }
    }
    return STATUS_OK;
}

static status drop_trigger_copies(const struct ddl *d, const struct table_desc *t)
{
    for (size_t i = 0; i < t->trigger_count; i++)
        if (t->triggers[i].parent_oid != 0)
            TRY_RETURN(drop_items(d, &(struct drop_item){DROP_TRIGGER, t->oid, t->triggers[i].oid},
                                  1, false));
    return STATUS_OK;
}

static const struct table_desc *only_children(const void *arg, uint32_t oid)
{
    const struct table_desc *t = arg;

    return oid != t->hierarchy.parents[0] ? t : NULL;
}

/* As in PostgreSQL, the table keeps its bound as a check. */
static status keep_bound(const struct ddl *d, const struct table_desc *parent,
                         const struct table_desc *before)
{
    struct table_desc *t;
    struct ddl         at_work;
    struct expr       *e;
    const char        *text;

    if (parent->hierarchy.partitioning.strategy == PARTITION_HASH) /* it would need the parent */
        return STATUS_OK;
    TRY_RETURN(partition_bound_condition(d->c, d->a, parent, before->hierarchy.bound, &text));
    TRY_RETURN(bind_expression_text(d->c, d->a, text, before, OID_BOOL, -1, &e));
    TRY_RETURN(alter_enter(d, before->oid, &at_work, &t));
    const struct table_desc *detached = catalog_peek_table(d->v, before->oid);

    TRY_RETURN(constraint_add_check(&at_work, t, e));
    TRY_RETURN(catalog_put_table(d->v, t));
    return alter_children_after(&at_work, detached, NULL);
}

status partition_release(const struct ddl *d, const struct table_desc *parent,
                         const struct table_desc *before)
{
    struct table_desc *t;

    TRY_RETURN(drop_trigger_copies(d, before));
    TRY_RETURN(hierarchy_remove_child(d, parent->oid, before));
    TRY_RETURN(hierarchy_draft(d, before->oid, &t));
    for (size_t i = 0; i < t->constraint_count; i++) {
        struct constraint_desc *k = &t->constraints[i];

        if (k->kind != CONSTRAINT_FOREIGN || k->parent_oid == 0)
            continue;
        k->parent_oid = 0;
        TRY_RETURN(foreign_key_link(d, t, k->ref_table_oid, k->oid));
    }
    TRY_RETURN(hierarchy_keep(d, t, only_children, before));
    return catalog_put_table(d->v, t);
}

/* The first transaction of DETACH CONCURRENTLY. No foreign key finds the partition afterwards. */
static status begin_detach(const struct ddl *d, const struct table_desc *parent,
                           const struct table_desc *t)
{
    if (partition_pending(parent) != 0)
        return partition_pending_error(d->v, parent);
    TRY_RETURN(refuse_referenced(d, t));
    d->result->resume = t->oid;
    return hierarchy_hide_child(d, parent, t->oid);
}

static status finish_detach(const struct ddl *d, const struct table_desc *parent,
                            const struct table_desc *t)
{
    if (partition_pending(parent) != t->oid)
        return status_detail(
            status_new(ST_WRONG_STATE, "cannot complete detaching partition \"%s\"", t->name),
            "There's no pending concurrent detach.");
    /* A default partition that was added meanwhile takes over the bound. */
    if (parent->hierarchy.partitioning.default_oid != 0)
        TRY_RETURN(hierarchy_lock(d->v, parent->oid, TABLE_LOCK_CHANGE, &parent));
    TRY_RETURN(hierarchy_lock(d->v, t->oid, TABLE_LOCK_CHANGE, &t));
    TRY_RETURN(hierarchy_refuse_in_use(d, t));
    TRY_RETURN(partition_release(d, parent, t));
    return keep_bound(d, parent, t);
}

static status refuse_pending(const struct table_desc *t)
{
    return status_hint(
        status_detail(status_new(ST_WRONG_STATE, "cannot detach partition \"%s\"", t->name),
                      "The partition is being detached concurrently or has an unfinished detach."),
        "Use ALTER TABLE ... DETACH PARTITION ... FINALIZE to complete the pending detach "
        "operation.");
}

status alter_detach(const struct ddl *d, const struct table_desc *parent,
                    const PgQuery__PartitionCmd *cmd, bool finalizes)
{
    const struct table_desc *t;

    TRY_RETURN(need_partitioned(parent));
    if (cmd->concurrent && !finalizes && parent->hierarchy.partitioning.default_oid != 0)
        return status_new(ST_WRONG_STATE,
                          "cannot detach partitions concurrently when a default partition exists");
    if (d->hooks != NULL && d->hooks->resume != 0) /* a reader could not wait for its job */
        TRY_RETURN(catalog_lock_by_oid(d->v, d->hooks->resume, TABLE_LOCK_CHANGE, &t));
    TRY_RETURN(ddl_guarded_relation(d, cmd->name, TABLE_LOCK_READ, NULL, &t));
    if (!t->hierarchy.is_partition || t->hierarchy.parents[0] != parent->oid)
        return status_new(ST_UNDEFINED_TABLE,
                          "relation \"%s\" is not a partition of relation \"%s\"", t->name,
                          parent->name);
    if (finalizes)
        return finish_detach(d, parent, t);
    if (d->alteration->lets_writers_in)
        return begin_detach(d, parent, t);
    if (partition_pending(parent) == t->oid)
        return refuse_pending(t);
    TRY_RETURN(hierarchy_lock(d->v, t->oid, TABLE_LOCK_CHANGE, &t));
    TRY_RETURN(hierarchy_refuse_in_use(d, t));
    TRY_RETURN(refuse_referenced(d, t));
    TRY_RETURN(partition_release(d, parent, t));
    return cmd->concurrent ? keep_bound(d, parent, t) : STATUS_OK;
}
