/* Without arguments: the readers of answers and of credentials. With arguments it is the client
 * that tests/programs/s3.bats points at its server:
 *
 *     test_s3 CREDENTIALS|- URL COMMAND [NAME [FILE]] */
#include <signal.h>

#include "env/file.h"
#include "objstore/s3_response.h"
#include "objstore/s3_signature.h"
#include "tests/unit/objstore/contract.h"

static const char PAGE[] =
    "<?xml version=\"1.0\"?><ListBucketResult "
    "xmlns=\"x\"><KeyCount>2</KeyCount><IsTruncated>true</IsTruncated>"
    "<Contents><Key>a</Key><LastModified>1970-01-02T00:00:01.000Z</LastModified><Size>5</Size></"
    "Contents>"
    "<Contents><Size>0</Size><Key>b</Key><LastModified>2026-12-28T17:00:00Z</LastModified></"
    "Contents>"
    "<NextContinuationToken>x&amp;y&#43;&#xe9;</NextContinuationToken></ListBucketResult>";

static void pages_are_whole(void **state)
{
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
    struct s3_page              page;

    (void)state;
    assert_true(s3_read_page(a, SLICE_LIT(PAGE), &page));
    assert_string_equal(page.entries[1].name, "b");
    assert_int_equal(page.entries[0].size, 5);
    assert_int_equal(page.entries[0].written_us, 86401000000);
    assert_string_equal(page.next, "x&y+é");
    for (size_t i = 0; i < sizeof PAGE - 1; i++) {
        char *spoiled = arena_strdup(a, PAGE);

        assert_false(s3_read_page(a, slice_make(PAGE, i), &page));
        spoiled[i] ^= 0x10;
        if (s3_read_page(a, slice_make(spoiled, sizeof PAGE - 1), &page))
            assert_true(page.count == 2 && page.next != NULL);
    }
}

static void ranges_are_whole(void **state)
{
    (void)state;
    assert_true(s3_range_is_whole(SLICE_LIT("bytes 5-14/20"), 5, 10, 10));
    assert_true(s3_range_is_whole(SLICE_LIT("bytes 5-7/8"), 5, 10, 3));
    assert_false(s3_range_is_whole(SLICE_LIT("bytes 5-14/20"), 5, 10, 9));
    assert_false(s3_range_is_whole(SLICE_LIT("bytes 5-7/20"), 5, 10, 3));
    assert_false(s3_range_is_whole(SLICE_LIT("bytes 0-9/20"), 5, 10, 10));
    assert_false(s3_range_is_whole(SLICE_EMPTY, 0, 10, 0));
}

#define KEYS                                                                                       \
    "[default]\r\naws_access_key_id = w\nAWS_SECRET_ACCESS_KEY=secret=\naws_session_token = t\n"

static void roles_have_their_own_keys(void **state)
{
    static const char *const    bad[] = {"",
                                         "secret",
                                         KEYS "endpoint_url = http://a:secret@host",
                                         KEYS "endpoint_url = ftp://secret",
                                         KEYS "region = secret/",
                                         KEYS "endpoint_url\xc2\xa0= https://secret",
                                         KEYS "addressing_style = secret",
                                         KEYS "aws_session_token = secret\rx"};
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
    struct s3_settings          s;

    (void)state;
    assert_st_ok(s3_settings_parse(a, SLICE_LIT(KEYS "[other]\nregion = x"), OBJSTORE_WRITER, &s));
    assert_string_equal(s.secret, "secret=");
    assert_string_equal(s.region, "us-east-1");
    assert_st_code(s3_settings_parse(a, SLICE_LIT(KEYS), OBJSTORE_RETENTION, &s), ST_CONFIG_ERROR);
    assert_st_ok(s3_settings_parse(
        a,
        SLICE_LIT(KEYS "region = x\n[retention]\naws_access_key_id = r\naws_secret_access_key = s"),
        OBJSTORE_RETENTION, &s));
    assert_string_equal(s.key_id, "r");
    assert_string_equal(s.region, "x");
    assert_null(s.token);
    assert_st_ok(s3_settings_parse(a, SLICE_LIT("\xef\xbb\xbfregion = x\r# ours\r" KEYS),
                                   OBJSTORE_WRITER, &s));
    assert_string_equal(s.region, "x");
    for (size_t i = 0; i < ARRAY_LEN(bad); i++) {
        status st = s3_settings_parse(a, slice_cstr(bad[i]), OBJSTORE_WRITER, &s);

        assert_int_equal(status_code(st), ST_CONFIG_ERROR);
        assert_null(strstr(status_message(st), "secret"));
        st_clear(st);
    }
}

