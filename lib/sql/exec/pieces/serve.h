/* lib/sql/exec/pieces/serve.h: runs pieces of other nodes' queries on the rows that this node leads. */
#ifndef LINERA_SQL_EXEC_PIECES_SERVE_H
#define LINERA_SQL_EXEC_PIECES_SERVE_H

#include "base/account.h"

struct env;
struct kv;
struct piece_server;
struct time_zones;

/* Serve RPC_PIECE. The node must have peers. All is borrowed; `account` pays for the pieces. */
struct piece_server *piece_server_start(struct env *env, struct kv *kv, struct time_zones *zones,
                                        struct mem_account *account);
/* Running pieces fail, and their gateways read the rows themselves. Accepts NULL. */
void MAY_YIELD       piece_server_stop(struct piece_server *s);

#endif
