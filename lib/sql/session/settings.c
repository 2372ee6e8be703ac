#include "sql/session/settings.h"

#include <errno.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "base/arena.h"
#include "base/ascii.h"
#include "base/assert.h"
#include "base/buf.h"
#include "sql/parse/scan.h"

static const struct setting_def defs[] = {
#define X(id, name, kind, fallback, unit, min, max, values, flags, category, text)                 \
    {name, kind, fallback, unit, min, max, values, flags, category, text},
#include "sql/session/settings.def"
#undef X
};

/* A setting has three values: the one that RESET restores, the one that applies after commit, and
 * the current one. SET LOCAL changes only the last. NULL means the same as the previous level. */
struct value {
    char *reset;
    char *committed; /* SET */
    char *local;     /* SET LOCAL */

    const char *source; /* of `reset`; NULL: the client */
};

struct undo {
    int   id; /* a custom one: SETTING_COUNT + position */
    char *committed, *local;
};

struct custom {
    char        *name;
    struct value value;
};

struct settings {
    struct heap        *heap;
    struct mem_account *account;
    setting_apply       apply;
    setting_report      report;
    void               *ctx;
    struct value       *values[SETTING_COUNT]; /* NULL: never set */
    struct custom      *customs;
    size_t              custom_count;
    struct undo        *undos;
    size_t              undo_count, undo_capacity;
    uint64_t            version;
};

const struct setting_def *setting_def_at(size_t position)
{
    return position < ARRAY_LEN(defs) ? &defs[position] : NULL;
}

int setting_find(slice name)
{
    for (int id = 0; id < SETTING_COUNT; id++) {
        if (name.size > 0 && (defs[id].name[0] | 0x20) == (name.data[0] | 0x20) &&
            strlen(defs[id].name) == name.size &&
            strncasecmp(defs[id].name, name.data, name.size) == 0)
            return id;
    }
    return -1;
}

struct settings *settings_new(struct heap *heap, struct mem_account *account, setting_apply apply,
                              setting_report report, void *ctx)
{
    struct settings *s = heap_must_alloc(heap, 1, sizeof *s);

    *s = (struct settings){
        .heap = heap, .account = account, .apply = apply, .report = report, .ctx = ctx};
    return s;
}

/* ---- memory: each stored text and each undo record is charged to the account ---- */

static size_t size_of(const char *text)
{
    return text != NULL ? strlen(text) + 1 : 0;
}

/* Both accept NULL. */
static char *keep(struct settings *s, const char *text)
{
    mem_account_charge(s->account, size_of(text));
    return text != NULL ? heap_strdup(s->heap, text) : NULL;
}

static void drop(struct settings *s, char *text)
{
    mem_account_release(s->account, size_of(text));
    heap_free(text);
}

static void value_free(struct settings *s, struct value *v)
{
    drop(s, v->reset);
    drop(s, v->committed);
    drop(s, v->local);
}

/* The caller takes ownership of its texts. */
static struct undo pop_undo(struct settings *s)
{
    mem_account_release(s->account, sizeof *s->undos);
    return s->undos[--s->undo_count];
}

static void undo_clear(struct settings *s)
{
    enum { UNDOS_KEPT = 256 };

    while (s->undo_count > 0) {
        struct undo u = pop_undo(s);

        drop(s, u.committed);
        drop(s, u.local);
    }
    if (s->undo_capacity <= UNDOS_KEPT)
        return;
    heap_free(s->undos);
    s->undos = NULL;
    s->undo_capacity = 0;
}

/* Some memory must remain, so that the session can still parse a RESET. A reset or a short value is
 * never rejected here, because it may free memory. */
static status check_memory(struct settings *s, size_t size)
{
    enum { SHORT = 64, SPARE = 64 << 10 };

    return size <= SHORT ? STATUS_OK : mem_account_check_more(s->account, size + SPARE);
}

void settings_free(struct settings *s)
{
    if (s == NULL)
        return;
    undo_clear(s);
    heap_free(s->undos);
    for (int id = 0; id < SETTING_COUNT; id++) {
        if (s->values[id] != NULL)
            value_free(s, s->values[id]);
        heap_free(s->values[id]);
    }
    for (size_t i = 0; i < s->custom_count; i++) {
        drop(s, s->customs[i].name);
        value_free(s, &s->customs[i].value);
    }
    heap_free(s->customs);
    heap_free(s);
}

