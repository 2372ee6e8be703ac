/* Startup, the single code path for every change, and the fiber that keeps the certificates
 * current. */
#include "certs/certs.h"

#include "base/ascii.h"
#include "base/text_file.h"
#include "certs/certs_internal.h"
#include "env/fiber_stop.h"
#include "env/file.h"

/* A marker in the store's own certificate directory: peers without TLS are refused permanently. */
#define TLS_ONLY_FILE "tls-only"

/* File I/O runs on this thread pool, so it blocks neither the event loop nor reads of tables. */
#define FILE_POOL ENV_POOL_WRITE

enum {
    RENEW_BEFORE_S = 30 * DAY_S,
    EXTEND_BEFORE_S = 7 * DAY_S, /* of the authority; the doctor has warned for months by then */
    LOOK_US = 1000 * 1000,       /* between two checks of the files */
    PAUSE_US = 50 * 1000,        /* between two rounds, to batch changes */
    RETRY_US = 5 * 1000 * 1000,
    ROUND_US = 60 * 1000 * 1000,
    LOG_INTERVAL_US = 10 * 1000 * 1000,
    TOKEN_FILE_MAX = 4096,
};

/* ---- the node's certificate ---- */

/* NULL: it is missing or cannot be read. */
static const struct certificate *own_certificate(const struct cert_dir *d)
{
    struct certificate *own;
    status              st = certificates_read(d->arena, d->node.certificate, &own, NULL);

    if (st_ok(st))
        return own;
    st_clear(st);
    return NULL;
}

struct host_names certs_wanted_hosts(const struct certs *c, const struct cert_dir *d)
{
    const struct certificate *own = own_certificate(d);
    struct host_names         all = *c->options.hosts;

    for (size_t i = 0; own != NULL && i < own->hosts.count; i++)
        st_clear(host_names_add(&all, own->hosts.list[i])); /* the oldest names may not fit */
    return all;
}

status certs_renew(const struct certs *c, struct cert_dir *d)
{
    struct host_names          hosts = certs_wanted_hosts(c, d);
    struct certificate_request request = {
        .kind = TLS_NODE, .hosts = &hosts, .validity = valid_for(c->env, NODE_VALID_S)};

    d->node_is_new = true;
    return cert_dir_issue(d, request, &d->node);
}

static status check_files(const struct cert_dir *d)
{
    struct tls_credentials credentials = cert_dir_credentials(d);

    return status_wrap(tls_check_node(d->env, &credentials),
                       "cannot use node.crt, node.key and ca.crt in \"%s\"", d->path);
}

static bool is_due(const struct certs *c, const struct cert_dir *d)
{
    const struct certificate *own = own_certificate(d);
    const Certs__Authority   *signer = d->signer != NULL ? d->signer : trust_newest(d->trust);

    return own == NULL || own->not_after_s - wall_s(c->env) < RENEW_BEFORE_S ||
           !certificate_has_hosts(own->pem, c->options.hosts) ||
           (signer != NULL && !certificate_is_signed_by(own->pem, signer->certificate));
}

static status renew_if_due(struct certs *c, struct cert_dir *d)
{
    status st;
    bool   is_valid;

    c->is_due = d->signer == NULL && is_due(c, d);
    if (d->signer == NULL)
        return STATUS_OK;
    if (d->signer->not_after_s - wall_s(c->env) < EXTEND_BEFORE_S)
        TRY_RETURN(cert_dir_extend_authority(d));
    st = check_files(d);
    is_valid = st_ok(st);
    st_clear(st);
    if (!is_valid && env_clock_ahead_us() > 0) /* the authority may be dated in the future too */
        TRY_RETURN(cert_dir_extend_authority(d));
    return is_valid && !is_due(c, d) ? STATUS_OK : certs_renew(c, d);
}

/* ---- changes ---- */

void certs_request_exchange(struct certs *c)
{
    c->needs_exchange = true;
    env_signal(c->env, &c->wake);
}

static void set_problem(struct certs *c, status problem)
{
    st_clear(c->problem);
    c->problem = problem;
}

static bool has_certificate(const struct certs *c)
{
    return c->state.node.certificate != NULL && c->state.node.certificate[0] != '\0';
}

