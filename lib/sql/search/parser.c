/* Each kind of token has a function that says where such a token would end, or 0. The first
 * character decides which of them are asked, and the first answer counts. */
#include "sql/search/parser.h"

#include <unicode/uchar.h>

#include "base/ascii.h"
#include "base/utf8.h"
#include "sql/search/common.h"

static const struct {
    const char *alias, *description;
} names[] = {{NULL, NULL},
#define X(name, alias, description) {alias, description},
             TS_TOKEN_TYPES(X)
#undef X
};

const char *ts_token_alias(enum ts_token_type type)
{
    return names[type].alias;
}

const char *ts_token_description(enum ts_token_type type)
{
    return names[type].description;
}

/* ---- characters ---- */

enum {
    ASCII_LETTER = 1,
    OTHER_LETTER = 2,
    DIGIT = 4,
    MARK = 8, /* combines with the letter before it */
    SPACE = 16,
    LETTER = ASCII_LETTER | OTHER_LETTER,
    ASCII_NAME = ASCII_LETTER | DIGIT,
    IN_WORD = LETTER | DIGIT | MARK,
};

/* 0 behind the end. */
static char byte_at(slice s, size_t at)
{
    return at < s.size ? s.data[at] : '\0';
}

static bool is_one_of(slice s, size_t at, const char *set)
{
    return byte_at(s, at) != '\0' && strchr(set, s.data[at]) != NULL;
}

static unsigned class_at(slice s, size_t at)
{
    char     first = byte_at(s, at);
    slice    rest = slice_from(s, at);
    uint32_t c;

    if (ascii_is_letter(first))
        return ASCII_LETTER;
    if ((uint8_t)first < 0x80)
        return ascii_is_digit(first) ? DIGIT : ascii_is_space(first) ? SPACE : 0;
    if (!utf8_take(&rest, &c))
        return 0;
    if (ts_is_letter(c))
        return OTHER_LETTER;
    return U_GET_GC_MASK((UChar32)c) & U_GC_M_MASK ? MARK : ts_is_space(c) ? SPACE : 0;
}

static size_t behind(slice s, size_t at)
{
    return at + ((uint8_t)s.data[at] < 0x80 ? 1 : utf8_first_character(slice_from(s, at)).size);
}

/* Behind the run of characters of these classes or of `others`. */
static size_t skip(slice s, size_t at, unsigned classes, const char *others)
{
    while ((class_at(s, at) & classes) || is_one_of(s, at, others))
        at = behind(s, at);
    return at;
}

/* Behind a word; adds the classes of its characters to *seen. */
static size_t skip_word(slice s, size_t at, unsigned *seen)
{
    for (unsigned class; (class = class_at(s, at)) & IN_WORD; at = behind(s, at))
        *seen |= class;
    return at;
}

static enum ts_token_type by_letters(unsigned seen, enum ts_token_type ascii,
                                     enum ts_token_type letters, enum ts_token_type with_digits)
{
    return seen & DIGIT ? with_digits : seen == ASCII_LETTER ? ascii : letters;
}

/* A token that was recognised; TOKEN_NONE: none was. */
struct found {
    enum ts_token_type type;
    size_t             end;
    size_t             host_end; /* of a URL */
};

static struct found found_until(enum ts_token_type type, size_t end)
{
    return (struct found){.type = end != 0 ? type : TOKEN_NONE, .end = end};
}

/* ---- numbers ---- */

static size_t exponent_end(slice s, size_t at)
{
    if (!is_one_of(s, at, "eE"))
        return 0;
    at += 1 + is_one_of(s, at + 1, "+-");
    return class_at(s, at) == DIGIT ? skip(s, at, DIGIT, "") : 0;
}

static bool has_fraction(slice s, size_t at)
{
    return byte_at(s, at) == '.' && class_at(s, at + 1) == DIGIT;
}

/* What the digits that end at `at` begin: more than an integer, or nothing. */
static struct found find_real(slice s, size_t at)
{
    size_t fractions = 0;

