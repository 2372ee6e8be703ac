#include "jobs/job.h"

#include "base/assert.h"
#include "cluster/loss.h"
#include "jobs/job_keys.h"
#include "jobs/supersede.h"
#include "range/keys.h"
#include "kv/kv.h"
#include "range/pb.h"
#include "rpc/message.h"
#include "txn/batch.h"

enum { ATTEMPTS_MAX = 20 };

/* With id 0: the subspace itself. */
static slice key_of(struct arena *a, uint8_t subspace, uint64_t id)
{
    char *key = arena_alloc(a, 2 + KEY_ORDERED_U64_SIZE_MAX);

    key[0] = KEY_SPACE_SYSTEM;
    key[1] = (char)subspace;
    return slice_make(key, 2 + (id != 0 ? key_put_ordered_u64(key + 2, id) : 0));
}

static status decode(struct arena *a, slice value, job_record **out)
{
    ProtobufCMessage *m;

    TRY_RETURN(
        message_from_row(&linera__jobs__job__descriptor, value, "the record of a job", a, &m));
    *out = (job_record *)m;
    return STATUS_OK;
}

/* ---- one record ---- */

const char *job_state_name(const job_record *j)
{
    static const char *const names[] = {"running",   "paused", "reverting",
                                        "succeeded", "failed", "cancelled"};

    return j->state < ARRAY_LEN(names) ? names[j->state] : "unknown";
}

status job_error(const job_record *j)
{
    return j->error.len > 0 ? error_get(NULL, pb_slice(j->error)) : STATUS_OK;
}

status job_new(struct env *env, struct txn_system *s, struct arena *a, const char *kind,
               slice description, job_record **out)
{
    job_record *j = ARENA_NEW(a, job_record);
    int64_t     id;

    TRY_RETURN(cluster_new_ids(s, key_of(a, SYSTEM_JOB_IDS, 0), 1, &id));
    linera__jobs__job__init(j);
    j->id = (uint64_t)id;
    j->kind = arena_strdup(a, kind);
    j->description = arena_printf(a, "%.*s", (int)description.size, description.data);
    j->node = kv_node_id(txn_system_kv(s));
    j->created_us = env_wall_us(env);
    *out = j;
    return STATUS_OK;
}

status job_lock(struct txn *t, uint64_t id, enum lock_wait wait, struct arena *a, job_record **out)
{
    struct txn_stored stored;

    TRY_RETURN(txn_lock_read(t, key_of(a, SYSTEM_JOB, id), LOCK_UPDATE, wait, a, &stored));
    TRY_RETURN(stored.found ? decode(a, stored.value, out) : STATUS_NO_DATA);
    if ((*out)->checkpoint_key.len == 0)
        return STATUS_OK;
    TRY_RETURN(
        txn_lock_read(t, pb_slice((*out)->checkpoint_key), LOCK_UPDATE, LOCK_WAIT, a, &stored));
    if (!stored.found)
        return status_new(ST_CORRUPT, "the checkpoint of job %llu is missing",
                          (unsigned long long)id);
    (*out)->checkpoint = pb_bytes(stored.value);
    return STATUS_OK;
}

status job_lock_written(struct txn *t, uint64_t id, struct arena *a, job_record **out)
{
    slice  value;
    status st = txn_get_written(t, key_of(a, SYSTEM_JOB, id), a, &value);

    if (st == STATUS_NO_DATA)
        return job_lock(t, id, LOCK_WAIT, a, out);
    return st_ok(st) ? decode(a, value, out) : st;
}

status job_move_checkpoint(struct txn *t, job_record *j, slice key)
{
    slice old = pb_slice(j->checkpoint_key);

    j->checkpoint_key = pb_bytes(key);
    return old.size == 0 || slice_eq(old, key) ? STATUS_OK : txn_overwrite(t, old, SLICE_EMPTY);
}

static status put_open(struct txn *t, struct arena *a, const job_record *j)
{
    job_record stored = *j;

    if (j->checkpoint_key.len > 0) {
        TRY_RETURN(txn_overwrite(t, pb_slice(j->checkpoint_key), pb_slice(j->checkpoint)));
        stored.checkpoint.len = 0;
    }
    return txn_overwrite(t, key_of(a, SYSTEM_JOB, j->id), message_pack(&stored.base, a));
}

