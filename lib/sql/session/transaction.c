/* A session's transaction: PostgreSQL's transaction blocks and savepoints (PostgreSQL 15, chapter
 * 55.2.3 and the notes on BEGIN), on top of lib/txn. */
#include "env/groups.h"
#include "sql/access/access.h"
#include "sql/catalog/change.h"
#include "sql/catalog/replication/standby.h"
#include "sql/ddl/temporary.h"
#include "sql/session/large_object/descriptors.h"
#include "sql/session/retry_locks.h"
#include "sql/session/scheduler/scheduler.h"
#include "sql/session/tenants/tenants.h"
#include "sql/write/trigger.h"
#include "sql/session/monitor/conflicts.h"
#include "sql/session/statement_retry.h"
#include "sql/session/commands/utility.h"

#include <stdio.h>
#include <strings.h>

#include "base/assert.h"
#include "sql/catalog/catalog.h"
#include "sql/catalog/cache/invalidation.h"
#include "txn/exempt.h"
#include "sql/types/text/keywords.h"
#include "txn/historical.h"
#include "txn/commit_token.h"
#include "txn/outcome/outcome.h"

static enum txn_isolation isolation_of(const char *name)
{
    if (strcmp(name, "serializable") == 0)
        return TXN_SERIALIZABLE;
    if (strcmp(name, "repeatable read") == 0 || strcmp(name, "snapshot") == 0)
        return TXN_SNAPSHOT;
    return TXN_READ_COMMITTED; /* read uncommitted is read committed, as in PostgreSQL */
}

bool session_is_read_committed(const struct sql_session *s)
{
    enum setting_id id = s->block != BLOCK_NONE ? SETTING_TRANSACTION_ISOLATION
                                                : SETTING_DEFAULT_TRANSACTION_ISOLATION;

    return isolation_of(settings_get(s->settings, id)) == TXN_READ_COMMITTED;
}

static void set_own_settings(struct sql_session *s, const char *isolation, bool read_only,
                             bool deferrable)
{
    settings_force(s->settings, SETTING_TRANSACTION_ISOLATION, isolation);
    settings_force(s->settings, SETTING_TRANSACTION_READ_ONLY, read_only ? "on" : "off");
    settings_force(s->settings, SETTING_TRANSACTION_DEFERRABLE, deferrable ? "on" : "off");
}

/* DROP DATABASE and RENAME miss a session that is just connecting, or whose node does not
 * respond. */
static status follow_database(struct sql_session *s)
{
    const struct database_desc *database = catalog_own_database(s->view);
    struct database_traits     *traits = &s->context.settings.database;

    if (s->context.database_oid == 0) /* the session is being opened */
        return STATUS_OK;
    if (database == NULL)
        return status_detail(status_new(ST_ADMIN_SHUTDOWN, "terminating connection due to "
                                                           "administrator command"),
                             "Database \"%s\" has been dropped.", s->database);
    traits->has_c_ctype = database->has_c_ctype;
    traits->newest_dialect = MAX(traits->newest_dialect, (uint8_t)database->newest_dialect);
    catalog_view_set_dialect(s->view, traits->dialect);
    if (strcmp(database->name, s->database) != 0) {
        heap_free(s->database);
        s->database = heap_strdup(s->heap, database->name);
        s->context.database = s->database;
    }
    return STATUS_OK;
}

/* PostgreSQL never fails a read under REPEATABLE READ or DEFERRABLE, so such clients do not retry.
 * Other serializable writers must expect 40001 anyway, and skip the round trip. */
static enum txn_certainty certainty_of(const struct sql_session *s)
{
    enum txn_isolation isolation = txn_isolation(s->txn);

