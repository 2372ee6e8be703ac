/* Lloyd's algorithm, seeded by k-means++. Many clusters are first found by dividing the points
 * recursively, and then refined together: each point is compared only with the centroids that are
 * near its own.
 *
 * Outliers are clustered separately. Otherwise they would take all seeds, and pull the centroids
 * away from the other points. */
#include "sql/table/vector/kmeans.h"

#include "base/sort.h"
#include "env/env.h"
#include "sql/extension/vector/kernels.h"
#include "sql/table/vector/ranking.h"

enum { DIRECT_MAX = 32, BRANCHES = 16, NEIGHBORS = 48, ROUNDS = 6, REFINEMENTS = 3 };
enum { PIVOTS = 15, OUTLIER_FACTOR = 64 /* of squared distances */, GROUPS_MAX = 4 };

struct problem {
    struct sql_context        *c;
    const struct vector_space *space;
    const float *const        *points;
};

/* A division of some of the points. */
struct division {
    struct arena   *arena;
    size_t         *members; /* the clusters point into this */
    size_t          member_count;
    struct cluster *clusters;
    size_t          count, capacity;
};

static float distance(const struct problem *p, const float *x, const float *y)
{
    return vector_kernel_l2_squared(x, y, p->space->size);
}

static void add_block(float *restrict sum, const float *restrict x, float weight)
{
    for (size_t i = 0; i < POINT_BLOCK; i++)
        sum[i] += weight * x[i];
}

/* With the length 1 in a spherical space. */
static void points_centroid(const struct vector_space *s, const float *const *points,
                            const size_t *members, size_t count, float *out)
{
    memset(out, 0, s->size * sizeof *out);
    for (size_t i = 0; i < count; i++)
        for (size_t at = 0; at < s->size; at += POINT_BLOCK)
            add_block(out + at, points[members[i]] + at, 1 / (float)count);
    if (s->is_spherical)
        (void)point_normalize(out, s->size);
}

static void add_cluster(const struct problem *p, struct division *d, struct cluster k)
{
    size_t size = p->space->size * sizeof(float);

    k.centroid = memcpy(arena_alloc(d->arena, size), k.centroid, size);
    ARENA_GROW(d->arena, d->clusters, d->count, d->capacity);
    d->clusters[d->count++] = k;
}

/* Each further seed is a point, drawn in proportion to its squared distance from the seeds. */
static status seed(const struct problem *p, struct division *d, size_t wanted)
{
    float *nearest = ARENA_ARRAY(d->arena, float, d->member_count);
    float *point = ARENA_ARRAY(d->arena, float, p->space->size);
    size_t next = env_rand_below(p->c->env, d->member_count);

    ASSERT(d->count == 0);
    for (;;) {
        double total = 0;

        memcpy(point, p->points[d->members[next]], p->space->size * sizeof *point);
        add_cluster(p, d, (struct cluster){point, d->members, d->count == 0 ? d->member_count : 0});
        if (d->count >= wanted)
            return STATUS_OK;
        for (size_t i = 0; i < d->member_count; i++) {
            float own = distance(p, point, p->points[d->members[i]]);

            nearest[i] = d->count == 1 ? own : MIN(nearest[i], own);
            total += nearest[i];
            TRY_RETURN(sql_maybe_yield(p->c));
        }
        if (!(total > 0))
            return STATUS_OK;
        total *= (double)env_rand_below(p->c->env, UINT32_MAX) / UINT32_MAX;
        for (next = 0; next + 1 < d->member_count && total >= nearest[next]; next++)
            total -= nearest[next];
    }
}

static struct ranked *neighbors_of(const struct problem *p, const struct division *d,
                                   const struct cluster *k, struct arena *a, size_t *count)
{
    struct shortlist near = shortlist_make(a, NEIGHBORS);

    for (size_t i = 0; i < d->count; i++)
        (void)shortlist_offer(&near, distance(p, k->centroid, d->clusters[i].centroid), i);
    return shortlist_finish(&near, count);
}

/* Order the members by their new clusters, and drop the empty clusters. */
static void regroup(struct division *d, struct arena *a, const size_t *chosen)
{
    size_t *before = memcpy(ARENA_ARRAY(a, size_t, d->member_count), d->members,
                            d->member_count * sizeof *before);
    size_t *next = d->members, kept = 0;

    for (size_t k = 0; k < d->count; k++)
        d->clusters[k].member_count = 0;
    for (size_t i = 0; i < d->member_count; i++)
        d->clusters[chosen[i]].member_count++;
    for (struct cluster *k = d->clusters; k < d->clusters + d->count; k++) {
        k->members = next;
        next += k->member_count;
        k->member_count = 0;
    }
    for (size_t i = 0; i < d->member_count; i++) {
        struct cluster *k = &d->clusters[chosen[i]];

        k->members[k->member_count++] = before[i];
    }
    for (size_t k = 0; k < d->count; k++)
        if (d->clusters[k].member_count > 0)
            d->clusters[kept++] = d->clusters[k];
    d->count = kept;
}

