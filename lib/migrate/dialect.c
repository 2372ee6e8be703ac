/* Dumps of PostgreSQL 17 and 18 use a little syntax that a dialect of LineraDB lacks, but does not
 * need. */
#include "client/lexer.h"
#include "migrate/migrate_internal.h"

/* GRANT ALL includes MAINTAIN. pg_dump separates privileges by commas without spaces. */
static const char *without_maintain(struct arena *a, const char *sql)
{
    static const char *const forms[] = {", MAINTAIN", ",MAINTAIN", "MAINTAIN, ", "MAINTAIN,"};
    const char              *on = strstr(sql, " ON TABLE"), *word = strstr(sql, "MAINTAIN");

    if (on == NULL || word == NULL || word > on)
        return sql;
    for (size_t i = 0; i < ARRAY_LEN(forms); i++) {
        const char *at = strstr(sql, forms[i]);

        if (at != NULL && at < on)
            return arena_printf(a, "%.*s%s", (int)(at - sql), sql, at + strlen(forms[i]));
    }
    return word + strlen("MAINTAIN") == on ? NULL : sql;
}

/* linera-dump writes "GRANT a TO b WITH ADMIN OPTION, INHERIT false, SET false GRANTED BY c". */
static const char *without_membership_options(struct arena *a, const char *sql)
{
    struct lexer scan = {0};
    size_t       size = strlen(sql);

    for (size_t at; (at = lexer_next(&scan, sql, size)) < size;) {
        const char *rest = sql + at;

        if (begins_with(rest, ", INHERIT ") || begins_with(rest, ", SET ") ||
            begins_with(rest, " WITH INHERIT ") || begins_with(rest, " WITH SET ")) {
            const char *grantor = strstr(rest, " GRANTED BY ");

            return arena_printf(a, "%.*s%s", (int)at, sql, grantor != NULL ? grantor : "");
        }
    }
    return sql;
}

/* A virtual generated column has the same values if it is stored. */
static const char *with_stored_columns(struct arena *a, const char *sql)
{
    static const char      clause[] = " GENERATED ALWAYS AS ";
    SCOPED(buf) struct buf out = {0};
    struct lexer           scan = {0};
    size_t                 size = strlen(sql), done = 0, depth = 0, clause_depth = 0;

    for (size_t at; (at = lexer_next(&scan, sql, size)) < size;) {
        if (sql[at] == '(') {
            depth++;
            if (at >= strlen(clause) && begins_with(sql + at - strlen(clause), clause))
                clause_depth = depth;
        } else if (sql[at] == ')' && depth-- == clause_depth) {
            buf_append(&out, sql + done, at + 1 - done);
            buf_append_cstr(&out, begins_with(sql + at + 1, " STORED") ? "" : " STORED");
            done = at + 1;
            clause_depth = 0;
        }
    }
    return done == 0 ? sql : arena_printf(a, "%s%s", buf_cstr(&out), sql + done);
}

/* The column of the table constraint "[CONSTRAINT name] NOT NULL column"; NULL: it is another. */
static const char *not_null_column(const char *element)
{
    static const char words[] = "NOT NULL ";
    struct lexer      scan = {.at = strlen("CONSTRAINT ")};
    size_t            size = strlen(element), at;

    if (begins_with(element, "CONSTRAINT ")) {
        while ((at = lexer_next(&scan, element, size)) < size && element[at] != ' ')
            continue;
        element += MIN(at + 1, size);
    }
    return begins_with(element, words) ? element + strlen(words) : NULL;
}

/* An inherited column gets its own NOT NULL as a table constraint. */
static const char *with_column_constraints(struct arena *a, const char *sql)
{
    SCOPED(buf) struct buf kept = {0}, after = {0};
    struct lexer           scan = {0};
    size_t                 size = strlen(sql), open = 0, start = 0, depth = 0, at;

    while ((at = lexer_next(&scan, sql, size)) < size) {
        if (sql[at] == '(' && depth++ == 0)
            open = start = at;
        if (depth == 1 && (sql[at] == ',' || sql[at] == ')')) {
            const char *element =
                arena_cstr(a, ascii_trim(slice_make(sql + start + 1, at - start - 1)));
            const char *column = not_null_column(element);

            if (column != NULL)
                buf_printf(&after, "; ALTER%.*sALTER %s SET NOT NULL",
                           (int)(open - strlen("CREATE")), sql + strlen("CREATE"), column);
            else
                buf_printf(&kept, "%s%s", kept.size > 0 ? ", " : "", element);
            start = at;
        }
        if (sql[at] == ')' && --depth == 0)
            break;
    }
    if (after.size == 0)
        return sql;
    return arena_printf(a, "%.*s(%s%s%s", (int)open, sql, buf_cstr(&kept), sql + at,
                        buf_cstr(&after));
}

const char *dialect_adapt(struct arena *a, int dialect, const char *sql)
{
    if (dialect < 17 && (begins_with(sql, "GRANT ") || begins_with(sql, "REVOKE ") ||
                         begins_with(sql, "ALTER DEFAULT ")))
        return without_maintain(a, without_membership_options(a, sql));
    if (begins_with(sql, "CREATE TABLE "))
        return with_column_constraints(a, with_stored_columns(a, sql));
    return sql;
}
