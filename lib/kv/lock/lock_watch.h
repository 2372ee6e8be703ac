/* lib/kv/lock/lock_watch.h: for others that grant locks beside the table, and bring them in later
 * (kv/fast_path.h). They must know which keys the table uses, and the table must know their locks
 * before it decides anything. No function here yields. */
#ifndef LINERA_KV_LOCK_LOCK_WATCH_H
#define LINERA_KV_LOCK_LOCK_WATCH_H

#include "kv/lock/lock_table.h"

struct lock_watcher {
    /* Whether such a lock may conflict with one of theirs. */
    bool (*concerns)(slice key, enum lock_strength strength);
    /* The table begins or ends to hold or to consider such a lock. Must not use the table. */
    void (*enter)(void *ctx, slice key, uint64_t hash);
    void (*leave)(void *ctx, slice key, uint64_t hash);
    /* After `enter`: bring in their locks on the key. */
    void (*gather)(void *ctx, slice key, uint64_t hash);
    /* Bring in all their locks on rows, and grant no more while the table has spans. */
    void (*before_span)(void *ctx);
    void *ctx;
};

/* `w` is borrowed for the table's life. It enters the locks that are held already. */
void lock_table_watch(struct lock_table *t, const struct lock_watcher *w);
/* False: a request from before that still waits, and the watcher knows nothing of it. */
bool lock_table_is_watched(const struct lock_table *t);

/* Bring in a lock that `o` has had since `stage`. False: a holder or a waiter is in its way, or there
 * is no memory, and `o` has lost its locks. */
bool lock_adopt(struct lock_table *t, struct lock_owner *o, slice key, uint64_t hash,
                enum lock_strength strength, uint32_t stage);

#endif
