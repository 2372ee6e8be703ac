/* Finds and runs the pg_dump of the source's major version. */
#include <errno.h>
#include <fcntl.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include "migrate/migrate_internal.h"

enum { IDLE_TIMEOUT_VERSION = 14 };

/* pg_dump itself sets only the styles of dates and intervals. */
#define DUMP_SETTINGS                                                                              \
    "-c standard_conforming_strings=on -c lc_monetary=C -c quote_all_identifiers=off"

static status read_all(int fd, struct buf *out)
{
    char    block[16384];
    ssize_t size;

    while ((size = read(fd, block, sizeof block)) > 0)
        buf_append(out, block, (size_t)size);
    return size == 0 ? STATUS_OK : status_new(ST_IO_ERROR, "%s", strerror(errno));
}

/* Append the program's output. Its errors go to ours. NO_DATA: it is not installed. */
static status run_program(char *const *words, char *const *variables, struct buf *out)
{
    posix_spawn_file_actions_t actions;
    int                        ends[2], error, outcome = 0;
    pid_t                      child;
    status                     st = STATUS_NO_DATA;

    if (pipe2(ends, O_CLOEXEC) != 0)
        return status_new(ST_IO_ERROR, "%s", strerror(errno));
    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_adddup2(&actions, ends[1], STDOUT_FILENO);
    error = posix_spawnp(&child, words[0], &actions, NULL, words, variables);
    posix_spawn_file_actions_destroy(&actions);
    close(ends[1]);
    if (error == 0)
        st = read_all(ends[0], out);
    close(ends[0]);
    if (error == 0 && (waitpid(child, &outcome, 0) != child || outcome != 0) && st_ok(st))
        return status_new(ST_WRONG_STATE, "%s has failed", words[0]);
    return st;
}

static bool has_version(struct arena *a, char *program, int version)
{
    SCOPED(buf) struct buf text = {0};
    status                 st =
        run_program((char *[]){program, arena_strdup(a, "--version"), NULL}, environ, &text);
    const char *number = st_ok(st) ? strstr(buf_cstr(&text), ") ") : NULL;

    st_clear(st);
    return number != NULL && strtol(number + 2, NULL, 10) == version;
}

/* Debian's and the PostgreSQL project's packages install each version in a folder of its own. */
static char *find_program(const struct migration_side *s)
{
    struct arena *a = s->migration->arena;
    const char   *given = s->migration->pg_dump;
    char         *paths[] = {arena_printf(a, "/usr/lib/postgresql/%d/bin/pg_dump", s->version),
                             arena_printf(a, "/usr/pgsql-%d/bin/pg_dump", s->version),
                             arena_strdup(a, "pg_dump")};

    if (given != NULL)
        return strcmp(given, "none") != 0 ? arena_strdup(a, given) : NULL;
    for (size_t i = 0; i < ARRAY_LEN(paths); i++)
        if (has_version(a, paths[i], s->version))
            return paths[i];
    return NULL;
}

/* Other users can read a program's arguments, but not its environment. */
static char **variables_for(const struct migration_side *s)
{
    size_t count = 0;
    char **list;

    while (environ[count] != NULL)
        count++;
    list = ARENA_ARRAY(s->migration->arena, char *, count + 2);
    count = 0;
    for (char **v = environ; *v != NULL; v++)
        if (strncmp(*v, "PGPASSWORD=", strlen("PGPASSWORD=")) != 0)
            list[count++] = *v;
    list[count] = arena_printf(s->migration->arena, "PGPASSWORD=%s", PQpass(s->conn));
    return list;
}

status pg_dump_schema(const struct migration_side *source, struct buf *out)
{
    struct arena *a = source->migration->arena;
    char         *program = source->is_linera ? NULL : find_program(source);
    const char   *settings = source->version >= IDLE_TIMEOUT_VERSION ? DUMP_SETTINGS
                               " -c idle_session_timeout=0"
                                                                     : DUMP_SETTINGS;
    const char   *options[] = {"--schema-only", "--no-subscriptions", "--no-tablespaces",
                               "--no-password", "--encoding=UTF8"};
    char         *words[ARRAY_LEN(options) + 3] = {program};
    status        st;

    if (program == NULL)
        return STATUS_NO_DATA;
    words[1] = arena_printf(a, "--dbname=%s%s", side_conninfo(source, settings),
                            source->is_walsender ? " replication=database" : "");
    for (size_t i = 0; i < ARRAY_LEN(options); i++)
        words[i + 2] = arena_strdup(a, options[i]);
    st = run_program(words, variables_for(source), out);
    return st == STATUS_NO_DATA ? status_new(ST_WRONG_STATE, "could not run %s", program) : st;
}
