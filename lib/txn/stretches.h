/* lib/txn/stretches.h: a cursor that gives the rows of column blocks in stretches
 * (storage/stretch.h). It sees and notes the same as one that gives them one by one. */
#ifndef LINERA_TXN_STRETCHES_H
#define LINERA_TXN_STRETCHES_H

#include "storage/stretch.h"
#include "txn/txn.h"

/* One row, or a stretch that is not empty. */
struct txn_found {
    slice          key, value;
    struct stretch stretch;
};

/* As txn_cursor_next(), which must not be used on the cursor afterwards. The cursor goes forward and
 * takes no locks.
 *
 * A stretch lives until the cursor is closed, or is asked without `keeps`. With `keeps`, NO_DATA may
 * also mean that the cursor would have to give up its blocks. */
status MAY_YIELD txn_cursor_next_stretch(struct txn_cursor *c, bool keeps, struct txn_found *out)
    MUST_CHECK;

#endif
