/* Disk space on a range's replicas.
 *
 * A proposed entry cannot be withdrawn: if no quorum has space for it, it waits until one has. So
 * stores report in their heartbeats when their log is out of space. While most of its replicas do,
 * a leader refuses writes that need space. */
#include "base/budget.h"
#include "range/keys.h"
#include "range/replica/store_internal.h"

enum {
    BOOKKEEPING_BYTES_MAX = 16 << 10,
    POLL_US = 100 * 1000,
    POLLS_PER_NOTICE = 10,
    RESERVE_BYTES =
        4 << 20, /* of log space, for what others propose until they hear that it is full */
    STUCK_US = 5 * 1000 * 1000, /* how long an entry that was already proposed waits for space */
};

/* ---- what takes space ---- */

/* A small change to the catalog alone, such as the new names and ids that a TRUNCATE begins
 * with. */
static bool is_bookkeeping(slice encoded)
{
    struct batch_op op;
    size_t          bytes = 0;

    while (bytes <= BOOKKEEPING_BYTES_MAX && batch_take_op(&encoded, &op)) {
        if (op.kind == BATCH_PUT && !key_is_system(op.key))
            return false;
        bytes += op.value.size;
    }
    return bytes <= BOOKKEEPING_BYTES_MAX;
}

bool store_takes_no_space(slice encoded)
{
    return batch_may_use_reserve(encoded) || is_bookkeeping(encoded);
}

/* ---- on this store ---- */

void store_space_watcher(struct env *env, void *store)
{
    struct store *s = store;
    status        st = STATUS_OK;

    for (uint64_t looks = 0; !store_is_ending(s) && status_code(st) != ST_CANCELLED; looks++) {
        st_clear(st);
        if (looks % POLLS_PER_NOTICE == 0)
            early_clears_tell(s);
        st = raft_log_reserve(s->log, s->reserved + RESERVE_BYTES, false);
        s->is_low_on_space = status_code(st) == ST_DISK_FULL || store_lacks_table_space(s);
        st_clear(st);
        st = env_sleep_us(env, POLL_US);
    }
    st_clear(st);
}

/* ---- on other stores ---- */

static bool has_space(const struct replica *r, enum replica_type half)
{
    size_t all = 0, full = 0;

    for (size_t i = 0; i < r->desc->replica_count; i++) {
        const struct replica_desc *d = &r->desc->replicas[i];

        if (d->type != REPLICA_VOTER && d->type != half)
            continue;
        all++;
        full += liveness_is_full(r->s->live, d->node_id);
    }
    return all - full > all / 2;
}

static bool quorum_has_space(const struct replica *r)
{
    return has_space(r, REPLICA_INCOMING) && has_space(r, REPLICA_OUTGOING);
}

status replica_check_space(const struct replica *r, slice batch)
{
    return LIKELY(!r->is_stuck) || store_takes_no_space(batch) ? STATUS_OK : replica_is_full(r);
}

status replica_is_full(const struct replica *r)
{
    return status_hint(budget_error(BUDGET_DISK, NULL,
                                    "the disks of most replicas of range %llu are full",
                                    (unsigned long long)r->range_id),
                       "Free disk space on them, or delete rows; writes resume automatically.");
}

void replica_note_space(struct replica *r)
{
    bool is_stuck = !quorum_has_space(r);

    if (is_stuck == r->is_stuck)
        return;
    r->is_stuck = is_stuck;
    proposals_set_deadline(r, is_stuck ? env_deadline(r->s->env, STUCK_US) : 0);
}
