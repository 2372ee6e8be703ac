#include "sql/session/monitor/activity.h"

#include "kv/kv.h"
#include "sql/session/monitor/activity_causes.h"
#include "sql/session/session_internal.h"
#include "sql/session/monitor/activity_stats.h"
#include "sql/session/tenants/tenants.h"
#include "txn/snapshots.h"

enum { KEY_PREFIX_MAX = 32 }; /* enough for a descriptor key, or a row key's table and index */

/* ---- this node ---- */

static Sessions__Tls *encode_tls(struct arena *a, const struct session_tls *t)
{
    Sessions__Tls *m = ARENA_NEW(a, Sessions__Tls);

    sessions__tls__init(m);
    m->bits = t->bits;
    m->version = arena_strdup(a, t->version);
    m->cipher = arena_strdup(a, t->cipher);
    m->subject = arena_strdup(a, t->subject);
    m->issuer = arena_strdup(a, t->issuer);
    m->serial = arena_strdup(a, t->serial);
    return m;
}

static Sessions__Session *encode_session(struct arena *a, const struct session_info *s)
{
    Sessions__Session *m = ARENA_NEW(a, Sessions__Session);

    sessions__session__init(m);
    m->process_id = s->process_id;
    m->database_oid = s->database_oid;
    m->user_oid = s->user_oid;
    m->user = arena_strdup(a, s->user);
    m->database = arena_strdup(a, s->database);
    m->is_walsender = s->is_walsender;
    m->is_queued = s->is_queued;
    m->application_name = arena_strdup(a, s->application_name);
    m->client_address = arena_strdup(a, s->client_address);
    m->state = arena_strdup(a, s->state);
    m->query = arena_strdup(a, s->query);
    m->backend_start_us = s->backend_start_us;
    m->transaction_start_us = s->transaction_start_us;
    m->query_start_us = s->query_start_us;
    m->state_change_us = s->state_change_us;
    m->tls = s->tls.version != NULL ? encode_tls(a, &s->tls) : NULL;
    return m;
}

static void describe_sessions(struct arena *a, struct sql_server *server, const Sessions__Query *q,
                              Sessions__Answer *m)
{
    SCOPED(arena) struct arena *scratch = arena_new(server->heap, NULL);
    size_t                      count;
    struct session_info        *list = sql_server_sessions(server, scratch, &count);

    m->sessions = ARENA_ARRAY(a, Sessions__Session *, count);
    for (size_t i = 0; i < count; i++) {
        if (q->without_text)
            list[i].query = "";
        if ((q->database_oid == 0 || list[i].database_oid == q->database_oid) &&
            (q->user_oid == 0 || list[i].user_oid == q->user_oid))
            m->sessions[m->n_sessions++] = encode_session(a, &list[i]);
    }
}

static Sessions__Lock *encode_lock(struct arena *a, const struct lock_info *l, bool same_key)
{
    Sessions__Lock *m = ARENA_NEW(a, Sessions__Lock);

    sessions__lock__init(m);
    m->key_prefix.len = MIN(l->key.size, (size_t)KEY_PREFIX_MAX);
    m->key_prefix.data = (uint8_t *)arena_cstr(a, slice_make(l->key.data, m->key_prefix.len));
    m->txn_id = l->owner_id;
    m->process_id = l->process_id;
    m->strength = l->strength;
    m->granted = l->granted;
    m->same_key = same_key;
    m->waited_us = l->waited_us;
    return m;
}

/* Returns the number of entries that it has omitted. */
static size_t describe_locks(struct arena *a, struct sql_server *server, size_t max,
                             Sessions__Answer *m)
{
    SCOPED(arena) struct arena *scratch = arena_new(server->heap, NULL);
    size_t                      count;
    const struct lock_info     *list = txn_system_locks(server->txns, scratch, &count);

    m->locks = ARENA_ARRAY(a, Sessions__Lock *, count);
    for (size_t first = 0, end = 0; first < count; first = end) {
        bool wanted = m->n_locks < max;

        for (; end < count && slice_eq(list[end].key, list[first].key); end++)
            wanted |= !list[end].granted;
        for (size_t i = first; wanted && i < end; i++)
            m->locks[m->n_locks++] = encode_lock(a, &list[i], i > first);
    }
    return count - m->n_locks;
}

