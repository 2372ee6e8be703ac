/* ALTER TABLE: runs the subcommands in the order of their passes (alter.h), each on the descriptor
 * that the previous one has left. Column subcommands are in alter_column.c and alter_type.c. */
#include "sql/ddl/alter/alter.h"
#include "cluster/version.h"
#include "sql/catalog/named/publication.h"
#include "sql/catalog/search.h"
#include "sql/ddl/events/notes.h"
#include "sql/ddl/index.h"
#include "sql/ddl/privileges/privileges.h"
#include "sql/ddl/shards.h"
#include "sql/ddl/view.h"
#include "sql/ddl/privileges/policy.h"

#include "range/keys.h"
#include "txn/fresh.h"
#include "sql/ddl/hierarchy/hierarchy.h"

/* ---- constraints ---- */

static status add_constraint(const struct ddl *d, const struct table_desc *before,
                             const PgQuery__Constraint *k, const char *column)
{
    struct table_desc      *t = table_desc_copy(d->a, before, 1);
    struct constraint_added added;

    TRY_RETURN(constraint_add(d, t, k, column, &added));
    return alter_put_constraint(d, t, &added);
}

static status find_constraint(const struct ddl *d, const struct table_desc *t,
                              const PgQuery__AlterTableCmd *cmd, int *at)
{
    *at = draft_constraint(t, cmd->name);
    if (*at >= 0)
        return STATUS_OK;
    if (!cmd->missing_ok)
        return status_new(ST_UNDEFINED_OBJECT,
                          "constraint \"%s\" of relation \"%s\" does not exist", cmd->name,
                          t->name);
    ddl_notice(d, status_new(ST_SUCCESS,
                             "constraint \"%s\" of relation \"%s\" does not exist, skipping",
                             cmd->name, t->name));
    return STATUS_OK;
}

static status drop_constraint(const struct ddl *d, const struct table_desc *t,
                              const PgQuery__AlterTableCmd *cmd)
{
    struct drop_item item = {.kind = DROP_CONSTRAINT, .oid = t->oid};
    int              at;

    TRY_RETURN(find_constraint(d, t, cmd, &at));
    if (at < 0)
        return STATUS_OK;
    item.sub = t->constraints[at].oid;
    if (t->constraints[at].kind == CONSTRAINT_FOREIGN) {
        const struct table_desc *referenced;

        TRY_RETURN(catalog_table_by_oid(d->v, t->constraints[at].ref_table_oid, &referenced));
        if (referenced != NULL)
            TRY_RETURN(hierarchy_refuse_in_use(d, referenced));
    }
    TRY_RETURN(hierarchy_refuse_in_use(d, t));
    return alter_drop_inherited(d, t, item, cmd->behavior == PG_QUERY__DROP_BEHAVIOR__DROP_CASCADE);
}

static status validate_constraint(const struct ddl *d, const struct table_desc *before,
                                  const PgQuery__AlterTableCmd *cmd)
{
    struct table_desc *t = table_desc_copy(d->a, before, 0);
    int                at;

    TRY_RETURN(find_constraint(d, t, cmd, &at));
    if (at < 0)
        return STATUS_OK;
    if (t->constraints[at].kind != CONSTRAINT_CHECK &&
        t->constraints[at].kind != CONSTRAINT_FOREIGN)
        return status_new(ST_WRONG_OBJECT_TYPE,
                          "constraint \"%s\" of relation \"%s\" is not a "
                          "foreign key or check constraint",
                          cmd->name, t->name);
    if (t->constraints[at].validated)
        return STATUS_OK;
    t->constraints[at].validated = true;
    alter_add_check(d, t->oid, t->constraints[at].oid);
    return catalog_put_table(d->v, t);
}

static status alter_constraint(const struct ddl *d, const struct table_desc *before,
                               const PgQuery__Constraint *k)
{
    struct table_desc *t = table_desc_copy(d->a, before, 0);
    int                at = draft_constraint(t, k->conname);

    if (at < 0)
        return status_new(ST_UNDEFINED_OBJECT,
                          "constraint \"%s\" of relation \"%s\" does not exist", k->conname,
                          t->name);
    if (t->constraints[at].kind != CONSTRAINT_FOREIGN)
        return status_new(ST_WRONG_OBJECT_TYPE,
                          "constraint \"%s\" of relation \"%s\" is not a foreign key constraint",
                          k->conname, t->name);
    t->constraints[at].deferrable = k->deferrable;
    t->constraints[at].initially_deferred = k->initdeferred;
    return catalog_put_table(d->v, t);
}

