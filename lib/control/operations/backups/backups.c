/* The handlers for backups, the archive and restores. */
#include <inttypes.h>
#include <stdlib.h>
#include <strings.h>

#include "backup/schedule.h"
#include "cluster/membership.h"
#include "control/guard.h"
#include "control/monitor/backup_watch.h"
#include "control/operations/backups/backup_values.h"
#include "hlc/time_text.h"

enum { ID_DIGITS = 16, ID_DIGITS_MIN = 4 };

/* ---- starting jobs ---- */

status serve_backup_create(struct call *c)
{
    struct backup_request r = {.url = call_text(c, "url"),
                               .database = call_text(c, "database"),
                               .table = call_text(c, "table"),
                               .is_incremental = call_flag(c, "incremental"),
                               .with_restricted = call_flag(c, "with_restricted")};
    uint64_t              job_id, backup_id;

    TRY_RETURN(check_scope(c));
    TRY_RETURN(read_public_key(c, &r.key));
    TRY_RETURN(backup_start(c->plane->backups, &r, &job_id, &backup_id));
    http_add_text(cJSON_AddObjectToObject(c->answer, "backup"), "id", id_text(c->arena, backup_id));
    return answer_job(c, job_id);
}

status serve_backup_archive(struct call *c)
{
    struct archive_request r = {.url = call_text(c, "url"),
                                .interval_us = (uint64_t)call_number(c, "interval_us", 0),
                                .with_restricted = call_flag(c, "with_restricted")};
    uint64_t               job_id;

    TRY_RETURN(read_public_key(c, &r.key));
    TRY_RETURN(archive_start(c->plane->backups, &r, &job_id));
    return answer_job(c, job_id);
}

/* ---- the cluster's records ---- */

static status describe_location(struct call *c, const struct location_state *s, cJSON *o)
{
    const struct backup_location *p = &s->location;
    hlc_ts                        proven;

    TRY_RETURN(proof_find(c->plane->backups, p->url, &proven));
    http_add_text(o, "url", p->url);
    http_add_text(o, "scope", scope_text(c->arena, p->last.scope.database, p->last.scope.table));
    http_add_text(o, "last_backup", id_text(c->arena, p->last.id));
    http_add_time(o, "last_time", hlc_wall_us(p->last.to));
    http_add_number(o, "only_node", p->only_node != 0 ? p->only_node : HTTP_UNKNOWN);
    http_add_time(o, "proven_time", hlc_wall_us(proven));
    http_add_text(o, "archive", archive_state_name(s->archive));
    http_add_number(o, "archive_job", s->archive != ARCHIVE_NONE ? p->archive_job : HTTP_UNKNOWN);
    http_add_time(o, "archived_to", hlc_wall_us(p->archived_to));
    http_add_text(o, "archived_commit_time",
                  p->archived_to != 0 ? hlc_to_text(c->arena, p->archived_to) : NULL);
    http_add_number(o, "archive_lag_us",
                    s->archive != ARCHIVE_NONE && p->archived_to != 0 ? s->lag_us : HTTP_UNKNOWN);
    http_add_time(o, "gap_from", hlc_wall_us(p->gap_from));
    http_add_time(o, "gap_to", hlc_wall_us(p->gap_to));
    http_add_text(o, "problem", s->archive != ARCHIVE_NONE ? p->archive_error : NULL);
    http_add_text(o, "vanished", s->vanished);
    return STATUS_OK;
}

static cJSON *add_object(cJSON *list)
{
    cJSON *o = cJSON_CreateObject();

    cJSON_AddItemToArray(list, o);
    return o;
}

status serve_backup_status(struct call *c)
{
    cJSON                 *list = cJSON_AddArrayToObject(c->answer, "places");
    struct location_state *locations;
    size_t                 count;

    TRY_RETURN(backup_watch_locations(c->plane, c->arena, &locations, &count));
    backup_watch_probe(c->plane, c->arena, locations, count);
    for (size_t i = 0; i < count; i++)
        TRY_RETURN(describe_location(c, &locations[i], add_object(list)));
    return STATUS_OK;
}

static bool parse_id(const char *text, uint64_t *out)
{
    *out = strtoull(text, NULL, 16);
    return strlen(text) == ID_DIGITS && strspn(text, "0123456789abcdefABCDEF") == ID_DIGITS &&
           *out != 0;
}

