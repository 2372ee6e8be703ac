/* The \d family of commands: runs the queries of lists.def, and formats the results as psql does.
 * Also \nodes and \ranges, which query the control plane. */
#include <stdlib.h>
#include <string.h>

#include "control.h"
#include "template.h"

struct footer {
    const char *needs; /* flags that must all be set */
    const char *query;
};

/* One table about one object. */
struct detail {
    const char          *query;
    const struct footer *footers;    /* terminated by one without a query; may be NULL */
    bool                 is_counted; /* unless it has footers */
};

struct listing {
    const char          *command;
    const char          *letters; /* that may follow the command */
    size_t               patterns_max;
    const char          *title;
    char                 needs; /* a flag without which the entry does not apply; 0: none */
    const char          *noun;  /* for the message that replaces an empty result; may be NULL */
    bool                 is_uncounted;
    /* If set, the query's rows are not printed. Each has an OID, further flags, and a title for
     * each of these tables. Terminated by one without a query. */
    const struct detail *details;
    const struct footer *footer; /* of a list with a pattern; may be NULL */
    const char          *query;
};

#include "lists.def"

/* Print a result with a title. `footers` replace the row count, unless they are NULL. */
static void show_titled(struct shell *s, PGresult *r, const char *title, const char *footers)
{
    struct printing before = s->print;

    s->print.style.title = title;
    s->print.expanded = s->print.expanded == TOGGLE_AUTO ? TOGGLE_OFF : s->print.expanded;
    if (footers != NULL) {
        s->print.style.uncounted = true;
        s->print.style.footers = footers;
    }
    print_result(s, r);
    s->print = before;
}

/* ---- one object ---- */

static bool put_footer(struct shell *s, const struct footer *f, const struct template_values *v,
                       struct buf *out)
{
    PGresult *r;

    if (f->needs[strspn(f->needs, v->flags)] != '\0')
        return true;
    r = template_query(s, f->query, v);
    for (int i = 0; i < PQntuples(r); i++) {
        if (!PQgetisnull(r, i, 0) &&
            (i == 0 || strcmp(PQgetvalue(r, i, 0), PQgetvalue(r, i - 1, 0)) != 0))
            buf_printf(out, "%s:\n", PQgetvalue(r, i, 0));
        buf_printf(out, "%s\n", PQgetvalue(r, i, 1));
    }
    PQclear(r);
    return r != NULL;
}

static bool show_detail(struct shell *s, const struct detail *d, const struct template_values *v,
                        const char *title)
{
    SCOPED(buf) struct buf footers = {0};
    PGresult              *r = template_query(s, d->query, v);
    bool                   good = r != NULL;

    for (const struct footer *f = d->footers; good && f != NULL && f->query != NULL; f++)
        good = put_footer(s, f, v, &footers);
    if (good)
        show_titled(s, r, title, d->is_counted && footers.size == 0 ? NULL : buf_cstr(&footers));
    PQclear(r);
    return good;
}

static bool show_objects(struct shell *s, struct arena *a, const struct listing *l,
                         const PGresult *objects, bool verbose)
{
    for (int i = 0; i < PQntuples(objects); i++) {
        struct template_values v = {
            .flags = arena_printf(a, "%s%s", verbose ? "+" : "", PQgetvalue(objects, i, 1)),
            .oid = PQgetvalue(objects, i, 0)};

        for (int k = 0; l->details[k].query != NULL; k++) {
            if (!show_detail(s, &l->details[k], &v, PQgetvalue(objects, i, 2 + k)))
                return false;
        }
    }
    return true;
}

/* ---- lists ---- */

static void say_not_found(struct shell *s, const struct listing *l, const struct template_values *v)
{
    if (v->pattern_count == 0)
        shell_error(s, "Did not find any %ss.", l->noun);
    else if (l->patterns_max == 1)
        shell_error(s, "Did not find any %s named \"%s\".", l->noun, v->patterns[0]);
    else if (v->pattern_count == 1)
        shell_error(s, "Did not find any %ss for role \"%s\".", l->noun, v->patterns[0]);
    else
        shell_error(s, "Did not find any %ss for role \"%s\" and database \"%s\".", l->noun,
                    v->patterns[0], v->patterns[1]);
}

/* Whether a message replaces an empty result. */
static bool reports_nothing(const struct shell *s, const struct listing *l, bool has_pattern)
{
    return l->noun != NULL &&
           (l->details != NULL || has_pattern || s->print.style.format == TABLE_FORMAT_TABLE);
}

/* Returns false if the command has failed. Finding nothing is a failure only for \d NAME. */
static bool run_listing(struct shell *s, struct arena *a, const struct listing *l,
                        const struct template_values *v)
{
    PGresult              *r = template_query(s, l->query, v);
    bool                   good = l->needs != '1';
    SCOPED(buf) struct buf footer = {0};

    if (r == NULL)
        return false;
    if (PQntuples(r) == 0 && reports_nothing(s, l, v->pattern_count > 0))
        say_not_found(s, l, v);
    else if (l->details != NULL)
        good = show_objects(s, a, l, r, strchr(v->flags, '+') != NULL);
    else if (l->footer != NULL && v->pattern_count > 0 && PQntuples(r) > 0 &&
             !put_footer(s, l->footer, v, &footer))
        good = false;
    else
        show_titled(s, r, template_text(a, l->title, v),
                    l->is_uncounted || footer.size > 0 ? buf_cstr(&footer) : NULL);
    PQclear(r);
    return good;
}

