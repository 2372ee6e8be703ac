/* Reads of a follower's replica under its gateway's read leases. They are recorded in the timestamp
 * cache as at a leaseholder, and the response to an invalidation reports them to the writer. */
#include "base/assert.h"
#include "kv/util/hash.h"
#include "kv/read_lease.h"
#include "kv/store/eval/eval_internal.h"
#include "kv/store/eval/read_rules.h"
#include "kv/store/eval/write_ts.h"
#include "kv/store/kv_store.h"

/* ---- reads ---- */

/* State left by an earlier range lease of this store would be mistaken for current state. */
static bool has_leftovers(const struct evaluator *e, struct kv_span span)
{
    return !list_empty(&e->restoring) ||
           latches_oldest_serial(&e->latches, span.start, span.end) != e->latches.next_serial;
}

/* Returns whether the result of a read is valid; consumes `st`. */
static bool counts(struct kv_store *store, const struct follower_read *r, slice key, status st)
{
    struct range_replica copy;
    bool                 is_read = st_ok(st);

    st_clear(st);
    return is_read && replicator_find_replica(store->replicator, key, &copy) &&
           copy.version == r->version;
}

bool local_follower_get(struct kv_store *store, const struct follower_read *r, slice key,
                        uint64_t hash, struct arena *a, struct engine_value *out)
{
    status st;

    if (has_leftovers(store->evaluator, r->span))
        return false;
    ASSERT(!r->read.untracked); /* invariant 2: an invalidation must find the read */
    st = eval_get(store->evaluator, &r->read, key, hash, out);
    if (st_ok(st))
        st = read_keep_value(out, a);
    return counts(store, r, key, st);
}

bool local_follower_scan(struct kv_store *store, const struct follower_read *r,
                         struct kv_scan *scan)
{
    slice key = slice_cmp(scan->start, r->span.start) < 0 ? arena_copy(scan->arena, r->span.start)
                                                          : scan->start;

    if (has_leftovers(store->evaluator, r->span))
        return false;
    return counts(store, r, key,
                  r->is_long ? scan_within(store, &r->read, scan, r->span)
                             : eval_scan(store->evaluator, &r->read, scan));
}

/* ---- invalidations ---- */

static bool is_well_formed(const Linera__ReadLease__Invalidation *m)
{
    for (size_t i = 0; i < m->n_keys; i++) {
        if (m->keys[i].len > ENGINE_KEY_SIZE_MAX)
            return false;
    }
    return m->n_keys <= INVALIDATION_KEYS_MAX && m->serial != UINT64_MAX;
}

/* The timestamp cache still has the reads of a read lease that was dropped. */
status invalidation_serve(struct kv_store *store, uint64_t id,
                          const Linera__ReadLease__Invalidation *m, struct arena *a,
                          Linera__ReadLease__Answer *out)
{
    static const struct kv_span everything = {0};
    struct latch latch = {.spans = &everything, .span_count = m->n_keys == 0, .txn_id = m->txn_id};

    if (!is_well_formed(m))
        return status_new(ST_PROTOCOL_VIOLATION, "a read lease invalidation is malformed");
    if (m->evicts) { /* the row cache records no reads, but serves none above the clock */
        gateway_evict(store->gateway, id, m);
        out->ts = read_lease_has_bug(&store->options, READ_LEASE_BUG_NO_PUSH)
                      ? m->ts
                      : MAX(m->ts, hlc_last(store->options.clock) + 1);
        return STATUS_OK;
    }
    gateway_invalidate(store->gateway, id, m);
    latch.points = ARENA_ARRAY(a, struct latch_point, m->n_keys + 1);
    for (; latch.point_count < m->n_keys; latch.point_count++) {
        slice key = pb_slice(m->keys[latch.point_count]);

        latch.points[latch.point_count] = (struct latch_point){.key = key, .hash = key_hash(key)};
    }
    out->ts = m->ts;
    if (read_lease_has_bug(&store->options, READ_LEASE_BUG_NO_PUSH))
        return STATUS_OK;
    return eval_above_reads(store->evaluator, &latch, &out->ts);
}
