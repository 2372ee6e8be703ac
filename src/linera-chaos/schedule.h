/* src/linera-chaos/schedule.h: rounds of faults as a file, one a line (docs/formats.md, "Soak"). Nodes are named by their places, from 1,
 * since a node that has lost its store gets another id. */
#ifndef LINERA_CHAOS_SCHEDULE_H
#define LINERA_CHAOS_SCHEDULE_H

#include "run.h"

struct schedule {
    slice *lines; /* all are valid */
    size_t count;
    int    highest_place;
};

/* The lines live in `a`. INVALID_TEXT names the line that is no round, and why. */
status schedule_read(struct arena *a, const char *path, struct schedule *out) MUST_CHECK;
/* Round `i`, for a cluster that has all places. */
void schedule_round(const struct schedule *s, size_t i, const struct cluster *c, struct round *out);
status schedule_append(const char *path, const struct cluster *c, const struct round *round)
    MUST_CHECK;

#endif