    if (!transaction_is_block(s) || isolation == TXN_READ_COMMITTED)
        return TXN_UNCERTAIN;
    if (!txn_is_read_only(s->txn))
        return isolation == TXN_SNAPSHOT ? TXN_ASK_CLOCKS : TXN_UNCERTAIN;
    if (isolation == TXN_SNAPSHOT ||
        settings_get_int(s->settings, SETTING_TRANSACTION_DEFERRABLE) != 0)
        return TXN_ASK_OR_WAIT;
    return TXN_ASK_CLOCKS;
}

static void follow_catalog(void *session)
{
    identity_follow_names(session);
    limits_follow_time(session);
}

/* `SELECT 1` needs no timestamp, but a load balancer that sends it must learn that the node cannot
 * serve. */
static status check_clock(struct hlc *clock)
{
    hlc_ts now;

    return UNLIKELY(hlc_is_stopped(clock)) ? hlc_now(clock, &now) : STATUS_OK;
}

static status begin(struct sql_session *s)
{
    struct txn_options o = {
        .isolation = isolation_of(settings_get(s->settings, SETTING_TRANSACTION_ISOLATION)),
        .read_only = settings_get_int(s->settings, SETTING_TRANSACTION_READ_ONLY) != 0,
        .lock_timeout_us = (uint64_t)settings_get_int(s->settings, SETTING_LOCK_TIMEOUT) * 1000,
        .process_id = s->process_id,
        .account = &s->account,
    };
    status st;

    ASSERT(s->txn == NULL && s->view == NULL);
    TRY_RETURN(check_clock(txn_system_clock(s->server->txns)));
    TRY_RETURN(txn_begin(s->server->txns, &o, &s->txn));
    if (UNLIKELY(s->place.next_txn_id != 0))
        txn_take_id(s->txn, s->place.next_txn_id);
    s->place.next_txn_id = 0;
    if (s->resume != NULL)
        txn_read_as(s->txn, s->resume);
    st = catalog_view_open(s->server->catalog, s->txn, s->context.database_oid, &s->view);
    if (st_ok(st)) {
        (void)standby_heed(s->view, true);
        st = follow_database(s);
    }
    if (!st_ok(st)) {
        txn_rollback(s->txn);
        catalog_view_close(s->view);
        txn_free(s->txn);
        s->view = NULL;
        s->txn = NULL;
        return st;
    }
    conflicts_follow(s);
    txn_set_certainty(s->txn, certainty_of(s));
    txn_set_brief(s->txn, s->block == BLOCK_IMPLICIT);
    s->context.txn = s->txn;
    s->context.catalog = s->view;
    access_look_up_as(s->view, &s->context.user_oid);
    catalog_view_set_tenant(s->view, &s->identity.tenant_oid);
    catalog_view_set_temp(s->view, &s->temp);
    catalog_view_on_invalidation(s->view, follow_catalog, s);
    identity_follow(s);
    limits_follow(s);
    if (UNLIKELY(s->group != 0))
        quota_watch_writes(s);
    if (UNLIKELY(s->scheduled != NULL))
        scheduled_begin(s);
    session_apply_search_path(s);
    return STATUS_OK;
}

enum {
    SAVEPOINT_COST = 256,       /* bytes, with its name and the transaction's part */
    SAVEPOINT_SPARE = 64 << 10, /* must remain, so that the session can still parse a ROLLBACK */
};

static void savepoint_pop(struct sql_session *s)
{
    struct savepoint *p = s->savepoints;

    s->savepoints = p->outer;
    mem_account_release(&s->account, SAVEPOINT_COST);
    heap_free(p->name);
    heap_free(p);
}

static void forget(struct sql_session *s)
{
    if (UNLIKELY(s->retry_locks != NULL))
        retry_locks_note_reads(s);
    if (UNLIKELY(s->weight != 0))
        env_dismiss(s->server->env);
    if (UNLIKELY(s->quota != NULL))
        quota_end_transaction(s);
    historical_end_transaction(s);
    while (s->savepoints != NULL)
        savepoint_pop(s);
    undo_all(&s->context, UNDO_END);
    catalog_view_close(s->view);
    txn_free(s->txn);
    s->view = NULL;
    s->txn = NULL;
    s->context.txn = NULL;
    s->context.catalog = NULL;
    s->block = BLOCK_NONE;
    s->pipelined = s->commit_now = s->context.queried = false;
    s->advisory.has_acquired = s->has_lost_savepoints = s->records_outcome = false;
    s->place.is_lost = s->is_untouched = false;
}

