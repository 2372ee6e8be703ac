/* Tab completion. After a backslash it offers commands. Otherwise it offers the names and keywords
 * that complete_rules.def lists for the words before the cursor. */
#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include <readline/readline.h>

#include "shell.h"

enum names {
    TABLES = 1 << 0,
    VIEWS = 1 << 1,
    INDEXES = 1 << 2,
    SEQUENCES = 1 << 3,
    COLUMNS = 1 << 4, /* of the relations in the statement */
    CONSTRAINTS = 1 << 5,
    POLICIES = 1 << 6,
    SCHEMAS = 1 << 7,
    DATABASES = 1 << 8,
    ROLES = 1 << 9,
    SETTINGS = 1 << 10,
    TYPES = 1 << 11,
    FUNCTIONS = 1 << 12, /* only after a prefix is typed: there are many */
    VARIABLES = 1 << 13,
    FILES = 1 << 14,
    AS_WRITTEN = 1 << 15, /* keywords do not adopt the case of the typed prefix */
    PUBLICATIONS = 1 << 16,
    SUBSCRIPTIONS = 1 << 17,
    RELATIONS = TABLES | VIEWS,
};

static const struct completion_rule {
    const char *pattern;
    unsigned    names;
    const char *keywords;
} rules[] = {
#define RULE(pattern, names, keywords) {pattern, names, keywords},
#include "complete_rules.def"
#undef RULE
};

/* ---- finding the rule ---- */

enum { WORDS_MAX = 256 };

/* The words of one statement or command. If there are too many, those in the middle are dropped. */
struct words {
    slice  items[WORDS_MAX];
    size_t count;
};

static bool is_name(const struct token *t)
{
    return t->kind == TOKEN_WORD || t->kind == TOKEN_QUOTED_NAME || t->text.data[0] == '.';
}

static void close_bracket(struct words *w)
{
    for (size_t i = w->count; i-- > 0;) {
        if (word_is_among(w->items[i], "(")) {
            w->items[i] = SLICE_LIT("()");
            w->count = i + 1;
            return;
        }
    }
}

static void push_word(struct words *w, slice word)
{
    enum { HALF = WORDS_MAX / 2 };

    if (w->count == WORDS_MAX) {
        memmove(&w->items[HALF], &w->items[HALF + 1], (HALF - 1) * sizeof *w->items);
        w->count--;
    }
    w->items[w->count++] = word;
}

/* Split the last statement in `text` into words, without the contents of closed brackets. A
 * qualified name is one word, and so is a backslash command. */
static void split(const char *text, struct words *w)
{
    struct token t, next;

    w->count = 0;
    while (lexer_token(&text, &t)) {
        if (t.text.data[0] == '\\')
            text += strcspn(text, " \t\n");
        text += t.text.data[0] == ':' && *text == ':';
        for (const char *at = text; is_name(&t) && lexer_token(&at, &next) && is_name(&next);)
            text = at;
        if (t.text.data[0] == ';')
            w->count = 0;
        else if (t.text.data[0] == ')')
            close_bracket(w);
        else if (t.kind != TOKEN_SPACE && t.kind != TOKEN_COMMENT)
            push_word(w, slice_make(t.text.data, (size_t)(text - t.text.data)));
    }
}

static bool matches_pattern(const char *pattern, const slice *words, size_t count)
{
    size_t      n = strcspn(pattern, " ");
    const char *rest = pattern + n + (pattern[n] == ' ');
    char        choices[128];

    if (n == 0)
        return count == 0;
    snprintf(choices, sizeof choices, "%.*s", (int)n, pattern);
    if (strcmp(choices, "...") == 0) {
        for (size_t i = 0; i <= count; i++) {
            if (matches_pattern(rest, words + i, count - i))
                return true;
        }
        return false;
    }
    return count > 0 && (strcmp(choices, "_") == 0 || word_is_among(words[0], choices)) &&
           matches_pattern(rest, words + 1, count - 1);
}

