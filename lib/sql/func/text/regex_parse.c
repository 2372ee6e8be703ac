/* Parses advanced, extended and basic regular expressions by recursive descent. */
#include <string.h>

#include "base/ascii.h"
#include "base/utf8.h"
#include "sql/func/text/regex_syntax.h"

enum {
    PATTERN_SIZE_MAX = 256 << 10,
    NODE_SIZE_MAX = 300000, /* with counts and back references written out */
    DEPTH_MAX = 1000,       /* of parentheses */
    GROUPS_MAX = 1000,
    REPEAT_MAX = 255,
    CASED_MAX = 0x1ffff,     /* no later plane has letters with a case */
    ESCAPE_MAX = 0x7ffffffe, /* of PostgreSQL's \x and \U */
};

struct parser {
    struct sql_context       *c;
    struct arena             *a;
    slice                     rest;
    struct regex_flags        flags;
    struct regex_syntax      *out;
    unsigned                  depth;
    unsigned                  lookarounds; /* open ones; their parentheses do not capture */
    unsigned                  steps;
    const struct regex_node **groups; /* by number - 1; NULL while a group is open */
    size_t                    group_capacity;
    const struct regex_node **literals; /* by ASCII character; only for a long pattern */
};

static status bad(const char *why)
{
    return status_new(ST_INVALID_REGEXP, "invalid regular expression: %s", why);
}

#define BAD_ESCAPE     "invalid escape \\ sequence"
#define BAD_OPERAND    "quantifier operand invalid"
#define BAD_COUNT      "invalid repetition count(s)"
#define BAD_RANGE      "invalid character range"
#define BAD_BRACKETS   "brackets [] not balanced"
#define BAD_PARENS     "parentheses () not balanced"
#define BAD_COMPLEXITY "regular expression is too complex"

/* ---- flags ---- */

/* False for an unknown letter. */
static bool apply_option(char letter, struct regex_flags *flags)
{
    switch (letter) {
    case 'b':
    case 'e':
    case 'q':
        flags->language = letter == 'b'   ? REGEX_BASIC
                          : letter == 'e' ? REGEX_EXTENDED
                                          : REGEX_LITERAL;
        return true;
    case 'i':
    case 'c':
        flags->ignore_case = letter == 'i';
        return true;
    case 'n':
    case 'm':
    case 's':
    case 'p':
    case 'w':
        flags->newline_stops = letter != 's' && letter != 'w';
        flags->newline_ends = letter != 's' && letter != 'p';
        return true;
    case 'x':
    case 't':
        flags->expanded = letter == 'x';
        return true;
    default:
        return false;
    }
}

/* In PostgreSQL the flag e selects the basic syntax, although (?e) selects the extended one. */
status regex_flags_parse(slice letters, struct regex_flags *out)
{
    for (slice s = letters; s.size > 0; s = slice_from(s, 1)) {
        if (s.data[0] == 'g')
            out->global = true;
        else if (!apply_option(s.data[0] == 'e' ? 'b' : s.data[0], out))
            return status_new(ST_INVALID_PARAMETER_VALUE,
                              "invalid regular expression option: \"%.*s\"",
                              SLICE_FMT(utf8_first_character(s)));
    }
    return STATUS_OK;
}

/* ---- reading ---- */

/* 0 beyond the end. */
static char peek(const struct parser *p, size_t n)
{
    return n < p->rest.size ? p->rest.data[n] : '\0';
}

static void skip(struct parser *p, size_t n)
{
    p->rest = slice_from(p->rest, n);
}

static ALWAYS_INLINE bool at(const struct parser *p, const char *text)
{
    return peek(p, 0) == text[0] && slice_starts_with(p->rest, slice_cstr(text));
}

static ALWAYS_INLINE bool take(struct parser *p, const char *text)
{
    if (!at(p, text))
        return false;
    skip(p, strlen(text));
    return true;
}

static status take_character(struct parser *p, uint32_t *out)
{
    return utf8_take(&p->rest, out) ? STATUS_OK : bad("invalid multibyte character");
}

static bool is_advanced(const struct parser *p)
{
    return p->flags.language == REGEX_ADVANCED;
}

static bool is_basic(const struct parser *p)
{
    return p->flags.language == REGEX_BASIC;
}

static status step(struct parser *p)
{
    if (++p->steps % 256 != 0)
        return STATUS_OK;
    TRY_RETURN(arena_check(p->a));
    return p->c != NULL ? sql_maybe_yield(p->c) : STATUS_OK;
}

