#include "sql/statement/prepared.h"

#include "base/assert.h"
#include "base/hmap.h"
#include "env/env.h"
#include "env/spans.h"
#include "sql/bind/current_of.h"
#include "sql/bind/routines/bind_routine.h"
#include "sql/bind/routines/variables.h"
#include "sql/catalog/catalog.h"
#include "sql/catalog/history/historical_view.h"
#include "sql/facts.h"
#include "sql/catalog/named/types.h"
#include "sql/catalog/statistics.h"
#include "sql/exec/exec.h"
#include "sql/exec/pipelined_insert.h"
#include "sql/knobs.h"
#include "sql/plan/cost/relation_rows.h"
#include "sql/statement/cacheability.h"
#include "sql/statement/shared_plans.h"
#include "sql/statement/statement_stats.h"
#include "txn/txn.h"

struct prepared *prepared_new(struct sql_context *c, const char *name)
{
    struct heap     *heap = c->env != NULL ? env_heap(c->env) : NULL;
    size_t           name_size = strlen(name) + 1;
    struct prepared *p = heap_must_alloc(heap, 1, sizeof *p + name_size);

    p->references = 1;
    p->prepared_us = c->statement_start_us;
    p->arena = arena_new(heap, c->account);
    p->name = memcpy(p + 1, name, name_size);
    mem_account_charge(c->account, sizeof *p + name_size);
    return p;
}

void planned_unref(struct planned *p)
{
    if (p != NULL && --p->references == 0)
        arena_free(p->arena); /* which contains `p` itself */
}

static void forget_others(struct prepared *p)
{
    while (p->other_count > 0)
        planned_unref(p->others[--p->other_count]);
}

void prepared_unref(struct prepared *p)
{
    if (p == NULL || --p->references > 0)
        return;
    planned_unref(p->planned);
    planned_unref(p->bound);
    forget_others(p);
    statement_entry_unref(p->entry);
    shared_statement_unref(p->shared);
    mem_account_release(arena_account(p->arena), sizeof *p + strlen(p->name) + 1);
    arena_free(p->arena);
    heap_free(p);
}

bool planned_depends_on_values(const struct planned *p)
{
    return p->assumptions.count > 0 || plan_depends_on_values(p->plan);
}

const struct result_column *planned_columns(const struct planned *p, size_t *count)
{
    const struct result_column *columns = plan_result_columns(p->plan, count);

    if (p->key_count > 0)
        *count = p->keys[0].first;
    return columns;
}

status prepared_parse(struct sql_context *c, struct prepared *p, slice text)
{
    struct parse_result parsed;

    p->text = arena_copy(p->arena, text);
    TRY_RETURN(parse_statements_in(c, p->arena, p->text, &parsed));
    if (parsed.count > 1)
        return status_new(ST_SYNTAX_ERROR,
                          "cannot insert multiple commands into a prepared statement");
    p->node = parsed.count == 1 ? parsed.statements[0].node : NULL;
    return STATUS_OK;
}

void prepared_set_param_types(struct prepared *p, const uint32_t *types, size_t count)
{
    p->param_count = count;
    p->param_types = ARENA_ARRAY(p->arena, uint32_t, count + 1);
    if (count > 0)
        memcpy(p->param_types, types, count * sizeof *types);
}

/* ---- planning ---- */

static void list_tables(struct planned *planned)
{
    const struct query_access *access = planned->query->access;

    planned->table_oids = ARENA_ARRAY(planned->arena, uint32_t, access->count);
    planned->table_is_written = ARENA_ARRAY(planned->arena, bool, access->count);
    for (size_t i = 0; i < access->count; i++) {
        size_t at = 0;

        while (at < planned->table_count && planned->table_oids[at] != access->relations[i].oid)
            at++;
        if (at == planned->table_count)
            planned->table_oids[planned->table_count++] = access->relations[i].oid;
        planned->table_is_written[at] |= access->relations[i].is_written;
    }
}

