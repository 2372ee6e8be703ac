/* lib/sql/ddl/restore.h: RESTORE TABLE. A job copies the keys of that time to storage that no
 * descriptor names (restore_job.c). Its last step makes descriptors name it (restore.c). Until then
 * no table is touched, so a failed job has only that storage to remove.
 *
 * A restore covers the named tables and all that was below them at that time: its *members*. A member
 * that was below no other is a *root*. */
#ifndef LINERA_SQL_DDL_RESTORE_H
#define LINERA_SQL_DDL_RESTORE_H

#include "sql/ddl/restore.pb-c.h"
#include "sql/ddl/undo.h"

typedef Linera__Restore__Restore restore_plan;

struct restore_member {
    const struct table_desc *then;    /* without unfinished parts */
    const struct table_desc *now;     /* the version that is replaced; NULL: it has been dropped */
    bool                     rejoins; /* it has left a parent since */
};

struct restore {
    const struct ddl      *d;
    restore_plan          *plan;
    struct era             era;
    struct restore_member *members; /* the roots, then level by level */
    size_t                 count, root_count;
    struct umap            positions;     /* OID -> 1 + its position in `members` */
    bool                   is_rehearsal;  /* the rows are not there, and the caller rolls back */
    bool                   is_rederiving; /* the work on rows has begun, which a rehearsal skips */
    bool                   has_misfit;    /* the error is about something that an old table needs */
};

/* NULL: the table is no member. */
static inline struct restore_member *restore_find(const struct restore *r, uint32_t oid)
{
    uintptr_t position = (uintptr_t)umap_get(&r->positions, oid);

    return position != 0 ? &r->members[position - 1] : NULL;
}

static inline bool restore_is_root(const struct restore *r, const struct restore_member *m)
{
    return m < r->members + r->root_count;
}

/* Check the current user's rights, and put the descriptors. */
status MAY_YIELD restore_publish(struct restore *r) MUST_CHECK;

/* ---- restore_guard.c: a job never undoes a later restore or schema change ---- */

/* For the statement: fail the earlier jobs that have a target in common with `job`, and note the present time
 * in the plan. */
status MAY_YIELD restore_guard_begin(struct restore *r, const job_record *job) MUST_CHECK;
/* For the last step. WRONG_STATE: the definition of a member has changed since, even if it was changed back. */
status MAY_YIELD restore_guard_check(struct restore *r) MUST_CHECK;

/* ---- restore_family.c: parents and children of a restore in place, in the order of use ---- */

/* Bring back the members that have been dropped. */
status MAY_YIELD restore_undrop_members(struct restore *r) MUST_CHECK;
/* All members are held. Detach the children that they have gained. */
status MAY_YIELD restore_release_children(struct restore *r) MUST_CHECK;
/* Give the draft its old links to members, and today's links to other parents. WRONG_STATE: it does not
 * fit one of these. */
status MAY_YIELD restore_link(struct restore *r, struct restore_member *m, struct table_desc *t)
    MUST_CHECK;
/* All members are put. Partitions that rejoin get the triggers and the place of their parents.
 * CHECK_VIOLATION: a root is a partition, and an old row is outside of today's bound. */
status MAY_YIELD restore_settle_partitions(const struct restore *r) MUST_CHECK;

/* ---- restore_keys.c: foreign keys of a restore in place ---- */

/* Take the keys of `m->now` out of the referenced tables. `t` is its draft. */
status MAY_YIELD restore_unlink_keys(const struct restore *r, const struct restore_member *m,
                                     struct table_desc *t) MUST_CHECK;
/* All members are put without their keys. Add these again, and prove the keys in both directions. */
status MAY_YIELD restore_link_keys(const struct restore *r) MUST_CHECK;

#endif
