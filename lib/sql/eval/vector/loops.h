/* lib/sql/eval/vector/loops.h: what loops over typed vectors are written with. */
#ifndef LINERA_SQL_EVAL_VECTOR_LOOPS_H
#define LINERA_SQL_EVAL_VECTOR_LOOPS_H

#include "sql/eval/vector/vector.h"

/* An array with an element for each row of the batch, not zeroed. */
#define VECTOR_ARRAY(a, type, live) ((type *)arena_alloc((a), (live).size * sizeof(type)))

/* Run a statement for each live row. It is compiled twice, with and without a selection. */
#define FOR_LIVE(live, row, ...)                                                                   \
    do {                                                                                           \
        const uint16_t *const row##_selected = (live).selected;                                    \
        const size_t          row##_count = (live).count;                                          \
                                                                                                   \
        if (row##_selected == NULL) {                                                              \
            for (size_t row = 0; row < row##_count; row++) {                                       \
                __VA_ARGS__;                                                                       \
            }                                                                                      \
        } else {                                                                                   \
            for (size_t row##_at = 0; row##_at < row##_count; row##_at++) {                        \
                const size_t row = row##_selected[row##_at];                                       \
                                                                                                   \
                __VA_ARGS__;                                                                       \
            }                                                                                      \
        }                                                                                          \
    } while (0)

#endif
