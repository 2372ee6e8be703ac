/* The options of ldap and oauth, LDAP names, tokens and OAUTHBEARER messages. */
#include <cjose/base64.h>
#include <cjose/jws.h>
#include <jansson.h>
#include <stdlib.h>

#include "auth/directory.h"
#include "auth/jwt.h"
#include "auth/oauthbearer.h"
#include "auth/rules.h"
#include "tests/common/test.h"

/* ---- rules ---- */

#define LDAP  "ldap ldapserver=localhost "
#define OAUTH "oauth issuer=https://id.example audience=db "

static const struct provider *provider_of(struct arena *a, const char *method)
{
    struct auth_rules rules;

    assert_st_ok(rules_parse(a, arena_printf(a, "host all all all %s", method), &rules));
    return &rules.rules[0].provider;
}

static void ldap_servers(void **state)
{
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
    const struct ldap_options  *o =
        &provider_of(a, "ldap ldapserver=\"a.example [::1]:7\" ldaptls=1 ldapbasedn=o=x")->ldap;

    (void)state;
    assert_int_equal(o->url_count, 2);
    assert_string_equal(o->urls[0], "ldap://a.example:389");
    assert_string_equal(o->urls[1], "ldap://[::1]:7");
    assert_string_equal(o->search.filter, "(uid=$username)");
    o = &provider_of(a, "ldap ldapurl=ldaps://a.example/o=x%20y?mail?sub")->ldap;
    assert_string_equal(o->urls[0], "ldaps://a.example:636");
    assert_string_equal(o->search.base, "o=x y");
    assert_string_equal(o->search.filter, "(mail=$username)");
}

static void wrong_options(void **state)
{
    static const char *const methods[] = {
        "ldap ldapprefix=a",
        "ldap ldapserver=a.example ldapprefix=a",
        "ldap ldapserver=\"localhost a.example\" ldapprefix=a",
        "ldap ldapserver=localhost/a ldapprefix=a",
        "ldap ldapurl=ldap://a.example/o=x",
        "ldap ldapurl=ldapi://localhost/o=x",
        "ldap ldapurl=ldaps:///o=x",
        "ldap ldapurl=ldaps://a:hidden@a.example/o=x",
        "ldap ldapurl=ldaps://a.example/o=x????x-bindpw=hidden",
        LDAP,
        LDAP "ldapurl=ldaps://a.example/o=x",
        LDAP "ldapprefix=a ldapprefix=b",
        LDAP "ldapprefix=a ldapport=65536",
        LDAP "ldapprefix=a ldaptls=yes",
        LDAP "ldapprefix=a ldaptls=1 ldapscheme=ldaps",
        LDAP "ldapprefix=a ldapbasedn=o=x",
        LDAP "ldapprefix=a map=m",
        LDAP "ldapprefix=a clientcert=verify-ca",
        LDAP "ldapbasedn=o=x ldapsearchfilter=(uid=ann)",
        LDAP "ldapbasedn=o=x ldapsearchattribute=a)(b",
        LDAP "ldapbasedn=o=x ldapbinddn=cn=a ldapbindpasswd=",
        LDAP "ldapbasedn=o=x ldapbinddn=cn=a ldapbindpasswd=a hidden",
        LDAP "ldapbasedn=o=x ldapbinddn=cn=a ldapbindpassword=hidden",
        LDAP "ldapbasedn=o=x ldapbinddn=cn=a ldapbindpasswd=********",
        "md5 ldapbindpasswd=hidden",
        "ldapbindpasswd=hidden",
        "oauth issuer=https://id.example",
        "oauth issuer=https://id.example audience=",
        "oauth audience=db",
        "oauth audience=db issuer=http://id.example",
        "oauth audience=db issuer=http://localhost@id.example",
        "oauth audience=db issuer=http://localhost:1@id.example",
        "oauth audience=db issuer=http://127.0.0.1.id.example",
        "oauth audience=db issuer=https://id.example/?a",
        "oauth audience=db issuer=https://id.example/.well-known/openid-configuration",
        OAUTH "scope=a\\b",
        OAUTH "keyage=0",
        OAUTH "exchange=plain",
        OAUTH "delegate_ident_mapping=1",
    };
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(methods); i++) {
        status st = rules_check_new(a, arena_printf(a, "\nhost all all all %s", methods[i]));

        if (st_ok(st) || strstr(status_message(st), "line 2") == NULL ||
            strstr(status_message(st), "hidden") != NULL)
            fail_msg("not refused with its line and without its secret: %s", methods[i]);
        st_clear(st);
    }
}

