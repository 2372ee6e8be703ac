/* Changing the primary, and ending a migration. */
#include "migrate/migrate_internal.h"

status migration_copy_sequences(struct migration *m)
{
    TRY_RETURN(RUN(m->primary, "read_sequences"));
    const PGresult *queries = side_keep_result(m->primary);

    for (int i = 0; i < PQntuples(queries); i++) {
        TRY_RETURN(side_query(m->primary, PQgetvalue(queries, i, 0)));
        TRY_RETURN(side_execute_result(m->primary, m->replica));
    }
    return STATUS_OK;
}

static status print_warnings(struct migration_side *s, const char *const *step)
{
    TRY_RETURN(side_run(s, step));
    for (int i = 0; i < PQntuples(s->result); i++)
        fprintf(stderr, "warning: %s\n", PQgetvalue(s->result, i, 0));
    return STATUS_OK;
}

/* Everything that is possible while the application writes. Creating the reverse subscription, still
 * disabled, shows that it can connect. */
static status prepare(struct migration *m)
{
    struct migration_side *p = m->primary, *r = m->replica;

    TRY_RETURN(migration_settle(m));
    TRY_RETURN(migration_check_complete(m));
    TRY_RETURN(RUN(p, "role_states"));
    TRY_RETURN(print_warnings(r, STEP("role_warnings", side_cell(p, 0))));
    if (!p->is_linera)
        TRY_RETURN(print_warnings(p, STEP("reverse_warnings")));
    TRY_RETURN(migration_publish(r));
    TRY_RETURN(RUN(p, "subscribe", side_conninfo(r, r->overrides), r->slot, "false"));
    TRY_RETURN(GENERATE(p, "add_triggers"));
    TRY_RETURN(migration_drain(m));
    TRY_RETURN(side_generate(p, r, STEP("refresh_views")));
    TRY_RETURN(migration_copy_sequences(m));
    return migration_drain(m);
}

/* The sequences and schemas are handled while the marker is in transit. */
static status fence_and_drain(struct migration *m)
{
    TRY_RETURN(RUN(m->primary, "fence"));
    TRY_RETURN(status_wrap(GENERATE(m->primary, "await_writers"), "open transactions did not end"));
    TRY_RETURN(RUN(m->primary, "mark"));
    const char *mark = side_copy_cell(m->primary, 0);

    TRY_RETURN(migration_copy_sequences(m));
    TRY_RETURN(migration_check_complete(m));
    TRY_RETURN(
        status_wrap(migration_await(m, STEP("has_mark", mark)), "could not drain the stream"));
    return status_wrap(RUN(m->replica, "create_slot", m->replica->slot),
                       "could not create the reverse slot");
}

static status abandon(struct migration *m, status cause)
{
    migration_begin_undo(m);
    status st = side_load(m->primary, true);

    if (st_ok(st))
        st = RUN(m->primary, "lift_fence");
    if (!st_ok(st)) {
        st_clear(st);
        return status_hint(cause, "the %s may still be read-only: run this command again",
                           m->primary->name);
    }
    st = migration_open(m, true);
    st_clear(st_ok(st) ? migration_settle(m) : st); /* or else the next command does */
    return status_hint(cause, "the %s accepts writes again", m->primary->name);
}

static status change_primary(struct migration *m, uint64_t *pause_us)
{
    uint64_t begin_us = m->now_us(), deadline_us = m->deadline_us;

    m->deadline_us = MIN(deadline_us, begin_us + m->pause_max_us);
    status st = fence_and_drain(m);

    if (!st_ok(st))
        return abandon(m, st);
    /* This commit decides. After an error its outcome is unknown, so the fence must stay. */
    migration_begin_undo(m);
    st = RUN(m->replica, "become_primary", arena_printf(m->arena, "%ld", m->primary->epoch + 1));
    if (!st_ok(st))
        return status_hint(st, "both databases may be read-only: run this command again");
    *pause_us = m->now_us() - begin_us;
    m->deadline_us = MAX(m->deadline_us, deadline_us);
    m->is_undoing = false;
    return STATUS_OK;
}

