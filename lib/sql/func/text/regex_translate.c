/* Translates PostgreSQL's advanced regular expressions to PCRE2 syntax, in one recursive-descent
 * pass. Every literal character other than a letter or digit is written as \x{...}, so that no
 * PCRE2-specific syntax can slip through. */
#include <string.h>
#include <unicode/uchar.h>

#include "base/ascii.h"
#include "base/utf8.h"
#include "sql/func/text/regex.h"
#include "sql/types/text/sql_ascii.h"

enum { REPEAT_MAX = 255, GROUPS_MAX = 1000 };
enum {
    SURROGATE_FIRST = 0xd800,
    SURROGATE_LAST = 0xdfff,
    CASED_MAX = 0x1ffff, /* no later plane has letters with a case */
    UNICODE_MAX = 0x10ffff,
    ESCAPE_MAX = 0x7ffffffe, /* of PostgreSQL's \x and \U */
    LARGE_OUTPUT = 2 << 10,
};

struct translation {
    slice              rest;
    struct regex_flags flags;
    struct buf        *out;
    unsigned           depth;
    unsigned           groups;
    uint64_t closed[GROUPS_MAX / 64 + 1]; /* by number: a bit for each group that is complete */
    unsigned lookarounds;                 /* open ones; their parentheses do not capture */
    bool     choices;
    enum regex_preference forced; /* the preference that an enclosing {1,1} forces on repeats */
};

static status bad(const char *why)
{
    return status_new(ST_INVALID_REGEXP, "invalid regular expression: %s", why);
}

status regex_flags_parse(slice letters, struct regex_flags *out)
{
    for (slice s = letters; s.size > 0; s = slice_from(s, 1)) {
        switch (s.data[0]) {
        case 'g':
            out->global = true;
            break;
        case 'i':
        case 'c':
            out->ignore_case = s.data[0] == 'i';
            break;
        case 'n':
        case 'm':
        case 's':
            out->newline_stops = out->newline_ends = s.data[0] != 's';
            break;
        case 'p':
        case 'w':
            out->newline_stops = s.data[0] == 'p';
            out->newline_ends = s.data[0] == 'w';
            break;
        case 'x':
        case 't':
            out->expanded = s.data[0] == 'x';
            break;
        case 'q':
            out->literal = true;
            break;
        case 'e':
            break;
        case 'b':
            return status_new(ST_FEATURE_NOT_SUPPORTED,
                              "basic regular expressions are not supported");
        default:
            return status_new(ST_INVALID_PARAMETER_VALUE,
                              "invalid regular expression option: \"%.*s\"",
                              (int)MIN(utf8_size_of_first((uint8_t)s.data[0]), s.size), s.data);
        }
    }
    return STATUS_OK;
}

static bool at(const struct translation *t, const char *text)
{
    return slice_starts_with(t->rest, slice_cstr(text));
}

static void skip(struct translation *t, size_t n)
{
    t->rest = slice_from(t->rest, n);
}

static bool take(struct translation *t, const char *text)
{
    if (!at(t, text))
        return false;
    skip(t, strlen(text));
    return true;
}

static void put(struct translation *t, const char *text)
{
    buf_append_cstr(t->out, text);
}

static bool is_alnum(uint32_t c)
{
    return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
}

static bool is_surrogate(uint32_t c)
{
    return c >= SURROGATE_FIRST && c <= SURROGATE_LAST;
}

/* An escape can name an invalid code point. It is written as zero, which matches nothing because no
 * text contains it. */
static void put_character(struct translation *t, uint32_t c)
{
    if (is_alnum(c))
        buf_put_u8(t->out, (uint8_t)c);
    else
        buf_printf(t->out, "\\x{%x}", c > UNICODE_MAX || is_surrogate(c) ? 0 : c);
}

/* Within brackets. */
static void put_range(struct translation *t, uint32_t from, uint32_t to)
{
    from = is_surrogate(from) ? SURROGATE_LAST + 1 : from;
    to = is_surrogate(to) ? SURROGATE_FIRST - 1 : MIN(to, (uint32_t)UNICODE_MAX);
    put_character(t, from <= to ? from : 0);
    if (from < to) {
        buf_put_u8(t->out, '-');
        put_character(t, to);
    }
}

