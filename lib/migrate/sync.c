/* sync: makes the replica equal to the primary. repair.c changes the definitions. A table is copied
 * again by taking it out of the subscription, which then skips its changes before the new copy. */
#include "migrate/migrate_internal.h"

enum { ROUNDS_MAX = 5, PAUSES_MAX = 1000 };

struct sync {
    struct migration *m;
    bool
        has_stubs; /* empty tables stand in for dropped ones whose changes are still in the stream */
    const char *drops;       /* of those that are left out */
    bool        has_skipped; /* the stream has run without its comparisons */
};

void sync_report(struct migration *m, const char *object, const char *action)
{
    cJSON *list = cJSON_GetObjectItem(m->report, "changes"), *o;

    cJSON_ArrayForEach(o, list)
    {
        if (strcmp(cJSON_GetObjectItem(o, "object")->valuestring, object) != 0)
            continue;
        cJSON *earlier = cJSON_GetObjectItem(o, "action");

        if (strcmp(earlier->valuestring, "drop") == 0 && strcmp(action, "create") == 0)
            cJSON_SetValuestring(earlier, "recreate");
        return;
    }
    o = cJSON_CreateObject();
    cJSON_AddStringToObject(o, "object", object);
    cJSON_AddStringToObject(o, "action", action);
    cJSON_AddItemToArray(list, o);
}

/* ---- copying tables ---- */

/* TRUNCATE fails for a table that a foreign key references. */
static status empty_table(struct migration_side *s, const char *name)
{
    status st = GENERATE(s, "empty_table", "TRUNCATE", name);

    if (!has_state(st, "0A000"))
        return st;
    st_clear(st);
    return GENERATE(s, "empty_table", "DELETE FROM", name);
}

static status empty_unfollowed(struct migration *m)
{
    struct difference *filled;

    TRY_RETURN(RUN(m->replica, "find_rows"));
    TRY_RETURN(side_find_filled(m->replica, &filled));
    for (; filled != NULL; filled = filled->next) {
        TRY_RETURN(empty_table(m->replica, filled->name));
        sync_report(m, arena_printf(m->arena, "rows of %s", filled->name), "copy");
    }
    return STATUS_OK;
}

/* Prepare the tables that the subscription lacks for their copy. */
static status prepare_copy(struct migration *m)
{
    struct migration_side *r = m->replica;
    const char            *defaults;

    TRY_RETURN(RUN(r, "followed_names"));
    const char *followed = side_copy_cell(r, 0);

    TRY_RETURN(side_query(r, "BEGIN"));
    TRY_RETURN(side_suspend_defaults(r, &defaults));
    TRY_RETURN(side_postpone(r, followed));
    TRY_RETURN(side_query(r, defaults));
    TRY_RETURN(side_query(r, "COMMIT"));
    return migration_record_columns(m, followed);
}

/* Copy these tables again, and those that are new at either side. PostgreSQL refreshes only an
 * enabled subscription. */
static status copy_tables(struct migration *m, const struct difference *tables)
{
    struct migration_side *p = m->primary, *r = m->replica;

    if (r->is_linera)
        TRY_RETURN(RUN(r, "disable"));
    for (; tables != NULL; tables = tables->next)
        TRY_RETURN(GENERATE(p, "unpublish", tables->name));
    TRY_RETURN(RUN(r, "followed_names"));
    TRY_RETURN(GENERATE(p, "unpublish_others", side_cell(r, 0)));
    TRY_RETURN(RUN(r, "refresh"));
    TRY_RETURN(empty_unfollowed(m));
    TRY_RETURN(prepare_copy(m));
    TRY_RETURN(migration_publish(p));
    TRY_RETURN(RUN(r, "refresh"));
    return migration_resume(r);
}

