/* The bytes of a ticket: the transaction's id as a varint, then the fence and the first key, each
 * with its size. An empty first key says that the outcome cannot be found. */
#include "txn/ticket.h"

#include "base/assert.h"
#include "kv/hash.h"
#include "txn/txn_internal.h"

enum {
    FENCE_PREFIX_MAX = 256,
    FENCE_WAIT_US = 10 * 1000 * 1000, /* a silent node keeps its locks for much less */
};

struct fields {
    uint64_t txn_id;
    slice    fence, key;
};

static bool take_fields(slice bytes, struct fields *out)
{
    return take_varint(&bytes, &out->txn_id) && take_sized(&bytes, &out->fence) &&
           take_sized(&bytes, &out->key) && out->fence.size <= TXN_KEY_SIZE_MAX &&
           out->key.size <= TXN_KEY_SIZE_MAX;
}

/* Empty if some writes have left the buffer. */
static slice first_key(const struct txn *t)
{
    const struct keymap_node *n = keymap_first(&t->buffer.map);
    slice                     key;

    if (t->spilled != NULL)
        return SLICE_EMPTY;
    while (n != NULL && buffer_newest(n) == NULL)
        n = keymap_next(n);
    key = n != NULL ? keymap_key(n) : SLICE_EMPTY;
    for (const struct range_delete *d = t->buffer.range_deletes; d != NULL; d = d->older)
        if (key.size == 0 || slice_cmp(d->start, key) < 0)
            key = d->start;
    return key;
}

/* The fence lies next to the key, so that it nearly always has the same leaseholder. */
static status take_fence(struct txn *t, slice key, struct buf *fence)
{
    struct kv_lock l = {.strength = LOCK_UPDATE, .wait = LOCK_SKIP};

    buf_append(fence, key.data, MIN(key.size, (size_t)FENCE_PREFIX_MAX));
    buf_append_slice(fence, SLICE_LIT("\0fence"));
    buf_put_u64be(fence, t->id);
    l.key = buf_slice(fence);
    l.hash = key_hash(l.key);
    TRY_RETURN(kv_lock(t->system->kv, &t->kv, &l));
    if (!l.granted) /* a large transaction has locked the span around it */
        buf_set(fence, key);
    return STATUS_OK;
}

status txn_ticket_renew(struct txn *t, struct txn_ticket *ticket, bool *has_changed)
{
    SCOPED(buf) struct buf fence = {.heap = ticket->bytes.heap};
    slice                  key = first_key(t);
    struct fields          old = {0};
    bool has_fence = ticket->txn_id == t->id && ticket->undone_stage == t->undone_stage &&
                     take_fields(buf_slice(&ticket->bytes), &old) && old.fence.size > 0;
    bool is_same = has_fence && slice_eq(key, old.key);

    ASSERT(txn_has_writes(t));
    if (has_changed != NULL)
        *has_changed = !is_same;
    if (is_same)
        return STATUS_OK;
    TRY_RETURN(txn_check(t));
    if (has_fence)
        buf_set(&fence, old.fence);
    else if (key.size > 0)
        TRY_RETURN(take_fence(t, key, &fence));
    ticket->txn_id = t->id;
    ticket->undone_stage = t->undone_stage;
    buf_reset(&ticket->bytes);
    buf_put_varint(&ticket->bytes, t->id);
    buf_put_sized(&ticket->bytes, buf_slice(&fence));
    buf_put_sized(&ticket->bytes, key);
    return STATUS_OK;
}

status txn_finish_writes(struct txn *t)
{
    txn_last_step_fn *step = t->last_step;

    if (step == NULL)
        return STATUS_OK;
    TRY_RETURN(txn_check(t));
    t->last_step = NULL;
    t->read_only = t->as_of;
    return step(t->last_step_arg);
}

struct kv_traffic txn_traffic(const struct txn *t)
{
    return kv_traffic(&t->kv);
}

/* ---- on the other node ---- */

static status find_outcome(struct txn *t, const struct fields *f, struct commit_outcome *out)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(t->system->env), NULL);
    struct kv                  *kv = t->system->kv;
    slice                       value;
    bool                        found;

    if (!kv_is_planted(kv, TICKET_BUG_NO_FENCE))
        TRY_RETURN(txn_lock(t, f->fence, LOCK_UPDATE, LOCK_WAIT, NULL));
    TRY_RETURN(kv_recall(kv, f->txn_id, f->key, out));
    if (out->committed || kv_is_planted(kv, TICKET_BUG_NO_FENCE))
        return STATUS_OK;
    /* A commit may be under way. This node has the leaseholder's clock by now, so a read waits. */
    txn_step(t);
    TRY_RETURN(txn_get(t, f->key, a, &value, &found));
    return kv_recall(kv, f->txn_id, f->key, out);
}

static status attempt(struct txn_system *s, const struct fields *f, struct commit_outcome *out)
{
    const struct txn_options o = {.isolation = TXN_READ_COMMITTED,
                                  .lock_timeout_us = FENCE_WAIT_US};
    struct txn              *t;
    status                   st;

    TRY_RETURN(txn_begin(s, &o, &t));
    st = find_outcome(t, f, out);
    txn_free(t);
    return st;
}

static bool is_known(struct txn_system *s, slice ticket, uint64_t since_us, bool *has_committed)
{
    enum { ATTEMPTS_MAX = 5 }; /* leases may move meanwhile */
    struct commit_outcome o = {0};
    struct fields         f;

    if (!take_fields(ticket, &f) || f.key.size == 0 || f.fence.size == 0)
        return false;
    for (int i = 0; i < ATTEMPTS_MAX; i++) {
        status           st = attempt(s, &f, &o);
        enum status_code code = status_code(st);

        st_clear(st);
        *has_committed = o.committed;
        if (code != ST_SERIALIZATION)
            return code == ST_SUCCESS && outcome_is_certain(&o, env_mono_us(s->env) - since_us);
    }
    return false;
}

status txn_ticket_settle(struct txn_system *s, slice ticket, uint64_t since_us)
{
    bool cancellable = env_set_cancellable(s->env, false), has_committed = false;
    bool known = is_known(s, ticket, since_us, &has_committed);

    env_set_cancellable(s->env, cancellable);
    if (!known)
        return status_new(ST_OUTCOME_UNKNOWN,
                          "the transaction may have committed or not: its node was lost");
    return has_committed ? STATUS_OK
                         : status_new(ST_SERIALIZATION, "could not commit: the node that ran the "
                                                        "transaction was lost");
}
