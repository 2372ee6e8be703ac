/* The transaction lifecycle: begin, statements, savepoints, hooks, commit and rollback. */
#include "txn/txn.h"

#include "base/assert.h"
#include "env/store_thread.h"
#include "env/request.h"
#include "env/spans.h"
#include "kv/batch.h"
#include "kv/bulk.h"
#include "kv/clocks.h"
#include "kv/closed_read.h"
#include "kv/fast_path.h"
#include "kv/table_locks.h"
#include "txn/batch.h"
#include "txn/exempt.h"
#include "txn/fresh.h"
#include "txn/global.h"
#include "txn/knobs.h"
#include "txn/pace.h"
#include "txn/snapshots.h"
#include "txn/speculate_internal.h"
#include "txn/workers.h"

enum {
    POOL_MAX = 256,
    POOL_ARENA_MAX = 256 << 10, /* an arena that grew beyond this is not kept */
    BULK_FROM = 1 << 20,        /* a larger write set may have to spill */
};

/* ---- system ---- */

static hlc_ts oldest_read(void *system)
{
    hlc_ts own = txn_oldest_snapshot(system), of_workers = workers_sum(system).oldest_read;

    return MIN(own, of_workers);
}

/* A SERIALIZABLE transaction commits at its snapshot if it can. If it is pushed higher, it fails
 * when its past or future reads have changed. The other levels can commit at any timestamp. */
hlc_ts txn_lowest_commit(const struct txn_system *s)
{
    hlc_ts lowest = HLC_TS_MAX;

    LIST_FOR_EACH (it, &s->active) {
        const struct txn *t = CONTAINER_OF(it, struct txn, link);

        if (t->isolation == TXN_SERIALIZABLE && t->read_ts != 0 &&
            (!t->read_only || t->has_shared_writes || t->was_writer))
            lowest = MIN(lowest, MAX(t->read_ts, t->floor_ts));
    }
    return lowest;
}

static hlc_ts lowest_commit(void *system)
{
    hlc_ts own = txn_lowest_commit(system), of_workers = workers_sum(system).lowest_commit;

    return MIN(own, of_workers) != HLC_TS_MAX ? MIN(own, of_workers) : 0;
}

/* Ids are unique in the cluster. The upper 16 bits are the node id. The rest is a counter that
 * starts at the wall clock's microseconds, so that it is above the ids of earlier incarnations. */
enum { ID_NUMBER_BITS = 48 };

uint64_t txn_system_next_id(struct txn_system *s)
{
    struct txn_system *primary = s->primary != NULL ? s->primary : s;
    uint64_t number = atomic_fetch_add_explicit(&primary->id_last, 1, memory_order_relaxed) + 1;

    return primary->id_base | (number & ((UINT64_C(1) << ID_NUMBER_BITS) - 1));
}

/* An xid is a tick of the clock, followed by the node's slot. A node takes each tick once, and runs
 * ahead of the clock in a burst.
 *
 *     round: 31 bits | 0 | tick within the round: 19 bits | slot: 12 bits
 *
 * The zero keeps xmin within the range of an integer. The slots shift by a pseudorandom amount in
 * each round. With a regular shift, the xmins of neighbouring nodes would meet within seconds. */
enum { XID_TICK_US = 4, XID_TICKS_PER_ROUND = (UINT32_C(1) << 31) / XID_SLOTS };

static uint64_t xid_of_tick(uint64_t tick, uint64_t node)
{
    uint64_t round = tick / XID_TICKS_PER_ROUND, shift = round * UINT64_C(0x9e3779b97f4a7c15);

    shift = (shift ^ shift >> 32) * UINT64_C(0x9e3779b97f4a7c15) >> 52;
    return round << 32 | (tick % XID_TICKS_PER_ROUND * XID_SLOTS + (node + shift) % XID_SLOTS);
}

uint64_t xid_floor_at(uint64_t wall_us)
{
    return wall_us / XID_TICK_US / XID_TICKS_PER_ROUND << 32;
}

