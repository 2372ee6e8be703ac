/* lib/sql/session/session_internal.h: the structs and functions that the files of lib/sql/session
 * share. lib/forward uses them too, to transfer session state between nodes. */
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
#include "sql/session/historical.h"
#include "sql/session/server/process_id.h"
#include "sql/session/session.h"
#include "sql/session/settings.h"
#include "sql/session/transaction_timer.h"
#include "sql/session/monitor/statement_log.h"
#include "sql/session/server/temp_sweeper.h"
#include "sql/session/server/write_pause.h"
#include "sql/statement/background.h"
#include "sql/statement/plan_cache.h"
#include "sql/statement/runner.h"
#include "sql/statement/shared_plans.h"
#include "sql/statement/undo.h"
#include "sql/types/text/encoding.h"
#include "txn/txn.h"

struct current_row;
struct cursor;
struct exported_snapshot;
struct feed;
struct fiber;
struct fn_call;
struct buffered_rows;
struct retry;

enum { SEARCH_PATH_MAX = 63, ROLE_NAME_SIZE = 64, REPORTED_MAX = 16 };

/* One server's share of --sql-memory (node_memory.c). The atomics are hints, and only those of the
 * root server are used. */
struct node_memory {
    size_t                           published; /* what this server has added to `used` */
    size_t                           foreign;   /* usage of the other servers, added to its pool */
    size_t                           published_before;
    bool                             owes_answer;
    _Atomic size_t                   used; /* by all servers */
    /* State of the latest reclaim request. */
    _Atomic unsigned                 answers_due;
    _Atomic uint64_t                 reclaim_end_us;
    _Atomic size_t                   overdraft; /* the requester's growth since the request */
    const struct sql_server *_Atomic requester;
};

/* One server's share of a role's memory (workers.h). */
struct shared_memory {
    size_t         foreign;   /* usage of the other servers, added to the account */
    size_t         published; /* what this server has added to the root's `used` */
    _Atomic size_t used;      /* by all servers; used only in the root, with relaxed ordering */
};

/* A node's estimate of a group's size, in bytes (tenants/disk_quota.c). */
struct disk_usage {
    _Atomic uint64_t measured, measured_us, cost_us;
    _Atomic uint64_t pending;             /* written by open transactions */
    _Atomic uint64_t ended, ended_before; /* by all others; and as of the measurement */
    _Atomic unsigned measuring;
};

/* A group's bytes in this node's store, at the last survey (tenants/history_quota.c). */
struct stored_size {
    uint32_t group;
    uint64_t live, history;
};

/* A resource group's limits, and the usage of its sessions on this node. A limit of 0 means none. */
struct role_usage {
    uint32_t           oid;
    char               name[ROLE_NAME_SIZE];
    bool               has_quota;
    struct disk_usage  disk; /* only the root server's is used */
    size_t             session_count;
    uint64_t           statements_per_second, statement_time_ms;
    uint64_t           spent, spent_at_us; /* token bucket deficit, in millionths of a statement */
    struct mem_account account; /* parent of the sessions' accounts, child of the node's */
    char               account_name[2 * ROLE_NAME_SIZE];
    struct role_usage *root; /* on a worker: the root server's, where it counts as one session */
    struct shared_memory memory;
};

/* The OIDs of the two users are in the context, whose names point here. */
struct identity {
    uint32_t login_oid;
    uint32_t tenant_oid;   /* of the login role; once it is not 0, it never changes */
    uint32_t role_oid;     /* SET ROLE; 0: none */
    bool     is_superuser; /* the current user */
    char     user[ROLE_NAME_SIZE], session_user[ROLE_NAME_SIZE];
};

/* What the audit log will record about the running statement. The unsigned fields are sets of audit
 * classes. */
