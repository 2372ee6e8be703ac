#include "login/login.h"

#include <stdio.h>

#include "audit/audit.h"
#include "auth/issuer_keys.h"
#include "base/assert.h"
#include "cluster/claim.h"
#include "cluster/setting_read.h"
#include "cluster/settings.h"
#include "env/error_counts.h"
#include "env/store_thread.h"
#include "env/tls/tls.h"
#include "login/login_internal.h"

enum { REFUSAL_LOG_INTERVAL_US = 1000 * 1000 };

#define X(...) METRIC_DESC(struct login_metrics, __VA_ARGS__)
static const struct metric_desc metric_descs[] = {LOGIN_METRICS(X)};
#undef X

struct login *login_new(struct env *env, const struct login_options *options)
{
    struct login *l = heap_must_alloc(env_heap(env), 1, sizeof *l);

    l->env = env;
    l->options = *options;
    l->throttle = throttle_new(env);
    l->issuer_keys = issuer_keys_new(env);
    l->refusal_limit.interval_us = REFUSAL_LOG_INTERVAL_US;
    env_cond_init(&l->outage_began);
    env_mutex_init(&l->hash_thread);
    for (size_t i = 0; i < HASH_QUEUES; i++)
        env_mutex_init(&l->hash_queues[i]);
    if (options->metrics != NULL)
        metrics_add(options->metrics, metric_descs, ARRAY_LEN(metric_descs), &l->metrics, NULL);
    return l;
}

void login_free(struct login *l)
{
    if (l == NULL)
        return;
    credential_cache_stop(l);
    env_cond_deinit(&l->outage_began);
    if (l->options.metrics != NULL)
        metrics_remove(l->options.metrics, &l->metrics);
    for (size_t i = 0; i < HASH_QUEUES; i++)
        env_mutex_deinit(&l->hash_queues[i]);
    env_mutex_deinit(&l->hash_thread);
    issuer_keys_free(l->issuer_keys);
    throttle_free(l->throttle);
    heap_free(l);
}

void login_set_cluster(struct login *l, struct cluster *cluster)
{
    l->cluster = cluster;
}

void login_set_sql(struct login *l, const struct background *sql)
{
    l->sql = sql;
}

struct throttle *login_throttle(struct login *l)
{
    return l->throttle;
}

struct login_client login_client_of(const char *peer, const struct tls_info *tls)
{
    struct login_client client = {.peer = peer, .has_tls = tls != NULL};

    if (tls != NULL && (tls->peer.kind == TLS_CLIENT || tls->peer.kind == TLS_ADMIN)) {
        client.name = tls->peer.name;
        client.subject = tls->peer.subject;
        client.is_administrator = tls->peer.kind == TLS_ADMIN;
    }
    return client;
}

/* ---- the rule ---- */

enum trust login_rules_trust(const struct login_attempt *t, const char *text)
{
    struct rule_query q = {
        .peer = t->client.peer, .has_tls = t->client.has_tls, .database = t->database};
    struct auth_rules rules;
    status            st = rules_parse(t->arena, text, &rules);
    enum trust        trust = st_ok(st) ? rules_trust_everybody(&rules, &q) : TRUST_NONE;

    st_clear(st);
    return trust;
}

/* Valid until the caller yields. */
static const char *rules_copy(const struct login *l)
{
    return l->cluster != NULL ? cluster_setting_text(l->cluster, RULES_SETTING) : RULES_DEFAULT;
}

enum trust login_copy_trusts(const struct login *l, const struct login_attempt *t)
{
    return login_rules_trust(t, rules_copy(l));
}

struct finding {
    struct login                *login;
    struct login_attempt        *attempt;
    const struct login_proposal *proposal; /* NULL: the current settings */
    const struct auth_rule      *rule;     /* NULL: none matches */
    bool                         certificate_fits;
    const char
        *distrust; /* why trust-or-password does not trust a role without a password, or NULL */
};

static status read_setting(struct sql_context *c, struct arena *a, const struct finding *f,
                           const char *name, const char **out)
{
    if (f->proposal == NULL || strcmp(f->proposal->setting, name) != 0)
        return cluster_setting_read(c->txn, a, name, out);
    *out = f->proposal->value;
    return STATUS_OK;
}