static status bind_into(struct sql_context *c, struct prepared *p, struct planned *planned)
{
    struct arena      *a = planned->arena;
    struct bind_params params = {.count = p->param_count,
                                 .fixed = p->forbids_params,
                                 .are_literals = p->is_shape,
                                 .ignores_rules = p->ignores_rules,
                                 .row_spools = p->row_spools};
    struct query      *q;

    if (p->literals.arena != NULL) {
        p->literals.next = 0;
        params.literals = &p->literals;
    }
    params.types = ARENA_ARRAY(a, uint32_t, p->param_count + 1);
    for (size_t i = 0; i < p->param_count; i++) {
        struct type_place place;

        params.types[i] = p->param_types[i];
        if (type_oid_is_user(params.types[i]) &&
            !catalog_type_place(c->catalog, params.types[i], &place))
            return status_new(ST_UNDEFINED_OBJECT, "type with OID %u does not exist",
                              params.types[i]);
    }
    if (p->variables != NULL) {
        planned->variables = params.variables = ARENA_NEW(a, struct bind_variables);
        *params.variables = *p->variables;
    }
    TRY_RETURN(bind_statement(c, a, p->node, p->text.data, &params, &q));
    if (q->param_count > 0 && p->variables == NULL)
        prepared_set_param_types(p, q->param_types, q->param_count);
    TRY_RETURN(inline_sets(c, a, q));
    planned->query = q;
    planned->past_rows = params.past_rows;
    /* Authorizing and planning may yield. Any catalog change from here on makes the plan stale. */
    planned->version = catalog_version(c->catalog);
    planned->settings = c->settings.generation;
    planned->role = c->user_oid;
    planned->row_security = c->settings.row_security;
    TRY_RETURN(query_authorize(c, a, q));
    list_tables(planned);
    planned->wants_keys = p->wants_keys;
    if (p->wants_keys)
        planned->keys = query_add_cursor_keys(q, &planned->key_count);
    return STATUS_OK;
}

/* Binding and planning may run a function, which binds its own statements. Returns the argument for
 * end_input_watch(). */
static bool begin_input_watch(struct sql_context *c)
{
    bool outer = c->has_unstable_input;

    c->has_unstable_input = false;
    return outer;
}

static void end_input_watch(struct sql_context *c, struct planned *planned, bool outer)
{
    planned->has_unstable_literal |= c->has_unstable_input;
    c->has_unstable_input |= outer;
}

status prepared_admit(struct sql_context *c, const struct prepared *p,
                      const struct planned *planned)
{
    return c->facts != NULL && c->facts->admit != NULL ? c->facts->admit(c, p, planned) : STATUS_OK;
}

status prepared_bind(struct sql_context *c, struct prepared *p)
{
    struct arena     *a;
    struct planned   *planned;
    struct span_timer timer;
    bool              outer;
    status            st;

    ASSERT(p->bound == NULL);
    if (p->syntax.tree == 0)
        p->syntax = syntax_shape_of(p->node);
    TRY_RETURN(prepared_admit(c, p, NULL));
    TRY_RETURN(txn_begin_queries(c->txn));
    a = arena_new(arena_heap(p->arena), c->account);
    planned = ARENA_NEW(a, struct planned);
    *planned = (struct planned){.references = 1, .arena = a};
    c->queried = true;
    planned_unref(p->planned);
    p->planned = NULL;
    p->plan_used = false;
    span_begin(c->env, &timer, SPAN_BIND);
    outer = begin_input_watch(c);
    st = span_end_with(c->env, &timer, bind_into(c, p, planned));
    end_input_watch(c, planned, outer);
    if (st_ok(st))
        p->bound = planned;
    else
        planned_unref(planned);
    return st;
}

/* INSERT, UPDATE and DELETE return rows when they have RETURNING; a SELECT does, even of no
 * columns. */
