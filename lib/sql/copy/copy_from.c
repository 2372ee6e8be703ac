/* COPY FROM STDIN. Rows go through the plan of INSERT ... VALUES ($1, ...), so defaults,
 * constraints and indexes behave as in INSERT. The plan is opened once, and pulls one row after
 * another. */
#include "sql/access/access.h"
#include "base/utf8.h"
#include "sql/bind/default.h"
#include "sql/bind/expressions/collate.h"
#include "sql/bind/rewrite/authorize.h"
#include "sql/eval/eval.h"
#include "sql/types/input_error.h"
#include "sql/copy/copy_binary.h"
#include "sql/copy/copy_parallel.h"
#include "sql/types/text/string.h"
#include "sql/types/type.h"
#include "sql/types/user.h"
#include "txn/txn.h"

enum {
    CONTEXT_TEXT_MAX = 100,
    COUNTED_SIZE = 128 << 10,
    PARALLEL_LINES_MIN = 8192, /* tests use force_parallel_mode instead */
};

/* The client's rows. */
struct source {
    struct row_feed           feed;
    struct copy              *c;
    struct arena             *row; /* memory of the current row's values */
    datum                    *values;
    bool                     *nulls;
    struct copy_reader        text;
    struct copy_binary_reader binary;
    struct copy_field        *fields;  /* of a binary row */
    bool                      at_end;  /* the client has sent all */
    slice                     line;    /* the current row as sent; text and CSV only */
    bool                      given;   /* that row is being inserted */
    bool                      header;  /* the header line is still to come */
    struct copy_filter       *filter;  /* NULL: there is no WHERE */
    struct buf            unconverted; /* an incomplete character, or all from an invalid one on */
    const struct type   **types;       /* by column */
    /* Lines that were read ahead of the current one. */
    struct copy_parallel *parallel; /* NULL: there are none */
    bool                  has_tried_parallel;
    bool                  is_blocked; /* the reader's next line cannot join them */
    uint64_t            queued_line;  /* the current line's number, if it was one of them; else 0 */
    size_t             *unparsed, unparsed_count; /* the columns that other workers leave as text */
    struct eval_context of_defaults;
    struct eval       **defaults; /* by column, for the option DEFAULT; NULL: the column has none */
    size_t              lines_counted;   /* after the current one, for feed.rows_to_come */
    uint64_t            skipped;         /* rows, by ON_ERROR */
    bool                is_bad;          /* the current row will be skipped */
    status              wrong_character; /* owned; reported after the preceding lines */
};

/* Convert before splitting into lines: in some encodings a character can end with the byte of a
 * backslash. */
static void feed_converted(struct source *f, slice chunk)
{
    SCOPED(buf) struct buf text = {.heap = env_heap(f->c->context->env)};
    slice                  rest;

    buf_charge_to(&text, f->c->context->account);
    buf_append_slice(&f->unconverted, chunk);
    rest = buf_slice(&f->unconverted);
    st_clear(f->wrong_character);
    f->wrong_character = recode_chunk(&f->c->recoder, &rest, &text);
    if (rest.size > 0)
        memmove(f->unconverted.data, rest.data, rest.size);
    buf_cut(&f->unconverted, rest.size);
    copy_reader_feed(&f->text, buf_slice(&text));
}

static status receive_chunk(struct source *f)
{
    slice  chunk;
    status st = f->c->sink->copy_in_read(f->c->sink, &chunk);

    if (status_code(st) == ST_NO_DATA) {
        f->at_end = true;
        return f->unconverted.size == 0 ? STATUS_OK
                                        : recode(&f->c->recoder, RECODE_IN,
                                                 buf_slice(&f->unconverted), &f->text.pending);
    }
    if (!st_ok(st))
        return st;
    if (f->c->options.binary)
        copy_binary_reader_feed(&f->binary, chunk);
    else if (recoder_is_on(&f->c->recoder))
        feed_converted(f, chunk);
    else
        copy_reader_feed(&f->text, chunk);
    TRY_RETURN(mem_account_check(f->c->context->account));
    return sql_check_interrupts(f->c->context);
}

