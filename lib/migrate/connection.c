/* Opens the connection to one database, and passes its parameters on. */
#include "auth/connection_string.h"
#include "client/connect.h"
#include "env/system_file.h"
#include "migrate/migrate_internal.h"

enum { RETRY_MS = 100, LOCK_ATTEMPTS = 100, POOLER_PROBES = 3, SYSTEM_ROOTS_VERSION = 16 };

/* What a walsender of LineraDB needs. PostgreSQL 13 and 14 do not ask for it themselves. */
#define STREAM_SETTINGS "-c datestyle=ISO -c intervalstyle=postgres -c extra_float_digits=3"

status side_database(const struct migration_side *s, const char **out)
{
    const char       *unknown;
    PQconninfoOption *options = connection_string_parse(s->migration->arena, s->url, &unknown);

    *out = arena_strdup(s->migration->arena, connection_string_value(options, "dbname"));
    PQconninfoFree(options);
    if (unknown != NULL)
        return status_hint(status_new(ST_SYNTAX_ERROR,
                                      "--%s has the option \"%s\", which libpq %d lacks", s->name,
                                      unknown, PQlibVersion() / 10000),
                           "remove it");
    if (*out == NULL)
        return status_new(ST_SYNTAX_ERROR, "--%s must be a URL that names a database", s->name);
    return STATUS_OK;
}

/* ---- connection strings for others ---- */

static void put_option(struct buf *out, const char *keyword, const char *value)
{
    if (value == NULL || value[0] == '\0')
        return;
    buf_printf(out, " %s=", keyword);
    put_quoted(out, value);
}

const char *side_conninfo(const struct migration_side *s, const char *settings)
{
    /* Each with the value that is left out, which an older subscriber may refuse. */
    static const char *const keywords[][2] = {{"host"},
                                              {"hostaddr"},
                                              {"port"},
                                              {"user"},
                                              {"dbname"},
                                              {"sslmode"},
                                              {"sslcert"},
                                              {"sslrootcert"},
                                              {"sslkey"},
                                              {"channel_binding", "prefer"},
                                              {"target_session_attrs", "any"}};
    PQconninfoOption        *options = PQconninfo(s->conn);
    const char              *own = connection_string_value(options, "options");
    SCOPED(buf) struct buf   text = {0};

    for (size_t i = 0; i < ARRAY_LEN(keywords); i++) {
        const char *value = connection_string_value(options, keywords[i][0]);

        if (value != NULL && (keywords[i][1] == NULL || strcmp(value, keywords[i][1]) != 0))
            put_option(&text, keywords[i][0], value);
    }
    if (own != NULL && settings[0] != '\0')
        own = arena_printf(s->migration->arena, "%s %s", own, settings);
    put_option(&text, "options", own != NULL ? own : settings);
    PQconninfoFree(options);
    return arena_cstr(s->migration->arena, buf_slice(&text));
}

static bool trusts_system(const struct migration_side *s)
{
    PQconninfoOption *options = PQconninfo(s->conn);
    const char       *file = connection_string_value(options, "sslrootcert");
    bool              trusts = file != NULL && strcmp(file, system_root_certificates()) == 0;

    PQconninfoFree(options);
    return trusts;
}

/* Of two equal keywords, the later one counts. PQpass() also knows ~/.pgpass. */
const char *side_conninfo_for(const struct migration_side *s, const char *overrides,
                              const struct migration_side *subscriber)
{
    SCOPED(buf) struct buf text = {0};

    buf_append_cstr(&text, side_conninfo(s, subscriber->is_linera ? "" : STREAM_SETTINGS));
    put_option(&text, "password", PQpass(s->conn));
    if (trusts_system(s) && (subscriber->is_linera || subscriber->version >= SYSTEM_ROOTS_VERSION))
        buf_append_cstr(&text, " sslrootcert=system sslmode=verify-full");
    return arena_printf(s->migration->arena, "%s %s", buf_cstr(&text),
                        overrides != NULL ? overrides : "");
}

/* ---- connecting ---- */

static status connect_to(struct migration_side *s, const char *database, bool is_walsender)
{
    side_close(s);
    s->conn = connect_attempt(&(struct connect_target){.program = "linera-admin migrate",
                                                       .url = s->url,
                                                       .database = database,
                                                       .replication = is_walsender});
    if (!side_is_open(s))
        return status_hint(connect_failure(s->conn), "check --%s", s->name);
    s->version = PQserverVersion(s->conn) / 10000;
    s->is_walsender = is_walsender;
    return STATUS_OK;
}

static status read_process(struct migration_side *s, long *out)
{
    TRY_RETURN(RUN(s, "process"));
    *out = strtol(side_cell(s, 0), NULL, 10);
    return STATUS_OK;
}

/* Whether two clients get the same session, or one client gets several. */
static status find_sharing(struct migration_side *s, struct migration_side *other, bool *is_shared)
{
    long first, own, others;

    TRY_RETURN(read_process(s, &first));
    for (int i = 0; i < POOLER_PROBES && !*is_shared; i++) {
        TRY_RETURN(read_process(other, &others));
        TRY_RETURN(read_process(s, &own));
        *is_shared = own != first || own == others;
    }
    return STATUS_OK;
}

