/* The stream from the primary to the replica, in either direction. */
#include "migrate/migrate_internal.h"

enum { AWAIT_MS = 20, COPY_POLL_MS = 200, PROGRESS_US = 2 * 1000 * 1000, LSN_PER_US = 4 };
enum { FAILING_US = 60 * 1000 * 1000, OPTIONS_VERSION = 14, STATISTICS_VERSION = 15 };

status migration_open(struct migration *m, bool locks)
{
    struct migration_side *source = &m->source, *target = &m->target;

    TRY_RETURN(side_load(source, locks));
    TRY_RETURN(side_load(target, locks));
    if (source->is_finishing || target->is_finishing)
        return status_hint(status_new(ST_WRONG_STATE, "the migration is partly removed"),
                           "run \"migrate finish\"");
    if (source->id == NULL || target->id == NULL || strcmp(source->id, target->id) != 0)
        return status_new(ST_WRONG_STATE, "no migration exists between these databases");
    m->primary = source->epoch > target->epoch ? source : target;
    m->replica = source->epoch > target->epoch ? target : source;
    return STATUS_OK;
}

status migration_need_stream(const struct migration *m)
{
    if (!m->primary->is_one_way)
        return STATUS_OK;
    return status_hint(status_new(ST_WRONG_STATE,
                                  "there is no way back: the %s does not follow the %s",
                                  m->replica->name, m->primary->name),
                       "end the migration with \"migrate finish\"");
}

status side_subscribe(struct migration_side *s, const struct migration_side *publisher, bool copies,
                      bool is_binary)
{
    TRY_RETURN(side_query(s, "BEGIN"));
    TRY_RETURN(RUN(s, "subscribe", side_conninfo_for(publisher, publisher->overrides, s),
                   publisher->slot, copies ? "true" : "false"));
    if (s->version >= OPTIONS_VERSION)
        TRY_RETURN(RUN(s, "set_format", is_binary ? "true" : "false"));
    return side_query(s, "COMMIT");
}

status migration_resume(struct migration_side *replica)
{
    return replica->is_linera ? RUN(replica, "enable_until", "none") : RUN(replica, "enable");
}

status migration_settle(struct migration *m)
{
    if (m->primary->is_fenced)
        TRY_RETURN(RUN(m->primary, "lift_fence"));
    m->primary->is_fenced = false;
    TRY_RETURN(GENERATE(m->primary, "unsubscribe"));
    if (!m->primary->is_one_way) {
        if (m->replica->is_linera)
            TRY_RETURN(RUN(m->replica, "compare_schemas"));
        TRY_RETURN(migration_resume(m->replica));
    }
    return RUN(m->replica, "drop_slot", m->replica->slot);
}

/* ---- waiting ---- */

status migration_read_stream(struct migration_side *replica)
{
    return RUN(replica, replica->is_linera                       ? "stream"
                        : replica->version >= STATISTICS_VERSION ? "postgresql_stream"
                                                                 : "old_postgresql_stream");
}

/* Leaves the result of migration_read_stream(). */
static status check_stream(struct migration_side *replica)
{
    struct migration *m = replica->migration;

    TRY_RETURN(migration_read_stream(replica));
    if (strcmp(side_cell(replica, 0), "retrying") != 0)
        m->failing_since_us = 0;
    else if (m->failing_since_us == 0)
        m->failing_since_us = m->now_us();
    else if (m->now_us() > m->failing_since_us + FAILING_US)
        return status_hint(
            status_new(ST_WRONG_STATE, "the stream to the %s keeps failing: %s", replica->name,
                       side_cell(replica, 1)),
            "it continues when you remove the cause; after a schema change, " OFFER_SYNC);
    if (strcmp(side_cell(replica, 0), "paused") != 0)
        return STATUS_OK;
    return status_hint(status_new(ST_WRONG_STATE, "the stream to the %s has paused: %s",
                                  replica->name, side_cell(replica, 1)),
                       OFFER_SYNC);
}

status migration_await(struct migration *m, const char *const *step)
{
    for (uint64_t shown_us = m->now_us();;) {
        TRY_RETURN(side_run(m->replica, step));
        if (side_is_true(m->replica, 0))
            return STATUS_OK;
        TRY_RETURN(check_stream(m->replica));
        if (m->now_us() > shown_us + PROGRESS_US && *side_cell(m->replica, 1) != '\0') {
            fprintf(stderr, "waiting for the %s: %s\n", m->replica->name, side_cell(m->replica, 1));
            shown_us = m->now_us();
        }
        TRY_RETURN(migration_sleep(m, AWAIT_MS));
    }
}

