/* lib/retention/history_internal.h: the state of the retention layer on one thread. Private to
 * lib/retention. */
#ifndef LINERA_RETENTION_HISTORY_INTERNAL_H
#define LINERA_RETENTION_HISTORY_INTERNAL_H

#include "base/log.h"
#include "env/worker.h"
#include "retention/history.pb-c.h"
#include "retention/rules.h"
#include "retention/service.h"
#include "kv/kv.h"
#include "txn/historical.h"

enum { HISTORY_TICK_US = 1000 * 1000 };
enum { HISTORY_REFRESHER, HISTORY_RETENTION_WORKER, HISTORY_FIBERS };

struct history_node {
    struct env              *env;
    struct history_options   o;
    struct kv               *kv;
    struct history_node     *primary; /* NULL on the store thread, which alone has `pressure` */
    struct rules            *rules;   /* may be replaced at any yield */
    hlc_ts                   read_ts; /* of the rules; 0: they were never read */
    _Atomic hlc_ts           broadcast_ts;    /* the last read_ts that was sent to the workers */
    hlc_ts                   expected_ts;     /* on a worker: that, as of its last round */
    struct kv_watch         *watch;           /* of the rules; NULL on a worker */
    uint64_t                 catalog_version; /* of history_follow() */
    struct env_mutex         refreshing;
    struct fiber            *fibers[HISTORY_FIBERS];
    struct env_cond          wakes[HISTORY_FIBERS];
    bool                     is_stopping;
    struct umap              readers;       /* id of a transaction -> struct reader *, see pins.c */
    unsigned                 reader_events; /* since the retention worker's last round */
    uint64_t                 sweep_us;      /* when to check retired storage again */
    _Atomic uint64_t         rewrites_checked_us; /* of the primary; see lost_rewrites.h */
    struct pressure         *pressure;
    struct log_limit         warnings;
    struct worker_subscriber subscriber; /* on a worker thread */
    /* On the store thread, for readers_collect(). */
    struct list              workers;
    struct buf               workers_reads;
    unsigned                 answers_due;
    struct env_cond          answered;
};

/* ---- history.c ---- */

hlc_ts           history_now(const struct history_node *h);
/* Bring the copy up to this node's clock. */
status MAY_YIELD history_read_rules(struct history_node *h) MUST_CHECK;

/* Run `fn` in its own transaction, and refresh the copy if it wrote anything. *commit_ts (may be
 * NULL) is 0 if it did not. */
typedef status MAY_YIELD history_work_fn(struct history_node *h, struct txn *t, const void *arg);
status MAY_YIELD history_transact(struct history_node *h, history_work_fn *fn, const void *arg,
                                  hlc_ts *commit_ts) MUST_CHECK;

/* ---- records.c ---- */

struct kv_span   records_of_rules(void);
/* Read the rules at *ts, which advances if a write is uncertain. On success *out belongs to the
 * caller. */
status MAY_YIELD records_read_rules(struct history_node *h, hlc_ts *ts, struct rules **out)
    MUST_CHECK;
status MAY_YIELD records_read_retired(struct history_node *h, struct arena *a,
                                      struct history_retired **out, size_t *count) MUST_CHECK;

/* HISTORY_CLUSTER_WINDOW removes the row. */
status MAY_YIELD records_put_window(struct txn *t, uint64_t storage_id, uint64_t window_us)
    MUST_CHECK;
/* Lock the cluster's window. *window_us is HISTORY_CLUSTER_WINDOW if history has not begun. */
status MAY_YIELD records_lock_cluster_window(struct txn *t, enum lock_strength strength,
                                             uint64_t *window_us) MUST_CHECK;

#define BOUND_FIXED UINT64_MAX /* as `lag_us`: the bound is `at_least`, whenever `t` commits */
struct new_bound {
    uint64_t        storage_id;
    enum bound_kind kind;
    hlc_ts          at_least;
    uint64_t        lag_us; /* before the commit */
};
/* A transaction can write one bound of each kind for each storage. */
status MAY_YIELD records_put_bound(struct txn *t, struct new_bound f) MUST_CHECK;
status MAY_YIELD records_remove_bound(struct txn *t, const struct history_bound *f) MUST_CHECK;

/* The pin inherits the validation of the version that it replaces, as far as that version covers
 * it. If `checked` is not 0, the caller has validated the version with that timestamp. */
status MAY_YIELD records_put_pin(struct txn *t, const struct history_pin *pin, hlc_ts checked)
    MUST_CHECK;
/* If `written` is not 0, remove only the version with that timestamp. */
status MAY_YIELD records_remove_pin(struct txn *t, const char *holder, hlc_ts written) MUST_CHECK;

status MAY_YIELD records_put_retired(struct txn *t, const struct history_retired *r) MUST_CHECK;
/* Sets r->ts to the row's commit timestamp, or HLC_TS_MAX if `t` wrote the row; if r->ts is given,
 * it must match. NO_DATA: there is no such row, or the lock was skipped. */
status MAY_YIELD records_lock_retired(struct txn *t, struct history_retired *r, enum lock_wait wait)
    MUST_CHECK;
status MAY_YIELD records_remove_retired(struct txn *t, const struct history_retired *r) MUST_CHECK;

/* ---- pins.c ---- */

/* Pin what this node's readers are about to lose, and remove the pins of those that have ended. */
status MAY_YIELD readers_keep(struct history_node *h) MUST_CHECK;
/* On the store thread: collect the readers of the workers that respond promptly, for
 * readers_oldest(). */
void MAY_YIELD   readers_collect(struct history_node *h);
/* The oldest timestamp at which a reader of this node still reads the storage; HLC_TS_MAX: none
 * does. */
hlc_ts           readers_oldest(const struct history_node *h, uint64_t storage_id);
void             readers_free(struct history_node *h);

/* ---- retired.c ---- */

/* Clear these, unless they were unretired. */
status MAY_YIELD retired_clear(struct history_node *h, const struct history_retired *all,
                               size_t count) MUST_CHECK;
/* Clear those whose window has passed. */
status MAY_YIELD retired_sweep(struct history_node *h) MUST_CHECK;
struct kv_span   retired_span(struct arena *a, const struct history_retired *r);

/* ---- retention_worker.c ---- */

/* One round of the retention worker. */
status MAY_YIELD retention_worker_run(struct history_node *h) MUST_CHECK;

#endif
