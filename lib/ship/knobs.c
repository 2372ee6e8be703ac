#include "ship/knobs.h"

SHIP_KNOBS(KNOB_DEFINE)
