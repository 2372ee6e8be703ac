/* The LDAP client of the real backend. A thread makes libldap's blocking calls.
 *
 * libldap's own timeouts do not cover a message that arrives slowly, and it spins in a TLS
 * handshake that has one. So they limit only connect(). After that, the worker enforces the
 * deadline by shutting down the socket. */
#include <fcntl.h>
#include <ldap.h>
#include <sys/socket.h>
#include <unistd.h>

#include "env/ldap_client.h"
#include "env/real/real_internal.h"

enum { LDAP_MESSAGE_SIZE_MAX = 256 << 10 };

struct ldap_call {
    const struct env_ldap_request *request;
    struct timeval                 connect_timeout;
    struct ldap_conncb             callbacks;
    status                         result;
    /* Each side stores one of these and then loads the other, with sequential consistency. So at
     * least one side notices that the call was abandoned on an open connection. */
    _Atomic int                    socket; /* a duplicate, which the worker closes; or -1 */
    _Atomic bool                   is_abandoned;
    /* Accessed only by the worker: */
    struct env_cond                ended;
};

/* ---- the thread's side ---- */

static pthread_once_t libldap_once = PTHREAD_ONCE_INIT;

static int on_connected(LDAP *ld, Sockbuf *sb, UNUSED LDAPURLDesc *url,
                        UNUSED struct sockaddr *address, struct ldap_conncb *callbacks)
{
    struct ldap_call *c = callbacks->lc_arg;
    ber_len_t         size_max = LDAP_MESSAGE_SIZE_MAX;
    ber_socket_t      fd = -1;

    if (c->socket >= 0 || ber_sockbuf_ctrl(sb, LBER_SB_OPT_GET_FD, &fd) != 1 ||
        ber_sockbuf_ctrl(sb, LBER_SB_OPT_SET_MAX_INCOMING, &size_max) != 1 ||
        ldap_set_option(ld, LDAP_OPT_NETWORK_TIMEOUT, &(struct timeval){.tv_sec = -1}) != 0)
        return -1;
    c->socket = fcntl(fd, F_DUPFD_CLOEXEC, 0);
    return c->socket < 0 || c->is_abandoned ? -1 : 0;
}

static void on_disconnected(UNUSED LDAP *ld, UNUSED Sockbuf *sb,
                            UNUSED struct ldap_conncb *callbacks)
{
}

static bool set_number(LDAP *ld, int option, int value)
{
    return ldap_set_option(ld, option, &value) == LDAP_OPT_SUCCESS;
}

/* A connection with its own TLS context inherits no path from ldap.conf. */
static bool inherit_path(LDAP *ld, int option)
{
    char *path = NULL;
    bool  is_set = ldap_get_option(NULL, option, &path) == LDAP_OPT_SUCCESS &&
                  ldap_set_option(ld, option, path) == LDAP_OPT_SUCCESS;

    ldap_memfree(path);
    return is_set;
}

static bool configure_tls(LDAP *ld, const char *ca_file)
{
    bool has_authorities = ca_file != NULL
                               ? ldap_set_option(ld, LDAP_OPT_X_TLS_CACERTFILE, ca_file) == 0
                               : inherit_path(ld, LDAP_OPT_X_TLS_CACERTFILE) &&
                                     inherit_path(ld, LDAP_OPT_X_TLS_CACERTDIR);

    return has_authorities && set_number(ld, LDAP_OPT_X_TLS_REQUIRE_CERT, LDAP_OPT_X_TLS_HARD) &&
           set_number(ld, LDAP_OPT_X_TLS_PROTOCOL_MIN, LDAP_OPT_X_TLS_PROTOCOL_TLS1_2) &&
           set_number(ld, LDAP_OPT_X_TLS_NEWCTX, 0);
}

static status step_result(const char *step, int code)
{
    if (code == LDAP_SUCCESS)
        return STATUS_OK;
    return status_new(ST_CONNECTION_FAILURE, "could not %s: %s", step, ldap_err2string(code));
}

static status open_connection(LDAP *ld, struct ldap_call *c)
{
    const struct env_ldap_request *r = c->request;
    bool                           has_tls = r->starts_tls || ldap_is_ldaps_url(r->url);
    int                            code;

    c->callbacks = (struct ldap_conncb){on_connected, on_disconnected, c};
    if (!set_number(ld, LDAP_OPT_PROTOCOL_VERSION, LDAP_VERSION3) ||
        ldap_set_option(ld, LDAP_OPT_REFERRALS, LDAP_OPT_OFF) != LDAP_OPT_SUCCESS ||
        ldap_set_option(ld, LDAP_OPT_NETWORK_TIMEOUT, &c->connect_timeout) != LDAP_OPT_SUCCESS ||
        ldap_set_option(ld, LDAP_OPT_CONNECT_CB, &c->callbacks) != LDAP_OPT_SUCCESS)
        return step_result("configure libldap", LDAP_LOCAL_ERROR);
    if (has_tls && !configure_tls(ld, r->ca_file))
        return status_new(ST_CONNECTION_FAILURE, "could not load the trusted certificates");
    code = ldap_connect(ld);
    if (c->socket < 0)
        return step_result("connect", LDAP_SERVER_DOWN);
    if (code == LDAP_SUCCESS && r->starts_tls)
        code = ldap_start_tls_s(ld, NULL, NULL);
    return step_result(has_tls ? "start TLS with a trusted certificate" : "connect", code);
}

static int simple_bind(LDAP *ld, const char *dn, slice password)
{
    struct berval credentials = {password.size, (char *)(uintptr_t)password.data};

    return ldap_sasl_bind_s(ld, dn, LDAP_SASL_SIMPLE, &credentials, NULL, NULL, NULL);
}

