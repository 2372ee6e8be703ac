/* The steps of an online schema change that wait for writers or commit a descriptor version. */
#include "base/search.h"
#include "env/env.h"
#include "range/keys.h"
#include "range/pb.h"
#include "rpc/message.h"
#include "sql/catalog/placement/placement.h"
#include "sql/ddl/online/online.h"
#include "sql/ddl/history/undo.h"
#include "sql/types/datetime/timezone.h"

enum {
    WRITERS_POLL_US = 5 * 1000,
    WRITERS_STEP_US = 250 * 1000, /* the wait per step, so that job commands get through */
    /* How long the swap's lock request may block other transactions. It grows with each attempt. */
    SWAP_WAIT_US = 50 * 1000,
    SWAP_WAIT_MAX_US = 2000 * 1000,
    TRIAL_PAUSE_US = 16 * 1000, /* with has_tiny_chunks: lets writers run between steps */
};

/* The phase names of PostgreSQL's pg_stat_progress_create_index, where it has them. */
static const char *phase_of(const struct online *o)
{
    static const char *const phases[] = {
        [STAGE_FILL] = "building index",
        [STAGE_OPEN] = "building index",
        [STAGE_APPLY_LOG] = "applying concurrent changes",
        [STAGE_COUNT] = "index validation: scanning index",
        [STAGE_REPAIR] = "index validation: scanning table",
        [STAGE_VALIDATE] = "validating rows",
        [STAGE_PUBLISH] = "publishing",
        [STAGE_CATCH_UP] = "applying concurrent changes",
        [STAGE_SWAP] = "waiting for the table",
        [STAGE_ABANDON] = "waiting for readers before marking dead",
        [STAGE_REMOVE] = "waiting for writers before dropping",
    };
    const online_change *change = o->change;

    if (job_has_ended(o->job))
        return "";
    if (o->job->is_undone)
        return "removing its data";
    if (change->stage < STAGE_ABANDON && (change->must_list_writers || change->n_writers > 0))
        return change->stage == STAGE_FILL ? "waiting for writers before build"
                                           : "waiting for writers before validation";
    if (change->swaps > 0) /* it catches up between its attempts */
        return phases[STAGE_SWAP];
    return change->stage == STAGE_FILL && o->copy != NULL ? "copying rows" : phases[change->stage];
}

void online_enter(struct online *o, enum online_stage stage)
{
    o->change->stage = stage;
    o->change->position.len = o->change->last_row.len = 0;
    o->change->records = 0;
}

slice online_prefix(struct arena *a, uint64_t storage_id, uint32_t key_id)
{
    SCOPED(buf) struct buf key = {0};

    buf_init(&key, arena_heap(a));
    if (key_id == 0)
        key_append_table(&key, storage_id);
    else
        key_append_index(&key, storage_id, key_id);
    return arena_copy(a, buf_slice(&key));
}

static status wipe(const struct online *o, slice prefix)
{
    return txn_delete_range(o->d.c->txn, prefix, key_prefix_end(o->d.a, prefix));
}

/* ---- waiting for the writers of the previous version ---- */

static bool is_awaited(const online_change *change, uint64_t id)
{
    return u64s_contain(change->writers, change->n_writers, id) || change->must_list_writers;
}

static status poll_writers(struct online *o)
{
    const uint32_t       tables[] = {o->job->table_oid, o->change->referenced_oid};
    uint64_t            *left = NULL, *ids;
    size_t               left_count = 0, capacity = 0, count;
    enum table_lock_mode weakest =
        o->change->stage == STAGE_ABANDON ? TABLE_LOCK_READ : TABLE_LOCK_WRITE;

    for (size_t t = 0; t < ARRAY_LEN(tables) && tables[t] != 0; t++) {
        TRY_RETURN(catalog_list_holders(o->d.v, tables[t], weakest, o->d.a, &ids, &count));
        for (size_t i = 0; i < count; i++) {
            ARENA_GROW(o->d.a, left, left_count, capacity);
            if (is_awaited(o->change, ids[i]))
                left[left_count++] = ids[i];
        }
    }
    o->change->writers = left;
    o->change->n_writers = left_count;
    o->change->must_list_writers = false;
    return STATUS_OK;
}

