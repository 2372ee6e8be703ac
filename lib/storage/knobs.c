#include "storage/knobs.h"

STORAGE_KNOBS(KNOB_DEFINE)
