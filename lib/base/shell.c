#include "base/shell.h"

#include <string.h>

void shell_put_word(struct buf *out, const char *word)
{
    static const char plain[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_./";

    if (*word != '\0' && word[strspn(word, plain)] == '\0') {
        buf_append_cstr(out, word);
        return;
    }
    buf_put_u8(out, '\'');
    for (; *word != '\0'; word++) {
        if (*word == '\'')
            buf_append_cstr(out, "'\\''");
        else
            buf_put_u8(out, (uint8_t)*word);
    }
    buf_put_u8(out, '\'');
}
