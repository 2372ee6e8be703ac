/* Each range may have lost different commits. The descriptor decides what a table consists of, and
 * the rows decide what its indexes contain. A row changes only if it has lost a large value. */
#include "sql/ddl/salvage/recovery_table.h"

#include <inttypes.h>

#include "hlc/time_text.h"
#include "jobs/runner.h"
#include "range/keys.h"
#include "sql/catalog/cache/recovery.h"
#include "sql/catalog/history/journal.h"
#include "sql/copier/copier.h"
#include "sql/ddl/index.h"
#include "sql/ddl/online/online.h"
#include "sql/table/large_values.h"
#include "sql/table/table_check.h"
#include "sql/table/table_feed.h"
#include "txn/bulk/load.h"

/* A scan does not find a lost index that has no live entries. */
enum { KEY_IDS_SKIPPED = 32 };

struct table_repair {
    struct recovery_step *s;
    uint32_t              database_oid, oid;
    /* The table as the repair has found it. */
    const char           *name;
    uint64_t              storage_id; /* 0: it needs no repair */
    uint64_t              job;
    bool                  is_materialized;
    size_t                column_count;
    uint32_t             *index_oids; /* of the secondary indexes */
    size_t                index_count;
    /* What its storage contains. */
    uint64_t              key_id_max;
    bool                  has_lost_columns, has_large_values;
    uint64_t              rows_with_lost_values;
    hlc_ts                lost_rewrite_ts; /* of the commit that left it with fewer rows; 0: none */
    /* The index that is being checked. */
    uint32_t              index_oid;
    const char           *index_name;
    bool                  depends_on_session;
};

static void warn_about(struct table_repair *r, const char *text)
{
    catalog_restore_warn(&r->s->warnings, r->s->a,
                         arena_printf(r->s->a, "table \"%s\" (OID %u): %s", r->name, r->oid, text));
}

/* Takes `st`, and returns it only if a retry may succeed. */
static status warn_unless_transient(struct table_repair *r, const char *what, status st)
{
    if (st_ok(st) || job_error_is_transient(st))
        return st;
    /* The message may contain row values. */
    warn_about(r, arena_printf(r->s->a, "%s (SQLSTATE %s)", what, status_sqlstate(st)));
    st_clear(st);
    return STATUS_OK;
}

static status transact(struct table_repair *r, background_fn *fn)
{
    const struct background_options o = {.database_oid = r->database_oid,
                                         .isolation = TXN_READ_COMMITTED};

    return background_run(r->s->b, &o, fn, r);
}

/* ---- the descriptor, and retirements that contradict it ---- */

static bool uses_key_id(const struct table_desc *t, uint32_t key_id)
{
    for (size_t i = 0; i < t->index_count; i++)
        if (t->indexes[i].key_id == key_id)
            return true;
    return key_id == 0 || key_id == t->log_key_id;
}

static status cancel_retirements(struct table_repair *r, struct txn *txn,
                                 const struct table_desc *t)
{
    for (size_t i = 0; i < r->s->retired_count; i++) {
        struct history_retired retired = r->s->retired[i];

        if (retired.storage_id != t->storage_id)
            continue;
        r->key_id_max = MAX(r->key_id_max, (uint64_t)retired.key_id);
        if (uses_key_id(t, retired.key_id))
            TRY_RETURN(history_cancel_retirement(txn, retired));
    }
    return STATUS_OK;
}

static status read_descriptor(struct sql_context *c, UNUSED struct arena *a, void *arg)
{
    struct table_repair     *r = arg;
    const struct table_desc *t;
    bool                     is_old = false;

    r->storage_id = 0;
    TRY_RETURN(catalog_lock_by_oid(c->catalog, r->oid, TABLE_LOCK_READ, &t));
    if (t != NULL && !t->is_unpopulated)
        TRY_RETURN(catalog_storage_predates_loss(c->catalog, t, &is_old));
    if (!is_old)
        return STATUS_OK;
    r->name = arena_strdup(r->s->a, t->name);
    r->storage_id = t->storage_id;
    r->job = t->job;
    r->is_materialized = relation_is_materialized(t);
    r->column_count = t->column_count;
    r->index_oids = ARENA_ARRAY(r->s->a, uint32_t, t->index_count + 1);
    r->index_count = 0;
    for (size_t i = 1; i < t->index_count; i++)
        r->index_oids[r->index_count++] = t->indexes[i].oid;
    return cancel_retirements(r, c->txn, t);
}

