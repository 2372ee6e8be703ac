/* lib/kv/switches.h: turns off the mechanisms by which a gateway saves messages, so that their gain
 * can be measured (docs/design/07-gateways.md). No answer depends on them. */
#ifndef LINERA_KV_SWITCHES_H
#define LINERA_KV_SWITCHES_H

#include <stdbool.h>

struct kv;

/* A gateway begins with all false. */
struct kv_switches {
    bool no_batches;                       /* for transactions that begin from now on */
    bool no_cached_locks;                  /* existing ones stay until they expire */
    bool no_loans;                         /* it borrows no more reads, but still lends */
    bool no_closed_timestamps;             /* its store closes none, and uses none */
    bool no_worker_reads, no_worker_locks; /* of fast_path.h */
};

void kv_set_switches(struct kv *kv, struct kv_switches switches);

#endif
