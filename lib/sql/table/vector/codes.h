/* lib/sql/table/vector/codes.h: quantizes a point relative to a nearby centroid, and estimates
 * distances from the result, as in RaBitQ (Gao and Long, 2024) with uniform levels.
 *
 *     code = squared length of the residual, float32 | factor, float32 | levels
 *
 * The residual, point minus centroid, is approximately factor * (level - middle level). The factor
 * makes inner products unbiased. Levels come in blocks of 32 bytes: byte i of a block has the
 * coordinates i, 32 + i, 64 + i and so on, from its lowest bits. Floats are little-endian. Codes
 * and estimates are the same on all machines. */
#ifndef LINERA_SQL_TABLE_VECTOR_CODES_H
#define LINERA_SQL_TABLE_VECTOR_CODES_H

#include "base/arena.h"

enum { CENTROID_BITS = 7 }; /* one level per byte; the other widths are 1, 2 and 4 */

struct code_format {
    size_t   size; /* floats in a point; a multiple of 32 */
    unsigned bits; /* per level */
};

/* In bytes. */
size_t code_size(struct code_format f);
void   code_encode(struct code_format f, const float *point, const float *centroid, char *out);
/* For CENTROID_BITS. Encoding the result again loses nothing more. */
void   code_decode(struct code_format f, const char *code, const float *centroid, float *out);
/* The squared distance of the point from its centroid. */
float  code_residual(const char *code);

/* The levels of `count` codes, each `stride` bytes after the one before. */
struct level_run {
    const uint8_t *levels;
    size_t         stride, count, blocks;
    unsigned       bits;
};
/* The inner product of each with a query. */
typedef void      level_product_fn(const struct level_run *run, const int8_t *query, int32_t *out);
/* The variants that this CPU supports: first the portable one, last the fastest. Returns NULL past
 * the end. */
level_product_fn *level_product_at(size_t position);

/* A query, prepared for the codes of one centroid. */
struct estimator {
    struct code_format format;
    const float       *query;
    bool               is_product;
    float              offset; /* the distance of the centroid */
    float              scale, bias;
    size_t             blocks;
    int8_t            *levels;
    level_product_fn  *product;
};

/* The distance is the squared Euclidean one, or the negative inner product. `query` is borrowed. */
void  estimator_init(struct estimator *e, struct arena *a, struct code_format f, const float *query,
                     bool is_product);
/* Call before the first code of each centroid, which is not kept. */
void  estimator_center(struct estimator *e, const float *centroid);
/* For CENTROID_BITS: until the next centroid, the estimates are almost certain lower bounds. */
void  estimator_subtract_error(struct estimator *e);
/* Never NaN, even for a damaged code. */
float estimator_distance(const struct estimator *e, const char *code);
/* The same for codes that are `stride` bytes apart. */
enum { ESTIMATES_MAX = 64 };
void estimator_distances(const struct estimator *e, const char *codes, size_t stride, size_t count,
                         float *out);

#endif
