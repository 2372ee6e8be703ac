/* lib/backup_format/restore_point.h: an open restore point, which restore_point.c builds and scan.c
 * reads. Private to this folder. */
#ifndef LINERA_BACKUP_FORMAT_RESTORE_POINT_H
#define LINERA_BACKUP_FORMAT_RESTORE_POINT_H

#include "backup_format/manifest.h"
#include "backup_format/reader.h"
#include "backup_format/restore_plan.h"
#include "backup_format/sorter.h"

/* A span of keys for which `image` is the newest image. */
struct cover {
    slice                start, end;
    const struct extent *image;
};

/* A layer with changes that were not sorted when the restore point was opened. */
struct deferred_layer {
    const char *name;
    hlc_ts      known; /* older layers have the versions up to here */
};

struct restore_point {
    struct env         *env;
    struct objstore    *store;
    struct arena       *arena;
    struct block_cache *cache;
    struct sorter      *sorter;
    hlc_ts              time;
    struct layer_header backup;
    struct buf          extras;
    struct manifest   **layers;      /* those that have an extent here */
    struct cover       *covers;      /* sorted and disjoint */
    struct sorted_run  *sorted_runs; /* without versions above `time` */
    size_t              layer_count, cover_count, sorted_run_count, sorted_run_capacity;

    /* For restore_point_load(). */
    struct restore_point_plan plan;
    slice                     defers_from;
    struct deferred_layer    *deferred;
    struct restore_span      *loaded; /* sorted */
    size_t                    deferred_count, deferred_capacity, loaded_count;
    struct sorter            *deferred_sorter;
    bool                      is_loaded; /* without an error */
};

/* Ensure that the changes of all keys in [start, end) have been read. */
status MAY_YIELD restore_point_require(struct restore_point *m, slice start, slice end) MUST_CHECK;

#endif
