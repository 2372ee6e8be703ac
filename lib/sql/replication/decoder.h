/* lib/sql/replication/decoder.h: logical decoding: turns the row versions of a database into
 * transactions in commit order (docs/design/21-logical-replication.md).
 *
 *     decoder_new -> decoder_fetch -> decoder_next ... NO_DATA -> decoder_free
 *                          ^--------------------------------'
 *
 * The events and their LSNs depend only on the stored history and the options, not on the node or
 * the intervals. The caller keeps that history pinned. */
#ifndef LINERA_SQL_REPLICATION_DECODER_H
#define LINERA_SQL_REPLICATION_DECODER_H

#include "hlc/hlc.h"
#include "sql/replication/change.h"
#include "sql/statement/background.h"

struct decoder;

struct decoder_options {
    const char **publications; /* none: all columns of all tables */
    size_t       publication_count;
    bool         is_binary;
    bool         has_old_rows; /* `before` has all columns, whatever the replica identity */
    bool         has_messages;
    bool         is_standby;         /* standby.h; the other options are then unset */
    bool         loses_transactions; /* a planted bug */
};

/* Decode the commits after `from`, which is the end of a microsecond. `c` supplies the database,
 * the output settings and the memory limit; it needs no transaction. All arguments are borrowed. */
struct decoder *decoder_new(const struct background *node, const struct sql_context *c,
                            const struct decoder_options *options, hlc_ts from);
/* Accepts NULL. */
void MAY_YIELD  decoder_free(struct decoder *d);

/* UNDEFINED_OBJECT: one of the publications does not exist now. */
status MAY_YIELD decoder_check_publications(struct decoder *d) MUST_CHECK;

/* The latest end of an interval that is unlikely to disturb writers. */
status MAY_YIELD decoder_choose_end(const struct decoder *d, hlc_ts *out) MUST_CHECK;
/* Read and sort the next interval. It ends at `to`, or earlier if there is much to read. `to` is the
 * end of a microsecond, and not above the clock. After an error the call may be repeated. */
status MAY_YIELD decoder_fetch(struct decoder *d, hlc_ts to) MUST_CHECK;
/* The interval's next event, valid until the next call. NO_DATA: there are no more. */
status MAY_YIELD decoder_next(struct decoder *d, struct stream_change *out) MUST_CHECK;
/* The end of the last interval that was fetched. */
hlc_ts           decoder_position(const struct decoder *d);

#endif