static const struct listing *find_listing(const char *name, bool has_pattern)
{
    for (size_t i = 0; i < ARRAY_LEN(listings); i++) {
        const struct listing *l = &listings[i];
        size_t                n = strlen(l->command);

        if (strncmp(name, l->command, n) != 0 || name[n + strspn(name + n, l->letters)] != '\0' ||
            (l->needs == '1' ? !has_pattern : strchr(name + n, l->needs) == NULL))
            continue;
        return l;
    }
    return NULL;
}

static const char *without_alias(struct arena *a, const char *name)
{
    static const char *const aliases[][2] = {
        {"dg", "du"}, {"z", "dp"}, {"list", "l"}, {"lo_list", "dl"}};

    for (size_t i = 0; i < ARRAY_LEN(aliases); i++) {
        if (strncmp(name, aliases[i][0], strlen(aliases[i][0])) == 0)
            return arena_printf(a, "%s%s", aliases[i][1], name + strlen(aliases[i][0]));
    }
    return name;
}

/* The flags of lists.def. */
static const char *listing_flags(struct arena *a, const char *letters, const char *pattern)
{
    bool has_all_kinds = letters[strspn(letters, "S+")] == '\0';

    return arena_printf(
        a, "%s%s%s%s%s", letters, pattern == NULL && strchr(letters, 'S') == NULL ? "U" : "",
        has_all_kinds ? "A" : "", has_all_kinds || strpbrk(letters, "tmi") != NULL ? "M" : "",
        pattern != NULL && strstr(pattern, "[]") != NULL ? "B" : "");
}

/* The next argument, in `a`; NULL: there is none. */
static const char *next_pattern(struct shell *s, struct arena *a, const char **args)
{
    char       *word = word_next_sql(s, args);
    const char *copy = word != NULL ? arena_strdup(a, word) : NULL;

    free(word);
    return copy;
}

bool do_list(struct shell *s, const char *name, const char **args)
{
    enum { PATTERNS_MAX = 101 }; /* a function's name and all its arguments */
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
    const char                 *patterns[PATTERNS_MAX] = {next_pattern(s, a, args)},
               *command = without_alias(a, name);
    const struct listing  *l = find_listing(command, patterns[0] != NULL);
    struct template_values v = {.patterns = patterns, .pattern_count = patterns[0] != NULL};

    if (l == NULL)
        return shell_failed(s, "unknown command \\%s; try \\? for help", name);
    while (v.pattern_count > 0 && v.pattern_count < MIN(l->patterns_max, (size_t)PATTERNS_MAX) &&
           (patterns[v.pattern_count] = next_pattern(s, a, args)) != NULL)
        v.pattern_count++;
    v.flags = listing_flags(a, command + strlen(l->command), patterns[0]);
    if (run_listing(s, a, l, &v))
        return true;
    if (s->stop_on_error && (s->exit == CLI_DONE || l->needs == '1')) /* a list keeps code 3 */
        s->exit = CLI_FAILED;
    return !s->stop_on_error;
}

/* ---- nodes and ranges ---- */

bool do_nodes(struct shell *s, const char *name, const char **args)
{
    static const struct control_column columns[] = {
        {"Node", "id"},     {"State", "state"}, {"SQL", "sql"},       {"HTTP", "http"},
        {"Store", "store"}, {"Live", "live"},   {"Ranges", "ranges"}, {"Leases", "leases"}};
    PGresult *r = control_list(s, "/api/v1/nodes", "nodes", columns, ARRAY_LEN(columns));

    (void)name, (void)args;
    if (r != NULL)
        show_titled(s, r, "Nodes", NULL);
    PQclear(r);
    if (r == NULL && s->stop_on_error)
        s->exit = CLI_FAILED;
    return r != NULL || !s->stop_on_error;
}

/* The path that lists the ranges of one table. Returns NULL after printing an error. */
static char *table_argument(struct shell *s, const char *table)
{
    char      *quoted = PQescapeLiteral(s->conn, table, strlen(table)), *text = NULL;
    struct buf sql;
    PGresult  *r;

    if (quoted == NULL) {
        shell_error(s, "\\ranges: the name is not valid in the client encoding");
        return NULL;
    }
    buf_init(&sql, NULL);
    buf_printf(&sql, "SELECT %s::regclass::oid", quoted);
    r = shell_query(s, buf_cstr(&sql));
    if (r != NULL && PQntuples(r) == 1) {
        buf_reset(&sql);
        buf_printf(&sql, "/api/v1/ranges?table=%s", PQgetvalue(r, 0, 0));
        text = strdup(buf_cstr(&sql));
    }
    PQclear(r);
    buf_deinit(&sql);
    PQfreemem(quoted);
    return text;
}

bool do_ranges(struct shell *s, const char *name, const char **args)
{
    static const struct control_column columns[] = {{"Range", "id"},
                                                    {"From", "start_key"},
                                                    {"To", "end_key"},
                                                    {"Leaseholder", "leaseholder"},
                                                    {"Nodes", "nodes"}};
    char                              *table = word_next_sql(s, args);
    char     *path = table != NULL ? table_argument(s, table) : strdup("/api/v1/ranges");
    PGresult *r =
        path != NULL ? control_list(s, path, "ranges", columns, ARRAY_LEN(columns)) : NULL;

    (void)name;
    if (r != NULL)
        show_titled(s, r, "Ranges", NULL);
    PQclear(r);
    free(path);
    free(table);
    if (r == NULL && s->stop_on_error)
        s->exit = CLI_FAILED;
    return r != NULL || !s->stop_on_error;
}
