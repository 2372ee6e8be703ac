/* lib/backup_format/reader.h: reads a repository as of one restore point: a timestamp that a backup
 * or the continuous archive covers. Errors as in layer.h. */
#ifndef LINERA_BACKUP_FORMAT_READER_H
#define LINERA_BACKUP_FORMAT_READER_H

#include "backup_format/layer.h"

/* Zeroes: the newest restore point. */
struct restore_point_request {
    uint64_t    backup_id; /* this backup, or with `as_of` its timeline; or an archive run's id */
    hlc_ts      as_of;     /* a time within the archive, or the exact time of a backup */
    const char *database;  /* only backups whose scope may include it */
    const char *table;
    const struct backup_secret *secret;
    uint64_t                    into_cluster; /* the cluster that restores; 0: none */
};

/* Choose the layers to read. *packed_plan, in `a`, has their names and data keys but not the
 * secret, so a job may store it. INVALID_PARAMETER_VALUE: no timeline covers that time, or several
 * do; the error lists the alternatives. UNDEFINED_OBJECT: there is no such backup. */
status MAY_YIELD restore_point_resolve(struct env *env, struct objstore *store,
                                       const struct restore_point_request *request, struct arena *a,
                                       slice *packed_plan) MUST_CHECK;

struct restore_point;

struct restore_point_options {
    const char *temp_dir;  /* for encrypted sort runs; NULL: sort in memory */
    size_t      sort_size; /* bytes sorted in memory; 0: the default, a few megabytes */
    /* If not empty, the changes of keys from this one on are left to restore_point_load(). A scan
     * of such keys before that call loads all of them. */
    slice       defers_from;
};

/* Expensive, because it reads the archive since the backup, so keep the result open. `store` is
 * borrowed, and `options` may be NULL. On success *out belongs to the caller. Several fibers
 * may scan concurrently. */
status MAY_YIELD restore_point_open(struct env *env, struct objstore *store, slice packed_plan,
                                    const struct restore_point_options *options,
                                    struct restore_point              **out) MUST_CHECK;

struct restore_span {
    slice start, end;
};

/* Read the deferred changes of these disjoint spans, which are copied. A scan of deferred keys must
 * lie within one of them. Call it once, while no scan runs. After an error, only close `m`. */
status MAY_YIELD restore_point_load(struct restore_point *m, const struct restore_span *spans,
                                    size_t count) MUST_CHECK;
/* Accepts NULL. */
void MAY_YIELD   restore_point_close(struct restore_point *m);

/* Results are borrowed. */
hlc_ts                     restore_point_time(const struct restore_point *m);
const struct layer_header *restore_point_backup(
    const struct restore_point *m);                           /* the newest backup */
slice    restore_point_extras(const struct restore_point *m); /* the newest non-empty ones */
/* Estimate the bytes of keys and values in [start, end), with a granularity of up to a megabyte.
 * The estimates of adjacent spans add up. */
uint64_t restore_point_size(const struct restore_point *m, slice start, slice end);

/* The slices are valid until the call returns. NO_DATA ends the scan successfully. */
typedef status MAY_YIELD restore_point_pair_fn(void *arg, slice key, slice value);

/* Visit the keys of [start, end) in order. Also returns CORRUPT if the images do not cover the
 * span. */
status MAY_YIELD restore_point_scan(struct restore_point *m, slice start, slice end,
                                    restore_point_pair_fn *fn, void *arg) MUST_CHECK;
/* Check that all files exist and have the expected sizes, without reading them. */
status MAY_YIELD restore_point_check_files(struct restore_point *m) MUST_CHECK;

#endif
