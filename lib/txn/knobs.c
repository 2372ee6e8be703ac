#include "txn/knobs.h"

TXN_KNOBS(KNOB_DEFINE)
