/* lib/storage/lsm/sstable/table_format.h: the SSTable file format, except for blocks of entries
 * (block.h) and filters (bloom.h). docs/reference/formats.md specifies the bytes. Pure functions
 * for any thread.
 *
 *     | data and value blocks ... | filters | index | clears | properties | footer |
 *
 * Everything but the footer is a block. Every block is written through block_seal(), which
 * compresses it and adds a checksum or encrypts it, and is read through block_open().
 *
 * The index is partitioned, as in RocksDB, and has at least two levels. Blocks of level 1
 * ("partitions") point to data blocks, and higher blocks point to the level below. The footer
 * points to the root, which has level 2 unless keys have thousands of bytes. Each partition has one
 * filter, which its entry on level 2 points to. A table that has only range tombstones has no
 * index.
 *
 * A table of version 3 has two *parts*, each with its own blocks, filters and index. The *newest*
 * part has at most one entry per key, the newest in the table. The *history* part has all others,
 * and *buried* tombstones: newest entries that had nothing to hide in older sources. For history,
 * the index summaries record when a newer entry shadowed an entry, or the timestamp of a buried
 * tombstone. A block that starts with a version under a buried tombstone contains no other key. A
 * data block directly follows its value blocks.
 *
 * In a table of version 4, the data blocks of the newest part are column blocks wherever their
 * entries allow it. From version 5, they may also be the headers of row groups (row_group.h), whose
 * chunks count as value blocks. The summaries omit column chunks, so a compaction skips them. */
#ifndef LINERA_STORAGE_LSM_SSTABLE_TABLE_FORMAT_H
#define LINERA_STORAGE_LSM_SSTABLE_TABLE_FORMAT_H

#include "storage/lsm/sstable/block.h"
#include "storage/lsm/sstable/bloom.h"
#include "storage/keyring.h"

enum {
    TABLE_VERSION = 1,
    TABLE_VERSION_ENCRYPTED = 2, /* the same, encrypted */
    TABLE_VERSION_PARTS = 3,     /* with a history part, encrypted or not */
    TABLE_VERSION_COLUMNS = 4,   /* the same, with column blocks */
    TABLE_VERSION_GROUPS = 5,    /* the same, with row groups */
    TABLE_FOOTER_SIZE = 96,
    TABLE_SEAL_SIZE = FILE_SEAL_SIZE + CIPHER_TAG_SIZE, /* precedes the footer if encrypted */
    TABLE_FOOTER_SIZE_MAX = TABLE_FOOTER_SIZE + TABLE_SEAL_SIZE,
    BLOCK_TRAILER_SIZE = 9, /* compression u8, checksum u64 */
    BLOCK_TRAILER_SIZE_ENCRYPTED = 1 + CIPHER_TAG_SIZE,
    TABLE_BLOCK_SIZE_MAX = 256 << 20, /* uncompressed; for a value or the range tombstones */
    TABLE_PROPERTIES_SIZE_MAX = 1 << 16,
    /* The bound of a range tombstone may be one byte longer than the longest key. */
    TABLE_BOUND_SIZE_MAX = BLOCK_KEY_SIZE_MAX + 1,
};

/* Tables of versions 1 and 2 have all their entries in the first part. */
enum table_part { TABLE_NEWEST, TABLE_HISTORY, TABLE_PARTS };

enum block_compression {
    COMPRESSION_NONE = 0,
    COMPRESSION_LZ4 = 1,
    COMPRESSION_ZSTD = 2,
};

/* ---- sealing: compression, and checksums or encryption ---- */

/* The per-table parameters for sealing and opening blocks. They bind a block to its table, so a
 * block from another table or another offset fails verification. */
struct table_seal {
    uint64_t             number;    /* the table's file number */
    const struct cipher *cipher;    /* with the table's own key, borrowed; NULL: not encrypted */
    hlc_ts               global_ts; /* overrides the stored timestamps, unless 0 */
};

/* Holds the compression contexts, which are created on first use (about 150 KiB for ZSTD), and the
 * last decrypted block. One thread at a time may use it, for any number of tables. */
struct block_codec;

/* Allocates from `heap` (NULL: malloc). Aborts the process if memory is exhausted. */
struct block_codec *block_codec_new(struct heap *heap);
/* Accepts NULL. */
void                block_codec_free(struct block_codec *c);

/* Appends `content` as a block at `offset` of the file, and stores its handle, with `raw_size`, in
 * *out. Compresses it if that saves at least an eighth. */
void block_seal(struct block_codec *c, const struct table_seal *seal,
                enum block_compression compression, uint64_t offset, slice content,
                uint32_t raw_size, struct buf *file, struct block_handle *out);

/* Verifies and decodes the file's bytes [h->offset, h->offset + h->size) into `b`, which has
 * h->raw_size bytes, and sets its content_size. CORRUPT: the checksum or tag is wrong, or the
 * content is too long; the content of `b` is then unspecified. May also return OUT_OF_MEMORY. */
status block_open(struct block_codec *c, const struct table_seal *seal,
                  const struct block_handle *h, slice stored, struct block *b) MUST_CHECK;
/* The two steps of block_open(). *compressed is the content and its compression byte. It is valid
 * as long as `stored`, and until the codec unseals another block. */
status block_unseal(struct block_codec *c, const struct table_seal *seal,
                    const struct block_handle *h, slice stored, slice *compressed) MUST_CHECK;
