/* lib/client/store_key.h: the key of an encrypted store, as programs are given it: --store-key
 * FILE, or --store-key '|COMMAND' for one that a key manager holds. */
#ifndef LINERA_CLIENT_STORE_KEY_H
#define LINERA_CLIENT_STORE_KEY_H

#include <stdatomic.h>
#include <stdint.h>

#include "base/status.h"

enum { STORE_KEY_BYTES = 32, STORE_KEY_TIMEOUT_US = 20 * 1000 * 1000 };

/* Read the file, or what the command behind '|' prints, which /bin/sh runs: 32 bytes, or 64
 * hexadecimal digits and a line's end. Blocks. No error has anything of the key in it.
 * CONNECTION_FAILURE: the command has failed, printed nothing or taken more than
 * STORE_KEY_TIMEOUT_US, and another try may succeed. CONFIG_ERROR: none will. */
status store_key_read(const char *source, uint8_t key[STORE_KEY_BYTES]) MUST_CHECK;
/* The same with another time limit. Any thread may end the command early by setting *give_up. */
status store_key_read_within(const char *source, uint64_t timeout_us, const atomic_bool *give_up,
                             uint8_t key[STORE_KEY_BYTES]) MUST_CHECK;
/* store_key_read() for the key of backups, which has the same forms. */
status backup_key_read(const char *source, uint8_t key[STORE_KEY_BYTES]) MUST_CHECK;

#endif
