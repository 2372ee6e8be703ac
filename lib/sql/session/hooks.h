/* lib/sql/session/hooks.h: what a session knows of the layer that runs its transactions on other
 * nodes (lib/ship). The session calls that layer only through this table. */
#ifndef LINERA_SQL_SESSION_HOOKS_H
#define LINERA_SQL_SESSION_HOOKS_H

#include "sql/session/session.h"

struct prepared;
struct travel; /* that layer's state of one session */

/* Where the transaction runs. That layer sets it. Without hooks it stays 0, which means here. */
struct session_place {
    bool     is_twin;       /* the session serves a client of another node */
    char     away;          /* the transaction state of its twin; 0: this session is in charge */
    uint64_t idle_limit_us; /* while it is away */
    bool     is_lost;       /* the block has run on a node that is lost; ends with the block */
    uint64_t next_txn_id;   /* for the next transaction, which resets it; 0: any */
};

struct session_hooks {
    /* When a session is made, and as the last step of its end. */
    struct travel *(*open)(void *ctx, struct sql_session *s);
    void (*close)(struct sql_session *s);
    /* Before the session gets an advisory lock or a channel. An error prevents that. */
    status (*before_binding)(struct sql_session *s);
    /* The last step before txn_commit(). An error prevents that. */
    status (*MAY_YIELD before_commit)(struct sql_session *s);
    /* The result of a COMMIT in a lost block. */
    status (*MAY_YIELD commit_lost)(struct sql_session *s);

    /* In a twin: between two statements of a simple query. */
    status (*MAY_YIELD between_statements)(struct sql_session *s);
    /* In a twin: a value for ParameterStatus, and the statistics of a statement. `p` may be NULL. */
    void (*note_setting)(struct sql_session *s, const char *name, const char *value);
    void (*note_run)(struct sql_session *s, struct prepared *p, slice text,
                     const struct statement_run *run);
};

/* No session may be open. Both are borrowed until the next call; NULL removes the hooks. */
void sql_server_set_hooks(struct sql_server *s, const struct session_hooks *hooks, void *ctx);

#endif