struct audited {
    unsigned    of_roles;   /* enabled by the session's roles */
    unsigned    classes;    /* enabled at any time since it began; 0: record nothing */
    unsigned    of_plans;   /* that its plans belong to */
    unsigned    of_effects; /* of its side effects: functions and cascades */
    char        role[ROLE_NAME_SIZE];
    struct hmap objects, others; /* sets of names: of its plans, and of those effects */
    struct buf  shape;
    status      skipped;    /* the first warning about a part skipped for lack of privilege */
    struct umap last_known; /* role OID -> its classes, if any; they outlive DROP ROLE */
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
    struct fiber             *log_sweeper, *vector_maintainer, *scheduler;
    struct fiber             *analyzer; /* auto_analyze.c; NULL: off */
    struct env_cond           analyze_due;
    bool                      analyze_stopping;
    struct list               sessions;
    struct list          evictable; /* plan_eviction.c: sessions that may have plans to evict */
    struct shared_plans *plans;
    struct result_cache *results;
    size_t               session_count, remote_count; /* session_count includes remote sessions */
    uint64_t             forwarded, forwarded_lost, hosted;
    const struct session_hooks     *hooks; /* NULL: transactions run only here */
    void                           *hooks_ctx;
    uint32_t                        process_id_next; /* counts from process_ids.first */
    struct process_ids              process_ids;
    struct umap                     by_process_id; /* -> struct sql_session * */
    bool                            draining;
    struct fiber                   *watch; /* interrupt.c */
    struct env_cond                 watch_changed;
    uint64_t                        watch_until_us; /* its next check; 0: when signalled */
    bool                            watch_stopping;
    uint64_t                        statements_total, errors_total, rows_total;
    uint64_t                        replays_attempted, replays_succeeded, replays_diverged;
    struct time_zones              *zones; /* types/datetime/timezone.h */
    struct statement_stats         *stats;
    struct lock_log                *lock_log; /* NULL before its first use */
    struct metric_histogram         statement_us;
    struct server_timing           *timing;       /* timing.h; NULL: there is no tracer */
    struct wait_history            *waits;        /* NULL before the first sample */
    uint64_t                        unsampled_us; /* timing.c */
    uint64_t                        log_position; /* monitoring.c */
    hlc_ts                          unlogged_ts;  /* of the latest commit here since; 0: none */
    struct statement_guard          guard;
    struct umap                     role_usages; /* by OID */
    struct role_usage               no_usage;    /* of sessions that have not logged in yet */
    /* workers.h */
    struct sql_server              *root;    /* NULL: this is the root server */
    struct server_workers          *workers; /* root server only; NULL: no workers */
    bool                            shares_limits;
    struct node_memory              memory;
    struct write_pause              write_pause; /* workers use the root server's */
    /* Root server only. */
    struct fiber                   *history_watcher;
    struct buf                      stored_sizes;       /* struct stored_size */
    const struct subscription_host *subscriptions;      /* commands/utility.h; may be NULL */
    bool                            loses_transactions; /* a planted bug */
};

enum interrupt {
    INTERRUPT_NONE,
    INTERRUPT_REQUEST,
    INTERRUPT_TIMEOUT,
    INTERRUPT_ROLE_TIME,  /* linera.max_statement_time */
    INTERRUPT_RETRY_TIME, /* linera.retry_timeout: it ends a replay, not the statement */
    INTERRUPT_GONE,
    INTERRUPT_MEMORY, /* the node is out of memory, and this statement uses the most */
};

/* The state of the transaction block. */
enum txn_block {
    BLOCK_NONE,     /* no transaction */
    BLOCK_IMPLICIT, /* of one statement, of a simple query with several, or of a pipeline until Sync
                     */
    BLOCK_EXPLICIT, /* BEGIN */
    BLOCK_FAILED,   /* BEGIN, then an error: accepts only ROLLBACK, COMMIT and ROLLBACK TO */
};

struct portal {
    int           references; /* from the session's map of portals, and from a replay */
    struct runner run;        /* its arena holds the formats, too */
    size_t        depth;      /* of the innermost mark at its creation; 0: none */
    uint64_t due_as; /* after Bind: the number of the next request. 0 from the first Execute on */
    const int16_t              *formats;      /* one per result column; NULL: text */
    bool                        has_rows;     /* as of Bind: FETCH of a missing cursor has none */
    size_t                      column_count; /* of a utility statement's rows */
    const struct result_column *columns;
    bool                        unbound; /* its Bind has failed */
    bool                  failed; /* ended by an error, or its transaction's work was undone */
    bool                  done;
    bool                  was_suspended;
    bool                  is_audited; /* its first run has been recorded */
    const char           *tag;        /* of a utility statement with rows that has run */
    struct buffered_rows *buffered;   /* ... and its rows that the client has not fetched yet */
    bool                  binary;     /* DECLARE BINARY: simple queries get binary rows, too */
    struct cursor        *cursor;     /* cursor.c; NULL: neither declared nor fetched from */
    struct current_row
        *current; /* current_row.c; NULL: its rows carry no keys, or it is not open */
    bool is_scrollable, is_holdable;
    bool is_held; /* it has outlived its transaction */
    bool silent;  /* rows are counted, not sent: MOVE */
    struct historical_read
            *historical; /* its historical read, an owned reference; NULL: the present */
    uint64_t row_count;  /* of all runs */
    int64_t  created_us;
    uint64_t elapsed_us; /* of its earlier, suspended runs */
    char     name[];
};

struct savepoint {
    struct savepoint *outer;
    char             *name;
    struct undo_mark  mark;
    bool              read_only; /* the transaction's mode at the savepoint */
};

/* The modes that BEGIN has set. AND CHAIN and a remote session inherit them. */
struct txn_modes {
    char   isolation[32];
    bool   is_named, read_only, deferrable;
    hlc_ts as_of; /* 0: the present. Only AND CHAIN inherits it: such a block is not forwarded */
};

/* The context of the commit that may follow. */
struct commit_cause {
    bool                            is_answered; /* its statements have written all their output */
    bool                            is_partial;  /* of a procedure, which then continues */
    const PgQuery__TransactionStmt *statement;   /* NULL: it is implicit */
    slice                           rest;        /* the statements after it in a simple query */
};