static status await_writers(struct online *o)
{
    struct env *env = o->d.c->env;
    uint64_t    deadline_us = env_deadline(env, WRITERS_STEP_US);

    for (;;) {
        TRY_RETURN(poll_writers(o));
        if (o->change->n_writers == 0 || env_mono_us(env) >= deadline_us)
            return STATUS_OK;
        TRY_RETURN(env_sleep_us(env, WRITERS_POLL_US));
    }
}

/* ---- versions ---- */

static status lock_table(struct online *o, uint32_t oid, enum table_lock_mode how,
                         const struct table_desc **out)
{
    TRY_RETURN(catalog_lock_by_oid(o->d.v, oid, how, out));
    if (*out == NULL || (*out)->job != o->job->id)
        return status_new(ST_UNDEFINED_TABLE, "the table of job %llu is gone",
                          (unsigned long long)o->job->id);
    return STATUS_OK;
}

static status draft(struct online *o, uint32_t oid, struct table_desc **out)
{
    const struct table_desc *t;

    TRY_RETURN(lock_table(o, oid, TABLE_LOCK_EXTEND, &t));
    *out = table_desc_copy(o->d.a, t, 0);
    return STATUS_OK;
}

static status open_index(struct online *o)
{
    struct table_desc *t;

    TRY_RETURN(draft(o, o->job->table_oid, &t));
    t->indexes[o->index].state = INDEX_WRITE_ONLY;
    online_enter(o, STAGE_APPLY_LOG);
    o->change->must_list_writers = true;
    return catalog_put_table(o->d.v, t);
}

/* Commit the final version of one of the job's tables, with or without the change. */
static status release(struct online *o, uint32_t oid, bool succeeds)
{
    const online_change          *change = o->change;
    bool                          is_own = oid == o->job->table_oid;
    const struct constraint_desc *k;
    struct table_desc            *t;

    TRY_RETURN(draft(o, oid, &t));
    k = table_constraint_by_oid(t, change->constraint_oid);
    if (k != NULL && succeeds) {
        t->constraints[k - t->constraints].validated = true;
        t->constraints[k - t->constraints].is_unfinished = false;
    }
    if (!succeeds && !change->keeps_constraint) {
        if (k != NULL)
            draft_remove_constraint(t, (size_t)(k - t->constraints));
        draft_remove_inbound(t, change->constraint_oid);
    }
    if (is_own && o->index != 0) {
        t->indexes[o->index].state = INDEX_PUBLIC;
        if (!succeeds)
            draft_remove_index(t, o->index);
    }
    for (size_t i = 0; i < t->column_count; i++) {
        t->columns[i].not_null |= succeeds && t->columns[i].refuses_null;
        t->columns[i].refuses_null = false;
    }
    t->job = t->log_key_id = 0;
    t->is_being_copied = false;
    return catalog_put_table(o->d.v, t);
}

static status release_all(struct online *o, bool succeeds)
{
    TRY_RETURN(release(o, o->job->table_oid, succeeds));
    return o->change->referenced_oid != 0 ? release(o, o->change->referenced_oid, succeeds)
                                          : STATUS_OK;
}

/* ---- removing an index ---- */

static void take_entries(struct index_desc *x, const struct index_desc *from)
{
    x->key_id = from->key_id;
    x->heeds_locale_c = from->heeds_locale_c;
    x->collates_fields = from->collates_fields;
    x->versions = from->versions;
    x->context = from->context;
    x->locale = from->locale;
    x->collator_version = from->collator_version;
}

/* The rebuilt index keeps its OID and gets the new entries. The job's index gets the old ones. */
static status swap_entries(struct online *o)
{
    struct table_desc *t;

    TRY_RETURN(draft(o, o->job->table_oid, &t));
    size_t rebuilt = table_index_position(t, o->change->rebuilt_oid);

    ASSERT(rebuilt < t->index_count);
    take_entries(&t->indexes[rebuilt], &o->table->indexes[o->index]);
    take_entries(&t->indexes[o->index], &o->table->indexes[rebuilt]);
    t->log_key_id = 0;
    online_enter(o, STAGE_ABANDON);
    o->change->must_list_writers = true;
    TRY_RETURN(catalog_put_table(o->d.v, t));
    return wipe(o, online_prefix(o->d.a, t->storage_id, o->table->log_key_id));
}