/* Returns NULL if there are no completions here. */
static const struct completion_rule *find_rule(const char *before)
{
    struct words w;

    split(before, &w);
    for (size_t i = 0; i < ARRAY_LEN(rules); i++) {
        if (matches_pattern(rules[i].pattern, w.items, w.count))
            return &rules[i];
    }
    return NULL;
}

/* ---- commands, variables and keywords ---- */

/* The list in readline's format: the common prefix, then each match, then NULL. */
struct matches {
    char **items;
    int    count;
};

static void add(struct matches *m, const char *text)
{
    char **items;

    for (int i = 1; i <= m->count; i++) {
        if (strcmp(m->items[i], text) == 0)
            return;
    }
    items = realloc(m->items, ((size_t)m->count + 3) * sizeof *items);
    if (items == NULL)
        abort();
    m->items = items;
    m->items[1 + m->count++] = strdup(text);
}

static char **finish(struct matches *m)
{
    size_t common;

    if (m->count == 0) {
        free(m->items);
        return NULL;
    }
    m->items[m->count + 1] = NULL;
    common = strlen(m->items[1]);
    for (int i = 2; i <= m->count; i++) {
        size_t n = 0;

        while (n < common && m->items[i][n] == m->items[1][n])
            n++;
        common = n;
    }
    m->items[0] = strndup(m->items[1], common);
    if (m->count == 1) { /* readline expects a single match in the first slot */
        free(m->items[1]);
        m->items[1] = NULL;
    }
    return m->items;
}

/* Keywords adopt the case of the typed prefix. */
static void add_keywords(struct matches *m, const struct completion_rule *p, const char *text)
{
    bool lower = islower((unsigned char)text[0]) && !(p->names & AS_WRITTEN);

    for (const char *at = p->keywords; *at != '\0'; at += *at == '|') {
        size_t n = strcspn(at, "|");
        char   word[40];

        snprintf(word, sizeof word, "%.*s", (int)n, at);
        at += n;
        for (char *c = word; lower && *c != '\0'; c++)
            *c = (char)tolower((unsigned char)*c);
        if (strncasecmp(word, text, strlen(text)) == 0)
            add(m, word);
    }
}

static void add_commands(struct matches *m, const char *text)
{
    const char *name;

    for (size_t i = 0; (name = meta_name(i)) != NULL; i++) {
        char command[40];

        snprintf(command, sizeof command, "\\%s", name);
        if (strncmp(command, text, strlen(text)) == 0)
            add(m, command);
    }
}

static void add_variables(const struct shell *s, struct matches *m, const char *text)
{
    for (const struct variable *v = s->variables; v != NULL; v = v->next) {
        if (strncmp(v->name, text, strlen(text)) == 0)
            add(m, v->name);
    }
}

/* ---- catalog names ---- */

static void put_literal(struct shell *s, struct buf *out, const char *text)
{
    char *quoted = PQescapeLiteral(s->conn, text, strlen(text));

    buf_append_cstr(out, quoted != NULL ? quoted : "NULL");
    PQfreemem(quoted);
}

/* Add the names in the single column of `query` that match `text` after its first `kept` bytes.
 * Those bytes are prepended to each name. */
static void add_names(struct shell *s, struct matches *m, const char *query, const char *text,
                      size_t kept)
{
    SCOPED(buf) struct buf sql = {0};
    PGresult              *r;

    buf_printf(&sql, "SELECT DISTINCT n FROM (%s) names (n) WHERE starts_with(lower(n), lower(",
               query);
    put_literal(s, &sql, text + kept);
    buf_append_cstr(&sql, ")) ORDER BY 1 LIMIT 500");
    r = PQexec(s->conn, buf_cstr(&sql));
    for (int i = 0; PQresultStatus(r) == PGRES_TUPLES_OK && i < PQntuples(r); i++) {
        buf_reset(&sql);
        buf_printf(&sql, "%.*s%s", (int)kept, text, PQgetvalue(r, i, 0));
        add(m, buf_cstr(&sql));
    }
    PQclear(r);
}