struct sql_session {
    struct sql_context  context;
    struct sql_server  *server;
    struct list         link, evictable_link;
    struct heap        *heap;
    struct result_sink *sink;
    struct mem_account  account;
    struct settings    *settings;
    uint32_t            process_id, secret;
    uint32_t local_id; /* key in by_process_id; a remote session shows its gateway's process id */
    int64_t  node_start_us;
    char    *user, *database, *client_address;
    struct session_socket socket;
    struct fiber         *fiber;     /* the one that serves the session */
    bool                  running;   /* between interruptible_begin() and its end */
    enum interrupt        interrupt; /* why the running statement is interrupted */
    bool                  terminated;
    struct umap           silent_nodes; /* nodes that did not respond to the running statement */
    uint64_t              deadline_us;  /* of the statement, monotonic; 0: none */
    uint64_t              statement_mono_us; /* when it began */
    uint64_t              statement_rows;
    uint64_t              retry_until_us; /* for the running request; 0: no conflict yet */
    int64_t multi_start_us; /* arrival of the running multi-statement query; 0: none runs */
    /* the portal that runs a utility statement; NULL: none, or a simple query */
    const struct portal *utility;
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
    char                 query_text[1024]; /* the latest, truncated, for pg_stat_activity */
    slice client_query;    /* the whole running message, for current_query(); else no data */
    bool  open;            /* ParameterStatus may be sent to the client */
    bool  is_multi;        /* the simple query holds several statements */
    bool  pipelined;       /* Execute has run something that Sync will commit */
    bool  commit_now;      /* the running statement is committed without Sync */
    bool  setting;         /* a setting is being set, not restored */
    bool  refuses_views;   /* restrict_nonsystem_relation_kind */
    bool  isolation_named; /* the client has set the level of this transaction */
    struct buffered_rows *buffered;         /* if not NULL, rows go here instead of to the client */
    struct replay        *replay;           /* of the running transaction */
    bool                  settings_changed; /* a reported one, possibly back to its old value */
    char       *reported[REPORTED_MAX];     /* the values last sent to the client; NULL: none */
    bool        search_path_changed;        /* since it was last split into names */
    char       *search_path_text;           /* holds the names */
    const char *search_path[SEARCH_PATH_MAX];
    size_t      search_path_count;

    const struct tls_info *tls; /* NULL: no TLS */
    struct identity        identity;
    struct audited         audit;
    struct statement_log   log;
    struct role_usage     *usage;
    uint32_t          group, weight; /* env/groups.h; the weight is 0 while no role is limited */
    struct txn_quota *quota;         /* NULL: the transaction has not written, or has no group */
    bool              is_suspended, is_queued, is_deleting;
    uint64_t          limits_digest; /* of the role's settings when they were last read */
    bool              is_counted;    /* against connection limits */
    bool              has_paid;      /* the running statement was counted against the rate limit */
    enum interrupt    deadline_kind; /* what deadline_us stands for */
    uint64_t          checks;        /* interrupt checks of the running statement */

    struct recoder            recoder;  /* client_encoding */
    struct exported_snapshot *exported; /* snapshots.c */
    slice                     message;  /* the running simple query, if it has one statement */
    struct session_timing    *timing;   /* timing.h; NULL: nothing was measured yet */
    struct advisory_locks     advisory;
    struct notifier          *notifier;   /* NULL before its first use */
    status                    end_reason; /* of session_end(); owned */
    struct copy_input        *copy_input; /* of the running statement; or NULL */
    bool                      is_final;   /* the running statement must not be retried */
    bool                      is_alone;   /* it is a whole transaction, and can restart */
    bool     records_outcome;             /* of the running transaction: txn/outcome/outcome.h */
    bool     has_lost_savepoints;         /* through a failed replay */
    uint64_t request_count;               /* statements and commits that the client has requested */
    uint64_t ready_count;                 /* responses that the client has waited for */
    uint64_t statements_version, unnamed_version; /* incremented when prepared statements change */
    bool is_untouched; /* no statement has begun since BEGIN, or since lib/forward has set this */
    struct routine_state routines;
    struct later_txn    *later_txn;   /* routines.c; NULL: no procedure has ended a transaction */
    struct retry_locks  *retry_locks; /* NULL: the running request has lost no conflict */
    const struct portal
        *calling_portal;     /* the outer `utility`, while its routine runs a utility statement */
    bool is_changing_schema; /* DDL runs, other than the query of a new table */
    struct commit_cause       cause;
    struct session_historical historical;
    struct session_place      place;
    struct forward_state     *forward; /* NULL: the server has no hooks */
    struct parse_result
        following; /* the statements of the simple query that follow the running one */
    struct pipelined_inserts *pipelined_inserts; /* pipelined_inserts.c; NULL: none has begun */

    bool hides_literals;    /* as in struct session_start */
    bool requested_reclaim; /* by the running statement: node_memory.c */
    bool is_long;           /* the running statement sends its notices immediately */
    bool has_notices;       /* the running statement has unsent notices in the sink */
    bool is_forwarded;      /* in a remote session: no statement has begun since the last request */

