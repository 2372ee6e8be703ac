/* Validates COPY's options and their combinations, like PostgreSQL's ProcessCopyOptions(). */
#include <strings.h>

#include "sql/catalog/catalog.h"
#include "sql/copy/copy_internal.h"

static status refuse(enum status_code code, const char *text)
{
    return status_new(code, "%s", text);
}

static const char *text_of(const PgQuery__DefElem *o)
{
    return o->arg != NULL && o->arg->node_case == PG_QUERY__NODE__NODE_STRING ? o->arg->string->sval
                                                                              : NULL;
}

static status take_text(struct copy *c, const PgQuery__DefElem *o, const char **out)
{
    *out = text_of(o);
    if (o->arg != NULL && o->arg->node_case == PG_QUERY__NODE__NODE_INTEGER)
        *out = arena_printf(c->arena, "%d", o->arg->integer->ival);
    return *out != NULL ? STATUS_OK
                        : status_new(ST_SYNTAX_ERROR, "%s requires a parameter", o->defname);
}

/* A missing argument means true. Returns false if the argument is not a boolean. */
static bool truth(const PgQuery__DefElem *o, bool *out)
{
    const char *v = text_of(o);
    bool        on;

    if (o->arg == NULL) {
        *out = true;
        return true;
    }
    if (o->arg->node_case == PG_QUERY__NODE__NODE_INTEGER) {
        *out = o->arg->integer->ival == 1;
        return o->arg->integer->ival == 0 || o->arg->integer->ival == 1;
    }
    if (o->arg->node_case == PG_QUERY__NODE__NODE_BOOLEAN) {
        *out = o->arg->boolean->boolval;
        return true;
    }
    on = v != NULL && (strcasecmp(v, "true") == 0 || strcasecmp(v, "on") == 0);
    *out = on;
    return on || (v != NULL && (strcasecmp(v, "false") == 0 || strcasecmp(v, "off") == 0));
}

static status take_header(struct copy *c, const PgQuery__DefElem *o)
{
    const char *v = text_of(o);

    if (truth(o, &c->options.header))
        return STATUS_OK;
    if (v == NULL || strcasecmp(v, "match") != 0)
        return status_new(ST_SYNTAX_ERROR, "%s requires a Boolean value or \"match\"", o->defname);
    if (!c->stmt->is_from)
        return status_new(ST_FEATURE_NOT_SUPPORTED, "cannot use \"%s\" with HEADER in COPY TO", v);
    c->options.header = c->options.header_match = true;
    return STATUS_OK;
}

static status take_format(struct copy *c, const PgQuery__DefElem *o)
{
    const char *name;

    TRY_RETURN(take_text(c, o, &name));
    c->options.csv = strcmp(name, "csv") == 0;
    c->options.binary = strcmp(name, "binary") == 0;
    if (c->options.csv || c->options.binary || strcmp(name, "text") == 0)
        return STATUS_OK;
    return status_new(ST_INVALID_PARAMETER_VALUE, "COPY format \"%s\" not recognized", name);
}

static status take_encoding(struct copy *c, const PgQuery__DefElem *o)
{
    const char *name;

    TRY_RETURN(take_text(c, o, &name));
    c->encoding = encoding_by_name(slice_cstr(name));
    if (c->encoding != NULL)
        return STATUS_OK;
    return status_new(ST_INVALID_PARAMETER_VALUE,
                      "argument to option \"%s\" must be a valid encoding name", o->defname);
}

/* The options as written; NULL: not specified. */
struct given {
    const char             *delimiter, *null_text, *quote, *escape;
    const PgQuery__DefElem *force_quote, *force_null, *force_not_null;
};

static status take_list(const PgQuery__DefElem *o, bool may_be_all, const PgQuery__DefElem **out)
{
    *out = o;
    if (o->arg != NULL && (o->arg->node_case == PG_QUERY__NODE__NODE_LIST ||
                           (may_be_all && o->arg->node_case == PG_QUERY__NODE__NODE_A_STAR)))
        return STATUS_OK;
    return status_new(ST_INVALID_PARAMETER_VALUE,
                      "argument to option \"%s\" must be a list of column names", o->defname);
}

static status take_choice(struct copy *c, const PgQuery__DefElem *o, const char *no,
                          const char *yes, bool *out)
{
    const char *word;

    TRY_RETURN(take_text(c, o, &word));
    *out = strcasecmp(word, yes) == 0;
    if (*out || strcasecmp(word, no) == 0)
        return STATUS_OK;
    return status_new(ST_INVALID_PARAMETER_VALUE, "COPY %s \"%s\" not recognized", o->defname,
                      word);
}