/* The example keys and requests of the S3 API reference. */
static void signatures_match_aws(void **state)
{
    static const struct {
        const char *url, *headers[2], *signature;
    } cases[] = {
        {"https://examplebucket.s3.amazonaws.com/test.txt",
         {"range: bytes=0-9"},
         "f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41"},
        {"https://examplebucket.s3.amazonaws.com:443/test%2etxt",
         {"range: bytes=0-9"},
         "f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41"},
        {"https://examplebucket.s3.amazonaws.com/?max-keys=2&prefix=J",
         {NULL},
         "34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7"},
    };
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
    struct s3_settings          s = {.key_id = "example",
                                     .secret = "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY",
                                     .region = "us-east-1"};

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct s3_request r = {"GET", cases[i].url, cases[i].headers,
                               "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855",
                               UINT64_C(1369353600000000)};
        const char      **header = s3_sign(a, &s, &r);

        while (header[1] != NULL)
            header++;
        assert_string_equal(strrchr(*header, '=') + 1, cases[i].signature);
    }
}

/* ---- the client ---- */

static int exit_code;

static status print_name(void *arg, const struct objstore_entry *e)
{
    (void)arg;
    puts(e->name);
    return STATUS_OK;
}

static void cancel(struct env *env, void *fiber)
{
    (void)env;
    fiber_cancel(fiber);
}

static void put_share(struct env *env, void *s)
{
    char name[32];

    for (int i = 0; i < 26; i++) {
        snprintf(name, sizeof name, "%016llx", (unsigned long long)env_rand64(env));
        assert_st_ok(objstore_put(s, name, slice_cstr(name)));
    }
}

/* More fibers than there are threads for requests, and more objects than fit a page. */
static void fill(struct env *env, struct objstore *s)
{
    struct fiber *fibers[40];

    for (size_t i = 0; i < ARRAY_LEN(fibers); i++)
        assert_st_ok(env_spawn(env, "put", put_share, s, &fibers[i]));
    for (size_t i = 0; i < ARRAY_LEN(fibers); i++)
        fiber_join(fibers[i]);
}

static status run_command(struct env *env, struct objstore *s, char **words)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);
    SCOPED(buf) struct buf      got = {.heap = env_heap(env)};
    slice                       data;

    if (strcmp(words[0], "put") == 0) {
        TRY_RETURN(env_file_read_all(env, words[2], OBJSTORE_OBJECT_SIZE_MAX, a, &data));
        return objstore_put(s, words[1], data);
    }
    if (strcmp(words[0], "get") == 0) {
        TRY_RETURN(objstore_get(s, words[1], 0, SIZE_MAX, &got));
        fwrite(buf_cstr(&got), 1, got.size, stdout);
    }
    if (strcmp(words[0], "contract") == 0)
        check_contract(env, s, 3);
    if (strcmp(words[0], "fill") == 0)
        fill(env, s);
    if (strcmp(words[0], "list") == 0)
        return objstore_list(s, "", words[1], print_name, NULL);
    return strcmp(words[0], "remove") == 0 ? objstore_remove(s, words[1]) : STATUS_OK;
}

static void client(struct env *env, void *arg)
{
    char                 **argv = arg;
    const char            *patience = getenv("PATIENCE_US");
    struct objstore_access access = {
        .allows_all = true, .credentials_file = strcmp(argv[1], "-") != 0 ? argv[1] : NULL};
    struct objstore_options options = {
        .retry_for_us = patience != NULL ? strtoull(patience, NULL, 10) : 60000000};
    struct objstore *s = NULL;
    status           st;

    if (strcmp(argv[3], "remove") == 0 || strcmp(argv[3], "contract") == 0)
        options.role = OBJSTORE_RETENTION;
    assert_st_ok(env_on_signal(env, SIGUSR1, cancel, fiber_self(env)));
    st = objstore_open(env, &access, argv[2], &options, &s);
    if (st_ok(st))
        st = run_command(env, s, argv + 3);
    exit_code = !st_ok(st);
    if (!st_ok(st))
        fprintf(stderr, "%s: %s\n", status_code_name(status_code(st)), status_message(st));
    st_clear(st);
    objstore_close(s);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        T("a page that is cut or spoiled never passes for a shorter list", pages_are_whole),
        T("signatures equal the examples of AWS", signatures_match_aws),
        T("a range that is short or shifted is noticed", ranges_are_whole),
        T("each role has its own keys, and bad settings are refused without being quoted",
          roles_have_their_own_keys),
    };

    if (argc < 4)
        return cmocka_run_group_tests_name("objstore S3", tests, NULL, NULL);
    setenv("CMOCKA_TEST_ABORT", "1", 1); /* outside a test a failure is silent otherwise */
    run_on_worker(NULL, client, argv);
    return exit_code;
}
