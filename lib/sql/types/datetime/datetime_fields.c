#include "sql/types/datetime/datetime_fields.h"

#include <errno.h>
#include <limits.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "base/ascii.h"
#include "base/compiler.h"

static bool is_punctuation(char c)
{
    return c > ' ' && c < 0x7f && !ascii_is_digit(c) && !ascii_is_letter(c);
}

/* ---- splitting into fields ---- */

struct splitter {
    const char             *at, *end;
    struct datetime_fields *out;
    bool                    full;
};

static char next(const struct splitter *s)
{
    return s->at < s->end ? *s->at : '\0';
}

static void put(struct splitter *s)
{
    char c = *s->at++;

    if (s->out->used + 1 >= FIELDS_SIZE) {
        s->full = true;
        s->at = s->end;
        return;
    }
    s->out->text[s->out->used++] = ascii_to_lower(c);
}

static void put_digits(struct splitter *s)
{
    while (ascii_is_digit(next(s)))
        put(s);
}

static void put_letters(struct splitter *s)
{
    while (ascii_is_letter(next(s)))
        put(s);
}

/* Letters and digits, and the characters of `more`. */
static void put_name(struct splitter *s, const char *more)
{
    while (ascii_is_letter(next(s)) || ascii_is_digit(next(s)) ||
           (next(s) != '\0' && strchr(more, next(s)) != NULL))
        put(s);
}

static enum field_kind take_digits(struct splitter *s)
{
    char separator[2] = {0};

    put_digits(s);
    if (next(s) == ':') {
        while (ascii_is_digit(next(s)) || next(s) == ':' || next(s) == '.')
            put(s);
        return FIELD_TIME;
    }
    if (next(s) != '-' && next(s) != '/' && next(s) != '.')
        return FIELD_NUMBER;
    separator[0] = next(s);
    put(s);
    if (!ascii_is_digit(next(s))) {
        put_name(s, separator);
        return FIELD_DATE;
    }
    put_digits(s);
    if (next(s) != separator[0])
        return separator[0] == '.' ? FIELD_NUMBER : FIELD_DATE;
    while (ascii_is_digit(next(s)) || next(s) == separator[0])
        put(s);
    return FIELD_DATE;
}

/* A word. With separators it is a zone name, or a date that begins with a month. */
static enum field_kind take_letters(struct splitter *s)
{
    size_t start = s->out->used;
    int    ignored;
    bool   is_more;

    put_letters(s);
    is_more = next(s) == '-' || next(s) == '/' || next(s) == '.';
    if (next(s) == '+' || ascii_is_digit(next(s))) {
        s->out->text[s->out->used] = '\0';
        is_more = datetime_word(s->out->text + start, &ignored) == WORD_UNKNOWN;
    }
    if (!is_more)
        return FIELD_WORD;
    put_name(s, "+-/_.:");
    return FIELD_DATE;
}

static bool take_signed(struct splitter *s, enum field_kind *kind)
{
    put(s);
    while (ascii_is_space(next(s)))
        s->at++;
    if (ascii_is_digit(next(s))) {
        while (ascii_is_digit(next(s)) || next(s) == ':' || next(s) == '.' || next(s) == '-')
            put(s);
        *kind = FIELD_SIGNED;
        return true;
    }
    put_letters(s);
    *kind = FIELD_SIGNED_WORD;
    return ascii_is_letter(s->at[-1]);
}

bool datetime_split(slice text, struct datetime_fields *out)
{
    struct splitter s = {.at = text.data, .end = text.data + text.size, .out = out};

    out->count = 0;
    out->used = 0;
    while (s.at < s.end) {
        char            c = next(&s);
        size_t          start = out->used;
        enum field_kind kind;

        if (ascii_is_space(c) || (is_punctuation(c) && c != '+' && c != '-' && c != '.')) {
            s.at++;
            continue;
        }
        if (out->count >= FIELDS_MAX)
            return false;
        if (ascii_is_digit(c)) {
            kind = take_digits(&s);
        } else if (c == '.') {
            put(&s);
            put_digits(&s);
            kind = FIELD_NUMBER;
        } else if (ascii_is_letter(c)) {
            kind = take_letters(&s);
        } else if ((c != '+' && c != '-') || !take_signed(&s, &kind)) {
            return false;
        }
        if (s.full)
            return false;
        out->text[out->used++] = '\0';
        out->at[out->count].kind = kind;
        out->at[out->count++].text = out->text + start;
    }
    return true;
}

/* ---- words ---- */

