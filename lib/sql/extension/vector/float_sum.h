/* lib/sql/extension/vector/float_sum.h: a sum of floats without rounding errors (a Kulisch
 * accumulator). Its value does not depend on the order of the additions. */
#ifndef LINERA_SQL_EXTENSION_VECTOR_FLOAT_SUM_H
#define LINERA_SQL_EXTENSION_VECTOR_FLOAT_SUM_H

#include <stdint.h>

enum { FLOAT_SUM_WORDS = 5 };

/* A multiple of 2^-149 in two's complement, low word first. All zero bytes are the sum 0. A float
 * needs 277 bits, so there is space for 2^42 terms. */
struct float_sum {
    uint64_t words[FLOAT_SUM_WORDS];
};

/* `term` must be finite. */
void   float_sum_add(struct float_sum *s, float term);
void   float_sum_merge(struct float_sum *s, const struct float_sum *other);
/* The sum, rounded to odd. So a cast to float rounds as if it had the exact sum. */
double float_sum_value(const struct float_sum *s);

#endif
