/* Tests logical replication: the database "copy" subscribes to "postgres", through all nodes.
 *
 * Writers transfer money, record each transfer in a ledger without a key, and swap unique ranks. So
 * a transaction that is lost, repeated, split or out of order breaks the copy's sums or keys. They
 * also truncate, rewrite and restore tables, and disable the subscription. Some transactions change
 * a schema between their writes, so that the stream comes from their statement logs. Others pass a
 * numbered event through an outbox table, of which only inserts are published.
 *
 * With the workloads "vectors", "documents" and "owners", the subscriber copies their tables instead. */
#include "simulation/actor.h"
#include "simulation/families.h"
#include "simulation/schema.h"

enum { WRITERS = 2, ACCOUNTS = 8 };
/* Less than the simulation waits for its clients, so that a difference is reported as one. */
enum { CATCH_UP_US = 50 * SECOND_US };

#define STATE "select concat_ws(' ', state, sqlstate, error) from linera_catalog.subscriptions"
#define WRONG_SUMS                                                                                 \
    "select count(*) filter (where balance <> (select coalesce(sum(amount), 0) from r_ledger "     \
    "where account = id)) + abs(sum(balance)) + (select coalesce((max(n) <> (table r_events) or "  \
    "count(*) <> max(n) - min(n) + 1)::int, 0) from r_outbox) from r_accounts"
#define CONTENTS                                                                                   \
    "select concat((select string_agg(a::text, '' order by id) from r_accounts a), "               \
    "(select (count(*), sum(hashtext(l::text))) from r_ledger l), "                                \
    "(select (count(*), sum(hashtext(r::text))) from r_notes r))"

/* It also scans all leaves, even those of an empty table, which requests their maintenance. */
#define VECTOR_CONTENTS                                                                            \
    "set enable_seqscan = off; set hnsw.ef_search = 1000; select (count(*), "                      \
    "sum(hashtext(o::text)), (select id >= 0 from own order by v <-> '[1,1,1,1]' limit 1)) "       \
    "from own o"

/* Tables that the workload's own clients write. */
struct workload_tables {
    const char *names, *create, *contents;
};

/* NULL: the tables and their writers are those of this file. */
static const struct workload_tables *workload_tables(const struct simulation *s)
{
    static const struct workload_tables vectors = {"own", VECTOR_OWN_TABLE, VECTOR_CONTENTS};
    static const struct workload_tables owners = {OWNERS_NAMES, OWNERS_COPIES, OWNERS_CONTENTS};
    static const struct workload_tables documents = {"doc", DOCUMENT_TABLE,
                                                     "select sum(hashtext(d::text)) from doc d"};

    return s->workload == &workload_vectors     ? &vectors
           : s->workload == &workload_documents ? &documents
           : s->workload == &workload_owners    ? &owners
                                                : NULL;
}

/* ---- writers ---- */

/* The subscriber needs each write once and in order, and none that is rolled back. */
static void put_logged_transfer(const struct actor *x, unsigned from, unsigned to, unsigned amount,
                                struct buf *sql)
{
    static const char *const changes[] = {
        "alter table r_ledger rename to r_away; alter table r_away rename to r_ledger",
        "alter table r_ledger alter amount type int using amount + 0",
        "alter publication p drop table r_notes; insert into r_notes values (-1, 0); "
        "alter publication p add table r_notes; delete from r_notes where id = -1",
        "comment on publication p is 'kept'; do $$ begin truncate r_ledger; insert into r_ledger "
        "values (0, 1); raise 'undone'; exception when raise_exception then null; end $$",
        "create table r_brief as select generate_series(1, 300) i; drop table r_brief",
    };

    buf_printf(sql,
               "insert into r_ledger values (%u, -%u); "
               "update r_accounts set balance = balance - %u where id = %u; %s; "
               "update r_accounts set rank = -1 - rank; update r_accounts set rank = -rank %% %d; "
               "update r_accounts set balance = balance + %u where id = %u; "
               "insert into r_ledger values (%u, %u)",
               from, amount, amount, from, changes[actor_below(x, ARRAY_LEN(changes))], ACCOUNTS,
               amount, to, to, amount);
}