/* ---- reading ---- */

static const struct value *value_of(const struct settings *s, enum setting_id id)
{
    static const struct value unset;

    return s->values[id] != NULL ? s->values[id] : &unset;
}

/* For modification. */
static struct value *value_at(struct settings *s, int id)
{
    if (id >= SETTING_COUNT)
        return &s->customs[id - SETTING_COUNT].value;
    if (s->values[id] == NULL)
        s->values[id] = heap_must_alloc(s->heap, 1, sizeof(struct value));
    return s->values[id];
}

static const char *effective(const struct value *v, const char *fallback)
{
    return v->local != NULL       ? v->local
           : v->committed != NULL ? v->committed
           : v->reset != NULL     ? v->reset
                                  : fallback;
}

const char *settings_get(const struct settings *s, enum setting_id id)
{
    return effective(value_of(s, id), defs[id].fallback);
}

/* These differ between the sessions of a pool, or between transactions. All other settings count,
 * which costs little and is safe for new ones. */
static bool is_irrelevant_to_plans(enum setting_id id)
{
    switch (id) {
    case SETTING_APPLICATION_NAME:
    case SETTING_LAST_COMMIT_TS:
    case SETTING_LOCK_TIMEOUT:
    case SETTING_READ_AFTER:
    case SETTING_STATEMENT_TIMEOUT:
    case SETTING_TRACEPARENT:
    case SETTING_TRANSACTION_DEFERRABLE:
    case SETTING_TRANSACTION_ISOLATION:
    case SETTING_TRANSACTION_NODE:
    case SETTING_TRANSACTION_READ_ONLY:
        return true;
    default:
        return false;
    }
}

void settings_put_for_plans(const struct settings *s, struct buf *out)
{
    for (enum setting_id id = 0; id < SETTING_COUNT; id++) {
        const char *value;

        if (s->values[id] == NULL || (defs[id].flags & (SETTING_OF_START | SETTING_OF_SERVER)) ||
            is_irrelevant_to_plans(id))
            continue;
        value = effective(s->values[id], NULL);
        if (value == NULL || strcmp(value, defs[id].fallback) == 0)
            continue;
        buf_put_varint(out, id);
        buf_put_sized(out, slice_cstr(value));
    }
    buf_put_varint(out, SETTING_COUNT);
}

const char *settings_get_reset(const struct settings *s, enum setting_id id)
{
    return value_of(s, id)->reset != NULL ? value_of(s, id)->reset : defs[id].fallback;
}

const char *settings_get_source(const struct settings *s, enum setting_id id)
{
    const struct value *v = value_of(s, id);

    if (defs[id].flags & SETTING_OF_ROLE)
        return strcmp(settings_get(s, id), defs[id].fallback) == 0 ? "default" : "user";
    return v->local != NULL || v->committed != NULL ? "session"
           : v->reset == NULL                       ? "default"
           : defs[id].flags & SETTING_FIXED         ? "override"
           : v->source != NULL                      ? v->source
                                                    : "client";
}

void settings_note_source(struct settings *s, enum setting_id id, const char *source)
{
    value_at(s, (int)id)->source = source;
}

/* ---- checking and normalising ---- */

static bool parse_bool(const char *text, bool *out)
{
    static const struct {
        const char *word;
        size_t      letters_min; /* unique prefixes are enough, as in PostgreSQL */
        bool        value;
    } words[] = {{"true", 1, true}, {"false", 1, false}, {"yes", 1, true}, {"no", 1, false},
                 {"on", 2, true},   {"off", 2, false},   {"1", 1, true},   {"0", 1, false}};
    size_t n = strlen(text);

    for (size_t i = 0; i < ARRAY_LEN(words); i++) {
        if (n >= words[i].letters_min && n <= strlen(words[i].word) &&
            strncasecmp(text, words[i].word, n) == 0) {
            *out = words[i].value;
            return true;
        }
    }
    return false;
}

/* Within each kind of unit, from largest to smallest. */
static const struct unit {
    const char *name;
    bool        is_time;
    double      size; /* in us or bytes */
} units[] = {
    {"d", true, 86400e6},  {"h", true, 3600e6},   {"min", true, 60e6},   {"s", true, 1e6},
    {"ms", true, 1e3},     {"us", true, 1},       {"TB", false, 0x1p40}, {"GB", false, 0x1p30},
    {"MB", false, 0x1p20}, {"kB", false, 0x1p10}, {"B", false, 1},
};

