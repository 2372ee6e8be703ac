/* Every checker is shown histories with planted anomalies, and clean ones. */
#include "tests/common/test.h"

#include "base/prng.h"
#include "check/check.h"

enum { TIMES = 64 };

/* A history in short: a line for each operation, "BEGIN-END outcome f value", times below TIMES and
 * each used once; an operation that never ends has "-?". Operation n is process n. */
static void write_history(const char *text, struct buf *out)
{
    char events[TIMES][400] = {{0}};
    char outcome[8], name[16], value[256], end[8];
    int  begin, size, process = 0;

    for (; sscanf(text, " %d-%7[0-9?] %7s %15s %255[^\n]%n", &begin, end, outcome, name, value,
                  &size) == 5;
         text += size, process++) {
        assert_true(begin < TIMES && events[begin][0] == '\0');
        snprintf(events[begin], sizeof events[0],
                 "{\"process\":%d,\"type\":\"invoke\",\"f\":\"%s\",\"value\":%s}\n", process, name,
                 value);
        if (end[0] == '?')
            continue;
        assert_true(atoi(end) < TIMES && events[atoi(end)][0] == '\0');
        snprintf(events[atoi(end)], sizeof events[0],
                 "{\"process\":%d,\"type\":\"%s\",\"f\":\"%s\",\"value\":%s}\n", process, outcome,
                 name, value);
    }
    assert_int_equal(strspn(text, " \n"), strlen(text));
    for (int i = 0; i < TIMES; i++)
        buf_append_cstr(out, events[i]);
}

static struct check_options plain(const char *model)
{
    return (struct check_options){
        .model = model, .level = ELLE_SERIALIZABLE, .time = ELLE_PER_KEY, .total = CHECK_UNKNOWN};
}

/* Findings as lines "anomaly: text" in `out`; how many are forbidden. */
static size_t check(const char *model, const char *text, struct buf *out)
{
    struct buf           history = {0};
    struct history      *h;
    struct check        *c;
    struct check_options options = plain(model);
    size_t               forbidden;

    write_history(text, &history);
    assert_st_ok(history_read(buf_slice(&history), &h));
    assert_st_ok(check_history(h, &options, &c));
    assert_null(c->undecided);
    for (size_t i = 0; i < c->count; i++)
        buf_printf(out, "%s: %s\n", c->findings[i].anomaly, c->findings[i].text);
    forbidden = c->forbidden;
    check_free(c);
    history_free(h);
    buf_deinit(&history);
    return forbidden;
}

static void clean(const char *model, const char *history)
{
    struct buf out = {0};

    if (check(model, history, &out) != 0 || out.size != 0)
        fail_msg("%s: %s", history, buf_cstr(&out));
    buf_deinit(&out);
}

static void planted(const char *model, const char *finding, const char *history)
{
    struct buf out = {0};

    if (check(model, history, &out) == 0 || strstr(buf_cstr(&out), finding) == NULL)
        fail_msg("\"%s\" not found in\n%s\nbut: %s", finding, history, buf_cstr(&out));
    buf_deinit(&out);
}

/* ---- the models ---- */

static void append(void **state)
{
    (void)state;
    clean(NULL, "1-2 ok txn [[\"append\",\"x\",1],[\"r\",\"x\",[1]]]\n"
                "3-4 ok txn [[\"r\",\"x\",[1]],[\"r\",7,null]]");
    planted(NULL,
            "G-single read skew: T1 did not see T0's 1 in key \"x\"; T1 saw T0's 2 in key \"y\"",
            "1-4 ok txn [[\"append\",\"x\",1],[\"append\",\"y\",2]]\n"
            "2-3 ok txn [[\"r\",\"x\",[]],[\"r\",\"y\",[2]]]");
    planted(NULL, "stale read: T1 began when T0 was over",
            "1-2 ok txn [[\"append\",1,1]]\n3-4 ok txn [[\"r\",1,[]]]");
    planted(NULL, "stale read: T2 began when T0 was over",
            "1-2 ok txn [[\"append\",1,1]]\n"
            "3-6 ok txn [[\"r\",1,[1]],[\"append\",2,1]]\n"
            "4-5 ok txn [[\"r\",1,[]]]");
}