/* ---- case ----
 *
 * In a case-insensitive pattern, a character matches only its lower and upper case. PCRE2 would
 * match all characters with the same case folding, such as both small sigmas, so the cases are
 * written out. */

static uint32_t in_case(const struct translation *t, uint32_t c, bool upper)
{
    if (!t->flags.ignore_case || t->flags.folds || c > (t->flags.ascii ? 0x7f : CASED_MAX))
        return c;
    return (uint32_t)(upper ? u_toupper((UChar32)c) : u_tolower((UChar32)c));
}

/* Within brackets: add one case of the characters from `from` to `to`, unless the range already
 * includes it. */
static void put_case_of_range(struct translation *t, uint32_t from, uint32_t to, bool upper)
{
    uint32_t first = 0, last = 0; /* a run that is not written yet */

    for (uint32_t c = from; t->flags.ignore_case && c <= MIN(to, (uint32_t)CASED_MAX); c++) {
        uint32_t other = in_case(t, c, upper);

        if (other >= from && other <= to)
            continue;
        if (first != 0 && other != last + 1)
            put_range(t, first, last);
        first = first != 0 && other == last + 1 ? first : other;
        last = other;
    }
    if (first != 0)
        put_range(t, first, last);
}

static void put_range_with_cases(struct translation *t, uint32_t from, uint32_t to)
{
    put_range(t, from, to);
    put_case_of_range(t, from, to, false);
    put_case_of_range(t, from, to, true);
}

/* Within brackets. */
static void put_cases(struct translation *t, uint32_t c)
{
    put_character(t, in_case(t, c, false));
    if (in_case(t, c, true) != in_case(t, c, false))
        put_character(t, in_case(t, c, true));
}

/* Outside of brackets. PCRE2 compiles most bracketed case pairs to a single character, but those of
 * k and s to a bitmap, which can make a large pattern exceed the size limit. */
static void put_literal(struct translation *t, uint32_t c)
{
    uint32_t lower = in_case(t, c, false), upper = in_case(t, c, true);

    if (lower == upper) {
        put_character(t, c);
    } else if ((c | 0x20) == lower && (lower == 'k' || lower == 's') &&
               buf_slice(t->out).size > LARGE_OUTPUT) {
        buf_printf(t->out, "(?:%c|%c)", (char)lower, (char)upper);
    } else {
        put(t, "[");
        put_cases(t, c);
        put(t, "]");
    }
}

static status take_character(struct translation *t, uint32_t *out)
{
    return utf8_take(&t->rest, out) ? STATUS_OK : bad("invalid multibyte character");
}

/* ---- classes ---- */

#define ICU_ALNUM "\\p{L}\\p{Nd}"
#define ICU_WORD  ICU_ALNUM "\\x{5f}"
#define ICU_SPACE "\\p{Z}\\x{9}-\\x{d}\\x{1c}-\\x{1f}\\x{85}"
#define ICU_INK   "\\p{L}\\p{M}\\p{N}\\p{P}\\p{S}"

/* The classes in which ICU, as PostgreSQL uses it, differs from PCRE2. Brackets can only form
 * unions, so \S and \W list the complement explicitly. */
static const struct {
    const char *written, *members;
} icu_classes[] = {
    {"[:alnum:]", ICU_ALNUM},
    {"[:blank:]", "\\x{9}\\x{20}"},
    {"[:graph:]", ICU_INK "\\p{Co}"},
    {"[:print:]", ICU_INK "\\p{Z}"},
    {"[:punct:]", "\\p{P}"},
    {"[:space:]", ICU_SPACE},
    {"[:word:]", ICU_WORD},
    {"[:xdigit:]", "0-9A-Fa-f"},
    {"\\s", ICU_SPACE},
    {"\\w", ICU_WORD},
    {"\\S",
     ICU_INK "\\p{Cf}\\p{Co}\\p{Cn}\\x{1}-\\x{8}\\x{e}-\\x{1b}\\x{7f}-\\x{84}\\x{86}-\\x{9f}"},
    {"\\W", "\\p{M}\\p{Nl}\\p{No}\\p{S}\\p{Z}\\p{C}\\p{Pd}\\p{Ps}\\p{Pe}\\p{Pi}\\p{Pf}\\p{Po}"
            "\\x{203f}\\x{2040}\\x{2054}\\x{fe33}\\x{fe34}\\x{fe4d}-\\x{fe4f}\\x{ff3f}"},
};

