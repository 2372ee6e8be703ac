/* tests/common/store_faults.h: random changes and faults for the range of one key in a cluster of
 * stores (store_cluster.h). */
#ifndef LINERA_TESTS_COMMON_STORE_FAULTS_H
#define LINERA_TESTS_COMMON_STORE_FAULTS_H

#include "tests/common/store_cluster.h"

struct store_faults {
    struct cluster *c;
    slice           key;          /* borrowed; ranges are split at its prefixes */
    bool            planned_only; /* only transfers of the lease, splits, merges and moves */
    int             left;         /* counts down */
    uint64_t        splits;
};

/* Give range 1 replicas on nodes 1 to 3. Runs the simulation. */
void store_faults_replicate(struct cluster *c);
/* Run the simulation until all faults have happened and ended. */
void store_faults_run(struct store_faults *f);

#endif
