/* Rules, name maps, stored passwords, SASL messages, tokens and key sets come from operators,
 * dumps, unauthenticated clients and identity providers. */
#include <jansson.h>

#include "auth/directory.h"
#include "auth/jwt.h"
#include "auth/name_map.h"
#include "auth/oauthbearer.h"
#include "auth/rules.h"
#include "auth/scram.h"
#include "base/assert.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* A peer that needs no name would get in under any. */
static status as_rules(struct arena *a, const char *text)
{
    static const char *const peers[] = {"[local]", "127.0.0.1", "::1", "192.0.2.1"};
    const char              *user = "a";
    struct auth_rules        rules;

    TRY_RETURN(rules_parse(a, text, &rules));
    for (size_t i = 0; i < 4 * ARRAY_LEN(peers); i++) {
        struct rule_query       q = {.peer = peers[i / 4],
                                     .has_tls = i % 2,
                                     .database = i % 4 < 2 ? "d" : NULL,
                                     .user = user,
                                     .groups = &user,
                                     .group_count = 1};
        const struct auth_rule *rule = rules_match(&rules, &q);

        ASSERT(!rules_trust_everybody(&rules, &q) || rule->method == AUTH_TRUST);
    }
    return STATUS_OK;
}

static status as_name_map(struct arena *a, const char *text)
{
    struct name_map map;

    TRY_RETURN(name_map_parse(a, text, &map));
    for (const struct name_mapping *m = map.mappings; m < map.mappings + map.count; m++)
        ASSERT(name_map_allows(&map, m) || m->name[0] == '/');
    return STATUS_OK;
}

/* Two messages, with a line end between them. No proof fits a mock verifier. */
static status as_exchange(struct arena *a, slice input, const char *mechanism)
{
    struct scram s = {.arena = a,
                      .verifier = verifier_mock(a, &(struct digest){0}, "a", NULL),
                      .binding = SLICE_LIT("hash"),
                      .server_nonce = "n"};
    const char  *answer;
    slice        first;

    words_take_until(&input, '\n', &first);
    TRY_RETURN(scram_begin(&s, mechanism, first, &answer));
    TRY_RETURN(scram_finish(&s, input, &answer));
    ASSERT(answer == NULL);
    return STATUS_OK;
}

/* A token and a key set, with a line end between them. */
static status as_token(struct arena *a, slice input)
{
    const struct oauth_options o = {.issuer = "i", .audience = "a", .scope = "s", .claim = "email"};
    struct jwt_identity        identity;
    struct jwt                *token;
    json_t                    *key_set;
    slice                      text;

    words_take_until(&input, '\n', &text);
    TRY_RETURN(jwt_parse(a, text, &token));
    key_set = json_loadb(input.data, input.size, 0, NULL);
    st_clear(jwt_check_signature(token, key_set));
    json_decref(key_set);
    TRY_RETURN(jwt_check_claims(token, &o, 1, &identity));
    ASSERT(identity.name[0] != '\0');
    return STATUS_OK;
}

static void as_ldap_user(struct arena *a, const char *text)
{
    const struct ldap_options o = {
        .prefix = "", .suffix = "", .search.filter = LDAP_USER_PLACEHOLDER};

    ASSERT(strpbrk(directory_dn(a, &o, text), ",+=") == NULL);
    ASSERT(strpbrk(directory_filter(a, &o, text), "()*") == NULL);
}

/* No bind password survives in a listing. */
static status as_listed_rules(struct arena *a, const char *text)
{
    struct auth_rules rules;

    TRY_RETURN(rules_parse(a, rules_hide_secrets(a, text), &rules));
    for (size_t i = 0; i < rules.count; i++) {
        const char *password = rules.rules[i].provider.ldap.search.bind_password;

        ASSERT(password == NULL || strcmp(password, PROVIDER_SECRET_MASK) == 0);
    }
    return STATUS_OK;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
    slice                       input = slice_make(data, size);
    const char                 *text = arena_cstr(a, input);
    struct verifier             v;

    st_clear(as_rules(a, text));
    st_clear(as_name_map(a, text));
    st_clear(as_exchange(a, input, SCRAM_PLAIN));
    st_clear(as_exchange(a, input, SCRAM_PLUS));
    st_clear(as_listed_rules(a, text));
    st_clear(as_token(a, input));
    st_clear(oauthbearer_parse(input, &(slice){0}));
    (void)provider_url_safety(a, text);
    as_ldap_user(a, text);
    if (verifier_parse(a, text, &v))
        ASSERT(strstr(text, base64_text(a, v.salt)) != NULL);
    return 0;
}
