/* The row cache (kv/row_cache.h) at a gateway. An index in demand gets a fiber, which
 * 1. finds its *pieces*, one for each range, and watches their sizes and writes for a second;
 * 2. has the index put on the cache list, and waits until all stores must have seen that;
 * 3. leases the pieces at other nodes, loads their rows, and reloads those that are evicted.
 * The fiber ends, and the rows are freed, as soon as the index is not worth caching. */
#include "base/assert.h"
#include "env/request.h"
#include "kv/forwarding.h"
#include "kv/gateway/cached_rows.h"
#include "kv/gateway/kv_route.h"
#include "kv/gateway/row_cache_internal.h"
#include "kv/knobs.h"
#include "kv/util/fan_out.h"
#include "range/keys.h"
#include "rpc/distance.h"
#include "rpc/version.h"

enum {
    MS = 1000,
    SECOND_US = 1000 * MS,
    SLOTS = 256,
    INDEXES_MAX = 64,
    PIECES_MAX = 32,
    POOL_DIVISOR = 16, /* the cache may take this part of the pool's limit */
    FILL_SIZE = 128 << 10,
    TRIAL_US = SECOND_US,
    REVIEW_US = 4 * SECOND_US,
    RENEWALS_PER_LEASE = 3,
    BACKOFF_US = 2 * SECOND_US,
    BACKOFF_DOUBLINGS_MAX = 5,
    /* An index is worth caching if it has a read per second for so many of its bytes. */
    BYTES_PER_READ = 256 << 10,
    /* A write calls every gateway that caches it, and waits for the leases after a failover. */
    WRITES_PER_SECOND_MAX = 2,
    READS_PER_WRITE = 32,
};

struct piece {
    struct list        link;
    struct kv_span     span; /* stored after the struct */
    uint64_t           node; /* its leaseholder */
    uint64_t           stored_size;
    uint32_t           writes;   /* that store's count, at the last response */
    uint64_t           lease_id; /* 0: it is only watched */
    uint64_t           until_us;
    hlc_ts             limit; /* the highest timestamp that it may read at */
    uint64_t           invalidations;
    struct cached_rows rows;
};

struct cached_index {
    struct kv     *kv;
    struct slot   *slot;
    struct kv_span span;   /* stored after the struct */
    struct list    pieces; /* in key order; only the index's fibers add and remove them */
    size_t         piece_count;
    bool           is_chosen, is_unfit;
    uint64_t       review_from_us, reads, writes; /* since the last review */
    uint64_t       listed_until_us;               /* wall time; 0: it is not listed */
    uint64_t       listed_since_us;
};

/* Indexes that share a slot evict each other's demand. */
struct slot {
    uint64_t             storage_id, index_id;
    uint64_t             since_us, backoff_until_us;
    unsigned             demand, failures;
    struct cached_index *index; /* NULL: none */
    struct fiber        *fiber; /* of that index, or of the last one until it is joined */
};

struct row_cache {
    struct slot         slots[SLOTS];
    size_t              index_count;
    size_t              size;   /* of all cached rows */
    struct umap         leases; /* struct piece, by lease id */
    struct fiber       *poller; /* NULL: the cache has stopped */
    struct mem_account *pool;   /* is charged with `size`; may be NULL */
    row_cache_rule_fn  *may_keep;
    void               *may_keep_ctx;
};

/* ---- pieces ---- */

static void note_size(struct kv *kv, size_t before, size_t after)
{
    mem_account_charge(kv->row_cache->pool, after);
    mem_account_release(kv->row_cache->pool, before);
    kv->row_cache->size += after - before;
    metric_set(&kv->follower_metrics.cache_size, (int64_t)kv->row_cache->size);
}

/* Whether the cache has too little memory for `size` bytes. */
static bool exceeds_memory(const struct row_cache *c, uint64_t size)
{
    return KNOB_EXCEEDED(size, ROW_CACHE_SIZE_MAX) ||
           (c->pool != NULL && c->pool->limit != 0 && size > c->pool->limit / POOL_DIVISOR);
}

