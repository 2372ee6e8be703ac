/* Heartbeats, and the support that their responses grant.
 *
 *     requester                                   grantor
 *     sent_us, read_limit, asks  ------------->   given_until = now + support_us
 *     until = sent_us + support_us  <----------   epoch
 *
 * While plenty of support is left, a heartbeat lets its response wait for the grantor's own next
 * heartbeat, and is itself piggybacked on other traffic if there is any. Otherwise both are sent at
 * once, on their own connection.
 *
 * A lease protects timestamps. Each heartbeat has a read limit: the highest timestamp that may be
 * read while the heartbeat counts. A grantor advances its clock to that limit before it lets
 * support lapse. The limit is the requester's clock, plus support_us, plus a slack for timestamps
 * that the requester adopts from others. If its clock advances by more than the slack, earlier
 * heartbeats no longer count. A grant with extra time is only shortened by the size of the jump,
 * because its limit is that much further ahead. */
#include "range/replica/liveness.h"

#include "base/assert.h"
#include "base/hmap.h"
#include "base/log.h"
#include "env/disk_stall.h"
#include "raft/quorum.h"
#include "range/replica/raft.pb-c.h"
#include "rpc/distance.h"
#include "rpc/piggyback.h"
#include "rpc/reachability.h"
#include "rpc/version.h"

enum {
    CLOCK_RETRY_US = 20 * 1000, /* on a full disk each attempt creates and deletes a file */
    RATE_SLACK = 100,           /* clock rates differ by at most one part in this many */
    SMOOTHING = 8,              /* heartbeats: one stall of a thread does not mean a slow network */
    EXTRA_ROUND_TRIPS = 4,      /* one for the response, and three for lost packets */
    EXTRA_MAX_US = EXTRA_ROUND_TRIPS * RPC_DISTANCE_MAX_US,
    EXTRA_STEP_US = 100 * 1000, /* granularity of the persisted extra time */
    REVIEW_US =
        30 * 1000 * 1000, /* then the persisted value may decrease; longer than any support */
    REMEMBER_RETRY_US = 1000 * 1000,
    HEARTBEATS_PER_ROUND_TRIP = 3, /* to a distant store */
    FEW_PEERS = 11,                /* a store with more sends half as many of those */
    WAIT_HEARTBEATS = 3,           /* of support must be left for a response to wait */
    DIRECT_HEARTBEATS = 10,        /* are not piggybacked after one has been late */
    /* A disk is slow if its delay is at least this, and SLOW_FACTOR times the median. */
    SLOW_DELAY_US = 200 * 1000,
    SLOW_FACTOR = 4,
    SLOW_AFTER_US = 3 * 1000 * 1000, /* a single stall moves no leases */
    HEALTHY_AFTER_US = 10 * 1000 * 1000,
};

/* The disk of this store or of another. */
struct disk {
    uint64_t delay_us;
    bool     is_slow;
    uint64_t differs_us; /* since when its delay contradicts `is_slow`; 0: it does not */
};

/* The response to a store's newest heartbeat. */
struct response {
    uint64_t incarnation, sent_us; /* of that heartbeat */
    uint64_t epoch, granted_us;
    bool     is_owed;
};

/* Another node's store. */
struct peer {
    uint64_t        node_id;
    unsigned        watchers;
    bool            is_active;   /* it is in `peers` */
    uint64_t        incarnation; /* the last one that was heard; 0: none */
    uint64_t        heard_us;    /* when */
    bool            is_reachable, is_full;
    struct disk     disk;
    /* Its support for this store. */
    uint64_t        their_epoch;
    uint64_t        seen_epoch;      /* valid at the last liveness_support_has_changed(); 0: none */
    uint64_t        their_sent_us;   /* of the last heartbeat that it answered */
    uint64_t        their_extra_us;  /* of that grant */
    uint64_t        offered_us;      /* extra time in its last response, with or without a grant */
    uint64_t        sent_us;         /* of the last heartbeat */
    uint64_t        answer_us;       /* from a heartbeat to its response, smoothed */
    uint64_t        answered_us;     /* when the last response arrived */
    uint64_t        watched_us;      /* when it got its first watcher */
    bool            has_piggybacked; /* the heartbeat of the current interval */
    uint64_t        direct_until_us; /* none is piggybacked before then */
    /* This store's support for it. */
    struct response response;
    bool            is_supported;
    uint64_t        epoch, given_until_us;
    uint64_t        extra_until_us; /* the end of the grants with extra time */
    hlc_ts          read_limit;
};