static bool returns_rows(const struct prepared *p)
{
    size_t count;

    planned_columns(p->planned, &count);
    return count > 0 || p->node->node_case == PG_QUERY__NODE__NODE_SELECT_STMT;
}

/* Automatic ANALYZE cannot help a transaction that fills a table and searches it in turns. */
static void note_table_sizes(struct sql_context *c, struct planned *p)
{
    enum { GROWTH_FACTOR = 4 };

    if (p->table_count == 0 || plan_inserts_one_row(p->plan))
        return;
    p->growth_max = ARENA_ARRAY(p->arena, double, p->table_count);
    for (size_t i = 0; i < p->table_count; i++)
        p->growth_max[i] = catalog_growth(c->catalog, p->table_oids[i]) +
                           (GROWTH_FACTOR - 1) * table_rows(c->catalog, p->table_oids[i]) +
                           (double)KNOB(REPLAN_GROWTH_ROWS);
}

status prepared_plan(struct sql_context *c, struct prepared *p, const struct plan_values *values)
{
    struct planned   *planned;
    struct span_timer timer;
    bool              outer;
    status            st;

    if (p->bound == NULL)
        TRY_RETURN(prepared_bind(c, p));
    planned = p->bound;
    p->bound = NULL;
    span_begin(c->env, &timer, SPAN_PLAN);
    outer = begin_input_watch(c);
    if (UNLIKELY(c->result_cache != NULL) && c->frame == NULL)
        planned->cacheability = cacheability_of(planned);
    customize_query(c, planned->arena, planned->query, values, &planned->assumptions);
    st = plan_query_for(c, planned->arena, planned->query, values, &planned->plan);
    end_input_watch(c, planned, outer);
    span_end(c->env, &timer, !st_ok(st));
    if (!st_ok(st)) {
        planned_unref(planned);
        return st;
    }
    note_table_sizes(c, planned);
    planned->shape = plan_shape_of(planned->plan, p->syntax.calls);
    planned->uses_catalog = catalog_view_is_validated(c->catalog);
    p->planned = planned;
    p->has_rows = returns_rows(p);
    if (p->shared != NULL)
        shared_statement_add_plan(c, p);
    return STATUS_OK;
}

static bool is_for_role(const struct sql_context *c, const struct planned *p)
{
    return p->role == c->user_oid && p->row_security == c->settings.row_security;
}

/* The settings generation for which a plan of `p` is valid. */
static uint64_t settings_of(const struct prepared *p, const struct planned *planned)
{
    return planned->is_shared ? p->shared_settings : planned->settings;
}

static bool is_as_current(const struct prepared *p, const struct planned *other)
{
    return other->version == p->planned->version &&
           settings_of(p, other) == settings_of(p, p->planned);
}

static bool is_outgrown(const struct sql_context *c, const struct planned *p)
{
    for (size_t i = 0; p->growth_max != NULL && i < p->table_count; i++)
        if (KNOB_HIT(REPLAN_GROWTH_ROWS,
                     catalog_growth(c->catalog, p->table_oids[i]) > p->growth_max[i]))
            return true;
    return false;
}

/* Swap others[i] with the current plan. */
static void take_other(struct prepared *p, size_t i)
{
    struct planned *other = p->others[i];

    memmove(&p->others[1], &p->others[0], i * sizeof *p->others);
    p->others[0] = p->planned;
    p->planned = other;
}

/* Save `other` as the most recently used alternative plan. */
static void keep_other(struct prepared *p, struct planned *other)
{
    if (p->other_count == OTHER_PLANS_MAX)
        planned_unref(p->others[--p->other_count]);
    memmove(&p->others[1], &p->others[0], p->other_count * sizeof *p->others);
    p->others[0] = other;
    p->other_count++;
}

static bool suits(struct sql_context *c, const struct planned *p, const struct plan_values *values,
                  struct arena *a)
{
    return assumptions_hold(c, &p->assumptions, values, a) && plan_suits(c, p->plan, values, a);
}

