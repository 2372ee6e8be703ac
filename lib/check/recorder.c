#include "check/recorder.h"

#include <inttypes.h>

#include "check/value.h"

void recorder_open(struct recorder *r, const struct recorder_sink *sink)
{
    *r = (struct recorder){.sink = *sink, .start_ns = sink->now_ns(sink->ctx)};
    pthread_mutex_init(&r->lock, NULL);
}

void recorder_close(struct recorder *r)
{
    pthread_mutex_destroy(&r->lock);
}

void recorder_write(struct recorder *r, const struct recorder_event *e)
{
    SCOPED(buf) struct buf line = {0};
    struct value           text = {.kind = VALUE_TEXT};

    if (e->process == RECORDER_NEMESIS)
        buf_append_cstr(&line, "{\"process\":\"nemesis\"");
    else
        buf_printf(&line, "{\"process\":%" PRId64, e->process);
    buf_printf(&line, ",\"type\":\"%s\",\"f\":\"%s\",\"value\":%s", e->type, e->f, e->value);
    if (e->node >= 0)
        buf_printf(&line, ",\"node\":%d", e->node);
    if (e->error != NULL) {
        text.text = e->error;
        text.count = (uint32_t)strlen(e->error);
        buf_append_cstr(&line, ",\"error\":");
        value_write(&line, &text, VALUE_JSON);
    }
    /* The time is taken under the lock, so that times never go back in the file. */
    pthread_mutex_lock(&r->lock);
    buf_printf(&line, ",\"time\":%" PRIu64 "}\n", r->sink.now_ns(r->sink.ctx) - r->start_ns);
    r->sink.write(r->sink.ctx, buf_slice(&line));
    pthread_mutex_unlock(&r->lock);
}
