#include "client/store_key.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include <sodium.h>

#include "base/ascii.h"
#include "base/text_file.h"
#include "env/secret_command.h"

/* Read to EOF, or far enough to see that the input is too long for a key. */
static size_t read_all(FILE *f, char *bytes, size_t size_max)
{
    size_t size;

    (void)setvbuf(f, NULL, _IONBF, 0); /* a stdio buffer would keep the key in memory */
    size = fread(bytes, 1, size_max, f);
    return size == size_max && fgetc(f) != EOF ? size_max + 1 : size;
}

static status read_file(const char *noun, const char *path, char *bytes, size_t size_max,
                        size_t *size)
{
    FILE *f = fopen(path, "re");

    if (f == NULL)
        return status_hint(
            status_new(ST_CONFIG_ERROR, "could not read the %s: %s", noun, strerror(errno)),
            "Specify a file name or '|COMMAND', not the key itself.");
    *size = read_all(f, bytes, size_max);
    fclose(f);
    return STATUS_OK;
}

static bool parse(const char *bytes, size_t size, uint8_t key[STORE_KEY_BYTES])
{
    slice  digits = ascii_trim(text_file_body(slice_make(bytes, size)));
    size_t n;

    if (digits.size == 2 * STORE_KEY_BYTES)
        return sodium_hex2bin(key, STORE_KEY_BYTES, digits.data, digits.size, NULL, &n, NULL) ==
                   0 &&
               n == STORE_KEY_BYTES;
    if (size != STORE_KEY_BYTES)
        return false;
    memcpy(key, bytes, STORE_KEY_BYTES);
    return true;
}

/* Errors quote the source only if it is an existing file. Any other source may contain a secret. */
static status read_key(const struct secret_command *c, const char *source,
                       uint8_t key[STORE_KEY_BYTES])
{
    char   bytes[4 * STORE_KEY_BYTES]; /* the digits, a byte-order mark, and white space */
    size_t size = 0;
    status st = source[0] == '|' ? secret_command_run(c, source + 1, bytes, sizeof bytes, &size)
                                 : read_file(c->noun, source, bytes, sizeof bytes, &size);

    if (st_ok(st) && (size > sizeof bytes || !parse(bytes, size, key)))
        st = status_hint(
            status_new(ST_CONFIG_ERROR,
                       "%s is not a valid %s: expected 32 bytes or 64 hexadecimal digits in ASCII",
                       source[0] == '|' ? "the output of the command" : source, c->noun),
            "Generate one with: openssl rand -hex 32");
    sodium_memzero(bytes, sizeof bytes);
    return st;
}

status store_key_read_within(const char *source, uint64_t timeout_us, const atomic_bool *give_up,
                             uint8_t key[STORE_KEY_BYTES])
{
    struct secret_command c = {.noun = "store key", .timeout_us = timeout_us, .give_up = give_up};

    return read_key(&c, source, key);
}

status backup_key_read(const char *source, uint8_t key[STORE_KEY_BYTES])
{
    struct secret_command c = {.noun = "backup key", .timeout_us = STORE_KEY_TIMEOUT_US};

    return read_key(&c, source, key);
}

status store_key_read(const char *source, uint8_t key[STORE_KEY_BYTES])
{
    return store_key_read_within(source, STORE_KEY_TIMEOUT_US, NULL, key);
}
