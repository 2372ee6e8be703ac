/* One TLS connection.
 *
 * No fiber yields inside OpenSSL: it reads from the socket without waiting, and writes into a
 * buffer that the writing fiber sends. So a reader and a writer can share the session, and the
 * thread's error queue is emptied before another fiber runs. */
#include <errno.h>

#include <openssl/err.h>

#include "env/tls/tls_internal.h"

enum {
    RECORD_MAX = 16 << 10,
    SEND_AT = 64 << 10,  /* records are gathered up to this size */
    OUT_MAX = 256 << 10, /* a peer can provoke alerts without reading them */
    OUT_KEEP_MAX = 4096, /* an idle connection keeps no larger buffer */
    LINGER_US = 200 * 1000,
};

/* ---- OpenSSL's view of the connection ---- */

static int bio_read(BIO *bio, char *to, int size)
{
    struct tls_session *s = BIO_get_data(bio);

    BIO_clear_retry_flags(bio);
    if (s->first.size > 0) {
        s->last_read = (ptrdiff_t)MIN(s->first.size, (size_t)size);
        memcpy(to, s->first.data, s->last_read);
        s->first = slice_from(s->first, s->last_read);
    } else {
        s->last_read = conn_read_raw(s->conn, to, size);
    }
    if (s->last_read > 0)
        return (int)s->last_read;
    /* Also at end of stream, which callers detect through last_read. A missing close_notify is not
     * an error, because every protocol on top knows the sizes of its messages. */
    BIO_set_retry_read(bio);
    return -1;
}

static int bio_write(BIO *bio, const char *data, int size)
{
    struct tls_session *s = BIO_get_data(bio);

    BIO_clear_retry_flags(bio);
    if (s->out.size > OUT_MAX)
        return -1;
    buf_append(&s->out, data, size);
    return size;
}

static long bio_control(BIO *bio, int command, long number, void *pointer)
{
    (void)bio, (void)number, (void)pointer;
    return command == BIO_CTRL_FLUSH;
}

/* ---- errors ---- */

static const char *refusal_by_peer(int reason)
{
    switch (reason) {
    case SSL_R_TLSV1_ALERT_UNKNOWN_CA:
        return "it trusts another authority";
    case SSL_R_SSLV3_ALERT_CERTIFICATE_EXPIRED:
        return "the certificate has expired";
    case SSL_R_SSLV3_ALERT_CERTIFICATE_REVOKED:
        return "the certificate is revoked";
    case SSL_R_SSLV3_ALERT_BAD_CERTIFICATE:
    case SSL_R_SSLV3_ALERT_UNSUPPORTED_CERTIFICATE:
    case SSL_R_SSLV3_ALERT_CERTIFICATE_UNKNOWN:
        return "the certificate is not valid for this use or at this time";
    default:
        return NULL;
    }
}

/* Record the failure of an OpenSSL call. The first failure is kept. */
static void note_failure(struct tls_session *s, enum status_code code)
{
    const char *refusal = refusal_by_peer(ERR_GET_REASON(ERR_peek_error()));

    if (st_ok(s->failure) && refusal != NULL)
        s->failure = status_new(ST_INSUFFICIENT_PRIVILEGE, "%s refuses this side's certificate: %s",
                                s->conn->peer, refusal);
    else if (st_ok(s->failure))
        s->failure = openssl_status(code, "TLS has failed");
    ERR_clear_error();
}

/* ---- reading ---- */

typedef int ssl_read_fn(SSL *ssl, void *buf, size_t size, size_t *n);

static ptrdiff_t read_with(struct tls_session *s, ssl_read_fn *fn, void *buf, size_t size)
{
    size_t n;

    if (!st_ok(s->failure))
        return -EPROTO;
    if (s->conn->is_shut || (SSL_get_shutdown(s->ssl) & SSL_RECEIVED_SHUTDOWN) != 0)
        return 0;
    if (!s->conn->maybe_readable && !SSL_has_pending(s->ssl))
        return -EAGAIN;
    s->last_read = 1;
    if (fn(s->ssl, buf, size, &n) == 1)
        return (ptrdiff_t)n;
    if (s->last_read <= 0) /* the socket is the cause, regardless of the error queue */
        return s->last_read;
    if (SSL_get_error(s->ssl, 0) == SSL_ERROR_ZERO_RETURN)
        return 0;
    note_failure(s, ST_CONNECTION_FAILURE);
    return -EPROTO;
}

