/* lib/txn/covered.h: reads a key that another key covers (txn_write_covered()), in the state that
 * belongs to one version of that other key. */
#ifndef LINERA_TXN_COVERED_H
#define LINERA_TXN_COVERED_H

#include "txn/txn.h"

/* A version is a timestamp at which the covering key had the value that was read, or one of: */
#define VERSION_SEEN ((hlc_ts)0) /* what a plain read of the running statement returns */
#define VERSION_OWN  HLC_TS_MAX  /* the transaction's newest write */

/* The version of the row that the cursor has returned last. It takes no locks. */
hlc_ts txn_cursor_version(const struct txn_cursor *c);

/* *value is a copy in `a`, or empty. The read of the covering key stands for this one in the read
 * set. */
status MAY_YIELD txn_get_covered(struct txn *t, hlc_ts version, slice key, struct arena *a,
                                 slice *value) MUST_CHECK;

#endif