static void skip_through(struct parser *p, char end)
{
    const char *found = memchr(p->rest.data, end, p->rest.size);

    skip(p, found != NULL ? (size_t)(found - p->rest.data) + 1 : p->rest.size);
}

/* With the flag x, skip white space and # comments. */
static void skip_space(struct parser *p)
{
    while (p->flags.expanded && p->rest.size > 0) {
        slice    after = p->rest;
        uint32_t c;

        if (at(p, "#"))
            skip_through(p, '\n');
        else if (utf8_take(&after, &c) && regex_class_has(p->flags, REGEX_SPACE, c))
            p->rest = after;
        else
            return;
    }
}

/* Also skip (?#comments). */
static void skip_blank(struct parser *p)
{
    for (skip_space(p); is_advanced(p) && at(p, "(?#"); skip_space(p))
        skip_through(p, ')');
}

/* ---- nodes ---- */

static struct regex_node *node_new(struct arena *a, enum regex_kind kind, uint64_t size,
                                   uint64_t width)
{
    struct regex_node *n = arena_alloc(a, sizeof *n);

    *n = (struct regex_node){.kind = kind,
                             .size = (uint32_t)MIN(size, (uint64_t)UINT32_MAX),
                             .width = (uint32_t)MIN(width, (uint64_t)REGEX_WIDTH_VARIES)};
    return n;
}

struct regex_node *regex_sequence(struct arena *a, const struct regex_node *const *items,
                                  size_t count)
{
    uint64_t           size = 1, width = 0;
    struct regex_node *n;

    for (size_t i = 0; i < count; i++) {
        size += items[i]->size;
        width += items[i]->width;
    }
    n = node_new(a, REGEX_SEQUENCE, size, width);
    n->items = items;
    n->count = count;
    return n;
}

struct regex_node *regex_repeat(struct arena *a, const struct regex_node *child, unsigned min,
                                unsigned max)
{
    uint64_t           copies = max == REGEX_UNBOUNDED ? MAX(min, 1u) : max;
    struct regex_node *n = node_new(a, REGEX_REPEAT, 1 + copies * ((uint64_t)child->size + 1),
                                    min == max ? (uint64_t)min * child->width : REGEX_WIDTH_VARIES);

    n->child = child;
    n->min = (uint16_t)min;
    n->max = (uint16_t)max;
    return n;
}

static struct regex_node *around(struct parser *p, enum regex_kind kind, uint32_t number,
                                 const struct regex_node *child)
{
    struct regex_node *n = kind == REGEX_LOOKAROUND
                               ? node_new(p->a, kind, 1, 0)
                               : node_new(p->a, kind, (uint64_t)child->size + 1, child->width);

    n->number = number;
    n->child = child;
    return n;
}

static struct regex_set *set_new(struct parser *p)
{
    struct regex_set *s = ARENA_NEW(p->a, struct regex_set);

    s->next = p->out->sets;
    p->out->sets = s;
    return s;
}

static const struct regex_node *set_node(struct parser *p, const struct regex_set *s)
{
    struct regex_node *n = node_new(p->a, REGEX_SET, 1, 1);

    n->set = s;
    return n;
}

/* Ignoring case, a character matches only its lower and its upper case. So a small sigma does not
 * match a final one. */
static void add_character(struct parser *p, struct regex_set *s, uint32_t c)
{
    uint32_t lower = p->flags.ignore_case ? regex_to_lower(p->flags, c) : c;
    uint32_t upper = p->flags.ignore_case ? regex_to_upper(p->flags, c) : c;

    regex_set_add(p->a, s, lower, lower);
    if (upper != lower)
        regex_set_add(p->a, s, upper, upper);
}

static const struct regex_node *literal(struct parser *p, uint32_t c)
{
    const struct regex_node  *unshared = NULL;
    const struct regex_node **n =
        p->literals != NULL && c < REGEX_WIDE_FIRST ? &p->literals[c] : &unshared;

    if (*n == NULL) {
        struct regex_set *s = set_new(p);

        add_character(p, s, c);
        *n = set_node(p, s);
    }
    return *n;
}

static void negate(struct parser *p, struct regex_set *s)
{
    if (p->flags.newline_stops)
        regex_set_add(p->a, s, '\n', '\n');
    regex_set_negate(s);
}

