#include "auth/rules.h"

#include <stdlib.h>

#include "base/search.h"

static const char *const method_names[] = {
#define X(name, word) word,
    AUTH_METHODS(X)
#undef X
};

const char *auth_method_name(enum auth_method method)
{
    return method_names[method];
}

#define STORED_DEFAULT RULES_WITH_LOOPBACK("trust")

const char *rules_to_stored(const char *text)
{
    if (strcmp(text, RULES_DEFAULT) == 0)
        return STORED_DEFAULT;
    return strcmp(text, STORED_DEFAULT) == 0 ? STORED_DEFAULT "\n" : text;
}

const char *rules_from_stored(const char *stored)
{
    return strcmp(stored, STORED_DEFAULT) == 0 ? RULES_DEFAULT : stored;
}

/* ---- parsing: each step takes its fields off the front of the line ---- */

static const char *without_secret(const char *word)
{
    return strstr(word, PROVIDER_SECRET_OPTION) != NULL ? PROVIDER_SECRET_HIDDEN : word;
}

static status take_list(struct word_line *l, const char *what, struct word_list *out)
{
    if (l->count == 0)
        return words_error(l->number, "the %s is missing", what);
    *out = *l->fields++;
    l->count--;
    return STATUS_OK;
}

static status take_word(struct word_line *l, const char *what, const char **out)
{
    struct word_list field = {0};

    *out = "";
    TRY_RETURN(take_list(l, what, &field));
    if (field.count != 1)
        return words_error(l->number, "the %s must be one word, not a list", what);
    *out = field.words[0].text;
    return STATUS_OK;
}

static status take_type(struct word_line *l, struct auth_rule *r)
{
    static const struct {
        const char *word;
        unsigned    transports;
    } types[] = {
        {"local", TRANSPORT_SOCKET}, {"host", TRANSPORT_PLAIN | TRANSPORT_TLS},
        {"hostssl", TRANSPORT_TLS},  {"hostnossl", TRANSPORT_PLAIN},
        {"hostgssenc", 0},           {"hostnogssenc", TRANSPORT_PLAIN | TRANSPORT_TLS},
    };

    TRY_RETURN(take_word(l, "connection type", &r->type));
    for (size_t i = 0; i < ARRAY_LEN(types); i++) {
        if (strcmp(types[i].word, r->type) == 0) {
            r->transports = types[i].transports;
            return STATUS_OK;
        }
    }
    return words_error(l->number,
                       "invalid connection type \"%s\", expected local, host, hostssl or hostnossl",
                       r->type);
}

static status set_prefix(struct auth_rule *r, const char *text)
{
    size_t        digits = strspn(text, "0123456789");
    unsigned long bits = strtoul(text, NULL, 10);

    if (digits == 0 || text[digits] != '\0' || bits > 8ul * r->address.size)
        return words_error(r->line, "invalid prefix length \"%s\", expected 0 to %d", text,
                           8 * r->address.size);
    r->mask.size = r->address.size;
    for (unsigned i = 0; i < bits; i++)
        r->mask.bytes[i / 8] |= (uint8_t)(0x80 >> i % 8);
    return STATUS_OK;
}

static status take_address(struct arena *a, struct word_line *l, struct auth_rule *r)
{
    const char *text;
    size_t      size;

    TRY_RETURN(take_word(l, "address", &text));
    if (strcmp(text, "all") == 0)
        return STATUS_OK;
    size = strcspn(text, "/");
    if (!ip_parse(arena_cstr(a, slice_make(text, size)), &r->address))
        return status_hint(status_new(ST_FEATURE_NOT_SUPPORTED,
                                      "line %d: the address \"%s\" is not supported", l->number,
                                      text),
                           "Use \"all\" or a numeric network, such as 10.0.0.0/8.");
    if (text[size] == '/')
        return set_prefix(r, text + size + 1);
    TRY_RETURN(take_word(l, "network mask", &text));
    if (!ip_parse(text, &r->mask) || r->mask.size != r->address.size)
        return words_error(l->number,
                           "invalid network mask \"%s\", expected ADDRESS/LENGTH or ADDRESS MASK",
                           text);
    return STATUS_OK;
}

static status take_method(struct word_line *l, struct auth_rule *r)
{
    const char *text;

    TRY_RETURN(take_word(l, "authentication method", &text));
    for (size_t i = 0; i < ARRAY_LEN(method_names); i++) {
        if (strcmp(method_names[i], text) == 0) {
            r->method = (enum auth_method)i;
            return STATUS_OK;
        }
    }
#define X(name, word) " " word
    return status_hint(status_new(ST_FEATURE_NOT_SUPPORTED,
                                  "line %d: the authentication method \"%s\" is not supported",
                                  l->number, without_secret(text)),
                       "The methods are:" AUTH_METHODS(X) ".");
#undef X
}

