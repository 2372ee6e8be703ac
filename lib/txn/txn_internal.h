/* lib/txn/txn_internal.h: what the files of this folder share. */
#ifndef LINERA_TXN_TXN_INTERNAL_H
#define LINERA_TXN_TXN_INTERNAL_H

#include "base/list.h"
#include "env/worker.h"
#include "kv/kv.h"
#include "txn/buffer.h"
#include "txn/lessons.h"
#include "txn/nest.h"
#include "txn/readset.h"
#include "txn/txn.h"
#include "txn/usage.h"

/* What the home knows of the transactions of a worker. HLC_TS_MAX: there is no such time. */
struct txn_report {
    hlc_ts           oldest_read, lowest_commit;
    struct txn_stats stats;
};

struct txn_system {
    struct env          *env;
    struct hlc          *clock;
    struct kv           *kv;
    struct list          active; /* struct txn.link, in order of begin */
    struct list          pool;   /* ended transactions, kept with their arenas */
    size_t               pool_count;
    struct list          cursors; /* closed cursors, kept likewise */
    size_t               cursor_count;
    uint64_t             id_base;
    _Atomic uint64_t     id_last;  /* txn_system_next_id(); the home's counts for all workers */
    hlc_ts               floor_ts; /* txn_all_commit_after() */
    bool                 uncertainty;
    size_t               buffer_size; /* of a transaction's writes in memory; 0: no limit */
    _Atomic uint64_t     write_rate;  /* pace.c; the same */
    uint64_t             paced_us;
    struct txn_stats     stats;
    struct lessons       lessons;
    struct bulk         *bulk;    /* NULL: this node is alone */
    struct history_node *history; /* past.h */
    struct zones        *zones;
    /* workers.c */
    struct txn_system   *home;    /* NULL: this is the home's */
    struct list          workers; /* of the home's */
    struct follower      follower;
    hlc_ts               reported_read;
    uint64_t             reported_begun;
    struct env_cond      has_begun;
    struct txn_report    heard; /* only the home touches it */
};

/* ---- workers.c ---- */
/* At the home: the last reports of all workers, with its own counters; and news for their lessons. */
struct txn_report workers_sum(const struct txn_system *s);
void              workers_pass_lessons(struct txn_system *s, slice news);
/* On a worker: news for the lessons of all others. */
void              worker_send_lessons(struct txn_system *s, slice news);
/* txn.c: as kv_lowest_commit_fn, for the transactions of `s` alone. HLC_TS_MAX: there is none. */
hlc_ts            txn_lowest_commit(const struct txn_system *s);

/*           state         may end by commit */
#define TXN_STATES(X)                                                                              \
    X(ACTIVE, true)                                                                                \
    X(DOOMED, false) /* lost a conflict or a deadlock: only a rollback is left, or a savepoint */  \
    X(COMMITTING, false)                                                                           \
    X(ENDED, false)

enum txn_state {
#define X(name, commit) TXN_##name,
    TXN_STATES(X)
#undef X
};