    struct transaction_timer timer;

    bool                   is_walsender;    /* as in struct session_start */
    bool                   is_upkeep;       /* likewise */
    struct scheduled_run  *scheduled;       /* scheduler/scheduler.h; NULL: it has a client */
    struct temporary_slot *temporary_slots; /* commands/slots.c */
    struct lo_descriptors *lo_descriptors;  /* NULL: the transaction has opened no large object */
    struct cache_user     *cache_user;      /* NULL: the result cache has never been on */
};

/* session.c: create a session that has not logged in. Fails like session_open(). */
status           session_create(struct sql_server *server, const struct session_start *start,
                                struct result_sink *sink, struct sql_session **out) MUST_CHECK;
/* settings_apply.c: send ParameterStatus, unless the client has that value or `id` is not a
 * reported setting. */
void             session_tell_setting(struct sql_session *s, int id, const char *value);
/* interrupt.c: a member of struct sql_facts. */
void MAY_YIELD   session_expect_wait(struct sql_context *c, uint64_t us);
/* peers.c: pg_stat_reset() on all nodes; `oid` as for counters_reset(). */
status MAY_YIELD peers_reset_counters(struct sql_session *s, uint32_t oid) MUST_CHECK;
/* session.c: calls the hook before_binding(), if there is one. */
status           session_before_binding(struct sql_session *s) MUST_CHECK;
/* settings_apply.c: lend another view the search path until the session's next statement. */
void             session_share_search_path(struct sql_session *s, struct catalog_view *v);
/* run.c: for pg_stat_activity. */
void             session_show_text(struct sql_session *s, slice text);

/* run.c: like replay_retry(), for work that is a whole transaction. It has no earlier statements to
 * replay, and may restart at any isolation level unless output after `mark` has been sent. */
status MAY_YIELD session_restart(struct sql_session *s, status st, struct retry *retry, size_t mark)
    MUST_CHECK;
/* run.c: true for errors that running the statement in another way would not avoid, or would not
 * reproduce. */
bool statement_error_is_final(status st);
/* run.c: normalise the text. False: plan the original text instead. */
bool statement_find_shape(const struct sql_session *s, struct normalised *n, slice text);
/* run.c: the arrays are in `a`. */
struct bind_values literals_as_values(struct arena *a, const struct normalised *n);

/* statements.c */
plan_environment_fn session_plan_environment;
/* statements.c: the same as parse_query_in() in s->scratch. If the tree is a cached one, *cached
 * gets a reference to its statement. Otherwise it is NULL. */
status MAY_YIELD    session_parse_query(struct sql_session *s, slice text, struct parse_result *out,
                                        struct prepared **cached) MUST_CHECK;

/* sql_server.c: sorts by process id. */
void session_infos_sort(struct heap *heap, struct session_info *infos, size_t count);

/* functions.c: FEATURE_NOT_SUPPORTED in work without a client, such as a job. */
status session_of_call(const struct fn_call *call, struct sql_session **out) MUST_CHECK;

/* monitoring.c: this node's value of pg_current_wal_lsn(), raised to at least `heard`. */
uint64_t         server_log_position(struct sql_server *server, uint64_t heard);
/* monitoring.c: rows may have been committed. `ts` is 0 if it is not known. */
void             server_note_commit(struct sql_server *server, hlc_ts ts);
/* peers.c: the highest such value of all nodes. It is above every acknowledged commit. */
status MAY_YIELD peers_log_position(struct sql_session *s, uint64_t *out) MUST_CHECK;

/* monitoring.c: add one to a counter of the session's database. */
void session_count(const struct sql_session *s, enum counter which);

/* long_names.c: send a notice for each identifier in the text that the parser truncates. */
status MAY_YIELD session_note_long_names(struct sql_session *s, slice text) MUST_CHECK;

/* undo_parts.c: the session's parts, with no mark set. */
struct undo_list session_undo_list(void);

/* facts.c */
extern const struct sql_facts session_facts;

/* ---- identity.c ---- */

/* Log in as the role that the client has named. 28000: the role does not exist, or may not log
 * in. */
status MAY_YIELD identity_log_in(struct sql_session *s) MUST_CHECK;
/* A transaction has begun: refresh the names and attributes of the session's roles. */
void             identity_follow(struct sql_session *s);
/* Refresh the names within a transaction too, because policies compare them. */
void             identity_follow_names(struct sql_session *s);
/* `id` is SETTING_ROLE or SETTING_SESSION_AUTHORIZATION. *oid is 0 for the role "none". */
status MAY_YIELD identity_find(struct sql_session *s, enum setting_id id, const char *name,
                               uint32_t *oid) MUST_CHECK;
/* Check the privilege, and change the setting; `name` NULL resets. */
status MAY_YIELD identity_set(struct sql_session *s, enum setting_id id, const char *name,
                              enum setting_scope scope) MUST_CHECK;
