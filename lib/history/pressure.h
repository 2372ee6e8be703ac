/* lib/history/pressure.h: history gives way when this node's store lacks room
 * (docs/design/19-history.md, "Pressure"). For lib/history only.
 *
 *     pressure.c          how much room is lacking; the fibers; reports
 *     pressure_survey.c   what holds the history of this store
 *     pressure_plan.c     what must go */
#ifndef LINERA_HISTORY_PRESSURE_H
#define LINERA_HISTORY_PRESSURE_H

#include "history/history_internal.h"
#include "storage/history.h"

/* ---- pressure.c ---- */

/* Sets h->pressure, also after an error. */
status         pressure_start(struct history_node *h) MUST_CHECK;
/* No error if it was not started. */
void MAY_YIELD pressure_stop(struct history_node *h);
/* Whether storage that is retired now must be cleared at once. */
bool           pressure_has_no_room(const struct history_node *h);
/* Report that a transaction does so. */
void           pressure_note_not_kept(struct history_node *h, uint64_t storage_id, uint64_t size);
/* Whether another node lacks room, or will soon, by its gossip. */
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

/* Keys of which a rewrite would free `gain` bytes now. */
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
    uint64_t        going;   /* of these: cleared, or below the thresholds */
};

/* *out lives in `a`. */
status MAY_YIELD survey_take(struct history_node *h, struct arena *a, struct survey *out)
    MUST_CHECK;

/* ---- pressure_plan.c ---- */

/* In bytes. */
struct need {
    uint64_t lack;        /* so much history must go, if only windows suffer */
    uint64_t dire;        /* so much must go, even if pins break and dropped tables are lost */
    uint64_t rate;        /* a second: faster writers would outrun the cuts */
    uint64_t margin;      /* a cut frees so much more, so that cuts are rare */
    uint64_t catalog_max; /* history that the catalog may keep */
    bool     is_stuck;    /* no room to rewrite tables: only clears help */
};

struct cut {
    uint64_t storage_id;
    hlc_ts   floor;
};

/* Both lists begin with the largest. */
struct plan {
    struct cut             *cuts;
    struct history_retired *clears;
    size_t                  cut_count, clear_count;
    uint64_t                cleared_size;
};

/* *out lives in `a`. */
status MAY_YIELD pressure_plan(struct history_node *h, const struct survey *s,
                               const struct need *need, struct arena *a, struct plan *out)
    MUST_CHECK;

#endif
