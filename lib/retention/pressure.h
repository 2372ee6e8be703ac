/* lib/retention/pressure.h: discards history when this node's store runs low on disk space or
 * memory (docs/design/19-history.md, "Disk pressure"). Private to lib/retention.
 *
 * - pressure.c: how much space is missing; the fibers; reports
 * - pressure_survey.c: how much history each storage has in this store
 * - pressure_plan.c: which history to discard */
#ifndef LINERA_RETENTION_PRESSURE_H
#define LINERA_RETENTION_PRESSURE_H

#include "retention/history_internal.h"
#include "storage/history.h"

/* ---- pressure.c ---- */

/* Sets h->pressure, even after an error. */
status         pressure_start(struct history_node *h) MUST_CHECK;
/* Does nothing if it was not started. */
void MAY_YIELD pressure_stop(struct history_node *h);
/* Whether storage that is retired now must be cleared immediately. */
bool           pressure_is_out_of_space(const struct history_node *h);
/* Report that a transaction has cleared storage for that reason. */
void           pressure_note_not_kept(struct history_node *h, uint64_t storage_id, uint64_t size);
/* Whether gossip shows that another node is short of space, or soon will be. */
bool           pressure_is_elsewhere(const struct history_node *h);

/* ---- pressure_survey.c ---- */

/* A storage that is in use, or the catalog. */
struct holder {
    uint64_t                 storage_id;
    struct kv_span           span;
    hlc_ts                   threshold; /* by the rules, or as far as transactions allow */
    struct engine_span_bytes bytes;     /* `expired`: at that threshold */
};

struct dropped {
    struct history_retired retired;
    uint64_t               size;
};

/* A span whose compaction would free `gain` bytes now. */
struct waste {
    struct kv_span span;
    uint64_t       gain, size;
};

struct survey {
    struct holder  *holders, catalog;
    struct dropped *dropped;
    struct waste   *wastes;
    size_t          holder_count, dropped_count, waste_count;
    size_t          holder_capacity, dropped_capacity, waste_capacity;
    hlc_ts          limit;   /* kv_threshold_limit() */
    uint64_t        live;    /* bytes that a read of the present sees */
    uint64_t        history; /* all others */
    uint64_t        going;   /* of these: cleared, or below the GC thresholds */
};

/* *out is allocated in `a`. */
status MAY_YIELD survey_take(struct history_node *h, struct arena *a, struct survey *out)
    MUST_CHECK;

/* ---- pressure_plan.c ---- */

/* In bytes. */
struct need {
    uint64_t shortfall; /* history to discard, if that only shortens windows */
    uint64_t critical;  /* history to discard, even by breaking pins and clearing dropped tables */
    uint64_t rate;      /* per second: faster writers would outrun the cuts */
    uint64_t margin;    /* extra amount that a cut frees, so that cuts are rare */
    uint64_t catalog_max; /* history that the catalog may keep */
    bool     is_stuck;    /* no space to rewrite tables: only clears help */
};

struct cut {
    uint64_t storage_id;
    hlc_ts   bound;
};

/* Both lists are sorted largest first. */
struct plan {
    enum bound_kind         kind; /* of the cuts */
    struct cut             *cuts;
    struct history_retired *clears;
    size_t                  cut_count, clear_count;
    uint64_t                cleared_size;
};

/* *out is allocated in `a`. */
status MAY_YIELD pressure_plan(struct history_node *h, const struct survey *s,
                               const struct need *need, struct arena *a, struct plan *out)
    MUST_CHECK;

/* The same for the part of a survey that exceeds its quota (quota.h). Breaks no pin. */
status MAY_YIELD pressure_plan_excess(struct history_node *h, const struct survey *s,
                                      uint64_t excess, uint64_t margin, struct arena *a,
                                      struct plan *out) MUST_CHECK;
/* pressure.c: make such a plan, and carry it out. */
status MAY_YIELD pressure_cut_excess(struct history_node *h, const struct survey *s,
                                     uint64_t excess, uint64_t margin) MUST_CHECK;

/* The oldest intact pin of a replication slot above `limit`, or HLC_TS_MAX. */
hlc_ts pressure_slot_pin(const struct history_node *h, hlc_ts limit);
/* The same among the slots that are less than a minute behind. Such a pin
 * will soon move by itself, while breaking it costs its consumer a new copy of the database. */
hlc_ts pressure_spared_pin(const struct history_node *h);

enum { NEGLIGIBLE_SIZE = 1 << 20 }; /* this much history may always stay */

#endif
