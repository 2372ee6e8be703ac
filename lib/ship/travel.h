/* lib/ship/travel.h: a session whose transaction runs on another node
 * (docs/design/07-gateways.md).
 *
 * The client's session is *home*; the session on the other node is its *twin*. One of the two is in
 * charge at a time, and hands the other what has changed. ship.c and twin.c carry those bytes
 * and the client's messages. */
#ifndef LINERA_SHIP_TRAVEL_H
#define LINERA_SHIP_TRAVEL_H

#include "ship/peers.h"
#include "sql/session/hooks.h"

/* A planted bug, among kv_options.bugs: a block continues as if its lost twin had done nothing. */
enum { TRAVEL_BUG_FORGETS = 1 << 13 };

/* Of a node: the first statements of transactions that have bound their session. When it is full,
 * the oldest is forgotten. All workers share it. */
struct binders {
    _Atomic uint64_t keys[256];
    _Atomic size_t   taken, count; /* places ever taken, and ever filled */
};

/* The context of the hooks, one for each server. */
struct travel_base {
    struct binders *binders;
    struct peers    peers;
};

extern const struct session_hooks travel_hooks;

/* ---- what the two sessions hand each other ---- */

/* What a session knows its counterpart to have. */
struct partner;
struct partner *partner_new(struct sql_session *s);
void            partner_free(struct partner *p); /* Accepts NULL. */

enum packing {
    PACK_PROGRESS,  /* what outlives the running transaction, whatever becomes of it */
    PACK_ALL,       /* the partner takes charge */
    PACK_TENTATIVE, /* the same, in case that the transaction commits and this session is lost */
};
/* Append what the partner lacks. Unless it is tentative, it counts as delivered. */
void handover_pack(struct sql_session *s, struct partner *p, enum packing how, struct buf *out);
/* PROTOCOL_VIOLATION: the bytes are malformed. After an error the partner must be given up. */
status MAY_YIELD handover_unpack(struct sql_session *s, struct partner *p, slice packed) MUST_CHECK;

/* ---- at home ---- */

/* Whether the transaction could still run elsewhere: it has not begun, or with BEGIN alone. */
bool     travel_may_travel(const struct sql_session *s);
/* The text of a prepared statement, borrowed; empty: there is none. */
slice    travel_statement_text(struct sql_session *s, const char *name);
/* For a session that may travel: the node for a transaction that begins with `text`; 0: this one. */
uint64_t travel_choose_node(struct sql_session *s, slice text);
/* Whether its twin should decline what would make the client depend on the twin's node. */
bool     travel_is_cautious(const struct sql_session *s);
/* Append what travel_open_twin() needs. */
void     travel_introduce(const struct sql_session *s, struct buf *out);

/* The Query or Bind with which a transaction is about to run its first statement. All is borrowed. */
struct first_message {
    slice                  text;
    const struct prepared *statement;      /* of a Bind; NULL: it is a Query */
    slice                  values;         /* the Bind's body behind its two names */
    bool                   leads_pipeline; /* the client does not wait for the Bind's result */
};

/* For a session that `may_estimate`. If the message begins a large write, *node_id is its leaseholder,
 * and the session may travel; else it is 0. An error is the statement's, which must not run then. */
status MAY_YIELD travel_estimate(struct sql_session *s, const struct first_message *m,
                                 uint64_t *node_id) MUST_CHECK;

/* Between these two the session waits for its twin, and counts as running `text`, which may be
 * empty. Interrupts cancel the fiber. */
void travel_begin_waiting(struct sql_session *s, slice text);
void travel_end_waiting(struct sql_session *s);
/* The fiber is cancelled. True: only the statement is to end, and the cancellation is cleared. */
bool travel_take_cancel(struct sql_session *s);

/* The twin is in charge, and reports these results of session_transaction_state() and
 * session_idle_limit_us(). */
void             travel_be_away(struct sql_session *s, char state, uint64_t idle_limit_us);
/* The twin is bound. From now on the session ships only if it is told to, and so do transactions of
 * other sessions that begin as this one did. */
void             travel_note_binding(struct sql_session *s);
/* The twin's transaction has ended. */
void             travel_be_back(struct sql_session *s);
/* The twin is lost, with the transaction that it has last reported. Each statement of that block
 * fails with 40001. If the twin may have run a COMMIT since `since_us`, `ticket` is not empty, and
 * decides the result of a COMMIT that comes next. */
void             travel_lose_twin(struct sql_session *s, slice ticket, uint64_t since_us);
/* As txn_ticket_settle(). */
status MAY_YIELD travel_settle(struct sql_session *s, slice ticket, uint64_t since_us) MUST_CHECK;

/* Set `out` to the offer (txn/ticket.h) for a twin at that node; empty: none. */
void             travel_make_offer(struct sql_session *s, uint64_t node_id, struct buf *out);
/* The twin is about to commit with this ticket. */
void             travel_note_ticket(struct sql_session *s, slice ticket);
/* As txn_offer_settle(). */
status MAY_YIELD travel_settle_offer(struct sql_session *s, slice offer, uint64_t since_us)
    MUST_CHECK;

/* ---- the twin ---- */

/* A commit with writes that is about to begin. */
struct twin_commit {
    slice ticket;
    /* The client's output is complete, except for the tag of COMMIT if `is_statement`. */
    bool  is_answered, is_statement;
    bool  chains;
    bool  binds; /* the session is bound afterwards */
    slice rest;  /* the statements that follow in the same simple query */
    /* It is a plain COMMIT, and nothing has changed since travel_announce(). */
    bool  is_announced;
    bool  is_offered; /* it has taken home's offer */
    bool  is_named;   /* ... that runs as a prepared statement with a name */
};

struct twin_host {
    /* An error prevents the commit. */
    status (*MAY_YIELD before_commit)(struct twin_host *h, const struct twin_commit *m);
    /* Between two statements of a simple query. */
    status (*MAY_YIELD between_statements)(struct twin_host *h);
    /* The session is about to become bound. An error: the twin has ended instead. */
    status (*before_binding)(struct twin_host *h);
};

/* `home` is the twin's partner and belongs to the session. The session is closed as any other. */
status MAY_YIELD travel_open_twin(struct sql_server *server, slice introduction,
                                  struct result_sink *sink, struct twin_host *host,
                                  struct sql_session **out, struct partner **home) MUST_CHECK;
/* The offer for the transaction that begins next; copied. An empty one ends it. */
void             travel_set_offer(struct sql_session *s, slice offer);
/* Say which node the twin's client is connected to. */
void             travel_set_gateway(struct sql_session *s, uint64_t node_id);
/* `now_us` is sql_now_us() of the client's node. */
void             travel_follow_clock(struct sql_session *s, int64_t now_us);
/* Between statements: the ticket for a COMMIT that comes next, borrowed; empty: there is none. */
slice MAY_YIELD  travel_announce(struct sql_session *s);
/* Whether the session has something that cannot move to another node: temporary relations, advisory
 * locks of its own, channels that it listens to, or cursors WITH HOLD. */
bool             travel_is_bound(const struct sql_session *s);
/* Whether a twin would still be bound if its transaction rolled back. */
bool             travel_stays_bound(const struct sql_session *s);
/* Whether the twin has no transaction and is not bound. */
bool MAY_YIELD   travel_may_return(struct sql_session *s);
/* Changes when the session takes or sets a value of a sequence, which no rollback undoes. */
uint64_t         travel_sequence_version(const struct sql_session *s);
bool             travel_has_transaction(const struct sql_session *s);
bool             travel_has_locks(const struct sql_session *s);

#endif
