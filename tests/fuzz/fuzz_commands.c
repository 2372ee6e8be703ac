/* Any text as what a user gives linera-sql: a script with backslash commands, an entry of the
 * history, a line to complete, and a value to nest. A query that the shell builds from a pattern or
 * a name is one valid statement, whatever that text has in it.
 *
 * There is no server, and the shell opens no file and runs no program. */
#include <fcntl.h>
#include <libpq-fe.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/utf8.h"
#include "sql/parse/parse.h"
#include "tests/fuzz/take_until.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

const unsigned fuzz_seeds = 100;

/* ---- the outside ---- */

static FILE *void_file; /* takes all output, and has no input */

static FILE *no_file(UNUSED const char *name)
{
    return NULL;
}

static int refused(UNUSED const void *what)
{
    return -1;
}

static PGresult *check_query(const char *sql)
{
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
    struct parse_result         parsed;

    if (utf8_is_valid(slice_cstr(sql), &(size_t){0}))
        ASSERT(st_ok(parse_statements(NULL, a, slice_cstr(sql), &parsed)) && parsed.count == 1);
    if (strstr(sql, "OPERATOR(pg_catalog.~)") != NULL) /* no match, so the second reading follows */
        return PQmakeEmptyPGresult(NULL, PGRES_TUPLES_OK);
    return NULL;
}

#undef stdin
#undef stdout
#undef stderr
#define stdin                         void_file
#define stdout                        void_file
#define stderr                        void_file
#define fopen(path, mode)             no_file(path)
#define popen(command, mode)          no_file(command)
#define open(path, ...)               refused(path)
#define system(command)               refused(command)
#define chdir(path)                   refused(path)
#define setenv(name, value, replaces) refused(name)
#define unsetenv(name)                refused(name)
#define nanosleep(time, rest)         refused(time)
#define PQstatus(conn)                CONNECTION_OK
#define PQexec(conn, sql)             check_query(sql)
#pragma GCC poison execl execlp execv execvp fork mkstemp posix_spawn remove rename unlink

#include "src/linera-sql/complete.c"
#include "src/linera-sql/copy.c"
#include "src/linera-sql/definition.c"
#include "src/linera-sql/describe.c"
#include "src/linera-sql/go.c"
#include "src/linera-sql/help.c"
#include "src/linera-sql/history.c"
#include "src/linera-sql/input.c"
#include "src/linera-sql/message.c"
#include "src/linera-sql/meta.c"
#include "src/linera-sql/nested.c"
#include "src/linera-sql/pset.c"
#include "src/linera-sql/substitute.c"
#include "src/linera-sql/shell.c"
#include "src/linera-sql/template.c"
#include "src/linera-sql/transaction.c"
#include "src/linera-sql/words.c"

/* ---- the files that talk to the server, the terminal and the editor ---- */

#define IGNORED(command)                                                                           \
    bool command(UNUSED struct shell *s, UNUSED const char *name, UNUSED const char **args)        \
    {                                                                                              \
        return true;                                                                               \
    }

IGNORED(do_connect)
IGNORED(do_conninfo)
IGNORED(do_edit)
IGNORED(do_large_object)
IGNORED(do_password)
IGNORED(do_print_buffer)
IGNORED(do_reset)
IGNORED(do_status)
IGNORED(do_write_buffer)

bool shell_run(struct shell *s, const char *sql)
{
    SCOPED(buf) struct buf text = {0};

    substitute_variables(s, sql, &text);
    transaction_finish(s, buf_cstr(&text));
    return true;
}

PGresult *shell_query(UNUSED struct shell *s, const char *sql)
{
    return check_query(sql);
}

void go_reset(struct shell *s)
{
    for (int i = 0; i < s->go.value_count; i++)
        free(s->go.values[i]);
    free(s->go.values);
    free(s->go.target);
    free(s->go.prefix);
    s->go = (struct go_options){0};
}

