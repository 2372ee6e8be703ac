#include "sql/parse/parse.h"

#include <limits.h>
#include <pg_query.h>

#include "base/hmap.h"
#include "env/env.h"
#include "env/spans.h"
#include "sql/parse/byte_escapes.h"
#include "sql/parse/grammar.h"
#include "sql/parse/depth_guard.h"
#include "sql/parse/literal_rows.h"
#include "sql/parse/normalise.h"
#include "sql/parse/own_syntax.h"
#include "sql/parse/respell.h"
#include "sql/parse/scan.h"
#include "sql/parse/stray_params.h"
#include "sql/parse/tree_capture.h"
#include "sql/types/text/sql_ascii.h"

/* Some tokens make several levels of messages (a subquery in an expression makes seven with two),
 * and one level costs protobuf-c about 1.5 KiB of stack: 16,384 tokens of depth need less than
 * 128 MiB, half of the worker's large stack. Measured by tests/unit/sql/bind/test_parse.c. */

/* One or two thousand tokens, which take a few milliseconds to parse. */
enum { LARGE_TEXT = 4096 };
enum { LITERAL_ROWS_TEXT = 512 };    /* a shorter text has too few rows for literal_rows.h */
enum { REPEAT_SIZE_MAX = 64 << 10 }; /* a longer statement is always parsed */

enum shape_state { SHAPE_SEEN, SHAPE_FITS, SHAPE_DOES_NOT_FIT };

struct parse_job {
    status (*parse)(struct parse_job *job);
    slice               text;
    enum grammar        grammar;
    struct arena       *arena;
    size_t              depth_max;
    size_t              memory; /* estimated bytes for parsing */
    struct parse_result result;
    size_t              capacity;   /* of result.statements */
    struct normalised  *normalised; /* this and `shapes` are for parse_separately() */
    struct hmap         shapes;     /* normalised statement -> enum shape_state */
    status              st;
};

static status too_complex(void)
{
    return status_hint(status_new(ST_STATEMENT_TOO_COMPLEX, "stack depth limit exceeded"),
                       "Simplify the statement: it is nested too deeply.");
}

/* libpg_query returns only messages. PostgreSQL's scanner and grammar add a hint to these. */
static const struct {
    const char *message, *function; /* NULL: any */
    const char *hint;
} hints[] = {
    {"LIMIT #,# syntax is not supported", NULL, "Use separate LIMIT and OFFSET clauses."},
    {"UNENCRYPTED PASSWORD is no longer supported", NULL,
     "Remove UNENCRYPTED to store the password in encrypted form instead."},
    {"missing argument", NULL, "Use NONE to denote the missing argument of a unary operator."},
    {"invalid Unicode escape", "str_udeescape", "Unicode escapes must be \\XXXX or \\+XXXXXX."},
    {"invalid Unicode escape", NULL, "Unicode escapes must be \\uXXXX or \\UXXXXXXXX."},
};

static status with_hint(status st, const char *function)
{
    for (size_t i = 0; i < ARRAY_LEN(hints); i++)
        if (strcmp(status_message(st), hints[i].message) == 0 &&
            (hints[i].function == NULL ||
             (function != NULL && strcmp(function, hints[i].function) == 0)))
            return status_hint(st, "%s", hints[i].hint);
    return st;
}

/* libpg_query returns no SQLSTATE. The errors of PostgreSQL 15's scanner and grammar that are not
 * syntax errors are recognized by a substring of their message. */