struct savepoint {
    struct savepoint    *outer;
    txn_savepoint_id     id; /* the stage of locks that it begins */
    uint32_t             seq;
    struct buffer_mark   mark;
    struct private_span *privates;
    bool                 has_shared_writes;
    bool shows_undone; /* the client may rely on what it, or an outer one, has undone */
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
    enum txn_state     state;
    enum txn_certainty certainty;
    status lock_loss; /* owned; told again, since some look-ups cannot pass an error on */
    enum txn_isolation isolation;
    bool               read_only, is_brief;
    bool               as_of;         /* the read timestamp is given */
    bool               holds_nothing; /* past.h */
    bool               has_read;      /* something was read, ever */
    bool               snapshot_used; /* something was read at read_ts */
    bool               wrote_in_step;
    bool               must_confirm; /* the running statement has not confirmed the locks yet */
    uint64_t           id;
    uint64_t           lock_timeout_us;
    hlc_ts             read_ts;  /* 0: none taken yet */
    hlc_ts             limit_ts; /* top of the uncertainty interval; at least read_ts */
    hlc_ts             floor_ts; /* the commit must be at or above: newer than what it overwrites */
    hlc_ts   proved_ts; /* in txn_lock_and_give(): `reads` are unchanged up to here; 0: not known */
    hlc_ts   commit_ts; /* 0 until committed */
    uint32_t seq;       /* of the running statement, from 1 */
    uint32_t undone_stage;          /* of locks, begun when some were last given back */
    struct savepoint    *savepoint; /* innermost */
    struct savepoint    *released;  /* the last such one, whose memory the next takes; or NULL */
    struct kv_txn        kv;
    struct arena        *arena; /* buffer, savepoints, hooks */
    struct mem_account  *account;
    size_t               charged;
    size_t               kept_by_caller; /* txn_charge_for() */
    struct buffer        buffer;
    struct spilled      *spilled;    /* the writes that have left the buffer; or NULL */
    bool                 stays_here; /* they cannot leave it */
    struct readset       reads;
    struct private_span *privates;
    struct list          cursors; /* open ones */
    struct txn_cursor   *view;    /* of txn_use_view(); or NULL */
    struct hook         *hook_first, *hook_last;
    txn_last_step_fn    *last_step;
    void                *last_step_arg;
    struct engine_batch  batch;
    /* batch.h */
    bool                 can_batch;
    struct batches      *batches;     /* NULL until another store is asked */
    uint32_t             defer_depth; /* of txn_defer_begin() */
    uint32_t             steps;       /* calls of txn_step() */
    uint32_t             asked_stage; /* of locks, when one was last asked for */
    uint32_t           followed_in; /* trail.c: `steps` + 1 when a statement last followed a move */
    /* nest.c */
    struct txn_nesting nesting;
    struct seq_span   *nested; /* what nested statements have written under, rising; in `arena` */
    size_t             nested_count, nested_capacity;
    uint32_t           nested_stage; /* of locks, when nested statements last began */
    /* exempt.c */
    struct readset     loose_reads; /* empty unless a cursor keeps them */
    size_t             loose_cursor_count;
    bool               is_loose;
    bool               has_shared_writes;
    bool               was_writer; /* txn_suspend_writes() */
    struct private_span *unshared;
    /* adaptive.c */
    struct txn_trace    *trace;  /* NULL: not followed */
    uint32_t             target; /* the table that the running statement writes; 0: none */
    bool                 shuns_guards;
    bool                 must_guard_insert; /* reads of `target` take the guard of the table */
    size_t               guard_count;
    uint64_t            *guards; /* hashes of their keys, in `arena` */

    struct pinned_storage *pinned; /* pinned.c; in `arena` */

    struct txn_usage usage;
};

/* Whether some of the keys are pinned to a region, and others are not pinned to that one. */
bool txn_has_several_homes(const struct txn *t, const struct latch *writes);
/* True whenever a commit of the buffer would find that, and sometimes if it would not. */
bool txn_may_have_several_homes(const struct txn *t);

struct txn_cursor {
    struct list         link;
    struct txn         *txn;
    struct arena       *bounds; /* start and end */
    struct arena       *rows;   /* the batch at hand */
    slice               start, end;
    bool                reverse, untracked, is_current;
    struct txn_moment  *moment; /* as in txn_scan */
    enum lock_strength  lock;
    enum lock_wait      wait;
    uint32_t            seq;   /* sees writes of earlier statements */
    hlc_ts              ts;    /* READ COMMITTED: its own snapshot; else 0: the transaction's */
    hlc_ts              limit; /* ... with its uncertainty */
    size_t              batch_rows;
    size_t              stretch_rows; /* that the next batch may have in stretches */
    bool                keeps_batch;  /* txn_cursor_next_stretch() must not fetch */
    struct kv_scan      scan;
    struct engine_pins *pins;    /* of that batch */
    size_t              at;      /* next row of the batch */
    struct kv_scan      fetched; /* from another store: more rows than `scan` shows */
    size_t              shown;   /* ... so many were in `scan` */
    hlc_ts              fetched_ts;
    bool                done;        /* no batch behind this one */
    struct buf          from;        /* where the next batch begins (forward) or ends (reverse) */
    struct keymap_node *own;         /* next own write */
    struct spill_scan  *spill;       /* those that were spilled; NULL: none, or `spill_waits` */
    bool                spill_waits; /* to be opened, at `spill_from` */
    struct buf          spill_from;  /* forward the first key, in reverse after the last one */
    bool                spill_given; /* its row was returned, and lives until the next call */
    struct buf          given;       /* the row returned last, if it was in the buffer's bulk */
    struct buf          read_upto;   /* locking scans: up to where reads were noted */
    bool                row_changed, gave_own; /* of the row returned last */
    /* As a view at READ COMMITTED: once its reads are forgotten, its snapshot cannot move. */
    bool                has_read, is_fixed;
    struct buf          observed;          /* kv_save_observed() */
    bool                keeps_loose_reads; /* txn_open_loose() */
};

