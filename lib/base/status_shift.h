/* lib/base/status_shift.h: for errors that were found in a part of a longer text. */
#ifndef LINERA_BASE_STATUS_SHIFT_H
#define LINERA_BASE_STATUS_SHIFT_H

#include "base/status.h"

/* Add to the position of `st`, if it has one; return `st`. */
status status_shift(status st, int characters) MUST_CHECK;

#endif
