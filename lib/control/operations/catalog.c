/* Repairing the catalog. */
#include "control/call.h"
#include "sql/catalog/orphans.h"
#include "sql/session/session.h"
#include "sql/statement/background.h"

static status repair(struct sql_context *s, struct arena *a, void *arg)
{
    struct call           *c = arg;
    struct missing_parents created;
    cJSON                 *list;

    TRY_RETURN(orphans_repair(s, a, &created));
    cJSON_DeleteItemFromObject(c->answer, "created"); /* of an earlier attempt */
    list = cJSON_AddArrayToObject(c->answer, "created");
    for (size_t i = 0; i < created.count; i++) {
        const struct missing_parent *p = &created.items[i];
        const struct database_desc  *database = catalog_peek_database(s->catalog, p->database_oid);
        cJSON                       *o = cJSON_CreateObject();

        http_add_text(o, "kind", p->noun);
        http_add_text(o, "name", p->name);
        http_add_text(o, "database", database != NULL ? database->name : NULL);
        http_add_number(o, "objects", p->orphan_count);
        http_add_text(o, "example", p->example);
        cJSON_AddItemToArray(list, o);
    }
    return STATUS_OK;
}

status serve_catalog_repair(struct call *c)
{
    return background_run(sql_server_background(c->plane->sql), &(struct background_options){0},
                          repair, c);
}
