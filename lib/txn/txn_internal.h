/* lib/txn/txn_internal.h: the state of transactions and cursors, private to this directory.
 *
 * A lock stage is a counter that numbers the phases of a transaction. Each lock records the stage
 * in which it was taken, so that a rollback to a savepoint can release the later ones. */
#ifndef LINERA_TXN_TXN_INTERNAL_H
#define LINERA_TXN_TXN_INTERNAL_H

#include "base/list.h"
#include "env/worker.h"
#include "kv/batch.h"
#include "kv/kv.h"
#include "txn/authors.h"
#include "txn/buffer.h"
#include "txn/contention/statistics.h"
#include "txn/nest.h"
#include "txn/readset.h"
#include "txn/txn.h"
#include "txn/usage.h"

/* What a worker reports to the store thread about its transactions. HLC_TS_MAX: none. */
struct txn_report {
    hlc_ts           oldest_read, lowest_commit;
    struct txn_stats stats;
};

struct txn_system {
    struct env              *env;
    struct hlc              *clock;
    struct kv               *kv;
    struct list              active; /* struct txn.link, in order of begin */
    struct list              pool;   /* ended transactions, kept with their arenas */
    size_t                   pool_count;
    struct list              cursors; /* closed cursors, kept likewise */
    size_t                   cursor_count;
    uint64_t                 id_base;
    _Atomic uint64_t         id_last;     /* txn_system_next_id(); all workers use the primary's */
    _Atomic uint64_t         xid_tick;    /* txn_system_next_xid(); likewise */
    hlc_ts                   floor_ts;    /* txn_all_commit_after() */
    bool                     uncertainty; /* other nodes, with their own clocks, write here */
    size_t                   buffer_size; /* for a transaction's writes in memory; 0: no limit */
    _Atomic uint64_t         write_rate;  /* pace.c; 0: no limit */
    uint64_t                 paced_us;
    struct txn_stats         stats;
    struct contention        contention;
    struct contention_store *contention_store; /* only in the primary; may be NULL */
    struct authors          *authors;          /* NULL before the first write */
    struct bulk             *bulk;             /* NULL: this is the only node */
    struct history_node     *history;          /* historical.h */
    struct zones            *zones;
    /* workers.c */
    struct txn_system       *primary; /* the store thread's instance; NULL in that one */
    struct list              workers; /* only in the primary */
    struct worker_subscriber follower;
    hlc_ts                   reported_read;
    uint64_t                 reported_begun;
    struct env_cond          has_begun;
    struct txn_report        heard; /* only the store thread accesses it */
};

/* ---- workers.c ---- */
/* On the store thread: sum the last reports of all workers and its own counters; and pass a
 * contention update to the workers. */
struct txn_report workers_sum(const struct txn_system *s);
void              workers_pass_contention(struct txn_system *s, slice update);
/* On any thread: send its contention update to all other threads and nodes, and store it. */
void              workers_share_contention(struct txn_system *s, slice update);
/* txn.c: as kv_lowest_commit_fn, for the transactions of `s` alone. HLC_TS_MAX: there is none. */
hlc_ts            txn_lowest_commit(const struct txn_system *s);

/*           state         may end by commit */
#define TXN_STATES(X)                                                                              \
    X(ACTIVE, true)                                                                                \
    X(DOOMED, false) /* lost a conflict or a deadlock: it must roll back */                        \
    X(COMMITTING, false)                                                                           \
    X(ENDED, false)

enum txn_state {
#define X(name, commit) TXN_##name,
    TXN_STATES(X)
#undef X
};

struct savepoint {
    struct savepoint    *outer;
    txn_savepoint_id     id; /* the lock stage that it begins */
    uint32_t             seq;
    struct buffer_mark   mark;
    struct private_span *privates;
    bool                 has_shared_writes;
    bool shows_undone; /* the client may rely on results undone by it or an outer savepoint */
};

static inline bool savepoint_shows_undone(const struct savepoint *s)
{
    return s != NULL && s->shows_undone;
}

struct hook {
    struct hook *earlier, *later;
    txn_hook_fn *fn;
    void        *arg;
};

struct private_span {
    struct private_span *next;
    slice                start, end;
    bool                 is_empty, is_fresh; /* fresh.h */
};

enum { TXN_GUARDS_MAX = 32 };

struct seq_span {
    uint32_t first, end;
};

