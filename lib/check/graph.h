/* lib/check/graph.h: who depends on whom among transactions, and the cycles, which are anomalies.
 *
 * After Adya, "Weak Consistency" (1999): ww, wr and rw edges are his write, read and
 * anti-dependencies; rt says that one ended before the other began. A serial order exists if there
 * is no cycle; the kind of a cycle says which isolation level forbids it. */
#ifndef LINERA_CHECK_GRAPH_H
#define LINERA_CHECK_GRAPH_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/arena.h"

enum graph_kind { GRAPH_WW, GRAPH_WR, GRAPH_RW, GRAPH_RT, GRAPH_KINDS };

struct graph_edge {
    uint32_t        from, to;
    enum graph_kind kind;
    uint64_t        key, value; /* what it is about; not for RT */
};

/* From the worst to the mildest. Under snapshot isolation every cycle has two rw edges in a row
 * (Cerone and Gotsman, "Analysing Snapshot Isolation", 2018). */
enum graph_cycle {
    GRAPH_G0,            /* ww (and rt) alone */
    GRAPH_G1C,           /* ww and wr */
    GRAPH_G_SINGLE,      /* with one rw */
    GRAPH_G_NONADJACENT, /* with several, never one behind the other */
    GRAPH_G2,            /* all others */
    GRAPH_CYCLES
};

struct graph;

/* A graph of `nodes` transactions, numbered from 0, in `arena`, which has its memory to the end. */
struct graph *graph_new(struct arena *arena, uint32_t nodes);
/* From one to itself: ignored. */
void          graph_add(struct graph *g, struct graph_edge edge);

/* `cycle` has `length` edges, each beginning where the one before ends, and lives for the call. */
typedef void graph_found_fn(void *ctx, enum graph_cycle kind, const struct graph_edge *cycle,
                            uint32_t length);

/* Call `found` once for each knot of transactions (strongly connected component), in order of their
 * first members, with the shortest cycle of the worst kind in it. In a knot of many thousands the
 * search gives up after a fixed effort, and a cycle may be neither the shortest nor the worst. */
void graph_find_cycles(struct graph *g, graph_found_fn *found, void *ctx);

#endif
