/* linera-admin events, and --follow by server-sent events. */
#include <string.h>
#include <unistd.h>

#include "admin.h"

enum { STREAM_TIMEOUT_US = 90 * 1000 * 1000 }; /* the node ends a stream after a minute */

struct follower {
    struct admin *a;
    struct buf    pending; /* an incomplete line */
    double        last_id;
    bool          is_unread; /* the output has failed; cli_finish() says so */
};

/* Frees the document. */
static void print_events(struct follower *f, cJSON *document)
{
    const cJSON *e;

    print_list(f->a, document, "events", f->a->operation->columns);
    f->is_unread |= cli_flush(stdout) != 0;
    cJSON_ArrayForEach(e, cJSON_GetObjectItem(document, "events")) f->last_id = number_of(e, "id");
    cJSON_Delete(document);
}

/* The node sends each event as one line of data. */
static bool take_part(void *follower, slice part)
{
    struct follower *f = follower;
    cJSON           *document = cJSON_CreateObject();
    cJSON           *list = cJSON_AddArrayToObject(document, "events");
    const char      *line, *end;

    buf_append_slice(&f->pending, part);
    for (line = buf_cstr(&f->pending); (end = strchr(line, '\n')) != NULL; line = end + 1) {
        if (strncmp(line, "data:", 5) == 0)
            cJSON_AddItemToArray(list, cJSON_ParseWithLength(line + 5, (size_t)(end - line) - 5));
    }
    f->pending.size = strlen(line);
    memmove(f->pending.data, line, f->pending.size);
    print_events(f, document);
    arena_reset(f->a->arena);
    return !f->is_unread;
}

static status read_stream(struct follower *f)
{
    char path[64];

    buf_reset(&f->pending);
    snprintf(path, sizeof path, "/api/v1/events/stream?cursor=%.0f", f->last_id);
    return control_stream(f->a->control, path, STREAM_TIMEOUT_US, take_part, f);
}

/* For a node of an earlier release, which has no stream. */
static status poll_once(struct follower *f)
{
    cJSON *document;

    TRY_RETURN(ask(f->a, &document, "/api/v1/events?limit=1000&cursor=%.0f", f->last_id));
    print_events(f, document);
    arena_reset(f->a->arena);
    return STATUS_OK;
}

/* What comes later must fit below what is printed already: no frames, no second header. */
static status follow(struct admin *a)
{
    struct follower f = {.a = a};
    status          st = STATUS_OK;

    if (a->options.format == TABLE_FORMAT_TABLE)
        a->options.format = TABLE_FORMAT_TSV;
    if (a->options.format == TABLE_FORMAT_JSON)
        a->options.format = TABLE_FORMAT_NDJSON;
    a->options.header = false;
    while (st_ok(st) && !f.is_unread) {
        st = read_stream(&f);
        if (status_code(st) == ST_UNDEFINED_OBJECT) {
            st_clear(st);
            st = poll_once(&f);
        }
        if (st_ok(st))
            sleep(1);
    }
    buf_deinit(&f.pending);
    if (!f.is_unread)
        return st;
    st_clear(st);
    return STATUS_OK;
}

status verb_events(struct admin *a, int *exit)
{
    if (flag_of(a->values, "follow") && flag_of(a->values, "watch"))
        return status_new(ST_SYNTAX_ERROR, "--follow and --watch exclude each other");
    return flag_of(a->values, "follow") ? follow(a) : verb_plain(a, exit);
}