static void describe_waits(struct arena *a, const struct kv *kv, Sessions__Answer *m)
{
    SCOPED(arena) struct arena *scratch = arena_new(arena_heap(a), NULL);
    const struct lock_edge     *edges = kv_list_waits(kv, scratch, &m->n_waits);

    m->waits = ARENA_ARRAY(a, Sessions__Wait *, m->n_waits);
    for (size_t i = 0; i < m->n_waits; i++) {
        m->waits[i] = ARENA_NEW(a, Sessions__Wait);
        sessions__wait__init(m->waits[i]);
        m->waits[i]->waiter = edges[i].waiter;
        m->waits[i]->blocker = edges[i].blocker;
    }
}

static void describe_snapshots(struct arena *a, const struct txn_system *txns, Sessions__Answer *m)
{
    SCOPED(arena) struct arena *scratch = arena_new(arena_heap(a), NULL);
    const struct txn_snapshot  *all = txn_list_snapshots(txns, scratch, &m->n_snapshots);

    m->snapshots = ARENA_ARRAY(a, Sessions__PinnedSnapshot *, m->n_snapshots);
    for (size_t i = 0; i < m->n_snapshots; i++) {
        m->snapshots[i] = ARENA_NEW(a, Sessions__PinnedSnapshot);
        sessions__pinned_snapshot__init(m->snapshots[i]);
        m->snapshots[i]->txn_id = all[i].txn_id;
        m->snapshots[i]->ts = all[i].ts;
        m->snapshots[i]->process_id = all[i].process_id;
        m->snapshots[i]->is_reader = all[i].is_ignored_by_gc;
    }
}

Sessions__Answer *activity_describe(struct arena *a, struct sql_server *server,
                                    const Sessions__Query *q, size_t locks_max)
{
    const struct kv *kv = txn_system_kv(server->txns);
    bool has_locks = server->root == NULL; /* the root server reports the locks of its workers */
    bool has_waiters = has_locks && kv_waiter_count(kv) > 0;
    Sessions__Answer *m = ARENA_NEW(a, Sessions__Answer);

    sessions__answer__init(m);
    if (q->log_position != 0)
        m->log_position = server_log_position(server, q->log_position);
    if (q->sessions)
        describe_sessions(a, server, q, m);
    if (q->all_locks && has_locks)
        m->locks_omitted = describe_locks(a, server, locks_max, m);
    else if (q->contended_locks && has_waiters)
        (void)describe_locks(a, server, 0, m);
    if (q->waits && has_waiters)
        describe_waits(a, kv, m);
    if (q->snapshots)
        describe_snapshots(a, server->txns, m);
    if (q->groups)
        usage_describe(a, server, m);
    activity_stats_describe(a, server, q, m);
    activity_causes_describe(a, server, q, m);
    return m;
}

/* ---- all nodes ---- */

static bool is_time(int64_t us)
{
    const int64_t millennium_us = 1000LL * 365 * 86400 * 1000 * 1000;

    return us > -millennium_us && us < millennium_us;
}

status activity_check(const Sessions__Answer *m, uint64_t node_id)
{
    for (size_t i = 0; i < m->n_sessions; i++) {
        const Sessions__Session *s = m->sessions[i];

        if (process_id_node(s->process_id) != node_id || !is_time(s->backend_start_us) ||
            !is_time(s->transaction_start_us) || !is_time(s->query_start_us) ||
            !is_time(s->state_change_us))
            return status_new(ST_PROTOCOL_VIOLATION, "session %zu of the answer is malformed", i);
    }
    for (size_t i = 0; i < m->n_locks; i++) {
        const Sessions__Lock *l = m->locks[i];

        if (l->strength == LOCK_NONE || l->strength >= LOCK_STRENGTH_COUNT ||
            l->process_id > INT32_MAX || (i == 0 && l->same_key))
            return status_new(ST_PROTOCOL_VIOLATION, "lock %zu of the answer is malformed", i);
    }
    for (size_t i = 0; i < m->n_snapshots; i++)
        if (m->snapshots[i]->process_id > INT32_MAX)
            return status_new(ST_PROTOCOL_VIOLATION, "snapshot %zu of the answer is malformed", i);
    return STATUS_OK;
}

