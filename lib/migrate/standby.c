/* Between two LineraDB clusters the replica is a *standby*, which follows the schema by itself. The
 * commands stay the same, with the steps of standby.sql. */
#include "migrate/migrate_internal.h"

static status supports_standbys(struct migration_side *s, bool *out)
{
    TRY_RETURN(attempts_begin(s));
    status outcome = GENERATE(s, "try_standby");

    TRY_RETURN(attempt_end(s, &outcome));
    *out = st_ok(outcome);
    st_clear(outcome);
    return side_query(s, "ROLLBACK");
}

/* *out is NULL if there is none. */
static status find_obstacle(struct migration *m, const struct survey *x, const char **out)
{
    struct migration_side *both[] = {&m->source, &m->extra};

    *out = !m->source.is_superuser ? "the source's role is not a superuser"
           : m->choice != NULL     ? "not all of the source moves"
                                   : NULL;
    for (size_t i = 0; i < ARRAY_LEN(both) && *out == NULL; i++) {
        bool supports;

        TRY_RETURN(supports_standbys(both[i], &supports));
        if (!supports)
            *out = arena_printf(m->arena, "the %s needs a finalized upgrade", both[i]->name);
    }
    if (*out != NULL || !x->exists)
        return STATUS_OK;
    TRY_RETURN(migration_run_both(m, STEP("exact_traits")));
    for (int i = 0; i < PQnfields(m->source.result); i++)
        if (strcmp(side_cell(&m->source, i), side_cell(&m->target, i)) != 0)
            *out = "the target database has another dialect, encoding or locale";
    return STATUS_OK;
}

status standby_choose(struct migration *m, const struct survey *x)
{
    const char *obstacle;

    if (!m->source.is_linera || m->separates_schema)
        return STATUS_OK;
    TRY_RETURN(find_obstacle(m, x, &obstacle));
    m->follows_schema = obstacle == NULL;
    if (!m->follows_schema) {
        finding_add(
            m, "warning", "schema",
            arena_printf(m->arena, "its changes will need \"migrate sync\", because %s", obstacle));
        return STATUS_OK;
    }
    TRY_RETURN(RUN(&m->source, "trust_rules"));
    return findings_add(&m->extra, STEP("trust_findings", side_cell(&m->source, 0)));
}

status standby_is_behind(struct migration *m, bool *out)
{
    TRY_RETURN(RUN(m->primary, "mark"));
    TRY_RETURN(RUN(m->replica, "is_near", side_cell(m->primary, 0)));
    *out = !side_is_true(m->replica, 0);
    return STATUS_OK;
}

/* Whether the stream has paused at a row, or has caught up with other rows than the primary's. */
static status find_damage(struct migration *m, bool *out)
{
    struct difference *unequal = NULL;
    status             st = migration_drain(m);

    if (st_ok(st) && !m->skips_sample)
        st = migration_list_unequal(m, NULL, &unequal);
    *out = unequal != NULL || (!st_ok(st) && strstr(status_message(st), " lacks a row ") != NULL);
    if (!*out)
        return status_code(st) == ST_WRONG_STATE
                   ? status_hint(st, "remove the cause, and run this command again")
                   : st;
    st_clear(st);
    return STATUS_OK;
}

status standby_sync(struct migration *m)
{
    bool is_damaged;

    TRY_RETURN(choice_extend(m));
    if (m->is_dry_run)
        return STATUS_OK;
    TRY_RETURN(migration_settle(m));
    TRY_RETURN(find_damage(m, &is_damaged));
    if (is_damaged) {
        sync_report(m, "rows of all tables", "copy");
        TRY_RETURN(RUN(m->replica, "copy_again"));
        TRY_RETURN(migration_resume(m->replica));
        TRY_RETURN(migration_await_copy(m));
    }
    return definitions_need_equal(m);
}
