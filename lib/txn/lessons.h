/* lib/txn/lessons.h: what a node has learned about the reads that lose conflicts. Hints in tables of
 * a fixed size, where a new entry displaces an old one. Zeroed at first. */
#ifndef LINERA_TXN_LESSONS_H
#define LINERA_TXN_LESSONS_H

#include "base/buf.h"
#include "txn/adaptive.h"

enum { LESSONS_MAX = 1024, DISPUTED_MAX = 64 };

struct lessons {
    struct lesson {
        uint64_t         shape;
        uint32_t         table;
        enum guard_level level;
        int32_t          debt;     /* rises with each loss, falls with each run; below 0: credit */
        uint64_t         runs;     /* at this node, since its last loss */
        uint64_t         until_us; /* of the level; of GUARD_NONE: nothing is learned before */
    } of_reads[LESSONS_MAX];
    struct disputed {
        uint32_t table;
        uint64_t keys_until_us, table_until_us; /* of the levels of its reads */
    } disputed[DISPUTED_MAX];
};

/* Count a run of the read, and tell how it is guarded. */
enum guard_level lessons_count_run(struct lessons *l, struct env *env, uint64_t shape);
/* Count a loss of this node, and append what the other nodes must hear of it to `news`. */
void lessons_count_loss(struct lessons *l, struct env *env, const struct traced_read *read,
                        struct buf *news);
/* Count the losses in the news of another node. Ignores what it cannot read. */
void lessons_hear(struct lessons *l, struct env *env, slice news);
/* The read has waited for its guard in vain: leave it unguarded for a while. */
void lessons_count_timeout(struct lessons *l, struct env *env, uint64_t shape);
/* The highest level among the reads of the table. */
enum guard_level lessons_table_level(struct lessons *l, struct env *env, uint32_t table);

#endif
