/* lib/storage/wal/raft_log_internal.h: the in-memory index of the Raft logs, shared by
 * raft_state.c, raft_log.c and raft_log_gc.c.
 *
 * Entries stay in the log records that wrote them, and memory holds only their locations. A *run*
 * is a sequence of consecutive entries of one range with the same term and in the same batch.
 * Recent batches are cached whole; all others are read from disk.
 *
 * Invariants, checked by raft_log_check():
 * 1. The runs of a range are contiguous and in order, starting at `truncated` + 1. During recovery
 *    there may be gaps, but only where entries are no longer needed.
 * 2. Terms never decrease from one run to the next, and none is below `truncated_term`.
 * 3. The effects of truncated entries are durable in SSTables, or in the commit that gave the range
 *    its first applied index.
 * 4. The records at or above raft_log_oldest() hold every live entry, hard state and truncation, so
 *    older records may be freed. A segment is freed only after the log has durably recorded that
 *    (`start_segment`), so that a lost segment is not mistaken for a freed one. */
#ifndef LINERA_STORAGE_WAL_RAFT_LOG_INTERNAL_H
#define LINERA_STORAGE_WAL_RAFT_LOG_INTERNAL_H

#include "base/hmap.h"
#include "storage/wal/raft_format.h"

struct durable;

/* Where a batch starts in the log. */
struct log_location {
    uint64_t sequence; /* of its first record */
    uint64_t offset;   /* of that record in its segment */
};

struct raft_run {
    uint64_t index;    /* of the first entry */
    uint64_t term;     /* of all its entries */
    uint64_t origin;   /* the record that first appended them; orders the replay */
    uint64_t sequence; /* the batch that holds them now */
    uint32_t offset;
    uint32_t op;    /* offset in the batch to search from; other changes may intervene */
    uint32_t count; /* of entries */
    uint32_t size;  /* approximate bytes in the batch */
};

struct raft_range {
    uint64_t               id;
    struct raft_hard_state hard_state;
    uint64_t               hard_state_sequence; /* the record that holds it; 0: none */
    uint64_t               truncated, truncated_term;
    uint64_t               truncated_sequence; /* the record that holds the truncation; 0: none */
    uint64_t               compact_index;      /* requested by raft_log_compact() */
    uint64_t               cut;                /* changes whenever entries are discarded */
    struct raft_run       *runs;               /* the live runs start at run_first */
    size_t                 run_first, run_end, run_capacity;
};

/* The payload of a batch, as it is on disk. */
struct raft_cached {
    uint64_t sequence;
    size_t   size;
    char    *data;
};

struct raft_log {
    struct durable     *d;
    struct heap        *heap;
    struct umap         ranges; /* id -> struct raft_range */
    struct raft_cached *cache;  /* by sequence; live items start at cache_first */
    size_t              cache_first, cache_end, cache_capacity;
    uint64_t            cache_size, cache_size_max;
    /* The batch last read from disk. A replay or a relocation needs it for many ranges in a row. */
    struct raft_cached  last_read;
    uint64_t            cuts;          /* how often entries of any range were discarded */
    bool                is_used;       /* the log holds or has held Raft data */
    uint64_t            start_segment; /* segments below this are known to hold no live Raft data */
    uint64_t            engine_start;  /* the first record that the engine needs */
    bool                is_gc_running, gc_again;
    struct raft_log_stats stats; /* the counters that are not computed on demand */
};

/* ---- raft_state.c: the state of each range ---- */

void raft_log_init(struct raft_log *l, struct durable *d, struct heap *heap);
void raft_log_deinit(struct raft_log *l);

/* Returns NULL if the log has no state for the range. */
struct raft_range *raft_range_of(const struct raft_log *l, uint64_t range_id);
uint64_t           raft_range_last(const struct raft_range *r);
/* Returns the run that contains the entry, or NULL. */
struct raft_run   *raft_range_run(const struct raft_range *r, uint64_t index);

/* Applies a batch that was written at `place`. CORRUPT: it contradicts the earlier state, which is
 * impossible if it was checked before it was written. */
status   raft_log_apply(struct raft_log *l, slice ops, struct log_location place) MUST_CHECK;
/* Returns WRONG_STATE in the cases that raft_log_write() lists. */
status   raft_log_check_batch(const struct raft_log *l, slice ops) MUST_CHECK;
/* After recovery: returns CORRUPT if live data is missing. */
status   raft_log_check_whole(const struct raft_log *l) MUST_CHECK;
/* Assert invariants 1 to 3 for the ranges that an applied batch has changed. */
void     raft_log_check_changed(const struct raft_log *l, slice ops);
/* Returns the range's applied index that is durable in SSTables; 0 if the log is only being
 * inspected. */
uint64_t raft_log_flushed(const struct raft_log *l, uint64_t range_id);
/* Returns the oldest record with live data, or UINT64_MAX if there is none. */
uint64_t raft_log_oldest(const struct raft_log *l);

/* ---- raft_log.c: reading entries ---- */

/* Caches a copy of a batch that was written, or read by recovery. */
void             raft_cache_put(struct raft_log *l, uint64_t sequence, slice ops);
/* Fetches a batch from the cache or from disk. *ops points into the cache, where it is valid until
 * the next yield, or into `bytes`. NO_DATA: the batch was freed. CORRUPT: it is damaged. */
status MAY_YIELD raft_batch_fetch(struct raft_log *l, struct log_location place, struct buf *bytes,
                                  slice *ops) MUST_CHECK;
/* Advances *ops to the range's next entry with this index. Returns false if there is none. */
bool             raft_entry_find(slice *ops, uint64_t range_id, uint64_t index, struct raft_op *op);

/* ---- raft_log_gc.c: garbage collection of segments ---- */

/* Frees, as soon as possible, the segments that neither the engine nor any range needs. */
void raft_log_free_before(struct raft_log *l, uint64_t sequence);
/* Called when a segment is started. Checks whether the log has become too long. */
void raft_log_note_segment(struct raft_log *l);

#endif
