/* A token is encoded as the transaction id (varint), the lock key (sized) and the first key
 * (sized). An empty first key means that the outcome cannot be determined. A permit is encoded as
 * the id, the lock key (sized) and the deadline (varint). */
#include "txn/commit_token.h"

#include "base/assert.h"
#include "kv/util/hash.h"
#include "range/keys.h"
#include "txn/txn_internal.h"
#include "env/spans.h"

enum {
    LOCK_PREFIX_MAX = 256,
    TOKEN_LOCK_WAIT_US = 10 * 1000 * 1000, /* the locks of a silent node expire much sooner */
};

struct fields {
    uint64_t txn_id;
    slice    lock_key, key;
    hlc_ts   deadline; /* of a permit, which has no key */
};

static bool take_fields(slice bytes, struct fields *out)
{
    return take_varint(&bytes, &out->txn_id) && take_sized(&bytes, &out->lock_key) &&
           take_sized(&bytes, &out->key) && out->lock_key.size <= TXN_KEY_SIZE_MAX &&
           out->key.size <= TXN_KEY_SIZE_MAX;
}

/* The key whose range will decide the commit. Empty if writes have spilled, or if the anchor range
 * will be a system range (pinned.h): the range of a written key would not know the decision. */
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
    if (key.size > 0 && (uint8_t)key.data[0] > KEY_SPACE_SYSTEM && txn_may_span_regions(t))
        return SLICE_EMPTY;
    return key;
}

/* The lock key sorts next to `key`, so that it nearly always has the same leaseholder. */
static void put_lock_key(struct buf *lock_key, slice key, uint64_t txn_id)
{
    buf_append(lock_key, key.data, MIN(key.size, (size_t)LOCK_PREFIX_MAX));
    buf_append_slice(lock_key, SLICE_LIT("\0fence"));
    buf_put_u64be(lock_key, txn_id);
}

static status try_token_lock(struct txn *t, slice lock_key, bool *is_granted)
{
    struct kv_lock l = {
        .key = lock_key, .hash = key_hash(lock_key), .strength = LOCK_UPDATE, .wait = LOCK_SKIP};

    TRY_RETURN(kv_lock(t->system->kv, &t->kv, &l));
    *is_granted = l.granted;
    return STATUS_OK;
}

static status take_token_lock(struct txn *t, slice key, struct buf *lock_key)
{
    bool is_granted;

    put_lock_key(lock_key, key, t->id);
    TRY_RETURN(try_token_lock(t, buf_slice(lock_key), &is_granted));
    if (!is_granted) /* a large transaction has locked the span around it */
        buf_set(lock_key, key);
    return STATUS_OK;
}

static void put_token(const struct txn *t, slice lock_key, slice key, struct commit_token *token)
{
    token->txn_id = t->id;
    token->undone_stage = t->undone_stage;
    buf_reset(&token->bytes);
    buf_put_varint(&token->bytes, t->id);
    buf_put_sized(&token->bytes, lock_key);
    buf_put_sized(&token->bytes, key);
}