/* ---- commands ---- */

static status alter_options(const struct ddl *d, const struct table_desc *before,
                            const PgQuery__AlterTableCmd *cmd)
{
    const PgQuery__List *list = cmd->def->list;
    bool                 sets = cmd->subtype == PG_QUERY__ALTER_TABLE_TYPE__AT_SetRelOptions;
    struct table_desc   *t = table_desc_copy(d->a, before, 0);

    TRY_RETURN(sets ? options_check(d, list->items, list->n_items, OPTIONS_OF_TABLE)
                    : options_check_reset(list->items, list->n_items));
    TRY_RETURN(table_options_change(d, t, list->items, list->n_items, sets));
    if (t->options != before->options)
        TRY_RETURN(catalog_put_table(d->v, t));
    return shards_alter_table(d, t, cmd);
}

static status refuse_published(const struct ddl *d, const struct table_desc *t)
{
    const struct named_desc **publications;
    size_t                    count;

    TRY_RETURN(catalog_list_named(d->v, d->a, OBJECT_PUBLICATION, &publications, &count));
    for (size_t i = 0; i < count; i++)
        if (publication_find_member(d->v, publications[i], OBJECT_PUBLISHED_TABLE, t->oid) != NULL)
            return status_detail(status_new(ST_WRONG_STATE,
                                            "cannot change table \"%s\" to unlogged because it is "
                                            "part of a publication",
                                            t->name),
                                 "Unlogged relations cannot be replicated.");
    return STATUS_OK;
}

/* The sequences that a table owns follow it. */
static status set_persistence(const struct ddl *d, const struct table_desc *before,
                              bool is_unlogged)
{
    if (table_is_partitioned(before) ||
        (before->is_unlogged == is_unlogged && !before->is_unlogged_without_key))
        return STATUS_OK;
    if (is_unlogged) {
        TRY_RETURN(gate_require(catalog_view_txns(d->v), GATE_UNLOGGED_RELATIONS));
        TRY_RETURN(refuse_published(d, before));
    }
    struct table_desc *t = table_desc_copy(d->a, before, 0);

    t->is_unlogged = is_unlogged;
    t->is_unlogged_without_key = false;
    ddl_events_note_rewrite(d, t, REWRITE_FOR_PERSISTENCE);
    TRY_RETURN(catalog_put_table(d->v, t));
    struct descriptors owned = catalog_owned_sequences(d->v, d->a, t->oid, 0);

    for (size_t i = 0; i < owned.table_count; i++) {
        const struct table_desc *sequence;

        TRY_RETURN(catalog_table_by_oid_for_change(d->v, owned.tables[i]->oid, &sequence));
        if (sequence != NULL)
            TRY_RETURN(set_persistence(d, sequence, is_unlogged));
    }
    return STATUS_OK;
}

