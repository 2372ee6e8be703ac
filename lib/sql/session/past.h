/* lib/sql/session/past.h: at which time a session's statements read (docs/design/19-history.md).
 *
 * The session's own transaction is always of the present. A query of the past has a past_read beside it,
 * and the session *enters* that: its context then has the other transaction and view. It stays there
 * until the next statement, portal, error or commit switches again.
 *
 * A query takes its time from its own clause, else from its block, else from linera.as_of. */
#ifndef LINERA_SQL_SESSION_PAST_H
#define LINERA_SQL_SESSION_PAST_H

#include "sql/statement/past_read.h"
#include "sql/statement/runner.h"

/* A member of the session, zeroed at first. The pointers are owned references, or NULL. */
struct session_past {
    struct past_read *entered;
    struct past_read *of_block;   /* BEGIN AS OF SYSTEM TIME */
    struct past_read *of_setting; /* what linera.as_of has come to in this transaction */
    bool              has_setting;
    bool              was_entered; /* in this transaction */
    hlc_ts            read_after, last_commit_ts;
};

/* Whether a query without a clause reads the past. Nothing may be written then. */
static inline bool past_is_default(const struct session_past *p)
{
    return p->has_setting || p->of_block != NULL;
}

/* Enter `p`; NULL: the present. Executions of the time that is left must have their own reference. */
void past_switch(struct sql_session *s, struct past_read *p);
void past_end_transaction(struct sql_session *s);

/* ---- statements: they need a transaction, and have the errors of past_read_open() ---- */

/* Enter the time of a statement that can be planned. `params` has the values of the parameters in its
 * time; NULL: there are none. READ_ONLY_TRANSACTION: it writes, and that time is past. */
status MAY_YIELD past_enter(struct sql_session *s, const PgQuery__Node *node, slice text,
                            const struct runner *params) MUST_CHECK;
/* The same before it has values. If its time needs them, this moment stands in. */
status MAY_YIELD past_enter_unbound(struct sql_session *s, const PgQuery__Node *node, slice text)
    MUST_CHECK;
/* The same for any other statement. Most are of the present. */
status MAY_YIELD past_enter_utility(struct sql_session *s, const struct statement_kind *k,
                                    const PgQuery__Node *node, slice text) MUST_CHECK;

/* If this BEGIN or SET TRANSACTION has a time, make it the block's. ACTIVE_TRANSACTION: too late. */
status MAY_YIELD past_set_transaction(struct sql_session *s, const PgQuery__Node *node, slice text)
    MUST_CHECK;
status MAY_YIELD past_set_block(struct sql_session *s, hlc_ts ts) MUST_CHECK;

/* ---- a time with parameters: the schema is known only when they have values ---- */

bool             past_has_params(const PgQuery__Node *node);
/* Give those parameters their types. */
status MAY_YIELD past_find_params(struct sql_session *s, struct prepared *p) MUST_CHECK;
/* Plan such a query at the entered time. It stays without a plan if it needs another schema. */
status MAY_YIELD past_plan_tentatively(struct sql_session *s, struct prepared *p) MUST_CHECK;
/* The client is about to learn the columns that `p` has at the entered time. If it knows none yet, a
 * plan of another schema is dropped, with the types that it has chosen. */
status MAY_YIELD past_promise(struct sql_session *s, struct prepared *p) MUST_CHECK;

/* ---- settings ---- */

/* ACTIVE_TRANSACTION: it is too late to give linera.as_of this value. */
status           past_check_as_of(const struct sql_session *s, const char *value) MUST_CHECK;
status MAY_YIELD past_apply_as_of(struct sql_session *s, const char *value) MUST_CHECK;
status MAY_YIELD past_apply_read_after(struct sql_session *s, const char *value) MUST_CHECK;
/* A job or a lost twin has committed for the session, at a time that this node's clock has passed. */
void             past_note_commit_elsewhere(struct sql_session *s);

#endif
