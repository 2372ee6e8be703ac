/* Transactions that append to lists and read them. Lists are texts in three tables, found by
 * primary key or by an index. */
#include "check/workload.h"

enum { STEPS_MAX = 4, TABLES = 3, READS_AT_END = 8 };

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

struct step {
    uint64_t key, value; /* value 0: a read */
};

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

    if (!client_run(c, "select list from chaos_append_%d where %s = %llu", (int)(s->key % TABLES),
                    client_below(c, 2) == 0 ? "id" : "alias", (unsigned long long)s->key))
        return false;
    buf_printf(&list, "[%s]", client_rows(c) > 0 ? client_text(c, 0, 0) : "");
    put_step(&c->answer, s, buf_cstr(&list));
    return true;
}

/* In one statement, or by an update that finds nothing and an insert. */
static bool append(struct client *c, const struct step *s)
{
    int                table = (int)(s->key % TABLES);
    unsigned long long key = s->key, value = s->value;

    put_step(&c->answer, s, "");
    if (client_below(c, 2) == 0)
        return client_run(c,
                          "insert into chaos_append_%d as t (id, alias, list) values (%llu, %llu, "
                          "'%llu') on conflict (id) do update set list = t.list || ',' || "
                          "excluded.list",
                          table, key, key, value);
    if (!client_run(c, "update chaos_append_%d set list = list || ',%llu' where id = %llu", table,
                    value, key))
        return false;
    return client_changed(c) > 0 ||
           client_run(c,
                      "insert into chaos_append_%d (id, alias, list) values (%llu, %llu, '%llu')",
                      table, key, key, value);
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

static void operate(struct client *c)
{
    struct step steps[STEPS_MAX];
    size_t      count = 1 + client_below(c, STEPS_MAX);

    for (size_t i = 0; i < count; i++) {
        if (client_below(c, 2) == 0)
            steps[i] = (struct step){.key = client_read_key(c)};
        else
            steps[i].key = client_write_key(c, &steps[i].value);
    }
    perform(c, steps, count);
}

static void read_any(struct client *c)
{
    perform(c, &(struct step){.key = client_read_key(c)}, 1);
}

static bool read_last(struct client *c, uint64_t i)
{
    struct step steps[READS_AT_END];
    size_t      count = 0;

    for (uint64_t key = i * READS_AT_END; key < c->work->next_key && count < READS_AT_END; key++)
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
