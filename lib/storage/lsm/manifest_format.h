/* lib/storage/lsm/manifest_format.h: table metadata and version edits (LevelDB's FileMetaData and
 * VersionEdit), and their encoding in the manifest (docs/reference/formats.md). Pure functions for
 * any thread.
 *
 * A manifest consists of a header and of records that each hold an edit. Records are numbered
 * consecutively, and contain their manifest's number and the previous record's checksum, so a
 * misplaced record is invalid. Each record also states which records were durable when it was
 * written, which distinguishes a torn tail from damage. A record without payload is a *mark*, and
 * states only that. */
#ifndef LINERA_STORAGE_LSM_MANIFEST_FORMAT_H
#define LINERA_STORAGE_LSM_MANIFEST_FORMAT_H

#include "base/buf.h"
#include "base/compiler.h"
#include "base/status.h"
#include "hlc/hlc.h"
#include "storage/gc_map.h"
#include "storage/keyring.h"

enum {
    LSM_LEVELS = 7,
    MANIFEST_VERSION = 1,
    MANIFEST_VERSION_ENCRYPTED = 2, /* the same, encrypted */
    MANIFEST_HEADER_SIZE = 64,      /* without the seal; also the size of `current` */
    MANIFEST_RECORD_HEADER_SIZE = 40,
    MANIFEST_RECORD_ALIGN = 8,
    MANIFEST_EDIT_SIZE_MAX = 64 << 20, /* of a payload */
    MANIFEST_KEY_SIZE_MAX = 16 << 10,  /* of a bound, including the key space byte */
};

/* These limits keep sums of file numbers and table sizes far from overflow. */
#define MANIFEST_NUMBER_MAX     (UINT64_MAX >> 1)
#define MANIFEST_TABLE_SIZE_MAX (UINT64_C(1) << 48)

/* ---- tables and edits ---- */

/* The metadata of a table in the manifest. Keys begin with their key space byte. */
struct table_meta {
    uint64_t         number;    /* of the file; never 0 */
    uint64_t         size;      /* file size */
    uint64_t         copy_size; /* of its column chunks, which no span's size includes */
    uint32_t         level;
    /* All entries and range tombstones lie within [least, greatest], or within [least, greatest) if
     * `greatest_open` is set. In that case `greatest` is the end of a range tombstone (greatest_ts
     * in the table's properties is UINT64_MAX), and the level's next table may start at that
     * key. */
    slice            least, greatest;
    bool             greatest_open;
    hlc_ts           ts_min, ts_max; /* of all entries; both 0 without any */
    uint64_t         entries;        /* of all kinds */
    uint64_t         keys;           /* distinct keys; 0: not counted */
    uint64_t         tombstones;     /* entries of kind LSM_TOMBSTONE */
    uint64_t         cleared;        /* entries of kind LSM_CLEARED */
    uint64_t         clears;
    uint64_t         raw_size;   /* keys and values before compression */
    uint64_t         created_us; /* wall clock */
    hlc_ts           gc_ts;      /* GC threshold applied when the table was written; 0: none */
    /* If not 0, overrides the timestamp of every entry, like RocksDB's global sequence number. Such
     * a table was written before its commit timestamp was known, and has one version per key. */
    hlc_ts           global_ts;
    /* The file must have this seal, or it is the wrong file. key_id 0: not encrypted. */
    struct file_seal seal;
};

struct table_ref {
    uint32_t level;
    uint64_t number;
};

struct applied_index {
    uint64_t range_id;
    uint64_t index; /* 0: the range was removed */
};

/* An atomic change to the set of tables and the related state. In level 0, tables added later are
 * newer, both across edits and within one edit. Removals are applied before additions, so an edit
 * can move a table to another level. An edit owns its memory. */
struct manifest_edit {
    struct heap          *heap;
    struct table_meta    *added;
    size_t                added_count, added_capacity;
    struct table_ref     *removed;
    size_t                removed_count, removed_capacity;
    struct applied_index *applied;
    size_t                applied_count, applied_capacity;
    struct gc_threshold  *gc;
    size_t                gc_count, gc_capacity;
    uint64_t              log_sequence;     /* first log record not in tables; 0: unchanged */
    uint64_t              next_file_number; /* 0: unchanged; manifest_append() sets it */
    /* Not stored. The edit only replaces one table of level 0, and its new tables inherit that
     * table's age. */
    bool                  is_in_place;
};

