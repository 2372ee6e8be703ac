/* Requests to the control plane of a simulated node: any path, arguments and body. Every answer has
 * a status, and one that is JSON can be read.
 *
 * A request is text: the method's letter, the path with its arguments, and after a line end the
 * body. An input has one, or several with form feeds between them. */
#include <stdio.h>

#include "tests/common/control_world.h"
#include "tests/fuzz/take_until.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const char *method_of(uint8_t c)
{
    return c == 'P' ? "POST" : c == 'U' ? "PUT" : c == 'D' ? "DELETE" : "GET";
}

static void ask(struct control_node *n, slice text)
{
    SCOPED(buf) struct buf request = {0};
    char                   key[32];

    if (text.size == 0)
        return;
    buf_printf(&request, "%s ", method_of((uint8_t)text.data[0]));
    buf_append_slice(&request, slice_from(text, 1));
    snprintf(key, sizeof key, "key-%zu", text.size);
    for (int i = 0; i < 2; i++) /* a second time with the same key is another matter */
        control_node_ask(n, buf_slice(&request), text.size % 2 == 0 ? key : NULL);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    slice                 rest = slice_make(data, size);
    struct control_world *w;
    struct control_node  *n;

    if (size == 0 || size > HTTP_BODY_MAX)
        return 0;
    w = control_world_new(1);
    w->backup.allows_all = true;
    n = control_world_add(w, "/store");
    while (rest.size > 0)
        ask(n, take_until(&rest, '\f'));
    control_world_free(w);
    return 0;
}
