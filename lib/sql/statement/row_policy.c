/* The condition becomes a query without a table, whose parameters are the columns. */
#include "sql/statement/row_policy.h"

#include "base/sort.h"
#include "range/keys.h"
#include "sql/access/historical_access.h"
#include "sql/bind/rewrite/authorize.h"
#include "sql/bind/rewrite/policy.h"
#include "sql/bind/walk.h"
#include "sql/catalog/history/historical_view.h"
#include "sql/catalog/internal.h"
#include "sql/exec/exec.h"
#include "sql/statement/historical_read.h"
#include "sql/types/datetime/hlc_value.h"
#include "txn/versions.h"

struct row_policy {
    struct sql_context      *c;
    const struct table_desc *table;
    struct plan             *plan;
    bool                    *reads; /* by column number - 1 */
    size_t                   param_count;
    uint64_t                 fitting; /* 1 + the table's version that was last checked */
};

static bool make_param(struct expr **column, void *ctx)
{
    struct row_policy *p = ctx;
    int                number = (*column)->column.column;

    if (number < 1)
        return false;
    p->reads[number - 1] = true;
    p->param_count = MAX(p->param_count, (size_t)number);
    (*column)->kind = EXPR_PARAM;
    (*column)->param.number = number;
    return true;
}

status row_policy_new(struct sql_context *c, struct arena *a, const struct table_desc *t,
                      struct row_policy **out)
{
    struct row_policy *p;
    struct query      *q;

    *out = NULL;
    if (!policies_apply(c->catalog, c->user_oid, t))
        return STATUS_OK;
    p = ARENA_NEW(a, struct row_policy);
    *p =
        (struct row_policy){.c = c, .table = t, .reads = ARENA_ARRAY(a, bool, t->column_count + 1)};
    TRY_RETURN(bind_policy_node(c, a, NULL, "", t, &q));
    TRY_RETURN(query_authorize(c, a, q));
    TRY_RETURN(query_refusal(q));
    ASSERT(q->tables[0]->barrier_count == 0); /* the policies of one time */
    q->where = expr_copy_deep(a, q->tables[0]->visible);
    if (!expr_walk_columns(&q->where, make_param, p))
        return access_policies_mismatch(t);
    q->from = NULL;
    q->table_count = 0;
    TRY_RETURN(plan_query(c, a, q, &p->plan));
    *out = p;
    return STATUS_OK;
}