static status run_table_command(const struct ddl *d, const struct table_desc *t,
                                const PgQuery__AlterTableCmd *cmd)
{
    switch (cmd->subtype) {
    case PG_QUERY__ALTER_TABLE_TYPE__AT_AddConstraint:
        return add_constraint(d, t, cmd->def->constraint, NULL);
    case PG_QUERY__ALTER_TABLE_TYPE__AT_DropConstraint:
        return drop_constraint(d, t, cmd);
    case PG_QUERY__ALTER_TABLE_TYPE__AT_ValidateConstraint:
        return validate_constraint(d, t, cmd);
    case PG_QUERY__ALTER_TABLE_TYPE__AT_AlterConstraint:
        return alter_constraint(d, t, cmd->def->constraint);
    case PG_QUERY__ALTER_TABLE_TYPE__AT_AddInherit:
        return alter_inherit(d, t, cmd->def->range_var);
    case PG_QUERY__ALTER_TABLE_TYPE__AT_DropInherit:
        return alter_no_inherit(d, t, cmd->def->range_var);
    case PG_QUERY__ALTER_TABLE_TYPE__AT_AttachPartition:
        return alter_attach(d, t, cmd->def->partition_cmd);
    case PG_QUERY__ALTER_TABLE_TYPE__AT_DetachPartition:
        return alter_detach(d, t, cmd->def->partition_cmd,
                            d->hooks != NULL && d->hooks->resume != 0);
    case PG_QUERY__ALTER_TABLE_TYPE__AT_DetachPartitionFinalize:
        return alter_detach(d, t, cmd->def->partition_cmd, true);
    case PG_QUERY__ALTER_TABLE_TYPE__AT_ChangeOwner:
        return relation_set_owner(d, t, cmd->newowner);
    case PG_QUERY__ALTER_TABLE_TYPE__AT_SetRelOptions:
    case PG_QUERY__ALTER_TABLE_TYPE__AT_ResetRelOptions:
        return t->kind == RELATION_VIEW ? view_alter_options(d, t, cmd) : alter_options(d, t, cmd);
    case PG_QUERY__ALTER_TABLE_TYPE__AT_EnableRowSecurity:
    case PG_QUERY__ALTER_TABLE_TYPE__AT_DisableRowSecurity:
    case PG_QUERY__ALTER_TABLE_TYPE__AT_ForceRowSecurity:
    case PG_QUERY__ALTER_TABLE_TYPE__AT_NoForceRowSecurity:
        return alter_row_security(d, t, cmd->subtype);
    case PG_QUERY__ALTER_TABLE_TYPE__AT_SetUnLogged:
    case PG_QUERY__ALTER_TABLE_TYPE__AT_SetLogged:
        return set_persistence(d, t, cmd->subtype == PG_QUERY__ALTER_TABLE_TYPE__AT_SetUnLogged);
    case PG_QUERY__ALTER_TABLE_TYPE__AT_DropOids:
        return STATUS_OK; /* already the case */
    default:
        break;
    }
    status st = alter_flags(d, t, cmd);

    return st == STATUS_NO_DATA ? alter_column(d, t, cmd) : st;
}

/* Only a part that is an expression could have statistics of its own. */
static status check_part_statistics(const struct index_desc *x, const PgQuery__AlterTableCmd *cmd)
{
    if (cmd->num < 1 || (size_t)cmd->num > x->part_count + x->include_count)
        return status_new(ST_UNDEFINED_COLUMN, "column number %d of relation \"%s\" does not exist",
                          cmd->num, x->name);
    if ((size_t)cmd->num > x->part_count || x->parts[cmd->num - 1].column != 0)
        return ddl_unsupported(
            "cannot alter statistics on non-expression column %d of index \"%s\"", cmd->num,
            x->name);
    return STATUS_OK;
}

static status run_index_command(const struct ddl *d, struct index_desc *x,
                                const PgQuery__AlterTableCmd *cmd)
{
    switch (cmd->subtype) {
    case PG_QUERY__ALTER_TABLE_TYPE__AT_SetRelOptions:
        return options_set(d, cmd->def->list->items, cmd->def->list->n_items,
                           (enum option_owner)x->method, &x->options_text);
    case PG_QUERY__ALTER_TABLE_TYPE__AT_ResetRelOptions:
        return options_reset(d, cmd->def->list->items, cmd->def->list->n_items, &x->options_text);
    case PG_QUERY__ALTER_TABLE_TYPE__AT_SetTableSpace:
        return ddl_check_tablespace(cmd->name);
    case PG_QUERY__ALTER_TABLE_TYPE__AT_SetStatistics:
        return check_part_statistics(x, cmd);
    case PG_QUERY__ALTER_TABLE_TYPE__AT_ChangeOwner:
        return STATUS_OK;
    default:
        return status_detail(status_new(ST_WRONG_OBJECT_TYPE,
                                        "ALTER action cannot be performed on "
                                        "relation \"%s\"",
                                        x->name),
                             "This operation is not supported for indexes.");
    }
}

