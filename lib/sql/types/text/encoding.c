#include "sql/types/text/encoding.h"

#include <ctype.h>
#include <errno.h>
#include <iconv.h>
#include <stdio.h>

#include "base/codec.h"
#include "base/utf8.h"
#include "sql/types/text/sql_ascii.h"
#include "sql/types/text/string.h"
#include "sql/types/type.h"

static const struct encoding encodings[] = {
    {"SQL_ASCII", "|sqlascii|", NULL, 0, 1},
    {"EUC_JP", "|eucjp|", "EUC-JP-MS", 1, 3},
    {"EUC_CN", "|euccn|", "EUC-CN", 2, 3},
    {"EUC_KR", "|euckr|", "EUC-KR", 3, 3},
    {"EUC_TW", "|euctw|", "EUC-TW", 4, 4},
    {"EUC_JIS_2004", "|eucjis2004|", "EUC-JISX0213", 5, 3},
    {"UTF8", "|utf8|unicode|", NULL, 6, 4},
    {"LATIN1", "|latin1|iso88591|", "ISO-8859-1", 8, 1},
    {"LATIN2", "|latin2|iso88592|", "ISO-8859-2", 9, 1},
    {"LATIN3", "|latin3|iso88593|", "ISO-8859-3", 10, 1},
    {"LATIN4", "|latin4|iso88594|", "ISO-8859-4", 11, 1},
    {"LATIN5", "|latin5|iso88599|", "ISO-8859-9", 12, 1},
    {"LATIN6", "|latin6|iso885910|", "ISO-8859-10", 13, 1},
    {"LATIN7", "|latin7|iso885913|", "ISO-8859-13", 14, 1},
    {"LATIN8", "|latin8|iso885914|", "ISO-8859-14", 15, 1},
    {"LATIN9", "|latin9|iso885915|", "ISO-8859-15", 16, 1},
    {"LATIN10", "|latin10|iso885916|", "ISO-8859-16", 17, 1},
    {"WIN1256", "|win1256|windows1256|", "CP1256", 18, 1},
    {"WIN1258", "|win1258|windows1258|abc|tcvn|tcvn5712|vscii|", "CP1258", 19, 1},
    {"WIN866", "|win866|windows866|alt|", "CP866", 20, 1},
    {"WIN874", "|win874|windows874|", "CP874", 21, 1},
    {"KOI8R", "|koi8r|koi8|", "KOI8-R", 22, 1},
    {"WIN1251", "|win1251|windows1251|win|", "CP1251", 23, 1},
    {"WIN1252", "|win1252|windows1252|", "CP1252", 24, 1},
    {"ISO_8859_5", "|iso88595|", "ISO-8859-5", 25, 1},
    {"ISO_8859_6", "|iso88596|", "ISO-8859-6", 26, 1},
    {"ISO_8859_7", "|iso88597|", "ISO-8859-7", 27, 1},
    {"ISO_8859_8", "|iso88598|", "ISO-8859-8", 28, 1},
    {"WIN1250", "|win1250|windows1250|", "CP1250", 29, 1},
    {"WIN1253", "|win1253|windows1253|", "CP1253", 30, 1},
    {"WIN1254", "|win1254|windows1254|", "CP1254", 31, 1},
    {"WIN1255", "|win1255|windows1255|", "CP1255", 32, 1},
    {"WIN1257", "|win1257|windows1257|", "CP1257", 33, 1},
    {"KOI8U", "|koi8u|", "KOI8-U", 34, 1},
    {"SJIS", "|sjis|shiftjis|mskanji|win932|windows932|", "CP932", 35, 2},
    {"BIG5", "|big5|win950|windows950|", "BIG5", 36, 2},
    {"GBK", "|gbk|win936|windows936|", "GBK", 37, 2},
    {"UHC", "|uhc|win949|windows949|", "CP949", 38, 2},
    {"GB18030", "|gb18030|", "GB18030", 39, 4},
};