/* Slow down a burst, so that the ids stay close to the clock. */
static void MAY_YIELD await_xid(struct txn_system *s, uint64_t xid)
{
    enum { LEAD_MAX_US = 1000, WAIT_MAX_US = 10000 };
    uint64_t tick = (xid >> 32) * XID_TICKS_PER_ROUND + (uint32_t)xid / XID_SLOTS;
    uint64_t now_us = hlc_wall_us(hlc_peek(s->clock));

    if (tick * XID_TICK_US > now_us + LEAD_MAX_US) /* a cancel does not undo the commit */
        st_clear(env_pause_us(s->env, SPAN_THROTTLE,
                              MIN(tick * XID_TICK_US - now_us, (uint64_t)WAIT_MAX_US)));
}

uint64_t txn_system_next_xid(struct txn_system *s)
{
    _Atomic uint64_t *last = &(s->primary != NULL ? s->primary : s)->xid_tick;
    uint64_t          now = hlc_wall_us(hlc_peek(s->clock)) / XID_TICK_US;
    uint64_t          seen = atomic_load_explicit(last, memory_order_relaxed), tick;

    do {
        tick = MAX(seen + 1, now);
        tick += tick % XID_TICKS_PER_ROUND == 0; /* PostgreSQL reserves the first xids */
    } while (!atomic_compare_exchange_weak_explicit(last, &seen, tick, memory_order_relaxed,
                                                    memory_order_relaxed));
    return xid_of_tick(tick, kv_node_id(s->kv));
}

status txn_system_new(struct env *env, struct hlc *clock, struct kv *kv, struct txn_system **out)
{
    struct txn_system *s;
    status             st;

    if (kv_node_id(kv) > UINT16_MAX)
        return status_new(ST_LIMIT_EXCEEDED, "nodes have numbers up to %d, this one has %llu",
                          UINT16_MAX, (unsigned long long)kv_node_id(kv));
    s = heap_zalloc(env_heap(env), sizeof *s);
    if (s == NULL)
        return STATUS_OOM;
    s->env = env;
    s->clock = clock;
    s->kv = kv;
    s->uncertainty = !kv_is_alone(kv);
    if (kv_node_id(kv) != 0) {
        s->id_base = kv_node_id(kv) << ID_NUMBER_BITS;
        s->id_last = env_wall_us(env);
    }
    list_init(&s->active);
    list_init(&s->pool);
    list_init(&s->cursors);
    list_init(&s->workers);
    st = bulk_open(kv, &s->bulk);
    if (st_ok(st))
        st = kv_gc_start(kv, oldest_read, s);
    if (!st_ok(st)) {
        bulk_close(s->bulk);
        heap_free(s);
        return st;
    }
    kv_on_hint(kv, txn_system_receive_contention, s);
    kv_on_lowest_commit(kv, lowest_commit, s);
    *out = s;
    return STATUS_OK;
}

static void txn_destroy(struct txn *t)
{
    engine_batch_deinit(&t->batch);
    readset_deinit(&t->loose_reads);
    readset_deinit(&t->reads);
    arena_free(t->arena);
    heap_free(t);
}

static void leave_gateway(struct txn_system *s)
{
    ASSERT(list_empty(&s->workers));
    kv_on_hint(s->kv, NULL, NULL);
    kv_on_lowest_commit(s->kv, NULL, NULL);
    kv_gc_stop(s->kv);
    bulk_close(s->bulk);
}

void txn_system_free(struct txn_system *s)
{
    struct list *link;

    if (s == NULL)
        return;
    contention_store_stop(s);
    ASSERT(list_empty(&s->active));
    if (s->primary != NULL) {
        kv_worker_close(s->kv);
        subscriber_remove(&s->follower);
    } else {
        leave_gateway(s);
    }
    while ((link = list_pop_front(&s->pool)) != NULL)
        txn_destroy(CONTAINER_OF(link, struct txn, link));
    while ((link = list_pop_front(&s->cursors)) != NULL)
        txn_cursor_free(CONTAINER_OF(link, struct txn_cursor, link));
    heap_free(s->authors);
    heap_free(s);
}

struct kv *txn_system_kv(const struct txn_system *s)
{
    return s->kv;
}

STORE_THREAD_CALL_SYNC_VOID(txn_system_stats, (const struct txn_system *, s),
                            (struct txn_stats *, out));

