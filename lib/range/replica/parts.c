/* Commands that are too large for one entry.
 *
 * A batch of more than `part_size` bytes goes through the log in parts, one entry each. So no
 * message, write or apply step is large, and other work can run in between:
 *
 *     ENTRY_PART     first, number, bytes         any number, from 0 on
 *     ENTRY_WHOLE    transaction id, first, count
 *     or ENTRY_FILE  timestamp, first, count      for a sorted file: file_apply.c
 *
 * `first` is the index of the first part, and 0 in that part itself. Applying a part only stores
 * its bytes in a meta key of the range, so crashes and snapshots lose none:
 *
 *     01 <start of the range> 's' <first> <number>
 *
 * ENTRY_WHOLE turns the parts into a command. It is applied in many small steps, and only the last
 * one advances the applied index and deletes the stored parts. After a crash in between, all steps
 * are repeated, which is safe because a batch is idempotent. Only here and for files are an
 * entry's writes and its index not one engine batch. No reader sees a partial result: the
 * leaseholder has latched what it proposes, and a new leaseholder serves only after applying its
 * whole log.
 *
 * Parts without an ENTRY_WHOLE are dropped by the first entry of the next term. */
#include "range/keys.h"
#include "range/knobs.h"
#include "range/replica/pace.h"
#include "range/replica/store_internal.h"

enum {
    WINDOW = 8,      /* unapplied entries, beyond which a command sends one part at a time */
    STEP_OPS = 2048, /* per apply step, unless they reach the size of a part first */
    PAUSE_US = 1000,
    LAG = 64,                   /* parts that a follower may be behind */
    STILL_US = 1000 * 1000,     /* a follower without progress for this long is not waited for */
    PACED_SIZE = 32 << 10,      /* a proposal of this size may wait for followers */
    PACED_LOG_BYTES = 16 << 20, /* if the log retains this much for them */
    PACED_LAG = 128,            /* entries that a follower may then be behind */
};

/* ---- proposing ---- */

bool parts_wanted(const struct store *s, slice batch)
{
    return KNOB_HIT(RAFT_ENTRY_SIZE, batch.size > s->o.part_size);
}

/* The replica, if it can still propose under the lease. */
static struct replica *proposer(struct store *s, const struct range_lease *lease)
{
    struct replica *r = store_replica(s, lease->range_id);

    return r != NULL && r->term == lease->term && r->role == RAFT_LEADER && !replica_is_halted(r) &&
                   !s->is_closing
               ? r
               : NULL;
}

/* A command that is being proposed. */
struct sending {
    struct store             *s;
    const struct range_lease *lease;
    uint64_t                  first, count;
    uint64_t                  sent[LAG]; /* indexes of the last parts, by number */
    uint64_t                  slowest;   /* the match index of the slowest follower */
    uint64_t                  moved_us;  /* when that last changed */
    bool                      is_stuck;  /* no quorum has disk space for the rest */
};

/* The lowest match index of the followers, ignoring those that are down or get a snapshot. */
static uint64_t slowest_match(const struct replica *r)
{
    struct raft_peer peers[RAFT_MEMBERS_MAX];
    size_t           count = raft_peers(r->raft, peers, ARRAY_LEN(peers));
    uint64_t         match = UINT64_MAX;

    for (size_t i = 0; i < count; i++) {
        if (!peers[i].snapshot &&
            liveness_is_reachable(r->s->live, replica_node_of(r, peers[i].id)))
            match = MIN(match, peers[i].match);
    }
    return match;
}

/* Whether to wait until all followers have `index`. A follower that is slightly slower than the
 * others would fall behind the retained log, and need a snapshot of the whole range. So the leader
 * waits for it as long as it makes progress. */
static bool awaits_slowest(struct sending *g, const struct replica *r, uint64_t index)
{
    uint64_t match = slowest_match(r), now_us = env_mono_us(g->s->env);

    if (match >= index)
        return false;
    if (match != g->slowest) {
        g->slowest = match;
        g->moved_us = now_us;
    }
    return now_us - g->moved_us < STILL_US;
}

