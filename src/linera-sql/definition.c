/* \sf, \sv, \ef and \ev: show or edit the definition of a function or a view. */
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "template.h"

static const char new_function[] =
    "CREATE FUNCTION ( )\n RETURNS \n LANGUAGE \nAS $function$\n\n$function$\n";
static const char new_view[] = "CREATE VIEW  AS\n SELECT \n";

/* clang-format off */
/* The definition, or null and the relation's name. */
static const char view_query[] =
    "SELECT CASE WHEN c.relkind = 'v' THEN concat(format('CREATE OR REPLACE VIEW %I.%I', n.nspname, c.relname),"
    " E'\\n WITH (' || o.others || ')', E' AS\\n', rtrim(pg_get_viewdef(c.oid, true), ';'), E'\\n WITH ' || upper(o.checks) || ' CHECK OPTION') END,"
    " n.nspname || '.' || c.relname FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace,"
    " LATERAL (SELECT max(v) FILTER (WHERE k = 'check_option'),"
    " string_agg(k || '=' || CASE WHEN quote_ident(v) = v THEN v ELSE quote_literal(v) END, ', ') FILTER (WHERE k <> 'check_option')"
    " FROM pg_options_to_table(c.reloptions) x (k, v)) o (checks, others) WHERE c.oid = @";
/* clang-format on */

static PGresult *look_up_object(struct shell *s, const char *name, bool is_view)
{
    SCOPED(buf) struct buf sql = {0};
    char                  *quoted = PQescapeLiteral(s->conn, name, strlen(name));

    buf_printf(&sql, "SELECT %s::pg_catalog.%s::pg_catalog.oid", quoted != NULL ? quoted : "''",
               is_view                     ? "regclass"
               : strchr(name, '(') != NULL ? "regprocedure"
                                           : "regproc");
    PQfreemem(quoted);
    return shell_query(s, buf_cstr(&sql));
}

/* Append the statement that recreates the object, and a newline. Returns false after printing an
 * error. */
static bool get_definition(struct shell *s, const char *name, bool is_view, struct buf *out)
{
    PGresult *oid = look_up_object(s, name, is_view), *r = NULL;

    if (oid != NULL)
        r = template_query(s, is_view ? view_query : "SELECT pg_get_functiondef(@)",
                           &(struct template_values){.flags = "", .oid = PQgetvalue(oid, 0, 0)});
    if (r != NULL && PQntuples(r) == 1 && !PQgetisnull(r, 0, 0))
        buf_append_cstr(out, PQgetvalue(r, 0, 0));
    else if (r != NULL)
        shell_error(s, "\"%s\" is not a %s",
                    is_view && PQntuples(r) == 1 ? PQgetvalue(r, 0, 1) : name,
                    is_view ? "view" : "function");
    PQclear(oid);
    PQclear(r);
    if (out->size > 0 && out->data[out->size - 1] != '\n')
        buf_put_u8(out, '\n');
    return out->size > 0;
}

/* The lines before a function's body. Line numbers count from the body, as in error messages. */
static int count_header_lines(const char *text)
{
    int count = 0;

    for (; strncmp(text, "AS ", 3) != 0 && strncmp(text, "BEGIN ", 6) != 0 &&
           strncmp(text, "RETURN ", 7) != 0 && *text != '\0';
         count++)
        text = strchr(text, '\n') + 1;
    return count;
}

static void number_lines(const char *text, int header_lines, struct buf *out)
{
    for (int number = 1 - header_lines; *text != '\0'; number++) {
        const char *next = strchr(text, '\n') + 1;

        if (number > 0)
            buf_printf(out, "%-7d %.*s", number, (int)(next - text), text);
        else
            buf_printf(out, "%8s%.*s", "", (int)(next - text), text);
        text = next;
    }
}

/* The rest of the line, without trailing semicolons. The caller frees it. */
static char *take_object_name(const char **args)
{
    char *name = word_rest(args);

    for (size_t n = strlen(name); n > 0 && strchr("; \t", name[n - 1]) != NULL;)
        name[--n] = '\0';
    return name;
}

/* Remove a number that follows the name, and return it; 0: there is none. */
static int take_line_number(char *name)
{
    char *end = name + strlen(name), *at = end;
    long  number;

    while (at > name && isdigit((unsigned char)at[-1]))
        at--;
    if (at == end || at == name || (at[-1] != ')' && !isspace((unsigned char)at[-1])))
        return 0;
    number = strtol(at, NULL, 10);
    *at = '\0';
    return (int)MIN(number, (long)LINE_NUMBER_MAX);
}

bool do_show_definition(struct shell *s, const char *name, const char **args)
{
    SCOPED(buf) struct buf text = {0}, numbered = {0};
    bool                   is_view = name[1] == 'v', found = false;
    char                  *object = take_object_name(args);

    if (object[0] == '\0')
        shell_error(s, "%s name is required", is_view ? "view" : "function");
    else
        found = get_definition(s, object, is_view, &text);
    free(object);
    if (!found)
        return shell_note_failure(s);
    if (name[2] == '+') {
        number_lines(buf_cstr(&text), is_view ? 0 : count_header_lines(buf_cstr(&text)), &numbered);
        buf_set(&text, buf_slice(&numbered));
    }
    page_text(s, buf_cstr(&text), text.size);
    return true;
}

bool do_edit_definition(struct shell *s, const char *name, const char **args)
{
    SCOPED(buf) struct buf text = {0};
    bool                   is_view = name[1] == 'v', found = true;
    char                  *object = take_object_name(args);
    int                    line = take_line_number(object);

    if (object[0] == '\0')
        buf_append_cstr(&text, is_view ? new_view : new_function);
    else
        found = get_definition(s, object, is_view, &text);
    free(object);
    if (!found)
        return shell_note_failure(s);
    if (line > 0 && !is_view)
        line += count_header_lines(buf_cstr(&text));
    return edit_text(s, &text, line, true);
}