static void put_class(struct translation *t, const char *written, bool in_brackets)
{
    for (size_t i = 0; t->flags.icu && i < ARRAY_LEN(icu_classes); i++) {
        if (strcmp(icu_classes[i].written, written) == 0) {
            buf_printf(t->out, in_brackets ? "%s" : "[%s]", icu_classes[i].members);
            return;
        }
    }
    put(t, written);
}

/* ---- escapes ---- */

/* The character that a numeric escape matches. The order is preserved, for ranges. */
static uint32_t character_of(const struct translation *t, uint32_t number)
{
    if (!t->flags.bytes || number < 0x80)
        return number;
    return number <= 0xff ? SQL_ASCII_OFFSET + number
                          : MAX(number, (uint32_t)SQL_ASCII_OFFSET + 0x100);
}

/* Read exactly `count` digits, or all available ones if `count` is 0. */
static status take_hex(struct translation *t, size_t count, uint32_t *out)
{
    size_t n = 0;

    for (*out = 0; t->rest.size > 0 && (count == 0 || n < count); n++) {
        int v = ascii_hex_value(t->rest.data[0]);

        if (v < 0)
            break;
        *out = *out * 16 + (uint32_t)v;
        skip(t, 1);
    }
    if (n == 0 || n < count || *out > ESCAPE_MAX)
        return bad("invalid escape \\ sequence");
    *out = character_of(t, *out);
    return STATUS_OK;
}

/* Called after a backslash: read an escape that names one character. For any other escape, *is_one
 * is false and nothing is consumed. */
static status take_character_escape(struct translation *t, uint32_t *out, bool *is_one)
{
    static const char letters[] = "aefnrtvbB", values[] = "\a\033\f\n\r\t\v\b\\";
    char              c = t->rest.data[0];
    const char       *known = c != '\0' ? strchr(letters, c) : NULL;

    *is_one = true;
    if (known != NULL) {
        skip(t, 1);
        *out = (uint8_t)values[known - letters];
        return STATUS_OK;
    }
    if (c == 'c' && t->rest.size > 1) {
        skip(t, 1);
        TRY_RETURN(take_character(t, out));
        *out &= 0x1f;
        return STATUS_OK;
    }
    if (c == 'u' || c == 'U' || c == 'x') {
        skip(t, 1);
        return take_hex(t, c == 'u' ? 4 : c == 'U' ? 8 : 0, out);
    }
    if (c == '0') {
        *out = 0;
        for (int i = 0;
             i < 3 && t->rest.size > 0 && t->rest.data[0] >= '0' && t->rest.data[0] < '8'; i++) {
            *out = *out * 8 + (uint32_t)(t->rest.data[0] - '0');
            skip(t, 1);
        }
        return STATUS_OK;
    }
    *is_one = !is_alnum((uint8_t)c);
    return *is_one ? take_character(t, out) : STATUS_OK;
}

static bool is_closed(const struct translation *t, unsigned group)
{
    return group <= GROUPS_MAX && ((t->closed[group / 64] >> (group % 64)) & 1) != 0;
}

/* \1 ... refers to a group that is already closed. A larger number is an octal escape. */
static status take_back_reference(struct translation *t)
{
    unsigned n = 0;
    slice    begin = t->rest;

    while (t->rest.size > 0 && ascii_is_digit(t->rest.data[0]) && n < GROUPS_MAX) {
        n = n * 10 + (unsigned)(t->rest.data[0] - '0');
        skip(t, 1);
    }
    if (n >= 10 && n > t->groups && begin.data[0] < '8' && begin.data[1] < '8') {
        uint32_t c = 0;

        t->rest = begin;
        for (int i = 0;
             i < 3 && t->rest.size > 0 && t->rest.data[0] >= '0' && t->rest.data[0] < '8'; i++) {
            c = c * 8 + (uint32_t)(t->rest.data[0] - '0');
            skip(t, 1);
        }
        put_literal(t, character_of(t, c));
        return STATUS_OK;
    }
    if (!is_closed(t, n) || t->lookarounds > 0)
        return bad("invalid backreference number");
    buf_printf(t->out, t->flags.ignore_case ? "(?i:\\g{%u})" : "\\g{%u}", n);
    return STATUS_OK;
}