void pace_proposal(struct store *s, const struct range_lease *lease, size_t size)
{
    const struct replica *r = size >= PACED_SIZE ? proposer(s, lease) : NULL;

    if (r == NULL || r->log_bytes < PACED_LOG_BYTES || r->applied < PACED_LAG)
        return;
    struct sending g = {.s = s, .lease = lease};
    uint64_t       index = r->applied - PACED_LAG;

    while (r != NULL && slowest_match(r) >= r->compacted && awaits_slowest(&g, r, index) &&
           !env_cancelled(s->env)) {
        st_clear(env_sleep_us(s->env, PAUSE_US));
        r = proposer(s, lease);
    }
}

/* A leader that is transferring leadership may still continue in its term, and then no unfinished
 * command may be left behind. So this gives up only when the term ends, or when take_back() must be
 * called. */
static bool propose_one(struct sending *g, slice data, uint64_t *index)
{
    struct store   *s = g->s;
    struct replica *r;

    while ((r = proposer(s, g->lease)) != NULL) {
        struct raft_status now;

        g->is_stuck = r->is_stuck;
        if (g->is_stuck)
            return false;
        raft_status(r->raft, &now);
        *index = (now.last < r->applied + WINDOW || g->sent[(g->count - 1) % LAG] <= r->applied) &&
                         !awaits_slowest(g, r, g->sent[g->count % LAG])
                     ? raft_propose(r->raft, g->lease->term, ENTRY_PART, data)
                     : 0;
        if (*index != 0) {
            replica_mark(r);
            store_schedule_ready(s);
            return true;
        }
        st_clear(env_sleep_us(s->env, PAUSE_US));
    }
    return false;
}

/* False: the leader's term has ended, or the command is stuck. */
static bool propose_parts(struct sending *g, slice batch)
{
    struct buf data;
    bool       ok = true;

    buf_init(&data, g->s->heap);
    while (ok && batch.size > 0) {
        slice    part = slice_make(batch.data, MIN(batch.size, g->s->o.part_size));
        uint64_t index = 0;

        buf_reset(&data);
        buf_put_varint(&data, g->first);
        buf_put_varint(&data, g->count);
        buf_append_slice(&data, part);
        batch = slice_from(batch, part.size);
        ok = propose_one(g, buf_slice(&data), &index);
        g->first = g->first == 0 ? index : g->first;
        g->sent[g->count++ % LAG] = index;
    }
    buf_deinit(&data);
    return ok;
}

static status propose_last(struct sending *g, enum store_entry_type type, uint64_t subject)
{
    struct store      *s = g->s;
    struct replica    *r;
    char               payload[3 * VARINT_SIZE_MAX];
    size_t             size = put_varint(payload, subject);
    struct raft_status now;

    size += put_varint(payload + size, g->first);
    size += put_varint(payload + size, g->count);
    while ((r = proposer(s, g->lease)) != NULL) {
        g->is_stuck = r->is_stuck;
        if (g->is_stuck)
            break;
        raft_status(r->raft, &now);
        if (!raft_is_busy(r->raft) && now.transferring == 0)
            return replica_propose(r, g->lease->term, (uint8_t)type, slice_make(payload, size));
        st_clear(env_sleep_us(s->env, PAUSE_US));
    }
    return lease_is_gone(g->lease);
}

static void put_kept_key(struct buf *key, const struct replica *r, uint64_t first, uint64_t number);

/* Propose an entry that deletes the parts of an abandoned command. Nothing waits for it: it is
 * written when there is disk space for the earlier entries. */
static status take_back(const struct sending *g)
{
    struct replica     *r = proposer(g->s, g->lease);
    struct engine_batch b;
    struct buf          data, key;
    status              st = STATUS_OK;

    if (r == NULL)
        return lease_is_gone(g->lease);
    engine_batch_init(&b, g->s->heap);
    buf_init(&data, g->s->heap);
    buf_init(&key, g->s->heap);
    for (uint64_t i = 0; st_ok(st) && i < g->count; i++) {
        put_kept_key(&key, r, g->first, i);
        st = engine_batch_delete_meta(&b, buf_slice(&key));
    }
    buf_put_varint(&data, 0); /* of no transaction */
    buf_append_slice(&data, engine_batch_encoded(&b));
    if (st_ok(st) && g->count > 0 &&
        raft_propose(r->raft, g->lease->term, ENTRY_COMMAND, buf_slice(&data)) != 0) {
        replica_mark(r);
        store_schedule_ready(g->s);
    }
    buf_deinit(&key);
    buf_deinit(&data);
    engine_batch_deinit(&b);
    return st_ok(st) ? replica_is_full(r) : st;
}

