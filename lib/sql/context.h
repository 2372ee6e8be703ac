/* lib/sql/context.h: the environment in which a statement runs: transaction, catalog view,
 * settings, clocks, current user, and callbacks into the session. A session or background_run()
 * owns the context. Types, functions, binder, planner and executor borrow it. */
#ifndef LINERA_SQL_CONTEXT_H
#define LINERA_SQL_CONTEXT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/slice.h"
#include "base/status.h"
#include "sql/datum.h"
#include "sql/dialect.h"
#include "sql/effect.h"

struct bind_variables; /* bind/routines/variables.h */
struct cache_user;     /* statement/result_cache.h */
struct catalog;
struct catalog_view;
struct centroid_cache;  /* table/vector/cache.h */
struct leaf_hints;      /* table/vector/hints.h */
struct own_counters;    /* catalog/counters.h */
struct pool_member;     /* exec/parallel/worker_pool.h */
struct deferred_checks; /* write/write.h */
struct env;
struct execution;
struct frame;         /* routine/language.h */
struct routine_calls; /* sql/routine_calls.h */
struct routine_host;  /* routine/host.h */
struct routine_state;
struct sequence_session;
struct sql_context;
struct sql_facts; /* sql/facts.h */
struct sql_session;
struct trigger_call; /* write/trigger.h */
struct txn;
struct undo_list; /* statement/undo.h */
struct value_log; /* sql/value_log.h */

enum date_order { DATE_ORDER_MDY, DATE_ORDER_DMY, DATE_ORDER_YMD };
enum date_style { DATE_STYLE_ISO, DATE_STYLE_POSTGRES, DATE_STYLE_SQL, DATE_STYLE_GERMAN };
enum interval_style {
    INTERVAL_POSTGRES,
    INTERVAL_POSTGRES_VERBOSE,
    INTERVAL_SQL_STANDARD,
    INTERVAL_ISO_8601
};

/* When to use a mechanism that pays off only for many rows. */
enum use_mode { USE_AUTO, USE_OFF, USE_FORCED };

struct time_zone; /* types/datetime/timezone.h */
struct time_zones;

/* The settings that affect values, name resolution and planning. The session keeps them current. */
struct sql_settings {
    enum date_order         date_order;
    enum date_style         date_style;
    enum interval_style     interval_style;
    const struct time_zone *time_zone;
    int                     extra_float_digits;
    bool                    bytea_output_escape; /* false: hex */
    bool                    standard_conforming_strings;
    bool                    quotes_all;     /* quote_all_identifiers */
    bool                    has_dollar;     /* lc_monetary is en_US, not C */
    bool                    is_for_storage; /* print values in a form that survives RENAME */
    bool                    row_security; /* false: a statement that a policy would filter fails */
    size_t   work_mem; /* bytes that an operator keeps before it spills; 0: no limit */
    bool     no_hashjoin, no_mergejoin, no_nestloop; /* enable_... = off */
    bool     no_seqscan, no_indexscan, no_bitmapscan;
    bool     no_rewrites;                                     /* linera.enable_rewrites = off */
    bool     no_bulk_deletes, no_large_chunks, no_list_walks; /* the same for linera.enable_... */
    bool     no_regex_search, no_term_statistics, no_incremental_refresh;
    bool     requires_where; /* linera.require_where */
    bool     no_join_filters, no_adaptive_joins, no_right_joins, no_bulk_costs, no_subquery_cache;
    uint8_t  distribution, vectors; /* enum use_mode, of linera.distribution and linera.vectors */
    bool     forces_parallel;       /* force_parallel_mode */
    uint16_t helpers_max;           /* other workers that may join a parallel scan */
    bool     skips_foreign_keys;    /* session_replication_role = replica */
    uint64_t generation;            /* incremented when a change invalidates cached plans */

    struct database_traits database;
};

struct record_shape; /* types/container/record.h */
struct type;

/* Callbacks from types and functions into higher layers. Call them through record_shape_of() and
 * domain_check(), which document the contracts. eval/services.h has the only implementation. */