/* Reads see the writes of statements before this one. */
static inline uint32_t txn_read_seq(const struct txn *t)
{
    return UNLIKELY(t->view != NULL) ? t->view->seq : t->seq;
}

/* Whether the running statement has made the write of that number, also through nested ones. */
static inline bool txn_is_own_command(const struct txn *t, uint32_t seq)
{
    return seq == t->seq || (UNLIKELY(t->nesting.first_seq != 0) && seq >= t->nesting.first_seq);
}

/* nest.c: whether a nested one has. */
bool nest_has_written(const struct txn *t, uint32_t seq);
/* nest.c: the command ends, and with it the view that was kept for it. */
void nest_end_command(struct txn *t);

/* Where a read without a lock is remembered. */
static inline struct readset *txn_plain_reads(struct txn *t)
{
    return UNLIKELY(t->is_loose) && t->loose_cursor_count > 0 ? &t->loose_reads : &t->reads;
}

/* ---- adaptive.c ---- */
/* For kv_on_hint(): what txn_system_learn() has sent from another node. */
void             txn_system_hear(void *system, slice news);
/* Before a statement's first insert, which is that of a row with this key, if `must_guard_insert`:
 * wait for the reader that has the table's guard. SERIALIZATION: the wait completes a deadlock. */
status MAY_YIELD txn_guard_insert(struct txn *t, slice key) MUST_CHECK;

/* ---- exempt.c ---- */
/* Before a write of [start, end), or of the key `start` if `end` is empty. READ_ONLY_TRANSACTION. */
status txn_admit_write(struct txn *t, slice start, slice end) MUST_CHECK;

/* ---- txn_check.c ---- */
/* Assert the invariants of README.md: before each commit and rollback in tests and in
 * simulation. */
void txn_check_invariants(const struct txn *t);

/* ---- txn.c ---- */
/* OK if the transaction is ACTIVE; else the error for its next statement. */
status           txn_check(const struct txn *t) MUST_CHECK;
/* txn_check() before a read, lock or write. The first of a statement confirms the locks. */
status MAY_YIELD txn_enter(struct txn *t) MUST_CHECK;
/* After a read that has found nothing. txn_delete_range() leaves no versions behind, so the result
 * counts only if the transaction still has the lock that keeps such deletions away. */
status MAY_YIELD txn_confirm_absence(struct txn *t) MUST_CHECK;
status MAY_YIELD txn_check_write(struct txn *t, slice key, slice value) MUST_CHECK;
/* Read at `ts` from here on, with a whole uncertainty window above it. */
void             txn_begin_snapshot(struct txn *t, hlc_ts ts);
/* Take the read timestamp if there is none: `ts`, or now when that is 0. */
status MAY_YIELD txn_ensure_read_ts(struct txn *t, hlc_ts ts) MUST_CHECK;
/* READ COMMITTED: the next read takes a new snapshot. */
void             txn_forget_snapshot(struct txn *t);
/* Pass `st` on; a lost conflict or deadlock dooms the transaction. Without a savepoint that frees
 * its locks at once: others need not wait for the client's ROLLBACK. */
status           txn_fail(struct txn *t, status st) MUST_CHECK;
status           txn_charge(struct txn *t) MUST_CHECK;
bool             txn_is_private(const struct txn *t, slice key);

/* ---- read.c ---- */
/* Move the read timestamp up to `ts` (0: now) if nothing that was read has changed. */
status MAY_YIELD txn_advance(struct txn *t, hlc_ts ts) MUST_CHECK;
/* The same up to now, but a changed read is no error: the snapshot stays. So does one that is given,
 * or not taken yet. Open cursors move too; the uncertainty window keeps its top. */
status MAY_YIELD txn_advance_if_unchanged(struct txn *t, bool *has_changed) MUST_CHECK;
/* Whether reads must be remembered for a refresh. */
bool             txn_tracks_reads(const struct txn *t);
void             txn_note_point(struct txn *t, struct readset *reads, slice key);

/* Give back the locks from `stage` on, for a rollback to a savepoint. */
void MAY_YIELD txn_undo_locks(struct txn *t, uint32_t stage);

/* ---- ahead.c ---- */
void batches_free(struct txn *t);

