#include "kv/knobs.h"

KV_KNOBS(KNOB_DEFINE)
