/* lib/sql/session/session_internal.h: shared by the files of this folder, and by lib/ship, which
 * moves the state of a session between nodes. */
#ifndef LINERA_SQL_SESSION_SESSION_INTERNAL_H
#define LINERA_SQL_SESSION_SESSION_INTERNAL_H

#include "audit/audit.h"
#include "base/hmap.h"
#include "base/list.h"
#include "base/metrics.h"
#include "env/env.h"
#include "jobs/runner.h"
#include "sql/bind/bind.h"
#include "sql/catalog/counters.h"
#include "sql/parse/normalise.h"
#include "sql/parse/parse.h"
#include "sql/routine_calls.h"
#include "sql/session/advisory.h"
#include "sql/notify/notify.h"
#include "sql/session/hooks.h"
#include "sql/session/past.h"
#include "sql/session/process_id.h"
#include "sql/session/session.h"
#include "sql/session/settings.h"
#include "sql/session/statement_log.h"
#include "sql/session/temp_sweeper.h"
#include "sql/session/write_pause.h"
#include "sql/statement/background.h"
#include "sql/statement/plan_cache.h"
#include "sql/statement/runner.h"
#include "sql/statement/undo.h"
#include "sql/types/encoding.h"
#include "txn/txn.h"

struct current_row;
struct cursor;
struct exported_snapshot;
struct feed;
struct fiber;
struct fn_call;
struct held_rows;
struct retry;

enum { SEARCH_PATH_MAX = 63, ROLE_NAME_SIZE = 64, REPORTED_MAX = 16 };

/* One server's part in --sql-memory (node_memory.c). The atomics are hints, and only the home's count. */
struct node_memory {
    size_t                           told;    /* what this server has added to `used` */
    size_t                           foreign; /* what its pool counts for the other servers */
    size_t                           told_before_appeal;
    bool                             owes_answer;
    _Atomic size_t                   used; /* by all servers */
    /* Of the last appeal. */
    _Atomic unsigned                 answers_due;
    _Atomic uint64_t                 appeal_end_us;
    _Atomic size_t                   overdraft; /* by how much the appellant has grown since */
    const struct sql_server *_Atomic appellant;
};

/* One server's part in the memory of a role (workers.h). */
struct shared_memory {
    size_t         foreign; /* what the other servers use; the account counts it as its own */
    size_t         told;    /* what this server has added to the home's `used` */
    _Atomic size_t used;    /* by all servers; only the home's counts. It orders nothing */
};

/* The limits of a role, and what its sessions on this node have used of them. 0: no limit. */
struct role_usage {
    size_t             session_count;
    uint64_t           statements_per_second, statement_time_ms;
    uint64_t           spent, spent_at_us; /* millionths of a statement that are not refilled yet */
    struct mem_account account;            /* between the sessions' and the node's */
    char               account_name[2 * ROLE_NAME_SIZE];
    struct role_usage *home; /* on a worker: the home's, where it counts as one session */
    struct shared_memory memory;
};

/* The OIDs of the two users are in the context, whose names point here. */
struct identity {
    uint32_t login_oid;
    uint32_t role_oid;     /* SET ROLE; 0: none */
    bool     is_superuser; /* the current user */
    char     user[ROLE_NAME_SIZE], session_user[ROLE_NAME_SIZE];
};

/* What the audit log is to learn of the running statement. Sets of classes are unsigned. */
struct audited {
    unsigned    of_roles;   /* that the session's roles ask for */
    unsigned    classes;    /* that anybody has asked for since it began; 0: nothing is noted */
    unsigned    of_plans;   /* that its plans belong to */
    unsigned    of_effects; /* that it has done beside its plans: by functions and cascades */
    char        role[ROLE_NAME_SIZE];
    struct hmap objects, others; /* sets of names: of its plans, and of those effects */
    struct buf  shape;
    status      skipped;    /* the first warning about a part that it had no right to */
    struct umap last_known; /* by OID, the classes of roles that have any: they outlive DROP ROLE */
};

