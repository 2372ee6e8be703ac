/* lib/storage/wal/log_format.h: the on-disk format of log segments
 * (docs/reference/formats.md). The functions are pure, so they can be fuzzed. Internal to
 * lib/storage.
 *
 * All integers are little-endian. Every checksum is CRC-32C. */
#ifndef LINERA_STORAGE_WAL_LOG_FORMAT_H
#define LINERA_STORAGE_WAL_LOG_FORMAT_H

#include "base/buf.h"
#include "storage/keyring.h"

enum {
    LOG_VERSION = 4,
    LOG_VERSION_ENCRYPTED = 5, /* version 4 with encryption */
    SEGMENT_HEADER_SIZE = 64,
    SEGMENT_HEADER_SIZE_MAX = SEGMENT_HEADER_SIZE + FILE_SEAL_SIZE, /* when encrypted */
    RECORD_HEADER_SIZE = 20,
    RECORD_ALIGN = 4,
    IDENTITY_VERSION_OLDEST = 2,
    IDENTITY_VERSION = 7, /* also versions the store's format as a whole */
    IDENTITY_SIZE = 64,
    LOG_END_VERSION = 1,
    LOG_END_SIZE = 64,
};

/* Starts a segment, and is written together with its first records. */
struct segment_header {
    uint64_t         segment; /* its number; if the file name differs, it is not started yet */
    uint64_t         first_sequence;   /* of its first record; the previous segment ends here */
    uint64_t         previous_segment; /* the previous started segment; 0 for the first */
    uint32_t         previous_crc;     /* of the last valid record before this segment */
    uint32_t         kept; /* distance back to the oldest segment that a Raft log needs */
    uint8_t          incarnation[16]; /* of the store */
    bool             is_encrypted;    /* `seal` identifies the key */
    struct file_seal seal;
};

/* The kind of batch that a record holds, in whole or in part. */
enum log_content {
    LOG_BATCH, /* an engine batch (batch.h), not replicated */
    LOG_RAFT,  /* a batch of changes to Raft logs (raft_format.h) */
    LOG_CONTENTS,
};

enum record_type {
    RECORD_WHOLE = 1, /* a batch in one record */
    RECORD_FIRST,     /* a fragmented batch is valid once its last record is written */
    RECORD_MIDDLE,
    RECORD_LAST,
    RECORD_MARK, /* no batch: carries `synced` only */
};

/* Identifies the records of one segment of one store. It seeds their checksums, so that leftover
 * records in a recycled file and records of another store are invalid. */
struct log_generation {
    uint64_t segment;
    uint32_t seed;
};

struct log_record {
    enum record_type type;
    enum log_content content;
    uint64_t         segment;  /* that contains it; set by take */
    uint64_t         sequence; /* consecutive, from 1 */
    /* Records below this sequence were durable when this one was written. After decoding it may be
     * 0, for unknown, if that was 65535 records earlier. */
    uint64_t         synced;
    uint32_t         previous; /* checksum of the previous record */
    uint32_t         crc;      /* its own checksum; set by put and take */
    size_t           size;     /* total size in the file; set by put and take */
    slice            payload;
};

void   segment_header_put(struct buf *b, const struct segment_header *h);
/* Returns false if the segment was never started or its header is damaged. */
bool   segment_header_take(slice bytes, struct segment_header *out);
/* Returns the offset of the first record. */
size_t segment_header_size(bool is_encrypted);
/* Returns the bytes from which the segment's key is derived: the header up to its seal. `header` is
 * the start of the segment. */
slice  segment_header_bound(slice header);

/* The encryption state of a segment being written. All zeros means no encryption. */
struct log_sealer {
    struct cipher *cipher;
    uint64_t       nonce; /* of the next record; never decreases */
};

struct log_generation log_generation(const uint8_t incarnation[16], uint64_t segment);

/* Returns the size of a record with this payload, including padding. */
size_t   log_record_size(size_t payload_size);
/* Returns the record size claimed by `header`, which is RECORD_HEADER_SIZE unverified bytes. */
uint64_t log_record_size_of(const char *header);
/* Returns whether `rest`, the part of a segment from `offset` to its end, has the start of the
 * expected record but not its end. A crash cannot cause that, because segments are preallocated. */
bool     log_record_is_cut(slice rest, uint64_t offset, uint64_t sequence, uint32_t previous);
/* Append; sets r->crc and r->size. */
void     log_record_put(struct buf *b, struct log_record *r, const struct log_generation *g,
                        struct log_sealer *sealer);
/* Decodes and consumes a record of this generation from *bytes. Returns false, leaving *bytes
 * unchanged, if there is none with a valid checksum. The payload points into *bytes and may be
 * encrypted. A record stores only the low 32 bits of its sequence; the rest comes from `near`,
 * which must be within 2^31 of it. */
bool     log_record_take(slice *bytes, const struct log_generation *g, uint64_t near,
                         struct log_record *out);
/* Skips to the first multiple of RECORD_ALIGN at which such a record could start. Returns the
 * remaining bytes, which are empty if there is none. */
slice    log_record_seek(slice bytes, const struct log_generation *g);
/* Decrypts the payload of a record from an encrypted segment into *plain. Returns false if the
 * record was tampered with and its checksum recomputed. */
bool log_record_open(const struct cipher *c, struct log_record *r, struct buf *plain) MUST_CHECK;

struct identity {
    uint32_t version;
    uint8_t  cluster_id[16];
    uint64_t node_id, store_id;
    uint8_t  incarnation[16];
};

/* How far the log reached when the store was closed (log_end.h). */
struct log_end {
    uint64_t sequence;              /* records below it are durable */
    uint64_t segment, segment_size; /* a segment whose file has at least this size; 0: none */
    uint64_t file_ids; /* of that segment and of "end" itself, to reveal a copy; 0: unknown */
    uint8_t  incarnation[16];
};

void log_end_put(struct buf *b, const struct log_end *end);
bool log_end_take(slice bytes, struct log_end *out);

void   identity_put(struct buf *b, const struct identity *id);
/* Decodes an identity file, including its version. Returns false if the magic or the checksum is
 * wrong. */
bool   identity_take(slice bytes, struct identity *out);
/* CONFIG_ERROR: this program does not know the version of the store in `dir`. */
status identity_check_version(const struct identity *id, const char *dir) MUST_CHECK;

#endif
