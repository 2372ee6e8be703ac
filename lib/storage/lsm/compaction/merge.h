/* lib/storage/lsm/compaction/merge.h: the CPU-bound part of a compaction, which merges the bytes of
 * input tables into the bytes of output tables. It corresponds to RocksDB's CompactionIterator.
 *
 * A merge uses no files, clock or node state. So its steps run as jobs on another thread, one at a
 * time, while a fiber reads their input and writes their output. All its memory comes from malloc.
 *
 * It drops (docs/design/03-storage.md, "Compaction"):
 * - entries that a newer source hides;
 * - CLEARED entries and range tombstones that cannot affect any older source;
 * - versions below a GC threshold, except the newest one at or below it. That one is dropped too if
 *   it is a tombstone with nothing under it. */
#ifndef LINERA_STORAGE_LSM_COMPACTION_MERGE_H
#define LINERA_STORAGE_LSM_COMPACTION_MERGE_H

#include "storage/lsm/compaction/picker.h"
#include "storage/lsm/sstable/table_writer.h"

struct merge;

struct merge_options {
    /* Tells what older sources may hold, and where to split outputs. Must outlive the merge. Any
     * thread may read it. */
    const struct pick         *pick;
    size_t                     source_count;
    uint64_t                   table_size; /* target size of an output */
    /* Keys at which a new output begins. Sorted; borrowed. */
    const slice               *cuts;
    size_t                     cut_count;
    /* The GC thresholds that overlap the span, sorted and disjoint. Copied. */
    const struct gc_threshold *gc;
    size_t                     gc_count;
    /* No tombstone above this is dropped, regardless of the thresholds. 0: no version is dropped at
     * all. */
    hlc_ts                     gc_max;
};

/* Never NULL. */
struct merge *merge_new(const struct merge_options *options);
/* Accepts NULL. */
void          merge_free(struct merge *m);

/* ---- between steps ---- */

/* Adds a copy of a source's range tombstones, sorted and disjoint, before the first step. Sources
 * are numbered from the newest, 0, to the oldest. */
void merge_add_clears(struct merge *m, size_t source, const struct lsm_clear *clears, size_t count);

/* Supplies more input for a source. `bytes` starts at `offset` in the table identified by `seal`.
 * It contains the data blocks `blocks`, in order, and all value blocks that they reference. Input
 * must come in key order, table by table. Takes ownership of `bytes`, which must use malloc. Copies
 * `blocks` and `seal`, whose cipher must outlive the merge. */
void merge_feed(struct merge *m, size_t source, const struct table_seal *seal, uint64_t offset,
                struct buf *bytes, const struct block_handle *blocks, size_t count);
/* Signals the end of a source's input. */
void merge_end_source(struct merge *m, size_t source);

/* Starts the next output table, after a step has returned MERGE_NEED_TABLE. */
void merge_begin_table(struct merge *m, const struct table_options *table);

/* Returns the bytes to append to the output file, or NULL if no output is open. The caller resets
 * the buffer, or swaps in another empty malloc buffer. */
struct buf *merge_output(struct merge *m);

/* Returns the properties of the finished table, which are valid until the next step. */
const struct table_properties *merge_table(const struct merge *m);

/* ---- the step ---- */

enum merge_state {
    MERGE_NEED_INPUT, /* call merge_feed() for *source */
    MERGE_NEED_TABLE, /* call merge_begin_table() */
    MERGE_OUTPUT,     /* merge_output() has enough bytes for a write */
    MERGE_TABLE_DONE, /* merge_output() ends a table; see merge_table() */
    MERGE_DONE,
};

/* Runs until the merge needs input or has output. CORRUPT: an input is damaged, and the merge can
 * only be freed. */
status merge_step(struct merge *m, enum merge_state *state, size_t *source) MUST_CHECK;

#endif