struct sql_services {
    status (*composite_shape)(struct sql_context *c, struct arena *a, uint32_t type,
                              const struct record_shape **out);
    status (*check_domain)(struct sql_context *c, const struct type *t, datum v, bool null);
};

struct sql_context {
    struct env         *env;
    struct mem_account *account;     /* the session's; NULL in unit tests */
    struct sql_session *session;     /* NULL: there is no client */
    struct pool_member *worker_pool; /* this thread's membership; NULL: no workers */
    struct catalog_view
        *catalog; /* names and descriptors as the transaction sees them; may be NULL in tests */
    const struct sql_services *services; /* required if `catalog` is set */
    struct txn                *txn;      /* the running transaction; NULL outside of one */
    /* The node's zones (types/datetime/timezone.h); NULL: only UTC and offsets are known. */
    struct time_zones         *time_zones;
    /* foreign key checks deferred to commit, owned by the session. NULL: all checks run at the end
     * of their statement */
    struct deferred_checks    *deferred;
    struct undo_list          *undo;    /* state to roll back with the writes; may be NULL */
    const struct trigger_call *trigger; /* the innermost running one, or NULL */
    /* Outside routines, each foreign key counts as NO ACTION and is checked with the statement. */
    bool                       skips_fk_actions;
    const struct event_call   *event;        /* of the innermost running event trigger, or NULL */
    const char                *merge_action; /* while RETURNING of a MERGE is computed */
    uint32_t busy_table; /* set with a 40001: the retry must wait for this table's job */
    /* A foreign key whose table the statement has scanned, for lack of an index. */
    struct {
        uint32_t table_oid, constraint_oid;
        uint64_t rows;
    } unindexed_key;
    struct sql_settings settings;
    struct {
        const char *dir;      /* for temporary files; NULL: nothing spills */
        uint64_t    used;     /* bytes of the session's temporary files */
        uint64_t    size_max; /* temp_file_limit; 0: none */
        bool        is_encrypted;
    } temp;
    int64_t     txn_start_us;       /* now(): us since 2000-01-01 UTC */
    int64_t     statement_start_us; /* statement_timestamp() */
    int64_t     clock_offset_us; /* how far the clock of the client's node is ahead of this one */
    uint64_t    gateway_id;      /* the client's node; 0: this one */
    const char *database, *user, *session_user;
    uint32_t    database_oid;
    uint32_t    user_oid;         /* current_user: the role whose privileges count */
    uint32_t    session_user_oid; /* session_user */
    uint32_t    process_id;       /* pg_backend_pid() */
    uint64_t    random_state[4];  /* random() and setseed() of this session */
    uint64_t    uuid_ticks;       /* of the last uuidv7() of this session, in 1/4096 ms */
    /* What evaluations have done, also inside routines. To learn whether an expression is pure,
     * clear it, bind and evaluate the expression, and test for EFFECTS_IMPURE. Do not clear it
     * between rows: a call with constant arguments may run only once. */
    effect_set  effects;
    struct value_log *values; /* NULL: the transaction cannot be replayed */
    /* The statement had an effect that others can see and that no rollback undoes. */
    bool              touched_outside;
    bool              queried;            /* the transaction has begun to read or write */
    bool              has_unstable_input; /* set by 'now', or a mutable domain check */
    uint32_t          planner_bugs;       /* planted by tests: plan/rewrite/check.h */

    struct own_counters *own_counters; /* NULL: there is no session */
    struct cache_user   *result_cache; /* NULL: linera.result_cache is off */

    /* This thread's state for vector indexes. Either may be NULL. */
    struct centroid_cache *centroids;
    struct leaf_hints     *leaf_hints;

