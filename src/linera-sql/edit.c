/* Commands on the query buffer: edit, print, write and reset. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/cli.h"
#include "shell.h"

static struct buf *current_text(struct shell *s)
{
    return shell_pending(s) ? &s->buffer : &s->previous;
}

static bool run_editor(struct shell *s, const char *path, int line)
{
    const char *names[] = {"LINERA_EDITOR", "PSQL_EDITOR", "EDITOR", "VISUAL"};
    const char *editor = NULL, *line_option = getenv("PSQL_EDITOR_LINENUMBER_ARG");
    struct buf  command;
    int         code;

    for (size_t i = 0; i < ARRAY_LEN(names) && editor == NULL; i++)
        editor = getenv(names[i]);
    buf_init(&command, NULL);
    buf_printf(&command, "exec %s", editor != NULL ? editor : "vi");
    if (line > 0)
        buf_printf(&command, " %s%d", line_option != NULL ? line_option : "+", line);
    buf_printf(&command, " '%s'", path);
    fflush(s->out);
    code = system(buf_cstr(&command));
    buf_deinit(&command);
    if (code != 0)
        shell_error(s, "\\e: the editor \"%s\" failed", editor != NULL ? editor : "vi");
    return code == 0;
}

static bool write_text(const char *path, const struct buf *text)
{
    FILE *f = fopen(path, "w");
    bool  good =
        f != NULL && fwrite(text->data != NULL ? text->data : "", 1, text->size, f) == text->size;

    if (f != NULL)
        good = fclose(f) == 0 && good;
    return good;
}

/* The edited text replaces the query buffer. Complete statements in it run as if they had been
 * typed. */
static bool read_back(struct shell *s, const char *path)
{
    FILE   *f = fopen(path, "r");
    char   *line = NULL;
    size_t  capacity = 0;
    ssize_t n;
    bool    keep_going = true;

    if (f == NULL)
        return shell_failed(s, "\\e: could not read \"%s\": %s", path, strerror(errno));
    shell_forget(s);
    while (keep_going && !s->quit && (n = getline(&line, &capacity, f)) >= 0) {
        if (n > 0 && line[n - 1] == '\n')
            line[n - 1] = '\0';
        if (s->interactive)
            fprintf(s->out, "%s\n", line);
        keep_going = shell_line(s, line);
    }
    free(line);
    fclose(f);
    return keep_going;
}

static bool file_has_text(const char *path, const struct buf *text)
{
    FILE  *f = fopen(path, "r");
    size_t at = 0;
    bool   is_same;

    if (f == NULL)
        return false;
    while (at < text->size && getc(f) == (unsigned char)text->data[at])
        at++;
    is_same = at == text->size && getc(f) == EOF;
    fclose(f);
    return is_same;
}

bool edit_text(struct shell *s, const struct buf *text, int line, bool needs_change)
{
    SCOPED(buf) struct buf path = {0};
    const char            *directory = getenv("TMPDIR");
    bool                   keep_going = true;
    int                    fd;

    buf_printf(&path, "%s/linera-sql.XXXXXX.sql", directory != NULL ? directory : "/tmp");
    buf_cstr(&path); /* mkstemps() needs a writable, terminated string */
    fd = mkstemps(path.data, strlen(".sql"));
    if (fd < 0 || close(fd) != 0 || !write_text(path.data, text)) {
        keep_going = shell_failed(s, "\\e: could not write \"%s\": %s", path.data, strerror(errno));
    } else if (run_editor(s, path.data, line)) {
        if (needs_change && file_has_text(path.data, text))
            fputs("No changes\n", s->out);
        else
            keep_going = read_back(s, path.data);
    }
    if (fd >= 0)
        unlink(path.data);
    return keep_going;
}

/* 0 if `word` is NULL or not a line number. */
static int line_number(const char *word)
{
    if (word == NULL || word[strspn(word, "0123456789")] != '\0')
        return 0;
    return (int)MIN(strtol(word, NULL, 10), (long)LINE_NUMBER_MAX);
}

/* \e [FILE] [LINE] */
bool do_edit(struct shell *s, const char *name, const char **args)
{
    char *first = word_next(s, args), *second = word_next(s, args);
    bool  keep_going = true;

    (void)name;
    if (second != NULL && line_number(second) == 0)
        keep_going = shell_failed(s, "invalid line number: %s", second);
    else if (first == NULL ||
             (second == NULL && line_number(first) > 0 && access(first, F_OK) != 0))
        keep_going = edit_text(s, current_text(s), line_number(first), false);
    else if (run_editor(s, first, line_number(second)))
        keep_going = read_back(s, first);
    free(first);
    free(second);
    return keep_going;
}

bool do_print_buffer(struct shell *s, const char *name, const char **args)
{
    const char *text = buf_cstr(current_text(s));
    size_t      n = strlen(text);

    (void)name, (void)args;
    if (n == 0)
        fprintf(s->out, "Query buffer is empty.\n");
    else
        fprintf(s->out, "%s%s", text, text[n - 1] == '\n' ? "" : "\n");
    return true;
}

bool do_write_buffer(struct shell *s, const char *name, const char **args)
{
    char *target = word_next(s, args);
    bool  keep_going = true, pipe;
    FILE *f;

    (void)name;
    if (target == NULL)
        return shell_failed(s, "\\w: missing required argument");
    f = target_open(s, target, &pipe);
    if (f == NULL) {
        keep_going = !s->stop_on_error;
    } else {
        fprintf(f, "%s\n", buf_cstr(current_text(s)));
        target_close(s, f, pipe);
    }
    free(target);
    return keep_going;
}

bool do_reset(struct shell *s, const char *name, const char **args)
{
    (void)name, (void)args;
    shell_forget(s);
    go_reset(s);
    if (s->interactive)
        fprintf(s->out, "Query buffer reset (cleared).\n");
    return true;
}