/* Replace the current plan with a shared one that suits the values. A check may evict plans, and
 * may yield. */
static bool takes_suiting_plan(struct sql_context *c, struct prepared *p,
                               const struct plan_values *values, struct arena *a)
{
    for (size_t i = 0;; i++) {
        size_t                 count;
        struct planned *const *shared = shared_statement_plans(c, p, &count);
        struct planned        *other = i < count ? shared[i] : NULL;

        if (other == NULL || p->wants_keys || !is_as_current(p, other))
            return false;
        other->references++;
        if (other != p->planned && !is_outgrown(c, other) && suits(c, other, values, a)) {
            keep_other(p, p->planned);
            p->planned = other;
            return true;
        }
        planned_unref(other);
    }
}

status prepared_suit(struct sql_context *c, struct prepared *p, const struct plan_values *values,
                     struct arena *a)
{
    struct planned *before = p->planned;
    status          st;

    if (!planned_depends_on_values(before) ||
        (suits(c, before, values, a) && !KNOB_CHANCE(REPLAN_CHANCE)))
        return STATUS_OK;
    for (size_t i = 0; i < p->other_count; i++) {
        struct planned *other = p->others[i];

        if (!is_as_current(p, other) || other->wants_keys != before->wants_keys ||
            !is_for_role(c, other) || !suits(c, other, values, a))
            continue;
        take_other(p, i);
        return STATUS_OK;
    }
    if (takes_suiting_plan(c, p, values, a))
        return STATUS_OK;
    before->references++;
    st = prepared_plan(c, p, values);
    if (st_ok(st)) {
        keep_other(p, before);
        return st;
    }
    p->planned = before;
    return st;
}

/* ---- stale plans ---- */

static bool plan_is_current(const struct sql_context *c, const struct prepared *p)
{
    return p->planned != NULL && p->planned->version == catalog_version(c->catalog) &&
           settings_of(p, p->planned) == c->settings.generation && is_for_role(c, p->planned) &&
           p->planned->wants_keys == p->wants_keys;
}

/* A connection pool that serves several roles on one connection plans once per role. */
static void take_plan_of_role(const struct sql_context *c, struct prepared *p)
{
    for (size_t i = 0; i < p->other_count && !is_for_role(c, p->planned); i++)
        if (is_for_role(c, p->others[i]) && is_as_current(p, p->others[i]))
            take_other(p, i);
}

/* The policies of a historical statement read current tables. Lock these as any statement would. */
static status lock_current_tables(struct sql_context *c, const struct prepared *p)
{
    for (size_t i = 0; plan_is_current(c, p) && i < p->planned->query->access->count; i++) {
        const struct relation_access *r = &p->planned->query->access->relations[i];
        const struct table_desc      *t;

        if (r->present != NULL)
            TRY_RETURN(
                catalog_lock_by_oid(catalog_view_present(c->catalog), r->oid, TABLE_LOCK_READ, &t));
    }
    return STATUS_OK;
}

status prepared_lock_tables(struct sql_context *c, struct prepared *p, bool *current)
{
    TRY_RETURN(txn_begin_queries(c->txn));
    if (p->planned != NULL)
        take_plan_of_role(c, p);
    if (p->planned != NULL && p->planned->uses_catalog)
        TRY_RETURN(catalog_view_validate(c->catalog));
    /* Each lock may wait for a schema change, which makes the plan stale. */
    for (size_t i = 0; plan_is_current(c, p) && i < p->planned->table_count; i++) {
        uint32_t                 oid = p->planned->table_oids[i];
        const struct table_desc *t;

        TRY_RETURN(catalog_lock_by_oid(
            c->catalog, oid, p->planned->table_is_written[i] ? TABLE_LOCK_WRITE : TABLE_LOCK_READ,
            &t));
    }
    if (UNLIKELY(catalog_view_is_historical(c->catalog)))
        TRY_RETURN(lock_current_tables(c, p));
    *current = plan_is_current(c, p) && !is_outgrown(c, p->planned);
    c->queried = true;
    return STATUS_OK;
}