enum word_kind datetime_word(const char *word, int *value)
{
    static const struct {
        char           word[10];
        enum word_kind kind;
        int            value;
    } words[] = {
        {"jan", WORD_MONTH, 1},
        {"january", WORD_MONTH, 1},
        {"feb", WORD_MONTH, 2},
        {"february", WORD_MONTH, 2},
        {"mar", WORD_MONTH, 3},
        {"march", WORD_MONTH, 3},
        {"apr", WORD_MONTH, 4},
        {"april", WORD_MONTH, 4},
        {"may", WORD_MONTH, 5},
        {"jun", WORD_MONTH, 6},
        {"june", WORD_MONTH, 6},
        {"jul", WORD_MONTH, 7},
        {"july", WORD_MONTH, 7},
        {"aug", WORD_MONTH, 8},
        {"august", WORD_MONTH, 8},
        {"sep", WORD_MONTH, 9},
        {"sept", WORD_MONTH, 9},
        {"september", WORD_MONTH, 9},
        {"oct", WORD_MONTH, 10},
        {"october", WORD_MONTH, 10},
        {"nov", WORD_MONTH, 11},
        {"november", WORD_MONTH, 11},
        {"dec", WORD_MONTH, 12},
        {"december", WORD_MONTH, 12},
        {"sun", WORD_WEEKDAY, 0},
        {"sunday", WORD_WEEKDAY, 0},
        {"mon", WORD_WEEKDAY, 1},
        {"monday", WORD_WEEKDAY, 1},
        {"tue", WORD_WEEKDAY, 2},
        {"tues", WORD_WEEKDAY, 2},
        {"tuesday", WORD_WEEKDAY, 2},
        {"wed", WORD_WEEKDAY, 3},
        {"weds", WORD_WEEKDAY, 3},
        {"wednesday", WORD_WEEKDAY, 3},
        {"thu", WORD_WEEKDAY, 4},
        {"thur", WORD_WEEKDAY, 4},
        {"thurs", WORD_WEEKDAY, 4},
        {"thursday", WORD_WEEKDAY, 4},
        {"fri", WORD_WEEKDAY, 5},
        {"friday", WORD_WEEKDAY, 5},
        {"sat", WORD_WEEKDAY, 6},
        {"saturday", WORD_WEEKDAY, 6},
        {"am", WORD_HALF_DAY, 0},
        {"pm", WORD_HALF_DAY, 1},
        {"ad", WORD_ERA, 0},
        {"bc", WORD_ERA, 1},
        {"at", WORD_IGNORED, 0},
        {"on", WORD_IGNORED, 0},
        {"dst", WORD_SUMMER, 0},
        {"t", WORD_TIME, 0},
        {"y", WORD_LABEL, 'y'},
        {"m", WORD_LABEL, 'm'},
        {"d", WORD_LABEL, 'd'},
        {"h", WORD_LABEL, 'h'},
        {"mm", WORD_LABEL, 'M'},
        {"s", WORD_LABEL, 's'},
        {"j", WORD_LABEL, 'j'},
        {"jd", WORD_LABEL, 'j'},
        {"julian", WORD_LABEL, 'j'},
        {"dow", WORD_LABEL, 'x'},
        {"doy", WORD_LABEL, 'x'},
        {"isodow", WORD_LABEL, 'x'},
        {"isoyear", WORD_LABEL, 'x'},
        {"epoch", WORD_SPECIAL, WORD_EPOCH},
        {"infinity", WORD_SPECIAL, WORD_INFINITY},
        {"+infinity", WORD_SPECIAL, WORD_INFINITY},
        {"-infinity", WORD_SPECIAL, WORD_NEG_INFINITY},
        {"now", WORD_SPECIAL, WORD_NOW},
        {"today", WORD_SPECIAL, WORD_TODAY},
        {"tomorrow", WORD_SPECIAL, WORD_TOMORROW},
        {"yesterday", WORD_SPECIAL, WORD_YESTERDAY},
        {"allballs", WORD_SPECIAL, WORD_ALLBALLS},
    };

    for (size_t i = 0; i < ARRAY_LEN(words); i++) {
        if (strcmp(words[i].word, word) == 0) {
            *value = words[i].value;
            return words[i].kind;
        }
    }
    return WORD_UNKNOWN;
}

/* ---- numbers ---- */

bool datetime_take_int(const char *text, const char **end, int *out)
{
    char *stop;
    long  v;

    errno = 0;
    v = strtol(text, &stop, 10);
    *end = stop;
    *out = (int)v;
    return stop != text && errno == 0 && v >= INT_MIN && v <= INT_MAX;
}

enum offset_outcome datetime_offset(const char *text, int32_t *east_s)
{
    const char *end = text, *from;
    int         hours, minutes = 0, seconds = 0;
    bool        ok;

    if (*text != '+' && *text != '-')
        return OFFSET_SYNTAX;
    ok = datetime_take_int(text + 1, &end, &hours);
    if (end == text + 1)
        return OFFSET_SYNTAX;
    if (*end == ':') { /* a part without digits is 0 */
        from = end + 1;
        ok = (datetime_take_int(from, &end, &minutes) || end == from) && ok;
        from = end + 1;
        if (*end == ':')
            ok = (datetime_take_int(from, &end, &seconds) || end == from) && ok;
    } else if (*end == '\0' && strlen(text) > 3) {
        minutes = hours % 100;
        hours /= 100;
    }
    if (!ok || hours < 0 || hours > 15 || minutes < 0 || minutes > 59 || seconds < 0 ||
        seconds > 59)
        return OFFSET_RANGE;
    *east_s = ((hours * 60 + minutes) * 60 + seconds) * (*text == '-' ? -1 : 1);
    return *end == '\0' ? OFFSET_OK : OFFSET_SYNTAX;
}

bool datetime_fraction_us(const char *text, int *us)
{
    char  *end;
    double fraction;

    *us = 0;
    if (text[1] == '\0')
        return true;
    fraction = strtod(text, &end);
    *us = (int)rint(fraction * 1e6);
    return end != text && *end == '\0';
}
