#include "gateways.h"

#include <string.h>

void gateways_init(struct gateways *g, PGconn *conn)
{
    PQconninfoOption *options = PQconninfo(conn);

    for (const PQconninfoOption *o = options; o != NULL && o->keyword != NULL; o++) {
        if (o->val != NULL && strcmp(o->keyword, "host") == 0)
            buf_append_cstr(&g->hosts, o->val);
        if (o->val != NULL && strcmp(o->keyword, "port") == 0)
            buf_append_cstr(&g->ports, o->val);
    }
    PQconninfoFree(options);
}

void gateways_deinit(struct gateways *g)
{
    buf_deinit(&g->hosts);
    buf_deinit(&g->ports);
}

static void rotate(slice list, size_t first, struct buf *out)
{
    size_t count = 1, at = 0;

    for (size_t i = 0; i < list.size; i++)
        count += list.data[i] == ',';
    for (size_t left = first % count; left > 0; at++)
        left -= list.data[at] == ',';
    buf_append_slice(out, slice_from(list, at));
    if (at > 0)
        buf_printf(out, ",%.*s", (int)at - 1, list.data);
}

void gateways_rotate(const struct gateways *g, size_t first, struct gateways *out)
{
    rotate(buf_slice(&g->hosts), first, &out->hosts);
    rotate(buf_slice(&g->ports), first, &out->ports);
}
