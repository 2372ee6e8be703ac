/* One fiber erases in passes. A pass serves all erasures that are due when it begins: it settles,
 * truncates the Raft logs, and has the engine rewrite its files. */
#include "range/replica/erase.h"

#include "env/fiber_stop.h"
#include "env/request.h"
#include "range/replica/erase_internal.h"

enum {
    FORGET_US = 60 * 1000 * 1000,
    OTHERS_US = 3 * 1000 * 1000, /* how long a pass waits for the other stores to settle */
    REST_US = 1000 * 1000,       /* between two passes */
    POLL_US = 100 * 1000,
};

enum erasure_state {
    ERASURE_DUE,
    ERASURE_SPANS_DONE, /* but the logs of other ranges were not truncated */
    ERASURE_DONE,
};

struct erasure {
    struct list        link;
    struct arena      *arena;
    struct erase_order order;
    enum erasure_state state;
    bool               has_settled, is_in_pass;
    uint64_t           epoch, asked_us;
    /* Ranges that arrived in unclean snapshots, and have not settled since. */
    struct kv_span    *suspects;
    size_t             suspect_count, suspect_capacity;
    size_t             suspects_in_pass; /* the first ones, which the running pass settles */
};

struct eraser {
    struct store    *s;
    struct list      erasures;
    struct fiber    *fiber;
    struct env_cond  wake;
    struct buf       step;
    bool             is_failing;  /* the last pass failed */
    const char      *engine_step; /* overrides `step`, unless NULL */
    struct log_limit warnings;
};

#define ERASURE_OF(it) CONTAINER_OF(it, struct erasure, link)

static struct kv_span copy_span(struct arena *a, slice start, slice end)
{
    return (struct kv_span){arena_copy(a, start), arena_copy(a, end)};
}

static bool overlaps_any(const struct range_desc *d, const struct kv_span *spans, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (range_desc_overlaps(d, spans[i].start, spans[i].end))
            return true;
    }
    return false;
}

/* ---- snapshots ---- */

void erase_filter_init(struct erase_filter *f, struct store *s, const struct eraser *e,
                       const struct range_desc *d)
{
    size_t id_capacity = 0, span_capacity = 0;

    *f = (struct erase_filter){0};
    if (e == NULL || list_empty(&e->erasures))
        return;
    f->arena = arena_new(s->heap, NULL);
    buf_init(&f->key, s->heap);
    LIST_FOR_EACH (it, &e->erasures) {
        const struct erasure *x = ERASURE_OF(it);

        if (!x->has_settled || overlaps_any(d, x->suspects, x->suspect_count))
            continue;
        ARENA_GROW(f->arena, f->ids, f->id_count, id_capacity);
        f->ids[f->id_count++] = x->order.id;
        for (size_t i = 0; i < x->order.count; i++) {
            struct kv_span span = x->order.spans[i];

            if (!overlaps_any(d, &span, 1))
                continue;
            span = copy_span(f->arena, span.start, span.end);
            ARENA_GROW(f->arena, f->spans, f->span_count, span_capacity);
            f->spans[f->span_count++] = (struct erased_span){span.start, span.end, x->order.ts};
        }
    }
}

void erase_filter_deinit(struct erase_filter *f)
{
    arena_free(f->arena);
    buf_deinit(&f->key);
}

bool erase_filter_drops(struct erase_filter *f, const struct engine_iter *version)
{
    for (size_t i = 0; i < f->span_count; i++) {
        const struct erased_span *span = &f->spans[i];

        if (version->ts > span->ts || slice_cmp(version->key, span->start) < 0 ||
            !key_is_below(version->key, span->end))
            continue;
        if (slice_eq(version->key, buf_slice(&f->key)))
            return true;
        buf_set(&f->key, version->key);
        return version->tombstone;
    }
    return false;
}

void eraser_note_snapshot(struct eraser *e, const struct range_desc *d, const uint64_t *ids,
                          size_t count)
{
    if (e == NULL)
        return;
    LIST_FOR_EACH (it, &e->erasures) {
        struct erasure *x = ERASURE_OF(it);
        size_t          i = 0;

        while (i < count && ids[i] != x->order.id)
            i++;
        if (i < count)
            continue;
        RANGE_FOR_EACH_SPAN (span, d) {
            ARENA_GROW(x->arena, x->suspects, x->suspect_count, x->suspect_capacity);
            x->suspects[x->suspect_count++] = copy_span(x->arena, span.start, span.end);
        }
        x->epoch++;
        env_signal(e->s->env, &e->wake);
    }
}

/* ---- a pass ---- */

/* A log that may have erased versions up to an index. */
struct cut {
    uint64_t range_id, index;
    bool     is_of_spans;
};

struct pass {
    struct eraser      *e;
    struct arena       *arena;
    struct erased_span *spans;
    size_t              span_count;
    struct cut         *cuts;
    size_t              cut_count;
    bool                cuts_all;
};

static bool is_due(const struct erasure *x)
{
    return x->state == ERASURE_DUE || x->suspect_count > 0 ||
           (x->state == ERASURE_SPANS_DONE && x->order.all_have_settled);
}

