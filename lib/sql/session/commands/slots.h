/* lib/sql/session/commands/slots.h: a session's use of replication slots, for the SQL functions and
 * for the replication commands of lib/pgwire. A session keeps the leases of its temporary slots. */
#ifndef LINERA_SQL_SESSION_COMMANDS_SLOTS_H
#define LINERA_SQL_SESSION_COMMANDS_SLOTS_H

#include "sql/catalog/replication/slot.h"
#include "sql/replication/output.h"
#include "sql/replication/standby.h"
#include "sql/session/session.h"

typedef status MAY_YIELD session_command_fn(struct sql_session *s, void *arg);

/* run.c: run a replication command like a statement, with a check of the privilege. It has no
 * timeout, and no transaction unless the client has begun a block. */
status MAY_YIELD session_run_command(struct sql_session *s, slice text, session_command_fn *fn,
                                     void *arg) MUST_CHECK;

/* INSUFFICIENT_PRIVILEGE: the current user is neither a superuser nor a REPLICATION role. */
status MAY_YIELD session_check_replication(struct sql_session *s) MUST_CHECK;

struct system_identity {
    uint64_t    id, lsn; /* of the cluster; pg_current_wal_lsn() */
    const char *database;
};
status MAY_YIELD session_identify_system(struct sql_session *s, struct system_identity *out)
    MUST_CHECK;

/* Its `id`, on any thread. */
uint64_t sql_server_system_id(struct sql_server *server);

/* standby_send_table(), for a superuser. */
status MAY_YIELD session_send_table(struct sql_session *s, uint64_t lsn, uint32_t oid,
                                    standby_send_fn *send, void *arg) MUST_CHECK;

enum slot_snapshot { SNAPSHOT_NOTHING, SNAPSHOT_EXPORT, SNAPSHOT_USE };

struct slot_definition {
    const char        *name, *plugin;
    bool               is_temporary, is_two_phase;
    enum slot_snapshot snapshot; /* of the state at the slot's position */
};

/* *exported is the snapshot's name, in `a`, or NULL. Other sessions can import it until this one
 * runs another command. */
status MAY_YIELD session_create_slot(struct sql_session *s, const struct slot_definition *d,
                                     struct arena *a, uint64_t *lsn, const char **exported)
    MUST_CHECK;
status MAY_YIELD session_drop_slot(struct sql_session *s, const char *name, bool waits) MUST_CHECK;
/* When the session ends. */
void MAY_YIELD   session_drop_temporary_slots(struct sql_session *s);

/* A slot that is being read. Zero it, and set the output's `send` and `ctx`. It must not move. */
struct slot_reader {
    struct output      output;
    struct slot_lease *lease;
    struct decoder    *decoder;
    uint64_t           start_lsn;  /* the requested one, or the slot's position if that is later */
    uint64_t           timeout_us; /* wal_sender_timeout; 0: none */
};

/* Close the reader even after an error. */
status MAY_YIELD slot_reader_open(struct slot_reader *r, struct sql_session *s, const char *name,
                                  uint64_t lsn, const struct plugin_option *options, size_t count)
    MUST_CHECK;
/* Before the first event: pass the catalog to the output, if the consumer is a standby. */
status MAY_YIELD slot_reader_begin(struct slot_reader *r, struct sql_session *s) MUST_CHECK;
/* Pass the decoder's next event to the output. NO_DATA: the interval has ended. */
status MAY_YIELD slot_reader_step(struct slot_reader *r, struct stream_change *out) MUST_CHECK;
/* Takes ownership of `st`, and returns it, or else an error of storing the position. */
status MAY_YIELD slot_reader_close(struct slot_reader *r, status st) MUST_CHECK;

/* A planted bug for the simulator: the node's streams omit some transactions. */
void sql_server_plant_lost_transactions(struct sql_server *server);

#endif