struct sql_server {
    struct env               *env;
    struct heap              *heap;
    struct catalog           *catalog;
    struct txn_system        *txns;
    struct sql_server_options options;
    int64_t                   start_us;
    struct mem_account        account;
    char                     *temp_dir; /* NULL: nothing spills */
    bool                      temp_is_encrypted;
    struct background         background;
    struct job_kind           job_kinds[4];
    struct job_runner        *jobs;
    struct feed              *feed;
    struct temp_sweeper      *temp_sweeper;
    struct fiber             *analyzer; /* auto_analyze.c; NULL: off */
    struct env_cond           analyze_due;
    bool                      analyze_stopping;
    struct list               sessions;
    struct list               with_spare; /* spare.c: those that may have something to give back */
    size_t                    session_count, twin_count; /* twins are among the sessions */
    uint64_t                  shipped, shipped_lost, hosted;
    const struct session_hooks *hooks; /* NULL: transactions run only here */
    void                       *hooks_ctx;
    uint32_t                    process_id_next; /* counts from process_ids.first */
    struct process_ids          process_ids;
    struct umap                 by_process_id; /* -> struct sql_session * */
    bool                        draining;
    struct fiber               *watch; /* interrupt.c */
    struct env_cond             watch_changed;
    uint64_t                    watch_until_us; /* when it looks next; 0: when it is told to */
    bool                        watch_stopping;
    uint64_t                    statements_total, errors_total, rows_total;
    uint64_t                    replays_attempted, replays_succeeded, replays_diverged;
    struct time_zones          *zones; /* types/timezone.h */
    struct statement_stats     *stats;
    struct lock_log            *lock_log; /* NULL before its first use */
    struct metric_histogram     statement_us;
    struct server_timing       *timing;                  /* timing.h; NULL: there is no tracer */
    uint64_t                    log_position;            /* monitoring.c */
    bool                        log_position_is_current; /* no write has committed here since */
    struct statement_guard      guard;
    struct umap                 role_usages; /* by OID */
    struct role_usage           no_usage;    /* of sessions that have not logged in yet */
    /* workers.h */
    struct sql_server          *home;    /* NULL: this is the home's */
    struct server_workers      *workers; /* of the home's; NULL: there are none */
    bool                        shares_limits;
    struct node_memory          memory;
    struct write_pause          write_pause; /* workers use the home's */
};

enum interrupt {
    INTERRUPT_NONE,
    INTERRUPT_REQUEST,
    INTERRUPT_TIMEOUT,
    INTERRUPT_ROLE_TIME,  /* linera.max_statement_time */
    INTERRUPT_RETRY_TIME, /* linera.retry_timeout: it ends a replay, not the statement */
    INTERRUPT_GONE,
    INTERRUPT_MEMORY, /* the node is short of it, and the statement holds the most */
};

/* How the running transaction came to be. */
enum txn_block {
    BLOCK_NONE,     /* no transaction */
    BLOCK_IMPLICIT, /* of one statement, of a simple query with several, or of a pipeline until Sync
                     */
    BLOCK_EXPLICIT, /* BEGIN */
    BLOCK_FAILED,   /* BEGIN, and an error since: only ROLLBACK, COMMIT and ROLLBACK TO are heard */
};

struct portal {
    int           references; /* of the session by name, of a replay */
    struct runner run;        /* its arena holds the formats, too */
    size_t        depth;      /* of the innermost mark when it was made; 0: none */
    uint64_t due_as; /* after Bind: the number of the next request. 0 from the first Execute on */
    const int16_t              *formats;  /* one per result column; NULL: text */
    bool                        has_rows; /* as Bind found it: FETCH of a missing cursor has none */
    size_t                      column_count; /* of a utility statement's rows */
    const struct result_column *columns;
    bool                        unbound; /* its Bind has failed */
    bool              failed; /* an error has ended it, or what its transaction did so far */
    bool              done;
    bool              was_suspended;
    bool              is_audited; /* its first run has been recorded */
    const char       *tag;        /* of a utility statement with rows that has run */
    struct held_rows *held;       /* ... and those that its client has not asked for yet */
    bool              binary;     /* DECLARE BINARY: simple queries get binary rows, too */
    struct cursor    *cursor;     /* cursor.c; NULL: neither declared nor fetched from */
    struct current_row
                     *current; /* current_row.c; NULL: its rows carry no keys, or it is not open */
    bool              is_scrollable, is_holdable;
    bool              is_held;   /* it has outlived its transaction */
    bool              silent;    /* rows are counted, not sent: MOVE */
    struct past_read *past;      /* the time of its query, an owned reference; NULL: the present */
    uint64_t          row_count; /* of all runs */
    int64_t           created_us;
    uint64_t          elapsed_us; /* of the runs before this one, which were suspended */
    char              name[];
};

struct savepoint {
    struct savepoint *outer;
    char             *name;
    struct undo_mark  mark;
    bool              read_only; /* the transaction, when it was made */
};

/* What BEGIN has chosen: AND CHAIN and a twin take it over. */
struct opening {
    char   isolation[32];
    bool   is_named, read_only, deferrable;
    hlc_ts as_of; /* 0: the present. Only AND CHAIN takes it over: such a block is not shipped */
};

/* What the commit that may follow is part of. */
struct commit_cause {
    bool                            is_answered; /* its statements have written all their output */
    const PgQuery__TransactionStmt *statement;   /* NULL: it is implicit */
    slice                           rest;        /* the statements behind it in a simple query */
};

