/* The handler of the operation that control/operations.def in this folder adds. */
#include "control/call.h"

status serve_greeting(struct call *c)
{
    cJSON *o = cJSON_AddObjectToObject(c->answer, "greeting");

    http_add_text(o, "guest", call_text(c, "guest"));
    http_add_text(o, "tone", call_text(c, "tone"));
    http_add_number(o, "stay_us", call_number(c, "stay_us", 0));
    return STATUS_OK;
}
