/* What the backup and archive jobs share. */
#include "backup/capture.h"

#include "backup/flush.h"
#include "backup/job_event.h"
#include "cluster/membership.h"
#include "env/fiber_stop.h"
#include "env/request.h"
#include "kv/watch.h"
#include "retention/history.h"
#include "range/keys.h"

/* Other nodes adopt a job that writes nothing for two seconds. */
enum { STALL_PAUSE_US = 1000 * 1000 };

/* ---- the node's state ---- */

static void run_free(struct run *r)
{
    if (r == NULL)
        return;
    objstore_close(r->store);
    plan_deinit(&r->plan);
    kv_feed_close(r->feed);
    umap_deinit(&r->failed_nodes);
    heap_free(r);
}

static struct run *run_of(struct backups *b, uint64_t job_id)
{
    struct run *r = umap_get(&b->capture->runs, job_id);

    if (r != NULL)
        return r;
    r = heap_must_alloc(env_heap(b->env), 1, sizeof *r);
    umap_init(&r->failed_nodes, env_heap(b->env));
    umap_put(&b->capture->runs, job_id, r);
    return r;
}

status capture_open(struct backups *b)
{
#define X(...) METRIC_DESC(struct capture_metrics, __VA_ARGS__)
    static const struct metric_desc descs[] = {CAPTURE_METRICS(X)};
#undef X
    struct capture *c = b->capture = heap_must_alloc(env_heap(b->env), 1, sizeof *c);

    umap_init(&c->runs, env_heap(b->env));
    metrics_add(b->metrics, descs, ARRAY_LEN(descs), &c->metrics, NULL);
    rpc_on_call(b->rpc, RPC_BACKUP, &linera__capture__order__descriptor, data_segment_serve, b);
    flush_open(b);
    if (b->access.prefix_count == 0 && !b->access.allows_all)
        return STATUS_OK;
    return locations_start_gauges(b);
}

void capture_close(struct backups *b)
{
    struct capture *c = b->capture;
    uint64_t        id;
    void           *run;

    if (c == NULL)
        return;
    rpc_off(b->rpc, RPC_BACKUP);
    flush_close(b);
    fiber_stop(c->gauge_fiber);
    kv_watch_stop(c->watch);
    for (size_t pos = 0; umap_next(&c->runs, &pos, &id, &run);)
        run_free(run);
    umap_deinit(&c->runs);
    metrics_remove(b->metrics, &c->metrics);
    heap_free(c);
}

/* ---- starting a job ---- */

static bool lacks_key(const struct backups *b, slice key)
{
    static const struct backup_public_key none;

    return b->is_encrypted && slice_eq(key, slice_make(&none, sizeof none));
}

status capture_check_request(struct backups *b, const char *url,
                             const struct backup_public_key *key, struct objstore **store)
{
    if (lacks_key(b, slice_make(key, sizeof *key)))
        return status_hint(status_new(ST_INVALID_PARAMETER_VALUE,
                                      "the store is encrypted, so its backups need a key"),
                           "Give one with --key.");
    return backups_open_store(b, url, OBJSTORE_WRITER, store);
}

uint64_t capture_new_id(struct backups *b)
{
    uint64_t id = 0;

    while (id == 0)
        env_random(b->env, &id, sizeof id);
    return id;
}

checkpoint_record *checkpoint_new(struct backups *b, struct arena *a, const char *url,
                                  ProtobufCBinaryData key)
{
    checkpoint_record *c = ARENA_NEW(a, checkpoint_record);

    linera__capture__checkpoint__init(c);
    c->url = arena_strdup(a, url);
    c->key = pb_bytes(arena_copy(a, pb_slice(key)));
    c->progress_us = env_wall_us(b->env);
    return c;
}

/* In a bucket, the marker only shows that the node may write there. */
status checkpoint_set_origin(struct backups *b, checkpoint_record *c, struct objstore *store,
                             uint64_t marker)
{
    TRY_RETURN(layer_put_marker(store, marker));
    c->origin_node = cluster_self(b->cluster);
    c->marker = marker;
    return STATUS_OK;
}