/* Takes the results one at a time, so that their number does not affect memory. The caller frees
 * *dn, also after an error. */
static status read_only_entry(LDAP *ld, int id, char **dn)
{
    int count = 0, code = LDAP_SUCCESS;

    for (int type = 0; type != LDAP_RES_SEARCH_RESULT && count < 2;) {
        LDAPMessage *m = NULL;

        type = ldap_result(ld, id, LDAP_MSG_ONE, NULL, &m);
        if (type == LDAP_RES_SEARCH_ENTRY && count++ == 0)
            *dn = ldap_get_dn(ld, m);
        if (type == LDAP_RES_SEARCH_RESULT &&
            ldap_parse_result(ld, m, &code, NULL, NULL, NULL, NULL, 0) != LDAP_SUCCESS)
            code = LDAP_DECODING_ERROR;
        ldap_msgfree(m);
        if (type <= 0)
            return step_result("search", LDAP_SERVER_DOWN);
    }
    if (count > 1 || code == LDAP_SIZELIMIT_EXCEEDED)
        return status_new(ST_INVALID_PASSWORD, "the LDAP search found several entries");
    TRY_RETURN(step_result("search", code));
    if (*dn == NULL || **dn == '\0')
        return status_new(ST_INVALID_PASSWORD, "the LDAP search found no entry");
    return STATUS_OK;
}

static status find_entry(LDAP *ld, const struct env_ldap_search *s, char **dn)
{
    char  none[] = LDAP_NO_ATTRS;
    char *attributes[] = {none, NULL};
    int   id;

    if (s->bind_dn != NULL)
        TRY_RETURN(step_result("bind for the search",
                               simple_bind(ld, s->bind_dn, slice_cstr(s->bind_password))));
    TRY_RETURN(step_result("search", ldap_search_ext(ld, s->base, s->scope, s->filter, attributes,
                                                     0, NULL, NULL, NULL, 2, &id)));
    return read_only_entry(ld, id, dn);
}

/* Servers refuse locked and unknown entries with various codes. */
static status bind_as_user(LDAP *ld, const char *dn, slice password)
{
    int code = simple_bind(ld, dn, password);

    if (code <= LDAP_SUCCESS || code == LDAP_BUSY || code == LDAP_UNAVAILABLE)
        return step_result("bind", code);
    return status_new(ST_INVALID_PASSWORD, "the LDAP server refused the bind: %s",
                      ldap_err2string(code));
}

/* libldap reads ldap.conf and sets up TLS on first use, and a second thread would not wait for
 * that. This opens no connection. */
static void initialize_libldap(void)
{
    LDAP *ld;

    if (ldap_initialize(&ld, NULL) != LDAP_SUCCESS)
        return;
    (void)set_number(ld, LDAP_OPT_X_TLS_NEWCTX, 0);
    (void)ldap_unbind_ext(ld, NULL, NULL);
}

static void bind_job(void *arg)
{
    struct ldap_call              *c = arg;
    const struct env_ldap_request *r = c->request;
    LDAP                          *ld = NULL;
    char                          *found = NULL;

    pthread_once(&libldap_once, initialize_libldap);
    TRY(c->result, step_result("initialize libldap", ldap_initialize(&ld, r->url)), done);
    TRY(c->result, open_connection(ld, c), done);
    if (r->dn == NULL)
        TRY(c->result, find_entry(ld, &r->search, &found), done);
    c->result = bind_as_user(ld, r->dn != NULL ? r->dn : found, r->password);
done:
    ldap_memfree(found);
    if (ld != NULL)
        (void)ldap_unbind_ext(ld, NULL, NULL);
}

/* ---- the worker's side ---- */

static void offload_bind(struct env *env, void *arg)
{
    struct ldap_call *c = arg;

    real_offload(env, POOL_LDAP, bind_job, c);
    env_signal(env, &c->ended);
}

/* An offload cannot be cancelled, so another fiber waits for it. */
static status MAY_YIELD run_bind(struct env *env, const struct env_ldap_request *r)
{
    /* Half of the time, so that a host's second address gets a chance. */
    uint64_t         connect_us = (r->deadline_us - MIN(r->deadline_us, env_mono_us(env))) / 2;
    struct ldap_call c = {.request = r,
                          .connect_timeout = {connect_us / 1000000, connect_us % 1000000},
                          .socket = -1};
    struct fiber    *f;
    status           waited;

    TRY_RETURN(env_spawn(env, "ldap-bind", offload_bind, &c, &f));
    env_cond_init(&c.ended);
    waited = env_wait(env, &c.ended, r->deadline_us);
    c.is_abandoned = true;
    if (c.socket >= 0)
        (void)shutdown(c.socket, SHUT_RDWR);
    fiber_join(f);
    env_cond_deinit(&c.ended);
    if (c.socket >= 0)
        close(c.socket);
    if (st_ok(waited))
        return c.result;
    st_clear(c.result);
    return waited;
}

status env_ldap_bind(struct env *env, const struct env_ldap_request *request)
{
    status st;

    ASSERT(request->deadline_us != 0);
    /* RFC 4513 §5.1.2: a server may accept this as an anonymous bind. */
    if (request->password.size == 0)
        return status_new(ST_INVALID_PASSWORD, "the password is empty");
    if (env_is_simulated(env))
        return status_new(ST_CONNECTION_FAILURE, "a simulation has no external servers");
    TRY_RETURN(env_sem_acquire(env, &real_env(env)->ldap_slots, 1, request->deadline_us));
    st = run_bind(env, request);
    env_sem_release(env, &real_env(env)->ldap_slots, 1);
    return st;
}