status block_decompress(struct block_codec *c, slice compressed, struct block *b) MUST_CHECK;
/* As block_seal(), for a result of block_unseal(). */
void   block_reseal(const struct table_seal *seal, uint64_t offset, slice compressed,
                    uint32_t raw_size, struct buf *file, struct block_handle *out);

/* Returns CORRUPT unless the block lies before the footer of a file of this size, and its raw size
 * is at most `raw_size_max`. Call it before allocating memory for the block. */
status block_handle_check(const struct block_handle *h, uint64_t file_size, uint32_t raw_size_max)
    MUST_CHECK;

/* ---- footer ---- */

/* The last bytes of a table. */
struct table_footer {
    uint64_t            number;      /* of the table */
    uint32_t            index_level; /* of the root of the index; 0: no entries, no index */
    struct block_handle index;       /* the root; zeros when there is none */
    bool     has_parts; /* from version 3 on; the two fields above describe the newest part ... */
    uint32_t history_level; /* ... and these the history part */
    struct block_handle history;
    bool                has_columns; /* from version 4 on */
    bool                has_groups;  /* version 5 */
    bool                is_grouped;  /* a rewrite would put no further rows into row groups */
    struct block_handle clears;      /* zeros when there are none */
    struct block_handle properties;
    struct file_seal    seal; /* identifies the table's key; key_id 0: not encrypted */
};

uint32_t table_footer_version(const struct table_footer *f);
/* `cipher` is the table's; NULL when f->seal.key_id is 0. */
void     table_footer_put(struct buf *b, const struct table_footer *f, const struct cipher *cipher);
/* Decodes the footer of the file `number`, which has `file_size` bytes. `bytes` are its last
 * TABLE_FOOTER_SIZE_MAX bytes, or the whole file if it is shorter. Validates everything but the
 * tag, so on success every handle lies within the file. CORRUPT: it is damaged.
 * FEATURE_NOT_SUPPORTED: the version is unknown. */
status table_footer_take(slice bytes, uint64_t number, uint64_t file_size, struct table_footer *out)
    MUST_CHECK;
/* Verifies the footer tag of an encrypted table. `bytes` is as above. */
bool   table_footer_open(slice bytes, const struct cipher *cipher) MUST_CHECK;
/* Returns the number of bytes that follow the last block. */
size_t table_footer_size(const struct table_footer *f);
/* Derives the cipher of the table with this number and seal, like keyring_cipher(). The caller must
 * cipher_free() it. */
status table_cipher(const struct keyring *k, struct heap *heap, uint64_t number,
                    const struct file_seal *seal, struct cipher **out) MUST_CHECK;

/* ---- properties ---- */

/* Bounds and statistics of a table, for planning compactions. The keys are borrowed from the
 * writer, or from the decoded bytes. */
struct table_properties {
    /* Every entry lies between (least_key, least_ts) and (greatest_key, greatest_ts), inclusive, in
     * entry order. Every range tombstone lies within [least_key, greatest_key). If a range
     * tombstone starts the table, least_ts is UINT64_MAX. If one ends the table, greatest_key is
     * its end and greatest_ts is UINT64_MAX. */
    slice    least_key, greatest_key;
    hlc_ts   least_ts, greatest_ts;
    hlc_ts   ts_min, ts_max; /* of versioned entries of any kind; both 0 without any */
    uint64_t entries;        /* of all kinds */
    uint64_t keys;           /* distinct keys; the other entries are older versions */
    uint64_t tombstones;
    uint64_t cleared;
    uint64_t clears;
    uint64_t raw_key_size, raw_value_size; /* sums over entries, before any compression */
    uint64_t data_size;                    /* of data and value blocks, in the file */
    uint64_t data_blocks, value_blocks;
    uint64_t created_us; /* wall clock, from the options */
    uint64_t file_size;  /* not encoded, but taken from the file */
    uint64_t copy_size;  /* of column chunks; not encoded, and known only to the writer */

    /* From version 3 on; otherwise 0. */
    uint64_t buried;           /* buried tombstones */
    hlc_ts   buried_max;       /* the timestamp of the newest of them */
    uint64_t cleared_versions; /* CLEARED entries of versioned keys */
};

/* Encodes all fields but file_size, in a self-delimiting form. */
void   table_properties_put(struct buf *b, const struct table_properties *p);
/* Decodes and consumes the properties from *bytes, and sets file_size to 0. After CORRUPT, *bytes
 * is unspecified. */
status table_properties_take(slice *bytes, struct table_properties *out) MUST_CHECK;
/* The same for the fields that version 3 appends. */
void   table_properties_put_parts(struct buf *b, const struct table_properties *p);
status table_properties_take_parts(slice *bytes, struct table_properties *out) MUST_CHECK;
/* Copies `p`. Its keys go into one allocation from `heap`, at least_key.data, which
 * table_properties_free() frees. */
void   table_properties_copy(struct heap *heap, const struct table_properties *p,
                             struct table_properties *out);
void   table_properties_free(struct table_properties *p);

/* ---- range tombstones ---- */

/* Appends one range tombstone. Their block is a plain concatenation. */
void   table_clear_put(struct buf *b, const struct lsm_clear *clear);
/* Decodes a block of range tombstones. On success *out has *count of them, at least one. The caller
 * must heap_free() the array, whose slices borrow from `raw`. CORRUPT: the encoding is invalid, or
 * they are not sorted and disjoint. */
status table_clears_take(struct heap *heap, slice raw, struct lsm_clear **out, size_t *count)
    MUST_CHECK;

#endif
