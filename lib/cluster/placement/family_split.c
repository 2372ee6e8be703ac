/* Splits and merges that keep each family's rows of one value in one range (families.h).
 *
 * A family first gets a range of its own, and every later split cuts all members alike. Keys that
 * are misplaced, such as those of a new member, are split off and merged into the range that has
 * the anchor's keys. */
#include "base/sort.h"
#include "cluster/placement/placement_internal.h"
#include "cluster/placement/range_ids.h"
#include "cluster/ranges.h"

enum {
    SAMPLES = 2048,
    BOUND_HEAD_SIZE = INDEX_HEAD_SIZE_MAX + 4, /* with its length */
    WORK_PARTS =
        3, /* a family is cut by load if it has a third of the work on the range's tables */
    SIBLING_WINDOWS =
        3, /* a cut waits so long for such an index, which would cost many merges later */
    CLIENT_PERCENT_MIN = 40,
    CLIENT_PERCENT_MAX = 75,
    CLIENT_SHARES = 250, /* percent of an even share, which a node's clients must exceed */
};

static struct families family_of(const struct range_check *l, const struct family_member *m)
{
    return families_select(&l->p->families, l->a, m->family);
}

static struct span_list whole(const struct range_check *l, const struct families *f)
{
    return family_spans(l->a, f, SLICE_EMPTY, SLICE_EMPTY);
}

static bool is_within(const struct range_check *l, struct span_list s)
{
    return span_list_subtract(l->a, range_desc_spans(l->a, &l->d), s).count == 0;
}

/* ---- splits ---- */

/* Does nothing unless the range has keys both inside and outside the spans. */
static status separate(struct range_check *l, struct span_list s, const char *reason)
{
    return span_list_intersect(l->a, s, range_desc_spans(l->a, &l->d)).count > 0 && !is_within(l, s)
               ? split_merge_split(l, SLICE_EMPTY, s, reason)
               : STATUS_OK;
}

/* The family's range may be the new one. It is then examined next, and cut further. */
static status isolate(struct range_check *l, const struct families *f)
{
    return separate(l, whole(l, f), "a family of its indexes needs a range of its own");
}

static status cut_at(struct range_check *l, const struct families *f, slice key, enum leeway leeway,
                     const char *reason)
{
    const struct family_member *m = families_find(f, key);
    slice                       cut;

    TRY_RETURN(split_merge_coarsen(l, leeway, &key));
    cut = family_cut_of(m, key);
    /* Each member's span has two bounds. */
    cut.size = MIN(cut.size, RANGE_GAPS_SIZE_MAX / (2 * f->count) - BOUND_HEAD_SIZE);
    return cut.size > 0 ? separate(l, family_spans(l->a, f, cut, SLICE_EMPTY), reason) : STATUS_OK;
}

/* Move *key to the start of its value, or of the next one. It stays if the range has no other value
 * of the member. */
static status round_to_value(const struct range_check *l, const struct family_member *m, slice *key)
{
    slice start = family_key(l->a, m, key_first_value(*key)), row;

    if (key_first_value(*key).size == 0)
        return STATUS_OK;
    TRY_RETURN(split_merge_find_row(l, index_head_slice(&m->head), &row));
    if (row.size > 0 && slice_cmp(row, start) < 0) {
        *key = start;
        return STATUS_OK;
    }
    TRY_RETURN(split_merge_find_row(l, key_prefix_end(l->a, start), &row));
    if (family_cut_of(m, row).size > 0 && key_first_value(row).size > 0)
        *key = family_key(l->a, m, key_first_value(row));
    return STATUS_OK;
}

/* A member of a family that has keys of the range on both sides of `key`, or NULL. */
static const struct family_member *find_divided(const struct range_check *l, slice key)
{
    const struct families      *all = &l->p->families;
    const struct family_member *m = NULL;
    struct umap                 before;

    umap_init(&before, env_heap(l->p->env));
    while ((m = families_next_in(all, &l->d, m)) != NULL) {
        bool is_before = slice_cmp(family_key(l->a, m, SLICE_EMPTY), key) < 0;

        if (is_before ? m == families_find(all, key) : umap_has(&before, m->family))
            break;
        if (is_before)
            umap_put(&before, m->family, l->p);
    }
    umap_deinit(&before);
    return m;
}

