/* Creates the source's roles, settings and objects, one attempt for each statement. */
#include "base/ascii.h"
#include "client/connect.h"
#include "dump/schema/script.h"
#include "migrate/migrate_internal.h"

enum { TITLE_SIZE_MAX = 120 };

/* ---- statements ---- */

static bool begins_with_any(const char *sql, const char *const *words)
{
    for (; *words != NULL; words++)
        if (begins_with(sql, *words))
            return true;
    return false;
}

static const char *remedy(const struct migration *m)
{
    return arena_printf(m->arena, "change or drop it at the %s",
                        (m->primary != NULL ? m->primary : &m->source)->name);
}

/* It may follow the settings for it. NULL: `sql` is another statement. */
static const char *refresh_in(const char *sql)
{
    return begins_with_any(sql, STEP("REFRESH ", "SET LOCAL ", "SELECT "))
               ? strstr(sql, "REFRESH MATERIALIZED VIEW ")
               : NULL;
}

/* The tables are still empty, so a view's query may divide by zero. It is refreshed after the copy. */
static bool is_premature(const char *sql, status st)
{
    return refresh_in(sql) != NULL &&
           (begins_with(status_sqlstate(st), "22") || has_state(st, "55000 P0001 P0002"));
}

/* It only concerns a role, an object or a setting that LineraDB lacks, or whose creation has failed. */
static bool is_dispensable(const char *sql, status st)
{
    if (begins_with_any(sql, STEP("ALTER ROLE ", "ALTER DATABASE ")))
        return has_state(st, "42704") && strstr(sql, " SET ") != NULL;
    return begins_with_any(sql, STEP("GRANT ", "REVOKE ", "COMMENT ", "ALTER DEFAULT ")) &&
           has_state(st, "42704 42883 42P01 3F000");
}

/* It ends before the first literal, which may be a password. */
static const char *title_of(struct arena *a, const char *sql)
{
    size_t size;

    sql = refresh_in(sql) != NULL ? refresh_in(sql) : sql;
    size = strcspn(sql, "'(;\n");
    while (size > TITLE_SIZE_MAX || (size > 0 && ((uint8_t)sql[size] & 0xc0) == 0x80))
        size--;
    return arena_cstr(a, ascii_trim(slice_make(sql, size)));
}

status schema_try(struct migration_side *s, const char *sql, status *outcome)
{
    *outcome = STATUS_OK;
    if (s->is_linera && (sql = dialect_adapt(s->migration->arena, s->version, sql)) == NULL)
        return STATUS_OK;
    *outcome = side_query(s, sql);
    return attempt_end(s, outcome);
}

void schema_add_finding(struct migration *m, const char *sql, status st)
{
    if (st_ok(st) || is_premature(sql, st))
        st_clear(st);
    else if (begins_with(sql, "CREATE EXTENSION "))
        finding_add_status(m, "error", title_of(m->arena, sql),
                           status_hint(st, "leave it out with --exclude-extension"), NULL);
    else if (!is_dispensable(sql, st) && has_state(st, "42704") &&
             begins_with(status_message(st), "role "))
        finding_add_status(m, "error", title_of(m->arena, sql), st,
                           arena_printf(m->arena,
                                        "create that role at the %s, or give the object to another",
                                        (m->replica != NULL ? m->replica : &m->target)->name));
    else if (!is_dispensable(sql, st))
        finding_add_status(m, "error", title_of(m->arena, sql), st, remedy(m));
    else if (!m->has_errors)
        finding_add_status(m, "warning", title_of(m->arena, sql), st, "it is left out");
    else
        st_clear(st);
}

/* A tenant gets no such privilege. Another role does if the cluster has no other data yet, or if the
 * operator accepts it. */
static status check_server_grant(struct migration_side *s, const char *sql, bool *is_omitted)
{
    struct migration *m = s->migration;
    const char       *title = title_of(m->arena, strstr(sql, "GRANT "));

    TRY_RETURN(RUN(s, "is_shared"));
    *is_omitted = side_is_true(s, 0);
    if (*is_omitted)
        finding_add(m, "warning", title,
                    "it is left out, because it would reach beyond the tenant");
    else if (side_is_true(s, 1))
        finding_add(
            m, "change", title,
            "it would reach the target's other databases or their roles; revoke it at the source");
    return STATUS_OK;
}

static status attempt(struct migration_side *s, const char *sql)
{
    status outcome;
    bool   is_omitted = false;

    if (!s->migration->follows_schema && statement_grants_on_server(sql))
        TRY_RETURN(check_server_grant(s, sql, &is_omitted));
    if (is_omitted)
        return STATUS_OK;
    TRY_RETURN(schema_try(s, sql, &outcome));
    schema_add_finding(s->migration, sql, outcome);
    return STATUS_OK;
}

