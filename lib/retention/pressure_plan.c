/* Chooses the history to discard, in this order:
 *
 * 1. the catalog's history above its allowance;
 * 2. old versions that no pin or reader protects. The largest storages are cut down to a common
 *    size;
 * 3. only if the shortfall is critical: pinned versions, in the same way;
 * 4. then retired storage, largest first.
 *
 * The versions of the last few seconds cannot be discarded yet. They count as freed, because the
 * next rounds discard them. Otherwise one busy table would cost all others their history. */
#include "retention/pressure.h"

#include "base/sort.h"

enum {
    CUTS_MAX = 256,                      /* per round */
    CLEARS_MAX = 4096,                   /* per round */
    AHEAD_US = RETENTION_GRACE_US / 2,   /* how far a bound may exceed the limit of GC thresholds */
    BLOCKED_US = 3 * RETENTION_GRACE_US, /* a limit this old is held back by a long transaction */
    PRECISION_US = 100 * 1000,           /* of a bound */
    PRECISION_SHARE = 32,                /* or 1/N of the remaining window, if that is more */
    SPARED_US = 60 * 1000 * 1000,
};

struct planner {
    struct history_node *h;
    const struct survey *s;
    struct arena        *a;
    struct plan         *plan;
    hlc_ts               ceiling;    /* of bounds */
    bool                 is_blocked; /* versions above it cannot be discarded soon */
    uint64_t             freed;      /* bytes, once the plan is carried out */
};

struct candidate {
    const struct holder *holder;
    hlc_ts               from, to; /* its bound can move between these */
    uint64_t             gone;     /* bytes that `from` frees */
    uint64_t             size;     /* further bytes that can be freed */
};

static status expired_at(const struct planner *p, const struct holder *x, hlc_ts ts, uint64_t *size)
{
    struct engine_span_bytes bytes;

    TRY_RETURN(engine_span_bytes(p->h->o.engine, x->span.start, x->span.end, ts, &bytes));
    *size = bytes.expired;
    if (env_yield_due(p->h->env))
        env_yield(p->h->env);
    return STATUS_OK;
}

hlc_ts pressure_slot_pin(const struct history_node *h, hlc_ts limit)
{
    hlc_ts oldest = HLC_TS_MAX;

    for (const struct pin *p = h->rules->pins; p < h->rules->pins + h->rules->pin_count; p++)
        if (!p->has_ended && !p->pin.is_broken && p->pin.ts > limit &&
            slice_starts_with(slice_cstr(p->pin.holder), SLICE_LIT(HISTORY_SLOT_PIN)))
            oldest = MIN(oldest, p->pin.ts);
    return oldest;
}

hlc_ts pressure_spared_pin(const struct history_node *h)
{
    return pressure_slot_pin(h, ts_before(history_now(h), SPARED_US));
}

/* ---- one storage ---- */

/* As rules_pinned(), but with this node's readers, and without broken pins. */
static hlc_ts pinned(const struct history_node *h, uint64_t storage_id)
{
    const struct rules *r = h->rules;
    hlc_ts              oldest = readers_oldest(h, storage_id);

    if (rules_pinned(r, storage_id) == HLC_TS_MAX)
        return oldest;
    for (const struct pin *p = r->pins; p < r->pins + r->pin_count; p++)
        if (!p->has_ended && !p->pin.is_broken && pin_has_storage(&p->pin, storage_id))
            oldest = MIN(oldest, p->pin.ts);
    return oldest;
}

/* The storage's history below its pins, or with `above_pins` the rest. */
static status weigh(const struct planner *p, const struct holder *x, bool above_pins,
                    struct candidate *c)
{
    hlc_ts   pin = MAX(pinned(p->h, x->storage_id), x->threshold);
    uint64_t all = x->bytes.history;