static void registers(void **state)
{
    (void)state;
    clean(NULL, "1-2 ok write [1,5]\n3-4 ok read [1,5]\n5-6 ok cas [1,[5,6]]\n7-8 ok read [1,6]\n"
                "9-10 ok read [2,null]");
    /* A write of unknown outcome that takes effect late, and one that never does. */
    clean(NULL, "1-2 ok write [1,1]\n3-? info write [1,2]\n4-5 ok read [1,1]\n6-7 ok read [1,2]\n"
                "8-9 info write [1,3]\n10-11 ok read [1,2]");
    /* Of a single register; values that come again. */
    clean("register", "1-2 ok write 3\n3-4 ok write 4\n5-6 ok write 3\n7-8 ok read 3");
    planted(NULL, "not linearizable: key 1 was 1",
            "1-2 ok write [1,1]\n3-4 ok write [1,2]\n5-6 ok read [1,1]");
    planted(NULL, "not linearizable: key 1 was null from the beginning",
            "1-2 ok write [1,1]\n3-4 ok read [1,null]");
    planted("register", "not linearizable: no order",
            "1-2 ok write 3\n3-4 ok write 4\n5-6 ok write 3\n7-8 ok read 4");
    planted(NULL, "lost update: T1 and T2 both replaced 5 in key 1",
            "1-2 ok write [1,5]\n3-5 ok cas [1,[5,6]]\n4-6 ok cas [1,[5,7]]");
    planted(NULL, "garbage read: T1 found 9 in key 1", "1-2 ok write [1,5]\n3-4 ok read [1,9]");
    planted(NULL, "G1a aborted read: T1 found 5 in key 1, written by T0",
            "1-2 fail write [1,5]\n3-4 ok read [1,5]");
    planted(NULL, "T0 found in key 1 what T1 had to find or leave first",
            "1-2 ok read [1,5]\n3-4 ok write [1,5]");
    /* Two readers disagree on the order of two writes. */
    planted(NULL, "not linearizable",
            "1-20 ok write [1,1]\n2-21 ok write [1,2]\n3-4 ok read [1,1]\n5-6 ok read [1,2]\n"
            "7-8 ok read [1,1]");
}

static void bank(void **state)
{
    (void)state;
    clean(NULL,
          "1-2 ok transfer {\"from\":0,\"to\":1,\"amount\":5}\n3-4 ok read {\"0\":5,\"1\":15}\n"
          "5-6 ok read {\"0\":5,\"1\":15}");
    planted(NULL, "wrong total: T2 found 19 in all accounts, not 20",
            "1-2 ok read {\"0\":10,\"1\":10}\n3-4 ok transfer {\"from\":0,\"to\":1,\"amount\":5}\n"
            "5-6 ok read {\"0\":5,\"1\":14}");
    planted(NULL, "negative balance: T1 found -5 in account 0",
            "1-2 ok transfer {\"from\":0,\"to\":1,\"amount\":5}\n3-4 ok read {\"0\":-5,\"1\":15}");
}

/* As the workload says what everybody had, a transfer that vanished as a whole is noticed. */
static void lost_transfer(void **state)
{
    struct buf           text = {0};
    struct history      *h;
    struct check        *c;
    struct check_options options = plain(NULL);

    (void)state;
    buf_append_cstr(&text,
                    "{\"process\":\"nemesis\",\"type\":\"info\",\"f\":\"workload\",\"value\":"
                    "{\"name\":\"bank\",\"accounts\":2,\"balance\":10}}\n");
    write_history("1-2 ok transfer {\"from\":0,\"to\":1,\"amount\":5}\n"
                  "3-4 ok read {\"0\":10,\"1\":10}",
                  &text);
    assert_st_ok(history_read(buf_slice(&text), &h));
    assert_st_ok(check_history(h, &options, &c));
    assert_string_equal(c->model, "bank");
    assert_int_equal(c->forbidden, 2);
    assert_string_equal(c->findings[0].text, "T1 found 10 in account 0, but all transfers leave 5");
    check_free(c);
    history_free(h);
    buf_deinit(&text);
}

static void set(void **state)
{
    (void)state;
    clean(NULL, "1-2 ok add [1,5]\n3-4 ok add [1,6]\n5-6 ok read [1,[5,6]]\n7-8 ok read [2,[]]\n"
                "9-? info add [1,7]\n10-11 ok read [1,[6,5]]\n12-13 ok read [1,[5,7,6]]");
    clean(NULL, "1-2 fail add 5\n3-4 ok add 6\n5-6 ok read [6]");
    planted(NULL, "lost element: 5 was there when T0 ended; T2 began later",
            "1-2 ok add [1,5]\n3-4 ok add [1,6]\n5-6 ok read [1,[6]]");
    planted(NULL, "stale read: 5 was there when T0 ended; T1 began later",
            "1-2 ok add 5\n3-4 ok read []\n5-6 ok read [5]");
    /* A dubious add is known once a read has shown it. */
    planted(NULL, "lost element: 5 was there when T1 ended",
            "1-? info add 5\n2-3 ok read [5]\n4-5 ok read []");
    planted(NULL, "garbage read", "1-2 ok add 5\n3-4 ok read [5,6]");
    planted(NULL, "G1a aborted read", "1-2 fail add 5\n3-4 ok read [5]");
    planted(NULL, "duplicate", "1-2 ok add 5\n3-4 ok read [5,5]");
}