/* Allocates from `heap` (NULL: malloc), and not before the first addition. */
void manifest_edit_init(struct manifest_edit *e, struct heap *heap);
void manifest_edit_deinit(struct manifest_edit *e);
/* Empties the edit. */
void manifest_edit_reset(struct manifest_edit *e);
bool manifest_edit_is_empty(const struct manifest_edit *e);
/* Keys are copied. */
void manifest_edit_add(struct manifest_edit *e, const struct table_meta *t);
void manifest_edit_remove(struct manifest_edit *e, uint32_t level, uint64_t number);
/* Returns whether the edit removes the table from its level. */
bool manifest_edit_removes(const struct manifest_edit *e, const struct table_meta *t);
void manifest_edit_set_applied(struct manifest_edit *e, uint64_t range_id, uint64_t index);
/* Raises the GC threshold of the span, except where it is already higher. Copies the bounds. */
void manifest_edit_set_gc(struct manifest_edit *e, slice start, slice end, hlc_ts ts);

/* Copies `t`. Its keys go into one allocation from `heap`, which table_meta_free() frees. */
void table_meta_copy(struct heap *heap, const struct table_meta *t, struct table_meta *out);
void table_meta_free(struct table_meta *t);

bool gc_threshold_is_valid(const struct gc_threshold *g);

/* Returns whether the number and level are valid, and the bounds are ordered and not too long. */
bool table_meta_is_valid(const struct table_meta *t);
/* Returns whether `key` is within the table's bounds. */
bool table_meta_covers(const struct table_meta *t, slice key);
/* Returns whether the table's bounds overlap [start, end). An empty `end` means no upper bound. */
bool table_meta_overlaps(const struct table_meta *t, slice start, slice end);
/* Returns whether the table lies entirely within [start, end). */
bool table_meta_is_inside(const struct table_meta *t, slice start, slice end);
/* Whether all of `a` is before all of `b`. */
bool table_meta_is_before(const struct table_meta *a, const struct table_meta *b);
/* For sort_stable(): orders pointers to table_meta by their least keys. */
int  table_meta_compare(const void *a, const void *b, void *ctx);

/* ---- encoding ---- */

/* Encodes a record's payload. Equal edits have equal encodings. */
void   manifest_edit_put(struct buf *b, const struct manifest_edit *e);
/* Decodes `payload` into the empty edit. CORRUPT: manifest_edit_put() cannot have written it.
 * CONFIG_ERROR: it has a field that only a newer release knows. After an error the edit is
 * empty. */
status manifest_edit_take(slice payload, struct manifest_edit *e) MUST_CHECK;

struct manifest_header {
    uint64_t         number;          /* of the manifest's file */
    uint64_t         first_edit;      /* number of the first record */
    uint64_t         whole_size;      /* bytes synced before `current` named the file; never torn */
    uint8_t          incarnation[16]; /* of the store */
    uint32_t         crc;             /* set by put and take; the first record chains to it */
    bool             is_encrypted;    /* `seal` identifies the key */
    struct file_seal seal;
};

void   manifest_header_put(struct buf *b, struct manifest_header *h);
/* CORRUPT; CONFIG_ERROR: a version that this program does not know. */
status manifest_header_take(slice bytes, struct manifest_header *out) MUST_CHECK;
/* Returns the offset of the first record. */
size_t manifest_header_size(bool is_encrypted);
/* Returns the bytes from which the manifest's key is derived: the header up to its seal. `header`
 * is the start of the file. */
slice  manifest_header_bound(slice header);

/* The file `current`, which names the active manifest. */
void   manifest_current_put(struct buf *b, uint64_t number, const uint8_t incarnation[16]);
status manifest_current_take(slice bytes, uint64_t *number, uint8_t incarnation[16]) MUST_CHECK;

struct manifest_record {
    uint64_t manifest; /* number of the file */
    uint64_t edit;     /* number of the edit, counted over all manifests of the store */
    uint64_t synced;   /* edits below this were durable when this one was written */
    uint32_t previous; /* checksum of the previous record, or of the header */
    uint32_t crc;      /* its own checksum; set by put and take */
    size_t   size;     /* total size in the file; set by put and take */
    slice    payload;  /* empty: a mark */
};

/* Returns the size of a record with this content. */
size_t manifest_record_size(size_t content_size, bool is_encrypted);
/* Appends the record, and sets r->crc and r->size. With `c` the payload is encrypted, and `nonce`
 * must be new. */
void   manifest_record_put(struct buf *b, struct manifest_record *r, const struct cipher *c,
                           const char nonce[CIPHER_NONCE_SIZE]);
/* Decodes and consumes a record of this manifest from *bytes. Returns false, leaving *bytes
 * unchanged, if there is none with a valid checksum. The payload points into *bytes and may be
 * encrypted. */
bool   manifest_record_take(slice *bytes, uint64_t manifest, struct manifest_record *out);
/* Decrypts the payload of a record from an encrypted manifest into *plain. Returns false if the
 * record was tampered with and its checksum recomputed. */
bool   manifest_record_open(const struct cipher *c, struct manifest_record *r, struct buf *plain)
    MUST_CHECK;

#endif
