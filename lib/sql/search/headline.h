/* lib/sql/search/headline.h: the part of a text that shows best why it matches, with the words of
 * the query marked. */
#ifndef LINERA_SQL_SEARCH_HEADLINE_H
#define LINERA_SQL_SEARCH_HEADLINE_H

#include "sql/search/analyser.h"

struct headliner {
    struct ts_analyser analyser;
    struct tsquery     query;
    int64_t            words_min, words_max, fragments_max;
    int64_t            short_word; /* a headline avoids ending in a word of at most so many bytes */
    bool               shows_all;
    slice              start, stop, delimiter;
};

/* From the arguments of ts_headline(): [configuration,] document, query [, options]. *document is the
 * one among them. The caller zeroes *h before, and ends h->analyser. */
status MAY_YIELD headliner_init(struct headliner *h, struct fn_call *call, const datum *args,
                                slice *document) MUST_CHECK;
/* Append the headline of a text. */
status MAY_YIELD headliner_put(struct headliner *h, slice text, struct buf *out) MUST_CHECK;

static inline void headliner_scoped_end(struct headliner *h)
{
    ts_analyser_deinit(&h->analyser);
}

#endif
