#include "template.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

struct expansion {
    struct shell                 *shell; /* NULL: a title, which has no patterns */
    const struct template_values *values;
    struct arena                 *arena;
    size_t                        repeated; /* position of the pattern of {* ...} */
    bool                          is_regex; /* otherwise only * and ? are special in patterns */
    bool                          failed;
    struct buf                    out;
};

/* ---- patterns ---- */

enum { PATTERN_PARTS_MAX = 3 };

#define PROBE "linera_sql_pattern"

/* "db.sch*.na?e" as regular expressions, folded to lower case outside double quotes. */
struct pattern {
    const char *parts[PATTERN_PARTS_MAX];
    size_t      count; /* may exceed the array */
};

static void put_pattern_char(struct buf *out, const char *at, bool quoted, bool is_regex)
{
    if (!quoted && (*at == '*' || *at == '?')) {
        buf_append_cstr(out, *at == '*' ? ".*" : ".");
        return;
    }
    if (*at == '$' || (*at == '[' && at[1] == ']') ||
        ((quoted || !is_regex) && strchr("|*+?()[]{}.^\\", *at) != NULL))
        buf_put_u8(out, '\\');
    buf_put_u8(out, (uint8_t)(quoted || (*at & 0x80) != 0 ? *at : tolower(*at)));
}

/* Dots after the first `dots` belong to the name. */
static struct pattern parse_pattern(struct arena *a, const char *at, bool is_regex, size_t dots)
{
    SCOPED(buf) struct buf part = {0};
    struct pattern         p = {0};
    bool                   quoted = false;

    for (;; at++) {
        if (*at == '\0' || (*at == '.' && !quoted && p.count < dots)) {
            if (p.count < PATTERN_PARTS_MAX)
                p.parts[p.count] = arena_strdup(a, buf_cstr(&part));
            p.count++;
            buf_reset(&part);
        } else if (quoted && at[0] == '"' && at[1] == '"') {
            put_pattern_char(&part, at++, true, false);
        } else if (*at == '"') {
            quoted = !quoted;
        } else if (*at != ';' || quoted) { /* psql accepts "\d name;" too */
            put_pattern_char(&part, at, quoted, is_regex);
        }
        if (*at == '\0')
            return p;
    }
}

/* Only the server can tell. The savepoint keeps its error from aborting the user's transaction. */
static bool is_valid_regex(struct expansion *x, const char *literal)
{
    PGconn   *conn = x->shell->conn;
    bool      is_in_block = PQtransactionStatus(conn) == PQTRANS_INTRANS, is_valid;
    PGresult *r = PQexec(conn, arena_printf(x->arena, "%sSELECT '' OPERATOR(pg_catalog.~) %s",
                                            is_in_block ? "SAVEPOINT " PROBE "; " : "", literal));

    is_valid = PQresultStatus(r) == PGRES_TUPLES_OK;
    PQclear(r);
    if (is_in_block)
        PQclear(PQexec(conn, "ROLLBACK TO " PROBE "; RELEASE " PROBE));
    return is_valid;
}

/* One of `columns`, which are separated by |, must match. */
static void put_match(struct expansion *x, const char *columns, const char *regex)
{
    const char *whole = arena_printf(x->arena, "^(%s)$", regex);
    char       *quoted;

    if (strcmp(regex, ".*") == 0) /* also matches nulls */
        return;
    quoted = PQescapeLiteral(x->shell->conn, whole, strlen(whole));
    if (x->is_regex && quoted != NULL && strpbrk(regex, "+()[{^\\") != NULL)
        x->failed |= !is_valid_regex(x, quoted);
    buf_append_cstr(&x->out, " AND (");
    while (*columns != '\0') {
        size_t n = strcspn(columns, "|");

        buf_printf(&x->out, "%.*s OPERATOR(pg_catalog.~) %s COLLATE pg_catalog.default%s", (int)n,
                   columns, quoted != NULL ? quoted : "NULL", columns[n] == '|' ? " OR " : ")");
        columns += n + (columns[n] == '|');
    }
    PQfreemem(quoted);
}

static void refuse_pattern(struct expansion *x, const char *why, const char *text)
{
    if (!x->failed)
        shell_error(x->shell, "%s: %s", why, text);
    x->failed = true;
}

static bool is_current_database(struct expansion *x, const char *regex)
{
    const char *name = PQdb(x->shell->conn);

    for (; *regex != '\0' && name != NULL; regex++, name++) {
        regex += *regex == '\\' && regex[1] != '\0';
        if (*regex != *name)
            return false;
    }
    return name != NULL && *name == '\0';
}

/* `columns` is "SCHEMA;NAME;VISIBLE". `text` may be NULL. */
static void put_conditions(struct expansion *x, const char *text, char *columns)
{
    const char    *schema = strsep(&columns, ";"), *name = strsep(&columns, ";");
    struct pattern p = {0};
    size_t         own_parts = schema[0] != '\0' ? 2 : 1;
    bool           is_in_database = own_parts == 2 || strcmp(name, "n.nspname") == 0;
    /* The names of operators consist of special characters, and those of settings contain dots. */
    bool           is_operator = strcmp(name, "o.oprname") == 0;
    size_t         dots = strstr(name, "(s.name)") != NULL ? 0 : x->is_regex ? SIZE_MAX : 1;

    if (text != NULL)
        p = parse_pattern(x->arena, text, x->is_regex && !is_operator, dots);
    if (x->is_regex && p.count > own_parts + is_in_database) {
        refuse_pattern(x, "improper qualified name (too many dotted names)", text);
        return;
    }
    if (x->is_regex && p.count > own_parts && !is_current_database(x, p.parts[0]))
        refuse_pattern(x, "cross-database references are not implemented", text);
    if (p.count > 0)
        put_match(x, name, p.parts[p.count - 1]);
    if (p.count > 1 && own_parts == 2)
        put_match(x, schema, p.parts[p.count - 2]);
    else if (columns[0] != '\0')
        buf_printf(&x->out, " AND %s", columns);
}

