#include "sql/statement/background.h"

#include "base/assert.h"
#include "env/env.h"
#include "sql/access/access.h"
#include "sql/catalog/database_traits.h"
#include "sql/catalog/catalog.h"
#include "sql/eval/services.h"
#include "sql/routine_calls.h"
#include "sql/sequence/sequence.h"
#include "sql/statement/plan_cache.h"
#include "sql/statement/retry.h"
#include "sql/types/text/string.h"
#include "sql/types/type.h"

enum { PLANS_MAX = 16, WORK_MEM_DEFAULT = 4 << 20 };

struct work {
    const struct background         *node;
    const struct background_options *options;
    background_fn                   *fn;
    void                            *arg;
    /* State of the running attempt. */
    struct sql_context               context;
    struct mem_account               account;
    struct arena                    *arena;
    struct plan_cache               *plans;
    struct routine_state             routines;
    status                           warning; /* the first one that counts as an error */
};

/* ---- transactions ---- */

/* Jobs run functions in copies of their context, so this callback must not use CONTAINER_OF. */
static void drop_notice(UNUSED struct sql_context *c, UNUSED const char *severity, status st)
{
    st_clear(st);
}

static void take_notice(struct sql_context *c, const char *severity, status st)
{
    struct work *w = CONTAINER_OF(c, struct work, context);

    (void)severity;
    if (st_ok(w->warning) && (status_code(st) == ST_PRIVILEGE_NOT_GRANTED ||
                              status_code(st) == ST_PRIVILEGE_NOT_REVOKED))
        w->warning = status_new(ST_INSUFFICIENT_PRIVILEGE, "%s", status_message(st));
    st_clear(st);
}

static status check_interrupts(struct sql_context *c)
{
    env_yield(c->env);
    return env_cancelled(c->env) ? status_new(ST_CANCELLED, "the statement was cancelled")
                                 : STATUS_OK;
}

/* A job would retry after WRONG_STATE, but it can never see a client session's sequence values. */
static status refuse_undefined(status st)
{
    if (status_code(st) != ST_WRONG_STATE)
        return st;
    st_clear(st);
    return status_new(ST_FEATURE_NOT_SUPPORTED, "a job cannot read a session's sequence values");
}

static status current_value(struct sql_context *c, uint32_t oid, int64_t *out)
{
    return refuse_undefined(sequence_current(c, oid, out));
}

static status last_value(struct sql_context *c, int64_t *out)
{
    return refuse_undefined(sequence_last(c, out));
}

static void attempt_init(struct work *w)
{
    const struct background *b = w->node;
    struct sql_context      *c = &w->context;
    struct heap             *heap = env_heap(b->env);

    mem_account_init(&w->account, b->account, "background work", 0);
    w->arena = arena_new(heap, &w->account);
    w->plans = plan_cache_new(heap, PLANS_MAX);
    *c = (struct sql_context){
        .env = b->env,
        .account = &w->account,
        .worker_pool = b->worker_pool,
        .centroids = b->centroids,
        .leaf_hints = b->leaf_hints,
        .services = &sql_services,
        .routines = b->routines,
        .routine_state = &w->routines,
        .time_zones = b->time_zones,
        .settings = {.extra_float_digits = 1, .standard_conforming_strings = true},
        .temp = {.dir = b->temp_dir, .is_encrypted = b->temp_is_encrypted},
        .database = "",
        .user = "",
        .session_user = "",
        .database_oid = w->options->database_oid,
        .user_oid = OID_ROLE_BOOTSTRAP,
        .session_user_oid = OID_ROLE_BOOTSTRAP,
        .check_interrupts = check_interrupts,
        .notice = w->options->refuses_warnings ? take_notice : drop_notice,
        .sequences = sequence_session_new(heap),
        .sequence_next = sequence_next,
        .sequence_current = current_value,
        .sequence_last = last_value,
        .sequence_set = sequence_set,
    };
    c->settings.work_mem = w->options->work_mem != 0 ? w->options->work_mem : WORK_MEM_DEFAULT;
    c->txn_start_us = c->statement_start_us = sql_now_us(c->env);
    for (size_t i = 0; i < ARRAY_LEN(c->random_state); i++)
        c->random_state[i] = env_rand64(b->env);
}

static void attempt_deinit(struct work *w)
{
    struct sql_context *c = &w->context;

    st_clear(w->warning);
    w->warning = STATUS_OK;
    plan_cache_free(w->plans);
    if (c->routines != NULL)
        c->routines->forget(c);
    if (c->txn != NULL)
        txn_rollback(c->txn); /* its hooks need the view */
    catalog_view_close(c->catalog);
    txn_free(c->txn);
    sequence_session_free(c->sequences);
    arena_free(w->arena);
    ASSERT(w->account.used == 0);
}

