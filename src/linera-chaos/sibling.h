/* src/linera-chaos/sibling.h: running the project's other programs. For any thread. */
#ifndef LINERA_CHAOS_SIBLING_H
#define LINERA_CHAOS_SIBLING_H

#include "base/arena.h"
#include "base/buf.h"

#define WORDS(...) ((const char *const[]){__VA_ARGS__, NULL})

/* The program beside this one; else `name`, for PATH. */
const char *sibling_path(struct arena *a, const char *name);

/* Run words[0], a sibling or a path, and wait three minutes at most. An interrupt from the terminal does not reach it. Its standard output
 * replaces *out, which may be NULL. An error has what it has printed. CORRUPT: it has found a violation, exit 5. TIMED_OUT. SYSTEM_ERROR. */
status sibling_run(const char *const *words, struct buf *out) MUST_CHECK;

#endif
