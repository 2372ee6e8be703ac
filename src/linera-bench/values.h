/* src/linera-bench/values.h: random texts of one size, which no storage engine compresses beyond
 * what text allows. */
#ifndef LINERA_BENCH_VALUES_H
#define LINERA_BENCH_VALUES_H

#include "base/buf.h"
#include "base/prng.h"
#include "bench.h"

#define VALUE_SIZE_MAX ((uint64_t)1 << 20)

struct values {
    uint64_t    size;
    struct prng prng;
    char        pool[2 * VALUE_SIZE_MAX]; /* every value is a part of it */
};

/* Whether --keys and --value-size make sense; a line has been printed when not. */
bool  values_accept(const struct options *o);
/* By --value-size and --seed. */
void  values_init(struct values *v, const struct options *o);
/* Borrowed from `v`. */
slice values_next(struct values *v);

#endif
