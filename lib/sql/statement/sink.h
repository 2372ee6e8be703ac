/* lib/sql/statement/sink.h: the way from a statement to its client. The protocol layer implements
 * it; so do tests. */
#ifndef LINERA_SQL_STATEMENT_SINK_H
#define LINERA_SQL_STATEMENT_SINK_H

#include "sql/context.h"
#include "sql/exec/exec.h"

struct waiting_run;

enum copy_format { COPY_TEXT, COPY_CSV, COPY_BINARY };

/* Where results go. Calls that write may block the fiber while the client is slow to read: no
 * latch and no catalog look-up is pending then. An error from a call ends the session. */
struct result_sink {
    /* Columns of the rows to come; formats[i] is 0 text, 1 binary. Sent for simple queries and
     * Describe. */
    status (*describe)(struct result_sink *k, const struct result_column *columns, size_t count,
                       const int16_t *formats);
    status (*rows)(struct result_sink *k, struct sql_context *c, const struct batch *b,
                   const int16_t *formats);
    status (*complete)(struct result_sink *k, const char *tag);
    /* Drop the newest completion, and what came after it, unless it has left for the client. */
    void (*retract_complete)(struct result_sink *k);
    status (*empty)(struct result_sink *k);
    status (*notice)(struct result_sink *k, const char *severity, status st); /* takes `st` over */
    status (*parameter_status)(struct result_sink *k, const char *name, const char *value);
    status (*copy_in_begin)(struct result_sink *k, enum copy_format format, size_t column_count);
    /* The next piece of what the client sends; NO_DATA at its end. Borrowed until the next call. */
    status (*copy_in_read)(struct result_sink *k, slice *out);
    status (*copy_out_begin)(struct result_sink *k, enum copy_format format, size_t column_count);
    status (*copy_out_row)(struct result_sink *k, slice row);
    status (*copy_out_end)(struct result_sink *k);
    /* A place to come back to: rewind drops what was written since the mark and returns true, or
     * returns false when some of it has left for the client. Lets a statement be run again unseen
     *. */
    size_t (*mark)(struct result_sink *k);
    bool (*rewind)(struct result_sink *k, size_t mark);
    /* As rewind, but notices stay. */
    void (*retract_rows)(struct result_sink *k, size_t mark);
    /* Whether the client is known to have gone: its statement then ends within a second or so.
     * NULL: it never goes. */
    bool (*is_gone)(struct result_sink *k);
    /* Whether the next message has arrived, and is Sync. NULL: never. */
    bool (*sync_follows)(struct result_sink *k);
    /* Whether Bind and Execute of the unnamed portal have arrived, *offset bytes behind the message at
     * hand, with at most Describe between them. Moves *offset behind them. NULL: never. */
    bool (*peek_run)(struct result_sink *k, struct arena *a, size_t *offset,
                     struct waiting_run *out);
    /* tcp_keepalives_* and tcp_user_timeout. NULL: it has no such connection. */
    void (*keep_alive)(struct result_sink *k, int idle_s, int interval_s, int count, int unsent_ms);
    /* A digest of all that is written between the two calls. */
    void (*digest_begin)(struct result_sink *k);
    uint64_t (*digest_end)(struct result_sink *k);
    /* An empty sink that writes what `k` would and sends nothing; `k` owns it. */
    struct result_sink *(*silent)(struct result_sink *k);
    /* Put what the silent sink has got since silent() in the place of what lies between the marks
 * `from` and *to, and move *to. False: some of the old output has left, or the new is too large. */
    bool (*replace)(struct result_sink *k, size_t from, size_t *to);
    /* Send the notices that wait, ahead of all other output. Marks, digests and rewinding behave as if
     * they had not left. NULL: the sink cannot. */
    status (*send_notices)(struct result_sink *k);
};

#endif
