#include "txn/outcome/outcome.h"

#include "base/buf.h"
#include "env/env.h"
#include "range/keys.h"
#include "txn/exempt.h"
#include "txn/historical.h"
#include "txn/txn_internal.h"

enum { SYSTEM_OUTCOMES = 0x2a, PREFIX_SIZE = 2, OPENS_PER_TRIM = 1024, ATTEMPTS_MAX = 8 };

#define KEPT_US (UINT64_C(24) * 3600 * 1000 * 1000)

struct outcome_key {
    char bytes[PREFIX_SIZE + sizeof(uint64_t)];
};

static slice key_of(struct outcome_key *k, uint64_t xid)
{
    k->bytes[0] = KEY_SPACE_SYSTEM;
    k->bytes[1] = SYSTEM_OUTCOMES;
    put_u64be(k->bytes + PREFIX_SIZE, xid);
    return slice_make(k->bytes, sizeof k->bytes);
}

#define KEY(xid) key_of(&(struct outcome_key){{0}}, xid)

static status put(struct txn *t, uint64_t xid, enum txn_outcome outcome)
{
    return txn_overwrite(t, KEY(xid), slice_make(&(char){(char)outcome}, 1));
}

/* A record whose lock is skipped is open. */
static status lock(struct txn *t, uint64_t xid, enum lock_wait wait, enum txn_outcome *out,
                   bool *skipped)
{
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
    struct txn_stored           row;

    TRY_RETURN(txn_lock_read(t, KEY(xid), LOCK_UPDATE, wait, a, &row));
    *skipped = row.skipped;
    *out = row.skipped                        ? OUTCOME_OPEN
           : row.found && row.value.size == 1 ? (enum txn_outcome)row.value.data[0]
                                              : OUTCOME_UNRECORDED;
    return STATUS_OK;
}

typedef status MAY_YIELD step_fn(struct txn *t, uint64_t xid, enum txn_outcome *out);

/* The steps are idempotent. */
static status transact(struct txn_system *s, step_fn *step, uint64_t xid, enum txn_outcome *out)
{
    for (int attempt = 1;; attempt++) {
        struct txn *t;

        TRY_RETURN(txn_begin(s, &(struct txn_options){.isolation = TXN_READ_COMMITTED}, &t));
        status st = step(t, xid, out);

        if (st_ok(st))
            st = txn_commit(t);
        txn_free(t);
        if (status_code(st) != ST_SERIALIZATION && status_code(st) != ST_OUTCOME_UNKNOWN)
            return st;
        st_clear(st);
        if (attempt == ATTEMPTS_MAX)
            return status_new(ST_SERIALIZATION, "could not record the state of transaction %llu",
                              (unsigned long long)xid);
    }
}

/* ---- the transaction itself ---- */

static status add_record(struct txn *t, uint64_t xid, enum txn_outcome *out)
{
    struct txn_system *s = txn_system_of(t);
    uint64_t           now_us = hlc_wall_us(hlc_peek(s->clock));
    bool               skipped;

    TRY_RETURN(lock(t, xid, LOCK_WAIT, out, &skipped));
    if (*out != OUTCOME_UNRECORDED)
        return STATUS_OK;
    if (now_us > KEPT_US && env_rand_below(s->env, OPENS_PER_TRIM) == 0)
        TRY_RETURN(txn_delete_range(t, KEY(0), KEY(xid_floor_at(now_us - KEPT_US))));
    return put(t, xid, OUTCOME_OPEN);
}

static status hold_record(struct txn *t)
{
    enum txn_outcome outcome;
    bool             skipped;

    TRY_RETURN(lock(t, txn_xid(t), LOCK_WAIT, &outcome, &skipped));
    if (outcome != OUTCOME_ABORTED)
        return STATUS_OK;
    return status_new(ST_SERIALIZATION, "could not serialize access: pg_xact_status() has "
                                        "reported the transaction as aborted");
}

status outcome_open(struct txn *t)
{
    enum txn_outcome outcome;

    TRY_RETURN(transact(txn_system_of(t), add_record, txn_xid(t), &outcome));
    return hold_record(t);
}

/* ROLLBACK TO may have released the lock. */
status outcome_before_commit(struct txn *t)
{
    TRY_RETURN(hold_record(t));
    TRY_RETURN(txn_mark_unshared(t, slice_make(KEY(0).data, PREFIX_SIZE)));
    return put(t, txn_xid(t), OUTCOME_COMMITTED);
}

/* ---- other transactions ---- */

static status decide(struct txn *t, uint64_t xid, enum txn_outcome *out)
{
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
    slice                       value;
    bool                        found, skipped;

    /* Another caller's lock must not make a decided transaction look open. */
    TRY_RETURN(txn_get(t, KEY(xid), a, &value, &found));
    *out = found && value.size == 1 ? (enum txn_outcome)value.data[0] : OUTCOME_UNRECORDED;
    if (*out != OUTCOME_OPEN)
        return STATUS_OK;
    TRY_RETURN(lock(t, xid, LOCK_SKIP, out, &skipped));
    if (skipped || *out != OUTCOME_OPEN)
        return STATUS_OK;
    *out = OUTCOME_ABORTED;
    return put(t, xid, OUTCOME_ABORTED);
}

status outcome_find(struct txn_system *s, uint64_t xid, enum txn_outcome *out)
{
    enum { LEAD_MAX_US = 10 * 1000 * 1000 }; /* of another node's ids over this clock */

    if (xid > xid_floor_at(hlc_wall_us(hlc_peek(s->clock)) + LEAD_MAX_US))
        return status_new(ST_INVALID_PARAMETER_VALUE, "transaction ID %llu is in the future",
                          (unsigned long long)xid);
    return transact(s, decide, xid, out);
}