static void long_fork(void **state)
{
    (void)state;
    clean(NULL, "1-9 ok write [[\"w\",1,1]]\n2-8 ok write [[\"w\",2,1]]\n"
                "3-4 ok read [[\"r\",1,1],[\"r\",2,null]]\n5-6 ok read [[\"r\",2,1],[\"r\",1,1]]");
    planted(NULL, "long fork: ",
            "1-9 ok write [[\"w\",1,1]]\n2-8 ok write [[\"w\",2,1]]\n"
            "3-4 ok read [[\"r\",1,1],[\"r\",2,null]]\n5-6 ok read [[\"r\",1,null],[\"r\",2,1]]");
}

static void write_skew(void **state)
{
    (void)state;
    clean(NULL, "1-3 ok insert [1,[10,null]]\n2-4 fail insert [1,[null,11]]\n"
                "5-6 ok insert [2,[null,12]]\n7-? info insert [2,[13,null]]");
    planted(NULL, "G2 write skew: T0 and T1 both found no row of key 1",
            "1-3 ok insert [1,[10,null]]\n2-4 ok insert [1,[null,11]]");
}

static void monotonic(void **state)
{
    (void)state;
    clean(NULL, "1-2 ok inc [1,1]\n3-4 ok inc [1,2]\n5-6 ok read {\"1\":2,\"2\":0}\n"
                "7-? info inc [1,null]\n8-9 ok inc [1,4]\n10-11 ok read {\"1\":4}");
    planted(NULL, "lost update: T0 and T1 both made key 1 1", "1-3 ok inc [1,1]\n2-4 ok inc [1,1]");
    planted(NULL, "stale read", "1-2 ok inc [1,1]\n3-4 ok inc [1,2]\n5-6 ok read {\"1\":1}");
    planted(NULL, "increment out of nothing: T1 found or left 3 in key 1",
            "1-2 ok inc [1,1]\n3-4 ok inc [1,3]");
    planted(NULL, "long fork",
            "1-9 ok inc [1,1]\n2-8 ok inc [2,1]\n3-4 ok read {\"1\":1,\"2\":0}\n"
            "5-6 ok read {\"1\":0,\"2\":1}");
}

static void locks(void **state)
{
    (void)state;
    clean(NULL, "1-9 ok hold [1,\"shared\",0,3,0]\n2-8 ok hold [1,\"shared\",1,2,0]\n"
                "3-10 ok hold [1,\"exclusive\",4,7,1]\n4-11 ok hold [2,\"exclusive\",5,6,1]");
    planted(NULL, "two holders: T2 got lock 1 while T0 had it",
            "1-9 ok hold [1,\"shared\",0,5,0]\n2-8 ok hold [1,\"shared\",1,2,0]\n"
            "3-7 ok hold [1,\"exclusive\",3,4,1]");
    planted(NULL, "stale holder",
            "1-2 ok hold [1,\"exclusive\",0,1,1]\n3-4 ok hold [1,\"exclusive\",2,3,1]");
}

static void notify(void **state)
{
#define SENT "1-2 ok hear [0,[]]\n3-4 ok notify [1,2]\n5-8 ok notify [3,1]\n6-7 ok notify [4,1]\n"
    (void)state;
    clean(NULL, SENT "9-10 ok hear [0,[1,2,4,3]]\n11-12 ok hear [1,[4,3]]\n13-14 ok hear [2,[1]]");
    planted(NULL, "lost notification", SENT "9-10 ok hear [0,[1,3]]");
    planted(NULL, "lost notification", SENT "9-10 ok hear [0,[3,4]]");
    planted(NULL, "duplicate notification", SENT "9-10 ok hear [0,[1,2,3,3]]");
    planted(NULL, "out of order", SENT "9-10 ok hear [0,[3,1,2]]");
    planted(NULL, "out of order", SENT "9-10 ok hear [0,[1,2,3,4]]\n11-12 ok hear [1,[1,2,4,3]]");
    planted(NULL, "aborted notification", "1-2 fail notify [1,1]\n3-4 ok hear [0,[1]]");
    planted(NULL, "repeated value", "1-2 fail notify [1,1]\n3-4 ok tickets [1,0]");
    planted(NULL, "changed value", "1-2 fail notify [1,1]\n3-4 ok tickets [0,1]");
#undef SENT
}