/* Settings and locks need a session of their own. A pooler that passes replication connections gives
 * each of them one, and those run SQL too. */
static status get_own_session(struct migration_side *s, const char *database)
{
    struct migration_side other = {s->migration, s->name, .url = s->url};
    bool                  is_shared = false;
    status                st = connect_to(s, database, true);

    if (st_ok(st))
        return st;
    st_clear(st);
    TRY_RETURN(connect_to(s, database, false));
    st = connect_to(&other, database, false);
    if (st_ok(st))
        st = find_sharing(s, &other, &is_shared);
    side_close(&other);
    if (!st_ok(st) || !is_shared)
        return st;
    return status_hint(
        status_new(ST_WRONG_STATE,
                   "the %s is behind a transaction pooler that refuses replication connections",
                   s->name),
        "give --%s the server's own address, or use PgBouncer 1.23 or later", s->name);
}

status side_set_up(struct migration_side *s)
{
    TRY_RETURN(RUN(s, "session"));
    s->is_linera = side_is_true(s, 0);
    s->is_superuser = side_is_true(s, 1);
    if (s->is_linera)
        return STATUS_OK;
    TRY_RETURN(RUN(s, "postgresql_session"));
    return s->is_superuser ? RUN(s, "postgresql_superuser_session") : STATUS_OK;
}

status side_open(struct migration_side *s, const char *database)
{
    long process;

    if (database == NULL)
        TRY_RETURN(side_database(s, &database));
    TRY_RETURN(connect_to(s, database, false));
    TRY_RETURN(read_process(s, &process));
    if (process != PQbackendPID(s->conn)) /* a pooler makes up the id that it reports */
        TRY_RETURN(get_own_session(s, database));
    TRY_RETURN(side_set_up(s));
    if (!s->is_superuser && strcmp(s->name, "target") == 0)
        return status_new(ST_INSUFFICIENT_PRIVILEGE, "role \"%s\" must be a superuser at the %s",
                          PQuser(s->conn), s->name);
    return STATUS_OK;
}

static struct migration_side *extra_for(const struct migration_side *s)
{
    struct migration *m = s->migration;

    side_close(&m->extra);
    m->extra = (struct migration_side){.migration = m, .name = s->name, .url = s->url};
    return &m->extra;
}

status side_open_extra(struct migration_side *s, const char *database)
{
    return side_open(extra_for(s), database);
}

status side_open_walsender(struct migration_side *s)
{
    struct migration_side *x = extra_for(s);

    TRY_RETURN(connect_to(x, PQdb(s->conn), true));
    return side_set_up(x);
}

status side_try_walsender(const struct migration_side *s)
{
    struct migration_side other = {s->migration, s->name, .url = s->url};
    status                st = connect_to(&other, PQdb(s->conn), true);

    side_close(&other);
    return st;
}

void side_close(struct migration_side *s)
{
    PQclear(s->result);
    PQfinish(s->conn);
    s->result = NULL;
    s->conn = NULL;
}

void migration_close(struct migration *m)
{
    side_close(&m->extra);
    side_close(&m->source);
    side_close(&m->target);
}

/* ---- the state ---- */

/* The session of a killed command may take a moment to end. */
static status lock(struct migration_side *s)
{
    for (int i = 0; i < LOCK_ATTEMPTS; i++) {
        TRY_RETURN(RUN(s, "lock"));
        if (side_is_true(s, 0))
            return STATUS_OK;
        TRY_RETURN(migration_sleep(s->migration, RETRY_MS));
    }
    return status_new(ST_OBJECT_IN_USE, "another migrate command is using the %s", s->name);
}

status side_load(struct migration_side *s, bool locks)
{
    if (!side_is_open(s))
        TRY_RETURN(side_open(s, NULL));
    if (locks)
        TRY_RETURN(lock(s));
    TRY_RETURN(RUN(s, "is_installed"));
    if (!side_is_true(s, 0))
        return STATUS_OK;
    TRY_RETURN(RUN(s, "state"));
    if (strcmp(side_cell(s, 1), s->name) != 0)
        return status_new(ST_WRONG_STATE, "--%s names the %s of a migration", s->name,
                          side_cell(s, 1));
    s->id = side_copy_cell(s, 0);
    s->slot = arena_printf(s->migration->arena, "linera_migrate_%s_%s", s->id, s->name);
    s->epoch = strtol(side_cell(s, 2), NULL, 10);
    s->is_finishing = side_is_true(s, 3);
    s->is_fenced = side_is_true(s, 4);
    s->is_one_way = side_is_true(s, 5);
    s->migration->follows_schema = side_is_true(s, 7);
    /* A killed command may have extended only one side's. */
    if (strlen(side_cell(s, 6)) > strlen(migration_choice(s->migration)))
        s->migration->choice = side_copy_cell(s, 6);
    return STATUS_OK;
}

status side_set_in_state(struct migration_side *s, const char *column, const char *value)
{
    TRY_RETURN(RUN(s, "from_state", column));
    if (strcmp(side_cell(s, 0), value) == 0)
        return STATUS_OK;
    TRY_RETURN(GENERATE(s, "add_to_state", column));
    return GENERATE(s, "set_in_state", column, value);
}