status family_split_near(struct range_check *l, slice key, enum leeway leeway, const char *reason,
                         bool *is_divided)
{
    const struct family_member *m = find_divided(l, key);
    struct families             f;

    *is_divided = m != NULL;
    if (m == NULL)
        return STATUS_OK;
    f = family_of(l, m);
    if (!is_within(l, whole(l, &f)))
        return isolate(l, &f);
    l->n->why_split = "its indexes are a family, and no value of their first column divides it";
    if ((m = families_find(&f, key)) == NULL)
        return STATUS_OK;
    TRY_RETURN(round_to_value(l, m, &key));
    return cut_at(l, &f, key, leeway, reason);
}

/* ---- splits by load ---- */

static int compare_samples(const void *a, const void *b, UNUSED void *ctx)
{
    const struct load_sample *const x = a, *const y = b;

    return slice_cmp(load_key_slice(&x->key), load_key_slice(&y->key));
}

/* The family with the most work, in `a`; it has no members if that is little. */
static struct families find_busiest(const struct range_check *l)
{
    uint64_t *families = ARENA_ARRAY(l->a, uint64_t, l->count + 1), best = 0;
    uint64_t  all_us = 0, most_us = 0;

    for (size_t i = 0; i < l->count; i++) {
        slice                       key = load_key_slice(&l->samples[i].key);
        const struct family_member *m = families_find(&l->p->families, key);

        families[i] = m != NULL ? m->family : 0;
        all_us += splitter_table_of(key).size > 0 ? l->samples[i].weight_us : 0;
    }
    for (size_t i = 0; i < l->count; i++) {
        uint64_t sum_us = 0;

        for (size_t k = i; k < l->count && families[i] != 0 && families[i] != best; k++)
            sum_us += families[k] == families[i] ? l->samples[k].weight_us : 0;
        if (sum_us > most_us) {
            best = families[i];
            most_us = sum_us;
        }
    }
    return families_select(&l->p->families, l->a, most_us >= all_us / WORK_PARTS ? best : 0);
}

/* The family's recent samples, with their first values as keys, in order. *has_sibling: a member's
 * table has another index in use. */
static struct load_sample *sample_values(const struct range_check *l, const struct families *f,
                                         size_t *count, bool *has_sibling)
{
    struct load_sample *samples = arena_alloc(l->a, SAMPLES * sizeof *samples);
    size_t              picked = load_pick(l->p->load, &l->d, true, samples, SAMPLES);

    *count = 0;
    for (size_t i = 0; i < picked; i++) {
        struct load_key key = samples[i].key;
        slice           value = key_first_value(load_key_slice(&key));

        if (value.size == 0)
            continue;
        if (families_find(f, load_key_slice(&key)) == NULL) {
            *has_sibling |= families_find(f, splitter_table_of(load_key_slice(&key))) != NULL;
            continue;
        }
        samples[*count] = samples[i];
        load_key_set(&samples[(*count)++].key, value);
    }
    sort_stable(env_heap(l->p->env), samples, *count, sizeof *samples, compare_samples, NULL);
    return samples;
}

static unsigned client_percent(const struct placement *p)
{
    unsigned percent = CLIENT_SHARES / (unsigned)p->node_count;

    return MIN(MAX(percent, (unsigned)CLIENT_PERCENT_MIN), (unsigned)CLIENT_PERCENT_MAX);
}

/* A sample may be of a value that has been erased since. That must not become a boundary. */
static status cut_at_sample(struct range_check *l, const struct families *f, slice value,
                            const char *reason)
{
    for (const struct family_member *m = f->at; m < f->at + f->count; m++) {
        slice key = family_key(l->a, m, value), row;

        TRY_RETURN(split_merge_find_row(l, key, &row));
        if (slice_starts_with(row, key))
            return cut_at(l, f, family_key(l->a, f->at, value), SEPARATE_HERE, reason);
    }
    return STATUS_OK;
}

/* The last values go first, so that each new range is final, and can move while the cuts
 * continue. */
