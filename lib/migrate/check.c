/* The obstacles of a migration. check creates the schema as start does, but in a scratch database,
 * and never commits. */
#include "migrate/migrate_internal.h"

enum { VERSION_MIN = 13, BINARY_VERSION = 14, SUBSCRIBER_ROLE_VERSION = 16 };

/* ---- the way back ---- */

/* Providers change who may subscribe, so only an attempt tells. It is rolled back. */
static status try_to_subscribe(struct migration_side *s, const char *const *step, status *outcome)
{
    TRY_RETURN(attempts_begin(s));
    *outcome = side_run(s, step);
    TRY_RETURN(attempt_end(s, outcome));
    return side_query(s, "ROLLBACK");
}

static const char *lack_of_privilege(const struct migration_side *s)
{
    const char *role = PQuser(s->conn);

    if (s->is_linera || s->version < SUBSCRIBER_ROLE_VERSION)
        return arena_printf(s->migration->arena,
                            "only a superuser can create a subscription at the %s", s->name);

    char       *quoted = PQescapeIdentifier(s->conn, role, strlen(role));
    const char *text =
        arena_printf(s->migration->arena,
                     "role %s cannot create a subscription at the %s, unless you run GRANT "
                     "pg_create_subscription TO %s",
                     role, s->name, quoted != NULL ? quoted : "that role");

    PQfreemem(quoted);
    return text;
}

status way_back_find(struct migration_side *s, struct way_back *out)
{
    status outcome = STATUS_OK;

    *out = (struct way_back){0};
    if (!s->is_superuser)
        TRY_RETURN(try_to_subscribe(s, STEP("subscribe_nowhere"), &outcome));
    if (!st_ok(outcome)) {
        out->obstacle = status_code(outcome) == ST_INSUFFICIENT_PRIVILEGE
                            ? lack_of_privilege(s)
                            : arena_strdup(s->migration->arena, status_message(outcome));
        st_clear(outcome);
        return STATUS_OK;
    }
    if (s->is_linera)
        return STATUS_OK;
    TRY_RETURN(RUN(s, "money"));
    out->needs_binary = side_is_true(s, 0);
    if (out->needs_binary && (s->version < BINARY_VERSION || side_is_true(s, 2)))
        out->obstacle = "its lc_monetary would misread money as text, and its version or a column "
                        "of an OID alias type rules out the binary format";
    return STATUS_OK;
}

/* A standby needs no way back, so start only warns. */
static status check_way_back(struct migration *m, bool is_starting)
{
    struct migration_side *source = &m->source;
    struct way_back        way;
    status                 outcome;

    TRY_RETURN(way_back_find(source, &way));
    if (m->is_one_way)
        way.obstacle = "--one-way is given";
    if (way.obstacle != NULL) {
        finding_add(m, "warning", "rollback",
                    arena_printf(m->arena, "there will be no way back after the cutover: %s",
                                 way.obstacle));
        return STATUS_OK;
    }
    if (!source->is_linera)
        TRY_RETURN(findings_add(source, STEP("reverse_findings")));
    TRY_RETURN(try_to_subscribe(source,
                                STEP("subscribe",
                                     side_conninfo_for(&m->extra, m->target.overrides, source),
                                     "none", "false"),
                                &outcome));
    if (!st_ok(outcome))
        finding_add(m, is_starting ? "warning" : "error", "rollback",
                    arena_printf(m->arena,
                                 "there is no way back, because the source cannot subscribe: %s; "
                                 "%s, or use --one-way",
                                 status_message(outcome),
                                 has_state(outcome, "2F003")
                                     ? "make the target ask it for a password (auth.rules)"
                                     : "let it connect (--advertise-target)"));
    st_clear(outcome);
    return STATUS_OK;
}

/* ---- the catalogs ---- */

/* Comparisons need a snapshot from a slot. The stream may take another route, so start only warns. */
static void check_walsender(struct migration *m, bool is_starting)
{
    status st = side_try_walsender(&m->source);

    if (!st_ok(st))
        finding_add(
            m, is_starting ? "warning" : "error", "connection",
            arena_printf(m->arena,
                         "verify and cutover need a replication connection from this machine: %s; "
                         "give --source the server's own address",
                         status_message(st)));
    st_clear(st);
}

static status check_source(struct migration *m, bool is_starting, struct survey *out)
{
    struct migration_side *source = &m->source;

    TRY_RETURN(RUN(source, "collation"));
    out->collation = side_copy_cell(source, 0);
    TRY_RETURN(RUN(source, "encoding"));
    out->encoding = side_copy_cell(source, 0);
    if (!source->is_superuser) {
        bool had_errors = m->has_errors;

        m->has_errors = false;
        TRY_RETURN(findings_add(source, STEP("privilege_findings")));
        m->lacks_privileges = m->has_errors;
        m->has_errors |= had_errors;
    } else {
        TRY_RETURN(findings_add(source, STEP("login_findings")));
    }
    if (!source->is_linera) {
        TRY_RETURN(findings_add(source, STEP("postgresql_findings")));
        if (!m->has_errors) /* or else they explain a refusal */
            check_walsender(m, is_starting);
        TRY_RETURN(findings_add(source, STEP("setting_findings")));
        TRY_RETURN(RUN(source, "money"));
        if (side_is_true(source, 1))
            finding_add(m, "error", "setting lc_monetary",
                        "amounts of the type money would change, because they do not have two "
                        "decimal places; change those columns to numeric");
    }
    TRY_RETURN(findings_add(source, STEP("source_findings")));
    TRY_RETURN(schedules_check(m));
    return findings_add(source, STEP("pause_findings"));
}