/* Returns whether it is a logged transfer. */
static bool put_write(const struct actor *x, struct buf *sql)
{
    unsigned from = actor_below(x, ACCOUNTS),
             to = (from + 1 + actor_below(x, ACCOUNTS - 1)) % ACCOUNTS;
    unsigned amount = 1 + actor_below(x, 1000), choice = actor_below(x, 40);

    if (choice == 0)
        buf_printf(sql,
                   "truncate r_ledger; insert into r_ledger select id, balance from r_accounts");
    else if (choice == 1) /* a rewrite sends nothing, so the new values need an UPDATE */
        buf_printf(
            sql,
            "update r_notes set n = n + 1; alter table r_notes alter n type bigint using n + %s",
            amount % 2 ? "0" : "id % 2; update r_notes set n = n where id % 2 = 1");
    else if (choice == 2)
        buf_printf(sql, "restore table r_notes to system time '-1s'");
    else if (choice == 3)
        buf_printf(sql, "delete from r_notes where id %% 3 = %u", amount % 3);
    else if (choice < 7)
        buf_printf(sql,
                   "insert into r_notes select generate_series(1, %u), %u "
                   "on conflict (id) do update set n = excluded.n",
                   amount % 60, amount);
    else if (choice < 10)
        buf_printf(sql,
                   "update r_accounts set rank = -1 - rank; "
                   "update r_accounts set rank = -rank %% %d",
                   ACCOUNTS);
    else if (choice < 16)
        put_logged_transfer(x, from, to, amount, sql);
    else if (choice < 22)
        buf_printf(sql,
                   "update r_events set n = n + 1; insert into r_outbox table r_events; %s"
                   "delete from r_outbox",
                   amount % 2 ? "" : "select pg_logical_emit_message(true, 'event', ''); ");
    else
        buf_printf(
            sql,
            "insert into r_ledger values (%u, -%u), (%u, %u); update r_accounts set balance = "
            "balance + case id when %u then %u else -%u end where id in (%u, %u)",
            from, amount, to, amount, to, amount, amount, from, to);
    return choice >= 10 && choice < 16;
}

static void writer_main(struct env *env, void *simulation)
{
    struct actor           x = {simulation, env, "postgres", NULL};
    SCOPED(buf) struct buf sql = {.heap = env_heap(env)};

    while (!x.s->load_over) {
        buf_reset(&sql);
        bool is_logged = put_write(&x, &sql);

        /* RESTORE TABLE may lack the history, or be superseded by the other writer's. */
        const char *done =
            actor_try(&x, buf_cstr(&sql),
                      sql.data[0] == 'r' ? "22023 42P01 55000 55P03" : "40001 40P01 55P03");

        x.s->result->logged_commits += done != NULL && pg_sqlstate(x.pg) == NULL && is_logged;
    }
    pg_close(x.pg);
    x.s->replication_writers--;
}

/* ---- the subscriber ---- */

/* False: the subscription cannot continue. */
static bool check_copy(struct actor *x, bool *is_copied)
{
    const char *answer = actor_try(x, STATE, "");

    if (answer != NULL && strstr(answer, "cannot read from logical replication slot") != NULL) {
        if (!x->s->had_full_disk)
            simulation_fail(x->s, "a slot was lost without a full disk");
        return false;
    }
    if (answer != NULL && strncmp(answer, "paused", strlen("paused")) == 0) {
        simulation_fail(x->s, "the subscription has %s", answer);
        return false;
    }
    if (!*is_copied) {
        answer = actor_try(x, "select bool_and(srsubstate = 'r') from pg_subscription_rel", "");
        *is_copied = answer != NULL && strcmp(answer, "t") == 0;
    } else if (workload_tables(x->s) == NULL && (answer = actor_try(x, WRONG_SUMS, "")) != NULL) {
        x->s->result->copy_checks++;
        if (strcmp(answer, "0") != 0)
            simulation_fail(x->s, "the subscriber's sums are wrong");
    }
    return x->s->wrong == 0;
}

