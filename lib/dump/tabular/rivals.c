#include "dump/tabular/rivals.h"

#include <iconv.h>

#include "base/ascii.h"
#include "base/assert.h"
#include "base/utf8.h"
#include "dump/tabular/charset.h"
#include "dump/tabular/text.h"

enum { HALF_WORD_SIZE = 12 }; /* bytes that are shown on each side of the letter */

/* Single-byte code pages. Those of different families differ in nearly every word. */
static const char *const families[][RIVALS_MAX] = {
    {CHARSET_WESTERN, "windows-1250", "windows-1254", "windows-1257", "ISO-8859-2", "ISO-8859-15"},
    {"windows-1253", "ISO-8859-7"},
    {"windows-1251", "MAC-CYRILLIC"},
    {"KOI8-R", "KOI8-U"},
};

/* Replace *out by a short text in UTF-8. It becomes empty if the code page has no character for one of
 * the bytes, or only a control character. */
static void decode(iconv_t converter, slice bytes, struct buf *out)
{
    char   raw[2 * HALF_WORD_SIZE], text[sizeof raw * UTF8_SIZE_MAX], *from = raw, *to = text;
    size_t left = bytes.size, capacity = sizeof text;
    slice  rest;

    ASSERT(bytes.size <= sizeof raw);
    buf_reset(out);
    memcpy(raw, bytes.data, bytes.size);
    if ((intptr_t)converter == -1 || iconv(converter, &from, &left, &to, &capacity) == (size_t)-1)
        return;
    rest = slice_make(text, (size_t)(to - text));
    for (uint32_t c; utf8_take(&rest, &c);)
        if (c >= 0x80 && c < 0xa0)
            return;
    buf_append(out, text, (size_t)(to - text));
    buf_cstr(out);
}

static void close_converter(iconv_t converter)
{
    if ((intptr_t)converter != -1)
        iconv_close(converter);
}

static void add_rival(struct rivals *r, const char *name)
{
    SCOPED(buf) struct buf ours = {0};
    SCOPED(buf) struct buf theirs = {0};
    iconv_t guess = iconv_open(CHARSET_UTF8, r->guess), rival = iconv_open(CHARSET_UTF8, name);

    for (size_t i = 0; i < ARRAY_LEN(r->differs); i++) {
        uint8_t byte = (uint8_t)(0x80 + i);

        decode(guess, slice_make(&byte, 1), &ours);
        decode(rival, slice_make(&byte, 1), &theirs);
        if (!slice_eq(buf_slice(&ours), buf_slice(&theirs)))
            r->differs[i] |= (uint8_t)(1U << r->count);
    }
    r->list[r->count++].name = name;
    close_converter(guess);
    close_converter(rival);
}

void rivals_init(struct rivals *r, const char *guess)
{
    *r = (struct rivals){.guess = guess};
    for (size_t i = 0; i < ARRAY_LEN(families); i++) {
        bool is_family = false;

        for (size_t k = 0; k < RIVALS_MAX && families[i][k] != NULL; k++)
            is_family |= strcmp(families[i][k], guess) == 0;
        for (size_t k = 0; is_family && k < RIVALS_MAX && families[i][k] != NULL; k++)
            if (strcmp(families[i][k], guess) != 0)
                add_rival(r, families[i][k]);
    }
}

void rivals_deinit(struct rivals *r)
{
    for (size_t i = 0; i < r->count; i++) {
        buf_deinit(&r->list[i].as_guessed);
        buf_deinit(&r->list[i].as_rival);
    }
}

static bool is_in_word(char c)
{
    return ascii_is_letter(c) || (uint8_t)c >= 0x80;
}

static slice word_around(slice bytes, size_t at)
{
    size_t from = at, to = at;

    while (from > 0 && at - from < HALF_WORD_SIZE && is_in_word(bytes.data[from - 1]))
        from--;
    while (to < bytes.size && to - at < HALF_WORD_SIZE && is_in_word(bytes.data[to]))
        to++;
    return slice_make(bytes.data + from, to - from);
}

/* A rival that cannot read the word is not the file's encoding, and keeps no word. */
static void keep_word(struct rivals *r, size_t position, slice word)
{
    struct rival *x = &r->list[position];
    iconv_t guess = iconv_open(CHARSET_UTF8, r->guess), rival = iconv_open(CHARSET_UTF8, x->name);

    decode(rival, word, &x->as_rival);
    if (x->as_rival.size > 0)
        decode(guess, word, &x->as_guessed);
    for (size_t i = 0; i < ARRAY_LEN(r->differs); i++)
        r->differs[i] &= (uint8_t) ~(1U << position);
    close_converter(guess);
    close_converter(rival);
}

void rivals_scan(struct rivals *r, slice bytes)
{
    for (size_t at = 0;
         r->count > 0 && (at += charset_ascii_size(slice_from(bytes, at))) < bytes.size; at++) {
        unsigned differing = r->differs[(uint8_t)bytes.data[at] - 0x80];

        for (size_t i = 0; differing >> i != 0; i++)
            if ((differing >> i & 1) != 0)
                keep_word(r, i, word_around(bytes, at));
    }
}

const char *rivals_example(const struct rivals *r)
{
    for (size_t i = 0; i < r->count; i++)
        if (r->list[i].as_guessed.size > 0)
            return r->list[i].as_guessed.data;
    return NULL;
}

void rivals_report(const struct rivals *r, struct arena *a, struct buf *notes)
{
    for (const struct rival *x = r->list; x < r->list + r->count; x++) {
        const struct rival *first = r->list;

        while (!slice_eq(buf_slice(&first->as_rival), buf_slice(&x->as_rival)))
            first++;
        if (x->as_guessed.size == 0 || first != x)
            continue;
        buf_printf(notes, "%s would be %s in %s", text_shown(a, buf_slice(&x->as_guessed)),
                   text_shown(a, buf_slice(&x->as_rival)), x->name);
        for (const struct rival *y = x + 1; y < r->list + r->count; y++)
            if (slice_eq(buf_slice(&y->as_rival), buf_slice(&x->as_rival)))
                buf_printf(notes, " or %s", y->name);
        buf_put_u8(notes, '\n');
    }
}
