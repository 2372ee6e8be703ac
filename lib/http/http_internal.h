/* lib/http/http_internal.h: between the server and its pages. */
#ifndef LINERA_HTTP_HTTP_INTERNAL_H
#define LINERA_HTTP_HTTP_INTERNAL_H

#include <cjson/cJSON.h>

#include "base/list.h"
#include "http/cluster.h"
#include "http/http.h"

enum {
    HTTP_ARGUMENTS_MAX = 8,
    HTTP_BODY_MAX = 64 << 10,
    HTTP_KEY_MAX = 200,
    HTTP_VALUES_MAX = 32,
    HTTP_PATH_MAX = 4 << 10,
    HTTP_HEADERS_MAX = 16 << 10
};

enum http_method { HTTP_GET = 1, HTTP_POST = 2, HTTP_PUT = 4, HTTP_DELETE = 8 };

/* What a page is asked for: "/path?name=value". */
struct http_request {
    enum http_method method;
    char            *path;
    const char      *item; /* what stands where the page's path has "*": a part of `path` */
    size_t           argument_count;
    struct http_argument {
        char *name, *value;
    } arguments[HTTP_ARGUMENTS_MAX];
    struct buf body;
    char      *idempotency_key; /* NULL: none */
};

/* The value of an argument; NULL when it was not given. */
const char *http_argument(const struct http_request *r, const char *name);

/* What a page writes. */
struct http_reply {
    int         code;
    const char *content_type;
    unsigned    allowed; /* methods, with 405 */
    bool        replayed;
    struct buf  body;
};

struct http_server {
    struct env                *env;
    struct sql_server         *sql; /* NULL: not there yet */
    struct metrics            *metrics;
    const struct http_cluster *cluster;
    struct http_cluster        alone; /* what `cluster` points at when none was given */
    struct http_options        options;
    struct MHD_Daemon         *daemon;
    uint16_t                   port, sql_port;
    bool                       draining;
    bool                       had_copies; /* the data, of all its ranges */
    struct idempotency        *done;
    struct list                running;  /* requests that fibers of the worker answer */
    _Atomic bool               stopping; /* http.c says what orders these three */
    _Atomic unsigned           suspended, open;
    struct list silent; /* the HTTP thread's: connections without a request, oldest first */
    size_t      silent_count;
};

/* Call a function of the cluster's table, whose fields may be NULL. */
#define HTTP_CLUSTER(s, function, ...)                                                             \
    ((s)->cluster->function != NULL ? (s)->cluster->function((s)->cluster->ctx, __VA_ARGS__)       \
                                    : http_unsupported(#function))
status http_unsupported(const char *function) MUST_CHECK;

/* Answer, on the worker. MAY_YIELD. */
void http_page(struct http_server *s, struct http_request *r, struct http_reply *out);

/* ---- reply.c ---- */

/* An RFC 9457 problem document. */
void http_problem(struct http_reply *out, int code, const char *title, const char *fmt, ...)
    PRINTF(4, 5);
/* The problem that an error is; frees it. */
void http_problem_of(struct http_reply *out, status st);
/* Answer with a document, which is freed. */
void http_json(struct http_reply *out, cJSON *document);

/* An empty document: with its version. */
cJSON *http_document(void);
/* HTTP_UNKNOWN is null, as is a NULL text, a time of 0. */
void   http_add_number(cJSON *o, const char *name, uint64_t number);
void   http_add_text(cJSON *o, const char *name, const char *text);
/* RFC 3339 in UTC, from microseconds since 1970. */
void   http_add_time(cJSON *o, const char *name, uint64_t wall_us);
/* NULL: there is no further page. */
void   http_add_cursor(cJSON *o, const char *cursor);

/* Arguments and parts of paths. False: `out` says what is wrong. */
bool http_parse_limit(const struct http_request *r, size_t *limit, struct http_reply *out);
/* `fallback` when it was not given. */
bool http_parse_number(const struct http_request *r, const char *name, uint64_t fallback,
                       uint64_t *number, struct http_reply *out);
bool http_parse_item(const struct http_request *r, const char *what, uint64_t *number,
                     struct http_reply *out);

struct http_numbers {
    uint64_t *at;
    size_t    count, max;
};
struct http_texts {
    const char **at;
    size_t       count, max;
};
/* A member of a request's body. */
struct http_member {
    const char          *name;
    uint64_t            *number; /* one of these says what it is, and where it goes; above 0 */
    uint64_t            *count;  /* may be 0 */
    int64_t             *integer;
    struct http_numbers *numbers; /* each above 0 */
    const char         **text;    /* in `a` */
    struct http_texts   *texts;   /* these, too */
    bool                *flag;
    bool                 optional; /* then untouched when it is not given */
};
bool http_parse_body(const struct http_request *r, struct arena *a,
                     const struct http_member *members, size_t count, struct http_reply *out);

/* ---- pages ---- */

typedef void http_page_fn(struct http_server *s, const struct http_request *r,
                          struct http_reply *out);

/* lists.c */
http_page_fn http_page_sessions, http_page_statements;
/* nodes.c */
http_page_fn http_page_cluster, http_page_nodes, http_page_node, http_page_stores, http_page_events,
    http_page_settings, http_page_setting;
/* ranges.c */
http_page_fn http_page_ranges, http_page_range;
/* check.c */
http_page_fn http_check;
/* jobs.c */
http_page_fn http_page_jobs, http_page_job, http_pause_job, http_resume_job, http_cancel_job;
/* findings.c */
http_page_fn http_page_findings;
/* faults.c */
http_page_fn http_page_faults, http_add_fault, http_end_faults;
/* refusals.c */
http_page_fn http_page_refusals, http_add_refusal, http_allow_refused;
/* actions.c */
http_page_fn http_found_cluster, http_drain_node, http_undrain_node, http_decommission_node,
    http_recommission_node, http_give_up_node, http_set_setting, http_reset_setting,
    http_split_range, http_split_table, http_move_range, http_lease_range, http_scatter;

/* ranges.c: the voters of the configuration that is or comes (REPLICA_INCOMING), or that is being
 * left. */
struct http_voters {
    size_t live, all;
};
struct http_voters http_count_voters(const struct http_range *r, enum replica_type half);
bool               http_has_quorum(const struct http_range *r);

/* The same file: answer with one range. */
void   http_answer_range(struct http_server *s, uint64_t id, struct http_reply *out);
/* The same file: the keys of a table or index; errors as tables_find(). */
status http_table_span(struct http_server *s, struct arena *a, const char *name, slice *start,
                       slice *end) MUST_CHECK;

/* The same file: where a row with these values in its key begins, or the table when there are none;
 * errors as tables_find_row(). */
status http_row_key(struct http_server *s, struct arena *a, const char *table,
                    const struct http_texts *values, slice *key) MUST_CHECK;

/* The same file: a key that is not empty as a cursor, and back. */
const char *http_key_cursor(struct arena *a, slice key);
status      http_parse_key_cursor(struct arena *a, const char *text, slice *key) MUST_CHECK;

/* ---- alone.c ---- */

/* The cluster that a node by itself is. */
struct http_cluster http_cluster_alone(struct http_server *s);

/* ---- idempotency.c ---- */

/* What was done lately under which Idempotency-Key. */
struct idempotency *idempotency_new(struct heap *heap);
void                idempotency_free(struct idempotency *d); /* Accepts NULL. */
/* True: go on, and call the end when it is done. False: `out` is the answer. */
bool idempotency_begin(struct idempotency *d, const struct http_request *r, struct http_reply *out);
void idempotency_end(struct idempotency *d, const struct http_request *r,
                     const struct http_reply *reply);

#endif
