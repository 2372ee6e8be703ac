/* Unlike in SQL, keywords must be in upper case, and there are no comments. */
#include "pgwire/replication_command.h"

#include "base/ascii.h"
#include "sql/types/text/string.h"

enum { COMMAND_SIZE_MAX = 128 << 10 };

struct parser {
    struct arena               *a;
    slice                       rest;
    struct replication_command *out;
};

/* ---- tokens ---- */

static slice peek_word(struct parser *p)
{
    size_t size = 0;

    p->rest = ascii_skip_space(p->rest);
    while (size < p->rest.size && (ascii_is_word(p->rest.data[size]) || p->rest.data[size] == '$' ||
                                   (p->rest.data[size] & 0x80) != 0))
        size++;
    return slice_make(p->rest.data, size);
}

/* A keyword or a punctuation mark. */
static bool take(struct parser *p, const char *token)
{
    slice word = peek_word(p);
    bool  matches =
        word.size > 0 ? slice_eq_cstr(word, token) : slice_starts_with(p->rest, slice_cstr(token));

    if (matches)
        p->rest = slice_from(p->rest, strlen(token));
    return matches;
}

static bool take_quoted(struct parser *p, const char *quote, const char **out)
{
    SCOPED(buf) struct buf text = {.heap = arena_heap(p->a)};
    slice                  start = p->rest, c;

    if (!take(p, quote))
        return false;
    while (take_bytes(&p->rest, 1, &c)) {
        if (c.data[0] == quote[0] && !(slice_starts_with(p->rest, c) && take(p, quote))) {
            *out = arena_cstr(p->a, buf_slice(&text));
            return true;
        }
        buf_append_slice(&text, c);
    }
    p->rest = start;
    return false;
}

static bool take_name(struct parser *p, const char **out)
{
    slice word = peek_word(p);
    char *name;

    if (word.size == 0)
        return take_quoted(p, "\"", out);
    *out = name = arena_cstr(p->a, name_cut(word));
    for (; *name != '\0'; name++)
        *name = ascii_to_lower(*name);
    p->rest = slice_from(p->rest, word.size);
    return true;
}

/* Shift one half of an LSN into *lsn. */
static bool take_half(struct parser *p, uint64_t *lsn)
{
    slice    word = peek_word(p);
    uint32_t half = 0;

    for (size_t i = 0; i < word.size; i++) {
        if (ascii_hex_value(word.data[i]) < 0 || half >> 28 != 0)
            return false;
        half = half << 4 | (uint32_t)ascii_hex_value(word.data[i]);
    }
    *lsn = *lsn << 32 | half;
    p->rest = slice_from(p->rest, word.size);
    return word.size > 0;
}

static bool take_lsn(struct parser *p, uint64_t *lsn)
{
    return take_half(p, lsn) && take(p, "/") && take_half(p, lsn);
}

/* An optional list in parentheses. */
static bool take_options(struct parser *p)
{
    struct replication_command *c = p->out;
    size_t                      capacity = 0;

    if (!take(p, "("))
        return true;
    do {
        struct plugin_option o = {0};

        if (!take_name(p, &o.name))
            return false;
        if (!take_quoted(p, "'", &o.value))
            (void)take_name(p, &o.value);
        ARENA_GROW(p->a, c->options, c->option_count, capacity);
        c->options[c->option_count++] = o;
    } while (take(p, ","));
    return take(p, ")");
}

/* ---- commands ---- */

static status expect(bool is_met)
{
    return is_met ? STATUS_OK : status_new(ST_SYNTAX_ERROR, "syntax error in replication command");
}

static status refuse_physical(void)
{
    return status_new(ST_FEATURE_NOT_SUPPORTED, "physical replication is not supported");
}