/* The unit of a bare number. Settings may have the unit "8kB" (blocks), but values may not name
 * it. */
static struct unit unit_of(const struct setting_def *d)
{
    for (size_t i = 0; i < ARRAY_LEN(units); i++)
        if (strcmp(units[i].name, d->unit) == 0)
            return units[i];
    return (struct unit){d->unit, false, 8192};
}

/* "5s" for a setting in ms is 5000. */
static bool parse_number(const struct setting_def *d, const char *text, double *out)
{
    char  *end;
    size_t size;

    errno = 0;
    *out = strtod(text, &end);
    if (end == text || errno != 0 || isnan(*out))
        return false;
    end += strspn(end, " ");
    size = strcspn(end, " ");
    if (size == 0)
        return true;
    if (d->unit == NULL || end[size + strspn(end + size, " ")] != '\0')
        return false;
    for (size_t i = 0; i < ARRAY_LEN(units); i++) {
        if (units[i].is_time == unit_of(d).is_time &&
            slice_eq_cstr(slice_make(end, size), units[i].name)) {
            *out = *out * units[i].size / unit_of(d).size;
            return true;
        }
    }
    return false;
}

static bool parse_int(const struct setting_def *d, const char *text, int64_t *out)
{
    double v;

    if (!parse_number(d, text, &v) || !(v > -9.2e18 && v < 9.2e18))
        return false;
    *out = (int64_t)rint(v);
    return true;
}

static bool enum_has(const char *values, const char *text, const char **found, size_t *size)
{
    size_t n = strlen(text);

    for (const char *at = values; *at != '\0';) {
        const char *end = strchrnul(at, '|');

        if ((size_t)(end - at) == n && strncasecmp(at, text, n) == 0) {
            *found = at;
            *size = n;
            return true;
        }
        at = *end == '|' ? end + 1 : end;
    }
    return false;
}

static status invalid_value(const struct setting_def *d, const char *value)
{
    status st = status_new(ST_INVALID_PARAMETER_VALUE, "invalid value for parameter \"%s\": \"%s\"",
                           d->name, value);
    char   words[256], *at = words;

    if (d->kind != SETTING_ENUM)
        return st;
    for (const char *v = d->values; *v != '\0' && at < words + sizeof words - 3; v++) {
        if (*v == '|') {
            *at++ = ',';
            *at++ = ' ';
        } else {
            *at++ = *v;
        }
    }
    *at = '\0';
    return status_hint(st, "Available values: %s.", words);
}

static status check_range(const struct setting_def *d, double v)
{
    int digits = d->kind == SETTING_INT ? 19 : 6;

    if (v >= d->min && v <= d->max)
        return STATUS_OK;
    return status_new(ST_INVALID_PARAMETER_VALUE,
                      "%.*g%s%s is outside the valid range for parameter \"%s\" (%.*g .. %.*g)",
                      digits, v, d->unit != NULL ? " " : "", d->unit != NULL ? d->unit : "",
                      d->name, digits, d->min, digits, d->max);
}

/* The value as SHOW prints it, on the heap. */
static status normalise(struct heap *heap, const struct setting_def *d, const char *value,
                        char **out)
{
    const char *found;
    size_t      size;
    bool        b;
    int64_t     v;
    double      real;
    char        text[32];

    switch (d->kind) {
    case SETTING_BOOL:
        if (!parse_bool(value, &b))
            return status_new(ST_INVALID_PARAMETER_VALUE,
                              "parameter \"%s\" requires a Boolean value", d->name);
        *out = heap_strdup(heap, b ? "on" : "off");
        return STATUS_OK;
    case SETTING_INT:
        if (!parse_int(d, value, &v))
            return invalid_value(d, value);
        TRY_RETURN(check_range(d, (double)v));
        snprintf(text, sizeof text, "%lld", (long long)v);
        *out = heap_strdup(heap, text);
        return STATUS_OK;
    case SETTING_ENUM:
        if (!enum_has(d->values, value, &found, &size) && /* "on" and "off" have other spellings */
            !(parse_bool(value, &b) && enum_has(d->values, b ? "on" : "off", &found, &size)))
            return invalid_value(d, value);
        *out = heap_must_alloc(heap, 1, size + 1);
        memcpy(*out, found, size);
        return STATUS_OK;
    case SETTING_REAL:
        if (!parse_number(d, value, &real))
            return invalid_value(d, value);
        TRY_RETURN(check_range(d, real));
        snprintf(text, sizeof text, "%g", real);
        *out = heap_strdup(heap, text);
        return STATUS_OK;
    case SETTING_STRING:
        *out = heap_strdup(heap, value);
        return STATUS_OK;
    }
    UNREACHABLE();
}

