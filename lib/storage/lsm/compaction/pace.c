/* Write stalls and the compaction rate limiter. Commits slow down gradually as the backlog of
 * flushes and compactions grows, so their rate settles where the background work keeps up.
 * Compactions leave disk bandwidth to foreground I/O unless they fall behind. */
#include "env/spans.h"
#include "storage/knobs.h"
#include "storage/lsm/lsm_internal.h"
#include "storage/sorted_file.h"

enum {
    SLOW_TABLES = 18, /* tables in level 0 that slow down commits, ... */
    STOP_TABLES = 30, /* ... and that stop them */
    FULL_PARTS = 16,  /* a table below this fraction of a memtable counts less, ... */
    SMALL_PARTS = 4,  /* ... down to this fraction of a table */
    SLOW_WAITING = 2, /* immutable memtables */
    STOP_WAITING = 4,
    DEBT_SHARE = 4,             /* 1/4 of the data may be compaction debt, and ... */
    DEBT_LEVELS = 8,            /* ... this multiple of a level's minimum target */
    LAG_MAX = 1000,             /* the maximum lag of background work */
    WRITE_RATE_MAX = 256 << 20, /* bytes/s of commits at minimal lag ... */
    WRITE_RATE_HALVINGS = 8,    /* ... halved this many times at maximum lag */
    COMMIT_SIZE = 100,          /* fixed cost of a commit, in bytes */
    DELAY_LEAST_US = 1000,      /* the resolution of timers */
    DELAY_NEAR_US = 2000,       /* the longest delay of a commit at minimal lag ... */
    DELAY_FAR_US = 16 * 1000,   /* ... and at maximum lag */
    RATE_DEFAULT = 64 << 20,    /* bytes/s of all compactions */
    RATE_LIGHT = 8 << 20,       /* the limit under a light commit load, ... */
    RATE_PER_COMMITTED = 8,     /* ... or this multiple of the commit rate */
    RATE_MEASURE_US = 1000 * 1000,
    RATE_BURST_US = 50 * 1000,
    PRESSURE_DUE = 1000,       /* picker_pressure() at which compactions are due */
    PRESSURE_DOUBLES = 250,    /* each such increase doubles their rate */
    PRESSURE_FREE = 2000,      /* from here on their rate is unlimited */
    IDLE_US = 2 * 1000 * 1000, /* without writes, after which the store is idle */
    IDLE_FRACTION = 256,       /* of a memtable: fewer written bytes are ignored */
    IDLE_RATE = 4,             /* rate multiplier while the store is idle */
};

static size_t level0_tables(const struct lsm *l)
{
    return picker_level0_runs(&l->picker, l->set.current);
}

/* Splits, merges and moves of ranges force small flushes. Delaying commits would not reduce those,
 * and they add little to a compaction. */
static size_t level0_weight(const struct lsm *l)
{
    size_t   tables = level0_tables(l);
    uint64_t full = l->set.current->levels[0].size * FULL_PARTS / l->memtable_size;

    return MAX(tables / SMALL_PARTS, (size_t)MIN(full, (uint64_t)tables));
}

/* ---- commits ---- */

static unsigned share(uint64_t amount, uint64_t from, uint64_t to)
{
    if (amount <= from)
        return 0;
    return (unsigned)(MIN(amount - from, to - from) * LAG_MAX / (to - from));
}

/* Returns the number of memtables in thousandths, so that the delay grows smoothly as one fills. */
static uint64_t memtables(const struct lsm *l)
{
    uint64_t fill = (uint64_t)memtable_size(l->memtable) * 1000 / l->memtable_size;

    return l->waiting_count * 1000 + MIN(fill, 1000);
}

/* Returns the lag of background work, from 0 to LAG_MAX. */
static unsigned lag(const struct lsm *l)
{
    const struct version *v = l->set.current;
    uint64_t              debt_max =
        DEBT_LEVELS * l->picker.options.base_size_min + version_size(v) / DEBT_SHARE;
    unsigned most = share(level0_weight(l), SLOW_TABLES, STOP_TABLES);

    most = MAX(most, share(memtables(l), SLOW_WAITING * 1000, STOP_WAITING * 1000));
    return MAX(most, share(picker_debt(&l->picker, v), debt_max, 4 * debt_max));
}

/* The rate halves with each eighth of LAG_MAX, and is interpolated in between. */
static uint64_t write_rate(unsigned lag)
{
    unsigned steps = lag * WRITE_RATE_HALVINGS;
    uint64_t rate = WRITE_RATE_MAX >> (steps / LAG_MAX);

    return rate - rate / 2 * (steps % LAG_MAX) / LAG_MAX;
}

static bool must_stop(const struct lsm *l)
{
    return (level0_weight(l) >= STOP_TABLES && l->pick_count > 0 && !l->compact_fails) ||
           (l->waiting_count >= STOP_WAITING && l->is_flushing &&
            status_code(l->flush_error) != ST_DISK_FULL);
}

static void await_start(struct lsm *l)
{
    uint64_t          from_us = env_mono_us(l->base.env);
    struct span_timer timer;

    metric_add(&l->base.metrics.write_stops, 1);
    span_begin(l->base.env, &timer, SPAN_WRITE_STALL);
    while (must_stop(l) && !l->is_closing && l->base.state == ENGINE_RUNNING)
        env_wait_uncancelled(l->base.env, &l->idle);
    span_end(l->base.env, &timer, false);
    metric_add(&l->base.metrics.write_delay_us, env_mono_us(l->base.env) - from_us);
}