static status take_option(struct copy *c, const PgQuery__DefElem *o, struct given *g)
{
    const char *name = o->defname;
    bool        is_newer = dialect_has(c->context, SINCE_17_OPTIONS), freeze;

    if (is_newer && strcmp(name, "default") == 0)
        return take_text(c, o, &c->options.default_text);
    if (is_newer && strcmp(name, "on_error") == 0)
        return c->stmt->is_from ? take_choice(c, o, "stop", "ignore", &c->options.skips_errors)
                                : refuse(ST_INVALID_PARAMETER_VALUE,
                                         "COPY ON_ERROR cannot be used with COPY TO");
    if (is_newer && strcmp(name, "log_verbosity") == 0)
        return take_choice(c, o, "default", "verbose", &c->options.lists_errors);
    if (strcmp(name, "format") == 0)
        return take_format(c, o);
    if (strcmp(name, "delimiter") == 0)
        return take_text(c, o, &g->delimiter);
    if (strcmp(name, "null") == 0)
        return take_text(c, o, &g->null_text);
    if (strcmp(name, "header") == 0)
        return take_header(c, o);
    if (strcmp(name, "quote") == 0)
        return take_text(c, o, &g->quote);
    if (strcmp(name, "escape") == 0)
        return take_text(c, o, &g->escape);
    if (strcmp(name, "encoding") == 0)
        return take_encoding(c, o);
    if (strcmp(name, "force_quote") == 0)
        return take_list(o, true, &g->force_quote);
    if (strcmp(name, "force_null") == 0)
        return take_list(o, is_newer, &g->force_null);
    if (strcmp(name, "force_not_null") == 0)
        return take_list(o, is_newer, &g->force_not_null);
    if (strcmp(name, "freeze") != 0) /* a storage hint that has no effect here */
        return status_new(ST_SYNTAX_ERROR, "option \"%s\" not recognized", name);
    if (!truth(o, &freeze))
        return status_new(ST_SYNTAX_ERROR, "%s requires a Boolean value", name);
    return STATUS_OK;
}

static status take_options(struct copy *c, struct given *g)
{
    for (size_t i = 0; i < c->stmt->n_options; i++) {
        const PgQuery__DefElem *o = c->stmt->options[i]->def_elem;

        for (size_t k = 0; k < i; k++) {
            if (strcmp(c->stmt->options[k]->def_elem->defname, o->defname) == 0)
                return refuse(ST_SYNTAX_ERROR, "conflicting or redundant options");
        }
        TRY_RETURN(take_option(c, o, g));
    }
    return STATUS_OK;
}

/* ---- valid combinations ---- */

static status check_texts(const struct copy_options *o, const char *delimiter)
{
    if (strlen(delimiter) != 1)
        return refuse(ST_FEATURE_NOT_SUPPORTED,
                      "COPY delimiter must be a single one-byte character");
    if (strpbrk(delimiter, "\r\n") != NULL)
        return refuse(ST_INVALID_PARAMETER_VALUE,
                      "COPY delimiter cannot be newline or carriage return");
    if (strpbrk(o->null_text, "\r\n") != NULL)
        return refuse(ST_INVALID_PARAMETER_VALUE,
                      "COPY null representation cannot use newline or carriage return");
    /* These have a special meaning after a backslash, so they could not be escaped. */
    if (!o->csv && strpbrk(delimiter, "\\.abcdefghijklmnopqrstuvwxyz0123456789") != NULL)
        return status_new(ST_INVALID_PARAMETER_VALUE, "COPY delimiter cannot be \"%s\"", delimiter);
    if (o->binary && o->header)
        return refuse(ST_FEATURE_NOT_SUPPORTED, "cannot specify HEADER in BINARY mode");
    return STATUS_OK;
}

static status check_quotes(const struct copy_options *o, const struct given *g)
{
    if (!o->csv && g->quote != NULL)
        return refuse(ST_FEATURE_NOT_SUPPORTED, "COPY quote available only in CSV mode");
    if (g->quote != NULL && strlen(g->quote) != 1)
        return refuse(ST_FEATURE_NOT_SUPPORTED, "COPY quote must be a single one-byte character");
    if (o->csv && o->delimiter == o->quote)
        return refuse(ST_INVALID_PARAMETER_VALUE, "COPY delimiter and quote must be different");
    if (!o->csv && g->escape != NULL)
        return refuse(ST_FEATURE_NOT_SUPPORTED, "COPY escape available only in CSV mode");
    if (g->escape != NULL && strlen(g->escape) != 1)
        return refuse(ST_FEATURE_NOT_SUPPORTED, "COPY escape must be a single one-byte character");
    return STATUS_OK;
}

/* PostgreSQL 17 has changed the SQLSTATE of some errors. */
static enum status_code code_of_misuse(const struct copy *c)
{
    return dialect_has(c->context, SINCE_17_OPTIONS) ? ST_INVALID_PARAMETER_VALUE
                                                     : ST_FEATURE_NOT_SUPPORTED;
}

static status check_force(const struct copy *c, const PgQuery__DefElem *o, const char *what,
                          bool for_from)
{
    if (o == NULL)
        return STATUS_OK;
    if (!c->options.csv)
        return status_new(ST_FEATURE_NOT_SUPPORTED, "COPY %s available only in CSV mode", what);
    if (c->stmt->is_from != for_from)
        return status_new(code_of_misuse(c), "COPY %s only available using COPY %s", what,
                          for_from ? "FROM" : "TO");
    return STATUS_OK;
}

