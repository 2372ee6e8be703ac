/* Chooses what moves. choice.sql describes the list, which only grows. */
#include "migrate/migrate_internal.h"

static void add_item(struct migration *m, const char *item)
{
    SCOPED(buf) struct buf text = {0};

    if (m->choice == NULL)
        buf_append_cstr(&text, "{\"");
    else
        buf_printf(&text, "%.*s,\"", (int)strlen(m->choice) - 1, m->choice);
    for (; *item != '\0'; item++)
        buf_printf(&text, "%s%c", *item == '"' || *item == '\\' ? "\\" : "", *item);
    m->choice = arena_printf(m->arena, "%s\"}", buf_cstr(&text));
}

static status add_items(struct migration_side *s, const char *const *step)
{
    TRY_RETURN(side_run(s, step));
    for (int i = 0; i < PQntuples(s->result); i++)
        add_item(s->migration, PQgetvalue(s->result, i, 0));
    return STATUS_OK;
}

/* What has moved stays in the stream and behind the fence, so it cannot be left out later. */
static status exclude(struct migration *m, struct migration_side *primary, const char *name)
{
    TRY_RETURN(RUN(primary, "is_chosen", name));
    if (side_is_true(primary, 0))
        return STATUS_OK;
    bool at_primary = side_is_true(primary, 1), at_replica = false;

    if (m->replica != NULL) {
        TRY_RETURN(RUN(m->replica, "is_chosen", name));
        at_replica = side_is_true(m->replica, 1);
    }
    if (!at_primary && !(at_replica && m->replica == &m->source))
        return status_hint(status_new(ST_UNDEFINED_OBJECT, "cannot leave out %s: the %s has none",
                                      name, primary->name),
                           "write the name without quotes, as \"migrate check\" prints it");
    if (at_primary && at_replica)
        return status_hint(status_new(ST_WRONG_STATE, "cannot leave out %s: the %s has it", name,
                                      m->replica->name),
                           "to change what has moved, finish this migration and start another");
    add_item(m, name);
    return STATUS_OK;
}

status choice_extend(struct migration *m)
{
    struct migration_side *p = m->primary != NULL ? m->primary : &m->source;
    const char            *before = migration_choice(m);
    const cJSON           *each;

    if (m->follows_schema)
        return cJSON_GetArraySize(m->excluded) == 0
                   ? STATUS_OK
                   : status_hint(status_new(ST_WRONG_STATE, "a standby follows the whole database"),
                                 "finish this migration, and start another with these options");
    cJSON_ArrayForEach(each, m->excluded) TRY_RETURN(exclude(m, p, each->valuestring));
    if (m->primary == NULL) {
        TRY_RETURN(RUN(p, "tenant"));
        if (side_is_open(&m->target))
            TRY_RETURN(add_items(&m->target, STEP("new_tenant", side_cell(p, 0))));
        TRY_RETURN(add_items(p, STEP("default_choice")));
    }
    if (m->accepted != NULL)
        TRY_RETURN(
            add_items(p, STEP("accepted_columns",
                              json_take_text(m->arena, cJSON_Duplicate(m->accepted, true)))));
    if (m->choice == NULL)
        return STATUS_OK;
    TRY_RETURN(add_items(p, STEP("used_functions")));
    TRY_RETURN(add_items(p, STEP("used_roles")));
    TRY_RETURN(findings_add(p, STEP("choice_findings", before)));
    return m->choice != before ? findings_add(p, STEP("dependent_findings")) : STATUS_OK;
}

status choice_store(struct migration_side *s)
{
    if (s->migration->choice != NULL)
        TRY_RETURN(side_set_in_state(s, "choice", s->migration->choice));
    return RUN(s, "install_relations");
}

status choice_read_omissions(struct migration_side *s, struct schema_omissions *out)
{
    *out = (struct schema_omissions){0};
    if (s->migration->choice == NULL)
        return STATUS_OK;
    TRY_RETURN(RUN(s, "omissions"));
    *out = (struct schema_omissions){.classes = side_copy_cell(s, 0),
                                     .objects = side_copy_cell(s, 1),
                                     .bare_roles = side_copy_cell(s, 2)};
    return STATUS_OK;
}