static status read_name_map(struct sql_context *c, struct arena *a, const struct finding *f)
{
    const char *text;

    TRY_RETURN(read_setting(c, a, f, NAME_MAP_SETTING, &text));
    return name_map_parse(f->attempt->arena, text, &f->attempt->name_map);
}

static bool certificate_fits(const struct finding *f)
{
    const struct login_attempt *t = f->attempt;
    struct name_mapping         wanted = {.map = f->rule->map,
                                          .name =
                                      f->rule->uses_subject ? t->client.subject : t->client.name,
                                          .role = t->user};

    if (wanted.name[0] == '\0') /* missing or ambiguous */
        return false;
    return wanted.map != NULL ? name_map_allows(&t->name_map, &wanted)
                              : strcmp(wanted.name, wanted.role) == 0;
}

static status find_rule(struct sql_context *c, struct arena *a, void *arg)
{
    struct finding       *f = arg;
    struct login_attempt *t = f->attempt;
    struct rule_query     q = {.peer = t->client.peer,
                               .has_tls = t->client.has_tls,
                               .user = t->user,
                               .database = t->database};
    struct auth_rules     rules;
    const char           *text;

    TRY_RETURN(account_read(c, t, &q));
    TRY_RETURN(read_setting(c, a, f, RULES_SETTING, &text));
    TRY_RETURN(rules_parse(t->arena, text, &rules));
    f->rule = rules_match(&rules, &q);
    f->distrust = NULL;
    if (f->rule == NULL)
        return STATUS_OK;
    if (f->rule->method == AUTH_TRUST_OR_PASSWORD && t->account.password == NULL &&
        (t->account.can_become_superuser || t->account.can_take_roles || t->account.oid == 0))
        TRY_RETURN(account_find_distrust(f->login, c, a, &f->distrust));
    if (f->rule->map != NULL && (t->client.name != NULL || f->rule->method == AUTH_OAUTH))
        TRY_RETURN(read_name_map(c, a, f));
    f->certificate_fits = t->client.name != NULL && certificate_fits(f);
    return STATUS_OK;
}

/* Uses PostgreSQL's wording, which drivers and their users recognise. */
static status refuse_by_rule(const struct login_attempt *t, const struct auth_rule *rule)
{
    status st =
        status_new(ST_INVALID_AUTHORIZATION, "%s for host \"%s\", user \"%s\", %s, %s",
                   rule == NULL ? "no pg_hba.conf entry" : "pg_hba.conf rejects connection",
                   t->client.peer, t->user,
                   t->database != NULL ? arena_printf(t->arena, "database \"%s\"", t->database)
                                       : "control plane",
                   t->client.has_tls ? "SSL encryption" : "no encryption");

    return status_hint(st, "%s the cluster setting " RULES_SETTING ".",
                       t->client.has_tls ? "See" : "Connect with TLS, or see");
}

/* A missing role looks like one with a password, as soon as superusers need credentials. */
static status choose_trust_or_password(const struct finding *f, enum auth_method *out)
{
    const struct login_attempt *t = f->attempt;

    if (t->account.password == NULL && f->distrust == NULL)
        *out = AUTH_TRUST;
    else if (f->certificate_fits)
        *out = AUTH_CERT;
    else if (t->account.password != NULL || t->account.oid == 0 || t->has_token)
        *out = AUTH_MD5;
    else
        return status_hint(
            status_new(ST_INVALID_AUTHORIZATION,
                       "role \"%s\" has no password, and cannot log in %s without credentials: %s",
                       t->user,
                       t->account.can_become_superuser ? "as a superuser" : "with CREATEROLE",
                       f->distrust),
            "Log in with a certificate or as a superuser that has a password, and give this role "
            "one. If neither is possible, restart one node with --insecure, on loopback addresses "
            "only.");
    return STATUS_OK;
}

