/* Prints control plane documents in each --format. */
#include <inttypes.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "admin.h"
#include "base/format.h"

bool is_human_format(const struct admin *a)
{
    return a->options.format == TABLE_FORMAT_TABLE || a->options.format == TABLE_FORMAT_VERTICAL ||
           a->options.format == TABLE_FORMAT_MARKDOWN || a->options.format == TABLE_FORMAT_HTML;
}

void print_json(const cJSON *document)
{
    char *text = cJSON_PrintUnformatted(document);

    printf("%s\n", text);
    cJSON_free(text);
}

/* ---- cells ---- */

/* "1 2 3" */
static const char *join(struct arena *a, const cJSON *list)
{
    const char  *text = "";
    const cJSON *item;

    cJSON_ArrayForEach(item, list)
    {
        const char *word =
            cJSON_IsString(item) ? item->valuestring : arena_printf(a, "%.0f", item->valuedouble);

        text = arena_printf(a, "%s%s%s", text, item != list->child ? " " : "", word);
    }
    return text;
}

static const char *human_number(struct arena *a, enum column_kind kind, double number)
{
    SCOPED(buf) struct buf text = {0};

    if (kind == COLUMN_BYTES)
        format_size(&text, (uint64_t)number);
    else if (number < 0)
        return arena_printf(a, "-%s", human_number(a, kind, -number));
    else
        format_duration_us(&text, (uint64_t)number);
    return arena_strdup(a, buf_cstr(&text));
}

/* NULL: null. */
static const char *cell_text(struct admin *a, const struct answer_column *c, const cJSON *value)
{
    bool is_human = is_human_format(a);

    if (value == NULL || cJSON_IsNull(value))
        return NULL;
    if (cJSON_IsString(value))
        return value->valuestring;
    if (cJSON_IsBool(value))
        return is_human ? cJSON_IsTrue(value) ? "yes" : "no" : cJSON_IsTrue(value) ? "t" : "f";
    if (cJSON_IsArray(value))
        return join(a->arena, value);
    if (is_human && (c->kind == COLUMN_BYTES || c->kind == COLUMN_US))
        return human_number(a->arena, c->kind, value->valuedouble);
    return arena_printf(a->arena, "%.*f", value->valuedouble != (double)(int64_t)value->valuedouble,
                        value->valuedouble);
}

/* ---- lists ---- */

struct source {
    struct admin               *a;
    const struct answer_column *columns;
    size_t                      column_count, cell_count;
    const char                **cells;
    size_t                     *shown; /* positions in `columns` */
};

static const char *list_name(const void *source, int column)
{
    const struct source *s = source;

    return is_human_format(s->a) ? s->columns[s->shown[column]].title
                                 : s->columns[s->shown[column]].field;
}

static const char *list_cell(const void *source, int row, int column)
{
    const struct source *s = source;

    return s->cells[(size_t)row * s->column_count + s->shown[column]];
}

static enum table_kind list_kind(const void *source, int column)
{
    const struct source *s = source;
    enum column_kind     kind = s->columns[s->shown[column]].kind;

    return kind == COLUMN_TEXT || kind == COLUMN_LIST ? TABLE_TEXT
           : kind == COLUMN_BOOLEAN                   ? TABLE_BOOLEAN
                                                      : TABLE_NUMBER;
}

static struct table_style style_of(const struct admin *a)
{
    return (struct table_style){
        .format = a->options.format,
        .header = a->options.header,
        .uncounted = true,
        .guard = a->options.format_name != NULL && !a->options.raw ? GUARD_FORMULAS : GUARD_NONE,
        .out = stdout,
        .terminal = isatty(STDOUT_FILENO)};
}

static size_t count_columns(const struct answer_column *columns)
{
    size_t count = 0;

    while (columns[count].title != NULL)
        count++;
    return count;
}

/* 0: no limit. */
static int width_allowed(const struct admin *a)
{
    struct winsize size;

    if (a->options.wide || a->options.format != TABLE_FORMAT_TABLE ||
        ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) != 0)
        return 0;
    return size.ws_col;
}

/* Lines of at most `limit` bytes; a longer word is broken only if `breaks_words`. */
static const char *wrap(struct arena *a, const char *text, size_t limit, bool breaks_words)
{
    SCOPED(buf) struct buf lines = {0};

    if (text == NULL || strlen(text) <= limit)
        return text;
    while (strnlen(text, limit + 1) > limit) {
        const char *blank = memrchr(text, ' ', limit + 1);
        size_t      size = blank != NULL  ? (size_t)(blank - text)
                           : breaks_words ? limit
                                          : strcspn(text, " ");

        while (size > 1 && ((unsigned char)text[size] & 0xc0) == 0x80) /* within a character */
            size--;
        if (text[size] == '\0')
            break;
        buf_printf(&lines, "%.*s\n", (int)size, text);
        text += size + (text[size] == ' ');
    }
    return arena_printf(a, "%s%s", buf_cstr(&lines), text);
}

/* Wrap long cells to ever shorter lines until the table fits. Break only between words if that is
 * enough. */
static void wrap_cells(struct source *s, const struct table *t, const struct table_style *style)
{
    enum { LINE_MIN = 12 };
    const char **whole = s->cells;
    int          width = width_allowed(s->a);

    if (width <= LINE_MIN || table_width(t, style) <= width)
        return;
    s->cells = ARENA_ARRAY(s->a->arena, const char *, s->cell_count + 1);
    for (int pass = 0; pass < 2; pass++) {
        for (size_t limit = width; limit >= LINE_MIN; limit -= limit / 8) {
            for (size_t i = 0; i < s->cell_count; i++)
                s->cells[i] = wrap(s->a->arena, whole[i], limit, pass == 1);
            if (table_width(t, style) <= width)
                return;
        }
    }
}

