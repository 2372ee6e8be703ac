#include "cluster/address.h"

#include <stdio.h>

#include "base/slice.h"

enum { PORT_DEFAULT = 7432 };

static bool parse_port(slice text, uint16_t *out)
{
    unsigned long port = 0;

    if (text.size == 0 || text.size > 5)
        return false;
    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] < '0' || text.data[i] > '9')
            return false;
        port = port * 10 + (unsigned long)(text.data[i] - '0');
    }
    *out = (uint16_t)port;
    return port > 0 && port <= UINT16_MAX;
}

/* "host", "host:port", "[::1]" or "[::1]:port". */
static bool parse_address(slice text, struct address *out)
{
    const char *end = memchr(text.data, text.data[0] == '[' ? ']' : ':', text.size);
    slice       host = slice_make(text.data, end != NULL ? (size_t)(end - text.data) : text.size);
    slice       rest = slice_from(text, host.size);

    if (text.data[0] == '[') {
        host = slice_from(host, 1);
        rest = slice_from(rest, 1);
    }
    if (host.size == 0 || host.size >= sizeof out->host)
        return false;
    snprintf(out->host, sizeof out->host, "%.*s", SLICE_FMT(host));
    out->port = PORT_DEFAULT;
    return rest.size == 0 || (rest.data[0] == ':' && parse_port(slice_from(rest, 1), &out->port));
}

status parse_addresses(const char *text, struct addresses *out)
{
    slice left = slice_cstr(text);

    out->count = 0;
    while (left.size > 0) {
        const char *comma = memchr(left.data, ',', left.size);
        slice one = slice_make(left.data, comma != NULL ? (size_t)(comma - left.data) : left.size);

        left = slice_from(left, one.size + 1);
        if (one.size == 0)
            continue;
        if (out->count == ADDRESSES_MAX || !parse_address(one, &out->list[out->count]))
            return status_new(ST_INVALID_PARAMETER_VALUE,
                              "\"%.*s\" is not an address to join; it would be HOST:PORT",
                              SLICE_FMT(one));
        out->count++;
    }
    if (out->count == 0)
        return status_new(ST_INVALID_PARAMETER_VALUE, "there is no address to join");
    return STATUS_OK;
}
