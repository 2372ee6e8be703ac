/* lib/history/history_internal.h: for lib/history only. */
#ifndef LINERA_HISTORY_HISTORY_INTERNAL_H
#define LINERA_HISTORY_HISTORY_INTERNAL_H

#include "base/log.h"
#include "env/worker.h"
#include "history/history.pb-c.h"
#include "history/rules.h"
#include "history/service.h"
#include "kv/kv.h"
#include "txn/past.h"

enum { HISTORY_TICK_US = 1000 * 1000 };
enum { HISTORY_REFRESHER, HISTORY_KEEPER, HISTORY_FIBERS };

struct history_node {
    struct env            *env;
    struct history_options o;
    struct kv             *kv;
    struct history_node   *home;            /* NULL: it is the home's, which alone has `pressure` */
    struct rules          *rules;           /* replaced during yields */
    hlc_ts                 read_ts;         /* of the rules; 0: they were never read */
    uint64_t               catalog_version; /* of history_follow() */
    struct env_mutex       refreshing;
    struct fiber          *fibers[HISTORY_FIBERS];
    struct env_cond        wakes[HISTORY_FIBERS];
    bool                   is_stopping;
    struct umap            readers;       /* id of a transaction -> struct reader *, see pins.c */
    unsigned               reader_events; /* since the keeper's last round */
    uint64_t               sweep_us;      /* when to look at retired storage again */
    struct pressure       *pressure;
    struct log_limit       warnings;
    struct follower        follower; /* of a worker's */
    /* Of the home's, for readers_collect(). */
    struct list            workers;
    struct buf             workers_reads;
    unsigned               answers_due;
    struct env_cond        answered;
};

/* ---- history.c ---- */

/* NULL in tests of lower layers, and while the gate is closed. */
struct history_node *history_of(const struct txn_system *s);
hlc_ts               history_now(const struct history_node *h);
/* Make the copy as new as this node's clock. */
status MAY_YIELD     history_read_rules(struct history_node *h) MUST_CHECK;

/* Run `fn` in a transaction of its own, and refresh the copy if it has written. *commit_ts (may be
 * NULL) is 0 if it has not. */
typedef status MAY_YIELD history_work_fn(struct history_node *h, struct txn *t, const void *arg);
status MAY_YIELD history_transact(struct history_node *h, history_work_fn *fn, const void *arg,
                                  hlc_ts *commit_ts) MUST_CHECK;

/* ---- records.c ---- */

struct kv_span   records_of_rules(void);
/* The rules at *ts, which moves up if a write is uncertain. On success *out belongs to the caller. */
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

#define FLOOR_FIXED UINT64_MAX /* as `lag_us`: the floor is `at_least`, whenever `t` commits */
struct new_floor {
    uint64_t        storage_id;
    enum floor_kind kind;
    hlc_ts          at_least;
    uint64_t        lag_us; /* behind the commit */
};
/* A transaction has one floor of a kind for each storage. */
status MAY_YIELD records_put_floor(struct txn *t, struct new_floor f) MUST_CHECK;
status MAY_YIELD records_remove_floor(struct txn *t, const struct floor *f) MUST_CHECK;

/* The pin inherits the proof of the version that it replaces, as far as that covers it. `checked` not
 * 0: the caller has proved the version of that time. */
status MAY_YIELD records_put_pin(struct txn *t, const struct history_pin *pin, hlc_ts checked)
    MUST_CHECK;
/* `written` not 0: only if that is the version. */
status MAY_YIELD records_remove_pin(struct txn *t, const char *holder, hlc_ts written) MUST_CHECK;

status MAY_YIELD records_put_retired(struct txn *t, const struct history_retired *r) MUST_CHECK;
/* r->ts becomes its commit, or HLC_TS_MAX if `t` has written it; if it is
 * given, it must be that. NO_DATA: there is no such row, or the lock was skipped. */
status MAY_YIELD records_lock_retired(struct txn *t, struct history_retired *r, enum lock_wait wait)
    MUST_CHECK;
status MAY_YIELD records_remove_retired(struct txn *t, const struct history_retired *r) MUST_CHECK;

/* ---- pins.c ---- */

/* Pin what this node's readers are about to lose, and remove the pins of those that have ended. */
status MAY_YIELD readers_keep(struct history_node *h) MUST_CHECK;
/* At the home: let readers_oldest() know the readers of the workers that answer soon. */
void MAY_YIELD   readers_collect(struct history_node *h);
/* The oldest time at which a reader of this node still reads the storage; HLC_TS_MAX: none does. */
hlc_ts           readers_oldest(const struct history_node *h, uint64_t storage_id);
void             readers_free(struct history_node *h);

/* ---- retired.c ---- */

/* Clear these, unless they were taken back. */
status MAY_YIELD retired_clear(struct history_node *h, const struct history_retired *all,
                               size_t count) MUST_CHECK;
/* Clear those whose window has passed. */
status MAY_YIELD retired_sweep(struct history_node *h) MUST_CHECK;
struct kv_span   retired_span(struct arena *a, const struct history_retired *r);

/* ---- keeper.c ---- */

/* One round of the node's duties. */
status MAY_YIELD keeper_run(struct history_node *h) MUST_CHECK;

#endif
