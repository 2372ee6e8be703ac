/* The server side of sequences, which runs at the leaseholder.
 *
 * As in PostgreSQL, the stored position is some values ahead of the true one. The values between
 * the two are the *reserve* of the node that wrote it. Stored under the sequence's key,
 * little-endian:
 *
 *     0  last       i64
 *     8  is_called  u8
 *     9  sets       u32: how often setval() has set the sequence
 *
 * Invariants:
 * 1. A value is allocated only after a committed position has passed it.
 * 2. A write replaces exactly the version from which it was computed.
 * 3. A leaseholder uses a reserve only while the version that created it is the newest. Each
 *    request verifies that under the lease. Workers rely on that check while its token is valid.
 * 4. Values can be returned only if they were the last to be allocated. That writes a new version,
 *    so a retried request cannot take the same values from their next owner.
 * 5. A reserve is offered to the workers only between two requests. */
#include "base/sort.h"
#include "kv/leaseholder.h"
#include "sql/catalog/history/foreign.h"
#include "sql/catalog/internal.h"
#include "sql/catalog/sequences/sequence.pb-c.h"

enum {
    RESERVE_VALUES = 32, /* as in PostgreSQL */
    /* After so many reserves in a row were each used up within BUSY_US, the next ones double. */
    BUSY_RESERVES = 8,
    BUSY_US = 20 * 1000,
    DOUBLINGS_MAX = 5,
    STORED_SIZE = 13,
    GIVE_BACK_FIBERS = 64,      /* their writes share syncs */
    GIVE_BACK_US = 1000 * 1000, /* reserves not returned by then are lost */
};

struct stored {
    struct sequence_position position;
    uint32_t                 sets;
    hlc_ts                   ts; /* of the version; 0: nothing is stored */
};

/* Exists while it has values, users or a streak. */
struct reserve {
    uint64_t                 storage_id;
    struct buf               key;
    struct env_mutex         mutex;
    size_t                   users;
    uint64_t                 count;      /* of values; 0: the fields below mean nothing */
    struct sequence_position position;   /* the true one */
    struct sequence_desc     definition; /* by which the values were counted */
    struct stored            written;
    uint64_t                 written_us;
    unsigned                 streak;     /* of reserves that followed each other within BUSY_US */
    bool                     is_offered; /* workers may have taken some of the `count` values */
};

/* One request. */
struct serving {
    struct catalog *c;
    struct reserve *r;
    struct stored   stored;
};

/* ---- reserves ---- */

static void reserve_free(struct reserve *r)
{
    ASSERT(r->users == 0);
    env_mutex_deinit(&r->mutex);
    buf_deinit(&r->key);
    heap_free(r);
}

static void reserve_drop_if_unused(struct catalog *c, const struct reserve *r)
{
    if (r->users == 0 && r->count == 0 && r->streak == 0)
        reserve_free(umap_remove(&c->sequences.reserves, r->storage_id));
}

static void reserve_withdraw(struct catalog *c, struct reserve *r)
{
    uint64_t left;

    if (!r->is_offered)
        return;
    left = sequence_offers_withdraw(c->sequences.offers, r->storage_id);
    (void)sequence_advance(&r->definition, &r->position, r->count - left);
    r->count = left;
    r->is_offered = false;
}

/* The token was taken before the reserve was verified. */
static void reserve_offer(struct catalog *c, struct reserve *r, struct lease_token token)
{
    uint64_t        occupant = sequence_offers_occupant(c->sequences.offers, r->storage_id);
    struct reserve *other = occupant != 0 ? umap_get(&c->sequences.reserves, occupant) : NULL;

    if (r->count == 0 || token.generation == NULL)
        return;
    if (other != NULL) {
        reserve_withdraw(c, other);
        reserve_drop_if_unused(c, other);
    }
    sequence_offers_put(c->sequences.offers,
                        &(struct sequence_offer){r->storage_id,
                                                 r->count,
                                                 r->definition,
                                                 {r->position, r->written.sets, r->written.ts},
                                                 token});
    r->is_offered = true;
}