static const struct {
    const char      *part;
    enum status_code code;
} error_codes[] = {
    {"invalid byte sequence for encoding", ST_CHARACTER_NOT_IN_REPERTOIRE},
    {"column number must be in range", ST_INVALID_PARAMETER_VALUE},
    {"precision for type float must be", ST_INVALID_PARAMETER_VALUE},
    {"for hash partition provided more than once", ST_DUPLICATE_OBJECT},
    {"frame start cannot be", ST_WINDOWING_ERROR},
    {"frame end cannot be", ST_WINDOWING_ERROR},
    {"frame starting from", ST_WINDOWING_ERROR},
    {"is reserved", ST_RESERVED_NAME},
    {"cannot be used as a role name here", ST_RESERVED_NAME},
    {"syntax is not supported", ST_SYNTAX_ERROR}, /* LIMIT a,b */
    {"not supported", ST_FEATURE_NOT_SUPPORTED},
    {"not yet supported", ST_FEATURE_NOT_SUPPORTED},
    {"not implemented", ST_FEATURE_NOT_SUPPORTED},
    {"not yet implemented", ST_FEATURE_NOT_SUPPORTED},
    {"no longer supported", ST_FEATURE_NOT_SUPPORTED},
    {"no longer required", ST_FEATURE_NOT_SUPPORTED},
    {"is only supported for", ST_FEATURE_NOT_SUPPORTED},
    {"constraints cannot be marked", ST_FEATURE_NOT_SUPPORTED},
    {"cannot include schema elements", ST_FEATURE_NOT_SUPPORTED},
    {"current database cannot be changed", ST_FEATURE_NOT_SUPPORTED},
    {"aggregates cannot have output arguments", ST_FEATURE_NOT_SUPPORTED},
    {"an ordered-set aggregate with a VARIADIC", ST_FEATURE_NOT_SUPPORTED},
    {"unsafe use of string constant", ST_FEATURE_NOT_SUPPORTED},
    {"unrecognized partitioning strategy", ST_INVALID_PARAMETER_VALUE},
};

static enum status_code error_code(const PgQueryError *e)
{
    /* Messages of the grammar's own rules quote the text: "syntax error at or near ...". */
    if (strstr(e->message, " at or near \"") != NULL)
        return ST_SYNTAX_ERROR;
    /* This is for E'\u...'. U&'\...' is resolved elsewhere and fails with a syntax error. */
    if (strcmp(e->message, "invalid Unicode escape") == 0 && e->funcname != NULL &&
        strcmp(e->funcname, "str_udeescape") != 0)
        return ST_INVALID_ESCAPE_SEQUENCE;
    for (size_t i = 0; i < ARRAY_LEN(error_codes); i++)
        if (strstr(e->message, error_codes[i].part) != NULL)
            return error_codes[i].code;
    return ST_SYNTAX_ERROR;
}

static status error_from_library(const PgQueryError *e)
{
    /* The grammar's own stack has a limit too, which it reports as exhausted memory. */
    if (strncmp(e->message, "memory exhausted", strlen("memory exhausted")) == 0)
        return too_complex();
    if (strncmp(e->message, "out of memory", strlen("out of memory")) == 0)
        return STATUS_OOM;
    return status_at(with_hint(status_new(error_code(e), "%s", e->message), e->funcname),
                     e->cursorpos);
}

static slice trimmed(slice text)
{
    while (text.size > 0 && strchr(" \t\n\r\f", text.data[0]) != NULL)
        text = slice_from(text, 1);
    while (text.size > 0 && strchr(" \t\n\r\f", text.data[text.size - 1]) != NULL)
        text.size--;
    return text;
}

/* The statement's text, without the surrounding spaces that the grammar includes. */
static slice text_of(slice text, const PgQuery__RawStmt *raw)
{
    size_t from = (size_t)raw->stmt_location;

    return trimmed(
        slice_make(text.data + from, raw->stmt_len > 0 ? (size_t)raw->stmt_len : text.size - from));
}

static status check_text(slice text, size_t depth_max)
{
    if (memchr(text.data == NULL ? "" : text.data, '\0', text.size) != NULL)
        return status_new(ST_CHARACTER_NOT_IN_REPERTOIRE,
                          "invalid byte sequence for encoding \"UTF8\": 0x00");
    if (text.size > INT_MAX / 2)
        return status_new(ST_LIMIT_EXCEEDED, "the statement is longer than %d bytes", INT_MAX / 2);
    if (parse_depth_bound(text, depth_max) > depth_max)
        return too_complex();
    return STATUS_OK;
}

