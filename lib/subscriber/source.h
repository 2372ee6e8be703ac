/* lib/subscriber/source.h: a client connection to the source of a subscription. libpq cannot serve
 * here, because it does its own I/O. After an error, only close the
 * connection. */
#ifndef LINERA_SUBSCRIBER_SOURCE_H
#define LINERA_SUBSCRIBER_SOURCE_H

#include "env/env.h"
#include "pgwire/wire.h"
#include "subscriber/conninfo.h"

struct source_options {
    const struct allowed_sources *allowed;
    const char                   *conninfo;
    const char                   *application, *user; /* unless the conninfo has them */
    bool                          is_sql_ascii;       /* the local database: texts are raw bytes */
    /* A query fails after this much silence, or after as much as the connection had lasted before it.
     * So a long copy survives a long stall. 0: no limit. */
    uint64_t                      silence_us;
};

struct source {
    struct env      *env;
    struct conn     *conn;
    struct tls      *tls;
    struct wire      wire;
    struct env_mutex writing;
    int              version; /* the major one */
    uint64_t         opened_us, silence_us;
    bool             is_sql_ascii;
};

/* Try each host in turn. Only a replication connection takes replication commands. Any other may
 * share its session in a pooler, so it has the settings that queries need only within
 * source_begin_transaction(). */
status MAY_YIELD source_open(struct env *env, const struct source_options *o, bool is_replication,
                             struct source **out) MUST_CHECK;
/* Accepts NULL. */
void             source_close(struct source *s);

/* Two fibers may send concurrently. The type 0 is for startup packets. */
status MAY_YIELD source_send(struct source *s, char type, slice body) MUST_CHECK;
/* The next message, borrowed until the next call. Notices are dropped, and an ErrorResponse is
 * returned as CONNECTION_FAILURE with its SQLSTATE. The deadline 0 is that of `silence_us`.
 * TIMED_OUT: the call may be repeated. */
status MAY_YIELD source_read(struct source *s, uint64_t deadline_us, char *type, slice *body)
    MUST_CHECK;
/* CONNECTION_FAILURE for a message of that type. */
status source_unexpected(char type) MUST_CHECK;

/* Send a simple query, and read its first message, which must have this type. */
status MAY_YIELD source_begin(struct source *s, const char *sql, char expected) MUST_CHECK;
/* Read up to ReadyForQuery. */
status MAY_YIELD source_finish(struct source *s) MUST_CHECK;

/* Rows of texts; a null is an empty string. */
struct source_rows {
    size_t width; /* set by the caller; further columns are dropped */
    size_t count;
    char **cells;
};
/* Run a simple query. The rows are in `a`. `out` may be NULL. */
status MAY_YIELD source_query(struct source *s, struct arena *a, const char *sql,
                              struct source_rows *out) MUST_CHECK;
/* Begin a read-only transaction, with an exported snapshot unless that is NULL. */
status MAY_YIELD source_begin_transaction(struct source *s, struct arena *a, const char *snapshot)
    MUST_CHECK;
/* Take the next field of a DataRow, after its count. *out has no data for a null. */
status source_take_field(slice *row, slice *out) MUST_CHECK;

/* A text of the source as the local database holds it, in `a`. CHARACTER_NOT_IN_REPERTOIRE. */
status source_text(struct arena *a, bool is_sql_ascii, slice bytes, char **out) MUST_CHECK;

/* `text` between two `quote`, which are doubled inside; in `a`. Connections use
 * standard_conforming_strings. */
const char *source_quote(struct arena *a, char quote, const char *text);
/* The same for each text, with commas between. */
const char *source_quote_list(struct arena *a, char quote, char *const *texts, size_t count);

/* source_login.c: everything from the new connection to the first ReadyForQuery. `parameters`
 * has names and values, and ends with a NULL name. Those without a value are omitted. */
status MAY_YIELD source_log_in(struct source *s, struct arena *a, const struct conninfo *c,
                               const struct source_host *host, const char *const *parameters,
                               uint64_t deadline_us) MUST_CHECK;

#endif