const struct encoding *encoding_by_name(slice name)
{
    char   key[24] = "|";
    size_t size = 1;

    for (size_t i = 0; i < name.size && size + 2 < sizeof key; i++)
        if (isalnum((uint8_t)name.data[i]) && (uint8_t)name.data[i] < 0x80)
            key[size++] = (char)tolower((uint8_t)name.data[i]);
    key[size] = '|';
    for (size_t i = 0; i < ARRAY_LEN(encodings); i++)
        if (strstr(encodings[i].aliases, key) != NULL)
            return &encodings[i];
    return NULL;
}

const struct encoding *encoding_by_number(int64_t number)
{
    for (size_t i = 0; i < ARRAY_LEN(encodings); i++)
        if (encodings[i].number == number)
            return &encodings[i];
    return NULL;
}

/* ---- recoders ---- */

static void *converter_open(const char *to, const char *from)
{
    iconv_t cd = iconv_open(to, from);

    return (intptr_t)cd == -1 ? NULL : cd;
}

void recoder_deinit(struct recoder *r)
{
    if (r->to_utf8 != NULL)
        iconv_close(r->to_utf8);
    if (r->from_utf8 != NULL)
        iconv_close(r->from_utf8);
    *r = (struct recoder){0};
}

/* iconv composes and decomposes the letters and accents of WIN1255 and WIN1258. PostgreSQL maps
 * each byte separately. */
static void build_byte_table(struct recoder *r)
{
    for (size_t i = 0; i < ARRAY_LEN(r->high); i++) {
        char     byte = (char)(0x80 + i), text[UTF8_SIZE_MAX], *from = &byte, *to = text;
        size_t   left = 1, available = sizeof text;
        uint32_t c = 0;

        (void)iconv(r->to_utf8, &from, &left, &to, &available);
        (void)iconv(r->to_utf8, NULL, NULL, &to, &available);
        (void)utf8_take(&(slice){text, sizeof text - available}, &c);
        r->high[i] = (uint16_t)c;
    }
}

status recoder_set(struct recoder *r, const struct encoding *e)
{
    struct recoder next = {0};

    if (e == r->encoding)
        return STATUS_OK;
    if (e->charset != NULL) {
        next = (struct recoder){.encoding = e,
                                .to_utf8 = converter_open("UTF-8", e->charset),
                                .from_utf8 = converter_open(e->charset, "UTF-8")};
        if (next.to_utf8 == NULL || next.from_utf8 == NULL) {
            recoder_deinit(&next);
            return status_new(ST_FEATURE_NOT_SUPPORTED,
                              "conversion between %s and UTF8 is not supported on this system",
                              e->name);
        }
        if (e->size_max == 1)
            build_byte_table(&next);
    }
    recoder_deinit(r);
    *r = next;
    return STATUS_OK;
}

void recoder_keep_bytes(struct recoder *r, const struct encoding *e)
{
    recoder_deinit(r);
    r->encoding = e;
}

/* ---- text of an SQL_ASCII database ---- */

/* The size of the prefix that may pass between the database and the encoding. */
static size_t valid_size(const struct encoding *e, slice bytes)
{
    size_t size = 0;

    if (e->size_max == 1)
        return bytes.size;
    if (e->number == ENCODING_UTF8)
        return utf8_is_valid(bytes, &size) ? bytes.size : size;
    while (size < bytes.size && (uint8_t)bytes.data[size] < 0x80)
        size++;
    return size;
}

static status invalid_bytes(const struct encoding *e, slice rest)
{
    if (e->number == ENCODING_UTF8)
        return string_check(utf8_first_character(rest));
    return status_new(ST_FEATURE_NOT_SUPPORTED,
                      "non-ASCII bytes in encoding %s are not supported in an SQL_ASCII database",
                      e->name);
}