/* ---- a schema change whose job was lost ---- */

static status retire_key_id(const struct ddl *d, const struct table_desc *t, uint32_t key_id)
{
    return history_retire(d->c->txn, &(struct history_retired){.storage_id = t->storage_id,
                                                               .key_id = key_id,
                                                               .table_oid = t->oid});
}

static status remove_unfinished(const struct ddl *d, const struct table_desc *before)
{
    const struct table_desc *finished = copier_finished_table(d->a, before);
    struct table_desc       *t = table_desc_copy(d->a, before, 0);

    t->columns = finished->columns;
    t->indexes = finished->indexes;
    t->index_count = finished->index_count;
    t->constraints = finished->constraints;
    t->constraint_count = finished->constraint_count;
    t->job = t->log_key_id = 0;
    t->is_being_copied = false;
    for (size_t i = 0; i < before->inbound_count; i++) {
        struct inbound_fk             in = before->inbound[i];
        const struct table_desc      *child = catalog_peek_table(d->v, in.table_oid);
        const struct constraint_desc *k =
            child != NULL ? table_constraint_by_oid(child, in.constraint_oid) : NULL;

        if (k == NULL || k->is_unfinished)
            draft_remove_inbound(t, in.constraint_oid);
    }
    for (size_t i = 1; i < before->index_count; i++)
        if (before->indexes[i].state != INDEX_PUBLIC)
            TRY_RETURN(table_wipe(d->c, before, i));
    if (before->log_key_id != 0)
        TRY_RETURN(retire_key_id(d, before, before->log_key_id));
    return catalog_put_table(d->v, t);
}

/* The job of a foreign key has two tables. */
static status undo_lost_job(struct sql_context *c, struct arena *a, void *arg)
{
    const struct table_repair *r = arg;
    const struct ddl           d = {.c = c, .a = a, .v = c->catalog, .text = ""};
    const struct table_desc  **all, *t;
    size_t                     count;

    catalog_view_act_for(d.v, r->job, false);
    TRY_RETURN(catalog_view_validate(d.v));
    TRY_RETURN(catalog_list_tables(d.v, a, &all, &count));
    for (size_t i = 0; i < count; i++) {
        if (all[i]->job != r->job)
            continue;
        TRY_RETURN(catalog_table_by_oid_for_change(d.v, all[i]->oid, &t));
        if (t != NULL && t->job == r->job)
            TRY_RETURN(remove_unfinished(&d, t));
    }
    return STATUS_OK;
}

/* A job from before the loss reverts itself, unless it is paused. */
static status settle_job(struct table_repair *r)
{
    const struct background *b = r->s->b;
    job_record              *j = NULL;
    status                   st = job_get(b->txns, r->job, r->s->a, &j);

    if (st_ok(st) && !job_has_ended(j)) {
        if (j->state == JOB_PAUSED && j->created_us < r->s->loss_us)
            TRY_RETURN(job_cancel_unless_ended(b->env, b->txns, j->id));
        return status_new(ST_OBJECT_IN_USE, "another job is changing the table");
    }
    if (!st_ok(st) && status_code(st) != ST_UNDEFINED_OBJECT)
        return st;
    st_clear(st);
    TRY_RETURN(transact(r, undo_lost_job));
    return transact(r, read_descriptor);
}

/* ---- columns and indexes that the descriptor has lost ---- */

static struct kv_span span_in(struct arena *a, uint64_t storage_id, uint32_t key_id)
{
    slice prefix = online_prefix(a, storage_id, key_id);

