#include "raft/knobs.h"

RAFT_KNOBS(KNOB_DEFINE)
