#include "dump/schema/script.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <strings.h>
#include <xxhash.h>

#include "base/ascii.h"
#include "base/text_file.h"
#include "client/lexer.h"

#define PG_DUMP_HEADER "-- PostgreSQL database dump"
/* LineraDB reports the first release of each dialect, and nothing after it. */
#define PG_DUMP_VERSION "-- Dumped from database version "

enum { STATEMENT_SIZE_MAX = 256 << 20 };

void script_deinit(struct script *s)
{
    buf_deinit(&s->text);
    free(s->input);
}

static status fault(uint64_t line, const char *text)
{
    return status_new(ST_SYNTAX_ERROR, "line %" PRIu64 ": %s", line, text);
}

static status not_a_dump(void)
{
    return status_hint(status_new(ST_SYNTAX_ERROR, "the input is not an SQL dump"),
                       "use pg_restore for pg_dump's other formats, and linera-sql for other "
                       "scripts; a dump must not be in UTF-16, or have CR line ends");
}

static status refuse_transaction(uint64_t line)
{
    return fault(line, "a dump cannot begin or end transactions");
}

static status cut_short(const struct script *s)
{
    if (s->line == 0)
        return status_new(ST_SYNTAX_ERROR, "the input is empty");
    return s->has_header ? fault(s->line, "the dump is truncated") : not_a_dump();
}

/* s->rest is empty at the end of the file. */
static status read_line(struct script *s)
{
    ssize_t size = getline(&s->input, &s->input_capacity, s->file);

    if (ferror(s->file) || (size < 0 && !feof(s->file)))
        return status_new(ST_IO_ERROR, "could not read the dump: %s", strerror(errno));
    s->rest = slice_make(s->input, (size_t)MAX(size, 0));
    s->line += size > 0;
    if (s->line == 1)
        s->rest = text_file_body(s->rest);
    if (size > 0 && memchr(s->input, '\0', (size_t)size) != NULL)
        return s->has_header ? fault(s->line, "the dump contains a zero byte") : not_a_dump();
    return STATUS_OK;
}

status script_rows(struct script *s, size_t size, struct buf *out)
{
    while (s->has_rows && out->size < size) {
        TRY_RETURN(read_line(s));
        if (s->rest.size == 0 || s->rest.data[s->rest.size - 1] != '\n')
            return cut_short(s);
        s->has_rows = !slice_eq_cstr(s->rest, "\\.\n") && !slice_eq_cstr(s->rest, "\\.\r\n");
        if (s->has_rows)
            buf_append_slice(out, s->rest);
    }
    s->rest = SLICE_EMPTY;
    return STATUS_OK;
}

/* ---- statements ---- */

/* Read up to the first byte of a statement. */
static status skip_comments(struct script *s)
{
    for (;;) {
        slice line = ascii_trim(s->rest);

        if (slice_eq_cstr(line, SCRIPT_HEADER) || slice_eq_cstr(line, PG_DUMP_HEADER)) {
            if (s->has_header)
                return fault(s->line, "unexpected start of a second dump");
            s->has_header = true;
            s->is_ours = slice_eq_cstr(line, SCRIPT_HEADER);
            s->is_of_postgresql = !s->is_ours;
        } else if (slice_eq_cstr(line, s->is_ours ? SCRIPT_TRAILER : PG_DUMP_HEADER " complete")) {
            s->has_trailer = true;
        } else if (slice_starts_with(line, SLICE_LIT(PG_DUMP_VERSION))) {
            s->is_of_postgresql = !slice_eq_cstr(line, PG_DUMP_VERSION "15.0") &&
                                  !slice_eq_cstr(line, PG_DUMP_VERSION "17.0");
        } else if (line.size > 0 && !slice_starts_with(line, SLICE_LIT("--")) &&
                   !slice_eq_cstr(line, SCRIPT_GUARD) &&
                   !slice_starts_with(line, SLICE_LIT("\\restrict ")) &&
                   !slice_starts_with(line, SLICE_LIT("\\unrestrict "))) {
            s->rest = slice_from(s->rest, (size_t)(line.data - s->rest.data));
            return s->has_header ? STATUS_OK : not_a_dump();
        }
        if (!s->has_statement && line.size > 0)
            s->identity = XXH3_64bits_withSeed(line.data, line.size, s->identity);
        TRY_RETURN(read_line(s));
        if (s->rest.size == 0)
            return s->has_header && s->has_trailer ? STATUS_OK : cut_short(s);
    }
}

/* Move the statement to s->text, and leave s->rest at its semicolon or at a backslash. */
static status read_statement(struct script *s)
{
    struct lexer scan = {0};

    for (uint64_t line = s->line; s->rest.size > 0;) {
        size_t          start = s->text.size;
        enum lexer_stop stop;

        if (start + s->rest.size > STATEMENT_SIZE_MAX)
            return status_wrap(
                status_too_large("the statement", start + s->rest.size, STATEMENT_SIZE_MAX),
                "line %" PRIu64, line);
        buf_append_slice(&s->text, s->rest);
        stop = lexer_step(&scan, s->text.data, s->text.size);
        if (stop != LEXER_END) {
            size_t at = scan.at - (stop == LEXER_SEMICOLON);

            s->rest = slice_from(s->rest, at - start);
            buf_cut(&s->text, ascii_trim(slice_make(s->text.data, at)).size);
            return STATUS_OK;
        }
        TRY_RETURN(read_line(s));
    }
    return cut_short(s);
}

static bool begins_with(const char *text, const char *words)
{
    size_t size = strlen(words);

    return strncasecmp(text, words, size) == 0 && !ascii_is_letter(text[size]) && text[size] != '_';
}

