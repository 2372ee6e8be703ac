#include "sql/session/retry_locks.h"

#include "base/sort.h"
#include "kv/lock/evidence.h"
#include "range/keys.h"
#include "sql/access/access.h"
#include "sql/catalog/change.h"
#include "sql/catalog/search.h"
#include "sql/session/session_internal.h"
#include "txn/starvation.h"

enum {
    LOSSES_FOR_ROWS = 3,
    LOSSES_FOR_TABLES = 6,
    LOSSES_PER_DEADLOCK = 12,
    SLOW_US = 100 * 1000, /* a slow attempt counts as several, because retries have a time limit */
    SLOW_LOSSES = 3,
    ROWS_MAX = 1024,
    CONTESTED_MAX = 8,
    WAIT_US = 1000 * 1000,
    PRIMARY_KEY_ID = 1,
};

struct retry_locks {
    struct readset reads; /* of the attempts so far, except the first */
    unsigned       losses;
    uint64_t       last_loss_us;
    unsigned       deadlocks; /* while taking these locks */
    bool           stays_open;
    uint64_t contested[CONTESTED_MAX]; /* storage ids of the tables whose changes caused losses */
    size_t   contested_count;
};

static bool has_contested(const struct retry_locks *l, uint64_t storage_id)
{
    for (size_t i = 0; i < l->contested_count; i++)
        if (l->contested[i] == storage_id)
            return true;
    return false;
}

static void note_contested(struct retry_locks *l, status st)
{
    slice           items = evidence_of(st);
    struct evidence e;
    uint64_t        storage_id, key_id;

    if (l->contested_count < CONTESTED_MAX && evidence_take(&items, &e) && e.ts != 0 &&
        key_take_index(&e.key, &storage_id, &key_id) && !has_contested(l, storage_id))
        l->contested[l->contested_count++] = storage_id;
}

/* Each further table lock could deadlock with a writer. If the losses do not show which tables
 * need one, all do. */
static bool needs_table_lock(const struct retry_locks *l, const struct table_desc *t)
{
    return l->contested_count == 0 || l->contested_count == CONTESTED_MAX ||
           has_contested(l, t->storage_id);
}

void retry_locks_note_loss(struct sql_session *s, status st, bool stays_open)
{
    struct retry_locks *l = s->retry_locks;
    uint64_t            now_us = env_mono_us(s->server->env);

    if (l == NULL) {
        l = s->retry_locks = heap_must_alloc(s->heap, 1, sizeof *l);
        readset_init(&l->reads, s->heap);
        l->last_loss_us = now_us;
    }
    if (status_code(st) == ST_SERIALIZATION && s->context.busy_table == 0 && !txn_is_lock_loss(st))
        l->losses += now_us - l->last_loss_us >= SLOW_US ? SLOW_LOSSES : 1;
    l->last_loss_us = now_us;
    l->stays_open = stays_open;
    note_contested(l, st);
}

void retry_locks_note_reads(struct sql_session *s)
{
    if (s->txn != NULL && txn_isolation(s->txn) == TXN_SERIALIZABLE)
        txn_copy_reads(s->txn, &s->retry_locks->reads);
}

void retry_locks_end(struct sql_session *s)
{
    if (LIKELY(s->retry_locks == NULL))
        return;
    readset_deinit(&s->retry_locks->reads);
    heap_free(s->retry_locks);
    s->retry_locks = NULL;
}

/* The table of a span; NULL unless the role could block its writers with LOCK TABLE too. */
static const struct table_desc *lockable_table(struct sql_session *s, const struct kv_span *span,
                                               bool *has_rows)
{
    slice                    key = span->start;
    uint64_t                 storage_id, key_id;
    const struct table_desc *t;

    if (!key_take_index(&key, &storage_id, &key_id))
        return NULL;
    t = catalog_table_of_storage(s->view, storage_id);
    *has_rows = key_id == PRIMARY_KEY_ID &&
                (kv_span_is_point(span) ||
                 (span->end.size > 0 &&
                  slice_cmp(span->end, key_prefix_end(s->scratch, key_group(span->start))) <= 0));
    return t != NULL && !t->is_temporary &&
                   access_has_relation(s->view, s->context.user_oid, t,
                                       ACL_UPDATE | ACL_DELETE | ACL_TRUNCATE)
               ? t
               : NULL;
}

static int compare_spans(const void *a, const void *b, void *unused)
{
    (void)unused;
    return slice_cmp(((const struct kv_span *)a)->start, ((const struct kv_span *)b)->start);
}

/* In key order, so that two such requests do not deadlock. */
static status take_all(struct sql_session *s, const struct kv_span *spans, size_t count,
                       bool locks_tables)
{
    struct lock_budget budget = {ROWS_MAX, env_deadline(s->server->env, WAIT_US)};
    uint32_t           locked = 0;

    for (size_t i = 0; i < count; i++) {
        bool                     has_rows;
        const struct table_desc *t = lockable_table(s, &spans[i], &has_rows);

        if (t != NULL && locks_tables && t->oid != locked && needs_table_lock(s->retry_locks, t)) {
            locked = t->oid;
            TRY_RETURN(txn_limit_wait(s->txn, &budget));
            TRY_RETURN(catalog_lock_for_update(s->view, OBJECT_TABLE, locked));
        } else if (t != NULL && !locks_tables && has_rows &&
                   (i == 0 || !slice_eq(spans[i].start, spans[i - 1].start) ||
                    !slice_eq(spans[i].end, spans[i - 1].end))) {
            TRY_RETURN(txn_lock_span_rows(s->txn, &spans[i], &budget));
        }
    }
    return STATUS_OK;
}

/* An idle client must not keep a table lock that it knows nothing of. Writers that use the tables
 * in another order may deadlock with every attempt, so each deadlock postpones the next try. */
static bool takes_tables(const struct retry_locks *l)
{
    return !l->stays_open && l->losses >= LOSSES_FOR_TABLES + l->deadlocks * LOSSES_PER_DEADLOCK;
}

status retry_locks_take(struct sql_session *s)
{
    struct retry_locks *l = s->retry_locks;

    if (l->losses < LOSSES_FOR_ROWS || l->reads.count == 0 || s->resume != NULL)
        return STATUS_OK;
    SCOPED(arena) struct arena *a = arena_new(s->heap, NULL);
    struct kv_span             *spans = ARENA_ARRAY(a, struct kv_span, l->reads.count);
    uint64_t                    timeout_us = txn_lock_timeout(s->txn);
    status                      st;

    memcpy(spans, l->reads.spans, l->reads.count * sizeof *spans);
    sort_stable(s->heap, spans, l->reads.count, sizeof *spans, compare_spans, NULL);
    st = take_all(s, spans, l->reads.count, takes_tables(l));
    txn_set_lock_timeout(s->txn, timeout_us);
    l->last_loss_us = env_mono_us(s->server->env);
    if (status_code(st) != ST_LOCK_NOT_AVAILABLE && status_code(st) != ST_DEADLOCK)
        return st;
    bool is_deadlock = status_code(st) == ST_DEADLOCK;

    l->deadlocks += is_deadlock;
    st_clear(st);
    return is_deadlock ? txn_concurrent_update(false) : STATUS_OK; /* the client took no lock */
}
