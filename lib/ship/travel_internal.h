/* lib/ship/travel_internal.h: a session's state in this layer, and what the files that use
 * it share. */
#ifndef LINERA_SHIP_TRAVEL_INTERNAL_H
#define LINERA_SHIP_TRAVEL_INTERNAL_H

#include "ship/travel.h"
#include "sql/session/session_internal.h"
#include "txn/ticket.h"

struct travel {
    struct binders   *binders; /* the node's */
    struct peers     *peers;   /* the server's */
    struct txn_ticket ticket;

    /* At home. */
    struct umap hints;       /* placement.c */
    uint64_t    key;         /* of the running transaction's hint; 0: it has none */
    uint64_t    ready_count; /* the session's, when that transaction began */
    bool        was_bound;   /* at some time, here or in a twin */
    uint64_t    lost_since_us;
    struct umap estimates; /* placement.c: by key, how many in a row have found nothing to ship */
    /* The transaction may begin with a write, has run at most Parse, and its client has no answer yet. */
    bool        may_estimate;
    bool        was_in_block; /* when that was set */

    /* In a twin. */
    struct twin_host *host;
    struct buf        offer; /* of home, until the first answer or commit; empty: none */
    struct partner   *home;
    struct buf        news; /* records for home */
    char             *server_address;
    uint64_t          slot_last; /* handover.c */
    /* Since it took charge, its temporary schema was last found ... */
    enum { TEMP_UNKNOWN, TEMP_EMPTY, TEMP_USED } temp_state;
    uint64_t temp_version; /* ... at this version */
};

/* ---- travel.c ---- */

/* Catch up with the catalog, so that the session's roles are known. Outside of a transaction. */
status MAY_YIELD travel_learn_roles(struct sql_session *s) MUST_CHECK;
/* For a session that `may_estimate`: return to no transaction, or to a block with BEGIN alone. False:
 * the block is lost. */
bool MAY_YIELD   travel_start_over(struct sql_session *s);

/* ---- handover.c: what a twin notes for home ---- */

void handover_note_setting(struct sql_session *s, const char *name, const char *value);
void handover_note_traffic(struct sql_session *s, uint64_t requests, bool has_writes);
/* `p` may be NULL. */
void handover_note_run(struct sql_session *s, struct prepared *p, slice text,
                       const struct statement_run *run);
bool handover_has_other_settings(const struct sql_session *s, const struct partner *p);

/* ---- placement.c ---- */

void placement_free(struct sql_session *s);
/* The running transaction is about to commit at home. */
void placement_learn(struct sql_session *s, struct kv_traffic traffic, bool has_writes);
/* It has committed at the twin, which has sent so many requests to other nodes. */
void placement_review(struct sql_session *s, uint64_t requests, bool has_writes);
/* Whether the session has a hint for transactions that begin like the running one. */
bool placement_has_hint(const struct sql_session *s);
/* Whether the transaction may ship only if it ends with its first answer: the loss of its twin would
 * give 40001, which clients of READ COMMITTED do not expect. */
bool placement_needs_one_answer(const struct sql_session *s);
/* Whether its first statement is to be estimated. That counts as in vain, unless the next call follows. */
bool placement_take_estimate(struct sql_session *s, slice text);
/* The estimate sends it to that node. */
void placement_note_large(struct sql_session *s, slice text, uint64_t node_id);
/* It has bound its session, here or in a twin. No session of the node ships the like by itself. */
void placement_note_binder(struct sql_session *s);
/* The anchor of its hint; NULL: it has no hint. */
struct txn_anchor *placement_anchor(const struct sql_session *s);
/* Whether a twin at that node gets offers, and so commits within the call that brings the statement. */
bool               placement_makes_offers(const struct sql_session *s, uint64_t node_id);
/* Its twin is lost. */
void               placement_forget(struct sql_session *s);

#endif