status commit_token_renew(struct txn *t, struct commit_token *token, bool *has_changed)
{
    SCOPED(buf) struct buf lock_key = {.heap = token->bytes.heap};
    slice                  key = first_key(t);
    struct fields          old = {0};
    bool has_lock = token->txn_id == t->id && token->undone_stage == t->undone_stage &&
                    take_fields(buf_slice(&token->bytes), &old) && old.lock_key.size > 0;
    bool is_same = has_lock && slice_eq(key, old.key);

    ASSERT(txn_has_writes(t));
    t->kv.commits_once = true;
    if (has_changed != NULL)
        *has_changed = !is_same;
    if (is_same)
        return STATUS_OK;
    TRY_RETURN(txn_check(t));
    if (has_lock)
        buf_set(&lock_key, old.lock_key);
    else if (key.size > 0)
        TRY_RETURN(take_token_lock(t, key, &lock_key));
    put_token(t, buf_slice(&lock_key), key, token);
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

struct first_key txn_first_key_at(const struct txn *t, uint64_t node)
{
    return kv_first_key_at(&t->kv, node);
}

/* ---- early commit permits ---- */

/* The prefix of the key's table; empty if it is not a table key. */
static slice table_of(slice key)
{
    slice    rest = slice_from(key, MIN(key.size, (size_t)1));
    uint64_t storage_id;

    if (key.size == 0 || key.data[0] != KEY_SPACE_TABLE ||
        !key_take_ordered_u64(&rest, &storage_id))
        return SLICE_EMPTY;
    return slice_make(key.data, key.size - rest.size);
}

static bool take_permit(slice bytes, struct fields *out)
{
    *out = (struct fields){0};
    return take_varint(&bytes, &out->txn_id) && take_sized(&bytes, &out->lock_key) &&
           take_varint(&bytes, &out->deadline) && out->deadline != 0 &&
           out->lock_key.size <= TXN_KEY_SIZE_MAX && table_of(out->lock_key).size > 0;
}

struct txn_anchor commit_token_anchor(slice token)
{
    struct txn_anchor anchor = {0};
    struct fields     f;

    if (!take_fields(token, &f) || table_of(f.key).size == 0)
        return anchor;
    anchor.size = MIN(f.key.size, sizeof anchor.key);
    memcpy(anchor.key, f.key.data, anchor.size);
    return anchor;
}

void commit_permit_make(struct txn_system *s, const struct txn_anchor *anchor, uint64_t valid_us,
                        struct buf *out)
{
    SCOPED(buf) struct buf lock_key = {.heap = out->heap};
    uint64_t               id;

    buf_reset(out);
    if (anchor->size == 0)
        return;
    id = txn_system_next_id(s);
    put_lock_key(&lock_key, slice_make(anchor->key, anchor->size), id);
    buf_put_varint(out, id);
    buf_put_sized(out, buf_slice(&lock_key));
    buf_put_varint(out, hlc_make(hlc_wall_us(hlc_peek(s->clock)) + valid_us, 0));
}

uint64_t commit_permit_id(slice permit)
{
    struct fields f;

    return take_permit(permit, &f) ? f.txn_id : 0;
}

void txn_take_id(struct txn *t, uint64_t id)
{
    ASSERT(id != 0 && !t->has_read && t->kv.owner.hold_count == 0 && t->kv.participants == NULL);
    t->id = t->kv.owner.id = id;
    t->kv.commits_once = true;
}

/* The response to the lock request has advanced this node's clock to that of the leaseholder. */
status commit_permit_take(struct txn *t, slice permit, struct commit_token *token, bool *is_taken)
{
    slice         key = first_key(t);
    struct fields f;
    bool          is_granted;

    *is_taken = false;
    if (!take_permit(permit, &f) || f.txn_id != t->id ||
        !slice_starts_with(key, table_of(f.lock_key)))
        return STATUS_OK;
    TRY_RETURN(txn_check(t));
    TRY_RETURN(try_token_lock(t, f.lock_key, &is_granted));
    *is_taken = is_granted && hlc_last(t->system->clock) <= f.deadline;
    if (*is_taken)
        put_token(t, f.lock_key, key, token);
    return STATUS_OK;
}

/* ---- on the gateway ---- */

static status pass_deadline(struct txn_system *s, hlc_ts deadline)
{
    for (;;) {
        hlc_ts now;

        TRY_RETURN(hlc_now(s->clock, &now));
        if (now > deadline)
            return STATUS_OK;
        TRY_RETURN(env_pause_us(s->env, SPAN_EXPIRY, hlc_wall_us(deadline) - hlc_wall_us(now) + 1));
    }
}

static status find_outcome(struct txn *t, const struct fields *f, struct commit_outcome *out)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(t->system->env), NULL);
    struct kv                  *kv = t->system->kv;
    slice                       value;
    bool                        found;

    if (f->deadline != 0)
        TRY_RETURN(pass_deadline(t->system, f->deadline));
    if (!kv_is_planted(kv, TOKEN_BUG_NO_LOCK))
        TRY_RETURN(txn_lock(t, f->lock_key, LOCK_UPDATE, LOCK_WAIT, NULL));
    if (f->deadline != 0) {
        slice table = table_of(f->lock_key);

        return kv_find_outcome_in_span(kv, f->txn_id,
                                       (struct kv_span){table, key_prefix_end(a, table)}, out);
    }
    TRY_RETURN(kv_find_outcome(kv, f->txn_id, f->key, out));
    if (out->committed || kv_is_planted(kv, TOKEN_BUG_NO_LOCK))
        return STATUS_OK;
    /* A commit may be in flight. This node's clock has passed the leaseholder's by now, so a read
     * waits for that commit. */
    txn_step(t);
    TRY_RETURN(txn_get(t, f->key, a, &value, &found));
    return kv_find_outcome(kv, f->txn_id, f->key, out);
}

static status attempt(struct txn_system *s, const struct fields *f, struct commit_outcome *out)
{
    const struct txn_options o = {.isolation = TXN_READ_COMMITTED,
                                  .lock_timeout_us = TOKEN_LOCK_WAIT_US};
    struct txn              *t;
    status                   st;

    TRY_RETURN(txn_begin(s, &o, &t));
    st = find_outcome(t, f, out);
    txn_free(t);
    return st;
}

static bool is_known(struct txn_system *s, const struct fields *f, uint64_t since_us,
                     bool *has_committed)
{
    enum { ATTEMPTS_MAX = 5 }; /* leases may move meanwhile */
    struct commit_outcome o = {0};

    for (int i = 0; i < ATTEMPTS_MAX; i++) {
        status           st = attempt(s, f, &o);
        enum status_code code = status_code(st);

        st_clear(st);
        *has_committed = o.committed;
        if (code != ST_SERIALIZATION)
            return code == ST_SUCCESS && outcome_is_certain(&o, env_mono_us(s->env) - since_us);
    }
    return false;
}

/* If `f` is NULL, the outcome cannot be determined. */
static status resolve(struct txn_system *s, const struct fields *f, uint64_t since_us)
{
    bool cancellable = env_set_cancellable(s->env, false), has_committed = false;
    bool known = f != NULL && is_known(s, f, since_us, &has_committed);

    env_set_cancellable(s->env, cancellable);
    if (!known)
        return status_new(ST_OUTCOME_UNKNOWN,
                          "the transaction may have committed or not: its node was lost");
    return has_committed ? STATUS_OK
                         : status_new(ST_SERIALIZATION, "could not commit: the node that ran the "
                                                        "transaction was lost");
}

status commit_token_resolve(struct txn_system *s, slice token, uint64_t since_us)
{
    struct fields f = {0};
    bool          is_whole = take_fields(token, &f) && f.key.size > 0 && f.lock_key.size > 0;

    return resolve(s, is_whole ? &f : NULL, since_us);
}

status commit_permit_resolve(struct txn_system *s, slice permit, uint64_t since_us)
{
    struct fields f;

    if (kv_is_planted(s->kv, TOKEN_BUG_NO_PERMIT))
        return status_new(ST_SERIALIZATION, "no commit token has arrived");
    return resolve(s, take_permit(permit, &f) ? &f : NULL, since_us);
}