struct txn {
    struct list        link;
    struct txn_system *system;
    uint64_t           xid;
    enum txn_state     state;
    enum txn_certainty certainty;
    status lock_loss; /* owned; repeated, because some lookups cannot propagate an error */
    enum txn_isolation isolation;
    bool               read_only, is_brief;
    bool               as_of;            /* historical: the read timestamp is fixed */
    bool               is_ignored_by_gc; /* historical.h */
    bool               has_read;         /* anything was read, at any timestamp */
    bool               snapshot_used;    /* something was read at read_ts */
    bool               snapshot_shared;
    bool               wrote_in_step;
    bool               must_confirm; /* the running statement has not confirmed the locks yet */
    uint64_t           id;
    uint64_t           lock_timeout_us;
    hlc_ts             read_ts;  /* 0: none taken yet */
    hlc_ts             limit_ts; /* top of the uncertainty interval; at least read_ts */
    hlc_ts floor_ts;     /* lower bound of the commit timestamp: above overwritten versions */
    hlc_ts refreshed_ts; /* in txn_lock_and_fetch(): `reads` are unchanged up to here; 0: unknown */
    hlc_ts commit_ts;    /* 0 until committed */
    uint64_t             delay_ns;     /* txn_delay_commit() */
    uint32_t             seq;          /* of the running statement, from 1 */
    uint32_t             undone_stage; /* the lock stage that began when locks were last released */
    struct savepoint    *savepoint;    /* innermost */
    struct savepoint    *released;     /* the last released one, kept for reuse; or NULL */
    struct kv_txn        kv;
    struct arena        *arena; /* buffer, savepoints, hooks */
    struct mem_account  *account;
    size_t               charged;
    size_t               kept_by_caller; /* txn_charge_for() */
    struct buffer        buffer;
    struct spilled      *spilled;      /* the writes that were spilled to disk; or NULL */
    bool                 cannot_spill; /* the store does not support spilling */
    struct readset       reads;
    struct readset      *recorded; /* txn_record_reads(); or NULL */
    struct private_span *privates;
    struct list          cursors; /* open ones */
    struct txn_cursor   *view;    /* of txn_use_view(); or NULL */
    struct hook         *hook_first, *hook_last;
    bool                 keeps_locks; /* for its hooks */
    txn_last_step_fn    *last_step;
    void                *last_step_arg;
    struct engine_batch  batch;
    /* batch.h */
    bool                 can_batch;
    struct batches      *batches;     /* NULL until the first remote request */
    uint32_t             defer_depth; /* of txn_defer_begin() */
    uint32_t             steps;       /* calls of txn_step() */
    uint32_t             asked_stage; /* the lock stage of the last lock request */
    uint32_t followed_in; /* row_move.c: `steps` + 1 when a statement last followed a move */
    /* nest.c */
    struct txn_nesting   nesting;
    struct seq_span     *nested; /* sequence numbers of nested writes, ascending; in `arena` */
    size_t               nested_count, nested_capacity;
    uint32_t             nested_stage; /* the lock stage when nested statements last began */
    /* exempt.c */
    struct readset       loose_reads;     /* empty unless a cursor keeps them */
    struct readset      *discarded_reads; /* txn_begin_unvalidated(); or NULL */
    size_t               loose_cursor_count;
    bool                 is_loose;
    bool                 has_shared_writes;
    bool                 was_writer; /* txn_suspend_writes() */
    struct private_span *unshared;
    /* adaptive.c */
    struct txn_trace    *trace;  /* NULL: not traced */
    uint32_t             target; /* the table that the running statement writes; 0: none */
    bool                 guards_disabled;
    bool                 must_guard_insert; /* reads of `target` take the guard of the table */
    size_t               guard_count;
    uint64_t            *guards; /* hashes of their keys, in `arena` */

    /* authors.c */
    txn_author_fn *author; /* NULL: statements are not recorded */
    void          *author_ctx;
    uint64_t       record;      /* the number of its last record of writes; 0: none */
    uint32_t       record_step; /* `steps` at that time */
    struct key_change
        *newer; /* the last locked key with a version above the snapshot; in `arena` */

    struct pinned_storage *pinned; /* pinned.c; in `arena` */

    struct txn_usage usage;
    txn_put_fn      *on_put;
    void            *on_put_ctx;
};