static bool holds_between(char letter, enum regex_side before, enum regex_side after)
{
    bool after_word = before == REGEX_AT_WORD, before_word = after == REGEX_AT_WORD;

    switch (letter) {
    case '^':
        return before <= REGEX_AT_NEWLINE;
    case '$':
        return after <= REGEX_AT_NEWLINE;
    case 'm':
        return !after_word && before_word;
    case 'M':
        return after_word && !before_word;
    default:
        return (after_word != before_word) == (letter == 'y');
    }
}

/* `letter` is ^, $, or that of an escape. */
static const struct regex_node *constraint(struct parser *p, char letter)
{
    struct regex_node *n = node_new(p->a, REGEX_CONSTRAINT, 1, 0);

    if (letter == 'A' || (letter == '^' && !p->flags.newline_ends))
        n->pairs = REGEX_TEXT_BEGIN;
    if (letter == 'Z' || (letter == '$' && !p->flags.newline_ends))
        n->pairs = REGEX_TEXT_END;
    if (n->pairs != 0)
        return n;
    for (enum regex_side before = 0; before < REGEX_SIDES; before++)
        for (enum regex_side after = 0; after < REGEX_SIDES; after++)
            if (holds_between(letter, before, after))
                n->pairs |= (uint16_t)REGEX_PAIR(before, after);
    if (ascii_is_letter(letter) && p->out->word == NULL) {
        struct regex_set *word = set_new(p);

        regex_set_add_class(p->a, word, p->flags, REGEX_WORD, false);
        p->out->word = word;
    }
    return n;
}

/* ---- escapes ---- */

/* Read up to `max` digits, and return their number. The value wraps around, as in PostgreSQL. */
static size_t take_digits(struct parser *p, int base, size_t max, uint32_t *out)
{
    size_t n = 0;

    for (*out = 0; n < max; n++) {
        int digit = ascii_hex_value(peek(p, 0));

        if (digit < 0 || digit >= base)
            break;
        *out = *out * (uint32_t)base + (uint32_t)digit;
        skip(p, 1);
    }
    return n;
}

/* One digit refers to a group. Several do if so many groups have begun, and are otherwise octal. */
static bool take_group_number(struct parser *p, uint32_t *out)
{
    slice  before = p->rest;
    size_t digits = peek(p, 0) != '0' ? take_digits(p, 10, REPEAT_MAX, out) : 0;

    if (digits == 1 || (digits > 1 && *out > 0 && *out <= p->out->group_count))
        return true;
    p->rest = before;
    return false;
}

static status take_numeric_escape(struct parser *p, uint32_t *out)
{
    char   letter = peek(p, 0);
    size_t least = letter == 'u' ? 4 : letter == 'U' ? 8 : 1, digits;

    if (ascii_is_digit(letter)) {
        digits = take_digits(p, 8, letter <= '3' ? 3 : 2, out);
    } else {
        skip(p, 1);
        digits = take_digits(p, 16, letter == 'x' ? REPEAT_MAX : least, out);
    }
    if (digits < least || *out > ESCAPE_MAX)
        return bad(BAD_ESCAPE);
    *out = regex_character_of(p->flags, *out);
    return STATUS_OK;
}

/* Called after a backslash that must name one character. */
static status take_character_escape(struct parser *p, uint32_t *out)
{
    static const char letters[] = "aefnrtvbB", values[] = "\a\033\f\n\r\t\v\b\\";
    char              c = peek(p, 0);
    const char       *known = strchr(letters, c);

    if (c == '\0')
        return bad(BAD_ESCAPE);
    if (!is_advanced(p) || (!ascii_is_letter(c) && !ascii_is_digit(c)))
        return take_character(p, out);
    if (take_group_number(p, out))
        return bad(BAD_ESCAPE);
    if (ascii_is_digit(c) || c == 'u' || c == 'U' || c == 'x')
        return take_numeric_escape(p, out);
    skip(p, 1);
    if (known != NULL) {
        *out = (uint8_t)values[known - letters];
        return STATUS_OK;
    }
    if (c != 'c' || p->rest.size == 0)
        return bad(BAD_ESCAPE);
    TRY_RETURN(take_character(p, out));
    *out &= 0x1f;
    return STATUS_OK;
}

static bool at_class_escape(const struct parser *p)
{
    char c = ascii_to_lower(peek(p, 1));

    return is_advanced(p) && at(p, "\\") && (c == 'd' || c == 's' || c == 'w');
}