/* Apply a new or restored value of the setting. */
void             identity_apply(struct sql_session *s, enum setting_id id, const char *value);
/* Like settings_get(), but with role names instead of OIDs. */
const char      *session_setting_text(const struct sql_session *s, enum setting_id id);

/* ---- stored_settings.c ---- */

/* INSUFFICIENT_PRIVILEGE: the current user may not SET it. */
status MAY_YIELD setting_check_privilege(struct sql_session *s, enum setting_id id) MUST_CHECK;
/* Whether the current user may see its value. The second form fails with INSUFFICIENT_PRIVILEGE. */
bool             setting_is_visible(const struct sql_session *s, enum setting_id id);
status           setting_check_visible(const struct sql_session *s, enum setting_id id) MUST_CHECK;
/* After SET: notify the client if the server does not honour the value. */
void             setting_report_no_effect(struct sql_session *s, enum setting_id id);
/* Members of struct sql_facts. */
status MAY_YIELD stored_setting_check(struct sql_context *c, struct arena *a,
                                      const PgQuery__VariableSetStmt *stmt,
                                      struct setting_change          *x) MUST_CHECK;
bool             stored_setting_is_allowed(struct sql_context *c, uint32_t role, const char *name);
/* The role's stored value of a SETTING_OF_ROLE, or the default. */
const char      *role_setting(const struct role_desc *role, enum setting_id id);
/* Apply stored settings in this order: global, the database's, the role's, the role's in this
 * database. */
status MAY_YIELD stored_settings_apply(struct sql_session *s, const struct database_desc *database)
    MUST_CHECK;

/* ---- limits.c ---- */

/* Attach the session to the limits of its login role, until limits_leave(). */
void             limits_join(struct sql_session *s);
void             limits_leave(struct sql_session *s);
void             limits_free(struct sql_server *server);
/* A transaction has begun: refresh the role's limits. */
void             limits_follow(struct sql_session *s);
/* The cached catalog was outdated: apply a new time limit to the running statement. */
void             limits_follow_time(struct sql_session *s);
/* With `shares_limits`: exchange the node's and the role's memory usage with the other servers. */
void             limits_share(struct sql_session *s);
/* TOO_MANY_CONNECTIONS, for the role or the database. */
status MAY_YIELD limits_admit_connection(struct sql_session         *s,
                                         const struct database_desc *database) MUST_CHECK;
/* For a role with a rate limit. CONFIGURATION_LIMIT_EXCEEDED: the statement must not run. */
status limits_count_statement(struct sql_session *s, const PgQuery__Node *node) MUST_CHECK;
/* The error of INTERRUPT_ROLE_TIME. */
status limits_time_is_up(const struct sql_session *s) MUST_CHECK;

/* ---- audited.c ---- */

void           audited_init(struct sql_session *s);
void           audited_deinit(struct sql_session *s);
/* Record what the statement does outside its plans. These three may be called for any statement. */
void           audited_note_relation(struct sql_context *c, uint32_t oid, bool is_write);
/* The statement has changed an identity setting, or failed to. At login this writes a separate
 * entry. `st` and `warning` are borrowed. */
void           audited_note_identity(struct sql_session *s, enum setting_id id, status st);
void           audited_note_skipped(struct sql_session *s, status warning);
/* The session's roles, or their settings, may have changed. */
void           audited_follow(struct sql_session *s, const struct catalog_view *v);
/* A statement begins. The next four are called only if s->audit.classes is not 0. */
void           audited_begin(struct sql_session *s);
/* DISK_FULL: the statement must not run, because its entry would be lost. */
status         audited_admit(const struct sql_session *s, const PgQuery__Node *node) MUST_CHECK;
/* The statement runs the plan of `p`. The second call also records the text of `p`. */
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

/* The watchdog fiber, which enforces timeouts. */
status session_watch_start(struct sql_server *server) MUST_CHECK;
void   session_watch_stop(struct sql_server *server);
/* Make the watchdog check the sessions no later than `at_us`. */
void   session_watch_by(struct sql_server *server, uint64_t at_us);
/* A callback of the server's account: fail the statement of the session that owns `member`. */
void   session_chosen_to_fail(struct mem_account *member);
/* Between these two calls, the statement can be cancelled and statement_timeout runs. The second
 * takes ownership of `st` and returns it or, after an interrupt, the error for its cause. */
void   interruptible_begin(struct sql_session *s);
status interruptible_end(struct sql_session *s, status st) MUST_CHECK;
/* The role's time limit has changed: apply it to the running statement, if any. */
void   session_renew_deadline(struct sql_session *s);
/* sql_check_interrupts() of a session. */
status session_check_interrupts(struct sql_context *c) MUST_CHECK;
/* End the running statement, if there is one. */
void   session_cancel(struct sql_session *s);
/* End the session with a permanent cancellation, as at shutdown. */
void   session_terminate(struct sql_session *s);
/* Like session_terminate(), and tell the client why. Takes ownership of `reason`. */
void   session_end(struct sql_session *s, status reason);

