/* lib/storage/wal/durable.h: the store directory and its write-ahead log: identity file, lock
 * file, group commit and recovery. Internal to lib/storage. */
#ifndef LINERA_STORAGE_WAL_DURABLE_H
#define LINERA_STORAGE_WAL_DURABLE_H

#include "storage/applied.h"
#include "storage/engine_internal.h"
#include "storage/wal/log_format.h"
#include "storage/wal/raft_log_internal.h"

struct durable;

/* Callbacks into the engine that owns the log. The log also modifies that engine's state, identity
 * and metrics. */
struct log_owner {
    /* Applies a validated, encoded batch. Must not yield. */
    void (*apply)(struct engine *e, slice encoded, enum apply_how how);
    /* Reports that everything applied so far is durable. */
    void (*note_durable)(struct engine *e);
    /* Returns the size of the engine's SSTables. */
    uint64_t (*data_size)(struct engine *e);
    /* Reports that a whole commit group was applied: all records below durable_applied(). Must not
     * yield. */
    void (*group_applied)(struct engine *e);
    /* Called first in recovery, once the identity is known. Loads the state that is stored outside
     * the log, and sets *sequence (initially 1) to the first record to replay. Must not modify the
     * disk, so that a store that contradicts its log is left untouched. */
    status MAY_YIELD (*recover_base)(struct engine *e, struct durable *d, uint64_t *sequence);
    /* Called after the log was found consistent and was replayed. Makes the changes on disk that
     * recovery requires. */
    status MAY_YIELD (*recover_end)(struct engine *e);
    /* Asks the engine to flush soon, because its unflushed data keeps the log long. */
    void (*shorten_log)(struct engine *e);
    /* Called on a full disk. Starts work that lets segments be freed, if that needs less space than
     * it frees. */
    void (*on_disk_full)(struct engine *e);
    /* Returns the most bytes that one step of that work writes. */
    uint64_t (*rewrite_size)(struct engine *e);
};

/* Locks the directory, checks or creates its identity, recovers into the engine and starts a new
 * segment. */
status MAY_YIELD durable_open(struct engine *e, const struct log_owner *owner,
                              const struct engine_options *options, struct durable **out)
    MUST_CHECK;
/* Accepts NULL. */
void MAY_YIELD   durable_close(struct durable *d);
/* Implements engine_commit(). An empty batch with `sync` only waits until earlier commits are
 * durable. */
status MAY_YIELD durable_commit(struct durable *d, slice encoded, bool sync) MUST_CHECK;
/* An atomic write to the log. */
struct log_batch {
    slice               bytes;
    enum log_content    content;
    struct log_location place;           /* set when it is written */
    bool                may_use_reserve; /* may use the full-disk reserve, whatever its content */
    bool                frees_log; /* lets segments be freed, so it may use the whole ballast */
};

/* Like durable_commit(), for any kind of batch. `b` is borrowed, and its `place` is not set. */
status MAY_YIELD durable_write(struct durable *d, const struct log_batch *b, bool sync) MUST_CHECK;
/* Writes a batch that is derived from the log's current state. `compose(ctx, ops)` builds it and
 * must not yield; no other batch is written until this one is applied. Writes nothing if `ops`
 * stays empty. The batch must serve to free segments, so it may use the ballast. Errors as for
 * durable_commit(). */
status MAY_YIELD durable_write_raft(struct durable *d, void (*compose)(void *ctx, struct buf *ops),
                                    void *ctx, bool sync) MUST_CHECK;
/* Ensures that the log has space for `bytes`. With `may_use_reserve` the full-disk reserve counts
 * too. DISK_FULL: a commit of that size would fail. */
status MAY_YIELD durable_reserve(struct durable *d, uint64_t bytes, bool may_use_reserve)
    MUST_CHECK;
void durable_stats(const struct durable *d, struct engine_stats *out);

/* Returns the keyring, which lives as long as the log. NULL: the store is not encrypted. */
const struct keyring *durable_keyring(const struct durable *d);