#define AFTER_WORD   "(?<=[" ICU_WORD "])"
#define AFTER_OTHER  "(?<![" ICU_WORD "])"
#define BEFORE_WORD  "(?=[" ICU_WORD "])"
#define BEFORE_OTHER "(?![" ICU_WORD "])"

static const char *word_constraint(const struct translation *t, char c)
{
    switch (c) {
    case 'A':
        return "\\A";
    case 'Z':
        return "\\z";
    case 'm':
        return t->flags.icu ? AFTER_OTHER BEFORE_WORD : "\\b(?=\\w)";
    case 'M':
        return t->flags.icu ? AFTER_WORD BEFORE_OTHER : "\\b(?<=\\w)";
    case 'y':
        return t->flags.icu ? "(?:" AFTER_OTHER BEFORE_WORD "|" AFTER_WORD BEFORE_OTHER ")" : "\\b";
    case 'Y':
        return t->flags.icu ? "(?:" AFTER_WORD BEFORE_WORD "|" AFTER_OTHER BEFORE_OTHER ")" : "\\B";
    default:
        return NULL;
    }
}

/* Called after a backslash outside of brackets. */
static status escape(struct translation *t, bool *is_constraint)
{
    char     c;
    uint32_t value;
    bool     is_one;

    if (t->rest.size == 0)
        return bad("invalid escape \\ sequence");
    c = t->rest.data[0];
    if (c != '\0' && strchr("dswDSW", c) != NULL) {
        put_class(t, (char[]){'\\', c, '\0'}, false);
        skip(t, 1);
        return STATUS_OK;
    }
    *is_constraint = word_constraint(t, c) != NULL;
    if (*is_constraint) {
        put(t, word_constraint(t, c));
        skip(t, 1);
        return STATUS_OK;
    }
    if (c >= '1' && c <= '9')
        return take_back_reference(t);
    TRY_RETURN(take_character_escape(t, &value, &is_one));
    if (!is_one)
        return bad("invalid escape \\ sequence");
    put_literal(t, value);
    return STATUS_OK;
}

/* ---- brackets ---- */

/* At "[:". */
static status character_class(struct translation *t)
{
    static const char *const classes[] = {
        "[:alnum:]", "[:alpha:]", "[:ascii:]", "[:blank:]", "[:cntrl:]", "[:digit:]",  "[:graph:]",
        "[:lower:]", "[:print:]", "[:punct:]", "[:space:]", "[:upper:]", "[:xdigit:]", "[:word:]"};

    for (size_t i = 0; i < ARRAY_LEN(classes); i++) {
        if (!take(t, classes[i]))
            continue;
        bool is_case = strcmp(classes[i], "[:lower:]") == 0 || strcmp(classes[i], "[:upper:]") == 0;

        put_class(t, t->flags.ignore_case && is_case ? "[:alpha:]" : classes[i], true);
        return STATUS_OK;
    }
    return bad("invalid character class");
}

/* Read one character within brackets. *is_class means that it was a class, which has already been
 * written. */