static void take_class_escape(struct parser *p, struct regex_set *s)
{
    char c = ascii_to_lower(peek(p, 1));

    regex_set_add_class(p->a, s, p->flags,
                        c == 'd'   ? REGEX_DIGIT
                        : c == 's' ? REGEX_SPACE
                                   : REGEX_WORD,
                        c != peek(p, 1));
    skip(p, 2);
}

static status reference(struct parser *p, uint32_t number, const struct regex_node **out)
{
    if (number > p->out->group_count || p->groups[number - 1] == NULL || p->lookarounds > 0)
        return bad("invalid backreference number");
    p->out->has_references = true;
    *out = around(p, REGEX_REFERENCE, number, p->groups[number - 1]);
    return STATUS_OK;
}

/* Called after a backslash outside of brackets. */
static status escape(struct parser *p, const struct regex_node **out)
{
    char     c = peek(p, 0);
    uint32_t value;

    if (c != '\0' && strchr(is_advanced(p) ? "AZmMyY" : is_basic(p) ? "<>" : "", c) != NULL) {
        skip(p, 1);
        *out = constraint(p, c == '<' ? 'm' : c == '>' ? 'M' : c);
        return STATUS_OK;
    }
    if (is_advanced(p) ? take_group_number(p, &value)
                       : is_basic(p) && c != '0' && take_digits(p, 10, 1, &value) == 1)
        return reference(p, value, out);
    TRY_RETURN(take_character_escape(p, &value));
    *out = literal(p, value);
    return STATUS_OK;
}

/* ---- brackets ---- */

/* Called after "[:", "[." or "[=". Reads the text before `end`, and then that. */
static status take_name(struct parser *p, const char *end, slice *out)
{
    const char *found = memmem(p->rest.data, p->rest.size, end, 2);

    if (found == NULL)
        return bad(BAD_BRACKETS);
    *out = slice_make(p->rest.data, (size_t)(found - p->rest.data));
    skip(p, out->size + 2);
    return p->rest.size > 0 ? STATUS_OK : bad(BAD_BRACKETS);
}

/* A collating element is one character, or its name in the portable character set of POSIX. */
static status take_element(struct parser *p, const char *end, uint32_t *out)
{
    /* A blank begins the next character, and a comma another name of the same one. */
    static const char names[] =
        "NUL SOH STX ETX EOT ENQ ACK BEL,alert BS,backspace HT,tab LF,newline VT,vertical-tab "
        "FF,form-feed CR,carriage-return SO SI DLE DC1 DC2 DC3 DC4 NAK SYN ETB CAN EM SUB ESC "
        "IS4,FS IS3,GS IS2,RS IS1,US space exclamation-mark quotation-mark number-sign "
        "dollar-sign percent-sign ampersand apostrophe left-parenthesis right-parenthesis asterisk "
        "plus-sign comma hyphen,hyphen-minus period,full-stop slash,solidus zero one two three "
        "four five six seven eight nine colon semicolon less-than-sign equals-sign "
        "greater-than-sign question-mark commercial-at A B C D E F G H I J K L M N O P Q R S T U V "
        "W X Y Z left-square-bracket backslash,reverse-solidus right-square-bracket "
        "circumflex,circumflex-accent underscore,low-line grave-accent a b c d e f g h i j k l m n "
        "o p q r s t u v w x y z left-brace,left-curly-bracket vertical-line "
        "right-brace,right-curly-bracket tilde DEL ";
    slice name, after;

    TRY_RETURN(take_name(p, end, &name));
    after = name;
    if (utf8_take(&after, out) && after.size == 0)
        return STATUS_OK;
    *out = 0;
    for (const char *known = names; *known != '\0';) {
        size_t size = strcspn(known, " ,");

        if (slice_eq(name, slice_make(known, size)))
            return STATUS_OK;
        *out += known[size] == ' ';
        known += size + 1;
    }
    return bad("invalid collating element");
}

static status take_range_end(struct parser *p, uint32_t *out)
{
    if (p->rest.size == 0)
        return bad(BAD_BRACKETS);
    if (at(p, "[:") || at(p, "[=") || at_class_escape(p))
        return bad(BAD_RANGE);
    if (take(p, "[."))
        return take_element(p, ".]", out);
    return is_advanced(p) && take(p, "\\") ? take_character_escape(p, out) : take_character(p, out);
}

