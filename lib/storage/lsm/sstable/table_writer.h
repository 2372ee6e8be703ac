/* lib/storage/lsm/sstable/table_writer.h: encodes sorted entries as the bytes of an SSTable, like
 * LevelDB's TableBuilder.
 *
 * It uses no files, clock or node heap, so it can run in an offload job, on one thread at a time.
 * It buffers one data block or row group, one stripe of history, and the table's index and filters (about 2 % of
 * its size). Running out of memory aborts the process. */
#ifndef LINERA_STORAGE_LSM_SSTABLE_TABLE_WRITER_H
#define LINERA_STORAGE_LSM_SSTABLE_TABLE_WRITER_H

#include "storage/lsm/sstable/table_format.h"

struct table_writer;

struct table_options {
    uint64_t               number;      /* of the table */
    uint64_t               created_us;  /* wall clock now */
    enum block_compression compression; /* of all blocks */
    /* The table_cipher() for `key`, which must live until the table is finished. NULL: no
     * encryption. */
    const struct cipher   *cipher;
    struct file_seal       key;
    uint32_t
        block_size; /* of data and index blocks before compression, 1 KiB to 32 KiB; 0: 8 KiB */
    uint32_t bits_per_key; /* of filters, up to BLOOM_BITS_MAX; 0: BLOOM_BITS_USUAL */
    /* If not 0, selects version 3, which has a history part. History is buffered and written in
     * *stripes* of this size, so that each part can be read in long sequential runs. */
    uint32_t stripe_size;
    /* If not 0, selects version 4, which requires a stripe size. This is the minimum number of rows
     * in a column block. Such a block has about four times the block size. */
    uint32_t column_rows_least;
    bool     bars_field_zero; /* see engine_allow_field_zero() */
    bool     has_groups;      /* selects version 5 instead of 4 */
};

/* Creates a writer for an empty table. Never returns NULL. */
struct table_writer *table_writer_new(const struct table_options *options);
/* Discards an unfinished table. Accepts NULL. */
void                 table_writer_free(struct table_writer *w);

/* Sets whether scans read the following entries, so that wide ones should get row groups. */
void table_writer_expect_scans(struct table_writer *w, bool are_scanned);
/* Appends an entry, which must sort after all earlier ones (asserted). Copies what it keeps. */
void table_writer_add(struct table_writer *w, const struct lsm_entry *e);
/* Appends the cursor's data block, of which `compressed` is the result of block_unseal(). It must
 * have no value blocks, and each of its keys must have no other entry in the table. */
void table_writer_add_block(struct table_writer *w, struct block_cursor *c, slice compressed);
/* Appends a buried tombstone, which has nothing to hide in older sources. */
void table_writer_bury(struct table_writer *w, const struct lsm_entry *e);
/* Adds a copy of a range tombstone. Range tombstones must come in order and must not touch
 * (asserted). They may be added at any time before the end, independently of the entries. */
void table_writer_add_clear(struct table_writer *w, const struct lsm_clear *clear);

/* Returns whether neither an entry nor a range tombstone was added. An empty table must not be
 * finished. */
bool table_writer_is_empty(const struct table_writer *w);

/* Estimates the file size if the table were finished now. */
uint64_t table_writer_size(const struct table_writer *w);

/* Returns the bytes to append to the file, in a malloc buffer. Between calls the caller may reset
 * it once they are written, or swap in another empty malloc buffer. */
struct buf *table_writer_output(struct table_writer *w);

/* Writes the rest of the table. The keys in *out are borrowed from the writer. Afterwards only
 * table_writer_output() and table_writer_free() may be called. */
void table_writer_finish(struct table_writer *w, struct table_properties *out);

#endif
