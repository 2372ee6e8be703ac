/* Writes that are too large for the log: SSTables that are ingested directly into the engine.
 *
 * This is possible only for a range with a single replica, because the log has no record of the
 * ingestion. A replica that is added later gets the data in a snapshot. It always needs one, since
 * every log begins with an entry that only the initial replicas have. The affected ranges are not
 * changed until the ingestion has finished. */
#include "range/replica/store_internal.h"

#include "base/search.h"

enum { PAUSE_US = 5 * 1000 };

static struct store *store_of(struct replicator *base)
{
    return CONTAINER_OF(base, struct store, base);
}

bool store_may_ingest(struct replicator *base)
{
    const struct store *s = store_of(base);
    slice               end = SLICE_EMPTY;

    STORE_FOR_EACH_SPAN (x, s, (struct kv_span){0}) {
        if (!x->replica->is_alone || !slice_eq(x->keys.start, end))
            return false; /* keys without a replica here are on other nodes */
        end = x->keys.end;
    }
    return s->replica_count > 0 && end.size == 0 && !s->is_closing && !s->is_stopped;
}

static status not_alone(void)
{
    return status_hint(status_new(ST_LIMIT_EXCEEDED,
                                  "a transaction that does not fit in memory cannot commit "
                                  "where other nodes have replicas"),
                       "Write fewer rows in one transaction.");
}

/* Find the ranges of the spans, which must each have a single replica. `range_ids` is large enough
 * for all ranges. *busy: one of them is being changed, or has no lease yet. */
static status find_ranges(struct store *s, const struct kv_span *spans, size_t count,
                          uint64_t *range_ids, size_t *found, bool *busy)
{
    *found = 0;
    *busy = false;
    for (size_t i = 0; i < count; i++) {
        slice key = spans[i].start;

        for (;;) {
            const struct replica_span *x = store_span_at(s, key);
            struct replica            *r = x != NULL ? x->replica : NULL;

            if (r == NULL || !r->is_alone)
                return not_alone();
            *busy = *busy || r->change != CHANGE_NONE || replica_is_halted(r) ||
                    r->withheld != NULL || !lease_holds(r);
            if (!u64s_contain(range_ids, *found, r->range_id))
                range_ids[(*found)++] = r->range_id;
            if (!span_ends_before(x->keys.end, spans[i].end))
                break;
            key = x->keys.end;
        }
    }
    return STATUS_OK;
}

static void set_changing(struct store *s, const uint64_t *range_ids, size_t count, bool changing)
{
    for (size_t i = 0; i < count; i++) {
        struct replica *r = store_replica(s, range_ids[i]);

        if (r != NULL)
            r->change = changing ? CHANGE_INGEST : CHANGE_NONE;
    }
}

static status claim_ranges(struct store *s, const struct kv_span *spans, size_t count,
                           uint64_t **range_ids, size_t *found)
{
    for (;;) {
        bool   busy;
        status st;

        *range_ids = heap_must_alloc(s->heap, s->replica_count + 1, sizeof **range_ids);
        st = find_ranges(s, spans, count, *range_ids, found, &busy);
        if (st_ok(st) && !busy) {
            set_changing(s, *range_ids, *found, true);
            return STATUS_OK;
        }
        heap_free(*range_ids);
        *range_ids = NULL;
        TRY_RETURN(st);
        TRY_RETURN(env_sleep_us(s->env, PAUSE_US));
        if (s->is_closing || s->is_stopped)
            return status_new(ST_ADMIN_SHUTDOWN, "the store is closing");
    }
}

status store_ingest(struct replicator *base, const struct kv_span *spans, size_t count,
                    const struct write_tables *t, hlc_ts ts)
{
    struct store *s = store_of(base);
    uint64_t     *range_ids;
    size_t        found;
    status        st;

    TRY_RETURN(claim_ranges(s, spans, count, &range_ids, &found));
    st = store_admit(s, (struct arrival){.tables = t, .ts = ts});
    set_changing(s, range_ids, found, false);
    heap_free(range_ids);
    return st;
}