/* clang-format off */
void shell_lose_connection(UNUSED struct shell *s, UNUSED bool sent) {}
bool edit_text(UNUSED struct shell *s, UNUSED const struct buf *text, UNUSED int line, UNUSED bool needs_change) { return true; }
FILE *target_open(UNUSED struct shell *s, UNUSED const char *target, UNUSED bool *pipe) { return NULL; }
void target_close(UNUSED struct shell *s, UNUSED FILE *f, UNUSED bool pipe) {}
double now_ms(void) { return 0; }
void print_time(UNUSED struct shell *s, UNUSED double since_ms) {}
bool copy_send(UNUSED struct shell *s, UNUSED FILE *in, UNUSED bool until_mark) { return true; }
void copy_receive(UNUSED struct shell *s, UNUSED FILE *out) {}
void copy_skip(UNUSED struct shell *s) {}
enum table_kind print_kind_of(UNUSED Oid type) { return TABLE_TEXT; }
void print_result(UNUSED struct shell *s, UNUSED const PGresult *r) {}
void page_text(UNUSED struct shell *s, UNUSED const char *text, UNUSED size_t size) {}
PGresult *control_list(UNUSED struct shell *s, UNUSED const char *path, UNUSED const char *name,
                       UNUSED const struct control_column *columns, UNUSED size_t count) { return NULL; }
/* clang-format on */

/* ---- inputs ---- */

/* The cursor is at the end, and the last word is to be completed. */
static void complete_end(struct shell *s, const char *line)
{
    const char *blank = strrchr(line, ' '), *word = blank != NULL ? blank + 1 : line;
    char      **found = complete_line(s, line, word, (int)(word - line));

    for (size_t i = 0; found != NULL && found[i] != NULL; i++)
        free(found[i]);
    free(found);
}

/* Any name of a file comes back from its quotes. */
static void copy_to(const char *name)
{
    SCOPED(buf) struct buf args = {0};
    struct copy            c = {0};

    buf_append_cstr(&args, "t to '");
    for (const char *at = name; *at != '\0'; at++)
        buf_append(&args, *at == '\'' ? "''" : at, *at == '\'' ? 2 : 1);
    buf_append_cstr(&args, "' csv");
    if (name[0] != '\0')
        ASSERT(parse(&c, buf_cstr(&args)) && strcmp(c.file, name) == 0 && !c.program &&
               strcmp(c.after, " csv") == 0);
    copy_deinit(&c);
}

/* As an array of rows, whose first field is an array. */
static void nest(struct arena *a, const char *text)
{
    struct part  element = {"", &text_shape};
    struct shape inner = {.form = SHAPE_ARRAY, .delimiter = ';', .count = 1, .parts = &element};
    struct part  field = {"a", &inner};
    struct shape row = {.form = SHAPE_ROW, .count = 1, .parts = &field};
    struct part  each = {"", &row};
    struct shape outer = {.form = SHAPE_ARRAY, .delimiter = ',', .count = 1, .parts = &each};

    if (strlen(text) < CJSON_NESTING_LIMIT / 2) { /* a server nests only a few times */
        cJSON *json = cJSON_Parse(nested_json(a, &outer, text));

        ASSERT(cJSON_IsArray(json));
        cJSON_Delete(json);
    }
}

static void take_line(struct shell *s, struct arena *a, slice text)
{
    SCOPED(buf) struct buf entry = {0};
    char                  *line = strndup(text.data, text.size);

    ASSERT(line != NULL);
    complete_end(s, line);
    put_without_literals(line, &entry);
    copy_to(line);
    nest(a, line);
    (void)shell_line(s, line);
    ASSERT(s->scan.at <= s->buffer.size);
    free(line);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static PGconn *conn; /* quotes texts. Its options are invalid, so it connects to nothing */
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
    struct shell                s = {.interactive = true};

    if (conn == NULL) {
        conn = PQconnectStart("no_such_option=1");
        void_file = (fopen)("/dev/null", "r+");
        ASSERT(conn != NULL && void_file != NULL);
    }
    s.conn = conn;
    s.out = void_file;
    for (slice rest = slice_make(data, size); rest.size > 0 && !s.quit;)
        take_line(&s, a, take_until(&rest, '\n'));
    go_reset(&s);
    conditions_free(&s);
    variables_free(&s);
    printing_free(&s.print);
    buf_deinit(&s.buffer);
    buf_deinit(&s.previous);
    free(s.restricted);
    return 0;
}
