/* lib/base/ascii.h: locale-independent character classes. Bytes of non-ASCII characters belong to
 * no class. */
#ifndef LINERA_BASE_ASCII_H
#define LINERA_BASE_ASCII_H

#include <stdbool.h>
#include <strings.h>

#include "base/slice.h"

static inline bool ascii_is_digit(char c)
{
    return c >= '0' && c <= '9';
}

static inline bool ascii_is_letter(char c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
}

static inline bool ascii_is_word(char c)
{
    return ascii_is_letter(c) || ascii_is_digit(c) || c == '_';
}

/* Blank, tab, line feed, vertical tab, form feed, carriage return. */
static inline bool ascii_is_space(char c)
{
    return c == ' ' || (c >= '\t' && c <= '\r');
}

/* The value of a hexadecimal digit, or -1 for any other character. */
static inline int ascii_hex_value(char c)
{
    if (ascii_is_digit(c))
        return c - '0';
    if (c >= 'a' && c <= 'f')
        return c - 'a' + 10;
    return c >= 'A' && c <= 'F' ? c - 'A' + 10 : -1;
}

static inline char ascii_to_upper(char c)
{
    return c >= 'a' && c <= 'z' ? (char)(c - ('a' - 'A')) : c;
}

static inline char ascii_to_lower(char c)
{
    return c >= 'A' && c <= 'Z' ? (char)(c + ('a' - 'A')) : c;
}

/* Strip leading white space. */
static inline slice ascii_skip_space(slice text)
{
    while (text.size > 0 && ascii_is_space(text.data[0]))
        text = slice_from(text, 1);
    return text;
}

/* Strip leading and trailing white space. */
static inline slice ascii_trim(slice text)
{
    text = ascii_skip_space(text);
    while (text.size > 0 && ascii_is_space(text.data[text.size - 1]))
        text.size--;
    return text;
}

static inline bool ascii_eq_any_case(slice text, const char *word)
{
    return text.size == strlen(word) && strncasecmp(text.data, word, text.size) == 0;
}

#endif
