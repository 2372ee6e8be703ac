/* lib/sql/eval/vector/loops.h: macros and helpers for writing loops over typed vectors. */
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

/* FOR_LIVE for a statement that reads a scattered `address`, which is prefetched some rows
 * earlier. A CPU drops prefetches if they all come at once. */
#define FOR_LIVE_PREFETCHING(live, row, address, ...)                                              \
    do {                                                                                           \
        const struct live_rows row##_live = (live);                                                \
                                                                                                   \
        for (size_t row##_at = 0; row##_at < row##_live.count + PREFETCH_DISTANCE; row##_at++) {   \
            if (row##_at < row##_live.count) {                                                     \
                const size_t row = live_row(row##_live, row##_at);                                 \
                                                                                                   \
                PREFETCH(address);                                                                 \
            }                                                                                      \
            if (row##_at >= PREFETCH_DISTANCE) {                                                   \
                const size_t row = live_row(row##_live, row##_at - PREFETCH_DISTANCE);             \
                                                                                                   \
                __VA_ARGS__;                                                                       \
            }                                                                                      \
        }                                                                                          \
    } while (0)
enum { PREFETCH_DISTANCE = 24 };

/* Set `result` to the live rows that pass a test, without branching. */
#define SELECT_LIVE(result, live, a, row, ...)                                                     \
    do {                                                                                           \
        uint16_t *const row##_kept = arena_alloc((a), (live).count * sizeof(uint16_t));            \
        size_t          row##_found = 0;                                                           \
                                                                                                   \
        FOR_LIVE(live, row, {                                                                      \
            row##_kept[row##_found] = (uint16_t)row;                                               \
            row##_found += (__VA_ARGS__) ? 1 : 0;                                                  \
        });                                                                                        \
        (result) = rows_among((live), row##_kept, row##_found);                                    \
    } while (0)

/* A subset of `count` live rows. If that is all of them, a batch without a selection stays without
 * one. */
static inline struct live_rows rows_among(struct live_rows live, const uint16_t *rows, size_t count)
{
    return count == live.count ? live : (struct live_rows){live.size, count, rows};
}

static inline struct live_rows no_rows(struct live_rows live)
{
    return (struct live_rows){.size = live.size};
}

/* The live rows that are null, or those that are not. `nulls` may be NULL. */
struct live_rows rows_by_null(struct live_rows live, const bool *nulls, bool null, struct arena *a);

/* The number of leading rows that a dense loop, which ignores the selection, should compute. 0: too
 * few of them are live. */
static inline size_t dense_count(struct live_rows live)
{
    if (live.selected == NULL)
        return live.count;
    return live.count * 4 >= live.size ? live.size : 0;
}

#endif
