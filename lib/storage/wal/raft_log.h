/* lib/storage/wal/raft_log.h: stores the Raft logs of all ranges of a store in the store's single
 * write-ahead log. Sharing one log among all ranges resembles TiKV's Raft Engine.
 *
 * The Raft log is also the engine's write-ahead log, so an entry is written only once. When it is
 * committed, engine_apply() applies it in memory, in one batch with the range's applied index.
 * After a crash raft_log_replay() applies it again. Concurrent Raft writes to any ranges and engine
 * commits share one write and one sync.
 *
 * For each range the log keeps the hard state and a contiguous sequence of entries. Queries reflect
 * only completed writes, so the caller must track entries in flight. A call that returns an error
 * has changed nothing, unless its comment says otherwise.
 *
 * Only one fiber at a time may write to a range; ranges are independent. All calls run on the
 * engine's thread. Entry indexes and terms start at 1. */
#ifndef LINERA_STORAGE_WAL_RAFT_LOG_H
#define LINERA_STORAGE_WAL_RAFT_LOG_H

#include "base/arena.h"
#include "base/raft_entry.h"
#include "storage/engine.h"

struct raft_log;

/* Returns the store's Raft log, which lives as long as the engine. NULL: the engine has no
 * directory. */
struct raft_log *engine_raft_log(struct engine *e);

/* ---- writes ---- */

/* Encoded changes to any number of ranges, which are written atomically. The changes to one range
 * must be adjacent, and take effect in order. */
struct raft_batch {
    struct buf ops;
    size_t     count;
    bool       may_use_reserve; /* see raft_log_reserve() */
};

/* A NULL `heap` selects malloc. Nothing is allocated before the first change. */
void raft_batch_init(struct raft_batch *b, struct heap *heap);
void raft_batch_deinit(struct raft_batch *b);
void raft_batch_reset(struct raft_batch *b);

/* Appends a copy of the entry. It replaces all entries at and above its index, whatever their term.
 * LIMIT_EXCEEDED: the entry or the batch is too large; the batch is unchanged. */
status raft_batch_append(struct raft_batch *b, uint64_t range_id, const struct raft_entry *e)
    MUST_CHECK;
void raft_batch_set_hard_state(struct raft_batch *b, uint64_t range_id,
                               const struct raft_hard_state *s);
/* Discards all entries after a snapshot was installed; the next entry has index + 1. The snapshot
 * must already be durable: engine_applied_flushed() must be at least `index`, or a synced commit
 * must have set it as the first applied index of the range. */
void raft_batch_reset_log(struct raft_batch *b, uint64_t range_id, uint64_t index, uint64_t term);
/* Removes all state of a replica, including its entries and hard state. */
void raft_batch_remove(struct raft_batch *b, uint64_t range_id);

/* Writes the batch. With `sync`, it and all earlier writes are durable on return; only then may
 * votes and acknowledgements be sent. Without `sync`, it becomes durable with the next synced
 * write, and a crash may lose it. That suits an advanced commit index, and entries that another
 * caller will sync. fiber_cancel() does not interrupt the call. The caller keeps ownership of the
 * batch and must not modify it until the call returns.
 *
 * WRONG_STATE: an entry would leave a gap, is at or below the truncated index, or has a lower term
 * than its predecessor; or a log would be reset beyond the engine's durable state. DISK_FULL,
 * LIMIT_EXCEEDED: nothing was written. OUTCOME_UNKNOWN: the sync failed and the store has stopped;
 * only recovery will show the outcome. IO_ERROR: the store had already stopped. */
status MAY_YIELD raft_log_write(struct raft_log *l, const struct raft_batch *b, bool sync)
    MUST_CHECK;

/* Stops the store, as a failed sync does. Calls engine_options.on_stop, unless the store had
 * already stopped. Takes ownership of `reason`. */
void raft_log_stop(struct raft_log *l, status reason);

