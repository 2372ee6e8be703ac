/* Each replica hashes its next keys. While the hashes agree, the comparison advances; when they do
 * not, it asks for half as many keys, down to the one that differs. */
#include "range/replica/store_compare.h"

#include "range/pb.h"
#include "range/replica/store_internal.h"

enum {
    KEYS_AT_ONCE = 8192,
    COMPARE_US = 1000 * 1000, /* engine snapshots pin memory and files, so keep them short */
    CALL_US = 20 * 1000 * 1000,
    RELEASE_US = 500 * 1000,
};

struct comparer {
    struct store      *s;
    struct comparison *c;
    struct arena      *results, *answers;
    Kv__DigestRequest  request;
    uint64_t           nodes[REPLICAS_MAX]; /* those that have not failed */
    const Kv__Digest  *digests[REPLICAS_MAX];
    size_t             count;
    struct buf         position;
};

/* ---- requests ---- */

static status ask(struct comparer *m, uint64_t node, uint64_t timeout_us, ProtobufCMessage **out)
{
    if (node == m->s->o.node_id)
        return digest_answer(m->s, NULL, &m->request.base, m->answers, out);
    return rpc_call(m->s->o.rpc, node, RPC_RANGE_DIGEST, &m->request.base,
                    env_deadline(m->s->env, timeout_us), m->answers, &kv__digest__descriptor, out);
}

/* Without this check, a faulty peer could stop the comparison from advancing. */
static status check_digest(const struct comparer *m, const Kv__Digest *d)
{
    if (d->count == 0 || slice_cmp(pb_slice(d->last), buf_slice(&m->position)) >= 0)
        return STATUS_OK;
    return status_new(ST_PROTOCOL_VIOLATION, "the node's answer is malformed");
}

/* Nodes that fail drop out. Returns the error of the last one when none is left. */
static status ask_all(struct comparer *m)
{
    size_t kept = 0;

    arena_reset(m->answers);
    for (size_t i = 0; i < m->count; i++) {
        ProtobufCMessage *answer = NULL;
        status            st = ask(m, m->nodes[i], CALL_US, &answer);

        if (st_ok(st))
            st = check_digest(m, (const Kv__Digest *)answer);
        if (st_ok(st)) {
            m->nodes[kept] = m->nodes[i];
            m->digests[kept++] = (const Kv__Digest *)answer;
            continue;
        }
        if (kept == 0 && i + 1 == m->count)
            return status_code(st) != ST_CORRUPT
                       ? st
                       : status_wrap(st, "no replica could be read; node %llu",
                                     (unsigned long long)m->nodes[i]);
        m->c->failures[m->c->failure_count++] = (struct replica_failure){
            m->nodes[i], status_code(st), arena_strdup(m->results, status_message(st))};
        st_clear(st);
    }
    m->count = kept;
    return STATUS_OK;
}

static void release_all(struct comparer *m)
{
    bool              cancellable = env_set_cancellable(m->s->env, false);
    ProtobufCMessage *answer;

    m->request.step = KV__DIGEST_REQUEST__STEP__RELEASE;
    m->request.start = pb_bytes(SLICE_EMPTY);
    for (size_t i = 0; i < m->c->node_count; i++)
        st_clear(ask(m, m->c->nodes[i], RELEASE_US, &answer)); /* else it expires */
    env_set_cancellable(m->s->env, cancellable);
}

/* ---- one key that differs ---- */

static bool has_key(const Kv__Digest *d, slice key)
{
    return d->count > 0 && slice_eq(pb_slice(d->last), key);
}

static bool agree_on(const Kv__Digest *a, const Kv__Digest *b, slice key)
{
    return has_key(a, key) == has_key(b, key) && (!has_key(a, key) || a->hash == b->hash);
}

static slice lowest_key(const struct comparer *m)
{
    const Kv__Digest *lowest = m->digests[0];

    for (size_t i = 1; i < m->count; i++) {
        const Kv__Digest *d = m->digests[i];

        if (lowest->count == 0 ||
            (d->count > 0 && slice_cmp(pb_slice(d->last), pb_slice(lowest->last)) < 0))
            lowest = d;
    }
    return pb_slice(lowest->last);
}

/* The first of the replicas with which most others agree. */
static size_t find_reference(const struct comparer *m, slice key)
{
    size_t best = 0, best_votes = 0;

    for (size_t i = 0; i < m->count; i++) {
        size_t votes = 0;

        for (size_t k = 0; k < m->count; k++)
            votes += agree_on(m->digests[i], m->digests[k], key);
        if (votes > best_votes) {
            best = i;
            best_votes = votes;
        }
    }
    return best;
}

