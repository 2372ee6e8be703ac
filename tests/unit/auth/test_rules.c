/* The languages of pg_hba.conf and pg_ident.conf. */
#include "auth/name_map.h"
#include "auth/rules.h"
#include "tests/common/test.h"

/* The line that decides; 0: none. */
static int line_for(const char *text, struct rule_query q)
{
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
    const char *const           groups[] = {q.user, "staff"};
    struct auth_rules           rules;
    const struct auth_rule     *rule;

    assert_st_ok(rules_parse(a, text, &rules));
    q.groups = groups;
    q.group_count = strcmp(q.user, "bob") == 0 ? 2 : 1;
    rule = rules_match(&rules, &q);
    return rule != NULL ? rule->line : 0;
}

#define FROM(peer_, tls, user_, database_)                                                         \
    (struct rule_query)                                                                            \
    {                                                                                              \
        .peer = peer_, .has_tls = tls, .user = user_, .database = database_                        \
    }

static void defaults(void **state)
{
    (void)state;
    assert_int_equal(line_for(RULES_DEFAULT, FROM("[local]", false, "a", "d")), 1);
    assert_int_equal(line_for(RULES_DEFAULT, FROM("::ffff:127.0.0.1", false, "a", "d")), 2);
    assert_int_equal(line_for(RULES_DEFAULT, FROM("::1", false, "a", "d")), 3);
    assert_int_equal(line_for(RULES_DEFAULT, FROM("192.0.2.1", true, "a", "d")), 4);
    assert_int_equal(line_for(RULES_DEFAULT, FROM("192.0.2.1", false, "a", "d")), 0);
    assert_int_equal(line_for(RULES_DEFAULT, FROM("7f00::1", false, "a", "d")), 0);
}

static void matching(void **state)
{
    const char *text = "hostnossl all      \"all\"   all                     reject # a name\n"
                       "host      sameuser all       192.0.2.0/25            trust\n"
                       "host      d,\\\n e  +staff    192.0.2.0 255.255.255.0 md5\n"
                       "host      samerole all       2001:db8::/33           password\n"
                       "host      all      \"+staff\" all                     trust";

    (void)state;
    assert_int_equal(line_for(text, FROM("192.0.2.1", false, "all", "all")), 1);
    assert_int_equal(line_for(text, FROM("192.0.2.127", false, "a", "a")), 2);
    assert_int_equal(line_for(text, FROM("192.0.2.128", false, "a", "a")), 0);
    assert_int_equal(line_for(text, FROM("192.0.2.128", true, "bob", "e")), 3);
    assert_int_equal(line_for(text, FROM("192.0.2.1", true, "bob", NULL)), 0);
    assert_int_equal(line_for(text, FROM("2001:db8:7fff::1", true, "bob", "staff")), 5);
    assert_int_equal(line_for(text, FROM("2001:db8:8000::1", true, "bob", "staff")), 0);
    assert_int_equal(line_for(text, FROM("198.51.100.1", true, "+staff", "d")), 6);
}

static enum trust trusts_loopback(const char *text, const char *database)
{
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
    struct auth_rules           rules;

    assert_st_ok(rules_parse(a, text, &rules));
    return rules_trust_everybody(&rules, &FROM("127.0.0.1", true, NULL, database));
}

static void everybody(void **state)
{
    (void)state;
    assert_int_equal(trusts_loopback(RULES_DEFAULT, NULL), TRUST_WITHOUT_PASSWORDS);
    assert_int_equal(trusts_loopback(RULES_DEFAULT, "d"), TRUST_WITHOUT_PASSWORDS);
    assert_int_equal(
        trusts_loopback("host all a all trust-or-password\nhost all all all trust", NULL),
        TRUST_WITHOUT_PASSWORDS);
    assert_int_equal(trusts_loopback("host all all all trust", NULL), TRUST_ALWAYS);
    assert_int_equal(trusts_loopback(rules_to_stored(RULES_DEFAULT), NULL), TRUST_ALWAYS);
    assert_string_equal(rules_from_stored(rules_to_stored(RULES_DEFAULT)), RULES_DEFAULT);
    assert_false(trusts_loopback("host all a all trust", NULL));
    assert_false(trusts_loopback("host d all all trust", NULL));
    assert_false(trusts_loopback("host d all all trust", "e"));
    assert_false(trusts_loopback("hostssl all all all trust clientcert=verify-ca", NULL));
    assert_false(trusts_loopback("host all postgres all md5\nhost all all all trust", NULL));
    assert_true(trusts_loopback("host d all all reject\nhost all all all trust", NULL));
    assert_false(trusts_loopback("host d all all reject\nhost all all all trust", "d"));
}

static void wrong_rules(void **state)
{
    static const char *const lines[] = {
        "remote all all all trust",
        "host all all all",
        "host all all 10.0.0.0/33 trust",
        "host all all 10.0.0.0/ trust",
        "host all all 10.0.0.0 ffff:: trust",
        "host all all db.example trust",
        "host all @admins all trust",
        "host all \"a all trust",
        "host all \"\" all trust",
        "host all all all trust,md5",
        "host all all all ident",
        "host all all all cert",
        "hostssl all all all cert clientcert=verify-ca",
        "hostssl all all all md5 map=m",
        "hostssl all all all md5 clientcert=1",
        "host all a,",
    };
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
    struct auth_rules           rules;

    (void)state;
    assert_st_code(rules_parse(a, "# nothing\n", &rules), ST_INVALID_PARAMETER_VALUE);
    for (size_t i = 0; i < ARRAY_LEN(lines); i++) {
        status st = rules_parse(a, arena_printf(a, "local all all trust\n%s", lines[i]), &rules);

        if (st_ok(st) || strstr(status_message(st), "line 2") == NULL)
            fail_msg("not refused with its line: %s", lines[i]);
        st_clear(st);
    }
}

#define ALLOWS(map_, name_, role_)                                                                 \
    name_map_allows(&m, &(struct name_mapping){.map = map_, .name = name_, .role = role_})

static void name_maps(void **state)
{
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
    struct name_map             m;

    (void)state;
    assert_st_ok(
        name_map_parse(a, "m \"Ann Lee\" ann\nm /^(.*)@x\\.org$ app_\\1\nn /^(a+)+$ a", &m));
    assert_true(ALLOWS("m", "Ann Lee", "ann"));
    assert_false(ALLOWS("n", "Ann Lee", "ann"));
    assert_true(ALLOWS("m", "bob@x.org", "app_bob"));
    assert_false(ALLOWS("m", "bob@x.org", "bob"));
    assert_false(ALLOWS("m", "bob@x.org\n", "app_bob"));
    assert_false(
        ALLOWS("n", "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaab", "a"));
    assert_st_code(name_map_parse(a, "m /( a", &m), ST_INVALID_PARAMETER_VALUE);
    assert_st_code(name_map_parse(a, "m /a \\1", &m), ST_INVALID_PARAMETER_VALUE);
    assert_st_code(name_map_parse(a, "m a", &m), ST_INVALID_PARAMETER_VALUE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("the default rules trust loopback, and take other hosts only with TLS", defaults),
        T("the first rule that fits transport, database, user and address decides", matching),
        T("a peer needs no name only where it could give any", everybody),
        T("a wrong line refuses the whole text, and is named", wrong_rules),
        T("a name map gives a role only to the names that it lists, in bounded time", name_maps),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
