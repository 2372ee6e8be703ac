#include "txn/adaptive.h"

#include "base/assert.h"
#include "base/search.h"
#include "kv/lock/guard_key.h"
#include "kv/util/hash.h"
#include "range/keys.h"
#include "txn/txn_internal.h"
#include "txn/workers.h"

enum {
    WAIT_US =
        1000 * 1000, /* limited, because the same client may hold the guard on another connection */
    PREFIX_MAX = 256,
};

/* ---- collecting statistics ---- */

void txn_set_trace(struct txn *t, struct txn_trace *trace)
{
    t->trace = trace;
    if (trace == NULL || trace->txn_id == t->id)
        return;
    trace->txn_id = t->id;
    trace->shape = 0;
    trace->read_count = trace->written_count = 0;
}

static bool has_written(const struct txn_trace *trace, uint32_t table)
{
    return u32s_contain(trace->written, trace->written_count, table);
}

void txn_system_note_conflict(struct txn_system *s, const struct txn_trace *trace)
{
    SCOPED(buf) struct buf update = {0};

    buf_init(&update, env_heap(s->env));
    for (size_t i = 0; i < trace->read_count; i++) {
        /* Guards can deadlock before the first write. */
        if (trace->reads[i].level != GUARD_NONE || has_written(trace, trace->reads[i].table))
            contention_count_loss(&s->contention, s->env, &trace->reads[i], &update);
    }
    /* The winner may be on another node, which sees no failure of its own. */
    workers_share_contention(s, buf_slice(&update));
}

void txn_system_receive_contention(void *system, slice update)
{
    struct txn_system *s = system;

    contention_merge(&s->contention, s->env, update);
    workers_pass_contention(s, update);
}

void txn_note_target(struct txn *t, uint32_t table)
{
    struct txn_trace *trace = t->trace;

    t->target = table;
    t->must_guard_insert =
        contention_table_level(&t->system->contention, t->system->env, table) == GUARD_TABLE;
    if (trace != NULL && trace->written_count < TRACE_TABLES_MAX && !has_written(trace, table))
        trace->written[trace->written_count++] = table;
}

void txn_disable_guards(struct txn *t)
{
    t->guards_disabled = true;
}

/* Never returns 0, which stands for a writer and for an empty slot of the statistics. It sets the
 * highest bit to ensure that, because the low bits choose the slot. */
static uint64_t next_shape(uint64_t shape, uint32_t table, uint64_t access)
{
    uint64_t chain[] = {shape, table, access};

    return key_hash(slice_make(chain, sizeof chain)) | UINT64_C(1) << 63;
}

struct txn_guarding txn_note_locked_row(struct txn *t, uint32_t table)
{
    bool has_queue =
        contention_table_level(&t->system->contention, t->system->env, table) != GUARD_NONE;

    return (struct txn_guarding){.level = has_queue ? GUARD_KEYS : GUARD_NONE};
}

struct txn_guarding txn_note_read(struct txn *t, uint32_t table, uint64_t access)
{
    struct txn_system  *s = t->system;
    struct txn_trace   *trace = t->trace;
    struct txn_guarding g = {.level = GUARD_NONE};

    if (trace != NULL && t->isolation == TXN_SERIALIZABLE && !t->read_only && t->target != table &&
        trace->read_count < TRACE_READS_MAX) {
        SCOPED(buf) struct buf update = {0};

        g.shape = trace->shape = next_shape(trace->shape, table, access);
        g.level = contention_count_run(&s->contention, s->env, g.shape, &update);
        workers_share_contention(s, buf_slice(&update));
        trace->reads[trace->read_count++] = (struct traced_read){g.shape, table, g.level};
    } else if (t->target == table) {
        g = txn_note_locked_row(t, table);
    }
    return g;
}

/* ---- guards ---- */

static bool has_guard(const struct txn *t, uint64_t hash)
{
    return u64s_contain(t->guards, t->guard_count, hash);
}

/* Request the guard of a prefix, unless the transaction already has it or has too many. *l is the
 * result. */