static struct session_tls decode_tls(const Sessions__Tls *m)
{
    if (m == NULL)
        return (struct session_tls){0};
    return (struct session_tls){.version = m->version,
                                .cipher = m->cipher,
                                .subject = m->subject,
                                .issuer = m->issuer,
                                .serial = m->serial,
                                .bits = m->bits};
}

static struct session_info decode_session(const Sessions__Session *m)
{
    return (struct session_info){.process_id = m->process_id,
                                 .database_oid = m->database_oid,
                                 .user_oid = m->user_oid,
                                 .user = m->user,
                                 .database = m->database,
                                 .application_name = m->application_name,
                                 .is_walsender = m->is_walsender,
                                 .is_queued = m->is_queued,
                                 .client_address = m->client_address,
                                 .state = m->state,
                                 .query = m->query,
                                 .backend_start_us = m->backend_start_us,
                                 .transaction_start_us = m->transaction_start_us,
                                 .query_start_us = m->query_start_us,
                                 .state_change_us = m->state_change_us,
                                 .tls = decode_tls(m->tls)};
}

static struct lock_fact decode_lock(const Sessions__Lock *m)
{
    return (struct lock_fact){.key_prefix = slice_make(m->key_prefix.data, m->key_prefix.len),
                              .txn_id = m->txn_id,
                              .process_id = m->process_id,
                              .strength = (enum lock_strength)m->strength,
                              .granted = m->granted,
                              .same_key = m->same_key,
                              .waited_us = m->waited_us};
}

void activity_merge(struct arena *a, Sessions__Answer *const *answers, size_t count,
                    struct activity *out)
{
    size_t sessions = 0, locks = 0, waits = 0, snapshots = 0;

    for (size_t k = 0; k < count; k++) {
        sessions += answers[k]->n_sessions;
        locks += answers[k]->n_locks;
        waits += answers[k]->n_waits;
        snapshots += answers[k]->n_snapshots;
    }
    *out = (struct activity){.sessions = ARENA_ARRAY(a, struct session_info, sessions),
                             .locks = ARENA_ARRAY(a, struct lock_fact, locks),
                             .waits = ARENA_ARRAY(a, struct wait_fact, waits),
                             .snapshots = ARENA_ARRAY(a, struct snapshot_fact, snapshots)};
    for (size_t k = 0; k < count; k++) {
        const Sessions__Answer *m = answers[k];

        for (size_t i = 0; i < m->n_sessions; i++)
            out->sessions[out->session_count++] = decode_session(m->sessions[i]);
        for (size_t i = 0; i < m->n_locks; i++)
            out->locks[out->lock_count++] = decode_lock(m->locks[i]);
        for (size_t i = 0; i < m->n_waits; i++)
            out->waits[out->wait_count++] =
                (struct wait_fact){m->waits[i]->waiter, m->waits[i]->blocker};
        for (size_t i = 0; i < m->n_snapshots; i++)
            out->snapshots[out->snapshot_count++] =
                (struct snapshot_fact){m->snapshots[i]->txn_id, m->snapshots[i]->ts,
                                       m->snapshots[i]->process_id, m->snapshots[i]->is_reader};
    }
    session_infos_sort(arena_heap(a), out->sessions, out->session_count);
    usage_merge(a, answers, count, out);
    activity_stats_merge(a, answers, count, out);
    activity_causes_merge(a, answers, count, out);
}
