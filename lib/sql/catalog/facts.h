/* lib/sql/catalog/facts.h: what the session and the server know beside the catalog, for the system
 * views that show it: pg_settings, pg_stat_activity, pg_locks, pg_prepared_statements, pg_cursors.
 *
 * Arrays and strings live in the arena given, or as long as the session does not change. Order is
 * by name, of sessions by process id. */
#ifndef LINERA_SQL_CATALOG_FACTS_H
#define LINERA_SQL_CATALOG_FACTS_H

#include "base/arena.h"
#include "kv/lock.h"

struct sql_context;

struct setting_info {
    const char *name, *value, *reset, *boot; /* numbers in `unit` */
    const char *unit;                        /* NULL: none */
    const char *category, *text, *context, *type, *source;
    const char *min, *max;   /* NULL: not a number */
    const char *enum_values; /* "a|b|c"; NULL: no enum */
};

struct session_tls {
    const char *version, *cipher; /* NULL: the connection is plain, and nothing else is set */
    int32_t     bits;
    const char *subject, *issuer, *serial; /* of the client's certificate; empty without one */
};

/* What a session does now. Times are us since 2000-01-01 UTC, 0: none. */
struct session_info {
    uint32_t    process_id, database_oid, user_oid;
    const char *user, *database, *application_name, *client_address, *state, *query, *wait_event;
    int64_t     backend_start_us, transaction_start_us, query_start_us, state_change_us;

    struct session_tls tls;
};

/* A lock that a transaction holds or waits for. The entries of one key are adjacent. */
struct lock_fact {
    slice              key_prefix; /* enough to tell the table or descriptor */
    uint64_t           txn_id;
    uint32_t           process_id; /* 0: the transaction has no session */
    enum lock_strength strength;
    bool               granted;
    bool               same_key; /* as the entry before */
};

/* One transaction waits for another, which holds the lock or is ahead in its queue. */
struct wait_fact {
    uint64_t waiter, blocker;
};

struct activity_query {
    bool     sessions;
    uint32_t database_oid;    /* of those sessions; 0: any */
    bool     contended_locks; /* all entries of the keys that have a waiter */
    bool     all_locks;
    bool     waits;
};

struct activity {
    struct session_info *sessions;
    struct lock_fact    *locks;
    struct wait_fact    *waits;
    size_t               session_count, lock_count, wait_count;
};

struct prepared_info {
    const char     *name, *statement;
    int64_t         prepared_us;
    size_t          param_count;
    const uint32_t *param_types;
    bool            from_sql;
};

struct cursor_info {
    const char *name, *statement;
    int64_t     created_us;
    bool        binary;
};

struct sql_facts {
    struct setting_info *(*settings)(struct sql_context *c, struct arena *a, size_t *count);
    /* Of all nodes. A node that does not answer is left out, with a warning to the client.
     * CANCELLED, OUT_OF_MEMORY. MAY_YIELD. */
    status (*activity)(struct sql_context *c, struct arena *a, const struct activity_query *q,
                       struct activity *out);
    struct prepared_info *(*prepared)(struct sql_context *c, struct arena *a, size_t *count);
    struct cursor_info *(*cursors)(struct sql_context *c, struct arena *a, size_t *count);
    /* Whether a cursor of this session is open that reads the relation. */
    bool (*reads)(struct sql_context *c, uint32_t table_oid);
    /* Ask a session of any node to end its statement. False: there is no such session, or its node
     * did not answer. MAY_YIELD. */
    bool (*cancel)(struct sql_context *c, uint32_t process_id);
    /* The same to end the session, whatever it does: its client gets 57P01. */
    bool (*terminate)(struct sql_context *c, uint32_t process_id);
};

#endif