/* The grantor is not notified: its side of the lease expires. */
static void piece_free(struct cached_index *x, struct piece *p)
{
    if (p->lease_id != 0) {
        umap_remove(&x->kv->row_cache->leases, p->lease_id);
        note_size(x->kv, p->rows.size, 0);
        cached_rows_deinit(&p->rows);
    }
    list_remove(&p->link);
    x->piece_count--;
    heap_free(p);
}

static uint64_t wall_us(const struct kv *kv)
{
    return hlc_wall_us(hlc_peek(kv->options.clock));
}

/* Invariant 3. */
static bool may_lease(const struct cached_index *x)
{
    return wall_us(x->kv) + SECOND_US < x->listed_until_us &&
           on_any_clock(env_mono_us(x->kv->env) - x->listed_since_us) >= CACHE_LIST_DELAY_US;
}

/* Send the piece's next request. False: the piece is no longer at that node, or has lost its
 * lease. */
static bool MAY_YIELD visit(struct cached_index *x, struct piece *p)
{
    struct kv                       *kv = x->kv;
    SCOPED(arena) struct arena      *a = arena_new(env_heap(kv->env), NULL);
    Linera__ReadLease__Request       q = LINERA__READ_LEASE__REQUEST__INIT;
    Linera__ReadLease__Cache         m = LINERA__READ_LEASE__CACHE__INIT;
    const Linera__ReadLease__Answer *answer;
    uint64_t                         node = kv_leaseholder_of(kv, p->span.start);
    uint64_t                         asked_us = env_mono_us(kv->env);

    if (node != p->node)
        return node == 0; /* the lease stays valid while the range has no leader */
    if (node != kv->options.node_id && may_lease(x)) {
        m.begins = p->lease_id == 0;
        q.id = m.begins ? env_rand64(kv->env) | 1 : p->lease_id;
        metric_add(&kv->follower_metrics.renewals, 1);
    }
    m.start = pb_bytes(p->span.start);
    m.end = pb_bytes(p->span.end);
    q.cache = &m;
    if ((answer = cache_call(kv, node, &q, a)) == NULL) {
        route_forget(kv, p->span.start);
        return true;
    }
    if (!slice_eq(pb_slice(answer->end), p->span.end) || (q.id != 0 && answer->ts == 0))
        return false;
    x->writes += answer->writes > p->writes ? answer->writes - p->writes : 0;
    p->writes = answer->writes;
    if (m.begins) {
        p->lease_id = q.id;
        umap_put(&kv->row_cache->leases, q.id, p);
        cached_rows_init(&p->rows, env_heap(kv->env), p->span);
        note_size(kv, 0, p->rows.size);
    }
    if (q.id != 0) {
        p->until_us = asked_us + on_any_clock(cache_lease_us(&kv->options));
        p->limit = answer->ts;
    }
    return true;
}

/* Add the piece that begins the gap, in front of `next`. NULL: its leaseholder was not found. */
static struct piece *MAY_YIELD find_piece(struct cached_index *x, struct kv_span gap,
                                          struct list *next)
{
    struct kv                       *kv = x->kv;
    SCOPED(arena) struct arena      *a = arena_new(env_heap(kv->env), NULL);
    Linera__ReadLease__Request       q = LINERA__READ_LEASE__REQUEST__INIT;
    Linera__ReadLease__Cache         m = LINERA__READ_LEASE__CACHE__INIT;
    uint64_t                         node = kv_leaseholder_of(kv, gap.start);
    const Linera__ReadLease__Answer *answer;
    struct piece                    *p;
    slice                            end;

