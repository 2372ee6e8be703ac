/* lib/sql/types/encoding.h: the encodings of clients and files. Inside the server all text is
 * UTF-8. The C library converts; ASCII is the same in all of them. */
#ifndef LINERA_SQL_TYPES_ENCODING_H
#define LINERA_SQL_TYPES_ENCODING_H

#include "base/buf.h"
#include "base/status.h"

struct encoding {
    const char *name;     /* PostgreSQL's */
    const char *aliases;  /* "|a|b|", in lower case and without punctuation */
    const char *charset;  /* of iconv; NULL: nothing is converted */
    int         number;   /* PostgreSQL's */
    int         size_max; /* of a character */
};

/* Only letters and digits count, in any case. NULL: there is none. */
const struct encoding *encoding_by_name(slice name);
const struct encoding *encoding_by_number(int64_t number);

/* Between UTF-8 and one encoding. Zeroed, it converts nothing. */
struct recoder {
    const struct encoding *encoding; /* NULL: nothing is converted */
    void                  *to_utf8, *from_utf8;
    uint16_t high[128]; /* of an encoding of single bytes: those above ASCII; 0: no character */
};

/* FEATURE_NOT_SUPPORTED: the system cannot convert it; `r` is unchanged. */
status recoder_set(struct recoder *r, const struct encoding *e) MUST_CHECK;
void   recoder_deinit(struct recoder *r);

static inline bool recoder_is_on(const struct recoder *r)
{
    return r != NULL && r->encoding != NULL;
}

enum recode_direction { RECODE_IN, RECODE_OUT }; /* to UTF-8, from UTF-8 */

/* The rest is for a recoder that is on. All append to `out`, which must not hold the input.
 * CHARACTER_NOT_IN_REPERTOIRE (22021), UNTRANSLATABLE_CHARACTER (22P05). */
status recode(const struct recoder *r, enum recode_direction d, slice text, struct buf *out)
    MUST_CHECK;
/* A piece of a stream. *text becomes what is left: the start of a character, or what has failed. */
status recode_piece(const struct recoder *r, slice *text, struct buf *out) MUST_CHECK;
/* The texts within the binary form of a value. */
status recode_binary(const struct recoder *r, enum recode_direction d, uint32_t type, slice value,
                     struct buf *out) MUST_CHECK;
/* For messages: what cannot be converted from UTF-8 becomes "?". */
void   recode_leniently(const struct recoder *r, slice text, struct buf *out);
/* Convert what `b` holds from `at` on from UTF-8: text, or with `type` a binary form. */
status recode_tail(const struct recoder *r, uint32_t type, struct buf *b, size_t at) MUST_CHECK;

#endif
