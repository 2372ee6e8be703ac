/* lib/sql/types/hlc_value.h: timestamps of the hybrid logical clock as SQL values.
 *
 * The exact form is a numeric: the microseconds since 1970, a point, and the logical part in four
 * digits, such as 1700000000123456.0007. Exact forms are ordered as their timestamps are. */
#ifndef LINERA_SQL_TYPES_HLC_VALUE_H
#define LINERA_SQL_TYPES_HLC_VALUE_H

#include "hlc/time_text.h"

/* The exact form, in `a`. */
slice hlc_to_numeric(struct arena *a, hlc_ts ts);

/* The microsecond of `ts`, as a timestamptz. */
int64_t hlc_to_timestamptz(hlc_ts ts);
/* The last timestamp of that microsecond, so that a read at it sees all commits that show this time.
 * Times outside of the clock's range give its ends. Never 0. */
hlc_ts  hlc_from_timestamptz(int64_t t);

#endif
