/* A restore does not lock its tables while it copies, and its job may outlive its client. So the
 * later operation wins: a restore supersedes earlier ones, and fails if DDL has changed what it
 * would replace. */
#include "sql/ddl/history/restore_table.h"

#include "retention/erasure.h"
#include "jobs/supersede.h"
#include "range/pb.h"
#include "rpc/message.h"
#include "sql/catalog/history/table_history.h"
#include "txn/historical.h"

static bool has_same_target(const void *restore, const job_record *earlier)
{
    const struct table_restore *r = restore;
    ProtobufCMessage           *m;
    status                      st =
        message_from_row(&linera__restore__restore__descriptor, pb_slice(earlier->checkpoint),
                         "the checkpoint of a restore", r->d->a, &m);
    const table_restore_plan *plan = st_ok(st) ? (const table_restore_plan *)m : NULL;

    st_clear(st);
    if (plan == NULL || plan->schema_oid != r->plan->schema_oid)
        return false;
    if (plan->schema_oid != 0)
        return ddl_equal(plan->name, r->plan->name);
    for (size_t i = 0; i < plan->n_table_oids; i++)
        if (restore_find(r, plan->table_oids[i]) != NULL)
            return true;
    return false;
}

/* Covers only what a restore replaces. A new name, owner, grant or trigger survives the restore. */
static uint64_t hash_definition(struct heap *heap, const struct table_desc *now)
{
    SCOPED(arena) struct arena *a = arena_new(heap, NULL);
    SCOPED(buf) struct buf      stored = {.heap = heap};
    const struct table_desc    *t = copier_finished_table(a, now);
    struct table_desc           replaced = {.kind = t->kind,
                                            .name = "",
                                            .storage_id = t->storage_id,
                                            .column_count = t->column_count,
                                            .columns = t->columns,
                                            .index_count = t->index_count,
                                            .indexes = t->indexes,
                                            .constraint_count = t->constraint_count,
                                            .constraints = t->constraints,
                                            .replica_identity = t->replica_identity,
                                            .replica_index_oid = t->replica_index_oid,
                                            .cluster_index_oid = t->cluster_index_oid,
                                            .hierarchy = t->hierarchy};

    replaced.indexes = table_desc_copy(a, t, 0)->indexes;
    for (size_t i = 0; i < t->index_count; i++)
        replaced.indexes[i].versions = NULL; /* a verification may add to them at any time */
    rights_reset(&replaced, 0);
    object_encode(OBJECT_TABLE, t->oid, 1, &replaced, &stored);
    return hash_bytes(stored.data, stored.size, 0);
}

static status lock_members(const struct table_restore *r, enum table_lock_mode lock_mode)
{
    const struct table_desc *now;

    for (size_t i = 0; i < r->count; i++)
        TRY_RETURN(catalog_lock_by_oid(r->d->v, r->members[i].then->oid, lock_mode, &now));
    return STATUS_OK;
}

static status find_change(const struct table_restore *r, bool *has_changed)
{
    struct heap         *heap = arena_heap(r->d->a);
    struct table_history h;

    *has_changed = false;
    for (size_t i = 0; i < r->count && !*has_changed; i++) {
        TRY_RETURN(
            catalog_table_history(r->d->v, r->d->a, r->members[i].then->oid, r->plan->began, &h));
        for (size_t k = 1; k < h.count && !*has_changed; k++)
            *has_changed =
                h.versions[0] == NULL || h.versions[k] == NULL ||
                hash_definition(heap, h.versions[k]) != hash_definition(heap, h.versions[0]);
        TRY_RETURN(sql_maybe_yield(r->d->c));
    }
    return STATUS_OK;
}

status restore_guard_begin(struct table_restore *r, const job_record *job)
{
    struct txn_system *txns = catalog_view_txns(r->d->v);

    TRY_RETURN(job_supersede(r->d->c->env, txns, job, has_same_target, r));
    if (r->plan->schema_oid != 0)
        return STATUS_OK;
    TRY_RETURN(lock_members(r, TABLE_LOCK_READ));
    TRY_RETURN(hlc_now(txn_system_clock(txns), &r->plan->began));
    /* The read pushes later changes above that time, also those of a node whose clock is behind. */
    return find_change(r, &(bool){false});
}

status restore_guard_check(struct table_restore *r)
{
    bool has_changed;

    if (r->is_dry_run || r->plan->schema_oid != 0)
        return STATUS_OK;
    TRY_RETURN(lock_members(r, TABLE_LOCK_CHANGE));
    TRY_RETURN(find_change(r, &has_changed));
    if (!has_changed)
        return STATUS_OK;
    /* A PURGE has an error of its own. */
    TRY_RETURN(erasure_check_copy(catalog_view_txns(r->d->v), r->plan->old_storage_ids, r->count,
                                  r->plan->time));
    r->has_mismatch = true;
    return status_hint(
        status_new(
            ST_WRONG_STATE,
            "table \"%s\"%s was altered, truncated, dropped or restored after this restore began",
            r->members[0].now->name, r->count > 1 ? " or a table that is restored with it" : ""),
        "Run RESTORE TABLE again to undo that change too.");
}