struct sql_session {
    struct sql_context    context;
    struct sql_server    *server;
    struct list           link, spare_link;
    struct heap          *heap;
    struct result_sink   *sink;
    struct mem_account    account;
    struct settings      *settings;
    uint32_t              process_id, secret;
    uint32_t              local_id; /* in by_process_id; a twin has the process id of its home */
    int64_t               node_start_us;
    char                 *user, *database, *client_address;
    struct session_socket socket;
    struct fiber         *fiber;     /* the one that serves the session */
    bool                  running;   /* between interruptible_begin() and its end */
    enum interrupt        interrupt; /* why the running statement is to end */
    bool                  terminated;
    struct umap           silent_nodes;      /* that have not answered the running statement */
    uint64_t              deadline_us;       /* of the statement, monotonic; 0: none */
    uint64_t              statement_mono_us; /* when it began */
    uint64_t              statement_rows;
    uint64_t retry_until_us; /* for the running request; 0: it has not met a conflict */
    int64_t  several_us;     /* when the running query of several statements came; 0: none runs */
    const struct portal *utility; /* runs a utility statement; NULL: none, or a simple query */
    struct txn          *txn;
    struct catalog_view *view;
    struct temp_space    temp;
    struct txn          *resume; /* replay.c: the snapshot that the next transaction reads at */
    enum txn_block       block;
    struct savepoint    *savepoints;
    struct undo_list     undo;
    struct plan_cache   *plans; /* of simple statements, by shape */
    struct normalised    normalised;
    struct hmap          statements, portals; /* by name */
    struct arena        *scratch;             /* of the running simple query */
    int64_t              start_us, state_change_us, query_start_us;
    char                 query_text[1024]; /* the newest, cut, for pg_stat_activity */
    slice client_query;       /* the running message, whole, for current_query(); else no data */
    bool  open;               /* the client may be told of changed settings */
    bool  several;            /* the simple query holds several statements */
    bool  pipelined;          /* Execute has run something that Sync will commit */
    bool  commit_now;         /* the running statement is committed without Sync */
    bool  setting;            /* a setting gets a new value, not an old one back */
    bool  refuses_views;      /* restrict_nonsystem_relation_kind */
    bool  isolation_named;    /* the client has set the level of this transaction */
    struct held_rows *held;   /* rows go there, not to the client; NULL: to the client */
    struct replay    *replay; /* of the running transaction */
    bool              settings_changed;       /* a reported one; perhaps back to what it was */
    char             *reported[REPORTED_MAX]; /* what the client was told; NULL: nothing */
    bool              search_path_changed;    /* since it was last split into names */
    char             *search_path_text;       /* holds the names */
    const char       *search_path[SEARCH_PATH_MAX];
    size_t            search_path_count;

    const struct tls_info *tls; /* NULL: the connection is plain */
    struct identity        identity;
    struct audited         audit;
    struct statement_log   log;
    struct role_usage     *usage;
    uint64_t               limits_digest; /* of the role's settings when they were last read */
    bool                   is_counted;    /* against limits of connections */
    bool                   has_paid;      /* the running statement was counted against the rate */
    enum interrupt         deadline_kind; /* what deadline_us stands for */
    uint64_t               checks;        /* for interrupts, by the running statement */

    struct recoder            recoder;  /* client_encoding */
    struct exported_snapshot *exported; /* snapshots.c */
    slice                     message;  /* the running simple query, if it has one statement */
    struct session_timing    *timing;   /* timing.h; NULL: nothing was measured yet */
    struct advisory_locks     advisory;
    struct notifier          *notifier;   /* NULL before its first use */
    status                    end_reason; /* of session_end(); owned */
    bool                      is_final;   /* the running statement must not be attempted again */
    bool                      is_alone;   /* it is a whole transaction, which can begin again */
    bool                      has_lost_savepoints; /* by a replay that has failed */
    uint64_t request_count;   /* statements and commits that the client has asked for */
    bool     shares_snapshot; /* the transaction has exported or imported it */
    uint64_t ready_count;     /* answers that the client has waited for */
    uint64_t statements_version, unnamed_version; /* grow when prepared statements change */
    bool     is_untouched; /* no statement has begun since BEGIN, or since lib/ship has set this */
    struct routine_state routines;
    const struct portal
                       *calling_portal; /* `utility`, while a routine of it runs such a statement */
    bool                is_changing_schema; /* DDL runs, other than the query of a new table */
    struct commit_cause cause;
    struct session_past past;
    struct session_place place;
    struct travel       *travel; /* NULL: the server has no hooks */
    struct parse_result behind; /* the statements of the simple query that follow the running one */
    struct series      *series; /* series.c; NULL: none has begun */

    bool hides_literals; /* as in struct session_start */
    bool has_appealed;   /* the running statement: node_memory.c */
    bool is_long;        /* the running statement: its notices do not wait for its end */
    bool has_notices;    /* of the running statement, which wait in the sink */
    bool is_forwarded;   /* of a twin: no statement has begun since the last request */
};

/* session.c: a session that has not logged in. Errors as session_open(). */
status           session_create(struct sql_server *server, const struct session_start *start,
                                struct result_sink *sink, struct sql_session **out) MUST_CHECK;
/* session.c: ParameterStatus, unless the client has that value, or `id` is no reported setting. */
void             session_tell_setting(struct sql_session *s, int id, const char *value);
/* interrupt.c: a member of struct sql_facts. */
void MAY_YIELD   session_expect_wait(struct sql_context *c, uint64_t us);
/* peers.c: pg_stat_reset() on all nodes; `oid` as for counters_reset(). */
status MAY_YIELD peers_reset_counters(struct sql_session *s, uint32_t oid) MUST_CHECK;
/* session.c: as the hook before_binding(). */
status           session_before_binding(struct sql_session *s) MUST_CHECK;
/* session.c: give another view the search path, borrowed until the session's next statement. */
void             session_lend_search_path(struct sql_session *s, struct catalog_view *v);
/* run.c: for pg_stat_activity. */
void             session_show_text(struct sql_session *s, slice text);

