/* Sets of characters, and the character classes. PostgreSQL takes the classes from the C library,
 * or from ICU under an ICU collation. Nodes must agree whatever their C library is, so the GNU C
 * Library's definitions are evaluated on ICU's Unicode tables. */
#include <unicode/uchar.h>

#include "sql/func/text/regex_syntax.h"
#include "sql/types/text/sql_ascii.h"

/* The ASCII members, as pairs of the first and last character of a range. No text contains 0. */
static const struct {
    const char *name, *members, *icu_members;
} classes[] = {
    [REGEX_ALNUM] = {"alnum", "09AZaz", NULL},
    [REGEX_ALPHA] = {"alpha", "AZaz", NULL},
    [REGEX_DIGIT] = {"digit", "09", NULL},
    [REGEX_GRAPH] = {"graph", "!~", NULL},
    [REGEX_LOWER] = {"lower", "az", NULL},
    [REGEX_PRINT] = {"print", " ~", NULL},
    [REGEX_PUNCT] = {"punct", "!/:@[`{~", "!#%*,/:;?@[]__{{}}"},
    [REGEX_SPACE] = {"space", "\t\r  ", "\t\r\x1c "},
    [REGEX_UPPER] = {"upper", "AZ", NULL},
    [REGEX_WORD] = {"word", "09AZ__az", NULL},
    [REGEX_ASCII] = {"ascii", "\x01\x7f", NULL},
    [REGEX_BLANK] = {"blank", "\t\t  ", NULL},
    [REGEX_CNTRL] = {"cntrl", "\x01\x1f\x7f\x7f", NULL},
    [REGEX_XDIGIT] = {"xdigit", "09AFaf", NULL},
};

bool regex_class_find(slice name, enum regex_class *out)
{
    for (*out = 0; *out < ARRAY_LEN(classes); (*out)++)
        if (slice_eq_cstr(name, classes[*out].name))
            return true;
    return false;
}

static const char *ascii_members(struct regex_flags flags, enum regex_class class)
{
    return flags.icu && !flags.ascii && classes[class].icu_members != NULL
               ? classes[class].icu_members
               : classes[class].members;
}

static bool libc_has(enum regex_class class, UChar32 c)
{
    uint32_t category = U_GET_GC_MASK(c);

    switch (class) {
    case REGEX_DIGIT:
        return false;
    case REGEX_GRAPH:
        return libc_has(REGEX_PRINT, c) && !libc_has(REGEX_SPACE, c);
    case REGEX_LOWER:
        return u_isULowercase(c) || u_toupper(c) != c;
    case REGEX_PRINT:
        return (category & (U_GC_CN_MASK | U_GC_CC_MASK | U_GC_ZL_MASK | U_GC_ZP_MASK)) == 0;
    case REGEX_PUNCT:
        return libc_has(REGEX_GRAPH, c) && !libc_has(REGEX_ALPHA, c);
    case REGEX_SPACE:
        return u_isWhitespace(c); /* without the no-break spaces */
    case REGEX_UPPER:
        return u_isUUppercase(c) || u_tolower(c) != c;
    default: /* the digits of other scripts count as letters */
        return u_isUAlphabetic(c) || category == U_GC_ND_MASK;
    }
}

bool regex_class_has(struct regex_flags flags, enum regex_class class, uint32_t c)
{
    static UBool (*const of_icu[])(UChar32) = {
        [REGEX_ALNUM] = u_isalnum, [REGEX_ALPHA] = u_isalpha, [REGEX_DIGIT] = u_isdigit,
        [REGEX_GRAPH] = u_isgraph, [REGEX_LOWER] = u_islower, [REGEX_PRINT] = u_isprint,
        [REGEX_PUNCT] = u_ispunct, [REGEX_SPACE] = u_isspace, [REGEX_UPPER] = u_isupper,
        [REGEX_WORD] = u_isalnum};

    ASSERT(class < ARRAY_LEN(of_icu));
    if (c >= REGEX_WIDE_FIRST)
        return !flags.ascii &&
               (flags.icu ? of_icu[class]((UChar32)c) != 0 : libc_has(class, (UChar32)c));
    for (const char *pair = ascii_members(flags, class); *pair != '\0'; pair += 2)
        if (c >= (uint8_t)pair[0] && c <= (uint8_t)pair[1])
            return true;
    return false;
}

static bool has_case(struct regex_flags flags, uint32_t c)
{
    return c < REGEX_WIDE_FIRST || (!flags.ascii && c <= REGEX_WIDE_LAST);
}

