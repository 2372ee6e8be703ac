#include "sql/session/historical.h"

#include <strings.h>

#include "retention/history.h"
#include "hlc/lost_commit.h"
#include "kv/closed_read.h"
#include "sql/bind/rewrite/authorize.h"
#include "sql/catalog/history/historical_view.h"
#include "sql/func/implement.h"
#include "sql/parse/own_syntax.h"
#include "sql/routine_calls.h"
#include "sql/session/session_internal.h"
#include "sql/statement/system_time.h"
#include "sql/types/datetime/calendar.h"
#include "sql/types/datetime/hlc_value.h"
#include "sql/types/type.h"
#include "txn/historical.h"

/* The setting accepts no other expression, because a database's owner can set it for all roles. */
#define FOLLOWER_READS "follower_read_timestamp()"

enum { LOCK_MODE_ACCESS_SHARE = 1 };

static void replace(struct historical_read **slot, struct historical_read *with)
{
    historical_read_unref(*slot);
    *slot = with;
}

void historical_switch(struct sql_session *s, struct historical_read *p)
{
    if (LIKELY(p == NULL && s->historical.entered == NULL))
        return;
    replace(&s->historical.entered, historical_read_ref(p));
    s->historical.was_entered = true;
    if (p != NULL)
        catalog_view_follow(p->view, s->view);
    s->context.txn = p != NULL ? p->txn : s->txn;
    s->context.catalog = p != NULL ? p->view : s->view;
}

void historical_end_transaction(struct sql_session *s)
{
    historical_switch(s, NULL);
    s->historical.was_entered = false;
    replace(&s->historical.of_block, NULL);
    replace(&s->historical.of_setting, NULL);
}

/* ---- recent times ---- */

/* A timestamptz stands for the end of its microsecond, which may not be closed yet. */
static int64_t recent_time(const struct sql_session *s, hlc_ts closed, hlc_ts oldest)
{
    oldest = MAX(oldest,
                 MAX(s->historical.read_after, history_oldest(s->server->txns, HISTORY_CATALOG)));
    return MAX(hlc_to_timestamptz(closed) - 1, hlc_to_timestamptz(oldest));
}

static status follower_time(struct sql_session *s, int64_t *out)
{
    hlc_ts ts;

    TRY_RETURN(kv_follower_read_ts(sql_server_kv(s->server), &ts));
    *out = recent_time(s, ts, 0);
    return STATUS_OK;
}

FN(follower_read_timestamp)
{
    struct sql_session *s;

    TRY_RETURN(session_of_call(call, &s));
    return follower_time(s, &out->i);
}

FN(with_max_staleness)
{
    int128_t            span = interval_span(args[0].iv);
    struct sql_session *s;
    hlc_ts              now, oldest, ts;

    TRY_RETURN(session_of_call(call, &s));
    if (span < 0)
        return status_new(ST_INVALID_PARAMETER_VALUE, "staleness must not be negative");
    TRY_RETURN(hlc_now(txn_system_clock(s->server->txns), &now));
    oldest = hlc_make(hlc_wall_us(now) - (uint64_t)MIN(span, (int128_t)hlc_wall_us(now)), 0);
    oldest = MAX(oldest, s->historical.read_after);
    TRY_RETURN(kv_nearby_read_ts(sql_server_kv(s->server), NULL, 0, oldest, &ts));
    out->i = recent_time(s, ts, oldest);
    return STATUS_OK;
}

/* ---- settings ---- */

static status time_of_setting(struct sql_session *s, const char *value, hlc_ts *out)
{
    bool  is_call = strcasecmp(value, FOLLOWER_READS) == 0;
    datum v = {.s = slice_cstr(value)};

    if (is_call)
        TRY_RETURN(follower_time(s, &v.i));
    return system_time_of_value_after(&s->context, s->scratch, is_call ? OID_TIMESTAMPTZ : OID_TEXT,
                                      v, s->historical.read_after, out);
}

/* A value restored by a rollback or by a remote session has already been checked. */
static bool is_new_value(const struct sql_session *s, const char *value)
{
    return s->setting && s->txn != NULL && value[0] != '\0';
}