/* Drop minor columns, from the right, until the table fits. */
static void drop_columns(struct source *s, struct table *t, const struct table_style *style)
{
    int width = width_allowed(s->a);

    for (int c = t->columns - 1; width > 0 && c >= 0; c--) {
        if (!s->columns[c].minor || table_width(t, style) <= width)
            continue;
        t->columns--;
        memmove(&s->shown[c], &s->shown[c + 1], (t->columns - c) * sizeof *s->shown);
    }
}

static struct source source_new(struct admin *a, const struct answer_column *columns,
                                const cJSON *item, int rows)
{
    size_t        count = count_columns(columns), at = 0;
    struct source s = {.a = a,
                       .columns = columns,
                       .column_count = count,
                       .cell_count = count * rows,
                       .cells = ARENA_ARRAY(a->arena, const char *, (count * rows) + 1),
                       .shown = ARENA_ARRAY(a->arena, size_t, count)};

    for (size_t c = 0; c < count; c++)
        s.shown[c] = c;
    for (int row = 0; row < rows && item != NULL; row++, item = item->next) {
        for (size_t c = 0; c < count; c++)
            s.cells[at++] =
                cell_text(a, &columns[c], cJSON_GetObjectItemCaseSensitive(item, columns[c].field));
    }
    return s;
}

/* Print `rows` objects of the document, starting with `first`. */
static void print_rows(struct admin *a, const cJSON *document, const cJSON *first, int rows,
                       const struct answer_column *columns)
{
    struct source      s = source_new(a, columns, first, rows);
    struct table       t = {.source = &s,
                            .columns = (int)s.column_count,
                            .rows = rows,
                            .name = list_name,
                            .cell = list_cell,
                            .kind = list_kind};
    struct table_style style = style_of(a);

    if (a->options.format == TABLE_FORMAT_JSON) {
        print_json(document);
    } else if (a->options.format == TABLE_FORMAT_NDJSON) {
        for (const cJSON *item = first; rows-- > 0; item = item->next)
            print_json(item);
    } else {
        drop_columns(&s, &t, &style);
        wrap_cells(&s, &t, &style);
        table_print(&t, &style);
        if (t.columns < (int)s.column_count)
            fprintf(stderr, "(--wide shows all %zu columns)\n", s.column_count);
    }
}

static const cJSON *member_of(const cJSON *document, const char *name)
{
    return name != NULL ? cJSON_GetObjectItemCaseSensitive(document, name) : document;
}

void print_list(struct admin *a, const cJSON *document, const char *name,
                const struct answer_column *columns)
{
    const cJSON *list = member_of(document, name);

    print_rows(a, document, cJSON_GetArrayItem(list, 0), cJSON_GetArraySize(list), columns);
}

/* ---- objects ---- */

static const char *pair_name(const void *source, int column)
{
    (void)source;
    return column == 0 ? "name" : "value";
}

static const char *pair_cell(const void *source, int row, int column)
{
    const struct source *s = source;

    return column == 0 ? list_name(source, row) : s->cells[row];
}

static enum table_kind pair_kind(const void *source, int column)
{
    (void)source, (void)column;
    return TABLE_TEXT;
}

void print_object(struct admin *a, const cJSON *document, const char *name,
                  const struct answer_column *columns)
{
    const cJSON       *o = member_of(document, name);
    struct source      s = source_new(a, columns, o, 1);
    struct table       t = {.source = &s,
                            .columns = 2,
                            .rows = (int)s.column_count,
                            .name = pair_name,
                            .cell = pair_cell,
                            .kind = pair_kind};
    struct table_style style = style_of(a);

    if (a->options.format == TABLE_FORMAT_JSON || a->options.format == TABLE_FORMAT_NDJSON) {
        print_json(a->options.format == TABLE_FORMAT_JSON ? document : o);
        return;
    }
    wrap_cells(&s, &t, &style);
    table_print(&t, &style);
}

/* ---- responses ---- */

/* Print the bare value, which is what scripts want. JSON formats print the whole object. */
static void print_value(struct admin *a, const cJSON *document, const struct operation *o)
{
    const char *text = source_new(a, o->columns, member_of(document, o->member), 1).cells[0];

    if (a->options.format == TABLE_FORMAT_JSON || a->options.format == TABLE_FORMAT_NDJSON)
        print_object(a, document, o->member, o->columns);
    else
        printf("%s\n", text != NULL ? text : "");
}

void print_missing(const cJSON *document)
{
    const cJSON *node;

    cJSON_ArrayForEach(node, member_of(document, "missing_nodes"))
    {
        (void)cli_flush(stdout);
        fprintf(stderr, "%s: warning: node %.0f did not respond and is omitted\n", PROGRAM,
                node->valuedouble);
    }
}

void print_answer(struct admin *a, const cJSON *document, int *exit)
{
    const struct operation *o = a->operation;
    const cJSON            *member = member_of(document, o->member), *warning;

    cJSON_ArrayForEach(warning, cJSON_GetObjectItem(document, "warnings"))
        fprintf(stderr, "%s: warning: %s\n", PROGRAM, cJSON_GetStringValue(warning));
    switch (o->show) {
    case SHOW_NOTHING:
        break;
    case SHOW_LIST:
        print_list(a, document, o->member, o->columns);
        break;
    case SHOW_OBJECT:
        print_object(a, document, o->member, o->columns);
        break;
    case SHOW_ROW:
        print_rows(a, document, member, member != NULL, o->columns);
        break;
    case SHOW_VALUE:
        print_value(a, document, o);
        break;
    }
    print_missing(document);
    if (o->violation != NULL && cJSON_GetArraySize(member_of(document, o->violation)) > 0)
        *exit = CLI_VIOLATION;
}