static void ledger(void **state)
{
#define BOOKED                                                                                     \
    "1-2 ok book [1,10,0]\n3-4 ok cancel [1,20,0]\n5-6 ok turn [2,30,2]\n7-8 ok book [3,40,2]\n"   \
    "9-10 fail book [4]\n11-? info book [5]\n12-? info turn [6]\n"
    (void)state;
    clean(NULL, BOOKED "20-21 ok recall [9,[[0,0]]]\n22-23 ok recall [10,[[0,0],[1,0]]]\n"
                       "24-25 ok recall [20,[[0,0]]]\n26-27 ok recall [40,[[0,2],[3,2],[5,2]]]\n"
                       "28-29 ok recall [50,[[0,6]]]\n30-31 ok overreach true");
    clean(NULL,
          "1-2 ok book [1,7365000000000000001,0]\n3-4 ok recall [7365000000000000000,[[0,0]]]");
    clean(NULL, BOOKED "20-21 ok recall [9,\"too old\"]\n22-23 ok recall [20,[[0,0]]]");
    clean(NULL, BOOKED "13-? info cancel [3]\n20-21 ok recall [50,[[0,2]]]");
    planted(NULL, "missing entry", BOOKED "20-21 ok recall [19,[[0,0]]]");
    planted(NULL, "surplus entry", BOOKED "20-21 ok recall [9,[[0,0],[1,0]]]");
    planted(NULL, "surplus entry", BOOKED "20-21 ok recall [20,[[0,0],[1,0]]]");
    planted(NULL, "surplus entry", BOOKED "20-21 ok recall [30,[[0,2],[4,2]]]");
    planted(NULL, "wrong page", BOOKED "20-21 ok recall [29,[[0,2]]]");
    planted(NULL, "wrong page", BOOKED "20-21 ok recall [30,[[0,0]]]");
    planted(NULL, "unreadable past", BOOKED "20-21 ok recall [30,\"40001\"]");
    planted(NULL, "wrong refusal", BOOKED "20-21 ok recall [9,[[0,0]]]\n22-23 ok overreach false");
#undef BOOKED
}

static void routines(void **state)
{
#define CALLED                                                                                     \
    "1-2 ok replace [1,0]\n3-4 ok apply [2,2]\n5-6 fail apply [3,1]\n7-? info run [4,3]\n"         \
    "8-? info apply [5,2]\n9-10 fail replace [6,0]\n"
#define READ(rows) CALLED "20-21 ok effects [1,9,[[2,1,1,1,1,1,1]," rows "]]"
#define SECOND     "[2,2,1,1,1,1,1]"
    (void)state;
    clean(NULL, READ(SECOND) "\n22-23 ok totals [2,2]");
    clean(NULL, READ(SECOND ",[4,1,1,1,1,1,1],[5,1,1,1,1,1,1],[5,2,1,1,1,1,1]"));
    planted(NULL, "repeated effect", READ(SECOND ",[4,1,2,2,2,2,1]"));
    planted(NULL, "repeated effect", READ("[2,2,1,1,1,2,1]"));
    planted(NULL, "lost effect", READ("[2,2,1,0,1,1,1]"));
    planted(NULL, "lost effect", READ("[4,1,1,1,1,1,1]"));
    planted(NULL, "lost effect", READ(SECOND ",[4,2,1,1,1,1,1]"));
    planted(NULL, "lost effect", READ(SECOND ",[5,1,1,1,1,1,1]"));
    planted(NULL, "aborted effect", READ(SECOND ",[3,1,1,1,1,1,1]"));
    planted(NULL, "aborted effect", READ(SECOND ",[4,0,1,1,1,0,0]"));
    planted(NULL, "stale function", READ("[2,2,1,1,1,1,0]"));
    planted(NULL, "aborted function", READ(SECOND ",[4,1,1,1,1,1,6]"));
    planted(NULL, "wrong total", READ(SECOND) "\n22-23 ok totals [3,2]");
    planted(NULL, "unexpected error", READ(SECOND) "\n22-23 fail apply [7,1,\"P0001\"]");
    planted(NULL, "unexpected error", READ(SECOND) "\n22-23 fail repartition [7,0,\"23514\"]");
    planted(NULL, "unexpected error", READ(SECOND) "\n22-23 fail effects [1,9,\"XX000\"]");
#undef CALLED
#undef READ
#undef SECOND
}

/* ---- what is no history ---- */

