#include "check/check_internal.h"

#include <stdarg.h>

#include "base/assert.h"

static const struct {
    const char *name;
    status (*check)(struct check *c);
} models[] = {
    {"append", check_append},       {"register", check_register},
    {"bank", check_bank},           {"set", check_set},
    {"long-fork", check_append},    {"write-skew", check_write_skew},
    {"monotonic", check_monotonic}, {"locks", check_locks},
    {"notify", check_notify},       {"ledger", check_ledger},
    {"routines", check_routines},   {"sums", check_bank},
    {"owners", check_append},
};

/* ---- choosing the model ---- */

static bool is_transaction(const struct value *v, const char *operation)
{
    for (uint32_t i = 0; v->kind == VALUE_LIST && i < v->count; i++) {
        if (value_is(value_item(&v->items[i], 0), operation))
            return true;
    }
    return false;
}

/* Operations of these names belong to one model each. */
static const char *model_of(const struct history_op *op)
{
    static const char *const names[][2] = {
        {"transfer", "bank"}, {"add", "set"},      {"insert", "write-skew"},
        {"inc", "monotonic"}, {"cas", "register"}, {"hold", "locks"},
        {"notify", "notify"}, {"book", "ledger"},  {"apply", "routines"},
    };

    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        if (slice_eq_cstr(op->name, names[i][0]))
            return names[i][1];
    }
    if (is_transaction(op->value, "append"))
        return "append";
    if (slice_eq_cstr(op->name, "write"))
        return is_transaction(op->value, "w") ? "long-fork" : "register";
    return NULL;
}

static const char *find_model(const struct history *h)
{
    slice name = value_text(value_get(h->about, "name"));

    for (size_t i = 0; i < ARRAY_LEN(models); i++) {
        if (slice_eq_cstr(name, models[i].name))
            return models[i].name;
    }
    for (size_t i = 0; i < h->count; i++) {
        const char *model = model_of(&h->ops[i]);

        if (model != NULL)
            return model;
    }
    return NULL;
}

enum elle_level check_level_of(const struct history *h)
{
    const struct value *level = value_get(h->about, "isolation");

    return value_is(level, "read-committed")    ? ELLE_READ_COMMITTED
           : value_is(level, "repeatable-read") ? ELLE_SNAPSHOT
                                                : ELLE_SERIALIZABLE;
}

status check_history(const struct history *h, const struct check_options *options,
                     struct check **out)
{
    const char   *model = options->model != NULL ? options->model : find_model(h);
    struct arena *arena;
    struct check *c;
    status        st = STATUS_OK;

    if (model == NULL && h->count == 0)
        return status_new(ST_INVALID_PARAMETER_VALUE, "the history has no operations");
    if (model == NULL)
        return status_hint(status_new(ST_INVALID_PARAMETER_VALUE,
                                      "the history does not show which model it follows"),
                           "say --model");
    arena = arena_new(NULL, NULL);
    c = ARENA_NEW(arena, struct check);
    *c = (struct check){.arena = arena, .history = h, .options = *options, .model = model};
    for (size_t i = 0; i < ARRAY_LEN(models); i++) {
        if (strcmp(model, models[i].name) == 0)
            st = models[i].check(c);
    }
    if (!st_ok(st)) {
        check_free(c);
        return st;
    }
    *out = c;
    return STATUS_OK;
}

void check_free(struct check *c)
{
    if (c != NULL)
        arena_free(c->arena); /* `c` is in the arena */
}

/* ---- findings ---- */

void check_add(struct check *c, const char *anomaly, bool forbidden, const char *text,
               const uint32_t *ops, size_t count)
{
    uint32_t *copy = ARENA_ARRAY(c->arena, uint32_t, count + 1);

    ARENA_GROW(c->arena, c->findings, c->count, c->capacity);
    memcpy(copy, ops, count * sizeof *copy);
    c->findings[c->count++] = (struct check_finding){
        .anomaly = anomaly, .forbidden = forbidden, .text = text, .ops = copy, .op_count = count};
    c->forbidden += forbidden;
}

void check_found(struct check *c, enum elle_level from, const char *anomaly, uint32_t a, uint32_t b,
                 const char *fmt, ...)
{
    const uint32_t ops[2] = {a, b};
    char          *text;
    va_list        args;

    va_start(args, fmt);
    text = arena_vprintf(c->arena, fmt, args);
    va_end(args);
    check_add(c, anomaly, from <= c->options.level, text, ops, b == CHECK_NOBODY ? 1 : 2);
}

