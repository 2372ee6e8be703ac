/* lib/storage/gaps.h: runs of deleted keys that readers jump over. For files of lib/storage only.
 *
 * A tombstone and the row that it hides may lie in different sources, and then neither source can
 * tell that a span is empty. An iterator that has walked over such a span can, and leaves a *gap*.
 *
 * Invariant: in the state at a gap's `born` and in every later one, the newest version of each key in
 * the gap is a tombstone at or below the gap's `ts`. So the engine must report every version before
 * it becomes visible; clears and garbage collection keep the invariant. Gaps are in memory only.
 *
 * Keys are the users', without a byte for their space. */
#ifndef LINERA_STORAGE_GAPS_H
#define LINERA_STORAGE_GAPS_H

#include "base/buf.h"
#include "base/list.h"
#include "hlc/hlc.h"

struct gaps {
    struct heap *heap;
    struct gap **items; /* sorted; they do not overlap */
    size_t       count, capacity;
    uint64_t     openings; /* of readers: they number the states of the engine */
    uint64_t     uses;     /* tells which gap was used last */
    hlc_ts       latest;   /* of all writes */
    struct list  learners; /* struct gap_reader */
    unsigned     learner_count;
    bool         is_frozen; /* nothing is learned: the state changes at an unknown moment */
    unsigned     run_least; /* keys that make a gap */
};

void gaps_init(struct gaps *g, struct heap *heap);
void gaps_deinit(struct gaps *g);
/* Initialise *copy with the gaps that overlap [start, end), for readers of the present state on any
 * thread. Nothing changes it afterwards. */
void gaps_copy(struct gaps *copy, const struct gaps *g, slice start, slice end);

/* A version of `key` is written or cleared. */
void gaps_note_write(struct gaps *g, slice key, hlc_ts ts);
/* Versions anywhere in [start, end) are; an empty `end`: no upper end. */
void gaps_note_span(struct gaps *g, slice start, slice end);

/* What one iterator knows. Zeroes: it neither uses nor leaves gaps. */
struct gap_reader {
    struct gaps *gaps;
    uint64_t     opened; /* the state that it reads */
    hlc_ts       ts;     /* tombstones at or below it are of no interest */
    hlc_ts       unseen; /* the iterator may pass tombstones up to here without meeting them */

    struct buf *seeds; /* of the reader of a copy; else NULL */
    bool        learns;
    struct list link;
    slice       start, end; /* borrowed */
    struct buf  written;    /* keys between these, since the opening */

    /* The run of deleted keys that it is in: [low, high). */
    bool       in_run, is_at_gap;
    unsigned   passed;
    hlc_ts     run_ts;
    struct buf low, high;
    struct buf bound;
};

/* Begin at the moment at which the iterator takes its state, which is the present one. Only an
 * iterator that meets the newest version of every key may learn. */
void gap_reader_open(struct gap_reader *r, struct gaps *g, hlc_ts ts, slice start, slice end,
                     bool learns);
/* The same for a reader of a copy. It cannot learn, so it appends a sized key of each run that would
 * make a gap to *seeds, whose heap it uses. */
void gap_reader_open_copy(struct gap_reader *r, struct gaps *copy, hlc_ts ts, struct buf *seeds);
void gap_reader_close(struct gap_reader *r);
void gap_reader_stop_learning(struct gap_reader *r);

/* If `key` is in a gap: true, and where to go on in *bound, good until the next call. Forward that is
 * the first key at or above it, backward the last one below it. */
bool gap_reader_jump(struct gap_reader *r, slice key, bool backward, slice *bound);
/* The same, for the iterator's next key if its newest version is a tombstone at `ts`. */
bool gap_reader_pass(struct gap_reader *r, slice key, hlc_ts ts, bool backward, slice *bound);

void gap_reader_end_run(struct gap_reader *r);

/* The iterator meets any other key, or its end. It calls this before it moves by a seek, too. */
static inline void gap_reader_halt(struct gap_reader *r)
{
    if (UNLIKELY(r->in_run))
        gap_reader_end_run(r);
}

#endif
