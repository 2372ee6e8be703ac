/* Each node estimates a group's size as its last measurement plus the node's own writes since. It
 * measures again before that estimate can drift far, and before it refuses anything. A group that
 * does not write costs nothing. */
#include <stdio.h>

#include "base/budget.h"
#include "base/format.h"
#include "range/keys.h"
#include "sql/catalog/search.h"
#include "sql/session/tenants/quota_internal.h"
#include "txn/usage.h"

enum {
    STEP_SHARE = 64, /* of the quota is written between two measurements */
    CURRENT_US = 1000 * 1000,
    PAUSE_PER_WORK = 20, /* between measurements that only look for other nodes' writes */
    HELD_PER_SIZE = 4,   /* a rewrite writes uncompressed what was measured compressed */
};

/* ---- measuring ---- */

status quota_measure_in(struct sql_server *server, struct catalog_view *v, uint32_t group,
                        uint64_t *size)
{
    SCOPED(arena) struct arena *a = arena_new(server->heap, NULL);
    struct group_contents       all = catalog_group_contents(v, a, group);

    *size = all.definition_size;
    for (size_t i = 0; i < all.table_count; i++) {
        TRY_RETURN(catalog_add_table_size(v, all.tables[i], size));
        if (env_yield_due(server->env))
            env_yield(server->env);
    }
    return STATUS_OK;
}

status quota_measure(struct sql_server *server, uint32_t group, uint64_t *size)
{
    struct catalog_view *v;

    TRY_RETURN(catalog_view_open_cached(server->catalog, &v));
    status st = quota_measure_in(server, v, group, size);

    catalog_view_close(v);
    return st;
}

static status measure(struct sql_server *server, const struct quota_charge *q)
{
    struct disk_usage *u = q->usage;
    uint64_t           began_us = env_mono_us(server->env), ended = u->ended, size;
    status             st;

    u->measuring++;
    st = quota_measure(server, q->group, &size);
    u->measuring--;
    if (st_ok(st) && began_us >= u->measured_us) {
        u->measured = size;
        u->ended_before = ended;
        u->measured_us = began_us;
        u->cost_us = env_mono_us(server->env) - began_us;
    }
    return st;
}

static uint64_t unmeasured(const struct disk_usage *u)
{
    uint64_t before = u->ended_before;

    return u->ended - before;
}

uint64_t quota_estimate(const struct quota_charge *q)
{
    return q->usage->measured + unmeasured(q->usage) + q->usage->pending;
}

static bool is_older(struct env *env, const struct disk_usage *u, uint64_t us)
{
    return u->measured_us == 0 || u->measured_us + us < env_mono_us(env);
}

status quota_refresh(struct sql_session *s, const struct quota_charge *q, uint64_t pause)
{
    return pause == 0 || is_older(s->server->env, q->usage, pause * q->usage->cost_us)
               ? measure(s->server, q)
               : STATUS_OK;
}

/* ---- refusing ---- */

static status refuse(struct sql_session *s, const struct quota_charge *q)
{
    SCOPED(buf) struct buf text = {.heap = s->heap};
    status st = budget_error(BUDGET_DISK_QUOTA, q->name, "disk quota of \"%s\" exceeded", q->name);

    buf_printf(&text, "The quota is ");
    format_size(&text, q->limit);
    buf_printf(&text, ". Stored data takes ");
    format_size(&text, q->usage->measured + unmeasured(q->usage));
    buf_printf(&text, ", and uncommitted writes ");
    format_size(&text, q->usage->pending + q->change.held);
    return status_hint(
        status_detail(st, "%s.", buf_cstr(&text)),
        "Commit a DELETE, TRUNCATE or DROP, or ask an administrator to raise linera.max_disk.");
}

static status require_fit(struct sql_session *s, const struct quota_charge *q, bool is_due,
                          bool has_slack)
{
    uint64_t limit = q->limit + (has_slack ? q->limit / SLACK_SHARE : 0);

    if (is_due || quota_estimate(q) > limit)
        TRY_RETURN(measure(s->server, q));
    return quota_estimate(q) > limit ? refuse(s, q) : STATUS_OK;
}

status quota_require_fit(struct sql_session *s, const struct quota_charge *q, bool has_slack)
{
    return require_fit(s, q, false, has_slack);
}

/* ---- charges ---- */

