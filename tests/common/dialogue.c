#include "tests/common/dialogue.h"

#include "tests/common/test.h"

uint64_t words_number(const struct words *w, size_t position)
{
    return position < w->count ? strtoull(w->word[position], NULL, 10) : 0;
}

const char *words_option(const struct words *w, const char *name)
{
    for (size_t i = 1; i + 1 < w->count; i++) {
        if (strcmp(w->word[i], name) == 0)
            return w->word[i + 1];
    }
    return NULL;
}

uint64_t words_number_option(const struct words *w, const char *name)
{
    const char *value = words_option(w, name);

    return value != NULL ? strtoull(value, NULL, 10) : 0;
}

static void read_script(const char *path, struct buf *out)
{
    FILE  *f = fopen(path, "r");
    size_t n;

    assert_non_null(f);
    do {
        n = fread(buf_reserve(out, 4096), 1, 4096, f);
        buf_advance(out, n);
    } while (n > 0);
    fclose(f);
}

static void write_script(const char *path, const struct buf *text)
{
    FILE *f = fopen(path, "w");

    assert_non_null(f);
    assert_int_equal(fwrite(text->data, 1, text->size, f), text->size);
    assert_int_equal(fclose(f), 0);
}

static void run_command(dialogue_fn *run, void *ctx, char *line)
{
    struct words w = {0};
    char        *rest;

    for (char *word = strtok_r(line, " ", &rest); word != NULL; word = strtok_r(NULL, " ", &rest)) {
        assert_true(w.count < ARRAY_LEN(w.word));
        w.word[w.count++] = word;
    }
    if (w.count == 0 || !run(ctx, &w))
        fail_msg("no such command: %s", line);
}

void dialogue_play(const char *path, dialogue_fn *run, void *ctx, struct buf *answer,
                   struct buf *out)
{
    SCOPED(buf) struct buf text = {0};
    bool                   in_answer = false;

    read_script(path, &text);
    (void)buf_cstr(&text);
    for (char *line = text.data, *end; *line != '\0'; line = end + 1) {
        end = strchr(line, '\n');
        assert_non_null(end);
        *end = '\0';
        if (strcmp(line, "----") == 0) {
            buf_printf(out, "----\n%s", buf_cstr(answer));
            buf_reset(answer);
            in_answer = true;
        } else if (*line == '\0' || !in_answer) {
            buf_printf(out, "%s\n", line);
            in_answer = false;
            if (*line != '\0' && *line != '#')
                run_command(run, ctx, line);
        }
    }
}

bool dialogue_reads(const char *path, const struct buf *text)
{
    SCOPED(buf) struct buf recorded = {0};

    read_script(path, &recorded);
    return slice_eq(buf_slice(&recorded), buf_slice(text));
}

void dialogue_expect(const char *path, struct buf *text)
{
    if (getenv("LINERA_REWRITE") != NULL) {
        write_script(path, text);
    } else if (!dialogue_reads(path, text)) {
        fputs(buf_cstr(text), stderr); /* cmocka would cut it short */
        fail_msg("%s differs from the text above", path);
    }
}