/* ---- errors and their positions ---- */

/* Add the error's position in the line, and as much of the text as PostgreSQL shows. */
static status with_text(status st, const char *place, slice text)
{
    size_t size = MIN(text.size, (size_t)CONTEXT_TEXT_MAX);

    while (size < text.size && size > 0 && ((uint8_t)text.data[size] & 0xc0) == 0x80)
        size--; /* do not split a character */
    return status_context(st, "%s: \"%.*s%s\"", place, (int)size, text.data,
                          size < text.size ? "..." : "");
}

static uint64_t current_line(const struct source *f)
{
    if (f->queued_line != 0)
        return f->queued_line;
    return f->c->options.binary ? f->binary.row : f->text.line;
}

static status in_line(const struct source *f, status st)
{
    const char *inner = status_fields(st)->context;
    uint64_t    line = f->feed.failed_line != 0 ? f->feed.failed_line : current_line(f);

    return status_context(st, "COPY %s, line %llu%s", f->c->table->name, (unsigned long long)line,
                          inner != NULL ? inner : "");
}

/* ---- text and CSV ---- */

static status check_header(struct source *f, slice line)
{
    struct copy       *c = f->c;
    struct copy_field *fields;
    size_t             count;

    if (!c->options.header_match)
        return STATUS_OK;
    TRY_RETURN(copy_split(&c->options, f->row, line, &fields, &count));
    if (count != c->column_count)
        return status_new(ST_BAD_COPY_FILE,
                          "wrong number of fields in header line: got %zu, expected %zu", count,
                          c->column_count);
    for (size_t i = 0; i < count; i++) {
        const char *name = c->columns[i]->name;

        if (fields[i].is_null)
            return status_new(ST_BAD_COPY_FILE,
                              "column name mismatch in header line field %zu: got null value "
                              "(\"%s\"), expected \"%s\"",
                              i + 1, c->options.null_text, name);
        if (!slice_eq_cstr(fields[i].text, name))
            return status_new(ST_BAD_COPY_FILE,
                              "column name mismatch in header line field %zu: got \"%.*s\", "
                              "expected \"%s\"",
                              i + 1, SLICE_FMT(fields[i].text), name);
    }
    return STATUS_OK;
}

static status compute_default(struct source *f, size_t i)
{
    if (f->defaults[i] != NULL)
        return eval_one(f->defaults[i], &(struct eval_row){0}, f->row, &f->values[i], &f->nulls[i]);
    return status_detail(status_new(ST_BAD_COPY_FILE, "unexpected default marker in COPY data"),
                         "Column \"%s\" has no default value.", f->c->columns[i]->name);
}

static status compile_defaults(struct source *f)
{
    struct copy *c = f->c;

    f->of_defaults = (struct eval_context){.c = c->context, .arena = c->arena, .batch_rows = 1};
    f->defaults = ARENA_ARRAY(c->arena, struct eval *, c->column_count + 1);
    for (size_t i = 0; i < c->column_count; i++) {
        struct expr *e;

        TRY_RETURN(bind_omitted_value(c->context, c->arena, c->table, c->columns[i], &e));
        TRY_RETURN(collate_expression(c->context, c->arena, e));
        if (e->kind != EXPR_CONST || !e->constant.is_null)
            TRY_RETURN(eval_compile(&f->of_defaults, e, &f->defaults[i]));
    }
    return STATUS_OK;
}

static void tell(struct source *f, status notice)
{
    if (f->c->context->notice != NULL)
        f->c->context->notice(f->c->context, "NOTICE", notice);
    else
        st_clear(notice);
}

/* ON_ERROR ignore handles values that their type or domain rejects. */
static status skip_if_allowed(struct source *f, size_t i, struct copy_field field, status st)
{
    if (!f->c->options.skips_errors || !status_rejects_input(st))
        return st;
    st_clear(st);
    f->is_bad = true;
    f->skipped++;
    if (f->c->options.lists_errors)
        tell(f,
             status_new(
                 ST_SUCCESS,
                 "skipping row due to data type incompatibility at line %llu for column \"%s\": %s",
                 (unsigned long long)current_line(f), f->c->columns[i]->name,
                 field.is_null ? "null input"
                               : arena_printf(f->row, "\"%.*s\"",
                                              (int)utf8_offset(field.text, CONTEXT_TEXT_MAX),
                                              field.text.data)));
    return STATUS_OK;
}

