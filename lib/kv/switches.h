/* lib/kv/switches.h: turns off individual optimizations of the gateway, so that their benefit can
 * be measured (docs/design/07-gateways.md). Results do not depend on them. */
#ifndef LINERA_KV_SWITCHES_H
#define LINERA_KV_SWITCHES_H

#include <stdbool.h>

struct kv;

/* All are false initially. */
struct kv_switches {
    bool no_batches;                       /* for transactions that begin from now on */
    bool no_cached_locks;                  /* existing ones stay until they expire */
    bool no_read_leases;                   /* it acquires none, but still grants them */
    bool no_closed_timestamps;             /* its store closes none, and uses none */
    bool no_parallel_commits;              /* for tests: its commits have one or two phases */
    bool no_worker_reads, no_worker_locks; /* see fast_path.h */
};

void kv_set_switches(struct kv *kv, struct kv_switches switches);

#endif
