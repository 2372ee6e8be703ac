#include "storage/lsm/compaction/picker.h"

#include "base/assert.h"
#include "base/sort.h"
#include "storage/knobs.h"
#include "storage/lsm/compaction/picker_internal.h"

enum {
    DRAIN_SCORE = 1500,   /* for a level above the base level, which blocks level 0 */
    TABLE_GROWTH_MAX = 4, /* keeps a table well below the size of a range */
    GARBAGE_DIVISOR = 4,
    SMALL_RUN = 4, /* adjacent small tables that are worth merging */
    /* Limits the inputs from level 0, which has hundreds of tables when a full disk blocks
     * compactions. The search examines all of them for each input. */
    LEVEL0_TABLES_MAX = 64,
};

void picker_init(struct picker *p, struct heap *heap, const struct picker_options *options)
{
    struct picker_options *o = &p->options;

    *p = (struct picker){.heap = heap, .options = *options};
    o->table_size = o->table_size != 0 ? o->table_size : KNOB(TABLE_SIZE);
    o->base_size_min = o->base_size_min != 0 ? o->base_size_min : KNOB(BASE_LEVEL_SIZE);
    o->level0_least = o->level0_least != 0 ? o->level0_least : 6;
    o->level0_most = o->level0_most != 0 ? o->level0_most : 10;
    o->multiplier = o->multiplier != 0 ? o->multiplier : 10;
    o->grandparents_max = o->grandparents_max != 0 ? o->grandparents_max : 10;
    o->input_size_max = o->input_size_max != 0 ? o->input_size_max : 1 << 30;
    for (unsigned level = 0; level < LSM_LEVELS; level++)
        buf_init(&p->cursors[level], heap);
}

void picker_deinit(struct picker *p)
{
    for (unsigned level = 0; level < LSM_LEVELS; level++)
        buf_deinit(&p->cursors[level]);
}

/* ---- targets and scores ---- */

uint64_t picker_table_size(const struct picker *p, uint64_t level_size)
{
    uint64_t size = p->options.table_size;

    while (size < TABLE_GROWTH_MAX * p->options.table_size &&
           KNOB_REACHED(level_size / size, LEVEL_TABLES))
        size *= 2;
    return size;
}

unsigned picker_targets(const struct picker *p, const struct version *v,
                        uint64_t targets[LSM_LEVELS])
{
    unsigned level = LSM_LEVELS - 1;
    uint64_t size = 0;

    for (unsigned i = 1; i < LSM_LEVELS; i++)
        size = MAX(size, v->levels[i].size);
    memset(targets, 0, LSM_LEVELS * sizeof *targets);
    targets[level] = UINT64_MAX;
    while (level > 1 &&
           KNOB_HIT(BASE_LEVEL_SIZE, size / p->options.multiplier >= p->options.base_size_min)) {
        size /= p->options.multiplier;
        targets[--level] = size;
    }
    /* A table above the base level, left from when the store was larger, is newer than the data
     * below. */
    for (unsigned i = 1; i < level; i++)
        if (v->levels[i].count > 0)
            return i;
    return level;
}

static unsigned ratio(uint64_t size, uint64_t target)
{
    uint128_t score = (uint128_t)size * 1000 / target;

    return (unsigned)MIN(score, INT32_MAX);
}

/* The newest table is first, so the tables of one ingestion are in descending order. */
static bool continues_run(const struct picker *p, const struct version_level *l, size_t i,
                          uint64_t *run_size)
{
    const struct table_meta *t = &l->tables[i]->meta;
    bool                     continues = i > 0 && *run_size + t->size <= p->options.table_size &&
                     table_meta_is_before(t, &l->tables[i - 1]->meta);

    *run_size = (continues ? *run_size : 0) + t->size;
    return continues;
}

size_t picker_level0_runs(const struct picker *p, const struct version *v)
{
    uint64_t run_size = 0;
    size_t   runs = 0;

    for (size_t i = 0; i < v->levels[0].count; i++)
        runs += !continues_run(p, &v->levels[0], i, &run_size);
    return runs;
}

/* Returns the number of tables that triggers a compaction of level 0, given that its current tables
 * have `size` bytes. */