status row_policy_shows(struct row_policy *p, const struct catalog_view *past,
                        const struct table_desc *then, const struct table_row *row, bool *out)
{
    struct execution   *x;
    const struct batch *b;
    status              st;

    for (size_t i = 0; p->fitting != then->version + 1 && i < p->param_count; i++)
        if (p->reads[i])
            TRY_RETURN(access_check_policy_column(past, p->c->catalog, then, p->table, (int)i + 1));
    p->fitting = then->version + 1;
    TRY_RETURN(execution_open(p->c, p->plan, row->values, row->nulls, p->param_count, p->c->account,
                              false, &x));
    st = execution_next(x, 1, &b);
    execution_close(x);
    *out = st_ok(st);
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

/* ---- the policies of each time ---- */

struct past_policies {
    struct sql_context     *today;
    struct sql_context      then; /* reads with `read` */
    uint32_t                table;
    struct historical_read *read;
    /* `policy` is in `arena`. It serves all times that have the catalog of `planned`. */
    struct historical_read *planned;
    struct arena           *arena;
    struct row_policy      *policy;
};

/* The times at which the user's privileges may have changed. */
struct times {
    struct arena *a;
    hlc_ts       *items;
    size_t        count, capacity;
};

static void add_time(struct times *t, hlc_ts ts)
{
    ARENA_GROW(t->a, t->items, t->count, t->capacity);
    t->items[t->count++] = ts;
}

static status take_time(void *times, const struct kv_version *v)
{
    if (!v->is_base)
        add_time(times, v->ts);
    return arena_check(((struct times *)times)->a);
}

static slice descriptor_key(struct arena *a, enum object_kind kind, uint32_t oid)
{
    SCOPED(buf) struct buf key = {.heap = arena_heap(a)};

    catalog_key_descriptor(&key, kind, oid);
    return arena_copy(a, buf_slice(&key));
}

static status list_times(const struct past_policies *p, hlc_ts to, struct times *t)
{
    const struct {
        enum object_kind kind;
        uint32_t         first, last;
    } sources[] = {{OBJECT_TABLE, p->table, p->table},
                   {OBJECT_DATABASE, p->today->database_oid, p->today->database_oid},
                   {OBJECT_SCHEMA, 0, UINT32_MAX},
                   {OBJECT_ROLE, 0, UINT32_MAX}};

    add_time(t, p->read->ts);
    for (size_t i = 0; i < ARRAY_LEN(sources); i++) {
        struct kv_span span = {
            descriptor_key(t->a, sources[i].kind, sources[i].first),
            key_next(t->a, descriptor_key(t->a, sources[i].kind, sources[i].last))};

        TRY_RETURN(txn_scan_versions(p->read->txn, &span, 1, to, take_time, t));
    }
    return STATUS_OK;
}

static status move_to(struct past_policies *p, hlc_ts ts)
{
    struct historical_read *read;

    if (p->read != NULL && p->read->ts == ts)
        return STATUS_OK;
    TRY_RETURN(sql_maybe_yield(p->today));
    TRY_RETURN(historical_read_open(p->today, ts, &read));
    historical_read_unref(p->read);
    p->read = read;
    catalog_view_follow(read->view, p->today->catalog);
    p->then.catalog = read->view;
    p->then.txn = read->txn;
    return txn_begin_queries(read->txn);
}

static status check_times(struct past_policies *p, struct times *times, bool *has_policies)
{
    uint32_t user = p->today->user_oid;

    TRY_RETURN(sort_yielding(times->a, times->items, times->count, sizeof *times->items,
                             sort_compare_u64, NULL));
    for (size_t i = times->count; i-- > 0;) {
        const struct table_desc *t;

        TRY_RETURN(move_to(p, times->items[i]));
        if ((t = catalog_peek_table(p->read->view, p->table)) == NULL)
            continue;
        status st = access_check_past_table(p->read->view, p->today, t, false);

        if (!st_ok(st))
            return i + 1 == times->count ? st
                                         : status_hint(st, "Start at '%s' or later.",
                                                       hlc_to_text(times->a, times->items[i + 1]));
        *has_policies |= access_policies_applied(p->read->view, user, user, t);
    }
    return STATUS_OK;
}

status past_policies_open(struct sql_context *c, struct arena *a, uint32_t table, hlc_ts from,
                          hlc_ts to, struct past_policies **out)
{
    struct past_policies *p = ARENA_NEW(a, struct past_policies);
    struct times          times = {.a = a};
    bool                  has_policies = false;
    status                st;

    *out = NULL;
    if (access_is_superuser(c->catalog, c->user_oid))
        return STATUS_OK;
    *p = (struct past_policies){.today = c, .then = *c, .table = table};
    p->arena = arena_new(arena_heap(a), arena_account(a));
    st = move_to(p, from);
    if (st_ok(st))
        st = list_times(p, to, &times);
    if (st_ok(st))
        st = check_times(p, &times, &has_policies);
    if (st_ok(st) && has_policies)
        *out = p;
    else
        past_policies_close(p);
    return st;
}

static status show_then(struct past_policies *p, const struct table_row *row, bool *out)
{
    const struct table_desc *t = catalog_peek_table(p->read->view, p->table);

    if (p->planned == NULL || catalog_version(p->planned->view) != catalog_version(p->read->view)) {
        arena_reset(p->arena);
        historical_read_unref(p->planned);
        p->planned = NULL;
        TRY_RETURN(row_policy_new(&p->then, p->arena, t, &p->policy));
        p->planned = historical_read_ref(p->read);
    }
    *out = true;
    return p->policy != NULL ? row_policy_shows(p->policy, p->read->view, t, row, out) : STATUS_OK;
}

status past_policies_show(struct past_policies *p, hlc_ts ts, const struct table_row *row,
                          bool *out)
{
    TRY_RETURN(move_to(p, ts));
    bool   before = catalog_view_ignore_present(p->read->view, true);
    status st = show_then(p, row, out);

    (void)catalog_view_ignore_present(p->read->view, before);
    return st;
}

void past_policies_close(struct past_policies *p)
{
    if (p == NULL)
        return;
    arena_free(p->arena);
    historical_read_unref(p->planned);
    historical_read_unref(p->read);
}
