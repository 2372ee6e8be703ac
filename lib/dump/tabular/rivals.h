/* lib/dump/tabular/rivals.h: the code pages that a guessed one may have been mistaken for. They agree
 * on most letters, so only a word in which they differ lets a person check the guess. */
#ifndef LINERA_DUMP_TABULAR_RIVALS_H
#define LINERA_DUMP_TABULAR_RIVALS_H

#include "base/arena.h"
#include "base/buf.h"

enum { RIVALS_MAX = 8 };

/* Zeroes: the guess has no rivals. */
struct rivals {
    const char *guess;
    struct rival {
        const char *name;
        struct buf  as_guessed, as_rival; /* the first word that differs, in UTF-8; or empty */
    } list[RIVALS_MAX];
    size_t count;
    uint8_t
        differs[128]; /* for each non-ASCII byte, a bit for each rival that still lacks a word */
};

/* `guess` is borrowed. */
void rivals_init(struct rivals *r, const char *guess);
void rivals_deinit(struct rivals *r);

/* Search the next bytes of the file for words that differ. */
void rivals_scan(struct rivals *r, slice bytes);

/* A word that a rival reads differently, as guessed; NULL: they agree on all text so far. */
const char *rivals_example(const struct rivals *r);
/* Append a line for each different reading. */
void        rivals_report(const struct rivals *r, struct arena *a, struct buf *notes);

#endif
