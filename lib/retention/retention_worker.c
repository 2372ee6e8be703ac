/* The retention worker: a fiber that runs once a second, and writes only when something must
 * change.
 *
 * On every node it pins for the local readers, and applies the setting of the cluster's window. On
 * the leaseholder of the rules it also clears retired storage and removes redundant rules. */
#include "retention/history_internal.h"

#include <stdlib.h>

#include "base/sort.h"
#include "cluster/setting_read.h"
#include "cluster/settings.h"
#include "retention/erasure.h"
#include "retention/windows.h"
#include "kv/leaseholder.h"

enum {
    REMOVALS_MAX = 1024, /* per round */
    CLEARED_MAX = 20000, /* storages with a BOUND_CLEARED bound; every node caches them all */
};

/* ---- the cluster's window ---- */

/* Job descriptions are stored and compared: do not reword this one. */
static status erase_all_tables(struct history_node *h, struct txn *t, struct arena *a)
{
    struct erasure_order order = {.description = "erase the past: the cluster's window is 0",
                                  .storage_ids = &(uint64_t){HISTORY_ALL_TABLES},
                                  .storage_count = 1};
    uint64_t             job;

    return erasure_begin(h->env, t, a, &order, &job);
}

static status follow_setting(struct history_node *h, struct txn *t, const void *arg)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(h->env), NULL);
    const char                 *text;
    uint64_t                    before_us, wanted_us;

    (void)arg;
    TRY_RETURN(records_lock_cluster_window(t, LOCK_UPDATE, &before_us));
    TRY_RETURN(cluster_setting_read(t, a, WINDOW_SETTING, &text));
    wanted_us = strtoull(text, NULL, 10) * 1000;
    if (before_us == wanted_us)
        return STATUS_OK;
    TRY_RETURN(records_put_bound(
        t, before_us == HISTORY_CLUSTER_WINDOW
               ? (struct new_bound){HISTORY_CATALOG, BOUND_END, 0, 0}
               : (struct new_bound){HISTORY_ALL_TABLES, BOUND_WINDOW, 0, before_us}));
    if (before_us != HISTORY_CLUSTER_WINDOW && wanted_us == 0)
        TRY_RETURN(erase_all_tables(h, t, a));
    return records_put_window(t, HISTORY_ALL_TABLES, wanted_us);
}

static bool is_settled(const struct history_node *h)
{
    return h->rules->cluster->has_window &&
           h->rules->cluster->window_us ==
               cluster_setting_number(h->o.cluster, WINDOW_SETTING) * 1000;
}

status history_settle(struct txn_system *s)
{
    struct history_node *h = txn_system_history(s);

    if (h == NULL)
        return STATUS_OK;
    TRY_RETURN(history_read_rules(h));
    if (is_settled(h))
        return STATUS_OK;
    TRY_RETURN(history_transact(h, follow_setting, NULL, NULL));
    return history_read_rules(h); /* another node may have been faster */
}

hlc_ts history_beginning(const struct txn_system *s)
{
    const struct history_node *h = txn_system_history(s);

    return h != NULL ? rules_bound(h->rules, HISTORY_CATALOG, BOUND_END) : 0;
}

/* ---- redundant rules ---- */

struct redundant_rules {
    struct history_bound *bounds;
    size_t                bound_count;
    struct pin           *pins;
    size_t                pin_count;
    hlc_ts                cleared; /* a cluster-wide bound that replaces those of single storages */
    hlc_ts                shrunk;  /* not 0: there are too many of those */
};

static bool is_single_clear(const struct rules *r, const struct history_bound *f)
{
    return f->kind == BOUND_CLEARED && !rules_of(r, f->storage_id)->has_window;
}

