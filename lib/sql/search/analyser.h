/* lib/sql/search/analyser.h: from tokens to lexemes, by the dictionaries of a configuration. */
#ifndef LINERA_SQL_SEARCH_ANALYSER_H
#define LINERA_SQL_SEARCH_ANALYSER_H

#include "sql/func/function.h"
#include "sql/search/objects.h"
#include "sql/search/query_syntax.h"

/* A dictionary with its options read. */
struct ts_dictionary {
    uint32_t                 oid, template;
    const struct stop_words *stop_words; /* NULL: none */
    const char              *language;   /* of the stemmer; NULL: none */
    bool                     passes_on;  /* it knows its stop words only */
    struct sb_stemmer       *stemmer;    /* made on demand, freed by ts_analyser_deinit() */
};

/* INVALID_PARAMETER_VALUE, UNDEFINED_OBJECT or CONFIG_ERROR: the options do not suit the template. */
status ts_dictionary_read(struct arena *a, const struct named_desc *n, struct ts_dictionary *out)
    MUST_CHECK;

struct ts_analyser {
    struct sql_context *context;
    struct ts_config   *config; /* the call site's */
    struct buf          lexeme, filtered;
};

/* Begin a call with a configuration or, if `kind` says so, with one dictionary for all tokens. Uses
 * call->state. A zeroed analyser may be given to ts_analyser_deinit(). */
status MAY_YIELD ts_analyser_init(struct ts_analyser *z, struct fn_call *call,
                                  enum object_kind kind, uint32_t oid) MUST_CHECK;
/* With the configuration of the first argument, which *args then skips; if that is not a regconfig,
 * with the session's. */
status MAY_YIELD ts_analyser_for_call(struct ts_analyser *z, struct fn_call *call,
                                      const datum **args) MUST_CHECK;
void             ts_analyser_deinit(struct ts_analyser *z);

static inline void ts_analyser_scoped_end(struct ts_analyser *z)
{
    ts_analyser_deinit(z);
}

/* What a token means. */
struct ts_word {
    uint32_t dictionary; /* that knew it; 0: none did, and the token takes no position */
    slice    lexeme;     /* empty for a stop word; lives until the next token */
};

/* With `stops_at_filter`, a dictionary that only changes the token for the next one counts as
 * knowing it. */
status           ts_analyse(struct ts_analyser *z, struct ts_token token, bool stops_at_filter,
                            struct ts_word *out) MUST_CHECK;
/* The dictionary at a position in the list of a token type; 0 behind the last. */
uint32_t         ts_analyser_dictionary(const struct ts_analyser *z, enum ts_token_type type,
                                        size_t position);
/* The next token that is not too long for a lexeme. STATUS_NO_DATA behind the last. */
status MAY_YIELD ts_next_token(struct ts_analyser *z, struct ts_parser *p, struct ts_token *out)
    MUST_CHECK;
/* Pass the words of a text to `sink`. `analyser` is a struct ts_analyser. */
status MAY_YIELD ts_split(void *analyser, slice text, word_sink *sink, void *arg) MUST_CHECK;

/* Makes a tsvector of one or more texts. */
struct ts_indexer {
    struct ts_analyser     *analyser;
    struct tsvector_builder vector;
    unsigned                position;
    bool                    has_added; /* a lexeme of the current text */
};

void             ts_indexer_init(struct ts_indexer *x, struct ts_analyser *z, struct arena *a);
/* Leaves a gap behind the text, so that no phrase reaches into the next one. */
status MAY_YIELD ts_indexer_add(struct ts_indexer *x, slice text) MUST_CHECK;

#endif
