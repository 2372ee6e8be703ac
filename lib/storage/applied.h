/* lib/storage/applied.h: tracks the applied Raft index of each range, and how much of it is
 * durable. Internal to lib/storage. */
#ifndef LINERA_STORAGE_APPLIED_H
#define LINERA_STORAGE_APPLIED_H

#include "base/hmap.h"

struct applied {
    uint64_t index;         /* visible to reads */
    uint64_t durable;       /* recoverable from the engine's own log records */
    bool     is_replicated; /* engine_apply() set `index`, so it has no log record */
};

/* How durable a batch is when it is applied. */
enum apply_how {
    APPLY_UNSYNCED,   /* logged, but not yet synced */
    APPLY_SYNCED,     /* synced in the log, or recovered from it */
    APPLY_REPLICATED, /* stored in the Raft log of its range */
};

/* `m` maps a range ID to its struct applied. */
void            applied_deinit(struct umap *m);
/* Returns the range's entry. A missing entry is created with the index `durable`. */
struct applied *applied_of(struct umap *m, uint64_t range_id, uint64_t durable);
void            applied_set(struct applied *a, uint64_t index, enum apply_how how);
/* Records that the engine's whole log has been synced. */
void            applied_note_durable(struct umap *m);

#endif