    for (; has_fraction(s, at); fractions++)
        at = skip(s, at + 1, DIGIT, "");
    if (fractions > 1)
        return found_until(TOKEN_VERSION, at);
    if (exponent_end(s, at) != 0)
        return found_until(TOKEN_SCIENTIFIC, exponent_end(s, at));
    return found_until(TOKEN_DECIMAL, fractions == 1 ? at : 0);
}

static struct found find_signed(slice s, size_t sign)
{
    size_t       end = skip(s, sign + 1, DIGIT, "");
    struct found real;

    if (end == sign + 1)
        return (struct found){0};
    real = find_real(s, end);
    if (real.type == TOKEN_VERSION) /* which has no sign */
        return found_until(TOKEN_BLANK, sign + 1);
    return real.type != TOKEN_NONE ? real : found_until(TOKEN_SIGNED, end);
}

/* ---- paths ---- */

/* The longest path from `at` on, which is at a slash, a tilde, or dots that may name a directory. */
static size_t path_end(slice s, size_t at)
{
    size_t end = 0;

    for (bool is_first = true;; is_first = false) {
        size_t dots = 0;

        if (!is_first || byte_at(s, at) == '/') {
            if (byte_at(s, at) != '/')
                return end;
            at++;
            is_first = false;
        }
        while (dots < 2 && byte_at(s, at + dots) == '.')
            dots++;
        at += dots > 0 ? dots : byte_at(s, at) == '~';
        if (dots == 2 && (at == s.size || s.data[at] == '/' || class_at(s, at) == SPACE))
            end = at;
        if (dots < 2 - (size_t)is_first &&
            ((class_at(s, at) & ASCII_NAME) || byte_at(s, at) == '_')) {
            do
                at = skip(s, at + 1, ASCII_NAME, "_-");
            while (byte_at(s, at) == '.' &&
                   ((class_at(s, at + 1) & ASCII_NAME) || byte_at(s, at + 1) == '_'));
            end = at;
        } else if (s.data[at - 1] == '/') {
            return end;
        }
    }
}

/* The path that a word which ends at `at` begins. */
static size_t file_end(slice s, size_t at)
{
    size_t name_end = 0;

    while (byte_at(s, at) == '.' &&
           ((class_at(s, at + 1) & ASCII_NAME) || byte_at(s, at + 1) == '_'))
        name_end = at = skip(s, at + 1, ASCII_NAME, "_-");
    if (byte_at(s, at) == '/')
        at = path_end(s, at);
    else
        at = 0;
    return at != 0 ? at : name_end;
}

/* ---- hosts, URLs and addresses ---- */

/* How many @ in a row are followed. The part behind each must not be an address itself. */
enum { ADDRESS_DEPTH_MAX = 3 };

static struct found find_word(slice s, size_t begin, unsigned depth);

static size_t email_end(slice s, size_t at, unsigned depth)
{
    struct found host;

    if (byte_at(s, at) != '@' || !(class_at(s, at + 1) & ASCII_NAME) || depth == ADDRESS_DEPTH_MAX)
        return 0;
    host = find_word(s, at + 1, depth + 1);
    return host.type == TOKEN_HOST ? host.end : host.type == TOKEN_URL ? host.host_end : 0;
}

static struct found host_or_url(slice s, size_t host_end)
{
    size_t end = host_end + 1;

    if (byte_at(s, host_end) != '/')
        return found_until(TOKEN_HOST, host_end);
    while (byte_at(s, end) > ' ' && s.data[end] < 0x7f && !is_one_of(s, end, "\"<>\\^`{|}"))
        end++;
    return end > host_end + 1 ? (struct found){TOKEN_URL, end, host_end}
                              : found_until(TOKEN_HOST, host_end);
}

/* Labels joined by . - or _. A host ends with a dot and two or more letters. */
static struct found find_host(slice s, size_t at, unsigned depth)
{
    size_t host_end = 0, address_end;

