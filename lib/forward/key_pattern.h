/* lib/forward/key_pattern.h: predicts a key of a transaction from the values in its first statement:
 * its parameters, or else its literals. A *key pattern* is an index, and the position of the value
 * that becomes the index's first column, such as a tenant's id.
 *
 * Patterns are learned by comparing the values with a key that the transaction went on to use. So
 * they need no plan, and also work for routines. Integers, UUIDs and strings are recognized. All
 * results are hints. */
#ifndef LINERA_FORWARD_KEY_PATTERN_H
#define LINERA_FORWARD_KEY_PATTERN_H

#include "base/buf.h"
#include "base/keyenc.h"

enum { KEY_PATTERN_PREFIX_MAX = 24 };

/* Initially zeroed. */
struct key_pattern {
    char             prefix[KEY_PATTERN_PREFIX_MAX]; /* of the index */
    size_t           prefix_size;
    enum keyenc_kind kind;
    uint32_t         positions;    /* a bit for each value that has matched every time */
    bool             is_confirmed; /* by a second transaction */
};

/* Append the first short values of a statement to `out`, in the form that the other functions take.
 * `bind` is the body of a Bind message after its two names, and may be malformed. */
void key_values_of_text(slice text, struct buf *out);
void key_values_of_bind(slice bind, struct buf *out);

/* A transaction with these values has used `key`. A pattern that this contradicts starts over.
 * Without values, nothing is learned. */
void key_pattern_learn(struct key_pattern *p, struct heap *heap, slice values, slice key);
/* Append the prefix of the predicted key to `out`. False: there is no prediction. */
bool key_pattern_apply(const struct key_pattern *p, slice values, struct buf *out);

#endif
