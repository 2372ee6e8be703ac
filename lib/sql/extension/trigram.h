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

/* The last characters of the word that is being read. Zeroed: nothing is known of them. */
struct trigram_window {
    uint64_t characters; /* two at most */
    unsigned known;      /* how many */
    bool     is_in_word; /* the last one is a letter or digit */
};

/* A character as trigrams have it: in lower case, or a blank if it is no part of a word. */
uint32_t trigram_fold(uint32_t character);
/* Read a folded character. Returns the trigram that it completes, or 0. */
uint64_t trigram_step(struct trigram_window *w, uint32_t folded);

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
