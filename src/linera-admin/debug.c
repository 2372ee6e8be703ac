/* linera-admin debug zip: collects every control plane page that pg_monitor may read into one
 * archive.
 *
 * Each request has "redacted=true", so the node hides from a superuser what it hides from a
 * monitoring role. This program redacts nothing itself, and a new page needs no code here. */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>
#include <zip.h>

#include "admin.h"

#define API "/api/v1/"

enum { PLANS_MAX = 20, SHORT_TIMEOUT_US = 3 * 1000 * 1000, NO_QUORUM_TIMEOUT_US = 1000 * 1000 };

#define FILE_MODE UINT32_C(0100600)

struct report {
    struct admin *a;
    zip_t        *zip; /* in memory */
    struct buf    errors;
    bool          lacks_quorum; /* according to the doctor */
};

/* Consumes `st`. If several pages time out, only the first gets the full timeout. */
static void note_error(struct report *r, const char *name, status st)
{
    if (status_code(st) == ST_TIMED_OUT)
        r->a->read_timeout_us = MIN(r->a->read_timeout_us, (uint64_t)SHORT_TIMEOUT_US);
    if (!st_ok(st))
        buf_printf(&r->errors, "%s: %s\n", name, status_message(st));
    st_clear(st);
}

static void add_file(struct report *r, const char *name, slice content)
{
    const char   *path = arena_printf(r->a->arena, "linera-debug/%s", name);
    zip_source_t *source =
        zip_source_buffer(r->zip, arena_copy(r->a->arena, content).data, content.size, 0);
    zip_int64_t index = source != NULL ? zip_file_add(r->zip, path, source, 0) : -1;

    if (index < 0)
        zip_source_free(source);
    if (index < 0 || zip_file_set_external_attributes(r->zip, (zip_uint64_t)index, 0,
                                                      ZIP_OPSYS_UNIX, FILE_MODE << 16) != 0)
        note_error(r, name, status_new(ST_INTERNAL, "%s", zip_strerror(r->zip)));
}

static void add_document(struct report *r, const char *name, const cJSON *document)
{
    char *text = cJSON_Print(document);

    add_file(r, arena_printf(r->a->arena, "%s.json", name), slice_cstr(text));
    cJSON_free(text);
}

/* Whether the page has no required parameter and is not a stream. The faults page exists only on
 * test clusters. */
static bool is_collected(const struct operation *o)
{
    if (o->path == NULL || o->method != HTTP_GET || o->privilege != FOR_MONITOR ||
        strncmp(o->path, API, strlen(API)) != 0 || strcmp(o->path, API "events/stream") == 0 ||
        strcmp(o->path, API "faults") == 0)
        return false;
    FOR_EACH_PARAMETER (p, o) {
        if (p->required && !p->local)
            return false;
    }
    return true;
}

static status fetch_page(struct admin *a, const struct operation *o, cJSON **out)
{
    const struct parameter *limit = operation_parameter(o, "limit");

    if (o->show == SHOW_LIST && operation_parameter(o, "cursor") != NULL)
        return api_get_all(a, o->path, "redacted=true", o->member, out);
    if (limit != NULL && limit->max != 0)
        return api_get(a, out, "%s?redacted=true&limit=%llu", o->path,
                       (unsigned long long)limit->max);
    return api_get(a, out, "%s?redacted=true", o->path);
}

static void add_plans(struct report *r, const cJSON *statements)
{
    const cJSON *x = cJSON_GetArrayItem(statements, 0);

    for (int i = 0; i < PLANS_MAX && x != NULL && text_of(x, "id") != NULL; i++, x = x->next) {
        const char *name =
            arena_printf(r->a->arena, "cluster/statements/%s", escaped(r->a, text_of(x, "id")));
        cJSON *document = NULL;

        note_error(r, name, api_get(r->a, &document, API "%s?redacted=true", name));
        if (document != NULL)
            add_document(r, name, document);
        cJSON_Delete(document);
    }
}

static bool names_lost_quorum(const cJSON *findings)
{
    const cJSON *f;

    cJSON_ArrayForEach(f, findings)
    {
        const char *rule = text_of(f, "rule");

        if (rule != NULL && (strcmp(rule, "quorum-lost") == 0 || strcmp(rule, "no-replica") == 0))
            return true;
    }
    return false;
}

static void add_page(struct report *r, const struct operation *o)
{
    const char *name = o->path + strlen(API);
    cJSON      *document = NULL;
    status      st = fetch_page(r->a, o, &document);

    if (status_code(st) == ST_TIMED_OUT && r->lacks_quorum && !o->is_own_state) {
        st_clear(st); /* it blames the queried node, which is not at fault */
        st = status_new(ST_TIMED_OUT, "no response while ranges have no quorum; see findings.json");
    }
    note_error(r, name, st);
    if (document == NULL)
        return;
    add_document(r, name, document);
    if (strcmp(name, "findings") == 0)
        r->lacks_quorum = names_lost_quorum(cJSON_GetObjectItem(document, "findings"));
    /* Each request would wait for an unresponsive node again. */
    if (strcmp(name, "cluster/statements") == 0 &&
        cJSON_GetArraySize(cJSON_GetObjectItem(document, "missing_nodes")) == 0)
        add_plans(r, cJSON_GetObjectItem(document, "statements"));
    cJSON_Delete(document);
}