/* The verifying machine may reach the repository by another URL, so only the cluster counts. */
status serve_backup_proof(struct call *c)
{
    struct backup_location *locations;
    const char             *url = NULL;
    uint64_t                cluster, now_us = env_wall_us(c->plane->env);
    size_t                  count;
    hlc_ts                  ts;

    if (!parse_id(call_text(c, "cluster"), &cluster))
        return status_new(ST_INVALID_PARAMETER_VALUE, "\"cluster\" has 16 hexadecimal digits");
    TRY_RETURN(hlc_parse_time(call_text(c, "time"), now_us, &ts));
    if (hlc_wall_us(ts) > now_us + hlc_max_offset_us(c->plane->clock))
        return status_new(ST_INVALID_PARAMETER_VALUE, "\"time\" is in the future");
    TRY_RETURN(backup_list_locations(c->plane->backups, c->arena, &locations, &count));
    for (size_t i = 0; i < count; i++) {
        if (locations[i].last.cluster == cluster &&
            (url == NULL || strcmp(locations[i].url, call_text(c, "url")) == 0))
            url = strcmp(locations[i].url, call_text(c, "url")) == 0 ? locations[i].url : "";
    }
    if (url == NULL)
        return status_new(ST_WRONG_STATE, "the backup is of another cluster");
    return proof_record(c->plane->backups, url, ts);
}

/* ---- a repository ---- */

struct visit {
    struct call               *c;
    struct env                *env;
    struct objstore           *store;
    struct repository_contents contents;
    bool                       has_contents;
    struct backup_secret      *secret;
};

/* NULL: as far as is known, this node sees all backups of the URL. A node without a quorum must
 * still be able to read a repository, so this information may be missing. */
static const char *name_other_node(const struct visit *v)
{
    struct backup_survey s;
    struct cluster_node  n;

    if (!objstore_is_directory(v->store) || !backup_watch_survey(v->c->plane, v->c->arena, &s))
        return NULL;
    for (size_t i = 0; i < s.location_count; i++) {
        const struct backup_location *p = &s.locations[i].location;

        if (p->only_node != cluster_self(v->c->plane->cluster) &&
            strcmp(p->url, objstore_url(v->store)) == 0 &&
            cluster_node(v->c->plane->cluster, p->only_node, &n))
            return arena_printf(v->c->arena,
                                "Node %" PRIu64
                                " wrote the last backup to a directory that not all "
                                "nodes see: ask it, with --http %s.",
                                n.id, n.http_address);
    }
    return NULL;
}

/* A problem document has no field for an error's detail, so the hint carries it. */
static status complete_hint(struct call *c, status st, const char *advice)
{
    const char *detail = status_fields(st)->detail;
    const char *hint = advice != NULL ? advice : status_fields(st)->hint;

    if (detail == NULL)
        return advice != NULL ? status_hint(st, "%s", advice) : st;
    hint =
        arena_printf(c->arena, "%s%s%s", detail, hint != NULL ? " " : "", hint != NULL ? hint : "");
    return status_hint(st, "%s", hint);
}

static status visit(struct call *c, enum objstore_role role, status (*fn)(struct visit *))
{
    struct visit v = {.c = c, .env = c->plane->env};
    const char  *advice;
    status       st;

    TRY_RETURN(backups_open_store(c->plane->backups, call_text(c, "url"), role, &v.store));
    st = fn(&v);
    st = forget_secret(v.secret, st);
    advice = name_other_node(&v);
    objstore_close(v.store);
    if (advice != NULL && st_ok(st))
        http_add_text(c->answer, "note", advice);
    return st_ok(st) ? st : complete_hint(c, st, advice);
}

static status read_contents(struct visit *v)
{
    if (!v->has_contents)
        TRY_RETURN(repository_list(v->env, v->store, v->c->arena, &v->contents));
    v->has_contents = true;
    return STATUS_OK;
}

static status no_backup(const struct visit *v)
{
    return status_new(ST_UNDEFINED_OBJECT, "there is no backup at %s", objstore_url(v->store));
}

/* `name`: an id, its first digits, or "latest". A manifest that cannot be read may be the
 * newest. */
