/* The byte stream under the frames. */
#include "rpc/rpc_internal.h"

status stream_dial(struct env *env, const char *host, uint16_t port, uint64_t deadline_us,
                   struct stream *out)
{
    return env_connect(env, host, port, deadline_us, &out->conn);
}

status stream_read(struct stream *s, void *buf, size_t size, uint64_t deadline_us, size_t *n)
{
    return conn_read(s->conn, buf, size, deadline_us, n);
}

status stream_write(struct stream *s, slice data, uint64_t deadline_us)
{
    return conn_write(s->conn, &data, 1, deadline_us);
}

void stream_shutdown(struct stream *s)
{
    if (s->conn != NULL)
        conn_shutdown(s->conn);
}

void stream_close(struct stream *s)
{
    conn_close(s->conn);
    s->conn = NULL;
}
