/* lib/sql/types/array_edit.h: slices of arrays, and arrays with an element or a slice replaced.
 * The arguments stay as they are; results live in `a`. */
#ifndef LINERA_SQL_TYPES_ARRAY_EDIT_H
#define LINERA_SQL_TYPES_ARRAY_EDIT_H

#include "sql/types/array.h"

/* a[lower:upper]... for the first `count` dimensions. A bound that is left out is the array's. */
struct array_bounds {
    size_t  count;
    int32_t lower[ARRAY_DIMENSIONS_MAX], upper[ARRAY_DIMENSIONS_MAX];
    bool    has_lower[ARRAY_DIMENSIONS_MAX], has_upper[ARRAY_DIMENSIONS_MAX];
};

/* The part of the array within the bounds; all its lower bounds are 1. */
status array_get_slice(struct arena *a, slice packed, const struct array_bounds *bounds, slice *out)
    MUST_CHECK;

/* An empty array takes the shape of the subscripts. An array of one dimension grows, and nulls
 * fill the gap. Otherwise 2202E when the subscripts are outside, or not as many as the dimensions.
 */
status array_set_element(struct arena *a, slice packed, const int32_t *subscripts, size_t count,
                         datum v, bool null, slice *out) MUST_CHECK;
/* The same for a slice, which takes the first elements of the array `source`, whatever its shape;
 * 2202E when it has too few. */
status array_set_slice(struct arena *a, slice packed, const struct array_bounds *bounds,
                       slice source, slice *out) MUST_CHECK;

/* Only what says the shape: array_open() takes it, and array_next() finds no element. */
slice array_head(struct arena *a, const struct array_view *shape);

#endif