/* Whether the block guarantees a single snapshot, and takes its timestamp from the setting. */
static bool has_one_time(const struct sql_session *s)
{
    return s->block == BLOCK_EXPLICIT && s->txn != NULL && s->historical.of_block == NULL &&
           txn_isolation(s->txn) != TXN_READ_COMMITTED;
}

static bool is_time_fixed(const struct sql_session *s)
{
    return s->context.queried && has_one_time(s);
}

/* A value set after a savepoint could be rolled back after a query has used it. */
status historical_check_as_of(const struct sql_session *s, const char *value)
{
    if ((!s->context.queried && s->savepoints == NULL) || !has_one_time(s) ||
        strcmp(value, settings_get(s->settings, SETTING_AS_OF)) == 0)
        return STATUS_OK;
    return status_new(ST_ACTIVE_TRANSACTION,
                      "linera.as_of must be set before any query or savepoint of a REPEATABLE READ "
                      "or SERIALIZABLE transaction");
}

status historical_apply_as_of(struct sql_session *s, const char *value)
{
    hlc_ts ts;

    TRY_RETURN(historical_check_as_of(s, value));
    if (is_time_fixed(s))
        return STATUS_OK;
    if (is_new_value(s, value))
        TRY_RETURN(time_of_setting(s, value, &ts));
    s->historical.has_setting = value[0] != '\0';
    s->context.routine_state->as_of =
        s->historical.has_setting ? hash_bytes(value, strlen(value), 0) | 1 : 0;
    replace(&s->historical.of_setting, NULL);
    return STATUS_OK;
}

/* The check waits until this node's clock has passed the timestamp, so current reads see that
 * commit too. */
status historical_apply_read_after(struct sql_session *s, const char *value)
{
    datum  v = {.s = slice_cstr(value)};
    hlc_ts ts = 0;

    if (value[0] != '\0' && !hlc_from_text(v.s, &ts))
        return status_hint(status_new(ST_INVALID_PARAMETER_VALUE,
                                      "invalid value for parameter \"linera.read_after\": \"%s\"",
                                      value),
                           "Use a value of linera.last_commit_ts.");
    if (is_new_value(s, value))
        TRY_RETURN(system_time_of_value(&s->context, s->scratch, OID_TEXT, v, &ts));
    if (s->setting && ((s->historical.of_block != NULL && s->historical.of_block->ts < ts) ||
                       (is_time_fixed(s) && s->historical.of_setting != NULL &&
                        s->historical.of_setting->ts < ts)))
        return status_hint(status_new(ST_ACTIVE_TRANSACTION,
                                      "this transaction reads at a time before linera.read_after"),
                           "Set it before BEGIN.");
    s->historical.read_after = ts;
    if (s->historical.of_setting != NULL && s->historical.of_setting->ts < ts && !is_time_fixed(s))
        replace(&s->historical.of_setting, NULL);
    return STATUS_OK;
}

void historical_note_commit_elsewhere(struct sql_session *s)
{
    s->historical.last_commit_ts =
        hlc_above_lost_commit(txn_system_clock(s->server->txns), s->historical.last_commit_ts);
}

/* ---- blocks ---- */

status historical_set_block(struct sql_session *s, hlc_ts ts)
{
    struct historical_read *p;

    TRY_RETURN(historical_read_open(&s->context, ts, &p));
    replace(&s->historical.of_block, p);
    replay_off(s);
    return STATUS_OK;
}

static const struct runner *params_of_utility(const struct sql_session *s)
{
    return s->utility != NULL ? &s->utility->run : NULL;
}

status historical_set_transaction(struct sql_session *s, const PgQuery__Node *node, slice text)
{
    hlc_ts ts;

    if (LIKELY(!own_syntax_is(node, OWN_AS_OF_BEGIN)))
        return STATUS_OK;
    if (s->context.queried || s->savepoints != NULL)
        return status_new(ST_ACTIVE_TRANSACTION,
                          "AS OF SYSTEM TIME must be set before any query or savepoint");
    TRY_RETURN(system_time_eval_after(&s->context, s->scratch, own_syntax_of(node)->time, text.data,
                                      params_of_utility(s), s->historical.read_after, &ts));
    return historical_set_block(s, ts);
}

