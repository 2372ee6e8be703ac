#include "sql/types/text/sql_ascii.h"

#include "base/utf8.h"
#include "sql/types/text/string.h"

/* The size of the ASCII prefix, up to a limit that lets the callers yield. */
static size_t ascii_run(slice s)
{
    enum { RUN_MAX = 4096 };
    size_t n = 0, end = MIN(s.size, (size_t)RUN_MAX);

    while (n < end && (uint8_t)s.data[n] < 0x80)
        n++;
    return n;
}

bool sql_ascii_has_high_bytes(slice s)
{
    uint8_t seen = 0;

    for (size_t i = 0; i < s.size; i++)
        seen |= (uint8_t)s.data[i];
    return seen >= 0x80;
}

size_t sql_ascii_put(char *p, uint8_t byte)
{
    return utf8_put(p, byte < 0x80 ? byte : SQL_ASCII_OFFSET + (uint32_t)byte);
}

uint8_t sql_ascii_take(slice *text)
{
    const uint8_t *p = (const uint8_t *)text->data;
    bool is_wide = text->size >= SQL_ASCII_WIDE_SIZE && p[0] == 0xef && (p[1] & 0xfe) == 0x9e;

    *text = slice_from(*text, is_wide ? SQL_ASCII_WIDE_SIZE : 1);
    return (uint8_t)(is_wide ? p[1] << 6 | (p[2] & 0x3f) : p[0]);
}

static void convert(slice s, bool widens, struct buf *out)
{
    for (size_t unpaused = 0; s.size > 0;) {
        size_t run = ascii_run(s);

        if (run > 0) {
            buf_append(out, s.data, run);
            s = slice_from(s, run);
        } else if (widens) {
            buf_advance(out, sql_ascii_put(buf_reserve(out, UTF8_SIZE_MAX), (uint8_t)s.data[0]));
            s = slice_from(s, 1);
        } else {
            buf_put_u8(out, sql_ascii_take(&s));
        }
        unpaused += run + 1;
        if (unpaused >= MEM_CHUNK_SIZE) {
            mem_account_yield(out->account);
            unpaused = 0;
        }
    }
}

void sql_ascii_widen(slice bytes, struct buf *out)
{
    convert(bytes, true, out);
}

void sql_ascii_narrow(slice text, struct buf *out)
{
    convert(text, false, out);
}

static bool is_affected(const struct sql_context *c, slice s)
{
    return sql_ascii_is_on(c) && sql_ascii_has_high_bytes(s);
}

status text_to_bytes(const struct sql_context *c, struct arena *a, slice text, slice *out)
{
    *out = text;
    if (!is_affected(c, text))
        return STATUS_OK;
    SCOPED(buf) struct buf b = {0};

    buf_init_in(&b, a);
    sql_ascii_narrow(text, &b);
    return arena_try_copy(a, buf_slice(&b), out);
}

status sql_ascii_refuse(const struct sql_context *c, const char *what, slice text)
{
    if (!is_affected(c, text))
        return STATUS_OK;
    return status_new(ST_FEATURE_NOT_SUPPORTED,
                      "%s with non-ASCII bytes is not supported in encoding SQL_ASCII", what);
}

status sql_ascii_check_name(const struct sql_context *c, slice text)
{
    if (text.size <= NAME_BYTES_MAX)
        return STATUS_OK;
    return sql_ascii_refuse(c, "a name of this length", slice_make(text.data, NAME_BYTES_MAX));
}

status sql_ascii_check_escape(const struct sql_context *c, uint32_t character)
{
    if (character < 0x80 || !sql_ascii_is_on(c))
        return STATUS_OK;
    return status_new(ST_FEATURE_NOT_SUPPORTED,
                      "conversion between UTF8 and SQL_ASCII is not supported");
}
