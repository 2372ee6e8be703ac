/* src/linera-bench/gateways.h: --spread: each client begins at another host of the URL. */
#ifndef LINERA_BENCH_GATEWAYS_H
#define LINERA_BENCH_GATEWAYS_H

#include <libpq-fe.h>

#include "base/buf.h"

/* libpq's lists, divided by commas. One port may stand for all hosts. */
struct gateways {
    struct buf hosts, ports;
};

/* Copy the lists that `conn` was opened with. `g` is zeroed before. */
void gateways_init(struct gateways *g, PGconn *conn);
void gateways_deinit(struct gateways *g);

/* The same lists in `out`, which is zeroed before, beginning at position `first` modulo their
 * length. The others follow, so that a client whose gateway is down finds another. */
void gateways_rotate(const struct gateways *g, size_t first, struct gateways *out);

#endif
