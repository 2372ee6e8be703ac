#include "sql/ddl/history/gc_window.h"

#include <strings.h>

#include "cluster/version.h"

static status check_text(const struct ddl *d, const char *text)
{
    TRY_RETURN(gate_require(catalog_view_txns(d->v), GATE_HISTORY));
    return window_parse(text != NULL ? text : "", &(uint64_t){0});
}

/* ---- tables ---- */

static const PgQuery__DefElem *find_parameter(PgQuery__Node *const *options, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (!given(options[i]->def_elem->defnamespace) &&
            ddl_equal(options[i]->def_elem->defname, WINDOW_NAME))
            return options[i]->def_elem;
    return NULL;
}

/* This is the only table option that is stored there. */
static status set_option(const struct ddl *d, struct table_desc *t, const PgQuery__DefElem *e)
{
    const char *text = defelem_text(d, e);

    TRY_RETURN(check_text(d, text));
    if (t->is_temporary)
        return status_new(ST_INVALID_TABLE_DEFINITION, "temporary tables keep no history");
    t->options = ARENA_NEW(d->a, const char *);
    t->options[0] = arena_printf(d->a, WINDOW_NAME "=%s", text);
    t->option_count = 1;
    return STATUS_OK;
}

status window_of_new_table(const struct ddl *d, struct table_desc *t, PgQuery__Node *const *options,
                           size_t count)
{
    const PgQuery__DefElem *e = find_parameter(options, count);

    return e != NULL ? set_option(d, t, e) : STATUS_OK;
}

status window_alter_table(const struct ddl *d, const struct table_desc **t,
                          const PgQuery__AlterTableCmd *cmd)
{
    const PgQuery__DefElem *e = find_parameter(cmd->def->list->items, cmd->def->list->n_items);
    struct table_desc      *changed;

    if (e == NULL)
        return STATUS_OK;
    *t = changed = table_desc_copy(d->a, *t, 0);
    changed->option_count = 0;
    if (cmd->subtype == PG_QUERY__ALTER_TABLE_TYPE__AT_SetRelOptions)
        TRY_RETURN(set_option(d, changed, e));
    return catalog_put_table(d->v, changed);
}

/* ---- databases ---- */

bool window_is_setting(const PgQuery__VariableSetStmt *s)
{
    return strcasecmp(s->name, WINDOW_NAME) == 0;
}

status window_alter_database(const struct ddl *d, const PgQuery__VariableSetStmt *s,
                             const char **text)
{
    *text = NULL;
    if (s->kind == PG_QUERY__VARIABLE_SET_KIND__VAR_RESET ||
        s->kind == PG_QUERY__VARIABLE_SET_KIND__VAR_SET_DEFAULT)
        return STATUS_OK;
    *text = ddl_setting_text(d, s);
    return check_text(d, *text);
}
