/* A schema change is charged when it ends: for its writes, and for the differences between its
 * descriptors. What it releases is set against that, so a change that adds nothing always fits. */
#include "range/keys.h"
#include "sql/catalog/change.h"
#include "sql/catalog/named/types.h"
#include "sql/ddl/ddl.h"
#include "sql/session/tenants/quota_internal.h"

enum {
    PAUSE_PER_WORK = 4,
    SMALL_GROWTH_MAX = 256, /* of a descriptor: enough for a password, a name or a REVOKE */
    ROW_ID_SIZE = 16,
    NEARLY_FULL_SHARE = 8, /* of the quota is free, or less */
};

struct schema_change {
    struct sql_session *s;
    struct arena       *a;
    struct paid_change *all;
    size_t              count;
};

/* ---- charging ---- */

static void charge_descriptor(struct quota_charge *from, struct quota_charge *to,
                              const struct paid_change *x)
{
    bool is_small = from == to && x->after.stored_size <= x->before.stored_size + SMALL_GROWTH_MAX;

    if (is_small && x->after.size > x->before.size) {
        to->change.small_growth += x->after.size - x->before.size;
        return;
    }
    if (from != NULL)
        from->change.freed += x->before.size;
    if (from != NULL && x->before.table != NULL && x->after.table == NULL)
        from->change.drops_table = true;
    if (to != NULL)
        quota_add(to, x->after.size);
}

static status charge_change(struct sql_session *s, const struct paid_change *x)
{
    struct quota_charge     *from = quota_find_charge(s, x->before.payer);
    struct quota_charge     *to = quota_find_charge(s, x->after.payer);
    const struct table_desc *t = x->after.table;
    uint64_t                 size = 0;

    if (from != NULL || to != NULL)
        charge_descriptor(from, to, x);
    if (to == NULL)
        return STATUS_OK;
    to->change.needs_recount |= x->brings_contents;
    if (!x->brings_rows)
        return STATUS_OK;
    const struct storage_writes *own = umap_get(&s->quota->by_storage, t->storage_id);

    if (own != NULL && x->before.table != NULL && x->before.table->storage_id == t->storage_id)
        size = own->total; /* these were charged to the former payer */
    TRY_RETURN(catalog_add_table_size(s->view, t, &size));
    quota_add(to, size);
    return STATUS_OK;
}

static status recount(struct sql_session *s, struct quota_charge *q)
{
    uint64_t size;

    TRY_RETURN(quota_refresh(s, q, 0));
    TRY_RETURN(quota_measure_in(s->server, s->view, q->group, &size));
    quota_add(q, size - MIN(size, q->usage->measured + q->size));
    return STATUS_OK;
}

/* ---- refunding ---- */

static bool keeps_index(const struct paid_change *x, uint32_t key_id)
{
    const struct table_desc *t = x->after.table;

    for (size_t i = 0; t != NULL && i < t->index_count; i++)
        if (t->indexes[i].key_id == key_id)
            return t->storage_id == x->before.table->storage_id;
    return false;
}

/* Estimates are of compressed data, and so cannot be compared with writes. Read the entries. Rows
 * that lose their primary key get row ids instead, which is no reason to refuse that. */
