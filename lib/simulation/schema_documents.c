/* The "documents" workload: clients move text between the large values of rows, so that the values
 * grow, shrink, and enter and leave their rows. It records no history. In every snapshot, each value
 * must match the digest in its row, and the total length must be constant. Client 0 also changes
 * the schema. In some seeds a subscriber copies the table (replication.c). */
#include "simulation/schema.h"

enum { SLOTS = 8, BODY_SIZE = 5000, MOVED_MAX = 3000, PAUSE_US = 60 * MS };

static const char *const tables[] = {
    DOCUMENT_TABLE "; insert into doc select i, i, 0, b, md5(b), b::bytea "
                   "from generate_series(0, 7) i, repeat(i::text, 5000) b on conflict do nothing",
    "create or replace function check_doc() returns trigger language plpgsql as $$ begin "
    "assert md5(old.body) = old.digest and (new is null or md5(new.body) = new.digest); "
    "return coalesce(new, old); end $$",
    NULL,
};

/* The history may be gone, a job may be changing the table, and a row may be moving. */
static const char refusals[] = "23505 42P01 42P07 42704 22023 55000 55006 55P03";

/* Of a row: its length, and whether its values are right. */
#define VERDICT                                                                                    \
    "length(body), (md5(body) = digest and "                                                       \
    "coalesce(get_byte(extra, 0) = get_byte(extra, length(extra) - 1), true))::int"

static int any_slot(struct client *c)
{
    return (int)client_below(c, SLOTS);
}

/* ---- reads ---- */

struct tally {
    size_t    rows;
    long long length;
};

/* The last result has the columns of VERDICT. */
static void check_rows(struct client *c, struct tally *sum)
{
    for (size_t i = 0; i < client_rows(c); i++) {
        if (client_cell(c, i, 1) != 1)
            simulation_fail(client_simulation(c), "a large value does not belong to its row");
        sum->rows++;
        sum->length += client_cell(c, i, 0);
    }
}

static void check_total(struct client *c, struct tally sum)
{
    client_simulation(c)->result->documents.reads++;
    if (sum.rows != SLOTS || sum.length != SLOTS * BODY_SIZE)
        simulation_fail(client_simulation(c), "a snapshot has %zu documents of %lld characters",
                        sum.rows, sum.length);
}

static bool read_all(struct client *c, const char *rest)
{
    struct tally sum = {0};

    if (!client_run(c, "select " VERDICT " from doc %s", rest))
        return false;
    check_rows(c, &sum);
    check_total(c, sum);
    return true;
}

static bool read_somehow(struct client *c)
{
    static const char *const rests[] = {"", "order by slot", "order by id desc",
                                        "join generate_series(0, 99) g on slot = g"};

    return read_all(c, rests[client_below(c, ARRAY_LEN(rests))]);
}

/* ---- writes ---- */

/* A row that is being deleted and inserted again may be missed at READ COMMITTED. */
static bool has_changed_one(struct client *c)
{
    if (client_rows(c) == 1) {
        check_rows(c, &(struct tally){0});
        return true;
    }
    client_give_up(c, "no such document");
    return false;
}

static bool move_text(struct client *c)
{
    int size = 1 + (int)client_below(c, MOVED_MAX), letter = 'a' + (int)client_below(c, 26);

    return client_run(c,
                      "update doc set body = substr(body, %d + 1), digest = md5(substr(body, %d + "
                      "1)) where slot = %d and length(body) > %d returning " VERDICT,
                      size, size, any_slot(c), size) &&
           has_changed_one(c) &&
           client_run(c,
                      "update doc set body = body || repeat('%c', %d), digest = md5(body || "
                      "repeat('%c', %d)) where slot = %d returning " VERDICT,
                      letter, size, letter, size, any_slot(c)) &&
           has_changed_one(c);
}