static status bracket_item(struct translation *t, uint32_t *out, bool *is_class)
{
    char kind = t->rest.size > 1 ? t->rest.data[1] : '\0';
    bool is_one;

    *is_class = false;
    if (t->rest.data[0] == '[' && kind == ':') {
        *is_class = true;
        return character_class(t);
    }
    if (t->rest.data[0] == '[' && (kind == '.' || kind == '=')) {
        skip(t, 2);
        TRY_RETURN(take_character(t, out));
        return take(t, kind == '.' ? ".]" : "=]") ? STATUS_OK : bad("invalid collating element");
    }
    if (t->rest.data[0] != '\\')
        return take_character(t, out);
    if (kind == '\0')
        return bad("invalid escape \\ sequence");
    skip(t, 1);
    if (strchr("dswDSW", kind) != NULL) {
        *is_class = true;
        put_class(t, (char[]){'\\', kind, '\0'}, true);
        skip(t, 1);
        return STATUS_OK;
    }
    TRY_RETURN(take_character_escape(t, out, &is_one));
    return is_one ? STATUS_OK : bad("invalid escape \\ sequence");
}

static status bracket_range(struct translation *t, uint32_t from)
{
    uint32_t to;
    bool     is_class;

    TRY_RETURN(bracket_item(t, &to, &is_class));
    if (is_class || to < from)
        return bad("invalid character range");
    put_range_with_cases(t, from, to);
    return STATUS_OK;
}

/* Called after "[". */
static status bracket(struct translation *t)
{
    bool first = true;

    if (take(t, "^")) {
        put(t, "[^");
        if (t->flags.newline_stops)
            put(t, "\\x{a}");
    } else {
        put(t, "[");
    }
    for (; t->rest.size > 0 && (first || t->rest.data[0] != ']'); first = false) {
        uint32_t c;
        bool     is_class;
        bool     may_be_range;

        TRY_RETURN(bracket_item(t, &c, &is_class));
        may_be_range = t->rest.size > 1 && t->rest.data[0] == '-' && t->rest.data[1] != ']';
        if (!may_be_range && !is_class)
            put_cases(t, c);
        if (!may_be_range)
            continue;
        if (is_class)
            return bad("invalid character range");
        skip(t, 1);
        TRY_RETURN(bracket_range(t, c));
    }
    if (!take(t, "]"))
        return bad("brackets [] not balanced");
    buf_put_u8(t->out, ']');
    return STATUS_OK;
}

/* ---- atoms, quantifiers, branches ---- */

static status alternatives(struct translation *t, enum regex_preference *preference);

/* Called after "(". */
static status group(struct translation *t, enum regex_preference *preference, bool *is_constraint)
{
    static const char *const lookarounds[] = {"?=", "?!", "?<=", "?<!"};
    bool                     captures = false;
    unsigned                 number = 0;

    for (size_t i = 0; i < ARRAY_LEN(lookarounds) && !*is_constraint; i++) {
        if (take(t, lookarounds[i])) {
            buf_printf(t->out, "(%s", lookarounds[i]);
            *is_constraint = true;
        }
    }
    t->lookarounds += *is_constraint;
    if (!*is_constraint) {
        captures = !take(t, "?:") && t->lookarounds == 0;
        if (at(t, "?"))
            return bad("quantifier operand invalid");
        put(t, captures ? "(" : "(?:");
    }
    if (captures && (number = ++t->groups) > GROUPS_MAX)
        return bad("regular expression is too complex");
    TRY_RETURN(alternatives(t, preference));
    if (!take(t, ")"))
        return bad("parentheses () not balanced");
    if (captures)
        t->closed[number / 64] |= UINT64_C(1) << (number % 64);
    t->lookarounds -= *is_constraint;
    if (*is_constraint)
        *preference = REGEX_NONE;
    buf_put_u8(t->out, ')');
    return STATUS_OK;
}

static status take_bound(struct translation *t, unsigned *out)
{
    if (t->rest.size == 0 || !ascii_is_digit(t->rest.data[0]))
        return bad("invalid repetition count(s)");
    for (*out = 0; t->rest.size > 0 && ascii_is_digit(t->rest.data[0]); skip(t, 1)) {
        *out = *out * 10 + (unsigned)(t->rest.data[0] - '0');
        if (*out > REPEAT_MAX)
            return bad("invalid repetition count(s)");
    }
    return STATUS_OK;
}

