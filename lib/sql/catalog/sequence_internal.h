/* lib/sql/catalog/sequence_internal.h: what a node keeps of sequences, for lib/sql/catalog only. */
#ifndef LINERA_SQL_CATALOG_SEQUENCE_INTERNAL_H
#define LINERA_SQL_CATALOG_SEQUENCE_INTERNAL_H

#include "base/hmap.h"
#include "sql/catalog/object.h"

struct catalog;

struct sequences {
    struct umap states; /* storage id -> struct sequence_state * */
};

void           sequences_open(struct catalog *c);
void MAY_YIELD sequences_close(struct catalog *c);
/* Forget what is known of a sequence's values when it is gone or has new storage. */
void           sequence_state_forget(struct catalog *c, const struct object *before,
                                     const struct object *after);
/* Another node has stored this state. */
void           sequence_see_write(struct catalog *c, uint64_t storage_id, slice value);

#endif
