/* src/linera-sql/template.h: expands the query templates of the \d family of commands.
 *
 *     {c TEXT}   TEXT, if the flag c is set; {!c TEXT}: if it is not. These may be nested.
 *     {=N SCHEMA;NAME;VISIBLE}
 *                the conditions for pattern N, from 1, each with a leading AND. NAME may have
 *                alternatives, separated by |. VISIBLE applies unless the pattern has a schema.
 *     {:N}       the same for a type name, on pg_type t and its schema tn
 *     {* TEXT}   TEXT for each pattern after the first. There, N may be *, # is the number of
 *                the repetition from 0, and the flag - tells that the pattern is "-".
 *     @          the OID of the object that is being described
 *
 * A pattern is first read as a name with the wildcards * and ?, which ends its schema at the first
 * dot. Only if the query then has no rows, it runs again with the flag ~, and with the patterns read
 * as psql reads them. So "a+b" finds the table of that name, and not "aab".
 *
 * The flags 1 to 9 tell which patterns are given. Names that begin with pg_, and functions in lower
 * case, are qualified with pg_catalog, so that a user's objects cannot replace them. */
#ifndef LINERA_SQL_TEMPLATE_H
#define LINERA_SQL_TEMPLATE_H

#include "shell.h"

struct template_values {
    const char  *flags;
    const char **patterns;
    size_t       pattern_count;
    const char  *oid; /* may be NULL if the template has no @ */
};

/* Expand a template and run it. Returns NULL after printing an error. A malformed pattern matches
 * nothing. The caller must PQclear() the result. */
PGresult   *template_query(struct shell *s, const char *template, const struct template_values *v);
/* Expand the flags in a title. The result is allocated in `a`. */
const char *template_text(struct arena *a, const char *template, const struct template_values *v);

#endif
