#include "txn/starvation.h"

#include "env/env.h"
#include "txn/txn_internal.h"

void txn_copy_reads(const struct txn *t, struct readset *out)
{
    readset_add_all(out, t->reads.spans, t->reads.count);
}

static status spent(void)
{
    return status_new(ST_LOCK_NOT_AVAILABLE, "too many rows to lock in advance");
}

status txn_limit_wait(struct txn *t, const struct lock_budget *budget)
{
    uint64_t now_us = env_mono_us(t->system->env);

    if (now_us >= budget->until_us)
        return spent();
    txn_set_lock_timeout(t, budget->until_us - now_us);
    return STATUS_OK;
}

/* A shared lock would deadlock when two such transactions update the row. */
static status lock_row(struct txn *t, slice key, struct lock_budget *budget)
{
    if (budget->rows == 0)
        return spent();
    budget->rows--;
    TRY_RETURN(txn_limit_wait(t, budget));
    return txn_lock(t, key, LOCK_NO_KEY_UPDATE, LOCK_WAIT, NULL);
}

/* The keys are listed first, because the reader's snapshot could not advance after a lock wait. */
static status list_keys(struct txn *reader, const struct kv_span *span, size_t max, struct arena *a,
                        slice *keys, size_t *count)
{
    struct txn_scan    scan = {.start = span->start, .end = span->end, .limit_hint = max + 1};
    struct txn_cursor *cursor;
    slice              key, value;
    status             st;

    TRY_RETURN(txn_scan_open(reader, &scan, &cursor));
    while (st_ok(st = txn_cursor_next(cursor, &key, &value)) && *count < max)
        keys[(*count)++] = arena_copy(a, key);
    txn_cursor_close(cursor);
    return st_ok(st) ? spent() : st == STATUS_NO_DATA ? STATUS_OK : st;
}

status txn_lock_span_rows(struct txn *t, const struct kv_span *span, struct lock_budget *budget)
{
    if (kv_span_is_point(span))
        return lock_row(t, span->start, budget);
    SCOPED(arena) struct arena *a = arena_new(env_heap(t->system->env), NULL);
    struct txn_options          o = {.isolation = TXN_READ_COMMITTED, .read_only = true};
    slice                      *keys = ARENA_ARRAY(a, slice, budget->rows + 1);
    size_t                      count = 0;
    struct txn                 *reader;
    status                      st;

    TRY_RETURN(txn_begin(t->system, &o, &reader));
    reader->read_ts = reader->limit_ts = hlc_last(t->system->clock); /* the list is only a hint */
    st = list_keys(reader, span, budget->rows, a, keys, &count);
    txn_free(reader);
    for (size_t i = 0; st_ok(st) && i < count; i++)
        st = lock_row(t, keys[i], budget);
    return st;
}