    x->is_unfit |= node != 0 && rpc_distance_us(kv->options.rpc, node) > 0;
    if (node == 0 || x->is_unfit)
        return NULL;
    m.start = pb_bytes(gap.start);
    m.end = pb_bytes(gap.end);
    m.wants_size = true;
    q.cache = &m;
    answer = cache_call(kv, node, &q, a);
    end = answer != NULL ? pb_slice(answer->end) : SLICE_EMPTY;
    if (slice_cmp(end, gap.start) <= 0 || slice_cmp(end, gap.end) > 0) {
        route_forget(kv, gap.start);
        return NULL;
    }
    p = heap_must_alloc(env_heap(kv->env), 1, sizeof *p + gap.start.size + end.size);
    p->span = kv_span_copy_to((char *)(p + 1), gap.start, end);
    p->node = node;
    p->stored_size = answer->size;
    p->writes = answer->writes;
    list_insert_before(next, &p->link);
    x->piece_count++;
    return p;
}

static uint64_t stored_size(const struct cached_index *x)
{
    uint64_t size = 0;

    LIST_FOR_EACH (it, &x->pieces)
        size += CONTAINER_OF(it, struct piece, link)->stored_size;
    return size;
}

/* Find pieces for the keys that have none. Returns whether all keys have one. */
static bool MAY_YIELD cover_gaps(struct cached_index *x)
{
    slice from = x->span.start;

    for (struct list *next = x->pieces.next; slice_cmp(from, x->span.end) < 0;) {
        const struct piece *p = next != &x->pieces ? CONTAINER_OF(next, struct piece, link) : NULL;
        slice               end = p != NULL ? p->span.start : x->span.end;

        if (p != NULL && slice_eq(from, end))
            next = next->next;
        else if ((p = find_piece(x, (struct kv_span){from, end}, next)) == NULL)
            return false;
        x->is_unfit |= x->piece_count > PIECES_MAX ||
                       KNOB_EXCEEDED(stored_size(x), CACHED_INDEX_SIZE_MAX) ||
                       exceeds_memory(x->kv->row_cache, stored_size(x));
        if (x->is_unfit)
            return false;
        from = p->span.end;
    }
    return true;
}

struct piece_visit {
    struct cached_index *index;
    struct piece        *piece;
};

static void visit_main(UNUSED struct env *env, void *arg)
{
    const struct piece_visit *v = arg;

    if (!visit(v->index, v->piece))
        piece_free(v->index, v->piece);
}

/* Concurrently, so that a slow node lets no other lease expire. */
static void MAY_YIELD visit_pieces(struct cached_index *x)
{
    struct piece_visit all[PIECES_MAX];
    size_t             count = 0;

    ASSERT(x->piece_count <= PIECES_MAX);
    LIST_FOR_EACH (it, &x->pieces)
        all[count++] = (struct piece_visit){x, CONTAINER_OF(it, struct piece, link)};
    fan_out(x->kv->env, "kv cache lease", visit_main, all, count, sizeof *all);
}

/* ---- loading rows ---- */

/* Whether the rows are in order and within the scan's span. */
static bool is_well_formed(const struct kv_scan *scan)
{
    slice end = scan->ended == KV_SCAN_LIMIT ? scan->resume : scan->end;

    for (size_t i = 0; i < scan->row_count; i++) {
        if (!key_is_within(scan->rows[i].key, scan->start, end) ||
            (i > 0 && slice_cmp(scan->rows[i - 1].key, scan->rows[i].key) >= 0))
            return false;
    }
    return slice_cmp(scan->start, end) < 0 && slice_cmp(end, scan->end) <= 0;
}

static bool has_large_value(const struct kv_scan *scan)
{
    for (size_t i = 0; i < scan->row_count; i++) {
        if (scan->rows[i].value.size > CACHED_VALUE_SIZE_MAX)
            return true;
    }
    return false;
}

