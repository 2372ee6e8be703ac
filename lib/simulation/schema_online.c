/* The "online" workload: jobs alter a table while writers at all isolation levels use it.
 *
 * A row is identified by its `tag`, and holds the list of that key. Writers change everything else:
 * the primary key `id`, the unique value `u`, and the parent `p`. The column `w` changes its type.
 *
 * With half of the seeds, writers respect all constraints, so neither they nor a job may hit a
 * violation. With the other seeds, they also write invalid rows unless a constraint stops them. */
#include "simulation/schema.h"

enum { ROWS = 10, CANCEL_MS = 150 };

static const char *const tables[] = {
    "drop table if exists item, parent; "
    "create table parent (id int primary key); "
    "create table item (id int primary key, tag int, u int, p int, w int, list text); "
    "insert into parent select generate_series(0, 9); "
    "insert into item select id, id, id, id, 1, '' from parent",
    NULL,
};

#define DUPLICATE  "u = (select max(u) from item)"
#define VIOLATIONS "23502 23503 23505 23514 22003"
/* Another client has made the same change, or its job has the table. */
#define RACES "42P07 42710 42704 55P03"

struct item {
    long long id, u, p;
};

static bool spoils(const struct client *c)
{
    return c->work->options.seed / 2 % 2 == 0;
}

/* A value that no row has had. The sign lets rows move to both sides of a job's position. */
static long long new_value(struct client *c)
{
    return (ROWS + schema_new_number(c)) * (client_below(c, 2) == 0 ? 1LL : -1LL);
}

/* ---- writers ---- */

/* READ COMMITTED misses a row whose primary key has changed during the wait. */
static bool lock_item(struct client *c, int tag, struct item *out)
{
    if (!client_run(c, "select id, u, p from item where tag = %d for no key update", tag) ||
        client_rows(c) == 0)
        return false;
    *out = (struct item){client_cell(c, 0, 0), client_cell(c, 0, 1), client_cell(c, 0, 2)};
    return true;
}

static bool set(struct client *c, int tag, const char *column, long long value)
{
    if (!client_run(c, "update item set %s = %lld where tag = %d", column, value, tag))
        return false;
    if (client_changed(c) == 1)
        return true;
    /* A lock may be lost while a statement runs. The next statement must report that. */
    if (client_commit(c))
        simulation_fail(client_simulation(c), "an update misses the locked row %d", tag);
    return false;
}

/* Take the primary key or the unique value of a later row, which gets ours. */
static bool swap(struct client *c, int tag, const struct item *own)
{
    int         other_tag = tag + 1 + (int)client_below(c, ROWS - tag);
    bool        of_id = client_below(c, 2) == 0;
    const char *column = of_id ? "id" : "u";
    struct item other;

    return other_tag == ROWS ||
           (lock_item(c, other_tag, &other) && set(c, tag, column, new_value(c)) &&
            set(c, other_tag, column, of_id ? own->id : own->u) &&
            set(c, tag, column, of_id ? other.id : other.u));
}

static bool insert_again(struct client *c, int tag, const struct item *own)
{
    return client_run(c, "delete from item where tag = %d returning list", tag) &&
           client_run(c, "insert into item values (%lld, %d, %lld, %lld, 1, '%s')%s",
                      client_below(c, 2) == 0 ? own->id : new_value(c), tag, own->u, own->p,
                      client_text(c, 0, 0), spoils(c) ? "" : " on conflict do nothing");
}

/* Afterwards the row satisfies all constraints. */
static bool renew(struct client *c, int tag, const struct item *own)
{
    long long value = new_value(c);

    return client_run(c, "insert into parent values (%lld)", value) &&
           client_run(c, "update item set u = %lld, p = %lld, w = 1 where tag = %d", value, value,
                      tag) &&
           client_run(c, "delete from parent where id = %lld", own->p);
}

static bool spoil(struct client *c, int tag, const struct item *own)
{
    switch (client_below(c, 7)) {
    case 0:
        return set(c, tag, "p", new_value(c));
    case 1:
        return client_run(c, "delete from parent where id = %lld", own->p);
    case 2:
        return set(c, tag, "w", -1);
    case 3:
        return set(c, tag, "w", 100000);
    case 4:
        return client_run(c, "update item set w = null where tag = %d", tag);
    default:
        return client_run(c, "update item set " DUPLICATE " where tag = %d", tag);
    }
}

