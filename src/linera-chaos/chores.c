#include "chores.h"

#include <cjson/cJSON.h>
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

#include "chaos.h"
#include "clock.h"

enum { JOB_TICK_US = 200000, APPEND_TABLES = 3, KEPT_ROWS = 100 };

#define JOBS_NS  UINT64_C(60000000000)
#define DATABASE "defaultdb"
#define RESTORED "soak_restored"

static bool has_text(const cJSON *job, const char *name, const char *text)
{
    const char *own = cJSON_GetStringValue(cJSON_GetObjectItem(job, name));

    return own != NULL && strcmp(own, text) == 0;
}

/* An archive never ends. */
static bool is_open(const cJSON *job)
{
    return (has_text(job, "state", "running") || has_text(job, "state", "reverting")) &&
           !has_text(job, "kind", "archive");
}

/* A job continues even if the command that started it has lost its node. */
static status await_jobs(const struct soak_cluster *s)
{
    SCOPED(buf) struct buf text = {0};

    for (uint64_t until_ns = clock_now_ns() + JOBS_NS; clock_now_ns() < until_ns;
         clock_sleep_us(JOB_TICK_US)) {
        cJSON       *document;
        const cJSON *job;
        bool         has_open = false;

        TRY_RETURN(soak_cluster_admin(s, WORDS("job", "list"), &text));
        document = cJSON_Parse(buf_cstr(&text));
        cJSON_ArrayForEach(job, cJSON_GetObjectItem(document, "jobs"))
        {
            has_open |= is_open(job);
        }
        cJSON_Delete(document);
        if (!has_open)
            return STATUS_OK;
    }
    return status_new(ST_TIMED_OUT, "a job did not finish within a minute");
}

/* ---- schema changes ---- */

/* The index stays, so that the audit compares it with its table. */
static status change_schema(const struct soak_cluster *s, struct prng *rng)
{
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
    const char *table = arena_printf(a, "chaos_append_%d", (int)prng_below(rng, APPEND_TABLES));

    TRY_RETURN(await_jobs(s));
    return soak_cluster_sql(
        s, DATABASE,
        WORDS(arena_printf(a, "drop index if exists %s_soak", table),
              arena_printf(a, "alter table %s drop column if exists extra", table),
              arena_printf(a, "alter table %s add column extra int8 not null default 7", table),
              arena_printf(a, "create index %s_soak on %s (list, extra)", table, table),
              "alter table chaos_bank drop constraint if exists soak",
              "alter table chaos_bank add constraint soak check (balance >= 0)"),
        NULL);
}

/* ---- regions ---- */

static status move_tables(const struct soak_cluster *s, struct prng *rng)
{
    static const char *const    regions[] = {SOAK_REGIONS};
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
    const char                 *home_region = regions[prng_below(rng, ARRAY_LEN(regions))];
    const char                 *locality = prng_below(rng, 2) == 0
                                               ? "global"
                                               : arena_printf(a, "regional by table in %s", home_region);
    const char                 *table = prng_below(rng, 2) == 0 ? "chaos_bank"
                                                                : arena_printf(a, "chaos_append_%d",
                                                                               (int)prng_below(rng, APPEND_TABLES));

    return soak_cluster_sql(
        s, DATABASE,
        WORDS(
            arena_printf(a, "alter database " DATABASE " set primary region %s", regions[0]),
            arena_printf(a, "alter database " DATABASE " add region if not exists %s", regions[1]),
            arena_printf(a, "alter database " DATABASE " add region if not exists %s", regions[2]),
            "alter database " DATABASE " survive region failure",
            arena_printf(a, "alter table %s set locality %s", table, locality)),
        NULL);
}

/* ---- backups ---- */

static status read_tables(const struct soak_cluster *s, const char *database, const char *begin,
                          struct buf *out)
{
    return soak_cluster_sql(s, database,
                            WORDS(begin, "select id, balance from chaos_bank order by id",
                                  "select id, list from chaos_append_0 order by id",
                                  "select id, list from chaos_append_1 order by id",
                                  "select id, list from chaos_append_2 order by id", "commit"),
                            out);
}

