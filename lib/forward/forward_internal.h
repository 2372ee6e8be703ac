/* lib/forward/forward_internal.h: the forwarding state of a session, private to this directory. */
#ifndef LINERA_FORWARD_FORWARD_INTERNAL_H
#define LINERA_FORWARD_FORWARD_INTERNAL_H

#include "forward/forward_session.h"
#include "sql/session/session_internal.h"
#include "txn/commit_token.h"

struct forward_state {
    struct pinning_keys *pinning; /* per node */
    struct peers        *peers;   /* per server */
    struct commit_token  token;

    /* In a gateway session. */
    struct umap hints;       /* routing.c */
    uint64_t    key;         /* of the running transaction's hint; 0: it has none */
    struct buf  values;      /* of its first statement, if its hint needs them: key_pattern.h */
    bool        is_at_home;  /* its hint has predicted a key that this node leads */
    uint64_t    ready_count; /* the session's, when that transaction began */
    bool        was_pinned;  /* at any time, here or in a remote session */
    uint64_t    lost_since_us;
    struct umap estimates; /* routing.c: by key, consecutive estimates that did not forward */
    /* The transaction may begin with a write, has run at most Parse, and has sent the client no
     * response yet. */
    bool        may_estimate;
    bool        was_in_block; /* when that was set */

    /* In a remote session. */
    struct remote_host *host;
    struct buf          permit; /* until the first response or commit; empty: none */
    struct peer_state  *gateway;
    struct buf          records; /* to send to the gateway */
    char               *server_address;
    uint64_t            slot_last; /* state_transfer.c */
    /* The last known state of its temporary schema since it became active. */
    enum { TEMP_UNKNOWN, TEMP_EMPTY, TEMP_USED } temp_state;
    uint64_t temp_version; /* the version at which that was checked */
};

/* ---- forward_session.c ---- */

/* Catch up with the catalog, so that the session's roles are known. Call outside a transaction. */
status MAY_YIELD forward_learn_roles(struct sql_session *s) MUST_CHECK;
/* For a session with `may_estimate` set: return to no transaction, or to a block that has run only
 * BEGIN. False: the block is lost. */
bool MAY_YIELD   forward_start_over(struct sql_session *s);

/* ---- state_transfer.c: what a remote session records for the gateway ---- */

void state_transfer_note_setting(struct sql_session *s, const char *name, const char *value);
void state_transfer_note_traffic(struct sql_session *s, uint64_t requests, bool has_writes);
/* `p` may be NULL. */
void state_transfer_note_run(struct sql_session *s, struct prepared *p, slice text,
                             const struct statement_run *run);
bool state_transfer_has_other_settings(const struct sql_session *s, const struct peer_state *p);

/* ---- routing.c ---- */

void               routing_free(struct sql_session *s);
/* The running transaction is about to commit on the gateway. */
void               routing_learn(struct sql_session *s);
/* It has committed in the remote session, which sent `requests` requests to other nodes. */
void               routing_review(struct sql_session *s, uint64_t requests, bool has_writes);
/* Whether the session has a hint for transactions that begin like the running one. */
bool               routing_has_hint(const struct sql_session *s);
/* Whether the running transaction, or else the next one, is READ COMMITTED or READ ONLY. */
bool               routing_expects_no_conflict(const struct sql_session *s);
/* Whether the transaction may be forwarded only if it ends with its first response. Losing the
 * remote session later would cause 40001, which such clients do not expect. */
bool               routing_needs_one_answer(const struct sql_session *s);
/* Whether to estimate the cost of its first statement. The estimate counts as wasted unless
 * routing_note_large() follows. */
bool               routing_take_estimate(struct sql_session *s, slice text);
/* The estimate forwards it to that node. */
void               routing_note_large(struct sql_session *s, slice text, uint64_t node_id);
/* It has pinned its session, here or remotely. No session of the node forwards similar transactions
 * automatically. */
void               routing_note_pinning(struct sql_session *s);
/* The anchor of its hint; NULL: it has no hint. */
struct txn_anchor *routing_anchor(const struct sql_session *s);
/* Whether a remote session on that node gets early commit permits, and so commits within the RPC
 * that carries the statement. */
bool               routing_uses_permits(const struct sql_session *s, uint64_t node_id);
/* Its remote session is lost. */
void               routing_forget(struct sql_session *s);

#endif