status setting_check(struct heap *heap, enum setting_id id, const char *value)
{
    char *text = NULL;

    TRY_RETURN(normalise(heap, &defs[id], value, &text));
    heap_free(text);
    return STATUS_OK;
}

int64_t setting_number(enum setting_id id, const char *value)
{
    const struct setting_def *d = &defs[id];
    int64_t                   v;
    bool                      b;

    if (d->kind == SETTING_BOOL)
        return parse_bool(value, &b) && b;
    ASSERT(d->kind == SETTING_INT);
    return parse_int(d, value, &v) ? MIN(MAX(v, (int64_t)d->min), (int64_t)d->max)
                                   : (int64_t)d->min;
}

/* Identifiers with dots between them. */
static bool is_custom_name(slice name)
{
    bool begins = true;

    for (size_t i = 0; i < name.size; i++) {
        char c = name.data[i], lower = (char)(c | 0x20);
        bool letter = (lower >= 'a' && lower <= 'z') || c == '_' || (c & 0x80) != 0;

        if (c == '.' ? begins : !letter && (begins || !(ascii_is_digit(c) || c == '$')))
            return false;
        begins = c == '.';
    }
    return !begins;
}

status setting_check_custom_name(slice name)
{
    if (name.size == 0 || memchr(name.data, '.', name.size) == NULL)
        return status_new(ST_UNDEFINED_OBJECT, "unrecognized configuration parameter \"%.*s\"",
                          SLICE_FMT(name));
    if (is_custom_name(name))
        return STATUS_OK;
    return status_detail(status_new(ST_INVALID_NAME,
                                    "invalid configuration parameter name \"%.*s\"",
                                    SLICE_FMT(name)),
                         "Custom parameter names must be two or more simple identifiers "
                         "separated by dots.");
}

static bool is_file_mode(const struct setting_def *d)
{
    return d->kind == SETTING_INT && d->min == 0 && d->max == 0777;
}

const char *setting_with_unit(struct arena *a, enum setting_id id, const char *value)
{
    const struct setting_def *d = &defs[id];
    double                    v = d->unit != NULL ? strtod(value, NULL) * unit_of(d).size : 0;

    if (is_file_mode(d))
        return arena_printf(a, "%04lo", strtoul(value, NULL, 10));
    if (v <= 0 || strncmp(d->name, "tcp_", 4) == 0) /* PostgreSQL prints these without a unit */
        return value;
    for (size_t i = 0; i < ARRAY_LEN(units); i++) {
        if (units[i].is_time == unit_of(d).is_time &&
            (fmod(v, units[i].size) == 0 || units[i].size == 1))
            return arena_printf(a, "%.15g%s", v / units[i].size, units[i].name);
    }
    UNREACHABLE();
}

int64_t settings_get_int(const struct settings *s, enum setting_id id)
{
    const char *value = settings_get(s, id);
    int64_t     number = 0;
    bool        negative = value[0] == '-';

    /* Stored values are normalised, and this runs several times per statement, so avoid strtoll()
     * and its locale handling. */
    if (defs[id].kind == SETTING_BOOL)
        return value[1] == 'n';
    for (const char *at = value + negative; *at != '\0'; at++)
        number = number * 10 + (*at - '0');
    return negative ? -number : number;
}

/* ---- changing ---- */

/* The undo record takes ownership of the texts that store() is about to replace. */
static void push_undo(struct settings *s, int id, enum setting_scope scope)
{
    struct value *v = value_at(s, id);

    if (scope == SETTING_AT_START)
        return;
    HEAP_GROW(s->heap, s->undos, s->undo_count, s->undo_capacity);
    mem_account_charge(s->account, sizeof *s->undos);
    s->undos[s->undo_count++] =
        (struct undo){.id = id, .committed = v->committed, .local = v->local};
    v->committed = scope == SETTING_FOR_TRANSACTION ? keep(s, v->committed) : NULL;
    v->local = NULL;
}

