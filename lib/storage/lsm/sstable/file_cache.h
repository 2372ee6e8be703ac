/* lib/storage/lsm/sstable/file_cache.h: limits the number of SSTable files that are open, like
 * PostgreSQL's virtual file descriptors. Eviction uses the CLOCK algorithm.
 *
 * Only the store thread opens and closes files. A read on any worker pins the descriptor with an
 * atomic operation, and calls the store thread only if the file is closed. Reads that hit the block
 * cache do not come here.
 *
 * Invariants:
 * 1. A pinned file stays open, so a read on an offload thread never uses a recycled descriptor.
 * 2. Opening a file exceeds the capacity only if all other open files are pinned. */
#ifndef LINERA_STORAGE_LSM_SSTABLE_FILE_CACHE_H
#define LINERA_STORAGE_LSM_SSTABLE_FILE_CACHE_H

#include "env/file.h"
#include "storage/lsm/lsm_metrics.h"

struct cached_file;

struct file_cache {
    size_t              capacity, count;
    struct list         open; /* the next candidate for eviction first */
    struct lsm_metrics *metrics;
};

/* One thread's access to a file. */
struct file_handle {
    struct env         *env;
    struct cached_file *file;
    struct env_file    *shared;     /* NULL before the first read */
    uint64_t            generation; /* of the descriptor in `shared` */
};

/* The capacity is a quarter of the process's descriptor limit. Borrows `metrics`. */
void file_cache_init(struct file_cache *c, const struct env *env, struct lsm_metrics *metrics);

/* Opens a file for reading, and gets its size. With a NULL cache the file stays open. Otherwise it
 * must keep its name until file_handle_close(), which is also required after an error. */
status MAY_YIELD file_handle_open(struct env *env, struct file_cache *c, const char *path,
                                  struct file_handle *out, uint64_t *size) MUST_CHECK;
/* No read may be in progress, through any handle. */
void             file_handle_close(struct file_handle *h);

/* Returns a handle for a worker, which may read through it until `h` is closed. */
struct file_handle file_handle_share(struct env *worker, const struct file_handle *h);
/* Frees such a handle, before or after the original is closed. */
void               file_handle_unshare(struct file_handle *h);

/* Like env_file_fetch_at(). Reopens an evicted file, so it may also fail like env_file_open(). */
status MAY_YIELD file_handle_read(struct file_handle *h, void *buf, size_t size, uint64_t offset,
                                  size_t *n) MUST_CHECK;
/* Valid until the file is closed. */
const char      *file_handle_path(const struct file_handle *h);

#endif