/* False: none is due. */
static bool begin_pass(struct pass *p)
{
    size_t capacity = 0;
    bool   has_any = false;

    LIST_FOR_EACH (it, &p->e->erasures) {
        struct erasure *x = ERASURE_OF(it);

        x->is_in_pass = is_due(x);
        if (!x->is_in_pass)
            continue;
        has_any = true;
        x->state = ERASURE_DUE;
        x->suspects_in_pass = x->suspect_count;
        for (size_t i = 0; i < x->order.count; i++) {
            ARENA_GROW(p->arena, p->spans, p->span_count, capacity);
            p->spans[p->span_count++] =
                (struct erased_span){x->order.spans[i].start, x->order.spans[i].end, x->order.ts};
        }
    }
    return has_any;
}

static void note_settled(struct eraser *e)
{
    LIST_FOR_EACH (it, &e->erasures) {
        struct erasure *x = ERASURE_OF(it);

        if (!x->is_in_pass)
            continue;
        x->has_settled = true;
        x->suspect_count -= x->suspects_in_pass;
        if (x->suspect_count > 0)
            memmove(x->suspects, x->suspects + x->suspects_in_pass,
                    x->suspect_count * sizeof *x->suspects);
    }
}

/* The log of a range that was split also has entries for the other half. */
static bool is_of_spans(const struct pass *p, const struct replica *r)
{
    for (size_t i = 0; i < p->span_count; i++) {
        if (range_desc_overlaps(r->desc, p->spans[i].start, p->spans[i].end))
            return true;
    }
    return r->bounds_index >= raft_log_first(r->s->log, r->range_id);
}

/* A log without a replica belongs to a range that was merged away; the sweeper removes it. */
static void list_cuts(struct pass *p)
{
    struct store *s = p->e->s;
    size_t        position = 0, capacity = 0;
    uint64_t      id;

    while (raft_log_next_range(s->log, &position, &id)) {
        const struct replica *r = store_replica(s, id);
        uint64_t              index = r != NULL ? r->applied : raft_log_last(s->log, id);

        if (index <= LOG_START_INDEX || index < raft_log_first(s->log, id))
            continue;
        ARENA_GROW(p->arena, p->cuts, p->cut_count, capacity);
        p->cuts[p->cut_count++] = (struct cut){.range_id = id, .index = index};
    }
    for (size_t i = 0; i < p->cut_count; i++) {
        const struct replica *r = store_replica(s, p->cuts[i].range_id);

        p->cuts[i].is_of_spans = r == NULL || r->desc == NULL || is_of_spans(p, r);
        if (env_yield_due(s->env))
            env_yield(s->env);
    }
}

static bool have_all_settled(const struct eraser *e)
{
    LIST_FOR_EACH (it, &e->erasures) {
        if (ERASURE_OF(it)->is_in_pass && ERASURE_OF(it)->order.all_have_settled)
            return true;
    }
    return false;
}

/* Wait for the other stores to settle, so that one pass is usually enough. */
static void await_others(struct pass *p)
{
    struct env *env = p->e->s->env;
    uint64_t    deadline_us = env_deadline(env, OTHERS_US);
    status      st = STATUS_OK;

    buf_set(&p->e->step, SLICE_LIT("waiting for the other nodes"));
    while (st_ok(st) && !have_all_settled(p->e))
        st = env_wait(env, &p->e->wake, deadline_us);
    st_clear(st);
    p->cuts_all = have_all_settled(p->e);
}

/* Request the truncations that have not happened yet; false: there are none. */
static bool want_cuts(const struct pass *p)
{
    struct store *s = p->e->s;
    bool          has_any = false;

    for (size_t i = 0; i < p->cut_count; i++) {
        const struct cut *c = &p->cuts[i];

        if ((!p->cuts_all && !c->is_of_spans) ||
            raft_log_first(s->log, c->range_id) > MIN(c->index, raft_log_last(s->log, c->range_id)))
            continue;
        has_any = true;
        if (store_replica(s, c->range_id) != NULL)
            raft_log_compact(s->log, c->range_id, c->index);
    }
    return has_any;
}

static status cut_logs(struct pass *p)
{
    struct store *s = p->e->s;

    buf_set(&p->e->step, SLICE_LIT("cutting Raft logs"));
    TRY_RETURN(engine_checkpoint(s->o.engine));
    for (unsigned round = 0; want_cuts(p); round++) {
        TRY_RETURN(env_sleep_us(s->env, round > 0 ? POLL_US : 0));
        TRY_RETURN(store_check_running(s));
        TRY_RETURN(store_settle_bounds(s));
        TRY_RETURN(raft_log_truncate(s->log));
    }
    return STATUS_OK;
}

static status run_pass(struct pass *p)
{
    struct eraser *e = p->e;
    status         st;

    TRY_RETURN(store_settle(e->s, &e->step));
    note_settled(e);
    list_cuts(p);
    await_others(p);
    TRY_RETURN(cut_logs(p));
    st = engine_erase(e->s->o.engine, p->spans, p->span_count, &e->engine_step);
    e->engine_step = NULL;
    TRY_RETURN(st);
    LIST_FOR_EACH (it, &e->erasures) {
        if (ERASURE_OF(it)->is_in_pass)
            ERASURE_OF(it)->state = p->cuts_all ? ERASURE_DONE : ERASURE_SPANS_DONE;
    }
    buf_set(&e->step, SLICE_LIT("about to begin"));
    return STATUS_OK;
}