struct txn_quota *quota_of_session(struct sql_session *s)
{
    if (s->quota == NULL) {
        s->quota = heap_must_alloc(s->heap, 1, sizeof *s->quota);
        s->quota->statement = 1;
        umap_init(&s->quota->by_storage, s->heap);
    }
    return s->quota;
}

static struct quota_charge *add_charge(struct sql_session *s, const struct role_desc *group)
{
    struct role_usage   *u = usage_acquire(s->server, group->oid);
    struct quota_charge *q = heap_must_alloc(s->heap, 1, sizeof *q);

    u->has_quota = true;
    q->usage = &(u->root != NULL ? u->root : u)->disk;
    q->group = group->oid;
    snprintf(q->name, sizeof q->name, "%s", group->name);
    q->next = s->quota->charges;
    return s->quota->charges = q;
}

struct quota_charge *quota_find_charge(struct sql_session *s, const struct role_desc *group)
{
    uint64_t limit = group != NULL && s->group != 0 ? group_limit(group, SETTING_MAX_DISK) : 0;
    struct quota_charge *q = s->quota->charges;

    if (limit == 0)
        return NULL;
    while (q != NULL && q->group != group->oid)
        q = q->next;
    q = q != NULL ? q : add_charge(s, group);
    q->limit = limit;
    return q;
}

void quota_add(struct quota_charge *q, uint64_t size)
{
    q->size += size;
    q->statement_size += size;
    q->change.size += size;
    q->usage->pending += size;
    q->has_grown = true;
}

void quota_refund(struct quota_charge *q, uint64_t size)
{
    size = MIN(size, q->change.size);
    ASSERT(size <= q->statement_size);
    q->size -= size;
    q->statement_size -= size;
    q->change.size -= size;
    q->usage->pending -= size;
}

/* ---- writes ---- */

static struct storage_writes *writes_to(struct sql_session *s, uint64_t storage_id)
{
    struct txn_quota      *all = quota_of_session(s);
    struct storage_writes *w = umap_get(&all->by_storage, storage_id);

    if (w == NULL) {
        w = heap_must_alloc(s->heap, 1, sizeof *w);
        w->storage_id = storage_id;
        umap_put(&all->by_storage, storage_id, w);
    }
    return w;
}

static void add_fresh(struct txn_quota *all, struct storage_writes *w, uint64_t size)
{
    if (w->fresh == 0) {
        w->next_fresh = all->fresh;
        all->fresh = w;
    }
    w->fresh += size;
}

static void note_put(void *session, slice key, size_t size)
{
    struct sql_session *s = session;
    uint64_t            storage_id, key_id;

    if (!key_take_index(&key, &storage_id, &key_id))
        return;
    struct storage_writes *w = writes_to(s, storage_id);

    if (w->is_exempt && w->noted_in == s->quota->statement)
        return;
    w->total += size;
    add_fresh(s->quota, w, size);
}

void quota_watch_writes(struct sql_session *s)
{
    txn_on_put(s->txn, note_put, s);
}

/* A schema change may be replacing what an existing table stores, or may put the descriptor of a
 * storage later. Its end will tell. */
static void hold(struct sql_session *s, struct storage_writes *w, const struct table_desc *t,
                 uint64_t size)
{
    struct quota_charge *q = quota_find_charge(
        s, t != NULL ? catalog_payer_of_table(s->view, t)
                     : catalog_payer(s->view, s->context.database_oid, s->context.user_oid));

    if (w->held == 0) {
        w->next_held = s->quota->held;
        s->quota->held = w;
    }
    w->held += size;
    if (q != NULL) {
        q->change.held += size;
        q->has_grown = true;
    }
}

/* Nobody pays for a storage without a table, because it is history already. */
void quota_charge_writes(struct sql_session *s)
{
    struct txn_quota      *all = s->quota;
    struct storage_writes *w;
    struct quota_charge   *q;

    for (; all->schema_changes == 0 && (w = all->held) != NULL; w->held = 0) {
        all->held = w->next_held;
        add_fresh(all, w, w->held);
    }
    while ((w = all->fresh) != NULL) {
        uint64_t size = w->fresh;

        all->fresh = w->next_fresh;
        w->fresh = 0;
        const struct table_desc *t = catalog_table_of_storage(s->view, w->storage_id);

        if (all->schema_changes > 0 && (t == NULL || catalog_table_is_committed(s->view, t->oid)))
            hold(s, w, t, size);
        else if (t != NULL &&
                 (q = quota_find_charge(s, catalog_payer_of_table(s->view, t))) != NULL)
            quota_add(q, size);
    }
}