static status add_range(struct parser *p, struct regex_set *s, uint32_t first, uint32_t last)
{
    if (last < first)
        return bad(BAD_RANGE);
    regex_set_add(p->a, s, first, last);
    for (int is_upper = 0; is_upper < 2 && p->flags.ignore_case; is_upper++) {
        for (uint32_t c = first; c <= MIN(last, (uint32_t)CASED_MAX); c++) {
            uint32_t other = is_upper ? regex_to_upper(p->flags, c) : regex_to_lower(p->flags, c);

            if (other < first || other > last)
                regex_set_add(p->a, s, other, other);
            TRY_RETURN(step(p));
        }
    }
    return STATUS_OK;
}

static bool at_range_mark(const struct parser *p)
{
    return at(p, "-") && peek(p, 1) != ']';
}

static status bracket_item(struct parser *p, struct regex_set *s)
{
    bool     is_element = at(p, "[.");
    uint32_t first, last;

    if (at_class_escape(p)) {
        take_class_escape(p, s);
        return STATUS_OK;
    }
    if (take(p, "[:")) {
        enum regex_class class;
        slice name;

        TRY_RETURN(take_name(p, ":]", &name));
        if (!regex_class_find(name, &class))
            return bad("invalid character class");
        regex_set_add_class(p->a, s, p->flags, class, false);
        return STATUS_OK;
    }
    if (take(p, "[=")) {
        TRY_RETURN(take_element(p, "=]", &first));
        add_character(p, s, first);
        return STATUS_OK;
    }
    TRY_RETURN(take_range_end(p, &first));
    last = first;
    if (at_range_mark(p)) {
        skip(p, 1);
        TRY_RETURN(take_range_end(p, &last));
    } else if (!is_element) {
        add_character(p, s, first);
        return STATUS_OK;
    }
    return add_range(p, s, first, last);
}

/* Called after "[". */
static status bracket(struct parser *p, const struct regex_node **out)
{
    struct regex_set *s = set_new(p);
    bool              is_negated = take(p, "^");

    TRY_RETURN(bracket_item(p, s));
    while (!take(p, "]")) {
        if (at_range_mark(p))
            return bad(BAD_RANGE);
        TRY_RETURN(bracket_item(p, s));
        TRY_RETURN(step(p));
    }
    if (is_negated)
        negate(p, s);
    *out = set_node(p, s);
    return STATUS_OK;
}

/* ---- quantifiers ---- */

static bool at_quantifier(struct parser *p)
{
    slice before = p->rest;
    char  c = peek(p, 0);
    bool  has_count;

    if (is_basic(p))
        return c == '*' || at(p, "\\{");
    if (!take(p, "{"))
        return c == '*' || c == '+' || c == '?';
    skip_space(p);
    has_count = ascii_is_digit(peek(p, 0));
    p->rest = before;
    return has_count;
}

/* Leaves *out unchanged if there is no digit. A count that is too large stays too large. */
static void take_count(struct parser *p, unsigned *out)
{
    skip_space(p);
    if (ascii_is_digit(peek(p, 0)))
        *out = 0;
    for (; ascii_is_digit(peek(p, 0)) && *out <= REPEAT_MAX; skip_space(p)) {
        *out = *out * 10 + (unsigned)(peek(p, 0) - '0');
        skip(p, 1);
    }
}

/* Called after "{". */
static status bounds(struct parser *p, unsigned *min, unsigned *max, bool *is_exact)
{
    *min = 0;
    take_count(p, min);
    *is_exact = !take(p, ",");
    *max = *is_exact ? *min : REGEX_UNBOUNDED;
    if (!*is_exact)
        take_count(p, max);
    if (p->rest.size == 0)
        return bad("braces {} not balanced");
    if (*min > MIN(*max, (unsigned)REPEAT_MAX) || (*max > REPEAT_MAX && *max != REGEX_UNBOUNDED))
        return bad(BAD_COUNT);
    return take(p, is_basic(p) ? "\\}" : "}") ? STATUS_OK : bad(BAD_COUNT);
}

static status quantify(struct parser *p, const struct regex_node **atom)
{
    char               c = peek(p, 0);
    unsigned           min = c == '+', max = c == '?' ? 1 : REGEX_UNBOUNDED;
    bool               is_exact = false, is_lazy;
    struct regex_node *n;

    skip(p, c == '\\' ? 2 : 1);
    if (c == '{' || c == '\\')
        TRY_RETURN(bounds(p, &min, &max, &is_exact));
    is_lazy = is_advanced(p) && take(p, "?");
    n = regex_repeat(p->a, *atom, min, max);
    n->preference = is_exact ? 0 : is_lazy ? REGEX_SHORTEST : REGEX_LONGEST;
    *atom = n;
    return STATUS_OK;
}

