/* lib/storage/lsm/sstable/table.h: the SSTable reader: point lookups, cursors, and bulk reads for
 * compaction. docs/reference/formats.md specifies the file format.
 *
 * An open table belongs to one thread, whose fibers may read it concurrently. Blocks come from the
 * block cache or the file, and each is verified before use. A damaged block never yields data, but
 * a CORRUPT error with the file, the offset and the affected keys. Concurrent requests for a block
 * share one read, and failures are not cached. Reads that hit the OS page cache are synchronous;
 * others yield. */
#ifndef LINERA_STORAGE_LSM_SSTABLE_TABLE_H
#define LINERA_STORAGE_LSM_SSTABLE_TABLE_H

#include "env/file.h"
#include "storage/lsm/sstable/cache.h"
#include "storage/lsm/sstable/file_cache.h"
#include "storage/lsm/cursor.h"
#include "storage/lsm/lsm_metrics.h"
#include "storage/lsm/sstable/table_format.h"

struct lsm_table;

struct lsm_table_options {
    const char             *path;   /* of the file */
    uint64_t                number; /* of the table */
    struct cache           *cache;  /* must outlive the table */
    struct file_cache      *files;  /* likewise; NULL: the file stays open */
    struct block_codec     *codec;  /* the thread's codec; must outlive the table */
    /* Borrowed during lsm_table_open(). NULL: the store is not encrypted. */
    const struct keyring   *keyring;
    const struct file_seal *seal;        /* the expected seal; NULL: accept any */
    hlc_ts                  global_ts;   /* as in struct table_meta; 0: use the stored timestamps */
    slice               least, greatest; /* key bounds for error messages, borrowed; may be empty */
    struct lsm_metrics *metrics;         /* must outlive the table; may be NULL */
    _Atomic bool       *is_suspect;      /* likewise; set when a read finds damage */
};

/* Opens the table and reads its footer, index root, range tombstones and properties. Errors include
 * CORRUPT and UNDEFINED_FILE. On success the caller owns *out. */
status MAY_YIELD lsm_table_open(struct env *env, const struct lsm_table_options *o,
                                struct lsm_table **out) MUST_CHECK;
/* No cursor may be open, and no block of the table may be pinned. Accepts NULL. */
void             lsm_table_close(struct lsm_table *t);

const struct table_properties *lsm_table_properties(const struct lsm_table *t);
/* Returns the summary of a whole part; NULL if the table's format has no parts. */
const struct block_summary    *lsm_table_summary(const struct lsm_table *t, enum table_part part);
/* Returns the parameters for decoding the table's blocks. Valid as long as the table. */
const struct table_seal       *lsm_table_seal(const struct lsm_table *t);
/* Returns the table's range tombstones, sorted and disjoint. Valid as long as the table. */
const struct lsm_clear        *lsm_table_clears(const struct lsm_table *t, size_t *count);

/* The result of lsm_table_get(). The caller releases it. */
struct lsm_table_value {
    bool              found;
    struct lsm_entry  entry; /* the key is the caller's; the rest points into `pinned` */
    struct cached    *pinned;
    unsigned          pos; /* in that block */
    struct lsm_table *table;
};

/* Finds the newest entry of any kind for the internal key `key` at or below `ts`. `hash` is
 * bloom_hash(key). The value is valid after lsm_table_value_load(). */
status MAY_YIELD lsm_table_get(struct lsm_table *t, slice key, uint64_t hash, hlc_ts ts,
                               struct lsm_table_value *out) MUST_CHECK;
/* Loads the value of a found entry, once. A value from a column block is reassembled in *scratch.
 * After an error the entry is released. */
status MAY_YIELD lsm_table_value_load(struct lsm_table_value *v, struct buf *scratch) MUST_CHECK;
void             lsm_table_value_release(struct lsm_table_value *v);

/* Gets a column chunk of one of the table's row groups. The caller releases *out. */
status MAY_YIELD lsm_table_column_chunk(struct lsm_table *t, const struct column_block *group,
                                        size_t field, struct cached **out) MUST_CHECK;

/* ---- estimates from the index: table_sizes.c; spans must have an end ---- */

