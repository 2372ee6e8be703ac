/* lib/check/linear.h: is what clients did to one register linearizable? That is: can every
 * operation have happened at one moment between its invocation and its completion?
 *
 * Where every value is written once, the answer is quick whatever the history: each value has a
 * time in which the register must have held it, and these may not overlap (linear_zones.c). For
 * others the orders are searched (linear_search.c), which may take too long; then the answer is
 * unknown. */
#ifndef LINERA_CHECK_LINEAR_H
#define LINERA_CHECK_LINEAR_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/arena.h"

enum linear_kind {
    LINEAR_READ,  /* of `value` */
    LINEAR_WRITE, /* of `value` */
    LINEAR_CAS    /* from `expected` to `value`, which succeeded */
};

#define LINEAR_NOBODY UINT32_MAX

/* Before the first write the register holds this value, which nothing writes. */
#define LINEAR_EMPTY UINT64_MAX
/* Completed then: perhaps it never takes effect, perhaps late. */
#define LINEAR_NEVER UINT64_MAX

/* Operations that failed, and reads that never completed, are left out. Times are from 1 and all
 * different. */
struct linear_op {
    enum linear_kind kind;
    uint64_t         expected, value;
    uint64_t         invoked, completed;
    uint32_t         id; /* the caller's */
};

enum linear_fault_kind {
    LINEAR_FINE,
    LINEAR_GARBAGE,     /* ops[0] needs a value that nobody has written */
    LINEAR_LOST_UPDATE, /* ops[0] and ops[1] both replaced the same value */
    LINEAR_FUTURE,      /* ops[0] was over before ops[1] began, which left what it found */
    /* The register held value[0] from before ops[0] ended until after ops[1] began, and value[1]
     * from before ops[2] ended until after ops[3] began: both at once. */
    LINEAR_OVERLAP,
    /* The register held value[0] from before ops[0] ended until after ops[1] began, and ops[2]
     * found or left value[1] in between. */
    LINEAR_WITHIN,
    LINEAR_NO_ORDER, /* ops[0] fits behind no order of all before it; value[0]: what it needs */
    LINEAR_UNDECIDED /* the search was given up */
};

struct linear_fault {
    enum linear_fault_kind kind;
    uint32_t               ops[4]; /* ids; LINEAR_NOBODY: the beginning of the history */
    uint64_t               value[2];
};

/* The first fault that is found, or LINEAR_FINE. */
struct linear_fault linear_check(struct arena *scratch, const struct linear_op *ops, size_t count);

/* The two ways, for tests that hold one against the other. Zones want every value written once. */
bool linear_has_unique_writes(struct arena *scratch, const struct linear_op *ops, size_t count);
struct linear_fault linear_check_zones(struct arena *scratch, const struct linear_op *ops,
                                       size_t count);
struct linear_fault linear_search(struct arena *scratch, const struct linear_op *ops, size_t count);

#endif
