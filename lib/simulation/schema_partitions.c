/* The "partitions" workload: partitions are attached and detached while their parents are in use.
 *
 * Each row of `item` holds the list of its `tag`. Writers move the rows between partitions, also to
 * those that have just been attached. With half of the seeds, `item` has a default partition, and
 * ATTACH takes rows out of it. Every statement must see every row once.
 *
 * The partitions of `shelf` have one row each, and are detached and attached again. `book`
 * references them. */
#include "simulation/schema.h"

enum { ROWS = 10, PARTS = 48, SHELVES = 3, CANCEL_MS = 150 };

static const char *const tables[] = {
    "drop table if exists book, shelf, item; "
    "create table item (tag int, part int, list text) partition by list (part); "
    "create table item_0 partition of item for values in (0); "
    "insert into item select i, 0, '' from generate_series(0, 9) i; "
    "create table shelf (id int primary key) partition by list (id); "
    "create table shelf_0 partition of shelf for values in (0); "
    "create table shelf_1 partition of shelf for values in (1); "
    "create table shelf_2 partition of shelf for values in (2); "
    "insert into shelf values (0), (1), (2); "
    "create table book (shelf int references shelf)",
    NULL,
};

static bool has_default(const struct client *c)
{
    return c->work->options.seed / 2 % 2 == 0;
}

/* ---- attaching ---- */

static bool sees_all_items(struct client *c)
{
    if (!client_run(c, "select string_agg(tag::text, '' order by tag) from item"))
        return false;
    if (strcmp(client_text(c, 0, 0), "0123456789") != 0)
        simulation_fail(client_simulation(c), "item has the rows %s", client_text(c, 0, 0));
    return true;
}

/* Some transactions lock the parent long before they use it. */
static bool begin_early(struct client *c)
{
    if (!schema_begin(c, schema_any_isolation(c)) ||
        (client_below(c, 2) == 0 && !client_run(c, "select 1 from item where part = 0")))
        return false;
    schema_linger(c);
    return true;
}

static void write_item(struct client *c)
{
    int tag = (int)client_below(c, ROWS), value = schema_new_number(c);

    schema_put_append(&c->value, tag, value);
    client_invoke(c, "txn");
    client_expect(c, "23514");
    if (!begin_early(c) ||
        !client_run(c, "update item set list = list || ',%d', part = %d where tag = %d", value,
                    (int)client_below(c, PARTS), tag))
        return;
    bool is_missed = client_changed(c) != 1;

    schema_linger(c);
    if (client_commit(c) && is_missed)
        simulation_fail(client_simulation(c), "an update misses the row %d", tag);
}

static void read_item(struct client *c, int tag)
{
    c->reads = true;
    schema_put_read(&c->value, tag, NULL);
    client_invoke(c, "txn");
    if (!begin_early(c) || !sees_all_items(c) ||
        !client_run(c, "select list from item where tag = %d", tag))
        return;
    if (client_rows(c) != 1) {
        simulation_fail(client_simulation(c), "a query misses the row %d", tag);
        return;
    }
    schema_put_read(&c->answer, tag, client_text(c, 0, 0));
    (void)client_commit(c);
}

static void attach_item(struct client *c)
{
    int part = 1 + (int)client_below(c, PARTS - 1);

    client_expect(c, "42P07 23514");
    if (has_default(c) &&
        !client_run(c, "create table if not exists rest partition of item default"))
        return;
    if (!schema_begin(c, schema_any_isolation(c)) ||
        !client_run(c, "create table item_%d (like item)", part) ||
        (has_default(c) &&
         !client_run(c,
                     "with moved as (delete from rest where part = %d returning *) "
                     "insert into item_%d table moved",
                     part, part)) ||
        !client_run(c, "alter table item attach partition item_%d for values in (%d)", part, part))
        return;
    schema_linger(c);
    (void)client_commit(c);
}

/* No row has been routed by outdated bounds. */
static void audit_items(struct client *c)
{
    if (client_run(c, "select tag from item where tableoid <> "
                      "coalesce(to_regclass('item_' || part), to_regclass('rest'))") &&
        client_rows(c) > 0)
        simulation_fail(client_simulation(c), "row %s is in the wrong partition",
                        client_text(c, 0, 0));
}

/* ---- detaching ---- */

static void use_shelf(struct client *c)
{
    int shelf = (int)client_below(c, SHELVES);

    client_expect(c, "23503");
    if (!schema_begin(c, schema_any_isolation(c)) ||
        !client_run(c, "insert into shelf select 0 where false"))
        return;
    schema_linger(c);
    if (client_below(c, 3) == 0 ? client_run(c, "insert into book values (%d)", shelf)
                                : client_run(c, "delete from book where shelf = %d", shelf))
        (void)client_commit(c);
}

static void audit_books(struct client *c)
{
    if (schema_begin(c, "read committed") &&
        client_run(c, "lock table book, shelf in access share mode") &&
        client_run(c, "select from book where shelf not in (select id from shelf)") &&
        client_rows(c) > 0 && client_commit(c))
        simulation_fail(client_simulation(c), "a book references a detached shelf");
}

static void count_shelves_twice(struct client *c)
{
    if (!schema_begin(c, client_below(c, 2) == 0 ? "serializable" : "repeatable read") ||
        !client_run(c, "select count(*) from shelf"))
        return;
    long long count = client_cell(c, 0, 0);

    schema_linger(c);
    if (client_run(c, "select count(*) from shelf") && client_cell(c, 0, 0) != count &&
        client_commit(c))
        simulation_fail(client_simulation(c), "the shelves of one snapshot have changed");
}

static void move_shelf(struct client *c)
{
    int shelf = (int)client_below(c, SHELVES);

    client_expect(c, "57014 55000 42P01 42809 23503");
    (void)client_run(c, "alter table shelf detach partition shelf_%d finalize", shelf);
    (void)client_run(c, "alter table shelf attach partition shelf_%d for values in (%d)", shelf,
                     shelf);
    if (client_below(c, 2) == 0)
        return;
    if (client_run(c, "set statement_timeout = %d", (int)client_below(c, CANCEL_MS)))
        (void)client_run(c, "alter table shelf detach partition shelf_%d concurrently", shelf);
    if (!client_run(c, "reset statement_timeout"))
        client_hang_up(c);
}

static void operate(struct client *c)
{
    static void (*const users[])(struct client *) = {write_item, write_item,  write_item,
                                                     use_shelf,  audit_books, count_shelves_twice};

    if (client_number(c) == 0)
        (client_below(c, 2) == 0 ? attach_item : move_shelf)(c);
    else if (client_below(c, 4) == 0)
        read_item(c, (int)client_below(c, ROWS));
    else
        users[client_below(c, ARRAY_LEN(users))](c);
}

static bool read_last(struct client *c, uint64_t i)
{
    if (i < ROWS) {
        read_item(c, (int)i);
    } else if (i == ROWS) {
        audit_items(c);
        client_succeed(c);
    }
    return i <= ROWS;
}

const struct workload workload_partitions = {
    .name = "partitions", .tables = tables, .operate = operate, .read_last = read_last};
