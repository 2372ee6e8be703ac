/* lib/subscriber/subscriber.h: a node's support for subscriptions: their statements and jobs. */
#ifndef LINERA_SUBSCRIBER_SUBSCRIBER_H
#define LINERA_SUBSCRIBER_SUBSCRIBER_H

#include "base/status.h"

struct metrics;
struct sql_server;
struct subscriber_node;

/* The servers that a node may connect to. Each is HOST or HOST:PORT; an IPv6 address has brackets. */
struct allowed_sources {
    const char *const *items;
    size_t             count;
};

/* CONFIG_ERROR: an item is malformed. */
status allowed_sources_check(const struct allowed_sources *s) MUST_CHECK;

/* Call both on the store thread, while the server has no sessions. The items and
 * `metrics` are borrowed. */
struct subscriber_node *subscriber_start(struct sql_server *root, struct allowed_sources allowed,
                                         struct metrics *metrics);
/* Accepts NULL. */
void MAY_YIELD          subscriber_stop(struct subscriber_node *s);

#endif