/* On success the caller ends with reserve_leave(). */
static status reserve_enter(struct catalog *c, uint64_t storage_id, struct reserve **out)
{
    struct reserve *r = umap_get(&c->sequences.reserves, storage_id);
    status          st;

    if (r == NULL) {
        r = heap_must_alloc(c->heap, 1, sizeof *r);
        r->storage_id = storage_id;
        buf_init(&r->key, c->heap);
        catalog_key_sequence(&r->key, storage_id);
        env_mutex_init(&r->mutex);
        umap_put(&c->sequences.reserves, storage_id, r);
    }
    r->users++;
    st = env_mutex_lock(c->env, &r->mutex, 0);
    if (st_ok(st)) {
        reserve_withdraw(c, r);
        *out = r;
        return STATUS_OK;
    }
    r->users--;
    reserve_drop_if_unused(c, r);
    return st;
}

static void reserve_leave(struct catalog *c, struct reserve *r)
{
    env_mutex_unlock(c->env, &r->mutex);
    r->users--;
    reserve_drop_if_unused(c, r);
}

/* Returns 0 if this store does not have the lease. */
static uint64_t reserve_range(const struct catalog *c, const struct reserve *r)
{
    return leaseholder_range(txn_system_kv(c->txns), buf_slice(&r->key));
}

void sequence_state_forget(struct catalog *c, const struct object *before,
                           const struct object *after)
{
    struct reserve *r;

    if (before->kind != OBJECT_TABLE || before->table->kind != RELATION_SEQUENCE ||
        (after != NULL && after->table->storage_id == before->table->storage_id))
        return;
    r = umap_get(&c->sequences.reserves, before->table->storage_id);
    if (r == NULL)
        return;
    reserve_withdraw(c, r);
    r->count = r->streak = 0;
    reserve_drop_if_unused(c, r);
}

/* ---- the stored position ---- */

static status decode(slice value, struct stored *out)
{
    if (value.size != STORED_SIZE)
        return status_new(ST_CORRUPT, "the state of a sequence has %zu bytes, expected %d",
                          value.size, STORED_SIZE);
    out->position.last = (int64_t)get_u64le(value.data);
    out->position.is_called = value.data[8] != 0;
    out->sets = get_u32le(value.data + 9);
    return STATUS_OK;
}

static slice encode(struct sequence_position p, uint32_t sets, char value[STORED_SIZE])
{
    put_u64le(value, (uint64_t)p.last);
    value[8] = p.is_called;
    put_u32le(value + 9, sets);
    return slice_make(value, STORED_SIZE);
}

/* Read the stored position, and drop a reserve that it has made obsolete. */
static status load(struct serving *s, struct arena *a, int64_t first)
{
    struct reserve     *r = s->r;
    struct engine_value v = {0};

    TRY_RETURN(leaseholder_get(txn_system_kv(s->c->txns), buf_slice(&r->key), a, &v));
    s->stored = (struct stored){.position.last = first, .ts = v.ts};
    if (v.found && !v.tombstone)
        TRY_RETURN(decode(v.value, &s->stored));
    if (s->stored.ts != r->written.ts)
        r->count = r->streak = 0;
    return STATUS_OK;
}

/* Replace s->stored. The reserve is discarded, unless it is certain that nothing was written. */
static status store(struct serving *s, struct sequence_position p, uint32_t sets)
{
    struct stored next = {p, sets, s->stored.ts};
    char          value[STORED_SIZE];
    status        st = leaseholder_replace(txn_system_kv(s->c->txns), buf_slice(&s->r->key),
                                           encode(p, sets, value), &next.ts);

    if (st_ok(st) || status_code(st) == ST_OUTCOME_UNKNOWN)
        s->r->count = s->r->streak = 0;
    if (st_ok(st))
        s->r->written = next;
    return st;
}

/* ---- copies ---- */

