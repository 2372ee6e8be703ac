/* Chooses the join order of an inner-join group. Its items are relations, or outer joins as a
 * whole. In a small group, the right side of a left, semi- or anti-join is an item too: it can join
 * any set that has the relations of its conditions.
 *
 * The search is exhaustive, by dynamic programming over the splits that a condition connects, if
 * there are at most STEPS_MAX of them.
 *
 * A larger group is done in parts, as in iterative dynamic programming (Kossmann and Stocker 2000).
 * The pair with the fewest result rows is joined tentatively, until a set would exceed the size of
 * a part. The best order for the larger half is then searched, and that half becomes one item. So
 * each part is joined optimally, and the number of splits grows linearly with the number of
 * items. */
#include <string.h>

#include "base/assert.h"
#include "sql/plan/join/joins_internal.h"

enum {
    SEARCH_ITEMS_MAX = 12, /* a table of all their subsets is built */
    PART_ITEMS_MIN = 4,
    STEPS_MAX = 6000, /* splits that are planned; about 10 us each */
};

struct clause {
    struct expr *e;
    uint64_t     rels;
    int class; /* equality_class() */
};

struct search {
    struct level            *lv;
    size_t                   count;
    struct clause           *clauses;
    const struct join_group *group;
};

static void search_init(struct search *s, struct level *lv, const struct join_group *g)
{
    const struct exprs *quals = g->quals;

    s->lv = lv;
    s->group = g;
    s->clauses = ARENA_ARRAY(lv->p->a, struct clause, quals->count);
    for (size_t i = 0; i < quals->count; i++) {
        uint64_t rels = expr_rels(lv, quals->items[i]);

        mem_account_yield(arena_account(lv->p->a));
        if (rels == 0)
            continue; /* evaluated once, above all joins */
        s->clauses[s->count++] = (struct clause){
            .e = quals->items[i], .rels = rels, .class = equality_class(lv, quals->items[i])};
    }
}

static bool ties(const struct clause *c, uint64_t l, uint64_t r)
{
    return (c->rels & ~(l | r)) == 0 && (c->rels & ~l) != 0 && (c->rels & ~r) != 0;
}

/* The conditions that can be evaluated once l and r are joined. One equality per equivalence class
 * is enough: within l, and within r, the members are equal already. */
static struct exprs clauses_between(const struct search *s, uint64_t l, uint64_t r)
{
    struct exprs out = {0};
    int          classes[32];
    size_t       class_count = 0;

    for (size_t i = 0; i < s->count; i++) {
        const struct clause *c = &s->clauses[i];
        size_t               k = 0;

        if (!ties(c, l, r))
            continue;
        while (k < class_count && classes[k] != c->class)
            k++;
        if (c->class != 0 && k < class_count)
            continue;
        if (c->class != 0 && class_count < ARRAY_LEN(classes))
            classes[class_count++] = c->class;
        exprs_add(s->lv->p->a, &out, c->e);
    }
    return out;
}

/* The left, semi- or anti-join whose right side these relations are; NULL: none. */
static const struct movable_join *movable_of(const struct search *s, uint64_t rels)
{
    for (size_t i = 0; i < s->group->movable_count; i++)
        if (s->group->movables[i].node->right->rels == rels)
            return &s->group->movables[i];
    return NULL;
}

static bool is_connected(const struct search *s, uint64_t l, uint64_t r)
{
    const struct movable_join *of_l = movable_of(s, l), *of_r = movable_of(s, r);

    if (of_l != NULL && of_r != NULL)
        return false;
    if (of_l != NULL || of_r != NULL)
        return of_r != NULL ? (of_r->needs & ~l) == 0 : (of_l->needs & ~r) == 0;
    for (size_t i = 0; i < s->count; i++) {
        if (ties(&s->clauses[i], l, r))
            return true;
    }
    return (lateral_needs(s->lv, l) & r) != 0 || (lateral_needs(s->lv, r) & l) != 0;
}

/* Conditions of the group that read the nullable side filter the join's result. */
static status join_outer(const struct search *s, const struct join_node *n,
                         const struct path_set *l, const struct path_set *r, struct path_set *out)
{
    struct path_set joined = {.rels = out->rels};
    struct exprs    above = {0};

    for (const struct clause *c = s->clauses; c < s->clauses + s->count; c++)
        if ((c->rels & ~out->rels) == 0 && (c->rels & r->rels) != 0)
            exprs_add(s->lv->p->a, &above, c->e);
    if (above.count == 0)
        return add_outer_joins(s->lv, n, l, r, out);
    TRY_RETURN(add_outer_joins(s->lv, n, l, r, &joined));
    apply_rest(s->lv, &above, true, &joined);
    if (out->rows == 0)
        out->rows = joined.rows;
    for (size_t i = 0; i < joined.count; i++)
        path_add(s->lv, out, joined.paths[i]);
    return STATUS_OK;
}