static status decode_field(struct source *f, size_t i, struct copy_field field)
{
    const struct column_desc *column = f->c->columns[i];
    const struct type        *t = f->types[i];
    status                    st;

    f->nulls[i] = field.is_null;
    if (field.is_null)
        return skip_if_allowed(f, i, field, domain_check(f->c->context, t, (datum){0}, true));
    st = t->input(f->c->context, f->row, t, field.text, column->typmod, &f->values[i]);
    if (st_ok(st) || st_ok(st = skip_if_allowed(f, i, field, st)))
        return st;
    return with_text(st, arena_printf(f->row, ", column %s", column->name), field.text);
}

static status take_line(struct source *f, slice line)
{
    struct copy       *c = f->c;
    struct copy_field *fields;
    size_t             count;
    status             st;

    TRY_RETURN(string_check(line));
    st = copy_split(&c->options, f->row, line, &fields, &count);
    if (st_ok(st) && c->column_count == 0 && line.size == 0)
        count = 0;
    if (st_ok(st) && count > c->column_count)
        st = status_new(ST_BAD_COPY_FILE, "extra data after last expected column");
    if (!st_ok(st))
        return with_text(st, "", line);
    f->is_bad = false;
    for (size_t i = 0; i < count && !f->is_bad; i++)
        TRY_RETURN(fields[i].is_default ? compute_default(f, i) : decode_field(f, i, fields[i]));
    if (count < c->column_count && !f->is_bad)
        return with_text(
            status_new(ST_BAD_COPY_FILE, "missing data for column \"%s\"", c->columns[count]->name),
            "", line);
    return STATUS_OK;
}

static void try_parallel(struct source *f)
{
    struct copy *c = f->c;

    if (f->header || (f->text.line < PARALLEL_LINES_MIN && !c->context->settings.forces_parallel))
        return;
    f->has_tried_parallel = true;
    f->parallel = recoder_is_on(&c->recoder) || c->options.skips_errors || f->defaults != NULL
                      ? NULL
                      : copy_parallel_new(c);
    f->unparsed = ARENA_ARRAY(c->arena, size_t, c->column_count);
    for (size_t i = 0; i < c->column_count; i++)
        if (!copy_parallel_parses(f->types[i]))
            f->unparsed[f->unparsed_count++] = i;
}

/* At an error, at the end or at a long line, the reader is put back. next_line() meets that line
 * again after the queued ones. */
static status queue_lines(struct source *f)
{
    while (!f->is_blocked && copy_parallel_wants_lines(f->parallel)) {
        struct copy_reader before = f->text;
        slice              line;
        bool               found;
        status             st = copy_reader_line(&f->text, f->at_end, &line, &found);

        if (st_ok(st) && !found && !f->at_end && !f->text.ended) {
            TRY_RETURN(receive_chunk(f));
        } else if (!st_ok(st) || !found || !copy_parallel_add(f->parallel, line, f->text.line)) {
            st_clear(st);
            f->text = before;
            f->is_blocked = true;
        }
    }
    return STATUS_OK;
}

static status take_parsed(struct source *f, const struct parsed_line *line)
{
    memcpy(f->values, line->values, f->c->column_count * sizeof *f->values);
    memcpy(f->nulls, line->nulls, f->c->column_count);
    for (const size_t *i = f->unparsed; i < f->unparsed + f->unparsed_count; i++)
        TRY_RETURN(decode_field(
            f, *i, (struct copy_field){.text = f->values[*i].s, .is_null = f->nulls[*i]}));
    return STATUS_OK;
}

static status next_queued(struct source *f)
{
    struct parsed_line line;
    status             st;

    copy_parallel_take(f->parallel, &line);
    f->line = line.text;
    f->queued_line = line.number;
    st = line.values != NULL ? take_parsed(f, &line) : take_line(f, line.text);
    f->given = st_ok(st);
    return st_ok(st) ? st : in_line(f, st);
}

