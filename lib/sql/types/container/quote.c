#include "sql/types/container/quote.h"

#include "base/ascii.h"

enum { YIELD_BYTES = 16 << 10 };

/* Called before processing byte `at` of a text. */
static status maybe_yield(struct sql_context *c, size_t at)
{
    return at % YIELD_BYTES == 0 && c != NULL ? sql_maybe_yield(c) : STATUS_OK;
}

void quote_doubling(slice text, char one, char other, struct buf *out)
{
    buf_expect(out, text.size + 1); /* and the closing quote */
    for (size_t done = 0, at = 0; done < text.size; done = at) {
        size_t end = MIN(text.size, done + YIELD_BYTES);

        while (at < end && text.data[at] != one && text.data[at] != other)
            at++;
        buf_append(out, text.data + done, at - done);
        if (at < end) {
            buf_put_u8(out, (uint8_t)text.data[at]);
            buf_put_u8(out, (uint8_t)text.data[at++]);
        }
        if (at / YIELD_BYTES != done / YIELD_BYTES)
            mem_account_yield(out->account);
    }
}

status quote_part(struct sql_context *c, const struct quoting *q, slice text, struct buf *out)
{
    bool quotes = text.size == 0 || (q->quotes_null && ascii_eq_any_case(text, "null"));

    for (size_t i = 0; i < text.size && !quotes; i++) {
        TRY_RETURN(maybe_yield(c, i));
        quotes = text.data[i] != '\0' && strchr(q->special, text.data[i]) != NULL;
    }
    if (!quotes) {
        buf_append_slice(out, text);
        return STATUS_OK;
    }
    buf_expect(out, text.size + 3); /* the quotes and the following delimiter */
    buf_put_u8(out, '"');
    size_t done = 0;

    for (size_t i = 0; i < text.size && !out->is_lossy; i++) {
        TRY_RETURN(maybe_yield(c, i));
        if (text.data[i] == '"' || text.data[i] == '\\') {
            buf_append(out, text.data + done, i - done);
            buf_put_u8(out, q->doubles ? (uint8_t)text.data[i] : '\\');
            done = i;
        }
    }
    buf_append_slice(out, slice_from(text, done));
    buf_put_u8(out, '"');
    return STATUS_OK;
}