/* The idle timeout that applies now; 0: none. */
uint64_t         session_idle_limit_us(const struct sql_session *s);
/* The deadline of linera.retry_timeout, counted from now; 0: none. */
uint64_t         session_retry_deadline(const struct sql_session *s);
/* Whether the running request may be retried after `st`, which is borrowed. `retry` must allow it,
 * and linera.retry_timeout must not have passed since its first conflict. */
bool             session_may_retry(struct sql_session *s, const struct retry *retry, status st);
/* Call `replay` with the deadline s->retry_until_us. TIMED_OUT: the deadline interrupted it. */
status MAY_YIELD session_limit_replay(struct sql_session *s,
                                      status (*replay)(struct sql_session *s)) MUST_CHECK;

/* ---- plan_eviction.c ---- */

/* Register a session that may have cached a plan. Unregister it before it is closed. */
void plan_eviction_track(struct sql_session *s);
void plan_eviction_untrack(struct sql_session *s);
/* A run of `p` has failed: evict it from the plan cache if it is large. */
void plan_eviction_note_failure(struct sql_session *s, const struct prepared *p);
/* The `give_back` callback of the server's account. */
void plan_eviction_run(struct mem_account *pool, const struct mem_account *full, size_t used_max);

/* ---- notifications.c: as in sql/notify/notify.h ---- */

status session_notify(struct sql_session *s, slice channel, slice payload) MUST_CHECK;
status session_listen(struct sql_session *s, slice channel) MUST_CHECK;
status session_unlisten(struct sql_session *s, slice channel) MUST_CHECK;

/* ---- peers.c ---- */

/* Serve other nodes' requests about sessions. Stopping waits for those in progress. */
void             peers_start(struct sql_server *server);
void MAY_YIELD   peers_stop(struct sql_server *server);
/* Query all nodes, without a privilege check. */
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
/* Export `ts` until snapshots_end(). *name is in `a`. */
status snapshot_export(struct sql_session *s, hlc_ts ts, struct arena *a, const char **name)
    MUST_CHECK;
/* If the first returns true, the second makes the transaction read at `ts`. */
bool   snapshot_may_be_set(const struct sql_session *s);
status snapshot_use(struct sql_session *s, hlc_ts ts) MUST_CHECK;

/* ---- admit.c ---- */

/* The session starts work on this statement, whose text must live until interruptible_end().
 * INTERNAL: the statement is rejected. */
status statement_admit(struct sql_session *s, slice text) MUST_CHECK;
/* The same for the text of a message, which may hold several statements. */
status text_admit(struct sql_session *s, slice text) MUST_CHECK;

/* A member of struct sql_facts. INTERNAL: this shape is rejected for the current user. */
status plan_admit(struct sql_context *c, const struct prepared *p, const struct planned *planned)
    MUST_CHECK;
/* Rewrite a message's text for the grammar (parse/respell.h); the result may be in s->scratch. If
 * the text has changed, error positions need respell_position(). */
status MAY_YIELD text_respell(struct sql_session *s, slice text, slice *out) MUST_CHECK;

/* ---- transaction.c ---- */

/* Begin a transaction if none is open, and start a new statement in it. */
status transaction_begin_statement(struct sql_session *s) MUST_CHECK;
/* End an implicit transaction; an explicit one stays. `failed`: roll back, or mark the block as
 * failed. */
status transaction_end_statement(struct sql_session *s, bool failed) MUST_CHECK;
status transaction_commit(struct sql_session *s) MUST_CHECK;
/* True where PostgreSQL has a block: after BEGIN, and in a multi-statement query. */
bool   transaction_is_block(const struct sql_session *s);
void   transaction_rollback(struct sql_session *s);
/* The same, but keep the portals, which continue in the transaction's next attempt. */
void   transaction_abandon(struct sql_session *s);
/* SET TRANSACTION, or with `characteristics` SET SESSION CHARACTERISTICS AS TRANSACTION. */
status transaction_set_options(struct sql_session *s, PgQuery__Node *const *options, size_t count,
                               bool characteristics) MUST_CHECK;
/* The modes of the running transaction. */
struct txn_modes transaction_modes(const struct sql_session *s);
/* Begin a block with these modes. No transaction may be open. */
status MAY_YIELD transaction_open_block(struct sql_session *s, const struct txn_modes *o)
    MUST_CHECK;
/* Whether the running transaction, or else the next one, is READ COMMITTED. */
bool   session_is_read_committed(const struct sql_session *s);
/* The error for statements in a block whose node was lost. */
status session_lost_error(void) MUST_CHECK;
/* True for transaction_isolation and the other settings that apply only to the running
 * transaction. */
bool   transaction_owns(int id);
/* Apply such a setting. 25001: it is too late in the transaction. */
status transaction_apply(struct sql_session *s, enum setting_id id, const char *value) MUST_CHECK;
/* PostgreSQL's warning for what has no effect outside of a block. */
void   transaction_warn_no_block(struct sql_session *s, const char *command);
/* settings_apply.c: pass the search path to the transaction's catalog view. */
void   session_apply_search_path(struct sql_session *s);
/* settings_apply.c: SET and the startup packet; names with a dot need not be known. */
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
/* Parse analysis of p->node. Plans a plannable statement, so that its types and columns are
 * known. */