static status take_option(struct word_line *l, struct auth_rule *r, struct word_list *of_provider)
{
    const char *text, *shown;

    TRY_RETURN(take_word(l, "option", &text));
    shown = without_secret(text);
    r->options.words[r->options.count++].text = shown;
    if (strncmp(text, "map=", 4) == 0 && text[4] != '\0')
        r->map = text + 4;
    else if (strcmp(text, "clientcert=verify-ca") == 0)
        r->client_cert = CLIENT_CERT_VERIFY_CA;
    else if (strcmp(text, "clientcert=verify-full") == 0)
        r->client_cert = CLIENT_CERT_VERIFY_FULL;
    else if (strcmp(text, "clientname=DN") == 0)
        r->uses_subject = true;
    else if (strcmp(text, "clientname=CN") == 0)
        r->uses_subject = false;
    else if (auth_method_has_provider(r->method))
        of_provider->words[of_provider->count++].text = text;
    else
        return words_error(l->number,
                           "invalid option \"%s\", expected map=NAME, "
                           "clientcert=verify-ca|verify-full or clientname=CN|DN",
                           shown);
    return STATUS_OK;
}

static status settle_certificate(struct auth_rule *r)
{
    bool checks_name = r->method == AUTH_CERT || r->method == AUTH_CERT_OR_SCRAM ||
                       r->client_cert == CLIENT_CERT_VERIFY_FULL;
    bool has_options = auth_method_has_provider(r->method) ? r->client_cert != CLIENT_CERT_OPTIONAL
                                                           : r->options.count > 0;

    if ((checks_name || has_options) && r->transports != TRANSPORT_TLS)
        return words_error(r->line,
                           "certificates and their options need the connection type hostssl");
    if (r->uses_subject && !checks_name)
        return words_error(r->line,
                           "clientname needs cert, cert-or-scram or clientcert=verify-full");
    if (r->map != NULL && !checks_name && r->method != AUTH_OAUTH)
        return words_error(r->line,
                           "map needs oauth, cert, cert-or-scram or clientcert=verify-full");
    if (r->method != AUTH_CERT)
        return STATUS_OK;
    if (r->client_cert == CLIENT_CERT_VERIFY_CA)
        return words_error(r->line, "the method cert always means clientcert=verify-full");
    r->client_cert = CLIENT_CERT_VERIFY_FULL;
    return STATUS_OK;
}

static status parse_rule(struct arena *a, struct word_line *l, struct auth_rule *r)
{
    struct word_list of_provider = {0};

    r->line = l->number;
    TRY_RETURN(take_type(l, r));
    TRY_RETURN(take_list(l, "database", &r->databases));
    TRY_RETURN(take_list(l, "user", &r->users));
    if (r->transports != TRANSPORT_SOCKET)
        TRY_RETURN(take_address(a, l, r));
    TRY_RETURN(take_method(l, r));
    r->options.words = ARENA_ARRAY(a, struct word, l->count);
    of_provider.words = ARENA_ARRAY(a, struct word, l->count);
    while (l->count > 0)
        TRY_RETURN(take_option(l, r, &of_provider));
    if (r->method == AUTH_LDAP)
        TRY_RETURN(provider_parse_ldap(a, r->line, &of_provider, &r->provider));
    if (r->method == AUTH_OAUTH)
        TRY_RETURN(provider_parse_oauth(a, r->line, &of_provider, &r->provider));
    return settle_certificate(r);
}

status rules_parse(struct arena *a, const char *text, struct auth_rules *out)
{
    struct word_line *lines;

    TRY_RETURN(words_split(a, text, &lines, &out->count));
    if (out->count == 0)
        return status_new(ST_INVALID_PARAMETER_VALUE, "there is no rule, so nobody could log in");
    out->rules = ARENA_ARRAY(a, struct auth_rule, out->count);
    for (size_t i = 0; i < out->count; i++)
        TRY_RETURN(parse_rule(a, &lines[i], &out->rules[i]));
    return STATUS_OK;
}

static status refuse_patterns(const struct auth_rule *r, const struct word_list *names)
{
    for (size_t i = 0; i < names->count; i++)
        if (names->words[i].text[0] == '/')
            return status_hint(
                status_new(ST_FEATURE_NOT_SUPPORTED,
                           "line %d: regular expressions (\"%s\") are not supported", r->line,
                           names->words[i].text),
                "List the names, or make the roles members of a group and write +GROUP.");
    return STATUS_OK;
}

/* An operator who edits the listed text would otherwise store the mask as the password. */
static status refuse_mask(const struct auth_rule *r)
{
    const char *password = r->provider.ldap.search.bind_password;

    if (password == NULL || strcmp(password, PROVIDER_SECRET_MASK) != 0)
        return STATUS_OK;
    return status_hint(words_error(r->line, "ldapbindpasswd is the mask that listings show"),
                       "Write the password itself.");
}