/* ALTER INDEX ... SET, and ALTER TABLE on the name of an index. */
static status alter_index(const struct ddl *d, const PgQuery__AlterTableStmt *s, bool *done)
{
    const struct table_desc *t;
    const char              *schema;
    size_t                   position;
    struct table_desc       *changed;
    struct alteration        al = {0};
    struct ddl               at_work = *d;

    *done = false;
    TRY_RETURN(ddl_schema_name(d, s->relation, &schema));
    TRY_RETURN(catalog_index_by_name_for_change(d->v, schema, s->relation->relname, &t, &position));
    if (t == NULL)
        return STATUS_OK;
    *done = true;
    if (s->cmds[0]->alter_table_cmd->subtype == PG_QUERY__ALTER_TABLE_TYPE__AT_AttachPartition)
        return partition_attach_index(d, t, position,
                                      s->cmds[0]->alter_table_cmd->def->partition_cmd->name);
    changed = table_desc_copy(d->a, t, 0);
    for (size_t i = 0; i < s->n_cmds; i++)
        TRY_RETURN(run_index_command(d, &changed->indexes[position], s->cmds[i]->alter_table_cmd));
    al.table = t->oid;
    al.before = t;
    al.computed = ARENA_ARRAY(d->a, struct expr *, COLUMNS_MAX);
    al.retyped = ARENA_ARRAY(d->a, bool, COLUMNS_MAX);
    at_work.alteration = &al;
    alter_add_step(&at_work, &(struct alter_step){.command = s->cmds[0]->alter_table_cmd});
    TRY_RETURN(shards_alter_index(&at_work, changed, position));
    return alter_finish(&at_work);
}

/* The name of the action in errors; "" where PostgreSQL's errors omit it too. */
static const char *action_name(PgQuery__AlterTableType type)
{
    static const struct {
        PgQuery__AlterTableType type;
        const char             *name;
    } names[] = {
        {PG_QUERY__ALTER_TABLE_TYPE__AT_AddColumn, " ADD COLUMN"},
        {PG_QUERY__ALTER_TABLE_TYPE__AT_DropColumn, " DROP COLUMN"},
        {PG_QUERY__ALTER_TABLE_TYPE__AT_AlterColumnType, " ALTER COLUMN ... SET DATA TYPE"},
        {PG_QUERY__ALTER_TABLE_TYPE__AT_ColumnDefault, " ALTER COLUMN ... SET DEFAULT"},
        {PG_QUERY__ALTER_TABLE_TYPE__AT_SetNotNull, " ALTER COLUMN ... SET NOT NULL"},
        {PG_QUERY__ALTER_TABLE_TYPE__AT_DropNotNull, " ALTER COLUMN ... DROP NOT NULL"},
        {PG_QUERY__ALTER_TABLE_TYPE__AT_DropExpression, " ALTER COLUMN ... DROP EXPRESSION"},
        {PG_QUERY__ALTER_TABLE_TYPE__AT_AddIdentity, " ALTER COLUMN ... ADD IDENTITY"},
        {PG_QUERY__ALTER_TABLE_TYPE__AT_SetIdentity, " ALTER COLUMN ... SET"},
        {PG_QUERY__ALTER_TABLE_TYPE__AT_DropIdentity, " ALTER COLUMN ... DROP IDENTITY"},
        {PG_QUERY__ALTER_TABLE_TYPE__AT_AddConstraint, " ADD CONSTRAINT"},
        {PG_QUERY__ALTER_TABLE_TYPE__AT_AlterConstraint, " ALTER CONSTRAINT"},
        {PG_QUERY__ALTER_TABLE_TYPE__AT_ValidateConstraint, " VALIDATE CONSTRAINT"},
        {PG_QUERY__ALTER_TABLE_TYPE__AT_DropConstraint, " DROP CONSTRAINT"},
        {PG_QUERY__ALTER_TABLE_TYPE__AT_SetLogged, " SET LOGGED"},
        {PG_QUERY__ALTER_TABLE_TYPE__AT_SetUnLogged, " SET UNLOGGED"},
        {PG_QUERY__ALTER_TABLE_TYPE__AT_EnableRowSecurity, " ENABLE ROW SECURITY"},
        {PG_QUERY__ALTER_TABLE_TYPE__AT_DisableRowSecurity, " DISABLE ROW SECURITY"},
        {PG_QUERY__ALTER_TABLE_TYPE__AT_ForceRowSecurity, " FORCE ROW SECURITY"},
        {PG_QUERY__ALTER_TABLE_TYPE__AT_NoForceRowSecurity, " NO FORCE ROW SECURITY"},
    };

    for (size_t i = 0; i < ARRAY_LEN(names); i++)
        if (names[i].type == type)
            return names[i].name;
    return "";
}

