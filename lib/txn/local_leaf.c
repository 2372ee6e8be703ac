#include "txn/local_leaf.h"

#include "txn/knobs.h"
#include "txn/leaf_internal.h"
#include "txn/bulk/spill_internal.h"

/* ---- the root ---- */

bool txn_share_writes(const struct txn *t, struct kv_span span, struct arena *a,
                      struct local_leaf_writes *writes)
{
    SCOPED(buf) struct buf packed = {.heap = env_heap(t->system->env)};
    bool                   fits;

    if (t->is_loose || spill_overlaps(t, span))
        return false;
    fits = leaf_pack_writes(t, txn_read_seq(t), span, KNOB(PARALLEL_WRITES_MAX), &writes->count,
                            &packed);
    writes->size += packed.size;
    if (KNOB_EXCEEDED(writes->count, PARALLEL_WRITES_MAX) || !fits ||
        writes->size > LEAF_WRITES_SIZE_MAX)
        return false;
    if (packed.size > 0) {
        ARENA_GROW(a, writes->spans, writes->span_count, writes->span_capacity);
        writes->spans[writes->span_count++] = arena_copy(a, buf_slice(&packed));
    }
    return true;
}

status txn_prepare_local_leaves(struct txn *t)
{
    TRY_RETURN(txn_enter(t));
    return txn_ensure_read_ts(t, 0);
}

struct local_leaf_time txn_local_leaf_time(const struct txn *t)
{
    return (struct local_leaf_time){.ts = t->read_ts,
                                    .limit = t->limit_ts,
                                    .is_past = t->as_of,
                                    .tracks_reads = txn_tracks_reads(t) || t->recorded != NULL,
                                    .records_limit = t->kv.records_limit};
}

status txn_adopt_reads(struct txn *t, const struct local_leaf_reads *reads, bool *counts)
{
    TRY_RETURN(txn_enter(t));
    /* The leaf has no locks, and may have found no rows in a part of its spans. */
    TRY_RETURN(txn_confirm_absence(t));
    *counts = reads->ts != 0 && reads->ts == t->read_ts;
    if (*counts)
        leaf_record_reads(t, reads->spans, reads->count, reads->size);
    return STATUS_OK;
}

/* ---- the leaf ---- */

/* A leaf has its own id, because ending a transaction releases the locks of its id on other
 * nodes. */
status local_leaf_begin(struct txn_system *s, const struct local_leaf_time *time,
                        const struct local_leaf_writes *writes, struct txn **out)
{
    const struct txn_options options = {
        .isolation = TXN_SERIALIZABLE, .read_only = true, .as_of = time->is_past ? time->ts : 0};
    struct txn       *t;
    struct leaf_write w;

    TRY_RETURN(txn_begin(s, &options, &t));
    s->stats.begun--; /* not a user transaction */
    if (!time->is_past)
        txn_begin_snapshot(t, time->ts);
    t->limit_ts = time->limit;
    t->kv.records_limit = time->records_limit;
    t->was_writer = time->tracks_reads;
    for (size_t i = 0; i < writes->span_count; i++)
        for (slice in = writes->spans[i]; leaf_take_write(&in, &w);)
            buffer_write(&t->buffer, keymap_add(&t->buffer.map, w.key), t->seq, UINT32_MAX,
                         w.is_deletion, w.value);
    t->seq++;
    *out = t;
    return STATUS_OK;
}

void local_leaf_free(struct txn *leaf)
{
    if (leaf == NULL)
        return;
    txn_rollback(leaf);
    leaf->system->stats.rolled_back--;
    txn_free(leaf);
}

struct local_leaf_reads local_leaf_take_reads(struct txn *leaf, hlc_ts ts, struct arena *a)
{
    struct local_leaf_reads reads = {.ts = leaf->read_ts == ts ? ts : 0,
                                     .spans = readset_copy(&leaf->reads, a),
                                     .count = leaf->reads.count,
                                     .size = leaf->usage.read_bytes};

    readset_reset(&leaf->reads);
    leaf->usage.read_bytes = 0;
    return reads;
}