static void find_bounds(const struct history_node *h, struct arena *a, struct redundant_rules *s)
{
    const struct rules *r = h->rules;
    hlc_ts  forgettable = MIN(rules_forgettable(r, h->read_ts), kv_threshold_limit(h->kv));
    hlc_ts *clears = NULL;
    size_t  clear_count = 0, capacity = 0;

    for (size_t i = 0; i < r->count; i++) {
        for (size_t k = 0; k < r->sorted[i]->bound_count && s->bound_count < REMOVALS_MAX; k++) {
            const struct history_bound *f = &r->sorted[i]->bounds[k];

            if (is_single_clear(r, f) && f->ts <= forgettable) {
                s->cleared = MAX(s->cleared, f->ts);
                s->bounds[s->bound_count++] = *f;
            } else if (rules_bound_is_redundant(r, f, h->read_ts)) {
                s->bounds[s->bound_count++] = *f;
            } else if (is_single_clear(r, f)) {
                ARENA_GROW(a, clears, clear_count, capacity);
                clears[clear_count++] = f->ts;
            }
        }
    }
    if (clear_count <= CLEARED_MAX)
        return;
    sort_stable(arena_heap(a), clears, clear_count, sizeof *clears, sort_compare_u64, NULL);
    s->shrunk = MIN(clears[clear_count / 2], r->catalog->pinned);
    if (s->shrunk <= rules_bound(r, HISTORY_ALL_TABLES, BOUND_PRESSURE))
        s->shrunk = 0;
}

static void find_pins(const struct history_node *h, struct arena *a, struct redundant_rules *s)
{
    for (size_t i = 0; i < h->rules->pin_count && s->pin_count < REMOVALS_MAX; i++) {
        const struct pin *p = &h->rules->pins[i];

        if (p->pin.until_us < hlc_wall_us(h->read_ts))
            s->pins[s->pin_count++] =
                (struct pin){.pin.holder = arena_strdup(a, p->pin.holder), .written = p->written};
    }
}

static status remove_redundant(struct history_node *h, struct txn *t, const void *redundant)
{
    const struct redundant_rules *s = redundant;

    (void)h;
    for (size_t i = 0; i < s->pin_count; i++)
        TRY_RETURN(records_remove_pin(t, s->pins[i].pin.holder, s->pins[i].written));
    for (size_t i = 0; i < s->bound_count; i++)
        TRY_RETURN(records_remove_bound(t, &s->bounds[i]));
    if (s->cleared != 0)
        TRY_RETURN(records_put_bound(
            t, (struct new_bound){HISTORY_ALL_TABLES, BOUND_CLEARED, s->cleared, BOUND_FIXED}));
    if (s->shrunk != 0)
        TRY_RETURN(records_put_bound(
            t, (struct new_bound){HISTORY_ALL_TABLES, BOUND_PRESSURE, s->shrunk, BOUND_FIXED}));
    return STATUS_OK;
}

static status tidy(struct history_node *h)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(h->env), NULL);
    size_t                      bound_count = 0;
    struct redundant_rules      s = {0};

    for (size_t i = 0; i < h->rules->count; i++)
        bound_count += h->rules->sorted[i]->bound_count;
    s.bounds = ARENA_ARRAY(a, struct history_bound, MIN(bound_count, (size_t)REMOVALS_MAX));
    s.pins = ARENA_ARRAY(a, struct pin, MIN(h->rules->pin_count, (size_t)REMOVALS_MAX));
    find_bounds(h, a, &s);
    find_pins(h, a, &s);
    if (s.bound_count == 0 && s.pin_count == 0 && s.shrunk == 0)
        return STATUS_OK;
    TRY_RETURN(history_transact(h, remove_redundant, &s, NULL));
    if (s.shrunk != 0)
        events_add(cluster_events(h->o.cluster), EVENT_HISTORY_SHRUNK, 0, 0,
                   "more than %d dropped tables were cleared before the end of the window",
                   CLEARED_MAX);
    return STATUS_OK;
}

status retention_worker_run(struct history_node *h)
{
    st_clear(readers_keep(h)); /* the other duties may free the space that it needs */
    if (h->primary != NULL)
        return STATUS_OK;
    if (!is_settled(h))
        TRY_RETURN(history_settle(h->o.txns));
    if (leaseholder_range(h->kv, records_of_rules().start) == 0)
        return STATUS_OK;
    TRY_RETURN(retired_sweep(h));
    return tidy(h);
}