static bool suits_materialized(PgQuery__AlterTableType type)
{
    switch (type) {
    case PG_QUERY__ALTER_TABLE_TYPE__AT_SetStatistics:
    case PG_QUERY__ALTER_TABLE_TYPE__AT_SetOptions:
    case PG_QUERY__ALTER_TABLE_TYPE__AT_ResetOptions:
    case PG_QUERY__ALTER_TABLE_TYPE__AT_SetStorage:
    case PG_QUERY__ALTER_TABLE_TYPE__AT_SetCompression:
    case PG_QUERY__ALTER_TABLE_TYPE__AT_ClusterOn:
    case PG_QUERY__ALTER_TABLE_TYPE__AT_DropCluster:
    case PG_QUERY__ALTER_TABLE_TYPE__AT_SetAccessMethod:
    case PG_QUERY__ALTER_TABLE_TYPE__AT_SetTableSpace:
    case PG_QUERY__ALTER_TABLE_TYPE__AT_SetRelOptions:
    case PG_QUERY__ALTER_TABLE_TYPE__AT_ResetRelOptions:
    case PG_QUERY__ALTER_TABLE_TYPE__AT_ReplicaIdentity:
        return true;
    default:
        return false;
    }
}

static status refuse_kind(const struct table_desc *t, const PgQuery__AlterTableCmd *cmd)
{
    if (t->is_temporary && (cmd->subtype == PG_QUERY__ALTER_TABLE_TYPE__AT_SetLogged ||
                            cmd->subtype == PG_QUERY__ALTER_TABLE_TYPE__AT_SetUnLogged))
        return status_new(ST_INVALID_TABLE_DEFINITION,
                          "cannot change logged status of table \"%s\" because it is temporary",
                          t->name);
    if (t->kind == RELATION_VIEW &&
        (cmd->subtype == PG_QUERY__ALTER_TABLE_TYPE__AT_ColumnDefault ||
         cmd->subtype == PG_QUERY__ALTER_TABLE_TYPE__AT_SetRelOptions ||
         cmd->subtype == PG_QUERY__ALTER_TABLE_TYPE__AT_ResetRelOptions))
        return STATUS_OK;
    if (cmd->subtype == PG_QUERY__ALTER_TABLE_TYPE__AT_ChangeOwner ||
        (relation_is_materialized(t) ? suits_materialized(cmd->subtype)
                                     : t->kind == RELATION_TABLE))
        return STATUS_OK;
    if (t->kind == RELATION_SEQUENCE &&
        (cmd->subtype == PG_QUERY__ALTER_TABLE_TYPE__AT_SetLogged ||
         cmd->subtype == PG_QUERY__ALTER_TABLE_TYPE__AT_SetUnLogged))
        return STATUS_OK;
    return status_detail(status_new(ST_WRONG_OBJECT_TYPE,
                                    "ALTER action%s cannot be performed on relation \"%s\"",
                                    action_name(cmd->subtype), t->name),
                         "This operation is not supported for %ss.", relation_noun(t));
}

/* ---- passes ---- */

enum alter_pass constraint_pass(const PgQuery__Constraint *k)
{
    switch (k->contype) {
    case PG_QUERY__CONSTR_TYPE__CONSTR_PRIMARY:
    case PG_QUERY__CONSTR_TYPE__CONSTR_UNIQUE:
    case PG_QUERY__CONSTR_TYPE__CONSTR_EXCLUSION:
        return given(k->indexname) ? PASS_INDEX_CONSTRAINT : PASS_KEY;
    default:
        return PASS_OTHER_CONSTRAINT;
    }
}