static void await_equal(struct actor *copy, bool *is_copied)
{
    struct actor                  source = {copy->s, copy->env, "postgres", NULL};
    const struct workload_tables *own = workload_tables(copy->s);
    const char                   *contents = own != NULL ? own->contents : CONTENTS;
    uint64_t                      deadline_us = env_deadline(copy->env, CATCH_UP_US);

    while (check_copy(copy, is_copied)) {
        const char *expected = actor_must(&source, contents);

        if (strcmp(expected, actor_must(copy, contents)) == 0) {
            copy->s->result->is_copy_equal = true;
            break;
        }
        if (env_mono_us(copy->env) > deadline_us)
            simulation_fail(copy->s, "the subscriber's tables differ; it is %s",
                            actor_must(copy, STATE));
    }
    pg_close(source.pg);
}

static bool has_writers(const struct simulation *s)
{
    return workload_tables(s) != NULL ? s->clients_left > 1 : s->replication_writers > 0;
}

static void subscriber_main(struct env *env, void *simulation)
{
    struct actor x = {simulation, env, "copy", NULL};
    bool         is_copied = false;

    st_clear(env_sleep_us(
        env, actor_below(&x, x.s->o.load_us / 4))); /* the first copy meets faults too */
    (void)actor_must(&x, "alter subscription s enable");
    while (has_writers(x.s) && check_copy(&x, &is_copied))
        if (actor_below(&x, 40) == 0)
            (void)actor_must(&x, "alter subscription s disable; alter subscription s enable");
    while (has_writers(x.s))
        st_clear(env_sleep_us(env, ACTOR_PAUSE_MAX_US));
    await_equal(&x, &is_copied);
    (void)actor_must(&x, "drop subscription if exists s");
    while (strcmp(actor_must(&x, "select count(*) from pg_replication_slots"), "0") != 0)
        continue;
    pg_close(x.pg);
    x.s->clients_left--;
}

/* ---- setup ---- */

struct allowed_sources replication_sources(void)
{
    static const char *const hosts[] = {"n1", "n2", "n3", "n4", "n5"};

    return (struct allowed_sources){hosts, ARRAY_LEN(hosts)};
}

void replication_begin(struct simulation *s, struct env *env)
{
    static const char tables[] =
        "create table r_accounts (id int primary key, balance int, "
        "rank int unique); create table r_ledger (account int, amount int); "
        "create table r_notes (id int primary key, n bigint); "
        "create table r_events (n int primary key); create table r_outbox (n int primary key)";
    struct actor           source = {s, env, "postgres", NULL}, copy = {s, env, "copy", NULL};
    struct allowed_sources hosts = replication_sources();
    SCOPED(buf) struct buf sql = {.heap = env_heap(env)};
    const struct workload_tables *own = workload_tables(s);

    if (own != NULL)
        buf_printf(&sql, "create publication p for table %s; create publication o", own->names);
    else
        buf_printf(&sql,
                   "%s; insert into r_accounts select i, 0, i from generate_series(0, %d) i; "
                   "insert into r_events values (0); "
                   "create publication p for table r_accounts, r_ledger, r_notes, r_events; "
                   "create publication o for table r_outbox with (publish = 'insert')",
                   tables, ACCOUNTS - 1);
    (void)actor_must(&source, buf_cstr(&sql));
    (void)actor_must(&source, "select pg_create_logical_replication_slot('s', 'pgoutput')");
    (void)actor_must(&source, "create database copy");
    buf_reset(&sql);
    buf_printf(&sql, "%s; create subscription s connection 'connect_timeout=2 host=",
               own != NULL ? own->create : tables);
    for (size_t i = 0, first = actor_below(&copy, hosts.count); i < hosts.count; i++)
        buf_printf(&sql, "%s%s", i > 0 ? "," : "", hosts.items[(first + i) % hosts.count]);
    buf_printf(&sql, "' publication p, o with (create_slot = off, enabled = off, binary = %u)",
               actor_below(&copy, 2));
    (void)actor_must(&copy, buf_cstr(&sql));
    pg_close(source.pg);
    pg_close(copy.pg);
    for (; own == NULL && s->replication_writers < WRITERS; s->replication_writers++)
        simulation_spawn(env, "replication writer", writer_main, s);
    simulation_spawn(env, "replication subscriber", subscriber_main, s);
}