/* Without a change log, writers ignore a logged index. */
static status abandon_index(struct online *o)
{
    struct table_desc *t;

    TRY_RETURN(draft(o, o->job->table_oid, &t));
    t->indexes[o->index].state = INDEX_LOGGED;
    online_enter(o, STAGE_REMOVE);
    o->change->must_list_writers = true;
    return catalog_put_table(o->d.v, t);
}

/* Historical reads may still use the entries, so they are retired. */
static status remove_index(struct online *o)
{
    TRY_RETURN(release_all(o, false));
    job_end(o->job);
    return table_wipe(o->d.c, o->table, o->index);
}

/* A dropped index is complete until it is abandoned, so it can return. Any later state is past the
 * point of no return: the job continues, but its statement stops waiting. */
static status undo_removal(struct online *o)
{
    o->job->is_undone = true;
    if (o->change->stage == STAGE_REMOVE || o->change->rebuilt_oid != 0)
        return STATUS_OK;
    TRY_RETURN(release_all(o, true));
    job_end(o->job);
    return STATUS_OK;
}

/* ---- finishing ---- */

static status publish(struct online *o)
{
    if (o->change->rebuilt_oid != 0)
        return swap_entries(o);
    TRY_RETURN(release_all(o, true));
    job_end(o->job);
    if (o->table->log_key_id == 0)
        return STATUS_OK;
    return wipe(o, online_prefix(o->d.a, o->table->storage_id, o->table->log_key_id));
}

/* The expressions belong to the owner, so they run with the owner's privileges. */
static status work_as_owner(struct online *o)
{
    struct actor system = ddl_act_for(&o->d, o->table);
    status       st = online_work(o);

    ddl_act_again(&o->d, system);
    return st;
}

/* Two row formats cannot be in use concurrently, so this step locks the table exclusively. */
static status swap(struct online *o)
{
    struct txn *txn = o->d.c->txn;
    uint64_t    wait_us =
        MIN((o->change->swaps + UINT64_C(1)) * SWAP_WAIT_US, (uint64_t)SWAP_WAIT_MAX_US);
    txn_savepoint_id start;
    status           st;

    catalog_view_act_for(o->d.v, o->job->id, false);
    TRY_RETURN(txn_savepoint(txn, &start));
    txn_set_lock_timeout(txn, wait_us);
    st = lock_table(o, o->job->table_oid, TABLE_LOCK_CHANGE, &o->table);
    if (status_code(st) == ST_LOCK_NOT_AVAILABLE) {
        st_clear(st);
        o->change->swaps++;
        o->step->pause_us = MIN(4 * wait_us, (uint64_t)SWAP_WAIT_MAX_US);
        online_enter(o, STAGE_CATCH_UP);
        return txn_rollback_to(txn, start);
    }
    TRY_RETURN(st);
    txn_step(txn);
    TRY_RETURN(work_as_owner(o));
    TRY_RETURN(o->change->column != 0
                   ? alter_type_publish(&o->d, o->copy, (int16_t)o->change->column)
                   : catalog_put_table(o->d.v, o->copy));
    job_end(o->job);
    return table_wipe(o->d.c, o->table, SIZE_MAX);
}

/* ---- reverting ---- */

static void add_garbage(struct online *o, uint64_t storage_id, uint32_t key_id)
{
    o->change->garbage[o->change->n_garbage++] =
        pb_bytes(online_prefix(o->d.a, storage_id, key_id));
}

