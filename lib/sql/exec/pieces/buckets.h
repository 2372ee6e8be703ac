/* lib/sql/exec/pieces/buckets.h: the parts of large joins that this node holds for other nodes' queries.
 * A *bucket* has right rows by the bytes of their keys. It belongs to the node's home.
 *
 *     rows = sized key | sized row ...
 *
 * Invariants:
 * 1. A bucket answers only when it is complete, and never changes afterwards.
 * 2. It may be forgotten at any time. Its gateway then makes another, with a new id.
 * 3. It is never written to a disk. */
#ifndef LINERA_SQL_EXEC_PIECES_BUCKETS_H
#define LINERA_SQL_EXEC_PIECES_BUCKETS_H

#include "base/buf.h"
#include "env/env.h"
#include "rpc/rpc.h"
#include "sql/exec/pieces/pieces.pb-c.h"

/* A bucket goes when it is unused, or its gateway is silent, for so long. */
enum { BUCKET_IDLE_US = 30 * 1000 * 1000, GATEWAY_SILENCE_US = 3 * 1000 * 1000 };

struct buckets;

/* They take at most a quarter of the account. It and `rpc` are borrowed. */
struct buckets *buckets_new(struct env *env, const struct rpc *rpc, struct mem_account *account);
/* No call may be running. Accepts NULL. */
void MAY_YIELD  buckets_free(struct buckets *b);

/* Add rows to a bucket, complete it, or drop it. After an error the bucket is gone. OUT_OF_MEMORY.
 * UNDEFINED_OBJECT: earlier rows are missing. PROTOCOL_VIOLATION. */
status MAY_YIELD buckets_fill(struct buckets *b, const struct rpc_peer *gateway,
                              const Pieces__Filling *q) MUST_CHECK;
/* Append the answers (probe.h). UNDEFINED_OBJECT: there is no such complete bucket. */
status buckets_probe(struct buckets *b, const Pieces__Probes *q, struct buf *found) MUST_CHECK;

#endif