/* Load some missing rows (invariant 1). False: there are none, or they cannot be loaded now. */
static bool MAY_YIELD fill(struct cached_index *x, struct piece *p)
{
    struct kv                  *kv = x->kv;
    SCOPED(arena) struct arena *a = arena_new(env_heap(kv->env), NULL);
    struct kv_scan              scan = {.arena = a};
    Kv__Scan                    m = KV__SCAN__INIT;
    Kv__ReadAt                  at;
    Kv__Span                    keys;
    struct kv_span              missing;
    struct ask                  q;
    uint64_t                    invalidations = p->invalidations;
    size_t                      size = p->rows.size;
    status                      st;
    bool                        is_read;

    if (env_mono_us(kv->env) >= p->until_us || !cached_rows_find_missing(&p->rows, &missing))
        return false;
    scan.start = arena_copy(a, missing.start);
    scan.end = arena_copy(a, missing.end);
    put_span(&keys, scan.start, scan.end);
    m.span = &keys;
    m.at = &at;
    m.with_ts = true;
    m.rows_max = (uint32_t)KNOB(CACHE_FILL_ROWS);
    m.bytes_max = FILL_SIZE;
    ask_init(&q, scan.start, a);
    q.request.of_case = KV__REQUEST__OF_SCAN;
    q.request.scan = &m;
    st = cache_read_newest(kv, &at);
    is_read = st_ok(st) && cache_ask(kv, p->node, &q) && st_ok(st = take_rows(&q, &scan));
    st_clear(st);
    x->is_unfit |= has_large_value(&scan);
    if (!is_read || x->is_unfit || scan.ended == KV_SCAN_UNCERTAIN || !is_well_formed(&scan) ||
        (p->invalidations != invalidations &&
         !row_cache_has_bug(&kv->options, ROW_CACHE_BUG_STALE_FILL)))
        return false;
    (void)KNOB_HIT(CACHE_FILL_ROWS, scan.ended == KV_SCAN_LIMIT);
    cached_rows_fill(&p->rows, &scan, at.ts);
    note_size(kv, size, p->rows.size);
    x->is_unfit |= exceeds_memory(kv->row_cache, kv->row_cache->size);
    return !x->is_unfit;
}

static void MAY_YIELD fill_pieces(struct cached_index *x, uint64_t until_us)
{
    LIST_FOR_EACH (it, &x->pieces) {
        while (env_mono_us(x->kv->env) < until_us && fill(x, CONTAINER_OF(it, struct piece, link)))
            ;
    }
}

/* ---- the fiber of an index ---- */

static void MAY_YIELD keep_listed(struct cached_index *x)
{
    uint64_t until_us;

    if (wall_us(x->kv) + CACHE_LIST_RENEW_US < x->listed_until_us ||
        (until_us = cache_list_add(x->kv, x->span.start)) == 0)
        return;
    if (wall_us(x->kv) + SECOND_US >= x->listed_until_us) /* some polls may have missed it */
        x->listed_since_us = env_mono_us(x->kv->env);
    x->listed_until_us = until_us;
}

static bool pays(const struct cached_index *x, uint64_t elapsed_us)
{
    uint64_t wanted =
        MAX(x->piece_count * KNOB(CACHE_READS_PER_PIECE), stored_size(x) / BYTES_PER_READ);

    if (x->kv->options.eager_read_leases)
        return x->reads > 0;
    return x->reads * SECOND_US >= wanted * elapsed_us && x->reads >= x->writes * READS_PER_WRITE;
}

/* False: give the index up. */
static bool review(struct cached_index *x, bool is_covered)
{
    uint64_t now_us = env_mono_us(x->kv->env), elapsed_us = now_us - x->review_from_us;
    uint64_t period_us = x->is_chosen ? REVIEW_US : TRIAL_US;

    if (x->is_unfit ||
        (x->writes * SECOND_US > WRITES_PER_SECOND_MAX * MAX(elapsed_us, period_us) &&
         !x->kv->options.eager_read_leases))
        return false;
    if (elapsed_us < period_us)
        return true;
    if (!pays(x, elapsed_us) || (!x->is_chosen && !is_covered))
        return false;
    if (x->is_chosen && may_lease(x))
        x->slot->failures = 0;
    x->is_chosen = true;
    x->review_from_us = now_us;
    x->reads = x->writes = 0;
    return true;
}