status session_lost_error(void)
{
    return status_new(ST_SERIALIZATION,
                      "could not serialize access: the node that ran the transaction was lost");
}

/* The previous attempt yielded to a job. This one holds no locks yet, so it can wait. */
static status await_busy_table(struct sql_session *s)
{
    uint32_t oid = s->context.busy_table;

    s->context.busy_table = 0;
    TRY_RETURN(catalog_await_job(s->view, oid));
    catalog_view_step(s->view);
    return STATUS_OK;
}

status transaction_begin_statement(struct sql_session *s)
{
    bool replaying = replay_is_running(s); /* a replay keeps the original start time */

    historical_switch(s, NULL);
    s->is_untouched = false;
    if (!replaying)
        s->context.statement_start_us =
            s->multi_start_us != 0 ? s->multi_start_us
                                   : sql_now_us(s->server->env) + s->context.clock_offset_us;
    if (s->block == BLOCK_FAILED)
        return status_new(
            ST_IN_FAILED_TRANSACTION,
            "current transaction is aborted, commands ignored until end of transaction block");
    if (s->txn == NULL) {
        if (s->place.is_lost)
            return session_lost_error();
        if (s->server->draining &&
            !s->place.is_remote) /* a remote session finishes the work that it was sent */
            return status_new(ST_ADMIN_SHUTDOWN,
                              "terminating connection due to administrator command");
        if (s->block == BLOCK_NONE) {
            set_own_settings(
                s, settings_get(s->settings, SETTING_DEFAULT_TRANSACTION_ISOLATION),
                settings_get_int(s->settings, SETTING_DEFAULT_TRANSACTION_READ_ONLY) != 0,
                settings_get_int(s->settings, SETTING_DEFAULT_TRANSACTION_DEFERRABLE) != 0);
            s->isolation_named = false;
            s->block = BLOCK_IMPLICIT;
        }
        if (!replaying) {
            s->context.txn_start_us = s->context.statement_start_us;
            replay_new_transaction(s);
            transaction_timer_start(s);
        }
        TRY_RETURN(begin(s));
        if (UNLIKELY(s->weight != 0))
            TRY_RETURN(admission_enter(s));
        TRY_RETURN(advisory_confirm(s));
        if (UNLIKELY(s->context.busy_table != 0))
            TRY_RETURN(await_busy_table(s));
        return LIKELY(s->retry_locks == NULL) ? STATUS_OK : retry_locks_take(s);
    }
    if (!s->context.queried)
        txn_set_certainty(s->txn, certainty_of(s));
    txn_set_brief(s->txn, s->block == BLOCK_IMPLICIT);
    txn_step(s->txn);
    catalog_view_step(s->view);
    identity_follow_names(s);
    if (s->search_path_changed)
        session_apply_search_path(s);
    TRY_RETURN(advisory_confirm(s));
    TRY_RETURN(txn_confirm_locks(s->txn));
    return advisory_catch_up(s);
}

void transaction_abandon(struct sql_session *s)
{
    forget(s);
    settings_end_transaction(s->settings, false);
}

void transaction_rollback(struct sql_session *s)
{
    portals_close_all(s);
    transaction_abandon(s);
}

/* For a transaction that really ends, as opposed to one that moves to another node. */
static void count_and_roll_back(struct sql_session *s)
{
    if (s->txn != NULL)
        session_count(s, COUNT_ROLLBACKS);
    transaction_timer_stop(s);
    transaction_rollback(s);
}

