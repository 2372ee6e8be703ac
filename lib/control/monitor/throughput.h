/* lib/control/monitor/throughput.h: a one-day time series of this node's statement counts,
 * latencies, CPU, memory and connections, for the console.
 *
 * It is in memory only, so it works without a quorum and with a full disk. Time is divided into
 * *slots* of one step, counted from 1970, so the slots of all nodes line up. */
#ifndef LINERA_CONTROL_MONITOR_THROUGHPUT_H
#define LINERA_CONTROL_MONITOR_THROUGHPUT_H

#include "base/heap.h"

struct process_usage;
struct sql_counters;
struct throughput;

/* Two resolutions are kept: the fine one for ten minutes, the coarse one for a day. */
enum {
    THROUGHPUT_FINE_US = 2 * 1000 * 1000,
    THROUGHPUT_FINE_SLOTS = 300,
    THROUGHPUT_COARSE_US = 60 * 1000 * 1000,
    THROUGHPUT_COARSE_SLOTS = 24 * 60,
    THROUGHPUT_COPIES = 2, /* of other nodes' samples (throughput_copier.h) */
};

struct throughput_sample {
    uint64_t slot;
    /* Of the statements that have ended in the slot. The quantiles are 0 if there was none. */
    uint32_t statements, errors, p50_us, p99_us;
    /* The mean CPU time per second, and the highest readings. If `memory_kib` is 0, all three are
     * unknown: an older release took or copied the sample. */
    uint32_t cpu_us, memory_kib, connections;
    /* The highest readings of struct throughput_levels; 0: not known. */
    uint32_t disk_mib, sync_us, round_trip_us;
};

struct throughput_levels {
    uint64_t disk_size, sync_us, round_trip_us; /* `disk_size`: in use, by any files */
};

struct throughput *throughput_new(struct heap *heap);
void               throughput_free(struct throughput *t);

/* Whether a slot has ended. Check this several times in each fine step. */
bool throughput_is_due(const struct throughput *t, uint64_t wall_us);
/* Report the totals. Each slot that has ended gets its sample. */
void throughput_note(struct throughput *t, uint64_t wall_us, const struct sql_counters *totals,
                     const struct process_usage *process, struct throughput_levels levels);

/* Valid until the next throughput_note(). NULL: the node has no such step, or does not know that
 * slot. */
const struct throughput_sample *throughput_at(const struct throughput *t, uint64_t step_us,
                                              uint64_t slot);

/* Add a sample that another node has kept. It never replaces one of the same or a later slot. */
void throughput_fill(struct throughput *t, uint64_t step_us, const struct throughput_sample *s);

/* Returns copy number `at`, which `t` owns. If that held another node's samples, they are freed and
 * the copy starts empty. */
struct throughput       *throughput_keep_copy(struct throughput *t, size_t at, uint64_t node_id);
/* NULL: `t` keeps no copy for that node. */
const struct throughput *throughput_find_copy(const struct throughput *t, uint64_t node_id);

#endif