static status read_in(struct catalog *c, struct txn *reader, const struct table_desc *sequence,
                      struct stored *out)
{
    SCOPED(arena) struct arena *a = arena_new(c->heap, NULL);
    SCOPED(buf) struct buf      key = {.heap = c->heap};
    slice                       value;
    bool                        found;

    *out = (struct stored){.position.last = sequence->sequence.first};
    catalog_key_sequence(&key, sequence->storage_id);
    TRY_RETURN(txn_get(reader, buf_slice(&key), a, &value, &found));
    return found ? decode(value, out) : STATUS_OK;
}

status sequence_position_then(struct catalog_view *v, struct txn *reader,
                              const struct table_desc *sequence, struct sequence_position *out,
                              bool *was_set)
{
    struct catalog *c = v->catalog;
    struct stored   then, now = {0};
    struct txn     *present;
    status          st;

    TRY_RETURN(read_in(c, reader, sequence, &then));
    TRY_RETURN(sequence_ask_position(c, sequence, out));
    TRY_RETURN(txn_begin(c->txns, &(struct txn_options){.read_only = true}, &present));
    st = read_in(c, present, sequence, &now);
    txn_free(present);
    if (then.sets != now.sets || then.position.last != now.position.last ||
        then.position.is_called != now.position.is_called)
        *out = then.position;
    if (was_set != NULL)
        *was_set = then.sets != now.sets;
    return st;
}

bool position_is_ahead(const struct sequence_desc *q, struct sequence_position x,
                       struct sequence_position y)
{
    if (x.last == y.last)
        return x.is_called && !y.is_called;
    return (x.last > y.last) == (q->increment > 0);
}

/* A transaction can commit at an arbitrarily earlier timestamp than the version that its nextval()
 * wrote. */
status sequence_position_for_copy(struct catalog_view *v, struct txn *reader,
                                  const struct table_desc *sequence, struct sequence_position *out)
{
    struct sequence_position now;
    bool                     was_set;

    TRY_RETURN(sequence_position_then(v, reader, sequence, out, &was_set));
    if (was_set || sequence->sequence.cycle)
        return STATUS_OK;
    TRY_RETURN(sequence_ask_position(v->catalog, sequence, &now));
    if (position_is_ahead(&sequence->sequence, now, *out))
        *out = now;
    return STATUS_OK;
}

status foreign_decode_position(slice stored, struct sequence_position *out)
{
    struct stored s = {0};

    TRY_RETURN(decode(stored, &s));
    *out = s.position;
    return STATUS_OK;
}

status sequence_put_position(struct catalog_view *v, const struct table_desc *sequence,
                             struct sequence_position p)
{
    SCOPED(buf) struct buf key = {.heap = v->catalog->heap};
    char                   value[STORED_SIZE];

    if (!p.is_called && p.last == sequence->sequence.first)
        return STATUS_OK;
    catalog_key_sequence(&key, sequence->storage_id);
    return txn_write_covered(v->txn, buf_slice(&key), encode(p, 0, value));
}

/* ---- requests ---- */

static struct sequence_position true_position(const struct serving *s)
{
    return s->r->count > 0 ? s->r->position : s->stored.position;
}

static bool take_reserved(struct reserve *r, const struct sequence_desc *q, uint32_t takes)
{
    struct sequence_position p = r->position;
    struct sequence_run      run;

    if (r->count == 0 || !sequence_steps_alike(q, &r->definition) ||
        !sequence_take_runs(q, &p, takes, &run) || run.count > r->count)
        return false;
    r->count -= run.count;
    r->position = p;
    return true;
}

/* *from is the position at which the values begin. */
static status take_unreserved(struct serving *s, const struct sequence_desc *q, uint32_t takes,
                              struct sequence_position *from)
{
    struct reserve          *r = s->r;
    struct sequence_position p, end;
    struct sequence_run      run;
    uint64_t                 count = 0;
    unsigned streak = env_mono_us(s->c->env) - r->written_us < BUSY_US ? r->streak : 0;