static status try_checks(struct sql_session *s, void *unused)
{
    (void)unused;
    return deferred_checks_try(&s->context);
}

static status run_checks(struct sql_session *s)
{
    if (!deferred_has_trigger_since(s->context.deferred, 0))
        return deferred_checks_run(&s->context, s->context.deferred);
    TRY_RETURN(statement_retry_deferred(s, try_checks, NULL));
    deferred_checks_cut(s->context.deferred, 0);
    return STATUS_OK;
}

/* A deferred trigger may open cursors, and the functions of a cursor may defer checks. */
static status finish_cursors_and_checks(struct sql_session *s)
{
    for (;;) {
        TRY_RETURN(portals_hold(s));
        historical_switch(s, NULL);
        if (deferred_checks_count(s->context.deferred) == 0)
            return STATUS_OK;
        TRY_RETURN(run_checks(s));
    }
}

static status commit_now(struct sql_session *s)
{
    TRY_RETURN(notify_before_commit(s->notifier));
    TRY_RETURN(advisory_before_commit(s));
    if (UNLIKELY(s->scheduled != NULL) && txn_has_writes(s->txn))
        TRY_RETURN(scheduled_before_commit(s));
    if (UNLIKELY(s->records_outcome))
        TRY_RETURN(outcome_before_commit(s->txn));
    TRY_RETURN(transaction_timer_enter_commit(s));
    if (s->forward != NULL)
        TRY_RETURN(s->server->hooks->before_commit(s));
    bool   has_writes = txn_has_writes(s->txn);
    status st = txn_commit(s->txn);

    if (has_writes && (st_ok(st) || status_code(st) == ST_OUTCOME_UNKNOWN))
        server_note_commit(s->server, txn_commit_ts(s->txn));
    TRY_RETURN(st);
    s->historical.last_commit_ts = MAX(s->historical.last_commit_ts, txn_commit_ts(s->txn));
    portals_mark_held(s);
    return STATUS_OK;
}

static status commit(struct sql_session *s)
{
    ASSERT(s->pipelined_inserts ==
           NULL); /* or rows of pipelined inserts that have not executed would commit */
    TRY_RETURN(finish_cursors_and_checks(s));
    lo_descriptors_undo_opens(&s->context, 0);
    TRY_RETURN(ddl_on_commit(&s->context));
    if (!txn_has_writes(s->txn))
        return commit_now(s);
    if (UNLIKELY(s->quota != NULL))
        TRY_RETURN(quota_check_commit(s));
    TRY_RETURN(write_pause_enter_commit(s->server));
    status st = commit_now(s);

    write_pause_leave_commit(s->server, st_ok(st));
    return st;
}

status transaction_commit(struct sql_session *s)
{
    status st;

    st = s->txn != NULL     ? commit(s)
         : s->place.is_lost ? s->server->hooks->commit_lost(s)
                            : STATUS_OK;
    transaction_timer_leave_commit(s, st_ok(st));
    portals_close_all(s);
    if (!st_ok(st) && s->txn != NULL)
        txn_rollback(s->txn);
    notify_after_commit(s->notifier, st_ok(st));
    if (s->txn != NULL && (s->open || s->place.is_remote))
        session_count(s, st_ok(st) ? COUNT_COMMITS : COUNT_ROLLBACKS);
    forget(s);
    settings_end_transaction(s->settings, st_ok(st));
    auto_analyze_wake(s->server);
    return st;
}

/* Roll back immediately the work that can no longer commit. Others then need not wait for its
 * locks, and if it filled the session's account, there is memory again to parse a ROLLBACK. */
static status fail_block(struct sql_session *s)
{
    historical_switch(s, NULL);
    s->block = BLOCK_FAILED;
    replay_off(s);
    if (s->savepoints != NULL)
        return undo_to(&s->context, &s->savepoints->mark, UNDO_ERROR);
    transaction_timer_stop(s);
    undo_all(&s->context, UNDO_ERROR);
    return STATUS_OK;
}

