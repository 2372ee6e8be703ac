/* lib/base/raft_entry.h: what consensus (lib/raft) hands to the log (lib/storage). It is here so
 * that neither includes the other. */
#ifndef LINERA_BASE_RAFT_ENTRY_H
#define LINERA_BASE_RAFT_ENTRY_H

#include <stdint.h>

#include "base/slice.h"

/* An entry; the log does not look at `type` and `data`. */
struct raft_entry {
    uint64_t index, term;
    uint8_t  type;
    slice    data; /* RAFT_ENTRY_SIZE_MAX at most */
};

/* What a replica must not forget (Raft, figure 2); `commit` may be behind. */
struct raft_hard_state {
    uint64_t term, vote, commit;
};

enum { RAFT_ENTRY_SIZE_MAX = 64 << 20 };

#endif
