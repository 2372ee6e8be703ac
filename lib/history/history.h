/* lib/history/history.h: how much of the past is kept, and for whom (docs/design/19-history.md).
 *
 * The unit is a *storage*: the keys /table/<storage id>, which hold a table with its indexes. The
 * catalog is kept as long as any storage.
 *
 * What this layer says of the past is a promise that pressure may take back. Only a store decides
 * whether a read is served: it refuses a read with txn_options.as_of by INVALID_PARAMETER_VALUE
 * when versions may be missing. So stale rules can refuse a read, but never falsify one.
 *
 * Every node keeps a copy of the rules, about a second old. While GATE_HISTORY is closed there is
 * no history: nothing is written here, and dropped storage is cleared at once. */
#ifndef LINERA_HISTORY_HISTORY_H
#define LINERA_HISTORY_HISTORY_H

#include "txn/txn.h"

/* In place of a storage id. */
#define HISTORY_CATALOG    UINT64_C(0)      /* the keys 04 10 to 04 1f */
#define HISTORY_ALL_TABLES (UINT64_MAX - 1) /* only in pins */

/* ---- the node's copy of the rules; only history_refresh() and history_follow() yield ---- */

/* Read all rules that were committed before the call. */
status MAY_YIELD history_refresh(struct txn_system *s) MUST_CHECK;
/* history_refresh(), unless `catalog_version` is that of the last call. So rules that a transaction
 * commits together with a descriptor count at once on every node. */
status MAY_YIELD history_follow(struct txn_system *s, uint64_t catalog_version) MUST_CHECK;

/* The oldest time at which users may read the storage; the present if it has no history. */
hlc_ts   history_oldest(struct txn_system *s, uint64_t storage_id);
/* Whether any storage's history_oldest() is above `ts`. */
bool     history_is_short(struct txn_system *s, hlc_ts ts);
/* INVALID_PARAMETER_VALUE, which names history_oldest(): `ts` is older. WRONG_STATE: the gate. */
status   history_check(struct txn_system *s, uint64_t storage_id, hlc_ts ts) MUST_CHECK;
/* The window that is set for the storage, or else the cluster's. The catalog has the longest. */
uint64_t history_window_us(struct txn_system *s, uint64_t storage_id);
/* Where the longest window begins, whatever pressure and erasures have taken of it. It never falls. */
hlc_ts   history_windows_begin(struct txn_system *s);
/* The shortest window that a lack of room has left, on any node; 0: none has shrunk. */
uint64_t history_shrunk_window_us(struct txn_system *s);

/* ---- readers ---- */

/* history_check() for the time of `t`, which has txn_options.as_of. Then all nodes keep the storage
 * and the catalog readable at that time until `t` ends, and `t` holds back no other storage. So call
 * it for every storage that `t` reads; a repeated call passes. Sends nothing and never yields. */
status history_hold(struct txn *t, uint64_t storage_id) MUST_CHECK;
/* The time of `t` is this moment, and nothing is held yet: history_hold() asks for no window. */
status history_hold_present(struct txn *t) MUST_CHECK;

/* ---- pins: the same for work that outlives a transaction or its node ---- */

/* The holder of a reader's pin, in `a`. */
const char *history_reader_name(struct arena *a, uint32_t process_id, uint64_t txn_id);

struct history_pin {
    const char     *holder; /* names the pin and is shown: "job 17" */
    hlc_ts          ts;
    const uint64_t *storage_ids; /* the catalog is always pinned too */
    size_t          storage_count;
    uint64_t        until_us;  /* wall clock; then the pin goes, so renew it before */
    bool            is_broken; /* only in results: it has given way to a lack of room */
};

/* Make or renew the holder's pin, in a transaction of its own. Cheap enough for every step of a job:
 * it writes only when `until_us` has moved by more than the time that is left. A time of the last
 * seconds can be pinned even if the window is 0, so history_check() a time that a user has given. So
 * can a time that another pin keeps, or this holder's: a pin can move forward outside the window.
 * INVALID_PARAMETER_VALUE: the time is gone. DISK_FULL: the pin had to give way; remove it. */
status MAY_YIELD    history_pin(struct txn_system *s, const struct history_pin *pin) MUST_CHECK;
/* No error if there is none. */
status MAY_YIELD    history_unpin(struct txn_system *s, const char *holder) MUST_CHECK;
/* The pins of the node's copy that have not ended, in `a`. A reader has one if it runs while its
 * time is about to leave the window. */
struct history_pin *history_list_pins(struct txn_system *s, struct arena *a, size_t *count);

/* ---- retired storage: no descriptor names it, and it is cleared when its window has passed ---- */

struct history_retired {
    uint64_t storage_id;
    uint32_t key_id; /* of one index; 0: the whole storage */
    uint32_t table_oid;
    hlc_ts   ts;           /* only in results: the commit of the transaction that has retired it */
    uint32_t database_oid; /* whose window it follows; 0: the table has its own */
};

/* In place of txn_delete_range(), under the same lock. The keys are cleared at once if `t` has made
 * the storage, if the gate is closed, and if this node's store has no room for them. */
status MAY_YIELD history_retire(struct txn *t, const struct history_retired *r) MUST_CHECK;
/* Undo the retirement of a whole storage with `t`, which names it in a descriptor again. Locks its
 * record, so it is not cleared meanwhile. NO_DATA: it is not retired, or it is cleared or purged, or
 * its window has passed. */
status MAY_YIELD history_take_back(struct txn *t, uint64_t storage_id) MUST_CHECK;
/* All that is committed and not cleared yet, in order of storage and index, in `a`. */
status MAY_YIELD history_list_retired(struct txn_system *s, struct arena *a,
                                      struct history_retired **out, size_t *count) MUST_CHECK;
/* The time until which an entry of that list can be taken back; 0: it is too late. Never yields. */
hlc_ts           history_kept_until(struct txn_system *s, const struct history_retired *r);

/* ---- erasure ---- */

/* Let users read the storage only from the commit of `t` on. If it is retired by then, it cannot be
 * taken back, and is cleared within seconds. Pins keep their versions until they go. Takes no lock
 * that another transaction wants. HISTORY_CATALOG ends the past of all storages. */
status MAY_YIELD history_end_past(struct txn *t, uint64_t storage_id) MUST_CHECK;

#endif