/* What push_undo() and store() will charge for texts. */
static size_t cost_of(const struct value *v, const char *text, enum setting_scope scope)
{
    return size_of(text) + (scope == SETTING_FOR_TRANSACTION ? size_of(v->committed) : 0);
}

/* Apply and report the restored value. It was in effect before, so it cannot be rejected. */
static void announce(struct settings *s, int id, const char *before)
{
    const char *now, *canonical;

    if (id >= SETTING_COUNT)
        return;
    now = settings_get(s, (enum setting_id)id);
    if (strcmp(before, now) == 0)
        return;
    st_clear(s->apply(s->ctx, (enum setting_id)id, now, &canonical));
    if (defs[id].flags & SETTING_REPORT)
        s->report(s->ctx, defs[id].name, now);
}

static void store(struct settings *s, struct value *v, char *text, enum setting_scope scope)
{
    drop(s, v->local);
    v->local = NULL;
    switch (scope) {
    case SETTING_AT_START:
        drop(s, v->reset);
        v->reset = text;
        v->source = NULL;
        break;
    case SETTING_FOR_SESSION:
        drop(s, v->committed);
        v->committed = text;
        break;
    case SETTING_FOR_TRANSACTION:
        v->local = text;
        break;
    }
}

static status check_changeable(const struct setting_def *d, enum setting_scope scope)
{
    const char *why = d->flags & SETTING_READ_ONLY   ? "changed"
                      : d->flags & SETTING_OF_START  ? "changed without restarting the server"
                      : d->flags & SETTING_OF_SERVER ? "changed now"
                      : (d->flags & SETTING_OF_LOGIN) && scope != SETTING_AT_START
                          ? "set after connection start"
                          : NULL;

    return why == NULL ? STATUS_OK
                       : status_new(ST_CANNOT_CHANGE_PARAMETER, "parameter \"%s\" cannot be %s",
                                    d->name, why);
}

/* As in PostgreSQL 15: the name reaches logs and other users' terminals. */
static void clean_application_name(char *text)
{
    text[strnlen(text, TOKEN_NAME_SIZE_MAX)] = '\0';
    for (; *text != '\0'; text++)
        if ((uint8_t)*text < ' ' || (uint8_t)*text > '~')
            *text = '?';
}

status settings_set(struct settings *s, enum setting_id id, const char *value,
                    enum setting_scope scope)
{
    const struct setting_def *d = &defs[id];
    struct value             *v = value_at(s, (int)id);
    char                     *text = NULL, *before;
    const char               *canonical = NULL;
    status                    st;

    TRY_RETURN(check_changeable(d, scope));
    TRY_RETURN(check_memory(s, cost_of(v, value, scope)));
    TRY_RETURN(normalise(s->heap, d, value != NULL ? value : settings_get_reset(s, id), &text));
    if (id == SETTING_APPLICATION_NAME)
        clean_application_name(text);
    st = s->apply(s->ctx, id, text, &canonical);
    if (!st_ok(st)) {
        heap_free(text);
        return st;
    }
    if (canonical != NULL) {
        heap_free(text);
        text = heap_strdup(s->heap, canonical);
    }
    before = heap_strdup(s->heap, settings_get(s, id));
    s->version += scope != SETTING_FOR_TRANSACTION;
    push_undo(s, (int)id, scope);
    store(s, v, value == NULL && scope == SETTING_FOR_SESSION ? NULL : keep(s, text), scope);
    if ((d->flags & SETTING_REPORT) && strcmp(before, text) != 0 && scope != SETTING_AT_START)
        s->report(s->ctx, d->name, text);
    heap_free(text);
    heap_free(before);
    return STATUS_OK;
}

void settings_force(struct settings *s, enum setting_id id, const char *value)
{
    if (strcmp(settings_get(s, id), value) == 0)
        return;
    store(s, value_at(s, (int)id), keep(s, value), SETTING_FOR_SESSION);
    if (defs[id].flags & SETTING_REPORT)
        s->report(s->ctx, defs[id].name, value);
}

