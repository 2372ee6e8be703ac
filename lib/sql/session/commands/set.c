/* SET, RESET and SHOW. */
#include "sql/session/commands/utility.h"

#include "sql/session/settings_apply.h"
#include "sql/types/container/quote.h"

static const char *constant_text(struct arena *a, const PgQuery__Node *arg)
{
    const PgQuery__AConst *k;

    if (arg->node_case == PG_QUERY__NODE__NODE_TYPE_CAST) /* SET TIME ZONE INTERVAL '...' */
        return arena_printf(a, "INTERVAL '%s'", constant_text(a, arg->type_cast->arg));
    if (arg->node_case != PG_QUERY__NODE__NODE_A_CONST)
        return "";
    k = arg->a_const;
    switch (k->val_case) {
    case PG_QUERY__A__CONST__VAL_IVAL:
        return arena_printf(a, "%d", k->ival->ival);
    case PG_QUERY__A__CONST__VAL_FVAL:
        return k->fval->fval;
    case PG_QUERY__A__CONST__VAL_BOOLVAL:
        return k->boolval->boolval ? "true" : "false";
    case PG_QUERY__A__CONST__VAL_SVAL:
        return k->sval->sval;
    default:
        return "";
    }
}

/* The elements of a list setting are identifiers. Quote them again, so that splitting the text
 * recovers them. */
static const char *list_text(struct arena *a, const PgQuery__VariableSetStmt *stmt)
{
    SCOPED(buf) struct buf text = {.heap = arena_heap(a)};

    for (size_t i = 0; i < stmt->n_args; i++) {
        const char *word = constant_text(a, stmt->args[i]);
        bool        plain = word[0] != '\0' &&
                     strspn(word, "abcdefghijklmnopqrstuvwxyz0123456789_") == strlen(word);

        buf_printf(&text, "%s%s", i > 0 ? ", " : "", plain ? "" : "\"");
        quote_doubling(slice_cstr(word), '"', '"', &text);
        buf_append_cstr(&text, plain ? "" : "\"");
    }
    return arena_cstr(a, buf_slice(&text));
}

status set_statement_value(struct sql_session *s, struct arena *a,
                           const PgQuery__VariableSetStmt *stmt, const char **value)
{
    int  id = setting_find(slice_cstr(stmt->name));
    bool is_list = id >= 0 && (setting_def_at((size_t)id)->flags & SETTING_LIST) != 0;

    *value = NULL;
    if (stmt->kind == PG_QUERY__VARIABLE_SET_KIND__VAR_SET_CURRENT)
        return s->context.setting_get(&s->context, slice_cstr(stmt->name), a, value);
    if (stmt->kind != PG_QUERY__VARIABLE_SET_KIND__VAR_SET_VALUE)
        return STATUS_OK;
    if (!is_list && stmt->n_args > 1)
        return status_new(ST_INVALID_PARAMETER_VALUE, "SET %s takes only one argument", stmt->name);
    if (!is_list || (id == SETTING_DATE_STYLE && stmt->n_args == 1))
        *value = constant_text(a, stmt->args[0]);
    else
        *value = list_text(a, stmt);
    return STATUS_OK;
}

