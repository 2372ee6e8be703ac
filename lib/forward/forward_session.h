/* lib/forward/forward_session.h: the SQL session's side of transaction forwarding
 * (docs/design/07-gateways.md).
 *
 * The client's own session is the gateway session. A remote session on another node runs forwarded
 * transactions for it. Only one of the two is active at a time. When control passes, the active
 * session transfers the state that has changed, such as settings and prepared statements. forward.c
 * and remote_session.c carry that state and the client's messages.
 *
 * A session is pinned, as in a connection pooler, while it has state that cannot be transferred
 * (forward_is_pinned()). If a remote session is lost during a commit, the gateway resolves the
 * outcome with a commit token (txn/commit_token.h). */
#ifndef LINERA_FORWARD_FORWARD_SESSION_H
#define LINERA_FORWARD_FORWARD_SESSION_H

#include "forward/peers.h"
#include "sql/session/hooks.h"

/* A planted bug (a deliberate fault for simulations), in kv_options.bugs: a transaction block
 * continues as if its lost remote session had done nothing. */
enum { FORWARD_BUG_FORGETS = 1 << 13 };

/* Keys of the first statements of transactions that pinned their session. A ring, in which the
 * oldest is overwritten. All workers of the node share it. */
struct pinning_keys {
    _Atomic uint64_t keys[256];
    _Atomic size_t   taken, count; /* slots ever claimed, and ever filled */
};

/* The context of the hooks, one for each server. */
struct forward_base {
    struct pinning_keys *pinning;
    struct peers         peers;
};

extern const struct session_hooks forward_hooks;

/* ---- session state transfer ---- */

/* The versions of the session state that the other session is known to have. */
struct peer_state;
struct peer_state *peer_state_new(struct sql_session *s);
void               peer_state_free(struct peer_state *p); /* Accepts NULL. */

enum packing {
    PACK_PROGRESS,  /* only what survives both commit and rollback */
    PACK_ALL,       /* everything: the peer becomes active */
    PACK_TENTATIVE, /* the same, used only if the transaction commits and this session is lost */
};
/* Append the state that the peer lacks. Unless it is tentative, it counts as delivered. */
void             state_transfer_pack(struct sql_session *s, struct peer_state *p, enum packing how,
                                     struct buf *out);
/* PROTOCOL_VIOLATION: the bytes are malformed. After an error the peer must be dropped. */
status MAY_YIELD state_transfer_unpack(struct sql_session *s, struct peer_state *p, slice packed)
    MUST_CHECK;

/* ---- the gateway session ---- */

/* Whether the transaction can still be forwarded: it has not begun, or has run only BEGIN. */
bool     forward_is_possible(const struct sql_session *s);
/* The text of a prepared statement, borrowed; empty if there is none. */
slice    forward_statement_text(struct sql_session *s, const char *name);
/* If forward_is_possible(): choose the node for a transaction that begins with `text`; 0: this
 * one. `bind` is the body of the statement's Bind message after its two names; empty: none. */
uint64_t forward_choose_node(struct sql_session *s, slice text, slice bind);
/* Whether the remote session should decline statements that would pin the session to its node. True
 * under linera.shipping = auto. */
bool     forward_is_cautious(const struct sql_session *s);
/* Append the session's identity, for forward_open_remote(). */
void     forward_put_identity(const struct sql_session *s, struct buf *out);

/* The Query or Bind message that runs a transaction's first statement. All fields are borrowed. */
struct first_message {
    slice                  text;
    const struct prepared *statement;      /* of a Bind; NULL: it is a Query */
    slice                  values;         /* the Bind's body after its two names */
    bool                   leads_pipeline; /* the client does not wait for the Bind's result */
};

/* For a session with `may_estimate` set. If the message begins a large write, *node_id is its
 * leaseholder, and the transaction can be forwarded; otherwise it is 0. An error belongs to the
 * statement, which must not run then. */
status MAY_YIELD forward_estimate(struct sql_session *s, const struct first_message *m,
                                  uint64_t *node_id) MUST_CHECK;

/* Between these two calls the session waits for its remote session, and is shown as running `text`,
 * which may be empty. Interrupts cancel the fiber. */