status capture_now(struct backups *b, hlc_ts *out)
{
    struct txn *t;
    status      st;

    TRY_RETURN(txn_begin(b->txns, &(struct txn_options){.read_only = true}, &t));
    txn_set_certainty(t, TXN_ASK_OR_WAIT);
    st = txn_begin_queries(t);
    if (st_ok(st))
        *out = txn_read_ts(t);
    txn_free(t);
    return st;
}

/* ---- pins ---- */

const char *capture_pin_name(struct arena *a, uint64_t job_id, enum capture_pin which)
{
    return arena_printf(a, "job %llu%s", (unsigned long long)job_id,
                        which == PIN_OF_PARENT ? ", changes" : "");
}

static void list_storages(const struct plan *p, struct arena *a, struct history_pin *pin)
{
    uint64_t *ids = ARENA_ARRAY(a, uint64_t, p->count + 1), index_id;
    size_t    count = 0;

    for (size_t i = 0; i < p->count; i++) {
        slice start = pb_slice(p->lifetimes[i]->start);

        if (key_take_index(&start, &ids[count], &index_id))
            count += count == 0 || ids[count] != ids[count - 1];
    }
    pin->storage_ids = ids;
    pin->storage_count = count;
}

status capture_pin(struct backups *b, const struct capture_pin_request *r, bool *is_kept)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(b->env), NULL);
    struct history_pin          pin = {.holder = r->holder,
                                       .ts = r->ts,
                                       .storage_ids = &(uint64_t){HISTORY_ALL_TABLES},
                                       .storage_count = 1,
                                       .until_us = r->until_us};
    status                      st;

    if (r->only != NULL)
        list_storages(r->only, a, &pin);
    st = history_pin(b->txns, &pin);
    if (is_kept != NULL)
        *is_kept = st_ok(st);
    if (!is_lost_history(st) && status_code(st) != ST_DISK_FULL)
        return st;
    st_clear(st);
    return STATUS_OK;
}

status capture_unpin(struct backups *b, struct arena *a, uint64_t job_id, bool has_parent)
{
    TRY_RETURN(history_unpin(b->txns, capture_pin_name(a, job_id, PIN_OF_JOB)));
    return has_parent ? history_unpin(b->txns, capture_pin_name(a, job_id, PIN_OF_PARENT))
                      : STATUS_OK;
}

/* ---- steps ---- */

static status open_location(struct step *k)
{
    /* A restored archive has no origin node yet, and its request was validated by another
     * cluster. */
    if (k->c->origin_node == 0 && lacks_key(k->b, pb_slice(k->c->key)))
        return status_new(ST_WRONG_STATE, "the store is encrypted, and the archive has no key: "
                                          "cancel it, and start one with --key");
    if (k->run->store == NULL)
        TRY_RETURN(backups_open_store(k->b, k->c->url, OBJSTORE_WRITER, &k->run->store));
    if (k->c->origin_node == 0)
        return checkpoint_set_origin(k->b, k->c, k->run->store, capture_new_id(k->b));
    return capture_check_marker(k->run->store, k->c->marker);
}

status step_reach_location(struct step *k)
{
    unsigned long long  origin_node = k->c->origin_node;
    struct cluster_node n;
    status              st = open_location(k);

    if (st_ok(st) || origin_node == 0 || origin_node == cluster_self(k->b->cluster) ||
        status_code(st) == ST_CANCELLED)
        return st;
    if (!cluster_node(k->b->cluster, origin_node, &n) || n.state >= NODE_LOST)
        return status_wrap(st,
                           "node %llu has left the cluster, and node %llu cannot take its place",
                           origin_node, (unsigned long long)cluster_self(k->b->cluster));
    st_clear(st);
    if (!n.live)
        return status_new(ST_CONNECTION_FAILURE, "waiting for node %llu, which can write to \"%s\"",
                          origin_node, k->c->url);
    k->s->job->node = origin_node;
    return STATUS_NO_DATA;
}