struct liveness {
    struct env             *env;
    struct liveness_options o;
    uint64_t                incarnation, epoch;
    uint64_t                start_us;
    hlc_ts                  start_ts;
    bool                    may_vote, is_stopping;
    bool                    clock_is_stuck; /* the HLC could not be advanced */
    struct umap             by_id;          /* node id -> struct peer */
    struct peer           **peers;          /* those that are watched, supported or reachable */
    size_t                  peer_count, peer_capacity;
    struct disk             disk;
    struct fiber           *fiber;
    struct env_cond         wake;
    bool                    is_due;          /* send heartbeats now, not at the next interval */
    uint64_t                heartbeat_at_us; /* the end of the current interval */
    Kv__Heartbeat           piggybacked;
    /* The minimum lead of the HLC over the monotonic clock, in two periods. The newer one began at
     * `ahead_from_us`. The older one is dropped once the support for its heartbeats has expired. */
    int64_t                 ahead[2];
    int64_t                 least_ahead[2]; /* the same, but a jump does not raise it */
    uint64_t                ahead_from_us;
    uint64_t                jumped_us; /* when the clock last jumped by more than the slack */
    uint64_t        jump_us; /* its largest distance from the clock of any earlier heartbeat */
    uint64_t        asked_until_us[2]; /* when all support requested in that period has expired */
    /* Extra time. */
    uint64_t        extra_max_us; /* that may be granted */
    uint64_t        wanted_us;    /* the most that was requested since the last review */
    struct fiber   *extra_fiber;  /* NULL until extra time is needed */
    struct env_cond extra_wake;
};

/* The extra time that this store requests from that one. */
static uint64_t extra_us(const struct liveness *l, const struct peer *p)
{
    return EXTRA_ROUND_TRIPS * rpc_distance_us(l->o.rpc, p->node_id);
}

/* How long a store may be silent. */
static uint64_t silence_max_us(const struct liveness *l, const struct peer *p)
{
    return l->o.support_us + extra_us(l, p);
}

/* A message is read only once the clock's durable bound is above its timestamp. So when this disk
 * becomes slow, healthy peers seem silent for a few syncs. A closed connection is not explained by
 * that. */
static uint64_t read_delay_us(const struct liveness *l, const struct peer *p)
{
    uint64_t us = env_disk_delay_us(l->env);

    return us > 0 && rpc_is_connected(l->o.rpc, p->node_id) ? SYNCS_PER_WRITE * us : 0;
}

/* Whether `until_us` has passed, so that a message which arrived before it would have been read. */
static bool is_overdue(const struct liveness *l, const struct peer *p, uint64_t until_us)
{
    uint64_t now_us = env_mono_us(l->env);

    return now_us >= until_us && now_us - until_us >= read_delay_us(l, p);
}

static uint64_t on_any_clock(uint64_t us)
{
    return us - us / RATE_SLACK;
}

static uint64_t slack_us(const struct liveness *l)
{
    return 2 * l->o.heartbeat_us;
}

static hlc_ts limit_after(const struct liveness *l, hlc_ts ts)
{
    return hlc_make(hlc_wall_us(ts) + l->o.support_us + slack_us(l), 0);
}

static hlc_ts later_by(hlc_ts limit, uint64_t us)
{
    return us > 0 ? hlc_make(hlc_wall_us(limit) + us, 0) : limit;
}

static struct peer *peer_of(const struct liveness *l, uint64_t node_id)
{
    return umap_get(&l->by_id, node_id);
}

static struct peer *activate_peer(struct liveness *l, uint64_t node_id)
{
    struct heap *heap = env_heap(l->env);
    struct peer *p = peer_of(l, node_id);

    if (p == NULL) {
        p = heap_must_alloc(heap, 1, sizeof *p);
        p->node_id = node_id;
        umap_put(&l->by_id, node_id, p);
    }
    if (!p->is_active) {
        p->is_active = true;
        HEAP_GROW(heap, l->peers, l->peer_count, l->peer_capacity);
        l->peers[l->peer_count++] = p;
        env_signal(l->env, &l->wake);
    }
    return p;
}

static void changed(struct liveness *l, const struct peer *p)
{
    if (!l->is_stopping)
        l->o.changed(l->o.ctx, p->node_id);
}

/* ---- the clock ---- */

static int64_t ahead_of(hlc_ts ts, uint64_t now_us)
{
    return (int64_t)(hlc_wall_us(ts) - now_us);
}

static void note_clock(struct liveness *l, uint64_t now_us)
{
    /* Peek, because an idle node may not have taken a timestamp for a long time. */
    int64_t ahead = ahead_of(hlc_peek(l->o.clock), now_us);

    if (now_us - l->ahead_from_us >= l->o.support_us && now_us >= l->asked_until_us[1]) {
        l->asked_until_us[1] = l->asked_until_us[0];
        l->ahead[1] = l->ahead[0];
        l->least_ahead[1] = l->least_ahead[0];
        l->ahead[0] = l->least_ahead[0] = ahead;
        l->ahead_from_us = now_us;
    }
    l->ahead[0] = MIN(l->ahead[0], ahead);
    l->least_ahead[0] = MIN(l->least_ahead[0], ahead);
}