static status become(struct work *w, const char *name)
{
    struct sql_context     *c = &w->context;
    const struct role_desc *role;

    TRY_RETURN(catalog_role_by_name(c->catalog, name, &role));
    if (role == NULL)
        return status_new(ST_UNDEFINED_OBJECT, "role \"%s\" does not exist", name);
    c->user = c->session_user = name;
    c->user_oid = c->session_user_oid = role->oid;
    access_look_up_as(c->catalog, &c->user_oid);
    return STATUS_OK;
}

static status begin(struct work *w)
{
    static const char *const    path[] = {"public"};
    struct sql_context         *c = &w->context;
    const struct database_desc *database;
    struct txn_options          o = {.isolation = w->options->isolation,
                                     .read_only = w->options->read_only,
                                     .lock_timeout_us = w->options->lock_timeout_us,
                                     .account = &w->account};

    TRY_RETURN(txn_begin(w->node->txns, &o, &c->txn));
    TRY_RETURN(catalog_view_open(w->node->catalog, c->txn, c->database_oid, &c->catalog));
    catalog_view_set_search_path(c->catalog, path, ARRAY_LEN(path));
    if (w->options->role != NULL)
        TRY_RETURN(become(w, w->options->role));
    if (c->database_oid == 0)
        return STATUS_OK;
    database = catalog_own_database(c->catalog);
    if (database == NULL) /* the cache may not have it yet */
        TRY_RETURN(catalog_database_by_oid(c->catalog, c->database_oid, &database));
    if (database == NULL)
        return status_new(ST_UNDEFINED_DATABASE, "database with OID %u does not exist",
                          c->database_oid);
    c->database = arena_strdup(w->arena, database->name);
    c->settings.database = database_traits_of(database);
    return STATUS_OK;
}

static status attempt(void *arg)
{
    struct work *w = arg;
    status       st;

    attempt_init(w);
    TRY(st, begin(w), out);
    TRY(st, txn_confirm_error(w->context.txn, w->fn(&w->context, w->arena, w->arg)), out);
    st = st_ok(w->warning) ? txn_commit(w->context.txn) : status_copy(w->warning);
out:
    attempt_deinit(w);
    return st;
}

status background_run(const struct background *b, const struct background_options *options,
                      background_fn *fn, void *arg)
{
    struct work  w = {.node = b, .options = options, .fn = fn, .arg = arg};
    struct retry retry = {0};

    return options->runs_once ? attempt(&w) : retry_run(&retry, b->env, attempt, &w);
}

/* ---- statements ---- */

void background_step(struct sql_context *c)
{
    ASSERT(c->check_interrupts == check_interrupts); /* the context is background_run()'s */
    c->statement_start_us = sql_now_us(c->env);
    txn_step(c->txn);
    catalog_view_step(c->catalog);
}

static status parse_and_bind(struct sql_context *c, struct prepared *p, slice text)
{
    TRY_RETURN(string_check(text));
    TRY_RETURN(prepared_parse(c, p, text));
    if (p->node == NULL || !statement_is_plannable(p->node))
        return status_new(
            ST_FEATURE_NOT_SUPPORTED,
            "background work supports only SELECT, VALUES, INSERT, UPDATE and DELETE");
    return prepared_bind(c, p);
}

/* *out is borrowed from the cache. It has a current plan, or has just been bound. */
static status find_statement(struct work *w, slice text, struct prepared **out)
{
    bool current = false;

    *out = plan_cache_get(w->plans, text);
    if (*out != NULL)
        TRY_RETURN(prepared_lock_tables(&w->context, *out, &current));
    if (current)
        return STATUS_OK;
    *out = prepared_new(&w->context, "");
    plan_cache_add(w->plans, text, *out);
    return parse_and_bind(&w->context, *out, text);
}

static status read_params(struct runner *r, const struct background_sql *sql)
{
    if (sql->param_count != r->statement->param_count)
        return status_new(ST_SYNTAX_ERROR, "statement was given %zu parameters, expected %zu",
                          sql->param_count, r->statement->param_count);
    runner_alloc_params(r, sql->param_count);
    for (size_t i = 0; i < sql->param_count; i++) {
        const struct type *t = type_by_oid(r->statement->param_types[i]);

        ASSERT(t != NULL); /* the binder has decided all types */
        r->param_nulls[i] = sql->params[i] == NULL;
        if (r->param_nulls[i])
            continue;
        TRY_RETURN(string_check(slice_cstr(sql->params[i])));
        TRY_RETURN(
            t->input(r->context, r->arena, t, slice_cstr(sql->params[i]), -1, &r->params[i]));
    }
    return STATUS_OK;
}

status background_execute(struct sql_context *c, const struct background_sql *sql,
                          uint64_t *row_count)
{
    struct prepared *p;
    struct runner    r;
    uint64_t         ignored;
    status           st;

    background_step(c);
    TRY_RETURN(find_statement(CONTAINER_OF(c, struct work, context), slice_cstr(sql->text), &p));
    runner_init(&r, c, p, c->account);
    st = read_params(&r, sql);
    if (st_ok(st))
        st = runner_run(&r, sql->sink, sql->sink_arg, row_count != NULL ? row_count : &ignored);
    runner_deinit(&r);
    return st;
}