ptrdiff_t tls_session_read(struct tls_session *s, void *buf, size_t size)
{
    return read_with(s, SSL_read_ex, buf, size);
}

bool tls_session_is_readable(struct tls_session *s)
{
    char byte;

    return read_with(s, SSL_peek_ex, &byte, 1) != -EAGAIN;
}

/* ---- writing ---- */

/* The reader may append an alert during a wait, which can move the buffer. */
static status flush(struct tls_session *s, uint64_t deadline_us)
{
    for (size_t at = 0; at < s->out.size;) {
        slice     rest = slice_from(buf_slice(&s->out), at);
        ptrdiff_t n = conn_write_raw(s->conn, &rest, 1);

        if (n >= 0)
            at += (size_t)n;
        else if (n == -EAGAIN)
            TRY_RETURN(conn_await_writable(s->conn, deadline_us));
        else
            return errno_status((int)n, "could not send data to %s", s->conn->peer);
    }
    buf_reset(&s->out);
    return STATUS_OK;
}

/* Each side updates its own sending key, and the update is sent with the next record. OpenSSL
 * refuses while it is reading a handshake message; the following record then retries. */
static void update_key_if_due(struct tls_session *s)
{
    if (++s->sealed < TLS_KEY_RECORDS || SSL_version(s->ssl) < TLS1_3_VERSION)
        return;
    if (SSL_key_update(s->ssl, SSL_KEY_UPDATE_NOT_REQUESTED) == 1)
        s->sealed = 0;
    ERR_clear_error();
}

static bool seal(struct tls_session *s, slice plain)
{
    size_t n;

    update_key_if_due(s);
    if (st_ok(s->failure) && plain.size > 0 &&
        SSL_write_ex(s->ssl, plain.data, plain.size, &n) != 1)
        note_failure(s, ST_CONNECTION_FAILURE);
    return st_ok(s->failure);
}

/* The unsent remainder of a write. */
struct unsent {
    slice        part;
    const slice *next, *end;
};

static slice take(struct unsent *u, size_t size_max)
{
    slice chunk = slice_make(u->part.data, MIN(u->part.size, size_max));

    u->part = slice_from(u->part, chunk.size);
    while (u->part.size == 0 && u->next != u->end)
        u->part = *u->next++;
    return chunk;
}

/* The plaintext of the next record. Small parts are copied to `gathered` so that they share a
 * record. */
static slice take_record(struct unsent *u, struct buf *gathered)
{
    if (u->part.size >= RECORD_MAX || u->next == u->end)
        return take(u, RECORD_MAX);
    buf_reset(gathered);
    while (u->part.size > 0 && gathered->size < RECORD_MAX)
        buf_append_slice(gathered, take(u, RECORD_MAX - gathered->size));
    return buf_slice(gathered);
}

status tls_session_write(struct tls_session *s, const slice *parts, size_t count,
                         uint64_t deadline_us)
{
    SCOPED(buf) struct buf gathered = {0};
    struct unsent          u = {.next = parts, .end = parts + count};

    buf_init(&gathered, s->conn->env->heap);
    (void)take(&u, 0); /* finds the first part that is not empty */
    while (u.part.size > 0) {
        if (!seal(s, take_record(&u, &gathered)))
            return status_copy(s->failure);
        if (s->out.size >= SEND_AT || u.part.size == 0)
            TRY_RETURN(flush(s, deadline_us));
    }
    if (s->out.capacity > OUT_KEEP_MAX)
        buf_deinit(&s->out);
    return STATUS_OK;
}