static void provider_ids(void **state)
{
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
    uint64_t                    id = provider_of(a, OAUTH)->id;

    (void)state;
    assert_true(id == provider_of(a, OAUTH "userclaim=sub exchange=password keyage=5")->id);
    assert_true(id != provider_of(a, OAUTH "scope=admin")->id);
    assert_true(id != provider_of(a, LDAP "ldapprefix=a")->id);
    assert_true(provider_of(a, "md5")->id == PROVIDER_CLUSTER);
}

static void hidden_secrets(void **state)
{
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);

    (void)state;
    assert_string_equal(rules_hide_secrets(a, RULES_DEFAULT), RULES_DEFAULT);
    assert_string_equal(rules_hide_secrets(a, "a ldapbindpasswd=\"x #,\"\"y\" b\n"
                                              "\"ldapbind\\\npasswd=x y\" c\n"
                                              "# it's \"odd\n"
                                              "#ldapbindpasswd=x d"),
                        "a " PROVIDER_SECRET_HIDDEN " b\n" PROVIDER_SECRET_HIDDEN " c\n"
                        "# it's \"odd\n#" PROVIDER_SECRET_HIDDEN " d");
}

static void escaped_names(void **state)
{
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
    const struct ldap_options   o = {
          .prefix = "uid=", .suffix = ",o=x", .search.filter = "(|(a=$username)(b=$username))"};

    (void)state;
    assert_string_equal(directory_dn(a, &o, " a b,ou=c+\\ "),
                        "uid=\\20a b\\2cou\\3dc\\2b\\5c\\20,o=x");
    assert_string_equal(directory_filter(a, &o, "*)(\\"),
                        "(|(a=\\2a\\29\\28\\5c)(b=\\2a\\29\\28\\5c))");
    assert_string_equal(directory_filter(a, &o, "$username"), o.search.filter);
}

/* ---- tokens. JSON is written with single quotes. ---- */

#define NOW_US UINT64_C(1000000000)
#define FROM   "'iss':'https://id.example',"
#define ANN    FROM "'aud':'db','sub':'ann',"
#define CLAIMS "{" ANN "'exp':1001}"

static char *json_of(struct arena *a, const char *text)
{
    char *copy = arena_strdup(a, text);

    for (char *c = copy; (c = strchr(c, '\'')) != NULL;)
        *c = '"';
    return copy;
}

static const char *encoded(struct arena *a, const char *text)
{
    char       *bytes;
    size_t      size;
    const char *copy;

    assert_true(
        cjose_base64url_encode((uint8_t *)json_of(a, text), strlen(text), &bytes, &size, NULL));
    copy = arena_cstr(a, slice_make(bytes, size));
    free(bytes);
    return copy;
}

/* `why` is a part of the refusal; NULL: the status must be OK. */
static void expect_refusal(status st, const char *why, const char *input)
{
    if (why == NULL ? !st_ok(st)
                    : status_code(st) != ST_INVALID_PASSWORD || !strstr(status_message(st), why))
        fail_msg("%s: %s", input, st_ok(st) ? "accepted" : status_message(st));
    st_clear(st);
}