/* If the files are broken or half replaced, the old ones stay in use; revocations still apply. */
static void keep_old_files(const struct certs *c, struct cert_dir *d)
{
    bool has_old = has_certificate(c);

    d->node.certificate = arena_strdup(d->arena, has_old ? c->state.node.certificate : "");
    d->node.key = arena_strdup(d->arena, has_old ? c->state.node.key : "");
    if (has_old && d->trust->n_authorities == 0)
        d->authorities = arena_strdup(d->arena, c->state.authorities);
}

static status install(struct certs *c, const struct cert_dir *d)
{
    struct tls_credentials now = cert_dir_credentials(d);
    uint64_t               hash =
        hash_bytes(now.certificate.data, now.certificate.size,
                   hash_bytes(now.authorities.data, now.authorities.size, now.revoked_count));

    if (now.certificate.size == 0 || hash == c->credentials_hash)
        return STATUS_OK;
    TRY_RETURN(tls_set(c->options.tls, &now));
    c->credentials_hash = hash;
    log_info(env_log(c->env), "certificates loaded", kv_str("directory", d->path),
             kv_u64("revoked", now.revoked_count));
    certs_request_exchange(c);
    return STATUS_OK;
}

status certs_begin(struct certs *c, struct cert_dir *d)
{
    enum env_pool pool;
    status        st;

    TRY_RETURN(env_mutex_lock(c->env, &c->changing, 0));
    pool = env_set_file_pool(c->env, FILE_POOL);
    st = cert_dir_open(d, c->env, c->options.path, c->store_dir);
    env_set_file_pool(c->env, pool);
    d->mutex = &c->changing;
    TRY_RETURN(st);
    if (c->state.trust != NULL) /* deleting a file undoes no revocation */
        cert_dir_merge(d, c->state.trust, "");
    return STATUS_OK;
}

status certs_commit(struct certs *c, struct cert_dir *d)
{
    enum env_pool pool;
    status        st;

    TRY_RETURN(renew_if_due(c, d));
    pool = env_set_file_pool(c->env, FILE_POOL);
    st = cert_dir_save(d);
    env_set_file_pool(c->env, pool);
    TRY_RETURN(st);
    set_problem(c, check_files(d));
    if (!st_ok(c->problem))
        keep_old_files(c, d);
    TRY_RETURN(install(c, d));
    cert_dir_close(&c->state);
    c->state = *d;
    c->state.mutex = NULL;
    *d = (struct cert_dir){0};
    env_mutex_unlock(c->env, &c->changing);
    return STATUS_OK;
}

static status reload(struct certs *c)
{
    SCOPED(cert_dir) struct cert_dir d = {0};

    TRY_RETURN(certs_begin(c, &d));
    return certs_commit(c, &d);
}

/* ---- migrating peers to TLS ---- */

static void set_plain(struct certs *c, bool accepts)
{
    c->accepts_plain = accepts;
    rpc_secure(c->options.rpc, c->options.tls,
               !accepts              ? RPC_PLAIN_NOWHERE
               : c->options.insecure ? RPC_PLAIN_ANYWHERE
                                     : RPC_PLAIN_ON_LOOPBACK);
}

static const char *tls_only_file(const struct certs *c, struct arena *a)
{
    return arena_printf(a, "%s/" TLS_ONLY_FILE, c->store_dir);
}

bool certs_are_required(struct env *env, const char *store)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);

    return env_file_exists(env, arena_printf(a, "%s/" CERT_DIR_NAME "/" TLS_ONLY_FILE, store));
}

static status refuse_plain(struct certs *c, struct arena *a)
{
    TRY_RETURN(cert_dir_make(c->env, c->store_dir));
    TRY_RETURN(env_file_replace(c->env, tls_only_file(c, a), SLICE_EMPTY));
    set_plain(c, false);
    log_info(env_log(c->env), "nodes without TLS are refused from now on");
    return STATUS_OK;
}

static bool wants_tls_only(const struct certs *c)
{
    return c->accepts_plain && c->cluster != NULL;
}

/* ---- the refresher fiber ---- */

static void warn(struct certs *c, const char *message, status st)
{
    if (!st_ok(st) && !env_cancelled(c->env))
        log_warn_limited(env_log(c->env), &c->problem_limit, message, kv_status(st));
    st_clear(st);
}