    for (bool is_behind_dot = false;; is_behind_dot = s.data[at++] == '.') {
        size_t letters_end = skip(s, at, ASCII_LETTER, ""),
               end = skip(s, letters_end, ASCII_NAME, "");

        if (is_behind_dot && end == letters_end && end - at >= 2)
            host_end = end;
        at = end;
        if (!is_one_of(s, at, ".-_") || !(class_at(s, at + 1) & ASCII_NAME))
            break;
    }
    if (at == host_end && byte_at(s, at) == ':' && class_at(s, at + 1) == DIGIT)
        return host_or_url(s, skip(s, at + 1, DIGIT, ""));
    address_end = email_end(s, at, depth);
    if (address_end != 0)
        return found_until(TOKEN_EMAIL, address_end);
    return host_end != 0 ? host_or_url(s, host_end) : (struct found){0};
}

/* ---- words ---- */

/* A part of a hyphenated word has a letter. */
static size_t part_end(slice s, size_t at, unsigned *seen)
{
    size_t digits_end = skip(s, at, DIGIT, "");

    return class_at(s, digits_end) & (digits_end > at ? LETTER | MARK : LETTER)
               ? skip_word(s, at, seen)
               : 0;
}

static struct found find_compound(slice s, size_t at, unsigned seen)
{
    size_t end = 0;

    while (byte_at(s, at) == '-' && (at = part_end(s, at + 1, &seen)) != 0)
        end = at;
    return found_until(
        by_letters(seen, TOKEN_ASCII_COMPOUND, TOKEN_COMPOUND, TOKEN_NUMBER_COMPOUND), end);
}

/* What begins with a letter or a digit. */
static struct found find_word(slice s, size_t begin, unsigned depth)
{
    unsigned     seen = 0;
    size_t       end = skip_word(s, begin, &seen), digits_end = skip(s, begin, DIGIT, "");
    struct found f = {0};

    if (digits_end > begin && exponent_end(s, digits_end) != 0)
        return find_real(s, digits_end);
    if (end < s.size && s.data[end] != ' ') {
        f = find_host(s, begin, depth);
        if (f.type == TOKEN_NONE && seen == DIGIT)
            f = find_real(s, end);
        if (f.type == TOKEN_NONE && (seen & DIGIT) && (seen & ~ASCII_NAME))
            f = found_until(TOKEN_EMAIL, email_end(s, end, depth));
        if (f.type == TOKEN_NONE &&
            (seen == DIGIT ? s.data[end] == '/' : seen == ASCII_LETTER || (seen & DIGIT)))
            f = found_until(TOKEN_FILE, file_end(s, end));
        if (f.type == TOKEN_NONE && seen != DIGIT)
            f = find_compound(s, end, seen);
        if (seen == ASCII_LETTER && slice_starts_with(slice_from(s, end), SLICE_LIT("://")))
            f = found_until(TOKEN_PROTOCOL, end + 3);
    }
    if (f.type != TOKEN_NONE)
        return f;
    return found_until(seen == DIGIT
                           ? TOKEN_UNSIGNED
                           : by_letters(seen, TOKEN_ASCII_WORD, TOKEN_WORD, TOKEN_NUMBER_WORD),
                       end);
}

static struct found find_part(slice s, size_t at)
{
    unsigned seen = 0;
    size_t   end;

    if (byte_at(s, at) == '-')
        return found_until(TOKEN_BLANK, class_at(s, at + 1) & IN_WORD ? at + 1 : 0);
    end = part_end(s, at, &seen);
    return found_until(by_letters(seen, TOKEN_ASCII_PART, TOKEN_PART, TOKEN_NUMBER_PART), end);
}

/* ---- markup ---- */

static size_t entity_end(slice s, size_t at)
{
    size_t first = ++at;

    if (byte_at(s, at) != '#') {
        if (class_at(s, at) == ASCII_LETTER || is_one_of(s, at, ":_"))
            at = skip(s, at, LETTER | DIGIT, ":_.-");
    } else if (is_one_of(s, at + 1, "xX")) {
        first += 2;
        at = skip(s, first, DIGIT, "abcdefABCDEF");
    } else {
        at = skip(s, ++first, DIGIT, "");
    }
    return at > first && byte_at(s, at) == ';' ? at + 1 : 0;
}

