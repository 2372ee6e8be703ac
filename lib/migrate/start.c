/* check and start. Both create the schema in one transaction, but check uses a scratch database and
 * never commits. */
#include "base/ascii.h"
#include "dump/schema/catalog.h"
#include "dump/schema/script.h"
#include "migrate/migrate_internal.h"

/* ---- findings ---- */

static void add_finding(struct migration *m, const char *severity, const char *object,
                        const char *message)
{
    cJSON *o = cJSON_CreateObject();

    cJSON_AddStringToObject(o, "severity", severity);
    cJSON_AddStringToObject(o, "object", object);
    cJSON_AddStringToObject(o, "message", message);
    cJSON_AddItemToArray(cJSON_GetObjectItem(m->report, "findings"), o);
    m->has_errors |= strcmp(severity, "error") == 0;
}

static status add_findings(struct migration_side *s, const char *const *step)
{
    TRY_RETURN(side_run(s, step));
    for (int i = 0; i < PQntuples(s->result); i++)
        add_finding(s->migration, PQgetvalue(s->result, i, 0), PQgetvalue(s->result, i, 1),
                    PQgetvalue(s->result, i, 2));
    return STATUS_OK;
}

/* Turn the error of a statement into a finding, and return to the savepoint before it. */
static status end_attempt(struct migration_side *s, const char *object, status st)
{
    if (st_ok(st))
        return side_query(s, "RELEASE attempt; SAVEPOINT attempt");
    if (PQstatus(s->conn) != CONNECTION_OK || status_code(st) == ST_SERIALIZATION)
        return st;
    const char *hint = status_fields(st)->hint;

    add_finding(s->migration, "error", object,
                arena_printf(s->migration->arena, "%s%s%s", status_message(st),
                             hint != NULL ? "; " : "", hint != NULL ? hint : ""));
    st_clear(st);
    return side_query(s, "ROLLBACK TO attempt");
}

/* ---- the schema ---- */

static status dump_schema(struct migration *m, struct buf *out)
{
    struct schema schema;

    TRY_RETURN(RUN(&m->source, "snapshot"));
    status st = schema_read(m->source.conn, m->arena, &(struct schema_request){.with_roles = true},
                            &schema);

    buf_printf(out, SCRIPT_HEADER "\n%s%s" SCRIPT_TRAILER "\n", buf_cstr(&schema.before),
               buf_cstr(&schema.after));
    for (char *notes = arena_strdup(m->arena, buf_cstr(&schema.notes)); *notes != '\0';)
        add_finding(m, "warning", "schema", strsep(&notes, "\n"));
    schema_deinit(&schema);
    if (status_code(st) == ST_FEATURE_NOT_SUPPORTED) {
        add_finding(m, "error", "schema", status_message(st));
        st_clear(st);
    } else {
        TRY_RETURN(st);
    }
    return side_query(&m->source, "ROLLBACK");
}

/* GRANT ALL includes MAINTAIN in PostgreSQL 17 and later. LineraDB lacks that privilege. */
static const char *without_maintain(struct arena *a, const char *sql)
{
    static const char word[] = ", MAINTAIN";
    const char       *at = strstr(sql, word), *on = strstr(sql, " ON TABLE");

    if (at == NULL || on == NULL || at > on ||
        !(slice_starts_with(slice_cstr(sql), SLICE_LIT("GRANT ")) ||
          slice_starts_with(slice_cstr(sql), SLICE_LIT("ALTER DEFAULT "))))
        return sql;
    return arena_printf(a, "%.*s%s", (int)(at - sql), sql, at + strlen(word));
}

static status attempt(struct migration_side *s, const struct statement *statement)
{
    const char *sql = without_maintain(s->migration->arena, statement->text);

    if (statement->kind == STATEMENT_GENERATOR) { /* of at most one statement */
        TRY_RETURN(side_query(s, sql));
        sql = side_copy_cell(s, 0);
    }
    /* The title ends before the first literal, which may be a password. */
    slice title = ascii_trim(slice_make(sql, strcspn(sql, "'(\n")));

    return end_attempt(s, arena_cstr(s->migration->arena, title), side_query(s, sql));
}