static const char *edge_text(struct check *c, const struct graph_edge *e,
                             const struct check_names *names)
{
    const char *key = check_names_text(names, e->key), *value = check_names_text(names, e->value);

    switch (e->kind) {
    case GRAPH_WW:
        return arena_printf(c->arena, "T%u wrote %s to key %s on top of T%u", e->to, value, key,
                            e->from);
    case GRAPH_WR:
        return arena_printf(c->arena, "T%u saw T%u's %s in key %s", e->to, e->from, value, key);
    case GRAPH_RW:
        return arena_printf(c->arena, "T%u did not see T%u's %s in key %s", e->from, e->to, value,
                            key);
    case GRAPH_RT:
        return arena_printf(c->arena, "T%u was over before T%u began", e->from, e->to);
    case GRAPH_KINDS:
        break;
    }
    UNREACHABLE();
}

void check_add_cycle(struct check *c, const char *anomaly, bool forbidden,
                     const struct graph_edge *cycle, size_t length, const struct check_names *names)
{
    SCOPED(buf) struct buf text = {0};
    uint32_t              *ops = ARENA_ARRAY(c->arena, uint32_t, length);

    for (size_t i = 0; i < length; i++) {
        ops[i] = cycle[i].from;
        buf_append_cstr(&text, i > 0 ? "; " : "");
        buf_append_cstr(&text, edge_text(c, &cycle[i], names));
    }
    check_add(c, anomaly, forbidden, arena_strdup(c->arena, buf_cstr(&text)), ops, length);
}

status check_unknown_op(const struct history_op *op, const char *what)
{
    return status_new(ST_INVALID_TEXT, "line %u: %s",
                      op->outcome == HISTORY_OK ? op->lines[1] : op->lines[0], what);
}

void check_put_op(struct buf *out, const struct history *h, uint32_t op)
{
    static const char *const outcomes[] = {"ok", "failed", "unknown"};
    const struct history_op *o = &h->ops[op];

    buf_printf(out, "T%u  process %lld, line%s %u", op, (long long)o->process,
               o->lines[1] > 0 ? "s" : "", o->lines[0]);
    if (o->lines[1] > 0)
        buf_printf(out, "-%u", o->lines[1]);
    buf_printf(out, ", %s: %.*s ", outcomes[o->outcome], SLICE_FMT(o->name));
    history_put_value(out, o->value);
}

/* ---- names ---- */

#define NAMED (UINT64_C(1) << 63)

void check_names_init(struct check_names *n, struct arena *arena)
{
    *n = (struct check_names){.arena = arena};
    hmap_init(&n->ids, NULL);
}

void check_names_deinit(struct check_names *n)
{
    hmap_deinit(&n->ids);
}

uint64_t check_names_id(struct check_names *n, const struct value *v)
{
    SCOPED(buf) struct buf text = {0};
    int64_t                number;
    size_t                 id;

    if (check_integer(v, &number) && number >= 0)
        return (uint64_t)number;
    value_write(&text, v, VALUE_JSON);
    id = (size_t)(uintptr_t)hmap_get(&n->ids, buf_slice(&text));
    if (id > 0)
        return NAMED | id;
    ARENA_GROW(n->arena, n->texts, n->count, n->capacity);
    n->texts[n->count++] = arena_strdup(n->arena, buf_cstr(&text));
    hmap_put(&n->ids, buf_slice(&text), (void *)(uintptr_t)n->count);
    return NAMED | n->count;
}

const char *check_names_text(const struct check_names *n, uint64_t id)
{
    if ((id & NAMED) != 0)
        return n->texts[(id & ~NAMED) - 1];
    return arena_printf(n->arena, "%llu", (unsigned long long)id);
}

void check_names_put(const struct check_names *n, struct buf *out, uint64_t id)
{
    buf_append_cstr(out, check_names_text(n, id));
}

bool check_integer(const struct value *v, int64_t *out)
{
    slice    text = value_text(v);
    bool     negative = text.size > 0 && text.data[0] == '-';
    uint64_t number = 0;

    if (v != NULL && v->kind == VALUE_INTEGER) {
        *out = v->integer;
        return true;
    }
    if (text.size == (size_t)negative || text.size > 18)
        return false;
    for (size_t i = negative; i < text.size; i++) {
        if (text.data[i] < '0' || text.data[i] > '9')
            return false;
        number = number * 10 + (uint64_t)(text.data[i] - '0');
    }
    *out = negative ? -(int64_t)number : (int64_t)number;
    return true;
}
