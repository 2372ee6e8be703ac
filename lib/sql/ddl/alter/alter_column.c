/* ALTER TABLE: adding, dropping and changing columns. */
#include "sql/bind/expressions/collate.h"
#include "sql/catalog/cache/recovery.h"
#include "sql/catalog/primary_key.h"
#include "sql/ddl/alter/alter.h"
#include "sql/ddl/events/notes.h"
#include "sql/ddl/regional_by_row.h"

#include "sql/bind/default.h"
#include "sql/ddl/view.h"
#include "sql/eval/eval.h"
#include "sql/types/user.h"
#include "sql/ddl/hierarchy/hierarchy.h"

status alter_find_column(const struct table_desc *t, const char *name, int16_t *number)
{
    const struct column_desc *c = table_column_by_name(t, name);

    if (c == NULL && column_is_system(name))
        return ddl_unsupported("cannot alter system column \"%s\"", name);
    if (c == NULL)
        return status_new(ST_UNDEFINED_COLUMN, "column \"%s\" of relation \"%s\" does not exist",
                          name, t->name);
    *number = c->number;
    return STATUS_OK;
}

/* ---- ADD COLUMN ---- */

static status rewrite_for_default(const struct ddl *d, struct table_desc *t)
{
    ddl_events_note_rewrite(d, t, REWRITE_FOR_DEFAULT);
    return alter_new_storage(d, t);
}

/* The default for existing rows. If it is the same for all rows, it is stored in the descriptor and
 * needs no rewrite. Otherwise it is an expression to compute for each row. */
static status default_for_rows(const struct ddl *d, struct table_desc *t, struct column_desc *c)
{
    const struct type     *type = type_by_oid(c->type);
    SCOPED(buf) struct buf text = {0};
    struct sql_context     stored = *d->c;
    struct expr           *e;
    datum                  v;
    bool                   null;

    if (c->default_text == NULL && type->kind != TYPE_DOMAIN)
        return STATUS_OK;
    if (c->generated_stored) /* computed after the rest of the row */
        return rewrite_for_default(d, t);
    TRY_RETURN(bind_default_value(d->c, d->a, c, &e));
    d->alteration->computed[c->number - 1] = e;
    /* ALTER DOMAIN and ALTER TYPE would make the text of such a value unreadable. */
    if (expr_volatility(e) == VOLATILITY_VOLATILE ||
        (type_oid_is_user(c->type) && type_by_oid(user_type_element(c->type))->kind != TYPE_ENUM))
        return rewrite_for_default(d, t);
    TRY_RETURN(collate_expression(d->c, d->a, e));
    TRY_RETURN(eval_constant(d->c, d->a, e, &v, &null));
    if (null)
        return STATUS_OK;
    buf_init(&text, NULL);
    stored.settings.is_for_storage = true;
    TRY_RETURN(type->output(&stored, type, v, &text));
    c->missing_text = arena_strdup(d->a, buf_cstr(&text));
    return STATUS_OK;
}

status alter_fill_column(const struct ddl *d, struct table_desc *t, struct column_desc *c)
{
    bool may_have_lost_columns;

    TRY_RETURN(catalog_storage_is_unverified(d->v, t, &may_have_lost_columns));
    if (may_have_lost_columns)
        TRY_RETURN(alter_new_storage(d, t));
    TRY_RETURN(default_for_rows(d, t, c));
    d->alteration->null_check |= c->not_null && c->missing_text == NULL;
    return STATUS_OK;
}

static status add_column(const struct ddl *d, struct table_desc *t,
                         const PgQuery__AlterTableCmd *cmd)
{
    struct pending       pending = {0};
    struct column_extras extras;

    if (table_column_by_name(t, cmd->def->column_def->colname) != NULL) {
        if (!cmd->missing_ok)
            return status_new(ST_DUPLICATE_COLUMN,
                              "column \"%s\" of relation \"%s\" already exists",
                              cmd->def->column_def->colname, t->name);
        ddl_notice(d, status_new(ST_DUPLICATE_COLUMN,
                                 "column \"%s\" of relation \"%s\" already exists, skipping",
                                 cmd->def->column_def->colname, t->name));
        return STATUS_OK;
    }
    TRY_RETURN(column_define(d, t, cmd->def->column_def, &pending, &extras));
    TRY_RETURN(column_finish(d, t, (int16_t)t->column_count, &extras));
    TRY_RETURN(alter_fill_column(d, t, &t->columns[t->column_count - 1]));
    for (size_t i = 0; i < pending.count; i++)
        alter_add_step(d, &(struct alter_step){.pass = constraint_pass(pending.items[i].node),
                                               .constraint = pending.items[i].node,
                                               .column = pending.items[i].column});
    return sql_maybe_yield(d->c);
}