/* Another session may have replaced the stale plan already. */
static status take_shared_plan(struct sql_context *c, struct prepared *p, bool *current)
{
    size_t                 count;
    struct planned *const *shared = shared_statement_plans(c, p, &count);

    if (count == 0 || shared[0]->version != catalog_version(c->catalog))
        return STATUS_OK;
    shared[0]->references++;
    planned_unref(p->planned);
    p->planned = shared[0];
    p->has_rows = returns_rows(p);
    return prepared_lock_tables(c, p, current);
}

static status revalidate(struct sql_context *c, struct prepared *p)
{
    bool   current;
    status st;

    TRY_RETURN(prepared_lock_tables(c, p, &current));
    if (current)
        return STATUS_OK;
    if (p->planned != NULL && !is_for_role(c, p->planned) &&
        p->planned->version == catalog_version(c->catalog) &&
        settings_of(p, p->planned) == c->settings.generation) {
        p->planned->references++;
        keep_other(p, p->planned);
    } else {
        forget_others(p);
    }
    st = take_shared_plan(c, p, &current);
    if (st_ok(st))
        return current ? st : prepared_plan(c, p, NULL);
    planned_unref(p->planned); /* its columns have not been compared */
    p->planned = NULL;
    return st;
}

static bool same_columns(const struct planned *a, const struct planned *b)
{
    size_t                      count, other_count;
    const struct result_column *x = planned_columns(a, &count);
    const struct result_column *y = planned_columns(b, &other_count);
    bool                        same = count == other_count;

    for (size_t i = 0; i < count && same; i++)
        same = x[i].type == y[i].type && x[i].typmod == y[i].typmod &&
               strcmp(x[i].name, y[i].name) == 0;
    return same;
}

uint64_t prepared_columns_digest(const struct prepared *p)
{
    const struct result_column *columns;
    size_t                      count;
    uint64_t                    digest = 0;

    if (p->planned == NULL)
        return p->columns_digest;
    columns = planned_columns(p->planned, &count);
    for (size_t i = 0; i < count; i++)
        digest = hash_bytes(columns[i].name, strlen(columns[i].name),
                            hash_u64(digest ^ columns[i].type) ^ (uint32_t)columns[i].typmod);
    return digest | 1;
}

size_t prepared_size(const struct prepared *p)
{
    return arena_size(p->arena) + (p->planned != NULL ? arena_size(p->planned->arena) : 0);
}

void prepared_drop_plans(struct prepared *p)
{
    p->columns_digest = prepared_columns_digest(p);
    planned_unref(p->planned);
    p->planned = NULL;
    forget_others(p);
}

/* The client knows the old columns, so it must prepare again. pgjdbc does so when it sees this
 * routine name in the error. */
static status columns_changed(struct prepared *p, struct planned *before)
{
    planned_unref(p->planned);
    p->planned = before;
    return status_routine(
        status_new(ST_FEATURE_NOT_SUPPORTED, "cached plan must not change result type"),
        "RevalidateCachedQuery");
}

status prepared_revalidate(struct sql_context *c, struct prepared *p)
{
    struct planned *before = p->planned;
    status          st;

    if (before == NULL) {
        TRY_RETURN(revalidate(c, p));
        return p->columns_digest == 0 || p->columns_digest == prepared_columns_digest(p)
                   ? STATUS_OK
                   : columns_changed(p, NULL);
    }
    before->references++;
    st = revalidate(c, p);
    if (!st_ok(st) && p->planned == NULL) {
        p->planned = before; /* stale: kept only for its column digest */
        return st;
    }
    if (st_ok(st) && p->planned != before && !same_columns(before, p->planned))
        return columns_changed(p, before);
    planned_unref(before);
    return st;
}
