/* Releases 0.1.0 and 0.2.0 stored views, defaults, checks and rules whose meaning changes when
 * something that they name is renamed, or gains a column. This stores them again with OIDs.
 *
 * A migration does that once. But UNDROP and restores can bring such a text back at any time, so
 * each DDL statement begins here too. Without old texts, that costs one lookup. */
#include "sql/bind/rewrite/rule.h"
#include "sql/ddl/rule.h"
#include "sql/ddl/view.h"

static status renew_expression(const struct ddl *d, const struct table_desc *t, const char **text,
                               bool *has_changed)
{
    if (!stored_text_holds_names(*text))
        return STATUS_OK;
    TRY_RETURN(text_rename(d, t, t, *text, text));
    *has_changed |= !stored_text_holds_names(*text);
    return STATUS_OK;
}

static status renew_rules(const struct ddl *d, struct table_desc *t, bool *has_changed)
{
    struct rule_desc *rules = ARENA_ARRAY(d->a, struct rule_desc, t->rule_count);

    for (size_t i = 0; i < t->rule_count; i++) {
        struct query *q;

        rules[i] = t->rules[i];
        if (!rule_lacks_constraints(&rules[i]))
            continue;
        status st = bind_rule_text(d->c, d->a, t, &rules[i], &q);

        if (status_code(st) == ST_UNDEFINED_OBJECT ||
            status_code(st) == ST_INVALID_COLUMN_REFERENCE) { /* its key is gone already */
            st_clear(st);
            continue;
        }
        TRY_RETURN(st);
        TRY_RETURN(query_store(d, q, &rules[i].definition));
        *has_changed |= !rule_lacks_constraints(&rules[i]);
    }
    t->rules = rules;
    return STATUS_OK;
}

/* *out is NULL if nothing changes. */
static status renewed_copy(const struct ddl *d, const struct table_desc *before,
                           struct table_desc **out)
{
    struct table_desc *t = table_desc_copy(d->a, before, 0);
    bool               has_changed = t->kind == RELATION_VIEW && view_text_is_old(t);
    struct query      *q;

    *out = NULL;
    if (has_changed) {
        TRY_RETURN(bind_view_text(d->c, d->a, t, &q));
        TRY_RETURN(view_store_query(d, q, t));
        has_changed = !view_text_is_old(t);
    }
    for (size_t i = 0; t->kind == RELATION_TABLE && i < t->column_count; i++)
        TRY_RETURN(renew_expression(d, t, &t->columns[i].default_text, &has_changed));
    for (size_t i = 0; t->kind == RELATION_TABLE && i < t->constraint_count; i++)
        TRY_RETURN(renew_expression(d, t, &t->constraints[i].check_text, &has_changed));
    TRY_RETURN(renew_rules(d, t, &has_changed));
    *out = has_changed ? t : NULL;
    return STATUS_OK;
}

/* The relation is locked only if it can change. */
static status renew(const struct ddl *d, const struct table_desc *before)
{
    struct table_desc *t;

    TRY_RETURN(renewed_copy(d, before, &t));
    if (t == NULL)
        return STATUS_OK;
    TRY_RETURN(catalog_table_by_oid_for_change(d->v, before->oid, &before));
    if (before == NULL)
        return STATUS_OK;
    TRY_RETURN(renewed_copy(d, before, &t));
    return t != NULL ? catalog_put_table(d->v, t) : STATUS_OK;
}

/* Release 0.1.0 can leave a text that does not bind. That must not stop all DDL. */
static bool is_fault_of_text(status st)
{
    static const char *const classes[] = {"0A", "22", "3F", "42"};

    for (size_t i = 0; i < ARRAY_LEN(classes); i++)
        if (strncmp(status_sqlstate(st), classes[i], 2) == 0)
            return true;
    return false;
}

status ddl_renew_old_texts(struct sql_context *c, struct arena *a)
{
    struct descriptors old = catalog_with_old_texts(c->catalog, a);
    const struct ddl   d = {.c = c, .a = a, .v = c->catalog, .text = ""};
    status             st = STATUS_OK;

    if (LIKELY(old.table_count == 0))
        return STATUS_OK;
    struct actor user = ddl_act_as(&d, OID_ROLE_BOOTSTRAP);

    for (size_t i = 0; i < old.table_count && st_ok(st); i++) {
        if (old.tables[i]->database_oid != catalog_view_database(d.v))
            continue;
        if (!st_ok(st = renew(&d, old.tables[i])) && is_fault_of_text(st)) {
            st_clear(st);
            st = STATUS_OK;
        }
    }
    ddl_act_again(&d, user);
    return st;
}
