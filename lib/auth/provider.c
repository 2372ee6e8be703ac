#include "auth/provider.h"

#include <ldap.h>
#include <stdlib.h>

#include "auth/digest.h"
#include "base/ascii.h"
#include "base/buf.h"
#include "base/codec.h"
#include "env/net.h"

/* ---- options of both methods ---- */

struct provider_option {
    const char  *name;
    const char **value; /* stays NULL if the option is missing */
};

static status unknown_option(int line, size_t position, const struct provider_option *known,
                             size_t count)
{
    SCOPED(buf) struct buf names = {0};

    for (size_t i = 0; i < count; i++)
        buf_printf(&names, " %s", known[i].name);
    /* The word is not quoted, because it may be a part of a password. */
    return status_hint(
        words_error(line, "option %zu of the provider is unknown", position + 1),
        "Write NAME=VALUE, and quote a value with blanks or commas. The names are:%s.",
        buf_cstr(&names));
}

static status assign_options(int line, const struct word_list *given,
                             const struct provider_option *known, size_t count)
{
    for (size_t i = 0; i < given->count; i++) {
        slice                         value = slice_cstr(given->words[i].text), name;
        bool                          has_value = words_take_until(&value, '=', &name);
        const struct provider_option *o = known;

        while (o < known + count && !slice_eq_cstr(name, o->name))
            o++;
        if (!has_value || o == known + count)
            return unknown_option(line, i, known, count);
        if (*o->value != NULL)
            return words_error(line, "the option %s appears twice", o->name);
        *o->value = given->words[i].text + name.size + 1;
    }
    return STATUS_OK;
}

static uint64_t id_of_options(const struct provider_option *options, size_t count)
{
    SCOPED(buf) struct buf text = {0};
    struct digest          hash;

    for (const struct provider_option *o = options; o < options + count; o++)
        if (*o->value != NULL)
            buf_printf(&text, "%s=%s\n", o->name, *o->value);
    hash = digest_of(buf_slice(&text));
    return (get_u64le(hash.bytes) >> 1) | 1;
}

/* False: `text` is not a number from 1 to `most`. NULL leaves *out alone. */
static bool parse_positive(const char *text, unsigned long most, unsigned long *out)
{
    if (text == NULL)
        return true;
    *out = strtoul(text, NULL, 10);
    return text[strspn(text, "0123456789")] == '\0' && *out >= 1 && *out <= most;
}

static bool is_made_of(const char *text, const char *punctuation)
{
    for (const char *c = text; *c != '\0'; c++)
        if (!ascii_is_letter(*c) && !ascii_is_digit(*c) && strchr(punctuation, *c) == NULL)
            return false;
    return text[0] != '\0';
}

/* Split HOST, HOST:PORT or [IPV6]:PORT. False: it is none of these. */
static bool split_authority(struct arena *a, slice text, const char **host, unsigned long *port)
{
    char *copy = arena_cstr(a, text);
    bool  is_ipv6 = copy[0] == '[';
    char *end = is_ipv6 ? strchr(copy, ']') : copy + strcspn(copy, ":");

    if (end == NULL)
        return false;
    if (is_ipv6)
        *end++ = '\0';
    if (*end != '\0' && (*end != ':' || !parse_positive(end + 1, UINT16_MAX, port)))
        return false;
    *end = '\0';
    *host = copy + is_ipv6;
    return is_made_of(*host, is_ipv6 ? ":." : ".-_");
}

/* ---- ldap ---- */

/* The options that struct ldap_options does not keep as they are written. */
struct ldap_words {
    const char *servers, *port, *scheme, *tls, *attribute, *url;
};

/* RFC 4516: ldap[s]://HOST:PORT/BASE?ATTRIBUTE?SCOPE?FILTER replaces six other options. */
static status expand_url(struct arena *a, int line, struct ldap_words *w, struct env_ldap_search *s)
{
    LDAPURLDesc *u = NULL;
    bool         is_valid;

    if (w->servers != NULL || w->port != NULL || w->scheme != NULL || w->attribute != NULL ||
        s->base != NULL || s->filter != NULL)
        return words_error(line, "ldapurl cannot be combined with the options that it replaces");
    is_valid = ldap_url_parse(w->url, &u) == LDAP_URL_SUCCESS && u->lud_host != NULL &&
               u->lud_exts == NULL;
    if (is_valid) {
        w->scheme = arena_strdup(a, u->lud_scheme);
        w->servers = arena_printf(a, strchr(u->lud_host, ':') != NULL ? "[%s]" : "%s", u->lud_host);
        w->port = arena_printf(a, "%d", u->lud_port);
        w->attribute = u->lud_attrs != NULL ? arena_strdup(a, u->lud_attrs[0]) : NULL;
        s->base = u->lud_dn != NULL && u->lud_dn[0] != '\0' ? arena_strdup(a, u->lud_dn) : NULL;
        s->filter = arena_strdup(a, u->lud_filter);
        s->scope = u->lud_scope;
    }
    ldap_free_urldesc(u);
    if (!is_valid)
        return words_error(line, "invalid ldapurl, expected "
                                 "ldap[s]://HOST[:PORT]/BASEDN[?ATTRIBUTE[?SCOPE[?FILTER]]]");
    return STATUS_OK;
}

