/* Describes an error so that a monitoring role may read it: with names, but without values. */
#include <string.h>
#include <strings.h>

#include "base/ascii.h"
#include "base/budget.h"
#include "env/error_counts.h"

enum { MESSAGE_SIZE_MAX = 1024 };

/* What ends a word of a message. */
static const char SEPARATORS[] = " \"(),.:";

/* RAISE can choose any SQLSTATE, but not its code. */
static bool is_raised(status st)
{
    return status_code(st) == ST_RAISE_EXCEPTION || status_code(st) == ST_ASSERT_FAILURE;
}

/* Hints about connections, transactions and resources quote no data. */
static const char *hint_of(status st)
{
    static const char *const classes[] = {"08", "25", "28", "53", "54", "55", "57"};

    if (is_raised(st))
        return "a routine raises this error itself: read its condition";
    for (size_t i = 0; i < ARRAY_LEN(classes); i++)
        if (strncmp(status_sqlstate(st), classes[i], 2) == 0)
            return status_fields(st)->hint;
    return NULL;
}

struct error_cause error_cause_of(const char *source, status st)
{
    struct error_cause x = {source, .sqlstate = status_sqlstate(st), .hint = hint_of(st)};

    x.budget = budget_kind(status_budget(st, &x.object))->name;
    return x;
}

/* A message that was passed on as a whole has none. */
static bool has_own_words(status st)
{
    for (const char *at = status_format(st); (at = strchr(at, ' ')) != NULL; at++)
        if (ascii_is_letter(at[1]))
            return true;
    return false;
}

static bool has_word(const char *text, slice word)
{
    for (const char *at = text; at != NULL && *at != '\0'; at++)
        if (strncasecmp(at, word.data, word.size) == 0 &&
            (at == text || !ascii_is_word(word.data[0]) ||
             !(ascii_is_word(at[-1]) || at[-1] == '$' || at[-1] == '%')) &&
            !(ascii_is_word(word.data[word.size - 1]) && ascii_is_word(at[word.size])))
            return true;
    return false;
}

static bool is_known(status st, const char *known, slice word)
{
    const struct status_fields *f = status_fields(st);
    const char                 *texts[] = {status_format(st), known,   f->schema,    f->table,
                                           f->column,         f->type, f->constraint};

    for (size_t i = 0; i < ARRAY_LEN(texts); i++)
        if (has_word(texts[i], word))
            return true;
    return false;
}

/* Each run of other words becomes "...". */
static void put_known_words(status st, const char *known, struct buf *out)
{
    size_t hidden_end = 0; /* in `out`; 0: the last word was kept */

    for (const char *at = status_message(st); *at != '\0';) {
        slice word = slice_make(at, strcspn(at, SEPARATORS));

        if (word.size == 0) {
            buf_append(out, at++, 1);
            continue;
        }
        at += word.size;
        if (is_known(st, known, word)) {
            buf_append_slice(out, word);
            hidden_end = 0;
        } else if (hidden_end == 0) {
            buf_append_cstr(out, "...");
            hidden_end = out->size;
        } else {
            out->size = hidden_end;
        }
    }
}

void error_put_cause(status st, const char *known, struct buf *out)
{
    const char *holder;

    if (status_budget(st, &holder) != BUDGET_NONE)
        buf_append_cstr(out, status_message(st));
    else if (!is_raised(st) && status_code(st) != ST_SYNTAX_ERROR && has_own_words(st) &&
             strlen(status_message(st)) <= MESSAGE_SIZE_MAX)
        put_known_words(st, known, out);
    else
        buf_append_cstr(out, status_code_meaning(status_code(st)));
}
