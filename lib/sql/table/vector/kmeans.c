/* Lloyd's algorithm, seeded by k-means++. Many clusters are first found by dividing the points
 * recursively, and then refined together: each point is compared only with the centroids that are
 * near its own. */
#include "sql/table/vector/kmeans.h"

#include "env/env.h"
#include "sql/extension/vector/kernels.h"
#include "sql/table/vector/ranking.h"

enum { DIRECT_MAX = 32, BRANCHES = 16, NEIGHBORS = 48, ROUNDS = 6, REFINEMENTS = 3 };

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

void points_centroid(const struct vector_space *s, const float *const *points,
                     const size_t *members, size_t count, float *out)
{
    memset(out, 0, s->size * sizeof *out);
    for (size_t i = 0; i < count; i++)
        for (size_t at = 0; at < s->size; at += POINT_BLOCK)
            add_block(out + at, points[members != NULL ? members[i] : i] + at, 1 / (float)count);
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

status kmeans(struct sql_context *c, struct arena *a, const struct vector_space *s,
              const float *const *points, size_t count, size_t wanted, struct cluster **out,
              size_t *out_count)
{
    struct problem  p = {c, s, points};
    struct division all = {
        .arena = a, .members = ARENA_ARRAY(a, size_t, count), .member_count = count};

    for (size_t i = 0; i < count; i++)
        all.members[i] = i;
    TRY_RETURN(divide(&p, all.members, count, wanted, &all));
    for (size_t round = 0; wanted > DIRECT_MAX && round < REFINEMENTS; round++)
        TRY_RETURN(lloyd_round(&p, &all));
    *out = all.clusters;
    *out_count = all.count;
    return STATUS_OK;
}
