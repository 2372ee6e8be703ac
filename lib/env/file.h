/* lib/env/file.h: files and directories.
 *
 * Each call that transfers data takes a thread pool. ENV_INLINE blocks the whole worker, which
 * suits small reads and writes that the page cache serves in microseconds. Any other pool blocks
 * only the fiber. Calls without a pool argument run inline, unless env_set_file_pool() overrides
 * that. fiber_cancel() interrupts none of them. The caller owns all buffers, which must stay valid
 * until the call returns.
 *
 * Error messages follow PostgreSQL: could not open file "x": No such file or directory. The codes
 * are DISK_FULL (no space, quota), UNDEFINED_FILE, DUPLICATE_FILE, INSUFFICIENT_PRIVILEGE, and
 * otherwise IO_ERROR. */
#ifndef LINERA_ENV_FILE_H
#define LINERA_ENV_FILE_H

#include "base/arena.h"
#include "base/slice.h"
#include "env/env.h"

struct env_file;

enum env_file_flags {
    ENV_READ = BIT(0),
    ENV_WRITE = BIT(1),
    ENV_CREATE = BIT(2),    /* create it if it does not exist (mode 0600) */
    ENV_EXCLUSIVE = BIT(3), /* with ENV_CREATE: DUPLICATE_FILE if it exists */
    ENV_TRUNCATE = BIT(4),
    ENV_DSYNC = BIT(5), /* every write is durable when it returns: O_DSYNC */
};

/* Redirect this fiber's inline calls to `pool`, so that all of them yield. ENV_INLINE restores the
 * default. Returns the previous pool. For code that reads or writes whole small files while the
 * node is serving. */
enum env_pool env_set_file_pool(struct env *env, enum env_pool pool);

/* Whether a write was slow in the last few seconds, so that inline calls would stall the worker. */
bool     env_disk_is_slow(struct env *env);
/* The latency of a log sync: the shorter of the last two syncs. A sync that takes a second or more
 * overrides that, even while it is still running. Measured on the syncing thread. For timeouts,
 * see env/disk_stall.h. */
uint64_t env_disk_sync_us(struct env *env);

/* Open a file. On success *out belongs to the caller; on error it is untouched. */
status env_file_open(struct env *env, const char *path, unsigned flags, struct env_file **out)
    MUST_CHECK;
/* The same on a thread pool, like the other _on functions. Creating, renaming or growing a file may
 * wait for the file system's journal, which takes tens of milliseconds on a busy disk. */
status MAY_YIELD env_file_open_on(struct env *env, const char *path, unsigned flags,
                                  enum env_pool pool, struct env_file **out) MUST_CHECK;
/* Close without syncing. Accepts NULL. */
void             env_file_close(struct env_file *f);
const char      *env_file_path(const struct env_file *f);

/* Read up to `size` bytes from `offset`. *n is smaller than `size` only at the end of the file. */
status MAY_YIELD env_file_read_at(struct env_file *f, void *buf, size_t size, uint64_t offset,
                                  enum env_pool pool, size_t *n) MUST_CHECK;
/* The same, but reads inline if all data is in the page cache (about 1 us), and otherwise on
 * ENV_POOL_IO (about 10 us plus the disk's latency). So a cache miss does not block the worker.
 * Always reads inline where the fiber must not yield. */
status MAY_YIELD env_file_fetch_at(struct env_file *f, void *buf, size_t size, uint64_t offset,
                                   size_t *n) MUST_CHECK;
/* Write all the data, growing the file as needed. After an error any part may have been written. */
status MAY_YIELD env_file_write_at(struct env_file *f, const void *data, size_t size,
                                   uint64_t offset, enum env_pool pool) MUST_CHECK;
/* The same for several buffers that are contiguous in the file. */
status MAY_YIELD env_file_writev_at(struct env_file *f, const slice *parts, size_t count,
                                    uint64_t offset, enum env_pool pool) MUST_CHECK;
/* Make the file's size and all earlier writes durable (fdatasync). Use env_sync_dir() to make its
 * name durable. After an error, the writes since the last sync are lost and the store must stop. A
 * full disk is reported as IO_ERROR, not DISK_FULL, because a retry cannot help. */
status MAY_YIELD env_file_sync(struct env_file *f, enum env_pool pool) MUST_CHECK;
/* Start write-back of [offset, offset + size), so that a later sync is faster. Guarantees nothing,
 * and does not report disk errors. */
void MAY_YIELD   env_file_write_back(struct env_file *f, uint64_t offset, size_t size,
                                     enum env_pool pool);