static status take_field(struct arena *a, const char *json, const char *name, const char **out)
{
    cJSON *document = cJSON_Parse(json);

    *out = arena_strdup(a, cJSON_GetStringValue(
                               cJSON_GetObjectItem(cJSON_GetObjectItem(document, "backup"), name)));
    cJSON_Delete(document);
    return *out != NULL ? STATUS_OK : status_new(ST_INVALID_TEXT, "the new backup has no %s", name);
}

/* The restored rows must be those that the database had at the backup's time. */
static status back_up_and_restore(const struct soak_cluster *s, struct prng *rng)
{
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
    SCOPED(buf) struct buf      answer = {0}, past = {0}, restored = {0};
    const char                 *url = soak_cluster_path(s, a, "backups/soak"),
               *key = soak_cluster_path(s, a, "backup.key");
    const char *id, *time;

    TRY_RETURN(await_jobs(s));
    TRY_RETURN(soak_cluster_sql(s, DATABASE, WORDS("drop database if exists " RESTORED), NULL));
    TRY_RETURN(soak_cluster_admin(s,
                                  WORDS("backup", "create", url, "--key", key, "--database",
                                        DATABASE, prng_below(rng, 3) > 0 ? "--incremental" : NULL),
                                  &answer));
    TRY_RETURN(take_field(a, buf_cstr(&answer), "id", &id));
    TRY_RETURN(take_field(a, buf_cstr(&answer), "commit_time", &time));
    TRY_RETURN(
        read_tables(s, DATABASE, arena_printf(a, "begin as of system time '%s'", time), &past));
    TRY_RETURN(soak_cluster_admin(s,
                                  WORDS("restore", url, "--key", key, "--backup", id, "--database",
                                        DATABASE, "--into", RESTORED),
                                  NULL));
    TRY_RETURN(read_tables(s, RESTORED, "begin", &restored));
    if (!slice_eq(buf_slice(&past), buf_slice(&restored)))
        return status_new(ST_CORRUPT,
                          "the database " RESTORED ", from backup %s, differs from " DATABASE
                          " as of %s",
                          id, time);
    TRY_RETURN(soak_cluster_sql(s, DATABASE, WORDS("drop database " RESTORED), NULL));
    return soak_cluster_admin(s, WORDS("backup", "forget", url, "--keep-last", "2", "--prune"),
                              NULL);
}

/* ---- keys ---- */

/* Some stores may still use the old key, so an unfinished rotation is completed before the next key
 * is generated. The marker file is written after the old key is copied and before the new key, so
 * it is safe to stop at any step. */
static status rotate_keys(const struct soak_cluster *s, struct prng *rng)
{
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
    const char                 *mark = soak_cluster_path(s, a, "rotating");

    (void)rng;
    if (access(mark, F_OK) != 0) {
        SCOPED(buf) struct buf key = {0};

        TRY_RETURN(read_all(soak_cluster_path(s, a, "store.key"), &key));
        TRY_RETURN(write_all(soak_cluster_path(s, a, "old-store.key"), buf_slice(&key), true));
        TRY_RETURN(write_all(mark, SLICE_EMPTY, false));
        TRY_RETURN(soak_cluster_write_key(s, "store.key"));
    }
    TRY_RETURN(soak_cluster_admin(s, WORDS("key", "rotate"), NULL));
    unlink(mark);
    return STATUS_OK;
}

const struct chore chores[CHORE_COUNT] = {
    {"schema", change_schema},
    {"backup", back_up_and_restore},
    {"regions", move_tables},
    {"keys", rotate_keys},
};

/* ---- audits ---- */

/* An index check reports the file, but not the node. */
static bool concerns(const cJSON *finding, const struct node *n)
{
    const char *what = cJSON_GetStringValue(cJSON_GetObjectItem(finding, "what"));

    return cJSON_GetNumberValue(cJSON_GetObjectItem(finding, "node")) == n->id ||
           (what != NULL && strstr(what, n->dir) != NULL);
}