/* Statistics of the data blocks in a span. A block belongs to the span that contains its separator.
 * For a table without parts only `size` is known. */
struct table_tally {
    uint64_t size;                            /* of data and value blocks */
    uint64_t newest_size, values, tombstones; /* of the newest part */
    double   expired;                         /* bytes of history that are garbage at a threshold */
    double   expired_tombstones;
};

/* Adds the blocks of [start, end) to *sum. The first block may also hold keys before the span, so
 * it uses `first_threshold`. */
status MAY_YIELD lsm_table_tally(struct lsm_table *t, slice start, slice end, hlc_ts threshold,
                                 hlc_ts first_threshold, struct table_tally *sum) MUST_CHECK;
/* The same, but a block at a bound is read and split if it has value blocks. These can have any
 * size, and would count for a neighbouring span. */
status MAY_YIELD lsm_table_measure(struct lsm_table *t, slice start, slice end, hlc_ts threshold,
                                   struct table_tally *sum) MUST_CHECK;
/* Stores a key that splits the span's data blocks at about the fraction `where` / 2^32 in the empty
 * *key. The key may be past the span, and stays empty if the span has no blocks. A greater `where`
 * never yields a smaller key. History blocks count only if the table has no others. */
status MAY_YIELD lsm_table_sample(struct lsm_table *t, slice start, slice end, uint32_t where,
                                  struct buf *key) MUST_CHECK;

/* ---- iteration ---- */

/* Opens a cursor over all entries. Its current block stays pinned until it moves. If `fill` is
 * false, data blocks are not added to the cache. A forward scan that misses the cache reads ahead,
 * from 32 KiB up to 512 KiB at a time. */
struct lsm_cursor *lsm_table_cursor(struct lsm_table *t, bool fill);
/* Like lsm_table_cursor(), but the cursor may skip history that no read at or above `after` sees,
 * including buried tombstones, and any entry at or below `newer_than`. `newer_than` must not exceed
 * `after`. */
struct lsm_cursor *lsm_table_cursor_after(struct lsm_table *t, bool fill, hlc_ts after,
                                          hlc_ts newer_than);

/* ---- reading in chunks, for compaction ---- */

/* Iterates over the data blocks of one part. */
struct lsm_table_scan;

struct lsm_table_scan *lsm_table_scan_open(struct lsm_table *t, enum table_part part);
void                   lsm_table_scan_close(struct lsm_table_scan *s);
/* Omits the data and index blocks at these offsets, with everything below them. Copies the array.
 * It replaces the previous array, and does not affect blocks that the scan has already reached. */
void lsm_table_scan_skip(struct lsm_table_scan *s, const uint64_t *offsets, size_t count);

/* Raw bytes of the file, not yet verified or decoded. */
struct lsm_table_chunk {
    uint64_t             offset;
    struct buf           bytes;  /* from malloc */
    struct block_handle *blocks; /* its data blocks; it contains all their value blocks too */
    size_t               count;
};

/* Reads about `size` bytes of the next data blocks, bypassing the cache. out->count is 0 at the
 * end. The caller must free the chunk. */
status MAY_YIELD lsm_table_scan_next(struct lsm_table_scan *s, uint32_t size,
                                     struct lsm_table_chunk *out) MUST_CHECK;
/* Does nothing for a zeroed or already freed chunk. */
void             lsm_table_chunk_free(struct lsm_table_chunk *p);

/* ---- for table_walk.c ---- */

/* Block kinds other than index levels, which start at 0 for data blocks. */
enum { LSM_TABLE_FILTER = -1, LSM_TABLE_VALUE = -2, LSM_TABLE_CHUNK = -3 };

/* Reads and validates a block of this kind, bypassing the cache. On success the caller must
 * heap_free() *out. A CORRUPT error includes the location. */
status MAY_YIELD lsm_table_block(struct lsm_table *t, const struct block_handle *h, int kind,
                                 struct block **out) MUST_CHECK;
/* The results are valid as long as the table. */
const struct table_footer *lsm_table_footer(const struct lsm_table *t);
const char                *lsm_table_file_path(const struct lsm_table *t);
struct heap               *lsm_table_heap(const struct lsm_table *t);

#endif