/* Reserves log space. Call it before proposing an entry, because a proposal cannot be withdrawn.
 * `bytes` covers the new entry and all unwritten entries that have a reservation. DISK_FULL: they
 * do not fit. On a full disk a small reserve remains for bookkeeping and for batches that free
 * space, whose callers set `may_use_reserve`. Entries with a reservation must be written with
 * `may_use_reserve`, or the space is not guaranteed. */
status MAY_YIELD raft_log_reserve(struct raft_log *l, uint64_t bytes, bool may_use_reserve)
    MUST_CHECK;

/* Requests truncation of the range's entries up to `index`. They are removed, and their segments
 * freed, once their effects are durable in SSTables. raft_log_first() changes only then. The log
 * persists the truncation automatically; a crash before that may lose the request. Calls need not
 * advance in small steps. An `index` beyond the last entry means the last entry. */
void raft_log_compact(struct raft_log *l, uint64_t range_id, uint64_t index);

/* ---- reads ---- */

/* The range's entries have the indexes [first, last]. For an empty log, last is first - 1. A range
 * that was never written has first 1 and last 0. */
uint64_t raft_log_first(const struct raft_log *l, uint64_t range_id);
uint64_t raft_log_last(const struct raft_log *l, uint64_t range_id);

/* Gets the term of the entry at `index`, or of the last truncated entry (first - 1). Index 0 has
 * term 0. Returns false, leaving *term unchanged, if the term is unknown. */
bool raft_log_term(const struct raft_log *l, uint64_t range_id, uint64_t index, uint64_t *term)
    MUST_CHECK;

/* Returns false and zeroes *out if the range was never written. */
bool raft_log_hard_state(const struct raft_log *l, uint64_t range_id, struct raft_hard_state *out);

/* Reads the entries [first, end) into `arena`, up to `bytes_max` bytes of data but at least one
 * entry. Recent entries come from the cache, others from disk. A concurrent write to the range may
 * shorten the result, but the returned entries were all in the log at the same instant. NO_DATA:
 * the entry at `first` was truncated or does not exist. CORRUPT: a record is damaged, and the
 * replica must be rebuilt. */
status MAY_YIELD raft_log_read(struct raft_log *l, uint64_t range_id, uint64_t first, uint64_t end,
                               size_t bytes_max, struct arena *arena, struct raft_entry **entries,
                               size_t *count) MUST_CHECK;

/* Iterates over the ranges that have a hard state or entries, in the order of their first write.
 * Start with *position = 0. Returns false at the end. No write may happen during the iteration. */
bool raft_log_next_range(const struct raft_log *l, size_t *position, uint64_t *range_id);

/* ---- recovery ---- */

/* Call this first after engine_open(). It calls `apply` for each entry that is committed according
 * to the hard states and is above its range's applied index. The entries of all ranges come in the
 * order in which they were appended, which is the causal order of splits, merges and snapshots.
 *
 * `apply` calls engine_apply() with the index. It may write to the Raft logs, and must not keep the
 * entry. It may skip a range that no longer exists. Otherwise it must advance the range's applied
 * index before that range's next entry comes, even if nothing else changes. The first error stops
 * the replay and is returned. */
status MAY_YIELD raft_log_replay(struct raft_log *l,
                                 status MAY_YIELD (*apply)(void *ctx, uint64_t range_id,
                                                           const struct raft_entry *e),
                                 void *ctx) MUST_CHECK;

/* ---- state ---- */

struct raft_log_stats {
    uint64_t ranges;
    uint64_t entries;    /* that can be read */
    uint64_t live_size;  /* bytes of records that are still needed */
    uint64_t moved_size; /* bytes relocated to free segments since the store was opened */
};

void raft_log_stats(const struct raft_log *l, struct raft_log_stats *out);

/* For tests: asserts the invariants in raft_log_internal.h. */
void raft_log_check(const struct raft_log *l);

#endif
