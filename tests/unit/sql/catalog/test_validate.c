/* The validation of the catalog at commit. */
#include "sql/catalog/dependencies/validate.h"
#include "tests/unit/sql/catalog/fixture.h"

enum { TABLE = 20000, OTHER = 20010, KEY = 20020 };

static struct table_desc *reader_of(struct arena *a, uint32_t table, int16_t column)
{
    struct table_desc *view = simple_table(a, OTHER, "v");

    view->kind = RELATION_VIEW;
    view->index_count = 0;
    view->view_text = "SELECT 1";
    view->depends_count = 1;
    view->depends = ARENA_NEW(a, struct relation_dependency);
    *view->depends = (struct relation_dependency){table, column};
    return view;
}

/* Put one or two relations in one transaction. */
static void commit(struct txn_fixture *f, struct catalog *c, const struct table_desc *x,
                   const struct table_desc *y, bool is_valid)
{
    struct actor a = actor_begin(f, c);

    assert_st_ok(catalog_put_table(a.view, x));
    if (y != NULL)
        assert_st_ok(catalog_put_table(a.view, y));
    if (is_valid)
        assert_st_ok(txn_commit(a.txn));
    else
        assert_st_code(txn_commit(a.txn), ST_INVALID_OBJECT_DEFINITION);
    actor_end(&a);
}

CATALOG_TEST(missing_target)
{
    commit(f, c, reader_of(f->arena, TABLE, 0), NULL, false);
    commit(f, c, reader_of(f->arena, TABLE, 3), simple_table(f->arena, TABLE, "t"), false);
    commit(f, c, reader_of(f->arena, TABLE, 2), simple_table(f->arena, TABLE, "t"), true);
}

CATALOG_TEST(lost_target)
{
    struct table_desc *t = simple_table(f->arena, TABLE, "t");

    commit(f, c, reader_of(f->arena, TABLE, 2), t, true);
    t->columns[1].dropped = true;
    commit(f, c, t, NULL, false);
    struct actor a = actor_begin(f, c);

    assert_st_ok(catalog_remove(a.view, OBJECT_TABLE, TABLE));
    assert_st_code(txn_commit(a.txn), ST_INVALID_OBJECT_DEFINITION);
    actor_end(&a);
}

CATALOG_TEST(foreign_key_sides)
{
    struct table_desc     *parent = simple_table(f->arena, TABLE, "parent");
    struct table_desc     *child = simple_table(f->arena, OTHER, "child");
    struct constraint_desc key = {KEY,
                                  CONSTRAINT_FOREIGN,
                                  "key",
                                  .column_count = 1,
                                  .columns = {1},
                                  .index_oid = TABLE + 1,
                                  .ref_table_oid = TABLE,
                                  .ref_columns = {1},
                                  .on_delete = FK_NO_ACTION,
                                  .on_update = FK_NO_ACTION};

    parent->indexes[1].unique = true;
    child->constraints = &key;
    child->constraint_count = 1;
    commit(f, c, parent, child, false);
    parent->inbound = &(struct inbound_fk){OTHER, KEY, false};
    parent->inbound_count = 1;
    commit(f, c, parent, child, true);
    child->constraint_count = 0;
    commit(f, c, child, NULL, false);
    parent->index_count = 1;
    commit(f, c, parent, NULL, false);
    parent->inbound_count = 0;
    commit(f, c, parent, child, true);
}

CATALOG_TEST(hierarchy_sides)
{
    struct table_desc *parent = simple_table(f->arena, TABLE, "parent");
    struct table_desc *child = simple_table(f->arena, OTHER, "child");

    child->hierarchy = (struct hierarchy){.parent_count = 1, .parents = &parent->oid};
    commit(f, c, parent, child, false);
    parent->hierarchy = (struct hierarchy){.child_count = 1, .children = &child->oid};
    commit(f, c, parent, child, true);
    parent->columns[1].type = OID_BYTEA;
    commit(f, c, parent, NULL, false);
    child->hierarchy.parent_count = 0;
    commit(f, c, child, NULL, false);
}

CATALOG_TEST(old_violation)
{
    struct table_desc *view = reader_of(f->arena, TABLE, 0);
    struct actor       a = actor_begin(f, c);

    assert_st_ok(
        catalog_adopt(a.view, (struct descriptor){OBJECT_TABLE, OTHER, {view}}, ADOPT_AGAIN));
    actor_commit(&a);
    view->name = "renamed";
    commit(f, c, view, NULL, true);
    commit(f, c, reader_of(f->arena, TABLE + 5, 0), NULL, false);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("a new edge needs its target", missing_target),
        T("a relation or column cannot be dropped under its reader", lost_target),
        T("both sides of a foreign key change together", foreign_key_sides),
        T("a parent and its child change together", hierarchy_sides),
        T("an orphan can be recovered and changed, but cannot gain a violation", old_violation),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