void settings_preset(struct settings *s, enum setting_id id, const char *value)
{
    ASSERT(defs[id].flags & SETTING_FIXED);
    store(s, value_at(s, (int)id), keep(s, value), SETTING_AT_START);
    s->version++;
}

static int custom_find(const struct settings *s, slice name)
{
    for (size_t i = 0; i < s->custom_count; i++) {
        if (strlen(s->customs[i].name) == name.size &&
            strncasecmp(s->customs[i].name, name.data, name.size) == 0)
            return (int)i;
    }
    return -1;
}

enum { CUSTOM_SETTINGS_MAX = 1000 };

status settings_set_custom(struct settings *s, slice name, const char *value,
                           enum setting_scope scope)
{
    int i = custom_find(s, name);

    if (i < 0) {
        struct custom *customs;

        if (s->custom_count == CUSTOM_SETTINGS_MAX)
            return status_new(ST_LIMIT_EXCEEDED, "a session can hold at most %d customized options",
                              CUSTOM_SETTINGS_MAX);
        TRY_RETURN(check_memory(s, name.size));
        customs = heap_realloc(s->heap, s->customs, (s->custom_count + 1) * sizeof *customs);
        if (customs == NULL)
            return STATUS_OOM;
        s->customs = customs;
        s->version++;
        i = (int)s->custom_count++;
        customs[i] = (struct custom){.name = heap_must_alloc(s->heap, 1, name.size + 1)};
        memcpy(customs[i].name, name.data, name.size);
        mem_account_charge(s->account, size_of(customs[i].name));
    }
    TRY_RETURN(check_memory(s, cost_of(&s->customs[i].value, value, scope)));
    s->version += scope != SETTING_FOR_TRANSACTION;
    push_undo(s, SETTING_COUNT + i, scope);
    store(s, &s->customs[i].value, keep(s, value), scope);
    return STATUS_OK;
}

const char *settings_get_custom(const struct settings *s, slice name)
{
    int i = custom_find(s, name);

    return i < 0 ? NULL : effective(&s->customs[i].value, "");
}

/* ---- transactions ---- */

size_t settings_mark(const struct settings *s)
{
    return s->undo_count;
}

void settings_rollback_to(struct settings *s, size_t mark)
{
    ASSERT(mark <= s->undo_count);
    while (s->undo_count > mark) {
        struct undo   u = pop_undo(s);
        struct value *v = value_at(s, u.id);
        char         *before = heap_strdup(
                    s->heap, u.id < SETTING_COUNT ? settings_get(s, (enum setting_id)u.id) : "");

        drop(s, v->committed);
        drop(s, v->local);
        v->committed = u.committed;
        v->local = u.local;
        announce(s, u.id, before);
        heap_free(before);
    }
}

static void drop_local(struct settings *s, int id)
{
    struct value *v = value_at(s, id);
    char         *before;

    if (v->local == NULL)
        return;
    before = heap_strdup(s->heap, v->local);
    drop(s, v->local);
    v->local = NULL;
    announce(s, id, before);
    heap_free(before);
}

void settings_end_scope(struct settings *s, size_t mark, size_t count)
{
    if (s->undo_count == mark + count) {
        settings_rollback_to(s, mark);
        return;
    }
    for (size_t i = mark + count; i-- > mark;) {
        int           id = s->undos[i].id;
        struct value *v = value_at(s, id);
        char         *before;

        if (v->local == NULL)
            continue;
        before = heap_strdup(s->heap, v->local);
        push_undo(s, id, SETTING_FOR_TRANSACTION);
        v->local = keep(s, s->undos[i].local);
        announce(s, id, before);
        heap_free(before);
    }
}

void settings_end_transaction(struct settings *s, bool committed)
{
    if (!committed)
        settings_rollback_to(s, 0);
    for (size_t i = 0; i < s->undo_count; i++)
        drop_local(s, s->undos[i].id);
    undo_clear(s);
}

void settings_reset_all(struct settings *s)
{
    for (int id = 0; id < SETTING_COUNT; id++) {
        bool is_own = id == SETTING_TRANSACTION_ISOLATION || id == SETTING_TRANSACTION_READ_ONLY ||
                      id == SETTING_TRANSACTION_DEFERRABLE;

        if (s->values[id] != NULL && !is_own &&
            !(defs[id].flags &
              (SETTING_FIXED | SETTING_OF_LOGIN | SETTING_IDENTITY | SETTING_OF_ROLE)))
            st_clear(settings_set(s, (enum setting_id)id, NULL,
                                  SETTING_FOR_SESSION)); /* a default is never refused */
    }
    for (size_t i = 0; i < s->custom_count; i++) {
        push_undo(s, SETTING_COUNT + (int)i, SETTING_FOR_SESSION);
        store(s, &s->customs[i].value, NULL, SETTING_FOR_SESSION);
    }
    s->version++;
}

