/* linera-admin backup verify --restore: a restore test. It restores the backup into a scratch node
 * and checks the result. */
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "admin.h"
#include "base/format.h"
#include "client/connect.h"
#include "client/scratch.h"
#include "hlc/time_text.h"
#include "http/reply.h"
#include "objstore/objstore.h"

static const struct answer_column table_columns[] = {
    COLUMN("Database", "database", TEXT),
    COLUMN("Table", "table", TEXT),
    COLUMN("Rows", "rows", NUMBER),
    {0},
};

/* What to restore. The strings are in the arena. */
struct target {
    const char *backup, *as_of; /* at least one is set */
    const char *cluster, *database, *table;
    hlc_ts      ts;
    bool        is_part; /* a partial backup, at a URL that has cluster backups too */
};

struct restore_test {
    struct admin  *a;
    struct scratch node;
    struct target  target;
    bool   is_ambiguous; /* the URL may have several timelines; the restore picks or fails */
    cJSON *document, *faults, *tables;
};

static void add_fault(struct restore_test *p, const char *object, const char *message)
{
    cJSON *o = cJSON_CreateObject();

    http_add_text(o, "object", object);
    http_add_text(o, "message", message);
    cJSON_AddItemToArray(p->faults, o);
}

/* ---- choosing ---- */

static const char *copy_of(struct restore_test *p, const cJSON *o, const char *name)
{
    return arena_strdup(p->a->arena, text_of(o, name));
}

static hlc_ts time_of(const cJSON *o)
{
    hlc_ts ts = 0;

    return text_of(o, "commit_time") != NULL &&
                   hlc_from_text(slice_cstr(text_of(o, "commit_time")), &ts)
               ? ts
               : 0;
}

static status choose_backup(struct restore_test *p, const char *url, const char *name)
{
    cJSON       *answer;
    const cJSON *b;

    TRY_RETURN(
        api_get(p->a, &answer, "/api/v1/backups/show?url=%s&backup=%s", url, escaped(p->a, name)));
    b = cJSON_GetObjectItem(answer, "backup");
    p->target = (struct target){.backup = copy_of(p, b, "id"),
                                .cluster = copy_of(p, b, "cluster"),
                                .database = copy_of(p, b, "database"),
                                .table = copy_of(p, b, "table"),
                                .ts = time_of(b)};
    cJSON_Delete(answer);
    return STATUS_OK;
}

static void aim_at(struct restore_test *p, hlc_ts ts)
{
    p->target.ts = ts;
    p->target.as_of = hlc_to_text(p->a->arena, ts);
}

/* Returns NULL if the listing has no cluster backup. */
static const char *newest_of_cluster(const cJSON *listing)
{
    const cJSON *b;
    const char  *id = NULL;

    cJSON_ArrayForEach(b, cJSON_GetObjectItem(listing, "backups"))
    {
        if (text_of(b, "database") == NULL)
            id = text_of(b, "id");
    }
    return id;
}

static bool may_have_timelines(const cJSON *listing)
{
    const cJSON *backups = cJSON_GetObjectItem(listing, "backups"), *b;

    cJSON_ArrayForEach(b, backups)
    {
        if (strcmp(text_of(b, "cluster"), text_of(backups->child, "cluster")) != 0)
            return true;
    }
    return cJSON_GetArraySize(cJSON_GetObjectItem(listing, "archives")) > 1;
}

static status choose_named(struct restore_test *p, const char *url, const char *name)
{
    cJSON *answer;

    TRY_RETURN(choose_backup(p, url, name));
    if (p->target.database == NULL)
        return STATUS_OK;
    TRY_RETURN(api_get(p->a, &answer, "/api/v1/backups?url=%s", url));
    p->target.is_part = newest_of_cluster(answer) != NULL;
    cJSON_Delete(answer);
    return STATUS_OK;
}

/* Choose as a restore does: prefer a cluster backup, and use the end of an archive if that is
 * newer. */