/* run.c: errors that another way to run the statement would not cure, or not give a second time. */
bool statement_error_is_final(status st);
/* run.c: false if the text is to be planned as it stands. */
bool statement_find_shape(const struct sql_session *s, struct normalised *n, slice text);
/* run.c: the arrays are in `a`. */
struct bind_values literals_as_values(struct arena *a, const struct normalised *n);

/* session.c: by process id. */
void session_infos_sort(struct heap *heap, struct session_info *infos, size_t count);

/* functions.c: FEATURE_NOT_SUPPORTED in work without a client, such as a job. */
status session_of_call(const struct fn_call *call, struct sql_session **out) MUST_CHECK;

/* monitoring.c: the position of pg_current_wal_lsn() as this node knows it, at least `heard`. */
uint64_t         server_log_position(struct sql_server *server, uint64_t heard);
/* peers.c: the same of all nodes that answer. */
status MAY_YIELD peers_log_position(struct sql_session *s, uint64_t *out) MUST_CHECK;

/* monitoring.c: add one to a counter of the session's database. */
void session_count(const struct sql_session *s, enum counter which);

/* long_names.c: send a notice for each name in the text that the parser cuts. */
status MAY_YIELD session_note_long_names(struct sql_session *s, slice text) MUST_CHECK;

/* undo_parts.c: without a mark. */
struct undo_list session_undo_list(void);

/* facts.c */
extern const struct sql_facts session_facts;

/* ---- identity.c ---- */

/* Become the role that the client has named. 28000: it is missing, or may not log in. */
status MAY_YIELD identity_log_in(struct sql_session *s) MUST_CHECK;
/* A transaction has begun: roles may have other names and attributes. */
void             identity_follow(struct sql_session *s);
/* Within a transaction, names are followed too: policies compare them. */
void             identity_follow_names(struct sql_session *s);
/* `id` is SETTING_ROLE or SETTING_SESSION_AUTHORIZATION. Finding gives 0 for the role "none". */
status MAY_YIELD identity_find(struct sql_session *s, enum setting_id id, const char *name,
                               uint32_t *oid) MUST_CHECK;
/* Check the privilege, and change the setting; `name` NULL resets. */
status MAY_YIELD identity_set(struct sql_session *s, enum setting_id id, const char *name,
                              enum setting_scope scope) MUST_CHECK;
/* Make a value of the setting effective, a new one or a restored one. */
void             identity_apply(struct sql_session *s, enum setting_id id, const char *value);
/* settings_get(), with names for the OIDs of roles. */
const char      *session_setting_text(const struct sql_session *s, enum setting_id id);

/* ---- stored_settings.c ---- */

/* INSUFFICIENT_PRIVILEGE: the current user may not SET it. */
status MAY_YIELD setting_check_privilege(struct sql_session *s, enum setting_id id) MUST_CHECK;
/* Whether the current user may see its value. The check gives INSUFFICIENT_PRIVILEGE. */
bool             setting_is_visible(const struct sql_session *s, enum setting_id id);
status           setting_check_visible(const struct sql_session *s, enum setting_id id) MUST_CHECK;
/* It has just been set. Tell the client if the server does not do what the value says. */
void             setting_report_no_effect(struct sql_session *s, enum setting_id id);
/* Members of struct sql_facts. */
status MAY_YIELD stored_setting_check(struct sql_context *c, struct arena *a,
                                      const PgQuery__VariableSetStmt *stmt,
                                      struct setting_change          *x) MUST_CHECK;
bool             stored_setting_is_allowed(struct sql_context *c, uint32_t role, const char *name);
/* What is stored for a SETTING_OF_ROLE, or its default. */
const char      *role_setting(const struct role_desc *role, enum setting_id id);
/* Those for everybody, then the database's, then the role's, then the role's in this database. */
status MAY_YIELD stored_settings_apply(struct sql_session *s, const struct database_desc *database)
    MUST_CHECK;

/* ---- limits.c ---- */

/* Share the limits of the role that has logged in, until the session leaves. */
void             limits_join(struct sql_session *s);
void             limits_leave(struct sql_session *s);
void             limits_free(struct sql_server *server);
/* A transaction has begun: the role may have other limits. */
void             limits_follow(struct sql_session *s);
/* With `shares_limits`: exchange with the other servers what is used of the node's and the role's memory. */
void             limits_share(struct sql_session *s);
/* TOO_MANY_CONNECTIONS, for the role or the database. */
status MAY_YIELD limits_admit_connection(struct sql_session         *s,
                                         const struct database_desc *database) MUST_CHECK;
/* For a role with a rate. CONFIGURATION_LIMIT_EXCEEDED: the statement must not run. */
status limits_count_statement(struct sql_session *s, const PgQuery__Node *node) MUST_CHECK;
/* The error of INTERRUPT_ROLE_TIME. */
status limits_time_is_up(const struct sql_session *s) MUST_CHECK;