bool liveness_covers_clock(struct liveness *l, uint64_t now_us)
{
    int64_t ahead = ahead_of(hlc_last(l->o.clock), now_us);

    if (LIKELY(ahead <= MIN(l->ahead[0], l->ahead[1]) + (int64_t)slack_us(l)))
        return true;
    l->ahead[0] = l->ahead[1] = ahead;
    l->jumped_us = now_us;
    l->jump_us = (uint64_t)(ahead - MIN(l->least_ahead[0], l->least_ahead[1]));
    l->is_due = true;
    env_signal(l->env, &l->wake);
    return false;
}

/* ---- support ---- */

uint64_t liveness_support(const struct liveness *l, uint64_t node_id)
{
    const struct peer *p = peer_of(l, node_id);

    if (node_id == l->o.node_id)
        return l->incarnation;
    return p != NULL && p->is_supported ? p->epoch : 0;
}

uint64_t liveness_their_epoch(const struct liveness *l, uint64_t node_id)
{
    const struct peer *p = peer_of(l, node_id);

    return p != NULL ? p->their_epoch : 0;
}

uint64_t liveness_supported_until(const struct liveness *l, uint64_t node_id, uint64_t epoch)
{
    const struct peer *p = peer_of(l, node_id);
    uint64_t           until_us, lost_us;

    if (node_id == l->o.node_id)
        return UINT64_MAX;
    if (p == NULL || epoch == 0 || p->their_epoch != epoch)
        return 0;
    lost_us = p->their_sent_us < l->jumped_us ? l->jump_us : 0;
    if (lost_us > p->their_extra_us)
        return 0;
    until_us = p->their_sent_us + on_any_clock(l->o.support_us + p->their_extra_us - lost_us);
    return until_us > env_mono_us(l->env) ? until_us : 0;
}

bool liveness_support_has_changed(struct liveness *l)
{
    bool has_changed = false;

    for (size_t i = 0; i < l->peer_count; i++) {
        struct peer *p = l->peers[i];
        bool         counts = liveness_supported_until(l, p->node_id, p->their_epoch) != 0;
        uint64_t     epoch = counts ? p->their_epoch : 0;

        has_changed |= epoch != p->seen_epoch;
        p->seen_epoch = epoch;
    }
    return has_changed;
}

bool liveness_is_reachable(const struct liveness *l, uint64_t node_id)
{
    const struct peer *p = peer_of(l, node_id);

    return p != NULL && p->is_reachable;
}

bool liveness_is_full(const struct liveness *l, uint64_t node_id)
{
    const struct peer *p = peer_of(l, node_id);

    return p != NULL && p->is_full;
}

uint64_t liveness_silence_us(const struct liveness *l, uint64_t node_id)
{
    const struct peer *p = peer_of(l, node_id);

    if (node_id == l->o.node_id)
        return 0;
    return p != NULL && p->incarnation != 0 ? env_mono_us(l->env) - p->heard_us : UINT64_MAX;
}

enum peer_health liveness_health(const struct liveness *l, uint64_t node_id)
{
    const struct peer *p = peer_of(l, node_id);
    uint64_t           limit_us;

    if (p == NULL || p->watchers == 0)
        return PEER_UNKNOWN;
    /* A leader that has died must count as silent as soon as its support has lapsed. */
    limit_us = p->is_supported ? silence_max_us(l, p) : silence_max_us(l, p) / 2;
    if (!is_overdue(l, p, p->answered_us + limit_us))
        return PEER_ALIVE;
    /* Its first heartbeat may still be under way. */
    return is_overdue(l, p, p->watched_us + limit_us) ? PEER_SILENT : PEER_UNKNOWN;
}

bool liveness_may_vote(const struct liveness *l)
{
    return l->may_vote;
}

/* Advance the clock above everything that may have been read. Support cannot end until this
 * succeeds. Yields, so check the peer again afterwards. */
static bool raise_clock(struct liveness *l, hlc_ts to)
{
    status st = hlc_raise(l->o.clock, to);

    l->clock_is_stuck = !st_ok(st);
    st_clear(st);
    return !l->clock_is_stuck;
}

static void end_support(struct liveness *l, struct peer *p)
{
    uint64_t silent_us = env_mono_us(l->env) - p->heard_us; /* read whether or not it is logged */

    ASSERT(hlc_last(l->o.clock) >= p->read_limit); /* invariant 1 */
    p->is_supported = false;
    log_info(env_log(l->env), "peer store missed its heartbeats", kv_u64("node", p->node_id),
             kv_u64("silent_us", silent_us));
    changed(l, p);
}

