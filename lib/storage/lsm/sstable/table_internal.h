/* lib/storage/lsm/sstable/table_internal.h: the state of an open SSTable, shared by table.c
 * (opening and point lookups) and table_cursor.c (iteration). */
#ifndef LINERA_STORAGE_LSM_SSTABLE_TABLE_INTERNAL_H
#define LINERA_STORAGE_LSM_SSTABLE_TABLE_INTERNAL_H

#include "storage/lsm/sstable/row_group.h"
#include "storage/lsm/sstable/table.h"

struct table_index {
    struct block        *root; /* NULL: the part has no entries */
    unsigned             level;
    struct block_summary all; /* from version 3 on */
};

struct lsm_table {
    struct env             *env;
    struct heap            *heap;
    struct file_handle      file;
    uint64_t                file_size;
    struct table_seal       seal;
    struct cipher          *cipher; /* owns seal.cipher */
    struct table_footer     footer;
    struct cache           *cache;
    struct block_codec     *codec;
    struct table_index      parts[TABLE_PARTS];
    struct block           *clears_block;
    struct lsm_clear       *clears;
    size_t                  clear_count;
    struct table_properties properties;  /* owns its keys */
    slice               least, greatest; /* from the properties; from the options while opening */
    struct lsm_metrics *metrics;         /* may be NULL */
    _Atomic bool       *is_suspect;      /* likewise */
    size_t              readers;
    struct list         loads;        /* block reads in flight */
    struct env_cond     loaded;       /* signalled when one of them finishes */
    uint64_t            last_block;   /* data block offset of the last lookup in the newest part */
    bool                last_repeats; /* the lookup before it hit the same block */
};

/* Read-ahead for a cursor that reads many blocks in order. */
struct readahead_buffer {
    char    *bytes;
    uint64_t offset;
    size_t   size;
    size_t   wanted;         /* next read size; 0 until two consecutive blocks missed the cache */
    uint64_t last, last_end; /* extent of the last block that missed the cache */
};

/* Gets the block at `h` from the cache or the file, and caches it if `fill` is set. `kind` is its
 * level or one of the kinds in table.h. `ahead` may be NULL. The caller releases *out. */
status MAY_YIELD table_get_block(struct lsm_table *t, const struct block_handle *h, int kind,
                                 bool fill, struct readahead_buffer *ahead, struct cached **out)
    MUST_CHECK;
/* The same for a chunk, which is also checked against its group. *out is NULL after an error. */
status MAY_YIELD table_get_chunk(struct lsm_table *t, const struct chunk_place *p, bool fill,
                                 struct readahead_buffer *ahead, struct cached **out) MUST_CHECK;
/* Reads the raw bytes [offset, offset + size) of the file. */
status MAY_YIELD table_read_stored(struct lsm_table *t, void *stored, size_t size, uint64_t offset)
    MUST_CHECK;
/* Adds the file, the block and the affected keys to the error `st`, and counts the damage. */
status table_damaged(const struct lsm_table *t, uint64_t offset, status st) MUST_CHECK;

/* Merges two cursors that have no entry in common. Takes ownership of both. */
struct lsm_cursor *table_pair_cursor(struct heap *heap, struct lsm_cursor *a, struct lsm_cursor *b);

/* Translates `ts` into the timestamp to search for. A table with a global timestamp has one entry
 * per key, whose stored timestamp is arbitrary, but neither 0 nor HLC_TS_MAX. */
static inline hlc_ts table_stored_ts(const struct lsm_table *t, hlc_ts ts)
{
    if (LIKELY(t->seal.global_ts == 0))
        return ts;
    return t->seal.global_ts <= ts ? HLC_TS_MAX : 0;
}

#endif
