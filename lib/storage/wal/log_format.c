#include "storage/wal/log_format.h"

#include "base/assert.h"
#include "base/crc32c.h"

enum { CONTENT_SHIFT = 4 };

static const char segment_magic[8] = {'L', 'I', 'N', 'L', 'O', 'G', '\r', '\n'};
static const char end_magic[8] = {'L', 'I', 'N', 'E', 'N', 'D', '\r', '\n'};
static const char identity_magic[8] = {'L', 'I', 'N', 'S', 'T', 'O', '\r', '\n'};

/* Every header starts with the magic, the version, and at byte 12 the checksum of all other
 * bytes. */
static char *begin_header(struct buf *b, size_t size, const char *magic, uint32_t version)
{
    char *h = buf_reserve(b, size);

    memset(h, 0, size);
    memcpy(h, magic, 8);
    put_u32le(h + 8, version);
    return h;
}

static uint32_t header_crc(const char *h, size_t size)
{
    return crc32c(crc32c(0, h, 12), h + 16, size - 16);
}

static void end_header(struct buf *b, char *h, size_t size)
{
    put_u32le(h + 12, header_crc(h, size));
    buf_advance(b, size);
}

static bool header_is(slice bytes, size_t size, const char *magic)
{
    return bytes.size >= size && memcmp(bytes.data, magic, 8) == 0 &&
           get_u32le(bytes.data + 12) == header_crc(bytes.data, size);
}

void segment_header_put(struct buf *b, const struct segment_header *h)
{
    char *p = begin_header(b, SEGMENT_HEADER_SIZE, segment_magic,
                           h->is_encrypted ? LOG_VERSION_ENCRYPTED : LOG_VERSION);

    put_u64le(p + 16, h->segment);
    put_u64le(p + 24, h->first_sequence);
    put_u64le(p + 32, h->previous_segment);
    put_u32le(p + 40, h->previous_crc);
    put_u32le(p + 44, h->kept);
    memcpy(p + 48, h->incarnation, 16);
    end_header(b, p, SEGMENT_HEADER_SIZE);
    if (h->is_encrypted)
        file_seal_put(b, &h->seal);
}

bool segment_header_take(slice bytes, struct segment_header *out)
{
    const char *p = bytes.data;

    if (!header_is(bytes, SEGMENT_HEADER_SIZE, segment_magic) ||
        (get_u32le(p + 8) != LOG_VERSION && get_u32le(p + 8) != LOG_VERSION_ENCRYPTED))
        return false;
    out->is_encrypted = get_u32le(p + 8) == LOG_VERSION_ENCRYPTED;
    if (out->is_encrypted) {
        if (bytes.size < SEGMENT_HEADER_SIZE_MAX)
            return false;
        out->seal = file_seal_get(p + SEGMENT_HEADER_SIZE);
    }
    out->segment = get_u64le(p + 16);
    out->first_sequence = get_u64le(p + 24);
    out->previous_segment = get_u64le(p + 32);
    out->previous_crc = get_u32le(p + 40);
    out->kept = get_u32le(p + 44);
    memcpy(out->incarnation, p + 48, 16);
    return true;
}

size_t segment_header_size(bool is_encrypted)
{
    return is_encrypted ? SEGMENT_HEADER_SIZE_MAX : SEGMENT_HEADER_SIZE;
}

slice segment_header_bound(slice header)
{
    return slice_make(header.data, SEGMENT_HEADER_SIZE);
}

static size_t padding(size_t size)
{
    return (RECORD_ALIGN - size % RECORD_ALIGN) % RECORD_ALIGN;
}

size_t log_record_size(size_t payload_size)
{
    return RECORD_HEADER_SIZE + payload_size + padding(payload_size);
}

uint64_t log_record_size_of(const char *header)
{
    return log_record_size(get_u32le(header + 4));
}

