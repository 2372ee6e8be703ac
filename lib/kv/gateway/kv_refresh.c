/* Read refreshes: one message per leaseholder, to all leaseholders concurrently. */
#include "base/assert.h"
#include "env/store_thread.h"
#include "kv/gateway/gateway.h"
#include "kv/revalidate.h"

/* ---- sequentially ---- */

/* Whether the response makes progress, so that the next request differs. */
static bool is_progress(const Kv__Refresh *asked, const Kv__Refreshed *m)
{
    slice resume = pb_slice(m->resume);

    if (m->changed || m->done >= asked->n_spans)
        return m->done <= asked->n_spans;
    return resume.size == 0 ? m->done > 0
                            : slice_cmp(resume, pb_slice(asked->spans[m->done]->start)) > 0;
}

static status refresh_elsewhere(struct kv *kv, struct refresh *r)
{
    struct ask  q;
    Kv__Refresh m;

    ask_init(&q, r->resume.size > 0 ? r->resume : r->spans[r->at].start, refresh_arena(kv->env, r));
    kv__refresh__init(&m);
    m.n_spans = r->count - r->at;
    m.spans = put_spans(r->arena, &r->spans[r->at], m.n_spans);
    if (r->resume.size > 0)
        m.spans[0]->start = pb_bytes(r->resume);
    m.from = r->from;
    m.to = r->to;
    m.limit = r->limit;
    q.request.txn_id = r->txn_id;
    q.request.of_case = KV__REQUEST__OF_REFRESH;
    q.request.refresh = &m;
    TRY_RETURN(ask(kv, NULL, &q));
    if (q.answer == NULL)
        return STATUS_OK;
    if (q.answer->of_case != KV__ANSWER__OF_REFRESHED || !is_progress(&m, q.answer->refreshed))
        return ask_malformed(&q);
    if (q.answer->refreshed->changed)
        key_change_set(&r->change, pb_slice(q.answer->refreshed->changed_key),
                       q.answer->refreshed->changed_ts);
    r->at += q.answer->refreshed->done;
    r->resume = pb_slice(q.answer->refreshed->resume);
    return STATUS_OK;
}

static status refresh_in_order(struct kv *kv, struct refresh *r)
{
    bool moved;

    while (!refresh_is_done(r)) {
        TRY_RETURN(local_refresh(kv->store, r, &moved));
        if (!moved)
            break;
        TRY_RETURN(refresh_elsewhere(kv, r));
    }
    return STATUS_OK;
}

/* ---- in parallel ---- */

/* The spans that begin at one store. */
struct group {
    struct group   *next;
    struct kv      *kv;
    uint64_t        node;
    struct kv_span *spans;
    size_t          capacity;
    struct refresh  refresh;
    struct fiber   *fiber;
    status          st;
};

static status group_spans(struct kv *kv, struct refresh *r, struct group **groups)
{
    struct arena *a = refresh_arena(kv->env, r);

    for (size_t i = r->at; i < r->count; i++) {
        struct kv_span  span = r->spans[i];
        struct attempts tries = {0};
        struct group   *g = *groups;
        uint64_t        node;

        if (i == r->at && r->resume.size > 0)
            span.start = r->resume;
        TRY_RETURN(attempt_next(kv, span.start, &tries, &node));
        while (g != NULL && g->node != node)
            g = g->next;
        if (g == NULL) {
            g = ARENA_NEW(a, struct group);
            *g = (struct group){
                .next = *groups,
                .kv = kv,
                .node = node,
                .refresh = {.txn_id = r->txn_id, .from = r->from, .to = r->to, .limit = r->limit}};
            *groups = g;
        }
        ARENA_GROW(a, g->spans, g->refresh.count, g->capacity);
        g->spans[g->refresh.count++] = span;
    }
    return STATUS_OK;
}

static void group_main(struct env *env, void *arg)
{
    struct group *g = arg;

    (void)env;
    g->refresh.spans = g->spans;
    g->st = refresh_in_order(g->kv, &g->refresh);
    arena_free(g->refresh.arena);
}

/* A group without a fiber runs in the caller's. */
static status refresh_groups(struct kv *kv, struct refresh *r)
{
    struct group *groups = NULL;
    status        st = group_spans(kv, r, &groups);

    TRY_RETURN(st);
    for (struct group *g = groups->next; g != NULL; g = g->next)
        st_clear(env_spawn(kv->env, "kv refresh", group_main, g, &g->fiber));
    for (struct group *g = groups; g != NULL; g = g->next) {
        if (g->fiber == NULL) {
            group_main(kv->env, g);
        } else {
            if (!st_ok(st) || r->change.is_changed)
                fiber_cancel(g->fiber);
            fiber_join(g->fiber);
        }
        if (!st_ok(st) || r->change.is_changed) {
            st_clear(g->st);
            continue;
        }
        st = g->st;
        r->change = g->refresh.change;
    }
    return st;
}

static status refresh_all(struct kv *kv, struct refresh *r)
{
    bool   moved;
    status st;

    DASSERT(r->from <= r->to);
    row_cache_refresh(kv, r);
    st = local_refresh(kv->store, r, &moved);
    if (st_ok(st) && !refresh_is_done(r))
        st = r->count - r->at > 1 ? refresh_groups(kv, r) : refresh_in_order(kv, r);
    arena_free(r->arena);
    return st;
}

STORE_THREAD_CALL(status, refresh_all, (struct kv *, kv), (struct refresh *, r));

status kv_find_change(struct kv *kv, uint64_t txn_id, const struct kv_span *spans, size_t count,
                      hlc_ts from, hlc_ts to, struct key_change *change)
{
    struct refresh r = {.txn_id = txn_id, .spans = spans, .count = count, .from = from, .to = to};
    status         st = on_worker() ? refresh_all_on_store_thread(kv, &r) : refresh_all(kv, &r);

    *change = r.change;
    return st;
}

status kv_refresh(struct kv *kv, uint64_t txn_id, const struct kv_span *spans, size_t count,
                  hlc_ts from, hlc_ts to, bool *changed)
{
    struct key_change change = {.is_changed = true};
    status            st = kv_find_change(kv, txn_id, spans, count, from, to, &change);

    *changed = change.is_changed;
    return st;
}

status kv_revalidate(struct kv *kv, const struct kv_read *read, const struct kv_span *spans,
                     size_t count, hlc_ts from, bool *changed)
{
    struct refresh r = {.txn_id = read->txn_id,
                        .spans = spans,
                        .count = count,
                        .from = from,
                        .to = read->ts,
                        .limit = read->limit};
    status         st = on_worker() ? refresh_all_on_store_thread(kv, &r) : refresh_all(kv, &r);

    *changed = r.change.is_changed;
    return st;
}
