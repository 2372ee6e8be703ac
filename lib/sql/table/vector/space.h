/* lib/sql/table/vector/space.h: maps indexed values to *points*, the float vectors that a vector
 * index clusters and quantizes.
 *
 * A value is converted to floats, normalized if the metric is a cosine, padded with zeros, and
 * rotated. The rotation preserves distances and makes the coordinates nearly Gaussian, which
 * codes.h assumes. Stored entries depend on every bit of a point, so the mapping is part of the
 * format, and is the same on all machines. */
#ifndef LINERA_SQL_TABLE_VECTOR_SPACE_H
#define LINERA_SQL_TABLE_VECTOR_SPACE_H

#include "sql/table/table.h"

enum {
    INDEXED_DIMENSIONS_MAX = 4096, /* of vector and halfvec; the other types are hashed to fewer */
    POINT_BLOCK = 32,              /* the size of a point is a multiple of this */
};

struct vector_space {
    uint32_t type;         /* vector, halfvec, sparsevec or bit */
    size_t   dimensions;   /* of a value */
    size_t   size;         /* floats in a point */
    unsigned bits;         /* per coordinate, in the code of a row */
    bool     is_product;   /* the metric is the inner product */
    bool     is_spherical; /* points and centroids have the length 1 */
    bool     is_loose;     /* distances of points only correlate with those of the values */
    /* The nearest rows are not in the leaves with the nearest centroids, because long sparse vectors
     * are almost orthogonal, or because the values are hashed. So searches are exact, unless the user forbids a sequential scan. */
    bool     is_unsearchable;
};

/* The space of the part of a vector index. Fails as CREATE INDEX does, if the part has no declared
 * number of dimensions, or too many. */
status vector_space_of(const struct table_desc *t, const struct index_layout *ix,
                       struct vector_space *out) MUST_CHECK;

/* The name of the distance operator that such a part serves. */
const char *vector_operator_name(const struct layout_part *p);

/* Write s->size floats. False: the value has no point, because it has other dimensions, or its
 * cosine is undefined. */
bool vector_to_point(const struct vector_space *s, datum value, float *out);

/* Scale a point to the length 1. False: it is zero. */
bool point_normalize(float *point, size_t size);

#endif
