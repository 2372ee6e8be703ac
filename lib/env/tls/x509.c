#include "env/tls/x509.h"

#include <limits.h>

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

status openssl_status(enum status_code code, const char *what)
{
    const char *reason = ERR_reason_error_string(ERR_peek_error());

    ERR_clear_error();
    return status_new(code, "%s: %s", what, reason != NULL ? reason : "unknown error");
}

static BIO *open_text(slice text)
{
    return BIO_new_mem_buf(text.size > 0 ? text.data : "", (int)MIN(text.size, (size_t)INT_MAX));
}

/* Without this callback OpenSSL asks for a passphrase on the terminal. */
static int no_passphrase(char *buf, int size, int writing, void *ctx)
{
    (void)buf, (void)size, (void)writing, (void)ctx;
    return -1;
}

status x509_read_chain(slice pem, x509_chain **out)
{
    SCOPED(bio) BIO *bio = open_text(pem);
    x509_chain      *chain = sk_X509_new_null();
    X509            *next = NULL;

    while (bio != NULL && chain != NULL &&
           (next = PEM_read_bio_X509(bio, NULL, no_passphrase, NULL)) != NULL)
        if (sk_X509_push(chain, next) <= 0)
            break;
    X509_free(next);
    if (sk_X509_num(chain) <= 0 || ERR_GET_REASON(ERR_peek_last_error()) != PEM_R_NO_START_LINE) {
        x509_chain_free(chain);
        return openssl_status(ST_CONFIG_ERROR, "cannot read a certificate in PEM format");
    }
    ERR_clear_error();
    *out = chain;
    return STATUS_OK;
}

void x509_chain_free(x509_chain *chain)
{
    sk_X509_pop_free(chain, X509_free);
}

status x509_read_key(slice pem, EVP_PKEY **out)
{
    SCOPED(bio) BIO *bio = open_text(pem);

    *out = bio != NULL ? PEM_read_bio_PrivateKey(bio, NULL, no_passphrase, NULL) : NULL;
    ERR_clear_error();
    if (*out == NULL)
        return status_new(ST_CONFIG_ERROR,
                          "cannot read a private key in PEM format without a passphrase");
    return STATUS_OK;
}

/* A truncated name could be mistaken for a different one. */
static void copy_whole(char *out, size_t out_size, const void *text, long size)
{
    out[0] = '\0';
    if (size <= 0 || (size_t)size >= out_size || memchr(text, '\0', size) != NULL)
        return;
    memcpy(out, text, size);
    out[size] = '\0';
}

static void only_entry(const X509_NAME *name, int nid, char out[TLS_NAME_SIZE])
{
    int            at = X509_NAME_get_index_by_NID(name, nid, -1), size = 0;
    unsigned char *text = NULL;

    if (at >= 0 && X509_NAME_get_index_by_NID(name, nid, at) < 0)
        size = ASN1_STRING_to_UTF8(&text, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(name, at)));
    copy_whole(out, TLS_NAME_SIZE, text, size);
    OPENSSL_free(text);
}

static void whole_name(const X509_NAME *name, char out[TLS_NAME_SIZE])
{
    SCOPED(bio) BIO *bio = BIO_new(BIO_s_mem());
    char            *text = NULL;
    long             size = 0;

    if (bio != NULL && X509_NAME_print_ex(bio, name, 0, XN_FLAG_RFC2253) > 0)
        size = BIO_get_mem_data(bio, &text);
    copy_whole(out, TLS_NAME_SIZE, text, size);
}

void x509_serial(const X509 *certificate, char out[TLS_SERIAL_SIZE])
{
    const ASN1_INTEGER *serial = X509_get0_serialNumber(certificate);

    if (OPENSSL_buf2hexstr_ex(out, TLS_SERIAL_SIZE, NULL, ASN1_STRING_get0_data(serial),
                              ASN1_STRING_length(serial), '\0') != 1)
        out[0] = '\0';
    ERR_clear_error();
}

void x509_identify(const X509 *certificate, struct tls_identity *out)
{
    const X509_NAME *subject = X509_get_subject_name(certificate);
    char             unit[TLS_NAME_SIZE];
    struct tm        end;

    only_entry(subject, NID_organizationalUnitName, unit);
    out->kind = strcmp(unit, TLS_UNIT_NODE) == 0    ? TLS_NODE
                : strcmp(unit, TLS_UNIT_ADMIN) == 0 ? TLS_ADMIN
                                                    : TLS_CLIENT;
    only_entry(subject, NID_commonName, out->name);
    whole_name(subject, out->subject);
    whole_name(X509_get_issuer_name(certificate), out->issuer);
    x509_serial(certificate, out->serial);
    out->not_after_s =
        ASN1_TIME_to_tm(X509_get0_notAfter(certificate), &end) == 1 ? timegm(&end) : 0;
}

bool x509_has_name(X509 *certificate, const char *host)
{
    /* To OpenSSL a leading dot means any name in that domain. */
    bool has = X509_check_ip_asc(certificate, host, 0) == 1 ||
               (host[0] != '.' && X509_check_host(certificate, host, 0, 0, NULL) == 1);

    ERR_clear_error();
    return has;
}
