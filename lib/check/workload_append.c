/* Transactions that append to lists and read them. Lists are texts in three tables, found by
 * primary key or by an index.
 *
 * In the workload "owners", all keys begin with an owner. Most transactions use one owner, and most
 * of an owner's use one server, so a cluster finds a family of indexes and spreads it. */
#include "check/workload.h"

#include <stdio.h>

enum { STEPS_MAX = 4, TABLES = 3, READS_AT_END = 8, OWNERS = 12, STRAY_ONE_IN = 16 };

static const char *const tables[] = {
    "drop table if exists chaos_append_0, chaos_append_1, chaos_append_2",
    "create table chaos_append_0 (id int8 primary key, alias int8 not null, list text not null)",
    "create table chaos_append_1 (id int8 primary key, alias int8 not null, list text not null)",
    "create table chaos_append_2 (id int8 primary key, alias int8 not null, list text not null)",
    "create index on chaos_append_0 (alias)",
    "create index on chaos_append_1 (alias)",
    "create index on chaos_append_2 (alias)",
    NULL,
};

#define OWNED_COLUMNS                                                                              \
    " (owner int8, id int8, alias int8 not null, list text not null, primary key (owner, id))"

static const char *const owned_tables[] = {
    "drop table if exists chaos_owners_0, chaos_owners_1, chaos_owners_2",
    "create table chaos_owners_0" OWNED_COLUMNS,
    "create table chaos_owners_1" OWNED_COLUMNS,
    "create table chaos_owners_2" OWNED_COLUMNS,
    "create index on chaos_owners_0 (owner, alias)",
    "create index on chaos_owners_1 (owner, alias)",
    "create index on chaos_owners_2 (alias)",
    NULL,
};

struct step {
    uint64_t key, value; /* value 0: a read */
};

static uint64_t owner_count(const struct client *c)
{
    return c->work->workload == &workload_owners ? OWNERS : 1;
}

/* The pieces of SQL that name a list's row. The first three are empty if there are no owners. */
struct row {
    const char *owner_column;
    char        owner_value[8], owner_condition[24], table[24];
};

static struct row row_of(const struct client *c, uint64_t key)
{
    struct row r = {.owner_column = ""};
    int        owner = (int)(key % owner_count(c));

    snprintf(r.table, sizeof r.table, "chaos_%s_%d", c->work->workload->name,
             (int)(key / owner_count(c) % TABLES));
    if (owner_count(c) > 1) {
        r.owner_column = "owner, ";
        snprintf(r.owner_value, sizeof r.owner_value, "%d, ", owner);
        snprintf(r.owner_condition, sizeof r.owner_condition, "owner = %d and ", owner);
    }
    return r;
}

static void put_step(struct buf *out, const struct step *s, const char *list)
{
    buf_append_cstr(out, out->size > 1 ? "," : "");
    if (s->value == 0)
        buf_printf(out, "[\"r\",%llu,%s]", (unsigned long long)s->key, list);
    else
        buf_printf(out, "[\"append\",%llu,%llu]", (unsigned long long)s->key,
                   (unsigned long long)s->value);
}

static bool read_list(struct client *c, const struct step *s)
{
    SCOPED(buf) struct buf list = {0};
    const struct row       r = row_of(c, s->key);

    if (!client_run(c, "select list from %s where %s%s = %llu", r.table, r.owner_condition,
                    client_below(c, 2) == 0 ? "id" : "alias", (unsigned long long)s->key))
        return false;
    buf_printf(&list, "[%s]", client_rows(c) > 0 ? client_text(c, 0, 0) : "");
    put_step(&c->answer, s, buf_cstr(&list));
    return true;
}

/* In one statement, or by an update that finds nothing and an insert. */
static bool append(struct client *c, const struct step *s)
{
    const struct row   r = row_of(c, s->key);
    unsigned long long key = s->key, value = s->value;

    put_step(&c->answer, s, "");
    if (client_below(c, 2) == 0)
        return client_run(c,
                          "insert into %s as t (%sid, alias, list) values (%s%llu, %llu, '%llu') "
                          "on conflict (%sid) do update set list = t.list || ',' || excluded.list",
                          r.table, r.owner_column, r.owner_value, key, key, value, r.owner_column);
    if (!client_run(c, "update %s set list = list || ',%llu' where %sid = %llu", r.table, value,
                    r.owner_condition, key))
        return false;
    return client_changed(c) > 0 ||
           client_run(c, "insert into %s (%sid, alias, list) values (%s%llu, %llu, '%llu')",
                      r.table, r.owner_column, r.owner_value, key, key, value);
}

static void perform(struct client *c, const struct step *steps, size_t count)
{
    c->reads = true;
    buf_append_cstr(&c->value, "[");
    for (size_t i = 0; i < count; i++) {
        put_step(&c->value, &steps[i], "null");
        c->reads &= steps[i].value == 0;
    }
    buf_append_cstr(&c->value, "]");
    client_invoke(c, "txn");
    buf_append_cstr(&c->answer, "[");
    if (!client_begin(c))
        return;
    for (size_t i = 0; i < count; i++) {
        if (!(steps[i].value == 0 ? read_list(c, &steps[i]) : append(c, &steps[i])))
            return;
    }
    buf_append_cstr(&c->answer, "]");
    (void)client_commit(c);
}

/* `usual`, or now and then any owner. */
static uint64_t choose_owner(struct client *c, uint64_t usual)
{
    if (owner_count(c) == 1)
        return 0;
    return client_below(c, STRAY_ONE_IN) == 0 ? client_below(c, OWNERS) : usual % OWNERS;
}

/* Each server is the home of three owners. */
static uint64_t choose_home_owner(struct client *c)
{
    return owner_count(c) > 1 ? choose_owner(c, 3 * (uint64_t)c->target + client_below(c, 3)) : 0;
}

/* Each owner has a list for each key of the work. */
static void operate(struct client *c)
{
    struct step steps[STEPS_MAX];
    size_t      count = 1 + client_below(c, STEPS_MAX);
    uint64_t    owner = choose_home_owner(c);

    for (size_t i = 0; i < count; i++) {
        if (client_below(c, 2) == 0)
            steps[i] = (struct step){.key = client_read_key(c)};
        else
            steps[i].key = client_write_key(c, &steps[i].value);
        steps[i].key = steps[i].key * owner_count(c) + choose_owner(c, owner);
    }
    perform(c, steps, count);
}

static void read_any(struct client *c)
{
    uint64_t key = client_read_key(c) * owner_count(c);

    perform(c, &(struct step){.key = key + choose_home_owner(c)}, 1);
}

static bool read_last(struct client *c, uint64_t i)
{
    struct step steps[READS_AT_END];
    size_t      count = 0;
    uint64_t    end = c->work->next_key * owner_count(c);

    for (uint64_t key = i * READS_AT_END; key < end && count < READS_AT_END; key++)
        steps[count++] = (struct step){.key = key};
    if (count > 0)
        perform(c, steps, count);
    return count > 0;
}

const struct workload workload_append = {.name = "append",
                                         .tables = tables,
                                         .operate = operate,
                                         .read = read_any,
                                         .read_last = read_last};

const struct workload workload_owners = {.name = "owners",
                                         .tables = owned_tables,
                                         .operate = operate,
                                         .read = read_any,
                                         .read_last = read_last};