void txn_system_stats(const struct txn_system *s, struct txn_stats *out)
{
    if (s->primary != NULL)
        txn_system_stats_on_store_thread(s->primary, out);
    else
        *out = workers_sum(s).stats;
}

struct lock_info *txn_system_locks(const struct txn_system *s, struct arena *a, size_t *count)
{
    return kv_list_locks(s->kv, a, count);
}

status txn_system_span_size(struct txn_system *s, slice start, slice end, uint64_t *size)
{
    return kv_span_size(s->kv, start, end, size);
}

void txn_system_set_buffer_size(struct txn_system *s, size_t size)
{
    s->buffer_size = MIN(size, KNOB(WRITE_BUFFER_SIZE));
}

void txn_system_on_system_write(struct txn_system *s, void (*fn)(void *ctx, slice key), void *ctx)
{
    kv_on_system_write(s->kv, fn, ctx);
}

status txn_system_increment(struct txn_system *s, slice key, int64_t delta, int64_t *out)
{
    struct kv_increment i = {.key = key, .delta = delta};

    TRY_RETURN(kv_increment(s->kv, &i));
    *out = i.value;
    return STATUS_OK;
}

status txn_system_counter_set(struct txn_system *s, slice key, int64_t value)
{
    struct kv_increment i = {.key = key, .delta = value, .set = true};

    return kv_increment(s->kv, &i);
}

status txn_system_counter_get(struct txn_system *s, slice key, int64_t *value, bool *found)
{
    return kv_counter_get(s->kv, key, value, found);
}

/* ---- begin ---- */

static struct txn *txn_new(struct txn_system *s)
{
    struct heap *heap = env_heap(s->env);
    struct list *link = list_pop_front(&s->pool);
    struct txn  *t;

    if (link != NULL) {
        s->pool_count--;
        return CONTAINER_OF(link, struct txn, link);
    }
    t = heap_zalloc(heap, sizeof *t);
    if (t == NULL)
        return NULL;
    t->arena = arena_new(heap, NULL);
    readset_init(&t->reads, heap);
    readset_init(&t->loose_reads, heap);
    engine_batch_init(&t->batch, heap);
    return t;
}

/* Reset everything except the pooled memory. */
static void txn_reset(struct txn *t)
{
    struct arena       *arena = t->arena;
    struct readset      reads = t->reads, loose_reads = t->loose_reads;
    struct engine_batch batch = t->batch;

    *t = (struct txn){.arena = arena, .reads = reads, .loose_reads = loose_reads, .batch = batch};
    list_init(&t->link);
    list_init(&t->cursors);
    buffer_init(&t->buffer, arena);
}

status txn_begin(struct txn_system *s, const struct txn_options *options, struct txn **out)
{
    static const struct txn_options defaults = {0};
    struct txn                     *t = txn_new(s);

    if (t == NULL)
        return STATUS_OOM;
    if (options == NULL)
        options = &defaults;
    txn_reset(t);
    t->system = s;
    t->id = txn_system_next_id(s);
    t->isolation = options->isolation;
    t->certainty = TXN_UNCERTAIN;
    t->read_only = options->read_only || options->as_of != 0;
    t->as_of = options->as_of != 0;
    t->read_ts = t->limit_ts = options->as_of;
    t->lock_timeout_us = options->lock_timeout_us;
    t->account = options->account;
    t->kv.owner.id = t->id;
    t->kv.owner.process_id = options->process_id;
    t->kv.client = env_request(s->env).client;
    t->seq = 1;
    t->can_batch = kv_can_batch(s->kv);
    list_push_back(&s->active, &t->link);
    s->stats.begun++;
    s->stats.active++;
    if (s->primary != NULL)
        env_signal(s->env, &s->has_begun);
    if (UNLIKELY(t->as_of) && s->primary != NULL && t->read_ts < s->reported_read)
        txn_system_report(s);
    *out = t;
    return STATUS_OK;
}

void txn_read_as(struct txn *t, struct txn *other)
{
    ASSERT(!t->has_read && !txn_has_writes(t));
    t->read_ts = txn_read_ts(other);
    t->limit_ts = other->limit_ts;
    t->kv.snapshot++;
}

void txn_share_snapshot(struct txn *t)
{
    if (t->isolation != TXN_READ_COMMITTED)
        t->snapshot_used = t->snapshot_shared = true;
}