/* The rate limit applies to all commits together. A delay that is too short to sleep is added to
 * the next one. */
static void delay(struct lsm *l, size_t size, unsigned lag)
{
    uint64_t now_us = env_mono_us(l->base.env);
    uint64_t max_us = DELAY_NEAR_US + (uint64_t)(DELAY_FAR_US - DELAY_NEAR_US) * lag / LAG_MAX;
    uint64_t cost_ns = ((uint64_t)size + COMMIT_SIZE) * 1000 * 1000 * 1000 / write_rate(lag);
    struct span_timer timer;

    l->paced_ns = MAX(l->paced_ns, now_us * 1000) + cost_ns;
    l->paced_ns = MIN(l->paced_ns, (now_us + max_us) * 1000);
    if (l->paced_ns / 1000 < now_us + DELAY_LEAST_US)
        return;
    metric_add(&l->base.metrics.write_delay_us, l->paced_ns / 1000 - now_us);
    span_begin(l->base.env, &timer, SPAN_WRITE_STALL);
    st_clear(
        span_end_with(l->base.env, &timer, env_sleep_us(l->base.env, l->paced_ns / 1000 - now_us)));
}

void lsm_back_pressure(struct lsm *l, size_t size)
{
    unsigned far;

    if (must_stop(l))
        await_start(l);
    far = lag(l);
    if (far > 0)
        delay(l, size, far);
}

bool engine_is_backlogged(struct engine *e)
{
    const struct lsm *l = lsm_of(e);

    return (KNOB_REACHED(level0_tables(l), BACKLOG_TABLES) || lag(l) > 0) && l->pick_count > 0 &&
           !l->compact_fails;
}

/* ---- idle detection ---- */

static uint64_t written(const struct lsm *l)
{
    return metric_get(&l->base.metrics.commit_bytes) + metric_get(&l->base.metrics.applied_bytes);
}

void lsm_note_writes(struct lsm *l)
{
    l->quiet_written = written(l);
    l->quiet_from_us = env_mono_us(l->base.env);
}

bool lsm_has_written(const struct lsm *l)
{
    return written(l) - l->quiet_written >= l->memtable_size / IDLE_FRACTION;
}

bool lsm_is_idle(const struct lsm *l)
{
    return !lsm_has_written(l) && env_mono_us(l->base.env) >= l->quiet_from_us + IDLE_US;
}

/* ---- compactions ---- */

static void measure_commits(struct lsm *l, uint64_t now_us)
{
    uint64_t passed_us = now_us - l->measured_us;

    if (passed_us < RATE_MEASURE_US)
        return;
    l->commit_rate = (written(l) - l->measured_written) / (passed_us / 1000) * 1000;
    l->measured_written = written(l);
    l->measured_us = now_us;
}

/* Under a light commit load a compaction runs slowly, because at the full rate it would use more
 * CPU than the commits. That does not apply if there are no commits, or if an operator waits for
 * the compaction. */
static bool has_time(const struct lsm *l, enum pick_reason reason)
{
    return reason != PICK_SPAN && reason != PICK_OLD_KEY &&
           l->commit_rate * (IDLE_US / 1000) / 1000 >= l->memtable_size / IDLE_FRACTION;
}

/* Bytes/s; UINT64_MAX: no limit. */
static uint64_t compaction_rate(const struct lsm *l, enum pick_reason reason)
{
    unsigned pressure = picker_pressure(&l->picker, l->set.current);
    uint64_t rate = l->compaction_rate != 0 ? l->compaction_rate : RATE_DEFAULT;

    if (pressure >= PRESSURE_FREE || lag(l) > 0)
        return UINT64_MAX;
    if (lsm_is_idle(l))
        return rate * IDLE_RATE;
    if (has_time(l, reason))
        rate = MIN(rate, MAX(l->commit_rate * RATE_PER_COMMITTED, (uint64_t)RATE_LIGHT));
    return pressure <= PRESSURE_DUE ? rate : rate << (pressure - PRESSURE_DUE) / PRESSURE_DOUBLES;
}

void lsm_pace_compaction(struct lsm *l, enum pick_reason reason, size_t size)
{
    struct env *env = l->base.env;
    uint64_t    now_us = env_mono_us(env), rate;
    uint64_t    from_us = MAX(l->compaction_paced_us, now_us - MIN(now_us, RATE_BURST_US));
    status      st;

    measure_commits(l, now_us);
    rate = compaction_rate(l, reason);
    if (rate != UINT64_MAX)
        l->compaction_paced_us = from_us + (uint64_t)size * 1000 * 1000 / rate;
    while (l->compaction_paced_us > now_us && !l->is_closing && !env_cancelled(env)) {
        if (compaction_rate(l, reason) == UINT64_MAX) { /* it has become urgent meanwhile */
            l->compaction_paced_us = 0;
            return;
        }
        st = env_wait(env, &l->idle, MIN(l->compaction_paced_us, now_us + RATE_BURST_US));
        st_clear(st);
        now_us = env_mono_us(env);
    }
}