/* If `is_chunk`, an incomplete character at the end stays in *bytes. */
static status widen(const struct encoding *e, slice *bytes, bool is_chunk, struct buf *out)
{
    size_t size = valid_size(e, *bytes);

    sql_ascii_widen(slice_make(bytes->data, size), out);
    *bytes = slice_from(*bytes, size);
    if (bytes->size == 0 || (is_chunk && e->number == ENCODING_UTF8 &&
                             utf8_size_of_first((uint8_t)bytes->data[0]) > bytes->size))
        return STATUS_OK;
    return invalid_bytes(e, *bytes);
}

static status narrow(const struct encoding *e, slice text, bool is_lenient, struct buf *out)
{
    size_t at = out->size;

    sql_ascii_narrow(text, out);
    while (!out->is_lossy && (at += valid_size(e, slice_from(buf_slice(out), at))) < out->size) {
        if (!is_lenient)
            return invalid_bytes(e, slice_from(buf_slice(out), at));
        out->data[at] = '?';
    }
    return STATUS_OK;
}

/* ---- text ---- */

static int bytes_to_utf8(const struct recoder *r, slice *text, struct buf *out)
{
    for (; text->size > 0; *text = slice_from(*text, 1)) {
        uint8_t byte = (uint8_t)text->data[0];

        if (byte >= 0x80 && r->high[byte - 0x80] == 0)
            return EILSEQ;
        buf_advance(out, utf8_put(buf_reserve(out, UTF8_SIZE_MAX),
                                  byte < 0x80 ? byte : r->high[byte - 0x80]));
        mem_account_step(out->account, text->size);
    }
    return 0;
}

/* -1: the encoding lacks the character. */
static int byte_of(const struct recoder *r, uint32_t c)
{
    if (c < 0x80 || (c <= 0xff && r->high[c - 0x80] == c))
        return (int)c;
    for (int i = 0; i < 0x80; i++)
        if (r->high[i] == c)
            return 0x80 + i;
    return -1;
}

static int bytes_from_utf8(const struct recoder *r, slice *text, struct buf *out)
{
    for (size_t i = 0; text->size > 0; i++) {
        slice    rest = *text;
        uint32_t c;
        int      byte = utf8_take(&rest, &c) ? byte_of(r, c) : -1;

        if (byte < 0)
            return EILSEQ;
        buf_put_u8(out, (uint8_t)byte);
        *text = rest;
        mem_account_step(out->account, i);
    }
    return 0;
}

/* Some converters buffer a letter in case an accent follows, so each chunk ends with a flush. */
static int by_iconv(iconv_t cd, slice *text, struct buf *out)
{
    enum { CHUNK_SIZE = 4096 };
    char chunk[CHUNK_SIZE];
    int  error;

    do {
        char  *from, *to = chunk;
        size_t available = sizeof chunk - 2 * UTF8_SIZE_MAX;

        memcpy(&from, &text->data, sizeof from); /* iconv() only reads it */
        error = text->size > 0 && iconv(cd, &from, &text->size, &to, &available) == (size_t)-1
                    ? errno
                    : 0;
        text->data = from;
        available += 2 * UTF8_SIZE_MAX;
        (void)iconv(cd, NULL, NULL, &to, &available);
        buf_append(out, chunk, (size_t)(to - chunk));
        if (error == E2BIG)
            mem_account_yield(out->account);
    } while (error == E2BIG);
    return error;
}

/* The number of bytes before the first tag character (U+E0000 to U+E007F). */
static size_t before_tag(slice text)
{
    size_t at = 0;

    for (const char *found;
         text.size - at >= 3 &&
         (found = memmem(text.data + at, text.size - at - 1, "\xf3\xa0", 2)) != NULL;
         at++) {
        at = (size_t)(found - text.data);
        if ((uint8_t)found[2] <= 0x81)
            return at;
    }
    return text.size;
}

/* Convert and consume as much of *text as possible. Returns 0, EILSEQ, or EINVAL if the text ends
 * within a character. */