/* ---- on a large stack ---- */

/* Copy the text into the form that libpg_query needs. */
static slice copy_text(struct arena *a, slice text)
{
    char *copy = arena_cstr(a, text);

    sql_blank_comments_in_strings(copy, text.size);
    return slice_make(copy, text.size);
}

/* Neither libpg_query (longjmp, thread-local memory contexts) nor protobuf-c tolerates a yield.
 * Nothing in this function yields. */
static status call_library(struct arena *a, enum grammar grammar, slice copy,
                           PgQuery__ParseResult **tree)
{
    bool                       needs_admit;
    const char                *masked = grammar_mask(a, grammar, copy, &needs_admit);
    PgQueryProtobufParseResult raw = parse_to_tree(masked, a, tree);
    status                     st;

    if (raw.error != NULL) {
        grammar_unmask(raw.error->message);
        st = error_from_library(raw.error);
        st = masked != copy.data && grammar == GRAMMAR_15 ? grammar_explain(st, copy) : st;
    } else {
        st = *tree == NULL ? status_new(ST_INTERNAL, "the parser's result could not be read")
             : needs_admit ? grammar_admit(grammar, *tree, copy)
                           : STATUS_OK;
    }
    pg_query_free_protobuf_parse_result(raw);
    return st;
}

static status make_tree(struct arena *a, enum grammar grammar, slice copy,
                        PgQuery__ParseResult **tree)
{
    status st = STATUS_OK;

    if (copy.size < LITERAL_ROWS_TEXT || !literal_rows_parse(a, grammar, copy, call_library, tree))
        st = call_library(a, grammar, copy, tree);
    if (status_code(st) == ST_SYNTAX_ERROR)
        st = own_syntax_parse(a, grammar, copy, call_library, st, tree);
    return st_ok(st) ? stray_params_refuse(*tree, copy) : st;
}

static status parse_together(struct parse_job *job)
{
    slice                 copy = copy_text(job->arena, job->text);
    PgQuery__ParseResult *tree;

    TRY_RETURN(make_tree(job->arena, job->grammar, copy, &tree));
    job->result.count = tree->n_stmts;
    job->result.statements = ARENA_ARRAY(job->arena, struct parse_statement, tree->n_stmts);
    for (size_t i = 0; i < tree->n_stmts; i++) {
        slice own = text_of(copy, tree->stmts[i]);

        job->result.statements[i] = (struct parse_statement){
            .node = tree->stmts[i]->stmt, .text = own, .location = (int)(own.data - copy.data)};
    }
    return STATUS_OK;
}

/* `part` is a slice of job->text, after the statements added so far. */
static int characters_before(const struct parse_job *job, slice part)
{
    const struct parse_statement  none = {0};
    const struct parse_statement *last =
        job->result.count > 0 ? &job->result.statements[job->result.count - 1] : &none;
    slice rest = slice_from(job->text, (size_t)last->location);

    return last->characters_before + parse_position(rest, (int)(part.data - rest.data)) - 1;
}

static status parse_one(struct arena *a, enum grammar grammar, slice copy,
                        const PgQuery__Node **node)
{
    PgQuery__ParseResult *tree;

    TRY_RETURN(make_tree(a, grammar, copy, &tree));
    if (tree->n_stmts > 1)
        return status_new(ST_INTERNAL, "the end of a statement was not found");
    *node = tree->n_stmts == 1 ? tree->stmts[0]->stmt : NULL;
    return STATUS_OK;
}

/* Normalise the statement to get its shape. Most queries have one statement, so the first is
 * skipped. */
static bool find_shape(struct parse_job *job, slice text)
{
    return job->result.count > 0 && text.size <= REPEAT_SIZE_MAX &&
           normalise(job->normalised, text, true);
}