static status put_ended(struct txn *t, struct arena *a, job_record *j)
{
    j->checkpoint.len = 0;
    if (j->id > JOBS_KEPT)
        TRY_RETURN(txn_overwrite(t, key_of(a, SYSTEM_ENDED_JOB, j->id - JOBS_KEPT), SLICE_EMPTY));
    return txn_overwrite(t, key_of(a, SYSTEM_ENDED_JOB, j->id), message_pack(&j->base, a));
}

status job_write(struct env *env, struct txn *t, struct arena *a, job_record *j)
{
    j->revision++;
    j->updated_us = env_wall_us(env);
    if (!job_has_ended(j))
        return put_open(t, a, j);
    TRY_RETURN(job_move_checkpoint(t, j, SLICE_EMPTY));
    TRY_RETURN(txn_overwrite(t, key_of(a, SYSTEM_JOB, j->id), SLICE_EMPTY));
    return put_ended(t, a, j);
}

status job_restore(struct txn_system *s, struct txn *t, struct arena *a, slice key, slice value)
{
    job_record *j;
    int64_t     id;

    if (!slice_starts_with(key, key_of(a, SYSTEM_ENDED_JOB, 0)))
        return STATUS_NO_DATA;
    TRY_RETURN(decode(a, value, &j));
    if (!job_has_ended(j))
        return status_new(ST_CORRUPT, "job %llu is among the ended jobs, but has not ended",
                          (unsigned long long)j->id);
    TRY_RETURN(cluster_new_ids(s, key_of(a, SYSTEM_JOB_IDS, 0), 1, &id));
    j->id = (uint64_t)id;
    j->database_oid = j->table_oid = j->index_oid = j->process_id = 0;
    return put_ended(t, a, j);
}

void job_revert(job_record *j, status reason, struct arena *a)
{
    if (j->state != JOB_RUNNING && j->state != JOB_PAUSED)
        return;
    j->state = JOB_REVERTING;
    j->error = pb_bytes(error_pack(reason, a));
}

void job_revert_after_loss(struct txn_system *s, job_record *j, struct arena *a)
{
    status st;

    if (!cluster_has_lost_since(s, j->created_us))
        return;
    st = status_hint(status_new(ST_WRONG_STATE, "job %llu began before a loss-of-quorum recovery",
                                (unsigned long long)j->id),
                     "Some of its work may be lost. Run its statement or command again.");
    job_revert(j, st, a);
    st_clear(st);
}

void job_end(job_record *j)
{
    status st = job_error(j);

    ASSERT(j->state == JOB_RUNNING || j->state == JOB_REVERTING);
    j->state = st_ok(st)                         ? JOB_SUCCEEDED
               : status_code(st) == ST_CANCELLED ? JOB_CANCELLED
                                                 : JOB_FAILED;
    st_clear(st);
}

/* ---- calls with their own transactions ---- */

struct request {
    struct env      *env;
    struct arena    *a;
    uint64_t         id, successor;
    bool             all;
    enum job_command command;
    bool             may_have_ended;
    job_record     **jobs;
    size_t           count;
};

static status transact(struct txn_system *s, status (*fn)(struct txn *, struct request *),
                       struct request    *r)
{
    for (int attempt = 1;; attempt++) {
        struct txn *t;
        status      st;

        TRY_RETURN(txn_begin(s, NULL, &t));
        st = fn(t, r);
        if (st_ok(st))
            st = txn_commit(t);
        txn_free(t);
        if (status_code(st) != ST_SERIALIZATION || attempt == ATTEMPTS_MAX)
            return st;
        st_clear(st);
    }
}

static status get(struct txn *t, struct request *r)
{
    for (uint8_t subspace = SYSTEM_JOB; subspace <= SYSTEM_ENDED_JOB; subspace++) {
        slice value;
        bool  found;

        TRY_RETURN(txn_get(t, key_of(r->a, subspace, r->id), r->a, &value, &found));
        if (found)
            return decode(r->a, value, r->jobs);
    }
    return status_new(ST_UNDEFINED_OBJECT, "job %llu does not exist", (unsigned long long)r->id);
}

status job_get(struct txn_system *s, uint64_t id, struct arena *a, job_record **out)
{
    return transact(s, get, &(struct request){.a = a, .id = id, .jobs = out});
}