/* ---- audited.c ---- */

void           audited_init(struct sql_session *s);
void           audited_deinit(struct sql_session *s);
/* What the statement does beside its plans. These three are for any statement. */
void           audited_note_relation(struct sql_context *c, uint32_t oid, bool is_write);
/* It has changed a setting of identity, or failed to. At the login this makes an entry of its own.
 * `st` and `warning` are borrowed. */
void           audited_note_identity(struct sql_session *s, enum setting_id id, status st);
void           audited_note_skipped(struct sql_session *s, status warning);
/* The session's roles, or their settings, may have changed. */
void           audited_follow(struct sql_session *s, const struct catalog_view *v);
/* A statement begins. The next four are for one with s->audit.classes. */
void           audited_begin(struct sql_session *s);
/* DISK_FULL: the statement must not run, because its entry would be lost. */
status         audited_admit(const struct sql_session *s, const PgQuery__Node *node) MUST_CHECK;
/* The statement runs the plan of `p`; in the second call, under the text of `p`. */
void           audited_note_plan(struct sql_session *s, const struct prepared *p);
void           audited_note_prepared(struct sql_session *s, const struct prepared *p);
/* It has ended with `st`, which is borrowed. `node` may be NULL. */
void MAY_YIELD audited_record(struct sql_session *s, const PgQuery__Node *node, slice text,
                              status st);
/* A statement has failed before it could begin: at Bind, or earlier. */
void MAY_YIELD audited_record_bind_error(struct sql_session *s, const struct prepared *p,
                                         status st);
void MAY_YIELD audited_record_error(struct sql_session *s, const PgQuery__Node *node, slice text,
                                    status st);

static inline void audit_plan(struct sql_session *s, const struct prepared *p)
{
    if (UNLIKELY(s->audit.classes != 0))
        audited_note_plan(s, p);
}

/* ---- interrupt.c ---- */

/* The fiber that keeps time limits. */
status session_watch_start(struct sql_server *server) MUST_CHECK;
void   session_watch_stop(struct sql_server *server);
/* Let it look at the sessions at that time, or earlier. */
void   session_watch_by(struct sql_server *server, uint64_t at_us);
/* Of the server's account: end the statement of the session that `member` is the account of. */
void   session_chosen_to_fail(struct mem_account *member);
/* Between these two, cancellation has a target and statement_timeout runs. The end
 * takes `st` and returns it, or what stands behind it when the work was interrupted. */
void   interruptible_begin(struct sql_session *s);
status interruptible_end(struct sql_session *s, status st) MUST_CHECK;
/* The role's limit of time has changed: apply it to the statement that runs, if there is one. */
void   session_renew_deadline(struct sql_session *s);
/* sql_check_interrupts() of a session. */
status session_check_interrupts(struct sql_context *c) MUST_CHECK;
/* End the running statement, if there is one. */
void   session_cancel(struct sql_session *s);
/* End the session: a cancellation that stays, as at the server's end. */
void   session_terminate(struct sql_session *s);
/* As session_terminate(), and tell its client why; `reason` is taken over. */
void   session_end(struct sql_session *s, status reason);

/* How long the client may now keep silent; 0: as long as it likes. */
uint64_t         session_idle_limit_us(const struct sql_session *s);
/* When linera.retry_timeout ends if it begins now; 0: never. */
uint64_t         session_retry_deadline(const struct sql_session *s);
/* Whether the running request may be attempted again after `st`, which is borrowed: by `retry`, and
 * within linera.retry_timeout of its first conflict. */
bool             session_may_retry(struct sql_session *s, const struct retry *retry, status st);
/* Call `replay` until s->retry_until_us at most. TIMED_OUT: it was interrupted then. */
status MAY_YIELD session_limit_replay(struct sql_session *s,
                                      status (*replay)(struct sql_session *s)) MUST_CHECK;

/* ---- spare.c ---- */

/* The session may have kept a plan. Forgetting must precede its end. */
void spare_note(struct sql_session *s);
void spare_forget(struct sql_session *s);
/* A run of `p` has failed. */
void spare_note_failure(struct sql_session *s, const struct prepared *p);
/* Of the server's account. */
void spare_give_back(struct mem_account *pool, const struct mem_account *full, size_t used_max);

/* ---- notifications.c: as in sql/notify/notify.h ---- */

status session_notify(struct sql_session *s, slice channel, slice payload) MUST_CHECK;
status session_listen(struct sql_session *s, slice channel) MUST_CHECK;
status session_unlisten(struct sql_session *s, slice channel) MUST_CHECK;

/* ---- peers.c ---- */

/* Serve other nodes' requests about sessions; stopping waits for those under way. */
void             peers_start(struct sql_server *server);
void MAY_YIELD   peers_stop(struct sql_server *server);
/* What all nodes answer, whoever asks. */
status MAY_YIELD peers_survey(struct sql_session *s, struct arena *a,
                              const struct activity_query *q, struct activity *out) MUST_CHECK;
