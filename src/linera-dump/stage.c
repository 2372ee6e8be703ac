/* --backup: stages the backup in a scratch node and dumps from there, so the output is the same as
 * from a server. */
#include <stdlib.h>
#include <unistd.h>

#include "backup.h"
#include "sql/ddl/salvage/salvage.h"
#include "transfer.h"

enum { PAUSE_MIN_US = 5 * 1000, PAUSE_MAX_US = 200 * 1000 };

/* ---- the extract ---- */

struct extracting {
    struct extract *x;
    status          failure;
};

static void extract_fiber(struct env *env, void *arg)
{
    struct extracting *e = arg;

    e->failure = extract_write(env, e->x);
    env_stop(env);
}

static status run_extract(struct extract *x)
{
    struct extracting e = {.x = x};
    struct env       *env;

    TRY_RETURN(env_new(&(struct env_options){.name = "dump"}, &env));
    e.failure = env_spawn(env, "extract", extract_fiber, &e, NULL);
    if (st_ok(e.failure))
        env_run(env);
    status st = st_ok(e.failure) ? STATUS_OK
                                 : status_copy(e.failure); /* copy it out of the worker's heap */
    st_clear(e.failure);
    env_free(env);
    return st;
}

/* ---- the restore ---- */

static const char *text_of(const cJSON *job, const char *name)
{
    const char *text = cJSON_GetStringValue(cJSON_GetObjectItem(job, name));

    return text != NULL ? text : "";
}

/* The other warnings are about the roles of the scratch node. */
static void warn_of_orphans(const cJSON *job)
{
    const cJSON *warning;

    cJSON_ArrayForEach(
        warning, cJSON_GetObjectItem(job, "warnings")) if (cJSON_IsString(warning) &&
                                                           slice_starts_with(
                                                               slice_cstr(warning->valuestring),
                                                               SLICE_LIT(SALVAGE_WARNING_PREFIX)))
        fprintf(stderr, PROGRAM ": warning: %s\n", warning->valuestring);
}

/* NO_DATA: the job is still running. */
static status outcome(const cJSON *job)
{
    const char *state = text_of(job, "state");

    if (strcmp(state, "succeeded") == 0)
        return STATUS_OK;
    if (strcmp(state, "failed") == 0 || strcmp(state, "cancelled") == 0)
        return status_new(ST_WRONG_STATE, "%s", text_of(job, "error"));
    if (slice_starts_with(slice_cstr(text_of(job, "phase")), SLICE_LIT("stalled")))
        return status_hint(status_new(ST_WRONG_STATE, "%s", text_of(job, "phase")),
                           "set TMPDIR to a directory with enough space for the data");
    return STATUS_NO_DATA;
}

static status restore(struct scratch *node, const struct extract *x)
{
    cJSON *body = cJSON_CreateObject(), *answer;
    char   path[64];

    cJSON_AddStringToObject(body, "url", x->url);
    if (x->key != NULL)
        cJSON_AddStringToObject(body, "key", x->key);
    status st = control_call(node->control, "POST", "/api/v1/restores", body, 0, &answer);
    cJSON_Delete(body);
    for (int pause_us = PAUSE_MIN_US; st_ok(st); pause_us = MIN(pause_us * 5 / 4, PAUSE_MAX_US)) {
        const cJSON *job = cJSON_GetObjectItem(answer, "job");

        snprintf(path, sizeof path, "/api/v1/jobs/%.0f",
                 cJSON_GetNumberValue(cJSON_GetObjectItem(job, "id")));
        st = outcome(job);
        if (st_ok(st))
            warn_of_orphans(job);
        cJSON_Delete(answer);
        if (st != STATUS_NO_DATA)
            break;
        usleep((useconds_t)pause_us);
        st = control_call(node->control, "GET", path, NULL, 0, &answer);
    }
    return status_wrap(st, "could not restore into the scratch node");
}

/* ---- the bootstrap role ---- */

