#include "sql/session/advisory.h"

#include "kv/advisory.h"
#include "kv/util/hash.h"
#include "sql/func/implement.h"
#include "sql/session/routines.h"
#include "sql/session/session_internal.h"
#include "sql/value_log.h"

enum {
    MAP_COST = 320,               /* bytes for a lock in `by_key`, with the allocator's overhead */
    BATCH_LOCKS = 256,            /* checked in one call to the store thread */
    UNLOCK_FACTOR = 0x10001,      /* tells an unlock from a lock in a step's digest */
    WATCH_US = 100 * 1000,        /* also detects a client that disconnected mid-statement */
    UNCONFIRMED_US = 1800 * 1000, /* a store keeps an unresponsive node's locks for two seconds */
    RECLAIM_US = 1000 * 1000,     /* to confirm the locks after this node has stalled */
};

struct advisory_lock {
    struct kv_txn    holder;
    char             key[ADVISORY_KEY_SIZE + 1]; /* the last byte tells whether it is shared */
    uint64_t         count;                      /* session-level locks minus unlocks */
    uint64_t         new_count;                  /* of these, in the running statement */
    uint64_t         replay_count;               /* locks minus unlocks in the running replay */
    bool             is_of_transaction;
    uint16_t         cost;      /* bytes charged to the session */
    txn_savepoint_id savepoint; /* the innermost one when the transaction first took it */
    uint64_t         held_us;   /* when it was last known to be held */
};

/* Flags of a lock request. */
enum { SHARED = 1 << 0, TRY_ONLY = 1 << 1, OF_TRANSACTION = 1 << 2 };

static struct kv *kv_of(const struct sql_session *s)
{
    return txn_system_kv(s->server->txns);
}

static slice key_of(const struct advisory_lock *l)
{
    return slice_make(l->key, ADVISORY_KEY_SIZE);
}

static bool is_shared(const struct advisory_lock *l)
{
    return l->key[ADVISORY_KEY_SIZE] != 0;
}

static bool is_used(const struct advisory_lock *l)
{
    return l->count > 0 || l->replay_count > 0 || l->is_of_transaction;
}

/* Start with *at = 0. Returns NULL after the last lock. */
static struct advisory_lock *next_lock(const struct sql_session *s, size_t *at)
{
    slice key;
    void *l;

    return hmap_count(&s->advisory.by_key) > 0 && hmap_next(&s->advisory.by_key, at, &key, &l)
               ? l
               : NULL;
}

/* As next_lock(), for the holders of up to BATCH_LOCKS locks. Returns their number. */
static size_t next_holders(const struct sql_session *s, size_t *at, struct kv_txn **out)
{
    struct advisory_lock *l;
    size_t                count = 0;

    while (count < BATCH_LOCKS && (l = next_lock(s, at)) != NULL)
        out[count++] = &l->holder;
    return count;
}

static size_t cost_of(const struct kv_txn *holder)
{
    return sizeof(struct advisory_lock) + MAP_COST + kv_advisory_cost(holder);
}

/* Charge the session for the lock's memory at its current leaseholder. */
static void charge(struct sql_session *s, struct advisory_lock *l)
{
    size_t cost = cost_of(&l->holder);

    ASSERT(cost <= UINT16_MAX);
    if (cost > l->cost) {
        mem_account_charge(&s->account, cost - l->cost);
        l->cost = (uint16_t)cost;
    }
}

/* ---- releasing ---- */

static void lock_free(struct sql_session *s, struct advisory_lock *l)
{
    mem_account_release(&s->account, l->cost);
    heap_free(l);
}

/* Wait for the stores: as soon as this node responds, a client may request the lock through another
 * node. */
static void release(struct sql_session *s, struct kv_txn *const *holders, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        struct advisory_lock *l = CONTAINER_OF(holders[i], struct advisory_lock, holder);

        hmap_remove(&s->advisory.by_key, slice_make(l->key, sizeof l->key));
    }
    if (count > 0 && s->txn != NULL)
        value_log_cancel(&s->context);
    kv_end_and_wait(kv_of(s), holders, count);
    for (size_t i = 0; i < count; i++)
        lock_free(s, CONTAINER_OF(holders[i], struct advisory_lock, holder));
}

static void release_unused(struct sql_session *s)
{
    struct kv_txn       **holders = NULL;
    size_t                count = 0, capacity = 0;
    struct advisory_lock *l;

    s->advisory.has_unused = false;
    for (size_t at = 0; (l = next_lock(s, &at)) != NULL;) {
        if (is_used(l))
            continue;
        HEAP_GROW(s->heap, holders, count, capacity);
        holders[count++] = &l->holder;
    }
    release(s, holders, count);
    heap_free(holders);
}

