/* Two catalogs over one store stand for two nodes: what one commits, the other must see. */
#include "sql/catalog/internal.h"
#include "sql/sequence/sequence.h"
#include "tests/unit/sql/catalog/fixture.h"

struct pair {
    struct catalog *here, *there;
};

static struct pair pair_open(struct txn_fixture *f)
{
    struct pair p;

    assert_st_ok(catalog_open(f->env, f->txns, "admin", &p.here));
    assert_st_ok(catalog_open(f->env, f->txns, "admin", &p.there));
    catalog_share(p.here);
    catalog_share(p.there);
    return p;
}

static void pair_close(struct pair *p)
{
    catalog_close(p->here);
    catalog_close(p->there);
}

static void make_table(struct txn_fixture *f, struct catalog *c, uint32_t oid, const char *name)
{
    struct actor a = actor_begin(f, c);

    assert_st_ok(catalog_put_table(a.view, simple_table(f->arena, oid, name)));
    actor_commit(&a);
}

static bool has_table(struct txn_fixture *f, struct catalog *c, const char *name)
{
    struct actor             a = actor_begin(f, c);
    const struct table_desc *t;

    assert_st_ok(catalog_table_by_name(a.view, NULL, name, &t));
    actor_end(&a);
    return t != NULL;
}

TXN_TEST(finds_new)
{
    struct pair p = pair_open(f);

    make_table(f, p.here, 20000, "t");
    assert_true(has_table(f, p.there, "t"));
    assert_false(has_table(f, p.there, "u"));
    pair_close(&p);
}

TXN_TEST(follows_drops_and_renames)
{
    struct pair  p = pair_open(f);
    struct actor a;

    make_table(f, p.here, 20000, "t");
    make_table(f, p.here, 20010, "u");
    assert_true(has_table(f, p.there, "t"));
    a = actor_begin(f, p.here);
    assert_st_ok(catalog_remove(a.view, OBJECT_TABLE, 20000));
    assert_st_ok(catalog_put_table(a.view, simple_table(f->arena, 20010, "v")));
    actor_commit(&a);
    assert_false(has_table(f, p.there, "t"));
    assert_false(has_table(f, p.there, "u"));
    assert_true(has_table(f, p.there, "v"));
    pair_close(&p);
}

TXN_TEST(keeps_unchanged)
{
    struct pair              p = pair_open(f);
    const struct table_desc *before, *after;
    struct actor             a;
    uint64_t                 version;

    make_table(f, p.here, 20000, "t");
    a = actor_begin(f, p.there);
    assert_st_ok(catalog_table_by_name(a.view, NULL, "t", &before));
    version = catalog_version(a.view);
    assert_st_ok(catalog_refresh(p.there));
    assert_st_ok(catalog_table_by_name(a.view, NULL, "t", &after));
    assert_ptr_equal(before, after);
    assert_int_equal(catalog_version(a.view), version);
    actor_end(&a);
    pair_close(&p);
}

TXN_TEST(far_behind)
{
    struct pair p = pair_open(f);

    for (uint32_t i = 0; i < 200; i++)
        make_table(f, p.here, 30000 + 2 * i, arena_printf(f->arena, "t%u", i));
    assert_true(has_table(f, p.there, "t0"));
    assert_true(has_table(f, p.there, "t199"));
    pair_close(&p);
}

/* The first descriptor is overwritten without the head, so a full read would fail to decode it. */
TXN_TEST(reads_only_changes)
{
    SCOPED(buf) struct buf key = {0};
    struct pair            p = pair_open(f);
    struct actor           a;

    for (uint32_t i = 0; i < 200; i++)
        make_table(f, p.here, 30000 + 2 * i, arena_printf(f->arena, "t%u", i));
    assert_true(has_table(f, p.there, "t199"));
    a = actor_begin(f, p.here);
    catalog_key_descriptor(&key, OBJECT_TABLE, 30000);
    assert_st_ok(txn_put(a.txn, buf_slice(&key), SLICE_LIT("\xff")));
    actor_commit(&a);
    assert_st_ok(catalog_refresh(p.there));

    a = actor_begin(f, p.here);
    assert_st_ok(catalog_remove(a.view, OBJECT_TABLE, 30002));
    actor_commit(&a);
    for (uint32_t i = 0; i < 150; i++)
        make_table(f, p.here, 40000 + i / 2 * 2, arena_printf(f->arena, "u%u", i));
    assert_true(has_table(f, p.there, "t0"));
    assert_false(has_table(f, p.there, "t1"));
    assert_false(has_table(f, p.there, "u0"));
    assert_true(has_table(f, p.there, "u1"));
    assert_true(has_table(f, p.there, "u149"));
    pair_close(&p);
}

