/* tests/sim/cluster_seeds.h: what the tests of whole simulated clusters share. */
#ifndef LINERA_TESTS_SIM_CLUSTER_SEEDS_H
#define LINERA_TESTS_SIM_CLUSTER_SEEDS_H

#include "tests/common/test.h"

#include "simulation/simulation.h"
#include "tests/unit/env/sim_crashes.h"

enum { ALL_FAULTS = (1u << SIMULATION_FAULT_COUNT) - 1 };

/* LINERA_TRACE=1: what nodes log and what is done to them. */
static inline void trace(void *ctx, const char *line, size_t size)
{
    (void)ctx;
    fwrite(line, 1, size, stderr);
}

static inline struct simulation_result run_seed(uint64_t seed, uint32_t bugs, struct buf *report)
{
    struct simulation_result  out;
    struct simulation_options o = {.seed = seed,
                                   .faults = ALL_FAULTS,
                                   .bugs = bugs,
                                   .trace = getenv("LINERA_TRACE") != NULL ? trace : NULL};

    simulation_run(&o, report, NULL, &out);
    return out;
}

#endif