static status lloyd_round(const struct problem *p, struct division *d)
{
    SCOPED(arena) struct arena *a = arena_new(arena_heap(d->arena), arena_account(d->arena));
    size_t                     *chosen = ARENA_ARRAY(a, size_t, d->member_count);

    for (const struct cluster *k = d->clusters; k < d->clusters + d->count; k++) {
        size_t               count;
        const struct ranked *near = neighbors_of(p, d, k, a, &count);

        for (const size_t *m = k->members; m < k->members + k->member_count; m++) {
            float least = INFINITY;

            for (size_t i = 0; i < count; i++) {
                float own = distance(p, p->points[*m], d->clusters[near[i].id].centroid);

                chosen[m - d->members] = own < least ? near[i].id : chosen[m - d->members];
                least = MIN(least, own);
            }
            TRY_RETURN(sql_maybe_yield(p->c));
        }
    }
    regroup(d, a, chosen);
    for (struct cluster *k = d->clusters; k < d->clusters + d->count; k++) {
        points_centroid(p->space, p->points, k->members, k->member_count, k->centroid);
        TRY_RETURN(sql_maybe_yield(p->c));
    }
    return STATUS_OK;
}

/* Add about `wanted` clusters of these members to `all`. */
static status divide(const struct problem *p, size_t *members, size_t count, size_t wanted,
                     struct division *all)
{
    SCOPED(arena) struct arena *a = arena_new(arena_heap(all->arena), arena_account(all->arena));
    struct division             d = {.arena = a, .members = members, .member_count = count};

    TRY_RETURN(sql_check_stack(p->c));
    TRY_RETURN(seed(p, &d, wanted <= DIRECT_MAX ? wanted : BRANCHES));
    for (size_t round = 0; round < (d.count > 1 ? ROUNDS : 1); round++)
        TRY_RETURN(lloyd_round(p, &d));
    for (const struct cluster *k = d.clusters; k < d.clusters + d.count; k++) {
        size_t share = (wanted * k->member_count + count / 2) / count;

        if (wanted <= DIRECT_MAX || d.count == 1 || share < 2)
            add_cluster(p, all, *k);
        else
            TRY_RETURN(divide(p, k->members, k->member_count, MIN(share, wanted * 3 / 4), all));
    }
    return STATUS_OK;
}

/* Add about `wanted` clusters of the members to `out`, whose other clusters stay apart. */
static status cluster_group(const struct problem *p, size_t *members, size_t count, size_t wanted,
                            struct division *out)
{
    struct division d = {.arena = out->arena, .members = members, .member_count = count};

    TRY_RETURN(divide(p, members, count, wanted, &d));
    for (size_t round = 0; wanted > DIRECT_MAX && round < REFINEMENTS; round++)
        TRY_RETURN(lloyd_round(p, &d));
    for (size_t i = 0; i < d.count; i++) {
        ARENA_GROW(out->arena, out->clusters, out->count, out->capacity);
        out->clusters[out->count++] = d.clusters[i];
    }
    return STATUS_OK;
}

/* ---- outliers ---- */

static int compare_floats(const void *a, const void *b, UNUSED void *ctx)
{
    float x = *(const float *)a, y = *(const float *)b;

    return (x > y) - (x < y);
}

static float median(float *values, size_t count)
{
    sort_stable(NULL, values, count, sizeof *values, compare_floats, NULL);
    return values[count / 2];
}

/* Move the members that are far from most others to the end, and return the number of the rest,
 * which is not 0. The reference is the most central of a few points. */
static size_t separate_outliers(const struct problem *p, size_t *members, size_t count)
{
    size_t       pivots = MIN(count, (size_t)PIVOTS), kept = 0;
    const float *center = p->points[members[0]];
    float        radius = INFINITY, distances[PIVOTS];

    for (size_t i = 0; i < pivots; i++) {
        const float *pivot = p->points[members[i * count / pivots]];

        for (size_t k = 0; k < pivots; k++)
            distances[k] = distance(p, pivot, p->points[members[k * count / pivots]]);
        float own = median(distances, pivots);

        center = own < radius ? pivot : center;
        radius = MIN(radius, own);
    }
    for (size_t i = 0; i < count; i++) {
        size_t member = members[i];

        if (distance(p, center, p->points[member]) > OUTLIER_FACTOR * radius)
            continue;
        members[i] = members[kept];
        members[kept++] = member;
    }
    ASSERT(kept > 0);
    return kept;
}

static size_t *all_members(struct arena *a, size_t count)
{
    size_t *members = ARENA_ARRAY(a, size_t, count);

    for (size_t i = 0; i < count; i++)
        members[i] = i;
    return members;
}

void points_center(const struct vector_space *s, struct arena *a, const float *const *points,
                   size_t count, float *out)
{
    size_t *members = all_members(a, count);

    ASSERT(count > 0);
    count = separate_outliers(&(struct problem){NULL, s, points}, members, count);
    points_centroid(s, points, members, count, out);
}

/* The clusters are consecutive parts of `members`. */
static bool is_partition(const struct division *d, const size_t *members, size_t count)
{
    size_t at = 0;

    for (const struct cluster *k = d->clusters; k < d->clusters + d->count; k++) {
        if (k->member_count == 0 || k->members != members + at)
            return false;
        at += k->member_count;
    }
    return at == count;
}

status kmeans(struct sql_context *c, struct arena *a, const struct vector_space *s,
              const float *const *points, size_t count, size_t wanted, struct cluster **out,
              size_t *out_count)
{
    struct problem  p = {c, s, points};
    struct division all = {.arena = a};
    size_t         *members = all_members(a, count);

    ASSERT(count > 0);
    ASSERT(wanted > 0);
    for (size_t at = 0, group = 1, size; at < count; at += size, group++) {
        size = group < GROUPS_MAX ? separate_outliers(&p, members + at, count - at) : count - at;
        TRY_RETURN(cluster_group(&p, members + at, size,
                                 MAX((wanted * size + count / 2) / count, (size_t)1), &all));
    }
    ASSERT(is_partition(&all, members, count));
    *out = all.clusters;
    *out_count = all.count;
    return STATUS_OK;
}