static void end(struct store *s, const struct range_lease *lease, uint64_t replica_id)
{
    struct replica *r = store_replica(s, lease->range_id);

    if (r != NULL && r->id == replica_id && --r->multipart_count == 0)
        env_broadcast(s->env, &s->changed);
}

status parts_propose(struct replica *r, const struct range_lease *lease, enum store_entry_type type,
                     uint64_t subject, slice bytes)
{
    struct store  *s = r->s;
    struct sending g = {.s = s, .lease = lease};
    uint64_t       replica_id = r->id;
    bool           cancellable = env_set_cancellable(s->env, false);
    status         st;

    r->multipart_count++;
    st = propose_parts(&g, bytes) ? propose_last(&g, type, subject) : lease_is_gone(lease);
    if (g.is_stuck) {
        st_clear(st);
        st = take_back(&g);
    }
    end(s, lease, replica_id);
    env_set_cancellable(s->env, cancellable);
    return st;
}

/* ---- storing parts ---- */

enum { KEPT = 's' };

/* The key prefix of all stored parts of the range. */
static void put_kept_prefix(struct buf *key, const struct replica *r)
{
    buf_reset(key);
    key_append_local(key, r->desc->start);
    buf_put_u8(key, KEPT);
}

static void put_kept_key(struct buf *key, const struct replica *r, uint64_t first, uint64_t number)
{
    put_kept_prefix(key, r);
    buf_put_u64be(key, first);
    buf_put_u64be(key, number);
}

bool parts_keep(struct replica *r, const struct raft_entry *e, struct engine_batch *out)
{
    slice      data = e->data;
    uint64_t   first, number;
    struct buf key;
    status     st;

    if (!take_varint(&data, &first) || !take_varint(&data, &number))
        return false;
    buf_init(&key, r->s->heap);
    put_kept_key(&key, r, first != 0 ? first : e->index, number);
    st = engine_batch_put_meta(out, buf_slice(&key), data);
    buf_deinit(&key);
    r->may_keep_parts = true;
    if (st_ok(st))
        return true;
    st_clear(st);
    return false;
}

static status add_deletions(const struct replica *r, struct engine_batch *out)
{
    struct engine_iter_options o = {.mode = ENGINE_ITER_META};
    struct engine_iter        *it;
    struct buf                 prefix;
    status                     st;

    buf_init(&prefix, r->s->heap);
    put_kept_prefix(&prefix, r);
    o.prefix = buf_slice(&prefix);
    st = engine_iter_open(r->s->o.engine, &o, &it);
    buf_deinit(&prefix);
    TRY_RETURN(st);
    for (st = engine_iter_first(it); st_ok(st) && it->valid;) {
        st = engine_batch_delete_meta(out, it->key);
        if (st_ok(st))
            st = engine_iter_next(it);
    }
    engine_iter_close(it);
    return st;
}

status parts_drop(struct replica *r, uint64_t index)
{
    struct engine_batch b;
    status              st;

    engine_batch_init(&b, r->s->heap);
    st = add_deletions(r, &b);
    if (st_ok(st))
        st = engine_batch_set_applied(&b, r->range_id, index);
    if (st_ok(st))
        st = engine_apply(r->s->o.engine, &b);
    engine_batch_deinit(&b);
    TRY_RETURN(st);
    r->applied = index;
    r->may_keep_parts = false;
    return STATUS_OK;
}

/* ---- applying ---- */

bool parts_take(slice data, struct multipart *out)
{
    if (take_varint(&data, &out->subject) && take_varint(&data, &out->first) &&
        take_varint(&data, &out->count) && data.size == 0)
        return true;
    *out = (struct multipart){0};
    return false;
}