/* Whether some of the keys are pinned to a region, and others are not pinned to that one. */
bool txn_spans_regions(const struct txn *t, const struct latch *writes);
/* A conservative version for the buffer: no false negatives, but some false positives. */
bool txn_may_span_regions(const struct txn *t);

struct txn_cursor {
    struct list           link;
    struct txn           *txn;
    struct arena         *bounds; /* start and end */
    struct arena         *rows;   /* the current batch */
    slice                 start, end;
    bool                  reverse, untracked, is_current;
    struct txn_scan_time *scan_time; /* as in txn_scan */
    enum lock_strength    lock;
    enum lock_wait        wait;
    uint32_t              seq; /* sees writes of earlier statements */
    hlc_ts          ts;    /* READ COMMITTED: its own snapshot; else 0, to use the transaction's */
    hlc_ts          limit; /* the uncertainty limit of `ts` */
    size_t          batch_rows;
    struct kv_fetch rows_wanted; /* with the first batch; an empty prefix: none */
    size_t          block_rows;  /* rows that the next batch may return in block slices */
    bool            keeps_batch; /* txn_cursor_next_block_slice() must not fetch */
    struct kv_scan  scan;
    struct chunk_chooser *chooser;
    struct engine_pins   *pins;    /* of that batch */
    size_t                at;      /* next row of the batch */
    struct kv_scan        fetched; /* from a remote store: more rows than `scan` has */
    size_t                shown;   /* rows of `fetched` already moved to `scan` */
    hlc_ts                fetched_ts;
    bool                  done;        /* this is the last batch */
    struct buf            from;        /* where the next batch begins (forward) or ends (reverse) */
    struct keymap_node   *own;         /* next own write */
    struct spill_scan    *spill;       /* spilled writes; NULL: none, or `spill_waits` */
    bool                  spill_waits; /* `spill` must be opened at `spill_from` */
    struct buf            spill_from;  /* its first key, or in reverse its exclusive end */
    bool                  spill_given; /* its row was returned, and is valid until the next call */
    struct buf            given;     /* a copy of the last returned row, if the buffer may spill */
    struct buf            read_upto; /* locking scans: how far the read set extends */
    bool                  row_changed, gave_own; /* of the row returned last */
    size_t                charged; /* to the transaction's account, by txn_keep_view() */
    /* For a view at READ COMMITTED: once its read set is discarded, its snapshot cannot advance. */
    bool                  has_read, is_fixed;
    struct buf            observed;          /* kv_save_observed() */
    bool                  keeps_loose_reads; /* txn_open_loose() */
};

/* The timestamp at which the cursor reads. */
static inline hlc_ts cursor_ts(const struct txn_cursor *c)
{
    return c->ts != 0 ? c->ts : c->txn->read_ts;
}

/* Reads see the writes of statements before this one. */
static inline uint32_t txn_read_seq(const struct txn *t)
{
    return UNLIKELY(t->view != NULL) ? t->view->seq : t->seq;
}

/* Whether the running statement, or one nested in it, wrote with sequence number `seq`. */
static inline bool txn_is_own_command(const struct txn *t, uint32_t seq)
{
    return seq == t->seq || (UNLIKELY(t->nesting.first_seq != 0) && seq >= t->nesting.first_seq);
}

/* nest.c: whether a nested statement did. */
bool nest_has_written(const struct txn *t, uint32_t seq);
/* nest.c: end the command, and close the view that was kept for it. */
void nest_end_command(struct txn *t);

/* The read set for non-locking reads. */
static inline struct readset *txn_plain_reads(struct txn *t)
{
    if (LIKELY(!t->is_loose))
        return &t->reads;
    return t->discarded_reads != NULL  ? t->discarded_reads
           : t->loose_cursor_count > 0 ? &t->loose_reads
                                       : &t->reads;
}

/* ---- adaptive.c ---- */
/* For kv_on_hint(): receives what txn_system_note_conflict() sent from another node. */
void             txn_system_receive_contention(void *system, slice update);
/* If `must_guard_insert`, call before a statement's first insert, with the row's key: waits for the
 * reader that holds the table's guard. SERIALIZATION: the wait would deadlock. */
status MAY_YIELD txn_guard_insert(struct txn *t, slice key) MUST_CHECK;

/* ---- contention/store.c ---- */
/* On the store thread: store the decisions in an update that a thread of this node has made. */
void           contention_store_add(struct txn_system *s, slice update);
void MAY_YIELD contention_store_stop(struct txn_system *s);

