/* lib/base/text_file.h: reads text that people write by hand, such as configuration and key files.
 * Editors and web pages add byte-order marks, other line ends and invisible characters. */
#ifndef LINERA_BASE_TEXT_FILE_H
#define LINERA_BASE_TEXT_FILE_H

#include "base/status.h"
#include "base/utf8.h"

/* The text without the UTF-8 byte-order mark at its start, if it has one. */
static inline slice text_file_body(slice text)
{
    return slice_from(text, slice_starts_with(text, SLICE_LIT("\xef\xbb\xbf")) ? 3 : 0);
}

/* CONFIG_ERROR: the text is binary, or in UTF-16 or UTF-32. */
static inline status text_file_check_narrow(slice text)
{
    if (slice_starts_with(text, SLICE_LIT("\xff\xfe")) ||
        slice_starts_with(text, SLICE_LIT("\xfe\xff")) ||
        (text.size > 0 && memchr(text.data, '\0', text.size) != NULL))
        return status_new(ST_CONFIG_ERROR, "the file is binary or in UTF-16; save it as UTF-8");
    return STATUS_OK;
}

/* Take the next line, and its end, off *rest. Whatever an editor shows as a line end is one: LF,
 * CRLF, CR, and Unicode's NEL, LS and PS. Otherwise a comment would hide the lines after it. */
static inline slice text_file_take_line(slice *rest)
{
    static const char *const ends[] = {"\r\n",     "\n",           "\r",
                                       "\xc2\x85", "\xe2\x80\xa8", "\xe2\x80\xa9"};
    slice                    all = *rest;

    for (; rest->size > 0; *rest = slice_from(*rest, 1)) {
        for (size_t i = 0; i < ARRAY_LEN(ends); i++) {
            if (slice_starts_with(*rest, slice_cstr(ends[i]))) {
                all.size -= rest->size;
                *rest = slice_from(*rest, strlen(ends[i]));
                return all;
            }
        }
    }
    return all;
}

/* What `c` is, if a reader would overlook it or take it for a blank; else NULL. */
static inline const char *text_file_invisible_kind(uint32_t c)
{
    if (c == 0xa0 || c == 0x2007 || c == 0x202f)
        return "a no-break space";
    if (c == 0x1680 || (c >= 0x2000 && c <= 0x200a) || c == 0x205f || c == 0x3000)
        return "a typographic space";
    if ((c < ' ' && c != '\t') || (c >= 0x7f && c < 0xa0) || c == 0xad || c == 0x61c ||
        (c >= 0x200b && c <= 0x200f) || (c >= 0x2028 && c <= 0x202e) ||
        (c >= 0x2060 && c <= 0x206f) || c == 0xfeff)
        return "an invisible character";
    return NULL;
}

/* Check that an unquoted name or value is what it appears to be. CONFIG_ERROR names the character,
 * and does not quote the text, which may be a secret. */
static inline status text_file_check_word(slice word)
{
    for (bool is_first = true; word.size > 0; is_first = false) {
        const char *kind;
        uint32_t    c;

        if (!utf8_take(&word, &c))
            return status_new(ST_CONFIG_ERROR, "byte 0x%02x is not UTF-8; save the file as UTF-8",
                              (uint8_t)word.data[0]);
        kind = is_first && ((c >= 0x2018 && c <= 0x201f) || c == 0xab || c == 0xbb)
                   ? "a typographic quote"
                   : text_file_invisible_kind(c);
        if (kind != NULL)
            return status_new(ST_CONFIG_ERROR, "found %s (U+%04X); remove it, or retype the line",
                              kind, (unsigned)c);
    }
    return STATUS_OK;
}

#endif