static bool change_item(struct client *c, int tag, const struct item *own)
{
    switch (client_below(c, spoils(c) ? 8 : 7)) {
    case 0:
    case 1:
        return set(c, tag, "id", new_value(c));
    case 2:
    case 3:
        return swap(c, tag, own);
    case 4:
        return insert_again(c, tag, own);
    case 5:
    case 6:
        return renew(c, tag, own);
    default:
        return spoil(c, tag, own);
    }
}

/* Some transactions get their snapshot, or a version of the table, long before they write. */
static bool begin_early(struct client *c, const char *isolation)
{
    if (!schema_begin(c, isolation))
        return false;
    if (client_below(c, 3) != 0)
        return true;
    if (!client_run(c, "select 1 from %s where id = 0",
                    client_below(c, 2) == 0 ? "item" : "parent"))
        return false;
    schema_linger(c);
    return true;
}

static void write_item(struct client *c)
{
    int         tag = (int)client_below(c, ROWS), value = schema_new_number(c);
    struct item own;

    schema_put_append(&c->value, tag, value);
    client_invoke(c, "txn");
    client_expect(c, spoils(c) ? VIOLATIONS : "");
    if (!begin_early(c, schema_any_isolation(c)) || !lock_item(c, tag, &own) ||
        !client_run(c, "update item set list = list || ',%d' where id = %lld", value, own.id))
        return;
    schema_linger(c);
    if (!change_item(c, tag, &own))
        return;
    schema_linger(c);
    (void)client_commit(c);
}

/* Many rows cross a job's position together. No two values differ only in their sign. */
static void mirror(struct client *c)
{
    const char *column = client_below(c, 3) == 0 ? "u" : "id";

    client_expect(c, spoils(c) ? VIOLATIONS : "");
    if (schema_begin(c, schema_any_isolation(c)) &&
        client_run(c, "select string_agg(id::text, ',') from "
                      "(select id from item for update skip locked) free") &&
        client_run(c, "update item set %s = -%s where id = any ('{%s}')", column, column,
                   client_text(c, 0, 0)))
        (void)client_commit(c);
}

/* ---- readers ---- */

#define ALL_ROWS "select string_agg(concat(tag, ':', id, ':', u), ' ' order by tag) from item"

/* One statement has one snapshot at every level. */
static bool compare_indexes(struct client *c)
{
    if (!client_run(c, "select (select string_agg(tag::text, '' order by tag) from item), "
                       "(" ALL_ROWS "), (" ALL_ROWS " where u between -99999 and 99999), "
                       "(" ALL_ROWS " where tag between 0 and 9)"))
        return false;
    if (strcmp(client_text(c, 0, 0), "0123456789") != 0)
        simulation_fail(client_simulation(c), "the table has the rows %s", client_text(c, 0, 1));
    for (size_t i = 2; i < 4; i++)
        if (strcmp(client_text(c, 0, 1), client_text(c, 0, i)) != 0)
            simulation_fail(client_simulation(c), "the table has %s, an index has %s",
                            client_text(c, 0, 1), client_text(c, 0, i));
    return true;
}

static void read_item(struct client *c, int tag, bool compares)
{
    c->reads = true;
    schema_put_read(&c->value, tag, NULL);
    client_invoke(c, "txn");
    if (compares && !(begin_early(c, schema_any_isolation(c)) && compare_indexes(c)))
        return;
    if (!client_run(c, "select list from item where tag = %d", tag))
        return;
    schema_put_read(&c->answer, tag, client_text(c, 0, 0));
    if (compares)
        (void)client_commit(c);
    else
        client_succeed(c);
}

/* ---- changes ---- */

struct change {
    const char *make, *undo;
    const char
        *is_valid; /* returns a row if the catalog has the constraint as valid; may be NULL */
    const char *violations;
    const char *spoil; /* an assignment that violates it; may be NULL */
};

#define VALID(name) "select 1 from pg_constraint where convalidated and conname = '" name "'"
#define DUPLICATES  "select u + 0 from item group by 1 having count(*) > 1"