/* ---- authors.c ---- */
/* The running statement writes the key; or has got its lock after a wait. */
void authors_note_write(struct txn *t, slice key);
void authors_note_wait(const struct txn *t, slice key);
void authors_note_commit(const struct txn *t);
/* For txn_locked_row_conflict(). */
void authors_note_newer(struct txn *t, const struct kv_lock *l);

/* ---- exempt.c ---- */
/* Check that a write to [start, end), or to the key `start` if `end` is empty, is allowed. Fails
 * with READ_ONLY_TRANSACTION. */
status txn_admit_write(struct txn *t, slice start, slice end) MUST_CHECK;

/* ---- txn_check.c ---- */
/* Assert the invariants of README.md: before each commit and rollback in tests and in
 * simulation. */
void txn_check_invariants(const struct txn *t);

/* ---- txn.c ---- */
/* OK if the transaction is ACTIVE; else the error for its next statement. */
status           txn_check(const struct txn *t) MUST_CHECK;
/* txn_check() before a read, lock or write. The first call in a statement confirms the locks. */
status MAY_YIELD txn_enter(struct txn *t) MUST_CHECK;
/* Call after a read that found nothing. txn_delete_range() leaves no versions, so the result is
 * valid only if the transaction still holds the lock that excludes such deletions. */
status MAY_YIELD txn_confirm_absence(struct txn *t) MUST_CHECK;
/* Read at `ts` from now on, with a full uncertainty interval above it. */
void             txn_begin_snapshot(struct txn *t, hlc_ts ts);
/* Take the read timestamp if there is none: `ts`, or now when that is 0. */
status MAY_YIELD txn_ensure_read_ts(struct txn *t, hlc_ts ts) MUST_CHECK;
/* READ COMMITTED: the next read takes a new snapshot. */
void             txn_forget_snapshot(struct txn *t);
/* Return `st`. A lost conflict or deadlock dooms the transaction. Without a savepoint that releases
 * its locks immediately, so others need not wait for the client's ROLLBACK. */
status           txn_fail(struct txn *t, status st) MUST_CHECK;
status           txn_charge(struct txn *t) MUST_CHECK;
bool             txn_is_private(const struct txn *t, slice key);

/* ---- read.c ---- */
/* Refresh the reads and advance the read timestamp to `ts` (0: now). SERIALIZATION: a read has
 * changed. */
status MAY_YIELD txn_advance(struct txn *t, hlc_ts ts) MUST_CHECK;
/* The same, to now, but a changed read is not an error: the snapshot stays. A historical snapshot,
 * or one not taken yet, also stays. Open cursors advance too. The uncertainty interval is not
 * renewed. */
status MAY_YIELD txn_advance_if_unchanged(struct txn *t, bool *has_changed) MUST_CHECK;
/* txn_fail() with txn_concurrent_update(), because `key` was written at `ts`. */
status           txn_lose_to_write(struct txn *t, slice key, hlc_ts ts, bool deleted) MUST_CHECK;
/* Whether reads must be recorded for a refresh. */
bool             txn_tracks_reads(const struct txn *t);
void             txn_note_point(struct txn *t, struct readset *reads, slice key);

/* Release the locks from `stage` on, for a rollback to a savepoint. */
void MAY_YIELD txn_undo_locks(struct txn *t, uint32_t stage);

/* ---- prefetch.c ---- */
void batches_free(struct txn *t);

/* ---- write.c ---- */
struct txn_lock_request {
    slice              key;
    uint64_t           hash;
    enum lock_strength strength;
    enum lock_wait     wait;
    bool           read; /* also read the newest version, for validation and the commit timestamp */
    struct arena  *arena;                     /* for its value; NULL: not needed */
    bool           note;                      /* txn_note_locked() may follow */
    bool           was_seen;                  /* see txn_get_row_for() */
    bool           takes_newer;               /* see txn_lock_key() */
    bool           only_here, asks_deletions; /* as in struct kv_lock */
    bool           keeps_floor;               /* the commit need not be above the newest version */
    bool           may_advance; /* a newer version advances the snapshot: set txn.refreshed_ts */
    enum lock_keep keep;        /* see txn_get_for_if() */
};
/* Take the lock; out->granted is false when it was skipped. */
status MAY_YIELD txn_take_lock(struct txn *t, const struct txn_lock_request *q, struct kv_lock *out)
    MUST_CHECK;