/* Replace a name that only the grammar knows, or that lacks a name for its array type. */
static const char *standard_type_name(struct arena *a, const char *text)
{
    static const char *const names[][2] = {
        {"decimal", "numeric"},
        {"float", "double precision"},
        {"int", "integer"},
        {"bool", "boolean"},
        {"float4", "real"},
        {"float8", "double precision"},
        {"int2", "smallint"},
        {"int4", "integer"},
        {"int8", "bigint"},
        {"time", "time without time zone"},
        {"timetz", "time with time zone"},
        {"timestamp", "timestamp without time zone"},
        {"timestamptz", "timestamp with time zone"},
        {"varbit", "bit varying"},
        {"varchar", "character varying"},
    };

    for (size_t i = 0; text != NULL && i < ARRAY_LEN(names); i++) {
        size_t n = strlen(names[i][0]);

        if (strncasecmp(text, names[i][0], n) == 0 &&
            (text[n] == '\0' || strcmp(text + n, "[]") == 0))
            return arena_printf(a, "%s%s", names[i][1], text + n);
    }
    return text;
}

/* ---- templates ---- */

static const char *pattern_of(const struct expansion *x, char digit)
{
    size_t position = digit == '*' ? x->repeated : (size_t)(digit - '1');

    return position < x->values->pattern_count ? x->values->patterns[position] : NULL;
}

static bool has_flag(const struct expansion *x, char flag)
{
    if (flag == '~')
        return x->is_regex;
    if (flag == '-')
        return strcmp(pattern_of(x, '*'), "-") == 0;
    return isdigit(flag) ? pattern_of(x, flag) != NULL : strchr(x->values->flags, flag) != NULL;
}

static void expand_template(struct expansion *x, const char *at);

/* `text` is what the braces enclose. */
static void expand_directive(struct expansion *x, char *text)
{
    if (text[0] == '=') {
        put_conditions(x, pattern_of(x, text[1]), text + 3);
    } else if (text[0] == ':') {
        const char *type = pattern_of(x, text[1]);

        put_conditions(x, x->is_regex ? standard_type_name(x->arena, type) : type,
                       arena_strdup(x->arena, "tn.nspname;t.typname|pg_catalog.format_type(t.oid, "
                                              "NULL);pg_catalog.pg_type_is_visible(t.oid)"));
    } else if (text[0] == '*') {
        for (x->repeated = 1; x->repeated < x->values->pattern_count; x->repeated++)
            expand_template(x, text + 2);
    } else if (text[0] == '!' ? !has_flag(x, text[1]) : has_flag(x, text[0])) {
        expand_template(x, text + (text[0] == '!' ? 3 : 2));
    }
}

static void expand_template(struct expansion *x, const char *at)
{
    for (; *at != '\0'; at++) {
        if (*at == '{') {
            const char *start = at + 1;

            for (int depth = 1; depth > 0; depth += (*at == '{') - (*at == '}'))
                at++;
            expand_directive(x, arena_cstr(x->arena, slice_make(start, (size_t)(at - start))));
        } else if (*at == '@') {
            buf_printf(&x->out, "%s::pg_catalog.oid", x->values->oid);
        } else if (*at == '#') {
            buf_printf(&x->out, "%zu", x->repeated - 1);
        } else {
            buf_put_u8(&x->out, (uint8_t)*at);
        }
    }
}

static const char *qualify_names(struct arena *a, const char *at)
{
    SCOPED(buf) struct buf out = {0};
    struct token           t;

    while (lexer_token(&at, &t)) {
        if (t.kind == TOKEN_WORD && islower((unsigned char)t.text.data[0]) &&
            (*at == '(' || slice_starts_with(t.text, SLICE_LIT("pg_")) ||
             slice_starts_with(t.text, SLICE_LIT("reg"))))
            buf_append_cstr(&out, "pg_catalog.");
        buf_append(&out, t.text.data, t.text.size);
    }
    return arena_strdup(a, buf_cstr(&out));
}

/* Returns NULL if a pattern cannot be used. */
static const char *expanded(struct expansion x, const char *template)
{
    const char *text;

    expand_template(&x, template);
    text = x.failed ? NULL : arena_strdup(x.arena, buf_cstr(&x.out));
    buf_deinit(&x.out);
    return text;
}

PGresult *template_query(struct shell *s, const char *template, const struct template_values *v)
{
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
    struct expansion            x = {.shell = s, .values = v, .arena = a};
    const char *qualified = qualify_names(a, template), *plain = expanded(x, qualified), *regex;
    PGresult   *r = shell_query(s, plain);

    if (r == NULL || PQntuples(r) > 0 || v->pattern_count == 0)
        return r;
    x.is_regex = true;
    regex = expanded(x, qualified);
    if (regex == NULL || strcmp(regex, plain) == 0)
        return r;
    PQclear(r);
    return shell_query(s, regex);
}

const char *template_text(struct arena *a, const char *template, const struct template_values *v)
{
    return expanded((struct expansion){.values = v, .arena = a}, template);
}