/* Whether the current shape was seen before and is valid with any literals. That holds if the
 * grammar accepts parameters in their places. Where it accepts only literals, it may reject some
 * values. */
static bool repeats_shape(struct parse_job *job)
{
    const struct normalised *n = job->normalised;
    enum shape_state        *state = hmap_get(&job->shapes, buf_slice(&n->key));

    if (state == NULL) {
        state = ARENA_NEW(job->arena, enum shape_state);
        *state = SHAPE_SEEN;
        hmap_put(&job->shapes, buf_slice(&n->key), state);
    } else if (*state == SHAPE_SEEN) {
        SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
        PgQuery__ParseResult       *tree;
        status st = make_tree(a, job->grammar, slice_make(n->key.data, n->sql_size), &tree);

        *state = st_ok(st) ? SHAPE_FITS : SHAPE_DOES_NOT_FIT;
        st_clear(st);
    }
    return *state == SHAPE_FITS;
}

/* Add the statement that this part of job->text holds, unless it has only comments. */
static status add_statement(struct parse_job *job, slice part)
{
    struct parse_statement added = {.text = copy_text(job->arena, part),
                                    .location = (int)(part.data - job->text.data),
                                    .characters_before = characters_before(job, part)};

    if (!find_shape(job, added.text) || !repeats_shape(job)) {
        TRY_RETURN(parse_one(job->arena, job->grammar, added.text, &added.node));
        if (added.node == NULL)
            return STATUS_OK;
    }
    ARENA_GROW(job->arena, job->result.statements, job->result.count, job->capacity);
    job->result.statements[job->result.count++] = added;
    return STATUS_OK;
}

/* Let the grammar split `rest` into statements, or report the same error as PostgreSQL. */
static status add_by_grammar(struct parse_job *job, slice rest)
{
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
    PgQuery__ParseResult       *tree;
    status                      st = make_tree(a, job->grammar, copy_text(a, rest), &tree);

    if (!st_ok(st))
        return status_shift(st, characters_before(job, rest));
    for (size_t i = 0; i < tree->n_stmts; i++)
        TRY_RETURN(add_statement(job, text_of(rest, tree->stmts[i])));
    return STATUS_OK;
}

/* The size of the text before its first semicolon outside of strings and comments. */
static size_t size_before_semicolon(slice text)
{
    struct sql_scanner scanner;
    struct token       t;

    if (memchr(text.data, ';', text.size) == NULL)
        return text.size;
    sql_scanner_init(&scanner, text, true);
    do
        sql_scanner_next(&scanner, &t);
    while (t.kind != TOKEN_END && t.kind != TOKEN_BAD && !token_is_symbol(&t, ';'));
    return t.kind == TOKEN_SYMBOL ? (size_t)(t.start - text.data) : text.size;
}

/* Rules and functions may contain semicolons. The part before such a semicolon does not parse. */
static status add_statements(struct parse_job *job)
{
    slice rest = job->text;

    while (rest.size > 0) {
        size_t size = size_before_semicolon(rest);
        slice  part = trimmed(slice_make(rest.data, size));
        status st = part.size > 0 ? add_statement(job, part) : STATUS_OK;

        if (!st_ok(st)) {
            st_clear(st);
            return add_by_grammar(job, rest);
        }
        rest = slice_from(rest, MIN(size + 1, rest.size));
    }
    return STATUS_OK;
}

static status parse_separately(struct parse_job *job)
{
    struct normalised normalised;
    status            st;

    normalised_init(&normalised, NULL); /* may run on an offload thread */
    hmap_init(&job->shapes, NULL);
    job->normalised = &normalised;
    st = add_statements(job);
    job->normalised = NULL;
    hmap_deinit(&job->shapes);
    normalised_deinit(&normalised);
    return st;
}