void forward_begin_waiting(struct sql_session *s, slice text);
void forward_end_waiting(struct sql_session *s);
/* Call when the fiber is cancelled. True: only the statement is to be cancelled, and the fiber's
 * cancellation is cleared. */
bool forward_take_cancel(struct sql_session *s);

/* The remote session is active, and has reported these results of session_transaction_state() and
 * session_idle_limit_us(). */
void forward_set_remote_status(struct sql_session *s, char state, uint64_t idle_limit_us);
/* The remote session is pinned. From now on this session forwards only if a setting forces it to.
 * The same applies to transactions of other sessions that begin like this one. */
void forward_note_pinning(struct sql_session *s);
/* The remote transaction has ended. */
void forward_end_remote(struct sql_session *s);
/* The remote session is lost, together with the transaction that it last reported. Each further
 * statement of that transaction block fails with 40001. If the remote session may have run a COMMIT
 * since `since_us`, `token` is not empty, and decides the result of a COMMIT that comes next. */
void forward_lose_remote(struct sql_session *s, slice token, uint64_t since_us);
/* As commit_token_resolve(). */
status MAY_YIELD forward_resolve_token(struct sql_session *s, slice token, uint64_t since_us)
    MUST_CHECK;

/* Set `out` to an early commit permit (txn/commit_token.h) for a remote session on that node;
 * empty: none. */
void             forward_make_permit(struct sql_session *s, uint64_t node_id, struct buf *out);
/* The remote session is about to commit with this token. */
void             forward_note_token(struct sql_session *s, slice token);
/* As commit_permit_resolve(). */
status MAY_YIELD forward_resolve_permit(struct sql_session *s, slice permit, uint64_t since_us)
    MUST_CHECK;

/* ---- the remote session ---- */

/* A commit with writes that is about to begin. */
struct remote_commit {
    slice token;
    /* The client's output is complete, except for the tag of COMMIT if `is_statement`. */
    bool  is_answered, is_statement;
    bool  chains;
    bool  pins; /* the session is pinned afterwards */
    slice rest; /* the statements that follow in the same simple query */
    /* It is a plain COMMIT, and nothing has changed since forward_announce_token(). */
    bool  is_announced;
    bool  has_permit; /* it has accepted the gateway's permit */
    bool  is_named;   /* the COMMIT runs as a named prepared statement */
};

struct remote_host {
    /* An error prevents the commit. */
    status (*MAY_YIELD before_commit)(struct remote_host *h, const struct remote_commit *m);
    /* Between two statements of a simple query. */
    status (*MAY_YIELD between_statements)(struct remote_host *h);
    /* The client is about to depend on this node, for example because the session becomes pinned. An
     * error means that the session has ended instead. */
    status (*decline)(struct remote_host *h);
};

/* *gateway tracks the gateway session's state, and belongs to the new session. Close the session
 * like any other. */
status MAY_YIELD forward_open_remote(struct sql_server *server, slice introduction,
                                     struct result_sink *sink, struct remote_host *host,
                                     struct sql_session **out, struct peer_state **gateway)
    MUST_CHECK;
/* Set the permit for the next transaction; copied. An empty one withdraws it. */
void            forward_set_permit(struct sql_session *s, slice permit);
/* Set the node that the client is connected to. */
void            forward_set_gateway(struct sql_session *s, uint64_t node_id);
/* `now_us` is sql_now_us() on the gateway. */
void            forward_follow_clock(struct sql_session *s, int64_t now_us);
/* Between statements: the token for a COMMIT that may come next, borrowed; empty if there is
 * none. */
slice MAY_YIELD forward_announce_token(struct sql_session *s);
/* Whether the session has state that cannot move to another node: temporary relations, session
 * advisory locks, LISTEN channels, or cursors WITH HOLD. */
bool            forward_is_pinned(const struct sql_session *s);
/* Whether a remote session would still be pinned if its transaction rolled back. */
bool            forward_stays_pinned(const struct sql_session *s);
/* Whether control can return to the gateway: the session has no transaction and is not pinned. */
bool MAY_YIELD  forward_may_return(struct sql_session *s);
/* Changes when the session takes or sets a value of a sequence, which no rollback undoes. */
uint64_t        forward_sequence_version(const struct sql_session *s);
bool            forward_has_transaction(const struct sql_session *s);
bool            forward_has_locks(const struct sql_session *s);

#endif