    *from = p = true_position(s);
    if (!sequence_take_runs(q, &p, takes, &run))
        return STATUS_OK;
    end = p;
    if (!umap_has(&s->c->sequences.leaving, reserve_range(s->c, r)))
        count = sequence_advance(
            q, &end, RESERVE_VALUES << (MAX(streak, (unsigned)BUSY_RESERVES) - BUSY_RESERVES));
    TRY_RETURN(store(s, end, s->stored.sets));
    r->count = count;
    r->streak = MIN(streak + 1, (unsigned)BUSY_RESERVES + DOUBLINGS_MAX);
    r->written_us = env_mono_us(s->c->env);
    r->position = p;
    r->definition = *q;
    return STATUS_OK;
}

static bool may_go_back(const struct serving *s, const Sequence__Request *m)
{
    struct sequence_position p = true_position(s);

    return m->back != NULL && m->back->version == s->stored.ts && p.is_called &&
           p.last == m->back_from;
}

static status evaluate(struct serving *s, const Sequence__Request *m, struct arena *a,
                       Sequence__Position *out)
{
    struct sequence_desc     q = {.increment = m->increment,
                                  .min = m->min,
                                  .max = m->max,
                                  .cache = m->cache,
                                  .cycle = m->cycle};
    struct sequence_position p;

    TRY_RETURN(load(s, a, m->first));
    p = true_position(s);
    if (m->set != NULL && m->set->sets == s->stored.sets)
        TRY_RETURN(store(s, (struct sequence_position){m->set->last, m->set->is_called},
                         s->stored.sets + 1));
    if (may_go_back(s, m))
        TRY_RETURN(store(s, (struct sequence_position){m->back->last, m->back->is_called},
                         s->stored.sets));
    if (m->takes > 0 && !take_reserved(s->r, &q, m->takes))
        TRY_RETURN(take_unreserved(s, &q, m->takes, &p));
    out->last = p.last;
    out->is_called = p.is_called;
    out->sets = s->stored.sets;
    out->version = m->takes > 0 ? s->r->written.ts : 0;
    return STATUS_OK;
}

status sequence_serve(void *ctx, UNUSED const struct rpc_peer *from,
                      const ProtobufCMessage *request, struct arena *a, ProtobufCMessage **answer)
{
    struct serving           s = {.c = ctx};
    const Sequence__Request *m = (const Sequence__Request *)request;
    Sequence__Position      *out = ARENA_NEW(a, Sequence__Position);
    struct lease_token       token;
    status                   st;

    if (m->increment == 0 || m->cache <= 0 || m->min > m->max || m->takes > SEQUENCE_TAKES_MAX ||
        (m->takes > 0) + (m->set != NULL) + (m->back != NULL) > 1)
        return status_new(ST_PROTOCOL_VIOLATION, "a request about a sequence is malformed");
    sequence__position__init(out);
    *answer = &out->base;
    TRY_RETURN(reserve_enter(s.c, m->storage_id, &s.r));
    token = kv_lease_token(txn_system_kv(s.c->txns));
    st = evaluate(&s, m, a, out);
    if (st_ok(st))
        reserve_offer(s.c, s.r, token);
    reserve_leave(s.c, s.r);
    return st;
}

/* ---- returning reserves ---- */

struct giving {
    struct catalog *c;
    uint64_t       *storage_ids;
    size_t          count, next;
    uint64_t        deadline_us;
    struct fiber   *fibers[GIVE_BACK_FIBERS];
};

static status give_back(struct catalog *c, uint64_t storage_id)
{
    struct serving s = {.c = c};
    status         st = STATUS_OK;

    TRY_RETURN(reserve_enter(c, storage_id, &s.r));
    s.stored = s.r->written;
    if (s.r->count > 0)
        st = store(&s, s.r->position, s.stored.sets);
    s.r->streak = 0;
    reserve_leave(c, s.r);
    return st;
}

