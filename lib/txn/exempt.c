#include "txn/exempt.h"

#include "range/keys.h"
#include "rpc/reachability.h"
#include "txn/txn_internal.h"

/* ---- loose reads ---- */

status txn_open_loose(struct txn *t, struct txn_cursor **out)
{
    *out = NULL;
    if (t->isolation != TXN_SERIALIZABLE)
        return STATUS_OK;
    TRY_RETURN(txn_keep_view(t, out));
    (*out)->keeps_loose_reads = true;
    t->loose_cursor_count++;
    return STATUS_OK;
}

bool txn_set_loose(struct txn *t, bool is_loose)
{
    bool was_loose = t->is_loose;

    t->is_loose = is_loose;
    return was_loose;
}

/* ---- unvalidated reads ---- */

void txn_begin_unvalidated(struct txn *t, struct txn_unvalidated *u)
{
    ASSERT(t->discarded_reads == NULL);
    readset_init(&u->discarded, t->reads.heap);
    u->was_loose = txn_set_loose(t, true);
    t->discarded_reads = &u->discarded;
}

void txn_end_unvalidated(struct txn *t, struct txn_unvalidated *u)
{
    t->discarded_reads = NULL;
    t->is_loose = u->was_loose;
    readset_deinit(&u->discarded);
}

/* ---- the snapshot ---- */

hlc_ts txn_bound_snapshot(const struct txn *t)
{
    return t->isolation == TXN_READ_COMMITTED && !t->as_of && (t->snapshot_used || t->view != NULL)
               ? t->read_ts
               : 0;
}

bool txn_may_miss_commits(const struct txn *t)
{
    return t->isolation == TXN_READ_COMMITTED && t->system->uncertainty &&
           rpc_has_peers(kv_rpc(t->system->kv));
}

status txn_take_lasting_snapshot(struct txn *t)
{
    if (t->isolation != TXN_READ_COMMITTED || t->as_of || !t->system->uncertainty)
        return STATUS_OK;
    txn_forget_snapshot(t);
    return txn_take_certain_snapshot(t);
}

status txn_freshen_snapshot(struct txn *t)
{
    bool has_changed;

    TRY_RETURN(txn_enter(t));
    /* The query of a cursor, which reads through a view, keeps the snapshot of its DECLARE. */
    if (t->isolation != TXN_SERIALIZABLE || !t->snapshot_used || t->view != NULL)
        return STATUS_OK;
    return txn_advance_if_unchanged(t, &has_changed);
}

void txn_suspend_writes(struct txn *t)
{
    t->was_writer |= !t->read_only;
    t->read_only = true;
}

/* ---- unshared writes ---- */

/* Whether one prefix covers the key `start` and, unless `end` is empty, all keys up to it. */
static bool is_unshared(const struct txn *t, slice start, slice end)
{
    for (const struct private_span *p = t->unshared; p != NULL; p = p->next) {
        if (slice_cmp(start, p->start) >= 0 && slice_cmp(start, p->end) < 0 &&
            slice_cmp(end, p->end) <= 0)
            return true;
    }
    return false;
}

status txn_mark_unshared(struct txn *t, slice prefix)
{
    struct private_span *p;

    if (t->as_of || is_unshared(t, prefix, SLICE_EMPTY))
        return STATUS_OK;
    p = ARENA_NEW(t->arena, struct private_span);
    *p = (struct private_span){.next = t->unshared,
                               .start = arena_copy(t->arena, prefix),
                               .end = key_prefix_end(t->arena, prefix)};
    t->unshared = p;
    return txn_charge(t);
}

status txn_admit_write(struct txn *t, slice start, slice end)
{
    if (UNLIKELY(t->unshared != NULL) && is_unshared(t, start, end))
        return STATUS_OK;
    if (t->read_only && !t->nesting.may_write)
        return status_new(ST_READ_ONLY_TRANSACTION, "cannot write in a read-only transaction");
    t->has_shared_writes = true;
    return STATUS_OK;
}
