/* lib/storage/lsm/open_group.h: a row group with the column chunks that a scan has chosen
 * (storage/block_slice.h). It pins them in the block cache, and does not depend on its table. */
#ifndef LINERA_STORAGE_LSM_OPEN_GROUP_H
#define LINERA_STORAGE_LSM_OPEN_GROUP_H

#include "storage/lsm/sstable/table.h"

struct open_group {
    const struct column_block *header;
    struct chosen_chunks       chunks;
    bool                       gives_slices; /* otherwise it is read by rows */
    /* private */
    size_t                     refs, pinned_count;
    struct cached             *pinned[];
};

/* Loads the chunks that the chooser wants. If one is damaged, the table notes that, and the group
 * is read by rows. The caller must release *out. */
status MAY_YIELD open_group_new(struct lsm_table *t, struct cached *header, struct chunk_chooser *c,
                                struct open_group **out) MUST_CHECK;

/* Any thread may call these two, but only one at a time. */
struct open_group *open_group_ref(struct open_group *g);
/* Accepts NULL. */
void               open_group_release(void *group);

#endif