static unsigned level0_trigger(const struct picker *p, uint64_t base_size, uint64_t size,
                               size_t count)
{
    uint64_t as_large = base_size / (size / MAX(count, (size_t)1) + 1);

    return (unsigned)MIN(MAX(as_large, (uint64_t)p->options.level0_least),
                         (uint64_t)p->options.level0_most);
}

/* `size` and `count` are of the tables that are not being compacted already. */
static unsigned score_of(const struct picker *p, const uint64_t *targets, uint64_t base_size,
                         unsigned level, uint64_t size, size_t count)
{
    if (level == 0)
        return (unsigned)(MIN(count, 1000000) * 1000 / level0_trigger(p, base_size, size, count));
    if (level == LSM_LEVELS - 1 || count == 0)
        return 0;
    if (targets[level] == 0)
        return DRAIN_SCORE;
    return ratio(size, targets[level]);
}

unsigned picker_pressure(const struct picker *p, const struct version *v)
{
    uint64_t targets[LSM_LEVELS];
    uint64_t base_size = v->levels[picker_targets(p, v, targets)].size;
    unsigned most = 0;

    for (unsigned level = 0; level < LSM_LEVELS; level++) {
        const struct version_level *l = &v->levels[level];
        unsigned                    score = score_of(p, targets, base_size, level, l->size,
                                  level == 0 ? picker_level0_runs(p, v) : l->count);

        most = MAX(most, score);
    }
    return most;
}

uint64_t picker_debt(const struct picker *p, const struct version *v)
{
    const struct version_level *level0 = &v->levels[0];
    uint64_t                    targets[LSM_LEVELS], debt = 0;
    unsigned                    base = picker_targets(p, v, targets);
    size_t                      runs = picker_level0_runs(p, v);

    if (runs >= level0_trigger(p, v->levels[base].size, level0->size, runs))
        debt = level0->size;
    for (unsigned level = 1; level < LSM_LEVELS - 1; level++)
        if (v->levels[level].size > targets[level])
            debt += v->levels[level].size - targets[level];
    return debt;
}

/* ---- the context of a call ---- */

static void context_init(struct pick_context *c, const struct picker *p, struct version *v,
                         struct pick *const *running, size_t running_count)
{
    *c = (struct pick_context){
        .picker = p, .version = v, .running = running, .running_count = running_count};
    c->base = picker_targets(p, v, c->targets);
    umap_init(&c->busy, p->heap);
    for (size_t i = 0; i < running_count; i++) {
        struct pick *r = running[i];

        for (size_t k = 0; k < r->input_count; k++)
            umap_put(&c->busy, r->inputs[k]->meta.number, r);
        for (size_t k = 0; k < r->below_count; k++)
            umap_put(&c->busy, r->below[k]->meta.number, r);
    }
}

static void context_deinit(struct pick_context *c)
{
    umap_deinit(&c->busy);
}

static unsigned free_score(const struct pick_context *c, unsigned level)
{
    const struct version_level *l = &c->version->levels[level];
    uint64_t                    size = 0, run_size = 0;
    size_t                      count = 0;

    if (level == LSM_LEVELS - 1) /* it has no target, and most of the tables */
        return 0;
    for (size_t i = 0; i < l->count; i++) {
        bool continues = level == 0 && continues_run(c->picker, l, i, &run_size);

        if (!pick_is_busy(c, l->tables[i])) {
            size += l->tables[i]->meta.size;
            count += !continues;
        }
    }
    return score_of(c->picker, c->targets, c->version->levels[c->base].size, level, size, count);
}

/* ---- level 0 ---- */

/* A selection of tables of level 0, by position. The oldest is last. */
struct choice {
    bool                    *taken;
    size_t                   count; /* number of selected tables */
    uint64_t                 size;
    const struct table_meta *first, *last; /* those with the least and the greatest key */
};

/* Returns whether a table overlaps the hull of the selected tables. A table between two of them
 * counts too, so that a pick's span leaves no older table in level 0. */
static bool is_in_hull(const struct choice *ch, const struct table_meta *t)
{
    return !table_meta_is_before(t, ch->first) && !table_meta_is_before(ch->last, t);
}

static bool ends_behind(const struct table_meta *a, const struct table_meta *b)
{
    int order = slice_cmp(a->greatest, b->greatest);

    return order != 0 ? order > 0 : !a->greatest_open && b->greatest_open;
}