/* Whether `range check` has found damage at the node, and no other difference. */
static bool is_only_damage_at(const char *json, const struct node *n)
{
    cJSON       *document = cJSON_Parse(json);
    const cJSON *finding;
    int          expected = 0, others = 0;

    cJSON_ArrayForEach(finding, cJSON_GetObjectItem(document, "findings"))
    {
        const char *problem = cJSON_GetStringValue(cJSON_GetObjectItem(finding, "problem"));

        if (problem != NULL && strcmp(problem, "damaged") == 0 && concerns(finding, n))
            expected++;
        else
            others += problem == NULL || strcmp(problem, "unchecked") != 0;
    }
    cJSON_Delete(document);
    return expected > 0 && others == 0;
}

/* The check may be the first to read the bytes that a fault has corrupted. The node must then
 * rebuild its store, and the next attempt must find nothing. */
static status check_ranges(const struct soak_cluster *s, const struct node *corruptible)
{
    SCOPED(buf) struct buf findings = {0};
    status                 st = soak_cluster_admin(s, WORDS("range", "check"), &findings);

    if (status_code(st) != ST_CORRUPT || !is_only_damage_at(buf_cstr(&findings), corruptible))
        return st;
    st_clear(st);
    return status_new(ST_WRONG_STATE, "node %d still has a damaged file", corruptible->id);
}

static status compare_replicas(const struct soak_cluster *s, struct prng *rng)
{
    struct cluster c;
    status         st;

    (void)rng;
    TRY_RETURN(await_jobs(s));
    st = cluster_connect(&c, s->dir); /* a node's ID changes with its store */
    if (st_ok(st))
        st = check_ranges(s, &c.nodes[s->corruptible]);
    cluster_disconnect(&c);
    return st;
}

/* The workloads' tables last only one lap. These rows must survive all laps, so their count is kept
 * in a file outside the database. */
static status keep_rows(const struct soak_cluster *s, struct prng *rng)
{
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
    SCOPED(buf) struct buf      text = {0};
    const char                 *path = soak_cluster_path(s, a, "kept");
    uint64_t                    kept, found;

    (void)rng;
    if (access(path, F_OK) == 0)
        TRY_RETURN(read_all(path, &text));
    kept = strtoull(buf_cstr(&text), NULL, 10);
    TRY_RETURN(soak_cluster_sql(
        s, "postgres",
        WORDS("create table if not exists soak_kept (id int8 primary key, value text not null)",
              arena_printf(
                  a,
                  "insert into soak_kept select n, md5(n::text) from generate_series(%" PRIu64
                  ", %" PRIu64 ") n on conflict do nothing",
                  kept + 1, kept + KEPT_ROWS),
              arena_printf(a,
                           "select count(*) from soak_kept where id <= %" PRIu64
                           " and value = md5(id::text)",
                           kept)),
        &text));
    found = strtoull(buf_cstr(&text), NULL, 10);
    if (found != kept)
        return status_new(ST_CORRUPT,
                          "soak_kept has %" PRIu64
                          " intact rows from earlier laps, expected %" PRIu64,
                          found, kept);
    return write_all(path, slice_cstr(arena_printf(a, "%" PRIu64 "\n", kept + KEPT_ROWS)), false);
}

static status find_crash(const char *path)
{
    static const char *const signs[] = {": assertion failed: ", "linera-node: crashed: "};
    SCOPED(buf) struct buf   log = {0};

    TRY_RETURN(read_all(path, &log));
    for (size_t i = 0; i < ARRAY_LEN(signs); i++) {
        const char *at = memmem(buf_cstr(&log), log.size, signs[i], strlen(signs[i]));

        if (at != NULL)
            return status_new(ST_WRONG_STATE,
                              "\"%s\" contains \"%.*s\"; truncate the file before resuming", path,
                              (int)strcspn(at, "\n"), at);
    }
    return STATUS_OK;
}

status chores_find_crashes(const struct soak_cluster *s)
{
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);

    for (int i = 1; i <= s->count; i++)
        TRY_RETURN(find_crash(soak_cluster_path(s, a, arena_printf(a, "n%d.log", i))));
    return STATUS_OK;
}

const struct chore audits[AUDIT_COUNT] = {
    {"replicas", compare_replicas},
    {"old-rows", keep_rows},
};