static int convert(const struct recoder *r, enum recode_direction d, slice *text, struct buf *out)
{
    slice  head = *text;
    size_t size;
    int    error;

    if (r->encoding->size_max == 1)
        return d == RECODE_IN ? bytes_to_utf8(r, text, out) : bytes_from_utf8(r, text, out);
    if (d == RECODE_IN)
        return by_iconv(r->to_utf8, text, out);
    /* iconv drops tags without an error. Only GB18030 has them. */
    size = head.size = strcmp(r->encoding->name, "GB18030") == 0 ? text->size : before_tag(*text);
    error = by_iconv(r->from_utf8, &head, out);
    *text = slice_from(*text, size - head.size);
    return error == 0 && text->size > 0 ? EILSEQ : error;
}

static status not_converted(const struct recoder *r, enum recode_direction d, slice rest)
{
    const char *name = r->encoding->name;
    size_t      size = d == RECODE_OUT ? utf8_first_character(rest).size
                                       : MIN(rest.size, MIN((size_t)r->encoding->size_max, (size_t)2));
    char        bytes[UTF8_SIZE_MAX * 5 + 1];

    for (size_t i = 0; i < size; i++)
        snprintf(bytes + i * 5, 6, " 0x%02x", (uint8_t)rest.data[i]);
    if (d == RECODE_IN && r->encoding->size_max > 1)
        return status_new(ST_CHARACTER_NOT_IN_REPERTOIRE,
                          "invalid byte sequence for encoding \"%s\":%s", name, bytes);
    return status_new(ST_UNTRANSLATABLE_CHARACTER,
                      "character with byte sequence%s in encoding \"%s\" has no equivalent in "
                      "encoding \"%s\"",
                      bytes, d == RECODE_IN ? name : "UTF8", d == RECODE_IN ? "UTF8" : name);
}

status recode(const struct recoder *r, enum recode_direction d, slice text, struct buf *out)
{
    if (recoder_keeps_bytes(r))
        return d == RECODE_IN ? widen(r->encoding, &text, false, out)
                              : narrow(r->encoding, text, false, out);
    return convert(r, d, &text, out) == 0 ? STATUS_OK : not_converted(r, d, text);
}

status recode_chunk(const struct recoder *r, slice *text, struct buf *out)
{
    if (recoder_keeps_bytes(r))
        return widen(r->encoding, text, true, out);
    return convert(r, RECODE_IN, text, out) == EILSEQ ? not_converted(r, RECODE_IN, *text)
                                                      : STATUS_OK;
}

void recode_leniently(const struct recoder *r, slice text, struct buf *out)
{
    if (recoder_keeps_bytes(r)) {
        st_clear(narrow(r->encoding, text, true, out));
        return;
    }
    while (convert(r, RECODE_OUT, &text, out) != 0) {
        buf_put_u8(out, '?');
        text = slice_from(text, utf8_first_character(text).size);
    }
}

/* ---- binary forms ---- */

static bool is_sent_as_text(const struct type *t)
{
    return t != NULL && (t->category == 'S' || t->category == 'E' || t->oid == OID_UNKNOWN ||
                         t->oid == OID_JSON || t->oid == OID_JSONB);
}

/* Malformed input is passed through unchanged, so that the type rejects it. The same applies to
 * input that nests more deeply than types may. */
enum { NESTING_MAX = 256 };

struct recoding {
    const struct recoder *recoder;
    enum recode_direction direction;
    struct buf           *out;
    int                   depth;
};

typedef status        recode_part_fn(struct recoding *x, const struct type *t, slice value);
static recode_part_fn recode_value;

/* A header of `head_size` bytes is followed by size-prefixed parts. If `t` is NULL, each part also
 * begins with its type. */
