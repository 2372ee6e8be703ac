#include "client/terminal.h"

#include <string.h>
#include <unistd.h>

#include "base/compiler.h"

enum { C1_LEAD = 0xc2, C1_END = 0xa0 }; /* the C1 controls take two bytes in UTF-8 */

/* The lock of the filtered stream guards it. */
struct filter {
    FILE  *terminal; /* NULL: the stream is not filtered */
    size_t trusted;  /* so many of the next bytes pass unchanged */
    bool   has_lead; /* C1_LEAD ended the last write, and is held back */
};

static struct filter out_filter, err_filter;

size_t text_control_size(const char *text, size_t size)
{
    unsigned char c = (unsigned char)text[0];

    if ((c < ' ' && c != '\t' && c != '\n') || c == 0x7f)
        return 1;
    return c == C1_LEAD && size > 1 && (unsigned char)text[1] < C1_END ? 2 : 0;
}

void text_put(FILE *out, const char *text, size_t size, bool safe)
{
    size_t done = 0;

    for (size_t i = 0; safe && i < size;) {
        size_t n = text_control_size(text + i, size - i);

        if (n > 0) {
            fwrite(text + done, 1, i - done, out);
            for (size_t k = 0; k < n; k++)
                fprintf(out, "\\x%02X", (unsigned char)text[i + k]);
            done = i + n;
        }
        i += MAX(n, (size_t)1);
    }
    fwrite(text + done, 1, size - done, out);
}

static ssize_t write_filtered(void *cookie, const char *text, size_t size)
{
    struct filter *f = cookie;
    size_t         from = MIN(f->trusted, size);

    f->trusted -= from;
    fwrite(text, 1, from, f->terminal);
    if (from < size) {
        if (f->has_lead)
            text_put(f->terminal, (char[]){(char)C1_LEAD, text[from++]}, 2, true);
        f->has_lead = from < size && (unsigned char)text[size - 1] == C1_LEAD;
        text_put(f->terminal, text + from, size - from - f->has_lead, true);
    }
    return fflush(f->terminal) == 0 ? (ssize_t)size : 0;
}

static FILE *guard(struct filter *f, FILE *stream, int buffering)
{
    FILE *filtered = isatty(fileno(stream))
                         ? fopencookie(f, "w", (cookie_io_functions_t){.write = write_filtered})
                         : NULL;

    if (filtered == NULL)
        return stream;
    f->terminal = stream;
    setvbuf(filtered, NULL, buffering, 0);
    return filtered;
}

void terminal_guard(void)
{
    stdout = guard(&out_filter, stdout, _IOLBF);
    stderr = guard(&err_filter, stderr, _IONBF);
}

void terminal_control(FILE *out, const char *sequence)
{
    flockfile(out);
    fflush(out);
    (out == stdout ? &out_filter : &err_filter)->trusted = strlen(sequence);
    fputs(sequence, out);
    funlockfile(out);
}

FILE *terminal_unguarded(void)
{
    return out_filter.terminal != NULL ? out_filter.terminal : stdout;
}