static status join_both_ways(const struct search *s, const struct path_set *l,
                             const struct path_set *r, struct path_set *out)
{
    struct join_args j = {.kind = JOIN_INNER, .left = l, .right = r};

    TRY_RETURN(plan_yield(s->lv->p));
    out->rels = l->rels | r->rels;
    if (movable_of(s, l->rels) != NULL)
        return join_both_ways(s, r, l, out);
    if (movable_of(s, r->rels) != NULL)
        return join_outer(s, movable_of(s, r->rels)->node, l, r, out);
    j.clauses = clauses_between(s, l->rels, r->rels);
    TRY_RETURN(add_joins(s->lv, &j, out));
    j.left = r;
    j.right = l;
    return add_joins(s->lv, &j, out);
}

/* ---- exhaustive search ---- */

/* Indexed by subset of items: its contents, and whether conditions connect it. */
struct sets {
    uint32_t  full;
    uint64_t *rels;
    uint32_t *near; /* items that a condition connects to the set */
    bool     *whole;
};

static void sets_init(struct sets *t, const struct search *s, const struct path_set *items,
                      size_t count)
{
    struct arena *a = s->lv->p->a;

    t->full = (uint32_t)((1u << count) - 1);
    t->rels = ARENA_ARRAY(a, uint64_t, t->full + 1u);
    t->near = ARENA_ARRAY(a, uint32_t, t->full + 1u);
    t->whole = ARENA_ARRAY(a, bool, t->full + 1u);
    for (size_t i = 0; i < count; i++) {
        t->rels[1u << i] = items[i].rels;
        t->whole[1u << i] = true;
        for (size_t k = 0; k < count; k++) {
            if (k != i && is_connected(s, items[i].rels, items[k].rels))
                t->near[1u << i] |= 1u << k;
        }
    }
    for (uint32_t set = 1; set <= t->full; set++) {
        uint32_t lowest = set & -set;

        t->rels[set] = t->rels[lowest] | t->rels[set ^ lowest];
        t->near[set] = t->near[lowest] | t->near[set ^ lowest];
    }
}

/* A condition over three or more items connects only sets that together have all of them. */
static bool sets_connected(const struct sets *t, const struct search *s, uint32_t l, uint32_t r)
{
    return (t->near[l] & r) != 0 || is_connected(s, t->rels[l], t->rels[r]);
}

/* The next part of a split of `set`, each split once; 0 after the last. */
static uint32_t next_part(uint32_t set, uint32_t part)
{
    uint32_t lowest = set & -set;

    do
        part = (part - 1) & set;
    while (part != 0 && (part & lowest) == 0);
    return part;
}

/* How many splits a search would go through; more than `max` are not counted. */
static size_t count_splits(struct sets *t, const struct search *s, size_t max)
{
    size_t splits = 0;

    for (uint32_t set = 1; set <= t->full && splits <= max; set++) {
        for (uint32_t l = next_part(set, set); l != 0 && splits <= max; l = next_part(set, l)) {
            if (!t->whole[l] || !t->whole[set ^ l] || !sets_connected(t, s, l, set ^ l))
                continue;
            t->whole[set] = true;
            splits++;
        }
    }
    return splits;
}

static status search_all(const struct search *s, const struct sets *t, const struct path_set *items,
                         size_t count, struct path_set *out)
{
    struct path_set *table = ARENA_ARRAY(s->lv->p->a, struct path_set, t->full + 1u);

    for (size_t i = 0; i < count; i++)
        table[1u << i] = items[i];
    for (uint32_t set = 1; set <= t->full; set++) {
        for (uint32_t l = next_part(set, set); l != 0; l = next_part(set, l)) {
            uint32_t r = set ^ l;

            if (table[l].count > 0 && table[r].count > 0 && sets_connected(t, s, l, r))
                TRY_RETURN(join_both_ways(s, &table[l], &table[r], &table[set]));
        }
    }
    *out = table[t->full];
    return STATUS_OK;
}

/* ---- the cheapest pair first ---- */

static double pair_rows(const struct search *s, const struct path_set *l, const struct path_set *r)
{
    struct join_args j = {.kind = JOIN_INNER, .left = l, .right = r};

    j.clauses = clauses_between(s, l->rels, r->rels);
    return join_rows(s->lv, &j);
}

