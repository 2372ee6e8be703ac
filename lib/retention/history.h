/* lib/retention/history.h: MVCC retention: decides how long old row versions (*history*) stay
 * readable, for historical reads, backups and UNDROP (docs/design/19-history.md). Retention windows
 * correspond to CockroachDB's gc.ttlseconds, and pins to its protected timestamps.
 *
 * The unit is a *storage*: the keys /table/<storage id>, which hold a table with its indexes. The
 * catalog's history is retained as long as that of any storage.
 *
 * Disk pressure may revoke this layer's retention guarantees. Only a store decides whether a read
 * is served: it refuses a read with txn_options.as_of with INVALID_PARAMETER_VALUE when versions
 * may be missing. So stale rules can make a read fail, but never make it wrong.
 *
 * Every node caches the rules, about a second stale. */
#ifndef LINERA_RETENTION_HISTORY_H
#define LINERA_RETENTION_HISTORY_H

#include "txn/txn.h"

/* Special storage ids. */
#define HISTORY_CATALOG    UINT64_C(0)      /* the keys 04 10 to 04 1f */
#define HISTORY_ALL_TABLES (UINT64_MAX - 1) /* only in pins */

/* ---- the node's copy of the rules; only history_refresh() and history_follow() yield ---- */

/* Load all rules that were committed before the call. */
status MAY_YIELD history_refresh(struct txn_system *s) MUST_CHECK;
/* history_refresh(), unless `catalog_version` is that of the last call. So rules that commit
 * together with a descriptor take effect immediately on every node. */
status MAY_YIELD history_follow(struct txn_system *s, uint64_t catalog_version) MUST_CHECK;

/* The oldest timestamp at which users may read the storage; the present if it has no history. */
hlc_ts   history_oldest(struct txn_system *s, uint64_t storage_id);
/* Whether any storage's history_oldest() is above `ts`. */
bool     history_is_short(struct txn_system *s, hlc_ts ts);
/* INVALID_PARAMETER_VALUE: `ts` is older than history_oldest(), which the error names. */
status   history_check(struct txn_system *s, uint64_t storage_id, hlc_ts ts) MUST_CHECK;
/* The storage's own retention window, or else the cluster's. The catalog has the longest of all. */
uint64_t history_window_us(struct txn_system *s, uint64_t storage_id);
/* The start of the longest window, ignoring disk pressure and erasures. It never decreases. */
hlc_ts   history_windows_begin(struct txn_system *s);
/* The shortest window that disk pressure has left, on any node; 0: no window has shrunk. */
uint64_t history_shrunk_window_us(struct txn_system *s);

/* ---- readers ---- */

/* history_check() for the timestamp of `t`, which has txn_options.as_of. On success all nodes keep
 * the storage and the catalog readable at that timestamp until `t` ends. `t` protects no other
 * storage, so call it for every storage that `t` reads; a repeated call succeeds. Sends no message
 * and never yields. */
status history_protect(struct txn *t, uint64_t storage_id) MUST_CHECK;
/* For a `t` whose timestamp is the present and that protects nothing yet: later calls of
 * history_protect() require no retention window. */
status history_protect_present(struct txn *t) MUST_CHECK;

/* ---- pins: the same protection for work that outlives a transaction or its node ---- */

/* The holder name of a reader's pin, in `a`. */
const char *history_reader_name(struct arena *a, uint32_t process_id, uint64_t txn_id);

/* The holders of replication slots begin with this. */
#define HISTORY_SLOT_PIN "replication slot "

struct history_pin {
    const char     *holder; /* identifies the pin, and is displayed: "job 17" */
    hlc_ts          ts;
    const uint64_t *storage_ids; /* the catalog is always pinned too */
    size_t          storage_count;
    uint64_t        until_us;  /* expiry by the wall clock; renew the pin before it */
    bool            is_broken; /* only in results: by disk pressure, or a slot's by a recovery */
};

/* Create or renew the holder's pin, in its own transaction. Cheap enough for every step of a job:
 * it writes only when `until_us` has moved by more than the remaining time.
 *
 * A timestamp of the last few seconds can be pinned even if the window is 0, so validate a user's
 * timestamp with history_check(). A timestamp that an existing pin protects can be pinned too, so a
 * pin can move forward outside the window.
 *
 * INVALID_PARAMETER_VALUE: that history is gone. DISK_FULL: disk pressure has broken the pin;
 * remove it. */
status MAY_YIELD    history_pin(struct txn_system *s, const struct history_pin *pin) MUST_CHECK;
/* A missing pin is not an error. */
status MAY_YIELD    history_unpin(struct txn_system *s, const char *holder) MUST_CHECK;
/* The unexpired pins in the node's copy, in `a`. A reader has a pin only if it is still running
 * when its timestamp is about to leave the window. */
struct history_pin *history_list_pins(struct txn_system *s, struct arena *a, size_t *count);

/* ---- retired storage: dropped or truncated, and cleared when its window has passed ---- */

struct history_retired {
    uint64_t storage_id;
    uint32_t key_id; /* of one index; 0: the whole storage */
    uint32_t table_oid;
    hlc_ts   ts;           /* only in results: the commit that retired it */
    uint32_t database_oid; /* whose window it follows; 0: the table has its own */
};

/* Replaces txn_delete_range(), and takes the same lock. The keys are cleared immediately if `t`
 * created the storage, or if this node's store lacks the space to
 * keep them. */
status MAY_YIELD history_retire(struct txn *t, const struct history_retired *r) MUST_CHECK;
/* Undo the retirement of a whole storage in `t`, which names it in a descriptor again. Locks its
 * record, so that it is not cleared concurrently. NO_DATA: it is not retired, it is cleared or
 * purged, or its window has passed. */
status MAY_YIELD history_unretire(struct txn *t, uint64_t storage_id) MUST_CHECK;
/* Remove an entry of history_list_retired() in `t`, because a descriptor uses its keys. An entry
 * that is gone or was replaced is not an error. */
status MAY_YIELD history_cancel_retirement(struct txn *t, struct history_retired r) MUST_CHECK;
/* All committed entries that are not cleared yet, sorted by storage and index, in `a`. */
status MAY_YIELD history_list_retired(struct txn_system *s, struct arena *a,
                                      struct history_retired **out, size_t *count) MUST_CHECK;
/* The time until which an entry of that list can be unretired; 0: it is too late. Never yields. */
hlc_ts           history_kept_until(struct txn_system *s, const struct history_retired *r);

/* ---- erasure ---- */

/* Truncate the storage's history: users can read it only from the commit of `t` on. If it is
 * retired by then, it cannot be unretired, and is cleared within seconds. Pins keep their versions
 * until they are removed. Takes no contended lock. HISTORY_CATALOG truncates the history of all
 * storages. */
status MAY_YIELD history_truncate(struct txn *t, uint64_t storage_id) MUST_CHECK;

#endif