static void choose(struct choice *ch, const struct version_level *l, size_t i)
{
    const struct table_meta *t = &l->tables[i]->meta;

    if (ch->count == 0 || slice_cmp(t->least, ch->first->least) < 0)
        ch->first = t;
    if (ch->count == 0 || ends_behind(t, ch->last))
        ch->last = t;
    ch->taken[i] = true;
    ch->count++;
    ch->size += t->size;
}

/* Repeatedly selects all tables in the hull that are older than the newest selected one. Returns
 * false if one of them is busy, which rules out the selection. */
static bool close_choice(const struct pick_context *c, struct choice *ch, size_t newest)
{
    const struct version_level *l = &c->version->levels[0];
    bool                        grown = true;

    while (grown) {
        grown = false;
        for (size_t i = newest; i < l->count; i++) {
            if (ch->taken[i] || !is_in_hull(ch, &l->tables[i]->meta))
                continue;
            if (pick_is_busy(c, l->tables[i]))
                return false;
            choose(ch, l, i);
            grown = true;
        }
    }
    return true;
}

static void choice_copy(struct choice *to, const struct choice *from, size_t count)
{
    bool *taken = to->taken;

    *to = *from;
    to->taken = taken;
    memcpy(taken, from->taken, count * sizeof *taken);
}

/* Returns whether the base level has no table within the hull. */
static bool nothing_below(const struct pick_context *c, const struct choice *ch)
{
    struct buf end;
    size_t     first;
    bool       nothing;

    buf_init(&end, c->picker->heap);
    pick_put_end(&end, ch->last);
    nothing = version_overlaps(c->version, c->base, ch->first->least, buf_slice(&end), &first) == 0;
    buf_deinit(&end);
    return nothing;
}

/* Starting from a seed, adds newer tables that overlap the selection, until one is unavailable or
 * exceeds the limits. Tables newer than that one stay too, because they may overlap it. Disjoint
 * tables are added while nothing overlaps in the base level, so that sequential loads move many
 * tables at once. */
static bool choose_from(const struct pick_context *c, size_t seed, struct choice *ch,
                        struct choice *trial)
{
    const struct version_level *l = &c->version->levels[0];
    bool                        is_load;

    memset(ch->taken, 0, l->count * sizeof *ch->taken);
    ch->count = ch->size = 0;
    choose(ch, l, seed);
    if (!close_choice(c, ch, seed))
        return false;
    is_load = nothing_below(c, ch);
    for (size_t i = seed; i > 0; i--) {
        const struct version_table *t = l->tables[i - 1];
        bool                        inside = is_in_hull(ch, &t->meta);

        if (!inside && (!is_load || pick_is_busy(c, t)))
            continue;
        if (pick_is_busy(c, t))
            break;
        choice_copy(trial, ch, l->count);
        choose(trial, l, i - 1);
        if (!close_choice(c, trial, i - 1) || trial->size > c->picker->options.input_size_max ||
            trial->count > LEVEL0_TABLES_MAX)
            break;
        if (!inside && !nothing_below(c, trial))
            continue;
        choice_copy(ch, trial, l->count);
    }
    return true;
}

static struct pick *make_choice(const struct pick_context *c, enum pick_reason reason,
                                const struct choice *ch)
{
    const struct version_level *l = &c->version->levels[0];
    struct version_table      **tables = heap_must_alloc(c->picker->heap, l->count, sizeof *tables);
    size_t                      count = 0;
    struct pick                *pk;

    for (size_t i = 0; i < l->count; i++)
        if (ch->taken[i])
            tables[count++] = l->tables[i];
    pk = pick_make(c, reason, 0, c->base, tables, count);
    heap_free(tables);
    return pk;
}

/* Picks from level 0, starting with the oldest available table that overlaps the span. An empty
 * `end` means no upper bound. */
static struct pick *pick_level0(const struct pick_context *c, enum pick_reason reason, slice start,
                                slice end)
{
    const struct version_level *l = &c->version->levels[0];
    struct choice               ch = {0}, trial = {0};
    struct pick                *pk = NULL;

    ch.taken = heap_must_alloc(c->picker->heap, l->count + 1, sizeof *ch.taken);
    trial.taken = heap_must_alloc(c->picker->heap, l->count + 1, sizeof *trial.taken);
    for (size_t i = l->count; i > 0 && pk == NULL; i--) {
        const struct version_table *t = l->tables[i - 1];

        if (pick_is_busy(c, t) || !table_meta_overlaps(&t->meta, start, end))
            continue;
        if (choose_from(c, i - 1, &ch, &trial))
            pk = make_choice(c, reason, &ch);
    }
    heap_free(ch.taken);
    heap_free(trial.taken);
    return pk;
}

