#include "base/status.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/budget.h"
#include "base/buf.h"
#include "base/heap.h"

struct status_object {
    enum status_code     code;
    enum status_cause    cause;
    enum budget_id       budget;
    const char          *holder;
    bool                 is_static;
    char                 sqlstate[6]; /* empty: use the code's SQLSTATE */
    const char          *message, *format;
    const char          *received_format; /* a copy, which `format` then points to */
    const char          *named_format;    /* with the names filled in; NULL: it declares none */
    struct status_fields fields;
    void                *evidence;
    size_t               evidence_size;
};

struct status_object status_oom_object = {
    .code = ST_OUT_OF_MEMORY, .is_static = true, .message = "out of memory"};
struct status_object status_no_data_object = {
    .code = ST_NO_DATA, .is_static = true, .message = "there is no more data"};

static const struct {
    const char *name, *sqlstate, *meaning;
} codes[] = {
#define X(name, sqlstate, retry, meaning) {#name, sqlstate, meaning},
    STATUS_CODES(X)
#undef X
};

enum { TEXT_SIZE_MAX = 1 << 20 };

/* Format a message that quotes a value of many megabytes, truncated at a character boundary. */
PRINTF(1, 0) static char *text_cut(const char *fmt, va_list args)
{
    static const char dots[] = "...";
    char             *text = heap_must_alloc(heap_current(), 1, TEXT_SIZE_MAX + sizeof dots);
    size_t            size;

    vsnprintf(text, TEXT_SIZE_MAX + 1, fmt, args);
    size = strlen(text);
    while (size > 0 && ((unsigned char)text[size - 1] & 0xC0) == 0x80)
        size--;
    if (size > 0 && (unsigned char)text[size - 1] >= 0xC0)
        size--;
    memcpy(text + size, dots, sizeof dots);
    return text;
}

/* Errors outlive the arena of the statement that failed, so each field is a block of its own on the
 * running node's heap. */
PRINTF(1, 0) static char *text_vprintf(const char *fmt, va_list args)
{
    va_list again;
    int     size;
    char   *text;

    va_copy(again, args);
    size = vsnprintf(NULL, 0, fmt, again);
    va_end(again);
    if (size < 0 || size > TEXT_SIZE_MAX) /* negative: the length overflows an int */
        return text_cut(fmt, args);
    text = heap_must_alloc(heap_current(), 1, (size_t)size + 1);
    vsnprintf(text, (size_t)size + 1, fmt, args);
    return text;
}

PRINTF(1, 2) static char *text_printf(const char *fmt, ...)
{
    va_list args;
    char   *text;

    va_start(args, fmt);
    text = text_vprintf(fmt, args);
    va_end(args);
    return text;
}

static void field_set(const char **field, const char *text)
{
    heap_free((void *)(uintptr_t)*field);
    *field = text;
}

static void field_copy(const char **field, const char *text)
{
    if (text != NULL)
        field_set(field, heap_strdup(heap_current(), text));
}

/* Append `text` so that a format prints it. */
static void put_escaped(struct buf *format, const char *text, size_t size)
{
    for (size_t i = 0; i < size; i++)
        buf_append(format, text[i] == '%' ? "%%" : &text[i], text[i] == '%' ? 2 : 1);
}

/* The size of what the first `count` bytes of `fmt` print. */
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wformat-nonliteral"
static size_t          printed_size(const char *fmt, ptrdiff_t count, va_list args)
{
    char   *start = text_printf("%.*s", (int)count, fmt);
    va_list copy;
    int     size;

    va_copy(copy, args);
    size = vsnprintf(NULL, 0, start, copy);
    va_end(copy);
    heap_free(start);
    return size < 0 ? SIZE_MAX : (size_t)size;
}
#pragma GCC diagnostic pop

/* Replace each NAME_FMT with its argument, which `message` has in printed form. */
static char *fill_in_names(const char *fmt, const char *message, va_list args)
{
    SCOPED(buf) struct buf out = {.heap = heap_current()};
    const char            *rest = fmt;

    for (const char *at; (at = strstr(rest, NAME_FMT)) != NULL; rest = at + strlen(NAME_FMT)) {
        size_t start = printed_size(fmt, at - fmt, args);
        size_t end = printed_size(fmt, at + strlen(NAME_FMT) - fmt, args);

        if (end > strlen(message)) /* it was truncated */
            break;
        buf_append(&out, rest, (size_t)(at - rest));
        put_escaped(&out, message + start, end - start);
    }
    buf_append_cstr(&out, rest);
    return heap_strdup(heap_current(), buf_cstr(&out));
}

PRINTF(2, 0) status status_vnew(enum status_code code, const char *fmt, va_list args)
{
    struct status_object *st = heap_must_alloc(heap_current(), 1, sizeof *st);
    va_list               again;

    ASSERT(code < STATUS_CODE_COUNT); /* SUCCESS: notices that report no trouble are statuses too */
    st->code = code;
    va_copy(again, args);
    st->message = text_vprintf(fmt, args);
    st->format = fmt;
    if (strstr(fmt, NAME_FMT) != NULL)
        st->named_format = fill_in_names(fmt, st->message, again);
    va_end(again);
    return st;
}