static status add_server(struct arena *a, int line, slice server, bool is_ldaps, unsigned long port,
                         struct ldap_options *o)
{
    const char *host;

    if (!split_authority(a, server, &host, &port))
        return words_error(line, "invalid LDAP server, expected HOST, HOST:PORT or [IPV6]:PORT");
    if (!is_ldaps && !o->starts_tls && !host_is_loopback(host))
        return status_hint(words_error(line, "passwords would reach the LDAP server unencrypted"),
                           "Add ldaptls=1, or use ldaps.");
    if (o->url_count == LDAP_SERVERS_MAX)
        return words_error(line, "ldapserver has too many hosts, maximum is %d", LDAP_SERVERS_MAX);
    o->urls[o->url_count++] =
        arena_printf(a, server.data[0] == '[' ? "%s://[%s]:%lu" : "%s://%s:%lu",
                     is_ldaps ? "ldaps" : "ldap", host, port);
    return STATUS_OK;
}

static status settle_servers(struct arena *a, int line, const struct ldap_words *w,
                             struct ldap_options *o)
{
    bool          is_ldaps = w->scheme != NULL && strcmp(w->scheme, "ldaps") == 0;
    unsigned long port = is_ldaps ? LDAPS_PORT : LDAP_PORT;
    slice         rest = slice_cstr(w->servers != NULL ? w->servers : ""), server;

    o->starts_tls = w->tls != NULL && strcmp(w->tls, "1") == 0;
    if (w->scheme != NULL && !is_ldaps && strcmp(w->scheme, "ldap") != 0)
        return words_error(line, "invalid LDAP scheme, expected ldap or ldaps");
    if (w->tls != NULL && !o->starts_tls && strcmp(w->tls, "0") != 0)
        return words_error(line, "invalid ldaptls, expected 0 or 1");
    if (is_ldaps && o->starts_tls)
        return words_error(line, "ldaptls=1 cannot be combined with ldaps");
    if (!parse_positive(w->port, UINT16_MAX, &port))
        return words_error(line, "invalid LDAP port, expected 1 to %d", UINT16_MAX);
    while (rest.size > 0) {
        words_take_until(&rest, ' ', &server);
        if (server.size > 0)
            TRY_RETURN(add_server(a, line, server, is_ldaps, port, o));
    }
    return o->url_count > 0 ? STATUS_OK
                            : words_error(line, "the method ldap needs ldapserver or ldapurl");
}

static status settle_search(struct arena *a, int line, const char *attribute,
                            struct env_ldap_search *s)
{
    if (s->base == NULL)
        return words_error(line, "the method ldap needs ldapbasedn, ldapprefix or ldapsuffix");
    if ((s->bind_dn != NULL || s->bind_password != NULL) &&
        (s->bind_dn == NULL || s->bind_password == NULL || s->bind_password[0] == '\0'))
        return words_error(line, "ldapbinddn and a non-empty ldapbindpasswd need each other");
    if (attribute != NULL && s->filter != NULL)
        return words_error(line, "a search attribute cannot be combined with a search filter");
    if (attribute != NULL && !is_made_of(attribute, "-.;"))
        return words_error(line, "invalid search attribute, expected a name such as uid");
    if (s->filter == NULL)
        s->filter = arena_printf(a, "(%s=" LDAP_USER_PLACEHOLDER ")",
                                 attribute != NULL ? attribute : "uid");
    if (strstr(s->filter, LDAP_USER_PLACEHOLDER) == NULL) /* one password would open all roles */
        return words_error(line, "the search filter must contain " LDAP_USER_PLACEHOLDER);
    return STATUS_OK;
}

status provider_parse_ldap(struct arena *a, int line, const struct word_list *options,
                           struct provider *out)
{
    struct ldap_options         *o = &out->ldap;
    struct env_ldap_search      *s = &o->search;
    struct ldap_words            w = {0};
    const struct provider_option known[] = {
        {"ldapserver", &w.servers},
        {"ldapport", &w.port},
        {"ldapscheme", &w.scheme},
        {"ldaptls", &w.tls},
        {"ldapprefix", &o->prefix},
        {"ldapsuffix", &o->suffix},
        {"ldapbasedn", &s->base},
        {"ldapbinddn", &s->bind_dn},
        {"ldapbindpasswd", &s->bind_password},
        {"ldapsearchattribute", &w.attribute},
        {"ldapsearchfilter", &s->filter},
        {"ldapurl", &w.url},
        {"cafile", &o->ca_file},
    };

