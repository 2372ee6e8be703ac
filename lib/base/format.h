/* lib/base/format.h: parsing and printing of human-readable sizes and durations, such as "64MiB"
 * and "250ms", and the strings of JSON. */
#ifndef LINERA_BASE_FORMAT_H
#define LINERA_BASE_FORMAT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/codec.h"
#include "base/status.h"

/* Parse a number with an optional fraction and a case-insensitive unit: B (or none), KiB, MiB, GiB,
 * TiB, or kB, MB, GB, TB in powers of 1,000. INVALID_PARAMETER_VALUE describes the valid forms. */
status format_parse_size(slice text, uint64_t *out) MUST_CHECK;
/* us, ms, s, min, h, d; the unit is required unless the number is 0. */
status format_parse_duration_us(slice text, uint64_t *out) MUST_CHECK;

/* The largest unit that gives a number of at least 1, with up to one decimal: "1.5 MiB", "250 ms".
 */
void format_size(struct buf *b, uint64_t size);
void format_duration_us(struct buf *b, uint64_t us);
/* Print microseconds since 1970 in RFC 3339 format: "2026-01-31T12:00:00.000000Z". */
void format_time_us(struct buf *b, uint64_t us);

/* ---- JSON ---- */

/* The position of the first byte from `at` on that a JSON string must escape, or the size if there
 * is none. */
static inline size_t json_plain_run_end(slice s, size_t at)
{
    const uint64_t ones = UINT64_C(0x0101010101010101);

    /* Eight bytes at a time: a subtraction borrows in each byte that is below the subtrahend. */
    for (; at + 8 <= s.size; at += 8) {
        uint64_t w = get_u64le(s.data + at);
        uint64_t hits =
            ((w - ones * 0x20) | ((w ^ (ones * '"')) - ones) | ((w ^ (ones * '\\')) - ones)) & ~w &
            (ones * 0x80);

        if (hits != 0)
            return at + (size_t)__builtin_ctzll(hits) / 8;
    }
    while (at < s.size && (uint8_t)s.data[at] >= 0x20 && s.data[at] != '"' && s.data[at] != '\\')
        at++;
    return at;
}

/* Append a text as a JSON string, with PostgreSQL's escapes. */
void json_quote(slice text, struct buf *out);
/* The same for any bytes that may reach a terminal or a log: it also escapes DEL and the C1
 * controls, and replaces each byte that is not UTF-8 by U+FFFD. */
void json_quote_printable(slice bytes, struct buf *out);
/* Likewise, but only the first character, without quotes. It is taken off *bytes. */
void json_put_printable(slice *bytes, struct buf *out);

#endif
