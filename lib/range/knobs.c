#include "range/knobs.h"

RANGE_KNOBS(KNOB_DEFINE)