status transaction_end_statement(struct sql_session *s, bool failed)
{
    switch (s->block) {
    case BLOCK_NONE:
    case BLOCK_FAILED:
        return STATUS_OK;
    case BLOCK_IMPLICIT:
        if (!failed)
            return transaction_commit(s);
        count_and_roll_back(s);
        return STATUS_OK;
    case BLOCK_EXPLICIT:
        return failed ? fail_block(s) : STATUS_OK;
    }
    UNREACHABLE();
}

bool transaction_is_block(const struct sql_session *s)
{
    return s->block == BLOCK_EXPLICIT || s->block == BLOCK_FAILED ||
           (s->block == BLOCK_IMPLICIT && s->is_multi);
}

/* ---- commands ---- */

static void notice(struct sql_session *s, enum status_code code, const char *text)
{
    s->context.notice(&s->context, "WARNING", status_new(code, "%s", text));
}

void transaction_warn_no_block(struct sql_session *s, const char *command)
{
    if (!transaction_is_block(s))
        s->context.notice(&s->context, "WARNING",
                          status_new(ST_NO_ACTIVE_TRANSACTION,
                                     "%s can only be used in transaction blocks", command));
}

static const char *option_text(const PgQuery__Node *arg)
{
    if (arg == NULL || arg->node_case != PG_QUERY__NODE__NODE_A_CONST)
        return "";
    if (arg->a_const->val_case == PG_QUERY__A__CONST__VAL_SVAL)
        return arg->a_const->sval->sval;
    if (arg->a_const->val_case == PG_QUERY__A__CONST__VAL_IVAL)
        return arg->a_const->ival->ival != 0 ? "on" : "off";
    return arg->a_const->val_case == PG_QUERY__A__CONST__VAL_BOOLVAL &&
                   arg->a_const->boolval->boolval
               ? "on"
               : "off";
}

bool transaction_owns(int id)
{
    return id == SETTING_TRANSACTION_ISOLATION || id == SETTING_TRANSACTION_READ_ONLY ||
           id == SETTING_TRANSACTION_DEFERRABLE;
}

static status too_late(const char *text)
{
    return status_new(ST_ACTIVE_TRANSACTION, "%s", text);
}

/* A client that has never set a level may assume PostgreSQL's default. For that client SERIALIZABLE
 * is a change, and is too late wherever any other level would be. */
static bool keeps_isolation(const struct sql_session *s, const char *value)
{
    const char *source = settings_get_source(s->settings, SETTING_DEFAULT_TRANSACTION_ISOLATION);

    return strcmp(value, settings_get(s->settings, SETTING_TRANSACTION_ISOLATION)) == 0 &&
           (s->isolation_named || strcmp(source, "default") != 0);
}

status session_explain_isolation(const struct sql_session *s, status st)
{
    const char *source = settings_get_source(s->settings, SETTING_DEFAULT_TRANSACTION_ISOLATION);
    SCOPED(buf) struct buf name = {.heap = s->heap};

    if (status_code(st) != ST_SERIALIZATION || status_fields(st)->hint != NULL ||
        s->isolation_named || strcmp(source, "default") != 0)
        return st;
    reg_quote_identifier(slice_cstr(s->database), &name);
    return status_hint(st,
                       "Retry the transaction. The default isolation level is SERIALIZABLE. For "
                       "PostgreSQL's default, run ALTER DATABASE %s SET "
                       "default_transaction_isolation = 'read committed', and connect again.",
                       buf_cstr(&name));
}

static status apply_isolation(struct sql_session *s, const char *value)
{
    if (keeps_isolation(s, value))
        return STATUS_OK;
    if (s->context.queried)
        return too_late("SET TRANSACTION ISOLATION LEVEL must be called before any query");
    if (s->savepoints != NULL)
        return too_late("SET TRANSACTION ISOLATION LEVEL must not be called in a subtransaction");
    TRY_RETURN(txn_set_isolation(s->txn, isolation_of(value)));
    s->isolation_named = true;
    if (s->resume != NULL) /* READ COMMITTED has dropped it with its first statement */
        txn_read_as(s->txn, s->resume);
    return STATUS_OK;
}

