/* lib/sql/session/session.h: a client's session: its transaction, settings, prepared statements and
 * portals, like a PostgreSQL backend. The protocol layer, or a test, calls it and receives results
 * through a result_sink. A sql_server holds what the sessions of one thread share. A session
 * belongs to one worker, and one fiber at a time runs it. */
#ifndef LINERA_SQL_SESSION_SESSION_H
#define LINERA_SQL_SESSION_SESSION_H

#include "base/buf.h"
#include "sql/facts.h"
#include "sql/context.h"
#include "sql/statement/sink.h"
#include "sql/statement/statement_stats.h"

struct audit;
struct background;
struct crash_shape;
struct env;
struct job_runner;
struct kv;
struct recoder;
struct sql_server;
struct sql_session;
struct txn_system;

/* ---- the server ---- */

struct sql_server_options {
    size_t      sql_memory;     /* byte limit for all statements together; 0: none */
    size_t      session_memory; /* byte limit for one statement; 0: none */
    size_t      connections_max;
    unsigned    port; /* this and the next are for SHOW */
    bool        offers_tls;
    bool        auto_analyze; /* refresh the statistics of changed tables */
    bool        tiny_jobs;    /* see struct ddl_hooks */
    const char *temp_dir; /* for temporary files; copied; created on demand. NULL: nothing spills */
    bool        temp_is_encrypted; /* each file with its own ephemeral key */

    struct audit    *audit;    /* borrowed; may be NULL */
    struct erasures *erasures; /* borrowed; may be NULL */
};

/* The catalog must be open; `c` and `txns` are borrowed until sql_server_free(). */
status sql_server_new(struct env *env, struct catalog *c, struct txn_system *txns,
                      const struct sql_server_options *options, struct sql_server **out) MUST_CHECK;
/* All sessions must be closed. MAY_YIELD. */
void   sql_server_free(struct sql_server *s);

struct kv *sql_server_kv(const struct sql_server *s);

/* Cancel the statement of the session with this key, on any node. Returns when the session has been
 * signalled, or after a second. False: no such session was found. MAY_YIELD. */
bool sql_server_cancel(struct sql_server *s, uint32_t process_id, uint32_t secret);
/* Reject new transactions from now on. */
void sql_server_drain(struct sql_server *s);

/* Called for each statement before it is parsed or run; an error rejects the statement. A NULL
 * function skips that check. Must not yield. */
struct statement_guard {
    status (*refuses)(void *ctx, slice text);
    /* The same before it is bound, and before its plan runs. */
    status (*refuses_shape)(void *ctx, const struct crash_shape *shape);
    void *ctx;
};
void sql_server_set_guard(struct sql_server *s, const struct statement_guard *guard);

/* Returns the memory of the largest running statement, or 0 if none runs. *text is its truncated
 * text, valid until the caller yields. */
size_t sql_server_heaviest(const struct sql_server *s, slice *text);

struct sql_counters {
    uint64_t                       sessions, statements, errors, rows, memory_bytes;
    /* Transparent transaction retries: attempts, and their outcomes. */
    uint64_t                       replays_attempted, replays_succeeded, replays_diverged;
    /* Transactions forwarded to another node, those of them that were lost, and transactions run
     * here for other nodes. */
    uint64_t                       forwarded, forwarded_lost, hosted;
    const struct metric_histogram *statement_us; /* lives as long as the server */
};
void sql_server_counters(const struct sql_server *s, struct sql_counters *out);

/* For work without a client (statement/background.h) that shares the sessions' memory and temporary
 * files. Such work must end before sql_server_free(). */
const struct background *sql_server_background(const struct sql_server *s);
/* Higher layers register their job kinds with it. */
struct job_runner       *sql_server_jobs(const struct sql_server *s);
/* statement/result_cache.h. Its counters include those of the workers. */
struct result_cache     *sql_server_result_cache(const struct sql_server *s);

/* The sessions of this node (sql/facts.h) by process id. Strings live in `a`. */
struct session_info *sql_server_sessions(struct sql_server *s, struct arena *a, size_t *count);

/* ---- sessions ---- */

struct session_setting {
    const char *name, *value;
};

/* Further details of a TCP connection; all 0 for other connections. */
struct session_socket {
    const char *server_address; /* borrowed for the session's lifetime */
    uint16_t    client_port, server_port;
};

struct session_start {
    const char                   *user, *database, *client_address;
    const char                   *auth_method; /* NULL: trust */
    const struct session_setting *settings;    /* startup parameters other than user and database */
    size_t                        setting_count;
    const struct tls_info        *tls; /* borrowed for the session's lifetime; NULL: no TLS */
    struct session_socket         socket;
    /* pg_stat_activity shows statements without literals, unless the login role is a superuser. */
    bool                          hides_literals;
    bool is_reserved;  /* the node is full, so only a superuser may log in */
    bool is_upkeep;    /* the node works as a table's owner, who need not be able to connect */
    bool is_walsender; /* the client has asked for replication commands */
};

/* Open a session. Errors: unknown role (28000), unknown database (3D000), too many connections
 * (53300). Reported parameters go to the sink. MAY_YIELD. */
status session_open(struct sql_server *server, const struct session_start *start,
                    struct result_sink *sink, struct sql_session **out) MUST_CHECK;
