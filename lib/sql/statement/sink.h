/* lib/sql/statement/sink.h: the interface through which a statement sends results to its client,
 * like PostgreSQL's DestReceiver. The protocol layer implements it, and so do tests. */
#ifndef LINERA_SQL_STATEMENT_SINK_H
#define LINERA_SQL_STATEMENT_SINK_H

#include "sql/context.h"
#include "sql/exec/exec.h"

struct pending_execute;

enum copy_format { COPY_TEXT, COPY_CSV, COPY_BINARY };

/* A call that writes may block the fiber while the client is slow to read, so no latch or catalog
 * lookup may be pending. An error from any call ends the session. */
struct result_sink {
    /* Columns of the rows to come; formats[i] is 0 text, 1 binary. Sent for simple queries and
     * Describe. */
    status (*describe)(struct result_sink *k, const struct result_column *columns, size_t count,
                       const int16_t *formats);
    status (*rows)(struct result_sink *k, struct sql_context *c, const struct batch *b,
                   const int16_t *formats);
    status (*complete)(struct result_sink *k, const char *tag);
    /* Discard the latest command completion and all later output, unless it has been sent. */
    void (*retract_complete)(struct result_sink *k);
    status (*empty)(struct result_sink *k);
    status (*notice)(struct result_sink *k, const char *severity,
                     status st); /* takes ownership of `st` */
    status (*parameter_status)(struct result_sink *k, const char *name, const char *value);
    status (*copy_in_begin)(struct result_sink *k, enum copy_format format, size_t column_count);
    /* The next chunk of the client's data, or NO_DATA at the end. Valid until the next call. */
    status (*copy_in_read)(struct result_sink *k, slice *out);
    status (*copy_out_begin)(struct result_sink *k, enum copy_format format, size_t column_count);
    status (*copy_out_row)(struct result_sink *k, slice row);
    status (*copy_out_end)(struct result_sink *k);
    /* `mark` returns the output position. `rewind` discards the output since then and returns true,
     * or returns false if some of it has been sent. This allows transparent retries. */
    size_t (*mark)(struct result_sink *k);
    bool (*rewind)(struct result_sink *k, size_t mark);
    /* Like rewind, but keeps notices. */
    void (*retract_rows)(struct result_sink *k, size_t mark);
    /* Whether the client is known to have disconnected. Its statement is then cancelled within
     * about a second. NULL: it never disconnects. */
    bool (*is_gone)(struct result_sink *k);
    /* Call it through sink_sync_follows(). NULL: never. */
    bool (*sync_follows)(struct result_sink *k);
    /* Whether the input has a Bind and an Execute of the unnamed portal, with at most a Describe
     * between them, *offset bytes after the current message. Advances *offset past them. NULL:
     * never. */
    bool (*peek_execute)(struct result_sink *k, struct arena *a, size_t *offset,
                         struct pending_execute *out);
    /* tcp_keepalives_* and tcp_user_timeout. NULL: it has no such connection. */
    void (*keep_alive)(struct result_sink *k, int idle_s, int interval_s, int count, int unsent_ms);
    /* Compute a digest of the output between the two calls. */
    void (*digest_begin)(struct result_sink *k);
    uint64_t (*digest_end)(struct result_sink *k);
    /* Returns an empty sink that encodes output like `k` but sends nothing. `k` owns it. */
    struct result_sink *(*silent)(struct result_sink *k);
    /* Replace the output between the marks `from` and *to with what the silent sink has received
     * since silent(), and update *to. False: some of the old output has been sent, or the new
     * output is too large. */
    bool (*replace)(struct result_sink *k, size_t from, size_t *to);
    /* Send pending notices ahead of all other output. Marks, digests and rewinding behave as if
     * they had not been sent. NULL: not supported. */
    status (*send_notices)(struct result_sink *k);
};

/* Whether the client's next message has arrived, and is Sync. */
static inline bool sink_sync_follows(struct result_sink *k)
{
    return k->sync_follows != NULL && k->sync_follows(k);
}

#endif
