/* lib/login/login_internal.h: the state of the login service. Private to lib/login. */
#ifndef LINERA_LOGIN_LOGIN_INTERNAL_H
#define LINERA_LOGIN_LOGIN_INTERNAL_H

#include "auth/throttle.h"
#include "base/log.h"
#include "base/metrics.h"
#include "login/caller.h"
#include "sql/statement/background.h"

enum { HASH_QUEUES = 64, CONSOLE_TOKENS_MAX = 256, CREDENTIAL_CACHE_MAX = 128 };

#define CONSOLE_PREFIX "linera_console_"

#define LOGIN_METRICS(X)                                                                           \
    X(COUNTER, allowed, "linera_login_allowed_total",                                              \
      "Logins and HTTP requests that were allowed.")                                               \
    X(COUNTER, refused, "linera_login_refused_total", "Logins and HTTP requests that were refused.")

struct login_metrics {
    LOGIN_METRICS(METRIC_FIELD)
};

/* See console_token.h. Zeroes: a free slot. */
struct console_token {
    struct digest hash, password;
    uint64_t      until_us; /* env_mono_us() */
    uint64_t      provider; /* see struct caller */
    uint32_t      role;
    bool          is_link;
};

/* A token or a session, as presented by one client. Zeroes: a free slot. */
struct cached_credential {
    struct digest     hash, client;
    uint64_t          until_us; /* env_mono_us() */
    enum caller_proof proof;
    char              role[64];
};

struct login {
    struct env              *env;
    struct login_options     options;
    struct cluster          *cluster; /* NULL while the node waits for one */
    const struct background *sql;
    struct audit            *audit; /* may be NULL */
    struct throttle         *throttle;
    struct issuer_keys      *issuer_keys;
    struct digest            secret; /* for mock verifiers; never changes once it is stored */
    bool                     has_secret;
    /* Unauthenticated clients share one hashing thread. Each source waits in its own queue first,
     * so that sources are served fairly. */
    struct env_mutex         hash_queues[HASH_QUEUES], hash_thread;
    struct login_metrics     metrics;
    struct log_limit         refusal_limit;

    struct console_token     console_tokens[CONSOLE_TOKENS_MAX];
    struct cached_credential credential_cache[CREDENTIAL_CACHE_MAX];
    bool                     has_outage; /* the accounts cannot be read */
    struct env_cond          outage_began;
    struct fiber            *probe; /* NULL before the first outage */
};

/* ---- console_token.c ---- */

/* Valid until the caller yields. NULL: it is unknown, or has expired. */
struct console_token *console_token_find(struct login *l, const struct digest *hash);
void                  console_token_remove(struct login *l, struct console_token *p);
struct digest         console_token_hash_password(const struct login_account *account);

/* ---- credential_cache.c ---- */

/* Cache the request's verified token or session, which expires at `until_us` of env_mono_us(). */
void credential_cache_add(struct login *l, const struct caller_request *r,
                          const struct caller *caller, uint64_t until_us);
/* False: it is not cached, and *out is untouched. */
bool credential_cache_lookup(struct login *l, struct arena *a, const struct caller_request *r,
                             struct caller *out);
void credential_cache_forget(struct login *l, slice hash);
/* Set l->has_outage until the ranges are available again. */
void credential_cache_begin_outage(struct login *l);
void MAY_YIELD credential_cache_stop(struct login *l);

/* ---- login.c ---- */

/* Whether these rules trust the client as any role. */
enum trust login_rules_trust(const struct login_attempt *t, const char *text);
/* The same for this node's copy of the rules. That is enough to refuse. It is enough to allow only
 * on a node without certificates, which listens only on loopback: there, an operator who has to
 * recover the ranges has no other way to authenticate. */
enum trust login_copy_trusts(const struct login *l, const struct login_attempt *t);

/* A proposed value of a setting. */
struct login_proposal {
    const char *setting, *value;
};

/* login_begin() in the transaction of `c`, as if the proposal were in force. It loads
 * no verifier. */
status MAY_YIELD login_try_rules(struct login *l, struct sql_context *c, struct login_attempt *t,
                                 const struct login_proposal *p) MUST_CHECK;

/* ---- sign_on.c ---- */

/* Have the provider of t->rule check a password or token. Has the errors of
 * login_check_password(), but does not throttle. */
status MAY_YIELD sign_on_check(struct login *l, struct login_attempt *t, slice secret) MUST_CHECK;
/* Set t->user to the first role that an oauth rule of the control plane would allow for this token,
 * or else t->reason. This does not verify the token. */
status MAY_YIELD sign_on_find_role(struct login *l, struct login_attempt *t, slice text) MUST_CHECK;

/* ---- store.c ---- */

/* /system/auth/<name>, in `a`. */
slice login_key(struct arena *a, const char *name);

/* Run `fn` in a transaction that is cancelled at the attempt's deadline. CANNOT_CONNECT_NOW: the
 * ranges are unavailable; only a client on loopback may get the underlying error. */
status MAY_YIELD login_transact(struct login *l, struct login_attempt *t, background_fn *fn,
                                void *arg) MUST_CHECK;

/* Set l->secret; the cluster's first call creates it. */
status MAY_YIELD login_load_secret(struct login *l, struct login_attempt *t) MUST_CHECK;

/* ---- account.c ---- */

/* Fill in t->account except for its verifier, and the groups of `q`. */
status MAY_YIELD account_read(struct sql_context *c, struct login_attempt *t, struct rule_query *q)
    MUST_CHECK;
/* *out: why trust-or-password does not trust superusers; NULL: it does. */
status MAY_YIELD account_find_distrust(struct login *l, struct sql_context *c, struct arena *a,
                                       const char **out) MUST_CHECK;
/* Fill in t->account.verifier, doing the same work for real and mock accounts. */
status MAY_YIELD account_load_verifier(struct login *l, struct login_attempt *t) MUST_CHECK;
/* Fill in t->account, in its own transaction. */
status MAY_YIELD account_load(struct login *l, struct login_attempt *t) MUST_CHECK;
/* Read the role again. *out: it is the same role with the same password. */
status MAY_YIELD account_is_unchanged(struct login *l, struct login_attempt *t, bool *out)
    MUST_CHECK;
/* INVALID_AUTHORIZATION: the node admits only administrators, and the client is not one. */
status login_check_admin_only(const struct login *l, const struct login_attempt *t) MUST_CHECK;

#endif