static void check_support(struct liveness *l, struct peer *p)
{
    hlc_ts limit = p->read_limit;

    if (!p->is_supported || !is_overdue(l, p, p->given_until_us) || !raise_clock(l, limit))
        return;
    if (p->is_supported && env_mono_us(l->env) >= p->given_until_us && p->read_limit == limit)
        end_support(l, p);
}

static uint64_t grace_us(const struct liveness *l)
{
    uint64_t us = l->o.support_us + l->o.extra_us;

    return us + us / RATE_SLACK;
}

/* Invariant 3. The read limits that earlier incarnations accepted were below this one's first
 * timestamp, plus what a heartbeat may add. */
static void check_start(struct liveness *l)
{
    if (!l->may_vote && env_mono_us(l->env) >= l->start_us + grace_us(l))
        l->may_vote = raise_clock(l, later_by(limit_after(l, l->start_ts), l->o.extra_us));
}

/* ---- extra time ---- */

/* Invariant 4: the grant limit decreases before the persisted value does, and increases after
 * it. */
static void keep_extra(struct env *env, void *arg)
{
    struct liveness *l = arg;
    uint64_t         review_us = env_deadline(env, REVIEW_US);

    while (!l->is_stopping) {
        uint64_t us = (l->wanted_us + EXTRA_STEP_US - 1) / EXTRA_STEP_US * EXTRA_STEP_US;
        status   st = STATUS_OK;

        if (us <= l->extra_max_us && env_mono_us(env) < review_us) {
            st_clear(env_wait(env, &l->extra_wake, review_us));
            continue;
        }
        if (env_mono_us(env) >= review_us) {
            review_us = env_deadline(env, REVIEW_US);
            l->wanted_us = 0;
        }
        if (us == l->extra_max_us)
            continue;
        l->extra_max_us = MIN(l->extra_max_us, us);
        st = l->o.remember(l->o.ctx, us);
        if (st_ok(st))
            l->extra_max_us = us;
        else
            st_clear(env_sleep_us(env, REMEMBER_RETRY_US));
        st_clear(st);
    }
}

static void wake_extra_fiber(struct liveness *l)
{
    if (l->extra_fiber == NULL && !l->is_stopping)
        st_clear(env_spawn(l->env, "extra support", keep_extra, l, &l->extra_fiber));
    env_signal(l->env, &l->extra_wake);
}

static uint64_t grant_extra(struct liveness *l, uint64_t asked_us)
{
    if (asked_us == 0)
        return 0;
    l->wanted_us = MAX(l->wanted_us, MIN(asked_us, (uint64_t)EXTRA_MAX_US));
    if (l->wanted_us > l->extra_max_us)
        wake_extra_fiber(l);
    return MIN(asked_us, l->extra_max_us);
}

/* ---- slow disks ---- */

uint64_t liveness_disk_delay_us(const struct liveness *l, uint64_t node_id)
{
    const struct peer *p = peer_of(l, node_id);

    if (node_id == l->o.node_id)
        return env_disk_delay_us(l->env);
    return p != NULL ? p->disk.delay_us : 0;
}

bool liveness_is_slow(const struct liveness *l, uint64_t node_id)
{
    const struct peer *p = peer_of(l, node_id);

    if (node_id == l->o.node_id)
        return l->peer_count > 0 && l->disk.is_slow;
    return p != NULL && p->watchers > 0 && p->disk.is_slow;
}

/* The disk delay that most reachable peers have at least; `own_us` counts too unless it is NULL. */
static uint64_t median_delay_us(const struct liveness *l, const uint64_t *own_us)
{
    uint64_t *delays = heap_must_alloc(env_heap(l->env), l->peer_count + 1, sizeof *delays), us;
    size_t    count = 0;

    if (own_us != NULL)
        delays[count++] = *own_us;
    for (size_t i = 0; i < l->peer_count; i++) {
        if (l->peers[i]->is_reachable)
            delays[count++] = l->peers[i]->disk.delay_us;
    }
    us = count > 0 ? quorum_reached(delays, count) : 0;
    heap_free(delays);
    return us;
}

static void classify_disk(const struct liveness *l, struct disk *d, uint64_t median_us)
{
    bool seems_slow = d->delay_us >= SLOW_DELAY_US && d->delay_us >= SLOW_FACTOR * median_us;

    if (median_us >= SLOW_DELAY_US && d->delay_us < 2 * median_us)
        d->is_slow = false; /* the others have become as slow */
    if (seems_slow == d->is_slow) {
        d->differs_us = 0;
    } else if (d->differs_us == 0) {
        d->differs_us = env_mono_us(l->env);
    } else if (env_mono_us(l->env) - d->differs_us >=
               (seems_slow ? SLOW_AFTER_US : HEALTHY_AFTER_US)) {
        d->is_slow = seems_slow;
        d->differs_us = 0;
    }
}

