/* Changing the primary, and ending a migration. */
#include "migrate/migrate_internal.h"

status migration_copy_sequences(struct migration *m)
{
    TRY_RETURN(RUN(m->replica, "shared_names"));
    TRY_RETURN(RUN(m->primary, "read_sequences", side_cell(m->replica, 0)));
    const PGresult *queries = side_keep_result(m->primary);

    for (int i = 0; i < PQntuples(queries); i++) {
        TRY_RETURN(side_query(m->primary, PQgetvalue(queries, i, 0)));
        TRY_RETURN(side_execute_result(m->primary, m->replica));
    }
    return STATUS_OK;
}

/* The target has stored all settings, also those of the source's configuration. */
status migration_refresh_views(struct migration *m)
{
    TRY_RETURN(RUN(m->primary, "populated_views"));
    return side_generate(&m->target, m->replica, STEP("refresh_views", side_cell(m->primary, 0)));
}

/* Creating the reverse subscription, still disabled, shows that it can connect. Sets m->is_one_way
 * if there can be none. */
static status prepare_way_back(struct migration *m)
{
    struct migration_side *p = m->primary, *r = m->replica;
    struct way_back        way = {.obstacle = "--one-way is given"};

    if (!m->is_one_way)
        TRY_RETURN(way_back_find(p, &way));
    m->is_one_way = way.obstacle != NULL;
    if (m->is_one_way) {
        fprintf(stderr, "warning: there will be no way back: %s\n", way.obstacle);
        return RUN(r, "allow_one_way");
    }
    if (!p->is_linera)
        TRY_RETURN(side_print_warnings(p, STEP("reverse_warnings")));
    TRY_RETURN(migration_publish(r));
    return side_subscribe(p, r, false, way.needs_binary);
}

static status need_no_subscriptions(struct migration_side *s)
{
    TRY_RETURN(RUN(s, "other_subscriptions"));
    if (PQntuples(s->result) == 0)
        return STATUS_OK;
    return status_hint(status_new(ST_WRONG_STATE,
                                  "subscription \"%s\" would keep writing to the %s",
                                  side_cell(s, 0), s->name),
                       "disable it, and create it at the new primary after the cutover");
}

/* An event trigger that writes would fail once the fence stands, also for the statement that lifts
 * it. This attempt is rolled back. */
static status try_fence(struct migration_side *s)
{
    TRY_RETURN(RUN(s, "own_events"));
    const char *names = side_copy_cell(s, 0);

    if (names[0] == '\0')
        return STATUS_OK;
    TRY_RETURN(side_query(s, "BEGIN"));
    status st = RUN(s, "fence");

    if (st_ok(st))
        return side_query(s, "ROLLBACK");
    if (!has_state(st, "25006"))
        return st;
    st_clear(st);
    return status_hint(
        status_new(ST_WRONG_STATE,
                   "an event trigger would write at the %s while it is read-only: %s", s->name,
                   names),
        "disable it there until the finish, and give that difference to --accept");
}

/* Everything that is possible while the application writes. */
static status prepare(struct migration *m)
{
    TRY_RETURN(migration_need_stream(m));
    TRY_RETURN(migration_settle(m));
    TRY_RETURN(migration_check_complete(m));
    TRY_RETURN(need_no_subscriptions(m->primary));
    TRY_RETURN(side_add_postponed(m->replica));
    TRY_RETURN(definitions_need_equal(m));
    TRY_RETURN(prepare_way_back(m));
    TRY_RETURN(migration_drain(m));
    if (!m->skips_sample)
        TRY_RETURN(migration_compare_rows(m, true));
    TRY_RETURN(GENERATE(m->primary, "add_triggers"));
    TRY_RETURN(try_fence(m->primary));
    TRY_RETURN(schedules_note_stopped(m));
    TRY_RETURN(migration_complete_unstreamed(m));
    TRY_RETURN(migration_refresh_views(m));
    TRY_RETURN(migration_copy_sequences(m));
    return migration_drain(m);
}