static bool computes_values(const struct table_desc *t)
{
    for (size_t i = 0; i < t->column_count; i++)
        if (t->columns[i].generated_stored)
            return true;
    for (size_t i = 0; i < t->constraint_count; i++)
        if (t->constraints[i].on_delete == FK_SET_DEFAULT)
            return true;
    return false;
}

/* Without routines and computed values, a DELETE and its referential actions add no data. Their
 * writes do not show that, because a write does not know the size of the version that it replaces. */
void quota_note_table(struct sql_context *c, const struct table_desc *t)
{
    struct sql_session *s = c->session;

    if (c->txn != s->txn || s->group == 0 || !s->is_deleting)
        return;
    struct storage_writes *w = writes_to(s, t->storage_id);

    w->is_exempt = (w->is_exempt || w->noted_in != s->quota->statement) && c->frame == NULL &&
                   t->trigger_count == 0 && !computes_values(t);
    w->noted_in = s->quota->statement;
}

/* ---- statements ---- */

static status check(struct sql_session *s, struct quota_charge *q)
{
    struct disk_usage *u = q->usage;
    bool               is_due =
        unmeasured(u) >= q->limit / STEP_SHARE * (1 + u->measuring) ||
        ((u->measuring == 0 || u->measured_us == 0) &&
         is_older(s->server->env, u, MAX(PAUSE_PER_WORK * u->cost_us, (uint64_t)CURRENT_US)));

    if (s->context.event != NULL && q->change.drops_table &&
        q->statement_size <= q->limit / SLACK_SHARE)
        return STATUS_OK; /* a trigger that logs the drop must not prevent it */
    if (s->quota->schema_changes == 0 || q->change.size > 0)
        TRY_RETURN(require_fit(s, q, is_due, s->is_deleting));
    else if (is_due)
        TRY_RETURN(measure(s->server, q));
    uint64_t measured = u->measured;

    return q->change.held / HELD_PER_SIZE > MAX(q->limit, measured) ? refuse(s, q) : STATUS_OK;
}

status quota_check(struct sql_context *c)
{
    struct sql_session *s = c->session;

    if (fiber_self(s->server->env) != s->fiber || s->quota == NULL || s->quota->is_settling)
        return STATUS_OK;
    quota_charge_writes(s);
    for (struct quota_charge *q = s->quota->charges; q != NULL; q = q->next) {
        if (!q->has_grown)
            continue;
        q->has_grown = false;
        TRY_RETURN(check(s, q));
    }
    return STATUS_OK;
}

void quota_end_statement(struct sql_session *s)
{
    quota_charge_writes(s);
    for (struct quota_charge *q = s->quota->charges; q != NULL; q = q->next) {
        q->has_grown = false;
        q->statement_size = 0;
        q->change = (struct change_charge){0};
    }
    s->quota->statement++;
}

void quota_undo_statement(struct sql_session *s)
{
    for (struct storage_writes *w; (w = s->quota->fresh) != NULL; w->fresh = 0)
        s->quota->fresh = w->next_fresh;
    for (struct quota_charge *q = s->quota->charges; q != NULL; q = q->next) {
        q->usage->pending -= q->statement_size;
        q->size -= q->statement_size;
    }
    quota_end_statement(s);
}

/* ---- transactions ---- */

/* Other nodes may have used the same free space meanwhile. */
status quota_check_commit(struct sql_session *s)
{
    quota_charge_writes(s);
    for (const struct quota_charge *q = s->quota->charges; q != NULL; q = q->next)
        if (q->size >= q->limit / STEP_SHARE)
            TRY_RETURN(require_fit(s, q, true, true));
    return STATUS_OK;
}

/* Writes that were rolled back count too, but only until the next measurement. */
void quota_end_transaction(struct sql_session *s)
{
    uint64_t storage_id;
    void    *writes;

    for (struct quota_charge *q; (q = s->quota->charges) != NULL; heap_free(q)) {
        q->usage->ended += q->size;
        q->usage->pending -= q->size;
        s->quota->charges = q->next;
        usage_release(s->server, q->group);
    }
    for (size_t at = 0; umap_next(&s->quota->by_storage, &at, &storage_id, &writes);)
        heap_free(writes);
    umap_deinit(&s->quota->by_storage);
    heap_free(s->quota);
    s->quota = NULL;
}
