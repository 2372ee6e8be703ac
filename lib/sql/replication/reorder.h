/* lib/sql/replication/reorder.h: the reorder buffer: sorts the changes of an interval into
 * transactions, and spills like a sort. Private to this folder.
 *
 * Versions do not record the order of statements. A commit's changes are returned as truncations,
 * deletes, updates and inserts, so that a unique key is free before another row takes it. If one
 * update takes the key of another, the other is *split* into a delete and an insert. Changes
 * from a statement log keep their order instead. */
#ifndef LINERA_SQL_REPLICATION_REORDER_H
#define LINERA_SQL_REPLICATION_REORDER_H

#include "hlc/hlc.h"
#include "sql/context.h"
#include "sql/replication/change.h"

struct reorder;

/* The hashes of a unique key before and after an update; 0: the key conflicts with none. */
struct key_change {
    uint64_t before, after;
};

/* For an interval that ends at `to`. `c` is borrowed. */
struct reorder *reorder_new(struct sql_context *c, hlc_ts to);
/* Accepts NULL. */
void            reorder_free(struct reorder *r);

/* The end of the interval. Changes after it are ignored. When the buffer has grown large, it lowers
 * the end to the microsecond of the change that is being added. */
hlc_ts reorder_end(const struct reorder *r);

/* The parts of a commit, in the order in which they are returned. */
enum commit_part { PART_SCHEMA, PART_VERSIONS, PART_LOG, PART_COMPARED };
/* Where the following changes belong; at first PART_VERSIONS. Only PART_SCHEMA and PART_LOG have positions, and messages. */
void reorder_set_part(struct reorder *r, enum commit_part part, uint64_t position);

struct row_change {
    enum change_kind              kind;
    hlc_ts                        ts;
    const struct stream_relation *relation; /* borrowed until the buffer is freed */
    slice                         before, after;
    bool                          omits_before; /* an update needs it only if it is split */
    slice                         keys;         /* of an update: struct key_change ... */
};
/* The changes of one table and commit must be added in a repeatable order. */
status MAY_YIELD reorder_add(struct reorder *r, const struct row_change *c) MUST_CHECK;
/* Add the relation to the one TRUNCATE of that commit, part and position. These must not alternate. */
status MAY_YIELD reorder_add_truncate(struct reorder *r, hlc_ts ts,
                                      const struct stream_relation *relation, uint8_t options)
    MUST_CHECK;

status MAY_YIELD reorder_add_message(struct reorder *r, hlc_ts ts, slice prefix, slice content,
                                     bool is_transactional) MUST_CHECK;

/* As decoder_next(). Nothing may be added afterwards. */
status MAY_YIELD reorder_next(struct reorder *r, struct stream_change *out) MUST_CHECK;

#endif
