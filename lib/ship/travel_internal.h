/* lib/ship/travel_internal.h: the part of travel.h that the rest of the session sees. */
#ifndef LINERA_SHIP_TRAVEL_INTERNAL_H
#define LINERA_SHIP_TRAVEL_INTERNAL_H

#include "base/hmap.h"
#include "sql/parse/parse.h"
#include "ship/travel.h"
#include "txn/ticket.h"

struct planned;
struct portal;
struct prepared;

/* What BEGIN has chosen: AND CHAIN and a twin take it over. */
struct opening {
    char isolation[32];
    bool is_named, read_only, deferrable;
};

/* Of a node: the first statements of transactions that have bound their session. When it is full,
 * the oldest is forgotten. */
struct binders {
    uint64_t keys[256];
    size_t   count; /* ever added */
};

struct travel {
    bool     is_possible;  /* the node has peers */
    bool     is_untouched; /* no statement has begun since BEGIN, or session_announce() */
    uint64_t statements_version, unnamed_version; /* grow when prepared statements change */
    struct txn_ticket               ticket;
    /* What the commit that may follow is part of. */
    bool                            is_answered;
    const PgQuery__TransactionStmt *commit;
    slice                           rest;

    /* At home. */
    struct umap hints; /* placement.c */
    uint64_t    key;   /* of the running transaction's hint; 0: it has none */
    uint64_t    trips; /* answers that its client has waited for */
    char        away;  /* the twin's transaction state; 0: this session is in charge */
    uint64_t    idle_limit_us;
    bool        was_bound; /* at some time, here or in a twin */
    bool        is_lost;   /* the block has run on a node that is lost */
    uint64_t    lost_since_us;
    bool        may_depart; /* nothing has run or been bound in the transaction, and it may ship */
    bool        was_in_block; /* when may_depart was set */
    bool        leads_many;   /* the client has sent further statements without waiting */
    uint64_t    departs_for;  /* a node; 0: no statement is about to */

    /* In a twin. */
    struct twin_host *host;
    struct partner   *home;
    struct buf        news; /* records for home */
    struct opening    opening;
    char             *server_address;
    uint64_t          slot_last; /* handover.c */
    /* Since it took charge, its temporary schema was last found ... */
    enum { TEMP_UNKNOWN, TEMP_EMPTY, TEMP_USED } temp_state;
    uint64_t temp_version; /* ... at this version */
};

/* ---- travel.c ---- */

void             travel_init(struct sql_session *s);
void             travel_deinit(struct sql_session *s);
/* Before the session gets an advisory lock or a channel, which other sessions would notice. */
status           travel_before_binding(struct sql_session *s) MUST_CHECK;
/* The last thing before txn_commit(). */
status MAY_YIELD travel_before_commit(struct sql_session *s) MUST_CHECK;
/* The result of a COMMIT in a lost block. */
status MAY_YIELD travel_commit_lost(struct sql_session *s) MUST_CHECK;
/* Begin a block as travel.opening says. */
status MAY_YIELD travel_open_block(struct sql_session *s) MUST_CHECK;
/* Catch up with the catalog, so that the session's roles are known. Outside of a transaction. */
status MAY_YIELD travel_learn_roles(struct sql_session *s) MUST_CHECK;

/* ---- handover.c: what a twin notes for home ---- */

void handover_note_setting(struct sql_session *s, const char *name, const char *value);
void handover_note_traffic(struct sql_session *s, uint64_t requests, bool has_writes);
struct statement_run;
/* `p` may be NULL. */
void handover_note_run(struct sql_session *s, struct prepared *p, slice text,
                       const struct statement_run *run);
bool handover_has_other_settings(const struct sql_session *s, const struct partner *p);

/* ---- departure.c: only while travel.may_depart ---- */

/* Statements before one that departs: their answers stay in the buffer. */
enum { PRELUDE_MAX = 16 };

/* Before the plan gives its first row; `is_stored`: its rows fill a new table. If it is to run
 * elsewhere, the result is an error and session_is_departing(). */
status MAY_YIELD departure_consider(struct sql_session *s, const struct planned *p, bool is_stored)
    MUST_CHECK;
/* Which of the statements of one query may depart, and take the others along. A rollback undoes
 * those before it. SIZE_MAX: none. */
size_t           departure_find_first(struct sql_session *s, const struct parse_result *parsed);
/* As departure_consider(), for a portal that has just been bound. */
status MAY_YIELD departure_consider_portal(struct sql_session *s, struct portal *x) MUST_CHECK;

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
/* Whether it could be shipped although its first statement has been planned, and that it will be. */
bool placement_allows_departure(struct sql_session *s);
void placement_note_departure(struct sql_session *s, uint64_t node_id);
/* It has bound its session, here or in a twin. No session of the node ships the like by itself. */
void placement_note_binder(struct sql_session *s);
/* Its twin is lost. */
void placement_forget(struct sql_session *s);

#endif
