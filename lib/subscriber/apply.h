/* lib/subscriber/apply.h: applies changes in one local transaction, in their order. */
#ifndef LINERA_SUBSCRIBER_APPLY_H
#define LINERA_SUBSCRIBER_APPLY_H

#include "base/hmap.h"
#include "subscriber/target.h"

struct applier {
    struct sql_context   *c;
    struct arena         *arena;
    const struct umap    *tables;   /* OID -> subscribed_table * */
    struct apply_worker  *follower; /* set by the caller if the changes are those of a stream */
    struct umap           mappings; /* by the serial of the source's relation */
    struct change_group   group;    /* `writes` is NULL between groups */
    struct target_change *pending;
    size_t                pending_count;
    uint64_t              rows, missing_rows;
    const char           *lacks_rows; /* the name of a table that had one of those */
};

/* `c` and `a` are those of background_run(). Use it with SCOPED. */
void applier_init(struct applier *x, struct sql_context *c, struct arena *a,
                  const struct umap *tables);
void applier_scoped_end(struct applier *x);

/* An insert, update, delete or truncation. It is ignored if its table is not subscribed, or if the
 * table's copy has it. The change may be written by a later call, which then returns its error. */
status MAY_YIELD applier_add(struct applier *x, const struct stream_change *c) MUST_CHECK;
/* Write the changes that were added. */
status MAY_YIELD applier_flush(struct applier *x) MUST_CHECK;
/* Run the deferred checks, and defer all that follow. The source's statement boundaries are not
 * known here, so a deferrable key may hold only at a commit. */
status MAY_YIELD applier_check_deferred(struct sql_context *c) MUST_CHECK;

/* Lock the local table of that name. UNDEFINED_TABLE, WRONG_OBJECT_TYPE. */
status MAY_YIELD applier_find_table(struct catalog_view *v, const char *schema, const char *name,
                                    const struct table_desc **out) MUST_CHECK;
/* Its qualified and quoted name, in `a`. */
const char *applier_table_text(struct sql_context *c, struct arena *a, const struct table_desc *t);

#endif
