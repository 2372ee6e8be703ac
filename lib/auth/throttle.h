/* lib/auth/throttle.h: slows down guessing, for each pair of a source address and a name.
 *
 * After THROTTLE_FREE_FAILURES each failure closes the pair for a pause that doubles, up to
 * THROTTLE_PAUSE_MAX_US. The wait comes before the verdict, for right and wrong guesses alike, so
 * neither hanging up early nor many connections make guessing faster. No account is ever locked. */
#ifndef LINERA_AUTH_THROTTLE_H
#define LINERA_AUTH_THROTTLE_H

#include "env/env.h"

enum {
    THROTTLE_FREE_FAILURES = 3,
    THROTTLE_PAUSE_MIN_US = 100 * 1000,
    THROTTLE_PAUSE_MAX_US = 5 * 1000 * 1000,
    THROTTLE_MEMORY_US = 15 * 60 * 1000 * 1000, /* without a failure, until a pair is forgotten */
    THROTTLE_PAIRS_MAX = 16384,                 /* the pair that failed longest ago makes room */
};

struct throttle;

struct throttle *throttle_new(struct env *env);
void             throttle_free(struct throttle *t);

uint64_t throttle_pair(const struct throttle *t, const char *peer, slice name);

/* Wait until the pair may guess. The guess counts as a failure until throttle_forgive(). CANCELLED.
 * TOO_MANY_CONNECTIONS: its turn would come after the deadline. */
status MAY_YIELD throttle_take_turn(struct throttle *t, uint64_t pair, uint64_t deadline_us)
    MUST_CHECK;
/* The guess was right. */
void throttle_forgive(struct throttle *t, uint64_t pair);

#endif