status alter_add_columns(const struct ddl *d, const struct table_desc *before, size_t *at)
{
    const struct alteration *al = d->alteration;
    enum alter_pass          pass = al->steps[*at].pass;
    struct table_desc       *t = table_desc_copy(d->a, before, 1);

    for (size_t i = *at; i < al->step_count; i++) {
        if (al->steps[i].pass != pass)
            continue;
        if (!alter_step_adds_column(&al->steps[i]))
            break;
        TRY_RETURN(add_column(d, t, al->steps[i].command));
        *at = i;
    }
    return t->column_count > before->column_count ? catalog_put_table(d->v, t) : STATUS_OK;
}

/* ---- DROP COLUMN ---- */

static status drop_column(const struct ddl *d, const struct table_desc *t,
                          const PgQuery__AlterTableCmd *cmd)
{
    const struct column_desc *c = table_column_by_name(t, cmd->name);
    struct drop_item          item = {.kind = DROP_COLUMN, .oid = t->oid};

    if (c == NULL) {
        int16_t ignored;

        if (!cmd->missing_ok || column_is_system(cmd->name))
            return alter_find_column(t, cmd->name, &ignored);
        ddl_notice(d, status_new(ST_SUCCESS,
                                 "column \"%s\" of relation \"%s\" does not exist, skipping",
                                 cmd->name, t->name));
        return STATUS_OK;
    }
    item.sub = (uint32_t)c->number;
    return alter_drop_inherited(d, t, item, cmd->behavior == PG_QUERY__DROP_BEHAVIOR__DROP_CASCADE);
}

/* ---- NOT NULL and defaults ---- */

static status set_not_null(const struct ddl *d, struct table_desc *t, int16_t number)
{
    if (t->columns[number - 1].not_null)
        return STATUS_OK;
    t->columns[number - 1].not_null = true;
    d->alteration->null_check = true;
    return catalog_put_table(d->v, t);
}

static status drop_not_null(const struct ddl *d, struct table_desc *t, int16_t number)
{
    struct column_desc *c = &t->columns[number - 1];

    if (c->identity != IDENTITY_NONE)
        return status_new(ST_SYNTAX_ERROR, "column \"%s\" of relation \"%s\" is an identity column",
                          c->name, t->name);
    for (size_t i = 0; i < t->index_count; i++) {
        const struct index_desc *x = &t->indexes[i];
        bool                     is_primary = x->oid == primary_key_index(t);

        if (!is_primary && x->oid != t->replica_index_oid)
            continue;
        for (size_t k = 0; k < x->part_count; k++)
            if (x->parts[k].column == number)
                return status_new(ST_INVALID_TABLE_DEFINITION, "column \"%s\" is in %s", c->name,
                                  is_primary ? "a primary key" : "index used as replica identity");
    }
    TRY_RETURN(by_row_keep_column(t, number, "drop NOT NULL of"));
    c->not_null = false;
    return catalog_put_table(d->v, t);
}

static status change_default(const struct ddl *d, struct table_desc *t, int16_t number,
                             const PgQuery__AlterTableCmd *cmd)
{
    const struct column_desc *c = &t->columns[number - 1];

    if (c->identity != IDENTITY_NONE) {
        status st =
            status_new(ST_SYNTAX_ERROR, "column \"%s\" of relation \"%s\" is an identity column",
                       c->name, t->name);

        return cmd->def != NULL
                   ? st
                   : status_hint(st, "Use ALTER TABLE ... ALTER COLUMN ... DROP IDENTITY instead.");
    }
    if (c->generated_stored)
        return status_new(ST_SYNTAX_ERROR, "column \"%s\" of relation \"%s\" is a generated column",
                          c->name, t->name);
    TRY_RETURN(column_set_default(d, t, number, cmd->def));
    return catalog_put_table(d->v, t);
}

static status drop_expression(const struct ddl *d, struct table_desc *t, int16_t number,
                              bool missing_ok)
{
    struct column_desc *c = &t->columns[number - 1];

    if (!c->generated_stored) {
        if (!missing_ok)
            return status_new(ST_WRONG_STATE,
                              "column \"%s\" of relation \"%s\" is not a stored generated column",
                              c->name, t->name);
        ddl_notice(d, status_new(ST_SUCCESS,
                                 "column \"%s\" of relation \"%s\" is not a stored "
                                 "generated column, skipping",
                                 c->name, t->name));
        return STATUS_OK;
    }
    c->generated_stored = false;
    c->default_text = c->context = NULL;
    return catalog_put_table(d->v, t);
}

