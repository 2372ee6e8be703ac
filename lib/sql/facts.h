/* lib/sql/facts.h: session and server state for the system views that are not backed by the
 * catalog: pg_settings, pg_stat_activity, pg_locks, pg_prepared_statements, pg_cursors. sql/session
 * implements the callbacks of struct sql_facts.
 *
 * Arrays and strings are in the given arena, or stay valid until the session changes. Sessions are
 * sorted by process id, everything else by name. */
#ifndef LINERA_SQL_FACTS_H
#define LINERA_SQL_FACTS_H

#include "base/arena.h"
#include "env/error_counts.h"
#include "kv/lock/lock.h"
#include "sql/context.h"
#include "sql/datum.h"

struct PgQuery__VariableSetStmt;
struct history_query;
struct table_desc;

struct setting_info {
    const char *name, *value, *reset, *boot; /* numbers in `unit` */
    const char *unit;                        /* NULL: none */
    const char *category, *text, *context, *type, *source;
    const char *min, *max;   /* NULL: not a number */
    const char *enum_values; /* "a|b|c"; NULL: no enum */
};

struct descriptor;

struct session_tls {
    const char *version, *cipher; /* NULL: no TLS, and the other fields are unset */
    int32_t     bits;
    const char *subject, *issuer, *serial; /* of the client's certificate; empty without one */
};

/* A session's current activity. Times are us since 2000-01-01 UTC; 0: none. */
struct session_info {
    uint32_t    process_id, database_oid, user_oid;
    const char *user, *database, *application_name, *client_address, *state, *query, *wait_event;
    int64_t     backend_start_us, transaction_start_us, query_start_us, state_change_us;

    struct session_tls tls;
    bool               is_walsender;
    bool               is_queued; /* for admission */
    /* The current user may not see its details: only the ids, user, database and application are
     * set. */
    bool               is_hidden;
};

/* A lock that a transaction holds or waits for. The entries of one key are adjacent. */
struct lock_fact {
    slice              key_prefix; /* enough to identify the table or descriptor */
    uint64_t           txn_id;
    uint32_t           process_id; /* 0: the transaction has no session */
    enum lock_strength strength;
    bool               granted;
    bool               same_key;  /* as the previous entry */
    uint64_t           waited_us; /* so far; 0 if granted */
};

/* One transaction waits for another, which holds the lock or is ahead in its queue. */
struct wait_fact {
    uint64_t waiter, blocker;
};

/* The oldest timestamp at which a transaction reads. */
struct snapshot_fact {
    uint64_t txn_id, ts;
    uint32_t process_id; /* 0: the transaction has no session */
    bool     is_reader;  /* a historical read, which pins only the tables that it reads */
};

/* What a resource group (catalog/tenant.h) has used on one thread, or the sum of several. */
struct group_fact {
    uint32_t oid;
    uint64_t connections, memory_bytes, cpu_us, queued, queued_us, rejected;
    uint64_t stored_bytes, history_bytes; /* in a store; a sum has the largest history */
};

/* A limit of 0 is none. */
struct tenant_info {
    const char       *name, *kind, *state;
    uint64_t          cpu_weight, max_connections, max_memory, max_disk, max_history;
    uint64_t          disk_bytes; /* 0 if it was not measured */
    struct group_fact used;
};

/* X(name in SQL and JSON, field, whether it is a limit) */
#define TENANT_FIGURES(X)                                                                          \
    X(cpu_weight, cpu_weight, true)                                                                \
    X(cpu_us, used.cpu_us, false)                                                                  \
    X(connections, used.connections, false)                                                        \
    X(max_connections, max_connections, true)                                                      \
    X(memory_bytes, used.memory_bytes, false)                                                      \
    X(max_memory_bytes, max_memory, true)                                                          \
    X(disk_bytes, disk_bytes, false)                                                               \
    X(max_disk_bytes, max_disk, true)                                                              \
    X(history_bytes, used.history_bytes, false)                                                    \
    X(max_history_bytes, max_history, true)                                                        \
    X(queued, used.queued, false)                                                                  \
    X(queued_us, used.queued_us, false)                                                            \
    X(rejected, used.rejected, false)