/* None of these changes a body. */
static bool change_row(struct client *c)
{
    int slot = any_slot(c);

    switch (client_below(c, 8)) {
    case 0:
        return client_run(c, "update doc set id = -1 - id where slot = %d", slot);
    case 1:
        return client_run(c,
                          "with d as (delete from doc where slot = %d returning *) "
                          "insert into doc table d",
                          slot);
    case 2:
        return client_run(c,
                          "update doc set extra = nullif(repeat('%d', %d), '')::bytea where "
                          "slot >= %d",
                          slot, MOVED_MAX * (int)client_below(c, 4), slot);
    case 3:
        return client_run(c, "update doc set body = body || '', n = n + 1 where slot = %d", slot);
    case 4:
        if (!client_run(c, "select " VERDICT " from doc where slot >= %d for update", slot))
            return false;
        check_rows(c, &(struct tally){0});
        return true;
    case 5:
        return client_run(c,
                          "insert into doc select * from doc where slot = %d for update "
                          "on conflict (slot) do update set n = length(doc.body)",
                          slot);
    default:
        return client_run(c, "update doc set n = n + 1 where slot = %d", slot);
    }
}

static bool write_somehow(struct client *c)
{
    switch (client_below(c, 5)) {
    case 0:
        return client_run(c, "savepoint s") && move_text(c) && change_row(c) &&
               client_run(c, "%s s", client_below(c, 2) == 0 ? "rollback to" : "release");
    case 1:
    case 2:
        return move_text(c);
    default:
        return change_row(c);
    }
}

/* The cursor keeps its snapshot, while its own transaction and others replace the values. */
static bool write_under_cursor(struct client *c)
{
    struct tally sum = {0};

    if (!client_run(c, "declare docs cursor for select " VERDICT " from doc"))
        return false;
    do {
        if (!write_somehow(c) || !client_run(c, "fetch 3 from docs"))
            return false;
        check_rows(c, &sum);
    } while (client_rows(c) == 3);
    check_total(c, sum);
    return client_run(c, "close docs");
}

static void run_transaction(struct client *c)
{
    if (!schema_begin(c, schema_any_isolation(c)))
        return;
    for (uint64_t left = 1 + client_below(c, 2); left > 0; left--) {
        if (!(client_below(c, 8) == 0 ? write_under_cursor(c) : write_somehow(c)))
            return;
        schema_linger(c);
    }
    if ((client_below(c, 3) != 0 || read_somehow(c)) && client_commit(c))
        client_simulation(c)->result->documents.commits++;
}

/* ---- the clients ---- */

static bool change_schema(struct client *c)
{
    static const char *const changes[] = {
        "create or replace trigger early before update or delete on doc for each row "
        "execute function check_doc()",
        "drop trigger if exists late on doc; create constraint trigger late after update or delete "
        "on doc initially deferred for each row execute function check_doc()",
        "drop trigger if exists early on doc; drop trigger if exists late on doc",
        "drop trigger if exists early on doc; drop trigger if exists late on doc; "
        "drop index if exists doc_md5",
        "create index concurrently if not exists doc_md5 on doc (md5(body))",
        "alter table doc alter n type int using n + 0",
        "alter table doc alter body type text using body || ''",
        "alter table doc alter body set storage main",
        "alter table doc alter body set storage extended",
        "alter table doc alter body set storage external",
        "restore table doc to system time '-300ms'",
    };

    return client_run(c, "%s", changes[client_below(c, ARRAY_LEN(changes))]);
}

static void operate(struct client *c)
{
    struct simulation *s = client_simulation(c);

    client_sleep(c, client_below(c, PAUSE_US));
    client_expect(c, refusals);
    if (client_number(c) == 0 && client_below(c, 4) == 0)
        s->result->documents.schema_changes += change_schema(c);
    else if (client_below(c, 4) == 0)
        (void)read_somehow(c);
    else if (client_below(c, 6) == 0)
        (void)change_row(c);
    else
        run_transaction(c);
}

static bool read_last(struct client *c, uint64_t i)
{
    (void)i;
    client_expect(c, refusals);
    return !read_all(c, "");
}

const struct workload workload_documents = {
    .name = "documents", .tables = tables, .operate = operate, .read_last = read_last};