/* Leaves the transaction open. */
static status create_schema(struct migration *m, struct migration_side *s)
{
    SCOPED(buf) struct buf text = {0};
    struct statement       statement;
    status                 st;

    TRY_RETURN(dump_schema(m, &text));
    TRY_RETURN(side_query(s, "BEGIN; SAVEPOINT attempt"));
    /* This tests the connection from the cluster to the source, and creates no slot. */
    st = RUN(s, "subscribe", side_conninfo(&m->source, m->source.overrides), "none", "false");
    TRY_RETURN(st_ok(st) ? side_query(s, "ROLLBACK TO attempt") : end_attempt(s, "connection", st));
    struct script script = {.file = fmemopen(text.data, text.size, "r")};

    if (script.file == NULL)
        return STATUS_OOM;
    do {
        st = script_next(&script, &statement);
        if (st_ok(st))
            st = attempt(s, &statement);
    } while (st_ok(st) && statement.kind != STATEMENT_END);
    fclose(script.file);
    script_deinit(&script);
    return st;
}

/* ---- the verbs ---- */

struct survey {
    const char *database, *collation, *encoding;
    bool        exists; /* the target database */
};

/* Connects m->extra to the target cluster. */
static status survey(struct migration *m, bool locks, struct survey *out)
{
    struct migration_side *source = &m->source, *cluster = &m->extra;

    cJSON_AddArrayToObject(m->report, "findings");
    TRY_RETURN(side_database(&m->target, &out->database));
    TRY_RETURN(side_load(source, locks));
    TRY_RETURN(side_open_extra(&m->target, "postgres"));
    if (!cluster->is_linera)
        return status_new(ST_WRONG_STATE, "the target must be a LineraDB cluster");
    TRY_RETURN(RUN(cluster, "has_database", out->database));
    out->exists = side_is_true(cluster, 0);
    if (out->exists)
        TRY_RETURN(side_load(&m->target, locks));
    if (m->target.id != NULL)
        return STATUS_OK;
    if (source->id != NULL)
        return status_hint(status_new(ST_WRONG_STATE, "the source is part of another migration"),
                           "end that with \"migrate finish\"");
    TRY_RETURN(RUN(source, "collation"));
    out->collation = side_copy_cell(source, 0);
    TRY_RETURN(RUN(source, "encoding"));
    out->encoding = side_copy_cell(source, 0);
    if (!source->is_linera)
        TRY_RETURN(add_findings(source, STEP("postgresql_findings")));
    TRY_RETURN(add_findings(source, STEP("source_findings")));
    TRY_RETURN(RUN(source, "roles"));
    TRY_RETURN(add_findings(cluster, STEP("role_findings", side_cell(source, 0))));
    return out->exists ? add_findings(&m->target, STEP("target_findings", out->collation))
                       : STATUS_OK;
}

status migration_check(struct migration *m)
{
    struct survey x = {0};

    TRY_RETURN(survey(m, false, &x));
    if (m->target.id != NULL)
        return status_new(ST_WRONG_STATE, "the target is already part of a migration");
    TRY_RETURN(RUN(&m->extra, "scratch_name", x.database));
    const char *scratch = side_copy_cell(&m->extra, 0);

    TRY_RETURN(GENERATE(&m->extra, "drop_database", scratch));
    TRY_RETURN(GENERATE(&m->extra, "create_database", scratch, x.collation, x.encoding));
    status st = side_open(&m->target, scratch);

    if (st_ok(st))
        st = create_schema(m, &m->target);
    side_close(&m->target);
    migration_begin_undo(m);
    st_clear(GENERATE(&m->extra, "drop_database", scratch)); /* or else the next check does */
    return st;
}