/* Returns the time until the next round. */
static uint64_t run_round(struct certs *c)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(c->env), NULL);
    bool                        ends_plain = wants_tls_only(c), all_answered = true;
    struct certs_survey         s = exchange_with_all(c, EXCHANGE_ONLY, a);

    for (size_t i = 0; i < s.count; i++) {
        all_answered &= s.nodes[i].certificate != NULL;
        if (s.nodes[i].is_distrusted)
            log_warn_limited(env_log(c->env), &c->distrust_limit,
                             "no trust between this node and another; a node that was down while "
                             "its authority was revoked needs --join and --token",
                             kv_u64("other", s.nodes[i].node_id));
        if (c->is_due && s.nodes[i].has_key)
            warn(c, "could not renew the certificate", enrol_again(c, s.nodes[i].node_id));
    }
    if (ends_plain && all_answered)
        warn(c, "could not record that TLS is required", refuse_plain(c, a));
    return all_answered ? ROUND_US : RETRY_US;
}

static void look_at_files(struct certs *c, bool in_any_case)
{
    uint64_t hash = cert_dir_hash(c->env, c->options.path);
    status   st;

    if (hash == c->files_hash && !in_any_case)
        return;
    c->files_hash = hash;
    st = reload(c);
    if (!st_ok(st))
        set_problem(c, st);
    if (!st_ok(c->problem))
        warn(c, "the old certificates stay in use", status_copy(c->problem));
}

static void refresher_main(struct env *env, void *arg)
{
    struct certs *c = arg;
    uint64_t      round_us = 0, check_us = 0;

    env_set_file_pool(env, FILE_POOL);
    while (!env_cancelled(env)) {
        bool checks_expiry = env_mono_us(env) >= check_us;

        if (checks_expiry)
            check_us = env_deadline(env, ROUND_US);
        look_at_files(c, checks_expiry);
        if (c->needs_exchange || env_mono_us(env) >= round_us || wants_tls_only(c)) {
            c->needs_exchange = false;
            round_us = env_deadline(env, run_round(c));
            st_clear(env_sleep_us(env, PAUSE_US));
        }
        if (!c->needs_exchange)
            st_clear(env_wait(env, &c->wake, env_deadline(env, LOOK_US)));
    }
}

/* ---- lifecycle ---- */

static status serve(void *ctx, const struct conn *from, const ProtobufCMessage *message,
                    struct arena *a, ProtobufCMessage **out)
{
    struct certs         *c = ctx;
    const Certs__Request *request = (const Certs__Request *)message;
    Certs__Answer        *answer = ARENA_NEW(a, Certs__Answer);

    certs__answer__init(answer);
    *out = &answer->base;
    if (request->exchange != NULL)
        return exchange_serve(c, from, request->exchange, a, answer);
    if (request->sign != NULL)
        return sign_serve(c, from, request->sign, a, answer);
    answer->certificate = arena_strdup(a, c->state.authorities);
    return STATUS_OK;
}

static status load_or_bootstrap(struct certs *c)
{
    SCOPED(cert_dir) struct cert_dir d = {0};
    const struct certs_options      *o = &c->options;
    bool                             has_nothing;

    TRY_RETURN(certs_begin(c, &d));
    has_nothing = o->token == NULL && d.authorities[0] == '\0' && d.node.certificate[0] == '\0';
    if (has_nothing && o->store != NULL && certs_are_required(c->env, o->store))
        return status_hint(status_new(ST_CONFIG_ERROR,
                                      "the store has run with certificates, and \"%s\" has none",
                                      o->path),
                           "Name their directory with --certs. If they are lost, pass --join and "
                           "--token; a single "
                           "node needs \"linera-admin cert init\".");
    if (has_nothing && o->join == NULL) {
        TRY_RETURN(cert_dir_bootstrap(
            &d, o->user, (struct join_token_terms){FIRST_TOKEN_USES, FIRST_TOKEN_VALID_S}));
        log_info(env_log(c->env), "certificate authority created", kv_str("directory", o->path));
    }
    return certs_commit(c, &d);
}