static status choose_newest(struct restore_test *p, const char *url)
{
    cJSON       *answer;
    const cJSON *x;

    TRY_RETURN(api_get(p->a, &answer, "/api/v1/backups?url=%s", url));
    cJSON_ArrayForEach(x, cJSON_GetObjectItem(answer, "faults"))
        add_fault(p, text_of(x, "object"), text_of(x, "message"));
    p->is_ambiguous = may_have_timelines(answer);
    x = cJSON_GetObjectItem(answer, "faults")->child;
    if (x == NULL) {
        const char *id = newest_of_cluster(answer);
        status      st = choose_backup(p, url, id != NULL ? id : "latest");

        if (!st_ok(st)) {
            cJSON_Delete(answer);
            return st;
        }
    }
    cJSON_ArrayForEach(x, cJSON_GetObjectItem(answer, "archives"))
    {
        if (text_of(x, "restorable_from") != NULL && time_of(x) > p->target.ts) {
            p->target = (struct target){.cluster = copy_of(p, x, "cluster")};
            aim_at(p, time_of(x));
        }
    }
    cJSON_Delete(answer);
    return STATUS_OK;
}

/* The restore point is fixed here, so that the result can state what was tested. */
static status choose(struct restore_test *p, hlc_ts as_of)
{
    const char *url = escaped(p->a, p->node.backup_url), *name = text_of(p->a->values, "backup");

    TRY_RETURN(name != NULL ? choose_named(p, url, name) : choose_newest(p, url));
    if (as_of != 0 && name == NULL)
        p->target.backup = NULL;
    if (as_of != 0)
        aim_at(p, as_of);
    p->is_ambiguous &= as_of == 0;
    return STATUS_OK;
}

/* ---- restoring and checking ---- */

static void add_given(cJSON *o, const char *name, const char *text)
{
    if (text != NULL)
        cJSON_AddStringToObject(o, name, text);
}

/* A backup records the unquoted table name, but a restore expects an SQL identifier. */
static const char *quoted(struct arena *a, const char *name)
{
    SCOPED(buf) struct buf b = {0};

    if (name == NULL)
        return NULL;
    buf_put_u8(&b, '"');
    for (; *name != '\0'; name++) {
        if (*name == '"')
            buf_put_u8(&b, '"');
        buf_put_u8(&b, (uint8_t)*name);
    }
    buf_put_u8(&b, '"');
    return arena_strdup(a, buf_cstr(&b));
}

/* The job's description ends with a comment that has the restored time, which may be newer than the
 * listing. */
static void note_restore_time(struct restore_test *p, const char *text)
{
    const char *at = text != NULL ? strrchr(text, '/') : NULL;
    hlc_ts      ts;

    while (at != NULL && at > text && strncmp(at, "/* ", 3) != 0)
        at--;
    if (at == NULL || at == text || !hlc_from_text(slice_make(at + 3, strcspn(at + 3, " ")), &ts) ||
        ts == p->target.ts)
        return;
    p->target.backup = NULL;
    aim_at(p, ts);
}

static status restore(struct restore_test *p)
{
    cJSON       *body = cJSON_CreateObject(), *answer;
    const cJSON *job;
    status       st;

    add_given(body, "url", p->node.backup_url);
    add_given(body, "key", text_of(p->a->values, "key"));
    add_given(body, "backup", p->is_ambiguous ? NULL : p->target.backup);
    add_given(body, "as_of", p->is_ambiguous ? NULL : p->target.as_of);
    add_given(body, "database", p->target.database);
    add_given(body, "table", quoted(p->a->arena, p->target.table));
    cJSON_AddBoolToObject(body, "without_placement", true); /* the scratch node is in no region */
    TRY_RETURN(api_send(p->a, "POST", body, &answer, "/api/v1/restores"));
    st = wait_for_job(p->a, answer);
    job = cJSON_GetObjectItem(answer, "job");
    if (p->is_ambiguous)
        note_restore_time(p, text_of(job, "statement"));
    if (st_ok(st))
        st = job_outcome(job);
    if (!st_ok(st) && text_of(job, "sqlstate") != NULL && text_of(job, "error") != NULL) {
        st_clear(st); /* its code distinguishes corruption from other causes */
        st = status_new(status_code_from_sqlstate(text_of(job, "sqlstate")), "%s",
                        text_of(job, "error"));
    }
    cJSON_Delete(answer);
    return st;
}