struct tenant_query {
    const char *name;          /* NULL: all that the user may see */
    bool        measures_disk; /* this takes a request for each table */
    size_t      measured_max;  /* only so many, with quotas, that seem fullest; 0: all */
};

/* The time that statements have spent on one thing (session/monitor/wait_history.h). No text is
 * NULL. Small parts are summed by class, and have no statement and no role. */
struct time_fact {
    uint64_t    start_us;        /* of its step, since 1970; 0: all steps */
    uint64_t    node, statement; /* `node` is 0 in a sum of several */
    uint64_t    us;
    double      calls; /* an estimate of the statement's; only in the class "cpu" */
    uint32_t    role_oid, database_oid;
    const char *wait_class, *culprit, *role, *database, *application, *text;
};

#define TIME_TEXTS(X) X(wait_class) X(culprit) X(role) X(database) X(application) X(text)

#define CULPRIT_ADVISORY_LOCK "an advisory lock"

/* Two kinds of work have a role, but no statement. */
#define CULPRIT_LOGIN      "opening a session" /* of the class "cpu" */
#define APPLICATION_OF_JOB "job %llu"          /* a subscription */

enum { TIME_STEP_US = 10 * 1000 * 1000, TIME_STEPS = 360 };

/* These values are sent between nodes. */
enum time_detail {
    TIMES_NONE,
    TIMES_SUMMED,   /* over all steps and nodes, largest first; with the texts of statements */
    TIMES_BY_CLASS, /* only the class and the step */
    TIMES_ALL,
};

struct time_query {
    enum time_detail detail;
    uint64_t         since_us, until_us; /* the steps that begin in between; `until_us` may be 0 */
};

/* The sum of all nodes. `node` is 0 if several had the error. */
struct error_fact {
    struct error_count count;
    uint64_t           node;
};

struct activity_query {
    bool              sessions;
    uint32_t          database_oid;    /* filters the sessions; 0: any */
    uint32_t          user_oid;        /* filters by login role */
    bool              without_text;    /* omit statement texts, and the quantiles of statements */
    bool              contended_locks; /* all entries of the keys that have a waiter */
    bool              all_locks;
    bool              waits;
    bool              snapshots;
    bool              counters;   /* catalog/counters.h */
    bool              statements; /* statement/statement_stats.h */
    bool              groups;     /* likewise */
    bool              errors;     /* likewise */
    struct time_query times;      /* likewise */

    const uint64_t             *statement_ids;   /* only these, with the texts of their plans */
    size_t                      statement_count; /* 0: all, without those texts */
    const struct history_query *history;         /* of the statements; NULL: none */
};

struct activity {
    struct session_info  *sessions;
    struct lock_fact     *locks;
    struct wait_fact     *waits;
    struct snapshot_fact *snapshots;
    size_t                session_count, lock_count, wait_count, snapshot_count;

    struct counters       *counters;   /* the sums of all nodes, in order of OID */
    struct statement_info *statements; /* also summed, unordered */
    uint64_t              *missing;    /* the nodes that did not respond */
    size_t                 counter_count, statement_count, missing_count;
    uint64_t               statements_evicted;
    struct group_fact     *groups; /* not summed */
    struct time_fact      *times;
    struct error_fact     *errors; /* those with the most recent errors first */
    size_t                 group_count, time_count, error_count;
};

struct prepared_info {
    const char     *name, *statement;
    int64_t         prepared_us;
    size_t          param_count;
    const uint32_t *param_types;
    size_t          result_count;
    const uint32_t *result_types; /* NULL: it returns no rows, or has no plan */
    bool            from_sql;
};

struct cursor_info {
    const char *name, *statement;
    int64_t     created_us;
    bool        binary, is_holdable, is_scrollable;
};