static status apply_read_only(struct sql_session *s, bool read_only)
{
    if (!read_only && txn_is_read_only(s->txn)) {
        if (s->savepoints != NULL && s->savepoints->read_only)
            return too_late(
                "cannot set transaction read-write mode inside a read-only transaction");
        if (s->context.queried)
            return too_late("transaction read-write mode must be set before any query");
    }
    if (read_only && (s->context.queried || s->savepoints != NULL || s->context.frame != NULL))
        txn_suspend_writes(s->txn);
    else
        txn_restore_read_only(s->txn, read_only);
    return STATUS_OK;
}

static status apply_deferrable(const struct sql_session *s)
{
    if (s->savepoints != NULL)
        return too_late(
            "SET TRANSACTION [NOT] DEFERRABLE cannot be called within a subtransaction");
    if (s->context.queried)
        return too_late("SET TRANSACTION [NOT] DEFERRABLE must be called before any query");
    return STATUS_OK;
}

status transaction_apply(struct sql_session *s, enum setting_id id, const char *value)
{
    if (s->txn == NULL)
        return STATUS_OK;
    if (!s->setting) { /* ROLLBACK TO: the others cannot have changed since */
        if (id == SETTING_TRANSACTION_READ_ONLY)
            txn_restore_read_only(s->txn, strcmp(value, "on") == 0);
        return STATUS_OK;
    }
    return id == SETTING_TRANSACTION_ISOLATION   ? apply_isolation(s, value)
           : id == SETTING_TRANSACTION_READ_ONLY ? apply_read_only(s, strcmp(value, "on") == 0)
                                                 : apply_deferrable(s);
}

static status set_default(struct sql_session *s, const char *name, const char *value)
{
    enum setting_id id =
        strcmp(name, "transaction_isolation") == 0   ? SETTING_DEFAULT_TRANSACTION_ISOLATION
        : strcmp(name, "transaction_read_only") == 0 ? SETTING_DEFAULT_TRANSACTION_READ_ONLY
                                                     : SETTING_DEFAULT_TRANSACTION_DEFERRABLE;

    return settings_set(s->settings, id, value, SETTING_FOR_SESSION);
}

status transaction_set_options(struct sql_session *s, PgQuery__Node *const *options, size_t count,
                               bool characteristics)
{
    for (size_t i = 0; i < count; i++) {
        const PgQuery__DefElem *o = options[i]->def_elem;
        const char             *value = option_text(o->arg);

        TRY_RETURN(characteristics
                       ? set_default(s, o->defname, value)
                       : session_set(s, slice_cstr(o->defname), value, SETTING_FOR_TRANSACTION));
    }
    return STATUS_OK;
}

status utility_begin(struct sql_session *s, struct utility_call *u)
{
    const PgQuery__TransactionStmt *stmt = u->node->transaction_stmt;

    if (s->block == BLOCK_EXPLICIT) {
        notice(s, ST_ACTIVE_TRANSACTION, "there is already a transaction in progress");
        TRY_RETURN(transaction_set_options(s, stmt->options, stmt->n_options, false));
        return historical_set_transaction(s, u->node, u->text);
    }
    TRY_RETURN(transaction_begin_statement(s)); /* an implicit transaction becomes this block */
    TRY_RETURN(transaction_set_options(s, stmt->options, stmt->n_options, false));
    TRY_RETURN(historical_set_transaction(s, u->node, u->text));
    s->block = BLOCK_EXPLICIT;
    s->is_untouched = !s->is_multi && !s->pipelined && !s->context.queried;
    return STATUS_OK;
}

