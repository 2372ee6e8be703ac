/* src/linera-chaos/fault.h: what can be done to a cluster, and undone.
 *
 * Processes are killed and frozen by signals; the network, the clock and the disk fail inside of
 * the nodes, by their own fault endpoint (docs/openapi.yaml), so that no privileges are needed and
 * the fault is where the node looks. */
#ifndef LINERA_CHAOS_FAULT_H
#define LINERA_CHAOS_FAULT_H

#include "base/buf.h"
#include "base/prng.h"
#include "cluster.h"

/*   kind          name            by which means */
#define FAULT_KINDS(X)                                                                             \
    X(KILL, "kill", FAULT_BY_SIGNAL)                                                               \
    X(PAUSE, "pause", FAULT_BY_SIGNAL)                                                             \
    X(PARTITION, "partition", FAULT_BY_NODE)                                                       \
    X(ISOLATE, "isolate", FAULT_BY_NODE)                                                           \
    X(DELAY, "delay", FAULT_BY_NODE)                                                               \
    X(LOSS, "loss", FAULT_BY_NODE)                                                                 \
    X(CLOCK_SKEW, "clock-skew", FAULT_BY_NODE)                                                     \
    X(DISK_SLOW, "disk-slow", FAULT_BY_NODE)                                                       \
    X(DISK_FULL, "disk-full", FAULT_BY_NODE)                                                       \
    X(DISK_ERROR, "disk-error", FAULT_BY_NODE)                                                     \
    X(CORRUPT_SST, "corrupt-sst", FAULT_BY_FILE)

enum fault_means { FAULT_BY_SIGNAL, FAULT_BY_NODE, FAULT_BY_FILE };

enum fault_kind {
#define X(kind, name, means) FAULT_##kind,
    FAULT_KINDS(X)
#undef X
        FAULT_KIND_COUNT
};

/* Sets of nodes are masks of their positions in the cluster. */
struct fault {
    enum fault_kind kind;
    uint64_t        victims;                 /* all kinds but partition */
    uint64_t        deaf[CLUSTER_NODES_MAX]; /* partition, isolate: whom each node does not hear */
    uint64_t        spared;                  /* delay, loss: messages among these are not hit */
    int64_t         ms;                      /* delay, clock-skew (below 0: back), disk-slow */
    uint64_t        jitter_ms, percent;      /* delay; loss */
    uint64_t        for_us; /* the nodes end it themselves after a little longer; 0: never */
};

/* Shapes of partitions. Each leaves, where the number of nodes allows it, a majority that hears
 * each other; who is where is drawn by lot. */
#define FAULT_SHAPES "halves|majority|ring|bridge|one-way|leader"

const char      *fault_name(enum fault_kind kind);
bool             fault_parse_kind(const char *name, enum fault_kind *out);
enum fault_means fault_means(enum fault_kind kind);

/* "1|2,3", one of the shapes, or a region. INVALID_PARAMETER_VALUE says what would be right. */
status   fault_parse_partition(const struct cluster *c, const char *text, struct prng *dice,
                               struct fault *out) MUST_CHECK;
/* "2", "1,3", "all", "random", "leader" or a region as a mask. */
status   fault_parse_victims(const struct cluster *c, const char *text, struct prng *dice,
                             uint64_t *out) MUST_CHECK;
/* The nodes of the region "NAME" or "region=NAME"; 0: there is none. */
uint64_t fault_region(const struct cluster *c, const char *text);
/* Cut `victims` off from all others, both ways. */
void     fault_isolate(const struct cluster *c, uint64_t victims, struct fault *f);

status fault_inject(struct cluster *c, const struct fault *f, struct prng *dice) MUST_CHECK;
/* Undo it. As nodes heal all at once, this ends the other faults of its nodes as well. What a
 * flipped byte has done stays. */
status fault_heal(struct cluster *c, const struct fault *f) MUST_CHECK;
/* Every node runs, unfrozen and without faults. Tries for 30 s while nodes do not answer. */
status fault_heal_all(struct cluster *c) MUST_CHECK;

/* "partition 1 | 2 3", and the same as a JSON object for histories. */
void fault_describe(struct buf *out, const struct cluster *c, const struct fault *f);
void fault_put_json(struct buf *out, const struct cluster *c, const struct fault *f);

#endif