static void refused(const char *model, const char *text, const char *words)
{
    struct buf           history = {0};
    struct history      *h;
    struct check        *c;
    struct check_options options = plain(model);
    status               st;

    write_history(text, &history);
    assert_st_ok(history_read(buf_slice(&history), &h));
    st = check_history(h, &options, &c);
    assert_false(st_ok(st));
    if (strstr(status_message(st), words) == NULL)
        fail_msg("%s: %s", text, status_message(st));
    st_clear(st);
    history_free(h);
    buf_deinit(&history);
}

static void strange_histories(void **state)
{
    (void)state;
    refused(NULL, "", "no operations");
    refused(NULL, "1-2 ok read null", "which model");
    refused("append", "1-2 ok txn [[\"append\",1]]", "line 2: ");
    refused("append", "1-2 ok txn [[\"append\",1,1]]\n3-4 ok txn [[\"append\",1,1]]",
            "line 4: a value is written to a key a second time");
    refused("register", "1-2 ok write [1,1]\n3-4 ok jump [1,1]", "line 4: ");
    refused("register", "1-2 ok write [1,1]\n3-4 ok cas [1,5]", "line 4: ");
    refused("bank", "1-2 ok read [1]", "line 2: ");
    refused("set", "1-2 ok add 1\n3-4 ok add 1", "added twice");
    refused("write-skew", "1-2 ok insert 5", "line 2: ");
    refused("monotonic", "1-2 ok inc [1,null]", "line 2: ");
}

/* ---- size ---- */

/* What a serial database would answer to `count` transactions, ten at a time. */
static void write_large_history(struct buf *out, int count, bool skewed)
{
    enum { KEYS = 200, LENGTH = 40 };
    static uint64_t lists[KEYS][LENGTH];
    static int      sizes[KEYS];
    struct prng     dice;
    uint64_t        base = 0;

    prng_init(&dice, 1);
    memset(sizes, 0, sizeof sizes);
    for (int i = 0; i < count; i++) {
        uint64_t key = prng_below(&dice, KEYS), other = prng_below(&dice, KEYS);

        if (sizes[key] == LENGTH) { /* a new list in its place */
            memset(sizes, 0, sizeof sizes);
            base += KEYS;
        }
        buf_printf(out, "{\"process\":%d,\"type\":\"invoke\",\"f\":\"txn\",\"value\":[]}\n",
                   i % 10);
        buf_printf(out,
                   "{\"process\":%d,\"type\":\"ok\",\"f\":\"txn\",\"value\":[[\"append\",%llu,%d],"
                   "[\"r\",%llu,[",
                   i % 10, (unsigned long long)(base + key), i, (unsigned long long)(base + other));
        lists[key][sizes[key]++] = (uint64_t)i;
        for (int v = 0; v < sizes[other] - (skewed && other != key && i % 7 == 0); v++)
            buf_printf(out, "%s%llu", v > 0 ? "," : "", (unsigned long long)lists[other][v]);
        buf_append_cstr(out, "]]]}\n");
    }
}

static size_t check_large(bool skewed, enum elle_time time)
{
    struct buf           text = {0};
    struct history      *h;
    struct check        *c;
    struct check_options options = plain("append");
    size_t               found;

    options.time = time;
    write_large_history(&text, 100000, skewed);
    assert_st_ok(history_read(buf_slice(&text), &h));
    assert_int_equal(h->count, 100000);
    assert_st_ok(check_history(h, &options, &c));
    found = c->forbidden;
    check_free(c);
    history_free(h);
    buf_deinit(&text);
    return found;
}

static void large(void **state)
{
    (void)state;
    assert_int_equal(check_large(false, ELLE_STRICT), 0);
    assert_true(check_large(true, ELLE_PER_KEY) > 100);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("append: skew and stale reads are found, with the names of the keys", append),
        T("register: non-linearizable histories are found, and late writes are accepted",
          registers),
        T("bank: wrong totals and negative balances are found", bank),
        T("bank: a transfer that is lost as a whole is found", lost_transfer),
        T("set: lost, stale and strange elements are found", set),
        T("long-fork: two readers that disagree on an order are found", long_fork),
        T("write-skew: two inserts that exclude each other are found", write_skew),
        T("monotonic: numbers made twice, missed or by nobody are found", monotonic),
        T("locks: two holders, and a holder that misses a write, are found", locks),
        T("notify: lost, repeated and reordered notifications are found", notify),
        T("ledger: a historical read that is too early, too late or refused is found", ledger),
        T("routines: an effect that is repeated, lost or not taken back is found", routines),
        T("a history that does not fit its model is refused, with the line", strange_histories),
        T("a hundred thousand transactions are judged in seconds, sound or not", large),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
