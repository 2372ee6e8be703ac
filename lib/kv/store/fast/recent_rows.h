/* lib/kv/store/fast/recent_rows.h: copies of frequently written rows, which the store thread shares
 * with the workers (kv/fast_path.h). Such rows change right after each read view is created, so
 * workers could otherwise never read or lock them.
 *
 * The table is direct-mapped by key hash, and each slot is a sequence lock (seqlock). Only the
 * store thread writes rows. A slot's serial is 0 while it is empty or being written, and is never
 * reused. Serials are sequentially consistent, like the words of the conflict filter.
 *
 * A zeroed struct is an empty table. Nothing here yields. */
#ifndef LINERA_KV_STORE_FAST_RECENT_ROWS_H
#define LINERA_KV_STORE_FAST_RECENT_ROWS_H

#include <stdatomic.h>

#include "storage/engine.h"

/* The knob RECENT_ROWS is the number of slots in use. */
enum { RECENT_SLOTS = 512, RECENT_ROW_WORDS = 64 };

/* A row in private memory. It is as large as a slot. */
struct recent_copy {
    uint64_t view; /* the newest read view when the row was copied */
    hlc_ts   ts;
    uint32_t key_size, value_size;
    char     data[(RECENT_ROW_WORDS - 3) * sizeof(uint64_t)]; /* the key, then the value */
};

struct recent_rows {
    _Atomic uint64_t serials[RECENT_SLOTS];
    _Atomic uint64_t wanted[RECENT_SLOTS]; /* key hashes; hints, which order nothing */
    _Atomic uint64_t slots[RECENT_SLOTS][RECENT_ROW_WORDS];
    /* Owned by the store thread. */
    uint64_t         hashes[RECENT_SLOTS]; /* of the keys in the slots */
    uint64_t         serial_last;
    bool             keeps_stale; /* FAST_BUG_STALE_ROW */
};

/* ---- on the store thread ---- */

/* Whether a worker has asked for the key. */
bool recent_rows_wants(const struct recent_rows *r, uint64_t hash);
/* Copy the key's newest version. Does nothing if there is no value, or if it is too large. */
void recent_rows_put(struct recent_rows *r, slice key, uint64_t hash, uint64_t view,
                     const struct engine_value *v);
void recent_rows_remove(struct recent_rows *r, uint64_t hash);

/* ---- on a worker ---- */

/* Ask the store thread to copy the row after its next writes. */
void     recent_rows_want(struct recent_rows *r, uint64_t hash);
/* Returns the row's serial, and sets *out, which points into *copy. 0: there is no row for the key
 * that was copied in the view `view` or a later one. */
uint64_t recent_rows_get(const struct recent_rows *r, slice key, uint64_t hash, uint64_t view,
                         struct recent_copy *copy, struct engine_value *out);
/* Whether the row with this serial is still there. */
bool     recent_rows_has(const struct recent_rows *r, uint64_t hash, uint64_t serial);

#endif
