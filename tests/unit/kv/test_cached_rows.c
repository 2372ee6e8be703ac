/* The blocks of the row cache against an array of rows. */
#include "tests/common/test.h"

#include "base/prng.h"
#include "kv/gateway/cached_rows.h"
#include "range/keys.h"

enum { SPACE = 600, FIRST = 50, END = 550, STEPS = 20000 };

struct model {
    struct cached_rows rows;
    struct prng        prng;
    struct arena      *arena;
    hlc_ts             now, written[SPACE];
    bool               exists[SPACE];
    unsigned           served;
};

static slice key_of(unsigned number)
{
    static char keys[SPACE + 1][8];

    snprintf(keys[number], sizeof keys[number], "%05u", number);
    return slice_make(keys[number], 5);
}

static unsigned pick(struct model *m, unsigned from, unsigned to)
{
    return from + (unsigned)prng_below(&m->prng, to - from);
}

/* What a leaseholder of [FIRST, END) returns. A row's value is its key. */
static void scan_model(struct model *m, struct kv_scan *scan)
{
    scan->rows = ARENA_ARRAY(m->arena, struct kv_row, SPACE);
    for (unsigned i = FIRST; i < END; i++) {
        unsigned number = scan->reverse ? FIRST + END - 1 - i : i;
        slice    key = key_of(number);

        if (!m->exists[number] || !key_is_within(key, scan->start, scan->end))
            continue;
        scan->rows[scan->row_count++] = (struct kv_row){key, key, m->written[number], NULL};
        if (scan->row_count == scan->rows_max) {
            scan->ended = KV_SCAN_LIMIT;
            scan->resume = scan->reverse ? key : key_next(m->arena, key);
            return;
        }
    }
    scan->resume = key_of(scan->reverse ? FIRST : END);
    if (scan->reverse ? slice_cmp(scan->start, scan->resume) < 0
                      : slice_cmp(scan->end, scan->resume) > 0)
        scan->ended = KV_SCAN_LIMIT;
}

static void fill(struct model *m)
{
    struct kv_scan scan = {.rows_max = pick(m, 1, 200)};
    struct kv_span missing;

    if (!cached_rows_find_missing(&m->rows, &missing))
        return;
    scan.start = arena_copy(m->arena, missing.start);
    scan.end = arena_copy(m->arena, missing.end);
    scan_model(m, &scan);
    cached_rows_fill(&m->rows, &scan, m->now);
}

static void check_get(struct model *m, hlc_ts ts)
{
    unsigned            number = pick(m, FIRST, END);
    struct engine_value v;

    if (!cached_rows_get(&m->rows, ts, key_of(number), &v))
        return;
    m->served++;
    assert_true(m->written[number] <= ts);
    assert_int_equal(v.found, m->exists[number]);
    assert_true(!v.found || (v.ts == m->written[number] && slice_eq(v.value, key_of(number))));
}

static void check_scan(struct model *m, hlc_ts ts)
{
    bool           reverse = pick(m, 0, 2) == 0;
    unsigned       at = pick(m, FIRST, END), length = pick(m, 1, FIRST);
    unsigned       from = reverse ? at + 1 - length : at, to = from + length;
    struct kv_scan got = {.start = key_of(from),
                          .end = key_of(to),
                          .reverse = reverse,
                          .rows_max = pick(m, 1, 40),
                          .bytes_max = SIZE_MAX,
                          .arena = m->arena};
    struct kv_scan wanted = got;

    if (!reverse && cached_rows_are_unchanged(&m->rows, ts, (struct kv_span){got.start, got.end})) {
        for (unsigned i = from; i < to; i++)
            assert_true(i < END && m->written[i] <= ts);
    }
    if (!cached_rows_scan(&m->rows, ts, &got))
        return;
    m->served++;
    scan_model(m, &wanted);
    assert_int_equal(got.ended, wanted.ended);
    assert_true(got.ended == KV_SCAN_DONE || slice_eq(got.resume, wanted.resume));
    assert_int_equal(got.row_count, wanted.row_count);
    for (size_t i = 0; i < got.row_count; i++) {
        assert_true(slice_eq(got.rows[i].key, wanted.rows[i].key));
        assert_true(slice_eq(got.rows[i].value, wanted.rows[i].value));
        assert_true(got.rows[i].ts == wanted.rows[i].ts && got.rows[i].ts <= ts);
    }
}

static void follows_model(UNUSED void **state)
{
    static struct model m;

    m = (struct model){.arena = arena_new(NULL, NULL), .now = 100};
    prng_init(&m.prng, test_seed(1));
    cached_rows_init(&m.rows, NULL, (struct kv_span){key_of(FIRST), key_of(END)});
    for (int i = 0; i < STEPS; i++, arena_reset(m.arena)) {
        unsigned number = pick(&m, FIRST, END);

        m.written[number] = ++m.now;
        m.exists[number] = pick(&m, 0, 4) != 0;
        if (pick(&m, 0, 200) == 0)
            cached_rows_evict_all(&m.rows);
        else
            cached_rows_evict(&m.rows, key_of(number));
        for (unsigned fills = pick(&m, 0, 4); fills > 0; fills--)
            fill(&m);
        check_get(&m, m.now - pick(&m, 0, 5));
        check_scan(&m, m.now - pick(&m, 0, 5));
    }
    assert_true(m.served > STEPS / 2);
    cached_rows_deinit(&m.rows);
    arena_free(m.arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("cached rows serve the reads of a leaseholder, or none", follows_model),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