/* Roll back what is open and free everything. Accepts NULL. */
void   session_close(struct sql_session *s);

/* The account for the client's input and output buffers. It ends with the session. */
struct mem_account   *session_account(struct sql_session *s);
/* From and to client_encoding. The caller converts statements, names and results; the session
 * converts parameters and COPY. */
const struct recoder *session_recoder(const struct sql_session *s);
uint32_t              session_process_id(const struct sql_session *s);
uint32_t              session_secret(const struct sql_session *s);
/* The audit classes that the cluster setting and the session's roles enable. */
unsigned              session_audit_classes(const struct sql_session *s);
/* 'I' idle, 'T' in a transaction, 'E' in a failed one: the byte of ReadyForQuery. */
char                  session_transaction_state(const struct sql_session *s);

/* Simple query: run every statement of `text`, results to the sink. On an error the rest is dropped
 * and the implicit transaction rolled back. MAY_YIELD, as all below. */
status session_simple_query(struct sql_session *s, slice text) MUST_CHECK;

/* Extended query, PostgreSQL 15 chapter 55.2.3. Empty names are the unnamed statement and portal.
 */
status session_parse(struct sql_session *s, const char *name, slice text,
                     const uint32_t *param_types, size_t param_count) MUST_CHECK;

struct bind_values {
    const int16_t *formats; /* format_count of them: none, one for all, or one each */
    size_t         format_count;
    const slice   *values; /* data NULL and size 0: null */
    const bool    *nulls;
    size_t         count;
    const int16_t *result_formats;
    size_t         result_format_count;
    bool           is_utf8;  /* else texts are in the client's encoding */
    bool           is_ahead; /* other messages may come before its Execute */
};
status session_bind(struct sql_session *s, const char *portal, const char *statement,
                    const struct bind_values *v) MUST_CHECK;

/* The result of result_sink.peek_execute(). Valid until the next message is read. */
struct pending_execute {
    const char        *statement;
    struct bind_values values;
    bool               has_limit; /* of rows */
};

/* Describe 'S' statement: parameter types, then columns; *column_count 0 with *has_rows false means
 * NoData. */
struct statement_description {
    const uint32_t             *param_types;
    size_t                      param_count;
    bool                        has_rows;
    const struct result_column *columns;
    size_t                      column_count;
    const int16_t              *formats;        /* portals; NULL: all text */
    status                      columns_status; /* an error in place of the columns; owned */
};
status session_describe_statement(struct sql_session *s, const char *name,
                                  struct statement_description *out) MUST_CHECK;
status session_describe_portal(struct sql_session *s, const char *name,
                               struct statement_description *out) MUST_CHECK;

/* Run a portal; at most `rows_max` rows (0: all). *suspended: the row count was reached. */
status session_execute(struct sql_session *s, const char *portal, uint32_t rows_max,
                       bool *suspended) MUST_CHECK;
void   session_close_statement(struct sql_session *s, const char *name);
void   session_close_portal(struct sql_session *s, const char *name);

/* FunctionCall: like Bind, Execute and Sync for a SELECT of the function. It leaves the unnamed
 * statement and portal alone. */
status session_call_function(struct sql_session *s, uint32_t oid, const struct bind_values *v)
    MUST_CHECK;

/* Sync: commit the implicit transaction. After an error, call it with failed = true: it then rolls
 * back an implicit transaction, or marks an explicit one as failed. */
status session_sync(struct sql_session *s, bool failed) MUST_CHECK;

/* Call before each ReadyForQuery. As in PostgreSQL, it releases the advisory locks of an ended
 * transaction, and sends ParameterStatus for the reported settings that have changed. */
void session_get_ready(struct sql_session *s);

struct session_notification {
    uint32_t process_id;
    slice    channel, payload; /* borrowed until the next call or yield */
};
/* False: no notification is pending, or a transaction is open. Never yields. */
bool   session_take_notification(struct sql_session *s, struct session_notification *out);
bool   session_is_listening(const struct sql_session *s);
/* For a listening session: call `wait`, a cancellable wait for the client, and return its result.
 * NO_DATA: notifications arrived first. A concurrent fiber_cancel() may then be lost. */
status session_await_notifications(struct sql_session *s, status (*wait)(void *arg), void *arg)
    MUST_CHECK;

/* The connection ends with `st`, of which this takes ownership. Returns `st`, or the session's own
 * reason for ending. */
status session_explain_end(struct sql_session *s, status st) MUST_CHECK;

/* The deadline for the client's next message (idle_in_transaction_session_timeout,
 * idle_session_timeout); 0: none. Call only between statements. */
uint64_t session_idle_deadline_us(const struct sql_session *s);
/* The error for a client that has missed that deadline: 25P03 or 57P05. */
status   session_idle_error(const struct sql_session *s) MUST_CHECK;

/* Mark the transaction as failed after an error in the extended protocol; session_sync() ends it.
 */
void   session_note_error(struct sql_session *s);
/* Add a hint to a serialization failure if nobody has chosen the isolation level. Returns `st`. */
status session_explain_isolation(const struct sql_session *s, status st) MUST_CHECK;
/* Count an error that the client is about to get (env/error_counts.h). `st` is borrowed. */
void   session_count_error(struct sql_session *s, const char *source, status st);

#endif
