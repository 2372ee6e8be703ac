/* Derives from the statements of a dump those that undo them, or that change an object in place. */
#include "client/lexer.h"
#include "migrate/migrate_internal.h"

enum { CAPTURES_MAX = 6 };

/* ---- patterns ---- */

/* Advance past one token, or past a whole bracket. Returns false at the end of the enclosing one. */
static bool skip_element(const char **at)
{
    int depth = 0;

    for (struct token t; lexer_token(at, &t);) {
        depth += t.kind == TOKEN_OTHER && strchr("([", t.text.data[0]) != NULL;
        depth -= t.kind == TOKEN_OTHER && strchr(")]", t.text.data[0]) != NULL;
        if (depth <= 0)
            return depth == 0;
    }
    return false;
}

/* In a pattern, % is one identifier, * is the shortest run of elements that fits, and a space is any
 * white space. */
static bool match(const char *pattern, const char *text, slice *captures)
{
    const char  *at = text;
    struct token t;

    for (; *pattern != '%' && *pattern != '*'; pattern++, at = ++text) {
        if (*pattern == '\0')
            return *text == '\0';
        if (*pattern != *text && (*pattern != ' ' || *text != '\n'))
            return false;
    }
    if (*pattern == '%') {
        if (!lexer_token(&at, &t) || (t.kind != TOKEN_WORD && t.kind != TOKEN_QUOTED_NAME))
            return false;
        *captures = t.text;
        return match(pattern + 1, at, captures + 1);
    }
    while (!match(pattern + 1, at, captures + 1))
        if (!skip_element(&at))
            return false;
    *captures = slice_make(text, (size_t)(at - text));
    return true;
}

const char *rewrite(struct arena *a, const char *sql, const char *pattern, const char *result)
{
    SCOPED(buf) struct buf out = {0};
    slice                  captures[CAPTURES_MAX];

    if (!match(pattern, sql, captures))
        return NULL;
    for (; *result != '\0'; result++)
        if (*result == '$')
            buf_append_slice(&out, captures[*++result - '1']);
        else
            buf_append(&out, result, 1);
    return arena_cstr(a, buf_slice(&out));
}

bool matches(const char *sql, const char *pattern)
{
    return match(pattern, sql, (slice[CAPTURES_MAX]){{0}});
}

struct rule {
    const char *pattern, *result; /* a NULL result: nothing can be done */
};

static const char *rewrite_by(struct arena *a, const char *sql, const struct rule *rules,
                              size_t count)
{
    for (const struct rule *r = rules; r < rules + count; r++)
        if (matches(sql, r->pattern))
            return r->result != NULL ? rewrite(a, sql, r->pattern, r->result) : NULL;
    return NULL;
}

/* Take the first element of a list with commas. Returns NULL at its end. */
static const char *take_item(struct arena *a, const char **list)
{
    const char *start = *list;

    while (**list != ',' && skip_element(list))
        continue;
    slice item = ascii_trim(slice_make(start, (size_t)(*list - start)));

    *list += **list == ',';
    return item.size > 0 ? arena_cstr(a, item) : NULL;
}

bool statement_grants_on_server(const char *sql)
{
    static const char *const objects[] = {"PARAMETER *", "TABLESPACE *", "% pg_catalog.*",
                                          "% linera_catalog.*",
                                          /* Only pg_catalog is in the search path. */
                                          "TABLE % TO *", "FUNCTION %(*) TO *"};
    char                     pattern[64];

    for (size_t i = 0;
         i < ARRAY_LEN(objects) && (begins_with(sql, "GRANT ") || begins_with(sql, "SET ROLE "));
         i++) {
        snprintf(pattern, sizeof pattern, "*GRANT * ON %s", objects[i]);
        if (matches(sql, pattern))
            return true;
    }
    return false;
}

/* ---- undoing ---- */

