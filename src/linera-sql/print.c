/* Prints results with client/table.h, through a pager if they are longer than the terminal. */
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "shell.h"

/* A result. With --nested, it also has the cells of its structured columns as JSON. */
struct source {
    const PGresult *result;
    const char   ***nested; /* by column and row; a NULL array or column: unconverted */
};

static const char *column_name(const void *source, int column)
{
    return PQfname(((const struct source *)source)->result, column);
}

static const char *cell(const void *source, int row, int column)
{
    const struct source *from = source;

    if (PQgetisnull(from->result, row, column))
        return NULL;
    return from->nested != NULL && from->nested[column] != NULL
               ? from->nested[column][row]
               : PQgetvalue(from->result, row, column);
}

enum table_kind print_kind_of(Oid type)
{
    switch (type) { /* pg_type OIDs */
    case 16:
        return TABLE_BOOLEAN;
    case 20:
    case 21:
    case 23:
    case 26:
    case 28:
    case 700:
    case 701:
    case 1700:
        return TABLE_NUMBER;
    default:
        return TABLE_TEXT;
    }
}

static enum table_kind column_kind(const void *source, int column)
{
    const struct source *from = source;

    return from->nested != NULL && from->nested[column] != NULL
               ? TABLE_JSON
               : print_kind_of(PQftype(from->result, column));
}

static const char ***nest(struct shell *s, struct arena *a, const PGresult *r)
{
    const char ***columns = ARENA_ARRAY(a, const char **, PQnfields(r));

    for (int c = 0; c < PQnfields(r) && PQntuples(r) > 0; c++) {
        const struct shape *shape = nested_shape(s, a, PQftype(r, c));

        columns[c] = shape != NULL ? ARENA_ARRAY(a, const char *, PQntuples(r)) : NULL;
        for (int i = 0; shape != NULL && i < PQntuples(r); i++)
            if (!PQgetisnull(r, i, c))
                columns[c][i] = nested_json(a, shape, PQgetvalue(r, i, c));
    }
    return columns;
}

/* ---- the terminal ---- */

static struct winsize terminal_size(void)
{
    struct winsize w;

    if (ioctl(STDOUT_FILENO, TIOCGWINSZ, &w) != 0 || w.ws_row == 0 || w.ws_col == 0)
        w = (struct winsize){.ws_row = 24, .ws_col = 80};
    return w;
}

static bool may_page(const struct shell *s)
{
    return s->print.pager != TOGGLE_OFF && s->interactive && s->out == stdout &&
           s->go.target == NULL;
}

/* Start the pager. LESS is set as git sets it, so output that fits is simply printed. */
static FILE *pager_open(void)
{
    const char *names[] = {"LINERA_PAGER", "PSQL_PAGER", "PAGER"};
    const char *program = NULL;

    for (size_t i = 0; i < ARRAY_LEN(names) && program == NULL; i++)
        program = getenv(names[i]);
    if (program == NULL)
        program = "for p in less more cat; do command -v $p >/dev/null && exec $p; done";
    if (program[strspn(program, " \t")] == '\0')
        return NULL;
    setenv("LESS", "FRSX", 0);
    return popen(program, "w");
}

FILE *pager_open_for_long(const struct shell *s)
{
    fflush(stdout);
    return may_page(s) ? pager_open() : NULL;
}

void page_text(struct shell *s, const char *text, size_t size)
{
    int   lines = 0, rows = terminal_size().ws_row;
    FILE *pager = NULL;

    for (size_t i = 0; i < size; i++)
        lines += text[i] == '\n';
    if (may_page(s) && (lines >= rows || s->print.pager == TOGGLE_AUTO)) {
        fflush(stdout);
        pager = pager_open();
    }
    if (pager == NULL) {
        fwrite(text, 1, size, s->out);
        return;
    }
    signal(SIGPIPE, SIG_IGN); /* quitting the pager early is not an error */
    text_put(pager, text, size, true);
    pclose(pager);
    signal(SIGPIPE, SIG_DFL);
}

/* If a table is too wide, wrap its long values. If that is not enough, or with \x auto, use
 * expanded output. */
static void fit(const struct shell *s, const struct table *t, struct table_style *style)
{
    int  width = s->print.columns > 0 ? s->print.columns : terminal_size().ws_col;
    bool is_table = style->format == TABLE_FORMAT_TABLE;

    style->expanded =
        s->go.expanded || s->print.expanded == TOGGLE_ON ||
        (s->print.expanded == TOGGLE_AUTO && is_table && table_width(t, style) > width);
    if (s->print.wide || (!style->terminal && s->print.columns == 0))
        return;
    style->width_max = width;
    style->expanded = style->expanded || (is_table && table_width(t, style) > width);
}

struct table_style print_style_for(const struct shell *s, const struct table *t)
{
    struct table_style style = s->print.style;

    style.terminal = s->out == stdout && isatty(STDOUT_FILENO);
    fit(s, t, &style);
    return style;
}

void print_table(struct shell *s, const struct table *t)
{
    struct table_style style = print_style_for(s, t);
    char              *text = NULL;
    size_t             size = 0;
    FILE              *memory = may_page(s) ? open_memstream(&text, &size) : NULL;

    style.out = memory != NULL ? memory : s->out;
    table_print(t, &style);
    if (memory == NULL)
        return;
    fclose(memory);
    page_text(s, text, size);
    free(text);
}

void print_result(struct shell *s, const PGresult *r)
{
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
    const struct source         source = {r, nested_is_wanted(s) ? nest(s, a, r) : NULL};

    print_table(s, &(struct table){.source = &source,
                                   .columns = PQnfields(r),
                                   .rows = PQntuples(r),
                                   .name = column_name,
                                   .cell = cell,
                                   .kind = column_kind});
}
