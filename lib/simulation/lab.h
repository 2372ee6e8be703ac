/* lib/simulation/lab.h: a simulated cluster that a test drives by hand, one statement at a time.
 *
 * Nodes are whole, and nothing breaks unless the test says so. Machines are numbered from 1, and
 * the regions take turns: with three regions, 1 and 4 are in region 0. Node ids may differ from
 * these numbers. A session's client is next to its node. Call everything outside fibers.
 *
 * Round trips are counted by the clock, so they need a topology with one round trip for all pairs
 * and without jitter: topology_even(3, 2, (struct topology_link){.round_trip_us = 100000}). */
#ifndef LINERA_SIMULATION_LAB_H
#define LINERA_SIMULATION_LAB_H

#include "env/sim.h"
#include "node/node.h"
#include "simulation/simulation.h"

struct lab;
struct lab_session;

/* Of the options, those for clients and faults are ignored. Returns when all nodes have joined and
 * all ranges have their replicas. `report` gets what is wrong; it and the topology are borrowed. */
struct lab *lab_open(const struct simulation_options *options, struct buf *report);
/* Free it with all sessions. False: something was wrong, such as two leases of one range. */
bool        lab_close(struct lab *l);

struct sim      *lab_sim(const struct lab *l);
struct sim_node *lab_machine(const struct lab *l, size_t number);
/* NULL: it is down, or starting. */
struct node     *lab_node(const struct lab *l, size_t number);
uint64_t         lab_node_id(const struct lab *l, size_t number);
void             lab_pass(struct lab *l, uint64_t us);
/* Run fn in a fiber of the node, until it returns. */
void             lab_run(struct lab *l, size_t number, env_fn *fn, void *arg);
/* Move all leases to that node, where it has a voter. False: some lease is still elsewhere. */
bool             lab_gather_leases(struct lab *l, size_t number);

/* ---- SQL ---- */

/* Texts are valid until the session's next statement. */
struct lab_answer {
    const char *sqlstate; /* "00000": no error; "08006": no connection, or no answer in a minute */
    const char *message;  /* of the error */
    const char *value;    /* the first of the first row; "": there is none */
    uint64_t    us;
    unsigned    round_trips; /* between regions, one after the other; other waits count too */
};

/* It connects with its first statement, and again after a connection was lost. */
struct lab_session      *lab_session(struct lab *l, size_t number);
struct lab_answer        lab_sql(struct lab_session *s, const char *sql);
/* The same in two halves, for statements that run at the same time. `sql` is borrowed until the
 * answer is there. NULL: the statement still runs, so let time pass. */
void                     lab_send(struct lab_session *s, const char *sql);
const struct lab_answer *lab_receive(const struct lab_session *s);

/* ---- faults, which last until lab_mend(); a region is named by its position in the topology ---- */

void lab_kill(struct lab *l, size_t number);
void lab_kill_region(struct lab *l, size_t region);
void lab_cut_region(struct lab *l, size_t region);
/* Its round trips to other regions take `us` more. */
void lab_slow_region(struct lab *l, size_t region, uint64_t us);
/* Machines start again within half a second. */
void lab_mend(struct lab *l);

/* Bytes that machines of one region have sent to those of another. */
uint64_t lab_bytes_sent(const struct lab *l, size_t from_region, size_t to_region);

#endif