uint32_t regex_to_lower(struct regex_flags flags, uint32_t c)
{
    return has_case(flags, c) ? (uint32_t)u_tolower((UChar32)c) : c;
}

uint32_t regex_to_upper(struct regex_flags flags, uint32_t c)
{
    return has_case(flags, c) ? (uint32_t)u_toupper((UChar32)c) : c;
}

uint32_t regex_character_of(struct regex_flags flags, uint32_t number)
{
    if (!flags.bytes || number < REGEX_WIDE_FIRST)
        return number;
    return number <= 0xff ? SQL_ASCII_OFFSET + number
                          : MAX(number, (uint32_t)SQL_ASCII_OFFSET + 0x100);
}

void regex_set_add(struct arena *a, struct regex_set *s, uint32_t first, uint32_t last)
{
    for (uint32_t word = first / 64; word < ARRAY_LEN(s->ascii) && word <= last / 64; word++) {
        uint32_t low = MAX(first, word * 64) % 64, high = MIN(last, word * 64 + 63) % 64;

        s->ascii[word] |= UINT64_MAX << low & UINT64_MAX >> (63 - high);
    }
    first = MAX(first, (uint32_t)REGEX_WIDE_FIRST);
    last = MIN(last, (uint32_t)REGEX_WIDE_LAST);
    if (first > last)
        return;
    if (s->range_count > 0 && s->ranges[s->range_count - 1].last + 1 == first) {
        s->ranges[s->range_count - 1].last = last;
        return;
    }
    ARENA_GROW(a, s->ranges, s->range_count, s->range_capacity);
    s->ranges[s->range_count++] = (struct regex_range){first, last};
}

void regex_set_add_class(struct arena *a, struct regex_set *s, struct regex_flags flags,
                         enum regex_class class, bool is_complement)
{
    struct regex_set members = {0};

    if (flags.ignore_case && (class == REGEX_LOWER || class == REGEX_UPPER))
        class = REGEX_ALPHA;
    for (const char *pair = ascii_members(flags, class); *pair != '\0'; pair += 2)
        regex_set_add(a, &members, (uint8_t)pair[0], (uint8_t)pair[1]);
    for (size_t i = 0; i < ARRAY_LEN(s->ascii); i++)
        s->ascii[i] |= is_complement ? ~members.ascii[i] : members.ascii[i];
    if (class <= REGEX_WORD && !flags.ascii && (class != REGEX_DIGIT || flags.icu))
        *(is_complement ? &s->complements : &s->classes) |= (uint16_t)BIT(class);
    else if (is_complement)
        regex_set_add(a, s, REGEX_WIDE_FIRST, REGEX_WIDE_LAST);
    else if (class == REGEX_CNTRL)
        regex_set_add(a, s, regex_character_of(flags, 0x80), regex_character_of(flags, 0x9f));
}

void regex_set_negate(struct regex_set *s)
{
    s->ascii[0] = ~s->ascii[0];
    s->ascii[1] = ~s->ascii[1];
    s->is_negated = true;
}

bool regex_set_has_wide(const struct regex_set *s, struct regex_flags flags, uint32_t c)
{
    for (size_t i = 0; i < s->range_count; i++)
        if (c >= s->ranges[i].first && c <= s->ranges[i].last)
            return !s->is_negated;
    for (unsigned left = s->classes | s->complements; left != 0; left &= left - 1) {
        enum regex_class class = (enum regex_class)__builtin_ctz(left);

        if ((regex_class_has(flags, class, c) ? s->classes : s->complements) & BIT(class))
            return !s->is_negated;
    }
    return s->is_negated;
}

size_t regex_set_list(const struct regex_set *s, uint32_t *out, size_t max)
{
    size_t count = 0;

    if (s->is_negated || s->classes != 0 || s->complements != 0)
        return SIZE_MAX;
    for (uint32_t word = 0; word < ARRAY_LEN(s->ascii); word++) {
        for (uint64_t left = s->ascii[word]; left != 0; left &= left - 1) {
            if (count == max)
                return SIZE_MAX;
            out[count++] = word * 64 + (uint32_t)__builtin_ctzll(left);
        }
    }
    for (size_t i = 0; i < s->range_count; i++) {
        for (uint32_t c = s->ranges[i].first; c <= s->ranges[i].last; c++) {
            if (count == max)
                return SIZE_MAX;
            out[count++] = c;
        }
    }
    return count;
}
