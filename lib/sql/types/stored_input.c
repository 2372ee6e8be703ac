#include "sql/types/stored_input.h"

#include "sql/context.h"

static status accept_any(UNUSED struct sql_context *c, UNUSED const struct type *t, UNUSED datum v,
                         UNUSED bool null)
{
    return STATUS_OK;
}

status stored_input(struct sql_context *c, struct arena *a, const struct type *t, slice text,
                    int32_t typmod, datum *out)
{
    const struct sql_services *services = c != NULL ? c->services : NULL;

    if (services == NULL)
        return t->input(c, a, t, text, typmod, out);
    struct sql_services trusting = *services;

    trusting.check_domain = accept_any;
    /* cppcheck-suppress autoVariables ; it is set back below */
    c->services = &trusting;
    status st = t->input(c, a, t, text, typmod, out);

    c->services = services;
    return st;
}