/* ---- statements ---- */

static status refuse_write(const struct sql_session *s, const char *what)
{
    status st =
        status_new(ST_READ_ONLY_TRANSACTION, "cannot execute %s in a historical read", what);

    return s->historical.of_block != NULL ? st : status_hint(st, "SET linera.as_of = '' to write.");
}

static status enter_default(struct sql_session *s)
{
    hlc_ts ts;

    if (s->historical.of_block == NULL && s->historical.of_setting == NULL) {
        TRY_RETURN(time_of_setting(s, settings_get(s->settings, SETTING_AS_OF), &ts));
        TRY_RETURN(historical_read_open(&s->context, ts, &s->historical.of_setting));
    }
    historical_switch(s, s->historical.of_block != NULL ? s->historical.of_block
                                                        : s->historical.of_setting);
    return STATUS_OK;
}

static status enter_at(struct sql_session *s, hlc_ts ts)
{
    struct historical_read *p;

    TRY_RETURN(historical_read_open(&s->context, ts, &p));
    historical_switch(s, p);
    historical_read_unref(p);
    return STATUS_OK;
}

/* ---- bounded staleness ---- */

static bool is_bounded(const PgQuery__Node *time)
{
    const PgQuery__FuncCall *f = time->func_call;

    return time->node_case == PG_QUERY__NODE__NODE_FUNC_CALL &&
           strcmp(f->funcname[f->n_funcname - 1]->string->sval, "with_max_staleness") == 0;
}

/* Whether the query's tables have history at the entered timestamp. True if it cannot be bound. */
static bool tables_have_time(struct sql_session *s, const PgQuery__Node *node, slice text,
                             const struct runner *r)
{
    SCOPED(arena) struct arena  *a = arena_new(s->heap, &s->account);
    const struct statement_kind *k = statement_kind(node);
    struct bind_params           params = system_time_params(a, r);
    struct query                *q;
    bool                         have = true;
    status                       st;

    node = k->id == STATEMENT_COPY_TO ? node->copy_stmt->query
           : k->query != NULL         ? k->query(node)
                                      : node;
    if (node == NULL || !statement_is(node, STATEMENT_SELECT))
        return true;
    st = bind_statement(&s->context, a, node, text.data, &params, &q);
    if (st_ok(st))
        st = query_authorize(&s->context, a, q);
    for (size_t i = 0; st_ok(st) && have && i < q->access->count; i++) {
        uint64_t storage_id = q->access->relations[i].past_storage_id;

        have = storage_id == 0 ||
               history_oldest(s->server->txns, storage_id) <= s->historical.entered->ts;
    }
    st_clear(st);
    return have;
}

/* Falls back to the present, which satisfies every bound. The extra binding happens only while some
 * table's history is that short. */
static status enter_bounded(struct sql_session *s, const PgQuery__Node *node, slice text,
                            const struct runner *params, hlc_ts ts)
{
    status st = enter_at(s, ts);

    if (st_ok(st)
            ? !history_is_short(s->server->txns, ts) || tables_have_time(s, node, text, params)
            : status_code(st) != ST_INVALID_PARAMETER_VALUE)
        return st;
    st_clear(st);
    historical_switch(s, NULL);
    return enter_at(s, 0);
}

/* ---- entering ---- */

static status enter_reading(struct sql_session *s, const PgQuery__Node *node, slice text,
                            const struct runner *params)
{
    hlc_ts ts;

    if (!own_syntax_is(node, OWN_AS_OF))
        return historical_is_default(&s->historical) ? enter_default(s) : STATUS_OK;
    historical_switch(s, NULL);
    TRY_RETURN(system_time_eval_after(&s->context, s->scratch, own_syntax_of(node)->time, text.data,
                                      params, s->historical.read_after, &ts));
    return is_bounded(own_syntax_of(node)->time) ? enter_bounded(s, node, text, params, ts)
                                                 : enter_at(s, ts);
}