/* ALTER ROLE ... SET or RESET name, and the same of ALTER DATABASE. */
struct setting_change {
    uint32_t    role_oid, database_oid; /* 0: all */
    const char *name;                   /* as it is to be stored */
    const char *value;                  /* NULL: remove it */
};

enum session_signal { SIGNAL_CANCEL, SIGNAL_TERMINATE };

struct planned;
struct prepared;

struct historical_read; /* statement/historical_read.h */

struct sql_facts {
    /* See prepared_admit(). May be NULL. */
    status (*admit)(struct sql_context *c, const struct prepared *p, const struct planned *planned);
    struct setting_info *(*settings)(struct sql_context *c, struct arena *a, size_t *count);
    /* Collects from all nodes. Omits a node that does not respond, and warns the client. CANCELLED,
     * OUT_OF_MEMORY. MAY_YIELD. */
    status (*activity)(struct sql_context *c, struct arena *a, const struct activity_query *q,
                       struct activity *out);
    struct prepared_info *(*prepared)(struct sql_context *c, struct arena *a, size_t *count);
    struct cursor_info *(*cursors)(struct sql_context *c, struct arena *a, size_t *count);
    /* The key of the cursor's current row in that table (bind/current_of.h). Valid until the cursor
     * moves. */
    status (*cursor_key)(struct sql_context *c, slice cursor, uint32_t table_oid,
                         const datum **key);
    /* Whether an open cursor of this session reads the relation. */
    bool (*reads)(struct sql_context *c, uint32_t table_oid);
    /* Check the name, the value and the current user's privilege to store a setting for x->role_oid
     * and x->database_oid. Fills in the rest of *x, in `a`. Not for RESET ALL. MAY_YIELD. */
    status (*check_stored_setting)(struct sql_context *c, struct arena *a,
                                   const struct PgQuery__VariableSetStmt *stmt,
                                   struct setting_change                 *x);
    /* Whether RESET ALL may remove this stored setting of the role (0: no role). */
    bool (*may_store_setting)(struct sql_context *c, uint32_t role_oid, const char *name);
    /* Make a session on any node cancel its statement, or terminate with 57P01. !*found: the
     * session does not exist, or its node did not respond. INSUFFICIENT_PRIVILEGE. MAY_YIELD. */
    status (*signal)(struct sql_context *c, enum session_signal signal, uint32_t process_id,
                     bool *found);
    /* Report to the audit log a relation that the statement uses outside the session's plans. May
     * be NULL, so call facts_note_relation(). */
    void (*note_relation)(struct sql_context *c, uint32_t oid, bool is_write);
    /* Announce that the statement is about to sleep for `us`. May be NULL. MAY_YIELD. */
    void (*expect_wait)(struct sql_context *c, uint64_t us);
    status (*MAY_YIELD tenants)(struct sql_context *c, struct arena *a,
                                const struct tenant_query *q, struct tenant_info **out,
                                size_t *count);
    /* If catalog_has_limits(): the statement will write to the table; and it has finished writing.
     * DISK_FULL: a quota is exceeded. */
    void (*note_write)(struct sql_context *c, const struct table_desc *t);
    status (*MAY_YIELD check_quota)(struct sql_context *c);
    /* Make the context read at that time, or in the present if it is NULL. May be NULL. */
    void (*switch_time)(struct sql_context *c, struct historical_read *read);
    /* See copier/definition.h. */
    bool (*definition_fits)(struct descriptor then, struct descriptor now, unsigned flags,
                            const char **why);
    /* pg_current_wal_lsn(). */
    status (*MAY_YIELD log_position)(struct sql_context *c, uint64_t *out);
};

static inline void facts_note_relation(struct sql_context *c, uint32_t oid, bool is_write)
{
    if (c->facts != NULL && c->facts->note_relation != NULL)
        c->facts->note_relation(c, oid, is_write);
}

#endif