static status need_no_errors(const struct migration *m)
{
    return m->has_errors ? status_new(ST_WRONG_STATE, "cannot start: the checks found errors")
                         : STATUS_OK;
}

static status install_target(struct migration *m, const struct survey *x)
{
    struct migration_side *s = &m->target;

    TRY_RETURN(need_no_errors(m));
    if (!x->exists)
        TRY_RETURN(GENERATE(&m->extra, "create_database", x->database, x->collation, x->encoding));
    TRY_RETURN(side_load(s, true));
    TRY_RETURN(side_open_extra(&m->source, NULL));
    TRY_RETURN(RUN(&m->extra, "isolation"));
    TRY_RETURN(GENERATE(s, "set_isolation", side_cell(&m->extra, 0)));
    fprintf(stderr, "creating the schema\n");
    TRY_RETURN(create_schema(m, s));
    TRY_RETURN(need_no_errors(m));
    TRY_RETURN(RUN(s, "install", "", s->name, "0"));
    TRY_RETURN(RUN(s, "fence"));
    TRY_RETURN(GENERATE(s, "add_triggers"));
    TRY_RETURN(side_query(s, "COMMIT"));
    return side_load(s, false);
}

/* A target that has ever subscribed belongs to another source. */
static status install_source(struct migration *m)
{
    TRY_RETURN(RUN(&m->target, "is_subscribed"));
    if (side_is_true(&m->target, 0) || m->target.epoch > 0 || m->target.is_finishing)
        return STATUS_OK;
    return RUN(&m->source, "install", m->target.id, m->source.name, "1");
}

static status need_empty_tables(struct migration_side *replica)
{
    TRY_RETURN(RUN(replica, "find_rows"));
    const PGresult *queries = side_keep_result(replica);

    for (int i = 0; i < PQntuples(queries); i++) {
        TRY_RETURN(side_query(replica, PQgetvalue(queries, i, 0)));
        if (PQntuples(replica->result) > 0)
            return status_hint(status_new(ST_WRONG_STATE,
                                          "table %s must be copied, but has rows at the %s",
                                          side_cell(replica, 0), replica->name),
                               "delete them there after SET session_replication_role = replica, "
                               "and run this command again");
    }
    return STATUS_OK;
}

static status subscribe(struct migration *m)
{
    struct migration_side *p = m->primary, *r = m->replica;

    TRY_RETURN(RUN(r, "is_subscribed"));
    if (!side_is_true(r, 0)) {
        TRY_RETURN(migration_publish(p));
        TRY_RETURN(RUN(p, "create_slot", p->slot));
        TRY_RETURN(RUN(r, "subscribe", side_conninfo(p, p->overrides), p->slot, "true"));
        return migration_settle(m);
    }
    TRY_RETURN(RUN(r, "set_connection", side_conninfo(p, p->overrides)));
    TRY_RETURN(migration_settle(m));
    TRY_RETURN(need_empty_tables(r));
    /* The first refresh forgets tables that the primary has recreated, so they are copied again. */
    TRY_RETURN(RUN(r, "refresh"));
    TRY_RETURN(need_empty_tables(r));
    TRY_RETURN(migration_publish(p));
    return RUN(r, "refresh");
}

status migration_start(struct migration *m)
{
    struct survey x = {0};

    TRY_RETURN(survey(m, true, &x));
    if (m->target.id == NULL)
        TRY_RETURN(install_target(m, &x));
    side_close(&m->extra);
    if (m->source.id == NULL)
        TRY_RETURN(install_source(m));
    TRY_RETURN(migration_open(m, false));
    TRY_RETURN(migration_compare_schemas(m));
    TRY_RETURN(GENERATE(m->replica, "add_triggers"));
    TRY_RETURN(subscribe(m));
    TRY_RETURN(migration_await_copy(m));
    TRY_RETURN(migration_copy_sequences(m));
    return migration_describe(m);
}
