/* lib/retention/erasure_internal.h: what the job (erasure.c) and the nodes (erasure_serve.c)
 * share. */
#ifndef LINERA_RETENTION_ERASURE_INTERNAL_H
#define LINERA_RETENTION_ERASURE_INTERNAL_H

#include "range/span.h"
#include "retention/erasure.h"
#include "retention/erasure.pb-c.h"

struct erasures {
    struct env             *env;
    struct erasures_options o;
    struct eraser          *eraser; /* NULL: the node is in memory */
};

static inline bool erases_all_tables(const Linera__Erasure__Order *o)
{
    return o->n_storage_ids == 1 && o->storage_ids[0] == HISTORY_ALL_TABLES;
}

/* The nodes that have not left the cluster, this one included, in order and in `a`. */
uint64_t *erasures_list_nodes(const struct erasures *e, struct arena *a, size_t *count);

/* erasure_bounds.c: replace the range boundaries whose values no row has, except for manual ones
 * outside the erased spans. *moved is set if there was one. The errors may contain keys. */
status MAY_YIELD erasure_move_bounds(const struct erasures *e, const struct kv_span *erased,
                                     size_t count, bool *moved) MUST_CHECK;
/* The spans of the order's storages, in `a`, with space for its keys after them. */
struct kv_span  *erasure_spans(const Linera__Erasure__Order *o, struct arena *a, size_t *count);

#endif