static status too_late(const char *what)
{
    return status_new(ST_ACTIVE_TRANSACTION, "%s must be called before any query", what);
}

status txn_set_isolation(struct txn *t, enum txn_isolation isolation)
{
    if (isolation != t->isolation && (t->has_read || txn_has_writes(t)))
        return too_late("SET TRANSACTION ISOLATION LEVEL");
    t->isolation = isolation;
    return STATUS_OK;
}

void txn_restore_read_only(struct txn *t, bool read_only)
{
    t->read_only = read_only || t->as_of;
}

void txn_set_lock_timeout(struct txn *t, uint64_t timeout_us)
{
    t->lock_timeout_us = timeout_us;
}

enum txn_isolation txn_isolation(const struct txn *t)
{
    return t->isolation;
}

bool txn_is_read_only(const struct txn *t)
{
    return t->read_only;
}

uint64_t txn_lock_timeout(const struct txn *t)
{
    return t->lock_timeout_us;
}

uint64_t txn_id(const struct txn *t)
{
    return t->id;
}

uint64_t txn_xid(const struct txn *t)
{
    return t->xid;
}

void txn_set_xid(struct txn *t, uint64_t xid)
{
    ASSERT(t->xid == 0);
    t->xid = xid;
}

hlc_ts txn_commit_ts(const struct txn *t)
{
    return t->commit_ts;
}

bool txn_blocks_others(const struct txn *t)
{
    return kv_keeps_waiting(t->system->kv, &t->kv);
}

bool txn_has_writes(const struct txn *t)
{
    return !buffer_is_empty(&t->buffer) || t->spilled != NULL;
}

void txn_begin_snapshot(struct txn *t, hlc_ts ts)
{
    enum { UNOBSERVED_READS = 4 }; /* a statement that reads more may run for long */

    ASSERT(ts != 0);
    t->read_ts = ts;
    t->kv.snapshot++;
    t->kv.records_limit = t->isolation == TXN_READ_COMMITTED || t->read_only;
    t->kv.unobserved_reads = t->is_brief ? UNOBSERVED_READS : 0;
    t->limit_ts = t->system->uncertainty ? hlc_uncertainty_limit(t->system->clock, ts) : ts;
}

status txn_ensure_read_ts(struct txn *t, hlc_ts ts)
{
    if (t->read_ts != 0)
        return STATUS_OK;
    if (ts == 0)
        TRY_RETURN(hlc_now(t->system->clock, &ts));
    txn_begin_snapshot(t, ts);
    return STATUS_OK;
}

void txn_set_brief(struct txn *t, bool is_brief)
{
    t->is_brief = is_brief;
}

void txn_set_certainty(struct txn *t, enum txn_certainty certainty)
{
    t->certainty = certainty;
}

static status take_snapshot(struct txn *t, enum txn_certainty certainty)
{
    status st = STATUS_OK;

    if (certainty == TXN_UNCERTAIN || t->read_ts != 0)
        return STATUS_OK;
    if (t->system->uncertainty)
        st = kv_overtake_clocks(t->system->kv, certainty == TXN_ASK_OR_WAIT);
    if (st != STATUS_NO_DATA)
        TRY_RETURN(st);
    TRY_RETURN(txn_ensure_read_ts(t, 0));
    if (st_ok(st))
        t->limit_ts = t->read_ts;
    return STATUS_OK;
}

status txn_begin_queries(struct txn *t)
{
    return t != NULL ? take_snapshot(t, t->certainty) : STATUS_OK;
}

status txn_take_certain_snapshot(struct txn *t)
{
    return take_snapshot(t, TXN_ASK_CLOCKS);
}

hlc_ts txn_read_ts(struct txn *t)
{
    status st = txn_ensure_read_ts(t, 0);

    if (!st_ok(st)) {
        /* The clock has stopped. Its last timestamp is good enough for reading. */
        st_clear(st);
        t->read_ts = t->limit_ts = hlc_last(t->system->clock);
    }
    return t->read_ts;
}

bool txn_reads_before(const struct txn *t, hlc_ts ts)
{
    return t->read_ts != 0 && t->read_ts < ts;
}