static void index_free(struct cached_index *x)
{
    struct slot *s = x->slot;

    if (x->is_unfit)
        s->failures = BACKOFF_DOUBLINGS_MAX;
    /* An index that was only idle may return as soon as there is demand. */
    if ((x->is_unfit || x->writes > 0 || !x->is_chosen) && !x->kv->options.eager_read_leases) {
        s->backoff_until_us = env_deadline(x->kv->env, (uint64_t)BACKOFF_US << s->failures);
        s->failures += s->failures < BACKOFF_DOUBLINGS_MAX;
    }
    LIST_FOR_EACH (it, &x->pieces)
        piece_free(x, CONTAINER_OF(it, struct piece, link));
    s->index = NULL;
    x->kv->row_cache->index_count--;
    heap_free(x);
}

static bool is_allowed(const struct cached_index *x)
{
    const struct row_cache *c = x->kv->row_cache;

    return c->may_keep == NULL || c->may_keep(c->may_keep_ctx, x->span.start, x->span.end);
}

static void index_main(struct env *env, void *arg)
{
    struct cached_index *x = arg;
    struct kv           *kv = x->kv;

    while (!env_cancelled(env) && !kv->switches.no_read_leases) {
        uint64_t next_us = env_deadline(
            env, x->is_chosen ? cache_lease_us(&kv->options) / RENEWALS_PER_LEASE : TRIAL_US);
        uint64_t now_us;

        x->is_unfit |= !is_allowed(x);
        visit_pieces(x);
        if (!review(x, cover_gaps(x)))
            break;
        if (x->is_chosen)
            keep_listed(x);
        fill_pieces(x, next_us);
        if (x->is_unfit)
            break;
        if ((now_us = env_mono_us(env)) < next_us)
            st_clear(env_sleep_us(env, next_us - now_us));
    }
    index_free(x);
}

static void begin_index(struct kv *kv, struct slot *s, slice prefix, uint64_t now_us)
{
    SCOPED(buf) struct buf end = {.heap = env_heap(kv->env)};
    struct cached_index   *x;
    status                 st;

    if (s->fiber != NULL) /* it has ended */
        fiber_join(s->fiber);
    s->fiber = NULL;
    key_append_prefix_end(&end, prefix);
    x = s->index = heap_must_alloc(env_heap(kv->env), 1, sizeof *x + prefix.size + end.size);
    x->kv = kv;
    x->slot = s;
    x->span = kv_span_copy_to((char *)(x + 1), prefix, buf_slice(&end));
    x->review_from_us = now_us;
    list_init(&x->pieces);
    kv->row_cache->index_count++;
    st = env_spawn_service(kv->env, "kv row cache", index_main, x, &s->fiber);
    if (st_ok(st)) /* renewals must not queue behind statements */
        fiber_set_priority(s->fiber, ENV_PRIORITY_IO);
    else
        index_free(x);
    st_clear(st);
}

/* ---- reading ---- */

static struct slot *slot_of(const struct kv *kv, uint64_t storage_id, uint64_t index_id)
{
    return &kv->row_cache->slots[(storage_id * 13 + index_id) % SLOTS];
}

/* NULL: the key's index is not cached. */
static struct cached_index *index_of(const struct kv *kv, slice key)
{
    uint64_t           storage_id, index_id;
    const struct slot *s;

    if (kv->row_cache == NULL || kv->switches.no_read_leases ||
        !key_take_index(&key, &storage_id, &index_id))
        return NULL;
    s = slot_of(kv, storage_id, index_id);
    return s->storage_id == storage_id && s->index_id == index_id ? s->index : NULL;
}

uint64_t row_cache_backoff_us(const struct kv *kv, uint64_t storage_id, uint64_t index_id)
{
    const struct slot *s = kv->row_cache != NULL ? slot_of(kv, storage_id, index_id) : NULL;

    if (s != NULL && s->index == NULL)
        return s->backoff_until_us;
    return s != NULL && s->storage_id == storage_id && s->index_id == index_id ? 0 : UINT64_MAX;
}