void advisory_release_unused(struct sql_session *s)
{
    if (UNLIKELY(s->advisory.has_unused))
        release_unused(s);
}

void advisory_keep_statement(struct sql_session *s)
{
    struct advisory_lock *l;

    for (size_t at = 0; s->advisory.has_new && (l = next_lock(s, &at)) != NULL;)
        l->new_count = 0;
    s->advisory.has_new = false;
}

void advisory_sweep(struct sql_session *s)
{
    advisory_keep_statement(s);
    advisory_release_unused(s);
}

/* Forget what the running replay has locked, or else the running statement. */
static void forget_counts(struct sql_session *s, bool of_replay)
{
    struct advisory_lock *l;

    for (size_t at = 0; (l = next_lock(s, &at)) != NULL;) {
        if (of_replay) {
            l->replay_count = 0;
        } else {
            l->count -= MIN(l->count, l->new_count);
            l->new_count = 0;
        }
        s->advisory.has_unused |= !is_used(l);
    }
}

void advisory_undo_statement(struct sql_session *s)
{
    forget_counts(s, false);
}

void advisory_end_replay(struct sql_session *s)
{
    forget_counts(s, true);
}

void advisory_end_since(struct sql_session *s, txn_savepoint_id savepoint)
{
    struct advisory_lock *l;

    for (size_t at = 0; (l = next_lock(s, &at)) != NULL;) {
        l->is_of_transaction &= l->savepoint < savepoint;
        s->advisory.has_unused |= !is_used(l);
    }
}

void advisory_unlock_all(struct sql_session *s)
{
    struct advisory_lock *l;

    for (size_t at = 0; (l = next_lock(s, &at)) != NULL;)
        l->count = 0;
    release_unused(s);
}

bool advisory_has_session_locks(const struct sql_session *s)
{
    slice key;
    void *l;

    for (size_t at = 0; hmap_next(&s->advisory.by_key, &at, &key, &l);)
        if (((const struct advisory_lock *)l)->count > 0)
            return true;
    return false;
}

void advisory_init(struct sql_session *s)
{
    hmap_init(&s->advisory.by_key, s->heap);
}

void advisory_deinit(struct sql_session *s)
{
    struct advisory_lock *l;

    for (size_t at = 0; (l = next_lock(s, &at)) != NULL;) {
        kv_end(kv_of(s), &l->holder, false);
        lock_free(s, l);
    }
    hmap_deinit(&s->advisory.by_key);
}

/* ---- confirming that the locks are held ---- */

/* Closing the connection is the only way to tell a client that it has lost a lock. */
static status end_session(struct sql_session *s)
{
    session_end(s, status_detail(status_new(ST_CONNECTION_FAILURE,
                                            "terminating connection because an advisory lock "
                                            "was lost"),
                                 "This node and the node that kept the lock were out of contact."));
    return status_new(ST_ADMIN_SHUTDOWN, "the session is ending");
}

static status confirm(struct sql_session *s, struct kv_txn *const *holders, size_t count,
                      enum kv_certainty certainty)
{
    size_t failed;
    status st = kv_confirm_each(kv_of(s), holders, count, certainty, &failed);

    if (status_code(st) != ST_SERIALIZATION)
        return st;
    s->is_final = true;
    if (CONTAINER_OF(holders[failed], struct advisory_lock, holder)->count == 0)
        return st;
    st_clear(st);
    return end_session(s);
}

static status confirm_all(struct sql_session *s, enum kv_certainty certainty)
{
    struct kv_txn *holders[BATCH_LOCKS];

    for (size_t at = 0, count; (count = next_holders(s, &at, holders)) > 0;)
        TRY_RETURN(confirm(s, holders, count, certainty));
    return STATUS_OK;
}

status advisory_confirm(struct sql_session *s)
{
    return confirm_all(s, KV_LOCKS_RECENT);
}

/* A commit validates only its own transaction's locks, so the transaction takes each lock too. The
 * weaker strengths exclude the same holders, and let pg_locks tell the two apart. */
static status lock_in_txn(struct sql_session *s, const struct advisory_lock *l, bool *is_taken_away)
{
    return txn_lock(s->txn, key_of(l), is_shared(l) ? LOCK_KEY_SHARE : LOCK_NO_KEY_UPDATE,
                    LOCK_SKIP, is_taken_away);
}

status advisory_before_commit(struct sql_session *s)
{
    struct advisory_lock *l;

    for (size_t at = 0; (l = next_lock(s, &at)) != NULL;) {
        bool is_taken_away = false;

        if (txn_has_writes(s->txn) && !kv_is_alone(kv_of(s)))
            TRY_RETURN(lock_in_txn(s, l, &is_taken_away));
        l->holder.owner.lost |= is_taken_away;
    }
    return confirm_all(s, KV_LOCKS_CURRENT);
}