static void next_command(struct txn *t)
{
    if (UNLIKELY(t->nesting.first_seq != 0))
        nest_end_command(t);
    /* Only statements that write consume a sequence number, so that 32 bits suffice. */
    if (t->wrote_in_step)
        t->seq++;
    t->wrote_in_step = false;
}

void txn_forget_snapshot(struct txn *t)
{
    t->read_ts = 0;
    t->snapshot_used = false;
    if (t->reads.count > 0)
        readset_reset(&t->reads);
    if (speculates(t))
        speculate_resume_snapshot(t);
}

void txn_step(struct txn *t)
{
    t->must_confirm = true;
    t->steps++;
    t->target = 0;
    t->must_guard_insert = false;
    next_command(t);
    if (t->isolation == TXN_READ_COMMITTED && !t->as_of)
        txn_forget_snapshot(t);
}

void txn_step_within_statement(struct txn *t)
{
    next_command(t);
}

/* ---- checks ---- */

status txn_check(const struct txn *t)
{
    if (LIKELY(t->state == TXN_ACTIVE))
        return STATUS_OK;
    ASSERT(t->state == TXN_DOOMED); /* using an ended transaction is the caller's mistake */
    if (!st_ok(t->lock_loss))
        return status_copy(t->lock_loss);
    return status_new(ST_IN_FAILED_TRANSACTION, "current transaction is aborted, commands ignored "
                                                "until end of transaction block");
}

status txn_confirm_locks(struct txn *t)
{
    TRY_RETURN(txn_check(t));
    t->must_confirm = false;
    return txn_fail(t, kv_confirm_locks(t->system->kv, &t->kv, KV_LOCKS_RECENT));
}

bool txn_is_lock_loss(status st)
{
    return kv_is_lock_loss(st);
}

status txn_enter(struct txn *t)
{
    return t->must_confirm ? txn_confirm_locks(t) : txn_check(t);
}

/* Errors that rows or the schema can cause, such as a violated constraint or a duplicate name.
 * Corruption is included: a row of a newer schema looks corrupt to a statement that has lost its
 * table lock. */
static bool rests_on_reads(status st)
{
    static const char classes[][3] = {"21", "22", "23", "2B", "3D", "3F", "42", "44", "55", "XX"};

    for (size_t i = 0; i < ARRAY_LEN(classes); i++)
        if (strncmp(status_sqlstate(st), classes[i], 2) == 0)
            return true;
    return false;
}

status txn_confirm_error(struct txn *t, status st)
{
    status loss;

    if (st_ok(st) || t == NULL || t->state != TXN_ACTIVE)
        return st;
    if (!rests_on_reads(st))
        return spill_explain(t, st);
    loss = txn_fail(t, kv_confirm_locks(t->system->kv, &t->kv, KV_LOCKS_CURRENT));
    if (st_ok(loss))
        return st;
    st_clear(st);
    return loss;
}

status txn_confirm_absence(struct txn *t)
{
    return txn_fail(t, kv_confirm_table_locks(t->system->kv, &t->kv));
}

status txn_check_write(struct txn *t, slice key, slice value)
{
    TRY_RETURN(txn_enter(t));
    TRY_RETURN(txn_admit_write(t, key, SLICE_EMPTY));
    ASSERT(key.size > 0);
    if (key.size > TXN_KEY_SIZE_MAX)
        return status_too_large("key", key.size, TXN_KEY_SIZE_MAX);
    if (value.size > TXN_VALUE_SIZE_MAX)
        return status_too_large("row", value.size, TXN_VALUE_SIZE_MAX);
    return STATUS_OK;
}

status txn_fail(struct txn *t, status st)
{
    enum status_code code = status_code(st);

    if (code != ST_SERIALIZATION && code != ST_DEADLOCK)
        return st;
    if (code == ST_DEADLOCK)
        t->system->stats.deadlocks++;
    else
        t->system->stats.serialization++;
    if (st_ok(t->lock_loss) && kv_is_lock_loss(st))
        t->lock_loss = status_copy(st);
    if (t->state == TXN_ACTIVE) {
        t->state = TXN_DOOMED;
        if (t->savepoint == NULL)
            kv_end(t->system->kv, &t->kv, false);
    }
    return st;
}

