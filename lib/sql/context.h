/* lib/sql/context.h: what a statement knows of the world around it: settings, time, names, a place
 * for notices. A session or background_run() owns it; types,
 * functions, binder, planner and executor borrow it. */
#ifndef LINERA_SQL_CONTEXT_H
#define LINERA_SQL_CONTEXT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/slice.h"
#include "base/status.h"
#include "sql/datum.h"

struct bind_variables; /* bind/variables.h */
struct catalog;
struct catalog_view;
struct crew_member;     /* exec/parallel/crew.h */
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

enum date_order { DATE_ORDER_MDY, DATE_ORDER_DMY, DATE_ORDER_YMD };
enum date_style { DATE_STYLE_ISO, DATE_STYLE_POSTGRES, DATE_STYLE_SQL, DATE_STYLE_GERMAN };
enum interval_style {
    INTERVAL_POSTGRES,
    INTERVAL_POSTGRES_VERBOSE,
    INTERVAL_SQL_STANDARD,
    INTERVAL_ISO_8601
};

/* Of a mechanism that pays only for many rows. */
enum use_mode { USE_AUTO, USE_OFF, USE_FORCED };

struct time_zone; /* types/timezone.h */
struct time_zones;

/* The settings that change what a value or a name means; the session keeps them current. */
struct sql_settings {
    enum date_order         date_order;
    enum date_style         date_style;
    enum interval_style     interval_style;
    const struct time_zone *time_zone;
    int                     extra_float_digits;
    bool                    bytea_output_escape; /* false: hex */
    bool                    standard_conforming_strings;
    bool                    is_for_storage; /* values print so that no RENAME changes them */
    bool                    row_security; /* false: a statement that a policy would filter fails */
    size_t   work_mem; /* bytes that an operator keeps before it spills; 0: no limit */
    bool     no_hashjoin, no_mergejoin, no_nestloop; /* enable_... = off */
    bool     no_seqscan, no_indexscan, no_bitmapscan;
    bool     no_rewrites;                                     /* linera.enable_rewrites = off */
    bool     no_bulk_deletes, no_large_pieces, no_list_walks; /* the same for linera.enable_... */
    bool     no_regex_search, no_term_statistics;
    bool     no_join_filters, no_adaptive_joins, no_right_joins, no_bulk_costs, no_subquery_cache;
    uint8_t  distribution, vectors; /* enum use_mode, of linera.distribution and linera.vectors */
    bool     forces_parallel;       /* force_parallel_mode */
    uint16_t helpers_max;           /* other workers that may help with a scan */
    bool     skips_foreign_keys;    /* session_replication_role = replica */
    uint64_t generation;            /* grows when a plan made before may mean something else */
};

struct record_shape; /* types/record.h */
struct type;

/* What types and functions need of the rooms above them. They ask through record_shape_of() and
 * domain_check(), which have the contracts. The one table is in eval/services.h. */
struct sql_services {
    status (*composite_shape)(struct sql_context *c, struct arena *a, uint32_t type,
                              const struct record_shape **out);
    status (*check_domain)(struct sql_context *c, const struct type *t, datum v, bool null);
};

struct sql_context {
    struct env         *env;
    struct mem_account *account; /* the session's; NULL in unit tests */
    struct sql_session *session; /* NULL: there is no client */
    struct crew_member *crew;    /* this thread's place; NULL: the node has no workers */
    struct catalog_view
        *catalog; /* names and descriptors as the transaction sees them; may be NULL in tests */
    const struct sql_services *services; /* needed wherever there is a catalog */
    struct txn                *txn;      /* the running transaction; NULL outside of one */
    /* The node's zones (types/timezone.h); NULL: only UTC and offsets are known. */
    struct time_zones         *time_zones;
    struct deferred_checks *deferred;   /* foreign keys to check at commit; the session's. NULL: all
                                         are checked when their statement ends */
    struct undo_list       *undo;       /* what is taken back with the writes; NULL: nothing */
    const struct trigger_call *trigger; /* the innermost one that runs; NULL: none */
    uint32_t busy_table; /* set with a 40001: another attempt must wait for this table's job */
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
    /* The statement has changed what no rollback undoes, for others to see. */
    bool        touched_outside;
    bool        queried;      /* the transaction has begun to read or write */
    uint32_t    planner_bugs; /* planted by tests: plan/check.h */

    const struct routine_calls *routines;      /* NULL: functions of users cannot be called */
    const struct routine_host  *host;          /* NULL: they can run only queries and writes */
    struct routine_state       *routine_state; /* NULL before the first call */
    struct frame               *frame;         /* the innermost call that runs; NULL: none */
    /* While a routine runs a utility statement: the variables that its queries may name. */
    struct bind_variables      *variables;
    struct execution           *executions; /* the open ones, the newest first */
    /* The table whose rows are rebuilt, checked or sampled. Functions then run as its owner, with a
     * fixed search path. `table` 0: none. */
    struct upkeep {
        uint32_t table, owner;
    } upkeep;

    /* Behind sql_check_interrupts(). NULL: nothing interrupts the statement. */
    status (*check_interrupts)(struct sql_context *c);
    /* Send a notice to the client; `st` is taken over. severity: "NOTICE", "WARNING", "INFO" ... */
    void (*notice)(struct sql_context *c, const char *severity, status st);
    /* What this session has taken from sequences: sql/sequence/sequence.h, whose functions stand
     * behind the four pointers that follow. NULL in unit tests. */
    struct sequence_session *sequences;
    status (*sequence_next)(struct sql_context *c, uint32_t sequence_oid, int64_t *out);
    status (*sequence_current)(struct sql_context *c, uint32_t sequence_oid, int64_t *out);
    status (*sequence_last)(struct sql_context *c, int64_t *out);
    status (*sequence_set)(struct sql_context *c, uint32_t sequence_oid, int64_t value,
                           bool is_called);
    /* What system views show of sessions and settings; NULL in unit tests. */
    const struct sql_facts *facts;
    /* Settings by name, for current_setting() and set_config(); *out is NULL when there is none. */
    status (*setting_get)(struct sql_context *c, slice name, struct arena *a, const char **out);
    status (*setting_set)(struct sql_context *c, slice name, slice value, bool local);
};

/* The wall clock, in us since 2000-01-01 UTC. */
int64_t sql_now_us(struct env *env);

/* CANCELLED when the statement was cancelled or timed out: long loops ask once per batch.
 * MAY_YIELD. */
status sql_check_interrupts(struct sql_context *c) MUST_CHECK;

/* For each turn of a loop over data: cheap, and when the worker has been kept for some milliseconds it
 * lets others run and asks what sql_check_interrupts() asks, and whether there is still memory.
 * MAY_YIELD. */
status sql_turn(struct sql_context *c) MUST_CHECK;

/* 54001 when little is left of the stack: whatever recurses over SQL asks at each level. Outside of fibers (unit tests, tools) it is never short. */
status sql_check_stack(const struct sql_context *c) MUST_CHECK;

#endif