static void note_differences(struct comparer *m, slice key)
{
    struct comparison *c = m->c;
    size_t             reference = find_reference(m, key);

    for (size_t i = 0; i < m->count && c->difference_count < REPLICA_DIFFERENCES_MAX; i++) {
        if (agree_on(m->digests[i], m->digests[reference], key))
            continue;
        c->differences[c->difference_count++] = (struct replica_difference){
            .problem = !has_key(m->digests[i], key)           ? REPLICA_KEY_MISSING
                       : !has_key(m->digests[reference], key) ? REPLICA_KEY_SURPLUS
                                                              : REPLICA_KEY_WRONG,
            .node_id = m->nodes[i],
            .other_node_id = m->nodes[reference],
            .key = arena_copy(m->results, key)};
    }
}

/* ---- a span ---- */

static bool all_agree(const struct comparer *m)
{
    for (size_t i = 1; i < m->count; i++) {
        if (m->digests[i]->count != m->digests[0]->count ||
            (m->digests[i]->count > 0 && m->digests[i]->hash != m->digests[0]->hash))
            return false;
    }
    return true;
}

static void pass(struct comparer *m, slice last, uint32_t count)
{
    buf_set(&m->position, last);
    buf_put_u8(&m->position, 0);
    m->c->keys += m->request.meta ? 0 : count;
}

static status compare_span(struct comparer *m, slice start, slice end, uint64_t deadline_us)
{
    Kv__DigestRequest *q = &m->request;

    buf_set(&m->position, start);
    q->end = pb_bytes(end);
    q->limit = KEYS_AT_ONCE;
    while (m->c->difference_count < REPLICA_DIFFERENCES_MAX && !m->c->is_partial) {
        q->start = pb_bytes(buf_slice(&m->position));
        TRY_RETURN(ask_all(m));
        if (all_agree(m)) {
            if (m->digests[0]->count == 0)
                break;
            pass(m, pb_slice(m->digests[0]->last), m->digests[0]->count);
            m->c->is_partial = env_mono_us(m->s->env) >= deadline_us;
            q->limit = MIN(2 * q->limit, (uint32_t)KEYS_AT_ONCE);
        } else if (q->limit > 1) {
            q->limit /= 2;
        } else {
            note_differences(m, lowest_key(m));
            pass(m, lowest_key(m), 1);
        }
    }
    return STATUS_OK;
}

/* The end of the keys to compare, with the range's bounds at the mark. */
static status find_end(struct comparer *m, slice *out)
{
    const struct comparison *c = m->c;
    slice                    end;

    buf_set(&m->position, c->start);
    m->request.start = pb_bytes(c->start);
    m->request.limit = 0;
    TRY_RETURN(ask_all(m));
    end = pb_slice(m->digests[0]->range_end);
    if (!key_is_below(c->start, end))
        return status_new(ST_WRONG_STATE, "the range was split meanwhile");
    *out = arena_copy(m->results, span_ends_before(c->end, end) ? c->end : end);
    return STATUS_OK;
}

static status compare(struct comparer *m)
{
    struct comparison *c = m->c;
    ProtobufCMessage  *answer;
    slice              end;

    m->request.step = KV__DIGEST_REQUEST__STEP__EXPECT;
    TRY_RETURN(ask_all(m));
    m->request.step = KV__DIGEST_REQUEST__STEP__MARK;
    TRY_RETURN(ask(m, c->nodes[0], CALL_US, &answer));
    m->request.step = KV__DIGEST_REQUEST__STEP__READ;
    m->request.meta = true;
    if (c->with_meta)
        TRY_RETURN(compare_span(m, SLICE_EMPTY, SLICE_EMPTY, UINT64_MAX));
    m->request.meta = false;
    TRY_RETURN(find_end(m, &end));
    TRY_RETURN(compare_span(m, c->start, end, env_deadline(m->s->env, COMPARE_US)));
    c->resume = c->is_partial ? arena_copy(m->results, buf_slice(&m->position)) : end;
    return STATUS_OK;
}

status store_compare(struct store *s, struct arena *a, struct comparison *c)
{
    struct comparer m = {.s = s,
                         .c = c,
                         .results = a,
                         .answers = arena_new(s->heap, NULL),
                         .request = KV__DIGEST_REQUEST__INIT,
                         .count = c->node_count};
    status          st;

    ASSERT(c->node_count > 0);
    ASSERT(c->node_count + c->failure_count <= REPLICAS_MAX);
    memcpy(m.nodes, c->nodes, sizeof m.nodes);
    buf_init(&m.position, s->heap);
    m.request.id = env_rand64(s->env);
    m.request.range_id = c->range_id;
    st = compare(&m);
    release_all(&m);
    buf_deinit(&m.position);
    arena_free(m.answers);
    return st;
}
