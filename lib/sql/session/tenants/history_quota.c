/* A survey visits every storage of the store. So the next one waits until the store has changed
 * enough to matter, and surveys take a bounded share of the store thread. */
#include "env/request.h"
#include "retention/quota.h"
#include "sql/catalog/history/journal.h"
#include "sql/catalog/search.h"
#include "sql/session/tenants/tenants.h"

enum {
    TICK_US = 1000 * 1000,
    REPORT_US = 60 * TICK_US, /* any change shows in the reported usage after this time */
    PAUSE_PER_WORK = 50,
    STEP_SHARE = 8, /* of the smallest limit */
    STEP_MAX = 64 << 20,
};

struct classifier {
    struct catalog_view  *v;
    struct umap           by_group; /* -> its struct history_quota */
    struct history_quota *quotas;
    struct drops          drops;
};

static const struct role_desc *payer_of(const struct classifier *k, uint64_t storage_id,
                                        const struct history_retired *retired)
{
    const struct table_desc *t = retired != NULL ? catalog_peek_table(k->v, retired->table_oid)
                                                 : catalog_table_of_storage(k->v, storage_id);

    if (t != NULL || retired == NULL)
        return t != NULL ? catalog_payer_of_table(k->v, t) : NULL;
    const struct journal_entry *e = drops_find(&k->drops, OBJECT_TABLE, retired->table_oid);

    if (e == NULL || e->record->n_dropped == 0)
        return catalog_payer(k->v, retired->database_oid, 0);
    const journal_dropped *d = e->record->dropped[0];

    if (d->kind == OBJECT_DATABASE) /* the session was in another one */
        return catalog_payer(k->v, 0, d->tenant_oid != 0 ? d->tenant_oid : d->owner_oid);
    return catalog_payer(k->v, e->record->database_oid, d->owner_oid);
}

static size_t quota_of(void *ctx, uint64_t storage_id, const struct history_retired *retired)
{
    const struct classifier    *k = ctx;
    const struct role_desc     *payer = payer_of(k, storage_id, retired);
    const struct history_quota *q = payer != NULL ? umap_get(&k->by_group, payer->oid) : NULL;

    return q != NULL ? (size_t)(q - k->quotas) : SIZE_MAX;
}

/* *step: by how much the store may change before the next survey; 0: an excess remains. */
static status enforce(struct sql_server *s, struct catalog_view *v, uint64_t *step)
{
    SCOPED(arena) struct arena *a = arena_new(s->heap, NULL);
    size_t                      count;
    const struct role_desc    **groups = catalog_list_groups(v, a, &count);
    struct classifier           k = {.v = v, .quotas = ARENA_ARRAY(a, struct history_quota, count)};
    status                      st = drops_read(v, a, &k.drops);

    umap_init(&k.by_group, s->heap);
    for (size_t i = 0; i < count; i++) {
        k.quotas[i].limit = group_limit(groups[i], SETTING_MAX_HISTORY);
        umap_put(&k.by_group, groups[i]->oid, &k.quotas[i]);
    }
    if (st_ok(st))
        st = history_enforce_quotas(s->txns, k.quotas, count, quota_of, &k);
    umap_deinit(&k.by_group);
    drops_deinit(&k.drops);
    TRY_RETURN(st);
    buf_reset(&s->stored_sizes);
    for (size_t i = 0; i < count; i++) {
        const struct history_quota *q = &k.quotas[i];
        struct stored_size          size = {groups[i]->oid, q->live, q->history};

        buf_append(&s->stored_sizes, &size, sizeof size);
        if (q->limit != 0)
            *step = MIN(*step, q->history > q->limit ? 0 : q->limit / STEP_SHARE);
    }
    return STATUS_OK;
}

struct watcher {
    uint64_t size, changed, step; /* of the store, in bytes */
    uint64_t version;             /* of the catalog */
    uint64_t earliest_us, latest_us;
};

/* Without limits in the cached catalog, only much writing is a reason to validate it. */
static status watch(struct sql_server *s, struct catalog_view *v, struct watcher *w)
{
    uint64_t size = history_store_size(s->txns), began_us;
    status   st;

    w->changed += MAX(size, w->size) - MIN(size, w->size);
    w->size = size;
    if (w->changed < STEP_MAX && !catalog_has_limits(v))
        return STATUS_OK;
    began_us = env_mono_us(s->env);
    if (began_us < w->earliest_us || (w->changed < w->step && w->version == catalog_version(v) &&
                                      (w->changed == 0 || began_us < w->latest_us)))
        return STATUS_OK;
    catalog_view_step(v);
    TRY_RETURN(catalog_view_validate(v));
    *w = (struct watcher){size, .step = STEP_MAX, .version = catalog_version(v),
                          .latest_us = began_us + REPORT_US};
    st = catalog_has_limits(v) ? enforce(s, v, &w->step) : STATUS_OK;
    w->earliest_us =
        began_us + MIN(PAUSE_PER_WORK * (env_mono_us(s->env) - began_us), (uint64_t)REPORT_US);
    w->step = st_ok(st) ? w->step : 0;
    return st;
}

void history_quota_main(struct env *env, void *server)
{
    struct sql_server *s = server;
    struct watcher     w = {.size = history_store_size(s->txns)};

    env_begin_request(env, 0, REQUEST_LOW);
    fiber_set_priority(fiber_self(env), ENV_PRIORITY_SQL);
    while (!env_cancelled(env)) {
        struct catalog_view *v = NULL;
        status               st = env_sleep_us(env, TICK_US);

        if (st_ok(st))
            st = catalog_view_open_cached(s->catalog, &v);
        st_clear(st_ok(st) ? watch(s, v, &w) : st); /* it fails without a quorum */
        catalog_view_close(v);
    }
}