bool log_record_is_cut(slice rest, uint64_t offset, uint64_t sequence, uint32_t previous)
{
    enum { SECTOR_SIZE = 512 };

    if (rest.size < 12 || get_u32le(rest.data + 8) != (uint32_t)sequence)
        return false;
    if (rest.size < RECORD_HEADER_SIZE)
        return true;
    /* A torn write may leave an old size before a new sequence, if a sector ends between them. */
    return (offset + 8) % SECTOR_SIZE != 0 && get_u32le(rest.data + 12) == previous &&
           log_record_size_of(rest.data) > rest.size;
}

/* Returns the associated data of a record's tag: the whole header except the checksum, which is
 * computed last. */
static slice bound_of(const char *header)
{
    return slice_make(header + 4, RECORD_HEADER_SIZE - 4);
}

struct log_generation log_generation(const uint8_t incarnation[16], uint64_t segment)
{
    char number[8];

    put_u64le(number, segment);
    return (struct log_generation){.segment = segment,
                                   .seed = crc32c(crc32c(0, incarnation, 16), number, 8)};
}

/* One byte of the generation. It rejects most false candidates before their checksum is
 * computed. */
static uint8_t tag_of(const struct log_generation *g)
{
    return (uint8_t)(g->seed >> 24);
}

static void put_header(char *h, const struct log_record *r, const struct log_generation *g,
                       size_t stored_size)
{
    ASSERT(r->synced <= r->sequence);
    put_u32le(h + 4, (uint32_t)stored_size);
    put_u32le(h + 8, (uint32_t)r->sequence);
    put_u32le(h + 12, r->previous);
    put_u16le(h + 16, (uint16_t)MIN(r->sequence - r->synced, (uint64_t)UINT16_MAX));
    h[18] = (char)(r->type | r->content << CONTENT_SHIFT);
    h[19] = (char)tag_of(g);
}

static void put_payload(struct buf *b, const char *header, slice payload, struct log_sealer *sealer)
{
    char nonce[CIPHER_NONCE_SIZE];

    if (sealer->cipher == NULL) {
        buf_append_slice(b, payload);
        return;
    }
    cipher_nonce(nonce, sealer->nonce++);
    seal_append(b, sealer->cipher, nonce, bound_of(header), payload);
}

void log_record_put(struct buf *b, struct log_record *r, const struct log_generation *g,
                    struct log_sealer *sealer)
{
    size_t stored = sealer->cipher != NULL ? sealed_size(r->payload.size) : r->payload.size;
    char  *h;

    r->size = log_record_size(stored);
    h = buf_reserve(b, r->size); /* all at once, so that `h` stays valid */
    put_header(h, r, g, stored);
    buf_advance(b, RECORD_HEADER_SIZE);
    put_payload(b, h, r->payload, sealer);
    memset(h + RECORD_HEADER_SIZE + stored, 0, padding(stored));
    buf_advance(b, padding(stored));
    r->crc = crc32c(g->seed, h + 4, RECORD_HEADER_SIZE - 4 + stored);
    put_u32le(h, r->crc);
}

bool log_record_open(const struct cipher *c, struct log_record *r, struct buf *plain)
{
    if (!seal_open(c, bound_of(r->payload.data - RECORD_HEADER_SIZE), r->payload, plain))
        return false;
    r->payload = buf_slice(plain);
    return true;
}

/* Returns the number closest to `near` that has these low 32 bits. */
static uint64_t widen(uint32_t low, uint64_t near)
{
    return near + (uint64_t)(int64_t)(int32_t)(low - (uint32_t)near);
}

slice log_record_seek(slice bytes, const struct log_generation *g)
{
    while (bytes.size >= RECORD_HEADER_SIZE) {
        const char *tag = memchr(bytes.data + 19, tag_of(g), bytes.size - 19);
        size_t      at = tag != NULL ? (size_t)(tag - bytes.data) - 19 : 0;

        if (tag == NULL)
            break;
        if (at % RECORD_ALIGN == 0)
            return slice_from(bytes, at);
        bytes = slice_from(bytes, at - at % RECORD_ALIGN + RECORD_ALIGN);
    }
    return SLICE_EMPTY;
}