status                      prepared_analyse(struct sql_session *s, struct prepared *p) MUST_CHECK;
/* Begin a statement, and revalidate the plan, so that its columns can be described to the
 * client. */
status MAY_YIELD            prepared_describe(struct sql_session *s, struct prepared *p) MUST_CHECK;
const struct result_column *prepared_columns(const struct prepared *p, size_t *count);
void                        session_close_all_statements(struct sql_session *s);
/* DEALLOCATE ALL leaves the unnamed one. */
void                        session_close_named_statements(struct sql_session *s);
/* The running statement, DECLARE CURSOR or EXPLAIN, runs `p` as its query. The first call gives `p`
 * that statement's parameter types, and the second passes on the values. */
void                        prepared_inherit_params(struct sql_session *s, struct prepared *p);
void                        session_inherit_params(struct sql_session *s, struct runner *r);

/* ---- portal.c ---- */

struct portal *portal_new(struct sql_session *s, const char *name, struct prepared *p);

/* The values of $1 ... by the statement's types, copied into the portal. */
status portal_decode_params(struct sql_session *s, struct portal *x, const struct bind_values *v)
    MUST_CHECK;
/* historical_enter() for a query that is about to get these values. */
status MAY_YIELD            portal_enter_time(struct sql_session *s, struct prepared *p,
                                              const struct bind_values *v) MUST_CHECK;
struct portal              *portal_find(struct sql_session *s, const char *name);
/* Drop a reference; the last one frees the portal. Its execution stops in any case. Accepts
 * NULL. */
void                        portal_free(struct sql_session *s, struct portal *p);
/* runner_open() for a portal that may stop on a row. */
status MAY_YIELD            portal_open(struct portal *x) MUST_CHECK;
/* Stop its execution, and release the execution's resources. */
void                        portal_stop(struct portal *x);
/* Whether its plan is that of a query without writes. */
bool                        portal_only_reads(const struct portal *x);
/* Columns of its rows, by the plan that it runs. */
const struct result_column *portal_columns(const struct portal *x, size_t *count);
/* Call the first before a commit, and the second after it succeeds. WITH HOLD cursors materialize
 * their rows, and the other portals end. */
status MAY_YIELD            portals_hold(struct sql_session *s) MUST_CHECK;
void                        portals_mark_held(struct sql_session *s);
/* All portals that are not held end with their transaction. */
void                        portals_close_all(struct sql_session *s);
/* Whether the portal is executing the running statement, or has called it. */
bool                        portal_is_active(const struct sql_session *s, const struct portal *x);
/* CLOSE ALL: all but the one that runs. */
void                        portals_close_others(struct sql_session *s);
/* Whether any portal is bound but not yet executed. */
bool                        portals_await_execute(const struct sql_session *s);
/* ROLLBACK TO: close the portals created since the mark of this depth. */
void                        portals_close_since(struct sql_session *s, size_t depth);
/* An error after that mark: these portals keep their names, but cannot run. */
void                        portals_fail_since(struct sql_session *s, size_t depth);
/* RELEASE: move these portals to the enclosing level. */
void                        portals_release(struct sql_session *s, size_t depth);

/* ---- portal_run.c ---- */

/* Run a portal to its end or `rows_max`; sends rows and completion to the sink. */
status portal_run(struct sql_session *s, struct portal *p, uint32_t rows_max, bool *suspended)
    MUST_CHECK;
/* Only run the plan and send its rows. For EXECUTE and FETCH, which run portals of their own. */
status portal_send_rows(struct portal *p, uint64_t rows_max, bool *suspended) MUST_CHECK;
status portal_cannot_run(const struct portal *x) MUST_CHECK;
/* Send a statement's rows to the client, or to the session's row buffer. */
status session_send_rows(struct sql_session *s, const struct batch *b, const int16_t *formats)
    MUST_CHECK;
/* "COPY 12", in `a`; the second for a planned statement. */
const char *counted_tag(struct arena *a, const char *word, uint64_t rows);
const char *command_tag(struct arena *a, const PgQuery__Node *node, uint64_t rows);

/* Install an unnamed portal for `node` that cannot be run. Accepts NULL. */
void portal_leave_spent(struct sql_session *s, const PgQuery__Node *node, bool has_rows);

/* run.c: run one statement as part of the running transaction, which it leaves open. */
status statement_run_text(struct sql_session *s, slice text) MUST_CHECK;

/* ---- replay.c ---- */