static status classify(struct script *s, struct statement *out)
{
    /* Spelled as linera-dump and pg_dump write them. The first match wins. */
    static const struct {
        const char         *words;
        enum statement_kind kind;
    } kinds[] = {
        {"RESET ROLE", STATEMENT_RESET_ROLE},
        {"RESET SESSION AUTHORIZATION", STATEMENT_RESET_ROLE},
        {"SET SESSION AUTHORIZATION DEFAULT", STATEMENT_RESET_ROLE},
        {"SET SESSION AUTHORIZATION", STATEMENT_SET_ROLE},
        {"SET ROLE", STATEMENT_SET_ROLE},
        {"SET", STATEMENT_SETTING},
        {"SELECT pg_catalog.set_config", STATEMENT_SETTING},
        {"SELECT pg_catalog.setval", STATEMENT_SETVAL},
        {SCRIPT_LO_PUT, STATEMENT_LARGE_OBJECT},
        {"COPY", STATEMENT_COPY},
        {"CREATE INDEX", STATEMENT_INDEX},
        {"CREATE UNIQUE INDEX", STATEMENT_INDEX},
        {"REFRESH", STATEMENT_SCAN},
    };
    static const char *const controls[] = {"ABORT", "BEGIN", "COMMIT", "END", "ROLLBACK", "START"};
    static const char        from_stdin[] = " FROM stdin";

    for (size_t i = 0; i < ARRAY_LEN(controls); i++)
        if (begins_with(out->text, controls[i]))
            return refuse_transaction(out->line);
    out->kind = begins_with(out->text, "ALTER TABLE") && strstr(out->text, " ADD CONSTRAINT ")
                    ? STATEMENT_SCAN
                    : STATEMENT_OTHER;
    for (size_t i = 0; i < ARRAY_LEN(kinds) && out->kind == STATEMENT_OTHER; i++)
        if (begins_with(out->text, kinds[i].words))
            out->kind = kinds[i].kind;
    s->has_rows = out->kind == STATEMENT_COPY;
    if (s->has_rows && (s->text.size < sizeof from_stdin || ascii_trim(s->rest).size > 0 ||
                        strcasecmp(out->text + s->text.size - strlen(from_stdin), from_stdin) != 0))
        return fault(out->line, "a COPY line must end with \"FROM stdin;\"");
    return STATUS_OK;
}

/* ---- pg_dump's large objects ---- */

#define LO_OPEN  "SELECT pg_catalog.lo_open('"
#define LO_WRITE "SELECT pg_catalog.lowrite(0, '\\x"

static void rewrite_as_put(struct script *s)
{
    struct buf call = {0};
    slice      hex = slice_from(buf_slice(&s->text), strlen(LO_WRITE));

    buf_printf(&call, SCRIPT_LO_PUT "('%" PRIu64 "', %" PRIu64 ", '\\x%.*s", s->large_object,
               s->large_object_size, SLICE_FMT(hex));
    s->large_object_size += strcspn(hex.data, "'") / 2;
    buf_deinit(&s->text);
    s->text = call;
}

/* Takes s->text if it belongs to the large objects, and leaves it empty if there is nothing to
 * run. */
static status take_large_objects(struct script *s, uint64_t line)
{
    const char *text = buf_cstr(&s->text);

    if (!s->in_large_objects && (s->is_ours || strcmp(text, "BEGIN") != 0))
        return STATUS_OK;
    if (s->large_object != 0 && slice_starts_with(slice_cstr(text), SLICE_LIT(LO_WRITE))) {
        rewrite_as_put(s);
        return STATUS_OK;
    }
    if (!s->in_large_objects || strcmp(text, "COMMIT") == 0) {
        s->in_large_objects = !s->in_large_objects;
    } else if (slice_starts_with(slice_cstr(text), SLICE_LIT(LO_OPEN))) {
        s->large_object = strtoull(text + strlen(LO_OPEN), NULL, 10);
        s->large_object_size = 0;
    } else if (strcmp(text, "SELECT pg_catalog.lo_close(0)") == 0) {
        s->large_object = 0;
    } else {
        return refuse_transaction(line);
    }
    buf_reset(&s->text);
    return STATUS_OK;
}

/* ---- the next statement ---- */

/* *is_skipped: the statement has no effect of its own. */
static status read_next(struct script *s, struct statement *out, bool *is_skipped)
{
    for (buf_reset(&s->text); s->has_rows; buf_reset(&s->text))
        TRY_RETURN(script_rows(s, 1, &s->text));
    TRY_RETURN(skip_comments(s));
    *out = (struct statement){STATEMENT_END, "", s->line};
    if (s->rest.size == 0)
        return STATUS_OK;
    s->has_statement = true;
    TRY_RETURN(read_statement(s));
    out->text = buf_cstr(&s->text);
    if (s->rest.data[0] == ';') {
        s->rest = slice_from(s->rest, 1);
        bool was_empty = s->text.size == 0;
        TRY_RETURN(take_large_objects(s, out->line));
        *is_skipped = s->text.size == 0 && !was_empty;
        out->text = buf_cstr(&s->text);
        return classify(s, out);
    }
    if (!slice_eq_cstr(ascii_trim(s->rest), SCRIPT_GEXEC) || !begins_with(out->text, "SELECT"))
        return fault(s->line, "psql commands are not supported in a dump");
    s->rest = SLICE_EMPTY;
    out->kind = STATEMENT_GENERATOR;
    return STATUS_OK;
}

status script_next(struct script *s, struct statement *out)
{
    for (bool is_skipped = true; is_skipped;) {
        is_skipped = false;
        TRY_RETURN(read_next(s, out, &is_skipped));
    }
    return STATUS_OK;
}