static void giving_main(struct env *env, void *arg)
{
    struct giving *g = arg;

    while (g->next < g->count && env_mono_us(env) < g->deadline_us)
        st_clear(give_back(g->c, g->storage_ids[g->next++])); /* an error costs only a gap */
}

/* A write may wait for the latch of a large commit, which in turn waits for this lease transfer. */
static void giving_timer(struct env *env, void *arg)
{
    struct giving *g = arg;

    st_clear(env_sleep_us(env, GIVE_BACK_US));
    for (size_t i = 0; i < ARRAY_LEN(g->fibers); i++) {
        if (g->fibers[i] != NULL)
            fiber_cancel(g->fibers[i]);
    }
}

/* Store the true positions of the sequences in a range. Range 0 means all ranges that this store
 * leads. */
static void give_back_all(struct catalog *c, uint64_t range_id)
{
    struct giving g = {.c = c, .deadline_us = env_deadline(c->env, GIVE_BACK_US)};
    struct fiber *timer = NULL;
    size_t        pos = 0;
    uint64_t      id;
    void         *r;

    g.storage_ids = heap_must_alloc(c->heap, umap_count(&c->sequences.reserves) + 1, sizeof id);
    while (umap_next(&c->sequences.reserves, &pos, &id, &r)) {
        if (range_id == 0 || reserve_range(c, r) == range_id)
            g.storage_ids[g.count++] = id;
    }
    sort_stable(c->heap, g.storage_ids, g.count, sizeof id, sort_compare_u64, NULL);
    if (g.count > 0)
        st_clear(env_spawn(c->env, "sequences timer", giving_timer, &g, &timer));
    for (size_t i = 0; timer != NULL && i < MIN(g.count, ARRAY_LEN(g.fibers)); i++)
        st_clear(env_spawn(c->env, "sequences", giving_main, &g, &g.fibers[i]));
    for (size_t i = 0; i < ARRAY_LEN(g.fibers); i++) {
        if (g.fibers[i] != NULL)
            fiber_join(g.fibers[i]);
        g.fibers[i] = NULL;
    }
    if (timer != NULL) {
        fiber_cancel(timer);
        fiber_join(timer);
    }
    heap_free(g.storage_ids);
}

void sequences_on_lease_transfer(void *catalog, uint64_t range_id, bool begins)
{
    struct catalog *c = catalog;
    uintptr_t       count = (uintptr_t)umap_remove(&c->sequences.leaving, range_id);

    ASSERT(begins || count > 0);
    count = begins ? count + 1 : count - 1;
    if (count > 0)
        umap_put(&c->sequences.leaving, range_id, (void *)count);
    if (begins)
        give_back_all(c, range_id);
}

/* ---- opening ---- */

void sequences_open(struct catalog *c)
{
    struct rpc *rpc = c->node_catalog == NULL ? kv_rpc(txn_system_kv(c->txns)) : NULL;

    umap_init(&c->sequences.queues, c->heap);
    umap_init(&c->sequences.reserves, c->heap);
    umap_init(&c->sequences.leaving, c->heap);
    if (c->node_catalog == NULL)
        c->sequences.offers = sequence_offers_new(c->heap);
    if (rpc != NULL)
        rpc_on_call(rpc, RPC_SEQUENCE, &sequence__request__descriptor, sequence_serve, c);
}

void sequences_close(struct catalog *c)
{
    struct rpc *rpc = c->node_catalog == NULL ? kv_rpc(txn_system_kv(c->txns)) : NULL;
    size_t      pos = 0;
    uint64_t    id;
    void       *r;

    ASSERT(umap_count(&c->sequences.queues) == 0);
    if (rpc != NULL)
        rpc_off(rpc, RPC_SEQUENCE);
    give_back_all(c, 0);
    while (umap_next(&c->sequences.reserves, &pos, &id, &r))
        reserve_free(r);
    heap_free(c->sequences.offers);
    umap_deinit(&c->sequences.queues);
    umap_deinit(&c->sequences.reserves);
    umap_deinit(&c->sequences.leaving);
}