/* pg_stat_statements_reset() on all nodes that answer. */
status MAY_YIELD peers_reset_statements(struct sql_session *s, const char *database,
                                        const char *user, uint64_t id) MUST_CHECK;
/* Whether that session of any node has exported the snapshot, in this session's database. */
status MAY_YIELD peers_find_snapshot(struct sql_session *s, uint32_t process_id, hlc_ts ts,
                                     bool *found) MUST_CHECK;
/* Members of struct sql_facts. */
status MAY_YIELD peers_signal(struct sql_context *c, enum session_signal signal,
                              uint32_t process_id, bool *found) MUST_CHECK;
status MAY_YIELD peers_activity(struct sql_context *c, struct arena *a,
                                const struct activity_query *q, struct activity *out) MUST_CHECK;

/* ---- snapshots.c ---- */

bool snapshot_is_exported(const struct sql_session *s, uint32_t database_oid, hlc_ts ts);
/* SET TRANSACTION SNAPSHOT */
status MAY_YIELD snapshot_import(struct sql_session *s, const char *id) MUST_CHECK;
/* The transaction has ended. */
void             snapshots_end(struct sql_session *s);

/* ---- admit.c ---- */

/* The session begins to work for this statement, whose text lives until interruptible_end().
 * INTERNAL: it is refused. */
status statement_admit(struct sql_session *s, slice text) MUST_CHECK;
/* The same for the text of a message, which may hold several statements. */
status text_admit(struct sql_session *s, slice text) MUST_CHECK;

/* A member of struct sql_facts. INTERNAL: the shape is refused to the current user. */
status plan_admit(struct sql_context *c, const struct prepared *p, const struct planned *planned)
    MUST_CHECK;
/* The text of a message as the grammar is to read it (parse/respell.h), perhaps in s->scratch. An error
 * in a text that differs from the client's needs respell_position(). */
status MAY_YIELD text_respell(struct sql_session *s, slice text, slice *out) MUST_CHECK;

/* ---- transaction.c ---- */

/* Make sure a transaction runs, and take a new statement step in it. */
status transaction_begin_statement(struct sql_session *s) MUST_CHECK;
/* End an implicit transaction; an explicit one stays. `failed`: roll back, or mark the block as
 * failed. */
status transaction_end_statement(struct sql_session *s, bool failed) MUST_CHECK;
status transaction_commit(struct sql_session *s) MUST_CHECK;
/* As PostgreSQL counts: after BEGIN, and within a query of several statements. */
bool   transaction_is_block(const struct sql_session *s);
void   transaction_rollback(struct sql_session *s);
/* The same, leaving portals alone: they will go on in the transaction's next attempt. */
void   transaction_abandon(struct sql_session *s);
/* SET TRANSACTION, or with `characteristics` SET SESSION CHARACTERISTICS AS TRANSACTION. */
status transaction_set_options(struct sql_session *s, PgQuery__Node *const *options, size_t count,
                               bool characteristics) MUST_CHECK;
/* The modes of the running transaction. */
struct opening   transaction_opening(const struct sql_session *s);
/* Begin a block with these modes. No transaction may run. */
status MAY_YIELD transaction_open_block(struct sql_session *s, const struct opening *o) MUST_CHECK;
/* Whether the running transaction, or else the next one, is READ COMMITTED. */
bool             session_is_read_committed(const struct sql_session *s);
/* What the statements of a lost block fail with. */
status           session_lost_error(void) MUST_CHECK;
/* transaction_isolation and its kin: they hold for the running transaction alone. */
bool             transaction_owns(int id);
/* Make one of them effective. 25001 when the transaction has gone too far for it. */
status transaction_apply(struct sql_session *s, enum setting_id id, const char *value) MUST_CHECK;
/* PostgreSQL's warning for what has no effect outside of a block. */
void   transaction_warn_no_block(struct sql_session *s, const char *command);
/* session.c: hand the search path to the transaction's view of the catalog. */
void   session_apply_search_path(struct sql_session *s);
/* session.c: SET and the startup packet; names with a dot need not be known. */
status session_set(struct sql_session *s, slice name, const char *value, enum setting_scope scope)
    MUST_CHECK;
/* The same without a check of the privilege to set it. */
status session_assign(struct sql_session *s, slice name, const char *value,
                      enum setting_scope scope) MUST_CHECK;
status session_start_options(struct sql_session *s, const char *options) MUST_CHECK;

/* ---- statements.c ---- */

status           in_failed_transaction(void) MUST_CHECK;
status           portal_missing(const struct sql_session *s, const char *name) MUST_CHECK;
status           statement_missing(const struct sql_session *s, const char *name) MUST_CHECK;
/* *out is NULL when there is none. A statement that came from another node is parsed now. */
status MAY_YIELD prepared_find(struct sql_session *s, const char *name, struct prepared **out)
    MUST_CHECK;
