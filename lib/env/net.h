/* lib/env/net.h: listeners and stream connections.
 *
 * A connection may have one fiber that reads and one that writes at the same time. Deadlines are
 * env_mono_us() times, 0 for none. */
#ifndef LINERA_ENV_NET_H
#define LINERA_ENV_NET_H

#include "base/slice.h"
#include "env/env.h"

struct listener;
struct conn;

/* Listen on `host` (a name, a numeric address, "" or "*" for all) and `port` (0: any free one, see
 * listener_port). A host that begins with "/" is a directory: the Unix socket ".s.PGSQL.<port>" in
 * it. OBJECT_IN_USE: somebody listens there already. */
status env_listen(struct env *env, const char *host, uint16_t port, struct listener **out)
    MUST_CHECK;
uint16_t         listener_port(const struct listener *l);
/* The next connection; it belongs to the caller. CANCELLED. INSUFFICIENT_RESOURCES: the process is
 * out of descriptors or memory; the listener still works, try again a little later. */
status MAY_YIELD env_accept(struct listener *l, struct conn **out) MUST_CHECK;
/* Stop listening. No fiber may be in env_accept(); cancel and join it first. Accepts NULL. */
void             listener_close(struct listener *l);

/* Connect to a listener. CONNECTION_REFUSED: nobody answers there, or the name is not known.
 * TIMED_OUT, CANCELLED. */
status MAY_YIELD env_connect(struct env *env, const char *host, uint16_t port, uint64_t deadline_us,
                             struct conn **out) MUST_CHECK;

/* Up to `size` (not 0) bytes, at least one; *n is 0 when the peer has finished sending. Returns as
 * soon as something is there. TIMED_OUT, CANCELLED: nothing was taken off the stream.
 * CONNECTION_FAILURE: the connection broke. */
status MAY_YIELD conn_read(struct conn *c, void *buf, size_t size, uint64_t deadline_us, size_t *n)
    MUST_CHECK;
/* Wait until conn_read() would not block. */
status MAY_YIELD conn_readable_wait(struct conn *c, uint64_t deadline_us) MUST_CHECK;
/* Send all the parts or fail. Waits while the peer does not read; fiber_cancel() does not interrupt
 * it, because half a message would put the protocol out of step: to give up, conn_shutdown() from
 * another fiber. TIMED_OUT, CONNECTION_FAILURE: part may have been sent, only closing makes sense.
 */
status MAY_YIELD conn_write(struct conn *c, const slice *parts, size_t count, uint64_t deadline_us)
    MUST_CHECK;

/* What is there now, without waiting.
 * Returns the size moved, CONN_WOULD_BLOCK, CONN_END (reading: the peer has finished), or
 * CONN_BROKEN. Follow up a CONN_WOULD_BLOCK with the matching wait. */
enum { CONN_WOULD_BLOCK = -1, CONN_END = -2, CONN_BROKEN = -3 };
ptrdiff_t conn_try_read(struct conn *c, void *buf, size_t size);

/* End both directions now: fibers that wait in the connection return (read: the end, write:
 * CONNECTION_FAILURE). The connection must still be closed. */
void           conn_shutdown(struct conn *c);
/* End the sending direction, so that the peer reads the end; reading goes on. */
void           conn_shutdown_send(struct conn *c);
/* The same, and discard what the peer sends until it ends. Closing over unread bytes resets the
 * connection, and the peer could miss what was written last. */
void MAY_YIELD conn_drain(struct conn *c, uint64_t deadline_us);
/* When the system finds out that the other machine has gone. Zeroes are its defaults. */
enum { CONN_KEEP_IDLE_S = 7200, CONN_KEEP_INTERVAL_S = 75, CONN_KEEP_COUNT = 9 }; /* Linux's */
struct conn_keep_alive {
    int idle_s, interval_s, count; /* probes: after this silence, this far apart, so many in vain */
    int unsent_ms;                 /* how long data may wait for an acknowledgement */
};
/* TCP connections probe from the start; this says when. No effect on others. */
void conn_set_keep_alive(struct conn *c, const struct conn_keep_alive *k);
/* Close. What was written before is still delivered. No fiber may be waiting in it. Accepts NULL.
 */
void conn_close(struct conn *c);

/* Whether the process had so few descriptors left that this client should be told so and sent away.
 * Connections of nodes stay. */
bool conn_is_one_too_many(const struct conn *c);

/* Whether the peer is known to have closed or the connection to have broken: lets a running query
 * notice that its client is gone. Without a system call. */
bool        conn_peer_gone(const struct conn *c);
/* The peer's numeric address without port ("127.0.0.1"; "[local]" for a Unix socket). */
const char *conn_peer(const struct conn *c);
uint16_t    conn_peer_port(const struct conn *c);
/* The address and port on this side. */
const char *conn_local(const struct conn *c);
uint16_t    conn_local_port(const struct conn *c);

/* Whether `host` is "localhost" or a numeric loopback address. Other names are not looked up. */
bool host_is_loopback(const char *host);
/* Whether listening on `host` means all addresses of the machine. */
bool host_is_wildcard(const char *host);

#endif