/* Returns the next pick that is needed to move this table down. */
static struct pick *pick_level0_table(const struct pick_context *c, enum pick_reason reason,
                                      const struct table_meta *t)
{
    struct buf   end;
    struct pick *pk;

    buf_init(&end, c->picker->heap);
    pick_put_end(&end, t);
    pk = pick_level0(c, reason, t->least, buf_slice(&end));
    buf_deinit(&end);
    return pk;
}

/* ---- other levels ---- */

struct rank {
    size_t   at;
    unsigned garbage;    /* density class */
    uint64_t overlapped; /* overlap ratio with the next level, in halves */
};

/* Classifies a table by tombstones, CLEARED entries and range tombstones per KiB. The classes are
 * coarse, so that noise does not outweigh the overlap ratio. */
static unsigned garbage_class(const struct table_meta *t)
{
    uint64_t weight = t->tombstones + t->cleared + 64 * MIN(t->clears, UINT32_MAX);
    uint64_t density = weight / (t->size / 1024 + 1);

    return density < 1 ? 0 : density < 4 ? 1 : density < 16 ? 2 : 3;
}

static uint64_t overlapped_below(const struct pick_context *c, unsigned below,
                                 const struct table_meta *t)
{
    struct buf end;
    uint64_t   size = 0;
    size_t     first, count;

    buf_init(&end, c->picker->heap);
    pick_put_end(&end, t);
    count = version_overlaps(c->version, below, t->least, buf_slice(&end), &first);
    for (size_t i = first; i < first + count; i++)
        size += c->version->levels[below].tables[i]->meta.size;
    buf_deinit(&end);
    return size;
}

static int compare_ranks(const void *a, const void *b, void *ctx)
{
    const struct rank *x = a, *y = b;

    (void)ctx;
    if (x->garbage != y->garbage)
        return x->garbage > y->garbage ? -1 : 1;
    return (x->overlapped > y->overlapped) - (x->overlapped < y->overlapped);
}

/* Ranks the level's available tables, best first, and returns their count. Ties go to the table
 * after the compaction cursor. */
static size_t rank_tables(const struct pick_context *c, unsigned level, struct rank *ranks)
{
    const struct version_level *l = &c->version->levels[level];
    unsigned                    below = pick_level_below(c, level);
    slice                       cursor = buf_slice(&c->picker->cursors[level]);
    size_t                      first = 0, count = 0;

    while (first < l->count && slice_cmp(l->tables[first]->meta.least, cursor) < 0)
        first++;
    for (size_t i = 0; i < l->count; i++) {
        size_t                   at = (first + i) % l->count;
        const struct table_meta *t = &l->tables[at]->meta;

        if (pick_is_busy(c, l->tables[at]))
            continue;
        ranks[count++] =
            (struct rank){.at = at,
                          .garbage = garbage_class(t),
                          .overlapped = overlapped_below(c, below, t) * 2 / (t->size + 1)};
    }
    sort_stable(c->picker->heap, ranks, count, sizeof *ranks, compare_ranks, NULL);
    return count;
}

static void move_cursor(struct picker *p, const struct pick *pk)
{
    struct buf *cursor = &p->cursors[pk->level];

    buf_reset(cursor);
    pick_put_end(cursor, &pk->inputs[pk->input_count - 1]->meta);
}

static struct pick *pick_level(struct picker *p, const struct pick_context *c, unsigned level)
{
    const struct version_level *l = &c->version->levels[level];
    struct rank                *ranks = heap_must_alloc(p->heap, l->count + 1, sizeof *ranks);
    size_t                      count = rank_tables(c, level, ranks);
    unsigned                    below = pick_level_below(c, level);
    struct pick                *pk = NULL;

    for (size_t i = 0; i < count && pk == NULL; i++)
        pk = pick_make(c, PICK_SIZE, level, below, &l->tables[ranks[i].at], 1);
    if (pk != NULL)
        move_cursor(p, pk);
    heap_free(ranks);
    return pk;
}

