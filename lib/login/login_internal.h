/* lib/login/login_internal.h: for lib/login only. */
#ifndef LINERA_LOGIN_LOGIN_INTERNAL_H
#define LINERA_LOGIN_LOGIN_INTERNAL_H

#include "auth/throttle.h"
#include "base/log.h"
#include "base/metrics.h"
#include "login/login.h"
#include "sql/statement/background.h"

enum { HASH_QUEUES = 64 };

#define LOGIN_METRICS(X)                                                                           \
    X(COUNTER, allowed, "login_allowed_total", "Logins and HTTP requests that were let in.")       \
    X(COUNTER, refused, "login_refused_total", "Logins and HTTP requests that were not.")

struct login_metrics {
    LOGIN_METRICS(METRIC_FIELD)
};

struct login {
    struct env              *env;
    struct login_options     options;
    const struct background *sql;
    struct audit            *audit; /* may be NULL */
    struct throttle         *throttle;
    struct digest            secret; /* of invented verifiers; never changes once it is stored */
    bool                     has_secret;
    /* Strangers get one thread. A source waits in its own queue first, so sources take turns. */
    struct env_mutex         hash_queues[HASH_QUEUES], hash_thread;
    struct login_metrics     metrics;
    struct log_limit         refusal_limit;
};

/* ---- login.c ---- */

/* Whether these rules let the client in as any role. */
bool login_rules_trust(const struct login_attempt *t, const char *text);
/* The same for this node's copy. That suffices to refuse. It suffices to allow only on a node without
 * certificates, which listens on loopback alone: there, nothing else could prove an operator who has
 * to recover the ranges. */
bool login_copy_trusts(const struct login *l, const struct login_attempt *t);

/* What a setting would be. */
struct login_proposal {
    const char *setting, *value;
};

/* login_begin() in the transaction of `c`, as if the proposal were in force. It loads
 * no verifier. */
status MAY_YIELD login_try_rules(struct sql_context *c, struct login_attempt *t,
                                 const struct login_proposal *p) MUST_CHECK;

/* ---- store.c ---- */

/* /system/auth/<name>, in `a`. */
slice login_key(struct arena *a, const char *name);

/* Run `fn` in a transaction that ends at the attempt's deadline. CANNOT_CONNECT_NOW: the ranges did
 * not answer; only a client on loopback may get their own error. */
status MAY_YIELD login_transact(struct login *l, struct login_attempt *t, background_fn *fn,
                                void *arg) MUST_CHECK;

/* Set l->secret; the cluster's first call creates it. */
status MAY_YIELD login_load_secret(struct login *l, struct login_attempt *t) MUST_CHECK;

/* ---- account.c ---- */

/* Fill t->account but for its verifier, and the groups of `q`. */
status MAY_YIELD account_read(struct sql_context *c, struct login_attempt *t, struct rule_query *q)
    MUST_CHECK;
/* Fill t->account.verifier, with the same work for real and invented users. */
status MAY_YIELD account_load_verifier(struct login *l, struct login_attempt *t) MUST_CHECK;
/* Read the role again. *out: it is the same role with the same password. */
status MAY_YIELD account_is_unchanged(struct login *l, struct login_attempt *t, bool *out)
    MUST_CHECK;
/* INVALID_AUTHORIZATION: the node is for administrators only, and the client is none. */
status login_check_admin_only(const struct login *l, const struct login_attempt *t) MUST_CHECK;

#endif