status historical_enter(struct sql_session *s, const PgQuery__Node *node, slice text,
                        const struct runner *params)
{
    if (UNLIKELY(historical_is_default(&s->historical)) && !statement_is(node, STATEMENT_SELECT))
        return refuse_write(s, "a write");
    return enter_reading(s, node, text, params);
}

status historical_enter_unbound(struct sql_session *s, const PgQuery__Node *node, slice text)
{
    return LIKELY(!historical_has_params(node)) ? historical_enter(s, node, text, NULL)
                                                : enter_at(s, 0);
}

static bool writes(const struct statement_kind *k, const PgQuery__Node *node)
{
    if (k->id == STATEMENT_EXPLAIN)
        k = statement_kind(k->query(node));
    return k->category == CATEGORY_DDL || (k->audit & BIT(AUDIT_CLASS_WRITE)) != 0 ||
           k->id == STATEMENT_VACUUM || k->id == STATEMENT_ANALYZE ||
           (k->id == STATEMENT_LOCK && node->lock_stmt->mode != LOCK_MODE_ACCESS_SHARE);
}

/* EXECUTE and FETCH enter the timestamp of the statement or cursor that they name. */
static bool has_query(const struct statement_kind *k, const PgQuery__Node *node)
{
    if (k->id == STATEMENT_EXPLAIN)
        return !statement_is(k->query(node), STATEMENT_EXECUTE);
    return k->id == STATEMENT_COPY_TO || k->id == STATEMENT_DECLARE || k->id == STATEMENT_LOCK;
}

status historical_enter_utility(struct sql_session *s, const struct statement_kind *k,
                                const PgQuery__Node *node, slice text)
{
    historical_switch(s, NULL);
    if (UNLIKELY(historical_is_default(&s->historical)) &&
        (writes(k, node) ||
         (own_syntax_of(node) != NULL && own_syntax_of(node)->kind >= OWN_AS_OF_TEMPLATE)))
        return refuse_write(s,
                            k->id == STATEMENT_LOCK ? "LOCK TABLE beyond ACCESS SHARE" : "a write");
    return has_query(k, node) ? enter_reading(s, node, text, params_of_utility(s)) : STATUS_OK;
}

/* ---- a time expression with parameters ---- */

bool historical_has_params(const PgQuery__Node *node)
{
    return own_syntax_of(node) != NULL && own_syntax_of(node)->time_param_count > 0 &&
           node->node_case != PG_QUERY__NODE__NODE_INSERT_STMT; /* its plan is of the present */
}

status historical_find_params(struct sql_session *s, struct prepared *p)
{
    return historical_has_params(p->node)
               ? system_time_find_params(&s->context, p, own_syntax_of(p->node)->time)
               : STATUS_OK;
}

status historical_plan_tentatively(struct sql_session *s, struct prepared *p)
{
    size_t    count = MAX(p->param_count, own_syntax_of(p->node)->param_count);
    uint32_t *types = ARENA_ARRAY(p->arena, uint32_t, count);
    status    st;

    memcpy(types, p->param_types, p->param_count * sizeof *types);
    prepared_set_param_types(p, types, count);
    p->given_types = types;
    p->is_undescribed = p->has_rows = true;
    st = prepared_plan(&s->context, p, NULL);
    if (st_ok(st) || statement_error_is_final(st) || status_code(st) == ST_UNDEFINED_PARAMETER)
        return st;
    st_clear(st); /* Bind reports it, if it fails at the real timestamp too */
    memcpy(p->param_types, types, count * sizeof *types);
    return STATUS_OK;
}

status historical_fix_columns(struct sql_session *s, struct prepared *p)
{
    bool is_current;

    if (LIKELY(!p->is_undescribed))
        return STATUS_OK;
    TRY_RETURN(prepared_lock_tables(&s->context, p, &is_current));
    p->is_undescribed = false;
    if (is_current)
        return STATUS_OK;
    prepared_drop_plans(p);
    p->columns_digest = 0;
    memcpy(p->param_types, p->given_types, p->param_count * sizeof *p->param_types);
    return STATUS_OK;
}
