/* Every connection listens, and sends unique numbers. Its transactions also draw *tickets*: rows
 * with a sequence value and a random value, which a replay must neither change nor share. */
#include <inttypes.h>
#include <stdio.h>

#include "check/workload.h"

enum { BATCH_MAX = 40 };

static const char *const tables[] = {
    "drop table if exists chaos_notify, chaos_ticket",
    "create table chaos_ticket (number int8 primary key, id bigserial, "
    "nonce uuid default gen_random_uuid(), shown text)",
    "create table chaos_notify (id int8 primary key, n int8)",
    "insert into chaos_notify select i, 0 from generate_series(0, %d - 1) i",
    NULL,
};

static bool start(struct client *c)
{
    c->listener = atomic_fetch_add(&c->work->counter, 1);
    c->has_reported = false;
    return client_run(c, "listen chaos");
}

/* A connection's first report records in the history that it is listening. */
static void report(struct client *c)
{
    buf_printf(&c->value, "[%" PRIu64 ",[]]", c->listener);
    client_invoke(c, "hear");
    buf_printf(&c->answer, "[%" PRIu64 ",[%s]]", c->listener, buf_cstr(&c->heard));
    buf_reset(&c->heard);
    c->has_reported = true;
    client_succeed(c);
}

static bool send_numbers(struct client *c, uint64_t first, uint64_t count)
{
    return client_run(c,
                      "select count(pg_notify('chaos', i::text)) from generate_series(%" PRIu64
                      ", %" PRIu64 ") i",
                      first, first + count - 1);
}

/* Store what RETURNING has shown next to the values themselves. */
static bool draw_ticket(struct client *c, uint64_t number)
{
    char shown[80];

    if (!client_run(c, "insert into chaos_ticket values (%" PRIu64 ") returning id || nonce::text",
                    number))
        return false;
    snprintf(shown, sizeof shown, "%s", client_text(c, 0, 0));
    return client_run(c, "update chaos_ticket set shown = '%s' where number = %" PRIu64, shown,
                      number);
}

/* Includes a write to another range, occasional conflicts, and a part that is rolled back. */
static bool send_in_transaction(struct client *c, uint64_t first, uint64_t count)
{
    uint64_t key = client_below(c, c->work->options.keys);

    return client_begin(c) && send_numbers(c, first, count) && draw_ticket(c, first) &&
           client_run(c, "select from chaos_notify where id = %" PRIu64,
                      client_below(c, c->work->options.keys)) &&
           client_run(c, "savepoint s") && client_run(c, "notify chaos, '-1'") &&
           client_run(c, "rollback to s") &&
           client_run(c, "update chaos_notify set n = n + 1 where id = %" PRIu64, key) &&
           (count == 1 || draw_ticket(c, first + 1));
}

static void notify(struct client *c)
{
    uint64_t count = 1 + client_below(c, BATCH_MAX);
    uint64_t first = atomic_fetch_add(&c->work->counter, count);

    buf_printf(&c->value, "[%" PRIu64 ",%" PRIu64 "]", first, count);
    client_invoke(c, "notify");
    if (client_below(c, 2) == 0) {
        if (send_numbers(c, first, count))
            client_succeed(c);
    } else if (send_in_transaction(c, first, count)) {
        if (client_below(c, 10) == 0)
            client_give_up(c, "it changed its mind");
        else
            (void)client_commit(c);
    }
}

static void operate(struct client *c)
{
    if (!c->has_reported || c->heard.size > 0)
        report(c);
    else
        notify(c);
}

/* The numbers of repeated values, and of tickets that differ from what the client has seen. */
static void audit_tickets(struct client *c)
{
    c->reads = true;
    buf_append_cstr(&c->value, "[0,0]");
    client_invoke(c, "tickets");
    if (!client_run(
            c,
            "select 2 * count(*) - count(distinct id) - count(distinct nonce), "
            "count(*) filter (where shown is distinct from id || nonce::text) from chaos_ticket"))
        return;
    buf_printf(&c->answer, "[%lld,%lld]", client_cell(c, 0, 0), client_cell(c, 0, 1));
    client_succeed(c);
}

static bool read_last(struct client *c, uint64_t i)
{
    if (i < 3)
        operate(c);
    else if (i == 3)
        audit_tickets(c);
    return i <= 3;
}

const struct workload workload_notify = {
    .name = "notify", .tables = tables, .start = start, .operate = operate, .read_last = read_last};