/* The stream may have paused at a change from before the repair. Takes `cause`. */
static status pass_obstacle(struct sync *x, status cause, const char **last_error)
{
    struct migration      *m = x->m;
    struct migration_side *r = m->replica;

    if (!r->is_linera || status_code(cause) != ST_WRONG_STATE)
        return cause;
    st_clear(migration_read_stream(r));
    const char *error = side_copy_cell(r, 1);

    if (strcmp(side_cell(r, 0), "paused") != 0 || strcmp(error, *last_error) == 0)
        return status_hint(cause, "remove the cause, and run this command again");
    st_clear(cause);
    *last_error = error;
    TRY_RETURN(RUN(r, "create_stub", error));
    if (PQntuples(r->result) > 0) {
        x->has_stubs = x->has_skipped = true;
        x->drops = arena_printf(m->arena, "%s%s", side_cell(r, 1), x->drops);
        TRY_RETURN(side_execute_result(r, r));
        return migration_resume(r);
    }
    TRY_RETURN(RUN(r, "tables_in_error", error));
    struct difference *tables = NULL;

    for (int i = 0; i < PQntuples(r->result); i++)
        tables = difference_push(m->arena, tables, PQgetvalue(r->result, i, 0));
    return copy_tables(m, tables);
}

static status copy_and_catch_up(struct sync *x, const struct difference *tables)
{
    struct migration *m = x->m;
    const char       *last_error = "";

    x->has_stubs = false;
    x->drops = "";
    TRY_RETURN(copy_tables(m, tables));
    for (int i = 0;; i++) {
        status st = x->has_stubs ? migration_drain(m) : migration_await_copy(m);

        if (st_ok(st))
            break;
        TRY_RETURN(i < PAUSES_MAX ? pass_obstacle(x, st, &last_error) : st);
    }
    if (x->drops[0] != '\0')
        TRY_RETURN(side_query(m->replica, x->drops));
    TRY_RETURN(side_add_postponed(m->replica));
    return migration_settle(m);
}

/* ---- definitions ---- */

/* PostgreSQL cannot use a new value in the transaction that adds it. */
static status add_enum_values(struct migration *m)
{
    TRY_RETURN(RUN(m->replica, "enum_values"));
    TRY_RETURN(RUN(m->primary, "add_enum_values", side_cell(m->replica, 0)));
    for (int i = 0; i < PQntuples(m->primary->result); i++)
        sync_report(m, arena_strdup(m->arena, PQgetvalue(m->primary->result, i, 1)), "alter");
    return side_execute_result(m->primary, m->replica);
}

/* It may have been left out under another name, or as a partition. Then no other copy exists. */
static status need_no_unmoved_rows(struct migration *m)
{
    struct difference *filled;

    TRY_RETURN(RUN(&m->target, "relation_names"));
    TRY_RETURN(RUN(&m->source, "find_unmoved", side_cell(&m->target, 0)));
    TRY_RETURN(side_find_filled(&m->source, &filled));
    if (filled == NULL)
        return STATUS_OK;
    return status_hint(status_new(ST_WRONG_STATE,
                                  "only the source has table %s, whose rows have never moved",
                                  filled->name),
                       "keep it there with --exclude-table, or drop it");
}

static status change_replica(struct migration *m, const struct difference *list, bool *has_changed)
{
    struct migration_side *r = m->replica;
    struct difference     *spellings;

    if (r->is_linera && !m->is_dry_run)
        TRY_RETURN(RUN(r, "disable"));
    if (!m->is_dry_run)
        TRY_RETURN(add_enum_values(m));
    TRY_RETURN(attempts_begin(r));
    if (m->is_dry_run)
        TRY_RETURN(add_enum_values(m));
    TRY_RETURN(side_add_postponed(r));
    TRY_RETURN(repair_definitions(m, list, &spellings, has_changed));
    if (m->is_dry_run)
        return side_query(r, "ROLLBACK");
    TRY_RETURN(GENERATE(r, "add_triggers"));
    TRY_RETURN(side_set_in_state(&m->target, "roles", m->own_roles));
    TRY_RETURN(differences_record(m, spellings));
    return side_query(r, "COMMIT");
}

static status compare_again(struct migration *m, struct difference **out)
{
    m->replica->definitions = NULL;
    return definitions_compare(m, out);
}

