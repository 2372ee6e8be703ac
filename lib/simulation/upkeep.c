/* Scheduled jobs, row expiry, a view that refreshes itself, and pg_xact_status(), beside any workload.
 * Each of them leaves rows, which are checked when the faults are over. */
#include <stdlib.h>

#include "simulation/actor.h"

enum { PATIENCE_US = 120 * SECOND_US };

/* Each is one transaction. Job 2 takes long enough to meet a fault, and job 3 has two transactions. */
static const char *const definitions[] = {
    "create extension pg_cron;"
    "create table ticks (job int, due timestamptz default "
    "current_setting('cron.due_time')::timestamptz);"
    "create table outcomes (id xid8); create table answers (id xid8, status text);"
    "create table expiring (k int8 primary key, at timestamptz); create index on expiring (at);"
    "create table expired (at timestamptz, deleted timestamptz default clock_timestamp());"
    "create function note() returns trigger language plpgsql as "
    "'begin insert into expired values (old.at); return null; end';"
    "create trigger note after delete on expiring for each row execute function note();"
    "create procedure twice() language plpgsql as "
    "'begin insert into ticks values (3); commit; insert into ticks values (4); end';"
    "alter table expiring set (expire_column = at, expire_after = '2 seconds');"
    "select cron.schedule('1 second', 'insert into ticks values (1)'), "
    "cron.schedule('2 seconds', 'insert into ticks values (2); select pg_sleep(0.7)'), "
    "cron.schedule('1 second', 'call twice()')",

    "create materialized view counts with (refresh_interval = '1 second') as "
    "select job, count(*) from ticks group by job",
};

/* Each query finds violations. A node's clock may be half a second ahead. */
static const struct {
    const char *what, *query;
} checks[] = {
    {"a due time took effect twice",
     "select (job, due) from ticks group by job, due having count(*) > 1"},
    {"a due time was skipped",
     "select (job, due) from (select job, due, due - lag(due) over (partition by job order by due) "
     "as step "
     "from ticks where job < 3) t where step <> job * interval '1 second'"},
    {"a row expired early", "select e from expired e where deleted < at + interval '2.5 seconds'"},
    {"pg_xact_status() was wrong",
     "select a from answers a where status is distinct from "
     "case when id in (table outcomes) then 'committed' else 'aborted' end"},
};

static bool failed(const struct actor *x, const char *answer)
{
    return answer == NULL || pg_sqlstate(x->pg) != NULL;
}

static void change_expiring(struct actor *x)
{
    (void)actor_try(x,
                    arena_printf(x->s->arena,
                                 "insert into expiring values (%u, now() - %u * interval '1 ms') "
                                 "on conflict (k) do update set at = excluded.at",
                                 actor_below(x, 12), actor_below(x, 2500)),
                    "");
}

/* The answer is stored, so that it is compared only after a commit in flight has surely ended. */
static void ask_outcome(struct actor *x)
{
    const char *id =
        actor_try(x, "begin; insert into outcomes values (pg_current_xact_id()) returning id", "");
    const char *answer;

    if (!failed(x, id)) {
        id = arena_strdup(x->s->arena, id);
        if (actor_below(x, 4) > 0)
            (void)actor_try(x, "commit", "");
    } else {
        id = NULL;
    }
    pg_close(x->pg);
    x->pg = NULL;
    if (id == NULL)
        return;
    do
        answer = actor_must(x, arena_printf(x->s->arena, "select pg_xact_status('%s')", id));
    while (strcmp(answer, "in progress") == 0);
    (void)actor_try(
        x, arena_printf(x->s->arena, "insert into answers values ('%s', '%s')", id, answer), "");
}

static void await_true(struct actor *x, const char *what, const char *sql)
{
    uint64_t until_us = env_deadline(x->env, PATIENCE_US);

    while (!x->s->result->failed && strcmp(actor_must(x, sql), "t") != 0)
        if (env_mono_us(x->env) > until_us)
            simulation_fail(x->s, "%s", what);
}

static void check_upkeep(struct actor *x)
{
    struct arena *a = x->s->arena;

    await_true(x, "the jobs do not catch up",
               arena_printf(a, "select count(distinct job) = 4 from ticks where due >= '%s'",
                            actor_must(x, "select now()")));
    (void)actor_must(x, "delete from cron.job; select pg_sleep(1.5)"); /* a run waits for it */
    await_true(x, "rows do not expire", "select not exists (table expiring)");
    await_true(
        x, "the view does not become right",
        "select not exists (select job, count(*) from ticks group by job except table counts)");
    for (size_t i = 0; i < ARRAY_LEN(checks); i++) {
        const char *found = actor_must(x, checks[i].query);

        if (found[0] != '\0')
            simulation_fail(x->s, "%s: %s", checks[i].what, found);
    }
    x->s->result->scheduled_runs = strtoull(actor_must(x, "select count(*) from ticks"), NULL, 10);
    x->s->result->expired_rows = strtoull(actor_must(x, "select count(*) from expired"), NULL, 10);
    (void)actor_must(x, "select linera_stop_schedules()");
}

static void upkeep_main(struct env *env, void *simulation)
{
    struct actor x = {simulation, env, "postgres", NULL};

    while (!x.s->load_over) {
        change_expiring(&x);
        if (actor_below(&x, 2) == 0)
            ask_outcome(&x);
    }
    check_upkeep(&x);
    pg_close(x.pg);
    x.s->clients_left--;
}

void upkeep_begin(struct simulation *s, struct env *env)
{
    struct actor x = {s, env, "postgres", NULL};

    for (size_t i = 0; i < ARRAY_LEN(definitions); i++)
        (void)actor_must(&x, definitions[i]);
    pg_close(x.pg);
    simulation_spawn(env, "upkeep", upkeep_main, s);
}
