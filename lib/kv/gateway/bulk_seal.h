/* lib/kv/gateway/bulk_seal.h: the encryption of staged writes. Pure.
 *
 * Staged writes may lie in any region, also those of rows that are pinned to one. So each group of
 * keys (bulk_group()) has a random secret, which is stored only with the fences of that group.
 *
 *     secrets       { sized group | key of 32 bytes } ...
 *     sealed value  sized group | writes of that group, encrypted | tag */
#ifndef LINERA_KV_GATEWAY_BULK_SEAL_H
#define LINERA_KV_GATEWAY_BULK_SEAL_H

#include "base/status.h"
#include "storage/cipher.h"

/* Append a secret to a list. */
void  secrets_add(struct buf *secrets, slice group, const uint8_t key[CIPHER_KEY_SIZE]);
/* Take the first secret off a list, as a list of one. False: none is left. */
bool  secrets_take(slice *secrets, slice *one);
/* The group's secret, as a list of one; empty if it is missing. */
slice secrets_find(slice secrets, slice group);

/* Append the sealed value. `number` is that of its staged key: a secret sees none twice. */
void   staged_seal(slice secret, uint64_t number, slice writes, struct buf *out);
/* Append the writes of a sealed value, or nothing if the list lacks its secret. CORRUPT. */
status staged_open(slice secrets, uint64_t number, slice value, struct buf *out) MUST_CHECK;

#endif
