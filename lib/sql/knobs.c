#include "sql/knobs.h"

SQL_KNOBS(KNOB_DEFINE)
