/* Turns a client's error into a cause that a monitoring role may read: it has names, but no
 * values. */
#include <strings.h>

#include "base/ascii.h"
#include "base/budget.h"
#include "env/error_counts.h"
#include "sql/parse/fingerprint.h"
#include "sql/session/session_internal.h"
#include "sql/types/type.h"

enum { MESSAGE_SIZE_MAX = 1024 };

/* What ends a word of a message. */
static const char SEPARATORS[] = " \"(),.:";
/* The words of type names that type_by_name() does not know. */
static const char TYPE_WORDS[] =
    "smallint integer bigint real double precision boolean character varying with without zone";

/* `prefixes` are separated by spaces. */
static bool is_of(status st, const char *prefixes)
{
    for (size_t size; (size = strcspn(prefixes, " ")) > 0; prefixes += size + (prefixes[size] != 0))
        if (strncmp(status_sqlstate(st), prefixes, size) == 0)
            return true;
    return false;
}

/* RAISE can choose any SQLSTATE, but not its code. */
static bool is_raised(status st)
{
    return status_code(st) == ST_RAISE_EXCEPTION || status_code(st) == ST_ASSERT_FAILURE;
}

/* Errors about connections, transactions, privileges and resources. */
static bool has_values_only_in_quotes(status st)
{
    return is_of(st, "08 25 28 2D 40 42501 44 53 55P03 57");
}

/* A message that was passed on as a whole has none. */
static bool has_own_words(status st)
{
    for (const char *at = status_format(st); (at = strchr(at, ' ')) != NULL; at++)
        if (ascii_is_letter(at[1]))
            return true;
    return false;
}

static bool has_useful_text(status st)
{
    return !is_raised(st) && status_code(st) != ST_SYNTAX_ERROR &&
           (is_of(st, "23") || has_values_only_in_quotes(st) || has_own_words(st));
}

/* Even a name may be one: casts, functions and EXECUTE make names of values, as in 'x'::regclass. */
static bool may_be_value(status st, slice word, bool is_quoted)
{
    if (is_quoted || has_values_only_in_quotes(st))
        return is_quoted;
    return !is_of(st, "54") || ascii_is_digit(word.data[0]);
}

static bool has_word(const char *text, slice word)
{
    for (const char *at = text; *at != '\0'; at++)
        if (strncasecmp(at, word.data, word.size) == 0 &&
            (at == text || !ascii_is_word(word.data[0]) ||
             !(ascii_is_word(at[-1]) || at[-1] == '$' || at[-1] == '%')) &&
            !(ascii_is_word(word.data[word.size - 1]) && ascii_is_word(at[word.size])))
            return true;
    return false;
}

/* A word that may be a value is kept only if it is known from elsewhere. The statements of routines
 * do not count, since EXECUTE builds them from values. Each run of other words becomes "...". */
static void put_without_values(const struct sql_session *s, status st, struct buf *out)
{
    SCOPED(buf) struct buf known = {.heap = s->heap};
    const char *at = status_message(st), *first = strchr(at, '"'), *last = strrchr(at, '"');
    size_t      hidden_end = 0; /* in `out`; 0: the last word was kept */

    fingerprint(slice_cstr(s->query_text), sizeof s->query_text, &known);
    buf_printf(&known, " %s %s %s %s %s", status_format(st), s->user, s->database, s->usage->name,
               TYPE_WORDS);
    while (*at != '\0') {
        slice word = slice_make(at, strcspn(at, SEPARATORS));
        bool  is_quoted = first != NULL && at > first && (at < last || first == last);

        if (word.size == 0) {
            buf_append(out, at++, 1);
            continue;
        }
        at += word.size;
        if (!may_be_value(st, word, is_quoted) || has_word(buf_cstr(&known), word) ||
            (!is_quoted && type_by_name(word) != NULL)) {
            buf_append(out, word.data, word.size);
            hidden_end = 0;
        } else if (hidden_end == 0) {
            buf_append_cstr(out, "...");
            hidden_end = out->size;
        } else {
            out->size = hidden_end;
        }
    }
}

/* Other lines of a context may quote a statement or a row. */
static void put_routine(status st, struct buf *out)
{
    static const char prefix[] = "PL/pgSQL function ";
    const char       *context = status_fields(st)->context;

    if (context != NULL && strncmp(context, prefix, sizeof prefix - 1) == 0)
        buf_printf(out, ", in %.*s", (int)strcspn(context, "\n"), context);
}

static void put_cause(const struct sql_session *s, status st, struct buf *out)
{
    const char *holder, *message = status_message(st);

    if (status_budget(st, &holder) != BUDGET_NONE || (has_useful_text(st) && is_of(st, "23")))
        buf_append_cstr(out, message);
    else if (has_useful_text(st) && strlen(message) <= MESSAGE_SIZE_MAX)
        put_without_values(s, st, out);
    else
        buf_append_cstr(out, sqlstate_meaning(is_raised(st) ? "P0001" : status_sqlstate(st)));
    put_routine(st, out);
}

void session_count_error(struct sql_session *s, const char *source, status st)
{
    SCOPED(buf) struct buf cause = {.heap = s->heap};
    struct error_cause     x = error_cause_of(source, st);

    put_cause(s, st, &cause);
    x.cause = buf_cstr(&cause);
    if (has_useful_text(st) && is_of(st, "08 25 28 53 54 55 57"))
        x.hint = status_fields(st)->hint;
    else if (is_raised(st))
        x.hint = "a routine raises this error itself: read its condition";
    x.role = s->user;
    x.database = s->database;
    x.application = settings_get(s->settings, SETTING_APPLICATION_NAME);
    x.role_oid = s->identity.login_oid;
    x.database_oid = s->context.database_oid;
    x.statement = s->log.failed_id;
    s->log.failed_id = 0;
    env_count_error(s->server->env, &x);
}
