/* lib/sql/catalog/replication/slot.h: replication slots. A slot is a system row with a consumer's
 * position, and a pin on the history after it (docs/design/21-logical-replication.md). As in
 * PostgreSQL, no rollback undoes a change of a slot.
 *
 * Invariants:
 * 1. Only the holder of a slot's lease writes its row. Each write checks the holder's token.
 * 2. The pin is never above the stored position. A slot without an intact pin is *lost*, and can
 *    only be dropped. */
#ifndef LINERA_SQL_CATALOG_REPLICATION_SLOT_H
#define LINERA_SQL_CATALOG_REPLICATION_SLOT_H

#include "sql/catalog/replication/lsn.h"
#include "sql/catalog/replication/replication.pb-c.h"
#include "txn/txn.h"

typedef Linera__Replication__Slot   slot_record;
typedef Linera__Replication__Holder slot_holder;

enum { SLOTS_MAX = 100 }; /* in a cluster: max_replication_slots */

/* INVALID_NAME, NAME_TOO_LONG. */
status slot_check_name(const char *name) MUST_CHECK;

/* ---- using a slot ---- */

/* A lease on a slot. A fiber renews it, and stores the holder's changes to the record. */
struct slot_lease;

struct slot_request {
    struct env        *env;
    struct txn_system *txns;
    const char        *name;
    uint32_t           process_id;
    bool               waits; /* for another holder, without a limit */
    struct txn        *txn; /* the caller's, so that slot_create() detects deadlocks; may be NULL */
};

/* Create a slot like `model`, which counts as temporary until slot_start(). Waits for the
 * transactions that slots_find_or_block() has told that there is no slot. DUPLICATE_OBJECT.
 * CONFIGURATION_LIMIT_EXCEEDED: there are SLOTS_MAX slots. */
status MAY_YIELD slot_create(const struct slot_request *r, const slot_record *model,
                             struct slot_lease **out) MUST_CHECK;
/* Give a new slot its position, which is above all acknowledged commits. */
status MAY_YIELD slot_start(struct slot_lease *l) MUST_CHECK;
/* UNDEFINED_OBJECT. OBJECT_IN_USE: another holder has renewed its lease during the call. If that
 * holder has failed, the call waits a few seconds for its lease to end. */
status MAY_YIELD slot_acquire(const struct slot_request *r, struct slot_lease **out) MUST_CHECK;
/* Store the record, or drop the slot, and free the lease even after an error. Works in a cancelled
 * fiber, where it gives up after a second. */
status MAY_YIELD slot_release(struct slot_lease *l, bool drops) MUST_CHECK;

/* The holder may change the statistics. */
slot_record     *slot_of(struct slot_lease *l);
/* A copy that lives as long as the lease. */
char            *slot_keep_text(struct slot_lease *l, const char *text);
/* Call it before sending anything. It waits while a renewal is overdue. OBJECT_IN_USE: another
 * session has taken the slot. WRONG_STATE: the slot is lost. */
status MAY_YIELD slot_check(struct slot_lease *l) MUST_CHECK;
/* Advance the position; a lower LSN is ignored. It is stored within a second. */
void             slot_confirm(struct slot_lease *l, uint64_t lsn);
/* Store the record now. */
status MAY_YIELD slot_save(struct slot_lease *l) MUST_CHECK;

/* The end of a microsecond that is above all acknowledged commits, and not above the clock. */
status MAY_YIELD slot_now(struct txn_system *s, hlc_ts *out) MUST_CHECK;

/* ---- all slots ---- */

struct slot_info {
    const slot_record *record;
    const slot_holder *holder;     /* NULL: the slot is not active */
    hlc_ts             pinned;     /* the oldest history that it retains */
    uint64_t           expires_us; /* since 1970; 0: the slot is lost */
};

static inline const char *slot_state_name(const struct slot_info *s)
{
    return s->expires_us == 0 ? "lost" : s->holder != NULL ? "active" : "inactive";
}

/* Sorted by name, in `a`. */
status MAY_YIELD slots_list(struct env *env, struct txn_system *s, struct arena *a,
                            struct slot_info **out, size_t *count) MUST_CHECK;
/* Whether the database may have a slot. If not, none gets a position until `t` ends or rolls back to
 * an earlier savepoint. Never waits for a lock. */
status MAY_YIELD slots_find_or_block(struct env *env, struct txn_system *s, struct txn *t,
                                     uint32_t database_oid, bool *found) MUST_CHECK;
/* Whether the database has a slot. With `is_started`, one that has waited for the writers that kept
 * no inline log. */
status MAY_YIELD slots_find(struct env *env, struct txn_system *s, uint32_t database_oid,
                            bool is_started, bool *found) MUST_CHECK;
/* For DROP DATABASE. OBJECT_IN_USE. */
status MAY_YIELD slots_drop_database(struct env *env, struct txn_system *s, uint32_t database_oid)
    MUST_CHECK;
/* Apply a new value of SLOT_AGE_SETTING to the slots that are not lost. */
status MAY_YIELD slots_apply_max_age(struct env *env, struct txn_system *s) MUST_CHECK;

#endif