/* A node that has just stalled could neither confirm a lock nor tell its client. Its statements
 * wait for the confirmation anyway. */
static bool is_overdue(const struct sql_session *s, const struct advisory_lock *l, uint64_t now_us)
{
    return l->held_us + UNCONFIRMED_US < now_us &&
           (s->advisory.resumed_us + RECLAIM_US < now_us ||
            l->held_us + 2 * (uint64_t)UNCONFIRMED_US + RECLAIM_US < now_us);
}

/* Whether one of the session-level locks is or may be lost. */
static bool may_be_lost(struct sql_session *s, struct kv_txn *const *holders, size_t count)
{
    uint64_t held_us[BATCH_LOCKS], now_us = env_mono_us(s->server->env);

    kv_locks_held_at(kv_of(s), holders, count, held_us);
    for (size_t i = 0; i < count; i++) {
        struct advisory_lock *l = CONTAINER_OF(holders[i], struct advisory_lock, holder);

        charge(s, l); /* the lease may have moved */
        l->held_us = MAX(l->held_us, held_us[i]);
        if (l->count > 0 && (l->holder.owner.lost || is_overdue(s, l, now_us)))
            return true;
    }
    return false;
}

uint64_t advisory_watch(struct sql_session *s)
{
    struct kv_txn *holders[BATCH_LOCKS];
    uint64_t       now_us;

    if (LIKELY(hmap_count(&s->advisory.by_key) == 0) || s->terminated)
        return 0;
    now_us = env_mono_us(s->server->env);
    if (now_us - s->advisory.watched_us > 4 * (uint64_t)WATCH_US)
        s->advisory.resumed_us = now_us;
    s->advisory.watched_us = now_us;
    for (size_t at = 0, count; (count = next_holders(s, &at, holders)) > 0;) {
        if (may_be_lost(s, holders, count)) {
            st_clear(end_session(s));
            return 0;
        }
    }
    return env_deadline(s->server->env, WATCH_US);
}

/* REPEATABLE READ keeps its snapshot, as in PostgreSQL. READ COMMITTED takes a new one anyway. */
status advisory_catch_up(struct sql_session *s)
{
    if (LIKELY(!s->advisory.has_acquired))
        return STATUS_OK;
    s->advisory.has_acquired = false;
    return txn_isolation(s->txn) == TXN_SERIALIZABLE && s->resume == NULL ? txn_try_catch_up(s->txn)
                                                                          : STATUS_OK;
}

/* ---- the SQL functions ---- */

/* The lock that a call names. */
struct named_lock {
    struct sql_session   *session;
    char                  key[ADVISORY_KEY_SIZE + 1];
    struct advisory_lock *held; /* NULL: the session does not hold it */
};

static status find_lock(struct fn_call *call, const datum *args, unsigned flags,
                        struct named_lock *out)
{
    struct advisory_name name = {.form = (uint8_t)call->arg_count, .number = (uint64_t)args[0].i};

    TRY_RETURN(session_of_call(call, &out->session));
    name.database_oid = call->context->database_oid;
    if (call->arg_count == 2)
        name.number = name.number << 32 | (uint32_t)args[1].i;
    advisory_key_put(out->key, &name);
    out->key[ADVISORY_KEY_SIZE] = (char)(flags & SHARED);
    out->held = hmap_get(&out->session->advisory.by_key, slice_make(out->key, sizeof out->key));
    return STATUS_OK;
}

/* *out is NULL when another session has the lock and the call does not wait. */
static status acquire(struct sql_session *s, slice key, unsigned flags, struct advisory_lock **out)
{
    struct kv_lock        request = {.strength = flags & SHARED ? LOCK_SHARE : LOCK_UPDATE,
                                     .wait = flags & TRY_ONLY ? LOCK_SKIP : LOCK_WAIT,
                                     .timeout_us = txn_lock_timeout(s->txn)};
    struct advisory_lock *l;
    status                st;

    TRY_RETURN(mem_account_check_more(&s->account, cost_of(&(struct kv_txn){0})));
    l = heap_must_alloc(s->heap, 1, sizeof *l);
    memcpy(l->key, key.data, sizeof l->key);
    l->holder.owner.id = txn_system_next_id(s->server->txns);
    l->holder.owner.process_id = s->process_id;
    request.key = key_of(l);
    request.hash = key_hash(request.key);
    st = kv_lock(kv_of(s), &l->holder, &request);
    charge(s, l);
    if (st_ok(st) && request.granted) {
        l->held_us = env_mono_us(s->server->env);
        hmap_put(&s->advisory.by_key, key, l);
        s->advisory.has_acquired = true;
        if (replay_is_running(s)) /* the logged values are older than this lock */
            value_log_note_lock(&s->context, PRIOR_EXPLICIT);
        session_watch_by(s->server, l->held_us + WATCH_US);
        *out = l;
        return STATUS_OK;
    }
    /* A retry would keep the other locks, and hit the same deadlock. */
    s->is_final |= status_code(st) == ST_DEADLOCK;
    kv_end(kv_of(s), &l->holder, false); /* also releases a grant that raced with the timeout */
    lock_free(s, l);
    return st;
}

