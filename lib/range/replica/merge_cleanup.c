/* Cleans up a frozen right range that its merge has left behind.
 *
 * The log of the left range decides a merge, and later descriptors of that range show the
 * decision (reshape.h). A replica checks the descriptors of this store, and asks other stores along with its membership query (replica_gc.c).
 *
 *     undecided, and no fiber merges   the left leader raises its generation, which abandons it
 *     abandoned                        the right leader proposes an unfrozen descriptor
 *     committed                        the replica is removed, unless a left replica will subsume it */
#include "range/pb.h"
#include "range/replica/store_internal.h"

/* Nothing waits for the entry. Raft refuses a second one until the first is applied. */
static void propose_unfrozen(struct replica *r)
{
    struct range_desc      next = *r->desc;
    SCOPED(buf) struct buf data = {0};

    if (!lease_holds(r) || r->change != CHANGE_NONE || r->withheld != NULL)
        return;
    next.generation++;
    next.frozen_for = next.left_id = next.frozen_ts = 0;
    range_desc_encode(&next, &data);
    if (raft_propose(r->raft, r->term, RAFT_ENTRY_CONF, buf_slice(&data)) == 0)
        return;
    replica_mark(r);
    store_schedule_ready(r->s);
}

void merge_note_entry(struct replica *r, const struct raft_entry *e)
{
    slice             data = e->data;
    struct range_desc d;

    if (UNLIKELY(e->type == RAFT_ENTRY_CONF) && range_desc_take(&data, &d))
        r->logged = (struct logged_desc){e->index, e->term, d.frozen_for, d.left_id};
}

static void note_entry(void *replica, const struct raft_entry *e)
{
    merge_note_entry(replica, e);
}

status merge_note_log(struct replica *r)
{
    return store_read_log(r->s, r->range_id, r->applied, note_entry, r);
}

static struct replica *left_of(const struct replica *r, uint64_t left_id, uint64_t generation)
{
    struct replica *left =
        left_id != 0 ? store_replica(r->s, left_id) : store_replica_before(r->s, r->desc->start);

    if (left == NULL || left->desc == NULL || left->desc->generation > generation ||
        slice_cmp(left->desc->start, r->desc->start) >= 0)
        return NULL;
    return left_id != 0 || range_precedes(left->desc, r->desc) ? left : NULL;
}

/* A merge is proposed only when each replica has the freeze entry in its log. */
struct replica *merge_subsumer(const struct replica *r)
{
    const struct logged_desc *l = &r->logged;

    if (l->index > r->applied && (r->raft == NULL || raft_entry_term(r->raft, l->index) == l->term))
        return left_of(r, l->left_id, l->frozen_for);
    return left_of(r, r->desc->left_id, r->desc->frozen_for);
}

bool replica_is_merging(struct replica *r)
{
    LIST_FOR_EACH (it, &r->s->frozen) {
        const struct replica *right = CONTAINER_OF(it, struct replica, frozen);

        if (right == r || range_awaits_merge(right->desc, r->desc))
            return true;
    }
    return false;
}

static void end_merged(struct replica *r)
{
    r->is_merged = true;
    if (merge_subsumer(r) == NULL || store_has_bug(r->s, STORE_BUG_MERGE_EARLY_REMOVAL))
        replica_retire(r);
}

enum fate { FATE_UNKNOWN, FATE_RELEASED, FATE_MERGED };

/* `witness` may be NULL. */
static enum fate judge(const struct replica *witness, const struct range_desc *d)
{
    if (witness == NULL || witness->desc == NULL)
        return FATE_UNKNOWN;
    if (range_supersedes(witness->desc, d))
        return FATE_MERGED;
    return range_unfreezes(witness->desc, d) ? FATE_RELEASED : FATE_UNKNOWN;
}

/* What this store proves about a range that had the descriptor `d`. */
static enum fate fate_of(struct store *s, const struct range_desc *d)
{
    enum fate fate = FATE_UNKNOWN;

    if (store_spent_ids(s, d->id) == SPENT_ALL ||
        judge(store_replica_at(s, d->start), d) == FATE_MERGED)
        return FATE_MERGED;
    if (d->left_id == 0)
        return judge(store_replica_before(s, d->start), d);
    if (store_replica(s, d->left_id) != NULL)
        return judge(store_replica(s, d->left_id), d);
    /* The left range may have been merged away itself. */
    for (size_t i = 0; i < s->replica_count && fate == FATE_UNKNOWN; i++)
        fate = judge(s->by_start[i], d);
    return fate;
}

void merge_cleanup_tick(struct replica *r)
{
    struct replica *left = merge_subsumer(r);
    enum fate       fate = fate_of(r->s, r->desc);

    if (store_has_bug(r->s, STORE_BUG_MERGE_NO_UNFREEZE))
        return;
    if (fate == FATE_MERGED)
        end_merged(r);
    else if (fate == FATE_RELEASED || store_has_bug(r->s, STORE_BUG_MERGE_EARLY_UNFREEZE))
        propose_unfrozen(r);
    else if (left != NULL && range_awaits_merge(r->desc, left->desc))
        propose_unfrozen(left);
}

/* ---- between stores ---- */

void merge_answer_fate(struct store *s, uint64_t node_id, const Kv__ReplicaNotice *question)
{
    Kv__ReplicaNotice n = KV__REPLICA_NOTICE__INIT, *notices[] = {&n};
    Kv__RaftMessages  m = KV__RAFT_MESSAGES__INIT;
    slice             bytes = pb_slice(question->descriptor);
    struct range_desc d;
    enum fate         fate = range_desc_take(&bytes, &d) ? fate_of(s, &d) : FATE_UNKNOWN;

    if (fate == FATE_UNKNOWN)
        return;
    n.range_id = d.id;
    n.generation = d.generation;
    n.is_merged = fate == FATE_MERGED;
    m.fates = notices;
    m.n_fates = 1;
    rpc_send(s->o.rpc, node_id, RPC_RAFT, &m.base);
}

void merge_take_fate(struct store *s, const Kv__ReplicaNotice *n)
{
    struct replica *r = store_replica(s, n->range_id);

    if (r == NULL || r->desc == NULL)
        return;
    if (n->is_merged)
        end_merged(r);
    else if (r->desc->frozen_for != 0 && r->desc->generation == n->generation)
        propose_unfrozen(r);
}