/* ---- atoms and branches ---- */

static status alternatives(struct parser *p, const struct regex_node **out);

static const char *closer(const struct parser *p)
{
    return is_basic(p) ? "\\)" : ")";
}

static status inside_parentheses(struct parser *p, const struct regex_node **out)
{
    if (++p->depth > DEPTH_MAX)
        return bad(BAD_COMPLEXITY);
    TRY_RETURN(sql_check_stack(p->c));
    TRY_RETURN(alternatives(p, out));
    p->depth--;
    return take(p, closer(p)) ? STATUS_OK : bad(BAD_PARENS);
}

/* Called after "(?". */
static status lookaround(struct parser *p, const struct regex_node **out)
{
    bool               is_behind = take(p, "<"), is_negative = take(p, "!");
    struct regex_node *n;

    if (!is_negative && !take(p, "="))
        return bad(BAD_OPERAND);
    p->lookarounds++;
    TRY_RETURN(inside_parentheses(p, out));
    p->lookarounds--;
    n = around(p, REGEX_LOOKAROUND, p->out->lookaround_count++, *out);
    n->is_behind = is_behind;
    n->is_negative = is_negative;
    *out = n;
    return STATUS_OK;
}

/* Called after "(". */
static status group(struct parser *p, const struct regex_node **out)
{
    bool     captures = !(is_advanced(p) && take(p, "?:"));
    uint32_t number = 0;

    if (captures && is_advanced(p) && take(p, "?"))
        return lookaround(p, out);
    if (captures && p->lookarounds == 0) {
        if (p->out->group_count == GROUPS_MAX)
            return bad(BAD_COMPLEXITY);
        ARENA_GROW(p->a, p->groups, p->out->group_count, p->group_capacity);
        p->groups[p->out->group_count] = NULL;
        number = ++p->out->group_count;
    }
    TRY_RETURN(inside_parentheses(p, out));
    *out = around(p, REGEX_GROUP, number, *out);
    if (number != 0)
        p->groups[number - 1] = *out;
    return STATUS_OK;
}

/* In the basic syntax, ^ is an anchor only at the start of a branch, and $ only at its end. */
static bool is_anchor(struct parser *p, uint32_t c, bool is_first)
{
    if (!is_basic(p))
        return c == '^' || c == '$';
    if (c == '$')
        skip_space(p);
    return c == '^' ? is_first : c == '$' && (p->rest.size == 0 || at(p, "\\)"));
}

static status atom(struct parser *p, bool is_first, const struct regex_node **out)
{
    uint32_t c;

    if (at(p, "[[:<:]]") || at(p, "[[:>:]]")) {
        *out = constraint(p, peek(p, 3) == '<' ? 'm' : 'M');
        skip(p, strlen("[[:<:]]"));
        return STATUS_OK;
    }
    if (take(p, "["))
        return bracket(p, out);
    if (is_basic(p) ? take(p, "\\(") : take(p, "("))
        return group(p, out);
    if (at_class_escape(p) || at(p, ".")) {
        struct regex_set *s = set_new(p);

        if (take(p, "."))
            negate(p, s);
        else
            take_class_escape(p, s);
        *out = set_node(p, s);
        return STATUS_OK;
    }
    if (take(p, "\\"))
        return escape(p, out);
    TRY_RETURN(take_character(p, &c));
    *out = is_anchor(p, c, is_first) ? constraint(p, (char)c) : literal(p, c);
    return STATUS_OK;
}

struct nodes {
    const struct regex_node **items;
    size_t                    count, capacity;
};

static status append(struct parser *p, struct nodes *list, const struct regex_node *n)
{
    ARENA_GROW(p->a, list->items, list->count, list->capacity);
    list->items[list->count++] = n;
    return n->size > NODE_SIZE_MAX ? bad(BAD_COMPLEXITY) : step(p);
}

/* An unmatched ) is an ordinary character in the extended syntax. */
static bool at_branch_end(const struct parser *p)
{
    if (p->rest.size == 0)
        return true;
    if (is_basic(p))
        return at(p, "\\)");
    return at(p, "|") || (at(p, ")") && (p->depth > 0 || is_advanced(p)));
}

