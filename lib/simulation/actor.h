/* lib/simulation/actor.h: a SQL client that records no history. It pauses before each statement,
 * and connects to any node when it has no connection. For lib/simulation only. */
#ifndef LINERA_SIMULATION_ACTOR_H
#define LINERA_SIMULATION_ACTOR_H

#include "simulation/pg_client.h"
#include "simulation/simulation_internal.h"

enum { ACTOR_PAUSE_MAX_US = 150 * MS };

struct actor {
    struct simulation *s;
    struct env        *env;
    const char        *database;
    struct pg_client  *pg; /* NULL: not connected; the owner closes it */
};

unsigned actor_below(const struct actor *x, uint64_t bound);

/* Returns the first value, or "" without one, until the next statement. NULL: the statement may
 * have failed. `expected` has the SQLSTATEs that it may get without a fault; any other fails the
 * simulation. */
const char *MAY_YIELD actor_try(struct actor *x, const char *sql, const char *expected);
/* Repeat the statement until it succeeds, or finds the object that an earlier attempt created. */
const char *MAY_YIELD actor_must(struct actor *x, const char *sql);

#endif