status parts_read(const struct replica *r, const struct multipart *m, uint64_t number,
                  struct buf *out, bool *found)
{
    SCOPED(buf) struct buf key = {.heap = r->s->heap};
    struct engine_value    v;

    put_kept_key(&key, r, m->first, number);
    TRY_RETURN(engine_get_meta(r->s->o.engine, NULL, buf_slice(&key), &v));
    *found = v.found;
    if (v.found)
        buf_append_slice(out, v.value);
    return STATUS_OK;
}

status parts_finish(struct replica *r, const struct multipart *m, uint64_t index)
{
    SCOPED(buf) struct buf key = {.heap = r->s->heap};
    struct engine_batch    b;
    status                 st = STATUS_OK;

    engine_batch_init(&b, r->s->heap);
    for (uint64_t i = 0; st_ok(st) && i < m->count; i++) {
        put_kept_key(&key, r, m->first, i);
        st = engine_batch_delete_meta(&b, buf_slice(&key));
    }
    TRY_RETURN(replica_apply_batch(r, index, &b, st));
    metric_add(&r->s->metrics.applied, 1);
    return STATUS_OK;
}

struct whole {
    struct replica     *r;
    uint64_t            index, term;
    struct multipart    parts;
    struct buf          bytes; /* of parts that were read, and not applied yet */
    struct engine_batch step;
};

static status apply_step(struct whole *w, slice ops)
{
    struct store                   *s = w->r->s;
    const struct replicator_events *events = s->events;

    engine_batch_reset(&w->step);
    TRY_RETURN(engine_batch_append_encoded(&w->step, ops));
    TRY_RETURN(store_admit(s, (struct arrival){.batch = &w->step, .is_logged = true}));
    early_clears_note(w->r, w->index, ops);
    if (!w->r->is_alone)
        outcomes_add_marked(s->outcomes, env_mono_us(s->env), ops);
    if (events != NULL && events->applied != NULL && !proposals_await(w->r, w->index, w->term))
        events->applied(events->ctx, ops);
    env_yield(s->env);
    return STATUS_OK;
}

/* Apply the complete operations that were read, in steps. The remainder waits for the next part. */
static status apply_ops(struct whole *w)
{
    slice           rest = buf_slice(&w->bytes), step = rest;
    struct batch_op op;
    size_t          ops = 0;

    while (batch_take_op(&rest, &op)) {
        if (++ops < STEP_OPS && step.size - rest.size < w->r->s->o.part_size && rest.size > 0)
            continue;
        TRY_RETURN(apply_step(w, slice_make(step.data, step.size - rest.size)));
        step = rest;
        ops = 0;
    }
    if (step.size > 0)
        memmove(w->bytes.data, step.data, step.size);
    w->bytes.size = step.size;
    return STATUS_OK;
}

static status apply_whole(struct whole *w, bool *is_sound)
{
    *is_sound = true;
    for (uint64_t i = 0; i < w->parts.count && *is_sound; i++) {
        if (w->r->s->is_closing)
            return STATUS_OK; /* the next start applies it again */
        TRY_RETURN(parts_read(w->r, &w->parts, i, &w->bytes, is_sound));
        if (*is_sound)
            TRY_RETURN(apply_ops(w));
        else
            w->parts.count = i; /* delete only the parts that exist */
    }
    *is_sound = *is_sound && w->bytes.size == 0;
    TRY_RETURN(parts_finish(w->r, &w->parts, w->index));
    if (!w->r->is_alone)
        outcomes_add(w->r->s->outcomes, env_mono_us(w->r->s->env), w->parts.subject);
    return STATUS_OK;
}

status parts_apply(struct replica *r, const struct raft_entry *e, bool *is_sound)
{
    struct whole w = {.r = r, .index = e->index, .term = e->term};

    bool   is_whole = parts_take(e->data, &w.parts);
    status st;

    buf_init(&w.bytes, r->s->heap);
    engine_batch_init(&w.step, r->s->heap);
    st = apply_whole(&w, is_sound);
    *is_sound = *is_sound && is_whole;
    engine_batch_deinit(&w.step);
    buf_deinit(&w.bytes);
    return st;
}