static void compare_disks(struct liveness *l)
{
    uint64_t median_us;

    l->disk.delay_us = env_disk_delay_us(l->env);
    env_set_peer_disk_delay_us(l->env, median_delay_us(l, NULL));
    median_us = median_delay_us(l, &l->disk.delay_us);
    classify_disk(l, &l->disk, median_us);
    for (size_t i = 0; i < l->peer_count; i++)
        classify_disk(l, &l->peers[i]->disk, median_us);
}

/* ---- messages ---- */

/* Support counts from when it was requested. If the response takes nearly as long as the support
 * lasts, it is expired most of the time. Such a leader cannot serve, but would not be replaced
 * either. */
static bool is_timely(const struct liveness *l, const struct peer *p)
{
    return p->answer_us < on_any_clock(l->o.support_us + p->offered_us) - l->o.heartbeat_us / 2;
}

static void note_answer(const struct liveness *l, struct peer *p, const Kv__Heartbeat *m)
{
    uint64_t granted_us = m->sent_us != 0 ? m->granted_us : m->extra_us;
    uint64_t us = MIN(env_mono_us(l->env) - m->answer_sent_us, 2 * silence_max_us(l, p));

    if (m->answer_incarnation != l->incarnation)
        return;
    p->answered_us = env_mono_us(l->env);
    p->offered_us = MIN(granted_us, (uint64_t)EXTRA_MAX_US);
    p->answer_us = (p->answer_us * (SMOOTHING - 1) + us) / SMOOTHING;
}

/* Whether the store's support will outlast a response that is delayed by an interval or two. A distant
 * store needs its reserve for lost packets. */
static bool may_wait(const struct liveness *l, const struct peer *p, uint64_t now_us)
{
    uint64_t reserve_us = MAX(l->o.support_us / 2, WAIT_HEARTBEATS * l->o.heartbeat_us);

    return rpc_has_version(l->o.rpc, RPC_VERSION_6) && p->sent_us >= l->jumped_us &&
           rpc_distance_us(l->o.rpc, p->node_id) < l->o.heartbeat_us &&
           liveness_supported_until(l, p->node_id, p->their_epoch) > now_us + reserve_us;
}

/* A message with the response that is owed, if any. */
static Kv__Heartbeat message_to(const struct liveness *l, struct peer *p)
{
    Kv__Heartbeat m = KV__HEARTBEAT__INIT;

    m.incarnation = l->incarnation;
    m.is_full = l->o.is_full(l->o.ctx);
    m.disk_delay_us = l->disk.delay_us;
    if (p->response.is_owed) {
        m.answer_incarnation = p->response.incarnation;
        m.answer_sent_us = p->response.sent_us;
        m.epoch = p->response.epoch;
        m.extra_us = p->response.granted_us;
        p->response.is_owed = false;
    }
    return m;
}

static Kv__Heartbeat heartbeat_to(struct liveness *l, struct peer *p, uint64_t now_us)
{
    Kv__Heartbeat m = message_to(l, p);

    m.may_wait = may_wait(l, p, now_us);
    m.sent_us = p->sent_us = now_us;
    m.granted_us = m.extra_us;
    m.extra_us = extra_us(l, p);
    l->asked_until_us[0] = MAX(l->asked_until_us[0], now_us + l->o.support_us + m.extra_us);
    m.read_limit = limit_after(l, hlc_peek(l->o.clock));
    /* A store that cannot receive, or cannot write, must not remain leader just because it can
     * send. But a peer whose disk is as slow would be no better as leader. */
    m.asks = p->incarnation != 0 && now_us - p->heard_us < silence_max_us(l, p) &&
             is_timely(l, p) &&
             l->o.is_fit(l->o.ctx, l->o.support_us + SYNCS_PER_COMMIT * p->disk.delay_us);
    return m;
}

static void send_heartbeat(struct liveness *l, struct peer *p)
{
    Kv__Heartbeat m = heartbeat_to(l, p, env_mono_us(l->env));

    rpc_send(l->o.rpc, p->node_id, RPC_LIVENESS, &m.base);
}

static void send_response(const struct liveness *l, struct peer *p)
{
    Kv__Heartbeat m = message_to(l, p);

    rpc_send(l->o.rpc, p->node_id, RPC_LIVENESS, &m.base);
}

