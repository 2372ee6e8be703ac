/* lib/env/sim/sim.h: the deterministic simulator. It runs a whole cluster in one OS thread and in
 * virtual time, like FoundationDB's simulation.
 *
 * A simulated node has its own heap, clock, disk and fibers, and uses the same env.h, file.h and
 * net.h as a real one. Clients are nodes too. The same seed and program always produce the same
 * sequence of events (sim_trace_hash).
 *
 * The functions here are for the test that drives the simulation. Unless stated otherwise, call
 * them outside fibers, between two sim_run calls. */
#ifndef LINERA_ENV_SIM_SIM_H
#define LINERA_ENV_SIM_SIM_H

#include "base/buf.h"
#include "env/env.h"

struct sim;
struct sim_node;

/* Zero selects the default. */
struct sim_options {
    uint64_t latency_min_us;      /* one way over a link; default 50 */
    uint64_t latency_max_us;      /* default 500 */
    uint32_t loss_ppm;            /* segments that need a retransmission (+200 ms); default 0 */
    uint64_t link_bytes_per_s;    /* default 1e9 */
    uint64_t disk_latency_min_us; /* of a read or write; default 2 */
    uint64_t disk_latency_max_us; /* default 50 */
    uint64_t sync_latency_min_us; /* default 50 */
    uint64_t sync_latency_max_us; /* default 500 */
    uint64_t clock_skew_max_us;   /* of a node's wall clock; default 0 */
    uint32_t clock_drift_max_ppm; /* default 0 */
    uint32_t stall_ppm;           /* probability that a fiber stalls when it reads a clock */
    uint64_t stall_max_us;        /* longest such stall; default 1000 */
    bool     ordered;             /* run ready fibers in order of arrival instead of shuffled */
};

/* Create a simulation without nodes. `options` may be NULL. Never returns NULL. */
struct sim *sim_new(uint64_t seed, const struct sim_options *options);
/* Stops all nodes without unwinding their fibers. Accepts NULL. */
void        sim_free(struct sim *s);

/* Add a machine whose first fiber runs main_fn(env, arg). `name` is also its host name. The node
 * goes down when main_fn calls env_stop(), not when main_fn returns. `arg` belongs to the test and
 * survives crashes. */
struct sim_node *sim_add_node(struct sim *s, const char *name, env_fn *main_fn, void *arg);
/* The node's worker; NULL while it is down. */
struct env      *sim_node_env(const struct sim_node *n);
const char      *sim_node_name(const struct sim_node *n);
bool             sim_node_is_up(const struct sim_node *n);

/* ---- running ---- */

enum sim_result {
    SIM_TIME,     /* the time was reached */
    SIM_DONE,     /* the predicate became true */
    SIM_DEADLOCK, /* no fiber can ever run again; see sim_report() */
};

/* Virtual microseconds since the simulation began. */
uint64_t        sim_now_us(const struct sim *s);
/* Run for `us` of virtual time. */
enum sim_result sim_run_us(struct sim *s, uint64_t us);
/* Run until predicate(arg) is true or `us` have passed. The predicate is checked after every time
 * slice. */
enum sim_result sim_run_until(struct sim *s, bool (*predicate)(void *arg), void *arg, uint64_t us);
/* Call fn(arg) after `us`. It runs outside fibers, so it may inject faults. */
void     sim_after_us(struct sim *s, uint64_t us, void (*fn)(struct sim *s, void *arg), void *arg);
/* Append one line per fiber with what it is waiting for, for the output of a failing test. */
void     sim_report(const struct sim *s, struct buf *out);
/* Hash over every event so far. */
uint64_t sim_trace_hash(const struct sim *s);
uint64_t sim_seed(const struct sim *s);
/* The simulation's own random numbers, for the test's choices. */
uint64_t sim_rand64(struct sim *s);
uint64_t sim_rand_below(struct sim *s, uint64_t bound);

/* ---- faults of machines and clocks ---- */

enum sim_crash {
    SIM_KILL,       /* the process dies: the page cache survives, peers get a reset */
    SIM_POWER_LOSS, /* unsynced data and names survive partly and torn; peers get no reset */
};

/* Crash a node immediately, and free its heap without unwinding. May also be called from a fiber of
 * another node. Does nothing if the node is down. */
