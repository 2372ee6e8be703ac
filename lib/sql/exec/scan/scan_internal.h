/* lib/sql/exec/scan/scan_internal.h: the state of a scan, for scan.c and scan_spans.c only. */
#ifndef LINERA_SQL_EXEC_SCAN_SCAN_INTERNAL_H
#define LINERA_SQL_EXEC_SCAN_SCAN_INTERNAL_H

#include "sql/exec/scan/block_filter.h"
#include "sql/exec/scan/block_batch.h"
#include "sql/exec/scan/guard_lock.h"
#include "sql/exec/scan/key_spans.h"
#include "sql/exec/scan/large_batch.h"
#include "sql/exec/scan/nearest_scan.h"
#include "sql/table/table_shards.h"
#include "txn/exempt.h"
#include "txn/block_slices.h"

struct span {
    slice  start, end; /* [start, end); an empty end is open */
    size_t fixed;      /* bytes of `start` that equalities determine */
};

/* Used when there are too many spans to seek each one. One cursor steps through all of them, and
 * seeks only over long gaps. */
struct walk {
    struct key_spans spans;
    size_t           steps; /* consecutive entries skipped */
};

/* A filter, and what op.c has prepared for it. */
struct spare_filter {
    struct eval       *filter;
    struct op_vectors *vectors;
};

struct scan_op {
    struct op            op;
    struct table        *table;
    struct txn          *txn;    /* that `table` reads with */
    struct eval       ***values; /* of each bound */
    struct table_row     row;
    struct batch         raw;
    bool                 copies; /* wanted values point into what is read */
    bool                 has_spans;
    bool                 by_points; /* each span is the key of one entry */
    struct op          **finders;   /* child operators that find the keys to read */
    struct span         *spans;
    size_t               span_count, span_capacity, span_at;
    struct row_address  *addresses; /* of a scan by ctid, sorted */
    size_t               address_count;
    struct walk         *walk;     /* of the only span; NULL: all its entries count */
    struct subspans      subspans; /* the subspans of each span */
    size_t               subspan;  /* of the next span */
    size_t               cursor_subspan;
    size_t               points_missed; /* spans before it were prefetched from other regions */
    struct txn_cursor   *cursor;
    struct shard_merge  *merge;    /* in place of the cursor */
    struct term_search  *search;   /* of an inverted index; NULL: the spans are read */
    struct nearest_scan *nearest;  /* of a vector index; else NULL */
    struct eval         *guards;   /* plan_scan.guards; or NULL */
    struct spare_filter  spare;    /* the plan's filter or its exact_filter: the one not in use */
    bool                 is_exact; /* exact_filter is in use */
    const struct index_layout *index;       /* that the spans are of */
    size_t                     batch_rows;  /* grows, since a LIMIT above may need few */
    uint64_t                   limit_hint;  /* for the cursor; 0: none */
    uint64_t                   skipped;     /* scan_expect_offset() */
    bool                       is_skipping; /* the rows of this batch will be discarded */
    struct buf                 key, end;
    struct scan_guard          guard;
    /* The number of next spans, and of rows of index entries, that were prefetched or need no
     * prefetch. */
    size_t                     spans_expected, rows_expected;
    struct txn_expected_lock   lock;                    /* scan_expect_locks(); LOCK_NONE: none */
    bool                       has_given, reads_blocks; /* since the rewind; given: returned rows */
    struct top_bound           top;
    struct block_slice         block_slice; /* the unread part of the cursor's last one */
    struct block_batch        *blocks;      /* NULL until the first block slice */
    struct large_batch        *large;       /* NULL until a row has large values */
    struct large_txn_source    large_source;
    bool                       has_met_large; /* scan_has_met_large() */
};

/* Evaluate the bounds, or run the finders, and fill o->spans. Takes no guard lock and leaves
 * o->has_spans alone. Not for an inverted index. */
status MAY_YIELD scan_compute_spans(struct scan_op *o) MUST_CHECK;
/* Whether one of the ctids of a scan by ctid names the version that o->row is. */
bool             scan_wants_version(const struct scan_op *o);

/* Compute the spans, or open the search of an inverted index, and take the guard locks. Call it
 * once after each rewind, if o->has_spans is false. */
status MAY_YIELD scan_find_spans(struct scan_op *o) MUST_CHECK;

#endif
