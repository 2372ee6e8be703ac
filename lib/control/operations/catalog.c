/* Repairing the catalog. */
#include "control/call.h"
#include "sql/ddl/salvage/orphans.h"
#include "sql/session/session.h"
#include "sql/statement/background.h"

static status repair(struct sql_context *s, struct arena *a, void *arg)
{
    struct call   *c = arg;
    struct salvage done;
    cJSON         *list;

    TRY_RETURN(orphans_repair(s, a, &done));
    cJSON_DeleteItemFromObject(c->answer, "orphans"); /* of an earlier attempt */
    list = cJSON_AddArrayToObject(c->answer, "orphans");
    for (size_t i = 0; i < done.finding_count; i++) {
        const struct salvage_finding *f = &done.findings[i];
        cJSON                        *o = cJSON_CreateObject();

        http_add_text(o, "database", f->database);
        http_add_text(o, "object", f->orphan);
        http_add_text(o, "missing",
                      arena_printf(a, "%s %u", salvage_noun(f->missing_kind), f->missing));
        http_add_text(o, "action", f->action);
        http_add_text(o, "statement", f->statement);
        http_add_text(o, "definition", f->definition);
        cJSON_AddItemToArray(list, o);
    }
    return STATUS_OK;
}

status serve_catalog_repair(struct call *c)
{
    return background_run(sql_server_background(c->plane->sql), &(struct background_options){0},
                          repair, c);
}
