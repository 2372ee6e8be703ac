/* lib/subscriber/pgoutput_reader.h: parses the messages of pgoutput's protocol version 1. */
#ifndef LINERA_SUBSCRIBER_PGOUTPUT_READER_H
#define LINERA_SUBSCRIBER_PGOUTPUT_READER_H

#include "base/arena.h"
#include "base/hmap.h"
#include "sql/replication/change.h"

struct pgoutput_reader {
    struct heap         *heap;
    struct umap          relations; /* by the source's OID */
    uint64_t             serial;
    struct arena        *scratch;
    struct stream_change begin; /* of the current transaction */
    bool                 is_in_transaction;
    bool                 is_sql_ascii; /* the local database; the caller may set it */
    bool                 has_messages; /* likewise: they are events */
};

void pgoutput_reader_init(struct pgoutput_reader *r, struct heap *heap);
void pgoutput_reader_deinit(struct pgoutput_reader *r);

/* *out borrows from `message`, and from the reader until the next call. Its tuples have one value
 * for each column. NO_DATA: the message is not an event. PROTOCOL_VIOLATION: it is malformed or out
 * of order. */
status pgoutput_read(struct pgoutput_reader *r, slice message, struct stream_change *out)
    MUST_CHECK;

#endif
