/* lib/control/gauges.h: the metrics that no layer keeps up to date, because they are cheaper to look
 * up when somebody asks: of the process, the store, its ranges, the other nodes and the sessions.
 * Only this node's own knowledge is used, so they need no quorum. */
#ifndef LINERA_CONTROL_GAUGES_H
#define LINERA_CONTROL_GAUGES_H

#include "control/plane.h"

struct gauges;

/* Look them up, in `a`, and add them to p->metrics. The caller prints them and calls gauges_hide()
 * without a yield in between: two sets would be added up. */
struct gauges *MAY_YIELD gauges_show(const struct control_plane *p, struct arena *a);
void                     gauges_hide(struct gauges *g);

#endif
