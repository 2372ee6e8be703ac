/* The notice about identifiers that the parser truncates. The parser discards its own notices. */
#include "base/ascii.h"
#include "sql/parse/scan.h"
#include "sql/session/session_internal.h"

static void put_name(const struct token *t, struct buf *out)
{
    bool is_quoted = t->kind == TOKEN_QUOTED;

    for (size_t i = is_quoted; i < t->size - is_quoted; i++) {
        buf_put_u8(out, (uint8_t)(is_quoted ? t->start[i] : ascii_to_lower(t->start[i])));
        i += is_quoted && t->start[i] == '"';
    }
}

static void tell(struct sql_context *c, const struct token *t)
{
    SCOPED(buf) struct buf name = {0};
    size_t                 kept = TOKEN_NAME_SIZE_MAX;

    buf_init(&name, c->session->heap);
    put_name(t, &name);
    if (name.size <= kept)
        return;
    while (kept > 0 && (name.data[kept] & 0xc0) == 0x80)
        kept--;
    c->notice(c, "NOTICE",
              status_new(ST_NAME_TOO_LONG, "identifier \"%.*s\" will be truncated to \"%.*s\"",
                         SLICE_FMT(buf_slice(&name)), (int)kept, (const char *)name.data));
}

status session_note_long_names(struct sql_session *s, slice text)
{
    enum { TOKENS_PER_CHECK = 64 };
    struct sql_scanner scanner;
    struct token       t;
    size_t             count = 0;

    if (text.size <= TOKEN_NAME_SIZE_MAX)
        return STATUS_OK;
    sql_scanner_init(&scanner, text, true);
    do {
        sql_scanner_next(&scanner, &t);
        if (token_is_long_name(&t))
            tell(&s->context, &t);
        if (++count % TOKENS_PER_CHECK == 0)
            TRY_RETURN(sql_maybe_yield(&s->context));
    } while (t.kind != TOKEN_END && t.kind != TOKEN_BAD);
    return STATUS_OK;
}