/* A lock would also wait for autovacuum, which only a superuser can cancel quickly. */
static status await_writers(struct migration_side *s)
{
    enum { POLL_MS = 5 };

    if (s->is_linera)
        return GENERATE(s, "await_writers");
    TRY_RETURN(RUN(s, "writers"));
    for (const char *writers = side_copy_cell(s, 0);;) {
        TRY_RETURN(RUN(s, "have_ended", writers));
        if (side_is_true(s, 0))
            return STATUS_OK;
        TRY_RETURN(migration_sleep(s->migration, POLL_MS));
    }
}

/* A schema change may have committed since prepare(), also in a transaction that the fence has waited
 * for. */
static status check_unchanged(struct migration *m)
{
    struct difference *altered = NULL;

    TRY_RETURN(migration_check_complete(m));
    TRY_RETURN(definitions_need_equal(m));
    if (!m->skips_sample)
        TRY_RETURN(migration_list_altered(m, &altered));
    if (altered != NULL)
        return status_new(ST_WRONG_STATE, "table %s was altered after its rows were compared",
                          altered->name);
    return STATUS_OK;
}

/* The sequences and schemas are handled while the marker is in transit. */
static status fence_and_drain(struct migration *m)
{
    TRY_RETURN(RUN(m->primary, "fence"));
    TRY_RETURN(RUN(m->primary, "current_time"));
    m->fenced_at = side_copy_cell(m->primary, 0);
    TRY_RETURN(status_wrap(await_writers(m->primary), "open transactions did not end"));
    TRY_RETURN(RUN(m->primary, "mark"));
    const char *mark = side_copy_cell(m->primary, 0);

    TRY_RETURN(migration_copy_sequences(m));
    TRY_RETURN(check_unchanged(m));
    TRY_RETURN(migration_complete_unstreamed(m));
    TRY_RETURN(
        status_wrap(migration_await(m, STEP("has_mark", mark)), "could not drain the stream"));
    if (m->is_one_way)
        return STATUS_OK;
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
    st = RUN(m->replica, m->is_one_way ? "become_last_primary" : "become_primary",
             arena_printf(m->arena, "%ld", m->primary->epoch + 1));
    if (!st_ok(st))
        return status_hint(st, "both databases may be read-only: run this command again");
    *pause_us = m->now_us() - begin_us;
    m->deadline_us = MAX(m->deadline_us, deadline_us);
    m->is_undoing = false;
    return STATUS_OK;
}

static status reverse_stream(struct migration *m, bool has_compared)
{
    TRY_RETURN(migration_open(m, true));
    if (has_compared)
        TRY_RETURN(migration_note_equal(m));
    fprintf(stderr, "%s the stream\n", m->primary->is_one_way ? "ending" : "reversing");
    TRY_RETURN(migration_settle(m));
    TRY_RETURN(GENERATE(m->primary, "drop_triggers"));
    TRY_RETURN(schedules_hand_over(m));
    if (!m->primary->is_one_way)
        TRY_RETURN(migration_drain(m));
    return migration_describe(m);
}

static status move_to(struct migration *m, struct migration_side *to)
{
    uint64_t pause_us = 0;

    TRY_RETURN(migration_open(m, true));
    bool is_moving = m->primary != to;

    if (is_moving) {
        TRY_RETURN(prepare(m));
        TRY_RETURN(change_primary(m, &pause_us));
    } else if (to->is_fenced) {
        TRY_RETURN(RUN(to, "lift_fence"));
    }
    fprintf(stderr, "the %s accepts writes\n", to->name);
    bool has_switched = m->switch_command == NULL ||
                        system(arena_printf(m->arena, "exec >&2; %s", m->switch_command)) == 0;
    status st = reverse_stream(m, is_moving);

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
        TRY_RETURN(side_add_postponed(sides[i]));
        TRY_RETURN(RUN(sides[i], "uninstall"));
    }
    return STATUS_OK;
}