struct pick *picker_pick(struct picker *p, struct version *v, struct pick *const *running,
                         size_t running_count)
{
    struct pick_context c;
    unsigned            scores[LSM_LEVELS];
    struct pick        *pk = NULL;

    context_init(&c, p, v, running, running_count);
    for (unsigned level = 0; level < LSM_LEVELS; level++)
        scores[level] = free_score(&c, level);
    while (pk == NULL) {
        unsigned most = 0;

        for (unsigned level = 1; level < LSM_LEVELS; level++)
            if (scores[level] > scores[most])
                most = level;
        if (scores[most] < 1000)
            break;
        pk = most == 0 ? pick_level0(&c, PICK_LEVEL0, SLICE_EMPTY, SLICE_EMPTY)
                       : pick_level(p, &c, most);
        scores[most] = 0;
    }
    context_deinit(&c);
    return pk;
}

/* ---- garbage ---- */

/* Estimates, per thousand, how many of the table's shadowed entries are at or below the threshold.
 * It assumes that timestamps are spread evenly above the threshold with which the table was
 * written. */
static uint64_t below_threshold(const struct table_meta *t, hlc_ts threshold)
{
    hlc_ts from = MAX(t->ts_min, t->gc_ts);

    if (threshold <= t->gc_ts || threshold < from)
        return 0;
    if (threshold >= t->ts_max)
        return 1000;
    return (uint64_t)((uint128_t)(threshold - from) * 1000 / (t->ts_max - from));
}

static bool is_share(uint64_t garbage, uint64_t entries)
{
    return garbage > 0 && garbage >= entries / GARBAGE_DIVISOR;
}

static bool has_older(const struct pick_context *c, unsigned level, const struct table_meta *t,
                      slice end)
{
    return level + 1 < LSM_LEVELS && version_any_overlap(c->version, level + 1, t->least, end);
}

enum garbage_action { LEAVE, REWRITE, PUSH_DOWN };

/* Counts of entries. */
struct garbage {
    uint64_t dead;   /* a rewrite drops them */
    uint64_t hiding; /* dropped with the data they hide, once merged with it */
};

static struct garbage garbage_of(const struct pick_context *c, const struct version_table *vt,
                                 slice end)
{
    const struct table_meta *t = &vt->meta;
    uint64_t                 below;

    if (vt->file->review.has_parts)
        return (struct garbage){vt->file->review.expired,
                                vt->file->review.expired_tombstones + t->cleared};
    if (c->picker->awaits_reviews && !vt->file->review.is_done)
        return (struct garbage){.hiding = t->cleared};
    below = below_threshold(t, version_set_gc_least(c->version->set, t->least, end));
    return (struct garbage){.dead = t->keys > 0 ? (t->entries - t->keys) * below / 1000 : 0,
                            .hiding = t->tombstones * below / 1000 + t->cleared};
}

/* Counts the entries of the tables that this table would be merged with. */
static uint64_t entries_below(const struct pick_context *c, const struct table_meta *t, slice end)
{
    unsigned below = t->level + 1 < LSM_LEVELS ? pick_level_below(c, t->level) : 0;
    uint64_t entries = 0;
    size_t   first = 0,
           count = below > 0 ? version_overlaps(c->version, below, t->least, end, &first) : 0;

    for (size_t i = first; i < first + count; i++)
        entries += c->version->levels[below].tables[i]->meta.entries;
    return entries;
}

/* Unexpired tombstones slow down readers until they are buried, and level 0 cannot be rewritten in
 * place. Either justifies a merge only if it is a significant part of the merged data. */
static bool is_worth_going_down(const struct pick_context *c, const struct version_table *vt,
                                slice end)
{
    uint64_t gain =
        vt->file->review.unburied + (vt->meta.level == 0 ? vt->file->review.expired : 0);

    return is_share(gain, vt->meta.entries) &&
           is_share(gain, entries_below(c, &vt->meta, end) / GARBAGE_DIVISOR);
}

/* Decides whether a low-priority compaction of the table is worthwhile. Rewriting it drops its
 * shadowed entries, and also its tombstones if deeper levels have nothing older. Pushing it down a
 * level frees the data that it hides there. */