/* Returns the sequence of the first unapplied record. Writes of later records may be in flight. */
uint64_t durable_applied(const struct durable *d);
/* Reports that the effects of all records below `sequence` are durable outside the log, so their
 * segments may be freed. */
void     durable_free_before(struct durable *d, uint64_t sequence);
/* Called once the engine is open. Requests a flush if restarts have left many nearly empty
 * segments. */
void     durable_note_opened(struct durable *d);
/* ---- copies ----
 *
 * A copy gets the log that recovery would read now. Finished segments are shared through hard
 * links. The current content of the active segment is copied. */

/* The part that remains to be copied. */
struct log_copy {
    struct env_file *file; /* the active segment; NULL if there is none */
    uint64_t         number, size;
};

/* Waits until no commit group is being written, and blocks new groups until durable_resume(). */
void MAY_YIELD durable_pause(struct durable *d);
void           durable_resume(struct durable *d);
/* Creates the hard links in `dir` without yielding. The log must be paused. On success the caller
 * must call durable_copy_end(). */
status durable_copy_begin(struct durable *d, const char *dir, struct log_copy *c) MUST_CHECK;
/* Copies the active segment. Afterwards file contents are durable, but directory entries are
 * not. */
status MAY_YIELD durable_copy_end(struct durable *d, const char *dir, struct log_copy *c)
    MUST_CHECK;
/* Completes a copy: syncs the directory, then writes the identity file, which makes the directory a
 * store. */
status MAY_YIELD durable_copy_finish(struct durable *d, const char *dir) MUST_CHECK;

/* ---- the ballast file, which reserves disk space for work that frees space: ballast.c ---- */

/* Grows the ballast to its target size. DISK_FULL: it is still too small, and no operation that
 * adds data may allocate space. */
status MAY_YIELD durable_fill_ballast(struct durable *d, enum env_pool pool) MUST_CHECK;
/* After a flush, refills the ballast. If necessary, first waits for the segments that the flush
 * frees. */
void MAY_YIELD   durable_regain_ballast(struct durable *d);
/* Reports that a large file was deleted. */
void             durable_note_deletion(struct durable *d);
/* Returns whether the log refuses even batches that free space, while the ballast is large enough
 * for a flush that would free segments. */
bool             durable_is_starved(const struct durable *d);
/* These calls bracket work that frees disk space. The caller refills the ballast once the space is
 * free. */
void             durable_begin_ballast_use(struct durable *d);
void             durable_end_ballast_use(struct durable *d);
/* If *st is DISK_FULL and some ballast is left, releases `bytes` of it, clears *st and returns
 * true. The caller then retries its write. */
bool MAY_YIELD   durable_spend_ballast(struct durable *d, status *st, uint64_t bytes);

/* Stops the store permanently. Takes ownership of `reason`. */
void durable_stop(struct durable *d, status reason);

/* ---- key rotation ---- */

/* Calls keyring_rotate(). All existing segments then count as having an old key. */
status MAY_YIELD durable_rotate_key(struct durable *d, const uint8_t store_key[STORE_KEY_SIZE])
    MUST_CHECK;
/* Returns the number of the first segment that has the newest data key. */
uint64_t durable_new_key_from(const struct durable *d);

/* ---- replacing all segments: log_replace.c, erase.c ---- */

/* Marks all existing segments as stale, to be replaced. Returns the number of the first segment
 * that is not stale. */
uint64_t         durable_mark_segments_stale(struct durable *d);
bool             durable_has_stale_segments(const struct durable *d);
/* Takes the next step towards deleting the stale segments. The step may finish in the
 * background. */
status MAY_YIELD durable_replace_stale_segments(struct durable *d) MUST_CHECK;
/* Marks all segments as stale and waits until they are durably deleted. Errors as for
 * engine_erase(). */
status MAY_YIELD durable_erase(struct durable *d) MUST_CHECK;
/* Makes the next commit start a new segment. DISK_FULL: nothing has changed. */
status MAY_YIELD durable_end_segment(struct durable *d) MUST_CHECK;

#endif
