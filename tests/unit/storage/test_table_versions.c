/* A store that has been upgraded has tables of each version. Those of version 1 are plain and those
 * of version 2 encrypted, so a store has one of the two. tests/sim/test_store.c mixes them at
 * random. */
#include <stdio.h>

#include "env/sim/sim.h"
#include "storage/ingest.h"
#include "storage/lsm/lsm_internal.h"
#include "storage/block_slice.h"
#include "tests/common/test.h"

enum { ROWS = 100, TABLES = 3, TS = 100 };

struct trial {
    const uint8_t *key; /* of the store; NULL: it is plain */
    struct engine *engine;
    bool           is_done;
};

struct row {
    char key[8], value[3];
};

#define BYTES(array) slice_make(array, sizeof array)

/* The value has the form of a row with one integer. */
static struct row row_of(uint16_t number)
{
    struct row r = {.value = {1, 1, (char)(number % 100)}};

    snprintf(r.key, sizeof r.key, "%07u", (unsigned)number);
    return r;
}

static void open_store(struct env *env, struct trial *t)
{
    struct engine_options o = {.path = "store", .store_key = t->key};

    assert_st_ok(engine_open(env, &o, &t->engine));
}

static void add_table(const struct trial *t, unsigned table)
{
    struct engine_builder *b;

    assert_st_ok(engine_builder_open(t->engine, &(struct engine_builder_options){0}, &b));
    for (unsigned i = table * ROWS; i < (table + 1) * ROWS; i++) {
        struct row r = row_of((uint16_t)i);

        assert_st_ok(engine_builder_put(b, BYTES(r.key), TS, BYTES(r.value)));
    }
    assert_st_ok(engine_ingest(t->engine, b, 0, 0));
    engine_builder_close(b);
}

static unsigned version_of(const struct trial *t, size_t table)
{
    struct lsm                 *l = lsm_of(t->engine);
    const struct version_level *last = &l->set.current->levels[LSM_LEVELS - 1];
    struct lsm_table           *opened;

    assert_int_equal(last->count, TABLES);
    assert_st_ok(lsm_table_of(l, last->tables[table], &opened));
    return table_footer_version(lsm_table_footer(opened));
}

static void check_rows(const struct trial *t)
{
    struct engine_iter *it;

    assert_st_ok(engine_iter_open(
        t->engine, &(struct engine_iter_options){.mode = ENGINE_ITER_VISIBLE, .ts = TS}, &it));
    assert_st_ok(engine_iter_first(it));
    for (unsigned i = 0; i < TABLES * ROWS; i++) {
        struct row          r = row_of((uint16_t)i);
        struct engine_value v;

        assert_true(it->valid && slice_eq(it->key, BYTES(r.key)));
        assert_true(slice_eq(it->value, BYTES(r.value)));
        assert_st_ok(engine_get(t->engine, NULL, BYTES(r.key), TS, &v));
        assert_true(v.found && slice_eq(v.value, BYTES(r.value)));
        assert_st_ok(engine_iter_next(it));
    }
    assert_false(it->valid);
    engine_iter_close(it);
}

static void upgrade_main(struct env *env, void *arg)
{
    static const char bounds[] = {LSM_SPACE_DATA, LSM_SPACE_END};
    struct lsm_span   all = {slice_make(bounds, 1), slice_make(bounds + 1, 1)};
    struct trial     *t = arg;

    open_store(env, t);
    add_table(t, 0);
    engine_separate_history(t->engine);
    add_table(t, 1);
    engine_allow_columns(t->engine);
    add_table(t, 2);
    engine_close(t->engine);

    open_store(env, t);
    assert_int_equal(version_of(t, 0), t->key != NULL ? TABLE_VERSION_ENCRYPTED : TABLE_VERSION);
    assert_int_equal(version_of(t, 1), TABLE_VERSION_PARTS);
    assert_int_equal(version_of(t, 2), TABLE_VERSION_COLUMNS);
    check_rows(t);

    engine_separate_history(t->engine);
    engine_allow_columns(t->engine);
    assert_st_ok(lsm_convert_to_columns(lsm_of(t->engine), all, false));
    for (size_t i = 0; i < TABLES; i++)
        assert_int_equal(version_of(t, i), TABLE_VERSION_COLUMNS);
    check_rows(t);

    for (int is_allowed = 0; is_allowed < 2; is_allowed++) {
        if (is_allowed)
            engine_allow_row_groups(t->engine);
        assert_st_ok(lsm_convert_to_columns(lsm_of(t->engine), all, true));
        for (size_t i = 0; i < TABLES; i++)
            assert_int_equal(version_of(t, i),
                             is_allowed ? TABLE_VERSION_GROUPS : TABLE_VERSION_COLUMNS);
        check_rows(t);
    }
    engine_close(t->engine);
    t->is_done = true;
}

static bool is_done(void *trial)
{
    return ((const struct trial *)trial)->is_done;
}

static void side_by_side(UNUSED void **state)
{
    static const uint8_t key[32] = "the key of a store under test...";

    for (int is_encrypted = 0; is_encrypted < 2; is_encrypted++) {
        struct sim  *sim = sim_new(1, NULL);
        struct trial t = {.key = is_encrypted ? key : NULL};

        (void)sim_add_node(sim, "store", upgrade_main, &t);
        assert_int_equal(sim_run_until(sim, is_done, &t, 60 * 1000000ull), SIM_DONE);
        sim_free(sim);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("tables of all versions open side by side, and the older ones can be converted",
          side_by_side),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