static status next_line(struct row_feed *feed)
{
    struct source *f = CONTAINER_OF(feed, struct source, feed);

    f->given = false;
    f->queued_line = 0;
    arena_reset(f->row);
    if (!f->has_tried_parallel)
        try_parallel(f);
    if (f->parallel != NULL) {
        TRY_RETURN(queue_lines(f));
        if (copy_parallel_count(f->parallel) > 0)
            return next_queued(f);
        f->is_blocked = false;
    }
    for (;;) {
        slice  line;
        bool   found;
        status st = copy_reader_line(&f->text, f->at_end, &line, &found);

        if (!st_ok(st))
            return in_line(f, st);
        if (!found) {
            if (f->at_end && f->header && f->c->options.header_match)
                return in_line(f, check_header(f, SLICE_EMPTY)); /* never OK: a name is not empty */
            if (f->at_end)
                return STATUS_NO_DATA;
            if (!st_ok(f->wrong_character) && !f->text.ended)
                return in_line(f, status_copy(f->wrong_character));
            TRY_RETURN(receive_chunk(f));
            continue;
        }
        if (UNLIKELY(f->text.ended)) { /* as in PostgreSQL, CopyFail precedes this line's errors */
            TRY_RETURN(arena_try_copy(f->row, line, &line));
            while (!f->at_end)
                TRY_RETURN(receive_chunk(f));
        }
        if (f->header) {
            f->header = false;
            st = string_check(line);
            if (!st_ok(st))
                return in_line(f, st);
            st = check_header(f, line);
            if (!st_ok(st))
                return in_line(f, with_text(st, "", line));
            continue;
        }
        f->line = line;
        st = take_line(f, line);
        f->given = st_ok(st);
        return st_ok(st) ? st : in_line(f, st);
    }
}

/* ---- binary ---- */

static status convert_field(struct source *f, uint32_t type, slice *value)
{
    SCOPED(buf) struct buf text = {0};

    buf_init_in(&text, f->row);
    TRY_RETURN(recode_binary(&f->c->recoder, RECODE_IN, type, *value, &text));
    return arena_try_copy(f->row, buf_slice(&text), value);
}

static status receive_fields(struct source *f)
{
    for (size_t i = 0; i < f->c->column_count; i++) {
        const struct column_desc *column = f->c->columns[i];
        const struct type        *t = f->types[i];
        status                    st;

        f->nulls[i] = f->fields[i].is_null;
        if (f->nulls[i]) {
            TRY_RETURN(domain_check(f->c->context, t, (datum){0}, true));
            continue;
        }
        st = recoder_is_on(&f->c->recoder) ? convert_field(f, t->oid, &f->fields[i].text)
                                           : STATUS_OK;
        if (st_ok(st))
            st = t->receive(f->c->context, f->row, t, f->fields[i].text, column->typmod,
                            &f->values[i]);
        if (!st_ok(st))
            return status_context(st, ", column %s", column->name);
    }
    return STATUS_OK;
}

static status next_binary(struct row_feed *feed)
{
    struct source *f = CONTAINER_OF(feed, struct source, feed);

    f->given = false;
    arena_reset(f->row);
    for (;;) {
        bool   found;
        status st = copy_binary_row(&f->binary, f->at_end, f->fields, f->c->column_count, &found);

        if (st_ok(st) && !found) {
            if (f->at_end)
                return STATUS_NO_DATA;
            TRY_RETURN(receive_chunk(f));
            continue;
        }
        if (st_ok(st))
            st = receive_fields(f);
        f->given = st_ok(st);
        return st_ok(st) ? st : in_line(f, st);
    }
}

/* ---- the statement ---- */

/* Whether a copy of the reader finds one more row. Errors are left for the real reader to
 * report. */
static bool skip_row(struct source *f, struct copy_reader *text, struct copy_binary_reader *binary,
                     slice *line)
{
    bool   found = false;
    status st = f->c->options.binary
                    ? copy_binary_row(binary, f->at_end, f->fields, f->c->column_count, &found)
                    : copy_reader_line(text, f->at_end, line, &found);

    found &= st_ok(st);
    st_clear(st);
    return found;
}

