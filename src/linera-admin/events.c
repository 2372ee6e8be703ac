/* linera-admin events. --follow uses server-sent events. */
#include <string.h>
#include <unistd.h>

#include "admin.h"

/* Streams are short, so that a hung node is noticed soon. */
enum { STREAM_US = 10 * 1000 * 1000, STREAM_TIMEOUT_US = 2 * STREAM_US, TIME_SIZE = 40 };

/* Event IDs are valid only within one incarnation of one node. So each request starts with the last
 * known event. If a different event has that ID, the follower starts over and skips old events by
 * their timestamps. */
struct event_follower {
    struct admin *a;
    struct buf    pending;                          /* an incomplete line */
    cJSON        *last;                             /* NULL: start from the first */
    enum { UNCONFIRMED, CONFIRMED, LOST } position; /* of the current request */
    char newest[TIME_SIZE], known_until[TIME_SIZE];
    bool has_answer, has_warned;
    bool is_unread; /* writing has failed; cli_finish() reports it */
};

static bool is_new_event(struct event_follower *f, const cJSON *e)
{
    const char *time = text_of(e, "time") != NULL ? text_of(e, "time") : "";

    if (f->position != CONFIRMED) {
        f->position =
            f->position == UNCONFIRMED && cJSON_Compare(e, f->last, true) ? CONFIRMED : LOST;
        return false;
    }
    cJSON_Delete(f->last);
    f->last = cJSON_Duplicate(e, true);
    if (strcmp(time, f->newest) > 0)
        snprintf(f->newest, sizeof f->newest, "%s", time);
    return strcmp(time, f->known_until) > 0;
}

/* Frees the document. */
static void print_events(struct event_follower *f, cJSON *document)
{
    cJSON *list = cJSON_GetObjectItem(document, "events");

    for (cJSON *e = cJSON_GetArrayItem(list, 0), *next; e != NULL; e = next) {
        next = e->next;
        if (!is_new_event(f, e))
            cJSON_Delete(cJSON_DetachItemViaPointer(list, e));
    }
    print_list(f->a, document, "events", f->a->operation->columns);
    f->is_unread |= cli_flush(stdout) != 0;
    f->has_answer = true;
    f->has_warned = false;
    cJSON_Delete(document);
}

static double cursor_of(const struct event_follower *f)
{
    return f->last != NULL ? number_of(f->last, "id") - 1 : 0;
}

/* The node sends each event as one line of data, and a comment when it has no more. */
static bool take_part(void *follower, slice part)
{
    struct event_follower *f = follower;
    cJSON                 *document = cJSON_CreateObject();
    cJSON                 *list = cJSON_AddArrayToObject(document, "events");
    const char            *line, *end;
    bool                   is_complete = false;

    buf_append_slice(&f->pending, part);
    for (line = buf_cstr(&f->pending); (end = strchr(line, '\n')) != NULL; line = end + 1) {
        if (strncmp(line, "data:", 5) == 0)
            cJSON_AddItemToArray(list, cJSON_ParseWithLength(line + 5, (size_t)(end - line) - 5));
        is_complete |= line[0] == ':';
    }
    f->pending.size = strlen(line);
    memmove(f->pending.data, line, f->pending.size);
    print_events(f, document);
    arena_reset(f->a->arena);
    if (is_complete && f->position == UNCONFIRMED)
        f->position = LOST;
    return !f->is_unread && f->position != LOST;
}

static status read_stream(struct event_follower *f)
{
    char path[96];

    buf_reset(&f->pending);
    snprintf(path, sizeof path, "/api/v1/events/stream?cursor=%.0f&duration=%d", cursor_of(f),
             STREAM_US);
    return control_stream(f->a->control, path, STREAM_TIMEOUT_US, take_part, f);
}

static bool is_refusal(status st)
{
    return status_code(st) == ST_INSUFFICIENT_PRIVILEGE ||
           status_code(st) == ST_INVALID_AUTHORIZATION;
}

/* After the first response, only a rejected request ends --follow: node failures are what the user
 * is watching for. */
static status follow_once(struct event_follower *f)
{
    status st;

    f->position = f->last != NULL ? UNCONFIRMED : CONFIRMED;
    st = read_stream(f);
    if (f->position == LOST) {
        cJSON_Delete(f->last);
        f->last = NULL;
        memcpy(f->known_until, f->newest, sizeof f->newest);
    } else if (st_ok(st) || f->is_unread || !f->has_answer || is_refusal(st)) {
        return st;
    } else {
        if (!f->has_warned)
            fprintf(stderr, "%s: warning: %s; retrying\n", PROGRAM, status_message(st));
        f->has_warned = true;
        control_try_another(f->a->control);
    }
    st_clear(st);
    return STATUS_OK;
}

/* Later rows must line up with those already printed, so there are no borders and no repeated
 * header. */
static status follow(struct admin *a)
{
    struct event_follower f = {.a = a};
    status                st = STATUS_OK;

    if (a->options.format == TABLE_FORMAT_TABLE)
        a->options.format = TABLE_FORMAT_TSV;
    if (a->options.format == TABLE_FORMAT_JSON)
        a->options.format = TABLE_FORMAT_NDJSON;
    a->options.header = false;
    while (st_ok(st) && !f.is_unread) {
        st = follow_once(&f);
        if (st_ok(st))
            sleep(1);
    }
    buf_deinit(&f.pending);
    cJSON_Delete(f.last);
    if (!f.is_unread)
        return st;
    st_clear(st);
    return STATUS_OK;
}

status verb_events(struct admin *a, int *exit)
{
    if (flag_of(a->values, "follow") && flag_of(a->values, "watch"))
        return status_new(ST_SYNTAX_ERROR, "--follow and --watch cannot be used together");
    return flag_of(a->values, "follow") ? follow(a) : verb_plain(a, exit);
}
