/* Requests to the control plane of a simulated node: any path, arguments and body. Every answer has
 * a status, and one that is JSON can be read.
 *
 * An input is text: the method's letter, the path with its arguments, and after a line end the
 * body. */
#include "tests/common/control_world.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const char *method_of(uint8_t c)
{
    return c == 'P' ? "POST" : c == 'U' ? "PUT" : c == 'D' ? "DELETE" : "GET";
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    SCOPED(buf) struct buf request = {0};
    struct control_world  *w;
    struct control_node   *n;

    if (size == 0 || size > HTTP_BODY_MAX)
        return 0;
    buf_printf(&request, "%s ", method_of(data[0]));
    buf_append(&request, data + 1, size - 1);
    w = control_world_new(1);
    n = control_world_add(w, "/store");
    for (int i = 0; i < 2; i++) /* a second time with the same key is another matter */
        control_node_ask(n, buf_slice(&request), size % 2 == 0 ? "key" : NULL);
    control_world_free(w);
    return 0;
}