/* Whether ON_ERROR certainly keeps the line. Only input functions without effects may be tried. */
static bool is_accepted(struct source *f, slice line)
{
    struct copy       *c = f->c;
    struct copy_field *fields;
    size_t             count = 0;
    status             st = string_check(line);
    bool               is_certain;

    arena_reset(f->row);
    if (st_ok(st))
        st = copy_split(&c->options, f->row, line, &fields, &count);
    is_certain = st_ok(st) && count == c->column_count;
    for (size_t i = 0; is_certain && i < count; i++) {
        const struct type *t = f->types[i];

        is_certain = copy_parallel_parses(t) && !fields[i].is_default;
        if (is_certain && !fields[i].is_null)
            st =
                t->input(c->context, f->row, t, fields[i].text, c->columns[i]->typmod, &(datum){0});
        is_certain &= st_ok(st);
    }
    st_clear(st);
    return is_certain;
}

/* Read ahead and count the rows, so that their sequence values can be reserved in one call. A row
 * that WHERE rejects takes its values too, but one that ON_ERROR skips does not. */
static status count_rows(struct source *f)
{
    struct copy_reader        text;
    struct copy_binary_reader binary;

    while (!f->at_end && st_ok(f->wrong_character) && !f->text.ended &&
           f->text.pending.size - f->text.at + f->binary.pending.size - f->binary.at < COUNTED_SIZE)
        TRY_RETURN(receive_chunk(f));
    text = f->text;
    binary = f->binary;
    for (slice line = SLICE_EMPTY; skip_row(f, &text, &binary, &line); f->lines_counted++) {
        f->feed.rows_to_come += !f->c->options.skips_errors || is_accepted(f, line);
        TRY_RETURN(sql_maybe_yield(f->c->context));
    }
    return STATUS_OK;
}

static status next_row(struct row_feed *feed)
{
    struct source *f = CONTAINER_OF(feed, struct source, feed);

    if (feed->must_count && f->lines_counted == 0 && f->parallel == NULL) {
        f->given = false;
        TRY_RETURN(count_rows(f));
    }
    f->lines_counted -= f->lines_counted > 0;
    TRY_RETURN(f->c->options.binary ? next_binary(feed) : next_line(feed));
    feed->line = current_line(f);
    if (f->queued_line != 0)
        feed->rows_to_come = copy_parallel_count(f->parallel);
    else
        feed->rows_to_come -= feed->rows_to_come > 0 && !f->is_bad;
    return STATUS_OK;
}

static status next_passing(struct row_feed *feed)
{
    struct source *f = CONTAINER_OF(feed, struct source, feed);
    bool           passes = false;

    while (!passes) {
        TRY_RETURN(next_row(feed));
        passes = !f->is_bad;
        if (passes && f->filter != NULL)
            TRY_RETURN(copy_filter_run(f->filter, f->row, f->values, f->nulls, &passes));
        TRY_RETURN(sql_maybe_yield(f->c->context));
    }
    return STATUS_OK;
}

static size_t inserted_count(const struct copy *c)
{
    return c->column_count + c->computed_count;
}

static status plan_insert(struct copy *c)
{
    const char *list = "", *values = "", *insert;

    for (size_t i = 0; i < inserted_count(c); i++) {
        list = arena_printf(c->arena, "%s%s%s", list, i > 0 ? ", " : "",
                            copy_quoted(c->arena, c->columns[i]->name));
        values = arena_printf(c->arena, "%s%s$%zu", values, i > 0 ? ", " : "", i + 1);
    }
    insert = inserted_count(c) == 0
                 ? arena_printf(c->arena, "INSERT INTO %s DEFAULT VALUES", copy_relation_text(c))
                 : arena_printf(c->arena, "INSERT INTO %s (%s) OVERRIDING SYSTEM VALUE VALUES (%s)",
                                copy_relation_text(c), list, values);
    return copy_plan(c, insert, SLICE_EMPTY);
}