/* Set the size. A file that grows is padded with zeros. */
status           env_file_truncate(struct env_file *f, uint64_t size) MUST_CHECK;
/* Reserve disk space for [offset, offset + size), growing the file with zeros. */
status           env_file_allocate(struct env_file *f, uint64_t offset, uint64_t size) MUST_CHECK;
status MAY_YIELD env_file_allocate_on(struct env_file *f, uint64_t offset, uint64_t size,
                                      enum env_pool pool) MUST_CHECK;
status           env_file_size(struct env_file *f, uint64_t *size) MUST_CHECK;

/* Read a whole small file into `arena`, NUL-terminated. LIMIT_EXCEEDED: it is larger than
 * `size_max`. */
status env_file_read_all(struct env *env, const char *path, size_t size_max, struct arena *arena,
                         slice *out) MUST_CHECK;
/* Replace or create a small file so that a crash leaves the old or the new one: writes
 * "<path>.tmp", syncs it, renames it, syncs the directory. */
status env_file_replace(struct env *env, const char *path, slice content) MUST_CHECK;
status MAY_YIELD env_file_replace_on(struct env *env, const char *path, slice content,
                                     enum env_pool pool) MUST_CHECK;

/* Whether a file or directory of this name exists. Returns false on error. */
bool   env_file_exists(struct env *env, const char *path);
/* Create a directory with mode 0700. DUPLICATE_FILE: it already exists. */
status env_mkdir(struct env *env, const char *path) MUST_CHECK;
/* Create a directory and any missing parents. Succeeds if it already exists. */
status env_mkdir_all(struct env *env, const char *path) MUST_CHECK;
/* List the names in a directory, without "." and "..", in byte order. The result is in `arena`. */
status env_list_dir(struct env *env, const char *path, struct arena *arena, const char ***names,
                    size_t *count) MUST_CHECK;
/* Replaces `to` if it exists. Durable after env_sync_dir() of the directory. */
status env_rename(struct env *env, const char *from, const char *to) MUST_CHECK;
status MAY_YIELD env_rename_on(struct env *env, const char *from, const char *to,
                               enum env_pool pool) MUST_CHECK;
/* Create the hard link `to` for the file `from`. DUPLICATE_FILE: `to` exists.
 * FEATURE_NOT_SUPPORTED: the names are on different file systems, or the file system has no hard
 * links. The link, but not the file's content, is durable after env_sync_dir() of the directory of
 * `to`. */
status           env_link(struct env *env, const char *from, const char *to) MUST_CHECK;
status           env_unlink(struct env *env, const char *path) MUST_CHECK;
/* The same on a thread pool, for large files: freeing their blocks takes milliseconds. */
status MAY_YIELD env_unlink_on(struct env *env, const char *path, enum env_pool pool) MUST_CHECK;
/* The directory must be empty. */
status           env_rmdir(struct env *env, const char *path) MUST_CHECK;
/* Make the names in a directory durable. */
status MAY_YIELD env_sync_dir(struct env *env, const char *path, enum env_pool pool) MUST_CHECK;
/* Bytes free for this user in the file system of `path`. */
status           env_disk_free(struct env *env, const char *path, uint64_t *size) MUST_CHECK;
/* The same, and the size of the file system. */
status env_disk_space(struct env *env, const char *path, uint64_t *available, uint64_t *size)
    MUST_CHECK;

/* Of the file system of `path`. Zeroes: it has no such limit, or that is not known. */
struct disk_inodes {
    uint64_t used, limit;
};

struct disk_inodes env_disk_inodes(struct env *env, const char *path);

/* Injected disk faults, for real workers only. All zero means no faults. */
struct env_disk_faults {
    uint64_t slow_us; /* extra latency of reads, writes and syncs, on their thread */
    bool     error;   /* they fail with IO_ERROR */
    bool     full;    /* writes that need disk space fail with DISK_FULL */
};
void env_set_disk_faults(struct env *env, const struct env_disk_faults *f);

/* Take the exclusive lock that marks a store as in use, creating the file if necessary.
 * STORE_LOCKED: another process holds the lock, or this process holds it through another handle.
 * env_file_close() or process exit releases it. */
status env_lock_file(struct env *env, const char *path, struct env_file **out) MUST_CHECK;
/* Take that lock in shared mode, without modifying anything, to read a store that is not in use.
 * STORE_LOCKED: the store is in use. UNDEFINED_FILE: the file does not exist. */
status env_lock_file_shared(struct env *env, const char *path, struct env_file **out) MUST_CHECK;

#endif