void tls_session_finish(struct tls_session *s)
{
    slice alert;

    if (!st_ok(s->failure) || s->info.version == NULL || s->out.size > 0 ||
        (SSL_get_shutdown(s->ssl) & SSL_SENT_SHUTDOWN) != 0)
        return;
    (void)SSL_shutdown(s->ssl);
    ERR_clear_error();
    alert = buf_slice(&s->out);
    if (alert.size > 0)
        (void)conn_write_raw(s->conn, &alert, 1);
}

/* ---- lifecycle ---- */

static void session_release(struct heap_foreign *f)
{
    struct tls_session *s = CONTAINER_OF(f, struct tls_session, foreign);

    SSL_free(s->ssl);
    BIO_meth_free(s->method);
    x509_chain_free(s->peer_chain);
}

void tls_session_close(struct tls_session *s)
{
    tls_session_finish(s);
    list_remove(&s->link);
    heap_foreign_close(&s->foreign);
    buf_deinit(&s->out);
    st_clear(s->failure);
    heap_free(s);
}

static status set_up(struct tls_session *s, unsigned flags)
{
    int  version_min = (flags & TLS_FOR_NODES) != 0 ? TLS1_3_VERSION : TLS1_2_VERSION;
    BIO *bio;

    if (s->tls->context == NULL)
        return status_new(ST_CONNECTION_FAILURE, "this node has no certificate yet");
    s->ssl = SSL_new(s->tls->context->ssl);
    s->method = BIO_meth_new(BIO_TYPE_SOURCE_SINK, "conn");
    if (s->ssl == NULL || s->method == NULL ||
        SSL_set_min_proto_version(s->ssl, version_min) != 1 ||
        BIO_meth_set_read(s->method, bio_read) != 1 ||
        BIO_meth_set_write(s->method, bio_write) != 1 ||
        BIO_meth_set_ctrl(s->method, bio_control) != 1 || (bio = BIO_new(s->method)) == NULL)
        return openssl_status(ST_CONNECTION_FAILURE, "could not start TLS");
    BIO_set_data(bio, s);
    SSL_set_bio(s->ssl, bio, bio);
    SSL_set_verify(s->ssl, (flags & TLS_UNVERIFIED) != 0 ? SSL_VERIFY_NONE : SSL_VERIFY_PEER, NULL);
    return STATUS_OK;
}

/* The connection owns the session, so no plaintext can follow a failed handshake. */
static struct tls_session *session_new(struct tls *t, struct conn *c, slice first)
{
    struct tls_session *s = heap_must_alloc(c->env->heap, 1, sizeof *s);

    ASSERT(c->tls == NULL);
    *s =
        (struct tls_session){.foreign.close = session_release, .tls = t, .conn = c, .first = first};
    heap_attach(c->env->heap, &s->foreign);
    list_push_back(&t->sessions, &s->link);
    buf_init(&s->out, c->env->heap);
    return c->tls = s;
}

/* ---- handshakes ---- */

/* Closing a socket with unread bytes resets it, and the peer could miss the alert. */
static void send_alert(struct tls_session *s)
{
    struct conn *c = s->conn;
    uint64_t     deadline_us = env_deadline(c->env, LINGER_US);
    status       st = flush(s, deadline_us);

    conn_shutdown_send(c);
    while (st_ok(st) && env_mono_us(c->env) < deadline_us) {
        char      unread[4096];
        ptrdiff_t n = conn_read_raw(c, unread, sizeof unread);

        if (n > 0)
            env_yield(c->env);
        else if (n == -EAGAIN)
            st = conn_await_readable(c, deadline_us);
        else
            break;
    }
    st_clear(st);
}

static status negotiate(struct tls_session *s, int (*step)(SSL *), uint64_t deadline_us)
{
    for (int result; (result = step(s->ssl)) != 1;) {
        if (SSL_get_error(s->ssl, result) != SSL_ERROR_WANT_READ) {
            note_failure(s, ST_PROTOCOL_VIOLATION);
            send_alert(s);
            return status_copy(s->failure);
        }
        if (s->last_read != -EAGAIN)
            return status_new(ST_CONNECTION_FAILURE,
                              "%s closed the connection during the TLS handshake", s->conn->peer);
        TRY_RETURN(flush(s, deadline_us));
        if (!s->conn->maybe_readable)
            TRY_RETURN(conn_await_readable(s->conn, deadline_us));
    }
    return flush(s, deadline_us);
}

