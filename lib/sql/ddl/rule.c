#include "sql/ddl/rule.h"

#include "sql/bind/rewrite/rule.h"
#include "sql/catalog/search.h"
#include "sql/ddl/privileges/policy.h"
#include "sql/ddl/view.h"
#include "sql/types/text/keywords.h"

static const char VIEW_RULE[] = "_RETURN";

/* Remove the rule with that OID from a draft, and add `added` unless it is NULL. */
static void replace_rule(const struct ddl *d, struct table_desc *t, uint32_t oid,
                         const struct rule_desc *added)
{
    struct rule_desc *rules = ARENA_ARRAY(d->a, struct rule_desc, t->rule_count + 1);
    size_t            count = 0, at;

    for (size_t i = 0; i < t->rule_count; i++)
        if (t->rules[i].oid != oid)
            rules[count++] = t->rules[i];
    t->rules = rules;
    t->rule_count = count + (added != NULL);
    if (added == NULL)
        return;
    for (at = count; at > 0 && strcmp(rules[at - 1].name, added->name) > 0; at--)
        rules[at] = rules[at - 1];
    rules[at] = *added;
}

static status put_replaced(const struct ddl *d, const struct table_desc *before, uint32_t oid,
                           const struct rule_desc *added)
{
    struct table_desc *t = table_desc_copy(d->a, before, 0);

    replace_rule(d, t, oid, added);
    return catalog_put_table(d->v, t);
}

static bool is_view_rule(const struct table_desc *t, const char *name)
{
    return t->view_text != NULL && ddl_equal(name, VIEW_RULE);
}

static status find_rule(const struct table_desc *t, const char *name, struct rule_desc *out)
{
    const struct rule_desc *found = rule_by_name(t, name);

    if (is_view_rule(t, name))
        return status_new(ST_INVALID_OBJECT_DEFINITION,
                          "rule \"%s\" is the query of view \"%s\", and cannot be changed", name,
                          t->name);
    if (found == NULL)
        return status_new(ST_UNDEFINED_OBJECT, "rule \"%s\" for relation \"%s\" does not exist",
                          name, t->name);
    *out = *found;
    return STATUS_OK;
}

static status refuse_taken(const struct table_desc *t, const char *name)
{
    if (rule_by_name(t, name) != NULL || is_view_rule(t, name))
        return status_new(ST_DUPLICATE_OBJECT, "rule \"%s\" for relation \"%s\" already exists",
                          name, t->name);
    if (ddl_equal(name, VIEW_RULE))
        return status_new(ST_INVALID_OBJECT_DEFINITION,
                          "non-view rule for \"%s\" must not be named \"%s\"", t->name, name);
    return STATUS_OK;
}

status ddl_create_rule(const struct ddl *d, const PgQuery__RuleStmt *s)
{
    const struct table_desc *t;
    struct query            *q;
    struct rule_desc         r = {.name = s->rulename, .firing = RULE_AT_ORIGIN};

    TRY_RETURN(ddl_relation(d, s->relation, WANT_TABLE | WANT_VIEW | WANT_MATERIALIZED, false, &t));
    if (relation_is_materialized(t))
        return status_new(ST_FEATURE_NOT_SUPPORTED,
                          "rules on materialized views are not supported");
    if (s->event == PG_QUERY__CMD_TYPE__CMD_SELECT)
        return status_hint(
            status_new(ST_FEATURE_NOT_SUPPORTED, "rules ON SELECT are not supported"),
            "Use CREATE OR REPLACE VIEW instead.");
    if (s->replace && rule_by_name(t, r.name) != NULL) {
        r = *rule_by_name(t, r.name);
    } else {
        TRY_RETURN(refuse_taken(t, r.name));
        TRY_RETURN(catalog_new_oid(d->v, &r.oid));
    }
    r.event = s->event == PG_QUERY__CMD_TYPE__CMD_INSERT   ? RULE_ON_INSERT
              : s->event == PG_QUERY__CMD_TYPE__CMD_UPDATE ? RULE_ON_UPDATE
                                                           : RULE_ON_DELETE;
    r.is_instead = s->instead;
    r.has_condition = s->where_clause != NULL;
    TRY_RETURN(bind_rule_node(d->c, d->a, s, d->text, t, &r, &q));
    TRY_RETURN(query_store(d, q, &r.definition));
    return put_replaced(d, t, r.oid, &r);
}

