/* Statements that have crashed a node. */
#include "control/refusals.h"
#include "control/call.h"

enum { TEXT_SIZE_MAX = 16 << 10 };

static cJSON *describe(const struct refusal *x)
{
    cJSON *o = cJSON_CreateObject();

    cJSON_AddStringToObject(o, "id", x->id);
    cJSON_AddStringToObject(o, "state", refusal_state_name(x->state));
    http_add_number(o, "node", x->node_id > 0 ? x->node_id : HTTP_UNKNOWN);
    http_add_time(o, "time", x->wall_us);
    http_add_number(o, "held_bytes", x->state == REFUSAL_HEAVY ? x->bytes : HTTP_UNKNOWN);
    http_add_number(o, "role_oid",
                    x->state == REFUSAL_SHAPE_REFUSED ? x->mark.shape.role : HTTP_UNKNOWN);
    cJSON_AddStringToObject(o, "statement", x->text);
    return o;
}

status serve_refusals(struct call *c)
{
    cJSON          *list = cJSON_AddArrayToObject(c->answer, "refusals");
    struct refusal *all;
    size_t          count;

    refusals_list(c->plane->refusals, c->arena, &all, &count);
    for (size_t i = 0; i < count; i++)
        cJSON_AddItemToArray(list, describe(&all[i]));
    return STATUS_OK;
}

status serve_refusal_add(struct call *c)
{
    struct refusal x = {.text = call_text(c, "statement"),
                        .node_id = call_number(c, "node", 0),
                        .wall_us = call_number(c, "time_ms", 0) * 1000,
                        .state = call_flag(c, "suspected") ? REFUSAL_SUSPECTED : REFUSAL_REFUSED};
    const char    *shape = call_text(c, "shape");

    if (x.text[0] == '\0' || strlen(x.text) > TEXT_SIZE_MAX)
        return status_new(ST_INVALID_PARAMETER_VALUE, "a statement has 1 to %d bytes",
                          TEXT_SIZE_MAX);
    if (shape != NULL && refusal_mark_parse(shape, &x.mark) == NULL)
        return status_new(ST_INVALID_PARAMETER_VALUE,
                          "a shape is four hexadecimal numbers with colons between them");
    refusals_add(c->plane->refusals, &x);
    return serve_refusals(c);
}

status serve_refusal_allow(struct call *c)
{
    TRY_RETURN(refusals_allow(c->plane->refusals, call_text(c, "id")));
    return serve_refusals(c);
}