/* ---- write.c ---- */
struct txn_lock_request {
    slice              key;
    uint64_t           hash;
    enum lock_strength strength;
    enum lock_wait     wait;
    bool               read;  /* the newest version too, for validation and the commit timestamp */
    struct arena      *arena; /* for its value; NULL: it is not wanted */
    bool               note;  /* txn_note_locked() may follow */
    bool               was_seen;                  /* see txn_get_row_for() */
    bool               takes_newer;               /* see txn_lock_key() */
    bool               only_here, asks_deletions; /* as in struct kv_lock */
    bool               keeps_floor; /* the commit need not follow the newest version */
    bool               may_advance; /* a newer version moves the snapshot: set txn.proved_ts */
    enum lock_keep     keep;        /* see txn_get_for_if() */
};
/* Take the lock; out->granted is false when it was skipped. */
status MAY_YIELD txn_take_lock(struct txn *t, const struct txn_lock_request *q, struct kv_lock *out)
    MUST_CHECK;

/* The key has a value, as far as the lock's read tells. */
static inline bool txn_lock_found(const struct kv_lock *l)
{
    return l->newest.found && !l->newest.tombstone;
}

/* What was read with the lock counts as read at the transaction's timestamp. */
status MAY_YIELD txn_note_locked(struct txn *t, const struct kv_lock *l) MUST_CHECK;

/* What is known of a key whose lock is held goes into its node, so that the next write need not
 * ask. */
void txn_node_note(const struct txn *t, struct keymap_node *n, enum lock_strength strength,
                   bool any_version);

/* ---- read.c: locking reads ---- */
/* txn_get_for() in full. *l is the store's answer if the row has `changed`. */
status MAY_YIELD txn_lock_and_give(struct txn *t, struct txn_lock_request *q, struct kv_lock *l,
                                   struct txn_row *out) MUST_CHECK;
/* For a locked key with a version above the snapshot. SERIALIZATION if the snapshot has a value there. */
status MAY_YIELD txn_require_unseen(struct txn *t, const struct kv_lock *l) MUST_CHECK;

/* ---- trail.c ---- */
/* Whether the locked key has had one and the same row from `since` up to its newest version. */
status MAY_YIELD trail_is_unbroken(struct txn *t, const struct kv_lock *l, hlc_ts since, bool *out)
    MUST_CHECK;

/* ---- spill.c: write sets that are larger than memory ---- */

/* To be called before each write, while nobody holds a place in the buffer: there may be none
 * afterwards. */
status MAY_YIELD               txn_spill_if_large(struct txn *t) MUST_CHECK;
static inline status MAY_YIELD txn_make_room(struct txn *t)
{
    return LIKELY(t->buffer.bulk == NULL) ? STATUS_OK : txn_spill_if_large(t);
}

/* What the transaction itself has made of a key in statements before `seq`. */
struct own_write {
    bool     is_one; /* else what is stored counts */
    bool     tombstone;
    uint32_t seq;
    slice    value; /* in the buffer, or a copy in the arena that was given */
};
/* The same for a key that has nothing in the buffer. */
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

/* Own writes in runs, in order of key or in reverse, as statement `seq` sees them; tombstones too.
 * From `from` on, which is a key forward, and the end of those to come in reverse (empty: none). */
struct spill_scan {
    struct txn                    *txn;
    struct engine_runs_iter       *it;
    bool                           reverse;
    uint32_t                       seq;
    const struct engine_run_entry *at; /* forward: what comes next */
    bool                           valid, tombstone;
    slice                          key, value; /* in `row` */
    struct buf                     row;
};
status MAY_YIELD spill_scan_open(struct txn *t, slice start, slice end, bool reverse, uint32_t seq,
                                 slice from, struct spill_scan **out) MUST_CHECK;
status MAY_YIELD spill_scan_next(struct spill_scan *s) MUST_CHECK;
void             spill_scan_close(struct spill_scan *s); /* Accepts NULL. */

/* Pass `st` on. A lack of memory says so if large writes could not leave the buffer. */
status           spill_explain(const struct txn *t, status st) MUST_CHECK;
/* What was written by statements from `seq` on is undone. */
void             spill_undo(struct txn *t, uint32_t seq);
void             spill_free(struct txn *t);
/* As kv_commit(), with what is in the buffer and in runs. */
status MAY_YIELD spill_commit(struct txn *t, struct kv_commit *c) MUST_CHECK;
/* Runs written so far. */
uint32_t         spill_run(const struct txn *t);

/* ---- cursor.c ---- */
/* The buffer is about to be emptied: note where the cursor is among own writes. */
void txn_cursor_leave_buffer(struct txn_cursor *c);
void txn_cursor_free(struct txn_cursor *c);

#endif