status txn_charge(struct txn *t)
{
    enum { LOCK_MEMORY = 160 }; /* for a short key and its lock table entry */
    size_t size = arena_size(t->arena);

    if (UNLIKELY(t->buffer.bulk != NULL))
        size += arena_size(t->buffer.bulk);
    else if (UNLIKELY(size >= MIN((size_t)BULK_FROM, t->system->buffer_size)) &&
             t->system->buffer_size != 0)
        buffer_begin_bulk(&t->buffer, env_heap(t->system->env));
    if (t->account == NULL)
        return STATUS_OK;
    size += t->kv.owner.hold_count * LOCK_MEMORY + kv_claims_size(&t->kv) + t->kept_by_caller;
    if (size > t->charged) {
        mem_account_charge(t->account, size - t->charged);
        t->charged = size;
    }
    return mem_account_check(t->account);
}

status txn_charge_for(struct txn *t, size_t size)
{
    t->kept_by_caller += size;
    return txn_charge(t);
}

/* ---- savepoints ---- */

static status set_savepoint(struct txn *t, bool is_seen, txn_savepoint_id *out)
{
    struct savepoint *s;

    TRY_RETURN(txn_check(t));
    next_command(t);
    s = t->released != NULL ? t->released : ARENA_NEW(t->arena, struct savepoint);
    t->released = NULL;
    *s = (struct savepoint){
        .outer = t->savepoint,
        .id = ++t->kv.owner.stage,
        .seq = t->seq,
        .mark = buffer_mark(&t->buffer),
        .privates = t->privates,
        .has_shared_writes = t->has_shared_writes,
        .shows_undone = is_seen || savepoint_shows_undone(t->savepoint),
    };
    t->savepoint = s;
    *out = s->id;
    return txn_charge(t);
}

status txn_savepoint(struct txn *t, txn_savepoint_id *out)
{
    return set_savepoint(t, true, out);
}

status txn_unseen_savepoint(struct txn *t, txn_savepoint_id *out)
{
    return set_savepoint(t, false, out);
}

txn_savepoint_id txn_innermost_savepoint(const struct txn *t)
{
    return t->savepoint != NULL ? t->savepoint->id : 0;
}

static struct savepoint *find_savepoint(const struct txn *t, txn_savepoint_id id)
{
    struct savepoint *s = t->savepoint;

    while (s != NULL && s->id != id)
        s = s->outer;
    return s;
}

static void run_hooks(struct txn *t, enum txn_event event, txn_savepoint_id savepoint)
{
    if (event == TXN_EVENT_COMMITTED) {
        for (struct hook *h = t->hook_first; h != NULL; h = h->later)
            h->fn(h->arg, event, savepoint);
        return;
    }
    for (struct hook *h = t->hook_last; h != NULL; h = h->earlier)
        h->fn(h->arg, event, savepoint);
}

status txn_rollback_to(struct txn *t, txn_savepoint_id savepoint)
{
    struct savepoint *s = find_savepoint(t, savepoint);

    if (s == NULL)
        return status_new(ST_INVALID_SAVEPOINT, "savepoint does not exist");
    if (t->state == TXN_DOOMED)
        t->state = TXN_ACTIVE;
    TRY_RETURN(txn_check(t));
    buffer_undo(&t->buffer, s->mark);
    spill_undo(t, s->seq);
    t->privates = s->privates;
    t->has_shared_writes = s->has_shared_writes;
    t->savepoint = s;
    if (!speculates(t) || !speculate_restart(t, savepoint)) {
        run_hooks(t, TXN_EVENT_ROLLED_BACK_TO, savepoint);
        txn_undo_locks(t, savepoint);
    }
    txn_step(t);
    return STATUS_OK;
}

status txn_release(struct txn *t, txn_savepoint_id savepoint)
{
    struct savepoint *s = find_savepoint(t, savepoint);

    TRY_RETURN(txn_check(t));
    if (s == NULL)
        return status_new(ST_INVALID_SAVEPOINT, "savepoint does not exist");
    t->savepoint = s->outer;
    t->released = s;
    return STATUS_OK;
}

/* ---- private spans and hooks ---- */