static status set_slot_option(struct slot_definition *d, const struct plugin_option *o)
{
    static const char *const names[] = {
        [SNAPSHOT_NOTHING] = "nothing", [SNAPSHOT_EXPORT] = "export", [SNAPSHOT_USE] = "use"};

    if (strcmp(o->name, "two_phase") == 0)
        return plugin_option_bool(o, &d->is_two_phase);
    if (strcmp(o->name, "failover") == 0) /* every slot survives the loss of a node */
        return plugin_option_bool(o, &(bool){false});
    if (strcmp(o->name, "snapshot") != 0)
        return status_new(ST_SYNTAX_ERROR, "unrecognized option: %s", o->name);
    for (size_t i = 0; o->value != NULL && i < ARRAY_LEN(names); i++) {
        d->snapshot = (enum slot_snapshot)i;
        if (strcmp(o->value, names[i]) == 0)
            return STATUS_OK;
    }
    return status_new(ST_INVALID_PARAMETER_VALUE, "SNAPSHOT must be 'export', 'use' or 'nothing'");
}

static status parse_create(struct parser *p)
{
    struct slot_definition *d = &p->out->slot;

    TRY_RETURN(expect(take_name(p, &d->name)));
    d->is_temporary = take(p, "TEMPORARY");
    if (take(p, "PHYSICAL"))
        return refuse_physical();
    TRY_RETURN(expect(take(p, "LOGICAL") && take_name(p, &d->plugin)));
    d->is_two_phase = take(p, "TWO_PHASE");
    d->snapshot = take(p, "EXPORT_SNAPSHOT")     ? SNAPSHOT_EXPORT
                  : take(p, "NOEXPORT_SNAPSHOT") ? SNAPSHOT_NOTHING
                  : take(p, "USE_SNAPSHOT")      ? SNAPSHOT_USE
                                                 : SNAPSHOT_EXPORT;
    d->is_two_phase |= take(p, "TWO_PHASE");
    TRY_RETURN(expect(take_options(p)));
    for (size_t i = 0; i < p->out->option_count; i++)
        TRY_RETURN(set_slot_option(d, &p->out->options[i]));
    return STATUS_OK;
}

static status parse_arguments(struct parser *p)
{
    struct replication_command *c = p->out;

    switch (c->verb) {
    case IDENTIFY_SYSTEM:
        break;
    case CREATE_SLOT:
        return parse_create(p);
    case DROP_SLOT:
        TRY_RETURN(expect(take_name(p, &c->slot.name)));
        c->waits = take(p, "WAIT");
        break;
    case START_REPLICATION:
        if (!take(p, "SLOT") || !take_name(p, &c->slot.name) || !take(p, "LOGICAL"))
            return refuse_physical();
        return expect(take_lsn(p, &c->lsn) && take_options(p));
    case SEND_TABLE:
        return expect(take_lsn(p, &c->lsn) && take_half(p, &c->table_oid));
    }
    return STATUS_OK;
}

status replication_command_parse(struct arena *a, slice text, struct replication_command *out)
{
    static const char *const tags[] = {[IDENTIFY_SYSTEM] = "IDENTIFY_SYSTEM",
                                       [CREATE_SLOT] = "CREATE_REPLICATION_SLOT",
                                       [DROP_SLOT] = "DROP_REPLICATION_SLOT",
                                       [START_REPLICATION] = "START_REPLICATION",
                                       [SEND_TABLE] = "LINERA_SEND_TABLE"};
    struct parser p = {a, slice_make(text.data, MIN(text.size, (size_t)COMMAND_SIZE_MAX)), out};
    size_t        verb = 0;

    if (take(&p, "BASE_BACKUP") || take(&p, "TIMELINE_HISTORY") ||
        take(&p, "READ_REPLICATION_SLOT"))
        return refuse_physical();
    while (verb < ARRAY_LEN(tags) && !take(&p, tags[verb]))
        verb++;
    if (verb == ARRAY_LEN(tags))
        return STATUS_NO_DATA;
    if (text.size > COMMAND_SIZE_MAX)
        return status_too_large("the replication command", text.size, COMMAND_SIZE_MAX);
    TRY_RETURN(string_check(text));
    *out = (struct replication_command){(enum replication_verb)verb, .tag = tags[verb]};
    TRY_RETURN(parse_arguments(&p));
    (void)take(&p, ";");
    return expect(ascii_skip_space(p.rest).size == 0);
}
