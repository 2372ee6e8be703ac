/* What check finds in the bodies of routines. A dump creates them unchecked, and PL/pgSQL resolves
 * the names of a statement only when it runs. */
#include "client/lexer.h"
#include "migrate/migrate_internal.h"

enum { RETURNING_OLD_VERSION = 18 };
/* The columns of the step routines. */
enum { ROUTINE_NAME, ROUTINE_DEFINITION, ROUTINE_BODY, ROUTINE_IS_TRIGGER };

/* One that names a missing function may be as broken at the source. */
static status parse(struct migration_side *s, const char *name, const char *definition)
{
    status st = side_query(s, definition);

    TRY_RETURN(attempt_end(s, &st));
    if (has_state(st, "42601 0A000"))
        finding_add_status(s->migration, "error", name, st, "rewrite it at the source");
    else if (has_state(st, "42883") && !s->migration->has_errors)
        finding_add_status(s->migration, "warning", name, st, "test this routine");
    else
        st_clear(st);
    return STATUS_OK;
}

/* ---- tokens ---- */

static bool next_token(const char **at, struct token *t)
{
    while (lexer_token(at, t))
        if (t->kind != TOKEN_SPACE && t->kind != TOKEN_COMMENT)
            return true;
    return false;
}

static bool is(struct token t, const char *text)
{
    return ascii_eq_any_case(t.text, text);
}

static bool is_name(struct token t)
{
    return t.kind == TOKEN_WORD || t.kind == TOKEN_QUOTED_NAME;
}

/* `at` follows the opening parenthesis. */
static int count_arguments(const char *at)
{
    int          count = 0, depth = 0;
    struct token t;

    while (next_token(&at, &t) && (depth -= is(t, ")") || is(t, "]")) >= 0) {
        count += count == 0 || (depth == 0 && is(t, ","));
        depth += is(t, "(") || is(t, "[");
    }
    return count;
}

/* Anything of the form [schema.]name(...). The source tells later which of these are calls. */
static void add_calls(struct arena *a, const char *routine, const char *body, cJSON *calls)
{
    struct token schema = {0}, dot = {0}, name = {0}, t;

    for (; next_token(&body, &t); schema = dot, dot = name, name = t) {
        if (!is(t, "(") || !is_name(name))
            continue;
        cJSON *o = cJSON_CreateObject();

        cJSON_AddStringToObject(o, "routine", routine);
        if (is(dot, ".") && is_name(schema))
            cJSON_AddStringToObject(o, "schema", arena_cstr(a, schema.text));
        cJSON_AddStringToObject(o, "name", arena_cstr(a, name.text));
        cJSON_AddNumberToObject(o, "count", count_arguments(body));
        cJSON_AddItemToArray(calls, o);
    }
}

static bool returns_old_or_new(const char *body)
{
    bool         is_returning = false;
    struct token before = {0}, t;

    for (; next_token(&body, &t); before = t) {
        if (is_returning && is(t, ".") && (is(before, "old") || is(before, "new")))
            return true;
        is_returning = is(t, "returning") || (is_returning && !is(t, ";") && !is(t, "into"));
    }
    return false;
}

/* ---- all routines ---- */

static const char *list_calls(struct arena *a, const PGresult *routines)
{
    cJSON *calls = cJSON_CreateArray();

    for (int i = 0; i < PQntuples(routines); i++)
        add_calls(a, PQgetvalue(routines, i, ROUTINE_NAME), PQgetvalue(routines, i, ROUTINE_BODY),
                  calls);
    return json_take_text(a, calls);
}

status routines_check(struct migration_side *s, const char *path)
{
    struct migration *m = s->migration;

    TRY_RETURN(RUN(s, "routines"));
    const PGresult *routines = side_keep_result(s);

    TRY_RETURN(RUN(&m->source, "resolved_calls", list_calls(m->arena, routines)));
    TRY_RETURN(findings_add(s, STEP("call_findings", side_cell(&m->source, 0))));
    TRY_RETURN(RUN(s, "check_bodies", path));
    for (int i = 0; i < PQntuples(routines); i++) {
        const char *name = PQgetvalue(routines, i, ROUTINE_NAME);

        TRY_RETURN(parse(s, name, PQgetvalue(routines, i, ROUTINE_DEFINITION)));
        if (m->source.version >= RETURNING_OLD_VERSION &&
            PQgetvalue(routines, i, ROUTINE_IS_TRIGGER)[0] != 't' &&
            returns_old_or_new(PQgetvalue(routines, i, ROUTINE_BODY)))
            finding_add(m, "change", name,
                        "LineraDB has no OLD and NEW in RETURNING, so it would fail; read the old "
                        "row with SELECT ... FOR UPDATE first");
    }
    return STATUS_OK;
}
