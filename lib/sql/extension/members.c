#include "sql/extension/members.h"

#include <string.h>
#include <strings.h>

#include "base/compiler.h"

static const char *const statement_views[] = {"pg_stat_statements(true)",
                                              "pg_stat_statements_info()", NULL};

static const struct extension_tables cron_tables = {
    "cron",
    "CREATE SEQUENCE cron.jobid_seq; CREATE SEQUENCE cron.runid_seq;"
    "CREATE TABLE cron.job ("
    "jobid bigint PRIMARY KEY DEFAULT pg_catalog.nextval('cron.jobid_seq'), schedule text NOT "
    "NULL, "
    "command text NOT NULL, nodename text NOT NULL DEFAULT 'localhost', "
    "nodeport integer NOT NULL DEFAULT 5432, "
    "database text NOT NULL DEFAULT pg_catalog.current_database(), "
    "username text NOT NULL DEFAULT current_user, active boolean NOT NULL DEFAULT true, jobname "
    "text, "
    "CONSTRAINT jobname_username_uniq UNIQUE (jobname, username));"
    "CREATE TABLE cron.job_run_details ("
    "jobid bigint, runid bigint PRIMARY KEY DEFAULT pg_catalog.nextval('cron.runid_seq'), "
    "job_pid integer, database text, username text, command text, status text, return_message "
    "text, "
    "start_time timestamptz, end_time timestamptz);"
    "CREATE TRIGGER cron_job_changed AFTER UPDATE ON cron.job FOR EACH ROW "
    "WHEN ((old.schedule, old.database, old.username, old.active) IS DISTINCT FROM "
    "(new.schedule, new.database, new.username, new.active)) EXECUTE FUNCTION "
    "cron.job_cache_invalidate();"
    "CREATE TRIGGER cron_job_deleted AFTER DELETE ON cron.job FOR EACH ROW "
    "EXECUTE FUNCTION cron.job_cache_invalidate();"
    "ALTER TABLE cron.job ENABLE ROW LEVEL SECURITY;"
    "ALTER TABLE cron.job_run_details ENABLE ROW LEVEL SECURITY;"
    "CREATE POLICY cron_job_policy ON cron.job USING (username = current_user);"
    "CREATE POLICY cron_job_run_details_policy ON cron.job_run_details USING (username = "
    "current_user)",
    (const struct extension_relation[]){
        {"job", false}, {"job_run_details", true}, {"jobid_seq", false}, {"runid_seq", false}, {0}},
    "cron.alter_job, cron.schedule_in_database"};

static const struct extension extensions[] = {
    {EXTENSION_PLPGSQL, "plpgsql", "1.0", true, "PL/pgSQL procedural language", NULL, NULL, 0,
     NULL},
    {1, "uuid-ossp", "1.1", true, "functions that make UUIDs", NULL, NULL, 0, NULL},
    {2, "pgcrypto", "1.3", true, "hashes, password hashes and ciphers", NULL, NULL, 0, NULL},
    {3, "pg_trgm", "1.6", true, "similarity of texts and search by trigrams", NULL, NULL, 0, NULL},
    {4, "citext", "1.6", true, "a text type that ignores case", NULL, NULL, 0, NULL},
    {5, "btree_gin", "1.3", true, "scalar types in GIN indexes", NULL, NULL, 0, NULL},
    {6, "btree_gist", "1.7", true, "scalar types in GiST indexes", NULL, NULL, 0, NULL},
    {7, "hstore", "1.8", true, "a type for sets of keys with values", NULL, NULL, 0, NULL},
    {8, "unaccent", "1.1", true, "a function and a dictionary that remove accents", NULL, NULL, 0,
     NULL},
    {9, "pg_stat_statements", "1.10", false, "what the statements of this node cost",
     statement_views, NULL, 0, NULL},
    {10, "ltree", "1.2", true, "a type for paths in a tree", NULL, NULL, 0, NULL},
    {11, "cube", "1.5", true, "a type for boxes of many dimensions", NULL, NULL, 0, NULL},
    {12, "earthdistance", "1.1", false, "distances on the surface of the Earth", NULL, "cube", 0,
     NULL},
    {13, "tablefunc", "1.0", true, "functions that return whole tables, such as crosstab", NULL,
     NULL, 0, NULL},
    {14, "moddatetime", "1.0", false, "a trigger that stores the time of an update", NULL, NULL, 0,
     NULL},
    {15, "intarray", "1.5", true, "functions and operators for arrays of integers", NULL, NULL, 0,
     NULL},
    {16, "fuzzystrmatch", "1.1", true, "distances between strings, and Soundex", NULL, NULL, 0,
     NULL},
    {17, "tsm_system_rows", "1.0", true, "a TABLESAMPLE method that takes a number of rows", NULL,
     NULL, 0, NULL},
    {18, "amcheck", "1.4", false, "functions that verify indexes and rows", NULL, NULL, 0, NULL},
    {19, "vector", "0.8.1", false, "vector data type and ivfflat and hnsw access methods", NULL,
     NULL, 0, NULL},
    {20, "lo", "1.1", true, "a type and a trigger that delete the large objects of rows", NULL,
     NULL, 6, NULL},
    {21, "pg_cron", "1.6", true, "runs SQL on a schedule", NULL, NULL, 6, &cron_tables},
};

const struct extension *extension_at(size_t number)
{
    return number < ARRAY_LEN(extensions) ? &extensions[number] : NULL;
}

const struct extension *extension_by_name(const char *name)
{
    for (size_t i = 0; i < ARRAY_LEN(extensions); i++)
        if (strcmp(extensions[i].name, name) == 0)
            return &extensions[i];
    return NULL;
}

const struct extension *extension_of_setting(slice name)
{
    static const struct {
        const char *prefix, *extension;
    } reserved[] = {{"pg_trgm.", "pg_trgm"}, {"hnsw.", "vector"}, {"ivfflat.", "vector"}};

    for (size_t i = 0; i < ARRAY_LEN(reserved); i++) {
        size_t size = strlen(reserved[i].prefix);

        if (name.size > size && strncasecmp(name.data, reserved[i].prefix, size) == 0)
            return extension_by_name(reserved[i].extension);
    }
    return NULL;
}