/* Called after a "{" that is followed by a digit. */
static status bounds(struct translation *t, bool *fixed)
{
    unsigned low, high;

    TRY_RETURN(take_bound(t, &low));
    high = low;
    *fixed = !take(t, ",");
    if (*fixed) {
        buf_printf(t->out, "{%u}", low);
    } else if (t->rest.size > 0 && t->rest.data[0] == '}') {
        buf_printf(t->out, "{%u,}", low);
    } else {
        TRY_RETURN(take_bound(t, &high));
        buf_printf(t->out, "{%u,%u}", low, high);
    }
    if (high < low)
        return bad("invalid repetition count(s)");
    return take(t, "}") ? STATUS_OK : bad("braces {} not balanced");
}

static bool at_quantifier(const struct translation *t)
{
    if (t->rest.size == 0)
        return false;
    return strchr("*+?", t->rest.data[0]) != NULL
               ? t->rest.data[0] != '\0'
               : t->rest.data[0] == '{' && t->rest.size > 1 && ascii_is_digit(t->rest.data[1]);
}

static status quantifier(struct translation *t, bool is_constraint,
                         enum regex_preference *preference)
{
    bool fixed = false, lazy;

    if (!at_quantifier(t))
        return STATUS_OK;
    if (is_constraint)
        return bad("quantifier operand invalid");
    if (t->rest.data[0] == '{') {
        skip(t, 1);
        TRY_RETURN(bounds(t, &fixed));
    } else {
        buf_put_u8(t->out, (uint8_t)t->rest.data[0]);
        skip(t, 1);
    }
    lazy = take(t, "?");
    if (!fixed) {
        t->choices = true;
        *preference = lazy ? REGEX_SHORTEST : REGEX_LONGEST;
        if (t->forced != REGEX_NONE ? t->forced == REGEX_SHORTEST : lazy)
            put(t, "?");
    }
    return at_quantifier(t) ? bad("quantifier operand invalid") : STATUS_OK;
}

static status atom(struct translation *t, enum regex_preference *preference, bool *is_constraint)
{
    uint32_t c;

    if (at_quantifier(t))
        return bad("quantifier operand invalid");
    if (take(t, "[[:<:]]") || take(t, "[[:>:]]")) {
        bool begin = t->rest.data[-4] == '<';

        *is_constraint = true;
        put(t, word_constraint(t, begin ? 'm' : 'M'));
        return STATUS_OK;
    }
    if (take(t, "["))
        return bracket(t);
    if (take(t, "("))
        return group(t, preference, is_constraint);
    if (take(t, "\\"))
        return escape(t, is_constraint);
    if (take(t, ".")) {
        put(t, t->flags.newline_stops ? "[^\\x{a}]" : ".");
        return STATUS_OK;
    }
    *is_constraint = at(t, "^") || at(t, "$");
    if (take(t, "^")) {
        put(t, t->flags.newline_ends ? "(?:\\A|(?<=\\x{a}))" : "\\A");
        return STATUS_OK;
    }
    if (take(t, "$")) {
        put(t, t->flags.newline_ends ? "(?=\\x{a}|\\z)" : "\\z");
        return STATUS_OK;
    }
    TRY_RETURN(take_character(t, &c));
    put_literal(t, c);
    return STATUS_OK;
}

/* Skip (?#comments) and, with the flag x, white space and # comments. */
static status skip_blank(struct translation *t)
{
    for (;;) {
        if (take(t, "(?#")) {
            while (t->rest.size > 0 && t->rest.data[0] != ')')
                skip(t, 1);
            if (!take(t, ")"))
                return bad("parentheses () not balanced");
        } else if (t->flags.expanded && at(t, "#")) {
            while (t->rest.size > 0 && t->rest.data[0] != '\n')
                skip(t, 1);
        } else if (t->flags.expanded && t->rest.size > 0 && t->rest.data[0] != '\0' &&
                   strchr(" \t\n\v\f\r", t->rest.data[0]) != NULL) {
            skip(t, 1);
        } else {
            return STATUS_OK;
        }
    }
}

/* {1,1} and {1,1}? only set the preference of the preceding atom, overriding that of its parts.
 * SIMILAR TO is rewritten to this form. The quantifier is seen only after the atom, which is then
 * translated again. */