/* ---- the fiber ---- */

static void forget(struct eraser *e, uint64_t asked_before_us)
{
    LIST_FOR_EACH (it, &e->erasures) {
        struct erasure *x = ERASURE_OF(it);

        if (x->asked_us < asked_before_us) {
            list_remove(&x->link);
            arena_free(x->arena);
        }
    }
}

/* Omits the error's message, which may contain a key, because job state is stored. */
static void note_failure(struct eraser *e, status st)
{
    buf_reset(&e->step);
    buf_printf(&e->step, "retrying after error %s", status_sqlstate(st));
    log_warn_limited(env_log(e->s->env), &e->warnings, "could not erase", kv_status(st));
}

static void eraser_main(struct env *env, void *arg)
{
    struct eraser *e = arg;

    env_begin_request(env, 0, REQUEST_LOW);
    while (!env_cancelled(env)) {
        SCOPED(arena) struct arena *a = arena_new(e->s->heap, NULL);
        struct pass                 p = {.e = e, .arena = a};
        uint64_t                    now_us = env_mono_us(env);
        status                      st;

        forget(e, now_us - MIN(now_us, (uint64_t)FORGET_US));
        if (!begin_pass(&p)) {
            st_clear(env_wait(env, &e->wake, list_empty(&e->erasures) ? 0 : now_us + FORGET_US));
            continue;
        }
        st = run_pass(&p);
        e->is_failing = !st_ok(st) && !env_cancelled(env);
        if (e->is_failing)
            note_failure(e, st);
        st_clear(st);
        st_clear(env_sleep_us(env, REST_US));
    }
}

status eraser_start(struct store *s, struct eraser **out)
{
    struct eraser *e = heap_must_alloc(s->heap, 1, sizeof *e);
    status         st;

    e->s = s;
    e->warnings.interval_us = FORGET_US;
    list_init(&e->erasures);
    env_cond_init(&e->wake);
    buf_init(&e->step, s->heap);
    st = env_spawn_service(s->env, "eraser", eraser_main, e, &e->fiber);
    if (!st_ok(st)) {
        heap_free(e);
        return st;
    }
    buf_set(&e->step, SLICE_LIT("about to begin"));
    snapshots_set_eraser(s, e);
    rpc_on_call(s->o.rpc, RPC_RANGE_COMMITS, &kv__range_numbers__descriptor, store_answer_commits,
                s);
    *out = e;
    return STATUS_OK;
}

void eraser_stop(struct eraser *e)
{
    if (e == NULL)
        return;
    rpc_off(e->s->o.rpc, RPC_RANGE_COMMITS);
    fiber_stop(e->fiber);
    snapshots_set_eraser(e->s, NULL);
    forget(e, UINT64_MAX);
    buf_deinit(&e->step);
    env_cond_deinit(&e->wake);
    heap_free(e);
}

/* ---- orders ---- */

static struct erasure *find(const struct eraser *e, uint64_t id)
{
    LIST_FOR_EACH (it, &e->erasures) {
        if (ERASURE_OF(it)->order.id == id)
            return ERASURE_OF(it);
    }
    return NULL;
}

bool eraser_knows(const struct eraser *e, uint64_t id)
{
    return find(e, id) != NULL;
}

static struct erasure *erasure_of(struct eraser *e, const struct erase_order *order)
{
    struct arena   *a;
    struct erasure *x = find(e, order->id);
    struct kv_span *spans;

    if (x != NULL)
        return x;
    a = arena_new(e->s->heap, NULL);
    x = ARENA_NEW(a, struct erasure);
    *x = (struct erasure){.arena = a, .order = *order, .epoch = env_rand64(e->s->env)};
    x->order.spans = spans = ARENA_ARRAY(a, struct kv_span, order->count + 1);
    for (size_t i = 0; i < order->count; i++)
        spans[i] = copy_span(a, order->spans[i].start, order->spans[i].end);
    list_push_back(&e->erasures, &x->link);
    return x;
}

void eraser_ask(struct eraser *e, const struct erase_order *order, struct arena *a,
                struct erase_report *out)
{
    struct erasure *x = erasure_of(e, order);

    x->asked_us = env_mono_us(e->s->env);
    x->order.all_have_settled = order->all_have_settled;
    *out = (struct erase_report){.has_settled = x->has_settled, .epoch = x->epoch};
    if (is_due(x)) {
        env_signal(e->s->env, &e->wake);
        out->is_failing = e->is_failing;
        out->step = e->engine_step != NULL ? e->engine_step : arena_strdup(a, buf_cstr(&e->step));
    } else if (snapshots_expect_state(e->s)) {
        out->step = "receiving a snapshot";
    } else {
        out->is_done = x->state == ERASURE_DONE;
    }
}
