/* lib/storage/damage.h: locates damage in SSTables, and removes it once the affected keys have been
 * replaced (docs/design/09-failures.md).
 *
 * The keys that a damaged block may have held are *lost*. The caller replaces them by an ingestion,
 * or clears them and flushes. Either puts a range tombstone above the block.
 *
 * Invariants:
 * 1. A damaged block is dropped only when range tombstones in newer SSTables cover all its keys.
 *    These also cover all older versions, so none reappears.
 * 2. Until then, a read that needs the block fails with CORRUPT.
 * 3. Nothing about damage is stored. After a restart it is found again, and the tombstones show
 *    which keys were already replaced.
 * 4. A failed compaction never undoes a replacement. It counts against the store only if it began
 *    after all that is known about its inputs, and verifying them again finds nothing new.
 *
 * tests/unit/storage/test_damage.c checks 1 to 3 in `every_block`, and 4 in `racing_compactions`
 * and `unexplained_failures`. */
#ifndef LINERA_STORAGE_DAMAGE_H
#define LINERA_STORAGE_DAMAGE_H

#include "base/arena.h"
#include "storage/engine.h"

/* Versioned keys. An empty `end` means no upper bound. */
struct lost_span {
    slice start, end;
};

struct damage_report {
    bool              affects_store; /* meta keys may be lost, or the damage cannot be located */
    struct lost_span *spans;         /* still to be replaced; they may overlap */
    size_t            count, capacity;
};

/* Verifies the tables in which a read has failed, removes the damage that invariant 1 allows, and
 * reports the rest in `a`. Resets engine_stats.damage if none is left. After an error the report is
 * incomplete, and the call may be retried. Only one call may run at a time. */
status MAY_YIELD engine_review_damage(struct engine *e, struct arena *a, struct damage_report *out)
    MUST_CHECK;

#endif
