#include "simulation/actor.h"

enum { TIMEOUT_US = 8 * SECOND_US };

unsigned actor_below(const struct actor *x, uint64_t bound)
{
    return (unsigned)env_rand_below(x->env, bound);
}

const char *actor_try(struct actor *x, const char *sql, const char *expected)
{
    const char *host = member_name(&x->s->members[actor_below(x, x->s->member_count)]), *sqlstate;
    status      st = env_sleep_us(x->env, actor_below(x, ACTOR_PAUSE_MAX_US));

    if (st_ok(st) && x->pg == NULL)
        st = pg_connect_to(x->env, host, SIMULATION_SQL_PORT, x->database, TIMEOUT_US, &x->pg);
    if (st_ok(st))
        st = pg_query(x->pg, sql);
    if (!st_ok(st)) {
        simulation_say(x->s, "in %s: %s -> no answer", x->database, sql);
        st_clear(st);
        pg_close(x->pg);
        x->pg = NULL;
        return NULL;
    }
    sqlstate = pg_sqlstate(x->pg);
    simulation_say(x->s, "in %s: %s -> %s", x->database, sql,
                   sqlstate != NULL ? pg_message(x->pg) : pg_tag(x->pg));
    if (sqlstate == NULL || strstr(expected, sqlstate) != NULL)
        return pg_value(x->pg, 0, 0) != NULL ? pg_value(x->pg, 0, 0) : "";
    if (!simulation_excuses(x->s, sqlstate, pg_message(x->pg)))
        simulation_fail(x->s, "unexpected error %s (%s): %s", sqlstate, pg_message(x->pg), sql);
    return NULL;
}

const char *actor_must(struct actor *x, const char *sql)
{
    const char *answer;

    while ((answer = actor_try(x, sql, "42P04 42P07 42710")) == NULL)
        continue;
    return answer;
}
