/* lib/repository/seal.h: bytes that are compressed, then encrypted or checksummed. Blocks, receipts
 * and the bodies of manifests are sealed (docs/formats.md). For this folder only. */
#ifndef LINERA_REPOSITORY_SEAL_H
#define LINERA_REPOSITORY_SEAL_H

#include "repository/link.h"

enum { SEAL_OVERHEAD = 21 };

/* What writer and reader of a link agree on. Zeroes: no encryption. */
struct seal_key {
    uint64_t key_id;
    uint8_t  share[LINK_KEY_SIZE]; /* the public half of the data key; manifests have it */
    uint8_t  bytes[LINK_KEY_SIZE];
};

/* INVALID_PARAMETER_VALUE: the owner is not a public key. */
status seal_key_of_writer(const struct link_data_key *key, struct seal_key *out) MUST_CHECK;
/* False: no writer makes this share. */
bool   seal_key_of_reader(const struct link_secret *secret, const uint8_t share[LINK_KEY_SIZE],
                          struct seal_key *out) MUST_CHECK;

#define SEAL_MANIFEST UINT64_MAX
#define SEAL_RECEIPT  (UINT64_MAX - 1)

/* Sealed bytes open only at their place. No two contents may have the same place. */
struct seal_place {
    uint64_t link, piece;
    uint64_t number; /* of a block in its piece, or one of the above */
    slice    header;
};

/* Append to `out`. Nobody may touch `raw` or `out` meanwhile. */
status MAY_YIELD seal(struct env *env, const struct seal_key *key, const struct seal_place *place,
                      slice raw, struct buf *out) MUST_CHECK;
/* Replace the content of `out`. CORRUPT; the caller adds the name of the object. */
status MAY_YIELD unseal(struct env *env, const struct seal_key *key, const struct seal_place *place,
                        slice sealed, size_t size_max, struct buf *out) MUST_CHECK;

#endif