static status insert_all(struct source *f, uint64_t *rows)
{
    struct copy  *c = f->c;
    struct runner r;
    status        st;

    runner_init(&r, c->context, c->plan, c->context->account);
    r.params = f->values;
    r.param_nulls = f->nulls;
    r.param_count = inserted_count(c);
    r.feed = &f->feed;
    st = runner_run(&r, NULL, NULL, rows);
    runner_deinit(&r);
    if (st_ok(st) || (!f->given && f->feed.failed_line == 0))
        return st;
    const char *of_routines = arena_strdup(c->arena, status_fields(st)->context);

    st = status_context(st, "%s", "");
    /* PostgreSQL inserts index entries in bulk, when it no longer has the rows' text. The text of
     * an earlier line is gone here too. */
    if (!c->options.binary && status_code(st) != ST_UNIQUE_VIOLATION && f->feed.failed_line == 0)
        st = with_text(st, "", f->line);
    st = in_line(f, st);
    if (of_routines == NULL || status_fields(st)->context == NULL)
        return st;
    return status_context(st, "%s\n%s", of_routines, status_fields(st)->context);
}

status copy_from(struct copy *c, slice text, uint64_t *rows)
{
    SCOPED(arena) struct arena *row = arena_new(env_heap(c->context->env), c->context->account);
    struct source               f = {.c = c, .row = row, .header = c->options.header};
    status                      st;

    if (c->stmt->where_clause != NULL)
        TRY_RETURN(copy_filter_new(c, text, &f.filter));
    if (c->options.default_text != NULL)
        TRY_RETURN(compile_defaults(&f));
    TRY_RETURN(plan_insert(c));
    TRY_RETURN(query_refusal(c->plan->planned->query));
    if (policies_apply(c->context->catalog, c->context->user_oid, c->table))
        return status_hint(
            status_new(ST_FEATURE_NOT_SUPPORTED, "COPY FROM not supported with row-level security"),
            "Use INSERT statements instead.");
    /* Fail before requesting data, or data that the client has already sent would be parsed as
     * statements. */
    if (txn_is_read_only(c->context->txn) && !c->table->is_temporary)
        return status_new(ST_READ_ONLY_TRANSACTION,
                          "cannot execute COPY FROM in a read-only transaction");
    TRY_RETURN(c->sink->copy_in_begin(c->sink, copy_format_of(c), c->column_count));
    if ((f.filter == NULL || !copy_filter_sees_rows(f.filter)) &&
        !f.of_defaults.is_order_sensitive) /* otherwise it is no bulk load */
        f.feed.copied_count = (uint16_t)c->column_count;
    f.feed.next = f.filter != NULL || c->options.skips_errors ? next_passing : next_row;
    f.values = ARENA_ARRAY(c->arena, datum, inserted_count(c));
    f.nulls = ARENA_ARRAY(c->arena, bool, inserted_count(c));
    f.fields = ARENA_ARRAY(c->arena, struct copy_field, c->column_count);
    f.types = ARENA_ARRAY(c->arena, const struct type *, c->column_count);
    for (size_t i = 0; i < c->column_count; i++)
        f.types[i] = type_by_oid(c->columns[i]->type);
    copy_reader_init(&f.text, &c->options, env_heap(c->context->env));
    copy_binary_reader_init(&f.binary, env_heap(c->context->env));
    buf_charge_to(&f.text.pending, c->context->account);
    buf_charge_to(&f.binary.pending, c->context->account);
    buf_init(&f.unconverted, env_heap(c->context->env));
    buf_charge_to(&f.unconverted, c->context->account);
    st = insert_all(&f, rows);
    if (st_ok(st) && f.skipped > 0)
        tell(&f,
             status_new(ST_SUCCESS, "%llu %s skipped due to data type incompatibility",
                        (unsigned long long)f.skipped, f.skipped == 1 ? "row was" : "rows were"));
    copy_parallel_free(f.parallel);
    st_clear(f.wrong_character);
    buf_deinit(&f.unconverted);
    copy_reader_deinit(&f.text);
    copy_binary_reader_deinit(&f.binary);
    return st;
}