status status_new(enum status_code code, const char *fmt, ...)
{
    va_list args;
    status  st;

    va_start(args, fmt);
    st = status_vnew(code, fmt, args);
    va_end(args);
    return st;
}

status status_too_large(const char *what, uint64_t size, uint64_t size_max)
{
    return status_new(ST_LIMIT_EXCEEDED, "%s is %llu bytes, maximum is %llu", what,
                      (unsigned long long)size, (unsigned long long)size_max);
}

status status_wrap(status st, const char *fmt, ...)
{
    va_list args;
    char   *prefix;

    if (st_ok(st))
        return st;
    va_start(args, fmt);
    prefix = text_vprintf(fmt, args);
    va_end(args);
    if (st->is_static)
        st = status_new(st->code, "%s: %s", prefix, st->message);
    else
        field_set(&st->message, text_printf("%s: %s", prefix, st->message));
    heap_free(prefix);
    return st;
}

static bool has_fields(status st)
{
    return !st_ok(st) && !st->is_static;
}

#define SET_FIELD(st, field, fmt)                                                                  \
    do {                                                                                           \
        va_list args_;                                                                             \
        if (!has_fields(st))                                                                       \
            return st;                                                                             \
        va_start(args_, fmt);                                                                      \
        field_set(&(st)->fields.field, text_vprintf(fmt, args_));                                  \
        va_end(args_);                                                                             \
        return st;                                                                                 \
    } while (0)

status status_detail(status st, const char *fmt, ...)
{
    SET_FIELD(st, detail, fmt);
}

status status_hint(status st, const char *fmt, ...)
{
    SET_FIELD(st, hint, fmt);
}

status status_context(status st, const char *fmt, ...)
{
    SET_FIELD(st, context, fmt);
}

status status_add_context(status st, const char *fmt, ...)
{
    enum { CONTEXT_SIZE_MAX = 64 << 10 };
    va_list args;
    char   *line;

    if (!has_fields(st) ||
        (st->fields.context != NULL && strlen(st->fields.context) > CONTEXT_SIZE_MAX))
        return st;
    va_start(args, fmt);
    line = text_vprintf(fmt, args);
    va_end(args);
    if (st->fields.context == NULL) {
        st->fields.context = line;
        return st;
    }
    field_set(&st->fields.context, text_printf("%s\n%s", st->fields.context, line));
    heap_free(line);
    return st;
}

status status_in_query(status st, const char *query, size_t size)
{
    if (!has_fields(st) || st->fields.position == 0)
        return st;
    field_set(&st->fields.query, text_printf("%.*s", (int)size, query));
    st->fields.query_position = st->fields.position;
    st->fields.position = 0;
    return st;
}

status status_show_as(status st, const char *sqlstate)
{
    if (has_fields(st))
        snprintf(st->sqlstate, sizeof st->sqlstate, "%.5s", sqlstate);
    return st;
}

status status_at(status st, int position)
{
    if (has_fields(st) && st->fields.position == 0)
        st->fields.position = position;
    return st;
}

status status_shift(status st, int characters)
{
    if (has_fields(st) && st->fields.position > 0)
        st->fields.position += characters;
    return st;
}

status status_object_names(status st, const char *schema, const char *table, const char *column,
                           const char *type, const char *constraint)
{
    if (!has_fields(st))
        return st;
    field_copy(&st->fields.schema, schema);
    field_copy(&st->fields.table, table);
    field_copy(&st->fields.column, column);
    field_copy(&st->fields.type, type);
    field_copy(&st->fields.constraint, constraint);
    return st;
}

status status_routine(status st, const char *routine)
{
    if (has_fields(st))
        field_copy(&st->fields.routine, routine);
    return st;
}

status status_with_cause(status st, enum status_cause cause)
{
    if (has_fields(st))
        st->cause = cause;
    return st;
}

status status_with_evidence(status st, const void *data, size_t size)
{
    void *copy;

    if (!has_fields(st))
        return st;
    copy = size > 0 ? memcpy(heap_must_alloc(heap_current(), 1, size), data, size) : NULL;
    heap_free(st->evidence);
    st->evidence = copy;
    st->evidence_size = size;
    return st;
}

const void *status_evidence(status st, size_t *size)
{
    *size = st_ok(st) ? 0 : st->evidence_size;
    return st_ok(st) ? NULL : st->evidence;
}

status status_copy(status st)
{
    status copy;

    if (!has_fields(st))
        return st;
    copy = status_new(st->code, "%s", st->message);
    copy = status_object_names(copy, st->fields.schema, st->fields.table, st->fields.column,
                               st->fields.type, st->fields.constraint);
    field_copy(&copy->fields.detail, st->fields.detail);
    field_copy(&copy->fields.hint, st->fields.hint);
    field_copy(&copy->fields.context, st->fields.context);
    field_copy(&copy->fields.routine, st->fields.routine);
    field_copy(&copy->received_format, st->received_format);
    copy->format = st->received_format != NULL ? copy->received_format : st->format;
    field_copy(&copy->named_format, st->named_format);
    copy->cause = st->cause;
    copy->budget = st->budget;
    field_copy(&copy->holder, st->holder);
    copy->fields.position = st->fields.position;
    field_copy(&copy->fields.query, st->fields.query);
    copy->fields.query_position = st->fields.query_position;
    memcpy(copy->sqlstate, st->sqlstate, sizeof copy->sqlstate);
    return status_with_evidence(copy, st->evidence, st->evidence_size);
}