static enum garbage_action choose_action(const struct pick_context *c, unsigned level,
                                         const struct version_table *vt)
{
    const struct table_meta *t = &vt->meta;
    enum garbage_action      action = LEAVE;
    struct garbage           g;
    struct buf               end;

    if (t->entries == t->keys && t->tombstones + t->cleared + t->clears == 0)
        return LEAVE;
    buf_init(&end, c->picker->heap);
    pick_put_end(&end, t);
    g = garbage_of(c, vt, buf_slice(&end));
    if (has_older(c, level, t, buf_slice(&end))) {
        if (t->clears > 0 || is_share(g.hiding, t->entries) ||
            is_worth_going_down(c, vt, buf_slice(&end)))
            action = PUSH_DOWN;
        else if (level > 0 && is_share(g.dead, t->entries))
            action = REWRITE;
    } else if (level == 0) {
        action = is_worth_going_down(c, vt, buf_slice(&end)) ? PUSH_DOWN : LEAVE;
    } else if (is_share(g.dead + MAX(g.hiding, vt->file->review.unburied), t->entries) ||
               t->clears > 0) {
        action = REWRITE;
    }
    buf_deinit(&end);
    return action;
}

static struct pick *pick_garbage_of(const struct pick_context *c, unsigned level)
{
    const struct version_level *l = &c->version->levels[level];
    struct pick                *pk = NULL;

    for (size_t i = 0; i < l->count && pk == NULL; i++) {
        struct version_table *t = l->tables[i];
        enum garbage_action   action;

        if (pick_is_busy(c, t))
            continue;
        action = choose_action(c, level, t);
        if (action == REWRITE)
            pk = pick_make(c, PICK_GARBAGE, level, level, &t, 1);
        else if (action == PUSH_DOWN && level > 0)
            pk = pick_make(c, PICK_GARBAGE, level, pick_level_below(c, level), &t, 1);
        else if (action == PUSH_DOWN)
            pk = pick_level0_table(c, PICK_GARBAGE, &t->meta);
    }
    return pk;
}

/* Returns whether grandparent overlap would split the outputs, so that they would be as small as
 * the inputs. */
static bool is_cut(const struct pick *pk)
{
    uint64_t size = 0;

    for (size_t i = 0; i < pk->grandparents.count; i++)
        size += pk->grandparents.tables[i]->size;
    return size > pk->grandparents_max_bytes;
}

static bool is_crowded(const struct picker *p, const struct version_level *l)
{
    uint64_t needed = l->size / picker_table_size(p, l->size);

    return l->count > 2 * needed && KNOB_EXCEEDED(l->count - 2 * needed, SPARE_TABLES);
}

/* Picks adjacent tables that together do not exceed the target table size. Restarts and small loads
 * produce them. So does every load in a cluster, and merging those would rewrite all its rows on
 * each replica. So ingested tables wait until their level is crowded. */
static struct pick *pick_small(const struct pick_context *c, unsigned level)
{
    const struct version_level *l = &c->version->levels[level];
    struct pick                *pk = NULL;
    bool                        takes_ingested = is_crowded(c->picker, l);

    for (size_t first = 0; first < l->count && pk == NULL;) {
        uint64_t size = 0;
        size_t   next = first;

        while (next < l->count && !pick_is_busy(c, l->tables[next]) &&
               (takes_ingested || l->tables[next]->meta.global_ts == 0) &&
               size + l->tables[next]->meta.size <= c->picker->options.table_size)
            size += l->tables[next++]->meta.size;
        if (next - first >= SMALL_RUN)
            pk = pick_make(c, PICK_SMALL, level, level, &l->tables[first], next - first);
        if (pk != NULL && is_cut(pk)) {
            pick_free(pk);
            pk = NULL;
        }
        first = MAX(next, first + 1);
    }
    /* Write one output. Several small ones would be picked again. */
    if (pk != NULL)
        pk->table_size = UINT32_MAX;
    return pk;
}

struct pick *picker_pick_garbage(struct picker *p, struct version *v, struct pick *const *running,
                                 size_t running_count)
{
    struct pick_context c;
    struct pick        *pk = NULL;

    context_init(&c, p, v, running, running_count);
    for (unsigned level = 0; level < LSM_LEVELS && pk == NULL; level++)
        pk = pick_garbage_of(&c, level);
    for (unsigned level = 1; level < LSM_LEVELS && pk == NULL; level++)
        pk = pick_small(&c, level);
    context_deinit(&c);
    return pk;
}