static status check_indexes(struct restore_test *p)
{
    cJSON       *findings = cJSON_CreateArray();
    const cJSON *f;
    status       st = check_everything(p->a, findings);

    cJSON_ArrayForEach(f, findings)
        add_fault(p, text_of(f, "index") != NULL ? text_of(f, "index") : text_of(f, "table"),
                  text_of(f, "what"));
    cJSON_Delete(findings);
    return st;
}

static status count_rows(struct restore_test *p, const char *database)
{
    PGconn   *conn;
    PGresult *tables = NULL, *count;
    status    st;

    TRY_RETURN(scratch_connect(&p->node, database, &conn));
    TRY(st,
        connect_query(
            conn,
            "SELECT set_config('client_encoding', getdatabaseencoding(), false); " /* for SQL_ASCII names */
            "SELECT format('%I.%I', nspname, relname) FROM pg_class c JOIN pg_namespace n "
            "ON n.oid = relnamespace WHERE relkind IN ('r', 'm') AND relispopulated AND "
            "nspname !~ '^pg_' AND nspname NOT IN ('information_schema', 'linera_catalog') "
            "ORDER BY nspname, relname",
            &tables),
        done);
    for (int i = 0; i < PQntuples(tables); i++) {
        const char *name = PQgetvalue(tables, i, 0);
        cJSON      *o;

        TRY(st,
            connect_query(conn, arena_printf(p->a->arena, "SELECT count(*) FROM %s", name), &count),
            done);
        o = cJSON_CreateObject();
        http_add_text(o, "database", database);
        http_add_text(o, "table", name);
        cJSON_AddNumberToObject(o, "rows", strtod(PQgetvalue(count, 0, 0), NULL));
        cJSON_AddItemToArray(p->tables, o);
        PQclear(count);
    }
done:
    PQclear(tables);
    PQfinish(conn);
    return st;
}

static status count_all_rows(struct restore_test *p)
{
    PGconn   *conn;
    PGresult *databases = NULL;
    status    st;

    TRY_RETURN(scratch_connect(&p->node, "postgres", &conn));
    st = connect_query(
        conn,
        "DO $$ DECLARE d name; BEGIN FOR d IN SELECT datname FROM pg_database WHERE NOT "
        "datallowconn AND oid >= 16384 "
        "LOOP EXECUTE format('ALTER DATABASE %I ALLOW_CONNECTIONS true', d); END LOOP; END $$; "
        "SELECT datname FROM pg_database WHERE datallowconn ORDER BY 1",
        &databases);
    PQfinish(conn);
    for (int i = 0; st_ok(st) && i < PQntuples(databases); i++)
        st = count_rows(p, PQgetvalue(databases, i, 0));
    PQclear(databases);
    return st;
}

static status try_restore(struct restore_test *p, hlc_ts as_of)
{
    TRY_RETURN(choose(p, as_of));
    if (p->faults->child != NULL)
        return STATUS_OK;
    TRY_RETURN(restore(p));
    TRY_RETURN(check_indexes(p));
    return count_all_rows(p);
}

