#include "dump/tabular/text.h"

#include <unicode/unorm2.h>
#include <unicode/ustring.h>

#include "base/ascii.h"
#include "base/buf.h"
#include "base/shell.h"
#include "base/utf8.h"

const char *text_shown(struct arena *a, slice text)
{
    SCOPED(buf) struct buf out = {0};

    while (text.size > 0 && out.size < SHOWN_SIZE_MAX) {
        slice    rest = text;
        uint32_t c;

        if (utf8_take(&rest, &c) && c >= ' ' && (c < 0x7f || c >= 0xa0)) {
            buf_append(&out, text.data, text.size - rest.size);
            text = rest;
        } else {
            buf_printf(&out, "\\x%02x", (uint8_t)text.data[0]);
            text = slice_from(text, 1);
        }
    }
    return arena_printf(a, "\"%s%s\"", buf_cstr(&out), text.size > 0 ? "..." : "");
}

const char *text_as_argument(struct arena *a, slice text)
{
    SCOPED(buf) struct buf word = {0};

    shell_put_word(&word, arena_cstr(a, text));
    return arena_strdup(a, buf_cstr(&word));
}

slice text_trim(slice text)
{
    for (;;) {
        text = ascii_trim(text);
        if (text.size < 2)
            return text;
        if (memcmp(text.data, "\xc2\xa0", 2) == 0)
            text = slice_from(text, 2);
        else if (memcmp(text.data + text.size - 2, "\xc2\xa0", 2) == 0)
            text.size -= 2;
        else
            return text;
    }
}

slice text_cut(slice text, size_t size)
{
    if (text.size <= size)
        return text;
    while (size > 0 && ((uint8_t)text.data[size] & 0xc0) == 0x80)
        size--;
    return slice_make(text.data, size);
}

uint64_t text_count_line_ends(slice text)
{
    uint64_t count = 0;

    if (text.size == 0)
        return 0;
    const char *end = text.data + text.size;
    for (const char *p = text.data; (p = memchr(p, '\n', (size_t)(end - p))) != NULL; p++)
        count++;
    for (const char *p = text.data; (p = memchr(p, '\r', (size_t)(end - p))) != NULL; p++)
        count += p + 1 == end || p[1] != '\n';
    return count;
}

const char *name_key(struct arena *a, slice name)
{
    enum { GROWTH_MAX = 18 }; /* expansion of one character under NFKC */
    UChar      wide[NAME_SIZE_MAX + 1], folded[GROWTH_MAX * NAME_SIZE_MAX];
    char       key[3 * ARRAY_LEN(folded)];
    UErrorCode error = U_ZERO_ERROR;
    int32_t    size = 0, kept = 0;

    name = text_cut(name, NAME_SIZE_MAX);
    u_strFromUTF8(wide, ARRAY_LEN(wide), &size, name.data, (int32_t)name.size, &error);
    const UNormalizer2 *folding = unorm2_getNFKCCasefoldInstance(&error);
    size = unorm2_normalize(folding, wide, size, folded, ARRAY_LEN(folded), &error);
    u_strToUTF8(key, sizeof key, &size, folded, size, &error);
    if (U_FAILURE(error))
        return arena_cstr(a, name);
    for (int32_t i = 0; i < size; i++)
        if (!ascii_is_space(key[i]) && key[i] != '_' && key[i] != '-')
            key[kept++] = key[i];
    return arena_cstr(a, kept > 0 ? slice_make(key, (size_t)kept) : name);
}