/* ---- identity ---- */

static status add_identity(const struct ddl *d, struct table_desc *t, int16_t number,
                           const PgQuery__AlterTableCmd *cmd)
{
    const PgQuery__Constraint *k = cmd->def->constraint;
    struct column_desc        *c = &t->columns[number - 1];
    struct column_extras       extras = {.identity = k};

    TRY_RETURN(column_refuse_identity_type(c));
    if (!c->not_null)
        return status_new(ST_WRONG_STATE,
                          "column \"%s\" of relation \"%s\" must be declared NOT "
                          "NULL before identity can be added",
                          c->name, t->name);
    if (c->identity != IDENTITY_NONE)
        return status_new(ST_WRONG_STATE,
                          "column \"%s\" of relation \"%s\" is already an identity column", c->name,
                          t->name);
    if (c->default_text != NULL)
        return status_new(ST_WRONG_STATE,
                          "column \"%s\" of relation \"%s\" already has a default value", c->name,
                          t->name);
    c->identity = k->generated_when[0];
    TRY_RETURN(column_finish(d, t, number, &extras));
    return catalog_put_table(d->v, t);
}

static status not_identity(const struct ddl *d, const struct table_desc *t,
                           const struct column_desc *c, bool missing_ok)
{
    if (!missing_ok)
        return status_new(ST_WRONG_STATE,
                          "column \"%s\" of relation \"%s\" is not an identity column", c->name,
                          t->name);
    ddl_notice(d, status_new(ST_SUCCESS,
                             "column \"%s\" of relation \"%s\" is not an identity column, skipping",
                             c->name, t->name));
    return STATUS_OK;
}

/* SET GENERATED ..., SET with sequence options, and RESTART. Only the first changes the column. */
static status set_identity(const struct ddl *d, struct table_desc *t, int16_t number,
                           const PgQuery__AlterTableCmd *cmd)
{
    struct column_desc      *c = &t->columns[number - 1];
    const PgQuery__List     *list = cmd->def->list;
    PgQuery__Node          **options = ARENA_ARRAY(d->a, PgQuery__Node *, list->n_items + 1);
    const struct table_desc *sequence;
    struct table_desc       *copy;
    size_t                   count = 0;

    if (c->identity == IDENTITY_NONE)
        return not_identity(d, t, c, false);
    for (size_t i = 0; i < list->n_items; i++) {
        const PgQuery__DefElem *e = list->items[i]->def_elem;
        int64_t                 kind;

        if (!ddl_equal(e->defname, "generated")) {
            options[count++] = list->items[i];
            continue;
        }
        TRY_RETURN(defelem_int64(d, e, &kind));
        c->identity = (char)kind;
    }
    TRY_RETURN(catalog_put_table(d->v, t));
    TRY_RETURN(catalog_table_by_oid_for_change(d->v, c->sequence_oid, &sequence));
    if (sequence == NULL || count == 0)
        return STATUS_OK;
    copy = table_desc_copy(d->a, sequence, 0);
    TRY_RETURN(sequence_apply_options(d, copy, options, count, false));
    return catalog_put_table(d->v, copy);
}

status alter_drop_identity(const struct ddl *d, struct table_desc *t, int16_t number,
                           bool missing_ok)
{
    struct column_desc *c = &t->columns[number - 1];
    struct drop_item    item = {.kind = DROP_RELATION, .oid = c->sequence_oid};

    if (c->identity == IDENTITY_NONE)
        return not_identity(d, t, c, missing_ok);
    c->identity = IDENTITY_NONE;
    c->default_text = NULL;
    c->default_sequence_oid = 0;
    c->sequence_oid = 0;
    TRY_RETURN(catalog_put_table(d->v, t));
    return drop_items(d, &item, 1, false);
}

/* ---- settings that are validated but have no effect ---- */

static status check_setting(const struct ddl *d, const struct column_desc *c,
                            const PgQuery__AlterTableCmd *cmd)
{
    const char *text = cmd->def != NULL ? ddl_node_string(cmd->def) : "";

    if (cmd->subtype == PG_QUERY__ALTER_TABLE_TYPE__AT_SetStatistics) {
        int target = cmd->def != NULL && cmd->def->node_case == PG_QUERY__NODE__NODE_INTEGER
                         ? cmd->def->integer->ival
                         : 0;

        return target < -1 ? status_new(ST_INVALID_PARAMETER_VALUE,
                                        "statistics target %d is too low", target)
                           : STATUS_OK;
    }
    return column_check_compression(d, c, text);
}

