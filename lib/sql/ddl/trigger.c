#include "sql/ddl/trigger.h"

#include "sql/bind/rewrite/trigger.h"
#include "sql/catalog/named/routine.h"
#include "sql/ddl/named/named.h"
#include "sql/ddl/privileges/policy.h"
#include "sql/ddl/view.h"
#include "sql/ddl/hierarchy/hierarchy.h"

/* ---- the list of a relation ---- */

/* Remove the trigger with that OID, and add `added` unless it is NULL. */
static void replace_trigger(const struct ddl *d, struct table_desc *t, uint32_t oid,
                            const struct trigger_desc *added)
{
    struct trigger_desc *list = ARENA_ARRAY(d->a, struct trigger_desc, t->trigger_count + 1);
    size_t               count = 0, at;

    for (size_t i = 0; i < t->trigger_count; i++)
        if (t->triggers[i].oid != oid)
            list[count++] = t->triggers[i];
    t->triggers = list;
    t->trigger_count = count + (added != NULL);
    if (added == NULL)
        return;
    for (at = count; at > 0 && strcmp(list[at - 1].name, added->name) > 0; at--)
        list[at] = list[at - 1];
    list[at] = *added;
}

void draft_put_trigger(const struct ddl *d, struct table_desc *t, const struct trigger_desc *g)
{
    replace_trigger(d, t, g->oid, g);
}

static status put_replaced(const struct ddl *d, const struct table_desc *before, uint32_t oid,
                           const struct trigger_desc *added)
{
    struct table_desc *t = table_desc_copy(d->a, before, 0);

    replace_trigger(d, t, oid, added);
    return catalog_put_table(d->v, t);
}

static status find_trigger(const struct table_desc *t, const char *name, struct trigger_desc *out)
{
    const struct trigger_desc *found = trigger_by_name(t, name);

    if (found == NULL)
        return status_new(ST_UNDEFINED_OBJECT, "trigger \"%s\" for table \"%s\" does not exist",
                          name, t->name);
    *out = *found;
    return STATUS_OK;
}

static status refuse_taken(const struct table_desc *t, const char *name)
{
    if (trigger_by_name(t, name) == NULL)
        return STATUS_OK;
    return status_new(ST_DUPLICATE_OBJECT, "trigger \"%s\" for relation \"%s\" already exists",
                      name, t->name);
}

/* ---- CREATE TRIGGER ---- */

static status may_add_trigger(const struct catalog_view *v, uint32_t role,
                              const struct table_desc *t, const char *index)
{
    (void)index;
    return access_check_relation(v, role, t, ACL_TRIGGER);
}

static status wrong_relation(const struct table_desc *t, const char *detail)
{
    return status_detail(
        status_new(ST_WRONG_OBJECT_TYPE, "\"%s\" is a %s", t->name, relation_noun(t)), "%s",
        detail);
}

static status check_relation(const struct table_desc *t, unsigned type)
{
    TRY_RETURN(ddl_check_kind(t, WANT_ANY));
    if (relation_is_materialized(t) || (t->kind != RELATION_TABLE && t->kind != RELATION_VIEW))
        return status_new(ST_WRONG_OBJECT_TYPE, "relation \"%s\" cannot have triggers", t->name);
    if (t->kind == RELATION_TABLE)
        return type & TRIGGER_INSTEAD ? wrong_relation(t, "Tables cannot have INSTEAD OF triggers.")
                                      : STATUS_OK;
    if ((type & (TRIGGER_ROW | TRIGGER_INSTEAD)) == TRIGGER_ROW)
        return wrong_relation(t, "Views cannot have row-level BEFORE or AFTER triggers.");
    return type & TRIGGER_TRUNCATE ? wrong_relation(t, "Views cannot have TRUNCATE triggers.")
                                   : STATUS_OK;
}

static status check_form(const PgQuery__CreateTrigStmt *s, unsigned type)
{
    if (s->row && (type & TRIGGER_TRUNCATE) != 0)
        return ddl_unsupported("TRUNCATE FOR EACH ROW triggers are not supported");
    if ((type & TRIGGER_INSTEAD) == 0)
        return STATUS_OK;
    if (!s->row)
        return ddl_unsupported("INSTEAD OF triggers must be FOR EACH ROW");
    if (s->when_clause != NULL)
        return ddl_unsupported("INSTEAD OF triggers cannot have WHEN conditions");
    return s->n_columns > 0 ? ddl_unsupported("INSTEAD OF triggers cannot have column lists")
                            : STATUS_OK;
}