struct replay *replay_new(struct heap *heap);
void           replay_free(struct sql_session *s);
/* Discard the recorded steps: nothing has run yet, or their transaction has ended. */
void           replay_reset(struct sql_session *s);
/* A transaction begins. */
void           replay_new_transaction(struct sql_session *s);
bool           replay_is_running(const struct sql_session *s);
/* The statement that the replay is running; empty: none. */
slice          replay_running_text(const struct sql_session *s);
/* The transaction began with transaction_open_block(), so each retry must do the same. */
void           replay_note_modes(struct sql_session *s, const struct txn_modes *o);
/* Disable replay for the running transaction. */
void           replay_off(struct sql_session *s);
/* A statement begins, for the first time or again. */
void           replay_begin(struct sql_session *s);
/* The statement has succeeded: record `text`, or the portal `x` if that is not NULL. `node` is NULL
 * for a planned statement. */
void   replay_note(struct sql_session *s, const PgQuery__Node *node, slice text, struct portal *x);
/* The statement (of portal `x`, or NULL) has failed with `st`, of which this takes ownership. OK:
 * the transaction has been replayed up to that statement, none of whose output was sent, so run it
 * again. Otherwise returns the error for the client. MAY_YIELD. */
status replay_retry(struct sql_session *s, status st, const PgQuery__Node *node, struct portal *x)
    MUST_CHECK;

/* ---- statement_retry.c ---- */

/* Opens the portal's plan unless it is open, and sends its rows. */
typedef status MAY_YIELD portal_attempt_fn(struct sql_session *s, struct portal *x,
                                           uint32_t rows_max, bool *suspended);
/* Call `attempt`. At READ COMMITTED in a cluster, retry it after a concurrent update. */
status MAY_YIELD         statement_retry_run(struct sql_session *s, struct portal *x,
                                             portal_attempt_fn *attempt, uint32_t rows_max, bool *suspended)
    MUST_CHECK;

/* ---- pipelined_inserts.c ---- */

/* Call for each run of a plan, once it is open. *is_done: an earlier run has inserted its row, and
 * this call has sent and counted the result. Otherwise the caller runs the plan. */
status MAY_YIELD pipelined_inserts_run(struct sql_session *s, struct portal *x, uint32_t rows_max,
                                       bool *is_done) MUST_CHECK;
/* That run has succeeded. */
void             pipelined_inserts_advance(struct sql_session *s);
/* The inserts done early for later statements have been rolled back. */
void             pipelined_inserts_end(struct sql_session *s);

/* ---- utility.c ---- */

/* Run a statement that is not planned. `describe`: rows need a RowDescription (simple protocol). */
status utility_run(struct sql_session *s, const PgQuery__Node *node, slice text, bool describe,
                   const char **tag) MUST_CHECK;
/* The columns a utility statement will return: SHOW, EXPLAIN, EXECUTE, FETCH. */
status utility_columns(struct sql_session *s, struct arena *a, const PgQuery__Node *node,
                       const struct result_column **columns, size_t *count, bool *has_rows)
    MUST_CHECK;

/* set.c: the value that SET name gives, in `a`; NULL for DEFAULT and RESET. */
status set_statement_value(struct sql_session *s, struct arena *a,
                           const PgQuery__VariableSetStmt *stmt, const char **value) MUST_CHECK;

/* For commands that end their own transaction: 25001 inside a block, or after other statements in a
 * pipeline. */
status need_no_block(struct sql_session *s, const char *command) MUST_CHECK;

/* ---- schema_change.c ---- */

/* The step function of the job kind. */
status MAY_YIELD schema_change_step(void *server, struct job_step *step) MUST_CHECK;
/* Run a statement of lib/sql/ddl. If it is the whole transaction, commit it and wait for its
 * job. */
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

/* The protocol's Execute, for a portal with a cursor. */
status cursor_execute(struct sql_session *s, struct portal *x, uint32_t rows_max, bool *suspended)
    MUST_CHECK;
/* Materialize the rows that it may still return, and end its execution. */
status MAY_YIELD cursor_hold(struct portal *x) MUST_CHECK;
void             cursor_stop(struct portal *x);
/* Whether it is on a row, and not before the first or after the last. */
bool             cursor_is_on_row(const struct portal *x);
status           cursor_missing(const char *name) MUST_CHECK;
/* The result formats for EXECUTE and FETCH: those that the message which runs them requested. */
const int16_t   *utility_formats(const struct sql_session *s, size_t count);

/* Send rows of text columns, for SHOW and EXPLAIN. */
status send_text_rows(struct sql_session *s, const char *const *names, size_t columns,
                      const char *const *cells, size_t rows, bool describe) MUST_CHECK;
/* Descriptions of text columns, in `a`; the names are borrowed. */
const struct result_column *session_text_columns(struct arena *a, const char *const *names,
                                                 size_t count);

/* auto_analyze.c */
#define ANALYZE_JOB_KIND "statistics"
/* The step function of the job kind. */
status MAY_YIELD auto_analyze_step(void *server, struct job_step *step) MUST_CHECK;
status           auto_analyze_start(struct sql_server *server) MUST_CHECK;
void             auto_analyze_stop(struct sql_server *server);
/* After a commit: check whether statistics are due. */
void             auto_analyze_wake(struct sql_server *server);

#endif