static enum alter_pass command_pass(const PgQuery__AlterTableCmd *cmd)
{
    switch (cmd->subtype) {
    case PG_QUERY__ALTER_TABLE_TYPE__AT_SetExpression:
        return PASS_EXPRESSION;
    case PG_QUERY__ALTER_TABLE_TYPE__AT_DropColumn:
    case PG_QUERY__ALTER_TABLE_TYPE__AT_DropConstraint:
    case PG_QUERY__ALTER_TABLE_TYPE__AT_DropNotNull:
    case PG_QUERY__ALTER_TABLE_TYPE__AT_DropExpression:
    case PG_QUERY__ALTER_TABLE_TYPE__AT_DropIdentity:
        return PASS_DROP;
    case PG_QUERY__ALTER_TABLE_TYPE__AT_ColumnDefault:
        return cmd->def == NULL ? PASS_DROP : PASS_OTHER_CONSTRAINT;
    case PG_QUERY__ALTER_TABLE_TYPE__AT_AlterColumnType:
        return PASS_TYPE;
    case PG_QUERY__ALTER_TABLE_TYPE__AT_AddColumn:
        return PASS_ADD_COLUMN;
    case PG_QUERY__ALTER_TABLE_TYPE__AT_SetNotNull:
        return PASS_COLUMN_ATTRIBUTES;
    case PG_QUERY__ALTER_TABLE_TYPE__AT_AddConstraint:
        return constraint_pass(cmd->def->constraint);
    case PG_QUERY__ALTER_TABLE_TYPE__AT_AddIdentity:
        return PASS_OTHER_CONSTRAINT;
    default:
        return PASS_REST;
    }
}

/* Includes the step's effects on the table's children. */
static status run_step(const struct ddl *d, size_t *at)
{
    const struct alter_step  step = d->alteration->steps[*at];
    const struct table_desc *t;

    TRY_RETURN(hierarchy_lock(d->v, d->alteration->table, TABLE_LOCK_WRITE, &t));
    if (step.command != NULL && table_is_in_hierarchy(t))
        TRY_RETURN(alter_children_first(d, t, step.command));
    if (alter_step_adds_column(&step))
        TRY_RETURN(alter_add_columns(d, t, at));
    else if (step.command != NULL)
        TRY_RETURN(run_table_command(d, t, step.command));
    else
        TRY_RETURN(add_constraint(d, t, step.constraint, step.column));
    return t->hierarchy.child_count > 0 ? alter_children_after(d, t, step.command) : STATUS_OK;
}

/* Foreign keys compare two tables, so all tables get their new types first. */
static status follow_types(const struct ddl *d)
{
    const struct alter_group *group = d->alteration->group;
    struct ddl                one = *d;

    for (size_t i = 0; i < group->count; i++) {
        one.alteration = group->items[i];
        TRY_RETURN(alter_retype_texts(&one));
        TRY_RETURN(alter_check_keys(&one));
    }
    return STATUS_OK;
}

/* A step may add further steps for later passes. */
static status run_passes(const struct ddl *d)
{
    struct alteration *al = d->alteration;

    for (int pass = 0; pass < PASS_COUNT; pass++) {
        bool may_have_retyped = pass == PASS_TYPE;

        for (size_t i = 0; i < al->step_count; i++) {
            if ((int)al->steps[i].pass != pass)
                continue;
            may_have_retyped |= pass == PASS_EXPRESSION;
            TRY_RETURN(run_step(d, &i));
            txn_step_within_statement(d->c->txn);
        }
        if (may_have_retyped && memchr(al->retyped, 1, COLUMNS_MAX) != NULL)
            TRY_RETURN(follow_types(d));
    }
    return STATUS_OK;
}