void step_note_stall(struct step *k, status why)
{
    job_record *j = k->s->job;

    ASSERT(!st_ok(why));
    j->phase = arena_printf(k->a, "stalled: %s", status_message(why));
    j->is_stalled = true;
    k->s->pause_us = STALL_PAUSE_US;
    metric_add(&k->b->capture->metrics.stalls, 1);
    if (k->c->failing_us == 0)
        k->c->failing_us = env_wall_us(k->b->env);
    if (k->run->is_stalled)
        return;
    k->run->is_stalled = true;
    log_warn(env_log(k->b->env), "a job has stalled", kv_u64("job", j->id), kv_str("kind", j->kind),
             kv_str("url", k->c->url), kv_status(why));
    events_add(cluster_events(k->b->cluster), EVENT_PROBLEM, cluster_self(k->b->cluster), 0,
               "%s job %llu has stalled: %s", j->kind, (unsigned long long)j->id,
               status_message(why));
}

void step_note_progress(struct step *k)
{
    if (k->run->is_stalled)
        log_info(env_log(k->b->env), "a job continues", kv_u64("job", k->s->id));
    k->run->is_stalled = false;
    k->s->job->is_stalled = false;
    k->c->failing_us = 0;
    k->c->progress_us = env_wall_us(k->b->env);
}

static status step_in(struct step *k, step_fn *fn)
{
    ProtobufCMessage *m;
    bool              has_parent;

    TRY_RETURN(job_step_begin(k->s, k->t, k->a));
    TRY_RETURN(message_from_row(&linera__capture__checkpoint__descriptor,
                                pb_slice(k->s->job->checkpoint), "the checkpoint of a backup", k->a,
                                &m));
    k->c = (checkpoint_record *)m;
    if (k->c->layer != NULL && k->c->layer->header == NULL)
        return status_new(ST_CORRUPT, "the checkpoint of a backup is damaged");
    has_parent = k->c->layer != NULL && k->c->layer->header->kind == LAYER_INCREMENTAL;
    TRY_RETURN(fn(k));
    k->s->job->checkpoint = pb_bytes(message_pack(&k->c->base, k->a));
    TRY_RETURN(job_step_end(k->s, k->t, k->a));
    /* Unpin before the commit, so that a crash leaves no pin. A last step needs none if it is
     * retried. */
    if (job_has_ended(k->s->job))
        TRY_RETURN(capture_unpin(k->b, k->a, k->s->id, has_parent));
    TRY_RETURN(txn_commit(k->t));
    if (job_has_ended(k->s->job))
        backups_emit_end_event(k->b->cluster, k->s->id, k->s->job->kind, k->s->job->state);
    return STATUS_OK;
}

/* A node that was stalled may have pinned after another node adopted and ended its job. */
static status remove_late_pins(struct backups *b, struct arena *a, uint64_t job_id)
{
    job_record *j;

    TRY_RETURN(job_get(b->txns, job_id, a, &j));
    return job_has_ended(j) ? capture_unpin(b, a, job_id, true) : STATUS_OK;
}

status step_run(struct backups *b, struct job_step *s, step_fn *fn)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(b->env), NULL);
    struct step                 k = {.b = b, .s = s, .a = a, .run = run_of(b, s->id)};
    status                      st;

    TRY_RETURN(txn_begin(b->txns, &(struct txn_options){.isolation = TXN_READ_COMMITTED}, &k.t));
    st = step_in(&k, fn);
    txn_free(k.t);
    if (st == STATUS_NO_DATA) {
        run_free(umap_remove(&b->capture->runs, s->id));
        st_clear(remove_late_pins(b, a, s->id)); /* otherwise they expire */
    }
    /* A backup is needed most when a store is full. */
    if (status_code(st) != ST_DISK_FULL || k.c == NULL)
        return st;
    step_note_stall(&k, st);
    st_clear(st);
    return STATUS_OK;
}
