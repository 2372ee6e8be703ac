#include "dump/schema/diff.h"

#include "base/sort.h"
#include "dump/schema/script.h"

static status read_statements(struct arena *a, struct script *s, struct definitions *out)
{
    const char *role = NULL; /* the grantor is part of the grant */

    for (struct statement x;;) {
        TRY_RETURN(script_next(s, &x));
        if (!s->is_ours)
            return status_hint(
                status_new(ST_SYNTAX_ERROR, "cannot compare a file written by pg_dump"),
                "restore the file, and compare that database");
        if (x.kind == STATEMENT_END)
            return STATUS_OK;
        if (x.kind == STATEMENT_SET_ROLE || x.kind == STATEMENT_RESET_ROLE) {
            role = x.kind == STATEMENT_SET_ROLE ? arena_printf(a, "%s; ", x.text) : NULL;
        } else if (x.kind != STATEMENT_SETTING && x.kind != STATEMENT_COPY &&
                   x.kind != STATEMENT_SETVAL) {
            ARENA_GROW(a, out->items, out->count, out->capacity);
            out->items[out->count++] = arena_printf(a, "%s%s%s\n", role != NULL ? role : "", x.text,
                                                    x.kind == STATEMENT_GENERATOR ? "" : ";");
        }
    }
}

status definitions_read_in_order(struct arena *a, FILE *file, struct definitions *out)
{
    struct script s = {.file = file};

    *out = (struct definitions){0};
    status st = read_statements(a, &s, out);
    script_deinit(&s);
    return st;
}

status definitions_read(struct arena *a, FILE *file, struct definitions *out)
{
    status st = definitions_read_in_order(a, file, out);

    sort_stable(NULL, out->items, out->count, sizeof *out->items, sort_compare_cstr, NULL);
    return st;
}

/* ---- comparing; each line of a definition ends in a newline ---- */

static const char *next_line(const char *text)
{
    return strchr(text, '\n') + 1;
}

/* Ignore the trailing comma: a column has not changed just because another one follows it. */
static slice content(const char *line)
{
    size_t size = strcspn(line, "\n");

    return slice_make(line, size - (size > 0 && line[size - 1] == ','));
}

static bool has_line(const char *text, const char *line)
{
    while (*text != '\0' && !slice_eq(content(text), content(line)))
        text = next_line(text);
    return *text != '\0';
}

static const char *put_line(char mark, const char *line, struct buf *out)
{
    buf_put_u8(out, (uint8_t)mark);
    buf_append(out, line, (size_t)(next_line(line) - line));
    return next_line(line);
}

static void put_lines(const char *from, const char *to, struct buf *out)
{
    size_t start = out->size;
    bool   has_mark = false;

    for (const char *a = from, *b = to; *a != '\0' || *b != '\0';) {
        bool is_same = *a != '\0' && *b != '\0' && slice_eq(content(a), content(b));

        has_mark |= !is_same;
        if (*a != '\0' && !is_same && !has_line(b, a)) {
            a = put_line('-', a, out);
        } else {
            b = put_line(is_same ? ' ' : '+', b, out);
            a = is_same ? next_line(a) : a;
        }
    }
    if (has_mark)
        return;
    buf_cut(out, start); /* only the comma differs, such as within a comment */
    put_lines(from, "", out);
    put_lines("", to, out);
}

void definitions_diff(const struct definitions *from, const struct definitions *to, struct buf *out)
{
    for (size_t i = 0, k = 0; i < from->count || k < to->count;) {
        const char *a = i < from->count ? from->items[i] : "",
                   *b = k < to->count ? to->items[k] : "";
        int  order = *a == '\0' ? 1 : *b == '\0' ? -1 : strcmp(a, b);
        /* The first line of a table, view or enum names it. */
        bool is_pair = *a != '\0' && *b != '\0' && strncmp(a, "CREATE ", 7) == 0 &&
                       slice_eq(content(a), content(b));

        if (order != 0)
            put_lines(is_pair || order < 0 ? a : "", is_pair || order > 0 ? b : "", out);
        i += is_pair || order <= 0;
        k += is_pair || order >= 0;
    }
}
