/* Applying a merge: the left replica subsumes this store's right replica.
 *
 *     ENTRY_MERGE    index of the freeze entry in the right log, the frozen descriptor
 *
 * No data moves. The entry proves that the right log is committed up to the freeze, and that this
 * store has it. So the right replica need not know either fact, and the order in which the two
 * groups are applied or replayed does not matter. */
#include "range/replica/store_internal.h"

enum { READ_BYTES = 256 << 10 };

static bool shares_keys(const struct range_desc *d, const struct range_desc *other)
{
    RANGE_FOR_EACH_SPAN (span, other) {
        if (range_desc_overlaps(d, span.start, span.end))
            return true;
    }
    return false;
}

bool merge_take(const struct replica *left, slice data, struct merge_entry *out)
{
    return take_varint(&data, &out->freeze_index) && range_desc_take(&data, &out->right) &&
           data.size == 0 && out->right.id != left->range_id &&
           range_awaits_merge(&out->right, left->desc) && !shares_keys(left->desc, &out->right);
}

/* ---- merges that a recovery revives ---- */

static void note_conf(void *has_conf, const struct raft_entry *e)
{
    *(bool *)has_conf |= e->type == RAFT_ENTRY_CONF;
}

/* A descriptor follows the freeze entry only if the merge was proven to be abandoned. */
status merge_was_abandoned(struct store *s, const struct merge_entry *m, bool *out)
{
    const struct replica *right;

    *out = false;
    TRY_RETURN(store_read_log(s, m->right.id, m->freeze_index, note_conf, out));
    right = store_replica(s, m->right.id);
    *out |= right != NULL && right->desc != NULL && right->desc->generation > m->right.generation;
    return STATUS_OK;
}

static void note_right(void *right_id, const struct raft_entry *e)
{
    slice             data = e->data;
    struct range_desc right;

    if (e->type == ENTRY_MERGE && take_varint(&data, &(uint64_t){0}) &&
        range_desc_take(&data, &right))
        *(uint64_t *)right_id = right.id;
}

bool merge_awaits_right(struct store *s, uint64_t left_id)
{
    struct range_info left, right;
    uint64_t          right_id = 0;

    if (store_range(s, left_id, &left))
        st_clear(store_read_log(s, left_id, left.raft.commit, note_right, &right_id));
    if (!store_range(s, right_id, &right))
        return false;
    if (right.raft.role == RAFT_LEADER)
        return !lease_holds(store_replica(s, right.desc->id));
    return right.commit_term != right.raft.term || right.leader_node == 0 ||
           !store_supports(s, right.leader_node);
}

/* ---- subsuming ---- */

static status cannot_subsume(const struct merge_entry *m)
{
    return status_new(ST_CORRUPT, "range %llu was merged, but this store lacks its last state",
                      (unsigned long long)m->right.id);
}

static status apply_some(struct replica *right, uint64_t last)
{
    struct store               *s = right->s;
    SCOPED(arena) struct arena *a = arena_new(s->heap, NULL);
    struct raft_entry          *entries;
    size_t                      count;

    TRY_RETURN(raft_log_read(s->log, right->range_id, right->applied + 1, last + 1, READ_BYTES, a,
                             &entries, &count));
    for (size_t i = 0; i < count; i++) {
        TRY_RETURN(replica_apply_entry(right, &entries[i]));
        TRY_RETURN(store_check_running(s));
        if (right->applied != entries[i].index)
            return status_new(ST_CORRUPT, "entry %llu of range %llu cannot be applied",
                              (unsigned long long)entries[i].index,
                              (unsigned long long)right->range_id);
    }
    return STATUS_OK;
}

/* Halt the right replica, and apply its log up to the freeze entry. */
static status finish_right(struct store *s, const struct merge_entry *m, struct replica **out)
{
    struct replica *right = store_await_replica(s, m->right.id);

    TRY_RETURN(store_check_running(s));
    if (right == NULL || right->desc == NULL || !slice_eq(right->desc->start, m->right.start) ||
        range_desc_replica(right->desc, right->id) == NULL || right->state == REPLICA_RETIRING ||
        raft_log_last(s->log, right->range_id) < m->freeze_index)
        return cannot_subsume(m);
    if (right->applied < m->freeze_index)
        lease_end(right); /* another replica has led since */
    replica_halt(right, REPLICA_SUBSUMED);
    TRY_RETURN(store_check_running(s));
    *out = right;
    while (right->applied < m->freeze_index && !store_has_bug(s, STORE_BUG_MERGE_NO_CATCH_UP))
        TRY_RETURN(apply_some(right, m->freeze_index));
    return right->desc->generation == m->right.generation &&
                   range_desc_has_same_keys(right->desc, &m->right)
               ? STATUS_OK
               : cannot_subsume(m);
}

/* One batch, so that a crash leaves two ranges or one. */
static status write_merged(struct replica *left, uint64_t index, const struct range_desc *merged,
                           const struct range_desc *right)
{
    struct store          *s = left->s;
    SCOPED(buf) struct buf key = {0};
    struct engine_batch    b;
    status                 st;

    engine_batch_init(&b, s->heap);
    range_desc_key(&key, right->start);
    st = engine_batch_delete_meta(&b, buf_slice(&key));
    if (st_ok(st))
        st = range_desc_put(&b, merged);
    if (st_ok(st))
        st = store_put_gone(s, &b, right->id, SPENT_ALL);
    return replica_apply_batch(left, index, &b, st);
}

status replica_subsume(struct replica *left, uint64_t index, const struct merge_entry *m)
{
    struct store               *s = left->s;
    SCOPED(arena) struct arena *a = arena_new(s->heap, NULL);
    struct replica             *right = NULL;
    struct range_desc           merged;
    uint64_t                    held_from;
    hlc_ts                      closed;

    TRY_RETURN(finish_right(s, m, &right));
    merged = range_merged(a, left->desc, &m->right);
    TRY_RETURN(write_merged(left, index, &merged, &m->right));

    /* Nothing yields from here on: requests and snapshots see two ranges or one. */
    closed = MIN(closed_ts_known(left), closed_ts_known(right));
    held_from = lease_give_up(right, left);
    left->remembers_us = MAX(left->remembers_us, right->remembers_us);
    replica_note_bounds(left, index);
    store_note_spent(s, right->range_id, SPENT_ALL);
    replica_free(right);
    replica_set_desc(left, &merged);
    left->closed.ts = closed;
    lease_extend(left, &m->right, held_from);
    metric_add(&s->metrics.merges, 1);
    log_info(env_log(s->env), "ranges were merged", kv_u64("range", left->range_id),
             kv_u64("right_range", m->right.id));
    env_broadcast(s->env, &s->idle);
    env_broadcast(s->env, &s->changed);
    return STATUS_OK;
}
