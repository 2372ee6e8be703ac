/* How links are found, and what they do to the list of families. */
#include "base/keyenc.h"
#include "cluster/placement/families.h"
#include "tests/common/test.h"

static slice key_of(struct arena *a, uint64_t table, uint64_t index, int value)
{
    SCOPED(buf) struct buf key = {0};

    key_append_index(&key, table, index);
    if (value >= 0)
        keyenc_put_int64(&key, value, KEY_ASC);
    return arena_copy(a, buf_slice(&key));
}

/* Transaction i uses value i % values in table 1, and that plus `shift` in table 2. */
static size_t count_links(int values, int shift, bool is_mixed)
{
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
    struct load_links          *links = ARENA_NEW(a, struct load_links);
    struct index_uses           uses = {0};

    for (int i = 0; i < 32; i++) {
        index_uses_add(&uses, key_of(a, 1, 1, i % values));
        index_uses_add(&uses, key_of(a, 2, 1, i % values + shift));
        index_uses_add(&uses, key_of(a, 2, 1, i % values + shift + is_mixed));
        load_links_add(links, &uses);
    }
    return links->count;
}

static void finds_links(void **state)
{
    (void)state;
    assert_int_equal(count_links(10, 0, false), 2);
    assert_int_equal(count_links(10, 1, false), 0);
    assert_int_equal(count_links(10, 0, true), 0);
    assert_int_equal(count_links(2, 0, false), 0);
}

/* An index is written as ten times its table, plus its id. */
static void add_link(struct families *all, struct arena *a, int x, int y)
{
    slice            first = key_of(a, x / 10, x % 10, -1), second = key_of(a, y / 10, y % 10, -1);
    struct load_link link = {.x.size = (uint8_t)first.size, .y.size = (uint8_t)second.size};

    memcpy(link.x.data, first.data, first.size);
    memcpy(link.y.data, second.data, second.size);
    families_link(all, a, &link);
}

static size_t family_size(const struct families *all, struct arena *a, int x)
{
    const struct family_member *m = families_find(all, key_of(a, x / 10, x % 10, 7));

    return m != NULL ? families_select(all, a, m->family).count : 0;
}

static void joins_and_leaves(void **state)
{
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
    struct families             all = {0};

    (void)state;
    add_link(&all, a, 32, 11); /* not without its primary index */
    assert_int_equal(all.count, 0);
    add_link(&all, a, 31, 11);
    add_link(&all, a, 32, 11);
    add_link(&all, a, 21, 41);
    assert_int_equal(family_size(&all, a, 32), 3);
    assert_int_equal(family_size(&all, a, 41), 2);
    assert_int_equal(family_size(&all, a, 12), 0);
    add_link(&all, a, 41, 32);
    assert_int_equal(family_size(&all, a, 11), 5);
    families_remove(&all, key_of(a, 3, 1, -1));
    assert_int_equal(family_size(&all, a, 11), 3);
    families_remove(&all, key_of(a, 1, 1, -1));
    families_remove(&all, key_of(a, 2, 1, -1));
    assert_int_equal(all.count, 0);
}

static void is_bounded(void **state)
{
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
    SCOPED(buf) struct buf      record = {0};
    struct families             all = {0};

    (void)state;
    for (int table = 2; table < 3 * FAMILY_MEMBERS_MAX; table++)
        add_link(&all, a, 11, 10 * table + 1);
    assert_int_equal(all.count, FAMILY_MEMBERS_MAX);
    families_encode(&all, &record);
    all = families_decode(a, buf_slice(&record));
    assert_int_equal(family_size(&all, a, 11), FAMILY_MEMBERS_MAX);
    for (size_t size = 0; size < record.size; size++)
        assert_true(families_decode(a, slice_make(record.data, size)).count < FAMILY_MEMBERS_MAX);
}

static void finds_misplaced_keys(void **state)
{
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
    struct families             f = {0};
    struct range_desc           d = {0};
    slice                       cut;

    (void)state;
    add_link(&f, a, 11, 21);
    assert_null(family_find_misplaced(a, &f, &d, &cut));
    d.start = key_of(a, 1, 1, 5);
    assert_ptr_equal(family_find_misplaced(a, &f, &d, &cut), &f.at[1]);
    assert_int_equal(cut.size, 0);
    d.start = key_of(a, 2, 1, 5);
    assert_ptr_equal(family_find_misplaced(a, &f, &d, &cut), &f.at[1]);
    assert_true(slice_eq(family_key(a, f.at, cut), key_of(a, 1, 1, 5)));
    range_desc_set_spans(a, &d, family_spans(a, &f, arena_copy(a, cut), SLICE_EMPTY));
    assert_null(family_find_misplaced(a, &f, &d, &cut));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("indexes are linked if transactions use one value in both, and it varies", finds_links),
        T("links join families, and a secondary index joins and leaves with its table",
          joins_and_leaves),
        T("a family's size is bounded, and a truncated record is read as far as it goes",
          is_bounded),
        T("keys are misplaced if their range lacks the anchor's", finds_misplaced_keys),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