status family_split_by_load(struct range_check *l, bool may_halve, bool *is_found)
{
    struct placement   *p = l->p;
    struct families     f = find_busiest(l);
    size_t              count = 0, cut_count = 0;
    bool                has_sibling = false;
    struct load_sample *samples = f.count > 0 ? sample_values(l, &f, &count, &has_sibling) : NULL;
    slice              *cuts = ARENA_ARRAY(l->a, slice, count + 1);
    const char         *reason = "its family's values have their clients at different nodes";

    *is_found = false;
    if (count == 0 || splitter_mixed_percent(samples, count) > p->settings.straddle_percent)
        return STATUS_OK;
    if (p->policy.follow_clients)
        cut_count = splitter_cut_by_clients(samples, count, client_percent(p), cuts);
    if (cut_count == 0 && may_halve) {
        cut_count = splitter_halve_values(samples, count, cuts);
        reason = "its family is busy, and its node is overloaded";
    }
    *is_found = cut_count > 0;
    if (*is_found && has_sibling &&
        env_mono_us(p->env) - p->families_changed_us < SIBLING_WINDOWS * p->settings.window_us) {
        l->n->why_split = "it is busy, but another index may be about to join its family";
        return STATUS_OK;
    }
    if (*is_found && !is_within(l, whole(l, &f)))
        return isolate(l, &f);
    while (cut_count-- > 0)
        TRY_RETURN(cut_at_sample(l, &f, cuts[cut_count], reason));
    return STATUS_OK;
}

/* ---- misplaced keys ---- */

/* Returns the anchor's key for the first misplaced keys of a family, or else an empty one. */
static slice find_misplaced(const struct placement *p, struct arena *a, const struct range_desc *d,
                            struct families *f)
{
    const struct family_member *m = NULL;

    *f = (struct families){0};
    while ((m = families_next_in(&p->families, d, m)) != NULL) {
        const struct family_member *found;
        slice                       cut;

        if (f->count > 0 && f->at->family == m->family)
            continue;
        *f = families_select(&p->families, a, m->family);
        found = family_find_misplaced(a, f, d, &cut);
        if (found != NULL &&
            placement_is_same_rule(p, family_key(a, found, cut), family_key(a, f->at, cut)))
            return family_key(a, f->at, cut);
    }
    return SLICE_EMPTY;
}

bool family_is_aligned(const struct placement *p, struct tracked_range *n,
                       const struct range_desc *d)
{
    uint64_t state = p->families_hash + d->generation;

    if (p->families.count > 0 && n->aligned_for != state) {
        SCOPED(arena) struct arena *a = arena_new(env_heap(p->env), NULL);

        if (find_misplaced(p, a, d, &(struct families){0}).size > 0)
            return false;
    }
    n->aligned_for = state;
    return true;
}

status family_align(struct range_check *l)
{
    struct families     f;
    slice               key = find_misplaced(l->p, l->a, &l->d, &f), from, to;
    struct range_state *home;
    struct kv_span      span;
    struct span_list    spans;
    enum range_origin   origin = ORIGIN_AUTOMATIC;

    if (key.size > 0 && l->d.id != RANGE_FIRST)
        TRY_RETURN(range_id_origin(l->txns, l->d.id, &origin));
    l->n->is_manual_split |= !range_origin_is_automatic(origin);
    if (key.size == 0 || !range_origin_is_automatic(origin))
        return STATUS_OK;
    TRY_RETURN(split_merge_find_range(l, key, &home));
    if (home == NULL || home->desc.id == l->d.id || !range_desc_span_at(&home->desc, key, &span))
        return STATUS_OK;
    from = family_cut_of(f.at, span.start);
    to = family_cut_of(f.at, span.end);
    if (!key_is_below(from, to))
        return STATUS_OK;
    spans = family_spans(l->a, &f, from, to);
    if (!is_within(l, spans))
        return separate(l, spans, "its family has these values in another range");
    if (l->p->settings.split_size != 0 && home->size > l->p->settings.split_size) {
        l->n->why_merge = "the range with its family's values must be split first";
        return STATUS_OK;
    }
    l->n->why_merge = "its family has the same values in another range";
    return slice_cmp(home->desc.start, l->d.start) < 0 ? split_merge_into(l, home->desc.id)
                                                       : STATUS_OK;
}

/* ---- merges of quiet ranges ---- */

const char *family_why_no_merge(const struct range_check *l, bool *continues)
{
    const struct family_member *m = families_find(&l->p->families, l->d.start);
    struct kv_span              first;

    *continues = false;
    if (m == NULL)
        return NULL;
    *continues = family_cut_of(m, l->d.start).size > 0;
    if (*continues || !range_desc_span_at(&l->d, l->d.start, &first) ||
        family_cut_of(m, first.end).size == 0)
        return NULL;
    return "it has the first values of a family that is spread over several ranges";
}