static status obey_rule(const struct finding *f)
{
    struct login_attempt   *t = f->attempt;
    const struct auth_rule *rule = f->rule;
    enum auth_method        method;

    if (rule == NULL || rule->method == AUTH_REJECT)
        return refuse_by_rule(t, rule);
    if (rule->client_cert != CLIENT_CERT_OPTIONAL && t->client.name == NULL)
        return status_new(ST_INVALID_AUTHORIZATION,
                          "connection requires a valid client certificate");
    if (rule->client_cert == CLIENT_CERT_VERIFY_FULL && !f->certificate_fits) {
        t->reason = arena_printf(t->arena, "the certificate is for %s", t->client.subject);
        return status_new(ST_INVALID_AUTHORIZATION,
                          "certificate authentication failed for user \"%s\"", t->user);
    }
    method = rule->method;
    if (auth_method_has_provider(method) && !t->client.has_tls && !peer_is_loopback(t->client.peer))
        return status_hint(status_new(ST_INVALID_AUTHORIZATION,
                                      "the method %s needs an encrypted connection",
                                      auth_method_name(method)),
                           "Connect with TLS.");
    if (method == AUTH_TRUST_OR_PASSWORD)
        TRY_RETURN(choose_trust_or_password(f, &method));
    if (method == AUTH_CERT_OR_SCRAM)
        method = f->certificate_fits ? AUTH_CERT : AUTH_SCRAM;
    if (method == AUTH_MD5 &&
        (t->account.password == NULL || !password_is_md5(t->account.password)))
        method = AUTH_SCRAM;
    t->rule = rule;
    t->method = auth_method_name(method);
    t->asks = method == AUTH_CERT ? AUTH_TRUST : method;
    return STATUS_OK;
}

status login_try_rules(struct login *l, struct sql_context *c, struct login_attempt *t,
                       const struct login_proposal *p)
{
    struct finding f = {.login = l, .attempt = t, .proposal = p};

    TRY_RETURN(find_rule(c, t->arena, &f));
    return obey_rule(&f);
}

status login_check_admin_only(const struct login *l, const struct login_attempt *t)
{
    if (!l->options.is_admin_only || t->client.is_administrator)
        return STATUS_OK;
    return status_new(ST_INVALID_AUTHORIZATION,
                      "this node runs with --admin-only, and needs an administrator's certificate");
}

STORE_THREAD_CALL(status, login_begin, (struct login *, l), (struct login_attempt *, t));

status login_begin(struct login *l, struct login_attempt *t)
{
    struct finding        f = {.login = l, .attempt = t};
    struct login_proposal copy = {.setting = RULES_SETTING};
    enum trust            trust = TRUST_NONE;

    if (on_worker()) {
        UNUSED SCOPED(arena_attachment) struct arena_attachment attachment =
            arena_attach_child(&t->arena);

        return login_begin_on_store_thread(l, t);
    }
    ASSERT(t->asks == AUTH_REJECT);
    if (t->database != NULL && l->cluster != NULL)
        TRY_RETURN(cluster_check_claim(l->cluster));
    if (l->options.is_admin_only) {
        TRY_RETURN(login_check_admin_only(l, t));
        t->asks = AUTH_TRUST;
        t->method = "admin-cert";
        return STATUS_OK;
    }
    if (l->options.is_insecure) {
        t->asks = AUTH_TRUST;
        t->method = "insecure";
        return STATUS_OK;
    }
    if (t->database != NULL && !l->options.has_certificates)
        trust = login_copy_trusts(l, t);
    if (trust == TRUST_ALWAYS) {
        t->asks = AUTH_TRUST;
        t->method = auth_method_name(AUTH_TRUST);
        return STATUS_OK;
    }
    if (trust == TRUST_WITHOUT_PASSWORDS) { /* only the roles have to be read */
        copy.value = arena_strdup(t->arena, rules_copy(l));
        f.proposal = &copy;
    }
    TRY_RETURN(login_transact(l, t, find_rule, &f));
    /* A node that is cut off uses its cached roles. A password must not be checked against those,
     * and reading the stored rules needs a quorum. */
    if (f.proposal != NULL && (t->account.password != NULL || f.distrust != NULL)) {
        f.proposal = NULL;
        TRY_RETURN(login_transact(l, t, find_rule, &f));
    }
    TRY_RETURN(obey_rule(&f));
    return t->asks == AUTH_SCRAM ? account_load_verifier(l, t) : STATUS_OK;
}