status rules_check_new(struct arena *a, const char *text)
{
    struct auth_rules all;

    TRY_RETURN(rules_parse(a, text, &all));
    for (const struct auth_rule *r = all.rules; r < all.rules + all.count; r++) {
        TRY_RETURN(refuse_patterns(r, &r->databases));
        TRY_RETURN(refuse_patterns(r, &r->users));
        TRY_RETURN(refuse_mask(r));
    }
    return STATUS_OK;
}

const char *rules_hide_secrets(struct arena *a, const char *text)
{
    return words_mask(a, text, PROVIDER_SECRET_OPTION, PROVIDER_SECRET_HIDDEN);
}

/* ---- matching ---- */

static bool matches_peer(const struct auth_rule *r, const char *peer, bool has_tls)
{
    enum transport    transport = peer_is_socket(peer) ? TRANSPORT_SOCKET
                                  : has_tls            ? TRANSPORT_TLS
                                                       : TRANSPORT_PLAIN;
    struct ip_address ip;

    if ((r->transports & transport) == 0)
        return false;
    if (r->address.size == 0)
        return true;
    if (!ip_parse(peer, &ip) || ip.size != r->address.size)
        return false;
    for (size_t i = 0; i < ip.size; i++)
        if (((ip.bytes[i] ^ r->address.bytes[i]) & r->mask.bytes[i]) != 0)
            return false;
    return true;
}

static bool is_member(const struct rule_query *q, const char *role)
{
    return cstrs_contain(q->groups, q->group_count, role);
}

static bool names_database(const struct word *w, const struct rule_query *q)
{
    if (q->database == NULL || word_is_key(w, "replication"))
        return false;
    if (word_is_key(w, "sameuser"))
        return strcmp(q->database, q->user) == 0;
    if (word_is_key(w, "samerole") || word_is_key(w, "samegroup"))
        return is_member(q, q->database);
    return strcmp(w->text, q->database) == 0;
}

static bool names_user(const struct word *w, const struct rule_query *q)
{
    return !w->is_quoted && w->text[0] == '+' ? is_member(q, w->text + 1)
                                              : strcmp(w->text, q->user) == 0;
}

static bool has_all(const struct word_list *list)
{
    for (size_t i = 0; i < list->count; i++)
        if (word_is_key(&list->words[i], "all"))
            return true;
    return false;
}

static bool matches(const struct word_list *list,
                    bool (*names)(const struct word *, const struct rule_query *),
                    const struct rule_query *q)
{
    for (size_t i = 0; i < list->count; i++)
        if (names(&list->words[i], q))
            return true;
    return has_all(list);
}

const struct auth_rule *rules_match(const struct auth_rules *r, const struct rule_query *q)
{
    for (const struct auth_rule *x = r->rules; x < r->rules + r->count; x++)
        if (matches_peer(x, q->peer, q->has_tls) && matches(&x->databases, names_database, q) &&
            matches(&x->users, names_user, q))
            return x;
    return NULL;
}

enum trust rules_trust_everybody(const struct auth_rules *r, const struct rule_query *q)
{
    enum trust trust = TRUST_ALWAYS;

    for (const struct auth_rule *x = r->rules; x < r->rules + r->count; x++) {
        if (!matches_peer(x, q->peer, q->has_tls) ||
            (q->database == NULL && !has_all(&x->databases)))
            continue;
        if ((x->method != AUTH_TRUST && x->method != AUTH_TRUST_OR_PASSWORD) ||
            x->client_cert != CLIENT_CERT_OPTIONAL)
            return TRUST_NONE;
        if (x->method == AUTH_TRUST_OR_PASSWORD)
            trust = TRUST_WITHOUT_PASSWORDS;
        if (has_all(&x->users) && has_all(&x->databases))
            return trust;
    }
    return TRUST_NONE;
}

bool rules_use_method(const struct auth_rules *r, enum auth_method method)
{
    for (size_t i = 0; i < r->count; i++)
        if (r->rules[i].method == method)
            return true;
    return false;
}

const char *rules_withdrawn_trust(struct arena *a, const struct auth_rule *rule,
                                  const struct auth_rules *before, const struct auth_rules *after)
{
    struct ip_address host = rule->address;
    struct rule_query q = {.peer = "127.0.0.1"};

    if (host.size > 0) {
        host.bytes[host.size - 1] |= (uint8_t)(1 & ~rule->mask.bytes[host.size - 1]);
        q.peer = ip_text(a, &host);
    }
    for (int tls = 0; tls < 2; tls++) {
        q.has_tls = tls == 1;
        if (rules_trust_everybody(before, &q) != TRUST_NONE &&
            rules_trust_everybody(after, &q) == TRUST_NONE)
            return q.peer;
    }
    return NULL;
}