static void note_demand(struct kv *kv, slice key)
{
    slice        columns = key;
    uint64_t     storage_id, index_id, now_us = env_mono_us(kv->env);
    struct slot *s;

    if (kv->row_cache == NULL || kv->row_cache->poller == NULL || kv->switches.no_read_leases ||
        !key_take_index(&columns, &storage_id, &index_id))
        return;
    s = slot_of(kv, storage_id, index_id);
    if (s->index != NULL || now_us < s->backoff_until_us)
        return;
    if (s->storage_id != storage_id || s->index_id != index_id)
        *s = (struct slot){.storage_id = storage_id, .index_id = index_id, .fiber = s->fiber};
    if (now_us - s->since_us >= SECOND_US) {
        s->since_us = now_us;
        s->demand = 0;
    }
    if ((KNOB_REACHED(++s->demand / 2, CACHE_READS_PER_PIECE) || kv->options.eager_read_leases) &&
        kv->row_cache->index_count < INDEXES_MAX && rpc_has_version(kv->options.rpc, RPC_VERSION_6))
        begin_index(kv, s, key_group(key), now_us);
}

/* The rows of the piece that has the key, or with `is_below` the keys just below it. NULL: no lease
 * allows a read there at `ts`. The response to an invalidation is above the clock, and so above the
 * read (invariant 2). */
static const struct cached_rows *leased_rows(const struct cached_index *x, slice key, bool is_below,
                                             hlc_ts ts)
{
    LIST_FOR_EACH (it, &x->pieces) {
        const struct piece *p = CONTAINER_OF(it, struct piece, link);

        if (slice_cmp(key, p->span.end) >= is_below)
            continue;
        return slice_cmp(key, p->span.start) >= is_below && ts <= p->limit &&
                       ts <= hlc_last(x->kv->options.clock) && env_mono_us(x->kv->env) < p->until_us
                   ? &p->rows
                   : NULL;
    }
    return NULL;
}

/* Count a read of the key's index. NULL: it is not cached, or the read must not use the cache. */
static struct cached_index *begin_read(struct kv *kv, const struct kv_read *read, slice key)
{
    struct cached_index *x;

    if (read->untracked || read->as_of)
        return NULL;
    if ((x = index_of(kv, key)) != NULL)
        x->reads++;
    else
        note_demand(kv, key);
    return x;
}

static hlc_ts oldest_ts(const struct kv *kv, hlc_ts ts)
{
    return row_cache_has_bug(&kv->options, ROW_CACHE_BUG_OLD_READS) ? HLC_TS_MAX : ts;
}

static bool count_hit(struct kv *kv)
{
    metric_add(&kv->follower_metrics.cache_reads, 1);
    return true;
}

bool row_cache_get(struct kv *kv, const struct kv_read *read, slice key, struct arena *a,
                   struct engine_value *out)
{
    const struct cached_index *x = begin_read(kv, read, key);
    const struct cached_rows  *rows = x != NULL ? leased_rows(x, key, false, read->ts) : NULL;

    if (rows == NULL || !cached_rows_get(rows, oldest_ts(kv, read->ts), key, out))
        return false;
    if (a != NULL && out->found)
        out->value = arena_copy(a, out->value);
    return count_hit(kv);
}

bool row_cache_scan(struct kv *kv, const struct kv_read *read, struct kv_scan *scan)
{
    const struct cached_index *x;
    const struct cached_rows  *rows;

    if (scan->deleted_after != 0 || scan->changed_after != 0 ||
        slice_cmp(scan->start, scan->end) >= 0 || (x = begin_read(kv, read, scan->start)) == NULL)
        return false;
    rows = leased_rows(x, scan->reverse ? scan->end : scan->start, scan->reverse, read->ts);
    return rows != NULL && cached_rows_scan(rows, oldest_ts(kv, read->ts), scan) && count_hit(kv);
}