/* ---- passwords ---- */

static uint64_t pair_of(const struct login *l, const struct login_attempt *t)
{
    return throttle_pair(l->throttle, t->client.peer, slice_cstr(t->user));
}

static const char *failure_reason(const struct login_attempt *t)
{
    if (t->account.oid == 0)
        return "the role does not exist";
    if (t->account.password == NULL)
        return "the role has no password";
    if (t->account.has_expired)
        return "the password has expired";
    if (t->asks == AUTH_SCRAM && password_is_md5(t->account.password))
        return "the role has an MD5 password, and the rule asks for SCRAM";
    return "the password is wrong";
}

static status check_proof(struct login *l, struct login_attempt *t, bool fits)
{
    /* The client chooses how long the exchange takes, and the role may have changed meanwhile. */
    if (fits)
        TRY_RETURN(account_is_unchanged(l, t, &fits));
    if (fits && !t->account.has_expired)
        return STATUS_OK;
    t->reason = failure_reason(t);
    return status_new(ST_INVALID_PASSWORD, "password authentication failed for user \"%s\"",
                      t->user);
}

/* Other errors reveal nothing about the password, and so cause no delay. */
static status release_slot(struct login *l, const struct throttle_slot *slot, status result)
{
    if (status_code(result) == ST_INVALID_PASSWORD)
        throttle_note_failure(l->throttle, slot);
    else
        throttle_note_success(l->throttle, slot);
    return result;
}

STORE_THREAD_CALL(status, login_check_proof, (struct login *, l), (struct login_attempt *, t),
                  (bool, proof_fits));

status login_check_proof(struct login *l, struct login_attempt *t, bool proof_fits)
{
    struct throttle_slot slot;

    if (on_worker()) {
        UNUSED SCOPED(arena_attachment) struct arena_attachment attachment =
            arena_attach_child(&t->arena);

        return login_check_proof_on_store_thread(l, t, proof_fits);
    }
    TRY_RETURN(throttle_acquire(l->throttle, pair_of(l, t), t->deadline_us, &slot));
    return release_slot(l, &slot, check_proof(l, t, proof_fits));
}

static status hash_serialized(struct login *l, struct login_attempt *t, slice password, bool *fits)
{
    struct env_mutex *queue = &l->hash_queues[peer_source(t->client.peer) % HASH_QUEUES];
    status            st;

    TRY_RETURN(env_mutex_lock(l->env, queue, t->deadline_us));
    TRY(st, env_mutex_lock(l->env, &l->hash_thread, t->deadline_us), out);
    st = password_fits(l->env, &t->account.verifier, password, fits);
    env_mutex_unlock(l->env, &l->hash_thread);
out:
    env_mutex_unlock(l->env, queue);
    return st;
}

static status check_password(struct login *l, struct login_attempt *t, slice password)
{
    const char *stored = t->account.password, *hash;
    bool        fits = false;

    TRY_RETURN(hash_serialized(l, t, password,
                               &fits)); /* for MD5 too, which would otherwise respond sooner */
    if (t->asks != AUTH_SCRAM && stored != NULL && password_is_md5(stored)) {
        TRY_RETURN(password_to_md5(t->arena, password, slice_cstr(t->user), &hash));
        fits = secret_eq(slice_cstr(hash), slice_cstr(stored));
    }
    return check_proof(l, t, fits);
}

STORE_THREAD_CALL(status, login_check_password, (struct login *, l), (struct login_attempt *, t),
                  (slice, password));