static const struct change changes[] = {
    {"create unique index by_u on item (u) include (tag)", "drop index if exists by_u",
     "select 1 from pg_index where indisvalid and indexrelid = to_regclass('by_u')", DUPLICATES,
     DUPLICATE},
    {.make = "reindex table concurrently item",
     .undo = "create unique index if not exists by_u on item (u) include (tag)"},
    {.make = "alter table item alter w type int2",
     .undo = "alter table item alter w type int4",
     .spoil = "w = 100000"},
    {"alter table item add constraint has_parent foreign key (p) references parent",
     "alter table item drop constraint has_parent", VALID("has_parent"),
     "select tag from item where p not in (select id from parent)", "p = 99999"},
    {.make = "create index if not exists by_tag on item (tag, u)",
     .undo = "drop index if exists by_tag"},
    {.make = "drop index concurrently if exists by_tag",
     .undo = "create index if not exists by_tag on item (tag, u)"},
    {"alter table item add constraint positive check (w > 0)",
     "alter table item drop constraint positive", VALID("positive"),
     "select tag from item where w + 0 <= 0", "w = -1"},
    {.make = "alter table item alter id type int8", .undo = "alter table item alter id type int4"},
    {"alter table item add constraint one_u unique (u) include (tag)",
     "alter table item drop constraint one_u",
     "select 1 from pg_index where indisvalid and indexrelid = to_regclass('one_u')", DUPLICATES,
     DUPLICATE},
    {.make = "reindex table concurrently item", .undo = "drop index concurrently if exists by_u"},
    {.make = "alter table item alter u type int8", .undo = "alter table item alter u type int4"},
    {"alter table item alter w set not null", "alter table item alter w drop not null",
     "select 1 from pg_attribute where attrelid = 'item'::regclass and attname = 'w' and "
     "attnotnull",
     "select tag from item where w + 0 is null", "w = null"},
    {.make = "alter table item add if not exists x int default 7",
     .undo = "alter table item drop if exists x"},
    {.make = "alter index item_pkey set (shards = 3)", .undo = "alter table item reset (shards)"},
    {"create unique index spread_u on item (u) include (tag) with (shards = 4)",
     "drop index if exists spread_u",
     "select 1 from pg_index where indisvalid and indexrelid = to_regclass('spread_u')", DUPLICATES,
     DUPLICATE},
};

/* The first read locks the table, so the constraint cannot be dropped between the other two. */
static void audit(struct client *c, const struct change *x)
{
    if (!schema_begin(c, "read committed") || !compare_indexes(c))
        return;
    if (x->is_valid != NULL && client_run(c, "%s", x->is_valid) && client_rows(c) > 0 &&
        client_run(c, "%s", x->violations) && client_rows(c) > 0 && client_commit(c))
        simulation_fail(client_simulation(c), "rows violate what is valid: %s", x->make);
}

static bool run_change(struct client *c, const char *sql)
{
    bool is_done;

    switch (strstr(sql, "concurrently") != NULL ? 1 + client_below(c, 3) : client_below(c, 8)) {
    case 0: /* without a job */
        return begin_early(c, schema_any_isolation(c)) && client_run(c, "%s", sql) &&
               client_commit(c);
    case 1:
        client_expect(c, spoils(c) ? "57014 " RACES " " VIOLATIONS : "57014 " RACES);
        is_done =
            client_run(c, "set statement_timeout = %d", 1 + (int)client_below(c, CANCEL_MS)) &&
            client_run(c, "%s", sql);
        if (!client_run(c, "reset statement_timeout"))
            client_hang_up(c);
        return is_done;
    default:
        return client_run(c, "%s", sql);
    }
}

/* A seed makes only a few kinds of changes, so that they conflict. */
static void change_schema(struct client *c)
{
    const struct change *x =
        &changes[(c->work->options.seed / 4 + client_below(c, 4)) % ARRAY_LEN(changes)];

    client_expect(c, spoils(c) ? RACES " " VIOLATIONS : RACES);
    (void)client_run(c, "%s", x->undo);
    if (spoils(c) && x->spoil != NULL && client_below(c, 2) == 0)
        (void)client_run(c, "update item set %s where tag = %d", x->spoil,
                         (int)client_below(c, ROWS));
    if (run_change(c, x->make))
        audit(c, x);
}

static void operate(struct client *c)
{
    if (client_number(c) == 0 || client_below(c, 60) == 0)
        change_schema(c);
    else if (client_below(c, 200) == 0)
        schema_copy_database(c);
    else if (client_below(c, 5) == 0)
        read_item(c, (int)client_below(c, ROWS), true);
    else if (client_below(c, 4) == 0)
        mirror(c);
    else
        write_item(c);
}

static bool read_last(struct client *c, uint64_t i)
{
    if (i < ROWS) {
        read_item(c, (int)i, i == 0);
    } else if (i < ROWS + ARRAY_LEN(changes) && c->target == 0) {
        audit(c, &changes[i - ROWS]);
        client_succeed(c);
    } else {
        return false;
    }
    return true;
}

const struct workload workload_online = {
    .name = "online", .tables = tables, .operate = operate, .read_last = read_last};