static status list(struct txn *t, struct request *r)
{
    struct txn_scan    scan = {.start = key_of(r->a, SYSTEM_JOB, 0),
                               .end =
                                   key_of(r->a, r->all ? SYSTEM_ENDED_JOB + 1 : SYSTEM_ENDED_JOB, 0)};
    struct txn_cursor *cursor;
    size_t             capacity = 0;
    slice              key, value;
    status             st;

    TRY_RETURN(txn_scan_open(t, &scan, &cursor));
    for (r->count = 0;; r->count++) {
        TRY(st, txn_cursor_next(cursor, &key, &value), done);
        ARENA_GROW(r->a, r->jobs, r->count, capacity);
        TRY(st, decode(r->a, value, &r->jobs[r->count]), done);
    }
done:
    txn_cursor_close(cursor);
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

status job_list(struct txn_system *s, bool all, struct arena *a, job_record ***out, size_t *count)
{
    struct request r = {.a = a, .all = all};

    TRY_RETURN(transact(s, list, &r));
    *out = r.jobs;
    *count = r.count;
    return STATUS_OK;
}

static status carry_out(struct txn *t, struct request *r)
{
    static const char *const verbs[] = {"pause", "resume", "cancel"};
    status                   st = job_lock(t, r->id, LOCK_WAIT, r->a, r->jobs);
    job_record              *j;

    TRY_RETURN(st == STATUS_NO_DATA ? get(t, r) : st);
    j = *r->jobs;
    if (r->command == JOB_CANCEL && (j->state == JOB_REVERTING || j->state == JOB_CANCELLED))
        return STATUS_OK;
    if (r->may_have_ended && job_has_ended(j))
        return STATUS_OK;
    if (j->state != JOB_RUNNING && j->state != JOB_PAUSED)
        return status_new(ST_WRONG_STATE, "cannot %s job %llu: its state is \"%s\"",
                          verbs[r->command], (unsigned long long)r->id, job_state_name(j));
    if (r->command == JOB_CANCEL) {
        st = status_new(ST_CANCELLED, "job %llu was cancelled", (unsigned long long)r->id);
        job_revert(j, st, r->a);
        st_clear(st);
    } else {
        j->state = r->command == JOB_PAUSE ? JOB_PAUSED : JOB_RUNNING;
    }
    return job_write(r->env, t, r->a, j);
}

status job_send_command(struct env *env, struct txn_system *s, uint64_t id,
                        enum job_command command, struct arena *a, job_record **out)
{
    return transact(
        s, carry_out,
        &(struct request){.env = env, .a = a, .id = id, .command = command, .jobs = out});
}

status job_cancel_unless_ended(struct env *env, struct txn_system *s, uint64_t id)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);
    job_record                 *j;

    return transact(s, carry_out,
                    &(struct request){.env = env,
                                      .a = a,
                                      .id = id,
                                      .command = JOB_CANCEL,
                                      .may_have_ended = true,
                                      .jobs = &j});
}

/* ---- supersede.h ---- */

static status fail_for_successor(struct txn *t, struct request *r)
{
    job_record *j;
    status      st = job_lock(t, r->id, LOCK_WAIT, r->a, &j);

    if (st == STATUS_NO_DATA)
        return STATUS_OK;
    TRY_RETURN(st);
    st = status_new(ST_WRONG_STATE, "job %llu was superseded by job %llu",
                    (unsigned long long)r->id, (unsigned long long)r->successor);
    job_revert(j, st, r->a);
    st_clear(st);
    return job_write(r->env, t, r->a, j);
}

status job_supersede(struct env *env, struct txn_system *s, const job_record *later,
                     job_overlap_fn *overlaps, const void *arg)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);
    struct request              r = {.env = env, .a = a, .successor = later->id};
    job_record                **jobs;
    size_t                      count;

    TRY_RETURN(job_list(s, false, a, &jobs, &count));
    for (size_t i = 0; i < count; i++) {
        r.id = jobs[i]->id;
        if (r.id < later->id && jobs[i]->state != JOB_REVERTING &&
            strcmp(jobs[i]->kind, later->kind) == 0 && overlaps(arg, jobs[i]))
            TRY_RETURN(transact(s, fail_for_successor, &r));
    }
    return STATUS_OK;
}
