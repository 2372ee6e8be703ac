#include "base/account.h"

#include "base/arena.h"
#include "base/buf.h"
#include "tests/common/test.h"

enum { KB = 1 << 10, MB = 1 << 20 };

/* A pool of 64 MiB, 8 of them in reserve, and its sessions. */
struct pool {
    struct mem_account node, sessions[4];
};

static struct mem_account *chosen;

static void note_chosen(struct mem_account *member)
{
    chosen = member;
}

static void setup(struct pool *p)
{
    chosen = NULL;
    mem_account_init(&p->node, NULL, "node", 64 * MB);
    p->node.on_chosen = note_chosen;
    for (size_t i = 0; i < ARRAY_LEN(p->sessions); i++) {
        mem_account_init(&p->sessions[i], &p->node, "session", 0);
        mem_member_join(&p->sessions[i]);
        mem_member_begin(&p->sessions[i]);
    }
}

static void teardown(struct pool *p)
{
    for (size_t i = 0; i < ARRAY_LEN(p->sessions); i++) {
        mem_account_release(&p->sessions[i], p->sessions[i].used);
        mem_member_end(&p->sessions[i]);
        mem_member_leave(&p->sessions[i]);
    }
    assert_int_equal(p->node.used, 0);
    assert_true(list_empty(&p->node.members));
}

static void reclaim_second(struct mem_account *node, const struct mem_account *full,
                           size_t used_max)
{
    struct pool *p = CONTAINER_OF(node, struct pool, node);

    assert_ptr_equal(full, node);
    mem_account_release(&p->sessions[1], MIN(p->sessions[1].used, full->used - used_max));
}

static void caches_go_first(void **state)
{
    struct pool p;

    (void)state;
    setup(&p);
    p.node.reclaim = reclaim_second;
    mem_account_charge(&p.sessions[1], 50 * MB);
    assert_null(mem_account_check_more(&p.sessions[0], 6 * MB));
    assert_int_equal(p.sessions[1].used, 50 * MB);
    assert_null(mem_account_check_more(&p.sessions[0], 30 * MB));
    assert_int_equal(p.sessions[1].used, 26 * MB);
    assert_null(chosen);
    teardown(&p);
}

static void largest_fails(void **state)
{
    struct pool p;

    (void)state;
    setup(&p);
    mem_account_charge(&p.sessions[0], 40 * MB);
    mem_account_charge(&p.sessions[1], 10 * MB);
    /* The other session continues, and the statement that holds the most memory is chosen to
     * fail. */
    assert_st_ok(mem_account_check_more(&p.sessions[1], 10 * MB));
    assert_ptr_equal(chosen, &p.sessions[0]);
    assert_st_code(mem_account_check(&p.sessions[0]), ST_OUT_OF_MEMORY);
    /* One is enough: what it holds is as good as free. */
    chosen = NULL;
    mem_account_charge(&p.sessions[1], 10 * MB);
    assert_st_ok(mem_account_check_more(&p.sessions[2], 20 * MB));
    assert_null(chosen);
    /* Its next statement begins without blame. */
    mem_account_release(&p.sessions[0], 40 * MB);
    mem_member_end(&p.sessions[0]);
    mem_member_begin(&p.sessions[0]);
    assert_st_ok(mem_account_check(&p.sessions[0]));
    /* A session that requests more than all others hold fails itself. */
    assert_st_code(mem_account_check_more(&p.sessions[0], 60 * MB), ST_OUT_OF_MEMORY);
    assert_null(chosen);
    teardown(&p);
}

static void idle_ones_are_spared(void **state)
{
    struct pool p;

    (void)state;
    setup(&p);
    mem_account_charge(&p.sessions[0], 40 * MB);
    mem_member_end(&p.sessions[0]);
    mem_account_charge(&p.sessions[1], 10 * MB);
    assert_st_code(mem_account_check_more(&p.sessions[1], 10 * MB), ST_OUT_OF_MEMORY);
    assert_null(chosen);
    teardown(&p);
}

static void reserve_is_for_small_ones(void **state)
{
    struct pool p;

    (void)state;
    setup(&p);
    mem_account_charge(&p.sessions[0], 56 * MB);
    assert_st_ok(mem_account_check_more(&p.sessions[1], 100 * KB));
    assert_null(chosen);
    assert_st_code(mem_account_check_more(&p.sessions[0], 100 * KB), ST_OUT_OF_MEMORY);
    /* The reserve is finite too; then the largest statement fails. */
    mem_account_charge(&p.sessions[2], 8 * MB);
    assert_st_ok(mem_account_check_more(&p.sessions[1], 100 * KB));
    assert_ptr_equal(chosen, &p.sessions[0]);
    teardown(&p);
}

