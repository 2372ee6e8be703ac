/* Order of dates, times, timestamps and intervals, also across types. */
#include "sql/func/datetime/datetime.h"
#include "sql/func/comparisons.h"
#include "sql/types/ops.h"

FN_COMPARISONS_OF(date_, args[0].i, args[1].i)
FN_COMPARISONS_OF(time_, args[0].i, args[1].i)
FN_COMPARISONS_OF(timestamp_, args[0].i, args[1].i)
FN_COMPARISONS_OF(interval_, interval_span(args[0].iv), interval_span(args[1].iv))
FN_COMPARISONS(timetz_, timetz_compare)

/* Across types. */
FN_COMPARISONS_OF(date_vs_timestamp_, date_to_us(args[0].i), args[1].i)
FN_COMPARISONS_OF(timestamp_vs_date_, args[0].i, date_to_us(args[1].i))
FN_COMPARISONS_OF(date_vs_timestamptz_, local_to_utc(zone_of(call), date_to_us(args[0].i)),
                  args[1].i)
FN_COMPARISONS_OF(timestamptz_vs_date_, args[0].i,
                  local_to_utc(zone_of(call), date_to_us(args[1].i)))
FN_COMPARISONS_OF(timestamp_vs_timestamptz_, local_to_utc(zone_of(call), args[0].i), args[1].i)
FN_COMPARISONS_OF(timestamptz_vs_timestamp_, args[0].i, local_to_utc(zone_of(call), args[1].i))

FN(date_finite)
{
    out->b = DATE_IS_FINITE(args[0].i);
    return STATUS_OK;
}

FN(timestamp_finite)
{
    out->b = TIMESTAMP_IS_FINITE(args[0].i);
    return STATUS_OK;
}

FN(interval_finite)
{
    out->b = interval_infinity(call->context, args[0].iv) == 0;
    return STATUS_OK;
}
