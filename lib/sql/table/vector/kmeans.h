/* lib/sql/table/vector/kmeans.h: clusters points in memory. */
#ifndef LINERA_SQL_TABLE_VECTOR_KMEANS_H
#define LINERA_SQL_TABLE_VECTOR_KMEANS_H

#include "sql/table/vector/space.h"

struct cluster {
    float  *centroid; /* of exactly its members */
    size_t *members;  /* positions of points */
    size_t  member_count;
};

/* Divide `count` points, at least one, into about `wanted` clusters. None is empty, so identical
 * points give one. The result is in `a`. The time is about linear in `count`, plus quadratic in
 * `wanted`. */
status MAY_YIELD kmeans(struct sql_context *c, struct arena *a, const struct vector_space *s,
                        const float *const *points, size_t count, size_t wanted,
                        struct cluster **out, size_t *out_count) MUST_CHECK;

/* The centroid of the points, without their outliers. It depends on nothing random. `a` is scratch
 * space. */
void points_center(const struct vector_space *s, struct arena *a, const float *const *points,
                   size_t count, float *out);

#endif