static status atom_as_preferred(struct translation *t, enum regex_preference *preference,
                                bool *is_constraint)
{
    struct translation before = *t;
    size_t             atom_at = buf_slice(t->out).size;

    TRY_RETURN(atom(t, preference, is_constraint));
    TRY_RETURN(skip_blank(t));
    if (t->forced != REGEX_NONE || *is_constraint || !at(t, "{1,1}"))
        return STATUS_OK;
    before.forced = at(t, "{1,1}?") ? REGEX_SHORTEST : REGEX_LONGEST;
    *t = before;
    buf_cut(t->out, atom_at);
    TRY_RETURN(atom(t, preference, is_constraint));
    t->forced = REGEX_NONE;
    return skip_blank(t);
}

/* A branch has the preference of its first quantified atom that has one (section 9.7.3.5). */
static status branch(struct translation *t, enum regex_preference *preference)
{
    *preference = REGEX_NONE;
    for (;;) {
        enum regex_preference of_atom = REGEX_NONE;
        bool                  is_constraint = false;

        TRY_RETURN(skip_blank(t));
        if (t->rest.size == 0 || at(t, "|") || (t->depth > 1 && at(t, ")")))
            return STATUS_OK;
        if (at(t, ")"))
            return bad("parentheses () not balanced");
        TRY_RETURN(atom_as_preferred(t, &of_atom, &is_constraint));
        TRY_RETURN(quantifier(t, is_constraint, &of_atom));
        if (*preference == REGEX_NONE)
            *preference = of_atom;
    }
}

static status alternatives(struct translation *t, enum regex_preference *preference)
{
    if (++t->depth > REGEX_DEPTH_MAX)
        return bad("regular expression is too complex");
    TRY_RETURN(branch(t, preference));
    while (take(t, "|")) {
        enum regex_preference of_branch;

        buf_put_u8(t->out, '|');
        TRY_RETURN(branch(t, &of_branch));
        *preference = REGEX_LONGEST;
        t->choices = true;
    }
    t->depth--;
    return STATUS_OK;
}

/* Read a leading ***: or ***=. Embedded options (?letters) may follow the former. */
static status directors(struct translation *t)
{
    size_t n = 2;
    status st;

    if (take(t, "***=")) {
        t->flags.literal = true;
        return STATUS_OK;
    }
    if (!take(t, "***:") && at(t, "***"))
        return bad("invalid regexp (reg version 0.8)");
    if (!at(t, "(?") || t->rest.size < 3 || !is_alnum((uint8_t)t->rest.data[2]))
        return STATUS_OK;
    while (n < t->rest.size && t->rest.data[n] != ')')
        n++;
    if (n == t->rest.size || memchr(t->rest.data + 2, 'g', n - 2) != NULL)
        return bad("invalid embedded option");
    st = regex_flags_parse(slice_make(t->rest.data + 2, n - 2), &t->flags);
    if (!st_ok(st)) {
        if (status_code(st) != ST_INVALID_PARAMETER_VALUE)
            return st;
        st_clear(st);
        return bad("invalid embedded option");
    }
    skip(t, n + 1);
    return STATUS_OK;
}

status regex_translate(slice pattern, struct regex_flags flags, struct buf *out,
                       enum regex_preference *preference, bool *choices)
{
    enum { PATTERN_SIZE_MAX = 256 << 10 }; /* PCRE2 compiles to 64 KiB at most */
    struct translation t = {.rest = pattern, .flags = flags, .out = out};

    *preference = REGEX_NONE;
    *choices = false;
    if (pattern.size > PATTERN_SIZE_MAX)
        return status_new(ST_INVALID_REGEXP, "regular expression is %zu bytes, maximum is %d",
                          pattern.size, PATTERN_SIZE_MAX);
    if (!flags.literal)
        TRY_RETURN(directors(&t));
    if (t.flags.ignore_case && t.flags.folds)
        put(&t, "(?i)");
    if (t.flags.literal) {
        while (t.rest.size > 0) {
            uint32_t c;

            TRY_RETURN(take_character(&t, &c));
            put_literal(&t, c);
        }
        return STATUS_OK;
    }
    TRY_RETURN(alternatives(&t, preference));
    *choices = t.choices;
    return STATUS_OK;
}