TXN_TEST(one_name)
{
    struct pair  p = pair_open(f);
    struct actor a = actor_begin(f, p.there);
    status       st;

    assert_st_ok(catalog_put_table(a.view, simple_table(f->arena, 20010, "t")));
    make_table(f, p.here, 20000, "t");
    st = txn_commit(a.txn);
    assert_int_equal(status_code(st), ST_SERIALIZATION);
    st_clear(st);
    actor_end(&a);
    pair_close(&p);
}

/* ---- sequences ---- */

enum { SEQUENCE = 21000 };

static void make_sequence(struct txn_fixture *f, struct catalog *c)
{
    struct table_desc *t = simple_table(f->arena, SEQUENCE, "s");
    struct actor       a = actor_begin(f, c);

    t->kind = RELATION_SEQUENCE;
    t->index_count = t->column_count = 0;
    t->sequence = (struct sequence_desc){.start = 1,
                                         .first = 1,
                                         .min = 1,
                                         .max = 1000000,
                                         .increment = 1,
                                         .cache = 1,
                                         .type = OID_INT8};
    assert_st_ok(catalog_put_table(a.view, t));
    actor_commit(&a);
}

static int64_t next_value(struct txn_fixture *f, struct catalog *c,
                          struct sequence_session *session)
{
    struct actor       a = actor_begin(f, c);
    struct sql_context x = {
        .catalog = a.view, .txn = a.txn, .user_oid = OID_ROLE_BOOTSTRAP, .sequences = session};
    int64_t v;

    assert_st_ok(sequence_next(&x, SEQUENCE, &v));
    actor_end(&a);
    return v;
}

TXN_TEST(values_differ)
{
    struct pair              p = pair_open(f);
    struct sequence_session *session = sequence_session_new(env_heap(f->env));
    struct umap              seen;

    umap_init(&seen, env_heap(f->env));
    make_sequence(f, p.here);
    for (int i = 0; i < 500; i++) {
        int64_t v = next_value(f, i % 3 == 0 ? p.here : p.there, session);

        assert_false(umap_has(&seen, (uint64_t)v));
        umap_put(&seen, (uint64_t)v, &seen);
    }
    umap_deinit(&seen);
    sequence_session_free(session);
    pair_close(&p);
}

TXN_TEST(setval_is_seen)
{
    struct pair              p = pair_open(f);
    struct sequence_session *session = sequence_session_new(env_heap(f->env));
    struct actor             a;

    make_sequence(f, p.here);
    next_value(f, p.there, session);
    a = actor_begin(f, p.here);
    struct sql_context x = {
        .catalog = a.view, .txn = a.txn, .user_oid = OID_ROLE_BOOTSTRAP, .sequences = session};
    assert_st_ok(sequence_set(&x, SEQUENCE, 5000, true));
    actor_end(&a);
    assert_int_equal(next_value(f, p.there, session), 5001);
    sequence_session_free(session);
    pair_close(&p);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("a table made on another node is found by its name", finds_new),
        T("what another node drops or renames is gone at once", follows_drops_and_renames),
        T("a refresh leaves what has not changed as it is", keeps_unchanged),
        T("a node that has missed more than the head lists catches up", far_behind),
        T("in a large catalog, such a node reads only what has changed", reads_only_changes),
        T("a name is taken once, even without a claim", one_name),
        T("two nodes never take the same value of a sequence", values_differ),
        T("a setval() on one node counts on the other", setval_is_seen),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
