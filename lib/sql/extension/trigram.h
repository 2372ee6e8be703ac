/* lib/sql/extension/trigram.h: the trigrams of pg_trgm. A text falls into words of letters and
 * digits. Each word, in lower case, with two blanks before it and one behind, gives every three
 * characters in a row. */
#ifndef LINERA_SQL_EXTENSION_TRIGRAM_H
#define LINERA_SQL_EXTENSION_TRIGRAM_H

#include "sql/context.h"

/* A trigram is three code points of 21 bits, the first one highest. Sorted, each once. */
struct trigrams {
    uint64_t *at;
    size_t    count, capacity;
};

status MAY_YIELD trigrams_of_text(struct sql_context *c, struct arena *a, slice text,
                                  struct trigrams *out) MUST_CHECK;
/* Trigrams that every text has which matches the pattern of LIKE or ILIKE (with \ as its escape).
 * There may be none: then any text may match. */
status MAY_YIELD trigrams_of_pattern(struct sql_context *c, struct arena *a, slice pattern,
                                     struct trigrams *out) MUST_CHECK;

enum trigram_measure {
    SIMILARITY_OF_TEXTS,       /* % */
    SIMILARITY_TO_EXTENT,      /* <% and %> */
    SIMILARITY_TO_WHOLE_WORDS, /* <<% and %>> */
};

/* The session's threshold. By each measure a match has at least that share of the trigrams of the
 * text that is searched for. */
status trigram_threshold(struct sql_context *c, struct arena *a, enum trigram_measure measure,
                         double *out) MUST_CHECK;

#endif