    const struct routine_calls *routines;      /* NULL: user-defined functions are unavailable */
    const struct routine_host  *host;          /* NULL: routines can run only queries and DML */
    struct routine_state       *routine_state; /* NULL before the first call */
    struct frame               *frame;         /* the innermost running call, or NULL */
    bool reads_older_input; /* in an immutable routine of the dialect 15: dialect_reads() */
    /* While a routine runs a utility statement: the variables that its queries may reference. */
    struct bind_variables *variables;
    struct execution      *executions; /* open executions, newest first */
    struct open_purge     *purges;     /* open DELETE ... PURGE, likewise: statement/purge.h */
    /* The table whose rows are being rebuilt, checked or sampled; `table` is 0 if there is none.
     * Functions then run as its owner with a fixed search path, like in PostgreSQL's
     * security-restricted operations. */
    struct maintenance {
        uint32_t table, owner;
    } maintenance;

    /* Implements sql_check_interrupts(). NULL: the statement cannot be interrupted. */
    status (*check_interrupts)(struct sql_context *c);
    /* Send a notice to the client. Takes ownership of `st`. severity: "NOTICE", "WARNING", "INFO"
     * ... */
    void (*notice)(struct sql_context *c, const char *severity, status st);
    /* The session's sequence state. sql/sequence/sequence.h implements the four callbacks that
     * follow. NULL in unit tests. */
    struct sequence_session *sequences;
    status (*sequence_next)(struct sql_context *c, uint32_t sequence_oid, int64_t *out);
    status (*sequence_current)(struct sql_context *c, uint32_t sequence_oid, int64_t *out);
    status (*sequence_last)(struct sql_context *c, int64_t *out);
    status (*sequence_set)(struct sql_context *c, uint32_t sequence_oid, int64_t value,
                           bool is_called);
    /* Session and setting data for system views; NULL in unit tests. */
    const struct sql_facts *facts;
    /* Settings by name, for current_setting() and set_config(). *out is NULL for an unknown
     * name. */
    status (*setting_get)(struct sql_context *c, slice name, struct arena *a, const char **out);
    /* The time zone and the styles that a new session of the role would have; with `adds_own`,
     * except for those that this session or its role has chosen. NULL in a job. */
    status (*login_settings)(struct sql_context *c, struct arena *a, uint32_t role_oid,
                             bool adds_own, struct sql_settings *out);
    status (*setting_set)(struct sql_context *c, slice name, slice value, bool local);
};

/* Services call this when they are used. Accepts NULL. */
static inline void sql_record_effects(struct sql_context *c, effect_set effects)
{
    if (c != NULL)
        c->effects |= effects;
}

/* `c` may be NULL. */
static inline enum dialect sql_dialect(const struct sql_context *c)
{
    return c != NULL ? c->settings.database.dialect : DIALECT_15;
}

static inline bool sql_has_c_ctype(const struct sql_context *c)
{
    return c != NULL && c->settings.database.has_c_ctype;
}

/* Whether a row of dialect.def is in effect. `c` may be NULL. */
static inline bool dialect_has(const struct sql_context *c, enum dialect_difference difference)
{
    return c != NULL && traits_have(c->settings.database, difference);
}

/* The same for a difference in the input of values. An immutable routine may catch an input error,
 * and an index may hold its result. So it keeps the input syntax of its own dialect. */
static inline bool dialect_reads(const struct sql_context *c, enum dialect_difference difference)
{
    return dialect_has(c, difference) && !c->reads_older_input;
}

/* The wall clock, in us since 2000-01-01 UTC. */
int64_t sql_now_us(struct env *env);

/* Returns CANCELLED if the statement was cancelled or timed out. Long loops call it once per batch.
 * MAY_YIELD. */
status sql_check_interrupts(struct sql_context *c) MUST_CHECK;

/* A cheap check for each iteration of a loop over data. Once the fiber has run for a few
 * milliseconds, it yields, checks for interrupts like sql_check_interrupts(), and checks the memory
 * limit. MAY_YIELD. */
status sql_maybe_yield(struct sql_context *c) MUST_CHECK;

/* Returns 54001 when the stack is nearly exhausted. All recursion over SQL structures calls it at
 * each level. Never fails outside a fiber (unit tests, tools). */
status sql_check_stack(const struct sql_context *c) MUST_CHECK;

#endif