static void parse_on_stack(void *arg)
{
    struct parse_job *job = arg;

    job->st = job->parse(job);
}

static status parse_here(struct env *env, struct parse_job *job)
{
    TRY_RETURN(check_text(job->text, job->depth_max));
    if (env != NULL)
        env_call_on_big_stack(env, parse_on_stack, job);
    else
        parse_on_stack(job);
    return job->st;
}

/* ---- large texts are parsed on a thread, since each token takes microseconds ---- */

static void measure_text(void *arg)
{
    struct parse_job *job = arg;

    job->st = check_text(job->text, job->depth_max);
    if (st_ok(job->st))
        job->memory = parse_memory_bound(job->text);
}

static void parse_on_thread(void *arg)
{
    parse_on_stack(arg);
    heap_trim();
}

/* libpg_query uses its own allocator, so its memory is charged in advance. */
static status parse_offloaded(struct env *env, struct arena *a, struct parse_job *job)
{
    struct mem_account *account = arena_account(a);
    status              st;

    env_offload(env, ENV_POOL_SQL, measure_text, job);
    TRY_RETURN(job->st);
    TRY_RETURN(mem_account_check_more(account, job->memory));
    mem_account_charge(account, job->memory);
    job->arena = arena_new(NULL, NULL); /* other threads must not use the worker's heap */
    st = env_offload_deep(env, ENV_POOL_SQL, parse_on_thread, job);
    mem_account_release(account, job->memory);
    arena_adopt(a, job->arena);
    return st_ok(st) ? job->st : st;
}

static status run_job(struct env *env, struct parse_job job, struct parse_result *out)
{
    struct arena *a = job.arena;
    bool          is_large = job.text.size > LARGE_TEXT && env != NULL && fiber_self(env) != NULL;
    struct span_timer timer;

    job.depth_max = env != NULL ? PARSE_DEPTH_MAX : PARSE_DEPTH_SMALL_STACK;
    span_begin(env, &timer, SPAN_PARSE);
    TRY_RETURN(span_end_with(env, &timer,
                             is_large ? parse_offloaded(env, a, &job) : parse_here(env, &job)));
    *out = job.result;
    return arena_check(a);
}

status parse_statements(struct env *env, struct arena *a, slice text, struct parse_result *out)
{
    return run_job(env, (struct parse_job){.parse = parse_together, .text = text, .arena = a}, out);
}

status parse_query(struct env *env, struct arena *a, slice text, struct parse_result *out)
{
    return run_job(env, (struct parse_job){.parse = parse_separately, .text = text, .arena = a},
                   out);
}

static status run_job_in(const struct sql_context *c, struct parse_job job,
                         struct parse_result *out)
{
    if (sql_ascii_is_on(c))
        TRY_RETURN(byte_escapes_widen(c, job.arena, &job.text));
    return run_job(c->env, job, out);
}

status parse_statements_as(const struct sql_context *c, enum grammar grammar, struct arena *a,
                           slice text, struct parse_result *out)
{
    return run_job_in(
        c,
        (struct parse_job){.parse = parse_together, .text = text, .grammar = grammar, .arena = a},
        out);
}

status parse_statements_in(const struct sql_context *c, struct arena *a, slice text,
                           struct parse_result *out)
{
    return parse_statements_as(c, (enum grammar)sql_dialect(c), a, text, out);
}

status parse_query_in(const struct sql_context *c, struct arena *a, slice text,
                      struct parse_result *out)
{
    enum grammar grammar = (enum grammar)sql_dialect(c);

    return run_job_in(
        c,
        (struct parse_job){.parse = parse_separately, .text = text, .grammar = grammar, .arena = a},
        out);
}

int parse_position(slice text, int location)
{
    int position = 1;

    if (location < 0)
        return 0;
    for (size_t i = 0; i < text.size && i < (size_t)location; i++)
        if (((unsigned char)text.data[i] & 0xC0) != 0x80)
            position++;
    return position;
}
