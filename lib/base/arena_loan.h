/* lib/base/arena_loan.h: lets another thread allocate results for an arena, without a copy. */
#ifndef LINERA_BASE_ARENA_LOAN_H
#define LINERA_BASE_ARENA_LOAN_H

#include "base/arena.h"

/* An arena for the thread that owns `heap`. It gets the free room of `a`, and has no account. The
 * borrower only allocates in it. `a` stays usable, but must not be reset or freed during the loan. */
struct arena *arena_lend(struct arena *a, struct heap *heap);
/* End the loan, when the borrower has finished: `a` takes over what it has allocated, and pays. */
void          arena_take_back(struct arena *a, struct arena *loan);

#endif