enum status_code status_code(status st)
{
    return st_ok(st) ? ST_SUCCESS : st->code;
}

enum status_cause status_cause(status st)
{
    return st_ok(st) ? CAUSE_NONE : st->cause;
}

const char *status_sqlstate(status st)
{
    return has_fields(st) && st->sqlstate[0] != '\0' ? st->sqlstate
                                                     : codes[status_code(st)].sqlstate;
}

status status_with_format(status st, const char *format)
{
    if (has_fields(st)) {
        field_copy(&st->received_format, format);
        st->format = st->received_format;
    }
    return st;
}

/* Errors of class 42 quote names from a statement's text. Any text but the client's may have been
 * built from values, as by EXECUTE. */
static bool may_quote_built_text(status st)
{
    return strncmp(codes[st->code].sqlstate, "42", 2) == 0 &&
           st->code != ST_INSUFFICIENT_PRIVILEGE &&
           (st->fields.position == 0 || st->fields.context != NULL);
}

const char *status_format(status st)
{
    if (!has_fields(st))
        return status_message(st);
    return st->named_format != NULL && !may_quote_built_text(st) ? st->named_format : st->format;
}

const char *status_message(status st)
{
    return st_ok(st) ? "success" : st->message;
}

const struct status_fields *status_fields(status st)
{
    static const struct status_fields none = {0};

    return st_ok(st) ? &none : &st->fields;
}

enum status_code status_code_from_sqlstate(const char *sqlstate)
{
    for (int code = 0; code < STATUS_CODE_COUNT; code++) {
        if (strcmp(codes[code].sqlstate, sqlstate) == 0)
            return (enum status_code)code;
    }
    return ST_INTERNAL;
}

const char *sqlstate_meaning(const char *sqlstate)
{
    for (size_t i = 0; i < ARRAY_LEN(codes); i++)
        if (strcmp(codes[i].sqlstate, sqlstate) == 0)
            return codes[i].meaning;
    return "";
}

const char *status_code_meaning(enum status_code code)
{
    return codes[code].meaning;
}

const char *status_code_name(enum status_code code)
{
    return codes[code].name;
}

void st_clear(status st)
{
    if (!has_fields(st))
        return;
    field_set(&st->message, NULL);
    field_set(&st->fields.detail, NULL);
    field_set(&st->fields.hint, NULL);
    field_set(&st->fields.context, NULL);
    field_set(&st->fields.schema, NULL);
    field_set(&st->fields.table, NULL);
    field_set(&st->fields.column, NULL);
    field_set(&st->fields.type, NULL);
    field_set(&st->fields.constraint, NULL);
    field_set(&st->fields.routine, NULL);
    field_set(&st->fields.query, NULL);
    field_set(&st->holder, NULL);
    field_set(&st->received_format, NULL);
    field_set(&st->named_format, NULL);
    heap_free(st->evidence);
    heap_free(st);
}

/* ---- budgets ---- */

const struct budget_kind *budget_kind(enum budget_id id)
{
    static const struct budget_kind kinds[BUDGET_COUNT] = {{.name = ""},
#define X(id, name, code, unit, subject, remedy) {name, ST_##code, BUDGET_##unit, subject, remedy},
                                                           BUDGETS(X)
#undef X
    };

    return &kinds[id];
}

enum budget_id budget_by_name(const char *name)
{
    enum budget_id id = BUDGET_COUNT - 1;

    while (id != BUDGET_NONE && strcmp(budget_kind(id)->name, name) != 0)
        id--;
    return id;
}

status budget_error(enum budget_id id, const char *holder, const char *fmt, ...)
{
    SCOPED(buf) struct buf whole = {.heap = heap_current()};
    va_list                args;
    status                 st;

    ASSERT(budget_kind(id)->code != ST_SUCCESS);
    va_start(args, fmt);
    st = status_vnew(budget_kind(id)->code, fmt, args);
    va_end(args);
    put_escaped(&whole, st->message, strlen(st->message)); /* it has only names and amounts */
    field_copy(&st->named_format, buf_cstr(&whole));
    return status_with_budget(st, id, holder);
}

status status_with_budget(status st, enum budget_id id, const char *holder)
{
    if (has_fields(st)) {
        st->budget = id;
        field_copy(&st->holder, holder);
    }
    return st;
}

enum budget_id status_budget(status st, const char **holder)
{
    *holder = !st_ok(st) && st->holder != NULL ? st->holder : "";
    return st_ok(st) ? BUDGET_NONE : st->budget;
}