void     sim_crash(struct sim_node *n, enum sim_crash how);
/* Restart a node that is down: run main_fn again with a new heap and the existing disk. */
void     sim_restart(struct sim_node *n);
/* The node crashes in its `count`-th file operation from now, before it takes effect. 0: never. */
void     sim_crash_at_io(struct sim_node *n, uint64_t count, enum sim_crash how);
/* File operations of the node since it was added. */
uint64_t sim_io_count(const struct sim_node *n);
/* Suspend all fibers of the node for `us` while its clocks keep running, like SIGSTOP or a paused
 * VM. */
void     sim_pause(struct sim_node *n, uint64_t us);
/* Move the wall clock by this much. */
void     sim_clock_jump(struct sim_node *n, int64_t us);
/* How far the wall clock is ahead of the true time, jumps and drift included. */
int64_t  sim_clock_error_us(const struct sim_node *n);
/* Set the drift of both clocks. Below -1,000,000 ppm they would run backwards. */
void     sim_clock_drift(struct sim_node *n, int32_t ppm);

/* ---- faults of the network ---- */

/* Block or unblock traffic from `from` to `to`. Streams buffer their data and deliver it after the
 * link heals, unless the sender has timed out. */
void sim_link_cut(struct sim_node *from, struct sim_node *to, bool cut);
/* Cut both ways between the node and all others, or heal. */
void sim_isolate(struct sim_node *n, bool cut);
void sim_heal(struct sim *s);
/* Set the latency of one link. 0, 0 restores the default. */
void sim_link_latency(struct sim_node *from, struct sim_node *to, uint64_t min_us, uint64_t max_us);
void sim_link_bandwidth(struct sim_node *from, struct sim_node *to, uint64_t bytes_per_s);
/* The extra latency and loss of a link between regions. A lost segment is retransmitted after one
 * round trip, but at least 200 ms, and may be lost again. Streams over such a link have a window of
 * 4 MiB. */
struct sim_distance {
    uint64_t us, jitter_us;
    uint32_t loss_ppm;
};
void     sim_link_distance(struct sim_node *from, struct sim_node *to, struct sim_distance d);
/* Total bytes written to the link. */
uint64_t sim_link_bytes(const struct sim_node *from, const struct sim_node *to);
/* Reset every connection between two nodes. */
void     sim_reset_conns(struct sim_node *a, struct sim_node *b);

/* ---- faults of disks ---- */

/* The _at fields count operations from now: 1 is the next one, and 0 disables the fault. */
struct sim_disk_faults {
    uint64_t sync_eio_at;    /* this sync fails: its data stays in the cache, but not on disk */
    uint64_t read_eio_at;    /* this read fails */
    uint64_t write_eio_at;   /* this write fails */
    uint64_t write_lost_at;  /* this write succeeds but never reaches the disk, even if synced */
    uint64_t misdirect_at;   /* this write lands at another offset of the same file */
    uint64_t space_max;      /* disk capacity in bytes; 0: unlimited */
    uint64_t latency_factor; /* multiplies the latencies; 0 and 1: normal speed */
    uint64_t sync_delay_us;  /* added to each sync for which a fiber yields */
    bool     syncs_lie;      /* every sync succeeds but makes nothing durable */
};

void   sim_disk_set_faults(struct sim_node *n, const struct sim_disk_faults *faults);
/* Flip one bit of a file, both on disk and in the cache. UNDEFINED_FILE. INVALID_PARAMETER_VALUE:
 * the offset is past the end. */
status sim_disk_flip(struct sim_node *n, const char *path, uint64_t offset, int bit) MUST_CHECK;
/* The path and size of the file at `position`, or NULL after the last file. The order changes only
 * when the files do. Valid until the node runs again. */
const char  *sim_disk_file(const struct sim_node *n, size_t position, uint64_t *size);
/* Discard all files, as if the disk were replaced. The node must be down. */
void         sim_disk_wipe(struct sim_node *n);
/* Replace the files of `to` by a copy of those of `from`, like `cp -a`. `from` may be up; `to` must
 * be down. */
void         sim_disk_copy(struct sim_node *to, const struct sim_node *from);
/* Call fn with all data written to any file from now on, including unlinked files. NULL stops
 * this. */
typedef void sim_disk_watcher(void *ctx, slice data);
void         sim_disk_watch(struct sim_node *n, sim_disk_watcher *fn, void *ctx);
/* Bytes of blocks in use. */
uint64_t     sim_disk_used(const struct sim_node *n);

#endif