static status choose_options(struct migration *m, struct survey *out)
{
    struct migration_side *model = out->exists ? &m->target : &m->source;

    TRY_RETURN(RUN(model, m->follows_schema ? "exact_traits" : "database_options"));
    out->options = side_copy_cell(model, m->follows_schema ? 1 : 0);
    if (m->follows_schema) {
        out->encoding = side_copy_cell(model, 0);
        out->collation = "C"; /* the options have it */
    }
    return STATUS_OK;
}

status migration_survey(struct migration *m, bool is_starting, struct survey *out)
{
    struct migration_side *source = &m->source, *cluster = &m->extra;

    cJSON_AddArrayToObject(m->report, "findings");
    TRY_RETURN(side_database(&m->target, &out->database));
    TRY_RETURN(side_load(source, is_starting));
    TRY_RETURN(side_open_extra(&m->target, "postgres"));
    if (!cluster->is_linera)
        return status_new(ST_WRONG_STATE, "the target must be a LineraDB cluster");
    TRY_RETURN(RUN(cluster, "has_database", out->database));
    out->exists = side_is_true(cluster, 0);
    if (out->exists)
        TRY_RETURN(side_load(&m->target, is_starting));
    if (m->target.id != NULL)
        return STATUS_OK;
    if (source->id != NULL)
        return status_hint(status_new(ST_WRONG_STATE, "the source is part of another migration"),
                           "end that with \"migrate finish\"");
    if (source->version < VERSION_MIN)
        return status_hint(status_new(ST_FEATURE_NOT_SUPPORTED,
                                      "the source is older than PostgreSQL %d", VERSION_MIN),
                           "upgrade it, or move with pg_dump or CREATE SUBSCRIPTION");
    TRY_RETURN(choice_extend(m));
    TRY_RETURN(standby_choose(m, out));
    TRY_RETURN(check_source(m, is_starting, out));
    TRY_RETURN(RUN(source, "roles"));
    TRY_RETURN(findings_add(cluster, STEP("role_findings", side_cell(source, 0))));
    TRY_RETURN(RUN(source, "all_memberships"));
    TRY_RETURN(findings_add(cluster, STEP("membership_findings", side_cell(source, 0))));
    TRY_RETURN(RUN(source, "plain_roles"));
    TRY_RETURN(findings_add(cluster, STEP("superuser_findings", side_cell(source, 0))));
    TRY_RETURN(RUN(source, "tenant"));
    if (out->exists)
        TRY_RETURN(findings_add(&m->target,
                                STEP("target_findings", out->collation, side_cell(source, 0))));

    TRY_RETURN(choose_options(m, out));
    return check_way_back(m, is_starting);
}

/* If the cluster lacks the options, the step dialect_findings reports what is lost. */
status migration_create_database(struct migration *m, const char *name, const struct survey *x)
{
    status st = GENERATE(&m->extra, "create_database", name, x->collation, x->encoding, x->options);

    if (st_ok(st) || !has_state(st, "0A000 42601 55000"))
        return st;
    st_clear(st);
    return GENERATE(&m->extra, "create_database", name, x->collation, x->encoding, "");
}

static status rehearse_in(struct migration *m, const char *scratch, const char *encoding)
{
    struct migration_side *s = &m->target;

    TRY_RETURN(side_open(s, scratch));
    TRY_RETURN(attempts_begin(s));
    TRY_RETURN(schema_create(m, &(struct difference *){NULL}));
    if (m->follows_schema) /* a standby runs no statement again */
        return STATUS_OK;
    TRY_RETURN(schema_generate(s, s, STEP("drop_unvalidated", "{}")));
    return rehearse(s, encoding);
}

status migration_check(struct migration *m)
{
    struct survey x = {0};

    TRY_RETURN(migration_survey(m, false, &x));
    if (m->target.id != NULL)
        return status_new(ST_WRONG_STATE, "the target is already part of a migration");
    TRY_RETURN(RUN(&m->extra, "scratch_name", x.database));
    const char *scratch = side_copy_cell(&m->extra, 0);

    TRY_RETURN(GENERATE(&m->extra, "drop_database", scratch));
    TRY_RETURN(migration_create_database(m, scratch, &x));
    status st = rehearse_in(m, scratch, x.encoding);

    side_close(&m->target);
    migration_begin_undo(m);
    st_clear(GENERATE(&m->extra, "drop_database", scratch)); /* or else the next check does */
    return st;
}