static status attempt_all(struct migration_side *s, const PGresult *statements)
{
    for (int i = 0; i < PQntuples(statements); i++)
        TRY_RETURN(attempt(s, PQgetvalue(statements, i, 0)));
    return STATUS_OK;
}

status schema_generate(struct migration_side *from, struct migration_side *s,
                       const char *const *step)
{
    TRY_RETURN(side_run(from, step));
    return attempt_all(s, side_keep_result(from));
}

static status run_statements(struct migration_side *s, struct script *script)
{
    struct statement statement;

    for (;;) {
        TRY_RETURN(script_next(script, &statement));
        if (statement.kind == STATEMENT_END)
            return STATUS_OK;
        if (statement.kind != STATEMENT_GENERATOR) {
            TRY_RETURN(attempt(s, statement.text));
            continue;
        }
        TRY_RETURN(side_query(s, statement.text));
        TRY_RETURN(attempt_all(s, side_keep_result(s)));
    }
}

static status run_script(struct migration_side *s, struct buf *text)
{
    struct script script = {.file = fmemopen(text->data, text->size, "r")};
    status        st;

    if (script.file == NULL)
        return STATUS_OOM;
    st = run_statements(s, &script);
    fclose(script.file);
    script_deinit(&script);
    return st;
}

static status run_part(struct migration_side *s, struct buf *part)
{
    SCOPED(buf) struct buf text = {0};

    buf_printf(&text, SCRIPT_HEADER "\n%s" SCRIPT_TRAILER "\n", buf_cstr(part));
    return run_script(s, &text);
}

/* ---- linera-dump's reader of catalogs ---- */

static void schema_scoped_end(struct schema *s)
{
    schema_deinit(s);
}

static void add_lines(struct migration *m, const char *severity, struct buf *lines,
                      const char *suffix)
{
    for (char *rest = arena_strdup(m->arena, buf_cstr(lines)); *rest != '\0';)
        finding_add(m, severity, "schema",
                    arena_printf(m->arena, "%s%s", strsep(&rest, "\n"), suffix));
}

static status read_catalog(struct migration_side *from, struct schema_request request,
                           struct schema *out)
{
    struct migration *m = from->migration;
    status            st;

    request.without_passwords = !from->is_superuser;
    request.lists_refusals = true;
    TRY_RETURN(RUN(from, "snapshot"));
    TRY_RETURN(choice_read_omissions(from, &request.omissions));
    TRY_RETURN(RUN(from, "tenant_literal"));
    if (from == &m->source && PQntuples(from->result) > 0)
        request.tenant = side_copy_cell(from, 0);
    st = schema_read(from->conn, m->arena, &request, out);
    add_lines(m, "warning", &out->notes, "");
    add_lines(m, "error", &out->refusals, arena_printf(m->arena, "; %s", remedy(m)));
    if (status_code(st) == ST_FEATURE_NOT_SUPPORTED)
        finding_add_status(m, "error", "schema", st, remedy(m));
    else
        TRY_RETURN(explain_concurrent_change(st));
    return side_query(from, "ROLLBACK");
}

status schema_copy(struct migration_side *from, const struct schema_request *request,
                   struct migration_side *s)
{
    SCOPED(schema) struct schema schema = {0};

    TRY_RETURN(read_catalog(from, *request, &schema));
    TRY_RETURN(run_part(s, &schema.before));
    return run_part(s, &schema.after);
}

/* ---- the whole database ---- */

status schema_read_server_settings(struct migration_side *source, bool reports, const char **out)
{
    const char *names = "";
    /* A pooler passes the server's own values as if its client had chosen them. */
    const char *is_pooled =
        source->is_walsender && !connect_has_settings(source->conn) ? "true" : "false";

    if (source->is_superuser && !source->is_linera) {
        TRY_RETURN(RUN(source, "configured_names"));
        names = side_copy_cell(source, 0);
    }
    TRY_RETURN(RUN(source, "custom_names", names));
    names = side_copy_cell(source, 0);
    bool is_nested = PQtransactionStatus(source->conn) != PQTRANS_IDLE;

    TRY_RETURN(side_query(source, is_nested ? "SAVEPOINT defaults" : "BEGIN"));
    TRY_RETURN(RUN(source, "use_defaults"));
    if (reports)
        TRY_RETURN(findings_add(source, STEP("hidden_settings", is_pooled)));
    TRY_RETURN(RUN(source, "server_settings", is_pooled, names));
    *out = side_copy_cell(source, 0);
    return side_query(source, is_nested ? "ROLLBACK TO defaults; RELEASE defaults" : "ROLLBACK");
}