static uint64_t hash_of(const struct advisory_lock *l)
{
    return key_hash(slice_make(l->key, sizeof l->key));
}

/* `count` is what the client knows, so a replay counts separately. */
static void count_session_lock(struct sql_session *s, struct advisory_lock *l)
{
    s->advisory.digest += hash_of(l);
    if (replay_is_running(s)) {
        l->replay_count++;
        return;
    }
    l->count++;
    l->new_count++;
    s->advisory.has_new = true;
    /* A statement retry would count it twice. */
    s->context.touched_outside |= txn_isolation(s->txn) == TXN_READ_COMMITTED;
}

static status lock(const struct named_lock *n, unsigned flags, datum *out)
{
    struct sql_session   *s = n->session;
    struct advisory_lock *l = n->held;

    if (!(flags & OF_TRANSACTION))
        TRY_RETURN(session_before_binding(s));
    if (l == NULL)
        TRY_RETURN(acquire(s, slice_make(n->key, sizeof n->key), flags, &l));
    if (flags & TRY_ONLY)
        out->b = l != NULL;
    else
        out->s = SLICE_EMPTY;
    if (l == NULL)
        return STATUS_OK;
    if (!(flags & OF_TRANSACTION)) {
        count_session_lock(s, l);
    } else if (!l->is_of_transaction) {
        l->is_of_transaction = true;
        l->savepoint = txn_innermost_savepoint(s->txn);
    }
    return STATUS_OK;
}

static status unlock(const struct named_lock *n, unsigned flags, datum *out)
{
    struct sql_session   *s = n->session;
    struct advisory_lock *l = n->held;
    bool                  is_replay = replay_is_running(s);

    /* A replay can unlock only what it has locked itself. For any other lock, the call returns
     * false. The step's digest then differs from the original's, which ends the replay. */
    out->b = l != NULL && (is_replay ? l->replay_count : l->count) > 0;
    if (!out->b) {
        s->context.notice(&s->context, "WARNING",
                          status_new(ST_SUCCESS, "you don't own a lock of type %s",
                                     flags & SHARED ? "ShareLock" : "ExclusiveLock"));
        return STATUS_OK;
    }
    s->advisory.digest += hash_of(l) * UNLOCK_FACTOR;
    s->is_final |= !is_replay; /* a retry of this statement would unlock twice */
    /* Returning true asserts that the lock was held until now. */
    TRY_RETURN(confirm(s, &(struct kv_txn *){&l->holder}, 1, KV_LOCKS_CURRENT));
    if (is_replay)
        l->replay_count--;
    else
        l->count--;
    if (!is_used(l))
        release(s, &(struct kv_txn *){&l->holder}, 1);
    return STATUS_OK;
}

#define ADVISORY_FN(name, action, flags)                                                           \
    FN(name)                                                                                       \
    {                                                                                              \
        struct named_lock n;                                                                       \
                                                                                                   \
        TRY_RETURN(find_lock(call, args, flags, &n));                                              \
        return action(&n, flags, out);                                                             \
    }

ADVISORY_FN(pg_advisory_lock, lock, 0)
ADVISORY_FN(pg_advisory_lock_shared, lock, SHARED)
ADVISORY_FN(pg_try_advisory_lock, lock, TRY_ONLY)
ADVISORY_FN(pg_try_advisory_lock_shared, lock, TRY_ONLY | SHARED)
ADVISORY_FN(pg_advisory_xact_lock, lock, OF_TRANSACTION)
ADVISORY_FN(pg_advisory_xact_lock_shared, lock, OF_TRANSACTION | SHARED)
ADVISORY_FN(pg_try_advisory_xact_lock, lock, OF_TRANSACTION | TRY_ONLY)
ADVISORY_FN(pg_try_advisory_xact_lock_shared, lock, OF_TRANSACTION | TRY_ONLY | SHARED)
ADVISORY_FN(pg_advisory_unlock, unlock, 0)
ADVISORY_FN(pg_advisory_unlock_shared, unlock, SHARED)

FN(pg_advisory_unlock_all)
{
    struct sql_session *s;

    TRY_RETURN(session_of_call(call, &s));
    if (replay_is_running(s) && advisory_has_session_locks(s))
        return session_diverged();
    if (hmap_count(&s->advisory.by_key) > 0)
        s->is_final = s->context.touched_outside = true;
    advisory_unlock_all(s);
    out->s = SLICE_EMPTY;
    return STATUS_OK;
}