    *c = (struct candidate){x, x->threshold, p->ceiling, x->bytes.expired, 0};
    if (all == c->gone || (above_pins && pin >= p->ceiling))
        return STATUS_OK;
    if (above_pins) {
        c->from = pin;
        TRY_RETURN(expired_at(p, x, pin, &c->gone));
    } else {
        c->to = MIN(pin, p->ceiling);
    }
    if (p->is_blocked || c->to < p->ceiling)
        TRY_RETURN(expired_at(p, x, c->to, &all));
    c->size = all - MIN(all, c->gone);
    return STATUS_OK;
}

/* The lowest bound that frees `wanted` bytes, or else the highest. */
static status find_bound(const struct planner *p, const struct candidate *c, uint64_t wanted,
                         hlc_ts *bound, uint64_t *gain)
{
    uint64_t now_us = hlc_wall_us(history_now(p->h)), low_us = hlc_wall_us(c->from), size;

    *bound = c->to;
    TRY_RETURN(expired_at(p, c->holder, c->to, &size));
    *gain = size - MIN(size, c->gone);
    while (*gain > wanted) {
        uint64_t high_us = hlc_wall_us(*bound), middle_us = low_us + (high_us - low_us) / 2;

        if (high_us - low_us <=
            MAX((now_us - MIN(now_us, high_us)) / PRECISION_SHARE, (uint64_t)PRECISION_US))
            break;
        TRY_RETURN(expired_at(p, c->holder, hlc_make(middle_us, 0), &size));
        if (size < c->gone + wanted) {
            low_us = middle_us;
            continue;
        }
        *bound = hlc_make(middle_us, 0);
        *gain = size - c->gone;
    }
    return STATUS_OK;
}

/* A transaction writes one bound per storage. Cuts that do not fit wait for the next round. */
static void add_cut(struct plan *plan, struct cut cut)
{
    size_t i = 0;

    while (i < plan->cut_count && plan->cuts[i].storage_id != cut.storage_id)
        i++;
    if (i == CUTS_MAX)
        return;
    ASSERT(i == plan->cut_count || plan->cuts[i].bound <= cut.bound);
    plan->cuts[i] = cut;
    plan->cut_count = MAX(plan->cut_count, i + 1);
}

static status cut(struct planner *p, const struct candidate *c, uint64_t wanted)
{
    uint64_t id = c->holder->storage_id, gain = 0;
    hlc_ts   bound = 0;

    ASSERT(wanted <= c->size);
    if (c->from < c->to && p->plan->cut_count < CUTS_MAX)
        TRY_RETURN(find_bound(p, c, wanted, &bound, &gain));
    if (gain > 0 && bound > rules_bound(p->h->rules, id, p->plan->kind))
        add_cut(p->plan, (struct cut){id, bound});
    p->freed += MAX(gain, wanted);
    return STATUS_OK;
}

/* ---- all storages ---- */

static int by_size(const void *a, const void *b, void *ctx)
{
    return sort_compare_u64(&((const struct candidate *)b)->size,
                            &((const struct candidate *)a)->size, ctx);
}

/* The size to which the largest storages must be cut to free `wanted` bytes. */
static uint64_t level_for(const struct candidate *sorted, size_t count, uint64_t wanted)
{
    uint64_t sum = 0;

    for (size_t i = 1; i <= count; i++) {
        sum += sorted[i - 1].size;
        if (sum >= wanted && (i == count || (sum - wanted) / i >= sorted[i].size))
            return (sum - wanted) / i;
    }
    return 0;
}

/* Cut until p->freed reaches `goal`. A cut may free much more than intended, because all versions
 * of one large DELETE are freed together. So the level is recomputed after each cut. */
static status cut_tables(struct planner *p, bool above_pins, uint64_t goal)
{
    size_t            count = p->s->holder_count;
    struct candidate *all = ARENA_ARRAY(p->a, struct candidate, count);
    uint64_t          sum = 0;

    for (size_t i = 0; i < count; i++) {
        TRY_RETURN(weigh(p, &p->s->holders[i], above_pins, &all[i]));
        sum += all[i].size;
    }
    TRY_RETURN(sort_yielding(p->a, all, count, sizeof *all, by_size, NULL));
    goal = MIN(goal, p->freed + sum - MIN(sum, (uint64_t)NEGLIGIBLE_SIZE));
    for (size_t i = 0; i < count && p->freed < goal; i++) {
        if (p->plan->cut_count == CUTS_MAX) { /* the next rounds continue */
            p->freed = goal;
            break;
        }
        TRY_RETURN(cut(p, &all[i], all[i].size - level_for(all + i, count - i, goal - p->freed)));
    }
    return STATUS_OK;
}