struct pick *picker_pick_level0(struct picker *p, struct version *v, struct pick *const *running,
                                size_t running_count)
{
    struct pick_context c;
    struct pick        *pk;

    context_init(&c, p, v, running, running_count);
    pk = pick_level0(&c, PICK_LEVEL0, SLICE_EMPTY, SLICE_EMPTY);
    context_deinit(&c);
    return pk;
}

struct pick *picker_pick_older(struct picker *p, struct version *v, uint64_t bound,
                               struct pick *const *running, size_t running_count)
{
    struct pick_context c;
    struct pick        *pk = NULL;

    context_init(&c, p, v, running, running_count);
    for (unsigned level = 0; level < LSM_LEVELS; level++) {
        for (size_t i = 0; i < v->levels[level].count && pk == NULL; i++) {
            struct version_table *t = v->levels[level].tables[i];

            if (t->meta.number < bound && !pick_is_busy(&c, t))
                pk = level > 0 ? pick_make(&c, PICK_OLD_KEY, level, level, &t, 1)
                               : pick_level0_table(&c, PICK_OLD_KEY, &t->meta);
        }
    }
    context_deinit(&c);
    return pk;
}

struct pick *picker_pick_table(struct picker *p, struct version *v, unsigned level,
                               struct version_table *t, struct pick *const *running,
                               size_t running_count)
{
    struct pick_context c;
    struct pick        *pk = NULL;

    context_init(&c, p, v, running, running_count);
    if (level == 0)
        pk = pick_level0_table(&c, PICK_SPAN, &t->meta);
    else if (!pick_is_busy(&c, t))
        pk = pick_make(&c, PICK_SPAN, level,
                       level < LSM_LEVELS - 1 ? pick_level_below(&c, level) : level, &t, 1);
    context_deinit(&c);
    return pk;
}

struct pick *picker_pick_in_place(struct picker *p, struct version *v, struct version_table *t,
                                  struct pick *const *running, size_t running_count)
{
    struct pick_context c;
    struct pick        *pk = NULL;

    context_init(&c, p, v, running, running_count);
    if (!pick_is_busy(&c, t))
        pk = pick_make(&c, PICK_SPAN, t->meta.level, t->meta.level, &t, 1);
    context_deinit(&c);
    return pk;
}

/* ---- ingestion ---- */

/* Returns whether no table of the level overlaps the span, except those in `ignored`. */
static bool is_free(const struct version *v, unsigned level, slice start, slice end,
                    const struct manifest_edit *edit, const struct umap *ignored)
{
    const struct version_level *l = &v->levels[level];
    size_t                      first, count = version_overlaps(v, level, start, end, &first);

    for (size_t i = first; i < first + count; i++) {
        const struct table_meta *t = &l->tables[i]->meta;

        if (table_meta_overlaps(t, start, end) &&
            (edit == NULL || !manifest_edit_removes(edit, t)) &&
            (ignored == NULL || !umap_has(ignored, t->number)))
            return false;
    }
    return true;
}

/* Returns whether the outputs of a running pick may overlap the span in the level. */
static bool is_reserved(struct pick *const *running, size_t count, unsigned level, slice start,
                        slice end)
{
    for (size_t i = 0; i < count; i++)
        if (running[i]->output_level == level && slice_cmp(start, running[i]->end) < 0 &&
            key_is_below(running[i]->start, end))
            return true;
    return false;
}

/* Outputs have only the keys of their inputs, so they can be passed if those can. */
unsigned picker_ingest_level(const struct version *v, slice start, slice end,
                             const struct manifest_edit *edit, const struct umap *passable,
                             struct pick *const *running, size_t running_count)
{
    unsigned deepest = 0;

    for (unsigned level = 0; level < LSM_LEVELS && is_free(v, level, start, end, edit, passable);
         level++) {
        if (level == 0 || (is_free(v, level, start, end, edit, NULL) &&
                           !is_reserved(running, running_count, level, start, end)))
            deepest = level;
        else if (passable == NULL)
            break;
    }
    return deepest;
}