/* A heartbeat may leave in the last two thirds of its interval. */
static const ProtobufCMessage *piggyback(void *ctx, uint64_t node_id)
{
    struct liveness *l = ctx;
    struct peer     *p = peer_of(l, node_id);
    uint64_t         now_us;

    if (p == NULL || p->watchers == 0 || p->has_piggybacked)
        return NULL;
    now_us = env_mono_us(l->env);
    if (now_us + 2 * l->o.heartbeat_us / 3 < l->heartbeat_at_us || now_us < p->direct_until_us ||
        !may_wait(l, p, now_us))
        return NULL;
    note_clock(l, now_us);
    p->has_piggybacked = true;
    l->piggybacked = heartbeat_to(l, p, now_us);
    l->piggybacked.is_piggybacked = true;
    return &l->piggybacked.base;
}

static void answer(const struct liveness *l, struct peer *p, const Kv__Heartbeat *asked,
                   uint64_t epoch, uint64_t granted_us)
{
    bool is_new = epoch != p->response.epoch;

    p->response = (struct response){asked->incarnation, asked->sent_us, epoch, granted_us, true};
    if (!asked->may_wait || is_new || p->watchers == 0)
        send_response(l, p);
}

/* A restarted store leads nothing, so ending the support for its previous incarnation only requires
 * advancing the clock. Keeping the old epoch would bind followers to a leader that no longer
 * exists. The read limit of a grant with extra time is too far ahead for any clock, so the new
 * incarnation is ignored until that grant has expired. */
static void note_incarnation(struct liveness *l, struct peer *p, uint64_t incarnation)
{
    hlc_ts limit = p->read_limit;

    if (p->incarnation != incarnation && p->is_supported) {
        if ((p->extra_until_us != 0 && env_mono_us(l->env) < p->extra_until_us) ||
            !raise_clock(l, limit) || p->read_limit != limit)
            return;
        if (p->is_supported)
            end_support(l, p);
    }
    p->incarnation = incarnation;
}

static void give_support(struct liveness *l, struct peer *p, const Kv__Heartbeat *m)
{
    bool     begins = !p->is_supported;
    uint64_t granted_us = grant_extra(l, m->extra_us);
    uint64_t until_us = env_mono_us(l->env) + l->o.support_us + granted_us;

    if (begins)
        p->epoch = ++l->epoch; /* invariant 2: an incarnation starts above all earlier epochs */
    p->is_supported = true;
    p->given_until_us = MAX(p->given_until_us, until_us);
    if (granted_us > 0)
        p->extra_until_us = p->given_until_us;
    p->read_limit = MAX(p->read_limit, later_by(m->read_limit, granted_us));
    answer(l, p, m, p->epoch, granted_us);
    if (!begins)
        return;
    env_signal(l->env, &l->wake); /* the fiber must schedule its expiry */
    changed(l, p);
}

static void take_support(struct liveness *l, struct peer *p, const Kv__Heartbeat *m)
{
    bool begins = m->epoch != p->their_epoch;

    if (m->answer_incarnation != l->incarnation || m->epoch < p->their_epoch ||
        m->answer_sent_us > env_mono_us(l->env))
        return;
    /* Leases that wait for this support must be notified. */
    begins = begins || liveness_supported_until(l, p->node_id, m->epoch) == 0;
    if (m->answer_sent_us >= p->their_sent_us)
        p->their_extra_us = p->offered_us;
    p->their_epoch = m->epoch;
    p->their_sent_us = MAX(p->their_sent_us, m->answer_sent_us);
    if (begins)
        changed(l, p);
}

static void note_heard(struct liveness *l, struct peer *p)
{
    p->heard_us = env_mono_us(l->env);
    if (p->is_reachable)
        return;
    p->is_reachable = true;
    changed(l, p);
    if (p->watchers > 0)
        send_heartbeat(l, p); /* the peer is there, so request support now */
}

static void note_disk_full(struct liveness *l, struct peer *p, bool is_full)
{
    if (p->is_full == is_full)
        return;
    p->is_full = is_full;
    changed(l, p);
}

/* No clock could be advanced further than this, so support with a higher limit could never end. The
 * sender's own clock was adopted with the frame. */
static bool is_limit_sane(const struct liveness *l, hlc_ts limit)
{
    return hlc_wall_us(limit) <=
           hlc_wall_us(limit_after(l, hlc_peek(l->o.clock))) + hlc_max_offset_us(l->o.clock);
}

/* False for a mere response, and for a heartbeat that a later one has overtaken. */
static bool has_request(const struct peer *p, const Kv__Heartbeat *m)
{
    return (m->answer_incarnation == 0 || m->sent_us != 0) &&
           (m->incarnation != p->response.incarnation || m->sent_us >= p->response.sent_us);
}

