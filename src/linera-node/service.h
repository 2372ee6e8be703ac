/* src/linera-node/service.h: what the service manager is told, as sd_notify(3) describes it. Without
 * NOTIFY_SOCKET nothing is sent. */
#ifndef LINERA_NODE_PROGRAM_SERVICE_H
#define LINERA_NODE_PROGRAM_SERVICE_H

#include "env/env.h"

void service_notify(const char *message);

/* Keep extending the time for the start: a node may wait for the others for any length of time. A
 * worker that hangs stops asking. The result, which may be NULL, is for fiber_stop(). */
struct fiber *service_ask_for_time(struct env *env);

#endif