status migration_drain(struct migration *m)
{
    TRY_RETURN(RUN(m->primary, "has_slot", m->primary->slot));
    if (!side_is_true(m->primary, 0))
        return status_hint(status_new(ST_WRONG_STATE, "the %s has lost replication slot \"%s\"",
                                      m->primary->name, m->primary->slot),
                           "run \"migrate finish\", and start again with an empty database");
    TRY_RETURN(RUN(m->primary, "mark"));
    return status_wrap(migration_await(m, STEP("has_mark", side_cell(m->primary, 0))),
                       "the %s did not catch up", m->replica->name);
}

status migration_await_copy(struct migration *m)
{
    struct migration_side *s = m->replica;

    for (uint64_t shown_us = m->now_us();;) {
        TRY_RETURN(RUN(s, "copies_left"));
        long left = strtol(side_cell(s, 0), NULL, 10), all = strtol(side_cell(s, 1), NULL, 10);

        if (left == 0)
            return migration_drain(m);
        TRY_RETURN(check_stream(s));
        if (m->now_us() > shown_us + PROGRESS_US) {
            fprintf(stderr, "%s: %ld of %ld tables, %.0f rows%s%s\n", side_cell(s, 0), all - left,
                    all, strtod(side_cell(s, 2), NULL), side_cell(s, 1)[0] != '\0' ? ": " : "",
                    side_cell(s, 1));
            shown_us = m->now_us();
        }
        TRY_RETURN(migration_sleep(m, COPY_POLL_MS));
    }
}

/* ---- status ---- */

static void add_number(cJSON *o, const char *name, const char *text, long long divisor)
{
    long long n = strtoll(text, NULL, 10) / divisor;

    cJSON_AddItemToObject(o, name,
                          *text != '\0' ? cJSON_CreateNumber((double)n) : cJSON_CreateNull());
}

static status describe_stream(struct migration *m, cJSON *o)
{
    struct migration_side *r = m->replica;

    TRY_RETURN(migration_read_stream(r));
    cJSON_AddStringToObject(o, "stream", PQntuples(r->result) > 0 ? side_cell(r, 0) : "missing");
    cJSON_AddItemToObject(o, "error",
                          *side_cell(r, 1) != '\0' ? cJSON_CreateString(side_cell(r, 1))
                                                   : cJSON_CreateNull());
    add_number(o, "rows", side_cell(r, 2), 1);
    TRY_RETURN(RUN(r, "tables_left"));
    add_number(o, "tables_left", side_cell(r, 0), 1);
    add_number(o, "tables", side_cell(r, 1), 1);
    return STATUS_OK;
}

status migration_describe(struct migration *m)
{
    static const char *const unknown[] = {"error", "rows", "tables_left", "tables"};
    struct migration_side   *p = m->primary;
    cJSON                   *o = cJSON_AddObjectToObject(m->report, "migration");

    cJSON_AddStringToObject(o, "primary", p->name);
    cJSON_AddBoolToObject(o, "accepts_writes", !p->is_fenced);
    if (p->is_one_way) {
        cJSON_AddStringToObject(o, "stream", "none");
        for (size_t i = 0; i < ARRAY_LEN(unknown); i++)
            cJSON_AddNullToObject(o, unknown[i]);
    } else {
        TRY_RETURN(describe_stream(m, o));
    }
    TRY_RETURN(RUN(p, "lag", p->slot));
    add_number(o, "lag_bytes", p->is_linera ? "" : side_cell(p, 0), 1);
    add_number(o, "lag_us", p->is_linera ? side_cell(p, 0) : "", LSN_PER_US);
    return STATUS_OK;
}

/* A monitor that watches `error` learns of a difference too. */
status migration_status(struct migration *m)
{
    cJSON *o, *differences, *each;

    TRY_RETURN(migration_open(m, false));
    TRY_RETURN(migration_describe(m));
    o = cJSON_GetObjectItem(m->report, "migration");
    differences = cJSON_AddArrayToObject(o, "schema_differences");
    if (!m->primary->is_one_way)
        TRY_RETURN(migration_list_differences(m, differences));
    cJSON_ArrayForEach(each, differences) fprintf(stderr, "warning: %s\n", each->valuestring);
    if (differences->child != NULL && m->follows_schema)
        fputs(REPEAT_AT_STANDBY ", or give each name to \"migrate sync --accept\"\n", stderr);
    else if (differences->child != NULL ||
             strcmp(cJSON_GetObjectItem(o, "stream")->valuestring, "paused") == 0)
        fputs("to repair this, " OFFER_SYNC "\n", stderr);
    if (differences->child != NULL && cJSON_IsNull(cJSON_GetObjectItem(o, "error")))
        cJSON_ReplaceItemInObject(o, "error", cJSON_CreateString(differences->child->valuestring));
    return STATUS_OK;
}