static status undo(struct online *o)
{
    const struct table_desc *t = o->table;

    o->change->garbage = ARENA_ARRAY(o->d.a, ProtobufCBinaryData, 3);
    if (t->log_key_id != 0)
        add_garbage(o, t->storage_id, t->log_key_id);
    if (o->index != 0)
        add_garbage(o, t->storage_id, t->indexes[o->index].key_id);
    if (o->copy != NULL)
        add_garbage(o, o->copy->storage_id, 0);
    o->change->n_writers = 0;
    o->change->must_list_writers = o->change->n_garbage > 0;
    o->job->is_undone = true;
    return release_all(o, false);
}

static status remove_garbage(struct online *o)
{
    for (size_t i = 0; i < o->change->n_garbage; i++)
        TRY_RETURN(wipe(o, pb_slice(o->change->garbage[i])));
    job_end(o->job);
    return STATUS_OK;
}

/* ---- one step ---- */

static status advance(struct online *o)
{
    bool                     must_undo = o->job->state == JOB_REVERTING && !o->job->is_undone;
    const struct table_desc *referenced;
    status                   st;

    if (!must_undo && (o->change->must_list_writers || o->change->n_writers > 0))
        return await_writers(o);
    if (o->job->is_undone && o->change->stage < STAGE_ABANDON)
        return remove_garbage(o);
    st = lock_table(o, o->job->table_oid, TABLE_LOCK_READ, &o->table);
    if (status_code(st) == ST_UNDEFINED_TABLE && o->job->state == JOB_REVERTING) {
        st_clear(
            st); /* a recovery of the job's range has lost its end, and nothing is left to undo */
        job_end(o->job);
        return STATUS_OK;
    }
    TRY_RETURN(st);
    o->storage_id = o->table->storage_id;
    if (o->change->referenced_oid != 0)
        TRY_RETURN(lock_table(o, o->change->referenced_oid, TABLE_LOCK_WRITE, &referenced));
    if (o->job->index_oid != 0)
        o->index = table_index_position(o->table, o->job->index_oid);
    ASSERT(o->index < o->table->index_count);
    if (must_undo)
        return o->change->stage < STAGE_ABANDON ? undo(o) : undo_removal(o);
    switch (o->change->stage) {
    case STAGE_OPEN:
        return open_index(o);
    case STAGE_PUBLISH:
        return publish(o);
    case STAGE_SWAP:
        return swap(o);
    case STAGE_ABANDON:
        return abandon_index(o);
    case STAGE_REMOVE:
        return remove_index(o);
    default:
        return work_as_owner(o);
    }
}

status ddl_job_step(struct sql_context *c, struct arena *a, struct job_step *step)
{
    struct online o = {
        .d = {.c = c, .a = a, .v = c->catalog, .text = ""}, .step = step, .job = step->job};
    struct object    *copy = NULL;
    ProtobufCMessage *m;
    status            st;

    job_revert_after_loss(catalog_view_txns(c->catalog), o.job, a);
    if (ddl_equal(o.job->kind, RESTORE_JOB_KIND))
        return restore_step(&o.d, step);
    TRY_RETURN(message_from_row(&linera__online__change__descriptor, pb_slice(o.job->checkpoint),
                                "the checkpoint of a schema change", a, &m));
    o.change = (online_change *)m;
    if (o.change->stage > STAGE_REMOVE)
        return STATUS_NO_DATA; /* only a newer node knows the stage */
    if (given(o.change->time_zone))
        TRY_RETURN(
            time_zone_find(c->time_zones, slice_cstr(o.change->time_zone), &c->settings.time_zone));
    if (o.change->copy.len > 0) {
        TRY_RETURN(object_decode(arena_heap(a), pb_slice(o.change->copy), &copy));
        o.copy = copy->table;
    }
    catalog_view_act_for(c->catalog, o.job->id, true);
    if (o.change->has_tiny_chunks)
        step->pause_us = env_rand_below(c->env, TRIAL_PAUSE_US);
    st = advance(&o);
    if (st_ok(st) && o.storage_id != 0)
        st = job_move_checkpoint(
            c->txn, o.job,
            placement_checkpoint_key(c->catalog, a, o.storage_id, pb_slice(o.change->position)));
    o.job->phase = arena_strdup(a, phase_of(&o));
    o.job->checkpoint = pb_bytes(message_pack(m, a));
    object_unref(copy);
    return st;
}