/* The size of "schema." or "alias." at the start of a name. */
static size_t qualifier_size(const char *text)
{
    const char *dot = strrchr(text, '.');

    return dot != NULL ? (size_t)(dot + 1 - text) : 0;
}

/* System relations and schemas are offered only after their prefix is typed. */
static void add_relations(struct shell *s, struct matches *m, unsigned names, const char *text)
{
    SCOPED(buf) struct buf sql = {0};
    size_t                 kept = qualifier_size(text);
    bool                   system = strncasecmp(text, "pg_", 3) == 0;

    buf_printf(
        &sql,
        "SELECT pg_catalog.quote_ident(relname) FROM pg_catalog.pg_class c JOIN "
        "pg_catalog.pg_namespace n ON n.oid = c.relnamespace WHERE relkind IN ('-'%s%s%s%s) AND ",
        names & TABLES ? ", 'r', 'p'" : "", names & VIEWS ? ", 'v'" : "",
        names & INDEXES ? ", 'i', 'I'" : "", names & SEQUENCES ? ", 'S'" : "");
    if (kept > 0) {
        buf_append_cstr(&sql, "starts_with(");
        put_literal(s, &sql, text);
        buf_append_cstr(&sql, ", pg_catalog.quote_ident(nspname) || '.')");
    } else {
        buf_printf(&sql,
                   "pg_catalog.pg_table_is_visible(c.oid)%s UNION ALL SELECT "
                   "pg_catalog.quote_ident(nspname) || '.' FROM pg_catalog.pg_namespace%s",
                   system ? "" : " AND nspname <> 'pg_catalog'",
                   system ? "" : " WHERE NOT starts_with(nspname, 'pg_')");
    }
    add_names(s, m, buf_cstr(&sql), text, kept);
}

/* Build an IN list of the words in the statement that could be relation names, without their
 * schemas. If `alias` belongs to one relation, list only that one. */
static void put_relations(struct shell *s, const char *statement, slice alias, struct buf *out)
{
    struct words w;

    split(statement, &w);
    for (size_t i = 1; i < w.count; i++) {
        size_t behind = i + 1 + (i + 2 < w.count && word_is_among(w.items[i + 1], "as"));
        char   name[160], *bare;
        bool   is_meant;

        if (!word_is_among(w.items[i - 1],
                           "from|join|update|into|table|on|using|references|copy|\\copy|,"))
            continue;
        snprintf(name, sizeof name, "%.*s", SLICE_FMT(w.items[i]));
        bare = name + qualifier_size(name);
        is_meant = alias.size > 0 && (slice_eq(alias, slice_cstr(bare)) ||
                                      (behind < w.count && slice_eq(alias, w.items[behind])));
        if (is_meant)
            buf_reset(out);
        name_fold(bare);
        buf_append_cstr(out, out->size > 0 ? ", " : "");
        put_literal(s, out, bare);
        if (is_meant)
            return;
    }
}

/* Add columns or constraints; `query` joins them to pg_class c. If the statement has no relation
 * yet, add those of all visible relations that match the typed prefix. */
static void add_parts(struct shell *s, struct matches *m, const char *query, const char *statement,
                      const char *text)
{
    SCOPED(buf) struct buf sql = {0};
    SCOPED(buf) struct buf relations = {0};
    size_t                 kept = qualifier_size(text);

    put_relations(s, statement, slice_make(text, kept > 0 ? kept - 1 : 0), &relations);
    if (relations.size > 0)
        buf_printf(&sql, "%s AND c.relname IN (%s)", query, buf_cstr(&relations));
    else if (text[kept] != '\0')
        buf_printf(&sql, "%s AND pg_catalog.pg_table_is_visible(c.oid) AND c.relnamespace <> 11",
                   query);
    if (sql.size > 0)
        add_names(s, m, buf_cstr(&sql), text, kept);
}