    *out = (struct provider){.ldap.search.scope = LDAP_SCOPE_SUBTREE};
    TRY_RETURN(assign_options(line, options, known, ARRAY_LEN(known)));
    out->id = id_of_options(known, ARRAY_LEN(known));
    if (w.url != NULL)
        TRY_RETURN(expand_url(a, line, &w, s));
    TRY_RETURN(settle_servers(a, line, &w, o));
    if (o->prefix == NULL && o->suffix == NULL)
        return settle_search(a, line, w.attribute, s);
    if (s->base != NULL || s->bind_dn != NULL || s->bind_password != NULL || s->filter != NULL ||
        w.attribute != NULL)
        return words_error(line, "ldapprefix and ldapsuffix cannot be combined with a search");
    o->prefix = o->prefix != NULL ? o->prefix : "";
    o->suffix = o->suffix != NULL ? o->suffix : "";
    return STATUS_OK;
}

/* ---- oauth ---- */

#define URL_PATH_PUNCTUATION "-._~:/[]@!$&'()*+,;=%"

enum url_safety provider_url_safety(struct arena *a, const char *url)
{
    bool        is_https = slice_starts_with(slice_cstr(url), SLICE_LIT("https://"));
    const char *authority, *host;

    if (!is_made_of(url, URL_PATH_PUNCTUATION "?") ||
        (!is_https && !slice_starts_with(slice_cstr(url), SLICE_LIT("http://"))))
        return URL_UNSAFE;
    authority = strchr(url, '/') + 2;
    if (!split_authority(a, slice_make(authority, strcspn(authority, "/")), &host,
                         &(unsigned long){0}))
        return URL_UNSAFE;
    return is_https ? URL_HTTPS : host_is_loopback(host) ? URL_LOOPBACK : URL_UNSAFE;
}

static status check_issuer(struct arena *a, int line, const char *issuer)
{
    if (provider_url_safety(a, issuer) == URL_UNSAFE || strchr(issuer, '?') != NULL)
        return words_error(line, "invalid issuer, expected https://HOST[:PORT][/PATH], or "
                                 "http:// on loopback");
    if (strstr(issuer, "/.well-known/") != NULL)
        return words_error(line, "the issuer must be the claim iss of its tokens, not the URL of "
                                 "a discovery document");
    return STATUS_OK;
}

status provider_parse_oauth(struct arena *a, int line, const struct word_list *options,
                            struct provider *out)
{
    enum { NOT_IN_ID = 2 }; /* the last options do not affect which tokens are valid */
    struct oauth_options        *o = &out->oauth;
    const char                  *exchange = NULL, *key_age = NULL;
    unsigned long                key_age_s = OAUTH_KEY_AGE_S;
    const struct provider_option known[] = {
        {"issuer", &o->issuer},   {"audience", &o->audience}, {"scope", &o->scope},
        {"userclaim", &o->claim}, {"cafile", &o->ca_file},    {"keyage", &key_age},
        {"exchange", &exchange},
    };

    *out = (struct provider){0};
    TRY_RETURN(assign_options(line, options, known, ARRAY_LEN(known)));
    if (o->issuer == NULL || o->audience == NULL || o->audience[0] == '\0')
        return words_error(line, "the method oauth needs issuer and audience");
    TRY_RETURN(check_issuer(a, line, o->issuer));
    o->scope = o->scope != NULL ? o->scope : "";
    o->claim = o->claim != NULL ? o->claim : "sub";
    o->is_password = exchange != NULL && strcmp(exchange, "password") == 0;
    if (o->scope[0] != '\0' && !is_made_of(o->scope, URL_PATH_PUNCTUATION " #<>?^`{|}"))
        return words_error(line, "invalid scope, expected ASCII names with spaces between them");
    if (exchange != NULL && !o->is_password && strcmp(exchange, "oauthbearer") != 0)
        return words_error(line, "invalid exchange, expected oauthbearer or password");
    if (!parse_positive(key_age, OAUTH_KEY_AGE_S_MAX, &key_age_s))
        return words_error(line, "invalid keyage, expected 1 to %d seconds", OAUTH_KEY_AGE_S_MAX);
    o->key_age_us = key_age_s * UINT64_C(1000000);
    out->id = id_of_options(known, ARRAY_LEN(known) - NOT_IN_ID);
    return STATUS_OK;
}