static status reverse_stream(struct migration *m)
{
    fprintf(stderr, "reversing the stream\n");
    TRY_RETURN(migration_open(m, true));
    TRY_RETURN(migration_settle(m));
    TRY_RETURN(GENERATE(m->primary, "drop_triggers"));
    TRY_RETURN(migration_drain(m));
    return migration_describe(m);
}

static status move_to(struct migration *m, struct migration_side *to)
{
    uint64_t pause_us = 0;

    TRY_RETURN(migration_open(m, true));
    if (m->primary != to) {
        TRY_RETURN(prepare(m));
        TRY_RETURN(change_primary(m, &pause_us));
    } else if (to->is_fenced) {
        TRY_RETURN(RUN(to, "lift_fence"));
    }
    fprintf(stderr, "the %s accepts writes\n", to->name);
    bool has_switched = m->switch_command == NULL ||
                        system(arena_printf(m->arena, "exec >&2; %s", m->switch_command)) == 0;
    status st = reverse_stream(m);

    if (st_ok(st) && !has_switched)
        st = status_new(ST_WRONG_STATE, "the --switch command failed");
    if (!st_ok(st))
        return status_hint(st, "the %s is the primary: run this command again", to->name);
    cJSON_AddNumberToObject(cJSON_GetObjectItem(m->report, "migration"), "pause_us",
                            (double)pause_us);
    return STATUS_OK;
}

status migration_cutover(struct migration *m)
{
    return move_to(m, &m->target);
}

status migration_rollback(struct migration *m)
{
    return move_to(m, &m->source);
}

/* ---- the end ---- */

status migration_finish(struct migration *m)
{
    struct migration_side *both[] = {&m->source, &m->target}, *sides[2];
    size_t                 count = 0;

    for (size_t i = 0; i < ARRAY_LEN(both); i++) {
        if (both[i]->url != NULL)
            TRY_RETURN(side_load(both[i], true));
        if (both[i]->id != NULL)
            sides[count++] = both[i];
    }
    if (count == 2 && strcmp(m->source.id, m->target.id) != 0)
        return status_new(ST_WRONG_STATE, "no migration exists between these databases");
    for (size_t i = 0; i < count; i++) {
        TRY_RETURN(RUN(sides[i], "begin_finish"));
        TRY_RETURN(GENERATE(sides[i], "unsubscribe"));
    }
    for (size_t i = 0; i < count; i++) {
        TRY_RETURN(RUN(sides[i], "lift_fence"));
        TRY_RETURN(RUN(sides[i], "drop_slot", sides[i]->slot));
        TRY_RETURN(GENERATE(sides[i], "drop_triggers"));
        TRY_RETURN(RUN(sides[i], "uninstall"));
    }
    return STATUS_OK;
}

status migration_promote(struct migration *m)
{
    struct migration_side *s = m->source.url != NULL ? &m->source : &m->target;

    TRY_RETURN(side_load(s, true));
    if (s->id == NULL)
        return status_new(ST_WRONG_STATE, "the %s is not part of a migration", s->name);
    if (s->is_fenced && !s->is_finishing) {
        TRY_RETURN(RUN(s, "is_consistent"));
        if (!side_is_true(s, 0))
            return status_new(ST_WRONG_STATE, "cannot promote the %s: its copy is incomplete",
                              s->name);
        TRY_RETURN(migration_read_stream(s));
        TRY_RETURN(print_warnings(s, STEP("promote_warnings", side_cell(s, 0))));
        TRY_RETURN(RUN(s, "disable"));
        TRY_RETURN(GENERATE(s, "advance_sequences"));
        TRY_RETURN(GENERATE(s, "refresh_views"));
    }
    return migration_finish(m);
}