status txn_mark_private(struct txn *t, slice start, slice end)
{
    struct private_span *p;

    TRY_RETURN(txn_check(t));
    p = ARENA_NEW(t->arena, struct private_span);
    p->start = arena_copy(t->arena, start);
    p->end = end.size > 0 ? arena_copy(t->arena, end) : SLICE_EMPTY;
    p->next = t->privates;
    t->privates = p;
    return txn_charge(t);
}

status txn_mark_empty(struct txn *t, slice start, slice end)
{
    ASSERT(end.size > 0);
    TRY_RETURN(txn_mark_private(t, start, end));
    t->privates->is_empty = true;
    return STATUS_OK;
}

status txn_mark_fresh(struct txn *t, slice start, slice end)
{
    TRY_RETURN(txn_mark_empty(t, start, end));
    t->privates->is_fresh = true;
    return STATUS_OK;
}

void txn_mark_global(struct txn *t, uint64_t storage_id, bool is_global)
{
    if (UNLIKELY(is_global || t->kv.global.count > 0) && !t->kv.has_ended)
        kv_mark_global(t->system->kv, &t->kv, storage_id, is_global);
}

bool txn_is_private(const struct txn *t, slice key)
{
    for (const struct private_span *p = t->privates; p != NULL; p = p->next) {
        if (key_is_within(key, p->start, p->end))
            return true;
    }
    return false;
}

status txn_add_hook(struct txn *t, txn_hook_fn *fn, void *arg)
{
    struct hook *h;

    TRY_RETURN(txn_check(t));
    h = ARENA_NEW(t->arena, struct hook);
    *h = (struct hook){.earlier = t->hook_last, .fn = fn, .arg = arg};
    if (t->hook_last != NULL)
        t->hook_last->later = h;
    else
        t->hook_first = h;
    t->hook_last = h;
    return STATUS_OK;
}

void txn_keep_locks(struct txn *t)
{
    t->keeps_locks = true;
}

void txn_set_last_step(struct txn *t, txn_last_step_fn *fn, void *arg)
{
    ASSERT(t->last_step == NULL);
    t->last_step = fn;
    t->last_step_arg = arg;
}

/* ---- end ---- */

static void txn_end(struct txn *t, enum txn_event event)
{
    nest_end_command(t);
    ASSERT(list_empty(&t->cursors));
    ASSERT(t->state != TXN_ENDED);
    t->state = TXN_ENDED;
    run_hooks(t, event, 0);
    kv_end(t->system->kv, &t->kv, true);
    batches_free(t);
    spill_free(t);
    buffer_deinit(&t->buffer);
    list_remove(&t->link);
    t->system->stats.active--;
    if (event == TXN_EVENT_COMMITTED)
        t->system->stats.committed++;
    else
        t->system->stats.rolled_back++;
}

void txn_rollback(struct txn *t)
{
    if (t->state != TXN_ACTIVE && t->state != TXN_DOOMED)
        return;
    DCHECK(txn_check_invariants(t));
    txn_end(t, TXN_EVENT_ROLLED_BACK);
}

static status encode(void *arg, hlc_ts ts, struct engine_batch *out)
{
    struct txn *t = arg;

    return buffer_encode(&t->buffer, env_or_store_thread(t->system->env), ts, out);
}

static status commit_writes(struct txn *t)
{
    struct txn_stats *stats = &t->system->stats;
    struct kv_commit  c = {
         .ts = t->read_ts == 0 ? 0 : MAX(t->read_ts, MAX(t->floor_ts, t->system->floor_ts)),
         .read_ts = t->read_ts,
         .encode = encode,
         .encode_arg = t,
         .batch = &t->batch,
         .keep_locks = t->keeps_locks,
    };
    status st;

    ASSERT(t->state == TXN_COMMITTING);
    if (t->isolation == TXN_SERIALIZABLE && t->has_shared_writes) {
        c.reads = t->reads.spans;
        c.read_count = t->reads.count;
    }
    if (UNLIKELY(t->spilled != NULL)) {
        c.hides_keys = t->pinned != NULL; /* its record may be stored anywhere */
        st = spill_commit(t, &c);
    } else {
        buffer_latch(&t->buffer, t->system->env, t->arena, LATCH_POINTS_MAX, &c.latch);
        engine_batch_reset(&t->batch);
        c.hides_keys = UNLIKELY(t->pinned != NULL) && txn_spans_regions(t, &c.latch);
        st = kv_commit(t->system->kv, &t->kv, &c);
    }
    stats->commit_pushes += c.pushed;
    stats->refreshes += c.refreshed && st_ok(st);
    stats->refresh_failures += c.refreshed && !st_ok(st);
    if (!st_ok(st))
        return st;
    DASSERT(c.ts >= t->read_ts); /* may come from another node, so debug builds only */
    t->commit_ts = c.ts;
    authors_note_commit(t);
    return STATUS_OK;
}

