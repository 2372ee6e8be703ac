/* Rows that are added to sets, and reads of whole sets. */
#include <inttypes.h>

#include "check/workload.h"

static const char *const tables[] = {
    "drop table if exists chaos_set",
    "create table chaos_set (id int8, element int8, primary key (id, element))",
    NULL,
};

static void read_set(struct client *c, uint64_t key)
{
    c->reads = true;
    buf_printf(&c->value, "[%" PRIu64 ",null]", key);
    client_invoke(c, "read");
    if (!client_run(c, "select element from chaos_set where id = %" PRIu64, key))
        return;
    buf_printf(&c->answer, "[%" PRIu64 ",[", key);
    for (size_t i = 0; i < client_rows(c); i++)
        buf_printf(&c->answer, "%s%lld", i > 0 ? "," : "", client_cell(c, i, 0));
    buf_append_cstr(&c->answer, "]]");
    client_succeed(c);
}

static void operate(struct client *c)
{
    uint64_t key, element;

    if (client_below(c, 4) == 0) {
        read_set(c, client_read_key(c));
        return;
    }
    key = client_write_key(c, &element);
    buf_printf(&c->value, "[%" PRIu64 ",%" PRIu64 "]", key, element);
    client_invoke(c, "add");
    if (client_run(c, "insert into chaos_set values (%" PRIu64 ", %" PRIu64 ")", key, element))
        client_succeed(c);
}

static void read_any(struct client *c)
{
    read_set(c, client_read_key(c));
}

static bool read_last(struct client *c, uint64_t i)
{
    if (i >= c->work->next_key)
        return false;
    read_set(c, i);
    return true;
}

const struct workload workload_set = {
    .name = "set", .tables = tables, .operate = operate, .read = read_any, .read_last = read_last};
