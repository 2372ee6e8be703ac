#include "auth/hba_words.h"

#include "base/ascii.h"
#include "base/buf.h"
#include "base/text_file.h"
#include "base/utf8.h"

struct scanner {
    struct arena *arena;
    const char   *at;
    char         *to; /* where the next word goes; words are never longer than their source */
    int           line;
};

status words_error(int line, const char *fmt, ...)
{
    va_list args;
    status  st;

    va_start(args, fmt);
    st = status_vnew(ST_INVALID_PARAMETER_VALUE, fmt, args);
    va_end(args);
    return status_wrap(st, "line %d", line);
}

/* The next character of the line; 0 at its end. */
static char peek(struct scanner *s)
{
    while (strncmp(s->at, "\\\n", 2) == 0 || strncmp(s->at, "\\\r\n", 3) == 0) {
        s->at += strcspn(s->at, "\n") + 1;
        s->line++;
    }
    return *s->at == '\n' ? '\0' : *s->at;
}

/* Skip blanks and a comment. False: the line has ended. */
static bool find_word(struct scanner *s)
{
    while (ascii_is_space(peek(s)))
        s->at++;
    if (peek(s) == '#')
        while (peek(s) != '\0')
            s->at++;
    return peek(s) != '\0';
}

static status scan_word(struct scanner *s, struct word *out)
{
    bool in_quotes = false;

    *out = (struct word){.text = s->to, .is_quoted = peek(s) == '"'};
    for (char c; (c = peek(s)) != '\0'; s->at++) {
        if (!in_quotes && (ascii_is_space(c) || c == ',' || c == '#'))
            break;
        if (c != '"')
            *s->to++ = c;
        else if (in_quotes && s->at[1] == '"')
            *s->to++ = *s->at++;
        else
            in_quotes = !in_quotes;
    }
    *s->to++ = '\0';
    if (in_quotes)
        return words_error(s->line, "a quoted name has no closing quote");
    if (out->text[0] == '\0')
        return words_error(s->line, "a name is empty");
    if (out->text[0] == '@' && !out->is_quoted)
        return status_new(ST_FEATURE_NOT_SUPPORTED,
                          "line %d: names from a file (\"%s\") are not supported", s->line,
                          out->text);
    return STATUS_OK;
}

static status scan_field(struct scanner *s, struct word_list *out)
{
    size_t capacity = 0;

    *out = (struct word_list){0};
    for (;;) {
        ARENA_GROW(s->arena, out->words, out->count, capacity);
        TRY_RETURN(scan_word(s, &out->words[out->count++]));
        if (peek(s) != ',')
            return STATUS_OK;
        s->at++;
        if (!find_word(s))
            return words_error(s->line, "the line ends with a comma");
    }
}

static status scan_line(struct scanner *s, struct word_line *out)
{
    size_t capacity = 0;

    *out = (struct word_line){.number = s->line};
    while (find_word(s)) {
        ARENA_GROW(s->arena, out->fields, out->count, capacity);
        TRY_RETURN(scan_field(s, &out->fields[out->count++]));
    }
    s->at += *s->at == '\n';
    s->line++;
    return STATUS_OK;
}

status words_split(struct arena *a, const char *text, struct word_line **out, size_t *count)
{
    struct scanner s = {.arena = a, .at = text, .line = 1};
    size_t         size = strlen(text), capacity = 0, bad;

    *out = NULL;
    *count = 0;
    if (size > WORDS_TEXT_SIZE_MAX)
        return status_too_large("the text", size, WORDS_TEXT_SIZE_MAX);
    if (!utf8_is_valid(slice_make(text, size), &bad))
        return status_new(ST_INVALID_PARAMETER_VALUE, "the text is not UTF-8 at byte %zu", bad);
    s.to = arena_alloc(a, size + 1);
    while (*s.at != '\0') {
        ARENA_GROW(a, *out, *count, capacity);
        TRY_RETURN(scan_line(&s, &(*out)[*count]));
        *count += (*out)[*count].count > 0;
    }
    return STATUS_OK;
}

status words_prepare(struct arena *a, const char **text)
{
    SCOPED(buf) struct buf plain = {.heap = arena_heap(a)};
    slice                  rest = text_file_body(slice_cstr(*text));
    struct word_line      *lines;
    size_t                 count;

    if (rest.size > WORDS_TEXT_SIZE_MAX)
        return status_too_large("the text", rest.size, WORDS_TEXT_SIZE_MAX);
    while (rest.size > 0) {
        slice line = text_file_take_line(&rest);

        buf_append_slice(&plain, line);
        if (line.data[line.size] != '\0')
            buf_put_u8(&plain, '\n');
    }
    *text = arena_cstr(a, buf_slice(&plain));
    TRY_RETURN(words_split(a, *text, &lines, &count));
    for (const struct word_line *l = lines; count-- > 0; l++) {
        for (const struct word_list *f = l->fields; f < l->fields + l->count; f++) {
            for (const struct word *w = f->words; w < f->words + f->count; w++) {
                status st = w->is_quoted ? STATUS_OK : text_file_check_word(slice_cstr(w->text));

                if (!st_ok(st)) {
                    status refusal = words_error(l->number, "%s", status_message(st));

                    st_clear(st);
                    return refusal;
                }
            }
        }
    }
    return STATUS_OK;
}

const char *words_mask(struct arena *a, const char *text, const char *part, const char *mask)
{
    SCOPED(buf) struct buf out = {.heap = arena_heap(a)};
    char                  *scratch = arena_alloc(a, strlen(text) + 1);
    struct scanner         s = {.arena = a, .at = text};

    while (*s.at != '\0') {
        const char *start = s.at;
        struct word w = {.text = ""};

        s.to = scratch;
        if (ascii_is_space(*s.at) || *s.at == ',' || *s.at == '#')
            s.at++;
        else
            st_clear(scan_word(&s, &w));
        if (strstr(w.text, part) != NULL && *s.at == '#') /* it was meant as a part of the word */
            s.at += strcspn(s.at, " \t\r\n");
        buf_append_slice(&out, strstr(w.text, part) != NULL
                                   ? slice_cstr(mask)
                                   : slice_make(start, (size_t)(s.at - start)));
    }
    return arena_cstr(a, buf_slice(&out));
}

bool word_is_key(const struct word *w, const char *key)
{
    return !w->is_quoted && strcmp(w->text, key) == 0;
}

bool words_take_until(slice *rest, char separator, slice *out)
{
    const char *end = rest->size > 0 ? memchr(rest->data, separator, rest->size) : NULL;

    *out = slice_make(rest->data, end != NULL ? (size_t)(end - rest->data) : rest->size);
    *rest = slice_from(*rest, out->size + 1);
    return end != NULL;
}
