/* lib/storage/lsm/version.h: the in-memory set of SSTables, like LevelDB's Version and VersionSet.
 *
 * A *version* is an immutable, reference-counted set of tables, which readers pin. The *version
 * set* holds the current version and the related state: applied indexes, GC thresholds, and the
 * first log record to replay. Applying an edit creates the next version, which shares the unchanged
 * levels. Everything belongs to one thread, and nothing here yields.
 *
 * Invariants, checked by version_check() after every edit in tests:
 * 1. Level 0 is ordered from the newest table to the oldest.
 * 2. Every other level is ordered by key, and its tables are disjoint.
 * 3. A table occurs at most once in a version. */
#ifndef LINERA_STORAGE_LSM_VERSION_H
#define LINERA_STORAGE_LSM_VERSION_H

#include "base/hmap.h"
#include "storage/lsm/manifest_format.h"

/* A table of one or more versions. A table that moves to another level becomes another
 * version_table with the same number and the same `file`. */
struct version_table {
    struct table_meta    meta; /* owns its keys */
    uint32_t             refs; /* level arrays that have it */
    struct version_file *file;
};

/* A table's file, shared by its version_tables at all levels that it has been in. */
struct version_file {
    uint64_t              number;
    struct file_seal      seal;      /* as in struct table_meta */
    hlc_ts                global_ts; /* likewise */
    uint32_t              refs;      /* version_tables */
    void                 *handle;    /* for the engine, e.g. the open table; initially NULL */
    struct version_table *current;   /* in the current version; NULL: it was removed */
    /* How many of its CLEARED entries are known to be meta keys. Counted on first use. */
    uint64_t              cleared_meta;
    bool                  is_counted;
    bool                  is_surveyed;
    /* damage.c */
    _Atomic bool          is_suspect;     /* a read has failed, on any thread */
    bool                  is_unverified;  /* a compaction has failed since the last verification */
    uint64_t              damage_changed; /* lsm.damage_changes at the last change of `damage` */
    unsigned              failed_compactions;   /* that no damage explains */
    unsigned              failed_verifications; /* in a row */
    struct damaged_table *damage;               /* NULL: none is known */
    /* The results of the last history review, in entries. Except for `unburied`, the counts are set
     * only for a table with parts. */
    struct {
        bool     is_done, is_damaged, has_parts;
        bool     is_settled;         /* newer sources that blocked its GC were compacted once */
        uint64_t expired;            /* history that a rewrite would drop */
        uint64_t expired_tombstones; /* not buried, and below their GC threshold */
        uint64_t unburied; /* tombstones that the engine would bury in the deepest level */
    } review;
};

struct version_level {
    struct version_table **tables; /* copy-on-write; may be NULL if there are none */
    size_t                 count;
    uint64_t               size; /* total file size */
    uint64_t               entries;
};

struct version_set;

struct version {
    struct version_set  *set;
    uint32_t             refs;
    struct version_level levels[LSM_LEVELS];
};

/* Called when a file becomes obsolete, because the last version that had it is freed. The callback
 * closes the handle and has the file deleted. `f` is freed after the call. It runs inside
 * version_unref() and when a version is created, and must neither yield nor use the set, so it only
 * queues the deletion. version_set_deinit() does not call it for tables of the current version. */
typedef void version_obsolete_fn(void *ctx, struct version_file *f);

struct version_set {
    struct heap    *heap;
    struct version *current;      /* never NULL */
    uint64_t        log_sequence; /* the first log record that is not in tables; 0: replay all */
    uint64_t        next_file_number;
    struct umap     applied; /* range id -> index, cast to a pointer; see version_set_applied() */
    struct umap     files;   /* number -> struct version_file, of all versions */
    struct gc_map   gc;
    version_obsolete_fn *gone;
    void                *gone_ctx;
};

/* Initializes a set without tables, whose file numbers start at 1. `gone` may be NULL. */
void version_set_init(struct version_set *s, struct heap *heap, version_obsolete_fn *gone,
                      void *ctx);
/* Frees the set. All versions but the current one must have been released. `drop` (may be NULL) is
 * called for each file of the current version, to close its handle. The files stay on disk. */
void version_set_deinit(struct version_set *s, version_obsolete_fn *drop);

/* Checks that `e` can be applied. Returns CORRUPT with the reason if it removes a missing table,
 * adds an existing one, creates an overlap within a level, or has a table that fails
 * table_meta_is_valid(). */
status version_set_check_edit(const struct version_set *s, const struct manifest_edit *e)
    MUST_CHECK;
/* Applies an edit that has passed version_set_check_edit(). Installs the new version as s->current,
 * and drops the set's reference to the old one. */
void   version_set_apply(struct version_set *s, const struct manifest_edit *e);
/* Describes the whole state as edits of up to about `edit_size` bytes, for rewriting the manifest.
 * Calls emit(ctx, e), which borrows the edit, for each. Stops at the first error. */
status version_set_dump(const struct version_set *s, size_t                             edit_size,
                        status (*emit)(void *ctx, const struct manifest_edit *e), void *ctx)
    MUST_CHECK;

/* Returns the table of the current version with that number, or NULL. */
struct version_table *version_set_table(const struct version_set *s, uint64_t number);

/* Allocates a file number. The next edit makes the allocation durable. */
uint64_t version_set_new_number(struct version_set *s);
/* Marks `number` as used, because a file with it was found. */
void     version_set_note_number(struct version_set *s, uint64_t number);
/* The durable applied index of the range; 0: none. */
uint64_t version_set_applied(const struct version_set *s, uint64_t range_id);
/* Returns the lowest GC threshold in [start, end), or 0 if any part has none. An empty `end` means
 * no upper bound. */
hlc_ts   version_set_gc_least(const struct version_set *s, slice start, slice end);

/* Adds a reference and returns `v`. */
struct version *version_ref(struct version *v);
/* Drops a reference. The last one frees the version, and passes obsolete files to the set's `gone`.
 * Accepts NULL. */
void            version_unref(struct version *v);
/* Asserts the invariants above. */
void            version_check(const struct version *v);

/* Returns the table of `level` (1 or deeper) whose bounds contain `key`, or NULL. */
struct version_table *version_find(const struct version *v, unsigned level, slice key);
/* Returns the position of the first table of `level` (1 or deeper) that ends at or after `key`, or
 * the level's count if there is none. */
size_t                version_seek(const struct version *v, unsigned level, slice key);
/* Returns the number of tables of `level` that overlap [start, end), and sets *first to the
 * position of the first. An empty `end` means no upper bound. In level 0 all tables count. */
size_t   version_overlaps(const struct version *v, unsigned level, slice start, slice end,
                          size_t *first);
/* Returns whether any table of `level` or a deeper level overlaps the span. */
bool     version_any_overlap(const struct version *v, unsigned level, slice start, slice end);
/* Whether the level has the table. */
bool     version_has(const struct version *v, unsigned level, uint64_t number);
size_t   version_table_count(const struct version *v);
/* Bytes of all tables. */
uint64_t version_size(const struct version *v);

#endif