/* Add under its name; the unnamed one replaces its predecessor. */
status                      prepared_add(struct sql_session *s, struct prepared *p) MUST_CHECK;
/* Parse analysis of p->node: plans what can be planned, so that types and columns are known. */
status                      prepared_analyse(struct sql_session *s, struct prepared *p) MUST_CHECK;
/* Begin a statement, and make sure that the columns of the plan are those to tell the client. */
status MAY_YIELD            prepared_describe(struct sql_session *s, struct prepared *p) MUST_CHECK;
const struct result_column *prepared_columns(const struct prepared *p, size_t *count);
void                        session_close_all_statements(struct sql_session *s);
/* DEALLOCATE ALL leaves the unnamed one. */
void                        session_close_named_statements(struct sql_session *s);
/* The statement that runs now runs `p` for its own query: DECLARE CURSOR and EXPLAIN. Gives `p` the
 * parameter types that the running one has been given; session_inherit_params() the values. */
void                        prepared_inherit_params(struct sql_session *s, struct prepared *p);
void                        session_inherit_params(struct sql_session *s, struct runner *r);

/* ---- portal.c ---- */

struct portal *portal_new(struct sql_session *s, const char *name, struct prepared *p);

/* The values of $1 ... by the statement's types, copied into the portal. */
status portal_decode_params(struct sql_session *s, struct portal *x, const struct bind_values *v)
    MUST_CHECK;
/* past_enter() for a query that is about to get these values. */
status MAY_YIELD            portal_enter_time(struct sql_session *s, struct prepared *p,
                                              const struct bind_values *v) MUST_CHECK;
struct portal              *portal_find(struct sql_session *s, const char *name);
/* Give a reference back; the last one frees. What it runs ends in any case. Accepts NULL. */
void                        portal_free(struct sql_session *s, struct portal *p);
/* runner_open() for a portal that may stop on a row. */
status MAY_YIELD            portal_open(struct portal *x) MUST_CHECK;
/* End what it runs, and give back what that holds. */
void                        portal_stop(struct portal *x);
/* Whether its plan is that of a query without writes. */
bool                        portal_only_reads(const struct portal *x);
/* Columns of its rows, by the plan that it runs. */
const struct result_column *portal_columns(const struct portal *x, size_t *count);
/* Before a commit, and after its success: cursors WITH HOLD keep their rows, the others end. */
status MAY_YIELD            portals_hold(struct sql_session *s) MUST_CHECK;
void                        portals_mark_held(struct sql_session *s);
/* All portals that are not held end with their transaction. */
void                        portals_close_all(struct sql_session *s);
/* Whether the running statement is its own, or one that it has called. */
bool                        portal_is_active(const struct sql_session *s, const struct portal *x);
/* CLOSE ALL: all but the one that runs. */
void                        portals_close_others(struct sql_session *s);
/* Whether one has been bound and not executed yet. */
bool                        portals_await_execute(const struct sql_session *s);
/* Those made since the mark of this depth, for ROLLBACK TO ... */
void                        portals_close_since(struct sql_session *s, size_t depth);
/* ... and for an error behind it: they keep their names and run no more. */
void                        portals_fail_since(struct sql_session *s, size_t depth);
/* RELEASE: they belong to what is outside of the savepoint. */
void                        portals_release(struct sql_session *s, size_t depth);

/* ---- run.c ---- */

/* Run a portal to its end or `rows_max`; sends rows and completion to the sink. */
status portal_run(struct sql_session *s, struct portal *p, uint32_t rows_max, bool *suspended)
    MUST_CHECK;
/* The planned part of it: EXECUTE and FETCH run portals of their own. */
status portal_send_rows(struct portal *p, uint64_t rows_max, bool *suspended) MUST_CHECK;
status portal_cannot_run(const struct portal *x) MUST_CHECK;
/* A statement's rows, to the client or to where they are held for it. */
status session_send_rows(struct sql_session *s, const struct batch *b, const int16_t *formats)
    MUST_CHECK;
/* "COPY 12", in `a`; the second for a planned statement. */
const char *counted_tag(struct arena *a, const char *word, uint64_t rows);
const char *command_tag(struct arena *a, const PgQuery__Node *node, uint64_t rows);

/* Put an unnamed portal there that nothing can run, as one of `node` would be. Accepts NULL. */
void portal_leave_spent(struct sql_session *s, const PgQuery__Node *node, bool has_rows);

/* Run one statement as part of the running transaction, which it leaves open. */
status statement_run_text(struct sql_session *s, slice text) MUST_CHECK;

/* ---- replay.c ---- */

struct replay *replay_new(struct heap *heap);
void           replay_free(struct sql_session *s);
/* Nothing has run yet, or what has run has ended. */
void           replay_reset(struct sql_session *s);
/* A transaction begins. */
void           replay_new_transaction(struct sql_session *s);
bool           replay_is_running(const struct sql_session *s);
/* The transaction has begun by transaction_open_block(), and so does each further attempt. */
void           replay_note_opening(struct sql_session *s, const struct opening *o);
/* The running transaction will not be run again. */
void           replay_off(struct sql_session *s);
/* A statement begins, for the first time or again. */
void           replay_begin(struct sql_session *s);
/* It has succeeded: keep `text`, or the portal `x` if that is not NULL. `node` NULL: it was
 * planned. */
