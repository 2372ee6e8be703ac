/* lib/sql/exec/pieces/deal.h: the gateway's side of a large hash join. It reads the right side, and deals
 * the rows into buckets at several nodes (buckets.h), by the hash of their keys. Pieces of the left side
 * then probe these.
 *
 *     bucket list = are copies | node, id ...        varints
 *
 * Only the statement's fiber may call these functions. */
#ifndef LINERA_SQL_EXEC_PIECES_DEAL_H
#define LINERA_SQL_EXEC_PIECES_DEAL_H

#include "sql/exec/pieces/report.h"

enum { BUCKETS_MAX = 16 }; /* of one join */

struct bucket_list {
    bool   are_copies; /* each has all rows */
    size_t count;
    struct bucket_place {
        uint64_t node, id;
    } places[BUCKETS_MAX];
};

/* False: the bytes are malformed. */
bool   bucket_list_decode(slice bytes, struct bucket_list *out);
/* Of copies, keep only one: that of `node` if it has any. */
void   bucket_list_choose_copy(struct bucket_list *l, uint64_t node);
size_t bucket_of_key(slice key, size_t bucket_count);

struct deal;

/* Whether the keys of the hash join can be compared as bytes. */
bool join_may_be_dealt(const struct plan_node *join);

/* Deal the right side of the hash join to the nodes of `to`, whose ids are ignored. *out is in `a`, and
 * must be ended. It is NULL if a node has no room or does not answer, or a row fails; the right side
 * must then be rewound. */
status MAY_YIELD deal_start(struct op *join, const struct bucket_list *to,
                            struct piece_report *report, struct arena *a, struct deal **out)
    MUST_CHECK;
/* The nodes drop the buckets soon. Does not yield. Accepts NULL. */
void deal_end(struct deal *d);

/* The bucket list, borrowed until deal_replace(). */
slice deal_buckets(const struct deal *d);

/* If it has a bucket with that id, make that one again, at this node or else at any of those that
 * deal_start() got. The right side is read once more. OUT_OF_MEMORY and others: no node can take it. */
status MAY_YIELD deal_replace(struct deal *d, uint64_t lost_id) MUST_CHECK;

#endif
