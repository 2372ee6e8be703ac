/* lib/env/yields.h: a mode of test builds in which every possible yield happens. It is on in a
 * process that has LINERA_YIELD_ALWAYS=1 in its environment (docs/design/02-environment.md). */
#ifndef LINERA_ENV_YIELDS_H
#define LINERA_ENV_YIELDS_H

#include "env/env.h"

/* Whether the mode is on: env_yield_due() is then true wherever a yield is allowed. Always false in
 * a build without LINERA_DEBUG. */
bool yields_always(void);

enum disturber { DISTURB_ENGINE, DISTURB_CATALOG, DISTURB_PLANS, DISTURBERS };

/* In that mode, env_yield_due() first calls `fn`, which may yield. It frees what others may free
 * during a yield. A worker has one such function of each kind; NULL: none. */
void yields_set_disturber(struct env *env, enum disturber kind, env_fn *fn, void *arg);

#endif