/* RFC 5929 §4.1: the hash of the certificate's signature, but SHA-256 for MD5 and SHA-1. */
static void find_end_point(X509 *server, struct tls_info *info)
{
    const EVP_MD *hash = NULL;
    unsigned      size;
    int           nid;

    if (X509_get_signature_info(server, &nid, NULL, NULL, NULL) == 1)
        hash = nid == NID_md5 || nid == NID_sha1 ? EVP_sha256() : EVP_get_digestbynid(nid);
    if (hash != NULL && X509_digest(server, hash, info->end_point, &size) == 1)
        info->end_point_size = size;
    ERR_clear_error();
}

static bool derive_claim(SSL *ssl, bool of_server, uint8_t out[TLS_CLAIM_SIZE])
{
    const char *label = of_server ? "EXPORTER-linera-server" : "EXPORTER-linera-client";

    return SSL_export_keying_material(ssl, out, TLS_CLAIM_SIZE, label, strlen(label), NULL, 0, 0) ==
           1;
}

static status describe(struct tls_session *s)
{
    bool is_server = SSL_is_server(s->ssl);

    if (!derive_claim(s->ssl, is_server, s->own_claim) ||
        !derive_claim(s->ssl, !is_server, s->peer_claim))
        return openssl_status(ST_CONNECTION_FAILURE, "could not derive a key");
    if (s->peer_chain != NULL)
        x509_identify(sk_X509_value(s->peer_chain, 0), &s->info.peer);
    s->info.version = SSL_get_version(s->ssl);
    s->info.cipher = SSL_get_cipher_name(s->ssl);
    s->info.bits = SSL_get_cipher_bits(s->ssl, NULL);
    find_end_point(is_server ? SSL_get_certificate(s->ssl) : SSL_get0_peer_certificate(s->ssl),
                   &s->info);
    return STATUS_OK;
}

static status handshake(struct tls_session *s, int (*step)(SSL *), char *server_name,
                        unsigned flags, uint64_t deadline_us)
{
    status st = set_up(s, flags);

    if (st_ok(st) && server_name != NULL && SSL_set_tlsext_host_name(s->ssl, server_name) != 1)
        st = openssl_status(ST_CONNECTION_FAILURE, "could not start TLS");
    if (st_ok(st))
        st = negotiate(s, step, deadline_us);
    if (st_ok(st))
        st = describe(s);
    s->first = SLICE_EMPTY;
    if (!st_ok(st) && st_ok(s->failure))
        s->failure = status_copy(st);
    return st;
}

status tls_accept(struct tls *t, struct conn *c, unsigned flags, slice first, uint64_t deadline_us)
{
    return handshake(session_new(t, c, first), SSL_accept, NULL, flags, deadline_us);
}

status tls_connect(struct tls *t, struct conn *c, unsigned flags, uint64_t deadline_us)
{
    return handshake(session_new(t, c, SLICE_EMPTY), SSL_connect, NULL, flags, deadline_us);
}

status tls_connect_to(struct tls *t, struct conn *c, const char *host, unsigned flags,
                      uint64_t deadline_us)
{
    struct tls_session *s = session_new(t, c, SLICE_EMPTY);
    bool is_address = strchr(host, ':') != NULL || host[strspn(host, "0123456789.")] == '\0';
    char name[TLS_NAME_SIZE];

    (void)snprintf(name, sizeof name, "%s", host);
    TRY_RETURN(handshake(s, SSL_connect, is_address ? NULL : name, flags, deadline_us));
    if ((flags & TLS_VERIFIES_NAME) != 0 && !x509_has_name(sk_X509_value(s->peer_chain, 0), host))
        return status_new(ST_INSUFFICIENT_PRIVILEGE,
                          "the server's certificate is not valid for \"%s\"", host);
    return STATUS_OK;
}

const struct tls_info *conn_tls(const struct conn *c)
{
    return c->tls != NULL && c->tls->info.version != NULL ? &c->tls->info : NULL;
}