static void add_catalogue(struct shell *s, struct matches *m, unsigned names, const char *statement,
                          const char *text)
{
    static const struct {
        enum names  kind;
        const char *query;
    } lists[] = {
        {POLICIES, "SELECT pg_catalog.quote_ident(polname) FROM pg_catalog.pg_policy"},
        {PUBLICATIONS, "SELECT pg_catalog.quote_ident(pubname) FROM pg_catalog.pg_publication"},
        {SUBSCRIPTIONS,
         "SELECT pg_catalog.quote_ident(subname) FROM pg_catalog.pg_subscription JOIN "
         "pg_catalog.pg_database d ON d.oid = subdbid AND datname = pg_catalog.current_database()"},
        {SCHEMAS, "SELECT pg_catalog.quote_ident(nspname) FROM pg_catalog.pg_namespace"},
        {DATABASES, "SELECT pg_catalog.quote_ident(datname) FROM pg_catalog.pg_database"},
        {ROLES, "SELECT pg_catalog.quote_ident(rolname) FROM pg_catalog.pg_roles"},
        {SETTINGS, "SELECT lower(name) FROM pg_catalog.pg_settings"},
        {TYPES, "SELECT pg_catalog.format_type(oid, NULL) FROM pg_catalog.pg_type "
                "WHERE typtype = 'b' AND typcategory <> 'A'"},
    };
    int before = m->count;

    for (size_t i = 0; i < ARRAY_LEN(lists); i++) {
        if (names & lists[i].kind)
            add_names(s, m, lists[i].query, text, 0);
    }
    if (names & (RELATIONS | INDEXES | SEQUENCES))
        add_relations(s, m, names, text);
    if (names & COLUMNS)
        add_parts(
            s, m,
            "SELECT pg_catalog.quote_ident(attname) FROM pg_catalog.pg_attribute a JOIN "
            "pg_catalog.pg_class c ON c.oid = a.attrelid WHERE attnum > 0 AND NOT attisdropped "
            "AND c.relkind IN ('r', 'p', 'v')",
            statement, text);
    if (names & CONSTRAINTS)
        add_parts(s, m,
                  "SELECT pg_catalog.quote_ident(conname) FROM pg_catalog.pg_constraint k JOIN "
                  "pg_catalog.pg_class c ON c.oid = k.conrelid WHERE true",
                  statement, text);
    if ((names & FUNCTIONS) && text[0] != '\0' && m->count == before)
        add_names(s, m, "SELECT proname FROM pg_catalog.pg_proc", text, 0);
}

char **complete_line(struct shell *s, const char *line, const char *text, int start)
{
    SCOPED(buf) struct buf        statement = {0};
    struct matches                m = {0};
    const struct completion_rule *p;

    if (text[0] == '\\') {
        add_commands(&m, text);
        return finish(&m);
    }
    if (line[strspn(line, " \t")] != '\\')
        buf_append(&statement, s->buffer.data, s->buffer.size);
    buf_append(&statement, line, (size_t)start);
    p = find_rule(buf_cstr(&statement));
    if (p == NULL)
        return NULL;
    rl_attempted_completion_over = !(p->names & FILES); /* readline completes file names itself */
    line += (size_t)start + strlen(text); /* "select | from t": the relation follows the cursor */
    buf_append(&statement, line, strcspn(line, ";"));
    if (PQstatus(s->conn) == CONNECTION_OK && PQtransactionStatus(s->conn) != PQTRANS_INERROR)
        add_catalogue(s, &m, p->names, buf_cstr(&statement), text);
    if (p->names & VARIABLES)
        add_variables(s, &m, text);
    add_keywords(&m, p, text);
    if (m.count == 1 && m.items[1][0] != '\0' &&
        strchr(".(", m.items[1][strlen(m.items[1]) - 1]) != NULL)
        rl_completion_suppress_append = 1;
    return finish(&m);
}
