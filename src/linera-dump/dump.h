/* linera-dump: declarations shared by the verbs that inspect a store's files offline.
 *
 * A run has one verb and one path. Files are read through a worker's env, and only --rebuild
 * writes. Each problem (a "fault") is reported on standard error as soon as it is found, and
 * counted. */
#ifndef LINERA_DUMP_H
#define LINERA_DUMP_H

#include "backup_options.h"
#include "base/arena.h"
#include "client/cli.h"
#include "env/env.h"
#include "hlc/hlc.h"
#include "rows.h"
#include "storage/wal/log_format.h"
#include "storage/lsm/sstable/table.h"
#include "storage/lsm/version.h"

#define PROGRAM "linera-dump"

struct dump_options {
    const char            *path;
    const char            *show; /* NULL: the verb's default */
    const char            *key;  /* store key source, as for store_key_read(); may be NULL */
    bool                   verify;
    bool                   rebuild;
    bool                   values;
    slice                  start, end;   /* with the key space prefix byte; empty: unbounded */
    hlc_ts                 since, until; /* [since, until); until 0: no bound */
    enum spreadsheet_guard guard;
    enum table_format      format;
    bool                   header;

    struct backup_options backup;
};

struct dump {
    struct dump_options options;
    struct env         *env;
    struct arena       *arena; /* of the run */
    struct block_codec *codec;
    struct cache       *cache;
    struct keyring     *keyring; /* NULL: no key was given */
    struct rows         rows;
    uint64_t            faults;
};

/* Implements one --show choice of a verb, or its --verify. */
typedef status dump_fn(struct dump *d);

/* ---- verbs ---- */

dump_fn dump_log_records, dump_log_operations, dump_log_segments, dump_log_verify;
dump_fn dump_sst_entries, dump_sst_blocks, dump_sst_clears, dump_sst_properties, dump_sst_verify;
dump_fn dump_manifest_tables, dump_manifest_edits, dump_manifest_state, dump_manifest_verify;
dump_fn dump_store_files, dump_store_verify, dump_store_rebuild;
dump_fn dump_backups, dump_backup_archives, dump_backup_tables;
dump_fn dump_ranges; /* shows or verifies them */

/* ---- main.c ---- */

/* Report and count a fault that affects the keys [least, greatest]. The keys include the key space
 * prefix, and are empty if unknown. The caller keeps ownership of the status. */
void   dump_fault(struct dump *d, slice least, slice greatest, status error);
/* Consumes `st`. CORRUPT is reported as a fault, and the call succeeds. Any other error is
 * returned. */
status dump_count_corruption(struct dump *d, status st) MUST_CHECK;

/* Whether a key or time filter was specified. */
bool dump_has_bounds(const struct dump *d);
/* Whether the key (with its key space prefix) passes the filter. */
bool dump_wants_key(const struct dump *d, slice key);
/* Whether any key in [start, end) may pass the filter. An empty `end` is unbounded. */
bool dump_wants_span(const struct dump *d, slice start, slice end);
/* Whether an item with this timestamp passes the filter. `has_ts` is false if it has no
 * timestamp. */
bool dump_wants_time(const struct dump *d, bool has_ts, hlc_ts ts);

/* ---- files.c ---- */

bool        dump_is_dir(const struct dump *d);
/* Returns 0 if the size is unknown. */
uint64_t    dump_file_size(struct dump *d, const char *path);
/* Lock the store in d->options.path until the end of the run, so that no node can open it.
 * STORE_LOCKED: a node has it open. */
status      dump_lock_store(struct dump *d) MUST_CHECK;
status      dump_read_identity(struct dump *d, struct identity *out) MUST_CHECK;
/* If a store key was given, open the keyring of the store that is, or contains, the path. */
status      dump_open_keys(struct dump *d) MUST_CHECK;
/* "<store>/<name>" in the run's arena. The store is the path itself, or its directory. */
const char *dump_join(struct dump *d, const char *name);
/* The part of a path after its last slash. */
const char *dump_base_name(const char *path);
/* Open an SSTable. Its number comes from the file name. */
status      dump_open_table(struct dump *d, const char *path, struct lsm_table **out) MUST_CHECK;
/* Replay the manifest of the path (a file or a store) into an empty set. Sets *path to the
 * manifest's path and *records to its record count. UNDEFINED_FILE: the store has no manifest. */
status      dump_read_manifest(struct dump *d, struct version_set *set, const char **path,
                               uint64_t *records) MUST_CHECK;
/* Resolve a path to a manifest: the file itself, or the one that the store's `current` file
 * names. */
status      dump_find_manifest(struct dump *d, const char **path) MUST_CHECK;

/* ---- sst.c, log.c ---- */

/* Verify a whole SSTable, and set *entries to its entry count. If `meta` is not NULL, also compare
 * it with the manifest's metadata. */
status   dump_check_table(struct dump *d, const char *path, const struct table_meta *meta,
                          uint64_t *entries) MUST_CHECK;
/* Returns the first log record that is not in the SSTables of `set`. */
uint64_t dump_log_start(const struct version_set *set);
/* Check the log of the store and print its row. */
status   dump_verify_log(struct dump *d, const struct identity *id, uint64_t start) MUST_CHECK;

/* One row of --verify. */
void   dump_verified_columns(struct dump *d);
status dump_verified(struct dump *d, const char *path, const char *kind, uint64_t size,
                     uint64_t entries, uint64_t faults_before) MUST_CHECK;

/* ---- text.c: keys, times and values as text, in the run's arena ---- */

/* Format a key that has its key space prefix: "/table/52/1/18", "meta:clock-bound". */
const char *dump_key(struct arena *a, slice key);
/* The columns of a table key, "42, 'abc', null"; NULL if the key cannot be decoded. */
const char *dump_columns(struct arena *a, slice key);
const char *dump_time(struct arena *a, hlc_ts ts);
/* Microseconds since 1970. */
const char *dump_time_us(struct arena *a, uint64_t us);
const char *dump_hex(struct arena *a, slice bytes);
/* "A..B", "A..", "..B", or "A" for all keys that begin with it. */
status      dump_parse_keys(struct arena *a, const char *text, slice *start, slice *end) MUST_CHECK;
/* RFC 3339, or as linera prints timestamps: seconds.micros,logical, or the bare number. */
status      dump_parse_time(const char *text, hlc_ts *out) MUST_CHECK;

#endif
