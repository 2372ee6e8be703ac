/* lib/repository/moment.h: what moment.c builds and scan.c reads. For this folder only. */
#ifndef LINERA_REPOSITORY_MOMENT_H
#define LINERA_REPOSITORY_MOMENT_H

#include "repository/manifest.h"
#include "repository/reader.h"
#include "repository/sorter.h"

/* Keys for which `image` is the newest one. */
struct cover {
    slice                start, end;
    const struct extent *image;
};

struct moment {
    struct env         *env;
    struct objstore    *store;
    struct arena       *arena;
    struct block_cache *cache;
    struct sorter      *sorter;
    hlc_ts              time;
    struct link_header  backup;
    struct buf          extras;
    struct manifest   **links;  /* those that have an extent here */
    struct cover       *covers; /* in order, and apart */
    struct layer       *layers; /* they have no version above `time` */
    size_t              link_count, cover_count, layer_count;
};

#endif