void txn_commit_after(struct txn *t, hlc_ts ts)
{
    t->floor_ts = MAX(t->floor_ts, ts + 1);
}

void txn_all_commit_after(struct txn_system *s, hlc_ts ts)
{
    s->floor_ts = MAX(s->floor_ts, ts + 1);
}

status txn_commit_after_now(struct txn *t)
{
    hlc_ts now;

    TRY_RETURN(hlc_now(t->system->clock, &now));
    t->floor_ts = MAX(t->floor_ts, now);
    return STATUS_OK;
}

void txn_delay_commit(struct txn *t, uint32_t ns)
{
    t->delay_ns += ns;
}

/* A lead of less than a timer's resolution only advances the clock. */
static status apply_delay(struct txn *t)
{
    enum { LEAD_MAX_US = 1000 };
    uint64_t at_us = hlc_wall_us(t->floor_ts) + (t->delay_ns + 999) / 1000;
    hlc_ts   now;

    TRY_RETURN(hlc_now(t->system->clock, &now));
    if (at_us > hlc_wall_us(now) + LEAD_MAX_US)
        TRY_RETURN(env_pause_us(t->system->env, SPAN_EXPIRY, at_us - hlc_wall_us(now)));
    t->floor_ts = hlc_make(at_us, 0);
    return hlc_update(t->system->clock, t->floor_ts);
}

status txn_commit(struct txn *t)
{
    status st = txn_check(t);

    ASSERT(t->state != TXN_ENDED && t->state != TXN_COMMITTING);
    nest_end_command(t);
    if (st_ok(st) && t->last_step != NULL) {
        t->read_only = t->as_of; /* SET TRANSACTION READ ONLY may have followed the writes */
        st = t->last_step(t->last_step_arg);
    }
    if (st_ok(st))
        st = txn_flush_locks(t);
    if (st_ok(st) && UNLIKELY(t->delay_ns != 0) && t->floor_ts != 0)
        st = apply_delay(t);
    DCHECK(txn_check_invariants(t));
    if (st_ok(st) && txn_has_writes(t)) {
        struct span_timer timer;

        t->state = TXN_COMMITTING;
        span_begin(t->system->env, &timer, SPAN_COMMIT);
        st = txn_fail(t, span_end_with(t->system->env, &timer, commit_writes(t)));
    } else if (st_ok(st)) {
        st = txn_fail(t, kv_confirm_locks(t->system->kv, &t->kv, KV_LOCKS_CURRENT));
    }
    txn_end(t, st_ok(st) ? TXN_EVENT_COMMITTED : TXN_EVENT_ROLLED_BACK);
    if (t->commit_ts != 0)
        txn_pace(t->system, t->usage.written_bytes);
    if (t->xid != 0)
        await_xid(t->system, t->xid);
    return st;
}

void txn_free(struct txn *t)
{
    struct txn_system *s;

    if (t == NULL)
        return;
    s = t->system;
    txn_rollback(t);
    ASSERT(t->state == TXN_ENDED);
    st_clear(t->lock_loss);
    t->lock_loss = STATUS_OK;
    if (t->charged > 0)
        mem_account_release(t->account, t->charged);
    if (s->pool_count >= POOL_MAX || arena_size(t->arena) > POOL_ARENA_MAX ||
        t->batch.ops.capacity > POOL_ARENA_MAX) {
        txn_destroy(t);
        return;
    }
    arena_reset(t->arena);
    readset_reset(&t->reads);
    engine_batch_reset(&t->batch);
    list_push_front(&s->pool, &t->link);
    s->pool_count++;
}