status ddl_rename_rule(const struct ddl *d, const PgQuery__RenameStmt *s)
{
    const struct table_desc *t;
    struct rule_desc         r = {0};

    d->result->tag = "ALTER RULE";
    TRY_RETURN(ddl_relation(d, s->relation, WANT_TABLE | WANT_VIEW, false, &t));
    TRY_RETURN(find_rule(t, s->subname, &r));
    TRY_RETURN(refuse_taken(t, s->newname));
    r.name = s->newname;
    return put_replaced(d, t, r.oid, &r);
}

status ddl_drop_rule(const struct ddl *d, const PgQuery__DropStmt *s)
{
    const struct table_desc *t;
    struct rule_desc         r = {0};
    const char              *name;

    d->result->tag = "DROP RULE";
    TRY_RETURN(ddl_part_of_relation(d, s->objects[0]->list, s->missing_ok, &t, &name));
    if (t == NULL)
        return STATUS_OK;
    if (is_view_rule(t, name))
        return status_hint(status_new(ST_DEPENDENT_OBJECTS,
                                      "cannot drop rule %s on view %s because view %s requires it",
                                      name, t->name, t->name),
                           "You can drop view %s instead.", t->name);
    if (s->missing_ok && rule_by_name(t, name) == NULL) {
        ddl_notice(d, status_new(ST_SUCCESS,
                                 "rule \"%s\" for relation \"%s\" does not exist, skipping", name,
                                 t->name));
        return STATUS_OK;
    }
    TRY_RETURN(find_rule(t, name, &r));
    return put_replaced(d, t, r.oid, NULL);
}

status ddl_comment_on_rule(const struct ddl *d, const PgQuery__CommentStmt *s)
{
    const struct table_desc *t;
    struct rule_desc         r = {0};
    const char              *name;

    TRY_RETURN(ddl_part_of_relation(d, s->object->list, false, &t, &name));
    TRY_RETURN(find_rule(t, name, &r));
    r.comment = cstr_or_null(s->comment);
    return put_replaced(d, t, r.oid, &r);
}

status rule_switch(const struct ddl *d, struct table_desc *t, const PgQuery__AlterTableCmd *cmd)
{
    struct rule_desc r = {0};

    TRY_RETURN(find_rule(t, cmd->name, &r));
    r.firing = cmd->subtype == PG_QUERY__ALTER_TABLE_TYPE__AT_DisableRule         ? RULE_NEVER
               : cmd->subtype == PG_QUERY__ALTER_TABLE_TYPE__AT_EnableAlwaysRule  ? RULE_ALWAYS
               : cmd->subtype == PG_QUERY__ALTER_TABLE_TYPE__AT_EnableReplicaRule ? RULE_AT_REPLICA
                                                                                  : RULE_AT_ORIGIN;
    replace_rule(d, t, r.oid, &r);
    return STATUS_OK;
}

/* ---- constraints that rules name ---- */

void rule_add_named_constraints(const struct ddl *d, struct rule_desc *r,
                                const struct table_desc *t)
{
    struct stored_query *q = &r->definition;

    for (size_t i = 0; i < t->constraint_count; i++) {
        const struct constraint_desc *c = &t->constraints[i];
        SCOPED(buf) struct buf        words = {.heap = arena_heap(d->a)};
        struct view_source           *all;

        buf_append_cstr(&words, "ON CONSTRAINT ");
        reg_quote_identifier(slice_cstr(c->name), &words);
        buf_append_cstr(&words, " DO");
        if (!constraint_owns_index(c->kind) || !stored_text_has_words(q->text, buf_cstr(&words)))
            continue;
        all = ARENA_ARRAY(d->a, struct view_source, q->source_count + 1);
        for (size_t k = 0; k < q->source_count; k++)
            all[k] = q->sources[k];
        all[q->source_count++] =
            (struct view_source){.oid = c->oid, .schema = RULE_CONSTRAINT_SCHEMA, .name = c->name};
        q->sources = all;
    }
}

status rule_remove(const struct ddl *d, uint32_t table, uint32_t rule)
{
    const struct table_desc *t;

    TRY_RETURN(catalog_table_by_oid_for_change(d->v, table, &t));
    return t != NULL && rule_by_oid(t, rule) != NULL ? put_replaced(d, t, rule, NULL) : STATUS_OK;
}
