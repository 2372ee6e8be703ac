/* lib/storage/lsm/manifest.h: the manifest, an on-disk log of version edits that defines which
 * SSTables make up a store, as in LevelDB.
 *
 * The file `current` names the active manifest, "<20 digits>.manifest". An edit takes effect when
 * its record is durable. The manifest is rewritten when it has grown too large, and before the
 * first append after a torn tail.
 *
 * Invariants. crash_everywhere, crash_in_recovery and failed_syncs in
 * tests/unit/storage/test_manifest.c check their effect: after a crash or a failed sync, recovery
 * finds every acknowledged edit.
 * 1. At most the last edit in the file is not durable, and nothing is appended after a torn tail.
 * 2. After manifest_finish_recovery(), everything that was read is durable. An edit that might
 *    exist only in the page cache, after a failed sync, is written and synced again.
 * 3. A manifest and its directory entry are durable before `current` names it. The old manifest is
 *    deleted only after `current` is durable too.
 * 4. The file `manifest-end` counts an edit after it is durable, and before it is applied. */
#ifndef LINERA_STORAGE_LSM_MANIFEST_H
#define LINERA_STORAGE_LSM_MANIFEST_H

#include "env/file.h"
#include "storage/lsm/version.h"

struct manifest;

struct manifest_options {
    const char           *dir;             /* of the store; copied */
    uint8_t               incarnation[16]; /* a different one in the files is CORRUPT */
    /* Must outlive the manifest. NULL: the store is not encrypted. */
    const struct keyring *keyring;
    uint64_t rewrite_size; /* rewrite above this size and twice the state's size; 0: 4 MiB */
};

/* Whether the directory has a manifest. */
bool manifest_exists(struct env *env, const char *dir);

/* Durably creates the first manifest of a new store. `set` is empty, or holds the state of a store
 * copy. It must outlive the manifest, and only the manifest may modify it. On success the caller
 * owns *out. After an error there is no manifest, or an empty one. */
status MAY_YIELD manifest_create(struct env *env, const struct manifest_options *o,
                                 struct version_set *set, struct manifest **out) MUST_CHECK;

/* Reads the manifest into the empty `set`, without modifying the disk. CORRUPT, with file and
 * offset: durable data is damaged. CONFIG_ERROR: a newer release wrote it. UNDEFINED_FILE: there is
 * no manifest. After an error `set` may only be passed to version_set_deinit().
 *
 * Without the file `manifest-end`, the loss of the last edits can look like a torn write. So the
 * engine also checks that the log starts at or below set->log_sequence and that every referenced
 * table exists, before it calls manifest_finish_recovery(). */
status MAY_YIELD manifest_open(struct env *env, const struct manifest_options *o,
                               struct version_set *set, struct manifest **out) MUST_CHECK;

/* CORRUPT: the store in `dir` had more durable records than its manifest `path`, which ends before
 * the record `next_edit`. manifest_open() includes this check. */
status manifest_check_end(struct env *env, const char *dir, const char *path,
                          const uint8_t incarnation[16], uint64_t next_edit) MUST_CHECK;

/* Call this once after manifest_open(), before relying on what was read. It makes that state
 * durable, removes a torn tail, and deletes obsolete manifests. It works on a full disk. After an
 * error the manifest can only be closed. */
status MAY_YIELD manifest_finish_recovery(struct manifest *m) MUST_CHECK;

/* Durably writes the edit, then applies it to the set, like LevelDB's LogAndApply(). Concurrent
 * calls are serialized, and each edit passes version_set_check_edit() when its turn comes. The
 * caller keeps the edit, which is not modified. Even an empty edit writes next_file_number.
 *
 * CORRUPT: the check rejected the edit, which is the engine's fault; nothing has changed.
 * DISK_FULL: nothing has changed, and a later call may succeed. Any other error is fatal, which
 * manifest_has_failed() reports. Then only the next open will show whether the edit took effect, so
 * all files that it adds or removes must be kept. The store must stop, and every later call returns
 * IO_ERROR. */
status MAY_YIELD manifest_append(struct manifest *m, const struct manifest_edit *e) MUST_CHECK;

/* Closes the manifest; no required write is left to this call. No append may be in progress.
 * Accepts NULL. */
void MAY_YIELD manifest_close(struct manifest *m);

/* Returns the size of the valid part of the file. */
uint64_t manifest_size(const struct manifest *m);
/* Returns the number of the file. */
uint64_t manifest_number(const struct manifest *m);
/* Returns the ID of the file's data key, in an encrypted store. */
uint64_t manifest_key_id(const struct manifest *m);
/* Makes the next append start a new file, if the disk has space. */
void     manifest_rewrite_soon(struct manifest *m);
/* Returns whether an append has failed fatally. */
bool     manifest_has_failed(const struct manifest *m);

/* ---- for tools ---- */

/* Called for each record in order; `e` and what it points to are borrowed. */
typedef status manifest_visit_fn(void *ctx, uint64_t offset, const struct manifest_record *r,
                                 const struct manifest_edit *e);

/* Reads the file `current`: the number of the active manifest, and the store that it belongs to. */
status manifest_current(struct env *env, const char *dir, uint64_t *number, uint8_t incarnation[16])
    MUST_CHECK;

/* Reads the file `path` without modifying it, and calls `visit` for each record. *torn is the size
 * of the ignored torn tail. Errors are as for manifest_open(), but the incarnation is returned
 * instead of checked. `keyring` is as in the options. */
status MAY_YIELD manifest_read(struct env *env, const char *path, const struct keyring *keyring,
                               struct manifest_header *header, manifest_visit_fn *visit, void *ctx,
                               uint64_t *torn) MUST_CHECK;

#endif
