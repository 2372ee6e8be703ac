/* The handlers for backup schedules. */
#include <inttypes.h>
#include <stdlib.h>

#include "backup/schedule.h"
#include "base/format.h"
#include "cluster/membership.h"
#include "control/operations/backups/backup_values.h"
#include "range/pb.h"

#define MINUTE_US UINT64_C(60000000)

/* "daily 7, weekly 4"; NULL: all backups are kept. */
static const char *describe_retention(struct arena *a, const struct retention *k)
{
    const struct {
        const char *name;
        uint32_t    count;
    } rules[] = {{"last", k->last},     {"hourly", k->hourly},   {"daily", k->daily},
                 {"weekly", k->weekly}, {"monthly", k->monthly}, {"yearly", k->yearly}};
    SCOPED(buf) struct buf text = {.heap = arena_heap(a)};

    for (size_t i = 0; i < ARRAY_LEN(rules); i++) {
        if (rules[i].count > 0)
            buf_printf(&text, ", %s %" PRIu32, rules[i].name, rules[i].count);
    }
    if (k->within_us > 0) {
        buf_append_cstr(&text, ", within ");
        format_duration_us(&text, k->within_us);
    }
    return text.size > 0 ? arena_strdup(a, buf_cstr(&text) + 2) : NULL;
}

static cJSON *describe(const struct call *c, const schedule_record *s)
{
    const schedule_plan *p = s->plan;
    struct retention     keep = schedule_retention(p);
    const char          *problem = s->error[0] != '\0' ? s->error : s->retention_error;
    cJSON               *o = cJSON_CreateObject();

    http_add_text(o, "name", p->name);
    http_add_text(o, "state",
                  s->is_paused         ? "paused"
                  : problem[0] != '\0' ? "failing"
                  : s->job != 0        ? "running"
                                       : "waiting");
    http_add_text(o, "url", p->url);
    http_add_text(o, "scope", scope_text(c->arena, p->database, p->table));
    cJSON_AddBoolToObject(o, "encrypted", p->public_key.len > 0);
    http_add_number(o, "every_us", p->every_us);
    http_add_number(o, "full_every_us", p->full_every_us != 0 ? p->full_every_us : p->every_us);
    http_add_text(o, "at",
                  arena_printf(c->arena, "%02" PRIu64 ":%02" PRIu64, p->at_us / MINUTE_US / 60,
                               p->at_us / MINUTE_US % 60));
    http_add_text(o, "keep", describe_retention(c->arena, &keep));
    http_add_number(o, "job", s->job != 0 ? s->job : HTTP_UNKNOWN);
    http_add_time(o, "last_success", s->last_success_us);
    http_add_time(o, "next", s->is_paused ? 0 : s->next_us);
    http_add_number(o, "failures", s->failures);
    http_add_text(o, "problem", cstr_or_null(problem));
    return o;
}

status serve_schedules(struct call *c)
{
    cJSON            *list = cJSON_AddArrayToObject(c->answer, "schedules");
    schedule_record **all;
    size_t            count;

    TRY_RETURN(schedule_list(c->plane->backups, c->arena, &all, &count));
    for (size_t i = 0; i < count; i++)
        cJSON_AddItemToArray(list, describe(c, all[i]));
    return STATUS_OK;
}

static status read_time_of_day(const char *text, uint64_t *us)
{
    if (text == NULL)
        return STATUS_OK;
    if (strlen(text) != 5 || strspn(text, "0123456789") != 2 || text[2] != ':' ||
        strspn(text + 3, "0123456789") != 2 || strcmp(text, "24") > 0 || text[3] > '5')
        return status_new(ST_INVALID_PARAMETER_VALUE,
                          "\"at\" is a time of day in UTC such as 02:30, not \"%.100s\"", text);
    *us = (uint64_t)(atoi(text) * 60 + atoi(text + 3)) * MINUTE_US;
    return STATUS_OK;
}

static char *copy_text(const struct call *c, const char *name)
{
    return arena_strdup(c->arena, call_text(c, name) != NULL ? call_text(c, name) : "");
}

static void announce(struct call *c, const schedule_record *s, const char *done)
{
    events_add(cluster_events(c->plane->cluster), EVENT_JOB, 0, 0,
               "an operator has %s schedule \"%s\"", done, s->plan->name);
    cJSON_AddItemToObject(c->answer, "schedule", describe(c, s));
}

status serve_schedule_create(struct call *c)
{
    schedule_plan            p;
    struct retention         keep = read_retention(c);
    struct backup_public_key key;
    schedule_record         *s;

    linera__backup__schedule_plan__init(&p);
    TRY_RETURN(check_scope(c));
    TRY_RETURN(read_public_key(c, &key));
    TRY_RETURN(read_time_of_day(call_text(c, "at"), &p.at_us));
    p.name = copy_text(c, "name");
    p.url = copy_text(c, "url");
    p.database = copy_text(c, "database");
    p.table = copy_text(c, "table");
    if (call_text(c, "public_key") != NULL)
        p.public_key = pb_bytes(slice_make((const char *)key.bytes, sizeof key.bytes));
    p.every_us = (uint64_t)call_number(c, "every_us", 0);
    p.full_every_us = (uint64_t)call_number(c, "full_every_us", 0);
    p.with_restricted = call_flag(c, "with_restricted");
    p.keep_last = keep.last;
    p.keep_hourly = keep.hourly;
    p.keep_daily = keep.daily;
    p.keep_weekly = keep.weekly;
    p.keep_monthly = keep.monthly;
    p.keep_yearly = keep.yearly;
    p.keep_within_us = keep.within_us;
    TRY_RETURN(schedule_create(c->plane->backups, &p, c->arena, &s));
    announce(c, s, "created");
    return STATUS_OK;
}

static status send_command(struct call *c, enum schedule_command command, const char *done)
{
    schedule_record *s;

    TRY_RETURN(
        schedule_send_command(c->plane->backups, call_text(c, "name"), command, c->arena, &s));
    announce(c, s, done);
    return STATUS_OK;
}

status serve_schedule_pause(struct call *c)
{
    return send_command(c, SCHEDULE_PAUSE, "paused");
}

status serve_schedule_resume(struct call *c)
{
    return send_command(c, SCHEDULE_RESUME, "resumed");
}

status serve_schedule_remove(struct call *c)
{
    return send_command(c, SCHEDULE_REMOVE, "removed");
}
