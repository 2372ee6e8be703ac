/* tests/common/lab.h: a simulated cluster that a test drives manually, one statement at a time.
 *
 * The nodes are complete, and no fault occurs unless the test injects it. Machines are numbered
 * from 1 and assigned to regions round-robin: with three regions, 1 and 4 are in region 0. Node ids
 * may differ from these numbers. A session's client is close to its node. Call everything outside
 * fibers.
 *
 * Round trips are counted from elapsed time. That needs a topology without jitter and with the same
 * round trip for all pairs: topology_even(3, 2, (struct topology_link){.round_trip_us =
 * 100000}). */
#ifndef LINERA_TESTS_COMMON_LAB_H
#define LINERA_TESTS_COMMON_LAB_H

#include "env/sim/sim.h"
#include "node/node.h"
#include "simulation/simulation.h"

struct lab;
struct lab_session;

/* The options for clients and faults are ignored. Returns when all nodes have joined and all ranges
 * are fully replicated. Failures are appended to `report`. The report and the topology are
 * borrowed. */
struct lab *lab_open(const struct simulation_options *options, struct buf *report);
/* Free the cluster and all sessions. Returns false if a check failed, such as two leases on one
 * range. */
bool        lab_close(struct lab *l);

struct sim      *lab_sim(const struct lab *l);
struct sim_node *lab_machine(const struct lab *l, size_t number);
/* NULL: it is down, or starting. */
struct node     *lab_node(const struct lab *l, size_t number);
uint64_t         lab_node_id(const struct lab *l, size_t number);
void             lab_pass(struct lab *l, uint64_t us);
/* Add a machine, whose node joins as time passes. Returns its number. */
size_t           lab_add_node(struct lab *l);
/* Check leases and terms only this often, because the cost grows with the number of replicas. */
void             lab_verify_every(struct lab *l, uint64_t us);
/* Run fn in a fiber of the node, until it returns. */
void             lab_run(struct lab *l, size_t number, env_fn *fn, void *arg);
/* Move to that node the leases of all ranges for which it has a voter. Returns false if some lease
 * is still elsewhere. */
bool             lab_gather_leases(struct lab *l, size_t number);

/* ---- SQL ---- */

/* Strings are valid until the session's next statement. */
struct lab_answer {
    const char
        *sqlstate;       /* "00000": no error; "08006": no connection, or no response in a minute */
    const char *message; /* of the error */
    const char *value;   /* first column of the first row, or "" */
    uint64_t    us;
    unsigned    round_trips; /* sequential cross-region round trips; other waits count too */
};

/* The session connects at its first statement, and again after losing its connection. */
struct lab_session      *lab_session(struct lab *l, size_t number);
struct lab_session      *lab_session_as(struct lab *l, size_t number, const char *user);
struct lab_answer        lab_sql(struct lab_session *s, const char *sql);
/* The same in two steps, for concurrent statements. `sql` is borrowed until the result arrives.
 * lab_receive() returns NULL while the statement is running; let time pass and retry. */
void                     lab_send(struct lab_session *s, const char *sql);
const struct lab_answer *lab_receive(const struct lab_session *s);

/* ---- faults, which last until lab_heal(); a region is named by its position in the topology
 * ---- */

void lab_kill(struct lab *l, size_t number);
void lab_kill_region(struct lab *l, size_t region);
void lab_cut_region(struct lab *l, size_t region);
/* Add `us` to the region's round trips to other regions. */
void lab_slow_region(struct lab *l, size_t region, uint64_t us);
/* Heal all faults. Machines restart within half a second. */
void lab_heal(struct lab *l);

/* Bytes that machines of one region have sent to those of another. */
uint64_t lab_bytes_sent(const struct lab *l, size_t from_region, size_t to_region);

#endif