static bool is_unchanged(struct kv *kv, const struct refresh *r, struct kv_span span)
{
    const struct cached_index *x = span.end.size > 0 ? index_of(kv, span.start) : NULL;
    const struct cached_rows  *rows = x != NULL ? leased_rows(x, span.start, false, r->to) : NULL;

    return rows != NULL && cached_rows_are_unchanged(rows, oldest_ts(kv, r->from), span) &&
           count_hit(kv);
}

void row_cache_refresh(struct kv *kv, struct refresh *r)
{
    struct kv_span *left = NULL;
    size_t          count = 0;

    ASSERT(r->at == 0 && r->resume.size == 0);
    if (kv->row_cache == NULL || umap_count(&kv->row_cache->leases) == 0)
        return;
    for (size_t i = 0; i < r->count; i++) {
        if (!is_unchanged(kv, r, r->spans[i])) {
            if (left != NULL)
                left[count++] = r->spans[i];
        } else if (left == NULL) {
            left = ARENA_ARRAY(refresh_arena(kv->env, r), struct kv_span, r->count);
            memcpy(left, r->spans, i * sizeof *left);
            count = i;
        }
    }
    if (left != NULL) {
        r->spans = left;
        r->count = count;
    }
}

/* ---- invalidations ---- */

void gateway_evict(struct kv *kv, uint64_t lease_id, const Linera__ReadLease__Invalidation *m)
{
    struct piece *p = kv->row_cache != NULL ? umap_get(&kv->row_cache->leases, lease_id) : NULL;

    if (p == NULL || read_lease_has_bug(&kv->options, READ_LEASE_BUG_NO_BLOCK))
        return;
    p->invalidations++;
    if (m->n_keys == 0)
        cached_rows_evict_all(&p->rows);
    for (size_t i = 0; i < m->n_keys; i++)
        cached_rows_evict(&p->rows, pb_slice(m->keys[i]));
}

/* ---- lifecycle ---- */

status kv_start_row_cache(struct kv *kv)
{
    if (kv_is_alone(kv))
        return STATUS_OK;
    kv->row_cache = heap_must_alloc(env_heap(kv->env), 1, sizeof *kv->row_cache);
    umap_init(&kv->row_cache->leases, env_heap(kv->env));
    env_cond_init(&kv->cache_list_wanted);
    local_start_caches(kv->store);
    return env_spawn_service(kv->env, "kv cache list", cache_list_main, kv, &kv->row_cache->poller);
}

void kv_account_row_cache(struct kv *kv, struct mem_account *pool)
{
    struct row_cache *c = kv->row_cache;

    if (c == NULL)
        return;
    mem_account_release(c->pool, c->size);
    c->pool = pool;
    mem_account_charge(c->pool, c->size);
}

void kv_confine_row_cache(struct kv *kv, row_cache_rule_fn *may_keep, void *ctx)
{
    if (kv->row_cache == NULL)
        return;
    kv->row_cache->may_keep = may_keep;
    kv->row_cache->may_keep_ctx = ctx;
}

uint64_t kv_row_cache_reads(const struct kv *kv)
{
    return metric_get(&kv->follower_metrics.cache_reads);
}

static void MAY_YIELD stop_fiber(struct fiber **fiber)
{
    struct fiber *f = *fiber;

    *fiber = NULL;
    if (f == NULL)
        return;
    fiber_cancel(f);
    fiber_join(f);
}

void row_cache_stop(struct kv *kv)
{
    if (kv->row_cache == NULL)
        return;
    stop_fiber(&kv->row_cache->poller);
    for (size_t i = 0; i < SLOTS; i++)
        stop_fiber(&kv->row_cache->slots[i].fiber);
}

void row_cache_free(struct kv *kv)
{
    if (kv->row_cache == NULL)
        return;
    ASSERT(kv->row_cache->index_count == 0 && kv->row_cache->size == 0);
    umap_deinit(&kv->row_cache->leases);
    env_cond_deinit(&kv->cache_list_wanted);
    heap_free(kv->row_cache);
}
