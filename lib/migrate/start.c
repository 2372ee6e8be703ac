/* Creates the target database, and the stream to the replica. */
#include "migrate/migrate_internal.h"

/* The schema and the fence commit together. */
static status install_target(struct migration *m, const struct survey *x)
{
    struct migration_side *s = &m->target;
    const char            *defaults;
    struct difference     *differences;

    TRY_RETURN(findings_need_no_errors(m));
    if (!x->exists)
        TRY_RETURN(migration_create_database(m, x->database, x));
    TRY_RETURN(side_load(s, true));
    fprintf(stderr, "creating the schema\n");
    TRY_RETURN(RUN(s, "role_names"));
    const char *roles = side_copy_cell(s, 0);

    TRY_RETURN(attempts_begin(s));
    TRY_RETURN(schema_create(m, &differences));
    TRY_RETURN(findings_add(s, STEP("tenant_findings")));
    TRY_RETURN(findings_need_no_errors(m));
    TRY_RETURN(side_suspend_defaults(s, &defaults));
    TRY_RETURN(RUN(s, "install", "", s->name, "0"));
    TRY_RETURN(choice_store(s));
    TRY_RETURN(RUN(s, "created_roles", roles, ""));
    TRY_RETURN(side_set_in_state(s, "roles", side_copy_cell(s, 0)));
    TRY_RETURN(differences_record(m, differences));
    TRY_RETURN(migration_record_columns(m, "{}"));
    TRY_RETURN(side_postpone(s, "{}"));
    TRY_RETURN(RUN(s, "fence"));
    TRY_RETURN(GENERATE(s, "add_triggers"));
    TRY_RETURN(side_query(s, defaults));
    TRY_RETURN(side_query(s, "COMMIT"));
    return side_load(s, false);
}

/* A target that has ever subscribed belongs to another source. */
static status install_source(struct migration *m)
{
    struct migration_side *s = &m->source;
    const char            *defaults;

    TRY_RETURN(RUN(&m->target, "is_subscribed"));
    if (side_is_true(&m->target, 0) || m->target.epoch > 0 || m->target.is_finishing)
        return STATUS_OK;
    TRY_RETURN(side_query(s, "BEGIN"));
    TRY_RETURN(side_suspend_defaults(s, &defaults));
    TRY_RETURN(RUN(s, "install", m->target.id, s->name, "1"));
    TRY_RETURN(side_query(s, defaults));
    return side_query(s, "COMMIT");
}

static status update_side(struct migration_side *s)
{
    const char *defaults;

    if (s->migration->follows_schema)
        return STATUS_OK;
    TRY_RETURN(side_query(s, "BEGIN"));
    TRY_RETURN(side_suspend_defaults(s, &defaults));
    TRY_RETURN(choice_store(s));
    TRY_RETURN(RUN(s, "install_digest"));
    TRY_RETURN(side_query(s, defaults));
    return side_query(s, "COMMIT");
}

status migration_update_choice(struct migration *m)
{
    TRY_RETURN(choice_extend(m));
    TRY_RETURN(findings_need_no_errors(m));
    TRY_RETURN(update_side(&m->target));
    TRY_RETURN(update_side(&m->source));
    return GENERATE(m->primary, "unpublish_left_out");
}

static status need_empty_tables(struct migration_side *replica)
{
    struct difference *filled;

    TRY_RETURN(RUN(replica, "find_rows"));
    TRY_RETURN(side_find_filled(replica, &filled));
    if (filled == NULL)
        return STATUS_OK;
    return status_hint(status_new(ST_WRONG_STATE, "table %s must be copied, but has rows at the %s",
                                  filled->name, replica->name),
                       OFFER_SYNC);
}

static status subscribe(struct migration *m)
{
    struct migration_side *p = m->primary, *r = m->replica;

    TRY_RETURN(RUN(r, "is_subscribed"));
    if (!side_is_true(r, 0)) {
        TRY_RETURN(migration_publish(p));
        TRY_RETURN(RUN(p, "create_slot", p->slot));
        TRY_RETURN(side_subscribe(r, p, true, false));
        return migration_settle(m);
    }
    TRY_RETURN(RUN(r, "set_connection", side_conninfo_for(p, p->overrides, r)));
    TRY_RETURN(migration_settle(m));
    TRY_RETURN(need_empty_tables(r));
    /* The first refresh forgets tables that the primary has recreated, so they are copied again. */
    TRY_RETURN(RUN(r, "refresh"));
    TRY_RETURN(need_empty_tables(r));
    TRY_RETURN(migration_publish(p));
    TRY_RETURN(RUN(r, "refresh"));
    return migration_resume(r); /* it may have paused at a change of a new table */
}

/* Running this command again accepts no difference by itself. */
static status report_differences(struct migration *m)
{
    SCOPED(buf) struct buf lines = {0};
    struct difference     *list;
    const char            *digest;

    TRY_RETURN(migration_read_digest(m, &digest));
    TRY_RETURN(definitions_compare(m, &list));
    for (const struct difference *d = list; d != NULL; d = d->next) {
        const char *text = difference_text(m->arena, d);

        finding_add(m, "warning", "schema",
                    arena_printf(m->arena, "%s; this stops a cutover; %s", text,
                                 m->follows_schema ? REPEAT_AT_STANDBY : OFFER_SYNC));
        buf_printf(&lines, "%s\n", text);
    }
    return migration_remember(m, digest, buf_cstr(&lines));
}

status migration_start(struct migration *m)
{
    struct survey x = {0};

    TRY_RETURN(migration_survey(m, true, &x));
    bool is_new = m->target.id == NULL;

    if (is_new)
        TRY_RETURN(install_target(m, &x));
    side_close(&m->extra);
    if (m->source.id == NULL)
        TRY_RETURN(install_source(m));
    TRY_RETURN(migration_open(m, false));
    TRY_RETURN(migration_need_stream(m));
    TRY_RETURN(migration_update_choice(m));
    if (is_new)
        TRY_RETURN(migration_note_equal(m));
    TRY_RETURN(migration_adopt(m));
    TRY_RETURN(migration_compare_schemas(m));
    TRY_RETURN(GENERATE(m->replica, "add_triggers"));
    TRY_RETURN(subscribe(m));
    status st = migration_await_copy(m);

    if (status_code(st) == ST_CONNECTION_FAILURE)
        return status_hint(st, "the copy continues: run this command again");
    TRY_RETURN(st);
    TRY_RETURN(side_add_postponed(m->replica));
    TRY_RETURN(migration_complete_unstreamed(m));
    TRY_RETURN(migration_refresh_views(m));
    st = migration_copy_sequences(m);
    if (!has_state(st, "42P01")) /* that of a new table; a cutover or a promotion sets them all */
        TRY_RETURN(st);
    st_clear(st);
    TRY_RETURN(migration_compare_rows(m, false));
    if (!is_new)
        TRY_RETURN(report_differences(m));
    return migration_describe(m);
}