static status try_in_scratch(struct restore_test *p, hlc_ts as_of)
{
    struct admin   *a = p->a;
    struct control *cluster = a->control;
    status          st;

    signal(SIGPIPE, SIG_IGN); /* an interrupt kills the node, and calls to it must fail */
    catch_interrupts();
    st = scratch_open(&p->node);
    if (st_ok(st))
        st = scratch_start(&p->node);
    kill_on_interrupt(MAX(p->node.pid, 0));
    a->control = p->node.control;
    a->is_scratch = true;
    if (st_ok(st) && !is_interrupted())
        st = try_restore(p, as_of);
    a->control = cluster;
    kill_on_interrupt(0);
    scratch_close(&p->node);
    signal(SIGPIPE, SIG_DFL);
    if (is_interrupted()) {
        st_clear(st);
        return status_new(ST_CANCELLED, "interrupted");
    }
    if (status_code(st) != ST_CORRUPT && status_code(st) != ST_UNDEFINED_FILE)
        return status_wrap(st, "could not test the backup");
    add_fault(p, p->target.backup, status_message(st));
    st_clear(st);
    return STATUS_OK;
}

/* ---- the result ---- */

/* The result is valid even if it cannot be recorded. The cluster keeps one restore test result per
 * URL, which the test of a single table must not refresh. */
static void record_in_cluster(struct restore_test *p)
{
    cJSON *body;
    status st;

    if (p->target.is_part || getenv("LINERA_HTTP") == NULL)
        return;
    body = cJSON_CreateObject();
    add_given(body, "url", p->node.backup_url);
    add_given(body, "cluster", p->target.cluster);
    add_given(body, "time", hlc_to_text(p->a->arena, p->target.ts));
    p->a->options.timeout_us = API_TIMEOUT_US;
    st = api_send(p->a, "POST", body, NULL, "/api/v1/backups/proofs");
    cJSON_ReplaceItemInObject(p->document, "recorded", cJSON_CreateBool(st_ok(st)));
    if (!st_ok(st))
        (void)cli_fail(PROGRAM, status_wrap(st, "could not record the result of the restore test"));
}

static void print_result(struct restore_test *p, int *exit)
{
    SCOPED(buf) struct buf time = {0};
    int                    count = cJSON_GetArraySize(p->tables);

    http_add_text(p->document, "backup", p->target.backup);
    http_add_time(p->document, "time", hlc_wall_us(p->target.ts));
    if (p->faults->child != NULL) {
        print_answer(p->a, p->document, exit);
        return;
    }
    record_in_cluster(p);
    print_list(p->a, p->document, "tables", table_columns);
    fflush(stdout);
    format_time_us(&time, hlc_wall_us(p->target.ts));
    fprintf(stderr, "restored and checked %d table%s as of %s: no faults\n", count,
            count == 1 ? "" : "s", buf_cstr(&time));
}

static status read_as_of(const struct admin *a, hlc_ts *out)
{
    struct timespec now;

    if (text_of(a->values, "as_of") == NULL)
        return STATUS_OK;
    clock_gettime(CLOCK_REALTIME, &now);
    return hlc_parse_time(text_of(a->values, "as_of"),
                          (uint64_t)now.tv_sec * 1000000 + (uint64_t)now.tv_nsec / 1000, out);
}

status verify_by_restore(struct admin *a, int *exit)
{
    struct restore_test p = {.a = a,
                             .node = {.program = PROGRAM,
                                      .arena = a->arena,
                                      .backup_url = text_of(a->values, "url"),
                                      .credentials_file = text_of(a->values, "credentials"),
                                      .is_encrypted = text_of(a->values, "key") != NULL}};
    hlc_ts              as_of = 0;
    status              st;

    TRY_RETURN(read_as_of(a, &as_of));
    /* The URL becomes a command-line argument of the node, which other users can see. */
    TRY_RETURN(objstore_check_prefix(p.node.backup_url));
    p.document = cJSON_CreateObject();
    cJSON_AddNumberToObject(p.document, "version", 1);
    cJSON_AddFalseToObject(p.document, "recorded");
    p.faults = cJSON_AddArrayToObject(p.document, "faults");
    p.tables = cJSON_AddArrayToObject(p.document, "tables");
    st = try_in_scratch(&p, as_of);
    if (st_ok(st))
        print_result(&p, exit);
    cJSON_Delete(p.document);
    return st;
}