static status refund_index(const struct schema_change *c, struct quota_charge *q,
                           const struct paid_change *x, uint32_t key_id)
{
    SCOPED(buf) struct buf prefix = {.heap = c->s->heap};
    bool                   gains_row_ids =
        x->after.table != NULL && x->after.table->has_row_id && !x->before.table->has_row_id;
    struct txn_cursor *cursor;
    slice              key, value;
    status             st = STATUS_OK;

    key_append_index(&prefix, x->before.table->storage_id, key_id);
    TRY_RETURN(txn_scan_open(c->s->txn,
                             &(struct txn_scan){buf_slice(&prefix),
                                                key_prefix_end(c->a, buf_slice(&prefix)),
                                                .is_current = true},
                             &cursor));
    while (q->change.size > 0 && st_ok(st) && st_ok(st = txn_cursor_next(cursor, &key, &value))) {
        quota_refund(q, key.size + value.size + (gains_row_ids ? ROW_ID_SIZE : 0));
        st = sql_maybe_yield(&c->s->context);
    }
    txn_cursor_close(cursor);
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

static status refund_released(const struct schema_change *c, struct quota_charge *q)
{
    for (const struct paid_change *x = c->all; x < c->all + c->count; x++) {
        const struct table_desc *t = x->before.table;

        if (t == NULL || x->before.payer == NULL || x->before.payer->oid != q->group)
            continue;
        for (size_t i = 0; q->change.size > 0 && i < t->index_count; i++)
            if (!keeps_index(x, t->indexes[i].key_id))
                TRY_RETURN(refund_index(c, q, x, t->indexes[i].key_id));
        if (q->change.size > 0 && t->index_count > 0 && !keeps_index(x, t->indexes[0].key_id))
            TRY_RETURN(refund_index(c, q, x, KEY_ID_LARGE_VALUES));
    }
    return STATUS_OK;
}

/* ---- checking ---- */

/* A full group can still revoke a privilege or change a password, until its definitions take much
 * of its quota. */
static status check_small_growth(const struct schema_change *c, struct quota_charge *q)
{
    uint64_t slack = q->limit / SLACK_SHARE;

    if (quota_estimate(q) + q->change.small_growth > q->limit + slack &&
        catalog_group_contents(c->s->view, c->a, q->group).definition_size <= slack)
        return STATUS_OK;
    quota_add(q, q->change.small_growth);
    return quota_require_fit(c->s, q, true);
}

/* An earlier schema change may have added data without writing it here, as a job. So measure. */
static status check_change(const struct schema_change *c, struct quota_charge *q)
{
    quota_refund(q, q->change.freed);
    if (q->change.needs_recount)
        TRY_RETURN(recount(c->s, q));
    if (q->change.size == 0 && q->change.small_growth == 0 && !q->change.starts_job)
        return STATUS_OK;
    TRY_RETURN(quota_refresh(c->s, q, PAUSE_PER_WORK));
    if (quota_estimate(q) > q->limit)
        TRY_RETURN(refund_released(c, q));
    if (q->change.size > 0 || q->change.starts_job)
        TRY_RETURN(quota_require_fit(c->s, q, false));
    return q->change.small_growth > 0 ? check_small_growth(c, q) : STATUS_OK;
}

static status settle(struct schema_change *c, size_t mark, uint32_t job_table)
{
    struct sql_session      *s = c->s;
    const struct table_desc *t = catalog_peek_table(s->view, job_table);
    struct quota_charge     *of_job =
        t != NULL ? quota_find_charge(s, catalog_payer_of_table(s->view, t)) : NULL;

    if (of_job != NULL)
        of_job->change.starts_job = true;
    c->all = catalog_paid_changes(s->view, c->a, mark, &c->count);
    for (size_t i = 0; i < c->count; i++) {
        TRY_RETURN(charge_change(s, &c->all[i]));
        TRY_RETURN(sql_maybe_yield(&s->context));
    }
    for (struct quota_charge *q = s->quota->charges; q != NULL; q = q->next)
        TRY_RETURN(check_change(c, q));
    return STATUS_OK;
}

size_t quota_begin_schema_change(struct sql_session *s)
{
    struct txn_quota *all = quota_of_session(s);

    quota_charge_writes(s);
    if (all->schema_changes++ == 0)
        for (struct quota_charge *q = all->charges; q != NULL; q = q->next)
            q->change = (struct change_charge){0};
    return catalog_change_mark(s->view);
}

/* The outermost schema change pays for those that it contains. No other check runs meanwhile. */
static status end(struct schema_change *c, size_t mark, uint32_t job_table, status result)
{
    struct txn_quota *all = c->s->quota;

    ASSERT(all->schema_changes > 0);
    if (--all->schema_changes > 0)
        return result;
    quota_charge_writes(c->s);
    all->is_settling = true;
    if (st_ok(result))
        result = settle(c, mark, job_table);
    all->is_settling = false;
    for (struct quota_charge *q = all->charges; q != NULL; q = q->next) {
        q->has_grown = false;
        q->change.held = 0;
    }
    return result;
}

/* ---- dropped columns ---- */

static bool loses_column(const struct paid_change *x)
{
    const struct table_desc *before = x->before.table, *after = x->after.table;

    if (before == NULL || after == NULL || before->storage_id != after->storage_id)
        return false;
    for (size_t i = 0; i < MIN(before->column_count, after->column_count); i++)
        if (after->columns[i].dropped && !before->columns[i].dropped)
            return true;
    return false;
}

/* Whether the error would also have failed a statement that rewrites nothing, or reports damage. */
static bool fails_statement(status st)
{
    static const char classes[][3] = {"08", "40", "57", "58", "XX"};

    for (size_t i = 0; i < ARRAY_LEN(classes); i++)
        if (strncmp(status_sqlstate(st), classes[i], 2) == 0)
            return true;
    return false;
}

/* Rows keep the values of a dropped column until they are rewritten, and a full group cannot update
 * them. So rewrite them for it. The column is also dropped if that fails: the copy may not fit, the
 * session may be using the table, and the function of an index may raise any error. */
static status reclaim_columns(struct sql_session *s, struct arena *a, struct quota_charge *q,
                              const struct table_desc *t)
{
    txn_savepoint_id savepoint;

    TRY_RETURN(quota_refresh(s, q, 0));
    if (quota_estimate(q) < q->limit - q->limit / NEARLY_FULL_SHARE)
        return STATUS_OK;
    TRY_RETURN(txn_savepoint(s->txn, &savepoint));
    size_t mark = quota_begin_schema_change(s);
    status st = end(&(struct schema_change){.s = s, .a = a}, mark, 0,
                    ddl_remove_dropped_values(&s->context, a, t->oid));

    if (!st_ok(st) && !fails_statement(st)) {
        st_clear(st);
        quota_refund(q, UINT64_MAX);
        st = txn_rollback_to(s->txn, savepoint);
    }
    TRY_RETURN(st);
    return txn_release(s->txn, savepoint);
}

status quota_end_schema_change(struct sql_session *s, size_t mark, const struct ddl_result *r,
                               status result)
{
    struct schema_change c = {.s = s, .a = s->scratch};
    struct quota_charge *q;

    TRY_RETURN(end(&c, mark, r->table_grown_by_job, result));
    for (const struct paid_change *x = c.all; x != NULL && x < c.all + c.count; x++)
        if (loses_column(x) && (q = quota_find_charge(s, x->after.payer)) != NULL)
            TRY_RETURN(reclaim_columns(s, c.a, q, x->after.table));
    return STATUS_OK;
}
