/* Serves the requests of parallel commits, from coordinators and from recovering stores. */
#include "kv/store/kv_store.h"
#include "kv/store/durable/stage.h"

status local_stage(struct kv_store *store, struct store_writes *s)
{
    return stage_writes(store->evaluator, s, &store->load);
}

status local_stage_decide(struct kv_store *store, uint64_t txn_id, hlc_ts ts)
{
    return stage_decide(store->evaluator, txn_id, ts);
}

void local_note_all_resolved(struct kv_store *store, uint64_t txn_id)
{
    stage_note_all_resolved(store->evaluator, txn_id);
}

/* ---- probing ---- */

static status probe_here(struct kv_store *store, uint64_t txn_id, slice key, struct arena *a,
                         struct stage_probe *out, bool *moved)
{
    struct range_lease lease;
    uint64_t           leader;
    status             st;

    *moved = replicator_find(store->replicator, key, &lease, &leader) != RANGE_HERE;
    if (*moved)
        return STATUS_OK;
    st = stage_probe(store->evaluator, txn_id, key, a, out);
    *moved = status_code(st) == ST_SERIALIZATION || status_code(st) == ST_OUTCOME_UNKNOWN ||
             !replicator_holds(store->replicator, &lease);
    if (!*moved)
        return st;
    st_clear(st);
    return STATUS_OK;
}

status serve_probe(struct kv_store *store, uint64_t txn_id, const Kv__Probe *m, struct arena *a,
                   Kv__Answer *answer)
{
    struct stage_probe found;
    Kv__Probed        *out = ARENA_NEW(a, Kv__Probed);
    bool               moved;

    if (m->key.len == 0)
        return status_new(ST_PROTOCOL_VIOLATION, "a request for a key has no key");
    TRY_RETURN(probe_here(store, txn_id, pb_slice(m->key), a, &found, &moved));
    answer->moved = moved;
    if (moved)
        return STATUS_OK;
    kv__probed__init(out);
    out->finding = found.finding;
    out->ts = found.ts;
    out->others = put_keys(a, found.others, found.other_count);
    out->n_others = found.other_count;
    answer->of_case = KV__ANSWER__OF_PROBED;
    answer->probed = out;
    return STATUS_OK;
}

/* ---- finishing ---- */

/* *is_here: this store holds the key's lease. Waits until its records are read. */
static status find_lease(struct kv_store *store, slice key, struct range_lease *lease,
                         bool *is_here)
{
    uint64_t leader;

    *is_here = replicator_find(store->replicator, key, lease, &leader) == RANGE_HERE;
    return *is_here ? stage_await(store->evaluator, key) : STATUS_OK;
}

static bool is_resolved(const struct kv_store *store, const Kv__Ending *m)
{
    return m->forget || stage_is_resolved(store->evaluator, m->txn_id, pb_slice(m->key));
}

static status finish_here(struct kv_store *store, const Kv__Finish *m, struct arena *a,
                          protobuf_c_boolean *done)
{
    struct range_lease *leases = ARENA_ARRAY(a, struct range_lease, m->n_endings + 1);
    bool                must_write = false;

    for (size_t i = 0; i < m->n_endings; i++) {
        const Kv__Ending *ending = m->endings[i];
        bool              is_here;

        TRY_RETURN(find_lease(store, pb_slice(ending->key), &leases[i], &is_here));
        done[i] = is_here;
        if (ending->forget)
            stage_forget(store->evaluator, ending->txn_id);
        else
            TRY_RETURN(stage_decide(store->evaluator, ending->txn_id, ending->ts));
        if (is_here && !is_resolved(store, ending)) {
            stage_hasten_part(store->evaluator, ending->txn_id, pb_slice(ending->key));
            must_write = true;
        }
    }
    if (must_write)
        stage_write_due(store->evaluator);
    for (size_t i = 0; i < m->n_endings; i++)
        done[i] = done[i] && is_resolved(store, m->endings[i]) &&
                  replicator_holds(store->replicator, &leases[i]);
    return STATUS_OK;
}

status serve_finish(struct kv_store *store, const Kv__Finish *m, struct arena *a,
                    Kv__Answer *answer)
{
    Kv__Finished *out = ARENA_NEW(a, Kv__Finished);

    kv__finished__init(out);
    out->done = ARENA_ARRAY(a, protobuf_c_boolean, m->n_endings + 1);
    out->n_done = m->n_endings;
    answer->of_case = KV__ANSWER__OF_FINISHED;
    answer->finished = out;
    return finish_here(store, m, a, out->done);
}