/* The first match counts. */
static const struct rule inverses[] = {
    {"CREATE OR REPLACE *", NULL}, /* follows a stub */
    {"CREATE UNLOGGED * %.%*", "DROP $1 $2.$3 CASCADE"},
    {"CREATE INDEX % ON *%.% USING *", "DROP INDEX $3.$1 CASCADE"},
    {"CREATE UNIQUE INDEX % ON *%.% USING *", "DROP INDEX $3.$1 CASCADE"},
    {"CREATE POLICY % ON %.%*", "DROP POLICY $1 ON $2.$3"},
    {"CREATE TRIGGER % * ON %.% *", "DROP TRIGGER $1 ON $3.$4"},
    {"CREATE CONSTRAINT TRIGGER % * ON %.% *", "DROP TRIGGER $1 ON $3.$4"},
    {"CREATE EVENT TRIGGER % *", "DROP EVENT TRIGGER $1"},
    {"CREATE RULE % AS * TO %.%*", "DROP RULE $1 ON $3.$4"},
    {"CREATE SCHEMA %", "DROP SCHEMA $1 CASCADE"},
    {"CREATE ROLE %*", "DROP ROLE $1"},
    {"CREATE PUBLICATION % *", "DROP PUBLICATION $1"},
    {"CREATE EXTENSION IF NOT EXISTS % *", "DROP EXTENSION $1 CASCADE"},
    {"CREATE CAST (*) *", "DROP CAST ($1) CASCADE"},
    {"CREATE AGGREGATE %.%(*) *", "DROP AGGREGATE $1.$2($3) CASCADE"},
    {"CREATE OPERATOR * (*LEFTARG = *, RIGHTARG = *, *)", "DROP OPERATOR $1 ($3, $4) CASCADE"},
    {"CREATE OPERATOR * (*LEFTARG = *, RIGHTARG = *)", "DROP OPERATOR $1 ($3, $4) CASCADE"},
    {"CREATE OPERATOR *", NULL},
    {"CREATE * %.%*", "DROP $1 $2.$3 CASCADE"},
    {"ALTER * ADD CONSTRAINT % *", "ALTER $1 DROP CONSTRAINT $2 CASCADE"},
    {"ALTER TABLE * ATTACH PARTITION %.% *", "ALTER TABLE $1 DETACH PARTITION $2.$3"},
    {"ALTER * SET DEFAULT *", "ALTER $1 DROP DEFAULT"},
    {"ALTER * SET NOT NULL", "ALTER $1 DROP NOT NULL"},
    {"ALTER * ENABLE ROW LEVEL SECURITY", "ALTER $1 DISABLE ROW LEVEL SECURITY"},
    {"ALTER * FORCE ROW LEVEL SECURITY", "ALTER $1 NO FORCE ROW LEVEL SECURITY"},
    {"ALTER * REPLICA IDENTITY *", "ALTER $1 REPLICA IDENTITY DEFAULT"},
    {"ALTER * CLUSTER ON %", "ALTER $1 SET WITHOUT CLUSTER"},
    {"ALTER TABLE * DISABLE *", "ALTER TABLE $1 ENABLE $2"},
    {"ALTER TABLE * ENABLE % % %", "ALTER TABLE $1 ENABLE $3 $4"},
    {"ALTER EVENT TRIGGER % ENABLE*", "ALTER EVENT TRIGGER $1 DISABLE"},
    {"ALTER SEQUENCE * OWNED BY *", "ALTER SEQUENCE $1 OWNED BY NONE"},
    {"ALTER SCHEMA public OWNER TO %", "ALTER SCHEMA public OWNER TO pg_database_owner"},
    {"ALTER PUBLICATION % ADD TABLE ONLY %.%*", "ALTER PUBLICATION $1 DROP TABLE ONLY $2.$3"},
    {"ALTER PUBLICATION % ADD *", "ALTER PUBLICATION $1 DROP $2"},
    {"ALTER TEXT SEARCH * ADD MAPPING * WITH *", "ALTER TEXT SEARCH $1 DROP MAPPING $2"},
    {"ALTER * SET % TO *", "ALTER $1 RESET $2"},
    {"COMMENT ON * IS *", "COMMENT ON $1 IS NULL"},
    {"*GRANT * ON * TO %*", "$1REVOKE $2 ON $3 FROM $4 CASCADE"},
    {"GRANT % TO %*", "REVOKE $1 FROM $2 CASCADE"},
    /* A dump revokes only what a new object grants, which is all for its owner, and less for PUBLIC. */
    {"REVOKE ALL ON DATABASE FROM PUBLIC", "GRANT CONNECT, TEMPORARY ON DATABASE TO PUBLIC"},
    {"REVOKE ALL ON SCHEMA public FROM PUBLIC", "GRANT USAGE ON SCHEMA public TO PUBLIC"},
    {"*REVOKE ALL ON FUNCTION* FROM %", "$1GRANT ALL ON FUNCTION$2 TO $3"},
    {"*REVOKE ALL ON FUNCTIONS FROM %", "$1GRANT ALL ON FUNCTIONS TO $2"},
    {"REVOKE ALL ON PROCEDURE * FROM %", "GRANT ALL ON PROCEDURE $1 TO $2"},
    {"REVOKE ALL ON TYPE * FROM %", "GRANT ALL ON TYPE $1 TO $2"},
    {"*REVOKE * FROM PUBLIC", NULL},
    {"*REVOKE ALL ON * FROM %", "$1GRANT ALL ON $2 TO $3"},
};

