/* src/linera-chaos/schedule.h: fault schedules: files with one round of faults per line
 * (man/linera-chaos.1, "Soak test files"). Nodes are identified by position, from 1, because
 * a node that has lost its store gets a new ID. */
#ifndef LINERA_CHAOS_SCHEDULE_H
#define LINERA_CHAOS_SCHEDULE_H

#include "run.h"

struct schedule {
    slice *lines; /* all are valid */
    size_t count;
    int    highest_position;
};

/* The lines are allocated in `a`. INVALID_TEXT reports the invalid line and the reason. */
status schedule_read(struct arena *a, const char *path, struct schedule *out) MUST_CHECK;
/* Get round `i`. The cluster must have a node at every position that the schedule uses. */
void schedule_round(const struct schedule *s, size_t i, const struct cluster *c, struct round *out);
status schedule_append(const char *path, const struct cluster *c, const struct round *round)
    MUST_CHECK;

#endif