struct txn_modes transaction_modes(const struct sql_session *s)
{
    struct txn_modes o = {
        .as_of = s->historical.of_block != NULL ? s->historical.of_block->ts : 0,
        .is_named = s->isolation_named,
        .read_only = settings_get_int(s->settings, SETTING_TRANSACTION_READ_ONLY) != 0,
        .deferrable = settings_get_int(s->settings, SETTING_TRANSACTION_DEFERRABLE) != 0,
    };

    snprintf(o.isolation, sizeof o.isolation, "%s",
             settings_get(s->settings, SETTING_TRANSACTION_ISOLATION));
    return o;
}

static status choose(struct sql_session *s, enum setting_id id, const char *value)
{
    return session_assign(s, slice_cstr(setting_def_at(id)->name), value, SETTING_FOR_TRANSACTION);
}

static status choose_flag(struct sql_session *s, enum setting_id id, bool is_on)
{
    if ((settings_get_int(s->settings, id) != 0) == is_on)
        return STATUS_OK;
    return choose(s, id, is_on ? "on" : "off");
}

status transaction_open_block(struct sql_session *s, const struct txn_modes *o)
{
    TRY_RETURN(transaction_begin_statement(s));
    if (o->is_named ||
        strcmp(o->isolation, settings_get(s->settings, SETTING_TRANSACTION_ISOLATION)) != 0)
        TRY_RETURN(choose(s, SETTING_TRANSACTION_ISOLATION, o->isolation));
    TRY_RETURN(choose_flag(s, SETTING_TRANSACTION_READ_ONLY, o->read_only));
    TRY_RETURN(choose_flag(s, SETTING_TRANSACTION_DEFERRABLE, o->deferrable));
    s->block = BLOCK_EXPLICIT;
    return STATUS_OK;
}

static status chain(struct sql_session *s, bool wanted, const struct txn_modes *o)
{
    if (!wanted)
        return STATUS_OK;
    s->block = BLOCK_EXPLICIT;
    set_own_settings(s, o->isolation, o->read_only, o->deferrable);
    s->context.txn_start_us = s->context.statement_start_us;
    transaction_timer_start(s);
    TRY_RETURN(begin(s));
    return o->as_of != 0 ? historical_set_block(s, o->as_of) : STATUS_OK;
}

status utility_commit(struct sql_session *s, struct utility_call *u)
{
    const PgQuery__TransactionStmt *stmt = u->node->transaction_stmt;
    struct txn_modes                own = transaction_modes(s);
    status                          st;

    if (s->block == BLOCK_FAILED) {
        count_and_roll_back(s);
        u->tag = "ROLLBACK"; /* as PostgreSQL answers the COMMIT of a failed block */
        return chain(s, stmt->chain, &own);
    }
    if (s->block != BLOCK_EXPLICIT) {
        if (stmt->chain)
            return status_new(ST_NO_ACTIVE_TRANSACTION,
                              "COMMIT AND CHAIN can only be used in transaction blocks");
        notice(s, ST_NO_ACTIVE_TRANSACTION, "there is no transaction in progress");
    }
    s->cause.statement = stmt;
    st = transaction_commit(s);
    s->cause.statement = NULL;
    return st_ok(st) ? chain(s, stmt->chain, &own) : st;
}

status utility_rollback(struct sql_session *s, struct utility_call *u)
{
    const PgQuery__TransactionStmt *stmt = u->node->transaction_stmt;
    struct txn_modes                own = transaction_modes(s);

    if (s->block != BLOCK_EXPLICIT && s->block != BLOCK_FAILED) {
        if (stmt->chain)
            return status_new(ST_NO_ACTIVE_TRANSACTION,
                              "ROLLBACK AND CHAIN can only be used in transaction blocks");
        notice(s, ST_NO_ACTIVE_TRANSACTION, "there is no transaction in progress");
    }
    count_and_roll_back(s);
    return chain(s, stmt->chain, &own);
}