void   replay_note(struct sql_session *s, const PgQuery__Node *node, slice text, struct portal *x);
/* It has failed with `st`, which is taken over. OK: the transaction, begun anew, stands where it
 * stood before the statement (of portal `x`, or NULL), nothing of which was written: run it again.
 * Otherwise the error for the client. MAY_YIELD. */
status replay_retry(struct sql_session *s, status st, const PgQuery__Node *node, struct portal *x)
    MUST_CHECK;

/* ---- repeat.c ---- */

/* Opens the portal's plan unless it is open, and sends its rows. */
typedef status MAY_YIELD portal_attempt_fn(struct sql_session *s, struct portal *x,
                                           uint32_t rows_max, bool *suspended);
/* Call `attempt`; at READ COMMITTED in a cluster again, if it has met a concurrent update. */
status MAY_YIELD repeat_run(struct sql_session *s, struct portal *x, portal_attempt_fn *attempt,
                            uint32_t rows_max, bool *suspended) MUST_CHECK;

/* ---- series.c ---- */

/* For each run of a plan, when it is open. *is_done: an earlier run has done its work; its rows are
 * sent and counted. Otherwise the caller runs it. */
status MAY_YIELD series_run(struct sql_session *s, struct portal *x, uint32_t rows_max,
                            bool *is_done) MUST_CHECK;
/* That run has succeeded. */
void             series_advance(struct sql_session *s);
/* The work that was done for later statements has been rolled back. */
void             series_end(struct sql_session *s);

/* ---- utility.c ---- */

/* Run a statement that is not planned. `describe`: rows need a RowDescription (simple protocol). */
status utility_run(struct sql_session *s, const PgQuery__Node *node, slice text, bool describe,
                   const char **tag) MUST_CHECK;
/* The columns a utility statement will return: SHOW, EXPLAIN, EXECUTE, FETCH. */
status utility_columns(struct sql_session *s, struct arena *a, const PgQuery__Node *node,
                       const struct result_column **columns, size_t *count, bool *has_rows)
    MUST_CHECK;

const struct result_column *result_columns_copy(struct arena *a, const struct result_column *from,
                                                size_t count);

/* set.c: the value that SET name gives, in `a`; NULL for DEFAULT and RESET. */
status set_statement_value(struct sql_session *s, struct arena *a,
                           const PgQuery__VariableSetStmt *stmt, const char **value) MUST_CHECK;

/* Commands that end their own transaction: 25001 within a block or behind others in a pipeline. */
status need_no_block(struct sql_session *s, const char *command) MUST_CHECK;

/* ---- schema_change.c ---- */

/* Of struct job_kind, for the server. */
status MAY_YIELD schema_change_step(void *server, struct job_step *step) MUST_CHECK;
/* Run a statement of lib/sql/ddl. One that is all of its transaction is committed here, and has
 * finished its job. */
status MAY_YIELD schema_change_run(struct sql_session *s, const PgQuery__Node *node, slice text,
                                   const char **tag) MUST_CHECK;

/* ---- current_row.c ---- */

/* The portal's execution has just been opened, or is about to be closed. */
status       current_row_begin(struct portal *x) MUST_CHECK;
void         current_row_end(struct portal *x);
/* The portal moves to the last row of the batch. Returns the batch without keys. */
struct batch current_row_take(struct portal *x, const struct batch *b);
/* A member of struct sql_facts. */
status cursor_current_key(struct sql_context *c, slice name, uint32_t table_oid, const datum **key)
    MUST_CHECK;

/* ---- cursor.c ---- */

/* Execute of the protocol, for a portal with a cursor. */
status cursor_execute(struct sql_session *s, struct portal *x, uint32_t rows_max, bool *suspended)
    MUST_CHECK;
/* Keep the rows that it may still give, and end its execution. */
status MAY_YIELD cursor_hold(struct portal *x) MUST_CHECK;
void             cursor_stop(struct portal *x);
/* Whether it stands on a row, and not before the first or behind the last. */
bool             cursor_is_on_row(const struct portal *x);
status           cursor_missing(const char *name) MUST_CHECK;
/* In what form the rows of EXECUTE and FETCH go out: as the message that runs them asked for. */
const int16_t   *utility_formats(const struct sql_session *s, size_t count);

/* Rows of text columns made here, for SHOW and EXPLAIN. */
status send_text_rows(struct sql_session *s, const char *const *names, size_t columns,
                      const char *const *cells, size_t rows, bool describe) MUST_CHECK;
/* Descriptions of text columns, in `a`; the names are borrowed. */
const struct result_column *session_text_columns(struct arena *a, const char *const *names,
                                                 size_t count);

/* auto_analyze.c */
#define ANALYZE_JOB_KIND "statistics"
/* Of struct job_kind. */
status MAY_YIELD auto_analyze_step(void *server, struct job_step *step) MUST_CHECK;
status           auto_analyze_start(struct sql_server *server) MUST_CHECK;
void             auto_analyze_stop(struct sql_server *server);
/* Something was committed: look whether statistics are due. */
void             auto_analyze_wake(struct sql_server *server);

#endif
