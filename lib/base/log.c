#include "base/log.h"

#include <inttypes.h>

#include "base/buf.h"
#include "base/format.h"

struct log {
    struct log_options options;
    char              *node;
};

static const char *const level_names[] = {
#define X(name, text) text,
    LOG_LEVELS(X)
#undef X
};

struct log *log_new(struct heap *heap, const struct log_options *options)
{
    struct log *l = heap_must_alloc(heap, 1, sizeof *l);

    l->options = *options;
    if (options->node != NULL)
        l->node = heap_strdup(heap, options->node);
    return l;
}

void log_free(struct log *l)
{
    if (l == NULL)
        return;
    heap_free(l->node);
    heap_free(l);
}

bool log_is_on(const struct log *l, enum log_level level)
{
    return l != NULL && level <= l->options.level;
}

bool log_level_parse(slice text, enum log_level *out)
{
    for (size_t i = 0; i < ARRAY_LEN(level_names); i++) {
        if (slice_eq_cstr(text, level_names[i])) {
            *out = (enum log_level)i;
            return true;
        }
    }
    return false;
}

static bool is_plain(slice s)
{
    for (size_t i = 0; i < s.size; i++)
        if ((uint8_t)s.data[i] <= ' ' || (uint8_t)s.data[i] >= 0x7f || s.data[i] == '"' ||
            s.data[i] == '=' || s.data[i] == '\\')
            return false;
    return s.size > 0;
}

static void put_text(struct buf *b, enum log_format format, slice s)
{
    if (format == LOG_TEXT && is_plain(s))
        buf_append_slice(b, s);
    else
        json_quote_printable(s, b);
}

static void put_name(struct buf *b, enum log_format format, const char *name)
{
    buf_printf(b, format == LOG_JSON ? ",\"%s\":" : " %s=", name);
}

static void put_hex(struct buf *b, enum log_format format, slice s)
{
    const char *quote = format == LOG_JSON ? "\"" : "";

    buf_append_cstr(b, quote);
    for (size_t i = 0; i < s.size; i++)
        buf_printf(b, "%02x", (unsigned)(uint8_t)s.data[i]);
    buf_append_cstr(b, quote);
}

static void put_kv(struct buf *b, enum log_format format, const struct log_kv *kv)
{
    if (kv->kind == KV_STATUS && kv->v.st == STATUS_OK)
        return;
    put_name(b, format, kv->name);
    switch (kv->kind) {
    case KV_U64:
        buf_printf(b, "%" PRIu64, kv->v.u64);
        break;
    case KV_I64:
        buf_printf(b, "%" PRId64, kv->v.i64);
        break;
    case KV_STR:
        put_text(b, format, kv->v.str);
        break;
    case KV_HEX:
        put_hex(b, format, kv->v.str);
        break;
    case KV_STATUS:
        put_text(b, format, slice_cstr(status_message(kv->v.st)));
        put_name(b, format, "sqlstate");
        put_text(b, format, slice_cstr(status_sqlstate(kv->v.st)));
        break;
    }
}

static void put_head(const struct log *l, struct buf *b, enum log_level level, const char *message)
{
    uint64_t now_us = l->options.clock(l->options.clock_ctx);

    if (l->options.format == LOG_JSON) {
        buf_append_cstr(b, "{\"time\":\"");
        format_time_us(b, now_us);
        buf_printf(b, "\",\"level\":\"%s\",\"message\":", level_names[level]);
        json_quote_printable(slice_cstr(message), b);
    } else {
        format_time_us(b, now_us);
        buf_printf(b, " %-5s %s", level_names[level], message);
    }
    if (l->node != NULL) {
        put_name(b, l->options.format, "node");
        put_text(b, l->options.format, slice_cstr(l->node));
    }
}

static void write_line(struct log *l, enum log_level level, const char *message,
                       const struct log_kv *kvs, size_t count, uint64_t held_back)
{
    struct buf b;

    buf_init(&b, NULL);
    put_head(l, &b, level, message);
    for (size_t i = 0; i < count; i++)
        put_kv(&b, l->options.format, &kvs[i]);
    if (held_back > 0) {
        struct log_kv kv = kv_u64("held_back", held_back);

        put_kv(&b, l->options.format, &kv);
    }
    buf_append_cstr(&b, l->options.format == LOG_JSON ? "}\n" : "\n");
    l->options.sink(l->options.sink_ctx, level, buf_slice(&b));
    buf_deinit(&b);
}

void log_write(struct log *l, enum log_level level, const char *message, const struct log_kv *kvs,
               size_t count)
{
    if (log_is_on(l, level))
        write_line(l, level, message, kvs, count, 0);
}

void log_write_limited(struct log *l, struct log_limit *limit, enum log_level level,
                       const char *message, const struct log_kv *kvs, size_t count)
{
    uint64_t now_us;

    if (!log_is_on(l, level))
        return;
    now_us = l->options.clock(l->options.clock_ctx);
    /* If the clock was set back, the line must not be suppressed until the clock catches up. */
    if (now_us < limit->next_us && limit->next_us - now_us <= limit->interval_us) {
        limit->held_back++;
        return;
    }
    write_line(l, level, message, kvs, count, limit->held_back);
    limit->next_us = now_us + limit->interval_us;
    limit->held_back = 0;
}