struct pair {
    double rows;
    bool   possible, connected;
};

static void pair_look(const struct search *s, const struct path_set *items, size_t l, size_t r,
                      struct pair *out)
{
    out->connected = is_connected(s, items[l].rels, items[r].rels);
    out->possible = out->connected || lateral_needs(s->lv, items[l].rels | items[r].rels) == 0;
    out->rows = out->possible ? pair_rows(s, &items[l], &items[r]) : 0;
}

/* Of `count` items, pairs[l * width + r] for l < r. Connected pairs are preferred. */
static bool best_pair(const struct pair *pairs, size_t width, size_t count, size_t *best_l,
                      size_t *best_r)
{
    const struct pair *best = NULL;

    for (size_t l = 0; l < count; l++) {
        for (size_t r = l + 1; r < count; r++) {
            const struct pair *p = &pairs[l * width + r];

            if (!p->possible || (best != NULL && best->connected && !p->connected))
                continue;
            if (best != NULL && p->connected == best->connected && p->rows >= best->rows)
                continue;
            best = p;
            *best_l = l;
            *best_r = r;
        }
    }
    return best != NULL;
}

/* Item r was removed and item l has changed: recompute the pairs of l, and move the others up. */
static status pairs_update(const struct search *s, struct pair *pairs, size_t width,
                           const struct path_set *items, size_t count, size_t l, size_t r)
{
    for (size_t i = 0; i < count; i++) {
        for (size_t k = i + 1; k < count; k++)
            pairs[i * width + k] = pairs[(i + (i >= r)) * width + k + (k >= r)];
    }
    for (size_t i = 0; i < count; i++) {
        if (i != l)
            pair_look(s, items, MIN(i, l), MAX(i, l), &pairs[MIN(i, l) * width + MAX(i, l)]);
        TRY_RETURN(plan_yield(s->lv->p));
    }
    return STATUS_OK;
}

static status pairs_new(const struct search *s, const struct path_set *items, size_t count,
                        struct pair **out)
{
    struct pair *pairs = ARENA_ARRAY(s->lv->p->a, struct pair, count * count);

    for (size_t l = 0; l < count; l++) {
        for (size_t r = l + 1; r < count; r++) {
            pair_look(s, items, l, r, &pairs[l * count + r]);
            TRY_RETURN(plan_yield(s->lv->p));
        }
    }
    *out = pairs;
    return STATUS_OK;
}

/* Join pair by pair, without backtracking. This is the fallback when LATERAL or conditions over
 * several items defeat the search. */
static status join_greedily(const struct search *s, struct path_set *items, size_t count,
                            struct path_set *out)
{
    size_t       width = count, l = 0, r = 0;
    struct pair *pairs;

    TRY_RETURN(pairs_new(s, items, count, &pairs));
    while (count > 1) {
        struct path_set joined = {0};

        if (!best_pair(pairs, width, count, &l, &r))
            break;
        TRY_RETURN(join_both_ways(s, &items[l], &items[r], &joined));
        if (joined.count == 0)
            break; /* LATERAL allows no such pair */
        items[l] = joined;
        memmove(&items[r], &items[r + 1], (count - r - 1) * sizeof *items);
        count--;
        TRY_RETURN(pairs_update(s, pairs, width, items, count, l, r));
    }
    *out = count == 1 ? items[0] : (struct path_set){0};
    return STATUS_OK;
}

/* The last resort: a greedy choice may join two items that a third must stand between. Add one item
 * after another, each as soon as the relations that it references are there. */
static status join_in_lateral_order(const struct search *s, const struct path_set *items,
                                    size_t count, struct path_set *out)
{
    struct path_set joined = {0};
    uint64_t        missing = 0;

    for (size_t i = 0; i < count; i++)
        missing |= items[i].rels;
    while (missing != 0) {
        const struct path_set *next = items;
        struct path_set        more = {0};

        while (next < items + count &&
               ((next->rels & missing) == 0 || (lateral_needs(s->lv, next->rels) & missing) != 0))
            next++;
        if (next == items + count)
            return STATUS_OK;
        if (joined.count > 0)
            TRY_RETURN(join_both_ways(s, &joined, next, &more));
        joined = joined.count > 0 ? more : *next;
        if (joined.count == 0)
            return STATUS_OK;
        missing &= ~next->rels;
    }
    *out = joined;
    return STATUS_OK;
}

/* ---- parts ---- */