static const char *drop_routine(struct arena *a, const char *sql)
{
    SCOPED(buf) struct buf list = {0};
    const char            *rest = rewrite(a, sql, "CREATE % %.%(*)*", "$4");

    for (const char *item; (item = take_item(a, &rest)) != NULL;) {
        const char *plain = rewrite(a, item, "* DEFAULT *", "$1");

        buf_printf(&list, "%s%s", list.size > 0 ? ", " : "", plain != NULL ? plain : item);
    }
    return arena_printf(a, "%s(%s) CASCADE", rewrite(a, sql, "CREATE % %.%*", "DROP $1 $2.$3"),
                        buf_cstr(&list));
}

const char *statement_undo(struct arena *a, const char *sql)
{
    if (matches(sql, "CREATE FUNCTION %.%(*)*") || matches(sql, "CREATE PROCEDURE %.%(*)*"))
        return drop_routine(a, sql);
    return rewrite_by(a, sql, inverses, ARRAY_LEN(inverses));
}

/* ---- tables ---- */

#define TABLE_PATTERN "CREATE *TABLE %.% (*)*"

/* A column, or a constraint with that word before its name. */
static const char *name_of_part(struct arena *a, const char *part)
{
    const char *name = rewrite(a, part, "CONSTRAINT % *", "CONSTRAINT $1");

    return name != NULL ? name : rewrite(a, part, "%*", "COLUMN $1");
}

static const char *find_part(struct arena *a, const char *parts, const char *name)
{
    const char *part;

    while ((part = take_item(a, &parts)) != NULL && strcmp(name_of_part(a, part), name) != 0)
        continue;
    return part;
}

struct column {
    const char *base; /* its name, its type, and what cannot change in place */
    const char *default_value;
    bool        is_not_null;
};

static struct column read_column(struct arena *a, const char *part)
{
    const char *nullable = rewrite(a, part, "* NOT NULL", "$1");
    const char *rest = nullable != NULL ? nullable : part;

    if (matches(rest, "* GENERATED *") || !matches(rest, "* DEFAULT *"))
        return (struct column){rest, .is_not_null = nullable != NULL};
    return (struct column){rewrite(a, rest, "* DEFAULT *", "$1"),
                           rewrite(a, rest, "* DEFAULT *", "$2"), nullable != NULL};
}

static bool alter_column(struct arena *a, const char *table, const char *from, const char *to,
                         struct buf *out)
{
    struct column old = read_column(a, from), new = read_column(a, to);
    const char   *name = name_of_part(a, to);