static status branch(struct parser *p, const struct regex_node **out)
{
    struct nodes list = {0};
    bool         star_is_plain = is_basic(p); /* at the start, and after the anchor ^ */

    for (skip_blank(p); !at_branch_end(p); skip_blank(p)) {
        const struct regex_node *n;

        if (at_quantifier(p) && !(star_is_plain && at(p, "*")))
            return bad(BAD_OPERAND);
        star_is_plain = is_basic(p) && list.count == 0 && at(p, "^");
        TRY_RETURN(atom(p, list.count == 0, &n));
        skip_blank(p);
        if (n->kind != REGEX_CONSTRAINT && n->kind != REGEX_LOOKAROUND && at_quantifier(p))
            TRY_RETURN(quantify(p, &n));
        TRY_RETURN(append(p, &list, n));
    }
    *out = regex_sequence(p->a, list.items, list.count);
    return (*out)->size > NODE_SIZE_MAX ? bad(BAD_COMPLEXITY) : STATUS_OK;
}

/* The result is a sequence, or alternatives of sequences. */
static status alternatives(struct parser *p, const struct regex_node **out)
{
    struct nodes       list = {0};
    struct regex_node *n;

    TRY_RETURN(branch(p, out));
    if (!at(p, "|"))
        return STATUS_OK;
    TRY_RETURN(append(p, &list, *out));
    while (take(p, "|")) {
        TRY_RETURN(branch(p, out));
        TRY_RETURN(append(p, &list, *out));
    }
    n = regex_sequence(p->a, list.items, list.count); /* the 1 of each branch pays for its fork */
    n->kind = REGEX_ALTERNATIVES;
    n->width = list.items[0]->width;
    for (size_t i = 1; i < list.count; i++)
        if (list.items[i]->width != n->width)
            n->width = REGEX_WIDTH_VARIES;
    *out = n;
    return n->size > NODE_SIZE_MAX ? bad(BAD_COMPLEXITY) : STATUS_OK;
}

static status literals(struct parser *p, const struct regex_node **out)
{
    struct nodes list = {0};
    uint32_t     c;

    while (p->rest.size > 0) {
        TRY_RETURN(take_character(p, &c));
        TRY_RETURN(append(p, &list, literal(p, c)));
    }
    *out = regex_sequence(p->a, list.items, list.count);
    return STATUS_OK;
}

/* Read a leading ***: or ***=, and embedded options. */
static status prefixes(struct parser *p)
{
    if (p->flags.language == REGEX_LITERAL)
        return p->flags.expanded || p->flags.newline_stops || p->flags.newline_ends
                   ? bad("invalid argument to regex function")
                   : STATUS_OK;
    if (take(p, "***="))
        p->flags.language = REGEX_LITERAL;
    else if (take(p, "***:"))
        p->flags.language = REGEX_ADVANCED;
    else if (at(p, "***") && p->rest.size > 3)
        return bad(peek(p, 3) == '?' ? "invalid regexp (reg version 0.8)" : BAD_OPERAND);
    if (!is_advanced(p) || !at(p, "(?") || !ascii_is_letter(peek(p, 2)))
        return STATUS_OK;
    for (skip(p, 2); !take(p, ")"); skip(p, 1))
        if (!apply_option(peek(p, 0), &p->flags))
            return bad("invalid embedded option");
    return STATUS_OK;
}

status regex_parse(struct sql_context *c, struct arena *a, slice pattern, struct regex_flags flags,
                   struct regex_syntax *out)
{
    struct parser p = {.c = c, .a = a, .rest = pattern, .flags = flags, .out = out};

    if (pattern.size > PATTERN_SIZE_MAX)
        return status_new(ST_INVALID_REGEXP, "regular expression is %zu bytes, maximum is %d",
                          pattern.size, PATTERN_SIZE_MAX);
    TRY_RETURN(prefixes(&p));
    *out = (struct regex_syntax){.flags = p.flags};
    if (pattern.size > 32)
        p.literals = ARENA_ARRAY(a, const struct regex_node *, REGEX_WIDE_FIRST);
    if (p.flags.newline_ends)
        regex_set_add(a, set_new(&p), '\n', '\n');
    TRY_RETURN(p.flags.language == REGEX_LITERAL ? literals(&p, &out->root)
                                                 : alternatives(&p, &out->root));
    return p.rest.size > 0 ? bad(BAD_PARENS) : arena_check(a);
}
