/* src/linera-bench/tpcc.h: what the parts of the workload tpcc share. Clause numbers are those of
 * the TPC-C specification, revision 5.11. */
#ifndef LINERA_BENCH_TPCC_H
#define LINERA_BENCH_TPCC_H

#include "workload.h"

enum {
    TPCC_DISTRICTS = 10,   /* of a warehouse */
    TPCC_CUSTOMERS = 3000, /* of a district, at scale 1 */
    TPCC_ITEMS = 100000,   /* at scale 1 */
    TPCC_LINES_MIN = 5,
    TPCC_LINES_MAX = 15,
    TPCC_NAME_SIZE = 17,
};

struct tpcc_size {
    int64_t warehouses, customers, items;
};

/* ---- tpcc_tables.c ---- */

/* Uniform from `low` to `high`, both included. */
int64_t tpcc_between(struct prng *prng, int64_t low, int64_t high);
/* Clause 2.1.6: NURand(a, low, high), with its constant `c`. */
int64_t tpcc_nurand(struct prng *prng, int64_t a, int64_t c, int64_t low, int64_t high);
/* A last name that each district has, drawn as a terminal draws it. */
void    tpcc_choose_name(struct prng *prng, const struct tpcc_size *size, char out[TPCC_NAME_SIZE]);
/* How many of a district's orders init leaves delivered. */
int64_t tpcc_delivered(const struct tpcc_size *size);

status tpcc_create(struct bench *b, PGconn *conn) MUST_CHECK;

/* ---- tpcc_procedures.c ---- */

/* Those of an earlier run are replaced. */
status tpcc_create_procedures(PGconn *conn) MUST_CHECK;

/* ---- tpcc_conditions.c ---- */

/* Report each consistency condition that does not hold by bench_violation(). Each condition is one
 * statement, so other clients may be at work meanwhile. */
status tpcc_check_conditions(struct bench *b, PGconn *conn, const struct tpcc_size *size)
    MUST_CHECK;

#endif