static status check_transitions(const struct table_desc *t, const struct trigger_desc *g)
{
    unsigned events = g->type & TRIGGER_EVENTS;

    if (t->kind == RELATION_VIEW)
        return wrong_relation(t, "Triggers on views cannot have transition tables.");
    if ((g->type & TRIGGER_ROW) != 0 && (table_is_partitioned(t) || t->hierarchy.parent_count > 0))
        return ddl_unsupported("ROW triggers with transition tables are not supported on %s",
                               table_is_partitioned(t)     ? "partitioned tables"
                               : t->hierarchy.is_partition ? "partitions"
                                                           : "inheritance children");
    if ((g->type & TRIGGER_BEFORE) != 0)
        return ddl_invalid_object(
            "transition table name can only be specified for an AFTER trigger");
    if ((events & TRIGGER_TRUNCATE) != 0)
        return ddl_unsupported("TRUNCATE triggers with transition tables are not supported");
    if ((events & (events - 1)) != 0)
        return ddl_unsupported(
            "transition tables cannot be specified for triggers with more than one event");
    return g->column_count > 0
               ? ddl_unsupported(
                     "transition tables cannot be specified for triggers with column lists")
               : STATUS_OK;
}

static status add_transition(const struct table_desc *t, const PgQuery__TriggerTransition *r,
                             struct trigger_desc *g)
{
    const char **name = r->is_new ? &g->new_table : &g->old_table;

    if (!r->is_table)
        return status_hint(
            ddl_unsupported("ROW variable naming in the REFERENCING clause is not supported"),
            "Use OLD TABLE or NEW TABLE for naming transition tables.");
    TRY_RETURN(check_transitions(t, g));
    if ((g->type & (r->is_new ? TRIGGER_DELETE : TRIGGER_INSERT)) != 0)
        return ddl_invalid_object(
            r->is_new ? "NEW TABLE can only be specified for an INSERT or UPDATE trigger"
                      : "OLD TABLE can only be specified for a DELETE or UPDATE trigger");
    if (*name != NULL)
        return ddl_invalid_object(r->is_new ? "NEW TABLE cannot be specified multiple times"
                                            : "OLD TABLE cannot be specified multiple times");
    *name = r->name;
    return g->old_table != NULL && g->new_table != NULL && ddl_equal(g->old_table, g->new_table)
               ? ddl_invalid_object("OLD TABLE name and NEW TABLE name cannot be the same")
               : STATUS_OK;
}

static status set_columns(const struct ddl *d, const PgQuery__CreateTrigStmt *s,
                          const struct table_desc *t, struct trigger_desc *g)
{
    g->columns = ARENA_ARRAY(d->a, int16_t, s->n_columns + 1);
    for (size_t i = 0; i < s->n_columns; i++) {
        const char               *name = ddl_node_string(s->columns[i]);
        const struct column_desc *column = table_column_by_name(t, name);

        if (column == NULL)
            return status_new(ST_UNDEFINED_COLUMN,
                              "column \"%s\" of relation \"%s\" does not exist", name, t->name);
        if (trigger_uses_column(t, g, column->number))
            return status_new(ST_DUPLICATE_COLUMN, "column \"%s\" specified more than once", name);
        g->columns[g->column_count++] = column->number;
    }
    return STATUS_OK;
}

/* Find the function without arguments. *oid is 0 if there is none. */
static status find_function(const struct ddl *d, struct written_name name, uint32_t *oid,
                            uint32_t *result_type)
{
    size_t                        count;
    const struct function *const *builtin = functions_by_name(slice_cstr(name.name), &count);
    struct routines               found;

    *oid = 0;
    TRY_RETURN(catalog_find_routines(d->v, d->a, name.schema, name.name, &found));
    for (size_t i = 0; i < count && *oid == 0; i++) {
        if (builtin[i]->arg_count == 0 &&
            catalog_builtin_is_in(d->v, builtin[i]->oid, name.schema)) {
            *oid = builtin[i]->oid;
            *result_type = builtin[i]->result_type;
        }
    }
    for (size_t i = 0; i < found.count && (*oid == 0 || found.items[i].rank < found.builtin_rank);
         i++) {
        const struct routine_desc *r = found.items[i].named->routine;

        if (r->arg_count == 0) {
            *oid = found.items[i].named->oid;
            *result_type = r->result_type;
            break;
        }
    }
    return STATUS_OK;
}