/* ---- session state transfer ----
 *
 * Each setting has four texts: name, reset value, committed value, source. Each text is preceded by
 * its size and followed by a zero byte. Size 0 means NULL. */

enum { SAVED_NAME, SAVED_RESET, SAVED_COMMITTED, SAVED_SOURCE, SAVED_COUNT };

uint64_t settings_version(const struct settings *s)
{
    return s->version;
}

static bool moves(int id)
{
    return !(defs[id].flags & (SETTING_STAYS | SETTING_OF_ROLE));
}

static void save_value(const char *name, const struct value *v, struct buf *out)
{
    const char *const texts[SAVED_COUNT] = {name, v->reset, v->committed, v->source};

    for (size_t i = 0; i < SAVED_COUNT; i++)
        buf_put_sized(out, slice_make(texts[i], size_of(texts[i])));
}

/* Includes settings that were reset, because a setting keeps its entry once it has had a value. */
void settings_save(const struct settings *s, struct buf *out)
{
    for (int id = 0; id < SETTING_COUNT; id++)
        if (s->values[id] != NULL && moves(id))
            save_value(defs[id].name, s->values[id], out);
    for (size_t i = 0; i < s->custom_count; i++)
        save_value(s->customs[i].name, &s->customs[i].value, out);
}

static bool take_saved(slice *saved, const char *texts[SAVED_COUNT])
{
    for (size_t i = 0; i < SAVED_COUNT; i++) {
        slice text;

        if (!take_sized(saved, &text) || (text.size > 0 && text.data[text.size - 1] != '\0'))
            return false;
        texts[i] = text.size > 0 ? text.data : NULL;
    }
    return texts[SAVED_NAME] != NULL;
}

static const char *constant_source(const char *source)
{
    static const char *const sources[] = {"global", "database", "user", "database user"};

    for (size_t i = 0; source != NULL && i < ARRAY_LEN(sources); i++)
        if (strcmp(sources[i], source) == 0)
            return sources[i];
    return NULL;
}

/* Whether the value is in normalised form. */
static bool is_normal(const struct settings *s, int id, const char *value)
{
    char *text = NULL;
    bool  is_same;

    if (value == NULL || (defs[id].flags & SETTING_FIXED))
        return true;
    st_clear(normalise(s->heap, &defs[id], value, &text));
    is_same = text != NULL && strcmp(text, value) == 0;
    heap_free(text);
    return is_same;
}

/* The setting's id; creates a custom setting if needed. -1: these values are invalid for it. */
static int place_of(struct settings *s, const char *const texts[SAVED_COUNT])
{
    slice name = slice_cstr(texts[SAVED_NAME]);
    int   id = setting_find(name);

    if (id >= 0)
        return moves(id) && is_normal(s, id, texts[SAVED_RESET]) &&
                       is_normal(s, id, texts[SAVED_COMMITTED])
                   ? id
                   : -1;
    st_clear(settings_set_custom(s, name, NULL, SETTING_AT_START));
    id = custom_find(s, name);
    return id >= 0 ? SETTING_COUNT + id : -1;
}

bool settings_load(struct settings *s, slice saved)
{
    ASSERT(s->undo_count == 0);
    s->version++;
    while (saved.size > 0) {
        const char   *texts[SAVED_COUNT];
        int           id = take_saved(&saved, texts) ? place_of(s, texts) : -1;
        struct value *v;
        char         *before;

        if (id < 0)
            return false;
        v = value_at(s, id);
        before = heap_strdup(s->heap, effective(v, id < SETTING_COUNT ? defs[id].fallback : ""));
        value_free(s, v);
        *v = (struct value){.reset = keep(s, texts[SAVED_RESET]),
                            .committed = keep(s, texts[SAVED_COMMITTED]),
                            .source = constant_source(texts[SAVED_SOURCE])};
        announce(s, id, before);
        heap_free(before);
    }
    return true;
}
