/* lib/sql/table/vector/hints.h: the queue of leaves that may need a split or a merge. Writers and
 * searches add to it, and one fiber works it off (session/server/vector_maintainer.h).
 *
 * It is in memory and belongs to one thread. Losing a hint is harmless, because the next search of
 * the leaf repeats it. */
#ifndef LINERA_SQL_TABLE_VECTOR_HINTS_H
#define LINERA_SQL_TABLE_VECTOR_HINTS_H

#include "base/list.h"
#include "sql/catalog/descriptor.h"
#include "txn/txn.h"

struct leaf_hints;

struct leaf_hint {
    uint32_t           database_oid, table_oid;
    slice              key; /* of the leaf's record */
    /* Private. */
    struct leaf_hints *queue;
    struct list        link;
    bool               is_queued;
    size_t             users;    /* open transactions that have added it, and the fiber */
    uint64_t           last_txn; /* of those */
    uint64_t           due_us;
    unsigned           delays;
};

struct leaf_hints *leaf_hints_new(struct env *env);
/* The transactions that have added hints must have ended. */
void               leaf_hints_free(struct leaf_hints *q);

/* Planted bugs of the transactions that use the queue. */
enum { VECTOR_BUG_NO_LEAF_LOCK = 1 << 0, VECTOR_BUG_NO_LOCATOR_LOCK = 1 << 1 };
void leaf_hints_plant(struct leaf_hints *q, uint32_t bugs);
/* Accepts a NULL queue. */
bool leaf_hints_have_bug(const struct leaf_hints *q, uint32_t bug);

/* Queue a leaf now, or if `writer` is not NULL, when that commits. Accepts a NULL queue. */
status leaf_hints_add(struct leaf_hints *q, const struct table_desc *t, slice key,
                      struct txn *writer) MUST_CHECK;

/* What a leaf needs after a step of maintenance. */
enum hint_outcome { HINT_DONE, HINT_AGAIN, HINT_LATER };

/* Wait for a hint, until `deadline_us` unless that is 0. It stays valid until leaf_hints_finish().
 * NULL: there is none yet, or the fiber was cancelled. */
struct leaf_hint *MAY_YIELD leaf_hints_take(struct leaf_hints *q, uint64_t deadline_us);
void                        leaf_hints_finish(struct leaf_hint *h, enum hint_outcome outcome);

#endif