static status check_claims(struct arena *a, const char *header, const char *claims,
                           const char *options)
{
    const char *text = arena_printf(a, "%s.%s.AAAA", encoded(a, header), encoded(a, claims));
    struct jwt *token;
    struct jwt_identity identity;

    TRY_RETURN(jwt_parse(a, slice_cstr(text), &token));
    TRY_RETURN(jwt_check_claims(token, &provider_of(a, arena_printf(a, OAUTH "%s", options))->oauth,
                                NOW_US, &identity));
    assert_string_equal(identity.name, "ann");
    assert_true(identity.expires_us > NOW_US);
    return STATUS_OK;
}

static void claims(void **state)
{
    static const struct {
        const char *claims, *options, *why;
    } cases[] = {
        {CLAIMS, "scope=openid", NULL},
        {"{" ANN "'exp':1e300,'nbf':1060}", "", NULL},
        {"{" ANN "'exp':1000}", "", "has expired"},
        {"{" ANN "'exp':'1001'}", "", "no expiry"},
        {"{" ANN "'nbf':0}", "", "no expiry"},
        {"{" ANN "'exp':2000,'nbf':1061}", "", "not valid yet"},
        {"{'iss':'https://id.example/','aud':'db','sub':'ann','exp':1001}", "", "another issuer"},
        {"{" FROM "'aud':[1,'x','db'],'sub':'ann','exp':1001}", "", NULL},
        {"{" FROM "'aud':['dbx'],'sub':'ann','exp':1001}", "", "another audience"},
        {"{" FROM "'sub':'ann','exp':1001}", "", "another audience"},
        {"{" FROM "'aud':'db','sub':7,'exp':1001}", "", "names the user"},
        {"{" FROM "'aud':'db','sub':'ann\\u0000x','exp':1001}", "", "not a JWT"},
        {"{" ANN "'sub':'bob','exp':1001}", "", "not a JWT"},
        {"{" ANN "'exp':1001,'scope':'b x a'}", "scope=\"a b\"", NULL},
        {"{" ANN "'exp':1001,'scp':['a']}", "scope=a", NULL},
        {"{" ANN "'exp':1001,'scope':'a bb'}", "scope=\"a b\"", "lacks a scope"},
        {"{" ANN "'exp':1001,'email':'ann','email_verified':true}", "userclaim=email", NULL},
        {"{" ANN "'exp':1001,'email':'ann','email_verified':false}", "userclaim=email",
         "unverified"},
        {"[]", "", "not a JWT"},
    };
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        expect_refusal(check_claims(a, "{'alg':'RS256'}", cases[i].claims, cases[i].options),
                       cases[i].why, cases[i].claims);
}

static void headers(void **state)
{
    static const char *const    unsigned_headers[] = {"{'alg':'none'}", "{'alg':'HS256'}",
                                                      "{'alg':'rs256'}", "{'alg':1}", "{}"};
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(unsigned_headers); i++)
        expect_refusal(check_claims(a, unsigned_headers[i], CLAIMS, ""), "no RSA or ECDSA",
                       unsigned_headers[i]);
    expect_refusal(check_claims(a, "{'alg':'RS256','crit':['b64']}", CLAIMS, ""), "extension",
                   "crit");
}

/* Sign with `signer`, as the key "k". Verify with `published`, to which `members` are added. */
static status check_signature(const char *algorithm, const cjose_jwk_t *signer,
                              const cjose_jwk_t *published, const char *members)
{
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
    json_t                     *header = json_pack("{ssss}", "alg", algorithm, "kid", "k");
    cjose_jws_t *jws = cjose_jws_sign(signer, header, (const uint8_t *)"{}", 2, NULL);
    char        *key = cjose_jwk_to_json(published, false, NULL);
    json_t      *set =
        json_loads(arena_printf(a, "{\"keys\":[7,{%s,%s]}", json_of(a, members), key + 1), 0, NULL);
    const char *text;
    struct jwt *token;
    status      st;

    assert_non_null(set);
    assert_true(cjose_jws_export(jws, &text, NULL));
    assert_st_ok(jwt_parse(a, slice_cstr(text), &token));
    st = jwt_check_signature(token, set);
    json_decref(set);
    free(key);
    cjose_jws_release(jws);
    json_decref(header);
    return st;
}

