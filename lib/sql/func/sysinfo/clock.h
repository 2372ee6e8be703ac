/* lib/sql/func/sysinfo/clock.h: the clock of clock_timestamp() and uuidv7(). */
#ifndef LINERA_SQL_FUNC_SYSINFO_CLOCK_H
#define LINERA_SQL_FUNC_SYSINFO_CLOCK_H

#include "sql/context.h"

enum { UUID_TICKS_PER_MS = 4096 };

/* The recorded time of a postponed statement, which runs later than it was issued. See
 * routine_state.clock. */
struct clock_reading {
    int64_t  now_us;
    uint64_t uuid_ticks; /* of the last UUID before the statement */
};

/* As a timestamptz. */
int64_t              sql_clock_now(struct sql_context *c);
/* Ticks since 1970. They increase with each call, even if the clock stops or goes backwards (RFC
 * 9562 §6.2, method 3). */
uint64_t             sql_clock_next_ticks(struct sql_context *c);
/* Read the clock for a postponed statement, and reserve ticks for its UUIDs. */
struct clock_reading sql_clock_record(struct sql_context *c);

#endif
