/* lib/raft/knobs.h: the thresholds of this layer that tests randomize (base/knob.h). */
#ifndef LINERA_RAFT_KNOBS_H
#define LINERA_RAFT_KNOBS_H

#include "base/knob.h"

/* X(name, default, least, most) */
#define RAFT_KNOBS(X)                                                                              \
    /* After so many proposals in a series, only the next entry announces a commit. */             \
    X(SERIES_STEADY, 4, 1, 16)

RAFT_KNOBS(KNOB_DECLARE)

#endif
