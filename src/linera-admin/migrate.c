/* linera-admin migrate: options and output for migrate/migrate.h. */
#include "migrate/migrate.h"

#include <stdlib.h>

#include "admin.h"
#include "http/reply.h"

enum { PAUSE_MAX_US = 10 * 1000 * 1000 };

static status read_side(struct admin *a, struct migration_side *s, const char *variable)
{
    const char *only = text_of(a->values, "only"), *url = text_of(a->values, s->name);

    url = url != NULL ? url : getenv(variable);
    if (only != NULL && strcmp(only, s->name) != 0) {
        s->migration->lost_url = url;
        return STATUS_OK;
    }
    s->url = url;
    s->overrides = text_of(a->values, arena_printf(a->arena, "advertise_%s", s->name));
    if (s->url == NULL)
        return status_new(ST_SYNTAX_ERROR, "\"%s\" requires --%s URL or %s", a->operation->verb,
                          s->name, variable);
    return STATUS_OK;
}

/* The options --exclude-KIND and --exclude, as one array of names. */
static cJSON *read_excluded(const struct admin *a)
{
    static const char *const options[][2] = {{"exclude_schema", "schema "},
                                             {"exclude_table", "table "},
                                             {"exclude_extension", "extension "},
                                             {"exclude_role", "role "},
                                             {"exclude", ""}};
    cJSON                   *names = cJSON_CreateArray();
    const cJSON             *each;

    for (size_t i = 0; i < ARRAY_LEN(options); i++) {
        cJSON_ArrayForEach(each, cJSON_GetObjectItem(a->values, options[i][0]))
        {
            const char *kind = options[i][1], *name = each->valuestring;
            bool        lacks_schema = strcmp(kind, "table ") == 0 && strchr(name, '.') == NULL;

            cJSON_AddItemToArray(
                names, cJSON_CreateString(arena_printf(a->arena, "%s%s%s", kind,
                                                       lacks_schema ? "public." : "", name)));
        }
    }
    return names;
}

static void print_findings(const cJSON *report)
{
    const cJSON *f;

    cJSON_ArrayForEach(f, cJSON_GetObjectItem(report, "findings"))
        fprintf(stderr, "%s: %s: %s: %s\n", PROGRAM, text_of(f, "severity"), text_of(f, "object"),
                text_of(f, "message"));
}

static status run(struct admin *a, status (*verb)(struct migration *), int *exit)
{
    bool is_long = (verb == migration_check || verb == migration_start ||
                    verb == migration_verify || verb == migration_sync) &&
                   !a->options.has_timeout;
    uint64_t         pause_max_us = (uint64_t)number_of(a->values, "max_pause_us");
    struct migration m = {.source = {.migration = &m, .name = "source"},
                          .target = {.migration = &m, .name = "target"},
                          .arena = a->arena,
                          .deadline_us = is_long || a->options.timeout_us == 0
                                             ? UINT64_MAX
                                             : now_us() + a->options.timeout_us,
                          .pause_max_us = pause_max_us != 0 ? pause_max_us : PAUSE_MAX_US,
                          .switch_command = text_of(a->values, "switch"),
                          .pg_dump = text_of(a->values, "pg_dump"),
                          .is_one_way = flag_of(a->values, "one_way"),
                          .separates_schema = flag_of(a->values, "separate_schema"),
                          .skips_sample = flag_of(a->values, "no_compare"),
                          .is_dry_run = flag_of(a->values, "dry_run"),
                          .is_forced = flag_of(a->values, "force"),
                          .accepted = cJSON_GetObjectItem(a->values, "accept"),
                          .now_us = now_us,
                          .is_interrupted = is_interrupted};

    TRY_RETURN(read_side(a, &m.source, "LINERA_MIGRATE_SOURCE"));
    TRY_RETURN(read_side(a, &m.target, "LINERA_MIGRATE_TARGET"));
    unsetenv("PGTZ"); /* libpq would send these two, and so hide the values of the source */
    unsetenv("PGDATESTYLE");
    cJSON *excluded = read_excluded(a);

    m.excluded = excluded;
    m.report = http_document();
    catch_interrupts();
    status st = verb(&m);

    migration_close(&m);
    if (verb == migration_start || verb == migration_sync || !st_ok(st))
        print_findings(m.report);
    if (st_ok(st))
        print_answer(a, m.report, exit);
    if (m.has_errors)
        *exit = m.lacks_privileges ? CLI_NOT_AUTHORISED : CLI_VIOLATION;
    cJSON_Delete(m.report);
    cJSON_Delete(excluded);
    return st;
}

static bool is_confirmed(const struct admin *a, const char *effect, int *exit)
{
    if (!flag_of(a->values, "yes")) {
        fprintf(stderr, "%s: %s", PROGRAM, effect);
        confirm(exit);
    }
    return *exit == CLI_DONE;
}

status verb_migrate_check(struct admin *a, int *exit)
{
    return run(a, migration_check, exit);
}

status verb_migrate_start(struct admin *a, int *exit)
{
    return run(a, migration_start, exit);
}

status verb_migrate_status(struct admin *a, int *exit)
{
    return run(a, migration_status, exit);
}

status verb_migrate_verify(struct admin *a, int *exit)
{
    return run(a, migration_verify, exit);
}

status verb_migrate_sync(struct admin *a, int *exit)
{
    return run(a, migration_sync, exit);
}

status verb_migrate_cutover(struct admin *a, int *exit)
{
    return run(a, migration_cutover, exit);
}

status verb_migrate_rollback(struct admin *a, int *exit)
{
    return run(a, migration_rollback, exit);
}

status verb_migrate_promote(struct admin *a, int *exit)
{
    if (!is_confirmed(a, "this loses the writes that have not reached the replica", exit))
        return STATUS_OK;
    return run(a, migration_promote, exit);
}

status verb_migrate_finish(struct admin *a, int *exit)
{
    if (!is_confirmed(a, "this ends replication and makes both databases writable", exit))
        return STATUS_OK;
    return run(a, migration_finish, exit);
}
