/* \lo_import, \lo_export and \lo_unlink. Each runs in its own transaction, unless one is open. */
#include <stdlib.h>

#include "shell.h"

static bool run_quietly(struct shell *s, const char *sql)
{
    PGresult *r = shell_query(s, sql);

    PQclear(r);
    return r != NULL;
}

/* Always returns false. */
static bool report(struct shell *s)
{
    const char *message = PQerrorMessage(s->conn);

    shell_error(s, "%.*s", (int)strcspn(message, "\n"), message);
    return false;
}

static bool import(struct shell *s, const char *path, const char *comment, Oid *oid)
{
    SCOPED(buf) struct buf sql = {0};

    if ((*oid = lo_import(s->conn, path)) == InvalidOid)
        return report(s);
    if (comment == NULL)
        return true;
    char *literal = PQescapeLiteral(s->conn, comment, strlen(comment));
    if (literal == NULL)
        return report(s);
    buf_printf(&sql, "COMMENT ON LARGE OBJECT %u IS %s", *oid, literal);
    PQfreemem(literal);
    return run_quietly(s, buf_cstr(&sql));
}

static bool transfer(struct shell *s, const char *name, const char *first, const char *second,
                     Oid *oid)
{
    char *end;

    if (strcmp(name, "lo_import") == 0)
        return import(s, first, second, oid);
    unsigned long long number = strtoull(first, &end, 10);
    if (end == first || *end != '\0' || number > UINT32_MAX) {
        shell_error(s, "\\%s: invalid OID \"%s\"", name, first);
        return false;
    }
    *oid = (Oid)number;
    return (strcmp(name, "lo_export") == 0 ? lo_export(s->conn, *oid, second)
                                           : lo_unlink(s->conn, *oid)) == 1 ||
           report(s);
}

static bool run(struct shell *s, const char *name, const char *first, const char *second)
{
    bool is_own = PQtransactionStatus(s->conn) == PQTRANS_IDLE;
    bool commits = variable_get(s, "AUTOCOMMIT") == NULL || variable_is_on(s, "AUTOCOMMIT");
    Oid  oid = InvalidOid;
    char number[16];

    if (is_own && !run_quietly(s, "BEGIN"))
        return false;
    bool is_done = transfer(s, name, first, second, &oid);
    if (is_own && commits && !run_quietly(s, is_done ? "COMMIT" : "ROLLBACK"))
        return false;
    if (!is_done)
        return false;
    snprintf(number, sizeof number, "%u", oid);
    if (strcmp(name, "lo_import") == 0)
        variable_set(s, "LASTOID", number);
    if (!variable_is_on(s, "QUIET"))
        fprintf(s->out, "%s%s%s\n", name, strcmp(name, "lo_export") == 0 ? "" : " ",
                strcmp(name, "lo_export") == 0 ? "" : number);
    return true;
}

bool do_large_object(struct shell *s, const char *name, const char **args)
{
    char *first = word_next(s, args);
    char *second = strcmp(name, "lo_unlink") != 0 ? word_next(s, args) : NULL;
    bool  goes_on;

    if (first == NULL || (second == NULL && strcmp(name, "lo_export") == 0))
        goes_on = shell_failed(s, "\\%s: missing required argument", name);
    else
        goes_on = run(s, name, first, second) || shell_note_failure(s);
    free(first);
    free(second);
    return goes_on;
}