    return (struct kv_span){prefix, key_prefix_end(a, prefix)};
}

static struct kv_span span_of(const struct table_repair *r, uint32_t key_id)
{
    return span_in(r->s->a, r->storage_id, key_id);
}

static bool has_lost_keys(const struct table_repair *r, uint64_t storage_id)
{
    struct kv_span all = span_in(r->s->a, storage_id, 0), rest = all, part;

    return !lost_keys_take_part(&r->s->lost, &rest, &part) || !slice_eq(part.start, all.start) ||
           !slice_eq(part.end, all.end);
}

/* Each row begins with the number of columns that its writer knew. */
static status find_lost_columns(struct table_repair *r, struct sql_context *c, struct txn *t)
{
    struct kv_span     rows = span_of(r, 1);
    struct txn_cursor *cursor;
    slice              key, value;
    uint64_t           known;
    status             st = STATUS_OK;

    TRY_RETURN(txn_scan_open(t, &(struct txn_scan){.start = rows.start, .end = rows.end}, &cursor));
    while (!r->has_lost_columns || !r->has_large_values) {
        TRY(st, sql_maybe_yield(c), done);
        TRY(st, txn_cursor_next(cursor, &key, &value), done);
        r->has_lost_columns |= !row_column_count(value, &known) || known > r->column_count;
        r->has_large_values |= row_large_refs(value).size > 0;
    }
done:
    txn_cursor_close(cursor);
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

static status find_last_key_id(struct table_repair *r, struct txn *t)
{
    struct txn_scan    scan = {.start = span_of(r, 1).start,
                               .end = span_of(r, KEY_ID_LARGE_VALUES).start,
                               .reverse = true,
                               .limit_hint = 1};
    struct txn_cursor *cursor;
    slice              key, value;
    uint64_t           storage_id, key_id;
    status             st;

    TRY_RETURN(txn_scan_open(t, &scan, &cursor));
    st = txn_cursor_next(cursor, &key, &value);
    if (st_ok(st) && key_take_index(&key, &storage_id, &key_id))
        r->key_id_max = MAX(r->key_id_max, key_id);
    txn_cursor_close(cursor);
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

/* Takes no table lock, so that a table with an unavailable range can be dropped meanwhile. A fixed
 * timestamp is never uncertain. */
static status scan_storage(struct sql_context *c, UNUSED struct arena *a, void *arg)
{
    struct table_repair     *r = arg;
    const struct txn_options o = {
        .isolation = TXN_SNAPSHOT, .read_only = true, .as_of = txn_read_ts(c->txn)};
    struct kv_span values = span_of(r, KEY_ID_LARGE_VALUES);
    struct txn    *t;
    status         st;

    TRY_RETURN(txn_begin(r->s->b->txns, &o, &t));
    st = txn_span_has_rows(t, values.start, values.end, &r->has_large_values);
    if (st_ok(st))
        st = find_lost_columns(r, c, t);
    if (st_ok(st))
        st = find_last_key_id(r, t);
    txn_free(t);
    return st;
}

/* A value of an unknown type cannot be skipped, so no later column can follow a lost one. Such
 * storage stays unverified, and the next ADD COLUMN rewrites it. */
static status raise_key_ids(struct sql_context *c, struct arena *a, void *arg)
{
    const struct table_repair *r = arg;
    const struct table_desc   *before;
    struct table_desc         *t;

    catalog_let_writers_in(c->catalog, true);
    TRY_RETURN(catalog_lock_by_oid(c->catalog, r->oid, TABLE_LOCK_EXTEND, &before));
    if (before == NULL || before->storage_id != r->storage_id)
        return STATUS_OK;
    t = table_desc_copy(a, before, 0);
    t->next_key_id = MAX(t->next_key_id, (uint32_t)r->key_id_max + 1) + KEY_IDS_SKIPPED;
    TRY_RETURN(catalog_put_table(c->catalog, t));
    return r->has_lost_columns ? STATUS_OK
                               : catalog_write_verified(c->txn, r->storage_id, r->s->loss_us);
}

/* ---- a rewrite whose rows were lost ---- */

/* Counts the rows that `t` sees in a storage, up to `limit`. */
static status count_rows(struct sql_context *c, struct txn *t, struct kv_span rows, uint64_t limit,
                         uint64_t *out)
{
    struct txn_cursor *cursor;
    slice              key, value;
    status             st = STATUS_OK;

    TRY_RETURN(txn_scan_open(t, &(struct txn_scan){.start = rows.start, .end = rows.end}, &cursor));
    for (*out = 0; *out < limit; ++*out) {
        TRY(st, sql_maybe_yield(c), done);
        TRY(st, txn_cursor_next(cursor, &key, &value), done);
    }
done:
    txn_cursor_close(cursor);
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

/* Whether the storage `next` had fewer rows than `old` at the commit that replaced it. */
static status has_shrunk(const struct table_repair *r, struct sql_context *c,
                         const struct history_retired *old, uint64_t next, bool *out)
{
    const struct txn_options o = {.isolation = TXN_SNAPSHOT, .read_only = true, .as_of = old->ts};
    struct txn              *t;
    uint64_t                 before = 0, after = 0;
    status                   st;

    TRY_RETURN(txn_begin(r->s->b->txns, &o, &t));
    st = count_rows(c, t, span_in(r->s->a, next, 1), UINT64_MAX, &after);
    if (st_ok(st))
        st = count_rows(c, t, span_in(r->s->a, old->storage_id, 1), after + 1, &before);
    txn_free(t);
    *out = before > after;
    return st;
}

/* The table's last storage that was retired before `ts` and can still be read, or NULL. */
static const struct history_retired *storage_before(const struct table_repair *r, hlc_ts ts)
{
    const struct history_retired *last = NULL;

    for (size_t i = 0; i < r->s->retired_count; i++) {
        const struct history_retired *x = &r->s->retired[i];

        if (x->table_oid == r->oid && x->key_id == 0 && x->storage_id != r->storage_id &&
            x->ts < ts && (last == NULL || x->ts > last->ts))
            last = x;
    }
    return last != NULL && history_kept_until(r->s->b->txns, last) != 0 &&
                   !has_lost_keys(r, last->storage_id)
               ? last
               : NULL;
}

struct commit_search {
    struct catalog_view *v;
    hlc_ts               ts;
    bool                 has_truncate, has_other;
};

static status note_command(void *search, struct journal_entry e)
{
    enum { COMMIT_DELAY_MAX_US = 60 * 1000 * 1000 };
    struct commit_search *s = search;
    uint64_t              at_us = hlc_wall_us(s->ts);
    hlc_ts                committed;
    status                st;

    if (e.record->committed_us + COMMIT_DELAY_MAX_US < at_us)
        return STATUS_NO_DATA;
    if (e.record->committed_us > at_us + COMMIT_DELAY_MAX_US)
        return STATUS_OK;
    st = journal_lock(s->v, e.position, &committed);
    if (!st_ok(st) || committed != s->ts)
        return st == STATUS_NO_DATA ? STATUS_OK : st;
    if (slice_starts_with(slice_cstr(e.record->command), SLICE_LIT("TRUNCATE")))
        s->has_truncate = true;
    else
        s->has_other = true;
    return STATUS_OK;
}

/* Whether the only schema change that committed at `ts` was TRUNCATE. */
static status was_truncated(const struct table_repair *r, struct sql_context *c, hlc_ts ts,
                            bool *out)
{
    struct commit_search s = {.v = c->catalog, .ts = ts};

    TRY_RETURN(journal_scan(r->s->b->env, r->s->b->txns, 0, note_command, &s));
    *out = s.has_truncate && !s.has_other;
    return STATUS_OK;
}

/* The catalog may have kept a rewrite whose rows were lost. The old storage then still has them. */
static status find_lost_rewrite(struct sql_context *c, UNUSED struct arena *a, void *arg)
{
    struct table_repair          *r = arg;
    const struct history_retired *old = storage_before(r, txn_read_ts(c->txn));
    bool                          is_lost = false, is_intended = false;

    for (uint64_t next = r->storage_id; old != NULL; old = storage_before(r, old->ts)) {
        TRY_RETURN(has_shrunk(r, c, old, next, &is_lost));
        if (is_lost)
            break;
        next = old->storage_id;
    }
    if (is_lost)
        TRY_RETURN(was_truncated(r, c, old->ts, &is_intended));
    r->lost_rewrite_ts = is_lost && !is_intended ? old->ts : 0;
    return STATUS_OK;
}

static status close_table(struct sql_context *c, struct arena *a, void *arg)
{
    const struct table_repair *r = arg;
    const struct table_desc   *before;
    struct table_desc         *t;

    TRY_RETURN(catalog_table_by_oid_for_change(c->catalog, r->oid, &before));
    if (before == NULL || before->storage_id != r->storage_id)
        return STATUS_OK;
    t = table_desc_copy(a, before, 0);
    t->is_unpopulated = true;
    return catalog_put_table(c->catalog, t);
}

/* A restore would also undo the later writes, so the operator must decide. */
static status close_if_rewrite_is_lost(struct table_repair *r)
{
    TRY_RETURN(transact(r, find_lost_rewrite));
    if (r->lost_rewrite_ts == 0)
        return STATUS_OK;
    TRY_RETURN(transact(r, close_table));
    warn_about(
        r,
        r->is_materialized
            ? "it was left with fewer rows, so it refuses queries; run REFRESH MATERIALIZED VIEW"
            : arena_printf(r->s->a,
                           "a rewrite left it with fewer rows, so it refuses queries; to get the "
                           "earlier rows, run RESTORE TABLE ... TO SYSTEM TIME '%s'",
                           hlc_to_text(r->s->a, r->lost_rewrite_ts - 1)));
    return STATUS_OK;
}

/* ---- large values ---- */

static status repair_large_values(struct sql_context *c, struct arena *a, void *arg)
{
    struct table_repair       *r = arg;
    const struct table_desc   *t;
    const struct table_layout *layout;
    struct table              *table;
    status                     st;

    r->rows_with_lost_values = 0;
    TRY_RETURN(catalog_lock_by_oid(c->catalog, r->oid, TABLE_LOCK_WRITE, &t));
    if (t == NULL || t->storage_id != r->storage_id)
        return STATUS_OK;
    TRY_RETURN(table_layout_new(c, a, t, &layout));
    TRY_RETURN(table_open(c, a, layout, &table));
    st = table_repair_large_values(table, &r->rows_with_lost_values);
    table_close(table);
    return st;
}

/* ---- indexes ---- */

static status rebuild_index(struct sql_context *c, struct arena *a, void *arg)
{
    const struct table_repair *r = arg;
    const struct ddl           d = {.c = c, .a = a, .v = c->catalog, .text = ""};
    const struct table_desc   *t;
    struct actor               system;
    size_t                     position;
    status                     st;

    TRY_RETURN(catalog_table_by_oid_for_change(d.v, r->oid, &t));
    if (t == NULL || (position = table_index_position(t, r->index_oid)) == t->index_count)
        return STATUS_OK;
    system = ddl_act_for(&d, t);
    st = index_rebuild(&d, table_desc_copy(a, t, 0), position);
    ddl_act_again(&d, system);
    return st;
}

/* Sets r->index_name if r->index_oid, or with 0 any index, differs from the rows. */
static status compare_index(struct table_repair *r)
{
    const struct background    *b = r->s->b;
    SCOPED(arena) struct arena *a = arena_new(env_heap(b->env), NULL);
    struct table_check         *check = ARENA_NEW(a, struct table_check);

    *check = (struct table_check){.env = b->env,
                                  .catalog = b->catalog,
                                  .txns = b->txns,
                                  .routines = b->routines,
                                  .database_oid = r->database_oid,
                                  .table_oid = r->oid,
                                  .index_oid = r->index_oid};
    r->index_name = NULL;
    TRY_RETURN(table_check(a, check));
    r->depends_on_session = check->reads_settings || check->lacks_context;
    for (size_t i = 0; i < check->difference_count; i++) {
        if (check->differences[i].problem == INDEX_ROW_DAMAGED)
            return status_new(ST_CORRUPT, "a row is damaged");
        r->index_name = arena_strdup(r->s->a, check->differences[i].index);
    }
    return STATUS_OK;
}

static status repair_index(struct table_repair *r)
{
    status st;

    TRY_RETURN(compare_index(r));
    if (r->index_name == NULL)
        return STATUS_OK;
    if (r->depends_on_session) {
        warn_about(r, arena_printf(r->s->a,
                                   "index \"%s\" differs from the rows, or needs other settings; "
                                   "run REINDEX with the time zone and search path of its writers",
                                   r->index_name));
        return STATUS_OK;
    }
    st = transact(r, rebuild_index);
    if (st_ok(st))
        warn_about(r, arena_printf(r->s->a, "index \"%s\" differed from the rows, and was rebuilt",
                                   r->index_name));
    return warn_unless_transient(
        r,
        arena_printf(r->s->a, "index \"%s\" differs from the rows; correct them and run REINDEX",
                     r->index_name),
        st);
}

/* ---- the whole table ---- */

static status repair_storage(struct table_repair *r)
{
    if (has_lost_keys(r, r->storage_id)) {
        warn_about(r, "some of its keys are lost; drop it, and restore it from a backup");
        return STATUS_OK;
    }
    TRY_RETURN(transact(r, scan_storage));
    TRY_RETURN(transact(r, raise_key_ids));
    TRY_RETURN(close_if_rewrite_is_lost(r));
    if (r->lost_rewrite_ts != 0)
        return STATUS_OK;
    if (r->has_large_values)
        TRY_RETURN(transact(r, repair_large_values));
    if (r->rows_with_lost_values > 0)
        warn_about(r, arena_printf(r->s->a,
                                   "in %" PRIu64 " rows, a large value was replaced by that of "
                                   "another commit, or by null",
                                   r->rows_with_lost_values));
    TRY_RETURN(compare_index(r)); /* usually all indexes are right, and one scan shows that */
    for (size_t i = 0, count = r->index_name != NULL ? r->index_count : 0; i < count; i++) {
        r->index_oid = r->index_oids[i];
        TRY_RETURN(repair_index(r));
    }
    if (r->has_lost_columns)
        warn_about(r, "its rows have values of a column that was lost");
    return STATUS_OK;
}

status recovery_check_rewrite(struct recovery_step *s, uint32_t database_oid, uint32_t oid)
{
    struct table_repair r = {.s = s, .database_oid = database_oid, .oid = oid, .name = ""};
    status              st;

    if (storage_before(&r, HLC_TS_MAX) == NULL)
        return STATUS_OK;
    st = transact(&r, read_descriptor);
    if (st_ok(st) && r.storage_id != 0 && !has_lost_keys(&r, r.storage_id))
        st = close_if_rewrite_is_lost(&r);
    if (!st_ok(st) && status_code(st) != ST_OBJECT_IN_USE && job_error_is_transient(st))
        return st;
    st_clear(st);
    return STATUS_OK;
}

status recovery_repair_table(struct recovery_step *s, uint32_t database_oid, uint32_t oid)
{
    struct table_repair r = {.s = s, .database_oid = database_oid, .oid = oid, .name = ""};
    status              st = transact(&r, read_descriptor);

    if (st_ok(st) && r.storage_id != 0 && r.job != 0)
        st = settle_job(&r);
    if (st_ok(st) && r.storage_id != 0)
        st = repair_storage(&r);
    if (status_code(st) == ST_OBJECT_IN_USE)
        return st;
    if (status_code(st) != ST_UNDEFINED_DATABASE)
        return warn_unless_transient(&r, "could not be checked; run linera-admin range check", st);
    st_clear(st); /* it was dropped meanwhile */
    return STATUS_OK;
}
