/* lib/control/monitor/trends.h: how fast budgets are being used up, from the doctor's earlier
 * measurements on this node. Nothing here yields. */
#ifndef LINERA_CONTROL_MONITOR_TRENDS_H
#define LINERA_CONTROL_MONITOR_TRENDS_H

#include "base/heap.h"
#include "base/slice.h"

struct trends;

struct trends *trends_new(struct heap *heap);
void           trends_free(struct trends *t);

/* Record a measurement, and return the growth per second. That is the lower rate of two consecutive
 * periods, so a single jump does not count. 0: it does not grow, or is not known yet. */
double trends_note(struct trends *t, slice key, double used, uint64_t now_us);

#endif
