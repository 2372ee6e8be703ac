#include "sql/ddl/history/gc_window.h"

#include <strings.h>

static status check_text(const char *text)
{
    return window_parse(text != NULL ? text : "", &(uint64_t){0});
}

/* ---- tables ---- */

status window_check_table(const struct table_desc *t, const char *text)
{
    TRY_RETURN(check_text(text));
    if (t->is_temporary)
        return status_new(ST_INVALID_TABLE_DEFINITION, "temporary tables keep no history");
    return STATUS_OK;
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
    return check_text(*text);
}
