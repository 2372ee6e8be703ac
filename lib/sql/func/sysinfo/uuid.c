/* Time-ordered UUIDs, and functions that extract the fields of a UUID (RFC 9562). */
#include "env/env.h"
#include "sql/func/sysinfo/clock.h"
#include "sql/func/datetime/datetime.h"
#include "sql/func/implement.h"
#include "sql/types/type.h"
#include "sql/value_log.h"

enum { FN_TIMESTAMPTZ_PLUS_INTERVAL = 1189 };

#define MS_END          (INT64_C(1) << 48)
#define US_1582_TO_2000 INT64_C(13165977600000000)

/* Only the milliseconds are shifted, so that calls with the same interval keep their order. */
static status shift(const struct fn_call *call, datum interval, uint64_t *ticks)
{
    struct fn_call plus = *call;
    datum args[] = {{.i = (int64_t)(*ticks / UUID_TICKS_PER_MS) * 1000 - UNIX_EPOCH_US}, interval},
          sum;

    plus.fn = function_by_oid(FN_TIMESTAMPTZ_PLUS_INTERVAL);
    plus.arg_count = ARRAY_LEN(args);
    plus.arg_types = plus.fn->arg_types;
    plus.result_type = OID_TIMESTAMPTZ;
    TRY_RETURN(plus.fn->scalar(&plus, args, (bool[]){false, false}, &sum, &(bool){false}));
    if (sum.i < -UNIX_EPOCH_US || sum.i >= MS_END * 1000 - UNIX_EPOCH_US)
        return status_hint(status_new(ST_DATETIME_OVERFLOW, "timestamp out of range for a UUID"),
                           "Version 7 supports the years 1970 to 10889.");
    *ticks =
        (uint64_t)(sum.i + UNIX_EPOCH_US) / 1000 * UUID_TICKS_PER_MS + *ticks % UUID_TICKS_PER_MS;
    return STATUS_OK;
}

FN(uuidv7)
{
    uint64_t ticks = sql_clock_next_ticks(call->context);

    if (call->arg_count > 0)
        TRY_RETURN(shift(call, args[0], &ticks));
    put_u64be(out->uuid, ticks / UUID_TICKS_PER_MS << 16 | 0x7000 | ticks % UUID_TICKS_PER_MS);
    value_log_random(call->context, out->uuid + 8, 8);
    out->uuid[8] = (uint8_t)((out->uuid[8] & 0x3f) | 0x80);
    return STATUS_OK;
}

static bool has_version(const datum *v)
{
    return (v->uuid[8] & 0xc0) == 0x80;
}

FN(uuid_extract_version)
{
    *null = !has_version(&args[0]);
    out->i = args[0].uuid[6] >> 4;
    return STATUS_OK;
}

FN(uuid_extract_timestamp)
{
    uint64_t high = get_u64be(args[0].uuid);
    int      version = has_version(&args[0]) ? args[0].uuid[6] >> 4 : 0;

    if (version == 7) {
        out->i = (int64_t)(high >> 16) * 1000 - UNIX_EPOCH_US;
    } else if (version == 1) {
        uint64_t hundreds_of_ns = (high & 0x0fff) << 48 | (high & 0xffff0000) << 16 | high >> 32;

        out->i = (int64_t)(hundreds_of_ns / 10) - US_1582_TO_2000;
    } else {
        *null = true;
    }
    return STATUS_OK;
}
