/* lib/txn/delegate.h: distributed scans. A leaseholder reads a span on behalf of a transaction of
 * another node, so that the query can process the rows where they are stored. This corresponds to
 * CockroachDB's leaf transactions (docs/design/13-execution.md).
 *
 * The root is the transaction itself, on the gateway. A remote leaf is a read-only cursor at a
 * leaseholder, with no transaction, locks or read set of its own. For each span that is sent to
 * another node:
 * 1. The root calls txn_delegate(). The resulting leaf state has the read timestamp, the
 *    uncertainty limit and the root's buffered writes in the span. The SQL layer sends it to the
 *    leaseholder with a plan fragment.
 * 2. The leaseholder calls remote_leaf_open() and remote_leaf_next(), which merges stored rows with
 *    those writes. The leaf stops early where the node's leases end (remote_leaf_moved_at()) or at
 *    an uncertain version (remote_leaf_uncertain_ts()).
 * 3. The root passes the response to txn_note_leaf_result(). After an uncertain version it
 *    refreshes and advances its read timestamp, and the span must be read again.
 * 4. The root calls txn_accept_delegated(), which adds the span to its read set. Only then may it
 *    use the results.
 *
 * All spans of one scan use the same view (txn_keep_view()), so together they see what one cursor
 * would see. local_leaf.h is the counterpart for worker threads of the same node.
 *
 * Invariants; tests/sim/test_distributed.c checks their effects (counts_as_read,
 * sees_what_was_acknowledged, lost_nodes):
 * 1. A leaf never advances the read timestamp. It stops at an uncertain version, and its rows are
 *    discarded.
 * 2. The rows of a leaf are used only after txn_accept_delegated() has accepted them.
 * 3. Losing a leaf state, or using it twice, is harmless.
 *
 * A node that has a leaf state may use its timestamp for leaves on other keys, for example for the
 * lookups of a join, if the root has written nothing there. Its response lists these further reads,
 * and the root accepts or rejects them together with the span. It also lists the observed
 * timestamps: the clock readings of those nodes, which shrink the uncertainty interval.
 *
 *     further reads = sized start | sized end ...        an empty end: only that key
 *     observations  = node | kv_read.observed ...        varints */
#ifndef LINERA_TXN_DELEGATE_H
#define LINERA_TXN_DELEGATE_H

#include "base/buf.h"
#include "kv/request.h"
#include "txn/txn.h"

struct leaf_state {
    struct kv_span span; /* its end is not empty */
    struct kv_read read;
    slice          writes;   /* in key order: sized key | is deletion u8 | sized value */
    uint32_t       snapshot; /* kv_txn.snapshot; not sent to the leaf */
};

/* ---- at the root ---- */

/* Whether reads can be delegated now. Loose reads (exempt.h) cannot. */
bool txn_may_delegate(const struct txn *t);
/* Whether a task may look up keys in this span, outside its own (*further reads*). */
bool txn_may_delegate_further(const struct txn *t, struct kv_span span);

/* Build the leaf state for `node`. It borrows the span, and its writes are stored in `writes`,
 * which must be empty. False: the root must read the span itself, because it has written too much
 * or deleted any key range, or the span overlaps a private span (txn_mark_private()). */
bool txn_delegate(struct txn_cursor *view, uint64_t node, struct kv_span span, struct buf *writes,
                  struct leaf_state *out);

/* Replace *out with the root's observed timestamps, for further reads. */
void txn_list_observations(const struct txn_cursor *view, struct buf *out);
/* Merge the observed timestamps that the leaf's node has returned. */
void txn_merge_observations(struct txn_cursor *view, const struct leaf_state *w,
                            slice observations);

/* Process a leaf's response: the results of remote_leaf_observed() and remote_leaf_uncertain_ts().
 * After an uncertain version the root advances its read timestamp, or fails with SERIALIZATION. */
status MAY_YIELD txn_note_leaf_result(struct txn_cursor *view, uint64_t node,
                                      const struct leaf_state *w, hlc_ts observed,
                                      hlc_ts uncertain_ts) MUST_CHECK;

/* What was read under one leaf state. */
struct delegated_reads {
    struct kv_span span;
    slice          further;
    hlc_ts         ts;
    uint64_t       size; /* bytes of the entries in the span */
};

/* Add all of these reads to the read set, or none. *counts is false if the root has advanced since
 * and the data has changed, or if the list is malformed. The span must then be read again. */
status MAY_YIELD txn_accept_delegated(struct txn_cursor *view, const struct delegated_reads *r,
                                      bool *counts) MUST_CHECK;

/* As txn_scan_open(), for a span of the scan that the root reads itself. */
status MAY_YIELD txn_scan_in_view(const struct txn_cursor *view, struct kv_span span,
                                  struct txn_cursor **out) MUST_CHECK;

/* ---- at the leaseholder ---- */

struct remote_leaf;

/* Open a leaf, which borrows the slices of the leaf state. On success the caller owns *out. */
status MAY_YIELD remote_leaf_open(struct env *env, struct kv *kv, const struct leaf_state *w,
                                  struct remote_leaf **out) MUST_CHECK;
void             remote_leaf_close(struct remote_leaf *d); /* Accepts NULL. */

/* For further reads, on the store thread: move to another span, which is borrowed and may be a
 * single key. The caller needs at most `rows_max` entries. */
void remote_leaf_seek(struct remote_leaf *d, struct kv_span span, size_t rows_max);

/* As txn_cursor_next(). Also returns NO_DATA where this node's leases end, and at an uncertain
 * version. */
status MAY_YIELD remote_leaf_next(struct remote_leaf *d, slice *key, slice *value) MUST_CHECK;
/* The same, as txn_cursor_next_block_slice() (block_slices.h). */
struct txn_found;
status MAY_YIELD remote_leaf_next_block_slice(struct remote_leaf *d, struct chunk_chooser *chooser,
                                              bool keeps, struct txn_found *out) MUST_CHECK;

/* After NO_DATA: the first key that another node must read, borrowed. Empty if there is none. */
slice  remote_leaf_moved_at(const struct remote_leaf *d);
/* If not 0, the root must advance to this timestamp, and the rows so far must be discarded. */
hlc_ts remote_leaf_uncertain_ts(const struct remote_leaf *d);
hlc_ts remote_leaf_observed(const struct remote_leaf *d);

#endif