static void on_heartbeat(void *ctx, const struct rpc_peer *from, const ProtobufCMessage *message)
{
    struct liveness     *l = ctx;
    const Kv__Heartbeat *m = (const Kv__Heartbeat *)message;
    struct peer         *p;

    if (from->node_id == RPC_NODE_UNKNOWN || from->node_id == l->o.node_id || m->incarnation == 0 ||
        !is_limit_sane(l, m->read_limit))
        return;
    p = activate_peer(l, from->node_id);
    if (m->is_piggybacked && p->incarnation != m->incarnation) /* it may be of an earlier one */
        return;
    note_incarnation(l, p, m->incarnation);
    if (p->incarnation != m->incarnation)
        return;
    activate_peer(l, p->node_id); /* again, after a possible yield */
    p->disk.delay_us = MIN(m->disk_delay_us, (uint64_t)DISK_DELAY_MAX_US);
    note_heard(l, p);
    note_disk_full(l, p, m->is_full);
    if (m->answer_incarnation != 0) {
        note_answer(l, p, m);
        if (m->epoch != 0)
            take_support(l, p, m);
    }
    if (!has_request(p, m))
        return;
    if (m->asks)
        give_support(l, p, m);
    else
        answer(l, p, m, 0, grant_extra(l, m->extra_us));
}

/* ---- the fiber ---- */

static void check_reachable(struct liveness *l, struct peer *p)
{
    bool is_reachable = (p->watchers == 0 || rpc_is_connected(l->o.rpc, p->node_id)) &&
                        p->incarnation != 0 &&
                        !is_overdue(l, p, p->heard_us + silence_max_us(l, p));

    /* Two followers send each other nothing that would open the connection for Raft messages. */
    if (p->watchers > 0 && !rpc_is_connected(l->o.rpc, p->node_id))
        rpc_ping_soon(l->o.rpc, p->node_id);
    if (is_reachable == p->is_reachable)
        return;
    p->is_reachable = is_reachable;
    changed(l, p);
}

/* Support from a distant store lasts four round trips longer, which allows for longer pauses. */
static bool is_heartbeat_due(const struct liveness *l, const struct peer *p)
{
    uint64_t pause_us = rpc_distance_us(l->o.rpc, p->node_id) / HEARTBEATS_PER_ROUND_TRIP *
                        (l->peer_count > FEW_PEERS ? 2 : 1);

    return pause_us == 0 || p->sent_us < l->jumped_us ||
           env_mono_us(l->env) - p->sent_us >= pause_us;
}

static void end_interval(struct liveness *l, struct peer *p, uint64_t now_us)
{
    bool has_piggybacked = p->has_piggybacked;

    p->has_piggybacked = false;
    if (has_piggybacked && may_wait(l, p, now_us))
        return;
    if (has_piggybacked) /* the connections that carry the heartbeats may be congested */
        p->direct_until_us = now_us + DIRECT_HEARTBEATS * l->o.heartbeat_us;
    if (p->watchers > 0 && is_heartbeat_due(l, p))
        send_heartbeat(l, p);
    else if (p->response.is_owed)
        send_response(l, p);
}

static void send_heartbeats(struct liveness *l)
{
    uint64_t now_us = env_mono_us(l->env);

    note_clock(l, now_us);
    for (size_t i = 0; i < l->peer_count; i++) {
        check_reachable(l, l->peers[i]);
        end_interval(l, l->peers[i], now_us);
    }
}

/* Periodic work must not grow with the number of stores that once shared a range with this one. */
static void drop_former_peers(struct liveness *l)
{
    size_t count = 0;

    for (size_t i = 0; i < l->peer_count; i++) {
        struct peer *p = l->peers[i];

        p->is_active = p->watchers > 0 || p->is_supported || p->is_reachable;
        if (p->is_active)
            l->peers[count++] = p;
    }
    l->peer_count = count;
    if (count == 0)
        env_set_peer_disk_delay_us(l->env, 0);
}

static uint64_t sooner(uint64_t a_us, uint64_t b_us)
{
    return a_us == 0 || b_us < a_us ? b_us : a_us;
}

/* The time of the next work; 0: wait for a signal. Support that cannot end because the clock is
 * stuck or the disk is slow is retried a little later. */
static uint64_t next_us(const struct liveness *l)
{
    uint64_t at_us = l->peer_count > 0 ? l->heartbeat_at_us : 0;
    uint64_t soon_us =
        env_mono_us(l->env) + (l->clock_is_stuck || l->disk.delay_us > 0 ? CLOCK_RETRY_US : 1000);

    if (!l->may_vote)
        at_us = sooner(at_us, MAX(l->start_us + grace_us(l), soon_us));
    for (size_t i = 0; i < l->peer_count; i++) {
        if (l->peers[i]->is_supported)
            at_us = sooner(at_us, MAX(l->peers[i]->given_until_us, soon_us));
    }
    return at_us;
}