status trigger_find_function(const struct ddl *d, PgQuery__Node *const *parts, size_t count,
                             uint32_t type, uint32_t *oid)
{
    struct written_name name = name_of_parts(parts, count);
    const char         *written =
        name.schema != NULL ? arena_printf(d->a, "%s.%s", name.schema, name.name) : name.name;
    uint32_t result_type = 0;

    TRY_RETURN(find_function(d, name, oid, &result_type));
    if (*oid == 0)
        return status_new(ST_UNDEFINED_FUNCTION, "function %s() does not exist", written);
    TRY_RETURN(access_check_function(d->v, d->c->user_oid, *oid));
    return result_type == type
               ? STATUS_OK
               : status_new(ST_INVALID_OBJECT_DEFINITION, "function %s must return type %s",
                            written, type_by_oid(type)->name);
}

static status set_function(const struct ddl *d, const PgQuery__CreateTrigStmt *s,
                           struct trigger_desc *g)
{
    TRY_RETURN(trigger_find_function(d, s->funcname, s->n_funcname, OID_TRIGGER, &g->function_oid));
    if (s->n_args > INT16_MAX)
        return status_new(ST_TOO_MANY_ARGUMENTS, "trigger has %zu arguments, maximum is %d",
                          s->n_args, INT16_MAX);
    g->arguments = ARENA_ARRAY(d->a, const char *, s->n_args + 1);
    for (; g->argument_count < s->n_args; g->argument_count++)
        g->arguments[g->argument_count] = ddl_node_string(s->args[g->argument_count]);
    return STATUS_OK;
}

static status set_constraint(const struct ddl *d, const PgQuery__CreateTrigStmt *s,
                             const struct table_desc *t, struct trigger_desc *g)
{
    const struct table_desc *from;

    if (s->replace)
        return ddl_unsupported("CREATE OR REPLACE CONSTRAINT TRIGGER is not supported");
    if (draft_constraint(t, g->name) >= 0)
        return status_new(ST_DUPLICATE_OBJECT,
                          "constraint \"%s\" for relation \"%s\" already exists", g->name, t->name);
    if (s->constrrel != NULL) {
        TRY_RETURN(ddl_guarded_relation(d, s->constrrel, TABLE_LOCK_READ, may_add_trigger, &from));
        g->from_table_oid = from->oid;
    }
    g->deferrable = s->deferrable;
    g->initially_deferred = s->initdeferred;
    return catalog_new_oid(d->v, &g->constraint_oid);
}

static status set_identity(const struct ddl *d, const PgQuery__CreateTrigStmt *s,
                           const struct table_desc *t, struct trigger_desc *g)
{
    const struct trigger_desc *before = s->replace ? trigger_by_name(t, g->name) : NULL;

    if (before == NULL) {
        TRY_RETURN(refuse_taken(t, g->name));
        return catalog_new_oid(d->v, &g->oid);
    }
    if (before->constraint_oid != 0)
        return status_new(ST_DUPLICATE_OBJECT,
                          "trigger \"%s\" for relation \"%s\" is a constraint trigger", g->name,
                          t->name);
    if (before->parent_oid != 0)
        return status_new(ST_DUPLICATE_OBJECT,
                          "trigger \"%s\" for relation \"%s\" is an internal or a child trigger",
                          g->name, t->name);
    if (table_is_partitioned(t) && (g->type & TRIGGER_ROW) == 0) /* remove it from the partitions */
        TRY_RETURN(drop_items(d, &(struct drop_item){DROP_TRIGGER, t->oid, before->oid}, 1, false));
    g->oid = before->oid;
    g->comment = before->comment;
    return STATUS_OK;
}