    if (new.default_value != NULL)
        buf_printf(out, "ALTER TABLE ONLY %s ALTER %s SET DEFAULT %s; ", table, name,
                   new.default_value);
    else if (old.default_value != NULL)
        buf_printf(out, "ALTER TABLE ONLY %s ALTER %s DROP DEFAULT; ", table, name);
    if (old.is_not_null != new.is_not_null)
        buf_printf(out, "ALTER TABLE %s ALTER %s %s NOT NULL; ", table, name,
                   new.is_not_null ? "SET" : "DROP");
    return strcmp(old.base, new.base) == 0;
}

/* The columns that stay must come first, and in their old order. */
static bool alter_table(struct arena *a, const char *from, const char *to, struct buf *drops,
                        struct buf *changes)
{
    const char *table = rewrite(a, to, TABLE_PATTERN, "$2.$3");
    const char *olds = rewrite(a, from, TABLE_PATTERN, "$4");
    const char *news = rewrite(a, to, TABLE_PATTERN, "$4"), *next = news, *part;

    for (const char *rest = olds; (part = take_item(a, &rest)) != NULL;) {
        const char *name = name_of_part(a, part), *new = find_part(a, news, name);
        bool        is_column = begins_with(name, "COLUMN ");

        if (new == NULL || (!is_column && strcmp(part, new) != 0))
            buf_printf(drops, "ALTER TABLE %s DROP %s CASCADE; ", table, name);
        else if (is_column &&
                 (strcmp(take_item(a, &next), new) != 0 ||
                  (strcmp(part, new) != 0 && !alter_column(a, table, part, new, changes))))
            return false;
    }
    for (const char *rest = news; (part = take_item(a, &rest)) != NULL;)
        if (find_part(a, olds, name_of_part(a, part)) == NULL)
            buf_printf(changes, "ALTER TABLE %s ADD %s; ", table, part);
    return strcmp(rewrite(a, from, TABLE_PATTERN, "$1$5"), rewrite(a, to, TABLE_PATTERN, "$1$5")) ==
           0;
}

/* ---- changing in place ---- */

#define NO_ATTRIBUTES                                                                              \
    "INHERIT NOCREATEROLE NOCREATEDB NOLOGIN NOREPLICATION NOBYPASSRLS CONNECTION LIMIT -1"

static const struct rule replacements[] = {
    {"CREATE FUNCTION *", "CREATE OR REPLACE FUNCTION $1"},
    {"CREATE PROCEDURE *", "CREATE OR REPLACE PROCEDURE $1"},
    {"CREATE VIEW *", "CREATE OR REPLACE VIEW $1"},
    {"CREATE SEQUENCE * CYCLE", "ALTER SEQUENCE $1 CYCLE"},
    {"CREATE SEQUENCE *", "ALTER SEQUENCE $1 NO CYCLE"},
    {"CREATE ROLE %*", "ALTER ROLE $1 " NO_ATTRIBUTES "; ALTER ROLE $1$2"},
};

bool statement_alter(struct arena *a, const char *from, const char *to, struct alteration *out)
{
    SCOPED(buf) struct buf drops = {0}, changes = {0};

    *out = (struct alteration){"", rewrite_by(a, to, replacements, ARRAY_LEN(replacements))};
    if (matches(from, "CREATE ROLE * VALID UNTIL *") && !matches(to, "* VALID UNTIL *"))
        out->changes = arena_printf(a, "%s VALID UNTIL 'infinity'", out->changes);
    if (!matches(from, TABLE_PATTERN) || !matches(to, TABLE_PATTERN))
        return out->changes != NULL;
    bool is_possible = alter_table(a, from, to, &drops, &changes);

    *out =
        (struct alteration){arena_cstr(a, buf_slice(&drops)), arena_cstr(a, buf_slice(&changes))};
    return is_possible;
}