static size_t attributes_end(slice s, size_t at)
{
    for (;; at++) {
        char quote;

        at = skip(s, at, ASCII_NAME | SPACE, "=-_#/:.&?%~");
        if (!is_one_of(s, at, "'\""))
            return byte_at(s, at) == '>' ? at + 1 : 0;
        for (quote = s.data[at++]; byte_at(s, at) != quote; at += s.data[at] == '\\' ? 2 : 1)
            if (at >= s.size)
                return 0;
    }
}

static size_t tag_end(struct ts_parser *p)
{
    slice  s = p->text, rest = slice_from(s, p->at), name;
    bool   closes = byte_at(rest, 1) == '/';
    size_t begin = p->at + 1 + closes, at;

    if (slice_starts_with(rest, SLICE_LIT("<!--"))) {
        const char *end = memmem(rest.data + 4, rest.size - 4, "-->", 3);

        return end != NULL ? (size_t)(end - s.data) + 3 : 0;
    }
    if (byte_at(rest, 1) == '!' ? is_one_of(rest, 2, "dD")
                                : slice_starts_with(rest, SLICE_LIT("<?x")))
        return attributes_end(s, p->at + 3);
    if (class_at(s, begin) != ASCII_LETTER && (closes || !is_one_of(s, begin, ":_")))
        return 0;
    at = skip(s, begin, LETTER | DIGIT, ":_.-");
    if (byte_at(s, at) == '/')
        return byte_at(s, at + 1) == '>' ? at + 2 : 0;
    if (byte_at(s, at) != '>' && class_at(s, at) != SPACE)
        return 0;
    name = slice_make(s.data + begin, at - begin);
    if (ascii_eq_any_case(name, "script") || ascii_eq_any_case(name, "style"))
        p->is_in_script = !closes;
    return attributes_end(s, at);
}

/* ---- the next token ---- */

static size_t blank_end(const struct ts_parser *p)
{
    slice  s = p->text;
    size_t at = behind(s, p->at);

    while (at < s.size && s.data[at] != '<' &&
           (p->is_in_script || !(is_one_of(s, at, "-+&/") || (class_at(s, at) & (LETTER | DIGIT)))))
        at = behind(s, at);
    return at;
}

static struct found find_token(struct ts_parser *p)
{
    slice s = p->text;

    if (s.data[p->at] == '<')
        return found_until(TOKEN_TAG, tag_end(p));
    if (p->is_in_script)
        return (struct found){0};
    if (class_at(s, p->at) & (LETTER | DIGIT))
        return find_word(s, p->at, 0);
    if (is_one_of(s, p->at, "+-"))
        return find_signed(s, p->at);
    if (s.data[p->at] == '&')
        return found_until(TOKEN_ENTITY, entity_end(s, p->at));
    return found_until(TOKEN_FILE, is_one_of(s, p->at, "/~.") ? path_end(s, p->at) : 0);
}

bool ts_parser_next(struct ts_parser *p, struct ts_token *out)
{
    struct found f = {0};

    if (p->at >= p->text.size)
        return false;
    if (p->at < p->url_end)
        f = p->at < p->host_end ? found_until(TOKEN_HOST, p->host_end)
                                : found_until(TOKEN_URL_PATH, p->url_end);
    else if (p->is_in_compound)
        f = find_part(p->text, p->at);
    if (f.type == TOKEN_NONE) {
        f = find_token(p);
        p->is_in_compound = false;
    }
    if (f.type == TOKEN_NONE)
        f = found_until(TOKEN_BLANK, blank_end(p));
    *out = (struct ts_token){f.type, slice_make(p->text.data + p->at, f.end - p->at)};
    if (f.type == TOKEN_URL) {
        p->host_end = f.host_end;
        p->url_end = f.end;
    } else if (f.type >= TOKEN_NUMBER_COMPOUND && f.type <= TOKEN_COMPOUND) {
        p->is_in_compound = true;
    } else {
        p->at = f.end;
    }
    return true;
}