static status recode_parts(struct recoding *x, size_t head_size, recode_part_fn *fn,
                           const struct type *t, slice value)
{
    size_t prefix_size = t != NULL ? 4 : 8;
    slice  head = SLICE_EMPTY, prefix, part;

    (void)take_bytes(&value, head_size, &head);
    buf_append_slice(x->out, head);
    while (head.size > 0 && take_bytes(&value, prefix_size, &prefix)) {
        size_t start = x->out->size + prefix_size;

        buf_append_slice(x->out, prefix);
        if (!take_bytes(&value, get_u32be(prefix.data + prefix_size - 4), &part))
            continue; /* a null */
        TRY_RETURN(fn(x, t != NULL ? t : type_by_oid(get_u32be(prefix.data)), part));
        if (!x->out->is_lossy)
            put_u32be(x->out->data + start - 4, (uint32_t)(x->out->size - start));
    }
    buf_append_slice(x->out, value);
    return STATUS_OK;
}

static status recode_range(struct recoding *x, const struct type *t, slice value)
{
    return recode_parts(x, 1, recode_value, type_by_oid(t->subtype_oid), value);
}

/* The remaining types that contain text. Other recoders leave it as UTF-8. */
static status keep_bytes_of(struct recoding *x, const struct type *t, slice value)
{
    if (strcmp(t->name, "hstore") == 0)
        return recode_parts(x, 4, recode_value, type_by_oid(OID_TEXT), value);
    if (t->oid == OID_CSTRING || strcmp(t->name, "xml") == 0 || strcmp(t->name, "jsonpath") == 0)
        return recode(x->recoder, x->direction, value, x->out);
    if ((strcmp(t->name, "tsvector") == 0 || strcmp(t->name, "tsquery") == 0) &&
        sql_ascii_has_high_bytes(value))
        return status_new(ST_FEATURE_NOT_SUPPORTED,
                          "the binary format of this %s is not supported in encoding SQL_ASCII",
                          t->name);
    buf_append_slice(x->out, value);
    return STATUS_OK;
}

static status recode_nested(struct recoding *x, const struct type *t, slice value)
{
    if (t->kind == TYPE_DOMAIN)
        return recode_value(x, type_by_oid(t->base_oid), value);
    if (t->kind == TYPE_COMPOSITE || t->oid == OID_RECORD)
        return recode_parts(x, 4, recode_value, NULL, value);
    if (t->subtype_oid != 0)
        return t->kind == TYPE_MULTIRANGE ? recode_parts(x, 4, recode_range, t, value)
                                          : recode_range(x, t, value);
    if (t->element_oid != 0 && value.size >= 12)
        return recode_parts(x, 12 + 8 * (size_t)get_u32be(value.data), recode_value,
                            type_by_oid(t->element_oid), value);
    if (recoder_keeps_bytes(x->recoder))
        return keep_bytes_of(x, t, value);
    buf_append_slice(x->out, value);
    return STATUS_OK;
}

static status recode_value(struct recoding *x, const struct type *t, slice value)
{
    status st;

    if (is_sent_as_text(t))
        return recode(x->recoder, x->direction, value, x->out);
    if (t == NULL || x->depth == NESTING_MAX) {
        buf_append_slice(x->out, value);
        return STATUS_OK;
    }
    x->depth++;
    st = recode_nested(x, t, value);
    x->depth--;
    return st;
}

status recode_binary(const struct recoder *r, enum recode_direction d, uint32_t type, slice value,
                     struct buf *out)
{
    return recode_value(&(struct recoding){r, d, out, 0}, type_by_oid(type), value);
}

status recode_tail(const struct recoder *r, uint32_t type, struct buf *b, size_t at)
{
    SCOPED(buf) struct buf copy = {.heap = b->heap};
    size_t                 ascii = at;

    while (ascii < b->size && (uint8_t)b->data[ascii] < 0x80)
        ascii++;
    if (ascii == b->size || b->is_lossy)
        return STATUS_OK;
    buf_charge_to(&copy, b->account);
    buf_append_slice(&copy, slice_from(buf_slice(b), at));
    if (copy.is_lossy)
        return mem_account_check(b->account);
    buf_cut(b, at);
    return type != 0 ? recode_binary(r, RECODE_OUT, type, buf_slice(&copy), b)
                     : recode(r, RECODE_OUT, buf_slice(&copy), b);
}