static status find_id(struct visit *v, const char *name, uint64_t *out)
{
    const struct repository_contents *all = &v->contents;
    size_t                            size = strlen(name), matches = 0;

    if (parse_id(name, out))
        return STATUS_OK;
    if (size < ID_DIGITS_MIN)
        return status_new(ST_INVALID_PARAMETER_VALUE,
                          "a backup is named by at least 4 digits of its id, or by \"latest\"");
    TRY_RETURN(read_contents(v));
    if (strcmp(name, "latest") == 0) {
        if (all->fault_count > 0)
            return status_hint(status_new(ST_WRONG_STATE, "cannot tell the latest backup: %s: %s",
                                          all->faults[0].object, all->faults[0].message),
                               "Name a backup by its id.");
        if (all->backup_count == 0)
            return no_backup(v);
        *out = all->backups[all->backup_count - 1].id;
        return STATUS_OK;
    }
    for (size_t i = 0; i < all->backup_count; i++) {
        if (strncasecmp(id_text(v->c->arena, all->backups[i].id), name, size) == 0) {
            *out = all->backups[i].id;
            matches++;
        }
    }
    if (matches == 0)
        return status_hint(status_new(ST_UNDEFINED_OBJECT, "there is no backup \"%.100s\"", name),
                           "See \"linera-admin backup list\".");
    if (matches > 1)
        return status_new(ST_INVALID_PARAMETER_VALUE, "the ids of %zu backups begin with %s",
                          matches, name);
    return STATUS_OK;
}

/* *out is unchanged if the call names no backup. */
static status find_named(struct visit *v, uint64_t *out)
{
    const char *name = call_text(v->c, "backup");

    return name != NULL ? find_id(v, name, out) : STATUS_OK;
}

static void add_faults(struct call *c, const struct repository_fault *faults, size_t count)
{
    cJSON *list = cJSON_AddArrayToObject(c->answer, "faults");

    for (size_t i = 0; i < count; i++) {
        cJSON *o = add_object(list);

        http_add_text(o, "object", faults[i].object);
        http_add_text(o, "message", faults[i].message);
    }
}

static status list(struct visit *v)
{
    struct call *c = v->c;
    cJSON       *backups = cJSON_AddArrayToObject(c->answer, "backups");
    cJSON       *archives = cJSON_AddArrayToObject(c->answer, "archives");

    TRY_RETURN(read_contents(v));
    http_add_text(c->answer, "url", objstore_url(v->store));
    for (size_t i = 0; i < v->contents.backup_count; i++)
        cJSON_AddItemToArray(backups, describe_backup(c, &v->contents.backups[i]));
    for (size_t i = 0; i < v->contents.run_count; i++) {
        const struct archive_run *run = &v->contents.runs[i];
        cJSON                    *o = add_object(archives);

        http_add_text(o, "cluster", id_text(c->arena, run->cluster));
        http_add_time(o, "from", hlc_wall_us(run->from));
        http_add_time(o, "restorable_from", hlc_wall_us(run->restorable_from));
        http_add_time(o, "to", hlc_wall_us(run->to));
        http_add_text(o, "commit_time", hlc_to_text(c->arena, run->to));
        http_add_number(o, "segments", run->segment_count);
        http_add_number(o, "size_bytes", run->stored_size);
    }
    add_faults(c, v->contents.faults, v->contents.fault_count);
    return STATUS_OK;
}

status serve_backups(struct call *c)
{
    return visit(c, OBJSTORE_WRITER, list);
}

static status show(struct visit *v)
{
    const char         *name = call_text(v->c, "backup");
    struct layer_header h;
    uint64_t            id;

    TRY_RETURN(find_id(v, name != NULL ? name : "latest", &id));
    TRY_RETURN(repository_find(v->env, v->store, id, v->c->arena, &h));
    cJSON_AddItemToObject(v->c->answer, "backup", describe_backup(v->c, &h));
    return STATUS_OK;
}

status serve_backup(struct call *c)
{
    return visit(c, OBJSTORE_WRITER, show);
}

static status verify(struct visit *v)
{
    struct repository_report report;
    uint64_t                 id = 0;

    TRY_RETURN(read_secret_key(v->c, &v->secret));
    TRY_RETURN(find_named(v, &id));
    TRY_RETURN(repository_verify(v->env, v->store, id, v->secret, v->c->arena, &report));
    if (report.layers == 0 && report.fault_count == 0) /* a wrong URL must not pass */
        return no_backup(v);
    http_add_number(v->c->answer, "links", report.layers);
    http_add_number(v->c->answer, "files", report.files);
    http_add_number(v->c->answer, "size_bytes", report.stored_size);
    add_faults(v->c, report.faults, report.fault_count);
    return STATUS_OK;
}

