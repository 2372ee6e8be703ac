/* src/linera-chaos/chores.h: what operators do to a cluster while clients work and faults happen. The chores use the tables of the workloads
 * append and bank. Each may fail at any step, and be done again. */
#ifndef LINERA_CHAOS_CHORES_H
#define LINERA_CHAOS_CHORES_H

#include "base/prng.h"
#include "site.h"

enum { CHORE_COUNT = 4, AUDIT_COUNT = 2 };

struct chore {
    const char *name;
    /* CORRUPT: the cluster has given a wrong answer. A fault may explain any other error. */
    status (*run)(const struct site *s, struct prng *dice);
};

extern const struct chore chores[CHORE_COUNT];
/* For the end of a lap, when all is calm. */
extern const struct chore audits[AUDIT_COUNT];

/* Search the nodes' logs. A node starts again by itself, so a crash would pass for one of the faults. */
status chores_find_crashes(const struct site *s);

#endif
