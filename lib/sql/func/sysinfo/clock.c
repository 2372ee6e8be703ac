#include "sql/func/sysinfo/clock.h"

#include "sql/func/datetime/datetime.h"
#include "sql/routine_calls.h"
#include "sql/value_log.h"

enum { RESERVED_TICKS = 4 }; /* one microsecond, so that UUIDs do not run ahead of the clock */

/* Returns NULL if the running statement reads the real clock. */
static struct clock_reading *recorded(const struct sql_context *c)
{
    const struct routine_state *s = c->routine_state;

    return c->frame != NULL && s->clock.frame == c->frame ? s->clock.reading : NULL;
}

static int64_t read_clock(const struct sql_context *c)
{
    const struct clock_reading *r = recorded(c);

    return r != NULL ? r->now_us : sql_now_us(c->env) + c->clock_offset_us;
}

int64_t sql_clock_now(struct sql_context *c)
{
    sql_record_effects(c, EFFECT_CLOCK);
    return (int64_t)value_log_exchange(c, SOURCE_CLOCK, (uint64_t)read_clock(c));
}

static uint64_t ticks_after(uint64_t last, int64_t now_us)
{
    uint64_t us = (uint64_t)MAX(now_us + UNIX_EPOCH_US, INT64_C(0));

    return MAX(us / 1000 * UUID_TICKS_PER_MS + us % 1000 * UUID_TICKS_PER_MS / 1000, last + 1);
}

uint64_t sql_clock_next_ticks(struct sql_context *c)
{
    struct clock_reading *r = recorded(c);
    uint64_t             *last = r != NULL ? &r->uuid_ticks : &c->uuid_ticks;

    sql_record_effects(c, EFFECT_CLOCK);
    *last = ticks_after(*last, read_clock(c));
    return value_log_exchange(c, SOURCE_UUID_TICKS, *last);
}

struct clock_reading sql_clock_record(struct sql_context *c)
{
    struct clock_reading r = {read_clock(c), c->uuid_ticks};

    c->uuid_ticks = ticks_after(r.uuid_ticks, r.now_us) + RESERVED_TICKS - 1;
    return r;
}