static status read_token(const struct certs *c, struct arena *a, struct join_token *out)
{
    slice            text = slice_cstr(c->options.token);
    status           st = STATUS_OK;
    enum status_code code;

    if (text.data[0] == '@')
        st = env_file_read_all(c->env, c->options.token + 1, TOKEN_FILE_MAX, a, &text);
    if (st_ok(st))
        return join_token_parse(a, ascii_trim(text_file_body(text)), out);
    code = status_code(st);
    st_clear(st); /* it quotes the name, which may be the token itself */
    return status_hint(status_new(code, "the file specified by --token %s",
                                  code == ST_UNDEFINED_FILE ? "does not exist" : "cannot be read"),
                       "Write @ before the name of a file, and not before a token.");
}

/* A node with a certificate ignores its token, whose file may be gone. But a token of an unknown
 * authority lets a node rejoin that was down while its own authority was revoked. */
static status use_token(struct certs *c)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(c->env), NULL);
    struct join_token           token = {0};
    status                      st = read_token(c, a, &token);

    if (has_certificate(c) && (!st_ok(st) || c->state.trust->n_authorities == 0 ||
                               trust_authority(c->state.trust, token.fingerprint) != NULL)) {
        st_clear(st);
        return STATUS_OK;
    }
    TRY_RETURN(st);
    if (c->options.join == NULL)
        return status_new(ST_CONFIG_ERROR, "--token needs --join with the address of a node");
    return enrol_with_token(c, &token);
}

static status obtain_certificate(struct certs *c)
{
    TRY_RETURN(load_or_bootstrap(c));
    if (c->options.token != NULL)
        TRY_RETURN(use_token(c));
    if (has_certificate(c))
        return STATUS_OK;
    if (c->state.authorities[0] != '\0' || c->options.join == NULL)
        return status_hint(status_copy(c->problem),
                           "Replace the files, or start with --join and --token.");
    return status_hint(
        status_new(ST_INSUFFICIENT_PRIVILEGE, "cannot join without a certificate or a join token"),
        "Pass --token @FILE; \"linera-admin join-token create\" makes a token, and \"linera-admin "
        "cert init\" the first one.");
}

status certs_open(struct env *env, const struct certs_options *o, struct certs **out)
{
    struct certs *c = heap_must_alloc(env_heap(env), 1, sizeof *c);
    status        st;

    *c = (struct certs){.env = env, .options = *o, .texts = arena_new(env_heap(env), NULL)};
    c->problem_limit.interval_us = c->waiting_limit.interval_us = LOG_INTERVAL_US;
    c->distrust_limit.interval_us = LOG_INTERVAL_US;
    env_cond_init(&c->wake);
    env_mutex_init(&c->changing);
    if (o->store != NULL)
        c->store_dir = arena_printf(c->texts, "%s/" CERT_DIR_NAME, o->store);
    if (o->rpc != NULL)
        set_plain(c, false);
    TRY(st, obtain_certificate(c), fail);
    if (o->rpc != NULL) {
        if (o->is_new)
            TRY(st, refuse_plain(c, c->texts), fail);
        set_plain(c, !env_file_exists(env, tls_only_file(c, c->texts)));
        rpc_on_anon_call(o->rpc, &certs__request__descriptor, serve, c);
    }
    TRY(st, env_spawn(env, "certificates", refresher_main, c, &c->refresher), fail);
    *out = c;
    return STATUS_OK;

fail:
    certs_close(c);
    return st;
}

static void on_cluster_change(void *ctx, uint64_t node_id, const char *setting)
{
    (void)setting;
    if (node_id != 0)
        certs_request_exchange(ctx);
}

void certs_attach(struct certs *c, struct cluster *cluster, struct txn_system *txns)
{
    c->cluster = cluster;
    c->txns = txns;
    cluster_on_change(cluster, on_cluster_change, c);
    certs_request_exchange(c);
}

void certs_close(struct certs *c)
{
    if (c == NULL)
        return;
    if (c->options.rpc != NULL)
        rpc_off_anon_call(c->options.rpc);
    fiber_stop(c->refresher);
    if (c->cluster != NULL)
        cluster_off_change(c->cluster, c);
    cert_dir_close(&c->state);
    st_clear(c->problem);
    env_cond_deinit(&c->wake);
    env_mutex_deinit(&c->changing);
    arena_free(c->texts);
    heap_free(c);
}

const Certs__Trust *certs_trust(const struct certs *c)
{
    return c->state.trust;
}

const char *certs_authorities(const struct certs *c)
{
    return c->state.authorities;
}

const char *certs_own_certificate(const struct certs *c)
{
    return c->state.node.certificate;
}
