#include "repository/knobs.h"

REPOSITORY_KNOBS(KNOB_DEFINE)
