/* Keys in groups: each is written once, and others read the whole group meanwhile. */
#include "check/workload.h"

enum { GROUP = 4 };

static const char *const tables[] = {
    "drop table if exists chaos_fork",
    "create table chaos_fork (id int8 primary key, value int8 not null)",
    NULL,
};

static void write_one(struct client *c)
{
    unsigned long long key = atomic_fetch_add(&c->work->counter, 1);

    buf_printf(&c->value, "[[\"w\",%llu,1]]", key);
    client_invoke(c, "write");
    if (client_run(c, "insert into chaos_fork values (%llu, 1)", key))
        client_succeed(c);
}

/* The group that is being written, or one of those before. */
static void read_group(struct client *c)
{
    uint64_t now = atomic_load(&c->work->counter) / GROUP, back = client_below(c, 3);
    uint64_t group = now > back ? now - back : 0;
    bool     found[GROUP] = {false};

    c->reads = true;
    for (uint64_t i = 0; i < GROUP; i++)
        buf_printf(&c->value, "%s[\"r\",%llu,null]", i == 0 ? "[" : ",",
                   (unsigned long long)(group * GROUP + i));
    buf_append_cstr(&c->value, "]");
    client_invoke(c, "read");
    if (!client_begin(c))
        return;
    for (uint64_t i = 0; i < GROUP; i++) {
        if (!client_run(c, "select value from chaos_fork where id = %llu",
                        (unsigned long long)(group * GROUP + i)))
            return;
        found[i] = client_rows(c) > 0;
    }
    for (uint64_t i = 0; i < GROUP; i++)
        buf_printf(&c->answer, "%s[\"r\",%llu,%s]", i == 0 ? "[" : ",",
                   (unsigned long long)(group * GROUP + i), found[i] ? "1" : "null");
    buf_append_cstr(&c->answer, "]");
    (void)client_commit(c);
}

static void operate(struct client *c)
{
    if (client_below(c, 2) == 0)
        write_one(c);
    else
        read_group(c);
}

const struct workload workload_long_fork = {
    .name = "long-fork", .tables = tables, .operate = operate};