static void small_groups_are_spared(void **state)
{
    struct pool        p;
    struct mem_account roles[2];

    (void)state;
    setup(&p);
    for (size_t i = 0; i < ARRAY_LEN(roles); i++) {
        mem_account_init(&roles[i], &p.node, "role", 0);
        p.sessions[2 * i].parent = p.sessions[2 * i + 1].parent = &roles[i];
    }
    mem_account_charge(&p.sessions[0], 64 * MB);
    mem_member_end(&p.sessions[0]);
    mem_account_charge(&p.sessions[2], 500 * KB);
    assert_st_code(mem_account_check_more(&p.sessions[1], 100 * KB), ST_OUT_OF_MEMORY);
    assert_st_ok(mem_account_check_more(&p.sessions[3], 100 * KB));
    assert_null(chosen);
    assert_st_code(mem_account_check_more(&p.sessions[2], 1 * MB), ST_OUT_OF_MEMORY);
    mem_account_charge(&p.sessions[0], 64 * MB);
    assert_st_code(mem_account_check_more(&p.sessions[3], 100 * KB), ST_OUT_OF_MEMORY);
    teardown(&p);
}

static void sizes_do_not_overflow(void **state)
{
    struct pool p;

    (void)state;
    setup(&p);
    mem_account_charge(&p.sessions[0], 2 * MB);
    assert_st_code(mem_account_check_more(&p.sessions[0], SIZE_MAX), ST_OUT_OF_MEMORY);
    assert_st_code(mem_account_check_more(&p.sessions[0], SIZE_MAX - MB), ST_OUT_OF_MEMORY);
    teardown(&p);
}

static void buffers_drop_over_limit(void **state)
{
    static const char  large[4 * MB];
    struct heap       *heap = heap_new();
    struct mem_account query;
    struct buf         b;
    size_t             at;

    (void)state;
    mem_account_init(&query, NULL, "query", 5 * MB);
    buf_init(&b, heap);
    buf_charge_to(&b, &query);
    buf_append_cstr(&b, "first");
    at = b.size;
    buf_append(&b, large, sizeof large);
    assert_st_ok(mem_account_check(&query));
    assert_int_equal(b.size, at + sizeof large);
    at = b.size;
    buf_put_u32be(&b, 0);
    buf_append(&b, large, sizeof large);
    buf_append_cstr(&b, "last");
    buf_printf(&b, "%d", 7);
    put_u32be(b.data + at, 1); /* a length, put in its place afterwards */
    assert_true(b.is_lossy);
    assert_true(b.size <= at + 4);
    assert_st_code(mem_account_check(&query), ST_OUT_OF_MEMORY);
    buf_cut(&b, 5);
    buf_charge_to(&b, NULL); /* the error itself is not to be lost */
    buf_append_cstr(&b, "!");
    assert_string_equal(buf_cstr(&b), "first!");
    buf_deinit(&b);
    assert_int_equal(query.used, 0);
    heap_destroy(heap);
}

static void arenas_copy_within_limit(void **state)
{
    static const char  large[2 * MB];
    struct heap       *heap = heap_new();
    struct mem_account query;
    struct arena      *a, *other;
    slice              value = slice_make(large, sizeof large), copy;

    (void)state;
    mem_account_init(&query, NULL, "query", 3 * MB);
    a = arena_new(heap, &query);
    assert_st_ok(arena_try_copy(a, value, &copy));
    assert_ptr_not_equal(copy.data, large);
    assert_st_code(arena_try_copy(a, value, &copy), ST_OUT_OF_MEMORY);
    assert_st_ok(arena_check(a));
    /* Rows are kept without a check for each: the next one tells. */
    copy = arena_copy(a, value);
    assert_ptr_not_equal(copy.data, large);
    assert_ptr_equal(arena_copy(a, value).data, copy.data);
    assert_st_code(arena_check(a), ST_OUT_OF_MEMORY);
    other = arena_new(NULL, NULL);
    assert_string_equal(arena_strdup(other, "tree"), "tree");
    arena_adopt(a, other);
    assert_int_equal(arena_size(a), query.used);
    arena_free(a);
    assert_int_equal(query.used, 0);
    heap_destroy(heap);
}

int main(void)
{
    static const struct CMUnitTest tests[] = {
        T("the statement that holds the most fails, not the one that asks", largest_fails),
        T("caches are reclaimed before a statement fails", caches_go_first),
        T("a session without a statement is not chosen", idle_ones_are_spared),
        T("the reserve serves sessions that hold little memory", reserve_is_for_small_ones),
        T("small sessions of a role that holds little are served when another role fills the pool",
          small_groups_are_spared),
        T("a size near the end of the range is refused", sizes_do_not_overflow),
        T("a buffer drops what exceeds its account's limit, and the account reports it",
          buffers_drop_over_limit),
        T("an arena copies a large value only if its account has the memory",
          arenas_copy_within_limit),
    };

    return cmocka_run_group_tests_name("base/account", tests, NULL, NULL);
}