static status alter(const struct ddl *d, const struct table_desc *t, const void *statement)
{
    const PgQuery__AlterTableStmt *s = statement;

    d->alteration->lets_writers_in = partition_lets_writers_in(d, s->cmds[0]->alter_table_cmd);
    for (size_t i = 0; i < s->n_cmds; i++) {
        const PgQuery__AlterTableCmd *cmd = s->cmds[i]->alter_table_cmd;

        TRY_RETURN(refuse_kind(t, cmd));
        if (cmd->subtype == PG_QUERY__ALTER_TABLE_TYPE__AT_AlterColumnType) {
            int16_t number;

            TRY_RETURN(alter_find_column(t, cmd->name, &number));
            TRY_RETURN(alter_prepare_children(d, t, cmd));
            TRY_RETURN(alter_prepare_type(d, number, cmd->def->column_def));
        }
        alter_add_step(d, &(struct alter_step){.pass = command_pass(cmd), .command = cmd});
    }
    return run_passes(d);
}

/* Adding foreign keys and validating constraints does not block readers. */
static enum table_lock_mode lock_mode_for(const PgQuery__AlterTableStmt *s)
{
    for (size_t i = 0; i < s->n_cmds; i++) {
        const PgQuery__AlterTableCmd *cmd = s->cmds[i]->alter_table_cmd;
        bool                          adds_foreign_key =
            cmd->subtype == PG_QUERY__ALTER_TABLE_TYPE__AT_AddConstraint &&
            cmd->def->constraint->contype == PG_QUERY__CONSTR_TYPE__CONSTR_FOREIGN;

        if (!adds_foreign_key && cmd->subtype != PG_QUERY__ALTER_TABLE_TYPE__AT_ValidateConstraint)
            return TABLE_LOCK_CHANGE;
    }
    return TABLE_LOCK_EXTEND;
}

status ddl_alter_table(const struct ddl *d, const PgQuery__AlterTableStmt *s)
{
    const struct table_desc *t;
    bool                     done = false;

    d->result->tag = s->objtype == PG_QUERY__OBJECT_TYPE__OBJECT_VIEW       ? "ALTER VIEW"
                     : s->objtype == PG_QUERY__OBJECT_TYPE__OBJECT_SEQUENCE ? "ALTER SEQUENCE"
                     : s->objtype == PG_QUERY__OBJECT_TYPE__OBJECT_MATVIEW
                         ? "ALTER MATERIALIZED VIEW"
                     : s->objtype == PG_QUERY__OBJECT_TYPE__OBJECT_INDEX ? "ALTER INDEX"
                                                                         : "ALTER TABLE";
    if (s->objtype == PG_QUERY__OBJECT_TYPE__OBJECT_INDEX) {
        TRY_RETURN(alter_index(d, s, &done));
        if (done)
            return STATUS_OK;
    }
    bool is_online = partition_lets_writers_in(d, s->cmds[0]->alter_table_cmd);

    TRY_RETURN(is_online ? partition_lock_online(d, s, &t)
                         : ddl_lock_relation(d, s->relation, ddl_wanted_kinds(s->objtype),
                                             s->missing_ok, lock_mode_for(s), &t));
    if (t == NULL)
        return STATUS_OK;
    if (t->hierarchy.child_count > 0 &&
        d->job != NULL) /* it has gained one since online_try() checked */
        return STATUS_NO_DATA;
    if (table_is_partitioned(t) &&
        !is_online) /* writers of its partitions lock it only for reading */
        TRY_RETURN(hierarchy_lock(d->v, t->oid, TABLE_LOCK_CHANGE, &t));
    TRY_RETURN(ddl_refuse_in_use(d, t, "ALTER TABLE"));
    return alter_run(d, t, !s->relation->inh, alter, s);
}

static status mark_index(const struct ddl *d, const struct table_desc *t, size_t position,
                         status (*mark)(struct txn *txn, slice start, slice end))
{
    SCOPED(buf) struct buf start = {0}, end = {0};

    buf_init(&start, NULL);
    buf_init(&end, NULL);
    key_append_index(&start, t->storage_id, t->indexes[position].key_id);
    key_append_prefix_end(&end, buf_slice(&start));
    return mark(d->c->txn, buf_slice(&start), buf_slice(&end));
}

status index_is_new(const struct ddl *d, const struct table_desc *t, size_t position)
{
    return mark_index(d, t, position, txn_mark_empty);
}

status index_is_private(const struct ddl *d, const struct table_desc *t, size_t position)
{
    return mark_index(d, t, position, txn_mark_private);
}
