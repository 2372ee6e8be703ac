/* lib/repository/reader.h: the keys of a repository at one time. Errors as in link.h. */
#ifndef LINERA_REPOSITORY_READER_H
#define LINERA_REPOSITORY_READER_H

#include "repository/link.h"

/* Zeroes: the newest moment. */
struct moment_request {
    uint64_t    backup_id; /* this backup; with `as_of`, its timeline. Or a run's id */
    hlc_ts      as_of;     /* a time of the archive, or exactly that of a backup */
    const char *database;  /* only backups whose scope may have it */
    const char *table;
    const struct link_secret *secret;
    uint64_t                  into_cluster; /* that restores; 0: none */
};

/* Choose the links. *ticket, in `a`, has their names and data keys, but not the secret; a job may
 * store it. INVALID_PARAMETER_VALUE: nothing covers that time, or several timelines do; the error
 * says what can be had. UNDEFINED_OBJECT: there is no such backup. */
status MAY_YIELD moment_resolve(struct env *env, struct objstore *store,
                                const struct moment_request *request, struct arena *a,
                                slice *ticket) MUST_CHECK;

struct moment;

struct moment_options {
    const char *temp_dir;  /* for changes beyond a few megabytes, encrypted; NULL: all in memory */
    size_t      sort_size; /* how many bytes that is; 0: the default */
};

/* Reads all segments, so keep it open. `store` is borrowed, `options` may be NULL.
 * On success *out belongs to the caller. Several fibers may scan at once. */
status MAY_YIELD moment_open(struct env *env, struct objstore *store, slice ticket,
                             const struct moment_options *options, struct moment **out) MUST_CHECK;
/* Accepts NULL. */
void MAY_YIELD   moment_close(struct moment *m);

/* Results are borrowed. */
hlc_ts                    moment_time(const struct moment *m);
const struct link_header *moment_backup(const struct moment *m); /* the newest among its links */
slice                     moment_extras(const struct moment *m); /* the newest that is not empty */
/* About how many bytes of keys and values [start, end) has, in steps of up to a megabyte. The sizes
 * of neighbours add up. */
uint64_t                  moment_size(const struct moment *m, slice start, slice end);

/* The slices live until the call returns. NO_DATA ends the scan, which then succeeds. */
typedef status MAY_YIELD moment_pair_fn(void *arg, slice key, slice value);

/* The keys of [start, end) in order. CORRUPT also if images do not cover all of it. */
status MAY_YIELD moment_scan(struct moment *m, slice start, slice end, moment_pair_fn *fn,
                             void *arg) MUST_CHECK;
/* Whether all files are there with their sizes. Reads none. */
status MAY_YIELD moment_check_files(struct moment *m) MUST_CHECK;

#endif