static status check_default(const struct copy *c)
{
    const struct copy_options *o = &c->options;

    if (o->binary && (o->default_text != NULL || o->skips_errors))
        return refuse(ST_SYNTAX_ERROR, o->skips_errors
                                           ? "only ON_ERROR STOP is allowed in BINARY mode"
                                           : "cannot specify DEFAULT in BINARY mode");
    if (o->default_text == NULL)
        return STATUS_OK;
    if (strpbrk(o->default_text, "\r\n") != NULL)
        return refuse(ST_INVALID_PARAMETER_VALUE,
                      "COPY default representation cannot use newline or carriage return");
    if (!c->stmt->is_from)
        return refuse(ST_FEATURE_NOT_SUPPORTED, "COPY DEFAULT cannot be used with COPY TO");
    if (strchr(o->default_text, o->delimiter) != NULL ||
        (o->csv && strchr(o->default_text, o->quote) != NULL))
        return refuse(ST_FEATURE_NOT_SUPPORTED,
                      "the delimiter and the quote must not appear in the DEFAULT specification");
    return strcmp(o->default_text, o->null_text) != 0
               ? STATUS_OK
               : refuse(ST_FEATURE_NOT_SUPPORTED,
                        "NULL specification and DEFAULT specification cannot be the same");
}

status copy_set_options(struct copy *c)
{
    struct copy_options *o = &c->options;
    struct given         g = {0};

    TRY_RETURN(take_options(c, &g));
    if (o->binary && g.delimiter != NULL)
        return refuse(ST_SYNTAX_ERROR, "cannot specify DELIMITER in BINARY mode");
    if (o->binary && g.null_text != NULL)
        return refuse(ST_SYNTAX_ERROR, "cannot specify NULL in BINARY mode");
    if (g.delimiter == NULL)
        g.delimiter = o->csv ? "," : "\t";
    o->null_text = g.null_text != NULL ? g.null_text : o->csv ? "" : "\\N";
    o->delimiter = g.delimiter[0];
    o->quote = g.quote != NULL ? g.quote[0] : '"';
    o->escape = g.escape != NULL ? g.escape[0] : o->quote;
    TRY_RETURN(check_texts(o, g.delimiter));
    TRY_RETURN(check_quotes(o, &g));
    TRY_RETURN(check_force(c, g.force_quote, "force quote", false));
    TRY_RETURN(check_force(c, g.force_not_null, "force not null", true));
    TRY_RETURN(check_force(c, g.force_null, "force null", true));
    if (strchr(o->null_text, o->delimiter) != NULL)
        return refuse(code_of_misuse(c),
                      "COPY delimiter must not appear in the NULL specification");
    if (o->csv && strchr(o->null_text, o->quote) != NULL)
        return refuse(code_of_misuse(c),
                      "CSV quote character must not appear in the NULL specification");
    return check_default(c);
}

/* ---- lists of columns ---- */

static status column_set(struct copy *c, const PgQuery__DefElem *o, const bool **out)
{
    const char *what = strcmp(o->defname, "force_quote") == 0  ? "FORCE_QUOTE"
                       : strcmp(o->defname, "force_null") == 0 ? "FORCE_NULL"
                                                               : "FORCE_NOT_NULL";
    bool       *set = ARENA_ARRAY(c->arena, bool, MAX(c->name_count, (size_t)COPY_FIELDS_MAX));

    *out = set;
    if (o->arg->node_case == PG_QUERY__NODE__NODE_A_STAR) {
        memset(set, 1, c->name_count);
        return STATUS_OK;
    }
    for (size_t i = 0; i < o->arg->list->n_items; i++) {
        const char *name = o->arg->list->items[i]->string->sval;
        size_t      k = 0;

        while (k < c->name_count && strcmp(c->names[k], name) != 0)
            k++;
        if (k == c->name_count && c->table != NULL && table_column_by_name(c->table, name) == NULL)
            return status_new(ST_UNDEFINED_COLUMN,
                              "column \"%s\" of relation \"%s\" does not exist", name,
                              c->table->name);
        if (k == c->name_count)
            return status_new(ST_INVALID_COLUMN_REFERENCE,
                              "%s column \"%s\" not referenced by COPY", what, name);
        set[k] = true;
    }
    return STATUS_OK;
}

status copy_set_columns(struct copy *c)
{
    struct copy_options *p = &c->options;

    p->alone = c->name_count == 1;
    for (size_t i = 0; i < c->stmt->n_options; i++) {
        const PgQuery__DefElem *o = c->stmt->options[i]->def_elem;

        if (strcmp(o->defname, "force_quote") == 0)
            TRY_RETURN(column_set(c, o, &p->force_quote));
        else if (strcmp(o->defname, "force_null") == 0)
            TRY_RETURN(column_set(c, o, &p->force_null));
        else if (strcmp(o->defname, "force_not_null") == 0)
            TRY_RETURN(column_set(c, o, &p->force_not_null));
    }
    return STATUS_OK;
}
