/* lib/sql/types/text/encoding.h: character set conversion for clients and files. Inside the server
 * all text is UTF-8. The C library's iconv does the conversion. ASCII is identical in all supported
 * encodings. */
#ifndef LINERA_SQL_TYPES_TEXT_ENCODING_H
#define LINERA_SQL_TYPES_TEXT_ENCODING_H

#include "base/buf.h"
#include "base/status.h"

enum { ENCODING_SQL_ASCII = 0, ENCODING_UTF8 = 6 }; /* numbers */

struct encoding {
    const char *name;     /* PostgreSQL's */
    const char *aliases;  /* "|a|b|", in lower case and without punctuation */
    const char *charset;  /* iconv's name; NULL: no conversion */
    int         number;   /* PostgreSQL's */
    int         size_max; /* maximum bytes per character */
};

/* The lookup ignores case and everything but letters and digits. Returns NULL if the name is
 * unknown. */
const struct encoding *encoding_by_name(slice name);
const struct encoding *encoding_by_number(int64_t number);

/* Converts between UTF-8 and one encoding. A zeroed recoder is off. */
struct recoder {
    const struct encoding *encoding; /* NULL: no conversion */
    void                  *to_utf8, *from_utf8;
    uint16_t high[128]; /* single-byte encodings: code points of bytes 128-255; 0: unmapped */
};

/* Fails with FEATURE_NOT_SUPPORTED, leaving `r` unchanged, if the system cannot convert the
 * encoding. */
status recoder_set(struct recoder *r, const struct encoding *e) MUST_CHECK;
/* For an SQL_ASCII database: widen and narrow bytes (sql_ascii.h) instead of converting them. They
 * must be valid in `e`. */
void   recoder_keep_bytes(struct recoder *r, const struct encoding *e);
void   recoder_deinit(struct recoder *r);

static inline bool recoder_is_on(const struct recoder *r)
{
    return r != NULL && r->encoding != NULL;
}

static inline bool recoder_keeps_bytes(const struct recoder *r)
{
    return recoder_is_on(r) && r->to_utf8 == NULL;
}

enum recode_direction { RECODE_IN, RECODE_OUT }; /* to UTF-8, from UTF-8 */

/* The remaining functions require a recoder that is on. All append to `out`, which must not contain
 * the input. They fail with CHARACTER_NOT_IN_REPERTOIRE (22021) or UNTRANSLATABLE_CHARACTER
 * (22P05). One that keeps bytes fails with FEATURE_NOT_SUPPORTED for what it cannot validate. */
status recode(const struct recoder *r, enum recode_direction d, slice text, struct buf *out)
    MUST_CHECK;
/* Convert one chunk of a stream. *text is set to the remainder: an incomplete character, or the
 * input that failed. */
status recode_chunk(const struct recoder *r, slice *text, struct buf *out) MUST_CHECK;
/* Convert the strings inside the binary form of a value. */
status recode_binary(const struct recoder *r, enum recode_direction d, uint32_t type, slice value,
                     struct buf *out) MUST_CHECK;
/* For messages: convert from UTF-8, replacing unconvertible characters with "?". */
void   recode_leniently(const struct recoder *r, slice text, struct buf *out);
/* Convert the contents of `b` from offset `at` from UTF-8. They are text, or the binary form of
 * `type` if that is set. */
status recode_tail(const struct recoder *r, uint32_t type, struct buf *b, size_t at) MUST_CHECK;

#endif
