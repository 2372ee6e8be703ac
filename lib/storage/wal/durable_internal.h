/* lib/storage/wal/durable_internal.h: the state of the write-ahead log, shared by log.c, recover.c
 * and durable.c.
 *
 * Files of a store: "lock", "identity" and the segments "<number>.log".
 *
 * Invariants, checked by durable_check() after each commit group in tests and in simulation:
 * 1. Records are numbered consecutively and chained by checksum. Reads see the effects of the
 *    records below `applied`. Records below `synced` are durable.
 * 2. A segment is freed only when the effects of its records are durable outside the log.
 * 3. A segment that recovery has read is deleted when freed, never recycled. After recovery the log
 *    continues in a new segment with a number that was never used.
 * 4. Nothing is written after a failed sync.
 * 5. While no further segment is ready, the last sixteenth of the current one is reserved for
 *    batches that free space or do bookkeeping: batch_may_use_reserve().
 * 6. A full-size segment is prepared only while the ballast has its target size. */
#ifndef LINERA_STORAGE_WAL_DURABLE_INTERNAL_H
#define LINERA_STORAGE_WAL_DURABLE_INTERNAL_H

#include "env/file.h"
#include "storage/wal/durable.h"

/* A segment that has been started, including the active one. */
struct old_segment {
    uint64_t number;
    uint64_t first_sequence;
    uint64_t size;    /* of the file */
    bool     is_ours; /* full-size and written since the store was opened: recyclable */
};

/* A writable segment whose directory entry is durable. */
struct open_segment {
    uint64_t              number;
    uint64_t              size;       /* smaller than usual on a full disk */
    struct env_file      *file;       /* writes are not durable before a sync */
    struct env_file      *dsync;      /* the same file with O_DSYNC */
    struct log_generation generation; /* this and the next: set when the segment is started */
    struct log_sealer     sealer;
};

enum { READY_MAX = 160, RECYCLED_MAX = 6, SEGMENT_SIZE_LEAST = 4096 };

enum { GROUP_BATCHES_MAX = 1024 };

/* Commits that are written together. */
struct commit_group {
    struct committer *members[GROUP_BATCHES_MAX];
    struct log_batch  batches[GROUP_BATCHES_MAX]; /* the non-empty batches */
    size_t            count, batch_count;
    bool              sync;
};

struct ballast {
    struct env_mutex lock; /* guards the file */
    uint64_t         size;
    uint64_t         used_by_commits; /* bytes used since the log last freed a segment */
    unsigned         users;           /* operations about to write into space they released */
    bool             is_starved;      /* refused a space-freeing batch since a segment was freed */
    bool             has_deleted;     /* a file was deleted since ballast_collect() */
};

struct durable {
    struct engine          *e;
    const struct log_owner *owner;
    struct env             *env;
    char                   *path;
    uint32_t                version;               /* of the identity file */
    struct env_file        *lock, *directory_lock; /* the second may be NULL */
    uint64_t                segment_size;
    struct keyring         *keyring;      /* NULL: the store is not encrypted */
    uint64_t                new_key_from; /* segments below this may have an old data key */
    uint64_t                stale_below;  /* segments below this must be replaced */
    void (*on_stop)(void *ctx, status reason);
    void *on_stop_ctx;

    /* the log */
    struct open_segment  current;
    bool                 has_current;
    bool                 is_ended;     /* `current` accepts no more records */
    uint64_t             offset;       /* of the next record in `current` */
    uint64_t             written_back; /* writeback was started or done up to this offset */
    bool                 is_writing_back;
    struct open_segment *ready; /* preallocated segments in order, at most READY_MAX */
    size_t               ready_count;
    uint64_t             number_next;   /* of the next segment to be created */
    uint64_t             spare_segment; /* an unstarted segment that recovery found; 0: none */
    uint64_t             previous_segment;
    uint64_t             sequence;   /* of the next record */
    uint64_t             applied;    /* the first record that reads do not see */
    uint64_t             synced;     /* the first record that is not durable */
    bool                 has_synced; /* a synced commit since a segment was last prepared */
    bool                 recycles;   /* a synced commit since segments were last freed */
    uint32_t             crc;        /* of the last record */
    struct buf           encoded;    /* records waiting to be written */
    struct old_segment  *old;        /* in order */
    size_t               old_count, old_capacity;
    uint64_t             recycled[RECYCLED_MAX]; /* numbers of the files to reuse */
    size_t               recycled_count;

    struct ballast ballast;

    struct raft_log raft;
    uint64_t        noted_segment; /* last reported to raft_log_note_segment() */

    /* group commit */
    struct list         queue;
    bool                busy;         /* a group is being written */
    unsigned            pauses;       /* callers of durable_pause(), who precede the next group */
    struct commit_group group;        /* the group being written */
    bool                has_unsynced; /* some applied batch is not yet durable */
    struct env_cond     done;

    /* background */
    bool            is_preparing, is_closing, is_checking_space;
    struct env_cond idle;
    uint64_t        recorded_segment;  /* the file "end" proves that it exists */
    bool            is_copy;           /* engine_is_copy() */
    uint64_t        log_bytes;         /* that a recovery would read */
    uint64_t        prepare_at_us;     /* earliest time to prepare a segment in the background */
    uint64_t        space_check_at_us; /* ENGINE_READ_ONLY: time of the next check for space */
};

