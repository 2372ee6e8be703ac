/* lib/sql/exec/pieces/ask.h: the prober of one piece. It asks the nodes that have the partners, all at
 * once, and remembers what the gateway must learn of that.
 *
 * At another node it does not wait for a lease to settle: the piece fails, and the gateway runs it. */
#ifndef LINERA_SQL_EXEC_PIECES_ASK_H
#define LINERA_SQL_EXEC_PIECES_ASK_H

#include "kv/request.h"
#include "sql/exec/pieces/pieces.pb-c.h"
#include "sql/exec/pieces/probe.h"
#include "txn/readset.h"

struct kv;

enum { ASKED_NODES_MAX = 64 }; /* by one piece */

struct asker {
    struct prober       prober;
    struct sql_context *c; /* with a transaction, that reads the indexes */
    struct kv          *kv;
    struct kv_read      read;
    struct observation {
        uint64_t node;
        hlc_ts   ts; /* kv_read.observed */
    } observed[ASKED_NODES_MAX];
    size_t         observed_count;
    struct readset reads;
    uint64_t       keys_sent, bytes_moved; /* to and from other nodes */
    /* Why ask() has failed, if one is not 0. */
    hlc_ts         uncertain_ts;
    uint64_t       lost_bucket;
};

/* `read` and `observed` are those of a warrant; without them c->txn reads. `c` is borrowed. */
void asker_init(struct asker *k, struct sql_context *c, struct kv *kv, const struct kv_read *read,
                slice observed);
void asker_deinit(struct asker *k);
/* Put into the piece's answer what it has read, observed and sent, or why its rows are void. `a` has no
 * account. */
void asker_report(const struct asker *k, struct arena *a, Pieces__Answer *out);

#endif