static status take_guard(struct txn *t, slice prefix, enum lock_strength strength,
                         struct kv_lock *l)
{
    static const char suffix[] = GUARD_SUFFIX;
    char              key[PREFIX_MAX + sizeof suffix];
    size_t            size = MIN(prefix.size, (size_t)PREFIX_MAX);
    status            st;

    memcpy(key, prefix.data, size);
    memcpy(key + size, suffix, sizeof suffix);
    *l = (struct kv_lock){.key = slice_make(key, size + sizeof suffix),
                          .strength = strength,
                          .wait = LOCK_WAIT,
                          .timeout_us = WAIT_US};
    l->hash = key_hash(l->key);
    if (t->guard_count == TXN_GUARDS_MAX || has_guard(t, l->hash))
        return STATUS_OK;
    if (t->lock_timeout_us != 0)
        l->timeout_us = MIN(l->timeout_us, t->lock_timeout_us);
    st = kv_lock(t->system->kv, &t->kv, l);
    if (l->waited)
        authors_note_wait(t, l->key);
    l->key = SLICE_EMPTY;
    t->system->stats.guard_waits += l->waited;
    if (!st_ok(st) || strength != LOCK_UPDATE) /* a later read still needs it exclusively */
        return st;
    if (t->guards == NULL)
        t->guards = ARENA_ARRAY(t->arena, uint64_t, TXN_GUARDS_MAX);
    t->guards[t->guard_count++] = l->hash;
    return STATUS_OK;
}

/* Let the read see what the guard's previous holders committed. If earlier reads prevent the
 * advance, the transaction may still serialize before those holders, unless it has just waited for
 * one. */
static status catch_up(struct txn *t, bool waited)
{
    bool has_changed;

    if (waited && t->read_ts != 0 && !t->as_of)
        return txn_advance(t, 0);
    return txn_advance_if_unchanged(t, &has_changed);
}

static status give_up(struct txn *t, const struct txn_guarding *g, status st)
{
    if (status_code(st) == ST_DEADLOCK) { /* the client requested no lock */
        status conflict = with_evidence_of(txn_concurrent_update(false), st);

        st_clear(st);
        return txn_fail(t, conflict);
    }
    if (status_code(st) != ST_LOCK_NOT_AVAILABLE)
        return txn_fail(t, st);
    st_clear(st);
    t->system->stats.guard_timeouts++;
    t->guards_disabled = true;
    if (g->shape != 0) {
        contention_count_timeout(&t->system->contention, t->system->env, g->shape);
        txn_system_share_timeout(t->system, g->shape);
    }
    return STATUS_OK;
}

status txn_guard(struct txn *t, const struct txn_guarding *g, slice table_prefix, slice prefix)
{
    struct kv_lock table = {0}, keys = {0};
    status         st = STATUS_OK;

    ASSERT(g->level != GUARD_NONE);
    TRY_RETURN(txn_enter(t));
    if (t->guards_disabled || txn_is_private(t, prefix))
        return STATUS_OK;
    if (g->level == GUARD_TABLE)
        st = take_guard(t, table_prefix, LOCK_UPDATE, &table);
    if (st_ok(st))
        st = take_guard(t, prefix, LOCK_UPDATE, &keys);
    if (!st_ok(st))
        return give_up(t, g, st);
    if (g->shape == 0 || !(table.granted || keys.granted))
        return STATUS_OK;
    if (table.waited || keys.waited)
        contention_count_wait(&t->system->contention, g->shape);
    return catch_up(t, table.waited || keys.waited);
}

/* Inserts do not conflict with each other, so they share the guard. */
status txn_guard_insert(struct txn *t, slice key)
{
    struct kv_lock l;
    status         st;

    t->must_guard_insert = false;
    if (t->guards_disabled || txn_is_private(t, key))
        return STATUS_OK;
    st = take_guard(t, key_group(key), LOCK_SHARE, &l);
    return st_ok(st) ? STATUS_OK : give_up(t, &(struct txn_guarding){.level = GUARD_TABLE}, st);
}