status serve_backup_verify(struct call *c)
{
    return visit(c, OBJSTORE_WRITER, verify);
}

static status prune(struct visit *v)
{
    cJSON              *o = cJSON_AddObjectToObject(v->c->answer, "pruned");
    struct prune_result result;

    TRY_RETURN(repository_prune(v->env, v->store, call_flag(v->c, "dry_run"), &result));
    http_add_number(o, "objects", result.objects);
    http_add_number(o, "size_bytes", result.size);
    return STATUS_OK;
}

static enum objstore_role role_to_remove(const struct call *c)
{
    return call_flag(c, "dry_run") ? OBJSTORE_WRITER : OBJSTORE_RETENTION;
}

status serve_backup_prune(struct call *c)
{
    return visit(c, role_to_remove(c), prune);
}

static status forget(struct visit *v)
{
    struct call            *c = v->c;
    const cJSON            *names = call_value(c, "backups"), *name;
    uint64_t               *ids = ARENA_ARRAY(c->arena, uint64_t, cJSON_GetArraySize(names) + 1);
    struct forget_request   r = {.ids = ids, .keep = read_retention(c)};
    cJSON                  *backups = cJSON_AddArrayToObject(c->answer, "backups");
    struct forget_decision *decisions;
    size_t                  count;

    r.is_dry_run = call_flag(c, "dry_run");
    if ((cJSON_GetArraySize(names) == 0) == retention_is_empty(&r.keep))
        return status_new(ST_INVALID_PARAMETER_VALUE,
                          "give either the ids of backups, or rules such as --keep-daily 7");
    cJSON_ArrayForEach(name, names) TRY_RETURN(find_id(v, name->valuestring, &ids[r.id_count++]));
    TRY_RETURN(repository_forget(v->env, v->store, &r, c->arena, &decisions, &count));
    if (count == 0) /* with a wrong URL, old backups would pile up unnoticed */
        return no_backup(v);
    if (!r.is_dry_run)
        TRY_RETURN(status_wrap(
            backup_note_forgotten(c->plane->backups, objstore_url(v->store), decisions, count),
            "they are forgotten, but the cluster could not record it"));
    for (size_t i = 0; i < count; i++) {
        cJSON *o = describe_backup(c, &decisions[i].backup);

        cJSON_AddBoolToObject(o, "kept", decisions[i].is_kept);
        http_add_text(o, "reason", decisions[i].reason);
        cJSON_AddItemToArray(backups, o);
    }
    if (!call_flag(c, "prune") ||
        r.is_dry_run) /* a dry-run prune would miss the backups to be forgotten */
        return STATUS_OK;
    return status_wrap(prune(v), "they are forgotten, but their files could not be removed");
}

status serve_backup_forget(struct call *c)
{
    return visit(c, role_to_remove(c), forget);
}

static status restore(struct visit *v)
{
    struct call                  *c = v->c;
    struct backup_restore_request r = {
        .url = call_text(c, "url"),
        .point = {.database = call_text(c, "database"), .table = call_text(c, "table")},
        .into = call_text(c, "into"),
        .is_isolated = call_flag(c, "isolated"),
        .is_linked = call_flag(c, "linked"),
        .without_placement = call_flag(c, "without_placement"),
        .role = c->role};
    uint64_t job_id;

    if (call_text(c, "as_of") != NULL)
        TRY_RETURN(hlc_parse_time(call_text(c, "as_of"), env_wall_us(v->env), &r.point.as_of));
    TRY_RETURN(read_secret_key(c, &v->secret));
    r.point.secret = v->secret;
    TRY_RETURN(find_named(v, &r.point.backup_id));
    TRY_RETURN(backup_restore_start(c->plane->backups, &r, &job_id));
    TRY_RETURN(answer_job(c, job_id));
    if (r.point.database == NULL && r.point.table == NULL)
        http_add_text(cJSON_GetObjectItem(c->answer, "job"), "token",
                      guard_make_restore_token(c, job_id));
    return STATUS_OK;
}

status serve_restore(struct call *c)
{
    return visit(c, OBJSTORE_WRITER, restore);
}