status ddl_create_trigger(const struct ddl *d, const PgQuery__CreateTrigStmt *s)
{
    struct trigger_desc      g = {.name = s->trigname, .firing = RULE_AT_ORIGIN};
    const struct table_desc *t;
    struct query            *q;

    g.type = (unsigned)(s->timing | s->events) | (s->row ? TRIGGER_ROW : TRIGGER_STATEMENT);
    TRY_RETURN(ddl_guarded_relation(d, s->relation, TABLE_LOCK_CHANGE, may_add_trigger, &t));
    TRY_RETURN(check_relation(t, g.type));
    TRY_RETURN(check_form(s, g.type));
    TRY_RETURN(set_columns(d, s, t, &g));
    for (size_t i = 0; i < s->n_transition_rels; i++)
        TRY_RETURN(add_transition(t, s->transition_rels[i]->trigger_transition, &g));
    if (s->when_clause != NULL) {
        TRY_RETURN(bind_trigger_node(d->c, d->a, s->when_clause, d->text, t, g.type, &q));
        TRY_RETURN(query_store(d, q, &g.condition));
    }
    TRY_RETURN(set_function(d, s, &g));
    TRY_RETURN(set_identity(d, s, t, &g));
    if (s->isconstraint)
        TRY_RETURN(set_constraint(d, s, t, &g));
    TRY_RETURN(put_replaced(d, t, g.oid, &g));
    return partition_give_trigger(d, t, &g, s->replace, 0);
}

/* ---- the other statements ---- */

status ddl_rename_trigger(const struct ddl *d, const PgQuery__RenameStmt *s)
{
    const struct table_desc *t;
    struct trigger_desc      g = {0};

    d->result->tag = "ALTER TRIGGER";
    TRY_RETURN(ddl_relation(d, s->relation, WANT_TABLE | WANT_VIEW, false, &t));
    TRY_RETURN(find_trigger(t, s->subname, &g));
    if (g.parent_oid != 0)
        return status_hint(
            ddl_unsupported("cannot rename trigger \"%s\" on table \"%s\"", g.name, t->name),
            "Rename the trigger on the partitioned table \"%s\" instead.",
            partition_parent(d->v, t)->name);
    if (ddl_equal(s->subname, s->newname))
        return STATUS_OK;
    TRY_RETURN(refuse_taken(t, s->newname));
    g.name = s->newname;
    TRY_RETURN(put_replaced(d, t, g.oid, &g));
    return partition_follow(d, t->oid, g.oid, false);
}

status ddl_drop_trigger(const struct ddl *d, const PgQuery__DropStmt *s)
{
    const struct table_desc *t;
    struct trigger_desc      g = {0};
    const char              *name;

    d->result->tag = "DROP TRIGGER";
    TRY_RETURN(ddl_part_of_relation(d, s->objects[0]->list, s->missing_ok, &t, &name));
    if (t == NULL)
        return STATUS_OK;
    if (s->missing_ok && trigger_by_name(t, name) == NULL) {
        ddl_notice(d, status_new(ST_SUCCESS,
                                 "trigger \"%s\" for relation \"%s\" does not exist, skipping",
                                 name, t->name));
        return STATUS_OK;
    }
    TRY_RETURN(find_trigger(t, name, &g));
    if (g.parent_oid != 0)
        return status_hint(
            status_new(
                ST_DEPENDENT_OBJECTS,
                "cannot drop trigger %s on table %s because trigger %s on table %s requires it",
                name, t->name, name, partition_parent(d->v, t)->name),
            "You can drop trigger %s on table %s instead.", name, partition_parent(d->v, t)->name);
    return drop_items(d, &(struct drop_item){DROP_TRIGGER, t->oid, g.oid}, 1, false);
}

status ddl_comment_on_trigger(const struct ddl *d, const PgQuery__CommentStmt *s)
{
    const struct table_desc *t;
    struct trigger_desc      g = {0};
    const char              *name;

    TRY_RETURN(ddl_part_of_relation(d, s->object->list, false, &t, &name));
    TRY_RETURN(find_trigger(t, name, &g));
    g.comment = cstr_or_null(s->comment);
    return put_replaced(d, t, g.oid, &g);
}

status trigger_switch(const struct ddl *d, struct table_desc *t, const char *name,
                      enum rule_firing firing)
{
    struct trigger_desc *list = ARENA_ARRAY(d->a, struct trigger_desc, t->trigger_count + 1);

    if (name != NULL)
        TRY_RETURN(find_trigger(t, name, list));
    for (size_t i = 0; i < t->trigger_count; i++) {
        list[i] = t->triggers[i];
        if (name == NULL || ddl_equal(list[i].name, name))
            list[i].firing = firing;
    }
    t->triggers = list;
    return STATUS_OK;
}

status trigger_remove(const struct ddl *d, uint32_t table, uint32_t trigger)
{
    const struct table_desc *t;

    TRY_RETURN(catalog_table_by_oid_for_change(d->v, table, &t));
    return t != NULL && trigger_by_oid(t, trigger) != NULL ? put_replaced(d, t, trigger, NULL)
                                                           : STATUS_OK;
}