static void add_pages(struct report *r, bool of_own_state)
{
    for (size_t i = 0; i < control_operation_count; i++) {
        const struct operation *o = &control_operations[i];

        if (is_collected(o) && o->is_own_state == of_own_state)
            add_page(r, o);
    }
}

/* Pages that need no range come first. The others are tried even if quorum is lost, because their
 * ranges may still have one. */
static void add_all_pages(struct report *r)
{
    uint64_t timeout_us = r->a->read_timeout_us;

    add_pages(r, true);
    if (r->lacks_quorum)
        r->a->read_timeout_us = NO_QUORUM_TIMEOUT_US;
    add_pages(r, false);
    r->a->read_timeout_us = timeout_us;
}

static void add_metrics(struct report *r, const cJSON *node)
{
    SCOPED(buf) struct buf text = {0};
    const char *name = arena_printf(r->a->arena, "metrics/node-%.0f.txt", number_of(node, "id"));
    status      st =
        flag_of(node, "live") && text_of(node, "http") != NULL
                 ? control_text(r->a->control, text_of(node, "http"), "/metrics", API_TIMEOUT_US, &text)
                 : status_new(ST_CONNECTION_REFUSED, "the node is not live");

    if (st_ok(st))
        add_file(r, name, buf_slice(&text));
    note_error(r, name, st);
}

/* A new file is readable only by its owner. */
static status write_file(const char *path, slice content)
{
    bool  is_stdout = strcmp(path, "-") == 0;
    int   fd = is_stdout ? dup(STDOUT_FILENO) : open(path, O_WRONLY | O_CREAT | O_TRUNC, 0600);
    FILE *f = fd >= 0 ? fdopen(fd, "w") : NULL;
    bool  is_written = f != NULL && fwrite(content.data, 1, content.size, f) == content.size;

    if (f != NULL && fclose(f) == 0 && is_written)
        return STATUS_OK;
    return status_new(ST_IO_ERROR, "could not write \"%s\": %s", path, strerror(errno));
}

/* Close the archive, and read it from `memory`. */
static status finish(struct report *r, zip_source_t *memory, slice *out)
{
    zip_stat_t about;

    if (zip_close(r->zip) != 0) {
        status st = status_new(ST_INTERNAL, "could not make the archive: %s", zip_strerror(r->zip));

        zip_discard(r->zip);
        return st;
    }
    if (zip_source_stat(memory, &about) != 0 || zip_source_open(memory) != 0)
        return STATUS_OOM;
    char *bytes = arena_alloc(r->a->arena, about.size);

    *out = slice_make(bytes, about.size);
    return zip_source_read(memory, bytes, about.size) == (zip_int64_t)about.size ? STATUS_OK
                                                                                 : STATUS_OOM;
}

status verb_debug_zip(struct admin *a, int *exit)
{
    const char   *path = text_of(a->values, "file");
    struct report r = {.a = a};
    cJSON        *cluster;
    const cJSON  *node;
    slice         archive = {0};
    status        st;

    (void)exit;
    if (strcmp(path, "-") == 0 && (isatty(STDOUT_FILENO) || flag_of(a->values, "watch")))
        return status_new(
            ST_SYNTAX_ERROR,
            "specify a file name: an archive cannot be written to a terminal or with --watch");
    TRY_RETURN(api_get(a, &cluster, API "cluster?redacted=true"));
    zip_source_t *memory = zip_source_buffer_create(NULL, 0, 0, NULL);

    r.zip = zip_open_from_source(memory, ZIP_TRUNCATE, NULL);
    ASSERT(r.zip != NULL);
    zip_source_keep(memory);
    add_all_pages(&r);
    cJSON_ArrayForEach(node, cJSON_GetObjectItem(cluster, "nodes")) add_metrics(&r, node);
    if (r.errors.size > 0)
        add_file(&r, "errors.txt", buf_slice(&r.errors));
    long long count = zip_get_num_entries(r.zip, 0);

    st = finish(&r, memory, &archive);
    if (st_ok(st))
        st = write_file(path, archive);
    if (st_ok(st))
        fprintf(stderr, "%s: wrote %lld files to %s%s\n", PROGRAM, count, path,
                r.errors.size > 0 ? "; errors.txt lists what is missing" : "");
    cJSON_Delete(cluster);
    zip_source_free(memory);
    buf_deinit(&r.errors);
    return st;
}