/* The catalog's bound truncates the history of all tables, including dropped ones, so it has its
 * own allowance. */
static status cut_catalog(struct planner *p, bool above_pins, uint64_t allowance)
{
    struct candidate c;

    TRY_RETURN(weigh(p, &p->s->catalog, above_pins, &c));
    allowance = MAX(allowance, (uint64_t)NEGLIGIBLE_SIZE);
    return c.size > allowance ? cut(p, &c, c.size - allowance / 2) : STATUS_OK;
}

static void clear_dropped(struct planner *p, bool breaks_pins, uint64_t goal)
{
    const struct survey *s = p->s;
    struct plan         *plan = p->plan;
    hlc_ts               spared = pressure_spared_pin(p->h);
    uint64_t             left = 0;

    for (size_t i = 0; i < s->dropped_count; i++)
        left += s->dropped[i].size;
    plan->clears = ARENA_ARRAY(p->a, struct history_retired, s->dropped_count);
    for (const struct dropped *d = s->dropped;
         left > NEGLIGIBLE_SIZE && p->freed < goal && plan->clear_count < CLEARS_MAX; d++) {
        p->freed += d->size;
        left -= d->size;
        if (d->retired.ts > (breaks_pins ? spared : pinned(p->h, d->retired.storage_id)))
            continue; /* a later round clears it */
        plan->clears[plan->clear_count++] = d->retired;
        plan->cleared_size += d->size;
    }
}

static bool is_critical(const struct planner *p, const struct need *need)
{
    return need->critical > 0 && p->freed + NEGLIGIBLE_SIZE < need->critical;
}

static struct planner planner_of(struct history_node *h, const struct survey *s, struct arena *a,
                                 struct plan *out)
{
    *out = (struct plan){BOUND_PRESSURE, .cuts = ARENA_ARRAY(a, struct cut, CUTS_MAX)};
    return (struct planner){.h = h,
                            .s = s,
                            .a = a,
                            .plan = out,
                            .ceiling =
                                MIN(s->limit + hlc_make(AHEAD_US, 0), pressure_spared_pin(h)),
                            .is_blocked = s->limit < ts_before(history_now(h), BLOCKED_US),
                            .freed = s->going};
}

status pressure_plan_excess(struct history_node *h, const struct survey *s, uint64_t excess,
                            uint64_t margin, struct arena *a, struct plan *out)
{
    struct planner p = planner_of(h, s, a, out);

    out->kind = BOUND_WINDOW; /* which yields to pins, and raises no alert */
    TRY_RETURN(cut_tables(&p, false, excess + margin));
    clear_dropped(&p, false, excess - MIN(excess, (uint64_t)NEGLIGIBLE_SIZE));
    return STATUS_OK;
}

status pressure_plan(struct history_node *h, const struct survey *s, const struct need *need,
                     struct arena *a, struct plan *out)
{
    struct planner p = planner_of(h, s, a, out);

    if (p.freed < need->shortfall) {
        TRY_RETURN(cut_catalog(&p, false, need->catalog_max));
        TRY_RETURN(cut_tables(&p, false, need->shortfall + need->margin));
    }
    if (is_critical(&p, need))
        TRY_RETURN(cut_catalog(&p, true, need->catalog_max));
    if (is_critical(&p, need))
        TRY_RETURN(cut_tables(&p, true, need->critical + need->margin));
    if (need->is_stuck)
        p.freed = 0;
    if (is_critical(&p, need))
        clear_dropped(&p, true, need->critical + need->margin);
    return STATUS_OK;
}