static void live(struct env *env, void *arg)
{
    struct liveness *l = arg;

    while (!l->is_stopping) {
        DCHECK(liveness_check(l));
        if (l->is_due || env_mono_us(env) >= l->heartbeat_at_us) {
            l->is_due = false;
            l->heartbeat_at_us = env_mono_us(env) + l->o.heartbeat_us;
            compare_disks(l);
            send_heartbeats(l);
            drop_former_peers(l);
        }
        check_start(l);
        for (size_t i = 0; i < l->peer_count; i++)
            check_support(l, l->peers[i]);
        if (!l->is_due && !l->is_stopping)
            st_clear(env_wait(env, &l->wake, next_us(l)));
    }
}

void liveness_check(const struct liveness *l)
{
    for (size_t i = 0; i < l->peer_count; i++) {
        const struct peer *p = l->peers[i];

        ASSERT(peer_of(l, p->node_id) == p);
        ASSERT(p->node_id != l->o.node_id);
        ASSERT(p->epoch <= l->epoch);
        ASSERT(p->epoch == 0 || p->epoch > l->incarnation);
        ASSERT(!p->is_supported || p->epoch != 0);
        ASSERT(p->extra_until_us <= p->given_until_us);
        ASSERT(p->is_active);
    }
}

void liveness_watch(struct liveness *l, uint64_t node_id)
{
    struct peer *p;

    if (node_id == l->o.node_id)
        return;
    p = activate_peer(l, node_id);
    if (p->watchers++ > 0)
        return;
    p->watched_us = env_mono_us(l->env);
    l->is_due = true;
    env_signal(l->env, &l->wake);
}

void liveness_unwatch(struct liveness *l, uint64_t node_id)
{
    struct peer *p;

    if (node_id == l->o.node_id)
        return;
    p = peer_of(l, node_id);
    ASSERT(p != NULL && p->watchers > 0);
    p->watchers--;
}

/* ---- lifecycle ---- */

static void free_all(struct liveness *l)
{
    uint64_t id;
    void    *p;

    for (size_t at = 0; umap_next(&l->by_id, &at, &id, &p);)
        heap_free(p);
    heap_free(l->peers);
    umap_deinit(&l->by_id);
    env_cond_deinit(&l->wake);
    env_cond_deinit(&l->extra_wake);
    heap_free(l);
}

status liveness_start(struct env *env, const struct liveness_options *options,
                      struct liveness **out)
{
    struct liveness *l = heap_zalloc(env_heap(env), sizeof *l);
    status           st;

    if (l == NULL)
        return STATUS_OOM;
    l->env = env;
    l->o = *options;
    umap_init(&l->by_id, env_heap(env));
    env_cond_init(&l->wake);
    env_cond_init(&l->extra_wake);
    l->extra_max_us = l->o.extra_us = MIN(l->o.extra_us, (uint64_t)EXTRA_MAX_US);
    /* Above all timestamps of earlier incarnations, and so above their epochs. */
    TRY(st, hlc_now(l->o.clock, &l->start_ts), fail);
    l->incarnation = l->epoch = l->start_ts;
    l->may_vote = l->o.is_first_incarnation;
    l->start_us = l->ahead_from_us = env_mono_us(env);
    l->ahead[0] = l->ahead[1] = ahead_of(hlc_peek(l->o.clock), l->start_us);
    l->least_ahead[0] = l->least_ahead[1] = l->ahead[0];
    TRY(st, env_spawn(env, "store liveness", live, l, &l->fiber), fail);
    fiber_set_priority(l->fiber, ENV_PRIORITY_IO);
    if (l->extra_max_us > 0)
        wake_extra_fiber(l);
    rpc_on_message(l->o.rpc, RPC_LIVENESS, &kv__heartbeat__descriptor, on_heartbeat, l);
    rpc_set_piggyback(l->o.rpc, RPC_LIVENESS, piggyback, l);
    *out = l;
    return STATUS_OK;

fail:
    free_all(l);
    return st;
}

void liveness_stop(struct liveness *l)
{
    if (l == NULL)
        return;
    l->is_stopping = true;
    rpc_set_piggyback(l->o.rpc, RPC_LIVENESS, NULL, NULL);
    rpc_off(l->o.rpc, RPC_LIVENESS);
    env_signal(l->env, &l->wake);
    env_signal(l->env, &l->extra_wake);
    fiber_join(l->fiber);
    if (l->extra_fiber != NULL)
        fiber_join(l->extra_fiber);
    env_set_peer_disk_delay_us(l->env, 0);
    free_all(l);
}