static void signatures(void **state)
{
    cjose_jwk_t *rsa = cjose_jwk_create_RSA_random(2048, NULL, 0, NULL);
    cjose_jwk_t *weak = cjose_jwk_create_RSA_random(1024, NULL, 0, NULL);
    cjose_jwk_t *ec = cjose_jwk_create_EC_random(CJOSE_JWK_EC_P_256, NULL);
    cjose_jwk_t *other = cjose_jwk_create_EC_random(CJOSE_JWK_EC_P_256, NULL);
    const struct {
        const char        *algorithm;
        const cjose_jwk_t *signer, *published;
        const char        *members, *why;
    } cases[] = {
        {"RS256", rsa, rsa, "'kid':'k','use':'sig','alg':'RS256','key_ops':['verify']", NULL},
        {"PS384", rsa, rsa, "'kid':'k'", NULL},
        {"ES256", ec, ec, "'kid':'k'", NULL},
        {"ES256", other, ec, "'kid':'k'", "wrong signature"},
        {"RS256", weak, weak, "'kid':'k'", "too short"},
        {"RS256", rsa, rsa, "'kid':'old'", "current key"},
        {"RS256", rsa, ec, "'kid':'k'", "current key"},
        {"RS256", rsa, rsa, "'kid':'k','alg':'PS256'", "current key"},
        {"RS256", rsa, rsa, "'kid':'k','use':'enc'", "current key"},
        {"RS256", rsa, rsa, "'kid':'k','key_ops':['encrypt']", "current key"},
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        expect_refusal(check_signature(cases[i].algorithm, cases[i].signer, cases[i].published,
                                       cases[i].members),
                       cases[i].why, cases[i].members);
    cjose_jwk_release(rsa);
    cjose_jwk_release(weak);
    cjose_jwk_release(ec);
    cjose_jwk_release(other);
}

static void bearer_messages(void **state)
{
    static const char *const malformed[] = {"",
                                            "\1",
                                            "p=tls,,\1auth=\1\1",
                                            "n,a=ann,\1auth=\1\1",
                                            "n,,\1\1",
                                            "n,,\1auth=Bearer t\1",
                                            "n,,\1auth=\1\1x",
                                            "n,,\1auth=\1auth=\1\1",
                                            "n,,\1auth=Basic t\1\1",
                                            "n,,\1auth=Bearer \1\1",
                                            "n,,\1host\1auth=\1\1"};
    slice                    token;

    (void)state;
    assert_st_ok(oauthbearer_parse(SLICE_LIT("y,,\1host=h\1auth=bEARER  t=\1\1"), &token));
    assert_true(slice_eq_cstr(token, "t="));
    assert_st_ok(oauthbearer_parse(SLICE_LIT("n,,\1auth=\1\1"), &token));
    assert_int_equal(token.size, 0);
    for (size_t i = 0; i < ARRAY_LEN(malformed); i++)
        assert_st_code(oauthbearer_parse(slice_cstr(malformed[i]), &token), ST_PROTOCOL_VIOLATION);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("LDAP servers come from a list or from a URL", ldap_servers),
        T("unsafe or conflicting options are refused, without quoting a password", wrong_options),
        T("rules have the same provider only if they accept the same credentials", provider_ids),
        T("a listing hides each bind password, however it is quoted", hidden_secrets),
        T("no user name changes the structure of a DN or a filter", escaped_names),
        T("a token needs the rule's issuer, audience and scopes, and a future expiry", claims),
        T("a token without an asymmetric algorithm is refused before any key is used", headers),
        T("a signature counts only with a published key that fits its algorithm", signatures),
        T("an OAUTHBEARER message has one token, or none for discovery", bearer_messages),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