bool log_record_take(slice *bytes, const struct log_generation *g, uint64_t near,
                     struct log_record *out)
{
    const char *h = bytes->data;
    size_t      size;
    unsigned    unsynced;

    if (bytes->size < RECORD_HEADER_SIZE || (uint8_t)h[19] != tag_of(g))
        return false;
    size = get_u32le(h + 4);
    if (size > bytes->size - RECORD_HEADER_SIZE)
        return false;
    out->type = (enum record_type)((uint8_t)h[18] & ((1 << CONTENT_SHIFT) - 1));
    out->content = (enum log_content)((uint8_t)h[18] >> CONTENT_SHIFT);
    if (out->type < RECORD_WHOLE || out->type > RECORD_MARK || out->content >= LOG_CONTENTS)
        return false;
    out->crc = get_u32le(h);
    if (out->crc != crc32c(g->seed, h + 4, RECORD_HEADER_SIZE - 4 + size))
        return false;
    unsynced = get_u16le(h + 16);
    out->segment = g->segment;
    out->sequence = widen(get_u32le(h + 8), near);
    out->synced = unsynced < UINT16_MAX && unsynced <= out->sequence ? out->sequence - unsynced : 0;
    out->previous = get_u32le(h + 12);
    out->size = log_record_size(size);
    out->payload = slice_make(h + RECORD_HEADER_SIZE, size);
    *bytes = slice_from(*bytes, out->size);
    return true;
}

void log_end_put(struct buf *b, const struct log_end *end)
{
    char *p = begin_header(b, LOG_END_SIZE, end_magic, LOG_END_VERSION);

    put_u64le(p + 16, end->sequence);
    put_u64le(p + 24, end->segment);
    put_u64le(p + 32, end->segment_size);
    put_u64le(p + 40, end->file_ids);
    memcpy(p + 48, end->incarnation, 16);
    end_header(b, p, LOG_END_SIZE);
}

bool log_end_take(slice bytes, struct log_end *out)
{
    const char *p = bytes.data;

    if (!header_is(bytes, LOG_END_SIZE, end_magic) || get_u32le(p + 8) != LOG_END_VERSION)
        return false;
    out->sequence = get_u64le(p + 16);
    out->segment = get_u64le(p + 24);
    out->segment_size = get_u64le(p + 32);
    out->file_ids = get_u64le(p + 40);
    memcpy(out->incarnation, p + 48, 16);
    return true;
}

/* 1.0-rc set this bit of the version, to keep out its builds without the newer parser. */
enum { NEEDS_DIALECT_17 = 1 << 16 };

void identity_put(struct buf *b, const struct identity *id)
{
    char *p = begin_header(b, IDENTITY_SIZE, identity_magic, id->version);

    memcpy(p + 16, id->cluster_id, 16);
    put_u64le(p + 32, id->node_id);
    put_u64le(p + 40, id->store_id);
    memcpy(p + 48, id->incarnation, 16);
    end_header(b, p, IDENTITY_SIZE);
}

bool identity_take(slice bytes, struct identity *out)
{
    const char *p = bytes.data;

    if (!header_is(bytes, IDENTITY_SIZE, identity_magic))
        return false;
    out->version = get_u32le(p + 8) & ~(uint32_t)NEEDS_DIALECT_17;
    memcpy(out->cluster_id, p + 16, 16);
    out->node_id = get_u64le(p + 32);
    out->store_id = get_u64le(p + 40);
    memcpy(out->incarnation, p + 48, 16);
    return true;
}

status identity_check_version(const struct identity *id, const char *dir)
{
    if (id->version >= IDENTITY_VERSION_OLDEST && id->version <= IDENTITY_VERSION)
        return STATUS_OK;
    return status_hint(
        status_new(ST_CONFIG_ERROR, "store \"%s\" has format version %u, not %d to %d", dir,
                   id->version, IDENTITY_VERSION_OLDEST, IDENTITY_VERSION),
        "Use the release that wrote the store. A finalized upgrade cannot be undone.");
}
