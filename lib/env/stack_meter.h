/* lib/env/stack_meter.h: charging a fiber's stack to a memory account. */
#ifndef LINERA_ENV_STACK_METER_H
#define LINERA_ENV_STACK_METER_H

#include "base/account.h"
#include "env/env.h"

/* From now on env_stack_left() charges `payer` for the deepest point that the running fiber has reached,
 * beyond an allowance. The previous payer is released, and the pages that it paid for go back to the
 * system. The fiber must call it with NULL before the account ends. */
void env_meter_stack(struct env *env, struct mem_account *payer);

#endif