/* pg_dump leaves out the roles, the database itself, and the contents of materialized views. */
static status create_by_pg_dump(struct migration_side *s, struct schema_request request,
                                struct buf *script)
{
    struct migration_side       *source = &s->migration->source;
    SCOPED(schema) struct schema rest = {0};

    request.tables = "{}";
    TRY_RETURN(read_catalog(source, request, &rest));
    TRY_RETURN(run_part(s, &rest.before));
    TRY_RETURN(run_script(s, script));
    TRY_RETURN(side_set_up(s));
    TRY_RETURN(schema_generate(source, s, STEP("public_schema")));
    TRY_RETURN(run_part(s, &rest.after));
    TRY_RETURN(RUN(source, "populated_views"));
    TRY_RETURN(schema_generate(s, s, STEP("refresh_views", side_cell(source, 0))));
    return side_set_up(s);
}

static status create_objects(struct migration_side *s)
{
    struct migration      *m = s->migration;
    SCOPED(buf) struct buf script = {0};
    struct schema_request  request = {.with_roles = true};
    status                 st;

    request.confined_roles = "{0}"; /* other databases of the target keep their settings */
    if (!m->source.is_linera) {
        TRY_RETURN(RUN(&m->source, "role_settings"));
        TRY_RETURN(RUN(s, "shared_roles", side_cell(&m->source, 0)));
        request.confined_roles = side_copy_cell(s, 0);
    }
    request.tables = m->follows_schema ? "{}" : NULL; /* the stream has the other objects */
    TRY_RETURN(RUN(s, "needs_own_reader"));
    if (side_is_true(s, 0) || m->follows_schema)
        return schema_copy(&m->source, &request, s);
    st = pg_dump_schema(&m->source, &script);
    if (st_ok(st))
        return create_by_pg_dump(s, request, &script);
    if (st != STATUS_NO_DATA)
        finding_add_status(m, m->pg_dump != NULL ? "error" : "warning", "pg_dump", st,
                           "the schema is read without it");
    return schema_copy(&m->source, &request, s);
}

/* This tests the connection from the cluster to the source, and creates no slot. */
static status try_subscription(struct migration_side *s)
{
    struct migration_side *source = &s->migration->source;
    status                 st =
        RUN(s, "subscribe", side_conninfo_for(source, source->overrides, s), "none", "false");

    if (st_ok(st))
        return side_query(s, "ROLLBACK TO attempt");
    TRY_RETURN(attempt_end(s, &st));
    finding_add_status(s->migration, "error", "connection", st,
                       "--advertise-source sets how the cluster reaches the source");
    return STATUS_OK;
}

status side_read_passwords(struct migration_side *s, const char **out)
{
    TRY_RETURN(RUN(s, s->is_superuser ? "passwords" : "unknown_passwords"));
    *out = side_copy_cell(s, 0);
    return STATUS_OK;
}

status schema_create(struct migration *m, struct difference **out)
{
    struct migration_side *source = &m->source, *s = &m->target;
    const char            *role = PQuser(source->conn), *password = PQpass(source->conn);
    const char            *settings, *passwords;
    struct named_texts     before;

    TRY_RETURN(RUN(s, "traits"));
    TRY_RETURN(findings_add(source, STEP("dialect_findings", side_cell(s, 0), side_cell(s, 1))));
    TRY_RETURN(try_subscription(s));
    TRY_RETURN(RUN(s, "has_role", role));
    bool lacks_password = !source->is_superuser && !side_is_true(s, 0);

    TRY_RETURN(side_read_passwords(source, &passwords));
    TRY_RETURN(findings_add(s, STEP("password_findings", passwords)));
    TRY_RETURN(RUN(source, "superusers"));
    TRY_RETURN(RUN(s, "lock_roles", passwords, side_cell(source, 0)));
    const PGresult *locks = side_keep_result(s);

    TRY_RETURN(definitions_of_source(m, &before));
    TRY_RETURN(schema_read_server_settings(source, true, &settings));
    TRY_RETURN(schema_generate(s, s, STEP("carry_settings", settings)));
    TRY_RETURN(create_objects(s));
    TRY_RETURN(attempt_all(s, locks));
    if (lacks_password && password != NULL && password[0] != '\0')
        TRY_RETURN(schema_generate(s, s, STEP("set_password", role, password)));
    TRY_RETURN(RUN(source, "connecting_roles"));
    TRY_RETURN(schema_generate(s, s, STEP("admit_to_tenant", side_cell(source, 0))));
    *out = NULL;
    return m->has_errors ? STATUS_OK : definitions_check_copy(m, &before, out);
}