status utility_set(struct sql_session *s, struct utility_call *u)
{
    const PgQuery__VariableSetStmt *stmt = u->node->variable_set_stmt;
    enum setting_scope scope = stmt->is_local ? SETTING_FOR_TRANSACTION : SETTING_FOR_SESSION;
    int                id = setting_find(slice_cstr(stmt->name));
    const char        *value;

    if (stmt->is_local && stmt->kind != PG_QUERY__VARIABLE_SET_KIND__VAR_SET_MULTI)
        transaction_warn_no_block(s, "SET LOCAL");
    else if (id == SETTING_TRANSACTION_ISOLATION &&
             stmt->kind == PG_QUERY__VARIABLE_SET_KIND__VAR_RESET)
        transaction_warn_no_block(s, "RESET TRANSACTION");
    switch (stmt->kind) {
    case PG_QUERY__VARIABLE_SET_KIND__VAR_SET_VALUE:
    case PG_QUERY__VARIABLE_SET_KIND__VAR_SET_DEFAULT:
    case PG_QUERY__VARIABLE_SET_KIND__VAR_RESET:
    case PG_QUERY__VARIABLE_SET_KIND__VAR_SET_CURRENT: /* makes a SET LOCAL value permanent */
        TRY_RETURN(set_statement_value(s, s->scratch, stmt, &value));
        return session_set(s, slice_cstr(stmt->name), value, scope);
    case PG_QUERY__VARIABLE_SET_KIND__VAR_SET_MULTI:
        if (strcmp(stmt->name, "SESSION CHARACTERISTICS") == 0)
            return transaction_set_options(s, stmt->args, stmt->n_args, true);
        transaction_warn_no_block(s, "SET TRANSACTION");
        if (strcmp(stmt->name, "TRANSACTION") != 0)
            return snapshot_import(s, constant_text(s->scratch, stmt->args[0]));
        TRY_RETURN(transaction_set_options(s, stmt->args, stmt->n_args, false));
        return historical_set_transaction(s, u->node, u->text);
    case PG_QUERY__VARIABLE_SET_KIND__VAR_RESET_ALL:
        TRY_RETURN(historical_check_as_of(s, settings_get_reset(s->settings, SETTING_AS_OF)));
        settings_reset_all(s->settings);
        return STATUS_OK;
    default:
        return status_new(ST_FEATURE_NOT_SUPPORTED, "this form of SET is not supported");
    }
}

/* The grammar passes some names, such as that of "SHOW session_authorization", in upper case. */
static status show_name(struct sql_session *s, const char *name, const char **column,
                        const char **value)
{
    int id = session_find_setting(s, slice_cstr(name));

    if (id >= 0) {
        TRY_RETURN(setting_check_visible(s, (enum setting_id)id));
        *column = setting_def_at((size_t)id)->name;
        *value = setting_with_unit(s->scratch, (enum setting_id)id,
                                   session_setting_text(s, (enum setting_id)id));
        return STATUS_OK;
    }
    *column = name;
    *value = settings_get_custom(s->settings, slice_cstr(name));
    if (*value == NULL)
        return status_new(ST_UNDEFINED_OBJECT, "unrecognized configuration parameter \"%s\"", name);
    return STATUS_OK;
}

static const char *const show_all_names[] = {"name", "setting", "description"};

static status show_all(struct sql_session *s, bool describe)
{
    size_t                     count;
    const struct setting_info *all = session_facts.settings(&s->context, s->scratch, &count);
    const char               **cells = ARENA_ARRAY(s->scratch, const char *, count * 3);

    for (size_t i = 0; i < count; i++) {
        const char **row = &cells[i * 3];

        TRY_RETURN(show_name(s, all[i].name, &row[0], &row[1]));
        row[2] = all[i].text;
    }
    return send_text_rows(s, show_all_names, 3, cells, count, describe);
}

status utility_show(struct sql_session *s, struct utility_call *u)
{
    const char *name = u->node->variable_show_stmt->name, *column, *value;

    if (strcmp(name, "all") == 0)
        return show_all(s, u->describe);
    TRY_RETURN(show_name(s, name, &column, &value));
    return send_text_rows(s, &column, 1, &value, 1, u->describe);
}

status columns_of_show(struct sql_session *s, struct arena *a, const PgQuery__Node *node,
                       struct utility_rows *out)
{
    const char *name, *value;

    out->has_rows = true;
    if (strcmp(node->variable_show_stmt->name, "all") == 0) {
        out->count = ARRAY_LEN(show_all_names);
        out->columns = session_text_columns(a, show_all_names, out->count);
        return STATUS_OK;
    }
    TRY_RETURN(show_name(s, node->variable_show_stmt->name, &name, &value));
    name = arena_strdup(a, name);
    out->count = 1;
    out->columns = session_text_columns(a, &name, 1);
    return STATUS_OK;
}
