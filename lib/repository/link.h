/* lib/repository/link.h: the units of a repository, and their keys (docs/design/20-backups.md).
 *
 * All that is read from a repository is foreign input. CORRUPT and UNDEFINED_FILE name the object.
 * INVALID_PASSWORD: the key is missing or wrong. FEATURE_NOT_SUPPORTED: a newer format. */
#ifndef LINERA_REPOSITORY_LINK_H
#define LINERA_REPOSITORY_LINK_H

#include "hlc/hlc.h"
#include "objstore/objstore.h"

enum { LINK_KEY_SIZE = 32 };

/* What the operator holds. It reads. */
struct link_secret {
    uint8_t bytes[LINK_KEY_SIZE];
};

/* What a cluster keeps. It only writes. All zeroes: no encryption. */
struct link_public_key {
    uint8_t bytes[LINK_KEY_SIZE];
};

/* The key of one backup, or of many segments; it may be stored and sent as bytes. */
struct link_data_key {
    struct link_public_key owner;
    uint8_t                bytes[LINK_KEY_SIZE];
};

/* From the text of a key file. INVALID_PARAMETER_VALUE says what such a file looks like. */
status                 link_secret_parse(slice text, struct link_secret *out) MUST_CHECK;
struct link_public_key link_public_key_of(const struct link_secret *secret);
struct link_data_key   link_data_key_new(struct env *env, const struct link_public_key *owner);
/* The `key_id` of the links that are written with this key. */
uint64_t               link_key_id(const struct link_public_key *owner);

/* The text of a public key ends in check digits. Nobody could read a backup that was written with a
 * mistyped key, or with the secret in its place. */
struct link_key_text {
    char text[2 * (LINK_KEY_SIZE + 4) + 1];
};
struct link_key_text link_public_key_text(const struct link_public_key *key);
bool                 link_public_key_parse(const char *text, struct link_public_key *out);

/* The numbers are stored. */
enum link_kind { LINK_FULL, LINK_INCREMENTAL, LINK_SEGMENT };

/* Zeroes: the whole cluster. The names are those of the link's time. */
struct link_scope {
    uint32_t    database_oid, table_oid;
    const char *database, *table;
    const char *schema; /* of the table; NULL: not known */
};

/* The plain part of a manifest. Ids are random and not 0; people see 16 hex digits. */
struct link_header {
    uint64_t          id;
    enum link_kind    kind;
    uint64_t          parent;   /* it ends at `from`; 0: a full backup, or a first segment */
    hlc_ts            from, to; /* equal in a full backup, and only there */
    uint64_t          cluster;
    struct link_scope scope;
    uint64_t          base;     /* segments: the newest complete backup of the cluster; 0: none */
    hlc_ts            gap_from; /* a first segment: where the archive before it has ended, or 0 */
    /* Set by link_finish(). `raw_size` counts keys and values. */
    uint64_t          key_id; /* the same for links of one operator's key; 0: not encrypted */
    uint64_t          file_count, stored_size, raw_size;
};

#endif
