/* lib/sql/exec/pieces/serve.h: runs pieces of other nodes' queries on the rows that this node leads. */
#ifndef LINERA_SQL_EXEC_PIECES_SERVE_H
#define LINERA_SQL_EXEC_PIECES_SERVE_H

#include "sql/exec/parallel/crew.h"

struct kv;
struct piece_server;

/* Serve RPC_PIECE. The node must have peers. The pieces run on the workers of the crew; if that is NULL,
 * at the home. The pool of the thread that runs a piece pays for it. All is borrowed. */
struct piece_server *piece_server_start(const struct workplace *home, struct crew_member *crew,
                                        struct kv *kv);
/* Running pieces fail, and their gateways read the rows themselves. Accepts NULL. */
void MAY_YIELD       piece_server_stop(struct piece_server *s);

#endif