/* The table is rewritten, and the constraints on the column are checked as after a change of type. */
static status set_expression(const struct ddl *d, struct table_desc *t, int16_t number,
                             const PgQuery__Node *expression)
{
    const struct column_desc *c = &t->columns[number - 1];

    if (!c->generated_stored)
        return status_new(ST_WRONG_STATE,
                          "column \"%s\" of relation \"%s\" is not a generated column", c->name,
                          t->name);
    TRY_RETURN(column_finish(d, t, number,
                             &(struct column_extras){.default_ = expression, .generated = true}));
    d->alteration->computed[number - 1] = expr_new(d->a, EXPR_DEFAULT, c->type, c->typmod, -1);
    d->alteration->retyped[number - 1] = true;
    TRY_RETURN(rewrite_for_default(d, t));
    return catalog_put_table(d->v, t);
}

static status change_options(const struct ddl *d, struct table_desc *t, struct column_desc *c,
                             const PgQuery__AlterTableCmd *cmd)
{
    const PgQuery__List *list = cmd->def->list;

    if (cmd->subtype == PG_QUERY__ALTER_TABLE_TYPE__AT_SetOptions)
        TRY_RETURN(options_set(d, list->items, list->n_items, OPTIONS_OF_COLUMN, &c->options));
    else
        TRY_RETURN(options_reset(d, list->items, list->n_items, &c->options));
    return catalog_put_table(d->v, t);
}

/* ---- dispatch ---- */

static status change_column(const struct ddl *d, const struct table_desc *before, int16_t number,
                            const PgQuery__AlterTableCmd *cmd)
{
    struct table_desc *t = table_desc_copy(d->a, before, 0);

    switch (cmd->subtype) {
    case PG_QUERY__ALTER_TABLE_TYPE__AT_SetExpression:
        return set_expression(d, t, number, cmd->def);
    case PG_QUERY__ALTER_TABLE_TYPE__AT_ColumnDefault:
        return change_default(d, t, number, cmd);
    case PG_QUERY__ALTER_TABLE_TYPE__AT_SetNotNull:
        return set_not_null(d, t, number);
    case PG_QUERY__ALTER_TABLE_TYPE__AT_DropNotNull:
        return drop_not_null(d, t, number);
    case PG_QUERY__ALTER_TABLE_TYPE__AT_DropExpression:
        return drop_expression(d, t, number, cmd->missing_ok);
    case PG_QUERY__ALTER_TABLE_TYPE__AT_AlterColumnType:
        return alter_type(d, before, number, cmd->def->column_def);
    case PG_QUERY__ALTER_TABLE_TYPE__AT_AddIdentity:
        return add_identity(d, t, number, cmd);
    case PG_QUERY__ALTER_TABLE_TYPE__AT_SetIdentity:
        return set_identity(d, t, number, cmd);
    case PG_QUERY__ALTER_TABLE_TYPE__AT_DropIdentity:
        return alter_drop_identity(d, t, number, cmd->missing_ok);
    case PG_QUERY__ALTER_TABLE_TYPE__AT_SetStorage:
        TRY_RETURN(column_set_storage(d, &t->columns[number - 1], ddl_node_string(cmd->def)));
        return catalog_put_table(d->v, t);
    case PG_QUERY__ALTER_TABLE_TYPE__AT_SetStatistics:
    case PG_QUERY__ALTER_TABLE_TYPE__AT_SetCompression:
        TRY_RETURN(check_setting(d, &t->columns[number - 1], cmd));
        ddl_notice(
            d, status_new(ST_SUCCESS, "this setting of column \"%s\" has no effect", cmd->name));
        return STATUS_OK;
    case PG_QUERY__ALTER_TABLE_TYPE__AT_SetOptions:
    case PG_QUERY__ALTER_TABLE_TYPE__AT_ResetOptions:
        return change_options(d, t, &t->columns[number - 1], cmd);
    default:
        return ddl_missing_change(cmd->subtype);
    }
}

status alter_column(const struct ddl *d, const struct table_desc *t,
                    const PgQuery__AlterTableCmd *cmd)
{
    int16_t number;

    if (cmd->subtype == PG_QUERY__ALTER_TABLE_TYPE__AT_DropColumn)
        return drop_column(d, t, cmd);
    if (!given(cmd->name))
        return ddl_missing_change(cmd->subtype);
    TRY_RETURN(alter_find_column(t, cmd->name, &number));
    return change_column(d, t, number, cmd);
}