status login_check_password(struct login *l, struct login_attempt *t, slice password)
{
    struct throttle_slot slot;

    if (on_worker()) {
        UNUSED SCOPED(arena_attachment) struct arena_attachment attachment =
            arena_attach_child(&t->arena);

        return login_check_password_on_store_thread(l, t, password);
    }
    if (auth_method_has_provider(t->asks)) {
        TRY_RETURN(throttle_acquire(l->throttle, pair_of(l, t), t->deadline_us, &slot));
        return release_slot(l, &slot, sign_on_check(l, t, password));
    }
    t->method = auth_method_name(AUTH_PASSWORD);
    if (t->asks != AUTH_SCRAM)
        TRY_RETURN(account_load_verifier(l, t));
    TRY_RETURN(throttle_acquire(l->throttle, pair_of(l, t), t->deadline_us, &slot));
    return release_slot(l, &slot, check_password(l, t, password));
}

/* ---- the outcome ---- */

void login_set_audit(struct login *l, struct audit *audit)
{
    l->audit = audit;
}

/* The message of an error about a startup option quotes its value. */
static const char *reason_for_logs(const struct login_attempt *t, status outcome)
{
    const char *state = status_sqlstate(outcome);

    if (t->reason != NULL)
        return t->reason;
    if (strncmp(state, "22", 2) == 0 || strcmp(state, "42601") == 0 || strcmp(state, "0A000") == 0)
        return "the startup packet has an invalid or unsupported value";
    return status_message(outcome);
}

/* Every control-plane request logs in, so only its refusals are recorded. */
static void record(const struct login *l, const struct login_attempt *t, status outcome)
{
    enum status_code   code = status_code(outcome);
    char               action[64 + JWT_NAME_SIZE_MAX];
    struct audit_event e = {.class = AUDIT_CLASS_LOGIN,
                            .user = t->user,
                            .peer = t->client.peer,
                            .database = t->database,
                            .process_id = t->process_id,
                            .action = action};

    if (st_ok(outcome) && t->database == NULL)
        return;
    if (!st_ok(outcome)) {
        e.outcome = AUDIT_FAILED;
        e.reason = reason_for_logs(t, outcome);
        e.sqlstate = status_sqlstate(outcome);
    }
    if (code == ST_INVALID_AUTHORIZATION || code == ST_INVALID_PASSWORD ||
        code == ST_INSUFFICIENT_PRIVILEGE || code == ST_TOO_MANY_CONNECTIONS)
        e.outcome = AUDIT_REFUSED;
    if (!audit_is_wanted(audit_classes(l->audit) | t->audit_classes, &e))
        return;
    snprintf(action, sizeof action, "%s login%s%s%s%s%s", t->database != NULL ? "SQL" : "HTTP",
             t->method != NULL ? " by " : "", t->method != NULL ? t->method : "",
             t->client.has_tls ? " over TLS" : "", t->identity != NULL ? " as " : "",
             t->identity != NULL ? t->identity : "");
    audit_record(l->audit, &e);
}

static void count_refusal(const struct login *l, const struct login_attempt *t, status outcome)
{
    struct error_cause x = error_cause_of("login", outcome);

    x.cause = reason_for_logs(t, outcome);
    x.hint = x.cause == status_message(outcome) ? status_fields(outcome)->hint : NULL;
    x.role = t->user;
    x.database = t->database;
    env_count_error(l->env, &x);
}

STORE_THREAD_CALL(status, login_end, (struct login *, l), (const struct login_attempt *, t),
                  (status, outcome));

status login_end(struct login *l, const struct login_attempt *t, status outcome)
{
    if (on_worker()) {
        struct login_attempt copy = *t;
        UNUSED SCOPED(arena_attachment) struct arena_attachment attachment =
            arena_attach_child(&copy.arena);

        return login_end_on_store_thread(l, &copy, outcome);
    }
    if (status_code(outcome) == ST_NO_DATA || t->is_discovery)
        return outcome;
    record(l, t, outcome);
    if (st_ok(outcome)) {
        metric_add(&l->metrics.allowed, 1);
        return outcome;
    }
    metric_add(&l->metrics.refused, 1);
    count_refusal(l, t, outcome);
    log_warn_limited(env_log(l->env), &l->refusal_limit, "login refused",
                     kv_str("peer", t->client.peer), kv_str("user", t->user),
                     kv_str("protocol", t->database != NULL ? "sql" : "http"),
                     kv_str("reason", reason_for_logs(t, outcome)));
    return outcome;
}