/* A constraint may fail until the rows have caught up, so each round is followed by another. */
static status sync_definitions(struct sync *x, const struct difference *tables)
{
    struct migration *m = x->m;

    for (int round = 0; round < ROUNDS_MAX; round++) {
        struct difference *list;
        bool               has_changed = false;

        TRY_RETURN(compare_again(m, &list));
        if (round == 0 && tables == NULL)
            differences_print(m, list);
        if (list != NULL)
            TRY_RETURN(change_replica(m, list, &has_changed));
        if (m->is_dry_run)
            return STATUS_OK;
        if (round > 0 && !has_changed)
            return migration_resume(m->replica);
        TRY_RETURN(copy_and_catch_up(x, round == 0 ? tables : NULL));
    }
    return STATUS_OK;
}

/* ---- rows ---- */

static status sync_rows(struct sync *x)
{
    struct migration  *m = x->m;
    struct difference *altered, *unequal;
    bool               is_all = !m->skips_sample || x->has_skipped;

    TRY_RETURN(migration_check_complete(m));
    TRY_RETURN(migration_list_altered(m, &altered));
    if (!is_all && altered == NULL)
        return STATUS_OK;
    TRY_RETURN(migration_list_unequal(m, is_all ? NULL : altered, &unequal));
    if (unequal == NULL)
        return STATUS_OK;
    for (const struct difference *d = unequal; d != NULL; d = d->next)
        sync_report(m, arena_printf(m->arena, "rows of %s", d->name), "copy");
    TRY_RETURN(sync_definitions(x, unequal));
    TRY_RETURN(migration_list_unequal(m, unequal, &unequal));
    if (unequal == NULL)
        return STATUS_OK;
    return status_hint(
        status_new(ST_WRONG_STATE, "the rows of table %s differ even after a new copy",
                   unequal->name),
        "if a generated column has other values, give 'column %s.NAME' to --accept", unequal->name);
}

static status synchronize(struct migration *m)
{
    struct sync x = {.m = m};

    TRY_RETURN(m->is_dry_run ? choice_extend(m) : migration_update_choice(m));
    if (!m->primary->is_superuser)
        TRY_RETURN(findings_add(m->primary, STEP("missing_privileges")));
    TRY_RETURN(findings_need_no_errors(m));
    TRY_RETURN(side_need_publishable(m->primary));
    if (m->replica == &m->source)
        TRY_RETURN(need_no_unmoved_rows(m));
    TRY_RETURN(sync_definitions(&x, NULL));
    if (m->is_dry_run)
        return STATUS_OK;
    TRY_RETURN(sync_rows(&x));
    TRY_RETURN(migration_complete_unstreamed(m));
    TRY_RETURN(migration_refresh_views(m));
    TRY_RETURN(migration_copy_sequences(m));
    m->replica->definitions = NULL;
    const char *digest;

    TRY_RETURN(migration_read_digest(m, &digest));
    status st = definitions_need_equal(m);

    if (status_code(st) == ST_WRONG_STATE)
        return status_hint(
            st,
            "sync cannot apply this, such as a change of a role that it has not created or that "
            "another database uses, or a password that it cannot read; "
            "repeat it at the %s, or give its name to --accept",
            m->replica->name);
    TRY_RETURN(st);
    return migration_remember(m, digest, "");
}

status migration_sync(struct migration *m)
{
    cJSON_AddArrayToObject(m->report, "findings");
    cJSON_AddArrayToObject(m->report, "changes");
    TRY_RETURN(migration_open(m, true));
    TRY_RETURN(migration_need_stream(m));
    if (m->follows_schema)
        return standby_sync(m);
    if (m->is_dry_run)
        return synchronize(m);
    TRY_RETURN(migration_settle(m));
    status st = synchronize(m);

    if (!st_ok(st)) { /* the stream continues as far as it can */
        migration_begin_undo(m);
        side_roll_back(m->primary);
        side_roll_back(m->replica);
        status undone = migration_open(m, true);

        st_clear(st_ok(undone) ? migration_settle(m) : undone);
    }
    return st;
}