static struct savepoint *savepoint_find(struct sql_session *s, const char *name)
{
    struct savepoint *p = s->savepoints;

    while (p != NULL && strcmp(p->name, name) != 0)
        p = p->outer;
    return p;
}

static status need_block(struct sql_session *s, const char *command)
{
    if (s->block == BLOCK_EXPLICIT || s->block == BLOCK_FAILED)
        return STATUS_OK;
    return status_new(ST_NO_ACTIVE_TRANSACTION, "%s can only be used in transaction blocks",
                      command);
}

status utility_savepoint(struct sql_session *s, struct utility_call *u)
{
    const char       *name = u->node->transaction_stmt->savepoint_name;
    struct savepoint *p;
    struct undo_mark  mark;

    TRY_RETURN(need_block(s, "SAVEPOINT"));
    TRY_RETURN(transaction_begin_statement(s));
    TRY_RETURN(mem_account_check_more(&s->account, SAVEPOINT_COST + SAVEPOINT_SPARE));
    TRY_RETURN(undo_set_mark(&s->context, UNDO_ROLLBACK_TO, &mark));
    ASSERT(mark.depth == (s->savepoints != NULL ? s->savepoints->mark.depth : 0) + 1);
    mem_account_charge(&s->account, SAVEPOINT_COST);
    p = heap_must_alloc(s->heap, 1, sizeof *p);
    p->name = heap_strdup(s->heap, name);
    p->mark = mark;
    p->read_only = txn_is_read_only(s->txn);
    p->outer = s->savepoints;
    s->savepoints = p;
    return STATUS_OK;
}

static status savepoint_missing(const char *name)
{
    return status_new(ST_INVALID_SAVEPOINT, "savepoint \"%s\" does not exist", name);
}

status utility_release(struct sql_session *s, struct utility_call *u)
{
    const char       *name = u->node->transaction_stmt->savepoint_name;
    struct savepoint *p;

    TRY_RETURN(need_block(s, "RELEASE SAVEPOINT"));
    TRY_RETURN(transaction_begin_statement(s));
    p = savepoint_find(s, name);
    if (p == NULL)
        return savepoint_missing(name);
    TRY_RETURN(undo_release(&s->context, &p->mark));
    while (s->savepoints != p)
        savepoint_pop(s);
    savepoint_pop(s);
    return STATUS_OK;
}

status utility_rollback_to(struct sql_session *s, struct utility_call *u)
{
    const char       *name = u->node->transaction_stmt->savepoint_name;
    struct savepoint *p;

    TRY_RETURN(need_block(s, "ROLLBACK TO SAVEPOINT"));
    if (s->place.is_lost)
        return session_lost_error();
    if (s->has_lost_savepoints)
        return status_hint(
            status_new(ST_SERIALIZATION,
                       "could not serialize access: the whole transaction has been rolled back"),
            "Send ROLLBACK, and run the transaction again.");
    p = savepoint_find(s, name);
    if (p == NULL)
        return savepoint_missing(name);
    while (s->savepoints != p)
        savepoint_pop(s);
    TRY_RETURN(undo_to(&s->context, &p->mark, UNDO_ROLLBACK_TO));
    s->block = BLOCK_EXPLICIT;
    return STATUS_OK;
}

static status not_prepared(void)
{
    return status_new(ST_FEATURE_NOT_SUPPORTED,
                      "prepared transactions (PREPARE TRANSACTION) are not supported");
}

/* It ends the block, whatever the outcome. */
status utility_prepare_transaction(struct sql_session *s, struct utility_call *u)
{
    bool could_commit = s->block == BLOCK_EXPLICIT;

    TRY_RETURN(utility_rollback(s, u));
    return could_commit ? not_prepared() : STATUS_OK;
}

/* COMMIT PREPARED and ROLLBACK PREPARED. */
status utility_end_prepared(struct sql_session *s, struct utility_call *u)
{
    (void)s, (void)u;
    return not_prepared();
}