/* Choose at most `max` items to join among themselves first, as a bitmask. */
static status choose_part(const struct search *s, const struct path_set *items, size_t count,
                          int max, uint64_t *out)
{
    struct arena    *a = s->lv->p->a;
    struct path_set *sets = ARENA_ARRAY(a, struct path_set, count);
    uint64_t        *members = ARENA_ARRAY(a, uint64_t, count);
    size_t           width = count, l = 0, r = 0;
    struct pair     *pairs;

    memcpy(sets, items, count * sizeof *sets);
    for (size_t i = 0; i < count; i++)
        members[i] = UINT64_C(1) << i;
    TRY_RETURN(pairs_new(s, sets, count, &pairs));
    for (;;) {
        if (!best_pair(pairs, width, count, &l, &r)) {
            *out = 0;
            return STATUS_OK;
        }
        if (__builtin_popcountll(members[l] | members[r]) > max)
            break;
        sets[l].rows = pairs[l * width + r].rows;
        sets[l].rels |= sets[r].rels;
        members[l] |= members[r];
        memmove(&sets[r], &sets[r + 1], (count - r - 1) * sizeof *sets);
        memmove(&members[r], &members[r + 1], (count - r - 1) * sizeof *members);
        count--;
        if (count == 1)
            break;
        TRY_RETURN(pairs_update(s, pairs, width, sets, count, l, r));
    }
    *out = members[l];
    if (count > 1 && __builtin_popcountll(members[r]) > __builtin_popcountll(members[l]))
        *out = members[r];
    return STATUS_OK;
}

/* The items in `part` become one, in the place of the first of them. */
static status join_part(const struct search *s, struct path_set *items, size_t *count,
                        uint64_t part)
{
    struct path_set chosen[SEARCH_ITEMS_MAX], joined = {0};
    struct sets     t;
    size_t          n = 0, kept = 0, first = (size_t)__builtin_ctzll(part);

    for (size_t i = 0; i < *count; i++) {
        if ((part >> i & 1) != 0)
            chosen[n++] = items[i];
        if ((part >> i & 1) == 0 || i == first)
            items[kept++] = items[i];
    }
    sets_init(&t, s, chosen, n);
    TRY_RETURN(search_all(s, &t, chosen, n, &joined));
    if (joined.count == 0)
        TRY_RETURN(join_greedily(s, chosen, n, &joined));
    items[first] = joined;
    *count = kept;
    return STATUS_OK;
}

/* The maximum size of a part. If all items are connected to each other, n of them have 3^n / 2
 * splits. */
static int part_size(size_t count)
{
    size_t splits = 40;
    int    n = PART_ITEMS_MIN;

    while (n < SEARCH_ITEMS_MAX && splits * 3 * 2 * count / ((size_t)n + 1) <= STEPS_MAX) {
        splits *= 3;
        n++;
    }
    return n;
}

static status join_in_parts(const struct search *s, struct path_set *items, size_t count,
                            struct path_set *out)
{
    int size = part_size(count);

    while (count > 1) {
        uint64_t part;

        TRY_RETURN(choose_part(s, items, count, size, &part));
        if (__builtin_popcountll(part) < 2)
            return STATUS_OK;
        TRY_RETURN(join_part(s, items, &count, part));
        if (items[__builtin_ctzll(part)].count == 0)
            return STATUS_OK;
    }
    *out = items[0];
    return STATUS_OK;
}

static bool has_few_splits(const struct search *s, struct sets *t)
{
    if (s->group->count > SEARCH_ITEMS_MAX)
        return false;
    sets_init(t, s, s->group->items, s->group->count);
    return count_splits(t, s, STEPS_MAX) <= STEPS_MAX && t->whole[t->full];
}

bool is_searchable(struct level *lv, const struct join_group *g)
{
    struct search s = {0};
    struct sets   t;

    search_init(&s, lv, g);
    return has_few_splits(&s, &t);
}

status join_items(struct level *lv, const struct join_group *g, struct path_set *out)
{
    const struct path_set *items = g->items;
    size_t                 count = g->count;
    struct path_set       *left = ARENA_ARRAY(lv->p->a, struct path_set, count);
    struct search          s = {0};
    struct sets            t;

    search_init(&s, lv, g);
    memcpy(left, items, count * sizeof *left);
    if (has_few_splits(&s, &t))
        TRY_RETURN(search_all(&s, &t, items, count, out));
    ASSERT(out->count > 0 || g->movable_count == 0);
    if (out->count == 0)
        TRY_RETURN(join_in_parts(&s, left, count, out));
    if (out->count > 0)
        return STATUS_OK;
    memcpy(left, items, count * sizeof *left);
    TRY_RETURN(join_greedily(&s, left, count, out));
    return out->count > 0 ? STATUS_OK : join_in_lateral_order(&s, items, count, out);
}
