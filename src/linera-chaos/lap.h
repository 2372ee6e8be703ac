/* src/linera-chaos/lap.h: one lap of a soak: a run with chores beside it, and all checks. Laps keep histories short enough to be judged, and a
 * soak that is killed loses only one. */
#ifndef LINERA_CHAOS_LAP_H
#define LINERA_CHAOS_LAP_H

#include <cjson/cJSON.h>

#include "schedule.h"
#include "site.h"

struct lap_plan {
    const char            *dir;    /* of the soak */
    size_t                 number; /* from 1 */
    uint64_t               duration_us;
    uint64_t               seed, clients, rate, ranges;
    const struct schedule *schedule; /* NULL: faults are drawn by lot */
    size_t                 first_round;
    bool                   progress;
    const atomic_bool     *is_stopping; /* the lap ends after its present round */
};

/* Returns the lap's line for the journal, which the caller deletes. Whatever has gone wrong is among its checks. */
cJSON *lap_run(struct site *site, const struct lap_plan *plan);

#endif