static void put_literal(struct buf *sql, const char *before, const char *text)
{
    buf_printf(sql, "%s E'", before);
    for (; *text != '\0'; text++)
        buf_printf(sql, *text == '\'' || *text == '\\' ? "\\%c" : "%c", *text);
    buf_put_u8(sql, '\'');
}

/* A restore does not alter an existing role, but --roles prints all of these attributes. */
static const char *bootstrap_role_statements(struct arena *a, const struct role_desc *r)
{
    SCOPED(buf) struct buf sql = {0};
    const char            *name = quote_name(a, r->name);

    buf_printf(&sql,
               "BEGIN READ WRITE; ALTER ROLE %s %sLOGIN %sINHERIT %sCREATEROLE %sCREATEDB "
               "%sREPLICATION %sBYPASSRLS CONNECTION LIMIT %d",
               name, r->can_login ? "" : "NO", r->inherit ? "" : "NO", r->create_role ? "" : "NO",
               r->create_db ? "" : "NO", r->replication ? "" : "NO", r->bypass_rls ? "" : "NO",
               r->connection_limit);
    if (r->verifier != NULL)
        put_literal(&sql, " PASSWORD", r->verifier);
    if (r->valid_until != NULL)
        put_literal(&sql, " VALID UNTIL", r->valid_until);
    if (r->comment != NULL)
        put_literal(&sql, arena_printf(a, "; COMMENT ON ROLE %s IS", name), r->comment);
    return arena_printf(a, "%s; COMMIT", buf_cstr(&sql));
}

/* ---- the stage ---- */

/* The name is escaped, because it comes from the backup and may look like a URL itself. */
static const char *url_of(const struct scratch *node, const char *database)
{
    SCOPED(buf) struct buf name = {0};

    for (; *database != '\0'; database++)
        buf_printf(&name, "%%%02X", (uint8_t)*database);
    return arena_printf(node->arena, "postgresql://127.0.0.1:%s/%s", node->sql_port,
                        buf_cstr(&name));
}

status stage_begin(struct stage *s, const struct transfer_options *o, bool with_rows,
                   size_t *job_count)
{
    *s = (struct stage){.options = *o, .node.program = PROGRAM};
    if (o->backup.url == NULL)
        return STATUS_OK;
    struct arena  *a = s->node.arena = arena_new(NULL, NULL);
    struct extract x = {.options = o, .arena = a, .with_rows = with_rows};
    const char    *zone = arena_strdup(a, getenv("PGTZ"));

    TRY_RETURN(scratch_open(&s->node));
    x.temp_dir = s->node.directory;
    x.url = s->node.backup_url = arena_printf(a, "%s/backup", x.temp_dir);
    TRY_RETURN(run_extract(&x));
    /* A dump treats the bootstrap role specially, so the scratch node must use the same role. */
    if (x.bootstrap_role != NULL &&
        strchr(x.bootstrap_role->name, '/') == NULL) /* the name is used in a file name */
        s->node.superuser = x.bootstrap_role->name;
    s->node.is_encrypted = x.key != NULL;
    TRY_RETURN(scratch_start(&s->node));
    TRY_RETURN(restore(&s->node, &x));
    if (zone != NULL)
        setenv("PGTZ", zone, 1);
    setenv("PGUSER", s->node.superuser, 1);
    s->options.url = url_of(&s->node, x.database);
    s->options.database = NULL;
    s->options.backup_time = x.time;
    if (x.only_table != NULL && o->tables.count == 0)
        s->options.tables = (struct cli_list){{x.only_table}, .count = 1};
    if (o->roles && x.bootstrap_role != NULL) {
        s->options.prelude = bootstrap_role_statements(a, x.bootstrap_role);
        *job_count = x.bootstrap_role->can_login ? *job_count : 1;
    }
    return STATUS_OK;
}

void stage_end(struct stage *s)
{
    scratch_close(&s->node);
    arena_free(s->node.arena);
}