/* Whether the read that came with the lock found a value. */
static inline bool txn_lock_found(const struct kv_lock *l)
{
    return l->newest.found && !l->newest.tombstone;
}

/* Record the read that came with the lock as a read at the transaction's timestamp. */
status MAY_YIELD txn_note_locked(struct txn *t, const struct kv_lock *l) MUST_CHECK;

/* Cache in the key's node that its lock is held, so that the next write needs no request. */
void txn_node_note(const struct txn *t, struct keymap_node *n, enum lock_strength strength,
                   bool any_version);

/* ---- read.c: locking reads ---- */
/* The implementation of txn_get_for(). *l is the store's response if the row has `changed`. */
status MAY_YIELD txn_lock_and_fetch(struct txn *t, struct txn_lock_request *q, struct kv_lock *l,
                                    struct txn_row *out) MUST_CHECK;
/* For a locked key with a version above the snapshot. SERIALIZATION if the snapshot has a value
 * there. */
status MAY_YIELD txn_require_unseen(struct txn *t, const struct kv_lock *l) MUST_CHECK;

/* ---- row_move.c ---- */
/* Whether the locked key has belonged to the same row from `since` up to its newest version. */
status MAY_YIELD txn_is_same_row(struct txn *t, const struct kv_lock *l, hlc_ts since, bool *out)
    MUST_CHECK;

/* ---- spill.c: write sets that are larger than memory ---- */

/* Call before each write, while no pointer into the buffer is held: it may empty the buffer. */
status MAY_YIELD               txn_spill_if_large(struct txn *t) MUST_CHECK;
static inline status MAY_YIELD txn_spill_if_needed(struct txn *t)
{
    return LIKELY(t->buffer.bulk == NULL) ? STATUS_OK : txn_spill_if_large(t);
}

/* The transaction's own write of a key, in statements before `seq`. */
struct own_write {
    bool     is_one; /* false: there is none, so the stored value applies */
    bool     tombstone;
    uint32_t seq;
    slice    value; /* in the buffer, or a copy in the caller's arena */
};
/* As txn_find_own(), for a key that has nothing in the buffer. */
status MAY_YIELD txn_find_spilled(struct txn *t, slice key, uint32_t seq, struct arena *a,
                                  struct own_write *out) MUST_CHECK;
status MAY_YIELD txn_find_own(struct txn *t, slice key, uint32_t seq, struct arena *a,
                              struct own_write *out) MUST_CHECK;

/* Whether txn_lock_seen_span() has locked the key, and found no version above the snapshot. */
bool               spill_has_claimed(const struct txn *t, slice key);
static inline bool txn_has_claimed(const struct txn *t, slice key)
{
    return UNLIKELY(t->spilled != NULL) && spill_has_claimed(t, key);
}

/* A scan of the spilled writes that statement `seq` sees, including tombstones. `from` is the first
 * key of a forward scan, or the exclusive end of a reverse scan (empty: unbounded). */
struct spill_scan {
    struct txn                    *txn;
    struct engine_runs_iter       *it;
    bool                           reverse;
    uint32_t                       seq;
    const struct engine_run_entry *at; /* forward: the next entry */
    bool                           valid, tombstone;
    slice                          key, value; /* in `row` */
    struct buf                     row;
};
status MAY_YIELD spill_scan_open(struct txn *t, slice start, slice end, bool reverse, uint32_t seq,
                                 slice from, struct spill_scan **out) MUST_CHECK;
status MAY_YIELD spill_scan_next(struct spill_scan *s) MUST_CHECK;
void             spill_scan_close(struct spill_scan *s); /* Accepts NULL. */

/* Return `st`. If it is OUT_OF_MEMORY because large writes could not spill, add that
 * explanation. */
status           spill_explain(const struct txn *t, status st) MUST_CHECK;
/* Undo the writes of the statements from `seq` on. */
void             spill_undo(struct txn *t, uint32_t seq);
void             spill_free(struct txn *t);
/* As kv_commit(), for the buffer and the runs. */
status MAY_YIELD spill_commit(struct txn *t, struct kv_commit *c) MUST_CHECK;
/* Runs written so far. */
uint32_t         spill_run(const struct txn *t);

/* ---- cursor.c ---- */
/* The buffer is about to be emptied: save the cursor's position among the own writes. */
void txn_cursor_leave_buffer(struct txn_cursor *c);
void txn_cursor_free(struct txn_cursor *c);

#endif