/* `e` must have a directory. */
static inline struct durable *durable_of(const struct engine *e)
{
    return CONTAINER_OF(e->raft_log, struct durable, raft);
}

/* store_format.c */
/* Durably replaces the identity file in `dir`. */
status MAY_YIELD durable_write_identity(struct durable *d, const char *dir, uint32_t version)
    MUST_CHECK;

/* durable.c */
char            *durable_segment_path(struct durable *d, uint64_t number); /* heap_free() it */
status MAY_YIELD durable_sync_dir(struct durable *d) MUST_CHECK;
/* Syncs the parent of the directory `path`. Otherwise a crash could lose the directory and the
 * store in it. */
status MAY_YIELD durable_sync_parent(struct durable *d, const char *path) MUST_CHECK;
/* Prepares a segment for the first commit. On a full disk, prepares a small segment or none, and
 * records that the disk is full. */
status MAY_YIELD durable_make_ready(struct durable *d) MUST_CHECK;

/* ballast.c */
/* Reuses the ballast file of an earlier run, if there is one. */
void MAY_YIELD ballast_adopt(struct durable *d);
/* Syncs the directory, because a file system may not release the space of deleted files before
 * that. Returns false if no file was deleted. */
bool MAY_YIELD ballast_collect(struct durable *d);
/* Implements durable_spend_ballast(). The last part of the ballast is reserved for records that
 * free segments. */
bool MAY_YIELD ballast_spend(struct durable *d, status *st, uint64_t bytes, bool frees_log);

/* durable_check.c */
/* Asserts the invariants above on the in-memory state. No group may be in flight. */
void durable_check(const struct durable *d);

/* log.c */
/* Writes the batches as one group. With `sync`, they and all earlier records are durable on return.
 * DISK_FULL: nothing has changed. After any other error the store must stop. */
status MAY_YIELD log_write_group(struct durable *d, struct log_batch *batches, size_t count,
                                 bool sync) MUST_CHECK;
/* Returns whether `bytes` fit without using the full-disk reserve. */
bool             log_has_space(const struct durable *d, uint64_t bytes);
/* Creates segments until `bytes` fit. No other fiber may create segments concurrently. DISK_FULL:
 * no space is left, or only the reserve is left and `may_use_reserve` is false. */
status MAY_YIELD log_ensure_space(struct durable *d, uint64_t bytes, bool may_use_reserve)
    MUST_CHECK;
/* Writes a mark that says that all earlier records are durable, so that recovery can tell a torn
 * tail from lost commits. */
status MAY_YIELD          log_write_mark(struct durable *d) MUST_CHECK;
/* Starts a fiber that prepares the next segment, unless one is ready or being prepared. */
void                      log_prepare_next(struct durable *d);
/* Starts writeback once enough unsynced data has accumulated. */
void                      log_write_back(struct durable *d);
/* Frees the segments that hold no record at or above `sequence`. */
void                      log_free_before(struct durable *d, uint64_t sequence);
/* Returns the segment that holds the record or would receive it; NULL if it was freed. Valid until
 * the next write. */
const struct old_segment *log_segment_of(const struct durable *d, uint64_t sequence);
void                      log_note_old(struct durable *d, struct old_segment s);
/* Returns the total size of the started segments. */
uint64_t                  log_size(const struct durable *d);
/* Deletes the files that wait to be recycled. */
void                      log_drop_recycled(struct durable *d);
/* Deletes one such file. Returns false if there is none. */
bool                      log_drop_one_recycled(struct durable *d);
/* Makes the next record start a new segment. No other fiber may write or create segments
 * meanwhile. */
status MAY_YIELD          log_end_segment(struct durable *d) MUST_CHECK;
/* Set d->is_copy. Call before recovery changes any file. */
void                      log_detect_copy(struct durable *d);
/* Write the file "end": what is synced, and that the newest segment keeps `segment_size` bytes. */
status MAY_YIELD          log_record_end(struct durable *d, uint64_t segment_size) MUST_CHECK;
/* Before closing: deletes the segments that a closed store does not need. */
void                      log_trim(struct durable *d);
void                      log_close(struct durable *d);
/* Ensures that one full-size segment is ready, e.g. after startup. */
status MAY_YIELD          log_make_ready(struct durable *d) MUST_CHECK;
/* Creates the reserve file, which lets a store start and shrink on a full disk. Call it while the
 * disk is not full. */
void                      log_keep_reserve(struct durable *d);

/* Prepares a small segment for essential writes on a full disk, from free space or from the reserve
 * file. */
status MAY_YIELD log_make_small_ready(struct durable *d) MUST_CHECK;
/* The last resort when starting on a full disk: creates a segment from the space after the `used`
 * bytes of the recovered segment `number`. Too little space is not an error. */
status MAY_YIELD log_reuse_tail(struct durable *d, uint64_t number, uint64_t used) MUST_CHECK;

/* recover.c */
/* Replays the log into the engine, and sets d->sequence and related fields. */
status MAY_YIELD durable_recover(struct durable *d) MUST_CHECK;

#endif
