/* lib/storage/lsm/merge_cursor.h: several sources read as one, as readers see them: of equal
 * entries the newest source's, nothing that a newer clear hides, no CLEARED entries
 * (docs/design/03-storage.md, "Sources, not sequence numbers"). */
#ifndef LINERA_STORAGE_LSM_MERGE_CURSOR_H
#define LINERA_STORAGE_LSM_MERGE_CURSOR_H

#include "base/heap.h"
#include "storage/lsm/cursor.h"

struct merge_source {
    struct lsm_cursor      *cursor;
    const struct lsm_clear *clears; /* of the source; borrowed, as what it reads is pinned */
    size_t                  clear_count;
    unsigned                level; /* of its tables; 0 for a memtable too */
};

/* A cursor over the sources, the newest first. Takes the cursors, and closes them with itself; the
 * array is copied. Memory from `heap`. Never NULL. */
struct lsm_cursor *merge_cursor_open(struct heap *heap, const struct merge_source *sources,
                                     size_t count);
/* Nothing outside [start, end) is wanted (empty `end`: no upper end): the cursor ends there rather
 * than step over hidden entries, which may be a whole dropped index. The slices are borrowed. */
void               merge_cursor_limit(struct lsm_cursor *c, slice start, slice end);
/* From now on a value counts only after lsm_cursor_load(). At first all are loaded. */
void               merge_cursor_defer_values(struct lsm_cursor *c);
/* The level of the source whose entry a valid cursor shows. */
unsigned           merge_cursor_level(struct lsm_cursor *c);

#endif
